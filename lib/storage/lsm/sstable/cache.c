#include "storage/lsm/sstable/cache.h"

#include <string.h>

#include "base/heap_retention.h"
#include "base/assert.h"
#include "base/hmap.h"
#include "base/list.h"
#include "base/planted.h"
#include "base/try_lock.h"

enum queue { QUEUE_SMALL, QUEUE_MAIN, QUEUES };

/* The components of cached.refs. */
enum { IN_CACHE = 1, ONE_PIN = 2 };

enum {
    USES_MAX = 3,
    SMALL_PART = 10, /* the small queue has a tenth */
    SLOTS_LEAST = 64,
    SHARD_SIZE_LEAST = 8 << 20,
    SHARDS_MAX = 64,
    TABLE_LISTS = 256,
    PINNED_SKIPS_MAX = 64, /* per queue, in one eviction attempt */
    EDGE_SIZE = 2 * CACHE_LINE_SIZE,
    PREFETCH_MAX = 8 << 10,
    HUGE_FROM = 64 << 20,
    REGION_SIZE = 32 << 20, /* the unit in which the allocator maps memory */
    HUGE_REGIONS = 64,
    GHOST_BLOCK = 4096, /* bytes of capacity per ghost entry */
};

/* A slot of the open-addressing hash table. It duplicates the fields needed to prefetch a block. */
struct slot {
    uint64_t            hash;
    struct cached      *cached; /* NULL: empty */
    const struct block *block;
};

/* The lock protects all non-atomic fields, and the cache's fields in the shard's blocks. */
struct cache_shard {
    struct try_lock      lock;
    _Atomic bool         is_over; /* a hint: pinned blocks keep it above capacity */
    struct slot         *slots;
    size_t               slot_count, count; /* a power of two, at most half of which is used */
    struct cache_metrics metrics;           /* only those that change on every hit */
    struct cache        *cache;
    size_t               size, small_size;
    struct list          queues[QUEUES]; /* the oldest first */
    uint64_t            *ghosts;         /* hash table of recent evictions from the small queue */
    struct list          by_table[TABLE_LISTS]; /* by table */
};

struct cache {
    size_t               shard_count; /* a power of two */
    size_t               shard_capacity, ghost_count;
    struct cache_shard  *shards;
    _Atomic bool         wipes; /* overwrite blocks when freeing them */
    char                 apart[CACHE_LINE_SIZE];
    /* These imply no memory ordering. */
    _Atomic size_t       size_reached;
    _Atomic uintptr_t    huge_regions[HUGE_REGIONS]; /* by a hash of the address; 0: none */
    struct cache_metrics metrics;
};

static uint64_t hash_of(uint64_t table, uint64_t offset)
{
    return hash_u64(hash_u64(table) ^ offset);
}

static struct cache_shard *shard_of(const struct cache *c, uint64_t hash)
{
    return &c->shards[hash >> 48 & (c->shard_count - 1)];
}

static void shard_init(struct cache *c, struct cache_shard *s, struct heap *heap)
{
    s->cache = c;
    s->slot_count = SLOTS_LEAST;
    s->slots = heap_must_alloc(heap, s->slot_count, sizeof *s->slots);
    s->ghosts = heap_must_alloc(heap, c->ghost_count, sizeof *s->ghosts);
    for (size_t i = 0; i < QUEUES; i++)
        list_init(&s->queues[i]);
    for (size_t i = 0; i < TABLE_LISTS; i++)
        list_init(&s->by_table[i]);
}

struct cache *cache_new(struct heap *heap, size_t capacity)
{
    struct cache *c = heap_must_alloc(heap, 1, sizeof *c);

    c->shard_count = 1;
    while (c->shard_count < SHARDS_MAX && capacity / (2 * c->shard_count) >= SHARD_SIZE_LEAST)
        c->shard_count *= 2;
    c->shard_capacity = capacity / c->shard_count;
    c->ghost_count = SLOTS_LEAST;
    while (c->ghost_count < c->shard_capacity / GHOST_BLOCK)
        c->ghost_count *= 2;
    c->shards = heap_must_alloc(heap, c->shard_count, sizeof *c->shards);
    for (size_t i = 0; i < c->shard_count; i++)
        shard_init(c, &c->shards[i], heap);
    return c;
}

