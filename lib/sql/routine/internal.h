/* lib/sql/routine/internal.h: the structs and functions that are private to lib/sql/routine. */
#ifndef LINERA_SQL_ROUTINE_INTERNAL_H
#define LINERA_SQL_ROUTINE_INTERNAL_H

#include "base/hmap.h"
#include "sql/bind/routines/bind_routine.h"
#include "sql/eval/eval.h"
#include "sql/routine/host.h"
#include "txn/nest.h"

struct cursor_rows;
struct integer_code;
struct recording;

/* ---- cache.c: a context's cache, valid for one catalog version ---- */

struct routine_cache {
    uint64_t    version;
    uint64_t    epoch;       /* incremented when it is emptied */
    struct umap routines;    /* OID -> struct routine *, a list with one reference each */
    struct umap conversions; /* a hash of the types -> struct simple_expr *, one reference each */
    size_t      count;       /* of both */
};

struct routine_private {
    int                        references;
    struct routine            *next; /* of the same OID */
    const struct language     *language;
    bool                       is_compiled;
    uint32_t                   owner;
    const uint32_t            *actual; /* the actual argument types that it was compiled for */
    size_t                     actual_count;
    uint64_t                   context; /* as in routine_use */
    const struct record_shape *shape;   /* of its result, unless the query decides that */
    /* Its SET clauses turn the outer settings generation into the inner one. Both 0: unknown. */
    uint64_t                   inner_generation, outer_generation;
};

/* The key that distinguishes the compiled forms of a routine. */
struct routine_use {
    uint32_t        oid, collation, table_oid;
    const uint32_t *types;
    size_t          type_count;
    uint64_t        context; /* the hash of the fixed context that resolves its names; 0: none */
};

/* Emptied if the catalog has changed. */
struct routine_cache *cache_of(struct sql_context *c);
void                  cache_empty(struct routine_cache *cache);
/* *out is borrowed until the cache's epoch changes. */
status MAY_YIELD      cache_routine(struct sql_context *c, const struct routine_use *use,
                                    struct routine **out) MUST_CHECK;
/* The result is uncompiled, has one reference, and is not cached. `n` is pinned, or synthesized for
 * DO. */
status MAY_YIELD      routine_new(struct sql_context *c, const struct named_desc *n,
                                  const struct routine_use *use, bool is_validating,
                                  struct routine **out) MUST_CHECK;
/* Parse the body. This looks up the types of its variables, so the routine's own role and settings
 * must be in effect. After an error its arena holds garbage. */
status MAY_YIELD      routine_compile(struct sql_context *c, struct routine *r) MUST_CHECK;
void                  routine_unref(struct routine *r); /* Accepts NULL. */

/* ---- simple_expr.c: simple expressions, which need neither planner nor executor ---- */

/* One compiled copy. It holds evaluation state, so a recursive call needs another copy. */
struct simple_expr_copy {
    struct simple_expr_copy *next;
    struct arena            *arena;
    size_t                   size_max;
    struct eval_context      context;
    struct eval             *eval;
    datum                   *params;
    bool                    *nulls;
};

struct simple_expr {
    int                references;
    struct arena      *arena;   /* of `expr`; NULL: that is in `planned` */
    struct planned    *planned; /* bound but not planned; an owned reference, or NULL */
    const struct expr *expr;
    size_t             param_count;
    uint32_t           from, to;        /* of a conversion: its types ... */
    int32_t            typmod;          /* ... and the requested typmod */
    bool               is_immutable;    /* including all that it calls */
    bool               calls_stable;    /* a function that reads in its caller's view */
    bool               calls_immutable; /* a user-defined function that should read nothing */
    const bool *is_unread; /* by parameter: the language has replaced all its uses; or NULL */
    const struct integer_code *integers; /* NULL: it has other types too */
    struct simple_expr_copy   *free;
};

/* Takes ownership of `planned` or `arena`. Collations must be applied to `e`. */
struct simple_expr *simple_expr_new(struct planned *planned, struct arena *arena, struct expr *e,
                                    size_t param_count);
void                simple_expr_unref(struct simple_expr *q); /* Accepts NULL. */
/* Get a copy. The caller fills in its parameters, and then evaluates or returns it. */
status MAY_YIELD    simple_expr_take(struct sql_context *c, struct simple_expr *q,
                                     struct simple_expr_copy **out) MUST_CHECK;
