/* lib/dump/tabular/layout.h: detects the dialect, title lines and header of a CSV file from a
 * sample, like Python's csv.Sniffer. */
#ifndef LINERA_DUMP_TABULAR_LAYOUT_H
#define LINERA_DUMP_TABULAR_LAYOUT_H

#include "dump/tabular/options.h"

struct layout {
    struct csv_dialect dialect;
    size_t             start; /* offset of the header or first row, after any titles */
    size_t             width; /* cells per row; 0: the file has no rows */
    bool               has_header;
    bool               has_second_header;  /* the first row has units, or more names */
    bool               has_telling_header; /* its text does not fit the types of the rows */
    bool               has_proven_quotes;  /* the header has quotes, or a cell has escaped ones */
    /* The file looks like our own export: it is comma-separated, all names in the first line are
     * quoted, and values are quoted only if necessary. It was not formatted by hand, so empty rows
     * and totals are data. */
    bool               is_exact;
};

/* `sample` starts at the beginning of a line; `at_end` means that it is the whole file. An error
 * describes the ambiguity and the option that resolves it. */
status layout_find(const struct import_options *o, slice sample, bool at_end, struct layout *out)
    MUST_CHECK;

/* Whether `name` matches a column of the table, in any spelling that name_key() allows. */
bool names_target(const struct import_options *o, struct arena *scratch, slice name);

/* Whether the cell contains only white space. */
bool cell_is_blank(const struct cell *c);

#endif
