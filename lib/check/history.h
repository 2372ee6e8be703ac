/* lib/check/history.h: what clients did to a database and what it answered, as an event a line
 * (docs/formats.md, "History"). Jepsen's histories have the same events, written in EDN.
 *
 * Events stand in the order in which they happened: an operation that completed on a line was over
 * before one that begins on a later line. Times are for readers only. */
#ifndef LINERA_CHECK_HISTORY_H
#define LINERA_CHECK_HISTORY_H

#include "check/value.h"

enum history_outcome {
    HISTORY_OK,
    HISTORY_FAILED, /* certainly without effect */
    HISTORY_UNKNOWN /* perhaps with one, then or later */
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
    const struct value  *value; /* as completed; `asked` when the completion says nothing */
};

struct history {
    struct arena       *arena;
    struct history_op  *ops; /* in the order in which they began */
    size_t              count;
    size_t              by_outcome[3];
    size_t              faults; /* events of the nemesis, but for those that heal */
    const struct value *about;  /* what the workload says of itself, a map; NULL: nothing */
};

/* Whether a text is JSON or EDN, by how its first map begins. */
enum value_syntax history_syntax(slice text);

/* Read a whole history; `text` must outlive it. INVALID_TEXT names the line that is none. */
status history_read(slice text, struct history **out) MUST_CHECK;
void   history_free(struct history *h); /* Accepts NULL. */

/* The same events in the other syntax, appended to `out`: keywords where Jepsen has them. */
status history_convert(slice text, enum value_syntax to, struct buf *out) MUST_CHECK;

/* Shorter than its JSON, for people: "r 3 [1,2], append 4 7". */
void history_put_value(struct buf *out, const struct value *v);

#endif
