/* lib/sql/exec/cte_rows.h: the stored rows of WITH queries. subplan.c produces them, and cte_scan.c
 * reads them. For sql/exec only. */
#ifndef LINERA_SQL_EXEC_CTE_ROWS_H
#define LINERA_SQL_EXEC_CTE_ROWS_H

#include "sql/exec/join/column_store.h"
#include "sql/exec/spill.h"

/* The rows so far. Both parts may grow. */
struct cte_rows {
    struct column_store     store;
    struct spill_tape      *tape;  /* the rows after those of the store; NULL: there are none */
    struct spill_file      *file;  /* of the tape; the owner closes it */
    struct arena           *arena; /* of the store */
    const struct row_shape *shape;
};

/* Begin an empty store for the outputs of `n`. The shape is borrowed. */
void   cte_rows_begin(struct cte_rows *r, struct arena *a, const struct plan_node *n,
                      const struct row_shape *shape);
/* Append the operator's next batch. NO_DATA: it has ended. */
status cte_rows_add_batch(struct cte_rows *r, struct op *from, bool may_spill) MUST_CHECK;
size_t cte_rows_count(const struct cte_rows *r);

/* subplan.c: run the CTE until it has more than `have` rows, or has ended. So a CTE runs only as far as its
 * readers need. *out lives as long as the execution. */
status cte_rows(struct execution *x, int subplan, size_t have, const struct cte_rows **out)
    MUST_CHECK;

#endif
