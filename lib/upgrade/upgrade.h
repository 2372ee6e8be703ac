/* lib/upgrade/upgrade.h: brings the catalog that an older release has stored to the cluster's
 * version (docs/design/08-cluster.md). */
#ifndef LINERA_UPGRADE_UPGRADE_H
#define LINERA_UPGRADE_UPGRADE_H

#include "sql/statement/background.h"

/* Run the migrations that the catalog lacks. It writes nothing if there are none. After an error,
 * call it again. LOCK_NOT_AVAILABLE: a client's transaction uses an object that must change. */
status MAY_YIELD upgrade_migrate(const struct background *node) MUST_CHECK;

/* ---- for this folder ---- */

typedef status MAY_YIELD migration_fn(const struct background *node);

migration_fn migrate_to_version2, migrate_to_version5, migrate_to_version6;

/* background_run() with the lock timeout of migrations. `database_oid` may be 0. */
status MAY_YIELD migration_run(const struct background *node, uint32_t database_oid,
                               background_fn *fn, void *arg) MUST_CHECK;
/* The same for work on definitions. An invalid one is logged and skipped, and a database
 * that was dropped meanwhile is skipped. */
status MAY_YIELD migration_try(const struct background *node, uint32_t database_oid,
                               background_fn *fn, void *arg) MUST_CHECK;

enum { MIGRATION_LOCK_TIMEOUT_US = 1000 * 1000 }; /* clients queue behind a waiting migration */

#endif
