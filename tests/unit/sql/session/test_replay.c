/* Transactions that run again on the server: the client sees 40001 only when what it has seen
 * before has changed. "a" is the client whose transaction
 * loses the conflict, "b" the one that wins it. */
#include "tests/common/test.h"

#include "sql/session/session.h"
#include "simulation/pg_client.h"
#include "tests/common/wire_world.h"

enum { SECOND_US = 1000000 };

struct scenario {
    struct env        *env;
    struct wire_world *w;
    struct pg_client  *a, *b;
    bool               simple; /* protocol of `a` */
};

typedef void scenario_fn(struct scenario *s);

static void b_does(struct scenario *s, const char *sql)
{
    assert_st_ok(pg_query(s->b, sql));
    assert_null(pg_sqlstate(s->b));
}

/* NULL, or the error. */
static const char *a_tries(struct scenario *s, const char *sql)
{
    assert_st_ok(s->simple ? pg_query(s->a, sql) : pg_execute(s->a, sql, NULL, 0));
    return pg_sqlstate(s->a);
}

static void a_does(struct scenario *s, const char *sql)
{
    const char *sqlstate = a_tries(s, sql);

    if (sqlstate != NULL)
        fail_msg("%s: %s %s", sql, sqlstate, pg_message(s->a));
}

static void b_has(struct scenario *s, const char *sql, const char *value)
{
    b_does(s, sql);
    assert_string_equal(pg_value(s->b, 0, 0), value);
}

struct play {
    struct wire_world *w;
    scenario_fn       *fn;
};

static void run_scenario(struct env *env, void *arg)
{
    struct play *p = arg;

    for (int simple = 0; simple < 2; simple++) {
        struct scenario s = {.env = env, .w = p->w, .simple = simple == 1};

        assert_st_ok(pg_connect(env, WIRE_HOST, WIRE_PORT, SECOND_US, &s.a));
        assert_st_ok(pg_connect(env, WIRE_HOST, WIRE_PORT, SECOND_US, &s.b));
        b_does(&s, "drop table if exists t");
        b_does(&s, "create table t (id int primary key, n int, s serial)");
        b_does(&s, "insert into t select g, 0 from generate_series(1, 5) g");
        p->fn(&s);
        pg_close(s.a);
        pg_close(s.b);
    }
}

static void play(scenario_fn *fn, uint64_t succeeded)
{
    struct wire_options o = {.seed = 1};
    struct play         p = {wire_world_new(&o), fn};
    struct sql_counters n;

    assert_true(wire_world_run(p.w, run_scenario, &p, 60 * (uint64_t)SECOND_US));
    sql_server_counters(wire_world_sql(p.w), &n);
    assert_int_equal(n.replays_succeeded, 2 * succeeded);
    assert_true(wire_world_settle(p.w, 60 * (uint64_t)SECOND_US));
    wire_world_free(p.w);
}

/* What `a` has read is written by `b`, who gets in front of it; then `a` writes a row that `b` has
 * written too, so that its reads have to hold at a later time. */
static void conflict(struct scenario *s)
{
    b_does(
        s,
        "begin; update t set n = n + 1 where id = 1; update t set n = n + 1 where id = 5; commit");
}

static void unchanged_scenario(struct scenario *s)
{
    a_does(s, "begin");
    a_does(s, "select count(*) from t");
    conflict(s);
    a_does(s, "update t set n = n + 10 where id = 5 returning n");
    assert_string_equal(pg_value(s->a, 0, 0), "11");
    a_does(s, "commit");
    assert_int_equal(pg_state(s->a), 'I');
    b_has(s, "select n from t where id = 5", "11");
}

static void unchanged(void **state)
{
    (void)state;
    play(unchanged_scenario, 1);
}

static void at_commit_scenario(struct scenario *s)
{
    a_does(s, "begin");
    a_does(s, "select count(*) from t");
    a_does(s, "insert into t values (7, 70)");
    b_does(s, "update t set n = n + 1 where id = 1");
    b_does(s, "select * from t"); /* the insert must commit behind this read */
    a_does(s, "commit");
    assert_string_equal(pg_tag(s->a), "COMMIT");
    b_has(s, "select sum(n) from t", "71");
}

