/* Each candidate dialect splits the sample into rows, and the one with the most consistent row
 * width wins. Leading rows that are much emptier than the table are then skipped as titles.
 * The first row is a header only if its names or the types below it show that. */
#include "dump/tabular/layout.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/ascii.h"
#include "dump/tabular/field.h"
#include "dump/tabular/text.h"

enum { SAMPLE_ROWS = 1000, TITLE_ROWS_MAX = 100, VOTING_ROWS = 200, NUMBERED_COLUMNS_MIN = 3 };

struct shape {
    size_t start;
    size_t count, filled, quoted;
    size_t extent; /* cells up to the last filled one */
    bool   has_fault, starts_empty, is_comment, is_label;
};

/* The sample as parsed with one dialect. */
struct trial {
    struct csv_dialect dialect;
    struct shape       rows[SAMPLE_ROWS];
    size_t             count;
    size_t             width;  /* the most common cell count above 1; else 1 */
    size_t             filled; /* the most filled cells in a row of this width */
    size_t             matches, before, misses, faults;
    bool               has_copy_null;
};

struct sniffer {
    const struct import_options *options;
    slice                        sample;
    bool                         at_end;
    struct arena                *cells;
    struct record                record;
    struct trial                 best, trial, other;
};

bool cell_is_blank(const struct cell *c)
{
    return text_trim(c->text).size == 0;
}

static enum split split_at(struct sniffer *s, const struct csv_dialect *d, size_t start)
{
    arena_reset(s->cells);
    return csv_split(d, slice_from(s->sample, start), s->at_end, s->cells, &s->record);
}

/* ---- dialects ---- */

static bool ends_with_colon(const struct cell *c)
{
    slice text = text_trim(c->text);

    return text.size > 0 && text.data[text.size - 1] == ':';
}

static struct shape shape_of(const struct record *r, size_t start, bool *has_copy_null)
{
    struct shape shape = {.start = start, .count = r->count, .has_fault = r->fault != NULL};

    for (size_t i = 0; i < r->count; i++) {
        shape.quoted += r->cells[i].kind == CELL_QUOTED;
        *has_copy_null |=
            r->cells[i].kind == CELL_BARE && slice_eq(r->cells[i].text, SLICE_LIT("\\N"));
        if (!cell_is_blank(&r->cells[i])) {
            shape.filled++;
            shape.extent = i + 1;
        }
    }
    shape.starts_empty = cell_is_blank(&r->cells[0]);
    shape.is_comment = slice_starts_with(r->raw, SLICE_LIT("#"));
    shape.is_label = shape.filled == 2 && ends_with_colon(&r->cells[0]) &&
                     !ends_with_colon(&r->cells[shape.extent - 1]);
    return shape;
}

static void find_width(struct trial *t)
{
    uint16_t rows_with[RECORD_CELLS_MAX + 1] = {0};

    t->width = 1;
    for (size_t i = 0; i < t->count; i++) {
        const struct shape *row = &t->rows[i];

        /* Among equally common widths the later one wins, because titles come first. */
        if (row->filled > 0 && row->count > 1 && !row->has_fault &&
            ++rows_with[row->count] >= rows_with[t->width])
            t->width = row->count;
    }
}

static void count_matches(struct trial *t)
{
    t->filled = t->matches = t->before = t->misses = t->faults = 0;
    for (size_t i = 0; i < t->count; i++) {
        const struct shape *row = &t->rows[i];

        t->faults += row->has_fault;
        if (row->filled == 0)
            continue;
        if (row->count == t->width && !row->has_fault) {
            t->matches++;
            t->filled = MAX(t->filled, row->filled);
        } else if (!row->is_comment) {
            t->before += t->matches == 0;
            t->misses += t->matches > 0;
        }
    }
}

