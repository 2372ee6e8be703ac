/* lib/kv/lock/evidence.h: what a serialization failure or a deadlock records about its cause.
 *
 * The store that finds a conflict knows only keys, timestamps and lock owners. It attaches these to
 * the error (status_evidence()). If the error reaches a client, the session turns them into names
 * (sql/session/monitor/conflicts.h). The evidence is a list of items: one write, or all waits of a
 * cycle, beginning with the victim's. */
#ifndef LINERA_KV_LOCK_EVIDENCE_H
#define LINERA_KV_LOCK_EVIDENCE_H

#include "base/buf.h"
#include "base/status.h"
#include "kv/lock/owner.h"

enum { EVIDENCE_KEY_MAX = 256 };

struct evidence {
    /* The result of evidence_key(). If the exact key is unknown, its key_group(), or empty. */
    slice              key;
    uint64_t           ts;                              /* of a write: its hlc_ts; of a wait: 0 */
    enum lock_strength strength;                        /* this and the rest describe a wait */
    uint64_t           waiter;                          /* the id of the lock owner */
    uint64_t           waiter_process, blocker_process; /* without a process: the owner's id */
};

static inline slice evidence_key(slice key)
{
    return slice_make(key.data, MIN(key.size, (size_t)EVIDENCE_KEY_MAX));
}

/* The result of a refresh. Only `is_changed` needs a value unless it is true. */
struct key_change {
    bool     is_changed;
    uint64_t ts; /* of the write; 0: nothing is known about it */
    size_t   key_size;
    char     key[EVIDENCE_KEY_MAX];
};

void key_change_set(struct key_change *c, slice key, uint64_t ts);

static inline slice key_change_key(const struct key_change *c)
{
    return slice_make(c->key, c->key_size);
}

/* Return `st` with the evidence that `key` was written at `ts`. Adds nothing if `ts` is 0. */
status with_evidence_of_write(status st, slice key, uint64_t ts) MUST_CHECK;
/* Return `st` with the evidence of `source`, which is borrowed. */
status with_evidence_of(status st, status source) MUST_CHECK;
/* The DEADLOCK error for a cycle. `waits` lists it backwards, and ends with the victim's wait. */
status deadlock_error(const struct lock_edge *waits, size_t count) MUST_CHECK;

/* The encoded items of `st`, which is borrowed. */
slice evidence_of(status st);
/* Decode the next item, whose key points into *in. False at the end, or for malformed input. */
bool  evidence_take(slice *in, struct evidence *out);

#endif
