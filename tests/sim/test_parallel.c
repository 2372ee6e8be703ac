/* Parallel queries on a node with several workers (docs/design/13-execution.md). */
#include "tests/sim/same_rows.h"

#include "env/sim/sim_worker.h"

enum { MS = 1000, SECOND_US = 1000 * MS, WORKERS = 3 };

#define FORCE "set force_parallel_mode = on; set enable_mergejoin = off;"

struct world {
    struct buf          report;
    struct lab         *lab;
    struct lab_session *session, *other;
};

static int open_world(void **state)
{
    struct world *w = *state = calloc(1, sizeof *w);

    w->lab = lab_open(&(struct simulation_options){.seed = 1, .nodes = 1, .workers = WORKERS},
                      &w->report);
    w->session = lab_session(w->lab, 1);
    w->other = lab_session(w->lab, 1);
    create_tables(w->session);
    must_answer(
        w->session, FORCE
        "create table lines (head text, line int, f float8, pad text, primary key (head, line));"
        "insert into lines select s, k, f, repeat(s, 4) from t;"
        "create table parted (k int primary key, g int) partition by range (k);"
        "create table low partition of parted for values from (0) to (300);"
        "create table high partition of parted default; insert into parted select k, g from t");
    must_answer(w->session, "analyze");
    return 0;
}

static int close_world(void **state)
{
    struct world *w = *state;

    if (!lab_close(w->lab))
        fail_msg("%s", buf_cstr(&w->report));
    buf_deinit(&w->report);
    free(w);
    return 0;
}

/* ---- answers ---- */

#define PARTIALS "\"Parallel\": \"partial aggregates\""
#define FIRST    "\"Parallel\": \"first rows of the sort\""
#define RUNS     "\"Parallel\": \"sorted runs\""
#define AS_ROWS  "\"Parallel\": \"rows\""
#define STEPS    "\"Parallel\": \"in the pipeline above\""

/* The query gives the same rows in the same order as on one worker. `work` is what EXPLAIN must say
 * of it; NULL: it stays on one. */
static void expect_same(struct world *w, const char *query, const char *work)
{
    static const struct way way = {"set max_parallel_workers_per_gather = 0",
                                   "reset max_parallel_workers_per_gather"};
    const char             *plan = explain_query(w->session, query);

    if (work != NULL ? strstr(plan, work) == NULL || strstr(plan, "\"Session\": false") == NULL
                     : strstr(plan, "\"Parallel\":") != NULL)
        fail_msg("%s: %s", query, plan);
    must_answer(w->session, way.off);
    assert_null(strstr(explain_query(w->session, query), "\"Parallel\":"));
    expect_same_either_way(w->session, query, way);
}

static void same_answers(void **state)
{
    static const struct {
        const char *query, *work;
    } all[] = {
        {"select count(*), count(n), sum(n), avg(n), stddev(n), min(s), max(at), sum(late) from t",
         PARTIALS},
        {"select s, sum(-n), count(*) filter (where g > 2) from t group by s having sum(k) > 3500",
         PARTIALS},
        {"select count(*), sum(k), max(s) from t where g > 7", PARTIALS},
        {"select distinct g from t", PARTIALS},
        {"select head, sum(f), count(distinct line % 3) from lines group by head", STEPS},
        {"select k, s from t order by s desc limit 30", FIRST},
        {"select k, upper(s), case g when 1 then n else -1 end from t where s like 'c%'", AS_ROWS},
        {"select k from t where k > 50 and g > (select avg(g) from small)", AS_ROWS},
        {"select sum(f), stddev(f) from t", AS_ROWS},
        {"select k from t union all select g from small", AS_ROWS},
        {"select l, count(*), sum(k) from (select 'a' l, k, g from t union all select 'b', -k, g "
         "from t where k > 9) u join small using (g) group by l",
         PARTIALS},
        {"select u.s, v.s from (select k, s from t union all select line, head from lines) u "
         "left join t v on v.g = u.k and v.k < 9",
         STEPS},
        {"select g, count(*) from parted group by g", AS_ROWS},
        {"select count(*) from t where random() >= 0", NULL},
        {"select max(m) from t", NULL},
        {"select k from t limit 3", NULL},
    };

    for (size_t i = 0; i < ARRAY_LEN(all); i++)
        expect_same(*state, all[i].query, all[i].work);
}

