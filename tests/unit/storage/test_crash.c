/* Stores on simulated disks: a crash at every I/O in turn, un-synced data lost or torn, failing
 * syncs, full disks. After each, what was acknowledged is there, and what was not is there whole or
 * not at all, in order. */
#include "storage/engine.h"
#include "tests/common/storage_model.h"
#include "tests/unit/env/sim_fixture.h"

enum { PENDING_MAX = 64, STARTS_MAX = 12 };

/* What the test knows; survives the crashes of the node. */
struct scenario {
    struct sim         *sim;
    struct sim_node    *node;
    struct prng         prng;
    struct model_shape  shape;
    struct model        sure;                 /* durable for certain */
    struct engine_batch pending[PENDING_MAX]; /* handed to the engine after that, in order */
    size_t              pending_count;
    size_t              visible; /* how many of those reads may have seen */
    unsigned            steps_left, starts, stops, disk_full, checkpoints;
    bool                done;
    bool                has_faults; /* opening may fail too */
};

static const struct engine_options store_options = {
    .path = "store", .log_segment_size = 4096, .memtable_size = 64 << 10};

static void scenario_init(struct scenario *s, uint64_t seed, unsigned steps)
{
    struct sim_options options = {.ordered = true};

    *s = (struct scenario){.steps_left = steps};
    s->shape = (struct model_shape){
        .keys = 40, .key_size_max = 20, .value_size_max = 6000, .ts_max = 4, .clears = true};
    prng_init(&s->prng, seed);
    model_init(&s->sure);
    s->sure.counts_are_near = true;
    s->sim = sim_new(seed, &options);
    for (size_t i = 0; i < PENDING_MAX; i++)
        engine_batch_init(&s->pending[i], NULL);
}

static void scenario_deinit(struct scenario *s)
{
    model_deinit(&s->sure);
    for (size_t i = 0; i < PENDING_MAX; i++)
        engine_batch_deinit(&s->pending[i]);
    sim_free(s->sim);
}

/* The first `count` pending batches are durable now. */
static void settle(struct scenario *s, size_t count)
{
    struct engine_batch first[PENDING_MAX];

    for (size_t i = 0; i < count; i++) {
        model_apply(&s->sure, &s->pending[i]);
        engine_batch_reset(&s->pending[i]);
    }
    /* Reset ones go to the back, so that each is freed once. */
    memcpy(first, s->pending, count * sizeof first[0]);
    memmove(s->pending, s->pending + count, (PENDING_MAX - count) * sizeof first[0]);
    memcpy(s->pending + PENDING_MAX - count, first, count * sizeof first[0]);
    s->pending_count -= count;
}

static void forget_pending(struct scenario *s)
{
    for (size_t i = 0; i < s->pending_count; i++)
        engine_batch_reset(&s->pending[i]);
    s->pending_count = 0;
}

/* What a reopened store holds: all that is sure, and some of the pending batches, without a gap. */
static void check_recovered(struct scenario *s, struct engine *e)
{
    uint64_t     found;
    struct model m;
    size_t       kept = 0;

    assert_st_ok(model_hash_engine(&s->sure, e, &found));
    model_copy(&m, &s->sure);
    while (model_hash(&m) != found) {
        if (kept == s->pending_count)
            fail_msg("seed %llu: recovered content is neither before nor after a batch",
                     (unsigned long long)sim_seed(s->sim));
        model_apply(&m, &s->pending[kept++]);
    }
    model_deinit(&m);
    settle(s, kept);
    forget_pending(s);
    model_check_all(&s->sure, e, NULL);
}

static void note_stop(void *ctx, status reason)
{
    struct scenario *s = ctx;

    assert_false(st_ok(reason));
    s->stops++;
}

static bool random_step(struct scenario *s, struct engine *e)
{
    struct engine_batch *b = &s->pending[s->pending_count];
    bool                 sync = prng_below(&s->prng, 3) != 0 || s->pending_count > 20;
    enum status_code     code;
    status               st;

    if (prng_below(&s->prng, 25) == 0) {
        st = engine_checkpoint(e);
        if (st_ok(st)) {
            settle(s, s->pending_count);
            s->checkpoints++;
        }
        st_clear(st);
        return engine_state(e) != ENGINE_STOPPED;
    }
    model_random_batch(&s->prng, &s->shape, 8, b);
    s->pending_count++;
    st = engine_commit(e, b, sync);
    code = status_code(st);
    st_clear(st);
    if (code == ST_SUCCESS) {
        if (sync)
            settle(s, s->pending_count);
        return true;
    }
    if (code == ST_DISK_FULL) {
        /* As if nothing had happened, for good. */
        s->disk_full++;
        engine_batch_reset(b);
        s->pending_count--;
        return true;
    }
    /* The second: a flush has stopped the store. */
    assert_true(code == ST_OUTCOME_UNKNOWN || code == ST_IO_ERROR);
    assert_int_equal(s->stops, 1);
    assert_int_equal(engine_state(e), ENGINE_STOPPED);
    return false;
}

