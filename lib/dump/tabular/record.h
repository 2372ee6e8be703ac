/* lib/dump/tabular/record.h: a record is one row of a file, split into cells. This header declares
 * the splitters for CSV and JSON.
 *
 * The splitters are stateless. They take the text from the start of a record, and report if they
 * need more; the caller then retries with a longer text. So the result cannot depend on the chunk
 * boundaries of the file. */
#ifndef LINERA_DUMP_TABULAR_RECORD_H
#define LINERA_DUMP_TABULAR_RECORD_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/spreadsheet.h"

enum { RECORD_CELLS_MAX = 1600 }; /* the column limit of a table */

enum cell_kind {
    CELL_NULL,   /* nothing between two separators; \N; JSON's null */
    CELL_BARE,   /* CSV */
    CELL_QUOTED, /* CSV */
    CELL_STRING, /* JSON, like all below */
    CELL_NUMBER,
    CELL_BOOLEAN,
    CELL_NESTED,    /* an object or array */
    CELL_JSON_NULL, /* JSON_NULL_MARKED */
};

/* After a colon, null means SQL NULL. This spelling denotes the null value of json and jsonb. */
#define JSON_NULL_MARKED " \tnull"

struct cell {
    enum cell_kind kind;
    slice          text; /* without quotes and escapes */
    slice          raw;  /* JSON: as it was written */
    slice          name; /* JSON: the member name */
};

/* All slices borrow from the text, or from the arena of the call that has filled the record. */
struct record {
    slice       raw;   /* without the line terminator */
    size_t      size;  /* including the line terminator */
    uint64_t    line;  /* its first line, from 1; set by the reader */
    const char *fault; /* row error: the cells are unusable; NULL: none */
    size_t      count;
    struct cell cells[RECORD_CELLS_MAX];
};

enum split {
    SPLIT_DONE,   /* the end of the record was found; `fault` may be set */
    SPLIT_MORE,   /* the text ends too early; never with `at_end` */
    SPLIT_BROKEN, /* `fault` is the reason, `size` the position */
};

/* ---- csv.c ---- */

enum csv_quoting {
    QUOTING_DOUBLE,    /* "a ""b""", RFC 4180 */
    QUOTING_BACKSLASH, /* "a \"b\"" */
    QUOTING_SINGLE,    /* 'it''s' */
    QUOTING_NONE,
    QUOTING_COPY, /* no quotes, but \t, \n, \\ and \N, as COPY and MySQL write */
};
#define CSV_QUOTINGS "double|backslash|single|none|copy"

enum { CSV_NO_SEPARATOR = '\n' };

struct csv_dialect {
    char             separator;
    enum csv_quoting quoting;
    bool             trims; /* strip spaces around unquoted cells */
};

/* Lines end with LF, CRLF or CR. `at_end`: nothing follows `text`. */
enum split csv_split(const struct csv_dialect *d, slice text, bool at_end, struct arena *a,
                     struct record *out);

/* Whether this text would be misread unless it is quoted. */
bool csv_needs_quotes(slice text);

/* Whether an export with this guard quotes this text. */
bool csv_export_quotes(slice text, enum spreadsheet_guard guard);

/* Append one value in COPY's text format. */
void copy_text_put(struct buf *out, slice value);

/* ---- json.c ---- */

/* Split one object; its members become the cells. */
enum split json_split(slice text, bool at_end, struct arena *a, struct record *out);

/* Parse one value of any kind; out->raw has its size. *fault is set with SPLIT_BROKEN, and with
 * SPLIT_DONE if a string cannot be stored as text. */
enum split json_split_value(slice text, bool at_end, struct arena *a, struct cell *out,
                            const char **fault);

/* Append a JSON array that json_split() has accepted as an SQL array literal. Returns a row error,
 * or NULL. */
const char *json_to_sql_array(slice array, struct arena *a, struct buf *out);

#endif
