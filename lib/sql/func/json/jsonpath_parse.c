/* The scanner and the parser of JSON paths. Operators are parsed by precedence climbing. Values and
 * predicates share one grammar, and each operator checks which of the two its operands are. */
#include "base/ascii.h"
#include "base/utf8.h"
#include "sql/func/json/jsonpath.h"
#include "sql/types/number/number_forms.h"
#include "sql/types/number/numeric.h"
#include "sql/types/ops.h"
#include "sql/types/text/sql_ascii.h"

enum token_kind { TOKEN_END, TOKEN_MARK, TOKEN_WORD, TOKEN_STRING, TOKEN_VARIABLE, TOKEN_NUMBER };

struct parser {
    struct sql_context *context;
    struct arena       *arena;
    slice               rest;
    enum token_kind     kind;    /* of the next token */
    slice               written; /* that token's source text */
    slice               token;   /* without quotes and escapes */
    struct buf          content;
    unsigned            filters, subscripts; /* that enclose the token */
    bool                is_newer;
    bool                is_icu; /* like_regex uses the character classes of ICU */
};

static const struct {
    const char *text;
    int         precedence;
} kinds[] = {
#define X(kind, text, precedence) {text, precedence},
    PATH_KINDS(X)
#undef X
};

const char *path_kind_text(enum path_kind kind)
{
    return kinds[kind].text;
}

int path_kind_precedence(enum path_kind kind)
{
    return kinds[kind].precedence;
}

/* ---- tokens ---- */

static status fail(const char *what, slice near)
{
    if (near.size == 0)
        return status_new(ST_SYNTAX_ERROR, "%s at end of jsonpath input", what);
    return status_new(ST_SYNTAX_ERROR, "%s at or near \"%.*s\" of jsonpath input", what,
                      SLICE_FMT(near));
}

static status syntax_error(const struct parser *p)
{
    return fail("syntax error", p->written);
}

static char peek(const struct parser *p, size_t ahead)
{
    return ahead < p->rest.size ? p->rest.data[ahead] : '\0';
}

static void skip(struct parser *p, size_t size)
{
    size = MIN(size, p->rest.size);
    p->rest = slice_make(p->rest.data + size, p->rest.size - size);
}

static slice since(const struct parser *p, const char *begin)
{
    return slice_make(begin, (size_t)(p->rest.data - begin));
}

static bool is_blank(char c)
{
    return c != '\v' && ascii_is_space(c);
}

static bool is_word_byte(char c)
{
    return !is_blank(c) && strchr("?%$.[]{}()|&!=<>@#,*:-+/\\\"", c) == NULL;
}

static status skip_blanks_and_comments(struct parser *p)
{
    for (;;) {
        const char *end;

        while (is_blank(peek(p, 0)))
            skip(p, 1);
        if (!slice_starts_with(p->rest, SLICE_LIT("/*")))
            return STATUS_OK;
        end = memmem(p->rest.data + 2, p->rest.size - 2, "*/", 2);
        if (end == NULL)
            return fail("unexpected end of comment", SLICE_EMPTY);
        skip(p, (size_t)(end + 2 - p->rest.data));
    }
}

/* \xHH, \uHHHH or \u{H...}. */
static status scan_code(struct parser *p, uint32_t *out)
{
    const char *begin = p->rest.data;
    bool        is_hex = peek(p, 1) == 'x', has_braces = !is_hex && peek(p, 2) == '{';
    int         digits = 0, digits_max = is_hex ? 2 : has_braces ? 6 : 4;

    skip(p, has_braces ? 3 : 2);
    for (*out = 0; digits < digits_max && ascii_hex_value(peek(p, 0)) >= 0; digits++, skip(p, 1))
        *out = *out * 16 + (uint32_t)ascii_hex_value(peek(p, 0));
    if (has_braces ? digits == 0 || peek(p, 0) != '}' : digits < digits_max)
        return fail(is_hex ? "invalid hex character sequence" : "invalid unicode sequence",
                    since(p, begin));
    skip(p, has_braces);
    return STATUS_OK;
}

static status invalid_surrogate(const char *detail)
{
    return status_detail(status_new(ST_INVALID_TEXT, "invalid input syntax for type jsonpath"),
                         "%s", detail);
}

