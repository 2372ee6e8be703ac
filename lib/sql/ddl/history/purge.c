#include "sql/ddl/history/purge.h"

#include "sql/access/historical_access.h"
#include "sql/catalog/history/purge.h"
#include "sql/catalog/named/types.h"
#include "sql/catalog/history/gc_window.h"
#include "sql/ddl/named/named.h"
#include "sql/catalog/partition.h"

/* ---- ALTER TABLE ---- */

static bool has_dropped_column(const struct table_desc *t)
{
    for (size_t i = 0; i < t->column_count; i++) {
        if (t->columns[i].dropped)
            return true;
    }
    return false;
}

/* A row keeps the values of dropped columns until it is rewritten. */
static status rewrite(const struct ddl *d, uint32_t oid)
{
    const struct table_desc *before;
    struct table_desc       *t;

    TRY_RETURN(catalog_table_by_oid_for_change(d->v, oid, &before));
    if (before == NULL)
        return STATUS_OK;
    TRY_RETURN(ddl_refuse_in_use(d, before, "ALTER TABLE"));
    t = table_desc_copy(d->a, before, 0);
    TRY_RETURN(catalog_new_storage(d->v, t));
    for (size_t i = 0; i < t->column_count; i++)
        if (t->columns[i].dropped)
            t->columns[i].missing_text = NULL;
    TRY_RETURN(catalog_put_table(d->v, t));
    struct actor user = ddl_act_for(d, t); /* to compute its checks and indexes */
    status       st = rewrite_table(d, before, t, NULL);

    ddl_act_again(d, user);
    return st;
}

status ddl_remove_dropped_values(struct sql_context *c, struct arena *a, uint32_t table)
{
    return rewrite(
        &(struct ddl){.c = c, .a = a, .v = c->catalog, .result = &(struct ddl_result){0}}, table);
}

static status add_without_dropped_columns(const struct ddl *d, struct purge *p,
                                          const struct table_desc *t)
{
    TRY_RETURN(access_check_history_owner(d->v, d->c->user_oid, t, false));
    if (has_dropped_column(t)) {
        TRY_RETURN(rewrite(d, t->oid));
        TRY_RETURN(catalog_table_by_oid(d->v, t->oid, &t));
    }
    return purge_add_table(p, t);
}

/* Lock the table before the subcommands, which may rename or move it. */
status ddl_alter_for_purge(const struct ddl *d, const PgQuery__AlterTableStmt *s)
{
    struct purge             p = {.c = d->c, .a = d->a};
    const struct table_desc *t;
    uint32_t                 oid;

    TRY_RETURN(ddl_lock_relation(d, s->relation, WANT_TABLE | WANT_MATERIALIZED, s->missing_ok,
                                 s->n_cmds > 0 ? TABLE_LOCK_CHANGE : TABLE_LOCK_WRITE, &t));
    if (t == NULL)
        return purge_finish(&p, d->result->tag);
    TRY_RETURN(access_check_history_owner(d->v, d->c->user_oid, t, false));
    oid = t->oid;
    if (s->n_cmds > 0)
        TRY_RETURN(ddl_alter_any_table(d, s));
    TRY_RETURN(catalog_table_by_oid(d->v, oid, &t));
    struct table_list all = {&t, 1, 1};

    if (s->relation->inh)
        TRY_RETURN(hierarchy_lock_all(d->v, d->a, t, TABLE_LOCK_WRITE, &all));
    for (size_t i = 0; i < all.count; i++) {
        if (s->relation->inh)
            purge_add_parent(&p, all.items[i]->oid);
        TRY_RETURN(add_without_dropped_columns(d, &p, all.items[i]));
    }
    return purge_finish(&p, d->result->tag);
}

/* ---- DROP and TRUNCATE ---- */

/* Whether the statement, which has changed `t` without dropping it, applies to its children too. */
static bool covers_children(const PgQuery__Node *node, const struct table_desc *t)
{
    if (table_is_partitioned(t) || node->node_case != PG_QUERY__NODE__NODE_TRUNCATE_STMT)
        return table_is_partitioned(t);
    for (size_t i = 0; i < node->truncate_stmt->n_relations; i++) {
        const PgQuery__RangeVar *named = node->truncate_stmt->relations[i]->range_var;

        if (!named->inh && ddl_equal(named->relname, t->name))
            return false;
    }
    return true;
}

/* If a table is dropped with its schema or database, owning that is sufficient. */
static status add_owned(const struct ddl *d, struct purge *p, const struct table_desc *t,
                        bool with_children)
{
    if (with_children && t->kind == RELATION_TABLE)
        purge_add_parent(p, t->oid);
    if (t->kind == RELATION_TABLE && catalog_peek_schema(d->v, t->schema_oid) != NULL)
        TRY_RETURN(access_check_history_owner(d->v, d->c->user_oid, t, false));
    return purge_add_table(p, t);
}

status ddl_purge(const struct ddl *d, const PgQuery__Node *node, size_t mark)
{
    struct purge                 p = {.c = d->c, .a = d->a};
    const struct descriptor     *removed;
    const struct table_versions *changes;
    size_t                       removed_count, count;

    if (!own_syntax_is(node, OWN_PURGE) || node->node_case == PG_QUERY__NODE__NODE_ALTER_TABLE_STMT)
        return STATUS_OK;
    removed = catalog_list_removed(d->v, d->a, mark, &removed_count);
    changes = catalog_table_changes(d->v, d->a, mark, &count);
    for (size_t i = 0; i < removed_count; i++) {
        if (removed[i].kind == OBJECT_TABLE)
            TRY_RETURN(add_owned(d, &p, removed[i].table, true));
        else if (removed[i].kind == OBJECT_SCHEMA &&
                 node->node_case == PG_QUERY__NODE__NODE_DROP_STMT)
            TRY_RETURN(purge_add_earlier_drops(&p, removed[i]));
        else if (removed[i].kind == OBJECT_DATABASE)
            TRY_RETURN(purge_add_earlier_drops(&p, removed[i]));
    }
    for (const struct table_versions *c = changes; c < changes + count; c++) {
        if (c->before != NULL && (c->before->storage_id != c->after->storage_id ||
                                  c->before->index_count > c->after->index_count))
            TRY_RETURN(add_owned(d, &p, c->after, covers_children(node, c->after)));
    }
    return purge_finish(&p, d->result->tag);
}
