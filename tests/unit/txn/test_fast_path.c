/* Workers read and lock by themselves while others write, on threads and in the simulator. Accounts
 * form groups of a constant sum, and count their changes. Workers use ASSERT: cmocka belongs to one
 * thread. */
#include "kv/lock/lock_internal.h"
#include "kv/store/eval/eval_internal.h"
#include "kv/store/fast/fast_internal.h"
#include "range/keys.h"
#include "tests/common/lease_world.h"
#include "tests/common/txn_fixture.h"
#include "tests/common/txn_worker.h"
#include "tests/unit/env/fixture.h"
#include "tests/unit/env/sim_fixture.h"
#include "txn/workers.h"

enum { WORKERS = 3, CLIENTS = 2, GROUP = 4, ACCOUNTS = 300 * GROUP, HOT_ACCOUNTS = 6 * GROUP };
enum { WRITTEN_TABLE = 100, QUIET_TABLE, PLANTED_SEEDS = 50 };

struct account {
    int64_t  balance;
    uint64_t changes;
    char     filler[80];
};

struct bank {
    struct engine_options engine;
    unsigned              bugs, rounds;
    struct txn_fixture    primary;
    /* The most changes of each account that a commit or a read has shown. */
    _Atomic uint64_t      known[ACCOUNTS];
    _Atomic bool          is_locked[ACCOUNTS];
    _Atomic uint64_t      transfers;
    uint64_t              fast_reads, fast_locks;
};

struct client {
    struct bank       *bank;
    struct env        *env;
    struct txn_system *txns;
    struct txn        *txn;
    struct arena      *arena;
    uint64_t           known[GROUP]; /* before the transaction began */
};

static slice key_of(struct arena *a, uint64_t table, uint64_t number)
{
    SCOPED(buf) struct buf key = {.heap = arena_heap(a)};

    key_append_index(&key, table, 1);
    buf_put_u8(&key, (uint8_t)(number >> 8));
    buf_put_u8(&key, (uint8_t)number);
    return arena_copy(a, buf_slice(&key));
}

static struct account account_of(slice value)
{
    struct account x;

    ASSERT(value.size == sizeof x);
    memcpy(&x, value.data, sizeof x);
    return x;
}

static void make_known(struct bank *b, uint64_t number, uint64_t changes)
{
    uint64_t known = atomic_load(&b->known[number]);

    while (known < changes && !atomic_compare_exchange_weak(&b->known[number], &known, changes))
        continue;
}

static void dawdle(const struct client *c)
{
    if (env_rand_below(c->env, 4) == 0)
        ASSERT(st_ok(env_sleep_us(c->env, env_rand_below(c->env, 300))));
}

/* ---- transactions ---- */

static status transfer(struct client *c, uint64_t first)
{
    uint64_t numbers[] = {first + env_rand_below(c->env, 2), first + 2 + env_rand_below(c->env, 2)};
    struct account x[2];

    for (size_t i = 0; i < 2; i++) {
        slice          key = key_of(c->arena, WRITTEN_TABLE, numbers[i]);
        struct txn_row row;

        txn_step(c->txn);
        TRY_RETURN(txn_get_for(c->txn, key, LOCK_UPDATE, LOCK_WAIT, c->arena, &row));
        x[i] = account_of(row.value);
        ASSERT(x[i].changes >= c->known[numbers[i] - first]);
        x[i].balance += i == 0 ? -7 : 7;
        x[i].changes++;
        TRY_RETURN(txn_put(c->txn, key, slice_make(&x[i], sizeof x[i])));
        ASSERT(!atomic_exchange(&c->bank->is_locked[numbers[i]], true));
        dawdle(c);
        atomic_store(&c->bank->is_locked[numbers[i]], false);
    }
    TRY_RETURN(txn_commit(c->txn));
    for (size_t i = 0; i < 2; i++)
        make_known(c->bank, numbers[i], x[i].changes);
    atomic_fetch_add(&c->bank->transfers, 1);
    return STATUS_OK;
}

static status audit_by_key(struct client *c, uint64_t first)
{
    int64_t sum = 0;

    for (uint64_t i = 0; i < GROUP; i++) {
        struct account x;
        slice          value = SLICE_EMPTY;
        bool           found;

        txn_step(c->txn);
        TRY_RETURN(
            txn_get(c->txn, key_of(c->arena, WRITTEN_TABLE, first + i), c->arena, &value, &found));
        x = account_of(value);
        ASSERT(x.changes >= c->known[i]);
        make_known(c->bank, first + i, x.changes);
        sum += x.balance;
        dawdle(c);
    }
    ASSERT(sum == 0);
    return txn_commit(c->txn);
}

