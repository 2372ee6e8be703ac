/* FROZEN: see the header. */
#include "sql/replication/version4.h"

#include "sql/replication/compare.h"

static bool is_key_position(const struct source_table *t, size_t position)
{
    for (size_t i = 0; i < t->relation.column_count; i++)
        if (t->positions[i] == position)
            return t->relation.columns[i].is_key;
    return false;
}

/* A new replica identity need not have been unique before its commit. Replace *t by a copy with that
 * of `old`, its previous version, if those columns still exist. */
static status keep_identity(struct source_table **t, struct source_table *old)
{
    struct arena           *a = (*t)->epoch->arena;
    struct source_table    *copy = ARENA_NEW(a, struct source_table);
    struct stream_relation *r = &copy->relation;
    bool                    differs = false;

    TRY_RETURN(source_table_prepare(old));
    TRY_RETURN(source_table_prepare(*t));
    *copy = **t;
    /* Only an identity that the transaction has removed again can have allowed its updates. */
    r->identity =
        old->relation.key_count + r->key_count == 0 && old->epoch->options->publication_count > 0
            ? 'f'
            : old->relation.identity;
    r->serial = hash_u64(r->serial);
    r->columns = ARENA_ARRAY(a, struct stream_column, r->column_count);
    r->key_count = 0;
    for (size_t i = 0; i < r->column_count; i++) {
        bool was_key = is_key_position(old, copy->positions[i]);

        r->columns[i] = (*t)->relation.columns[i];
        r->columns[i].is_key = was_key || r->identity == 'f';
        differs |= r->columns[i].is_key != (*t)->relation.columns[i].is_key;
        r->key_count += r->columns[i].is_key;
    }
    if (differs && (*t)->relation.identity != 'f' &&
        r->key_count >= MAX(old->relation.key_count, (size_t)1))
        *t = copy;
    return STATUS_OK;
}

static bool was_truncated(const struct epoch *e, const struct table_desc *t)
{
    const struct table_desc *before = catalog_peek_table(e->previous->c.catalog, t->oid);

    if (before == NULL) /* the transaction that dropped it may have replaced all its rows */
        return table_is_partitioned(t) && t->undropped_storage_id != 0 &&
               t->undropped_storage_id != t->storage_id;
    return before->truncate_count != t->truncate_count;
}

/* Writes that precede all schema changes of their transaction have the old definition. */
static status choose_definition(struct source_table **t, struct source_table *old)
{
    if (old == NULL || old->desc->version == (*t)->desc->version)
        return STATUS_OK;
    if (old->desc->late_write_count != (*t)->desc->late_write_count ||
        old->epoch->options->has_old_rows)
        return keep_identity(t, old);
    *t = old;
    return STATUS_OK;
}

status version4_collect_table(struct reorder *r, struct source_table *t, struct txn *reader,
                              struct source_table **versions)
{
    const struct epoch      *e = t->epoch;
    const struct table_desc *before = catalog_peek_table(e->previous->c.catalog, t->desc->oid);
    const struct table_desc *as = t->published.as;
    struct source_table     *old = umap_get(&e->previous->by_oid, t->desc->oid);
    bool                     existed = before != NULL;
    uint64_t storage_id = existed ? before->storage_id : t->desc->undropped_storage_id;
    /* A subscriber runs the same ALTER itself. A reader of whole rows needs their new values. */
    bool is_converted = existed && table_is_converted(t->desc, before) && !e->options->has_old_rows;

    *versions = t;
    if (storage_id == t->desc->storage_id)
        return choose_definition(versions, old);
    *versions = old;
    TRY_RETURN(source_table_prepare(t));
    /* As in PostgreSQL, a partition that is published as its root has no TRUNCATE of its own. */
    if (was_truncated(e, as) && t->published.actions[PUBLISH_TRUNCATE]) {
        *versions = NULL;
        TRY_RETURN(reorder_add_truncate(r, e->ts, &t->relation, as->truncate_options));
    }
    if (storage_id == 0 || was_truncated(e, t->desc))
        return compare_storages(r, t, NULL, NULL, COMPARE_SEND);
    if (is_converted)
        return STATUS_OK;
    *versions = NULL;
    t->is_rewritten = t->desc->converted_to == t->desc->storage_id;
    return compare_with_old(r, t, e->previous, reader);
}

static bool sends_truncate(const struct source_table *root)
{
    return root->published.actions[PUBLISH_TRUNCATE] && was_truncated(root->epoch, root->desc);
}

status version4_collect_roots(struct reorder *r, const struct epoch *e)
{
    for (size_t i = 0; i < e->root_count; i++) {
        struct source_table *root = &e->roots[i];

        if (!sends_truncate(root))
            continue;
        TRY_RETURN(source_table_prepare(root));
        TRY_RETURN(reorder_add_truncate(r, e->ts, &root->relation, root->desc->truncate_options));
    }
    return STATUS_OK;
}

/* ---- replaced tables ---- */

/* Whether the commit has restored an ancestor that the partition had. */
static bool was_restored(const struct epoch *e, const struct table_desc *t)
{
    while (t != NULL && t->hierarchy.is_partition) {
        const struct table_desc *now = catalog_peek_table(e->c.catalog, t->hierarchy.parents[0]);

        t = catalog_peek_table(e->previous->c.catalog, t->hierarchy.parents[0]);
        if (t != NULL && now != NULL && now->storage_id != t->storage_id &&
            now->storage_id != now->converted_to && now->truncate_count == t->truncate_count)
            return true;
    }
    return false;
}

status version4_collect_removal(struct reorder *r, struct source_table *old, const struct epoch *e,
                                struct txn *reader, struct source_table **versions)
{
    struct source_table *t = e->tables, *end = t + e->table_count;

    *versions = NULL;
    for (size_t i = 0; i < e->root_count; i++) {
        if (e->roots[i].desc->oid != old->published.as->oid)
            continue;
        if (sends_truncate(&e->roots[i]))
            return STATUS_OK;
        TRY_RETURN(source_table_prepare(old));
        if (was_restored(e, old->desc) && old->relation.key_count > 0)
            return compare_delete_all(r, old, reader, e->ts);
    }
    *versions = old;
    while (t < end && (t->desc->undropped_storage_id != 0 || !source_table_replaces(t, old)))
        t++;
    if (t == end || !t->published.actions[PUBLISH_TRUNCATE])
        return STATUS_OK;
    *versions = NULL;
    return compare_remove_replaced(r, t, old, reader);
}