static void at_commit(void **state)
{
    (void)state;
    play(at_commit_scenario, 1);
}

static void seen_scenario(struct scenario *s)
{
    a_does(s, "begin");
    a_does(s, "select sum(n) from t");
    conflict(s);
    assert_string_equal(a_tries(s, "update t set n = n + 10 where id = 5"), "40001");
    assert_int_equal(pg_state(s->a), 'E');
    assert_string_equal(a_tries(s, "select 1"), "25P02");
    a_does(s, "rollback");
    b_has(s, "select n from t where id = 5", "1");
}

static void seen(void **state)
{
    (void)state;
    play(seen_scenario, 0);
}

static void time_scenario(struct scenario *s)
{
    char before[64];

    a_does(s, "begin");
    a_does(s, "select now(), statement_timestamp(), count(*) from t");
    snprintf(before, sizeof before, "%s", pg_value(s->a, 0, 0));
    conflict(s);
    a_does(s, "update t set n = 2 where id = 5 returning now()");
    assert_string_equal(pg_value(s->a, 0, 0), before);
    a_does(s, "commit");
}

static void time_stands(void **state)
{
    (void)state;
    play(time_scenario, 1);
}

/* Run `sql` in a transaction of `a` that then has to be replayed, after `b` has run `meanwhile`.
 * Returns the error of the commit, or NULL. `shown` gets the first value that `sql` has returned. */
static const char *replay_after(struct scenario *s, const char *sql, const char *meanwhile,
                                char shown[static 256])
{
    a_does(s, "select count(*) from t where id <= 5");
    a_does(s, sql);
    snprintf(shown, 256, "%s", pg_row_count(s->a) > 0 ? pg_value(s->a, 0, 0) : "");
    b_does(s, meanwhile);
    b_does(s, "update t set n = n + 1 where id = 1");
    b_does(s, "select * from t");
    return a_tries(s, "commit");
}

#define INSERT_SHOWING_SERIAL "insert into t values (8, 0) returning s"

static void reuse_scenario(struct scenario *s)
{
    char shown[256];

    b_does(s,
           "create extension if not exists pgcrypto; create extension if not exists \"uuid-ossp\"");
    b_does(s, "alter table t add v text");
    a_does(s, "begin");
    assert_null(replay_after(
        s,
        "insert into t (id, v) values (8, concat_ws(' ', random(), gen_random_uuid(), uuidv7(), "
        "clock_timestamp(), gen_random_bytes(3), uuid_generate_v1())) returning v || s",
        "insert into t values (9, 0)", shown));
    b_has(s, "select v || s from t where id = 8", shown);
    b_has(s, "select string_agg(s::text, ' ' order by id) from t where id > 5", "6 7");
    a_does(s, "select currval('t_s_seq'), nextval('t_s_seq')");
    assert_string_equal(pg_value(s->a, 0, 0), "6");
    assert_string_equal(pg_value(s->a, 0, 1), "8");
}

static void reuse(void **state)
{
    (void)state;
    play(reuse_scenario, 1);
}

static void seeded_scenario(struct scenario *s)
{
    char shown[256], second[256];

    a_does(s, "select setseed(0.5)");
    a_does(s, "select random(), random()");
    snprintf(second, sizeof second, "%s", pg_value(s->a, 0, 1));
    a_does(s, "select setseed(0.5)");
    a_does(s, "begin");
    assert_null(
        replay_after(s, "insert into t values (8, 0) returning random()", "select 1", shown));
    a_does(s, "select random()");
    assert_string_equal(pg_value(s->a, 0, 0), second);
}

static void seeded(void **state)
{
    (void)state;
    play(seeded_scenario, 1);
}

static void cached_scenario(struct scenario *s)
{
    char shown[256];

    b_does(s, "alter sequence t_s_seq cache 10");
    a_does(s, "begin");
    assert_null(replay_after(s, "insert into t select generate_series(11, 13) returning s",
                             "select 1", shown));
    a_does(s, "insert into t select generate_series(21, 40)");
    b_has(s, "select count(distinct s) from t", "28");
}

static void cached(void **state)
{
    (void)state;
    play(cached_scenario, 1);
}

