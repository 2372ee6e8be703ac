/* lib/txn/contention/statistics.h: contention statistics: which reads lose conflicts, and so need
 * guard locks (adaptive.h). These are hints, kept in fixed-size hash tables. A zeroed struct is
 * empty.
 *
 * Each thread has its own statistics, and reports to the others in *updates*. An update lists lost
 * conflicts and *decisions*. A decision sets the level of a shape, and the latest one wins, so
 * decisions may arrive in any order and any number of times. */
#ifndef LINERA_TXN_CONTENTION_STATISTICS_H
#define LINERA_TXN_CONTENTION_STATISTICS_H

#include "base/buf.h"
#include "txn/adaptive.h"

/* An entry may be in any of CONTENTION_WAYS consecutive slots. */
enum { CONTENTION_ENTRIES_MAX = 1024, DISPUTED_MAX = 256, CONTENTION_WAYS = 4 };

struct contention {
    struct contention_entry {
        uint64_t         shape;
        uint32_t         table;
        enum guard_level level;
        int32_t          debt; /* rises with each conflict, falls with each run; negative: credit */
        uint8_t          trials;      /* of a lower level, since one last succeeded */
        bool             is_on_trial; /* the level was lowered, and has not proved sufficient yet */
        uint64_t         runs;        /* on this thread, since its last conflict */
        uint64_t         decided_us;  /* wall clock of the last decision */
        uint64_t         yield_until_us, paused_until_us;
        uint64_t         cost; /* of the level on this thread, in runs */
        struct {
            uint64_t until_us; /* then the level is reviewed */
            uint32_t runs, waits, timeouts;
        } period;
    } of_reads[CONTENTION_ENTRIES_MAX];
    struct disputed {
        uint32_t table;
        uint64_t keys_until_us, table_until_us; /* until then writers yield at that level */
    } disputed[DISPUTED_MAX];
};

/* Count a run of the read, and return its guard level. May append a decision to `update`. */
enum guard_level contention_count_run(struct contention *l, struct env *env, uint64_t shape,
                                      struct buf *update);
/* Count a conflict lost on this thread, and append it to `update`, with any decision. */
void contention_count_loss(struct contention *l, struct env *env, const struct traced_read *read,
                           struct buf *update);
/* The read got its guard after a wait. */
void contention_count_wait(struct contention *l, uint64_t shape);
/* The read timed out waiting for its guard: leave it unguarded for a while. */
void contention_count_timeout(struct contention *l, struct env *env, uint64_t shape);
/* The highest level among the reads of the table that are in use. */
enum guard_level contention_table_level(struct contention *l, struct env *env, uint32_t table);

/* Apply an update from another thread or node. Ignores malformed input. */
void contention_merge(struct contention *l, struct env *env, slice update);
/* Append a decision for each guarded shape. */
void contention_put_levels(const struct contention *l, struct buf *update);
/* Append the decisions of `update` to `out`. */
void contention_copy_decisions(slice update, struct buf *out);

#endif
