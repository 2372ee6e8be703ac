#include "sql/parse/depth_guard.h"

#include <stdint.h>

#include "base/assert.h"
#include "sql/parse/scan.h"
#include "sql/types/text/keywords.h"

/* One open bracket or CASE. For its current item, `own` counts the tokens that apply to the whole
 * item, `condition` those of the current condition, and `longest` those of the longest earlier
 * condition; `inner` is the depth of its deepest bracket. `deepest` is the depth of the deepest
 * earlier item. */
struct level {
    unsigned own, condition, longest, inner, deepest;
    unsigned set_operators; /* they nest, even if commas separate them */
    bool     between;       /* the next AND belongs to BETWEEN */
    bool     is_case;
};

static unsigned level_tokens(const struct level *l)
{
    return l->own + MAX(l->condition, l->longest);
}

static unsigned deepest_item(const struct level *l)
{
    return MAX(l->deepest, level_tokens(l) + l->inner);
}

static unsigned level_depth(const struct level *l)
{
    return l->set_operators + deepest_item(l);
}

static void level_next_item(struct level *l)
{
    *l = (struct level){
        .deepest = deepest_item(l), .set_operators = l->set_operators, .is_case = l->is_case};
}

static void level_next_condition(struct level *l)
{
    l->longest = MAX(l->longest, l->condition);
    l->condition = 0;
}

static void close_level(struct level *levels, size_t *depth)
{
    unsigned d = level_depth(&levels[(*depth)--]);

    levels[*depth].inner = MAX(levels[*depth].inner, d);
    if (levels[*depth + 1].is_case) /* CASE was a label; they belong to the enclosing query */
        levels[*depth].set_operators += levels[*depth + 1].set_operators;
}

static bool is_constant(const struct token *t)
{
    return t->kind == TOKEN_INTEGER || t->kind == TOKEN_NUMBER || t->kind == TOKEN_STRING;
}

/* Whether the token belongs to a single condition of an AND/OR chain. Names, operators and these
 * keywords do. Other keywords (CASE, JOIN, UNION ...) may enclose a whole chain. */
static bool is_of_condition(const struct token *t)
{
    static const char *const words[] = {"all",     "any",    "between", "false", "ilike",   "in",
                                        "is",      "isnull", "like",    "not",   "notnull", "null",
                                        "similar", "some",   "to",      "true"};

    if (t->kind != TOKEN_WORD || !sql_is_keyword(slice_make(t->start, t->size)))
        return t->kind != TOKEN_BAD;
    for (size_t i = 0; i < ARRAY_LEN(words); i++)
        if (token_is_word(t, words[i]))
            return true;
    return false;
}

/* Chains of AND and of OR are one list each in the tree, two levels at most: OR over AND. */
static void count_token(struct level *l, const struct token *t)
{
    bool is_and;

    if (t->kind != TOKEN_WORD && t->kind != TOKEN_BAD) {
        l->condition += !is_constant(t);
        return;
    }
    is_and = token_is_word(t, "and");
    if (token_is_word(t, "union") || token_is_word(t, "intersect") || token_is_word(t, "except")) {
        l->set_operators++;
    } else if (is_and && l->between) {
        l->between = false;
    } else if (is_and || token_is_word(t, "or") ||
               (l->is_case && (token_is_word(t, "when") || token_is_word(t, "then")))) {
        level_next_condition(l);
    } else if (is_of_condition(t)) {
        l->between |= token_is_word(t, "between");
        l->condition++;
    } else {
        /* libpg_query may tokenize text that this scanner cannot, so count its bytes. */
        l->own += t->kind == TOKEN_BAD ? (unsigned)MIN(t->size, UINT16_MAX) : 1;
    }
}

static size_t bound_by_tokens(slice text, size_t limit)
{
    struct level       levels[PARSE_BRACKETS_MAX + 1];
    struct sql_scanner s;
    struct token       t;
    size_t             depth = 0, statements = 0;
    bool               is_name = false;

    levels[0] = (struct level){0};
    sql_scanner_init(&s, text, true);
    for (sql_scanner_next(&s, &t); t.kind != TOKEN_END; sql_scanner_next(&s, &t)) {
        bool closes = token_is_symbol(&t, ')') || token_is_symbol(&t, ']');
        bool ends = token_is_symbol(&t, ';');

        if (is_name && t.kind == TOKEN_WORD) /* t.and is a column */
            t.kind = TOKEN_QUOTED;
        is_name = token_is_symbol(&t, '.');
        /* CASE may have been the label of a column. */
        while (levels[depth].is_case && (closes || ends || token_is_symbol(&t, ',')))
            close_level(levels, &depth);
        if (token_is_symbol(&t, '(') || token_is_symbol(&t, '[') || token_is_word(&t, "case")) {
            if (depth == PARSE_BRACKETS_MAX)
                return limit + 1;
            levels[++depth] = (struct level){.is_case = t.kind == TOKEN_WORD};
        } else if (depth > 0 && (closes || (levels[depth].is_case && token_is_word(&t, "end")))) {
            close_level(levels, &depth);
        } else if (ends && depth == 0) {
            statements = MAX(statements, level_depth(&levels[0]));
            levels[0] = (struct level){0};
        } else if (token_is_symbol(&t, ',')) {
            level_next_item(&levels[depth]);
        }
        count_token(&levels[depth], &t);
        if (levels[depth].set_operators + level_tokens(&levels[depth]) > limit)
            return limit + 1;
    }
    while (depth > 0) /* close the brackets that are still open */
        close_level(levels, &depth);
    return MAX(statements, level_depth(&levels[0]));
}

size_t parse_depth_bound(slice text, size_t limit)
{
    ASSERT(limit <= PARSE_DEPTH_MAX);
    if (text.size <= limit)
        return text.size;
    return bound_by_tokens(text, limit);
}

/* The maximum bytes that a token adds to PostgreSQL's tree and its protobuf copy, measured with
 * libpg_query 15-4.0. A name becomes a column reference with its target, and a literal may become a
 * cast. Commas and closing brackets add nothing. */
static size_t memory_of(const struct token *t)
{
    switch (t->kind) {
    case TOKEN_WORD:
    case TOKEN_QUOTED:
        return 1100 + 3 * t->size;
    case TOKEN_STRING:
    case TOKEN_STRING_SPECIAL:
        return 550 + 3 * t->size;
    case TOKEN_INTEGER:
    case TOKEN_NUMBER:
    case TOKEN_PARAM:
        return 320 + 3 * t->size;
    case TOKEN_OPERATOR:
        return 800;
    default:
        return token_is_symbol(t, ',') || token_is_symbol(t, ')') ? 0 : 500;
    }
}

size_t parse_memory_bound(slice text)
{
    struct sql_scanner s;
    struct token       t;
    size_t             size = text.size; /* the copy that the tree belongs to */

    sql_scanner_init(&s, text, true);
    for (sql_scanner_next(&s, &t); t.kind != TOKEN_END; sql_scanner_next(&s, &t))
        size += memory_of(&t);
    return size;
}