static void no_reuse_scenario(struct scenario *s)
{
    static const char *const cases[][2] = {
        {"select from t where id = 2 for update", "select 1"},
        {"select from t where id = 2 for share", "select 1"},
        {"lock table other", "select 1"},
        {"do 'begin perform pg_advisory_xact_lock(1); perform nextval(''t_s_seq''); raise ''no''; "
         "exception when others then null; end'",
         "select 1"},
        {"select 1", "select setval('t_s_seq', 3)"},
    };
    char shown[256];

    b_does(s, "create table if not exists other ()");
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        a_does(s, "begin");
        a_does(s, cases[i][0]);
        assert_string_equal(replay_after(s, INSERT_SHOWING_SERIAL, cases[i][1], shown), "40001");
    }
}

static void no_reuse(void **state)
{
    (void)state;
    play(no_reuse_scenario, 0);
}

static void kept_lock_scenario(struct scenario *s)
{
    char shown[256];

    a_does(s, "begin");
    a_does(s, "select pg_advisory_xact_lock(1)");
    a_does(s, "select from t where id = 99 for update");
    assert_null(replay_after(s, INSERT_SHOWING_SERIAL, "select nextval('t_s_seq')", shown));
    b_has(s, "select s from t where id = 8", shown);
}

static void kept_lock(void **state)
{
    (void)state;
    play(kept_lock_scenario, 1);
}

static void after_write_scenario(struct scenario *s)
{
    char shown[256];

    a_does(s, "begin");
    a_does(s, "update t set n = 1 where id = 2");
    assert_null(replay_after(s, INSERT_SHOWING_SERIAL, "select nextval('t_s_seq')", shown));
    b_has(s, "select s from t where id = 8", "6");
    b_does(s, "select setval('t_s_seq', 19)");
    a_does(s, "begin");
    a_does(s, "update t set n = 2 where id = 2");
    assert_null(replay_after(s, "insert into t values (9, 0)", "select nextval('t_s_seq')", shown));
    b_has(s, "select s from t where id = 9", "22");
}

static void after_write(void **state)
{
    (void)state;
    play(after_write_scenario, 2);
}

static void waiter_main(struct env *env, void *arg)
{
    (void)env;
    b_does(arg, "begin isolation level read committed; update t set n = n + 1 where id = 2; "
                "insert into t values (9, 0); commit");
}

/* `b` gets the row between the attempts, and commits a later id. */
static void overtaken_scenario(struct scenario *s)
{
    struct fiber *b;

    a_does(s, "begin");
    a_does(s, "select count(*) from t where id <= 5");
    a_does(s, "update t set n = n + 1 where id = 2");
    a_does(s, INSERT_SHOWING_SERIAL);
    b_does(s, "update t set n = n + 1 where id = 1");
    b_does(s, "select * from t");
    assert_st_ok(env_spawn(s->env, "b", waiter_main, s, &b));
    assert_st_ok(env_sleep_us(s->env, SECOND_US / 10)); /* simulated time */
    assert_string_equal(a_tries(s, "commit"), "40001");
    fiber_join(b);
}

static void overtaken(void **state)
{
    (void)state;
    play(overtaken_scenario, 0);
}

/* The replay takes the other branch. */
static void other_function_scenario(struct scenario *s)
{
    static const char *const cases[][3] = {
        {"gen_random_uuid()", "random()", "v::float8 between 1e-9 and 1"},
        {"gen_random_bytes(1)", "gen_random_bytes(8)", "v not like '%00000000'"},
    };
    char sql[256], shown[256];

    b_does(s, "create extension if not exists pgcrypto; alter table t add v text");
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        b_does(s, "delete from t where id = 8; update t set n = 0");
        a_does(s, "begin");
        snprintf(sql, sizeof sql,
                 "insert into t (id, v) select 8, case n when 0 then %s::text else %s::text end "
                 "from t where id = 1",
                 cases[i][0], cases[i][1]);
        assert_null(replay_after(s, sql, "select 1", shown));
        snprintf(sql, sizeof sql, "select %s from t where id = 8", cases[i][2]);
        b_has(s, sql, "t");
    }
}

static void other_function(void **state)
{
    (void)state;
    play(other_function_scenario, 2);
}