static status scan_character(struct parser *p)
{
    struct json_surrogate pair = {0};
    uint32_t              unit, character;
    char                  bytes[UTF8_SIZE_MAX];
    size_t                size;

    do {
        const char *fault;

        if (pair.high != 0 && !slice_starts_with(p->rest, SLICE_LIT("\\u")))
            return invalid_surrogate(JSON_LOW_SURROGATE_DETAIL);
        TRY_RETURN(scan_code(p, &unit));
        fault = json_join_escape(&pair, unit, &character);
        if (fault != NULL)
            return invalid_surrogate(fault);
    } while (pair.high != 0);
    if (character == 0)
        return json_zero_escape();
    TRY_RETURN(sql_ascii_check_escape(p->context, character));
    size = utf8_put(bytes, character);
    if (size == 0)
        return status_new(ST_SYNTAX_ERROR, "invalid Unicode code point");
    buf_append(&p->content, bytes, size);
    return STATUS_OK;
}

static status scan_escape(struct parser *p)
{
    static const char letters[] = "bfnrtv", characters[] = "\b\f\n\r\t\v";
    char              letter = peek(p, 1);
    const char       *found = strchr(letters, letter);

    if (letter == '\0' || letter == '\n')
        return fail("unexpected end after backslash", SLICE_LIT("\\"));
    if (letter == 'u' || letter == 'x')
        return scan_character(p);
    buf_put_u8(&p->content, (uint8_t)(found != NULL ? characters[found - letters] : letter));
    skip(p, 2);
    return STATUS_OK;
}

/* A string in quotes, or a word. */
static status scan_text(struct parser *p)
{
    bool is_quoted = peek(p, 0) == '"';

    buf_reset(&p->content);
    for (skip(p, is_quoted); p->rest.size > 0 && peek(p, 0) != '"';) {
        if (peek(p, 0) == '\\') {
            TRY_RETURN(scan_escape(p));
        } else if (is_quoted || is_word_byte(peek(p, 0))) {
            buf_put_u8(&p->content, (uint8_t)peek(p, 0));
            skip(p, 1);
        } else {
            break;
        }
    }
    if (is_quoted && p->rest.size == 0)
        return fail("unexpected end of quoted string", SLICE_EMPTY);
    skip(p, is_quoted);
    return arena_try_copy(p->arena, buf_slice(&p->content), &p->token);
}

static void skip_digits(struct parser *p)
{
    while (ascii_is_digit(peek(p, 0)))
        skip(p, 1);
}

/* Consume a number such as 0x1F or 1_000.5, if one comes next. */
static bool scan_newer_number(struct parser *p)
{
    size_t size = 0;
    bool   is_decimal =
        peek(p, 0) != '0' || !ascii_is_letter(peek(p, 1)) || (peek(p, 1) | ' ') == 'e';

    for (bool has_point = !is_decimal;; size++) {
        char c = peek(p, size);
        bool is_sign = is_decimal && (c == '+' || c == '-') && (peek(p, size - 1) | ' ') == 'e';

        if (!is_word_byte(c) && !is_sign && (c != '.' || has_point))
            break;
        has_point |= c == '.';
    }
    if ((is_decimal && peek(p, 0) == '0' && (peek(p, 1) == '_' || ascii_is_digit(peek(p, 1)))) ||
        (!is_decimal && peek(p, 2) == '_') ||
        !number_in_decimal(p->arena, slice_make(p->rest.data, size), &p->token))
        return false;
    skip(p, size);
    return p->is_newer = true;
}

static status scan_number(struct parser *p)
{
    const char *begin = p->rest.data;

    if (scan_newer_number(p))
        return STATUS_OK;
    if (peek(p, 0) == '0')
        skip(p, 1);
    else
        skip_digits(p);
    if (peek(p, 0) == '.') {
        skip(p, 1);
        skip_digits(p);
    }
    if (peek(p, 0) == 'e' || peek(p, 0) == 'E') {
        size_t first_digit = peek(p, 1) == '+' || peek(p, 1) == '-' ? 2 : 1;

        if (ascii_is_digit(peek(p, first_digit))) {
            skip(p, first_digit);
            skip_digits(p);
        }
    }
    p->token = since(p, begin);
    if (!is_word_byte(peek(p, 0)))
        return STATUS_OK;
    skip(p, utf8_first_character(p->rest).size);
    return fail("trailing junk after numeric literal", since(p, begin));
}

