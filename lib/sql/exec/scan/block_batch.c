#include "sql/exec/scan/block_batch.h"

#include "base/search.h"
#include "sql/eval/vector/loops.h"
#include "sql/exec/scan/chunk_choice.h"
#include "sql/exec/scan/scan_dictionary.h"
#include "sql/table/large_values.h"
#include "sql/types/number/numeric_small.h"

_Static_assert((int)COLUMN_BLOCK_ROWS_MAX <= (int)BATCH_ROWS_MAX, "`ascending` serves both");
_Static_assert((int)COLUMN_SCALE_MAX <= (int)VECTOR_SCALE_MAX, "decimals become vectors");

enum { DENSE_DIVISOR = 4 }; /* if 1/4 of the rows are live, all are unpacked */

/* Adjacent slots of the batch whose rows come from one block. Single rows may be interleaved. These
 * get a dummy position in the block, and their values are filled in afterwards. */
struct segment {
    const struct column_block *block;
    const struct block_column *columns;
    uint16_t                   from, to;
    bool                       is_straight; /* the positions are consecutive, like the slots */
};

struct column_loader {
    struct vector_loader    base;
    struct block_batch     *batch;
    size_t                  at;        /* among the raw columns */
    enum vector_form        form;      /* of its type */
    struct scan_dictionary *scan_dict; /* NULL until a block has a dictionary */
};

struct block_batch {
    struct op            *op;
    struct column_request request;
    const struct batch   *singles;
    struct block_filter  *filter;
    struct chunk_chooser *chooser;
    struct vector_batch   vectors;
    uint16_t              ascending[BATCH_ROWS_MAX];

    /* The block of the last block slice; NULL at the beginning of a batch. */
    const struct column_block  *block;
    const struct chosen_chunks *chunks;
    struct block_column        *columns; /* in op->rows once a segment has them */
    struct block_column        *found;
    bool                        fits;
    enum block_outcome          outcome;
    struct row_mask             mask;

    struct segment *segments; /* in op->rows */
    size_t          segment_count, segment_capacity;
    size_t          covered;                   /* slots that are in segments or known as single */
    uint16_t        positions[BATCH_ROWS_MAX]; /* in its block, by slot */
    uint16_t        single_slots[BATCH_ROWS_MAX];
    size_t          single_count;
};

/* ---- loading a column ---- */

/* One call of a loader. */
struct loading {
    struct block_batch   *batch;
    struct column_loader *loader;
    struct live_rows      live;
    struct arena         *arena;
    const struct column  *singles;
    bool                 *nulls; /* NULL: no row is null */
};

static const struct block_column *column_in(const struct loading *l, const struct segment *s)
{
    return &s->columns[l->loader->at];
}

/* The first live row at or after the slot. */
static size_t live_from(struct live_rows live, size_t slot)
{
    size_t at;

    if (live.selected == NULL)
        return MIN(slot, live.count);
    LOWER_BOUND(at, live.count, live.selected[at] < slot);
    return at;
}

static struct row_places live_in(const struct loading *l, const struct segment *s)
{
    size_t          from = live_from(l->live, s->from);
    const uint16_t *slots = l->live.selected != NULL ? l->live.selected : l->batch->ascending;

    return (struct row_places){l->batch->positions, slots + from, live_from(l->live, s->to) - from};
}

static bool may_have_nulls(const struct loading *l)
{
    for (size_t i = 0; i < l->batch->segment_count; i++) {
        if (column_in(l, &l->batch->segments[i])->may_be_null)
            return true;
    }
    for (size_t i = 0; i < l->batch->single_count; i++) {
        if (l->singles->nulls[l->batch->single_slots[i]])
            return true;
    }
    return false;
}

static bool is_dense(const struct segment *s, struct row_places rows)
{
    return s->is_straight && rows.count * DENSE_DIVISOR >= (size_t)(s->to - s->from);
}

