/* lib/txn/batch.h: request batching, which saves round trips for keys whose leaseholder is another
 * node (docs/design/07-gateways.md).
 *
 * A statement works row by row through txn.h. Two mechanisms combine its requests into batches:
 * - Prefetching: the statement declares the keys that it expects to read or lock. The first request
 *   for one of them also fetches those that follow, and later requests are answered from a cache.
 * - Deferred locks: a write whose result is not needed immediately queues its lock request.
 *
 * Locks are taken in the order in which the statement expected or deferred them. */
#ifndef LINERA_TXN_BATCH_H
#define LINERA_TXN_BATCH_H

#include "txn/txn.h"

/* Whether the transaction has sent a request to another node, and can use batches. Very cheap. */
bool txn_has_remote_requests(const struct txn *t);
/* The same, but false without RPC, where a request costs less than the rows it would save. */
bool txn_should_read_ahead(const struct txn *t);
/* Whether batches may help for keys that begin with `prefix`. A worker counts the store thread as
 * remote. */
bool txn_is_remote_prefix(const struct txn *t, slice prefix);
/* The same for plain reads. A worker serves them itself, unless they have conflicts. So it batches
 * reads of its own store only once the transaction has needed the store thread. */
bool txn_reads_remote_prefix(const struct txn *t, slice prefix);

/* ---- prefetching ----
 *
 * Keys are copied. Nothing is sent, and nothing enters the read set, before one of the keys is
 * actually requested. txn_step() discards the expectations. */

/* Begin a new list of expected requests. A batch takes its keys from one list. */
void txn_expect_list(struct txn *t);
/* txn_get() will probably be called. */
void txn_expect_get(struct txn *t, slice key);
/* A forward cursor without locks will probably be opened for [start, end). */
void txn_expect_scan(struct txn *t, slice start, slice end);
/* The same for a cursor that will read hundreds of rows. */
void txn_expect_long_scan(struct txn *t, slice start, slice end);
/* As txn_expect_scan(), for a current scan at *m, which is set to now if it has no timestamp yet. */
void txn_expect_current_scan(struct txn *t, slice start, slice end, struct txn_scan_time *m);

struct txn_expected_lock {
    enum lock_strength strength;
    enum lock_keep     keep;      /* as passed to txn_get_for_if() */
    bool               may_skip;  /* the request will use LOCK_SKIP */
    bool               was_seen;  /* as passed to txn_get_row_for() */
    bool               is_insert; /* for txn_insert(), which reads nothing in a private span */
    bool               by_get;    /* txn_get() comes first, and takes the lock too */
    /* With by_get: the caller reads all keys of the list before it locks the first. So the keys
     * after a lock conflict are only read. */
    bool               reads_all_first;
};
/* The key will be locked and read unless the statement fails. This must be certain, because others
 * may have to wait for the lock. */
void txn_expect_lock(struct txn *t, slice key, const struct txn_expected_lock *how);

/* For a caller that has prefetched locks which it must not hold while it waits for those of the
 * current list. txn_lock_expected() takes that list's locks now; NO_DATA: one is not free.
 * txn_discard_expected() discards all lists, and releases the locks since the txn_lock_mark(). No
 * lock may have been deferred at the mark, and no write may have followed it. */
status MAY_YIELD txn_lock_expected(struct txn *t) MUST_CHECK;
void MAY_YIELD   txn_discard_expected(struct txn *t, uint32_t mark);

/* For a caller that derives further keys: txn_preview() returns the stored value of an expected
 * key, or the first rows of an expected scan. It fetches the list if that has not happened yet. The
 * result does not count as read, ignores own writes, and is valid until the next call that may
 * yield. NO_DATA: there is no result yet. */
struct txn_preview {
    slice key, value;
};
enum { TXN_PREVIEW_ROWS_MAX = 32 };
status MAY_YIELD txn_preview(struct txn *t, slice key, struct txn_preview *rows, size_t *count)
    MUST_CHECK;

