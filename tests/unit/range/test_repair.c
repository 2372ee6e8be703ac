/* A damaged SSTable block costs only the replicas that it overlaps. */
#include "range/replica/replica_repair.h"
#include "range/replica/store_internal.h"
#include "storage/lsm/lsm_internal.h"
#include "storage/lsm/sstable/table_walk.h"
#include "tests/unit/range/store_fixture.h"

enum { ROWS = 8, FEW_RANGES = 8 };

struct damage {
    struct cluster_node *n;
    uint64_t             range_id; /* 0: the meta keys */
    unsigned             row;
    char                 path[64];
    uint64_t             offset;
};

static status note_block(void *damage, const struct table_block *b)
{
    struct damage *d = damage;

    if (b->kind == TABLE_BLOCK_DATA && d->offset == 0)
        d->offset = b->handle.offset + 1;
    return STATUS_OK;
}

/* Compacts the store, and flips a bit in a block of the last level. */
static void damage_main(struct env *env, void *arg)
{
    struct damage              *d = arg;
    struct lsm                 *l = lsm_of(d->n->engine);
    SCOPED(buf) struct buf      start = {0}, end = {0};
    const struct version_table *vt;
    struct lsm_table           *t;

    assert_st_ok(
        lsm_compact_span(l, (struct lsm_span){SLICE_LIT("\0"), SLICE_LIT("\2")}, HLC_TS_MAX));
    assert_st_ok(env_sleep_us(env, 3 * SECOND_US));
    buf_put_u8(&start, d->range_id != 0 ? LSM_SPACE_DATA : LSM_SPACE_META);
    if (d->range_id != 0)
        buf_append_slice(&start, row_key(d->range_id, d->row));
    buf_set(&end, buf_slice(&start));
    buf_put_u8(&end, 0);
    vt = l->set.current->levels[LSM_LEVELS - 1]
             .tables[version_seek(l->set.current, LSM_LEVELS - 1, buf_slice(&start))];
    assert_st_ok(lsm_table_of(l, vt, &t));
    assert_st_ok(lsm_table_walk(
        t, &(struct table_walk){
               .start = buf_slice(&start), .end = buf_slice(&end), .ctx = d, .block = note_block}));
    snprintf(d->path, sizeof d->path, "%s", lsm_table_file_path(t));
    assert_st_ok(sim_disk_flip(d->n->machine, d->path, d->offset, 0));
}

/* Verifies all tables, like the scrubber. */
static void scrub_main(struct env *env, void *node)
{
    struct lsm     *l = lsm_of(((struct cluster_node *)node)->engine);
    struct version *v = version_ref(l->set.current);

    (void)env;
    for (unsigned level = 0; level < LSM_LEVELS; level++) {
        for (size_t i = 0; i < v->levels[level].count; i++) {
            struct lsm_table *t;

            assert_st_ok(lsm_table_of(l, v->levels[level].tables[i], &t));
            st_clear(lsm_table_verify(t));
        }
    }
    version_unref(v);
}

static enum store_damage scrub(struct cluster_node *n)
{
    sim_do(n->c->sim, n->machine, scrub_main, n);
    return store_repair_damage(n->store);
}

static void damage(struct cluster_node *n, uint64_t range_id)
{
    sim_do(n->c->sim, n->machine, damage_main,
           &(struct damage){.n = n, .range_id = range_id, .row = 1});
}

static bool is_sound(void *node)
{
    return lsm_damage_count(lsm_of(((struct cluster_node *)node)->engine)) == 0;
}

static void await_repair(struct cluster_node *n)
{
    assert_int_equal(sim_run_until(n->c->sim, is_sound, n, 120 * SECOND_US), SIM_DONE);
    assert_int_equal(scrub(n), STORE_SOUND);
}

static uint64_t copies_at(const struct cluster_node *n)
{
    return metric_get(&n->store->metrics.snapshots_installed);
}

static void open_ranges(struct cluster *c, uint64_t seed, uint64_t count)
{
    *c = (struct cluster){0};
    open_three(c, test_seed(seed));
    make_ranges(c, count, ROWS);
}

static void close_equal(struct cluster *c, uint64_t count)
{
    for (uint64_t id = 1; id <= count; id++)
        check_equal(c, id, 3);
    stores_close(c);
}

/* Node 1 leads all ranges, and node 2 follows. */
static void hundred_ranges(void **state)
{
    struct cluster c;

    (void)state;
    open_ranges(&c, 1, 100);
    for (struct cluster_node *n = &c.nodes[2]; n > c.nodes; n--) {
        uint64_t copies = copies_at(n), id = store_replica(n->store, 50)->id;

        damage(n, 50);
        assert_int_equal(scrub(n), STORE_REPAIRING);
        await_repair(n);
        print_message("%u of 100 ranges were copied\n", (unsigned)(copies_at(n) - copies));
        assert_in_range(copies_at(n) - copies, 1, 10);
        assert_int_equal(store_replica(n->store, 50)->id, id);
    }
    close_equal(&c, 100);
}

