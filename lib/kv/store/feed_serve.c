/* Every write holds a latch at the leaseholder from before it has a timestamp until it is applied.
 * So a poll finds each write either among the held latches, or among those that were released since
 * the last poll. A subscription keeps the released ones as one span for each span of a range. */
#include "kv/store/feed_serve.h"

#include "base/assert.h"
#include "base/planted.h"
#include "base/sort.h"
#include "kv/feed.h"
#include "kv/feed_protocol.h"
#include "kv/knobs.h"
#include "kv/store/eval/eval_internal.h"
#include "kv/util/hash.h"
#include "kv/store/kv_store.h"
#include "range/replica/closed_ts.h"

enum { EXPIRY_US = 60 * 1000 * 1000 }; /* of a subscription without requests */

/* The smallest span that contains some changes, and the highest of their timestamps. */
struct extent {
    struct buf start, end;
    hlc_ts     ts;
};

struct subscription {
    struct list          link;
    struct kv_store     *store;
    uint64_t             id, number; /* of the feed, and of its last poll */
    struct threshold_map keys;       /* to HLC_TS_MAX */
    bool                 has_tables;
    struct umap          changed, lost; /* of struct extent, since that poll */
    uint64_t             used_us;
    size_t               waiters;
    struct env_cond      news;
};

static const char tables_start[] = {KEY_SPACE_TABLE};

static bool has_bug(const struct kv_store *store, enum kv_feed_bug bug)
{
    return PLANTED((store->subscriptions.bugs & bug) != 0);
}

/* ---- extents ---- */

/* Any `slot` is correct, but changes in one slot should be close together. Beyond the limit, all
 * further ones share an extent, and the subscriber scans everything between them. */
static void extend(struct heap *heap, struct umap *extents, uint64_t slot, struct kv_span span,
                   hlc_ts ts)
{
    struct extent *x = umap_get(extents, slot);

    if (x == NULL && KNOB_REACHED(umap_count(extents), FEED_SPANS_MAX))
        x = umap_get(extents, slot = 0);
    if (x == NULL) {
        x = heap_must_alloc(heap, 1, sizeof *x);
        buf_init(&x->start, heap);
        buf_init(&x->end, heap);
        umap_put(extents, slot, x);
    }
    if (x->ts == 0 || slice_cmp(span.start, buf_slice(&x->start)) < 0)
        buf_set(&x->start, span.start);
    if (x->ts == 0 || span_ends_before(buf_slice(&x->end), span.end))
        buf_set(&x->end, span.end);
    x->ts = MAX(x->ts, ts);
    ASSERT(x->ts != 0);
}

static void clear_extents(struct umap *extents)
{
    uint64_t slot;
    void    *value;

    for (size_t at = 0; umap_next(extents, &at, &slot, &value);) {
        struct extent *x = value;

        buf_deinit(&x->start);
        buf_deinit(&x->end);
        heap_free(x);
    }
    umap_reset(extents);
}

/* Move the extents into *out, which the caller frees. Overlapping ones are joined. */
static void take_extents(struct umap *extents, struct arena *a, struct threshold_map *out)
{
    struct item {
        struct kv_span span;
        hlc_ts         ts;
    } *all = ARENA_ARRAY(a, struct item, umap_count(extents) + 1);
    size_t   count = 0;
    uint64_t slot;
    void    *value;

    for (size_t at = 0; umap_next(extents, &at, &slot, &value);) {
        const struct extent *x = value;

        all[count++] = (struct item){{buf_slice(&x->start), buf_slice(&x->end)}, x->ts};
    }
    sort_stable(arena_heap(a), all, count, sizeof *all, kv_span_compare, NULL);
    threshold_map_init(out, arena_heap(a));
    for (size_t i = 0; i < count;) {
        struct item joined = all[i++];

        for (; i < count && key_is_below(all[i].span.start, joined.span.end); i++) {
            joined.ts = MAX(joined.ts, all[i].ts);
            if (span_ends_before(joined.span.end, all[i].span.end))
                joined.span.end = all[i].span.end;
        }
        feed_map_append(out, joined.span, joined.ts);
    }
    clear_extents(extents);
}

/* ---- recording changes ---- */

struct change {
    struct kv_store     *store;
    struct subscription *only; /* NULL: it concerns all subscriptions */
    hlc_ts               ts;
    bool                 is_loss; /* of the lease */
};

