/* Joins of many rows: their tables, filters and plans, and what they do when the statistics are
 * wrong. The answers are compared with those of merge joins and plain subqueries. */
#include <stdlib.h>

#include "tests/unit/sql/exec/fixture.h"

static void analyze(struct sql_fixture *s, const char *table)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(s->f->env), NULL);
    const struct table_desc    *t;

    sql_begin(s, TXN_READ_COMMITTED);
    assert_st_ok(catalog_table_by_name(s->context.catalog, NULL, table, &t));
    assert_st_ok(ddl_analyze(&s->context, a, t));
    assert_st_ok(sql_commit(s));
}

/* Rows `first` to `last`. Every 13th has no k; n changes its scale in the middle of large
 * tables. */
static void add_rows(struct sql_fixture *s, const char *table, int first, int last)
{
    char sql[400];

    snprintf(sql, sizeof sql,
             "INSERT INTO %s SELECT g, CASE WHEN g %% 13 <> 0 THEN g * 7 %% 1500 END, g %% 5, "
             "'s' || g %% 900, CASE WHEN g < 2000 THEN g + 0.50 ELSE g END, g * 100000000000 "
             "FROM generate_series(%d, %d) g",
             table, first, last);
    sql_run(s, sql);
}

/* It has `rows` rows, and the planner knows of the first `known`, as if another node had written
 * the rest. */
static void make_table(struct sql_fixture *s, const char *table, int known, int rows)
{
    char sql[200];

    snprintf(sql, sizeof sql,
             "CREATE TABLE %s (id int PRIMARY KEY, k int, j int, s text, n numeric, wide bigint)",
             table);
    sql_run(s, sql);
    add_rows(s, table, 1, known);
    analyze(s, table);
    add_rows(s, table, known + 1, rows);
    catalog_close(s->catalog);
    assert_st_ok(catalog_open(s->f->env, s->f->txns, "admin", &s->catalog));
}

/* The text of EXPLAIN ANALYZE. */
static const char *measured(struct sql_fixture *s, const char *text)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(s->f->env), NULL);
    struct parse_result         parsed;
    struct query               *q;
    struct plan                *plan;
    struct execution           *x;
    const struct batch         *b;
    status                      st;

    assert_st_ok(parse_statements(s->f->env, a, slice_cstr(text), &parsed));
    sql_begin(s, TXN_SERIALIZABLE);
    assert_st_ok(bind_statement(&s->context, a, parsed.statements[0].node, text, NULL, &q));
    assert_st_ok(plan_query(&s->context, a, q, &plan));
    assert_st_ok(execution_open(&s->context, plan, NULL, NULL, 0, NULL, true, &x));
    while (st_ok(st = execution_next(x, 0, &b)))
        continue;
    assert_true(st == STATUS_NO_DATA);
    buf_reset(&s->out);
    assert_st_ok(plan_explain(&s->context, plan, x,
                              &(struct explain_options){.analyze = true, .costs = true}, &s->out));
    execution_close(x);
    sql_rollback(s);
    return buf_cstr(&s->out);
}

static void assert_plan(struct sql_fixture *s, const char *query, const char *part, bool has_it)
{
    const char *plan = measured(s, query);

    if ((strstr(plan, part) != NULL) != has_it)
        fail_msg("%s\n%s%s \"%s\"", query, plan, has_it ? "lacks" : "has", part);
}

/* The plan has that part, unless it is NULL, and gives the right rows. */
static void check(struct sql_fixture *s, const char *query, const char *part)
{
    struct sql_settings *o = &s->context.settings, before = *o;
    char                *got = sql_answer(s, query, true), *expected;

    if (part != NULL)
        assert_plan(s, query, part, true);
    o->no_hashjoin = o->no_nestloop = o->no_bulk_costs = o->no_subquery_cache = true;
    o->no_mergejoin = false;
    expected = sql_answer(s, query, true);
    *o = before;
    if (strcmp(got, expected) != 0)
        fail_msg("%s\ngives %.200s\nand not %.200s", query, got, expected);
    free(got);
    free(expected);
}

