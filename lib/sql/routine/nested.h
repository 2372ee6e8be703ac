/* lib/sql/routine/nested.h: runs the SQL statements inside a routine, like PostgreSQL's SPI.
 *
 * A statement is parsed once, and planned when it first runs. It is replanned when the catalog, the
 * search path, the role or the type of one of its variables has changed. Statements are reentrant.
 * In a VOLATILE routine each statement sees all writes so far. In other routines it sees what the
 * calling statement sees, and must not write (0A000).
 *
 * An error is returned by the statement that caused it, never by a later one, and has that
 * statement's CONTEXT line. After an error the routine must return it, or roll back to a mark.
 *
 * Everything here MAY_YIELD. A loop of the language calls sql_maybe_yield() in each iteration. */
#ifndef LINERA_SQL_ROUTINE_NESTED_H
#define LINERA_SQL_ROUTINE_NESTED_H

#include "sql/bind/routines/variables.h"
#include "sql/routine/language.h"
#include "sql/statement/runner.h"
#include "sql/statement/undo.h"

/* ---- preparing ---- */

enum nested_form {
    NESTED_STATEMENT,  /* one statement of any kind, without INTO of the language */
    NESTED_EXPRESSION, /* what may follow SELECT, with one result column */
    /* `v[i].f := expression`, also with `=`. Its value is the whole of v after the assignment. For
     * a plain `v := expression` use NESTED_EXPRESSION with a result type. */
    NESTED_ASSIGNMENT,
};

/* A bound expression that needs no plan. */
struct nested_simple {
    struct arena          *arena;
    struct expr           *expr;
    const struct variable *used;     /* by parameter */
    int                    assigned; /* as in nested_source */
};

/* All callbacks get frame->self of the call that runs the statement. */
struct nested_variables {
    struct variable_finder finder;
    /* The current value and type of a slot. The value is borrowed until the statement has ended, or
     * its loop or cursor is open. */
    status (*read)(void *frame, int slot, struct value *out);
    /* May replace parts of the expression with calls of the language's own functions, which find
     * the variables through sql_context.frame. Returns whether it did. May be NULL. */
    bool (*specialize)(void *frame, struct nested_simple *s);
};

struct nested_source {
    enum nested_form               form;
    slice                          text;      /* copied */
    const struct nested_variables *variables; /* a constant; NULL: none */
    const void                    *scope;     /* for the finder; lives as long as the routine */
    enum variable_conflict         conflict;
    /* NESTED_EXPRESSION: convert like nested_convert(), and parse an untyped literal as this type.
     * 0: no conversion. */
    uint32_t                       result_type;
    int32_t                        result_typmod;
    size_t target_names; /* NESTED_ASSIGNMENT: how many names v has: 1 to 3 */
    int    assigned;     /* the slot of the variable that gets the value, plus 1; 0: none */
};

/* Parse the statement, without using the catalog. *out lives as long as `r`. Error positions are
 * relative to source->text. Call it during or after compilation. */
status nested_prepare(struct sql_context *c, struct routine *r, const struct nested_source *source,
                      struct nested **out) MUST_CHECK;
/* For EXECUTE. `text` may have several statements, of which the last supplies the rows. $1 ... are
 * the `params`. All inputs are copied. The caller frees *out; loops and cursors on it may stay
 * open. */
status nested_prepare_dynamic(struct frame *f, slice text, const struct value *params, size_t count,
                              struct nested **out) MUST_CHECK;
void   nested_free(struct nested *n); /* Accepts NULL. */
/* Its parse tree, the last one of several; NULL: the text is empty. statement/kind.h classifies
 * it. */
const PgQuery__Node *nested_node(const struct nested *n);

/* ---- running ---- */

/* Evaluate an expression or assignment. The result is null if there is no row, and 21000 if there
 * are several. It points into `a`, a variable or the statement, so copy it to keep it. An
 * expression without tables, subqueries, aggregates and sets bypasses planner and executor. */
status nested_value(struct frame *f, struct nested *n, struct arena *a, struct value *out)
    MUST_CHECK;

/* Convert by an assignment cast, or else through text, and apply typmod and domain. The result is
 * in `a`, or is the input. Rows are converted field by field. Casts are compiled once. */
status nested_convert(struct frame *f, struct arena *a, uint32_t type, int32_t typmod,
                      struct value *v) MUST_CHECK;

struct nested_run {
    /* The caller sets these; all may be 0. */
    row_sink_fn  *sink; /* must not run statements or change variables; NULL: rows are dropped */
    void         *sink_arg;
    uint64_t      rows_max; /* a SELECT stops after this many rows; a write always completes */
    /* For INTO: if set, the first row (`first`) and the columns are copied into this arena. */
    struct arena *arena;

    /* Set before the first rows reach the sink. Without `arena` the columns end with the call. */
    bool                        has_rows; /* it is a query, has RETURNING, or is SHOW, CALL ... */
    const struct result_column *columns;
    size_t                      column_count;
    uint64_t                    row_count; /* ROW_COUNT: returned, or else written */
    struct value               *first;     /* column_count values; NULL: there was no row */
};

