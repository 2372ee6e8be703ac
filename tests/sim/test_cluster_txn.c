/* Transactions of several nodes in the simulator, over leases that move: list-append and bank
 * clients on every node, one of which has no replicas. Every history must be serializable, or
 * satisfy its isolation level. Further clients only hold locks, which must exclude each other.
 *
 * LINERA_SEEDS=FROM..TO selects the seeds. */
#include "tests/common/lease_world.h"
#include "tests/common/lock_workload.h"

#include <inttypes.h>

#include "kv/store/durable/stage.h"
#include "range/keys.h"
#include "kv/switches.h"

enum {
    NODES = 4,
    CLIENTS = 3, /* on each node */
    TXNS = 20,   /* of each client */
    MS = 1000,
    SECOND_US = 1000 * MS,
};

struct world;

struct client {
    struct txn_client c;
    struct world     *w;
    int               done;
    bool              was_committing;
};

struct world {
    struct sim          *sim;
    struct lease_world   leases;
    struct txn_workload  load;
    struct lock_workload locks;
    struct client        clients[NODES + 1][CLIENTS];
    uint64_t             move_us;     /* about as often a lease moves; 0: never */
    bool                 cuts;        /* connections break, links are cut, nodes freeze */
    bool                 is_delaying; /* a commit is held up */
    int                  crashes_left;
    bool                 bank_is_open, finished;
    size_t               checks_left;
    uint64_t             parallel_us; /* until then commits over several ranges have two phases */
    struct stage_stats   staged;      /* of the nodes' last incarnations */
};

static bool all_done(const struct world *w)
{
    for (int n = 1; n <= NODES; n++) {
        for (int i = 0; i < CLIENTS; i++) {
            if (w->clients[n][i].done < TXNS)
                return false;
        }
    }
    return true;
}

static void client_main(struct env *env, void *arg)
{
    struct client *c = arg;
    struct arena  *a = arena_new(env_heap(env), NULL);

    while (!c->w->bank_is_open)
        st_clear(env_sleep_us(env, MS));
    for (; c->done < TXNS; c->done++) {
        workload_run(&c->c, a);
        arena_reset(a);
    }
    arena_free(a);
}

static void holder_main(struct env *env, void *arg)
{
    struct lease_node *n = arg;
    struct world      *w = n->arg;

    while (!all_done(w))
        lock_workload_run(&w->locks, env, n->txns);
}

static void add_stats(struct stage_stats *sum, const struct stage_stats *s)
{
    sum->parts += s->parts;
    sum->pushed += s->pushed;
    sum->busy += s->busy;
    sum->passed += s->passed;
    sum->carried += s->carried;
    sum->entries += s->entries;
    sum->probes += s->probes;
    sum->refusals += s->refusals;
}

static void switch_main(struct env *env, void *arg)
{
    struct lease_node *n = arg;
    struct world      *w = n->arg;

    while (sim_now_us(w->sim) < w->parallel_us)
        st_clear(env_sleep_us(env, 20 * MS));
    kv_set_switches(n->kv, (struct kv_switches){0});
}

/* Once everybody is done, each node sees the same, and no lock or record is left anywhere. */
static void final_check(struct lease_node *n)
{
    struct world     *w = n->arg;
    struct txn_client c = {&w->load, n->env, n->txns, false, false, 0};
    struct txn_stats  stats;
    status            st;

    while (!all_done(w))
        st_clear(env_sleep_us(n->env, 10 * MS));
    while (!st_ok(st = workload_read_all(&c))) {
        assert_int_equal(status_code(st), ST_SERIALIZATION);
        st_clear(st);
    }
    workload_audit(&c);
    if (w->leases.eval.bugs == 0)
        st_clear(env_sleep_us(n->env, 70 * SECOND_US));
    txn_system_stats(n->txns, &stats);
    add_stats(&w->staged, stage_stats(kv_evaluator(n->kv)));
    if (w->leases.bug == LEASE_BUG_NONE && w->leases.eval.bugs == 0) {
        assert_int_equal(stats.active, 0);
        assert_int_equal(lock_table_count(eval_locks(kv_evaluator(n->kv))), 0);
        assert_false(eval_has_records(kv_evaluator(n->kv)));
    }
    w->finished = --w->checks_left == 0;
}

