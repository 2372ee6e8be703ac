/* lib/sql/plan/rescan.h: the two row sources for which a rescan within one statement is observable.
 *
 * A function in FROM runs once unless its arguments change, as in PostgreSQL. The position of a
 * sequence is outside all snapshots, so each run reads it again. */
#ifndef LINERA_SQL_PLAN_RESCAN_H
#define LINERA_SQL_PLAN_RESCAN_H

#include "sql/plan/node.h"

/* The number of functions of a PLAN_FUNCTION_SCAN. */
static inline size_t function_scan_count(const struct plan_node *n)
{
    return n->function.several ? n->function.call->list.count : 1;
}

/* Whether later runs of this PLAN_FUNCTION_SCAN must return the first run's rows of its function at
 * `position`. False if the difference is unobservable: a built-in function that is not volatile is
 * cheaper to call again. */
bool function_scan_runs_once(const struct plan *p, const struct plan_node *n, size_t position);

/* A sequence, or pg_sequences. */
bool table_shows_sequences(const struct table_desc *t);
/* Whether a subquery in the expression reads such a table. */
bool expr_reads_sequences(struct expr *e);
bool subplans_read_sequences(const struct plan *p);

#endif
