/* lib/base/heap_local.h: one pointer that goes with a heap. Code without a context at hand, such as
 * a comparison of two values, finds state of its node through heap_current(). The types of SQL use
 * it (sql/types/user.h). Owner's thread only. */
#ifndef LINERA_BASE_HEAP_LOCAL_H
#define LINERA_BASE_HEAP_LOCAL_H

#include "base/heap.h"

/* NULL at first, and for a NULL heap. */
void *heap_local(const struct heap *h);
void  heap_set_local(struct heap *h, void *local);

#endif
