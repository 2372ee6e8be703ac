#include "sql/extension/vector/float_sum.h"

#include <math.h>
#include <stdbool.h>

#include "base/compiler.h"
#include "sql/extension/vector/half.h"

void float_sum_add(struct float_sum *s, float term)
{
    uint32_t bits = float_to_bits(term), exponent = bits >> 23 & 0xff;
    int64_t  mantissa = (bits & 0x7fffff) | (exponent > 0 ? BIT(23) : 0);
    uint32_t shift = MAX(exponent, 1) - 1;
    int128_t carry = (bits >> 31 != 0 ? -mantissa : mantissa) * ((int128_t)1 << shift % 64);

    for (size_t i = shift / 64; i < FLOAT_SUM_WORDS && carry != 0; i++) {
        carry += s->words[i];
        s->words[i] = (uint64_t)carry;
        carry >>= 64;
    }
}

void float_sum_merge(struct float_sum *s, const struct float_sum *other)
{
    uint128_t carry = 0;

    for (size_t i = 0; i < FLOAT_SUM_WORDS; i++) {
        carry += (uint128_t)s->words[i] + other->words[i];
        s->words[i] = (uint64_t)carry;
        carry >>= 64;
    }
}

static struct float_sum negated(const struct float_sum *s)
{
    struct float_sum result;

    for (size_t i = 0; i < FLOAT_SUM_WORDS; i++)
        result.words[i] = ~s->words[i];
    float_sum_merge(&result, &(struct float_sum){{1}});
    return result;
}

double float_sum_value(const struct float_sum *s)
{
    enum { DOUBLE_BITS = 53, UNIT_EXPONENT = -149 };
    bool             is_negative = s->words[FLOAT_SUM_WORDS - 1] >> 63 != 0, is_inexact = false;
    struct float_sum magnitude = is_negative ? negated(s) : *s;
    int              top = FLOAT_SUM_WORDS - 1;

    while (top > 1 && magnitude.words[top] == 0)
        top--;
    uint64_t  high = magnitude.words[top], low = magnitude.words[top - 1];
    uint128_t head = (uint128_t)high << 64 | low;
    int       bit_count = high != 0 ? 128 - __builtin_clzll(high) : 64 - __builtin_clzll(low | 1);
    int       dropped = MAX(bit_count - DOUBLE_BITS, 0);

    for (int i = 0; i < top - 1; i++)
        is_inexact |= magnitude.words[i] != 0;
    is_inexact |= head >> dropped << dropped != head;
    double value = ldexp((double)((uint64_t)(head >> dropped) | is_inexact),
                         64 * (top - 1) + dropped + UNIT_EXPONENT);

    return is_negative ? -value : value;
}
