#include "sql/replication/collect.h"

#include "sql/catalog/primary_key.h"
#include "sql/catalog/replication/lsn.h"
#include "sql/statement/storage_diff.h"
#include "txn/versions.h"

/* A row, and the version of the table that has decoded it. */
struct source_row {
    struct source_table *table; /* NULL: there is no row */
    struct table_row     row;
};

enum comparison {
    COMPARE_SEND,
    COMPARE_DRY,     /* add nothing; NO_DATA: the identity of an old row has changed or is gone */
    COMPARE_REPLACE, /* delete each new key before its insert */
    COMPARE_RESEND,  /* the same for all rows, and delete all old ones */
};

struct collector {
    struct reorder      *out;
    struct source_table *table;
    struct source_table *old; /* the table before a rewrite */
    struct arena        *scratch;
    struct buf           before, after, keys;
    /* The version that waits for its predecessor. It has no timestamp if there is none. */
    struct buf           newer_key, newer_value;
    hlc_ts               newer_ts;
    bool                 is_newer_deleted;
    hlc_ts               commit_ts; /* of the differences between two storages */
    enum comparison      how;
    bool                 has_all_rows;
};

static void collector_init(struct collector *x, struct reorder *r, struct source_table *t)
{
    struct arena *a = arena_new(arena_heap(t->epoch->arena), t->epoch->c.account);
    struct buf    empty = {.heap = arena_heap(a)};

    *x = (struct collector){
        r, t, NULL, a, empty, empty, empty, empty, .newer_value = empty, .commit_ts = t->epoch->ts};
}

static void collector_scoped_end(struct collector *x)
{
    struct buf *buffers[] = {&x->before, &x->after, &x->keys, &x->newer_key, &x->newer_value};

    for (size_t i = 0; i < ARRAY_LEN(buffers); i++)
        buf_deinit(buffers[i]);
    arena_free(x->scratch);
}

/* ---- one row ---- */

static status decode(struct source_table *t, struct arena *a, slice key, slice value,
                     struct source_row *out)
{
    TRY_RETURN(source_table_prepare(t));
    out->table = t;
    table_row_init(t->layout, a, &out->row);
    return table_decode_entry(t->layout, &t->layout->indexes[0], a, key, value, NULL, &out->row);
}

static bool has_column(const struct table_desc *t, size_t position)
{
    return position < t->column_count && !t->columns[position].dropped;
}

/* NULL if the value is null. */
static const struct type *type_of(const struct source_row *r, size_t position)
{
    return has_column(r->table->desc, position) && !r->row.nulls[position]
               ? r->table->layout->types[position]
               : NULL;
}

static bool is_unchanged(const struct source_row *a, const struct source_row *b, size_t position)
{
    const struct type *t = type_of(a, position);

    return t == type_of(b, position) &&
           (t == NULL || table_same_image(t, a->row.values[position], b->row.values[position]));
}

enum { ONLY_KEY = 1 << 0, AS_TEXT = 1 << 1 };

/* Replace `out` by the row as a tuple of `t`. */
static status put_tuple(const struct source_table *t, const struct source_row *r, unsigned flags,
                        struct buf *out)
{
    bool may_be_binary = t->epoch->options->is_binary && !(flags & AS_TEXT) && r->table == t;

    buf_reset(out);
    for (size_t i = 0; i < t->relation.column_count; i++) {
        const struct type *type = type_of(r, t->positions[i]);
        bool               is_binary;
        size_t             start;

        if (type == NULL || ((flags & ONLY_KEY) && !t->relation.columns[i].is_key)) {
            buf_put_u8(out, TUPLE_NULL);
            continue;
        }
        /* PostgreSQL has no binary form of aclitem. */
        is_binary = may_be_binary && type->send != NULL && type->oid != OID_ACLITEM &&
                    type->element_oid != OID_ACLITEM;
        buf_put_u8(out, is_binary ? TUPLE_BINARY : TUPLE_TEXT);
        buf_put_u32be(out, 0);
        start = out->size;
        TRY_RETURN((is_binary ? type->send : type->output)(&r->table->epoch->c, type,
                                                           r->row.values[t->positions[i]], out));
        put_u32be(out->data + start - 4, (uint32_t)(out->size - start));
    }
    return STATUS_OK;
}

