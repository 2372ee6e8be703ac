/* lib/sql/bind/view_write.h: which views INSERT, UPDATE and DELETE can write through: those that
 * PostgreSQL calls automatically updatable. */
#ifndef LINERA_SQL_BIND_VIEW_WRITE_H
#define LINERA_SQL_BIND_VIEW_WRITE_H

#include "sql/bind/bind.h"

/* Why a view of this query takes no changes, as a sentence; NULL: it does, if what it reads does.
 * `needs_column`: for INSERT and UPDATE. */
const char *view_write_obstacle(const struct query *q, bool needs_column);

struct writable {
    bool  deletes, inserts, updates;
    bool *columns; /* by position: it can be assigned */
};

/* For the catalogs: what a table or a view takes. It holds no relation, so it
 * neither waits for a schema change nor keeps one waiting. */
status MAY_YIELD relation_writable(struct sql_context *c, struct arena *a,
                                   const struct table_desc *t, struct writable *out) MUST_CHECK;

#endif
