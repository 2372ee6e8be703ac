#define PCRE2_CODE_UNIT_WIDTH 8
#include "sql/func/text/regex.h"

#include <pcre2.h>

#include "env/env.h"
#include "sql/func/text/call_account.h"
#include "sql/types/fill.h"

_Static_assert(REGEX_UNSET == PCRE2_UNSET, "spans are copied as they are");

/* Step limits of one match attempt at one text position. Backtracking beyond them is an error.
 * Longer texts are allowed more steps, since each character takes one. */
enum {
    STEPS_MAX = 2000000,
    STEPS_PER_BYTE = 8,
    STEPS_WITHOUT_YIELD = 200000,
    BYTES_WITHOUT_YIELD = 32 << 10,
    BACKTRACK_KIB_MAX = 32 << 10,
    LONGEST_WORKSPACE = 1000,
    CALLOUT_END = 1, /* all other callouts are yield points */
};

/* The forms in which a pattern is compiled. */
enum form {
    FORM_QUICK,    /* may yield before each attempt */
    FORM_YIELDING, /* may yield before each item: several times slower */
    FORM_ANYWHERE, /* with a prefix that matches any text */
    FORM_COUNT,
};

struct regex {
    struct arena         *arena;
    slice                 body;
    pcre2_code           *codes[FORM_COUNT]; /* NULL: not needed yet */
    enum regex_preference preference;
    bool                  choices, has_back_reference;
    uint32_t              options; /* of PCRE2, for every form of the pattern */
    size_t                groups;
    size_t                captures; /* of PCRE2: the groups, and those of add_rounds() */
    struct capture {
        uint16_t group;  /* 0: not one of the user's groups */
        uint16_t parent; /* the enclosing capture; 0: none */
    } * capture_at;
    int *workspace;
};

static void *arena_malloc(size_t size, void *arena)
{
    void  *p = NULL;
    status st = arena_try_alloc(arena, size, &p);

    st_clear(st); /* PCRE2 reports NULL as its own out-of-memory */
    return p;
}

static void arena_no_free(void *p, void *arena)
{
    (void)p, (void)arena;
}

static status compile_error(int code)
{
    PCRE2_UCHAR text[120];

    if (code == PCRE2_ERROR_NOMEMORY || code == 121 /* no memory, while compiling */)
        return STATUS_OOM;
    if (code == 125) /* a variable-length lookbehind */
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "lookbehind constraints of variable length are not supported");
    pcre2_get_error_message(code, text, sizeof text);
    return status_new(ST_INVALID_REGEXP, "invalid regular expression: %s", (const char *)text);
}

/* The pattern ends with a callout that rejects matches that do not end where the preferred match
 * does (see apply_preference()). */
static status compile_form(struct regex *r, enum form form)
{
    pcre2_general_context *memory;
    pcre2_compile_context *context;
    SCOPED(buf) struct buf whole = {0};
    PCRE2_SIZE             offset;
    int                    code;
    /* Possessive repeats would keep apply_preference() from backtracking to another end. */
    uint32_t               options = r->options | (r->choices ? PCRE2_NO_AUTO_POSSESS : 0) |
                       (form == FORM_YIELDING ? PCRE2_AUTO_CALLOUT : 0);

    if (r->codes[form] != NULL)
        return STATUS_OK;
    memory = pcre2_general_context_create(arena_malloc, arena_no_free, r->arena);
    context = memory != NULL ? pcre2_compile_context_create(memory) : NULL;
    if (context == NULL)
        return STATUS_OOM;
    buf_init_in(&whole, r->arena);
    buf_append_cstr(&whole, form == FORM_ANYWHERE ? "(?:(?C2).)*(?:" : "(?C2)(?:");
    buf_append_slice(&whole, r->body);
    buf_append_cstr(&whole, ")(?C1)");
    TRY_RETURN(arena_check(r->arena));
    pcre2_set_newline(context, PCRE2_NEWLINE_LF);
    r->codes[form] =
        pcre2_compile((PCRE2_SPTR)whole.data, whole.size, options, &code, &offset, context);
    if (r->codes[form] == NULL && form == FORM_YIELDING) /* too large with its callouts */
        r->codes[form] = r->codes[FORM_QUICK];
    return r->codes[form] != NULL ? STATUS_OK : compile_error(code);
}

/* In a translated pattern, every parenthesis belongs to a group. */
static bool opens_capture(slice body, size_t at)
{
    return body.data[at] == '(' && body.data[at + 1] != '?';
}