/* Adds the changes of the accounts to *changes. */
static status audit_by_scan(struct client *c, uint64_t table, uint64_t first, uint64_t count,
                            uint64_t *changes)
{
    const struct txn_scan scan = {.start = key_of(c->arena, table, first),
                                  .end = key_of(c->arena, table, first + count),
                                  .reverse = env_rand_below(c->env, 2) == 0};
    struct txn_cursor    *cursor;
    slice                 key, value;
    int64_t               sum = 0;
    status                st;

    TRY_RETURN(txn_scan_open(c->txn, &scan, &cursor));
    while (st_ok(st = txn_cursor_next(cursor, &key, &value))) {
        sum += account_of(value).balance;
        *changes += account_of(value).changes;
        ASSERT(count-- > 0);
        ASSERT(count % GROUP != 0 || sum == 0);
    }
    txn_cursor_close(cursor);
    ASSERT(status_code(st) == ST_NO_DATA && count == 0);
    return txn_commit(c->txn);
}

static status run_one(struct client *c, uint64_t first)
{
    uint64_t choice = env_rand_below(c->env, 100), changes = 0;
    uint64_t transfers = atomic_load(&c->bank->transfers);

    if (choice < 40)
        return transfer(c, first);
    if (choice < 85)
        return audit_by_key(c, first);
    if (choice < 98)
        return audit_by_scan(c, choice < 92 ? WRITTEN_TABLE : QUIET_TABLE, first, GROUP, &changes);
    if (choice < 99)
        return audit_by_scan(c, QUIET_TABLE, 0, ACCOUNTS, &changes);
    TRY_RETURN(audit_by_scan(c, WRITTEN_TABLE, 0, ACCOUNTS, &changes));
    ASSERT(changes >= 2 * transfers);
    return STATUS_OK;
}

static void client_main(struct env *env, void *arg)
{
    struct client *c = arg;

    for (unsigned round = 0; round < c->bank->rounds; round++) {
        SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
        uint64_t                    among = env_rand_below(env, 2) == 0 ? HOT_ACCOUNTS : ACCOUNTS;
        uint64_t                    first = env_rand_below(env, among / GROUP) * GROUP;
        status                      st;

        for (size_t i = 0; i < GROUP; i++)
            c->known[i] = atomic_load(&c->bank->known[first + i]);
        c->arena = a;
        ASSERT(st_ok(txn_begin(c->txns, NULL, &c->txn)));
        st = run_one(c, first);
        ASSERT(st_ok(st) || status_code(st) == ST_SERIALIZATION);
        if (!st_ok(st))
            txn_rollback(c->txn);
        st_clear(st);
        txn_free(c->txn);
        if (round % 64 == 0)
            txn_system_report(c->txns);
    }
}

/* ---- the node ---- */

static void worker_main(struct env *env, void *arg)
{
    struct bank       *b = arg;
    struct txn_system *txns = txn_system_for_worker(env, b->primary.txns);
    struct client      clients[CLIENTS];
    struct fiber      *fibers[CLIENTS];

    for (size_t i = 0; i < CLIENTS; i++) {
        clients[i] = (struct client){.bank = b, .env = env, .txns = txns};
        ASSERT(st_ok(env_spawn(env, "client", client_main, &clients[i], &fibers[i])));
    }
    for (size_t i = 0; i < CLIENTS; i++)
        fiber_join(fibers[i]);
    txn_system_free(txns);
}

struct part {
    struct bank  *bank;
    struct env   *worker;
    struct fiber *fiber;
};

static void part_main(UNUSED struct env *primary, void *arg)
{
    struct part *p = arg;

    env_call(p->worker, worker_main, p->bank);
}

static void fill(const struct txn_fixture *f, uint64_t table)
{
    const struct account x = {0};
    struct txn          *t;

    assert_st_ok(txn_begin(f->txns, NULL, &t));
    for (uint64_t i = 0; i < ACCOUNTS; i++)
        assert_st_ok(txn_put(t, key_of(f->arena, table, i), slice_make(&x, sizeof x)));
    assert_st_ok(txn_commit(t));
    txn_free(t);
}

static void check_end(struct bank *b)
{
    const struct fast_metrics *m = &b->primary.evaluator->fast->store->fast_settings.metrics;
    struct client              c = {.bank = b, .env = b->primary.env, .arena = b->primary.arena};
    uint64_t                   changes = 0;

    assert_st_ok(txn_begin(b->primary.txns, NULL, &c.txn));
    assert_st_ok(audit_by_scan(&c, WRITTEN_TABLE, 0, ACCOUNTS, &changes));
    txn_free(c.txn);
    ASSERT(changes == 2 * atomic_load(&b->transfers));
    b->fast_reads = metric_get(&m->reads);
    b->fast_locks = metric_get(&m->locks);
}