static void serve(struct lease_node *n)
{
    struct world *w = n->arg;

    if (sim_now_us(w->sim) < w->parallel_us) {
        kv_set_switches(n->kv, (struct kv_switches){.no_parallel_commits = true});
        assert_st_ok(env_spawn(n->env, "switch", switch_main, n, NULL));
    }
    for (int i = 0; i < CLIENTS; i++) {
        struct client *c = &w->clients[n->id][i];

        c->w = w;
        c->c = (struct txn_client){&w->load, n->env, n->txns, false, false, 0};
        assert_st_ok(env_spawn(n->env, "client", client_main, c, NULL));
    }
    assert_st_ok(env_spawn(n->env, "holder", holder_main, n, NULL));
    if (!w->bank_is_open) {
        workload_open_bank(&w->clients[n->id][0].c);
        w->bank_is_open = true;
    }
    final_check(n);
}

/* ---- faults ---- */

static uint64_t some_node(struct sim *s)
{
    return 1 + sim_rand_below(s, NODES);
}

/* A random node that has replicas. */
static uint64_t some_store(struct sim *s)
{
    return 1 + sim_rand_below(s, NODES - 1);
}

static void heal(struct sim *s, void *arg)
{
    (void)arg;
    sim_heal(s);
}

static void cut(struct sim *s, void *arg)
{
    struct world      *w = arg;
    struct lease_node *a = &w->leases.nodes[some_node(s)], *b = &w->leases.nodes[some_node(s)];

    if (all_done(w))
        return;
    if (a != b && sim_rand_below(s, 2) == 0) {
        sim_link_cut(a->machine, b->machine, true);
        sim_after_us(s, sim_rand_below(s, 700 * MS), heal, w);
    } else if (a != b) {
        sim_reset_conns(a->machine, b->machine);
    } else if (a->is_open && sim_rand_below(s, 16) == 0) {
        sim_pause(a->machine, sim_rand_below(s, 4 * SECOND_US));
    }
    sim_after_us(s, sim_rand_below(s, 100 * MS), cut, w);
}

struct restart {
    struct world *w;
    uint64_t      node;
};

static void restart(struct sim *s, void *arg)
{
    struct restart *r = arg;

    (void)s;
    lease_world_restart(&r->w->leases, r->node);
    free(r);
}

/* move_lease() chooses the next leaders. */
static void crash(struct sim *s, void *arg)
{
    struct world   *w = arg;
    uint64_t        node = some_node(s);
    struct restart *r;

    if (all_done(w) || w->crashes_left == 0)
        return;
    if (w->leases.nodes[node].is_open) {
        w->crashes_left--;
        lease_world_crash(&w->leases, node);
        for (int i = 0; i < CLIENTS; i++) {
            workload_crashed(&w->clients[node][i].c);
            w->clients[node][i].c.in_txn = false;
        }
        r = calloc(1, sizeof *r);
        *r = (struct restart){w, node};
        sim_after_us(s, sim_rand_below(s, 100 * MS), restart, r);
    }
    sim_after_us(s, sim_rand_below(s, 500 * MS), crash, w);
}

static bool all_led(const struct world *w)
{
    for (size_t i = 0; i < w->leases.range_count; i++) {
        if (w->leases.ranges[i].leader == 0)
            return false;
    }
    return true;
}

static void move_lease(struct sim *s, void *arg)
{
    struct world *w = arg;

    if (all_done(w) && all_led(w))
        return;
    lease_world_move(&w->leases, sim_rand_below(s, w->leases.range_count), some_store(s));
    sim_after_us(s, 1 + sim_rand_below(s, 2 * w->move_us), move_lease, w);
}

/* A gateway stands still right after it has checked its locks for a commit, and loses them. */
static void freeze_committers(struct world *w)
{
    for (int n = 1; n <= NODES; n++) {
        for (struct client *c = w->clients[n]; c < w->clients[n] + CLIENTS; c++) {
            if (c->c.committing && !c->was_committing && sim_rand_below(w->sim, 16) == 0)
                sim_pause(w->leases.nodes[n].machine, sim_rand_below(w->sim, 4 * SECOND_US));
            c->was_committing = c->c.committing;
        }
    }
}

static void move_once(struct sim *s, void *arg)
{
    struct world *w = arg;

    lease_world_move(&w->leases, sim_rand_below(s, w->leases.range_count), some_store(s));
}

static void end_delay(struct sim *s, void *arg)
{
    ((struct world *)arg)->is_delaying = false;
    sim_heal(s);
}

/* The commit's messages are held up, while one lease moves without the gateway's claims. The other
 * leases stay and keep its locks, so only the confirmation of all locks can stop it. */
