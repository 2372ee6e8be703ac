/* Packed write batches against the batches they were made from. */
#include "storage/batch.h"

#include "base/prng.h"
#include "tests/common/test.h"

/* Returns the number of versions. */
static size_t add_random_ops(struct prng *p, hlc_ts ts, struct engine_batch *b)
{
    size_t versions = 0;

    for (size_t left = prng_below(p, 8); left > 0; left--) {
        char     bytes[300];
        slice    key = slice_make(bytes, 1 + prng_below(p, 200));
        slice    value = slice_make(bytes, prng_below(p, sizeof bytes));
        uint64_t kind = prng_below(p, 5);

        prng_bytes(p, bytes, sizeof bytes);
        versions += kind < 3;
        assert_st_ok(kind == 0   ? engine_batch_put(b, key, ts, value)
                     : kind == 1 ? engine_batch_delete(b, key, ts)
                     : kind == 2 ? engine_batch_clear_version(b, key, ts)
                     : kind == 3 ? engine_batch_put_meta(b, key, value)
                                 : engine_batch_clear_range(b, key, value));
    }
    return versions;
}

static void check_unpacking(struct prng *p, const struct engine_batch *b, slice packed)
{
    struct engine_batch copy;
    status              st;

    engine_batch_init(&copy, NULL);
    assert_st_ok(engine_batch_append_packed(&copy, packed));
    assert_true(slice_eq(engine_batch_encoded(&copy), engine_batch_encoded(b)));
    assert_int_equal(copy.count, b->count);
    st = engine_batch_append_packed(&copy, slice_make(packed.data, prng_below(p, packed.size)));
    assert_true(batch_is_valid(engine_batch_encoded(&copy)));
    assert_true(st_ok(st) || engine_batch_size(&copy) == engine_batch_size(b));
    st_clear(st);
    engine_batch_deinit(&copy);
}

static void round_trip(UNUSED void **state)
{
    for (uint64_t seed = 1; seed <= 1000; seed++) {
        SCOPED(buf) struct buf packed = {0};
        struct engine_batch    b;
        struct prng            p;

        prng_init(&p, seed);
        engine_batch_init(&b, NULL);
        size_t versions = add_random_ops(&p, seed, &b);

        assert_int_equal(batch_pack(engine_batch_encoded(&b), &packed), versions > 1);
        if (versions > 1) {
            assert_int_equal(packed.size, engine_batch_size(&b) - 8 * (versions - 1));
            check_unpacking(&p, &b, buf_slice(&packed));
        }
        buf_reset(&packed);
        assert_st_ok(engine_batch_delete(&b, SLICE_LIT("later"), seed + 1));
        assert_false(batch_pack(engine_batch_encoded(&b), &packed));
        assert_int_equal(packed.size, 0);
        engine_batch_deinit(&b);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a batch of one timestamp is unpacked to the same bytes, and a cut one adds no damage",
          round_trip),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
