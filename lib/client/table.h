/* lib/client/table.h: prints rows in each --format, identically in every program: table for people,
 * csv and tsv for tools, json as one document, ndjson as one object per line. Widths are terminal
 * columns, not bytes, so the program must call setlocale(LC_CTYPE, "") first. */
#ifndef LINERA_CLIENT_TABLE_H
#define LINERA_CLIENT_TABLE_H

#include <stdbool.h>
#include <stdio.h>

#include "base/spreadsheet.h"
#include "client/terminal.h"

/* For the `choices` of the option --format; in the order of enum table_format. */
#define TABLE_FORMATS "table|csv|tsv|json|ndjson|markdown|vertical|unaligned|html"

enum table_format {
    TABLE_FORMAT_TABLE,
    TABLE_FORMAT_CSV,
    TABLE_FORMAT_TSV,
    TABLE_FORMAT_JSON,
    TABLE_FORMAT_NDJSON,
    TABLE_FORMAT_MARKDOWN,
    TABLE_FORMAT_VERTICAL,
    TABLE_FORMAT_UNALIGNED, /* as in psql: raw cells with a separator */
    TABLE_FORMAT_HTML
};

/* Returns false, leaving *out unchanged, if the format is unknown. */
bool        table_format_parse(const char *name, enum table_format *out);
const char *table_format_name(enum table_format f);

/* The type of a column. Numbers are right-aligned. In JSON, numbers, booleans ("t", "f") and
 * single-line JSON values are printed unquoted. */
enum table_kind { TABLE_TEXT, TABLE_NUMBER, TABLE_BOOLEAN, TABLE_JSON };

/* Convert a cell (NULL: null) to its value in the JSON formats. The caller owns the result. */
struct cJSON *table_json_value(enum table_kind kind, const char *text);

/* A source of rows. The strings that the callbacks return must stay valid until table_print()
 * returns. Rows and columns count from 0. */
struct table {
    const void *source; /* first argument of the callbacks */
    int         columns, rows;
    const char *(*name)(const void *source, int column);
    const char *(*cell)(const void *source, int row, int column); /* NULL: null */
    enum table_kind (*kind)(const void *source, int column);
};

/* Border style of the table and vertical formats: psql's borders 1, 0 and 2. */
enum table_frame { TABLE_FRAME_INNER, TABLE_FRAME_NONE, TABLE_FRAME_FULL };

/* Most programs set `format` and `out`, and leave the rest zero. */
struct table_style {
    enum table_format      format;
    bool                   header;    /* csv, tsv, markdown, unaligned: print a header line */
    bool                   bare;      /* rows only: no header or row count */
    bool                   uncounted; /* no row count */
    bool                   expanded;  /* one column per line, if the format supports it */
    enum spreadsheet_guard guard;     /* csv, tsv */
    enum table_frame       frame;
    const char            *null;      /* printed for nulls; NULL: the format's default */
    const char            *title;     /* above the rows; NULL: none */
    const char            *footers;   /* whole lines below the rows; NULL: none */
    const char            *separator; /* unaligned; NULL: "|" */
    int                    width_max; /* table, vertical: wrap values to this width; 0: no limit */
    FILE                  *out;
    bool                   terminal; /* `out` is a terminal: escape control characters */

    /* A long result is printed in several parts. Only the last part may be empty. */
    long long rows_before;
    bool      has_more;
    int      *widths; /* column widths so far, which only grow; may be NULL */
};

/* The width of the table format in terminal columns. Names, numbers and short values are not
 * wrapped, so this may exceed width_max. */
int table_width(const struct table *t, const struct table_style *style);

void table_print(const struct table *t, const struct table_style *style);

#endif
