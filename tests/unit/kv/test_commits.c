/* Parallel commits and durable latches: directed cases on three nodes with fake replication. */
#include "kv/gateway/gateway.h"
#include "kv/store/eval/eval_internal.h"
#include "tests/common/lease_world.h"
#include "kv/store/durable/span_latch.h"
#include "kv/store/durable/stage.h"
#include "kv/knobs.h"
#include "kv/switches.h"
#include "range/keys.h"
#include "tests/unit/kv/kv_scenario.h"

/* ---- parallel commits ---- */

/* Write o->value to each key, one letter each, of o->key. A capital letter deletes its key. */
static void write_keys(struct order *o)
{
    begin(o);
    for (const char *k = o->key; *k != '\0'; k++) {
        char key = (char)(*k | 0x20);

        if (key == *k)
            assert_st_ok(txn_put(o->txn, slice_make(&key, 1), slice_cstr(o->value)));
        else
            assert_st_ok(txn_delete(o->txn, slice_make(&key, 1)));
    }
    commit(o);
}

static void put_without_lock(struct order *o)
{
    end(o, txn_write_covered(o->txn, slice_cstr(o->key), slice_cstr(o->value)));
}

static void assert_rows(struct scenario *s, size_t node, const char *forward, const char *reverse)
{
    struct order r = {.n = &s->w.nodes[node]};

    assert_int_equal(run(s, &r, scan, NULL, NULL), ST_SUCCESS);
    assert_string_equal(r.text, forward);
    r.number = 1;
    assert_int_equal(run(s, &r, scan, NULL, NULL), ST_SUCCESS);
    assert_string_equal(r.text, reverse);
}

/* Three ranges, of which node 2 leads the second. */
static void open_two_stores(struct scenario *s, uint32_t bugs)
{
    static const char *const bounds[] = {"h", "p"};

    scenario_open_with(s, bounds, ARRAY_LEN(bounds), bugs);
    lease_world_move(&s->w, 1, 2);
    sim_run_us(s->sim, 50 * MS);
}

static void one_round(void **state)
{
    enum { ROUND_US = 20 * MS, TXNS = 3 };

    (void)state;
    for (size_t node = 1; node <= NODES; node++) {
        struct scenario s = {0};
        struct order    o = {.n = &s.w.nodes[node]};
        uint64_t        from_us;
        size_t          before;

        open_two_stores(&s, 0);
        assert_rows(&s, node, "", ""); /* for the routes */
        s.w.quorum_us = ROUND_US;
        from_us = sim_now_us(s.sim);
        before = s.w.log_size;
        for (int i = 0; i < TXNS; i++)
            assert_int_equal(run(&s, &o, write_keys, "bkx", "1"), ST_SUCCESS);
        assert_true(sim_now_us(s.sim) - from_us < TXNS * ROUND_US * 3 / 2);
        assert_int_equal(s.w.log_size - before, TXNS * 3);
        sim_run_us(s.sim, 2 * SECOND_US);
        assert_false(eval_has_records(kv_evaluator(s.w.nodes[1].kv)));
        assert_false(eval_has_records(kv_evaluator(s.w.nodes[2].kv)));
        scenario_close(&s);
    }
}

static void scans_of_open_latches(void **state)
{
    struct scenario s = {0};
    struct order    o = {.n = &s.w.nodes[1]};
    size_t          before;

    (void)state;
    open_two_stores(&s, 0);
    assert_int_equal(run(&s, &o, write_keys, "bdfkxz", "1"), ST_SUCCESS);
    sim_run_us(s.sim, 2 * SECOND_US);
    assert_int_equal(run(&s, &o, write_keys, "acDfgKyZ", "2"), ST_SUCCESS);
    before = s.w.log_size;
    for (int pass = 0; pass < 2; pass++) {
        assert_rows(&s, 1, "a=2 b=1 c=2 f=2 g=2 x=1 y=2 ", "y=2 x=1 g=2 f=2 c=2 b=1 a=2 ");
        assert_true((s.w.log_size == before) == (pass == 0));
        sim_run_us(s.sim, 2 * SECOND_US);
    }
    scenario_close(&s);
}

