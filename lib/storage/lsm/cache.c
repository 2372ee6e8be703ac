#include "storage/lsm/cache.h"

#include <string.h>

#include "base/assert.h"
#include "base/hmap.h"
#include "base/list.h"
#include "base/planted.h"

enum queue { QUEUE_NONE, QUEUE_SMALL, QUEUE_MAIN };

enum {
    USES_MAX = 3,
    SMALL_PART = 10, /* the small queue has a tenth */
    SLOTS_LEAST = 64,
    EDGE_SIZE = 2 * CACHE_LINE_SIZE,
    PREFETCH_MAX = 8 << 10,
    HUGE_FROM = 64 << 20,
    REGION_SIZE = 32 << 20, /* what the allocator takes from the system at once */
    GHOST_BLOCK = 4096,     /* one ghost for so many bytes of capacity */
};

/* Open addressing. A slot repeats what is needed to ask for a block's memory early. */
struct slot {
    uint64_t            hash;
    struct cached      *cached; /* NULL: empty */
    const struct block *block;
};

struct cache {
    struct heap         *heap;
    size_t               capacity, size, small_size;
    size_t               held_size, small_held_size; /* of that, what somebody holds */
    struct slot         *slots;
    size_t               slot_count, count; /* a power of two, at most half of which is used */
    size_t               size_reached;
    uintptr_t            huge_region; /* the last one */
    struct list          small, main; /* the oldest first */
    struct umap          tables;      /* number -> struct list of its blocks, `mates` */
    uint64_t            *ghosts; /* hashes of what has left the small queue, by hash: the newest */
    size_t               ghost_count;
    bool                 wipes; /* the blocks that it frees */
    struct cache_metrics metrics;
};

static uint64_t hash_of(uint64_t table, uint64_t offset)
{
    return hash_u64(hash_u64(table) ^ offset);
}

static struct slot *slots_new(struct heap *heap, size_t count)
{
    return heap_must_alloc(heap, count, sizeof(struct slot));
}

struct cache *cache_new(struct heap *heap, size_t capacity)
{
    struct cache *c = heap_must_alloc(heap, 1, sizeof *c);

    c->heap = heap;
    c->capacity = capacity;
    c->slot_count = SLOTS_LEAST;
    c->slots = slots_new(heap, c->slot_count);
    c->ghost_count = SLOTS_LEAST;
    while (c->ghost_count < capacity / GHOST_BLOCK)
        c->ghost_count *= 2;
    c->ghosts = heap_must_alloc(heap, c->ghost_count, sizeof *c->ghosts);
    list_init(&c->small);
    list_init(&c->main);
    umap_init(&c->tables, heap);
    return c;
}

static struct slot *slot_at(const struct cache *c, uint64_t position)
{
    return &c->slots[position & (c->slot_count - 1)];
}

/* The slot of the block, or the empty one where it would be. */
static struct slot *place_of(const struct cache *c, uint64_t table, uint64_t offset)
{
    uint64_t hash = hash_of(table, offset);

    for (uint64_t at = hash;; at++) {
        struct slot *s = slot_at(c, at);

        if (s->cached == NULL)
            return s;
        if (s->hash != hash)
            continue;
        PREFETCH(s->block);
        PREFETCH((const char *)s->block + 2 * CACHE_LINE_SIZE);
        if (s->cached->table == table && s->cached->offset == offset)
            return s;
    }
}

/* Close the gap, so that no search ends before its block. */
static void vacate(const struct cache *c, const struct slot *s)
{
    size_t mask = c->slot_count - 1, gap = (size_t)(s - c->slots);

    for (size_t at = gap + 1; slot_at(c, at)->cached != NULL; at++) {
        if (((at - slot_at(c, at)->hash) & mask) >= ((at - gap) & mask)) {
            *slot_at(c, gap) = *slot_at(c, at);
            gap = at;
        }
    }
    *slot_at(c, gap) = (struct slot){0};
}

static void grow(struct cache *c)
{
    struct slot *old = c->slots;
    size_t       old_count = c->slot_count;

    if (c->count < c->slot_count / 2)
        return;
    c->slot_count *= 2;
    c->slots = slots_new(c->heap, c->slot_count);
    for (size_t i = 0; i < old_count; i++) {
        uint64_t at = old[i].hash;

        if (old[i].cached == NULL)
            continue;
        while (slot_at(c, at)->cached != NULL)
            at++;
        *slot_at(c, at) = old[i];
    }
    heap_free(old);
}

/* While a large cache grows, the allocator's region around a new block is about to be filled with
 * blocks. On small pages their faults and misses of the TLB would cost as much as the reads. */
