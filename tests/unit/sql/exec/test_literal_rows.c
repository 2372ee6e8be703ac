/* The shortcuts for long VALUES lists give the same trees, rows and errors as the general code. */
#include <pg_query.h>

#include "base/prng.h"
#include "sql/parse/literal_rows.h"
#include "sql/parse/tree_capture.h"
#include "tests/unit/sql/exec/fixture.h"

#define PICK(r, list) (list)[prng_below((r), ARRAY_LEN(list))]

/* clang-format off */
static const char *const literals[] = {
    "NULL", "null", "DEFAULT", "TRUE", "false", "0", "-0", "1", "7", "-7", "- /* c */ 12", "007",
    "99", "1000", "32768", "2147483647", "2147483648", "-2147483648", "-2147483649",
    "000000000000000000001", "9223372036854775807", "-9223372036854775808",
    "99999999999999999999999", "1.5", "-2.5", "-0.0", ".5", "5.", "99.995", "1e2", "1E-2", "1e400",
    "''", "''''", "'a'", "'it''s'", "'a\\'", "'ab    '", "'abcdefgh'", "'\xc3\xa4\xc3\xb6\xc3\xbc'",
    "'),(;--'", "'1'", "' 12 '", "'-1.255'", "'NaN'", "'101'", "'t'", "'{1,2}'", "'{abcd}'",
    "'2024-02-29 10:11:12.789'", "'10:11:12.55'", "'1 day 2.55 s'",
};
static const char *const expressions[] = {
    "E'a\\n'", "$$a$$", "'a'\n'b'", "'a' -- c\n 'b'", "B'101'", "N'a'", "+1", "- -1", "-'1'", "1+1",
    "(1)", "1::int8", "'a' COLLATE \"C\"", "-NULL", "-true", "(SELECT 1)", "nullif(1, 1)",
};
static const char *const others[] = {
    "$1", "$65535", "$99999999999", "-$1", "-DEFAULT", "", "1 2", "'a' 'b'", "1a", "1e", "1..2", "'",
    "(", ")", ";", "/*", "\v", "-",
};
static const char *const heads[] = {
    "INSERT INTO t VALUES", "/* \xc3\xa4 */ insert into s.t AS x (a, \"values\") values ",
    "INSERT INTO t OVERRIDING USER VALUE VALUES\n", "INSERT INTO values VALUES ",
    "INSERT INTO values ", "INSERT INTO t (VALUES ", "INSERT INTO t SELECT 1 UNION VALUES ",
    "INSERT INTO t WITH w AS (SELECT) VALUES ", "INSERT INTO t SELECT * FROM (VALUES ",
    "INSERT INTO t DEFAULT VALUES; VALUES ", "INSERT INTO t (a[(VALUES ",
};
static const char *const tails[] = {
    "", "", "", ";", " -- c", " RETURNING a, 'x'", "ON CONFLICT (a) DO UPDATE SET b = 1", ")", ") v",
    ")]) VALUES (1)", " ORDER BY 1 LIMIT 2", " UNION VALUES (1)", "; SELECT 1", ",", " (1)", "::int",
};
static const char *const commas[] = {",", ", ", " ,\n", ", -- c\n", "/* (1), */,"};
static const char *const types[] = {
    "int2", "int4", "int8", "float4", "float8", "numeric", "numeric(4, 2)", "numeric(3)", "money",
    "oid", "bool", "text", "name", "\"char\"", "char(3)", "char(5000)", "varchar(3)",
    "varchar(3) COLLATE \"C\"", "bit(3)", "varbit(2)", "timestamp(1)", "timestamptz(0)", "time(1)",
    "interval(1)", "interval day", "int[]", "varchar(3)[]", "jsonb", "short", "positive",
};
/* clang-format on */

/* ---- parsing ---- */

