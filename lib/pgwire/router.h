/* lib/pgwire/router.h: what a connection knows of the layer that runs its messages on other nodes
 * (lib/ship). The connection calls that layer only through this table. An error from any call ends
 * the connection. */
#ifndef LINERA_PGWIRE_ROUTER_H
#define LINERA_PGWIRE_ROUTER_H

#include "base/slice.h"
#include "base/status.h"

struct connection;

struct router {
    /* In place of connection_run(), with the same arguments. It may take further messages that have
     * arrived. */
    status (*MAY_YIELD run)(struct connection *c, char type, slice body, status read);

    /* The rest is called only if the router has set the connection's `shipping`. */

    /* Before each message: watch a statement that waits for the client, until the client speaks. */
    status (*MAY_YIELD watch_statement)(struct connection *c);
    /* The same for an idle session, until the deadline (0: none) at most. */
    status (*MAY_YIELD watch_idle)(struct connection *c, uint64_t deadline_us);
    /* Before the session is closed. */
    void (*close)(struct connection *c);
};

#endif
