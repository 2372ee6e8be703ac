/* SQL in the simulator: a whole node behind the simulated network, with list-append, bank and
 * counter clients that speak the wire protocol, and crashes, power losses, failing and full disks,
 * clocks that step back, vanishing clients, cancels and time-outs. Every history must be
 * serializable, or satisfy its isolation level; and planted bugs must be noticed.
 *
 * LINERA_SEEDS=FROM..TO selects the seeds (`make sim SEEDS=1..1000`); each prints its trace
 * hash. */
/* Stubs that can be told to miss changes, to report false ones, or to treat all results as
 * equal. */
#define eval_refresh real_eval_refresh
#include "../../lib/kv/store/eval/eval.c"
#undef eval_refresh
#define wire_digest_end real_wire_digest_end
#include "../../lib/pgwire/digest.c"
#undef wire_digest_end

#include "node/node.h"
#include "simulation/pg_client.h"
#include "sql/session/session.h"
#include "storage/engine.h"
#include "tests/common/sql_workload.h"
#include "tests/unit/env/sim_crashes.h"

enum {
    CRASHES_MAX = 4,
    STARTS_MAX = 50, /* after this the node will never start */
    CLOCK_STEPS = 3,
    MS = 1000,
    SECOND_US = 1000000,
    WATCH_US = 5 * MS,
};

enum bug {
    BUG_NONE,
    BUG_WEAK_LEVEL,    /* runs at REPEATABLE READ what is checked as SERIALIZABLE */
    BUG_NO_REFRESH,    /* moves timestamps without looking whether what was read has changed */
    BUG_LOST_RECORD,   /* the disk drops a write that it has acknowledged, and the power goes */
    BUG_CLOCK_FORGETS, /* starts without the bound that its clock has made durable */
    BUG_BLIND_REPLAY,  /* runs transactions again without comparing their results */
    BUG_COUNT
};

/* Global, because the stubs have no access to the world. */
static bool skip_refresh, force_conflicts, skip_digest;

uint64_t wire_digest_end(struct wire *w);

uint64_t wire_digest_end(struct wire *w)
{
    uint64_t digest = real_wire_digest_end(w);

    return skip_digest ? 0 : digest;
}

status eval_refresh(struct evaluator *r, uint64_t txn_id, const struct kv_span *spans, size_t count,
                    hlc_ts from, hlc_ts to, struct key_change *change);

status eval_refresh(struct evaluator *r, uint64_t txn_id, const struct kv_span *spans, size_t count,
                    hlc_ts from, hlc_ts to, struct key_change *change)
{
    change->is_changed = false;
    if (skip_refresh)
        return STATUS_OK;
    if (force_conflicts && env_rand_below(eval_env(r), 2) == 0) {
        key_change_set(change, SLICE_EMPTY, 0);
        return STATUS_OK;
    }
    return real_eval_refresh(r, txn_id, spans, count, from, to, change);
}

struct world {
    struct sql_load     load;
    struct sim_node    *server, *machine; /* the machine of all clients */
    enum bug            bug;
    bool                disk_faults;
    int                 crashes_left, clock_steps, clock_steps_left;
    struct node        *node;
    struct env_cond     stop;
    bool                stopping, restarting, hopeless;
    size_t              starts;
    struct sql_counters counters; /* of the node's last incarnation */
};

/* ---- the node ---- */

static void kill_server(struct sim *s, void *arg)
{
    (void)s;
    sim_crash(((struct world *)arg)->server, SIM_KILL);
}

static void on_store_stopped(void *ctx, status reason)
{
    struct world *w = ctx;

    (void)reason;
    sim_after_us(w->load.sim, 0, kill_server, w); /* a real process would exit here */
}

static status forget_clock(struct env *env)
{
    struct engine_options o = {.path = "store"};
    struct engine        *engine;
    struct engine_batch   b;
    char                  zero[8] = {0};
    status                st;

    TRY_RETURN(engine_open(env, &o, &engine));
    engine_batch_init(&b, env_heap(env));
    st = engine_batch_put_meta(&b, SLICE_LIT("clock-bound"), slice_make(zero, sizeof zero));
    if (st_ok(st))
        st = engine_commit(engine, &b, true);
    engine_batch_deinit(&b);
    engine_close(engine);
    return st;
}

