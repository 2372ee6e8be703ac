/* Reads and commits at a store that has its keys from another one: one case each, on replicated stores. */
#include "tests/common/store_cluster.h"

#include <time.h>

#include "kv/store/eval/eval_internal.h"
#include "kv/util/hash.h"
#include "kv/forwarding.h"
#include "kv/read_lease.h"
#include "kv/store/inspect.h"
#include "kv/store/kv_store.h"
#include "range/keys.h"
#include "range/replica/gc_threshold.h"
#include "txn/txn.h"

enum { NODES = 3, MS = 1000 };

#define GONE  SLICE_LIT("\005gone")
#define KEPT  SLICE_LIT("\005kept")
#define TABLE SLICE_LIT("\005")

_Static_assert(KEY_SPACE_TABLE == 5, "read leases cover only table keys");

struct world {
    struct cluster     c;
    struct kv         *kv[NODES + 1];
    struct txn_system *txns[NODES + 1];
    /* What steps are given and leave. */
    uint64_t           node;
    struct txn        *txn;
    hlc_ts             old_ts;
    enum status_code   code;
    uint64_t           since;
    struct fiber      *committer;
    void (*step)(struct world *w, struct arena *a);
};

static size_t all_nodes(void *ctx, uint64_t *nodes, size_t max)
{
    (void)ctx;
    for (size_t i = 0; i < NODES && i < max; i++)
        nodes[i] = i + 1;
    return NODES;
}

/* Garbage is collected only when a test says so, unless it sets a shorter interval. */
static uint64_t gc_interval_us;

static void serve(struct cluster_node *n)
{
    struct world     *w = CONTAINER_OF(n->c, struct world, c);
    struct kv_options o = {.clock = n->clock,
                           .engine = n->engine,
                           .replicator = store_replicator(n->store),
                           .rpc = n->rpc,
                           .node_id = n->id,
                           .nodes = all_nodes,
                           .eager_read_leases = true,
                           .eval = {.gc_interval_us = gc_interval_us}};

    assert_st_ok(kv_open(n->env, &o, &w->kv[n->id]));
    assert_st_ok(txn_system_new(n->env, n->clock, w->kv[n->id], &w->txns[n->id]));
}

static void world_open(struct world *w)
{
    *w = (struct world){.c = {.on_open = serve, .rarely_flushes = true}};
    gc_interval_us = 3600 * (uint64_t)SECOND_US;
    stores_open(&w->c, NODES, 1, NULL);
    stores_await_up(&w->c);
    (void)stores_await_lease(&w->c, SLICE_EMPTY, 10 * (uint64_t)SECOND_US);
}

static void restart(struct world *w, uint64_t node)
{
    stores_crash(&w->c.nodes[node], SIM_POWER_LOSS);
    stores_restart(&w->c.nodes[node]);
    stores_await_up(&w->c);
}

/* ---- steps, each in a fiber of a node ---- */

static void step_main(struct env *env, void *arg)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct world               *w = arg;

    w->step(w, a);
}

static enum status_code at(struct world *w, uint64_t node,
                           void (*step)(struct world *w, struct arena *a))
{
    w->node = node;
    w->step = step;
    w->code = ST_SUCCESS;
    sim_do(w->c.sim, w->c.nodes[node].machine, step_main, w);
    return w->code;
}

static void end(struct world *w, status st)
{
    w->code = status_code(st);
    st_clear(st);
}

static void change(struct world *w, slice key, bool deletes)
{
    struct txn *t;

    assert_st_ok(txn_begin(w->txns[w->node], NULL, &t));
    assert_st_ok(deletes ? txn_delete(t, key) : txn_put(t, key, SLICE_LIT("row")));
    assert_st_ok(txn_commit(t));
    txn_free(t);
}

static void write_rows(struct world *w, struct arena *a)
{
    (void)a;
    change(w, GONE, false);
    change(w, KEPT, false);
}

static void delete_and_collect(struct world *w, struct arena *a)
{
    struct evaluator *e = kv_evaluator(w->kv[w->node]);

    (void)a;
    change(w, GONE, true);
    assert_st_ok(eval_gc_run(e, hlc_last(e->clock)));
}

