/* src/linera-chaos/cluster.h: the nodes of a cluster, and their processes where they are on this
 * machine. bin/linera-cluster starts such clusters, here as well: it alone knows how. */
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
    NODE_ELSEWHERE /* no process of this machine */
};

struct node {
    int         id;
    pid_t       pid; /* 0: not known */
    const char *dir; /* of its store; NULL: not on this machine */
    const char *sql, *http;
    const char *locality; /* may be NULL */
};

struct cluster {
    struct arena *arena;
    const char   *dir; /* NULL: known by its addresses only */
    struct node   nodes[CLUSTER_NODES_MAX];
    int           count;
};

/* `where` is a directory of linera-cluster, or HTTP addresses with commas between; NULL:
 * LINERA_CLUSTER, else ./linera-cluster.d if it is there, else LINERA_HTTP. cluster_disconnect()
 * also after an error. */
status cluster_connect(struct cluster *c, const char *where) MUST_CHECK;
void   cluster_disconnect(struct cluster *c);

/* Nodes may have other numbers by now, and processes. */
status cluster_look_again(struct cluster *c) MUST_CHECK;

/* Position of the node with this id; -1. */
int             cluster_find(const struct cluster *c, int id);
enum node_state cluster_state(const struct node *n);
const char     *cluster_state_name(enum node_state s);
/* SIGKILL, SIGSTOP, SIGCONT. WRONG_STATE: the node does not run here. */
status          cluster_signal(const struct node *n, int signal_number) MUST_CHECK;
/* Start every node that is down, and wait for them. Their processes are others then. */
status          cluster_start_down(struct cluster *c) MUST_CHECK;
/* Wait until every node is ready for clients. TIMED_OUT names one that is not. */
status          cluster_await_ready(const struct cluster *c, uint64_t timeout_us) MUST_CHECK;
/* Wait until no node knows of anything that is wrong with the cluster: all are there, and every
 * range has its replicas. TIMED_OUT says what is still wrong. */
status          cluster_await_health(const struct cluster *c, uint64_t timeout_us) MUST_CHECK;
/* Position of the node that holds the most leases; -1: nobody says. */
int             cluster_leader(const struct cluster *c);

#endif
