/* lib/storage/columns.h: column blocks: SSTable data blocks that store their rows column by column
 * (the PAX layout). Pure functions for any thread. docs/reference/formats.md specifies the bytes,
 * and lsm/sstable/column_builder.h writes them.
 *
 * Every entry of such a block is a value, and no key occurs twice. Each value has this form:
 *
 *     head: varint | { varint step to the next field's number | field } ...
 *
 * No field number exceeds the head. A first step of 0 introduces the field 0, which has four bytes.
 * The block records only how each field is delimited. It has no
 * types, and reproduces the exact bytes of every value. A reader that knows the types must check
 * them against the block before it reads a column directly.
 *
 * Wide rows use two more layouts of the same struct. The header of a *row group* has keys, times,
 * heads and the descriptions of the fields, but not their data. A *chunk* has only one field with
 * its data: either a field of the group, or the whole values of some of its rows. */
#ifndef LINERA_STORAGE_COLUMNS_H
#define LINERA_STORAGE_COLUMNS_H

#include "base/codec.h"
#include "base/status.h"
#include "hlc/hlc.h"

enum {
    COLUMN_BLOCK_LAYOUT = 3,
    ROW_GROUP_LAYOUT = 4,
    CHUNK_LAYOUT = 5,
    ROW_GROUP_FIELDS_MAX = 1024,
    CHUNK_SIZE_MAX = 16 << 20,
    COLUMN_BLOCK_SIZE_MAX = 65535 - 16,
    COLUMN_BLOCK_ROWS_MAX = 1024,
    COLUMN_BLOCK_FIELDS_MAX = 128,
    COLUMN_BLOCK_KEY_SIZE_MAX = 8193,
    COLUMN_BLOCK_PADDING = 8, /* lets a whole word be read at any number or string */
    COLUMN_HEAD_MAX = 16383,
    /* Only a hint for finding the fields: a head above this number is usually a count plus this
     * number, and the fields above it have sixteen bytes. */
    COLUMN_TAIL_BASE = 2048,
    COLUMN_CODES_MAX = 256,
    COLUMN_SCALE_MAX = 38,
    COLUMN_STRIDE_LONG = 0xfffe, /* sizes vary, and offsets have 32 bits; only in a chunk */
    COLUMN_STRIDE_VARIES = 0xffff,
};

/* How a field is delimited in its row. */
enum field_syntax {
    FIELD_VARINT,  /* a zigzag varint */
    FIELD_SIZED,   /* a varint length, then the bytes */
    FIELD_EIGHT,   /* fixed number of bytes */
    FIELD_SIXTEEN, /* fixed number of bytes */
    FIELD_TRIPLE,  /* three varints */
    FIELD_FOUR,    /* of the field 0, and of no other */
    FIELD_SYNTAXES
};

static inline bool field_is_number(enum field_syntax syntax)
{
    return syntax == FIELD_VARINT || syntax == FIELD_EIGHT || syntax == FIELD_FOUR;
}

enum column_encoding {
    COLUMN_INTEGERS, /* numbers, for FIELD_VARINT, FIELD_EIGHT and FIELD_FOUR */
    /* Numbers, for a FIELD_SIZED of the form: is negative u8 | scale u16 | magnitude without
     * leading zeros. */
    COLUMN_DECIMALS,
    COLUMN_STRINGS,    /* one string per row, without its length prefix */
    COLUMN_DICTIONARY, /* codes from 0, and one string per code */
    COLUMN_UNCOPIED,   /* only in a row group: the strings are so long that they have no chunk */
};

/* Describes one column. Offsets are relative to the start of the block. In the fields of a row
 * group, `presence` is 0 or 1, and `width`, `stride` and the other offsets are 0. */
struct stored_column {
    int64_t  least, greatest; /* bounds of the numbers */
    uint16_t number;          /* of the field */
    uint8_t  syntax, encoding;
    uint8_t  width; /* bytes per number, stored minus `least`: 0, 1, 2, 4 or 8 */
    uint8_t  scale;
    uint16_t stride;   /* the size of every string, or COLUMN_STRIDE_LONG or _VARIES */
    uint16_t presence; /* offset of the presence bitmap; 0: all rows have the field */
    uint16_t numbers;
    /* Offset of the first string. If sizes vary: offset of an array with the offset of each string
     * and of the end. */
    uint16_t strings;
    uint16_t zero;
};

