/* lib/sql/table/vector/cache.h: a least-recently-used cache of the stored values of vector indexes
 * that never change: inner nodes and centroids. Their keys contain random ids, so an entry needs no
 * validation. It belongs to one thread. */
#ifndef LINERA_SQL_TABLE_VECTOR_CACHE_H
#define LINERA_SQL_TABLE_VECTOR_CACHE_H

#include "base/account.h"
#include "base/heap.h"
#include "base/slice.h"

struct centroid_cache;

/* It charges at most `size_max` bytes to `account`. */
struct centroid_cache *centroid_cache_new(struct heap *heap, struct mem_account *account,
                                          size_t size_max);
void                   centroid_cache_free(struct centroid_cache *cache);

/* The value is valid until the next yield or put, and aligned for floats. It is empty if the key is
 * not cached. Both functions accept a NULL cache. */
slice centroid_cache_get(struct centroid_cache *cache, slice key);
/* Copies both slices. */
void  centroid_cache_put(struct centroid_cache *cache, slice key, slice value);

#endif
