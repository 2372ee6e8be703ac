/* The reader of JSON text, and the type json. */
#include "sql/types/json/json.h"

#include "base/ascii.h"
#include "base/utf8.h"
#include "sql/types/json/json_ops.h"
#include "sql/types/text/sql_ascii.h"

enum { YIELD_BYTES = 16 << 10, CONTEXT_BYTES = 50 };

enum expectation {
    EXPECT_VALUE,
    EXPECT_FIRST_ELEMENT,
    EXPECT_FIRST_KEY,
    EXPECT_KEY,
    EXPECT_COLON,
    EXPECT_COMMA, /* or a closing bracket, or the end of the text */
};

/* Tokens that are not events. */
enum { TOKEN_COMMA = JSON_END + 1, TOKEN_COLON };

void json_reader_init(struct json_reader *r, struct sql_context *c, slice text, bool decodes)
{
    r->token = SLICE_EMPTY;
    r->has_escapes = false;
    r->depth = r->at = 0;
    r->context = c;
    r->text = text;
    r->yield_at = YIELD_BYTES;
    r->decodes = decodes;
    r->expects = EXPECT_VALUE;
}

/* ---- errors ---- */

/* Add the end of the current line, up to the reader's position, as the error context. */
static status with_context(const struct json_reader *r, status st)
{
    const char *text = r->text.data;
    size_t      line = 1, line_start = 0, from;
    bool        continues = r->at < r->text.size && text[r->at] != '\n' && text[r->at] != '\r';

    for (size_t i = 0; i < r->at; i++) {
        if (text[i] == '\n') {
            line++;
            line_start = i + 1;
        }
    }
    from = r->at - line_start >= CONTEXT_BYTES ? r->at - CONTEXT_BYTES + 1 : line_start;
    while (from < r->at && (text[from] & 0xc0) == 0x80)
        from++;
    if (from - line_start <= 3)
        from = line_start;
    return status_context(st, "JSON data, line %zu: %s%.*s%s", line, from > line_start ? "..." : "",
                          SLICE_FMT(slice_from(slice_make(text, r->at), from)),
                          continues ? "..." : "");
}

PRINTF(2, 3) static status syntax_error(const struct json_reader *r, const char *fmt, ...)
{
    struct buf detail SCOPED(buf);
    va_list           args;

    buf_init(&detail, NULL);
    va_start(args, fmt);
    buf_vprintf(&detail, fmt, args);
    va_end(args);
    return with_context(
        r, status_detail(status_new(ST_INVALID_TEXT, "invalid input syntax for type json"), "%s",
                         buf_cstr(&detail)));
}

static status invalid_token(const struct json_reader *r, size_t begin)
{
    return syntax_error(r, "Token \"%.*s\" is invalid.",
                        SLICE_FMT(slice_make(r->text.data + begin, r->at - begin)));
}

static status unexpected(const struct json_reader *r, const char *expected)
{
    if (r->token.size == 0)
        return syntax_error(r, "The input string ended unexpectedly.");
    return syntax_error(r, "Expected %s, but found \"%.*s\".", expected, SLICE_FMT(r->token));
}

status json_too_deep(void)
{
    return status_detail(status_new(ST_STATEMENT_TOO_COMPLEX, "stack depth limit exceeded"),
                         "A JSON value has at most %d levels.", JSON_DEPTH_MAX);
}

status json_zero_escape(void)
{
    return status_detail(
        status_new(ST_UNTRANSLATABLE_CHARACTER, "unsupported Unicode escape sequence"),
        "\\u0000 cannot be converted to text.");
}

/* ---- strings ---- */

const char *json_join_escape(struct json_surrogate *s, uint32_t unit, uint32_t *character)
{
    bool is_high = (unit & ~0x3ffU) == 0xd800, is_low = (unit & ~0x3ffU) == 0xdc00;

    *character = 0;
    if (is_high && s->high != 0)
        return "Unicode high surrogate must not follow a high surrogate.";
    if (is_low != (s->high != 0))
        return JSON_LOW_SURROGATE_DETAIL;
    if (!is_high)
        *character = is_low ? 0x10000 + ((s->high & 0x3ff) << 10) + (unit & 0x3ff) : unit;
    s->high = is_high ? unit : 0;
    return NULL;
}

