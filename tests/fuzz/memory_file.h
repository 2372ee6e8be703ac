/* tests/fuzz/memory_file.h: a file without a directory, for parsers that take a path. */
#ifndef LINERA_TESTS_FUZZ_MEMORY_FILE_H
#define LINERA_TESTS_FUZZ_MEMORY_FILE_H

#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/slice.h"

struct memory_file {
    int  fd; /* the caller closes it */
    char path[32];
};

static inline struct memory_file memory_file_of(slice content)
{
    struct memory_file f = {.fd = memfd_create("input", MFD_CLOEXEC)};
    ssize_t            written;

    ASSERT(f.fd >= 0);
    written = write(f.fd, content.data, content.size);
    ASSERT(written == (ssize_t)content.size);
    snprintf(f.path, sizeof f.path, "/proc/self/fd/%d", f.fd);
    return f;
}

#endif
