/* lib/cluster/hot.h: the ranges and keys on which this node works most, from its samples (kv/load.h). */
#ifndef LINERA_CLUSTER_HOT_H
#define LINERA_CLUSTER_HOT_H

#include "base/arena.h"
#include "kv/load.h"

struct placement;

enum { HOT_KEYS_MAX = 3 };

struct hot_key {
    struct load_key key;
    struct load_sum sum;
};

struct hot_range {
    uint64_t        id;
    struct load_sum sum;
    struct hot_key  keys[HOT_KEYS_MAX]; /* of tables only, the busiest first */
    size_t          key_count;
};

/* The busiest first, in `a`, which must have no account. Never yields. */
struct hot_range *placement_hot_ranges(const struct placement *p, struct arena *a, size_t *count);

#endif
