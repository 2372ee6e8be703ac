#include "sql/table/vector/ranking.h"

void ranking_push(struct ranking *r, double distance, uint64_t id)
{
    size_t at = r->count;

    ARENA_GROW(r->arena, r->items, r->count, r->capacity);
    for (r->count++; at > 0 && distance < r->items[(at - 1) / 2].distance; at = (at - 1) / 2)
        r->items[at] = r->items[(at - 1) / 2];
    r->items[at] = (struct ranked){distance, id};
}

struct ranked ranking_pop(struct ranking *r)
{
    ASSERT(r->count > 0);
    struct ranked first = r->items[0], last = r->items[--r->count];
    size_t        at = 0;

    for (size_t child = 1; child < r->count; at = child, child = 2 * at + 1) {
        child += child + 1 < r->count && r->items[child + 1].distance < r->items[child].distance;
        if (r->items[child].distance >= last.distance)
            break;
        r->items[at] = r->items[child];
    }
    r->items[at] = last;
    return first;
}

bool shortlist_offer(struct shortlist *s, double distance, uint64_t id)
{
    DASSERT(s->limit > 0 && s->negated.count <= s->limit);
    if (!shortlist_admits(s, distance))
        return false;
    if (shortlist_is_full(s))
        (void)ranking_pop(&s->negated);
    ranking_push(&s->negated, -distance, id);
    return true;
}

struct ranked *shortlist_finish(struct shortlist *s, size_t *count)
{
    struct ranking *r = &s->negated;

    *count = r->count;
    while (r->count > 0) {
        struct ranked farthest = ranking_pop(r);

        r->items[r->count] = (struct ranked){-farthest.distance, farthest.id};
    }
    return r->items;
}
