#include "auth/password.h"

#include <openssl/evp.h>
#include <sodium.h>

#include "auth/saslprep.h"
#include "auth/hba_words.h"
#include "base/ascii.h"
#include "base/assert.h"
#include "base/buf.h"
#include "env/env.h"

enum { MD5_SIZE = 16 };

static bool parse_iterations(slice text, uint32_t *out)
{
    *out = 0;
    for (size_t i = 0; i < text.size; i++) {
        if (!ascii_is_digit(text.data[i]))
            return false;
        *out = MIN(*out, (uint32_t)PASSWORD_ITERATIONS_MAX) * 10 + (uint32_t)(text.data[i] - '0');
    }
    return text.size > 0;
}

bool verifier_parse(struct arena *a, const char *text, struct verifier *out)
{
    slice rest = slice_cstr(text), part;

    return words_take_until(&rest, '$', &part) && slice_eq_cstr(part, "SCRAM-SHA-256") &&
           words_take_until(&rest, ':', &part) && parse_iterations(part, &out->iterations) &&
           words_take_until(&rest, '$', &part) && base64_parse(a, part, &out->salt) &&
           words_take_until(&rest, ':', &part) && digest_parse(part, &out->stored_key) &&
           digest_parse(rest, &out->server_key);
}

bool verifier_is_within_limits(const struct verifier *v)
{
    return v->iterations > 0 && v->iterations <= PASSWORD_ITERATIONS_MAX && v->salt.size > 0 &&
           v->salt.size <= PASSWORD_SALT_SIZE_MAX;
}

struct verifier verifier_mock(struct arena *a, const struct digest *secret, const char *name,
                              const struct verifier *model)
{
    enum { PARTS = PASSWORD_SALT_SIZE_MAX / DIGEST_SIZE };
    struct digest  *salt = ARENA_ARRAY(a, struct digest, PARTS);
    /* The keys stay zero: a matching password would be a preimage of SHA-256. */
    struct verifier v = {
        .iterations = model != NULL ? model->iterations : PASSWORD_ITERATIONS,
        .salt = slice_make(salt, model != NULL ? model->salt.size : PASSWORD_SALT_SIZE)};

    ASSERT(verifier_is_within_limits(&v));
    /* A real verifier never changes its iteration count or salt size without changing its salt. */
    for (int i = 0; i < PARTS; i++)
        salt[i] = digest_keyed(secret, slice_cstr(arena_printf(a, "salt %d %u %zu %s", i,
                                                               v.iterations, v.salt.size, name)));
    return v;
}

/* ---- hashing, on an offload thread ---- */

struct hash_job {
    slice                  password;
    struct verifier       *verifier; /* in: iterations and salt; out: the keys */
    const struct digest   *expected; /* the stored key, if the password is being checked */
    bool                   is_done;
    struct saslprep_buffer buffer, other_buffer;
    struct digest          salted, client_key;
};

/* RFC 5802, section 3. */
static void hash_prepared(struct hash_job *j, slice password)
{
    struct verifier *v = j->verifier;

    j->is_done = PKCS5_PBKDF2_HMAC(password.data, (int)password.size, (const uint8_t *)v->salt.data,
                                   (int)v->salt.size, (int)v->iterations, EVP_sha256(), DIGEST_SIZE,
                                   j->salted.bytes) == 1;
    j->client_key = digest_keyed(&j->salted, SLICE_LIT("Client Key"));
    v->stored_key = digest_of(digest_slice(&j->client_key));
    v->server_key = digest_keyed(&j->salted, SLICE_LIT("Server Key"));
}

/* Verifiers of cluster version 2, and those that some drivers create, follow the RFC strictly. */
static void hash_main(void *arg)
{
    struct hash_job *j = arg;
    slice            first = saslprep(SASLPREP_LIBPQ, j->password, &j->buffer), second;

    hash_prepared(j, first);
    if (j->expected == NULL ||
        secret_eq(digest_slice(&j->verifier->stored_key), digest_slice(j->expected)))
        return;
    second = saslprep(SASLPREP_RFC, j->password, &j->other_buffer);
    if (!slice_eq(first, second))
        hash_prepared(j, second);
}

static status derive_keys(struct env *env, slice password, const struct digest *expected,
                          struct verifier *v, struct digest *client_key)
{
    struct hash_job *j;
    bool             is_done;

    ASSERT(verifier_is_within_limits(v));
    if (password.size > PASSWORD_SIZE_MAX)
        return status_too_large("the password", password.size, PASSWORD_SIZE_MAX);
    j = heap_must_alloc(env_heap(env), 1, sizeof *j);
    j->password = password;
    j->verifier = v;
    j->expected = expected;
    env_offload(env, ENV_POOL_CPU, hash_main, j);
    is_done = j->is_done;
    if (client_key != NULL)
        *client_key = j->client_key;
    sodium_memzero(j, sizeof *j);
    heap_free(j);
    return is_done ? STATUS_OK : status_new(ST_INTERNAL, "could not hash the password");
}

status password_to_scram(struct env *env, struct arena *a, slice password, const char **out)
{
    uint8_t         salt[PASSWORD_SALT_SIZE];
    struct verifier v = {.iterations = PASSWORD_ITERATIONS};

    env_random(env, salt, sizeof salt);
    v.salt = slice_make(salt, sizeof salt);
    TRY_RETURN(derive_keys(env, password, NULL, &v, NULL));
    *out = arena_printf(a, "SCRAM-SHA-256$%u:%s$%s:%s", v.iterations, base64_text(a, v.salt),
                        base64_text(a, digest_slice(&v.stored_key)),
                        base64_text(a, digest_slice(&v.server_key)));
    return STATUS_OK;
}

status password_fits(struct env *env, const struct verifier *v, slice password, bool *out)
{
    struct verifier derived = {.iterations = v->iterations, .salt = v->salt};

    TRY_RETURN(derive_keys(env, password, &v->stored_key, &derived, NULL));
    *out = secret_eq(digest_slice(&derived.stored_key), digest_slice(&v->stored_key));
    return STATUS_OK;
}

status password_client_key(struct env *env, slice password, struct verifier *v, struct digest *out)
{
    return derive_keys(env, password, NULL, v, out);
}

/* ---- MD5 ---- */

bool password_is_md5(const char *stored)
{
    return strncmp(stored, "md5", 3) == 0 && strlen(stored + 3) == 2 * MD5_SIZE &&
           strspn(stored + 3, "0123456789abcdef") == 2 * MD5_SIZE;
}

status password_to_md5(struct arena *a, slice password, slice salt, const char **out)
{
    SCOPED(buf) struct buf both = {.heap = arena_heap(a)};
    uint8_t                hash[MD5_SIZE];

    buf_append_slice(&both, password);
    buf_append_slice(&both, salt);
    if (EVP_Digest(both.data, both.size, hash, NULL, EVP_md5(), NULL) != 1)
        return status_new(ST_FEATURE_NOT_SUPPORTED, "OpenSSL does not provide MD5 on this machine");
    *out = arena_printf(a, "md5%s", hex_text(a, slice_make(hash, sizeof hash)));
    return STATUS_OK;
}
