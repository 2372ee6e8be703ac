/* The checks of query trees and of finished plans. */
#include "sql/plan/rewrite/check.h"
#include "tests/unit/sql/exec/fixture.h"

static const struct planted {
    uint32_t    bug;
    const char *name, *query, *rows, *fault;
} cases[] = {
    /* `near` is looked for one level too far out: where nothing is, and where `far` is. */
    {PLANNER_BUG_CTE_LEVEL, "a merged subquery reads WITH at its old level",
     "WITH near AS MATERIALIZED (SELECT 2 AS n) "
     "SELECT id FROM (SELECT id FROM t WHERE id > (TABLE near)) s",
     "3\n", "has lost its WITH query"},
    {PLANNER_BUG_CTE_LEVEL, "a merged subquery reads an outer WITH",
     "WITH far AS MATERIALIZED (SELECT 1 AS n) "
     "SELECT (WITH near AS MATERIALIZED (SELECT 2 AS n) SELECT id FROM "
     "(SELECT id FROM t WHERE id > (TABLE near)) s) FROM far",
     "3\n", "has lost its WITH query"},
    {PLANNER_BUG_VOLATILE_COPY, "a volatile call becomes a bound",
     "SELECT id FROM t WHERE (id, n) > (2, 9 + random()::int) AND (id, n) < (4 + random()::int, 0)",
     "3\n", "a volatile call occurs more often"},
    {PLANNER_BUG_HIDDEN_ORDER, "partitions sort hidden rows",
     "SELECT n FROM secret ORDER BY 6 / n LIMIT 1", "4\n", "a sort key that may leak"},
    {PLANNER_BUG_OPEN_BARRIER, "a condition that can fail enters a barrier view",
     "SELECT id FROM barrier WHERE 6 / n = 3", "3\n", "has entered a barrier view"},
    {PLANNER_BUG_LOCK_BELOW_JOIN, "a view locks the rows that a join rejects",
     "SELECT v.id FROM plain v, t WHERE v.id = t.n + 3 FOR UPDATE OF v", "3\n",
     "a row lock lies below the joins"},
    {PLANNER_BUG_LOCK_BELOW_FILTER, "a subquery locks the rows that a filter rejects",
     "SELECT id FROM (SELECT id FROM t FOR UPDATE) s WHERE id = 3", "3\n",
     "a row lock lies below a filter"},
};

static void create_schema(struct sql_fixture *s)
{
    sql_run(s, "CREATE TABLE t (id int PRIMARY KEY, n int);"
               "INSERT INTO t VALUES (1, 0), (2, 1), (3, 2);"
               "CREATE VIEW plain AS TABLE t;"
               "CREATE VIEW barrier WITH (security_barrier) AS SELECT * FROM t WHERE n + 0 > 0;"
               "CREATE TABLE secret (id int, n int) PARTITION BY LIST (id);"
               "CREATE TABLE part PARTITION OF secret DEFAULT;"
               "CREATE INDEX ON secret ((6 / n));"
               "INSERT INTO secret SELECT 1, generate_series(1, 4);"
               "ALTER TABLE secret ENABLE ROW LEVEL SECURITY;"
               "CREATE POLICY p ON secret USING (random() < id);"
               "CREATE ROLE reader; GRANT ALL ON t, plain, barrier, secret TO reader");
    s->context.settings.row_security = s->context.settings.no_seqscan = true;
    s->context.user_oid = (uint32_t)strtoul(sql_rows(s, "SELECT 'reader'::regrole::oid"), NULL, 10);
}

SQL_TEST(intact)
{
    create_schema(s);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_rows(s, cases[i].query, cases[i].rows);
}

static const struct planted *current;
static bool                  is_noticed;

SQL_TEST(with_bug)
{
    status st;

    create_schema(s);
    s->context.planner_bugs = current->bug;
    st = sql_try(s, current->query);
    is_noticed = !st_ok(st) && strstr(status_message(st), current->fault) != NULL;
    st_clear(st);
}

static bool fails(UNUSED uint64_t seed, UNUSED uint32_t bug)
{
    with_bug(NULL);
    return is_noticed;
}

static void planted(UNUSED void **state)
{
    if (!PLANTED(true))
        skip();
    for (current = cases; current < cases + ARRAY_LEN(cases); current++)
        test_notices(fails, current->bug, current->name, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("queries pass the checks if no bug is switched on", intact),
        T("planted bugs are noticed", planted),
    };

    return cmocka_run_group_tests_name("sql_exec rewrites", tests, NULL, NULL);
}