static void record_in(struct subscription *s, const struct change *c, struct kv_span span)
{
    struct range_replica r = {0};
    struct kv_span       first;

    if (!feed_map_find(&s->keys, span, &first))
        return;
    (void)replicator_find_replica(s->store->replicator, first.start, &r);
    extend(env_heap(s->store->env), c->is_loss ? &s->lost : &s->changed,
           r.range_id << 20 ^ (r.start.size > 0 ? key_hash(r.start) : 0) ^
               threshold_map_behind(&s->keys, first.start),
           (struct kv_span){first.start, span.end}, c->ts);
    env_broadcast(s->store->env, &s->news);
}

/* Every node subscribes to system keys, so changes of tables skip those subscriptions. */
static void record(void *change, struct kv_span span)
{
    const struct change *c = change;
    bool                 is_of_tables = slice_cmp(span.start, slice_make(tables_start, 1)) >= 0;

    if (c->only != NULL) {
        record_in(c->only, c, span);
        return;
    }
    LIST_FOR_EACH (it, &c->store->subscriptions.all) {
        struct subscription *s = CONTAINER_OF(it, struct subscription, link);

        if (is_of_tables && !s->has_tables)
            break;
        record_in(s, c, span);
    }
}

/* Points are recorded as one span for each run of subscribed keys within a span of their range. */
static void record_latch(struct change *c, const struct latch *l)
{
    struct subscriptions *all = &c->store->subscriptions;
    struct kv_span        run;

    for (size_t i = 0; i < l->span_count; i++)
        record(c, l->spans[i]);
    for (size_t i = 0; i < l->point_count;) {
        slice                first = l->points[i++].key;
        struct range_replica r = {0};

        if (!feed_map_find(&all->keys, (struct kv_span){.start = first}, &run))
            break;
        if (!slice_eq(run.start, first))
            continue;
        if (i < l->point_count && replicator_find_replica(c->store->replicator, first, &r) &&
            span_ends_before(r.end, run.end))
            run.end = r.end;
        while (i < l->point_count && key_is_below(l->points[i].key, run.end))
            i++;
        buf_set(&all->scratch, l->points[i - 1].key);
        buf_put_u8(&all->scratch, 0);
        record(c, (struct kv_span){first, buf_slice(&all->scratch)});
    }
}

/* A prepared part may commit above the timestamp of its latch, but not above the clock. */
static void on_release(void *ctx, const struct latch *l)
{
    struct kv_store *store = ctx;

    record_latch(&(struct change){.store = store, .ts = hlc_last(store->options.clock)}, l);
}

static void record_loss(void *store, struct kv_span span)
{
    if (!has_bug(store, FEED_BUG_NO_LEASE))
        record(&(struct change){.store = store, .ts = HLC_TS_MAX, .is_loss = true}, span);
}

void subscriptions_end_lease(struct kv_store *store, const struct lease_event *e)
{
    record_loss(store, (struct kv_span){e->start, e->end});
}

static void check_leases(struct kv_store *store)
{
    if (store->replicator->closed_ts != NULL)
        closed_ts_list_suspended(store->replicator->closed_ts, record_loss, store);
}

/* ---- the set of subscriptions ---- */

static void observe_latches(struct kv_store *store)
{
    struct subscriptions *all = &store->subscriptions;
    unsigned              below = 0;

    if (!list_empty(&all->all))
        below = CONTAINER_OF(all->all.next, struct subscription, link)->has_tables
                    ? UINT8_MAX + 1
                    : KEY_SPACE_TABLE;
    store->evaluator->latches.observer = (struct latch_observer){below, on_release, store};
    metric_set(&all->metrics.subscriptions, (int64_t)umap_count(&all->by_id));
}

static struct subscription *subscribe(struct kv_store *store, uint64_t id,
                                      const struct threshold_map *keys)
{
    struct subscriptions *all = &store->subscriptions;
    struct heap          *heap = env_heap(store->env);
    struct subscription  *s = heap_must_alloc(heap, 1, sizeof *s);

    s->store = store;
    s->id = id;
    s->has_tables =
        threshold_map_highest(keys, (struct kv_span){.start = slice_make(tables_start, 1)}) != 0;
    threshold_map_init(&s->keys, heap);
    threshold_map_merge(&s->keys, keys, threshold_higher, NULL);
    umap_init(&s->changed, heap);
    umap_init(&s->lost, heap);
    env_cond_init(&s->news);
    umap_put(&all->by_id, id, s);
    if (s->has_tables)
        list_push_front(&all->all, &s->link);
    else
        list_push_back(&all->all, &s->link);
    threshold_map_merge(&all->keys, keys, threshold_higher, NULL);
    observe_latches(store);
    return s;
}

