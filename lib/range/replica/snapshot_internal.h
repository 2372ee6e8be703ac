/* lib/range/replica/snapshot_internal.h: what the sender and the receiver of snapshots share. */
#ifndef LINERA_RANGE_REPLICA_SNAPSHOT_INTERNAL_H
#define LINERA_RANGE_REPLICA_SNAPSHOT_INTERNAL_H

#include "range/replica/gc_threshold.h"
#include "range/replica/snapshot_pace.h"
#include "range/replica/store_internal.h"

enum {
    RESUME_US = 30 * 1000 * 1000,
    OUTGOING_MAX = 8,
    OUTGOING_AT_FIXED_RATE = 2,
    CALL_US = 10 * 1000 * 1000,
};

struct snapshots {
    struct store        *s;
    struct list          incoming; /* by id; at most one for each range */
    size_t               incoming_count;
    struct env_mutex     installing; /* held while a replica gains keys from a snapshot */
    bool                 has_fixed_rate;
    struct snapshot_pace pace; /* otherwise */
    uint64_t             last_id;
    uint64_t next_learner_us; /* until then, a backlogged store begins no learner's snapshot */
    struct env_cond            turn;
    struct env_sem             sending;
    struct received_thresholds received;
    bool                       is_stopping;
    struct eraser             *eraser;                         /* may be NULL */
    bool                       is_repairing, is_beyond_repair; /* replica_repair.c */
};

/* Wait as long as the adaptive rate requires for `size` bytes. */
status MAY_YIELD snapshots_pace(struct snapshots *n, enum pace_direction direction, size_t size)
    MUST_CHECK;
/* The current limit, in bytes/s. */
uint64_t snapshots_rate(const struct snapshots *n);
/* Like snapshot_send(), for a repair snapshot (replica_repair.h). */
void     snapshot_send_repair(struct replica *r, uint64_t to);
/* Handle a node's request for one. */
void     repair_take_request(struct store *s, uint64_t node_id, const Kv__ReplicaNotice *n);

/* ---- snapshot_log_start.c ---- */

/* Add the record to the batch. */
status log_start_put(struct store *s, struct engine_batch *b, uint64_t range_id, uint64_t index,
                     uint64_t log_term) MUST_CHECK;
/* An engine without SSTables keeps ingested data in the log until the next checkpoint, so call this before log_start_reset(). */
status MAY_YIELD log_start_flush(struct store *s, uint64_t range_id, uint64_t index) MUST_CHECK;
/* Let the log continue from the snapshot. */
status MAY_YIELD log_start_reset(struct store *s, uint64_t range_id, uint64_t index,
                                 uint64_t log_term, struct raft_hard_state hard) MUST_CHECK;
/* Do both, if a crash came before them. */
status MAY_YIELD log_start_recover(struct replica *r) MUST_CHECK;

#endif