static status start(struct world *w, struct env *env)
{
    struct node_options o = {.store = "store",
                             .user = "postgres",
                             .insecure = true,
                             .engine = {.memtable_size = 32 << 10,
                                        .cache_size = 32 << 10,
                                        .table_size = 16 << 10,
                                        .level_size = 32 << 10,
                                        .log_segment_size = 256 << 10},
                             .sql = {.host = "", .port = SQL_PORT},
                             .sql_memory = (uint64_t)64 << 20,
                             .connections_max = 50,
                             .on_store_stopped = on_store_stopped,
                             .on_store_stopped_ctx = w};

    if (w->bug == BUG_CLOCK_FORGETS && w->starts > 1)
        TRY_RETURN(forget_clock(env));
    return node_start(env, &o, &w->node);
}

static void server_main(struct env *env, void *arg)
{
    struct world *w = arg;
    status        st;

    w->starts++;
    w->stopping = false;
    w->node = NULL;
    env_cond_init(&w->stop);
    st = start(w, env);
    if (!st_ok(st)) { /* its disk fails; the next start finds it healed */
        w->hopeless = status_code(st) == ST_CORRUPT || w->starts > STARTS_MAX;
        if (!sql_is_expected(status_sqlstate(st)) && w->load.unexpected[0] == '\0')
            snprintf(w->load.unexpected, sizeof w->load.unexpected, "start: %s",
                     status_message(st));
        st_clear(st);
        env_stop(env);
        return;
    }
    while (!w->stopping)
        st_clear(env_wait(env, &w->stop, 0));
    node_stop(w->node, SECOND_US);
    env_stop(env);
}

/* ---- faults ---- */

static bool is_running(const struct world *w)
{
    return w->load.audits_left > 0 && !w->hopeless;
}

static void step_clock_back(struct world *w, uint64_t us_max)
{
    if (w->clock_steps_left == 0)
        return;
    w->clock_steps_left--;
    sim_clock_jump(w->server, -(int64_t)sim_rand_below(w->load.sim, us_max));
}

static void restart(struct sim *s, void *arg)
{
    struct world          *w = arg;
    struct sim_disk_faults faults = {0};

    w->restarting = false;
    if (w->disk_faults && w->crashes_left > 0 && sim_rand_below(s, 4) == 0)
        faults.read_eio_at = 1 + sim_rand_below(s, 20);
    sim_disk_set_faults(w->server, &faults);
    if (w->bug == BUG_CLOCK_FORGETS)
        sim_clock_jump(w->server, -5 * (int64_t)SECOND_US);
    else if (sim_rand_below(s, 2) == 0)
        step_clock_back(w, 3 * SECOND_US);
    sim_restart(w->server);
}

/* Whatever has ended the node, somebody starts it again. */
static void watch(struct sim *s, void *arg)
{
    struct world *w = arg;

    if (!is_running(w))
        return;
    if (!sim_node_is_up(w->server) && !w->restarting) {
        w->restarting = true;
        sim_after_us(s, sim_rand_below(s, 100 * MS), restart, w);
    }
    sim_after_us(s, WATCH_US, watch, w);
}

static void fail_disk(struct world *w, struct sim *s)
{
    struct sim_disk_faults faults = {0};

    switch (sim_rand_below(s, 5)) {
    case 0:
        faults.sync_eio_at = 1 + sim_rand_below(s, 20);
        break;
    case 1:
        faults.write_eio_at = 1 + sim_rand_below(s, 40);
        break;
    case 2:
        faults.space_max = sim_disk_used(w->server) + sim_rand_below(s, 20000);
        break;
    case 3:
        faults.latency_factor = 20;
        break;
    default:
        break;
    }
    sim_disk_set_faults(w->server, &faults);
}

