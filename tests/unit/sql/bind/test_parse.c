#include "sql/parse/depth_guard.h"
#include "sql/parse/tree_capture.h"
#include "tests/unit/sql/bind/fixture.h"

static char *repeat(struct fixture *f, const char *before, const char *part, size_t count,
                    const char *middle, const char *part_after)
{
    size_t size = strlen(before) + count * (strlen(part) + strlen(part_after)) + strlen(middle) + 1;
    char  *text = arena_alloc(f->arena, size), *p = text;

    p = stpcpy(p, before);
    for (size_t i = 0; i < count; i++)
        p = stpcpy(p, part);
    p = stpcpy(p, middle);
    for (size_t i = 0; i < count; i++)
        p = stpcpy(p, part_after);
    return text;
}

static const struct shape {
    const char *before, *part, *middle, *after;
} shapes[] = {
    {"SELECT ", "(", "1", ")"},
    {"SELECT 1", "+1", "", ""},
    {"SELECT ", "NOT ", "true", ""},
    {"SELECT ", "- ", "1", ""},
    {"SELECT 1", "::int", "", ""},
    {"SELECT 1", " UNION ALL SELECT 1", "", ""},
    {"SELECT 1 FROM t", " JOIN t ON true", "", ""},
    {"SELECT ", "CASE WHEN true THEN ", "1", " END"},
    {"SELECT ", "CASE 1 WHEN 1 THEN 1 ELSE ", "1", " END"},
    {"SELECT ", "CASE ", "1", " WHEN 1 THEN 1 END"},
    {"SELECT ", "(SELECT ", "1", ")"},
    {"SELECT ", "abs(", "1", ")"},
    {"SELECT ", "ARRAY[", "1", "]"},
    {"SELECT 1 WHERE 1 IN (", "SELECT 1 WHERE 1 IN (", "1", ")"},
    {"SELECT * FROM ", "(SELECT * FROM ", "t", ") x"},
    {"SELECT 'a'", "||'a'", "", ""},
    {"SELECT a FROM t WHERE a ", "BETWEEN 1 AND (a ", "= 1", ")"},
    {"SELECT i", "[1]", " FROM arr", ""},
};

/* Every depth gives a query or a status; 54001 from some depth on. A signal would end the test. */
static void nesting_is_refused(void **state)
{
    struct fixture *f = *state;

    for (size_t i = 0; i < ARRAY_LEN(shapes); i++) {
        const struct shape *s = &shapes[i];

        for (size_t count = 1; count <= 1 << 16; count *= 4) {
            struct arena *outer = f->arena;
            struct query *q;
            status        st;

            f->arena = arena_new(f->heap, NULL);
            st = fixture_bind(f, repeat(f, s->before, s->part, count, s->middle, s->after), NULL,
                              &q);
            if (count > 20000 && status_code(st) != ST_STATEMENT_TOO_COMPLEX)
                fail_msg("%s%s... %zu times: %s", s->before, s->part, count,
                         st_ok(st) ? "bound" : status_message(st));
            st_clear(st);
            arena_free(f->arena);
            f->arena = outer;
        }
    }
}

static void long_lists_pass(void **state)
{
    struct fixture *f = *state;
    struct query   *q;

    assert_st_ok(fixture_bind(f, repeat(f, "INSERT INTO u (a) VALUES (1)", ",(1)", 50000, "", ""),
                              NULL, &q));
    assert_int_equal(q->source->tables[0]->value_row_count, 50001);
    assert_st_ok(fixture_bind(f, repeat(f, "SELECT a FROM t WHERE a IN (1", ",1", 50000, ")", ""),
                              NULL, &q));
}

static void statements_are_split(void **state)
{
    struct fixture     *f = *state;
    struct parse_result r;

    assert_st_ok(parse_statements(NULL, f->arena, SLICE_LIT("SELECT 1;; \n SELECT 2 ;"), &r));
    assert_int_equal(r.count, 2);
    assert_true(slice_eq_cstr(r.statements[0].text, "SELECT 1"));
    assert_true(slice_eq_cstr(r.statements[1].text, "SELECT 2"));
    assert_st_ok(parse_statements(NULL, f->arena, SLICE_LIT(" -- nothing\n"), &r));
    assert_int_equal(r.count, 0);
    assert_st_code(parse_statements(NULL, f->arena, SLICE_LIT("SELECT \0"), &r),
                   ST_CHARACTER_NOT_IN_REPERTOIRE);
}

static void positions_count_characters(void **state)
{
    (void)state;
    assert_int_equal(parse_position(SLICE_LIT("\xc3\xa9x"), 0), 1);
    assert_int_equal(parse_position(SLICE_LIT("\xc3\xa9x"), 2), 2);
    assert_int_equal(parse_position(SLICE_LIT("x"), -1), 0);
}