static void store_thread_main(struct env *primary, void *arg)
{
    struct bank *b = arg;
    struct part  parts[WORKERS];

    assert_st_ok(engine_open(primary, &b->engine, &b->primary.engine));
    txn_fixture_open(&b->primary, primary, NULL);
    fill(&b->primary, QUIET_TABLE);
    fill(&b->primary, WRITTEN_TABLE);
    kv_plant_fast_bugs(b->primary.kv, b->bugs);
    for (size_t i = 0; i < WORKERS; i++) {
        parts[i].bank = b;
        assert_st_ok(worker_start(primary, &parts[i].worker));
        assert_st_ok(env_spawn(primary, "part", part_main, &parts[i], &parts[i].fiber));
    }
    for (size_t i = 0; i < WORKERS; i++)
        fiber_join(parts[i].fiber);
    check_end(b);
    txn_fixture_close(&b->primary);
    engine_close(b->primary.engine);
    for (size_t i = WORKERS; i-- > 0;)
        worker_stop(parts[i].worker);
}

/* Flushes, compactions and evictions go on all the time. */
static struct engine_options small_lsm(const char *path, const uint8_t *key)
{
    return (struct engine_options){.path = path,
                                   .store_key = key,
                                   .log_segment_size = 256 << 10,
                                   .memtable_size = 32 << 10,
                                   .cache_size = 64 << 10,
                                   .table_size = 32 << 10,
                                   .level_size = 64 << 10};
}

static void simulate(uint64_t seed, struct engine_options engine, unsigned bugs)
{
    struct sim *s = sim_new(seed, NULL);
    struct bank b = {.engine = engine, .bugs = bugs, .rounds = 200};

    sim_do(s, sim_add_node(s, "node", sim_idle_main, NULL), store_thread_main, &b);
    sim_free(s);
    assert_true(b.fast_reads > b.rounds && b.fast_locks > b.rounds / 10);
}

static const uint8_t store_key[32] = {1};

static void test_simulated(UNUSED void **state)
{
    simulate(test_seed(1), (struct engine_options){0}, 0);
    simulate(test_seed(2), small_lsm("store", NULL), 0);
    simulate(test_seed(3), small_lsm("store", store_key), 0);
}

static void test_threads(UNUSED void **state)
{
    char dir[] = "/tmp/linera-fast-XXXXXX";

    assert_non_null(mkdtemp(dir));
    run_on_worker(NULL, store_thread_main, &(struct bank){.rounds = 600});
    run_on_worker(NULL, store_thread_main,
                  &(struct bank){.engine = small_lsm(dir, store_key), .rounds = 300});
    test_remove_directory(dir);
}

static bool fails(uint64_t seed, uint32_t bug)
{
    simulate(seed, small_lsm("store", NULL), bug);
    return false;
}

static bool notices(uint64_t seed, uint32_t bug)
{
    return test_fails_apart(fails, seed, bug) && !test_fails_apart(fails, seed, 0);
}

static void test_planted(UNUSED void **state)
{
    test_notices(notices, FAST_BUG_UNRECORDED, "a worker's read that a write ignores",
                 PLANTED_SEEDS);
    test_notices(notices, FAST_BUG_OLD_VIEW, "a worker's read that misses a write", PLANTED_SEEDS);
    test_notices(notices, FAST_BUG_UNSEEN_LOCK, "a worker's lock that is granted again",
                 PLANTED_SEEDS);
    test_notices(notices, FAST_BUG_STALE_ROW, "a recent row that outlasts a write", PLANTED_SEEDS);
}

/* ---- a lock that is still a deferred update ---- */

enum { MS = 1000 };

struct move {
    struct lease_world leases;
    bool               is_noticed; /* the worker has the lock; the store thread does not know */
    bool               may_commit, has_committed, is_refused;
};

static slice row_of_move(struct arena *a)
{
    return key_of(a, WRITTEN_TABLE, 1);
}

static void hold_row(struct env *env, struct txn_system *txns, void *arg)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct move                *m = arg;
    const struct lock_table    *locks = eval_locks(gateway_store(m->leases.nodes[1].kv)->evaluator);
    struct txn                 *t = NULL;

    while (!m->is_noticed) {
        txn_free(t);
        ASSERT(st_ok(env_sleep_us(env, MS)));
        ASSERT(st_ok(txn_begin(txns, NULL, &t)));
        ASSERT(st_ok(txn_put(t, row_of_move(a), SLICE_LIT("held"))));
        ASSERT(st_ok(env_sleep_us(env, MS)));
        m->is_noticed = lock_table_count(locks) == 0;
    }
    while (!m->may_commit)
        ASSERT(st_ok(env_sleep_us(env, MS)));
    m->has_committed = st_ok(txn_commit(t));
    txn_free(t);
}

static void serve_move(struct lease_node *n)
{
    if (n->id == 1)
        txn_worker_start(n->env, n->txns, hold_row, n->arg);
}