static void begin_old(struct world *w, struct arena *a)
{
    slice value;
    bool  found;

    assert_st_ok(txn_begin(w->txns[w->node], NULL, &w->txn));
    assert_st_ok(txn_get(w->txn, KEPT, a, &value, &found));
    w->old_ts = txn_read_ts(w->txn);
}

static void get_old(struct world *w, struct arena *a)
{
    slice value;
    bool  found;

    end(w, txn_get(w->txn, GONE, a, &value, &found));
}

static void lock_old(struct world *w, struct arena *a)
{
    struct txn_row row;

    end(w, txn_get_for(w->txn, GONE, LOCK_UPDATE, LOCK_WAIT, a, &row));
}

/* Scans this store's replica, regardless of the lease. */
static void scan_replica(struct world *w, struct arena *a)
{
    struct kv_read read = {.ts = w->old_ts, .limit = w->old_ts};
    struct kv_scan scan = {.start = TABLE, .rows_max = 9, .bytes_max = 999, .arena = a};

    end(w, eval_scan(kv_evaluator(w->kv[w->node]), &read, &scan));
}

static void assert_refresh_fails(struct world *w, struct arena *a)
{
    struct evaluator *e = kv_evaluator(w->kv[w->node]);
    struct kv_span    span = {GONE, KEPT};
    struct key_change change;

    (void)a;
    assert_st_ok(eval_refresh(e, 1, &span, 1, w->old_ts, hlc_last(e->clock), &change));
    assert_true(change.is_changed);
}

static void read_often(struct world *w, struct arena *a, bool is_private)
{
    for (int i = 0; i < 20; i++) {
        struct txn *t;
        slice       value;
        bool        found;

        assert_st_ok(txn_begin(w->txns[w->node], NULL, &t));
        txn_set_brief(t, true);
        if (is_private)
            assert_st_ok(txn_mark_private(t, TABLE, key_prefix_end(a, TABLE)));
        assert_st_ok(txn_get(t, KEPT, a, &value, &found));
        assert_true(found);
        txn_free(t);
        assert_st_ok(env_sleep_us(w->c.nodes[w->node].env, MS));
    }
}

static void read_shared(struct world *w, struct arena *a)
{
    read_often(w, a, false);
}

static void read_private(struct world *w, struct arena *a)
{
    read_often(w, a, true);
}

static uint64_t follower_reads(const struct world *w, uint64_t node)
{
    return kv_read_lease_reads(w->kv[node]);
}

/* ---- changes of the range ---- */

struct move {
    struct cluster_node *from;
    uint64_t             to;
};

static void add_main(struct env *env, void *arg)
{
    const struct move *m = arg;

    (void)env;
    assert_st_ok(store_change_replicas(m->from->store, RANGE_FIRST,
                                       &(struct replica_change){.add = &m->to, .add_count = 1}));
}

static void replace_main(UNUSED struct env *env, void *arg)
{
    const struct move *m = arg;

    assert_st_ok(store_change_replicas(
        m->from->store, RANGE_FIRST, &(struct replica_change){&m->to, &m->from->id, 1, 1, false}));
}

static void transfer_main(struct env *env, void *arg)
{
    const struct move *m = arg;

    (void)env;
    assert_st_ok(store_transfer_lease(m->from->store, RANGE_FIRST, m->to));
}

static void move(struct world *w, env_fn *fn, uint64_t to)
{
    struct move m = {stores_await_lease(&w->c, SLICE_EMPTY, 10 * (uint64_t)SECOND_US), to};

    sim_do(w->c.sim, m.from->machine, fn, &m);
    (void)sim_run_us(w->c.sim, 50 * MS);
}

/* ---- thresholds of garbage collection ---- */

/* Node 2 has a transaction that must see a row, and then gets a replica that lacks it. */
static void miss_collection(struct world *w)
{
    world_open(w);
    (void)at(w, 1, write_rows);
    (void)at(w, 2, begin_old);
    (void)at(w, 1, delete_and_collect);
    (void)sim_run_us(w->c.sim, 4 * SECOND_US); /* as long as versions are kept at least */
    move(w, add_main, 2);
}

