#include "login/caller.h"

#include <strings.h>

#include "base/assert.h"
#include "base/utf8.h"
#include "cluster/setting_read.h"
#include "login/bearer.h"
#include "login/login_internal.h"
#include "sql/catalog/catalog.h"

/* Longer than the longest throttling delay, plus an election. */
enum { TIMEOUT_US = THROTTLE_PAUSE_MAX_US + 1000 * 1000 };

/* The state of authenticating one request. */
struct identification {
    struct login                *login;
    const struct caller_request *request;
    struct login_attempt         attempt;
    enum caller_proof            proof;
    uint64_t                     provider; /* see struct caller */
    uint64_t                     until_us; /* when its token or session expires */
};

const char *caller_proof_name(enum caller_proof proof)
{
    static const char *const names[] = {
        [PROOF_NONE] = "trust",        [PROOF_CERTIFICATE] = "certificate",
        [PROOF_PASSWORD] = "password", [PROOF_TOKEN] = "token",
        [PROOF_OAUTH] = "oauth",       [PROOF_SESSION] = "session",
        [PROOF_LINK] = "link"};

    return names[proof];
}

static status needs_credentials(void)
{
    return status_hint(status_new(ST_INVALID_AUTHORIZATION,
                                  "the request needs a certificate, a password or a token"),
                       "Use --certs, or set LINERA_USER and LINERA_PASSWORD, or LINERA_API_TOKEN.");
}

/* ---- without an account ---- */

static status check_trust(struct sql_context *c, struct arena *a, void *visit)
{
    const struct identification *v = visit;
    const char                  *text, *distrust = NULL;
    enum trust                   trust;

    TRY_RETURN(cluster_setting_read(c->txn, a, RULES_SETTING, &text));
    trust = login_rules_trust(&v->attempt, text);
    if (trust == TRUST_WITHOUT_PASSWORDS && !v->request->is_metrics)
        TRY_RETURN(account_find_distrust(v->login, c, a, &distrust));
    return trust != TRUST_NONE && distrust == NULL ? STATUS_OK : needs_credentials();
}

/* A peer that is trusted as any superuser need not name one. */
static status by_address(struct identification *v)
{
    struct login         *l = v->login;
    struct login_attempt *t = &v->attempt;
    enum trust            trust = login_copy_trusts(l, t);
    bool                  must_read = l->options.has_certificates;

    t->method = auth_method_name(AUTH_TRUST);
    if (trust == TRUST_NONE)
        return needs_credentials();
    if (trust == TRUST_WITHOUT_PASSWORDS && !v->request->is_metrics) {
        if (l->options.is_exposed)
            return needs_credentials();
        if (l->cluster != NULL && l->options.awaits_password)
            return status_new(ST_CANNOT_CONNECT_NOW,
                              "the node has not checked its --password-file yet");
        must_read |= l->cluster != NULL && cluster_may_have_superuser_password(l->cluster);
    }
    return must_read ? login_transact(l, t, check_trust, v) : STATUS_OK;
}

/* ---- as a role ---- */

static uint64_t provider_of(const struct login_attempt *t)
{
    return auth_method_has_provider(t->asks) ? t->rule->provider.id : PROVIDER_CLUSTER;
}

/* Otherwise a password that one rule accepts would bypass the provider of another rule. */
static bool accepts_provider(const struct login_attempt *t, uint64_t provider)
{
    return t->asks == AUTH_TRUST || provider == PROVIDER_ANY || provider == provider_of(t);
}

/* A node that applies no rules does not read the account either. */
static status begin(struct identification *v)
{
    const struct login_options *o = &v->login->options;

    v->attempt.has_token = v->proof > PROOF_PASSWORD;
    TRY_RETURN(login_begin(v->login, &v->attempt));
    if (o->is_insecure || (o->is_admin_only && v->request->needs_credential))
        return account_load(v->login, &v->attempt);
    return STATUS_OK;
}

/* By the certificate, or by a trust rule. */
static status by_name(struct identification *v, const char *user)
{
    struct login_attempt *t = &v->attempt;

    t->user = user;
    TRY_RETURN(begin(v));
    if (t->asks != AUTH_TRUST)
        return needs_credentials();
    if (t->client.name != NULL &&
        (strcmp(t->client.name, user) == 0 || strcmp(t->method, auth_method_name(AUTH_CERT)) == 0))
        v->proof = PROOF_CERTIFICATE;
    return STATUS_OK;
}

