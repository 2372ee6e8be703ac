/* Transactions in the simulator: list-append and bank clients on one node, with crashes, failing
 * disks, dropped locks, cancelled waits and eager garbage collection. Every history must be
 * serializable, or satisfy its isolation level; and planted bugs must be noticed.
 *
 * LINERA_SEEDS=FROM..TO selects the seeds (`make sim SEEDS=1..1000`); each prints its trace
 * hash. */
#include "tests/common/txn_fixture.h"
#include "tests/common/txn_workload.h"

enum {
    CLIENTS = 8,
    TXNS = 25, /* of each client */
    CRASHES_MAX = 4,
    SECOND_US = 1000000,
};

enum bug {
    BUG_NONE,
    BUG_WEAK_LEVEL,  /* runs at SNAPSHOT what is checked as SERIALIZABLE */
    BUG_NO_LOCKS,    /* READ COMMITTED without locking what it changes */
    BUG_LOSE_COMMIT, /* some commits are acknowledged and not done */
    BUG_ACK_EARLY,   /* acknowledged before they are applied */
    BUG_COUNT
};

struct world;

struct client {
    struct txn_client c;
    struct world     *w;
    struct fiber     *fiber;
    int               done;
};

struct bad_replicator {
    struct replicator base;
    struct world     *w;
};

struct world {
    struct sim           *sim;
    struct sim_node      *node;
    struct txn_workload   load;
    enum txn_isolation    level;
    enum bug              bug;
    bool                  durable, tables, spills, drop_locks, cancel;
    bool                  ambiguous; /* now and then the outcome of a commit is not told */
    int                   crashes_left;
    struct client         clients[CLIENTS];
    struct txn_fixture    f; /* while the node is up */
    struct bad_replicator bad;
    bool                  serving, finished;
    size_t                starts;
};

/* ---- the node ---- */

static uint64_t below(struct world *w, uint64_t bound)
{
    return env_rand_below(w->f.env, bound);
}

static void client_main(struct env *env, void *arg)
{
    struct client *c = arg;
    struct arena  *a = arena_new(env_heap(env), NULL);

    for (; c->done < TXNS; c->done++) {
        workload_run(&c->c, a);
        arena_reset(a);
        env_yield(env);
    }
    arena_free(a);
}

struct late_commit {
    struct world       *w;
    struct engine_batch batch;
};

static void commit_late(struct env *env, void *arg)
{
    struct late_commit *l = arg;

    st_clear(env_sleep_us(env, 500));
    st_clear(engine_commit(l->w->f.engine, &l->batch, true));
    engine_batch_deinit(&l->batch);
    heap_free(l);
}

static enum range_place bad_find(struct replicator *r, slice key, struct range_lease *out,
                                 uint64_t *leader_node)
{
    (void)r;
    (void)key;
    (void)leader_node;
    *out = (struct range_lease){.range_id = 1, .term = 1};
    return RANGE_HERE;
}

static status bad_propose(struct replicator *r, const struct range_lease *lease, uint64_t txn_id,
                          const struct engine_batch *batch)
{
    struct world       *w = CONTAINER_OF(r, struct bad_replicator, base)->w;
    struct late_commit *l;

    (void)lease;
    (void)txn_id;
    if (w->bug == BUG_LOSE_COMMIT && below(w, 20) == 0)
        return STATUS_OK;
    if (w->ambiguous && below(w, 20) == 0) {
        if (below(w, 2) == 0)
            TRY_RETURN(engine_commit(w->f.engine, batch, true));
        return status_new(ST_OUTCOME_UNKNOWN, "the answer was lost");
    }
    if (w->bug != BUG_ACK_EARLY)
        return engine_commit(w->f.engine, batch, true);
    l = heap_must_alloc(env_heap(w->f.env), 1, sizeof *l);
    l->w = w;
    engine_batch_init(&l->batch, env_heap(w->f.env));
    TRY_RETURN(engine_batch_append_encoded(&l->batch, engine_batch_encoded(batch)));
    return env_spawn(w->f.env, "late", commit_late, l, NULL);
}

static bool bad_holds(struct replicator *r, const struct range_lease *lease)
{
    (void)r;
    return lease->term == 1;
}

