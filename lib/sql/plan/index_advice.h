/* lib/sql/plan/index_advice.h: finds the index that would replace a full scan in a plan. The
 * planner costs the scan again with hypothetical indexes, as in Chaudhuri and Narasayya's "what-if"
 * analysis (1998), so it will choose the advised index once that exists. */
#ifndef LINERA_SQL_PLAN_INDEX_ADVICE_H
#define LINERA_SQL_PLAN_INDEX_ADVICE_H

#include "sql/plan/plan.h"

struct table_desc;

struct index_advice {
    const char              *create_index; /* the statement; NULL: no index would help much */
    const struct table_desc *table;        /* borrowed from the plan */
    double                   table_rows;
    double                   saving; /* in the planner's cost units */
};

/* Advise the ordered index that saves the most, for a filtered or joined scan of a large table that
 * has statistics. The plan's tables must be locked. `values` may be NULL. Memory is in `a`. */
status MAY_YIELD index_advise(struct sql_context *c, struct arena *a, const struct plan *p,
                              const struct plan_values *values, struct index_advice *out)
    MUST_CHECK;
/* Advise an index for c->unindexed_key, if its scan was long. */
struct index_advice index_advise_foreign_key(struct sql_context *c, struct arena *a);

#endif
