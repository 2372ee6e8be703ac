/* lib/txn/txn.h: transactions over the ordered key space: begin, read, write, savepoints, commit.
 *
 * SERIALIZABLE, SNAPSHOT (PostgreSQL's REPEATABLE READ) and READ COMMITTED. Writes are buffered in
 * the transaction until commit and take their lock at once; reads run at the read timestamp and
 * never wait for locks. Everything belongs to one worker; one fiber at a time uses a transaction.
 *
 * Statements: txn_step() begins one. A statement sees the writes of the statements before it, never
 * its own (the Halloween problem); txn_insert() and the locking reads say when they met
 * a key that the same statement has written.
 *
 * Locks follow the lease of their keys. A transaction whose node did not answer in time has lost
 * them: its next statement and its commit give SERIALIZATION, also if it has only read. It commits
 * only if no conflicting lock can have been granted since it took each of its own.
 *
 * Errors that every call may return: SERIALIZATION (40001), DEADLOCK (40P01), LOCK_NOT_AVAILABLE
 * (55P03; NOWAIT and lock time-outs), CANCELLED (fiber_cancel()), OUT_OF_MEMORY (the account given
 * in the options), IO_ERROR and CORRUPT (the store). After any of them the transaction can only be
 * rolled back, or rolled back to a savepoint. Without a savepoint, SERIALIZATION and DEADLOCK
 * release its locks at once: only txn_rollback() is left then. Keys are at most TXN_KEY_SIZE_MAX
 * bytes, values at most TXN_VALUE_SIZE_MAX: LIMIT_EXCEEDED. */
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

/* ---- the node's part ---- */

/* What all transactions of a node share. `kv` and `clock` are borrowed. Small objects are recycled:
 * a short transaction allocates nothing. */
status txn_system_new(struct env *env, struct hlc *clock, struct kv *kv, struct txn_system **out)
    MUST_CHECK;
/* No transaction may be left. Accepts NULL. */
void       txn_system_free(struct txn_system *s);
struct kv *txn_system_kv(const struct txn_system *s);

/* Whether other nodes with clocks of their own write here: reads then honour their uncertainty
 * interval. At first it is on unless this node is alone. */
void txn_system_set_uncertainty(struct txn_system *s, bool on);

/* How many bytes of writes a transaction keeps in memory; 0, as at first: all. What is more goes to
 * the disk if the store has one and no other node has replicas of it. */
void txn_system_set_buffer_size(struct txn_system *s, size_t size);

/* Call `fn` for keys of KEY_SPACE_SYSTEM that others write: see kv_on_system_write(). */
void txn_system_on_system_write(struct txn_system *s, void (*fn)(void *ctx, slice key), void *ctx);

/* An id as txn_id() gives, for an owner of locks that is no transaction. */
uint64_t txn_system_next_id(struct txn_system *s);

/* Counters since the start. */
struct txn_stats {
    uint64_t begun, committed, rolled_back;
    uint64_t active;           /* now */
    uint64_t serialization;    /* 40001 given */
    uint64_t deadlocks;        /* 40P01 given */
    uint64_t refreshes;        /* read timestamps moved up with the reads proved unchanged */
    uint64_t refresh_failures; /* ... or not */
    uint64_t commit_pushes;    /* commit timestamps moved above reads of others */
    uint64_t lock_waits;
    uint64_t guard_waits, guard_timeouts; /* adaptive.h */
};
void txn_system_stats(const struct txn_system *s, struct txn_stats *out);

/* The locks of all transactions: see lock_table_list(). */
struct lock_info *txn_system_locks(const struct txn_system *s, struct arena *a, size_t *count);
/* About how many bytes the live keys of the span take. */
status MAY_YIELD  txn_system_span_size(struct txn_system *s, slice start, slice end, uint64_t *size)
    MUST_CHECK;

/* Counters outside any transaction (sequences): add `delta` to the int64 at `key` (absent: 0),
 * store it durably, return the new value. Never undone. NUMERIC_OUT_OF_RANGE: nothing was changed.
 */
status MAY_YIELD txn_system_increment(struct txn_system *s, slice key, int64_t delta, int64_t *out)
    MUST_CHECK;
/* Store `value` as the counter (setval, ALTER SEQUENCE RESTART). */
status MAY_YIELD txn_system_counter_set(struct txn_system *s, slice key, int64_t value) MUST_CHECK;
/* The counter's value; *found is false when it was never stored. */
status MAY_YIELD txn_system_counter_get(struct txn_system *s, slice key, int64_t *value,
                                        bool *found) MUST_CHECK;

