/* lib/sql/routine_calls.h: how the lower rooms call the functions of users. sql/routine answers. */
#ifndef LINERA_SQL_ROUTINE_CALLS_H
#define LINERA_SQL_ROUTINE_CALLS_H

#include "sql/context.h"

struct cursor_rows;
struct fn_call;
struct function;
struct speculative_work; /* write/speculation.h */
struct trigger_batch;    /* write/trigger_batch.h */
struct trigger_series;   /* catalog/trigger.h */
struct language;         /* routine/language.h */

/* As upkeep.table: functions run as upkeep.owner, and nothing else changes. For the actions of foreign
 * keys. */
#define UPKEEP_ROLE_ONLY UINT32_MAX

/* The owner of a context has one, zeroed at first. Copies of the context share it. */
struct routine_state {
    struct routine_cache *cache;
    uint64_t              generations; /* of settings, that SET clauses have made */
    uint64_t              unnamed_cursors;
    uint64_t              as_of;       /* a hash of the setting linera.as_of; 0: it is empty */
    struct paused_set    *paused_sets; /* a list */
    struct trigger_batch *batch;       /* must run before any other routine is called; NULL: none */
    struct speculator    *speculator;  /* NULL: no speculation runs */
    /* The statements of this frame read a recorded time (func/clock.h). */
    struct recorded_clock {
        const struct frame   *frame;
        struct clock_reading *reading;
    } clock;
};

/* All but the first three, spool_new() and spool_cut() MAY_YIELD. */
struct routine_calls {
    /* NULL: this version cannot run the language. */
    const struct language *(*language)(uint32_t oid);
    /* For cast_of_user() of func/cast_call.h. */
    const struct function *(*find_cast)(struct fn_call *call, uint32_t source, uint32_t target);
    /* Give back what the context keeps of routines. None may be running. */
    void (*forget)(struct sql_context *c);
    /* As fn_scalar and fn_set of func/function.h. */
    status (*call)(struct fn_call *call, const datum *args, const bool *nulls, datum *out,
                   bool *null);
    status (*call_set)(struct fn_call *call, void **cursor, const datum *args, const bool *nulls,
                       datum *out, bool *out_nulls);
    /* EXECUTE is not checked. *out is a packed record in `a`. */
    status (*call_trigger)(struct sql_context *c, uint32_t function_oid, uint32_t table_oid,
                           const struct trigger_call *trigger, struct arena *a, datum *out,
                           bool *null);
    /* Fire a row trigger for as many rows as its function only computes and inserts rows. These wait in
     * the batch. For a single row, *out is the packed result in `a`, or empty for null. */
    status (*call_series)(struct sql_context *c, const struct trigger_call *trigger,
                          struct trigger_series *series, struct trigger_batch *batch,
                          struct arena *a, slice *out);
    /* Run the inserts that wait. Takes over `later`, the result of the work since, and returns the error
     * that would have come first. */
    status (*run_batch)(struct sql_context *c, struct trigger_batch *batch, status later);
    /* As speculation_run(), but only `work` is undone beside the session of the client. It must have one. */
    status (*speculate)(struct sql_context *c, struct speculative_work *work, size_t count,
                        size_t *done);

    /* A spool keeps what triggers will read: byte strings by their position, beyond work_mem in a
     * temporary file. It ends with `owner`. *out is borrowed until the next call. */
    struct cursor_rows *(*spool_new)(struct sql_context *c, struct arena *owner);
    status (*spool_add)(struct cursor_rows *spool, slice bytes);
    status (*spool_get)(struct cursor_rows *spool, uint64_t position, slice *out);
    void (*spool_cut)(struct cursor_rows *spool, uint64_t count); /* keep only the first ones */
};

#endif
