/* lib/kv/lock/owner.h: lock owners, and descriptions of locks for use outside the lock table.
 *
 * A transaction embeds its owner struct, so a lock request needs no lookup. The transaction sets
 * the ids and `stage`, and reads `hold_count` and `lost`. The other fields belong to the table. */
#ifndef LINERA_KV_LOCK_OWNER_H
#define LINERA_KV_LOCK_OWNER_H

#include "base/list.h"
#include "base/slice.h"
#include "kv/lock/lock.h"

struct lock_hold;
struct lock_waiter;

/* A transaction as the table sees it. The transaction zeroes it and sets its ids. */
struct lock_owner {
    uint64_t            id;
    uint32_t            process_id; /* shown in reports; 0: `id` is shown */
    struct lock_hold   *holds;      /* newest first */
    size_t              hold_count;
    struct list         link;      /* of the table, while it has holds */
    struct lock_waiter *waiting;   /* NULL unless it is waiting */
    bool                lost;      /* a lock was revoked: the transaction must not commit */
    bool                is_remote; /* a transaction of another node */
    /* The *lock stage*. Each lock records the stage in which it was granted, for lock_undo_some().
     * The transaction increments it at each savepoint and each rollback to one. */
    uint32_t            stage;
    uint32_t unordered_stage; /* the last stage in which `holds` changed other than by a push */
    /* Its last wait, if that was cancelled. A gateway abandons a call after some seconds and
     * retries it, and the retry keeps its queue position. */
    struct {
        uint64_t hash, since_us, first_us;
    } broken_wait;
    /* Breadth-first search for cycles. */
    uint64_t           mark;
    struct lock_owner *found_by, *queue_next;
};

/* Equivalent to a row lock on each key of [start, end). */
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
    uint64_t           waiter, wait; /* the transaction, and the table's serial for this wait */
    uint64_t           blocker;
    uint32_t           waiter_process, blocker_process;
    bool               is_advisory; /* the key is an advisory key: see advisory_key.h */
    /* The requested lock, for the report of a deadlock. The key is an evidence_key(). */
    enum lock_strength strength;
    slice              key;
};

#endif
