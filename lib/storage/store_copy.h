/* lib/storage/store_copy.h: tells a copy of a store from the store itself. Copying a file gives it
 * another inode, and the file "end" records those of the original. A snapshot of the file system,
 * or a copy that overwrites the original's files in place, is not detected. */
#ifndef LINERA_STORAGE_STORE_COPY_H
#define LINERA_STORAGE_STORE_COPY_H

#include <stdbool.h>

#include "base/compiler.h"

struct engine;

/* Whether the files are not the ones that the store has written. This lasts across restarts. */
bool           engine_is_copy(struct engine *e);
/* Take the files as the store's own. Durable with the next synced commit. */
void MAY_YIELD engine_adopt_copy(struct engine *e);

#endif
