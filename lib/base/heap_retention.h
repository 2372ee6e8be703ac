/* lib/base/heap_retention.h: how much freed memory the process keeps. The allocator returns a
 * thread's free pages only when that thread allocates again, so each idle thread can hold tens of
 * megabytes. */
#ifndef LINERA_BASE_HEAP_RETENTION_H
#define LINERA_BASE_HEAP_RETENTION_H

#include "base/heap.h"

/* Keep freed pages for a second, which saves page faults, or return them immediately if this many
 * threads could retain more than `budget` bytes. Call it before those threads start. */
void heap_limit_retention(unsigned threads, size_t budget);
/* heap_free() for a block that belongs to work in `h`. If an offload thread allocated it, its pages
 * are returned to the system now, because that thread may stay idle. */
void heap_free_adopted(const struct heap *h, void *p);
/* End heap_advise_huge() for whole huge pages. Those that exist stay. */
void heap_stop_huge(void *p, size_t size);

#endif