/* ---- slots ---- */

static struct slot *slot_at(const struct cache_shard *s, uint64_t position)
{
    return &s->slots[position & (s->slot_count - 1)];
}

/* Returns the block's slot, or the empty slot where it would go. */
static struct slot *place_of(const struct cache_shard *s, uint64_t hash, uint64_t table,
                             uint64_t offset)
{
    for (uint64_t at = hash;; at++) {
        struct slot *slot = slot_at(s, at);

        if (slot->cached == NULL)
            return slot;
        if (slot->hash != hash)
            continue;
        PREFETCH(slot->block);
        PREFETCH((const char *)slot->block + 2 * CACHE_LINE_SIZE);
        if (slot->cached->table == table && slot->cached->offset == offset)
            return slot;
    }
}

/* Backward-shift deletion: closes the hole, so that no probe sequence ends early. */
static void vacate(const struct cache_shard *s, const struct slot *slot)
{
    size_t mask = s->slot_count - 1, gap = (size_t)(slot - s->slots);

    for (size_t at = gap + 1; slot_at(s, at)->cached != NULL; at++) {
        if (((at - slot_at(s, at)->hash) & mask) >= ((at - gap) & mask)) {
            *slot_at(s, gap) = *slot_at(s, at);
            gap = at;
        }
    }
    *slot_at(s, gap) = (struct slot){0};
}

static void grow(struct cache_shard *s)
{
    struct slot *old = s->slots;
    size_t       old_count = s->slot_count;

    if (s->count < s->slot_count / 2)
        return;
    s->slot_count *= 2;
    s->slots = heap_must_alloc(heap_current(), s->slot_count, sizeof *s->slots);
    for (size_t i = 0; i < old_count; i++) {
        uint64_t at = old[i].hash;

        if (old[i].cached == NULL)
            continue;
        while (slot_at(s, at)->cached != NULL)
            at++;
        *slot_at(s, at) = old[i];
    }
    heap_free(old);
}

/* ---- pins ---- */

static void cached_free(struct cached *b)
{
    if (PLANTED(b->shard->cache->wipes))
        explicit_bzero(b->block->raw, b->block->raw_size);
    heap_free(b->block);
    heap_free(b);
}

/* An unpinned block can be pinned only under the lock. */
static bool is_pinned(const struct cached *b)
{
    return atomic_load_explicit(&b->refs, memory_order_relaxed) >= ONE_PIN;
}

struct cached *cache_pin(struct cached *b)
{
    if (atomic_fetch_add_explicit(&b->refs, ONE_PIN, memory_order_relaxed) == IN_CACHE)
        metric_gauge_add(&b->shard->metrics.pinned, b->size);
    return b;
}

/* Removes the block from its shard. Existing pins remain valid. */
static void drop(struct cached *b)
{
    struct cache_shard *s = b->shard;
    const struct slot  *at = place_of(s, hash_of(b->table, b->offset), b->table, b->offset);
    uint32_t            size = b->size;

    ASSERT(at->cached == b);
    vacate(s, at);
    list_remove(&b->link);
    list_remove(&b->by_table);
    s->count--;
    s->size -= size;
    if (b->queue == QUEUE_SMALL)
        s->small_size -= size;
    metric_gauge_add(&s->cache->metrics.bytes, -(int64_t)size);
    if (atomic_fetch_sub_explicit(&b->refs, IN_CACHE, memory_order_acq_rel) == IN_CACHE)
        cached_free(b);
    else
        metric_gauge_add(&s->metrics.pinned, -(int64_t)size);
}

static struct cached *oldest_of(const struct list *queue)
{
    return CONTAINER_OF(queue->next, struct cached, link);
}

