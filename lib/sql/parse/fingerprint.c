#include "sql/parse/fingerprint.h"

#include <string.h>

#include "base/compiler.h"
#include "sql/parse/scan.h"

/* The largest n of any $n in the first `size_max` bytes, which are the source of the output. */
static unsigned last_parameter(slice text, size_t size_max)
{
    struct sql_scanner s;
    struct token       t;
    unsigned           last = 0;

    sql_scanner_init(&s, slice_make(text.data, MIN(text.size, size_max)), true);
    do {
        unsigned n = 0;

        sql_scanner_next(&s, &t);
        for (size_t i = 1; t.kind == TOKEN_PARAM && i < t.size && n < 100000; i++)
            n = n * 10 + (unsigned)(t.start[i] - '0');
        last = MAX(last, n);
    } while (t.kind != TOKEN_END && t.kind != TOKEN_BAD);
    return last;
}

static bool is_literal(enum token_kind kind)
{
    return kind == TOKEN_STRING || kind == TOKEN_STRING_SPECIAL || kind == TOKEN_INTEGER ||
           kind == TOKEN_NUMBER;
}

/* Tracks where an identifier acts as a value: in SET app.token = x, and in PASSWORD x, a mistake
 * that would reveal the password. */
struct place {
    size_t position; /* of the next token */
    bool   is_definition, is_of_role, is_setting, has_dot;
    bool   is_value;
};

static void pass(struct place *p, const struct token *t)
{
    if (p->position++ == 0)
        p->is_definition = token_is_word(t, "create") || token_is_word(t, "alter");
    else if (p->position == 2 && p->is_definition)
        p->is_of_role = token_is_word(t, "role") || token_is_word(t, "user") ||
                        token_is_word(t, "group") || token_is_word(t, "database");
    if (p->is_setting) {
        p->has_dot |= token_is_symbol(t, '.');
        p->is_value |=
            p->has_dot && (token_is_word(t, "to") || (t->size == 1 && t->start[0] == '='));
        return;
    }
    p->is_setting = (p->position == 1 || p->is_of_role) && token_is_word(t, "set");
    p->is_value = p->is_of_role && token_is_word(t, "password");
}

static bool is_value(const struct place *p, const struct token *t)
{
    return is_literal(t->kind) ||
           (p->is_value && (t->kind == TOKEN_WORD || t->kind == TOKEN_QUOTED) &&
            !token_is_word(t, "null") && !token_is_word(t, "default"));
}

void fingerprint(slice text, size_t size_max, struct buf *out)
{
    struct sql_scanner s;
    struct token       t;
    unsigned     parameters = memchr(text.data != NULL ? text.data : "", '$', text.size) != NULL
                                  ? last_parameter(text, size_max)
                                  : 0;
    size_t       begin = out->size;
    const char  *last_end = NULL; /* the end of the previous token */
    struct place place = {0};

    sql_scanner_init(&s, text, true);
    for (;;) {
        sql_scanner_next(&s, &t);
        if (t.kind == TOKEN_END || t.kind == TOKEN_BAD || token_is_symbol(&t, ';'))
            return;
        if (out->size - begin + (is_value(&place, &t) ? sizeof "$10" : t.size) > size_max) {
            buf_append_cstr(out, "...");
            return;
        }
        if (last_end != NULL && t.start != last_end)
            buf_put_u8(out, ' ');
        if (is_value(&place, &t))
            buf_printf(out, "$%u", ++parameters);
        else
            buf_append(out, t.start, t.size);
        last_end = t.start + t.size;
        pass(&place, &t);
    }
}

bool text_may_have_password(const char *text)
{
    return strcasestr(text, "password") != NULL || strstr(text, "postgres://") != NULL ||
           strstr(text, "postgresql://") != NULL;
}
