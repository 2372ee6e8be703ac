/* lib/kv/lock/lock_internal.h: what lock_table.c and deadlock.c share. */
#ifndef LINERA_KV_LOCK_LOCK_INTERNAL_H
#define LINERA_KV_LOCK_LOCK_INTERNAL_H

#include "kv/lock/lock_span.h"
#include "kv/lock/lock_watch.h"

struct lock;

struct lock_hold {
    struct lock       *lock;
    struct lock_owner *owner; /* NULL: the inline place of its lock, unused */
    struct lock_hold  *lock_next, *owner_next;
    enum lock_strength strength;
    uint32_t stages[LOCK_UPDATE]; /* [s - 1]: the owner's stage when it got strength s or more */
};

/* Lives on the stack of the waiting fiber. */
struct lock_waiter {
    struct lock_waiter *next;
    struct lock        *lock;
    struct lock_owner  *owner;
    struct lock_hold   *hold; /* set when granted; NULL then means no memory */
    struct env_cond     cond;
    enum lock_strength  strength;
    bool                upgrade; /* holds the key already, more weakly */
    bool                done;    /* taken off the queue by another */
    bool                dropped; /* ... because the table was dropped */
    bool                victim;  /* ... because of a deadlock that others have found */
    uint64_t            number, since_us;
    uint64_t            first_us; /* when the first of its repeated requests came: its place */
    struct list         link;     /* of the table */
};

struct lock {
    struct lock        *bucket_next;
    uint64_t            hash;
    struct lock_hold   *holders;
    struct lock_waiter *waiters; /* first come first */
    struct lock_hold    first;
    uint32_t            key_size;
    bool                is_watched; /* the watcher has entered it */
    char                key[];
};

struct lock_table {
    struct env                *env;
    struct lock              **buckets;
    size_t                     bucket_count; /* a power of two */
    size_t                     count, waiter_count;
    struct list                waiters; /* in order of their beginning */
    struct list                spans;   /* lock_span.c */
    struct list                owners;  /* that have holds */
    uint64_t                   wait_last;
    uint64_t                   mark;           /* of the latest search for a cycle */
    const struct lock_watcher *watcher;        /* may be NULL */
    uint64_t                   unwatched_last; /* the last wait before it came */
};

static inline slice lock_key(const struct lock *l)
{
    return slice_make(l->key, l->key_size);
}

bool lock_conflicts_with_holders(const struct lock *l, const struct lock_owner *o,
                                 enum lock_strength strength);

/* `o` holds `strength` on the key since `stage`, or the most that its other holders allow;
 * OUT_OF_MEMORY. */
status lock_put(struct lock_table *t, struct lock_owner *o, slice key, uint64_t hash,
                enum lock_strength strength, uint32_t stage) MUST_CHECK;
/* Free a hold that its owner has off its list, and the lock, if nobody is left. */
void   lock_forget_hold(struct lock_table *t, struct lock_hold *h);

/* ---- lock_span.c ---- */

/* Whether a span of `o` gives it as much. */
bool   lock_spans_hold(const struct lock_table *t, const struct lock_owner *o, slice key,
                       enum lock_strength strength);
/* Whether a span of somebody else is in the way. */
bool   lock_spans_conflict(const struct lock_table *t, const struct lock_owner *o, slice key,
                           enum lock_strength strength);
/* Put the row locks in the way of that request into the table. */
status lock_spans_meet(struct lock_table *t, const struct lock_owner *o, slice key, uint64_t hash,
                       enum lock_strength strength) MUST_CHECK;
/* Release the spans of `o` that have no lock from before `stage`. */
void   lock_spans_release(struct lock_table *t, const struct lock_owner *o, uint32_t stage);
void   lock_spans_drop(struct lock_table *t, slice start, slice end);

/* DEADLOCK when `start`, which has just begun to wait, waits for itself by way of others. */
status lock_find_deadlock(struct lock_table *t, struct lock_owner *start) MUST_CHECK;

#endif
