#include "base/arena.h"

#include <stdio.h>
#include <string.h>

#include "base/arena_child.h"
#include "base/assert.h"
#include "base/heap_retention.h"

enum {
    ALIGNMENT = 16,
    CHUNK_SIZE_FIRST = 2048, /* a point statement fits in one */
    CHUNK_SIZE_MAX = 1 << 18,
    /* For an arena that already holds many times this size. The allocator maps such blocks
     * individually, so they return to the system immediately, whichever thread frees them. */
    CHUNK_SIZE_HUGE = 20 << 20,
    HUGE_FROM = 64 << 20,
    PAUSE_FROM = 4 << 20,
};

struct chunk {
    struct chunk *next;
    size_t        size; /* excluding the header */
};

_Static_assert(sizeof(struct chunk) % ALIGNMENT == 0, "chunk data is aligned");

struct ending {
    struct ending *next;
    void (*fn)(void *arg);
    void *arg;
};

/* A large value that was copied although the account had refused it. */
struct excess_copy {
    struct excess_copy *next;
    slice               value;
};

struct arena {
    struct heap        *heap;
    struct mem_account *account;
    struct chunk       *chunks; /* newest first; allocation continues in the first */
    char               *at, *end;
    size_t              chunk_size_next;
    size_t              size;
    struct ending      *endings;
    struct excess_copy *excess;
};

struct arena *arena_new(struct heap *heap, struct mem_account *account)
{
    struct arena *a = heap_must_alloc(heap, 1, sizeof *a);

    a->heap = heap;
    a->account = account;
    a->chunk_size_next = CHUNK_SIZE_FIRST;
    return a;
}

/* Returning the memory of a large arena to the system takes milliseconds. */
static void chunk_free(struct arena *a, struct chunk *c)
{
    a->size -= c->size;
    mem_account_release(a->account, c->size);
    heap_free_adopted(a->heap, c);
    if (a->size > PAUSE_FROM)
        mem_account_yield(a->account);
}

void arena_on_end(struct arena *a, void (*fn)(void *arg), void *arg)
{
    struct ending *e = arena_alloc(a, sizeof *e);

    *e = (struct ending){a->endings, fn, arg};
    a->endings = e;
}

static inline void run_endings(struct arena *a)
{
    while (UNLIKELY(a->endings != NULL)) {
        struct ending *e = a->endings;

        a->endings = e->next;
        e->fn(e->arg);
    }
}

void arena_free(struct arena *a)
{
    if (a == NULL)
        return;
    run_endings(a);
    while (a->chunks != NULL) {
        struct chunk *c = a->chunks;

        a->chunks = c->next;
        chunk_free(a, c);
    }
    heap_free(a);
}

/* AddressSanitizer would not notice a use of the chunk that is kept. */
#ifdef LINERA_ASAN
enum { RESET_KEEPS_CHUNK = false };
#else
enum { RESET_KEEPS_CHUNK = true };
#endif

void arena_reset(struct arena *a)
{
    struct chunk *kept = NULL;

    run_endings(a);
    while (a->chunks != NULL) {
        struct chunk *c = a->chunks;

        a->chunks = c->next;
        if (RESET_KEEPS_CHUNK && kept == NULL && c->size <= CHUNK_SIZE_MAX)
            kept = c;
        else
            chunk_free(a, c);
    }
    a->chunks = kept;
    a->excess = NULL;
    a->at = a->end = NULL;
    if (kept != NULL) {
        kept->next = NULL;
        a->at = (char *)(kept + 1);
        a->end = a->at + kept->size;
    }
}

static NOINLINE void chunk_add(struct arena *a, size_t size_min)
{
    size_t        size = MAX(size_min, a->size < HUGE_FROM ? a->chunk_size_next : CHUNK_SIZE_HUGE);
    struct chunk *c = heap_alloc(a->heap, sizeof *c + size);

    if (c == NULL) /* the caller cannot fail: heap_must_alloc reports and aborts */
        c = heap_must_alloc(a->heap, 1, sizeof *c + size);
    if (a->chunk_size_next < CHUNK_SIZE_MAX)
        a->chunk_size_next *= 2;
    c->size = size;
    c->next = a->chunks;
    a->chunks = c;
    a->at = (char *)(c + 1);
    a->end = a->at + size;
    a->size += size;
    mem_account_charge(a->account, size);
}

void *arena_alloc(struct arena *a, size_t size)
{
    char *p;

    ASSERT(size <= SIZE_MAX / 2);
    size = (size + ALIGNMENT - 1) & ~(size_t)(ALIGNMENT - 1);
    if (UNLIKELY((size_t)(a->end - a->at) < size || a->at == NULL))
        chunk_add(a, size);
    p = a->at;
    a->at += size;
    return p;
}

status arena_try_alloc(struct arena *a, size_t size, void **out)
{
    status st = mem_account_check_more(a->account, size);

    if (!st_ok(st))
        return st;
    if (size > CHUNK_SIZE_MAX) { /* check first: arena_alloc would abort on failure */
        void *probe = heap_alloc(a->heap, size + 2 * sizeof(struct chunk));

        if (probe == NULL)
            return STATUS_OOM;
        heap_free(probe);
    }
    *out = arena_alloc(a, size);
    return STATUS_OK;
}

status arena_try_copy(struct arena *a, slice s, slice *out)
{
    void *p;

    TRY_RETURN(arena_try_alloc(a, s.size + 1, &p));
    mem_account_copy(a->account, p, s.data, s.size);
    ((char *)p)[s.size] = '\0';
    *out = slice_make(p, s.size);
    return STATUS_OK;
}

