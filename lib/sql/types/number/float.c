/* float4 and float8. A float4 datum is a double whose value is representable as a float. */
#include "sql/types/number/float.h"

#include <errno.h>
#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/ascii.h"
#include "base/keyenc.h"
#include "sql/types/ops.h"
#include "sql/types/text/string.h"

/* ---- text ---- */

/* Whether `d`, which was parsed from at most 17 digits, is the midpoint between v and its
 * neighbour, and the text is exactly that midpoint too. A text that is merely close to it parses to
 * the same `d`. */
static bool is_middle(long double d, double v, double neighbour)
{
    char exact[800]; /* no midpoint has more than 768 digits */

    if (d != ((long double)v + (long double)neighbour) / 2)
        return false;
    snprintf(exact, sizeof exact, "%.780Le", fabsl(d));
    return exact[DBL_DECIMAL_DIG + 1 + strspn(exact + DBL_DECIMAL_DIG + 1, "0")] == 'e';
}

/* Whether the text lies strictly between the midpoints to both neighbours of v. A midpoint also
 * parses back to v if v's last bit is 0, but only with parsers that round ties to even, so
 * PostgreSQL does not rely on it. A long double represents midpoints exactly. */
static bool reads_back(const char *text, double v, bool single)
{
    long double d = strtold(text, NULL);
    float       f = single ? (float)v : 0;

    if (single)
        return strtof(text, NULL) == f && !is_middle(d, v, (double)nextafterf(f, INFINITY)) &&
               !is_middle(d, v, (double)nextafterf(f, -INFINITY));
    return strtod(text, NULL) == v && !is_middle(d, v, nextafter(v, INFINITY)) &&
           !is_middle(d, v, nextafter(v, -INFINITY));
}

/* Floats are twice as dense below a power of two as above it. So the nearest decimal may be too
 * low, while the next one parses back. After a 9, that next decimal would have fewer digits. */
static bool next_reads_back(char *text, double v, bool single)
{
    char *last = strchr(text, 'e') - 1;
    int   exponent;

    if (fabs(frexp(v, &exponent)) != 0.5 || *last == '9')
        return false;
    ++*last;
    return reads_back(text, v, single);
}

/* The number digits * 10^exponent. */
struct decimal {
    uint64_t digits;
    int      exponent;
};

/* The decimal with the fewest digits that parses back to v, which is positive. For normal numbers
 * the search starts at the type's guaranteed decimal precision, since trimming zeros finds any
 * shorter form. Subnormal numbers may need only one digit. */
static struct decimal shortest_by_search(double v, bool single)
{
    double         least = single ? (double)FLT_MIN : DBL_MIN;
    int            digits = v < least ? 1 : single ? FLT_DIG : DBL_DIG;
    int            max = single ? FLT_DECIMAL_DIG : DBL_DECIMAL_DIG;
    char           text[64];
    const char    *p = text;
    struct decimal d = {0};

    do
        snprintf(text, sizeof text, "%.*e", digits - 1, v);
    while (digits++ < max && !reads_back(text, v, single) && !next_reads_back(text, v, single));
    for (; *p != 'e'; p++)
        if (*p != '.')
            d.digits = d.digits * 10 + (uint64_t)(*p - '0');
    d.exponent = (int)strtol(p + 1, NULL, 10) - (digits - 2);
    return d;
}

/* x / 2^shift, rounded down. */
static uint64_t scale_down(uint128_t x, int shift, bool *is_exact)
{
    *is_exact = shift <= 0 || x >> shift << shift == x;
    return (uint64_t)(shift <= 0 ? x << -shift : x >> shift);
}

/* The same decimal by Ryu's method (Adams, 2018), with exact arithmetic in place of its tables.
 * False: the arithmetic would exceed 128 bits. A float8 from 1e-14 to 1e17 fits. */
