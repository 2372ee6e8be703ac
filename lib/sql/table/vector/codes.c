#include "sql/table/vector/codes.h"

#include <math.h>

#include "base/codec.h"
#include "sql/extension/vector/half.h"
#include "sql/extension/vector/kernels.h"

#if defined(__x86_64__)
#include <immintrin.h>
#elif defined(__aarch64__)
#include <arm_neon.h>
#endif

enum { BLOCK = 32, LEVELS_AT = 8, QUERY_MAX = 127, QUERY_DEVIATIONS = 6 };

static unsigned levels_per_byte(unsigned bits)
{
    return 8 / bits;
}

static size_t block_count(struct code_format f)
{
    size_t per_block = (size_t)BLOCK * levels_per_byte(f.bits);

    return (f.size + per_block - 1) / per_block;
}

static float middle_level(unsigned bits)
{
    return (float)((1U << bits) - 1) / 2;
}

/* NaN becomes 0. */
static ALWAYS_INLINE int to_level(float x, float highest)
{
    x = x > 0 ? x : 0;
    return (int)(x < highest ? x : highest);
}

size_t code_size(struct code_format f)
{
    return LEVELS_AT + block_count(f) * BLOCK;
}

float code_residual(const char *code)
{
    return float_from_bits(get_u32le(code));
}

static float code_factor(const char *code)
{
    return float_from_bits(get_u32le(code + 4));
}

/* ---- encoding ---- */

/* Few levels get the step that minimizes the error for a Gaussian (Max, 1960). Many levels cover
 * the whole range. */
static float level_step(struct code_format f, const float *point, const float *centroid,
                        float squared)
{
    float largest = 0;

    if (f.bits != CENTROID_BITS)
        return sqrtf(squared / (float)f.size) * (f.bits == 4 ? 0.335F : 0.996F);
    for (size_t i = 0; i < f.size; i++)
        largest = MAX(largest, fabsf(point[i] - centroid[i]));
    return largest / middle_level(f.bits);
}

void code_encode(struct code_format f, const float *point, const float *centroid, char *out)
{
    float    squared = vector_kernel_l2_squared(point, centroid, f.size), product = 0;
    float    step = level_step(f, point, centroid, squared), inverse = step > 0 ? 1 / step : 0;
    float    middle = middle_level(f.bits);
    unsigned per_byte = levels_per_byte(f.bits);

    ASSERT(f.size > 0 && f.size % BLOCK == 0);
    memset(out, 0, code_size(f));
    for (size_t row = 0; row < f.size / BLOCK; row++) {
        uint8_t *bytes = (uint8_t *)out + LEVELS_AT + row / per_byte * BLOCK;
        unsigned shift = (unsigned)(row % per_byte) * f.bits;
        float    residual[BLOCK], centered[BLOCK];

        for (size_t i = 0; i < BLOCK; i++)
            residual[i] = point[row * BLOCK + i] - centroid[row * BLOCK + i];
        for (size_t i = 0; i < BLOCK; i++) {
            int level = to_level(residual[i] * inverse + (middle + 0.5F), 2 * middle);

            bytes[i] |= (uint8_t)(level << shift);
            centered[i] = (float)level - middle;
        }
        product += vector_kernel_dot(residual, centered, BLOCK);
    }
    put_u32le(out, float_to_bits(squared));
    put_u32le(out + 4, float_to_bits(product > 0 ? squared / product : 0));
}

void code_decode(struct code_format f, const char *code, const float *centroid, float *out)
{
    float factor = code_factor(code), middle = middle_level(f.bits);

    ASSERT(f.bits == CENTROID_BITS);
    for (size_t i = 0; i < f.size; i++)
        out[i] = centroid[i] + factor * ((float)(uint8_t)code[LEVELS_AT + i] - middle);
}

/* ---- kernels ---- */