static void ask_for_huge_pages(struct cache *c, const struct block *block)
{
    uintptr_t region = (uintptr_t)block / REGION_SIZE * REGION_SIZE;

    if (c->size <= MAX(c->size_reached, (size_t)HUGE_FROM))
        return;
    c->size_reached = c->size;
    if (region != c->huge_region)
        heap_advise_huge((void *)region, REGION_SIZE);
    c->huge_region = region;
}

static void note_size(struct cache *c)
{
    metric_set(&c->metrics.bytes, (int64_t)c->size);
    metric_set(&c->metrics.held, (int64_t)c->held_size);
}

/* A block of a queue is held from now on, or no longer. */
static void note_held(struct cached *b, bool held)
{
    struct cache *c = b->cache;
    size_t        change = held ? b->size : 0 - (size_t)b->size;

    c->held_size += change;
    if (b->queue == QUEUE_SMALL)
        c->small_held_size += change;
}

/* Remove the block from queue and table; its holders can still use it. */
static void detach(struct cached *b)
{
    struct cache      *c = b->cache;
    const struct slot *at = place_of(c, b->table, b->offset);

    ASSERT(at->cached == b);
    vacate(c, at);
    list_remove(&b->link);
    list_remove(&b->mates);
    c->count--;
    c->size -= b->size;
    if (b->refs > 0)
        note_held(b, false);
    if (b->queue == QUEUE_SMALL)
        c->small_size -= b->size;
    b->queue = QUEUE_NONE;
}

static void cached_free(struct cached *b)
{
    if (PLANTED(b->cache->wipes))
        explicit_bzero(b->block->raw, b->block->raw_size);
    heap_free(b->block);
    heap_free(b);
}

static void drop(struct cached *b)
{
    detach(b);
    if (b->refs == 0)
        cached_free(b);
}

void cache_free(struct cache *c)
{
    size_t   pos = 0;
    uint64_t table;
    void    *blocks;

    if (c == NULL)
        return;
    while (!list_empty(&c->small) || !list_empty(&c->main)) {
        struct list   *queue = !list_empty(&c->small) ? &c->small : &c->main;
        struct cached *b = CONTAINER_OF(queue->next, struct cached, link);

        ASSERT(b->refs == 0);
        drop(b);
    }
    while (umap_next(&c->tables, &pos, &table, &blocks))
        heap_free(blocks);
    umap_deinit(&c->tables);
    heap_free(c->slots);
    heap_free(c->ghosts);
    heap_free(c);
}

struct cached *cache_hold(struct cached *b)
{
    if (b->refs++ == 0)
        note_held(b, true);
    return b;
}

struct cached *cache_get(struct cache *c, uint64_t table, uint64_t offset)
{
    struct cached *b = place_of(c, table, offset)->cached;

    if (b == NULL)
        return NULL;
    metric_add(&c->metrics.hits, 1);
    if (b->uses < USES_MAX)
        b->uses++;
    return cache_hold(b);
}

static void prefetch(const char *from, const char *to)
{
    for (; from <= to; from += CACHE_LINE_SIZE)
        PREFETCH_LATER(from);
}

/* Without a look at the block, whose address is all that is known so far. */
static void expect_ends(const struct cache *c, uint64_t hash, size_t size)
{
    for (uint64_t at = hash; slot_at(c, at)->cached != NULL; at++) {
        const struct slot *s = slot_at(c, at);
        const char        *start = (const char *)s->block;

        if (s->hash != hash)
            continue;
        PREFETCH_WRITE(s->cached);
        prefetch(start, start + EDGE_SIZE);
        prefetch(start + size, start + size + EDGE_SIZE);
        return;
    }
}

/* The CPU drops requests when it has too many. So of wide entries only the edges are asked for, where
 * their keys and the headers of their values are. */
static void expect_entries(const struct block *b)
{
    const struct page *p = block_page(b);

    if (b->raw_size < p->count * 4U * EDGE_SIZE) {
        prefetch(b->raw, b->raw + MIN(b->raw_size, (size_t)PREFETCH_MAX));
        return;
    }
    for (unsigned i = 0; i < p->count; i++)
        prefetch(page_body(p, i) - EDGE_SIZE / 2, page_body(p, i) + EDGE_SIZE);
}

/* Each step reads only what the step before it has asked for, one block earlier. */
void cache_expect(const struct cache *c, uint64_t table,
                  const struct block_handle next[CACHE_EXPECTED])
{
    const struct cached *first = place_of(c, table, next[0].offset)->cached;

    PREFETCH(slot_at(c, hash_of(table, next[2].offset)));
    expect_ends(c, hash_of(table, next[1].offset), next[1].raw_size);
    if (first != NULL)
        expect_entries(first->block);
}

/* ---- who goes ---- */

static void enqueue(struct cached *b, enum queue queue)
{
    struct cache *c = b->cache;

    b->queue = (uint8_t)queue;
    list_push_back(queue == QUEUE_SMALL ? &c->small : &c->main, &b->link);
    if (queue == QUEUE_SMALL)
        c->small_size += b->size;
}