/* Each takes the latches of its own store first. */
static void crossed_latches(void **state)
{
    struct scenario s = {0};
    struct order    o[2] = {{.n = &s.w.nodes[1]}, {.n = &s.w.nodes[2]}};

    (void)state;
    open_two_stores(&s, 0);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(run(&s, &o[i], begin, NULL, NULL), ST_SUCCESS);
        assert_int_equal(run(&s, &o[i], lock_at_once, i == 0 ? "m" : "c", NULL), ST_SUCCESS);
        assert_int_equal(run(&s, &o[i], put_without_lock, "b", "1"), ST_SUCCESS);
        assert_int_equal(run(&s, &o[i], put_without_lock, "k", "1"), ST_SUCCESS);
        o[i].fn = commit;
    }
    start(&o[0]);
    start(&o[1]);
    for (int i = 0; i < 2; i++) {
        finish(&s, &o[i], 50 * MS);
        assert_int_equal(o[i].code, ST_SUCCESS);
        assert_int_equal(stage_stats(kv_evaluator(o[i].n->kv))->busy, 1);
    }
    assert_rows(&s, 3, "b=1 k=1 ", "k=1 b=1 ");
    scenario_close(&s);
}

/* The commit waits for a latch, and loses its lock at the other store meanwhile. */
static enum status_code commit_behind_a_latch(uint32_t bugs)
{
    struct scenario s = {0};
    struct order    slow = {.n = &s.w.nodes[1], .fn = write_keys, .key = "b", .value = "1"}, o;

    open_two_stores(&s, bugs);
    hold(&s, &o, 1, "k");
    assert_int_equal(run(&s, &o, put_without_lock, "b", "2"), ST_SUCCESS);
    assert_int_equal(run(&s, &o, put_without_lock, "x", "2"), ST_SUCCESS);
    s.w.quorum_us = 5 * (uint64_t)SECOND_US;
    start(&slow);
    sim_run_us(s.sim, 10 * MS);
    s.w.quorum_us = 0;
    o.fn = commit;
    start(&o);
    sim_run_us(s.sim, 10 * MS);
    sim_link_cut(o.n->machine, s.w.nodes[2].machine, true);
    sim_run_us(s.sim, 3 * SECOND_US);
    assert_true(is_free(&s, 2, "k"));
    sim_heal(s.sim);
    finish(&s, &o, 20 * (uint64_t)SECOND_US);
    scenario_close(&s);
    return o.code;
}

static void locks_under_latches(void **state)
{
    (void)state;
    assert_int_equal(commit_behind_a_latch(0), ST_SERIALIZATION);
#ifdef LINERA_DEBUG
    assert_int_equal(commit_behind_a_latch(STAGE_BUG_NO_CONFIRM), ST_SUCCESS);
#endif
}

/* The gateway and the store of one part crash together, at each step of the commit. */
static void crashes_during_a_commit(void **state)
{
    int outcomes[2] = {0};

    (void)state;
    for (uint64_t after_us = 0; after_us < 3 * MS; after_us += 150) {
        struct scenario s = {0};
        struct order    o = {.n = &s.w.nodes[2]}, r = {.n = &s.w.nodes[3]};

        open_two_stores(&s, 0);
        assert_int_equal(run(&s, &o, begin, NULL, NULL), ST_SUCCESS);
        assert_int_equal(run(&s, &o, put, "b", "1"), ST_SUCCESS);
        assert_int_equal(run(&s, &o, put, "k", "1"), ST_SUCCESS);
        assert_int_equal(run(&s, &o, put, "x", "1"), ST_SUCCESS);
        o.fn = commit;
        start(&o);
        sim_run_us(s.sim, after_us);
        lease_world_crash(&s.w, 2);
        lease_world_move(&s.w, 1, 1);
        sim_run_us(s.sim, 5 * SECOND_US);
        assert_int_equal(run(&s, &r, scan, NULL, NULL), ST_SUCCESS);
        if (o.done || r.text[0] != '\0')
            assert_string_equal(r.text, "b=1 k=1 x=1 ");
        outcomes[r.text[0] != '\0']++;
        scenario_close(&s);
    }
    assert_true(outcomes[0] > 0 && outcomes[1] > 0);
}

/* The keys "<o->key>0000" and so on, o->number of them. */
static void put_many_without_lock(struct order *o)
{
    for (int i = 0; i < o->number; i++) {
        snprintf(o->text, sizeof o->text, "%s%04d", o->key, i);
        assert_st_ok(txn_write_covered(o->txn, slice_cstr(o->text), SLICE_LIT("1")));
    }
}

