/* lib/txn/adaptive.h: adaptive locks (docs/design/06-transactions.md).
 *
 * A transaction that reads, computes and writes back loses when another does the same. A node learns
 * which reads lose, and makes them queue: each takes a guard first, and then moves its snapshot to
 * the present. A guard is a lock on a key that no row has, so only other guards wait for it, and
 * not for long. No result rests on a guard: the commit proves its reads as ever. */
#ifndef LINERA_TXN_ADAPTIVE_H
#define LINERA_TXN_ADAPTIVE_H

#include "txn/txn.h"

enum { TRACE_READS_MAX = 32, TRACE_TABLES_MAX = 16 };

enum guard_level {
    GUARD_NONE,
    GUARD_KEYS,  /* one guard for each row or gap */
    GUARD_TABLE, /* those have not helped: one for the table comes first; inserts wait too */
};

/* What a transaction block has done so far. The caller owns it, because it outlives a commit that
 * fails. The fields are this file's. */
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

/* Record the transaction's statements in `trace` from now on, and guard those that have lost before.
 * NULL: stop that. A trace of another transaction begins anew. */
void txn_follow(struct txn *t, struct txn_trace *trace);
/* The client of the traced transaction is told of a lost conflict. */
void txn_system_learn(struct txn_system *s, const struct txn_trace *trace);

/* The running statement will write to `table`. */
void txn_note_target(struct txn *t, uint32_t table);
/* The transaction has a statement that must not wait: it takes no more guards. */
void txn_shun_guards(struct txn *t);

struct txn_guarding {
    enum guard_level level;
    uint64_t         shape; /* of the lesson; 0: a writer, which only gives way to the readers */
};

/* The running statement will read `table`. `access` tells reads of one table apart. */
struct txn_guarding txn_note_read(struct txn *t, uint32_t table, uint64_t access);
/* The same for a read that locks the one row that it names. That lock is its queue, so it learns
 * nothing, and only gives way to the readers of the table. */
struct txn_guarding txn_note_locked_row(struct txn *t, uint32_t table);
/* Before that read, unless its level is GUARD_NONE: queue for the keys that begin with `prefix`.
 * `table_prefix` is the same for all reads of the table. After a long wait the read goes on without
 * its guard. SERIALIZATION: the transaction can no longer win. */
status MAY_YIELD    txn_guard(struct txn *t, const struct txn_guarding *g, slice table_prefix,
                              slice prefix) MUST_CHECK;

#endif