static bool shortest_by_scaling(double v, bool single, struct decimal *out)
{
    enum { POWER_MAX = 31 }; /* 5^31 has 72 bits, and a midpoint has 55 */
    int       bits = single ? FLT_MANT_DIG : DBL_MANT_DIG, exponent;
    double    fraction = frexp(v, &exponent);
    uint64_t  mantissa = (uint64_t)(fraction * (double)(UINT64_C(1) << bits));
    /* Times 10^power, the neighbours of v are between 20 and 200 away. */
    int       power = (int)ceil(1.30103 - (exponent - bits) * 0.30103);
    int       shift = 2 - (exponent - bits) - power;
    uint128_t fives = 1;
    uint64_t  low, middle, high, unit = 1, rest;
    bool      is_exact;

    if (power < 0 || power > POWER_MAX)
        return false;
    for (int i = 0; i < power; i++)
        fives *= 5;
    /* The candidates are above `low`, and at most `high`. Midpoints are excluded. */
    low = scale_down(fives * (4 * mantissa - (fraction == 0.5 ? 1 : 2)), shift, &is_exact);
    high = scale_down(fives * (4 * mantissa + 2), shift, &is_exact);
    high -= is_exact;
    middle = scale_down(fives * 4 * mantissa, shift, &is_exact);
    for (out->exponent = -power; high / 10 > low / 10; out->exponent++) {
        low /= 10;
        high /= 10;
        unit *= 10;
    }
    rest = middle % unit * 2;
    middle /= unit;
    middle += rest > unit || (rest == unit && (!is_exact || middle % 2 == 1));
    out->digits = MIN(MAX(middle, low + 1), high);
    return true;
}

/* Use plain notation if the exponent is small, as PostgreSQL does. */
static void layout(struct decimal d, bool single, struct buf *out)
{
    char   space[20], *digits = space + sizeof space;
    size_t n = 0;
    long   exponent;

    for (; d.digits > 0; d.digits /= 10, n++)
        *--digits = (char)('0' + d.digits % 10);
    exponent = d.exponent + (long)n - 1;
    while (n > 1 && digits[n - 1] == '0')
        n--;
    if (exponent < -4 || exponent >= (single ? FLT_DIG : DBL_DIG)) {
        buf_put_u8(out, (uint8_t)digits[0]);
        if (n > 1)
            buf_put_u8(out, '.');
        buf_append(out, digits + 1, n - 1);
        buf_printf(out, "e%c%02ld", exponent < 0 ? '-' : '+', labs(exponent));
        return;
    }
    if (exponent < 0) {
        buf_append_cstr(out, "0.");
        for (long i = -1; i > exponent; i--)
            buf_put_u8(out, '0');
        buf_append(out, digits, n);
        return;
    }
    for (size_t i = 0; i < n || i <= (size_t)exponent; i++) {
        if (i == (size_t)exponent + 1)
            buf_put_u8(out, '.');
        buf_put_u8(out, i < n ? (uint8_t)digits[i] : '0');
    }
}

void float_format(double v, bool single, int extra_digits, struct buf *out)
{
    int digits = (single ? FLT_DIG : DBL_DIG) + extra_digits;

    if (isnan(v)) {
        buf_append_cstr(out, "NaN");
    } else if (isinf(v)) {
        buf_append_cstr(out, v > 0 ? "Infinity" : "-Infinity");
    } else if (v == 0) {
        buf_append_cstr(out, signbit(v) ? "-0" : "0");
    } else if (extra_digits > 0) {
        struct decimal d;

        if (v < 0)
            buf_put_u8(out, '-');
        if (!shortest_by_scaling(fabs(v), single, &d))
            d = shortest_by_search(fabs(v), single);
        layout(d, single, out);
    } else {
        buf_printf(out, "%.*g", MAX(digits, 1), v);
    }
}

static bool special_word(slice s, double *out)
{
    static const struct {
        const char *word;
        double      value;
    } words[] = {
        {"NaN", NAN},        {"Infinity", INFINITY},   {"+Infinity", INFINITY},
        {"inf", INFINITY},   {"-Infinity", -INFINITY}, {"+inf", INFINITY},
        {"-inf", -INFINITY},
    };

    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        if (s.size == strlen(words[i].word) && strncasecmp(s.data, words[i].word, s.size) == 0) {
            *out = words[i].value;
            return true;
        }
    }
    return false;
}

static status out_of_range(const struct type *t, slice s)
{
    return status_new(ST_NUMERIC_OUT_OF_RANGE, "\"%.*s\" is out of range for type %s", SLICE_FMT(s),
                      t->sql_name);
}