static void last_transaction_scenario(struct scenario *s)
{
    static const char *const divisors[] = {"1", "0"};

    b_does(s, "create or replace procedure p(d int) language plpgsql as $$ begin "
              "insert into t values (8, 1 / d); commit; insert into t values (9, 0); end $$");
    assert_st_ok(pg_execute_many(s->a, "call p($1)", divisors, 1, 2));
    assert_string_equal(pg_sqlstate(s->a), "22012");
    b_has(s, "select max(id) from t", "8");
}

static void last_transaction(void **state)
{
    (void)state;
    play(last_transaction_scenario, 0);
}

/* In the replay, the first statement draws a value too. */
static void other_call_scenario(struct scenario *s)
{
    char shown[256];

    b_does(s, "alter table t add r float8");
    a_does(s, "begin");
    a_does(s, "insert into t (id, s, r) select 7, 0, case when n > 0 then random() end from t "
              "where id = 1");
    assert_null(replay_after(s, "insert into t (id, r) values (8, random()) returning r",
                             "select 1", shown));
    b_has(s, "select count(distinct r) from t", "2");
    a_does(s, "begin");
    a_does(s, "insert into t (id, s) select 10, case when n > 1 then nextval('t_s_seq') else 0 end "
              "from t where id = 1");
    assert_string_equal(replay_after(s, "insert into t values (11) returning s", "select 1", shown),
                        "40001");
}

static void other_call(void **state)
{
    (void)state;
    play(other_call_scenario, 1);
}

static void unseen_sequence_scenario(struct scenario *s)
{
    a_does(s, "begin");
    a_does(s, "select count(*) from t");
    a_does(s, "insert into t values (8, 0)");
    conflict(s);
    a_does(s, "update t set n = 2 where id = 5");
    a_does(s, "commit");
    b_has(s, "select count(*) from t", "6");
}

static void sequence_unseen(void **state)
{
    (void)state;
    play(unseen_sequence_scenario, 1);
}

static void session_lock_scenario(struct scenario *s)
{
    static const char held[] = "select count(*) from pg_locks where locktype = 'advisory'";
    char              shown[256];

    a_does(s, "begin");
    assert_null(replay_after(s, "insert into t values (8, pg_try_advisory_lock(1)::int)",
                             "select 1", shown));
    a_does(s, "select pg_advisory_unlock(1)");
    b_has(s, held, "0");
    /* Only the replay could get this lock. */
    b_does(s, "select pg_advisory_lock(2)");
    a_does(s, "begin");
    assert_string_equal(
        replay_after(s, "insert into t values (9, pg_try_advisory_lock(2)::int) returning n",
                     "select pg_advisory_unlock(2)", shown),
        "40001");
    b_has(s, held, "0");
    /* Only the first attempt takes this one. */
    a_does(s, "begin");
    assert_string_equal(replay_after(s,
                                     "insert into t select 10, case when n = 2 then "
                                     "pg_try_advisory_lock(3)::int end from t where id = 1",
                                     "select 1", shown),
                        "40001");
    a_does(s, "select pg_advisory_unlock(3)");
    b_has(s, held, "0");
}

