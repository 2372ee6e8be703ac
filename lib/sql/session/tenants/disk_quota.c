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

/* A transaction's writes to one group. */
struct quota_charge {
    struct quota_charge *next;
    struct disk_usage   *usage;
    uint32_t             group;
    char                 name[ROLE_NAME_SIZE];
    uint64_t             limit;
    uint64_t             size, statement_size;
    bool                 has_grown; /* since its last check */
};

struct txn_quota {
    struct quota_charge *charges;
    struct umap          by_storage;       /* the charges of the statement's tables */
    struct quota_charge *of_schema_change; /* pays for all other keys; may be NULL */
    bool                 has_grown;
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

static void add_pending(struct txn_quota *all, struct quota_charge *q, uint64_t size)
{
    q->size += size;
    q->statement_size += size;
    q->usage->pending += size;
    q->has_grown = all->has_grown = true;
}

static void charge_put(void *session, slice key, size_t size)
{
    struct txn_quota    *all = ((struct sql_session *)session)->quota;
    struct quota_charge *q = NULL;
    uint64_t             storage_id, key_id;

    if (all == NULL)
        return;
    if (key_take_index(&key, &storage_id, &key_id))
        q = umap_get(&all->by_storage, storage_id);
    if (q != NULL || (q = all->of_schema_change) != NULL)
        add_pending(all, q, size);
}

static struct quota_charge *add_charge(struct sql_session *s, const struct role_desc *group)
{
    struct role_usage   *u = usage_acquire(s->server, group->oid);
    struct quota_charge *q = heap_must_alloc(s->heap, 1, sizeof *q);

    if (s->quota == NULL) {
        s->quota = heap_must_alloc(s->heap, 1, sizeof *s->quota);
        umap_init(&s->quota->by_storage, s->heap);
    }
    u->has_quota = true;
    q->usage = &(u->root != NULL ? u->root : u)->disk;
    q->group = group->oid;
    snprintf(q->name, sizeof q->name, "%s", group->name);
    q->next = s->quota->charges;
    return s->quota->charges = q;
}

/* NULL: the group has no quota. */
static struct quota_charge *find_charge(struct sql_session *s, const struct role_desc *group)
{
    uint64_t limit = group != NULL && s->group != 0 ? group_limit(group, SETTING_MAX_DISK) : 0;
    struct quota_charge *q = s->quota != NULL ? s->quota->charges : NULL;

    if (limit == 0)
        return NULL;
    while (q != NULL && q->group != group->oid)
        q = q->next;
    q = q != NULL ? q : add_charge(s, group);
    q->limit = limit;
    txn_on_put(s->txn, charge_put, s);
    return q;
}

static bool computes_values(const struct table_desc *t)
{
    for (size_t i = 0; i < t->column_count; i++)
        if (t->columns[i].generated_stored)
            return true;
    for (size_t i = 0; i < t->constraint_count; i++)
        if (t->constraints[i].on_delete == FK_SET_DEFAULT)
            return true;
    return false;
}

/* Without routines and computed values, a DELETE and its referential actions add no data. */
void quota_note_table(struct sql_context *c, const struct table_desc *t)
{
    struct sql_session  *s = c->session;
    struct quota_charge *q;

    if (c->txn == s->txn &&
        (!s->is_deleting || c->frame != NULL || t->trigger_count > 0 || computes_values(t)) &&
        (q = find_charge(s, catalog_payer_of_table(c->catalog, t))) != NULL)
        umap_put(&s->quota->by_storage, t->storage_id, q);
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
status quota_begin_schema_change(struct sql_session *s, const PgQuery__Node *node, slice text,
                                 struct quota_charge **outer)
{
    struct quota_charge *q = NULL;

    if (may_grow(node, text))
        q = find_charge(s, catalog_payer(s->view, s->context.database_oid, find_owner(s, node)));
    if (q != NULL)
        TRY_RETURN(require_fit(
            s, q, is_older(s->server->env, q->usage, DDL_PAUSE_PER_WORK * q->usage->cost_us),
            false));
    if (s->quota != NULL) {
        *outer = s->quota->of_schema_change;
        s->quota->of_schema_change = q;
    }
    return STATUS_OK;
}

/* UNDROP and SET SCHEMA add rows without writing them. */
status quota_end_schema_change(struct sql_session *s, const PgQuery__Node *node,
                               struct quota_charge *outer, status result)
{
    struct quota_charge *q = s->quota->of_schema_change;
    uint64_t             size;

    s->quota->of_schema_change = outer;
    TRY_RETURN(result);
    if (q != NULL && (statement_is(node, STATEMENT_UNDROP) || moves_table(node))) {
        TRY_RETURN(measure(s->server, q));
        TRY_RETURN(measure_in(s->server, s->view, q->group, &size));
        add_pending(s->quota, q, size - MIN(size, q->usage->measured + q->size));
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

status quota_check(struct sql_context *c)
{
    struct sql_session *s = c->session;

    if (fiber_self(s->server->env) != s->fiber || s->quota == NULL || !s->quota->has_grown)
        return STATUS_OK;
    for (struct quota_charge *q = s->quota->charges; q != NULL; q = q->next) {
        if (!q->has_grown)
            continue;
        q->has_grown = false;
        TRY_RETURN(check(s, q));
    }
    s->quota->has_grown = false;
    return STATUS_OK;
}

void quota_end_statement(struct sql_session *s)
{
    for (struct quota_charge *q = s->quota->charges; q != NULL; q = q->next) {
        q->has_grown = false;
        q->statement_size = 0;
    }
    umap_reset(&s->quota->by_storage);
}

void quota_undo_statement(struct sql_session *s)
{
    for (struct quota_charge *q = s->quota->charges; q != NULL; q = q->next) {
        q->usage->pending -= q->statement_size;
        q->size -= q->statement_size;
    }
    quota_end_statement(s);
}

/* ---- transactions ---- */

/* Other nodes may have used the same free space meanwhile. */
status quota_check_commit(struct sql_session *s)
{
    for (const struct quota_charge *q = s->quota->charges; q != NULL; q = q->next)
        if (q->size >= q->limit / STEP_SHARE)
            TRY_RETURN(require_fit(s, q, true, true));
    return STATUS_OK;
}

/* Writes that were rolled back count too, but only until the next measurement. */
void quota_end_transaction(struct sql_session *s)
{
    for (struct quota_charge *q; (q = s->quota->charges) != NULL; heap_free(q)) {
        q->usage->ended += q->size;
        q->usage->pending -= q->size;
        s->quota->charges = q->next;
        usage_release(s->server, q->group);
    }
    umap_deinit(&s->quota->by_storage);
    heap_free(s->quota);
    s->quota = NULL;
}
