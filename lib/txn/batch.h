/* lib/txn/batch.h: fewer round trips for keys whose leases are at other nodes
 * (docs/design/07-gateways.md).
 *
 * A statement works row by row through txn.h. Two things put its requests into batches:
 * - It says which keys it *expects* to read or lock. The first request for one of them fetches it
 *   together with those that follow, and the later requests find their answers here.
 * - It *defers* the locks of writes whose answers it does not need at once.
 *
 * Locks are taken in the order in which the statement has expected or deferred them. */
#ifndef LINERA_TXN_BATCH_H
#define LINERA_TXN_BATCH_H

#include "txn/txn.h"

/* Whether the transaction has asked another node, and could send it a batch. Costs nearly nothing. */
bool txn_has_travelled(const struct txn *t);
/* Whether batches may help with keys that begin with `prefix`. Always false on a lone node. */
bool txn_is_far(const struct txn *t, slice prefix);

/* ---- expected requests --------------------------------------------------------------------------
 * Keys are copied. Nothing is sent, and nothing counts as read, before a request asks for one of
 * them. Expectations end with txn_step(). */

/* Begin a list: a batch takes its keys from one list. */
void txn_expect_list(struct txn *t);
/* txn_get() will probably be called. */
void txn_expect_get(struct txn *t, slice key);
/* A forward cursor without locks will probably be opened for [start, end). */
void txn_expect_scan(struct txn *t, slice start, slice end);
/* The same for a current scan with this moment, which begins now if it has no time. */
void txn_expect_current_scan(struct txn *t, slice start, slice end, struct txn_moment *m);

struct txn_expected_lock {
    enum lock_strength strength;
    enum lock_keep     keep;     /* as txn_get_for_if() will say */
    bool               may_skip; /* LOCK_SKIP will be asked for */
    bool               was_seen; /* as txn_get_row_for() will say */
    bool is_insert; /* txn_insert() will be called, which reads nothing in private storage */
    bool by_get;    /* txn_get() comes first, and takes the lock too */
    /* With by_get: all keys of the list are read before the first is locked. So behind a conflict
     * they are only read. */
    bool reads_all_first;
};
/* The key will be locked and read unless the statement fails: others may have to wait for it. */
void txn_expect_lock(struct txn *t, slice key, const struct txn_expected_lock *how);

/* For a caller that derives further keys: what is stored under an expected key, or the first rows of
 * an expected scan. Fetches the list if nobody has. The result does not count as read, ignores own
 * writes, and lives until the next call that may yield. NO_DATA: there is no answer yet. */
struct txn_preview {
    slice key, value;
};
enum { TXN_PREVIEW_ROWS_MAX = 32 };
status MAY_YIELD txn_preview(struct txn *t, slice key, struct txn_preview *rows, size_t *count)
    MUST_CHECK;

/* The next stored row of the cursor if `ahead` is 0, or one that far behind it; false: the cursor
 * has not fetched so many. Own writes are ignored. */
bool txn_cursor_preview(const struct txn_cursor *c, size_t ahead, struct txn_preview *out);

/* A cursor without locks will give at least so many more rows. */
size_t txn_cursor_rows_to_come(const struct txn_cursor *c);

/* As txn_get_for(), for a caller that gives the lock back unless the row is as `keep` says. In the
 * other case the lock may have been given back already. */
status MAY_YIELD txn_get_for_if(struct txn *t, slice key, enum lock_strength strength,
                                enum lock_wait wait, enum lock_keep keep, struct arena *a,
                                struct txn_row *out) MUST_CHECK;

/* txn_lock() with LOCK_UPDATE for a key that never has a value. Another store is asked for it once,
 * and it may be expected. In private storage it does nothing. */
status MAY_YIELD txn_lock_mutex(struct txn *t, slice key, enum lock_wait wait, bool *skipped)
    MUST_CHECK;

/* ---- deferred locks ---- */

/* Between these two calls txn_put(), txn_delete() and txn_insert_later() may write a key of another
 * node before they have its lock. The locks follow in batches, and always before any other lock is
 * waited for. So any call that locks may give the error of an earlier write. Calls nest. No
 * savepoint may be set or rolled back to in between.
 *
 * txn_defer_end() takes over `st`, the result of the work. It returns the error that would have
 * come first without deferring. */
void             txn_defer_begin(struct txn *t);
status MAY_YIELD txn_defer_end(struct txn *t, status st) MUST_CHECK;
/* Take the deferred locks now. After an error the transaction has writes without locks: it repeats
 * the error until it is rolled back, or rolled back to a savepoint. */
status MAY_YIELD txn_settle(struct txn *t) MUST_CHECK;

/* Makes the error for a deferred insert whose key has a value. Lives until txn_defer_end(). */
struct txn_objector {
    /* `value` is what the insert has written, and `tag` what the field held at that time. May call
     * txn_get_written(), but nothing else of the transaction. */
    status (*MAY_YIELD object)(struct txn_objector *o, slice key, slice value, uint64_t tag);
    uint64_t tag;
};
/* As txn_insert() without the existing value, for a caller that fails if the key exists. If that is
 * found out later, `o` makes the error. Locks FOR NO KEY UPDATE: checks of foreign keys pass. */
status MAY_YIELD txn_insert_later(struct txn *t, slice key, slice value, struct txn_objector *o,
                                  struct txn_existing *out) MUST_CHECK;
/* As txn_insert(), or as txn_insert_later() if `o` is not NULL, but nothing is written: for a key that
 * must stay without a value. The objector gets an empty value. */
status MAY_YIELD txn_keep_absent(struct txn *t, slice key, struct arena *a, struct txn_objector *o,
                                 struct txn_existing *out) MUST_CHECK;
/* The transaction's newest write of the key, also of the running statement; in `a`. NO_DATA: it has
 * none, or has deleted the key. */
status MAY_YIELD txn_get_written(struct txn *t, slice key, struct arena *a, slice *value)
    MUST_CHECK;

/* As txn_put(), for a new key that the lock of another key protects, as with txn_write_covered(). A
 * lock that would be deferred is left out. */
status MAY_YIELD txn_put_entry(struct txn *t, slice key, slice value) MUST_CHECK;

#endif
