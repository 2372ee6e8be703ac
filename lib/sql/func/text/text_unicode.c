/* Normal forms of Unicode, by ICU, and escapes; parse_ident() (PostgreSQL 15, section 9.4). */
#include "sql/func/text/text_unicode.h"

#include <strings.h>
#include <unicode/uchar.h>
#include <unicode/unorm2.h>
#include <unicode/ustring.h>

#include "base/ascii.h"
#include "base/utf8.h"
#include "sql/func/implement.h"
#include "sql/func/text/text.h"
#include "sql/types/container/array.h"
#include "sql/types/text/sql_ascii.h"

static status icu_failed(UErrorCode error)
{
    return error == U_MEMORY_ALLOCATION_ERROR
               ? STATUS_OOM
               : status_new(ST_INTERNAL, "normalization failed: %s", u_errorName(error));
}

/* Real writing needs at most 30 marks (UAX #15), but people stack more for fun, and one such row
 * must not make sorting its table fail. A mark is any character whose decomposition begins with a
 * combining mark. */
enum { MARK_RUN_MAX = 250 };

/* Consume up to `count` characters, and stop once the run of combining marks at *run is too long. */
static void take_marks(slice *s, size_t count, size_t *run)
{
    enum { FIRST_MARK = 0x300 };
    UErrorCode          error = U_ZERO_ERROR;
    const UNormalizer2 *form = unorm2_getNFKDInstance(&error);
    uint32_t            c;

    for (; count > 0 && *run <= MARK_RUN_MAX && utf8_take(s, &c); count--) {
        bool is_mark =
            c >= FIRST_MARK && (form == NULL || !unorm2_hasBoundaryBefore(form, (UChar32)c));

        *run = is_mark ? *run + 1 : 0;
    }
}

/* A mark takes two bytes at least. */
static bool is_short(slice s)
{
    return s.size <= 2 * MARK_RUN_MAX;
}

bool text_has_long_mark_run(slice s)
{
    size_t run = 0;

    if (!is_short(s))
        take_marks(&s, SIZE_MAX, &run);
    return run > MARK_RUN_MAX;
}

status text_check_marks(struct fn_call *call, slice s)
{
    enum { YIELD_CHARACTERS = 4096 };

    if (is_short(s))
        return STATUS_OK;
    for (size_t run = 0, left = 0; s.size != left;) {
        left = s.size;
        take_marks(&s, YIELD_CHARACTERS, &run);
        if (run > MARK_RUN_MAX)
            return status_new(ST_LIMIT_EXCEEDED, "text has more than %d combining marks in a row",
                              MARK_RUN_MAX);
        TRY_RETURN(fn_work(call, left - s.size));
    }
    return STATUS_OK;
}

static status find_form(slice name, const UNormalizer2 **out)
{
    static const struct {
        const char *name;
        const UNormalizer2 *(*get)(UErrorCode *);
    } forms[] = {{"NFC", unorm2_getNFCInstance},
                 {"NFD", unorm2_getNFDInstance},
                 {"NFKC", unorm2_getNFKCInstance},
                 {"NFKD", unorm2_getNFKDInstance}};
    UErrorCode error = U_ZERO_ERROR;

    for (size_t i = 0; i < ARRAY_LEN(forms); i++) {
        if (strlen(forms[i].name) == name.size &&
            strncasecmp(forms[i].name, name.data, name.size) == 0) {
            *out = forms[i].get(&error);
            return U_SUCCESS(error) ? STATUS_OK : icu_failed(error);
        }
    }
    return status_new(ST_INVALID_PARAMETER_VALUE, "invalid normalization form: %.*s",
                      SLICE_FMT(name));
}

static status to_utf16(struct fn_call *call, slice s, UChar **out, int32_t *size)
{
    UErrorCode error = U_ZERO_ERROR;

    TRY_RETURN(arena_try_alloc(call->arena, (s.size + 1) * sizeof(UChar), (void **)out));
    u_strFromUTF8(*out, (int32_t)s.size + 1, size, s.data, (int32_t)s.size, &error);
    return U_SUCCESS(error) ? STATUS_OK : icu_failed(error);
}

/* One character expands to at most eighteen (U+FDFA in NFKC), of three bytes each. */
static status normalize_chunk(struct fn_call *call, const UNormalizer2 *form, slice s, slice *out)
{
    UErrorCode error = U_ZERO_ERROR;
    UChar     *from, *to;
    char      *text;
    int32_t    from_size, to_size, size;

    TRY_RETURN(to_utf16(call, s, &from, &from_size));
    to_size = unorm2_normalize(form, from, from_size, NULL, 0, &error);
    if (error != U_BUFFER_OVERFLOW_ERROR && U_FAILURE(error))
        return icu_failed(error);
    error = U_ZERO_ERROR;
    TRY_RETURN(arena_try_alloc(call->arena, ((size_t)to_size + 1) * sizeof(UChar), (void **)&to));
    unorm2_normalize(form, from, from_size, to, to_size + 1, &error);
    if (U_FAILURE(error))
        return icu_failed(error);
    TRY_RETURN(text_alloc(call, (size_t)to_size * 3 + 1, &text));
    u_strToUTF8(text, to_size * 3 + 1, &size, to, to_size, &error);
    *out = slice_make(text, (size_t)size);
    return U_SUCCESS(error) ? STATUS_OK : icu_failed(error);
}

