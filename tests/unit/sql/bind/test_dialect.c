/* The language is PostgreSQL 15's with every libpg_query. */
#include <pg_query.h>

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
    static const struct {
        int         since;
        const char *text;
    } clauses[] = {{16, "select 0x1F"},
                   {16, "select 1_000"},
                   {16, "select $1a"},
                   {16, "select 1 is json"},
                   {16, "select json_object('a': 1)"},
                   {17, "select now() at local"},
                   {17, "merge into t using u on true when matched then delete returning *"},
                   {17, "merge into t using u on true when not matched by source then delete"},
                   {17, "merge into t using u on true when not matched by target then do nothing"},
                   {16, "grant a to b with inherit true"},
                   {16, "grant a to b with admin false"},
                   {16, "revoke set option for a from b"},
                   {16, "create table t (a text storage plain)"},
                   {16, "alter table t add a text storage plain"},
                   {17, "alter table t alter a set expression as (1)"},
                   {17, "alter table t alter a set statistics default"},
                   {16, "alter table t alter a set storage default"},
                   {17, "alter table t set access method default"},
                   {17, "alter statistics s set statistics default"},
                   {16, "create statistics on a, b from t"},
                   {16, "reindex database"},
                   {17, "alter domain d add not null"},
                   {17, "create view v as select (select now() at local)"}};

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(clauses); i++)
        expect_error(clauses[i].text,
                     PG_VERSION_NUM / 10000 < clauses[i].since ? ST_SYNTAX_ERROR
                                                               : ST_FEATURE_NOT_SUPPORTED,
                     "");
    expect_error("select * from (select 1)", ST_SYNTAX_ERROR,
                 "subquery in FROM must have an alias");
    expect_error("select * from t, (values (1))", ST_SYNTAX_ERROR,
                 "VALUES in FROM must have an alias");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("words that only a newer grammar knows are names", newer_words),
        T("no clause of a newer grammar reaches the binder", newer_clauses),
    };

    return cmocka_run_group_tests_name("dialect", tests, NULL, NULL);
}