static void released_lock_scenario(struct scenario *s)
{
    static const char held[] = "select count(*) from pg_locks where locktype = 'advisory'";
    char              shown[256];

    a_does(s, "begin");
    a_does(s, "select pg_advisory_lock(1), pg_advisory_lock(1), pg_advisory_lock(2)");
    a_does(s, "insert into t values (8, 0, 0)");
    assert_null(replay_after(s, "select pg_advisory_unlock(k) from generate_series(1, 3) k",
                             "select 1", shown));
    b_has(s, held, "1");
    a_does(s, "select pg_advisory_unlock(1)");
    b_has(s, held, "0");
    /* The replay must not run its statements while another session has the lock. */
    a_does(s, "set linera.retry_timeout = '200ms'");
    a_does(s, "begin");
    a_does(s, "select pg_advisory_lock(1)");
    a_does(s, "insert into t values (9, 0, 0)");
    assert_string_equal(
        replay_after(s, "select pg_advisory_unlock(1)", "select pg_advisory_lock(1)", shown),
        "40001");
    b_has(s, "select pg_advisory_unlock(1)", "t");
    b_has(s, held, "0");
    /* No step takes this lock again. */
    a_does(s, "select pg_advisory_lock(1)");
    a_does(s, "begin");
    a_does(s, "insert into t values (9, 0, 0)");
    assert_string_equal(replay_after(s, "select pg_advisory_unlock(1)", "select 1", shown),
                        "40001");
    /* The replay fails while it has the lock. */
    a_does(s, "begin");
    a_does(s, "select pg_advisory_lock(1)");
    a_does(s, "insert into t select 9, n, 0 from t where id = 1 returning n");
    assert_string_equal(replay_after(s, "select pg_advisory_unlock(1)", "select 1", shown),
                        "40001");
    b_has(s, held, "0");
    /* An id that was drawn under the lock could now commit out of order. */
    a_does(s, "begin");
    a_does(s, "select pg_advisory_lock(1)");
    a_does(s, "insert into t values (9, 0) returning s");
    assert_string_equal(replay_after(s, "select pg_advisory_unlock(1)", "select 1", shown),
                        "40001");
}

static void released_lock(void **state)
{
    (void)state;
    play(released_lock_scenario, 1);
}

static void session_lock(void **state)
{
    (void)state;
    play(session_lock_scenario, 1);
}

static void setval_scenario(struct scenario *s)
{
    a_does(s, "begin");
    a_does(s, "select count(*), setval('t_s_seq', 50) from t");
    conflict(s);
    assert_string_equal(a_tries(s, "update t set n = 2 where id = 5"), "40001");
    a_does(s, "rollback");
}

static void touched_outside(void **state)
{
    (void)state;
    play(setval_scenario, 0);
}

static void savepoint_scenario(struct scenario *s)
{
    a_does(s, "begin");
    a_does(s, "set local datestyle = 'German'");
    a_does(s, "select count(*), date '2026-01-02' from t group by 2");
    a_does(s, "savepoint one");
    a_does(s, "insert into t values (9, 9)");
    a_does(s, "rollback to one");
    a_does(s, "insert into t values (10, 10)");
    a_does(s, "release one");
    conflict(s);
    a_does(s, "update t set n = 2 where id = 5");
    a_does(s, "commit");
    b_has(s, "select string_agg(id::text, ',' order by id) from t where id > 5", "10");
}

static void savepoints(void **state)
{
    (void)state;
    play(savepoint_scenario, 1);
}

static void cursor_scenario(struct scenario *s)
{
    a_does(s, "begin");
    a_does(s, "declare c cursor for select id from t order by id");
    a_does(s, "fetch 2 from c");
    conflict(s);
    assert_string_equal(a_tries(s, "update t set n = 2 where id = 5"), "40001");
    a_does(s, "rollback");
}

static void cursors(void **state)
{
    (void)state;
    play(cursor_scenario, 0);
}

static void snapshot_scenario(struct scenario *s)
{
    a_does(s, "begin isolation level repeatable read");
    a_does(s, "select count(*) from t");
    conflict(s);
    a_does(s, "update t set n = n + 10 where id = 5 returning n");
    assert_string_equal(pg_value(s->a, 0, 0), "11");
    a_does(s, "commit");
}

static void snapshots(void **state)
{
    (void)state;
    play(snapshot_scenario, 1);
}

static void long_scenario(struct scenario *s)
{
    a_does(s, "begin");
    a_does(s, "select count(*) from t");
    for (int i = 0; i < 2100; i++)
        a_does(s, "select 1");
    conflict(s);
    assert_string_equal(a_tries(s, "update t set n = 2 where id = 5"), "40001");
    a_does(s, "rollback");
}

static void after_error_scenario(struct scenario *s)
{
    assert_string_equal(a_tries(s, "create table t (x int)"), "42P07");
    unchanged_scenario(s);
}

static void after_error(void **state)
{
    (void)state;
    play(after_error_scenario, 1);
}

static void too_long(void **state)
{
    (void)state;
    play(long_scenario, 0);
}

static void large_result_scenario(struct scenario *s)
{
    a_does(s, "begin");
    a_does(s, "select count(*) from t");
    a_does(
        s,
        "select g, repeat('x', 100) from generate_series(1, 5000) g"); /* sent in several chunks */
    conflict(s);
    a_does(s, "update t set n = 2 where id = 5");
    a_does(s, "commit");
}

