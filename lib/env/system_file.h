/* lib/env/system_file.h: files that belong to the machine instead of a node, such as tzdata's time
 * zones. They are small and do not change while the program runs. So they are read synchronously,
 * without a fiber, and simulations read the real files too. */
#ifndef LINERA_ENV_SYSTEM_FILE_H
#define LINERA_ENV_SYSTEM_FILE_H

#include "base/arena.h"
#include "base/slice.h"

/* Read the whole file into `arena`, NUL-terminated. Returns false if it is missing, unreadable or
 * longer than `size_max`. */
bool system_file_read(const char *path, size_t size_max, struct arena *arena, slice *out);

/* Find the directory entry that matches `name` case-insensitively, and copy its exact name to
 * `out`. Ignores entries that begin with a dot. Returns false if there is no match, or its name has
 * `out_size` bytes or more. */
bool system_dir_find(const char *dir, slice name, char *out, size_t out_size);

/* Call `fn` for each entry of a directory that does not begin with a dot, in the order of their
 * names. */
void system_dir_each(const char *dir, void (*fn)(void *arg, const char *name), void *arg);

/* An environment variable, or NULL if it is unset or empty. */
const char *system_variable(const char *name);

/* The path of the PEM file with the certificate authorities that the system trusts. */
const char *system_root_certificates(void);

/* Whether this thread's last system_file_read() or system_dir_find() found no free file
 * descriptor. */
bool system_file_lacked_descriptor(void);

#endif
