/* lib/range/replica/erase_internal.h: the interface between erase.c, erase_settle.c and
 * snapshot.c. */
#ifndef LINERA_RANGE_REPLICA_ERASE_INTERNAL_H
#define LINERA_RANGE_REPLICA_ERASE_INTERNAL_H

#include "range/replica/erase.h"
#include "range/replica/store_internal.h"
#include "storage/erase.h"

/* ---- erase_settle.c */

rpc_call_fn      store_answer_commits; /* RPC_RANGE_COMMITS; its context is the store */
/* Wait until every replica has applied what its range had committed before the call, and until the
 * transaction records that existed then are gone. `step` describes the current wait. May fail with
 * CANCELLED. */
status MAY_YIELD store_settle(struct store *s, struct buf *step) MUST_CHECK;

/* ---- erase.c */

/* Selects the erased versions that a snapshot omits. */
struct erase_filter {
    struct arena       *arena;
    uint64_t           *ids; /* of the erasures for which the snapshot is clean */
    size_t              id_count;
    struct erased_span *spans;
    size_t              span_count;
    struct buf          key; /* the last key with a version at or below its erasure's timestamp */
};

/* For the current state of the range. `e` may be NULL. */
void erase_filter_init(struct erase_filter *f, struct store *s, const struct eraser *e,
                       const struct range_desc *d);
/* Accepts a zeroed filter. */
void erase_filter_deinit(struct erase_filter *f);
/* Call for each version, in order. */
bool erase_filter_drops(struct erase_filter *f, const struct engine_iter *version);

/* A snapshot that is clean for these erasures begins to arrive. `e` may be NULL. */
void eraser_note_snapshot(struct eraser *e, const struct range_desc *d, const uint64_t *ids,
                          size_t count);

/* ---- snapshot.c */

/* `e` is borrowed; NULL: there is none. */
void     snapshots_set_eraser(struct store *s, struct eraser *e);
/* The id of the last snapshot that was accepted. Ids increase. */
uint64_t snapshots_last_id(const struct store *s);
/* Whether a snapshot with that id or a lower one is being received. */
bool     snapshots_receive_up_to(const struct store *s, uint64_t id);
/* Whether a snapshot was accepted, but none of it has arrived yet. */
bool     snapshots_expect_state(const struct store *s);

#endif
