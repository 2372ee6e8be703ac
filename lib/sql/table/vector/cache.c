#include "sql/table/vector/cache.h"

#include "base/assert.h"
#include "base/hmap.h"
#include "base/list.h"

struct cached {
    struct list link;
    size_t      key_size, value_size;
    char        bytes[]; /* the value, then the key */
};

struct centroid_cache {
    struct heap        *heap;
    struct mem_account *account;
    size_t              size, size_max;
    struct hmap         by_key;
    struct list         by_use; /* least recent first */
};

static size_t charge_for(size_t key_size, size_t value_size)
{
    return sizeof(struct cached) + 2 * key_size + value_size;
}

struct centroid_cache *centroid_cache_new(struct heap *heap, struct mem_account *account,
                                          size_t size_max)
{
    struct centroid_cache *cache = heap_must_alloc(heap, 1, sizeof *cache);

    *cache = (struct centroid_cache){.heap = heap, .account = account, .size_max = size_max};
    hmap_init(&cache->by_key, heap);
    list_init(&cache->by_use);
    return cache;
}

static void shrink(struct centroid_cache *cache, size_t size_max)
{
    while (cache->size > size_max) {
        struct cached *e = CONTAINER_OF(list_pop_front(&cache->by_use), struct cached, link);
        size_t         size = charge_for(e->key_size, e->value_size);

        (void)hmap_remove(&cache->by_key, slice_make(e->bytes + e->value_size, e->key_size));
        heap_free(e);
        cache->size -= size;
        mem_account_release(cache->account, size);
    }
}

void centroid_cache_free(struct centroid_cache *cache)
{
    shrink(cache, 0);
    ASSERT(hmap_count(&cache->by_key) == 0);
    hmap_deinit(&cache->by_key);
    heap_free(cache);
}

slice centroid_cache_get(struct centroid_cache *cache, slice key)
{
    struct cached *e = cache != NULL ? hmap_get(&cache->by_key, key) : NULL;

    if (e == NULL)
        return SLICE_EMPTY;
    list_remove(&e->link);
    list_push_back(&cache->by_use, &e->link);
    return slice_make(e->bytes, e->value_size);
}

void centroid_cache_put(struct centroid_cache *cache, slice key, slice value)
{
    size_t         size = charge_for(key.size, value.size);
    struct cached *e;

    if (cache == NULL || size > cache->size_max || hmap_get(&cache->by_key, key) != NULL)
        return;
    shrink(cache, cache->size_max - size);
    e = heap_alloc(cache->heap, sizeof *e + value.size + key.size);
    if (e == NULL)
        return;
    e->key_size = key.size;
    e->value_size = value.size;
    memcpy(e->bytes, value.data, value.size);
    memcpy(e->bytes + value.size, key.data, key.size);
    (void)hmap_put(&cache->by_key, key, e);
    list_push_back(&cache->by_use, &e->link);
    cache->size += size;
    ASSERT(cache->size <= cache->size_max);
    mem_account_charge(cache->account, size);
}
