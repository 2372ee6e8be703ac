/* lib/cluster/placement/splitter.h: chooses the key for a load-based split from samples of a
 * range's load. These are pure functions. Samples must be in key order, as load_pick() returns
 * them. */
#ifndef LINERA_CLUSTER_PLACEMENT_SPLITTER_H
#define LINERA_CLUSTER_PLACEMENT_SPLITTER_H

#include "base/arena.h"
#include "kv/load.h"

enum {
    SPLITTER_SAMPLES = 256,       /* enough to choose a key */
    SPLITTER_CLIENT_SAMPLES = 12, /* enough to tell where the clients of some keys are */
};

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

/* As splitter_choose(), but the limit applies only to commits: reads on both sides cost one more
 * request, and no Raft entry. Changes the samples. */
enum split_result splitter_choose_across_reads(struct load_sample *samples, size_t count,
                                               slice start, unsigned straddle_percent, slice *key);

/* Whether commits are most of the work on both sides of `key`. */
bool splitter_parts_commits(const struct load_sample *samples, size_t count, slice key);

/* These three take the samples of a family (families.h), whose keys are reduced to the value of the
 * first column. The cuts point into the samples. */

/* The percentage of the work whose transactions use several values. */
unsigned splitter_mixed_percent(const struct load_sample *samples, size_t count);
/* If most values have `client_percent` of their requests from the clients of one node, find the
 * values at which that node changes, in order. `cuts` has `count` places. Returns their number. */
size_t   splitter_cut_by_clients(const struct load_sample *samples, size_t count,
                                 unsigned client_percent, slice *cuts);
/* Find the value that best halves the work. False: one value has nearly all, or the values
 * ascend. */
bool     splitter_halve_values(const struct load_sample *samples, size_t count, slice *cut);

/* The table prefix of `key`; empty if the key belongs to no table. */
slice splitter_table_of(slice key);

/* The percentage of a side's work whose transactions also use the other side of `key`. Returns the
 * larger of the two sides' values. */
unsigned splitter_straddle_percent(const struct load_sample *samples, size_t count, slice key);

/* A key of an index that has much of the work and whose written keys ascend, so that no split can
 * divide its load. Empty if there is no such index. Sharded indexes are ignored. */
slice splitter_find_ascending(const struct load_sample *samples, size_t count);

#endif
