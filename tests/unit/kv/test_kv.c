/* Transactions on remote keys: directed cases on three nodes with fake replication. The list-append
 * and bank workloads of tests/sim find the cases that nobody thought of. */
#include "tests/common/lease_world.h"
#include "kv/switches.h"
#include "tests/unit/kv/kv_scenario.h"

/* More than one message holds: k0 to k1999. */
static void lock_many(struct order *o)
{
    for (int i = 0; i < 2000; i++) {
        snprintf(o->text, sizeof o->text, "k%d", i);
        assert_st_ok(txn_lock(o->txn, slice_cstr(o->text), LOCK_SHARE, LOCK_WAIT, NULL));
    }
}

/* Within the running statement. */
static void get(struct order *o)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(o->n->env), NULL);
    slice                       value;
    bool                        found;

    end(o, txn_get(o->txn, slice_cstr(o->key), a, &value, &found));
}

static void increment(struct order *o)
{
    end(o, txn_system_increment(o->n->txns, slice_cstr(o->key), 1, &o->number));
}

/* ---- the cases ---- */

static void across_ranges(void **state)
{
    static const char *const bounds[] = {"c", "d", "e"};
    struct scenario          s;

    (void)state;
    scenario_open(&s, bounds, ARRAY_LEN(bounds));
    lease_world_move(&s.w, 1, 2);
    sim_run_us(s.sim, 20 * MS);
    for (size_t node = 1; node <= NODES; node++) {
        struct order o = {.n = &s.w.nodes[node]};
        char         value[2] = {(char)('0' + node)};

        assert_int_equal(run(&s, &o, begin, NULL, NULL), ST_SUCCESS);
        assert_int_equal(run(&s, &o, put, "b", value), ST_SUCCESS);
        assert_int_equal(run(&s, &o, put, "c", value), ST_SUCCESS);
        assert_int_equal(run(&s, &o, put, "f", value), ST_SUCCESS);
        assert_int_equal(run(&s, &o, commit, NULL, NULL), ST_SUCCESS);
        for (size_t reader = 1; reader <= NODES; reader++) {
            struct order r = {.n = &s.w.nodes[reader]};
            char         expected[32];

            assert_int_equal(run(&s, &r, scan, NULL, NULL), ST_SUCCESS);
            snprintf(expected, sizeof expected, "b=%s c=%s f=%s ", value, value, value);
            assert_string_equal(r.text, expected);
            r.number = 1;
            assert_int_equal(run(&s, &r, scan, NULL, NULL), ST_SUCCESS);
            snprintf(expected, sizeof expected, "f=%s c=%s b=%s ", value, value, value);
            assert_string_equal(r.text, expected);
        }
    }
    scenario_close(&s);
}

static void locks_of_the_dead(void **state)
{
    struct scenario s;
    struct order    dead, next;

    (void)state;
    scenario_open(&s, NULL, 0);
    dead = (struct order){.n = &s.w.nodes[3]};
    next = (struct order){.n = &s.w.nodes[2]};
    assert_int_equal(run(&s, &dead, begin, NULL, NULL), ST_SUCCESS);
    assert_int_equal(run(&s, &dead, put, "k", "1"), ST_SUCCESS);
    assert_int_equal(run(&s, &next, begin, NULL, NULL), ST_SUCCESS);
    next.fn = put;
    next.key = "k";
    next.value = "2";
    start(&next);
    sim_run_us(s.sim, SECOND_US);
    assert_false(next.done);
    lease_world_crash(&s.w, 3);
    finish(&s, &next, 10 * (uint64_t)SECOND_US);
    assert_int_equal(next.code, ST_SUCCESS);
    assert_int_equal(run(&s, &next, commit, NULL, NULL), ST_SUCCESS);
    scenario_close(&s);
}

