/* lib/storage/lsm/cache.h: blocks of tables in memory, up to a size.
 *
 * S3-FIFO (Yang, Zhang, Qiu, Yue, Vinayak, "FIFO queues are all you need for cache eviction", SOSP
 * 2023): a new block enters a small queue, and only one that is asked for again while it is there,
 * or soon after it has left, gets into the main one. So a scan passes through a tenth of the cache
 * and leaves the rest as it was. A hit changes a counter, nothing else.
 *
 * Blocks with holders stay, so they may raise the cache above its size until they are released.
 *
 * Any thread may use a cache, and none waits for another: a shard that stays busy counts as a miss. A
 * block must not change once the cache has it. The cache also allocates from heap_current().
 */
#ifndef LINERA_STORAGE_LSM_CACHE_H
#define LINERA_STORAGE_LSM_CACHE_H

#include "base/metrics.h"
#include "storage/lsm/block.h"

struct cache;

/* A block, in the cache unless the cache has no room for it. The caller holds it until it releases
 * it. */
struct cached {
    struct block       *block;
    /* the cache's */
    struct cache_shard *shard;
    struct list         link;  /* of its queue */
    struct list         mates; /* of its table, and some others */
    uint64_t            table, offset;
    _Atomic uint32_t    refs;
    uint32_t            size;
    uint8_t             uses; /* since it entered its queue, up to 3 */
    uint8_t             queue;
};

/* `capacity` in bytes. Never NULL. */
struct cache *cache_new(struct heap *heap, size_t capacity);
/* Nothing may be held. Accepts NULL. */
void          cache_free(struct cache *c);

/* The block of the table at the offset, held until cache_release(); NULL when it is not there. */
struct cached *cache_get(struct cache *c, uint64_t table, uint64_t offset);
/* A hint: a scan will ask for these data blocks, one after the other. */
enum { CACHE_EXPECTED = 3 };
void           cache_expect(const struct cache *c, uint64_t table,
                            const struct block_handle next[CACHE_EXPECTED]);
/* Put a block in, taking it over, and hold it. When another fiber was faster, its block is given
 * instead and this one freed. */
struct cached *cache_put(struct cache *c, uint64_t table, uint64_t offset, struct block *block);
/* Hold a block without keeping it: what a scan reads once. */
struct cached *cache_pass(struct cache *c, struct block *block);
/* Once more held. */
struct cached *cache_hold(struct cached *b);
/* Accepts NULL. */
void           cache_release(struct cached *b);
/* The table is gone: drop its blocks; those held go when they are released. */
void           cache_drop_table(struct cache *c, uint64_t table);
/* For tests: evict every block that has no holder. From then on blocks are wiped when they are freed,
 * so that a late read goes wrong also without a sanitizer. */
void           cache_evict_all(struct cache *c);

size_t   cache_size(const struct cache *c);
uint64_t cache_misses(const struct cache *c);

/*  kind       field           name                                help */
#define CACHE_METRICS(X)                                                                           \
    X(COUNTER, hits, "storage_cache_hits_total", "Blocks found in the block cache.")               \
    X(COUNTER, misses, "storage_cache_misses_total", "Blocks that had to be read.")                \
    X(COUNTER, evictions, "storage_cache_evictions_total", "Blocks given up for others.")          \
    X(GAUGE, bytes, "storage_cache_bytes", "Memory held by the block cache.")                      \
    X(GAUGE, held, "storage_cache_held_bytes",                                                     \
      "Of the memory of the block cache, what was in use when it last changed.")

struct cache_metrics {
    CACHE_METRICS(METRIC_FIELD)
};

void cache_register_metrics(const struct cache *c, struct metrics *m, const char *labels);

#endif