static void without_a_sound_copy(void **state)
{
    struct cluster c;
    uint64_t       copies;

    (void)state;
    open_ranges(&c, 1, FEW_RANGES);
    stores_crash(&c.nodes[3], SIM_KILL);
    for (size_t i = 1; i <= 2; i++) {
        damage(&c.nodes[i], 5);
        cache_evict_all(lsm_of(c.nodes[i].engine)->cache);
    }
    copies = copies_at(&c.nodes[2]);
    for (int round = 0; round < 2; round++) {
        assert_int_equal(scrub(&c.nodes[1]), STORE_REPAIRING);
        assert_int_equal(scrub(&c.nodes[2]), STORE_REPAIRING);
        sim_run_us(c.sim, 20 * SECOND_US);
    }
    assert_true(copies_at(&c.nodes[2]) <= copies + 2); /* neighbours, once */
    assert_string_equal(get(stores_await_lease(&c, row_key(5, 1), SECOND_US), row_key(5, 1)),
                        status_code_name(ST_CORRUPT));
    stores_restart(&c.nodes[3]);
    stores_await_up(&c);
    await_repair(&c.nodes[1]);
    await_repair(&c.nodes[2]);
    close_equal(&c, FEW_RANGES);
}

/* The leaseholder writes to range 5 for a while, and splits it. */
static void work_main(struct env *env, void *node)
{
    struct cluster_node *n = node;

    for (unsigned i = 0; i < 100; i++) {
        char key[32];

        snprintf(key, sizeof key, "%s", row_key(5, i % ROWS).data);
        st_clear(stores_put(n, slice_cstr(key), SLICE_LIT("new"), 7));
        if (i % ROWS == ROWS / 2 && env_rand64(env) % 4 == 0)
            st_clear(store_split(n->store, 5, slice_cstr(key), FEW_RANGES + 1));
        st_clear(env_sleep_us(env, env_rand64(env) % 2000));
    }
}

static void writes_and_crashes(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= short_or_full(40, 600); seed++) {
        struct cluster       c;
        struct cluster_node *n = &c.nodes[1 + seed % 2], *crashed = seed % 3 > 0 ? n : &c.nodes[1];

        open_ranges(&c, seed, FEW_RANGES);
        damage(n, 5);
        for (size_t i = 1; i <= 3; i++)
            assert_st_ok(env_spawn(c.nodes[i].env, "work", work_main, &c.nodes[i], NULL));
        assert_int_equal(scrub(n), STORE_REPAIRING);
        sim_run_us(c.sim, sim_rand_below(c.sim, 150000));
        stores_crash(crashed, SIM_POWER_LOSS);
        stores_restart(crashed);
        stores_await_up(&c);
        sim_run_us(c.sim, 5 * SECOND_US);
        (void)scrub(n);
        await_repair(n);
        assert_int_equal(
            put(stores_await_lease(&c, row_key(5, ROWS), SECOND_US), row_key(5, ROWS), "last"),
            ST_SUCCESS);
        close_equal(&c, store_range_count(c.nodes[3].store));
    }
}

static bool is_receiving(void *node)
{
    return store_replica(((struct cluster_node *)node)->store, 1)->apply_limit != 0;
}

static void split_keeps_its_voters(UNUSED void **state)
{
    struct cluster c = {0};

    open_three(&c, test_seed(1));
    make_ranges(&c, 1, 4000);
    sim_do(c.sim, c.nodes[2].machine, damage_main,
           &(struct damage){.n = &c.nodes[2], .range_id = 1, .row = 1000});
    store_set_snapshot_rate(c.nodes[1].store, 256 << 10);
    assert_int_equal(scrub(&c.nodes[2]), STORE_REPAIRING);
    assert_int_equal(sim_run_until(c.sim, is_receiving, &c.nodes[2], 5 * SECOND_US), SIM_DONE);
    sim_run_us(c.sim, SECOND_US / 2);
    assert_int_equal(split(&c.nodes[1], 1, row_key(1, 2000), 2), ST_SUCCESS);
    sim_run_us(c.sim, 2 * SECOND_US);
    assert_int_equal(store_range_count(c.nodes[2].store), 2);
    await_repair(&c.nodes[2]);
    close_equal(&c, 2);
}

/* The bounds of the block include range 24, which has left the store. */
static void keys_without_a_replica(void **state)
{
    static const uint64_t two = 2;
    struct cluster        c = {0};
    struct change         removal = {
                .n = &c.nodes[1], .range_id = 24, .change = {.remove = &two, .remove_count = 1}};

    (void)state;
    open_three(&c, test_seed(1));
    make_ranges(&c, 30, 2);
    sim_do(c.sim, removal.n->machine, change_main, &removal);
    sim_run_us(c.sim, SECOND_US);
    assert_null(store_replica(c.nodes[2].store, 24));
    damage(&c.nodes[2], 24);
    assert_int_equal(scrub(&c.nodes[2]), STORE_REPAIRING);
    await_repair(&c.nodes[2]);
    assert_int_equal(add_replicas(removal.n, 24, &two, 1), ST_SUCCESS);
    close_equal(&c, 30);
}

static void beyond_repair(void **state)
{
    struct cluster c;

    (void)state;
    open_ranges(&c, 1, FEW_RANGES);
    damage(&c.nodes[2], 0);
    (void)scrub(&c.nodes[2]);
    sim_run_us(c.sim, SECOND_US);
    assert_int_equal(store_repair_damage(c.nodes[2].store), STORE_BEYOND_REPAIR);
    stores_close(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("after one damaged block, at most ten of 100 ranges are copied", hundred_ranges),
        T("damaged data stays until a sound copy is reachable", without_a_sound_copy),
        T("a repair survives writes, a split and a power loss at either end", writes_and_crashes),
        T("a store applies a split without waiting for a slow repair", split_keeps_its_voters),
        T("lost keys that no local replica owns are cleared", keys_without_a_replica),
        T("damaged meta keys require a new store", beyond_repair),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
