/* The two sides are merged by key. But a row's key bytes may differ in the new storage, because of
 * a new row id, a shard or a wider type. Such unmatched rows are sorted by identity, old rows
 * first, and paired afterwards. */
#include "sql/statement/storage_diff.h"

#include "env/env.h"
#include "range/keys.h"
#include "sql/catalog/primary_key.h"
#include "sql/exec/sorted_set.h"

enum { IDENTITY, IS_NEXT, IMAGE, PAYLOAD, COLUMN_COUNT };

struct side {
    const struct diff_side *of;
    struct txn_cursor      *cursor; /* NULL after the last row */
    slice                   key, value;
};

struct run {
    const struct storage_diff *d;
    struct arena              *scratch;
    struct side                old, next;
    struct sorted_set         *unmatched;
    /* Equal old rows that are not yet paired with new ones. */
    struct arena              *waiting_arena;
    slice                      waiting_identity;
    struct diff_row            waiting;
    size_t                     waiting_count;
};

status rows_layout_new(struct sql_context *c, struct arena *a, const struct table_desc *t,
                       const struct table_layout **out)
{
    struct table_desc *bare = ARENA_NEW(a, struct table_desc);

    *bare = *t;
    bare->index_count = 1;
    bare->constraint_count = 0;
    return table_layout_new(c, a, bare, out);
}

struct kv_span rows_span(struct arena *a, const struct table_desc *t)
{
    SCOPED(buf) struct buf prefix = {.heap = arena_heap(a)};

    key_append_index(&prefix, t->storage_id, t->indexes[0].key_id);
    return (struct kv_span){arena_copy(a, buf_slice(&prefix)),
                            key_prefix_end(a, buf_slice(&prefix))};
}

/* ---- unmatched rows ---- */

static status add_unmatched(struct run *r, bool is_next, struct diff_row row)
{
    SCOPED(buf) struct buf identity = {.heap = arena_heap(r->scratch)};

    r->d->identify(r->d->ctx, is_next, row.image, &identity);
    return sorted_set_add(r->unmatched,
                          (datum[]){{.s = identity.size > 0 ? buf_slice(&identity) : row.image},
                                    {.b = is_next},
                                    {.s = identity.size > 0 ? row.image : SLICE_EMPTY},
                                    {.s = row.payload}},
                          (bool[COLUMN_COUNT]){false});
}

static status emit(struct run *r, struct diff_row before, struct diff_row after)
{
    if (!slice_eq(before.image, after.image))
        TRY_RETURN(r->d->emit(r->d->ctx, r->scratch, before, after));
    arena_reset(r->scratch);
    return sql_maybe_yield(r->d->c);
}

static status emit_waiting(struct run *r)
{
    for (; r->waiting_count > 0; r->waiting_count--)
        TRY_RETURN(emit(r, r->waiting, (struct diff_row){0}));
    return STATUS_OK;
}

static status take_unmatched(struct run *r, const datum *values)
{
    slice           identity = values[IDENTITY].s;
    struct diff_row row = {values[IMAGE].s.size > 0 ? values[IMAGE].s : identity,
                           values[PAYLOAD].s};
    bool is_next = values[IS_NEXT].b;

    if (!slice_eq(identity, r->waiting_identity) ||
        (!is_next && !slice_eq(row.image, r->waiting.image)))
        TRY_RETURN(emit_waiting(r));
    if (is_next) {
        struct diff_row before = r->waiting_count > 0 ? r->waiting : (struct diff_row){0};

        r->waiting_count -= r->waiting_count > 0;
        return emit(r, before, row);
    }
    if (r->waiting_count++ > 0)
        return sql_maybe_yield(r->d->c);
    arena_reset(r->waiting_arena);
    TRY_RETURN(arena_try_copy(r->waiting_arena, identity, &r->waiting_identity));
    TRY_RETURN(arena_try_copy(r->waiting_arena, row.payload, &r->waiting.payload));
    return arena_try_copy(r->waiting_arena, row.image, &r->waiting.image);
}

static status pair_unmatched(struct run *r)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(r->scratch), r->d->c->account);
    datum                       values[COLUMN_COUNT];
    bool                        nulls[COLUMN_COUNT];
    status                      st;

    while (st_ok(st = sorted_set_next(r->unmatched, a, values, nulls))) {
        TRY_RETURN(take_unmatched(r, values));
        arena_reset(a);
    }
    return st == STATUS_NO_DATA ? emit_waiting(r) : st;
}