void cache_free(struct cache *c)
{
    if (c == NULL)
        return;
    for (struct cache_shard *s = c->shards; s < c->shards + c->shard_count; s++) {
        for (const struct list *queue = s->queues; queue < s->queues + QUEUES; queue++) {
            while (!list_empty(queue)) {
                ASSERT(!is_pinned(oldest_of(queue)));
                drop(oldest_of(queue));
            }
        }
        heap_free(s->slots);
        heap_free(s->ghosts);
    }
    heap_free(c->shards);
    heap_free(c);
}

struct cached *cache_get(struct cache *c, uint64_t table, uint64_t offset)
{
    uint64_t            hash = hash_of(table, offset);
    struct cache_shard *s = shard_of(c, hash);
    struct cached      *b;

    if (!try_lock_briefly(&s->lock))
        return NULL;
    b = place_of(s, hash, table, offset)->cached;
    if (b != NULL) {
        metric_add(&s->metrics.hits, 1);
        if (b->uses < USES_MAX)
            b->uses++;
        (void)cache_pin(b);
    }
    try_lock_release(&s->lock);
    return b;
}

/* ---- prefetching ---- */

static void prefetch(const char *from, const char *to)
{
    for (; from <= to; from += CACHE_LINE_SIZE)
        PREFETCH_LATER(from);
}

/* Does not dereference the block: only its address is known so far. */
static void prefetch_ends(const struct cache_shard *s, uint64_t hash, size_t size)
{
    for (uint64_t at = hash; slot_at(s, at)->cached != NULL; at++) {
        const struct slot *slot = slot_at(s, at);
        const char        *start = (const char *)slot->block;

        if (slot->hash != hash)
            continue;
        PREFETCH_WRITE(slot->cached);
        prefetch(start, start + EDGE_SIZE);
        prefetch(start + size, start + size + EDGE_SIZE);
        return;
    }
}

/* The CPU drops prefetches when it has too many. So for wide entries this prefetches only the
 * edges, which hold the keys and the headers of the values. */
static void prefetch_entries(const struct cached *cached)
{
    const struct block *b;
    const struct page  *p;

    if (cached == NULL)
        return;
    b = cached->block;
    if (b->has_columns) { /* its column descriptors and first keys */
        prefetch(b->raw, (const char *)column_block_prefix(block_columns(b)).data + EDGE_SIZE);
        return;
    }
    p = block_page(b);
    if (b->raw_size < p->count * 4U * EDGE_SIZE) {
        prefetch(b->raw, b->raw + MIN(b->raw_size, (size_t)PREFETCH_MAX));
        return;
    }
    for (unsigned i = 0; i < p->count; i++)
        prefetch(page_body(p, i) - EDGE_SIZE / 2, page_body(p, i) + EDGE_SIZE);
}

/* A software pipeline: each stage reads only what the previous stage prefetched one block
 * earlier. */
void cache_prefetch(const struct cache *c, uint64_t table,
                    const struct block_handle next[CACHE_PREFETCH_DEPTH])
{
    for (size_t i = CACHE_PREFETCH_DEPTH; i-- > 0;) {
        uint64_t            hash = hash_of(table, next[i].offset);
        struct cache_shard *s = shard_of(c, hash);

        if (!try_lock_once(&s->lock))
            continue;
        if (i == 2)
            PREFETCH(slot_at(s, hash));
        else if (i == 1)
            prefetch_ends(s, hash, next[i].raw_size);
        else
            prefetch_entries(place_of(s, hash, table, next[i].offset)->cached);
        try_lock_release(&s->lock);
    }
}

/* ---- eviction ---- */

static void enqueue(struct cached *b, enum queue queue)
{
    b->queue = (uint8_t)queue;
    list_push_back(&b->shard->queues[queue], &b->link);
    if (queue == QUEUE_SMALL)
        b->shard->small_size += b->size;
}

static void requeue(struct cached *b, enum queue queue)
{
    list_remove(&b->link);
    if (b->queue == QUEUE_SMALL)
        b->shard->small_size -= b->size;
    enqueue(b, queue);
}

