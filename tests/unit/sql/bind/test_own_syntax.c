#include "sql/parse/own_syntax.h"
#include "sql/types/datetime/hlc_value.h"
#include "tests/unit/sql/bind/fixture.h"

#define NODE(kind) PG_QUERY__NODE__NODE_##kind

static const PgQuery__Node *parse(struct fixture *f, const char *text)
{
    struct parse_result parsed;
    status              st = parse_statements(NULL, f->arena, slice_cstr(text), &parsed);

    if (!st_ok(st))
        fail_msg("%s: %s", text, status_message(st));
    assert_int_equal(parsed.count, 1);
    return parsed.statements[0].node;
}

static void forms_are_read(void **state)
{
    static const struct {
        const char   *text;
        enum own_kind kind;
        unsigned      node, time;
    } forms[] = {
        {"SELECT * FROM t AS OF SYSTEM TIME '-1s' WHERE a = 1", OWN_AS_OF, NODE(SELECT_STMT),
         NODE(A_CONST)},
        {"select 1 from t, u order by 1 as /* é */ of system time now() - interval '1' hour",
         OWN_AS_OF, NODE(SELECT_STMT), NODE(A_EXPR)},
        {"(TABLE t UNION TABLE u) AS OF SYSTEM TIME $1::timestamp with time zone LIMIT 1",
         OWN_AS_OF, NODE(SELECT_STMT), NODE(TYPE_CAST)},
        {"SELECT (SELECT 1 FROM u AS OF SYSTEM TIME f()) FROM t AS OF SYSTEM TIME f()", OWN_AS_OF,
         NODE(SELECT_STMT), NODE(FUNC_CALL)},
        {"COPY (TABLE t AS OF SYSTEM TIME CASE WHEN a THEN 1 END) TO STDOUT", OWN_AS_OF,
         NODE(COPY_STMT), NODE(CASE_EXPR)},
        {"EXPLAIN DECLARE c CURSOR FOR TABLE t AS OF SYSTEM TIME x AT TIME ZONE 'UTC'", OWN_AS_OF,
         NODE(EXPLAIN_STMT), NODE(FUNC_CALL)},
        {"BEGIN AS OF SYSTEM TIME '-1s' ISOLATION LEVEL SERIALIZABLE", OWN_AS_OF_BEGIN,
         NODE(TRANSACTION_STMT), NODE(A_CONST)},
        {"SET TRANSACTION DEFERRABLE, AS OF SYSTEM TIME 1.5", OWN_AS_OF_BEGIN,
         NODE(VARIABLE_SET_STMT), NODE(A_CONST)},
        {"CREATE DATABASE b TEMPLATE a AS OF SYSTEM TIME now() OWNER o", OWN_AS_OF_TEMPLATE,
         NODE(CREATEDB_STMT), NODE(FUNC_CALL)},
        {"DROP TABLE a, purge CASCADE PURGE", OWN_PURGE, NODE(DROP_STMT), 0},
        {"DROP DATABASE d WITH (FORCE) PURGE", OWN_PURGE, NODE(DROPDB_STMT), 0},
        {"TRUNCATE t PURGE;", OWN_PURGE, NODE(TRUNCATE_STMT), 0},
        {"DELETE FROM t WHERE true PURGE", OWN_PURGE, NODE(DELETE_STMT), 0},
        {"ALTER TABLE t DROP COLUMN c PURGE", OWN_PURGE, NODE(ALTER_TABLE_STMT), 0},
        {"ALTER TABLE IF EXISTS ONLY s.t PURGE", OWN_PURGE, NODE(ALTER_TABLE_STMT), 0},
        {"UNDROP SCHEMA s AS n", OWN_UNDROP, NODE(LIST), 0},
        {"RESTORE TABLE t TO SYSTEM TIME'-1h'", OWN_RESTORE, NODE(LIST), NODE(A_CONST)},
        {"PURGE TABLE t", OWN_PURGE_DROPPED, NODE(LIST), 0},
        {"CREATE DATABASE region OWNER region PRIMARY REGION = a REGIONS b, 'c' SURVIVE ZONE "
         "FAILURE",
         OWN_PLACEMENT, NODE(CREATEDB_STMT), 0},
        {"CREATE DATABASE b PRIMARY REGION a TEMPLATE a AS OF SYSTEM TIME f() PLACEMENT DEFAULT",
         OWN_AS_OF_TEMPLATE, NODE(CREATEDB_STMT), NODE(FUNC_CALL)},
        {"CREATE TABLE locality (locality global) LOCALITY REGIONAL BY ROW AS r", OWN_PLACEMENT,
         NODE(CREATE_STMT), 0},
        {"ALTER DATABASE d DROP REGION IF EXISTS a", OWN_PLACEMENT, NODE(ALTER_DATABASE_STMT), 0},
        {"ALTER TABLE s.t SET LOCALITY GLOBAL", OWN_PLACEMENT, NODE(ALTER_TABLE_STMT), 0},
        {"ALTER INDEX IF EXISTS i CONFIGURE ZONE USING ''", OWN_PLACEMENT, NODE(ALTER_TABLE_STMT),
         0},
        {"SHOW REGIONS FROM DATABASE", OWN_SHOW_REGIONS, NODE(VARIABLE_SHOW_STMT), 0},
    };

    for (size_t i = 0; i < ARRAY_LEN(forms); i++) {
        const PgQuery__Node     *n = parse(*state, forms[i].text);
        const struct own_syntax *own = own_syntax_of(n);

        if (own == NULL || own->kind != forms[i].kind || n->node_case != forms[i].node ||
            (own->time != NULL ? own->time->node_case : 0) != forms[i].time)
            fail_msg("%s", forms[i].text);
    }
}

