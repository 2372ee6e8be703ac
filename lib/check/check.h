/* lib/check/check.h: checks a history of client operations for consistency violations, like
 * Jepsen's checkers. A *model* defines what the operations mean:
 *
 *     append      transactions that append to lists and read them: serializability, by cycles
 *     register    reads, writes and compare-and-set of single values: linearizability
 *     bank        transfers: the total is constant, no account is overdrawn, no transfer is lost
 *     set         adds and reads: no added element is lost, or missing for a while
 *     long-fork   single writes, and reads of groups: all readers see the same order
 *     write-skew  mutually exclusive inserts: at most one per key succeeds
 *     monotonic   counters: they only grow, by one per increment
 *     locks       advisory locks: never two holders, and each sees its predecessor's writes
 *     notify      notifications: none lost, none duplicated, all in commit order
 *     ledger      historical reads: each shows what was committed up to its timestamp
 *     routines    functions, triggers and procedures: each effect once, no call of a replaced body
 *     sums        like bank, but read by distributed queries
 *     owners      like append, but in a family of indexes
 *
 * man/linera-chaos.1 lists the operations of each model. */
#ifndef LINERA_CHECK_CHECK_H
#define LINERA_CHECK_CHECK_H

#include "check/elle.h"
#include "check/history.h"

#define CHECK_MODELS                                                                               \
    "append|register|bank|set|long-fork|write-skew|monotonic|locks|notify|ledger|routines|sums|"   \
    "owners"

/* One violation. */
struct check_finding {
    const char     *anomaly;   /* "G-single read skew" */
    bool            forbidden; /* at the checked isolation level */
    const char     *text;      /* one line, where "T5" is the history's operation 5 */
    const uint32_t *ops;       /* the operations involved; for a cycle, in its order */
    size_t          op_count;
};

struct check_options {
    const char     *model; /* NULL: as the history declares, or inferred from it */
    enum elle_level level; /* for append, long-fork and monotonic */
    enum elle_time  time;  /* likewise */
    int64_t total; /* for bank; CHECK_UNKNOWN: as the history declares, or from its first read */
};

#define CHECK_UNKNOWN INT64_MIN

struct check {
    struct arena         *arena;
    const struct history *history;
    struct check_options  options;
    const char           *model;
    struct check_finding *findings;
    size_t                count, capacity;
    size_t                forbidden; /* the number of forbidden findings */
    const char           *note;      /* additional information, or NULL */
    const char           *undecided; /* why a part of the history was not checked; or NULL */
};

/* The isolation level that the history declares; serializable by default. */
enum elle_level check_level_of(const struct history *h);

/* Check a history, which must outlive *out. INVALID_TEXT: the model does not know an operation; the
 * message has its line. INVALID_PARAMETER_VALUE: the model cannot be determined. */
status check_history(const struct history *h, const struct check_options *options,
                     struct check **out) MUST_CHECK;
void   check_free(struct check *c); /* Accepts NULL. */

/* Append a description such as "T5 process 3, lines 10-12, ok: append 3 1", without a newline. */
void check_put_op(struct buf *out, const struct history *h, uint32_t op);

#endif
