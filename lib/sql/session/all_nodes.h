/* lib/sql/session/all_nodes.h: the sessions, locks and statements of all nodes, for callers without a
 * session, such as the control plane. No privilege is checked, and no quorum is needed. */
#ifndef LINERA_SQL_SESSION_ALL_NODES_H
#define LINERA_SQL_SESSION_ALL_NODES_H

#include "sql/facts.h"

struct sql_server;

/* Waits a second at most; out->missing has the nodes that have not answered. CANCELLED. */
status MAY_YIELD sql_server_survey(struct sql_server *server, struct arena *a,
                                   const struct activity_query *q, struct activity *out) MUST_CHECK;
/* !*found: there is no such session. Errors of rpc_call(): its node does not answer. */
status MAY_YIELD sql_server_signal(struct sql_server *server, enum session_signal signal,
                                   uint32_t process_id, bool *found) MUST_CHECK;

/* ---- waits.c ---- */

/* A transaction that waits for a lock, and those that keep the lock from it. */
struct lock_waiting {
    const struct lock_fact  *lock;
    /* The holders that conflict with it. If there is none: the first such waiter in front of it. */
    const struct lock_fact **blockers;
    size_t                   blocker_count;
};

enum { WAIT_BLOCKERS_MAX = 16 };

/* From a survey with `contended_locks`; the longest wait first. */
struct lock_waiting *activity_waits(struct arena *a, const struct activity *all, size_t *count);
/* NULL: the survey has no such session. */
const struct session_info *activity_session(const struct activity *all, uint32_t process_id);

#endif
