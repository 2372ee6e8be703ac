/* An external merge sort for each index. Entries gather in memory. When they exceed the budget,
 * those of each index are sorted and become a tape in a temporary file. A *flush* merges the tapes
 * and the rest, and writes the result: as SSTables if it can (txn/bulk/load.h), else key by key.
 *
 * The value of an entry is followed by its row's tag. Sorting and merging are stable, so of two
 * equal keys the second is the duplicate. The duplicate of the earliest row is reported. */
#include "sql/exec/modify/bulk_load.h"

#include "base/assert.h"
#include "base/sort.h"
#include "base/tournament.h"
#include "sql/exec/flat_row.h"
#include "sql/exec/spill.h"
#include "sql/table/entry_batch.h"
#include "sql/table/large_values.h"
#include "sql/table/table_build.h"
#include "sql/table/table_load.h"
#include "txn/knobs.h"
#include "txn/bulk/load.h"

enum {
    TAG_SIZE = 8,
    TAPE_HEADER_SIZE = FLAT_SIZE_BYTES + 4, /* then the key's size, the key and the value */
    SPILL_SIZE_MIN = 1 << 20,               /* when memory is short */
    ROW_IDS_CLAIMED = 1 << 18,
    YIELD_EVERY = 64,
};

struct load_index {
    struct txn_duplicate_handler on_duplicate;
    struct load_table           *owner;
    size_t                       position; /* in the layout; its index count: the large values */
    slice                        prefix;
    bool                         is_unique;
    struct entry_batch           batch;
    struct spill_tape          **tapes; /* oldest first */
    size_t                       tape_count, tape_capacity;
    struct buf                   first, last; /* bounds of the sorted keys; empty: there are none */
    uint64_t                     size;        /* of the entries since the last flush */
};

struct load_table {
    struct entry_sink    sink;
    struct bulk_load    *load;
    struct write_target *target;
    struct table        *table;
    uint64_t             tag; /* of the current row */
    uint32_t             row_ids_left;
    size_t               index_count;
    struct load_index    indexes[];
};

struct bulk_load {
    struct op          *op;
    struct sql_context *c;
    struct arena       *entries; /* of all batches */
    size_t              size, size_max;
    struct spill_file  *file; /* NULL: there are no tapes */
    size_t              spill_count;
    struct load_table **tables;
    size_t              table_count, table_capacity;
    bool                only_checks; /* the statement will fail */
    bool                has_failed;  /* in a spill or a flush */
    struct {
        struct load_index *index; /* NULL: none was found */
        uint64_t           tag;
        struct buf         key, value;
    } duplicate;
};

/* ---- duplicates ---- */

/* The indexes of one row are checked in the order of the layout. */
static bool precedes_duplicate(const struct load_index *x, uint64_t tag)
{
    const struct bulk_load *l = x->owner->load;
    uint64_t                row = tag >> TAG_LINE_SHIFT, known = l->duplicate.tag >> TAG_LINE_SHIFT;

    return l->duplicate.index == NULL || row < known ||
           (row == known && x->position < l->duplicate.index->position);
}

/* Returns OK, because an earlier row may have a duplicate among the later keys. */
static status note_duplicate(struct txn_duplicate_handler *h, slice key, slice value, uint64_t tag)
{
    struct load_index *x = CONTAINER_OF(h, struct load_index, on_duplicate);
    struct bulk_load  *l = x->owner->load;

    if (!precedes_duplicate(x, tag))
        return STATUS_OK;
    l->only_checks = true;
    l->duplicate.index = x;
    l->duplicate.tag = tag;
    buf_set(&l->duplicate.key, key);
    buf_set(&l->duplicate.value, value);
    return STATUS_OK;
}

static status duplicate_error(const struct bulk_load *l)
{
    const struct load_index *x = l->duplicate.index;

    return table_duplicate_error(x->owner->table, x->position, buf_slice(&l->duplicate.key),
                                 buf_slice(&l->duplicate.value), l->duplicate.tag);
}

/* ---- sorting and spilling ---- */

