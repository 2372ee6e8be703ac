/* lib/txn/txn.h: the transaction coordinator: begin, read, write, savepoints and commit over the
 * ordered key space. It runs on the gateway, the node that the client is connected to, and reaches
 * the leaseholder of each key through kv/kv.h. Like CockroachDB, it uses MVCC with hybrid logical
 * clocks, a timestamp cache and read refreshes. Unlike CockroachDB, it stores no write intents:
 * writes stay in a buffer until the commit.
 *
 * The isolation levels are SERIALIZABLE, SNAPSHOT (PostgreSQL's REPEATABLE READ) and READ
 * COMMITTED.
 *
 * A point read, txn_get(). SQL calls it from read_point() in sql/exec/scan/scan.c:
 * 1. The first read takes the read timestamp (the snapshot) from the node's clock. Any REPEATABLE
 *    READ block, and a read-only SERIALIZABLE block, takes it earlier, after it has polled the
 *    clocks of all nodes (enum txn_certainty).
 * 2. If an earlier statement of the transaction wrote the key, the write buffer has the answer.
 * 3. Otherwise the leaseholder records the read in its timestamp cache, so that no later write can
 *    commit at or below it. It waits for in-flight commits of the key, but never for locks, and
 *    returns the newest version at or below the *uncertainty limit*, which is at most twice the
 *    maximum clock offset above the read timestamp. kv/kv.h says when a follower serves the read
 *    instead.
 * 4. A version above the read timestamp is uncertain: clocks differ, so it may have committed
 *    before the transaction began. The transaction then refreshes, that is, it verifies that its
 *    earlier reads are unchanged up to that version, advances its read timestamp, and reads again.
 *    If the refresh fails, the error is SERIALIZATION.
 * 5. If the key has no version, the transaction confirms its locks, because a range deletion leaves
 *    no versions. That can wait, or fail with SERIALIZATION.
 * 6. If a later refresh may need it, the key is added to the read set (readset.h).
 *
 * A write, txn_put(), locks the key at its leaseholder and adds the value to the buffer (buffer.h).
 * Other transactions see nothing of it before the commit.
 *
 * A commit, txn_commit(), passes the buffer and the read set to kv_commit():
 * 1. The leaseholder latches the written keys.
 * 2. It chooses the commit timestamp: at least the read timestamp, and above all reads of these
 *    keys by other transactions.
 * 3. It confirms that the locks are still held. At SERIALIZABLE, if the commit timestamp is above
 *    the read timestamp, it also refreshes the reads.
 * 4. It replicates all writes as one Raft command (range/replicator.h). The commit returns when the
 *    command is durable on a quorum and applied.
 *
 * Writes to several ranges use a parallel commit (kv/gateway/kv_parallel.h), or in the cases listed
 * there two-phase commit (kv/gateway/kv_commit.c). A transaction without writes only confirms its
 * locks.
 *
 * A scan, txn_scan_open(), fetches stored rows in batches and merges them with the buffer. A
 * distributed scan reads at the leaseholders instead: see delegate.h.
 *
 * Statements: txn_step() begins one. A statement sees the writes of earlier statements, but never
 * its own (the Halloween problem). txn_insert() and locking reads report when they find a key that
 * the same statement has written.
 *
 * Locks move with the lease of their keys. A transaction loses them if its node does not respond in
 * time. Its next statement and its commit then fail with SERIALIZATION, even if it has only read.
 * It commits only if no other transaction can have held a conflicting lock in the meantime.
 *
 * Every call may return SERIALIZATION (40001), DEADLOCK (40P01), LOCK_NOT_AVAILABLE (55P03; NOWAIT
 * and lock timeouts), CANCELLED (fiber_cancel()), OUT_OF_MEMORY (the account in the options),
 * IO_ERROR and CORRUPT (the store). After any of them the caller must roll back, fully or to a
 * savepoint. Without a savepoint, SERIALIZATION and DEADLOCK release the locks immediately, and
 * only txn_rollback() is allowed. A key above TXN_KEY_SIZE_MAX bytes or a value above
 * TXN_VALUE_SIZE_MAX fails with LIMIT_EXCEEDED.
 *
 * A transaction belongs to one worker thread, and one fiber at a time may use it. */
