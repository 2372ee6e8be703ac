#include "control/monitor/trends.h"

#include "base/hmap.h"

enum { PERIOD_US = 20 * 1000 * 1000, FORGET_US = 30 * 60 * 1000 * 1000, TRENDS_MAX = 4096 };

struct reading {
    uint64_t at_us; /* 0: none */
    double   used;
};

/* Readings are at least a period apart. The newest comes first. */
struct trend {
    struct reading readings[3];
    char           key[];
};

struct trends {
    struct heap *heap;
    struct hmap  by_key;
};

struct trends *trends_new(struct heap *heap)
{
    struct trends *t = heap_must_alloc(heap, 1, sizeof *t);

    t->heap = heap;
    hmap_init(&t->by_key, heap);
    return t;
}

static void forget_all(struct trends *t)
{
    slice key;
    void *trend;

    for (size_t at = 0; hmap_next(&t->by_key, &at, &key, &trend);)
        heap_free(trend);
    hmap_deinit(&t->by_key);
    hmap_init(&t->by_key, t->heap);
}

void trends_free(struct trends *t)
{
    forget_all(t);
    heap_free(t);
}

static double rate_between(struct reading from, struct reading to)
{
    return (to.used - from.used) * 1e6 / (double)(to.at_us - from.at_us);
}

double trends_note(struct trends *t, slice key, double used, uint64_t now_us)
{
    struct trend   *x = hmap_get(&t->by_key, key);
    struct reading *r, now = {now_us, used};

    if (x == NULL) {
        if (hmap_count(&t->by_key) == TRENDS_MAX) /* most of them are of dropped objects */
            forget_all(t);
        x = heap_must_alloc(t->heap, 1, sizeof *x + key.size);
        hmap_put(&t->by_key, slice_make(memcpy(x->key, key.data, key.size), key.size), x);
    }
    r = x->readings;
    if (r[0].at_us == 0 || now_us - r[0].at_us >= PERIOD_US) {
        memmove(r + 1, r, sizeof x->readings - sizeof *r);
        r[0] = now;
    }
    if (r[2].at_us == 0 || now_us - r[2].at_us > FORGET_US)
        return 0;
    return MAX(MIN(rate_between(r[2], r[1]), rate_between(r[1], now)), 0.0);
}
