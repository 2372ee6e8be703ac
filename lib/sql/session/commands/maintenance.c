/* ANALYZE, VACUUM and LOCK TABLE, with their privilege checks. */
#include <strings.h>

#include "retention/history.h"
#include "sql/access/access.h"
#include "sql/catalog/policy.h"
#include "sql/ddl/ddl.h"
#include "sql/session/commands/utility.h"
#include "sql/catalog/partition.h"
#include "sql/value_log.h"

/* ---- ANALYZE and VACUUM ---- */

/* ANALYZE accepts the options before OPTION_ANALYZE. Only it and OPTION_SKIP_LOCKED have an effect. */
enum vacuum_option {
    OPTION_VERBOSE,
    OPTION_SKIP_LOCKED,
    OPTION_ANALYZE,
    OPTION_FREEZE,
    OPTION_FULL,
    OPTION_DISABLE_PAGE_SKIPPING,
    OPTION_INDEX_CLEANUP,
    OPTION_PROCESS_TOAST,
    OPTION_TRUNCATE,
    OPTION_PARALLEL,
    OPTION_PROCESS_MAIN, /* from here on: SINCE_17_OPTIONS */
    OPTION_SKIP_DATABASE_STATS,
    OPTION_ONLY_DATABASE_STATS,
    OPTION_BUFFER_USAGE_LIMIT,
    OPTION_COUNT,
};

static status read_workers(const PgQuery__Node *arg, bool *out)
{
    enum { WORKERS_MAX = 1024 };

    if (arg == NULL || arg->node_case != PG_QUERY__NODE__NODE_INTEGER || arg->integer->ival < 0 ||
        arg->integer->ival > WORKERS_MAX)
        return status_new(ST_SYNTAX_ERROR, "parallel option requires a value between 0 and %d",
                          WORKERS_MAX);
    *out = arg->integer->ival > 0;
    return STATUS_OK;
}

static status read_flag(const PgQuery__DefElem *o, bool allows_auto, bool *out)
{
    const char *word = o->arg == NULL                                      ? "on"
                       : o->arg->node_case == PG_QUERY__NODE__NODE_STRING  ? o->arg->string->sval
                       : o->arg->node_case != PG_QUERY__NODE__NODE_INTEGER ? ""
                       : o->arg->integer->ival == 0                        ? "off"
                       : o->arg->integer->ival == 1                        ? "on"
                                                                           : "";

    *out = strcasecmp(word, "on") == 0 || strcasecmp(word, "true") == 0;
    if (*out || strcasecmp(word, "off") == 0 || strcasecmp(word, "false") == 0 ||
        (allows_auto && strcasecmp(word, "auto") == 0))
        return STATUS_OK;
    return status_new(ST_SYNTAX_ERROR, "%s requires a Boolean value", o->defname);
}

static status read_options(const struct sql_context *c, const PgQuery__VacuumStmt *stmt,
                           bool on[OPTION_COUNT])
{
    static const char *const names[OPTION_COUNT] = {"verbose",
                                                    "skip_locked",
                                                    "analyze",
                                                    "freeze",
                                                    "full",
                                                    "disable_page_skipping",
                                                    "index_cleanup",
                                                    "process_toast",
                                                    "truncate",
                                                    "parallel",
                                                    "process_main",
                                                    "skip_database_stats",
                                                    "only_database_stats",
                                                    "buffer_usage_limit"};
    int count = dialect_has(c, SINCE_17_OPTIONS) ? OPTION_COUNT : OPTION_PROCESS_MAIN;

    for (size_t i = 0; i < stmt->n_options; i++) {
        const PgQuery__DefElem *o = stmt->options[i]->def_elem;
        int                     k = 0;

        while (k < count && strcmp(names[k], o->defname) != 0)
            k++;
        if (k == count ||
            (!stmt->is_vacuumcmd && k >= OPTION_ANALYZE && k != OPTION_BUFFER_USAGE_LIMIT))
            return status_new(ST_SYNTAX_ERROR, "unrecognized %s option \"%s\"",
                              stmt->is_vacuumcmd ? "VACUUM" : "ANALYZE", o->defname);
        on[k] = true;
        if (k != OPTION_BUFFER_USAGE_LIMIT)
            TRY_RETURN(k == OPTION_PARALLEL ? read_workers(o->arg, &on[k])
                                            : read_flag(o, k == OPTION_INDEX_CLEANUP, &on[k]));
    }
    return STATUS_OK;
}

struct maintaining {
    const PgQuery__VacuumStmt *stmt;
    bool                       analyzes, skips_locked;
};