/* The character that the escape \`letter` stands for; 0 if it is invalid. */
static char escaped_character(char letter)
{
    static const char letters[] = "\"\\/bfnrt", characters[] = "\"\\/\b\f\n\r\t";
    const char       *found = memchr(letters, letter, sizeof letters - 1);

    return found != NULL ? characters[found - letters] : '\0';
}

static slice take_character(struct json_reader *r)
{
    slice character = utf8_first_character(slice_from(r->text, r->at));

    r->at += character.size;
    return character;
}

static status scan_unicode_escape(struct json_reader *r, size_t begin, struct json_surrogate *pair)
{
    uint32_t    unit = 0, character;
    const char *fault;

    for (int i = 0; i < 4; i++) {
        int digit;

        if (r->at == r->text.size)
            return invalid_token(r, begin);
        digit = ascii_hex_value(take_character(r).data[0]);
        if (digit < 0)
            return syntax_error(r, "\"\\u\" must be followed by four hexadecimal digits.");
        unit = unit * 16 + (uint32_t)digit;
    }
    if (!r->decodes)
        return STATUS_OK;
    fault = json_join_escape(pair, unit, &character);
    if (fault != NULL)
        return syntax_error(r, "%s", fault);
    if (pair->high == 0)
        TRY_RETURN(sql_ascii_check_escape(r->context, character));
    return unit == 0 ? with_context(r, json_zero_escape()) : STATUS_OK;
}

static status maybe_yield(struct json_reader *r)
{
    if (LIKELY(r->at < r->yield_at) || r->context == NULL)
        return STATUS_OK;
    r->yield_at = r->at + YIELD_BYTES;
    return sql_maybe_yield(r->context);
}

static status scan_string(struct json_reader *r)
{
    struct json_surrogate pair = {0};
    size_t                begin = r->at++;

    for (r->has_escapes = false;; r->has_escapes = true) {
        slice letter;

        if (pair.high != 0 && r->at < r->text.size &&
            !slice_starts_with(slice_from(r->text, r->at), SLICE_LIT("\\u"))) {
            take_character(r);
            return syntax_error(r, JSON_LOW_SURROGATE_DETAIL);
        }
        r->at = json_plain_run_end(r->text, r->at);
        if (r->at == r->text.size)
            return invalid_token(r, begin);
        if ((uint8_t)r->text.data[r->at] < 0x20)
            return syntax_error(r, "Character with value 0x%02x must be escaped.",
                                r->text.data[r->at]);
        if (r->text.data[r->at++] == '"')
            return STATUS_OK;
        if (r->at == r->text.size)
            return invalid_token(r, begin);
        letter = take_character(r);
        if (letter.data[0] == 'u')
            TRY_RETURN(scan_unicode_escape(r, begin, &pair));
        else if (escaped_character(letter.data[0]) == '\0')
            return syntax_error(r, "Escape sequence \"\\%.*s\" is invalid.", SLICE_FMT(letter));
        TRY_RETURN(maybe_yield(r));
    }
}

void json_unquote(slice token, struct buf *out)
{
    struct json_surrogate pair = {0};
    slice                 s = slice_make(token.data + 1, token.size - 2);

    for (size_t at = 0;;) {
        size_t   end = json_plain_run_end(s, at);
        uint32_t unit = 0, character;

        buf_append(out, s.data + at, end - at);
        if (end + 2 > s.size)
            return;
        at = end + 2;
        if (s.data[end + 1] != 'u') {
            buf_put_u8(out, (uint8_t)escaped_character(s.data[end + 1]));
            continue;
        }
        for (; at < MIN(end + 6, s.size); at++)
            unit = unit * 16 + (uint32_t)ascii_hex_value(s.data[at]);
        if (json_join_escape(&pair, unit, &character) == NULL && character != 0)
            buf_advance(out, utf8_put(buf_reserve(out, UTF8_SIZE_MAX), character));
    }
}

status json_unquoted(struct arena *a, slice token, slice *out)
{
    struct buf content SCOPED(buf);

    buf_init_in(&content, a);
    *out = slice_make(token.data + 1, token.size - 2);
    if (memchr(out->data, '\\', out->size) == NULL)
        return STATUS_OK;
    json_unquote(token, &content);
    return arena_try_copy(a, buf_slice(&content), out);
}

/* ---- other tokens ---- */

