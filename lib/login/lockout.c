#include "login/lockout.h"

#include "login/login_internal.h"
#include "sql/access/access.h"

struct search {
    struct login              *login;
    const struct login_client *client;
    struct login_proposal      proposal;
    bool                       found;
};

static bool has_proof(const struct login_attempt *t)
{
    const struct login_account *x = &t->account;

    if (t->asks == AUTH_TRUST)
        return true;
    if (auth_method_has_provider(t->asks)) /* its options may be wrong, and it may be down */
        return false;
    if (!t->client.has_tls && !peer_is_loopback(t->client.peer))
        return false;
    return x->password != NULL && !x->has_expired &&
           (t->asks != AUTH_SCRAM || !password_is_md5(x->password));
}

static status find_superuser(struct sql_context *c, struct arena *a, void *arg)
{
    struct search           *s = arg;
    const struct role_desc **roles;
    const char             **names;
    size_t                   count;

    TRY_RETURN(catalog_list_roles(c->catalog, a, &roles, &count));
    names = ARENA_ARRAY(a, const char *, count);
    for (size_t i = 0; i < count; i++)
        if (roles[i]->can_login && access_is_superuser(c->catalog, roles[i]->oid))
            names[i] = arena_strdup(a, roles[i]->name);
    s->found = false;
    for (size_t i = 0; i < count && !s->found; i++) {
        struct login_attempt t = {.arena = a, .client = *s->client, .user = names[i]};
        status               st;

        if (t.user == NULL)
            continue;
        st = login_try_rules(s->login, c, &t, &s->proposal);
        if (!st_ok(st) && status_code(st) != ST_INVALID_AUTHORIZATION)
            return st;
        s->found = st_ok(st) && has_proof(&t);
        st_clear(st);
    }
    return STATUS_OK;
}

status login_check_lockout(struct login *l, const struct login_client *client, const char *setting,
                           const char *value)
{
    struct search s = {.login = l, .client = client, .proposal = {setting, value}};

    if (l->options.is_insecure || client->is_administrator)
        return STATUS_OK;
    if (l->sql == NULL)
        return status_new(ST_CANNOT_CONNECT_NOW, "the node waits for its cluster");
    TRY_RETURN(background_run(l->sql, &(struct background_options){0}, find_superuser, &s));
    if (s.found)
        return STATUS_OK;
    return status_hint(status_new(ST_WRONG_STATE,
                                  "no superuser could log in from %s %s TLS to take this back",
                                  client->peer, client->has_tls ? "with" : "without"),
                       "Give a superuser a password first, or use an administrator's certificate, "
                       "or --force. Logins by ldap and oauth do not count.");
}
