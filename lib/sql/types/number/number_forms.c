#include "sql/types/number/number_forms.h"

#include <gmp.h>

#include "base/ascii.h"

/* More digits than a numeric can have before its point, in any base. */
enum { DIGITS_MAX = 1 << 19 };

static int base_of(slice digits)
{
    if (digits.size < 3 || digits.data[0] != '0')
        return 10;
    switch (ascii_to_lower(digits.data[1])) {
    case 'x':
        return 16;
    case 'o':
        return 8;
    case 'b':
        return 2;
    default:
        return 10;
    }
}

static bool is_digit_in(char c, int base)
{
    char lower = ascii_to_lower(c);

    return (c >= '0' && c < '0' + MIN(base, 10)) || (base == 16 && lower >= 'a' && lower <= 'f');
}

/* An underscore stands between two digits, or after the prefix of a base. */
static bool copy_digits(slice digits, int base, char *out)
{
    for (size_t i = 0; i < digits.size; i++) {
        char c = digits.data[i];

        if (c != '_' && base != 10 && !is_digit_in(c, base))
            return false;
        if (c != '_')
            *out++ = c;
        else if (i + 1 == digits.size || !is_digit_in(digits.data[i + 1], base) ||
                 (i == 0 ? base == 10 : !is_digit_in(digits.data[i - 1], base)))
            return false;
    }
    *out = '\0';
    return true;
}

static const char *convert(struct arena *a, const char *digits, int base)
{
    mpz_t n;
    char *text;

    mpz_init_set_str(n, digits, base);
    text = mpz_get_str(arena_alloc(a, mpz_sizeinbase(n, 10) + 2), 10, n);
    mpz_clear(n);
    return text;
}

bool number_in_decimal(struct arena *a, slice text, slice *out)
{
    slice number = ascii_trim(text);
    bool  has_sign = number.size > 0 && (number.data[0] == '-' || number.data[0] == '+');
    slice digits = slice_from(number, has_sign);
    int   base = base_of(digits);
    char *plain;

    if (digits.size == 0 || digits.size > DIGITS_MAX ||
        (base == 10 && memchr(digits.data, '_', digits.size) == NULL))
        return false;
    plain = arena_alloc(a, digits.size + 1);
    if (!copy_digits(slice_from(digits, base == 10 ? 0 : 2), base, plain))
        return false;
    *out = slice_cstr(arena_printf(a, "%.*s%s", (int)has_sign, number.data,
                                   base == 10 ? plain : convert(a, plain, base)));
    return true;
}
