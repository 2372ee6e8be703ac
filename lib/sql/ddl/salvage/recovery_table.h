/* lib/sql/ddl/salvage/recovery_table.h: the recovery job's work on one table. */
#ifndef LINERA_SQL_DDL_SALVAGE_RECOVERY_TABLE_H
#define LINERA_SQL_DDL_SALVAGE_RECOVERY_TABLE_H

#include "cluster/lost_keys.h"
#include "retention/history.h"
#include "sql/ddl/restore/catalog_restore.h"
#include "sql/statement/background.h"

/* What the tables of one step share. */
struct recovery_step {
    const struct background        *b;
    struct arena                   *a;
    uint64_t                        loss_us;
    struct lost_keys                lost;
    struct history_retired         *retired;
    size_t                          retired_count;
    struct catalog_restore_warnings warnings; /* in `a` */
};

/* Close the table if a rewrite has lost its rows. Fails only if a retry may succeed. Other
 * failures are left to recovery_repair_table(), which repeats the check. */
status MAY_YIELD recovery_check_rewrite(struct recovery_step *s, uint32_t database_oid,
                                        uint32_t oid) MUST_CHECK;
/* Repair a table in transactions of its own. A repeated call does no harm. Errors that a retry
 * cannot resolve become warnings. OBJECT_IN_USE: another job is changing the table; call again
 * later. */
status MAY_YIELD recovery_repair_table(struct recovery_step *s, uint32_t database_oid, uint32_t oid)
    MUST_CHECK;

#endif
