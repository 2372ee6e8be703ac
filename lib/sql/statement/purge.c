#include "sql/statement/purge.h"

#include "base/hmap.h"
#include "env/env.h"
#include "retention/erasure.h"
#include "retention/history.h"
#include "sql/access/historical_access.h"
#include "sql/bind/walk.h"
#include "sql/catalog/change.h"
#include "sql/catalog/history/journal.h"
#include "sql/catalog/history/purge.h"
#include "sql/catalog/partition.h"
#include "sql/catalog/named/types.h"
#include "sql/catalog/replication/inline_log.h"
#include "sql/catalog/replication/statement_log.h"
#include "sql/exec/running.h"
#include "sql/parse/own_syntax.h"
#include "sql/statement/purge_search.h"
#include "sql/table/vector/maintenance.h"

static void add_storage(struct purge *p, uint64_t storage_id)
{
    if (storage_id == 0)
        return;
    ARENA_GROW(p->a, p->storage_ids, p->storage_count, p->storage_capacity);
    p->storage_ids[p->storage_count++] = storage_id;
}

static void add_oid(struct purge *p, uint32_t oid)
{
    ARENA_GROW(p->a, p->oids, p->oid_count, p->oid_capacity);
    p->oids[p->oid_count++] = oid;
}

void purge_add_dropped(struct purge *p, uint64_t storage_id, uint32_t table_oid, const char *name)
{
    if (p->first_name == NULL)
        p->first_name = name;
    add_storage(p, storage_id);
    if (table_oid != 0)
        add_oid(p, table_oid);
}

void purge_add_parent(struct purge *p, uint32_t oid)
{
    ARENA_GROW(p->a, p->parents, p->parent_count, p->parent_capacity);
    p->parents[p->parent_count++] = oid;
}

/* A centroid is not history, but it can reveal the rows that it was computed from. */
static status replace_centroids(void *context, uint32_t table_oid)
{
    struct sql_context         *c = context;
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), c->account);
    const struct table_desc    *t;
    const struct table_layout  *l;
    struct table               *table = NULL;
    status                      st;

    TRY_RETURN(catalog_lock_by_oid(c->catalog, table_oid, TABLE_LOCK_WRITE, &t));
    if (t == NULL)
        return STATUS_OK;
    TRY_RETURN(table_layout_new(c, a, t, &l));
    st = table_open(c, a, l, &table);
    if (st_ok(st))
        st = vector_forget_deleted(table);
    table_close(table);
    return st;
}

status purge_add_table(struct purge *p, const struct table_desc *t)
{
    struct catalog_view *v = p->c->catalog;

    if (t->kind != RELATION_TABLE || t->virtual_table != NULL)
        return STATUS_OK;
    if (t->job != 0) /* the job may be copying rows to storage that no descriptor names yet */
        return status_hint(status_new(ST_OBJECT_IN_USE,
                                      "cannot purge table \"%s\" while job %llu is changing it",
                                      t->name, (unsigned long long)t->job),
                           "Wait for the job, or cancel it.");
    purge_add_dropped(p, t->storage_id, t->oid, arena_strdup(p->a, t->name));
    add_storage(p, catalog_committed_storage(v, t->oid));
    for (size_t i = 1; i < t->index_count; i++)
        if (index_is_vector(&t->indexes[i]))
            TRY_RETURN(catalog_before_commit(v, t->oid, replace_centroids, p->c));
    return catalog_peek_table(v, t->oid) != NULL ? catalog_purge_statistics(v, t->oid) : STATUS_OK;
}

/* The tables of dropped storages, then all retired storages of the tables. */
static status add_retired(struct purge *p)
{
    struct history_retired *retired;
    struct umap             storages, tables;
    size_t                  count;

    TRY_RETURN(history_list_retired(catalog_view_txns(p->c->catalog), p->a, &retired, &count));
    umap_init(&storages, arena_heap(p->a));
    umap_init(&tables, arena_heap(p->a));
    for (size_t i = 0; i < p->storage_count; i++)
        umap_put(&storages, p->storage_ids[i], p);
    for (size_t i = 0; i < p->oid_count; i++)
        umap_put(&tables, p->oids[i], p);
    for (size_t i = 0; i < count; i++) {
        if (umap_has(&storages, retired[i].storage_id) &&
            umap_put(&tables, retired[i].table_oid, p) == NULL)
            add_oid(p, retired[i].table_oid);
    }
    for (size_t i = 0; i < count; i++) {
        if (umap_has(&tables, retired[i].table_oid))
            add_storage(p, retired[i].storage_id);
    }
    umap_deinit(&storages);
    umap_deinit(&tables);
    return STATUS_OK;
}

