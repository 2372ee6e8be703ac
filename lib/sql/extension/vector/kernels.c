/* The portable kernels, and the primitives from which kernel_loops.h builds the others. The
 * build's -ffp-contract=off keeps the compiler from fusing a product with an addition. */
#include "sql/extension/vector/kernels.h"

#include <math.h>
#include <stdbool.h>

#if defined(__x86_64__)
#include <immintrin.h>
#elif defined(__aarch64__)
#include <arm_neon.h>
#endif

#include "base/codec.h"
#include "base/compiler.h"
#include "sql/extension/vector/half.h"

enum { LANES = 32, SUMS_MAX = 3 };
enum term { TERM_DOT, TERM_L2_SQUARED, TERM_L1, TERM_COSINE };

/* The sums stay in registers only if the loops over them are unrolled. */
#define UNROLLED _Pragma("GCC unroll 8")

/* For floats and for registers of floats. Only a cosine uses `aa` and `bb`. */
#define ADD_TERMS(term, absolute, x, y, ab, aa, bb)                                                \
    do {                                                                                           \
        if ((term) == TERM_L2_SQUARED)                                                             \
            (ab) += ((x) - (y)) * ((x) - (y));                                                     \
        else if ((term) == TERM_L1)                                                                \
            (ab) += absolute((x) - (y));                                                           \
        else                                                                                       \
            (ab) += (x) * (y);                                                                     \
        if ((term) == TERM_COSINE) {                                                               \
            (aa) += (x) * (x);                                                                     \
            (bb) += (y) * (y);                                                                     \
        }                                                                                          \
    } while (0)

/* `member` selects the result from the sums: .ab, or nothing for all three. */
#define DEFINE_KERNEL(target, type, name, sum, term, is_half, member)                              \
    target static type name(const void *a, const void *b, size_t n)                                \
    {                                                                                              \
        return sum(term, is_half, a, b, n) member;                                                 \
    }

/* Define the table v(kernels) from the function v(sum). */
#define DEFINE_KERNELS(target, v, name)                                                            \
    DEFINE_KERNEL(target, float, v(float_dot), v(sum), TERM_DOT, false, .ab)                       \
    DEFINE_KERNEL(target, float, v(float_l2), v(sum), TERM_L2_SQUARED, false, .ab)                 \
    DEFINE_KERNEL(target, float, v(float_l1), v(sum), TERM_L1, false, .ab)                         \
    DEFINE_KERNEL(target, struct cosine_sums, v(float_cosine), v(sum), TERM_COSINE, false, )       \
    DEFINE_KERNEL(target, float, v(half_dot), v(sum), TERM_DOT, true, .ab)                         \
    DEFINE_KERNEL(target, float, v(half_l2), v(sum), TERM_L2_SQUARED, true, .ab)                   \
    DEFINE_KERNEL(target, float, v(half_l1), v(sum), TERM_L1, true, .ab)                           \
    DEFINE_KERNEL(target, struct cosine_sums, v(half_cosine), v(sum), TERM_COSINE, true, )         \
    target static struct bit_counts v(bits)(const void *a, const void *b, size_t size)             \
    {                                                                                              \
        return count_bits(a, b, size);                                                             \
    }                                                                                              \
    static const struct vector_kernels v(kernels) = {                                              \
        name,                                                                                      \
        {v(float_dot), v(float_l2), v(float_l1), v(float_cosine)},                                 \
        {v(half_dot), v(half_l2), v(half_l1), v(half_cosine)},                                     \
        v(bits)}

/* ---- what all variants share ---- */

static ALWAYS_INLINE float load_one(bool is_half, const char *from, size_t position)
{
    return is_half ? half_to_float(get_u16le(from + 2 * position))
                   : float_from_bits(get_u32le(from + 4 * position));
}

