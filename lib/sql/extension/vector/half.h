/* lib/sql/extension/vector/half.h: IEEE 754 half-precision numbers, as their 16 bits. */
#ifndef LINERA_SQL_EXTENSION_VECTOR_HALF_H
#define LINERA_SQL_EXTENSION_VECTOR_HALF_H

#include <stdint.h>
#include <string.h>

static inline uint32_t float_to_bits(float v)
{
    uint32_t bits;

    memcpy(&bits, &v, sizeof bits);
    return bits;
}

static inline float float_from_bits(uint32_t bits)
{
    float v;

    memcpy(&v, &bits, sizeof v);
    return v;
}

/* The conversion is exact. */
static inline float half_to_float(uint16_t h)
{
    uint32_t sign = (uint32_t)(h & 0x8000) << 16, magnitude = h & 0x7fff;

    if (magnitude < 0x0400) /* subnormal */
        return float_from_bits(sign | float_to_bits((float)magnitude * 0x1p-24f));
    if (magnitude >= 0x7c00) /* infinite or NaN */
        return float_from_bits(sign | 0x7f800000 | magnitude << 13);
    return float_from_bits(sign | ((magnitude << 13) + 0x38000000));
}

/* Round to the nearest half, with ties to even. A magnitude of 65520 or more becomes infinite. */
static inline uint16_t half_from_float(float v)
{
    uint32_t sign = float_to_bits(v) >> 16 & 0x8000, magnitude = float_to_bits(v) & 0x7fffffff;

    if (magnitude >= 0x477ff000)
        return (uint16_t)(sign | (magnitude > 0x7f800000 ? 0x7e00 : 0x7c00));
    /* Floats above 0.5 are as far apart as subnormal halves, so the addition does the rounding. */
    if (magnitude < 0x38800000)
        return (uint16_t)(sign | (float_to_bits(float_from_bits(magnitude) + 0.5f) & 0x7ff));
    return (uint16_t)(sign | (magnitude - 0x38000000 + 0xfff + (magnitude >> 13 & 1)) >> 13);
}

#endif