/* False: a disk with faults failed the opening, and the node is down. */
static bool open_store(struct scenario *s, struct env *env, const struct engine_options *o,
                       struct engine **e)
{
    status st = engine_open(env, o, e);

    if (st_ok(st))
        return true;
    if (!s->has_faults)
        assert_st_ok(st);
    /* The second: the new manifest could not be written. */
    assert_true(status_code(st) == ST_IO_ERROR || status_code(st) == ST_OUTCOME_UNKNOWN);
    st_clear(st);
    env_stop(env);
    return false;
}

/* One incarnation of a node: recover, check, work, close, check again. */
static void node_main(struct env *env, void *arg)
{
    struct scenario      *s = arg;
    struct engine_options o = store_options;
    struct engine        *e = NULL;

    s->starts++;
    s->stops = 0;
    o.on_stop = note_stop;
    o.on_stop_ctx = s;
    if (!open_store(s, env, &o, &e))
        return;
    check_recovered(s, e);
    while (s->steps_left > 0) {
        s->steps_left--;
        if (!random_step(s, e)) {
            /* Only a restart can continue. */
            engine_close(e);
            env_stop(env);
            return;
        }
    }
    engine_close(e);
    if (s->stops == 0)
        settle(s, s->pending_count);
    if (!open_store(s, env, &o, &e))
        return;
    check_recovered(s, e);
    engine_close(e);
    s->done = true;
    env_stop(env);
}

/* Restart until the work is done. */
static void finish(struct scenario *s)
{
    while (!s->done) {
        assert_true(s->starts < STARTS_MAX);
        sim_rerun(s->sim, s->node);
    }
}

/* Crash at the count-th I/O, then at the `again`-th of the recovery. False: the run ended before
 * the crash. */
static bool crash_at(uint64_t seed, uint64_t count, uint64_t again, enum sim_crash how)
{
    struct scenario s;
    bool            crashed;

    scenario_init(&s, seed, 60);
    s.node = sim_add_node(s.sim, "n", node_main, &s);
    sim_crash_at_io(s.node, count, how);
    sim_await_exit(s.sim, s.node);
    crashed = !s.done;
    if (crashed && again > 0)
        sim_rerun_until_io(s.sim, s.node, again, how);
    finish(&s);
    scenario_deinit(&s);
    return crashed;
}

static void crash_at_every_io(enum sim_crash how, uint64_t seed, uint64_t seeds)
{
    for (uint64_t i = 0; i < seeds; i++) {
        uint64_t count = 1;

        while (crash_at(seed + i, count, 0, how))
            count++;
        assert_true(count > 100);
    }
}

static void power_loss_everywhere(void **state)
{
    (void)state;
    crash_at_every_io(SIM_POWER_LOSS, test_seed(1), short_or_full(1, 4));
}

static void kill_everywhere(void **state)
{
    (void)state;
    crash_at_every_io(SIM_KILL, test_seed(50), 1);
}

static void power_loss_in_recovery(void **state)
{
    uint64_t seed = test_seed(100);

    (void)state;
    /* Seeds from 4100 on met a store whose only segment was deleted before the next one was there,
     * and one whose cut-off segments came back in part. */
    for (uint64_t first = seed; first < seed + 12000; first += 4000)
        for (uint64_t count = 5; count < 200; count += 7)
            for (uint64_t again = 1; again < 40; again++)
                crash_at(first + count, count, again, SIM_POWER_LOSS);
}

/* Fail the n-th sync or write; the store stops, and whatever way the machine goes down, nothing
 * that was acknowledged is missing, and nothing that a reopened store shows goes away again.
 */
static bool fail_at(uint64_t seed, struct sim_disk_faults faults, bool kill_first)
{
    struct scenario s;
    bool            failed;

    scenario_init(&s, seed, 40);
    s.node = sim_add_node(s.sim, "n", node_main, &s);
    sim_disk_set_faults(s.node, &faults);
    s.has_faults = true;
    sim_await_exit(s.sim, s.node);
    failed = !s.done;
    s.has_faults = false;
    sim_disk_set_faults(s.node, &(struct sim_disk_faults){0});
    if (failed && kill_first) {
        /* The restarted process sees the page cache that the failed sync left behind, and believes
         * what it makes durable; then the power goes. */
        sim_rerun_until_io(s.sim, s.node, 60 + seed % 40, SIM_POWER_LOSS);
    }
    finish(&s);
    scenario_deinit(&s);
    return failed;
}

static void failed_syncs(void **state)
{
    uint64_t seed = test_seed(200);
    unsigned failures = 0;

    (void)state;
    for (uint64_t n = 8; n < 60; n++) {
        failures += fail_at(seed + n, (struct sim_disk_faults){.sync_eio_at = n}, n % 2 == 0);
        failures += fail_at(seed + n, (struct sim_disk_faults){.write_eio_at = n}, n % 2 == 1);
        /* Seed 1037: a clean close that forgot the sync when the segment had no space for a
         * mark. */
        failures += fail_at(seed + 800 + n, (struct sim_disk_faults){.write_eio_at = n}, true);
    }
    assert_true(failures > 20);
}