/* An index lookup takes one round trip if the entries' leaseholder also leads their rows.
 * `row_prefix` and `offset` describe the keys of the rows, as in struct kv_fetch.
 *
 * txn_get_entry() is txn_get() for an entry of a unique index, whose row will be read next.
 * txn_cursor_expect_rows() declares the same for the first `count` entries of a cursor that has not
 * been read yet. `row_prefix` must outlive the cursor. */
status MAY_YIELD txn_get_entry(struct txn *t, slice key, slice row_prefix, struct arena *a,
                               slice *value, bool *found) MUST_CHECK;
void txn_cursor_expect_rows(struct txn_cursor *c, slice row_prefix, size_t offset, size_t count);

/* Peek at the stored row `ahead` positions after the cursor's next one. False: the cursor has not
 * fetched that many. Own writes are ignored. */
bool txn_cursor_preview(const struct txn_cursor *c, size_t ahead, struct txn_preview *out);

/* A lower bound on the number of rows that a non-locking cursor will still return. */
size_t txn_cursor_rows_to_come(const struct txn_cursor *c);

/* As txn_get_for(), for a caller that releases the lock unless the row matches `keep`. If it does
 * not match, the lock may already have been released. */
status MAY_YIELD txn_get_for_if(struct txn *t, slice key, enum lock_strength strength,
                                enum lock_wait wait, enum lock_keep keep, struct arena *a,
                                struct txn_row *out) MUST_CHECK;

/* txn_lock() with LOCK_UPDATE, for a caller that needs no value. The lock is requested from a
 * remote store only once, and can be prefetched. Does nothing in a private span
 * (txn_mark_private()). */
status MAY_YIELD txn_lock_mutex(struct txn *t, slice key, enum lock_wait wait, bool *skipped)
    MUST_CHECK;

/* ---- deferred locks ---- */

/* Between these two calls, txn_put(), txn_delete() and txn_insert_deferred() may write a key of
 * another node before they have its lock. The locks are taken later in batches, and always before
 * the transaction waits for any other lock. So any locking call may return the error of an earlier
 * write. Calls nest. No savepoint may be set or rolled back to in between.
 *
 * txn_defer_end() takes ownership of `st`, the result of the work. It returns the error that would
 * have occurred first without deferring. */
void             txn_defer_begin(struct txn *t);
status MAY_YIELD txn_defer_end(struct txn *t, status st) MUST_CHECK;
/* Take the deferred locks now. After an error the transaction has writes without locks, so it
 * repeats the error until it is rolled back, fully or to a savepoint. */
status MAY_YIELD txn_flush_locks(struct txn *t) MUST_CHECK;

/* Builds the error for a deferred insert whose key already exists. Must stay valid until
 * txn_defer_end(). */
struct txn_duplicate_handler {
    /* `value` is what the insert wrote, and `tag` is the value that the field had at that time. May
     * call txn_get_written(), but no other function of the transaction. */
    status (*MAY_YIELD object)(struct txn_duplicate_handler *o, slice key, slice value,
                               uint64_t tag);
    uint64_t tag;
};
/* As txn_insert() without the existing value, for a caller that fails if the key exists. If the
 * duplicate is detected later, `o` builds the error. Locks FOR NO KEY UPDATE, so foreign-key checks
 * are not blocked. */
status MAY_YIELD txn_insert_deferred(struct txn *t, slice key, slice value,
                                     struct txn_duplicate_handler *o, struct txn_existing *out)
    MUST_CHECK;
/* As txn_insert(), or as txn_insert_deferred() if `o` is not NULL, but without writing: for a key
 * that must stay absent. The handler receives an empty value. */
status MAY_YIELD txn_keep_absent(struct txn *t, slice key, struct arena *a,
                                 struct txn_duplicate_handler *o, struct txn_existing *out)
    MUST_CHECK;
/* The transaction's newest write of the key, including those of the running statement; in `a`.
 * NO_DATA: it has not written the key, or has deleted it. */
status MAY_YIELD txn_get_written(struct txn *t, slice key, struct arena *a, slice *value)
    MUST_CHECK;

/* As txn_put(), for a new key that another key's lock covers, as with txn_write_covered(). A lock
 * that would be deferred is omitted. */
status MAY_YIELD txn_put_entry(struct txn *t, slice key, slice value) MUST_CHECK;

#endif
