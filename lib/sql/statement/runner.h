/* lib/sql/statement/runner.h: one execution of a prepared statement: choose its plan, open it, and
 * drain the rows into a sink. Every plan runs through a runner.
 *
 *     runner_init -> set parameters -> runner_open -> runner_drain ... -> runner_deinit
 *                                           ^---------- runner_stop */
#ifndef LINERA_SQL_STATEMENT_RUNNER_H
#define LINERA_SQL_STATEMENT_RUNNER_H

#include "sql/exec/exec.h"
#include "sql/statement/prepared.h"

struct cache_run;

/* Receives rows; the batch is borrowed for the call. An error ends the statement. */
typedef status MAY_YIELD row_sink_fn(void *arg, const struct batch *b);

/* Must not move between runner_init() and runner_deinit(). */
struct runner {
    struct sql_context *context;
    struct prepared    *statement; /* an owned reference */
    struct planned     *planned;   /* the plan of this run, an owned reference; NULL: not chosen */
    struct execution   *execution; /* NULL: not open */
    struct arena       *arena;     /* for parameter values */
    struct mem_account  account;   /* of the execution */
    uint64_t            drained;   /* rows of the latest runner_drain() */
    bool                is_suited; /* `planned` is known to suit the parameters */
    struct cache_run   *cached;    /* result_cache.h; NULL: the open execution ignores the cache */
    struct open_purge  *purge;     /* purge.h; NULL: it is not an open DELETE ... PURGE */

    /* The caller may set the rest before runner_open(). */
    datum *params; /* of the statement's parameter types */
    bool  *param_nulls;
    size_t param_count;
    bool   instrument; /* count rows and time for EXPLAIN ANALYZE */
    bool   is_lasting; /* its read timestamp must stay fixed: a cursor, an export */
    bool   may_cache;  /* one runner_drain() without a limit follows, before any other statement */
    struct row_feed *feed; /* changes the parameters for each row: see execution_open_fed() */
};

/* Takes a reference to `p`. The run's memory is charged to `account`, which may be NULL. */
void runner_init(struct runner *r, struct sql_context *c, struct prepared *p,
                 struct mem_account *account);
void runner_deinit(struct runner *r);
/* Allocate `count` zeroed parameters for the caller to fill. */
void runner_alloc_params(struct runner *r, size_t count);

/* Plan the statement for the runner's parameters. */
status MAY_YIELD runner_plan(struct runner *r) MUST_CHECK;
/* Revalidate the statement's plan and keep it, so that its columns can be described long before
 * the run. runner_open() revalidates a kept plan again. */
status MAY_YIELD runner_keep_plan(struct runner *r) MUST_CHECK;
/* After runner_keep_plan(): keep a plan that suits the parameters, which must not change again.
 * runner_open() then uses that plan. */
status MAY_YIELD runner_suit_plan(struct runner *r) MUST_CHECK;
/* Open the execution unless it is open. Plans a statement that has no plan. An existing plan must
 * be kept by this runner, or must have been created or validated in this SQL statement. */
status MAY_YIELD runner_open(struct runner *r) MUST_CHECK;
/* The same with exactly the plan that runner_plan() has just created. */
status MAY_YIELD runner_open_planned(struct runner *r) MUST_CHECK;
/* Pass rows to `sink` (NULL: drop them) until the end, or until r->drained is `rows_max` (0: no
 * limit). With a limit, other statements of the transaction may run before the next call. */
status MAY_YIELD runner_drain(struct runner *r, uint64_t rows_max, row_sink_fn *sink, void *arg)
    MUST_CHECK;
/* Open and drain to the end. *row_count: rows written, or returned by a SELECT. */
status MAY_YIELD runner_run(struct runner *r, row_sink_fn *sink, void *arg, uint64_t *row_count)
    MUST_CHECK;
/* Close the execution if it is open. This must happen before its transaction ends. */
void runner_stop(struct runner *r);

#endif
