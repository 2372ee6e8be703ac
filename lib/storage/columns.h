/* lib/storage/columns.h: a data block that stores its rows column by column. Pure functions on any
 * thread; docs/formats.md draws the bytes, and lsm/column_builder.h writes them.
 *
 * The entries of such a block are values of different keys, and each value has this form:
 *
 *     head: varint | { varint step to the next field's number | field } ...
 *
 * No field's number is above the head. The block says only how each field is delimited. It knows no
 * types, and gives back the exact bytes of every value. A reader that knows the types must check that
 * they fit before it takes a column for its own. */
#ifndef LINERA_STORAGE_COLUMNS_H
#define LINERA_STORAGE_COLUMNS_H

#include "base/codec.h"
#include "base/status.h"
#include "hlc/hlc.h"

enum {
    COLUMN_BLOCK_LAYOUT = 3,
    COLUMN_BLOCK_SIZE_MAX = 65535 - 16,
    COLUMN_BLOCK_ROWS_MAX = 1024,
    COLUMN_BLOCK_FIELDS_MAX = 128,
    COLUMN_BLOCK_KEY_SIZE_MAX = 8193,
    COLUMN_BLOCK_PADDING = 8, /* so a word can be read at every number and string */
    COLUMN_HEAD_MAX = 16383,
    COLUMN_CODES_MAX = 256,
    COLUMN_SCALE_MAX = 38,
    COLUMN_STRIDE_VARIES = 0xffff,
};

/* How a field is delimited in its row. */
enum field_syntax {
    FIELD_VARINT,  /* a zigzag number */
    FIELD_SIZED,   /* a varint, then as many bytes */
    FIELD_EIGHT,   /* bytes */
    FIELD_SIXTEEN, /* bytes */
    FIELD_TRIPLE,  /* three varints */
    FIELD_SYNTAXES
};

enum column_encoding {
    COLUMN_INTEGERS, /* numbers; of FIELD_VARINT and FIELD_EIGHT */
    /* Numbers; of FIELD_SIZED: is negative u8 | scale u16 | magnitude without its leading zeros. */
    COLUMN_DECIMALS,
    COLUMN_STRINGS,    /* a string for each row; a size in front of it is left out */
    COLUMN_DICTIONARY, /* numbers from 0, and a string for each of them */
};

/* Offsets count from the beginning of the block. */
struct stored_column {
    int64_t  least, greatest; /* of the numbers */
    uint16_t number;          /* of the field, from 1 */
    uint8_t  syntax, encoding;
    uint8_t  width; /* bytes of each number less `least`: 0, 1, 2, 4 or 8 */
    uint8_t  scale;
    uint16_t stride;   /* the size of all strings, or COLUMN_STRIDE_VARIES */
    uint16_t presence; /* of a bit for each row; 0: all rows have the field */
    uint16_t numbers;
    uint16_t strings; /* of the first; if they vary, of the offsets of all and of their end */
    uint16_t zero;
};

struct column_block {
    uint8_t              layout, level;
    uint16_t             count, prefix_size, field_count;
    uint32_t             entry_bytes; /* of all keys and values */
    uint32_t             value_room;  /* what column_block_value() may write */
    /* The keys without their prefix. The bounds are string_head() of the first and the last. */
    struct stored_column keys;
    struct stored_column times; /* these numbers have no sign */
    struct stored_column heads; /* twice the head, and 1 if a zero byte pads its varint */
    struct stored_column fields[];
};

/* Check bytes of any content, which lie at a multiple of 8. After success they are a struct
 * column_block, no function here reads outside them, and all numbers are within their bounds.
 * CORRUPT. */
status column_block_check(slice raw) MUST_CHECK;

/* The right value_room of a block that is sound otherwise. */
uint32_t column_block_room(const struct column_block *b);

static inline const char *column_block_at(const struct column_block *b, size_t offset)
{
    return (const char *)b + offset;
}

/* What all keys begin with. The first byte is the engine's. */
static inline slice column_block_prefix(const struct column_block *b)
{
    return slice_make(b->fields + b->field_count, b->prefix_size);
}

static inline bool column_has(const struct column_block *b, const struct stored_column *c,
                              size_t pos)
{
    return c->presence == 0 || (*column_block_at(b, c->presence + pos / 8) >> pos % 8 & 1) != 0;
}

static inline uint64_t column_width_mask(const struct stored_column *c)
{
    return c->width == 8 ? UINT64_MAX : (UINT64_C(1) << 8 * c->width) - 1;
}

/* A row without the field has the least one. */
static inline int64_t column_number(const struct column_block *b, const struct stored_column *c,
                                    size_t pos)
{
    uint64_t word = get_u64le(column_block_at(b, c->numbers + pos * c->width));

    return (int64_t)((uint64_t)c->least + (word & column_width_mask(c)));
}

/* `at` is a row's position, or a code of a dictionary. */
static inline slice column_string(const struct column_block *b, const struct stored_column *c,
                                  size_t at)
{
    const char *offsets;

    if (c->stride != COLUMN_STRIDE_VARIES)
        return slice_make(column_block_at(b, c->strings + at * c->stride), c->stride);
    offsets = column_block_at(b, c->strings + 2 * at);
    return slice_make(column_block_at(b, get_u16le(offsets)),
                      (size_t)(get_u16le(offsets + 2) - get_u16le(offsets)));
}

/* The first eight bytes as a number, filled with zeros. A word must be readable there. */
static inline uint64_t string_head(slice s)
{
    return get_u64be(s.data) & (s.size >= 8 ? UINT64_MAX : ~(UINT64_MAX >> 8 * s.size));
}

enum { DECIMAL_HEADER_SIZE = 3, DECIMAL_ROOM = DECIMAL_HEADER_SIZE + 8 };

/* The string that a number of COLUMN_DECIMALS stands for, written to DECIMAL_ROOM bytes. */
slice column_decimal(const struct stored_column *c, int64_t number, char *room);

/* The value of an entry, written to b->value_room bytes. */
slice column_block_value(const struct column_block *b, size_t pos, char *room);
/* Have the memory of that value fetched, all columns at once. */
void  column_block_expect(const struct column_block *b, size_t pos);

static inline hlc_ts column_block_ts(const struct column_block *b, size_t pos)
{
    return (hlc_ts)column_number(b, &b->times, pos);
}

/* The position of the first key at or above `key`, and whether it is that key. */
size_t column_block_find(const struct column_block *b, slice key, bool *is_equal);
/* The same if the answer is probably close to `near`. Both keys lack the first `skipped` bytes, which
 * must be in the prefix. */
size_t column_block_find_near(const struct column_block *b, slice key, size_t skipped, size_t near,
                              bool *is_equal);

#endif
