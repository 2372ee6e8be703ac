#include "sql/copy/copy_format.h"

#include "base/ascii.h"
#include "base/codec.h"
#include "sql/types/text/sql_ascii.h"
#include "sql/types/text/string.h"

void copy_reader_init(struct copy_reader *r, const struct copy_options *o, struct heap *heap)
{
    *r = (struct copy_reader){.options = o};
    buf_init(&r->pending, heap);
}

void copy_reader_deinit(struct copy_reader *r)
{
    buf_deinit(&r->pending);
}

void copy_reader_feed(struct copy_reader *r, slice chunk)
{
    if (r->ended)
        return; /* input after "\." is ignored */
    if (r->at > 0) {
        size_t left = r->pending.size - r->at;

        if (left > 0)
            memmove(r->pending.data, r->pending.data + r->at, left);
        r->pending.size = left;
        r->scanned -= r->at;
        r->at = 0;
    }
    buf_append_slice(&r->pending, chunk);
}

/* ---- searching, many bytes at a time ---- */

/* The top bit of each byte of `word` that equals `c`. */
static ALWAYS_INLINE uint64_t matches(uint64_t word, char c)
{
    const uint64_t ones = UINT64_MAX / 255, x = word ^ ones * (uint8_t)c;

    return ~(((x & ones * 127) + ones * 127) | x) & ones << 7;
}

/* The first position from `at` on that has one of the bytes, or the size of `s`. */
static ALWAYS_INLINE size_t find_any(slice s, size_t at, const char *bytes, size_t count)
{
    signed char __attribute__((vector_size(16))) chunk, found;

    for (; at + sizeof chunk <= s.size; at += sizeof chunk) {
        uint64_t halves[2];

        memcpy(&chunk, s.data + at, sizeof chunk);
        found = chunk == (signed char)bytes[0];
#pragma GCC unroll 4
        for (size_t i = 1; i < count; i++)
            found |= chunk == (signed char)bytes[i];
        halves[0] = get_u64le((const char *)&found);
        halves[1] = get_u64le((const char *)&found + 8);
        if ((halves[0] | halves[1]) != 0)
            return at + (size_t)(halves[0] != 0 ? __builtin_ctzll(halves[0])
                                                : 64 + __builtin_ctzll(halves[1])) /
                            8;
    }
    while (at < s.size && memchr(bytes, s.data[at], count) == NULL)
        at++;
    return at;
}

/* ---- lines ---- */

static status bad_end(const struct copy_reader *r, const char *what, const char *letter)
{
    if (r->options->csv)
        return status_hint(status_new(ST_BAD_COPY_FILE, "unquoted %s found in data", what),
                           "Use quoted CSV field to represent %s.", what);
    return status_hint(status_new(ST_BAD_COPY_FILE, "literal %s found in data", what),
                       "Use \"%s\" to represent %s.", letter, what);
}

/* The byte `ahead` of the scan position, or 0 past the end. Sets *more if it has not arrived
 * yet. */
static char peek(const struct copy_reader *r, size_t ahead, bool at_end, bool *more)
{
    if (r->scanned + ahead < r->pending.size)
        return r->pending.data[r->scanned + ahead];
    *more |= !at_end;
    return '\0';
}

/* A carriage return ends the line, with or without a line feed, whichever the first line used. */
static status take_return(struct copy_reader *r, bool at_end, bool *more, size_t *size)
{
    if (r->end == COPY_END_NEWLINE)
        return bad_end(r, "carriage return", "\\r");
    *size = 1;
    if (r->end == COPY_END_RETURN)
        return STATUS_OK;
    if (peek(r, 1, at_end, more) == '\n') {
        r->end = COPY_END_BOTH;
        *size = 2;
    } else if (!*more) {
        if (r->end == COPY_END_BOTH)
            return bad_end(r, "carriage return", "\\r");
        r->end = COPY_END_RETURN;
    }
    return STATUS_OK;
}

static status take_newline(struct copy_reader *r, size_t *size)
{
    if (r->end == COPY_END_RETURN || r->end == COPY_END_BOTH)
        return bad_end(r, "newline", "\\n");
    r->end = COPY_END_NEWLINE;
    *size = 1;
    return STATUS_OK;
}

