/* The cost of regular expressions on long texts and difficult patterns. tests/diff/regexes and
 * data/regex.txt compare their results with PostgreSQL's. */
#include "base/buf.h"
#include "sql/func/text/regex.h"
#include "tests/common/test.h"

enum { MEMORY_MAX = 8 << 20 };

/* *last is the last group, or the match if there is none. */
static status search(const char *pattern, slice text, struct regex_span *last)
{
    struct heap             *heap = heap_new();
    struct mem_account       account;
    struct arena            *a;
    struct regex            *r;
    const struct regex_span *spans = NULL;
    status                   st;

    mem_account_init(&account, NULL, "query", MEMORY_MAX);
    a = arena_new(heap, &account);
    st = regex_compile(NULL, a, slice_cstr(pattern), (struct regex_flags){0}, &r);
    if (st_ok(st))
        st = regex_search(r, &(struct fn_call){.arena = a}, text, 0, REGEX_GROUPS, &spans);
    *last =
        spans != NULL ? spans[regex_group_count(r)] : (struct regex_span){REGEX_UNSET, REGEX_UNSET};
    arena_free(a);
    heap_destroy(heap);
    return st;
}

static void assert_finds(const char *pattern, const struct buf *text, size_t begin, size_t end)
{
    struct regex_span last;

    assert_st_ok(search(pattern, buf_slice(text), &last));
    assert_int_equal(last.begin, begin);
    assert_int_equal(last.end, end);
}

static void assert_fails(const char *pattern, const struct buf *text, enum status_code code)
{
    struct regex_span last;
    status            st = search(pattern, buf_slice(text), &last);

    assert_int_equal(status_code(st), code);
    st_clear(st);
}

static void repeat(struct buf *b, const char *part, size_t count)
{
    while (count-- > 0)
        buf_append_cstr(b, part);
}

static void ambiguous_patterns(void **state)
{
    enum { SIZE = 200000 };
    SCOPED(buf) struct buf text = {0};

    (void)state;
    repeat(&text, "a", SIZE);
    assert_finds("^(a+)+[bc]$", &text, REGEX_UNSET, REGEX_UNSET);
    assert_finds("(\\w+\\s?)*[bc]", &text, REGEX_UNSET, REGEX_UNSET);
    assert_finds("^(a|aa)+$", &text, SIZE - 1, SIZE);
    assert_finds("^(a|aa)*$", &text, SIZE - 2, SIZE);
    assert_finds("(a*)(a*)(a{3,})", &text, SIZE - 3, SIZE);
    assert_finds("a*b|(a)", &text, 0, 1);
}

static void long_texts(void **state)
{
    enum { SIZE = 4 << 20 };
    SCOPED(buf) struct buf text = {0};

    (void)state;
    repeat(&text, "abé", SIZE / 4);
    buf_append_cstr(&text, ",xyz");
    assert_finds("[0-9]x", &text, REGEX_UNSET, REGEX_UNSET);
    assert_finds("\\mx", &text, SIZE + 1, SIZE + 2);
    assert_finds("^(.*)é(.*)$", &text, SIZE, SIZE + 4);
    assert_finds("^(.*?)b(.*)$", &text, 2, SIZE + 4);
    assert_finds("^(?:.*),(.*)$", &text, SIZE + 1, SIZE + 4);
    assert_finds("(?<=^a.*,)x", &text, SIZE + 1, SIZE + 2);
}

/* The automaton has a state for each of the 2^21 endings of a text. */
static void many_states(void **state)
{
    SCOPED(buf) struct buf text = {0};
    uint64_t               random = 1;

    (void)state;
    for (int i = 0; i < 200000; i++) {
        random = random * 6364136223846793005u + 1442695040888963407u;
        buf_put_u8(&text, random >> 63 ? 'a' : 'b');
    }
    repeat(&text, "a", 21);
    buf_append_cstr(&text, "c");
    assert_finds("^[ab]*(a[ab]{20}(?=c))", &text, text.size - 22, text.size - 1);
}

static void limits(void **state)
{
    SCOPED(buf) struct buf pattern = {0}, text = {0};

    (void)state;
    repeat(&pattern, "(?:", 5000);
    repeat(&pattern, ")", 5000);
    assert_fails(buf_cstr(&pattern), &text, ST_INVALID_REGEXP);
    assert_fails("((a{255}){255}){255}", &text, ST_INVALID_REGEXP);
    assert_fails("(((){255}){255}){255}", &text, ST_INVALID_REGEXP);
    repeat(&text, "ab", 1 << 20);
    assert_fails("^(a|bb?)*$", &text, ST_OUT_OF_MEMORY);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("patterns that make backtracking exponential have their groups", ambiguous_patterns),
        T("a search and its groups go through a text of megabytes", long_texts),
        T("an automaton with too many states for its memory still finds the match", many_states),
        T("patterns that are too large, and searches that lack memory, fail", limits),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
