/* Each node estimates a group's size as its last measurement plus the node's own writes since. It
 * measures again before that estimate can drift far, and before it refuses anything. A group that
 * does not write costs nothing. */
#include <stdio.h>

#include "base/format.h"
#include "range/keys.h"
#include "sql/session/tenants/tenants.h"
#include "sql/statement/kind.h"
#include "txn/usage.h"

enum {
    STEP_SHARE = 64, /* of the quota is written between two measurements */
    SLACK_SHARE = 4, /* of the quota is left for a DELETE's side effects, and at COMMIT */
    CURRENT_US = 1000 * 1000,
    PAUSE_PER_WORK = 20, /* between measurements that only look for other nodes' writes */
    DDL_PAUSE_PER_WORK = 4,
    LONG_ALTER_SIZE = 1024, /* a longer statement may store its text */
};

/* A transaction's writes to one group. The first in the session's list is the current one. */
struct quota_charge {
    struct quota_charge *next;
    struct disk_usage   *usage;
    uint32_t             group;
    char                 name[ROLE_NAME_SIZE];
    uint64_t             limit;
    uint64_t             size, statement_size;
    uint64_t             added; /* the transaction's added_bytes when it was last charged */
    bool                 is_active;
    bool                 is_paused; /* during a routine's DROP or TRUNCATE */
};

/* ---- measuring ---- */

static status measure_in(struct sql_server *server, struct catalog_view *v, uint32_t group,
                         uint64_t *size)
{
    SCOPED(arena) struct arena *a = arena_new(server->heap, NULL);
    SCOPED(buf) struct buf      prefix = {.heap = server->heap};
    size_t                      count;
    const uint64_t             *ids = catalog_storages_of_group(v, a, group, &count, size);

    for (size_t i = 0; i < count; i++) {
        uint64_t part;

        buf_reset(&prefix);
        key_append_table(&prefix, ids[i]);
        TRY_RETURN(txn_system_span_size(server->txns, buf_slice(&prefix),
                                        key_prefix_end(a, buf_slice(&prefix)), &part));
        *size += part;
        if (env_yield_due(server->env))
            env_yield(server->env);
    }
    return STATUS_OK;
}

status quota_measure(struct sql_server *server, uint32_t group, uint64_t *size)
{
    struct catalog_view *v;

    TRY_RETURN(catalog_view_open_cached(server->catalog, &v));
    status st = measure_in(server, v, group, size);

    catalog_view_close(v);
    return st;
}

static status measure(struct sql_server *server, const struct quota_charge *q)
{
    struct disk_usage *u = q->usage;
    uint64_t           began_us = env_mono_us(server->env), ended = u->ended, size;
    status             st;

    u->measuring++;
    st = quota_measure(server, q->group, &size);
    u->measuring--;
    if (st_ok(st) && began_us >= u->measured_us) {
        u->measured = size;
        u->ended_before = ended;
        u->measured_us = began_us;
        u->cost_us = env_mono_us(server->env) - began_us;
    }
    return st;
}

static uint64_t unmeasured(const struct disk_usage *u)
{
    uint64_t before = u->ended_before;

    return u->ended - before;
}

static uint64_t estimate(const struct disk_usage *u)
{
    return u->measured + unmeasured(u) + u->pending;
}

static bool is_older(struct env *env, const struct disk_usage *u, uint64_t us)
{
    return u->measured_us == 0 || u->measured_us + us < env_mono_us(env);
}

/* ---- refusing ---- */

static status refuse(struct sql_session *s, const struct quota_charge *q)
{
    SCOPED(buf) struct buf text = {.heap = s->heap};
    status                 st = status_new(ST_DISK_FULL, "disk quota of \"%s\" exceeded", q->name);

    buf_printf(&text, "The quota is ");
    format_size(&text, q->limit);
    buf_printf(&text, ". Stored data takes ");
    format_size(&text, q->usage->measured + unmeasured(q->usage));
    buf_printf(&text, ", and uncommitted writes ");
    format_size(&text, q->usage->pending);
    return status_hint(
        status_detail(st, "%s.", buf_cstr(&text)),
        "Commit a DELETE, TRUNCATE or DROP, or ask an administrator to raise linera.max_disk.");
}

static status require_fit(struct sql_session *s, const struct quota_charge *q, bool is_due,
                          bool has_slack)
{
    uint64_t limit = q->limit + (has_slack ? q->limit / SLACK_SHARE : 0);

    if (is_due || estimate(q->usage) > limit)
        TRY_RETURN(measure(s->server, q));
    return estimate(q->usage) > limit ? refuse(s, q) : STATUS_OK;
}

/* ---- statements ---- */

static void add_pending(struct quota_charge *q, uint64_t size)
{
    q->size += size;
    q->statement_size += size;
    q->usage->pending += size;
}

/* Returns whether there was anything to charge. */
static bool charge(const struct sql_session *s)
{
    struct quota_charge *q = s->quota;
    uint64_t size = q != NULL && q->is_active ? txn_usage(s->txn).added_bytes - q->added : 0;

    if (size == 0)
        return false;
    q->added += size;
    if (q->is_paused)
        return false;
    add_pending(q, size);
    return true;
}

