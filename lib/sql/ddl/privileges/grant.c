/* GRANT and REVOKE of privileges. */
#include "sql/ddl/large_objects.h"

/* ---- parsing the statement ---- */

static status invalid_privilege(uint32_t privileges, const char *noun)
{
    return status_new(ST_INVALID_GRANT_OPERATION, "invalid privilege type %s for %s",
                      privilege_name(privileges), noun);
}

/* RULE is an obsolete privilege that old dumps contain. It is ignored. */
static status read_privilege(const struct ddl *d, const char *name, uint32_t allowed,
                             const char *noun, uint32_t *out)
{
    *out = privilege_in_dialect(d->c, slice_cstr(name));
    if (*out == 0 && !ddl_equal(name, "rule"))
        return status_new(ST_SYNTAX_ERROR, "unrecognized privilege type \"%s\"", name);
    return (*out & ~allowed) != 0 ? invalid_privilege(*out, noun) : STATUS_OK;
}

status grant_read(const struct ddl *d, const PgQuery__GrantStmt *s, uint32_t allowed,
                  struct grant *out)
{
    enum acl_kind kind = grant_kind(s->objtype);
    uint32_t     *grantees, one;

    /* REVOKE ALL must also remove what another dialect has granted. */
    if (kind == ACL_ON_TABLE && (dialect_has(d->c, SINCE_17_MAINTAIN) || !s->is_grant))
        allowed |= ACL_MAINTAIN;
    TRY_RETURN(roles_lock(d, s->grantees, s->n_grantees, true, &grantees));
    *out = (struct grant){.is_grant = s->is_grant,
                          .cascade = s->behavior == PG_QUERY__DROP_BEHAVIOR__DROP_CASCADE,
                          .grant_option = s->grant_option,
                          .is_all = s->n_privileges == 0,
                          .privileges = s->n_privileges == 0 ? allowed : 0,
                          .grantees = grantees,
                          .grantee_count = s->n_grantees,
                          .written = s->privileges,
                          .written_count = s->n_privileges};
    for (size_t i = 0; i < s->n_privileges; i++) {
        const PgQuery__AccessPriv *p = s->privileges[i]->access_priv;

        if (p->n_cols > 0 && s->targtype == PG_QUERY__GRANT_TARGET_TYPE__ACL_TARGET_DEFAULTS)
            return status_new(ST_INVALID_GRANT_OPERATION,
                              "default privileges cannot be set for columns");
        if (p->n_cols > 0 && kind != ACL_ON_TABLE)
            return status_new(ST_INVALID_GRANT_OPERATION,
                              "column privileges are only valid for relations");
        if (p->n_cols > 0)
            continue;
        TRY_RETURN(read_privilege(d, p->priv_name, allowed,
                                  kind == ACL_ON_TABLE ? "relation" : acl_kind_name(kind), &one));
        out->privileges |= one;
    }
    return STATUS_OK;
}

/* ---- one ACL ---- */

static void warn_of_rest(const struct ddl *d, const struct grant *g, const char *what, bool is_none)
{
    ddl_warning(d, status_new(g->is_grant ? ST_PRIVILEGE_NOT_GRANTED : ST_PRIVILEGE_NOT_REVOKED,
                              "%s privileges %s for %s", is_none ? "no" : "not all",
                              g->is_grant ? "were granted" : "could be revoked", what));
}

status grant_change_list(const struct ddl *d, const struct grant *g, uint32_t privileges,
                         const struct securable *rights, const char *column, struct securable *s)
{
    uint32_t    all = acl_kind_grantable(s->target.kind), grantable;
    uint32_t    grantor = grant_choose_grantor(d, rights, privileges, &grantable);
    bool        is_all = column != NULL ? privileges == all : g->is_all;
    const char *what = column != NULL
                           ? arena_printf(d->a, "column \"%s\" of relation \"%s\"", column, s->name)
                           : arena_printf(d->a, "\"%s\"", s->name);

    if (grantable == 0 && !securable_allows(d->v, rights, grantor, all | acl_options_for(all)))
        return column != NULL
                   ? status_new(ST_INSUFFICIENT_PRIVILEGE, "permission denied for %s", what)
                   : securable_denied(s);
    if (grantable == 0 || (!is_all && grantable != privileges))
        warn_of_rest(d, g, what, grantable == 0);
    TRY_RETURN(role_lock(d, grantor));
    return grant_apply(d, g, grantable, grantor, s);
}

static status change_object(const struct ddl *d, const struct grant *g, uint32_t privileges,
                            const struct securable *before, struct acl_batch *batch)
{
    struct securable s = *before;

    TRY_RETURN(grant_change_list(d, g, privileges, before, NULL, &s));
    acl_batch_add(d, batch, &s, s.acl);
    return STATUS_OK;
}

/* ---- relations ---- */

static status change_column(const struct ddl *d, const struct grant *g, uint32_t privileges,
                            const struct securable *table, const struct column_desc *column,
                            struct acl_batch *batch)
{
    struct acl_target target = {ACL_ON_COLUMN, table->target.oid, column->number, 0, NULL};
    struct securable  s, rights;

    if (!securable_find(d->v, target, &s))
        return STATUS_OK;
    const struct acl *before = s.acl;

    rights = s;
    rights.acl = acl_merge(d->a, table->acl, s.acl);
    TRY_RETURN(grant_change_list(d, g, privileges, &rights, column->name, &s));
    if (!acl_equal(before, s.acl))
        acl_batch_add(d, batch, &s, s.acl);
    return STATUS_OK;
}