#ifndef LINERA_TXN_TXN_H
#define LINERA_TXN_TXN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/compiler.h"
#include "base/slice.h"
#include "base/status.h"
#include "hlc/hlc.h"
#include "kv/lock/lock.h"

struct env;
struct kv;
struct txn;
struct txn_cursor;
struct txn_system;

enum { TXN_KEY_SIZE_MAX = 8192, TXN_VALUE_SIZE_MAX = 64 << 20 };
enum { TXN_NO_WAIT_US = 1 }; /* as a lock time-out: LOCK_WAIT acts as LOCK_NOWAIT */

/* ---- per-node state ---- */

/* Create the state that all transactions of a node share. `kv` and `clock` are borrowed. Small
 * objects are pooled, so a short transaction allocates nothing. */
status txn_system_new(struct env *env, struct hlc *clock, struct kv *kv, struct txn_system **out)
    MUST_CHECK;
/* All transactions must have been freed. Accepts NULL. */
void       txn_system_free(struct txn_system *s);
struct kv *txn_system_kv(const struct txn_system *s);

/* Limit the bytes of writes that a transaction keeps in memory; 0 (the default): no limit. The
 * excess spills to disk if the store can spill (spill.c). */
void txn_system_set_buffer_size(struct txn_system *s, size_t size);

/* Call `fn` for keys of KEY_SPACE_SYSTEM that others write: see kv_on_system_write(). */
void txn_system_on_system_write(struct txn_system *s, void (*fn)(void *ctx, slice key), void *ctx);

/* Allocate a transaction id for a lock owner that is not a transaction. */
uint64_t txn_system_next_id(struct txn_system *s);

/* No two members of a cluster have ids that are equal modulo this. */
enum { XID_SLOTS = 4096 };
/* An id to show to clients. It is unique in the cluster, and above the ids that any node has issued
 * more than the clock offset earlier. Its low 32 bits are at least 3. */
uint64_t txn_system_next_xid(struct txn_system *s);
/* No id that is issued at that time or later is below this. */
uint64_t xid_floor_at(uint64_t wall_us);

/* Counters since startup. */
struct txn_stats {
    uint64_t begun, committed, rolled_back;
    uint64_t active;           /* currently open */
    uint64_t serialization;    /* errors with SQLSTATE 40001 */
    uint64_t deadlocks;        /* errors with SQLSTATE 40P01 */
    uint64_t refreshes;        /* successful read refreshes */
    uint64_t refresh_failures; /* refreshes that found a changed read */
    uint64_t commit_pushes;    /* commit timestamps pushed above reads of others */
    uint64_t lock_waits;
    uint64_t guard_waits, guard_timeouts; /* adaptive.h */
};
void txn_system_stats(const struct txn_system *s, struct txn_stats *out);

/* The locks of all transactions: see lock_table_list(). */
struct lock_info *txn_system_locks(const struct txn_system *s, struct arena *a, size_t *count);
/* Estimate the size in bytes of the live keys in the span. */
status MAY_YIELD  txn_system_span_size(struct txn_system *s, slice start, slice end, uint64_t *size)
    MUST_CHECK;

/* Non-transactional counters, for sequences. Add `delta` to the int64 at `key` (absent: 0), store
 * the sum durably and return it. No rollback undoes this. NUMERIC_OUT_OF_RANGE: nothing was
 * changed. */
status MAY_YIELD txn_system_increment(struct txn_system *s, slice key, int64_t delta, int64_t *out)
    MUST_CHECK;
/* Store `value` as the counter (setval, ALTER SEQUENCE RESTART). */
status MAY_YIELD txn_system_counter_set(struct txn_system *s, slice key, int64_t value) MUST_CHECK;
/* The counter's value; *found is false when it was never stored. */
status MAY_YIELD txn_system_counter_get(struct txn_system *s, slice key, int64_t *value,
                                        bool *found) MUST_CHECK;

/* ---- a transaction ---- */