/* Write the numbers of a field, and mark its nulls. */
static void unpack_field(const struct loading *l, const struct segment *s, struct row_places rows,
                         int64_t *out)
{
    const struct column_block *block = column_in(l, s)->block;
    const struct stored_column f = *column_in(l, s)->field;

    if (is_dense(s, rows)) {
        column_unpack(block, &f, rows.positions[s->from], (size_t)(s->to - s->from), out + s->from);
    } else {
        for (size_t i = 0; i < rows.count; i++)
            out[rows.slots[i]] = column_number(block, &f, rows.positions[rows.slots[i]]);
    }
    for (size_t i = 0; f.presence != 0 && i < rows.count; i++)
        l->nulls[rows.slots[i]] = !column_has(block, &f, rows.positions[rows.slots[i]]);
}

static void mark_nulls(const struct loading *l, struct row_places rows)
{
    for (size_t i = 0; i < rows.count; i++)
        l->nulls[rows.slots[i]] = true;
}

static bool is_all_null(const struct block_column *c)
{
    return c->origin == ORIGIN_CONSTANT && c->may_be_null;
}

/* -- as numbers -- */

/* Whether at least one block stores the column as numbers, and all of these use the same scale. */
static bool find_scale(const struct loading *l, unsigned *scale)
{
    bool any = false;

    for (size_t i = 0; i < l->batch->segment_count; i++) {
        const struct block_column *c = column_in(l, &l->batch->segments[i]);

        if (is_all_null(c))
            continue;
        if (!c->has_numbers || (any && c->scale != *scale))
            return false;
        *scale = c->scale;
        any = true;
    }
    return any;
}

static status load_segment_numbers(const struct loading *l, const struct segment *s, int64_t *out,
                                   struct vector *v)
{
    const struct block_column *c = column_in(l, s);
    struct row_places          rows = live_in(l, s);

    if (c->origin == ORIGIN_KEY_INTEGER)
        return block_key_integers(&l->batch->request, s->block, c, rows, out, l->nulls, &v->low,
                                  &v->high);
    if (c->origin == ORIGIN_FIELD) {
        unpack_field(l, s, rows, out);
    } else {
        for (size_t i = 0; i < rows.count; i++)
            out[rows.slots[i]] = c->low;
    }
    if (is_all_null(c)) {
        mark_nulls(l, rows);
    } else {
        v->low = MIN(v->low, c->low);
        v->high = MAX(v->high, c->high);
    }
    return STATUS_OK;
}

/* False: a numeric does not fit the common scale. */
static bool load_single_numbers(const struct loading *l, enum datum_kind kind, int64_t *out,
                                struct vector *v)
{
    for (size_t i = 0; i < l->batch->single_count; i++) {
        size_t   slot = l->batch->single_slots[i];
        datum    value = l->singles->values[slot];
        unsigned scale;

        if (l->singles->nulls[slot]) {
            out[slot] = 0;
            continue;
        }
        if (kind != DATUM_SLICE)
            out[slot] = kind == DATUM_BOOL ? value.b : value.i;
        else if (!numeric_get_small(value.s, &out[slot], &scale) || scale != v->scale)
            return false;
        v->low = MIN(v->low, out[slot]);
        v->high = MAX(v->high, out[slot]);
    }
    return true;
}

/* NO_DATA: the column has no such form in this batch. */
static status load_numbers(const struct loading *l, struct vector *v)
{
    const struct type *t = column_in(l, &l->batch->segments[0])->type;
    enum datum_kind    kind = t != NULL ? t->datum_kind : DATUM_INT;
    int64_t           *numbers;
    unsigned           scale = 0;

    if (!find_scale(l, &scale))
        return STATUS_NO_DATA;
    numbers = VECTOR_ARRAY(l->arena, int64_t, l->live);
    *v = (struct vector){.form = VECTOR_INTS,
                         .ints = numbers,
                         .low = INT64_MAX,
                         .high = INT64_MIN,
                         .scale = (uint8_t)scale};
    for (size_t i = 0; i < l->batch->segment_count; i++)
        TRY_RETURN(load_segment_numbers(l, &l->batch->segments[i], numbers, v));
    if (kind == DATUM_BOOL) /* true is stored as -1 */
        FOR_LIVE(l->live, row, numbers[row] &= 1);
    if (!load_single_numbers(l, kind, numbers, v))
        return STATUS_NO_DATA;
    v->has_bounds = kind != DATUM_BOOL && v->low <= v->high;
    if (kind == DATUM_FLOAT)
        *v = (struct vector){.form = VECTOR_FLOATS,
                             .floats = memcpy(VECTOR_ARRAY(l->arena, double, l->live), numbers,
                                              l->live.size * sizeof *numbers)};
    return STATUS_OK;
}

