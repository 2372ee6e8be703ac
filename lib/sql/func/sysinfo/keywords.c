/* pg_get_keywords(), which drivers use to decide which identifiers to quote. */
#include "sql/types/text/keywords.h"

#include "sql/func/implement.h"

static const char *describe(char category)
{
    switch (category) {
    case 'U':
        return "unreserved";
    case 'C':
        return "unreserved (cannot be function or type name)";
    case 'T':
        return "reserved (can be function or type name)";
    default:
        return "reserved";
    }
}

FN_SET(pg_get_keywords)
{
    size_t                   *next = *cursor; /* in the older list, and in the newer one */
    const struct sql_keyword *newer;
    const struct sql_keyword *k;

    if (next == NULL)
        *cursor = next = ARENA_ARRAY(call->call_arena, size_t, 2);
    k = sql_keyword_at(next[0]);
    newer = dialect_has(call->context, SINCE_17_GRAMMAR) ? sql_newer_keyword_at(next[1]) : NULL;
    k = newer != NULL && strcmp(newer->word, k->word) < 0 ? newer : k;
    next[k == newer]++;
    if (k == NULL)
        return STATUS_NO_DATA;
    out[0].s = slice_cstr(k->word);
    out[1].i = k->category;
    out[2].b = k->is_bare_label;
    out[3].s = slice_cstr(describe(k->category));
    out[4].s = slice_cstr(k->is_bare_label ? "can be bare label" : "requires AS");
    memset(out_nulls, 0, call->fn->column_count);
    return STATUS_OK;
}
