/* lib/storage/wal/log_end.h: the file "end" records how far the log has reached, at a clean
 * shutdown and early in each segment. Each log record proves that earlier records were durable, but
 * only this file proves it for the last ones. Without it, a log that is truncated or lacks its
 * newest segment would open silently. Internal to lib/storage. */
#ifndef LINERA_STORAGE_WAL_LOG_END_H
#define LINERA_STORAGE_WAL_LOG_END_H

#include "env/env.h"

/* Durably records that all log records below `sequence` are durable. */
status MAY_YIELD log_end_write(struct env *env, const char *dir, const uint8_t incarnation[16],
                               uint64_t sequence) MUST_CHECK;

/* Returns the recorded sequence. Returns 0 if the file is missing, damaged or from another store,
 * because it is only additional evidence. */
uint64_t log_end_read(struct env *env, const char *dir, const uint8_t incarnation[16]);

#endif
