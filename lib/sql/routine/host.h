/* lib/sql/routine/host.h: the interface between routines and a session. The session (the *host*)
 * provides the callbacks of struct routine_host, and calls the functions below. Background work has
 * no host. */
#ifndef LINERA_SQL_ROUTINE_HOST_H
#define LINERA_SQL_ROUTINE_HOST_H

#include "sql/routine/nested.h"
#include "sql/routine_calls.h"

/* What set_settings() has changed. */
struct settings_before {
    size_t mark, count;
};

/* All MAY_YIELD. */
struct routine_host {
    /* Before each statement of a volatile routine, after the transaction has advanced to that
     * statement. */
    status (*begin_statement)(struct sql_context *c);
    /* Before anything is bound: the search path may have changed. */
    void (*follow_settings)(struct sql_context *c);
    /* The context's current user has changed. */
    void (*follow_role)(struct sql_context *c);
    /* Apply a routine's SET clauses. After an error nothing has changed. */
    status (*set_settings)(struct sql_context *c, const struct stored_setting *list, size_t count,
                           struct settings_before *out);
    /* With `keeps_others`, keep the body's session-level SETs and its changes to other settings. */
    void (*restore_settings)(struct sql_context *c, const struct settings_before *before,
                             bool keeps_others);
    /* Run a utility statement other than CALL or DO. Sets run->has_rows, row_count and the columns
     * (in `a`), and sends all rows to `sink`. */
    status (*run)(struct sql_context *c, const PgQuery__Node *node, slice text, struct arena *a,
                  struct nested_run *run, row_sink_fn *sink, void *sink_arg);
    bool (*has_cursor)(struct sql_context *c, const char *name);
    /* Store the cursor's remaining rows, so that it outlives the transaction. It may not exist. */
    status (*hold_cursor)(struct sql_context *c, const char *name);
    /* Close the cursor if it exists, even in a failed transaction. */
    void (*drop_cursor)(struct sql_context *c, const char *name);
    /* `text` is one query, or EXECUTE of one; `node` is its tree. */
    status (*open_cursor)(struct sql_context *c, const char *name, const PgQuery__Node *node,
                          slice text, unsigned options);
    /* An exception block has caught an error, which the client will not see. `st` is borrowed. */
    void (*MAY_YIELD note_caught)(struct sql_context *c, status st);
    /* Commit or roll back, and begin the next transaction. */
    status (*end_transaction)(struct sql_context *c, bool commits, bool chain);
    /* How many transactions the client's statement has ended. */
    uint64_t (*transaction_number)(struct sql_context *c);
    /* Whether the transaction is known to commit right after the client's statement. */
    bool (*commits_next)(struct sql_context *c);
    /* For a transaction after the first. See nested_restart(). */
    status (*restart_transaction)(struct sql_context *c, status st);
};

/* The members of struct routine_calls, except `language`. */
const struct function *routine_find_cast(struct fn_call *call, uint32_t source, uint32_t target);
void                   routines_forget(struct sql_context *c);
status MAY_YIELD       routine_call(struct fn_call *call, const datum *args, const bool *nulls,
                                    datum *out, bool *null) MUST_CHECK;
status MAY_YIELD       routine_call_set(struct fn_call *call, void **cursor, const datum *args,
                                        const bool *nulls, datum *out, bool *out_nulls) MUST_CHECK;
status MAY_YIELD       routine_call_trigger(struct sql_context *c, uint32_t function_oid,
                                            uint32_t table_oid, const struct trigger_call *trigger,
                                            struct arena *a, datum *out, bool *null) MUST_CHECK;
status MAY_YIELD routine_call_batched(struct sql_context *c, const struct trigger_call *trigger,
                                      struct trigger_series *series, struct trigger_batch *batch,
                                      struct arena *a, slice *out) MUST_CHECK;
status MAY_YIELD routine_run_batch(struct sql_context *c, struct trigger_batch *b, status later)
    MUST_CHECK;
status MAY_YIELD    routine_speculate(struct sql_context *c, struct speculative_work *work,
                                      size_t count, size_t *done) MUST_CHECK;
struct cursor_rows *spool_new(struct sql_context *c, struct arena *owner);
status MAY_YIELD    spool_add(struct cursor_rows *spool, slice bytes) MUST_CHECK;
status MAY_YIELD    spool_get(struct cursor_rows *spool, uint64_t position, slice *out) MUST_CHECK;

/* Whether a SECURITY DEFINER routine or table maintenance has fixed the current user. */
bool routines_fix_role(const struct sql_context *c);

/* ---- CALL and DO. `may_commit`: nothing else has to commit together with the statement ---- */

/* The outputs of a procedure, as one row. */
struct call_result {
    size_t                count; /* 0: it has none */
    struct result_column *columns;
    struct batch          row;
};

/* The columns of a call from bind_procedure_call(), in `a`. */
struct call_result procedure_columns(struct arena *a, const struct expr *call);
/* Evaluate its arguments, with `params` for $1 ..., and run it. *out is in `a`. */
status MAY_YIELD   procedure_run(struct sql_context *c, struct arena *a, struct expr *call,
                                 const struct plan_values *params, bool may_commit,
                                 struct call_result *out) MUST_CHECK;
status MAY_YIELD   block_run(struct sql_context *c, const PgQuery__DoStmt *stmt, bool may_commit)
    MUST_CHECK;

/* ---- CREATE FUNCTION ---- */

/* The OID of a language that routines can be written in. UNDEFINED_OBJECT, FEATURE_NOT_SUPPORTED,
 * INSUFFICIENT_PRIVILEGE. */
status MAY_YIELD language_find(struct sql_context *c, const char *name, uint32_t *oid) MUST_CHECK;
/* Check the body of a routine that is already in the catalog. */
status MAY_YIELD routine_validate(struct sql_context *c, uint32_t oid) MUST_CHECK;

#endif