void arena_adopt(struct arena *a, struct arena *from)
{
    struct chunk **last = &a->chunks;

    ASSERT(from->endings == NULL);
    while (*last != NULL) /* append: allocation continues in the first chunk */
        last = &(*last)->next;
    *last = from->chunks;
    mem_account_charge(a->account, from->size);
    mem_account_release(from->account, from->size);
    a->size += from->size;
    heap_free(from);
}

void arena_set_account(struct arena *a, struct mem_account *account)
{
    mem_account_release(a->account, a->size);
    mem_account_charge(account, a->size);
    a->account = account;
}

static void free_owned(void *a)
{
    arena_free(a);
}

struct arena *arena_new_owned(struct arena *owner)
{
    struct arena *a = arena_new(owner->heap, owner->account);

    arena_on_end(owner, free_owned, a);
    return a;
}

struct arena *arena_new_child(struct arena *a, struct heap *heap)
{
    struct arena *child = arena_new(a->heap, NULL);

    child->heap = heap;
    child->at = a->at;
    child->end = a->end;
    child->chunk_size_next = a->chunk_size_next;
    a->at = a->end = NULL;
    return child;
}

void arena_merge_child(struct arena *a, struct arena *child)
{
    struct chunk **last = &child->chunks;

    ASSERT(child->endings == NULL);
    while (*last != NULL)
        last = &(*last)->next;
    *last = a->chunks;
    a->chunks = child->chunks;
    if (a->at == NULL) { /* otherwise it has allocated a chunk meanwhile */
        a->at = child->at;
        a->end = child->end;
    }
    a->chunk_size_next = MAX(a->chunk_size_next, child->chunk_size_next);
    a->size += child->size;
    mem_account_charge(a->account, child->size);
    heap_free(child);
}

void *arena_realloc(struct arena *a, void *p, size_t size_old, size_t size_new)
{
    size_t old = (size_old + ALIGNMENT - 1) & ~(size_t)(ALIGNMENT - 1);
    void  *moved;

    if (p != NULL && size_new <= old)
        return p;
    if (p != NULL && (char *)p + old == a->at) {
        size_t more = ((size_new + ALIGNMENT - 1) & ~(size_t)(ALIGNMENT - 1)) - old;

        if ((size_t)(a->end - a->at) >= more) {
            a->at += more;
            return p;
        }
    }
    moved = arena_alloc(a, size_new);
    if (p != NULL)
        memcpy(moved, p, size_old);
    return moved;
}

/* Returns false, and marks the account as failed, if `size` exceeds its limit. */
static bool account_allows(struct arena *a, size_t size)
{
    status st = mem_account_check_more(a->account, size);
    bool   yes = st_ok(st);

    st_clear(st);
    if (!yes)
        mem_account_fail(a->account);
    return yes;
}

void *arena_double(struct arena *a, void *array, size_t *capacity, size_t size)
{
    size_t was = *capacity;

    *capacity = MAX(2 * was, (size_t)4);
    return arena_realloc(a, array, was * size, *capacity * size);
}

static slice copy_large(struct arena *a, slice s)
{
    char *p = arena_alloc(a, s.size + 1);

    mem_account_copy(a->account, p, s.data, s.size);
    p[s.size] = '\0';
    return slice_make(p, s.size);
}

static slice copy_excess(struct arena *a, slice s)
{
    struct excess_copy *e;

    for (e = a->excess; e != NULL; e = e->next)
        if (slice_eq(e->value, s))
            return e->value;
    e = arena_alloc(a, sizeof *e);
    e->value = copy_large(a, s);
    e->next = a->excess;
    a->excess = e;
    return e->value;
}

slice arena_copy(struct arena *a, slice s)
{
    if (LIKELY(s.size <= ARENA_VALUE_LARGE))
        return slice_make(arena_cstr(a, s), s.size);
    return account_allows(a, s.size) ? copy_large(a, s) : copy_excess(a, s);
}

char *arena_cstr(struct arena *a, slice s)
{
    char *p = arena_alloc(a, s.size + 1);

    if (s.size > 0)
        memcpy(p, s.data, s.size);
    p[s.size] = '\0';
    return p;
}

char *arena_strdup(struct arena *a, const char *s)
{
    return s == NULL ? NULL : arena_cstr(a, slice_cstr(s));
}

PRINTF(2, 0) char *arena_vprintf(struct arena *a, const char *fmt, va_list args)
{
    va_list again;
    int     size;
    char   *p;

    va_copy(again, args);
    size = vsnprintf(NULL, 0, fmt, again);
    va_end(again);
    ASSERT(size >= 0);
    p = arena_alloc(a, (size_t)size + 1);
    vsnprintf(p, (size_t)size + 1, fmt, args);
    return p;
}

char *arena_printf(struct arena *a, const char *fmt, ...)
{
    va_list args;
    char   *p;

    va_start(args, fmt);
    p = arena_vprintf(a, fmt, args);
    va_end(args);
    return p;
}

status arena_check(const struct arena *a)
{
    return mem_account_check(a->account);
}

size_t arena_size(const struct arena *a)
{
    return a->size;
}

struct mem_account *arena_account(const struct arena *a)
{
    return a->account;
}

struct heap *arena_heap(const struct arena *a)
{
    return a->heap;
}
