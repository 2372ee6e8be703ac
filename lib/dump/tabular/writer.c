#include "dump/tabular/writer.h"

#include "base/format.h"
#include "base/ascii.h"

static slice boolean_word(slice text)
{
    return slice_eq(text, SLICE_LIT("t")) ? SLICE_LIT("true") : SLICE_LIT("false");
}

/* ---- CSV ---- */

static void put_quoted(slice text, bool is_guarded, struct buf *out)
{
    const char *quote;

    buf_append_cstr(out, is_guarded ? "\"'" : "\"");
    while (text.size > 0 && (quote = memchr(text.data, '"', text.size)) != NULL) {
        size_t size = (size_t)(quote - text.data) + 1;

        buf_append(out, text.data, size);
        buf_put_u8(out, '"');
        text = slice_from(text, size);
    }
    buf_append_slice(out, text);
    buf_put_u8(out, '"');
}

static bool needs_guard(slice text, enum spreadsheet_guard guard)
{
    return guard >= GUARD_FORMULAS && spreadsheet_would_run(text, false);
}

void writer_csv_cell(slice text, enum spreadsheet_guard guard, struct buf *out)
{
    if (csv_export_quotes(text, guard))
        put_quoted(text, needs_guard(text, guard), out);
    else
        buf_append_slice(out, text);
}

void writer_csv_header(const struct writer *w, struct buf *out)
{
    for (size_t i = 0; i < w->count; i++) {
        slice name = slice_cstr(w->columns[i].name);

        put_quoted(name, needs_guard(name, w->guard), out);
        buf_put_u8(out, i + 1 < w->count ? ',' : '\n');
    }
}

static void put_csv_value(const struct writer *w, const struct written_column *c, slice text,
                          struct buf *out)
{
    if (c->kind == AS_BOOLEAN && !c->is_array)
        buf_append_slice(out, boolean_word(text));
    else
        writer_csv_cell(text, c->is_text ? w->guard : MIN(w->guard, GUARD_FORMULAS), out);
}

void writer_csv_row(const struct writer *w, const struct cell *cells, struct buf *out)
{
    for (size_t i = 0; i < w->count; i++) {
        if (cells[i].kind != CELL_NULL)
            put_csv_value(w, &w->columns[i], cells[i].text, out);
        buf_put_u8(out, i + 1 < w->count ? ',' : '\n');
    }
}

/* ---- JSON ---- */

/* Uses RFC 3339, except for values that it cannot express: infinity, BC and five-digit years. */
static void put_timestamp(slice text, struct buf *out)
{
    enum { DAY_SIZE = 10, SECONDS_SIZE = 19 };

    if (text.size < SECONDS_SIZE || text.data[DAY_SIZE] != ' ' ||
        !ascii_is_digit(text.data[text.size - 1])) {
        json_quote(text, out);
        return;
    }
    char sign = text.data[text.size - 3];
    buf_printf(out, "\"%.*sT%.*s%s\"", DAY_SIZE, text.data,
               SLICE_FMT(slice_from(text, DAY_SIZE + 1)), sign == '+' || sign == '-' ? ":00" : "");
}

/* The json type preserves newlines between tokens, which a JSON Lines record cannot contain. */
static void put_json(slice text, struct buf *out)
{
    text = ascii_trim(text);
    if (slice_eq(text, SLICE_LIT("null")))
        text = SLICE_LIT(JSON_NULL_MARKED);
    size_t from = out->size;
    buf_append_slice(out, text);
    for (size_t i = from; i < out->size; i++)
        if (out->data[i] == '\n' || out->data[i] == '\r')
            out->data[i] = ' ';
}

static void put_scalar(enum written_as kind, slice text, struct buf *out)
{
    if (kind == AS_BOOLEAN)
        buf_append_slice(out, boolean_word(text));
    else if (kind == AS_NUMBER && ascii_is_digit(text.data[text.size - 1]))
        buf_append_slice(out, text);
    else if (kind == AS_TIMESTAMP)
        put_timestamp(text, out);
    else
        json_quote(text, out);
}

/* Returns the position after the element that begins at `at`. */
static size_t put_element(enum written_as kind, slice array, size_t at, struct buf *scratch,
                          struct buf *out)
{
    bool is_quoted = array.data[at] == '"';

    buf_reset(scratch);
    for (at += is_quoted; at < array.size; at++) {
        char c = array.data[at];

        if (is_quoted ? c == '"' : c == ',' || c == '}')
            break;
        at += c == '\\';
        buf_put_u8(scratch, (uint8_t)array.data[at]);
    }
    if (!is_quoted && slice_eq(buf_slice(scratch), SLICE_LIT("NULL")))
        buf_append_cstr(out, "null");
    else
        put_scalar(kind, buf_slice(scratch), out);
    return at + is_quoted;
}

/* json elements are written as strings, because an array among them would be read as another
 * dimension. */
static void put_array(enum written_as kind, slice array, struct buf *out)
{
    SCOPED(buf) struct buf scratch = {0};

    for (size_t at = 0; at < array.size;) {
        char c = array.data[at];

        if (c == '{' || c == '}' || c == ',') {
            buf_put_u8(out, c == '{' ? '[' : c == '}' ? ']' : ',');
            at++;
        } else {
            at = put_element(kind, array, at, &scratch, out);
        }
    }
}

static void put_json_value(const struct written_column *c, slice text, struct buf *out)
{
    if (c->is_array && slice_starts_with(text, SLICE_LIT("{")))
        put_array(c->kind, text, out);
    else if (c->is_array) /* with bounds, "[0:1]={a,b}" */
        json_quote(text, out);
    else if (c->kind == AS_JSON)
        put_json(text, out);
    else
        put_scalar(c->kind, text, out);
}

void writer_json_row(const struct writer *w, const struct cell *cells, struct buf *out)
{
    for (size_t i = 0; i < w->count; i++) {
        buf_put_u8(out, i == 0 ? '{' : ',');
        json_quote(slice_cstr(w->columns[i].name), out);
        buf_put_u8(out, ':');
        if (cells[i].kind == CELL_NULL)
            buf_append_cstr(out, "null");
        else
            put_json_value(&w->columns[i], cells[i].text, out);
    }
    buf_append_cstr(out, "}\n");
}
