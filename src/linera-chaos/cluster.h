/* src/linera-chaos/cluster.h: the cluster under test: its nodes and, if they run on this machine,
 * their processes. Starting nodes is always delegated to bin/linera-cluster. */
#ifndef LINERA_CHAOS_CLUSTER_H
#define LINERA_CHAOS_CLUSTER_H

#include <sys/types.h>

#include "base/arena.h"
#include "base/status.h"

enum { CLUSTER_NODES_MAX = 64 };

enum node_state {
    NODE_UP,
    NODE_PAUSED,
    NODE_DOWN,
    NODE_ELSEWHERE /* not a process on this machine */
};

struct node {
    int         id;
    pid_t       pid; /* 0: not known */
    const char *dir; /* of its store; NULL: not on this machine */
    const char *sql, *http;
    const char *locality;    /* may be NULL */
    bool        shares_http; /* another node has this address too, and may answer there */
};

struct cluster {
    struct arena *arena;
    const char   *dir; /* NULL: only its addresses are known */
    struct node   nodes[CLUSTER_NODES_MAX];
    int           count;
};

/* `where` is a linera-cluster directory, or a comma-separated list of HTTP addresses. If it is
 * NULL, use LINERA_CLUSTER, else ./linera-cluster.d if that exists, else LINERA_HTTP. Call
 * cluster_disconnect() even after an error. */
status cluster_connect(struct cluster *c, const char *where) MUST_CHECK;
void   cluster_disconnect(struct cluster *c);

/* Reload the nodes, whose IDs and processes may have changed. */
status cluster_refresh(struct cluster *c) MUST_CHECK;

/* The position of the node with this ID, or -1. */
int             cluster_find(const struct cluster *c, int id);
enum node_state cluster_state(const struct node *n);
const char     *cluster_state_name(enum node_state s);
/* Send SIGKILL, SIGSTOP or SIGCONT. WRONG_STATE: the node is not running on this machine. */
status          cluster_signal(const struct node *n, int signal_number) MUST_CHECK;
/* Start every node that is down, and wait for them. Their process IDs change. */
status          cluster_start_down(struct cluster *c) MUST_CHECK;
/* Wait until every node is ready for clients. TIMED_OUT names one that is not. */
status          cluster_await_ready(const struct cluster *c, uint64_t timeout_us) MUST_CHECK;
/* Wait until no node reports a problem: all nodes are up, and every range is fully replicated.
 * Only missing or damaged replicas may outlast the timeout, by the time to copy one store.
 * TIMED_OUT describes the remaining problem. */
status          cluster_await_health(const struct cluster *c, uint64_t timeout_us) MUST_CHECK;
/* The position of the node that holds the most leases, or -1 if no node responds. */
int             cluster_leader(const struct cluster *c);

#endif