static void moved_locks(void **state)
{
    static const char *const bounds[] = {"k2", "k3", "k4", "k5", "k6"};
    struct scenario          s;

    (void)state;
    scenario_open(&s, bounds, ARRAY_LEN(bounds));
    for (size_t node = 1; node <= NODES; node++) {
        struct order o = {.n = &s.w.nodes[node]};

        assert_int_equal(run(&s, &o, begin, NULL, NULL), ST_SUCCESS);
        assert_int_equal(run(&s, &o, put, "k", "1"), ST_SUCCESS);
        assert_int_equal(run(&s, &o, lock_many, NULL, NULL), ST_SUCCESS);
        sim_run_us(s.sim, 5 * SECOND_US);
        for (size_t to = 2; to > 0; to--) {
            lease_world_move(&s.w, 0, to);
            assert_false(is_free(&s, to, "k"));
            assert_false(is_free(&s, 3, "k1999"));
        }
        assert_int_equal(run(&s, &o, commit, NULL, NULL), ST_SUCCESS);
    }
    scenario_close(&s);
}

static void commit_during_failover(void **state)
{
    static const char *const bounds[] = {"m"};

    (void)state;
    for (size_t node = 2; node <= NODES; node++) {
        struct scenario s;
        struct order    o;

        scenario_open(&s, bounds, 1);
        lease_world_move(&s.w, 1, 2);
        hold(&s, &o, node, "k");
        assert_int_equal(run(&s, &o, put, "z", "1"), ST_SUCCESS);
        lease_world_crash(&s.w, 1);
        sim_run_us(s.sim, 20 * MS);
        o.fn = commit;
        start(&o);
        sim_run_us(s.sim, 200 * MS);
        assert_false(o.done);
        lease_world_move(&s.w, 0, 2);
        finish(&s, &o, SECOND_US);
        assert_int_equal(o.code, ST_SUCCESS);
        scenario_close(&s);
    }
}

static void missed_lease(void **state)
{
    struct scenario s;
    struct order    o;

    (void)state;
    scenario_open(&s, NULL, 0);
    hold(&s, &o, 3, "k");
    sim_link_cut(s.w.nodes[2].machine, o.n->machine, true);
    lease_world_move(&s.w, 0, 2);
    assert_true(is_free(&s, 2, "k"));
    lease_world_move(&s.w, 0, 1);
    sim_run_us(s.sim, 50 * MS);
    assert_int_equal(run(&s, &o, commit, NULL, NULL), ST_SERIALIZATION);
    scenario_close(&s);
}

static void released_before_the_move(void **state)
{
    struct scenario s;
    struct order    o;

    (void)state;
    scenario_open(&s, NULL, 0);
    hold(&s, &o, 3, "k");
    sim_link_cut(o.n->machine, s.w.nodes[1].machine, true);
    sim_run_us(s.sim, 3 * SECOND_US);
    assert_true(is_free(&s, 1, "k"));
    lease_world_move(&s.w, 0, 2);
    sim_run_us(s.sim, 50 * MS);
    assert_int_equal(run(&s, &o, commit, NULL, NULL), ST_SERIALIZATION);
    scenario_close(&s);
}

static void absence_needs_locks(void **state)
{
    struct scenario s;
    struct order    o;

    (void)state;
    scenario_open(&s, NULL, 0);
    hold(&s, &o, 3, "\4table"); /* a system key */
    assert_int_equal(run(&s, &o, get, "row", NULL), ST_SUCCESS);
    sim_pause(o.n->machine, 3 * SECOND_US);
    sim_run_us(s.sim, 3 * SECOND_US);
    assert_int_equal(run(&s, &o, get, "row", NULL), ST_SERIALIZATION);
    scenario_close(&s);
}

static void violate(struct order *o)
{
    end(o, txn_confirm_error(o->txn, status_new(ST_UNIQUE_VIOLATION, "duplicate key")));
}

static void meet_taken_name(struct order *o)
{
    end(o, txn_confirm_error(o->txn, status_new(ST_DUPLICATE_TABLE, "relation already exists")));
}

static void error_needs_locks(void (*fail)(struct order *), enum status_code code)
{
    struct scenario s;
    struct order    o;

    scenario_open(&s, NULL, 0);
    hold(&s, &o, 3, "row");
    assert_int_equal(run(&s, &o, fail, NULL, NULL), code);
    sim_pause(o.n->machine, 3 * SECOND_US);
    sim_run_us(s.sim, 3 * SECOND_US);
    assert_int_equal(run(&s, &o, fail, NULL, NULL), ST_SERIALIZATION);
    assert_int_equal(run(&s, &o, get, "row", NULL), ST_SERIALIZATION); /* and again */
    scenario_close(&s);
}

