#include "auth/lobby.h"

#include "auth/address.h"
#include "base/assert.h"

struct lobby_source {
    uint64_t    id;
    struct list guests; /* the oldest first; never empty */
    size_t      count;
};

void lobby_init(struct lobby *l, struct heap *heap)
{
    umap_init(&l->sources, heap);
    l->count = 0;
}

void lobby_deinit(struct lobby *l)
{
    ASSERT(l->count == 0);
    umap_deinit(&l->sources);
}

void lobby_enter(struct lobby *l, struct lobby_guest *g, const char *peer)
{
    uint64_t             id = peer_source(peer);
    struct lobby_source *s = umap_get(&l->sources, id);

    ASSERT(g->source == NULL);
    if (s == NULL) {
        s = heap_must_alloc(l->sources.heap, 1, sizeof *s);
        s->id = id;
        list_init(&s->guests);
        umap_put(&l->sources, id, s);
    }
    g->source = s;
    list_push_back(&s->guests, &g->link);
    s->count++;
    l->count++;
}

void lobby_leave(struct lobby *l, struct lobby_guest *g)
{
    struct lobby_source *s = g->source;

    if (s == NULL)
        return;
    g->source = NULL;
    list_remove(&g->link);
    l->count--;
    if (--s->count == 0)
        heap_free(umap_remove(&l->sources, s->id));
}

struct lobby_guest *lobby_evict(struct lobby *l)
{
    struct lobby_source *largest = NULL;
    struct lobby_guest  *g;
    uint64_t             id;
    void                *value;

    for (size_t at = 0; umap_next(&l->sources, &at, &id, &value);) {
        struct lobby_source *s = value;

        if (largest == NULL || s->count > largest->count)
            largest = s;
    }
    if (largest == NULL)
        return NULL;
    g = CONTAINER_OF(largest->guests.next, struct lobby_guest, link);
    lobby_leave(l, g);
    return g;
}
