#include "sql/replication/compare.h"

#include "sql/catalog/primary_key.h"
#include "sql/catalog/replication/lsn.h"
#include "sql/replication/collector.h"
#include "sql/statement/storage_diff.h"

struct comparer {
    struct collector     rows;
    struct source_table *old; /* NULL: all rows are inserts */
    hlc_ts               commit_ts;
    hlc_ts               old_ts, next_ts; /* at which the two sides are read */
    enum comparison      how;
    bool                 has_all_rows;
};

static bool has_other_columns(const struct source_table *t, const struct table_desc *old)
{
    for (size_t i = 0; i < t->relation.column_count; i++)
        if (!source_has_column(old, t->positions[i]) ||
            strcmp(old->columns[t->positions[i]].name, t->relation.columns[i].name) != 0)
            return true;
    return false;
}

/* Whether an ALTER has computed the new storage, or a restore has brought columns back. A subscriber
 * then has values of its own, so a row that looks unchanged may still need an update. */
static bool sends_all_rows(const struct source_table *t, const struct source_table *old)
{
    return (t->is_rewritten || (old != NULL && has_other_columns(t, old->desc))) &&
           !t->epoch->options->has_old_rows && t->published.actions[PUBLISH_UPDATE] &&
           t->relation.key_count > 0;
}

/* The image is the tuple as text, and whether the row passes the filter. */
static status show_row(void *comparer, bool is_next, struct arena *a, slice key, slice value,
                       struct diff_row *out)
{
    struct comparer  *x = comparer;
    struct source_row r = {0};

    buf_reset(&x->rows.after);
    if (x->old != NULL) {
        TRY_RETURN(source_row_decode(is_next ? x->rows.table : x->old, a, key, value,
                                     is_next ? x->next_ts : x->old_ts, &r));
        TRY_RETURN(source_row_put_tuple(x->rows.table, &r, AS_TEXT, &x->rows.after));
        TRY_RETURN(source_row_filter(&r, PUBLISH_UPDATE, a));
    }
    buf_put_u8(&x->rows.after, r.table != NULL);
    buf_put_u8(&x->rows.after, is_next && x->has_all_rows);
    TRY_RETURN(arena_try_copy(a, buf_slice(&x->rows.after), &out->image));
    buf_reset(&x->rows.after);
    buf_put_sized(&x->rows.after, key);
    buf_append_slice(&x->rows.after, value);
    return arena_try_copy(a, buf_slice(&x->rows.after), &out->payload);
}

static bool is_in_key(const struct index_desc *x, size_t position)
{
    for (size_t i = 0; i < x->part_count; i++)
        if ((size_t)x->parts[i].column == position + 1)
            return true;
    return false;
}

/* False if one is NULL. */
static bool is_same_identity(const struct index_desc *x, const struct index_desc *old)
{
    bool all = x != NULL && old != NULL && x->part_count == old->part_count;

    for (size_t i = 0; all && i < old->part_count; i++)
        all = is_in_key(x, (size_t)old->parts[i].column - 1);
    return all;
}

static void identify(void *comparer, UNUSED bool is_next, slice image, struct buf *out)
{
    const struct source_table    *t = ((struct comparer *)comparer)->rows.table;
    const struct stream_relation *r = &t->relation;
    struct tuple_value            v;

    for (size_t i = 0; i < r->column_count && tuple_take(&image, &v); i++)
        if (r->identity == 'f' ? is_in_key(identifying_index(t->desc), t->positions[i])
                               : r->columns[i].is_key)
            buf_put_sized(out, v.data);
}

static status decode_payload(struct source_table *t, struct arena *a, slice payload, hlc_ts ts,
                             struct source_row *out)
{
    slice key;

    return take_sized(&payload, &key) ? source_row_decode(t, a, key, payload, ts, out) : STATUS_OK;
}

/* The comparison pairs rows by their primary key or by their identity. If the two differ, one
 * update could take the key that finds another. */
static bool splits_updates(const struct source_table *t)
{
    return t->relation.identity == 'i' && !t->epoch->options->has_old_rows &&
           t->published.actions[PUBLISH_DELETE] && t->published.actions[PUBLISH_INSERT];
}

