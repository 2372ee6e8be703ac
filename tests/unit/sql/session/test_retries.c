/* Retries while another client keeps writing: statements that would starve, and the later
 * transactions of procedures. */
#include "tests/common/test.h"

#include "simulation/pg_client.h"
#include "tests/common/wire_world.h"

enum { SECOND_US = 1000000, WRITE_PAUSE_US = 3000 };

struct scenario {
    const char *setup, *writes; /* the other client repeats `writes` */
    const char *statements[5];  /* only the last may fail ... */
    const char *sqlstate;       /* ... with this */
    const char *query, *answer;
};

struct run {
    const struct scenario *scenario;
    bool                   is_simple, is_over;
};

static struct pg_client *connect_to_server(struct env *env)
{
    struct pg_client *c;

    assert_st_ok(pg_connect(env, WIRE_HOST, WIRE_PORT, 60 * SECOND_US, &c));
    return c;
}

static void must(struct pg_client *c, const char *sql)
{
    assert_st_ok(pg_query(c, sql));
    if (pg_sqlstate(c) != NULL)
        fail_msg("%s: %s %s", sql, pg_sqlstate(c), pg_message(c));
}

#define TABLES                                                                                     \
    "create table hot (id serial primary key, n int default 0); insert into hot default values;"   \
    "create table log (at serial, v text)"

static void writer_main(struct env *env, void *arg)
{
    const struct run *r = arg;
    struct pg_client *c = connect_to_server(env);

    while (!r->is_over) {
        must(c, r->scenario->writes);
        st_clear(env_sleep_us(env, WRITE_PAUSE_US));
    }
    pg_close(c);
}

static void client_main(struct env *env, void *arg)
{
    struct run            *r = arg;
    const struct scenario *s = r->scenario;
    struct pg_client      *c = connect_to_server(env);
    struct fiber          *writer;

    must(c, TABLES);
    must(c, s->setup != NULL ? s->setup : "select 1");
    assert_st_ok(env_spawn(env, "writer", writer_main, r, &writer));
    for (const char *const *sql = s->statements; *sql != NULL; sql++) {
        assert_st_ok(r->is_simple ? pg_query(c, *sql) : pg_execute(c, *sql, NULL, 0));
        if (sql[1] == NULL && s->sqlstate != NULL)
            assert_string_equal(pg_sqlstate(c) != NULL ? pg_sqlstate(c) : "OK", s->sqlstate);
        else if (pg_sqlstate(c) != NULL)
            fail_msg("%s: %s %s", *sql, pg_sqlstate(c), pg_message(c));
    }
    r->is_over = true;
    fiber_join(writer);
    must(c, s->query != NULL ? s->query
                             : "select coalesce(string_agg(v, ' ' order by at), '') from log");
    assert_string_equal(pg_value(c, 0, 0), s->answer);
    pg_close(c);
}

static void play(struct scenario s)
{
    for (int simple = 0; simple < 2; simple++) {
        struct wire_world *w = wire_world_new(&(struct wire_options){.seed = 1});
        struct run         r = {.scenario = &s, .is_simple = simple == 1};

        assert_true(wire_world_run(w, client_main, &r, 600 * (uint64_t)SECOND_US));
        assert_true(wire_world_settle(w, 60 * (uint64_t)SECOND_US));
        wire_world_free(w);
    }
}

#define UPDATES "update hot set n = n + 1 where id = 1"
/* NOTIFY makes the transaction commit at the current time. */
#define SLOW_READ(seconds)                                                                         \
    "insert into log (v) select 'x' from (select pg_sleep(count(*) * 0 + " seconds                 \
    "), pg_notify('c', '') from hot) s"

static void busy_row(void **state)
{
    (void)state;
    play((struct scenario){.writes = UPDATES, .statements = {SLOW_READ("0.02")}, .answer = "x"});
    play((struct scenario){
        .writes = UPDATES, .statements = {"begin", SLOW_READ("0.02"), "commit"}, .answer = "x"});
}

static void busy_table(void **state)
{
    (void)state;
    play((struct scenario){.writes = "insert into hot default values",
                           .statements = {SLOW_READ("0.02")},
                           .answer = "x"});
    play((struct scenario){.setup = "insert into hot select from generate_series(1, 2000)",
                           .writes = UPDATES,
                           .statements = {SLOW_READ("2")},
                           .answer = "x"});
}

/* The writer uses the tables in the opposite order of the locks. */
static void crossing_writer(void **state)
{
    (void)state;
    play((struct scenario){.setup = "create table late (like hot including all)",
                           .writes = "begin; insert into late default values; select "
                                     "pg_sleep(0.01); insert into hot default values; commit",
                           .statements = {SLOW_READ("0.02 + (select count(*) * 0 from late)")},
                           .answer = "x"});
}

/* The writer would deadlock with a lock on `hot`, but changes only `late`. */
static void uncontested_table(void **state)
{
    (void)state;
    play((struct scenario){.setup = "create table late (like hot including all)",
                           .writes =
                               "begin; insert into late default values; select pg_sleep(0.2); "
                               "delete from hot where id = 0; commit",
                           .statements = {"set linera.retry_timeout = '4s'",
                                          SLOW_READ("0.3 + (select count(*) * 0 from late)")},
                           .answer = "x"});
}

