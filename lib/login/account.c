/* Reads roles for logins, and sets the first superuser's password. */
#include "base/hmap.h"
#include "base/log.h"
#include "cluster/audit_classes.h"
#include "login/login_internal.h"
#include "sql/access/access.h"
#include "sql/access/role_set.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/change.h"
#include "sql/catalog/tenant.h"
#include "sql/session/monitor/cluster_activity.h"
#include "sql/types/type.h"

/* A time that cannot be parsed counts as passed: older versions stored any text. */
static bool has_passed(struct sql_context *c, struct arena *a, const char *time)
{
    const struct type *type = type_by_oid(OID_TIMESTAMPTZ);
    datum              until;
    status             st = type->input(c, a, type, slice_cstr(time), -1, &until);
    bool               passed = !st_ok(st) || until.i < sql_now_us(c->env);

    st_clear(st);
    return passed;
}

static void read_groups(const struct catalog_view *v, struct login_attempt *t, struct rule_query *q)
{
    struct role_set set;
    const char    **names;

    role_set_init(&set, v, t->account.oid, ROLES_ALL);
    q->groups = names = ARENA_ARRAY(t->arena, const char *, set.count);
    q->group_count = 0;
    for (size_t i = 0; i < set.count; i++) {
        const struct role_desc *group = catalog_peek_role(v, set.oids[i]);

        if (group == NULL)
            continue;
        names[q->group_count++] = arena_strdup(t->arena, group->name);
        t->account.can_become_superuser |= access_is_superuser(v, group->oid);
        t->account.can_take_roles |= group->create_role && !group->needs_admin;
    }
    role_set_deinit(&set);
}

/* A refused login has no session that could read the role's setting. */
static void read_audit_classes(const struct role_desc *role, struct login_attempt *t)
{
    for (size_t i = 0; i < role->settings.count; i++)
        if (strcmp(role->settings.items[i].name, "linera.audit") ==
            0) /* a newer node may know more classes */
            st_clear(audit_classes_parse(role->settings.items[i].value, &t->audit_classes));
}

status account_read(struct sql_context *c, struct login_attempt *t, struct rule_query *q)
{
    const struct role_desc *role;

    t->account = (struct login_account){0};
    TRY_RETURN(catalog_role_by_name(c->catalog, t->user, &role));
    if (role == NULL)
        return STATUS_OK;
    t->account = (struct login_account){
        .oid = role->oid,
        .can_login = role->can_login,
        .is_superuser = access_is_superuser(c->catalog, role->oid),
        .is_monitor = access_has_role(c->catalog, role->oid, OID_ROLE_MONITOR),
        .has_expired = role->valid_until != NULL && has_passed(c, t->arena, role->valid_until),
        .password = arena_strdup(t->arena, role->verifier),
    };
    t->account.is_suspended = !t->account.is_superuser &&
                              group_is_suspended(catalog_group_of_role(c->catalog, role->oid));
    read_groups(c->catalog, t, q);
    read_audit_classes(role, t);
    return STATUS_OK;
}

status account_find_distrust(struct login *l, struct sql_context *c, struct arena *a,
                             const char **out)
{
    const struct role_desc **roles;
    size_t                   count;

    *out = l->options.is_exposed ? "this node listens beyond loopback" : NULL;
    TRY_RETURN(catalog_list_roles(c->catalog, a, &roles, &count));
    for (size_t i = 0; i < count; i++)
        if (roles[i]->superuser && roles[i]->verifier != NULL)
            *out = "a superuser has a password";
    return STATUS_OK;
}

struct verifier_search {
    const struct digest  *secret;
    struct login_attempt *attempt;
};

static bool is_usable(struct arena *a, const char *stored, struct verifier *out)
{
    return stored != NULL && verifier_parse(a, stored, out) && verifier_is_within_limits(out);
}

/* Imported verifiers may have any iteration count and salt size, and the exchange reveals both. So
 * a mock verifier copies them from a real role. Rendezvous hashing chooses that role: every node
 * chooses the same one, and a new role changes the choice for few names. */