static void bound_is_of_the_deepest(void **state)
{
    (void)state;
    assert_true(parse_depth_bound(SLICE_LIT("SELECT 1, (2), ((3)), f(4, 5, 6)"), 20) < 10);
    assert_true(parse_depth_bound(SLICE_LIT("SELECT a+a+a+a+a+a+a+a+a+a+a"), 20) > 20);
    assert_true(parse_depth_bound(SLICE_LIT("SELECT t.or+t.or+t.or+t.and+t.and+t.and+t.or"), 20) >
                20);
    assert_true(
        parse_depth_bound(SLICE_LIT("SELECT 1+1+1+1+1+1+CASE WHEN a OR b THEN 1 END+1+1+1+1+1+1"),
                          12) > 12);
    assert_true(parse_depth_bound(SLICE_LIT("SELECT 1,2 UNION SELECT 1,2 UNION SELECT 1 case,2 "
                                            "UNION SELECT 1,2 case UNION SELECT 1,2"),
                                  4) > 4);
    assert_true(
        parse_depth_bound(
            SLICE_LIT("SELECT CASE a WHEN b THEN c WHEN d THEN e WHEN f THEN g WHEN h THEN i END"),
            20) <= 5);
    assert_true(parse_depth_bound(SLICE_LIT("SELECT a=1 OR b=1 OR c=1 OR d=1 OR e=1"), 20) <= 5);
    assert_true(parse_depth_bound(SLICE_LIT("SELECT a IS NULL AND b BETWEEN 1 AND 2 OR c LIKE d"),
                                  20) <= 6);
    /* Here each OR stands one level further in. */
    assert_true(parse_depth_bound(SLICE_LIT("SELECT CASE WHEN a OR CASE WHEN a OR CASE WHEN a OR b "
                                            "THEN c END THEN c END THEN c END"),
                                  20) >= 10);
    assert_true(parse_depth_bound(SLICE_LIT("SELECT a BETWEEN 1 AND b IS TRUE BETWEEN 1 AND b IS "
                                            "TRUE BETWEEN 1 AND b IS TRUE"),
                                  20) >= 10);
    assert_true(parse_depth_bound(SLICE_LIT("SELECT '((((((((((((((((((((((((((('"), 20) < 5);
}

/* Unpacking gives no null strings, so neither may the copy. */
static void assert_same_message(const ProtobufCMessage *x, const ProtobufCMessage *y)
{
    assert_ptr_equal(x->descriptor, y->descriptor);
    for (unsigned i = 0; i < x->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *f = &x->descriptor->fields[i];
        const void *const              *p = (const void *)((const char *)x + f->offset);
        const void *const              *q = (const void *)((const char *)y + f->offset);
        const void                     *quantifier = (const char *)x + f->quantifier_offset;
        size_t                          count = 1;

        if ((f->type != PROTOBUF_C_TYPE_MESSAGE && f->type != PROTOBUF_C_TYPE_STRING) ||
            ((f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) && *(const uint32_t *)quantifier != f->id))
            continue;
        if (f->label == PROTOBUF_C_LABEL_REPEATED) {
            count = *(const size_t *)quantifier;
            p = *p;
            q = *q;
        }
        for (size_t k = 0; k < count; k++) {
            assert_int_equal(p[k] == NULL, q[k] == NULL);
            if (f->type == PROTOBUF_C_TYPE_STRING)
                assert_string_equal(p[k], q[k]);
            else if (p[k] != NULL)
                assert_same_message(p[k], q[k]);
        }
    }
}

static void captured_tree(void **state)
{
    static const char *const texts[] = {
        "",
        "SELECT DISTINCT '', 0, -1.5, false, NULL, b'1', $1::int[], t.*, a[:2] FROM t, f() AS (x "
        "text)",
        "WITH x AS (UPDATE t SET (a, b) = (1, DEFAULT) RETURNING *) SELECT count(*) OVER () FROM x",
        "CREATE TABLE t (a int PRIMARY KEY, b text DEFAULT '' REFERENCES u) PARTITION BY HASH (a)",
        "CREATE FUNCTION f(OUT a int) LANGUAGE sql BEGIN ATOMIC END; GRANT ALL ON t TO PUBLIC"};
    struct fixture *f = *state;

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        PgQueryProtobufParseResult raw = pg_query_parse_protobuf(texts[i]);
        uint8_t                   *packed = arena_alloc(f->arena, raw.parse_tree.len);
        PgQuery__ParseResult      *tree, *unpacked;

        assert_null(raw.error);
        pg_query_free_protobuf_parse_result(parse_to_tree(texts[i], f->arena, &tree));
        assert_int_equal(protobuf_c_message_get_packed_size(&tree->base), raw.parse_tree.len);
        protobuf_c_message_pack(&tree->base, packed);
        assert_memory_equal(packed, raw.parse_tree.data, raw.parse_tree.len);
        unpacked = pg_query__parse_result__unpack(NULL, raw.parse_tree.len, packed);
        assert_same_message(&tree->base, &unpacked->base);
        pg_query__parse_result__free_unpacked(unpacked, NULL);
        pg_query_free_protobuf_parse_result(raw);
    }
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        TF("nesting of any kind is refused before it can overflow a stack", nesting_is_refused,
           fixture_setup, fixture_teardown),
        TF("long lists are not deep", long_lists_pass, fixture_setup, fixture_teardown),
        TF("statements are split at semicolons, empty ones left out", statements_are_split,
           fixture_setup, fixture_teardown),
        TF("the copied tree equals the one that the library packs", captured_tree, fixture_setup,
           fixture_teardown),
        T("positions are in characters", positions_count_characters),
        T("the bound is that of the deepest item", bound_is_of_the_deepest),
    };

    return cmocka_run_group_tests_name("sql_bind/parse", tests, NULL, NULL);
}
