#include "sql/access/historical_access.h"

#include <string.h>

#include "base/hmap.h"
#include "sql/catalog/history/historical_view.h"
#include "sql/catalog/named/named.h"
#include "sql/catalog/partition.h"
#include "sql/catalog/partition_change.h"
#include "sql/catalog/policy.h"
#include "sql/types/user.h"

status access_policies_mismatch(const struct table_desc *today)
{
    return status_new(ST_INSUFFICIENT_PRIVILEGE,
                      "current %s \"%s\" cannot be applied to its historical rows",
                      today->kind == RELATION_VIEW ? "conditions of view"
                                                   : "row-level security policies of table",
                      today->name);
}

status access_check_history_owner(const struct catalog_view *v, uint32_t role,
                                  const struct table_desc *t, bool shows_rows)
{
    v = catalog_view_present(v);
    TRY_RETURN(access_check_owner(v, role, t));
    return shows_rows && policies_apply(v, role, t) ? access_policies_mismatch(t) : STATUS_OK;
}

/* ---- what a role could do at the time of a historical view ---- */

bool access_skips_past(const struct catalog_view *v, uint32_t user, uint32_t role)
{
    return access_is_superuser(v, user) && access_is_superuser(v, role);
}

bool access_policies_applied(struct catalog_view *past, uint32_t user, uint32_t role,
                             const struct table_desc *then)
{
    if (!then->row_security || access_skips_past(past, user, role))
        return false;
    bool before = catalog_view_ignore_present(past, true);
    bool applied = policies_apply(past, role, then);

    (void)catalog_view_ignore_present(past, before);
    return applied;
}

bool access_had_role(struct catalog_view *past, uint32_t member, uint32_t role)
{
    bool before = catalog_view_ignore_present(past, true);
    bool had = access_has_role(past, member, role);

    (void)catalog_view_ignore_present(past, before);
    return had;
}

/* NULL: there is no obstacle. A session that cannot take the role today runs a SECURITY DEFINER
 * routine of that role. */
static const char *session_obstacle(struct catalog_view *past, const struct sql_context *c)
{
    uint32_t    login = c->session_user_oid;
    bool        checks_login = login != 0 && !access_is_superuser(past, login);
    bool        has_taken = checks_login && access_may_become(past, login, c->user_oid);
    bool        before = catalog_view_ignore_present(past, true);
    const char *obstacle = NULL;

    if (catalog_peek_role(past, c->user_oid) == NULL)
        obstacle = "The role did not exist then.";
    else if (has_taken && !access_may_become(past, login, c->user_oid))
        obstacle = "The session user could not SET ROLE to it then.";
    else if (checks_login &&
             (catalog_peek_role(past, login) == NULL ||
              !access_has(past, login, ACL_ON_DATABASE, catalog_view_database(past), ACL_CONNECT)))
        obstacle = "The session user could not connect to the database then.";
    (void)catalog_view_ignore_present(past, before);
    return obstacle;
}

status access_check_past_session(struct catalog_view *past, const struct sql_context *c)
{
    const char *obstacle =
        access_is_superuser(past, c->user_oid) ? NULL : session_obstacle(past, c);

    if (obstacle == NULL)
        return STATUS_OK;
    return status_detail(status_new(ST_INSUFFICIENT_PRIVILEGE,
                                    "permission denied for role \"%s\" to read data of that time",
                                    c->user),
                         "%s", obstacle);
}

static bool reads_all_columns(const struct catalog_view *v, uint32_t role,
                              const struct table_desc *t)
{
    for (const struct column_desc *c = t->columns; c < t->columns + t->column_count; c++)
        if (!c->dropped && !access_has_column(v, role, t, c->number, ACL_SELECT))
            return false;
    return access_has_column(v, role, t, 0, ACL_SELECT);
}

status access_check_past_table(struct catalog_view *past, const struct sql_context *c,
                               const struct table_desc *then, bool shows_all_rows)
{
    uint32_t role = c->user_oid;

    TRY_RETURN(access_check_past_session(past, c));
    if (access_is_superuser(past, role) || access_had_role(past, role, then->owner_oid))
        return STATUS_OK;
    bool before = catalog_view_ignore_present(past, true);
    bool could = access_has(past, role, ACL_ON_SCHEMA, then->schema_oid, ACL_USAGE) &&
                 reads_all_columns(past, role, then) &&
                 !(shows_all_rows && policies_apply(past, role, then));

    (void)catalog_view_ignore_present(past, before);
    if (could)
        return STATUS_OK;
    return status_detail(
        status_new(ST_INSUFFICIENT_PRIVILEGE, "permission denied for the history of %s %s",
                   relation_noun(then), then->name),
        "Role \"%s\" neither owned it at that time, nor could read all of it.", c->user);
}