/* RFC 7617. An empty password only names the role. Any other is checked, whatever the rule
 * requires. */
static status by_password(struct identification *v, slice encoded)
{
    struct login_attempt *t = &v->attempt;
    slice                 rest, user;
    size_t                bad;

    if (!base64_parse(t->arena, encoded, &rest) || memchr(rest.data, '\0', rest.size) != NULL ||
        !words_take_until(&rest, ':', &user) || !utf8_is_valid(user, &bad))
        return status_new(ST_INVALID_AUTHORIZATION,
                          "Basic credentials must be USER:PASSWORD in base64");
    if (rest.size == 0)
        return by_name(v, arena_cstr(t->arena, user));
    t->user = arena_cstr(t->arena, user);
    v->proof = PROOF_PASSWORD;
    TRY_RETURN(begin(v));
    v->provider = provider_of(t);
    return login_check_password(v->login, t, rest);
}

/* A 256-bit secret cannot be guessed, so valid secrets need not be throttled along with wrong
 * ones. */
static status refuse_secret(struct identification *v, const char *message)
{
    struct login        *l = v->login;
    struct digest        hash = digest_of(caller_bearer(v->request));
    struct throttle_slot slot;

    credential_cache_forget(l, digest_slice(&hash));
    TRY_RETURN(throttle_acquire(l->throttle,
                                throttle_pair(l->throttle, v->attempt.client.peer, SLICE_LIT("")),
                                v->attempt.deadline_us, &slot));
    throttle_note_failure(l->throttle, &slot);
    return status_new(ST_INVALID_PASSWORD, "%s", message);
}

static status find_token(struct sql_context *c, struct arena *a, void *visit)
{
    struct identification *v = visit;
    uint64_t               now_us = env_wall_us(c->env);
    struct bearer          b;

    (void)a;
    TRY_RETURN(bearer_find(c, v->attempt.arena, caller_bearer(v->request), &b));
    v->attempt.user = b.role;
    v->until_us = env_mono_us(c->env) + (MAX(b.expires_us, now_us) - now_us);
    return STATUS_OK;
}

/* RFC 6750. A token replaces its role's password, so the rules and VALID UNTIL apply. */
static status by_token(struct identification *v)
{
    struct login_attempt *t = &v->attempt;

    v->proof = PROOF_TOKEN;
    v->provider = PROVIDER_ANY;
    TRY_RETURN(login_transact(v->login, t, find_token, v));
    if (t->user != NULL)
        TRY_RETURN(begin(v));
    t->method = caller_proof_name(v->proof);
    if (t->user != NULL && !t->account.has_expired)
        return STATUS_OK;
    return refuse_secret(v, "the token is unknown, revoked or expired");
}

/* The token's claims select the role, and that role's rule then verifies the token. */
static status by_oauth_token(struct identification *v)
{
    static const char     refusal[] = "the token is invalid or expired, or no rule accepts it";
    struct login_attempt *t = &v->attempt;
    status                st;

    v->proof = PROOF_OAUTH;
    t->method = caller_proof_name(v->proof);
    TRY_RETURN(sign_on_find_role(v->login, t, caller_bearer(v->request)));
    if (t->user != NULL)
        TRY_RETURN(begin(v));
    if (t->asks != AUTH_OAUTH)
        return refuse_secret(v, refusal);
    v->provider = provider_of(t);
    st = login_check_password(v->login, t, caller_bearer(v->request));
    if (status_code(st) != ST_INVALID_PASSWORD)
        return st;
    st_clear(st); /* it names the role, which a forged token must not reveal */
    return status_new(ST_INVALID_PASSWORD, "%s", refusal);
}

struct role_search {
    struct login_attempt *attempt;
    uint32_t              oid;
};

static status find_role(struct sql_context *c, struct arena *a, void *arg)
{
    const struct role_search *s = arg;
    const struct role_desc   *role;

    (void)a;
    TRY_RETURN(catalog_role_by_oid(c->catalog, s->oid, &role));
    s->attempt->user = role != NULL ? arena_strdup(s->attempt->arena, role->name) : NULL;
    return STATUS_OK;
}

