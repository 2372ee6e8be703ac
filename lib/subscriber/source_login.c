/* The client's side of a connection's startup: TLS, and authentication by password, MD5 or
 * SCRAM-SHA-256 (RFC 5802). */
#include <stdlib.h>

#include "auth/hba_words.h"
#include "auth/scram.h"
#include "env/system_file.h"
#include "env/tls/tls.h"
#include "subscriber/source.h"

enum { PROTOCOL = 3 << 16, SSL_REQUEST = 80877103, PEM_SIZE_MAX = 4 << 20 };
enum { AUTH_OK, AUTH_PASSWORD = 3, AUTH_MD5 = 5, AUTH_SASL = 10, AUTH_CONTINUE, AUTH_FINAL };

struct login_state {
    struct source         *s;
    struct arena          *a;
    const struct conninfo *c;
    uint64_t               deadline_us;
};

/* ---- TLS ---- */

/* SQL has no other access to the node's files, so only names of PEM files are accepted. */
static status read_pem(struct arena *a, const char *path, slice *out)
{
    const char *suffix = path != NULL ? strrchr(path, '.') : NULL;

    if (path == NULL)
        return STATUS_OK;
    if (suffix == NULL || strlen(suffix) != 4 || strstr(".crt.pem.key", suffix) == NULL)
        return status_new(ST_CONFIG_ERROR, "\"%s\" does not end with .crt, .pem or .key", path);
    if (!system_file_read(path, PEM_SIZE_MAX, a, out))
        return status_new(ST_UNDEFINED_FILE, "could not read \"%s\" on this node", path);
    return STATUS_OK;
}

static status read_system_roots(struct arena *a, slice *out)
{
    const char *path = system_root_certificates();

    return system_file_read(path, PEM_SIZE_MAX, a, out)
               ? STATUS_OK
               : status_new(ST_UNDEFINED_FILE, "could not read \"%s\" on this node", path);
}

static status start_tls(const struct login_state *x, const char *host)
{
    const struct conninfo *c = x->c;
    struct source         *s = x->s;
    struct tls_credentials credentials = {0};
    char                   request[4], answer = 0;
    size_t                 size;

    if (c->ssl_mode >= SSL_VERIFY_CA && c->root_file == NULL)
        return status_new(ST_CONFIG_ERROR, "this sslmode needs sslrootcert");
    put_u32be(request, SSL_REQUEST);
    TRY_RETURN(source_send(s, 0, slice_make(request, sizeof request)));
    TRY_RETURN(conn_read(s->conn, &answer, 1, x->deadline_us, &size));
    if (answer == 'N' && c->ssl_mode < SSL_REQUIRE)
        return STATUS_OK;
    if (answer != 'S')
        return status_new(ST_CONNECTION_FAILURE, "the server does not offer TLS");
    TRY_RETURN(c->trusts_system ? read_system_roots(x->a, &credentials.authorities)
                                : read_pem(x->a, c->root_file, &credentials.authorities));
    TRY_RETURN(read_pem(x->a, c->certificate_file, &credentials.certificate));
    TRY_RETURN(read_pem(x->a, c->key_file, &credentials.key));
    s->tls = tls_new(s->env);
    TRY_RETURN(tls_set(s->tls, &credentials));
    return tls_connect_to(s->tls, s->conn, host,
                          c->root_file == NULL             ? TLS_UNVERIFIED
                          : c->ssl_mode == SSL_VERIFY_FULL ? TLS_VERIFIES_NAME
                                                           : TLS_FOR_CLIENTS,
                          x->deadline_us);
}

/* ---- authentication ---- */

static status read_request(const struct login_state *x, int32_t *code, slice *data)
{
    char type;

    TRY_RETURN(source_read(x->s, x->deadline_us, &type, data));
    return type == 'R' ? wire_take_i32(data, code) : source_unexpected(type);
}

/* *answer is in the arena. */
static status exchange(const struct login_state *x, slice message, int32_t expected, slice *answer)
{
    int32_t code = -1;

    TRY_RETURN(source_send(x->s, 'p', message));
    TRY_RETURN(read_request(x, &code, answer));
    *answer = arena_copy(x->a, *answer);
    return code == expected ? STATUS_OK : source_unexpected('R');
}

static bool take_attribute(slice *message, const char *prefix, slice *value)
{
    if (!slice_starts_with(*message, slice_cstr(prefix)))
        return false;
    *message = *value = slice_from(*message, strlen(prefix));
    (void)words_take_until(message, ',', value);
    return true;
}

static bool parse_challenge(struct arena *a, slice message, slice *nonce, struct verifier *v)
{
    slice salt, iterations;

    if (!take_attribute(&message, "r=", nonce) || !take_attribute(&message, "s=", &salt) ||
        !take_attribute(&message, "i=", &iterations) || !base64_parse(a, salt, &v->salt))
        return false;
    v->iterations = (uint32_t)strtoul(arena_cstr(a, iterations), NULL, 10);
    return verifier_is_within_limits(v);
}

