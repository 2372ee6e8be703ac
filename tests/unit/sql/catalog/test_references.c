/* The walk over the ids of a descriptor. */
#include "sql/copier/definition.h"
#include "sql/copier/references.h"
#include "tests/common/test.h"

static struct heap  *heap;
static struct arena *arena;

static uint32_t add_thousand(struct references *r, enum reference_kind kind, uint32_t id)
{
    (void)r;
    return kind != REFERENCE_ROLE && id >= OID_FIRST_USER ? id + 1000 : id;
}

static void check_text(const char *text, const char *expected)
{
    struct table_desc view = {.oid = 20000, .kind = RELATION_VIEW, .name = "v", .view_text = text};
    struct references r = {.visit = add_thousand};
    struct object    *copy;

    assert_st_ok(
        references_walk(&r, heap, (struct descriptor){OBJECT_TABLE, view.oid, {&view}}, &copy));
    assert_int_equal(copy->oid, 21000);
    assert_string_equal(copy->table->view_text, expected != NULL ? expected : text);
    object_unref(copy);
}

static void all_fields(void **state)
{
    const char *field = references_find_unlisted(arena);

    (void)state;
    if (field != NULL)
        fail_msg("lib/sql/copier/fields.def does not say whether %s holds an id", field);
    if ((field = definition_find_unmarked(arena)) != NULL)
        fail_msg("lib/sql/copier/fields.def does not say whether %s affects stored values", field);
}

static void ids_in_texts(void **state)
{
    (void)state;
    check_text("nextval('16400'::regclass)", "nextval('17400'::regclass)");
    check_text("'{16400,NULL,1259}'::pg_catalog.regclass[]",
               "'{\"17400\",NULL,1259}'::pg_catalog.regclass[]");
    check_text("(x).\"........object.16400.2\"", "(x).\"........object.17400.2\"");
    check_text("'16400'/*........object.16400*/::regconfig",
               "'17400'/*........object.17400*/::regconfig");
}

static void data_in_texts(void **state)
{
    (void)state;
    check_text("'16400'::bigint / 16400", NULL);
    check_text("'\"........object.16400\"'::text", NULL);
    check_text("'it''s ''16400''::regclass'::text", NULL);
    check_text("\"a'\" || '{16400}'::integer[]", NULL);
}

static void searches_skip_literals(void **state)
{
    const char *text = "'\"........object.16400\" ''16401''::regclass tableoid' || \"a'\" || "
                       "('16402'::regclass).\"........object.16403.2\"";
    const char *at = text;
    struct stored_reference r;

    (void)state;
    assert_true(stored_text_next(&at, &r));
    assert_int_equal(r.oid, 16402);
    assert_true(stored_text_next(&at, &r));
    assert_int_equal(r.oid, 16403);
    assert_int_equal(r.field, 2);
    assert_false(stored_text_next(&at, &r));
    assert_false(stored_text_has_words(text, "tableoid"));
    assert_false(stored_text_has_words("my_tableoid + tableoids", "tableoid"));
    assert_true(stored_text_has_words("('a' || tableoid)", "tableoid"));
}

static int setup(void **state)
{
    (void)state;
    heap = heap_new();
    arena = arena_new(heap, NULL);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    arena_free(arena);
    heap_destroy(heap);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("the copier knows every field of a descriptor", all_fields),
        T("names and constants in stored SQL get the new ids", ids_in_texts),
        T("a user's text that looks like an id stays as it is", data_in_texts),
        T("a search of stored SQL skips the contents of literals", searches_skip_literals),
    };

    return cmocka_run_group_tests(tests, setup, teardown);
}
