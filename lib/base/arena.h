/* lib/base/arena.h: arena allocation, like PostgreSQL's memory contexts. An arena is freed as a
 * whole. Each statement, request and compaction has one.
 *
 * arena_alloc() never fails. Over budget it still returns memory, and the owner's next
 * arena_check() returns the error; owners check after each batch and each growth of a hash table.
 * So callers need no check per allocation, and the overshoot is limited to what one batch can
 * allocate. Sizes that depend on data must go through arena_try_alloc(), which fails immediately.
 * An arena is not thread-safe. */
#ifndef LINERA_BASE_ARENA_H
#define LINERA_BASE_ARENA_H

#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/account.h"
#include "base/assert.h"
#include "base/checked.h"
#include "base/compiler.h"
#include "base/heap.h"
#include "base/slice.h"
#include "base/status.h"

struct arena;

/* An empty arena on `heap`, charged to `account` (may be NULL; borrowed until arena_free). */
struct arena *arena_new(struct heap *heap, struct mem_account *account);
/* Free the arena and all it holds. Accepts NULL. */
void          arena_free(struct arena *a);
/* Free all allocations, but keep one chunk for reuse. */
void          arena_reset(struct arena *a);
/* Call `fn` before the next reset or free. Callbacks run in reverse order of registration, and must
 * not use the arena. */
void          arena_on_end(struct arena *a, void (*fn)(void *arg), void *arg);

/* `size` bytes, aligned to 16, not zeroed. Never NULL. */
void                      *arena_alloc(struct arena *a, size_t size);
/* Allocate a zeroed array of `count` elements. `count` must not come from untrusted input. */
static ALWAYS_INLINE void *arena_zalloc(struct arena *a, size_t count, size_t size)
{
    size_t total;

    if (!checked_mul(count, size, &total))
        UNREACHABLE();
    return total == 0 ? arena_alloc(a, 0) : memset(arena_alloc(a, total), 0, total);
}

/* Like arena_alloc, for sizes that depend on data. Returns OUT_OF_MEMORY, and leaves *out
 * unchanged, if the budget or the machine's memory is exhausted. */
status arena_try_alloc(struct arena *a, size_t size, void **out) MUST_CHECK;
/* Make a NUL-terminated copy, or return OUT_OF_MEMORY. */
status arena_try_copy(struct arena *a, slice s, slice *out) MUST_CHECK;
/* Grow a block that was allocated from `a`; in place when it is the newest. */
void  *arena_realloc(struct arena *a, void *p, size_t size_old, size_t size_new);

#define ARENA_NEW(arena, type)      ((type *)arena_zalloc((arena), 1, sizeof(type)))
#define ARENA_ARRAY(arena, type, n) ((type *)arena_zalloc((arena), (n), sizeof(type)))

/* Ensure capacity for one more element in an arena array of which `count` elements are used. New
 * elements are not zeroed. */
#define ARENA_GROW(arena, array, count, capacity)                                                  \
    do {                                                                                           \
        if ((count) == (capacity))                                                                 \
            (array) = arena_double((arena), (array), &(capacity), sizeof *(array));                \
    } while (0)
void *arena_double(struct arena *a, void *array, size_t *capacity, size_t size);

/* Make a NUL-terminated copy, which the caller must not change. If `s` is large and exceeds the
 * account's limit, the account is marked as failed, and equal values share one copy. So callers can
 * copy rows without checking each one: the overshoot is at most the size of the originals. */
slice arena_copy(struct arena *a, slice s);
enum { ARENA_VALUE_LARGE = 64 << 10 };
char *arena_strdup(struct arena *a, const char *s); /* returns NULL for NULL */
char *arena_cstr(struct arena *a, slice s);         /* NUL-terminated copy */
char *arena_printf(struct arena *a, const char *fmt, ...) PRINTF(2, 3);
char *arena_vprintf(struct arena *a, const char *fmt, va_list args);

/* Returns OUT_OF_MEMORY once the account or an ancestor is over its limit. */
status              arena_check(const struct arena *a) MUST_CHECK;
/* Transfer all memory of `from` to `a`, charge it to `a`, and free `from`. Allocations do not
 * move. */
void                arena_adopt(struct arena *a, struct arena *from);
/* Charge the arena's memory to another account, which may be NULL. */
void                arena_set_account(struct arena *a, struct mem_account *account);
/* Bytes held by the arena, slack included. */
size_t              arena_size(const struct arena *a);
struct heap        *arena_heap(const struct arena *a);
struct mem_account *arena_account(const struct arena *a); /* NULL: not accounted */

static inline void arena_scoped_end(struct arena **a)
{
    arena_free(*a);
}

#endif
