#include "dump/tabular/reader.h"

#include <inttypes.h>

#include "base/ascii.h"
#include "base/utf8.h"
#include "dump/tabular/layout.h"
#include "dump/tabular/text.h"

enum { SAMPLE_SIZE = 1 << 20, SAMPLE_LINES = 3, LOOK_AHEAD_SIZE = 4096 };
enum { TITLES_SHOWN = 5, FOOTER_LINES_MAX = 5 };

#define BYTE_ORDER_MARK "\xef\xbb\xbf"

/* What is expected next in a JSON file. */
enum json_state { AT_TOP, AT_FIRST_ROW, AFTER_ROW, AT_FIRST_MEMBER, AFTER_MEMBER };

/* Counts rows of one kind that were skipped or repaired. */
struct tally {
    uint64_t count, first_line;
};

struct reader {
    const struct import_options *options;
    struct input                *input;
    struct arena                *arena, *row_arena;
    struct buf                   text; /* consumed up to `at` */
    size_t                       at;
    bool                         at_end; /* `text` has the rest of the file */
    uint64_t                     line;   /* of `at` */
    uint64_t                     rows;
    struct heading               heading;
    struct record                record;

    struct layout layout;
    slice         header; /* as written; empty: an identical row is data */
    struct buf    titles; /* notes */
    struct tally  empty, headers, padded, guarded;
    bool          has_escapes, has_bare_formula;

    enum json_state place;
    bool            has_rows_member, has_top_rows;
};

/* ---- the text ---- */

static slice pending(const struct reader *r)
{
    return slice_make(r->text.data + r->at, r->text.size - r->at);
}

static void advance(struct reader *r, size_t size)
{
    r->line += text_count_line_ends(slice_make(r->text.data + r->at, size));
    r->at += size;
}

static status at_line(uint64_t line, status st)
{
    return status_wrap(st, "line %" PRIu64, line);
}

static status broken_at(const struct reader *r, size_t offset, const char *reason)
{
    return at_line(r->line + text_count_line_ends(slice_make(pending(r).data, offset)),
                   status_new(ST_BAD_COPY_FILE, "%s", reason));
}

/* Read until `size` bytes are pending, or to the end of the file. Invalidates slices of the
 * text. */
static status fill(struct reader *r, size_t size)
{
    if (r->at_end || pending(r).size >= size)
        return STATUS_OK;
    memmove(r->text.data, pending(r).data, pending(r).size);
    buf_cut(&r->text, pending(r).size);
    r->at = 0;
    while (r->text.size < size && !r->at_end) {
        status st = input_read(r->input, &r->text);

        r->at_end = status_code(st) == ST_NO_DATA;
        if (status_code(st) == ST_CHARACTER_NOT_IN_REPERTOIRE)
            return at_line(r->line + text_count_line_ends(pending(r)), st);
        if (!st_ok(st) && !r->at_end)
            return st;
    }
    return STATUS_OK;
}

static size_t row_size_max(const struct reader *r)
{
    return r->options->row_size_max != 0 ? r->options->row_size_max : ROW_SIZE_DEFAULT;
}

static status row_is_too_long(const struct reader *r)
{
    status st = status_new(ST_LIMIT_EXCEEDED, "the row is longer than %zu bytes", row_size_max(r));

    return at_line(r->line,
                   status_hint(st, "%s; use --max-row to raise the limit",
                               r->heading.is_json
                                   ? "use --rows-in to select the member that contains the rows"
                                   : "a closing quote may be missing"));
}

/* The current record is incomplete. Doubling the buffer keeps the total cost of reparsing
 * linear. */
static status fill_more(struct reader *r)
{
    size_t size = pending(r).size;

    if (size > row_size_max(r))
        return row_is_too_long(r);
    return fill(r, MIN(2 * size, row_size_max(r)) + 1);
}

/* The size of the first line, including its terminator. */
static size_t line_size(slice text)
{
    size_t size = 0;

    while (size < text.size && text.data[size] != '\n' && text.data[size] != '\r')
        size++;
    if (slice_starts_with(slice_from(text, size), SLICE_LIT("\r\n")))
        size++;
    return MIN(size + 1, text.size);
}

static status fill_line(struct reader *r)
{
    while (!r->at_end && line_size(pending(r)) == pending(r).size)
        TRY_RETURN(fill_more(r));
    return STATUS_OK;
}

