/* lib/check/history.h: parses a history in Jepsen's sense: a log of what clients did to a database
 * and what it returned, with one event per line (man/linera-chaos.1, "Workload histories").
 * Jepsen's histories have the same events, written in EDN.
 *
 * Events are in the order in which they happened: an operation that completes on one line finished
 * before any that begins on a later line. Timestamps are only informational. */
#ifndef LINERA_CHECK_HISTORY_H
#define LINERA_CHECK_HISTORY_H

#include "check/value.h"

enum history_outcome {
    HISTORY_OK,
    HISTORY_FAILED, /* certainly without effect */
    HISTORY_UNKNOWN /* may take effect, then or later */
};

#define HISTORY_OPEN UINT32_MAX

/* An operation: its invocation and, if there was one, its completion. */
struct history_op {
    int64_t              process;
    enum history_outcome outcome;
    uint32_t             invoked, completed; /* positions among the events; HISTORY_OPEN: never */
    uint32_t             lines[2];           /* of the two events, from 1; the second may be 0 */
    uint64_t             invoked_ns;
    slice                name;  /* "read", "txn" ... */
    const struct value  *asked; /* never NULL */
    const struct value  *value; /* at completion; `asked` if the completion has no value */
};

struct history {
    struct arena       *arena;
    struct history_op  *ops; /* in the order in which they began */
    size_t              count;
    size_t              by_outcome[3];
    size_t              faults; /* nemesis events, excluding those that heal */
    const struct value *about;  /* the workload's description, a map; or NULL */
};

/* Whether a text is JSON or EDN, by how its first map begins. */
enum value_syntax history_syntax(slice text);

/* Read a whole history; `text` must outlive it. INVALID_TEXT names the invalid line. */
status history_read(slice text, struct history **out) MUST_CHECK;
void   history_free(struct history *h); /* Accepts NULL. */

/* Append the same events in the other syntax to `out`, with keywords where Jepsen uses them. */
status history_convert(slice text, enum value_syntax to, struct buf *out) MUST_CHECK;

/* Print a value more compactly than JSON: "r 3 [1,2], append 4 7". */
void history_put_value(struct buf *out, const struct value *v);

#endif
