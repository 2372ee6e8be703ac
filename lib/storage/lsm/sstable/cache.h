/* lib/storage/lsm/sstable/cache.h: the block cache: a sharded, size-limited cache of SSTable
 * blocks.
 *
 * Eviction uses S3-FIFO (Yang, Zhang, Qiu, Yue, Vinayak, "FIFO queues are all you need for cache
 * eviction", SOSP 2023). A new block enters a small queue. It is promoted to the main queue only if
 * it is requested again while there, or soon after leaving. So a scan displaces only a tenth of the
 * cache. A hit only updates a counter.
 *
 * Pinned blocks are not evicted, so the cache may exceed its capacity until they are released.
 *
 * Any thread may use a cache, and none blocks: a shard that stays locked counts as a miss. A block
 * must not change once it is in the cache. The cache also allocates from heap_current(). */
#ifndef LINERA_STORAGE_LSM_SSTABLE_CACHE_H
#define LINERA_STORAGE_LSM_SSTABLE_CACHE_H

#include "base/metrics.h"
#include "storage/lsm/sstable/block.h"

struct cache;

/* A handle to a block, which is in the cache unless it did not fit. It pins the block until the
 * caller releases it. */
struct cached {
    struct block       *block;
    /* owned by the cache */
    struct cache_shard *shard;
    struct list         link;     /* in its queue */
    struct list         by_table; /* in the list for its table, which some other tables share */
    uint64_t            table, offset;
    _Atomic uint32_t    refs;
    uint32_t            size;
    uint8_t             uses; /* hits since it entered its queue, up to 3 */
    uint8_t             queue;
};

/* `capacity` in bytes. Never NULL. */
struct cache *cache_new(struct heap *heap, size_t capacity);
/* No block may be pinned. Accepts NULL. */
void          cache_free(struct cache *c);

/* Looks up a block and pins it until cache_release(). Returns NULL on a miss. */
struct cached *cache_get(struct cache *c, uint64_t table, uint64_t offset);
/* Prefetches into the CPU cache: a scan will request these data blocks next, in order. */
enum { CACHE_PREFETCH_DEPTH = 3 };
void           cache_prefetch(const struct cache *c, uint64_t table,
                              const struct block_handle next[CACHE_PREFETCH_DEPTH]);
/* Inserts and pins a block, taking ownership. If another fiber has inserted it first, frees `block`
 * and returns the existing one. */
struct cached *cache_put(struct cache *c, uint64_t table, uint64_t offset, struct block *block);
/* Wraps a block in a pinned handle without caching it, for blocks that a scan reads once. */
struct cached *cache_wrap(struct cache *c, struct block *block);
/* Adds another pin. */
struct cached *cache_pin(struct cached *b);
/* Accepts NULL. */
void           cache_release(struct cached *b);
/* Drops the blocks of a deleted table. Pinned blocks are freed when they are released. */
void           cache_drop_table(struct cache *c, uint64_t table);
/* For tests: evicts every unpinned block. From then on blocks are overwritten when freed, so that a
 * use after free fails even without a sanitizer. */
void           cache_evict_all(struct cache *c);

size_t   cache_size(const struct cache *c);
uint64_t cache_misses(const struct cache *c);

/*  kind       field           name                                help */
#define CACHE_METRICS(X)                                                                           \
    X(COUNTER, hits, "linera_storage_cache_hits_total", "Blocks found in the block cache.")        \
    X(COUNTER, misses, "linera_storage_cache_misses_total", "Blocks that had to be read.")         \
    X(COUNTER, evictions, "linera_storage_cache_evictions_total",                                  \
      "Blocks evicted from the block cache.")                                                      \
    X(GAUGE, bytes, "linera_storage_cache_bytes", "Memory held by the block cache.")               \
    X(GAUGE, pinned, "linera_storage_cache_held_bytes",                                            \
      "Memory of pinned blocks when the block cache last changed.")

struct cache_metrics {
    CACHE_METRICS(METRIC_FIELD)
};

void cache_register_metrics(const struct cache *c, struct metrics *m, const char *labels);

#endif