static const char *check_characters(struct reader *r, slice raw)
{
    size_t bad;

    if (memchr(raw.data, '\0', raw.size) != NULL)
        return "the row contains a zero byte, which cannot be stored as text; for UTF-16 without a "
               "byte-order mark, use --encoding UTF-16LE or UTF-16BE";
    if (utf8_is_valid(raw, &bad))
        return NULL;
    return arena_printf(
        r->row_arena,
        "byte 0x%02x is not valid UTF-8; use --encoding to name the encoding, such as windows-1252",
        (uint8_t)raw.data[bad]);
}

static bool is_past_last_line(const struct reader *r)
{
    return r->options->last_line != 0 && r->line > r->options->last_line;
}

/* ---- separated values ---- */

static status split_csv(struct reader *r)
{
    for (;;) {
        TRY_RETURN(fill(r, LOOK_AHEAD_SIZE));
        if (pending(r).size == 0 || is_past_last_line(r))
            return STATUS_NO_DATA;
        arena_reset(r->row_arena);
        enum split result =
            csv_split(&r->layout.dialect, pending(r), r->at_end, r->row_arena, &r->record);
        if (result == SPLIT_BROKEN)
            return status_hint(broken_at(r, r->record.size, r->record.fault),
                               "with --quoting none, quotes are text");
        if (result == SPLIT_DONE)
            break;
        TRY_RETURN(fill_more(r));
    }
    if (r->record.raw.size > row_size_max(r))
        return row_is_too_long(r);
    r->record.line = r->line;
    advance(r, r->record.size);
    const char *fault = check_characters(r, r->record.raw);
    if (fault != NULL)
        r->record.fault = fault;
    return STATUS_OK;
}

static bool count_in(struct tally *t, const struct record *row)
{
    if (t->count++ == 0)
        t->first_line = row->line;
    return true;
}

/* An export guards every formula. So once a formula has no apostrophe, no apostrophe is a guard. */
static void remove_guards(struct reader *r, struct record *row)
{
    bool is_tsv = r->layout.dialect.separator == '\t', has_guard = false;

    if (r->options->guard == GUARD_NONE || r->has_bare_formula || row->fault != NULL)
        return;
    for (const struct cell *c = row->cells; c < row->cells + row->count; c++)
        if (spreadsheet_would_run(c->text, is_tsv))
            *(c->text.data[0] == '\'' ? &has_guard : &r->has_bare_formula) = true;
    if (!has_guard || r->has_bare_formula)
        return;
    count_in(&r->guarded, row);
    for (struct cell *c = row->cells; c < row->cells + row->count; c++)
        c->text = slice_from(c->text, spreadsheet_would_run(c->text, is_tsv));
}

static const struct cell *first_filled(const struct record *row)
{
    for (size_t i = 0; i < row->count; i++)
        if (!cell_is_blank(&row->cells[i]))
            return &row->cells[i];
    return NULL;
}

static bool repeats_header(const struct reader *r, slice raw)
{
    if (slice_starts_with(raw, SLICE_LIT(BYTE_ORDER_MARK)))
        raw = slice_from(raw, strlen(BYTE_ORDER_MARK));
    return r->header.size > 0 && slice_eq(raw, r->header);
}

/* In a file with one column, this may be a NULL. */
static bool is_empty_line(const struct reader *r, const struct record *row)
{
    return row->raw.size == 0 && !r->layout.is_exact && !r->options->keeps_empty_rows;
}

/* Only rows that cannot be data, or that have no value at all, are skipped. */
static bool is_skipped(struct reader *r, const struct record *row)
{
    bool is_whole = row->count == r->layout.width;

    if (r->layout.has_telling_header && repeats_header(r, row->raw))
        return count_in(&r->headers, row);
    if (row->fault != NULL || (is_whole && (r->layout.is_exact || r->options->keeps_empty_rows)))
        return false;
    if (slice_eq(row->raw, SLICE_LIT("\x1a"))) /* DOS end-of-file marker */
        return count_in(&r->empty, row);
    if (first_filled(row) != NULL || memchr(row->raw.data, '\\', row->raw.size) != NULL) /* \N */
        return false;
    if (is_whole && row->count == 1 &&
        (row->cells[0].kind == CELL_QUOTED || !r->at_end || ascii_skip_space(pending(r)).size > 0))
        return false;
    return count_in(&r->empty, row);
}

