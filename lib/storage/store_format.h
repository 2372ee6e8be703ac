/* lib/storage/store_format.h: the version in a store's identity file, which keeps older programs out.
 *
 * A new store has the oldest version, since it may join a cluster that can still go back. */
#ifndef LINERA_STORAGE_STORE_FORMAT_H
#define LINERA_STORAGE_STORE_FORMAT_H

#include "storage/engine.h"

/* Give the store the newest version, durably and for good. Does nothing if the store has that
 * version, or no files. After an error it has either. One call at a time. */
status MAY_YIELD engine_pin_format(struct engine *e) MUST_CHECK;
/* Whether older programs refuse the store. */
bool             engine_format_is_pinned(const struct engine *e);

#endif
