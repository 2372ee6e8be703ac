#include "client/table.h"

#include <cjson/cJSON.h>
#include <string.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/compiler.h"
#include "base/hmap.h"
#include "client/table_internal.h"

/* In the order of enum table_format. */
static const char *const format_names[] = {"table",    "csv",      "tsv",       "json", "ndjson",
                                           "markdown", "vertical", "unaligned", "html"};

bool table_format_parse(const char *name, enum table_format *out)
{
    for (int i = 0; i < (int)ARRAY_LEN(format_names); i++) {
        if (strcmp(format_names[i], name) == 0) {
            *out = (enum table_format)i;
            return true;
        }
    }
    return false;
}

const char *table_format_name(enum table_format f)
{
    return format_names[f];
}

const char *table_cell(const struct table *t, const struct table_style *s, int row, int column)
{
    const char *text = t->cell(t->source, row, column);

    return text != NULL ? text : s->null != NULL ? s->null : "";
}

static void put_plain(const struct table_style *s, const char *text)
{
    text_put(s->out, text, strlen(text), s->terminal);
}

/* ---- formats for programs ---- */

static bool needs_guard(const struct table_style *s, const char *text)
{
    return s->guard != GUARD_NONE &&
           spreadsheet_would_run(slice_cstr(text), s->format == TABLE_FORMAT_TSV);
}

/* COPY can read this back: values that look like the end-of-data marker or a null are quoted. */
static void put_csv(const struct table_style *s, const char *text, enum table_kind kind,
                    bool is_null)
{
    const char *null = s->null != NULL ? s->null : "";
    const char *quote;
    bool        is_guarded = needs_guard(s, text);
    bool        is_marked =
        is_guarded || (s->guard == GUARD_CONVERSIONS && kind == TABLE_TEXT &&
                       (spreadsheet_may_convert(slice_cstr(text)) || strpbrk(text, ";\t") != NULL));

    if (is_null || (!is_marked && strpbrk(text, ",\"\r\n") == NULL && strcmp(text, "\\.") != 0 &&
                    strcmp(text, null) != 0)) {
        put_plain(s, text);
        return;
    }
    fputs(is_guarded ? "\"'" : "\"", s->out);
    while ((quote = strchr(text, '"')) != NULL) {
        text_put(s->out, text, (size_t)(quote - text), s->terminal);
        fputs("\"\"", s->out);
        text = quote + 1;
    }
    put_plain(s, text);
    fputc('"', s->out);
}

/* Escapes tabs, newlines and backslashes as COPY does, and writes nulls as \N. */
static void put_tsv(const struct table_style *s, const char *text)
{
    if (needs_guard(s, text))
        fputc('\'', s->out);
    for (; *text != '\0'; text++) {
        const char *found = strchr("\t\n\r\\", *text);
        size_t      n = text_control_size(text, strnlen(text, 2));

        if (found != NULL) {
            fprintf(s->out, "\\%c", "tnr\\"[found - "\t\n\r\\"]);
        } else {
            text_put(s->out, text, MAX(n, (size_t)1), s->terminal);
            text += n > 1;
        }
    }
}

static bool is_word(char c)
{
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c & 0x80);
}

/* Escape the characters that Markdown or embedded HTML would interpret. An underscore within a word
 * needs no escape. */
static void put_markdown(const struct table_style *s, const char *text)
{
    FILE *out = s->out;

    for (const char *at = text; *at != '\0'; at++) {
        size_t n = text_control_size(at, strnlen(at, 2));

        if (n > 0) {
            fputc('\\', out);
            text_put(out, at, n, true);
            at += n - 1;
        } else if (*at == '<' || *at == '>' || *at == '&') {
            fputs(*at == '<' ? "&lt;" : *at == '>' ? "&gt;" : "&amp;", out);
        } else {
            if (strchr("\\`*[]~|", *at) != NULL ||
                (*at == '_' && (at == text || !is_word(at[-1]) || !is_word(at[1]))))
                fputc('\\', out);
            fputc(*at == '\n' ? ' ' : *at, out);
        }
    }
}

static void put_html(FILE *out, const char *text)
{
    for (; *text != '\0'; text++) {
        size_t n = text_control_size(text, strnlen(text, 2));

        if (n > 0) { /* HTML cannot represent them */
            text_put(out, text, n, true);
            text += n - 1;
            continue;
        }
        if (*text == '<')
            fputs("&lt;", out);
        else if (*text == '>')
            fputs("&gt;", out);
        else if (*text == '&')
            fputs("&amp;", out);
        else if (*text == '\n')
            fputs("<br />\n", out);
        else
            fputc(*text, out);
    }
}