void                simple_expr_give_back(struct simple_expr *q, struct simple_expr_copy *copy);
/* Evaluates and returns the copy, even after an error. *out points into `a`, a parameter or the
 * expression. */
status MAY_YIELD    simple_expr_compute(struct simple_expr *q, struct simple_expr_copy *copy,
                                        struct arena *a, struct value *out) MUST_CHECK;

/* ---- integers.c: expressions over integers and booleans ---- */

/* In `a`; NULL: the expression does not qualify. Its value gets `result_type` if that is an integer
 * type. */
const struct integer_code *integers_compile(struct arena *a, const struct expr *e,
                                            const struct bind_variables *variables,
                                            uint32_t                     result_type);
/* False in any unusual case, such as a null or an overflow. The caller then uses the general
 * evaluator. */
bool MAY_YIELD             integers_compute(const struct integer_code     *code,
                                            const struct nested_variables *reader, void *self,
                                            struct value *out);

/* ---- frame.c ---- */

struct frame_private {
    bool                        is_read_only;  /* it is not volatile */
    bool                        is_restricted; /* it runs for maintenance ... */
    uint32_t                    kept_table;    /* ... of this table */
    uint64_t                    as_of; /* routine_state.as_of when the outermost call began */
    bool                        fixes_role;
    bool                        may_commit;
    bool                        needs_nest; /* it runs in the middle of a statement */
    bool                        has_nest;
    struct txn_nest             nest;
    const struct nested        *running; /* for CONTEXT; NULL: none, or a simple expression */
    struct nested_loop         *loops;   /* open loops, newest first */
    struct pinned_cursor       *pinned;  /* newest first */
    size_t                      mark_count;
    struct undo_mark            first_mark;
    const struct fixed_context *context; /* in which it runs; NULL: none */
    struct frame_result        *result;
    struct recording
        *recording; /* if set, the call's only allowed effect is to record inserts here */
};

/* The final query of a set-returning SQL function, between two batches. */
struct paused_set {
    struct paused_set *next;    /* in routine_state.paused_sets */
    struct arena      *arena;   /* contains this struct */
    struct routine    *routine; /* an owned reference */
    struct runner      runner;
    status             failure; /* of a row that was read ahead */
};

/* Receives a call's result. */
struct frame_result {
    struct arena       *arena; /* for `value` */
    datum               value;
    bool                null;
    struct cursor_rows *rows; /* of a set, the caller's to free; NULL: there are none */
    uint64_t            row_count;
    enum set_pausing    pausing;
    /* If set, more rows may follow. The caller frees it, or passes it to another call of the same
     * routine. */
    struct paused_set  *paused;
};

struct invocation {
    struct routine            *routine;
    const datum               *args; /* one for each that routine_takes() */
    const bool                *nulls;
    const struct trigger_call *trigger;
    const struct record_shape *query_shape; /* the column list of the query; NULL: none */
    bool                       is_statement, may_commit; /* CALL or DO */
    /* Runs instead of the routine's body; may be NULL. */
    status (*body)(struct frame *f, void *arg);
    void *body_arg;
};

/* Switch role and settings, run the body, and clean up. */
status MAY_YIELD frame_run(struct sql_context *c, const struct invocation *call,
                           struct frame_result *result) MUST_CHECK;
/* Before the frame first uses the transaction. */
status MAY_YIELD frame_nest(struct frame *f) MUST_CHECK;
/* The same before each of its statements. Also sets which writes the statement sees. */
status MAY_YIELD frame_step(struct frame *f) MUST_CHECK;
/* Before a statement that may use tables. FEATURE_NOT_SUPPORTED: a routine has changed
 * linera.as_of. */
status           frame_check_time(const struct frame *f) MUST_CHECK;
/* Before anything is bound. */
void             frame_follow_settings(struct frame *f);

/* ---- batched_inserts.c: trigger firings whose inserts are batched ---- */

/* Record a statement instead of running it. */
status MAY_YIELD recording_add(struct frame *f, struct nested *n, struct nested_run *run)
    MUST_CHECK;
