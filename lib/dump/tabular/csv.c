/* CSV parsing. A quote opens a quoted cell only at the start of the cell, optionally after spaces.
 * Elsewhere it is ordinary text, as in 5" disk. Text after a closing quote is a row error, because
 * programs disagree on its meaning. */
#include "dump/tabular/record.h"

#include "base/ascii.h"

struct scan {
    const struct csv_dialect *d;
    const char               *at, *end;
    struct arena             *arena;
    const char               *fault;
};

static bool ends_cell(char c, char separator)
{
    return c == separator || c == '\n' || c == '\r';
}

static const char *skip_bare(const struct scan *s, const char *p)
{
    char separator = s->d->separator;

    while (p < s->end && !ends_cell(*p, separator))
        p++;
    return p;
}

static const char *skip_spaces(const struct scan *s, const char *p)
{
    while (p < s->end && *p == ' ' && s->d->separator != ' ')
        p++;
    return p;
}

static void take_bare(struct scan *s, struct cell *out)
{
    const char *from = s->at;

    s->at = skip_bare(s, from);
    out->text = slice_make(from, (size_t)(s->at - from));
    if (s->d->trims)
        out->text = ascii_trim(out->text);
    out->kind = out->text.size > 0 ? CELL_BARE : CELL_NULL;
}

/* ---- quotes ---- */

static bool is_escape(const struct scan *s, const char *p, const char *end, char quote)
{
    if (p + 1 >= end)
        return false;
    if (*p == quote)
        return p[1] == quote;
    return *p == '\\' && s->d->quoting == QUOTING_BACKSLASH && (p[1] == quote || p[1] == '\\');
}

static slice unquote(const struct scan *s, slice text, char quote)
{
    const char *end = text.data + text.size;
    char       *copy = arena_alloc(s->arena, text.size), *to = copy;

    for (const char *p = text.data; p < end; p++) {
        p += is_escape(s, p, end, quote);
        *to++ = *p;
    }
    return slice_make(copy, (size_t)(to - copy));
}

/* Returns false if the text ends inside the quotes. */
static bool take_quoted(struct scan *s, const char *opening, struct cell *out)
{
    const char *p = opening + 1;
    char        quote = *opening, escape = s->d->quoting == QUOTING_BACKSLASH ? '\\' : quote;
    bool        has_escapes = false;

    for (;; p++) {
        while (p < s->end && *p != quote && *p != escape)
            p++;
        if (p == s->end)
            return false;
        if (is_escape(s, p, s->end, quote)) {
            has_escapes = true;
            p++;
        } else if (*p == quote) {
            break;
        }
    }
    out->kind = CELL_QUOTED;
    out->text = slice_make(opening + 1, (size_t)(p - opening - 1));
    if (has_escapes)
        out->text = unquote(s, out->text, quote);
    p = skip_spaces(s, p + 1);
    s->at = skip_bare(s, p);
    if (s->at != p)
        s->fault = "unexpected text after a closing quote";
    return true;
}

bool csv_needs_quotes(slice text)
{
    static const bool is_special[256] = {['"'] = true,  [','] = true,  [';'] = true, ['|'] = true,
                                         ['\t'] = true, ['\n'] = true, ['\r'] = true};

    if (text.size == 0 || text.data[0] == ' ' || text.data[text.size - 1] == ' ' ||
        slice_eq(text, SLICE_LIT("\\."))) /* psql's end-of-data marker */
        return true;
    for (size_t i = 0; i < text.size; i++)
        if (is_special[(uint8_t)text.data[i]])
            return true;
    return false;
}

bool csv_export_quotes(slice text, enum spreadsheet_guard guard)
{
    return csv_needs_quotes(text) ||
           (guard >= GUARD_FORMULAS && spreadsheet_would_run(text, false)) ||
           (guard >= GUARD_CONVERSIONS && spreadsheet_may_convert(text));
}

/* ---- COPY's text format ---- */

static const char escape_letters[] = "bfnrtv\\", escaped_bytes[] = "\b\f\n\r\t\v\\";

static slice unescape(struct scan *s, slice text)
{
    char *copy = arena_alloc(s->arena, text.size), *to = copy;

    for (size_t i = 0; i < text.size; i++) {
        char c = text.data[i];

        if (c == '\\' && i + 1 < text.size) {
            const char *known =
                memchr(escape_letters, c = text.data[++i], sizeof escape_letters - 1);

            if (known != NULL)
                c = escaped_bytes[known - escape_letters];
            else if (!ends_cell(c, s->d->separator))
                s->fault = "invalid backslash escape sequence";
        }
        *to++ = c;
    }
    return slice_make(copy, (size_t)(to - copy));
}

static void take_escaped(struct scan *s, struct cell *out)
{
    const char *from = s->at, *p = from;
    bool        has_escapes = false;

    for (; p < s->end && !ends_cell(*p, s->d->separator); p++) {
        if (*p == '\\' && p + 1 < s->end) {
            has_escapes = true;
            p++;
        }
    }
    s->at = p;
    out->kind = CELL_QUOTED;
    out->text = slice_make(from, (size_t)(p - from));
    if (has_escapes && slice_eq(out->text, SLICE_LIT("\\N")))
        *out = (struct cell){.kind = CELL_NULL, .text = slice_make(from, 0)};
    else if (has_escapes)
        out->text = unescape(s, out->text);
    else if (out->text.size > 0)
        out->kind = CELL_BARE;
}

void copy_text_put(struct buf *out, slice value)
{
    static const char letter_of[256] = {['\t'] = 't', ['\n'] = 'n', ['\r'] = 'r', ['\\'] = '\\'};
    size_t            from = 0;

    for (size_t i = 0; i < value.size; i++) {
        char letter = letter_of[(uint8_t)value.data[i]];

        if (letter == 0)
            continue;
        buf_append(out, value.data + from, i - from);
        buf_put_u8(out, '\\');
        buf_put_u8(out, (uint8_t)letter);
        from = i + 1;
    }
    buf_append_slice(out, slice_from(value, from));
}

/* ---- records ---- */

static bool take_cell(struct scan *s, struct cell *out)
{
    const char *first = skip_spaces(s, s->at);

    if (s->d->quoting == QUOTING_COPY)
        take_escaped(s, out);
    else if (s->d->quoting != QUOTING_NONE && first < s->end &&
             *first == (s->d->quoting == QUOTING_SINGLE ? '\'' : '"'))
        return take_quoted(s, first, out);
    else
        take_bare(s, out);
    return true;
}

enum split csv_split(const struct csv_dialect *d, slice text, bool at_end, struct arena *a,
                     struct record *out)
{
    struct scan s = {d, text.data, text.data + text.size, a, NULL};

    for (out->count = 0;; s.at++) {
        if (out->count == RECORD_CELLS_MAX) {
            s.fault = "the row has more than 1600 cells";
            out->count--;
        }
        if (!take_cell(&s, &out->cells[out->count++])) {
            out->fault = "unterminated quoted field";
            out->size = (size_t)(s.at - text.data);
            return at_end ? SPLIT_BROKEN : SPLIT_MORE;
        }
        if (s.at == s.end || *s.at == '\n' || *s.at == '\r')
            break;
    }
    if (!at_end && (s.at == s.end || (*s.at == '\r' && s.at + 1 == s.end)))
        return SPLIT_MORE;
    out->raw = slice_make(text.data, (size_t)(s.at - text.data));
    out->size = out->raw.size + (s.at < s.end);
    out->size += out->size < text.size && s.at[0] == '\r' && s.at[1] == '\n';
    out->fault = s.fault;
    return SPLIT_DONE;
}
