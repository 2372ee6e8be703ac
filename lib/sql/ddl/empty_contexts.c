/* Applications often store their time zone for the database or the role after they have created
 * their tables, and a dump changes a table's owner after creating it. A context that came from the
 * stored settings follows such a change as long as its table has no rows (bind/fixed_context.h). */
#include "base/hmap.h"
#include "sql/bind/fixed_context.h"
#include "sql/catalog/database_traits.h"
#include "sql/catalog/history/adopt.h"
#include "sql/ddl/hierarchy/hierarchy.h"
#include "sql/table/table_build.h"

/* Give the draft's contexts the settings of its owner's logins. */
static status follow_logins(const struct ddl *d, struct table_desc *t, bool *has_changed)
{
    struct sql_settings s;

    *has_changed = false;
    TRY_RETURN(d->c->login_settings(d->c, d->a, t->owner_oid, false, &s));
    for (size_t i = 0; i < t->column_count; i++)
        *has_changed |= fixed_context_update(d->a, &s, &t->columns[i].context);
    for (size_t i = 0; i < t->index_count; i++)
        *has_changed |= fixed_context_update(d->a, &s, &t->indexes[i].context);
    for (size_t i = 0; i < t->constraint_count; i++)
        *has_changed |= fixed_context_update(d->a, &s, &t->constraints[i].context);
    return STATUS_OK;
}

static status stop_at_row(UNUSED void *arg, UNUSED const struct table_row *row,
                          UNUSED struct arena *a)
{
    return status_new(ST_OBJECT_IN_USE, "the table has rows");
}

/* OBJECT_IN_USE: the table or a descendant has rows. */
static status check_empty(const struct ddl *d, uint32_t oid, enum table_lock_mode mode)
{
    const struct table_desc *t;
    struct table            *table;
    status                   st;

    TRY_RETURN(sql_check_stack(d->c));
    TRY_RETURN(catalog_lock_by_oid(d->v, oid, mode, &t));
    for (size_t i = 0; t != NULL && i < t->hierarchy.child_count; i++)
        TRY_RETURN(check_empty(d, t->hierarchy.children[i], mode));
    if (t == NULL)
        return STATUS_OK;
    TRY_RETURN(ddl_refuse_in_use(d, t, "change")); /* a running statement may be about to write */
    if (table_is_partitioned(t))
        return STATUS_OK;
    TRY_RETURN(ddl_open_table(d, t, &table));
    st = mode == TABLE_LOCK_CHANGE ? table_catch_up(table) : STATUS_OK;
    if (st_ok(st))
        st = table_read_chunk(table, &(struct table_chunk){0}, NULL, stop_at_row, NULL);
    table_close(table);
    return st;
}

/* All partitions of a table must agree. Writers are blocked only if it seems to be empty. `roots`
 * has the answers so far. */
static status lock_if_empty(const struct ddl *d, const struct table_desc *t, struct umap *roots,
                            bool *is_empty)
{
    const struct table_desc *parent;

    while (t->hierarchy.is_partition && (parent = hierarchy_pin(d->v, t->hierarchy.parents[0])))
        t = parent;
    if (!umap_has(roots, t->oid)) {
        status st = check_empty(d, t->oid, TABLE_LOCK_READ);

        if (st_ok(st))
            st = check_empty(d, t->oid, TABLE_LOCK_CHANGE);
        umap_put(roots, t->oid, st_ok(st) ? roots : NULL);
        if (status_code(st) != ST_OBJECT_IN_USE)
            TRY_RETURN(st);
        st_clear(st);
    }
    *is_empty = umap_get(roots, t->oid) != NULL;
    return STATUS_OK;
}

