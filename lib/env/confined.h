/* lib/env/confined.h: files in a directory that others can write too, such as a share for backups.
 * A symbolic link that somebody puts there, even between two calls, must lead nowhere. */
#ifndef LINERA_ENV_CONFINED_H
#define LINERA_ENV_CONFINED_H

#include "env/file.h"

/* The file calls of this fiber trust only the first `trusted_size` bytes of a path, which end before
 * a "/". A symbolic link behind them is INSUFFICIENT_PRIVILEGE. Both names of env_link() and
 * env_rename() must be in one directory. Not for locks and env_disk_room(). All calls run on a
 * lane of their own, and so yield: the directory may hang. 0 ends it. */
void env_confine_files(struct env *env, size_t trusted_size);

struct env_file_info {
    enum { ENV_REGULAR, ENV_DIRECTORY, ENV_OTHER } kind; /* a symbolic link is ENV_OTHER */
    uint64_t size, written_us;                           /* a simulated disk keeps no times: 0 */
};

status env_file_info(struct env *env, const char *path, struct env_file_info *out) MUST_CHECK;

#endif