/* ---- historical queries ---- */

static bool holds_secrets(const struct table_desc *t)
{
    static const char *const names[] = {"pg_authid", "pg_shadow", "pg_hba_file_rules",
                                        "pg_ident_file_mappings"};

    for (size_t i = 0; t->oid < OID_FIRST_USER && i < ARRAY_LEN(names); i++)
        if (strcmp(t->name, names[i]) == 0)
            return true;
    return false;
}

/* Uses the grants and memberships of that time. */
static bool had_select(struct catalog_view *past, const struct table_desc *t,
                       const struct historical_reader *r)
{
    bool before = catalog_view_ignore_present(past, true);
    bool had = access_has_columns(past, r->role_then, t, r->columns, ACL_SELECT);

    (void)catalog_view_ignore_present(past, before);
    return had || access_skips_past(past, r->user, r->role_then);
}

/* NULL: all columns that are read still exist. */
static const char *dropped_column(const struct table_desc *t, const struct table_desc *today,
                                  const uint8_t *columns)
{
    for (size_t i = 0; columns != NULL && i < t->column_count; i++)
        if (columns[i + 1] != 0 && (i >= today->column_count || today->columns[i].dropped))
            return t->columns[i].name;
    return NULL;
}

static status check_today(const struct catalog_view *present, const struct table_desc *t,
                          const struct table_desc *today, const struct historical_reader *r)
{
    const char *dropped = dropped_column(t, today, r->columns);

    if (r->is_named)
        TRY_RETURN(access_check(present, r->role, ACL_ON_SCHEMA, today->schema_oid, ACL_USAGE));
    if (!access_has_columns(present, r->role, t, r->columns, ACL_SELECT))
        return access_denied(t);
    if (dropped == NULL || access_has_role(present, r->role, today->owner_oid))
        return STATUS_OK;
    return status_new(ST_INSUFFICIENT_PRIVILEGE,
                      "must be owner of %s %s to read its dropped column %s", relation_noun(t),
                      t->name, dropped);
}

static status check_last_owner(struct catalog_view *past, const struct table_desc *dropped,
                               uint32_t role)
{
    const struct table_desc *last;

    TRY_RETURN(catalog_last_version(past, dropped->oid, &last));
    return last != NULL ? access_check_history_owner(past, role, last, true)
                        : access_denied(dropped);
}

status access_check_historical_read(struct catalog_view *past, const struct table_desc *t,
                                    const struct historical_reader *r)
{
    struct catalog_view     *present = catalog_view_present(past);
    const struct table_desc *today = catalog_peek_table(present, t->oid);

    if (holds_secrets(t))
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "permission denied for the history of %s %s",
                          relation_noun(t), t->name);
    if (!had_select(past, t, r))
        return access_denied(t);
    if (r->is_only_then)
        return STATUS_OK;
    if (today != NULL)
        return check_today(present, t, today, r);
    if (access_is_superuser(present, r->role))
        return STATUS_OK;
    return check_last_owner(past, t, r->role);
}

/* `r` reads the parent. */
static status check_former_child(struct catalog_view *past, struct arena *a,
                                 const struct table_desc *parent, const struct table_desc *child,
                                 const struct historical_reader *r)
{
    const struct catalog_view *present = catalog_view_present(past);
    const struct table_desc   *today = catalog_peek_table(present, child->oid);
    const int16_t             *map = hierarchy_column_map(a, parent, child);
    uint8_t                   *columns = ARENA_ARRAY(a, uint8_t, child->column_count + 1);

    if (today == NULL)
        return check_last_owner(past, child, r->user);
    if (policies_apply(present, r->user, today))
        return access_denied(child);
    for (size_t i = 0; r->columns != NULL && i <= parent->column_count; i++)
        columns[i > 0 ? map[i - 1] : 0] |= r->columns[i];
    return check_today(
        present, child, today,
        &(struct historical_reader){.role = r->user, .columns = columns, .is_named = true});
}

static bool is_at_or_below(const struct catalog_view *v, const struct table_desc *t, uint32_t oid)
{
    return t->oid == oid || hierarchy_descends(v, t, oid);
}