static bool skip_digits(slice s, size_t *at)
{
    size_t begin = *at;

    while (*at < s.size && ascii_is_digit(s.data[*at]))
        ++*at;
    return *at > begin;
}

static bool skip_either(slice s, size_t *at, char one, char other)
{
    if (*at == s.size || (s.data[*at] != one && s.data[*at] != other))
        return false;
    ++*at;
    return true;
}

/* Skip a number. Returns false if one of its parts has no digits. */
static bool skip_number(slice s, size_t *at)
{
    bool is_valid;

    skip_either(s, at, '-', '-');
    is_valid = skip_either(s, at, '0', '0') || skip_digits(s, at);
    if (skip_either(s, at, '.', '.'))
        is_valid &= skip_digits(s, at);
    if (skip_either(s, at, 'e', 'E')) {
        skip_either(s, at, '+', '-');
        is_valid &= skip_digits(s, at);
    }
    return is_valid;
}

bool json_is_number(slice text)
{
    size_t at = 0;

    return skip_number(text, &at) && at == text.size;
}

static bool skip_word(struct json_reader *r)
{
    size_t begin = r->at;

    for (; r->at < r->text.size; r->at++) {
        char c = r->text.data[r->at];

        if (!ascii_is_letter(c) && !ascii_is_digit(c) && c != '_' && (uint8_t)c < 0x80)
            break;
    }
    return r->at > begin;
}

static bool is_blank(char c)
{
    return c == ' ' || c == '\n' || c == '\t' || c == '\r';
}

/* The token that begins with this byte, if the text is valid. */
static int token_of(char first)
{
    switch (first) {
    case '"':
        return JSON_STRING;
    case '[':
        return JSON_OPEN_ARRAY;
    case ']':
        return JSON_CLOSE_ARRAY;
    case '{':
        return JSON_OPEN_OBJECT;
    case '}':
        return JSON_CLOSE_OBJECT;
    case ',':
        return TOKEN_COMMA;
    case ':':
        return TOKEN_COLON;
    case 'f':
        return JSON_FALSE;
    case 't':
        return JSON_TRUE;
    default:
        return first == '-' || ascii_is_digit(first) ? JSON_NUMBER : JSON_NULL;
    }
}

enum json_event json_first_event(slice text)
{
    int token;

    while (text.size > 0 && is_blank(text.data[0]))
        text = slice_from(text, 1);
    token = text.size > 0 ? token_of(text.data[0]) : JSON_NULL;
    return token <= JSON_OPEN_OBJECT ? (enum json_event)token : JSON_NULL;
}

static status scan_literal(struct json_reader *r, const char *word)
{
    size_t begin = r->at;

    if (!skip_word(r))
        r->at++;
    return slice_eq_cstr(slice_make(r->text.data + begin, r->at - begin), word)
               ? STATUS_OK
               : invalid_token(r, begin);
}

static status scan_token(struct json_reader *r, int *out)
{
    size_t begin;

    while (r->at < r->text.size && is_blank(r->text.data[r->at]))
        r->at++;
    begin = r->at;
    *out = begin < r->text.size ? token_of(r->text.data[begin]) : JSON_END;
    switch (*out) {
    case JSON_END:
        r->token = SLICE_EMPTY;
        return STATUS_OK;
    case JSON_STRING:
        TRY_RETURN(scan_string(r));
        break;
    case JSON_NUMBER: {
        bool is_valid = skip_number(r->text, &r->at);

        if (skip_word(r) || !is_valid)
            return invalid_token(r, begin);
        break;
    }
    case JSON_NULL:
    case JSON_FALSE:
    case JSON_TRUE:
        TRY_RETURN(scan_literal(r, *out == JSON_NULL   ? "null"
                                   : *out == JSON_TRUE ? "true"
                                                       : "false"));
        break;
    default:
        r->at++;
    }
    r->token = slice_make(r->text.data + begin, r->at - begin);
    return STATUS_OK;
}

/* ---- the grammar ---- */

static bool is_in_object(const struct json_reader *r)
{
    return r->is_object[(r->depth - 1) / 8] >> (r->depth - 1) % 8 & 1;
}

