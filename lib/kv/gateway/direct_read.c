#include "kv/gateway/direct_read.h"

#include "kv/batch_codec.h"
#include "kv/gateway/dispatch.h"
#include "kv/gateway/kv_route.h"
#include "kv/knobs.h"
#include "kv/util/fan_out.h"
#include "kv/util/hash.h"
#include "range/keys.h"
#include "rpc/distance.h"
#include "rpc/version.h"
#include "rpc/worker.h"

enum {
    /* The store thread checks as often whether the lease has moved, so a failover is no slower. */
    CALL_US = RPC_POLL_US,
    ROUTE_US = 2 * 1000 * 1000,
    ROUTES_MAX = 4096,
    TARGETS_MAX = 8, /* nodes of one batch */
    TALLIES = 128,
    TALLY_READS = 256, /* more than arrive while an expired worker lease is renewed */
    PAUSE_US = 2 * 1000 * 1000,
};

/* The recent direct point reads, or scans, of the indexes with one hash. */
struct tally {
    unsigned reads, relayed;
    uint64_t pause_until_us;
};

struct direct_reader {
    struct rpc_worker *rpc;
    struct route_map  *routes; /* a route's mark is the env_mono_us() at which it expires */
    struct tally       tallies[TALLIES];
};

/* As struct kv_participant. */
struct visit {
    struct visit *next;
    uint64_t      node, requests, reads;
    uint32_t      snapshot;
    hlc_ts        observed;
    slice         key; /* stored after the struct */
};

/* NULL: the worker has no fast path, or the node no peers. */
static struct direct_reader *own_reader(const struct kv *kv)
{
    return kv->direct_readers[worker_number(running_worker)];
}

/* ---- routes ---- */

/* 0: unknown, or this node. *bounds is borrowed. */
static uint64_t leaseholder_of(struct kv *kv, slice key, struct kv_span *bounds)
{
    struct range_replica copy;
    const struct route  *r;

    if (local_copy(kv->store, key, &copy)) {
        *bounds = (struct kv_span){copy.start, copy.end};
        return copy.leader_node != kv->options.node_id ? copy.leader_node : 0;
    }
    if ((r = route_at(kv, key)) == NULL)
        return 0;
    *bounds = (struct kv_span){r->start, r->end};
    return r->node != kv->options.node_id ? r->node : 0;
}

/* The route covers the key's index within its range. */
static struct route *route_new(const struct kv *kv, slice key, struct kv_span bounds)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    slice                       start = key_max(key_group(key), bounds.start);
    slice                       end = key_prefix_end(a, key_group(key));
    struct kv_span              span;
    struct route               *r;

    if (span_ends_before(bounds.end, end))
        end = bounds.end;
    r = heap_must_alloc(env_heap(kv->env), 1, sizeof *r + start.size + end.size);
    span = kv_span_copy_to((char *)(r + 1), start, end);
    *r = (struct route){.start = span.start, .end = span.end};
    return r;
}

struct route *direct_route_for(struct kv *kv, slice key)
{
    struct kv_span bounds;
    struct route  *r;
    slice          columns = key;
    uint64_t       storage_id, index_id, node, now_us, until_us;

    if (kv->switches.no_worker_reads || !rpc_has_version(kv->options.rpc, RPC_VERSION_6) ||
        !key_take_index(&columns, &storage_id, &index_id) ||
        (node = leaseholder_of(kv, key, &bounds)) == 0)
        return NULL;
    now_us = env_mono_us(kv->env);
    until_us = now_us + ROUTE_US;
    if (!kv->switches.no_read_leases) {
        uint64_t unleased_us = read_lease_backoff_us(kv, key);
        uint64_t uncached_us = row_cache_backoff_us(kv, storage_id, index_id);

        until_us = MIN(until_us, MIN(unleased_us, uncached_us));
    }
    if (until_us <= now_us && KNOB_CHANCE(DIRECT_ROUTE_CHANCE))
        until_us = now_us + 2 * CALL_US;
    if (until_us <= now_us || rpc_distance_us(kv->options.rpc, node) > 0 ||
        rpc_is_in_other_region(kv->options.rpc, node))
        return NULL;
    r = route_new(kv, key, bounds);
    r->node = node;
    r->mark = until_us;
    return r;
}

/* Borrowed until the caller yields. NULL: there is none. */
static struct route *live_route(const struct kv *kv, slice key)
{
    struct route *r = own_reader(kv) != NULL ? route_map_at(own_reader(kv)->routes, key) : NULL;

