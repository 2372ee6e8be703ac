/* lib/sql/session/commands/utility.h: declares the handlers of the utility statements that
 * statement/statements.def lists. Private to lib/sql/session. */
#ifndef LINERA_SQL_SESSION_COMMANDS_UTILITY_H
#define LINERA_SQL_SESSION_COMMANDS_UTILITY_H

#include "sql/session/session_internal.h"

/* One run of a statement. A transaction is open, unless the statement has KIND_ENDS. */
struct utility_call {
    const PgQuery__Node *node;
    slice                text;
    bool                 describe; /* rows need a RowDescription (simple protocol) */
    const char          *tag;  /* from statements.def; a handler may set another, in s->scratch */
    uint64_t             rows; /* for KIND_COUNTS: the handler sets it */
};

/* What a statement would return if it ran now. */
struct utility_rows {
    bool                        has_rows;
    const struct result_column *columns;
    size_t                      count;
};

/* After an error the caller rolls back the handler's work (statement/undo.h). */
typedef status MAY_YIELD utility_fn(struct sql_session *s, struct utility_call *u);
/* Fill *out, which is zeroed, allocating in `a`. A transaction need not be open. */
typedef status MAY_YIELD utility_columns_fn(struct sql_session *s, struct arena *a,
                                            const PgQuery__Node *node, struct utility_rows *out);

#define UTILITY(name, when, handler, ...) utility_fn handler;
#define UTILITY_ROWS(name, when, handler, columns, ...)                                            \
    utility_fn         handler;                                                                    \
    utility_columns_fn columns;
#include "sql/statement/statements.def"

/* ---- for EXPLAIN ---- */

/* prepare.c: find the plannable statement that EXECUTE names, and enter its read timestamp. The
 * second call evaluates its parameters. */
status MAY_YIELD execute_find(struct sql_session *s, const PgQuery__ExecuteStmt *stmt, slice text,
                              struct prepared **out) MUST_CHECK;
status MAY_YIELD execute_params(struct sql_session *s, const PgQuery__ExecuteStmt *stmt, slice text,
                                struct runner *r) MUST_CHECK;
/* cursor.c: bind the query of a DECLARE, and check that a cursor with these options may have it. */
status MAY_YIELD cursor_bind(struct sql_session *s, struct prepared *p, int options) MUST_CHECK;
/* statements.c: the query of a SELECT INTO. It lies in `a` and borrows from `node`. */
const PgQuery__Node *select_without_into(struct arena *a, const PgQuery__Node *node);
/* schema_change.c: run CREATE TABLE AS or SELECT INTO. `measured` is as in struct ddl_hooks. */
status MAY_YIELD schema_change_measure(struct sql_session *s, const PgQuery__Node *node, slice text,
                                       status (*measured)(void *arg, const struct runner *r,
                                                          bool has_run),
                                       void *arg) MUST_CHECK;

/* Runs CREATE, ALTER and DROP SUBSCRIPTION, which connect to other servers: lib/subscriber. */
struct subscription_host {
    status (*MAY_YIELD run)(const struct subscription_host *h, struct sql_session *s,
                            const PgQuery__Node *node);
};

#endif
