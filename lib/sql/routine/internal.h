/* lib/sql/routine/internal.h: what the files of this folder share. */
#ifndef LINERA_SQL_ROUTINE_INTERNAL_H
#define LINERA_SQL_ROUTINE_INTERNAL_H

#include "base/hmap.h"
#include "sql/bind/in_routine.h"
#include "sql/eval/eval.h"
#include "sql/routine/host.h"
#include "txn/nest.h"

struct cursor_rows;
struct integer_code;
struct recording;

/* ---- cache.c: what a context keeps, for one version of the catalog ---- */

struct routine_cache {
    uint64_t    version;
    uint64_t    epoch;       /* grows when it is emptied */
    struct umap routines;    /* OID -> struct routine *, a list with one reference each */
    struct umap conversions; /* a hash of the types -> struct quick *, one reference each */
    size_t      count;       /* of both */
};

struct routine_private {
    int                        references;
    struct routine            *next; /* of the same OID */
    const struct language     *language;
    bool                       is_compiled;
    uint32_t                   owner;
    const uint32_t            *actual; /* the types that it was made for: those of a call */
    size_t                     actual_count;
    const struct record_shape *shape; /* of its result, unless the query decides that */
    /* Its SET clauses make this generation of settings out of that one. Both 0: not known. */
    uint64_t                   inner_generation, outer_generation;
};

/* What tells the compiled forms of a routine apart. */
struct routine_use {
    uint32_t        oid, collation, table_oid;
    const uint32_t *types;
    size_t          type_count;
};

/* Emptied if the catalog has changed. */
struct routine_cache *cache_of(struct sql_context *c);
void                  cache_empty(struct routine_cache *cache);
/* *out is borrowed until the cache's epoch changes. */
status MAY_YIELD      cache_routine(struct sql_context *c, const struct routine_use *use,
                                    struct routine **out) MUST_CHECK;
/* Not yet compiled, with one reference, and in no cache. `n` is pinned, or made up for DO. */
status MAY_YIELD      routine_new(struct sql_context *c, const struct named_desc *n,
                                  const struct routine_use *use, bool is_validating,
                                  struct routine **out) MUST_CHECK;
/* Read the body. It looks up the types of its variables, so the routine's own role and settings must be
 * in force. After an error its arena holds garbage. */
status MAY_YIELD      routine_compile(struct sql_context *c, struct routine *r) MUST_CHECK;
void                  routine_unref(struct routine *r); /* Accepts NULL. */

/* ---- quick.c: expressions that need neither planner nor executor ---- */

/* One compiled copy. Calls keep state in it, so a recursion takes another. */
struct quick_copy {
    struct quick_copy  *next;
    struct arena       *arena;
    size_t              size_max;
    struct eval_context context;
    struct eval        *eval;
    datum              *params;
    bool               *nulls;
};

struct quick {
    int                references;
    struct arena      *arena;   /* of `expr`; NULL: it lies in `planned` */
    struct planned    *planned; /* bound, and without a plan; an owned reference, or NULL */
    const struct expr *expr;
    size_t             param_count;
    uint32_t           from, to;        /* of a conversion: its types ... */
    int32_t            typmod;          /* ... and the typmod that was asked for */
    bool               is_immutable;    /* with all that it calls */
    bool               calls_stable;    /* a user's function that reads in its caller's view */
    bool               calls_immutable; /* a user's function that should read nothing */
    const bool *is_unread; /* by parameter: the language has replaced all its uses; or NULL */
    const struct integer_code *integers; /* NULL: it has other values too */
    struct quick_copy         *free;
};

/* Takes `planned` or `arena` over; `e` has its collations. */
struct quick    *quick_new(struct planned *planned, struct arena *arena, struct expr *e,
                           size_t param_count);
void             quick_unref(struct quick *q); /* Accepts NULL. */
/* A copy to fill the parameters of, and then to compute or to give back. */
status MAY_YIELD quick_take(struct sql_context *c, struct quick *q, struct quick_copy **out)
    MUST_CHECK;
