/* lib/control/index_rebuilder.h: starts a job for each outdated index, one at a time
 * (docs/design/14-indexes.md). The leaseholder of the first range does it, once all live nodes have
 * the same libraries. */
#ifndef LINERA_CONTROL_INDEX_REBUILDER_H
#define LINERA_CONTROL_INDEX_REBUILDER_H

struct env;

/* A fiber that runs until it is cancelled. `plane` is a borrowed struct control_plane with a store,
 * a catalog and a SQL server. */
void index_rebuilder_main(struct env *env, void *plane);

#endif
