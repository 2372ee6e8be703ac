/* The type sparsevec: I/O and sort order. */
#include "base/sort.h"
#include "sql/extension/vector/vector_internal.h"
#include "sql/types/reader.h"
#include "sql/types/text/string.h"

bool sparsevec_is_sound(slice v)
{
    return v.size % 8 == 4 && sparse_count(v) <= SPARSE_ELEMENTS_MAX && sparse_dimensions(v) > 0 &&
           sparse_dimensions(v) <= SPARSE_DIMENSIONS_MAX;
}

status sparse_elements_new(struct arena *a, size_t count, struct sparse_element **out)
{
    void *memory;

    TRY_RETURN(arena_try_alloc(a, MAX(count, 1) * sizeof **out, &memory));
    *out = memory;
    return STATUS_OK;
}

status sparse_pack(struct arena *a, size_t dimensions, const struct sparse_element *elements,
                   size_t count, datum *out)
{
    void *memory;

    TRY_RETURN(arena_try_alloc(a, 4 + 8 * count, &memory));
    char *bytes = memory;

    put_u32le(bytes, (uint32_t)dimensions);
    for (size_t i = 0; i < count; i++) {
        put_u32le(bytes + 4 + 4 * i, elements[i].index);
        put_u32le(bytes + 4 + 4 * (count + i), float_to_bits(elements[i].value));
    }
    out->s = slice_make(bytes, 4 + 8 * count);
    return STATUS_OK;
}

static status check_indexes(const struct sparse_element *elements, size_t count, size_t dimensions)
{
    for (size_t i = 0; i < count; i++) {
        if (elements[i].index >= dimensions)
            return status_new(ST_DATA_EXCEPTION, "sparsevec index out of bounds");
        if (i > 0 && elements[i].index < elements[i - 1].index)
            return status_new(ST_DATA_EXCEPTION, "sparsevec indices must be in ascending order");
        if (i > 0 && elements[i].index == elements[i - 1].index)
            return status_new(ST_DATA_EXCEPTION, "sparsevec indices must not contain duplicates");
    }
    return STATUS_OK;
}

/* ---- text form: {1:0.5,4:2}/5, with indexes from 1 in any order ---- */

/* Consume white space and an integer. A magnitude beyond INT32_MAX is read as INT32_MAX. */
static bool read_integer(slice *text, int64_t *out)
{
    bool is_negative = read_mark(text, '-'), has_digits = false;

    if (!is_negative)
        read_char(text, '+');
    for (*out = 0; ascii_is_digit(read_peek(*text)); has_digits = true) {
        *out = MIN(*out * 10 + (text->data[0] - '0'), INT32_MAX);
        *text = slice_from(*text, 1);
    }
    *out = is_negative ? -*out : *out;
    return has_digits;
}

/* An upper bound of the number of elements. It stops counting above the limit. */
static size_t count_items(slice text)
{
    size_t count = 1;

    for (size_t i = 0; i < text.size && count <= SPARSE_ELEMENTS_MAX; i++)
        count += text.data[i] == ',';
    return count;
}

/* Consume the elements and the closing brace. Zeros are dropped. */
static status read_elements(struct arena *a, const struct type *t, slice whole, slice *text,
                            struct sparse_element *elements, size_t *count)
{
    if (read_mark(text, '}'))
        return STATUS_OK;
    do {
        int64_t index;
        float   value;

        if (!read_integer(text, &index) || !read_mark(text, ':'))
            return type_syntax_error(t, whole);
        TRY_RETURN(vector_read_element(a, t, whole, text, &value));
        if (value != 0)
            elements[(*count)++] = (struct sparse_element){(uint32_t)(index - 1), value};
    } while (read_mark(text, ','));
    return read_char(text, '}') ? STATUS_OK : type_syntax_error(t, whole);
}

static int compare_indexes(const void *a, const void *b, UNUSED void *ctx)
{
    const struct sparse_element *x = a, *y = b;

    return (x->index > y->index) - (x->index < y->index);
}

status sparsevec_input(UNUSED struct sql_context *c, struct arena *a, const struct type *t,
                       slice text, int32_t typmod, datum *out)
{
    struct sparse_element *elements;
    slice                  rest = text;
    size_t                 capacity = count_items(text), count = 0;
    int64_t                dimensions;

    TRY_RETURN(sparse_check_count((int64_t)capacity));
    if (!read_mark(&rest, '{'))
        return status_detail(type_syntax_error(t, text), "Vector contents must start with \"{\".");
    TRY_RETURN(sparse_elements_new(a, capacity, &elements));
    TRY_RETURN(read_elements(a, t, text, &rest, elements, &count));
    if (!read_mark(&rest, '/'))
        return status_detail(type_syntax_error(t, text), "Unexpected end of input.");
    if (!read_integer(&rest, &dimensions))
        return type_syntax_error(t, text);
    if (!read_end(&rest))
        return status_detail(type_syntax_error(t, text), "Junk after closing.");
    TRY_RETURN(vector_check_dimensions(OID_SPARSEVEC, dimensions));
    TRY_RETURN(vector_check_typmod(typmod, (size_t)dimensions));
    sort_stable(arena_heap(a), elements, count, sizeof *elements, compare_indexes, NULL);
    TRY_RETURN(check_indexes(elements, count, (size_t)dimensions));
    return sparse_pack(a, (size_t)dimensions, elements, count, out);
}

