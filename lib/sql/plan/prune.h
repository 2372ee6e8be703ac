/* lib/sql/plan/prune.h: partition pruning and constraint exclusion: finds the children of a table
 * that may have rows that satisfy some conditions (docs/design/11-catalog.md). The conditions
 * also stay filters, so the result may include too many children. */
#ifndef LINERA_SQL_PLAN_PRUNE_H
#define LINERA_SQL_PLAN_PRUNE_H

#include "sql/eval/eval.h"
#include "sql/plan/planner_internal.h"

/* Borrowed by the pruners that are created from it. */
struct prune_input {
    struct level            *lv; /* supplies the arena */
    /* Computes the values. Without an execution, subqueries and outer values count as unknown. */
    struct eval_context     *ec;
    const struct table_desc *named; /* the conditions are over its columns, as entry `table` */
    int                      table;
    struct exprs             conditions; /* none is volatile */
};

struct pruner;

/* A pruner for the partitions of `parent`, which is the named table or a descendant. If `parent` is
 * not partitioned, it is for pruner_excludes(). */
status MAY_YIELD pruner_new(const struct prune_input *in, const struct table_desc *parent,
                            struct pruner **out) MUST_CHECK;
/* The OIDs of the partitions for the current values, in the order of their bounds, in `a`. A list
 * partition may appear more than once. */
status MAY_YIELD pruner_choose(struct pruner *p, struct arena *a, const uint32_t **oids,
                               size_t *count) MUST_CHECK;
/* Whether the last choice was one partition that has the whole key within its bound. No further
 * partition can have matching rows then. */
bool             pruner_chose_by_key(const struct pruner *p);
/* An estimate of the number of partitions that it will choose. Evaluates nothing. */
double           pruner_estimate(const struct pruner *p);
/* Whether the range partitions, except for the default one, are ordered by these keys. */
bool             pruner_gives_order(const struct pruner *p, const struct path_keys *keys);

/* Those validated CHECK constraints of one descendant that are useful for exclusion. */
struct prune_checks;

/* `columns` is member_columns() of `t`. *out is NULL if nothing can exclude the table. */
status MAY_YIELD prune_checks_new(struct pruner *p, const struct table_desc *t,
                                  const int16_t *columns, struct prune_checks **out) MUST_CHECK;
/* Whether no row can satisfy both these checks and the conditions. `a` is scratch memory. */
status MAY_YIELD pruner_excludes(struct pruner *p, struct prune_checks *checks, struct arena *a,
                                 bool *out) MUST_CHECK;

#endif