static void sort_batch(struct load_index *x)
{
    slice key, value;

    if (x->batch.count == 0)
        return;
    entry_batch_sort(&x->batch, x->owner->load->c->env);
    (void)entry_batch_get(&x->batch, 0, &key, &value);
    if (x->first.size == 0 || slice_cmp(key, buf_slice(&x->first)) < 0)
        buf_set(&x->first, key);
    (void)entry_batch_get(&x->batch, x->batch.count - 1, &key, &value);
    if (slice_cmp(key, buf_slice(&x->last)) > 0)
        buf_set(&x->last, key);
}

static void empty_batches(struct bulk_load *l)
{
    arena_free(l->entries);
    l->entries = arena_new(env_heap(l->c->env), &l->op->x->account);
    l->size = 0;
    for (struct load_table **t = l->tables; t < l->tables + l->table_count; t++)
        for (struct load_index *x = (*t)->indexes; x < (*t)->indexes + (*t)->index_count; x++)
            x->batch = (struct entry_batch){.arena = l->entries, .prefix_size = x->prefix.size};
}

static status spill_batch(struct bulk_load *l, struct load_index *x)
{
    struct spill_tape *tape = spill_tape_new(l->file, NULL);

    sort_batch(x);
    ARENA_GROW(l->op->x->arena, x->tapes, x->tape_count, x->tape_capacity);
    x->tapes[x->tape_count++] = tape;
    for (size_t i = 0; i < x->batch.count; i++) {
        slice  key, value;
        size_t size;
        char  *to;

        (void)entry_batch_get(&x->batch, i, &key, &value);
        size = TAPE_HEADER_SIZE + key.size + value.size;
        to = spill_begin_row(tape, size);
        put_u32le(to, (uint32_t)(size - FLAT_SIZE_BYTES));
        put_u32le(to + FLAT_SIZE_BYTES, (uint32_t)key.size);
        memcpy(to + TAPE_HEADER_SIZE, key.data, key.size);
        memcpy(to + TAPE_HEADER_SIZE + key.size, value.data, value.size);
        TRY_RETURN(spill_end_row(tape, size));
        if (i % YIELD_EVERY == 0)
            TRY_RETURN(sql_maybe_yield(l->c));
    }
    return spill_finish(tape);
}

static status spill_batches(struct bulk_load *l)
{
    if (l->file == NULL)
        TRY_RETURN(spill_open(l->op, &l->file));
    for (struct load_table **t = l->tables; t < l->tables + l->table_count; t++)
        for (struct load_index *x = (*t)->indexes; x < (*t)->indexes + (*t)->index_count; x++)
            if (x->batch.count > 0)
                TRY_RETURN(spill_batch(l, x));
    l->spill_count++;
    empty_batches(l);
    return STATUS_OK;
}

/* ---- merging ---- */

struct merge_input {
    slice                key, value; /* the key is empty after the last entry */
    struct spill_reader *reader;     /* NULL: the batch */
    struct arena        *scratch;
    size_t               next; /* in the batch */
};

struct merge {
    const struct load_index *index;
    struct merge_input      *inputs; /* oldest first */
    struct tournament        tournament;
};

static status advance(const struct merge *m, struct merge_input *in)
{
    slice  row;
    status st;

    in->key = SLICE_EMPTY;
    if (in->reader == NULL) {
        if (in->next < m->index->batch.count)
            (void)entry_batch_get(&m->index->batch, in->next++, &in->key, &in->value);
        return STATUS_OK;
    }
    st = spill_read_flat(in->reader, in->scratch, &row);
    if (!st_ok(st))
        return st == STATUS_NO_DATA ? STATUS_OK : st;
    in->key = slice_make(row.data + TAPE_HEADER_SIZE, get_u32le(row.data + FLAT_SIZE_BYTES));
    in->value = slice_from(row, TAPE_HEADER_SIZE + in->key.size);
    return STATUS_OK;
}

static uint64_t lead_of(const struct merge *m, const struct merge_input *in)
{
    return in->key.size > 0 ? entry_batch_lead(&m->index->batch, in->key) : UINT64_MAX;
}

static bool is_before(const void *merge, size_t x, size_t y)
{
    const struct merge_input *inputs = ((const struct merge *)merge)->inputs;
    int                       order;

    if (inputs[x].key.size == 0 || inputs[y].key.size == 0)
        return inputs[x].key.size > 0;
    order = slice_cmp(inputs[x].key, inputs[y].key);
    return order != 0 ? order < 0 : x < y;
}

