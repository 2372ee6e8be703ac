/* lib/sql/plan/prune.h: which children of a table may have rows that fulfil some conditions
 * (docs/design/29-partitions.md). The conditions stay filters, so an answer may name too many. */
#ifndef LINERA_SQL_PLAN_PRUNE_H
#define LINERA_SQL_PLAN_PRUNE_H

#include "sql/eval/eval.h"
#include "sql/plan/planner_internal.h"

/* Borrowed by the pruners that are made of it. */
struct prune_input {
    struct level            *lv; /* gives the arena */
    /* Computes the values. Without an execution, subqueries and outer values count as unknown. */
    struct eval_context     *ec;
    const struct table_desc *named; /* the conditions are over its columns, as entry `table` */
    int                      table;
    struct exprs             conditions; /* none is volatile */
};

struct pruner;

/* For the partitions of `parent`, which is the named table or lies below it. If `parent` is not
 * partitioned, for pruner_excludes(). */
status MAY_YIELD pruner_new(const struct prune_input *in, const struct table_desc *parent,
                            struct pruner **out) MUST_CHECK;
/* The OIDs of the partitions for the values as they are now, in the order of their bounds, in `a`.
 * A partition of a list may come more than once. */
status MAY_YIELD pruner_choose(struct pruner *p, struct arena *a, const uint32_t **oids,
                               size_t *count) MUST_CHECK;
/* How many it will choose, about. Computes no value. */
double           pruner_estimate(const struct pruner *p);
/* Whether the partitions of a range come in the order of these keys, but for the default one. */
bool             pruner_gives_order(const struct pruner *p, const struct path_keys *keys);

/* The validated CHECK constraints of one table below the named one, as far as they help. */
struct prune_checks;

/* `columns` is member_columns() of `t`. *out is NULL if nothing can exclude the table. */
status MAY_YIELD prune_checks_new(struct pruner *p, const struct table_desc *t,
                                  const int16_t *columns, struct prune_checks **out) MUST_CHECK;
/* Whether no row passes both these checks and the conditions. `a` is room to work in. */
status MAY_YIELD pruner_excludes(struct pruner *p, struct prune_checks *checks, struct arena *a,
                                 bool *out) MUST_CHECK;

#endif
