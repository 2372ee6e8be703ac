#include "base/footprint.h"

void footprint_add(struct footprint *f, const void *p, size_t size)
{
    uintptr_t end = (uintptr_t)p + size;

    if (p == NULL || size == 0)
        return;
    for (uintptr_t line = (uintptr_t)p / CACHE_LINE_SIZE * CACHE_LINE_SIZE;
         line < end && f->count < FOOTPRINT_LINES; line += CACHE_LINE_SIZE) {
        uint32_t at = 0;

        while (at < f->count && f->lines[at] != line)
            at++;
        if (at == f->count)
            f->lines[f->count++] = line;
    }
}

void footprint_prefetch(const struct footprint *f)
{
    for (uint32_t i = 0; i < f->count; i++)
        PREFETCH_LATER((const void *)f->lines[i]);
}
