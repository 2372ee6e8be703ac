#include "sql/replication/collect.h"

#include "range/pb.h"
#include "sql/catalog/primary_key.h"
#include "sql/catalog/replication/inline_log.h"
#include "sql/copier/copier.h"
#include "sql/replication/collector.h"
#include "sql/table/large_values.h"
#include "sql/table/table_build.h"
#include "txn/historical.h"
#include "txn/versions.h"

void collector_init(struct collector *x, struct reorder *r, struct source_table *t)
{
    struct arena *a = arena_new(arena_heap(t->epoch->arena), t->epoch->c.account);
    struct buf    empty = {.heap = arena_heap(a), .account = arena_account(a)};

    *x = (struct collector){r, t, a, empty, empty, .keys = empty};
}

void collector_scoped_end(struct collector *x)
{
    struct buf *buffers[] = {&x->before, &x->after, &x->keys};

    for (size_t i = 0; i < ARRAY_LEN(buffers); i++)
        buf_deinit(buffers[i]);
    arena_free(x->scratch);
}

/* ---- one row ---- */

static status decode_stored(struct source_table *t, struct arena *a, slice key, slice value,
                            struct source_row *out)
{
    TRY_RETURN(source_table_prepare(t));
    out->table = t;
    table_row_init(t->layout, a, &out->row);
    return table_decode_entry(t->layout, t->layout->indexes, a, key, value, NULL, &out->row);
}

status source_row_decode(struct source_table *t, struct arena *a, slice key, slice value, hlc_ts ts,
                         struct source_row *out)
{
    TRY_RETURN(decode_stored(t, a, key, value, out));
    return large_values_fetch_as_of(t->layout, txn_system_of(t->epoch->c.txn), ts, a, NULL,
                                    &out->row);
}

static bool sends_old_rows(const struct source_table *t)
{
    return t->epoch->options->has_old_rows || t->relation.identity == 'f';
}

/* The columns that are needed of a row before its change. NULL: all. */
static const bool *old_columns(const struct source_table *t, struct arena *a)
{
    bool *used;

    if (sends_old_rows(t) || t->filters[PUBLISH_UPDATE] != NULL ||
        t->filters[PUBLISH_DELETE] != NULL)
        return NULL;
    used = ARENA_ARRAY(a, bool, t->desc->column_count + 1);
    for (size_t i = 0; i < t->relation.column_count; i++)
        if (t->relation.columns[i].is_key && t->positions[i] < t->desc->column_count)
            used[t->positions[i]] = true;
    for (size_t i = 0; i < t->layout->index_count; i++)
        if (t->desc->indexes[i].unique || t->desc->indexes[i].enforces != 0)
            index_mark_inputs(t->layout, &t->layout->indexes[i], used);
    for (const struct unique_key *k = t->keys; k < t->keys + t->key_count; k++)
        for (size_t i = 0; i < t->desc->column_count; i++)
            used[i] |= k->reads[i] || k->hashed[i];
    return used;
}

/* The row that the commit at `ts` has replaced. Only the large values that are needed are fetched. */
static status decode_old(struct source_table *t, struct arena *a, slice key, slice value, hlc_ts ts,
                         struct source_row *out)
{
    TRY_RETURN(decode_stored(t, a, key, value, out));
    return out->row.large != NULL
               ? large_values_fetch_as_of(t->layout, txn_system_of(t->epoch->c.txn), ts - 1, a,
                                          old_columns(t, a), &out->row)
               : STATUS_OK;
}

bool source_has_column(const struct table_desc *t, size_t position)
{
    return position < t->column_count && !t->columns[position].dropped;
}

/* NULL if the value is null. */
static const struct type *type_of(const struct source_row *r, size_t position)
{
    return source_has_column(r->table->desc, position) && !r->row.nulls[position]
               ? r->table->layout->types[position]
               : NULL;
}

static bool is_unchanged(const struct source_row *a, const struct source_row *b, size_t position)
{
    const struct type *t = type_of(a, position);

    return t == type_of(b, position) &&
           (t == NULL || table_same_image(t, a->row.values[position], b->row.values[position]));
}

status source_row_put_tuple(const struct source_table *t, const struct source_row *r,
                            unsigned flags, struct buf *out)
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
    return mem_account_check(out->account);
}

status source_row_filter(struct source_row *r, enum publish_action action, struct arena *a)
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

