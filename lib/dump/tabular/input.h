/* lib/dump/tabular/input.h: decompresses a file (gzip, zstd) and converts it to UTF-8, chunk by
 * chunk. Text that is assumed to be UTF-8 is not validated here, so that an invalid byte fails only
 * its own row. */
#ifndef LINERA_DUMP_TABULAR_INPUT_H
#define LINERA_DUMP_TABULAR_INPUT_H

#include "base/buf.h"
#include "base/status.h"

/* A rewindable byte stream. */
struct byte_source {
    /* *got is less than `size` only at the end. */
    status (*read)(struct byte_source *s, void *to, size_t size, size_t *got);
    status (*rewind)(struct byte_source *s);
};

struct input;

/* The strings live as long as the input. */
struct input_form {
    const char *compression; /* NULL: none */
    const char *encoding;
};

/* Whether input_open() accepts this encoding name. */
bool input_knows_encoding(const char *name);

/* Start at the source's current position. A NULL `encoding` means UTF-8; a byte-order mark
 * overrides it. Known binary formats, such as Excel workbooks, fail with an error that names the
 * format. */
status input_open(struct byte_source *source, const char *encoding, struct input **out) MUST_CHECK;
/* Accepts NULL. */
void   input_close(struct input *in);

/* Append the next chunk, which may end in the middle of a character. NO_DATA: the file has ended,
 * at a point that is valid for its compression and encoding. All text that precedes an error is
 * delivered first. */
status input_read(struct input *in, struct buf *text) MUST_CHECK;

struct input_form input_form(const struct input *in);

#endif
