/* lib/kv/lock/lock_internal.h: the structs of the lock table, shared by lock_table.c, lock_span.c
 * and deadlock.c. */
#ifndef LINERA_KV_LOCK_LOCK_INTERNAL_H
#define LINERA_KV_LOCK_LOCK_INTERNAL_H

#include "kv/lock/lock_span.h"
#include "kv/lock/lock_watch.h"

struct lock;

struct lock_hold {
    struct lock       *lock;
    struct lock_owner *owner; /* NULL: the lock's inline slot, unused */
    struct lock_hold  *lock_next, *owner_next;
    enum lock_strength strength;
    uint32_t stages[LOCK_UPDATE]; /* [s - 1]: the owner's stage when it got strength s or more */
};

/* Lives on the stack of the waiting fiber. */
struct lock_waiter {
    struct lock_waiter *next;
    struct lock        *lock;
    struct lock_owner  *owner;
    struct lock_hold   *hold; /* set when granted; NULL then means out of memory */
    struct env_cond     cond;
    enum lock_strength  strength;
    bool                upgrade; /* it already holds a weaker lock on the key */
    bool                done;    /* dequeued by another fiber */
    bool                dropped; /* ... because the key's locks were dropped */
    status              victim;  /* ... as the victim of a distributed deadlock, with this error */
    uint64_t            number, since_us;
    uint64_t            first_us; /* time of its first attempt, which sets its queue position */
    struct list         link;     /* of the table */
};

struct lock {
    struct lock        *bucket_next;
    uint64_t            hash;
    struct lock_hold   *holders;
    struct lock_waiter *waiters; /* FIFO */
    struct lock_hold    first;
    uint32_t            key_size;
    bool                is_watched; /* reported to the watcher's `enter` */
    char                key[];
};

struct lock_table {
    struct env                *env;
    struct lock              **buckets;
    size_t                     bucket_count; /* a power of two */
    size_t                     count, waiter_count;
    struct list                waiters; /* oldest first */
    struct list                spans;   /* lock_span.c */
    struct list                owners;  /* that have holds */
    uint64_t                   wait_last;
    uint64_t                   mark;           /* of the latest search for a cycle */
    const struct lock_watcher *watcher;        /* may be NULL */
    uint64_t                   unwatched_last; /* the last wait before the watcher was set */
    lock_grant_fn             *on_grant;       /* may be NULL */
    void                      *on_grant_ctx;
};

static inline slice lock_key(const struct lock *l)
{
    return slice_make(l->key, l->key_size);
}

/* Whether a request also waits for the conflicting requests ahead of it. As in PostgreSQL, that
 * holds for all keys but rows: a row lock is granted as soon as no holder conflicts with it. */
bool             lock_is_fair(const struct lock *l);
/* The edge's key is borrowed from the table. */
struct lock_edge lock_edge_of(const struct lock_waiter *w, const struct lock_owner *blocker);

bool lock_conflicts_with_holders(const struct lock *l, const struct lock_owner *o,
                                 enum lock_strength strength);

/* Give `o` `strength` on the key as of `stage`, or the strongest lock that other holders allow.
 * OUT_OF_MEMORY. */
status lock_put(struct lock_table *t, struct lock_owner *o, slice key, uint64_t hash,
                enum lock_strength strength, uint32_t stage) MUST_CHECK;
/* Free a hold that is already off its owner's list, and its lock if that is now unused. */
void   lock_forget_hold(struct lock_table *t, struct lock_hold *h);

/* ---- lock_span.c ---- */

/* Whether a span lock of `o` covers the key with at least `strength`. */
bool   lock_spans_hold(const struct lock_table *t, const struct lock_owner *o, slice key,
                       enum lock_strength strength);
/* Whether another owner's span lock conflicts with the request. */
bool   lock_spans_conflict(const struct lock_table *t, const struct lock_owner *o, slice key,
                           enum lock_strength strength);
/* For each span lock that conflicts with the request, add the equivalent row lock to the table. */
status lock_spans_materialize(struct lock_table *t, const struct lock_owner *o, slice key,
                              uint64_t hash, enum lock_strength strength) MUST_CHECK;
/* Release the spans of `o` that have no lock from before `stage`. */
void   lock_spans_release(struct lock_table *t, const struct lock_owner *o, uint32_t stage);
void   lock_spans_drop(struct lock_table *t, slice start, slice end);

/* Returns DEADLOCK if `start`, which has just begun to wait, is part of a wait-for cycle. */
status lock_find_deadlock(struct lock_table *t, struct lock_owner *start) MUST_CHECK;

#endif