static void delay_commit(struct lock_workload *locks, const struct txn_system *txns)
{
    struct world      *w = CONTAINER_OF(locks, struct world, locks);
    struct lease_node *n = &w->leases.nodes[1];

    if (w->is_delaying || all_done(w))
        return;
    while (n->txns != txns)
        n++;
    w->is_delaying = true;
    sim_isolate(n->machine, true);
    sim_after_us(w->sim, 0, move_once, w);
    sim_after_us(w->sim, sim_rand_below(w->sim, 3 * SECOND_US / 2), end_delay, w);
}

/* Called after every time slice. */
static bool is_finished(void *arg)
{
    struct world *w = arg;

    if (w->cuts)
        freeze_committers(w);
    return w->finished;
}

/* ---- a run ---- */

struct outcome {
    uint64_t           hash, moves;
    bool               stuck, bank_wrong, held_twice, out_of_order;
    size_t             anomalies, txns, committed, bank_checks, holders, holders_lost, batched;
    struct stage_stats staged;
};

/* In order of key: between accounts, between accounts and lists, between lists. */
static const char *const bounds[] = {"\005A002", "\005L000", "\005L002", "\005L004"};

/* Who holds and who waits, for a run that is stuck. */
static void report_locks(const struct world *w, struct buf *report)
{
    struct arena *a = arena_new(NULL, NULL);

    for (int n = 1; n <= NODES; n++) {
        const struct lease_node *node = &w->leases.nodes[n];
        size_t                   count = 0;
        const struct lock_info  *l =
            node->is_open ? lock_table_list(eval_locks(kv_evaluator(node->kv)), a, &count) : NULL;

        for (size_t i = 0; i < count; i++)
            buf_printf(report, "n%d: %llx %s %s on %s\n", n, (unsigned long long)l[i].owner_id,
                       l[i].granted ? "holds" : "wants", lock_strength_name(l[i].strength),
                       key_print(a, l[i].key));
    }
    arena_free(a);
    sim_report(w->sim, report);
}

static struct outcome run_with(uint64_t seed, enum lease_bug bug, uint32_t stage_bugs,
                               uint32_t batch_bugs, struct buf *report)
{
    struct sim_options options = {.clock_skew_max_us = seed % 2 * 20 * MS};
    struct world       w = {.sim = sim_new(seed, &options), .checks_left = NODES};
    uint64_t           dice = sim_rand64(w.sim);
    size_t             range_count;
    struct elle_result found;
    struct outcome     out;

    w.load = (struct txn_workload){.sim = w.sim,
                                   .history = elle_new(NULL),
                                   .level = dice % 4 == 0   ? TXN_SNAPSHOT
                                            : dice % 8 == 1 ? TXN_READ_COMMITTED
                                                            : TXN_SERIALIZABLE};
    w.load.mixed = w.load.level == TXN_SERIALIZABLE && dice / 8 % 4 == 0;
    w.move_us = dice / 64 % 4 == 0 ? 0 : (5 << (dice / 256 % 5)) * MS;
    w.load.batches = batch_bugs != 0 || (bug == LEASE_BUG_NONE && stage_bugs == 0 && seed % 3 == 0);
    w.locks.sim = w.sim;
    w.cuts = bug == LEASE_BUG_NONE ? dice / 16384 % 4 == 0 : bug == LEASE_BUG_LOSES_LOCKS;
    range_count = dice / (1 << 20) % 2 * (1 + dice / (1 << 21) % ARRAY_LEN(bounds));
    if (stage_bugs != 0) {
        range_count = ARRAY_LEN(bounds);
        w.cuts = dice / 16384 % 2 == 0;
    } else if (dice / (1 << 28) % 4 == 0) {
        w.parallel_us = sim_now_us(w.sim) + sim_rand_below(w.sim, 3 * SECOND_US);
    }
    /* Frequent moves, cuts and freezes take a commit's locks at all stores, and so hide this. */
    if (bug == LEASE_BUG_NONE && batch_bugs == 0 && seed % 5 == 2) {
        w.locks.on_commit = delay_commit;
        range_count = ARRAY_LEN(bounds);
        w.move_us = 0;
        w.cuts = false;
    }
    lease_world_init(&w.leases, w.sim, bounds, range_count);
    w.leases.bug = bug;
    w.leases.kv_bugs |= batch_bugs;
    w.leases.lost_answers = dice / 8192 % 2 == 0 ? 0 : 20;
    w.leases.eval = (struct eval_options){
        .gc_retention_us = 100 * MS, .gc_interval_us = 10 * MS, .bugs = stage_bugs};
    for (int i = 0; i < NODES; i++)
        lease_world_add(&w.leases, i + 1 < NODES, serve, &w);
    if (bug != LEASE_BUG_NONE && w.move_us == 0)
        w.move_us = 10 * MS;
    w.leases.grace_us = w.move_us / 8; /* a lease that is shorter grants nothing */
    if (w.move_us != 0)
        sim_after_us(w.sim, 10 * MS, move_lease, &w);
    if (w.cuts)
        sim_after_us(w.sim, 10 * MS, cut, &w);
    w.crashes_left = w.move_us != 0 && bug == LEASE_BUG_NONE ? (int)(dice / 65536 % 4) : 0;
    sim_after_us(w.sim, 20 * MS, crash, &w);
    buf_printf(report, "level %d%s, %zu ranges, %s%s%s%s%s\n", (int)w.load.level,
               w.load.mixed ? ", mixed levels" : "", range_count + 1,
               w.move_us != 0 ? "leases move" : "leases stay",
               w.leases.lost_answers != 0 ? ", answers get lost" : "",
               w.cuts ? ", links are cut" : "", w.crashes_left > 0 ? ", crashes" : "",
               w.locks.on_commit != NULL ? ", commits are held up" : "");
    out.stuck = sim_run_until(w.sim, is_finished, &w, 600 * (uint64_t)SECOND_US) != SIM_DONE;
    if (out.stuck)
        report_locks(&w, report);
    elle_check(w.load.history, workload_elle_level(w.load.level), true, report, &found);
    out.anomalies = found.forbidden;
    out.bank_wrong = w.load.bank_wrong;
    out.held_twice = !lock_workload_check(&w.locks, report);
    out.out_of_order = !lease_world_is_in_order(&w.leases);
    out.batched = w.load.batched;
    out.holders = w.locks.txns;
    out.holders_lost = w.locks.lost;
    out.txns = elle_txn_count(w.load.history);
    out.committed = w.load.committed;
    out.bank_checks = w.load.bank_checks;
    out.moves = w.leases.moves;
    out.staged = w.staged;
    out.hash = sim_trace_hash(w.sim);
    sim_free(w.sim);
    lease_world_free(&w.leases);
    lock_workload_deinit(&w.locks);
    elle_free(w.load.history);
    return out;
}

