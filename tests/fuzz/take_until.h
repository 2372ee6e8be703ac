/* tests/fuzz/take_until.h: for inputs that consist of several texts. */
#ifndef LINERA_TESTS_FUZZ_TAKE_UNTIL_H
#define LINERA_TESTS_FUZZ_TAKE_UNTIL_H

#include <string.h>

#include "base/slice.h"

/* The bytes before the first `separator`, or all. They and the separator leave *text. */
static inline slice take_until(slice *text, char separator)
{
    const char *end = text->size > 0 ? memchr(text->data, separator, text->size) : NULL;
    slice taken = slice_make(text->data, end != NULL ? (size_t)(end - text->data) : text->size);

    *text = slice_from(*text, taken.size + 1);
    return taken;
}

#endif