static void unsubscribe(struct subscription *s)
{
    ASSERT(s->waiters == 0);
    list_remove(&s->link);
    umap_remove(&s->store->subscriptions.by_id, s->id);
    clear_extents(&s->changed);
    clear_extents(&s->lost);
    umap_deinit(&s->changed);
    umap_deinit(&s->lost);
    threshold_map_deinit(&s->keys);
    env_cond_deinit(&s->news);
    heap_free(s);
}

void subscriptions_upkeep(struct kv_store *store)
{
    struct subscriptions *all = &store->subscriptions;
    size_t                count = umap_count(&all->by_id);
    uint64_t              now_us = env_mono_us(store->env);

    if (count > 0)
        check_leases(store);
    LIST_FOR_EACH (it, &all->all) {
        struct subscription *s = CONTAINER_OF(it, struct subscription, link);

        if (s->waiters == 0 && now_us - s->used_us > EXPIRY_US)
            unsubscribe(s);
    }
    if (count == umap_count(&all->by_id))
        return;
    threshold_map_deinit(&all->keys);
    threshold_map_init(&all->keys, env_heap(store->env));
    LIST_FOR_EACH (it, &all->all)
        threshold_map_merge(&all->keys, &CONTAINER_OF(it, struct subscription, link)->keys,
                            threshold_higher, NULL);
    observe_latches(store);
}

/* ---- requests ---- */

/* Invariant 3. This is a read of all keys that does not wait: the subscriber's scan waits for the
 * writes in flight. A latch without a timestamp will get one above the timestamp cache. */
static void resolve(struct subscription *s, hlc_ts to)
{
    struct evaluator *e = s->store->evaluator;
    struct change     in_flight = {.store = s->store, .only = s, .ts = to};

    ASSERT(to <= hlc_last(e->clock));
    for (size_t i = 0; i < s->keys.count; i++) {
        struct kv_span span = threshold_map_span(&s->keys, i);

        if (s->keys.steps[i].ts != 0 && !has_bug(s->store, FEED_BUG_NO_PROTECTION))
            tscache_add_span(e->tscache, span.start, span.end, to, 0);
    }
    LIST_FOR_EACH (it, &e->latches.held) {
        const struct latch *l = CONTAINER_OF(it, struct latch, link);

        if (l->ts != 0 && l->ts <= to && !has_bug(s->store, FEED_BUG_NO_LATCHES))
            record_latch(&in_flight, l);
    }
    LIST_FOR_EACH (it, &e->restoring) {
        const struct restoring *r = CONTAINER_OF(it, struct restoring, link);

        record(&in_flight, (struct kv_span){r->start, r->end});
    }
}

struct gain {
    struct threshold_map keys;
    hlc_ts               now; /* no version that they already have is above it */
};

static void add_gain(void *gain, struct kv_span span)
{
    struct gain *g = gain;

    feed_map_append(&g->keys, span, g->now);
}

/* A replicator without closed timestamps has one range, and always its lease. */
static struct threshold_map find_gains(struct kv_store *store, const struct threshold_map *wanted,
                                       struct arena *a)
{
    struct closed_ts_tracker *c = store->replicator->closed_ts;
    struct gain               g = {{.arena = a}, hlc_last(store->options.clock)};

    for (size_t i = 0; i < wanted->count; i++) {
        if (wanted->steps[i].ts != 0 && c != NULL)
            closed_ts_list_served(c, threshold_map_span(wanted, i), add_gain, &g);
        else if (wanted->steps[i].ts != 0)
            add_gain(&g, threshold_map_span(wanted, i));
    }
    return g.keys;
}

static void report(struct subscription *s, const struct threshold_map *wanted, struct arena *a,
                   feed_answer *out)
{
    struct threshold_map gained = find_gains(s->store, wanted, a), changed, lost;

    take_extents(&s->lost, a, &lost);
    take_extents(&s->changed, a, &changed);
    threshold_map_merge(&changed, &gained, threshold_higher, NULL);
    threshold_map_merge(&changed, &s->keys, threshold_lower, NULL);
    out->lost = feed_map_pack(&lost, a);
    out->gained = feed_map_pack(&gained, a);
    out->changed = feed_map_pack(&changed, a);
    threshold_map_deinit(&lost);
    threshold_map_deinit(&changed);
}