static void only_hash(struct sql_fixture *s)
{
    s->context.settings.no_mergejoin = s->context.settings.no_nestloop = true;
}

static void work_mem(struct sql_fixture *s, size_t bytes)
{
    s->context.temp.dir = "/tmp";
    s->context.settings.work_mem = bytes;
}

/* ---- tables ---- */

SQL_TEST(every_index)
{
    static const char *const conditions[] = {
        "a.id = b.id",                  /* direct, no duplicates */
        "a.k = b.k",                    /* direct, with duplicates and nulls */
        "a.id * 1000 = b.k * 1000",     /* packed */
        "a.k = b.id AND a.id = b.k",    /* packed, of two keys */
        "a.wide = b.wide",              /* hashed */
        "a.s = b.s AND a.j = b.j",      /* hashed, with a text */
        "a.n = b.n",                    /* hashed, of two scales */
        "a.k = b.k AND a.id < b.id - 9" /* with a condition */
    };

    make_table(s, "a", 700, 700);
    make_table(s, "b", 2300, 2300);
    only_hash(s);
    for (size_t i = 0; i < ARRAY_LEN(conditions); i++) {
        char query[200];

        work_mem(s, i % 2 == 0 ? 0 : 8192);
        snprintf(query, sizeof query, "SELECT a.id, a.s, b.n, b.k FROM a FULL JOIN b ON %s",
                 conditions[i]);
        check(s, query, "Hash Full Join");
        work_mem(s, i % 2 == 1 ? 0 : 8192);
        snprintf(query, sizeof query, "SELECT a.id, a.s, b.n, b.k FROM a JOIN b ON %s",
                 conditions[i]);
        check(s, query, "Hash Join");
    }
    work_mem(s, 0);
    sql_run(
        s, "INSERT INTO a (id, wide) VALUES (-1, -9223372036854775808), (-2, 9223372036854775807);"
           "INSERT INTO b (id, wide) VALUES (-3, -9223372036854775808), (-4, 9223372036854775807)");
    assert_rows(s, "SELECT a.id, b.id FROM a JOIN b USING (wide) WHERE a.id < 0 ORDER BY 1",
                "-2|-4\n-1|-3\n");
}

SQL_TEST(unmatched_in_place)
{
    sql_run(s, "CREATE TABLE a (id int PRIMARY KEY); INSERT INTO a VALUES (1), (2), (3), (4);"
               "CREATE TABLE b (id int PRIMARY KEY, a int);"
               "INSERT INTO b VALUES (1, 4), (2, 2), (3, 3), (4, 2)");
    s->context.settings.no_mergejoin = true;
    for (int way = 0; way < 2; way++) {
        s->context.settings.no_hashjoin = way == 0;
        s->context.settings.no_nestloop = way == 1;
        assert_rows(
            s, "SELECT a.id, b.id FROM a LEFT JOIN b ON b.a = a.id AND a.id + b.id <> 6 OFFSET 0",
            "1|null\n2|2\n3|null\n4|1\n");
    }
}

/* ---- sides ---- */

static const struct {
    const char *query, *planned;
} kinds[] = {
    {"SELECT a.id, a.s, b.n FROM a LEFT JOIN b ON a.k = b.k", "Hash Right Join"},
    {"SELECT a.id, b.s FROM a LEFT JOIN b ON a.k = b.k AND a.j < b.j", "Hash Right Join"},
    {"SELECT * FROM a WHERE EXISTS (SELECT FROM b WHERE b.k = a.k AND b.j < 2)",
     "Hash Right Semi Join"},
    {"SELECT * FROM a WHERE EXISTS (SELECT FROM b WHERE b.j = a.j AND b.k < a.j)",
     "Hash Right Semi Join"},
    {"SELECT * FROM a WHERE NOT EXISTS (SELECT FROM b WHERE b.k = a.k AND b.id > a.id)",
     "Hash Right Anti Join"},
    {"SELECT * FROM a WHERE NOT EXISTS (SELECT FROM b WHERE b.s = a.s AND b.j < 4)",
     "Hash Right Anti Join"},
};

