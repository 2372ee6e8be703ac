/* Sequence arithmetic. It is unsigned, because the distance between two bounds can exceed
 * INT64_MAX. */
#include "sql/catalog/sequences/sequence_internal.h"

#include "base/assert.h"

static uint64_t steps_to_bound(const struct sequence_desc *q, int64_t from)
{
    bool     rises = q->increment > 0;
    int64_t  low = rises ? from : q->min, high = rises ? q->max : from;
    uint64_t step = rises ? (uint64_t)q->increment : 0 - (uint64_t)q->increment;

    ASSERT(q->increment != 0);
    return low < high ? ((uint64_t)high - (uint64_t)low) / step : 0;
}

uint64_t sequence_advance(const struct sequence_desc *q, struct sequence_position *p,
                          uint64_t steps)
{
    uint64_t steps_left = steps_to_bound(q, p->last);

    steps = MIN(steps, steps_left);
    p->last = (int64_t)((uint64_t)p->last + steps * (uint64_t)q->increment);
    return steps;
}

bool sequence_take(const struct sequence_desc *q, struct sequence_position *p,
                   struct sequence_run *out)
{
    ASSERT(q->cache > 0);
    if (p->is_called && sequence_advance(q, p, 1) == 0) {
        if (!q->cycle)
            return false;
        p->last = q->increment > 0 ? q->min : q->max;
    }
    p->is_called = true;
    out->first = p->last;
    out->count = 1 + sequence_advance(q, p, (uint64_t)q->cache - 1);
    out->last = p->last;
    return true;
}

bool sequence_take_runs(const struct sequence_desc *q, struct sequence_position *p, uint32_t takes,
                        struct sequence_run *out)
{
    struct sequence_run more;

    if (!sequence_take(q, p, out))
        return false;
    for (uint32_t i = 1; i < takes && sequence_take(q, p, &more); i++) {
        out->last = more.last;
        out->count += MIN(more.count, UINT64_MAX - out->count);
    }
    return true;
}

bool sequence_steps_alike(const struct sequence_desc *a, const struct sequence_desc *b)
{
    return a->increment == b->increment && a->min == b->min && a->max == b->max &&
           a->cache == b->cache && a->cycle == b->cycle;
}