    return r != NULL && env_mono_us(running_worker) < r->mark ? r : NULL;
}

static void expire_route(const struct kv *kv, slice key)
{
    struct route *r = live_route(kv, key);

    if (r != NULL)
        r->mark = 0;
}

bool direct_lacks_route(const struct kv *kv, slice key)
{
    return own_reader(kv) != NULL && live_route(kv, key) == NULL;
}

slice direct_unrouted_key(const struct kv *kv, struct kv_item *const *items, size_t count)
{
    for (size_t i = 0; own_reader(kv) != NULL && i < count && items[i]->kind != KV_ITEM_LOCK; i++) {
        if (live_route(kv, items[i]->key) == NULL)
            return items[i]->key;
    }
    return SLICE_EMPTY;
}

void direct_add_route(struct kv *kv, struct route *r)
{
    struct route_map *routes = own_reader(kv)->routes;

    if (route_map_count(routes) >= ROUTES_MAX)
        route_map_evict(routes, env_rand64(running_worker));
    (void)route_map_put(routes, r);
    heap_free(r);
}

/* ---- visits ---- */

/* Invariant 1. NULL: the current snapshot has observed no clock. */
static const struct fast_observations *observations_of(const struct kv *kv, const struct kv_txn *t)
{
    const struct kv_proxy *p = t->dispatch.proxy;

    if (p != NULL && PLANTED((kv->fast_bugs & FAST_BUG_OLD_OBSERVED) != 0))
        return &p->observed;
    return p != NULL && p->snapshot == t->snapshot ? &p->observed : NULL;
}

static hlc_ts observed_at(const struct fast_observations *o, uint64_t node)
{
    for (size_t i = 0; o != NULL && i < o->count; i++) {
        if (o->all[i].node == node)
            return o->all[i].ts;
    }
    return 0;
}

static struct visit *visit_of(struct kv_proxy *p, uint64_t node, slice key)
{
    struct visit **at = &p->visits;

    while (*at != NULL && (*at)->node != node)
        at = &(*at)->next;
    if (*at == NULL) {
        *at = heap_must_alloc(env_heap(running_worker), 1, sizeof **at + key.size);
        (*at)->node = node;
        (*at)->key = kv_span_copy_to((char *)(*at + 1), key, SLICE_EMPTY).start;
    }
    return *at;
}

static void note_observed(struct kv_proxy *p, struct visit *v, uint32_t snapshot, hlc_ts observed)
{
    struct fast_observations *o = &p->observed;

    if (p->snapshot != snapshot)
        o->count = 0;
    p->snapshot = snapshot;
    if (observed_at(o, v->node) != 0)
        return;
    v->snapshot = snapshot;
    v->observed = observed;
    if (o->count < ARRAY_LEN(o->all)) {
        o->all[o->count].node = v->node;
        o->all[o->count++].ts = observed;
    }
}

/* Until the next call, the busiest node is an estimate: the worker lacks the others' counts. */
static void count_request(struct kv_traffic *traffic, struct visit *v, bool is_single)
{
    v->requests++;
    v->reads += is_single;
    traffic->requests++;
    traffic->reads += is_single;
    if (v->node == traffic->busiest_node) {
        traffic->busiest_requests++;
    } else if (v->requests > traffic->busiest_requests) {
        traffic->busiest_node = v->node;
        traffic->busiest_requests = v->requests;
    }
}

void visits_apply(struct kv *kv, struct kv_txn *t, struct visit *visits)
{
    for (const struct visit *v = visits; v != NULL; v = v->next) {
        struct kv_participant *c = participant_add(kv, t, v->node, v->key);

        c->requests += v->requests;
        t->reads += v->reads;
        if (v->observed != 0 && v->snapshot == t->snapshot)
            kv_note_observed(kv, t, v->node, v->key, v->observed);
    }
    visits_free(visits);
}

void visits_free(struct visit *visits)
{
    for (struct visit *next; visits != NULL; visits = next) {
        next = visits->next;
        heap_free(visits);
    }
}

/* ---- reads that the other worker cannot serve ---- */

static struct tally *tally_of(const struct kv *kv, slice key, bool is_scan)
{
    return &own_reader(kv)->tallies[(2 * key_hash(key_group(key)) + is_scan) % TALLIES];
}

/* A read that is relayed to the other store thread costs more than one that is sent there. That is
 * the case for nearly all scans of an index that is being written. */
