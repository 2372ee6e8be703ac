/* lib/sql/func/text/regex_dfa.h: lazily built deterministic automata for a regular expression or a
 * part of it. They know nothing of groups. A back reference matches whatever its group could match
 * without its constraints. Positions are byte offsets at the boundaries of characters. */
#ifndef LINERA_SQL_FUNC_TEXT_REGEX_DFA_H
#define LINERA_SQL_FUNC_TEXT_REGEX_DFA_H

#include "sql/func/text/regex_syntax.h"

/* What the automata of one expression share. */
struct regex_machine;
struct regex_dfa;

/* The result and its automata are in `a`. It borrows `syntax`. */
struct regex_machine *regex_machine_new(struct arena *a, const struct regex_syntax *syntax);

/* One search. The first error stays in `st`, and all later runs find nothing. */
struct regex_input {
    struct regex_machine *machine;
    struct fn_call       *call;
    const uint8_t        *text;
    size_t                size;
    status                st;
};

/* Count some work, and yield if that is due. Returns whether the search has not failed. */
static inline bool MAY_YIELD regex_work(struct regex_input *in, size_t units)
{
    enum { UNITS_PER_YIELD = 4096 };

    in->call->work += units;
    if (UNLIKELY(in->call->work >= UNITS_PER_YIELD) && st_ok(in->st)) {
        in->call->work = 0;
        in->st = in->call->context != NULL ? sql_maybe_yield(in->call->context) : STATUS_OK;
    }
    return st_ok(in->st);
}

static inline bool regex_is_inside_character(const struct regex_input *in, size_t at)
{
    return at < in->size && (in->text[at] & 0xc0) == 0x80;
}

/* The position one character later; in->size + 1 after the end. */
static inline size_t regex_after(const struct regex_input *in, size_t at)
{
    do
        at++;
    while (regex_is_inside_character(in, at));
    return at;
}

/* The position one character before `at`, which is not 0. */
static inline size_t regex_before(const struct regex_input *in, size_t at)
{
    do
        at--;
    while (at > 0 && regex_is_inside_character(in, at));
    return at;
}

enum regex_mode {
    REGEX_FORWARD,  /* matches that begin where the run does */
    REGEX_BACKWARD, /* matches that end where the run begins */
    /* Matches that begin anywhere. The first that a run finds is the one that ends first. The last
     * is the longest or the shortest of those that begin leftmost. */
    REGEX_FIND_LONGEST,
    REGEX_FIND_SHORTEST,
};

struct regex_run {
    size_t   from, limit; /* the limit is below `from` for REGEX_BACKWARD */
    size_t   nearest;     /* matches that stop between `from` and here do not count */
    bool     wants_first; /* otherwise the last */
    /* If not NULL, a bit for each position from `marks_from` on. A forward run sets those of its
     * matches, and perhaps some inside characters. A backward run counts only marked matches. */
    uint8_t *marks;
    size_t   marks_from;
    size_t   first_mark; /* set by a forward run that has marks */
};

/* Run the automaton for `n`, and return where the wanted match stops, or REGEX_UNSET. *dfa caches
 * the automaton for that node and mode, and is NULL at first. */
size_t MAY_YIELD regex_run(struct regex_input *in, struct regex_dfa **dfa,
                           const struct regex_node *n, enum regex_mode mode, struct regex_run *run);

/* Test a set or a constraint at a position. Returns the position after it, or REGEX_UNSET. */
size_t regex_test(const struct regex_input *in, const struct regex_node *n, size_t at);

/* The first position from `from` on with one of two bytes, or REGEX_UNSET. */
size_t MAY_YIELD regex_find_byte(struct regex_input *in, size_t from, const uint8_t bytes[2]);

#endif