static bool is_total(const struct reader *r, const struct record *row)
{
    static const char *const words[] = {"total", "totals", "total:", "grand total",
                                        "sum",   "summe",  "gesamt"};

    if (!r->at_end || pending(r).size >= LOOK_AHEAD_SIZE || r->layout.is_exact || row->count < 2 ||
        r->options->last_line != 0 || r->rows < 2)
        return false;
    const struct cell *first = first_filled(row);
    for (size_t i = 0; first != NULL && i < ARRAY_LEN(words); i++)
        if (ascii_eq_any_case(text_trim(first->text), words[i]))
            return text_count_line_ends(ascii_trim(pending(r))) < FOOTER_LINES_MAX;
    return false;
}

static const char *check_width(struct reader *r, struct record *row)
{
    size_t      width = r->layout.width;
    const char *hint = "";

    if (row->count < width && r->options->pads_rows) {
        count_in(&r->padded, row);
        while (row->count < width)
            row->cells[row->count++] = (struct cell){.kind = CELL_NULL, .text = SLICE_LIT("")};
    }
    if (row->count == width)
        return NULL;
    if (row->raw.data[0] == '#')
        hint = "; it may be a comment";
    else if (width == 1)
        hint = "; use --skip to skip title lines, or --separator none to read a single column";
    else if (row->count < width)
        hint = "; use --pad-rows to fill short rows with NULL";
    else if (r->rows == 0)
        hint = "; use --skip to skip title lines";
    return arena_printf(r->row_arena, "the row has %zu cell%s, expected %zu%s", row->count,
                        row->count == 1 ? "" : "s", width, hint);
}

/* The line that Markdown, psql and sqlcmd draw below the header. */
static bool is_rule(const struct reader *r, slice raw)
{
    if (r->rows > 0 || !r->layout.has_header || r->layout.is_exact ||
        r->options->header != HEADER_FIND || memmem(raw.data, raw.size, "---", 3) == NULL)
        return false;
    for (size_t i = 0; i < raw.size; i++)
        if (raw.data[i] != r->layout.dialect.separator && strchr("-+|: ", raw.data[i]) == NULL)
            return false;
    return true;
}

/* Whether each line of the row would be a whole row if quotes were text. */
static bool could_be_several_rows(const struct reader *r, slice raw)
{
    for (size_t size; raw.size > 0; raw = slice_from(raw, size)) {
        size_t cells = 1;

        size = line_size(raw);
        for (size_t i = 0; i < size; i++)
            cells += raw.data[i] == r->layout.dialect.separator && raw.data[i] != '\n';
        if (cells != r->layout.width && ascii_trim(slice_make(raw.data, size)).size > 0)
            return false;
    }
    return true;
}

/* The quotes may have been meant as text. Two stray quotes would merge all rows between them. */
static const char *check_quotes(const struct reader *r, const struct record *row)
{
    const struct csv_dialect *d = &r->layout.dialect;

    if (r->options->has_quoting || r->layout.has_proven_quotes || d->quoting != QUOTING_DOUBLE)
        return NULL;
    if (r->line - row->line > (row->size > row->raw.size ? 1u : 0u))
        return could_be_several_rows(r, row->raw)
                   ? "the quotes span lines that could each be a row; use --quoting double to read "
                     "them as one row, or --quoting none to read the quotes as text"
                   : NULL;
    for (size_t i = 0; d->separator == '\t' && i < row->count; i++)
        if (row->cells[i].kind == CELL_QUOTED)
            return "the quotes could be part of the text; use --quoting double to remove them, or "
                   "--quoting none to keep them";
    return NULL;
}

static const char *check_row(struct reader *r, struct record *row)
{
    const char *fault = check_quotes(r, row);

    if (fault != NULL)
        return fault;
    if (repeats_header(r, row->raw))
        return "the row repeats the header; use --header to read it as data";
    if (is_empty_line(r, row))
        return "the line is empty; use --keep-empty-rows to read it as NULL";
    if (is_rule(r, row->raw))
        return "the row is the header rule of a formatted table; export the table as CSV, or use "
               "--header to read the row as data";
    if (r->rows == 0 && r->layout.has_second_header)
        return "the row looks like units or a second header; use --header to read it as data";
    if (is_total(r, row))
        return arena_printf(r->row_arena,
                            "the row looks like a total; use --last-line %" PRIu64
                            " to skip it, or a later line to read it as data",
                            row->line - 1);
    return check_width(r, row);
}