static status bad_outcome(struct replicator *r, const struct range_lease *lease, uint64_t txn_id,
                          struct commit_outcome *out)
{
    (void)r;
    (void)lease;
    (void)txn_id;
    *out = (struct commit_outcome){0};
    return STATUS_OK;
}

static bool bad_may_ingest(struct replicator *r)
{
    (void)r;
    return true;
}

static status bad_ingest(struct replicator *r, const struct kv_span *spans, size_t count,
                         const struct write_tables *t, hlc_ts ts)
{
    (void)r;
    (void)spans;
    (void)count;
    return engine_runs_ingest(t->runs, t->clears, t->clear_count, ts);
}

static void bad_set_events(struct replicator *r, const struct replicator_events *events)
{
    (void)r;
    (void)events;
}

static void bad_free(struct replicator *r)
{
    (void)r;
}

static const struct replicator_ops bad_ops = {.find = bad_find,
                                              .holds = bad_holds,
                                              .propose = bad_propose,
                                              .outcome = bad_outcome,
                                              .may_ingest = bad_may_ingest,
                                              .ingest = bad_ingest,
                                              .set_events = bad_set_events,
                                              .free = bad_free};

static uint64_t wall(void *ctx)
{
    return env_wall_us(ctx);
}

static uint64_t mono(void *ctx)
{
    return env_mono_us(ctx);
}

static status node_open(struct world *w, struct env *env)
{
    struct txn_fixture   *f = &w->f;
    struct hlc_options    clock = {.wall_us = wall, .mono_us = mono, .source_ctx = env};
    struct engine_options engine = {.path = w->durable ? "store" : NULL,
                                    .memtable_size = w->tables ? 16 << 10 : 0,
                                    .cache_size = 16 << 10,
                                    .table_size = 8 << 10,
                                    .level_size = 16 << 10,
                                    .compactions_max = 3};
    struct kv_options     kv = {.eval = {.gc_retention_us = 2000, .gc_interval_us = 3000}};

    *f = (struct txn_fixture){.env = env, .arena = arena_new(env_heap(env), NULL)};
    TRY_RETURN(engine_open(env, &engine, &f->engine));
    TRY_RETURN(hlc_new(env_heap(env), &clock, &f->clock));
    w->bad = (struct bad_replicator){.base = {&bad_ops}, .w = w};
    f->replicator = &w->bad.base;
    kv.clock = f->clock;
    kv.engine = f->engine;
    kv.replicator = f->replicator;
    TRY_RETURN(kv_open(env, &kv, &f->kv));
    f->evaluator = kv_evaluator(f->kv);
    TRY_RETURN(txn_system_new(env, f->clock, f->kv, &f->txns));
    txn_system_set_buffer_size(f->txns, w->spills ? 1 : 0);
    return STATUS_OK;
}

/* Drops locks, cancels somebody's wait. */
static void nuisance_main(struct env *env, void *arg)
{
    struct world *w = arg;

    for (;;) {
        st_clear(env_sleep_us(env, 500 + below(w, 3000)));
        if (w->drop_locks && below(w, 2) == 0)
            lock_table_drop(eval_locks(w->f.evaluator), SLICE_EMPTY, SLICE_EMPTY, NULL, NULL);
        if (w->cancel) {
            struct client *c = &w->clients[below(w, CLIENTS)];

            if (c->done < TXNS && c->c.in_txn && c->fiber != NULL)
                fiber_cancel(c->fiber);
        }
    }
}

/* Everybody is done: look at all lists once more, and at what must have drained. False: a
 * planned fault of the disk has stopped the store, and the check follows its restart. */
static bool final_check(struct world *w)
{
    struct txn_client c = {&w->load, w->f.env, w->f.txns, false, false, 0};
    struct txn_stats  stats;
    status            st = workload_read_all(&c);

    if (!st_ok(st) && engine_state(w->f.engine) == ENGINE_STOPPED) {
        st_clear(st);
        return false;
    }
    assert_st_ok(st);
    workload_audit(&c);
    txn_system_stats(w->f.txns, &stats);
    assert_int_equal(stats.active, 0);
    assert_int_equal(lock_table_count(eval_locks(w->f.evaluator)), 0);
    assert_int_equal(lock_table_waiter_count(eval_locks(w->f.evaluator)), 0);
    return true;
}

