/* lib/kv/row_cache.h: the row cache, in which a gateway keeps small indexes that it reads often and
 * that are seldom written (docs/design/07-gateways.md). It needs no replica.
 *
 * The gateway holds a *cache lease* on each range's part of the index. That is a long read lease
 * (kv/read_lease.h), whose invalidations evict rows. A new leaseholder must wait for the cache
 * leases of its predecessor, but only for indexes on the *cache list*, a system key that the nodes
 * poll. So a failover is no slower for other data.
 *
 * - gateway/row_cache.c: chooses the indexes, keeps their leases, and serves reads
 * - gateway/cached_rows.c: the rows under one lease
 * - gateway/cache_list.c: polls the list, and has indexes added to it
 * - store/cache_grants.c: the list at a store, presumed cache leases, and counts of writes
 *
 * Invariants, modelled in tests/models/row_cache.pml. cache_seeds() in tests/sim/test_read_leases.c
 * checks their effect.
 * 1. Cached rows are the newest versions. They were read after the lease began and after all writes
 *    in flight, no invalidation has arrived since that read was sent, and no writer has passed the
 *    lease without one.
 * 2. A write gets a timestamp above all reads of the cache, as under any read lease.
 * 3. A gateway requests a cache lease only while the index is on the list, and has been for
 *    CACHE_LIST_DELAY_US. So a poll that began at most that long before a range lease shows every
 *    index that may be cached. Without such a poll, the leaseholder presumes that all are. */
#ifndef LINERA_KV_ROW_CACHE_H
#define LINERA_KV_ROW_CACHE_H

#include "base/account.h"
#include "kv/options.h"

struct kv;

/* Call right after kv_open(), on all nodes of a cluster or on none. Does not yield. */
status kv_start_row_cache(struct kv *kv) MUST_CHECK;

/* Charge the cached rows to `pool`, and keep them below a sixteenth of its limit. The pool belongs
 * to the store thread. NULL releases the charge, before the pool is destroyed. */
void kv_account_row_cache(struct kv *kv, struct mem_account *pool);

/* From now on, cache only the indexes whose keys `may_keep` accepts. It must not yield, and is asked
 * before each renewal. NULL: any index. */
typedef bool row_cache_rule_fn(void *ctx, slice start, slice end);
void         kv_confine_row_cache(struct kv *kv, row_cache_rule_fn *may_keep, void *ctx);

/* The number of reads and refreshed spans that this node has served from its cache. */
uint64_t kv_row_cache_reads(const struct kv *kv);

/* 600 ms by default. */
static inline uint64_t cache_lease_us(const struct kv_options *o)
{
    return 60 * o->grace_us;
}

enum {
    CACHE_LIST_DELAY_US = 3 * 1000 * 1000,
    CACHE_LIST_RENEW_US = 8 * 1000 * 1000, /* an entry with less time left is extended */
};

/* The list is a sequence of entries: an index prefix (sized), and the wall time in microseconds
 * (varint) until which it may be cached. */
#define CACHE_LIST_KEY SLICE_LIT("\x04\x37")

/* Further planted bugs for `read_lease_bugs` of struct kv_options. */
enum row_cache_bug {
    ROW_CACHE_BUG_NOT_PRESUMED = 1 << 16, /* a new leaseholder ignores the cache list */
    ROW_CACHE_BUG_STALE_FILL = 1 << 17,   /* rows are cached although an invalidation passed them */
    ROW_CACHE_BUG_OLD_READS = 1 << 18,    /* the cache serves reads below its own timestamp */
};

static inline bool row_cache_has_bug(const struct kv_options *o, enum row_cache_bug bug)
{
    return PLANTED((o->read_lease_bugs & bug) != 0);
}

#endif
