#include "check/value.h"

#include "base/format.h"
#include <errno.h>
#include <math.h>
#include <stdlib.h>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/utf8.h"

enum { DEPTH_MAX = 200 };

void value_reader_init(struct value_reader *r, slice text, enum value_syntax syntax)
{
    *r = (struct value_reader){.text = text, .syntax = syntax};
}

void value_reader_deinit(struct value_reader *r)
{
    heap_free(r->open);
    r->open = NULL;
}

/* ---- characters ---- */

static int byte_at(const struct value_reader *r, size_t at)
{
    return at < r->text.size ? (unsigned char)r->text.data[at] : -1;
}

static status wrong(const struct value_reader *r, const char *what)
{
    size_t line = 1;

    for (size_t i = 0; i < r->at && i < r->text.size; i++)
        line += r->text.data[i] == '\n';
    return status_new(ST_INVALID_TEXT, "line %zu: %s", line, what);
}

static bool is_space(int c)
{
    return c == ' ' || c == '\n' || c == '\t' || c == '\r';
}

int value_peek(struct value_reader *r, const char *extra)
{
    for (;;) {
        int c = byte_at(r, r->at);

        if (c == ';' && r->syntax == VALUE_EDN) {
            while (byte_at(r, r->at) != '\n' && byte_at(r, r->at) != -1)
                r->at++;
        } else if (is_space(c) || (c == ',' && r->syntax == VALUE_EDN) ||
                   (c > 0 && strchr(extra, c) != NULL)) {
            r->at++;
        } else {
            return c;
        }
    }
}

/* What ends a number, a keyword or a symbol. */
static bool is_end(int c)
{
    return c == -1 || is_space(c) || strchr(",;:\"()[]{}", c) != NULL;
}

static slice take_token(struct value_reader *r)
{
    size_t from = r->at;

    /* A colon or a quote may occur inside a keyword, but not at its end. */
    while (!is_end(byte_at(r, r->at)) || (r->syntax == VALUE_EDN && byte_at(r, r->at) == ':'))
        r->at++;
    return slice_make(r->text.data + from, r->at - from);
}

/* ---- texts ---- */

static bool take_hex4(struct value_reader *r, uint32_t *out)
{
    *out = 0;
    for (int i = 0; i < 4; i++) {
        int digit = ascii_hex_value((char)byte_at(r, r->at));

        if (digit < 0)
            return false;
        *out = *out * 16 + (uint32_t)digit;
        r->at++;
    }
    return true;
}

/* Parse what follows "\u". This is UTF-16, so characters beyond the first plane are surrogate
 * pairs. */
static bool take_unicode(struct value_reader *r, char *out, size_t *size)
{
    uint32_t c, low;
    size_t   n;

    if (!take_hex4(r, &c))
        return false;
    if (c >= 0xd800 && c < 0xdc00) {
        if (byte_at(r, r->at) != '\\' || byte_at(r, r->at + 1) != 'u')
            return false;
        r->at += 2;
        if (!take_hex4(r, &low) || low < 0xdc00 || low > 0xdfff)
            return false;
        c = 0x10000 + ((c - 0xd800) << 10) + (low - 0xdc00);
    }
    n = utf8_put(out + *size, c);
    *size += n;
    return n > 0;
}

static bool take_escape(struct value_reader *r, char *out, size_t *size)
{
    static const char letters[] = "\"\\/bfnrt", meant[] = "\"\\/\b\f\n\r\t";
    int               c = byte_at(r, r->at);
    const char       *at = c > 0 ? strchr(letters, c) : NULL;

    r->at++;
    if (c == 'u')
        return take_unicode(r, out, size);
    if (at == NULL)
        return false;
    out[(*size)++] = meant[at - letters];
    return true;
}