static void node_main(struct env *env, void *arg)
{
    struct world *w = arg;
    status        st;

    w->starts++;
    st = node_open(w, env);
    if (status_code(st) == ST_IO_ERROR || status_code(st) == ST_DISK_FULL ||
        status_code(st) == ST_OUTCOME_UNKNOWN) {
        st_clear(st); /* its disk fails; a crash and a healed disk follow */
        return;
    }
    assert_st_ok(st);
    for (int i = 0; i < CLIENTS; i++)
        w->clients[i].c = (struct txn_client){&w->load, env, w->f.txns, false, false, 0};
    workload_open_bank(&w->clients[0].c);
    w->serving = true;
    for (int i = 0; i < CLIENTS; i++)
        assert_st_ok(env_spawn(env, "client", client_main, &w->clients[i], &w->clients[i].fiber));
    if (w->drop_locks || w->cancel)
        assert_st_ok(env_spawn(env, "nuisance", nuisance_main, w, NULL));
    for (int i = 0; i < CLIENTS; i++) {
        fiber_join(w->clients[i].fiber);
        w->clients[i].fiber = NULL;
    }
    if (w->bug == BUG_ACK_EARLY)
        st_clear(env_sleep_us(env, 10000));
    w->finished = engine_state(w->f.engine) == ENGINE_RUNNING && final_check(w);
}

/* ---- faults ---- */

static void restart(struct sim *s, void *arg)
{
    struct world          *w = arg;
    struct sim_disk_faults none = {0};

    (void)s;
    sim_disk_set_faults(w->node, &none);
    sim_restart(w->node);
}

static void crash(struct sim *s, void *arg);

static void fail_disk(struct sim *s, void *arg)
{
    struct world          *w = arg;
    struct sim_disk_faults faults = {0};

    switch (sim_rand_below(s, 4)) {
    case 0:
        faults.sync_eio_at = 1 + sim_rand_below(s, 20);
        break;
    case 1:
        faults.latency_factor = 20;
        break;
    case 2:
        faults.space_max = sim_disk_used(w->node) + sim_rand_below(s, 20000);
        break;
    default:
        break;
    }
    sim_disk_set_faults(w->node, &faults);
}

/* The disk may fail a while before the crash, which ends that too. */
static void plan_crash(struct world *w)
{
    uint64_t at = 2000 + sim_rand_below(w->sim, 30000);

    if (w->crashes_left == 0)
        return;
    sim_after_us(w->sim, sim_rand_below(w->sim, at), fail_disk, w);
    sim_after_us(w->sim, at, crash, w);
}

static void crash(struct sim *s, void *arg)
{
    struct world *w = arg;

    if (w->finished)
        return;
    if (!sim_node_is_up(w->node)) {
        plan_crash(w);
        return;
    }
    w->crashes_left--;
    sim_crash(w->node, sim_rand_below(s, 2) == 0 ? SIM_KILL : SIM_POWER_LOSS);
    w->serving = false;
    for (int i = 0; i < CLIENTS; i++) {
        struct client *c = &w->clients[i];

        c->fiber = NULL;
        workload_crashed(&c->c);
        c->c.in_txn = false;
    }
    sim_after_us(s, 1000 + sim_rand_below(s, 5000), restart, w);
    plan_crash(w);
}

static bool is_finished(void *arg)
{
    return ((struct world *)arg)->finished;
}

/* ---- a run ---- */

struct outcome {
    uint64_t hash;
    bool     stuck, bank_wrong;
    size_t   anomalies, txns, committed, bank_checks, starts;
};

/* The last crash has restarted what a failed disk had stopped, so everybody must come to an end. */
static struct outcome run_seed(uint64_t seed, enum bug bug, struct buf *report)
{
    struct world       w = {.sim = sim_new(seed, NULL), .bug = bug};
    struct elle_result found;
    struct outcome     out;
    uint64_t           dice = sim_rand64(w.sim);