static void scan_mark(struct parser *p)
{
    static const char *const pairs[] = {"&&", "||", "**", "<=", ">=", "==", "!=", "<>"};

    p->token = slice_make(p->rest.data, 1);
    for (size_t i = 0; i < ARRAY_LEN(pairs); i++) {
        if (peek(p, 0) == pairs[i][0] && peek(p, 1) == pairs[i][1])
            p->token.size = 2;
    }
    skip(p, p->token.size);
    if (slice_eq_cstr(p->token, "<>"))
        p->token = SLICE_LIT("!=");
}

static status advance(struct parser *p)
{
    const char *begin;
    char        first;

    if (p->context != NULL)
        TRY_RETURN(sql_maybe_yield(p->context));
    TRY_RETURN(skip_blanks_and_comments(p));
    begin = p->rest.data;
    first = peek(p, 0);
    if (p->rest.size == 0) {
        p->kind = TOKEN_END;
    } else if (ascii_is_digit(first) || (first == '.' && ascii_is_digit(peek(p, 1)))) {
        p->kind = TOKEN_NUMBER;
        TRY_RETURN(scan_number(p));
    } else if (first == '$' && (peek(p, 1) == '"' || is_word_byte(peek(p, 1)))) {
        p->kind = TOKEN_VARIABLE;
        skip(p, 1);
        TRY_RETURN(scan_text(p));
    } else if (first == '"' || first == '\\' || is_word_byte(first)) {
        p->kind = first == '"' ? TOKEN_STRING : TOKEN_WORD;
        TRY_RETURN(scan_text(p));
    } else {
        p->kind = TOKEN_MARK;
        scan_mark(p);
    }
    p->written = since(p, begin);
    return STATUS_OK;
}

/* Whether the next token is this punctuation, or this keyword in any letter case. */
static bool is_next(const struct parser *p, const char *text)
{
    return p->kind == (ascii_is_letter(text[0]) ? TOKEN_WORD : TOKEN_MARK) &&
           ascii_eq_any_case(p->token, text);
}

static status expect(struct parser *p, const char *text)
{
    return is_next(p, text) ? advance(p) : syntax_error(p);
}

static status expect_string(struct parser *p, slice *out)
{
    *out = p->token;
    return p->kind == TOKEN_STRING ? advance(p) : syntax_error(p);
}

/* ---- the tree ---- */

static struct path_node *node_new(struct parser *p, enum path_kind kind, struct path_node *left)
{
    struct path_node *n = ARENA_NEW(p->arena, struct path_node);

    n->kind = kind;
    n->left = left;
    return n;
}

/* A predicate that is followed by an accessor is a value. */
static bool is_predicate(const struct path_node *n)
{
    return n->kind >= PATH_EQUAL && n->next == NULL;
}

static status parse_from(struct parser *p, int precedence, struct path_node **out);

static status parse_operand(struct parser *p, int precedence, bool wants_predicate,
                            struct path_node **out)
{
    TRY_RETURN(parse_from(p, precedence, out));
    return is_predicate(*out) == wants_predicate ? STATUS_OK : syntax_error(p);
}

static status parse_parenthesized(struct parser *p, bool wants_predicate, struct path_node **out)
{
    TRY_RETURN(expect(p, "("));
    TRY_RETURN(parse_operand(p, 0, wants_predicate, out));
    return expect(p, ")");
}

/* ---- accessors ---- */

static status parse_subscripts(struct parser *p, struct path_node *n)
{
    struct path_range **last = &n->ranges;

    n->kind = is_next(p, "*") ? PATH_ALL_ELEMENTS : PATH_ELEMENTS;
    if (n->kind == PATH_ALL_ELEMENTS)
        return advance(p);
    for (p->subscripts++;; last = &(*last)->next) {
        *last = ARENA_NEW(p->arena, struct path_range);
        TRY_RETURN(parse_operand(p, 0, false, &(*last)->from));
        if (is_next(p, "to")) {
            TRY_RETURN(advance(p));
            TRY_RETURN(parse_operand(p, 0, false, &(*last)->to));
        }
        if (!is_next(p, ","))
            break;
        TRY_RETURN(advance(p));
    }
    p->subscripts--;
    return STATUS_OK;
}