/* A text without escapes is borrowed. */
static status take_text(struct value_reader *r, struct arena *arena, struct value *out)
{
    size_t from = ++r->at, size = 0, end;
    char  *copy;

    while (byte_at(r, r->at) != '"' && byte_at(r, r->at) != '\\' && r->at < r->text.size)
        r->at++;
    *out = (struct value){.kind = VALUE_TEXT, .text = r->text.data + from};
    if (byte_at(r, r->at) == '"') {
        if (r->at - from > UINT32_MAX)
            return wrong(r, "a text is too long");
        out->count = (uint32_t)(r->at++ - from);
        return STATUS_OK;
    }
    for (end = r->at; byte_at(r, end) != '"'; end += byte_at(r, end) == '\\' ? 2 : 1) {
        if (end >= r->text.size)
            return wrong(r, "a text does not end");
    }
    copy =
        arena_alloc(arena, end - from + 1); /* no escape is shorter than the text that it encodes */
    for (r->at = from; r->at < end;) {
        if (r->text.data[r->at] != '\\') {
            copy[size++] = r->text.data[r->at++];
            continue;
        }
        r->at++;
        if (!take_escape(r, copy, &size))
            return wrong(r, "a text has an invalid escape");
    }
    r->at = end + 1;
    if (size > UINT32_MAX)
        return wrong(r, "a text is too long");
    out->text = copy;
    out->count = (uint32_t)size;
    return STATUS_OK;
}

/* ---- numbers and words ---- */

static bool parse_real(slice token, double *out)
{
    char  copy[64], *end;
    slice number = token;

    if (number.size > 0 && strchr("NM", number.data[number.size - 1]) != NULL)
        number.size--; /* EDN: of any precision */
    if (number.size == 0 || number.size >= sizeof copy ||
        strchr("-+0123456789", number.data[0]) == NULL)
        return false;
    memcpy(copy, number.data, number.size);
    copy[number.size] = '\0';
    *out = strtod(copy, &end);
    if (*end == '/') { /* EDN: a ratio */
        double below = strtod(end + 1, &end);

        *out /= below;
    }
    return *end == '\0' && isfinite(*out);
}

static bool parse_integer(slice token, int64_t *out)
{
    bool     negative = token.size > 0 && token.data[0] == '-';
    size_t   i = negative;
    uint64_t n = 0;

    if (i == token.size || token.size > 19 + (size_t)negative)
        return false;
    for (; i < token.size; i++) {
        if (token.data[i] < '0' || token.data[i] > '9')
            return false;
        n = n * 10 + (uint64_t)(token.data[i] - '0');
    }
    if (n > INT64_MAX)
        return false;
    *out = negative ? -(int64_t)n : (int64_t)n;
    return true;
}

static status take_atom(struct value_reader *r, struct value *out)
{
    bool  keyword = r->syntax == VALUE_EDN && byte_at(r, r->at) == ':';
    slice token;

    r->at += keyword;
    token = take_token(r);
    if (token.size == 0 || token.size > UINT32_MAX)
        return wrong(r, "a value is missing");
    if (keyword) {
        *out = (struct value){.kind = VALUE_WORD, .count = (uint32_t)token.size};
        out->text = token.data;
    } else if (parse_integer(token, &out->integer)) {
        out->kind = VALUE_INTEGER;
    } else if (parse_real(token, &out->real)) {
        out->kind = VALUE_REAL;
    } else if (slice_eq_cstr(token, "true") || slice_eq_cstr(token, "false")) {
        *out = (struct value){.kind = VALUE_BOOLEAN, .boolean = token.size == 4};
    } else if (slice_eq_cstr(token, r->syntax == VALUE_EDN ? "nil" : "null")) {
        *out = (struct value){.kind = VALUE_NULL};
    } else if (r->syntax == VALUE_EDN) { /* a symbol */
        *out = (struct value){.kind = VALUE_WORD, .count = (uint32_t)token.size};
        out->text = token.data;
    } else {
        return wrong(r, "this is no JSON");
    }
    return STATUS_OK;
}

/* ---- lists and maps ---- */