static bool fits_console_token(const struct login_account *account, const struct console_token *p)
{
    struct digest password = console_token_hash_password(account);

    return account->oid == p->role && !account->has_expired &&
           secret_eq(digest_slice(&password), digest_slice(&p->password));
}

static status by_console_token(struct identification *v)
{
    struct login         *l = v->login;
    struct login_attempt *t = &v->attempt;
    struct digest         hash = digest_of(caller_bearer(v->request));
    struct console_token *p = console_token_find(l, &hash);
    const char           *ended = v->request->takes_link
                                      ? "the link was used, has expired, or is that of another node"
                                      : "the session has ended";

    if (p == NULL || (p->is_link && !v->request->takes_link))
        return refuse_secret(v, ended);
    v->proof = p->is_link ? PROOF_LINK : PROOF_SESSION;
    v->provider = p->provider;
    v->until_us = p->until_us;
    TRY_RETURN(login_transact(l, t, find_role, &(struct role_search){t, p->role}));
    if (t->user != NULL)
        TRY_RETURN(begin(v));
    t->method = caller_proof_name(v->proof);
    p = console_token_find(l, &hash); /* another request may have ended it meanwhile */
    if (p == NULL)
        return refuse_secret(v, ended);
    if (!fits_console_token(&t->account, p)) {
        console_token_remove(l, p);
        return refuse_secret(v, ended);
    }
    if (!accepts_provider(t, p->provider))
        return refuse_secret(v, ended);
    if (p->is_link)
        console_token_remove(l, p);
    return STATUS_OK;
}

static bool take_scheme(const char *header, const char *scheme, slice *rest)
{
    size_t size = strlen(scheme);

    if (header == NULL || strncasecmp(header, scheme, size) != 0 || header[size] != ' ')
        return false;
    *rest = slice_cstr(header + size + strspn(header + size, " "));
    return true;
}

slice caller_bearer(const struct caller_request *r)
{
    slice rest;

    return take_scheme(r->authorization, "Bearer", &rest) ? rest : SLICE_LIT("");
}

static bool shows_console_token(const struct caller_request *r)
{
    return slice_starts_with(caller_bearer(r), SLICE_LIT(CONSOLE_PREFIX));
}

static status by_header(struct identification *v)
{
    const struct caller_request *r = v->request;
    slice                        rest;

    if (!r->client.has_tls && !peer_is_loopback(r->client.peer) && !v->login->options.is_insecure)
        return status_hint(status_new(ST_INVALID_AUTHORIZATION, "passwords and tokens need TLS"),
                           "Use https://.");
    if (take_scheme(r->authorization, "Basic", &rest))
        return by_password(v, rest);
    if (!take_scheme(r->authorization, "Bearer", &rest))
        return status_new(ST_INVALID_AUTHORIZATION,
                          "the Authorization header must be Basic or Bearer");
    if (shows_console_token(r))
        return by_console_token(v);
    return memchr(rest.data, '.', rest.size) != NULL ? by_oauth_token(v) : by_token(v);
}

static status lacks_credential(void)
{
    return status_hint(
        status_new(ST_INVALID_AUTHORIZATION,
                   "the request needs a certificate, a password or a token, also from a trusted "
                   "address"),
        "\"linera-admin token create ROLE\" makes a token.");
}

static status as_role(struct identification *v)
{
    const struct caller_request *r = v->request;
    const struct login_attempt  *t = &v->attempt;

    TRY_RETURN(r->authorization != NULL ? by_header(v) : by_name(v, r->client.name));
    if (r->needs_credential && v->proof == PROOF_NONE)
        return lacks_credential();
    if (!t->account.can_login)
        return status_new(ST_INVALID_AUTHORIZATION,
                          "role \"%s\" does not exist or is not permitted to log in", t->user);
    if (t->account.is_suspended)
        return status_new(ST_INVALID_AUTHORIZATION, "the tenant of role \"%s\" is suspended",
                          t->user);
    return STATUS_OK;
}

