/* The types vector and halfvec: I/O and sort order. */
#include "sql/extension/vector/vector_internal.h"
#include "sql/types/reader.h"
#include "sql/types/text/string.h"

static bool dense_is_sound(uint32_t type, slice v)
{
    return v.size > 0 && v.size % dense_element_size(type) == 0 &&
           dense_dimensions(type, v) <= DENSE_DIMENSIONS_MAX;
}

status dense_new(struct arena *a, uint32_t type, int64_t dimensions, int32_t typmod, char **bytes,
                 datum *out)
{
    void *memory;

    TRY_RETURN(vector_check_dimensions(type, dimensions));
    TRY_RETURN(vector_check_typmod(typmod, (size_t)dimensions));
    size_t size = (size_t)dimensions * dense_element_size(type);

    TRY_RETURN(arena_try_alloc(a, size, &memory));
    *bytes = memory;
    out->s = slice_make(memory, size);
    return STATUS_OK;
}

status dense_put_checked(uint32_t type, char *bytes, size_t position, float element)
{
    if (LIKELY(isfinite(dense_put(type, bytes, position, element))))
        return STATUS_OK;
    TRY_RETURN(vector_check_element(type, element));
    struct buf text SCOPED(buf);

    buf_init(&text, NULL);
    vector_format_element(element, &text);
    return vector_range_error(type, buf_slice(&text));
}

/* ---- text form: [1,2.5,3] ---- */

status dense_input(UNUSED struct sql_context *c, struct arena *a, const struct type *t, slice text,
                   int32_t typmod, datum *out)
{
    struct buf elements SCOPED(buf);
    slice               rest = text;
    size_t              count = 0, size = dense_element_size(t->oid);

    buf_init_in(&elements, a);
    if (!read_mark(&rest, '['))
        return status_detail(type_syntax_error(t, text), "Vector contents must start with \"[\".");
    if (read_mark(&rest, ']'))
        return vector_check_dimensions(t->oid, 0);
    do {
        float element;

        if (++count > DENSE_DIMENSIONS_MAX)
            return vector_check_dimensions(t->oid, (int64_t)count);
        TRY_RETURN(vector_read_element(a, t, text, &rest, &element));
        dense_put(t->oid, buf_reserve(&elements, size), 0, element);
        buf_advance(&elements, size);
    } while (read_mark(&rest, ','));
    if (!read_char(&rest, ']'))
        return type_syntax_error(t, text);
    if (!read_end(&rest))
        return status_detail(type_syntax_error(t, text), "Junk after closing right brace.");
    TRY_RETURN(vector_check_typmod(typmod, count));
    return arena_try_copy(a, buf_slice(&elements), &out->s);
}

status dense_output(UNUSED struct sql_context *c, const struct type *t, datum v, struct buf *out)
{
    uint32_t type = t->oid;

    buf_put_u8(out, '[');
    for (size_t i = 0; i < dense_dimensions(type, v.s); i++) {
        if (i > 0)
            buf_put_u8(out, ',');
        vector_format_element(dense_get(type, v.s, i), out);
    }
    buf_put_u8(out, ']');
    return STATUS_OK;
}

/* ---- binary form: dimensions i16be | 0 i16be | the elements, big-endian ---- */

enum { DENSE_HEADER_SIZE = 4 };

static void swap_elements(uint32_t type, slice from, char *to)
{
    for (size_t i = 0; i < dense_dimensions(type, from); i++) {
        if (type == OID_HALFVEC)
            put_u16be(to + 2 * i, get_u16le(from.data + 2 * i));
        else
            put_u32be(to + 4 * i, get_u32le(from.data + 4 * i));
    }
}

status dense_receive(UNUSED struct sql_context *c, struct arena *a, const struct type *t,
                     slice bytes, int32_t typmod, datum *out)
{
    char *elements;

    if (bytes.size < DENSE_HEADER_SIZE)
        return type_receive_size(bytes, DENSE_HEADER_SIZE);
    TRY_RETURN(dense_new(a, t->oid, (int16_t)get_u16be(bytes.data), typmod, &elements, out));
    TRY_RETURN(vector_check_reserved((int16_t)get_u16be(bytes.data + 2)));
    TRY_RETURN(type_receive_size(bytes, DENSE_HEADER_SIZE + out->s.size));
    swap_elements(t->oid, slice_from(bytes, DENSE_HEADER_SIZE), elements);
    for (size_t i = 0; i < dense_dimensions(t->oid, out->s); i++)
        if (!isfinite(dense_get(t->oid, out->s, i)))
            return vector_check_element(t->oid, dense_get(t->oid, out->s, i));
    return STATUS_OK;
}

