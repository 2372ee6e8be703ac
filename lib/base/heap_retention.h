/* lib/base/heap_retention.h: how much freed memory the process keeps. The allocator returns a thread's free
 * pages only when that thread allocates again, so each idle thread can hold tens of megabytes. */
#ifndef LINERA_BASE_HEAP_RETENTION_H
#define LINERA_BASE_HEAP_RETENTION_H

#include <stddef.h>

/* If so many threads could hold more than `budget` bytes, return freed pages immediately from now on. That
 * costs page faults. Call it before those threads start. */
void heap_limit_retention(unsigned threads, size_t budget);

#endif
