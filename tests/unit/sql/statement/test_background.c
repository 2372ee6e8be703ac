/* Transactions and SQL without a client, and the retry policy. */
#include "sql/statement/background.h"

#include "sql/statement/retry.h"
#include "tests/unit/sql/exec/fixture.h"

struct job {
    struct sql_fixture *s;
    const char         *text;
    enum status_code    error; /* of each attempt, after `text` has run */
    int                 attempts;
};

static status run_with(struct job *j, const struct background_options *o, background_fn *fn)
{
    struct background b = {.env = j->s->f->env, .catalog = j->s->catalog, .txns = j->s->f->txns};

    return background_run(&b, o, fn, j);
}

static status run(struct job *j, background_fn *fn)
{
    return run_with(j, &(struct background_options){.database_oid = j->s->context.database_oid},
                    fn);
}

static void assert_state(status st, const char *sqlstate)
{
    assert_string_equal(status_sqlstate(st), sqlstate);
    st_clear(st);
}

static status print_rows(void *s, const struct batch *b)
{
    return print_batch(s, b);
}

static status run_text(struct sql_context *c, struct arena *a, void *arg)
{
    struct job           *j = arg;
    struct background_sql sql = {.text = j->text, .sink = print_rows, .sink_arg = j->s};

    (void)a;
    j->attempts++;
    buf_reset(&j->s->out);
    TRY_RETURN(background_execute(c, &sql, NULL));
    return j->error != 0 ? status_new(j->error, "planted") : STATUS_OK;
}

static status insert_and_read(struct sql_context *c, struct arena *a, void *arg)
{
    static const char *const rows[][2] = {{"7", "it's"}, {"8", NULL}};

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct background_sql sql = {
            .text = "INSERT INTO t (n, s) VALUES ($1, $2)", .params = rows[i], .param_count = 2};
        uint64_t count;

        TRY_RETURN(background_execute(c, &sql, &count));
        assert_int_equal(count, 1);
    }
    return run_text(c, a, arg);
}

SQL_TEST(parameters)
{
    struct job j = {.s = s, .text = "SELECT *, current_database() FROM t ORDER BY k"};

    sql_run(s, "CREATE TABLE t (k serial PRIMARY KEY, n int, s text)");
    assert_st_ok(run(&j, insert_and_read));
    assert_string_equal(buf_cstr(&s->out), "1|7|it's|postgres\n2|8|null|postgres\n");
    assert_rows(s, "SELECT count(*) FROM t", "2\n");
}

static status lose_once(struct sql_context *c, struct arena *a, void *arg)
{
    struct job *j = arg;

    TRY_RETURN(background_execute(c, &(struct background_sql){.text = "TABLE t"}, NULL));
    if (j->attempts == 0)
        sql_run(j->s, "UPDATE t SET n = n + 10");
    return run_text(c, a, j);
}

SQL_TEST(lost_conflict)
{
    struct job j = {.s = s, .text = "UPDATE t SET n = n * 2"};

    sql_run(s, "CREATE TABLE t (n int); INSERT INTO t VALUES (1)");
    assert_st_ok(run(&j, lose_once));
    assert_int_equal(j.attempts, 2);
    assert_rows(s, "TABLE t", "22\n");
}

SQL_TEST(policy)
{
    static const struct {
        enum status_code error;
        const char      *sqlstate;
        int              attempts;
    } cases[] = {{ST_SERIALIZATION, "40001", 1 + RETRIES_MAX},
                 {ST_DEADLOCK, "40P01", 1 + RETRIES_MAX},
                 {ST_OUTCOME_UNKNOWN, "08007", 1}};

    sql_run(s, "CREATE TABLE t (n int)");
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct job j = {.s = s, .text = "INSERT INTO t VALUES (1)", .error = cases[i].error};

        assert_state(run(&j, run_text), cases[i].sqlstate);
        assert_int_equal(j.attempts, cases[i].attempts);
    }
    assert_rows(s, "TABLE t", "");
}

SQL_TEST(refusals)
{
    static const char *const cases[][2] = {{"", "0A000"},
                                           {"COMMIT", "0A000"},
                                           {"SELECT 1; SELECT 2", "42601"},
                                           {"SELECT $1::int", "42601"},
                                           {"TABLE missing", "42P01"},
                                           {"SELECT '\xff'", "22021"}};
    struct job               j = {.s = s};

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        j.text = cases[i][0];
        assert_state(run(&j, run_text), cases[i][1]);
    }
    assert_state(run_with(&j, &(struct background_options){.database_oid = 99999}, run_text),
                 "3D000");
}

static status cancel_and_run(struct sql_context *c, struct arena *a, void *arg)
{
    fiber_cancel(fiber_self(c->env));
    return run_text(c, a, arg);
}

SQL_TEST(cancellation)
{
    struct job j = {.s = s, .text = "SELECT count(*) FROM generate_series(1, 100000000000)"};

    assert_state(run(&j, cancel_and_run), "57014");
    env_cancel_clear(s->f->env);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("statements take parameters, see earlier ones and commit", parameters),
        T("work that loses a conflict runs again and takes effect once", lost_conflict),
        T("conflicts and deadlocks are retried alike, an unknown outcome never", policy),
        T("bad statements and a missing database are errors", refusals),
        T("cancelling the fiber ends a long statement", cancellation),
    };

    return cmocka_run_group_tests_name("sql_statement background", tests, NULL, NULL);
}