static void generate_statement(struct prng *r, struct buf *text)
{
    size_t rows = 1 + prng_below(r, 80), width = 1 + prng_below(r, 4);

    buf_reset(text);
    buf_append_cstr(text, prng_below(r, 2) == 0 ? heads[0] : PICK(r, heads));
    for (size_t row = 0; row < rows; row++) {
        buf_printf(text, "%s(", row > 0 ? PICK(r, commas) : "");
        for (size_t i = 0, count = width + (prng_below(r, 50) == 0); i < count; i++) {
            uint64_t kind = prng_below(r, 200);

            buf_append_cstr(text, i > 0 ? PICK(r, commas) : "");
            buf_append_cstr(text, kind == 0   ? PICK(r, others)
                                  : kind == 1 ? PICK(r, expressions)
                                  : kind == 2 ? "$2"
                                              : PICK(r, literals));
        }
        buf_append_cstr(text, ")");
    }
    buf_append_cstr(text, PICK(r, tails));
}

static status by_grammar(struct arena *a, UNUSED enum grammar grammar, slice text,
                         PgQuery__ParseResult **tree)
{
    pg_query_free_protobuf_parse_result(parse_to_tree(text.data, a, tree));
    return *tree != NULL ? STATUS_OK : status_new(ST_SYNTAX_ERROR, "syntax error");
}

/* Returns whether the shortcut applies. */
static bool compare_trees(const char *text)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    PgQueryProtobufParseResult  raw;
    PgQuery__ParseResult       *tree;
    uint8_t                    *packed;
    bool                        is_same;

    if (!literal_rows_parse(a, GRAMMAR_17, slice_cstr(text), by_grammar, &tree))
        return false;
    raw = pg_query_parse_protobuf(text);
    packed = arena_alloc(a, protobuf_c_message_get_packed_size(&tree->base));
    is_same = raw.error == NULL &&
              protobuf_c_message_pack(&tree->base, packed) == raw.parse_tree.len &&
              memcmp(packed, raw.parse_tree.data, raw.parse_tree.len) == 0;
    pg_query_free_protobuf_parse_result(raw);
    if (!is_same)
        fail_msg("the trees differ for %s", text);
    return true;
}

static void same_trees(UNUSED void **state)
{
    SCOPED(buf) struct buf text = {0};
    struct prng            r;
    unsigned               rounds = short_or_full(2000, 50000), applied = 0;

    buf_init(&text, NULL);
    prng_init(&r, test_seed(1));
    for (unsigned i = 0; i < rounds; i++) {
        generate_statement(&r, &text);
        applied += compare_trees(buf_cstr(&text));
    }
    assert_in_range(applied, rounds / 5, rounds * 4 / 5);
}

/* ---- binding ---- */

/* Append the statement's rows and then the table's, or the error. Returns whether it succeeded. */
static bool describe_run(struct sql_fixture *s, const char *text, struct buf *out)
{
    status st;
    bool   is_done;

    sql_begin(s, TXN_SERIALIZABLE);
    st = sql_try(s, text);
    is_done = st_ok(st);
    if (is_done) {
        buf_append_cstr(out, buf_cstr(&s->out));
        buf_append_cstr(out, sql_rows(s, "SELECT *, v::text FROM t ORDER BY id"));
    } else {
        const struct status_fields *f = status_fields(st);

        buf_printf(out, "%s at %d: %s; %s", status_sqlstate(st), f->position, status_message(st),
                   f->detail != NULL ? f->detail : "");
    }
    st_clear(st);
    sql_rollback(s);
    return is_done;
}

static bool compare_runs(struct sql_fixture *s, const char *text)
{
    SCOPED(buf) struct buf general = {0};
    SCOPED(buf) struct buf folded = {0};
    bool                   is_done;

    buf_init(&general, NULL);
    buf_init(&folded, NULL);
    s->context.settings.no_rewrites = true;
    is_done = describe_run(s, text, &general);
    s->context.settings.no_rewrites = false;
    (void)describe_run(s, text, &folded);
    if (!slice_eq(buf_slice(&general), buf_slice(&folded)))
        fail_msg("%s\ngives\n%s\ninstead of\n%s", text, buf_cstr(&folded), buf_cstr(&general));
    return is_done;
}