static void names_are_the_grammars(void **state)
{
    const struct own_syntax *own =
        own_syntax_of(parse(*state, "RESTORE TABLE S.\"A b\" TO SYSTEM TIME 'é' AS Restore"));

    assert_string_equal(own->name->schemaname, "s");
    assert_string_equal(own->name->relname, "A b");
    assert_string_equal(own->new_name->relname, "restore");
    assert_int_equal(own->time->a_const->location, 37);
}

static void words_stay_names(void **state)
{
    struct fixture     *f = *state;
    struct parse_result parsed;

    assert_null(own_syntax_of(parse(f, "SELECT undrop, restore purge")));
    assert_st_ok(parse_statements(
        NULL, f->arena,
        SLICE_LIT("DELETE FROM t purge; CREATE RULE r AS ON INSERT TO t DO (NOTIFY a; NOTIFY b);;"
                  "TRUNCATE t PURGE; SELECT 1 AS OF SYSTEM TIME 2; BEGIN AS OF SYSTEM TIME 3"),
        &parsed));
    assert_int_equal(parsed.count, 5);
    assert_null(own_syntax_of(parsed.statements[0].node));
    assert_true(own_syntax_is(parsed.statements[2].node, OWN_PURGE));
    assert_true(slice_eq_cstr(parsed.statements[2].text, "TRUNCATE t PURGE"));
    assert_int_equal(own_syntax_of(parsed.statements[4].node)->time->a_const->ival->ival, 3);
}