static enum sim_crash any_crash(struct sim *s)
{
    return sim_rand_below(s, 2) == 0 ? SIM_KILL : SIM_POWER_LOSS;
}

static void mischief(struct sim *s, void *arg)
{
    struct world *w = arg;

    if (!is_running(w) || w->load.clients_left == 0)
        return;
    if (sim_node_is_up(w->server)) {
        uint64_t kind = sim_rand_below(s, 6);

        if (kind == 0 && w->disk_faults)
            fail_disk(w, s);
        else if (kind == 1)
            step_clock_back(w, SECOND_US);
        else if (kind == 2 && w->load.vanish)
            sim_reset_conns(w->server, w->machine);
        else if (w->crashes_left > 0 && kind >= 3) {
            w->crashes_left--;
            if (kind == 3)
                sim_crash_at_io(w->server, 1 + sim_rand_below(s, 40), any_crash(s));
            else
                sim_crash(w->server, any_crash(s));
        }
    }
    sim_after_us(s, sim_rand_below(s, 60 * MS), mischief, w);
}

static void power_loss(struct sim *s, void *arg)
{
    (void)s;
    sim_crash(((struct world *)arg)->server, SIM_POWER_LOSS);
}

/* A lost record shows only when the disk is read again. */
static void lose_record(struct sim *s, void *arg)
{
    struct world          *w = arg;
    struct sim_disk_faults faults = {.write_lost_at = 1};

    if (w->load.clients_left == 0)
        return;
    sim_disk_set_faults(w->server, &faults);
    sim_after_us(s, 2 * MS, power_loss, w);
    if (w->starts < CRASHES_MAX)
        sim_after_us(s, SECOND_US, lose_record, w);
}

static void plan_bug(struct world *w)
{
    if (w->bug == BUG_LOST_RECORD)
        sim_after_us(w->load.sim, 100 * MS, lose_record, w);
    if (w->bug == BUG_CLOCK_FORGETS) {
        sim_after_us(w->load.sim, 150 * MS, kill_server, w);
        sim_after_us(w->load.sim, 400 * MS, kill_server, w);
    }
}

/* ---- a run ---- */

static bool clients_are_done(void *arg)
{
    const struct world *w = arg;

    return w->load.clients_left == 0 || w->hopeless;
}

static bool audit_is_done(void *arg)
{
    const struct world *w = arg;

    return w->load.audits_left < 2 || w->hopeless;
}

static bool server_is_down(void *arg)
{
    return !sim_node_is_up(((struct world *)arg)->server);
}

static bool all_is_done(void *arg)
{
    const struct world *w = arg;

    return w->load.audits_left == 0 || w->hopeless;
}

/* Clients to their end, an audit, an orderly stop, another audit. False: somebody never ended. */
static bool run_world(struct world *w)
{
    uint64_t               bound_us = 600 * (uint64_t)SECOND_US;
    struct sim_disk_faults none = {0};

    if (sim_run_until(w->load.sim, clients_are_done, w, bound_us) != SIM_DONE)
        return false;
    if (w->hopeless)
        return true;
    sim_disk_set_faults(w->server, &none);
    sim_crash_at_io(w->server, 0, SIM_KILL);
    assert_st_ok(env_spawn(sim_node_env(w->machine), "auditor", sql_audit_main, &w->load, NULL));
    if (sim_run_until(w->load.sim, audit_is_done, w, bound_us) != SIM_DONE)
        return false;
    if (sim_node_is_up(w->server))
        sql_server_counters(node_sql(w->node), &w->counters);
    w->stopping = true;
    env_broadcast(sim_node_env(w->server), &w->stop);
    if (sim_run_until(w->load.sim, server_is_down, w, bound_us) != SIM_DONE)
        return false;
    assert_st_ok(env_spawn(sim_node_env(w->machine), "auditor", sql_audit_main, &w->load, NULL));
    return sim_run_until(w->load.sim, all_is_done, w, bound_us) == SIM_DONE;
}

struct outcome {
    uint64_t hash;
    bool     wrong;
    size_t   anomalies, txns, committed, conflicts, bank_checks, starts, replays, replayed;
};