/* Commit one key among those of put_many_without_lock() and the key "<o->key>...", many times. */
static void write_again_and_again(struct order *o)
{
    for (int i = 0; i < 40; i++) {
        begin(o);
        snprintf(o->text, sizeof o->text, "b0700-%d", (int)o->number);
        assert_st_ok(txn_put(o->txn, slice_cstr(o->text), SLICE_LIT("1")));
        o->text[0] = o->key[0];
        assert_st_ok(txn_put(o->txn, slice_cstr(o->text), SLICE_LIT("1")));
        commit(o);
        assert_int_equal(o->code, ST_SUCCESS);
    }
}

/* The other keys of the small and of the large commits are in ranges of the same store, or not. */
static void span_among_small_writers(const char *small_key, const char *large_key)
{
    enum { ROUND_US = 5 * MS };
    struct scenario s = {0};
    struct order    small[8], large = {.n = &s.w.nodes[3], .number = 1500};

    open_two_stores(&s, 0);
    s.w.quorum_us = ROUND_US;
    assert_int_equal(run(&s, &large, begin, NULL, NULL), ST_SUCCESS);
    assert_int_equal(run(&s, &large, put_many_without_lock, "b", NULL), ST_SUCCESS);
    assert_int_equal(run(&s, &large, put, large_key, "1"), ST_SUCCESS);
    for (size_t i = 0; i < ARRAY_LEN(small); i++) {
        small[i] = (struct order){&s.w.nodes[1 + i % NODES], write_again_and_again, small_key,
                                  .number = (int64_t)i};
        start(&small[i]);
        sim_run_us(s.sim, 2 * MS);
    }
    large.fn = commit;
    start(&large);
    finish(&s, &large, 12 * ROUND_US);
    assert_int_equal(large.code, ST_SUCCESS);
    for (size_t i = 0; i < ARRAY_LEN(small); i++)
        finish(&s, &small[i], 80 * ROUND_US);
    scenario_close(&s);
}

static void spans_do_not_starve(void **state)
{
    (void)state;
    for (const char *small = "kx"; *small != '\0'; small++) {
        span_among_small_writers(small, "c");
        span_among_small_writers(small, "k");
        span_among_small_writers(small, "x");
    }
}

/* A transaction without locks at a store introduces itself there with its first key. */
static void commit_beside_a_lock(void **state)
{
    (void)state;
    for (int ranges = 1; ranges <= 2; ranges++) {
        struct scenario s = {0};
        struct order    holder, o = {.n = &s.w.nodes[3]};

        open_two_stores(&s, 0);
        hold(&s, &holder, 2, "b");
        assert_int_equal(run(&s, &o, begin, NULL, NULL), ST_SUCCESS);
        assert_int_equal(run(&s, &o, put_without_lock, "b", "1"), ST_SUCCESS);
        assert_int_equal(run(&s, &o, put_without_lock, ranges == 1 ? "c" : "k", "1"), ST_SUCCESS);
        o.fn = commit;
        start(&o);
        finish(&s, &o, 50 * MS);
        assert_int_equal(o.code, ST_SUCCESS);
        scenario_close(&s);
    }
}

/* Leases of the last range that end after ever more time slices of the fiber that reads the
 * records. */
static void have_short_leases(struct order *o)
{
    const struct replicator_events *events = o->n->events;
    struct lease_event              e = {.start = SLICE_LIT("p"), .range_id = 3, .term = 1};
    struct evaluator               *evaluator = kv_evaluator(o->n->kv);

    assert_true(eval_has_records(evaluator));
    /* The replicator must deny the lease too, or the recovery of a record could still probe here. */
    o->n->w->ranges[e.range_id - 1].leader = 0;
    events->lease_ends(events->ctx, &e);
    for (int turns = 0; turns < 8; turns++) {
        events->lease_begins(events->ctx, &e);
        for (int i = 0; i < turns; i++)
            env_yield(o->n->env);
        events->lease_ends(events->ctx, &e);
        assert_st_ok(env_sleep_us(o->n->env, MS));
        assert_false(eval_has_records(evaluator));
    }
}

