/* lib/env/file_share.h: one open file for all workers of a node (worker.h). */
#ifndef LINERA_ENV_FILE_SHARE_H
#define LINERA_ENV_FILE_SHARE_H

#include "env/file.h"

/* A handle with which `env` reads the file of another worker. It takes no descriptor, so it may be
 * read only while `f` is open. Never NULL. */
struct env_file *env_file_share(struct env *env, const struct env_file *f);
/* Free such a handle, before or after the file is closed. */
void             env_file_unshare(struct env_file *shared);

#endif