static void push(struct value_reader *r, const struct value *v)
{
    HEAP_GROW(NULL, r->open, r->open_count, r->open_capacity);
    r->open[r->open_count++] = *v;
}

static status take_value(struct value_reader *r, struct arena *arena, struct value *out);

/* JSON's separators between items. In EDN they are white space. */
static status take_separator(struct value_reader *r, bool map, size_t items)
{
    char wanted = map && items % 2 == 1 ? ':' : ',';

    if (r->syntax == VALUE_EDN || items == 0)
        return STATUS_OK;
    if (value_peek(r, "") != wanted)
        return wrong(r, wanted == ':' ? "a colon is missing" : "a comma is missing");
    r->at++;
    return STATUS_OK;
}

static status take_items(struct value_reader *r, struct arena *arena, char end, struct value *out)
{
    size_t from = r->open_count, begin = r->at, count;
    bool   map = end == '}' && out->kind == VALUE_MAP;

    if (++r->depth > DEPTH_MAX)
        return wrong(r, "a value is nested too deeply");
    r->at++;
    while (value_peek(r, "") != end) {
        struct value item = {0};

        if (byte_at(r, r->at) == -1) {
            r->at = begin;
            return wrong(r, "a list or map does not end");
        }
        TRY_RETURN(take_separator(r, map, r->open_count - from));
        TRY_RETURN(take_value(r, arena, &item));
        push(r, &item);
    }
    r->at++;
    r->depth--;
    count = r->open_count - from;
    if ((map && count % 2 != 0) || count > UINT32_MAX)
        return wrong(r, "a map has a key without a value");
    out->count = (uint32_t)(map ? count / 2 : count);
    out->items = ARENA_ARRAY(arena, struct value, count + 1);
    if (count > 0)
        memcpy(out->items, r->open + from, count * sizeof *out->items);
    r->open_count = from;
    return STATUS_OK;
}

/* EDN's "#": a set, a tagged element, or something to leave out. */
static status take_dispatch(struct value_reader *r, struct arena *arena, struct value *out)
{
    struct value ignored = {0};
    int          c = byte_at(r, ++r->at);

    if (c == '{') {
        out->kind = VALUE_LIST;
        return take_items(r, arena, '}', out);
    }
    if (c == '"')
        return take_text(r, arena, out);
    if (c == '#') { /* ##Inf and ##NaN are not treated as numbers */
        r->at++;
        (void)take_token(r);
        *out = (struct value){.kind = VALUE_NULL};
        return STATUS_OK;
    }
    if (++r->depth > DEPTH_MAX)
        return wrong(r, "a value is nested too deeply");
    if (c == '_') {
        r->at++;
        TRY_RETURN(take_value(r, arena, &ignored));
    } else {
        (void)take_token(r);
    }
    TRY_RETURN(take_value(r, arena, out));
    r->depth--;
    return STATUS_OK;
}

static status take_value(struct value_reader *r, struct arena *arena, struct value *out)
{
    int c = value_peek(r, "");

    switch (c) {
    case '"':
        return take_text(r, arena, out);
    case '[':
        out->kind = VALUE_LIST;
        return take_items(r, arena, ']', out);
    case '{':
        out->kind = VALUE_MAP;
        return take_items(r, arena, '}', out);
    default:
        break;
    }
    if (r->syntax == VALUE_JSON)
        return take_atom(r, out);
    if (c == '(') {
        out->kind = VALUE_LIST;
        return take_items(r, arena, ')', out);
    }
    if (c == '#')
        return take_dispatch(r, arena, out);
    return take_atom(r, out);
}

status value_next(struct value_reader *r, struct arena *arena, struct value *out)
{
    status st;

    if (value_peek(r, "") == -1)
        return STATUS_NO_DATA;
    *out = (struct value){0};
    st = take_value(r, arena, out);
    if (!st_ok(st)) {
        r->depth = 0;
        r->open_count = 0;
    }
    return st;
}

