#include "cluster/placement/hot_ranges.h"

#include "base/sort.h"
#include "cluster/placement/placement_internal.h"
#include "range/keys.h"

enum { PICKS_MAX = 1024 }; /* finds every key that has a thousandth of the node's work */

/* Keep the key if it is among the range's busiest so far. */
static void consider_key(const struct placement *p, struct arena *a, struct hot_range *r,
                         const struct load_key *key)
{
    slice          bytes = load_key_slice(key);
    struct hot_key x = {.key = *key};
    size_t         at = r->key_count;

    if (bytes.size == 0 || bytes.data[0] != KEY_SPACE_TABLE)
        return;
    load_sum(p->load, &(struct range_desc){.start = bytes, .end = key_next(a, bytes)}, &x.sum);
    for (; at > 0 && r->keys[at - 1].sum.cpu_us < x.sum.cpu_us; at--) {
        if (at < HOT_KEYS_MAX)
            r->keys[at] = r->keys[at - 1];
    }
    if (at < HOT_KEYS_MAX)
        r->keys[at] = x;
    r->key_count = MIN(r->key_count + 1, (size_t)HOT_KEYS_MAX);
}

static int compare_ranges(const void *a, const void *b, void *ctx)
{
    const struct hot_range *x = a, *y = b;

    (void)ctx;
    return (x->sum.cpu_us < y->sum.cpu_us) - (x->sum.cpu_us > y->sum.cpu_us);
}

struct hot_range *placement_hot_ranges(const struct placement *p, struct arena *a, size_t *count)
{
    struct load_sample *picks = ARENA_ARRAY(a, struct load_sample, PICKS_MAX);
    size_t            picked = load_pick(p->load, &(struct range_desc){0}, true, picks, PICKS_MAX);
    struct hot_range *ranges = ARENA_ARRAY(a, struct hot_range, picked + 1);

    *count = 0;
    for (size_t i = 0; i < picked; i++) { /* in order of key */
        slice             key = load_key_slice(&picks[i].key);
        struct hot_range *r = ranges;
        struct range_info info;

        if ((i > 0 && slice_eq(key, load_key_slice(&picks[i - 1].key))) ||
            !store_range_of(p->o.store, key, &info))
            continue;
        while (r < ranges + *count && r->id != info.desc->id)
            r++;
        if (r == ranges + *count) {
            r->id = info.desc->id;
            load_sum(p->load, info.desc, &ranges[(*count)++].sum);
        }
        consider_key(p, a, r, &picks[i].key);
    }
    sort_stable(arena_heap(a), ranges, *count, sizeof *ranges, compare_ranges, NULL);
    return ranges;
}
