#include "rpc/distance.h"

#include "rpc/reachability.h"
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
    uint64_t id, farthest_us = 0;
    void    *value;

    for (size_t at = 0; umap_next(&r->nodes, &at, &id, &value);) {
        const struct node *n = value;

        if (n->incarnation != UINT64_MAX)
            farthest_us = MAX(farthest_us, distance_of(n->trips.least_us));
    }
    r->farthest_us = farthest_us;
}

/* TCP retransmits after 200 ms at the earliest. Pings that were in flight together count once, so
 * one stall is not taken for many losses. */
static void note_lateness(struct round_trips *t, uint64_t sent_us, uint64_t now_us)
{
    enum { LATE_US = 150 * 1000 };

    if (sent_us >= t->answered_us) {
        t->late = t->late << 1 | (now_us - sent_us > t->least_us + LATE_US);
        t->late_count++;
    }
    t->answered_us = now_us;
}

static uint32_t late_percent(const struct round_trips *t)
{
    return (uint32_t)(100 * (uint64_t)__builtin_popcountll(t->late) /
                      MIN(MAX(t->late_count, (uint64_t)32), (uint64_t)64));
}

void distance_note(struct node *n, uint64_t sent_us, uint64_t now_us)
{
    struct round_trips *t = &n->trips;
    uint64_t            us = MAX(now_us - sent_us, (uint64_t)1), before_us = t->least_us;

    /* Pings that were in flight together saw the same delay, and count once. */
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
    note_lateness(t, sent_us, now_us);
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

uint64_t rpc_longest_round_trip_us(const struct rpc *r)
{
    uint64_t id, longest_us = 0;
    void    *value;

    for (size_t at = 0; r != NULL && umap_next(&r->nodes, &at, &id, &value);)
        if (rpc_round_trip_us(r, id) > longest_us && rpc_is_connected(r, id))
            longest_us = rpc_round_trip_us(r, id);
    return longest_us;
}

bool rpc_is_distant_and_silent(const struct rpc *r, uint64_t node_id)
{
    enum { SILENCE_US = 600 * 1000, LOST_ROUND_TRIPS = 3 };
    uint64_t us = rpc_distance_us(r, node_id);

    if (us > 0 && r->lacks_reports)
        return rpc_is_suspected(r, node_id);
    return us > 0 && node_silence_us(node_of(r, node_id)) > SILENCE_US + LOST_ROUND_TRIPS * us;
}

struct rpc_round_trip rpc_best_links(const struct rpc *r)
{
    struct rpc_round_trip best = {.us = UINT64_MAX, .late_percent = UINT32_MAX};
    const char           *region = rpc_region(r, r->self.node_id);
    uint64_t              id;
    void                 *value;

    for (size_t at = 0; umap_next(&r->nodes, &at, &id, &value);) {
        const struct round_trips *t = &((const struct node *)value)->trips;

        if (id == r->self.node_id || t->count == 0 || !rpc_is_connected(r, id))
            continue;
        best.late_percent = MIN(best.late_percent, late_percent(t));
        if (strcmp(region, rpc_region(r, id)) == 0)
            best.us = MIN(best.us, t->least_us);
    }
    best.us = best.us != UINT64_MAX ? best.us : 0;
    best.late_percent = best.late_percent != UINT32_MAX ? best.late_percent : 0;
    return best;
}

/* ---- what other nodes have measured ---- */

status distance_serve(void *rpc, const struct rpc_peer *from, const ProtobufCMessage *request,
                      struct arena *arena, ProtobufCMessage **answer)
{
    const struct rpc *r = rpc;
    Rpc__RoundTrips  *m = ARENA_NEW(arena, Rpc__RoundTrips);
    uint64_t          id;
    void             *value;

    (void)from, (void)request;
    rpc__round_trips__init(m);
    m->nodes = ARENA_ARRAY(arena, uint64_t, umap_count(&r->nodes) + 1);
    m->us = ARENA_ARRAY(arena, uint64_t, umap_count(&r->nodes) + 1);
    m->late_percents = ARENA_ARRAY(arena, uint32_t, umap_count(&r->nodes) + 1);
    for (size_t at = 0; umap_next(&r->nodes, &at, &id, &value);) {
        m->nodes[m->n_nodes] = id;
        m->late_percents[m->n_nodes] = late_percent(&((const struct node *)value)->trips);
        m->us[m->n_nodes] = rpc_round_trip_us(r, id);
        m->n_nodes += m->us[m->n_nodes] > 0;
    }
    m->n_us = m->n_late_percents = m->n_nodes;
    *answer = &m->base;
    return STATUS_OK;
}

status rpc_ask_round_trips(struct rpc *r, uint64_t node_id, uint64_t deadline_us, struct arena *a,
                           struct rpc_round_trip **out, size_t *count)
{
    Rpc__RoundTrips        request = RPC__ROUND_TRIPS__INIT;
    ProtobufCMessage      *answer;
    const Rpc__RoundTrips *m;

    *count = 0;
    if (node_id == r->self.node_id)
        TRY_RETURN(distance_serve(r, NULL, NULL, a, &answer));
    else
        TRY_RETURN(rpc_call(r, node_id, RPC_ROUND_TRIPS, &request.base, deadline_us, a,
                            &rpc__round_trips__descriptor, &answer));
    m = (const Rpc__RoundTrips *)answer;
    *count = MIN(m->n_nodes, m->n_us);
    *out = ARENA_ARRAY(a, struct rpc_round_trip, *count + 1);
    for (size_t i = 0; i < *count; i++)
        (*out)[i] = (struct rpc_round_trip){m->nodes[i], m->us[i],
                                            i < m->n_late_percents ? m->late_percents[i] : 0};
    return STATUS_OK;
}

/* ---- regions ---- */

slice locality_region(const char *locality)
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
    slice  region = locality_region(locality != NULL ? locality : "");
    char **name;

    if (r == NULL || slice_eq(region, slice_cstr(rpc_region(r, node_id))))
        return;
    name = node_id == r->self.node_id ? &r->region : &node_get_or_add(r, node_id)->region;
    if (node_id != r->self.node_id) /* it has moved, or simulated distances did not apply yet */
        node_get_or_add(r, node_id)->trips.count = 0;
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
