/* lib/dump/tabular/reader.h: iterates over the rows of a CSV, JSON or NDJSON file.
 *
 * Titles and empty rows are skipped, and reader_report() reports them. A malformed or
 * suspicious row is returned with a row error in `fault`. An error status means that the start of
 * the next row cannot be found. */
#ifndef LINERA_DUMP_TABULAR_READER_H
#define LINERA_DUMP_TABULAR_READER_H

#include "dump/tabular/input.h"
#include "dump/tabular/options.h"

struct reader;

/* What a reader knows before the first row. */
struct heading {
    bool         is_json;
    bool         has_names;  /* a CSV header, or JSON member names */
    char         usual_mark; /* the decimal mark that the syntax suggests; 0: neither */
    size_t       width;      /* 0 for JSON */
    const slice *names;      /* `width` names, possibly empty; owned by the reader */
};

/* Start at the source's position. `o` and `source` are borrowed until reader_close(). */
status reader_open(struct byte_source *source, const struct import_options *o, struct reader **out)
    MUST_CHECK;
/* Accepts NULL. */
void reader_close(struct reader *r);

const struct heading *reader_heading(const struct reader *r);

/* *out is valid until the next call. Unless it has a row error, it is UTF-8 without zero bytes, and
 * a CSV record has exactly `width` cells. NO_DATA: normal end of file. */
status reader_next(struct reader *r, const struct record **out) MUST_CHECK;

/* Whether apostrophes were removed as guards, but a later formula has none. */
bool reader_has_mistaken_guards(const struct reader *r);

/* Append notes for the user: the detected format, and what has been skipped so far. */
void reader_report(const struct reader *r, struct buf *notes);

#endif
