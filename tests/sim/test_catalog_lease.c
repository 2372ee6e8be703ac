/* Catalog leases (lib/kv/catalog_lease.h). Busy gateways lock tables and watch the catalog head.
 * Occasionally a client locks a table exclusively, or writes the head. In every second seed the
 * nodes are far apart. With workers, each client has its own (lib/kv/fast_path.h).
 *
 * LINERA_SEEDS=FROM..TO selects the seeds. */
#include "base/codec.h"
#include "kv/catalog_lease.h"
#include "tests/common/lease_world.h"
#include "tests/common/lock_workload.h"
#include "tests/common/txn_worker.h"

enum { NODES = 3, CLIENTS = 3, TXNS = 400, MS = 1000, SECOND_US = 1000 * MS, FAR_US = 40 * MS };

/* A node's cached value of the catalog head, which is a number here. */
struct watch {
    uint64_t head, until_us, recalls;
};

struct world {
    struct sim          *sim;
    struct lease_world   leases;
    struct lock_workload locks;
    bool                 is_far, has_workers;
    uint32_t             fast_bugs;
    struct watch         watches[NODES + 1];
    uint64_t             head; /* the highest that was acknowledged */
    size_t               watched, stale;
};

struct outcome {
    bool   held_twice, left_over;
    size_t committed, lost, shared, instant, watched, stale;
    size_t of_workers; /* locks that the workers of nodes 2 and 3 have taken */
};

static bool is_done(void *arg)
{
    return ((const struct world *)arg)->locks.txns >= TXNS;
}

static void run_client(struct env *env, struct txn_system *txns, void *arg)
{
    struct world *w = arg;

    while (!is_done(w))
        lock_workload_run(&w->locks, env, txns);
}

static void client_main(struct env *env, void *arg)
{
    struct lease_node *n = arg;

    run_client(env, n->txns, n->arg);
}

static uint64_t number_of(slice value)
{
    return value.size == sizeof(uint64_t) ? get_u64le(value.data) : 0;
}

static void on_recall(void *arg)
{
    struct watch *x = arg;

    x->until_us = 0;
    x->recalls++;
}

static void renew_watch(struct lease_node *n, struct watch *x)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(n->env), NULL);
    slice                       value;
    uint64_t                    recalls = x->recalls, until_us = kv_watch_head(n->kv, a, &value);

    if (until_us != 0 && recalls == x->recalls)
        *x = (struct watch){number_of(value), until_us, recalls};
}

static void watcher_main(struct env *env, void *arg)
{
    struct lease_node *n = arg;
    struct world      *w = n->arg;
    struct watch      *x = &w->watches[n->id];

    *x = (struct watch){0};
    kv_on_head_recall(n->kv, on_recall, x);
    while (!is_done(w)) {
        if (env_mono_us(env) >= x->until_us)
            renew_watch(n, x);
        w->watched += env_mono_us(env) < x->until_us;
        w->stale += env_mono_us(env) < x->until_us && x->head < w->head;
        st_clear(env_sleep_us(env, 5 * MS));
    }
}

static status advance_head(struct world *w, struct env *env, struct txn *t)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct txn_stored           old;
    char                        bytes[sizeof(uint64_t)];

    TRY_RETURN(txn_lock_read(t, leased_head(), LOCK_UPDATE, LOCK_WAIT, a, &old));
    put_u64le(bytes, number_of(old.value) + 1);
    TRY_RETURN(txn_overwrite(t, leased_head(), slice_make(bytes, sizeof bytes)));
    TRY_RETURN(txn_commit(t));
    w->head = MAX(w->head, get_u64le(bytes));
    return STATUS_OK;
}

static void writer_main(struct env *env, void *arg)
{
    struct lease_node *n = arg;
    struct world      *w = n->arg;

    while (!is_done(w)) {
        struct txn *t;

        st_clear(env_sleep_us(env, env_rand_below(env, (w->is_far ? 3000 : 600) * MS)));
        assert_st_ok(txn_begin(n->txns, NULL, &t));
        st_clear(advance_head(w, env, t));
        txn_free(t);
    }
}