SQL_TEST(builds_left)
{
    make_table(s, "a", 150, 150);
    make_table(s, "b", 3000, 3000);
    only_hash(s);
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        work_mem(s, 0);
        check(s, kinds[i].query, kinds[i].planned);
        work_mem(s, 1024);
        check(s, kinds[i].query, NULL);
    }
    s->context.settings.no_right_joins = true;
    assert_plan(s, kinds[0].query, "Hash Left Join", true);
}

/* As in a nested loop, only a row that has found no match before it meets the row that fails. */
SQL_TEST(builds_left_and_fails)
{
    static const char query[] = "SELECT a.id FROM a WHERE EXISTS "
                                "(SELECT FROM b WHERE b.id = a.id AND 1 / (b.id - 100) < 5)";
    char              limited[200];

    make_table(s, "a", 150, 150);
    make_table(s, "b", 4000, 4000);
    only_hash(s);
    s->context.settings.no_join_filters = true;
    assert_error(s, query, "22012: division by zero");
    snprintf(limited, sizeof limited,
             "SELECT count(*) FROM (%s OFFSET 0) x, LATERAL (SELECT x.id) y", query);
    assert_error(s, limited, "22012: division by zero");
    snprintf(limited, sizeof limited, "SELECT * FROM (%s OFFSET 0) x OFFSET 98 LIMIT 1", query);
    assert_plan(s, limited, "Hash Right Semi Join", true);
    assert_rows(s, limited, "99\n");
}

SQL_TEST(swaps)
{
    static const char inner[] = "SELECT a.id, a.s, b.n FROM a JOIN b ON a.k = b.k";

    make_table(s, "a", 100, 100);
    make_table(s, "b", 20, 12000);
    only_hash(s);
    sql_run(s, "DELETE FROM b WHERE j = 4 AND id < 5000");
    check(s, kinds[1].query, "Adapted: swapped sides");
    check(s, kinds[3].query, "Adapted: swapped sides");
    check(s, kinds[4].query, "Adapted: swapped sides");
    s->context.settings.no_adaptive_joins = true;
    assert_plan(s, kinds[1].query, "Adapted", false);
    s->context.settings.no_adaptive_joins = false;
    work_mem(s, 128 << 10);
    check(s, "SELECT a.id, b.n FROM a JOIN (SELECT * FROM b WHERE j < 9) b ON a.k = b.k", NULL);
    check(s, kinds[0].query, "Batches: 1 ");

    /* The left side is large too: the rows that were read ahead must not get lost. */
    add_rows(s, "a", 101, 7000);
    check(s, "SELECT count(*), sum(a.n), sum(b.id) FROM a LEFT JOIN b ON a.id = b.k", NULL);
    work_mem(s, 0);
    check(s, "SELECT count(*), sum(a.n), sum(b.id) FROM a LEFT JOIN b ON a.id = b.k", NULL);
    assert_plan(s, inner, "Adapted", false);
}

/* ---- methods ---- */

SQL_TEST(loop_becomes_hash_join)
{
    static const char *const queries[] = {
        "SELECT a.id, b.s FROM a JOIN b ON b.id = a.k ORDER BY a.id",
        "SELECT a.id, b.id FROM a LEFT JOIN b ON b.k = a.k AND b.j <> a.j ORDER BY a.id",
        "SELECT a.id FROM a WHERE EXISTS (SELECT FROM b WHERE b.id = a.k AND b.j > 1)",
        "SELECT a.id FROM a WHERE NOT EXISTS (SELECT FROM b WHERE b.k = a.id AND b.j > a.j)",
    };
    struct sql_settings *o = &s->context.settings;

    make_table(s, "a", 5, 1200);
    make_table(s, "b", 2000, 2000);
    sql_run(s, "CREATE INDEX b_k ON b (k)");
    o->no_mergejoin = true;
    for (size_t i = 0; i < ARRAY_LEN(queries); i++) {
        char *adapted = sql_answer(s, queries[i], false);

        assert_plan(s, queries[i], "Adapted: changed to Hash Join", true);
        o->no_adaptive_joins = true;
        assert_rows(s, queries[i], adapted);
        o->no_adaptive_joins = false;
        free(adapted);
    }
    /* No look-up finds the row that fails. */
    assert_plan(s, "SELECT * FROM a JOIN b ON b.id = a.k AND 1 / (b.id - 1900) < 1", "Adapted",
                false);
    work_mem(s, 8192); /* parts would lose the order */
    assert_plan(s, queries[0], "Adapted", false);
    check(s, queries[0], NULL);
}