/* All keys have ties, whose rows lie in several morsels. */
static void sorts(void **state)
{
    static const char *const queries[] = {
        "select k, s from t order by s, g",
        "select k, n, at from t order by n desc",
        "select k from t order by n nulls first, g desc",
        "select k from t order by nullif(9223372036854775807 - g % 3, 9223372036854775806)",
        "select k from t order by nullif(-9223372036854775807 - g % 2, 0) nulls first",
        "select k from t order by g > 3, 'the same beginning ' || s desc",
        "select k from t where abs(k - 250) > 240 order by g * interval '1 day'",
        "select k, weight from t left join small using (g) order by weight",
        "select head, count(*) from lines group by head order by 2",
        "select k, row_number() over (partition by g order by s) from t",
        "select k, s || case k % 200 when 0 then repeat('x', 90000) else repeat('x', 250) end"
        " from t order by 2",
    };
    struct world *w = *state;

    for (int spills = 0; spills < 2; spills++) {
        for (size_t i = 0; i < ARRAY_LEN(queries); i++)
            expect_same(w, queries[i], RUNS);
        assert_int_equal(strstr(explain_query(w->session, "select * from lines order by pad"),
                                "external merge") != NULL,
                         spills);
        must_answer(w->session, "set work_mem = 64");
    }
    must_answer(w->session, "reset work_mem; set enable_hashjoin = off; set enable_nestloop = off; "
                            "reset enable_mergejoin");
    expect_same(w, "select a.k, b.k from t a join t b on a.s = b.s and a.g = b.g", RUNS);
    must_answer(w->session, "reset enable_hashjoin; reset enable_nestloop;" FORCE);
    assert_string_equal(must_answer(w->session, "select k from t where g > 7 order by s"), "");
}

/* The rows have 70 MB, and the node has 64 MiB for statements. The first morsels give several runs
 * each, and the others are too large for a helper. */
static void sort_within_limit(void **state)
{
    static const char *const wide = "select string_agg(k::text, ' ') from (select k from t"
                                    " order by g, s || case when k < 300 then repeat('x', 40000) "
                                    "else repeat('x', 195000) end) q";
    struct world            *w = *state;

    must_answer(w->session, "set work_mem = '1GB'");
    assert_non_null(strstr(explain_query(w->session, wide), RUNS));
    assert_string_equal(
        must_answer(w->session, wide),
        must_answer(w->other, "select string_agg(k::text, ' ' order by g, s, k) from t"));
    must_answer(w->session, "reset work_mem");
}

static void joins(void **state)
{
    static const char *const queries[] = {
        "select k, weight from t join small using (g)",
        "select k, weight from t left join small on small.g = t.g and weight < k % 3",
        "select k from t where not exists (select from small where g = t.g)",
        "select t.g, sum(k * weight) from t join small using (g) group by 1",
    };
    static const char *const ways[] = {"set enable_hashjoin = off",
                                       "reset enable_hashjoin; set enable_nestloop = off"};
    struct world            *w = *state;

    for (size_t way = 0; way < ARRAY_LEN(ways); way++) {
        must_answer(w->session, ways[way]);
        for (size_t i = 0; i < ARRAY_LEN(queries); i++)
            expect_same(w, queries[i], STEPS);
    }
    must_answer(w->session, "reset enable_nestloop");
}