/* ---- a transaction ---- */

enum txn_isolation { TXN_SERIALIZABLE, TXN_SNAPSHOT, TXN_READ_COMMITTED };

/* Zeroes are the defaults. */
struct txn_options {
    enum txn_isolation  isolation;
    bool                read_only;       /* writes fail with READ_ONLY_TRANSACTION (25006) */
    uint64_t            lock_timeout_us; /* how long one lock wait may last; 0: no limit */
    uint32_t            process_id;      /* names the transaction in deadlock reports; 0: its id */
    hlc_ts              as_of;           /* read as of this time, read only; 0: now */
    struct mem_account *account;         /* pays for the write buffer; NULL: nobody */
};

/* Begin. `options` may be NULL. Takes no timestamp yet: the first operation does. On success *out
 * is the caller's, to be ended by txn_commit() or txn_rollback() and then freed by txn_free(). */
status txn_begin(struct txn_system *s, const struct txn_options *options, struct txn **out)
    MUST_CHECK;

/* Read at the snapshot of `other`, which has not ended. Nothing was read or written yet. */
void txn_read_as(struct txn *t, struct txn *other);

/* Settings that PostgreSQL allows to change inside a transaction. The isolation level only as
 * long as nothing was read or written: ACTIVE_TRANSACTION (25001) otherwise. */
status txn_set_isolation(struct txn *t, enum txn_isolation isolation) MUST_CHECK;
/* What ROLLBACK TO brings back: at any time. */
void   txn_restore_read_only(struct txn *t, bool read_only);
void   txn_set_lock_timeout(struct txn *t, uint64_t timeout_us);

enum txn_isolation txn_isolation(const struct txn *t);
bool               txn_is_read_only(const struct txn *t);
uint64_t           txn_lock_timeout(const struct txn *t);
uint64_t           txn_id(const struct txn *t); /* unique in the cluster, never 0 */
/* The snapshot of the running statement; takes one if none was taken yet. */
hlc_ts             txn_read_ts(struct txn *t);
/* Whether a snapshot has been taken, and is older than `ts`. */
bool               txn_reads_before(const struct txn *t, hlc_ts ts);
/* The commit timestamp, or an upper bound after a lost answer; 0 unless committed with writes. */
hlc_ts             txn_commit_ts(const struct txn *t);
/* Whether another transaction waits for a lock that this one holds on this node. */
bool               txn_keeps_waiting(const struct txn *t);
/* Whether anything was written (and not rolled back to a savepoint). */
bool               txn_has_writes(const struct txn *t);

/* Begin the next statement or command: it sees all writes made so far, and under READ COMMITTED
 * reads from a fresh snapshot. Open cursors keep what they saw when they were opened. */
void txn_step(struct txn *t);
/* As txn_step(), but keeps the snapshot: later phases of one statement (foreign-key checks, the
 * main query behind a data-modifying WITH). */
void txn_step_within_statement(struct txn *t);
/* What txn_begin_queries() does against clock uncertainty. An uncertain snapshot moves when it meets
 * a slightly newer version, and fails with SERIALIZATION if earlier reads have changed. */
enum txn_certainty {
    TXN_UNCERTAIN,   /* nothing: the first read takes the snapshot */
    TXN_ASK_CLOCKS,  /* a round trip to all nodes; uncertain if one does not answer */
    TXN_ASK_OR_WAIT, /* ... or else wait for as long as clocks may differ */
};
void             txn_set_certainty(struct txn *t, enum txn_certainty certainty);
/* A hint that saves a message: the next snapshot will probably serve only one statement. */
void             txn_set_brief(struct txn *t, bool is_brief);
/* Before the first query. Does nothing if there is a snapshot. Accepts NULL. */
status MAY_YIELD txn_begin_queries(struct txn *t) MUST_CHECK;

/* SERIALIZATION if the transaction has lost a lock. The first read, lock or write after txn_step()
 * does this by itself; call it for a statement that may have none. */
status MAY_YIELD txn_confirm_locks(struct txn *t) MUST_CHECK;
/* Give back `st`, the result of work in the transaction. An error about rows or the schema
 * is true only if the locks held while these were read: otherwise it becomes the
 * SERIALIZATION of a lost lock. `t` may be NULL. */
