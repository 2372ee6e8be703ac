/* lib/cluster/splitter.h: at which key a range's load can be divided, judged by samples of it.
 * Pure. The samples are in order of key, as load_pick() gives them. */
#ifndef LINERA_CLUSTER_SPLITTER_H
#define LINERA_CLUSTER_SPLITTER_H

#include "base/arena.h"
#include "kv/load.h"

enum { SPLITTER_SAMPLES = 256 }; /* are enough */

enum split_verdict {
    SPLIT_FOUND,
    SPLIT_FEW_SAMPLES,
    SPLIT_ONE_PLACE, /* nearly all work goes to one row, or to a place that moves */
    SPLIT_STRADDLED, /* too many transactions would use both sides */
};

/* The key that best halves the work, above `start`; it points into a sample. The beginning of a
 * table, an index or a shard is preferred. At most `straddle_percent` of the work may belong to
 * transactions that use both sides; but shards exist to be parted. */
enum split_verdict splitter_choose(const struct load_sample *samples, size_t count, slice start,
                                   unsigned straddle_percent, slice *key);

/* Whether commits are most of the work on both sides of `key`. */
bool splitter_parts_commits(const struct load_sample *samples, size_t count, slice key);

/* Tables that are used together, and whose keys begin with the same column: a warehouse, a customer.
 * Most transactions keep to one value of it, their tenant. */
struct tenant_cut {
    slice *starts; /* for each index, in order: the first key of the tenants that are to leave */
    size_t count;
};

/* Find such tables, and the tenant from which on they have about `wanted_us` of the samples'
 * weight. False: there are none, or their work cannot be divided. The result is in `a`. */
bool splitter_cut_tenants(struct arena *a, const struct load_sample *samples, size_t count,
                          unsigned straddle_percent, uint64_t wanted_us, struct tenant_cut *out);

/* The prefix of `key` that all keys of its table have; empty: it belongs to no table. */
slice splitter_table_of(slice key);

/* The share of a side's work whose transactions also use the other side of `key`: the larger one. */
unsigned splitter_straddle_percent(const struct load_sample *samples, size_t count, slice key);

/* A key of an index that has much of the work and whose written keys ascend, so that no split can
 * divide it. Empty: there is none. Indexes that have shards do not count. */
slice splitter_find_ascending(const struct load_sample *samples, size_t count);

#endif