/* -- as codes -- */

static bool has_dictionaries(const struct loading *l)
{
    for (size_t i = 0; i < l->batch->segment_count; i++) {
        const struct block_column *c = column_in(l, &l->batch->segments[i]);

        if (c->origin != ORIGIN_FIELD || c->field->encoding != COLUMN_DICTIONARY ||
            c->field->syntax != FIELD_SIZED)
            return false;
    }
    return true;
}

/* Translate a block's code into the scan dictionary's. NO_DATA: that dictionary is full, or the
 * string is not a valid value of the column's type. This is not corruption: a block's dictionary
 * also has the strings of rows that this scan does not read, even of other tables. load_datums()
 * then validates only the rows that are read. */
static status translate(const struct loading *l, const struct segment *s, size_t own, uint32_t *out)
{
    const struct block_column *c = column_in(l, s);
    datum                      value = {.s = column_string(c->block, c->field, own)};

    if (!type_value_is_sound(c->type, value))
        return STATUS_NO_DATA;
    return scan_dictionary_find(l->loader->scan_dict, value.s, out) ? STATUS_OK : STATUS_NO_DATA;
}

/* A few rows are translated one by one, many through a table of the block's codes. */
static status load_segment_codes(const struct loading *l, const struct segment *s, uint32_t *out)
{
    const struct column_block *block = column_in(l, s)->block;
    const struct stored_column f = *column_in(l, s)->field;
    const uint8_t             *own = (const uint8_t *)column_block_at(block, f.numbers);
    struct row_places          rows = live_in(l, s);
    uint32_t                   codes[COLUMN_CODES_MAX];
    size_t                     count = (size_t)f.greatest + 1, width = f.width;

    for (size_t i = 0; f.presence != 0 && i < rows.count; i++)
        l->nulls[rows.slots[i]] = !column_has(block, &f, rows.positions[rows.slots[i]]);
    if (rows.count < count) {
        for (size_t i = 0; i < rows.count; i++) {
            size_t slot = rows.slots[i];

            TRY_RETURN(translate(l, s, (size_t)column_number(block, &f, rows.positions[slot]),
                                 &out[slot]));
        }
        return STATUS_OK;
    }
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(translate(l, s, i, &codes[i]));
    if (width == 1 && is_dense(s, rows)) {
        own += rows.positions[s->from];
        out += s->from;
        for (size_t i = 0, n = (size_t)(s->to - s->from); i < n; i++)
            out[i] = codes[own[i]];
        return STATUS_OK;
    }
    for (size_t i = 0; i < rows.count; i++)
        out[rows.slots[i]] = codes[width > 0 ? own[rows.positions[rows.slots[i]] * width] : 0];
    return STATUS_OK;
}

/* NO_DATA as above. */
static status load_codes(const struct loading *l, struct vector *v)
{
    struct execution *x = l->batch->op->x;
    uint32_t         *codes;

    if (!has_dictionaries(l))
        return STATUS_NO_DATA;
    if (l->loader->scan_dict == NULL)
        l->loader->scan_dict = scan_dictionary_new(x->arena);
    if (scan_dictionary_is_full(l->loader->scan_dict))
        return STATUS_NO_DATA;
    codes = VECTOR_ARRAY(l->arena, uint32_t, l->live);
    for (size_t i = 0; i < l->batch->segment_count; i++)
        TRY_RETURN(load_segment_codes(l, &l->batch->segments[i], codes));
    for (size_t i = 0; i < l->batch->single_count; i++) {
        size_t slot = l->batch->single_slots[i];

        if (!l->singles->nulls[slot] &&
            !scan_dictionary_find(l->loader->scan_dict, l->singles->values[slot].s, &codes[slot]))
            return STATUS_NO_DATA;
    }
    *v = (struct vector){.form = VECTOR_CODES,
                         .codes = codes,
                         .dictionary =
                             scan_dictionary_snapshot(l->loader->scan_dict, &x->eval, l->arena)};
    return STATUS_OK;
}

