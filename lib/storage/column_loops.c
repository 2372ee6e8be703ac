#include "storage/column_loops.h"

#include "base/assert.h"

#if defined(__x86_64__)
#include <immintrin.h>
#endif

enum { WORD_ROWS = 32 };

/* Runs a statement with `width`, which is not 0, as a compile-time constant. */
#define BY_WIDTH(c, ...)                                                                           \
    do {                                                                                           \
        if ((c)->width == 1) {                                                                     \
            const size_t width = 1;                                                                \
            __VA_ARGS__;                                                                           \
        } else if ((c)->width == 2) {                                                              \
            const size_t width = 2;                                                                \
            __VA_ARGS__;                                                                           \
        } else if ((c)->width == 4) {                                                              \
            const size_t width = 4;                                                                \
            __VA_ARGS__;                                                                           \
        } else {                                                                                   \
            const size_t width = 8;                                                                \
            __VA_ARGS__;                                                                           \
        }                                                                                          \
    } while (0)

static ALWAYS_INLINE uint64_t packed(const char *numbers, size_t width, size_t pos)
{
    const char *at = numbers + pos * width;

    if (width <= 2)
        return width == 1 ? (uint8_t)*at : get_u16le(at);
    return width == 4 ? get_u32le(at) : get_u64le(at);
}

/* A packed number n is in the range if n - low <= span in unsigned arithmetic. */
struct packed_range {
    uint64_t low, span;
};

static struct packed_range range_of(const struct stored_column *c, int64_t low, int64_t high)
{
    return (struct packed_range){(uint64_t)low - (uint64_t)c->least,
                                 (uint64_t)high - (uint64_t)low};
}

/* ---- without vector instructions ---- */

void column_unpack_plain(const struct column_block *b, const struct stored_column *c, size_t from,
                         size_t count, int64_t *out)
{
    const char *numbers = column_block_at(b, c->numbers);
    uint64_t    least = (uint64_t)c->least;

    if (c->width == 0) {
        for (size_t i = 0; i < count; i++)
            out[i] = (int64_t)least;
        return;
    }
    BY_WIDTH(c, {
        for (size_t i = 0; i < count; i++)
            out[i] = (int64_t)(least + packed(numbers, width, from + i));
    });
}

static ALWAYS_INLINE uint32_t select_word(const char *numbers, size_t width, size_t from, size_t to,
                                          struct packed_range r)
{
    uint32_t word = 0;

    for (size_t pos = to; pos-- > from;)
        word = word << 1 | (packed(numbers, width, pos) - r.low <= r.span);
    return word;
}

/* Filters from the row `from` on, which must start a word of the mask. */
static void select_rest(const struct column_block *b, const struct stored_column *c, size_t from,
                        struct packed_range r, struct row_mask *mask)
{
    const char *numbers = column_block_at(b, c->numbers);

    for (; from < b->count; from += WORD_ROWS) {
        uint32_t *word = &mask->words[from / WORD_ROWS];
        size_t    to = MIN(from + WORD_ROWS, (size_t)b->count);

        if (c->width == 0)
            *word &= r.low == 0 ? UINT32_MAX : 0;
        else if (*word != 0)
            BY_WIDTH(c, *word &= select_word(numbers, width, from, to, r));
    }
}

void column_select_plain(const struct column_block *b, const struct stored_column *c, int64_t low,
                         int64_t high, struct row_mask *mask)
{
    select_rest(b, c, 0, range_of(c, low, high), mask);
}

/* ---- AVX2 ---- */

#if defined(__x86_64__)

static bool has_avx2(void)
{
    return __builtin_cpu_supports("avx2");
}

TARGET("avx2") static ALWAYS_INLINE __m256i load_vector(const char *at)
{
    return _mm256_loadu_si256((const void *)at);
}

TARGET("avx2") static ALWAYS_INLINE __m256i unpack_four(const char *at, size_t width)
{
    if (width == 1)
        return _mm256_cvtepu8_epi64(_mm_cvtsi32_si128((int)get_u32le(at)));
    if (width == 2)
        return _mm256_cvtepu16_epi64(_mm_cvtsi64_si128((long long)get_u64le(at)));
    return width == 4 ? _mm256_cvtepu32_epi64(_mm_loadu_si128((const void *)at)) : load_vector(at);
}

/* Returns the number of rows processed. */
TARGET("avx2")
static size_t unpack_avx2(const struct column_block *b, const struct stored_column *c, size_t from,
                          size_t count, int64_t *out)
{
    const char *numbers = column_block_at(b, c->numbers + from * c->width);
    __m256i     least = _mm256_set1_epi64x(c->least);

    count -= count % 4;
    BY_WIDTH(c, {
        for (size_t i = 0; i < count; i += 4)
            _mm256_storeu_si256((void *)(out + i),
                                _mm256_add_epi64(least, unpack_four(numbers + i * width, width)));
    });
    return count;
}

/* All ones in the lanes that are in the range. */
TARGET("avx2")
static ALWAYS_INLINE __m256i in_range(const char *at, size_t width, __m256i low, __m256i span)
{
    __m256i x = load_vector(at);

    if (width == 1) {
        x = _mm256_sub_epi8(x, low);
        return _mm256_cmpeq_epi8(_mm256_min_epu8(x, span), x);
    }
    if (width == 2) {
        x = _mm256_sub_epi16(x, low);
        return _mm256_cmpeq_epi16(_mm256_min_epu16(x, span), x);
    }
    x = _mm256_sub_epi32(x, low);
    return _mm256_cmpeq_epi32(_mm256_min_epu32(x, span), x);
}

