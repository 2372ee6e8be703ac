#include "storage/lsm/sstable/row_fields.h"

#include "base/assert.h"
#include "base/heap.h"

enum {
    NO_FIELD = UINT16_MAX,
    PASSES_PER_FIELD = 4, /* the search budget, in passes over all rows */
};

struct search {
    struct row_fields *found;
    const slice       *values;
    size_t             count;
    size_t             steps; /* rows examined so far */
};

void row_fields_deinit(struct row_fields *f)
{
    for (size_t i = 0; i < ARRAY_LEN(f->fields); i++) {
        heap_free(f->fields[i].places);
        f->fields[i].places = NULL;
    }
}

/* A longer encoding of the number would not be reproduced exactly. */
static ALWAYS_INLINE bool take_shortest_varint(slice *s, uint64_t *out)
{
    slice  rest = *s;
    size_t size = 1;

    if (LIKELY(s->size > 0 && (uint8_t)s->data[0] < 0x80))
        *out = (uint8_t)s->data[0];
    else if (take_varint(&rest, out) && s->data[s->size - rest.size - 1] != 0)
        size = s->size - rest.size;
    else
        return false;
    *s = slice_make(s->data + size, s->size - size);
    return true;
}

/* `rest` follows the field `number` of `value`. */
static ALWAYS_INLINE bool take_step(slice value, slice rest, unsigned number, unsigned head,
                                    struct field_place *place)
{
    uint64_t step;

    place->next = NO_FIELD;
    if (rest.size == 0)
        return true;
    if (!take_shortest_varint(&rest, &step) || step == 0 || step > head - number)
        return false;
    place->at = (uint16_t)(value.size - rest.size);
    place->next = (uint16_t)(number + step);
    return true;
}

static bool take_head(slice value, uint16_t *head, struct field_place *place)
{
    slice    rest = value;
    uint64_t number;
    size_t   size, shortest;

    ASSERT(value.size <= ROW_FIELDS_VALUE_SIZE_MAX);
    if (!take_varint(&rest, &number) || number > COLUMN_HEAD_MAX)
        return false;
    size = value.size - rest.size;
    shortest = number < 0x80 ? 1 : 2;
    *head = (uint16_t)(2 * number + (size > shortest));
    if (size > shortest + 1)
        return false;
    if (rest.size == 0 || rest.data[0] != 0)
        return take_step(value, rest, 0, (unsigned)number, place);
    *place = (struct field_place){.at = (uint16_t)(size + 1), .next = 0};
    return true;
}

static ALWAYS_INLINE bool take_field(enum field_syntax syntax, slice *rest, slice *field)
{
    slice    from = *rest;
    uint64_t n;

    if (syntax == FIELD_SIZED)
        return take_shortest_varint(rest, &n) && take_bytes(rest, (size_t)n, field);
    if (syntax == FIELD_FOUR)
        return take_bytes(rest, 4, field);
    if (syntax == FIELD_EIGHT || syntax == FIELD_SIXTEEN)
        return take_bytes(rest, syntax == FIELD_EIGHT ? 8 : 16, field);
    for (unsigned i = 0; i < (syntax == FIELD_TRIPLE ? 3 : 1); i++) {
        if (!take_shortest_varint(rest, &n))
            return false;
    }
    *field = slice_make(from.data, from.size - rest->size);
    return true;
}

/* Returns the first row that does not fit. *next is the lowest number of a following field. */
static ALWAYS_INLINE size_t take_column(const struct search *s, const struct field_place *before,
                                        const struct found_field *f, enum field_syntax syntax,
                                        uint16_t *next)
{
    struct field_place *places = f->places;
    uint16_t            number = f->number, least = NO_FIELD;
    size_t              row = 0;

    for (size_t count = s->count; row < count; row++) {
        struct field_place place = {.at = before[row].at, .next = before[row].next};

        if (place.next == number) {
            slice value = s->values[row], field;
            slice rest = slice_make(value.data + place.at, value.size - place.at);

            if (!take_field(syntax, &rest, &field) ||
                !take_step(value, rest, number, s->found->heads[row] / 2u, &place))
                break;
            place.to = (uint16_t)(value.size - rest.size);
            place.from = (uint16_t)(place.to - field.size);
        }
        places[row] = place;
        least = MIN(least, place.next);
    }
    *next = least;
    return row;
}

/* Whether all rows fit the syntax of the field at `depth`. */
static bool try_field(struct search *s, size_t depth)
{
    struct found_field       *f = &s->found->fields[depth];
    const struct field_place *before = depth > 0 ? f[-1].places : s->found->starts;
    size_t                    rows;

    if (f->places == NULL)
        f->places = heap_must_alloc(NULL, COLUMN_BLOCK_ROWS_MAX, sizeof *f->places);
    if (f->syntax == FIELD_VARINT) /* the two common cases get specialized loops */
        rows = take_column(s, before, f, FIELD_VARINT, &f[1].number);
    else if (f->syntax == FIELD_SIZED)
        rows = take_column(s, before, f, FIELD_SIZED, &f[1].number);
    else
        rows = take_column(s, before, f, f->syntax, &f[1].number);
    s->steps += rows + 1;
    return rows == s->count;
}

/* Depth first. A varint is tried first, because it takes the fewest bytes: a longer guess could
 * swallow the next fields and still end at a step. */
static bool search_fields(struct search *s, size_t steps_max)
{
    struct found_field *fields = s->found->fields;
    size_t              depth = 0;

    if (fields[0].number == 0) {
        fields[0].syntax = FIELD_FOUR;
        if (!try_field(s, depth++))
            return false;
    }
    size_t first = depth;

    fields[first].syntax = FIELD_VARINT;
    while (fields[depth].number != NO_FIELD) {
        if (s->steps > steps_max)
            return false;
        if (depth == COLUMN_BLOCK_FIELDS_MAX || fields[depth].syntax > FIELD_TRIPLE) {
            if (depth == first)
                return false;
            fields[--depth].syntax++;
        } else if (try_field(s, depth)) {
            fields[++depth].syntax = FIELD_VARINT;
        } else {
            fields[depth].syntax++;
        }
    }
    s->found->count = depth;
    return true;
}

bool row_fields_find(struct row_fields *f, const slice *values, size_t count)
{
    struct search s = {.found = f, .values = values, .count = count};
    size_t        field_count = 1;

    ASSERT(count <= COLUMN_BLOCK_ROWS_MAX);
    f->fields[0].number = NO_FIELD;
    for (size_t row = 0; row < count; row++) {
        if (!take_head(values[row], &f->heads[row], &f->starts[row]))
            return false;
        f->fields[0].number = MIN(f->fields[0].number, f->starts[row].next);
        field_count = MAX(field_count, f->heads[row] / 2u);
    }
    field_count = MIN(field_count, (size_t)COLUMN_BLOCK_FIELDS_MAX);
    return search_fields(&s, (PASSES_PER_FIELD * field_count + 1) * (count + FIELD_SYNTAXES));
}
