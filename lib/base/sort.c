#include "base/sort.h"

#include <stdint.h>
#include <string.h>

#include "base/arena.h"
#include "base/search.h"

enum { RUN = 12 }; /* shorter runs are sorted by insertion */

struct sorter {
    size_t              size;
    sort_compare_fn    *compare;
    void               *ctx;
    struct mem_account *account; /* used for yielding; may be NULL */
};

static void insertion_sort(const struct sorter *s, char *base, size_t count, char *spare)
{
    for (size_t i = 1; i < count; i++) {
        size_t at = i;

        while (at > 0 && s->compare(base + (at - 1) * s->size, base + i * s->size, s->ctx) > 0)
            at--;
        if (at == i)
            continue;
        memcpy(spare, base + i * s->size, s->size);
        memmove(base + (at + 1) * s->size, base + at * s->size, (i - at) * s->size);
        memcpy(base + at * s->size, spare, s->size);
    }
}

/* from[0, mid) and from[mid, count), each sorted, into `to`. */
static void merge(const struct sorter *s, const char *from, size_t mid, size_t count, char *to)
{
    const char *a = from, *a_end = from + mid * s->size;
    const char *b = a_end, *b_end = from + count * s->size;

    /* Already in order, as sorted input is: one comparison instead of a merge. */
    if (mid == count || s->compare(b - s->size, b, s->ctx) <= 0) {
        mem_account_copy(s->account, to, from, count * s->size);
        return;
    }
    for (size_t i = 0; a < a_end && b < b_end; i++) {
        const char **less = s->compare(a, b, s->ctx) <= 0 ? &a : &b;

        memcpy(to, *less, s->size);
        *less += s->size;
        to += s->size;
        mem_account_step(s->account, i);
    }
    mem_account_copy(s->account, to, a, (size_t)(a_end - a));
    mem_account_copy(s->account, to + (a_end - a), b, (size_t)(b_end - b));
}

static void sort(const struct sorter *s, struct heap *heap, void *base, size_t count)
{
    size_t size = s->size;
    char  *from = base, *spare, *to;

    if (count < 2)
        return;
    spare = to = heap_must_alloc(heap, count, size);
    for (size_t i = 0; i < count; i += RUN) {
        insertion_sort(s, from + i * size, count - i < RUN ? count - i : RUN, to);
        if (i % (RUN * 256) == RUN * 255)
            mem_account_yield(s->account);
    }
    for (size_t run = RUN; run < count; run *= 2) {
        char *swap = from;

        for (size_t i = 0; i < count; i += 2 * run) {
            size_t n = count - i < 2 * run ? count - i : 2 * run;

            merge(s, from + i * size, n < run ? n : run, n, to + i * size);
            if (i / 4096 != (i + n) / 4096)
                mem_account_yield(s->account);
        }
        from = to;
        to = swap;
    }
    if (from != (char *)base)
        mem_account_copy(s->account, base, from, count * size);
    heap_free(spare);
}

void sort_stable(struct heap *heap, void *base, size_t count, size_t size, sort_compare_fn *compare,
                 void *ctx)
{
    sort(&(struct sorter){size, compare, ctx, NULL}, heap, base, count);
}

status sort_yielding(struct arena *a, void *base, size_t count, size_t size,
                     sort_compare_fn *compare, void *ctx)
{
    TRY_RETURN(mem_account_check_more(arena_account(a), count * size));
    sort(&(struct sorter){size, compare, ctx, arena_account(a)}, arena_heap(a), base, count);
    return STATUS_OK;
}

size_t sort_lower_bound(const void *base, size_t count, size_t size, const void *key,
                        sort_compare_fn *compare, void *ctx)
{
    size_t at;

    LOWER_BOUND(at, count, compare((const char *)base + at * size, key, ctx) < 0);
    return at;
}

int sort_compare_cstr(const void *a, const void *b, void *ctx)
{
    (void)ctx;
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

int sort_compare_slice(const void *a, const void *b, UNUSED void *ctx)
{
    return slice_cmp(*(const slice *)a, *(const slice *)b);
}

int sort_compare_u32(const void *a, const void *b, void *ctx)
{
    const uint32_t *x = a, *y = b;

    (void)ctx;
    return (*x > *y) - (*x < *y);
}

int sort_compare_u64(const void *a, const void *b, void *ctx)
{
    uint64_t x, y;

    (void)ctx;
    memcpy(&x, a, sizeof x);
    memcpy(&y, b, sizeof y);
    return (x > y) - (x < y);
}
