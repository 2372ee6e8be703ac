/* lib/sql/plan/system_paths.h: paths and estimates for virtual tables (sql/system). For sql/plan
 * only. No function yields.
 *
 * Virtual tables have no statistics. The estimates describe a database with some hundred tables. */
#ifndef LINERA_SQL_PLAN_SYSTEM_PATHS_H
#define LINERA_SQL_PLAN_SYSTEM_PATHS_H

#include "sql/plan/planner_internal.h"

static inline bool rel_is_virtual(const struct rel *r)
{
    return r->ref->kind == TABLE_REF_RELATION && r->ref->table->virtual_table != NULL;
}

/* A scan that applies `conds`. Its key is the most selective equality or list of OIDs among them.
 * Unless `outer_rels` is 0, the key must come from those relations, and the result is NULL if none
 * does. */
struct plan_node *system_path(struct level *lv, const struct rel *r, const struct exprs *conds,
                              uint64_t outer_rels);

/* The cost that repeated runs of `n` pay only once. 0 for other kinds of node. */
double system_setup_cost(const struct plan_node *n);

/* The number of distinct values in a column, given by its attnum. */
double system_distinct_values(const struct table_desc *t, int16_t column);

/* Whether the statement, as far as it has been planned, reads a system table. */
bool plan_reads_system_tables(const struct plan *p);

/* The selectivity of an OR over `rels`, if all its arms look up OIDs in one system table; else 1. */
double system_or_selectivity(struct level *lv, const struct expr *e, uint64_t rels);

#endif