static void put_cell(const struct table *t, const struct table_style *s, int row, int column)
{
    FILE *out = s->out;

    switch (s->format) {
    case TABLE_FORMAT_CSV:
        put_csv(s, table_cell(t, s, row, column), t->kind(t->source, column),
                t->cell(t->source, row, column) == NULL);
        break;
    case TABLE_FORMAT_TSV:
        if (t->cell(t->source, row, column) == NULL)
            fputs(s->null != NULL ? s->null : "\\N", out);
        else
            put_tsv(s, t->cell(t->source, row, column));
        break;
    case TABLE_FORMAT_MARKDOWN:
        put_markdown(s, table_cell(t, s, row, column));
        break;
    case TABLE_FORMAT_HTML:
        put_html(out, table_cell(t, s, row, column));
        break;
    default:
        put_plain(s, table_cell(t, s, row, column));
        break;
    }
}

static void put_name(const struct table_style *s, const char *name)
{
    FILE *out = s->out;

    switch (s->format) {
    case TABLE_FORMAT_CSV:
        put_csv(s, name, TABLE_TEXT, false);
        break;
    case TABLE_FORMAT_TSV:
        put_tsv(s, name);
        break;
    case TABLE_FORMAT_MARKDOWN:
        put_markdown(s, name);
        break;
    case TABLE_FORMAT_HTML:
        put_html(out, name);
        break;
    default:
        put_plain(s, name);
        break;
    }
}

static const char *separator(const struct table_style *s)
{
    switch (s->format) {
    case TABLE_FORMAT_MARKDOWN:
        return " | ";
    case TABLE_FORMAT_CSV:
        return ",";
    case TABLE_FORMAT_TSV:
        return "\t";
    default:
        return s->separator != NULL ? s->separator : "|";
    }
}

static void print_lines(const struct table *t, const struct table_style *s)
{
    FILE *out = s->out;
    bool  markdown = s->format == TABLE_FORMAT_MARKDOWN, header = s->header && !s->bare;

    for (int i = header && s->rows_before == 0 ? -1 : 0; i < t->rows; i++) {
        fputs(markdown ? "| " : "", out);
        for (int c = 0; c < t->columns; c++) {
            fputs(c > 0 ? separator(s) : "", out);
            if (i < 0)
                put_name(s, t->name(t->source, c));
            else
                put_cell(t, s, i, c);
        }
        fputs(markdown ? " |\n" : "\n", out);
        if (i < 0 && markdown) {
            for (int c = 0; c < t->columns; c++)
                fputs(c > 0 ? "---|" : "|---|", out);
            fputc('\n', out);
        }
    }
    if (s->has_more)
        return;
    if (s->format == TABLE_FORMAT_UNALIGNED && header && !s->uncounted)
        fprintf(out, "(%lld row%s)\n", s->rows_before + t->rows,
                s->rows_before + t->rows == 1 ? "" : "s");
    if (s->footers != NULL &&
        (s->format == TABLE_FORMAT_UNALIGNED || s->format == TABLE_FORMAT_TSV))
        put_plain(s, s->footers);
}

/* Expanded output (\x) for the line-based formats: one name and value per line, and an empty line
 * between rows. */
static void print_pairs(const struct table *t, const struct table_style *s)
{
    FILE *out = s->out;

    for (int i = 0; i < t->rows; i++) {
        if (s->rows_before + i > 0 && s->format == TABLE_FORMAT_UNALIGNED)
            fputc('\n', out);
        for (int c = 0; c < t->columns; c++) {
            put_name(s, t->name(t->source, c));
            fputs(separator(s), out);
            put_cell(t, s, i, c);
            fputc('\n', out);
        }
    }
}