static void old_reads_fail(void **state)
{
    void (*const reads[])(struct world *, struct arena *) = {get_old, lock_old};
    struct world w;

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(reads); i++) {
        miss_collection(&w);
        move(&w, transfer_main, 2);
        assert_int_equal(at(&w, 2, reads[i]), ST_SERIALIZATION);
        (void)at(&w, 2, assert_refresh_fails);
        (void)at(&w, 2, read_shared);
        sim_free(w.c.sim);
    }
}

static void threshold_lasts(void **state)
{
    struct world w;

    (void)state;
    miss_collection(&w);
    restart(&w, 2);
    assert_int_equal(at(&w, 2, scan_replica), ST_SERIALIZATION);
    (void)sim_run_us(w.c.sim, 5 * SECOND_US); /* node 1 notices the restart */
    move(&w, transfer_main, 2);
    move(&w, add_main, 3);
    assert_int_equal(at(&w, 3, scan_replica), ST_SERIALIZATION);
    sim_free(w.c.sim);
}

static void collect_future(struct world *w, struct arena *a)
{
    (void)a;
    assert_st_ok(eval_gc_run(kv_evaluator(w->kv[w->node]), HLC_TS_MAX));
}

static void future_threshold(void **state)
{
    struct world w;

    (void)state;
    world_open(&w);
    (void)at(&w, 1, write_rows);
    (void)at(&w, 1, collect_future);
    move(&w, add_main, 2);
    move(&w, transfer_main, 2);
    (void)at(&w, 2, read_shared);
    sim_free(w.c.sim);
}

static void needed_versions_stay(void **state)
{
    struct world w;

    (void)state;
    world_open(&w);
    (void)at(&w, 1, write_rows);
    (void)at(&w, 2, begin_old);
    (void)sim_run_us(w.c.sim, 10 * SECOND_US);
    move(&w, add_main, 2);
    assert_int_equal(at(&w, 2, scan_replica), ST_SUCCESS);
    gc_interval_us = 100 * MS;
    sim_link_cut(w.c.nodes[2].machine, w.c.nodes[3].machine, true);
    restart(&w, 3);
    (void)sim_run_us(w.c.sim, 2 * SECOND_US);
    assert_int_equal(at(&w, 3, scan_replica), ST_SUCCESS);
    (void)sim_run_us(w.c.sim, 4 * SECOND_US); /* node 2 counts as gone */
    assert_int_equal(at(&w, 3, scan_replica), ST_SERIALIZATION);
    sim_free(w.c.sim);
}

/* As after a lock whose lease has ended while it read a row that is older than the threshold. */
static void note_moved_lock(struct world *w, struct arena *a)
{
    struct kv     *kv = w->kv[w->node];
    struct kv_txn  t = {.owner.id = 1};
    struct kv_lock l = {.key = KEPT, .hash = key_hash(KEPT), .newest.ts = w->old_ts};
    hlc_ts         now;

    (void)a;
    assert_st_ok(hlc_now(w->c.nodes[w->node].clock, &now));
    end(w, kv_note_read(kv, &t, &l, now));
    kv_end(kv, &t, true);
}

static void old_row_under_moved_lock(void **state)
{
    struct world w;

    (void)state;
    miss_collection(&w);
    assert_int_equal(at(&w, 3, note_moved_lock), ST_SUCCESS);
    (void)at(&w, 1, write_rows);
    assert_int_equal(at(&w, 3, note_moved_lock), ST_SERIALIZATION);
    sim_free(w.c.sim);
}

static void collect_now(struct world *w, struct arena *a)
{
    (void)a;
    end(w, eval_gc_run(kv_evaluator(w->kv[w->node]), w->old_ts));
}

static void fill_disk(struct world *w, struct arena *a)
{
    const struct cluster_node *n = &w->c.nodes[w->node];

    (void)a;
    sim_disk_set_faults(n->machine,
                        &(struct sim_disk_faults){.space_max = sim_disk_used(n->machine)});
    while (w->code == ST_SUCCESS)
        end(w, threshold_save_own(n->engine, env_heap(n->env), 1, NULL, false));
}

static void full_disk(void **state)
{
    struct world w;

    (void)state;
    world_open(&w);
    (void)at(&w, 1, write_rows);
    (void)at(&w, 2, begin_old);
    assert_int_equal(at(&w, 1, fill_disk), ST_DISK_FULL);
    assert_int_equal(at(&w, 1, collect_now), ST_DISK_FULL);
    assert_int_equal(at(&w, 1, collect_now), ST_DISK_FULL);
    sim_free(w.c.sim);
}

