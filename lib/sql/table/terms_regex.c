/* Extracts the trigrams that a text must contain to match a regular expression, like pg_trgm.
 *
 * The pattern is read as regex_translate() outputs it, which has few special cases. The reader
 * tracks the set of windows (trigram.h) that the text can have at the current position. If every
 * alternative for the next character completes a trigram, the text must contain one of these
 * trigrams. Optional parts, and parts with too many alternatives, require nothing. Case is always
 * ignored, as in the index. */
#include <stdlib.h>
#include <unicode/uchar.h>

#include "base/ascii.h"
#include "sql/table/terms.h"
#include "sql/extension/trigram.h"
#include "sql/func/text/regex.h"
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

struct reader {
    const struct term_maker *m;
    const char              *at;
};

static bool take(struct reader *r, const char *text)
{
    size_t size = strlen(text);

    if (strncmp(r->at, text, size) != 0)
        return false;
    r->at += size;
    return true;
}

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

/* A letter, a digit, or \x{...}. False if nothing was consumed. */
static bool take_character(struct reader *r, uint32_t *out)
{
    char *end;

    if (take(r, "\\x{")) {
        *out = (uint32_t)strtoul(r->at, &end, 16);
        r->at = end + 1;
        return true;
    }
    *out = (uint8_t)*r->at;
    if (!ascii_is_digit(*r->at) && (ascii_to_lower(*r->at) < 'a' || ascii_to_lower(*r->at) > 'z'))
        return false;
    r->at++;
    return true;
}

/* After "[". */
static void read_bracket(struct reader *r, struct characters *s)
{
    uint32_t first, last;

    while (!take(r, "]")) {
        if (!take_character(r, &first)) { /* ^, \d or [:digit:] */
            r->at = *r->at == '[' ? strchr(r->at, ']') + 1 : r->at + 1 + (*r->at == '\\');
            s->count = WAYS_MAX + 1;
            continue;
        }
        if (!take(r, "-") || !take_character(r, &last))
            last = first;
        if (last - first >= WAYS_MAX)
            s->count = WAYS_MAX + 1;
        for (uint32_t c = first; c <= last && s->count <= WAYS_MAX; c++)
            add_character(s, c);
    }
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
static struct term_query *step(const struct reader *r, struct windows *s,
                               const struct characters *c)
{
    struct windows     before = c->count * s->count <= WAYS_MAX ? *s : ANY_WINDOW;
    struct term_query *any;

    *s = ANY_WINDOW;
    if (c->count > WAYS_MAX)
        return NULL;
    any = query_group(r->m);
    s->count = 0;
    for (size_t i = 0; i < before.count * c->count; i++) {
        struct trigram_window w = before.at[i / c->count];
        uint64_t              trigram = trigram_step(&w, c->at[i % c->count]);

        query_add(r->m, any, trigram != 0 ? query_trigram(r->m, trigram) : NULL);
        (void)add_window(s, w);
    }
    return query_any_of(any);
}

/* ---- the pattern ---- */

static status read_alternatives(struct reader *r, struct windows *s, struct term_query **out);

/* After "(". A lookaround constraint consumes no character, and is assumed to be true. */
static status read_group(struct reader *r, struct windows *s, struct term_query **out)
{
    struct windows     unused = ANY_WINDOW;
    struct term_query *ignored;

    if (take(r, "?=") || take(r, "?!") || take(r, "?<=") || take(r, "?<!")) {
        TRY_RETURN(read_alternatives(r, &unused, &ignored));
    } else {
        (void)(take(r, "?:") || take(r, "?i:"));
        TRY_RETURN(read_alternatives(r, s, out));
    }
    r->at++;
    return STATUS_OK;
}

static status read_atom(struct reader *r, struct windows *s, struct term_query **out)
{
    struct characters c = {0};
    uint32_t          one;

    *out = NULL;
    if (take(r, "\\b") || take(r, "\\B"))
        return STATUS_OK;
    if (take(r, "("))
        return read_group(r, s, out);
    if (take(r, "\\A") || take(r, "\\z")) {
        add_character(&c, ' '); /* both ends of a text are ends of words */
    } else if (take(r, "[")) {
        read_bracket(r, &c);
    } else if (take_character(r, &one)) {
        add_character(&c, one);
    } else { /* a dot, a class, or a back reference */
        r->at = take(r, "\\g{") ? strchr(r->at, '}') + 1 : r->at + 1 + (*r->at == '\\');
        c.count = WAYS_MAX + 1;
    }
    *out = step(r, s, &c);
    return STATUS_OK;
}

struct repeat {
    bool is_optional, is_multiple;
};

static struct repeat read_repeat(struct reader *r)
{
    struct repeat n = {.is_optional = *r->at == '*' || *r->at == '?',
                       .is_multiple = *r->at == '*' || *r->at == '+'};
    char         *end;

    if (take(r, "{")) {
        unsigned long low = strtoul(r->at, &end, 10);

        n.is_optional = low == 0;
        n.is_multiple = low > 1 || (*end == ',' && strncmp(end, ",1}", 3) != 0);
        r->at = strchr(end, '}');
    } else if (!n.is_optional && !n.is_multiple) {
        return n;
    }
    r->at++;
    (void)take(r, "?");
    return n;
}

static status read_branch(struct reader *r, struct windows *s, struct term_query **out)
{
    struct term_query *all = query_group(r->m), *q;

    while (*r->at != '\0' && *r->at != '|' && *r->at != ')') {
        struct windows before = *s;
        struct repeat  n;

        TRY_RETURN(sql_maybe_yield(r->m->c));
        TRY_RETURN(read_atom(r, s, &q));
        n = read_repeat(r);
        if (n.is_multiple)
            *s = ANY_WINDOW;
        if (n.is_optional)
            unite(s, &before);
        else
            query_add(r->m, all, q);
    }
    *out = query_all_of(all);
    return STATUS_OK;
}

static status read_alternatives(struct reader *r, struct windows *s, struct term_query **out)
{
    struct term_query *any = query_group(r->m);
    struct windows     after = {0};

    TRY_RETURN(sql_check_stack(r->m->c));
    do {
        struct windows own = *s;

        TRY_RETURN(read_branch(r, &own, out));
        query_add(r->m, any, *out);
        unite(&after, &own);
    } while (take(r, "|"));
    *s = after;
    *out = query_any_of(any);
    return STATUS_OK;
}

/* An invalid pattern fails here, because another condition may leave no row to test it on. */
status regex_query(const struct term_maker *m, slice pattern, struct term_query **out)
{
    SCOPED(buf) struct buf text = {0};
    enum regex_preference  preference;
    bool                   choices;

    (void)regex_take_icu_mark(&pattern); /* a class requires nothing, whichever it is */
    if (pattern.size > PATTERN_SIZE_MAX)
        return STATUS_OK;
    TRY_RETURN(regex_translate(pattern, (struct regex_flags){.bytes = sql_ascii_is_on(m->c)}, &text,
                               &preference, &choices));
    return read_alternatives(&(struct reader){m, buf_cstr(&text)}, &ANY_WINDOW, out);
}
