/* One element of a vector as text. */
#include <errno.h>
#include <stdlib.h>

#include "sql/extension/vector/vector_internal.h"
#include "sql/types/number/float.h"
#include "sql/types/reader.h"

static bool ends_element(char c)
{
    return c == ',' || c == ']' || c == '}';
}

/* The fast path for numbers like -0.0123. Returns the size of the number, or 0 if strtof() must
 * read it.
 *
 * The quotient below is rounded twice, so it is within two units in the last place of a double.
 * Rounding it to a float returns what strtof() returns, unless it is that close to the midpoint
 * between two floats. */
static size_t read_plain(slice text, float *out)
{
    enum { DECIMALS_MAX = 22, SIZE_PLAIN_MAX = 32, EXTRA_BITS = 29, MARGIN = 4 };
    static const double powers[DECIMALS_MAX + 1] = {1e0,  1e1,  1e2,  1e3,  1e4,  1e5,  1e6,  1e7,
                                                    1e8,  1e9,  1e10, 1e11, 1e12, 1e13, 1e14, 1e15,
                                                    1e16, 1e17, 1e18, 1e19, 1e20, 1e21, 1e22};
    size_t   first = read_peek(text) == '-', end = MIN(text.size, SIZE_PLAIN_MAX), at, point = 0;
    uint64_t digits = 0, bits;

    for (at = first; at < end && digits < INT64_MAX / 10; at++) {
        if (ascii_is_digit(text.data[at]))
            digits = digits * 10 + (uint64_t)(text.data[at] - '0');
        else if (text.data[at] == '.' && point == 0 && at > first)
            point = at;
        else
            break;
    }
    size_t decimals = point > 0 ? at - point - 1 : 0;

    if (at == first || at == text.size || !ends_element(text.data[at]) || decimals > DECIMALS_MAX)
        return 0;
    double quotient = (double)(int64_t)digits / powers[decimals];

    memcpy(&bits, &quotient, sizeof bits);
    if (((bits + MARGIN - BIT(EXTRA_BITS - 1)) & (BIT(EXTRA_BITS) - 1)) <= 2 * MARGIN)
        return 0;
    *out = copysignf((float)quotient, first > 0 ? -1.0f : 1.0f);
    return at;
}

/* Returns the size of the number, or 0 if the text does not begin with one. */
static size_t read_any(struct arena *a, slice text, float *out, bool *is_out_of_range)
{
    struct buf copy SCOPED(buf);
    size_t          size = 0;
    char           *end;

    while (size < text.size && !ends_element(text.data[size]))
        size++;
    buf_init_in(&copy, a);
    buf_append(&copy, text.data, size);
    const char *start = buf_cstr(&copy);

    errno = 0;
    *out = strtof(start, &end);
    *is_out_of_range = errno == ERANGE;
    return (size_t)(end - start);
}

status vector_read_element(struct arena *a, const struct type *t, slice whole, slice *text,
                           float *out)
{
    bool is_out_of_range = false;

    read_spaces(text);
    size_t size = read_plain(*text, out);

    if (size == 0)
        size = read_any(a, *text, out, &is_out_of_range);
    if (size == 0)
        return type_syntax_error(t, whole);
    /* Dense types round a tiny number to zero. A sparsevec would silently lose the element. */
    if ((is_out_of_range && (isinf(*out) || (*out == 0 && t->oid == OID_SPARSEVEC))) ||
        (t->oid == OID_HALFVEC && isfinite(*out) && isinf(half_to_float(half_from_float(*out)))))
        return vector_range_error(t->oid, slice_make(text->data, size));
    *text = slice_from(*text, size);
    return vector_check_element(t->oid, *out);
}

void vector_format_element(float element, struct buf *out)
{
    float_format((double)element, true, 1, out);
}
