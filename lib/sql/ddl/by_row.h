/* lib/sql/ddl/by_row.h: the definitions of tables that are REGIONAL BY ROW. */
#ifndef LINERA_SQL_DDL_BY_ROW_H
#define LINERA_SQL_DDL_BY_ROW_H

#include "sql/ddl/internal.h"

/* Give a draft that has its columns and its regions the region column. It is made NOT NULL, and gets
 * the gateway's region as its default if it has none. `name` NULL: linera_region, added if missing. */
status by_row_set_column(const struct ddl *d, struct table_desc *t, const char *name) MUST_CHECK;

/* The error for a typed table that lacks the column. */
status by_row_refuse_typed(void) MUST_CHECK;

/* Put `t`, which differs from `before` in its locality. If its keys change, rewrite the rows. */
status by_row_alter(const struct ddl *d, const struct table_desc *before, struct table_desc *t)
    MUST_CHECK;

/* After the table's database was put with one region more, or without `dropped`, which may be NULL.
 * DEPENDENT_OBJECTS: the table has rows there. */
status by_row_follow_database(const struct ddl *d, const struct table_desc *t, const char *dropped)
    MUST_CHECK;

/* FEATURE_NOT_SUPPORTED for the region column: "cannot <action> column ...". */
status by_row_keep_column(const struct table_desc *t, int16_t number, const char *action)
    MUST_CHECK;

#endif