void             quick_give_back(struct quick *q, struct quick_copy *copy);
/* Gives the copy back, also after an error. *out lies in `a`, a parameter or the expression. */
status MAY_YIELD quick_compute(struct quick *q, struct quick_copy *copy, struct arena *a,
                               struct value *out) MUST_CHECK;

/* ---- integers.c: expressions over integers and booleans ---- */

/* In `a`; NULL: it is no such expression. Its value gets `result_type` if that is an integer's. */
const struct integer_code *integers_compile(struct arena *a, const struct expr *e,
                                            const struct bind_variables *variables,
                                            uint32_t                     result_type);
/* False if anything is unusual, such as a null or an overflow: the general way has the answer. */
bool MAY_YIELD             integers_compute(const struct integer_code     *code,
                                            const struct nested_variables *reader, void *self,
                                            struct value *out);

/* ---- frame.c ---- */

struct frame_private {
    bool                 is_read_only;  /* it is not volatile */
    bool                 is_restricted; /* it runs for work on a table ... */
    uint32_t             kept_table;    /* ... on this one */
    uint64_t             as_of;         /* routine_state.as_of when the outermost call began */
    bool                 fixes_role;
    bool                 may_commit;
    bool                 needs_nest; /* it runs in the middle of a statement */
    bool                 has_nest;
    struct txn_nest      nest;
    const struct nested *running; /* for CONTEXT; NULL: none, or a simple expression */
    struct nested_loop  *loops;   /* the open ones, the newest first */
    size_t               mark_count;
    struct undo_mark     first_mark;
    struct frame_result *result;
    struct recording    *recording; /* the call may have no effect but on this; or NULL */
};

/* The final query of a set-returning SQL function, between two batches. */
struct paused_set {
    struct paused_set *next;    /* in routine_state.paused_sets */
    struct arena      *arena;   /* holds this */
    struct routine    *routine; /* an owned reference */
    struct runner      runner;
    status             failure; /* of a row that was read ahead */
};

/* Where a call leaves what it returns. */
struct frame_result {
    struct arena       *arena; /* for `value` */
    datum               value;
    bool                null;
    struct cursor_rows *rows; /* of a set, the caller's to free; NULL: there are none */
    uint64_t            row_count;
    enum set_pausing    pausing;
    /* Not NULL: more rows may follow. The caller frees it, or passes it to a call of the same routine. */
    struct paused_set  *paused;
};

struct invocation {
    struct routine            *routine;
    const datum               *args; /* one for each that routine_takes() */
    const bool                *nulls;
    const struct trigger_call *trigger;
    const struct record_shape *query_shape; /* the column list of the query; NULL: none */
    bool                       is_statement, may_commit; /* CALL or DO */
    /* Runs in place of the routine's body; may be NULL. */
    status (*body)(struct frame *f, void *arg);
    void *body_arg;
};

/* Switch role and settings, run the body, and clean up behind it. */
status MAY_YIELD frame_run(struct sql_context *c, const struct invocation *call,
                           struct frame_result *result) MUST_CHECK;
/* Before the frame first uses the transaction. */
status MAY_YIELD frame_nest(struct frame *f) MUST_CHECK;
/* The same before each of its statements, which then sees what it should. */
status MAY_YIELD frame_step(struct frame *f) MUST_CHECK;
/* Before a statement that may use tables. FEATURE_NOT_SUPPORTED: a routine has changed linera.as_of. */
status           frame_check_time(const struct frame *f) MUST_CHECK;
/* Before anything is bound. */
void             frame_follow_settings(struct frame *f);

/* ---- series.c: the firings of triggers whose inserts run together ---- */

/* In place of running a statement. */
status MAY_YIELD recording_add(struct frame *f, struct nested *n, struct nested_run *run)
    MUST_CHECK;
/* In place of any other effect. The error ends the call, which will run again alone. */
status recording_give_up(struct recording *s) MUST_CHECK;

/* ---- speculate.c ---- */