status sparsevec_output(UNUSED struct sql_context *c, UNUSED const struct type *t, datum v,
                        struct buf *out)
{
    buf_put_u8(out, '{');
    for (size_t i = 0; i < sparse_count(v.s); i++) {
        buf_printf(out, "%s%u:", i > 0 ? "," : "", sparse_index(v.s, i) + 1);
        vector_format_element(sparse_value(v.s, i), out);
    }
    buf_printf(out, "}/%zu", sparse_dimensions(v.s));
    return STATUS_OK;
}

/* ---- binary form: dimensions | count | 0 | the indexes | the values; 32 bits, big-endian ---- */

enum { SPARSE_HEADER_SIZE = 12 };

static status receive_header(slice bytes, int32_t typmod, size_t *dimensions, size_t *count)
{
    if (bytes.size < SPARSE_HEADER_SIZE)
        return type_receive_size(bytes, SPARSE_HEADER_SIZE);
    *dimensions = get_u32be(bytes.data);
    *count = get_u32be(bytes.data + 4);
    TRY_RETURN(vector_check_dimensions(OID_SPARSEVEC, (int32_t)*dimensions));
    TRY_RETURN(sparse_check_count((int32_t)*count));
    if (*count > *dimensions)
        return status_new(ST_LIMIT_EXCEEDED, "sparsevec cannot have more elements than dimensions");
    TRY_RETURN(vector_check_typmod(typmod, *dimensions));
    TRY_RETURN(vector_check_reserved((int32_t)get_u32be(bytes.data + 8)));
    return type_receive_size(bytes, SPARSE_HEADER_SIZE + 8 * *count);
}

status sparsevec_receive(UNUSED struct sql_context *c, struct arena *a, UNUSED const struct type *t,
                         slice bytes, int32_t typmod, datum *out)
{
    struct sparse_element *elements;
    size_t                 dimensions = 0, count = 0;

    TRY_RETURN(receive_header(bytes, typmod, &dimensions, &count));
    TRY_RETURN(sparse_elements_new(a, count, &elements));
    for (size_t i = 0; i < count; i++) {
        const char *index = bytes.data + SPARSE_HEADER_SIZE + 4 * i;

        elements[i].index = get_u32be(index);
        elements[i].value = float_from_bits(get_u32be(index + 4 * count));
    }
    TRY_RETURN(check_indexes(elements, count, dimensions));
    for (size_t i = 0; i < count; i++) {
        TRY_RETURN(vector_check_element(OID_SPARSEVEC, elements[i].value));
        if (elements[i].value == 0)
            return status_new(ST_DATA_EXCEPTION,
                              "binary representation of sparsevec cannot contain zero values");
    }
    return sparse_pack(a, dimensions, elements, count, out);
}

status sparsevec_send(UNUSED struct sql_context *c, UNUSED const struct type *t, datum v,
                      struct buf *out)
{
    buf_put_u32be(out, (uint32_t)sparse_dimensions(v.s));
    buf_put_u32be(out, (uint32_t)sparse_count(v.s));
    buf_put_u32be(out, 0);
    for (size_t at = 4; at < v.s.size; at += 4)
        buf_put_u32be(out, get_u32le(v.s.data + at));
    return STATUS_OK;
}

/* ---- order: that of the same values as dense vectors ----
 *
 * A value is compared as a list of 64-bit steps: one per element, and one for its end. The low half
 * of a step is the element's element_to_order(), or 0. The high half is:
 *
 *     the end             2 * dimensions    a shorter vector comes first
 *     negative element    2 * index + 1     it is less than the zero of a vector with a later index
 *     positive element    ~index            it is greater than that zero, and than any end */

static uint64_t step_at(slice v, size_t position)
{
    if (position == sparse_count(v))
        return (uint64_t)(2 * sparse_dimensions(v)) << 32;
    uint32_t index = sparse_index(v, position);
    float    value = sparse_value(v, position);

    return (uint64_t)(value < 0 ? 2 * index + 1 : ~index) << 32 |
           element_to_order(float_to_bits(value), BIT(31));
}

int sparsevec_compare(datum a, datum b)
{
    for (size_t i = 0; i <= MIN(sparse_count(a.s), sparse_count(b.s)); i++) {
        uint64_t x = step_at(a.s, i), y = step_at(b.s, i);

        if (x != y)
            return x < y ? -1 : 1;
    }
    return 0;
}

uint64_t sparsevec_hash(datum v)
{
    return type_hash_bytes(v.s);
}

/* A key is a string of the steps, big-endian. */
void sparsevec_key_encode(datum v, struct buf *out, bool *exact)
{
    struct buf steps SCOPED(buf);

    buf_init_like(&steps, out);
    for (size_t i = 0; i <= sparse_count(v.s); i++)
        buf_put_u64be(&steps, step_at(v.s, i));
    text_key_encode((datum){.s = buf_slice(&steps)}, out, exact);
}

status sparsevec_key_decode(struct arena *a, slice *key, datum *out)
{
    struct sparse_element *elements;
    datum                  steps;

    TRY_RETURN(text_key_decode(a, key, &steps));
    if (steps.s.size == 0 || steps.s.size % 8 != 0)
        return key_corrupt("sparsevec");
    size_t count = steps.s.size / 8 - 1;

    TRY_RETURN(sparse_elements_new(a, count, &elements));
    for (size_t i = 0; i < count; i++) {
        uint32_t high = get_u32be(steps.s.data + 8 * i), low = get_u32be(steps.s.data + 8 * i + 4);

        elements[i].value = float_from_bits(element_from_order(low, BIT(31)));
        elements[i].index = elements[i].value < 0 ? high / 2 : ~high;
    }
    TRY_RETURN(sparse_pack(a, get_u32be(steps.s.data + 8 * count) / 2, elements, count, out));
    return sparsevec_is_sound(out->s) ? STATUS_OK : key_corrupt("sparsevec");
}
