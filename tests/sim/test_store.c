/* Stores of tables on simulated disks, seed by seed: crashes at any I/O, un-synced data lost or
 * torn, failing reads, writes and syncs, full and slow disks, flipped bits in any file. After each,
 * what was acknowledged is there, what was not is whole or absent, answers are the model's or a
 * typed error, and planted bugs are noticed.
 *
 * LINERA_SEEDS=FROM..TO selects the seeds (`make sim SEEDS=1..10000`). */
#include "storage/keyring.h"
#include "tests/common/store_world.h"
#include "tests/unit/env/sim_crashes.h"
#include "tests/unit/env/sim_fixture.h"

enum { STARTS_MAX = 6, STEPS_MAX = 60, IO_MAX = 600 };

static uint64_t below(struct store_world *w, uint64_t bound)
{
    return prng_below(&w->prng, bound);
}

static uint64_t one_of(struct store_world *w, const uint64_t *choices, size_t count)
{
    return choices[below(w, count)];
}

#define ONE_OF(w, ...)                                                                             \
    one_of((w), (const uint64_t[]){__VA_ARGS__},                                                   \
           sizeof((const uint64_t[]){__VA_ARGS__}) / sizeof(uint64_t))

static const uint8_t store_key[STORE_KEY_SIZE] = "the key of a store under test";

/* Sizes so small that every part of the engine is met within a few hundred writes. */
static void draw_options(struct store_world *w)
{
    w->options = (struct engine_options){.log_segment_size = ONE_OF(w, 4096, 16384),
                                         .memtable_size = ONE_OF(w, 8192, 16384, 40000),
                                         .cache_size = ONE_OF(w, 1, 16384, 1 << 20),
                                         .table_size = ONE_OF(w, 2048, 8192),
                                         .level_size = ONE_OF(w, 4096, 20000),
                                         .compactions_max = (uint32_t)ONE_OF(w, 1, 2, 4),
                                         .manifest_size = ONE_OF(w, 1, 1500, 6000)};
    if (below(w, 3) == 0)
        w->options.store_key = store_key;
    w->shape = (struct model_shape){.keys = ONE_OF(w, 15, 60, 300),
                                    .key_size_max = (unsigned)ONE_OF(w, 10, 40, 600),
                                    .value_size_max = (unsigned)ONE_OF(w, 50, 2000, 8000),
                                    .ts_max = ONE_OF(w, 2, 10),
                                    .clears = below(w, 3) > 0,
                                    .drift = below(w, 2)};
}

/* ---- faults ---- */

/* A bit somewhere in some file; ends of files are where it hurts. False: there is no file. */
static bool draw_damage(struct store_world *w, uint64_t *offset, int *bit)
{
    const char *path;
    uint64_t    size = 0;
    size_t      files = 0;

    while (sim_disk_file(w->node, files, &size) != NULL)
        files++;
    if (files == 0)
        return false;
    path = sim_disk_file(w->node, below(w, files), &size);
    snprintf(w->damaged, sizeof w->damaged, "%s", path);
    switch (size > 0 ? below(w, 4) : 4) {
    case 0:
        *offset = below(w, MIN(size, (uint64_t)200));
        break;
    case 1:
        *offset = size - 1 - below(w, MIN(size, (uint64_t)200));
        break;
    case 4:
        return false;
    default:
        *offset = below(w, size);
        break;
    }
    *bit = (int)below(w, 8);
    return true;
}

/* A bit of the disk is flipped now. */
static void flip(struct store_world *w)
{
    w->flipped = draw_damage(w, &w->offset, &w->bit);
    if (w->flipped)
        assert_st_ok(sim_disk_flip(w->node, w->damaged, w->offset, w->bit));
}

/* The bit may have been one of a file that the copy shares. */
static void spend_copy(struct store_world *w)
{
    if (w->copy != STORE_COPY_NONE)
        w->copy = STORE_COPY_SPENT;
}

/* Run an incarnation with the flipped bit. If the damage is detected, the bit is restored, and all
 * data must be there again. */
static void run_damaged(struct store_world *w)
{
    unsigned before = w->corrupt;

    w->is_damaged = true;
    w->may_lose_last = store_file_is_log(w->damaged) && !w->was_closed;
    store_world_run(w, (unsigned)below(w, STEPS_MAX), 0, SIM_KILL);
    if (w->corrupt > before)
        st_clear(sim_disk_flip(w->node, w->damaged, w->offset, w->bit));
    w->is_damaged = w->may_lose_last = w->looks_first = false;
    spend_copy(w);
}

static void run_with_flip(struct store_world *w)
{
    flip(w);
    if (!w->flipped)
        return;
    w->looks_first = below(w, 2) == 0;
    run_damaged(w);
}