/* In CSV "\." is a value, unless it is all that a line holds. */
static status not_the_marker(const struct copy_reader *r, const char *why)
{
    return r->options->csv ? STATUS_OK : status_new(ST_BAD_COPY_FILE, "%s", why);
}

/* The scan is at a backslash: check whether "\." ends the data here. */
static status take_marker(struct copy_reader *r, bool at_end, bool *more, bool *found)
{
    static const char corrupt[] = "end-of-copy marker corrupt";
    static const char other[] = "end-of-copy marker does not match previous newline style";
    size_t            n = 2;
    char              c;

    *found = false;
    if (peek(r, 1, at_end, more) != '.' || *more)
        return STATUS_OK;
    if (r->end == COPY_END_BOTH) {
        c = peek(r, n++, at_end, more);
        if (*more)
            return STATUS_OK;
        if (c != '\r')
            return not_the_marker(r, c == '\n' ? other : corrupt);
    }
    c = peek(r, n, at_end, more);
    if (*more)
        return STATUS_OK;
    if (c != '\r' && c != '\n')
        return not_the_marker(r, corrupt);
    if ((r->end == COPY_END_RETURN && c == '\n') ||
        ((r->end == COPY_END_NEWLINE || r->end == COPY_END_BOTH) && c == '\r'))
        return status_new(ST_BAD_COPY_FILE, "%s", other);
    *found = true;
    return STATUS_OK;
}

/* Update the quote state for `c`. An escape applies only inside quotes, directly before a quote,
 * and not as the second of a pair. */
static void follow_quotes(struct copy_reader *r, char c)
{
    const struct copy_options *o = r->options;
    bool                       escape = o->escape != o->quote && c == o->escape;

    if (r->in_quotes && escape)
        r->escaped = !r->escaped;
    if (c == o->quote && !r->escaped)
        r->in_quotes = !r->in_quotes;
    if (!escape)
        r->escaped = false;
    if (r->in_quotes && c == (r->end == COPY_END_NEWLINE ? '\n' : '\r'))
        r->line++;
}

/* Move the scan to the next byte that can matter. False: there is none yet. */
static bool skip_plain(struct copy_reader *r)
{
    const char special[] = {'\n', '\r', '\\', r->options->quote, r->options->escape};
    slice      all = buf_slice(&r->pending);
    size_t     next = r->options->csv ? find_any(all, r->scanned, special, sizeof special)
                                      : find_any(all, r->scanned, special, 3);

    r->escaped &= next == r->scanned;
    r->scanned = next;
    return next < all.size;
}

/* Find the end of the line at r->at. The scan stops at the terminator, whose length is *size.
 * *more: the line is incomplete, and the scan will resume at the first byte that needs more
 * input. */
static status find_end(struct copy_reader *r, bool at_end, bool *more, size_t *size)
{
    bool csv = r->options->csv;

    *more = false;
    *size = 0;
    for (; skip_plain(r); r->scanned++) {
        char c = r->pending.data[r->scanned];
        bool marker;

        if (csv && (c == '\\' || c == '\r'))
            (void)peek(r, 1, at_end, more);
        if (*more)
            return STATUS_OK;
        if (c == '\\' && (!csv || r->scanned == r->at)) {
            TRY_RETURN(take_marker(r, at_end, more, &marker));
            r->ended = marker;
            if (marker || *more)
                return STATUS_OK;
        }
        if (csv)
            follow_quotes(r, c);
        if (c == '\r' && !r->in_quotes)
            TRY_RETURN(take_return(r, at_end, more, size));
        else if (c == '\n' && !r->in_quotes)
            TRY_RETURN(take_newline(r, size));
        if (*size > 0 || *more)
            return STATUS_OK;
        r->scanned +=
            !csv && c == '\\' && r->scanned + 1 < r->pending.size; /* with what it escapes */
    }
    *more = !at_end;
    return STATUS_OK;
}

status copy_reader_line(struct copy_reader *r, bool at_end, slice *line, bool *found)
{
    bool   more;
    size_t size;

    *found = false;
    if (r->ended || (at_end && r->at == r->pending.size))
        return STATUS_OK;
    if (!r->in_line) { /* count it now, for the error position */
        r->line++;
        r->in_line = true;
    }
    TRY_RETURN(find_end(r, at_end, &more, &size));
    if (more)
        return STATUS_OK;
    *line = slice_make(r->pending.data + r->at, r->scanned - r->at);
    *found = !r->ended || line->size > 0; /* including data before the end marker */
    r->at = r->scanned += size;
    r->in_quotes = r->escaped = r->in_line = false;
    return STATUS_OK;
}