    w.level = bug != BUG_NONE ? TXN_SERIALIZABLE
              : dice % 4 == 0 ? TXN_SNAPSHOT
              : dice % 8 == 1 ? TXN_READ_COMMITTED
                              : TXN_SERIALIZABLE;
    w.durable = bug == BUG_NONE && dice / 8 % 2 == 0;
    w.tables = w.durable && dice / 16384 % 4 != 0;
    w.spills = w.tables && dice / 65536 % 2 == 0;
    w.drop_locks = bug == BUG_NONE && dice / 16 % 4 == 0;
    w.cancel = dice / 64 % 4 == 0;
    w.load = (struct txn_workload){
        .sim = w.sim,
        .history = elle_new(NULL),
        .level = bug == BUG_NO_LOCKS     ? TXN_READ_COMMITTED
                 : bug == BUG_WEAK_LEVEL ? TXN_SNAPSHOT
                                         : w.level,
        .no_locks = bug == BUG_NO_LOCKS,
    };
    w.load.mixed = bug == BUG_NONE && w.level == TXN_SERIALIZABLE && dice / 1024 % 4 == 0;
    w.ambiguous = bug == BUG_NONE && !w.durable && dice / 4096 % 3 == 0;
    for (int i = 0; i < CLIENTS; i++)
        w.clients[i].w = &w;
    w.node = sim_add_node(w.sim, "db", node_main, &w);
    if (w.durable) {
        w.crashes_left = (int)(dice / 256 % CRASHES_MAX);
        plan_crash(&w);
    }
    buf_printf(report, "level %d%s%s%s%s%s%s\n", (int)w.level,
               w.tables    ? ", tables"
               : w.durable ? ", durable"
                           : "",
               w.spills ? ", nothing stays in memory" : "", w.drop_locks ? ", locks dropped" : "",
               w.cancel ? ", waits cancelled" : "", w.load.mixed ? ", mixed levels" : "",
               w.ambiguous ? ", lost answers" : "");
    out.stuck = sim_run_until(w.sim, is_finished, &w, 600 * (uint64_t)SECOND_US) != SIM_DONE;
    if (out.stuck)
        sim_report(w.sim, report);
    elle_check(w.load.history, workload_elle_level(w.level), true, report, &found);
    out.anomalies = found.forbidden;
    out.bank_wrong = w.load.bank_wrong;
    out.txns = elle_txn_count(w.load.history);
    out.committed = w.load.committed;
    out.bank_checks = w.load.bank_checks;
    out.starts = w.starts;
    out.hash = sim_trace_hash(w.sim);
    sim_free(w.sim);
    elle_free(w.load.history);
    return out;
}

static void seeds(void **state)
{
    unsigned long long from, to;
    struct outcome     sum = {0};

    (void)state;
    for (test_seed_range(&from, &to, 40); test_at_seed(from, to); from++) {
        struct buf     report;
        struct outcome out;

        buf_init(&report, NULL);
        out = run_seed(from, BUG_NONE, &report);
        printf("seed %llu hash %016llx\n", from, (unsigned long long)out.hash);
        if (out.stuck || out.anomalies > 0 || out.bank_wrong)
            fail_seed(from, "%s%s%s", out.stuck ? "stuck " : "",
                      out.bank_wrong ? "the bank's sum is wrong " : "", buf_cstr(&report));
        sum.txns += out.txns;
        sum.committed += out.committed;
        sum.bank_checks += out.bank_checks;
        sum.starts += out.starts;
        buf_deinit(&report);
    }
    printf("%zu transactions, %zu committed, %zu audits, %zu starts\n", sum.txns, sum.committed,
           sum.bank_checks, sum.starts);
    /* The test is meaningless if almost nothing happened. */
    assert_true(sum.committed > sum.txns / 4);
}

static void same_seed(void **state)
{
    struct buf report;

    (void)state;
    buf_init(&report, NULL);
    for (uint64_t seed = 1; seed <= 10; seed++)
        assert_true(run_seed(seed, BUG_NONE, &report).hash ==
                    run_seed(seed, BUG_NONE, &report).hash);
    buf_deinit(&report);
}

static bool fails(uint64_t seed, uint32_t bug)
{
    struct buf     report;
    struct outcome out;

    buf_init(&report, NULL);
    out = run_seed(seed, (enum bug)bug, &report);
    buf_deinit(&report);
    return out.anomalies > 0;
}

static void planted(void **state)
{
    static const char *const names[] = {"none", "weak level", "no locks", "lost commit",
                                        "early acknowledgement"};

    (void)state;
    for (enum bug bug = BUG_WEAK_LEVEL; bug < BUG_COUNT; bug++)
        test_notices(fails, bug, names[bug], 20);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("every history satisfies its isolation level, through crashes and faults", seeds),
        T("the same seed is the same run", same_seed),
        T("planted bugs are noticed", planted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