/* The bit rots while the store is at work; what was not noticed then may be at the next opening. */
static void run_with_rot(struct store_world *w)
{
    unsigned before = w->corrupt;

    w->interrupt = flip;
    w->interrupt_at = (unsigned)below(w, STEPS_MAX);
    w->is_damaged = true;
    w->flipped = false;
    store_world_run(w, STEPS_MAX, 0, SIM_KILL);
    w->interrupt = NULL;
    w->is_damaged = false;
    if (!w->flipped)
        return;
    spend_copy(w);
    if (w->corrupt > before)
        st_clear(sim_disk_flip(w->node, w->damaged, w->offset, w->bit));
    else
        run_damaged(w);
}

static void run_with_crash(struct store_world *w)
{
    store_world_run(w, STEPS_MAX, 1 + below(w, IO_MAX),
                    below(w, 3) > 0 ? SIM_POWER_LOSS : SIM_KILL);
}

/* Adds a crash to the fault every other time. */
static void run_with(struct store_world *w, struct sim_disk_faults f)
{
    sim_disk_set_faults(w->node, &f);
    store_world_run(w, STEPS_MAX, below(w, 2) * (1 + below(w, IO_MAX)), SIM_POWER_LOSS);
    sim_disk_set_faults(w->node, &(struct sim_disk_faults){0});
    w->has_faults = w->is_full = false;
}

static void run_with_eio(struct store_world *w)
{
    uint64_t               at = 1 + below(w, IO_MAX / 4);
    struct sim_disk_faults f = {0};

    switch (below(w, 3)) {
    case 0:
        f.sync_eio_at = at;
        break;
    case 1:
        f.write_eio_at = at;
        break;
    default:
        f.read_eio_at = at;
        break;
    }
    w->has_faults = true;
    run_with(w, f);
}

static void run_with_full_disk(struct store_world *w)
{
    w->is_full = true;
    run_with(w, (struct sim_disk_faults){.space_max = sim_disk_used(w->node) + 1 +
                                                      below(w, 1 << (10 + below(w, 8)))});
}

static void run_with_slow_disk(struct store_world *w)
{
    run_with(w, (struct sim_disk_faults){.latency_factor = 1 + below(w, 200)});
}

static void run_plain(struct store_world *w)
{
    store_world_run(w, STEPS_MAX, 0, SIM_KILL);
}

/* A new fault gets one line here. */
static void (*const starts[])(struct store_world *w) = {
    run_plain,    run_with_crash, run_with_crash,     run_with_crash,    run_with_flip,
    run_with_rot, run_with_eio,   run_with_full_disk, run_with_slow_disk};

/* ---- seeds ---- */

struct sums {
    uint64_t starts, commits, flushes, ingested, copies, raft_writes, full, corrupt, collected, ios;
};

static void run_seed(uint64_t seed, enum store_bug bug, struct store_world *w)
{
    store_world_init(w, seed);
    w->bug = bug;
    draw_options(w);
    run_plain(w);
    for (uint64_t n = 1 + below(w, STARTS_MAX); n > 0 && !store_world_is_wrong(w); n--)
        starts[below(w, ARRAY_LEN(starts))](w);
    for (int i = 0; i < 2 && !store_world_is_wrong(w); i++)
        store_world_check(w);
}

static void add(struct sums *sums, const struct store_world *w)
{
    sums->starts += w->starts;
    sums->commits += w->commits;
    sums->flushes += w->flushes;
    sums->ingested += w->ingested;
    sums->copies += w->copies;
    sums->raft_writes += w->raft_writes;
    sums->full += w->full;
    sums->corrupt += w->corrupt;
    sums->collected += w->collected;
    sums->ios += sim_io_count(w->node);
}

/* 5014: the name of the store's directory was not durable when its maker had been killed. 275: the
 * log ended before the tables did, and its Raft entries were not missed. 1837: a drop had cleared
 * its span and failed, as the manifest had failed meanwhile. 7936: a segment asked for the one
 * before it because of a Raft log of which nothing had been written. 3984: the damaged header of
 * the only segment hid Raft entries. 8318: an opening that found damage had ended a torn manifest.
 * 3751: the header of a segment that was cut off had said that older ones were not needed. 1519:
 * the recovery of a copy wrote to a segment that the store shared. */
static const uint64_t failed_once[] = {275, 1519, 1837, 3751, 3984, 5014, 7936, 8318};

/* 1 when something was wrong. */
static unsigned run_one(uint64_t seed, struct sums *sums)
{
    struct store_world w;
    bool               is_wrong;

    run_seed(seed, STORE_BUG_NONE, &w);
    is_wrong = store_world_is_wrong(&w);
    if (is_wrong) {
        print_error("seed %llu: %s\n", (unsigned long long)seed, buf_cstr(&w.wrong));
        test_tell_seed(seed);
    }
    add(sums, &w);
    store_world_deinit(&w);
    return is_wrong;
}