status MAY_YIELD txn_confirm_error(struct txn *t, status st) MUST_CHECK;
/* Whether `st`, which is borrowed, says that a transaction has lost a lock. A client that was told
 * of the lock must get this error: running the transaction again would hide the gap. */
bool             txn_is_lock_loss(status st);

/* ---- reads ---- */

/* The value of `key`. *value is a copy in `a`. *value is left alone when *found becomes false. */
status MAY_YIELD txn_get(struct txn *t, slice key, struct arena *a, slice *value, bool *found)
    MUST_CHECK;

/* Make reads of [start, end) see everything that has been committed there: for a caller that keeps
 * writers out of the span and builds something from its rows. The snapshot moves up if it must.
 * SERIALIZATION: it must, and earlier reads do not allow that. */
status MAY_YIELD txn_catch_up(struct txn *t, slice start, slice end) MUST_CHECK;

/* Between statements: move the snapshot up to now if all that was read is unchanged; else keep it.
 * After a move, reads see every commit that was acknowledged before the call. */
status MAY_YIELD txn_try_catch_up(struct txn *t) MUST_CHECK;

/* Lock first, then read: enum lock_strength and enum lock_wait are in kv/lock/lock.h. */
struct txn_row {
    bool  found;
    slice value; /* a copy in the caller's arena; when found */
    /* LOCK_SKIP and somebody else holds the lock: nothing was locked or read. */
    bool  skipped;
    /* READ COMMITTED: the row is newer than the statement's snapshot, so that the statement's
     * conditions must be evaluated anew, as PostgreSQL does. Otherwise SNAPSHOT fails
     * with 40001, SERIALIZABLE moves its snapshot up when its reads allow. */
    bool  changed;
    /* SNAPSHOT: not found, because all that the key has held is newer than the snapshot. `value` is
     * then the newest one, or empty if the key has been deleted again. */
    bool  is_unseen;
    /* The running statement itself has written the key; `found` and `value` are what it wrote. */
    bool  own_command;
    /* ... or, to be exact, a statement that it has run through a function or a trigger (nest.h). */
    bool  by_nested;
};
status MAY_YIELD txn_get_for(struct txn *t, slice key, enum lock_strength strength,
                             enum lock_wait wait, struct arena *a, struct txn_row *out) MUST_CHECK;
/* txn_get() for a key whose row the caller will keep by txn_lock_key(). Only its absence counts as
 * read. */
status MAY_YIELD txn_find_key(struct txn *t, slice key, struct arena *a, bool *found) MUST_CHECK;
/* txn_get_for() with LOCK_KEY_SHARE, for a caller that has just found the row, and cares only that it
 * exists. Every level gives a newer version as `changed`, SERIALIZABLE only one of the same row. It
 * does not count as read, so whoever deletes the row must look at all that is committed. */
status MAY_YIELD txn_lock_key(struct txn *t, slice key, struct arena *a, struct txn_row *out)
    MUST_CHECK;

/* Whether the transaction is so large that it also locks the rows between those that it changes. */
bool             txn_locks_spans(const struct txn *t);
/* Such a transaction will lock rows of [first, last] that it has seen (trail.h), keys of one index. If
 * nobody else has locked or changed anything there, one lock and one check serve for all of them. */
status MAY_YIELD txn_lock_seen_span(struct txn *t, slice first, slice last) MUST_CHECK;

/* For a lock that may turn out to be needless: txn_unlock_since() gives back all that were taken
 * after the mark. No write and no savepoint may lie between the two. What was read still counts. */
uint32_t       txn_lock_mark(struct txn *t);
void MAY_YIELD txn_unlock_since(struct txn *t, uint32_t mark);

/* Only the lock, on any key, read or not: what catalog holds and advisory locks are made of.
 * *skipped (may be NULL unless wait is LOCK_SKIP) tells that it was not granted. Held until the end
 * of the transaction, or a rollback to an earlier savepoint. */
status MAY_YIELD txn_lock(struct txn *t, slice key, enum lock_strength strength,
                          enum lock_wait wait, bool *skipped) MUST_CHECK;

/* As txn_lock(), and what is stored under the key now, whatever the snapshot: what the lock keeps
 * others from changing. Own writes are not looked at, and it does not count as a read. */
