/* A route comes from the meta index or from the leaseholder. A failed route stays in the cache with
 * a flag. The meta index may still have it, so only a response of the leaseholder replaces it. */
#include "kv/gateway/kv_route.h"

#include "kv/forwarding.h"
#include "rpc/distance.h"
#include "rpc/reachability.h"

enum {
    CALL_US = 400 * 1000,
    CACHED_MAX = 1 << 16,            /* routes */
    POLLED_MAX = 8,                  /* nodes queried in one search without the index */
    RANGES_MAX = 64,                 /* examined for the leader of a prefix */
    NEARER_US = 1000,                /* a smaller difference in round-trip time is noise */
    FOLLOWERS_US = 10 * 1000 * 1000, /* refresh interval of a cross-region route in use */
    NODE_BITS = 63 / ROUTE_FOLLOWERS_MAX,
};

/* The values of route.mark. Higher values are NEAREST plus the ids of the nearest followers,
 * NODE_BITS each. */
enum { FROM_INDEX, HAS_FAILED, NEAREST };

static struct route *cached_at(const struct kv *kv, slice key)
{
    return kv->route_cache != NULL ? route_map_at(kv->route_cache, key) : NULL;
}

const struct route *route_at(const struct kv *kv, slice key)
{
    const struct route *r = cached_at(kv, key);

    return r != NULL && r->mark != HAS_FAILED ? r : NULL;
}

void route_forget(struct kv *kv, slice key)
{
    struct route *r = cached_at(kv, key);

    if (r != NULL)
        r->mark = HAS_FAILED;
}

void routes_free(struct kv *kv)
{
    route_map_free(kv->route_cache);
    kv->route_cache = NULL;
}

static void remember(struct kv *kv, uint64_t node, slice start, slice end, uint64_t mark)
{
    if (!key_is_below(start, end))
        return;
    if (kv->route_cache == NULL)
        kv->route_cache = route_map_new(env_heap(kv->env));
    if (route_map_count(kv->route_cache) >= CACHED_MAX)
        route_map_evict(kv->route_cache, env_rand64(kv->env));
    (void)route_map_put(kv->route_cache, &(struct route){.start = start,
                                                         .end = end,
                                                         .node = node,
                                                         .since = hlc_last(kv->options.clock),
                                                         .mark = mark});
}

/* UINT64_MAX: unknown, or the node does not respond. */
static uint64_t round_trip_us(struct kv *kv, uint64_t node)
{
    uint64_t us = rpc_round_trip_us(kv->options.rpc, node);

    return us > 0 && local_hears_reports(kv->store, node) && kv_health(kv, node) != PEER_SILENT
               ? us
               : UINT64_MAX;
}

/* Insert the node into a list ordered by round-trip time. A full list drops its farthest node. */
static size_t rank(struct kv *kv, uint64_t nodes[ROUTE_FOLLOWERS_MAX], size_t count, uint64_t node)
{
    size_t at = count;

    for (; at > 0 && round_trip_us(kv, node) < round_trip_us(kv, nodes[at - 1]); at--) {
        if (at < ROUTE_FOLLOWERS_MAX)
            nodes[at] = nodes[at - 1];
    }
    if (at < ROUTE_FOLLOWERS_MAX)
        nodes[at] = node;
    return MIN(count + 1, (size_t)ROUTE_FOLLOWERS_MAX);
}

static uint64_t mark_of(struct kv *kv, uint64_t leaseholder, const Kv__Place *place)
{
    uint64_t nodes[ROUTE_FOLLOWERS_MAX], packed = 0;
    size_t   count = 0;

    for (size_t i = 0; i < place->n_replicas; i++) {
        uint64_t node = place->replicas[i];

        if (node != leaseholder && node != kv->options.node_id && node >> NODE_BITS == 0)
            count = rank(kv, nodes, count, node);
    }
    for (size_t i = 0; i < count; i++)
        packed = packed << NODE_BITS | nodes[i];
    return NEAREST + packed;
}

/* The leaseholder never refuses, so a follower must be clearly nearer. */
static size_t nearer_followers(struct kv *kv, const struct route *r,
                               uint64_t out[ROUTE_FOLLOWERS_MAX])
{
    uint64_t limit_us = round_trip_us(kv, r->node);
    size_t   count = 0;

    limit_us -= MIN(limit_us, limit_us / 4 + NEARER_US);
    for (uint64_t packed = r->mark - NEAREST; packed != 0; packed >>= NODE_BITS) {
        uint64_t node = packed & ((1 << NODE_BITS) - 1);

        if (round_trip_us(kv, node) < limit_us)
            count = rank(kv, out, count, node);
    }
    return count;
}

uint64_t route_ask(struct kv *kv, slice key, uint64_t node)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    Kv__Lookup                  q;
    ProtobufCMessage           *answer = NULL;
    const Kv__Place            *place;
    status                      st;

    if (rpc_is_distant_and_silent(kv->options.rpc, node) || rpc_is_suspected(kv->options.rpc, node))
        return 0;
    kv__lookup__init(&q);
    q.key = pb_bytes(key);
    st = rpc_call(kv->options.rpc, node, RPC_RANGE_LOOKUP, &q.base, env_deadline(kv->env, CALL_US),
                  a, &kv__place__descriptor, &answer);
    if (!st_ok(st)) {
        st_clear(st);
        return 0;
    }
    place = (const Kv__Place *)answer;
    if (place->has_range && place->range != NULL)
        remember(kv, node, pb_slice(place->range->start), pb_slice(place->range->end),
                 mark_of(kv, node, place));
    return place->node;
}

