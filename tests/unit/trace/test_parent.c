/* The traceparent of a client. */
#include "tests/common/test.h"
#include "trace/parent.h"

#define TRACE  "4bf92f3577b34da6a3ce929d0e0e4736"
#define SPAN   "00f067aa0ba902b7"
#define PARENT "00-" TRACE "-" SPAN "-01"

static bool parses(const char *text)
{
    return trace_parent_parse(slice_cstr(text), &(struct trace_parent){0});
}

static void values(void **state)
{
    struct trace_parent p;
    char                id[TRACE_ID_TEXT_SIZE];

    (void)state;
    assert_true(trace_parent_parse(SLICE_LIT(PARENT), &p));
    trace_id_print(&p.trace, id);
    assert_string_equal(id, TRACE);
    assert_int_equal(p.span, 0x00f067aa0ba902b7);
    assert_true(p.is_sampled);
    assert_true(trace_parent_parse(SLICE_LIT("00-" TRACE "-" SPAN "-02"), &p));
    assert_false(p.is_sampled);
    assert_true(parses("01-" TRACE "-" SPAN "-01-more"));

    assert_false(parses(PARENT "-more"));
    assert_false(parses("ff-" TRACE "-" SPAN "-01"));
    assert_false(parses("00-00000000000000000000000000000000-" SPAN "-01"));
    assert_false(parses("00-" TRACE "-0000000000000000-01"));
    assert_false(parses("00-" TRACE "-" SPAN "-0x"));
    for (size_t size = 0; size < strlen(PARENT); size++)
        assert_false(trace_parent_parse(slice_make(PARENT, size), &p));
}

static void comments(void **state)
{
    static const struct {
        const char *text;
        bool        has_parent;
    } cases[] = {
        {"SELECT 1 /*controller='a',traceparent='" PARENT "',tracestate='b'*/", true},
        {"SELECT 1 /* traceparent=" PARENT " */ ;\n", true},
        {"\n/* a hint */ /* traceparent: \"" PARENT "\" */ SELECT 1", true},
        {"SELECT 1 /*traceparent=" PARENT "*/;", true},
        {"SELECT 1 /*traceparent=" PARENT "*/;;", true},
        {"SELECT 1 /*traceparent=" PARENT "*/\t;", true},
        {"/*traceparent=" PARENT "*/SELECT 1;", true},
        {"SELECT '/*traceparent=" PARENT "*/'", false},
        {"SELECT /*traceparent='" PARENT "'*/ 1", false},
        {"SELECT 1 /*traceparent='" PARENT "0'*/", false},
        {"/*traceparent='" PARENT "'", false},
        {"/*traceparent*/", false},
        {"/*/", false},
        {"", false},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        if (trace_parent_in_comment(slice_cstr(cases[i].text), &(struct trace_parent){0}) !=
            cases[i].has_parent)
            fail_msg("%s", cases[i].text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a traceparent is read as W3C Trace Context defines it", values),
        T("it counts in a comment at either end of a statement, and nowhere else", comments),
    };

    return cmocka_run_group_tests_name("traceparent", tests, NULL, NULL);
}