static void serve(struct lease_node *n)
{
    struct world *w = n->arg;

    kv_plant_fast_bugs(n->kv, w->fast_bugs);
    for (int i = 0; i < CLIENTS; i++) {
        if (w->has_workers)
            txn_worker_start(n->env, n->txns, run_client, w);
        else
            assert_st_ok(env_spawn(n->env, "client", client_main, n, NULL));
    }
    assert_st_ok(env_spawn(n->env, "watcher", watcher_main, n, NULL));
    assert_st_ok(env_spawn(n->env, "writer", writer_main, n, NULL));
}

/* The next leaseholder cannot tell that node of its lease. */
static void move_behind_back(struct world *w, struct lease_node *a, struct lease_node *b)
{
    sim_link_cut(a->machine, b->machine, true);
    sim_link_cut(b->machine, a->machine, true);
    lease_world_move(&w->leases, 0, b->id);
}

static void fault(struct sim *s, void *arg)
{
    struct world      *w = arg;
    struct lease_node *a = &w->leases.nodes[1 + sim_rand_below(s, NODES)];
    struct lease_node *b = &w->leases.nodes[a->id % NODES + 1];
    uint64_t           kind = sim_rand_below(s, 14);

    if (kind % 2 == 0 || is_done(w))
        sim_heal(s);
    if (is_done(w))
        return;
    if (kind < 6)
        lease_world_move(&w->leases, sim_rand_below(s, w->leases.range_count), a->id);
    else if (kind < 8)
        sim_reset_conns(a->machine, b->machine);
    else if (kind < 11)
        sim_link_cut(a->machine, b->machine, true);
    else if (kind < 13)
        move_behind_back(w, a, b);
    else
        sim_pause(a->machine, sim_rand_below(s, 3 * SECOND_US));
    sim_after_us(s, sim_rand_below(s, (w->is_far ? 2000 : 150) * MS), fault, w);
}

static void part_nodes(struct world *w)
{
    for (int from = 1; from <= NODES; from++) {
        for (int to = 1; to <= NODES; to++) {
            if (from != to)
                sim_link_distance(w->leases.nodes[from].machine, w->leases.nodes[to].machine,
                                  (struct sim_distance){.us = FAR_US, .jitter_us = FAR_US / 8});
        }
    }
}

static bool is_idle(void *arg)
{
    const struct world *w = arg;

    for (int n = 1; n <= NODES; n++) {
        struct kv_work work;

        kv_work(w->leases.nodes[n].kv, &work);
        if (work.locks + work.distributed_txns + work.remote_owners +
                (w->is_far ? 0 : work.leased) >
            0)
            return false;
    }
    return true;
}

struct scenario {
    bool     has_faults, has_workers;
    uint32_t bugs, fast_bugs;
};

static struct outcome run_seed(uint64_t seed, struct scenario scenario, struct buf *report)
{
    static const char *const bounds[] = {"\005"}; /* writes and tables have leases of their own */
    struct world             w = {.sim = sim_new(seed, NULL),
                                  .is_far = seed % 2 == 0,
                                  .has_workers = scenario.has_workers,
                                  .fast_bugs = scenario.fast_bugs};
    struct outcome           out;