static status find_verifier(struct sql_context *c, struct arena *a, void *arg)
{
    const struct verifier_search *s = arg;
    struct login_attempt         *t = s->attempt;
    struct digest seed = digest_keyed(s->secret, slice_cstr(arena_printf(a, "model %s", t->user)));
    const struct role_desc **roles;
    struct verifier          model = {0}, v;
    uint64_t                 best = 0;
    size_t                   count;

    TRY_RETURN(catalog_list_roles(c->catalog, a, &roles, &count));
    for (size_t i = 0; i < count; i++) {
        uint64_t score = hash_bytes(&seed, sizeof seed, roles[i]->oid);

        if (score > best && is_usable(a, roles[i]->verifier, &v)) {
            best = score;
            model = v;
        }
    }
    t->account.verifier = verifier_mock(t->arena, s->secret, t->user, best > 0 ? &model : NULL);
    if (is_usable(t->arena, t->account.password, &v))
        t->account.verifier = v;
    return STATUS_OK;
}

status account_load_verifier(struct login *l, struct login_attempt *t)
{
    struct verifier_search s = {.secret = &l->secret, .attempt = t};

    TRY_RETURN(login_load_secret(l, t));
    return login_transact(l, t, find_verifier, &s);
}

static status read_again(struct sql_context *c, struct arena *a, void *attempt)
{
    (void)a;
    return account_read(c, attempt, &(struct rule_query){0});
}

status account_load(struct login *l, struct login_attempt *t)
{
    return login_transact(l, t, read_again, t);
}

status account_is_unchanged(struct login *l, struct login_attempt *t, bool *out)
{
    struct login_account before = t->account;

    TRY_RETURN(account_load(l, t));
    *out = t->account.oid == before.oid && t->account.password != NULL && before.password != NULL &&
           strcmp(t->account.password, before.password) == 0;
    return STATUS_OK;
}

/* ---- the first password ---- */

struct first_password {
    struct txn_system *txns;
    const char        *user, *text;
};

/* An operator who has edited the file may believe that the password has changed. */
static status report_other_password(struct sql_context *c, struct arena *a,
                                    const struct first_password *p, const char *stored)
{
    struct verifier v;
    const char     *hash;
    bool            fits = false;

    if (password_is_md5(stored)) {
        TRY_RETURN(password_to_md5(a, slice_cstr(p->text), slice_cstr(p->user), &hash));
        fits = strcmp(hash, stored) == 0;
    } else if (is_usable(a, stored, &v)) {
        TRY_RETURN(password_fits(c->env, &v, slice_cstr(p->text), &fits));
    }
    if (!fits)
        log_warn(env_log(c->env),
                 "--password-file is ignored: the superuser has another password; use ALTER ROLE "
                 "to change it",
                 kv_str("user", p->user));
    return STATUS_OK;
}

static status store_first_password(struct sql_context *c, struct arena *a, void *arg)
{
    const struct first_password *p = arg;
    const struct role_desc      *role;
    struct role_desc             changed;

    /* Check before locking: startup must not wait for sessions that use the role. */
    TRY_RETURN(catalog_role_by_oid(c->catalog, OID_ROLE_BOOTSTRAP, &role));
    if (strcmp(role->name, p->user) != 0) {
        log_warn(
            env_log(c->env),
            p->text != NULL
                ? "--user and --password-file are ignored: the first superuser has another name"
                : "--user is ignored: the first superuser has another name",
            kv_str("user", p->user), kv_str("superuser", role->name));
        return STATUS_OK;
    }
    if (p->text == NULL)
        return STATUS_OK;
    if (role->verifier != NULL)
        return report_other_password(c, a, p, arena_strdup(a, role->verifier));
    TRY_RETURN(catalog_lock(c->catalog, OBJECT_ROLE, OID_ROLE_BOOTSTRAP, true));
    TRY_RETURN(catalog_role_by_oid(c->catalog, OID_ROLE_BOOTSTRAP, &role));
    if (role->verifier != NULL || strcmp(role->name, p->user) != 0)
        return STATUS_OK;
    changed = *role;
    TRY_RETURN(password_to_scram(c->env, a, slice_cstr(p->text), &changed.verifier));
    return catalog_put_role(c->catalog, &changed);
}

status login_set_first_password(struct login *l, const char *user, const char *password)
{
    struct first_password p = {.txns = l->sql->txns, .user = user, .text = password};

    TRY_RETURN(status_wrap(
        background_run(l->sql, &(struct background_options){0}, store_first_password, &p),
        "could not set the first superuser's password"));
    l->options.awaits_password = false;
    return STATUS_OK;
}
