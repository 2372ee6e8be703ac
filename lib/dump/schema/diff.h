/* lib/dump/schema/diff.h: compares the object definitions in two dumps, ignoring statement order,
 * table data and sequence positions. */
#ifndef LINERA_DUMP_SCHEMA_DIFF_H
#define LINERA_DUMP_SCHEMA_DIFF_H

#include "base/arena.h"
#include "base/buf.h"

#include <stdio.h>

struct definitions {
    const char **items; /* sorted */
    size_t       count, capacity;
};

/* Read the definitions from a dump written by linera-dump. *out is zeroed first, and allocated in
 * the arena. */
status definitions_read(struct arena *a, FILE *file, struct definitions *out) MUST_CHECK;
/* The same in the order of the dump. */
status definitions_read_in_order(struct arena *a, FILE *file, struct definitions *out) MUST_CHECK;

/* Append each statement that differs: a line that only `from` has begins with "-", one that only
 * `to` has with "+", and the others with a space. Nothing is appended if the two are equal. */
void definitions_diff(const struct definitions *from, const struct definitions *to,
                      struct buf *out);

#endif