/* The disk fills up and then gets space again. A restart on the full disk serves reads. */
static void full_disk_run(uint64_t seed, uint64_t space)
{
    struct scenario        s;
    struct sim_disk_faults faults = {.space_max = space};

    scenario_init(&s, seed, 120);
    s.shape.clears = false;
    s.shape.keys = 400;
    s.node = sim_add_node(s.sim, "n", node_main, &s);
    sim_await_exit(s.sim, s.node); /* fine so far */
    faults.space_max = sim_disk_used(s.node) + space;
    sim_disk_set_faults(s.node, &faults);
    s.done = false;
    s.steps_left = 150;
    s.starts = 0;
    sim_rerun(s.sim, s.node);
    assert_true(s.disk_full > 0);
    sim_disk_set_faults(s.node, &(struct sim_disk_faults){0});
    s.disk_full = 0;
    s.done = false;
    s.steps_left = 30;
    sim_rerun(s.sim, s.node);
    assert_true(s.done);
    assert_int_equal(s.disk_full, 0);
    scenario_deinit(&s);
}

static void full_disks(void **state)
{
    uint64_t seed = test_seed(300);

    (void)state;
    for (uint64_t i = 0; i < 40; i++)
        full_disk_run(seed + i, i * 2048);
}

/* ---- many committers ---- */

enum { WRITERS = 8, WRITES = 40, KEYS = 3 };

struct crowd {
    struct sim      *sim;
    struct sim_node *node;
    bool             acked[WRITERS][WRITES];
    bool             tried[WRITERS][WRITES];
    bool             checking, checked;
    unsigned         next_writer;
    struct engine   *e;
};

static void crowd_key(char *key, size_t size, int writer, int n, int k)
{
    snprintf(key, size, "%d/w%02d/%03d", k, writer, n);
}

static void crowd_writer(struct env *env, void *arg)
{
    struct crowd       *c = arg;
    int                 id = (int)c->next_writer++;
    struct engine_batch b;
    char                key[32], value[700];

    (void)env;
    engine_batch_init(&b, env_heap(env));
    memset(value, id, sizeof value);
    for (int n = 0; n < WRITES; n++) {
        engine_batch_reset(&b);
        for (int k = 0; k < KEYS; k++) {
            crowd_key(key, sizeof key, id, n, k);
            assert_st_ok(engine_batch_put(&b, slice_cstr(key), 1,
                                          slice_make(value, (size_t)(n * 97) % sizeof value)));
        }
        c->tried[id][n] = true;
        assert_st_ok(engine_commit(c->e, &b, true));
        c->acked[id][n] = true;
    }
}

static void crowd_check(struct crowd *c)
{
    struct engine_value v;
    char                key[32];

    for (int id = 0; id < WRITERS; id++) {
        for (int n = 0; n < WRITES; n++) {
            int found = 0;

            for (int k = 0; k < KEYS; k++) {
                crowd_key(key, sizeof key, id, n, k);
                assert_st_ok(engine_get(c->e, NULL, slice_cstr(key), 1, &v));
                found += v.found;
            }
            assert_true(found == 0 || found == KEYS);
            assert_true(found == KEYS || !c->acked[id][n]);
            assert_true(found == 0 || c->tried[id][n]);
        }
    }
}

static void crowd_main(struct env *env, void *arg)
{
    struct crowd *c = arg;
    struct fiber *fibers[WRITERS];

    assert_st_ok(engine_open(env, &store_options, &c->e));
    if (c->checking) {
        crowd_check(c);
        c->checked = true;
    } else {
        for (int i = 0; i < WRITERS; i++)
            assert_st_ok(env_spawn(env, "writer", crowd_writer, c, &fibers[i]));
        for (int i = 0; i < WRITERS; i++)
            fiber_join(fibers[i]);
    }
    engine_close(c->e);
    env_stop(env);
}

static void crowd_run(uint64_t seed, uint64_t crash_io)
{
    struct crowd c = {.sim = sim_new(seed, NULL)};

    c.node = sim_add_node(c.sim, "n", crowd_main, &c);
    sim_crash_at_io(c.node, crash_io, SIM_POWER_LOSS);
    sim_await_exit(c.sim, c.node);
    c.checking = true;
    sim_rerun(c.sim, c.node);
    assert_true(c.checked);
    sim_free(c.sim);
}

/* A sync acknowledges what was written before it, and no more. */
static void crowd_of_writers(void **state)
{
    uint64_t seed = test_seed(400);

    (void)state;
    for (uint64_t i = 0; i < 400; i++)
        crowd_run(seed + i, 8 + i);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("power loss at any I/O loses nothing acknowledged", power_loss_everywhere),
        T("a killed process loses nothing acknowledged", kill_everywhere),
        T("power loss in recovery, and again, loses nothing", power_loss_in_recovery),
        T("a failed sync or write stops the store and loses nothing", failed_syncs),
        T("a full disk refuses writes, serves reads, and recovers", full_disks),
        T("batches of many writers are whole, acknowledged ones there", crowd_of_writers),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
