/* lib/backup/restore.h: what the files of the restore job share. Private to lib/backup. */
#ifndef LINERA_BACKUP_RESTORE_H
#define LINERA_BACKUP_RESTORE_H

#include "backup/backup_internal.h"
#include "backup/restore.pb-c.h"
#include "sql/ddl/restore/catalog_restore.h"

typedef Linera__Backup__RestoreSpec     restore_spec;
typedef Linera__Backup__RestoreProgress restore_progress;

/* ---- restore_source.c: the backup, opened on this node ---- */

struct backup_source {
    struct env             *env; /* the thread that opened it; no other may use it */
    struct objstore        *store;
    struct restore_point   *point;
    struct catalog_restore *restorer;
    bool                    is_unavailable; /* the last read failed with a transient error */
};

/* Open the restore point of `spec`, and check that its files exist. The source takes ownership of
 * `store`, and the caller closes *out, both even after an error. */
status MAY_YIELD backup_source_open(struct backups *b, struct objstore *store,
                                    const restore_spec *spec, struct backup_source **out)
    MUST_CHECK;
/* Call it on the source's thread or the store thread. Accepts NULL. */
void MAY_YIELD backup_source_close(struct backup_source *s);
/* Estimate the bytes of keys and values to be copied. */
uint64_t       backup_source_size(const struct backup_source *s, struct arena *a);
/* DISK_FULL: the nodes lack the disk space for `size` bytes of this backup. */
status         restore_check_space(struct backups *b, const struct backup_source *s, uint64_t size)
    MUST_CHECK;

/* ---- restore_extras.c: a cluster's state outside its catalog ---- */

/* Runs in the transaction that publishes the objects. Stores the settings for logins, and records
 * all settings in `progress`, in `a`. */
status MAY_YIELD restore_extras(struct backups *b, struct sql_context *c, struct arena *a,
                                const struct backup_source *s, restore_progress *progress)
    MUST_CHECK;
/* Apply the settings afterwards, each in its own transaction. Idempotent. */
status MAY_YIELD restore_settings(struct backups *b, struct arena *a,
                                  const restore_progress          *progress,
                                  struct catalog_restore_warnings *warnings) MUST_CHECK;

#endif