/* Whether the group that opens at `at` is repeated and contains one of the user's groups. */
static bool repeats_capture(slice body, size_t at)
{
    bool has_capture = false;

    for (size_t depth = 1; depth > 0;) {
        has_capture |= opens_capture(body, ++at);
        depth = depth + (body.data[at] == '(') - (body.data[at] == ')');
    }
    return has_capture && at + 1 < body.size && strchr("*+{", body.data[at + 1]) != NULL;
}

/* A group that did not participate in the last iteration of a repetition keeps its text in PCRE2,
 * but is null in PostgreSQL. So capture such repetitions too: a group whose match lies outside its
 * enclosing capture is stale. Back references refer to groups by number, so with them the numbers
 * must not change. */
static void add_rounds(struct regex *r, slice body, struct buf *out)
{
    uint16_t around[REGEX_DEPTH_MAX + 4] = {0};
    size_t   depth = 0, capacity = 0;

    ARENA_GROW(r->arena, r->capture_at, r->captures, capacity);
    for (size_t at = 0; at < body.size; at++) {
        bool is_group = opens_capture(body, at);
        bool is_round = !r->has_back_reference &&
                        slice_starts_with(slice_from(body, at), SLICE_LIT("(?:")) &&
                        repeats_capture(body, at);

        buf_put_u8(out, (uint8_t)body.data[at]);
        depth -= body.data[at] == ')';
        if (body.data[at] != '(')
            continue;
        depth++;
        around[depth] = around[depth - 1];
        if (!is_group && !is_round)
            continue;
        r->captures++;
        ARENA_GROW(r->arena, r->capture_at, r->captures, capacity);
        r->capture_at[r->captures] =
            (struct capture){is_group ? (uint16_t)++r->groups : 0, around[depth]};
        around[depth] = (uint16_t)r->captures;
        at += is_round ? 2 : 0;
    }
}

static status compile(struct arena *a, slice pattern, struct regex_flags flags, struct regex **out)
{
    struct regex          *r = ARENA_NEW(a, struct regex);
    SCOPED(buf) struct buf translated = {0}, body = {0};

    r->arena = a;
    r->options = PCRE2_UTF | PCRE2_NO_UTF_CHECK | PCRE2_DOTALL | (flags.ascii ? 0 : PCRE2_UCP);
    buf_init_in(&translated, a);
    buf_init_in(&body, a);
    TRY_RETURN(regex_translate(pattern, flags, &translated, &r->preference, &r->choices));
    TRY_RETURN(arena_check(a));
    r->has_back_reference = strstr(buf_cstr(&translated), "\\g{") != NULL;
    add_rounds(r, buf_slice(&translated), &body);
    TRY_RETURN(arena_try_copy(a, buf_slice(&body), &r->body));
    r->workspace = ARENA_ARRAY(a, int, LONGEST_WORKSPACE);
    *out = r;
    return compile_form(r, FORM_QUICK);
}

/* A pattern with tens of thousands of letters may be too large for PCRE2 when both cases are
 * written out. Any other error recurs in the second attempt. */
status regex_compile(struct arena *a, slice pattern, struct regex_flags flags, struct regex **out)
{
    status st = compile(a, pattern, flags, out);

    if (status_code(st) != ST_INVALID_REGEXP || flags.ascii)
        return st;
    st_clear(st);
    flags.folds = true;
    return compile(a, pattern, flags, out);
}

size_t regex_group_count(const struct regex *r)
{
    return r->groups;
}

static status match_error(int code)
{
    if (code == PCRE2_ERROR_NOMEMORY)
        return STATUS_OOM;
    return status_new(ST_INVALID_REGEXP, "regular expression failed: %s",
                      code == PCRE2_ERROR_MATCHLIMIT || code == PCRE2_ERROR_HEAPLIMIT ||
                              code == PCRE2_ERROR_DEPTHLIMIT
                          ? "the search takes too many steps"
                          : "the text or the expression cannot be matched");
}

struct search {
    struct regex        *r;
    struct fn_call      *call;
    slice                text;
    pcre2_match_context *context;
    pcre2_match_data    *data;
    pcre2_match_data    *longest; /* has no groups */
    status               st; /* the error of a callout or an allocation that ended the search */
    size_t               callouts_left; /* until the search counts as slow; 0: no limit */
    enum { END_ANY, END_BEST, END_EXACT } wants;
    size_t end; /* the best so far, or the exact one */
};

enum { SEARCH_IS_SLOW = PCRE2_ERROR_CALLOUT, SEARCH_IS_OVER = -1000 };

struct search_block {
    _Alignas(16) size_t charged;
};