/* Call instead of any other side effect. The error aborts the call, which then runs again without
 * batching. */
status recording_give_up(struct recording *s) MUST_CHECK;

/* ---- speculate.c ---- */

/* Before a frame in a speculative attempt switches role: reject the item unless the statement's
 * user has that role. */
status speculator_admit(const struct speculator *s, uint32_t role) MUST_CHECK;

/* ---- nested.c ---- */

struct nested {
    int              references; /* the struct is in the arena of `prepared` */
    enum nested_form form;
    slice            shown; /* the text as the user wrote it */
    int              shift; /* characters before it in the parsed text */
    bool             is_dynamic;
    bool             has_no_context; /* its language reports the CONTEXT line */
    bool    reparses_literals;       /* a literal like 'now' is parsed again in each transaction */
    int64_t bound_in_us;             /* the start of the transaction that last bound it */
    struct prepared               *prepared;
    struct bind_variables          variables; /* what each binding starts from */
    const struct nested_variables *reader;
    const struct value            *params; /* of a dynamic one */
    size_t                         param_count;
    uint32_t                       result_type;
    int32_t                        result_typmod;
    int                            assigned;
    struct simple_expr            *simple_expr; /* NULL: not known to be simple */
    bool                           is_complex;  /* known not to be simple */
    struct nested                 *before; /* the earlier statements of a dynamic text; owned */
};

/* Wrap an already parsed statement. `node` and `text`, the whole parsed text, are in r->arena.
 * `stored` may be NULL. */
struct nested *nested_of_node(struct sql_context *c, struct routine *r, const PgQuery__Node *node,
                              slice text, const struct nested_source *source,
                              const struct stored_query *stored);
/* Add the statement to the CONTEXT of `st`. */
status         nested_blame(const struct nested *n, status st) MUST_CHECK;
/* Its line of CONTEXT, in `a`; NULL: it has none. */
const char    *nested_describe(const struct nested *n, struct arena *a);
/* The variables of `n` as constants with the values that they have in `f`. */
struct bind_variables nested_constants(struct frame *f, struct nested *n);
/* Bind it, for a frame or (`f` NULL) for a check. n->prepared->bound is the result. */
status MAY_YIELD nested_bind(struct sql_context *c, struct frame *f, struct nested *n) MUST_CHECK;
/* Begin a planned statement, and open it. The caller ends the runner, even after an error. */
status MAY_YIELD nested_open(struct frame *f, struct nested *n, bool copies_values,
                             struct runner *r) MUST_CHECK;
/* The same without opening it. The plan is n->prepared->planned. */
status MAY_YIELD nested_plan(struct frame *f, struct nested *n, bool copies_values,
                             struct runner *r) MUST_CHECK;
/* Borrow the values of the plan's variables. *fits is false if one has a different type than at
 * planning. */
status MAY_YIELD nested_read(struct frame *f, struct nested *n, const struct planned *p,
                             datum *values, bool *nulls, bool *fits) MUST_CHECK;
/* *is_simple false: nothing has run. */
status MAY_YIELD nested_try_simple(struct frame *f, struct nested *n, struct arena *a,
                                   struct value *out, bool *is_simple) MUST_CHECK;

/* ---- run.c ---- */

/* FEATURE_NOT_SUPPORTED, INSUFFICIENT_PRIVILEGE: the frame may not run such a statement. */
status frame_admit(const struct frame *f, const PgQuery__Node *node) MUST_CHECK;

/* ---- loop.c ---- */

/* Materialize the remaining rows of the frame's loops, so that the transaction can end. */
status MAY_YIELD loops_hold(struct frame *f) MUST_CHECK;
/* End the executions of the loops that were opened under at least `mark_count` marks. */
void             loops_stop(struct frame *f, size_t mark_count);
void             loops_close(struct frame *f);
/* Iterate over the frame's loops, newest first; start with *at = NULL. *out is what the loop
 * accesses, or NULL. False at the end. */
bool             loops_next_access(const struct frame *f, const struct nested_loop **at,
                                   const struct query_access **out);

/* ---- sql_language.c ---- */

status MAY_YIELD sql_language_check(struct sql_context *c, struct routine *r) MUST_CHECK;
void             paused_set_free(struct paused_set *p); /* Accepts NULL. */

#endif