status collector_add(struct collector *x, struct arena *a, hlc_ts ts, struct source_row *before,
                     struct source_row *after)
{
    const struct source_table *t = x->table;
    struct row_change          c = {CHANGE_UPDATE, ts, .relation = &t->relation};
    bool                       is_full = sends_old_rows(t);
    enum publish_action        action = before->table == NULL  ? PUBLISH_INSERT
                                        : after->table == NULL ? PUBLISH_DELETE
                                                               : PUBLISH_UPDATE;

    if (!t->published.actions[action])
        return STATUS_OK;
    TRY_RETURN(source_row_filter(before, action, a));
    TRY_RETURN(source_row_filter(after, action, a));
    if (before->table == NULL && after->table == NULL)
        return STATUS_OK;
    if (before->table == NULL || after->table == NULL) {
        c.kind = before->table == NULL ? CHANGE_INSERT : CHANGE_DELETE;
    } else {
        buf_reset(&x->keys);
        if (!x->is_in_order && (is_full || t->relation.key_count > 0))
            put_changed_keys(t, before, after, &x->keys);
        c.keys = buf_slice(&x->keys);
        c.omits_before = !is_full && keeps_identity(t, before, after);
    }
    if (before->table != NULL && (!c.omits_before || c.keys.size > 0)) {
        TRY_RETURN(source_row_put_tuple(t, before, is_full ? 0 : ONLY_KEY, &x->before));
        c.before = buf_slice(&x->before);
    }
    if (after->table != NULL) {
        TRY_RETURN(source_row_put_tuple(t, after, 0, &x->after));
        c.after = buf_slice(&x->after);
    }
    return reorder_add(x->out, &c);
}

/* ---- stored rows, for a standby ---- */

status collector_make_whole(struct collector *x, hlc_ts ts, slice *key, slice *value)
{
    struct source_row r;

    arena_reset(x->scratch);
    TRY_RETURN(source_row_decode(x->table, x->scratch, *key, *value, ts, &r));
    *key = slice_from(*key, x->table->layout->indexes[0].prefix.size);
    if (r.row.large == NULL)
        return STATUS_OK;
    buf_reset(&x->before);
    row_encode_value(x->table->layout, &r.row, &x->before);
    TRY_RETURN(mem_account_check(x->before.account));
    return arena_try_copy(x->scratch, buf_slice(&x->before), value);
}

static slice put_stored(slice key, slice value, struct buf *out)
{
    const slice parts[] = {key, value};

    buf_reset(out);
    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        buf_put_u8(out, TUPLE_BINARY);
        buf_put_u32be(out, (uint32_t)parts[i].size);
        buf_append_slice(out, parts[i]);
    }
    return buf_slice(out);
}

static status find_changed_keys(struct collector *x, hlc_ts ts, slice key, slice older, slice newer)
{
    struct source_row before, after;

    arena_reset(x->scratch);
    TRY_RETURN(decode_old(x->table, x->scratch, key, older, ts, &before));
    TRY_RETURN(source_row_decode(x->table, x->scratch, key, newer, ts, &after));
    put_changed_keys(x->table, &before, &after, &x->keys);
    return STATUS_OK;
}

/* The standby must decode an old row only if it has other bytes for its key. */
status collector_add_stored(struct collector *x, hlc_ts ts, slice key, const slice *older,
                            const slice *newer)
{
    struct source_table *t = x->table;
    struct row_change    c = {older == NULL   ? CHANGE_INSERT
                              : newer == NULL ? CHANGE_DELETE
                                              : CHANGE_UPDATE,
                           ts, &t->relation, .omits_before = true};

    if (older == NULL && newer == NULL)
        return STATUS_OK;
    TRY_RETURN(source_table_prepare(t));
    buf_reset(&x->keys);
    if (c.kind == CHANGE_UPDATE && t->key_count > 0)
        TRY_RETURN(find_changed_keys(x, ts, key, *older, *newer));
    c.keys = buf_slice(&x->keys);
    if (newer != NULL) {
        slice row_key = key, value = *newer;

        TRY_RETURN(collector_make_whole(x, ts, &row_key, &value));
        c.after = put_stored(row_key, value, &x->after);
    }
    if (c.kind == CHANGE_DELETE || c.keys.size > 0)
        c.before = put_stored(slice_from(key, t->layout->indexes[0].prefix.size),
                              key_holds_ids(t->desc) ? *older : SLICE_EMPTY, &x->before);
    TRY_RETURN(mem_account_check(x->after.account));
    return reorder_add(x->out, &c);
}

