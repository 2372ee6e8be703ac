/* lib/sql/table/vector/ranking.h: a binary heap of ids by distance, in an arena. No distance is
 * NaN. */
#ifndef LINERA_SQL_TABLE_VECTOR_RANKING_H
#define LINERA_SQL_TABLE_VECTOR_RANKING_H

#include <math.h>

#include "base/arena.h"

struct ranked {
    double   distance;
    uint64_t id;
};

/* Zero it, and set the arena. items[0] is the nearest. */
struct ranking {
    struct arena  *arena;
    struct ranked *items;
    size_t         count, capacity;
};

void          ranking_push(struct ranking *r, double distance, uint64_t id);
/* Remove the nearest. There must be one. */
struct ranked ranking_pop(struct ranking *r);

/* Keeps the `limit` nearest of the ids that it is offered. */
struct shortlist {
    struct ranking negated;
    size_t         limit;
};

static inline struct shortlist shortlist_make(struct arena *a, size_t limit)
{
    return (struct shortlist){.negated.arena = a, .limit = limit};
}

static inline bool shortlist_is_full(const struct shortlist *s)
{
    return s->negated.count == s->limit;
}

static inline bool shortlist_admits(const struct shortlist *s, double distance)
{
    return !shortlist_is_full(s) || distance < -s->negated.items[0].distance;
}

/* Returns whether the id was admitted. */
bool           shortlist_offer(struct shortlist *s, double distance, uint64_t id);
/* Empty the list. Returns its items, nearest first. */
struct ranked *shortlist_finish(struct shortlist *s, size_t *count);

#endif