static status add_difference(void *comparer, struct arena *a, struct diff_row old,
                             struct diff_row next)
{
    struct comparer  *x = comparer;
    struct source_row before = {0}, after = {0};

    TRY_RETURN(decode_payload(x->old, a, old.payload, x->old_ts, &before));
    TRY_RETURN(decode_payload(x->rows.table, a, next.payload, x->next_ts, &after));
    if (x->how == COMPARE_RESEND || splits_updates(x->rows.table)) {
        TRY_RETURN(collector_add(&x->rows, a, x->commit_ts, &before, &(struct source_row){0}));
        before.table = NULL;
    }
    if (x->how >= COMPARE_REPLACE && before.table == NULL)
        TRY_RETURN(collector_add(&x->rows, a, x->commit_ts,
                                 &(struct source_row){after.table, after.row}, &before));
    return collector_add(&x->rows, a, x->commit_ts, &before, &after);
}

/* Whether a subscriber that has made the same schema change can look up the old identities. */
static bool can_find_old_rows(const struct source_table *t, const struct table_desc *old)
{
    bool is_restore = !t->is_rewritten;

    for (size_t i = 0; i < t->relation.column_count; i++) {
        uint32_t from, to = type_base_oid(t->relation.columns[i].type);

        if (!t->relation.columns[i].is_key)
            continue;
        if (!source_has_column(old, t->positions[i]))
            return false;
        from = type_base_oid(old->columns[t->positions[i]].type);
        if (from != to && !(is_integer_type(from) && (to == OID_INT8 || to == OID_NUMERIC ||
                                                      (is_restore && is_integer_type(to)))))
            return false;
    }
    if (t->epoch->options->has_old_rows)
        return true;
    if (t->relation.identity == 'f')
        return identifying_index(old)->part_count > 0 && have_same_key_columns(old, t->desc);
    return t->relation.key_count > 0 &&
           is_same_identity(table_identity_index(t->desc), table_identity_index(old));
}

static status stop_if_lost(void *comparer, UNUSED struct arena *a, struct diff_row old,
                           struct diff_row next)
{
    struct comparer *x = comparer;

    if (old.image.size > 0 && x->rows.table->relation.identity == 'f' &&
        !can_find_old_rows(x->rows.table, x->old->desc))
        return STATUS_NO_DATA;
    buf_reset(&x->rows.before);
    buf_reset(&x->rows.after);
    identify(x, false, old.image, &x->rows.before);
    identify(x, true, next.image, &x->rows.after);
    return old.image.size == 0 || (x->rows.before.size > 0 &&
                                   slice_eq(buf_slice(&x->rows.before), buf_slice(&x->rows.after)))
               ? STATUS_OK
               : STATUS_NO_DATA;
}

static status run(struct comparer *x, struct reorder *r, struct source_table *t,
                  struct diff_side old, struct diff_side next)
{
    struct storage_diff d = {&t->epoch->c,
                             old,
                             next,
                             show_row,
                             identify,
                             x->how == COMPARE_DRY ? stop_if_lost : add_difference,
                             x};
    status              st;

    x->old_ts = old.txn != NULL ? txn_read_ts(old.txn) : 0;
    x->next_ts = next.txn != NULL ? txn_read_ts(next.txn) : 0;
    collector_init(&x->rows, r, t);
    st = storage_diff_run(&d);
    collector_scoped_end(&x->rows);
    return st;
}

status compare_storages(struct reorder *r, struct source_table *t, struct source_table *old,
                        struct txn *reader, enum comparison how)
{
    struct comparer x = {.old = old, .commit_ts = t->epoch->ts, .how = how};

    TRY_RETURN(source_table_prepare(t));
    x.has_all_rows = how == COMPARE_RESEND || sends_all_rows(t, old);
    return run(&x, r, t,
               old != NULL ? (struct diff_side){old->desc, reader, old->rows}
                           : (struct diff_side){0},
               (struct diff_side){t->desc, t->epoch->c.txn, t->rows});
}

static bool publishes_own_truncate(const struct source_table *t)
{
    return t->published.actions[PUBLISH_TRUNCATE] && t->published.as == t->desc;
}

