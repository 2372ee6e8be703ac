/* lib/sql/copy/copy_parallel.h: parses the lines of a large COPY on idle workers, ahead of the
 * statement that inserts them (docs/design/06-transactions.md).
 *
 * Parsing ahead is only a hint. It reports no error: a line that fails there is returned unparsed,
 * and the statement parses it when its turn comes. */
#ifndef LINERA_SQL_COPY_COPY_PARALLEL_H
#define LINERA_SQL_COPY_COPY_PARALLEL_H

#include "sql/copy/copy_internal.h"

struct copy_parallel;

/* NULL if no other worker can help with this COPY. */
struct copy_parallel *copy_parallel_new(const struct copy *c);
/* Accepts NULL. */
void MAY_YIELD        copy_parallel_free(struct copy_parallel *p);

/* Whether other workers can run the type's input function, which then needs no catalog. */
bool copy_parallel_parses(const struct type *t);

/* Whether to add more lines before the next one is taken. */
bool   copy_parallel_wants_lines(const struct copy_parallel *p);
/* Queue a copy of the line. False: it is too long. */
bool   copy_parallel_add(struct copy_parallel *p, slice line, uint64_t number);
/* The lines that are queued and not yet taken. */
size_t copy_parallel_count(const struct copy_parallel *p);

/* Valid until the next call of copy_parallel_take(). */
struct parsed_line {
    slice        text;
    uint64_t     number;
    /* By column; NULL: the line is not parsed. A column for which copy_parallel_parses() is false
     * has the text of its field. */
    const datum *values;
    const bool  *nulls;
};

/* Take the oldest line, which must exist. */
void MAY_YIELD copy_parallel_take(struct copy_parallel *p, struct parsed_line *out);

#endif
