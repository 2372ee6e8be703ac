/* lib/ship/ship.h: sends a client's messages to the node where its transaction runs, and passes
 * the answers on unread (docs/design/07-gateways.md). For lib/pgwire only. */
#ifndef LINERA_SHIP_SHIP_H
#define LINERA_SHIP_SHIP_H

#include "base/slice.h"
#include "base/status.h"

struct connection;
struct env;
struct shipper;
struct sql_server;

/* The node's part, which keeps the twins of its connections alive. The node must have peers. */
status shipper_start(struct env *env, struct sql_server *sql, struct shipper **out) MUST_CHECK;
/* All connections must have ended. Accepts NULL. */
void MAY_YIELD shipper_stop(struct shipper *s);

/* The connection has just read this message. If its transaction runs on another node, or should,
 * send it there with those that have arrived behind it. *is_done false: run the message here.
 * An error ends the connection. */
status MAY_YIELD ship_message(struct connection *c, char type, slice body, bool *is_done)
    MUST_CHECK;
/* The same for a message that has left the session departing (ship/travel.h). */
status MAY_YIELD ship_departing(struct connection *c, char type, slice body, bool *is_done)
    MUST_CHECK;
/* A message could not be read, so the twin's transaction must fail. False: the connection, too. */
bool ship_abandon(struct connection *c) MUST_CHECK;

/* How often ship_poll() should be called while the client is idle; 0: never. */
uint64_t         ship_poll_interval_us(const struct connection *c);
/* Pass on the notifications of a twin that stays in charge, or its end. */
status MAY_YIELD ship_poll(struct connection *c) MUST_CHECK;

/* End the connection's twins. */
void             ship_close(struct connection *c);
/* While a twin's COPY waits for the client, until the client speaks: pass on a cancel, and fetch the
 * error of a time limit. CANCELLED: the session is to end. */
status MAY_YIELD ship_watch_copy(struct connection *c) MUST_CHECK;

#endif