static void own_writes(void **state)
{
    struct world *w = *state;

    must_answer(w->session,
                "begin; delete from t where k % 100 < 2; insert into t (k) values (-5), (1000);"
                "update t set g = 100 where k % 90 = 5; savepoint a; delete from t where k > 300");
    expect_same(w, "select g, count(*), sum(k) from t group by g", PARTIALS);
    must_answer(
        w->session,
        "rollback to a; declare c cursor for select count(*) from t; delete from t where k > 3");
    assert_string_equal(must_answer(w->session, "fetch c"), "590");
    assert_string_equal(must_answer(w->session, "select count(*) from t"), "3");
    must_answer(w->session, "insert into t (k) select k + 2000 from t");
    assert_string_equal(must_answer(w->session, "select count(*) from t"), "6");
    must_answer(w->session, "rollback");
}

static void role_and_settings(void **state)
{
    struct world *w = *state;

    must_answer(
        w->session,
        "create role ann; grant select on t to ann; alter table t enable row level security;"
        "create policy p on t using (g = current_setting('app.g')::int and current_user = 'ann');"
        "set role ann; set app.g = 3; set timezone = 'Asia/Tokyo'; set datestyle = german");
    assert_string_equal(must_answer(w->session, "select count(*) from t where 1 / (g - 4) < 0"),
                        "86");
    assert_null(strstr(explain_query(w->session, "select count(*) from t"), "Rows Read"));
    must_answer(w->session, "reset role");
    expect_same(w, "select date_trunc('day', at)::text, count(*) from t group by 1", PARTIALS);
    must_answer(w->session,
                "reset timezone; reset datestyle; alter table t disable row level security");
}

static void failing_rows(void **state)
{
    struct world *w = *state;

    /* Of two rows that fail, the first is named. */
    assert_string_equal(
        lab_sql(w->session, "select sum(case when k in (130, 580) then ('x' || k)::int end) from t")
            .message,
        "invalid input syntax for type integer: \"x130\"");
    assert_string_equal(
        lab_sql(w->session,
                "select k from t order by case when k in (130, 580) then ('x' || k)::int end")
            .message,
        "invalid input syntax for type integer: \"x130\"");
    assert_string_equal(
        must_answer(w->session,
                    "select count(*) from t where k < 0 and g = 1 / (pg_backend_pid() * 0)"),
        "0");
}

static void index_builds(void **state)
{
    static const char *const same =
        "select (select string_agg(k || s || late, '' order by s, k) from t where s > '')"
        " = (select string_agg(k || s || late, '' order by s, k) from t)";
    struct world *w = *state;

    must_answer(w->session, "create index concurrently by_s on t (s desc, n) include (late)");
    must_answer(w->session, "set enable_seqscan = off");
    assert_non_null(
        strstr(explain_query(w->session, "select k, late from t where s > ''"), "by_s"));
    assert_string_equal(must_answer(w->session, same), "t");
    must_answer(w->session, "reset enable_seqscan; drop index by_s");
    assert_string_equal(lab_sql(w->session, "create unique index concurrently on t (s)").sqlstate,
                        "23505");
}

/* ---- transactions ---- */

static void counts_as_read(void **state)
{
    struct world *w = *state;

    for (int row = 30; row < 600; row += 75) {
        char sql[120];

        must_answer(w->session, "begin; select sum(late) from t");
        snprintf(sql, sizeof sql,
                 "begin; select sum(weight) from small; update t set late = 4 where k = %d; commit",
                 row);
        must_answer(w->other, sql);
        assert_string_equal(
            lab_sql(w->session, "update small set weight = 1 where g = 0; commit").sqlstate,
            "40001");
        must_answer(w->session, "rollback");
    }
}

static void unreached_subquery(void **state)
{
    struct world *w = *state;

    must_answer(w->session, "begin; select count(*) from t"
                            " where k >= 0 or k = (select g from small where g = 1 for update)");
    must_answer(w->other, "select from small where g = 1 for update nowait");
    must_answer(w->session, "rollback");
}

/* ---- faults ---- */