/* Ask `node`, and the nodes that it names, until one holds the lease. */
static uint64_t MAY_YIELD follow(struct kv *kv, slice key, uint64_t node)
{
    for (int hops = 0; hops < HOPS_MAX && node != 0 && node != kv->options.node_id; hops++) {
        uint64_t next = route_ask(kv, key, node);

        if (next == node)
            return node;
        node = next;
    }
    return 0;
}

/* Poll a few nodes from a random position on, so that the next search tries others. */
static uint64_t MAY_YIELD poll_nodes(struct kv *kv, slice key, struct arena *a)
{
    uint64_t *nodes = ARENA_ARRAY(a, uint64_t, KV_NODES_MAX), found = 0;
    size_t    count = kv_nodes(kv, nodes, KV_NODES_MAX);
    size_t    first = count > 0 ? env_rand_below(kv->env, count) : 0;

    for (size_t i = 0; i < MIN(count, (size_t)POLLED_MAX) && found == 0; i++)
        found = follow(kv, key, nodes[(first + i) % count]);
    return found;
}

/* Whether the cache has nothing for the keys of `r`. */
static bool is_uncached(const struct kv *kv, const struct route *r)
{
    const struct route *known =
        kv->route_cache != NULL ? route_map_from(kv->route_cache, r->start) : NULL;

    return known == NULL || !key_is_below(known->start, r->end);
}

uint64_t route_look_up(struct kv *kv, slice key)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    struct route                found[META_INDEX_ANSWER_MAX];
    size_t                      count = meta_index_find(local_meta_index(kv->store), key, a, found);
    const struct route         *r;
    uint64_t                    node;

    for (size_t i = 0; i < count; i++) {
        if (found[i].node != kv->options.node_id && is_uncached(kv, &found[i]))
            remember(kv, found[i].node, found[i].start, found[i].end, FROM_INDEX);
    }
    r = route_at(kv, key);
    if (r != NULL)
        return r->node;
    node = count > 0 ? follow(kv, key, found[0].node) : 0;
    return node != 0 ? node : poll_nodes(kv, key, a);
}

struct renewal {
    struct kv *kv;
    uint64_t   node;
    size_t     size;
    char       key[];
};

static void renew_main(struct env *env, void *arg)
{
    struct renewal *n = arg;
    struct kv      *kv = n->kv;

    (void)env;
    (void)follow(kv, slice_make(n->key, n->size), n->node);
    heap_free(n);
    background_end(&kv->background);
}

/* A gateway is not notified when a nearer replica is added, so it refreshes routes. The read does
 * not wait for the response. */
static void renew_if_old(struct kv *kv, slice key)
{
    struct route   *r = cached_at(kv, key);
    hlc_ts          now = hlc_last(kv->options.clock);
    struct renewal *n;

    if (r == NULL || rpc_distance_us(kv->options.rpc, r->node) == 0 || kv->background.is_stopping ||
        hlc_wall_us(now) < hlc_wall_us(r->since) + FOLLOWERS_US)
        return;
    r->since = now;
    n = heap_must_alloc(env_heap(kv->env), 1, sizeof *n + key.size);
    *n = (struct renewal){kv, r->node, key.size};
    memcpy(n->key, key.data, key.size);
    if (!background_start(&kv->background, "renew a route", renew_main, n))
        heap_free(n);
}

size_t route_to_followers(struct kv *kv, slice key, hlc_ts ts, uint64_t out[ROUTE_FOLLOWERS_MAX])
{
    struct range_lease  lease;
    const struct route *r;
    uint64_t            node;

    if (kv_is_alone(kv) || kv->switches.no_closed_timestamps ||
        hlc_wall_us(ts) + kv->options.closed_lag_us > hlc_wall_us(hlc_peek(kv->options.clock)) ||
        local_find(kv->store, key, &lease, &node) != RANGE_UNKNOWN)
        return 0;
    if (route_at(kv, key) == NULL)
        (void)route_look_up(kv, key);
    r = route_at(kv, key);
    node = r != NULL && r->mark == FROM_INDEX ? r->node : 0;
    if (node != 0 && route_ask(kv, key, node) != node)
        route_forget(kv, key);
    renew_if_old(kv, key);
    r = route_at(kv, key);
    return r != NULL && r->mark > NEAREST ? nearer_followers(kv, r, out) : 0;
}

uint64_t route_to_follower(struct kv *kv, slice key, hlc_ts ts)
{
    uint64_t nodes[ROUTE_FOLLOWERS_MAX];

    return route_to_followers(kv, key, ts, nodes) > 0 ? nodes[0] : 0;
}

/* The route of a key that another live node leads; NULL: there is none now. Always queries that
 * node, because a cached route survives a split of its range. */
static const struct route *MAY_YIELD foreign_route(struct kv *kv, slice key)
{
    uint64_t node = attempt_guess(kv, key, &(struct attempts){0});

    if (node == 0 || kv_health(kv, node) == PEER_SILENT)
        return NULL;
    return route_ask(kv, key, node) == node ? route_at(kv, key) : NULL;
}

uint64_t kv_leader_of_prefix(struct kv *kv, slice prefix)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    slice                       key = prefix;
    uint64_t                    leader = 0;

    for (int i = 0; i < RANGES_MAX; i++) {
        const struct route *r = foreign_route(kv, key);

        if (r == NULL || (leader != 0 && r->node != leader))
            return 0;
        leader = r->node;
        if (!slice_starts_with(r->end, prefix))
            return leader;
        key = arena_copy(a, r->end);
    }
    return 0;
}