static void large_results(void **state)
{
    (void)state;
    play(large_result_scenario, 1);
}

/* One message, so that the client has nothing of the transaction before its end. */
static void unsent_main(struct env *env, void *arg)
{
    struct scenario *s = arg;

    (void)env;
    assert_st_ok(pg_query(s->a, "begin; select sum(n) * 1000 from t; select n from t where id = 1; "
                                "update t set n = n + 10 where id = 5 returning n; commit"));
}

static void unsent_scenario(struct scenario *s)
{
    struct fiber *a;

    b_does(s, "begin; update t set n = n + 1 where id in (1, 5)");
    assert_st_ok(env_spawn(s->env, "a", unsent_main, s, &a));
    do
        b_does(s, "select from pg_locks where not granted");
    while (strcmp(pg_tag(s->b), "SELECT 0") == 0);
    b_does(s, "commit");
    fiber_join(a);
    assert_null(pg_sqlstate(s->a));
    assert_int_equal(pg_row_count(s->a), 3);
    assert_string_equal(pg_value(s->a, 0, 0), "2000");
    assert_string_equal(pg_value(s->a, 1, 0), "1");
    assert_string_equal(pg_value(s->a, 2, 0), "11");
}

static void unsent(void **state)
{
    (void)state;
    play(unsent_scenario, 1);
}

/* The COMMIT loses, and its replay would take 20 s. */
static void late_scenario(struct scenario *s)
{
    uint64_t start_us;

    a_does(s, "set linera.retry_timeout = '300ms'");
    a_does(s, "begin");
    a_does(s, "select pg_sleep(CASE WHEN sum(n) = 0 THEN 0 ELSE 20 END) from t");
    a_does(s, "insert into t values (7, 70)");
    b_does(s, "update t set n = n + 1 where id = 1");
    b_does(s, "select * from t");
    start_us = env_mono_us(s->env);
    assert_string_equal(a_tries(s, "commit"), "40001");
    assert_in_range(env_mono_us(s->env) - start_us, 300000, 400000);
    a_does(s, "select pg_sleep(0.5)");
    b_has(s, "select count(*) from t", "5");
}

static void late(void **state)
{
    (void)state;
    play(late_scenario, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a conflict in mid-transaction is not seen when its results are the same", unchanged),
        T("a conflict at COMMIT is not seen when the results are the same", at_commit),
        T("a replay ends with linera.retry_timeout, and the conflict stands", late),
        T("a conflict is not seen after another transaction has failed", after_error),
        T("40001 when what the client has read is no longer so", seen),
        T("results that have not left for the client are replaced", unsent),
        T("now() and statement_timestamp() stand still when a transaction runs again", time_stands),
        T("a replay reuses sequence values, random numbers and clock readings", reuse),
        T("a replay skips no number of a seeded generator", seeded),
        T("a reused value does not bring back the cached values after it", cached),
        T("no value is reused after a lock that the replay releases, or after setval()", no_reuse),
        T("an advisory lock, or FOR UPDATE without rows, does not prevent reuse", kept_lock),
        T("after an UPDATE, a sequence value is reused only if the client has seen it",
          after_write),
        T("an error before Sync rolls back a procedure's last transaction", last_transaction),
        T("a value drawn under a row's lock is not reused once another writer has had the row",
          overtaken),
        T("a random value is reused only where it has the right distribution", other_function),
        T("another call gets a new value, and no older sequence value follows it", other_call),
        T("a transaction that has drawn an unseen sequence value is replayed", sequence_unseen),
        T("a replay keeps the session's advisory locks, and takes no others", session_lock),
        T("a replay takes again an advisory lock that its transaction has released", released_lock),
        T("what changes things outside of the transaction does not run twice", touched_outside),
        T("savepoints and settings come back", savepoints),
        T("a transaction with a cursor does not run again", cursors),
        T("REPEATABLE READ: the first committer's victim runs again", snapshots),
        T("a transaction of too many statements does not run again", too_long),
        T("results that were sent in several chunks are compared too", large_results),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