static bool is_noticed(void *m)
{
    return ((const struct move *)m)->is_noticed;
}

static void try_row(struct env *env, void *arg)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct move                *m = arg;
    struct txn                 *t;

    assert_st_ok(txn_begin(m->leases.nodes[2].txns, NULL, &t));
    assert_st_ok(txn_lock(t, row_of_move(a), LOCK_UPDATE, LOCK_SKIP, &m->is_refused));
    txn_free(t);
}

static void test_early_announcement(UNUSED void **state)
{
    struct sim *s = sim_new(1, NULL);
    struct move m = {0};

    lease_world_init(&m.leases, s, NULL, 0);
    for (int i = 0; i < 2; i++)
        lease_world_add(&m.leases, true, serve_move, &m);
    assert_int_equal(sim_run_until(s, is_noticed, &m, 10 * 1000 * MS), SIM_DONE);
    m.leases.nodes[1].deaf_until_us = sim_now_us(s) + 20 * MS;
    lease_world_move(&m.leases, 0, 2);
    (void)sim_run_us(s, 200 * MS);
    sim_do(s, m.leases.nodes[2].machine, try_row, &m);
    m.may_commit = true;
    (void)sim_run_us(s, 200 * MS);
    sim_free(s);
    lease_world_free(&m.leases);
    assert_true(m.is_refused);
    assert_true(m.has_committed);
}

struct latched_row {
    struct lease_world leases;
    unsigned           locks;
};

static void lock_again_and_again(struct env *env, struct txn_system *txns, void *arg)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct latched_row         *r = arg;
    slice                       key = row_of_move(a);

    for (;; r->locks++) {
        struct txn *t;

        ASSERT(st_ok(env_sleep_us(env, MS)));
        ASSERT(st_ok(txn_begin(txns, NULL, &t)));
        ASSERT(st_ok(txn_lock(t, key, LOCK_KEY_SHARE, LOCK_WAIT, NULL)));
        txn_free(t);
    }
}

static void serve_latched_row(struct lease_node *n)
{
    if (n->id == 1)
        txn_worker_start(n->env, n->txns, lock_again_and_again, n->arg);
}

static void write_without_lock(struct env *env, void *arg)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct latched_row         *r = arg;
    struct txn                 *t;

    assert_st_ok(txn_begin(r->leases.nodes[1].txns, NULL, &t));
    assert_st_ok(txn_write_covered(t, row_of_move(a), SLICE_LIT("new")));
    assert_st_ok(txn_commit(t));
    txn_free(t);
}

static void test_lock_behind_latch(UNUSED void **state)
{
    struct sim        *s = sim_new(1, NULL);
    struct latched_row r = {0};
    unsigned           before;

    lease_world_init(&r.leases, s, NULL, 0);
    for (int i = 0; i < 2; i++)
        lease_world_add(&r.leases, true, serve_latched_row, &r);
    (void)sim_run_us(s, 1000 * MS);
    before = r.locks;
    assert_true(before > 0);
    r.leases.quorum_us = 100 * MS;
    assert_st_ok(env_spawn(r.leases.nodes[1].env, "writer", write_without_lock, &r, NULL));
    (void)sim_run_us(s, 90 * MS);
    assert_in_range(r.locks, before, before + 1);
    (void)sim_run_us(s, 100 * MS);
    assert_true(r.locks > before + 1);
    sim_free(s);
    lease_world_free(&r.leases);
}

/* The heap refuses a key of this size before it reads a byte of it. */
TXN_TEST(test_no_memory)
{
    const slice        huge = {"", SIZE_MAX - sizeof(struct lock)}, key = SLICE_LIT("k");
    struct lock_table *t = lock_table_new(f->env);
    struct lock_owner  first = {.id = 1}, second = {.id = 2};

    assert_true(lock_adopt(t, &first, key, 1, LOCK_UPDATE, 0));
    assert_false(lock_adopt(t, &second, key, 1, LOCK_UPDATE, 0));
    assert_false(second.lost); /* its worker has seen the holder too */
    assert_false(lock_adopt(t, &first, huge, 2, LOCK_UPDATE, 0));
    assert_true(first.lost);
    assert_false(lock_release_some(t, &first, 10));
    lock_table_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("workers keep sums and the order of time, with both engines and encrypted",
          test_simulated),
        T("the same on threads", test_threads),
        T("planted bugs of the fast path are noticed", test_planted),
        T("a worker's lock follows a lease whose announcement overtakes its end",
          test_early_announcement),
        T("a worker's lock waits for the latch on its key, even if it reads nothing",
          test_lock_behind_latch),
        T("a worker's lock that finds no memory in the table is lost, and its owner knows",
          test_no_memory),
    };

    return cmocka_run_group_tests_name("fast path", tests, NULL, NULL);
}