static status merge_open(struct merge *m)
{
    const struct load_index *x = m->index;
    const struct bulk_load  *l = x->owner->load;
    size_t                   count = x->tape_count + 1;

    m->inputs = ARENA_ARRAY(l->entries, struct merge_input, count);
    m->tournament = tournament_make(ARENA_ARRAY(l->entries, struct player, count), count);
    for (size_t i = 0; i < count; i++) {
        struct merge_input *in = &m->inputs[i];

        if (i < x->tape_count) {
            in->scratch = arena_new(env_heap(l->c->env), &l->op->x->account);
            TRY_RETURN(spill_read_open(x->tapes[i], true, &in->reader));
        }
        TRY_RETURN(advance(m, in));
        tournament_enter(m->tournament, (struct player){lead_of(m, in), i}, is_before, m);
    }
    return STATUS_OK;
}

/* The input that has the least entry. */
static struct merge_input *merge_least(const struct merge *m)
{
    return &m->inputs[tournament_winner(m->tournament)];
}

static status merge_next(const struct merge *m)
{
    struct merge_input *in = merge_least(m);

    TRY_RETURN(advance(m, in));
    tournament_replay(m->tournament, lead_of(m, in), is_before, m);
    return STATUS_OK;
}

static void merge_close(struct merge *m)
{
    for (size_t i = 0; i < m->index->tape_count; i++) {
        spill_read_close(m->inputs[i].reader);
        arena_free(m->inputs[i].scratch);
    }
}

/* ---- flushing ---- */

/* `direct` is NULL if the entries are written key by key. In a claimed span, a statement that fails
 * need not write them at all. */
static status write_merged(struct load_index *x, const struct merge *m, bool is_claimed,
                           struct txn_load *direct)
{
    struct bulk_load      *l = x->owner->load;
    SCOPED(buf) struct buf previous = {.heap = env_heap(l->c->env)};
    bool                   checks = x->is_unique;

    for (size_t count = 0; merge_least(m)->key.size > 0; count++) {
        const struct merge_input *in = merge_least(m);
        slice    key = in->key, value = slice_make(in->value.data, in->value.size - TAG_SIZE);
        uint64_t tag = get_u64le(value.data + value.size);

        x->on_duplicate.tag = tag;
        if (checks && slice_eq(key, buf_slice(&previous)))
            TRY_RETURN(note_duplicate(&x->on_duplicate, key, value, tag));
        else if (direct != NULL && !l->only_checks)
            TRY_RETURN(txn_load_add(direct, key, value));
        else if (is_claimed && !l->only_checks)
            TRY_RETURN(txn_write_covered(l->c->txn, key, value));
        else if (!is_claimed && precedes_duplicate(x, tag))
            TRY_RETURN(
                table_write_entry(x->owner->table, x->position, key, value, &x->on_duplicate));
        if (checks)
            buf_set(&previous, key);
        TRY_RETURN(merge_next(m));
        if (count % YIELD_EVERY == 0)
            TRY_RETURN(sql_maybe_yield(l->c));
    }
    return STATUS_OK;
}

/* The locks of its rows cover the entries of an index that is not unique. */
static status flush_index(struct load_index *x, bool *is_direct)
{
    struct bulk_load *l = x->owner->load;
    struct merge      m = {.index = x};
    struct txn_load  *direct = NULL;
    status            st;

    if (x->size == 0 || (l->only_checks && !x->is_unique))
        return STATUS_OK;
    if (*is_direct && x->is_unique)
        TRY_RETURN(
            txn_claim_empty_span(l->c->txn, buf_slice(&x->first), buf_slice(&x->last), is_direct));
    if (*is_direct && !l->only_checks)
        TRY_RETURN(txn_load_open(l->c->txn, &direct));
    txn_defer_begin(l->c->txn);
    st = merge_open(&m);
    if (st_ok(st))
        st = write_merged(x, &m, *is_direct, direct);
    merge_close(&m);
    return txn_defer_end(l->c->txn, txn_load_close(direct, st));
}

/* A claimed span also blocks the keys between those of the load. Row ids have no such gaps. */
static bool claims_would_block(const struct load_table *t)
{
    for (size_t i = table_layout_of(t->table)->desc->has_row_id; i < t->index_count; i++) {
        const struct load_index *x = &t->indexes[i];

        if (x->size > 0 && x->is_unique &&
            !txn_span_lock_is_cheap(t->load->c->txn, buf_slice(&x->first)))
            return true;
    }
    return false;
}

