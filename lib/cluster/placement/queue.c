#include "cluster/placement/queue.h"

void queue_init(struct replica_queue *q)
{
    for (size_t i = 0; i < QUEUE_COUNT; i++)
        list_init(&q->lists[i]);
}

void queue_put(struct replica_queue *q, struct list *link, enum queue_list to, bool is_first)
{
    list_remove(link);
    if (is_first)
        list_push_front(&q->lists[to], link);
    else
        list_push_back(&q->lists[to], link);
}

/* A range that has just finished a step comes first, so it completes a move of several steps before
 * another range begins one. */
struct list *queue_take(struct replica_queue *q, unsigned free_slots)
{
    static const enum queue_list order[] = {QUEUE_CHANGED, QUEUE_REPAIRS,  QUEUE_SPLITS,
                                            QUEUE_LEASES,  QUEUE_REPLICAS, QUEUE_MERGES,
                                            QUEUE_DUE};

    for (size_t i = 0; i < ARRAY_LEN(order); i++) {
        enum queue_list l = order[i];

        if (!list_empty(&q->lists[l]) && (l > QUEUE_REPAIRS || (free_slots >> l & 1) != 0))
            return list_pop_front(&q->lists[l]);
    }
    return NULL;
}

void queue_advance(struct replica_queue *q, enum queue_list from, size_t count)
{
    for (; count > 0 && !list_empty(&q->lists[from]); count--)
        queue_put(q, q->lists[from].next, QUEUE_DUE, false);
}

void queue_tick(struct replica_queue *q)
{
    list_splice(&q->lists[QUEUE_DUE], &q->lists[QUEUE_WATCHED]);
}

void queue_invalidate(struct replica_queue *q)
{
    queue_tick(q);
    for (size_t i = 0; i < QUEUE_REPAIRS; i++)
        list_splice(&q->lists[QUEUE_DUE], &q->lists[i]);
    list_splice(&q->lists[QUEUE_DUE], &q->lists[QUEUE_SETTLED]);
}
