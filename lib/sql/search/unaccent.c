#include "sql/search/unaccent.h"

#include "base/sort.h"
#include "base/utf8.h"
#include "sql/func/implement.h"
#include "sql/search/analyser.h"
#include "sql/search/common.h"
#include "sql/types/text/sql_ascii.h"

static const struct rule {
    uint32_t character;
    char     replacement[12];
} rules[] = {
#include "sql/search/unaccent_rules.def"
};

static int compare_rule(const void *rule, const void *character, UNUSED void *ctx)
{
    return (int)((const struct rule *)rule)->character - (int)*(const uint32_t *)character;
}

bool unaccent_text(slice text, struct buf *out)
{
    bool     has_replaced = false;
    uint32_t c;

    for (slice rest = text; utf8_take(&rest, &c); text = rest) {
        size_t at = c < 0x80 ? 0
                             : sort_lower_bound(rules, ARRAY_LEN(rules), sizeof *rules, &c,
                                                compare_rule, NULL);

        if (at < ARRAY_LEN(rules) && rules[at].character == c) {
            buf_append_cstr(out, rules[at].replacement);
            has_replaced = true;
        } else {
            buf_append(out, text.data, text.size - rest.size);
        }
    }
    return has_replaced;
}

FN(unaccent)
{
    enum { CHARACTERS_PER_YIELD = 4096 };
    struct buf result SCOPED(buf);
    slice             part;

    buf_init_in(&result, call->arena);
    TRY_RETURN(sql_ascii_refuse(call->context, "unaccent()", args[0].s));
    for (slice rest = args[0].s;
         rest.size > 0 && take_bytes(&rest, utf8_offset(rest, CHARACTERS_PER_YIELD), &part);) {
        unaccent_text(part, &result);
        TRY_RETURN(fn_work(call, part.size));
    }
    return ts_keep(call->arena, &result, &out->s);
}

/* Accepts any dictionary. Returns its lexeme, or the unchanged text if it produces none. */
FN(unaccent_dict)
{
    struct ts_analyser z SCOPED(ts_analyser) = {0};
    struct ts_word       word;

    TRY_RETURN(ts_analyser_init(&z, call, OBJECT_SEARCH_DICTIONARY, (uint32_t)args[0].i));
    TRY_RETURN(ts_analyse(&z, (struct ts_token){TOKEN_WORD, args[1].s}, true, &word));
    return fn_return_text(call, word.lexeme.size > 0 ? word.lexeme : args[1].s, out);
}
