/* lib/sql/routine_calls.h: the interface through which lower layers (eval, exec, write) call
 * user-defined functions and triggers. sql/routine implements it. */
#ifndef LINERA_SQL_ROUTINE_CALLS_H
#define LINERA_SQL_ROUTINE_CALLS_H

#include "sql/context.h"

struct cursor_rows;
struct fixed_context; /* bind/fixed_context.h */
struct fn_call;
struct function;
struct speculative_work; /* write/speculation.h */
struct trigger_batch;    /* write/trigger_batch.h */
struct trigger_series;   /* catalog/trigger.h */
struct language;         /* routine/language.h */

/* A value for maintenance.table: functions run as maintenance.owner, and nothing else changes. Used
 * by foreign key actions. */
#define MAINTENANCE_ROLE_ONLY UINT32_MAX

/* State shared by a context and its copies. The context's owner provides it, zeroed. */
struct routine_state {
    struct routine_cache *cache;
    uint64_t              generations; /* settings generations created by SET clauses */
    uint64_t              unnamed_cursors;
    uint64_t              as_of;       /* a hash of the setting linera.as_of; 0: it is empty */
    struct paused_set    *paused_sets; /* a list */
    struct trigger_batch *batch;       /* must run before any other routine is called; NULL: none */
    struct settings      *job_settings; /* session/job_settings.h; NULL in a session */
    /* Set by session/job_notify.h; may be NULL. */
    status (*job_notify)(struct sql_context *c, slice channel, slice payload);
    const struct fixed_context *fixed_context; /* while derived data is computed; else NULL */
    struct speculator          *speculator;    /* NULL: no speculation runs */
    /* The statements of this frame read a recorded time (func/sysinfo/clock.h). */
    struct recorded_clock {
        const struct frame   *frame;
        struct clock_reading *reading;
    } clock;
};

/* All callbacks MAY_YIELD, except the first three, spool_new() and spool_cut(). */
struct routine_calls {
    /* NULL: this version cannot run the language. */
    const struct language *(*language)(uint32_t oid);
    /* For cast_of_user() of func/cast_call.h. */
    const struct function *(*find_cast)(struct fn_call *call, uint32_t source, uint32_t target);
    /* Free the context's cached routines. No routine may be running. */
    void (*forget)(struct sql_context *c);
    /* As fn_scalar and fn_set of func/function.h. */
    status (*call)(struct fn_call *call, const datum *args, const bool *nulls, datum *out,
                   bool *null);
    status (*call_set)(struct fn_call *call, void **cursor, const datum *args, const bool *nulls,
                       datum *out, bool *out_nulls);
    /* Does not check the EXECUTE privilege. *out is a packed record in `a`. */
    status (*call_trigger)(struct sql_context *c, uint32_t function_oid, uint32_t table_oid,
                           const struct trigger_call *trigger, struct arena *a, datum *out,
                           bool *null);
    /* Fire a row trigger for consecutive rows, as long as its function only computes values and
     * inserts rows. The inserts are queued in the batch. For a single row, *out is the packed
     * result in `a`, or empty for null. */
    status (*call_batched)(struct sql_context *c, const struct trigger_call *trigger,
                           struct trigger_series *series, struct trigger_batch *batch,
                           struct arena *a, slice *out);
    /* Run the queued inserts. Takes ownership of `later`, the status of the work done after they
     * were queued. Returns the error that would have occurred first without batching. */
    status (*run_batch)(struct sql_context *c, struct trigger_batch *batch, status later);
    /* Like speculation_run(), but rolls back only `work` and the state of the client's session. The
     * context must have a session. */
    status (*speculate)(struct sql_context *c, struct speculative_work *work, size_t count,
                        size_t *done);

    /* A spool stores byte strings that triggers will read by position. Beyond work_mem it spills to
     * a temporary file. It is freed with `owner`. *out is valid until the next call. */
    struct cursor_rows *(*spool_new)(struct sql_context *c, struct arena *owner);
    status (*spool_add)(struct cursor_rows *spool, slice bytes);
    status (*spool_get)(struct cursor_rows *spool, uint64_t position, slice *out);
    void (*spool_cut)(struct cursor_rows *spool, uint64_t count); /* keep the first `count` */
};

#endif
