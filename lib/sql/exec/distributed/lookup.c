#include "sql/exec/distributed/lookup.h"

#include "env/env.h"
#include "range/keys.h"
#include "range/span.h"
#include "txn/batch.h"
#include "txn/delegate.h"

enum { KEYS_PER_YIELD = 64 };

struct reader {
    struct sql_context        *c;
    const struct probe_target *target;
    struct remote_leaf        *leaf; /* NULL: the root transaction reads */
    struct txn_cursor         *cursor;
    slice                      point; /* the key that the transaction reads next; or empty */
    struct arena              *scratch;
    struct table_row           row;
    struct buf                 rows; /* of the current key */
    uint64_t                   row_total;
};

struct kv_span lookup_span(const struct probe_target *t, slice key, struct arena *a)
{
    key = arena_copy(a, key);
    if (t->by_row_key || t->table->is_unique)
        return (struct kv_span){key, slice_make(key.data, key.size + 1)}; /* the copy's zero byte */
    return (struct kv_span){key, key_prefix_end(a, key)};
}

/* ---- entries ---- */

static status seek(struct reader *r, struct kv_span span, size_t rows_max)
{
    if (r->leaf != NULL) {
        remote_leaf_seek(r->leaf, span, rows_max);
        return STATUS_OK;
    }
    if (kv_span_is_point(&span)) {
        r->point = span.start;
        return STATUS_OK;
    }
    return txn_scan_open(r->c->txn,
                         &(struct txn_scan){.start = span.start,
                                            .end = span.end,
                                            .limit_hint = r->target->wants_one},
                         &r->cursor);
}

static status next_entry(struct reader *r, slice *key, slice *value)
{
    bool found = false;

    if (r->leaf != NULL)
        return remote_leaf_next(r->leaf, key, value);
    if (r->cursor != NULL)
        return txn_cursor_next(r->cursor, key, value);
    *key = r->point;
    r->point = SLICE_EMPTY;
    if (key->size > 0)
        TRY_RETURN(txn_get(r->c->txn, *key, r->scratch, value, &found));
    return found ? STATUS_OK : STATUS_NO_DATA;
}

/* The values may be on a third node. The task fails, and the gateway runs it. */
static status leave_to_gateway(UNUSED struct large_source *s, UNUSED struct large_read *reads,
                               UNUSED size_t count, UNUSED struct arena *a)
{
    return status_new(ST_FEATURE_NOT_SUPPORTED,
                      "a lookup on another node cannot read large values");
}

static status pack_entry(struct reader *r, slice key, slice value)
{
    const struct fragment_table *t = r->target->table;
    const struct index_layout   *ix = r->target->by_row_key ? &t->layout->indexes[0] : t->index;
    struct large_txn_source      own = large_source_of_txn(r->c->txn);

    if (r->target->is_raw) {
        buf_append_slice(&r->rows, value);
        return STATUS_OK;
    }
    TRY_RETURN(table_decode_entry(t->layout, ix, r->scratch, key, value, t->wanted, &r->row));
    TRY_RETURN(large_values_fetch(
        t->layout, r->leaf != NULL ? &(struct large_source){leave_to_gateway} : &own.source,
        r->scratch, t->wanted, &r->row));
    if (t->reads_row && !r->target->by_row_key) {
        buf_put_sized(&r->rows, r->row.key);
        return STATUS_OK;
    }
    for (size_t i = 0; i < t->column_count; i++) {
        size_t at = (size_t)t->columns[i] - 1;

        value_pack(t->layout->types[at], r->row.values[at], r->row.nulls[at], &r->rows);
    }
    return STATUS_OK;
}

/* ---- answers ---- */

static status answer_span(struct reader *r, struct kv_span span, size_t rows_max, struct buf *found)
{
    uint64_t count = 0;
    slice    key, value, rest = SLICE_EMPTY;
    status   st;

    buf_reset(&r->rows);
    TRY_RETURN(seek(r, span, r->target->wants_one ? 1 : rows_max + 1));
    while (st_ok(st = next_entry(r, &key, &value))) {
        if (count == rows_max || r->rows.size >= FOUND_SIZE_MAX) {
            rest = key;
            break;
        }
        TRY_RETURN(pack_entry(r, key, value));
        count++;
        if (r->target->wants_one)
            break;
    }
    if (st != STATUS_NO_DATA)
        TRY_RETURN(st);
    else if (r->leaf != NULL)
        rest = remote_leaf_moved_at(r->leaf);
    if (count == 0 && slice_eq(rest, span.start))
        found_put_moved(found);
    else
        found_put(found, (struct packed_rows){buf_slice(&r->rows), count}, rest);
    r->row_total += count;
    return STATUS_OK;
}

static status answer_key(struct reader *r, slice key, slice from, struct buf *found)
{
    struct kv_span span;
    status         st;

    arena_reset(r->scratch);
    span = lookup_span(r->target, key, r->scratch);
    if (from.size > 0)
        span.start = from;
    if (key.size == 0 || !slice_starts_with(span.start, key) ||
        slice_cmp(span.start, span.end) >= 0)
        return status_new(ST_PROTOCOL_VIOLATION, "malformed lookup from another node");
    st = answer_span(r, span, from.size > 0 ? PROBES_MAX : MATCHES_FIRST_MAX, found);
    txn_cursor_close(r->cursor);
    r->cursor = NULL;
    r->point = SLICE_EMPTY;
    return st;
}

static status answer_keys(struct reader *r, const struct lookups *q, struct buf *found)
{
    slice keys = q->keys, key;

    for (size_t i = 1;
         r->row_total < FOUND_ROWS_MAX && found->size < FOUND_SIZE_MAX && take_sized(&keys, &key);
         i++) {
        TRY_RETURN(answer_key(r, key, q->from, found));
        if (i % KEYS_PER_YIELD == 0)
            TRY_RETURN(sql_maybe_yield(r->c));
    }
    return mem_account_check(found->account);
}

static status answer(struct sql_context *c, struct remote_leaf *d, const struct lookups *q,
                     struct buf *found)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), found->account);
    SCOPED(arena) struct arena *scratch = arena_new(env_heap(c->env), found->account);
    struct reader               r = {.c = c, .target = q->target, .leaf = d, .scratch = scratch};
    status                      st;

    table_row_init(q->target->table->layout, a, &r.row);
    buf_init_in(&r.rows, a);
    st = answer_keys(&r, q, found);
    buf_deinit(&r.rows);
    return st;
}

static void expect_keys(struct txn *txn, const struct lookups *q, struct heap *heap)
{
    const struct fragment_table *t = q->target->table;
    SCOPED(arena) struct arena  *a = arena_new(heap, NULL);
    slice                        keys = q->keys, key;

    if (!txn_is_remote_prefix(txn,
                              (q->target->by_row_key ? &t->layout->indexes[0] : t->index)->prefix))
        return;
    txn_expect_list(txn);
    while (take_sized(&keys, &key)) {
        struct kv_span span = lookup_span(q->target, key, a);

        if (kv_span_is_point(&span))
            txn_expect_get(txn, key);
        else
            txn_expect_scan(txn, span.start, span.end);
    }
}

status lookups_read(struct sql_context *c, const struct lookups *q, struct buf *found)
{
    if (q->from.size == 0)
        expect_keys(c->txn, q, env_heap(c->env));
    return answer(c, NULL, q, found);
}

status lookups_read_as_leaf(struct sql_context *c, struct remote_leaf *d, const struct lookups *q,
                            struct buf *found)
{
    return answer(c, d, q, found);
}
