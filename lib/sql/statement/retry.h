/* lib/sql/statement/retry.h: the transaction retry policy: which errors are retried, how often, and
 * with what backoff. The caller decides whether its work can be redone without the client
 * noticing. */
#ifndef LINERA_SQL_STATEMENT_RETRY_H
#define LINERA_SQL_STATEMENT_RETRY_H

#include "base/compiler.h"
#include "base/status.h"

struct env;

enum { RETRIES_MAX = 20 };

/* Zeroed before a transaction's first attempt. */
struct retry {
    int count;
};

/* 40001 or 40P01: the transaction has not committed, and another attempt may succeed. */
bool             status_is_conflict(status st);
/* Whether `st`, which is borrowed, is a conflict and a retry is left. */
bool             retry_allows(const struct retry *r, status st);
/* `st` is final. If it is a loss of locks that retries have not overcome, say so in its message. */
status           retry_explain(const struct retry *r, status st) MUST_CHECK;
/* Count an allowed retry and sleep for its backoff. CANCELLED. */
status MAY_YIELD retry_pause(struct retry *r, struct env *env) MUST_CHECK;

/* Call `attempt` until its result allows no retry, and return that result. */
status MAY_YIELD retry_run(struct retry *r, struct env *env, status (*attempt)(void *arg),
                           void *arg) MUST_CHECK;

#endif
