/* lib/kv/retention.h: lets a higher layer set how much MVCC history the local store keeps for each
 * key, in the form of GC thresholds.
 *
 * A store whose retention was never set keeps old versions only for running transactions. */
#ifndef LINERA_KV_RETENTION_H
#define LINERA_KV_RETENTION_H

#include "env/env.h"
#include "range/replica/threshold_map.h"

struct kv;

/* Versions from this long before `read_ts` are kept, so a new pin has that much time to commit. */
enum { RETENTION_GRACE_US = 4 * 1000 * 1000 };

struct retention {
    /* The maps reflect all retention rules that were committed at or below this time. HLC_TS_MAX:
     * the cluster keeps no history. */
    hlc_ts               read_ts;
    /* Upper bounds for the GC thresholds. HLC_TS_MAX: the key has no history. */
    struct threshold_map wanted;
    /* A range clear leaves no versions, so historical reads below these timestamps are refused. */
    struct threshold_map cleared;
};

/* Call right after kv_open(). Until the retention is set, the store collects no garbage and
 * historical reads wait. After a range clear they also wait, for a newer retention. Waiting reads
 * signal `wanted`, which is borrowed until the next call. NULL: there is no listener. */
void kv_await_retention(struct kv *kv, struct env_cond *wanted);
/* Whether the store needs a recent retention: reads would wait for one, or recent writes have left
 * garbage that it collects only below `read_ts`. */
bool kv_wants_retention(struct kv *kv);
/* The store takes ownership of the maps. Never yields. */
void kv_set_retention(struct kv *kv, struct retention *r);

/* Raise the GC thresholds as far as the retention and running transactions allow. *threshold is the
 * lowest in the span; it is durable, and the engine has it. */
status MAY_YIELD kv_raise_thresholds(struct kv *kv, struct kv_span span, hlc_ts *threshold)
    MUST_CHECK;
/* The current upper bound of all GC thresholds. Transactions of all nodes read at or above it. */
hlc_ts kv_threshold_limit(struct kv *kv);

/* INVALID_PARAMETER_VALUE for a read below `oldest`. */
status retention_refusal(hlc_ts oldest) MUST_CHECK;

#endif
