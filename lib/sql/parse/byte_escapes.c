#include "sql/parse/byte_escapes.h"

#include "base/ascii.h"
#include "sql/parse/scan.h"
#include "sql/types/text/sql_ascii.h"

/* The value of `count` digits at `at`. Returns 0 if there are fewer. */
static uint32_t number_at(slice s, size_t at, size_t count, uint32_t base)
{
    uint32_t n = 0;

    for (size_t i = at; i < at + count; i++) {
        int digit = i < s.size ? ascii_hex_value(s.data[i]) : -1;

        if (digit < 0 || (uint32_t)digit >= base)
            return 0;
        n = n * base + (uint32_t)digit;
    }
    return n;
}

/* E'...' */
static status widen_string(const struct sql_context *c, char *p, size_t size)
{
    slice s = slice_make(p, size);

    for (size_t i = 1; i < size; i++) {
        if (p[i - 1] != '\\')
            continue;
        uint8_t byte = (uint8_t)(p[i] == 'x' ? number_at(s, i + 1, 2, 16) : number_at(s, i, 3, 8));

        if (p[i] == 'u' || p[i] == 'U')
            TRY_RETURN(sql_ascii_check_escape(c, number_at(s, i + 1, p[i] == 'u' ? 4 : 8, 16)));
        if (byte >= 0x80)
            (void)sql_ascii_put(p + i, byte);
        i++; /* an escaped backslash begins no escape */
    }
    return STATUS_OK;
}

/* U&'...' or U&"...". `after` is a copy of the scanner, for the UESCAPE clause. */
static status check_unicode(const struct sql_context *c, slice s, struct sql_scanner after)
{
    struct token t;
    char         escape = '\\';

    sql_scanner_next(&after, &t);
    if (token_is_word(&t, "uescape")) {
        sql_scanner_next(&after, &t);
        escape = t.size >= 3 ? t.start[t.size - 2] : escape;
    }
    for (size_t i = strlen("U&'") + 1; i < s.size; i++) {
        if (s.data[i - 1] != escape)
            continue;
        TRY_RETURN(sql_ascii_check_escape(c, s.data[i] == '+' ? number_at(s, i + 1, 6, 16)
                                                              : number_at(s, i, 4, 16)));
        i++;
    }
    return STATUS_OK;
}

status byte_escapes_widen(const struct sql_context *c, struct arena *a, slice *text)
{
    struct sql_scanner scanner;
    struct token       t;
    char              *copy;

    TRY_RETURN(mem_account_check_more(arena_account(a), text->size));
    copy = arena_cstr(a, *text);
    sql_blank_comments_in_strings(copy, text->size);
    *text = slice_make(copy, text->size);
    sql_scanner_init(&scanner, *text, true);
    for (size_t n = 0; sql_scanner_next(&scanner, &t), t.kind != TOKEN_END && t.kind != TOKEN_BAD;
         n++) {
        slice whole = slice_make(t.start, t.size);
        char  prefix = t.kind == TOKEN_STRING_SPECIAL || t.kind == TOKEN_QUOTED
                           ? (char)ascii_to_lower(t.start[0])
                           : '\0';

        if (prefix == 'e')
            TRY_RETURN(widen_string(c, copy + (t.start - copy), t.size));
        if (prefix == 'u')
            TRY_RETURN(check_unicode(c, whole, scanner));
        if (t.kind == TOKEN_QUOTED) {
            size_t before = prefix == 'u' ? strlen("U&\"") : 1;

            whole = slice_make(t.start + before, t.size - before - 1);
        }
        if (t.kind == TOKEN_QUOTED || t.kind == TOKEN_WORD)
            TRY_RETURN(sql_ascii_check_name(c, whole));
        mem_account_step(arena_account(a), n);
    }
    return STATUS_OK;
}