enum txn_isolation { TXN_SERIALIZABLE, TXN_SNAPSHOT, TXN_READ_COMMITTED };

/* Zero values select the defaults. */
struct txn_options {
    enum txn_isolation  isolation;
    bool                read_only;       /* writes fail with READ_ONLY_TRANSACTION (25006) */
    uint64_t            lock_timeout_us; /* limit for one lock wait; 0: none */
    uint32_t            process_id;      /* identifies it in deadlock reports; 0: use its id */
    hlc_ts              as_of;           /* read-only at this historical time; 0: now */
    struct mem_account *account;         /* charged for the write buffer; may be NULL */
};

/* Begin a transaction. `options` may be NULL. The first operation takes the read timestamp, not
 * this call. On success the caller owns *out, ends it with txn_commit() or txn_rollback(), and
 * frees it with txn_free(). */
status txn_begin(struct txn_system *s, const struct txn_options *options, struct txn **out)
    MUST_CHECK;

/* Use the snapshot of `other`, which is still open. `t` must not have read or written yet. */
void txn_read_as(struct txn *t, struct txn *other);
/* Others read at the same snapshot. Where it would advance, the transaction fails with
 * SERIALIZATION instead. READ COMMITTED and SERIALIZABLE READ WRITE are exempt. */
void txn_share_snapshot(struct txn *t);

/* Settings that PostgreSQL allows to change inside a transaction. Changing the isolation level
 * after a read or write fails with ACTIVE_TRANSACTION (25001). */
status txn_set_isolation(struct txn *t, enum txn_isolation isolation) MUST_CHECK;
/* Restore the read-only flag, for ROLLBACK TO. Allowed at any time. */
void   txn_restore_read_only(struct txn *t, bool read_only);
void   txn_set_lock_timeout(struct txn *t, uint64_t timeout_us);

enum txn_isolation txn_isolation(const struct txn *t);
bool               txn_is_read_only(const struct txn *t);
uint64_t           txn_lock_timeout(const struct txn *t);
uint64_t           txn_id(const struct txn *t);  /* unique in the cluster, never 0 */
uint64_t           txn_xid(const struct txn *t); /* 0 before txn_set_xid() */
void               txn_set_xid(struct txn *t, uint64_t xid);
/* The snapshot of the running statement; takes one if none was taken yet. */
hlc_ts             txn_read_ts(struct txn *t);
/* Whether a snapshot has been taken, and is older than `ts`. */
bool               txn_reads_before(const struct txn *t, hlc_ts ts);
/* The commit timestamp, or an upper bound on it if the commit's response was lost. 0 unless the
 * transaction committed with writes. */
hlc_ts             txn_commit_ts(const struct txn *t);
/* Whether another transaction waits for a lock that this one holds on this node. */
bool               txn_blocks_others(const struct txn *t);
/* Whether anything was written (and not rolled back to a savepoint). */
bool               txn_has_writes(const struct txn *t);

/* Begin the next statement or command. It sees all writes so far, and at READ COMMITTED it takes a
 * new snapshot. Open cursors keep the view that they had when they were opened. */
void txn_step(struct txn *t);
/* As txn_step(), but keep the snapshot. For later phases of one statement: foreign-key checks, or
 * the main query after a data-modifying WITH. */
void txn_step_within_statement(struct txn *t);
/* How txn_begin_queries() handles clock uncertainty. An uncertain snapshot advances when a read
 * finds a slightly newer version, and fails with SERIALIZATION if earlier reads have changed. A
 * certain snapshot has no uncertainty interval. certainty_of() in sql/session/transaction.c chooses
 * the value. */
enum txn_certainty {
    TXN_UNCERTAIN,   /* the first read takes an uncertain snapshot */
    TXN_ASK_CLOCKS,  /* query the clocks of all nodes; uncertain if one is silent */
    TXN_ASK_OR_WAIT, /* the same, but if one is silent, wait out the uncertainty */
};
void             txn_set_certainty(struct txn *t, enum txn_certainty certainty);
/* A hint that saves a message: the next snapshot will probably serve only one statement. */
void             txn_set_brief(struct txn *t, bool is_brief);
/* Call before the first query. Does nothing if there is a snapshot already. Accepts NULL. */
status MAY_YIELD txn_begin_queries(struct txn *t) MUST_CHECK;