static status next_csv(struct reader *r)
{
    do
        TRY_RETURN(split_csv(r));
    while (is_skipped(r, &r->record));
    if (r->record.fault == NULL)
        r->record.fault = check_row(r, &r->record);
    remove_guards(r, &r->record);
    return STATUS_OK;
}

static void skip_titles(struct reader *r, size_t size)
{
    uint64_t count = 0;

    for (size_t end = r->at + size; r->at < end; advance(r, line_size(pending(r)))) {
        slice line = ascii_trim(slice_make(pending(r).data, line_size(pending(r))));

        while (line.size > 0 && line.data[line.size - 1] == r->layout.dialect.separator)
            line.size--;
        if (line.size > 0 && ++count <= TITLES_SHOWN)
            buf_printf(&r->titles, "line %" PRIu64 " is skipped as a title: %s\n", r->line,
                       text_shown(r->arena, line));
    }
    if (count > TITLES_SHOWN)
        buf_printf(&r->titles, "all other lines before line %" PRIu64 " are skipped too\n",
                   r->line);
}

static status take_header(struct reader *r, slice *names)
{
    const struct record *row = &r->record;
    bool                 is_telling = r->layout.has_telling_header;

    if (row->fault != NULL)
        return at_line(row->line, status_new(ST_BAD_COPY_FILE, "%s", row->fault));
    remove_guards(r, &r->record);
    for (size_t i = 0; i < MIN(row->count, r->layout.width); i++) {
        slice name = row->cells[i].text;

        names[i] = arena_copy(r->arena, r->layout.is_exact ? name : text_trim(name));
        /* An export would have written this text without quotes, if it were a value. */
        is_telling |=
            r->layout.is_exact && !csv_export_quotes(row->cells[i].text, r->options->guard);
    }
    r->layout.has_telling_header = is_telling;
    if (is_telling || (row->count > 1 && !r->layout.is_exact && r->options->header == HEADER_FIND))
        r->header = arena_copy(r->arena, row->raw);
    return STATUS_OK;
}

/* Excel's first line "sep=;". */
static char take_separator_line(struct reader *r)
{
    size_t size = line_size(pending(r));
    slice  line = slice_make(pending(r).data, size);

    if (size < 6 || size > 7 || strncasecmp(line.data, "sep=", 4) != 0 ||
        !ascii_is_space(line.data[5]) || (uint8_t)line.data[4] >= 0x80 || line.data[4] == '"' ||
        line.data[4] == '\r')
        return 0;
    advance(r, size);
    return line.data[4];
}

static bool has_escapes(slice sample)
{
    return memmem(sample.data, sample.size, "\\t", 2) != NULL ||
           memmem(sample.data, sample.size, "\\n", 2) != NULL;
}

/* Where the comma is the decimal mark, spreadsheets separate cells with semicolons. */
static char usual_mark(const struct layout *l)
{
    if (l->is_exact || (l->dialect.separator == ',' && l->width > 1))
        return '.';
    return l->dialect.separator == ';' ? ',' : 0;
}

/* In the wrong encoding, the layout is unlikely to make sense. So that is the better error. */
static status find_layout(struct reader *r, const struct import_options *o)
{
    status st = layout_find(o, pending(r), r->at_end, &r->layout);

    for (size_t at = 0, size; !st_ok(st) && at < pending(r).size; at += size) {
        size = line_size(slice_from(pending(r), at));
        const char *fault = check_characters(r, slice_make(pending(r).data + at, size));
        if (fault != NULL && (r->at_end || at + size < pending(r).size)) {
            st_clear(st);
            return broken_at(r, at, fault);
        }
    }
    return st;
}

