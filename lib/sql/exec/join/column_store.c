#include "sql/exec/join/column_store.h"

#include <stdatomic.h>
#include <string.h>

#include "base/hmap.h"
#include "sql/eval/vector/loops.h"
#include "sql/knobs.h"
#include "sql/types/number/numeric_small.h"

enum {
    FIRST_ROWS = 16, /* the first page grows from here */
    FIRST_CODES = 16,
};

static enum stored_form form_of(uint32_t type)
{
    uint32_t base = type_base_oid(type);

    if (base == OID_BOOL || base == OID_INT2 || base == OID_INT4 || base == OID_DATE)
        return STORED_INT32;
    if (vector_form_of(type) != VECTOR_DATUMS)
        return vector_form_of(type) == VECTOR_INTS ? STORED_INT64 : STORED_FLOATS;
    return base == OID_TEXT || base == OID_VARCHAR || base == OID_BPCHAR ? STORED_CODES
                                                                         : STORED_DATUMS;
}

void column_store_init(struct column_store *s, struct arena *a, const uint32_t *types, size_t count)
{
    *s = (struct column_store){.arena = a, .column_count = count};
    s->columns = ARENA_ARRAY(a, struct stored_column, count);
    for (size_t i = 0; i < count; i++) {
        const struct type *t = type_by_oid(types[i]);

        s->columns[i] =
            (struct stored_column){.type = types[i],
                                   .form = form_of(types[i]),
                                   .is_slice = t == NULL || t->datum_kind == DATUM_SLICE,
                                   .low = INT64_MAX,
                                   .high = INT64_MIN};
    }
}

/* ---- capacity ---- */

static size_t width_of(const struct stored_column *c)
{
    if (c->form == STORED_CODES)
        return sizeof(uint16_t);
    return c->form == STORED_INT32 ? sizeof(int32_t) : c->form == STORED_DATUMS ? sizeof(datum) : 8;
}

static size_t page_count(const struct column_store *s)
{
    return (s->capacity + STORE_PAGE_ROWS - 1) / STORE_PAGE_ROWS;
}

static void grow_page_lists(struct column_store *s)
{
    size_t before = s->page_capacity * sizeof(void *);

    s->page_capacity = MAX(s->page_capacity * 4, (size_t)1);
    for (struct stored_column *c = s->columns; c < s->columns + s->column_count; c++) {
        c->pages = arena_realloc(s->arena, c->pages, before, s->page_capacity * sizeof(void *));
        if (c->nulls != NULL)
            c->nulls = arena_realloc(s->arena, c->nulls, before, s->page_capacity * sizeof(bool *));
    }
}

/* Enlarge the first page, or add another. */
static void grow(struct column_store *s, size_t wanted)
{
    size_t page = s->capacity / STORE_PAGE_ROWS, had = s->capacity % STORE_PAGE_ROWS;
    size_t rows = page > 0 ? STORE_PAGE_ROWS : FIRST_ROWS;

    while (rows < wanted && rows < STORE_PAGE_ROWS)
        rows *= 4;
    if (page == s->page_capacity)
        grow_page_lists(s);
    for (struct stored_column *c = s->columns; c < s->columns + s->column_count; c++) {
        c->pages[page] = arena_realloc(s->arena, had > 0 ? c->pages[page] : NULL, had * width_of(c),
                                       rows * width_of(c));
        if (c->nulls == NULL)
            continue;
        c->nulls[page] = arena_realloc(s->arena, had > 0 ? c->nulls[page] : NULL, had, rows);
        memset(c->nulls[page] + had, false, rows - had);
    }
    s->capacity = page * STORE_PAGE_ROWS + rows;
}

static void add_nulls(const struct column_store *s, struct stored_column *c)
{
    c->nulls = ARENA_ARRAY(s->arena, bool *, s->page_capacity);
    for (size_t i = 0; i < page_count(s); i++)
        c->nulls[i] = ARENA_ARRAY(s->arena, bool, MIN(s->capacity, (size_t)STORE_PAGE_ROWS));
}

/* From numerics or codes. */
static void convert_to_datums(const struct column_store *s, struct stored_column *c)
{
    bool is_coded = c->form == STORED_CODES;

    for (size_t page = 0; page < page_count(s); page++) {
        const int64_t  *ints = c->pages[page];
        const uint16_t *codes = c->pages[page];
        size_t          before = MIN(s->rows, page * STORE_PAGE_ROWS);
        size_t          count = MIN(s->rows - before, (size_t)STORE_PAGE_ROWS);
        char           *space = is_coded ? NULL : arena_alloc(s->arena, count * NUMERIC_SMALL_SIZE);
        datum *datums = ARENA_ARRAY(s->arena, datum, MIN(s->capacity, (size_t)STORE_PAGE_ROWS));

        for (size_t i = 0; i < count; i++)
            if (!is_coded)
                datums[i].s = numeric_put_small(space + i * NUMERIC_SMALL_SIZE, ints[i], c->scale);
            else if (c->dictionary.count > 0)
                datums[i] = c->dictionary.values[codes[i]];
        c->pages[page] = datums;
        mem_account_step(arena_account(s->arena), page * STORE_PAGE_ROWS + STORE_PAGE_ROWS - 1);
    }
    c->form = STORED_DATUMS;
}