static status apply_filter(struct source_row *r, enum publish_action action, struct arena *a)
{
    struct eval_row row = {.values = r->row.values, .nulls = r->row.nulls};
    bool            holds = true;

    if (r->table != NULL && r->table->filters[action] != NULL)
        TRY_RETURN(eval_condition(r->table->filters[action], &row, a, &holds));
    if (!holds)
        r->table = NULL;
    return STATUS_OK;
}

/* As in struct key_change. */
static uint64_t hash_key(const struct unique_key *k, size_t column_count,
                         const struct source_row *r)
{
    uint64_t hash = hash_u64(k->index->oid);

    for (size_t i = 0; i < column_count; i++) {
        const struct type *t = k->hashed[i] ? type_of(r, i) : NULL;

        if (k->hashed[i] && t == NULL && !k->index->nulls_not_distinct)
            return 0;
        if (t != NULL && t->hash != NULL)
            hash = hash_u64(hash ^ t->hash(r->row.values[i]));
    }
    return hash | 1;
}

static void put_changed_keys(const struct source_table *t, const struct source_row *before,
                             const struct source_row *after, struct buf *out)
{
    size_t count = t->desc->column_count;

    for (const struct unique_key *k = t->keys; k < t->keys + t->key_count; k++) {
        bool is_changed = false;

        for (size_t i = 0; i < count && !is_changed; i++)
            is_changed = k->reads[i] && !is_unchanged(before, after, i);
        if (!is_changed)
            continue;
        buf_put_u64le(out, hash_key(k, count, before));
        buf_put_u64le(out, hash_key(k, count, after));
    }
}

static bool keeps_identity(const struct source_table *t, const struct source_row *before,
                           const struct source_row *after)
{
    for (size_t i = 0; i < t->relation.column_count; i++)
        if (t->relation.columns[i].is_key && !is_unchanged(before, after, t->positions[i]))
            return false;
    return true;
}

/* As in PostgreSQL, an update that enters or leaves the row filter becomes an insert or a delete. */
static status add_change(struct collector *x, struct arena *a, hlc_ts ts, struct source_row *before,
                         struct source_row *after)
{
    const struct source_table *t = x->table;
    struct row_change          c = {CHANGE_UPDATE, ts, .relation = &t->relation};
    bool                is_full = t->epoch->options->has_old_rows || t->relation.identity == 'f';
    enum publish_action action = before->table == NULL  ? PUBLISH_INSERT
                                 : after->table == NULL ? PUBLISH_DELETE
                                                        : PUBLISH_UPDATE;

    if (!t->published.actions[action])
        return STATUS_OK;
    TRY_RETURN(apply_filter(before, action, a));
    TRY_RETURN(apply_filter(after, action, a));
    if (before->table == NULL && after->table == NULL)
        return STATUS_OK;
    if (before->table == NULL || after->table == NULL) {
        c.kind = before->table == NULL ? CHANGE_INSERT : CHANGE_DELETE;
    } else {
        buf_reset(&x->keys);
        if (is_full || t->relation.key_count > 0)
            put_changed_keys(t, before, after, &x->keys);
        c.keys = buf_slice(&x->keys);
        c.omits_before = !is_full && keeps_identity(t, before, after);
    }
    if (before->table != NULL && (!c.omits_before || c.keys.size > 0)) {
        TRY_RETURN(put_tuple(t, before, is_full ? 0 : ONLY_KEY, &x->before));
        c.before = buf_slice(&x->before);
    }
    if (after->table != NULL) {
        TRY_RETURN(put_tuple(t, after, 0, &x->after));
        c.after = buf_slice(&x->after);
    }
    return reorder_add(x->out, &c);
}

/* ---- versions ---- */