/* -- as datums -- */

static status load_datums(const struct loading *l, struct vector *v)
{
    datum *datums = VECTOR_ARRAY(l->arena, datum, l->live);

    for (size_t i = 0; i < l->batch->segment_count; i++) {
        const struct segment *s = &l->batch->segments[i];

        TRY_RETURN(block_datums(&l->batch->request, s->block, column_in(l, s), live_in(l, s),
                                l->arena, datums, l->nulls));
    }
    for (size_t i = 0; i < l->batch->single_count; i++)
        datums[l->batch->single_slots[i]] = l->singles->values[l->batch->single_slots[i]];
    *v = (struct vector){.form = VECTOR_DATUMS, .datums = datums};
    return STATUS_OK;
}

static bool has_unfetched(const struct loading *l)
{
    const struct type *t = column_in(l, &l->batch->segments[0])->type;

    for (size_t i = 0; t != NULL && t->datum_kind == DATUM_SLICE && i < l->batch->single_count;
         i++) {
        size_t slot = l->batch->single_slots[i];

        if (!l->singles->nulls[slot] && is_unfetched(l->singles->values[slot].s))
            return true;
    }
    return false;
}

static status load_column(struct vector_loader *base, struct live_rows live, struct vector *out)
{
    struct column_loader *loader = CONTAINER_OF(base, struct column_loader, base);
    struct block_batch   *b = loader->batch;
    struct loading l = {b, loader, live, b->op->rows, &b->singles->columns[loader->at], NULL};
    struct vector  v;
    status         st = STATUS_NO_DATA;
    bool           is_readable = !has_unfetched(&l); /* also at the rows that are not live */

    if (may_have_nulls(&l))
        l.nulls = ARENA_ARRAY(l.arena, bool, live.size);
    if (is_readable && loader->form != VECTOR_DATUMS)
        st = load_numbers(&l, &v);
    if (is_readable && st == STATUS_NO_DATA)
        st = load_codes(&l, &v);
    TRY_RETURN(st == STATUS_NO_DATA ? load_datums(&l, &v) : st);
    for (size_t i = 0; l.nulls != NULL && i < b->single_count; i++)
        l.nulls[b->single_slots[i]] = l.singles->nulls[b->single_slots[i]];
    v.type = l.singles->type;
    v.nulls = l.nulls;
    *out = v;
    return STATUS_OK;
}

/* ---- building batches ---- */

status block_batch_new(struct op *op, struct column_request request, const struct top_bound *top,
                       const struct batch *singles, struct block_batch **out)
{
    struct arena         *a = op->x->arena;
    struct block_batch   *b = ARENA_NEW(a, struct block_batch);
    struct column_loader *loaders = ARENA_ARRAY(a, struct column_loader, request.count);

    b->op = op;
    b->request = request;
    b->singles = singles;
    b->found = ARENA_ARRAY(a, struct block_column, request.count);
    b->vectors.column_count = request.count;
    b->vectors.columns = ARENA_ARRAY(a, struct vector, request.count);
    for (size_t i = 0; i < request.count; i++) {
        uint32_t type = singles->columns[i].type;

        loaders[i] = (struct column_loader){
            .base.load = load_column, .batch = b, .at = i, .form = vector_form_of(type)};
        b->vectors.columns[i] =
            (struct vector){.type = type, .form = VECTOR_LAZY, .loader = &loaders[i].base};
    }
    for (size_t i = 0; i < BATCH_ROWS_MAX; i++)
        b->ascending[i] = (uint16_t)i;
    TRY_RETURN(block_filter_new(op, top, &b->filter));
    b->chooser = chunk_choice_new(a, request, b->filter);
    *out = b;
    return STATUS_OK;
}

struct chunk_chooser *block_batch_chooser(struct block_batch *b)
{
    return b->chooser;
}

void block_batch_begin(struct block_batch *b)
{
    chunk_choice_review(b->chooser);
    b->block = NULL;
    b->segments = NULL;
    b->segment_count = b->segment_capacity = b->covered = b->single_count = 0;
}

