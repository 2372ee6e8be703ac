/* lib/storage/store_format.h: the format version in a store's identity file, which prevents older
 * releases from opening the store.
 *
 * A new store has the oldest version, because it may join a cluster whose upgrade can still be
 * rolled back. */
#ifndef LINERA_STORAGE_STORE_FORMAT_H
#define LINERA_STORAGE_STORE_FORMAT_H

#include "storage/engine.h"

/* Durably and permanently makes releases below this cluster version (cluster/version.h) refuse the
 * store. Does nothing if they already refuse it, or if the store has no files. After an error the
 * format may or may not be pinned. Only one call may run at a time. */
status MAY_YIELD engine_pin_format(struct engine *e, uint32_t cluster_version) MUST_CHECK;
/* Returns the lowest cluster version whose releases can open the store. */
uint32_t         engine_pinned_version(const struct engine *e);

#endif