static void lease_ends_while_restoring(void **state)
{
    (void)state;
    for (size_t in_parallel = 0; in_parallel <= 1; in_parallel++) {
        struct scenario s = {0};
        struct order    o = {.n = &s.w.nodes[3], .number = 10000}, store = {.n = &s.w.nodes[1]};
        size_t          before;

        open_two_stores(&s, 0);
        kv_set_switches(o.n->kv, (struct kv_switches){.no_parallel_commits = !in_parallel});
        assert_int_equal(run(&s, &o, begin, NULL, NULL), ST_SUCCESS);
        assert_int_equal(run(&s, &o, put, "k", "1"), ST_SUCCESS);
        assert_int_equal(run(&s, &o, put, "x", "1"), ST_SUCCESS);
        assert_int_equal(run(&s, &o, put_many_without_lock, "x", NULL), ST_SUCCESS);
        s.w.quorum_us = 50 * MS;
        before = s.w.proposed_count;
        o.fn = commit;
        start(&o);
        while (s.w.proposed_count < before + 1 + in_parallel) /* the last part, or both */
            sim_run_us(s.sim, 100);
        lease_world_crash(&s.w, 3);
        lease_world_crash(&s.w, 2);
        sim_run_us(s.sim, 100 * MS);
        assert_int_equal(run(&s, &store, have_short_leases, NULL, NULL), ST_SUCCESS);
        scenario_close(&s);
    }
}

/* ---- durable latches ---- */

/* The forms of the records, before and after some point of a test. */
enum forms { FORMS_OLD, FORMS_OLD_THEN_NEW, FORMS_NEW, FORMS_COUNT };

/* The records of that kind in the log that have the old form, or the other. */
static size_t count_records(const struct scenario *s, enum durable_latch_kind kind, bool is_old)
{
    size_t count = 0;

    for (size_t i = 0; i < s->w.log_size; i++) {
        slice           ops = slice_make(s->w.log[i]->bytes, s->w.log[i]->size);
        struct batch_op op;

        while (batch_take_op(&ops, &op))
            count += op.kind == BATCH_PUT_META && key_take_local(&op.key) &&
                     op.key.data[0] == (char)kind && (op.value.data[0] > COMMIT_MARK) == is_old;
    }
    return count;
}

/* After `step` proposals of a commit in three ranges, the lease of range `loss` moves, or the
 * coordinator crashes (3), or the coordinator and all leases go (4). Returns whether it
 * committed. */
static bool commit_with_a_loss(bool in_parallel, enum forms forms, size_t step, size_t loss)
{
    struct scenario s = {0};
    struct order    o = {.n = &s.w.nodes[3], .fn = write_keys, .key = "bkx", .value = "1"};
    struct order    r = {.n = &s.w.nodes[1]};
    size_t          before;

    open_two_stores(&s, 0);
    s.w.writes_old_records = forms != FORMS_NEW;
    kv_set_switches(o.n->kv, (struct kv_switches){.no_parallel_commits = !in_parallel});
    s.w.quorum_us = 5 * MS;
    before = s.w.proposed_count;
    start(&o);
    for (int turns = 0; s.w.proposed_count < before + step && turns < 1000; turns++)
        sim_run_us(s.sim, 100);
    s.w.writes_old_records = forms == FORMS_OLD;
    if (loss >= 3)
        lease_world_crash(&s.w, 3);
    for (size_t range = 0; range < 3; range++) {
        if (loss == range || loss == 4)
            lease_world_move(&s.w, range, range == 1 ? 1 : 2);
    }
    sim_run_us(s.sim, 6 * SECOND_US);
    for (size_t node = 1; node < NODES; node++) {
        durable_latch_check(kv_evaluator(s.w.nodes[node].kv));
        assert_true(list_empty(&kv_evaluator(s.w.nodes[node].kv)->latches.held));
    }
    assert_int_equal(run(&s, &r, scan, NULL, NULL), ST_SUCCESS);
    assert_string_equal(r.text, r.text[0] != '\0' ? "b=1 k=1 x=1 " : "");
    if (loss < 3) {
        assert_true(o.done);
        assert_int_equal(o.code, r.text[0] != '\0' ? ST_SUCCESS : ST_SERIALIZATION);
    }
    if (forms != FORMS_OLD_THEN_NEW)
        assert_int_equal(count_records(&s, DURABLE_PREPARED, forms == FORMS_NEW), 0);
    if (!in_parallel && step >= 2)
        assert_true(count_records(&s, DURABLE_PREPARED, forms != FORMS_NEW) > 0);
    scenario_close(&s);
    return r.text[0] != '\0';
}

