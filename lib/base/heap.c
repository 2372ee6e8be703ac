#include "base/heap.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/checked.h"
#include "base/heap_local.h"
#include "base/heap_retention.h"
#include "base/heap_sparse.h"

/* Every block has a header with its size, so a heap can track its usage without a walk, and with
 * its heap, so heap_free() needs no heap argument. In sanitizer builds, blocks come from malloc and
 * are linked in a list for heap_destroy(). Both the owner and freeing threads modify that list, so
 * a spin lock guards it. */
struct block {
    struct heap *heap;
    size_t       size;
#ifdef HEAP_ON_MALLOC
    struct list link;
#endif
};

/* Page faults and TLB misses take a fifth of the time of loads and of large hash tables. */
enum { HUGE_PAGE = 2 << 20, HUGE_BLOCK = 2 * HUGE_PAGE };

_Static_assert(sizeof(struct block) % 16 == 0, "blocks keep malloc's alignment");

#ifndef HEAP_ON_MALLOC
#include <mimalloc.h>
#endif

/* mimalloc hands out all blocks of a page before it reuses a freed one, so each statement would
 * touch cold memory. The owner keeps a few freed blocks of each small size, and reuses the
 * newest. */
enum { WARM_STEP = 32, WARM_CLASSES = 132, WARM_DEPTH = 15 };

struct warm_blocks {
    size_t        count;
    struct block *blocks[WARM_DEPTH];
};

struct heap {
    struct list   foreign; /* struct heap_foreign */
    void         *local;
    /* Statistics, with relaxed ordering. Only the owner changes `used`. */
    atomic_size_t used, freed_by_others;
#ifdef HEAP_ON_MALLOC
    struct list blocks;
    atomic_flag lock;
#else
    mi_heap_t         *mi;
    struct warm_blocks warm[WARM_CLASSES];
#endif
};

static _Thread_local struct heap *current_heap;

NOINLINE void heap_set_current(struct heap *h)
{
    current_heap = h;
}

NOINLINE struct heap *heap_current(void)
{
    return current_heap;
}

void *heap_local(const struct heap *h)
{
    return h != NULL ? h->local : NULL;
}

void heap_set_local(struct heap *h, void *local)
{
    h->local = local;
}

static void close_foreign(struct list *foreign)
{
    struct list *link;

    while ((link = list_pop_front(foreign)) != NULL) {
        struct heap_foreign *f = CONTAINER_OF(link, struct heap_foreign, link);

        f->close(f);
    }
}

void heap_foreign_close(struct heap_foreign *f)
{
    list_remove(&f->link);
    f->close(f);
}

enum { BALLAST = 128 << 20, SMALL = 1 << 20 };

static _Atomic(void *) ballast;
static atomic_bool     ballast_used;

