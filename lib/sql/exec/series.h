/* lib/sql/exec/series.h: whether several runs of an INSERT can be the rows of one feed (exec.h). */
#ifndef LINERA_SQL_EXEC_SERIES_H
#define LINERA_SQL_EXEC_SERIES_H

#include "sql/exec/exec.h"

/* It inserts one row, and no check looks at the rows of earlier runs. Triggers and foreign keys may. */
bool plan_inserts_one_row(const struct plan *p);
/* For an execution of such a plan: none of its calls tells the runs apart. */
bool execution_joins_rows(struct execution *x);
/* It calls clock_timestamp() or uuidv7(). */
bool execution_reads_clock(const struct execution *x);

#endif