status compare_send_again(struct reorder *r, struct source_table *t)
{
    status st;

    if (publishes_own_truncate(t)) {
        TRY_RETURN(reorder_add_truncate(r, t->epoch->ts, &t->relation, 0));
        return table_is_partitioned(t->desc) ? STATUS_OK
                                             : compare_storages(r, t, NULL, NULL, COMPARE_SEND);
    }
    st = status_new(ST_FEATURE_NOT_SUPPORTED,
                    "cannot stream the rewrite or restore of table \"%s\"", t->desc->name);
    st = status_detail(st,
                       "The table was dropped or has no replica identity that finds its old rows, "
                       "and the publication does not send its TRUNCATE.");
    return status_hint(st,
                       "Skip this transaction with pg_replication_slot_advance(slot, '" LSN_FMT
                       "'), and make the same change at the subscriber.",
                       LSN_ARGS(lsn_of_end(t->epoch->ts)));
}

static status compare_replaced(struct reorder *r, struct source_table *t, struct source_table *old,
                               struct txn *reader)
{
    bool   can_find = can_find_old_rows(t, old->desc);
    status st = can_find && !sends_all_rows(t, old)
                    ? STATUS_OK
                    : compare_storages(r, t, old, reader, COMPARE_DRY);

    /* A restore may bring back rows whose removal was never sent. */
    if (st_ok(st) && can_find && !publishes_own_truncate(t) && !t->epoch->options->has_old_rows)
        return compare_storages(r, t, old, reader, COMPARE_REPLACE);
    if (st != STATUS_NO_DATA)
        return st_ok(st) ? compare_storages(r, t, old, reader, COMPARE_SEND) : st;
    /* A USING clause may have given the subscriber the new keys already. */
    return can_find ? compare_storages(r, t, old, reader, COMPARE_REPLACE)
                    : compare_send_again(r, t);
}

status compare_with_old(struct reorder *r, struct source_table *t, struct epoch *previous,
                        struct txn *reader)
{
    const struct table_desc *before = catalog_peek_table(previous->c.catalog, t->desc->oid);
    struct source_table     *old = umap_get(&previous->by_oid, t->desc->oid), unpublished;

    TRY_RETURN(source_table_prepare(t));
    if (before == NULL)
        return t->published.as != t->desc && t->relation.key_count > 0
                   ? compare_storages(r, t, NULL, NULL, COMPARE_RESEND)
                   : compare_send_again(r, t);
    unpublished = (struct source_table){
        previous, before, {.as = before}, .rows = rows_span(t->epoch->arena, before)};
    /* A restore has attached it again. The subscriber may have any of its rows. */
    if (old == NULL && t->relation.key_count > 0 && !t->epoch->options->has_old_rows)
        return compare_storages(r, t, &unpublished, reader, COMPARE_RESEND);
    return compare_replaced(r, t, old != NULL ? old : &unpublished, reader);
}

status compare_delete_all(struct reorder *r, struct source_table *old, struct txn *reader,
                          hlc_ts ts)
{
    return run(&(struct comparer){.old = old, .commit_ts = ts}, r, old,
               (struct diff_side){old->desc, reader, old->rows}, (struct diff_side){0});
}

bool source_table_replaces(const struct source_table *t, const struct source_table *old)
{
    const struct table_desc *as = t->published.as, *was = old->published.as;
    const struct hierarchy  *h = &t->desc->hierarchy, *g = &old->desc->hierarchy;

    if (as->schema_oid != was->schema_oid || strcmp(as->name, was->name) != 0 ||
        catalog_peek_table(old->epoch->c.catalog, t->desc->oid) != NULL)
        return false;
    return as->oid != was->oid || (h->parents[0] == g->parents[0] && slice_eq(h->bound, g->bound));
}

status compare_remove_replaced(struct reorder *r, struct source_table *t, struct source_table *old,
                               struct txn *reader)
{
    TRY_RETURN(source_table_prepare(old));
    TRY_RETURN(source_table_prepare(t));
    if (t->relation.oid != old->relation.oid)
        return reorder_add_truncate(r, t->epoch->ts, &t->relation, 0);
    return old->relation.key_count > 0 ? compare_delete_all(r, old, reader, t->epoch->ts)
                                       : compare_send_again(r, t);
}