    w.locks = (struct lock_workload){.sim = w.sim, .as_tables = true};
    lease_world_init(&w.leases, w.sim, bounds, ARRAY_LEN(bounds));
    w.leases.kv_bugs = scenario.bugs;
    for (int i = 0; i < NODES; i++)
        lease_world_add(&w.leases, true, serve, &w);
    if (w.is_far)
        part_nodes(&w);
    (void)sim_run_us(w.sim, MS);
    lease_world_move(&w.leases, 1, 2);
    if (scenario.has_faults)
        sim_after_us(w.sim, 50 * MS, fault, &w);
    out.left_over = sim_run_until(w.sim, is_done, &w, 600 * SECOND_US) != SIM_DONE ||
                    sim_run_until(w.sim, is_idle, &w, 30 * SECOND_US) != SIM_DONE;
    out.held_twice = !lock_workload_check(&w.locks, report);
    out.committed = w.locks.committed;
    out.lost = w.locks.lost;
    out.shared = w.locks.shared;
    out.watched = w.watched;
    out.stale = w.stale;
    out.instant = w.locks.instant;
    out.of_workers =
        txn_worker_locks(w.leases.nodes[2].kv) + txn_worker_locks(w.leases.nodes[3].kv);
    sim_free(w.sim);
    lease_world_free(&w.leases);
    lock_workload_deinit(&w.locks);
    return out;
}

static void run_seeds(bool has_workers)
{
    unsigned long long from, to;

    for (test_seed_range(&from, &to, 10); test_at_seed(from, to); from++) {
        SCOPED(buf) struct buf report = {0};
        struct outcome         out = run_seed(
                    from, (struct scenario){.has_faults = true, .has_workers = has_workers}, &report);

        if (out.held_twice || out.left_over || out.committed == 0 || out.stale > 0)
            fail_seed(from, "%s%s%s", out.left_over ? "locks are left " : "",
                      out.stale > 0 ? "a watch has missed a write " : "", buf_cstr(&report));
    }
}

static void seeds(UNUSED void **state)
{
    run_seeds(false);
}

static void worker_seeds(UNUSED void **state)
{
    run_seeds(true);
}

/* Nodes 2 and 3 ask for two thirds of the shared locks. */
static void saves_thread_calls(UNUSED void **state)
{
    for (uint64_t seed = 1; seed <= 2; seed++) {
        SCOPED(buf) struct buf report = {0};
        struct outcome out = run_seed(seed, (struct scenario){.has_workers = true}, &report);

        assert_false(out.held_twice || out.left_over);
        assert_int_equal(out.lost + out.stale, 0);
        assert_true(out.of_workers > out.shared / 4);
    }
}

/* One node in three has the lease itself. */
static void saves_messages(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 2; seed++) {
        SCOPED(buf) struct buf report = {0};
        struct outcome         out = run_seed(seed, (struct scenario){0}, &report);

        assert_false(out.held_twice || out.left_over);
        assert_int_equal(out.lost + out.stale, 0);
        assert_in_range(out.instant, out.shared / 2, out.shared);
        assert_true(out.watched > 0);
    }
}

static bool fails(uint64_t seed, uint32_t bug)
{
    SCOPED(buf) struct buf report = {0};
    struct outcome         out =
        run_seed(seed, (struct scenario){.has_faults = true, .bugs = bug}, &report);

    return out.held_twice || out.stale > 0;
}

static bool worker_fails(uint64_t seed, uint32_t bug)
{
    SCOPED(buf) struct buf report = {0};

    return run_seed(seed, (struct scenario){.has_workers = true, .fast_bugs = bug}, &report)
        .held_twice;
}

static void planted_in_workers(UNUSED void **state)
{
    test_notices(worker_fails, FAST_BUG_UNSEEN_COVER, "a recall that misses a worker's hold", 50);
}

static void planted(void **state)
{
    (void)state;
    test_notices(fails, KV_BUG_COVERS_DROPPED, "a lease that drops its transactions", 10);
    test_notices(fails, KV_BUG_FORMER_LEASES, "former leases are ignored", 20);
}

/* Node 3 locks a table, and dies. Node 1 requests an exclusive lock on it, and then node 3
 * restarts. */
struct restart {
    struct world w;
    uint64_t     lease_us, died_us, granted_us;
};