static void violation_needs_locks(void **state)
{
    (void)state;
    error_needs_locks(violate, ST_UNIQUE_VIOLATION);
    error_needs_locks(meet_taken_name, ST_DUPLICATE_TABLE);
}

/* As two steps of a job. The last part of the first is still prepared when the second reads it. */
static void read_own_storage(struct order *o)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(o->n->env), NULL);
    slice                       value;
    bool                        found;

    begin(o);
    assert_st_ok(txn_put(o->txn, SLICE_LIT("a"), SLICE_LIT("checkpoint")));
    assert_st_ok(txn_put(o->txn, SLICE_LIT("x"), SLICE_LIT("entry")));
    commit(o);
    begin(o);
    assert_st_ok(txn_mark_private(o->txn, SLICE_LIT("m"), SLICE_LIT("z")));
    assert_st_ok(txn_get(o->txn, SLICE_LIT("x"), a, &value, &found));
    assert_true(found);
    commit(o);
}

static void private_reads_wait(void **state)
{
    static const char *const bounds[] = {"m"};
    struct scenario          s;
    struct order             o;

    (void)state;
    scenario_open(&s, bounds, ARRAY_LEN(bounds));
    o = (struct order){.n = &s.w.nodes[1]};
    assert_int_equal(run(&s, &o, read_own_storage, NULL, NULL), ST_SUCCESS);
    scenario_close(&s);
}

/* How long it takes until one of two transactions that wait for each other is told. */
static uint64_t deadlock_us(struct scenario *s)
{
    struct order a = {.n = &s->w.nodes[1], .value = "a"}, b = {.n = &s->w.nodes[3], .value = "b"};
    uint64_t     began_us, took_us;

    assert_int_equal(run(s, &a, begin, NULL, NULL), ST_SUCCESS);
    assert_int_equal(run(s, &b, begin, NULL, NULL), ST_SUCCESS);
    assert_int_equal(run(s, &a, put, "here", "a"), ST_SUCCESS);
    assert_int_equal(run(s, &b, put, "there", "b"), ST_SUCCESS);
    a.key = "there";
    b.key = "here";
    began_us = sim_now_us(s->sim);
    start(&a);
    start(&b);
    finish(s, &b, 5 * (uint64_t)SECOND_US);
    finish(s, &a, 5 * (uint64_t)SECOND_US);
    took_us = sim_now_us(s->sim) - began_us;
    assert_int_equal(MIN(a.code, b.code), ST_SUCCESS);
    assert_int_equal(MAX(a.code, b.code), ST_DEADLOCK);
    assert_int_equal(run(s, a.code == ST_SUCCESS ? &a : &b, commit, NULL, NULL), ST_SUCCESS);
    return took_us;
}

/* Each of the two stores may be slow once. */
static void distributed_deadlock(void **state)
{
    static const char *const bounds[] = {"m"};
    struct scenario          s;
    int                      slow_count = 0;

    (void)state;
    scenario_open(&s, bounds, 1);
    lease_world_move(&s.w, 1, 2);
    sim_run_us(s.sim, 20 * MS);
    for (int i = 0; i < 20; i++)
        slow_count += deadlock_us(&s) > 50 * MS;
    assert_in_range(slow_count, 1, 2);
    scenario_close(&s);
}

static void put_and_commit(struct order *o)
{
    put(o);
    if (o->code == ST_SUCCESS)
        commit(o);
}