/* ---- dictionaries ---- */

static uint16_t *slot_of(const struct store_dictionary *d, slice value)
{
    size_t mask = 4 * d->capacity - 1, at = hash_bytes(value.data, value.size, 0) & mask;

    while (d->slots[at] != 0 && !slice_eq(d->values[d->slots[at] - 1].s, value))
        at = (at + 1) & mask;
    return &d->slots[at];
}

static void grow_dictionary(struct arena *a, struct store_dictionary *d)
{
    d->capacity = MAX(4 * d->capacity, (size_t)FIRST_CODES);
    d->values =
        arena_realloc(a, d->values, d->count * sizeof *d->values, d->capacity * sizeof *d->values);
    d->slots = ARENA_ARRAY(a, uint16_t, 4 * d->capacity);
    for (size_t i = 0; i < d->count; i++)
        *slot_of(d, d->values[i].s) = (uint16_t)(i + 1);
}

/* The code + 1 of the value in row `at`. 0: the column has too many or too long values, or nearly
 * all of its first ones differ. */
static uint16_t intern(struct arena *a, struct store_dictionary *d, slice value, size_t at)
{
    uint16_t *slot;

    if (KNOB_EXCEEDED(value.size, STORE_CODED_SIZE_MAX))
        return 0;
    if (d->capacity == 0)
        grow_dictionary(a, d);
    if (*(slot = slot_of(d, value)) != 0)
        return *slot;
    if (KNOB_REACHED(d->count, STORE_CODES_MAX) ||
        (d->count == KNOB(STORE_CODES_MAX) / 16 && d->count * 16 > at * 15))
        return 0;
    if (d->count == d->capacity) {
        grow_dictionary(a, d);
        slot = slot_of(d, value);
    }
    d->values[d->count++].s = arena_copy(a, value);
    d->id = 0;
    return *slot = (uint16_t)d->count;
}

/* False: the column must become datums. */
static bool append_codes(struct arena *a, struct stored_column *c, size_t at,
                         const struct vector *v, struct live_rows live, struct arena *scratch)
{
    static _Atomic uint64_t last_id = DICTIONARY_SHARED;
    uint16_t *known = v->form == VECTOR_CODES && v->dictionary->count <= 4 * live.count
                          ? ARENA_ARRAY(scratch, uint16_t, v->dictionary->count)
                          : NULL;

    FOR_LIVE(live, row, {
        uint16_t code = vector_is_null(v, row) ? 1 : known != NULL ? known[v->codes[row]] : 0;

        if (code == 0) {
            code = intern(a, &c->dictionary, vector_value(v, row, scratch).s, at);
            if (code == 0)
                return false;
            if (known != NULL)
                known[v->codes[row]] = code;
        }
        STORED(uint16_t, c->pages, at) = (uint16_t)(code - 1);
        at++;
    });
    if (c->dictionary.id == 0)
        c->dictionary.id = atomic_fetch_add_explicit(&last_id, 1, memory_order_relaxed);
    return true;
}

/* ---- appending ---- */

static void append_ints(struct stored_column *c, size_t at, const struct vector *v,
                        struct live_rows live)
{
    const int64_t *ints = v->ints;
    const bool    *nulls = v->nulls;
    void *const   *pages = c->pages;
    bool           is_narrow = c->form == STORED_INT32;
    int64_t        low = c->low, high = c->high;

    FOR_LIVE(live, row, {
        int64_t value = 0;

        if (nulls == NULL || !nulls[row]) {
            value = ints[row];
            low = MIN(low, value);
            high = MAX(high, value);
        }
        if (is_narrow)
            STORED(int32_t, pages, at) = (int32_t)value;
        else
            STORED(int64_t, pages, at) = value;
        at++;
    });
    c->low = low;
    c->high = high;
    c->scale = v->scale;
}

static void append_datums(struct arena *a, struct stored_column *c, size_t at,
                          const struct vector *v, struct live_rows live)
{
    FOR_LIVE(live, row, {
        datum value = {0};

        if (!vector_is_null(v, row))
            value = c->is_slice ? (datum){.s = arena_copy(a, v->datums[row].s)} : v->datums[row];
        STORED(datum, c->pages, at) = value;
        at++;
    });
}

static void append_column(const struct column_store *s, struct stored_column *c, struct vector *v,
                          struct live_rows live, struct arena *scratch)
{
    size_t at = s->rows;

