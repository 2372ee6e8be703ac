/* lib/control/survey.h: what only a node itself knows: its busiest keys, its worker, its disk. One call
 * goes to each node, whatever the number of ranges, and none needs a quorum. */
#ifndef LINERA_CONTROL_SURVEY_H
#define LINERA_CONTROL_SURVEY_H

#include "base/arena.h"
#include "control/plane.h"
#include "control/survey.pb-c.h"

enum { SLOW_SYNC_US = 200 * 1000 }; /* a disk that takes so long is slow */
enum { VERSION_SURVEY = 3 };        /* before that version a node asks no other */

/* Answer other nodes. The plane has its cluster by then; stopping a plane without one does nothing. */
void           survey_start(struct control_plane *p);
void MAY_YIELD survey_stop(struct control_plane *p);

struct node_survey {
    uint64_t              node_id;
    const Survey__Answer *answer; /* NULL: the node has not answered in time */
};

/* Without ranges and disk; in `a`. NULL: the node has not answered in time. */
const Survey__Answer *MAY_YIELD survey_node(const struct control_plane *p, struct arena *a,
                                            uint64_t node_id);
/* All nodes but those that have left, in order of id; in `a`. */
struct node_survey *MAY_YIELD   survey_nodes(const struct control_plane *p, struct arena *a,
                                             const Survey__Request *q, size_t *count);

/* disk_test.c: write and sync a file beside the store's, for about two seconds at most. */
Survey__Disk *MAY_YIELD disk_test(struct env *env, struct arena *a, const char *store);

#endif