/* They begin last, so each would be the victim of a cycle that leads through the queue. */
static void deadlock_behind_queue(void **state)
{
    enum { QUEUED = 200 };
    static const char *const bounds[] = {"m"};
    struct scenario          s;
    struct order             o[2 + QUEUED];
    int                      victims = 0;

    (void)state;
    scenario_open(&s, bounds, 1);
    lease_world_move(&s.w, 1, 2);
    sim_run_us(s.sim, 20 * MS);
    for (size_t i = 0; i < ARRAY_LEN(o); i++) {
        o[i] = (struct order){.n = &s.w.nodes[1]};
        assert_int_equal(run(&s, &o[i], begin, NULL, NULL), ST_SUCCESS);
    }
    assert_int_equal(run(&s, &o[0], put, "here", "a"), ST_SUCCESS);
    assert_int_equal(run(&s, &o[1], put, "there", "b"), ST_SUCCESS);
    for (size_t i = ARRAY_LEN(o); i-- > 0;) {
        o[i].key = i == 0 ? "there" : "here";
        o[i].value = "v";
        o[i].fn = put_and_commit;
        start(&o[i]);
        sim_run_us(s.sim, MS);
    }
    for (size_t i = 0; i < ARRAY_LEN(o); i++) {
        finish(&s, &o[i], 5 * (uint64_t)SECOND_US);
        assert_true((i < 2 && o[i].code == ST_DEADLOCK) || o[i].code == ST_SUCCESS);
        victims += o[i].code == ST_DEADLOCK;
    }
    assert_int_equal(victims, 1);
    scenario_close(&s);
}

/* Waiting until the new leaseholder's commit history reaches back far enough would never end. */
static void forgotten_commit(void **state)
{
    struct scenario s;

    (void)state;
    scenario_open(&s, NULL, 0);
    s.w.bug = LEASE_BUG_DENIES;
    for (size_t node = 1; node <= NODES; node++) {
        for (int remembers = 0; remembers < 2; remembers++) {
            struct order o = {.n = &s.w.nodes[node]};

            s.w.memory_us = remembers ? 100 * MS : 0;
            assert_int_equal(run(&s, &o, begin, NULL, NULL), ST_SUCCESS);
            assert_int_equal(run(&s, &o, put, "k", "1"), ST_SUCCESS);
            o.fn = commit;
            s.w.lost_answers = 1;
            start(&o);
            sim_run_us(s.sim, 50 * MS);
            assert_int_equal(o.done, !remembers); /* the next attempt waits for the first's latch */
            s.w.lost_answers = 0;
            finish(&s, &o, 50 * MS);
            assert_int_equal(o.code, remembers ? ST_SUCCESS : ST_OUTCOME_UNKNOWN);
        }
    }
    scenario_close(&s);
}

static void time_of_a_remembered_commit(void **state)
{
    struct scenario s;

    (void)state;
    scenario_open(&s, NULL, 0);
    for (size_t node = 1; node <= NODES; node++) {
        for (uint32_t is_lost = 0; is_lost < 2; is_lost++) {
            struct order o = {.n = &s.w.nodes[node]};

            assert_int_equal(run(&s, &o, begin, NULL, NULL), ST_SUCCESS);
            assert_int_equal(run(&s, &o, put, "k", "1"), ST_SUCCESS);
            s.w.lost_answers = is_lost;
            assert_int_equal(run(&s, &o, commit, NULL, NULL), ST_SUCCESS);
            s.w.lost_answers = 0;
            assert_int_equal(hlc_logical(o.commit_ts) == HLC_LOGICAL_MAX, is_lost);
        }
    }
    scenario_close(&s);
}

/* The leaseholder has proposed a commit, and waits for its followers. Meanwhile it hears nothing of
 * the gateway for so long that it takes the transaction for dead. */
static void commit_of_a_silent_gateway(void **state)
{
    struct scenario s;

    (void)state;
    scenario_open(&s, NULL, 0);
    struct order o = {.n = &s.w.nodes[3]};

    assert_int_equal(run(&s, &o, begin, NULL, NULL), ST_SUCCESS);
    assert_int_equal(run(&s, &o, put, "k", "1"), ST_SUCCESS);
    s.w.quorum_us = 9 * (uint64_t)SECOND_US;
    o.fn = commit;
    start(&o);
    sim_run_us(s.sim, 100 * MS);
    sim_isolate(o.n->machine, true);
    sim_run_us(s.sim, 3 * (uint64_t)SECOND_US);
    sim_isolate(o.n->machine, false);
    finish(&s, &o, 10 * (uint64_t)SECOND_US);
    assert_int_equal(o.code, ST_SUCCESS);
    scenario_close(&s);
}

