/* lib/dump/tabular/import.h: converts a whole CSV or JSON file to rows for COPY, and infers the
 * column types.
 *
 * The result is the same as if every row had been examined first, but usually takes one pass:
 * loading starts with the types inferred from a sample, and restarts once if a later row
 * contradicts them. */
#ifndef LINERA_DUMP_TABULAR_IMPORT_H
#define LINERA_DUMP_TABULAR_IMPORT_H

#include "dump/tabular/input.h"
#include "dump/tabular/options.h"

/* The destination of the rows. The arguments of a callback are valid until it returns. */
struct import_sink {
    /* May be called again after abandon(). If there are no columns, there are no good rows. */
    status (*begin)(struct import_sink *s, const struct target *columns, size_t count);
    /* `data` is one line of COPY's text format; `raw` is the row as it appears in the file. */
    status (*row)(struct import_sink *s, uint64_t line, slice data, slice raw);
    /* NULL: a bad row aborts the import. */
    status (*reject)(struct import_sink *s, uint64_t line, const char *reason, slice raw);
    /* Discard everything since begin(). */
    status (*abandon)(struct import_sink *s);
};

/* On success the sink has received begin() followed by all rows, and `notes` has lines for the
 * user. On error the caller must discard what the sink has received. */
status import_run(struct byte_source *source, const struct import_options *o,
                  struct import_sink *sink, struct buf *notes) MUST_CHECK;

/* The error for a bad row when the sink does not accept rejects. */
status import_bad_row(uint64_t line, const char *reason) MUST_CHECK;

#endif
