/* A cover is a minimal run of tokens that matches the query. The headline is the best cover,
 * adjusted to the requested length. With MaxFragments, it is the best fragments of all covers. */
#include "sql/search/headline.h"

#include "base/ascii.h"
#include "base/sort.h"
#include "sql/func/implement.h"
#include "sql/search/common.h"
#include "sql/search/options.h"
#include "sql/types/type.h"

/* ---- options ---- */

static status read_number(struct arena *a, slice text, int64_t *out)
{
    const struct type *t = type_by_oid(OID_INT4);
    datum              v;

    TRY_RETURN(t->input(NULL, a, t, text, -1, &v));
    *out = v.i;
    return STATUS_OK;
}

static status read_option(struct headliner *h, struct arena *a, struct ts_option o)
{
    static const char *const truths[] = {"1", "on", "true", "t", "y", "yes"};
    const struct {
        const char *name;
        int64_t    *number;
        slice      *text;
    } options[] = {{"MaxWords", &h->words_max, NULL},
                   {"MinWords", &h->words_min, NULL},
                   {"ShortWord", &h->short_word, NULL},
                   {"MaxFragments", &h->fragments_max, NULL},
                   {"StartSel", NULL, &h->start},
                   {"StopSel", NULL, &h->stop},
                   {"FragmentDelimiter", NULL, &h->delimiter}};

    for (size_t i = 0; i < ARRAY_LEN(options); i++) {
        if (!ascii_eq_any_case(o.name, options[i].name))
            continue;
        if (options[i].number != NULL)
            return read_number(a, o.value, options[i].number);
        if (o.value.size > INT16_MAX)
            return status_new(ST_INVALID_PARAMETER_VALUE, "value for \"%s\" is too long",
                              options[i].name);
        *options[i].text = o.value;
        return STATUS_OK;
    }
    if (!ascii_eq_any_case(o.name, "HighlightAll"))
        return status_new(ST_INVALID_PARAMETER_VALUE, "unrecognized headline parameter: \"%.*s\"",
                          SLICE_FMT(o.name));
    h->shows_all = false;
    for (size_t i = 0; i < ARRAY_LEN(truths); i++)
        h->shows_all |= ascii_eq_any_case(o.value, truths[i]);
    return STATUS_OK;
}

static status check_options(const struct headliner *h)
{
    const char *fault = h->words_min >= h->words_max ? "MinWords should be less than MaxWords"
                        : h->words_min <= 0          ? "MinWords should be positive"
                        : h->short_word < 0          ? "ShortWord should be >= 0"
                        : h->fragments_max < 0       ? "MaxFragments should be >= 0"
                                                     : NULL;

    return fault == NULL || h->shows_all ? STATUS_OK
                                         : status_new(ST_INVALID_PARAMETER_VALUE, "%s", fault);
}

status headliner_init(struct headliner *h, struct fn_call *call, const datum *args, slice *document)
{
    const datum     *end = args + call->arg_count;
    struct ts_option option;
    slice            list;
    status           st;

    *h = (struct headliner){.words_min = 15,
                            .words_max = 35,
                            .short_word = 3,
                            .start = SLICE_LIT("<b>"),
                            .stop = SLICE_LIT("</b>"),
                            .delimiter = SLICE_LIT(" ... ")};
    TRY_RETURN(ts_analyser_for_call(&h->analyser, call, &args));
    *document = args[0].s;
    TRY_RETURN(tsquery_open(call->arena, args[1].s, &h->query));
    list = args + 2 < end ? args[2].s : SLICE_EMPTY;
    while (st_ok(st = ts_option_next(call->arena, &list, &option)))
        TRY_RETURN(read_option(h, call->arena, option));
    return st == STATUS_NO_DATA ? check_options(h) : st;
}

/* ---- the text ---- */

/* A token. If several terms match it, it has one repeated entry for each additional term. */
struct token_entry {
    struct ts_token       token;
    const struct ts_node *term; /* NULL: none matches */
    int32_t               position;
    bool                  is_repeat, is_shown;
};

/* The entries [first, last]. */
struct run {
    int64_t first, last;
    int64_t words, hits;
};

struct page {
    struct ts_document      document; /* of `window` */
    const struct headliner *h;
    struct arena           *arena;
    struct token_entry     *entries;
    int64_t                 count;
    struct run              window;
    /* For next_located_cover(). */
    struct ts_parts         parts;
    int64_t                 next_position;
};