/* Define a level_product_fn, with a copy of its loop for each width. */
#define DEFINE_PRODUCT(name, of_blocks)                                                            \
    static void name(const struct level_run *run, const int8_t *query, int32_t *out)               \
    {                                                                                              \
        const uint8_t *levels = run->levels;                                                       \
        size_t         blocks = run->blocks, count = run->count, stride = run->stride;             \
        unsigned       bits = run->bits;                                                           \
                                                                                                   \
        for (size_t i = 0; i < count; i++, levels += stride)                                       \
            out[i] = bits == CENTROID_BITS ? of_blocks(levels, query, blocks, CENTROID_BITS)       \
                     : bits == 4           ? of_blocks(levels, query, blocks, 4)                   \
                     : bits == 2           ? of_blocks(levels, query, blocks, 2)                   \
                                           : of_blocks(levels, query, blocks, 1);                            \
    }

static ALWAYS_INLINE int32_t blocks_portable(const uint8_t *levels, const int8_t *query,
                                             size_t blocks, unsigned bits)
{
    int32_t sum = 0;

    for (size_t block = 0; block < blocks; block++, levels += BLOCK)
        for (unsigned shift = 0; shift + bits <= 8; shift += bits, query += BLOCK)
            for (size_t i = 0; i < BLOCK; i++)
                sum += (levels[i] >> shift & ((1 << bits) - 1)) * query[i];
    return sum;
}

DEFINE_PRODUCT(product_portable, blocks_portable)

#if defined(__x86_64__)

/* The 16-bit sums of one block cannot overflow, because a level has at most 7 bits. */
TARGET("avx2")
static ALWAYS_INLINE int32_t blocks_avx2(const uint8_t *levels, const int8_t *query, size_t blocks,
                                         unsigned bits)
{
    __m256i mask = _mm256_set1_epi8((char)((1 << bits) - 1)), sums = _mm256_setzero_si256();
    __m128i half;

    for (size_t block = 0; block < blocks; block++, levels += BLOCK) {
        __m256i bytes = _mm256_loadu_si256((const void *)levels), pairs = _mm256_setzero_si256();

#pragma GCC unroll 8
        for (unsigned shift = 0; shift + bits <= 8; shift += bits, query += BLOCK) {
            pairs = _mm256_add_epi16(pairs,
                                     _mm256_maddubs_epi16(_mm256_and_si256(bytes, mask),
                                                          _mm256_loadu_si256((const void *)query)));
            bytes = _mm256_srli_epi16(bytes, (int)bits);
        }
        sums = _mm256_add_epi32(sums, _mm256_madd_epi16(pairs, _mm256_set1_epi16(1)));
    }
    half = _mm_add_epi32(_mm256_castsi256_si128(sums), _mm256_extracti128_si256(sums, 1));
    half = _mm_add_epi32(half, _mm_unpackhi_epi64(half, half));
    return _mm_cvtsi128_si32(half) + _mm_extract_epi32(half, 1);
}

TARGET("avx2")
DEFINE_PRODUCT(product_avx2, blocks_avx2)

static level_product_fn *product_accelerated(void)
{
    return __builtin_cpu_supports("avx2") ? product_avx2 : NULL;
}

#elif defined(__aarch64__)

static ALWAYS_INLINE int32_t blocks_neon(const uint8_t *levels, const int8_t *query, size_t blocks,
                                         unsigned bits)
{
    uint8x16_t mask = vdupq_n_u8((uint8_t)((1 << bits) - 1));
    int32x4_t  sums = vdupq_n_s32(0);

    for (size_t block = 0; block < blocks; block++, levels += BLOCK) {
        for (unsigned shift = 0; shift + bits <= 8; shift += bits, query += BLOCK) {
            for (size_t at = 0; at < BLOCK; at += 16) {
                uint8x16_t bytes = vshlq_u8(vld1q_u8(levels + at), vdupq_n_s8((int8_t)-shift));
                int8x16_t  x = vreinterpretq_s8_u8(vandq_u8(bytes, mask)), y = vld1q_s8(query + at);

                sums = vpadalq_s16(sums,
                                   vmlal_high_s8(vmull_s8(vget_low_s8(x), vget_low_s8(y)), x, y));
            }
        }
    }
    return vaddvq_s32(sums);
}