static unsigned worker_of_session(struct world *w)
{
    const char *plan = explain_query(w->session, SUM), *at = strstr(plan, "\"Session\": true");

    assert_non_null(at);
    while (strncmp(at, "Number\": ", 9) != 0)
        at--;
    return (unsigned)atoi(at + 9);
}

static void block_helpers(struct world *w, unsigned own, uint64_t us)
{
    for (unsigned number = 1; number <= WORKERS; number++)
        if (number != own)
            sim_block_worker(lab_machine(w->lab, 1), number, us);
}

/* The helpers block at a random time. They resume after the statement has ended and its table is
 * dropped. */
static void blocked_helpers(void **state)
{
    static const char *const queries[] = {
        "select count(*) || ' ' || sum(k) from t left join brief using (g)",
        "select count(*) || ' ' || sum(k) from (select k from t left join brief using (g) order by "
        "s) q"};
    struct world *w = *state;
    unsigned      own = worker_of_session(w), delayed = 0;

    for (uint64_t delay_us = 0; delay_us < 3 * MS; delay_us += 150) {
        const struct lab_answer *a;

        must_answer(w->session,
                    "create table brief (g int); insert into brief select g from small");
        lab_send(w->session, queries[delay_us / 150 % ARRAY_LEN(queries)]);
        lab_pass(w->lab, delay_us);
        block_helpers(w, own, 5 * SECOND_US);
        while ((a = lab_receive(w->session)) == NULL)
            lab_pass(w->lab, MS);
        assert_string_equal(a->value, WHOLE_SUM);
        assert_true(a->us < SECOND_US / 2);
        delayed += a->us >= 10 * MS;
        must_answer(w->session, "drop table brief");
        block_helpers(w, own, 0);
        lab_pass(w->lab, 20 * MS);
    }
    assert_true(delayed > 0);
}

static void cancel(void **state)
{
    struct world *w = *state;
    unsigned      own = worker_of_session(w);

    must_answer(w->session, "set statement_timeout = 5");
    block_helpers(w, own, SECOND_US);
    assert_string_equal(lab_sql(w->session, SUM).sqlstate, "57014");
    block_helpers(w, own, 0);
    must_answer(w->session, "reset statement_timeout");
    assert_string_equal(must_answer(w->session, SUM), WHOLE_SUM);
}

static void workload(UNUSED void **state)
{
    SCOPED(buf) struct buf   report = {0};
    struct simulation_result result;

    simulation_run(&(struct simulation_options){.seed = 1,
                                                .workload = "sums",
                                                .workers = WORKERS,
                                                .load_us = 2 * SECOND_US,
                                                .faults = ALL_FAULTS},
                   &report, NULL, &result);
    if (result.failed)
        fail_msg("%s", buf_cstr(&report));
    assert_true(result.ok > 0);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest directed[] = {
        T("several workers give the rows, the order and the sums that one gives", same_answers),
        T("helpers sort runs, and equal rows keep the order of one worker", sorts),
        T("a parallel sort of more rows than its memory holds spills", sort_within_limit),
        T("joins run on several workers, and keep the order of their rows", joins),
        T("helpers see the transaction's earlier writes, and no later ones", own_writes),
        T("helpers obey the role's policies and the session's settings", role_and_settings),
        T("the first row that fails ends the statement", failing_rows),
        T("helpers encode the entries of a new index", index_builds),
        T("what helpers read counts as read by the transaction", counts_as_read),
        T("a subquery that no row reaches locks nothing", unreached_subquery),
        T("blocked helpers hardly delay the statement, and may outlive it", blocked_helpers),
        T("a statement that waits for a helper can be cancelled", cancel),
    };
    const struct CMUnitTest by_seed[] = {T("a bank adds up on several workers", workload)};

    setvbuf(stdout, NULL, _IOLBF, 0);
    if (argc > 1) /* a pattern of titles */
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(directed, open_world, close_world) +
           cmocka_run_group_tests(by_seed, NULL, NULL);
}
