/* lib/sql/exec/distributed/task.h: runs one *task*, that is, a plan fragment over the entries of
 * one key span (distribute.h). The same code runs at a leaseholder and at the gateway; only the
 * source of the entries differs.
 *
 * A task needs no transaction, catalog or session, and never spills to disk. When it reaches its
 * limit of rows, output, memory or time, it stops reading and returns a resume key. */
#ifndef LINERA_SQL_EXEC_DISTRIBUTED_TASK_H
#define LINERA_SQL_EXEC_DISTRIBUTED_TASK_H

#include "sql/exec/distributed/distributed.pb-c.h"
#include "sql/exec/distributed/probe.h"
#include "txn/block_slices.h"

/* After this time a task stops reading, and returns a resume key. */
enum { TASK_TIME_MAX_US = 4 * 1000 * 1000 };
/* A node cuts a task's span into at most so many parts. */
enum { TASK_PARTS_MAX = 256 };

/* Where the task gets its rows. */
struct task_input {
    /* Returns the keys and values of the span, as txn_cursor_next() does. */
    status (*MAY_YIELD next)(void *ctx, slice *key, slice *value);
    /* The same for txn_cursor_next_block_slice(). A task uses only one of the two. */
    status (*MAY_YIELD next_block_slice)(void *ctx, struct chunk_chooser *chooser, bool keeps,
                                         struct txn_found *out);
    void          *ctx;
    struct prober *prober; /* for rows outside the span */
};

/* Run the request's fragment with its inputs and limits. From `host` it uses only the environment,
 * the memory account, the time zones, the current time zone and the interrupt check.
 *
 * *out receives the rows, the statistics and `resume`, in `a`. After a row error (is_row_error())
 * it has the rows before the failing one. */
status MAY_YIELD task_run(struct sql_context *host, const Distributed__Request *q,
                          struct task_input entries, struct arena *a, Distributed__Answer *out)
    MUST_CHECK;

#endif