static void take_table(struct lease_node *n, char table, enum lock_strength strength)
{
    const char  key[] = {KEY_SPACE_SYSTEM, LEASED_DESCRIPTORS, table};
    struct txn *t;
    bool        skipped;

    assert_st_ok(txn_begin(n->txns, NULL, &t));
    assert_st_ok(txn_lock(t, slice_make(key, sizeof key), strength, LOCK_WAIT, &skipped));
    txn_free(t);
}

static void serve_around_restart(struct lease_node *n)
{
    struct restart *r = n->arg;

    if (n->id == 3 && r->died_us != 0) {
        take_table(n, 'b', LOCK_SHARE);
    } else if (n->id == 3) {
        for (;; st_clear(env_sleep_us(n->env, 10 * MS))) {
            take_table(n, 'a', LOCK_SHARE);
            r->lease_us = kv_catalog_lease_us(n->kv);
        }
    } else if (n->id == 1) {
        while (r->died_us == 0)
            st_clear(env_sleep_us(n->env, MS));
        take_table(n, 'a', LOCK_UPDATE);
        r->granted_us = sim_now_us(r->w.sim);
    }
}

static bool outlasts_guarantee(uint32_t bugs)
{
    struct restart r = {.w = {.sim = sim_new(1, NULL)}};

    lease_world_init(&r.w.leases, r.w.sim, NULL, 0);
    r.w.leases.kv_bugs = bugs;
    r.w.leases.grace_us = 60 * MS; /* for the longest lease */
    for (int i = 0; i < NODES; i++)
        lease_world_add(&r.w.leases, true, serve_around_restart, &r);
    part_nodes(&r.w);
    (void)sim_run_us(r.w.sim, 5 * SECOND_US);
    r.died_us = sim_now_us(r.w.sim);
    lease_world_crash(&r.w.leases, 3);
    (void)sim_run_us(r.w.sim, 2 * FAR_US);
    lease_world_restart(&r.w.leases, 3);
    (void)sim_run_us(r.w.sim, 5 * SECOND_US);
    sim_free(r.w.sim);
    lease_world_free(&r.w.leases);
    assert_true(r.granted_us > r.died_us);
    return r.granted_us - r.died_us >= r.lease_us / 2; /* it was renewed at half its time */
}

static void restart_keeps_guarantee(void **state)
{
    (void)state;
    assert_true(outlasts_guarantee(0));
    assert_false(outlasts_guarantee(KV_BUG_FORMER_LEASES));
}

/* The very first request only registers the node as a holder. */
static void serve_one_request(struct lease_node *n)
{
    const char key[] = {KEY_SPACE_SYSTEM, LEASED_DESCRIPTORS, 'a'};

    if (n->id != 3)
        return;
    take_table(n, 'b', LOCK_SHARE);
    st_clear(env_sleep_us(n->env, SECOND_US));
    take_table(n, 'a', LOCK_SHARE);
    *(bool *)n->arg = kv_leased_lock(n->kv, slice_make(key, sizeof key)) != 0;
}

static void caches_first_request(UNUSED void **state)
{
    struct world w = {.sim = sim_new(1, NULL)};
    bool         is_cached = false;

    lease_world_init(&w.leases, w.sim, NULL, 0);
    for (int i = 0; i < NODES; i++)
        lease_world_add(&w.leases, true, serve_one_request, &is_cached);
    (void)sim_run_us(w.sim, 3 * SECOND_US);
    sim_free(w.sim);
    lease_world_free(&w.leases);
    assert_true(is_cached);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("no lock is held twice, none is left, and no watch misses a write, under faults", seeds),
        T("most shared locks take no message, near or far", saves_messages),
        T("the first request for a table caches its lock", caches_first_request),
        T("a lock request outwaits the catalog lease of a gateway that restarts",
          restart_keeps_guarantee),
        T("planted bugs are noticed", planted),
        T("the same holds for the locks of workers, under faults", worker_seeds),
        T("workers take shared locks without the store thread, near or far", saves_thread_calls),
        T("a planted bug of workers is noticed", planted_in_workers),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
