/* lib/txn/adaptive.h: adaptive locks, which turn frequent serialization failures into waits
 * (docs/design/06-transactions.md).
 *
 * Of two concurrent read-modify-write transactions on the same data, one fails. A node records
 * which reads often lose such conflicts (contention/statistics.h) and makes them queue: the read
 * first takes a guard lock, and then advances its snapshot to the present. A guard is a lock on
 * a key that no row has, so only other guards wait for it, and only briefly. Correctness never
 * depends on a guard: the commit validates its reads as usual. */
#ifndef LINERA_TXN_ADAPTIVE_H
#define LINERA_TXN_ADAPTIVE_H

#include "txn/txn.h"

enum { TRACE_READS_MAX = 32, TRACE_TABLES_MAX = 16 };

enum guard_level {
    GUARD_NONE,
    GUARD_KEYS,  /* one guard for each row or gap */
    GUARD_TABLE, /* key guards did not help: guard the table first; inserts wait too */
};

/* The reads and writes of a transaction block so far. The caller owns it, because it must outlive a
 * failed commit. The fields are private to adaptive.c. */
struct txn_trace {
    uint64_t txn_id;
    uint64_t shape; /* a hash of all reads so far, without their values */
    size_t   read_count, written_count;
    struct traced_read {
        uint64_t         shape;
        uint32_t         table;
        enum guard_level level;
    } reads[TRACE_READS_MAX];
    uint32_t written[TRACE_TABLES_MAX];
};

/* Record the transaction's statements in `trace` from now on, and guard the reads that have lost
 * conflicts before. NULL stops recording. A trace that belongs to another transaction is reset. */
void txn_set_trace(struct txn *t, struct txn_trace *trace);
/* Call when the client of the traced transaction receives a serialization failure. */
void txn_system_note_conflict(struct txn_system *s, const struct txn_trace *trace);

/* On the store thread: load the stored guard levels, and store this node's changes from now on. If
 * their range is unavailable, the load continues in the background. */
status MAY_YIELD txn_system_keep_contention(struct txn_system *s) MUST_CHECK;

/* The running statement will write to `table`. */
void txn_note_target(struct txn *t, uint32_t table);
/* The transaction has a statement that must not wait: it takes no more guards. */
void txn_disable_guards(struct txn *t);

struct txn_guarding {
    enum guard_level level;
    uint64_t         shape; /* identifies the read; 0: a writer, which only yields to readers */
};

/* The running statement will read `table`. `access` distinguishes different reads of one table. */
struct txn_guarding txn_note_read(struct txn *t, uint32_t table, uint64_t access);
/* The same for a read that locks a single row. It already queues on that lock, so it collects no
 * statistics and only yields to the guarded readers of the table. */
struct txn_guarding txn_note_locked_row(struct txn *t, uint32_t table);
/* Call before that read, unless its level is GUARD_NONE: queue for the keys that begin with
 * `prefix`. `table_prefix` is the same for all reads of the table. After a long wait the read
 * continues without its guard. SERIALIZATION: the transaction can no longer commit. */
status MAY_YIELD    txn_guard(struct txn *t, const struct txn_guarding *g, slice table_prefix,
                              slice prefix) MUST_CHECK;

#endif
