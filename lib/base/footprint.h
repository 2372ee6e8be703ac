/* lib/base/footprint.h: the memory that some recurring work reads, noted in its first run.
 *
 * Work that follows pointers waits for one cache miss after the other. Later runs ask for all of
 * the noted memory at once. It is only a hint: nothing is read, and the memory may be gone. */
#ifndef LINERA_BASE_FOOTPRINT_H
#define LINERA_BASE_FOOTPRINT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/compiler.h"

enum { FOOTPRINT_LINES = 96 };

/* Zeroes: empty. */
struct footprint {
    bool      is_complete; /* the first run is over */
    uint32_t  count;
    uintptr_t lines[FOOTPRINT_LINES]; /* of the CPU's cache */
};

/* What does not fit is left out. */
void footprint_add(struct footprint *f, const void *p, size_t size);
void footprint_prefetch(const struct footprint *f);

/* Note `count` objects at `p`, unless `f` is NULL. */
#define FOOTPRINT_NOTE(f, p, count)                                                                \
    do {                                                                                           \
        if (UNLIKELY((f) != NULL))                                                                 \
            footprint_add((f), (p), (count) * sizeof *(p));                                        \
    } while (0)

#endif
