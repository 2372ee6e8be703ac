/* lib/env/confined.h: safe file access in a directory that other users can write, such as a network
 * share for backups. Symbolic links are never followed, even if one is created between two
 * calls. */
#ifndef LINERA_ENV_CONFINED_H
#define LINERA_ENV_CONFINED_H

#include "env/file.h"

/* Make this fiber's file calls trust only the first `trusted_size` bytes of a path, which must end
 * before a "/". A symbolic link in the rest of the path fails with INSUFFICIENT_PRIVILEGE. Both
 * names of env_link() and env_rename() must be in the same directory. Locks and env_disk_space()
 * are not supported.
 *
 * The directory may hang, so all calls run on a dedicated thread pool and yield. A `trusted_size`
 * of 0 ends the confinement. */
void env_confine_files(struct env *env, size_t trusted_size);

struct env_file_info {
    enum { ENV_REGULAR, ENV_DIRECTORY, ENV_OTHER } kind; /* a symbolic link is ENV_OTHER */
    uint64_t size, written_us;                           /* 0 on a simulated disk */
    /* Stays when the file is written or renamed, and differs in a copy. 0 on a simulated disk. */
    uint64_t id;
};

status env_file_info(struct env *env, const char *path, struct env_file_info *out) MUST_CHECK;

#endif