static status parse_level(struct parser *p, uint32_t *out)
{
    int64_t level = PATH_LEVEL_LAST;
    bool    overflow = false;

    if (p->kind == TOKEN_NUMBER && type_parse_int64(p->token, &level, &overflow))
        overflow = level > INT32_MAX;
    else if (!overflow && !is_next(p, "last"))
        return syntax_error(p);
    *out = (uint32_t)level;
    return overflow ? type_range_error(type_by_oid(OID_INT4), p->token) : advance(p);
}

static status parse_levels(struct parser *p, struct path_node *n)
{
    n->last_level = PATH_LEVEL_LAST;
    if (!is_next(p, "{"))
        return STATUS_OK;
    TRY_RETURN(advance(p));
    TRY_RETURN(parse_level(p, &n->first_level));
    n->last_level = n->first_level;
    if (is_next(p, "to")) {
        TRY_RETURN(advance(p));
        TRY_RETURN(parse_level(p, &n->last_level));
    }
    return expect(p, "}");
}

/* What follows a dot. A word is a method only if a parenthesis follows. */
/* The precision and scale of .decimal(), or the precision of a time. */
static status parse_method_numbers(struct parser *p, struct path_node *n)
{
    size_t most =
        n->kind == PATH_DECIMAL ? 2 : path_converts_datetime(n->kind) && n->kind != PATH_DATE;

    while (n->number_count < most && !is_next(p, ")")) {
        int64_t *number = &n->numbers[n->number_count++];
        bool     is_negative, overflow;

        if (n->number_count > 1)
            TRY_RETURN(expect(p, ","));
        is_negative = is_next(p, "-");
        if (n->kind == PATH_DECIMAL && (is_negative || is_next(p, "+")))
            TRY_RETURN(advance(p));
        if (p->kind != TOKEN_NUMBER || !type_parse_int64(p->token, number, &overflow))
            return syntax_error(p);
        *number = is_negative ? -*number : *number;
        TRY_RETURN(advance(p));
    }
    return STATUS_OK;
}

static status parse_member(struct parser *p, struct path_node *n)
{
    enum path_kind method = PATH_TYPE;

    if (is_next(p, "*") || is_next(p, "**")) {
        n->kind = is_next(p, "*") ? PATH_ALL_KEYS : PATH_DESCENDANTS;
        TRY_RETURN(advance(p));
        return n->kind == PATH_DESCENDANTS ? parse_levels(p, n) : STATUS_OK;
    }
    if (p->kind != TOKEN_WORD && p->kind != TOKEN_STRING)
        return syntax_error(p);
    while (method <= PATH_KEYVALUE && !is_next(p, kinds[method].text))
        method++;
    n->kind = PATH_KEY;
    n->text = p->token;
    TRY_RETURN(advance(p));
    if (method > PATH_KEYVALUE || !is_next(p, "("))
        return STATUS_OK;
    n->kind = method;
    TRY_RETURN(advance(p));
    n->has_template = method == PATH_DATETIME && p->kind == TOKEN_STRING;
    if (n->has_template)
        TRY_RETURN(expect_string(p, &n->text));
    p->is_newer |= method > PATH_DATETIME && method < PATH_KEYVALUE;
    TRY_RETURN(parse_method_numbers(p, n));
    return expect(p, ")");
}

static status parse_accessors(struct parser *p, struct path_node *last)
{
    while (last->next != NULL)
        last = last->next;
    while (is_next(p, ".") || is_next(p, "[") || is_next(p, "?")) {
        char mark = p->token.data[0];

        last->next = node_new(p, PATH_FILTER, NULL);
        last = last->next;
        TRY_RETURN(advance(p));
        if (mark == '.') {
            TRY_RETURN(parse_member(p, last));
        } else if (mark == '[') {
            TRY_RETURN(parse_subscripts(p, last));
            TRY_RETURN(expect(p, "]"));
        } else {
            p->filters++;
            TRY_RETURN(parse_parenthesized(p, true, &last->left));
            p->filters--;
        }
    }
    return STATUS_OK;
}

/* ---- operands ---- */