/* Before a frame of an attempt takes a role: refuse the item unless the statement's user has that role. */
status speculator_admit(const struct speculator *s, uint32_t role) MUST_CHECK;

/* ---- nested.c ---- */

struct nested {
    int                            references; /* it lies in the arena of `prepared` */
    enum nested_form               form;
    slice                          shown; /* the text as the user wrote it */
    int                            shift; /* characters that stand before it in the parsed text */
    bool                           is_dynamic;
    bool                           has_no_context; /* its language names the statement itself */
    struct prepared               *prepared;
    struct bind_variables          variables; /* what each binding starts from */
    const struct nested_variables *reader;
    const struct value            *params; /* of a dynamic one */
    size_t                         param_count;
    uint32_t                       result_type;
    int32_t                        result_typmod;
    int                            assigned;
    struct quick                  *quick;      /* NULL: it is not known to be simple */
    bool                           is_complex; /* it has proved not to be */
    struct nested                 *before;     /* the earlier statements of a dynamic text; owned */
};

/* A statement that is parsed already: `node` lies in r->arena, as does `text`, which is all that was parsed.
 * `stored` may be NULL. */
struct nested *nested_of_node(struct sql_context *c, struct routine *r, const PgQuery__Node *node,
                              slice text, const struct nested_source *source,
                              const struct stored_query *stored);
/* Say in `st` where it comes from. */
status         nested_blame(const struct nested *n, status st) MUST_CHECK;
/* Its line of CONTEXT, in `a`; NULL: it has none. */
const char    *nested_describe(const struct nested *n, struct arena *a);
/* The variables of `n` as constants with the values that they have in `f`. */
struct bind_variables nested_constants(struct frame *f, struct nested *n);
/* Bind it, for a frame or (`f` NULL) for a check. n->prepared->bound is the result. */
status MAY_YIELD nested_bind(struct sql_context *c, struct frame *f, struct nested *n) MUST_CHECK;
/* Take the step of a planned statement, and open it. After an error too, the caller ends the runner. */
status MAY_YIELD nested_open(struct frame *f, struct nested *n, bool copies_values,
                             struct runner *r) MUST_CHECK;
/* The same up to the opening. The plan is n->prepared->planned. */
status MAY_YIELD nested_plan(struct frame *f, struct nested *n, bool copies_values,
                             struct runner *r) MUST_CHECK;
/* Borrow the values of the plan's variables. *fits false: one has another type than it was made for. */
status MAY_YIELD nested_read(struct frame *f, struct nested *n, const struct planned *p,
                             datum *values, bool *nulls, bool *fits) MUST_CHECK;
/* *is_simple false: nothing has run. */
status MAY_YIELD nested_try_simple(struct frame *f, struct nested *n, struct arena *a,
                                   struct value *out, bool *is_simple) MUST_CHECK;

/* ---- run.c ---- */

/* FEATURE_NOT_SUPPORTED, INSUFFICIENT_PRIVILEGE: the frame may not run such a statement. */
status                frame_admit(const struct frame *f, const PgQuery__Node *node) MUST_CHECK;
/* Names are copied. */
struct result_column *columns_copy(struct arena *a, const struct result_column *from, size_t count);

/* ---- loop.c ---- */

/* Let the frame's loops keep the rest of their rows, so that the transaction can end. */
status MAY_YIELD loops_hold(struct frame *f) MUST_CHECK;
/* End the executions of those that were opened under at least so many marks. */
void             loops_stop(struct frame *f, size_t mark_count);
void             loops_close(struct frame *f);
/* What the next older loop of the frame uses, or NULL; *at is NULL at first. False behind the last. */
bool             loops_next_access(const struct frame *f, const struct nested_loop **at,
                                   const struct query_access **out);

/* ---- sql_language.c ---- */

status MAY_YIELD sql_language_check(struct sql_context *c, struct routine *r) MUST_CHECK;
void             paused_set_free(struct paused_set *p); /* Accepts NULL. */

#endif