static ALWAYS_INLINE struct cosine_sums add_last_terms(enum term term, bool is_half, const char *a,
                                                       const char *b, size_t first, size_t n,
                                                       struct cosine_sums sums)
{
    for (size_t i = first; i < n; i++) {
        float x = load_one(is_half, a, i), y = load_one(is_half, b, i);

        ADD_TERMS(term, fabsf, x, y, sums.ab, sums.aa, sums.bb);
    }
    return sums;
}

/* Sum k is added to sum k - highest_bit(k), from the last sum down. That halves them repeatedly. */
static ALWAYS_INLINE size_t highest_bit(size_t k)
{
    return k >= 16 ? 16 : k >= 8 ? 8 : k >= 4 ? 4 : k >= 2 ? 2 : 1;
}

static ALWAYS_INLINE struct bit_counts count_bits(const char *a, const char *b, size_t size)
{
    struct bit_counts counts = {0};
    size_t            i = 0;

    for (; i + 8 <= size; i += 8) {
        counts.common += (uint64_t)__builtin_popcountll(get_u64le(a + i) & get_u64le(b + i));
        counts.different += (uint64_t)__builtin_popcountll(get_u64le(a + i) ^ get_u64le(b + i));
    }
    for (; i < size; i++) {
        counts.common += (uint64_t)__builtin_popcount((uint8_t)(a[i] & b[i]));
        counts.different += (uint64_t)__builtin_popcount((uint8_t)(a[i] ^ b[i]));
    }
    return counts;
}

/* ---- portable ---- */

static ALWAYS_INLINE void add_group(enum term term, bool is_half, const char *a, const char *b,
                                    size_t first, size_t count, float sums[SUMS_MAX][LANES])
{
    for (size_t k = 0; k < count; k++) {
        float x = load_one(is_half, a, first + k), y = load_one(is_half, b, first + k);

        ADD_TERMS(term, fabsf, x, y, sums[0][k], sums[1][k], sums[2][k]);
    }
}

static ALWAYS_INLINE void halve_sums(float sums[SUMS_MAX][LANES], size_t from, size_t to)
{
    for (size_t s = 0; s < SUMS_MAX; s++)
        for (size_t k = from - 1; k >= to; k--)
            sums[s][k - highest_bit(k)] += sums[s][k];
}

static ALWAYS_INLINE struct cosine_sums portable_sum(enum term term, bool is_half, const char *a,
                                                     const char *b, size_t n)
{
    float  sums[SUMS_MAX][LANES] = {{0}};
    size_t i = 0;

    for (; i + LANES <= n; i += LANES)
        add_group(term, is_half, a, b, i, LANES, sums);
    halve_sums(sums, LANES, 4);
    for (; i + 4 <= n; i += 4)
        add_group(term, is_half, a, b, i, 4, sums);
    halve_sums(sums, 4, 1);
    return add_last_terms(term, is_half, a, b, i, n,
                          (struct cosine_sums){sums[0][0], sums[1][0], sums[2][0]});
}

#define PORTABLE(name) portable_##name
DEFINE_KERNELS(, PORTABLE, "portable");

#if defined(__x86_64__)

/* ---- AVX2. Every CPU that has it also has F16C and POPCNT. ---- */

#define AVX2   TARGET("avx2,f16c,popcnt")
#define AVX512 TARGET("avx512f,avx2,f16c,popcnt")

typedef __m128 quad;

AVX2 static ALWAYS_INLINE quad quad_load(bool is_half, const char *from, size_t position)
{
    return is_half ? _mm_cvtph_ps(_mm_cvtsi64_si128((long long)get_u64le(from + 2 * position)))
                   : _mm_castsi128_ps(_mm_loadu_si128((const void *)(from + 4 * position)));
}

AVX2 static ALWAYS_INLINE quad quad_abs(quad v)
{
    return _mm_andnot_ps(_mm_set1_ps(-0.0f), v);
}

AVX2 static ALWAYS_INLINE float quad_total(quad v)
{
    quad pair = v + _mm_movehl_ps(v, v);

    return pair[0] + pair[1];
}

