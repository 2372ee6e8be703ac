/* lib/sql/plan/ordering.h: chooses the path for a demand, and finds the orders that bring the rows
 * of each group together. For sql/plan only. */
#ifndef LINERA_SQL_PLAN_ORDERING_H
#define LINERA_SQL_PLAN_ORDERING_H

#include "sql/plan/planner_internal.h"

/* The cost of the node's first `rows` rows; 0: of all. */
double            cost_of_first(const struct plan_node *n, double rows);
bool              mentions_key(struct expr *e, const struct path_key *key);
/* Whether the key's first groups are so large that streaming them costs more than `whole`. False if
 * a join or a condition on the key may exclude them. */
bool              skew_defeats_limit(struct level *lv, const struct plan_node *streamed,
                                     const struct plan_node *whole, const struct path_key *key, double groups);
/* The cheapest way to meet the demand: one of the paths, or a sort of one. The sort may be
 * incremental if the demand is not for all rows. */
struct plan_node *best_ordered(struct level *lv, const struct path_set *paths, struct demand d);

/* Whether it is a sort that reads all its input first. */
static inline bool sorts_all(const struct plan_node *n)
{
    return n->kind == PLAN_SORT && n->sort.presorted == 0;
}

/* Add a path without comparing it with the others. */
void path_offer(struct level *lv, struct path_set *s, struct plan_node *n);

/* Whether it is an ICU sort key, and equal arguments have equal keys. The argument has lost its
 * relabelling, so it can be a citext that the key treats as text. */
bool sort_key_keeps_equality(const struct expr *e);
/* A column or its ICU sort key. Computing it cannot fail. */
bool is_plain_key(struct expr *e);
/* Whether it has the same value in all rows of the level's result. */
bool is_constant_key(const struct level *lv, struct expr *e);

/* An order that brings rows with equal `keys` together. It begins like `preferred`, and omits the
 * keys that a constant or a primary key determines. It is empty if `preferred` begins with
 * something else, or if the rows cannot be sorted by the keys. */
struct path_keys grouping_order(struct level *lv, const struct exprs *keys,
                                const struct path_keys *preferred);
/* Whether the node's order brings rows with equal `keys` together. */
bool rows_are_grouped(struct level *lv, const struct plan_node *n, const struct exprs *keys);

#endif