static void tally_add(struct tally *y, bool is_relayed)
{
    y->relayed += is_relayed;
    if (++y->reads < TALLY_READS)
        return;
    if (2 * y->relayed > y->reads)
        y->pause_until_us = env_deadline(running_worker, PAUSE_US);
    y->reads = y->relayed = 0;
}

/* ---- single reads ---- */

/* The node that serves a direct read of the item's keys; 0: none. A full list of observations may
 * lack one that the proxy has, and a later one would widen the uncertainty interval. */
static uint64_t node_for(struct kv *kv, const struct kv_txn *t, const struct kv_read *read,
                         const struct kv_item *item)
{
    const struct route             *r = live_route(kv, item->key);
    const struct fast_observations *o;

    if (r == NULL || read->as_of || t->global.count > 0 || t->has_ended ||
        item->kind == KV_ITEM_LOCK || item->is_long ||
        (item->is_reverse && span_ends_before(r->end, item->end)) ||
        env_mono_us(running_worker) <
            tally_of(kv, item->key, item->kind == KV_ITEM_SCAN)->pause_until_us)
        return 0;
    o = observations_of(kv, t);
    if (o != NULL && o->count == ARRAY_LEN(o->all) && observed_at(o, r->node) == 0)
        return 0;
    return rpc_worker_reaches(own_reader(kv)->rpc, r->node) ? r->node : 0;
}

bool direct_may_get(struct kv *kv, const struct kv_txn *t, const struct kv_read *read, slice key)
{
    return own_reader(kv) != NULL &&
           node_for(kv, t, read, &(struct kv_item){.kind = KV_ITEM_GET, .key = key}) != 0;
}

bool direct_may_scan(struct kv *kv, const struct kv_txn *t, const struct kv_read *read,
                     const struct kv_scan *scan)
{
    struct kv_item item = {
        .kind = KV_ITEM_SCAN, .key = scan->start, .end = scan->end, .is_reverse = scan->reverse};

    return scan->deleted_after == 0 && scan->changed_after == 0 &&
           !KNOB_REACHED(scan_rows_wanted(scan), WORKER_SNAPSHOT_ROWS_MIN) &&
           node_for(kv, t, read, &item) != 0;
}

/* As ask_node(), to q->node. */
static void MAY_YIELD call(struct kv *kv, struct kv_txn *t, struct ask *q, bool is_scan)
{
    struct kv_proxy  *p = dispatch_proxy(kv, t);
    uint32_t          snapshot = t->snapshot;
    ProtobufCMessage *answer = NULL;
    struct visit     *v;

    q->request.txn_id = t->owner.id;
    q->request.client = t->client;
    q->at->observed = observed_at(observations_of(kv, t), q->node);
    t->dispatch.calls_in_flight++; /* keeps the proxy alive */
    st_clear(rpc_worker_call(own_reader(kv)->rpc, q->node, &q->request.base,
                             env_deadline(running_worker, CALL_US), q->arena, &answer));
    t->dispatch.calls_in_flight--;
    if (answer == NULL || ((Kv__Answer *)answer)->moved) {
        expire_route(kv, q->key);
        return;
    }
    q->answer = (Kv__Answer *)answer;
    metric_add(&kv->follower_metrics.direct_reads, 1);
    tally_add(tally_of(kv, q->key, is_scan), q->answer->is_relayed);
    if (t->has_ended)
        return;
    v = visit_of(p, q->node, q->key);
    t->dispatch.has_participants = true;
    count_request(&p->traffic, v, q->request.of_case != KV__REQUEST__OF_BATCH);
    if (t->snapshot == snapshot && q->answer->observed != 0)
        note_observed(p, v, snapshot, q->answer->observed);
}

void direct_ask(struct kv *kv, struct kv_txn *t, struct ask *q)
{
    const struct route *r = live_route(kv, q->key);

    q->answer = NULL;
    if (r == NULL)
        return;
    q->node = r->node;
    call(kv, t, q, q->request.of_case == KV__REQUEST__OF_SCAN);
}

/* ---- batches ---- */

/* The items for one node. */
struct target {
    struct kv     *kv;
    struct kv_txn *txn;
    struct ask     ask;
    Kv__Batch      message;
    Kv__ReadAt     at;
    struct buf     items;
    uint32_t       stage;
    bool           is_scan; /* the first item */
    slice          results; /* those not decoded yet */
};

struct direct_batch {
    struct target targets[TARGETS_MAX];
    size_t        count;
};

static struct target *target_at(struct direct_batch *b, uint64_t node)
{
    for (struct target *p = b->targets; p < b->targets + b->count; p++) {
        if (p->ask.node == node)
            return p;
    }
    return NULL;
}

