/* lib/check/check.h: does a history keep what was promised? A model says what its operations mean:
 *
 *   append      transactions that append to lists and read them: serializability, by its cycles
 *   register    reads, writes and compare-and-set of single values: linearizability
 *   bank        transfers: the total stays, no account is overdrawn, no transfer is lost
 *   set         adds and reads: nothing that was added is lost, or missing for a while
 *   long-fork   single writes and reads of groups: all see them in one order
 *   write-skew  inserts that exclude each other: at most one of a key succeeds
 *   monotonic   counters: they only grow, by one for each increment
 *   locks       advisory locks: never two holders, and the next one sees what the last has written
 *   notify      notifications: none lost, none twice, all in the order of their commits
 *   ledger      reads of the past: each shows what was committed until its time
 *   routines    functions, triggers and procedures: each effect once, and no call of a replaced body
 *   sums        as bank, read by distributed queries
 *
 * docs/formats.md has the operations of each. */
#ifndef LINERA_CHECK_CHECK_H
#define LINERA_CHECK_CHECK_H

#include "check/elle.h"
#include "check/history.h"

#define CHECK_MODELS                                                                               \
    "append|register|bank|set|long-fork|write-skew|monotonic|locks|notify|ledger|routines|sums"

/* One violation. */
struct check_finding {
    const char     *anomaly;   /* "G-single read skew" */
    bool            forbidden; /* at the level that was promised */
    const char     *text;      /* one line, where "T5" is the history's operation 5 */
    const uint32_t *ops;       /* whom it is about; of a cycle in its order */
    size_t          op_count;
};

struct check_options {
    const char     *model; /* NULL: what the history says or looks like */
    enum elle_level level; /* of append, long-fork and monotonic */
    enum elle_time  time;  /* of the same */
    int64_t total; /* of the bank; CHECK_UNKNOWN: what the history says, or its first read */
};

#define CHECK_UNKNOWN INT64_MIN

struct check {
    struct arena         *arena;
    const struct history *history;
    struct check_options  options;
    const char           *model;
    struct check_finding *findings;
    size_t                count, capacity;
    size_t                forbidden; /* findings that are */
    const char           *note;      /* something else worth knowing; NULL: nothing */
    const char           *undecided; /* why a part of the history was not judged; NULL: all was */
};

/* The level that the history says it was made at; serializable when it does not. */
enum elle_level check_level_of(const struct history *h);

/* Judge a history, which must outlive *out. INVALID_TEXT: it has operations that the model does not
 * know, with the line; INVALID_PARAMETER_VALUE: there is no telling which model it is. */
status check_history(const struct history *h, const struct check_options *options,
                     struct check **out) MUST_CHECK;
void   check_free(struct check *c); /* Accepts NULL. */

/* "T5  process 3, lines 10-12, ok: append 3 1", without an end of line. */
void check_put_op(struct buf *out, const struct history *h, uint32_t op);

#endif