static status check_options(const struct sql_context *c, struct maintaining *m)
{
    const PgQuery__VacuumStmt *stmt = m->stmt;
    bool on[OPTION_COUNT] = {[OPTION_ANALYZE] = !stmt->is_vacuumcmd, [OPTION_PROCESS_TOAST] = true};
    const char *conflict = NULL;

    TRY_RETURN(read_options(c, stmt, on));
    m->analyzes = on[OPTION_ANALYZE];
    m->skips_locked = on[OPTION_SKIP_LOCKED];
    if (on[OPTION_FULL] && on[OPTION_PARALLEL])
        conflict = "VACUUM FULL cannot be performed in parallel";
    else if (on[OPTION_FULL] && on[OPTION_DISABLE_PAGE_SKIPPING])
        conflict = "VACUUM option DISABLE_PAGE_SKIPPING cannot be used with FULL";
    else if (on[OPTION_FULL] && !on[OPTION_PROCESS_TOAST])
        conflict = "PROCESS_TOAST required with VACUUM FULL";
    else if (on[OPTION_FULL] && on[OPTION_BUFFER_USAGE_LIMIT] && !m->analyzes)
        conflict = "BUFFER_USAGE_LIMIT cannot be specified for VACUUM FULL";
    else if (on[OPTION_ONLY_DATABASE_STATS] && stmt->n_rels > 0)
        conflict = "ONLY_DATABASE_STATS cannot be specified with a list of tables";
    for (size_t i = 0; i < stmt->n_rels && !m->analyzes; i++)
        if (stmt->rels[i]->vacuum_relation->n_va_cols > 0)
            conflict = "ANALYZE option must be specified when a column list is provided";
    return conflict == NULL ? STATUS_OK : status_new(ST_FEATURE_NOT_SUPPORTED, "%s", conflict);
}

static status analyze_table(struct sql_session *s, const struct table_desc *t)
{
    SCOPED(arena) struct arena *a = arena_new(s->heap, &s->account);

    return ddl_analyze(&s->context, a, t);
}

/* Checked before the table is locked, so that an unprivileged user cannot block its owner. */
static bool may_maintain(struct sql_session *s, const PgQuery__VacuumStmt *stmt,
                         const struct table_desc *t)
{
    const struct database_desc *database = catalog_own_database(s->view);
    uint32_t                    user = s->context.user_oid;
    status                      warning;

    if (access_may_maintain(s->view, user, t) ||
        (database != NULL && access_has_role(s->view, user, database->owner_oid)))
        return true;
    warning = status_new(ST_SUCCESS, "skipping \"%s\" --- only table or database owner can %s it",
                         t->name, stmt->is_vacuumcmd ? "vacuum" : "analyze");
    audited_note_skipped(s, warning);
    s->context.notice(&s->context, "WARNING", warning);
    return false;
}

/* Lock a relation that the statement has found. *out is NULL if it must be skipped: it was dropped
 * meanwhile, belongs to another role, or is locked and the statement must not wait. */
static status lock_for_maintenance(struct sql_session *s, const struct maintaining *m, uint32_t oid,
                                   const char *name, const struct table_desc **out)
{
    uint64_t                 timeout_us = txn_lock_timeout(s->txn);
    const char              *reason = "relation no longer exists";
    const struct table_desc *found = catalog_peek_table(s->view, oid);

    *out = NULL;
    if (found != NULL && !may_maintain(s, m->stmt, found))
        return STATUS_OK;
    txn_set_lock_timeout(s->txn, m->skips_locked ? TXN_NO_WAIT_US : timeout_us);
    status st = catalog_table_by_oid(s->view, oid, out);

    txn_set_lock_timeout(s->txn, timeout_us);
    if (m->skips_locked && status_code(st) == ST_LOCK_NOT_AVAILABLE) {
        st_clear(st);
        *out = NULL;
        reason = "lock not available";
    } else {
        TRY_RETURN(st);
    }
    if (*out == NULL && m->stmt->n_rels > 0)
        s->context.notice(&s->context, "WARNING",
                          status_new(ST_SUCCESS, "skipping %s of \"%s\" --- %s",
                                     m->stmt->is_vacuumcmd ? "vacuum" : "analyze", name, reason));
    if (*out != NULL && !may_maintain(s, m->stmt, *out)) /* its owner may have changed */
        *out = NULL;
    return STATUS_OK;
}

static status analyze_all(struct sql_session *s, const struct maintaining *m)
{
    const struct table_desc **list;
    size_t                    count;

    TRY_RETURN(catalog_list_tables(s->view, s->scratch, &list, &count));
    for (size_t i = 0; i < count; i++) {
        const struct table_desc *t = NULL;

        if (list[i]->kind == RELATION_TABLE)
            TRY_RETURN(lock_for_maintenance(s, m, list[i]->oid, list[i]->name, &t));
        if (t != NULL)
            TRY_RETURN(analyze_table(s, t));
    }
    return STATUS_OK;
}

