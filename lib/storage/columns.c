#include "storage/columns.h"

#include "base/assert.h"
#include "storage/column_loops.h"

_Static_assert(sizeof(struct stored_column) == 32, "as docs/reference/formats.md draws it");
_Static_assert(sizeof(struct column_block) == 16 + 3 * 32, "as docs/reference/formats.md draws it");

enum { STEP_SIZE_MAX = 2, SIZE_SIZE_MAX = 3, HEAD_SIZE_MAX = 3 }; /* of varints */

/* ---- checking ---- */

struct checker {
    const struct column_block *block;
    size_t                     start, end; /* bounds of the columns' data areas */
};

static bool is_inside(const struct checker *k, size_t offset, size_t size)
{
    return offset >= k->start && offset + size <= k->end;
}

static bool has_numbers(const struct stored_column *c)
{
    return c->encoding != COLUMN_STRINGS;
}

static size_t string_count(const struct column_block *b, const struct stored_column *c)
{
    if (c->encoding == COLUMN_DICTIONARY)
        return (size_t)c->greatest + 1;
    return c->encoding == COLUMN_STRINGS ? b->count : 0;
}

static bool numbers_are_sound(const struct checker *k, const struct stored_column *c)
{
    bool is_ordered = c == &k->block->times ? (uint64_t)c->least <= (uint64_t)c->greatest
                                            : c->least <= c->greatest;

    return is_ordered && c->width <= 8 && (c->width & (c->width - 1)) == 0 &&
           is_inside(k, c->numbers, (size_t)k->block->count * c->width) &&
           column_is_within_bounds(k->block, c);
}

static ALWAYS_INLINE size_t offset_at(const char *offsets, size_t width, size_t at)
{
    return width == 2 ? get_u16le(offsets + 2 * at) : get_u32le(offsets + 4 * at);
}

static ALWAYS_INLINE bool offsets_are_sound(const struct checker *k, const struct stored_column *c,
                                            size_t count, size_t width)
{
    const char *offsets = column_block_at(k->block, MIN((size_t)c->strings, k->end));
    bool        falls = false;

    if (!is_inside(k, c->strings, width * (count + 1)))
        return false;
    for (size_t i = 0; i < count; i++)
        falls |= offset_at(offsets, width, i + 1) < offset_at(offsets, width, i);
    return !falls && offset_at(offsets, width, 0) >= k->start &&
           offset_at(offsets, width, count) <= k->end;
}

static bool strings_are_sound(const struct checker *k, const struct stored_column *c, size_t count)
{
    if (c->stride == COLUMN_STRIDE_LONG)
        return k->block->layout == CHUNK_LAYOUT && offsets_are_sound(k, c, count, 4);
    return c->stride == COLUMN_STRIDE_VARIES ? offsets_are_sound(k, c, count, 2)
                                             : is_inside(k, c->strings, count * c->stride);
}

static bool encoding_is_sound(const struct stored_column *c)
{
    if (c->syntax >= FIELD_SYNTAXES || c->zero != 0 ||
        (c->encoding == COLUMN_INTEGERS) != field_is_number(c->syntax))
        return false;
    if (c->encoding == COLUMN_DECIMALS)
        return c->syntax == FIELD_SIZED && c->scale <= COLUMN_SCALE_MAX && c->least > INT64_MIN;
    if (c->encoding == COLUMN_DICTIONARY && (c->least != 0 || c->greatest >= COLUMN_CODES_MAX))
        return false;
    return c->encoding <= COLUMN_DICTIONARY && c->scale == 0;
}

static bool column_is_sound(const struct checker *k, const struct stored_column *c)
{
    if (!encoding_is_sound(c) || (has_numbers(c) && !numbers_are_sound(k, c)))
        return false;
    if (c->presence != 0 && !is_inside(k, c->presence, (k->block->count + 7u) / 8))
        return false;
    return string_count(k->block, c) == 0 || strings_are_sound(k, c, string_count(k->block, c));
}

