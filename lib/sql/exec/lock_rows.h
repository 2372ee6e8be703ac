/* lib/sql/exec/lock_rows.h: what op.c asks of the operator of FOR UPDATE. */
#ifndef LINERA_SQL_EXEC_LOCK_ROWS_H
#define LINERA_SQL_EXEC_LOCK_ROWS_H

#include "sql/exec/op.h"

/* After the outputs of the row at hand: *take turns false if one of their functions has changed it. */
status MAY_YIELD lock_confirm(struct op *op, bool *take) MUST_CHECK;

#endif
