/* lib/sql/table/corrected_exprs.h: detects immutable expressions whose results have been corrected,
 * so that older releases compute other values (docs/design/14-indexes.md).
 *
 * To register a correction, declare depends=release_6 in the function's .def line. If
 * only some calls are affected, or a cast, add a condition to is_corrected_in_6(). */
#ifndef LINERA_SQL_TABLE_CORRECTED_EXPRS_H
#define LINERA_SQL_TABLE_CORRECTED_EXPRS_H

#include "sql/bind/expr.h"

/* The newest cluster version whose release may compute other values for `e` than the release before
 * it: 3 or 6. Returns 0 if all releases agree for every row. `e` is bound and has its collations,
 * or is NULL. */
int MAY_YIELD expr_corrected_in(struct sql_context *c, struct expr *e);

/* Whether `e` passes a collation to a routine or built-in function that 1.0-alpha called with
 * another one. */
bool expr_corrects_routine_collation(struct expr *e);

#endif
