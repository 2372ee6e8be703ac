/* lower, upper, initcap, casefold: character by character, by Unicode's simple mappings (ICU's
 * data), as the C.UTF-8 locale does. The locale C knows only the letters of ASCII. */
#include <unicode/uchar.h>

#include "base/utf8.h"
#include "sql/func/implement.h"
#include "sql/func/text/text.h"

enum { ASCII_RUN_MAX = 4096 }; /* leading bytes that are mapped without decoding or yielding */

enum text_case { CASE_LOWER, CASE_UPPER, CASE_INITCAP, CASE_FOLD };

static uint32_t map_case(uint32_t c, enum text_case how, bool in_word)
{
    bool upper = how == CASE_UPPER || (how == CASE_INITCAP && !in_word);

    if (c < 0x80) {
        if (upper)
            return c >= 'a' && c <= 'z' ? c - 32 : c;
        return c >= 'A' && c <= 'Z' ? c + 32 : c;
    }
    if (how == CASE_FOLD)
        return (uint32_t)u_foldCase((UChar32)c, U_FOLD_CASE_DEFAULT);
    return (uint32_t)(upper ? u_toupper((UChar32)c) : u_tolower((UChar32)c));
}

static status change_case(struct fn_call *call, slice s, enum text_case how, slice *out)
{
    uint32_t c;
    char    *p;
    size_t   n = 0;
    bool     in_word = false;

    if (s.size > TEXT_SIZE_MAX / 2)
        return text_too_long();
    /* The maximum expansion of a mapping is from two bytes to three. */
    TRY_RETURN(text_alloc(call, 2 * s.size + UTF8_SIZE_MAX, &p));
    for (;
         how != CASE_INITCAP && n < MIN(s.size, (size_t)ASCII_RUN_MAX) && (uint8_t)s.data[n] < 0x80;
         n++)
        p[n] = (char)map_case((uint8_t)s.data[n], how, false);
    s = slice_from(s, n);
    while (utf8_take(&s, &c)) {
        bool is_known = c < 0x80 || !call->is_ascii;

        n += utf8_put(p + n, is_known ? map_case(c, how, in_word) : c);
        in_word = how == CASE_INITCAP && is_known && u_isalnum((UChar32)c);
        TRY_RETURN(fn_work(call, 1));
    }
    *out = slice_make(p, n);
    return STATUS_OK;
}

status text_lower(struct fn_call *call, slice s, slice *out)
{
    return change_case(call, s, CASE_LOWER, out);
}

FN(lower)
{
    return change_case(call, args[0].s, CASE_LOWER, &out->s);
}

FN(upper)
{
    return change_case(call, args[0].s, CASE_UPPER, &out->s);
}

FN(initcap)
{
    return change_case(call, args[0].s, CASE_INITCAP, &out->s);
}

FN(casefold)
{
    return change_case(call, args[0].s, CASE_FOLD, &out->s);
}
