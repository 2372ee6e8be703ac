/* lib/base/sort.h: a stable sort. qsort's order of equal elements differs between C libraries, and
 * with it the rows a query returns, so nothing in the tree uses qsort. */
#ifndef LINERA_BASE_SORT_H
#define LINERA_BASE_SORT_H

#include <stddef.h>

#include "base/heap.h"
#include "base/status.h"

/* Returns a negative number, 0 or a positive number as `a` sorts before, equal to or after `b`. */
typedef int sort_compare_fn(const void *a, const void *b, void *ctx);

/* Sort `count` elements of `size` bytes; equal elements keep their order. Allocates a temporary
 * copy from `heap` (NULL: malloc), and aborts if that fails. Use the spilling sort for data that
 * may exceed memory. */
void sort_stable(struct heap *heap, void *base, size_t count, size_t size, sort_compare_fn *compare,
                 void *ctx);

struct arena;
/* The same for the elements of a user's value, of which there may be millions. Charges the
 * temporary copy to the arena's account, and yields periodically. OUT_OF_MEMORY. */
status MAY_YIELD sort_yielding(struct arena *a, void *base, size_t count, size_t size,
                               sort_compare_fn *compare, void *ctx) MUST_CHECK;

/* The position of the first element that is not before `key`; `count` when all are. `compare` gets
 * an element and the key. */
size_t sort_lower_bound(const void *base, size_t count, size_t size, const void *key,
                        sort_compare_fn *compare, void *ctx);

/* Comparators for C strings (elements are const char *) and slices in byte order, and for
 * uint64_t. */
sort_compare_fn sort_compare_cstr, sort_compare_slice, sort_compare_u32, sort_compare_u64;

#endif