bool block_batch_has_blocks(const struct block_batch *b)
{
    return b->segment_count > 0;
}

static void enter_block(struct block_batch *b, const struct block_slice *s)
{
    b->block = s->block;
    b->chunks = s->chunks;
    b->columns = NULL;
    if (s->chunks != NULL && s->chunks->is_skipped) {
        b->fits = true;
        b->outcome = BLOCK_DROP_ALL;
        return;
    }
    b->fits = s->chunks != NULL || block_columns_match(&b->request, s->block);
    b->fits = b->fits && block_columns_find(&b->request, s->block, b->found);
    if (s->chunks != NULL) {
        ASSERT(b->fits); /* as the chooser has found */
        block_columns_attach(&b->request, s->chunks, b->found);
    }
    if (b->fits)
        b->outcome = block_filter_apply(b->filter, b->found, s->block->count, &b->mask);
}

/* Record the slots up to `count` that no block slice has filled as single rows. */
static void note_singles(struct block_batch *b, size_t count)
{
    while (b->covered < count)
        b->single_slots[b->single_count++] = (uint16_t)b->covered++;
}

/* The slots [from, to) now have positions in the block. */
static void add_slots(struct block_batch *b, size_t from, size_t to)
{
    struct segment *s;
    size_t          size = b->request.count * sizeof *b->found;

    if (b->columns == NULL) {
        b->columns = memcpy(arena_alloc(b->op->rows, size + 1), b->found, size);
        ARENA_GROW(b->op->rows, b->segments, b->segment_count, b->segment_capacity);
        b->segments[b->segment_count++] = (struct segment){.block = b->block,
                                                           .columns = b->columns,
                                                           .from = (uint16_t)from,
                                                           .to = (uint16_t)from,
                                                           .is_straight = true};
    }
    s = &b->segments[b->segment_count - 1];
    for (size_t slot = s->to; slot < from; slot++)
        b->positions[slot] = b->positions[from];
    s->is_straight = s->is_straight && b->outcome == BLOCK_KEEP_ALL &&
                     (size_t)(b->positions[from] - b->positions[s->from]) == from - s->from;
    s->to = (uint16_t)to;
    note_singles(b, from);
    b->covered = to;
}

/* Returns the number of positions written, at most `capacity`. */
static size_t take_rows(struct block_batch *b, struct block_slice *s, size_t capacity,
                        uint16_t *out)
{
    uint16_t kept[COLUMN_BLOCK_ROWS_MAX];
    size_t   count = 0;

    if (b->outcome == BLOCK_KEEP_ALL) {
        count = MIN(block_slice_count(s), capacity);
        memcpy(out, b->ascending + s->from, count * sizeof *out);
        s->from = (uint16_t)(s->from + count);
        return count;
    }
    if (b->outcome == BLOCK_KEEP_MASKED)
        count = row_mask_positions(&b->mask, s->from, s->to, kept);
    s->from = count > capacity ? kept[capacity] : s->to;
    count = MIN(count, capacity);
    memcpy(out, kept, count * sizeof *out);
    return count;
}

bool block_batch_add(struct block_batch *b, struct block_slice *s, size_t count_max, size_t *count)
{
    size_t from = s->from, kept, dropped;

    ASSERT(*count < count_max && count_max <= BATCH_ROWS_MAX);
    if (s->block != b->block || s->chunks != b->chunks)
        enter_block(b, s);
    if (!b->fits)
        return false;
    kept = take_rows(b, s, count_max - *count, b->positions + *count);
    dropped = s->from - from - kept;
    b->op->raw_rows += dropped;
    *(b->outcome == BLOCK_JOINED_AWAY ? &b->op->stats.joined_away : &b->op->stats.filtered) +=
        dropped;
    if (kept > 0)
        add_slots(b, *count, *count + kept);
    *count += kept;
    return true;
}

const struct vector_batch *block_batch_finish(struct block_batch *b, size_t count)
{
    note_singles(b, count);
    b->vectors.live = all_rows(count);
    return &b->vectors;
}