/* The coordinator stands still from when the decision is made, and does not get the answer. The
 * stores tidy up meanwhile. */
static enum status_code commit_with_a_pause(bool in_parallel, uint32_t bugs, uint64_t pause_us)
{
    static const char *const bounds[] = {"m"};
    struct scenario          s;
    struct order             o = {.fn = commit};
    size_t                   before;

    scenario_open_with(&s, bounds, 1, bugs);
    lease_world_move(&s.w, 1, 2);
    sim_run_us(s.sim, 20 * MS);
    o.n = &s.w.nodes[3];
    kv_set_switches(o.n->kv, (struct kv_switches){.no_parallel_commits = !in_parallel});
    assert_int_equal(run(&s, &o, begin, NULL, NULL), ST_SUCCESS);
    assert_int_equal(run(&s, &o, put, "a", "1"), ST_SUCCESS);
    assert_int_equal(run(&s, &o, put, "z", "1"), ST_SUCCESS);
    before = s.w.log_size;
    o.fn = commit;
    start(&o);
    while (s.w.log_size < before + 2 && !o.done) /* both parts */
        sim_run_us(s.sim, 10);
    sim_reset_conns(s.w.nodes[1].machine, o.n->machine);
    sim_pause(o.n->machine, pause_us);
    finish(&s, &o, pause_us + 10 * (uint64_t)SECOND_US);
    scenario_close(&s);
    return o.code;
}

static void late_question(void **state)
{
    (void)state;
    for (int in_parallel = 0; in_parallel <= 1; in_parallel++) {
        assert_int_equal(commit_with_a_pause(in_parallel, 0, 10 * (uint64_t)SECOND_US), ST_SUCCESS);
        assert_int_equal(commit_with_a_pause(in_parallel, 0, 100 * (uint64_t)SECOND_US),
                         ST_OUTCOME_UNKNOWN);
    }
#ifdef LINERA_DEBUG
    assert_int_equal(commit_with_a_pause(true, STAGE_BUG_NO_PROBE, 10 * (uint64_t)SECOND_US),
                     ST_SERIALIZATION);
#endif
}

static void close_node(struct order *o)
{
    txn_system_free(o->n->txns);
    kv_close(o->n->kv);
}

static bool has_first_lease(void *node)
{
    return ((struct lease_node *)node)->begun[0] != 0;
}

/* Node 2 stops when it has just got the lease. Its successor takes only locks of that lease. */
static void stop_with_a_new_lease(void **state)
{
    struct scenario s;
    struct order    o, stop;

    (void)state;
    scenario_open(&s, NULL, 0);
    stop = (struct order){.n = &s.w.nodes[2]};
    hold(&s, &o, 3, "k");
    lease_world_move(&s.w, 0, 2);
    assert_int_equal(sim_run_until(s.sim, has_first_lease, stop.n, SECOND_US), SIM_DONE);
    (void)run(&s, &stop, close_node, NULL, NULL);
    lease_world_crash(&s.w, 2);
    lease_world_move(&s.w, 0, 1);
    sim_run_us(s.sim, 500 * MS);
    assert_false(is_free(&s, 1, "k"));
    assert_int_equal(run(&s, &o, commit, NULL, NULL), ST_SUCCESS);
    scenario_close(&s);
}

static void counters(void **state)
{
    struct scenario s;

    (void)state;
    scenario_open(&s, NULL, 0);
    for (int i = 0; i < 9; i++) {
        struct order o = {.n = &s.w.nodes[1 + i % NODES]};

        assert_int_equal(run(&s, &o, increment, "counter", NULL), ST_SUCCESS);
        assert_int_equal(o.number, i + 1);
        if (i == 4)
            lease_world_move(&s.w, 0, 2);
    }
    scenario_close(&s);
}

