/* lib/base/arena_child.h: arenas that belong to another arena. */
#ifndef LINERA_BASE_ARENA_CHILD_H
#define LINERA_BASE_ARENA_CHILD_H

#include "base/arena.h"

/* Create an arena that can be reset by itself, and is freed when `owner` is reset or freed. It has
 * the owner's heap and account. */
struct arena *arena_new_owned(struct arena *owner);

/* Create a child arena, in which the thread that owns `heap` allocates results for `a` that need
 * no copy. The child takes over the unused space of `a`, and has no account. The other thread may
 * only allocate from it. `a` stays usable, but must not be reset or freed meanwhile. */
struct arena *arena_new_child(struct arena *a, struct heap *heap);
/* Merge the child into `a` when the other thread has finished. Its allocations are charged to
 * `a`. */
void          arena_merge_child(struct arena *a, struct arena *child);

#endif
