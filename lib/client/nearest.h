/* lib/client/nearest.h: which of several hosts of PostgreSQL's protocol is the nearest. */
#ifndef LINERA_CLIENT_NEAREST_H
#define LINERA_CLIENT_NEAREST_H

#include "base/buf.h"

/* Move the nearest host, and its port, to the front of libpq's lists. The others keep their order.
 * Returns false, and changes nothing, unless a host answers 20 ms earlier than the first one, three
 * times in a row. Lists with a Unix socket stay as they are. Blocks for up to a few seconds. */
bool nearest_to_front(struct buf *hosts, struct buf *ports);

#endif
