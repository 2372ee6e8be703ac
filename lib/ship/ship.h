/* lib/ship/ship.h: runs the transactions of this node's clients at their leaseholders, and those of
 * other nodes' clients here (docs/design/07-gateways.md). The only header for the layers above. */
#ifndef LINERA_SHIP_SHIP_H
#define LINERA_SHIP_SHIP_H

#include "base/status.h"

struct env;
struct router;
struct shipper;
struct sql_server;

/* Install the hooks of `sql`, which is borrowed and has no session yet, and serve other nodes. The node
 * must have peers. `connections_max` is its limit of clients. If `worker_count` is not 0, the twins run
 * on so many workers, once these are added. *out is to be stopped after an error too. */
status         shipper_start(struct env *env, struct sql_server *sql, size_t connections_max,
                             unsigned worker_count, struct shipper **out) MUST_CHECK;
/* On a worker (env/worker.h): the same for its server. *out is its router. Both end with `home`. */
status         shipper_add_worker(struct env *env, struct sql_server *sql, struct shipper *home,
                                  struct router **out) MUST_CHECK;
/* For struct pgwire_options; it lives as long as the shipper. */
struct router *shipper_router(struct shipper *s);
/* All connections must have ended. The transactions of other nodes may continue until the deadline.
 * Accepts NULL. */
void MAY_YIELD shipper_stop(struct shipper *s, uint64_t deadline_us);

#endif