status float_parse(const struct type *t, slice text, double *out)
{
    struct buf copy SCOPED(buf);
    slice           s = ascii_trim(text);
    char           *end;
    double          v;

    buf_init(&copy, NULL);
    if (special_word(s, out))
        return STATUS_OK;
    buf_append_slice(&copy, s);
    v = t->oid == OID_FLOAT4 ? (double)strtof(buf_cstr(&copy), &end)
                             : strtod(buf_cstr(&copy), &end);
    if (s.size == 0 || *end != '\0')
        return type_syntax_error(t, text);
    if (isinf(v))
        return out_of_range(t, s);
    if (v == 0) {
        for (size_t i = 0; i < s.size && s.data[i] != 'e' && s.data[i] != 'E'; i++) {
            if (s.data[i] >= '1' && s.data[i] <= '9')
                return out_of_range(t, s);
        }
    }
    *out = v;
    return STATUS_OK;
}

static int extra_digits(const struct sql_context *c)
{
    return c != NULL ? c->settings.extra_float_digits : 1;
}

/* ---- float8 ---- */

status float8_input(struct sql_context *c, struct arena *a, const struct type *t, slice text,
                    int32_t typmod, datum *out)
{
    (void)c, (void)a, (void)typmod;
    return float_parse(t, text, &out->f);
}

status float8_output(struct sql_context *c, const struct type *t, datum v, struct buf *out)
{
    (void)t;
    float_format(v.f, false, extra_digits(c), out);
    return STATUS_OK;
}

status float8_receive(struct sql_context *c, struct arena *a, const struct type *t, slice bytes,
                      int32_t typmod, datum *out)
{
    uint64_t bits;

    (void)c, (void)a, (void)t, (void)typmod;
    TRY_RETURN(type_receive_size(bytes, 8));
    bits = get_u64be(bytes.data);
    memcpy(&out->f, &bits, sizeof bits);
    return STATUS_OK;
}

status float8_send(struct sql_context *c, const struct type *t, datum v, struct buf *out)
{
    uint64_t bits;

    (void)c, (void)t;
    memcpy(&bits, &v.f, sizeof bits);
    buf_put_u64be(out, bits);
    return STATUS_OK;
}

/* ---- float4 ---- */

status float4_input(struct sql_context *c, struct arena *a, const struct type *t, slice text,
                    int32_t typmod, datum *out)
{
    return float8_input(c, a, t, text, typmod, out);
}

status float4_output(struct sql_context *c, const struct type *t, datum v, struct buf *out)
{
    (void)t;
    float_format(v.f, true, extra_digits(c), out);
    return STATUS_OK;
}

status float4_receive(struct sql_context *c, struct arena *a, const struct type *t, slice bytes,
                      int32_t typmod, datum *out)
{
    uint32_t bits;
    float    f;

    (void)c, (void)a, (void)t, (void)typmod;
    TRY_RETURN(type_receive_size(bytes, 4));
    bits = get_u32be(bytes.data);
    memcpy(&f, &bits, sizeof bits);
    out->f = (double)f;
    return STATUS_OK;
}

status float4_send(struct sql_context *c, const struct type *t, datum v, struct buf *out)
{
    float    f = (float)v.f;
    uint32_t bits;

    (void)c, (void)t;
    memcpy(&bits, &f, sizeof bits);
    buf_put_u32be(out, bits);
    return STATUS_OK;
}

/* ---- order, hash, keys ---- */

int float_order(double a, double b)
{
    if (isnan(a) || isnan(b))
        return (int)isnan(a) - (int)isnan(b);
    return (a > b) - (a < b);
}

int float_compare(datum a, datum b)
{
    return float_order(a.f, b.f);
}

uint64_t float_hash(datum v)
{
    double   f = isnan(v.f) ? (double)NAN : v.f == 0 ? 0 : v.f; /* canonical NaN and zero */
    uint64_t bits;

    memcpy(&bits, &f, sizeof bits);
    return integer_hash((datum){.i = (int64_t)bits});
}

void float_key_encode(datum v, struct buf *out, bool *exact)
{
    /* Keys have one canonical zero and NaN, but clients may send others in binary. */
    if ((v.f == 0 && signbit(v.f)) || isnan(v.f))
        *exact = false;
    keyenc_put_double(out, v.f, KEY_ASC);
}

status float_key_decode(struct arena *a, slice *key, datum *out)
{
    (void)a;
    return keyenc_take_double(key, &out->f) ? STATUS_OK : key_corrupt("double precision");
}
