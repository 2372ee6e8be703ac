/* Single sign-on: logins that an identity provider decides, by the methods ldap and oauth.
 *
 * The provider is asked even for a role that does not exist, so that neither the response nor its
 * timing reveals which roles exist. */
#include "auth/directory.h"
#include "auth/issuer_keys.h"
#include "cluster/setting_read.h"
#include "login/login_internal.h"

enum { PROVIDER_TIMEOUT_US = 5 * 1000 * 1000 };

/* A directory does not report when it disables a user, so it is asked again after this time. */
#define LDAP_PROOF_US (UINT64_C(3600) * 1000 * 1000)

/* ---- checking a credential ---- */

static status check_ldap(struct login *l, struct login_attempt *t, slice password,
                         uint64_t deadline_us)
{
    t->proof_until_us = env_deadline(l->env, LDAP_PROOF_US);
    return directory_check_password(l->env, &t->rule->provider.ldap, t->user, password,
                                    deadline_us);
}

static bool names_role(const struct login_attempt *t, const char *name)
{
    if (t->rule->map == NULL)
        return strcmp(name, t->user) == 0;
    return name_map_allows(
        &t->name_map, &(struct name_mapping){.map = t->rule->map, .name = name, .role = t->user});
}

/* The claims come first, so that a foreign or expired token causes no request to the issuer. */
static status check_oauth(struct login *l, struct login_attempt *t, slice text,
                          uint64_t deadline_us)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(l->env), NULL);
    const struct oauth_options *o = &t->rule->provider.oauth;
    uint64_t                    mono_us = env_mono_us(l->env), now_us = env_wall_us(l->env);
    struct jwt                 *token;
    struct jwt_identity         identity;

    TRY_RETURN(jwt_parse(a, text, &token));
    TRY_RETURN(jwt_check_claims(token, o, now_us, &identity));
    t->proof_until_us = mono_us + (MAX(identity.expires_us, now_us) - now_us);
    TRY_RETURN(issuer_keys_verify(l->issuer_keys, o, token, deadline_us));
    t->identity = arena_strdup(t->arena, identity.name);
    if (!names_role(t, identity.name))
        return status_new(ST_INVALID_PASSWORD, "the token's user may not log in as this role");
    return STATUS_OK;
}

/* PostgreSQL's wording. */
static status refuse_sign_on(struct login_attempt *t, const char *reason)
{
    t->reason = reason;
    return status_new(ST_INVALID_PASSWORD, "%s authentication failed for user \"%s\"",
                      t->asks == AUTH_LDAP ? "LDAP" : "OAuth bearer", t->user);
}

/* The provider's error may name hosts and files, so only the logs get it. */
static status hide_provider_error(struct login_attempt *t, status st)
{
    const char *server = t->asks == AUTH_LDAP ? "LDAP server" : "token's issuer";
    const char *message = arena_strdup(t->arena, status_message(st));
    bool        is_refusal = status_code(st) == ST_INVALID_PASSWORD;

    st_clear(st);
    if (is_refusal)
        return refuse_sign_on(t, message);
    t->reason = arena_printf(t->arena, "the %s is unavailable: %s", server, message);
    return status_hint(status_new(ST_CANNOT_CONNECT_NOW,
                                  "could not check the credentials: the %s is unavailable", server),
                       "The node's log has the reason.");
}

status sign_on_check(struct login *l, struct login_attempt *t, slice secret)
{
    uint64_t deadline_us = env_deadline(l->env, PROVIDER_TIMEOUT_US);
    uint32_t role = t->account.oid;
    status   st;

    if (t->deadline_us != 0)
        deadline_us = MIN(deadline_us, t->deadline_us);
    st = t->asks == AUTH_LDAP ? check_ldap(l, t, secret, deadline_us)
                              : check_oauth(l, t, secret, deadline_us);
    if (!st_ok(st))
        return status_code(st) == ST_CANCELLED ? st : hide_provider_error(t, st);
    if (role != 0) /* it may have changed during the exchange */
        TRY_RETURN(account_load(l, t));
    if (role == 0 || t->account.oid != role)
        return refuse_sign_on(t, "the role does not exist");
    if (t->account.has_expired)
        return refuse_sign_on(t, "the role's VALID UNTIL has passed");
    return STATUS_OK;
}

/* ---- the role of a token that comes without one ---- */

struct token_search {
    struct login_attempt *attempt;
    const struct jwt     *token;
    struct auth_rules     rules;
    struct name_map       map;
    const char           *role; /* NULL: not found yet */
};

static status try_role(struct sql_context *c, struct token_search *s, const struct auth_rule *rule,
                       const char *role)
{
    struct login_attempt t = {.arena = s->attempt->arena, .user = role};
    struct rule_query    q = {
           .peer = s->attempt->client.peer, .has_tls = s->attempt->client.has_tls, .user = role};

    TRY_RETURN(account_read(c, &t, &q));
    if (rules_match(&s->rules, &q) == rule)
        s->role = arena_strdup(t.arena, role);
    return STATUS_OK;
}

static status try_oauth_rule(struct sql_context *c, struct arena *a, struct token_search *s,
                             const struct auth_rule *rule)
{
    struct jwt_identity identity;
    status st = jwt_check_claims(s->token, &rule->provider.oauth, env_wall_us(c->env), &identity);

    if (!st_ok(st)) {
        s->attempt->reason = arena_strdup(s->attempt->arena, status_message(st));
        st_clear(st);
        return STATUS_OK;
    }
    if (rule->map == NULL)
        return try_role(c, s, rule, identity.name);
    for (size_t i = 0; i < s->map.count && s->role == NULL; i++) {
        const struct name_mapping *m = &s->map.mappings[i];
        const char                *role =
            strcmp(m->map, rule->map) == 0 ? name_mapping_apply(a, m, identity.name) : NULL;

        if (role != NULL)
            TRY_RETURN(try_role(c, s, rule, role));
    }
    return STATUS_OK;
}

static status search_rules(struct sql_context *c, struct arena *a, void *arg)
{
    struct token_search *s = arg;
    const char          *text;

    TRY_RETURN(cluster_setting_read(c->txn, a, RULES_SETTING, &text));
    TRY_RETURN(rules_parse(a, text, &s->rules));
    TRY_RETURN(cluster_setting_read(c->txn, a, NAME_MAP_SETTING, &text));
    TRY_RETURN(name_map_parse(a, text, &s->map));
    s->role = NULL;
    s->attempt->reason = "no rule accepts the token's user";
    for (size_t i = 0; i < s->rules.count && s->role == NULL; i++)
        if (s->rules.rules[i].method == AUTH_OAUTH)
            TRY_RETURN(try_oauth_rule(c, a, s, &s->rules.rules[i]));
    if (s->role != NULL)
        s->attempt->reason = NULL;
    return STATUS_OK;
}

status sign_on_find_role(struct login *l, struct login_attempt *t, slice text)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(l->env), NULL);
    struct token_search         s = {.attempt = t};
    struct jwt                 *token;
    status                      st = jwt_parse(a, text, &token);

    if (!st_ok(st)) {
        t->reason = arena_strdup(t->arena, status_message(st));
        st_clear(st);
        return STATUS_OK;
    }
    s.token = token;
    TRY_RETURN(login_transact(l, t, search_rules, &s));
    t->user = s.role;
    return STATUS_OK;
}