static void nobody_leads(void **state)
{
    struct scenario s;

    (void)state;
    scenario_open(&s, NULL, 0);
    lease_world_crash(&s.w, 1);
    for (size_t node = 2; node <= NODES; node++) {
        struct order o = {.n = &s.w.nodes[node]};

        assert_int_equal(run(&s, &o, scan, NULL, NULL), ST_CONNECTION_FAILURE);
    }
    /* A waiting request continues as soon as there is a leader. */
    struct order late = {.n = &s.w.nodes[3], .fn = scan};

    start(&late);
    sim_run_us(s.sim, 5 * (uint64_t)SECOND_US);
    assert_false(late.done);
    lease_world_move(&s.w, 0, 2);
    finish(&s, &late, 200 * MS);
    assert_int_equal(late.code, ST_SUCCESS);
    scenario_close(&s);
}

static void count_call(void *ctx, slice key)
{
    (void)key;
    ++*(int *)ctx;
}

static void system_writes(void **state)
{
    struct scenario s;
    int             calls[NODES + 1] = {0};

    (void)state;
    scenario_open(&s, NULL, 0);
    for (size_t node = 1; node <= NODES; node++)
        txn_system_on_system_write(s.w.nodes[node].txns, count_call, &calls[node]);
    for (size_t node = 1; node <= NODES; node++) {
        struct order o = {.n = &s.w.nodes[node]};
        int          before[NODES + 1];

        memcpy(before, calls, sizeof before);
        assert_int_equal(run(&s, &o, begin, NULL, NULL), ST_SUCCESS);
        assert_int_equal(run(&s, &o, put, "\x05table", "1"), ST_SUCCESS);
        assert_int_equal(run(&s, &o, commit, NULL, NULL), ST_SUCCESS);
        sim_run_us(s.sim, 20 * MS);
        assert_memory_equal(before, calls, sizeof before);
        assert_int_equal(run(&s, &o, begin, NULL, NULL), ST_SUCCESS);
        assert_int_equal(run(&s, &o, put, "\x04system", "1"), ST_SUCCESS);
        assert_int_equal(run(&s, &o, commit, NULL, NULL), ST_SUCCESS);
        sim_run_us(s.sim, 20 * MS);
        /* The other stores, and this one if its own transactions did not write here. */
        assert_true(calls[1] == before[1] + (node != 1));
        assert_true(calls[2] == before[2] + 1);
    }
    lease_world_move(&s.w, 0, 2);
    sim_run_us(s.sim, 20 * MS);
    assert_int_equal(calls[2], NODES + 1);
    scenario_close(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a transaction writes to all ranges or none, and scans join them without a gap",
          across_ranges),
        T("the locks of a dead node are released", locks_of_the_dead),
        T("locks follow their lease, from and to their own gateway too", moved_locks),
        T("a commit waits until its locks have reached the next leaseholder",
          commit_during_failover),
        T("a lock that one lease has missed does not return with the next", missed_lease),
        T("a lock that was released for silence does not return with the next lease",
          released_before_the_move),
        T("a read that finds nothing fails if the transaction has lost a table lock",
          absence_needs_locks),
        T("a violated constraint or a taken name is reported only if the locks have held",
          violation_needs_locks),
        T("a read of private storage sees a commit whose parts are still prepared",
          private_reads_wait),
        T("a lost commit is unknown at once if it began before the leaseholder's memory, else "
          "certain",
          forgotten_commit),
        T("the time of a commit whose answer was lost is marked as a bound",
          time_of_a_remembered_commit),
        T("a commit under way is not denied, though its gateway was taken for dead",
          commit_of_a_silent_gateway),
        T("a late query for a decision is not told that there was none", late_question),
        T("a node that stops right after it got a lease passes the locks on",
          stop_with_a_new_lease),
        T("transactions that only queue for a row neither hide its deadlock nor are its victims",
          deadlock_behind_queue),
        T("a deadlock across two stores aborts one transaction, and is found sooner the next time",
          distributed_deadlock),
        T("counters keep counting wherever the lease is", counters),
        T("without a leaseholder a request fails eventually, but not early", nobody_leads),
        T("stores hear of others' writes to system keys, and of no others", system_writes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