/* Small SSTables are not worth their syncs. If they overlap existing entries, they also fill level
 * 0, so such a load must be as large as a memtable. So must a load that would block others. */
static status is_worth_sstables(const struct load_table *t, bool *is_worth)
{
    enum { OVERLAP_FACTOR = 8 };
    uint64_t size = 0;
    bool     overlaps = false;

    for (size_t i = 0; i < t->index_count; i++)
        size += t->indexes[i].size;
    *is_worth = KNOB_REACHED(size, LOAD_DIRECT_SIZE_MIN);
    if (!*is_worth || size / OVERLAP_FACTOR >= KNOB(LOAD_DIRECT_SIZE_MIN))
        return STATUS_OK;
    if (claims_would_block(t)) {
        *is_worth = false;
        return STATUS_OK;
    }
    for (const struct load_index *x = t->indexes + 1; x < t->indexes + t->index_count && !overlaps;
         x++)
        if (x->size > 0)
            TRY_RETURN(txn_span_has_rows(t->load->c->txn, buf_slice(&x->first), buf_slice(&x->last),
                                         &overlaps));
    *is_worth = !overlaps;
    return STATUS_OK;
}

/* If the rows are written key by key, so are their entries: the transaction may still be small. */
static status flush_table(struct load_table *t)
{
    bool is_direct;

    for (size_t i = 0; i < t->index_count; i++)
        sort_batch(&t->indexes[i]);
    TRY_RETURN(is_worth_sstables(t, &is_direct));
    TRY_RETURN(flush_index(&t->indexes[0], &is_direct));
    for (size_t i = 1; i < t->index_count; i++)
        TRY_RETURN(flush_index(&t->indexes[i], &(bool){is_direct}));
    for (struct load_index *x = t->indexes; x < t->indexes + t->index_count; x++) {
        x->size = x->tape_count = 0;
        buf_reset(&x->first);
        buf_reset(&x->last);
    }
    return STATUS_OK;
}

static int compare_tables(const void *a, const void *b, UNUSED void *ctx)
{
    const struct load_table *const *x = a, *const *y = b;

    return slice_cmp((*x)->indexes->prefix, (*y)->indexes->prefix);
}

/* All loads lock their keys in one order, so that their flushes do not deadlock. */
static status flush(struct bulk_load *l)
{
    sort_stable(env_heap(l->c->env), l->tables, l->table_count, sizeof *l->tables, compare_tables,
                NULL);
    for (size_t i = 0; i < l->table_count; i++)
        TRY_RETURN(flush_table(l->tables[i]));
    spill_close(l->file);
    l->file = NULL;
    l->spill_count = 0;
    empty_batches(l);
    return l->duplicate.index != NULL ? duplicate_error(l) : STATUS_OK;
}

/* ---- gathering ---- */

struct bulk_load *bulk_load_new(struct op *op)
{
    struct bulk_load *l = ARENA_NEW(op->x->arena, struct bulk_load);

    l->op = op;
    l->c = op->x->c;
    l->size_max = table_chunk_size(l->c) / 2;
    buf_init(&l->duplicate.key, env_heap(l->c->env));
    buf_init(&l->duplicate.value, env_heap(l->c->env));
    empty_batches(l);
    return l;
}

static status add_entry(struct entry_sink *sink, size_t index, slice key, struct buf *value)
{
    struct load_table *t = CONTAINER_OF(sink, struct load_table, sink);
    struct load_index *x = &t->indexes[index];

    TRY_RETURN(txn_check_write(t->load->c->txn, key, buf_slice(value)));
    buf_put_u64le(value, t->tag);
    t->load->size += entry_batch_add(&x->batch, key, buf_slice(value), false);
    x->size += key.size + value->size;
    return STATUS_OK;
}

static struct load_table *add_table(struct bulk_load *l, struct write_target *target)
{
    struct table              *table = write_target_table(target);
    const struct table_layout *layout = table_layout_of(table);
    size_t                     count = layout->index_count + (layout->large_column_count > 0);
    struct load_table *t = arena_zalloc(l->op->x->arena, 1, sizeof *t + count * sizeof *t->indexes);

