/* lib/sql/plan/searches.h: what a search of an inverted index finds and costs, by the statistics of
 * its terms. */
#ifndef LINERA_SQL_PLAN_SEARCHES_H
#define LINERA_SQL_PLAN_SEARCHES_H

#include "sql/plan/planner_internal.h"

/* As parts of the rows that the index has. */
struct search_estimate {
    double found;   /* rows that the index gives */
    double kept;    /* rows that fulfil the condition */
    double entries; /* that are read; may exceed 1 */
};

/* For one bound, with one operand, of a part that is no scalar. */
struct search_estimate estimate_search(struct level *lv, const struct rel *r,
                                       const struct index_layout *ix, const struct part_bound *b);

/* As guess_rows(), for a guess of the order 't'. Never yields. */
double guess_search_rows(struct sql_context *c, const struct plan_guess *g, const datum *value);

#endif
