/* lib/sql/system/linera/upkeep.h: all schedules, started or not, for linera_catalog.schedules and the
 * doctor. */
#ifndef LINERA_SQL_SYSTEM_LINERA_UPKEEP_H
#define LINERA_SQL_SYSTEM_LINERA_UPKEEP_H

#include "sql/catalog/upkeep/records.h"

struct schedule_info {
    struct upkeep_id   id;
    uint32_t           database_oid;
    const char        *kind;  /* "job", "expiry" or "refresh" */
    const char        *name;  /* of the job or the relation; may be NULL */
    uint32_t           owner; /* 0: its role is gone */
    bool               is_active, is_started;
    schedule_progress *progress;
};

/* Those of the context's database, or of all if it has none; in `a`. */
status MAY_YIELD schedules_describe(struct sql_context *c, struct arena *a,
                                    struct schedule_info **out, size_t *count) MUST_CHECK;

#endif