/* Every search has a few small blocks, which are not worth charging. PCRE2 doubles its backtracking
 * stack and copies it without a callout. Page faults would take most of that time, so touch the
 * pages here, where yielding is possible. */
static void *search_malloc(size_t size, void *search)
{
    struct search       *s = search;
    size_t               charged = size > ARENA_VALUE_LARGE ? size : 0;
    struct search_block *b;

    if (charged > 0 && st_ok(s->st))
        s->st = mem_account_check_more(call_account(s->call), charged);
    b = st_ok(s->st) ? heap_alloc(arena_heap(s->call->arena), sizeof *b + size) : NULL;
    if (b == NULL)
        return NULL;
    b->charged = charged;
    if (charged > 0)
        mem_account_charge(call_account(s->call), charged);
    if (size > MEM_CHUNK_SIZE)
        fill_yielding(s->call->arena, (char *)(b + 1), 0, size);
    return b + 1;
}

static void search_free(void *p, void *search)
{
    const struct search *s = search;
    struct search_block *b = p != NULL ? (struct search_block *)p - 1 : NULL;

    if (b != NULL && b->charged > 0)
        mem_account_release(call_account(s->call), b->charged);
    heap_free(b);
}

static int maybe_yield(struct search *s)
{
    struct sql_context *c = s->call->context;

    if (LIKELY(c == NULL || c->env == NULL || !env_yield_due(c->env)))
        return 0;
    s->st = sql_maybe_yield(c);
    if (!st_ok(s->st))
        return SEARCH_IS_OVER;
    return s->callouts_left > 0 && --s->callouts_left == 0 ? SEARCH_IS_SLOW : 0;
}

/* Returns 0 to continue, or 1 to backtrack. */
static int callout(pcre2_callout_block *at, void *arg)
{
    struct search *s = arg;
    size_t         end = at->current_position;

    if (at->callout_number != CALLOUT_END || s->wants == END_ANY)
        return maybe_yield(s);
    if (s->wants == END_EXACT)
        return end != s->end;
    s->end = s->r->preference == REGEX_SHORTEST ? MIN(s->end, end) : MAX(s->end, end);
    return s->r->preference == REGEX_SHORTEST || s->end < s->text.size;
}

static status search_error(struct search *s, int code)
{
    return st_ok(s->st) ? match_error(code) : s->st;
}

static int run_form(struct search *s, enum form form, size_t from, uint32_t options, size_t steps)
{
    s->st = compile_form(s->r, form);
    if (!st_ok(s->st))
        return SEARCH_IS_OVER;
    pcre2_set_match_limit(s->context, (uint32_t)MIN(steps, (size_t)UINT32_MAX));
    return pcre2_match(s->r->codes[form], (PCRE2_SPTR)s->text.data, s->text.size, from,
                       options | PCRE2_NO_UTF_CHECK, s->data, s->context);
}

static int backtrack(struct search *s, size_t from, uint32_t options)
{
    int n = run_form(s, FORM_QUICK, from, options, STEPS_WITHOUT_YIELD);

    return n != PCRE2_ERROR_MATCHLIMIT ? n
                                       : run_form(s, FORM_YIELDING, from, options,
                                                  STEPS_MAX + STEPS_PER_BYTE * s->text.size);
}

/* Match with PCRE2's DFA algorithm. It takes one pass, but supports neither groups nor back
 * references. */
static int follow_all(struct search *s, enum form form, size_t from, uint32_t options)
{
    if (s->r->has_back_reference)
        return PCRE2_ERROR_DFA_UITEM;
    s->st = compile_form(s->r, form);
    if (!st_ok(s->st))
        return SEARCH_IS_OVER;
    pcre2_set_match_limit(s->context, UINT32_MAX);
    return pcre2_dfa_match(s->r->codes[form], (PCRE2_SPTR)s->text.data, s->text.size, from,
                           options | PCRE2_ANCHORED | PCRE2_NO_UTF_CHECK, s->longest, s->context,
                           s->r->workspace, LONGEST_WORKSPACE);
}

static void read_spans(const struct search *s, int count, struct regex_span *spans)
{
    PCRE2_SIZE *ends = pcre2_get_ovector_pointer(s->data);

    spans[0] = (struct regex_span){ends[0], ends[1]};
    for (size_t i = 1; i <= s->r->captures; i++) {
        struct capture    c = s->r->capture_at[i];
        const PCRE2_SIZE *around = &ends[2 * c.parent];

        /* PCRE2 may add an empty last iteration, which PostgreSQL does not. */
        if (i >= (size_t)count || around[0] == PCRE2_UNSET ||
            (ends[2 * i] < around[0] && around[0] < around[1]))
            ends[2 * i] = ends[2 * i + 1] = PCRE2_UNSET;
        if (c.group != 0)
            spans[c.group] = (struct regex_span){ends[2 * i], ends[2 * i + 1]};
    }
}

