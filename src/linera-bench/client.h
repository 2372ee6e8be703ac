/* src/linera-bench/client.h: drives one client's operation: sends its batches in turn, rolls back
 * and retries after a conflict, and records it when it completes. */
#ifndef LINERA_BENCH_CLIENT_H
#define LINERA_BENCH_CLIENT_H

#include "runner.h"

/* Choose the next operation of an idle client. It does not begin until c->op.pause_us has
 * elapsed. */
void client_choose(struct runner *r, struct client *c);
/* Begin the chosen operation; its latency counts from `began_ns`. */
void client_begin_transaction(struct runner *r, struct client *c, uint64_t began_ns);
/* Handle an event on the client's connection. */
void client_on_event(struct runner *r, struct client *c, enum session_event event);

/* ---- runner.c, for client.c ---- */

/* The client is connected and has no operation. */
void runner_client_idle(struct runner *r, struct client *c);
/* The client could not connect, or lost its connection. */
void runner_client_lost(struct runner *r, struct client *c);
/* End the run early: operations in flight may finish, but no new ones begin. */
void runner_end(struct runner *r, enum run_end why);

#endif