static void losses_at_each_step(void **state)
{
    enum { STEPS = 5, LOSSES = 5 }; /* two parts, the decision, and the parts again */

    (void)state;
    for (int in_parallel = 0; in_parallel <= 1; in_parallel++) {
        for (enum forms forms = 0; forms < FORMS_COUNT; forms++) {
            for (size_t i = 0; i < STEPS * LOSSES; i++) {
                size_t step = 1 + i / LOSSES;
                bool   has_committed = commit_with_a_loss(in_parallel, forms, step, i % LOSSES);

                assert_true(has_committed || in_parallel || step <= 3);
            }
        }
    }
}

/* Writes "x0000" and so on, of 16 KiB each. */
static void put_large_rows(struct order *o)
{
    static const char value[16 << 10];

    for (int i = 0; i < o->number; i++) {
        snprintf(o->text, sizeof o->text, "x%04d", i);
        assert_st_ok(txn_put(o->txn, slice_cstr(o->text), slice_make(value, sizeof value)));
    }
}

static void clear_span(struct order *o)
{
    end(o, txn_delete_range(o->txn, slice_cstr(o->key), slice_cstr(o->value)));
}

static void count_rows(struct order *o)
{
    struct txn_scan    scan = {.start = slice_cstr(o->key), .end = slice_cstr(o->value)};
    struct txn_cursor *c;
    slice              key, value;
    status             st;

    assert_st_ok(txn_begin(o->n->txns, NULL, &o->txn));
    assert_st_ok(txn_scan_open(o->txn, &scan, &c));
    for (o->number = 0; st_ok(st = txn_cursor_next(c, &key, &value));)
        o->number++;
    txn_cursor_close(c);
    end(o, st == STATUS_NO_DATA ? STATUS_OK : st);
    txn_free(o->txn);
}

/* The commit takes longer than recovery waits for a small one. Node 3 also clears the span of the
 * rows, with an old row in its first part and one in its last. */
static void large_parts(void **state)
{
    enum { ROWS = 700, ROUND_US = 600 * MS };

    (void)state;
    for (size_t node = 1; node <= NODES; node += 2) {
        struct scenario s = {0};
        struct order    o = {.n = &s.w.nodes[node], .number = ROWS};
        size_t          rows = 0;

        open_two_stores(&s, 0);
        if (node == 3)
            assert_int_equal(run(&s, &o, write_keys, "wy", "0"), ST_SUCCESS);
        assert_int_equal(run(&s, &o, begin, NULL, NULL), ST_SUCCESS);
        assert_int_equal(run(&s, &o, put, "b", "1"), ST_SUCCESS);
        if (node == 3)
            assert_int_equal(run(&s, &o, clear_span, "w", "z"), ST_SUCCESS);
        assert_int_equal(run(&s, &o, put_large_rows, NULL, NULL), ST_SUCCESS);
        s.w.quorum_us = ROUND_US;
        o.fn = commit;
        start(&o);
        sim_run_us(s.sim, 20 * ROUND_US);
        assert_true(o.done);
        assert_int_equal(o.code, ST_SUCCESS);
        for (size_t i = 0; i < s.w.log_size; i++) {
            slice           ops = slice_make(s.w.log[i]->bytes, s.w.log[i]->size);
            struct batch_op op;

            while (batch_take_op(&ops, &op)) {
                assert_in_range(op.value.size, 0, KNOB(PREPARED_PART_SIZE) + (32 << 10));
                rows += op.kind == BATCH_PUT && op.key.data[0] == 'x';
            }
        }
        assert_int_equal(rows, ROWS);
        s.w.quorum_us = 0;
        assert_int_equal(run(&s, &o, count_rows, "w", "z"), ST_SUCCESS);
        assert_int_equal(o.number, ROWS);
        scenario_close(&s);
    }
}

enum { PREPARED_TXN = 6 };

static void prepare_key(struct order *o)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(o->n->env), NULL);
    struct engine_batch         batch;
    struct latch                latch;
    struct local_prepare p = {.txn_id = PREPARED_TXN, .latch = &latch, .anchor = SLICE_LIT("a")};
    bool                 moved;

    engine_batch_init(&batch, env_heap(o->n->env));
    assert_st_ok(engine_batch_put(&batch, slice_cstr(o->key), 0, SLICE_LIT("1")));
    p.batch = engine_batch_encoded(&batch);
    assert_st_ok(batch_latch(o->n->env, p.batch, a, &latch));
    end(o, local_prepare(o->n->kv->store, &p, &moved));
    assert_false(moved);
    engine_batch_deinit(&batch);
}