struct txn_stored {
    bool   skipped;
    bool   found;
    hlc_ts ts;    /* of the newest version, also when it says that there is none; 0: none ever */
    slice  value; /* a copy in `a`; when found */
};
status MAY_YIELD txn_lock_read(struct txn *t, slice key, enum lock_strength strength,
                               enum lock_wait wait, struct arena *a, struct txn_stored *out)
    MUST_CHECK;

/* The time of current scans that must agree with each other; zero before the first. Clock uncertainty
 * may move it: what they have given until then belongs to an earlier time. */
struct txn_moment {
    hlc_ts ts, limit;
    bool   has_moved;
};

/* The keys of [start, end), in order or in reverse. `end` empty: to the end of the key space. */
struct txn_scan {
    slice    start, end; /* copied */
    bool     reverse;
    uint64_t limit_hint;     /* rows the caller expects to need; 0: all. Never cuts the result. */
    enum lock_strength lock; /* LOCK_NONE for a plain scan; else each row is locked, then read */
    enum lock_wait     wait; /* LOCK_SKIP leaves rows out that others hold */
    /* Ignore the snapshot: give all that is committed now, and all own writes, also those of the
     * running statement. For a caller whose lock keeps others from adding what it looks for. It does
     * not count as a read, but the transaction commits after it. No write while it is open. */
    bool               is_current;
    struct txn_moment *moment; /* with is_current, or NULL; outlives the cursor */
};

/* On success *out is the caller's; it sees what precedes the running statement, for as long as it
 * is open, whatever the same transaction writes meanwhile. Close it before the transaction ends. */
status MAY_YIELD txn_scan_open(struct txn *t, const struct txn_scan *scan, struct txn_cursor **out)
    MUST_CHECK;
/* The next row; STATUS_NO_DATA after the last. The slices are valid until the next call. */
status MAY_YIELD txn_cursor_next(struct txn_cursor *c, slice *key, slice *value) MUST_CHECK;
/* Whether the row last returned, and those of the next *count calls, all stay valid until a further
 * call. The transaction must write nothing between these calls. */
bool             txn_cursor_keeps_rows(const struct txn_cursor *c, size_t *count);
/* Of the row last returned by a locking cursor: as txn_row.changed. */
bool             txn_cursor_row_changed(const struct txn_cursor *c);
void             txn_cursor_close(struct txn_cursor *c); /* Accepts NULL. */

/* For a statement that continues after later ones have run, such as an SQL cursor: keep what the
 * running statement sees. *out is a cursor without rows, the caller's. */
status MAY_YIELD txn_keep_view(struct txn *t, struct txn_cursor **out) MUST_CHECK;
/* Reads without a lock see what `view` has kept, until this is called with NULL. */
void             txn_use_view(struct txn *t, struct txn_cursor *view);

/* ---- writes ---- */

/* Slices are copied. Each write takes the key's lock first: put FOR NO KEY UPDATE, insert and
 * delete FOR UPDATE. A caller that changes columns other tables may reference locks FOR UPDATE
 * before. */

/* Set `key`, there or not. */
status MAY_YIELD txn_put(struct txn *t, slice key, slice value) MUST_CHECK;

/* Set `key`, or remove it when `value` is empty, even if it has changed since the snapshot: for a
 * value that follows from what txn_lock_read() has given. Takes the lock FOR NO KEY UPDATE. */
status MAY_YIELD txn_overwrite(struct txn *t, slice key, slice value) MUST_CHECK;

/* Set `key`, or remove it when `value` is empty, without a lock. Every writer of the key must also
 * write one other key, whose lock then orders both: the row of an index entry. */
status MAY_YIELD txn_write_covered(struct txn *t, slice key, slice value) MUST_CHECK;

struct txn_existing {
    bool  exists;       /* the key has a value already: nothing was written */
    slice value;        /* that value, a copy in the caller's arena */
    bool  own_command;  /* the running statement has put it there */
    bool  own_deletion; /* the key was free because this transaction had deleted it */
    bool  newer;        /* SNAPSHOT: it is not in the transaction's snapshot */
};
/* Set `key` unless it has a value; locks it either way. With `a` NULL the existing value is not
 * copied. Serializable: that the key was absent, or what it holds, counts as read. */
status MAY_YIELD txn_insert(struct txn *t, slice key, slice value, struct arena *a,
                            struct txn_existing *out) MUST_CHECK;

/* Remove `key`; no error when it is not there. */
status MAY_YIELD txn_delete(struct txn *t, slice key) MUST_CHECK;