/* ---- filters ---- */

SQL_TEST(filters)
{
    static const char direct[] = "SELECT b.id FROM b JOIN a ON b.id = a.id";

    make_table(s, "a", 10, 10);
    make_table(s, "b", 3000, 3000);
    make_table(s, "c", 2500, 2500);
    only_hash(s);
    check(s, direct, "Rows Removed by Join Keys: 2990");
    check(s, "SELECT b.id FROM b JOIN a ON b.wide = a.wide", "Rows Removed by Join Keys: 2990");
    check(s, "SELECT * FROM a JOIN (SELECT k, count(*), sum(n) FROM b GROUP BY k) g ON g.k = a.k",
          "Rows Removed by Join Keys: 2981");
    check(s,
          "SELECT * FROM a JOIN (SELECT b.id, c.s FROM b JOIN c ON c.id = b.id ORDER BY c.s) x "
          "ON x.id = a.id",
          "Rows Removed by Join Keys: 2490");
    /* Not below a limit, nor into a side whose missing rows would bring others out. */
    check(s, "SELECT * FROM a JOIN (SELECT k FROM b ORDER BY id DESC LIMIT 1500) x ON x.k = a.k",
          NULL);
    check(s,
          "SELECT * FROM a JOIN (SELECT c.id FROM b LEFT JOIN c ON c.id = b.id "
          "WHERE b.id < 2000 AND 1 / coalesce(c.id, 0) < 2 ORDER BY b.s) x ON x.id = a.id",
          NULL);
    check(s, "SELECT b.id, a.s FROM b LEFT JOIN a ON b.id = a.id", NULL);
    s->context.settings.no_nestloop = false;
    check(s,
          "SELECT id FROM a WHERE EXISTS (SELECT FROM b JOIN c ON c.id = b.id "
          "WHERE b.j + b.k < 100 AND b.s = 's1' AND c.k = a.k)",
          NULL);
    only_hash(s);
    s->context.settings.no_join_filters = true;
    assert_plan(s, direct, "Join Keys", false);
}

/* ---- subqueries ---- */

SQL_TEST(correlated_subqueries)
{
    make_table(s, "a", 600, 600);
    make_table(s, "b", 1200, 1200);
    sql_run(s, "CREATE INDEX b_k ON b (k)");
    /* Keys without rows, and null keys, count 0. */
    check(s, "SELECT id, (SELECT count(*) + 1 FROM b WHERE b.k = a.id AND b.j > 0) FROM a",
          "Group Key: k");
    check(s, "SELECT id, (SELECT max(s) FROM b WHERE a.k = b.k AND b.j = a.j) FROM a", "Group Key");
    check(s, "SELECT id, (SELECT sum(1 / (b.k - 1400)) FROM b WHERE b.k = a.id) FROM a", NULL);
    /* Sixteen runs, and one more for each value. */
    check(s, "SELECT id, (SELECT s FROM b WHERE b.id > a.j ORDER BY id LIMIT 1) FROM a",
          "loops=21)");
    assert_rows(s,
                "SELECT DISTINCT (SELECT x::text FROM b WHERE id = 1) FROM "
                "(SELECT round(1, j) AS x FROM a OFFSET 0) y ORDER BY 1",
                "1\n1.0\n1.00\n1.000\n1.0000\n");
}