status access_check_former_children(struct catalog_view *past, struct arena *a,
                                    const struct table_desc *t, const struct historical_reader *r)
{
    const struct catalog_view *present = catalog_view_present(past);
    struct table_list          all;
    uint32_t                  *leaving;
    size_t                     leaving_count = 0;

    if (r->is_only_then || access_is_superuser(present, r->user))
        return STATUS_OK;
    TRY_RETURN(hierarchy_lock_all(past, a, t, TABLE_LOCK_READ, &all));
    leaving = ARENA_ARRAY(a, uint32_t, all.count);
    for (size_t i = 0; i < all.count; i++) { /* parents come before their partitions */
        const struct table_desc *today = catalog_peek_table(present, all.items[i]->oid);
        bool   has_stayed = today != NULL && is_at_or_below(present, today, t->oid);
        status st;

        for (size_t k = 0; has_stayed && k < leaving_count; k++)
            has_stayed = !is_at_or_below(present, today, leaving[k]);
        if (has_stayed && table_is_partitioned(today) &&
            (leaving[leaving_count] = partition_pending(today)) != 0)
            leaving_count++;
        if (has_stayed || i == 0)
            continue;
        st = check_former_child(past, a, t, all.items[i], r);
        if (status_code(st) == ST_INSUFFICIENT_PRIVILEGE)
            return status_wrap(st, "table %s has left %s since that time", all.items[i]->name,
                               t->name);
        TRY_RETURN(st);
    }
    return STATUS_OK;
}

/* ---- whether the current policies can be applied to old rows ---- */

/* A different type modifier rounds or pads the values, except for varchar. */
static bool is_same_column(const struct table_desc *then, const struct table_desc *today, size_t i)
{
    const struct column_desc *now = i < today->column_count ? &today->columns[i] : NULL;
    const struct column_desc *old = i < then->column_count ? &then->columns[i] : NULL;

    if (now == NULL || now->dropped || old == NULL || old->dropped)
        return (now == NULL || now->dropped) && (old == NULL || old->dropped);
    return now->type == old->type && now->collation == old->collation &&
           (now->typmod == old->typmod || now->type == OID_VARCHAR);
}

struct fitting {
    const struct catalog_view *past, *present;
    struct umap                seen; /* types */
};

static bool had_collation(const struct fitting *f, uint32_t oid)
{
    return oid < OID_FIRST_USER || catalog_peek_named(f->past, oid) != NULL ||
           catalog_peek_named(f->present, oid) == NULL;
}

static bool type_fits(struct fitting *f, uint32_t oid);

static bool row_fits(struct fitting *f, const struct table_desc *then,
                     const struct table_desc *today)
{
    if (then == NULL || today == NULL)
        return false;
    for (size_t i = 0; i < MAX(then->column_count, today->column_count); i++)
        if (!is_same_column(then, today, i) ||
            (i < today->column_count && !today->columns[i].dropped &&
             !type_fits(f, today->columns[i].type)))
            return false;
    return true;
}

static bool type_fits(struct fitting *f, uint32_t oid)
{
    while (type_oid_is_user(oid) && umap_put(&f->seen, oid, f) == NULL) {
        const struct type *t = type_by_oid(oid);
        uint32_t           relation = row_type_relation(oid);

        if (relation != 0)
            return row_fits(f, catalog_peek_table(f->past, relation),
                            catalog_peek_table(f->present, relation));
        if (t == NULL || !had_collation(f, t->collation))
            return false;
        oid = t->base_oid != 0      ? t->base_oid
              : t->element_oid != 0 ? t->element_oid
                                    : t->subtype_oid;
    }
    return true;
}

status access_check_policy_value(const struct catalog_view *past,
                                 const struct catalog_view *present, const struct table_desc *today,
                                 uint32_t type, uint32_t collation)
{
    struct fitting f = {.past = past, .present = present};
    bool           fits;

    umap_init(&f.seen, heap_current());
    fits = had_collation(&f, collation) && type_fits(&f, type);
    umap_deinit(&f.seen);
    if (fits)
        return STATUS_OK;
    return status_detail(access_policies_mismatch(today),
                         "A policy uses a collation or a composite type that did not exist then, "
                         "or a composite type that had other fields.");
}

status access_check_policy_column(const struct catalog_view *past,
                                  const struct catalog_view *present, const struct table_desc *then,
                                  const struct table_desc *today, int column)
{
    size_t end = column > 0 ? (size_t)column : MAX(then->column_count, today->column_count);

    for (size_t i = column > 0 ? (size_t)column - 1 : 0; i < end; i++) {
        if (!is_same_column(then, today, i))
            return status_detail(access_policies_mismatch(today),
                                 "A policy uses a column that the table did not have then, or had "
                                 "with another type.");
        if (i < today->column_count && !today->columns[i].dropped)
            TRY_RETURN(access_check_policy_value(past, present, today, today->columns[i].type, 0));
    }
    return STATUS_OK;
}
