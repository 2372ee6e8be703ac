/* lib/sql/session/monitor/cluster_activity.h: the sessions, locks and statement statistics of the
 * whole cluster, for callers without a session, such as the control plane. These functions check no
 * privilege and need no quorum. */
#ifndef LINERA_SQL_SESSION_MONITOR_CLUSTER_ACTIVITY_H
#define LINERA_SQL_SESSION_MONITOR_CLUSTER_ACTIVITY_H

#include "sql/facts.h"

struct sql_server;

/* Query all nodes, and wait at most a second. out->missing lists the nodes that did not respond.
 * CANCELLED. */
status MAY_YIELD sql_server_survey(struct sql_server *server, struct arena *a,
                                   const struct activity_query *q, struct activity *out) MUST_CHECK;
/* !*found: there is no such session. Fails like rpc_call() if its node does not respond. */
status MAY_YIELD sql_server_signal(struct sql_server *server, enum session_signal signal,
                                   uint32_t process_id, bool *found) MUST_CHECK;

/* ---- lock_waits.c ---- */

/* A transaction that waits for a lock, and the transactions that block it. */
struct lock_waiting {
    const struct lock_fact  *lock;
    /* The conflicting holders or, if there are none, the first conflicting waiter ahead of it. */
    const struct lock_fact **blockers;
    size_t                   blocker_count;
};

enum { WAIT_BLOCKERS_MAX = 16 };

/* Needs a survey with `contended_locks`. Sorted by wait time, longest first. */
struct lock_waiting *activity_waits(struct arena *a, const struct activity *all, size_t *count);
/* NULL: the survey has no such session. */
const struct session_info *activity_session(const struct activity *all, uint32_t process_id);

/* The limited groups that the user of `c` may see, with their usage on all nodes that respond. */
status MAY_YIELD sql_server_tenants(struct sql_server *server, struct sql_context *c,
                                    struct arena *a, const struct tenant_query *q,
                                    struct tenant_info **out, size_t *count) MUST_CHECK;
/* All of the cached catalog, with their usage on this node. Needs no quorum. */
status MAY_YIELD sql_server_node_tenants(struct sql_server *root, struct arena *a,
                                         struct tenant_info **out, size_t *count) MUST_CHECK;

struct role_desc;
bool group_is_suspended(const struct role_desc *group);

#endif
