#include "login/caller.h"

#include <strings.h>

#include "base/utf8.h"
#include "cluster/setting_read.h"
#include "login/bearer.h"
#include "login/login_internal.h"

/* Outlasts the longest pause after failures, and an election. */
enum { PATIENCE_US = THROTTLE_PAUSE_MAX_US + 1000 * 1000 };

static status needs_credentials(void)
{
    return status_hint(status_new(ST_INVALID_AUTHORIZATION,
                                  "the request needs a certificate, a password or a token"),
                       "Use --certs, or set LINERA_USER and LINERA_PASSWORD, or LINERA_API_TOKEN.");
}

/* ---- without an account ---- */

static status check_trust(struct sql_context *c, struct arena *a, void *attempt)
{
    const char *text;

    TRY_RETURN(cluster_setting_read(c->txn, a, RULES_SETTING, &text));
    return login_rules_trust(attempt, text) ? STATUS_OK : needs_credentials();
}

/* A peer that may name any role needs to name none. */
static status by_address(struct login *l, struct login_attempt *t)
{
    t->method = auth_method_name(AUTH_TRUST);
    if (!login_copy_trusts(l, t))
        return needs_credentials();
    return l->options.has_certificates ? login_transact(l, t, check_trust, t) : STATUS_OK;
}

/* ---- as a role ---- */

/* By the certificate or a rule of trust. */
static status by_name(struct login *l, struct login_attempt *t, const char *user)
{
    t->user = user;
    TRY_RETURN(login_begin(l, t));
    return t->asks == AUTH_TRUST ? STATUS_OK : needs_credentials();
}

/* RFC 7617. An empty password only names the role. Any other is checked, whatever the rule asks. */
static status by_password(struct login *l, struct login_attempt *t, slice encoded)
{
    slice  rest, user;
    size_t bad;

    if (!base64_parse(t->arena, encoded, &rest) || memchr(rest.data, '\0', rest.size) != NULL ||
        !words_take_until(&rest, ':', &user) || !utf8_is_valid(user, &bad))
        return status_new(ST_INVALID_AUTHORIZATION,
                          "Basic credentials must be USER:PASSWORD in base64");
    if (rest.size == 0)
        return by_name(l, t, arena_cstr(t->arena, user));
    t->user = arena_cstr(t->arena, user);
    TRY_RETURN(login_begin(l, t));
    return login_judge_password(l, t, rest);
}

struct token_search {
    struct login_attempt *attempt;
    slice                 token;
};

static status find_token(struct sql_context *c, struct arena *a, void *arg)
{
    struct token_search *s = arg;

    (void)a;
    return bearer_find(c, s->attempt->arena, s->token, &s->attempt->user);
}

/* RFC 6750. A token stands in for its role's password, so the rules and VALID UNTIL apply. */
static status by_token(struct login *l, struct login_attempt *t, slice token)
{
    struct token_search  s = {.attempt = t, .token = token};
    struct throttle_turn turn;

    TRY_RETURN(login_transact(l, t, find_token, &s));
    if (t->user != NULL)
        TRY_RETURN(login_begin(l, t));
    t->method = "token";
    if (t->user != NULL && !t->account.has_expired)
        return STATUS_OK;
    /* Nobody guesses 256 bits, so valid tokens need not wait behind the wrong ones. */
    TRY_RETURN(throttle_take_turn(l->throttle,
                                  throttle_pair(l->throttle, t->client.peer, SLICE_LIT("")),
                                  t->deadline_us, &turn));
    throttle_punish(l->throttle, &turn);
    return status_new(ST_INVALID_PASSWORD, "the token is unknown, revoked or expired");
}

static bool take_scheme(const char *header, const char *scheme, slice *rest)
{
    size_t size = strlen(scheme);

    if (strncasecmp(header, scheme, size) != 0 || header[size] != ' ')
        return false;
    *rest = slice_cstr(header + size + strspn(header + size, " "));
    return true;
}

static status by_header(struct login *l, struct login_attempt *t, const char *header)
{
    slice rest;

    if (!t->client.has_tls && !peer_is_loopback(t->client.peer))
        return status_hint(status_new(ST_INVALID_AUTHORIZATION, "passwords and tokens need TLS"),
                           "Use https://.");
    if (take_scheme(header, "Basic", &rest))
        return by_password(l, t, rest);
    if (take_scheme(header, "Bearer", &rest))
        return by_token(l, t, rest);
    return status_new(ST_INVALID_AUTHORIZATION, "the Authorization header must be Basic or Bearer");
}

/* On success t->user is the caller's role, or NULL for an operator. */
static status identify(struct login *l, struct login_attempt *t, const struct caller_request *r)
{
    const char *header = r->authorization;

    TRY_RETURN(login_check_admin_only(l, t));
    if (l->options.is_insecure || (header == NULL && t->client.is_administrator)) {
        t->method = l->options.is_insecure ? "insecure" : "admin-cert";
        return STATUS_OK;
    }
    if (header == NULL && t->client.name == NULL)
        return by_address(l, t);
    TRY_RETURN(header != NULL ? by_header(l, t, header) : by_name(l, t, t->client.name));
    if (!t->account.can_login)
        return status_new(ST_INVALID_AUTHORIZATION,
                          "role \"%s\" does not exist or is not permitted to log in", t->user);
    return STATUS_OK;
}

status login_identify_caller(struct login *l, struct arena *a, const struct caller_request *r,
                             struct caller *out)
{
    struct login_attempt t = {
        .arena = a, .client = r->client, .deadline_us = env_deadline(l->env, PATIENCE_US)};

    *out = (struct caller){0};
    TRY_RETURN(login_end(l, &t, identify(l, &t, r)));
    out->role = t.user;
    out->rights = t.user == NULL || t.account.is_superuser ? RIGHTS_ADMIN
                  : t.account.is_monitor                   ? RIGHTS_MONITOR
                                                           : RIGHTS_ROLE;
    return STATUS_OK;
}
