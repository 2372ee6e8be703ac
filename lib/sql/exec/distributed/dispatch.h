/* lib/sql/exec/distributed/dispatch.h: the gateway's scheduler for a distributed scan (distribute.h
 * has the overview). It splits the scan's spans into tasks at range boundaries, runs them
 * concurrently on the workers of their leaseholders, and returns their rows in span order.
 *
 * The gateway is a leaseholder like any other: it calls its own task server. A node with several
 * workers answers a large task with the keys at which to cut it. Each answer also says how many
 * workers are idle. The node then gets that many further tasks, and always at least two. The first
 * task in span order starts regardless of this limit, and of the limit on buffered answers.
 *
 * A task leaves no state at its node, so any task can be retried. If a lease has moved, the task
 * goes to the new leaseholder. If the node is unreachable, the dispatcher looks up the leaseholder
 * again, and sends that node no further task of this scan. A task runs *inline*, in the statement's
 * fiber, if no other leaseholder is found, after repeated misses, or if the node has returned an
 * error. So do the gateway's own tasks if it has only one worker.
 *
 * Invariants, with their tests in tests/sim/test_distributed.c:
 * 1. The spans of the listed tasks cover exactly the keys whose rows have not been returned yet, in
 *    order. So no retry loses or duplicates a row. moving_leases and lost_nodes check a count and a
 *    sum under faults, but not the order.
 * 2. A task's answer is used completely or not at all (the same tests).
 * 3. Only the statement's fiber uses the transaction. No test checks this; a call has only copies
 *    (task_call.h).
 * 4. The client never sees the error of a remote task. The task is retried inline, which
 *    raises the error if it occurs again (failing_rows). */
#ifndef LINERA_SQL_EXEC_DISTRIBUTED_DISPATCH_H
#define LINERA_SQL_EXEC_DISTRIBUTED_DISPATCH_H

#include "kv/write_set.h"
#include "sql/exec/distributed/cost.h"
#include "sql/exec/distributed/repartition.h"
#include "sql/exec/distributed/task.h"
#include "sql/exec/distributed/report.h"

struct dispatch;

/* The scan of one table, or of one partition. */
struct scan_work {
    slice                   fragment;
    const struct plan_node *partition; /* NULL: the table is not partitioned */
    struct counted          counted;
};

struct span_work {
    struct kv_span          span;
    const struct scan_work *scan;
};

/* Pointers are borrowed until dispatch_close(). */
struct dispatch_options {
    const struct fragment_source *source;       /* its operators receive the tasks' statistics */
    Distributed__Request         *work;         /* template: join inputs and memory limit */
    struct repartition *const    *repartitions; /* per input; NULL if not repartitioned */
    const struct span_work       *spans;
    size_t                        span_count;
    struct task_sizes             sizes;
    bool                          begins_tiny; /* the first tasks read only a few rows */
    struct distributed_report    *report;
};

/* No task is sent until the first row is requested. On success *out is in `a`, and must be
 * closed. */
status MAY_YIELD dispatch_open(struct arena *a, const struct dispatch_options *options,
                               struct dispatch **out) MUST_CHECK;
/* Cancels the tasks in flight. Does not yield. Accepts NULL. */
void             dispatch_close(struct dispatch *d);

struct row_source *dispatch_row_source(struct dispatch *d);

#endif
