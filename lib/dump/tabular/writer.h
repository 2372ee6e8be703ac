/* lib/dump/tabular/writer.h: writes rows as CSV or JSON Lines, such that an import reads back the
 * same values. Cells hold the server's text output, with DateStyle ISO; CELL_NULL is NULL. */
#ifndef LINERA_DUMP_TABULAR_WRITER_H
#define LINERA_DUMP_TABULAR_WRITER_H

#include "dump/tabular/record.h"

enum written_as { AS_STRING, AS_NUMBER, AS_BOOLEAN, AS_TIMESTAMP, AS_JSON };

struct written_column {
    const char     *name;
    enum written_as kind;     /* of the elements, for an array */
    bool            is_array; /* with commas between its elements */
    bool            is_text;  /* a spreadsheet should not convert its values */
};

struct writer {
    const struct written_column *columns;
    size_t                       count;
    enum spreadsheet_guard       guard; /* for CSV */
};

/* Each appends one line. The header quotes every name: see is_exact in layout.h. */
void writer_csv_header(const struct writer *w, struct buf *out);
void writer_csv_row(const struct writer *w, const struct cell *cells, struct buf *out);
void writer_json_row(const struct writer *w, const struct cell *cells, struct buf *out);

/* Append one CSV cell, guarded and quoted if necessary. */
void writer_csv_cell(slice text, enum spreadsheet_guard guard, struct buf *out);

#endif