static void target_init(struct target *p, const struct kv_read *read, slice key, struct arena *a)
{
    ask_init(&p->ask, key, a);
    kv__batch__init(&p->message);
    kv__read_at__init(&p->at);
    buf_init(&p->items, env_heap(running_worker));
    p->at.ts = read->ts;
    p->at.limit = read->limit;
    p->at.records_limit = p->txn->records_limit;
    p->ask.at = p->message.at = &p->at;
    p->ask.request.of_case = KV__REQUEST__OF_BATCH;
    p->ask.request.batch = &p->message;
}

static void send_to_target(UNUSED struct env *env, void *arg)
{
    struct target *p = arg;

    p->message.items = pb_bytes(buf_slice(&p->items));
    call(p->kv, p->txn, &p->ask, p->is_scan);
    if (p->ask.answer != NULL && p->ask.answer->of_case == KV__ANSWER__OF_BATCHED)
        p->results = pb_slice(p->ask.answer->batched->results);
}

/* A store stops at the first item that it does not serve, probably because its lease has moved. */
static bool take_result(struct target *p, struct kv_item *item, struct arena *a)
{
    uint64_t stamp;

    if (p->results.size > 0 && batch_take_result(&p->results, a, item, &stamp))
        return true;
    if (p->ask.answer != NULL)
        expire_route(p->kv, item->key);
    p->ask.answer = NULL;
    p->results = SLICE_EMPTY;
    item->outcome = KV_ITEM_OPEN;
    return false;
}

/* With an item for the store thread, the batch would take two round trips instead of one. */
size_t direct_try_batch(struct kv *kv, struct kv_txn *t, const struct kv_read *read,
                        struct kv_item **items, size_t count, struct arena *a)
{
    SCOPED(arena) struct arena *scratch = NULL;
    struct direct_batch        *b;
    struct target             **sent;
    size_t                      sorted = 0, left = count;

    if (count == 0 || live_route(kv, items[0]->key) == NULL)
        return count;
    scratch = arena_new(env_heap(running_worker), NULL);
    b = ARENA_NEW(scratch, struct direct_batch);
    b->count = 0;
    sent = ARENA_ARRAY(scratch, struct target *, count);
    for (; sorted < count; sorted++) {
        struct kv_item item = *items[sorted];
        uint64_t       node = node_for(kv, t, read, &item);
        struct target *p = target_at(b, node);

        if (node == 0 || (p == NULL && b->count == TARGETS_MAX))
            break;
        if (p == NULL) {
            p = &b->targets[b->count++];
            *p = (struct target){.kv = kv, .txn = t, .is_scan = item.kind == KV_ITEM_SCAN};
            target_init(p, read, item.key, a);
            p->ask.node = node;
        }
        item.stage = p->stage + 1;
        batch_put_item(&p->items, &item, &p->stage);
        sent[sorted] = p;
    }
    if (sorted == count) {
        fan_out(running_worker, "kv direct batch", send_to_target, b->targets, b->count,
                sizeof *b->targets);
        t->round_trips++;
        left = 0;
        for (size_t i = 0; i < count; i++) {
            if (!take_result(sent[i], items[i], a))
                items[left++] = items[i];
        }
    }
    for (size_t i = 0; i < b->count; i++)
        buf_deinit(&b->targets[i].items);
    return left;
}

/* ---- lifecycle ---- */

void direct_open(struct kv *kv)
{
    struct fast_worker   *worker = kv->workers[worker_number(running_worker)];
    struct direct_reader *d;

    if (worker == NULL || kv_is_alone(kv))
        return;
    d = heap_must_alloc(env_heap(running_worker), 1, sizeof *d);
    d->routes = route_map_new(env_heap(running_worker));
    d->rpc = rpc_worker_open(
        kv->options.rpc, (struct rpc_worker_service){RPC_KV, &kv__request__descriptor,
                                                     &kv__answer__descriptor, fast_serve, worker});
    kv->direct_readers[worker_number(running_worker)] = d;
}

void direct_close(struct kv *kv)
{
    struct direct_reader *d = own_reader(kv);

    if (d == NULL)
        return;
    kv->direct_readers[worker_number(running_worker)] = NULL;
    rpc_worker_close(d->rpc);
    route_map_free(d->routes);
    heap_free(d);
}

void direct_upkeep(struct kv *kv)
{
    if (own_reader(kv) != NULL)
        rpc_worker_upkeep(own_reader(kv)->rpc);
}