    if ((c->form == STORED_INT32 || c->form == STORED_INT64) &&
        (!vector_to_ints(v, live, scratch) || (c->low <= c->high && v->scale != c->scale))) {
        ASSERT(type_base_oid(c->type) == OID_NUMERIC);
        convert_to_datums(s, c);
    }
    if (c->form == STORED_CODES && !append_codes(s->arena, c, at, v, live, scratch))
        convert_to_datums(s, c);
    if (c->form == STORED_DATUMS) {
        vector_to_datums(v, live, scratch);
        append_datums(s->arena, c, at, v, live);
    } else if (c->form == STORED_FLOATS) {
        (void)vector_to_floats(v, live, scratch);
        for (size_t i = 0; i < live.count; i++)
            STORED(double, c->pages, at + i) = v->floats[live_row(live, i)];
    } else if (c->form != STORED_CODES) {
        append_ints(c, at, v, live);
    }
    for (size_t i = 0; v->nulls != NULL && i < live.count; i++) {
        if (!v->nulls[live_row(live, i)])
            continue;
        if (c->nulls == NULL)
            add_nulls(s, c);
        STORED(bool, c->nulls, at + i) = true;
    }
}

void column_store_append(struct column_store *s, struct vector *columns, struct live_rows live,
                         struct arena *scratch)
{
    ASSERT(s->rows + live.count <= STORE_ROWS_MAX);
    while (s->capacity < s->rows + live.count)
        grow(s, s->rows + live.count);
    for (size_t i = 0; i < s->column_count && live.count > 0; i++)
        append_column(s, &s->columns[i], &columns[i], live, scratch);
    s->rows += live.count;
}

/* ---- reading ---- */

/* A missing row gets the first row's value, which its null flag hides. */
#define GATHER(stored_type, type, field)                                                           \
    do {                                                                                           \
        void *const *pages = c->pages;                                                             \
        type        *to = VECTOR_ARRAY(a, type, live);                                             \
                                                                                                   \
        FOR_LIVE(live, row, {                                                                      \
            uint32_t at = positions[row] == NO_ROW ? 0 : positions[row];                           \
                                                                                                   \
            to[row] = STORED(stored_type, pages, at);                                              \
        });                                                                                        \
        v.field = to;                                                                              \
    } while (0)

static const bool *gather_nulls(const struct stored_column *c, const uint32_t *positions,
                                struct live_rows live, struct arena *a)
{
    bool *nulls = ARENA_ARRAY(a, bool, live.size);

    FOR_LIVE(live, row,
             nulls[row] = positions[row] == NO_ROW ||
                          (c->nulls != NULL && STORED(bool, c->nulls, positions[row])));
    return nulls;
}

static const struct dictionary *dictionary_of(const struct stored_column *c, struct arena *a)
{
    struct dictionary *d = ARENA_NEW(a, struct dictionary);

    *d = (struct dictionary){c->dictionary.id, c->dictionary.count, c->dictionary.values};
    return d;
}

struct vector column_store_gather(const struct column_store *s, size_t column,
                                  const uint32_t *positions, struct live_rows live, bool may_lack,
                                  struct arena *a)
{
    const struct stored_column *c = &s->columns[column];
    struct vector               v = {.type = c->type, .form = VECTOR_INTS};

    if (s->rows == 0 || (c->form == STORED_CODES && c->dictionary.count == 0))
        return vector_of_constant(c->type, (datum){0}, true, live.size, a);
    if (may_lack || c->nulls != NULL)
        v.nulls = gather_nulls(c, positions, live, a);
    switch (c->form) {
    case STORED_INT32:
        GATHER(int32_t, int64_t, ints);
        break;
    case STORED_INT64:
        GATHER(int64_t, int64_t, ints);
        break;
    case STORED_FLOATS:
        v.form = VECTOR_FLOATS;
        GATHER(double, double, floats);
        return v;
    case STORED_CODES:
        v.form = VECTOR_CODES;
        v.dictionary = dictionary_of(c, a);
        GATHER(uint16_t, uint32_t, codes);
        return v;
    case STORED_DATUMS:
        v.form = VECTOR_DATUMS;
        GATHER(datum, datum, datums);
        return v;
    }
    v.scale = c->scale;
    v.has_bounds = c->low <= c->high;
    v.low = c->low;
    v.high = c->high;
    return v;
}

void column_store_read(const struct column_store *s, size_t first, size_t count,
                       size_t column_count, struct arena *a, struct vector_batch *out)
{
    uint32_t *positions = arena_alloc(a, count * sizeof *positions);

    for (size_t i = 0; i < count; i++)
        positions[i] = (uint32_t)(first + i);
    out->live = all_rows(count);
    out->column_count = column_count;
    out->columns = arena_alloc(a, column_count * sizeof *out->columns);
    for (size_t i = 0; i < column_count; i++)
        out->columns[i] = column_store_gather(s, i, positions, out->live, false, a);
}
