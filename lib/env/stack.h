/* lib/env/stack.h: fiber stacks.
 *
 * A stack is a range of address space with a guard page at its low end. Pages get physical memory
 * when they are first touched. A pool caches freed stacks. The most recent few stay as they are.
 * The others keep only their top pages, so one deep recursion does not pin memory forever. */
#ifndef LINERA_ENV_STACK_H
#define LINERA_ENV_STACK_H

#include "base/compiler.h"
#include "base/list.h"
#include "base/status.h"

struct stack {
    char  *low;  /* lowest usable byte; the guard page lies below */
    size_t size; /* usable bytes */
#ifdef LINERA_TSAN
    void    *tsan_fiber; /* its ThreadSanitizer fiber; NULL: not created yet */
    unsigned tsan_uses;
#endif
};

/* Map a stack of `size` usable bytes, rounded up to pages. OUT_OF_MEMORY: the mapping failed. */
status stack_map(size_t size, struct stack *out) MUST_CHECK;
/* Unmap the stack. Accepts an all-zero stack. */
void   stack_unmap(struct stack *s);
/* Release the physical memory of all but the top `keep` bytes. The address space stays mapped. */
void   stack_trim(const struct stack *s, size_t keep);

struct stack_pool {
    /* Stacks beyond this many get no guard; 0: all get one. A guarded stack takes two of the 65,530
     * mappings that Linux allows a process, too few for a simulation of a hundred nodes. */
    size_t        guarded_max, mapped_count;
    size_t        stack_size;
    struct stack *free; /* most recently used last */
    size_t        free_count, trimmed_count;
};

/* A pool of stacks with `stack_size` usable bytes each. */
void   stack_pool_init(struct stack_pool *p, size_t stack_size);
/* All stacks must have been returned to the pool. */
void   stack_pool_deinit(struct stack_pool *p);
status stack_pool_get(struct stack_pool *p, struct stack *out) MUST_CHECK;
void   stack_pool_put(struct stack_pool *p, struct stack s);

#endif