static status open_csv(struct reader *r)
{
    struct import_options o = *r->options;
    char                  separator = take_separator_line(r);

    if (o.separator == 0)
        o.separator = separator;
    while (!r->at_end && pending(r).size <= row_size_max(r) &&
           text_count_line_ends(pending(r)) < SAMPLE_LINES)
        TRY_RETURN(fill_more(r));
    TRY_RETURN(find_layout(r, &o));
    r->has_escapes = !o.has_quoting && r->layout.dialect.separator == '\t' &&
                     r->layout.dialect.quoting != QUOTING_COPY && has_escapes(pending(r));
    if (r->layout.width == 0 && o.format == FILE_CSV && o.header != HEADER_ABSENT)
        return status_new(ST_BAD_COPY_FILE, "the file is empty and has no header");
    skip_titles(r, r->layout.start);
    if (!r->layout.has_header && o.header == HEADER_FIND)
        buf_printf(&r->titles,
                   "line %" PRIu64 " is read as data; use --header to read it as column names\n",
                   r->line);

    slice *names = ARENA_ARRAY(r->arena, slice, r->layout.width);
    r->heading = (struct heading){
        .has_names = r->layout.has_header,
        .usual_mark = usual_mark(&r->layout),
        .width = r->layout.width,
        .names = names,
    };
    if (!r->layout.has_header)
        return STATUS_OK;
    if (is_past_last_line(r))
        return at_line(r->line, status_new(ST_BAD_COPY_FILE, "the header is after --last-line"));
    TRY_RETURN(split_csv(r));
    return take_header(r, names);
}

/* ---- JSON ---- */

/* Skip white space. *out is the next byte, or -1 at the end. */
static status peek_json(struct reader *r, int *out)
{
    for (;;) {
        TRY_RETURN(fill(r, LOOK_AHEAD_SIZE));
        slice  text = pending(r);
        size_t size = text.size - ascii_skip_space(text).size;

        if (size < text.size || r->at_end) {
            advance(r, size);
            *out = size < text.size ? (uint8_t)text.data[size] : -1;
            return STATUS_OK;
        }
        advance(r, size - (text.data[size - 1] == '\r')); /* its LF may be in the next chunk */
    }
}

static status expect_json(struct reader *r, char expected, const char *reason)
{
    int c;

    TRY_RETURN(peek_json(r, &c));
    if (c != expected)
        return broken_at(r, 0, c < 0 ? "unexpected end of JSON input" : reason);
    advance(r, 1);
    return STATUS_OK;
}

static status take_json_value(struct reader *r, struct cell *out)
{
    const char *fault;
    enum split  result;
    int         c;

    TRY_RETURN(peek_json(r, &c));
    arena_reset(r->row_arena);
    while ((result = json_split_value(pending(r), r->at_end, r->row_arena, out, &fault)) ==
           SPLIT_MORE)
        TRY_RETURN(fill_more(r));
    if (result == SPLIT_BROKEN)
        return broken_at(r, 0, fault);
    advance(r, out->raw.size);
    return STATUS_OK;
}

/* Skip one member of the object that wraps the rows. */
static status skip_member(struct reader *r)
{
    struct cell cell;

    TRY_RETURN(take_json_value(r, &cell));
    if (cell.kind != CELL_STRING)
        return broken_at(r, 0, "expected a member name in double quotes");
    bool has_rows = slice_eq_cstr(cell.text, r->options->rows_in);
    TRY_RETURN(expect_json(r, ':', "expected a colon"));
    r->has_rows_member |= has_rows;
    r->place = has_rows ? AT_FIRST_ROW : AFTER_MEMBER;
    return has_rows ? expect_json(r, '[', "the member specified by --rows-in is not an array")
                    : take_json_value(r, &cell);
}

static status skip_wrapper(struct reader *r, int c)
{
    if (r->place == AT_TOP) {
        r->place = AT_FIRST_MEMBER;
        r->has_rows_member = false;
        return expect_json(r, '{', "--rows-in requires a JSON object");
    }
    if (c != '}') {
        if (r->place == AFTER_MEMBER)
            TRY_RETURN(expect_json(r, ',', "expected a comma or a closing bracket"));
        return skip_member(r);
    }
    advance(r, 1);
    r->place = AT_TOP;
    return r->has_rows_member
               ? STATUS_OK
               : broken_at(r, 0, "the object does not have the member specified by --rows-in");
}