static void try_dialect(struct sniffer *s, char separator, enum csv_quoting quoting,
                        struct trial *t)
{
    t->dialect = (struct csv_dialect){.separator = separator, .quoting = quoting};
    t->has_copy_null = false;
    t->count = 0;
    for (size_t at = 0; at < s->sample.size && t->count < SAMPLE_ROWS; at += s->record.size) {
        enum split result = split_at(s, &t->dialect, at);

        if (result == SPLIT_BROKEN)
            t->rows[t->count++] =
                (struct shape){.start = at, .count = 1, .filled = 1, .has_fault = true};
        if (result != SPLIT_DONE)
            break;
        t->rows[t->count++] = shape_of(&s->record, at, &t->has_copy_null);
    }
    find_width(t);
    count_matches(t);
}

static bool is_flawless(const struct trial *t)
{
    return t->faults == 0 && t->misses == 0;
}

static bool starts_in_quotes(const struct trial *t)
{
    return t->count > 0 && t->rows[0].count == t->width && t->rows[0].quoted == t->width &&
           !t->rows[0].has_fault;
}

/* Set s->trial to this separator with its best quoting style: RFC 4180, unless the sample
 * contradicts it. */
static void try_separator(struct sniffer *s, char separator)
{
    struct trial *t = &s->trial, *other = &s->other;
    bool          is_better = false;

    try_dialect(s, separator, s->options->quoting, t);
    if (s->options->has_quoting)
        return;
    if (separator == '\t' && t->has_copy_null) {
        try_dialect(s, separator, QUOTING_COPY, other);
        is_better = is_flawless(other) && !starts_in_quotes(t);
    } else if (slice_starts_with(s->sample, SLICE_LIT("'"))) {
        try_dialect(s, separator, QUOTING_SINGLE, other);
        is_better = is_flawless(other) && other->width > 1 && starts_in_quotes(other);
    }
    if (!is_better && t->faults > 0) {
        try_dialect(s, separator, QUOTING_BACKSLASH, other);
        is_better = other->faults == 0;
    }
    if (!is_better && t->faults > 0 && separator == '\t' && !starts_in_quotes(t)) {
        try_dialect(s, separator, QUOTING_NONE, other);
        is_better = is_flawless(other);
    }
    if (is_better)
        *t = *other;
}

/* Whether the separator really splits the rows, rather than just occurring in a few of them. */
static bool is_table(const struct trial *t)
{
    return t->width > 1 && (t->before == 0 || t->matches >= t->before + t->misses ||
                            (t->misses == 0 && t->matches > 1));
}

/* Commas in titles and decimal commas can match more rows than the true separator, but not its
 * header. So a dialect that fits all rows after its first counts double. */
static long score(const struct trial *t)
{
    return (is_flawless(t) ? 8 : 4) * (long)t->matches - 4 * (long)t->misses - (long)t->before;
}

static status choose_dialect(struct sniffer *s)
{
    char tied = 0;
    bool is_found = false;

    try_separator(s, s->options->separator != 0 ? s->options->separator : ',');
    s->best = s->trial;
    if (s->options->separator != 0 || (s->best.width > 1 && starts_in_quotes(&s->best)))
        return STATUS_OK;
    is_found = is_table(&s->best);
    /* Tabs are rare in values, so the tab comes last and wins a tie. */
    for (const char *c = ";|\t"; *c != '\0'; c++) {
        try_separator(s, *c);
        if (!is_table(&s->trial) || (is_found && score(&s->trial) < score(&s->best)))
            continue;
        tied = is_found && score(&s->trial) == score(&s->best) && *c != '\t'
                   ? s->best.dialect.separator
                   : 0;
        s->best = s->trial;
        is_found = true;
    }
    if (!is_found)
        s->best.width = s->best.filled = 1;
    if (tied == 0)
        return STATUS_OK;
    return status_hint(status_new(ST_BAD_COPY_FILE,
                                  "the separator could be either \"%c\" or \"%c\"", tied,
                                  s->best.dialect.separator),
                       "specify --separator");
}

/* ---- titles ---- */