AVX2 static ALWAYS_INLINE __m256 avx2_load(bool is_half, const char *from, size_t position)
{
    return is_half ? _mm256_cvtph_ps(_mm_loadu_si128((const void *)(from + 2 * position)))
                   : _mm256_castsi256_ps(_mm256_loadu_si256((const void *)(from + 4 * position)));
}

AVX2 static ALWAYS_INLINE __m256 avx2_abs(__m256 v)
{
    return _mm256_andnot_ps(_mm256_set1_ps(-0.0f), v);
}

AVX2 static ALWAYS_INLINE quad avx2_narrow(__m256 v)
{
    return _mm256_castps256_ps128(v) + _mm256_extractf128_ps(v, 1);
}

#define V(name)  avx2_##name
#define V_NAME   "avx2"
#define V_TARGET AVX2
#define V_WIDE   __m256
#include "sql/extension/vector/kernel_loops.h"

/* ---- AVX-512 ---- */

AVX512 static ALWAYS_INLINE __m512 avx512_load(bool is_half, const char *from, size_t position)
{
    return is_half ? _mm512_cvtph_ps(_mm256_loadu_si256((const void *)(from + 2 * position)))
                   : _mm512_loadu_ps(from + 4 * position);
}

AVX512 static ALWAYS_INLINE __m512 avx512_abs(__m512 v)
{
    return _mm512_abs_ps(v);
}

AVX512 static ALWAYS_INLINE quad avx512_narrow(__m512 v)
{
    __m256 upper = _mm256_castpd_ps(_mm512_extractf64x4_pd(_mm512_castps_pd(v), 1));

    return avx2_narrow(_mm512_castps512_ps256(v) + upper);
}

#define V(name)  avx512_##name
#define V_NAME   "avx512"
#define V_TARGET AVX512
#define V_WIDE   __m512
#include "sql/extension/vector/kernel_loops.h"

static const struct vector_kernels *const variants[] = {&portable_kernels, &avx2_kernels,
                                                        &avx512_kernels};

static size_t supported_count(void)
{
    return !__builtin_cpu_supports("avx2") ? 1 : !__builtin_cpu_supports("avx512f") ? 2 : 3;
}

#elif defined(__aarch64__)

/* ---- NEON, which every arm64 CPU has ---- */

typedef float32x4_t quad;

static ALWAYS_INLINE quad quad_load(bool is_half, const char *from, size_t position)
{
    const uint8_t *bytes = (const uint8_t *)from;

    return is_half ? vcvt_f32_f16(vreinterpret_f16_u8(vld1_u8(bytes + 2 * position)))
                   : vreinterpretq_f32_u8(vld1q_u8(bytes + 4 * position));
}

static ALWAYS_INLINE quad quad_abs(quad v)
{
    return vabsq_f32(v);
}

static ALWAYS_INLINE float quad_total(quad v)
{
    return vpadds_f32(vget_low_f32(v) + vget_high_f32(v));
}

#define neon_load      quad_load
#define neon_abs       quad_abs
#define neon_narrow(v) (v)

#define V(name) neon_##name
#define V_NAME  "neon"
#define V_TARGET
#define V_WIDE quad
#include "sql/extension/vector/kernel_loops.h"

static const struct vector_kernels *const variants[] = {&portable_kernels, &neon_kernels};

static size_t supported_count(void)
{
    return ARRAY_LEN(variants);
}

#else

static const struct vector_kernels *const variants[] = {&portable_kernels};

static size_t supported_count(void)
{
    return ARRAY_LEN(variants);
}

#endif

const struct vector_kernels *vector_kernels_best(void)
{
    return variants[supported_count() - 1];
}

const struct vector_kernels *vector_kernels_at(size_t position)
{
    return position < supported_count() ? variants[position] : NULL;
}

float vector_kernel_dot(const void *a, const void *b, size_t n)
{
    return vector_kernels_best()->floats.dot(a, b, n);
}

float vector_kernel_l2_squared(const void *a, const void *b, size_t n)
{
    return vector_kernels_best()->floats.l2_squared(a, b, n);
}