/* Remove all keys of [start, end) at commit, with their history. For spans that others read only
 * under a lock which this transaction excludes: a table whose descriptor it holds exclusively. A
 * reader that has lost its lock gets SERIALIZATION, never fewer rows. Own reads see it at once. */
status MAY_YIELD txn_delete_range(struct txn *t, slice start, slice end) MUST_CHECK;

/* The SERIALIZATION error for a row that another transaction has changed or deleted. */
status txn_concurrent_update(bool deleted) MUST_CHECK;
bool   txn_is_concurrent_update(status st);

/* Declare [start, end) invisible to every other transaction until this one commits: storage that it
 * has itself created (a new table, a truncated one, a new index). Reads and writes there skip
 * locks, the timestamp cache and read tracking. Slices are copied. */
status txn_mark_private(struct txn *t, slice start, slice end) MUST_CHECK;

/* The transaction is about to write much, in order of key. *bypasses_log: its writes will join the
 * store as sorted tables, however few they are. */
status txn_expect_bulk(struct txn *t, bool *bypasses_log) MUST_CHECK;

/* Charge the transaction for `size` bytes that the caller keeps until its end. OUT_OF_MEMORY. */
status txn_charge_for(struct txn *t, size_t size) MUST_CHECK;

/* ---- savepoints ---- */

/* A savepoint is a number that grows; names are the session's. */
typedef uint32_t txn_savepoint_id;
status           txn_savepoint(struct txn *t, txn_savepoint_id *out) MUST_CHECK;
/* The same for work whose results nobody learns if it is undone. So the keys that it inserts need
 * not count as read. */
status           txn_unseen_savepoint(struct txn *t, txn_savepoint_id *out) MUST_CHECK;
/* The savepoint that was set last and still exists; 0: none. */
txn_savepoint_id txn_innermost_savepoint(const struct txn *t);
/* Undo all writes, locks and private spans since; later savepoints are gone, this one stays.
 * Open cursors of statements after the savepoint must be closed first. */
status MAY_YIELD txn_rollback_to(struct txn *t, txn_savepoint_id savepoint) MUST_CHECK;
/* Forget this savepoint and those after it, keeping their writes. */
status           txn_release(struct txn *t, txn_savepoint_id savepoint) MUST_CHECK;

/* ---- end ---- */

/* Commit above `ts`, also if the snapshot is older: one transaction, or all that this node commits
 * from now on. `ts` is a time that this node has seen. */
void             txn_commit_after(struct txn *t, hlc_ts ts);
void             txn_all_commit_after(struct txn_system *s, hlc_ts ts);
/* Commit at a timestamp above all that this node has seen so far. */
status MAY_YIELD txn_commit_after_now(struct txn *t) MUST_CHECK;
/* OK: committed and durable. OUTCOME_UNKNOWN (08007): perhaps. Anything else: rolled
 * back. In every case the transaction has ended, its locks are released. Not interrupted by
 * fiber_cancel() once the writes are on their way. */
status MAY_YIELD txn_commit(struct txn *t) MUST_CHECK;
/* Drop all writes and release all locks. Does nothing to a transaction that has ended. */
void             txn_rollback(struct txn *t);
/* Free; rolls back first when the transaction has not ended. Accepts NULL. */
void             txn_free(struct txn *t);

enum txn_event {
    TXN_EVENT_COMMITTED,   /* durable; locks are still held, so the next holder sees what the hook
                              does */
    TXN_EVENT_ROLLED_BACK, /* also when the outcome is unknown */
    TXN_EVENT_ROLLED_BACK_TO, /* writes after a savepoint are undone */
};
/* Called at each event, in the order they were added for COMMITTED, in reverse order otherwise. The
 * hook must not yield or use the transaction. `savepoint`: for ROLLED_BACK_TO. Hooks die with the
 * transaction. */
typedef void txn_hook_fn(void *arg, enum txn_event event, txn_savepoint_id savepoint);
status       txn_add_hook(struct txn *t, txn_hook_fn *fn, void *arg) MUST_CHECK;

/* Have txn_commit() call `fn` first, which may read, lock and write. Its error rolls the
 * transaction back. A transaction has one such function. */
typedef status MAY_YIELD txn_last_step_fn(void *arg);
void                     txn_set_last_step(struct txn *t, txn_last_step_fn *fn, void *arg);

#endif
