/* Maps of thresholds, against an array with a timestamp for each key. */
#include "tests/common/test.h"

#include "base/hmap.h"
#include "range/keys.h"
#include "range/replica/gc_threshold.h"
#include "storage/batch.h"

enum { KEYS = 40, ROUNDS = 500 };

static slice key_of(struct buf *scratch, uint64_t number)
{
    buf_reset(scratch);
    key_append_table(scratch, 16380 + number);
    return buf_slice(scratch);
}

static void make(struct threshold_map *m, hlc_ts model[KEYS], uint64_t seed)
{
    SCOPED(buf) struct buf key = {0};

    threshold_map_init(m, NULL);
    for (uint64_t i = 0; i < KEYS; i++) {
        model[i] = hash_u64(seed * KEYS + i) % 3;
        threshold_map_add(m, key_of(&key, i), model[i]);
    }
}

static void check(const struct threshold_map *m, const hlc_ts model[KEYS])
{
    SCOPED(buf) struct buf start = {0}, end = {0};

    for (uint64_t i = 0; i + 1 < KEYS; i++) {
        struct kv_span two = {key_of(&start, i), key_of(&end, i + 2)};

        assert_int_equal(threshold_map_at(m, two.start), model[i]);
        assert_int_equal(threshold_map_highest(m, two), MAX(model[i], model[i + 1]));
        assert_int_equal(threshold_map_lowest(m, two), MIN(model[i], model[i + 1]));
    }
}

static void merged_and_encoded(void **state)
{
    (void)state;
    for (uint64_t round = 0; round < ROUNDS; round++) {
        SCOPED(buf) struct buf encoded = {0};
        struct threshold_map   a, b;
        hlc_ts                 model_a[KEYS], model_b[KEYS];

        make(&a, model_a, 2 * round);
        make(&b, model_b, 2 * round + 1);
        threshold_map_merge(&a, &b, threshold_higher, NULL);
        for (size_t i = 0; i < KEYS; i++)
            model_a[i] = MAX(model_a[i], model_b[i]);
        check(&a, model_a);
        threshold_map_encode(&a, &encoded);
        threshold_map_deinit(&b);
        threshold_map_init(&b, NULL);
        assert_true(threshold_map_decode(&b, buf_slice(&encoded)));
        check(&b, model_a);
        threshold_map_deinit(&b);
        threshold_map_init(&b, NULL);
        encoded.data[hash_u64(round) % encoded.size] ^= (char)(1 << round % 7);
        if (threshold_map_decode(&b, buf_slice(&encoded)))
            assert_true(b.count <= encoded.size);
        threshold_map_deinit(&a);
        threshold_map_deinit(&b);
    }
}

static void fits_the_reserve(void **state)
{
    SCOPED(buf) struct buf key = {0}, encoded = {0};
    struct threshold_map   m;
    struct engine_batch    batch;

    (void)state;
    threshold_map_init(&m, NULL);
    for (uint64_t table = 0; table < 2500; table++) {
        threshold_map_add(&m, key_of(&key, 5 * table), 7);
        threshold_map_add(&m, key_of(&key, 5 * table + 1), 9);
    }
    threshold_map_encode(&m, &encoded);
    engine_batch_init(&batch, NULL);
    assert_st_ok(engine_batch_put_meta(&batch, SLICE_LIT("map"), buf_slice(&encoded)));
    assert_true(batch_may_use_reserve(engine_batch_encoded(&batch)));
    engine_batch_deinit(&batch);
    threshold_map_deinit(&m);
}

static void hides_values(UNUSED void **state)
{
    SCOPED(buf) struct buf key = {0}, encoded = {0};
    struct threshold_map   m;
    size_t                 head_size;

    threshold_map_init(&m, NULL);
    key_append_index(&key, 16380, 1);
    head_size = key.size;
    buf_append_cstr(&key, "(alice");
    threshold_map_add(&m, buf_slice(&key), 7);
    buf_append_cstr(&key, "-and-bob");
    threshold_map_add(&m, buf_slice(&key), 5);
    assert_true(threshold_hide_values(&m, NULL));
    threshold_map_encode(&m, &encoded);
    assert_null(memmem(encoded.data, encoded.size, "alice", 5));
    assert_int_equal(threshold_map_at(&m, slice_make(key.data, head_size)), 7);
    assert_int_equal(threshold_map_at(&m, buf_slice(&key)), 7);
    assert_int_equal(threshold_map_at(&m, key_of(&key, 0)), 0);
    assert_int_equal(threshold_map_at(&m, key_of(&key, 1)), 5);
    assert_false(threshold_hide_values(&m, NULL));
    threshold_map_deinit(&m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a map keeps its timestamps through merges and encoding", merged_and_encoded),
        T("the map of 2,500 tables with a window may be written to a full disk", fits_the_reserve),
        T("a received map keeps no value of a row, and no threshold falls", hides_values),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