/* Metadata such as "Exported,2024-03-05", separated from the table by an empty row. */
static bool is_in_preamble(const struct trial *t, size_t position)
{
    while (position < t->count && t->rows[position].filled > 0 && t->rows[position].filled <= 2)
        position++;
    return t->filled > 2 && position < t->count && t->rows[position].filled == 0;
}

static bool is_remark(const struct trial *t, const struct shape *row)
{
    return row->filled == 0 || (row->is_comment && t->width > 1 && row->count != t->width);
}

static bool is_title(const struct trial *t, size_t position)
{
    const struct shape *row = &t->rows[position];

    if (is_remark(t, row))
        return true;
    if (position == 0 && starts_in_quotes(t) && row->filled == row->count)
        return false;
    /* R and pandas leave the column of row numbers unnamed. */
    if (t->filled < 2 ||
        (row->starts_empty && row->count == t->width && row->filled + 1 >= t->filled))
        return false;
    return row->filled == 1 || 2 * row->filled < t->filled || row->is_label ||
           is_in_preamble(t, position);
}

/* ---- the header ---- */

struct vote {
    size_t known;           /* cells that name a column of the table */
    size_t typed, periods;  /* typed cells; those that are years or dates */
    size_t above_typed;     /* text above numeric or date columns */
    size_t lone_periods;    /* years or dates above other numbers */
    size_t unlike_labels;   /* addresses and UUIDs, and gaps above numeric or date columns */
    size_t mismatches;      /* values whose form differs from all below them */
    bool   numbers_columns; /* shop,1,2,3 or 0,1,2 */
    size_t labels;          /* "id", "name", and words above codes or addresses */
    size_t bare_below, needless_quotes, escaped_quotes;
    bool   has_second_header, is_quoted_needlessly;
};

bool names_target(const struct import_options *o, struct arena *scratch, slice name)
{
    bool is_guarded = o->guard != GUARD_NONE && slice_starts_with(name, SLICE_LIT("'")) &&
                      spreadsheet_would_run(name, false);
    const char *key = name_key(scratch, slice_from(name, is_guarded));

    for (size_t i = 0; i < o->target_count; i++)
        if (strcmp(key, name_key(scratch, slice_cstr(o->targets[i].name))) == 0)
            return true;
    return false;
}

static bool is_uuid(slice text)
{
    static const char form[] = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";

    for (size_t i = 0; i < MIN(text.size, strlen(form)); i++)
        if (form[i] == '-' ? text.data[i] != '-' : !isxdigit((uint8_t)text.data[i]))
            return false;
    return text.size == strlen(form);
}

/* Text that is unlikely to be a column name: a UUID, a URL or an email address. */
static bool is_key(slice text)
{
    text = text_trim(text);
    if (text.size == 0 || memchr(text.data, ' ', text.size) != NULL)
        return false;
    const char *at = memchr(text.data + 1, '@', text.size - 1);
    return is_uuid(text) || memmem(text.data, text.size, "://", 3) != NULL ||
           (at != NULL && memchr(at, '.', text.size - (size_t)(at - text.data)) != NULL);
}

static bool is_code(slice text)
{
    for (size_t i = 0; i < text.size; i++)
        if (ascii_is_digit(text.data[i]))
            return true;
    return is_key(text);
}

/* Without these two words, most small files of text would need --header. */
static bool is_usual_name(slice text)
{
    text = text_trim(text);
    return ascii_eq_any_case(text, "id") || ascii_eq_any_case(text, "name");
}

enum form { FORM_TEXT = 1, FORM_INTEGER = 2, FORM_FRACTION = 4, FORM_DATE = 8, FORM_OTHER = 16 };

/* 0: the cell is empty. */
static unsigned form_of(slice text, enum text_class text_class)
{
    struct number n;

    text = text_trim(text);
    if (text_class < LOOKS_TYPED)
        return text_class == LOOKS_TEXT ? FORM_TEXT : 0;
    if (number_read(text, '.', &n) || number_read(text, ',', &n))
        return n.has_mark ? FORM_FRACTION : FORM_INTEGER;
    return text_class == LOOKS_PERIOD ? FORM_DATE : FORM_OTHER;
}

