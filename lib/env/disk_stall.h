/* lib/env/disk_stall.h: how slow disks extend timeouts, and when a disk counts as stalled
 * (docs/design/09-failures.md, "Slow disks").
 *
 * All values are hints for timeouts. No lease and no other safety property may depend on them. Any
 * thread of a node may read them. */
#ifndef LINERA_ENV_DISK_STALL_H
#define LINERA_ENV_DISK_STALL_H

#include "env/env.h"

enum {
    DISK_DELAY_LEAST_US = 50 * 1000,     /* the base timeouts allow for faster syncs */
    DISK_DELAY_MAX_US = 5 * 1000 * 1000, /* timeouts do not follow a disk beyond this */
    /* A log write waits for the one in progress, and each may be a slow write and a slow sync. */
    SYNCS_PER_WRITE = 4,
    SYNCS_PER_COMMIT = 2 * SYNCS_PER_WRITE, /* also for an election */
};

/* The disk delay: the longest of the log's last two syncs and the one in progress, up to
 * DISK_DELAY_MAX_US. 0: it is below DISK_DELAY_LEAST_US. */
uint64_t env_disk_delay_us(struct env *env);
/* The same for the shorter of two consecutive syncs, so that a single stall does not count. */
uint64_t env_disk_sustained_delay_us(struct env *env);

/* The disk delay that most of the store's reachable peers have at least; 0 without peers. */
void     env_set_peer_disk_delay_us(struct env *env, uint64_t us);
uint64_t env_peer_disk_delay_us(struct env *env);

/* Add this to a timeout that must outlast a commit. It is 0 unless this node's disk is slow, or
 * those of most peers are. */
uint64_t env_commit_delay_us(struct env *env);

/* Whether syncs take seconds, and much longer than at most peers: clients should use another
 * node. */
bool env_disk_is_stalled(struct env *env);

/* Wait while the disk is stalled. CANCELLED.
 *
 * A transaction needs a timestamp, and the clock must sync its upper bound before it issues one.
 * That wait cannot be cancelled. So work that has a deadline waits here before it begins a
 * transaction. */
status MAY_YIELD env_await_disk(struct env *env) MUST_CHECK;

#endif
