/* lib/sql/copy/copy_format.h: COPY's text and CSV forms (PostgreSQL 15, "COPY", File Formats):
 * lines to fields and back. Pure: bytes in, fields out. */
#ifndef LINERA_SQL_COPY_COPY_FORMAT_H
#define LINERA_SQL_COPY_COPY_FORMAT_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/status.h"

/* A line is not split further: it has more fields than any table has columns. */
enum { COPY_FIELDS_MAX = 2048 };

struct copy_options {
    bool        binary; /* copy_binary.h; nothing below counts then */
    bool        csv;
    bool        header;
    bool        header_match;
    char        delimiter;
    const char *null_text;
    char        quote, escape;
    bool        alone; /* a single column: what would end the data is quoted */
    /* By position in the line, COPY_FIELDS_MAX of them; NULL: none. */
    const bool *force_quote, *force_null, *force_not_null;
};

struct copy_field {
    slice text;
    bool  is_null;
};

/* How lines end: as the first one does. */
enum copy_end { COPY_END_UNKNOWN, COPY_END_NEWLINE, COPY_END_RETURN, COPY_END_BOTH };

/* Collects what the client sends, in pieces of any size, and gives it back line by line. */
struct copy_reader {
    const struct copy_options *options;
    struct buf                 pending; /* read and not yet consumed */
    size_t        at, scanned; /* of `pending`: where the next line begins; looked through so far */
    enum copy_end end;
    bool          in_quotes; /* CSV: the scan stands within a quoted field */
    bool          escaped;   /* ... behind an escape character that is not the quote */
    bool          in_line;   /* the line at `at` has its number */
    bool          ended;     /* "\." was seen */
    uint64_t      line; /* number of the line read last, from 1; within quotes line ends count */
};

void copy_reader_init(struct copy_reader *r, const struct copy_options *o, struct heap *heap);
void copy_reader_deinit(struct copy_reader *r);
void copy_reader_feed(struct copy_reader *r, slice piece);

/* The next whole line without its end. *found false: more input is needed. With `at_end` an
 * unfinished last line is given too. Slices live until the next feed. BAD_COPY_FILE: line ends of
 * two kinds, or something behind "\.". */
status copy_reader_line(struct copy_reader *r, bool at_end, slice *line, bool *found) MUST_CHECK;

/* Take a line apart. *fields is in `a`. BAD_COPY_FILE (22P04) for a quote that does not end,
 * CHARACTER_NOT_IN_REPERTOIRE (22021) for escapes that make no valid text. */
status copy_split(const struct copy_options *o, struct arena *a, slice line,
                  struct copy_field **fields, size_t *count) MUST_CHECK;

/* Append one field, with what must be escaped. */
void copy_put_field(const struct copy_options *o, struct buf *out, slice text, bool is_null,
                    bool force_quote);

#endif