DEFINE_PRODUCT(product_neon, blocks_neon)

static level_product_fn *product_accelerated(void)
{
    return product_neon;
}

#else

static level_product_fn *product_accelerated(void)
{
    return NULL;
}

#endif

level_product_fn *level_product_at(size_t position)
{
    return position == 0 ? product_portable : position == 1 ? product_accelerated() : NULL;
}

/* ---- estimates ---- */

void estimator_init(struct estimator *e, struct arena *a, struct code_format f, const float *query,
                    bool is_product)
{
    level_product_fn *accelerated = product_accelerated();

    ASSERT(f.size > 0 && f.size % BLOCK == 0);
    ASSERT(f.bits == 1 || f.bits == 2 || f.bits == 4 || f.bits == CENTROID_BITS);
    *e = (struct estimator){.format = f,
                            .query = query,
                            .is_product = is_product,
                            .blocks = block_count(f),
                            .product = accelerated != NULL ? accelerated : product_portable};
    e->levels = ARENA_ARRAY(a, int8_t, e->blocks * BLOCK * levels_per_byte(f.bits));
}

static int32_t quantize_row(const float *restrict query, const float *restrict centroid,
                            float weight, float inverse, int8_t *restrict out)
{
    int32_t sum = 0;

    for (size_t i = 0; i < BLOCK; i++) {
        float x = (query[i] - weight * centroid[i]) * inverse;
        int   level = to_level(x + (QUERY_MAX + 0.5F), 2 * QUERY_MAX) - QUERY_MAX;

        out[i] = (int8_t)level;
        sum += level;
    }
    return sum;
}

void estimator_center(struct estimator *e, const float *centroid)
{
    size_t  size = e->format.size;
    float   squared = e->is_product ? vector_kernel_dot(e->query, e->query, size)
                                    : vector_kernel_l2_squared(e->query, centroid, size);
    float   step = sqrtf(squared / (float)size) * QUERY_DEVIATIONS / QUERY_MAX;
    float   inverse = step > 0 ? 1 / step : 0;
    int32_t sum = 0;

    for (size_t at = 0; at < size; at += BLOCK)
        sum += quantize_row(e->query + at, centroid + at, e->is_product ? 0 : 1, inverse,
                            e->levels + at);
    e->offset = e->is_product ? -vector_kernel_dot(e->query, centroid, size) : squared;
    e->scale = e->is_product ? step : 2 * step;
    e->bias = middle_level(e->format.bits) * (float)sum;
}

/* The error comes from rounding the levels of the query and of a code, whose standard deviations
 * are about 21 and 25. It grows with the square root of the size. Points with few dimensions have
 * correlated errors, so CORRELATED_SIZE adds a margin for them. */
void estimator_subtract_error(struct estimator *e)
{
    enum { THREE_DEVIATIONS = 28 }; /* of the error of one product of two levels */
    enum { CORRELATED_SIZE = 256 };

    ASSERT(e->format.bits == CENTROID_BITS);
    e->bias -= THREE_DEVIATIONS * sqrtf((float)(e->format.size + CORRELATED_SIZE));
}

void estimator_distances(const struct estimator *e, const char *codes, size_t stride, size_t count,
                         float *out)
{
    int32_t products[ESTIMATES_MAX];
    float   offset = e->offset, scale = e->scale, bias = e->bias, weight = e->is_product ? 0 : 1;

    DASSERT(count <= ESTIMATES_MAX);
    e->product(&(struct level_run){(const uint8_t *)codes + LEVELS_AT, stride, count, e->blocks,
                                   e->format.bits},
               e->levels, products);
    for (size_t i = 0; i < count; i++, codes += stride) {
        float distance = offset + weight * code_residual(codes) -
                         scale * code_factor(codes) * ((float)products[i] - bias);

        out[i] = distance < INFINITY ? distance : INFINITY;
    }
}

float estimator_distance(const struct estimator *e, const char *code)
{
    float distance;

    estimator_distances(e, code, 0, 1, &distance);
    return distance;
}
