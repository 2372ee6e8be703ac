/* lib/sql/ddl/upkeep.h: the options that give a relation a schedule: expire_column and others
 * of a table, and refresh_interval of a materialized view (docs/design/23-upkeep.md). */
#ifndef LINERA_SQL_DDL_UPKEEP_H
#define LINERA_SQL_DDL_UPKEEP_H

#include "sql/ddl/internal.h"

bool             is_upkeep_option(const char *name);
/* Such an option of the draft has been set or removed: check them, and start or stop the schedule. */
status MAY_YIELD upkeep_follow_options(const struct ddl *d, struct table_desc *t) MUST_CHECK;
/* The draft's column is renamed, or dropped if `to` is NULL. */
status MAY_YIELD upkeep_follow_column(const struct ddl *d, struct table_desc *t, const char *from,
                                      const char *to) MUST_CHECK;

/* For a copy that is made to recover rows, which must not expire there. */
void upkeep_remove_options(struct arena *a, struct table_desc *t);

/* The value of an option that is an interval; 0: it is not set. A month has 30 days. */
uint64_t upkeep_interval_us(const struct table_desc *t, const char *name);

/* For a table with expire_column. The errors say what it lacks. */
status expiry_find_column(const struct table_desc *t, const struct column_desc **out) MUST_CHECK;
status expiry_need_index(struct arena *a, const struct table_desc *t, const struct column_desc *c)
    MUST_CHECK;

#endif