/* Commit the parts in [key, value). */
static void resolve_keys(struct order *o)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(o->n->env), NULL);
    slice  name = span_name(a, (struct kv_span){slice_cstr(o->key), slice_cstr(o->value)});
    hlc_ts ts;

    assert_st_ok(hlc_now(o->n->kv->options.clock, &ts));
    end(o, gateway_resolve(o->n->kv, PREPARED_TXN, ts, &name, 1));
}

/* The ranges are others than those of the names, as after splits and merges. */
static void parts_in_a_span(void **state)
{
    static const char *const bounds[] = {"g", "m"};
    struct scenario          s = {0};
    struct order             first = {.n = &s.w.nodes[1]}, second = {.n = &s.w.nodes[2]};

    (void)state;
    scenario_open(&s, bounds, ARRAY_LEN(bounds));
    lease_world_move(&s.w, 2, 2);
    sim_run_us(s.sim, 20 * MS);
    assert_int_equal(run(&s, &first, prepare_key, "d", NULL), ST_SUCCESS);
    assert_int_equal(run(&s, &second, prepare_key, "n", NULL), ST_SUCCESS);
    assert_int_equal(run(&s, &second, prepare_key, "p", NULL), ST_SUCCESS);
    assert_int_equal(run(&s, &second, prepare_key, "x", NULL), ST_SUCCESS);
    lease_world_move(&s.w, 0, 2);
    lease_world_move(&s.w, 2, 1);
    assert_int_equal(run(&s, &second, resolve_keys, "b", "x"), ST_SUCCESS);
    assert_true(list_empty(&kv_evaluator(second.n->kv)->durable.all));
    assert_null(durable_latch_find(kv_evaluator(first.n->kv), DURABLE_PREPARED, PREPARED_TXN,
                                   SLICE_LIT("p")));
    assert_non_null(durable_latch_find(kv_evaluator(first.n->kv), DURABLE_PREPARED, PREPARED_TXN,
                                       SLICE_LIT("x")));
    assert_int_equal(run(&s, &second, resolve_keys, "q", ""), ST_SUCCESS);
    assert_int_equal(run(&s, &first, scan, NULL, NULL), ST_SUCCESS);
    assert_string_equal(first.text, "d=1 n=1 p=1 x=1 ");
    scenario_close(&s);
}

enum { LATCHED_TXN = 7 };

static struct range_lease lease_at(struct order *o, slice key)
{
    struct range_lease lease;
    uint64_t           leader;

    assert_int_equal(replicator_find(&o->n->replicator, key, &lease, &leader), RANGE_HERE);
    return lease;
}

static void acquire_span(struct order *o)
{
    struct kv_span     span = {slice_cstr(o->key), slice_cstr(o->value)};
    struct range_lease lease = lease_at(o, span.start);
    hlc_ts             ts = 0;

    end(o, span_latch_acquire(kv_evaluator(o->n->kv), &lease, LATCHED_TXN, span, SLICE_EMPTY, &ts));
    o->number = (int64_t)ts;
}

static void release_span(struct order *o)
{
    struct kv_span     span = {slice_cstr(o->key), slice_cstr(o->value)};
    struct range_lease lease = lease_at(o, span.start);

    end(o, span_latch_release(kv_evaluator(o->n->kv), &lease, LATCHED_TXN, span, 0));
}

/* Move the first lease. Its new holder must have exactly the span latch from `start` to "g"; NULL:
 * none. */
static void pass_span_latch(struct scenario *s, struct order *o, const char *start)
{
    const struct evaluator *from = kv_evaluator(o->n->kv);
    struct evaluator       *to;
    struct kv_span          span;

    o->n = &s->w.nodes[3 - o->n->id];
    to = kv_evaluator(o->n->kv);
    lease_world_move(&s->w, 0, o->n->id);
    sim_run_us(s->sim, 100 * MS);
    durable_latch_check(to);
    assert_int_equal(from->durable.span_latch_count, 0);
    assert_int_equal(to->durable.span_latch_count, start != NULL);
    assert_int_equal(durable_latch_may_split(to, SLICE_LIT("f")), start == NULL);
    if (start == NULL)
        return;
    assert_true(
        span_latch_find(to, LATCHED_TXN, (struct kv_span){SLICE_LIT("a"), SLICE_LIT("h")}, &span));
    assert_true(slice_eq(span.start, slice_cstr(start)) && slice_eq(span.end, SLICE_LIT("g")));
    assert_int_equal(CONTAINER_OF(to->latches.held.next, struct latch, link)->ts, o->number);
    assert_true(durable_latch_may_split(to, span.start) && durable_latch_may_split(to, span.end));
}