static void pause_charging(const struct sql_session *s, bool is_paused)
{
    if (s->quota == NULL || s->quota->is_paused == is_paused)
        return;
    (void)charge(s);
    s->quota->is_paused = is_paused;
}

static struct quota_charge *take_charge(struct sql_session *s, const struct role_desc *group)
{
    struct quota_charge **at = &s->quota, *q;

    while (*at != NULL && (*at)->group != group->oid)
        at = &(*at)->next;
    if ((q = *at) != NULL) {
        *at = q->next;
        return q;
    }
    struct role_usage *u = usage_acquire(s->server, group->oid);

    u->has_quota = true;
    q = heap_must_alloc(s->heap, 1, sizeof *q);
    q->usage = &(u->root != NULL ? u->root : u)->disk;
    q->group = group->oid;
    snprintf(q->name, sizeof q->name, "%s", group->name);
    return q;
}

/* Returns whether the group has a quota. If not, the statement's earlier group keeps paying. */
static bool begin_charging(struct sql_session *s, const struct role_desc *group)
{
    uint64_t limit = group != NULL && s->group != 0 ? group_limit(group, SETTING_MAX_DISK) : 0;

    if (limit == 0)
        return false;
    pause_charging(s, false);
    if (s->quota != NULL && s->quota->is_active && s->quota->group == group->oid)
        return true;
    (void)charge(s);
    struct quota_charge *q = take_charge(s, group);

    q->next = s->quota;
    q->limit = limit;
    q->added = txn_usage(s->txn).added_bytes;
    q->is_active = true;
    s->quota = q;
    return true;
}

static bool sets_defaults(const struct table_desc *t)
{
    for (size_t i = 0; i < t->constraint_count; i++)
        if (t->constraints[i].on_delete == FK_SET_DEFAULT)
            return true;
    return false;
}

/* Without routines and SET DEFAULT, a DELETE and its referential actions add no data. */
void quota_note_table(struct sql_context *c, const struct table_desc *t)
{
    if (c->txn == c->session->txn &&
        (!c->session->is_deleting || c->frame != NULL || t->trigger_count > 0 || sets_defaults(t)))
        (void)begin_charging(c->session, catalog_payer_of_table(c->catalog, t));
}

static bool adds_no_data(const PgQuery__AlterTableStmt *s)
{
    for (size_t i = 0; i < s->n_cmds; i++)
        switch (s->cmds[i]->alter_table_cmd->subtype) {
        case PG_QUERY__ALTER_TABLE_TYPE__AT_AddColumn:
        case PG_QUERY__ALTER_TABLE_TYPE__AT_AddConstraint:
        case PG_QUERY__ALTER_TABLE_TYPE__AT_AlterColumnType:
            return false;
        default:
            break;
        }
    return true;
}

static bool moves_table(const PgQuery__Node *node)
{
    return node->node_case == PG_QUERY__NODE__NODE_ALTER_OBJECT_SCHEMA_STMT &&
           node->alter_object_schema_stmt->relation != NULL;
}

static bool may_grow(const PgQuery__Node *node, slice text)
{
    const struct statement_kind *k = statement_kind(node);

    switch (k->id) {
    case STATEMENT_SELECT_INTO:
    case STATEMENT_UNDROP:
    case STATEMENT_RESTORE:
    case STATEMENT_ALTER_ENUM:
        return true;
    case STATEMENT_DROP:
    case STATEMENT_TRUNCATE:
        return false;
    case STATEMENT_REFRESH:
        return !node->refresh_mat_view_stmt->skip_data;
    case STATEMENT_ALTER_ROLE_SET:
        return node->alter_role_set_stmt->setstmt->kind ==
                   PG_QUERY__VARIABLE_SET_KIND__VAR_SET_CURRENT ||
               text.size > LONG_ALTER_SIZE;
    default:
        return text.size > LONG_ALTER_SIZE || moves_table(node) ||
               (node->node_case == PG_QUERY__NODE__NODE_ALTER_TABLE_STMT
                    ? !adds_no_data(node->alter_table_stmt)
                    : k->tag != NULL && strncmp(k->tag, "CREATE", strlen("CREATE")) == 0);
    }
}

/* NULL if the statement stores no rows. */
static const PgQuery__RangeVar *target_of(const PgQuery__Node *node)
{
    switch (node->node_case) {
    case PG_QUERY__NODE__NODE_CREATE_TABLE_AS_STMT:
        return node->create_table_as_stmt->into->rel;
    case PG_QUERY__NODE__NODE_SELECT_STMT:
        for (const PgQuery__SelectStmt *s = node->select_stmt; s != NULL; s = s->larg)
            if (s->into_clause != NULL)
                return s->into_clause->rel;
        return NULL;
    case PG_QUERY__NODE__NODE_INDEX_STMT:
        return node->index_stmt->relation;
    case PG_QUERY__NODE__NODE_ALTER_TABLE_STMT:
        return node->alter_table_stmt->relation;
    case PG_QUERY__NODE__NODE_REFRESH_MAT_VIEW_STMT:
        return node->refresh_mat_view_stmt->relation;
    default:
        return NULL;
    }
}