static bool is_word(const struct parser *p, const char *lower_case)
{
    return p->kind == TOKEN_WORD && slice_eq_cstr(p->token, lower_case);
}

/* One token that stands for a value. */
static status parse_atom(struct parser *p, struct path_node **out)
{
    struct path_node *n = *out = node_new(p, PATH_LITERAL, NULL);

    if (p->kind == TOKEN_STRING) {
        TRY_RETURN(jsonb_make_string(p->arena, p->token, &n->text));
    } else if (p->kind == TOKEN_NUMBER) {
        TRY_RETURN(numeric_parse(p->arena, p->token, &n->text));
        n->text = jsonb_make_number(p->arena, n->text);
    } else if (p->kind == TOKEN_VARIABLE) {
        n->kind = PATH_VARIABLE;
        n->text = p->token;
    } else if (is_word(p, "null")) {
        n->text = JSONB_NULL_VALUE;
    } else if (is_word(p, "true") || is_word(p, "false")) {
        n->text = jsonb_make_bool(is_word(p, "true"));
    } else if (is_next(p, "$")) {
        n->kind = PATH_ROOT;
    } else if (is_next(p, "@")) {
        n->kind = PATH_CURRENT;
        if (p->filters == 0)
            return status_new(ST_SYNTAX_ERROR, "@ is not allowed in root expressions");
    } else if (is_next(p, "last")) {
        n->kind = PATH_LAST;
        if (p->subscripts == 0)
            return status_new(ST_SYNTAX_ERROR, "LAST is allowed only in array subscripts");
    } else {
        return syntax_error(p);
    }
    return advance(p);
}

static status parse_exists(struct parser *p, struct path_node **out)
{
    *out = node_new(p, PATH_EXISTS, NULL);
    TRY_RETURN(advance(p));
    return parse_parenthesized(p, false, &(*out)->left);
}

/* The sign of a number becomes part of it. */
static status parse_signed(struct parser *p, struct path_node **out)
{
    enum path_kind    kind = is_next(p, "+") ? PATH_PLUS : PATH_MINUS;
    struct path_node *n;

    TRY_RETURN(advance(p));
    TRY_RETURN(parse_operand(p, kinds[kind].precedence, false, out));
    n = *out;
    if (n->kind != PATH_LITERAL || jsonb_kind(n->text) != JSONB_NUMBER || n->next != NULL)
        *out = node_new(p, kind, n);
    else if (kind == PATH_MINUS)
        n->text = jsonb_make_number(p->arena, numeric_negate(p->arena, jsonb_number(n->text)));
    return STATUS_OK;
}

static status parse_prefixed(struct parser *p, struct path_node **out)
{
    if (is_next(p, "+") || is_next(p, "-"))
        return parse_signed(p, out);
    if (is_next(p, "exists"))
        return parse_exists(p, out);
    if (is_next(p, "!")) {
        *out = node_new(p, PATH_NOT, NULL);
        TRY_RETURN(advance(p));
        return is_next(p, "exists") ? parse_exists(p, &(*out)->left)
                                    : parse_parenthesized(p, true, &(*out)->left);
    }
    if (!is_next(p, "(")) {
        TRY_RETURN(parse_atom(p, out));
        return parse_accessors(p, *out);
    }
    TRY_RETURN(advance(p));
    TRY_RETURN(parse_from(p, 0, out));
    TRY_RETURN(expect(p, ")"));
    if (!is_predicate(*out) || !is_next(p, "is"))
        return parse_accessors(p, *out);
    *out = node_new(p, PATH_IS_UNKNOWN, *out);
    TRY_RETURN(advance(p));
    return expect(p, "unknown");
}

/* ---- operators ---- */

static bool has_flag(const struct path_node *n, char letter)
{
    return n->flags & BIT(strcspn(PATH_REGEX_FLAGS, (char[]){letter, '\0'}));
}

