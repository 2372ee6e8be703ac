#include "sql/parse/respell.h"

#include "base/buf.h"
#include "base/sort.h"
#include "sql/parse/parse.h"
#include "sql/parse/scan.h"
#include "sql/types/text/keywords.h"

/* A text in which some parts are replaced. */
struct edit {
    slice       text;
    const char *kept; /* the text before this is already in `out` */
    struct buf  out;
};

static void edit_init(struct edit *e, struct arena *a, slice text)
{
    *e = (struct edit){.text = text, .kept = text.data};
    buf_init_in(&e->out, a);
}

static void edit_replace(struct edit *e, const char *at, size_t size, const char *with)
{
    buf_append(&e->out, e->kept, (size_t)(at - e->kept));
    buf_append_slice(&e->out, slice_cstr(with));
    e->kept = at + size;
}

static status edit_finish(struct edit *e, struct arena *a, slice *out)
{
    *out = e->text;
    if (e->out.size == 0)
        return arena_check(a);
    edit_replace(e, e->text.data + e->text.size, 0, "");
    TRY_RETURN(arena_check(a));
    return arena_try_copy(a, buf_slice(&e->out), out);
}

static void edit_deinit(struct edit *e)
{
    buf_deinit(&e->out);
}

/* ---- strings ---- */

/* Returns the replacement for the *size bytes before the token's quote, or NULL to leave the token
 * unchanged. */
static const char *escape_prefix(const struct token *t, size_t *size)
{
    if (t->kind != TOKEN_STRING_SPECIAL || memchr(t->start, '\\', t->size) == NULL)
        return NULL;
    *size = t->start[0] != '\'';
    if (t->start[0] == 'n' || t->start[0] == 'N')
        return "NCHAR E";
    return t->start[0] == '\'' ? " E" : NULL;
}

static int characters_in(const char *from, const char *to)
{
    return parse_position(slice_make(from, (size_t)(to - from)), (int)(to - from)) - 1;
}

static status backslash_warning(const struct token *t)
{
    char next = ((const char *)memchr(t->start, '\\', t->size))[1];

    if (next == '\'')
        return status_hint(
            status_new(ST_NONSTANDARD_ESCAPE, "nonstandard use of \\' in a string literal"),
            "Use '' to write quotes in strings, or use the escape string syntax (E'...').");
    if (next == '\\')
        return status_hint(
            status_new(ST_NONSTANDARD_ESCAPE, "nonstandard use of \\\\ in a string literal"),
            "Use the escape string syntax for backslashes, e.g., E'\\\\'.");
    return status_hint(
        status_new(ST_NONSTANDARD_ESCAPE, "nonstandard use of escape in a string literal"),
        "Use the escape string syntax for escapes, e.g., E'\\r\\n'.");
}

static status unicode_string(slice text, const struct token *t)
{
    return status_at(status_detail(status_new(ST_FEATURE_NOT_SUPPORTED,
                                              "unsafe use of string constant with Unicode escapes"),
                                   "String constants with Unicode escapes cannot be used when "
                                   "standard_conforming_strings is off."),
                     characters_in(text.data, t->start) + 1);
}

/* An unterminated string might be terminated under the standard's rules, so the grammar must not
 * see it. */
static status endless_string(slice text, const struct token *t)
{
    return status_at(status_new(ST_SYNTAX_ERROR, "unterminated quoted string at or near \"%.*s\"",
                                (int)t->size, t->start),
                     characters_in(text.data, t->start) + 1);
}

static bool begins_plain_string(const struct token *t)
{
    return t->start[0] == '\'' ||
           (t->size > 1 && (t->start[0] == 'n' || t->start[0] == 'N') && t->start[1] == '\'');
}