static status begin_value(struct json_reader *r, int token)
{
    unsigned bit = 1U << r->depth % 8, below;

    r->expects = EXPECT_COMMA;
    if (token < JSON_OPEN_ARRAY)
        return STATUS_OK;
    if (token > JSON_OPEN_OBJECT)
        return unexpected(r, "JSON value");
    if (r->depth == JSON_DEPTH_MAX)
        return json_too_deep();
    below = bit > 1 ? r->is_object[r->depth / 8] & (bit - 1) : 0;
    r->is_object[r->depth++ / 8] = (uint8_t)(token == JSON_OPEN_OBJECT ? below | bit : below);
    r->expects = token == JSON_OPEN_OBJECT ? EXPECT_FIRST_KEY : EXPECT_FIRST_ELEMENT;
    return STATUS_OK;
}

static status close_container(struct json_reader *r)
{
    r->depth--;
    r->expects = EXPECT_COMMA;
    return STATUS_OK;
}

static status follow_value(struct json_reader *r, int token)
{
    if (r->depth == 0)
        return token == JSON_END ? STATUS_OK : unexpected(r, "end of input");
    if (token == (is_in_object(r) ? JSON_CLOSE_OBJECT : JSON_CLOSE_ARRAY))
        return close_container(r);
    if (token != TOKEN_COMMA)
        return unexpected(r, is_in_object(r) ? "\",\" or \"}\"" : "\",\" or \"]\"");
    r->expects = is_in_object(r) ? EXPECT_KEY : EXPECT_VALUE;
    return STATUS_OK;
}

/* Check that the grammar allows the token here. A string may turn out to be a key. */
static status accept_token(struct json_reader *r, int *token)
{
    switch ((enum expectation)r->expects) {
    case EXPECT_FIRST_ELEMENT:
        return *token == JSON_CLOSE_ARRAY ? close_container(r) : begin_value(r, *token);
    case EXPECT_VALUE:
        return begin_value(r, *token);
    case EXPECT_FIRST_KEY:
    case EXPECT_KEY:
        if (*token == JSON_CLOSE_OBJECT && r->expects == EXPECT_FIRST_KEY)
            return close_container(r);
        if (*token != JSON_STRING)
            return unexpected(r, r->expects == EXPECT_KEY ? "string" : "string or \"}\"");
        *token = JSON_KEY;
        r->expects = EXPECT_COLON;
        return STATUS_OK;
    case EXPECT_COLON:
        r->expects = EXPECT_VALUE;
        return *token == TOKEN_COLON ? STATUS_OK : unexpected(r, "\":\"");
    case EXPECT_COMMA:
        break;
    }
    return follow_value(r, *token);
}

status json_read(struct json_reader *r, enum json_event *out)
{
    int token;

    TRY_RETURN(maybe_yield(r));
    do {
        TRY_RETURN(scan_token(r, &token));
        TRY_RETURN(accept_token(r, &token));
    } while (token > JSON_END);
    *out = (enum json_event)token;
    return STATUS_OK;
}

status json_read_item(struct json_reader *r, struct json_item *out)
{
    size_t          depth = r->depth;
    enum json_event event;

    out->key = SLICE_EMPTY;
    TRY_RETURN(json_read(r, &event));
    if (event == JSON_KEY) {
        out->key = r->token;
        TRY_RETURN(json_read(r, &event));
    }
    if (event > JSON_OPEN_OBJECT)
        return STATUS_NO_DATA;
    out->value = r->token;
    while (r->depth > depth)
        TRY_RETURN(json_read(r, &event));
    out->value.size = (size_t)(r->text.data + r->at - out->value.data);
    return STATUS_OK;
}

status json_check(struct sql_context *c, slice text, bool decodes)
{
    struct json_reader r;
    enum json_event    event;

    json_reader_init(&r, c, text, decodes);
    do
        TRY_RETURN(json_read(&r, &event));
    while (event != JSON_END);
    return STATUS_OK;
}

/* ---- the type ---- */

status json_input(struct sql_context *c, struct arena *a, const struct type *t, slice text,
                  int32_t typmod, datum *out)
{
    (void)t, (void)typmod;
    TRY_RETURN(json_check(c, text, false));
    return arena_try_copy(a, text, &out->s);
}

status json_receive(struct sql_context *c, struct arena *a, const struct type *t, slice bytes,
                    int32_t typmod, datum *out)
{
    TRY_RETURN(text_receive(c, a, t, bytes, typmod, out));
    return json_check(c, out->s, false);
}