/* Run any statement: queries, writes, DDL, SET, NOTIFY, CALL, DO, EXPLAIN ... Transaction control
 * and COPY with the client fail with 0A000. Background work, such as a job, can run only queries
 * and writes. A CALL or DO in a NESTED_STATEMENT may commit if this call may. */
status nested_run(struct frame *f, struct nested *n, struct nested_run *run) MUST_CHECK;

/* For a CALL, whose outputs are the columns of its one row: the variable slot that receives each
 * output, or -1 if the argument is not a variable. *names has the parameter names, or NULL. Results
 * are in `a`. */
status nested_call_targets(struct frame *f, struct nested *n, struct arena *a, int **slots,
                           const char ***names, size_t *count) MUST_CHECK;

/* ---- loops over rows: other statements may run between two batches ---- */

struct nested_loop;

/* For any statement that returns rows; 42P11 for others. Variables are copied. A write runs to
 * completion here. A loop survives nested_commit() and nested_rollback(). */
status nested_loop_open(struct frame *f, struct nested *n, struct nested_loop **out) MUST_CHECK;
/* They live as long as the loop. */
const struct result_column *nested_loop_columns(const struct nested_loop *l, size_t *count);
/* STATUS_NO_DATA at the end. *out is valid until the next call; see batch_live_row(). */
status nested_loop_next(struct nested_loop *l, const struct batch **out) MUST_CHECK;
/* Call once before using row `at` of that batch. Converts it if row types have changed since the
 * loop was opened. */
status nested_loop_follow_types(struct nested_loop *l, const struct batch *b, size_t at) MUST_CHECK;
/* For a loop that has survived the end of a transaction: the position of its next row, if the last
 * `unread` rows of the current batch are still to come; and a return to that position. */
uint64_t            nested_loop_tell(const struct nested_loop *l, size_t unread);
void                nested_loop_seek(struct nested_loop *l, uint64_t position);
/* Add a reference, which nested_loop_close() drops. Returns `l`. */
struct nested_loop *nested_loop_ref(struct nested_loop *l);
/* Accepts NULL. Close a loop before rolling back to an older mark. */
void                nested_loop_close(struct nested_loop *l);

/* ---- cursors: those of the session, which the client can use by name too ---- */

enum { NESTED_SCROLL = 1 << 1, NESTED_NO_SCROLL = 1 << 2 };

/* If *name is NULL, a name like "<unnamed portal 1>" is generated in `a`. Variables are copied.
 * 42P03: the name is in use. */
status nested_cursor_open(struct frame *f, struct nested *n, unsigned options, struct arena *a,
                          const char **name) MUST_CHECK;
/* FETCH, or MOVE. `count` INT64_MAX is ALL. 34000: there is no such cursor. */
status nested_cursor_fetch(struct frame *f, const char *name, PgQuery__FetchDirection direction,
                           int64_t count, bool is_move, struct nested_run *run) MUST_CHECK;
status nested_cursor_close(struct frame *f, const char *name) MUST_CHECK;

/* The cursor of a running loop. It survives nested_commit() and nested_rollback(). */
struct pinned_cursor {
    const char           *name;
    struct pinned_cursor *outer;
};

/* `p` is borrowed until nested_cursor_unpin(), which closes the cursor that was pinned last. */
void nested_cursor_pin(struct frame *f, struct pinned_cursor *p);
void nested_cursor_unpin(struct frame *f);

/* ---- subtransactions: they nest, and each ends with nested_release() or nested_undo() ---- */

status nested_mark(struct frame *f, struct undo_mark *out) MUST_CHECK;
/* Keep the work. */
status nested_release(struct frame *f, const struct undo_mark *m) MUST_CHECK;
/* Roll back writes, locks, settings, notifications and cursors. An error from this cannot be
 * caught. */
status nested_undo(struct frame *f, const struct undo_mark *m) MUST_CHECK;
/* False for errors that no handler may catch: conflicts, cancellation, lost nodes, shutdown. An
 * error from RAISE can be caught regardless of its SQLSTATE, because status_show_as() leaves the
 * code unchanged. `st` is borrowed. */
bool   nested_may_catch(status st);

/* ---- transactions ---- */

/* End the transaction and begin another. Fails with 2D000 unless the call stack has only CALL and
 * DO, outside a transaction block and any subtransaction. Committed work is never retried. */
status   nested_commit(struct frame *f, bool chain) MUST_CHECK;
status   nested_rollback(struct frame *f, bool chain) MUST_CHECK;
/* After one of these two: the number of the new transaction, from 1. */
uint64_t nested_transaction_number(const struct frame *f);
/* Whether nothing can fail or run between the end of this call and the commit. */
bool     nested_commits_next(const struct frame *f);
/* The transaction with this number has failed with `st`, of which this takes ownership. The caller
 * has closed all loops and marks that it has opened since. OK: it has been rolled back and begun
 * again, so the caller repeats its work. Otherwise returns the error for the client. */
status   nested_restart(struct frame *f, uint64_t number, status st) MUST_CHECK;

#endif
