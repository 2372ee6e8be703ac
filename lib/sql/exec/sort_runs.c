/* Runs are merged with a tournament tree over their first rows. Ties go to the earlier run, so the
 * sort stays stable. Either all runs are in memory, or all are in the file. */
#include "sql/exec/sort_runs.h"

#include "base/assert.h"
#include "base/tournament.h"
#include "sql/exec/flat_row.h"

enum { RUN_BLOCK_SIZE = 64 << 10, BATCH_SIZE = 1 << 20, PREFETCH_BYTES = 256 };
/* The number of spilled runs that are merged at a time. Each needs a block and a row in memory. */
enum { FAN_IN_MIN = 32, FAN_IN_MAX = 256 };

struct buffered_block {
    struct buffered_block *next;
    slice                  bytes;
};

struct run {
    struct spill_tape     *tape; /* NULL: it is in memory */
    struct buffered_block *first, *last;
};

struct source {                                          /* of a merge */
    uint64_t                     leads[PREFIX_KEYS_MAX]; /* lead_of() */
    bool                         has_ended, has_values;
    slice                        flat;
    struct kept_row              row; /* if it has values; they point into `flat` */
    /* Of a run in memory. */
    slice                        rest; /* of the block that is read */
    const struct buffered_block *next;
    /* Of a run in the file. */
    struct spill_reader         *reader;
    struct arena                *arena;
};

struct sort_runs {
    struct op         *op;
    struct run_format  format;
    struct arena      *arena;
    struct arena      *buffered; /* blocks */
    struct arena      *merging;  /* sources and tournament */
    struct spill_file *file;     /* NULL: all runs are in memory */
    struct run        *runs;
    size_t             count, capacity;
    size_t             row_size_max;
    struct source     *sources;
    size_t             source_count; /* opened */
    struct tournament  tournament;
};

/* ---- serialized runs ---- */

struct run_format run_format_of(const struct row_shape *shape, const struct plan_key *keys,
                                size_t key_count)
{
    struct run_format f = {.shape = shape, .keys = keys, .key_count = key_count};

    while (f.prefix_count == f.exact_count && f.prefix_count < MIN(key_count, ARRAY_LEN(f.kinds))) {
        f.kinds[f.prefix_count] = prefix_kind_of(&keys[f.prefix_count]);
        f.exact_count += prefix_is_exact(f.kinds[f.prefix_count++]);
    }
    return f;
}

/* The prefix of a key in one word. A null shares its lead with the least or the greatest value. */
static uint64_t lead_of(const struct run_format *f, const struct kept_row *row, size_t key)
{
    struct sort_prefix p = prefix_of(&f->keys[key], f->kinds[key], row);

    return p.rank > 1 ? UINT64_MAX : p.bits;
}

static bool may_be_null(uint64_t lead)
{
    return lead == 0 || lead == UINT64_MAX;
}

static size_t measure_row(const struct run_format *f, const struct kept_row *row)
{
    return flat_row_measure(f->shape, row->values, row->nulls) +
           (f->prefix_count > 1 ? sizeof(uint64_t) : 0);
}

static void write_row(const struct run_format *f, const struct kept_row *row,
                      struct mem_account *account, char *to, size_t size)
{
    flat_row_write(f->shape, f->prefix_count > 0 ? lead_of(f, row, 0) : 0, row->values, row->nulls,
                   account, to, size);
    if (f->prefix_count > 1)
        put_u64le(to + size - sizeof(uint64_t), lead_of(f, row, 1));
}

status run_pack_block(const struct run_format *f, const struct kept_row *rows, size_t count,
                      size_t *at, struct arena *a, struct run_block *out)
{
    size_t size = measure_row(f, &rows[*at]);
    size_t capacity = MAX(size, (size_t)RUN_BLOCK_SIZE);
    void  *block;

    TRY_RETURN(arena_try_alloc(a, capacity, &block));
    *out = (struct run_block){.bytes = slice_make(block, 0), .begins_run = *at == 0};
    while (size <= capacity - out->bytes.size) {
        rows_prefetch(rows, count, *at);
        write_row(f, &rows[*at], arena_account(a), (char *)block + out->bytes.size, size);
        out->bytes.size += size;
        out->row_size_max = MAX(out->row_size_max, size);
        if (++*at == count)
            break;
        size = measure_row(f, &rows[*at]);
    }
    return STATUS_OK;
}