static uint64_t *ghost_at(const struct cache_shard *s, uint64_t hash)
{
    return &s->ghosts[hash >> 1 & (s->cache->ghost_count - 1)];
}

static void evict(struct cached *b)
{
    uint64_t hash = hash_of(b->table, b->offset);

    if (b->queue == QUEUE_SMALL)
        *ghost_at(b->shard, hash) = hash;
    metric_add(&b->shard->cache->metrics.evictions, 1);
    drop(b);
}

/* Evicts or requeues the oldest block of a queue, which must be unpinned. */
static void evict_or_requeue(struct cached *b)
{
    if (b->uses == 0) {
        evict(b);
        return;
    }
    b->uses = b->queue == QUEUE_SMALL ? 0 : b->uses - 1;
    requeue(b, QUEUE_MAIN);
}

/* Pinned blocks stay. If there are many, eviction continues when they are released. */
static void evict_to_fit(struct cache_shard *s, size_t capacity, size_t pinned_skips_max)
{
    size_t passed[QUEUES] = {0};

    while (s->size > capacity) {
        bool           small_can = s->small_size > 0 && passed[QUEUE_SMALL] < pinned_skips_max;
        bool           main_can = s->size > s->small_size && passed[QUEUE_MAIN] < pinned_skips_max;
        bool           small = small_can && (s->small_size > capacity / SMALL_PART || !main_can);
        enum queue     queue = small ? QUEUE_SMALL : QUEUE_MAIN;
        struct cached *b;

        if (!small_can && !main_can)
            break;
        b = oldest_of(&s->queues[queue]);
        if (is_pinned(b)) {
            passed[queue]++;
            requeue(b, queue);
        } else {
            evict_or_requeue(b);
        }
    }
    atomic_store_explicit(&s->is_over, s->size > s->cache->shard_capacity, memory_order_relaxed);
}

static NOINLINE void evict_if_last(struct cached *b)
{
    struct cache_shard *s = b->shard;

    if (!try_lock_briefly(&s->lock))
        return;
    if (s->size > s->cache->shard_capacity && atomic_load(&b->refs) == ONE_PIN + IN_CACHE)
        evict(b);
    atomic_store_explicit(&s->is_over, s->size > s->cache->shard_capacity, memory_order_relaxed);
    try_lock_release(&s->lock);
}

/* The release and acquire on `refs` order all reads of a block before it is freed. */
void cache_release(struct cached *b)
{
    struct cache_shard *s;
    uint32_t            size, refs;

    if (b == NULL)
        return;
    s = b->shard;
    size = b->size;
    if (UNLIKELY(atomic_load_explicit(&s->is_over, memory_order_relaxed)))
        evict_if_last(b);
    refs = atomic_fetch_sub_explicit(&b->refs, ONE_PIN, memory_order_acq_rel);
    if (refs == ONE_PIN)
        cached_free(b);
    else if (refs == ONE_PIN + IN_CACHE)
        metric_gauge_add(&s->metrics.pinned, -(int64_t)size);
}

/* ---- admission ---- */

/* `region` may be 0. */
static void replace_huge_region(_Atomic uintptr_t *slot, uintptr_t region)
{
    uintptr_t old = atomic_exchange(slot, region);

    if (old != region && old != 0)
        heap_stop_huge((void *)old, REGION_SIZE);
    if (old != region && region != 0)
        heap_advise_huge((void *)region, REGION_SIZE);
}

/* While a large cache grows, the allocator's region around a new block will soon be full of blocks.
 * With small pages, page faults and TLB misses would cost as much as the reads. Evictions
 * leave holes, which the kernel would gradually fill, so the request ends before they begin. */
static void ask_for_huge_pages(struct cache *c, const struct block *block)
{
    uintptr_t region = (uintptr_t)block / REGION_SIZE * REGION_SIZE;
    size_t    size = cache_size(c);

    if (size <= HUGE_FROM || size <= c->size_reached)
        return;
    c->size_reached = size;
    if (size < c->shard_capacity / 8 * 7 * c->shard_count) {
        replace_huge_region(&c->huge_regions[region / REGION_SIZE % HUGE_REGIONS], region);
        return;
    }
    c->size_reached = SIZE_MAX;
    for (size_t i = 0; i < HUGE_REGIONS; i++)
        replace_huge_region(&c->huge_regions[i], 0);
}