/* A poll that arrives late consumes changes, but the next one then has the wrong `previous`. */
static status serve_poll(struct kv_store *store, const feed_request *q, struct arena *a,
                         feed_answer *out)
{
    struct threshold_map keys, wanted;
    struct subscription *s;

    TRY_RETURN(feed_map_unpack(q->keys, a, &keys));
    TRY_RETURN(feed_map_unpack(q->wanted, a, &wanted));
    if (q->to > hlc_last(store->options.clock))
        TRY_RETURN(hlc_update(store->options.clock, q->to));
    /* No yield from here on. */
    s = umap_get(&store->subscriptions.by_id, q->id);
    out->is_new = s == NULL || s->number != q->previous;
    if (s == NULL)
        s = subscribe(store, q->id, &keys);
    s->number = q->number;
    s->used_us = env_mono_us(store->env);
    env_broadcast(store->env, &s->news); /* ends abandoned waits */
    if (q->to != 0)
        resolve(s, q->to);
    check_leases(store);
    report(s, &wanted, a, out);
    return STATUS_OK;
}

/* Returns whether the wait has timed out. */
static bool MAY_YIELD serve_wait(struct kv_store *store, const feed_request *q, bool is_remote)
{
    struct subscription *s = umap_get(&store->subscriptions.by_id, q->id);
    bool                 is_idle;
    status               st;

    if (s == NULL || s->number != q->previous || umap_count(&s->changed) + umap_count(&s->lost) > 0)
        return false;
    s->waiters++;
    store->subscriptions.remote_waits += is_remote;
    st = env_wait(store->env, &s->news, env_deadline(store->env, FEED_WAIT_US));
    store->subscriptions.remote_waits -= is_remote;
    s->waiters--;
    s->used_us = env_mono_us(store->env);
    is_idle = status_code(st) == ST_TIMED_OUT;
    st_clear(st);
    return is_idle;
}

status local_serve_feed(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *request,
                        struct arena *a, ProtobufCMessage **answer)
{
    struct kv_store    *store = ctx;
    const feed_request *q = (const feed_request *)request;
    feed_answer        *out = ARENA_NEW(a, feed_answer);

    if (store->subscriptions.is_stopping)
        return status_new(ST_ADMIN_SHUTDOWN, "the store is closing");
    metric_add(&store->subscriptions.metrics.requests, 1);
    linera__feed__answer__init(out);
    *answer = &out->base;
    if (!q->waits)
        return serve_poll(store, q, a, out);
    out->is_idle = serve_wait(store, q, from != NULL);
    return STATUS_OK;
}

/* ---- lifecycle ---- */

void subscriptions_init(struct kv_store *store)
{
    umap_init(&store->subscriptions.by_id, env_heap(store->env));
    list_init(&store->subscriptions.all);
    threshold_map_init(&store->subscriptions.keys, env_heap(store->env));
    buf_init(&store->subscriptions.scratch, env_heap(store->env));
}

void subscriptions_stop(struct kv_store *store)
{
    store->subscriptions.is_stopping = true;
    LIST_FOR_EACH (it, &store->subscriptions.all)
        env_broadcast(store->env, &CONTAINER_OF(it, struct subscription, link)->news);
}

void subscriptions_deinit(struct kv_store *store)
{
    LIST_FOR_EACH (it, &store->subscriptions.all)
        unsubscribe(CONTAINER_OF(it, struct subscription, link));
    umap_deinit(&store->subscriptions.by_id);
    threshold_map_deinit(&store->subscriptions.keys);
    buf_deinit(&store->subscriptions.scratch);
}

void subscriptions_register_metrics(struct kv_store *store, struct metrics *m)
{
#define X(...) METRIC_DESC(struct feed_metrics, __VA_ARGS__)
    static const struct metric_desc descs[] = {FEED_METRICS(X)};
#undef X

    metrics_add(m, descs, ARRAY_LEN(descs), &store->subscriptions.metrics, NULL);
}

void local_plant_feed_bugs(struct kv_store *store, uint32_t bugs)
{
    store->subscriptions.bugs = bugs;
}