/* Fail with SERIALIZATION if the transaction has lost a lock. The first read, lock or write after
 * txn_step() does this automatically; call it for a statement that may have none. */
status MAY_YIELD txn_confirm_locks(struct txn *t) MUST_CHECK;
/* Return `st`, the result of work in the transaction, after checking it. An error about rows or the
 * schema is valid only if the locks were held while these were read. If a lock was lost, the result
 * is the SERIALIZATION error for that instead. `t` may be NULL. */
status MAY_YIELD txn_confirm_error(struct txn *t, status st) MUST_CHECK;
/* Whether `st` (borrowed) reports a lost lock. A client that was told that it holds the lock must
 * receive this error: an automatic retry would hide that the lock had lapsed. */
bool             txn_is_lock_loss(status st);

/* ---- reads ---- */

/* Point read of `key`. *value is a copy in `a`; it is unchanged if *found is false. */
status MAY_YIELD txn_get(struct txn *t, slice key, struct arena *a, slice *value, bool *found)
    MUST_CHECK;

/* Make reads of [start, end) see everything that has committed there. For a caller that has locked
 * writers out of the span and builds something from its rows. Advances the snapshot if necessary.
 * SERIALIZATION: that was necessary, and earlier reads have changed. */
status MAY_YIELD txn_catch_up(struct txn *t, slice start, slice end) MUST_CHECK;

/* Between statements: advance the snapshot to now, unless it is shared or a read has changed.
 * After an advance, reads see every commit that was acknowledged before the call. */
status MAY_YIELD txn_try_catch_up(struct txn *t) MUST_CHECK;

/* The result of a locking read, which locks first and then reads. enum lock_strength and enum
 * lock_wait are in kv/lock/lock.h. */
struct txn_row {
    bool   found;
    slice  value;   /* if found: a copy in the caller's arena */
    hlc_ts version; /* of `value`: see txn_get_covered() */
    /* LOCK_SKIP, and another transaction holds the lock: nothing was locked or read. */
    bool   skipped;
    /* READ COMMITTED: the row is newer than the statement's snapshot, so the statement must
     * evaluate its conditions again, like PostgreSQL's EvalPlanQual. In that case SNAPSHOT fails
     * with 40001, and SERIALIZABLE advances its snapshot if its reads are unchanged. */
    bool   changed;
    /* SNAPSHOT: not found, because every value of the key is newer than the snapshot. `value` is
     * then the newest one, or empty if the key has been deleted again. */
    bool   is_unseen;
    /* The running statement itself has written the key; `found` and `value` are what it wrote. */
    bool   own_command;
    /* With own_command: the writer was a nested statement, in a function or trigger (nest.h). */
    bool   by_nested;
    /* A statement that is later than the view of txn_use_view() has written the key. */
    bool   is_after_view;
};
status MAY_YIELD txn_get_for(struct txn *t, slice key, enum lock_strength strength,
                             enum lock_wait wait, struct arena *a, struct txn_row *out) MUST_CHECK;
/* txn_get() for a key whose row the caller will then lock with txn_lock_key(). Only the absence of
 * the row enters the read set. */
status MAY_YIELD txn_find_key(struct txn *t, slice key, struct arena *a, bool *found) MUST_CHECK;
/* txn_get_for() with LOCK_KEY_SHARE, for a caller that has just found the row and only needs it to
 * exist. All levels report a newer version as `changed`; SERIALIZABLE does so only if it belongs to
 * the same row. The key does not enter the read set, so a transaction that deletes the row must
 * check all committed data, not just its snapshot. */
status MAY_YIELD txn_lock_key(struct txn *t, slice key, struct arena *a, struct txn_row *out)
    MUST_CHECK;

/* Whether the transaction is so large that it locks whole spans, including the rows between those
 * that it changes. */