struct column_block {
    uint8_t  layout, level;
    uint16_t count, prefix_size, field_count;
    uint32_t entry_bytes; /* total size of keys and values */
    union {
        uint32_t value_buffer_size; /* most that column_block_value() writes */
        struct {                    /* of a row group: see lsm/sstable/row_group.h */
            uint16_t directory, row_chunk_count;
        };
    };
    /* The keys without their common prefix. The bounds are string_head() of the first and the last
     * key. */
    struct stored_column keys;
    struct stored_column times; /* unsigned numbers */
    struct stored_column heads; /* 2 * head, plus 1 if a zero byte pads its varint */
    struct stored_column fields[];
};

/* Validates untrusted bytes, which must be 8-byte aligned. On success they form a struct
 * column_block, no function here reads outside them, and all numbers are within their bounds.
 * Otherwise returns CORRUPT. It accepts a row group too, but does not check its directory. */
status column_block_check(slice raw) MUST_CHECK;
/* The same for a chunk. */
status chunk_check(slice raw) MUST_CHECK;

static inline bool is_row_group(const struct column_block *b)
{
    return b->layout == ROW_GROUP_LAYOUT;
}

/* Computes the correct value_buffer_size for an otherwise valid block. */
uint32_t column_block_buffer_size(const struct column_block *b);

static inline const char *column_block_at(const struct column_block *b, size_t offset)
{
    return (const char *)b + offset;
}

/* Returns the common prefix of all keys. Its first byte is the engine's key space byte. */
static inline slice column_block_prefix(const struct column_block *b)
{
    return slice_make(b->fields + b->field_count, b->prefix_size);
}

/* Returns NULL if no entry has it. */
static inline const struct stored_column *column_block_field_zero(const struct column_block *b)
{
    return b->field_count > 0 && b->fields[0].number == 0 ? b->fields : NULL;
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

/* Returns the column's minimum for a row that lacks the field. */
static inline int64_t column_number(const struct column_block *b, const struct stored_column *c,
                                    size_t pos)
{
    uint64_t word = get_u64le(column_block_at(b, c->numbers + pos * c->width));

    return (int64_t)((uint64_t)c->least + (word & column_width_mask(c)));
}

/* `at` is a row position, or a dictionary code. */
static inline slice column_string(const struct column_block *b, const struct stored_column *c,
                                  size_t at)
{
    const char *offsets;

    if (c->stride < COLUMN_STRIDE_LONG)
        return slice_make(column_block_at(b, c->strings + at * c->stride), c->stride);
    if (c->stride == COLUMN_STRIDE_LONG) {
        offsets = column_block_at(b, c->strings + 4 * at);
        return slice_make(column_block_at(b, get_u32le(offsets)),
                          get_u32le(offsets + 4) - get_u32le(offsets));
    }
    offsets = column_block_at(b, c->strings + 2 * at);
    return slice_make(column_block_at(b, get_u16le(offsets)),
                      (size_t)(get_u16le(offsets + 2) - get_u16le(offsets)));
}

/* Returns the first eight bytes as a number, padded with zeros. Eight bytes must be readable at
 * s.data. */
static inline uint64_t string_head(slice s)
{
    return get_u64be(s.data) & (s.size >= 8 ? UINT64_MAX : ~(UINT64_MAX >> 8 * s.size));
}

enum { DECIMAL_HEADER_SIZE = 3, DECIMAL_BUFFER_SIZE = DECIMAL_HEADER_SIZE + 8 };

/* Converts a number of COLUMN_DECIMALS back to its string. `scratch` has DECIMAL_BUFFER_SIZE
 * bytes. */
slice column_decimal(const struct stored_column *c, int64_t number, char *scratch);

/* Reassembles the value of an entry; not in a row group. `scratch` has b->value_buffer_size
 * bytes. */
slice column_block_value(const struct column_block *b, size_t pos, char *scratch);
/* Prefetches all columns of that value into the CPU cache. */
void  column_block_prefetch(const struct column_block *b, size_t pos);

static inline hlc_ts column_block_ts(const struct column_block *b, size_t pos)
{
    return (hlc_ts)column_number(b, &b->times, pos);
}

/* Returns the position of the first key at or above `key`. *is_equal reports an exact match. */
size_t column_block_find(const struct column_block *b, slice key, bool *is_equal);
/* Like column_block_find(), for a result that is probably close to `near`. Keys are compared
 * without their first `skipped` bytes, which `key` omits and which must be part of the prefix. */
size_t column_block_find_near(const struct column_block *b, slice key, size_t skipped, size_t near,
                              bool *is_equal);

#endif
