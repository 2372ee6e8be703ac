/* lib/storage/wal/log_end.h: the files "end" and "manifest-end" record how far the write-ahead log
 * and the manifest have reached. In both logs a record proves that earlier ones were durable, but
 * only another file can prove it for the last ones. Without that proof, a log that has lost its end
 * looks like a crash. Internal to lib/storage. */
#ifndef LINERA_STORAGE_WAL_LOG_END_H
#define LINERA_STORAGE_WAL_LOG_END_H

#include "env/env.h"
#include "storage/store_files.h"
#include "storage/wal/log_format.h"

/* Durably write the file of this kind. An existing file is overwritten in place, which needs no
 * disk space. IO_ERROR: the disk has failed. After any error, the file has the old end, the new one
 * or none. */
status MAY_YIELD log_end_write(struct env *env, const char *dir, enum store_file_kind kind,
                               const struct log_end *end, enum env_pool pool) MUST_CHECK;

/* Returns zeros if the file is missing, damaged or from another store, because it is only
 * additional evidence. */
struct log_end log_end_read(struct env *env, const char *dir, enum store_file_kind kind,
                            const uint8_t incarnation[16]);

#endif