/* The owner of the target's schema, or else the current role. Errors are left to the statement. */
static uint32_t find_owner(struct sql_session *s, const PgQuery__Node *node)
{
    const PgQuery__RangeVar  *name = target_of(node);
    const struct schema_desc *schema = NULL;
    const struct table_desc  *t;

    if (moves_table(node))
        st_clear(
            catalog_schema_by_name(s->view, node->alter_object_schema_stmt->newschema, &schema));
    else if (name == NULL || name->relpersistence[0] == 't')
        return s->context.user_oid;
    else if (name->schemaname[0] != '\0')
        st_clear(catalog_schema_by_name(s->view, name->schemaname, &schema));
    else if (node->node_case == PG_QUERY__NODE__NODE_CREATE_TABLE_AS_STMT ||
             node->node_case == PG_QUERY__NODE__NODE_SELECT_STMT)
        st_clear(catalog_creation_schema(s->view, &schema));
    else if ((t = catalog_peek_table(s->view,
                                     catalog_relation_oid(s->view, NULL, name->relname))) != NULL)
        schema = catalog_peek_schema(s->view, t->schema_oid);
    return schema != NULL && !schema->is_temporary ? schema->owner_oid : s->context.user_oid;
}

/* An earlier schema change may have added data without writing it here, as a job. */
status quota_begin_schema_change(struct sql_session *s, const PgQuery__Node *node, slice text)
{
    if (!may_grow(node, text)) {
        if (s->context.frame != NULL)
            pause_charging(s, true);
        else if (s->quota != NULL)
            quota_end_statement(s);
        return STATUS_OK;
    }
    if (!begin_charging(s, catalog_payer(s->view, s->context.database_oid, find_owner(s, node))))
        return STATUS_OK;
    const struct disk_usage *u = s->quota->usage;

    return require_fit(s, s->quota, is_older(s->server->env, u, DDL_PAUSE_PER_WORK * u->cost_us),
                       false);
}

/* UNDROP and SET SCHEMA add rows without writing them. */
status quota_end_schema_change(struct sql_session *s, const PgQuery__Node *node, status result)
{
    struct quota_charge *q = s->quota;
    uint64_t             size;

    pause_charging(s, false);
    TRY_RETURN(result);
    if (q->is_active && (statement_is(node, STATEMENT_UNDROP) || moves_table(node))) {
        TRY_RETURN(measure(s->server, q));
        TRY_RETURN(measure_in(s->server, s->view, q->group, &size));
        add_pending(q, size - MIN(size, q->usage->measured + q->size));
    }
    return quota_check(&s->context);
}

static status check(struct sql_session *s, struct quota_charge *q)
{
    struct disk_usage *u = q->usage;
    bool               is_due =
        unmeasured(u) >= q->limit / STEP_SHARE * (1 + u->measuring) ||
        ((u->measuring == 0 || u->measured_us == 0) &&
         is_older(s->server->env, u, MAX(PAUSE_PER_WORK * u->cost_us, (uint64_t)CURRENT_US)));

    return require_fit(s, q, is_due, s->is_deleting);
}

/* A statement with several groups may have written to any of them. */
status quota_check(struct sql_context *c)
{
    struct sql_session *s = c->session;

    if (fiber_self(s->server->env) != s->fiber || !charge(s))
        return STATUS_OK;
    for (struct quota_charge *q = s->quota; q != NULL && q->is_active; q = q->next)
        TRY_RETURN(check(s, q));
    return STATUS_OK;
}

void quota_end_statement(struct sql_session *s)
{
    (void)charge(s);
    for (struct quota_charge *q = s->quota; q != NULL && q->is_active; q = q->next) {
        q->is_active = false;
        q->statement_size = 0;
    }
}

void quota_undo_statement(struct sql_session *s)
{
    for (struct quota_charge *q = s->quota; q != NULL && q->is_active; q = q->next) {
        q->usage->pending -= q->statement_size;
        q->size -= q->statement_size;
        q->is_active = false;
        q->statement_size = 0;
    }
}

/* ---- transactions ---- */

/* Other nodes may have used the same free space meanwhile. */
status quota_check_commit(struct sql_session *s)
{
    for (const struct quota_charge *q = s->quota; q != NULL; q = q->next)
        if (q->size >= q->limit / STEP_SHARE)
            TRY_RETURN(require_fit(s, q, true, true));
    return STATUS_OK;
}

/* Writes that were rolled back count too, but only until the next measurement. */
void quota_end_transaction(struct sql_session *s)
{
    for (struct quota_charge *q; (q = s->quota) != NULL; heap_free(q)) {
        q->usage->ended += q->size;
        q->usage->pending -= q->size;
        s->quota = q->next;
        usage_release(s->server, q->group);
    }
}