/* A chunk ends where the following text cannot combine with it. */
static size_t chunk_size(const UNormalizer2 *form, slice s)
{
    enum { CHUNK_CHARACTERS = 16384 };
    slice    rest = slice_from(s, utf8_offset(s, CHUNK_CHARACTERS));
    uint32_t c;

    for (slice next = rest; utf8_take(&next, &c) && !unorm2_hasBoundaryBefore(form, (UChar32)c);)
        rest = next;
    return s.size - rest.size;
}

static status normalize(struct fn_call *call, const UNormalizer2 *form, slice s, slice *out)
{
    struct buf all SCOPED(buf);

    buf_init_in(&all, call->arena);
    TRY_RETURN(text_check_marks(call, s));
    for (size_t size; s.size > 0; s = slice_from(s, size)) {
        slice chunk = SLICE_EMPTY;

        size = chunk_size(form, s);
        TRY_RETURN(normalize_chunk(call, form, slice_make(s.data, size), &chunk));
        buf_append_slice(&all, chunk);
        TRY_RETURN(fn_work(call, size));
    }
    return arena_try_copy(call->arena, buf_slice(&all), out);
}

static status need_utf8(const struct fn_call *call, const char *what)
{
    if (!sql_ascii_is_on(call->context))
        return STATUS_OK;
    return status_new(ST_SYNTAX_ERROR,
                      "Unicode %s can only be performed if server encoding is UTF8", what);
}

FN(unicode_normalize_func)
{
    const UNormalizer2 *form;

    TRY_RETURN(find_form(args[1].s, &form));
    TRY_RETURN(need_utf8(call, "normalization"));
    return normalize(call, form, args[0].s, &out->s);
}

FN(unicode_is_normalized)
{
    const UNormalizer2 *form;
    slice               normal;

    TRY_RETURN(find_form(args[1].s, &form));
    TRY_RETURN(need_utf8(call, "normalization"));
    TRY_RETURN(normalize(call, form, args[0].s, &normal));
    out->b = slice_eq(normal, args[0].s);
    return STATUS_OK;
}

/* ---- unistr() ---- */

static bool take_hex(slice *s, size_t skip, size_t digits, uint32_t *out)
{
    *out = 0;
    if (s->size < skip + digits)
        return false;
    for (size_t i = 0; i < digits; i++) {
        int v = ascii_hex_value(s->data[skip + i]);

        if (v < 0)
            return false;
        *out = *out << 4 | (uint32_t)v;
    }
    *s = slice_from(*s, skip + digits);
    return true;
}

static bool take_escape(slice *s, uint32_t *out)
{
    char kind = s->size > 1 ? s->data[1] : '\0';

    if (kind == '+')
        return take_hex(s, 2, 6, out);
    if (kind == 'u')
        return take_hex(s, 2, 4, out);
    if (kind == 'U')
        return take_hex(s, 2, 8, out);
    return take_hex(s, 1, 4, out);
}

static status bad_pair(void)
{
    return status_new(ST_SYNTAX_ERROR, "invalid Unicode surrogate pair");
}

/* `high` is a pending high surrogate, or 0. */
static status put_code_point(struct buf *b, uint32_t c, uint32_t *high)
{
    char utf8[4];

    if (c == 0 || c > 0x10ffff)
        return status_new(ST_INVALID_PARAMETER_VALUE, "invalid Unicode code point: %04X", c);
    if (*high != 0) {
        if (c < 0xdc00 || c > 0xdfff)
            return bad_pair();
        c = 0x10000 + ((*high - 0xd800) << 10) + (c - 0xdc00);
        *high = 0;
    } else if (c >= 0xdc00 && c <= 0xdfff) {
        return bad_pair();
    } else if (c >= 0xd800 && c <= 0xdbff) {
        *high = c;
        return STATUS_OK;
    }
    buf_append(b, utf8, utf8_put(utf8, c));
    return STATUS_OK;
}