/* Whether the cells count from 1 after some labels, or from 0 as pandas names columns. */
static bool numbers_columns(const struct record *r)
{
    size_t labels = 0;

    while (labels < r->count && classify_text(r->cells[labels].text) < LOOKS_TYPED)
        labels++;
    if (r->count < labels + NUMBERED_COLUMNS_MIN)
        return false;
    size_t next = labels > 0 && !slice_eq_cstr(text_trim(r->cells[labels].text), "0");
    for (size_t c = labels; c < r->count; c++) {
        char number[24];

        snprintf(number, sizeof number, "%zu", next++);
        if (!slice_eq_cstr(text_trim(r->cells[c].text), number))
            return false;
    }
    return true;
}

struct tally {
    unsigned        forms; /* a set of enum form */
    unsigned        typed, periods, texts, codes;
    enum text_class first; /* of the row after the candidate */
};

static void tally_rows(struct sniffer *s, size_t from, struct tally *columns, struct vote *v)
{
    const struct trial *t = &s->best;

    for (size_t i = from; i < MIN(t->count, from + VOTING_ROWS); i++) {
        if (t->rows[i].has_fault || split_at(s, &t->dialect, t->rows[i].start) != SPLIT_DONE)
            continue;
        for (size_t c = 0; c < s->record.count; c++) {
            enum text_class text_class = classify_text(s->record.cells[c].text);

            v->bare_below += s->record.cells[c].kind != CELL_QUOTED && t->rows[i].filled > 0;
            v->needless_quotes +=
                s->record.cells[c].kind == CELL_QUOTED &&
                !csv_export_quotes(s->record.cells[c].text, MAX(s->options->guard, GUARD_FORMULAS));
            v->escaped_quotes +=
                s->record.cells[c].kind == CELL_QUOTED &&
                memchr(s->record.cells[c].text.data, '"', s->record.cells[c].text.size) != NULL;
            columns[c].forms |= form_of(s->record.cells[c].text, text_class);
            columns[c].typed += text_class >= LOOKS_TYPED;
            columns[c].periods += text_class == LOOKS_PERIOD;
            columns[c].texts += text_class == LOOKS_TEXT;
            columns[c].codes += text_class == LOOKS_TEXT && is_code(s->record.cells[c].text);
            if (i == from)
                columns[c].first = text_class;
        }
    }
}

static bool is_second_header(const struct tally *columns, size_t width, const struct shape *header)
{
    size_t mismatches = 0, filled = 0;

    for (size_t c = 0; c < width; c++) {
        if (columns[c].first >= LOOKS_TYPED)
            return false;
        filled += columns[c].first == LOOKS_TEXT;
        mismatches +=
            columns[c].first == LOOKS_TEXT && columns[c].texts == 1 && columns[c].typed > 1;
    }
    return mismatches > 1 ||
           (mismatches == 1 && width > 1 &&
            (filled == 1 || (filled == width && header->filled + header->starts_empty < width)));
}

static struct vote vote_on(struct sniffer *s, size_t position)
{
    const struct trial         *t = &s->best;
    struct tally                columns[RECORD_CELLS_MAX] = {0};
    struct vote                 v = {0};
    SCOPED(arena) struct arena *keys = arena_new(NULL, NULL);