static void print_html(const struct table *t, const struct table_style *s)
{
    FILE *out = s->out;

    if (s->rows_before == 0)
        fprintf(out, "<table border=\"%d\">\n",
                (s->frame == TABLE_FRAME_NONE   ? 0
                 : s->frame == TABLE_FRAME_FULL ? 2
                                                : 1));
    if (s->title != NULL && !s->bare && s->rows_before == 0) {
        fputs("  <caption>", out);
        put_html(out, s->title);
        fputs("</caption>\n", out);
    }
    for (int i = s->bare || s->rows_before > 0 ? 0 : -1; i < t->rows; i++) {
        fputs(i < 0 ? "  <tr>\n" : "  <tr valign=\"top\">\n", out);
        for (int c = 0; c < t->columns; c++) {
            fprintf(out, i < 0 ? "    <th align=\"center\">" : "    <td align=\"%s\">",
                    t->kind(t->source, c) == TABLE_NUMBER ? "right" : "left");
            if (i < 0)
                put_html(out, t->name(t->source, c));
            else
                put_cell(t, s, i, c);
            fputs(i < 0 ? "</th>\n" : "</td>\n", out);
        }
        fputs("  </tr>\n", out);
    }
    if (s->has_more)
        return;
    fputs("</table>\n", out);
    if (!s->uncounted && !s->bare)
        fprintf(out, "<p>(%lld row%s)<br />\n</p>\n", s->rows_before + t->rows,
                s->rows_before + t->rows == 1 ? "" : "s");
}

cJSON *table_json_value(enum table_kind kind, const char *text)
{
    if (text == NULL)
        return cJSON_CreateNull();
    switch (kind) {
    case TABLE_JSON:
        return cJSON_CreateRaw(text);
    case TABLE_BOOLEAN:
        return cJSON_CreateBool(text[0] == 't');
    case TABLE_NUMBER:
        if (strpbrk(text, "NI") == NULL)
            return cJSON_CreateRaw(text); /* exact digits; NaN and Infinity are strings */
        break;
    case TABLE_TEXT:
        break;
    }
    return cJSON_CreateString(text);
}

/* JSON parsers keep only one member per name. So a repeated "id" becomes "id_2", or the next such
 * name that no column uses. */
static const char **distinct_keys(struct arena *a, const struct table *t)
{
    const char **keys = ARENA_ARRAY(a, const char *, t->columns);
    struct hmap  taken;

    hmap_init(&taken, NULL);
    for (int c = 0; c < t->columns; c++)
        if (hmap_put(&taken, slice_cstr(t->name(t->source, c)), keys) == NULL)
            keys[c] = t->name(t->source, c);
    for (int c = 0; c < t->columns; c++) {
        for (int number = 2; keys[c] == NULL; number++) {
            SCOPED(buf) struct buf key = {0};

            buf_printf(&key, "%s_%d", t->name(t->source, c), number);
            if (hmap_put(&taken, buf_slice(&key), keys) == NULL)
                keys[c] = arena_strdup(a, buf_cstr(&key));
        }
    }
    hmap_deinit(&taken);
    return keys;
}

static void print_json(const struct table *t, const struct table_style *s)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    const char                **keys = distinct_keys(a, t);
    bool                        is_document = s->format == TABLE_FORMAT_JSON;

    if (is_document && s->rows_before == 0)
        fputs("{\"version\":1,\"rows\":[", s->out);
    for (int i = 0; i < t->rows; i++) {
        cJSON *row = cJSON_CreateObject();
        char  *text;

        for (int c = 0; c < t->columns; c++)
            cJSON_AddItemToObject(
                row, keys[c], table_json_value(t->kind(t->source, c), t->cell(t->source, i, c)));
        text = cJSON_PrintUnformatted(row);
        fprintf(s->out, "%s%s%s", is_document && s->rows_before + i > 0 ? "," : "", text,
                is_document ? "" : "\n");
        cJSON_free(text);
        cJSON_Delete(row);
    }
    if (is_document && !s->has_more)
        fputs("]}\n", s->out);
}

void table_print(const struct table *t, const struct table_style *style)
{
    switch (style->format) {
    case TABLE_FORMAT_TABLE:
        if (style->expanded)
            table_print_vertical(t, style);
        else
            table_print_aligned(t, style);
        break;
    case TABLE_FORMAT_VERTICAL:
        table_print_vertical(t, style);
        break;
    case TABLE_FORMAT_JSON:
    case TABLE_FORMAT_NDJSON:
        print_json(t, style);
        break;
    case TABLE_FORMAT_HTML:
        print_html(t, style);
        break;
    case TABLE_FORMAT_CSV:
    case TABLE_FORMAT_UNALIGNED:
        if (style->expanded)
            print_pairs(t, style);
        else
            print_lines(t, style);
        break;
    default:
        print_lines(t, style);
        break;
    }
}