static status unescape(const struct sql_context *context, slice s, struct buf *b)
{
    uint32_t high = 0, c;

    while (s.size > 0) {
        if (s.data[0] != '\\' || (s.size > 1 && s.data[1] == '\\')) {
            if (high != 0)
                return bad_pair();
            buf_put_u8(b, (uint8_t)s.data[0]);
            s = slice_from(s, s.data[0] == '\\' ? 2 : 1);
        } else if (take_escape(&s, &c)) {
            TRY_RETURN(put_code_point(b, c, &high));
            if (high == 0)
                TRY_RETURN(sql_ascii_check_escape(context, c));
        } else {
            return status_hint(status_new(ST_SYNTAX_ERROR, "invalid Unicode escape"),
                               "Unicode escapes must be \\XXXX, \\+XXXXXX, \\uXXXX, or "
                               "\\UXXXXXXXX.");
        }
    }
    return high != 0 ? bad_pair() : STATUS_OK;
}

FN(unistr)
{
    struct buf b;
    status     st;

    buf_init_in(&b, call->arena);
    st = unescape(call->context, args[0].s, &b);
    if (st_ok(st))
        st = fn_return_text(call, buf_slice(&b), out);
    buf_deinit(&b);
    return st;
}

/* ---- parse_ident() ---- */

static bool begins_identifier(char c)
{
    return c == '_' || ascii_is_letter(c) || (uint8_t)c >= 0x80;
}

static status not_an_identifier(slice whole, const char *detail)
{
    status st = status_new(ST_INVALID_PARAMETER_VALUE, "string is not a valid identifier: \"%.*s\"",
                           SLICE_FMT(whole));

    return detail != NULL ? status_detail(st, "%s", detail) : st;
}

static status take_quoted(char *p, slice whole, slice *rest, slice *out)
{
    size_t n = 0, i = 1;

    for (;; i++) {
        if (i >= rest->size)
            return not_an_identifier(whole, "String has unclosed double quotes.");
        if (rest->data[i] == '"' && (i + 1 >= rest->size || rest->data[i + 1] != '"'))
            break;
        i += rest->data[i] == '"';
        p[n++] = rest->data[i];
    }
    if (n == 0)
        return not_an_identifier(whole, "Quoted identifier must not be empty.");
    *rest = slice_from(*rest, i + 1);
    *out = slice_make(p, n);
    return STATUS_OK;
}

static slice take_bare(char *p, slice *rest)
{
    size_t n = 0;

    for (; n < rest->size; n++) {
        char c = rest->data[n];

        if (!begins_identifier(c) && !ascii_is_digit(c) && c != '$')
            break;
        p[n] = ascii_to_lower(c);
    }
    *rest = slice_from(*rest, n);
    return slice_make(p, n);
}

static status take_name(char *p, slice whole, slice *rest, bool after_dot, slice *out)
{
    if (rest->size > 0 && rest->data[0] == '"')
        return take_quoted(p, whole, rest, out);
    if (rest->size > 0 && begins_identifier(rest->data[0])) {
        *out = take_bare(p, rest);
        return STATUS_OK;
    }
    if (rest->size > 0 && rest->data[0] == '.')
        return not_an_identifier(whole, "No valid identifier before \".\".");
    return not_an_identifier(whole, after_dot ? "No valid identifier after \".\"." : NULL);
}

/* parse_ident(text, strict): text after the last name is an error if strict, and otherwise
 * ignored. */
FN(parse_ident)
{
    slice  whole = args[0].s, rest = ascii_skip_space(whole);
    datum *names = NULL;
    size_t count = 0, capacity = 0;
    bool   after_dot = false;
    char  *plain; /* the unquoted names, at their original offsets */

    TRY_RETURN(text_alloc(call, whole.size, &plain));
    for (;;) {
        TRY_RETURN(fn_work(call, 1));
        ARENA_GROW(call->arena, names, count, capacity);
        TRY_RETURN(take_name(plain + (whole.size - rest.size), whole, &rest, after_dot,
                             &names[count++].s));
        rest = ascii_skip_space(rest);
        if (rest.size == 0)
            break;
        if (rest.data[0] != '.') {
            if (args[1].b)
                return not_an_identifier(whole, NULL);
            break;
        }
        after_dot = true;
        rest = ascii_skip_space(slice_from(rest, 1));
    }
    return array_build(call->arena, type_by_oid(OID_TEXT), names, NULL, count, &out->s);
}

FN(unicode_assigned)
{
    slice    rest = args[0].s;
    uint32_t c;

    TRY_RETURN(need_utf8(call, "categorization"));
    out->b = true;
    while (out->b && utf8_take(&rest, &c)) {
        out->b = u_charType((UChar32)c) != U_UNASSIGNED;
        TRY_RETURN(fn_work(call, 1));
    }
    return STATUS_OK;
}

/* All Unicode data comes from ICU. */
FN(unicode_version)
{
    UVersionInfo version;

    u_getUnicodeVersion(version);
    out->s = slice_cstr(arena_printf(call->arena, "%u.%u", version[0], version[1]));
    return STATUS_OK;
}