bool             txn_locks_spans(const struct txn *t);
/* Such a transaction is about to lock rows that it has already read (row_move.h) in [first, last],
 * keys of one index. If no other transaction has locked or changed anything there, one span lock
 * and one refresh cover all of them. */
status MAY_YIELD txn_lock_seen_span(struct txn *t, slice first, slice last) MUST_CHECK;
/* Only the lock of such a span. It is not granted if another transaction may have a lock there. */
status MAY_YIELD txn_try_lock_span(struct txn *t, slice first, slice last, bool *is_granted)
    MUST_CHECK;

/* For a lock that may turn out to be unnecessary: txn_unlock_since() releases all locks taken after
 * the mark. No write or savepoint may come between the two calls. Reads stay in the read set. */
uint32_t       txn_lock_mark(struct txn *t);
void MAY_YIELD txn_unlock_since(struct txn *t, uint32_t mark);
/* Changes whenever the transaction releases locks. */
uint32_t       txn_unlock_epoch(const struct txn *t);

/* Lock any key without reading it. Descriptor locks and advisory locks are built on this. *skipped
 * reports that the lock was not granted; it may be NULL unless `wait` is LOCK_SKIP. The lock is
 * held until the transaction ends or rolls back to an earlier savepoint. */
status MAY_YIELD txn_lock(struct txn *t, slice key, enum lock_strength strength,
                          enum lock_wait wait, bool *skipped) MUST_CHECK;

/* The result of txn_lock_read(), which locks as txn_lock() does and returns the newest committed
 * value, regardless of the snapshot. It ignores own writes and does not add to the read set. */
struct txn_stored {
    bool   skipped;
    bool   found;
    hlc_ts ts;    /* of the newest version, even a tombstone; 0: no version */
    slice  value; /* if found: a copy in `a` */
};
status MAY_YIELD txn_lock_read(struct txn *t, slice key, enum lock_strength strength,
                               enum lock_wait wait, struct arena *a, struct txn_stored *out)
    MUST_CHECK;

/* A timestamp shared by current scans (txn_scan.is_current) that must be consistent with each
 * other. Zero before the first scan. Clock uncertainty may advance it and set has_moved: the rows
 * returned until then were read at an earlier time. */
struct txn_scan_time {
    hlc_ts ts, limit;
    bool   has_moved;
};

/* The keys of [start, end), in order or in reverse. `end` empty: to the end of the key space. */
struct txn_scan {
    slice                 start, end; /* copied */
    bool                  reverse;
    uint64_t              limit_hint; /* expected row count; 0: all. Never truncates the result. */
    enum lock_strength    lock; /* LOCK_NONE for a plain scan; else each row is locked, then read */
    enum lock_wait        wait; /* LOCK_SKIP omits rows that others have locked */
    /* A current scan ignores the snapshot. It returns all data committed so far and all own writes,
     * including those of the running statement. For a caller whose lock prevents others from adding
     * the rows that it looks for. It does not add to the read set, but the transaction commits
     * above its timestamp. The transaction must not write while it is open. */
    bool                  is_current;
    struct txn_scan_time *scan_time; /* with is_current, or NULL; outlives the cursor */
    bool                  only_own;  /* only the transaction's own writes; nothing is read */
};

/* Open a cursor; on success the caller owns *out. For as long as it is open, it sees the state
 * before the running statement, whatever the transaction writes meanwhile. Close it before the
 * transaction ends. */
status MAY_YIELD txn_scan_open(struct txn *t, const struct txn_scan *scan, struct txn_cursor **out)
    MUST_CHECK;
/* The next row; STATUS_NO_DATA after the last. The slices are valid until the next call. */
status MAY_YIELD txn_cursor_next(struct txn_cursor *c, slice *key, slice *value) MUST_CHECK;
/* Whether the last returned row, and the rows of the next *count calls, all stay valid until the
 * call after those. The transaction must not write in between. */
bool             txn_cursor_keeps_rows(const struct txn_cursor *c, size_t *count);
/* txn_row.changed for the row that a locking cursor returned last. */
bool             txn_cursor_row_changed(const struct txn_cursor *c);
void             txn_cursor_close(struct txn_cursor *c); /* Accepts NULL. */

