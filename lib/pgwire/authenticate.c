/* The authentication messages (PostgreSQL 15, sections 55.2.1 and 55.3). lib/login makes the
 * decisions. */
#include "auth/oauthbearer.h"
#include "auth/scram.h"
#include "base/assert.h"
#include "env/tls/tls.h"
#include "login/login.h"
#include "pgwire/connection.h"

enum request {
    REQUEST_OK = 0,
    REQUEST_PASSWORD = 3,
    REQUEST_MD5 = 5,
    REQUEST_SASL = 10,
    REQUEST_SASL_CONTINUE = 11,
    REQUEST_SASL_FINAL = 12,
};

static void put_request(struct connection *c, enum request request, slice data)
{
    wire_begin(&c->wire, 'R');
    wire_put_i32(&c->wire, request);
    buf_append_slice(&c->wire.out, data);
    wire_end(&c->wire);
}

static status ask(struct connection *c, const struct login_attempt *t, enum request request,
                  slice data, slice *answer)
{
    put_request(c, request, data);
    TRY_RETURN(wire_flush(&c->wire));
    return wire_read_password(&c->wire, t->deadline_us, answer);
}

static status ask_text(struct connection *c, const struct login_attempt *t, enum request request,
                       slice data, const char **answer)
{
    slice body;

    TRY_RETURN(ask(c, t, request, data, &body));
    TRY_RETURN(wire_take_cstr(&body, answer));
    return wire_take_end(body);
}

static status exchange_password(struct connection *c, struct login_attempt *t)
{
    const char *password;

    TRY_RETURN(ask_text(c, t, REQUEST_PASSWORD, SLICE_EMPTY, &password));
    return login_check_password(c->login, t, slice_cstr(password));
}

static status exchange_md5(struct connection *c, struct login_attempt *t)
{
    char        bytes[4] = {0};
    slice       salt = slice_make(bytes, sizeof bytes);
    const char *answer, *expected;

    env_random(c->env, bytes, sizeof bytes);
    TRY_RETURN(password_to_md5(t->arena, slice_cstr(t->account.password + strlen("md5")), salt,
                               &expected));
    TRY_RETURN(ask_text(c, t, REQUEST_MD5, salt, &answer));
    return login_check_proof(c->login, t, secret_eq(slice_cstr(answer), slice_cstr(expected)));
}

/* Offer mechanisms, and get the client's choice and its first message. */
static status begin_sasl(struct connection *c, const struct login_attempt *t, slice offer,
                         const char **mechanism, slice *message)
{
    int32_t size;
    slice   body;

    TRY_RETURN(ask(c, t, REQUEST_SASL, offer, &body));
    TRY_RETURN(wire_take_cstr(&body, mechanism));
    TRY_RETURN(wire_take_i32(&body, &size));
    TRY_RETURN(wire_take_bytes(&body, size == -1 ? 0 : (uint32_t)size, message));
    TRY_RETURN(wire_take_end(body));
    if (size != -1)
        return STATUS_OK;
    *mechanism = arena_strdup(t->arena, *mechanism); /* the client waits for an empty challenge */
    return ask(c, t, REQUEST_SASL_CONTINUE, SLICE_EMPTY, message);
}

static status begin_scram(struct connection *c, const struct login_attempt *t, struct scram *s,
                          const char **challenge)
{
    slice       offer = s->binding.size > 0 ? SLICE_LIT(SCRAM_PLUS "\0" SCRAM_PLAIN "\0\0")
                                            : SLICE_LIT(SCRAM_PLAIN "\0\0");
    const char *mechanism;
    slice       message;

    TRY_RETURN(begin_sasl(c, t, offer, &mechanism, &message));
    return scram_begin(s, mechanism, message, challenge);
}

static status exchange_scram(struct connection *c, struct login_attempt *t)
{
    struct scram           s = {.arena = t->arena, .verifier = t->account.verifier};
    const struct tls_info *tls = conn_tls(c->conn);
    char                   nonce[SCRAM_NONCE_SIZE];
    const char            *challenge, *signature;
    slice                  proof;

    env_random(c->env, nonce, sizeof nonce);
    s.server_nonce = base64_text(t->arena, slice_make(nonce, sizeof nonce));
    if (tls != NULL)
        s.binding = slice_make(tls->end_point, tls->end_point_size);
    TRY_RETURN(begin_scram(c, t, &s, &challenge));
    TRY_RETURN(ask(c, t, REQUEST_SASL_CONTINUE, slice_cstr(challenge), &proof));
    TRY_RETURN(scram_finish(&s, proof, &signature));
    TRY_RETURN(login_check_proof(c->login, t, signature != NULL));
    ASSERT(signature != NULL);
    put_request(c, REQUEST_SASL_FINAL, slice_cstr(signature));
    return STATUS_OK;
}

static status exchange_oauthbearer(struct connection *c, struct login_attempt *t)
{
    const char *mechanism;
    slice       message, token;
    status      st;

    TRY_RETURN(begin_sasl(c, t, SLICE_LIT(OAUTHBEARER "\0\0"), &mechanism, &message));
    if (strcmp(mechanism, OAUTHBEARER) != 0)
        return status_new(ST_PROTOCOL_VIOLATION,
                          "client selected an invalid SASL authentication mechanism");
    TRY_RETURN(oauthbearer_parse(message, &token));
    t->is_discovery = token.size == 0;
    st = t->is_discovery ? status_new(ST_INVALID_PASSWORD,
                                      "OAuth bearer authentication failed for user \"%s\"", t->user)
                         : login_check_password(c->login, t, token);
    /* The refusal stands, whatever the client responds. */
    if (status_code(st) == ST_INVALID_PASSWORD)
        st_clear(ask(c, t, REQUEST_SASL_CONTINUE,
                     slice_cstr(oauthbearer_challenge(t->arena, &t->rule->provider.oauth)),
                     &message));
    return st;
}

static status obtain_proof(struct connection *c, struct login_attempt *t)
{
    switch (t->asks) {
    case AUTH_TRUST:
        return STATUS_OK;
    case AUTH_SCRAM:
        return exchange_scram(c, t);
    case AUTH_MD5:
        return exchange_md5(c, t);
    case AUTH_PASSWORD:
    case AUTH_LDAP:
        return exchange_password(c, t);
    case AUTH_OAUTH:
        return t->rule->provider.oauth.is_password ? exchange_password(c, t)
                                                   : exchange_oauthbearer(c, t);
    default:
        UNREACHABLE();
    }
}

status connection_authenticate(struct connection *c, struct login_attempt *t)
{
    TRY_RETURN(login_begin(c->login, t));
    TRY_RETURN(obtain_proof(c, t));
    put_request(c, REQUEST_OK, SLICE_EMPTY);
    return STATUS_OK;
}
