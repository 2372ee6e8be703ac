/* lib/sql/exec/distributed/distribute.h: the entry point of distributed execution; for op.c and ../parallel.
 * Filters, joins, partial aggregates and top-N sorts are pushed down to the leaseholders of the
 * scanned rows, so that only their results cross the network. The goal is that of CockroachDB's
 * DistSQL. The method is closer to TiDB's coprocessor requests: independent calls that can be
 * retried, instead of streams between nodes.
 *
 * The *gateway* is the node that the client is connected to. A *fragment* is the pushed-down part
 * of the plan. A *task* runs a fragment over one key span, which lies within one range if its
 * leaseholder is known. EXPLAIN and the metrics call a task a "piece". A distributed scan works as
 * follows:
 *
 * 1. When an operator is asked for its first row, on the session's worker thread, distribute()
 *    checks that it is the top of a fragment (fragment_match.h), and that pushdown is likely to be
 *    faster (cost.h).
 * 2. The gateway serializes the fragment (fragment.h). It reads the right sides of the fragment's
 *    hash joins, and broadcasts or repartitions them (join_inputs.h).
 * 3. The dispatcher splits the scan's spans into tasks at range boundaries (dispatch.h). It sends
 *    each task to the leaseholder, together with the transaction's leaf state (task_call.h). A
 *    historical read may go to a follower instead. The leaseholder, which may be the gateway, has
 *    a large task cut into parts, so that each of its idle workers gets some.
 * 4. The leaseholder opens a leaf transaction (task_server.h) and runs the fragment with the
 *    ordinary operators (task.h). It answers with the result rows. If the task has reached a limit,
 *    the answer also has a resume key, and the rest of the span becomes a new task.
 * 5. The dispatcher adds each task's reads to the root transaction, and returns the rows in the
 *    order of the spans. It retries a failed task, in the last resort at the gateway.
 * 6. A placeholder operator returns these rows in place of the original operator. For an aggregate,
 *    it merges the partial aggregates first (placeholder.h).
 *
 * Nothing is pushed down during speculation (txn/speculate.h), or for a scan with more than 64
 * spans. fragment_match.h and cost.h list other cases.
 *
 * The planner is not involved, because plans are cached and leases move. An operator decides once,
 * on its first run, and not again after a rewind. If it declines, op.c tries parallel execution on
 * the gateway's workers (parallel_start()), which distribute the scans of their remote morsels. If
 * that declines too, the operator's input may still be distributed. */
#ifndef LINERA_SQL_EXEC_DISTRIBUTED_DISTRIBUTE_H
#define LINERA_SQL_EXEC_DISTRIBUTED_DISTRIBUTE_H

#include "kv/write_set.h"
#include "sql/exec/op.h"

/* A cheap pre-check: false for most nodes that distribute() would decline. */
static inline bool plan_may_distribute(const struct plan_node *n)
{
    return n->kind == PLAN_SCAN ? !n->scan.unique_point
                                : n->kind == PLAN_HASH_JOIN || n->kind == PLAN_AGGREGATE ||
                                      n->kind == PLAN_NESTED_LOOP || n->kind == PLAN_INHERIT_SCAN;
}

/* Decide whether to distribute the operator, and clear op->may_distribute. If so, it sets
 * op->distributed, and op->gets_outputs (the tasks apply its filter and outputs) unless the tasks
 * return partial aggregates. */
status MAY_YIELD distribute(struct op *op) MUST_CHECK;
/* As op.next_vectors. */
status MAY_YIELD distributed_next(struct op *op, const struct vector_batch **vectors,
                                  const struct batch **datums) MUST_CHECK;
/* Cancel the remaining tasks, and clear both fields. Does not yield. */
void             distributed_end(struct op *op);

/* ---- for parallel pipelines whose scan has rows on other nodes ---- */

/* Whether the settings, the transaction and the cluster version allow any tasks. */
bool             statement_may_distribute(const struct execution *x);
/* Whether a step of the pipeline should be left to distribute(), so that the steps above it run
 * serially. It starts nothing. */
status MAY_YIELD distribute_is_preferred(struct op *op, bool has_helpers, bool *is_preferred)
    MUST_CHECK;
/* As distribute(), for the scan of a pipeline instance that was just restricted to the morsel, on
 * any thread. It does nothing if this node serves the whole morsel. */
status MAY_YIELD distribute_morsel(struct op *scan, struct kv_span morsel) MUST_CHECK;

#endif
