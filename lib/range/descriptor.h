/* lib/range/descriptor.h: the range descriptor: the keys and the replicas of a range. It is
 * part of the range's replicated state, and authoritative only there. Any other copy may be
 * stale.
 *
 * The keys of a range are one or several spans, which do not touch. */
#ifndef LINERA_RANGE_DESCRIPTOR_H
#define LINERA_RANGE_DESCRIPTOR_H

#include "base/arena.h"
#include "raft/raft.h"
#include "range/span_list.h"
#include "storage/batch.h"

/* Bounds are embedded in other keys, where their encoding may double their size. */
enum { REPLICAS_MAX = 8, RANGE_FIRST = 1, RANGE_BOUND_SIZE_MAX = ENGINE_KEY_SIZE_MAX / 2 - 64 };

/* No split or merge creates a range with more spans, or with larger `gaps`. */
enum { RANGE_SPANS_MAX = 256, RANGE_GAPS_SIZE_MAX = 64 << 10 };

enum { RANGE_MERGES_KEPT = 8 };

enum replica_type {
    REPLICA_VOTER,
    REPLICA_LEARNER,   /* receives the log, but does not vote */
    REPLICA_INCOMING,  /* a voter of the new half of a joint configuration only */
    REPLICA_OUTGOING,  /* a voter of the old half only; removed when the joint configuration ends */
    REPLICA_NON_VOTER, /* a learner that has caught up, and stays */
};

/* Whether it counts for a quorum, in either half of a joint configuration. */
static inline bool replica_type_votes(enum replica_type type)
{
    return type != REPLICA_LEARNER && type != REPLICA_NON_VOTER;
}

struct replica_desc {
    uint64_t          node_id, replica_id;
    enum replica_type type;
};

/* A range that was merged away. */
struct past_merge {
    uint64_t range_id;
    hlc_ts   frozen_ts;
};

struct range_desc {
    uint64_t id;
    uint64_t generation; /* increases with every change; per key, also across splits and merges */
    slice    start, end; /* of the first and the last span; empty `end`: unbounded */
    slice    gaps;       /* the bounds in between, each with its size; empty: there is one span */
    uint64_t next_replica_id;
    size_t   replica_count;
    struct replica_desc replicas[REPLICAS_MAX];
    /* For merges (reshape.h); all zero in a range that no merge has touched. If `frozen_for` is not
     * 0, the range is frozen: it serves nothing, and waits for that generation of the range `left_id`
     * to subsume it. */
    uint64_t            frozen_for, left_id;
    hlc_ts              frozen_ts;
    /* The latest merges into this range, and into those that it was split from or has subsumed. */
    size_t              merge_count;
    struct past_merge   merges[RANGE_MERGES_KEPT];
    hlc_ts              forgotten_ts; /* the highest frozen_ts of the other ones */
    /* A merge before cluster version 6 has no `left_id`, joins adjacent ranges, and relies on these. */
    bool     has_merged; /* this range or one that it was split from; splits then set right_id */
    uint64_t right_id;   /* the range that began at `end`; 0: the first one that ever began there */
};

/* Append the encoded descriptor (docs/reference/formats.md). */
void range_desc_encode(const struct range_desc *d, struct buf *out);
/* Decode a descriptor from the front of *bytes; its slices point into them. False, with *bytes
 * unchanged: the bytes are not a valid descriptor. */
bool range_desc_take(slice *bytes, struct range_desc *out);
/* The same for the descriptor that follows `d` in its range. */
bool range_desc_take_next(const struct range_desc *d, slice *bytes, struct range_desc *out);

/* A copy in a single allocation of `heap`, which the caller frees. */
struct range_desc *range_desc_copy(struct heap *heap, const struct range_desc *d);
/* A copy whose keys are in `a`. */
struct range_desc  range_desc_copy_in(struct arena *a, const struct range_desc *d);

/* ---- keys ---- */

/* Visit the spans in key order. The body must not assign to `span`, and `d` must outlive the
 * loop. */
#define RANGE_FOR_EACH_SPAN(span, d)                                                               \
    for (struct kv_span span = range_desc_first_span(d); span.start.size != SIZE_MAX;              \
         span = range_desc_span_after(d, span))

struct kv_span   range_desc_first_span(const struct range_desc *d);
/* Only for that loop. */
struct kv_span   range_desc_span_after(const struct range_desc *d, struct kv_span span);
size_t           range_desc_span_count(const struct range_desc *d);
/* Find the span that contains the key. */
bool             range_desc_span_at(const struct range_desc *d, slice key, struct kv_span *out);
/* The array is in `a`, and the keys are those of `d`. */
struct span_list range_desc_spans(struct arena *a, const struct range_desc *d);
/* There is at least one span, and they do not touch. The descriptor borrows from them and `a`. */
void             range_desc_set_spans(struct arena *a, struct range_desc *d, struct span_list keys);

bool range_desc_has(const struct range_desc *d, slice key);
/* Whether [start, end) and the range have a key in common. */
bool range_desc_overlaps(const struct range_desc *d, slice start, slice end);
/* Whether the range has all keys of [start, end). */
bool range_desc_covers(const struct range_desc *d, slice start, slice end);
bool range_desc_has_same_keys(const struct range_desc *d, const struct range_desc *other);

/* ---- replicas ---- */

const struct replica_desc *range_desc_on_node(const struct range_desc *d, uint64_t node_id);
const struct replica_desc *range_desc_replica(const struct range_desc *d, uint64_t replica_id);
bool                       range_desc_is_joint(const struct range_desc *d);
/* The configuration of the range's Raft group. */
void                       range_desc_conf(const struct range_desc *d, struct raft_conf *out);

/* The meta key under which the engine stores the descriptor. It belongs to the range's first
 * key. */
void   range_desc_key(struct buf *out, slice start);
status range_desc_put(struct engine_batch *b, const struct range_desc *d) MUST_CHECK;
/* Whether a meta key is the key of a descriptor. */
bool   range_desc_is_key(slice meta_key);

#endif
