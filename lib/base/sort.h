/* lib/base/sort.h: a stable sort. qsort's order of equal elements differs between C libraries, and
 * with it the rows a query returns, so nothing in the tree uses qsort. */
#ifndef LINERA_BASE_SORT_H
#define LINERA_BASE_SORT_H

#include <stddef.h>

#include "base/heap.h"
#include "base/status.h"

/* Below, equal to or above 0 as `a` comes before, with or after `b`. */
typedef int sort_compare_fn(const void *a, const void *b, void *ctx);

/* Sort `count` elements of `size` bytes; equal ones keep their order. Takes as much memory again
 * from `heap` while it runs (NULL: malloc's), and stops the process when there is none; what may
 * be larger than memory is the spilling sort's work. */
void sort_stable(struct heap *heap, void *base, size_t count, size_t size, sort_compare_fn *compare,
                 void *ctx);

struct arena;
/* The same for the parts of a user's value, which may be millions: the arena's account must have room
 * for the work, and it pauses. OUT_OF_MEMORY. */
status MAY_YIELD sort_in_turns(struct arena *a, void *base, size_t count, size_t size,
                               sort_compare_fn *compare, void *ctx) MUST_CHECK;

/* The position of the first element that is not before `key`; `count` when all are. `compare` gets
 * an element and the key. */
size_t sort_lower_bound(const void *base, size_t count, size_t size, const void *key,
                        sort_compare_fn *compare, void *ctx);

/* Ready-made orders: of C strings by bytes (elements are const char *), of uint64_t. */
sort_compare_fn sort_compare_cstr, sort_compare_u64;

#endif