static void choose(struct world *w, uint64_t dice)
{
    bool bug = w->bug != BUG_NONE;

    w->load.level = bug || dice % 4 != 0 ? sql_levels[0] : sql_levels[1 + dice / 4 % 2];
    w->load.is_weak = w->bug == BUG_WEAK_LEVEL;
    w->load.mixed = !bug && w->load.level == sql_levels[0] && dice / 8 % 4 == 0;
    w->crashes_left = bug ? 0 : (int)(dice / 32 % CRASHES_MAX);
    w->disk_faults = !bug && dice / 256 % 2 == 0;
    w->clock_steps = w->clock_steps_left = !bug && dice / 512 % 4 == 0 ? CLOCK_STEPS : 0;
    w->load.vanish = !bug && dice / 2048 % 4 == 0;
    w->load.cancel = !bug && dice / 8192 % 4 == 0;
    w->load.timeouts = !bug && dice / 32768 % 4 == 0;
}

static void describe(const struct world *w, struct buf *report)
{
    buf_printf(report, "%s%s%s%s%s%s%s, %zu starts\n", w->load.level,
               w->load.mixed ? ", mixed" : "", w->disk_faults ? ", disk faults" : "",
               w->load.vanish ? ", clients vanish" : "", w->load.cancel ? ", cancels" : "",
               w->load.timeouts ? ", time-outs" : "", w->clock_steps ? ", clock steps" : "",
               w->starts);
    if (w->load.bank_wrong)
        buf_printf(report, "the bank's sum is wrong\n");
    if (w->load.counter_wrong)
        buf_printf(report, "a counter is wrong\n");
    if (w->load.index_wrong)
        buf_printf(report, "an index does not find a row\n");
    if (w->hopeless)
        buf_printf(report, "the node does not start again\n");
    if (w->load.unexpected[0] != '\0')
        buf_printf(report, "unexpected: %s\n", w->load.unexpected);
}

static enum elle_level elle_level_of(const char *level)
{
    return level == sql_levels[0]   ? ELLE_SERIALIZABLE
           : level == sql_levels[1] ? ELLE_SNAPSHOT
                                    : ELLE_READ_COMMITTED;
}

static struct outcome run_seed(uint64_t seed, enum bug bug, struct buf *report)
{
    struct world w = {.load = {.sim = sim_new(seed, NULL), .history = elle_new(NULL)}, .bug = bug};
    struct elle_result found;
    struct outcome     out = {0};

    choose(&w, sim_rand64(w.load.sim));
    skip_refresh = bug == BUG_NO_REFRESH;
    skip_digest = bug == BUG_BLIND_REPLAY;
    force_conflicts = bug == BUG_NONE && sim_rand_below(w.load.sim, 4) == 0;
    w.load.clients_left = SQL_CLIENTS;
    w.load.audits_left = 2;
    for (size_t i = 0; i < SQL_CLIENTS; i++)
        w.load.clients[i] = (struct sql_client){.w = &w.load, .number = i};
    w.server = sim_add_node(w.load.sim, "db", server_main, &w);
    w.machine = sim_add_node(w.load.sim, "clients", sql_load_main, &w.load);
    sim_after_us(w.load.sim, WATCH_US, watch, &w);
    sim_after_us(w.load.sim, 60 * MS, mischief, &w);
    plan_bug(&w);
    if (!run_world(&w)) {
        buf_printf(report, "stuck\n");
        sim_report(w.load.sim, report);
        out.wrong = true;
    }
    describe(&w, report);
    elle_check(w.load.history, elle_level_of(w.load.level), true, report, &found);
    out.wrong |= w.hopeless || w.load.bank_wrong || w.load.counter_wrong || w.load.index_wrong ||
                 w.load.unexpected[0] != '\0';
    out.anomalies = found.forbidden;
    out.txns = elle_txn_count(w.load.history);
    out.committed = w.load.committed;
    out.conflicts = w.load.conflicts;
    out.bank_checks = w.load.bank_checks;
    out.starts = w.starts;
    out.replays = w.counters.replays_attempted;
    out.replayed = w.counters.replays_succeeded;
    out.hash = sim_trace_hash(w.load.sim);
    sim_free(w.load.sim);
    elle_free(w.load.history);
    return out;
}