/* Checks a field of a row group, whose data is elsewhere. */
static bool description_is_sound(const struct stored_column *c)
{
    if (c->presence > 1 || c->least > c->greatest)
        return false;
    return c->encoding == COLUMN_UNCOPIED ? c->syntax == FIELD_SIZED : encoding_is_sound(c);
}

/* Checks a built-in column: keys, times or heads. */
static bool own_column_is_sound(const struct checker *k, const struct stored_column *c,
                                enum column_encoding encoding)
{
    return c->encoding == encoding && c->number == 0 && c->presence == 0 && column_is_sound(k, c);
}

static size_t longest_string(const struct column_block *b, const struct stored_column *c)
{
    size_t size = 0;

    if (c->stride != COLUMN_STRIDE_VARIES)
        return c->stride;
    for (size_t i = 0, count = string_count(b, c); i < count; i++)
        size = MAX(size, column_string(b, c, i).size);
    return size;
}

static bool keys_are_sound(const struct column_block *b)
{
    slice    last = column_string(b, &b->keys, 0);
    uint64_t last_head = string_head(last);

    if ((uint64_t)b->keys.least != last_head ||
        b->prefix_size + longest_string(b, &b->keys) > COLUMN_BLOCK_KEY_SIZE_MAX)
        return false;
    for (size_t pos = 1; pos < b->count; pos++) {
        slice    key = column_string(b, &b->keys, pos);
        uint64_t head = string_head(key);

        if (head <= last_head && slice_cmp(last, key) >= 0)
            return false;
        last = key;
        last_head = head;
    }
    return (uint64_t)b->keys.greatest == last_head;
}

uint32_t column_block_buffer_size(const struct column_block *b)
{
    size_t size = HEAD_SIZE_MAX;

    for (size_t i = 0; i < b->field_count; i++) {
        const struct stored_column *c = &b->fields[i];

        size += STEP_SIZE_MAX + (string_count(b, c) > 0 ? SIZE_SIZE_MAX + longest_string(b, c)
                                                        : 1 + (size_t)DECIMAL_BUFFER_SIZE);
    }
    return (uint32_t)size;
}

static status check_header(slice raw, struct checker *k)
{
    const struct column_block *b = (const void *)raw.data;

    if (raw.size < sizeof *b + COLUMN_BLOCK_PADDING || raw.size > COLUMN_BLOCK_SIZE_MAX)
        return status_new(ST_CORRUPT, "a block of columns cannot have %zu bytes", raw.size);
    if ((b->layout != COLUMN_BLOCK_LAYOUT && !is_row_group(b)) || b->level != 0)
        return status_new(ST_CORRUPT, "the block is not a column block");
    *k = (struct checker){.block = b,
                          .start = sizeof *b + b->field_count * sizeof *b->fields + b->prefix_size,
                          .end = raw.size - COLUMN_BLOCK_PADDING};
    if (b->count == 0 || b->count > COLUMN_BLOCK_ROWS_MAX || b->prefix_size == 0 ||
        b->field_count > (is_row_group(b) ? ROW_GROUP_FIELDS_MAX : COLUMN_BLOCK_FIELDS_MAX) ||
        k->start > k->end)
        return status_new(ST_CORRUPT,
                          "%u entries, %u fields and a prefix of %u bytes do not fit the block",
                          b->count, b->field_count, b->prefix_size);
    return STATUS_OK;
}

