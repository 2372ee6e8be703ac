/* Every node has three parts: the server answers lookups, the reporter sends this node's leases to
 * the servers, and meta_index_find() is the client. */
#include "range/meta_index.h"

#include "base/assert.h"
#include "env/fiber_stop.h"
#include "range/descriptor.h"
#include "range/meta_index.pb-c.h"
#include "range/pb.h"
#include "rpc/distance.h"
#include "rpc/reachability.h"
#include "range/span.h"

enum {
    MS = 1000,
    CALL_US = 400 * MS,
    GATHER_US = 2 * MS,   /* leases that begin together share a report */
    CHECK_US = 5000 * MS, /* a server's restart is noticed within this time */
    SHUN_US = 10000 * MS, /* how long an unresponsive server is skipped */
    CANDIDATES = 16,      /* the nodes that may become servers */
    REPORT_ROUTES = 512,  /* in one call */
    LIST_ROUTES = 1024,   /* in one response */
    RECENT_LEASES = 256,  /* a server that lacks more costs a scan of all leases */
    KEPT_MAX = 4 << 20,   /* routes */
};

/* One of the nodes with the lowest ids. */
struct candidate {
    uint64_t node;
    uint64_t shunned_until_us;
    uint64_t edition; /* of its index, when this node last reported */
    uint64_t told;    /* it has this node's leases up to this mark */
};

struct meta_index {
    struct env               *env;
    struct meta_index_options o;
    struct route_map         *kept;    /* the index, if this node is a server */
    uint64_t                  edition; /* of `kept`; not 0 */
    struct route_map *led; /* this node's leases, marked 1, 2, ... in order of acquisition */
    uint64_t          last_mark;
    struct buf        recent[RECENT_LEASES]; /* the start keys of the last marks, as a ring */
    struct candidate  candidates[CANDIDATES];
    struct fiber     *reporter;
    struct env_cond   changed;
    bool              is_closing;
};

/* ---- messages ---- */

static Linera__Meta__Route *route_pack(struct arena *a, const struct route *r)
{
    Linera__Meta__Route *m = ARENA_NEW(a, Linera__Meta__Route);

    linera__meta__route__init(m);
    m->start = pb_bytes(arena_copy(a, r->start));
    m->end = pb_bytes(arena_copy(a, r->end));
    m->node = r->node;
    m->since = r->since;
    return m;
}

/* False: the route is invalid. */
static bool route_unpack(const Linera__Meta__Route *m, struct route *r)
{
    *r = (struct route){
        .start = pb_slice(m->start), .end = pb_slice(m->end), .node = m->node, .since = m->since};
    return r->node != 0 && MAX(r->start.size, r->end.size) <= RANGE_BOUND_SIZE_MAX &&
           key_is_below(r->start, r->end);
}

/* ---- the server ---- */

static status keep(struct meta_index *x, uint64_t node, const Linera__Meta__Route *m)
{
    struct route r;

    /* This clock has adopted the sender's. A later timestamp would block all other reports. */
    if (!route_unpack(m, &r) || r.node != node || r.since > hlc_last(rpc_clock(x->o.rpc)))
        return status_new(ST_PROTOCOL_VIOLATION, "a route for the meta index is malformed");
    if (route_map_put(x->kept, &r) && route_map_count(x->kept) > KEPT_MAX)
        route_map_evict(x->kept, env_rand64(x->env));
    return STATUS_OK;
}

static status on_request(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *request,
                         struct arena *a, ProtobufCMessage **answer)
{
    struct meta_index           *x = ctx;
    const Linera__Meta__Request *q = (const Linera__Meta__Request *)request;
    Linera__Meta__Answer        *out = ARENA_NEW(a, Linera__Meta__Answer);
    size_t                       wanted = MIN(q->wanted, (uint32_t)LIST_ROUTES);

    for (size_t i = 0; i < q->n_led; i++)
        TRY_RETURN(keep(x, from->node_id, q->led[i]));
    linera__meta__answer__init(out);
    out->edition = x->edition;
    out->routes = ARENA_ARRAY(a, Linera__Meta__Route *, wanted);
    for (const struct route *r = route_map_at(x->kept, pb_slice(q->key));
         r != NULL && out->n_routes < wanted; r = route_map_next(x->kept, r))
        out->routes[out->n_routes++] = route_pack(a, r);
    *answer = &out->base;
    return STATUS_OK;
}

/* ---- choosing the servers ---- */