static void span_latches_follow_leases(void **state)
{
    (void)state;
    for (enum forms forms = 0; forms < FORMS_COUNT; forms++) {
        struct scenario s = {0};
        struct order    o = {.n = &s.w.nodes[1]};

        open_two_stores(&s, 0);
        s.w.writes_old_records = forms != FORMS_NEW;
        assert_int_equal(run(&s, &o, acquire_span, "b", "g"), ST_SUCCESS);
        s.w.writes_old_records = forms == FORMS_OLD;
        pass_span_latch(&s, &o, "b");
        assert_int_equal(run(&s, &o, release_span, "b", "d"), ST_SUCCESS);
        pass_span_latch(&s, &o, "d");
        assert_int_equal(run(&s, &o, release_span, "d", "g"), ST_SUCCESS);
        pass_span_latch(&s, &o, NULL);
        assert_int_equal(count_records(&s, DURABLE_SPAN, true), 2 - forms);
        assert_int_equal(count_records(&s, DURABLE_SPAN, false), forms);
        scenario_close(&s);
    }
}

/* As on full disks: the decision is still in the log when the coordinator asks what became of
 * it. */
static void abandoned_decision(void **state)
{
    struct scenario s = {0};
    struct order    o = {.n = &s.w.nodes[3]};

    (void)state;
    open_two_stores(&s, 0);
    kv_set_switches(o.n->kv, (struct kv_switches){.no_parallel_commits = true});
    s.w.abandons = s.w.proposed_count + 2;
    (void)run(&s, &o, write_keys, "bk", "1");
    assert_rows(&s, 3, "b=1 k=1 ", "k=1 b=1 ");
    assert_int_equal(o.code, ST_SUCCESS);
    scenario_close(&s);
}

/* The same for a commit in one range. A reader must not miss it at a timestamp that gets it
 * later. */
static void abandoned_commit(void **state)
{
    struct scenario s;
    struct order    o;

    (void)state;
    scenario_open(&s, NULL, 0);
    o = (struct order){.n = &s.w.nodes[1]};
    s.w.memory_us = 0;
    s.w.abandons = s.w.proposed_count + 1;
    assert_int_equal(run(&s, &o, write_keys, "bk", "1"), ST_OUTCOME_UNKNOWN);
    /* The latch has kept its serial, under which followers with read leases block the keys. */
    assert_int_equal(kv_evaluator(o.n->kv)->latches.next_serial, 2);
    assert_rows(&s, 3, "b=1 k=1 ", "k=1 b=1 ");
    scenario_close(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("hot rows in three ranges take one round and three entries a commit", one_round),
        T("scans see committed puts and deletes before their versions are written",
          scans_of_open_latches),
        T("commits whose latches cross fall back to one order, and both succeed", crossed_latches),
        T("a parallel commit confirms its locks when it has its latches", locks_under_latches),
        T("a crash at any step of a parallel commit leaves all parts or none",
          crashes_during_a_commit),
        T("a commit that latches a span goes before later writers", spans_do_not_starve),
        T("a commit waits for no lock of a key that it writes without one", commit_beside_a_lock),
        T("a lease that ends while a large part is read leaves nothing behind",
          lease_ends_while_restoring),
        T("a commit is whole or absent whichever step loses its coordinator or a lease, in both "
          "forms of records",
          losses_at_each_step),
        T("a span latch follows its lease as it shrinks, also while its record changes format",
          span_latches_follow_leases),
        T("many writes to one range are prepared in small parts, and recovery waits for them",
          large_parts),
        T("a decision reaches all parts in the span that it names, and no others", parts_in_a_span),
        T("an abandoned decision that is applied later counts for all parts", abandoned_decision),
        T("an abandoned commit keeps its keys until it is applied", abandoned_commit),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
