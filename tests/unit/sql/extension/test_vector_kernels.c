/* The arithmetic of vectors: distance kernels, half-precision numbers and exact sums. */
#include <math.h>

#include "base/codec.h"
#include "base/prng.h"
#include "sql/extension/vector/float_sum.h"
#include "sql/extension/vector/half.h"
#include "sql/extension/vector/kernels.h"
#include "tests/common/test.h"

enum { ELEMENTS_MAX = 200, RESULT_COUNT = 6 };

/* A float with a random sign and mantissa, and a biased exponent from `low` to `high`. */
static float random_float(struct prng *dice, uint32_t low, uint32_t high)
{
    uint32_t exponent = low + (uint32_t)prng_below(dice, high - low + 1);

    return float_from_bits(((uint32_t)prng_next(dice) & 0x807fffff) | exponent << 23);
}

/* `n` elements at an odd address. The memory ends with them, so a sanitizer sees a read beyond.
 * Free it with free(result - 1). */
static char *random_elements(struct prng *dice, bool is_half, size_t n, uint32_t low, uint32_t high)
{
    char *bytes = (char *)malloc(1 + n * (is_half ? 2 : 4)) + 1;

    for (size_t i = 0; i < n; i++) {
        if (is_half)
            put_u16le(bytes + 2 * i, half_from_float(random_float(dice, 100, 141)));
        else
            put_u32le(bytes + 4 * i, float_to_bits(random_float(dice, low, high)));
    }
    return bytes;
}

static void run_all(const struct dense_kernels *k, const char *a, const char *b, size_t n,
                    uint32_t out[RESULT_COUNT])
{
    struct cosine_sums c = k->cosine(a, b, n);
    float results[] = {k->dot(a, b, n), k->l2_squared(a, b, n), k->l1(a, b, n), c.ab, c.aa, c.bb};

    for (size_t i = 0; i < RESULT_COUNT; i++)
        out[i] = isnan(results[i]) ? 1 : float_to_bits(results[i]);
}

/* Compare all variants for every size. Returns a hash of the results. */
static uint64_t compare_variants(uint64_t seed, bool is_half, uint32_t low, uint32_t high)
{
    const struct vector_kernels *k;
    struct prng                  dice;
    uint64_t                     hash = 0;

    prng_init(&dice, seed);
    for (size_t n = 0; n <= ELEMENTS_MAX; n++) {
        char    *a = random_elements(&dice, is_half, n, low, high);
        char    *b = random_elements(&dice, is_half, n, low, high);
        uint32_t portable[RESULT_COUNT] = {0}, other[RESULT_COUNT];

        for (size_t v = 0; (k = vector_kernels_at(v)) != NULL; v++) {
            run_all(is_half ? &k->halves : &k->floats, a, b, n, v == 0 ? portable : other);
            if (v > 0 && memcmp(portable, other, sizeof other) != 0)
                fail_seed(seed, "%s differs for %zu elements", k->name, n);
        }
        for (size_t i = 0; i < RESULT_COUNT; i++)
            hash = hash * 1000003 + portable[i];
        free(a - 1);
        free(b - 1);
    }
    return hash;
}

static void same_bits(UNUSED void **state)
{
    unsigned long long seed, to;

    for (test_seed_range(&seed, &to, 10); test_at_seed(seed, to); seed++) {
        compare_variants(seed, true, 0, 0);
        compare_variants(seed, false, 120, 130);
        compare_variants(seed, false, 0, 64);    /* products underflow */
        compare_variants(seed, false, 180, 191); /* sums overflow */
    }
}

static void recorded_bits(UNUSED void **state)
{
    assert_int_equal(compare_variants(1, false, 120, 130), UINT64_C(0x2893765e21937d3));
    assert_int_equal(compare_variants(1, true, 0, 0), UINT64_C(0x1877bdd5d693eadd));
}

