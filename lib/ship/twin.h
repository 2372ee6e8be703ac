/* lib/ship/twin.h: sessions that run transactions for the clients of other nodes; ship.c is the
 * other end. Only nodes of the cluster are served. */
#ifndef LINERA_SHIP_TWIN_H
#define LINERA_SHIP_TWIN_H

#include "base/status.h"

struct env;
struct sql_server;
struct twins;

enum {
    TWIN_NOTICE_US = 500 * 1000, /* between two lists of the twins that a node needs */
    TWIN_ANSWER_US = 400 * 1000, /* a request is answered within this time, perhaps with RUNNING */
    TWIN_PIECE_SIZE = 1 << 20,   /* of input or output in one message */
    TWIN_TURN_MASK = 0xffff, /* these bits of its id, modulo the workers, say where a twin runs */
};

/* Planted bugs, among kv_options.bugs. */
enum {
    TWIN_BUG_NO_TICKET = 1 << 14, /* a twin commits before the client's node has the ticket */
    TWIN_BUG_IMMORTAL = 1 << 15,  /* a twin outlives the node of its client */
};

/* Serve RPC_SHIP and RPC_SHIP_END, for `count_max` twins. The node must have peers. With
 * `worker_count` above 0 the home only passes requests on. */
status twins_start(struct env *env, struct sql_server *sql, size_t count_max, unsigned worker_count,
                   struct twins **out) MUST_CHECK;
/* On a worker: run a share of the twins of `home` in the worker's server, until that stops. */
status twins_add_worker(struct env *env, struct sql_server *sql, struct twins *home) MUST_CHECK;
/* Let open transactions continue until the deadline, then end all twins. Accepts NULL. */
void MAY_YIELD twins_stop(struct twins *all, uint64_t deadline_us);

#endif
