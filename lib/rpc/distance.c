#include "rpc/distance.h"

#include "rpc/rpc_internal.h"

static const struct node *node_of(const struct rpc *r, uint64_t node_id)
{
    return r != NULL && node_id != r->self.node_id ? umap_get(&r->nodes, node_id) : NULL;
}

/* ---- times ---- */

uint64_t distance_of(uint64_t round_trip_us)
{
    return round_trip_us < RPC_NEAR_US ? 0 : MIN(round_trip_us, (uint64_t)RPC_DISTANCE_MAX_US);
}

void distance_review(struct rpc *r)
{
    uint64_t id;
    void    *value;

    r->farthest_us = 0;
    for (size_t at = 0; umap_next(&r->nodes, &at, &id, &value);) {
        const struct node *n = value;

        if (n->incarnation != UINT64_MAX)
            r->farthest_us = MAX(r->farthest_us, distance_of(n->trips.least_us));
    }
}

void distance_note(struct node *n, uint64_t sent_us, uint64_t now_us)
{
    struct round_trips *t = &n->trips;
    uint64_t            us = MAX(now_us - sent_us, (uint64_t)1), before_us = t->least_us;

    /* Pings that were under way together have met the same delay, and count once. */
    if (t->count == 0 || (sent_us >= t->taken_us && sent_us - t->sent_us >= RPC_PING_US * 3 / 4)) {
        t->us[t->count++ % ARRAY_LEN(t->us)] = us;
        t->sent_us = sent_us;
        t->taken_us = now_us;
    } else {
        uint64_t *newest = &t->us[(t->count - 1) % ARRAY_LEN(t->us)];

        *newest = MIN(*newest, us);
    }
    n->heard_us = now_us;
    t->least_us = us;
    for (size_t i = 0; i < MIN(t->count, ARRAY_LEN(t->us)); i++)
        t->least_us = MIN(t->least_us, t->us[i]);
    if (distance_of(t->least_us) != distance_of(before_us))
        distance_review(n->rpc);
}

uint64_t rpc_round_trip_us(const struct rpc *r, uint64_t node_id)
{
    const struct node *n = node_of(r, node_id);

    return n != NULL ? n->trips.least_us : 0;
}

uint64_t rpc_distance_us(const struct rpc *r, uint64_t node_id)
{
    return rpc_farthest_us(r) == 0 ? 0 : distance_of(rpc_round_trip_us(r, node_id));
}

uint64_t rpc_farthest_us(const struct rpc *r)
{
    return r != NULL ? r->farthest_us : 0;
}

bool rpc_is_far_and_silent(const struct rpc *r, uint64_t node_id)
{
    enum { SILENCE_US = 600 * 1000, LOST_TRIPS = 3 };
    uint64_t us = rpc_distance_us(r, node_id);

    return us > 0 &&
           env_mono_us(r->env) - node_of(r, node_id)->heard_us > SILENCE_US + LOST_TRIPS * us;
}

/* ---- regions ---- */

static slice region_of(const char *locality)
{
    static const char key[] = "region=";
    const char       *tier = locality, *value;

    while (tier != NULL && strncmp(tier, key, sizeof key - 1) != 0) {
        tier = strchr(tier, ',');
        tier = tier != NULL ? tier + 1 : NULL;
    }
    tier = tier != NULL ? tier : locality;
    value = tier + strcspn(tier, "=,");
    value = *value == '=' ? value + 1 : tier;
    return slice_make(value, strcspn(value, ","));
}

void rpc_set_locality(struct rpc *r, uint64_t node_id, const char *locality)
{
    slice  region = region_of(locality != NULL ? locality : "");
    char **name;

    if (r == NULL || slice_eq(region, slice_cstr(rpc_region(r, node_id))))
        return;
    name = node_id == r->self.node_id ? &r->region : &node_get_or_add(r, node_id)->region;
    heap_free(*name);
    *name = heap_must_alloc(env_heap(r->env), 1, region.size + 1);
    memcpy(*name, region.data, region.size);
}

const char *rpc_region(const struct rpc *r, uint64_t node_id)
{
    const struct node *n = node_of(r, node_id);
    const char        *name = n != NULL ? n->region : NULL;

    if (r != NULL && node_id == r->self.node_id)
        name = r->region;
    return name != NULL ? name : "";
}

bool rpc_share_region(const struct rpc *r, uint64_t a, uint64_t b)
{
    const char *name = rpc_region(r, a);

    return name[0] != '\0' && strcmp(name, rpc_region(r, b)) == 0;
}

bool rpc_is_in_other_region(const struct rpc *r, uint64_t node_id)
{
    if (r == NULL || rpc_region(r, r->self.node_id)[0] == '\0' || rpc_region(r, node_id)[0] == '\0')
        return rpc_distance_us(r, node_id) > 0;
    return !rpc_share_region(r, r->self.node_id, node_id);
}