static status analyze_with_partitions(struct sql_session *s, const PgQuery__VacuumStmt *stmt,
                                      const struct table_desc *t)
{
    struct table_list all;

    if (!table_is_partitioned(t))
        return analyze_table(s, t);
    TRY_RETURN(hierarchy_lock_all(s->view, s->scratch, t, TABLE_LOCK_WRITE, &all));
    for (size_t i = 1; i < all.count; i++)
        if (may_maintain(s, stmt, all.items[i]))
            TRY_RETURN(analyze_table(s, all.items[i]));
    return analyze_table(s, t);
}

static status check_analyzed_columns(const struct table_desc *t, const PgQuery__VacuumRelation *r)
{
    for (size_t i = 0; i < r->n_va_cols; i++) {
        const char *name = r->va_cols[i]->string->sval;

        if (table_column_by_name(t, name) == NULL)
            return status_new(ST_UNDEFINED_COLUMN,
                              "column \"%s\" of relation \"%s\" does not exist", name, t->name);
    }
    return STATUS_OK;
}

/* *out is not locked, and is valid until the next yield. */
static status find_maintained(struct sql_session *s, const PgQuery__RangeVar *r,
                              const struct table_desc **out)
{
    const char *schema = cstr_or_null(r->schemaname);

    TRY_RETURN(catalog_view_validate(s->view));
    *out = catalog_peek_table(s->view, catalog_relation_oid(s->view, schema, r->relname));
    if (*out == NULL) /* for the error, or for a table that this node has not seen yet */
        TRY_RETURN(catalog_table_by_name(s->view, schema, r->relname, out));
    return *out != NULL ? STATUS_OK : catalog_relation_missing(s->view, schema, r->relname);
}

/* VACUUM and ANALYZE skip, with a warning, what the current user does not own. */
status utility_vacuum(struct sql_session *s, struct utility_call *u)
{
    const PgQuery__VacuumStmt *stmt = u->node->vacuum_stmt;
    struct maintaining         m = {.stmt = stmt};
    uint32_t                  *oids = ARENA_ARRAY(s->scratch, uint32_t, stmt->n_rels + 1);
    const struct table_desc   *t;

    TRY_RETURN(check_options(&s->context, &m));
    if (stmt->is_vacuumcmd)
        TRY_RETURN(need_no_block(s, "VACUUM"));
    if (stmt->n_rels == 0)
        return m.analyzes ? analyze_all(s, &m) : STATUS_OK;
    for (size_t i = 0; i < stmt->n_rels; i++) { /* before the first wait */
        TRY_RETURN(find_maintained(s, stmt->rels[i]->vacuum_relation->relation, &t));
        oids[i] = t->oid;
    }
    for (size_t i = 0; i < stmt->n_rels; i++) {
        const PgQuery__VacuumRelation *r = stmt->rels[i]->vacuum_relation;

        TRY_RETURN(lock_for_maintenance(s, &m, oids[i], r->relation->relname, &t));
        if (t == NULL)
            continue;
        TRY_RETURN(check_analyzed_columns(t, r));
        if (m.analyzes)
            TRY_RETURN(analyze_with_partitions(s, stmt, t));
    }
    return STATUS_OK; /* old versions are always collected in the background: docs/reference/limits.md */
}

/* ---- LOCK TABLE ---- */

enum { CHANGES_ROWS = ACL_UPDATE | ACL_DELETE | ACL_TRUNCATE };

static status check_lock(const struct catalog_view *v, uint32_t role, const struct table_desc *t,
                         const char *index, uint32_t any)
{
    if (index != NULL)
        return status_new(ST_WRONG_OBJECT_TYPE, "\"%s\" is an index", index);
    if (catalog_view_has(v, SINCE_17_MAINTAIN)) /* a stronger mode implies the weaker ones */
        any |= ACL_MAINTAIN | CHANGES_ROWS | (any == CHANGES_ROWS ? 0 : ACL_INSERT);
    else if (!access_has_role(v, role, t->owner_oid)) /* only an explicit grant counts */
        any |= ACL_MAINTAIN;
    return access_check_relation(v, role, t, any);
}

static status guard_access_share(const struct catalog_view *v, uint32_t role,
                                 const struct table_desc *t, const char *index)
{
    return check_lock(v, role, t, index, ACL_SELECT);
}

static status guard_row_exclusive(const struct catalog_view *v, uint32_t role,
                                  const struct table_desc *t, const char *index)
{
    return check_lock(v, role, t, index, ACL_INSERT | CHANGES_ROWS);
}