/* ---- adding runs ---- */

struct sort_runs *sort_runs_new(struct op *op, const struct row_shape *shape,
                                const struct plan_key *keys, size_t key_count)
{
    struct heap      *heap = arena_heap(op->arena);
    struct arena     *a = arena_new(heap, &op->x->account);
    struct sort_runs *r = ARENA_NEW(a, struct sort_runs);

    r->op = op;
    r->format = run_format_of(shape, keys, key_count);
    r->arena = a;
    r->buffered = arena_new(heap, &op->x->account);
    r->merging = arena_new(heap, &op->x->account);
    return r;
}

static void close_sources(struct sort_runs *r)
{
    for (size_t i = 0; i < r->source_count; i++) {
        spill_read_close(r->sources[i].reader);
        arena_free(r->sources[i].arena);
    }
    r->source_count = 0;
    arena_reset(r->merging);
}

void sort_runs_free(struct sort_runs *r)
{
    if (r == NULL)
        return;
    close_sources(r);
    spill_close(r->file);
    arena_free(r->merging);
    arena_free(r->buffered);
    arena_free(r->arena);
}

static status end_last_run(const struct sort_runs *r)
{
    return r->file != NULL && r->count > 0 ? spill_finish(r->runs[r->count - 1].tape) : STATUS_OK;
}

static status begin_run(struct sort_runs *r)
{
    TRY_RETURN(end_last_run(r));
    ARENA_GROW(r->arena, r->runs, r->count, r->capacity);
    r->runs[r->count++] =
        (struct run){.tape = r->file != NULL ? spill_tape_new(r->file, r->format.shape) : NULL};
    return STATUS_OK;
}

/* The last run may still grow. */
static status move_to_file(struct sort_runs *r)
{
    TRY_RETURN(spill_open(r->op, &r->file));
    for (size_t i = 0; i < r->count; i++) {
        struct spill_tape *t = spill_tape_new(r->file, r->format.shape);

        for (const struct buffered_block *b = r->runs[i].first; b != NULL; b = b->next) {
            TRY_RETURN(spill_write_flat(t, b->bytes));
            TRY_RETURN(sql_maybe_yield(r->op->x->c));
        }
        r->runs[i] = (struct run){.tape = t};
        if (i + 1 < r->count)
            TRY_RETURN(spill_finish(t));
    }
    arena_free(r->buffered);
    r->buffered = NULL;
    return STATUS_OK;
}

status sort_runs_add(struct sort_runs *r, const struct kept_row *rows, size_t count)
{
    if (r->file == NULL)
        TRY_RETURN(move_to_file(r));
    TRY_RETURN(begin_run(r));

    struct spill_tape *t = r->runs[r->count - 1].tape;

    for (size_t i = 0; i < count; i++) {
        size_t size = measure_row(&r->format, &rows[i]);

        rows_prefetch(rows, count, i);
        write_row(&r->format, &rows[i], &r->op->x->account, spill_begin_row(t, size), size);
        TRY_RETURN(spill_end_row(t, size));
        r->row_size_max = MAX(r->row_size_max, size);
    }
    return spill_finish(t);
}

static status buffer_block(struct sort_runs *r, struct run *run, slice bytes)
{
    struct buffered_block *b = ARENA_NEW(r->buffered, struct buffered_block);
    struct op_stats       *s = &r->op->stats;

    TRY_RETURN(arena_try_copy(r->buffered, bytes, &b->bytes));
    *(run->last != NULL ? &run->last->next : &run->first) = b;
    run->last = b;
    s->memory_bytes = MAX(s->memory_bytes, arena_size(r->buffered));
    return STATUS_OK;
}

