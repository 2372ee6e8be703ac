/* The arithmetic of vector indexes: points, codes and rankings. */
#include <math.h>
#include <xxhash.h>

#include "base/prng.h"
#include "sql/extension/vector/kernels.h"
#include "sql/extension/vector/vector.h"
#include "sql/table/vector/codes.h"
#include "sql/table/vector/ranking.h"
#include "sql/table/vector/space.h"
#include "tests/common/test.h"

static const unsigned widths[] = {1, 2, 4, CENTROID_BITS};
static const size_t   dimensions[] = {3, 100, 784, 992, 1536, 4096};

static struct vector_space space_of(size_t count)
{
    return (struct vector_space){.type = OID_VECTOR,
                                 .dimensions = count,
                                 .size = (count + POINT_BLOCK - 1) / POINT_BLOCK * POINT_BLOCK};
}

/* Few large elements and a common offset, which is hard to quantize without the rotation. */
static float *random_vector(struct prng *dice, struct arena *a, size_t count)
{
    float *v = ARENA_ARRAY(a, float, count);

    for (size_t i = 0; i < count; i++)
        v[i] = 1000 + (float)prng_below(dice, 1024) / (i % 50 == 0 ? 16 : 1024);
    return v;
}

static float *point_of(const struct vector_space *s, struct arena *a, const float *v)
{
    float *point = ARENA_ARRAY(a, float, s->size);

    assert_true(vector_to_point(s, (datum){.s = slice_make(v, s->dimensions * sizeof *v)}, point));
    return point;
}

static void rotation_keeps_distances(UNUSED void **state)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    struct prng                 dice;

    prng_init(&dice, 1);
    for (size_t i = 0; i < ARRAY_LEN(dimensions); i++) {
        struct vector_space s = space_of(dimensions[i]);
        const float        *x = random_vector(&dice, a, s.dimensions);
        const float        *y = random_vector(&dice, a, s.dimensions);
        float               before = vector_kernel_l2_squared(x, y, s.dimensions);
        float after = vector_kernel_l2_squared(point_of(&s, a, x), point_of(&s, a, y), s.size);

        assert_true(fabsf(after / before - 1) < 1e-3F);
    }
}

static void values_without_points(UNUSED void **state)
{
    struct vector_space s = space_of(2);
    const float         zero[] = {0, 0}, huge[] = {3e38F, -3e38F};
    float               point[POINT_BLOCK];

    assert_false(vector_to_point(&s, (datum){.s = slice_make(zero, sizeof *zero)}, point));
    assert_true(vector_to_point(&s, (datum){.s = slice_make(huge, sizeof huge)}, point));
    assert_true(isfinite(vector_kernel_dot(point, point, s.size)));
    s.is_spherical = true;
    assert_false(vector_to_point(&s, (datum){.s = slice_make(zero, sizeof zero)}, point));
}

/* The error of an estimate, relative to its scale. Adds the point, the code and the estimate to the
 * hash. */
static float estimate_once(struct prng *dice, size_t count, unsigned bits, uint64_t *hash)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    struct vector_space         s = space_of(count);
    struct code_format          f = {s.size, bits};
    const float                *x = point_of(&s, a, random_vector(dice, a, count));
    const float                *centroid = point_of(&s, a, random_vector(dice, a, count));
    const float                *query = point_of(&s, a, random_vector(dice, a, count));
    char                       *code = arena_alloc(a, code_size(f));
    struct estimator            e;

    code_encode(f, x, centroid, code);
    estimator_init(&e, a, f, query, false);
    estimator_center(&e, centroid);
    float estimate = estimator_distance(&e, code);

    *hash = XXH3_64bits_withSeed(x, s.size * sizeof *x, *hash);
    *hash = XXH3_64bits_withSeed(code, code_size(f), *hash);
    *hash = XXH3_64bits_withSeed(&estimate, sizeof estimate, *hash);
    return (estimate - vector_kernel_l2_squared(x, query, s.size)) /
           (2 * sqrtf(code_residual(code) * e.offset / (float)s.size));
}

/* Stored entries depend on these bits. If the hash changes, existing indexes no longer verify. */
static void precise_and_stable(UNUSED void **state)
{
    enum { TRIALS = 20 };
    static const float deviations_max[] = {1.0F, 0.5F, 0.2F, 0.05F};
    struct prng        dice;
    uint64_t           hash = 0;

    prng_init(&dice, 2);
    for (size_t w = 0; w < ARRAY_LEN(widths); w++) {
        float  squares = 0;
        size_t count = TRIALS * ARRAY_LEN(dimensions);

        for (size_t i = 0; i < count; i++) {
            float error = estimate_once(&dice, dimensions[i / TRIALS], widths[w], &hash);

            squares += error * error;
        }
        assert_true(sqrtf(squares / (float)count) < deviations_max[w]);
    }
    assert_int_equal(hash, UINT64_C(0xa777fb67d9a99e69));
}

static void variants_agree(UNUSED void **state)
{
    enum { BLOCKS = 5, COUNT = 3, STRIDE = 32 * BLOCKS + 1 };
    uint8_t     levels[COUNT * STRIDE];
    int8_t      query[BLOCKS * 256];
    struct prng dice;

    prng_init(&dice, 3);
    for (int round = 0; round < 100; round++) {
        struct level_run run = {levels, STRIDE, COUNT, BLOCKS, widths[round % 4]};
        int32_t          portable[COUNT], other[COUNT];

        for (size_t i = 0; i < sizeof levels; i++) /* the first rounds have the largest sums */
            levels[i] = round < 4 ? 255 : (uint8_t)prng_next(&dice);
        for (size_t i = 0; i < sizeof query; i++)
            query[i] = (int8_t)(round < 4 ? -127 : (int)prng_below(&dice, 255) - 127);
        level_product_at(0)(&run, query, portable);
        assert_true(round >= 4 || portable[0] == -127 * 32 * BLOCKS * (int)(8 / run.bits) *
                                                     ((1 << run.bits) - 1));
        for (size_t v = 1; level_product_at(v) != NULL; v++) {
            level_product_at(v)(&run, query, other);
            assert_memory_equal(portable, other, sizeof other);
        }
    }
}

static void shortlist_keeps_nearest(UNUSED void **state)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    struct shortlist            list = shortlist_make(a, 10);
    size_t                      count;

    for (uint64_t i = 0; i < 101; i++)
        (void)shortlist_offer(&list, (double)(i * 37 % 101), i * 37 % 101);
    const struct ranked *items = shortlist_finish(&list, &count);

    assert_int_equal(count, 10);
    for (size_t i = 0; i < count; i++)
        assert_int_equal(items[i].id, i);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("the rotation preserves distances", rotation_keeps_distances),
        T("a zero vector has no cosine, and huge elements do not overflow", values_without_points),
        T("estimates are precise, and codes have the same bits on every architecture",
          precise_and_stable),
        T("every variant of the product of levels equals the portable one", variants_agree),
        T("a shortlist returns the nearest ids in order", shortlist_keeps_nearest),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