/* Save the view of the running statement: its snapshot and the own writes that it sees. For a
 * statement that continues after later ones have run, such as an SQL cursor. *out is a cursor
 * without rows, which the caller owns. */
status MAY_YIELD txn_keep_view(struct txn *t, struct txn_cursor **out) MUST_CHECK;
/* Make non-locking reads use `view`, until this is called with NULL. */
void             txn_use_view(struct txn *t, struct txn_cursor *view);

/* ---- writes ---- */

/* Slices are copied. Each write first locks its key: put FOR NO KEY UPDATE, insert and delete FOR
 * UPDATE. A caller that changes columns which other tables may reference must lock FOR UPDATE
 * beforehand. */

/* Set `key`, whether or not it exists. */
status MAY_YIELD txn_put(struct txn *t, slice key, slice value) MUST_CHECK;

/* Set `key`, or delete it if `value` is empty, even if it has changed since the snapshot. For a
 * value derived from the result of txn_lock_read(). Locks FOR NO KEY UPDATE. */
status MAY_YIELD txn_overwrite(struct txn *t, slice key, slice value) MUST_CHECK;

/* Set `key`, or delete it if `value` is empty, without a lock. Every writer of the key must also
 * write one other key, whose lock then covers both. For example, a row covers its index entries.
 * That lock also orders the commit above the key's newest version. A caller that excludes other
 * writers of an existing key by any other means must call txn_commit_after(). */
status MAY_YIELD txn_write_covered(struct txn *t, slice key, slice value) MUST_CHECK;

/* The errors of txn_put() that depend on neither locks nor memory. */
status MAY_YIELD txn_check_write(struct txn *t, slice key, slice value) MUST_CHECK;

struct txn_existing {
    bool  exists;       /* the key already has a value, so nothing was written */
    slice value;        /* that value, a copy in the caller's arena */
    bool  own_command;  /* the running statement wrote it */
    bool  own_deletion; /* the key was free because this transaction had deleted it */
    bool  newer;        /* SNAPSHOT: it is not in the transaction's snapshot */
};
/* Set `key` unless it has a value; lock it in either case. If `a` is NULL, the existing value is
 * not copied. At SERIALIZABLE, the key's absence or its value counts as read. */
status MAY_YIELD txn_insert(struct txn *t, slice key, slice value, struct arena *a,
                            struct txn_existing *out) MUST_CHECK;

/* Delete `key`. A missing key is not an error. */
status MAY_YIELD txn_delete(struct txn *t, slice key) MUST_CHECK;

/* Delete all keys of [start, end) at commit, including their history. Only for spans that others
 * read under a lock which this transaction excludes, such as a table whose descriptor it has locked
 * exclusively. A reader that has lost its lock gets SERIALIZATION, never fewer rows. Own reads see
 * the deletion without waiting for the commit. */
status MAY_YIELD txn_delete_range(struct txn *t, slice start, slice end) MUST_CHECK;

/* The SERIALIZATION error for a row that another transaction has changed or deleted. */
status txn_concurrent_update(bool deleted) MUST_CHECK;
bool   txn_is_concurrent_update(status st);

/* Declare [start, end) a private span, invisible to all other transactions until this one commits.
 * For storage that it has created: a new or truncated table, or a new index. Reads and writes there
 * skip locks, the timestamp cache and the read set. Slices are copied. */
status txn_mark_private(struct txn *t, slice start, slice end) MUST_CHECK;

/* Announce a bulk write in key order. *writes_files: the writes will be ingested as SSTables. In a
 * cluster that takes `may_replicate`, because each file delays the other commits of its range. */
status txn_expect_bulk(struct txn *t, bool may_replicate, bool *writes_files) MUST_CHECK;

/* Charge the transaction for `size` bytes that the caller keeps until it ends. May fail with
 * OUT_OF_MEMORY. */
status txn_charge_for(struct txn *t, size_t size) MUST_CHECK;

/* ---- savepoints ---- */

