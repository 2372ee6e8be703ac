/* lib/sql/plan/nearest.h: plans ORDER BY distance LIMIT n with a vector index. For sql/plan only.
 *
 * A scan of such an index returns all rows of the table, in an order that is only approximately that
 * of the distance. So its path is never used as it is. A *candidate limit* above the filters and
 * joins takes as many rows as the query needs, and a sort orders these exactly:
 *
 *     Limit -> Sort -> Limit (candidates) -> joins -> Vector Index Scan */
#ifndef LINERA_SQL_PLAN_NEAREST_H
#define LINERA_SQL_PLAN_NEAREST_H

#include "sql/plan/index_match.h"

/* Whether it calls an operator of the extension, for which an index may exist. */
bool   expr_is_distance(const struct expr *e);
/* rewrite/nearest_shapes.c */
status expose_nearest(struct level *lv) MUST_CHECK;

/* After choose_wanted(): set lv->nearest. */
void find_nearest(struct level *lv);
/* Once the conditions are placed: whether scans may approximate that order. */
bool may_approximate(const struct level *lv);

/* If the index serves lv->nearest, give the match its one bound: the value to search for. */
bool match_nearest(struct level *lv, const struct rel *r, const struct index_layout *ix,
                   struct index_match *m);
/* Set the order and the costs of a scan with that match. */
void cost_nearest(struct level *lv, const struct rel *r, struct plan_node *scan);

/* Whether the node's order comes from a vector index. */
bool order_is_approximate(const struct plan_node *n);
/* Put the candidate limit and the sort on the paths that have such an order. */
void finish_nearest(struct level *lv, struct path_set *paths);

#endif
