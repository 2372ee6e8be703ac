#include "sql/replication/replay.h"

#include "range/pb.h"
#include "sql/catalog/history/historical_view.h"
#include "sql/replication/collector.h"
#include "sql/replication/compare.h"

struct log_replay {
    struct reorder             *out;
    struct epoch               *before, *after;
    struct epoch               *now; /* as of the current record */
    const statement_log_header *header;
    struct umap                 origins;  /* OID -> statement_log_origin * */
    struct umap                 compared; /* the OIDs whose net change is sent instead of the log */
    struct umap                 emptied;  /* the OIDs of roots whose rows are all sent again */
    struct umap                 successors; /* OID -> the new source_table that replaces it */
    struct logged_keys         *keys;
    struct txn                 *reader; /* just before the commit */
};

static void log_replay_deinit(void *replay)
{
    struct log_replay *x = replay;

    umap_deinit(&x->origins);
    umap_deinit(&x->compared);
    umap_deinit(&x->emptied);
    umap_deinit(&x->successors);
}

struct log_replay *log_replay_new(struct arena *a, struct reorder *out, struct epoch *after,
                                  const statement_log_header *header)
{
    struct log_replay *x = ARENA_NEW(a, struct log_replay);

    *x = (struct log_replay){out, after->previous, after, .header = header};
    umap_init(&x->origins, arena_heap(a));
    umap_init(&x->compared, arena_heap(a));
    umap_init(&x->emptied, arena_heap(a));
    umap_init(&x->successors, arena_heap(a));
    arena_on_end(a, log_replay_deinit, x);
    x->keys = logged_keys_new(&after->c, a);
    for (size_t i = 0; i < header->n_origins; i++)
        umap_put(&x->origins, header->origins[i]->table_oid, header->origins[i]);
    return x;
}

struct logged_keys *log_replay_logged_keys(const struct log_replay *x)
{
    return x->keys;
}

bool log_replay_has_compared(const struct log_replay *x, uint32_t table_oid)
{
    return umap_has(&x->compared, table_oid);
}

/* ---- the log ---- */

static status take_row(void *collector, uint64_t position, const statement_log_record *record)
{
    struct collector *rows = collector;

    return collector_add_record(rows, rows->table->epoch->ts, position, record);
}

static status scan_run(struct log_replay *x, struct source_table *t, uint64_t storage_id,
                       uint64_t position)
{
    const struct source_table         *old = umap_get(&x->before->by_oid, t->desc->oid);
    struct region_partitions           regions = t->layout->region_partitions;
    SCOPED(collector) struct collector rows;

    collector_init(&rows, x->out, t);
    if (old != NULL && old->desc->storage_id == t->desc->storage_id)
        rows.logged = x->keys; /* the caller collects the versions of that storage */
    if (rows.logged == NULL && memchr(t->published.actions, 1, PUBLISH_TRUNCATE) == NULL)
        return STATUS_OK;
    for (size_t i = 0; i < regions.count; i++)
        TRY_RETURN(statement_log_scan(&x->after->c, x->reader, storage_id, regions.labels[i],
                                      position, take_row, &rows));
    return STATUS_OK;
}

/* As in PostgreSQL, a partition that is published as its root has no TRUNCATE of its own. Without
 * publications, linera_json names only the tables that store rows. */
static bool sends_truncate(const struct source_table *t)
{
    const struct decoder_options *o = t->epoch->options;

    return t->published.actions[PUBLISH_TRUNCATE] && t->published.as == t->desc &&
           !(table_is_partitioned(t->desc) && o->has_old_rows && o->publication_count == 0);
}

static status take_truncate(struct log_replay *x, uint64_t position,
                            const statement_log_truncation *truncate)
{
    struct source_table *t;

    reorder_set_part(x->out, PART_LOG, position);
    for (size_t i = 0; i < truncate->n_table_oids; i++) {
        TRY_RETURN(epoch_describe(x->now, truncate->table_oids[i], &t));
        if (sends_truncate(t))
            TRY_RETURN(reorder_add_truncate(x->out, x->after->ts, &t->relation,
                                            (uint8_t)truncate->options));
        TRY_RETURN(sql_maybe_yield(&x->now->c));
    }
    return STATUS_OK;
}

static status take_record(void *replay, uint64_t position, const statement_log_record *record)
{
    struct log_replay   *x = replay;
    struct source_table *t;

    if (record->definition != NULL)
        return catalog_view_replay(x->now->c.catalog, (enum object_kind)record->definition->kind,
                                   record->definition->oid, pb_slice(record->definition->stored));
    if (record->truncate != NULL)
        return take_truncate(x, position, record->truncate);
    if (record->run == NULL)
        return log_record_unknown();
    if (log_replay_has_compared(x, record->run->table_oid))
        return STATUS_OK;
    TRY_RETURN(epoch_describe(x->now, record->run->table_oid, &t));
    return scan_run(x, t, record->run->storage_id, position);
}

/* ---- rows that no statement has written ---- */

static const struct table_desc *table_before(const struct log_replay *x, uint32_t oid)
{
    return catalog_peek_table(x->before->c.catalog, oid);
}

static bool is_replaced(const struct log_replay *x, uint32_t oid)
{
    const statement_log_origin *origin = umap_get(&x->origins, oid);

    return origin != NULL && origin->kind == ORIGIN_REPLACED;
}

/* A subscriber runs the ALTER of a rewrite itself, but a reader of whole rows needs their new
 * values. */