/* A primary key in a secondary index can change while the row keeps its id. */
static bool changes_primary_key(const struct table_desc *t, const struct source_row *before,
                                const struct source_row *after)
{
    const struct index_desc *key = identifying_index(t);

    if (key == t->indexes || before->table == NULL || after->table == NULL)
        return false;
    for (size_t i = 0; i < key->part_count; i++)
        if (!is_unchanged(before, after, (size_t)key->parts[i].column - 1))
            return true;
    return false;
}

/* `older` is NULL if the key had no value before. */
static status add_newer(struct collector *x, const slice *older)
{
    struct source_row before = {0}, after = {0};
    slice             key = buf_slice(&x->newer_key);

    if (x->newer_ts == 0 || x->newer_ts > reorder_end(x->out))
        return STATUS_OK;
    arena_reset(x->scratch);
    if (older != NULL)
        TRY_RETURN(decode(x->table, x->scratch, key, *older, &before));
    if (!x->is_newer_deleted)
        TRY_RETURN(decode(x->table, x->scratch, key, buf_slice(&x->newer_value), &after));
    if (changes_primary_key(x->table->desc, &before, &after)) {
        TRY_RETURN(add_change(x, x->scratch, x->newer_ts, &before, &(struct source_row){0}));
        before.table = NULL;
    }
    return add_change(x, x->scratch, x->newer_ts, &before, &after);
}

static status take_version(void *collector, const struct kv_version *v)
{
    struct collector *x = collector;
    bool              is_older = !v->is_tombstone && slice_eq(v->key, buf_slice(&x->newer_key));

    TRY_RETURN(add_newer(x, is_older ? &v->value : NULL));
    x->newer_ts = v->is_base ? 0 : v->ts;
    x->is_newer_deleted = v->is_tombstone;
    buf_set(&x->newer_key, v->key);
    buf_set(&x->newer_value, v->is_base ? SLICE_EMPTY : v->value);
    return sql_maybe_yield(&x->table->epoch->c);
}

status collect_versions(struct reorder *r, struct source_table *t, struct txn *reader,
                        struct kv_span span, hlc_ts to)
{
    SCOPED(collector) struct collector x;

    collector_init(&x, r, t);
    TRY_RETURN(txn_scan_versions(reader, &span, 1, MIN(to, reorder_end(r)), take_version, &x));
    return add_newer(&x, NULL);
}

/* ---- new storage ---- */

static bool has_other_columns(const struct source_table *t, const struct table_desc *old)
{
    for (size_t i = 0; i < t->relation.column_count; i++)
        if (!has_column(old, t->positions[i]) ||
            strcmp(old->columns[t->positions[i]].name, t->relation.columns[i].name) != 0)
            return true;
    return false;
}

/* Whether an ALTER has computed the new storage, or a restore has brought columns back. A subscriber
 * then has values of its own, so a row that looks unchanged may still need an update. */
static bool sends_all_rows(const struct source_table *t, const struct source_table *old)
{
    return (t->desc->converted_to == t->desc->storage_id ||
            (old != NULL && has_other_columns(t, old->desc))) &&
           !t->epoch->options->has_old_rows && t->published.actions[PUBLISH_UPDATE] &&
           t->relation.key_count > 0;
}

/* The image is the tuple as text, and whether the row passes the filter. */
static status show_row(void *collector, bool is_next, struct arena *a, slice key, slice value,
                       struct diff_row *out)
{
    struct collector *x = collector;
    struct source_row r = {0};

    buf_reset(&x->after);
    if (x->old != NULL) {
        TRY_RETURN(decode(is_next ? x->table : x->old, a, key, value, &r));
        TRY_RETURN(put_tuple(x->table, &r, AS_TEXT, &x->after));
        TRY_RETURN(apply_filter(&r, PUBLISH_UPDATE, a));
    }
    buf_put_u8(&x->after, r.table != NULL);
    buf_put_u8(&x->after, is_next && x->has_all_rows);
    TRY_RETURN(arena_try_copy(a, buf_slice(&x->after), &out->image));
    buf_reset(&x->after);
    buf_put_sized(&x->after, key);
    buf_append_slice(&x->after, value);
    return arena_try_copy(a, buf_slice(&x->after), &out->payload);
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

static void identify(void *collector, UNUSED bool is_next, slice image, struct buf *out)
{
    const struct source_table    *t = ((struct collector *)collector)->table;
    const struct stream_relation *r = &t->relation;
    struct tuple_value            v;

    for (size_t i = 0; i < r->column_count && tuple_take(&image, &v); i++)
        if (r->identity == 'f' ? is_in_key(identifying_index(t->desc), t->positions[i])
                               : r->columns[i].is_key)
            buf_put_sized(out, v.data);
}

static status decode_payload(struct source_table *t, struct arena *a, slice payload,
                             struct source_row *out)
{
    slice key;

