/* lib/sql/session/transaction_timer.h: transaction_timeout, as in PostgreSQL 17. The watchdog
 * (interrupt.c) ends a session whose timer has expired, whether it is running or idle.
 *
 * The timer belongs to the client's transaction, not to one attempt. So it keeps running through
 * retries and replays, and moves with the transaction to another node. No function yields. */
#ifndef LINERA_SQL_SESSION_TRANSACTION_TIMER_H
#define LINERA_SQL_SESSION_TRANSACTION_TIMER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/status.h"

struct sql_session;

struct transaction_timer {
    uint64_t deadline_us; /* monotonic; 0: stopped */
    bool     is_paused;
};

/* Call when a transaction begins. Does nothing if the timer runs, or the setting is 0. */
void transaction_timer_start(struct sql_session *s);
void transaction_timer_stop(struct sql_session *s);
/* Stop the timer if the session has no transaction. Call before and after each request. */
void transaction_timer_settle(struct sql_session *s);
/* Apply a new value of the setting. */
void transaction_timer_apply(struct sql_session *s, uint64_t timeout_ms);

/* A paused timer keeps its deadline, but does not end the session. */
void     transaction_timer_pause(struct sql_session *s, bool is_paused);
/* End the session if its timer has expired. Returns when to call again; 0: no need. */
uint64_t transaction_timer_watch(struct sql_session *s);
/* Pause the timer, because the error must not be reported for a transaction that commits.
 * ADMIN_SHUTDOWN: it has expired, and the session is ending. */
status   transaction_timer_enter_commit(struct sql_session *s) MUST_CHECK;
/* After a failure the timer continues, for a retry. */
void     transaction_timer_leave_commit(struct sql_session *s, bool has_committed);

/* To move the timer to another node: the remaining time, at least 1; 0: stopped. */
uint64_t transaction_timer_left_us(const struct sql_session *s);
void     transaction_timer_set_left_us(struct sql_session *s, uint64_t left_us);

#endif