static status guard_other_modes(const struct catalog_view *v, uint32_t role,
                                const struct table_desc *t, const char *index)
{
    return check_lock(v, role, t, index, CHANGES_ROWS);
}

struct lock_mode {
    enum table_lock_mode hold;
    table_lock_guard    *guard;
};

/* A mode without a matching table lock gets the next stronger one. */
static struct lock_mode lock_mode_of(int mode)
{
    enum { ACCESS_SHARE = 1, ROW_SHARE = 2, ROW_EXCLUSIVE = 3, SHARE_ROW_EXCLUSIVE = 6 };

    if (mode <= ROW_SHARE)
        return (struct lock_mode){TABLE_LOCK_READ,
                                  mode == ACCESS_SHARE ? guard_access_share : guard_other_modes};
    if (mode == ROW_EXCLUSIVE)
        return (struct lock_mode){TABLE_LOCK_WRITE, guard_row_exclusive};
    return (struct lock_mode){mode <= SHARE_ROW_EXCLUSIVE ? TABLE_LOCK_EXTEND : TABLE_LOCK_CHANGE,
                              guard_other_modes};
}

/* Lock all that a view reads, recursively. Views may read each other. */
static status hold_sources(struct sql_session *s, const struct table_desc *view,
                           struct lock_mode mode, struct umap *seen)
{
    uint32_t role =
        view_option_is_on(view, "security_invoker") ? s->context.user_oid : view->owner_oid;

    TRY_RETURN(sql_check_stack(&s->context));
    for (size_t i = 0; view->kind == RELATION_VIEW && i < view->depends_count; i++) {
        uint32_t                 oid = view->depends[i].table_oid;
        const struct table_desc *t = catalog_peek_table(s->view, oid);

        if (t == NULL || t->kind == RELATION_SEQUENCE)
            continue;
        TRY_RETURN(mode.guard(s->view, role, t, NULL));
        if (umap_put(seen, oid, s) != NULL)
            continue;
        TRY_RETURN(catalog_lock_by_oid(s->view, oid, mode.hold, &t));
        if (t == NULL)
            continue;
        TRY_RETURN(hierarchy_lock_all(s->view, s->scratch, t, mode.hold, &(struct table_list){0}));
        TRY_RETURN(hold_sources(s, t, mode, seen));
    }
    return STATUS_OK;
}

static status lock_table(struct sql_session *s, const PgQuery__RangeVar *r, struct lock_mode mode)
{
    struct catalog_view     *v = s->context.catalog;
    const char              *schema = cstr_or_null(r->schemaname);
    const struct table_desc *t;
    struct umap              seen;
    size_t                   index;
    status                   st;

    TRY_RETURN(catalog_lock_guarded(v, schema, r->relname, mode.hold, mode.guard, &t, &index));
    if (t == NULL)
        return catalog_relation_missing(v, schema, r->relname);
    struct table_list all = {&t, 1, 1};

    if (r->inh)
        TRY_RETURN(hierarchy_lock_all(v, s->scratch, t, mode.hold, &all));
    if (s->historical.entered !=
        NULL) { /* they cannot change, but their history could be collected */
        for (size_t i = 0; i < all.count && t->kind == RELATION_TABLE && t->virtual_table == NULL;
             i++)
            TRY_RETURN(history_protect(s->context.txn, all.items[i]->storage_id));
        return STATUS_OK;
    }
    umap_init(&seen, s->heap);
    st = hold_sources(s, t, mode, &seen);
    umap_deinit(&seen);
    return st;
}

status utility_lock(struct sql_session *s, struct utility_call *u)
{
    const PgQuery__LockStmt *stmt = u->node->lock_stmt;
    uint64_t                 timeout_us = txn_lock_timeout(s->txn);
    status                   st = STATUS_OK;

    if (!transaction_is_block(s))
        return status_new(ST_NO_ACTIVE_TRANSACTION,
                          "LOCK TABLE can only be used in transaction blocks");
    value_log_note_lock(&s->context, PRIOR_EXPLICIT);
    txn_set_lock_timeout(s->txn, stmt->nowait ? TXN_NO_WAIT_US : timeout_us);
    for (size_t i = 0; i < stmt->n_relations && st_ok(st); i++) {
        const PgQuery__RangeVar *r = stmt->relations[i]->range_var;

        st = lock_table(s, r, lock_mode_of(stmt->mode));
        if (stmt->nowait && status_code(st) == ST_LOCK_NOT_AVAILABLE) {
            st_clear(st);
            st = status_new(ST_LOCK_NOT_AVAILABLE, "could not obtain lock on relation \"%s\"",
                            r->relname);
        }
    }
    txn_set_lock_timeout(s->txn, timeout_us);
    return st;
}