    *t = (struct load_table){{add_entry}, l, target, table, .index_count = count};
    for (size_t i = 0; i < count; i++) {
        const struct index_layout *ix = i < layout->index_count ? &layout->indexes[i] : NULL;
        slice prefix = ix != NULL ? ix->prefix : large_values_prefix(layout, l->op->x->arena);

        t->indexes[i] =
            (struct load_index){.on_duplicate.object = note_duplicate,
                                .owner = t,
                                .position = i,
                                .prefix = prefix,
                                .is_unique = i == 0 || (ix != NULL && ix->desc->unique),
                                .batch = {.arena = l->entries, .prefix_size = prefix.size}};
        buf_init(&t->indexes[i].first, env_heap(l->c->env));
        buf_init(&t->indexes[i].last, env_heap(l->c->env));
    }
    ARENA_GROW(l->op->x->arena, l->tables, l->table_count, l->table_capacity);
    return l->tables[l->table_count++] = t;
}

/* A row id cannot be replaced once the row's entries are sorted, so it is claimed in advance. */
status bulk_load_prepare(struct bulk_load *l, struct write_target *target,
                         struct load_table **table, bool *is_ready)
{
    struct load_table *t = *table;

    *is_ready =
        t != NULL || (!KNOB_REACHED(l->table_count, LOAD_TABLES_MAX) &&
                      write_is_unobserved(target) && table_suits_load(write_target_table(target)));
    if (!*is_ready)
        return STATUS_OK;
    if (t == NULL)
        t = *table = add_table(l, target);
    if (t->row_ids_left > 0 || !table_layout_of(t->table)->desc->has_row_id)
        return STATUS_OK;
    t->row_ids_left = ROW_IDS_CLAIMED;
    return table_claim_row_ids(t->table, ROW_IDS_CLAIMED, is_ready);
}

/* Row ids ascend, so no later entry falls between these, and tapes would only copy them. */
static bool is_finished_run(const struct bulk_load *l)
{
    const struct load_table   *t = l->tables[0];
    const struct table_layout *layout = table_layout_of(t->table);

    return l->table_count == 1 && layout->desc->has_row_id && layout->index_count == 1 &&
           KNOB_REACHED(l->size / 4, LOAD_DIRECT_SIZE_MIN);
}

/* A load must not fail at temp_file_limit, which PostgreSQL does not apply to inserts. */
static status free_memory(struct bulk_load *l)
{
    bool   may_spill = l->c->temp.dir != NULL && l->c->temp.size_max == 0 && !is_finished_run(l);
    status st =
        may_spill && !KNOB_REACHED(l->spill_count, LOAD_SPILLS_MAX) ? spill_batches(l) : flush(l);

    l->has_failed = !st_ok(st);
    return st;
}

status bulk_load_insert(struct load_table *t, struct table_row *row, uint64_t tag)
{
    struct bulk_load *l = t->load;

    t->tag = tag;
    t->row_ids_left -= t->row_ids_left > 0;
    TRY_RETURN(write_insert_to(t->target, row, &t->sink));
    if (l->size >= l->size_max || KNOB_REACHED(l->size, LOAD_BATCH_SIZE) ||
        (l->size >= SPILL_SIZE_MIN && txn_memory_is_short(l->c->txn)))
        return free_memory(l);
    return STATUS_OK;
}

/* Whether the input has caused the error, and not a cancel, a conflict or a lack of resources. */
static bool is_about_input(status st)
{
    return is_row_error(st) || status_code(st) == ST_LIMIT_EXCEEDED;
}

status bulk_load_finish(struct bulk_load *l, status st)
{
    status earlier = STATUS_OK;

    l->only_checks = !st_ok(st);
    if (!l->has_failed && (st_ok(st) || is_about_input(st)))
        earlier = flush(l);
    spill_close(l->file);
    arena_free(l->entries);
    for (struct load_table **t = l->tables; t < l->tables + l->table_count; t++) {
        for (struct load_index *x = (*t)->indexes; x < (*t)->indexes + (*t)->index_count; x++) {
            buf_deinit(&x->first);
            buf_deinit(&x->last);
        }
    }
    buf_deinit(&l->duplicate.key);
    buf_deinit(&l->duplicate.value);
    if (st_ok(earlier))
        return st;
    st_clear(st);
    return earlier;
}
