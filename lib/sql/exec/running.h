/* lib/sql/exec/running.h: the executions that are computing right now. sql_context.executions is the
 * innermost: there are several when a function runs statements. */
#ifndef LINERA_SQL_EXEC_RUNNING_H
#define LINERA_SQL_EXEC_RUNNING_H

#include "sql/exec/exec.h"

/* NULL: it is the outermost. */
const struct execution    *execution_around(const struct execution *x);
/* What it reads and writes. May be NULL. */
const struct query_access *execution_access(const struct execution *x);
/* Accepts NULL. */
bool                       execution_is_running(const struct execution *x);
/* Whether one of them reads or writes the table, or has checks or cascades left for it. */
bool                       executions_use_table(const struct sql_context *c, uint32_t oid);

#endif