static struct outcome run_seed(uint64_t seed, enum lease_bug bug, uint32_t stage_bugs,
                               struct buf *report)
{
    return run_with(seed, bug, stage_bugs, 0, report);
}

static void seeds(void **state)
{
    unsigned long long from, to;
    struct outcome     sum = {0};

    (void)state;
    for (test_seed_range(&from, &to, short_or_full(6, 20)); test_at_seed(from, to); from++) {
        struct buf     report;
        struct outcome out;

        buf_init(&report, NULL);
        out = run_seed(from, LEASE_BUG_NONE, 0, &report);
        printf("seed %llu hash %016llx\n", from, (unsigned long long)out.hash);
        if (out.stuck || out.anomalies > 0 || out.bank_wrong || out.held_twice || out.out_of_order)
            fail_seed(from, "%s%s%s%s", out.stuck ? "stuck " : "",
                      out.out_of_order ? "versions are out of order " : "",
                      out.bank_wrong ? "the bank's sum is wrong " : "", buf_cstr(&report));
        sum.txns += out.txns;
        sum.committed += out.committed;
        sum.bank_checks += out.bank_checks;
        sum.holders += out.holders;
        sum.holders_lost += out.holders_lost;
        sum.moves += out.moves;
        sum.batched += out.batched;
        add_stats(&sum.staged, &out.staged);
        buf_deinit(&report);
    }
    printf("%zu transactions, %zu committed, %zu audits, %llu moves of leases\n", sum.txns,
           sum.committed, sum.bank_checks, (unsigned long long)sum.moves);
    printf("%zu holders of locks, %zu lost them\n", sum.holders, sum.holders_lost);
    printf("%" PRIu64 " parts staged, %" PRIu64 " shares pushed, %" PRIu64 " busy; %" PRIu64
           " writes passed a latch; %" PRIu64 " changes carried, %" PRIu64
           " entries for others; %" PRIu64 " probes, %" PRIu64 " refusals\n",
           sum.staged.parts, sum.staged.pushed, sum.staged.busy, sum.staged.passed,
           sum.staged.carried, sum.staged.entries, sum.staged.probes, sum.staged.refusals);
    printf("%zu statements with batches\n", sum.batched);
    assert_true(sum.committed > sum.txns / 4);
}