/* Two Executes share one Sync, so the first cannot know when its transaction ends. */
static void pipeline_main(struct env *env, void *arg)
{
    struct run       *r = arg;
    struct pg_client *c = connect_to_server(env);
    struct fiber     *writer;

    must(c, TABLES);
    assert_st_ok(env_spawn(env, "writer", writer_main, r, &writer));
    assert_st_ok(pg_execute_many(c, r->scenario->statements[0], (const char *[]){"1", "2"}, 1, 2));
    r->is_over = true;
    fiber_join(writer);
    assert_non_null(pg_sqlstate(c));
    assert_string_equal(pg_sqlstate(c), "40001");
    pg_close(c);
}

static void no_table_lock_before_sync(void **state)
{
    struct scenario s = {
        .writes = "insert into hot default values",
        .statements = {"insert into hot select max(id) + 1 + length(pg_sleep(count(*) * 0 + "
                       "0.02)::text), $1::int from hot on conflict (id) do update set n = 1"}};
    struct wire_world *w = wire_world_new(&(struct wire_options){.seed = 1});

    (void)state;
    assert_true(
        wire_world_run(w, pipeline_main, &(struct run){.scenario = &s}, 600 * (uint64_t)SECOND_US));
    assert_true(wire_world_settle(w, 60 * (uint64_t)SECOND_US));
    wire_world_free(w);
}

static void reader_takes_no_locks(void **state)
{
    (void)state;
    play((struct scenario){.setup = "create role reader; grant select on hot to reader; grant all "
                                    "on log, log_at_seq to reader; set role reader",
                           .writes = UPDATES,
                           .statements = {SLOW_READ("0.02")},
                           .sqlstate = "40001",
                           .answer = ""});
}

/* Each transaction that calls note() loses a few conflicts. */
#define NOTE                                                                                       \
    "create function note(v text) returns void language sql as $$ "                                \
    "select n from hot; select pg_sleep(0.01), pg_notify('c', ''); insert into log (v) values "    \
    "(v) $$;"

static void run_procedure(const char *declarations, const char *body, const char *answer)
{
    char setup[2048];

    snprintf(setup, sizeof setup,
             NOTE "create procedure inner_steps() language plpgsql as $$ begin "
                  "perform note('i1'); commit; perform note('i2'); commit; end $$;"
                  "create procedure p() language plpgsql as $$ declare %s begin %s end $$",
             declarations, body);
    play((struct scenario){
        .setup = setup, .writes = UPDATES, .statements = {"call p()"}, .answer = answer});
}

static void later_transactions(void **state)
{
    (void)state;
    run_procedure(
        "n int := 0; s text := 'a'; a int[] := array_fill(0, '{100}');",
        "commit; n := n + 1; s := s || 'b'; a[5] := a[5] + 1; perform note(n || s || a[5]); "
        "rollback; perform note('kept'); commit and chain; n := n + 1; perform note(n || s || "
        "a[5]);",
        "kept 2ab1");
    run_procedure("", "commit; call inner_steps(); commit; perform note('last'); return;",
                  "i1 i2 last");
}

static void loops(void **state)
{
    (void)state;
    run_procedure("",
                  "for i in reverse 9..1 by 2 loop perform note(i::text); if i % 3 = 0 then "
                  "commit; end if; end loop;",
                  "9 7 5 3 1");
    run_procedure("i int := 0;",
                  "while i < 3 loop i := i + 1; case i when 2 then declare j int := i; begin "
                  "commit; j := j + 5; perform note(j::text); end; "
                  "else perform note(i::text); end case; end loop;",
                  "1 7 3");
    run_procedure(
        "r record; e text;",
        "for r in select generate_series(1, 3) g loop foreach e in array '{a,b}'::text[] loop "
        "if r.g <> 2 and e = 'a' then commit; end if; perform note(r.g || e); end loop; end loop; "
        "perform note('end');",
        "1a 1b 2a 2b 3a 3b end");
    run_procedure("r record; total int8 := 0;",
                  "for r in select generate_series(1, 3000) g loop total := total + r.g; "
                  "if r.g in (2, 2900) then commit; elsif r.g = 2500 then perform "
                  "note(total::text); end if; end loop; perform note(total::text);",
                  "3126250 4501500");
}

static void no_retry(void **state)
{
    (void)state;
    play((struct scenario){
        .setup = NOTE,
        .writes = UPDATES,
        .statements = {"do $$ begin perform note('once'); commit; perform pg_advisory_lock(1); "
                       "perform pg_advisory_unlock(1); perform note('lost'); end $$"},
        .sqlstate = "40001",
        .answer = "once"});
    play((struct scenario){
        .setup = NOTE,
        .writes = UPDATES,
        .statements = {"do $$ begin raise 'no'; exception when others then "
                       "perform note('once'); commit; perform note('lost'); end $$"},
        .sqlstate = "40001",
        .answer = "once"});
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a statement that keeps losing locks the rows that it reads", busy_row),
        T("if row locks do not help, it locks the table", busy_table),
        T("table locks that deadlock with a writer fail neither of the two", crossing_writer),
        T("only the tables that caused its losses are locked", uncontested_table),
        T("no table is locked while the client may still delay its Sync",
          no_table_lock_before_sync),
        T("a role that may only read a table never blocks its writers", reader_takes_no_locks),
        T("a procedure's later transactions are retried with the variables they began with",
          later_transactions),
        T("each kind of loop resumes at the COMMIT inside it", loops),
        T("a procedure that cannot resume fails, and repeats no committed work", no_retry),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
