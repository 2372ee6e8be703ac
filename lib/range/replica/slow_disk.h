/* lib/range/replica/slow_disk.h: what slow disks mean for leases and elections
 * (docs/design/09-failures.md, "Slow disks"). */
#ifndef LINERA_RANGE_REPLICA_SLOW_DISK_H
#define LINERA_RANGE_REPLICA_SLOW_DISK_H

#include <stdbool.h>
#include <stdint.h>

struct store;

/* Whether that node's disk is much slower than most others, or was until a few seconds ago. Such a
 * node should hold no leases. It may be this node. False for a store that shares no range with this
 * one. Takes constant time. */
bool store_has_slow_disk(const struct store *s, uint64_t node_id);

/* The `disk_ticks` callback of a replica's Raft driver. */
uint32_t replica_disk_ticks(void *replica);

#endif
