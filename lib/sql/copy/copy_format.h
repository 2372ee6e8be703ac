/* lib/sql/copy/copy_format.h: COPY's text and CSV forms (PostgreSQL 15, "COPY", File Formats):
 * lines to fields and back. Pure: bytes in, fields out. */
#ifndef LINERA_SQL_COPY_COPY_FORMAT_H
#define LINERA_SQL_COPY_COPY_FORMAT_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/status.h"

/* Splitting stops here: the line has more fields than any table has columns. */
enum { COPY_FIELDS_MAX = 2048 };

struct copy_options {
    bool        binary; /* copy_binary.h; the other options are then ignored */
    bool        csv;
    bool        header;
    bool        header_match;
    char        delimiter;
    const char *null_text;
    const char *default_text;               /* NULL: none */
    bool        skips_errors, lists_errors; /* ON_ERROR ignore, LOG_VERBOSITY verbose */
    char        quote, escape;
    bool        alone;        /* a single column: quote what looks like the end marker */
    bool        is_sql_ascii; /* escapes produce widened bytes */
    /* By position in the line, COPY_FIELDS_MAX of them; NULL: none. */
    const bool *force_quote, *force_null, *force_not_null;
};

struct copy_field {
    slice text;
    bool  is_null, is_default;
};

/* The line terminator. The first line determines it. */
enum copy_end { COPY_END_UNKNOWN, COPY_END_NEWLINE, COPY_END_RETURN, COPY_END_BOTH };

/* Buffers the client's input, which arrives in chunks of any size, and returns it line by line. */
struct copy_reader {
    const struct copy_options *options;
    struct buf                 pending; /* read and not yet consumed */
    size_t        at, scanned; /* in `pending`: the start of the next line; scanned so far */
    enum copy_end end;
    bool          in_quotes; /* CSV: the scan is inside a quoted field */
    bool          escaped;   /* ... after an escape character that is not the quote */
    bool          in_line;   /* the line at `at` has been counted */
    bool          ended;     /* "\." was seen */
    uint64_t      line;      /* number of the last line read, from 1; quoted line ends count too */
};

void copy_reader_init(struct copy_reader *r, const struct copy_options *o, struct heap *heap);
void copy_reader_deinit(struct copy_reader *r);
void copy_reader_feed(struct copy_reader *r, slice chunk);

/* The next complete line, without its terminator. *found is false if more input is needed. With
 * `at_end`, an unterminated last line is returned too. Slices are valid until the next feed.
 * BAD_COPY_FILE: mixed line terminators, or data after "\.". */
status copy_reader_line(struct copy_reader *r, bool at_end, slice *line, bool *found) MUST_CHECK;

/* Split a line into fields, in `a`. BAD_COPY_FILE (22P04): an unterminated quote.
 * CHARACTER_NOT_IN_REPERTOIRE (22021): escapes produce invalid text. */
status copy_split(const struct copy_options *o, struct arena *a, slice line,
                  struct copy_field **fields, size_t *count) MUST_CHECK;

/* Append one field, escaped or quoted as needed. */
void copy_put_field(const struct copy_options *o, struct buf *out, slice text, bool is_null,
                    bool force_quote);

#endif
