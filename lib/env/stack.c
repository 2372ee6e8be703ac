#include "env/stack.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/heap.h"
#include "base/heap_sparse.h"

#ifdef LINERA_TSAN
#include <sanitizer/tsan_interface.h>
#endif

enum {
    POOL_MAX = 1024,  /* stacks cached; further ones are unmapped */
    POOL_HOT = 32,    /* of these, how many are not trimmed */
    TRIM_KEEP = 8192, /* bytes that a trimmed stack keeps */
};

static size_t page_size(void)
{
    return (size_t)sysconf(_SC_PAGESIZE);
}

/* -fstack-clash-protection probes only frames that are larger than the guard that the compiler
 * assumes: a page on x86, 64 KiB on arm64. A guard costs address space, but no memory. */
static size_t guard_size(void)
{
    return MAX(page_size(), (size_t)64 << 10);
}

static status map(size_t size, bool is_guarded, struct stack *out)
{
    size_t page = page_size(), guard = guard_size();
    char  *base;

    size = (size + page - 1) / page * page;
    base = mmap(NULL, size + guard, PROT_READ | PROT_WRITE,
                MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_STACK, -1, 0);
    if (base == MAP_FAILED)
        return STATUS_OOM;
    if (is_guarded && mprotect(base, guard, PROT_NONE) != 0) {
        munmap(base, size + guard);
        return STATUS_OOM;
    }
    /* With huge pages, touching one byte would cost two megabytes. */
    (void)madvise(base, size + guard, MADV_NOHUGEPAGE);
    *out = (struct stack){.low = base + guard, .size = size};
    return STATUS_OK;
}

status stack_map(size_t size, struct stack *out)
{
    return map(size, true, out);
}

void stack_unmap(struct stack *s)
{
    size_t guard = guard_size();

    if (s->low == NULL)
        return;
#ifdef LINERA_TSAN
    if (s->tsan_fiber != NULL)
        __tsan_destroy_fiber(s->tsan_fiber);
#endif
    munmap(s->low - guard, s->size + guard);
    *s = (struct stack){0};
}

void stack_trim(const struct stack *s, size_t keep)
{
    if (keep < s->size)
        (void)madvise(s->low, s->size - keep, MADV_DONTNEED);
}

void stack_pool_init(struct stack_pool *p, size_t stack_size)
{
    *p = (struct stack_pool){.stack_size = stack_size};
    p->free = heap_must_alloc_sparse(NULL, POOL_MAX, sizeof *p->free);
}

void stack_pool_deinit(struct stack_pool *p)
{
    while (p->free_count > 0)
        stack_unmap(&p->free[--p->free_count]);
    heap_free(p->free);
    *p = (struct stack_pool){0};
}

status stack_pool_get(struct stack_pool *p, struct stack *out)
{
    if (p->free_count == 0) {
        TRY_RETURN(
            map(p->stack_size, p->guarded_max == 0 || p->mapped_count < p->guarded_max, out));
        p->mapped_count++;
        return STATUS_OK;
    }
    *out = p->free[--p->free_count];
    p->trimmed_count = MIN(p->trimmed_count, p->free_count);
    return STATUS_OK;
}

void stack_pool_put(struct stack_pool *p, struct stack s)
{
    ASSERT(s.low != NULL);
    if (p->free_count == POOL_MAX) {
        stack_unmap(&s);
        p->mapped_count--;
        return;
    }
    p->free[p->free_count++] = s;
    /* free[0 .. trimmed_count) are trimmed. Trim the rest too, except for the last POOL_HOT. */
    while (p->trimmed_count + POOL_HOT < p->free_count)
        stack_trim(&p->free[p->trimmed_count++], TRIM_KEEP);
}