/* ---- splitting ---- */

struct field_list {
    struct arena      *arena;
    struct copy_field *fields;
    size_t             count, capacity;
    slice              null_text;
};

static void field_add(struct field_list *l, slice text, bool is_null)
{
    ARENA_GROW(l->arena, l->fields, l->count, l->capacity);
    l->fields[l->count++] = (struct copy_field){.text = text, .is_null = is_null};
}

/* Add the field if its text, as it was sent, asks for the column's default. */
static bool take_default(const struct copy_options *o, struct field_list *l, slice raw)
{
    if (LIKELY(o->default_text == NULL) || !slice_eq_cstr(raw, o->default_text))
        return false;
    field_add(l, raw, false);
    return l->fields[l->count - 1].is_default = true;
}

static int octal(char c)
{
    return c >= '0' && c <= '7' ? c - '0' : -1;
}

/* Decode the escape sequence at *at, which moves to its last byte. */
static char unescape(slice s, size_t *at)
{
    char c = s.data[*at];
    int  v = 0;

    switch (c) {
    case 'b':
        return '\b';
    case 'f':
        return '\f';
    case 'n':
        return '\n';
    case 'r':
        return '\r';
    case 't':
        return '\t';
    case 'v':
        return '\v';
    case 'x':
        if (*at + 1 == s.size || ascii_hex_value(s.data[*at + 1]) < 0)
            return c;
        for (int n = 0; n < 2 && *at + 1 < s.size && ascii_hex_value(s.data[*at + 1]) >= 0; n++)
            v = v * 16 + ascii_hex_value(s.data[++*at]);
        return (char)v;
    default:
        if (octal(c) < 0)
            return c;
        v = octal(c);
        for (int n = 0; n < 2 && *at + 1 < s.size && octal(s.data[*at + 1]) >= 0; n++)
            v = v * 8 + octal(s.data[++*at]);
        return (char)v;
    }
}

static ALWAYS_INLINE status add_text_field(const struct copy_options *o, struct field_list *l,
                                           slice raw, bool has_escapes)
{
    char  *out;
    size_t n = 0;

    if (slice_eq(raw, l->null_text)) { /* before unescaping: \N is the two characters */
        field_add(l, SLICE_EMPTY, true);
        return STATUS_OK;
    }
    if (take_default(o, l, raw))
        return STATUS_OK;
    if (!has_escapes) {
        field_add(l, raw, false);
        return STATUS_OK;
    }
    out = arena_alloc(l->arena, raw.size);
    for (size_t i = 0; i < raw.size; i++) {
        if (raw.data[i] != '\\')
            out[n++] = raw.data[i];
        else if (++i == raw.size) /* one at the end of the data escapes nothing */
            break;
        else if (o->is_sql_ascii && (uint8_t)raw.data[i] < 0x80) /* never longer than the escape */
            n += sql_ascii_put(out + n, (uint8_t)unescape(raw, &i));
        else
            out[n++] = unescape(raw, &i);
    }
    field_add(l, slice_make(out, n), false);
    return string_check(slice_make(out, n)); /* escapes can make any byte */
}

/* Bytes beyond the end are zero, which no delimiter is. */
static inline uint64_t word_at(slice s, size_t at)
{
    char last[8] = {0};

    return get_u64le(at + 8 <= s.size ? s.data + at : memcpy(last, s.data + at, s.size - at));
}

static status split_text(const struct copy_options *o, struct field_list *l, slice line)
{
    size_t start = 0, escaped = SIZE_MAX;
    bool   has_escapes = false;

    for (size_t at = 0; at < line.size; at += 8) {
        uint64_t word = word_at(line, at);

        for (uint64_t found = matches(word, o->delimiter) | matches(word, '\\'); found != 0;
             found &= found - 1) {
            size_t end = at + (size_t)__builtin_ctzll(found) / 8;

            if (end == escaped)
                continue;
            if (line.data[end] == '\\') {
                has_escapes = true;
                escaped = end + 1;
                continue;
            }
            TRY_RETURN(
                add_text_field(o, l, slice_make(line.data + start, end - start), has_escapes));
            if (l->count == COPY_FIELDS_MAX)
                return STATUS_OK;
            start = end + 1;
            has_escapes = false;
        }
    }
    return add_text_field(o, l, slice_from(line, start), has_escapes);
}