/* ---- logs ---- */

static status note_keys(struct logged_keys *keys, uint32_t oid, hlc_ts ts, uint64_t position,
                        const statement_log_row *row)
{
    slice old_key = pb_slice(row->old_key), new_key = pb_slice(row->new_key);

    if (old_key.size > 0)
        TRY_RETURN(logged_keys_add(keys, position,
                                   &(struct logged_key){oid, old_key, pb_slice(row->old_value),
                                                        !row->is_old_own, .ts = ts}));
    if (new_key.size == 0 || slice_eq(old_key, new_key))
        return STATUS_OK;
    return logged_keys_add(keys, position, &(struct logged_key){oid, new_key, .ts = ts});
}

static status note_listed(struct collector *x, hlc_ts ts, slice order)
{
    struct logged_key k = {x->table->desc->oid, .ts = ts, .is_listed = true};
    uint64_t          position;
    slice             row_key;

    TRY_RETURN(source_table_prepare(x->table));
    while (order.size > 0) {
        if (!inline_log_take_listed(&order, &position, &row_key) || position == 0)
            return log_record_unknown();
        buf_set(&x->keys, x->table->layout->indexes[0].prefix);
        buf_append_slice(&x->keys, row_key);
        k.key = buf_slice(&x->keys);
        TRY_RETURN(mem_account_check(x->keys.account));
        TRY_RETURN(logged_keys_add(x->logged, position, &k));
    }
    return STATUS_OK;
}

status collector_add_record(void *collector, hlc_ts ts, uint64_t position,
                            const statement_log_record *record)
{
    struct collector        *x = collector;
    const statement_log_row *row = record->row;
    struct source_row        before = {0}, after = {0};

    if (record->order.len > 0 && x->logged != NULL)
        return note_listed(x, ts, pb_slice(record->order));
    if (row == NULL)
        return log_record_unknown();
    if (x->logged != NULL)
        TRY_RETURN(note_keys(x->logged, x->table->desc->oid, ts, position, row));
    arena_reset(x->scratch);
    if (row->old_key.len > 0)
        TRY_RETURN(source_row_decode(x->table, x->scratch, pb_slice(row->old_key),
                                     pb_slice(row->old_value), ts - 1, &before));
    if (row->new_key.len > 0)
        TRY_RETURN(source_row_decode(x->table, x->scratch, pb_slice(row->new_key),
                                     pb_slice(row->new_value), ts, &after));
    x->is_in_order = true;
    reorder_set_part(x->out, PART_LOG, position);
    return collector_add(x, x->scratch, ts, &before, &after);
}

status collect_inline_log(struct reorder *r, struct source_table *t, struct txn *reader, hlc_ts to,
                          struct logged_keys *keys)
{
    SCOPED(collector) struct collector x;

    collector_init(&x, r, t);
    x.logged = keys;
    TRY_RETURN(inline_log_scan(&t->epoch->c, reader, t->desc->storage_id, MIN(to, reorder_end(r)),
                               collector_add_record, &x));
    reorder_set_part(r, PART_VERSIONS, 0);
    return STATUS_OK;
}

static status take_message(void *reorder, hlc_ts ts, uint64_t position,
                           const statement_log_record *record)
{
    const statement_log_message *m = record->message;

    if (m == NULL)
        return log_record_unknown();
    reorder_set_part(reorder, PART_LOG, position);
    return reorder_add_message(reorder, ts, slice_cstr(m->prefix), pb_slice(m->content),
                               m->is_transactional);
}

