/* lib/range/replica/gc_threshold.h: the GC thresholds that a store persists in its engine. Below a
 * key's threshold, versions may be missing, so reads there are refused.
 *
 * A store has its own thresholds (lib/kv/store/eval/gc.c), and those of the stores that have sent
 * it snapshots. Both are per key, so splits and merges do not affect them. Neither ever decreases.
 * The per-key maps are stored only once the cluster retains history. */
#ifndef LINERA_RANGE_REPLICA_GC_THRESHOLD_H
#define LINERA_RANGE_REPLICA_GC_THRESHOLD_H

#include "range/replica/threshold_map.h"
#include "range/span_list.h"
#include "storage/engine.h"

/* ---- the store's own thresholds ---- */

/* A key's threshold is the lower of `newest` and its entry in `kept`. That entry is HLC_TS_MAX for
 * a key without history. */
struct own_thresholds {
    hlc_ts               newest;
    struct threshold_map kept;
};

/* The caller deinitialises out->kept, also after an error. */
status MAY_YIELD threshold_load_own(struct engine *e, struct heap *heap, struct own_thresholds *out)
    MUST_CHECK;
/* Durable when it returns. If `kept` is NULL, the map is unchanged. With `frees_space`, even a full
 * disk accepts a map of any size. */
status MAY_YIELD threshold_save_own(struct engine *e, struct heap *heap, hlc_ts newest,
                                    const struct threshold_map *kept, bool frees_space) MUST_CHECK;

/* ---- thresholds received with snapshots ---- */

/* A key's threshold is the higher of `all` and its entry in `spans`. */
struct received_thresholds {
    hlc_ts               all; /* from stores that retain no history */
    struct threshold_map spans;
};

/* The caller deinitialises out->spans, also after an error. */
status MAY_YIELD threshold_load_received(struct engine *e, struct heap *heap,
                                         struct received_thresholds *out) MUST_CHECK;

/* The thresholds to send with a snapshot of `keys`, which was taken before the call. *highest is
 * the highest threshold of any key of the store. `spans` gets an encoded map, unless the store has
 * no per-key thresholds. */
status MAY_YIELD threshold_of_snapshot(struct engine *e, struct heap *heap, struct span_list keys,
                                       hlc_ts *highest, struct buf *spans) MUST_CHECK;
/* Compute the store's received thresholds for after that snapshot is installed. The snapshot's
 * values are capped at `now`. The caller deinitialises out->spans, also after an error.
 * PROTOCOL_VIOLATION: `spans` is malformed. */
status MAY_YIELD threshold_receive(struct engine *e, struct heap *heap, hlc_ts highest, slice spans,
                                   hlc_ts now, struct received_thresholds *out) MUST_CHECK;
/* Raise each index, shard or region partition to its highest threshold. The map then has no range
 * boundary, which may be the key of an erased row. Returns whether it had one. */
bool             threshold_hide_values(struct threshold_map *m, struct heap *heap);
/* Add them to a batch, which must be durable no later than the snapshot. */
status           threshold_put_received(struct engine_batch *b, struct heap *heap,
                                        const struct received_thresholds *r) MUST_CHECK;

#endif