/* AVX2 compares only signed numbers of 64 bits, so the sign bits are flipped. */
TARGET("avx2")
static ALWAYS_INLINE uint32_t select_word_of_eights(const char *at, __m256i low, __m256i span)
{
    __m256i  sign = _mm256_set1_epi64x(INT64_MIN), most = _mm256_xor_si256(span, sign);
    uint32_t outside = 0;

    for (unsigned i = 0; i < 8; i++) {
        __m256i x = _mm256_xor_si256(_mm256_sub_epi64(load_vector(at + 32 * i), low), sign);

        outside |= (uint32_t)_mm256_movemask_pd(_mm256_castsi256_pd(_mm256_cmpgt_epi64(x, most)))
                   << 4 * i;
    }
    return ~outside;
}

TARGET("avx2")
static ALWAYS_INLINE uint32_t select_word_avx2(const char *at, size_t width, __m256i low,
                                               __m256i span)
{
    enum { UNMIX_HALVES = 0xd8 }; /* the pack instructions work per register half */
    uint32_t word = 0;

    if (width == 8)
        return select_word_of_eights(at, low, span);
    if (width == 1)
        return (uint32_t)_mm256_movemask_epi8(in_range(at, 1, low, span));
    if (width == 2)
        return (uint32_t)_mm256_movemask_epi8(_mm256_permute4x64_epi64(
            _mm256_packs_epi16(in_range(at, 2, low, span), in_range(at + 32, 2, low, span)),
            UNMIX_HALVES));
    for (unsigned i = 0; i < 4; i++)
        word |=
            (uint32_t)_mm256_movemask_ps(_mm256_castsi256_ps(in_range(at + 32 * i, 4, low, span)))
            << 8 * i;
    return word;
}

TARGET("avx2") static ALWAYS_INLINE __m256i in_all_lanes(uint64_t n, size_t width)
{
    if (width <= 2)
        return width == 1 ? _mm256_set1_epi8((char)n) : _mm256_set1_epi16((short)n);
    return width == 4 ? _mm256_set1_epi32((int)n) : _mm256_set1_epi64x((long long)n);
}

/* Returns the number of rows processed. */
TARGET("avx2")
static size_t select_avx2(const struct column_block *b, const struct stored_column *c,
                          struct packed_range r, struct row_mask *mask)
{
    const char *numbers = column_block_at(b, c->numbers);
    size_t      words = b->count / WORD_ROWS;

    BY_WIDTH(c, {
        __m256i low = in_all_lanes(r.low, width), span = in_all_lanes(r.span, width);

        for (size_t i = 0; i < words; i++)
            mask->words[i] &= select_word_avx2(numbers + i * WORD_ROWS * width, width, low, span);
    });
    return words * WORD_ROWS;
}

#endif

void column_unpack(const struct column_block *b, const struct stored_column *c, size_t from,
                   size_t count, int64_t *out)
{
    size_t done = 0;

#if defined(__x86_64__)
    if (c->width > 0 && has_avx2())
        done = unpack_avx2(b, c, from, count, out);
#endif
    column_unpack_plain(b, c, from + done, count - done, out + done);
}

static void select_packed(const struct column_block *b, const struct stored_column *c,
                          struct packed_range r, struct row_mask *mask)
{
    size_t done = 0;

#if defined(__x86_64__)
    if (c->width > 0 && r.low + r.span <= column_width_mask(c) && has_avx2())
        done = select_avx2(b, c, r, mask);
#endif
    select_rest(b, c, done, r, mask);
}

void column_select(const struct column_block *b, const struct stored_column *c, int64_t low,
                   int64_t high, struct row_mask *mask)
{
    DASSERT(c->least <= low && low <= high && high <= c->greatest);
    select_packed(b, c, range_of(c, low, high), mask);
}

bool column_is_within_bounds(const struct column_block *b, const struct stored_column *c)
{
    struct row_mask mask;

    memset(&mask, 0xff, sizeof mask);
    select_packed(b, c, range_of(c, c->least, c->greatest), &mask);
    return row_mask_count(&mask, b->count) == b->count;
}

/* ---- masks ---- */

/* Returns the word that contains the row `from`, without the bits outside [from, to). */
static uint32_t word_within(const struct row_mask *mask, size_t from, size_t to)
{
    uint32_t word = mask->words[from / WORD_ROWS] & UINT32_MAX << from % WORD_ROWS;

    return to / WORD_ROWS == from / WORD_ROWS ? word & ~(UINT32_MAX << to % WORD_ROWS) : word;
}

size_t row_mask_positions(const struct row_mask *mask, size_t from, size_t to, uint16_t *out)
{
    size_t count = 0;

    while (from < to) {
        size_t base = from - from % WORD_ROWS;

        for (uint32_t word = word_within(mask, from, to); word != 0; word &= word - 1)
            out[count++] = (uint16_t)(base + (size_t)__builtin_ctz(word));
        from = base + WORD_ROWS;
    }
    return count;
}

size_t row_mask_count(const struct row_mask *mask, size_t to)
{
    size_t count = 0;

    for (size_t from = 0; from < to; from += WORD_ROWS)
        count += (size_t)__builtin_popcount(word_within(mask, from, to));
    return count;
}