status collect_messages(struct reorder *r, struct epoch *e, struct txn *reader, hlc_ts to)
{
    TRY_RETURN(inline_log_scan(&e->c, reader, e->c.database_oid, to, take_message, r));
    reorder_set_part(r, PART_VERSIONS, 0);
    return STATUS_OK;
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

/* `older` or `newer` is NULL if the key has no value then. `position` is 0 unless the change is
 * listed. */
static status add_entry(struct collector *x, hlc_ts ts, uint64_t position, slice key,
                        const slice *older, const slice *newer)
{
    struct source_row before = {0}, after = {0};

    if (x->table->epoch->options->is_standby)
        return collector_add_stored(x, ts, key, older, newer);
    x->is_in_order = position != 0;
    reorder_set_part(x->out, x->is_in_order ? PART_LOG : PART_VERSIONS, position);
    arena_reset(x->scratch);
    if (older != NULL)
        TRY_RETURN(decode_old(x->table, x->scratch, key, *older, ts, &before));
    if (newer != NULL)
        TRY_RETURN(source_row_decode(x->table, x->scratch, key, *newer, ts, &after));
    if (changes_primary_key(x->table->desc, &before, &after)) {
        TRY_RETURN(collector_add(x, x->scratch, ts, &before, &(struct source_row){0}));
        before.table = NULL;
    }
    return collector_add(x, x->scratch, ts, &before, &after);
}

/* Add the early changes of the logged keys up to the version `upto`, whose key had the value `older`
 * before. NULL: of all keys. Those that it passes have no version, so they had no value.
 * If `upto` is not logged, *position is that of its change. */
static status add_logged_keys(struct collector *x, struct logged_keys *keys,
                              const struct kv_version *upto, const slice *older, bool *is_logged,
                              uint64_t *position)
{
    const struct logged_key *k;

    for (*is_logged = false;; logged_keys_take(keys)) {
        int order = -1;

        TRY_RETURN(logged_keys_peek(keys, &k));
        if (k == NULL || k->table_oid != x->table->desc->oid)
            return STATUS_OK;
        if (upto != NULL && (order = slice_cmp(k->key, upto->key)) == 0)
            order = (k->ts < upto->ts) - (k->ts > upto->ts);
        if (order > 0)
            return STATUS_OK;
        *is_logged = order == 0 && !k->is_listed;
        *position = order == 0 ? k->position : 0;
        if (!k->is_unchanged && !k->is_listed)
            TRY_RETURN(add_entry(x, k->ts, k->position, k->key, *is_logged ? older : NULL,
                                 k->value.size > 0 ? &k->value : NULL));
    }
}

status collect_unstored(struct reorder *r, struct source_table *t, struct logged_keys *keys)
{
    SCOPED(collector) struct collector x;

    collector_init(&x, r, t);
    TRY_RETURN(add_logged_keys(&x, keys, NULL, NULL, &(bool){false}, &(uint64_t){0}));
    reorder_set_part(r, PART_VERSIONS, 0);
    return STATUS_OK;
}

struct version_scan {
    struct collector   *x;
    struct logged_keys *logged;
    /* The version that waits for its predecessor. It has no timestamp if there is none. */
    struct buf          key, value;
    hlc_ts              ts;
    bool                is_deleted;
};

static status add_newer(struct version_scan *s, const slice *older)
{
    slice    key = buf_slice(&s->key), value = buf_slice(&s->value);
    bool     is_logged = false;
    uint64_t position = 0;

    if (s->ts == 0 || s->ts > reorder_end(s->x->out))
        return STATUS_OK;
    if (s->logged != NULL)
        TRY_RETURN(add_logged_keys(s->x, s->logged, &(struct kv_version){key, .ts = s->ts}, older,
                                   &is_logged, &position));
    return is_logged ? STATUS_OK
                     : add_entry(s->x, s->ts, position, key, older, s->is_deleted ? NULL : &value);
}

static status take_version(void *scan, const struct kv_version *v)
{
    struct version_scan *s = scan;
    bool                 is_older = !v->is_tombstone && slice_eq(v->key, buf_slice(&s->key));

    TRY_RETURN(add_newer(s, is_older ? &v->value : NULL));
    s->ts = v->is_base ? 0 : v->ts;
    s->is_deleted = v->is_tombstone;
    buf_set(&s->key, v->key);
    buf_set(&s->value, v->is_base ? SLICE_EMPTY : v->value);
    TRY_RETURN(mem_account_check(s->value.account));
    return sql_maybe_yield(&s->x->table->epoch->c);
}

status collect_versions(struct reorder *r, struct source_table *t, struct txn *reader,
                        struct kv_span span, hlc_ts to, struct logged_keys *logged)
{
    SCOPED(collector) struct collector x;
    struct buf empty = {.heap = arena_heap(t->epoch->arena), .account = t->epoch->c.account};
    struct version_scan s = {&x, logged, empty, .value = empty};
    status              st;

    collector_init(&x, r, t);
    st = txn_scan_versions(reader, &span, 1, MIN(to, reorder_end(r)), take_version, &s);
    if (st_ok(st))
        st = add_newer(&s, NULL);
    reorder_set_part(r, PART_VERSIONS, 0);
    buf_deinit(&s.key);
    buf_deinit(&s.value);
    return st;
}
