/* Tokenizes a body. The tokens are those of SQL, plus "..". */
#include <string.h>

#include "sql/parse/respell.h"
#include "sql/plpgsql/parser.h"
#include "sql/types/text/string.h"

static const char RESERVED[] = "all begin by case declare else end execute for foreach from if in "
                               "into loop not null or strict then to using when while ";

/* The scanner would read "1..2" as 1 . .2, and "a=-1" with the operator "=-". */
static void cut_again(struct sql_scanner *s, struct token *t)
{
    if (token_is_symbol(t, '.') && s->at < s->end && *s->at == '.')
        t->size = 2;
    else if (t->kind == TOKEN_OPERATOR && t->size > 1 && t->start[0] == '=' &&
             strspn(t->start + 1, "+-") >= t->size - 1)
        t->size = 1;
    s->at = t->start + t->size;
}

status pl_tokenize(struct pl_parser *p)
{
    struct pl_token   *tokens = NULL;
    size_t             count = 0, capacity = 0;
    struct sql_scanner s;
    const char        *counted;
    int                line = 1;

    if (!p->c->settings.standard_conforming_strings)
        TRY_RETURN(respell_strings(p->a, p->body, NULL, NULL, &p->body));
    counted = p->body.data;
    sql_scanner_init(&s, p->body, true);
    do {
        ARENA_GROW(p->scratch, tokens, count, capacity);
        struct pl_token *t = &tokens[count++];

        sql_scanner_next(&s, &t->t);
        cut_again(&s, &t->t);
        for (; counted < t->t.start; counted++)
            line += *counted == '\n';
        t->line = line;
        p->at = p->end = t;
        if (t->t.kind == TOKEN_BAD)
            return pl_near(p, strchr("'\"$/eEuUbBxXnN", t->t.start[0]) != NULL
                                  ? "unterminated string, name or comment"
                                  : "syntax error");
        TRY_RETURN(sql_maybe_yield(p->c));
    } while (p->end->t.kind != TOKEN_END);
    p->at = tokens;
    return STATUS_OK;
}

/* ---- words ---- */

static bool is_spelled(const struct token *t, const char *word, size_t size)
{
    if (t->size != size ||
        (t->kind != TOKEN_WORD && t->kind != TOKEN_SYMBOL && t->kind != TOKEN_OPERATOR))
        return false;
    for (size_t i = 0; i < size; i++)
        if ((t->start[i] >= 'A' && t->start[i] <= 'Z' ? t->start[i] + 'a' - 'A' : t->start[i]) !=
            word[i])
            return false;
    return true;
}

bool pl_is(const struct pl_token *t, const char *word)
{
    return is_spelled(&t->t, word, strlen(word));
}

bool pl_is_any(const struct pl_token *t, const char *words)
{
    for (const char *end; (end = strchr(words, ' ')) != NULL; words = end + 1)
        if (is_spelled(&t->t, words, (size_t)(end - words)))
            return true;
    return false;
}

bool pl_take(struct pl_parser *p, const char *word)
{
    if (!pl_is(p->at, word))
        return false;
    p->at++;
    return true;
}

status pl_expect(struct pl_parser *p, const char *word)
{
    return pl_take(p, word) ? STATUS_OK : pl_near(p, "syntax error");
}

/* ---- names and strings ---- */

static bool is_identifier(const struct pl_token *t)
{
    return t->t.kind == TOKEN_WORD || t->t.kind == TOKEN_PARAM ||
           (t->t.kind == TOKEN_QUOTED && t->t.start[0] == '"' && t->t.size > 2);
}

bool pl_is_name(const struct pl_token *t)
{
    return is_identifier(t) && !pl_is_any(t, RESERVED);
}

/* The text between the quotes, with doubled quotes collapsed. */
static char *unquote(struct arena *a, const struct token *t)
{
    char  *text = arena_alloc(a, t->size);
    size_t size = 0;

    for (size_t i = 1; i + 1 < t->size; i += t->start[i] == t->start[0] ? 2 : 1)
        text[size++] = t->start[i];
    text[size] = '\0';
    return text;
}

const char *pl_name_of(struct pl_parser *p, const struct pl_token *t)
{
    bool  is_quoted = t->t.kind == TOKEN_QUOTED;
    char *name =
        is_quoted ? unquote(p->a, &t->t) : arena_cstr(p->a, slice_make(t->t.start, t->t.size));

    for (char *at = name; !is_quoted && *at != '\0'; at++)
        if (*at >= 'A' && *at <= 'Z')
            *at = (char)(*at + 'a' - 'A');
    name[name_cut(slice_cstr(name)).size] = '\0';
    return name;
}

status pl_take_name(struct pl_parser *p, const char **out)
{
    if (!pl_is_name(p->at))
        return pl_near(p, "syntax error");
    *out = pl_name_of(p, p->at++);
    return STATUS_OK;
}

size_t pl_peek_names(struct pl_parser *p, const char *names[3])
{
    size_t count = 0;

    if (!pl_is_name(p->at))
        return 0;
    do
        names[count] = pl_name_of(p, pl_peek(p, 2 * count));
    while (++count < 3 && pl_is(pl_peek(p, 2 * count - 1), ".") &&
           is_identifier(pl_peek(p, 2 * count)));
    return count;
}

bool pl_is_string(const struct pl_token *t)
{
    return t->t.kind == TOKEN_STRING || t->t.kind == TOKEN_STRING_SPECIAL;
}

/* SQL's parser knows the escapes. */
static status read_special(struct pl_parser *p, const char **out)
{
    const struct token  *t = &p->at->t;
    const char          *text = arena_printf(p->scratch, "SELECT %.*s", (int)t->size, t->start);
    struct parse_result  parsed;
    const PgQuery__Node *n;

    TRY_RETURN(parse_statements_in(p->c, p->scratch, slice_cstr(text), &parsed));
    n = parsed.statements[0].node->select_stmt->target_list[0]->res_target->val;
    if (n->node_case != PG_QUERY__NODE__NODE_A_CONST ||
        n->a_const->val_case != PG_QUERY__A__CONST__VAL_SVAL)
        return pl_near(p, "syntax error");
    *out = arena_strdup(p->a, n->a_const->sval->sval);
    return STATUS_OK;
}

status pl_take_string(struct pl_parser *p, const char **out)
{
    if (!pl_is_string(p->at))
        return pl_near(p, "syntax error");
    if (p->at->t.kind == TOKEN_STRING)
        *out = unquote(p->a, &p->at->t);
    else
        TRY_RETURN(read_special(p, out));
    p->at++;
    return STATUS_OK;
}

slice pl_text_since(const struct pl_parser *p, const struct pl_token *first)
{
    const struct token *last = &p->at[-1].t;

    ASSERT(p->at > first);
    return slice_make(first->t.start, (size_t)(last->start + last->size - first->t.start));
}

/* ---- errors ---- */

status pl_error_at(const struct pl_parser *p, const struct pl_token *t, status st)
{
    return status_at(st, parse_position(p->body, (int)(t->t.start - p->body.data)));
}

status pl_near(const struct pl_parser *p, const char *what)
{
    if (p->at->t.kind == TOKEN_END)
        return pl_refuse(p, p->at, ST_SYNTAX_ERROR, "%s at end of input", what);
    return pl_refuse(p, p->at, ST_SYNTAX_ERROR, "%s at or near \"%.*s\"", what, (int)p->at->t.size,
                     p->at->t.start);
}