SQL_TEST(not_in)
{
    make_table(s, "a", 20, 20);
    make_table(s, "b", 15, 15);
    assert_plan(s, "SELECT FROM a WHERE id NOT IN (SELECT id FROM b)", "Anti Join", true);
    assert_rows(s, "SELECT count(*) FROM a WHERE id NOT IN (SELECT id FROM b WHERE j > 0)", "8\n");
    assert_rows(s, "SELECT count(*) FROM a WHERE id NOT IN (SELECT k FROM b)", "0\n");
    assert_rows(s, "SELECT count(*) FROM a WHERE k NOT IN (SELECT id FROM b)", "17\n");
    assert_rows(
        s, "SELECT count(*) FROM a LEFT JOIN b USING (id) WHERE b.id NOT IN (SELECT id FROM a)",
        "0\n");
    assert_rows(
        s, "SELECT count(*) FROM a WHERE id NOT IN (SELECT b.id FROM a LEFT JOIN b USING (id))",
        "0\n");
    assert_rows(s, "SELECT count(*) FROM a WHERE id NOT IN (SELECT id FROM b GROUP BY ROLLUP (id))",
                "0\n");
}

/* ---- plans ---- */

SQL_TEST(plans)
{
    static const char many[] = "SELECT count(b.s) FROM a JOIN b ON b.id = a.k";

    make_table(s, "a", 1500, 1500);
    make_table(s, "b", 12000, 12000);
    make_table(s, "c", 4, 4);
    s->context.settings.no_adaptive_joins = true;
    assert_plan(s, many, "Hash Join", true);
    assert_plan(s, "SELECT count(b.s) FROM a JOIN b ON b.id = a.k WHERE a.id < 50", "Nested Loop",
                true);
    /* The semi-join leaves four rows, for which look-ups are best. */
    check(s, "SELECT b.s FROM a JOIN b ON b.id = a.k WHERE a.id IN (SELECT id FROM c)",
          "Index Scan using b_pkey");
    assert_plan(s, "SELECT FROM (SELECT id FROM a WHERE abs(j) = 2 OFFSET 0) x", "rows=300 width",
                true);
    assert_plan(s, "SELECT FROM a WHERE j <> 1", "rows=1200 width", true);
    s->context.settings.no_bulk_costs = true;
    assert_plan(s, many, "Nested Loop", true);
}

SQL_TEST(dates_and_timestamps)
{
    sql_run(s, "CREATE TABLE t (d date); INSERT INTO t VALUES ('1999-12-30'), ('1999-12-31'),"
               "('2000-01-01'), ('infinity'), ('-infinity'), ('294277-01-01')");
    assert_rows(s, "EXPLAIN SELECT FROM t WHERE d <= date '1999-12-30' + interval '1 day'",
                "Seq Scan on t\n  Filter: (d <= '1999-12-31'::date)\n");
    assert_rows(s,
                "SELECT count(*) FILTER (WHERE d < timestamp '1999-12-31'),"
                "count(*) FILTER (WHERE timestamp '1999-12-31' <= d),"
                "count(*) FILTER (WHERE d = timestamp '1999-12-31'),"
                "count(*) FILTER (WHERE d > timestamp '1999-12-30 00:00:01') FROM t",
                "2|4|1|4\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("each kind of table finds the same matches, in memory and in parts", every_index),
        T("a left row without a match keeps its position", unmatched_in_place),
        T("left, semi- and anti-joins keep their smaller side", builds_left),
        T("a right semi-join gives the rows before one that fails", builds_left_and_fails),
        T("a hash join whose table outgrows its estimate swaps sides", swaps),
        T("many more look-ups than planned become a hash join, in the same order",
          loop_becomes_hash_join),
        T("a join's keys filter the scans below joins, sorts and aggregates", filters),
        T("correlated subqueries keep their results, or run for all keys", correlated_subqueries),
        T("NOT IN is an anti-join only where no null can come", not_in),
        T("many look-ups cost more than a scan, and few less", plans),
        T("a date is compared with midnight as with a date", dates_and_timestamps),
    };

    return cmocka_run_group_tests_name("sql_exec large joins", tests, NULL, NULL);
}