static void move_to_main(struct cached *b)
{
    list_remove(&b->link);
    b->cache->small_size -= b->size;
    b->uses = 0;
    enqueue(b, QUEUE_MAIN);
}

static uint64_t *ghost_at(struct cache *c, uint64_t hash)
{
    return &c->ghosts[hash >> 1 & (c->ghost_count - 1)];
}

static void evict(struct cached *b)
{
    uint64_t hash = hash_of(b->table, b->offset);

    if (b->queue == QUEUE_SMALL)
        *ghost_at(b->cache, hash) = hash;
    metric_add(&b->cache->metrics.evictions, 1);
    drop(b);
}

static void to_the_back(struct list *queue, struct cached *b)
{
    list_remove(&b->link);
    list_push_back(queue, &b->link);
}

/* Look at the oldest block of a queue that has blocks without holders: evict it, or move it on. */
static void look_at_oldest(struct cache *c)
{
    bool           small_can = c->small_size > c->small_held_size;
    bool           main_can = c->size - c->small_size > c->held_size - c->small_held_size;
    bool           small = small_can && (c->small_size > c->capacity / SMALL_PART || !main_can);
    struct list   *queue = small ? &c->small : &c->main;
    struct cached *b = CONTAINER_OF(queue->next, struct cached, link);

    if (b->refs > 0) {
        to_the_back(queue, b);
    } else if (small && b->uses > 0) {
        move_to_main(b);
    } else if (!small && b->uses > 0) {
        b->uses--;
        to_the_back(queue, b);
    } else {
        evict(b);
    }
}

/* Blocks with holders stay. All others are evicted after a few rounds. */
static void make_room(struct cache *c)
{
    while (c->size > c->capacity && c->size > c->held_size)
        look_at_oldest(c);
}

void cache_release(struct cached *b)
{
    struct cache *c;

    if (b == NULL || --b->refs > 0)
        return;
    if (b->queue == QUEUE_NONE) {
        cached_free(b);
        return;
    }
    c = b->cache;
    note_held(b, false);
    if (UNLIKELY(c->size > c->capacity)) {
        make_room(c);
        note_size(c);
    }
}

struct cached *cache_pass(struct cache *c, struct block *block)
{
    struct cached *b = heap_must_alloc(c->heap, 1, sizeof *b);

    metric_add(&c->metrics.misses, 1);
    *b = (struct cached){.block = block, .cache = c, .refs = 1, .size = block->memory_size};
    list_init(&b->link);
    list_init(&b->mates);
    return b;
}

static struct list *blocks_of(struct cache *c, uint64_t table)
{
    struct list *blocks = umap_get(&c->tables, table);

    if (blocks == NULL) {
        blocks = heap_must_alloc(c->heap, 1, sizeof *blocks);
        list_init(blocks);
        umap_put(&c->tables, table, blocks);
    }
    return blocks;
}

struct cached *cache_put(struct cache *c, uint64_t table, uint64_t offset, struct block *block)
{
    struct slot   *at = place_of(c, table, offset);
    struct cached *b;
    uint64_t       hash = hash_of(table, offset);

    if (at->cached != NULL) {
        heap_free(block);
        return cache_hold(at->cached);
    }
    b = cache_pass(c, block);
    b->table = table;
    b->offset = offset;
    b->size += (uint32_t)sizeof *b;
    *at = (struct slot){hash, b, block};
    list_push_back(blocks_of(c, table), &b->mates);
    c->count++;
    c->size += b->size;
    enqueue(b, *ghost_at(c, hash) == hash ? QUEUE_MAIN : QUEUE_SMALL);
    note_held(b, true);
    make_room(c);
    grow(c);
    ask_for_huge_pages(c, block);
    note_size(c);
    return b;
}

void cache_drop_table(struct cache *c, uint64_t table)
{
    struct list *blocks = umap_remove(&c->tables, table);

    if (blocks == NULL)
        return;
    while (!list_empty(blocks))
        drop(CONTAINER_OF(blocks->next, struct cached, mates));
    heap_free(blocks);
    note_size(c);
}

void cache_evict_all(struct cache *c)
{
    c->wipes = true;
    while (c->size > c->held_size)
        look_at_oldest(c);
    note_size(c);
}

size_t cache_size(const struct cache *c)
{
    return c->size;
}

const struct cache_metrics *cache_metrics(const struct cache *c)
{
    return &c->metrics;
}

#define X(...) METRIC_DESC(struct cache_metrics, __VA_ARGS__)
static const struct metric_desc metric_descs[] = {CACHE_METRICS(X)};
#undef X

void cache_register_metrics(const struct cache *c, struct metrics *m, const char *labels)
{
    metrics_add(m, metric_descs, ARRAY_LEN(metric_descs), &c->metrics, labels);
}
