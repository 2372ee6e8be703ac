#include "kv/store/unwritten.h"

#include "base/sort.h"

struct collection {
    struct arena             *arena;
    struct unwritten_version *versions;
    size_t                    count, capacity;
    bool                      reverse;
};

/* Does not yield: the latches are being walked. */
static void add(void *ctx, const struct latch_point *p)
{
    struct collection *c = ctx;
    slice              value = slice_make(arena_cstr(c->arena, p->value), p->value.size);
    struct kv_row row = {.key = arena_copy(c->arena, p->key), .value = value, .ts = p->latch->ts};

    ARENA_GROW(c->arena, c->versions, c->count, c->capacity);
    c->versions[c->count++] = (struct unwritten_version){row, p->is_tombstone};
}

/* In the order of the scan; of one key the newest first. */
static int compare(const void *a, const void *b, void *ctx)
{
    const struct collection *c = ctx;
    const struct kv_row     *x = &((const struct unwritten_version *)a)->row;
    const struct kv_row     *y = &((const struct unwritten_version *)b)->row;
    int order = c->reverse ? slice_cmp(y->key, x->key) : slice_cmp(x->key, y->key);

    return order != 0 ? order : (x->ts < y->ts) - (x->ts > y->ts);
}

struct unwritten unwritten_collect(const struct latches *l, const struct kv_scan *scan, hlc_ts ts)
{
    struct collection c = {.arena = scan->arena, .reverse = scan->reverse};
    size_t            kept = 0;

    latches_values_in(l, scan->start, scan->end, ts, add, &c);
    if (c.count > 1)
        sort_stable(arena_heap(c.arena), c.versions, c.count, sizeof *c.versions, compare, &c);
    for (size_t i = 0; i < c.count; i++) {
        if (kept == 0 || !slice_eq(c.versions[kept - 1].row.key, c.versions[i].row.key))
            c.versions[kept++] = c.versions[i];
    }
    return (struct unwritten){c.versions, kept, c.reverse};
}