static void same_seed(void **state)
{
    struct buf report;

    (void)state;
    buf_init(&report, NULL);
    for (uint64_t seed = 1; seed <= short_or_full(1, 3); seed++)
        assert_true(run_seed(seed, LEASE_BUG_NONE, 0, &report).hash ==
                    run_seed(seed, LEASE_BUG_NONE, 0, &report).hash);
    buf_deinit(&report);
}

static bool fails(uint64_t seed, uint32_t bug)
{
    struct buf     report;
    struct outcome out;

    buf_init(&report, NULL);
    out = run_seed(seed, (enum lease_bug)bug, 0, &report);
    buf_deinit(&report);
    return bug == LEASE_BUG_LOSES_LOCKS ? out.held_twice : out.anomalies > 0 || out.bank_wrong;
}

static void planted(void **state)
{
    static const char *const names[] = {
        "none", "a lease that lasts too long", "evaluators that are not told of leases",
        "commits that are denied", "a lock that is lost in silence"};

    (void)state;
    for (enum lease_bug bug = LEASE_BUG_STALE; bug < LEASE_BUG_COUNT; bug++)
        test_notices(fails, bug, names[bug], 40);
}

static bool fails_staged(uint64_t seed, uint32_t bug)
{
    struct buf     report;
    struct outcome out;

    buf_init(&report, NULL);
    out = run_seed(seed, LEASE_BUG_NONE, bug, &report);
    buf_deinit(&report);
    return out.anomalies > 0 || out.bank_wrong || out.held_twice || out.out_of_order;
}

/* The same run without the bug must pass. */
static bool notices_staged(uint64_t seed, uint32_t bug)
{
    enum { NO_BUG = 1 << 30 };

    return test_fails_apart(fails_staged, seed, bug) &&
           !test_fails_apart(fails_staged, seed, NO_BUG);
}

/* The search begins at the first seed that is known to notice the bug. */
static void planted_in_parallel_commits(void **state)
{
    static const struct {
        enum stage_bug bug;
        uint64_t       seed;
        const char    *name;
    } bugs[] = {
        {STAGE_BUG_NO_VALIDATION, 1, "a pushed part that does not prove the reads"},
        {STAGE_BUG_OWN_TS, 7, "parts that commit at their own timestamps"},
        {STAGE_BUG_NO_VALUES, 1, "reads that miss the values of open latches"},
        {STAGE_BUG_NO_RESTORE, 1, "a new lease that does not latch staged parts"},
        {STAGE_BUG_NO_REFUSAL, 69, "a missing part that is staged later"},
        {STAGE_BUG_NO_MARKER, 1, "a resolved part without a marker"},
        {STAGE_BUG_EARLY_FORGET, 112, "markers that go too early"},
        {STAGE_BUG_NO_FOLLOW, 9, "recovery that looks at one part"},
        {STAGE_BUG_NO_CONFIRM, 62, "parts that do not confirm the locks"},
        {STAGE_BUG_NO_PROBE, 60, "a lost answer that counts as not committed"},
        {STAGE_BUG_NO_ORDER, 1,
         "a write that goes before the versions of a latch that it has passed"},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(bugs); i++)
        test_notices_from(bugs[i].seed, notices_staged, bugs[i].bug, bugs[i].name, 500);
}

static bool fails_batched(uint64_t seed, uint32_t bug)
{
    SCOPED(buf) struct buf report = {0};

    return run_with(seed, LEASE_BUG_NONE, 0, bug, &report).anomalies > 0;
}

static void notices_from(uint64_t first, enum kv_bug bug, const char *name)
{
    test_notices_from(first, fails_batched, bug, name, 500);
}

static void planted_in_batches(void **state)
{
    (void)state;
    notices_from(119, KV_BUG_BATCH_UNCLAIMED, "locks of a batch without claims");
    notices_from(369, KV_BUG_BATCH_UNNOTED, "reads of a batch that are not recorded");
    notices_from(547, KV_BUG_BATCH_STALE, "answers that outlive their snapshot");
    notices_from(3, KV_BUG_BATCH_UNSETTLED, "deferred locks that are not taken");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("every history satisfies its isolation level, wherever the leases are", seeds),
        T("the same seed is the same run", same_seed),
        T("planted bugs are noticed", planted),
        T("planted bugs of batches are noticed", planted_in_batches),
        T("planted bugs of parallel commits are noticed", planted_in_parallel_commits),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
