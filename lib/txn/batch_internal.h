/* lib/txn/batch_internal.h: the per-transaction state of prefetch.c (prefetching) and defer.c
 * (deferred locks), and their hooks in the other files. */
#ifndef LINERA_TXN_BATCH_INTERNAL_H
#define LINERA_TXN_BATCH_INTERNAL_H

#include "base/hmap.h"
#include "kv/batch.h"
#include "txn/batch.h"
#include "txn/txn_internal.h"

/* Prefetch entries by key hash. On a hash collision the later entry wins. */
struct generation {
    struct arena *arena;
    struct umap   by_hash; /* struct prefetch_entry */
};

struct deferred {
    struct kv_item                item;
    struct keymap_node           *node;
    struct txn_duplicate_handler *on_duplicate; /* NULL: the key may have a value */
    uint64_t                      tag;
    bool                          is_first_write; /* see txn_check_first_committer() */
};

struct batches {
    /* prefetch.c. When `young` is full, `old` is dropped. */
    struct generation      young, old;
    struct prefetch_entry *last;              /* of the list being built; NULL: it is empty */
    struct prefetch_list  *list;              /* the list being built; may be NULL */
    uint32_t               lists, void_lists; /* how many were begun, and discarded */
    uint32_t               newest_lock;       /* no cached lock has a later stage */
    /* defer.c */
    struct deferred       *queue; /* [first, count) wait for their locks */
    size_t                 first, count, capacity, size;
    uint32_t               kept_stage; /* all locks taken by batches have earlier stages */
    status                 failure;    /* the error of a deferred lock; owned */
    struct deferred        duplicate;  /* the insert that failed as a duplicate; else zeroed */
    bool                   is_blamed;  /* the statement that deferred that lock has ended */
    /* speculate.c */
    struct speculation    *speculation; /* NULL: not speculating */
};

/* ---- prefetch.c ---- */

struct batches *batches_of(struct txn *t);

/* Answer a request from the prefetch cache, after sending a batch if the key is expected. If
 * *is_known is false, the caller must query the store. Values are copied to the request's arena. */
status MAY_YIELD prefetch_lock(struct txn *t, const struct txn_lock_request *q, struct kv_lock *l,
                               bool *is_known) MUST_CHECK;
status MAY_YIELD prefetch_get(struct txn *t, slice key, uint64_t hash, struct arena *a,
                              struct engine_value *out, bool *is_known) MUST_CHECK;
/* `current_ts` is the timestamp of a current scan, or 0 for a scan of the snapshot. */
status MAY_YIELD prefetch_scan(struct txn *t, struct kv_scan *scan, hlc_ts current_ts,
                               bool *is_known) MUST_CHECK;
/* Whether prefetch_lock() would find the lock held or expected. */
bool             prefetch_has_lock(struct txn *t, slice key, enum lock_strength strength);

/* Cache a remote store's response to a single request. */
void prefetch_keep_lock(struct txn *t, const struct kv_lock *l);
void prefetch_keep_get(struct txn *t, slice key, uint64_t hash, const struct engine_value *v);
/* `fetch`, if the rows that it asks for can be cached after this read; else NULL. */
struct kv_fetch *prefetch_allow(const struct txn *t, const struct kv_read *read,
                                struct kv_fetch *fetch);
void             prefetch_keep_fetched(struct txn *t, const struct kv_fetch *fetch);
/* The locks from `stage` on are being released. */
void             prefetch_unlock(struct txn *t, uint32_t stage);

/* ---- defer.c ---- */

/* A flag in keymap_node.value2, alongside those of buffer.h: an insert of the key waits for its
 * lock. */
enum { NODE_MAY_EXIST = 0x100 };

static inline bool txn_has_deferred(const struct txn *t)
{
    return UNLIKELY(t->batches != NULL) && t->batches->count > 0;
}

/* Flush a full queue. Call before a write looks up its node in the buffer. */
status MAY_YIELD defer_flush_if_full(struct txn *t) MUST_CHECK;
/* The result is valid until the next call. */
struct deferred *defer_lock(struct txn *t, struct keymap_node *n, enum lock_strength strength);
/* Send the deferred locks, followed by `more`. The items of `more` are served only if all deferred
 * locks were granted without waiting. Their results are in `a`. */
status MAY_YIELD defer_send(struct txn *t, struct kv_item *const *more, size_t count,
                            struct arena *a) MUST_CHECK;
/* After a rollback to a savepoint. */
void             defer_forget(struct txn *t);

/* ---- cursor.c ---- */

/* Set *m to now, unless it has a timestamp. */
status txn_scan_time_begin(struct txn *t, struct txn_scan_time *m) MUST_CHECK;

/* ---- read.c ---- */

/* Whether no store can have a version of `start`, or of any key from there up to `end`: see
 * fresh.h. */
bool txn_is_unstored(const struct txn *t, slice start, slice end);

/* ---- write.c ---- */

/* Whether the buffer records the lock as held or deferred. */
bool             txn_holds(const struct txn *t, slice key, enum lock_strength strength);
/* txn_take_lock() without checking the deferred locks or the prefetch cache. */
status MAY_YIELD txn_ask_lock(struct txn *t, const struct txn_lock_request *q, struct kv_lock *out)
    MUST_CHECK;
/* The checks that follow the lock of a blind write, and the lock of an insert. */
status MAY_YIELD txn_check_first_committer(struct txn *t, const struct kv_lock *l) MUST_CHECK;
status MAY_YIELD txn_note_insert_read(struct txn *t, const struct kv_lock *l) MUST_CHECK;

#endif
