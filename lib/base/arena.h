/* lib/base/arena.h: memory that is freed as a whole: a statement, a request, a compaction each have
 * one.
 *
 * arena_alloc() does not fail: past the budget it still hands out memory, marks the arena's account
 * as exceeded, and the owner's next arena_check() (each batch, each growth of a hash table) returns
 * the error. So callers need no check per allocation, and the overshoot is what one batch can
 * allocate. A size that comes from data goes through arena_try_alloc(), which refuses at once. One
 * thread. */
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
/* Forget everything allocated; keeps one chunk for the next use. */
void          arena_reset(struct arena *a);
/* Call `fn` before the next reset or free, the latest of such calls first. It must not use the arena. */
void          arena_on_end(struct arena *a, void (*fn)(void *arg), void *arg);

/* `size` bytes, aligned to 16, not zeroed. Never NULL. */
void                      *arena_alloc(struct arena *a, size_t size);
/* Zeroed array of `count` elements. `count` is the code's own, not outside input. */
static ALWAYS_INLINE void *arena_zalloc(struct arena *a, size_t count, size_t size)
{
    size_t total;

    if (!checked_mul(count, size, &total))
        UNREACHABLE();
    return total == 0 ? arena_alloc(a, 0) : memset(arena_alloc(a, total), 0, total);
}

/* As arena_alloc, for sizes that come from data: *out stays untouched and OUT_OF_MEMORY is returned
 * when the budget or the machine has no room. */
status arena_try_alloc(struct arena *a, size_t size, void **out) MUST_CHECK;
/* A copy with a zero byte behind it, or OUT_OF_MEMORY. */
status arena_try_copy(struct arena *a, slice s, slice *out) MUST_CHECK;
/* Grow a block that was allocated from `a`; in place when it is the newest. */
void  *arena_realloc(struct arena *a, void *p, size_t size_old, size_t size_new);

#define ARENA_NEW(arena, type)      ((type *)arena_zalloc((arena), 1, sizeof(type)))
#define ARENA_ARRAY(arena, type, n) ((type *)arena_zalloc((arena), (n), sizeof(type)))

/* Make room for one more element in an array of the arena, `count` of whose `capacity` elements are
 * used; what is new is not zeroed. */
#define ARENA_GROW(arena, array, count, capacity)                                                  \
    do {                                                                                           \
        if ((count) == (capacity))                                                                 \
            (array) = arena_double((arena), (array), &(capacity), sizeof *(array));                \
    } while (0)
void *arena_double(struct arena *a, void *array, size_t *capacity, size_t size);

/* A copy with a zero byte behind it. A large one that the account has no room for is not made: the
 * account fails, and `s` comes back as it is. So rows are copied without a check for each, by those
 * who check the account before `s` goes; others call arena_try_copy(). */
slice arena_copy(struct arena *a, slice s);
enum { ARENA_VALUE_LARGE = 64 << 10 };
char *arena_strdup(struct arena *a, const char *s); /* NULL gives NULL */
char *arena_cstr(struct arena *a, slice s);         /* terminated copy */
char *arena_printf(struct arena *a, const char *fmt, ...) PRINTF(2, 3);
char *arena_vprintf(struct arena *a, const char *fmt, va_list args);

/* OUT_OF_MEMORY once the account, or one above it, is past its limit. */
status              arena_check(const struct arena *a) MUST_CHECK;
/* Take over all that `from` holds, and free it; `a` pays. What lies there stays where it is. */
void                arena_adopt(struct arena *a, struct arena *from);
/* Bytes held by the arena, slack included. */
size_t              arena_size(const struct arena *a);
struct heap        *arena_heap(const struct arena *a);
struct mem_account *arena_account(const struct arena *a); /* NULL: nobody pays */

static inline void arena_scoped_end(struct arena **a)
{
    arena_free(*a);
}

#endif
