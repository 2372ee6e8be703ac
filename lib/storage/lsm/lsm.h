/* lib/storage/lsm/lsm.h: the LSM engine, a log-structured merge tree with leveled compaction in the
 * style of LevelDB, RocksDB and Pebble (docs/design/03-storage.md). Internal to lib/storage; other
 * code uses engine.h. */
#ifndef LINERA_STORAGE_LSM_LSM_H
#define LINERA_STORAGE_LSM_LSM_H

#include "storage/engine_internal.h"

/* Implements engine_open() for a directory. */
status MAY_YIELD lsm_engine_open(struct env *env, const struct engine_options *options,
                                 struct engine **out) MUST_CHECK;

#endif
