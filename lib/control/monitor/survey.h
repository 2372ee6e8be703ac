/* lib/control/monitor/survey.h: collects what only each node knows about itself: its busiest keys,
 * its event-loop stalls and its disk. It makes one call per node, whatever the number of ranges,
 * and needs no quorum. */
#ifndef LINERA_CONTROL_MONITOR_SURVEY_H
#define LINERA_CONTROL_MONITOR_SURVEY_H

#include "base/arena.h"
#include "control/plane.h"
#include "control/monitor/survey.pb-c.h"

enum { SLOW_SYNC_US = 200 * 1000 }; /* a disk whose sync takes this long is slow */

/* Start serving other nodes. The plane must have its cluster; stopping a plane without one does
 * nothing. */
void           survey_start(struct control_plane *p);
void MAY_YIELD survey_stop(struct control_plane *p);

struct node_survey {
    uint64_t              node_id;
    const Survey__Answer *answer; /* NULL: the node did not respond in time */
};

/* Without ranges and disk; in `a`. NULL: the node did not respond in time. */
const Survey__Answer *MAY_YIELD survey_node(const struct control_plane *p, struct arena *a,
                                            uint64_t node_id);
/* The same with any request. */
const Survey__Answer *MAY_YIELD survey_ask(const struct control_plane *p, struct arena *a,
                                           uint64_t node_id, const Survey__Request *q);
/* All nodes except those that have left, sorted by id; in `a`. */
struct node_survey *MAY_YIELD   survey_nodes(const struct control_plane *p, struct arena *a,
                                             const Survey__Request *q, size_t *count);

/* disk_test.c: write and sync a file on the store's disk, for at most about two seconds. */
Survey__Disk *MAY_YIELD disk_test(struct env *env, struct arena *a, const char *store);

#endif