/* Set s->end to the end of the preferred match that begins where `first` does. */
static status find_end(struct search *s, struct regex_span first)
{
    int n =
        follow_all(s, s->text.size - first.begin > BYTES_WITHOUT_YIELD ? FORM_YIELDING : FORM_QUICK,
                   first.begin, s->r->preference == REGEX_SHORTEST ? PCRE2_DFA_SHORTEST : 0);

    s->end = n >= 0 ? pcre2_get_ovector_pointer(s->longest)[1] : first.end;
    if (n == PCRE2_ERROR_DFA_UITEM || n == PCRE2_ERROR_DFA_WSSIZE) {
        s->wants = END_BEST;
        n = backtrack(s, first.begin, PCRE2_ANCHORED);
    }
    return n >= 0 || n == PCRE2_ERROR_NOMATCH ? STATUS_OK : search_error(s, n);
}

/* PCRE2 returns the first match that backtracking finds. PostgreSQL returns the longest or shortest
 * match that begins there. If they differ, match again and require that end, so that the groups are
 * correct too. */
static status apply_preference(struct search *s, struct regex_span *spans)
{
    int n;

    if (s->r->preference != REGEX_SHORTEST && spans[0].end == s->text.size)
        return STATUS_OK;
    TRY_RETURN(find_end(s, spans[0]));
    if (s->end == spans[0].end)
        return STATUS_OK;
    s->wants = END_EXACT;
    n = backtrack(s, spans[0].begin, PCRE2_ANCHORED);
    if (n > 0)
        read_spans(s, n, spans);
    return n > 0 || n == PCRE2_ERROR_NOMATCH ? STATUS_OK : search_error(s, n);
}

/* On a text that does not match, backtracking is exponential for expressions like (\w+\s?)*$, and
 * quadratic for a.*b$. The DFA algorithm finds out whether there is a match, but not where. It is
 * slower for typical searches, so it runs only after backtracking has taken about as long as it
 * would. */
static status search(struct search *s, size_t from, bool *found, struct regex_span *spans)
{
    int n;

    pcre2_set_callout(s->context, callout, s);
    pcre2_set_heap_limit(s->context, BACKTRACK_KIB_MAX);
    s->callouts_left = 2 + (s->text.size - from) / BYTES_WITHOUT_YIELD;
    n = backtrack(s, from, 0);
    s->callouts_left = 0;
    if (n == SEARCH_IS_SLOW || n == PCRE2_ERROR_MATCHLIMIT || n == PCRE2_ERROR_HEAPLIMIT) {
        int any = follow_all(s, FORM_ANYWHERE, from, PCRE2_DFA_SHORTEST);

        *found = any >= 0;
        if (any == PCRE2_ERROR_NOMATCH || (*found && spans == NULL) || !st_ok(s->st))
            return s->st;
        if (n == SEARCH_IS_SLOW)
            n = backtrack(s, from, 0);
    }
    *found = n > 0;
    if (n < 0)
        return n == PCRE2_ERROR_NOMATCH ? STATUS_OK : search_error(s, n);
    if (spans == NULL)
        return STATUS_OK;
    read_spans(s, n, spans);
    return s->r->choices ? apply_preference(s, spans) : STATUS_OK;
}

status regex_search(struct regex *r, struct fn_call *call, slice text, size_t from, bool *found,
                    struct regex_span *spans)
{
    struct search s = {.r = r, .call = call, .text = text.data != NULL ? text : SLICE_LIT("")};
    pcre2_general_context *memory = pcre2_general_context_create(search_malloc, search_free, &s);
    status                 st;

    if (memory == NULL)
        return STATUS_OOM;
    s.context = pcre2_match_context_create(memory);
    s.data = pcre2_match_data_create((uint32_t)r->captures + 1, memory);
    s.longest = pcre2_match_data_create(1, memory);
    if (s.context != NULL && s.data != NULL && s.longest != NULL)
        st = search(&s, from, found, spans);
    else
        st = search_error(&s, PCRE2_ERROR_NOMEMORY);
    pcre2_match_data_free(s.longest);
    pcre2_match_data_free(s.data);
    pcre2_match_context_free(s.context);
    pcre2_general_context_free(memory);
    return st;
}
