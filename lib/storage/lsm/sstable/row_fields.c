#include "storage/lsm/sstable/row_fields.h"

#include "base/assert.h"
#include "base/heap.h"

enum {
    NO_FIELD = UINT16_MAX,
    PASSES_PER_FIELD = 4,     /* the search budget, in passes over all rows */
    SHORT_STEP_MAX = ' ' - 1, /* no printable character looks like such a step */
};

struct search {
    struct row_fields *found;
    const slice       *values;
    size_t             count;
    unsigned           step_max; /* between the numbers of a row's adjacent fields */
    size_t             steps;    /* rows examined so far */
};

void row_fields_deinit(struct row_fields *f)
{
    for (size_t i = 0; i < ARRAY_LEN(f->fields) && f->fields[i].places != NULL; i++) {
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
                                    unsigned step_max, struct field_place *place)
{
    uint64_t step;

    place->next = NO_FIELD;
    if (rest.size == 0)
        return true;
    if (!take_shortest_varint(&rest, &step) || step == 0 || step > head - number)
        return false;
    if (number + step <= COLUMN_TAIL_BASE &&
        (step > step_max || number + step > head % COLUMN_TAIL_BASE))
        return false;
    place->at = (uint32_t)(value.size - rest.size);
    place->next = (uint32_t)(number + step);
    return true;
}

static bool take_head(slice value, uint16_t *head, struct field_place *place)
{
    slice    rest = value;
    uint64_t number;
    size_t   size, shortest;

    if (!take_varint(&rest, &number) || number > COLUMN_HEAD_MAX)
        return false;
    size = value.size - rest.size;
    shortest = number < 0x80 ? 1 : 2;
    *head = (uint16_t)(2 * number + (size > shortest));
    if (size > shortest + 1)
        return false;
    if (rest.size == 0 || rest.data[0] != 0)
        return take_step(value, rest, 0, (unsigned)number, COLUMN_HEAD_MAX, place);
    *place = (struct field_place){.at = (uint32_t)(size + 1), .next = 0};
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
    unsigned            number = f->number, least = NO_FIELD, step_max = s->step_max;
    size_t              row = 0;

    for (size_t count = s->count; row < count; row++) {
        struct field_place place = {.at = before[row].at, .next = before[row].next};

        if (place.next == number) {
            slice value = s->values[row], field;
            slice rest = slice_make(value.data + place.at, value.size - place.at);

            if (!take_field(syntax, &rest, &field) ||
                !take_step(value, rest, number, s->found->heads[row] / 2u, step_max, &place))
                break;
            place.to = (uint32_t)(value.size - rest.size);
            place.from = (uint32_t)(place.to - field.size);
        }
        places[row] = place;
        least = MIN(least, place.next);
    }
    *next = (uint16_t)least;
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

/* A varint takes the fewest bytes: a longer guess could swallow the next fields and still end at a
 * step. */
static enum field_syntax first_guess(const struct found_field *f)
{
    return f->number > COLUMN_TAIL_BASE ? FIELD_SIXTEEN : FIELD_VARINT;
}

/* Depth first. */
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

    fields[first].syntax = first_guess(&fields[first]);
    while (fields[depth].number != NO_FIELD) {
        if (s->steps > steps_max)
            return false;
        if (depth == ROW_GROUP_FIELDS_MAX || fields[depth].syntax > FIELD_TRIPLE) {
            if (depth == first)
                return false;
            fields[--depth].syntax++;
        } else if (try_field(s, depth)) {
            depth++;
            fields[depth].syntax = first_guess(&fields[depth]);
        } else {
            fields[depth].syntax++;
        }
    }
    s->found->count = depth;
    return true;
}

/* In a row with many columns, a character of a string looks like a valid step, and the mistake
 * shows only many fields later. So the first search allows only short steps. */
bool row_fields_find(struct row_fields *f, const slice *values, size_t count)
{
    struct search s = {.found = f, .values = values, .count = count, .step_max = SHORT_STEP_MAX};
    size_t        head_max = 1, steps_max;

    ASSERT(count <= COLUMN_BLOCK_ROWS_MAX);
    f->fields[0].number = NO_FIELD;
    for (size_t row = 0; row < count; row++) {
        if (!take_head(values[row], &f->heads[row], &f->starts[row]))
            return false;
        f->fields[0].number = (uint16_t)MIN((uint32_t)f->fields[0].number, f->starts[row].next);
        head_max = MAX(head_max, f->heads[row] / 2u % COLUMN_TAIL_BASE + 1);
    }
    steps_max = (PASSES_PER_FIELD * MIN(head_max, (size_t)ROW_GROUP_FIELDS_MAX) + 1) *
                (count + FIELD_SYNTAXES);
    if (search_fields(&s, steps_max))
        return true;
    s.step_max = COLUMN_HEAD_MAX;
    s.steps = 0;
    return head_max > SHORT_STEP_MAX + 1 && search_fields(&s, steps_max);
}
