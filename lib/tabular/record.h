/* lib/tabular/record.h: one row of a file, cut into cells, and the two syntaxes that are cut.
 *
 * The splitters keep no state. They take the text from the start of a record on, and say if they
 * need more; the caller then asks again with a longer text. So the result cannot depend on where
 * the pieces of a file end. */
#ifndef LINERA_TABULAR_RECORD_H
#define LINERA_TABULAR_RECORD_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/spreadsheet.h"

enum { RECORD_CELLS_MAX = 1600 }; /* as many as a table has columns */

enum cell_kind {
    CELL_NULL,   /* nothing between two separators; \N; JSON's null */
    CELL_BARE,   /* CSV */
    CELL_QUOTED, /* CSV */
    CELL_STRING, /* JSON, as all below */
    CELL_NUMBER,
    CELL_BOOLEAN,
    CELL_NESTED,    /* an object or array */
    CELL_JSON_NULL, /* JSON_NULL_MARKED */
};

/* Behind a colon, null is SQL's NULL. This spelling is the value null of json and jsonb. */
#define JSON_NULL_MARKED " \tnull"

struct cell {
    enum cell_kind kind;
    slice          text; /* without quotes and escapes */
    slice          raw;  /* JSON: as it was written */
    slice          name; /* JSON: of the member */
};

/* All slices borrow from the text, or from the arena of the call that has filled the record. */
struct record {
    slice       raw;   /* without its line end */
    size_t      size;  /* with it */
    uint64_t    line;  /* where it begins, from 1; set by the reader */
    const char *fault; /* why the cells must not be used; NULL: they are good */
    size_t      count;
    struct cell cells[RECORD_CELLS_MAX];
};

enum split {
    SPLIT_DONE,   /* perhaps with a fault, but the next record can be found */
    SPLIT_MORE,   /* the text ends too early; never with `at_end` */
    SPLIT_BROKEN, /* `fault` says why, and `size` where */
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
    bool             trims; /* spaces around bare cells are padding */
};

/* Lines end with LF, CRLF or CR. `at_end`: nothing follows `text`. */
enum split csv_split(const struct csv_dialect *d, slice text, bool at_end, struct arena *a,
                     struct record *out);

/* Whether a reader could take this text for something else, unless it stands in quotes. */
bool csv_needs_quotes(slice text);

/* Whether an export, with or without --escape-formulas, puts this text in quotes. */
bool csv_export_quotes(slice text, bool has_guards);

/* Append one value in COPY's text format. */
void copy_text_put(struct buf *out, slice value);

/* ---- json.c ---- */

/* One object, whose members become the cells. */
enum split json_split(slice text, bool at_end, struct arena *a, struct record *out);

/* One value of any kind; out->raw tells its size. *fault is set with SPLIT_BROKEN, and with
 * SPLIT_DONE if a string cannot be text. */
enum split json_split_value(slice text, bool at_end, struct arena *a, struct cell *out,
                            const char **fault);

/* Append a JSON array that json_split() has accepted as the text of an SQL array. Returns a fault,
 * or NULL. */
const char *json_to_sql_array(slice array, struct arena *a, struct buf *out);

#endif
