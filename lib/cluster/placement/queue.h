/* lib/cluster/placement/queue.h: the replica queue, which orders the examination of the ranges that
 * this node leads (docs/design/08-cluster.md, "The replica queue").
 *
 * Every tracked range is in one list, except while it is being examined. All operations take
 * constant time, or time proportional to their `count`. Nothing here yields. */
#ifndef LINERA_CLUSTER_PLACEMENT_QUEUE_H
#define LINERA_CLUSTER_PLACEMENT_QUEUE_H

#include <stddef.h>

#include "base/list.h"

enum queue_list {
    /* The range waits for a task slot of this kind. */
    QUEUE_LEASES,
    QUEUE_REPLICAS,
    QUEUE_SPLITS,
    QUEUE_MERGES,
    QUEUE_REPAIRS,

    QUEUE_CHANGED, /* the range itself has changed, or has recent load */
    QUEUE_DUE,     /* the cluster has changed, or it is the range's turn */
    QUEUE_WATCHED, /* it had load, or waits for a short time: due at the next tick */
    QUEUE_SETTLED, /* it needs nothing: due when the scan reaches it */
    QUEUE_COUNT
};

struct replica_queue {
    struct list lists[QUEUE_COUNT];
};

void queue_init(struct replica_queue *q);
/* Move an initialized link to the end of a list, or to its front. */
void queue_put(struct replica_queue *q, struct list *link, enum queue_list to, bool is_first);
/* Remove and return the range with the highest priority; NULL: none can be examined. `free_slots`
 * has a bit for each of the first five lists whose kind of task could start. */
struct list *queue_take(struct replica_queue *q, unsigned free_slots);
/* Make the first `count` ranges of a list due. */
void         queue_advance(struct replica_queue *q, enum queue_list from, size_t count);
/* Make the watched ranges due. */
void         queue_tick(struct replica_queue *q);
/* Make all ranges due, the watched ones first. Ranges that wait for a repair keep their place. */
void         queue_invalidate(struct replica_queue *q);

#endif
