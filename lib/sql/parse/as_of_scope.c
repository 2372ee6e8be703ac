#include "sql/parse/as_of_scope.h"

#include <strings.h>

static void add_table(struct as_of_scope *s, struct arena *a, const struct token *t)
{
    size_t quotes = t->start[0] == '"' && t->size > 1;

    ARENA_GROW(a, s->tables, s->table_count, s->table_capacity);
    s->tables[s->table_count++] = slice_make(t->start + quotes, t->size - 2 * quotes);
    s->follows_table = s->arm_has_table = true;
    s->expects_table = false;
}

static void follow_arms(struct as_of_scope *s, const struct token *t)
{
    if (token_is_one_of(t, "order limit offset fetch "))
        s->is_after_arms = true;
    if (!token_is_one_of(t, "union intersect except "))
        return;
    s->has_arm_without_clause |= s->arm_has_table && !s->arm_has_clause;
    s->arm_has_table = s->arm_has_clause = s->is_after_arms = false;
}

void as_of_scope_add_token(struct as_of_scope *s, struct arena *a, const struct token *previous,
                           const struct token *t, int depth)
{
    uint64_t level = UINT64_C(1) << ((unsigned)depth % 64);
    bool     followed_table = s->follows_table;

    s->follows_table = false;
    if (depth == 0)
        follow_arms(s, t);
    if (depth == 0 && s->is_in_recursion && token_is_one_of(t, "select table ")) {
        s->table_count = 0; /* a recursive query has to name itself */
        s->is_in_recursion = false;
    }
    s->is_in_recursion |= token_is_word(t, "recursive") && token_is_word(previous, "with");
    if ((token_is_one_of(t, "from join table ") && !token_is_word(previous, "distinct")) ||
        (token_is_symbol(t, ',') && (s->in_from & level) != 0)) {
        s->in_from |= level;
        s->expects_table = true;
        s->is_in_from_item |= depth == 0;
        s->before_item = depth == 0 ? s->table_count : s->before_item;
    } else if (token_is_one_of(t, "select values where group having window order limit offset "
                                  "fetch for union intersect except on using ")) {
        if (!token_is_one_of(t, "on using "))
            s->in_from &= ~level;
        s->expects_table = false;
        s->is_in_from_item &= depth != 0;
    } else if (token_is_symbol(t, ')')) {
        s->in_from &= ~level;
    } else if (token_is_symbol(t, '.') && followed_table) {
        s->table_count--; /* it was a schema */
        s->expects_table = true;
    } else if (s->expects_table && t->kind != TOKEN_SYMBOL &&
               !token_is_one_of(t, "only lateral ")) {
        add_table(s, a, t);
    }
}

void as_of_scope_add_clause(struct as_of_scope *s, int depth)
{
    s->clause_count++;
    s->arm_has_clause = true;
    if (depth != 0)
        return;
    s->is_in_arm = !s->is_after_arms;
    if (s->is_in_from_item && s->table_count > s->before_item)
        s->beside = s->tables[s->table_count - 1];
}

bool as_of_scope_is_partial(const struct as_of_scope *s)
{
    size_t count = 0;

    for (size_t i = 0; s->beside.size > 0 && i < s->table_count; i++)
        count += s->tables[i].size == s->beside.size &&
                 strncasecmp(s->tables[i].data, s->beside.data, s->beside.size) == 0;
    return count > s->clause_count || (s->is_in_arm && s->has_arm_without_clause);
}