static void seeds(void **state)
{
    unsigned long long from, to, seed;
    unsigned           failed = 0;
    struct sums        sums = {0};

    (void)state;
    test_seed_range(&from, &to, 100);
    for (seed = from; test_at_seed(seed, to); seed++)
        failed += run_one(seed, &sums);
    for (size_t i = 0; i < ARRAY_LEN(failed_once) && to - from >= 99; i++)
        failed += run_one(failed_once[i], &sums);
    print_message("%llu starts, %llu commits, %llu flushes, %llu ingestions, %llu copies, "
                  "%llu Raft writes, "
                  "%llu collected, %llu times full, %llu times corrupt, %llu I/Os\n",
                  (unsigned long long)sums.starts, (unsigned long long)sums.commits,
                  (unsigned long long)sums.flushes, (unsigned long long)sums.ingested,
                  (unsigned long long)sums.copies, (unsigned long long)sums.raft_writes,
                  (unsigned long long)sums.collected, (unsigned long long)sums.full,
                  (unsigned long long)sums.corrupt, (unsigned long long)sums.ios);
    assert_int_equal(failed, 0);
    /* The test is meaningless if almost nothing happened. */
    if (to - from >= 99)
        assert_true(sums.flushes > 100 && sums.full > 50 && sums.corrupt > 50 &&
                    sums.collected > 100 && sums.ingested > 100 && sums.copies > 100 &&
                    sums.raft_writes > 300);
}

static void planted(void **state)
{
    (void)state;
    for (enum store_bug bug = STORE_BUG_LOST_COMMIT; bug < STORE_BUG_COUNT; bug++) {
        bool     is_noticed = false;
        uint64_t seed = 0;

        while (!is_noticed && seed < 100) {
            struct store_world w;

            run_seed(++seed, bug, &w);
            is_noticed = store_world_is_wrong(&w);
            store_world_deinit(&w);
        }
        if (!is_noticed)
            fail_msg("nobody noticed bug %d", (int)bug);
        print_message("bug %d: noticed at seed %llu\n", (int)bug, (unsigned long long)seed);
    }
}

/* ---- a crash at every I/O ---- */

struct crash_plan {
    uint64_t       seed, count, again; /* at the count-th I/O, then the again-th of the opening */
    unsigned       steps;
    enum sim_crash how;
};

/* False: the incarnation ended before the crash. */
static bool crash_at(const struct crash_plan *p)
{
    struct store_world w;
    bool               crashed;

    store_world_init(&w, p->seed);
    draw_options(&w);
    store_world_run(&w, p->steps, p->count, p->how);
    crashed = !w.was_closed;
    if (crashed && p->again > 0)
        store_world_run(&w, 0, p->again, p->how);
    if (!store_world_is_wrong(&w))
        store_world_run(&w, 5, 0, SIM_KILL);
    if (!store_world_is_wrong(&w))
        store_world_check(&w);
    if (store_world_is_wrong(&w))
        fail_msg("seed %llu, crash at I/O %llu, then %llu: %s", (unsigned long long)p->seed,
                 (unsigned long long)p->count, (unsigned long long)p->again, buf_cstr(&w.wrong));
    store_world_deinit(&w);
    return crashed;
}

static uint64_t crash_everywhere(struct crash_plan p)
{
    p.count = 1;
    while (crash_at(&p))
        p.count++;
    return p.count;
}

static void power_loss(void **state)
{
    uint64_t seed = test_seed(1), count = short_or_full(2, 6), ios = 0;

    (void)state;
    for (uint64_t i = 0; i < count; i++)
        ios += crash_everywhere(
            (struct crash_plan){.seed = seed + i, .steps = 30, .how = SIM_POWER_LOSS});
    print_message("%llu crashes\n", (unsigned long long)ios);
    assert_true(6 * ios > 1000 * count);
}

static void kill_everywhere(void **state)
{
    (void)state;
    crash_everywhere((struct crash_plan){.seed = test_seed(50), .steps = 25, .how = SIM_KILL});
}

static void power_loss_in_recovery(void **state)
{
    uint64_t seed = test_seed(100);

    (void)state;
    for (uint64_t count = 10; count < 400; count += 13)
        for (uint64_t again = 1; again < 60; again += 1 + count % 5)
            crash_at(&(struct crash_plan){.seed = seed + count,
                                          .count = count,
                                          .again = again,
                                          .steps = 30,
                                          .how = SIM_POWER_LOSS});
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("no fault of the disk makes a wrong answer or loses what was acknowledged", seeds),
        T("planted bugs are noticed", planted),
        T("power loss at any I/O loses nothing acknowledged", power_loss),
        T("a killed process loses nothing acknowledged", kill_everywhere),
        T("power loss in recovery, and again, loses nothing", power_loss_in_recovery),
    };

    /* The others go through seeds of their own. */
    if (getenv("LINERA_SEEDS") != NULL)
        return _cmocka_run_group_tests("store", tests, 1, NULL, NULL);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
