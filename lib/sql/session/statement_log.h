/* lib/sql/session/statement_log.h: statements, their plans and their waits for locks in the node's log.
 *
 * The node that runs a statement logs it. A line has no literal unless linera.log_values is on, and
 * then only those of queries and writes. It never has a password, the value of a parameter, or the
 * message of an error, which may quote a row. */
#ifndef LINERA_SQL_SESSION_STATEMENT_LOG_H
#define LINERA_SQL_SESSION_STATEMENT_LOG_H

#include "sql/parse/parse.h"

struct lock_log;
struct runner;
struct sql_server;
struct sql_session;

/* Of the running statement. */
struct statement_log {
    slice    text;        /* borrowed */
    char    *plan;        /* owned; NULL: it has not been slow */
    bool     has_written; /* by a plan */
    uint64_t replays;     /* how often it has begun again after a conflict; for EXPLAIN ANALYZE */
    uint64_t wait_logged_us; /* when a wait for a lock was logged last, monotonic */
};

void           statement_log_begin(struct sql_session *s, slice text);
/* The runner's plan has run or failed, and its tables are still held. Also keeps the plan for the
 * statistics of statements. */
void MAY_YIELD statement_log_plan(struct sql_session *s, const struct runner *r, bool failed);
/* `node` may be NULL; `st` is borrowed. */
void statement_log_end(struct sql_session *s, const PgQuery__Node *node, slice text, status st);

/* lock_log.c: a statement with log_lock_waits begins. */
void           lock_log_expect(struct sql_session *s);
/* Accepts NULL. */
void MAY_YIELD lock_log_stop(struct lock_log *l);

/* RAISE LOG. Its message may hold values, and is hidden as they are. */
void statement_log_notice(const struct sql_session *s, status st);

#endif
