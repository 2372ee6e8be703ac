/* lib/sql/session/monitor/statement_log.h: logs statements, their plans and their lock waits to the
 * node's log (log_statement, log_min_duration_statement, log_min_error_statement, log_lock_waits).
 * It also records their plans and errors in the statement statistics.
 *
 * The node that runs a statement logs it. A log line has literals only if linera.log_values is on,
 * and then only for queries and DML. It never has a password, a parameter value, or an error
 * message, which may quote a row. */
#ifndef LINERA_SQL_SESSION_MONITOR_STATEMENT_LOG_H
#define LINERA_SQL_SESSION_MONITOR_STATEMENT_LOG_H

#include "sql/parse/parse.h"

struct lock_log;
struct runner;
struct sql_server;
struct sql_session;

/* State of the running statement. */
struct statement_log {
    slice    text;           /* borrowed */
    char    *plan;           /* owned; NULL: it has not been slow */
    bool     has_written;    /* by a plan */
    uint64_t replays;        /* restarts after a conflict, for EXPLAIN ANALYZE */
    uint64_t wait_logged_us; /* when a lock wait was last logged, monotonic */
    uint64_t opening;        /* of the transaction (statement_stats.h); 0: none yet */
    uint64_t id, failed_id;  /* of its statistics, once it has run a plan or has failed; else 0 */
};

void           statement_log_begin(struct sql_session *s, slice text);
/* Call after the runner's plan has run or failed, while its tables are still locked. Also saves the
 * plan for the statement statistics. */
void MAY_YIELD statement_log_plan(struct sql_session *s, const struct runner *r, bool failed);
/* `node` may be NULL; `st` is borrowed. */
void statement_log_end(struct sql_session *s, const PgQuery__Node *node, slice text, status st);

/* The same for a statement that has failed before it could run. `node` is NULL if the text was not
 * parsed. */
void statement_log_refusal(struct sql_session *s, const PgQuery__Node *node, slice text, status st);
/* The same for the commit of an implicit transaction, which may have succeeded. */
void statement_log_commit(struct sql_session *s, status st);

/* lock_log.c: a statement with log_lock_waits begins. */
void           lock_log_expect(struct sql_session *s);
/* Accepts NULL. */
void MAY_YIELD lock_log_stop(struct lock_log *l);

/* RAISE LOG. Its message may contain values, so it is hidden unless values are logged. */
void statement_log_notice(const struct sql_session *s, status st);

#endif
