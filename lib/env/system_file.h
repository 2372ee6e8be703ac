/* lib/env/system_file.h: files that belong to the machine and not to a node, such as the time zones
 * of tzdata. They are small, and no program changes them while it runs, so they are read at once,
 * without a fiber, and a simulation reads the machine's too. */
#ifndef LINERA_ENV_SYSTEM_FILE_H
#define LINERA_ENV_SYSTEM_FILE_H

#include "base/arena.h"
#include "base/slice.h"

/* The whole file in `arena`, with a zero byte behind it; false when it is missing, unreadable or
 * longer than `size_max`. */
bool system_file_read(const char *path, size_t size_max, struct arena *arena, slice *out);

/* The entry of a directory whose name is `name`, letter case aside, in its own spelling. Entries
 * that begin with a dot are not found. false when there is none, or its name has `out_size` bytes
 * or more. */
bool system_dir_find(const char *dir, slice name, char *out, size_t out_size);

/* Call `fn` for each entry of a directory that does not begin with a dot, in the order of their
 * names. */
void system_dir_each(const char *dir, void (*fn)(void *arg, const char *name), void *arg);

/* A variable of the process's environment; NULL when it is missing or empty. */
const char *system_variable(const char *name);

/* Whether this thread's last system_file_read() or system_dir_find() found no free file descriptor. */
bool system_file_lacked_descriptor(void);

#endif
