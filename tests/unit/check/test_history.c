#include "tests/common/test.h"

#include "check/history.h"

/* ---- values ---- */

static void expect(enum value_syntax from, const char *text, enum value_syntax to,
                   const char *wanted)
{
    SCOPED(arena) struct arena *arena = arena_new(NULL, NULL);
    struct buf                  out = {0};
    struct value_reader         r;
    struct value                v;

    value_reader_init(&r, slice_cstr(text), from);
    assert_st_ok(value_next(&r, arena, &v));
    value_write(&out, &v, to);
    assert_string_equal(buf_cstr(&out), wanted);
    assert_ptr_equal(value_next(&r, arena, &v), STATUS_NO_DATA);
    value_reader_deinit(&r);
    buf_deinit(&out);
}

static void values(void **state)
{
    (void)state;
    expect(VALUE_JSON, " {\"a\" : [1, -2.5,true, null, \"x\\n\\u00e4\\ud83d\\ude00\"]} ",
           VALUE_JSON, "{\"a\":[1,-2.5,true,null,\"x\\n\xc3\xa4\xf0\x9f\x98\x80\"]}");
    expect(VALUE_EDN, "{:a [1 2N 1/2], \"b\" #{3} ; a comment\n nil false}", VALUE_JSON,
           "{\"a\":[1,2,0.5],\"b\":[3],\"null\":false}");
    expect(VALUE_EDN, "#jepsen.history.Op{:f :txn, :value [[:r 1 nil]] #_ignored :x (1 2)}",
           VALUE_EDN, "{:f :txn, :value [[:r 1 nil]], :x [1 2]}");
    expect(VALUE_EDN, "[:a/b sym #inst \"2020\" ##NaN]", VALUE_EDN, "[:a/b :sym \"2020\" nil]");
}

static void refused(enum value_syntax syntax, const char *text)
{
    SCOPED(arena) struct arena *arena = arena_new(NULL, NULL);
    struct value_reader         r;
    struct value                v;

    value_reader_init(&r, slice_cstr(text), syntax);
    assert_st_code(value_next(&r, arena, &v), ST_INVALID_TEXT);
    value_reader_deinit(&r);
}

static void broken_values(void **state)
{
    static const char *const broken[] = {
        "[",           "{\"a\"}", "[1 2]", "\"abc",     "\"\\x\"",   "[1,]", "{\"a\":1,}",
        "\"\\ud83d\"", "nul",     "]",     "{\"a\" 1}", "\"\\u12\"", "\"a\\"};
    char deep[5000];

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(broken); i++)
        refused(VALUE_JSON, broken[i]);
    refused(VALUE_EDN, "{:a}");
    refused(VALUE_EDN, "#tag");
    memset(deep, '[', sizeof deep - 1);
    deep[sizeof deep - 1] = '\0';
    refused(VALUE_JSON, deep);
    memset(deep, '#', sizeof deep - 1);
    for (size_t i = 1; i < sizeof deep - 1; i += 2)
        deep[i] = '_';
    refused(VALUE_EDN, deep);
}

/* ---- histories ---- */

static const char ours[] =
    "{\"process\":\"nemesis\",\"type\":\"info\",\"f\":\"kill\",\"value\":{\"node\":2}}\n"
    "{\"process\":0,\"type\":\"invoke\",\"time\":17,\"f\":\"txn\",\"value\":[[\"append\",1,5]]}\n"
    "{\"process\":1,\"type\":\"invoke\",\"f\":\"read\",\"value\":null}\n"
    "{\"process\":1,\"type\":\"fail\",\"f\":\"read\",\"value\":null}\n"
    "{\"process\":0,\"type\":\"ok\",\"time\":18,\"f\":\"txn\",\"value\":[[\"append\",1,5]]}\n"
    "{\"process\":1,\"type\":\"invoke\",\"f\":\"read\",\"value\":{\"0\":7}}\n";

static const char theirs[] =
    "{:process :nemesis, :type :info, :f :kill, :value {:node 2}}\n"
    "{:process 0, :type :invoke, :time 17, :f :txn, :value [[:append 1 5]]}\n"
    "{:process 1, :type :invoke, :f :read, :value nil}\n"
    "{:process 1, :type :fail, :f :read, :value nil}\n"
    "{:process 0, :type :ok, :time 18, :f :txn, :value [[:append 1 5]]}\n"
    "{:process 1, :type :invoke, :f :read, :value {0 7}}\n";

static void pairs(void **state)
{
    struct history *h;

    (void)state;
    assert_st_ok(history_read(slice_cstr(ours), &h));
    assert_int_equal(h->count, 3);
    assert_int_equal(h->faults, 1);
    assert_int_equal(h->ops[0].outcome, HISTORY_OK);
    assert_int_equal(h->ops[0].lines[0], 2);
    assert_int_equal(h->ops[0].lines[1], 5);
    assert_int_equal(h->ops[0].invoked_ns, 17);
    assert_int_equal(h->ops[1].outcome, HISTORY_FAILED);
    assert_int_equal(h->ops[2].outcome, HISTORY_UNKNOWN);
    assert_int_equal(h->ops[2].completed, HISTORY_OPEN);
    history_free(h);
}

static void both_ways(void **state)
{
    struct buf out = {0};

    (void)state;
    assert_st_ok(history_convert(slice_cstr(ours), VALUE_EDN, &out));
    assert_string_equal(buf_cstr(&out), theirs);
    buf_reset(&out);
    assert_st_ok(history_convert(slice_cstr(theirs), VALUE_JSON, &out));
    assert_string_equal(buf_cstr(&out), ours);
    buf_reset(&out);
    /* One vector of all, as older versions of Jepsen write. */
    assert_st_ok(history_convert(SLICE_LIT("[{:type :ok}\n {:type :info}]\n"), VALUE_JSON, &out));
    assert_string_equal(buf_cstr(&out), "{\"type\":\"ok\"}\n{\"type\":\"info\"}\n");
    buf_deinit(&out);
}

static void no_history(void **state)
{
    static const char *const wrong[] = {
        "{\"process\":0,\"type\":\"ok\"}",
        "{\"process\":0,\"type\":\"jump\"}",
        "{\"process\":0}",
        "{\"process\":0,\"type\":\"invoke\"}\n{\"process\":0,\"ty",
        "{} 5",
    };
    struct history *h;

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(wrong); i++)
        assert_st_code(history_read(slice_cstr(wrong[i]), &h), ST_INVALID_TEXT);
    assert_st_ok(history_read(SLICE_EMPTY, &h));
    assert_int_equal(h->count, 0);
    history_free(h);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("JSON and EDN are read, and written as either", values),
        T("what is neither is refused, however deep", broken_values),
        T("an operation is its invocation and what its process completes next", pairs),
        T("a history reads the same in Jepsen's format and back", both_ways),
        T("what is no history is refused", no_history),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