status purge_finish(struct purge *p, const char *command)
{
    struct sql_context  *c = p->c;
    struct erasure_order order = {.database_oid = catalog_view_database(c->catalog)};
    slice               *keys;
    uint64_t             job;

    if (p->storage_count == 0)
        return STATUS_OK;
    TRY_RETURN(purge_add_dropped_children(p));
    TRY_RETURN(add_retired(p));
    statement_log_note_purge(c->catalog);
    TRY_RETURN(inline_log_note_purge(c->catalog, p->storage_ids, p->storage_count));
    keys = ARENA_ARRAY(p->a, slice, p->oid_count + 1);
    for (size_t i = 0; i < p->oid_count; i++)
        keys[i] = catalog_statistics_key(p->a, p->oids[i]);
    order.description = arena_printf(p->a, "%s: erase the past of %s%s", command, p->first_name,
                                     p->oid_count > 1 ? " and others" : "");
    order.table_oid = p->oid_count > 0 ? p->oids[0] : 0;
    order.storage_ids = p->storage_ids;
    order.storage_count = p->storage_count;
    order.keys = keys;
    order.key_count = p->oid_count;
    TRY_RETURN(erasure_begin(c->env, c->txn, p->a, &order, &job));
    if (c->notice != NULL)
        c->notice(c, "NOTICE",
                  status_new(ST_SUCCESS, "job %llu erases the history after the commit",
                             (unsigned long long)job));
    return STATUS_OK;
}

/* ---- DELETE ---- */

struct open_purge {
    struct open_purge   *older;
    const struct runner *runner;
    const char          *user;
    uint32_t             user_oid;
    size_t               mark; /* of the catalog, before the statement */
};

static status add_written(struct purge *p, uint32_t oid)
{
    const struct table_desc *t;

    for (size_t i = 0; i < p->oid_count; i++) {
        if (p->oids[i] == oid)
            return STATUS_OK;
    }
    if (p->outer != NULL && catalog_has_purged(p->c->catalog, oid, p->outer->mark))
        return STATUS_OK;
    TRY_RETURN(catalog_lock_by_oid(p->c->catalog, oid, TABLE_LOCK_WRITE, &t));
    if (t == NULL || t->kind != RELATION_TABLE)
        return STATUS_OK;
    TRY_RETURN(access_check_history_owner(p->c->catalog, p->c->user_oid, t, false));
    return purge_add_table(p, t);
}

static status add_with_members(struct purge *p, const struct table_desc *t)
{
    struct table_list all;

    TRY_RETURN(hierarchy_lock_all(p->c->catalog, p->a, t, TABLE_LOCK_WRITE, &all));
    for (size_t i = 0; i < all.count; i++) {
        TRY_RETURN(add_written(p, all.items[i]->oid));
        purge_add_parent(p, all.items[i]->oid);
    }
    return STATUS_OK;
}

struct target_walk {
    struct purge *p;
    status        st;
};

static bool may_delete(const struct query *q)
{
    for (size_t i = 0; q->kind == QUERY_MERGE && i < q->action_count; i++)
        if (q->actions[i].kind == QUERY_DELETE)
            return true;
    return q->kind == QUERY_DELETE;
}

static enum walk_step add_members_of_target(struct query *q, UNUSED int depth, void *ctx)
{
    struct target_walk     *w = ctx;
    const struct table_ref *target = query_writes(q) ? q->tables[q->target_table] : NULL;

    if (!st_ok(w->st) || target == NULL || (w->p->outer != NULL && !may_delete(q)))
        return WALK_INTO;
    if (target->table->kind == RELATION_VIEW && w->p->outer == NULL)
        w->st = status_hint(
            status_new(ST_FEATURE_NOT_SUPPORTED,
                       "PURGE is not supported for view \"%s\", which has an INSTEAD OF trigger",
                       target->table->name),
            "Delete without PURGE, and run ALTER TABLE ... PURGE for the tables that the trigger "
            "changes.");
    else if (target->table->kind == RELATION_TABLE)
        w->st = target->is_only ? add_written(w->p, target->table->oid)
                                : add_with_members(w->p, target->table);
    return WALK_INTO;
}

/* Add the tables that foreign key actions change. The keys of a partition's ancestors apply to it
 * too. */
static status add_children(struct purge *p, uint32_t oid)
{
    const struct table_desc *t, *child;

    TRY_RETURN(catalog_table_by_oid(p->c->catalog, oid, &t));
    if (t != NULL && t->hierarchy.is_partition)
        TRY_RETURN(add_children(p, t->hierarchy.parents[0]));
    for (size_t i = 0; t != NULL && i < t->inbound_count; i++) {
        const struct constraint_desc *k;

        TRY_RETURN(catalog_table_by_oid(p->c->catalog, t->inbound[i].table_oid, &child));
        k = child != NULL ? table_constraint_by_oid(child, t->inbound[i].constraint_oid) : NULL;
        if (k != NULL && k->on_delete != FK_NO_ACTION && k->on_delete != FK_RESTRICT)
            TRY_RETURN(table_is_partitioned(child) ? add_with_members(p, child)
                                                   : add_written(p, child->oid));
    }
    return STATUS_OK;
}