static void seeds(void **state)
{
    unsigned long long from, to;
    struct outcome     sum = {0};

    (void)state;
    for (test_seed_range(&from, &to, 20); test_at_seed(from, to); from++) {
        struct buf     report;
        struct outcome out;

        buf_init(&report, NULL);
        out = run_seed(from, BUG_NONE, &report);
        printf("seed %llu hash %016llx\n", from, (unsigned long long)out.hash);
        if (out.wrong || out.anomalies > 0)
            fail_seed(from, "%s", buf_cstr(&report));
        sum.txns += out.txns;
        sum.committed += out.committed;
        sum.conflicts += out.conflicts;
        sum.bank_checks += out.bank_checks;
        sum.starts += out.starts;
        sum.replays += out.replays;
        sum.replayed += out.replayed;
        buf_deinit(&report);
    }
    printf("%zu transactions, %zu committed, %zu conflicts, %zu audits, %zu starts, %zu replays, "
           "%zu unseen\n",
           sum.txns, sum.committed, sum.conflicts, sum.bank_checks, sum.starts, sum.replays,
           sum.replayed);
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
    return out.anomalies > 0 || out.wrong;
}

static void planted(void **state)
{
    static const char *const names[] = {"none",        "weak level",           "no refresh",
                                        "lost record", "a clock that forgets", "a blind replay"};

    (void)state;
    for (enum bug bug = BUG_WEAK_LEVEL; bug < BUG_COUNT; bug++)
        test_notices(fails, bug, names[bug], 20);
}

/* ---- a clock that is set back while the node runs ---- */

struct step_back {
    struct world w;
    bool         refused, recovered;
};

static void step_back_now(struct sim *s, void *arg)
{
    struct step_back *b = arg;

    (void)s;
    sim_clock_jump(b->w.server, -2 * (int64_t)SECOND_US);
}

static void step_back_main(struct env *env, void *arg)
{
    struct step_back *b = arg;
    struct sql_client c = {.w = &b->w.load, .env = env};

    buf_init(&c.sql, env_heap(env));
    sql_client_connect(&c);
    assert_st_ok(sql_make_tables(&c));
    sim_after_us(b->w.load.sim, 0, step_back_now, b);
    while (!b->recovered) {
        st_clear(env_sleep_us(env, 10 * MS));
        st_clear(sql_client_run(&c, "update accounts set balance = balance + 1"));
        assert_non_null(c.pg); /* refused, and soon: the client did not wait in vain */
        if (pg_sqlstate(c.pg) != NULL) {
            assert_string_equal(pg_sqlstate(c.pg), "55000");
            b->refused = true;
        }
        b->recovered = b->refused && pg_sqlstate(c.pg) == NULL;
    }
    pg_close(c.pg);
    buf_deinit(&c.sql);
}

static bool has_recovered(void *arg)
{
    return ((struct step_back *)arg)->recovered;
}

static void clock_set_back(void **state)
{
    struct step_back b = {.w = {.load = {.sim = sim_new(1, NULL)}}};

    (void)state;
    skip_refresh = skip_digest = force_conflicts = false;
    b.w.server = sim_add_node(b.w.load.sim, "db", server_main, &b.w);
    b.w.machine = sim_add_node(b.w.load.sim, "clients", step_back_main, &b);
    assert_int_equal(sim_run_until(b.w.load.sim, has_recovered, &b, 4 * (uint64_t)SECOND_US),
                     SIM_DONE);
    sim_free(b.w.load.sim);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("every history satisfies its isolation level, through crashes and faults", seeds),
        T("the same seed is the same run", same_seed),
        T("planted bugs are noticed", planted),
        T("while the wall clock is set back statements are refused, then run again",
          clock_set_back),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