/* The nodes with the lowest ids, this one included; returns their number. */
static size_t list_lowest(const struct meta_index *x, uint64_t nodes[CANDIDATES + 1])
{
    size_t count = MIN(x->o.nodes(x->o.nodes_ctx, nodes, CANDIDATES), (size_t)CANDIDATES), at = 0;

    while (at < count && nodes[at] < x->o.node_id)
        at++;
    if (at == count || nodes[at] != x->o.node_id) {
        memmove(&nodes[at + 1], &nodes[at], (count++ - at) * sizeof *nodes);
        nodes[at] = x->o.node_id;
    }
    return MIN(count, (size_t)CANDIDATES);
}

/* List the servers as this node sees them, and return their number. A candidate's slot is reused
 * when nodes join or leave, so check its `node` again after a yield. */
static size_t list_servers(struct meta_index *x, struct candidate *out[META_INDEX_SERVERS])
{
    uint64_t nodes[CANDIDATES + 1], now_us = env_mono_us(x->env);
    size_t   count = list_lowest(x, nodes), found = 0;

    if (count <= META_INDEX_SERVERS)
        return 0;
    for (size_t i = 0; i < count && found < META_INDEX_SERVERS; i++) {
        struct candidate *c = &x->candidates[i];

        if (c->node != nodes[i])
            *c = (struct candidate){.node = nodes[i]};
        if (c->shunned_until_us <= now_us)
            out[found++] = c;
    }
    return found;
}

/* NULL: the server did not respond and is skipped for a while, or it is no longer a candidate. */
static const Linera__Meta__Answer *MAY_YIELD call_server(struct meta_index *x, struct candidate *c,
                                                         const Linera__Meta__Request *q,
                                                         struct arena                *a)
{
    uint64_t          node = c->node;
    ProtobufCMessage *answer = NULL;
    status            st =
        rpc_is_suspected(x->o.rpc, node) ||
                (x->o.gets_reports && rpc_is_distant_and_silent(x->o.rpc, node))
                       ? status_new(ST_CONNECTION_REFUSED, "the meta index server is silent")
                       : rpc_call(x->o.rpc, node, RPC_RANGE_INDEX, &q->base, env_deadline(x->env, CALL_US), a,
                                  &linera__meta__answer__descriptor, &answer);

    if (c->node != node) {
        answer = NULL;
    } else if (!st_ok(st) && !env_cancelled(x->env)) {
        c->shunned_until_us = env_deadline(x->env, SHUN_US);
        env_signal(x->env, &x->changed); /* its substitute needs a report */
    }
    st_clear(st);
    return (const Linera__Meta__Answer *)answer;
}

/* ---- the reporter ---- */

void meta_index_lead(struct meta_index *x, slice start, slice end)
{
    if (x == NULL)
        return;
    (void)route_map_put(x->led, &(struct route){.start = start,
                                                .end = end,
                                                .node = x->o.node_id,
                                                .since = hlc_last(rpc_clock(x->o.rpc)),
                                                .mark = ++x->last_mark});
    buf_set(&x->recent[x->last_mark % RECENT_LEASES], start);
    env_signal(x->env, &x->changed);
}

void meta_index_leave(struct meta_index *x, slice start, slice end)
{
    if (x != NULL)
        route_map_clear(x->led, start, end);
}

/* Report the leases that the server does not have yet. Makes at least one call. */
static void MAY_YIELD report_to(struct meta_index *x, struct candidate *c)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(x->env), NULL);
    uint64_t                    told = c->told, mark = x->last_mark;
    size_t                      count = 0, sent = 0;
    Linera__Meta__Route       **unsent = NULL;

    if (mark - told <= RECENT_LEASES) {
        unsent = ARENA_ARRAY(a, Linera__Meta__Route *, mark - told + 1);
        for (uint64_t m = told + 1; m <= mark; m++) {
            const struct route *r = route_map_at(x->led, buf_slice(&x->recent[m % RECENT_LEASES]));

            if (r != NULL && r->mark == m)
                unsent[count++] = route_pack(a, r);
        }
    } else {
        unsent = ARENA_ARRAY(a, Linera__Meta__Route *, route_map_count(x->led));
        for (const struct route *r = route_map_from(x->led, SLICE_EMPTY); r != NULL;
             r = route_map_next(x->led, r)) {
            if (r->mark > told)
                unsent[count++] = route_pack(a, r);
        }
    }
    do {
        Linera__Meta__Request       q = LINERA__META__REQUEST__INIT;
        const Linera__Meta__Answer *answer;

        q.n_led = MIN(count - sent, (size_t)REPORT_ROUTES);
        q.led = q.n_led > 0 ? &unsent[sent] : NULL;
        answer = call_server(x, c, &q, a);
        if (answer == NULL)
            return;
        if (answer->edition != c->edition && (told != 0 || sent != 0))
            mark = 0; /* it has lost the earlier reports */
        c->edition = answer->edition;
        sent += q.n_led;
    } while (sent < count);
    c->told = mark;
}

