/* lib/sql/ddl/view.h: helpers for the stored queries of views, which other statements use too. */
#ifndef LINERA_SQL_DDL_VIEW_H
#define LINERA_SQL_DDL_VIEW_H

#include "sql/catalog/policy.h"
#include "sql/ddl/internal.h"

/* Convert a bound query to its stored form: its text, its dependencies, and their current names. */
status query_store(const struct ddl *d, const struct query *q, struct stored_query *out) MUST_CHECK;
/* ALTER VIEW ... SET (...) or RESET (...), for a locked view. */
status view_alter_options(const struct ddl *d, const struct table_desc *before,
                          const PgQuery__AlterTableCmd *cmd) MUST_CHECK;

/* Store the bound query in the view or materialized view. */
status view_store_query(const struct ddl *d, const struct query *q, struct table_desc *t)
    MUST_CHECK;
bool query_reads_temporary(const struct ddl *d, const struct query *q);

/* Record the current names of the relation and its columns. */
status view_describe_source(const struct ddl *d, const struct table_desc *t,
                            struct view_source *out) MUST_CHECK;

#endif