static status follow_table(const struct ddl *d, const struct table_desc *before, struct umap *roots)
{
    struct table_desc *t = table_desc_copy(d->a, before, 0);
    bool               is_due;

    TRY_RETURN(follow_logins(d, t, &is_due));
    if (is_due)
        TRY_RETURN(lock_if_empty(d, before, roots, &is_due));
    if (!is_due || catalog_peek_table(d->v, before->oid) == NULL)
        return STATUS_OK;
    TRY_RETURN(hierarchy_draft(d, before->oid, &t));
    TRY_RETURN(follow_logins(d, t, &is_due));
    return catalog_put_table(d->v, t);
}

static status follow_in_its_database(const struct ddl *d, const struct table_desc *t,
                                     struct umap *roots)
{
    const struct database_desc *database = catalog_peek_database(d->v, t->database_oid);
    struct sql_context         *c = d->c;
    struct database_traits      traits = c->settings.database;
    uint32_t                    own = c->database_oid;

    if (database == NULL)
        return STATUS_OK;
    uint32_t     of_view = catalog_view_enter(d->v, c->database_oid = t->database_oid);
    struct actor user = ddl_act_as(d, OID_ROLE_BOOTSTRAP);

    c->settings.database = database_traits_of(database);
    status st = follow_table(d, t, roots);

    c->settings.database = traits;
    c->database_oid = own;
    (void)catalog_view_enter(d->v, of_view);
    ddl_act_again(d, user);
    return st;
}

static bool has_context(const struct table_desc *t)
{
    bool found = false;

    for (size_t i = 0; i < t->column_count; i++)
        found |= t->columns[i].context != NULL;
    for (size_t i = 0; i < t->index_count; i++)
        found |= t->indexes[i].context != NULL;
    for (size_t i = 0; i < t->constraint_count; i++)
        found |= t->constraints[i].context != NULL;
    return found && t->kind == RELATION_TABLE && !relation_is_materialized(t) && !t->is_temporary &&
           t->job == 0;
}

static status follow_change(const struct ddl *d, struct descriptor_change x, struct umap *roots)
{
    const struct table_desc **tables = &x.after.table;
    size_t                    count = 0;

    if (x.before.any == NULL || x.after.any == NULL)
        return STATUS_OK;
    if (x.after.kind == OBJECT_TABLE)
        count = x.before.table->owner_oid != x.after.table->owner_oid;
    else if (x.after.kind == OBJECT_DATABASE || x.after.kind == OBJECT_ROLE)
        TRY_RETURN(catalog_list_all_tables(d->v, d->a, &tables, &count));
    for (size_t i = 0; i < count; i++) {
        const struct table_desc *t = tables[i];
        /* The bootstrap role has the settings of all roles. */
        bool is_concerned = x.after.kind == OBJECT_DATABASE ? x.after.oid == t->database_oid
                            : x.after.kind == OBJECT_ROLE
                                ? x.after.oid == t->owner_oid || x.after.oid == OID_ROLE_BOOTSTRAP
                                : true;

        if (is_concerned && has_context(t))
            TRY_RETURN(follow_in_its_database(d, t, roots));
        TRY_RETURN(sql_maybe_yield(d->c));
    }
    return STATUS_OK;
}

status empty_contexts_follow(const struct ddl *d, const PgQuery__Node *node, size_t mark)
{
    struct umap roots;
    size_t      count;
    status      st = STATUS_OK;

    if (d->c->login_settings == NULL ||
        (node->node_case != PG_QUERY__NODE__NODE_ALTER_DATABASE_SET_STMT &&
         node->node_case != PG_QUERY__NODE__NODE_ALTER_ROLE_SET_STMT &&
         node->node_case != PG_QUERY__NODE__NODE_ALTER_TABLE_STMT &&
         node->node_case != PG_QUERY__NODE__NODE_REASSIGN_OWNED_STMT))
        return STATUS_OK;
    struct descriptor_change *changes = catalog_changes_since(d->v, d->a, mark, &count);

    umap_init(&roots, arena_heap(d->a));
    for (size_t i = 0; i < count && st_ok(st); i++)
        st = follow_change(d, changes[i], &roots);
    umap_deinit(&roots);
    return st;
}