status sort_runs_add_block(struct sort_runs *r, struct run_block b)
{
    ASSERT(b.begins_run || r->count > 0);
    if (r->file == NULL && spill_wanted(r->op, arena_size(r->buffered) + b.bytes.size))
        TRY_RETURN(move_to_file(r));
    if (b.begins_run)
        TRY_RETURN(begin_run(r));
    r->row_size_max = MAX(r->row_size_max, b.row_size_max);
    return r->file != NULL ? spill_write_flat(r->runs[r->count - 1].tape, b.bytes)
                           : buffer_block(r, &r->runs[r->count - 1], b.bytes);
}

/* ---- the tournament ---- */

static const struct kept_row *values_of(const struct sort_runs *r, struct source *s)
{
    if (!s->has_values)
        flat_row_read(r->format.shape, s->flat.data, s->row);
    s->has_values = true;
    return &s->row;
}

static bool comes_before(const void *runs, size_t x_number, size_t y_number)
{
    const struct sort_runs  *r = runs;
    const struct run_format *f = &r->format;
    struct source           *x = &r->sources[x_number], *y = &r->sources[y_number];
    size_t                   equal = 0; /* keys */
    int                      c = 0;

    if (x->has_ended || y->has_ended)
        return y->has_ended;
    for (; equal < f->prefix_count; equal++) {
        if (x->leads[equal] != y->leads[equal])
            return x->leads[equal] < y->leads[equal];
        if (equal == f->exact_count || may_be_null(x->leads[equal]))
            break;
    }
    if (equal < f->key_count)
        c = row_compare(r->op, f->keys + equal, f->key_count - equal, values_of(r, x),
                        values_of(r, y));
    return c != 0 ? c < 0 : x_number < y_number;
}

static status take_buffered(struct source *s)
{
    if (s->rest.size == 0) {
        if (s->next == NULL)
            return STATUS_NO_DATA;
        s->rest = s->next->bytes;
        s->next = s->next->next;
    }
    s->flat = slice_make(s->rest.data, flat_row_size(s->rest.data));
    s->rest = slice_from(s->rest, s->flat.size);
    if (s->rest.size > PREFETCH_BYTES)
        PREFETCH(s->rest.data + PREFETCH_BYTES);
    return STATUS_OK;
}

static ALWAYS_INLINE status source_read(struct source *s)
{
    status st =
        s->reader != NULL ? spill_read_flat(s->reader, s->arena, &s->flat) : take_buffered(s);

    s->has_values = false;
    if (!st_ok(st)) {
        s->has_ended = true;
        s->leads[0] = UINT64_MAX;
        return st == STATUS_NO_DATA ? STATUS_OK : st;
    }
    s->leads[0] = flat_row_tag(s->flat.data);
    s->leads[1] =
        get_u64le(s->flat.data + s->flat.size - sizeof(uint64_t)); /* if it has a second */
    return STATUS_OK;
}

static status source_open(struct sort_runs *r, const struct run *run)
{
    struct source *s = &r->sources[r->source_count++];

    s->row.values = ARENA_ARRAY(r->merging, datum, r->format.shape->count);
    s->row.nulls = ARENA_ARRAY(r->merging, bool, r->format.shape->count);
    s->next = run->first;
    if (run->tape != NULL) {
        s->arena = arena_new(arena_heap(r->arena), &r->op->x->account);
        TRY_RETURN(spill_read_open(run->tape, true, &s->reader));
    }
    return source_read(s);
}

static status open_sources(struct sort_runs *r, size_t first, size_t count)
{
    r->sources = ARENA_ARRAY(r->merging, struct source, count);
    r->tournament = tournament_make(ARENA_ARRAY(r->merging, struct player, count), count);
    for (size_t i = 0; i < count; i++) {
        TRY_RETURN(source_open(r, &r->runs[first + i]));
        tournament_enter(r->tournament, (struct player){r->sources[i].leads[0], i}, comes_before,
                         r);
    }
    return STATUS_OK;
}

/* The source of the least row; NULL: no row is left. */
static struct source *least_source(const struct sort_runs *r)
{
    struct source *s = r->source_count > 0 ? &r->sources[tournament_winner(r->tournament)] : NULL;

    return s != NULL && !s->has_ended ? s : NULL;
}