status respell_strings(struct arena *a, slice text, respell_warn_fn *warn, void *arg, slice *out)
{
    struct sql_scanner scanner;
    struct token       t;
    struct edit        e;
    int                position = 1;
    const char        *counted = text.data;
    status             st = STATUS_OK;

    edit_init(&e, a, text);
    sql_scanner_init(&scanner, text, false);
    for (size_t i = 0; st_ok(st) && (sql_scanner_next(&scanner, &t), t.kind != TOKEN_END); i++) {
        size_t      size = 0;
        const char *prefix = escape_prefix(&t, &size);

        mem_account_step(arena_account(a), i);
        if (t.kind == TOKEN_STRING_SPECIAL && t.start[1] == '&' && t.start[0] != '\'')
            st = unicode_string(text, &t);
        else if (t.kind == TOKEN_BAD && begins_plain_string(&t))
            st = endless_string(text, &t);
        if (prefix == NULL)
            continue;
        edit_replace(&e, t.start, size, prefix);
        position += characters_in(counted, t.start + size);
        counted = t.start + size;
        if (warn != NULL)
            warn(arg, status_at(backslash_warning(&t), position));
    }
    if (st_ok(st))
        st = edit_finish(&e, a, out);
    edit_deinit(&e);
    return st;
}

static bool escapes_quote(const struct token *t, bool standard_strings)
{
    bool has_escapes =
        t->start[0] == 'e' || t->start[0] == 'E' || (!standard_strings && begins_plain_string(t));

    if (t->kind != TOKEN_STRING_SPECIAL || !has_escapes)
        return false;
    for (size_t i = 0; i + 1 < t->size; i++) {
        if (t->start[i] == '\\' && t->start[++i] == '\'')
            return true;
    }
    return false;
}

status refuse_backslash_quotes(struct arena *a, slice text, bool standard_strings)
{
    struct sql_scanner scanner;
    struct token       t;

    sql_scanner_init(&scanner, text, standard_strings);
    for (size_t i = 0; sql_scanner_next(&scanner, &t), t.kind != TOKEN_END; i++) {
        mem_account_step(arena_account(a), i);
        if (escapes_quote(&t, standard_strings))
            return status_at(status_hint(status_new(ST_NONSTANDARD_ESCAPE,
                                                    "unsafe use of \\' in a string literal"),
                                         "Use '' to write quotes in strings."),
                             characters_in(text.data, t.start) + 1);
    }
    return STATUS_OK;
}

status respell_position(status st, slice text)
{
    struct sql_scanner scanner;
    struct token       t;
    int         wanted = st_ok(st) ? 0 : status_fields(st)->position, position = 1, added = 0;
    const char *counted = text.data;

    sql_scanner_init(&scanner, text, false);
    while (wanted > 0 && (sql_scanner_next(&scanner, &t), t.kind != TOKEN_END)) {
        size_t      size = 0;
        const char *prefix = escape_prefix(&t, &size);

        if (prefix == NULL)
            continue;
        position += characters_in(counted, t.start);
        counted = t.start;
        if (position + added >= wanted)
            break;
        added = MIN(added + (int)(strlen(prefix) - size), wanted - position);
    }
    return status_shift(st, -added);
}

/* ---- isolation levels ---- */

static bool sets_modes(const struct token *first)
{
    return token_is_word(first, "begin") || token_is_word(first, "start") ||
           token_is_word(first, "set");
}

bool respell_snapshot(struct arena *a, slice text, slice *out)
{
    struct sql_scanner scanner;
    struct token       t, first = {0}, last = {0}, before_last = {0};
    struct edit        e;
    status             st;

    edit_init(&e, a, text);
    sql_scanner_init(&scanner, text, true);
    for (size_t i = 0; sql_scanner_next(&scanner, &t), t.kind != TOKEN_END; i++) {
        mem_account_step(arena_account(a), i);
        if (i == 0 || token_is_symbol(&last, ';'))
            first = t;
        if (token_is_word(&t, "snapshot") && token_is_word(&last, "level") &&
            token_is_word(&before_last, "isolation") && sets_modes(&first))
            edit_replace(&e, t.start, t.size, "REPEATABLE READ");
        before_last = last;
        last = t;
    }
    st = edit_finish(&e, a, out);
    edit_deinit(&e);
    if (st_ok(st))
        return out->data != text.data;
    st_clear(st); /* keep the original syntax error */
    return false;
}