status column_block_check(slice raw)
{
    struct checker             k = {.block = NULL};
    const struct column_block *b = (const void *)raw.data;

    TRY_RETURN(check_header(raw, &k));
    if (!own_column_is_sound(&k, &b->keys, COLUMN_STRINGS) || !keys_are_sound(b))
        return status_new(ST_CORRUPT, "the keys of the block are damaged");
    if (!own_column_is_sound(&k, &b->times, COLUMN_INTEGERS) ||
        !own_column_is_sound(&k, &b->heads, COLUMN_INTEGERS) || b->heads.least < 0 ||
        b->heads.greatest / 2 > COLUMN_HEAD_MAX)
        return status_new(ST_CORRUPT, "the times or heads of the block are damaged");
    for (size_t i = 0, last = 0; i < b->field_count; last = b->fields[i++].number) {
        const struct stored_column *c = &b->fields[i];

        if ((i > 0 && c->number <= last) || c->number > COLUMN_HEAD_MAX ||
            (c->number == 0) != (c->syntax == FIELD_FOUR) ||
            !(is_row_group(b) ? description_is_sound(c) : column_is_sound(&k, c)))
            return status_new(ST_CORRUPT, "column %zu of the block is damaged", i);
    }
    if (!is_row_group(b) && b->value_buffer_size != column_block_buffer_size(b))
        return status_new(ST_CORRUPT, "the block has a wrong bound for its values");
    return STATUS_OK;
}

status chunk_check(slice raw)
{
    const struct column_block *b = (const void *)raw.data;
    struct checker             k = {
                    .block = b, .start = sizeof *b + sizeof *b->fields, .end = raw.size - COLUMN_BLOCK_PADDING};

    if (raw.size < k.start + COLUMN_BLOCK_PADDING || b->layout != CHUNK_LAYOUT || b->count == 0 ||
        b->count > COLUMN_BLOCK_ROWS_MAX || b->field_count != 1 || !column_is_sound(&k, b->fields))
        return status_new(ST_CORRUPT, "the block is not a valid chunk of a row group");
    return STATUS_OK;
}

/* ---- values ---- */

slice column_decimal(const struct stored_column *c, int64_t number, char *scratch)
{
    uint64_t magnitude = number < 0 ? -(uint64_t)number : (uint64_t)number;
    size_t   size = magnitude == 0 ? 0 : (size_t)(71 - __builtin_clzll(magnitude)) / 8;

    scratch[0] = number < 0;
    put_u16le(scratch + 1, c->scale);
    put_u64le(scratch + DECIMAL_HEADER_SIZE, magnitude);
    return slice_make(scratch, DECIMAL_HEADER_SIZE + size);
}

static ALWAYS_INLINE char *put_field(const struct column_block *b, const struct stored_column *c,
                                     size_t pos, char *at)
{
    slice s;

    if (c->syntax == FIELD_VARINT)
        return at + put_varint(at, zigzag(column_number(b, c, pos)));
    if (c->syntax == FIELD_EIGHT) {
        put_u64le(at, (uint64_t)column_number(b, c, pos));
        return at + 8;
    }
    if (c->syntax == FIELD_FOUR) {
        put_u32le(at, (uint32_t)column_number(b, c, pos));
        return at + 4;
    }
    if (c->encoding == COLUMN_DECIMALS) {
        s = column_decimal(c, column_number(b, c, pos), at + 1);
        *at = (char)s.size;
        return at + 1 + s.size;
    }
    s = column_string(b, c, c->encoding == COLUMN_STRINGS ? pos : (size_t)column_number(b, c, pos));
    if (c->syntax == FIELD_SIZED)
        at += put_varint(at, s.size);
    memcpy(at, s.data, s.size);
    return at + s.size;
}

slice column_block_value(const struct column_block *b, size_t pos, char *scratch)
{
    uint64_t head = (uint64_t)column_number(b, &b->heads, pos);
    char    *at = scratch + put_varint(scratch, head / 2);
    unsigned last = 0;

    if (head % 2 != 0) {
        at[-1] |= (char)0x80;
        *at++ = 0;
    }
    for (size_t i = 0, count = b->field_count; i < count; i++) {
        const struct stored_column c = b->fields[i];

        if (!column_has(b, &c, pos))
            continue;
        at = put_field(b, &c, pos, at + put_varint(at, c.number - last));
        last = c.number;
    }
    DASSERT((size_t)(at - scratch) <= b->value_buffer_size);
    return slice_make(scratch, (size_t)(at - scratch));
}

