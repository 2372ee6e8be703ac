/* lib/control/operations/backups/backup_values.h: the parameters and response fields that the backup
 * operations share. */
#ifndef LINERA_CONTROL_OPERATIONS_BACKUPS_BACKUP_VALUES_H
#define LINERA_CONTROL_OPERATIONS_BACKUPS_BACKUP_VALUES_H

#include "backup/backup.h"
#include "control/call.h"

/* Zeroes, or NULL, if the parameter was not given. The secret is allocated in the call's arena, and
 * forget_secret() wipes it. INVALID_PARAMETER_VALUE never quotes a key. */
status           read_public_key(const struct call *c, struct backup_public_key *out) MUST_CHECK;
status           read_secret_key(const struct call *c, struct backup_secret **out) MUST_CHECK;
/* Returns `st`, the result of work with that secret. A wrong key is not an authentication failure
 * of the caller, so INVALID_PASSWORD becomes INVALID_PARAMETER_VALUE. */
status           forget_secret(struct backup_secret *secret, status st) MUST_CHECK;
struct retention read_retention(const struct call *c);
/* Refuses a table without its database. */
status           check_scope(const struct call *c) MUST_CHECK;

/* 16 hexadecimal digits; NULL for 0. */
const char *id_text(struct arena *a, uint64_t id);
/* "cluster", "database shop" or "table shop.orders"; empty names count as NULL. */
const char *scope_text(struct arena *a, const char *database, const char *table);
cJSON      *describe_backup(const struct call *c, const struct layer_header *h);

/* Add the job's record to the answer (jobs.c). */
status MAY_YIELD answer_job(struct call *c, uint64_t id) MUST_CHECK;

#endif
