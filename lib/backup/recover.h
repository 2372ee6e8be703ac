/* lib/backup/recover.h: what the files of a restore share. For lib/backup only. */
#ifndef LINERA_BACKUP_RECOVER_H
#define LINERA_BACKUP_RECOVER_H

#include "backup/backup_internal.h"
#include "backup/recover.pb-c.h"
#include "sql/ddl/recovery/recovery.h"

typedef Linera__Backup__RecoverOrder    recover_order;
typedef Linera__Backup__RecoverProgress recover_progress;

/* ---- recover_source.c: the backup, open at this node ---- */

struct recover_source {
    struct objstore *store;
    struct moment   *moment;
    struct recovery *recovery;
    bool             is_away; /* the last read has failed for a cause that may pass */
};

/* Open the moment of `order`, and check that its files are there. `store` belongs to the source, also
 * after an error. The caller closes *out, also after an error. */
status MAY_YIELD recover_source_open(struct backups *b, struct objstore *store,
                                     const recover_order *order, struct recover_source **out)
    MUST_CHECK;
/* Accepts NULL. */
void MAY_YIELD recover_source_close(struct recover_source *s);
/* About how many bytes of keys and values are to be copied. */
uint64_t       recover_source_size(const struct recover_source *s, struct arena *a);
/* DISK_FULL: the nodes cannot hold so many bytes of this backup. */
status         recover_check_room(struct backups *b, const struct recover_source *s, uint64_t size)
    MUST_CHECK;

/* ---- recover_extras.c: what a cluster has beside its catalog ---- */

/* In the transaction that publishes. Notes the settings in `progress`, in `a`. */
status MAY_YIELD recover_extras(struct backups *b, struct sql_context *c, struct arena *a,
                                const struct recover_source *s, recover_progress *progress)
    MUST_CHECK;
/* Afterwards, each in a transaction of its own. May be repeated. */
status MAY_YIELD recover_settings(struct backups *b, struct arena *a,
                                  const recover_progress   *progress,
                                  struct recovery_warnings *warnings) MUST_CHECK;

#endif