void heap_keep_ballast(void)
{
    void *p, *none = NULL;

    if (atomic_load(&ballast) != NULL)
        return;
    p = mmap(NULL, BALLAST, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (p == MAP_FAILED)
        return;
    if (atomic_compare_exchange_strong(&ballast, &none, p))
        atomic_store(&ballast_used, false);
    else
        munmap(p, BALLAST);
}

bool heap_is_short(void)
{
    return atomic_load_explicit(&ballast_used, memory_order_relaxed);
}

/* Returns true if a small allocation may now succeed. */
static bool use_ballast(size_t size)
{
    void *p = size <= SMALL ? atomic_exchange(&ballast, NULL) : NULL;

    if (p == NULL)
        return false;
    atomic_store(&ballast_used, true);
    munmap(p, BALLAST);
    return true;
}

NORETURN static void out_of_memory(size_t size)
{
    fprintf(stderr,
            "linera: out of memory: could not allocate %zu bytes; lower --cache or --sql-memory\n",
            size);
    abort();
}

#ifdef HEAP_ON_MALLOC

static void heap_lock(struct heap *h)
{
    while (atomic_flag_test_and_set_explicit(&h->lock, memory_order_acquire))
        ;
}

static void heap_unlock(struct heap *h)
{
    atomic_flag_clear_explicit(&h->lock, memory_order_release);
}

struct heap *heap_new(void)
{
    struct heap *h = calloc(1, sizeof *h);

    if (h == NULL)
        out_of_memory(sizeof *h);
    list_init(&h->foreign);
    list_init(&h->blocks);
    return h;
}

void heap_destroy(struct heap *h)
{
    if (h == NULL)
        return;
    close_foreign(&h->foreign);
    while (!list_empty(&h->blocks)) {
        struct block *b = CONTAINER_OF(h->blocks.next, struct block, link);

        list_remove(&b->link);
        free(b);
    }
    free(h);
}

static struct block *block_alloc(struct heap *h, size_t size)
{
    struct block *b = malloc(size);

    if (b != NULL && h != NULL) {
        heap_lock(h);
        list_push_back(&h->blocks, &b->link);
        heap_unlock(h);
    }
    return b;
}

static struct block *block_realloc(struct heap *h, struct block *b, size_t size)
{
    struct block *moved;

    if (h == NULL)
        return realloc(b, size);
    heap_lock(h);
    list_remove(&b->link);
    moved = realloc(b, size);
    list_push_back(&h->blocks, moved != NULL ? &moved->link : &b->link);
    heap_unlock(h);
    return moved;
}

static void block_free(struct block *b, bool by_owner)
{
    (void)by_owner;
    if (b->heap != NULL) {
        heap_lock(b->heap);
        list_remove(&b->link);
        heap_unlock(b->heap);
    }
    free(b);
}

void heap_trim(void)
{
}

void heap_limit_retention(UNUSED unsigned threads, UNUSED size_t budget)
{
}

#else

struct heap *heap_new(void)
{
    struct heap *h = mi_zalloc(sizeof *h);

    if (h == NULL || (h->mi = mi_heap_new()) == NULL)
        out_of_memory(sizeof *h);
    list_init(&h->foreign);
    return h;
}

void heap_destroy(struct heap *h)
{
    if (h == NULL)
        return;
    close_foreign(&h->foreign);
    mi_heap_destroy(h->mi);
    mi_free(h);
}

static size_t class_of(size_t size)
{
    return (size - 1) / WARM_STEP;
}

/* Every block of a size class is as large as the class's largest size. */
static size_t rounded(size_t size)
{
    return class_of(size) < WARM_CLASSES ? (class_of(size) + 1) * WARM_STEP : size;
}

static struct block *block_alloc(struct heap *h, size_t size)
{
    size_t class = class_of(size);

    if (h == NULL)
        return mi_malloc(size);
    if (class < WARM_CLASSES && h->warm[class].count > 0)
        return h->warm[class].blocks[--h->warm[class].count];
    return mi_heap_malloc(h->mi, rounded(size));
}

static struct block *block_realloc(struct heap *h, struct block *b, size_t size)
{
    return h != NULL ? mi_heap_realloc(h->mi, b, rounded(size)) : mi_realloc(b, size);
}

static void block_free(struct block *b, bool by_owner)
{
    size_t class = class_of(sizeof *b + b->size);

    if (by_owner && class < WARM_CLASSES && b->heap->warm[class].count < WARM_DEPTH)
        b->heap->warm[class].blocks[b->heap->warm[class].count++] = b;
    else
        mi_free(b);
}

void heap_trim(void)
{
    if (current_heap != NULL)
        mi_heap_collect(current_heap->mi, true);
    mi_collect(true);
}

void heap_limit_retention(unsigned threads, size_t budget)
{
    enum { RETAINED_PER_THREAD = 48 << 20, DELAY_MS = 1000 };
    long delay_ms = budget / RETAINED_PER_THREAD >= threads ? DELAY_MS : 0;

#if MI_MALLOC_VERSION >= 212
    mi_option_set(mi_option_purge_delay, delay_ms);
#else
    mi_option_set(mi_option_decommit_delay, delay_ms);
#endif
}

#endif

/* Owner's thread only. A negative change wraps around. */
static void used_add(struct heap *h, size_t change)
{
    if (h != NULL)
        atomic_store_explicit(&h->used,
                              atomic_load_explicit(&h->used, memory_order_relaxed) + change,
                              memory_order_relaxed);
}

/* Huge pages must not outlast their block: small allocations would keep them resident. */
static void advise_block(struct block *b, int advice)
{
    uintptr_t from = ((uintptr_t)b + HUGE_PAGE - 1) / HUGE_PAGE * HUGE_PAGE;
    uintptr_t to = ((uintptr_t)(b + 1) + b->size) / HUGE_PAGE * HUGE_PAGE;

    if (UNLIKELY(b->size >= HUGE_BLOCK))
        (void)madvise((void *)from, to - from, advice);
}

void *heap_alloc(struct heap *h, size_t size)
{
    size_t        total;
    struct block *b;

    if (!checked_add(size, sizeof *b, &total))
        return NULL;
    b = block_alloc(h, total);
    if (UNLIKELY(b == NULL) && use_ballast(size))
        b = block_alloc(h, total);
    if (b == NULL)
        return NULL;
    b->heap = h;
    b->size = size;
    advise_block(b, MADV_HUGEPAGE);
    used_add(h, size);
    return b + 1;
}

void *heap_zalloc(struct heap *h, size_t size)
{
    void *p = heap_alloc(h, size);

    if (p != NULL)
        memset(p, 0, size);
    return p;
}

void *heap_realloc(struct heap *h, void *p, size_t size)
{
    size_t        total, before;
    struct block *b;

    if (p == NULL)
        return heap_alloc(h, size);
    b = (struct block *)p - 1;
    ASSERT(b->heap == h);
    before = b->size;
    advise_block(b, MADV_NOHUGEPAGE);
    if (!checked_add(size, sizeof *b, &total) || (b = block_realloc(h, b, total)) == NULL)
        return NULL;
    b->size = size;
    advise_block(b, MADV_HUGEPAGE);
    used_add(h, size - before);
    return b + 1;
}

void *heap_must_alloc(struct heap *h, size_t count, size_t size)
{
    size_t total;
    void  *p;

    if (!checked_mul(count, size, &total) || (p = heap_zalloc(h, total)) == NULL)
        out_of_memory(size);
    return p;
}

void *heap_must_alloc_sparse(struct heap *h, size_t count, size_t size)
{
    size_t page = (size_t)sysconf(_SC_PAGESIZE), total, head, whole;
    char  *p;

    if (!checked_mul(count, size, &total) || (p = heap_alloc(h, total)) == NULL)
        out_of_memory(size);
    advise_block((struct block *)(void *)p - 1, MADV_NOHUGEPAGE);
    head = MIN((page - (uintptr_t)p % page) % page, total);
    whole = (total - head) / page * page;
    /* Pages returned to the system read as zeros. The partial pages at both ends are cleared
     * explicitly. */
    if (madvise(p + head, whole, MADV_DONTNEED) != 0)
        whole = 0;
    memset(p, 0, head);
    memset(p + head + whole, 0, total - head - whole);
    return p;
}

void *heap_double(struct heap *h, void *array, size_t *capacity, size_t size)
{
    size_t doubled = MAX(2 * *capacity, (size_t)4);
    void  *moved = heap_must_alloc(h, doubled, size);

    if (*capacity > 0)
        memcpy(moved, array, *capacity * size);
    heap_free(array);
    *capacity = doubled;
    return moved;
}

char *heap_strdup(struct heap *h, const char *text)
{
    size_t size = strlen(text) + 1;

    return memcpy(heap_must_alloc(h, 1, size), text, size);
}

void heap_free(void *p)
{
    struct block *b;
    bool          by_owner;

    if (p == NULL)
        return;
    b = (struct block *)p - 1;
    by_owner = b->heap != NULL && b->heap == heap_current();
    if (by_owner)
        used_add(b->heap, 0 - b->size);
    else if (b->heap != NULL)
        atomic_fetch_add_explicit(&b->heap->freed_by_others, b->size, memory_order_relaxed);
    advise_block(b, MADV_NOHUGEPAGE);
    block_free(b, by_owner);
}

void heap_free_adopted(const struct heap *h, void *p)
{
    enum { RETURNED_FROM = 128 << 10 };
    const struct block *b = (struct block *)p - 1;

    if (UNLIKELY(b->heap == NULL) && h != NULL && b->size >= RETURNED_FROM) {
        size_t page = (size_t)sysconf(_SC_PAGESIZE), head = page - (uintptr_t)p % page;

        (void)madvise((char *)p + head, (b->size - head) / page * page, MADV_DONTNEED);
    }
    heap_free(p);
}

void heap_attach(struct heap *h, struct heap_foreign *f)
{
    list_init(&f->link);
    if (h != NULL)
        list_push_back(&h->foreign, &f->link);
}

void heap_advise_huge(void *p, size_t size)
{
    uintptr_t from = ((uintptr_t)p + HUGE_PAGE - 1) / HUGE_PAGE * HUGE_PAGE;
    uintptr_t to = ((uintptr_t)p + size) / HUGE_PAGE * HUGE_PAGE;

    if (from < to)
        (void)madvise((void *)from, to - from, MADV_HUGEPAGE);
}

void heap_stop_huge(void *p, size_t size)
{
    (void)madvise(p, size, MADV_NOHUGEPAGE);
}

size_t heap_used(const struct heap *h)
{
    return atomic_load_explicit(&h->used, memory_order_relaxed) -
           atomic_load_explicit(&h->freed_by_others, memory_order_relaxed);
}