static status parse_regex(struct parser *p, struct path_node *n)
{
    slice letters = SLICE_EMPTY;

    TRY_RETURN(expect_string(p, &n->text));
    if (is_next(p, "flag")) {
        TRY_RETURN(advance(p));
        TRY_RETURN(expect_string(p, &letters));
    }
    for (size_t i = 0; i < letters.size; i++) {
        size_t bit = strcspn(PATH_REGEX_FLAGS, (char[]){letters.data[i], '\0'});

        if (bit == strlen(PATH_REGEX_FLAGS))
            return status_detail(
                status_new(ST_SYNTAX_ERROR, "invalid input syntax for type jsonpath"),
                "Unrecognized flag character \"%.*s\" in LIKE_REGEX predicate.",
                SLICE_FMT(utf8_first_character(slice_from(letters, i))));
        n->flags |= 1U << bit;
    }
    if (has_flag(n, 'x') && !has_flag(n, 'q'))
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "XQuery \"x\" flag (expanded regular expressions) is not implemented");
    return regex_compile(
        p->context, p->arena, n->text,
        (struct regex_flags){.ignore_case = has_flag(n, 'i'),
                             .icu = p->is_icu,
                             .bytes = sql_ascii_is_on(p->context),
                             .ascii = sql_ascii_is_on(p->context) || sql_has_c_ctype(p->context),
                             .newline_stops = !has_flag(n, 's') && !has_flag(n, 'q'),
                             .newline_ends = has_flag(n, 'm') && !has_flag(n, 'q'),
                             .language = has_flag(n, 'q') ? REGEX_LITERAL : REGEX_ADVANCED},
        &n->regex);
}

/* Returns the precedence of the next operator, or -1 if the next token is not an operator. */
static int next_operator(const struct parser *p, enum path_kind *out)
{
    if (is_next(p, "starts") || is_next(p, "like_regex")) {
        *out = is_next(p, "starts") ? PATH_STARTS_WITH : PATH_LIKE_REGEX;
        return kinds[PATH_EQUAL].precedence;
    }
    for (*out = PATH_MULTIPLY; p->kind == TOKEN_MARK && *out <= PATH_OR; ++*out) {
        if (is_next(p, kinds[*out].text))
            return kinds[*out].precedence;
    }
    return -1;
}

/* Parse an expression whose operators have at least this precedence. */
static status parse_from(struct parser *p, int precedence, struct path_node **out)
{
    enum path_kind kind;
    int            found;

    if (p->context != NULL)
        TRY_RETURN(sql_check_stack(p->context));
    TRY_RETURN(parse_prefixed(p, out));
    while ((found = next_operator(p, &kind)) >= precedence) {
        bool joins_predicates = kind == PATH_AND || kind == PATH_OR;

        if (is_predicate(*out) != joins_predicates)
            return syntax_error(p);
        *out = node_new(p, kind, *out);
        TRY_RETURN(advance(p));
        if (kind == PATH_LIKE_REGEX) {
            TRY_RETURN(parse_regex(p, *out));
        } else if (kind == PATH_STARTS_WITH) {
            TRY_RETURN(expect(p, "with"));
            if (p->kind != TOKEN_STRING && p->kind != TOKEN_VARIABLE)
                return syntax_error(p);
            TRY_RETURN(parse_atom(p, &(*out)->right));
        } else {
            TRY_RETURN(parse_operand(p, found + 1, joins_predicates, &(*out)->right));
        }
    }
    return STATUS_OK;
}

static status parse_path(struct parser *p, struct jsonpath *out)
{
    slice text = p->rest;

    TRY_RETURN(advance(p));
    if (p->kind == TOKEN_END)
        return status_new(ST_INVALID_TEXT, "invalid input syntax for type jsonpath: \"%.*s\"",
                          SLICE_FMT(text));
    out->is_strict = is_next(p, "strict");
    if (out->is_strict || is_next(p, "lax"))
        TRY_RETURN(advance(p));
    TRY_RETURN(parse_from(p, 0, &out->root));
    return p->kind == TOKEN_END ? STATUS_OK : syntax_error(p);
}

status jsonpath_parse(struct sql_context *c, struct arena *a, slice text, struct jsonpath *out)
{
    bool          is_icu = regex_take_icu_mark(&text);
    struct parser p = {.context = c, .arena = a, .rest = text, .is_icu = is_icu};
    status        st;

    *out = (struct jsonpath){.arena = a};
    buf_init_in(&p.content, a);
    st = parse_path(&p, out);
    out->is_newer = p.is_newer;
    buf_deinit(&p.content);
    return st;
}