/* Add the statement's privileges for each column to by_column[number - 1]. */
static status read_columns(const struct ddl *d, const struct grant *g, const struct table_desc *t,
                           uint32_t *by_column)
{
    for (size_t i = 0; i < g->written_count; i++) {
        const PgQuery__AccessPriv *p = g->written[i]->access_priv;
        uint32_t                   privileges = acl_kind_privileges(ACL_ON_COLUMN);

        if (p->n_cols == 0)
            continue;
        if (given(p->priv_name))
            TRY_RETURN(read_privilege(d, p->priv_name, privileges, "column", &privileges));
        if (t->kind == RELATION_SEQUENCE && (privileges & ~ACL_SELECT) != 0) {
            ddl_warning(d, status_new(ST_INVALID_GRANT_OPERATION,
                                      "sequence \"%s\" only supports SELECT column privileges",
                                      t->name));
            privileges &= ACL_SELECT;
        }
        for (size_t k = 0; k < p->n_cols; k++) {
            const char               *name = ddl_node_string(p->cols[k]);
            const struct column_desc *column = table_column_by_name(t, name);

            if (column == NULL)
                return status_new(ST_UNDEFINED_COLUMN,
                                  "column \"%s\" of relation \"%s\" does not exist", name, t->name);
            by_column[column->number - 1] |= privileges;
        }
    }
    return STATUS_OK;
}

/* ON TABLE also accepts sequences, so the valid privileges depend on the relation. */
static status fit_to_relation(const struct ddl *d, const struct grant *g, const struct securable *s,
                              uint32_t *privileges)
{
    uint32_t foreign = g->privileges & ~acl_kind_grantable(s->target.kind);

    *privileges = g->privileges & ~foreign;
    if (g->is_all || foreign == 0)
        return STATUS_OK;
    if (s->target.kind != ACL_ON_SEQUENCE)
        return invalid_privilege(foreign, "table");
    ddl_warning(d, status_new(ST_INVALID_GRANT_OPERATION,
                              "sequence \"%s\" only supports USAGE, SELECT, and UPDATE privileges",
                              s->name));
    return STATUS_OK;
}

static status change_relation(const struct ddl *d, const struct grant *g, const struct securable *s,
                              struct acl_batch *batch)
{
    const struct table_desc *t = catalog_peek_table(d->v, s->target.oid); /* pinned by the lock */
    uint32_t                *by_column = ARENA_ARRAY(d->a, uint32_t, t->column_count + 1);
    uint32_t                 privileges;

    TRY_RETURN(fit_to_relation(d, g, s, &privileges));
    if (privileges != 0)
        TRY_RETURN(change_object(d, g, privileges, s, batch));
    /* What is revoked on a table is revoked on each of its columns. */
    for (size_t i = 0; !g->is_grant && i < t->column_count; i++)
        by_column[i] = privileges & acl_kind_privileges(ACL_ON_COLUMN);
    TRY_RETURN(read_columns(d, g, t, by_column));
    for (size_t i = 0; i < t->column_count; i++)
        if (by_column[i] != 0)
            TRY_RETURN(change_column(d, g, by_column[i], s, &t->columns[i], batch));
    return STATUS_OK;
}

/* ---- statements ---- */

/* A role without any privilege on the object must not even take its lock. */
static status check_before_lock(const struct ddl *d, struct acl_target target)
{
    uint32_t         user = d->c->user_oid;
    struct securable s;

    if (!securable_find(d->v, target, &s) || securable_allows(d->v, &s, user, UINT32_MAX))
        return STATUS_OK;
    if (s.target.kind == ACL_ON_TABLE &&
        access_has_column(d->v, user, catalog_peek_table(d->v, target.oid), 0, UINT32_MAX))
        return STATUS_OK;
    return securable_denied(&s);
}

static status grant_on(const struct ddl *d, const struct grant *g, struct acl_target target,
                       struct acl_batch *batch)
{
    struct securable s;
    bool             found;

    TRY_RETURN(check_before_lock(d, target));
    TRY_RETURN(acl_lock(d, target, &s, &found));
    if (!found)
        return STATUS_OK;
    if (s.acl == NULL)
        s.acl = acl_default(d->a, s.target.kind, s.owner);
    if (s.target.kind == ACL_ON_TABLE || s.target.kind == ACL_ON_SEQUENCE)
        return change_relation(d, g, &s, batch);
    return change_object(d, g, g->privileges & acl_kind_privileges(s.target.kind), &s, batch);
}

status ddl_grant(const struct ddl *d, const PgQuery__GrantStmt *s)
{
    enum acl_kind      kind = grant_kind(s->objtype);
    uint32_t           grantor = d->c->user_oid;
    struct acl_targets targets = {0};
    struct acl_batch   batch = {0};
    struct grant       g;

    if (s->grantor != NULL)
        TRY_RETURN(ddl_role(d, s->grantor, &grantor));
    if (grantor != d->c->user_oid)
        return ddl_unsupported("grantor must be current user");
    if (kind == ACL_ON_LARGE_OBJECT)
        return large_objects_grant(d, s);
    TRY_RETURN(grant_objects(d, s, &targets));
    TRY_RETURN(
        grant_read(d, s, acl_kind_privileges(kind) | (kind == ACL_ON_TABLE ? ACL_USAGE : 0), &g));
    for (size_t i = 0; i < targets.count; i++)
        TRY_RETURN(grant_on(d, &g, targets.items[i], &batch));
    return acl_batch_write(d, &batch);
}