/* A server that lacks some of this node's leases; NULL: none. */
static struct candidate *stale_server(struct meta_index *x)
{
    struct candidate *servers[META_INDEX_SERVERS], *most = NULL;
    size_t            count = list_servers(x, servers);

    for (size_t i = 0; i < count; i++) {
        if (servers[i]->told != x->last_mark && (most == NULL || servers[i]->told < most->told))
            most = servers[i];
    }
    return most;
}

static void MAY_YIELD check_servers(struct meta_index *x)
{
    struct candidate *servers[META_INDEX_SERVERS];
    size_t            count = route_map_count(x->led) > 0 ? list_servers(x, servers) : 0;

    for (size_t i = 0; i < count && !x->is_closing; i++)
        report_to(x, servers[i]);
}

static void reporter_main(struct env *env, void *arg)
{
    struct meta_index *x = arg;
    uint64_t           check_us = env_deadline(env, 1 + env_rand_below(env, CHECK_US));

    while (!x->is_closing) {
        struct candidate *c = stale_server(x);

        if (env_mono_us(env) >= check_us) {
            check_servers(x);
            check_us = env_deadline(env, CHECK_US);
        } else if (c != NULL) {
            report_to(x, c);
        } else {
            st_clear(env_wait(env, &x->changed, check_us));
            st_clear(env_sleep_us(env, GATHER_US));
        }
    }
}

/* ---- lookups ---- */

static size_t take_routes(const Linera__Meta__Answer *answer, slice key, size_t max,
                          struct route *out)
{
    size_t count = 0;

    while (count < MIN(answer->n_routes, max) && route_unpack(answer->routes[count], &out[count]))
        count++;
    if (count == 0 || slice_cmp(key, out->start) < 0 || !key_is_below(key, out->end))
        return 0;
    return count;
}

static size_t find_routes(struct meta_index *x, slice key, size_t max, struct arena *a,
                          struct route *out)
{
    struct candidate     *servers[META_INDEX_SERVERS];
    size_t                count = x != NULL ? list_servers(x, servers) : 0, found = 0;
    Linera__Meta__Request q = LINERA__META__REQUEST__INIT;

    q.key = pb_bytes(key);
    q.wanted = (uint32_t)max;
    for (size_t i = 0; i < count && found == 0 && !env_cancelled(x->env); i++) {
        /* Nodes begin with different servers, which spreads the load. */
        const Linera__Meta__Answer *answer =
            call_server(x, servers[(x->o.node_id + i) % count], &q, a);

        if (answer != NULL)
            found = take_routes(answer, key, max, out);
    }
    return found;
}

size_t meta_index_find(struct meta_index *x, slice key, struct arena *a,
                       struct route out[META_INDEX_ANSWER_MAX])
{
    return find_routes(x, key, META_INDEX_ANSWER_MAX, a, out);
}

size_t meta_index_list(struct meta_index *x, slice key, size_t max, struct arena *a,
                       struct route **out)
{
    max = MIN(max, (size_t)LIST_ROUTES);
    *out = ARENA_ARRAY(a, struct route, max + 1);
    return find_routes(x, key, max, a, *out);
}

/* ---- lifecycle ---- */

static void meta_index_free(struct meta_index *x)
{
    for (size_t i = 0; i < RECENT_LEASES; i++)
        buf_deinit(&x->recent[i]);
    route_map_free(x->kept);
    route_map_free(x->led);
    env_cond_deinit(&x->changed);
    heap_free(x);
}

status meta_index_open(struct env *env, const struct meta_index_options *options,
                       struct meta_index **out)
{
    struct meta_index *x = heap_must_alloc(env_heap(env), 1, sizeof *x);
    status             st;

    x->env = env;
    x->o = *options;
    x->kept = route_map_new(env_heap(env));
    x->led = route_map_new(env_heap(env));
    for (size_t i = 0; i < RECENT_LEASES; i++)
        buf_init(&x->recent[i], env_heap(env));
    x->edition = env_rand64(env) | 1;
    env_cond_init(&x->changed);
    TRY(st, env_spawn(env, "meta index", reporter_main, x, &x->reporter), fail);
    rpc_on_call(x->o.rpc, RPC_RANGE_INDEX, &linera__meta__request__descriptor, on_request, x);
    *out = x;
    return STATUS_OK;

fail:
    meta_index_free(x);
    return st;
}

void meta_index_close(struct meta_index *x)
{
    if (x == NULL)
        return;
    x->is_closing = true;
    fiber_stop(x->reporter);
    rpc_off(x->o.rpc, RPC_RANGE_INDEX);
    meta_index_free(x);
}
