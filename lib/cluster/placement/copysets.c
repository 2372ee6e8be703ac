#include "cluster/placement/copysets.h"

#include "base/arena.h"
#include "base/hmap.h"
#include "base/sort.h"
#include "cluster/zones/zone_rule.h"

enum {
    /* A window has enough nodes for seven replicas, and for three zones of each region. */
    WINDOW_NODES = 7,
    WINDOW_ZONES = 3,
};

/* 2^64 divided by the golden ratio. Any number of its multiples are spaced almost evenly. */
#define RING_STEP UINT64_C(0x9e3779b97f4a7c15)

struct copysets {
    struct umap pairs;
};

struct region {
    slice    name;
    /* Nodes so far. Each zone uses one counter, so that zones alternate on the ring. */
    uint64_t joined[WINDOW_ZONES];
    size_t   zones_seen;
    bool     has_nodes;
    /* Its part of the current window. */
    size_t   node_count, zone_count;
    slice    zones[WINDOW_ZONES];
};

struct ring_node {
    uint64_t       position; /* first, for sorting */
    uint64_t       id;
    struct region *region;
    slice          zone;
};

struct ring {
    struct ring_node *nodes;
    struct region    *regions;
    struct hmap       counters; /* a locality up to its zone -> one of its region's `joined` */
    size_t            count, region_count, used_regions;
};

static uint64_t pair_of(uint64_t x, uint64_t y)
{
    return MIN(x, y) << 32 ^ MAX(x, y);
}

static struct region *region_of(struct ring *ring, slice name)
{
    struct region *r = ring->regions;

    while (r < ring->regions + ring->region_count && !slice_eq(r->name, name))
        r++;
    if (r == ring->regions + ring->region_count)
        ring->regions[ring->region_count++] = (struct region){.name = name};
    return r;
}

/* The zone is the tier after the region, whatever its name, or else the machine. */
static slice zone_of(const struct copyset_node *n, slice region)
{
    const char *zone = n->locality + region.size + (n->locality[region.size] == ',');

    if (*zone == '\0' && n->machine != NULL && n->machine[0] != '\0')
        return slice_cstr(n->machine);
    return slice_make(n->locality, (size_t)(zone - n->locality) + locality_tier_size(zone));
}

static void ring_add(struct ring *ring, const struct copyset_node *n)
{
    struct region *r = region_of(ring, locality_domain(n->locality, SURVIVE_REGION));
    slice          name = zone_of(n, r->name);
    uint64_t      *joined = hmap_get(&ring->counters, name), position;

    if (joined == NULL) {
        joined = &r->joined[r->zones_seen++ % WINDOW_ZONES];
        hmap_put(&ring->counters, name, joined);
    }
    position = (*joined)++ * RING_STEP;
    if (n->is_gone)
        return;
    ring->used_regions += !r->has_nodes;
    r->has_nodes = true;
    ring->nodes[ring->count++] = (struct ring_node){position, n->id, r, name};
}

static bool window_takes(const struct ring_node *n, size_t per_region)
{
    struct region *r = n->region;
    bool           adds_zone = r->zone_count < WINDOW_ZONES;

    for (size_t i = 0; i < r->zone_count && adds_zone; i++)
        adds_zone = !slice_eq(r->zones[i], n->zone);
    if (adds_zone)
        r->zones[r->zone_count++] = n->zone;
    return r->node_count++ < per_region || adds_zone;
}

/* A node of this window is also in all windows that begin between `first` and that node. So the
 * nodes of a window are all neighbors of each other. */
static void add_window(struct copysets *c, struct ring *ring, size_t first)
{
    size_t per_region = MAX((WINDOW_NODES - 1) / ring->used_regions + 1, (size_t)WINDOW_ZONES);

    for (struct region *r = ring->regions; r < ring->regions + ring->region_count; r++)
        r->node_count = r->zone_count = 0;
    for (size_t i = 0; i < ring->count; i++) {
        const struct ring_node *n = &ring->nodes[(first + i) % ring->count];

        if (window_takes(n, per_region))
            umap_put(&c->pairs, pair_of(ring->nodes[first].id, n->id), c);
    }
}

struct copysets *copysets_new(struct heap *heap, const struct copyset_node *nodes, size_t count)
{
    SCOPED(arena) struct arena *a = arena_new(heap, NULL);
    struct ring                 ring = {.nodes = ARENA_ARRAY(a, struct ring_node, count + 1),
                                        .regions = ARENA_ARRAY(a, struct region, count + 1)};
    struct copysets            *c;

    hmap_init(&ring.counters, heap);
    for (size_t i = 0; i < count; i++)
        ring_add(&ring, &nodes[i]);
    hmap_deinit(&ring.counters);
    if (ring.count <= COPYSETS_SMALL_CLUSTER)
        return NULL;
    sort_stable(heap, ring.nodes, ring.count, sizeof *ring.nodes, sort_compare_u64, NULL);
    c = heap_must_alloc(heap, 1, sizeof *c);
    umap_init(&c->pairs, heap);
    for (size_t i = 0; i < ring.count; i++)
        add_window(c, &ring, i);
    return c;
}

void copysets_free(struct copysets *c)
{
    if (c != NULL)
        umap_deinit(&c->pairs);
    heap_free(c);
}

bool copysets_are_neighbors(const struct copysets *c, uint64_t x, uint64_t y)
{
    return c == NULL || umap_has(&c->pairs, pair_of(x, y));
}
