/* lib/sql/exec/pieces/lookup.h: answers probes from the entries of an index. Only the columns that the
 * join needs are in the answer. */
#ifndef LINERA_SQL_EXEC_PIECES_LOOKUP_H
#define LINERA_SQL_EXEC_PIECES_LOOKUP_H

#include "sql/exec/pieces/probe.h"

struct deputy;

struct lookups {
    const struct probe_target *target; /* has a table */
    slice                      keys;   /* probe.h */
    slice                      from;   /* of the only key */
};

/* The keys that a probe reads, in `a`. */
struct kv_span lookup_span(const struct probe_target *t, slice key, struct arena *a);

/* Append the answers to *found. Its account pays, and `c` gives turns. PROTOCOL_VIOLATION: the keys are
 * malformed. The first reads through c->txn. After the second, ask deputy_uncertain_ts(). */
status MAY_YIELD lookups_read(struct sql_context *c, const struct lookups *q, struct buf *found)
    MUST_CHECK;
status MAY_YIELD lookups_read_as_deputy(struct sql_context *c, struct deputy *d,
                                        const struct lookups *q, struct buf *found) MUST_CHECK;

#endif
