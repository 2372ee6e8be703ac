/* lib/sql/session/routines.h: the session's support for functions and procedures. Private to
 * lib/sql/session. */
#ifndef LINERA_SQL_SESSION_ROUTINES_H
#define LINERA_SQL_SESSION_ROUTINES_H

#include "sql/routine_calls.h"
#include "sql/session/session_internal.h"

struct nested_run; /* routine/nested.h */

/* ---- routines.c ---- */

extern const struct routine_calls session_routine_calls;
extern const struct routine_host  session_routine_host;

/* For CALL in the extended protocol: determine parameter types and columns at Parse, and the
 * columns again at Bind. */
status MAY_YIELD call_analyse(struct sql_session *s, struct prepared *p) MUST_CHECK;
status MAY_YIELD call_find_columns(struct sql_session *s, struct portal *x) MUST_CHECK;

/* ---- nested.c: members of struct routine_host ---- */

status MAY_YIELD nested_utility_run(struct sql_context *c, const PgQuery__Node *node, slice text,
                                    struct arena *a, struct nested_run *run, row_sink_fn *sink,
                                    void *sink_arg) MUST_CHECK;
bool             nested_cursor_exists(struct sql_context *c, const char *name);
status MAY_YIELD nested_cursor_hold(struct sql_context *c, const char *name) MUST_CHECK;
void             nested_cursor_drop(struct sql_context *c, const char *name);
status MAY_YIELD nested_cursor_declare(struct sql_context *c, const char *name,
                                       const PgQuery__Node *node, slice text, unsigned options)
    MUST_CHECK;
/* The error that ends a replay when a routine does something irreversible that it did not do the
 * first time. */
status session_diverged(void) MUST_CHECK;

/* ---- cursor.c ---- */

/* Open a cursor on `p`, after cursor_bind(). */
status MAY_YIELD cursor_declare(struct sql_session *s, struct prepared *p, const char *name,
                                int options) MUST_CHECK;

/* ---- audited.c ---- */

/* A routine runs this utility statement. Its audit class and object names count for the client's
 * statement. */
void audited_note_nested(struct sql_session *s, const PgQuery__Node *node);

#endif