struct cached *cache_wrap(struct cache *c, struct block *block)
{
    struct cached *b = heap_must_alloc(heap_current(), 1, sizeof *b);

    metric_add(&c->metrics.misses, 1);
    b->block = block;
    b->shard = c->shards;
    b->size = block->memory_size + (uint32_t)sizeof *b;
    atomic_init(&b->refs, ONE_PIN);
    return b;
}

static void admit(struct cache_shard *s, struct slot *at, uint64_t hash, struct cached *b)
{
    b->shard = s;
    atomic_store_explicit(&b->refs, ONE_PIN + IN_CACHE, memory_order_relaxed);
    *at = (struct slot){hash, b, b->block};
    list_push_back(&s->by_table[b->table % TABLE_LISTS], &b->by_table);
    s->count++;
    s->size += b->size;
    metric_gauge_add(&s->cache->metrics.bytes, b->size);
    metric_gauge_add(&s->metrics.pinned, b->size);
    enqueue(b, *ghost_at(s, hash) == hash ? QUEUE_MAIN : QUEUE_SMALL);
    evict_to_fit(s, s->cache->shard_capacity, MIN(s->count, (size_t)PINNED_SKIPS_MAX));
    grow(s);
}

struct cached *cache_put(struct cache *c, uint64_t table, uint64_t offset, struct block *block)
{
    uint64_t            hash = hash_of(table, offset);
    struct cache_shard *s = shard_of(c, hash);
    struct cached      *b = cache_wrap(c, block), *earlier;
    struct slot        *at;

    b->table = table;
    b->offset = offset;
    if (!try_lock_briefly(&s->lock))
        return b;
    at = place_of(s, hash, table, offset);
    earlier = at->cached != NULL ? cache_pin(at->cached) : NULL;
    if (earlier == NULL)
        admit(s, at, hash, b);
    try_lock_release(&s->lock);
    if (earlier != NULL) {
        cached_free(b);
        return earlier;
    }
    ask_for_huge_pages(c, block);
    return b;
}

/* Blocks in a locked shard are skipped. They are never requested again, so they age out. */
void cache_drop_table(struct cache *c, uint64_t table)
{
    for (struct cache_shard *s = c->shards; s < c->shards + c->shard_count; s++) {
        if (!try_lock_briefly(&s->lock))
            continue;
        LIST_FOR_EACH (it, &s->by_table[table % TABLE_LISTS]) {
            struct cached *b = CONTAINER_OF(it, struct cached, by_table);

            if (b->table == table)
                drop(b);
        }
        try_lock_release(&s->lock);
    }
}

void cache_evict_all(struct cache *c)
{
    c->wipes = true;
    for (struct cache_shard *s = c->shards; s < c->shards + c->shard_count; s++) {
        if (!try_lock_briefly(&s->lock))
            continue;
        evict_to_fit(s, 0, (USES_MAX + 2) * s->count);
        try_lock_release(&s->lock);
    }
}

/* ---- statistics ---- */

size_t cache_size(const struct cache *c)
{
    return (size_t)metric_gauge_get(&c->metrics.bytes);
}

uint64_t cache_misses(const struct cache *c)
{
    return metric_get(&c->metrics.misses);
}

#define X(...) METRIC_DESC(struct cache_metrics, __VA_ARGS__)
static const struct metric_desc metric_descs[] = {CACHE_METRICS(X)};
#undef X

void cache_register_metrics(const struct cache *c, struct metrics *m, const char *labels)
{
    metrics_add(m, metric_descs, ARRAY_LEN(metric_descs), &c->metrics, labels);
    for (size_t i = 0; i < c->shard_count; i++)
        metrics_add(m, metric_descs, ARRAY_LEN(metric_descs), &c->shards[i].metrics, labels);
}