static status purge_written(struct sql_context *c, const struct planned *planned,
                            const struct open_purge *outer)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), NULL);
    struct purge                p = {.c = c, .a = a, .outer = outer};
    struct target_walk          targets = {.p = &p};
    size_t                      mark = catalog_change_mark(c->catalog);

    if (txn_is_read_only(c->txn)) /* the plan will fail with PostgreSQL's error */
        return STATUS_OK;
    for (size_t i = 0; outer == NULL && i < planned->table_count; i++) {
        if (planned->table_is_written[i])
            TRY_RETURN(add_written(&p, planned->table_oids[i]));
    }
    (void)walk_query(planned->query, 0,
                     &(struct walker){.query = add_members_of_target, .ctx = &targets});
    TRY_RETURN(targets.st);
    for (size_t i = 0; i < p.oid_count; i++)
        TRY_RETURN(add_children(&p, p.oids[i]));
    TRY_RETURN(purge_finish(&p, "DELETE"));
    return journal_note(c, mark, "DELETE", true);
}

static bool is_purge(const PgQuery__Alias *alias)
{
    return alias != NULL && strcmp(alias->aliasname, "purge") == 0;
}

static bool ends_with_alias_purge(const PgQuery__Node *item)
{
    switch (item->node_case) {
    case PG_QUERY__NODE__NODE_RANGE_VAR:
        return is_purge(item->range_var->alias);
    case PG_QUERY__NODE__NODE_RANGE_SUBSELECT:
        return is_purge(item->range_subselect->alias);
    case PG_QUERY__NODE__NODE_RANGE_FUNCTION:
        return is_purge(item->range_function->alias);
    case PG_QUERY__NODE__NODE_JOIN_EXPR:
        return is_purge(item->join_expr->alias) || ends_with_alias_purge(item->join_expr->rarg);
    case PG_QUERY__NODE__NODE_RES_TARGET:
        return strcmp(item->res_target->name, "purge") == 0;
    default:
        return false;
    }
}

/* PostgreSQL's grammar takes the word as an alias in these places. */
static bool has_alias_purge(const PgQuery__DeleteStmt *s)
{
    return is_purge(s->relation->alias) ||
           (s->n_using_clause > 0 &&
            ends_with_alias_purge(s->using_clause[s->n_using_clause - 1])) ||
           (s->n_returning_list > 0 &&
            ends_with_alias_purge(s->returning_list[s->n_returning_list - 1]));
}

/* A SECURITY DEFINER trigger does not lend its privileges to the PURGE. */
static status purge_nested(struct sql_context *c, const struct planned *planned)
{
    const struct open_purge *outer = c->purges;
    const char              *user = c->user;
    uint32_t                 user_oid = c->user_oid;

    while (outer != NULL && !execution_is_running(outer->runner->execution))
        outer = outer->older;
    if (outer == NULL)
        return STATUS_OK;
    c->user = outer->user;
    c->user_oid = outer->user_oid;
    status st = purge_written(c, planned, outer);

    c->user = user;
    c->user_oid = user_oid;
    return st;
}

void purge_close(struct runner *r)
{
    struct open_purge **at = &r->context->purges;

    while (*at != r->purge)
        at = &(*at)->older;
    *at = r->purge->older;
    r->purge = NULL;
}

status purge_deletion(struct runner *r)
{
    struct sql_context  *c = r->context;
    const PgQuery__Node *node = r->statement->node;
    bool                 is_delete = node->node_case == PG_QUERY__NODE__NODE_DELETE_STMT;

    if (is_delete && own_syntax_is(node, OWN_PURGE)) {
        if (r->purge != NULL) /* an earlier attempt failed to open */
            purge_close(r);
        r->purge = ARENA_NEW(r->arena, struct open_purge);
        *r->purge = (struct open_purge){c->purges, r, arena_strdup(r->arena, c->user), c->user_oid,
                                        catalog_change_mark(c->catalog)};
        c->purges = r->purge;
        return purge_written(c, r->planned, NULL);
    }
    if (!is_delete || !has_alias_purge(node->delete_stmt))
        return purge_nested(c, r->planned);
    return status_hint(
        status_new(ST_AMBIGUOUS_ALIAS, "PURGE is an alias here, and would erase nothing"),
        "End the statement with WHERE ... PURGE or RETURNING * PURGE, or choose another alias.");
}