static bool must_compare(const struct log_replay *x, const struct source_table *t)
{
    const statement_log_origin *origin = umap_get(&x->origins, t->desc->oid);
    const struct table_desc    *before = table_before(x, t->desc->oid);
    uint64_t                    streamed = origin != NULL   ? origin->storage_id
                                           : before != NULL ? before->storage_id
                                                            : 0;

    return (origin != NULL && origin->kind != ORIGIN_STREAMED) ||
           umap_has(&x->emptied, t->published.as->oid) ||
           (x->after->options->has_old_rows && streamed != t->desc->storage_id);
}

/* If a partition is undropped with other rows, only a TRUNCATE of its undropped root can remove the
 * old ones. */
static status choose_compared(struct log_replay *x)
{
    struct source_table *first = x->after->tables, *end = first + x->after->table_count;

    for (struct source_table *t = first; t < end; t++)
        if (t->published.as != t->desc && is_replaced(x, t->desc->oid) &&
            table_before(x, t->published.as->oid) == NULL)
            umap_put(&x->emptied, t->published.as->oid, t);
    for (struct source_table *t = first; t < end; t++) {
        if (must_compare(x, t))
            umap_put(&x->compared, t->desc->oid, t);
        TRY_RETURN(sql_maybe_yield(&x->after->c));
    }
    return STATUS_OK;
}

static bool is_new(const struct log_replay *x, uint32_t oid)
{
    const statement_log_origin *origin = umap_get(&x->origins, oid);

    return table_before(x, oid) == NULL && (origin == NULL || origin->kind == ORIGIN_ADDED);
}

/* A subscriber knows a table by its name, and keeps it if the commit puts a new table in its place.
 * It gets the net change, because the new table may have been filled under another name. */
static status find_successors(struct log_replay *x)
{
    const struct epoch *before = x->before, *after = x->after;

    for (struct source_table *old = before->tables; old < before->tables + before->table_count;
         old++) {
        if (umap_has(&after->by_oid, old->desc->oid))
            continue;
        for (struct source_table *t = after->tables; t < after->tables + after->table_count; t++) {
            if (!t->published.actions[PUBLISH_TRUNCATE] || !source_table_replaces(t, old) ||
                !is_new(x, t->desc->oid))
                continue;
            umap_put(&x->successors, old->desc->oid, t);
            umap_put(&x->compared, old->desc->oid, old);
            umap_put(&x->compared, t->desc->oid, t);
        }
        TRY_RETURN(sql_maybe_yield(&x->after->c));
    }
    return STATUS_OK;
}

static status compare_table(struct log_replay *x, struct source_table *t, struct txn *reader)
{
    const statement_log_origin *origin = umap_get(&x->origins, t->desc->oid);

    if (is_new(x, t->desc->oid) || (origin != NULL && origin->is_truncated) ||
        umap_has(&x->emptied, t->published.as->oid))
        return compare_storages(x->out, t, NULL, NULL, COMPARE_SEND);
    t->is_rewritten = !is_replaced(x, t->desc->oid);
    return compare_with_old(x->out, t, x->before, reader);
}

/* Whether a restore of one of its ancestors has detached the partition from its published root. */
static bool is_restored_away(const struct log_replay *x, const struct source_table *old)
{
    const struct table_desc   *t = old->desc;
    const struct source_table *now = umap_get(&x->after->by_oid, t->oid);

    if (now != NULL && now->published.as->oid == old->published.as->oid)
        return false;
    while (t != NULL && t->oid != old->published.as->oid) {
        t = table_before(x, t->hierarchy.parents[0]);
        if (t != NULL && is_replaced(x, t->oid))
            return true;
    }
    return false;
}

static status compare_tables(struct log_replay *x, struct txn *reader)
{
    const struct epoch *before = x->before, *after = x->after;

    reorder_set_part(x->out, PART_COMPARED, 0);
    for (struct source_table *t = after->roots; t < after->roots + after->root_count; t++) {
        if (!umap_has(&x->emptied, t->desc->oid))
            continue;
        TRY_RETURN(source_table_prepare(t));
        TRY_RETURN(compare_send_again(x->out, t));
    }
    for (struct source_table *t = before->tables; t < before->tables + before->table_count; t++) {
        struct source_table *successor = umap_get(&x->successors, t->desc->oid);

        if (successor != NULL)
            TRY_RETURN(compare_remove_replaced(x->out, successor, t, reader));
        if (successor != NULL || !is_restored_away(x, t))
            continue;
        TRY_RETURN(source_table_prepare(t));
        if (t->relation.key_count > 0)
            TRY_RETURN(compare_delete_all(x->out, t, reader, after->ts));
    }
    for (struct source_table *t = after->tables; t < after->tables + after->table_count; t++)
        if (log_replay_has_compared(x, t->desc->oid))
            TRY_RETURN(compare_table(x, t, reader));
    return STATUS_OK;
}

status log_replay_run(struct log_replay *x, const struct background *node, struct txn *reader)
{
    x->reader = reader;
    TRY_RETURN(choose_compared(x));
    TRY_RETURN(find_successors(x));
    if (x->header->storage_id != 0 && x->header->database_oid == x->after->c.database_oid) {
        TRY_RETURN(epoch_open_replay(node, x->before, x->after->ts, &x->now));
        TRY_RETURN(statement_log_scan(&x->after->c, reader, x->header->storage_id, SLICE_EMPTY, 0,
                                      take_record, x));
    }
    TRY_RETURN(compare_tables(x, reader));
    reorder_set_part(x->out, PART_VERSIONS, 0);
    return STATUS_OK;
}
