/* lib/sql/catalog/workers.h: the caches of a node's workers (env/worker.h).
 *
 * A worker has a cache of its own, and is to it what a node is: head.h. But it has no lease. It
 * relies on its home's lease while it has followed the version that this has proved. The values of
 * sequences are the home's too.
 *
 * A worker's cache can be ahead of the home's. So the home's version rises with every change of the
 * head, even if its descriptors stay the same. */
#ifndef LINERA_SQL_CATALOG_WORKERS_H
#define LINERA_SQL_CATALOG_WORKERS_H

#include "sql/catalog/catalog.h"

/* As catalog_open() and catalog_share(), on the worker whose transactions are `txns`. `home` is
 * shared, and is closed later. */
status MAY_YIELD catalog_open_for_worker(struct env *env, struct txn_system *txns,
                                         struct catalog *home, struct catalog **out) MUST_CHECK;

/* For work that looks only at the cache: let it have what other threads of the node have committed. */
status MAY_YIELD catalog_follow_workers(struct catalog *c) MUST_CHECK;
/* Whether that has anything to do. */
bool             catalog_lacks_news(struct catalog *c);
/* A count that grows whenever caches of the node may have fallen behind. */
uint64_t         catalog_news(struct catalog *c);

#endif