/* Most values are among the `count` that the column accepts. */
static void generate_insert(struct prng *r, const char *const *accepted, size_t count,
                            struct buf *text)
{
    static const char *const endings[] = {
        "", " RETURNING *", " ON CONFLICT DO NOTHING RETURNING *",
        " ON CONFLICT (id) DO UPDATE SET v = excluded.v RETURNING v"};
    size_t rows = 2 + prng_below(r, 60);

    buf_reset(text);
    buf_append_cstr(text, "INSERT INTO t VALUES ");
    for (size_t row = 0; row < rows; row++) {
        uint64_t kind = prng_below(r, 100);

        buf_printf(text, "%s(%zu, %s)", row > 0 ? ", " : "", prng_below(r, 200) == 0 ? 0 : row,
                   kind < 2    ? PICK(r, literals)
                   : kind == 2 ? PICK(r, expressions)
                               : accepted[prng_below(r, count)]);
    }
    buf_append_cstr(text, PICK(r, endings));
}

SQL_TEST(same_rows)
{
    SCOPED(buf) struct buf text = {0};
    struct prng            r;
    unsigned               rounds = short_or_full(20, 300), done = 0;

    buf_init(&text, NULL);
    prng_init(&r, test_seed(1));
    sql_run(s, "CREATE DOMAIN short AS varchar(3) DEFAULT 'd';"
               "CREATE DOMAIN positive AS numeric(4, 1) CHECK (VALUE > 0)");
    for (size_t t = 0; t < ARRAY_LEN(types); t++) {
        const char *accepted[ARRAY_LEN(literals)];
        size_t      count = 0;

        buf_reset(&text);
        buf_printf(&text, "CREATE TABLE t (id int8 PRIMARY KEY, v %s)", types[t]);
        sql_run(s, buf_cstr(&text));
        for (size_t i = 0; i < ARRAY_LEN(literals); i++) {
            buf_reset(&text);
            buf_printf(&text, "INSERT INTO t VALUES (1, %s), (2, %s)", literals[i], literals[i]);
            if (compare_runs(s, buf_cstr(&text)))
                accepted[count++] = literals[i];
        }
        for (unsigned i = 0; i < rounds; i++) {
            generate_insert(&r, accepted, count, &text);
            done += compare_runs(s, buf_cstr(&text));
        }
        sql_run(s, "DROP TABLE t");
    }
    assert_in_range(done, rounds * ARRAY_LEN(types) / 5, rounds * ARRAY_LEN(types) * 9 / 10);
}

SQL_TEST(only_statements_are_folded)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    const char                 *text = "INSERT INTO t VALUES (1, 'a'), (2, 'b')";
    struct parse_result         parsed;
    struct query               *q;
    struct expr               **row;

    sql_run(s, "CREATE TABLE t (id int8, v char(3)); CREATE TABLE u ();"
               "CREATE RULE r AS ON INSERT TO u DO INSERT INTO t VALUES (1, 'a'), (2, 'b')");
    assert_non_null(strstr(sql_rows(s, "SELECT definition FROM pg_rules"), "(2,'b'::bpchar)"));
    sql_begin(s, TXN_SERIALIZABLE);
    assert_st_ok(parse_statements(NULL, a, slice_cstr(text), &parsed));
    assert_st_ok(bind_statement(&s->context, a, parsed.statements[0].node, text, NULL, &q));
    row = q->source->tables[0]->values[1];
    assert_true(row[0]->kind == EXPR_CONST && row[0]->type == OID_INT8);
    assert_true(row[1]->kind == EXPR_CONST && slice_eq_cstr(row[1]->constant.value.s, "b  "));
    sql_rollback(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("rows that bypass the grammar have the grammar's tree", same_trees),
        T("literals that the binder converts give the same rows and errors", same_rows),
        T("the binder converts the literals of statements, but not of definitions",
          only_statements_are_folded),
    };

    return cmocka_run_group_tests_name("sql_exec literal rows", tests, NULL, NULL);
}
