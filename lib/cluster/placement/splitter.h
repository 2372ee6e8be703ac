/* lib/cluster/placement/splitter.h: chooses the key for a load-based split from samples of a
 * range's load. These are pure functions. Samples must be in key order, as load_pick() returns
 * them. */
#ifndef LINERA_CLUSTER_PLACEMENT_SPLITTER_H
#define LINERA_CLUSTER_PLACEMENT_SPLITTER_H

#include "base/arena.h"
#include "kv/load.h"

enum { SPLITTER_SAMPLES = 256 }; /* enough to choose a key */

enum split_result {
    SPLIT_FOUND,
    SPLIT_FEW_SAMPLES,
    SPLIT_ONE_PLACE, /* nearly all work is on one row, or on a moving hot spot */
    SPLIT_STRADDLED, /* too many transactions would use both sides */
};

/* Choose the key above `start` that best halves the work; it points into a sample. The start of a
 * table, an index or a shard is preferred. At most `straddle_percent` of the work may come from
 * transactions that use both sides. That limit does not apply between shards. The system keys are
 * split only at a system_load_boundary(). */
enum split_result splitter_choose(const struct load_sample *samples, size_t count, slice start,
                                  unsigned straddle_percent, slice *key);

/* Whether commits are most of the work on both sides of `key`. */
bool splitter_parts_commits(const struct load_sample *samples, size_t count, slice key);

/* Some tables are used together, and their keys begin with the same column, such as a warehouse or
 * a customer. Most transactions use only one value of that column. The rows with that value in all
 * these tables form a *colocation group*. This struct describes a cut between groups. */
struct colocation_cut {
    slice *starts; /* per index, in order: the first key of the groups to move */
    size_t count;
};

/* Find such tables, and the group from which on they have about `wanted_us` of the samples' weight.
 * Returns false if there are no such tables, or their work cannot be divided. The result is in
 * `a`. */
bool splitter_cut_groups(struct arena *a, const struct load_sample *samples, size_t count,
                         unsigned straddle_percent, uint64_t wanted_us, struct colocation_cut *out);

/* The table prefix of `key`; empty if the key belongs to no table. */
slice splitter_table_of(slice key);

/* The percentage of a side's work whose transactions also use the other side of `key`. Returns the
 * larger of the two sides' values. */
unsigned splitter_straddle_percent(const struct load_sample *samples, size_t count, slice key);

/* A key of an index that has much of the work and whose written keys ascend, so that no split can
 * divide its load. Empty if there is no such index. Sharded indexes are ignored. */
slice splitter_find_ascending(const struct load_sample *samples, size_t count);

#endif