/* ---- read leases ---- */

static void lease_and_get_old(struct world *w, struct arena *a)
{
    read_shared(w, a);
    assert_true(follower_reads(w, w->node) > 0);
    get_old(w, a);
}

static void no_read_lease_below_threshold(void **state)
{
    struct world w;

    (void)state;
    miss_collection(&w);
    assert_int_equal(at(&w, 2, lease_and_get_old), ST_SERIALIZATION);
    sim_free(w.c.sim);
}

/* A large load writes such keys without a latch, so no follower gets an invalidation. */
static void no_read_lease_on_private_keys(void **state)
{
    struct world w;
    uint64_t     leased;

    (void)state;
    world_open(&w);
    (void)at(&w, 1, write_rows);
    move(&w, add_main, 2);
    (void)at(&w, 2, read_shared);
    leased = follower_reads(&w, 2);
    assert_true(leased > 0);
    (void)at(&w, 2, read_private);
    assert_int_equal(follower_reads(&w, 2), leased);
    sim_free(w.c.sim);
}

/* Begin or renew a read lease from node 1, on keys that nobody writes. */
static void acquire(struct world *w, struct arena *a)
{
    Linera__ReadLease__Request       q = LINERA__READ_LEASE__REQUEST__INIT;
    Linera__ReadLease__Acquire       m = LINERA__READ_LEASE__ACQUIRE__INIT;
    ProtobufCMessage                *answer;
    const Linera__ReadLease__Answer *got;

    m.start = pb_bytes(SLICE_LIT("\005x"));
    m.end = pb_bytes(SLICE_LIT("\005y"));
    q.id = 7;
    q.acquire = &m;
    assert_st_ok(rpc_call(w->c.nodes[w->node].rpc, 1, RPC_LOAN, &q.base, 0, a,
                          &linera__read_lease__answer__descriptor, &answer));
    got = (const Linera__ReadLease__Answer *)answer;
    assert_true(got->ts != 0);
    w->since = got->since;
}

/* The new lease has latched the records of the intermediate one, and has sent no invalidations for
 * them. A follower that has lost all responses of the first lease cannot detect that by the
 * term. */
static void returning_lease(void **state)
{
    struct world w;
    uint64_t     first;

    (void)state;
    world_open(&w);
    move(&w, add_main, 2);
    (void)at(&w, 3, acquire);
    first = w.since;
    (void)at(&w, 1, write_rows);
    (void)at(&w, 3, acquire);
    assert_int_equal(w.since, first);
    move(&w, transfer_main, 2);
    move(&w, transfer_main, 1);
    (void)at(&w, 3, acquire);
    assert_true(w.since > first);
    assert_int_equal(w.since, kv_evaluator(w.kv[1])->latches.next_serial);
    sim_free(w.c.sim);
}

static void presume_many(struct world *w, struct arena *a)
{
    clock_t from = clock();

    (void)a;
    for (int i = 0; i < 50000; i++)
        read_leases_presume(gateway_store(w->kv[w->node]), GONE, KEPT);
    assert_in_range(clock() - from, 0, CLOCKS_PER_SEC); /* all pairs take a hundred times longer */
}

static void many_leases(void **state)
{
    struct world w;

    (void)state;
    world_open(&w);
    (void)at(&w, 1, presume_many);
    (void)at(&w, 3, acquire);
    (void)at(&w, 1, write_rows);
    assert_true(list_empty(&gateway_store(w.kv[1])->presumed));
    sim_free(w.c.sim);
}

/* ---- commits ---- */

static void commit_main(UNUSED struct env *env, void *world)
{
    struct world *w = world;

    assert_st_ok(txn_commit(w->txn));
    txn_free(w->txn);
    w->txn = NULL;
}

static void begin_slow_commit(struct world *w, UNUSED struct arena *a)
{
    struct cluster_node *here = &w->c.nodes[w->node];

    assert_st_ok(txn_begin(w->txns[w->node], NULL, &w->txn));
    assert_st_ok(txn_put(w->txn, KEPT, SLICE_LIT("row")));
    sim_link_latency(here->machine, w->c.nodes[1].machine, 3 * RPC_POLL_US, 3 * RPC_POLL_US);
    assert_st_ok(env_spawn(here->env, "commit", commit_main, w, &w->committer));
}