static status read_entries(struct headliner *h, slice text, struct page *g)
{
    struct ts_parser   p = {.text = text};
    struct token_entry next = {0};
    size_t             count = 0, capacity = 0;
    status             st;

    while (st_ok(st = ts_next_token(&h->analyser, &p, &next.token))) {
        struct ts_word word;

        TRY_RETURN(ts_analyse(&h->analyser, next.token, false, &word));
        next.position += word.dictionary != 0 && next.position < TS_POSITION_MAX;
        next.is_repeat = false;
        for (size_t i = 0; i <= h->query.term_count; i++) {
            bool is_last = i == h->query.term_count;

            next.term = is_last ? NULL : h->query.terms[i];
            if (is_last ? next.is_repeat
                        : !(next.term->is_prefix ? slice_starts_with : slice_eq)(word.lexeme,
                                                                                 next.term->lexeme))
                continue;
            if (count == capacity)
                TRY_RETURN(arena_check(g->arena));
            ARENA_GROW(g->arena, g->entries, count, capacity);
            g->entries[count++] = next;
            next.is_repeat = true;
        }
    }
    g->count = (int64_t)count;
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

#define TYPE_BIT(name) BIT(TOKEN_##name)
enum {
    /* Compound tokens, which are followed by their parts. */
    WHOLES =
        TYPE_BIT(URL) | TYPE_BIT(NUMBER_COMPOUND) | TYPE_BIT(ASCII_COMPOUND) | TYPE_BIT(COMPOUND),
    NO_WORDS = WHOLES | TYPE_BIT(BLANK) | TYPE_BIT(TAG),
    BAD_EDGES = NO_WORDS | TYPE_BIT(SCIENTIFIC) | TYPE_BIT(VERSION) | TYPE_BIT(DECIMAL) |
                TYPE_BIT(SIGNED) | TYPE_BIT(UNSIGNED) | TYPE_BIT(PROTOCOL) | TYPE_BIT(ENTITY),
};

static bool is_hit(const struct page *g, int64_t at)
{
    return g->entries[at].term != NULL && !g->entries[at].is_repeat;
}

static bool is_good_edge(const struct page *g, int64_t at)
{
    struct ts_token t = g->entries[at].token;

    return is_hit(g, at) || (!(BIT(t.type) & BAD_EDGES) && (int64_t)t.text.size > g->h->short_word);
}

/* Update the counts for an entry that joins (1) or leaves (-1) a run. */
static void count(const struct page *g, struct run *r, int64_t at, int sign)
{
    r->words += BIT(g->entries[at].token.type) & NO_WORDS ? 0 : sign;
    r->hits += is_hit(g, at) ? sign : 0;
}

/* The run from `first` up to `last`, or until it reaches the word limit. */
static struct run take_words(const struct page *g, int64_t first, int64_t last, int64_t words)
{
    struct run r = {.first = first, .last = first - 1};

    while (r.last < last && r.words < words)
        count(g, &r, ++r.last, 1);
    return r;
}

/* As in PostgreSQL, a later fragment may extend over the repeated entries that end this one. */
static void show(struct page *g, struct run r)
{
    for (int64_t i = r.first; i <= r.last; i++)
        g->entries[i].is_shown = !g->entries[i].is_repeat;
}

/* ---- covers ---- */

static enum ts_answer find_in_window(struct ts_document *d, const struct ts_node *term,
                                     struct ts_positions *out)
{
    const struct page *g = CONTAINER_OF(d, struct page, document);

    for (int64_t i = g->window.first; i <= g->window.last; i++) {
        if (g->entries[i].term != term)
            continue;
        if (out == NULL)
            return TS_YES;
        ts_positions_add(d->arena, out, g->entries[i].position);
    }
    return out != NULL && out->count > 0 ? TS_YES : TS_NO;
}

static status window_matches(struct page *g, bool *found)
{
    arena_reset(g->document.arena);
    TRY_RETURN(ts_maybe_yield(g->document.context));
    return ts_document_matches(&g->document, g->h->query.root, found);
}

/* Covers that are much longer than a headline are not considered. */
static status next_short_cover(struct page *g, bool *found)
{
    int64_t reach =
        MAX(MIN(g->h->words_max, g->count) * 10, 100) * MAX(MIN(g->h->fragments_max, g->count), 1);
    struct run *w = &g->window;

    *found = false;
    while (++w->first < g->count) {
        if (g->entries[w->first].term == NULL)
            continue;
        for (w->last = w->first; w->last < MIN(g->count, w->first + reach); w->last++) {
            if (g->entries[w->last].term == NULL)
                continue;
            TRY_RETURN(window_matches(g, found));
            if (*found)
                return STATUS_OK;
        }
    }
    return STATUS_OK;
}

static status locate_parts(struct page *g)
{
    struct page whole = *g;

    whole.document.arena = g->arena;
    whole.window = (struct run){.last = g->count - 1};
    return ts_document_locate(&whole.document, g->h->query.root, &g->parts, &(bool){false});
}

static int compare_end(const void *end, const void *position, UNUSED void *ctx)
{
    return *(const int32_t *)end < *(const int64_t *)position ? -1 : 1;
}

static size_t ends_before(const struct ts_matches *m, int64_t position)
{
    return sort_lower_bound(m->ends.at, m->ends.count, sizeof *m->ends.at, &position, compare_end,
                            NULL);
}

static int compare_entry(const void *entry, const void *position, void *ctx)
{
    return compare_end(&((const struct token_entry *)entry)->position, position, ctx);
}

static int64_t entries_before(const struct page *g, int64_t position)
{
    return (int64_t)sort_lower_bound(g->entries, (size_t)g->count, sizeof *g->entries, &position,
                                     compare_entry, NULL);
}

/* The earliest positions from g->next_position on that have a match of every part, and no more than
 * that needs. False: there are none. */
static bool next_span(const struct page *g, int64_t *first, int64_t *last)
{
    const struct ts_matches *end = g->parts.items + g->parts.count;

    *last = -1;
    for (const struct ts_matches *m = g->parts.items; m < end; m++) {
        size_t at = ends_before(m, g->next_position);

        if (at == m->ends.count)
            return false;
        *last = MAX(*last, (int64_t)m->ends.at[at]);
    }
    *first = *last;
    for (const struct ts_matches *m = g->parts.items; m < end; m++)
        *first =
            MIN(*first, (int64_t)m->ends.at[ends_before(m, *last + m->width + 1) - 1] - m->width);
    *first = MAX(*first, g->next_position);
    return true;
}

static status next_located_cover(struct page *g, bool *found)
{
    struct run *w = &g->window;
    int64_t     first, last;

    *found = false;
    while (!*found && g->parts.count > 0 && next_span(g, &first, &last)) {
        g->next_position = first + 1;
        w->first = entries_before(g, first);
        w->last = entries_before(g, last + 1) - 1;
        while (w->first <= w->last && g->entries[w->first].term == NULL)
            w->first++;
        while (w->first <= w->last && g->entries[w->last].term == NULL)
            w->last--;
        TRY_RETURN(w->first <= w->last ? window_matches(g, found)
                                       : ts_maybe_yield(g->document.context));
    }
    return STATUS_OK;
}

/* The dialect 15 takes the shortest cover from each term on. In the dialect 17, a cover also starts
 * as late as possible, and may have any length. */
static bool locates_covers(const struct page *g)
{
    return dialect_has(g->document.context, SINCE_17_RESULTS);
}

/* Move g->window to the next cover that starts after the current one starts. */
static status next_cover(struct page *g, bool *found)
{
    return locates_covers(g) ? next_located_cover(g, found) : next_short_cover(g, found);
}

/* ---- one excerpt ---- */

static bool may_stop(const struct page *g, const struct run *r, int64_t edge)
{
    return r->words >= g->h->words_max || (r->words >= g->h->words_min && is_good_edge(g, edge));
}

static struct run fit_cover(const struct page *g, struct run cover)
{
    struct run r = take_words(g, cover.first, cover.last, g->h->words_max);

    if (r.words >= g->h->words_max) {
        for (int64_t at = MIN(r.last + 1, cover.last);
             r.words > g->h->words_min && !is_good_edge(g, at); r.last = --at)
            count(g, &r, at, -1);
        return r;
    }
    while (r.last + 1 < g->count && !may_stop(g, &r, r.last))
        count(g, &r, ++r.last, 1);
    if (r.words >= g->h->words_min)
        return r;
    while (r.first > 0 && !may_stop(g, &r, r.first))
        count(g, &r, --r.first, 1);
    return r;
}

static status show_excerpt(struct page *g)
{
    struct run best = take_words(g, 0, g->count - 1, g->h->words_min);
    int64_t    best_score = -1;

    for (;;) {
        struct run r;
        int64_t    score;
        bool       found;

        TRY_RETURN(next_cover(g, &found));
        if (!found)
            break;
        /* Rank by whether the cover is complete, then by hits, then by a good last word. */
        r = fit_cover(g, g->window);
        score =
            (r.last >= g->window.last ? 4 * g->count : 0) + 2 * r.hits + is_good_edge(g, r.last);
        if (score > best_score) {
            best = r;
            best_score = score;
        }
    }
    show(g, best);
    return STATUS_OK;
}

/* ---- fragments ---- */

/* The first part of a cover, from `first` on, that fits in a fragment and begins and ends with
 * hits. */
static struct run cut_fragment(const struct page *g, int64_t first, int64_t last)
{
    struct run r;

    while (first < last && !is_hit(g, first))
        first++;
    r = take_words(g, first, last, MAX(g->h->words_max, 1));
    if (r.last + 1 >= last) {
        r.last = last;
        return r;
    }
    for (r.last++; r.last > r.first && !is_hit(g, r.last); r.last--)
        count(g, &r, r.last, -1);
    return r;
}

/* Extend the fragment on both sides with the remaining words, without overlapping text that is
 * already shown. */
static struct run widen_fragment(const struct page *g, struct run core)
{
    struct run r = core;
    int64_t    words_with_left = core.words + (g->h->words_max - core.words) / 2;

    while (r.first > 0 && r.words < words_with_left && !g->entries[r.first - 1].is_shown)
        count(g, &r, --r.first, 1);
    while (r.first < core.first && !is_good_edge(g, r.first))
        count(g, &r, r.first++, -1);
    while (r.last + 1 < g->count && r.words < g->h->words_max && !g->entries[r.last + 1].is_shown)
        count(g, &r, ++r.last, 1);
    while (r.last > core.last && !is_good_edge(g, r.last))
        r.last--;
    return r;
}

static status list_fragments(struct page *g, struct run **out, size_t *n)
{
    size_t capacity = 0;

    for (;;) {
        bool found;

        TRY_RETURN(next_cover(g, &found));
        if (!found)
            return STATUS_OK;
        for (int64_t at = g->window.first; at <= g->window.last; at = (*out)[(*n)++].last + 1) {
            ARENA_GROW(g->arena, *out, *n, capacity);
            (*out)[*n] = cut_fragment(g, at, g->window.last);
        }
    }
}

static status show_fragments(struct page *g)
{
    struct run *all = NULL;
    size_t      n = 0;

    TRY_RETURN(list_fragments(g, &all, &n));
    if (n == 0)
        show(g, take_words(g, 0, g->count - 1, g->h->words_min));
    for (int64_t shown = 0; shown < g->h->fragments_max && n > 0; shown++) {
        struct run best = all[0];
        size_t     kept = 0;

        TRY_RETURN(ts_maybe_yield(g->document.context));
        for (size_t i = 1; i < n; i++)
            if (all[i].hits > best.hits || (all[i].hits == best.hits && all[i].words < best.words))
                best = all[i];
        best = widen_fragment(g, best);
        show(g, best);
        for (size_t i = 0; i < n; i++)
            if (all[i].last < best.first || all[i].first > best.last)
                all[kept++] = all[i];
        n = kept;
    }
    return STATUS_OK;
}

/* ---- the result ---- */

static void put_shown(const struct page *g, struct buf *out)
{
    bool has_begun = false, has_gap = false;

    for (const struct token_entry *p = g->entries; p != g->entries + g->count; p++) {
        if (p->is_repeat)
            continue;
        if (p->is_shown && has_gap && has_begun)
            buf_append_slice(out, g->h->delimiter);
        has_gap = !p->is_shown;
        has_begun |= p->is_shown;
        if (!p->is_shown || (BIT(p->token.type) & WHOLES))
            continue;
        if (p->token.type == TOKEN_TAG && !g->h->shows_all) {
            buf_put_u8(out, ' ');
            continue;
        }
        if (p->term != NULL)
            buf_append_slice(out, g->h->start);
        buf_append_slice(out, p->token.text);
        if (p->term != NULL)
            buf_append_slice(out, g->h->stop);
    }
}

status headliner_put(struct headliner *h, slice text, struct buf *out)
{
    struct arena *a       SCOPED(arena) = arena_new(out->heap, out->account);
    struct arena *scratch SCOPED(arena) = arena_new(out->heap, out->account);
    struct page           g = {.document = {h->analyser.context, scratch, find_in_window},
                               .h = h,
                               .arena = a,
                               .window = {.first = -1}};

    TRY_RETURN(read_entries(h, text, &g));
    if (g.count == 0)
        return STATUS_OK;
    if (locates_covers(&g) && h->query.root != NULL && (h->fragments_max > 0 || !h->shows_all))
        TRY_RETURN(locate_parts(&g));
    if (h->fragments_max > 0)
        TRY_RETURN(show_fragments(&g));
    else if (h->shows_all)
        show(&g, (struct run){.last = g.count - 1});
    else
        TRY_RETURN(show_excerpt(&g));
    put_shown(&g, out);
    return STATUS_OK;
}

FN(ts_headline)
{
    struct headliner h SCOPED(headliner) = {0};
    struct buf result  SCOPED(buf);
    slice              text;

    buf_init_in(&result, call->arena);
    TRY_RETURN(headliner_init(&h, call, args, &text));
    TRY_RETURN(headliner_put(&h, text, &result));
    return ts_keep(call->arena, &result, &out->s);
}