void column_block_prefetch(const struct column_block *b, size_t pos)
{
    for (size_t i = 0; i < b->field_count; i++) {
        const struct stored_column *c = &b->fields[i];
        size_t                      step = c->stride == COLUMN_STRIDE_VARIES ? 2 : c->stride;

        PREFETCH(column_block_at(b, has_numbers(c) ? c->numbers + pos * c->width
                                                   : c->strings + pos * step));
        if (c->encoding == COLUMN_DICTIONARY)
            PREFETCH(column_block_at(b, c->strings));
    }
}

/* ---- searching ---- */

struct target {
    slice    suffix;
    uint64_t head;
};

/* Prepares the search target. Returns false if the key lacks the prefix; *pos is then the
 * result. */
static bool aim(const struct column_block *b, slice key, size_t skipped, struct target *t,
                size_t *pos)
{
    slice prefix = slice_from(column_block_prefix(b), skipped);
    int   order = slice_cmp(slice_make(key.data, MIN(key.size, prefix.size)), prefix);

    if (order != 0) {
        *pos = order < 0 ? 0 : b->count;
        return false;
    }
    *t = (struct target){.suffix = slice_from(key, prefix.size)};
    for (size_t i = 0; i < MIN(t->suffix.size, sizeof t->head); i++)
        t->head |= (uint64_t)(uint8_t)t->suffix.data[i] << (56 - 8 * i);
    return true;
}

static ALWAYS_INLINE bool is_below(const struct column_block *b, size_t pos, const struct target *t)
{
    slice    key = column_string(b, &b->keys, pos);
    uint64_t head = string_head(key);

    return head != t->head ? head < t->head : slice_cmp(key, t->suffix) < 0;
}

/* Exponential search outwards from `near`, then binary search within the last step. */
static size_t gallop(const struct column_block *b, const struct target *t, size_t near,
                     bool *is_equal)
{
    size_t low = 0, high = b->count, step = 1;

    if (is_below(b, near, t)) {
        for (low = near + 1; low + step <= high && is_below(b, low + step - 1, t); step *= 2)
            low += step;
        high = MIN(high, low + step - 1);
    } else {
        for (high = near; high >= step && !is_below(b, high - step, t); step *= 2)
            high -= step;
        low = high >= step ? high - step + 1 : 0;
    }
    while (low < high) {
        size_t middle = (low + high) / 2;

        if (is_below(b, middle, t))
            low = middle + 1;
        else
            high = middle;
    }
    *is_equal = low < b->count && slice_eq(column_string(b, &b->keys, low), t->suffix);
    return low;
}

/* Interpolates a position. Keys are mostly spread evenly, so this avoids most cache misses of a
 * binary search. */
static size_t guess(const struct column_block *b, uint64_t head)
{
    uint64_t first = (uint64_t)b->keys.least, last = (uint64_t)b->keys.greatest;

    if (head <= first || head >= last)
        return head <= first ? 0 : b->count - 1u;
    return (size_t)((double)(head - first) / (double)(last - first) * (b->count - 1));
}

size_t column_block_find(const struct column_block *b, slice key, bool *is_equal)
{
    struct target t;
    size_t        pos;

    *is_equal = false;
    return aim(b, key, 0, &t, &pos) ? gallop(b, &t, guess(b, t.head), is_equal) : pos;
}

size_t column_block_find_near(const struct column_block *b, slice key, size_t skipped, size_t near,
                              bool *is_equal)
{
    struct target t;
    size_t        pos;

    ASSERT(near < b->count && skipped <= b->prefix_size);
    *is_equal = false;
    return aim(b, key, skipped, &t, &pos) ? gallop(b, &t, near, is_equal) : pos;
}
