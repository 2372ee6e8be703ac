/* lib/kv/closed.h: times at which a read of the past need not go to the leaseholder.
 *
 * Any replica answers a read with `as_of` at or below its closed timestamp (range/closer.h). The times
 * given here are hints: if no nearer replica may answer, the leaseholder does.
 *
 * store/closing.c       the rounds, and the reads
 * gateway/closed_read.c these functions
 * gateway/kv_route.c    the nearest replica, for a gateway that has none */
#ifndef LINERA_KV_CLOSED_H
#define LINERA_KV_CLOSED_H

#include "base/status.h"
#include "hlc/hlc.h"
#include "range/span.h"

struct kv;

/* A recent time at which every replica will very probably answer. Errors as hlc_now(). */
status MAY_YIELD kv_follower_read_ts(struct kv *kv, hlc_ts *out) MUST_CHECK;

/* The newest time at which this node's replicas can answer all the spans; with `count` 0, all keys
 * that they have. If that time is below `oldest`: that of kv_follower_read_ts(), or else the present.
 * *out is never in the future, so it is below `oldest` if that is. Errors as hlc_now(). */
status MAY_YIELD kv_nearby_read_ts(struct kv *kv, const struct kv_span *spans, size_t count,
                                   hlc_ts oldest, hlc_ts *out) MUST_CHECK;

/* The lowest timestamp at which a running transaction of this node may have to commit, because it
 * might fail at a later one; 0: there is none. Stores do not close it: see range/closer.h. Must not
 * yield. */
typedef hlc_ts kv_lowest_commit_fn(void *ctx);
/* One listener; NULL removes it. */
void           kv_on_lowest_commit(struct kv *kv, kv_lowest_commit_fn *fn, void *ctx);

/* The lowest such timestamp of all nodes, as far as this one knows; HLC_TS_MAX: there is none. */
hlc_ts kv_lowest_hold(const struct kv *kv);

/* The reads that this node has served as a follower, at or below a closed timestamp. */
uint64_t kv_closed_reads(const struct kv *kv);

#endif