static void await_commit(struct world *w, UNUSED struct arena *a)
{
    fiber_join(w->committer);
}

/* The gateway learns of the new leader before the old one has received the commit. */
static void commit_during_transfer(void **state)
{
    struct world w;

    (void)state;
    world_open(&w);
    move(&w, add_main, 2);
    move(&w, add_main, 3);
    (void)at(&w, 3, begin_slow_commit);
    move(&w, transfer_main, 2);
    (void)at(&w, 3, await_commit);
    sim_free(w.c.sim);
}

/* The lock is taken first, so that only the commit's response is held back. */
static void begin_unanswered_commit(struct world *w, struct arena *a)
{
    struct cluster_node *here = &w->c.nodes[w->node];
    struct txn_row       row;

    assert_st_ok(txn_begin(w->txns[w->node], NULL, &w->txn));
    assert_st_ok(txn_get_for(w->txn, KEPT, LOCK_UPDATE, LOCK_WAIT, a, &row));
    assert_st_ok(txn_put(w->txn, KEPT, SLICE_LIT("row")));
    sim_link_cut(w->c.nodes[1].machine, here->machine, true);
    assert_st_ok(env_spawn(here->env, "commit", commit_main, w, &w->committer));
}

/* The range reaches the gateway by way of node 2, in snapshots that do not record the outcome. */
static void commit_during_move(UNUSED void **state)
{
    struct world w;

    world_open(&w);
    (void)at(&w, 3, begin_unanswered_commit);
    (void)sim_run_us(w.c.sim, 10 * MS);
    move(&w, replace_main, 2);
    move(&w, replace_main, 3);
    assert_int_equal(stores_await_lease(&w.c, KEPT, SECOND_US)->id, 3);
    (void)sim_run_us(w.c.sim, 2 * RPC_POLL_US);
    assert_int_equal(store_range_count(w.c.nodes[1].store), 0);
    assert_int_equal(kv_health(w.kv[3], 1), PEER_UNKNOWN);
    assert_non_null(w.txn);
    sim_heal(w.c.sim);
    (void)at(&w, 3, await_commit);
    (void)at(&w, 3, read_shared);
    sim_free(w.c.sim);
}

/* Node 3 gets its replica from node 2, and the responses of node 1 do not reach it. */
static void new_peer_is_not_silent(UNUSED void **state)
{
    struct world w;

    world_open(&w);
    move(&w, add_main, 2);
    move(&w, transfer_main, 2);
    sim_link_cut(w.c.nodes[1].machine, w.c.nodes[3].machine, true);
    move(&w, add_main, 3);
    assert_int_equal(kv_health(w.kv[3], 1), PEER_UNKNOWN);
    (void)sim_run_us(w.c.sim, 300 * MS);
    assert_int_equal(kv_health(w.kv[3], 1), PEER_SILENT);
    sim_free(w.c.sim);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a read, lock or refresh below a snapshot's threshold fails at the new leaseholder",
          old_reads_fail),
        T("a snapshot's threshold outlasts a power loss, and goes with the next snapshot",
          threshold_lasts),
        T("a threshold from a wrong clock does not stop the reads of other stores",
          future_threshold),
        T("neither a snapshot nor a restart takes versions from a gateway that may still report",
          needed_versions_stay),
        T("a lock that moves may have read a row below the threshold", old_row_under_moved_lock),
        T("nothing is collected until its threshold is saved", full_disk),
        T("a follower serves no read below its snapshot's GC threshold",
          no_read_lease_below_threshold),
        T("a transaction's new storage is not read under a read lease",
          no_read_lease_on_private_keys),
        T("a read lease restarts when the range's lease has been elsewhere", returning_lease),
        T("leases that begin together take linear time, and still allow read leases", many_leases),
        T("a commit that a lease transfer overtakes is sent to the new leaseholder",
          commit_during_transfer),
        T("a commit gets its response from a node that has given up the range meanwhile",
          commit_during_move),
        T("a new peer is not silent before its first heartbeat is overdue", new_peer_is_not_silent),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