/* ---- merging ---- */

static status side_next(struct side *s)
{
    status st = txn_cursor_next(s->cursor, &s->key, &s->value);

    if (st != STATUS_NO_DATA)
        return st;
    txn_cursor_close(s->cursor);
    s->cursor = NULL;
    return STATUS_OK;
}

static status side_open(struct side *s)
{
    struct txn_scan scan = {.start = s->of->rows.start, .end = s->of->rows.end};

    if (s->of->table == NULL)
        return STATUS_OK;
    TRY_RETURN(txn_scan_open(s->of->txn, &scan, &s->cursor));
    return side_next(s);
}

static status side_take(struct run *r, struct side *s, struct diff_row *row)
{
    TRY_RETURN(r->d->show(r->d->ctx, s == &r->next, r->scratch, s->key, s->value, row));
    return side_next(s);
}

bool have_same_key_columns(const struct table_desc *a, const struct table_desc *b)
{
    const struct index_desc *p = identifying_index(a), *q = identifying_index(b);
    bool                     same = p->part_count == q->part_count;

    for (size_t i = 0; same && i < p->part_count; i++)
        same = p->parts[i].column == q->parts[i].column;
    return same;
}

/* Whether equal key bytes identify the same row. */
static bool have_same_key(const struct table_desc *a, const struct table_desc *b)
{
    const struct index_desc *p = identifying_index(a), *q = identifying_index(b);
    bool same = p == a->indexes && q == b->indexes && have_same_key_columns(a, b) &&
                p->shard_count == q->shard_count && a->region_column == b->region_column;

    for (size_t i = 0; same && i < p->part_count; i++)
        same = p->parts[i].type == q->parts[i].type;
    return same;
}

static int side_order(const struct side *old, const struct side *next)
{
    if (old->cursor == NULL || next->cursor == NULL)
        return old->cursor != NULL ? -1 : 1;
    return have_same_key(old->of->table, next->of->table)
               ? slice_cmp(slice_from(old->key, old->of->rows.start.size),
                           slice_from(next->key, next->of->rows.start.size))
               : -1;
}

static status merge_sides(struct run *r)
{
    const struct table_desc *old = r->d->old.table;
    bool                     may_be_unmatched;

    TRY_RETURN(side_open(&r->old));
    TRY_RETURN(side_open(&r->next));
    may_be_unmatched = r->old.cursor != NULL && r->next.cursor != NULL &&
                       (old->has_row_id || !have_same_key(old, r->d->next.table));
    while (r->old.cursor != NULL || r->next.cursor != NULL) {
        int             order = side_order(&r->old, &r->next);
        struct diff_row before = {0}, after = {0};

        arena_reset(r->scratch);
        TRY_RETURN(sql_maybe_yield(r->d->c));
        if (order <= 0)
            TRY_RETURN(side_take(r, &r->old, &before));
        if (order >= 0)
            TRY_RETURN(side_take(r, &r->next, &after));
        if (may_be_unmatched && order != 0 && before.image.size + after.image.size > 0)
            TRY_RETURN(add_unmatched(r, order > 0, order > 0 ? after : before));
        else
            TRY_RETURN(emit(r, before, after));
    }
    return pair_unmatched(r);
}

status storage_diff_run(const struct storage_diff *d)
{
    static const uint32_t       types[COLUMN_COUNT] = {OID_BYTEA, OID_BOOL, OID_BYTEA, OID_BYTEA};
    SCOPED(arena) struct arena *scratch = arena_new(env_heap(d->c->env), d->c->account);
    SCOPED(arena) struct arena *waiting = arena_new(env_heap(d->c->env), d->c->account);
    struct run                  r = {.d = d,
                                     .scratch = scratch,
                                     .old.of = &d->old,
                                     .next.of = &d->next,
                                     .unmatched = sorted_set_open(d->c, types, COLUMN_COUNT, PAYLOAD),
                                     .waiting_arena = waiting};
    status                      st = merge_sides(&r);

    sorted_set_free(r.unmatched);
    txn_cursor_close(r.old.cursor);
    txn_cursor_close(r.next.cursor);
    return st;
}