static void errors_have_positions(void **state)
{
    /* The text is `before` and `from`, and the error points between them. */
    static const struct {
        const char      *before, *from;
        enum status_code code;
    } cases[] = {
        {"SELECT 1 FROM t AS OF SYSTEM TIME 'ééé' WHERE ", "FROM", ST_SYNTAX_ERROR},
        {"SELECT 'ééé'; SELECT 'é' AS OF SYSTEM TIME 1 + ", "= 2", ST_SYNTAX_ERROR},
        {"SELECT 1 FROM t AS OF SYSTEM TIME 1 ", "JOIN u ON true", ST_SYNTAX_ERROR},
        {"SELECT 1 AS OF SYSTEM TIME", "", ST_SYNTAX_ERROR},
        {"", "AS OF SYSTEM TIME 1", ST_SYNTAX_ERROR},
        {"TABLE t ", "AS OF SYSTEM TIME 1 EXCEPT TABLE t", ST_FEATURE_NOT_SUPPORTED},
        {"SELECT (TABLE t ", "AS OF SYSTEM TIME 1)", ST_FEATURE_NOT_SUPPORTED},
        {"SELECT (TABLE t AS OF SYSTEM TIME 1) ", "AS OF SYSTEM TIME 2", ST_FEATURE_NOT_SUPPORTED},
        {"DELETE FROM t USING u ", "AS OF SYSTEM TIME 1", ST_FEATURE_NOT_SUPPORTED},
        {"CREATE VIEW v AS TABLE u ", "AS OF SYSTEM TIME 1", ST_FEATURE_NOT_SUPPORTED},
        {"CREATE DATABASE b ", "AS OF SYSTEM TIME 1", ST_SYNTAX_ERROR},
        {"SET x = 1 ", "AS OF SYSTEM TIME 1", ST_SYNTAX_ERROR},
        {"DROP VIEW v ", "PURGE", ST_SYNTAX_ERROR},
        {"EXPLAIN UPDATE t SET a = 1 WHERE true ", "PURGE", ST_SYNTAX_ERROR},
        {"UNDROP ", "VIEW v", ST_SYNTAX_ERROR},
        {"UNDROP SCHEMA a", ".b", ST_SYNTAX_ERROR},
        {"UNDROP TABLE ", "select", ST_SYNTAX_ERROR},
        {"PURGE TABLE a ", "AS b", ST_SYNTAX_ERROR},
        {"RESTORE TABLE t", "", ST_SYNTAX_ERROR},
        {"CREATE DATABASE d PRIMARY REGION", "", ST_SYNTAX_ERROR},
        {"CREATE DATABASE d PRIMARY REGION a SURVIVE ", "NODE FAILURE", ST_SYNTAX_ERROR},
        {"CREATE SEQUENCE s ", "LOCALITY GLOBAL", ST_SYNTAX_ERROR},
        {"ALTER DATABASE d ADD REGION a", ", b", ST_SYNTAX_ERROR},
        {"ALTER TABLE t SET LOCALITY REGIONAL BY TABLE IN a ", "PURGE", ST_SYNTAX_ERROR},
        {"ALTER TABLE t CONFIGURE ZONE USING ", "num_replicas = 5", ST_SYNTAX_ERROR},
        {"SHOW REGIONS FROM ", "TABLE t", ST_SYNTAX_ERROR},
    };
    struct fixture *f = *state;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        slice text = slice_cstr(arena_printf(f->arena, "%s%s", cases[i].before, cases[i].from));
        struct parse_result parsed;
        status              st = parse_query(NULL, f->arena, text, &parsed);

        if (status_code(st) != cases[i].code ||
            status_fields(st)->position != parse_position(text, (int)strlen(cases[i].before)))
            fail_msg("%s: %s", text.data, st_ok(st) ? "no error" : status_message(st));
        st_clear(st);
    }
}

static void exact_forms(void **state)
{
    struct fixture *f = *state;
    hlc_ts          ts = hlc_make(1700000000123456, 70), read;

    assert_string_equal(hlc_to_text(f->arena, ts), "1700000000123456.0070");
    assert_true(hlc_from_text(SLICE_LIT("1700000000123456.007"), &read) && read == ts);
    assert_true(hlc_from_text(SLICE_LIT("1700000000123456.0070000"), &read) && read == ts);
    assert_false(hlc_from_text(SLICE_LIT("1700000000123456.4096"), &read));
    assert_false(hlc_from_text(SLICE_LIT("99999999999999999999999"), &read));
    assert_int_equal(hlc_from_timestamptz(hlc_to_timestamptz(ts)), ts | HLC_LOGICAL_MAX);
    assert_int_equal(hlc_from_timestamptz(INT64_MAX), HLC_TS_MAX);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        TF("each form gives its kind, its node and its time", forms_are_read, fixture_setup,
           fixture_teardown),
        TF("names are folded and quoted as everywhere", names_are_the_grammars, fixture_setup,
           fixture_teardown),
        TF("what PostgreSQL accepts keeps its meaning, also next to LineraDB's own syntax",
           words_stay_names, fixture_setup, fixture_teardown),
        TF("errors point into the client's text", errors_have_positions, fixture_setup,
           fixture_teardown),
        TF("the exact form of a timestamp reads back", exact_forms, fixture_setup,
           fixture_teardown),
    };

    return cmocka_run_group_tests_name("sql_bind/own_syntax", tests, NULL, NULL);
}