    tally_rows(s, position + 1, columns, &v);
    v.has_second_header = is_second_header(columns, t->width, &t->rows[position]);
    if (split_at(s, &t->dialect, t->rows[position].start) != SPLIT_DONE)
        return v;
    v.numbers_columns = numbers_columns(&s->record);
    for (size_t c = 0; c < s->record.count; c++) {
        enum text_class text_class = classify_text(s->record.cells[c].text);

        v.is_quoted_needlessly |= !csv_export_quotes(s->record.cells[c].text, GUARD_CONVERSIONS);
        v.typed += text_class >= LOOKS_TYPED;
        v.mismatches += text_class >= LOOKS_TYPED && columns[c].forms != 0 &&
                        (columns[c].forms & form_of(s->record.cells[c].text, text_class)) == 0;
        v.periods += text_class == LOOKS_PERIOD;
        v.lone_periods +=
            text_class == LOOKS_PERIOD && columns[c].typed > 0 && columns[c].periods == 0;
        v.above_typed += text_class == LOOKS_TEXT && columns[c].typed > columns[c].texts;
        v.unlike_labels += is_key(s->record.cells[c].text);
        v.labels += is_usual_name(s->record.cells[c].text) ||
                    (text_class == LOOKS_TEXT && !is_code(s->record.cells[c].text) &&
                     columns[c].codes > 1 && columns[c].codes == columns[c].texts);
        /* R and pandas leave the column of row numbers unnamed. */
        v.unlike_labels += text_class == LOOKS_EMPTY && columns[c].typed > columns[c].texts &&
                           (c > 0 || !cell_is_blank(&s->record.cells[c]));
        arena_reset(keys);
        v.known += names_target(s->options, keys, s->record.cells[c].text);
    }
    return v;
}

/* Returns HEADER_FIND if the evidence is inconclusive. */
static enum header_choice decide_header(const struct sniffer *s, const struct shape *row,
                                        const struct vote *v)
{
    bool could_be_periods = v->periods == v->typed && v->lone_periods > 0;

    /* Exports quote every name, but a value only if necessary. */
    if (2 * v->known > row->filled ||
        (row->quoted == row->count &&
         (v->bare_below > 0 || (v->needless_quotes == 0 && v->is_quoted_needlessly))))
        return HEADER_PRESENT;
    if (v->typed == 0)
        return v->known + v->above_typed > 0 || (v->labels > 0 && v->unlike_labels == 0)
                   ? HEADER_PRESENT
                   : HEADER_FIND;
    if (v->above_typed > 0)
        return v->periods == v->typed ? HEADER_PRESENT : HEADER_FIND;
    /* The header of an existing table would name one of its columns. */
    if ((v->mismatches == v->typed || v->numbers_columns) &&
        (!s->options->table_exists || v->known > 0))
        return HEADER_FIND;
    return could_be_periods ? HEADER_FIND : HEADER_ABSENT;
}

/* A separator at the end of all rows but the header, or of the header alone, is harmless. */
static size_t width_under(const struct trial *t, size_t header)
{
    size_t count = t->rows[header].count;

    for (size_t i = header; i < t->count; i++)
        if ((i == header || t->rows[i].count == t->width) &&
            t->rows[i].extent > MIN(count, t->width))
            return count;
    for (size_t i = header + 1; i < t->count; i++)
        if (t->rows[i].count == count && t->rows[i].filled > 0)
            return count;
    return t->width;
}

/* "a, b, c", or columns that are aligned with spaces. */
static bool is_padded(struct sniffer *s, const struct shape *row)
{
    const struct cell *cells = s->record.cells;

    if (row->count < 2 || split_at(s, &s->best.dialect, row->start) != SPLIT_DONE)
        return false;
    for (size_t i = 1; i < row->extent; i++) {
        bool is_behind_space = cells[i].kind == CELL_BARE && cells[i].text.data[0] == ' ';

        if (!is_behind_space && (cells[i].kind != CELL_QUOTED || row->quoted == row->count))
            return false;
    }
    return row->extent > row->quoted + 1;
}

/* "name" above "Lee, Ann": the row without a separator may be the header of a single column. */
static bool could_be_one_column(const struct sniffer *s, size_t top, const struct vote *v)
{
    const struct trial *t = &s->best;

    if (top == 0 || s->options->separator != 0 || s->options->has_skip || t->width == 1 ||
        v->above_typed > 0 || v->known > 0 || t->rows[top].quoted > 0)
        return false;
    for (size_t i = 0; i < top; i++)
        if (t->rows[i].count > 1)
            return false;
    return !is_remark(t, &t->rows[top - 1]);
}