/* Skip the syntax between two rows. */
static status seek_json_row(struct reader *r)
{
    bool is_wrapped = r->options->rows_in != NULL;
    int  c;

    for (;;) {
        TRY_RETURN(peek_json(r, &c));
        bool in_array = r->place == AT_FIRST_ROW || r->place == AFTER_ROW;
        if ((r->place == AT_TOP && c < 0) || is_past_last_line(r))
            return STATUS_NO_DATA;
        if (in_array && c == ']') {
            advance(r, 1);
            r->place = is_wrapped ? AFTER_MEMBER : AT_TOP;
        } else if (in_array) {
            break;
        } else if (is_wrapped) {
            TRY_RETURN(skip_wrapper(r, c));
        } else if (c == '[' && !r->has_top_rows) {
            advance(r, 1);
            r->place = AT_FIRST_ROW;
        } else {
            r->has_top_rows = true;
            return STATUS_OK;
        }
    }
    if (r->place == AFTER_ROW)
        TRY_RETURN(expect_json(r, ',', "expected a comma or a closing bracket"));
    r->place = AFTER_ROW;
    TRY_RETURN(peek_json(r, &c));
    return c == ']' ? broken_at(r, 0, "trailing comma before a closing bracket") : STATUS_OK;
}

/* In JSON Lines, a malformed row ends with its line. In plain JSON, the start of the next row
 * cannot be found. */
static status confine_to_line(struct reader *r)
{
    struct record *row = &r->record;

    if (r->place != AT_TOP)
        return broken_at(r, row->size, row->fault);
    TRY_RETURN(fill_line(r));
    size_t size = line_size(pending(r));
    TRY_RETURN(fill(r, size + LOOK_AHEAD_SIZE));
    slice rest = ascii_skip_space(slice_from(pending(r), size));
    if (rest.size > 0 && (rest.data[0] != '{' || rest.data[-1] == ' '))
        return broken_at(r, row->size, row->fault);
    row->size = size;
    row->raw = ascii_trim(slice_make(pending(r).data, size));
    return STATUS_OK;
}

/* {"data": [{...}, ...]} is more likely an API response than a table with one row. */
static status refuse_wrapper(struct reader *r)
{
    const struct record *row = &r->record;

    if (r->rows > 0 || r->place != AT_TOP || r->options->format == FILE_NDJSON ||
        row->fault != NULL || ascii_skip_space(pending(r)).size > 0)
        return STATUS_OK;
    for (const struct cell *c = row->cells; c < row->cells + row->count; c++) {
        if (c->kind != CELL_NESTED || c->raw.data[0] != '[' ||
            ascii_skip_space(slice_from(c->raw, 1)).data[0] != '{' ||
            names_target(r->options, r->row_arena, c->name))
            continue;
        const char *name = text_shown(r->row_arena, c->name);
        return status_hint(
            status_new(ST_BAD_COPY_FILE,
                       "the file is a single object whose member %s may contain the rows", name),
            "use --rows-in %s to read those rows, or --format ndjson to read the object as one row",
            text_as_argument(r->row_arena, c->name));
    }
    return STATUS_OK;
}

static status next_json(struct reader *r)
{
    struct record *row = &r->record;
    enum split     result;

    TRY_RETURN(seek_json_row(r));
    arena_reset(r->row_arena);
    while ((result = json_split(pending(r), r->at_end, r->row_arena, row)) == SPLIT_MORE)
        TRY_RETURN(fill_more(r));
    if (result == SPLIT_BROKEN)
        TRY_RETURN(confine_to_line(r));
    if (row->raw.size > row_size_max(r))
        return row_is_too_long(r);
    if (row->fault == NULL)
        row->fault = check_characters(r, row->raw);
    row->line = r->line;
    advance(r, row->size);
    return refuse_wrapper(r);
}

/* ---- all formats ---- */

static bool looks_like_json(slice text)
{
    text = ascii_skip_space(text);
    if (!slice_starts_with(text, SLICE_LIT("[")))
        return slice_starts_with(text, SLICE_LIT("{"));
    text = ascii_skip_space(slice_from(text, 1));
    return text.size == 0 || !ascii_is_letter(text.data[0]); /* [id],[name] is a header */
}

static status refuse_markup(slice text)
{
    static const char *const starts[] = {"<!doctype", "<html", "<?xml", "<table", "```"};

    text = ascii_skip_space(text);
    for (size_t i = 0; i < ARRAY_LEN(starts); i++)
        if (ascii_eq_any_case(slice_make(text.data, MIN(text.size, strlen(starts[i]))), starts[i]))
            return status_new(ST_BAD_COPY_FILE,
                              "the file begins with %s: it is %s, not CSV or JSON", starts[i],
                              starts[i][0] == '<' ? "HTML or XML" : "Markdown");
    return STATUS_OK;
}