/* Read one CSV field from *at, which stops at the delimiter or the line's end. `out` must be as
 * large as the rest of the line. */
static status take_csv_field(const struct copy_options *o, struct field_list *l, slice line,
                             size_t *at, char *out)
{
    const char special[] = {o->delimiter, o->quote};
    size_t     i = find_any(line, *at, special, sizeof special), n = i - *at;
    bool       quoted = false, inside = false;
    bool       is_null;

    if (n > 0)
        memcpy(out, line.data + *at, n);
    for (; i < line.size; i++) {
        char c = line.data[i];

        if (inside && c == o->escape && i + 1 < line.size &&
            (line.data[i + 1] == o->quote || line.data[i + 1] == o->escape)) {
            out[n++] = line.data[++i];
        } else if (c == o->quote) {
            inside = !inside;
            quoted = true;
        } else if (c == o->delimiter && !inside) {
            break;
        } else {
            out[n++] = c;
        }
    }
    if (inside)
        return status_new(ST_BAD_COPY_FILE, "unterminated CSV quoted field");
    *at = i;
    is_null = slice_eq(slice_make(out, n), l->null_text);
    if (is_null) {
        bool forced_not = o->force_not_null != NULL && o->force_not_null[l->count];
        bool forced = o->force_null != NULL && o->force_null[l->count];

        is_null = quoted ? forced : !forced_not;
    }
    if (quoted || !take_default(o, l, slice_make(out, n)))
        field_add(l, slice_make(out, n), is_null);
    return STATUS_OK;
}

status copy_split(const struct copy_options *o, struct arena *a, slice line,
                  struct copy_field **fields, size_t *count)
{
    enum { FIELDS_USUAL = 128 };
    struct field_list l = {.arena = a,
                           .fields = arena_alloc(a, FIELDS_USUAL * sizeof *l.fields),
                           .capacity = FIELDS_USUAL,
                           .null_text = slice_cstr(o->null_text)};

    if (!o->csv) {
        TRY_RETURN(split_text(o, &l, line));
    } else {
        char *plain;

        TRY_RETURN(arena_try_alloc(a, line.size + 1, (void **)&plain));
        for (size_t at = 0; at <= line.size && l.count < COPY_FIELDS_MAX; at++)
            TRY_RETURN(take_csv_field(o, &l, line, &at, plain + at));
    }
    *fields = l.fields;
    *count = l.count;
    return STATUS_OK;
}

/* ---- writing ---- */

static void put_text(const struct copy_options *o, struct buf *out, slice text)
{
    static const char special[] = "\b\f\n\r\t\v\\", letters[] = "bfnrtv\\";

    for (size_t i = 0; i < text.size; i++) {
        char        c = text.data[i];
        const char *found = c != '\0' ? strchr(special, c) : NULL;

        if (found != NULL) {
            buf_put_u8(out, '\\');
            buf_put_u8(out, (uint8_t)letters[found - special]);
        } else {
            if (c == o->delimiter)
                buf_put_u8(out, '\\');
            buf_put_u8(out, (uint8_t)c);
        }
    }
}

static bool needs_quotes(const struct copy_options *o, slice text)
{
    if (slice_eq_cstr(text, o->null_text) || (o->alone && slice_eq_cstr(text, "\\.")))
        return true;
    for (size_t i = 0; i < text.size; i++) {
        char c = text.data[i];

        if (c == o->delimiter || c == o->quote || c == '\n' || c == '\r')
            return true;
    }
    return false;
}

void copy_put_field(const struct copy_options *o, struct buf *out, slice text, bool is_null,
                    bool force_quote)
{
    if (is_null) {
        buf_append_cstr(out, o->null_text);
        return;
    }
    if (!o->csv) {
        put_text(o, out, text);
        return;
    }
    if (!force_quote && !needs_quotes(o, text)) {
        buf_append_slice(out, text);
        return;
    }
    buf_put_u8(out, (uint8_t)o->quote);
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] == o->quote || text.data[i] == o->escape)
            buf_put_u8(out, (uint8_t)o->escape);
        buf_put_u8(out, (uint8_t)text.data[i]);
    }
    buf_put_u8(out, (uint8_t)o->quote);
}
