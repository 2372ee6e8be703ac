/* lib/control/monitor/sizes.h: a cache of the sizes of tables and indexes.
 *
 * Measuring one takes a request to each of its ranges, which is too slow for a list of thousands.
 * So sizes are measured in the background, and only while callers ask for them. */
#ifndef LINERA_CONTROL_MONITOR_SIZES_H
#define LINERA_CONTROL_MONITOR_SIZES_H

#include "env/env.h"

struct sizes;
struct txn_system;

#define SIZE_UNKNOWN UINT64_MAX

struct sizes  *sizes_new(struct env *env);
/* End the measurements. No call may be in progress, and only sizes_free() may follow. */
void MAY_YIELD sizes_stop(struct sizes *s);
void           sizes_free(struct sizes *s);

/* The entries of one index. A table's rows are the entries of its primary index. */
struct sized_index {
    uint32_t oid; /* identifies it in the cache */
    uint32_t key_id;
    uint64_t storage_id;
    uint64_t writes; /* to its table; a different number outdates the cached size */
};

/* Schedule a measurement, unless the cached size is current. Never yields. */
void           sizes_request(struct sizes *s, const struct sized_index *x);
/* Run the scheduled measurements, and wait up to a second for them. The rest continue afterwards,
 * so `txns` must live until sizes_stop(). */
void MAY_YIELD sizes_await(struct sizes *s, struct txn_system *txns);
/* The last measured size in bytes, or SIZE_UNKNOWN. */
uint64_t       sizes_get(const struct sizes *s, uint32_t oid);

#endif
