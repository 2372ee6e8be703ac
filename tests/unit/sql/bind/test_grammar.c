/* The dialect 15 lacks what PostgreSQL 17's grammar has added. */
#include "sql/context.h"
#include "sql/parse/parse.h"
#include "tests/common/test.h"

static const PgQuery__ResTarget *first_target(struct arena *a, const char *sql)
{
    struct parse_result r;

    assert_st_ok(parse_statements(NULL, a, slice_make(sql, strlen(sql)), &r));
    return r.statements[0].node->select_stmt->target_list[0]->res_target;
}

static void expect_error(const char *sql, enum status_code code, const char *message)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    struct parse_result         r;
    status                      st = parse_statements(NULL, a, slice_make(sql, strlen(sql)), &r);

    if (st_ok(st) || status_code(st) != code || strstr(status_message(st), message) == NULL)
        fail_msg("%s: %s", sql, st_ok(st) ? "no error" : status_message(st));
    st_clear(st);
}

static void newer_words(void **state)
{
    static const char *const words[] = {
        "system_user", "json",          "json_value",   "json_array", "json_arrayagg",
        "json_object", "json_table",    "merge_action", "keep",       "keys",
        "conditional", "unconditional", "format"};
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        const char               *w = words[i];
        const PgQuery__ResTarget *t =
            first_target(a, arena_printf(a, "select %s(%s, '%s') %s from %s", w, w, w, w, w));
        const PgQuery__FuncCall *call = t->val->func_call;

        assert_string_equal(t->name, w);
        assert_int_equal(call->n_funcname, 1);
        assert_string_equal(call->funcname[0]->string->sval, w);
        assert_string_equal(call->args[0]->column_ref->fields[0]->string->sval, w);
        assert_string_equal(call->args[1]->a_const->sval->sval, w);
    }
    assert_string_equal(first_target(a, "select 1 as System_UseR")->name, "system_user");
    expect_error("select 1 a SYSTEM_USER", ST_SYNTAX_ERROR, "at or near \"SYSTEM_USER\"");
}

static void newer_clauses(void **state)
{
    static const char *const clauses[] = {
        "select 0x1F",
        "select 1_000",
        "select $1a",
        "select 1 is json",
        "select json_object('a': 1)",
        "select now() at local",
        "merge into t using u on true when matched then delete returning *",
        "merge into t using u on true when not matched by source then delete",
        "merge into t using u on true when not matched by target then do nothing",
        "grant a to b with inherit true",
        "grant a to b with admin false",
        "revoke set option for a from b",
        "create table t (a text storage plain)",
        "alter table t add a text storage plain",
        "alter table t alter a set expression as (1)",
        "alter table t alter a set statistics default",
        "alter table t alter a set storage default",
        "alter table t set access method default",
        "alter statistics s set statistics default",
        "create statistics on a, b from t",
        "reindex database",
        "alter domain d add not null",
        "create view v as select (select now() at local)"};

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(clauses); i++) {
        SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
        struct parse_result         r;

        expect_error(clauses[i], ST_SYNTAX_ERROR, "");
        if (strchr(clauses[i], '$') == NULL)
            assert_st_ok(parse_statements_as(&(struct sql_context){0}, GRAMMAR_17, a,
                                             slice_cstr(clauses[i]), &r));
    }
}

static void missing_aliases(void **state)
{
    static const char *const valid[] = {
        "select from ((select) join ((values (1)) order by 1) on true), lateral (table t) x, "
        "(select)",
        "select trim(from (select)), 1 is distinct from (select), t.from, (select) from (select) "
        "t, (select)",
        "select from (values join (select) using (a)) group by 1, (select) order by 1, (select)",
        "select from (select) union values (1), ((select)); select 1 rows from (select) for update",
        "delete from t using (select), (select) where join((select)) returning 1, (select)",
        "prepare p as merge into t using (select) on true when matched then delete",
        "create rule r as on delete to t do (select from (select); select 1, (select))",
        "create policy p on t for delete using ((select from (select)))",
        "select from (select), t as of timestamp (select from (select))"};
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    const char         *text = "select from (select); select from (select é), (select) where x";
    struct parse_result r;
    status              st;

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(valid); i++)
        assert_st_ok(parse_statements(NULL, a, slice_cstr(valid[i]), &r));
    assert_st_ok(parse_statements(NULL, a, slice_cstr(text), &r));
    const PgQuery__SelectStmt *second = r.statements[1].node->select_stmt;

    assert_true(slice_eq_cstr(r.statements[0].text, "select from (select)"));
    assert_true(slice_eq_cstr(r.statements[1].text, strchr(text, ';') + 2));
    assert_null(second->from_clause[1]->range_subselect->alias);
    assert_int_equal(second->where_clause->column_ref->location, strlen(text) - 1);
    st = parse_statements(NULL, a, SLICE_LIT("select from (select é), (select)(a)"), &r);
    assert_string_equal(status_message(st), "syntax error at or near \"(\"");
    assert_int_equal(status_fields(st)->position, 33);
    st_clear(st);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a subquery in FROM needs no alias, and locations stay those of the text",
          missing_aliases),
        T("words that only a newer grammar knows are names", newer_words),
        T("only the grammar of 17 has its clauses", newer_clauses),
    };

    return cmocka_run_group_tests_name("grammar", tests, NULL, NULL);
}