static bool has_comment_before(const struct trial *t, size_t position)
{
    while (position > 0)
        if (t->rows[--position].filled > 0)
            return true;
    return false;
}

static uint64_t lines_before(const struct sniffer *s, size_t position)
{
    return text_count_line_ends(slice_make(s->sample.data, s->best.rows[position].start));
}

static status find_table(struct sniffer *s, struct layout *out)
{
    const struct trial *t = &s->best;
    size_t              first = 0;

    /* A row of a file without a header may begin with anything. */
    while (first < t->count && (s->options->header == HEADER_ABSENT
                                    ? t->rows[first].filled == 0 && t->rows[first].count != t->width
                                    : is_remark(t, &t->rows[first])))
        first++;
    *out = (struct layout){.dialect = t->dialect, .start = 0, .width = s->at_end ? 0 : 1};
    if (first == t->count)
        return STATUS_OK;

    /* Only a header shows that the rows before it are titles rather than data. */
    size_t top = first;
    while (!s->options->has_skip && s->options->header != HEADER_ABSENT &&
           top < MIN(t->count, (size_t)TITLE_ROWS_MAX) && is_title(t, top))
        top++;
    if (top == t->count || top == TITLE_ROWS_MAX)
        top = first;
    struct vote        v = vote_on(s, top);
    enum header_choice choice = decide_header(s, &t->rows[top], &v);
    if (choice != HEADER_ABSENT && could_be_one_column(s, top, &v))
        return status_hint(
            status_new(ST_BAD_COPY_FILE,
                       "the first row could be either a title or the header of a single column"),
            "specify --skip %" PRIu64 " or --separator none", lines_before(s, top));
    if (top != first && choice == HEADER_FIND)
        return status_hint(
            status_new(ST_BAD_COPY_FILE, "the first row could be a title, a header or data"),
            "specify --skip %" PRIu64 " or --skip 0, and --header or --no-header",
            lines_before(s, top));
    if (top != first && choice == HEADER_ABSENT) {
        v = vote_on(s, top = first);
        choice = decide_header(s, &t->rows[top], &v);
    }
    if (s->options->header != HEADER_FIND)
        choice = s->options->header;
    else if (choice == HEADER_ABSENT && has_comment_before(t, top))
        choice = HEADER_FIND;
    if (choice == HEADER_FIND)
        return status_hint(
            status_new(ST_BAD_COPY_FILE, "the first row could be either a header or data"),
            "specify --header or --no-header");

    const struct shape *row = &t->rows[top];
    out->start = row->start;
    out->has_header = choice == HEADER_PRESENT;
    out->width = out->has_header ? width_under(t, top) : row->count;
    out->has_proven_quotes = (out->has_header && row->quoted > 0) || v.escaped_quotes > 0;
    out->is_exact = out->has_header && v.needless_quotes == 0 && row->start == 0 &&
                    row->quoted == row->count && t->dialect.separator == ',' &&
                    t->dialect.quoting == QUOTING_DOUBLE;
    out->has_second_header = out->has_header && v.has_second_header && !out->is_exact &&
                             s->options->header == HEADER_FIND;
    out->has_telling_header =
        out->has_header && v.above_typed > 0 && row->count > 1 && !out->is_exact;
    out->dialect.trims = is_padded(s, row);
    return STATUS_OK;
}

status layout_find(const struct import_options *o, slice sample, bool at_end, struct layout *out)
{
    SCOPED(arena) struct arena *memory = arena_new(NULL, NULL), *cells = arena_new(NULL, NULL);
    struct sniffer             *s = ARENA_NEW(memory, struct sniffer);

    s->options = o;
    s->sample = sample;
    s->at_end = at_end;
    s->cells = cells;
    TRY_RETURN(choose_dialect(s));
    return find_table(s, out);
}
