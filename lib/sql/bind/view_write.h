/* lib/sql/bind/view_write.h: which views INSERT, UPDATE and DELETE can write through: those that
 * PostgreSQL calls automatically updatable. */
#ifndef LINERA_SQL_BIND_VIEW_WRITE_H
#define LINERA_SQL_BIND_VIEW_WRITE_H

#include "sql/bind/bind.h"

/* Why a view of this query takes no changes, as a sentence; NULL: it does, if what it reads does.
 * `needs_column`: for INSERT and UPDATE. */
const char *view_write_obstacle(const struct query *q, bool needs_column);

/* For the catalogs: whether DELETE works on the view, and which of its columns (from 0, in `a`) can
 * be assigned. */
status MAY_YIELD view_writable(struct sql_context *c, struct arena *a,
                               const struct table_desc *view, bool *deletes, bool **columns)
    MUST_CHECK;

#endif