/* The GS2 header and the data that it binds to, in base 64. */
static const char *binding_text(const struct login_state *x, const char *header)
{
    SCOPED(buf) struct buf input = {.heap = arena_heap(x->a)};
    const struct tls_info *tls = conn_tls(x->s->conn);

    buf_append_cstr(&input, header);
    if (x->c->binds_channel)
        buf_append(&input, tls->end_point, tls->end_point_size);
    return base64_text(x->a, buf_slice(&input));
}

static status run_scram(const struct login_state *x)
{
    const char            *mechanism = x->c->binds_channel ? SCRAM_PLUS : SCRAM_PLAIN;
    const char            *header = x->c->binds_channel ? "p=tls-server-end-point,," : "n,,";
    SCOPED(buf) struct buf first = {.heap = arena_heap(x->a)};
    char                   random[SCRAM_NONCE_SIZE];
    struct verifier        v = {0};
    struct digest          proof, signature;
    slice                  answer, nonce, transcript;
    const char            *own_nonce, *bare, *last;

    env_random(x->s->env, random, sizeof random);
    own_nonce = base64_text(x->a, slice_make(random, sizeof random));
    bare = arena_printf(x->a, "n=,r=%s", own_nonce);
    buf_append(&first, mechanism, strlen(mechanism) + 1);
    buf_put_u32be(&first, (uint32_t)(strlen(header) + strlen(bare)));
    buf_printf(&first, "%s%s", header, bare);
    TRY_RETURN(exchange(x, buf_slice(&first), AUTH_CONTINUE, &answer));
    if (!parse_challenge(x->a, answer, &nonce, &v) ||
        !slice_starts_with(nonce, slice_cstr(own_nonce)))
        return status_new(ST_PROTOCOL_VIOLATION, "malformed SCRAM message");
    TRY_RETURN(password_client_key(x->s->env, slice_cstr(x->c->password), &v, &proof));
    last = arena_printf(x->a, "c=%s,r=%.*s", binding_text(x, header), SLICE_FMT(nonce));
    transcript = slice_cstr(arena_printf(x->a, "%s,%.*s,%s", bare, SLICE_FMT(answer), last));
    signature = digest_keyed(&v.stored_key, transcript);
    for (size_t i = 0; i < DIGEST_SIZE; i++)
        proof.bytes[i] ^= signature.bytes[i];
    last = arena_printf(x->a, "%s,p=%s", last, base64_text(x->a, digest_slice(&proof)));
    TRY_RETURN(exchange(x, slice_cstr(last), AUTH_FINAL, &answer));
    signature = digest_keyed(&v.server_key, transcript);
    last = arena_printf(x->a, "v=%s", base64_text(x->a, digest_slice(&signature)));
    if (!secret_eq(answer, slice_cstr(last)))
        return status_new(ST_INVALID_AUTHORIZATION, "the server does not know the password");
    return STATUS_OK;
}

static status authenticate(const struct login_state *x)
{
    const char *password = x->c->password;
    int32_t     code = -1;
    slice       data;

    TRY_RETURN(read_request(x, &code, &data));
    if (x->c->binds_channel &&
        (code != AUTH_SASL || conn_tls(x->s->conn) == NULL ||
         memmem(data.data, data.size, SCRAM_PLUS, sizeof SCRAM_PLUS) == NULL))
        return status_new(ST_INVALID_AUTHORIZATION,
                          "channel binding is required, but the server does not offer it");
    if (code == AUTH_OK)
        return STATUS_OK;
    if (code != AUTH_PASSWORD && code != AUTH_MD5 && code != AUTH_SASL)
        return status_new(ST_FEATURE_NOT_SUPPORTED, "authentication method %d is not supported",
                          code);
    if (password == NULL)
        return status_new(ST_INVALID_PASSWORD, "the connection string has no password");
    if (code == AUTH_SASL)
        return run_scram(x);
    if (code == AUTH_MD5) {
        TRY_RETURN(password_to_md5(x->a, slice_cstr(password), slice_cstr(x->c->user), &password));
        TRY_RETURN(password_to_md5(x->a, slice_cstr(password + strlen("md5")), data, &password));
    }
    return exchange(x, slice_make(password, strlen(password) + 1), AUTH_OK, &data);
}

status source_log_in(struct source *s, struct arena *a, const struct conninfo *c,
                     const struct source_host *host, const char *const *parameters,
                     uint64_t deadline_us)
{
    struct login_state     x = {s, a, c, deadline_us};
    SCOPED(buf) struct buf startup = {.heap = arena_heap(a)};
    slice                  body;

    if (c->ssl_mode != SSL_DISABLE && host->address[0] != '/')
        TRY_RETURN(start_tls(&x, host->name));
    buf_put_u32be(&startup, PROTOCOL);
    for (; *parameters != NULL; parameters += 2)
        for (size_t i = 0; i < 2 && parameters[1] != NULL; i++)
            buf_append(&startup, parameters[i], strlen(parameters[i]) + 1);
    buf_put_u8(&startup, 0);
    TRY_RETURN(source_send(s, 0, buf_slice(&startup)));
    TRY_RETURN(authenticate(&x));
    for (char type = 0; type != 'Z';)
        TRY_RETURN(source_read(s, deadline_us, &type, &body));
    return STATUS_OK;
}