/* The least row has been used. */
static status advance(const struct sort_runs *r, struct source *least)
{
    TRY_RETURN(source_read(least));
    tournament_replay(r->tournament, least->leads[0], comes_before, r);
    return STATUS_OK;
}

/* ---- merging ---- */

static status merge(struct sort_runs *r, size_t first, size_t count)
{
    struct spill_tape *t = spill_tape_new(r->file, r->format.shape);
    struct source     *s;

    TRY_RETURN(open_sources(r, first, count));
    for (size_t rows = 1; (s = least_source(r)) != NULL; rows++) {
        TRY_RETURN(spill_write_flat(t, s->flat));
        TRY_RETURN(advance(r, s));
        if (rows % BATCH_ROWS_MAX == 0)
            TRY_RETURN(sql_check_interrupts(r->op->x->c));
    }
    close_sources(r);
    for (size_t i = 0; i < count; i++)
        spill_tape_drop(r->runs[first + i].tape);
    r->runs[first].tape = t;
    return spill_finish(t);
}

/* Adjacent runs are merged, which keeps the order of equal rows. It stops when `fan_in` runs are
 * left. */
static status merge_pass(struct sort_runs *r, size_t fan_in)
{
    size_t kept = 0, surplus = r->count - fan_in;

    for (size_t i = 0, count; i < r->count; i += count) {
        count = MIN(MIN(r->count - i, fan_in), surplus + 1);
        if (count > 1)
            TRY_RETURN(merge(r, i, count));
        surplus -= count - 1;
        r->runs[kept++] = r->runs[i];
    }
    r->count = kept;
    return STATUS_OK;
}

/* Other operators of the statement need memory too. */
static bool may_buffer(const struct sort_runs *r, size_t size)
{
    for (const struct mem_account *a = &r->op->x->account; a != NULL; a = a->parent)
        if (a->limit != 0 && a->used + size > a->limit / 2)
            return false;
    return !spill_wanted(r->op, size);
}

static size_t choose_fan_in(const struct sort_runs *r)
{
    size_t fan_in = FAN_IN_MIN;

    while (fan_in < FAN_IN_MAX && may_buffer(r, 2 * fan_in * (SPILL_BLOCK_SIZE + r->row_size_max)))
        fan_in *= 2;
    return fan_in;
}

status sort_runs_start(struct sort_runs *r)
{
    size_t fan_in = r->file != NULL ? choose_fan_in(r) : r->count;

    TRY_RETURN(end_last_run(r));
    while (r->count > fan_in)
        TRY_RETURN(merge_pass(r, fan_in));
    return r->count > 0 ? open_sources(r, 0, r->count) : STATUS_OK;
}

status sort_runs_next(struct sort_runs *r, struct arena *a, struct kept_row *out)
{
    struct source *s = least_source(r);

    if (s == NULL)
        return STATUS_NO_DATA;
    *out = row_copy(a, r->format.shape, values_of(r, s));
    if (s->flat.size > ARENA_VALUE_LARGE) /* the copy may exceed the limit */
        TRY_RETURN(arena_check(a));
    return advance(r, s);
}

status sort_runs_next_batch(struct sort_runs *r, struct arena *a, struct batch *b)
{
    const struct row_shape *shape = r->format.shape;
    /* Values must not point into the buffer of a tape. */
    bool           copies = r->file != NULL && memchr(shape->is_slice, 1, shape->count) != NULL;
    size_t         rows_max = r->op->x->eval.batch_rows, size = 0;
    struct source *s;

    for (b->rows = 0; b->rows < rows_max && size < BATCH_SIZE && (s = least_source(r)) != NULL;) {
        slice row = s->flat;

        if (copies && row.size > ARENA_VALUE_LARGE)
            TRY_RETURN(arena_try_copy(a, s->flat, &row));
        else if (copies)
            row.data = memcpy(arena_alloc(a, row.size + 1), row.data, row.size);
        flat_row_put(shape, row.data, b->columns, b->rows++);
        size += row.size;
        TRY_RETURN(advance(r, s));
    }
    return b->rows > 0 ? STATUS_OK : STATUS_NO_DATA;
}
