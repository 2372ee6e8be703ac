/* lib/kv/lock/owner.h: the owner of locks, and how locks are described outside their table.
 *
 * A transaction provides the memory of its owner, so that a lock needs no search for it. It sets the
 * ids and `stage`, and reads `hold_count` and `lost`. The other fields belong to the table. */
#ifndef LINERA_KV_LOCK_OWNER_H
#define LINERA_KV_LOCK_OWNER_H

#include "base/list.h"
#include "base/slice.h"
#include "kv/lock/lock.h"

struct lock_hold;
struct lock_waiter;

/* One transaction, as the table sees it. Zeroed and given its ids by the transaction. */
struct lock_owner {
    uint64_t            id;
    uint32_t            process_id; /* shown in reports; 0: the id is */
    struct lock_hold   *holds;      /* newest first */
    size_t              hold_count;
    struct list         link;       /* of the table, while it has holds */
    struct lock_waiter *waiting;    /* NULL when it does not */
    bool                lost;       /* a lock was taken away: the transaction must not commit */
    bool                is_visitor; /* a transaction of another node */
    /* Locks remember the `stage` in which they were granted, for lock_undo_some(). The transaction
     * raises it with each savepoint and each rollback to one. */
    uint32_t            stage;
    uint32_t unordered_stage; /* the last in which `holds` changed other than by a new first one */
    /* Its last wait, if that was cancelled: a gateway gives a call up after some seconds, and repeats it. */
    struct {
        uint64_t hash, since_us, first_us;
    } broken_wait;
    /* Breadth-first search for cycles. */
    uint64_t           mark;
    struct lock_owner *found_by, *queue_next;
};

/* Stands for a row lock on each key of [start, end). */
struct span_lock {
    slice              start, end;
    enum lock_strength strength;
    uint32_t           stage; /* of its oldest lock */
};

/* A lock that is held or waited for. */
struct lock_info {
    slice              key;
    uint64_t           owner_id;
    uint32_t           process_id;
    enum lock_strength strength;
    bool               granted;
    uint64_t           waited_us; /* so far; 0 if it is granted */
};

/* One owner waits for another. */
struct lock_edge {
    uint64_t waiter, wait; /* transaction, and the table's number for this wait of it */
    uint64_t blocker;
    uint32_t waiter_process, blocker_process;
    bool     is_advisory; /* the key: see advisory_key.h */
};

#endif
