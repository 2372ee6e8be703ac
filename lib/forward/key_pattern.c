/* A list of values has a byte for the format of each, 1 if binary, followed by its sized bytes. A
 * null or a long value is empty. */
#include "forward/key_pattern.h"

#include "base/ascii.h"
#include "base/codec.h"
#include "range/keys.h"
#include "sql/types/ops.h"

enum { VALUES_MAX = 32, VALUE_SIZE_MAX = 128, TEXT_SIZE_MAX = 1024, UUID_SIZE = 16 };

struct value {
    bool  is_binary;
    slice bytes;
};

/* ---- lists of values ---- */

static void put_value(struct buf *out, bool is_binary, slice bytes)
{
    buf_put_varint(out, is_binary);
    buf_put_sized(out, bytes.size <= VALUE_SIZE_MAX ? bytes : SLICE_EMPTY);
}

static bool take_value(slice *values, struct value *out)
{
    uint64_t format;

    if (!take_varint(values, &format))
        return false;
    out->is_binary = format != 0;
    return take_sized(values, &out->bytes);
}

/* The end of the string, word, number or parameter that begins at `at`. */
static size_t token_end(slice text, size_t at)
{
    bool is_string = text.data[at++] == '\'';

    while (at < text.size && (is_string ? text.data[at] != '\'' : ascii_is_word(text.data[at])))
        at++;
    return at;
}

void key_values_of_text(slice text, struct buf *out)
{
    size_t count = 0;

    text.size = MIN(text.size, (size_t)TEXT_SIZE_MAX);
    for (size_t at = 0, end; at < text.size && count < VALUES_MAX; at = end) {
        char c = text.data[at];
        bool is_string = c == '\'';

        end = is_string || c == '-' || c == '$' || ascii_is_word(c) ? token_end(text, at) : at + 1;
        if (is_string || ascii_is_digit(c) || (c == '-' && end > at + 1)) {
            put_value(out, false, slice_make(text.data + at + is_string, end - at - is_string));
            count++;
        }
        end += is_string;
    }
}

void key_values_of_bind(slice bind, struct buf *out)
{
    slice  field, formats;
    size_t count;

    if (!take_bytes(&bind, 2, &field) ||
        !take_bytes(&bind, 2 * (size_t)get_u16be(field.data), &formats) ||
        !take_bytes(&bind, 2, &field))
        return;
    count = MIN((size_t)get_u16be(field.data), (size_t)VALUES_MAX);
    for (size_t i = 0; i < count && take_bytes(&bind, 4, &field); i++) {
        uint32_t size = get_u32be(field.data);
        size_t   at = formats.size > 2 ? 2 * i : 0;
        slice    bytes = SLICE_EMPTY;

        if (size != UINT32_MAX && !take_bytes(&bind, size, &bytes))
            return;
        put_value(out, at < formats.size && get_u16be(formats.data + at) != 0, bytes);
    }
}

/* ---- encoding a value as a column of a key ---- */

static bool to_integer(struct value v, int64_t *out)
{
    bool overflow;

    if (!v.is_binary)
        return type_parse_int64(v.bytes, out, &overflow);
    if (v.bytes.size == 2)
        *out = (int16_t)get_u16be(v.bytes.data);
    else if (v.bytes.size == 4)
        *out = (int32_t)get_u32be(v.bytes.data);
    else if (v.bytes.size == 8)
        *out = (int64_t)get_u64be(v.bytes.data);
    else
        return false;
    return true;
}

static bool to_uuid(struct value v, uint8_t out[UUID_SIZE])
{
    size_t digits = 0;

    if (v.bytes.size == UUID_SIZE) {
        memcpy(out, v.bytes.data, UUID_SIZE);
        return v.is_binary;
    }
    for (size_t i = 0; i < v.bytes.size && digits < 2 * UUID_SIZE; i++) {
        int digit = ascii_hex_value(v.bytes.data[i]);

        if (digit < 0)
            continue;
        out[digits / 2] = (uint8_t)(out[digits / 2] << 4 | digit);
        digits++;
    }
    return digits == 2 * UUID_SIZE;
}

static bool put_column(struct buf *out, enum keyenc_kind kind, struct value v)
{
    uint8_t uuid[UUID_SIZE] = {0};
    int64_t number = 0;

    if (kind == KEYENC_INT && to_integer(v, &number))
        keyenc_put_int64(out, number, KEY_ASC);
    else if (kind == KEYENC_RAW16 && to_uuid(v, uuid))
        keyenc_put_raw16(out, uuid, KEY_ASC);
    else if (kind == KEYENC_BYTES && v.bytes.size > 0)
        keyenc_put_bytes(out, v.bytes, KEY_ASC);
    else
        return false;
    return true;
}

/* ---- patterns ---- */

static uint32_t matching_positions(struct heap *heap, slice values, slice columns)
{
    SCOPED(buf) struct buf column = {.heap = heap};
    uint32_t               positions = 0;
    struct value           v;

    for (unsigned i = 0; i < VALUES_MAX && take_value(&values, &v); i++) {
        buf_reset(&column);
        if (put_column(&column, keyenc_peek(columns), v) &&
            slice_starts_with(columns, buf_slice(&column)))
            positions |= 1U << i;
    }
    return positions;
}

void key_pattern_learn(struct key_pattern *p, struct heap *heap, slice values, slice key)
{
    slice    columns = key, prefix;
    uint64_t storage_id, index_id;
    uint32_t positions;

    if (values.size == 0 || !key_take_index(&columns, &storage_id, &index_id))
        return;
    prefix = slice_make(key.data, key.size - columns.size);
    positions = matching_positions(heap, values, columns);
    if (slice_eq(prefix, slice_make(p->prefix, p->prefix_size)) &&
        (p->positions & positions) != 0) {
        p->positions &= positions;
        p->is_confirmed = true;
    } else if (prefix.size <= sizeof p->prefix) {
        *p = (struct key_pattern){
            .prefix_size = prefix.size, .kind = keyenc_peek(columns), .positions = positions};
        memcpy(p->prefix, prefix.data, prefix.size);
    }
}

bool key_pattern_apply(const struct key_pattern *p, slice values, struct buf *out)
{
    struct value v;

    for (unsigned i = 0; p->is_confirmed && i < VALUES_MAX && take_value(&values, &v); i++) {
        if ((p->positions & 1U << i) == 0)
            continue;
        buf_append(out, p->prefix, p->prefix_size);
        return put_column(out, p->kind, v);
    }
    return false;
}
