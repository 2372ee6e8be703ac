/* lib/sql/exec/cte_rows.h: the stored rows of WITH queries. subplan.c produces them, and cte_scan.c
 * reads them. For sql/exec only. */
#ifndef LINERA_SQL_EXEC_CTE_ROWS_H
#define LINERA_SQL_EXEC_CTE_ROWS_H

#include "sql/exec/join/column_store.h"
#include "sql/exec/spill.h"

/* The rows so far. Both parts may grow. */
struct cte_rows {
    struct column_store store;
    struct spill_tape  *tape; /* the rows after those of the store; NULL: there are none */
};

/* Run the CTE until it has more than `have` rows, or has ended. So a CTE runs only as far as its
 * readers need. *out lives as long as the execution. */
status cte_rows(struct execution *x, int subplan, size_t have, const struct cte_rows **out)
    MUST_CHECK;

#endif
