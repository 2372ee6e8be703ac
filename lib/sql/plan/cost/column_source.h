/* lib/sql/plan/cost/column_source.h: finds the statistics of a column, also through subqueries and
 * WITH queries that return a table's column unchanged. For sql/plan only. */
#ifndef LINERA_SQL_PLAN_COST_COLUMN_SOURCE_H
#define LINERA_SQL_PLAN_COST_COLUMN_SOURCE_H

#include "sql/plan/planner_internal.h"

struct column_source {
    const struct column_statistics *stats; /* NULL: there are none, and the rest is not set */
    uint32_t                        table_oid;
    double                          rows;  /* of that table */
    double                          added; /* the fraction of them that is newer than `stats` */
    bool is_grouped; /* on the way: the values are the table's, but their frequencies are not */
};

/* NULL: `e` is not a column of a relation of this level. */
const struct rel    *rel_of_column(const struct level *lv, const struct expr *e);
/* Nothing is found through a policy or a security barrier view. */
struct column_source source_of_column(const struct level *lv, struct expr *e);
struct column_source source_in_table(struct catalog_view *v, uint32_t table_oid, int16_t column,
                                     uint32_t type);

#endif
