/* lib/sql/table/corrected_exprs.h: detects immutable expressions whose results have been corrected,
 * so that releases of cluster version 2 or below compute other values
 * (docs/design/14-indexes.md). */
#ifndef LINERA_SQL_TABLE_CORRECTED_EXPRS_H
#define LINERA_SQL_TABLE_CORRECTED_EXPRS_H

#include "sql/bind/expr.h"

/* False if all releases agree for every row. `e` is bound and has its collations, or is NULL. */
bool MAY_YIELD expr_was_corrected(struct sql_context *c, struct expr *e);

/* Whether `e` passes a collation to a routine or built-in function that 1.0-alpha called with
 * another one. */
bool expr_corrects_routine_collation(struct expr *e);

#endif
