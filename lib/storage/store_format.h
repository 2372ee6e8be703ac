/* lib/storage/store_format.h: the version in a store's identity file, which keeps older programs out.
 *
 * A new store has the oldest version, since it may join a cluster that can still go back. */
#ifndef LINERA_STORAGE_STORE_FORMAT_H
#define LINERA_STORAGE_STORE_FORMAT_H

#include "storage/engine.h"

/* Make programs below that version of the cluster (cluster/version.h) refuse the store, durably and
 * for good. Does nothing if they refuse it already, or if the store has no files. After an error the
 * store is pinned or not. One call at a time. */
status MAY_YIELD engine_pin_format(struct engine *e, uint32_t cluster_version) MUST_CHECK;
/* The lowest version of the cluster whose programs open the store. */
uint32_t         engine_pinned_version(const struct engine *e);

#endif