static status start(struct reader *r, struct byte_source *source)
{
    const struct import_options *o = r->options;

    buf_reserve(&r->text, 2 * SAMPLE_SIZE);
    TRY_RETURN(input_open(source, o->encoding, &r->input));
    while (r->line <= o->skip && !(r->at_end && pending(r).size == 0)) {
        TRY_RETURN(fill_line(r));
        advance(r, line_size(pending(r)));
    }
    TRY_RETURN(fill(r, SAMPLE_SIZE));
    TRY_RETURN(refuse_markup(pending(r)));
    if (o->format == FILE_CSV || (o->format == FILE_UNKNOWN && !looks_like_json(pending(r))))
        return open_csv(r);
    r->heading = (struct heading){.is_json = true, .has_names = true, .usual_mark = '.'};
    return STATUS_OK;
}

status reader_open(struct byte_source *source, const struct import_options *o, struct reader **out)
{
    struct reader *r = heap_must_alloc(NULL, 1, sizeof *r);

    r->options = o;
    r->line = 1;
    r->arena = arena_new(NULL, NULL);
    r->row_arena = arena_new(NULL, NULL);
    status st = start(r, source);
    if (st_ok(st))
        *out = r;
    else
        reader_close(r);
    return st;
}

void reader_close(struct reader *r)
{
    if (r == NULL)
        return;
    input_close(r->input);
    arena_free(r->arena);
    arena_free(r->row_arena);
    buf_deinit(&r->text);
    buf_deinit(&r->titles);
    heap_free(r);
}

const struct heading *reader_heading(const struct reader *r)
{
    return &r->heading;
}

status reader_next(struct reader *r, const struct record **out)
{
    TRY_RETURN(r->heading.is_json ? next_json(r) : next_csv(r));
    r->rows++;
    *out = &r->record;
    return STATUS_OK;
}

bool reader_has_mistaken_guards(const struct reader *r)
{
    return r->has_bare_formula && r->guarded.count > 0;
}

static void report_layout(const struct layout *l, struct buf *notes)
{
    static const char *const quotings[] = {
        [QUOTING_DOUBLE] = "",
        [QUOTING_BACKSLASH] = ", backslashes before quotes",
        [QUOTING_SINGLE] = ", single quotes",
        [QUOTING_NONE] = ", no quoting",
        [QUOTING_COPY] = ", escapes as in COPY",
    };

    if (l->width == 1)
        buf_append_cstr(notes, "one column");
    else if (l->dialect.separator == '\t')
        buf_append_cstr(notes, "values separated by tabs");
    else
        buf_printf(notes, "values separated by \"%c\"", l->dialect.separator);
    buf_printf(notes, "%s%s, %s header", l->dialect.trims ? " and spaces" : "",
               quotings[l->dialect.quoting], l->has_header ? "with a" : "without a");
}

static void report_tally(const struct tally *t, const char *what, struct buf *notes)
{
    if (t->count > 0)
        buf_printf(notes, "%s: %" PRIu64 ", starting at line %" PRIu64 "\n", what, t->count,
                   t->first_line);
}

void reader_report(const struct reader *r, struct buf *notes)
{
    struct input_form form = input_form(r->input);

    if (r->rows == 0 && r->heading.width == 0) {
        buf_append_cstr(notes, "the file is empty\n");
        return;
    }
    buf_append_cstr(notes, "read as ");
    if (r->heading.is_json)
        buf_append_cstr(notes, r->has_top_rows ? "JSON Lines" : "JSON");
    else
        report_layout(&r->layout, notes);
    buf_printf(notes, ", in %s%s%s\n", form.encoding, form.compression != NULL ? ", from " : "",
               form.compression != NULL ? form.compression : "");
    if (r->has_escapes)
        buf_append_cstr(notes, "\\t and \\n"
                               " are kept literally; use --quoting copy to read them as escapes\n");
    buf_append_slice(notes, buf_slice(&r->titles));
    report_tally(&r->empty, "empty rows skipped", notes);
    report_tally(&r->headers, "repeated headers skipped", notes);
    report_tally(&r->guarded,
                 "rows whose apostrophes before formulas are removed (--raw keeps them)", notes);
    report_tally(&r->padded, "short rows filled with NULL", notes);
}