    return take_sized(&payload, &key) ? decode(t, a, key, payload, out) : STATUS_OK;
}

/* The comparison pairs rows by their primary key or by their identity. If the two differ, one
 * update could take the key that finds another. */
static bool splits_updates(const struct source_table *t)
{
    return t->relation.identity == 'i' && !t->epoch->options->has_old_rows &&
           t->published.actions[PUBLISH_DELETE] && t->published.actions[PUBLISH_INSERT];
}

static status add_difference(void *collector, struct arena *a, struct diff_row old,
                             struct diff_row next)
{
    struct collector *x = collector;
    struct source_row before = {0}, after = {0};

    TRY_RETURN(decode_payload(x->old, a, old.payload, &before));
    TRY_RETURN(decode_payload(x->table, a, next.payload, &after));
    if (x->how == COMPARE_RESEND || splits_updates(x->table)) {
        TRY_RETURN(add_change(x, a, x->commit_ts, &before, &(struct source_row){0}));
        before.table = NULL;
    }
    if (x->how >= COMPARE_REPLACE && before.table == NULL)
        TRY_RETURN(
            add_change(x, a, x->commit_ts, &(struct source_row){after.table, after.row}, &before));
    return add_change(x, a, x->commit_ts, &before, &after);
}

/* Whether a subscriber that has made the same schema change can look up the old identities. */
static bool can_find_old_rows(const struct source_table *t, const struct table_desc *old)
{
    bool is_restore = t->desc->converted_to != t->desc->storage_id;

    for (size_t i = 0; i < t->relation.column_count; i++) {
        uint32_t from, to = type_base_oid(t->relation.columns[i].type);

        if (!t->relation.columns[i].is_key)
            continue;
        if (!has_column(old, t->positions[i]))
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

static status stop_if_lost(void *collector, UNUSED struct arena *a, struct diff_row old,
                           struct diff_row next)
{
    struct collector *x = collector;

    if (old.image.size > 0 && x->table->relation.identity == 'f' &&
        !can_find_old_rows(x->table, x->old->desc))
        return STATUS_NO_DATA;
    buf_reset(&x->before);
    buf_reset(&x->after);
    identify(x, false, old.image, &x->before);
    identify(x, true, next.image, &x->after);
    return old.image.size == 0 ||
                   (x->before.size > 0 && slice_eq(buf_slice(&x->before), buf_slice(&x->after)))
               ? STATUS_OK
               : STATUS_NO_DATA;
}

/* Without `old`, all rows are inserts. */
static status compare(struct reorder *r, struct source_table *t, struct source_table *old,
                      struct txn *reader, enum comparison how)
{
    SCOPED(collector) struct collector x;
    struct storage_diff                d = {.c = &t->epoch->c,
                                            .next = {t->desc, t->epoch->c.txn, t->rows},
                                            .show = show_row,
                                            .identify = identify,
                                            .emit = how == COMPARE_DRY ? stop_if_lost : add_difference,
                                            .ctx = &x};

    collector_init(&x, r, t);
    x.old = old;
    x.how = how;
    x.has_all_rows = how == COMPARE_RESEND || sends_all_rows(t, old);
    if (old != NULL)
        d.old = (struct diff_side){old->desc, reader, old->rows};
    return storage_diff_run(&d);
}

static bool publishes_own_truncate(const struct source_table *t)
{
    return t->published.actions[PUBLISH_TRUNCATE] && t->published.as == t->desc;
}

static status send_again(struct reorder *r, struct source_table *t)
{
    status st;

    if (publishes_own_truncate(t)) {
        TRY_RETURN(reorder_add_truncate(r, t->epoch->ts, &t->relation, 0));
        return compare(r, t, NULL, NULL, COMPARE_SEND);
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

static status collect_rewrite(struct reorder *r, struct source_table *t, struct source_table *old,
                              struct txn *reader)
{
    bool   can_find = can_find_old_rows(t, old->desc);
    status st =
        can_find && !sends_all_rows(t, old) ? STATUS_OK : compare(r, t, old, reader, COMPARE_DRY);

    /* A restore may bring back rows whose removal was never sent. */
    if (st_ok(st) && can_find && !publishes_own_truncate(t) && !t->epoch->options->has_old_rows)
        return compare(r, t, old, reader, COMPARE_REPLACE);
    if (st != STATUS_NO_DATA)
        return st_ok(st) ? compare(r, t, old, reader, COMPARE_SEND) : st;
    /* A USING clause may have given the subscriber the new keys already. */
    return can_find ? compare(r, t, old, reader, COMPARE_REPLACE) : send_again(r, t);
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
        return source_table_keep_identity(t, old);
    *t = old;
    return STATUS_OK;
}

status collect_schema_change(struct reorder *r, struct source_table *t, struct txn *reader,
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
        return compare(r, t, NULL, NULL, COMPARE_SEND);
    if (is_converted)
        return STATUS_OK;
    *versions = NULL;
    if (!existed)
        return as != t->desc && t->relation.key_count > 0
                   ? compare(r, t, NULL, NULL, COMPARE_RESEND)
                   : send_again(r, t);
    struct source_table unpublished = {
        e->previous, before, {.as = before}, .rows = rows_span(e->arena, before)};

    /* A restore has attached it again. The subscriber may have any of its rows. */
    if (old == NULL && t->relation.key_count > 0 && !e->options->has_old_rows)
        return compare(r, t, &unpublished, reader, COMPARE_RESEND);
    return collect_rewrite(r, t, old != NULL ? old : &unpublished, reader);
}

static bool sends_truncate(const struct source_table *root)
{
    return root->published.actions[PUBLISH_TRUNCATE] && was_truncated(root->epoch, root->desc);
}

status collect_truncated_roots(struct reorder *r, const struct epoch *e)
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

/* Whether `t` is new, and a subscriber cannot tell its rows from those of `old`. */
static bool replaces(const struct source_table *t, const struct source_table *old)
{
    const struct table_desc *as = t->published.as, *was = old->published.as;
    const struct hierarchy  *h = &t->desc->hierarchy, *g = &old->desc->hierarchy;

    if (as->schema_oid != was->schema_oid || strcmp(as->name, was->name) != 0 ||
        t->desc->undropped_storage_id != 0 ||
        catalog_peek_table(old->epoch->c.catalog, t->desc->oid) != NULL)
        return false;
    return as->oid != was->oid || (h->parents[0] == g->parents[0] && slice_eq(h->bound, g->bound));
}

static status delete_all(struct reorder *r, struct source_table *old, struct txn *reader, hlc_ts ts)
{
    SCOPED(collector) struct collector x;

    collector_init(&x, r, old);
    x.old = old;
    x.commit_ts = ts;
    return storage_diff_run(&(struct storage_diff){.c = &old->epoch->c,
                                                   .old = {old->desc, reader, old->rows},
                                                   .show = show_row,
                                                   .emit = add_difference,
                                                   .ctx = &x});
}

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

status collect_removal(struct reorder *r, struct source_table *old, const struct epoch *e,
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
            return delete_all(r, old, reader, e->ts);
    }
    *versions = old;
    while (t < end && !replaces(t, old))
        t++;
    if (t == end || !t->published.actions[PUBLISH_TRUNCATE])
        return STATUS_OK;
    TRY_RETURN(source_table_prepare(old));
    TRY_RETURN(source_table_prepare(t));
    *versions = NULL;
    if (t->relation.oid != old->relation.oid)
        return reorder_add_truncate(r, e->ts, &t->relation, 0);
    return old->relation.key_count > 0 ? delete_all(r, old, reader, e->ts) : send_again(r, t);
}
