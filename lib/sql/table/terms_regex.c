/* Extracts the trigrams that a text must contain to match a regular expression, like pg_trgm.
 *
 * A walk over the syntax tree tracks the set of windows (trigram.h) that the text can have at the
 * current position. If every alternative for the next character completes a trigram, the text must
 * contain one of these trigrams. Optional parts, and parts with too many alternatives, require
 * nothing. Case is always ignored, as in the index. */
#include <unicode/uchar.h>

#include "sql/table/terms.h"
#include "sql/extension/trigram.h"
#include "sql/func/text/regex_syntax.h"
#include "sql/types/text/sql_ascii.h"

enum {
    WAYS_MAX = 16,           /* characters of a class, windows, and trigrams of one position */
    PATTERN_SIZE_MAX = 4096, /* a longer pattern requires nothing */
};

struct windows {
    size_t                count;
    struct trigram_window at[WAYS_MAX];
};

#define ANY_WINDOW ((struct windows){.count = 1})

struct characters {
    size_t   count; /* more than WAYS_MAX: any character */
    uint32_t at[WAYS_MAX];
};

/* ---- characters ---- */

static void add_folded(struct characters *s, uint32_t c)
{
    c = trigram_fold(c);
    for (size_t i = 0; i < MIN(s->count, (size_t)WAYS_MAX); i++)
        if (s->at[i] == c)
            return;
    if (s->count++ < WAYS_MAX)
        s->at[s->count - 1] = c;
}

/* Also adds its upper case, whose lower case may differ, as for a final sigma. */
static void add_character(struct characters *s, uint32_t c)
{
    add_folded(s, c);
    add_folded(s, (uint32_t)u_toupper((UChar32)c));
}

static void add_set(struct characters *s, const struct regex_set *set)
{
    uint32_t members[2 * WAYS_MAX]; /* in both cases */
    size_t   count = regex_set_list(set, members, ARRAY_LEN(members));

    if (count == 0 || count == SIZE_MAX)
        s->count = WAYS_MAX + 1;
    for (size_t i = 0; i < count && s->count <= WAYS_MAX; i++)
        add_character(s, members[i]);
}

/* ---- windows ---- */

/* False if the set is full. */
static bool add_window(struct windows *s, struct trigram_window w)
{
    for (size_t i = 0; i < s->count; i++)
        if (s->at[i].characters == w.characters && s->at[i].known == w.known &&
            s->at[i].is_in_word == w.is_in_word)
            return true;
    if (s->count == WAYS_MAX)
        return false;
    s->at[s->count++] = w;
    return true;
}

static void unite(struct windows *s, const struct windows *more)
{
    for (size_t i = 0; i < more->count; i++) {
        if (!add_window(s, more->at[i])) {
            *s = ANY_WINDOW;
            return;
        }
    }
}

/* Consume one of the characters. Returns what that requires of the text. */
static struct term_query *step(const struct term_maker *m, struct windows *s,
                               const struct characters *c)
{
    struct windows     before = c->count * s->count <= WAYS_MAX ? *s : ANY_WINDOW;
    struct term_query *any;

    *s = ANY_WINDOW;
    if (c->count > WAYS_MAX)
        return NULL;
    any = query_group(m);
    s->count = 0;
    for (size_t i = 0; i < before.count * c->count; i++) {
        struct trigram_window w = before.at[i / c->count];
        uint64_t              trigram = trigram_step(&w, c->at[i % c->count]);

        query_add(m, any, trigram != 0 ? query_trigram(m, trigram) : NULL);
        (void)add_window(s, w);
    }
    return query_any_of(any);
}

/* ---- the pattern ---- */

static status read_node(const struct term_maker *m, const struct regex_node *n, struct windows *s,
                        struct term_query **out);

static status read_repeat(const struct term_maker *m, const struct regex_node *n, struct windows *s,
                          struct term_query **out)
{
    struct windows before = *s;

    TRY_RETURN(read_node(m, n->child, s, out));
    if (n->max > 1)
        *s = ANY_WINDOW;
    if (n->min == 0) {
        unite(s, &before);
        *out = NULL;
    }
    return STATUS_OK;
}

static status read_sequence(const struct term_maker *m, const struct regex_node *n,
                            struct windows *s, struct term_query **out)
{
    struct term_query *all = query_group(m);

    for (size_t i = 0; i < n->count; i++) {
        TRY_RETURN(read_node(m, n->items[i], s, out));
        query_add(m, all, *out);
    }
    *out = query_all_of(all);
    return STATUS_OK;
}

static status read_alternatives(const struct term_maker *m, const struct regex_node *n,
                                struct windows *s, struct term_query **out)
{
    struct term_query *any = query_group(m);
    struct windows     after = {0};

    for (size_t i = 0; i < n->count; i++) {
        struct windows own = *s;

        TRY_RETURN(read_node(m, n->items[i], &own, out));
        query_add(m, any, *out);
        unite(&after, &own);
    }
    *s = after;
    *out = query_any_of(any);
    return STATUS_OK;
}

/* Other constraints than the ends of the text consume nothing, and are assumed to be true. */
static status read_node(const struct term_maker *m, const struct regex_node *n, struct windows *s,
                        struct term_query **out)
{
    struct characters c = {0};

    TRY_RETURN(sql_check_stack(m->c));
    TRY_RETURN(sql_maybe_yield(m->c));
    *out = NULL;
    switch (n->kind) {
    case REGEX_GROUP:
        return read_node(m, n->child, s, out);
    case REGEX_REPEAT:
        return read_repeat(m, n, s, out);
    case REGEX_SEQUENCE:
        return read_sequence(m, n, s, out);
    case REGEX_ALTERNATIVES:
        return read_alternatives(m, n, s, out);
    case REGEX_LOOKAROUND:
        return STATUS_OK;
    case REGEX_CONSTRAINT:
        if (n->pairs != REGEX_TEXT_BEGIN && n->pairs != REGEX_TEXT_END)
            return STATUS_OK;
        add_character(&c, ' '); /* both ends of a text are ends of words */
        break;
    case REGEX_SET:
        add_set(&c, n->set);
        break;
    case REGEX_REFERENCE:
        c.count = WAYS_MAX + 1;
        break;
    }
    *out = step(m, s, &c);
    return STATUS_OK;
}

/* An invalid pattern fails here, because another condition may leave no row to test it on. */
status regex_query(const struct term_maker *m, slice pattern, struct term_query **out)
{
    /* Under ICU every class has wide members, and so requires nothing. */
    struct regex_flags  flags = {.bytes = sql_ascii_is_on(m->c), .icu = true};
    struct regex_syntax syntax;

    (void)regex_take_icu_mark(&pattern);
    if (pattern.size > PATTERN_SIZE_MAX)
        return STATUS_OK;
    TRY_RETURN(regex_parse(m->c, m->arena, pattern, flags, &syntax));
    return read_node(m, syntax.root, &ANY_WINDOW, out);
}