/* Savepoint ids increase. The session maps names to them. */
typedef uint32_t txn_savepoint_id;
status           txn_savepoint(struct txn *t, txn_savepoint_id *out) MUST_CHECK;
/* A savepoint for work whose results the client never sees if it is rolled back. The keys that such
 * work inserts therefore need not count as read. */
status           txn_unseen_savepoint(struct txn *t, txn_savepoint_id *out) MUST_CHECK;
/* The savepoint that was set last and still exists; 0: none. */
txn_savepoint_id txn_innermost_savepoint(const struct txn *t);
/* Undo all writes, locks and private spans since the savepoint. It remains, and later savepoints
 * are removed. Close the cursors of statements after the savepoint first. */
status MAY_YIELD txn_rollback_to(struct txn *t, txn_savepoint_id savepoint) MUST_CHECK;
/* Forget this savepoint and those after it, keeping their writes. */
status           txn_release(struct txn *t, txn_savepoint_id savepoint) MUST_CHECK;

/* ---- end ---- */

/* Commit above `ts`, even if the snapshot is older: one transaction, or all that this node commits
 * from now on. This node's clock must have seen `ts`. */
void             txn_commit_after(struct txn *t, hlc_ts ts);
void             txn_all_commit_after(struct txn_system *s, hlc_ts ts);
/* Add to the time that must lie between the commit and the newest version that it replaces. The time
 * is rounded up to microseconds. The commit waits until the clock has reached it. */
void             txn_delay_commit(struct txn *t, uint32_t ns);
/* Commit at a timestamp above all that this node has seen so far. */
status MAY_YIELD txn_commit_after_now(struct txn *t) MUST_CHECK;
/* OK: committed and durable. OUTCOME_UNKNOWN (08007): it may have committed. Any other error:
 * rolled back. In every case the transaction has ended and its locks are released. fiber_cancel()
 * has no effect once the writes have been sent. */
status MAY_YIELD txn_commit(struct txn *t) MUST_CHECK;
/* Drop all writes and release all locks. Does nothing to a transaction that has ended. */
void             txn_rollback(struct txn *t);
/* Free; rolls back first when the transaction has not ended. Accepts NULL. */
void             txn_free(struct txn *t);

enum txn_event {
    TXN_EVENT_COMMITTED,      /* durable; see txn_keep_locks() */
    TXN_EVENT_ROLLED_BACK,    /* also when the outcome is unknown */
    TXN_EVENT_ROLLED_BACK_TO, /* writes after a savepoint are undone */
};
/* Called at each event: in the order of registration for COMMITTED, otherwise in reverse. A hook
 * must not yield or use the transaction. `savepoint` is set for ROLLED_BACK_TO. Hooks are freed
 * with the transaction. */
typedef void txn_hook_fn(void *arg, enum txn_event event, txn_savepoint_id savepoint);
status       txn_add_hook(struct txn *t, txn_hook_fn *fn, void *arg) MUST_CHECK;
/* Hold the locks until the hooks have run. Otherwise a store may release them with the commit, which saves a message. */
void         txn_keep_locks(struct txn *t);

/* Have txn_commit() call `fn` first. It may read, lock and write, and its error rolls the
 * transaction back. A transaction has at most one such function. */
typedef status MAY_YIELD txn_last_step_fn(void *arg);
void                     txn_set_last_step(struct txn *t, txn_last_step_fn *fn, void *arg);

/* ---- reading the keys of txn_write_covered() ---- */

/* A version is a timestamp at which the covering key had the value that was read, or one of: */
#define VERSION_SEEN ((hlc_ts)0) /* what a plain read of the running statement returns */
#define VERSION_OWN  HLC_TS_MAX  /* the transaction's newest write */

/* The version of the row that the cursor has returned last. The cursor must not lock. */
hlc_ts txn_cursor_version(const struct txn_cursor *c);

/* Read a covered key as it belongs to one version of the covering key, whose read stands for this
 * one in the read set. *value is a copy in `a`, or empty. */
status MAY_YIELD txn_get_covered(struct txn *t, hlc_ts version, slice key, struct arena *a,
                                 slice *value) MUST_CHECK;

#endif
