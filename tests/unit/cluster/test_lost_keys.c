/* The arithmetic of lost keys. tests/long/lost-region.bats loses some. */
#include "tests/common/test.h"

#include "base/buf.h"
#include "cluster/lost_keys.h"

#define SPAN(start, end) ((struct kv_span){slice_cstr(start), slice_cstr(end)})

static void assert_parts(const struct lost_keys *lost, struct kv_span span, const char *expected)
{
    SCOPED(buf) struct buf text = {0};
    struct kv_span         part;

    while (lost_keys_take_part(lost, &span, &part))
        buf_printf(&text, "[%c%c)", part.start.data[0], part.end.data[0]);
    assert_string_equal(buf_cstr(&text), expected);
}

static void lost_keys_are_passed_over(void **state)
{
    struct kv_span         spans[] = {SPAN("c", "e"), SPAN("g", "i"), SPAN("x", "")};
    const struct lost_keys lost = {.spans = spans, .count = ARRAY_LEN(spans)};

    (void)state;
    assert_parts(&(struct lost_keys){0}, SPAN("a", "z"), "[az)");
    assert_parts(&lost, SPAN("a", "z"), "[ac)[eg)[ix)");
    assert_parts(&lost, SPAN("a", "c"), "[ac)");
    assert_parts(&lost, SPAN("d", "h"), "[eg)");
    assert_parts(&lost, SPAN("e", "j"), "[eg)[ij)");
    assert_parts(&lost, SPAN("c", "e"), "");
    assert_parts(&lost, SPAN("y", "z"), "");
    assert_true(lost_keys_cover(&lost, SPAN("c", "e")));
    assert_true(lost_keys_cover(&lost, SPAN("y", "")));
    assert_false(lost_keys_cover(&lost, SPAN("b", "d")));
    assert_false(lost_keys_cover(&lost, SPAN("d", "h")));
    assert_false(lost_keys_cover(&lost, SPAN("g", "")));
    assert_false(lost_keys_cover(&(struct lost_keys){0}, SPAN("a", "b")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a span is cut into the parts that are not lost", lost_keys_are_passed_over),
    };

    return cmocka_run_group_tests_name("lost keys", tests, NULL, NULL);
}
