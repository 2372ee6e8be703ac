/* lib/node/workers.h: the SQL workers of a node that has several (docs/design/30-workers.md). For
 * lib/node only; both functions run at the home. */
#ifndef LINERA_NODE_WORKERS_H
#define LINERA_NODE_WORKERS_H

#include "node/node_internal.h"

/* Start options.workers of them, if that is more than one. The home's layers are running. After an
 * error both functions below must follow too. */
status MAY_YIELD workers_start(struct node *n) MUST_CHECK;
/* Close their layers, after pgwire_server_stop(). */
void MAY_YIELD   workers_close(struct node *n);
/* End their threads, when the home holds no more memory of theirs. */
void MAY_YIELD   workers_stop(struct node *n);

#endif
