/* lib/sql/plan/cost/relation_rows.h: the sizes of relations, before any condition. */
#ifndef LINERA_SQL_PLAN_COST_RELATION_ROWS_H
#define LINERA_SQL_PLAN_COST_RELATION_ROWS_H

#include "sql/catalog/catalog.h"

struct level;
struct rel;

/* The rows of a stored table without its members: those that ANALYZE counted, plus its growth. */
double table_rows(struct catalog_view *v, uint32_t table_oid);

/* The rest is for sql/plan only. */

/* Set r->raw_rows and r->stats of a table. */
void   estimate_table(struct level *lv, struct rel *r);
/* Set r->raw_rows of a function in FROM. Its arguments must be prepared. */
void   estimate_function(struct level *lv, struct rel *r);
/* The rows of any kind of relation. 0: unknown. */
double relation_rows(const struct level *lv, const struct rel *r);
/* A default selectivity suits a table of the default size. Multiply it by this factor, at most 1,
 * where an index suggests that a search finds few rows however large the table is. */
double guess_factor(const struct rel *r);

#endif