status dense_send(UNUSED struct sql_context *c, const struct type *t, datum v, struct buf *out)
{
    uint32_t type = t->oid;

    buf_put_u16be(out, (uint16_t)dense_dimensions(type, v.s));
    buf_put_u16be(out, 0);
    swap_elements(type, v.s, buf_reserve(out, v.s.size));
    buf_advance(out, v.s.size);
    return STATUS_OK;
}

/* ---- order: element by element, and a prefix comes first ---- */

static uint32_t sign_bit(uint32_t type)
{
    return type == OID_HALFVEC ? BIT(15) : BIT(31);
}

static uint32_t bits_at(uint32_t type, slice v, size_t position)
{
    return type == OID_HALFVEC ? get_u16le(v.data + 2 * position)
                               : get_u32le(v.data + 4 * position);
}

static uint32_t order_at(uint32_t type, slice v, size_t position)
{
    uint32_t order = element_to_order(bits_at(type, v, position), sign_bit(type));

    return type == OID_HALFVEC ? (uint16_t)order : order;
}

static int dense_compare(uint32_t type, slice a, slice b)
{
    for (size_t i = 0; i < dense_dimensions(type, a.size < b.size ? a : b); i++) {
        uint32_t x = order_at(type, a, i), y = order_at(type, b, i);

        if (x != y)
            return x < y ? -1 : 1;
    }
    return (a.size > b.size) - (a.size < b.size);
}

static uint64_t dense_hash(uint32_t type, slice v)
{
    uint64_t hash = 0;

    for (size_t i = 0; i < dense_dimensions(type, v); i++)
        hash = ((hash << 23 | hash >> 41) ^ order_at(type, v, i)) * UINT64_C(0x9e3779b97f4a7c15);
    return integer_hash((datum){.i = (int64_t)hash});
}

/* A key is a string of the elements' order_at(), big-endian. It loses the sign of a zero. */
static void dense_key_encode(uint32_t type, slice v, struct buf *out, bool *exact)
{
    struct buf order SCOPED(buf);

    buf_init_like(&order, out);
    for (size_t i = 0; i < dense_dimensions(type, v); i++) {
        if (bits_at(type, v, i) == sign_bit(type))
            *exact = false;
        if (type == OID_HALFVEC)
            buf_put_u16be(&order, (uint16_t)order_at(type, v, i));
        else
            buf_put_u32be(&order, order_at(type, v, i));
    }
    text_key_encode((datum){.s = buf_slice(&order)}, out, exact);
}

static status dense_key_decode(struct arena *a, uint32_t type, slice *key, datum *out)
{
    datum order;
    char *bytes;

    TRY_RETURN(text_key_decode(a, key, &order));
    if (!dense_is_sound(type, order.s))
        return key_corrupt(type_by_oid(type)->name);
    TRY_RETURN(dense_new(a, type, (int64_t)dense_dimensions(type, order.s), -1, &bytes, out));
    for (size_t at = 0; at < order.s.size; at += dense_element_size(type)) {
        const char *from = order.s.data + at;

        if (type == OID_HALFVEC)
            put_u16le(bytes + at, (uint16_t)element_from_order(get_u16be(from), sign_bit(type)));
        else
            put_u32le(bytes + at, element_from_order(get_u32be(from), sign_bit(type)));
    }
    return STATUS_OK;
}

/* These members of struct type do not receive the type. */
#define DENSE_TYPE(p, type)                                                                        \
    bool p##_is_sound(slice v)                                                                     \
    {                                                                                              \
        return dense_is_sound(type, v);                                                            \
    }                                                                                              \
    int p##_compare(datum a, datum b)                                                              \
    {                                                                                              \
        return dense_compare(type, a.s, b.s);                                                      \
    }                                                                                              \
    uint64_t p##_hash(datum v)                                                                     \
    {                                                                                              \
        return dense_hash(type, v.s);                                                              \
    }                                                                                              \
    void p##_key_encode(datum v, struct buf *out, bool *exact)                                     \
    {                                                                                              \
        dense_key_encode(type, v.s, out, exact);                                                   \
    }                                                                                              \
    status p##_key_decode(struct arena *a, slice *key, datum *out)                                 \
    {                                                                                              \
        return dense_key_decode(a, type, key, out);                                                \
    }

DENSE_TYPE(floatvec, OID_VECTOR)
DENSE_TYPE(halfvec, OID_HALFVEC)