/* On success the attempt's user is the caller's role, or NULL for an operator. */
static status identify(struct identification *v)
{
    const struct caller_request *r = v->request;
    struct login_attempt        *t = &v->attempt;
    bool                         is_anonymous = r->authorization == NULL && r->client.name == NULL;

    TRY_RETURN(login_check_admin_only(v->login, t));
    if (r->needs_credential)
        return is_anonymous ? lacks_credential() : as_role(v);
    if (v->login->options.is_insecure && !shows_console_token(r)) {
        t->method = "insecure";
        return STATUS_OK;
    }
    if (r->authorization == NULL && r->client.is_administrator) {
        t->method = "admin-cert";
        v->proof = PROOF_CERTIFICATE;
        return STATUS_OK;
    }
    return is_anonymous ? by_address(v) : as_role(v);
}

/* ---- falling back to the credential cache ---- */

static bool is_refusal(status st)
{
    return status_code(st) == ST_INVALID_AUTHORIZATION || status_code(st) == ST_INVALID_PASSWORD;
}

static bool is_outage(status st)
{
    enum status_code code = status_code(st);

    return code == ST_CANNOT_CONNECT_NOW || code == ST_CONNECTION_FAILURE ||
           code == ST_CONNECTION_REFUSED || code == ST_OUTCOME_UNKNOWN || code == ST_TIMED_OUT;
}

static struct caller caller_of(const struct identification *v)
{
    const struct login_attempt *t = &v->attempt;

    return (struct caller){.rights = t->user == NULL || t->account.is_superuser ? RIGHTS_ADMIN
                                     : t->account.is_monitor                    ? RIGHTS_MONITOR
                                                                                : RIGHTS_ROLE,
                           .role = t->user,
                           .proof = v->proof,
                           .provider = v->provider,
                           .proof_until_us = t->proof_until_us,
                           .account = t->account};
}

static status identify_or_recall(struct identification *v, struct caller *out)
{
    struct login                *l = v->login;
    const struct caller_request *r = v->request;
    struct arena                *a = v->attempt.arena;
    bool                         has_secret;
    struct digest                hash;
    status                       st;

    if (r->takes_cached && l->has_outage && credential_cache_lookup(l, a, r, out))
        return STATUS_OK;
    st = identify(v);
    has_secret = v->proof == PROOF_TOKEN || v->proof == PROOF_SESSION;
    if (st_ok(st)) {
        *out = caller_of(v);
        if (has_secret)
            credential_cache_add(l, r, out, v->until_us);
    } else if (has_secret && is_refusal(st)) {
        hash = digest_of(caller_bearer(r));
        credential_cache_forget(l, digest_slice(&hash));
    } else if (r->takes_cached && is_outage(st) && credential_cache_lookup(l, a, r, out)) {
        credential_cache_begin_outage(l);
        st_clear(st);
        return STATUS_OK;
    }
    return st;
}

status login_identify_caller(struct login *l, struct arena *a, const struct caller_request *r,
                             struct caller *out)
{
    struct identification v = {.login = l,
                               .request = r,
                               .attempt = {.arena = a,
                                           .client = r->client,
                                           .deadline_us = env_deadline(l->env, TIMEOUT_US)}};

    *out = (struct caller){0};
    return login_end(l, &v.attempt, identify_or_recall(&v, out));
}

status login_enter_database(struct login *l, struct login_attempt *t, const struct caller *caller)
{
    ASSERT(caller->proof != PROOF_NONE);
    ASSERT(!caller->is_cached);
    t->user = caller->role;
    t->has_token = caller->proof > PROOF_PASSWORD;
    t->deadline_us = env_deadline(l->env, TIMEOUT_US);
    TRY_RETURN(login_begin(l, t));
    t->method = caller_proof_name(caller->proof);
    if (t->asks != AUTH_TRUST && caller->proof < PROOF_PASSWORD)
        return status_new(ST_INVALID_AUTHORIZATION,
                          "the rules ask for a password for database \"%s\"", t->database);
    if (!accepts_provider(t, caller->provider))
        return status_new(ST_INVALID_AUTHORIZATION,
                          "the rules ask for another kind of login for database \"%s\"",
                          t->database);
    return STATUS_OK;
}