/* ---- writing ---- */

static void write_word(struct buf *out, slice word)
{
    bool bare = word.size > 0;

    for (size_t i = 0; i < word.size; i++)
        bare &= !is_end((unsigned char)word.data[i]) && word.data[i] != '#' && word.data[i] != '@';
    if (!bare) {
        json_quote(word, out);
        return;
    }
    buf_printf(out, ":%.*s", SLICE_FMT(word));
}

/* JSON's keys are texts. */
static void write_key(struct buf *out, const struct value *key, enum value_syntax syntax)
{
    SCOPED(buf) struct buf text = {0};

    if (syntax == VALUE_EDN || value_is_text(key)) {
        value_write(out, key, syntax);
        return;
    }
    value_write(&text, key, syntax);
    json_quote(buf_slice(&text), out);
}

static void write_items(struct buf *out, const struct value *v, enum value_syntax syntax)
{
    bool map = v->kind == VALUE_MAP;

    buf_put_u8(out, map ? '{' : '[');
    for (uint32_t i = 0; i < v->count; i++) {
        if (i > 0)
            buf_append_cstr(out, syntax == VALUE_EDN ? (map ? ", " : " ") : ",");
        if (map) {
            write_key(out, &v->items[2 * i], syntax);
            buf_put_u8(out, syntax == VALUE_EDN ? ' ' : ':');
        }
        value_write(out, &v->items[map ? 2 * i + 1 : i], syntax);
    }
    buf_put_u8(out, map ? '}' : ']');
}

void value_write(struct buf *out, const struct value *v, enum value_syntax syntax)
{
    switch (v->kind) {
    case VALUE_NULL:
        buf_append_cstr(out, syntax == VALUE_EDN ? "nil" : "null");
        return;
    case VALUE_BOOLEAN:
        buf_append_cstr(out, v->boolean ? "true" : "false");
        return;
    case VALUE_INTEGER:
        buf_printf(out, "%lld", (long long)v->integer);
        return;
    case VALUE_REAL:
        buf_printf(out, "%.17g", v->real);
        return;
    case VALUE_TEXT:
        json_quote(value_text(v), out);
        return;
    case VALUE_WORD:
        if (syntax == VALUE_EDN)
            write_word(out, value_text(v));
        else
            json_quote(value_text(v), out);
        return;
    case VALUE_LIST:
    case VALUE_MAP:
        write_items(out, v, syntax);
        return;
    }
    UNREACHABLE();
}

/* ---- accessors ---- */

slice value_text(const struct value *v)
{
    return v != NULL && value_is_text(v) ? slice_make(v->text, v->count) : SLICE_EMPTY;
}

bool value_is(const struct value *v, const char *text)
{
    return v != NULL && value_is_text(v) && slice_eq_cstr(value_text(v), text);
}

const struct value *value_get(const struct value *v, const char *key)
{
    if (v == NULL || v->kind != VALUE_MAP)
        return NULL;
    for (uint32_t i = 0; i < v->count; i++) {
        if (value_is(&v->items[2 * i], key))
            return &v->items[2 * i + 1];
    }
    return NULL;
}

bool value_equals(const struct value *a, const struct value *b)
{
    uint32_t items = a->kind == VALUE_MAP ? 2 * a->count : a->count;

    if (value_is_text(a) && value_is_text(b))
        return slice_eq(value_text(a), value_text(b));
    if (a->kind != b->kind)
        return false;
    switch (a->kind) {
    case VALUE_NULL:
        return true;
    case VALUE_BOOLEAN:
        return a->boolean == b->boolean;
    case VALUE_INTEGER:
        return a->integer == b->integer;
    case VALUE_REAL:
        return a->real == b->real;
    default:
        break;
    }
    for (uint32_t i = 0; i < items && a->count == b->count; i++) {
        if (!value_equals(&a->items[i], &b->items[i]))
            return false;
    }
    return a->count == b->count;
}