static void small_integers(UNUSED void **state)
{
    float a[ELEMENTS_MAX], b[ELEMENTS_MAX];
    int   dot = 0, l2_squared = 0, l1 = 0;

    for (size_t n = 1; n <= ELEMENTS_MAX; n++) {
        int x = (int)n % 13 - 6, y = (int)n % 7 + 1;

        a[n - 1] = (float)x;
        b[n - 1] = (float)y;
        dot += x * y;
        l2_squared += (x - y) * (x - y);
        l1 += abs(x - y);
        assert_true(vector_kernel_dot(a, b, n) == (float)dot);
        assert_true(vector_kernel_l2_squared(a, b, n) == (float)l2_squared);
        assert_true(vector_kernels_best()->floats.l1(a, b, n) == (float)l1);
    }
}

static void bit_counts(UNUSED void **state)
{
    const struct vector_kernels *k;
    char                         a[40], b[40];

    memset(a, 0xf1, sizeof a);
    memset(b, 0xc2, sizeof b);
    for (size_t v = 0; (k = vector_kernels_at(v)) != NULL; v++) {
        for (size_t size = 0; size < sizeof a; size++) {
            assert_int_equal(k->bits(a + 1, b, size).common, 2 * size);
            assert_int_equal(k->bits(a + 1, b, size).different, 4 * size);
        }
    }
}

static void halves(UNUSED void **state)
{
    enum { HALF_INFINITY = 0x7c00, HALF_SIGN = 0x8000 };

    assert_true(half_to_float(1) == 0x1p-24f && half_to_float(0x3c00) == 1);
    for (uint16_t h = 0; h < HALF_INFINITY; h++) {
        float value = half_to_float(h);
        float next = h + 1 < HALF_INFINITY ? half_to_float((uint16_t)(h + 1)) : 65536;
        float middle = (value + next) / 2;

        assert_int_equal(half_from_float(value), h);
        assert_int_equal(half_from_float(-value), h | HALF_SIGN);
        assert_int_equal(half_from_float(nextafterf(middle, 0)), h);
        assert_int_equal(half_from_float(middle), h + h % 2);
        assert_int_equal(half_from_float(nextafterf(middle, INFINITY)), h + 1);
    }
    assert_true(isinf(half_to_float(half_from_float(1e30f))));
    assert_true(isnan(half_to_float(half_from_float(NAN))));
}

/* Terms that cancel surround two others, whose float addition is rounded once too. */
static void exact_sums(UNUSED void **state)
{
    struct prng dice;

    prng_init(&dice, test_seed(1));
    for (uint32_t i = 0; i < 100000; i++) {
        uint32_t low = i % 229;
        float    x = random_float(&dice, low, low + 25), noise = random_float(&dice, 0, 254);
        float    y = random_float(&dice, i % 3 == 0 ? 0 : low, low + 25);
        struct float_sum a = {0}, b = {0};

        float_sum_add(&a, noise);
        float_sum_add(&a, x);
        float_sum_add(&b, y);
        float_sum_add(&b, -noise);
        float_sum_merge(&a, &b);
        assert_true((float)float_sum_value(&a) == x + y);
    }
}

static void rounded_once(UNUSED void **state)
{
    struct float_sum s = {0};

    float_sum_add(&s, 0x1p100f);
    float_sum_add(&s, 0x1p76f);
    assert_true((float)float_sum_value(&s) == 0x1p100f);
    float_sum_add(&s, 0x1p-149f);
    assert_true((float)float_sum_value(&s) == 0x1.000002p100f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("every variant of a kernel returns the bits of the portable one", same_bits),
        T("the kernels return the same bits on every architecture", recorded_bits),
        T("the kernels are exact for small integers", small_integers),
        T("every variant counts common and different bits", bit_counts),
        T("a float is rounded to the nearest half, with ties to even", halves),
        T("a float_sum loses nothing to large terms that cancel", exact_sums),
        T("the smallest term of a float_sum breaks a tie", rounded_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
