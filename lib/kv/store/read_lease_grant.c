/* Read leases at the grantor. They are kept by key, so they survive a split. */
#include "base/assert.h"
#include "kv/util/fan_out.h"
#include "kv/read_lease.h"
#include "kv/row_cache.h"
#include "kv/store/durable/stage.h"
#include "kv/store/eval/eval_internal.h"
#include "kv/store/kv_store.h"
#include "rpc/distance.h"
#include "env/spans.h"

enum {
    LEASES_MAX = 256,
    LONG_LEASES_MAX = 4096,
    INVALIDATION_US = 40 * 1000, /* a busy follower must not count as silent */
    /* Writers still send invalidations for this long after a read lease has expired. Assuming that
     * the follower read all keys would push every older transaction, and many would fail. */
    LINGER_US = 1000 * 1000,
};

struct granted_lease {
    struct list    link;
    uint64_t       id, node; /* node 0: presumed */
    struct kv_span span;     /* stored after the struct */
    uint64_t       since;    /* all latches from this serial on send an invalidation */
    uint64_t       until_us;
    hlc_ts         limit;
    bool           is_long;
    bool           is_cache;  /* kv/row_cache.h; it is long too */
    bool           has_gap;   /* a writer may have sent no invalidation */
    bool           is_broken; /* an invalidation got no response: no renewal, and writers wait */
};

static void extend(struct kv_store *store, struct granted_lease *l, uint64_t us)
{
    l->until_us = MAX(l->until_us, env_deadline(store->env, us));
    l->limit = MAX(l->limit, hlc_make(hlc_wall_us(hlc_last(store->options.clock)) + us, 0));
}

static struct granted_lease *lease_new(struct kv_store *store, uint64_t node, slice start,
                                       slice end)
{
    struct granted_lease *l =
        heap_must_alloc(env_heap(store->env), 1, sizeof *l + start.size + end.size);

    l->span = kv_span_copy_to((char *)(l + 1), start, end);
    l->node = node;
    list_push_back(node != 0 ? &store->read_leases : &store->presumed, &l->link);
    store->read_lease_count += node != 0;
    return l;
}

static void lease_free(struct kv_store *store, struct granted_lease *l)
{
    list_remove(&l->link);
    store->read_lease_count -= l->node != 0;
    heap_free(l);
}

static struct granted_lease *lease_find(const struct kv_store *store, uint64_t node, uint64_t id)
{
    LIST_FOR_EACH (it, &store->read_leases) {
        struct granted_lease *l = CONTAINER_OF(it, struct granted_lease, link);

        if (l->id == id && l->node == node)
            return l;
    }
    return NULL;
}

/* A follower that gets no more invalidations may have read all its keys, up to the limit. */
static bool end_if_expired(struct kv_store *store, struct granted_lease *l, uint64_t now_us)
{
    if (now_us < l->until_us + (l->is_broken ? 0 : LINGER_US))
        return false;
    if (!read_lease_has_bug(&store->options, READ_LEASE_BUG_NO_LIMIT))
        tscache_add_span(store->evaluator->tscache, l->span.start, l->span.end, l->limit, 0);
    lease_free(store, l);
    return true;
}

/* Thousands of range leases may begin together. Their presumed read leases expire in list order. */
static void end_expired(struct kv_store *store)
{
    uint64_t now_us = env_mono_us(store->env);

    LIST_FOR_EACH (it, &store->read_leases)
        (void)end_if_expired(store, CONTAINER_OF(it, struct granted_lease, link), now_us);
    LIST_FOR_EACH (it, &store->presumed) {
        if (!end_if_expired(store, CONTAINER_OF(it, struct granted_lease, link), now_us))
            break;
    }
}

void read_leases_presume(struct kv_store *store, slice start, slice end)
{
    struct granted_lease *l;

    if (read_lease_has_bug(&store->options, READ_LEASE_BUG_NOT_PRESUMED))
        return;
    if (store->evaluator != NULL) /* a lease may begin while the evaluator opens */
        end_expired(store);
    LIST_FOR_EACH (it, &store->read_leases) { /* another leaseholder may have written */
        l = CONTAINER_OF(it, struct granted_lease, link);
        l->has_gap |= key_is_below(l->span.start, end) && key_is_below(start, l->span.end);
    }
    l = lease_new(store, 0, start, end);
    l->is_broken = true;
    extend(store, l, store->options.grace_us);
}

void read_leases_free(struct kv_store *store)
{
    LIST_FOR_EACH (it, &store->read_leases)
        lease_free(store, CONTAINER_OF(it, struct granted_lease, link));
    LIST_FOR_EACH (it, &store->presumed)
        lease_free(store, CONTAINER_OF(it, struct granted_lease, link));
}

/* ---- invalidations ---- */

/* One for each read lease that a latch overlaps. The lease may end while the invalidation is in
 * flight. */
struct invalidation {
    struct kv_store                *store;
    struct arena                   *arena;
    uint64_t                        node;
    uint64_t                        until_us; /* deadline; a writer would wait for expiry anyway */
    Linera__ReadLease__Request      request;
    Linera__ReadLease__Invalidation m;
    hlc_ts                          ts; /* 0: no response */
};

static void put_keys_in(struct invalidation *w, const struct latch *latch, struct kv_span span)
{
    if (latch->span_count > 0)
        return;
    w->m.keys = ARENA_ARRAY(w->arena, ProtobufCBinaryData, INVALIDATION_KEYS_MAX);
    for (size_t i = 0; i < latch->point_count; i++) {
        slice key = latch->points[i].key;

        if (slice_cmp(key, span.start) < 0 || slice_cmp(key, span.end) >= 0)
            continue;
        if (w->m.n_keys == INVALIDATION_KEYS_MAX) {
            w->m.n_keys = 0;
            return;
        }
        w->m.keys[w->m.n_keys++] = pb_bytes(key);
    }
}

static void invalidation_init(struct invalidation *w, const struct granted_lease *l,
                              const struct latch *latch, hlc_ts ts)
{
    w->node = l->node;
    w->until_us = env_deadline(w->store->env, INVALIDATION_US);
    if (!read_lease_has_bug(&w->store->options, READ_LEASE_BUG_NO_WAIT))
        w->until_us = MAX(w->until_us, l->until_us);
    linera__read_lease__request__init(&w->request);
    linera__read_lease__invalidation__init(&w->m);
    w->request.id = l->id;
    w->request.invalidation = &w->m;
    w->m.serial = latch->serial;
    w->m.txn_id = latch->txn_id;
    w->m.ts = ts;
    w->m.evicts = l->is_cache;
    put_keys_in(w, latch, l->span);
}

/* A call to a distant node may outlast its deadline. */
static bool is_late(void *invalidation)
{
    const struct invalidation *w = invalidation;

    return env_mono_us(w->store->env) >=
           w->until_us + rpc_distance_us(w->store->options.rpc, w->node);
}

static void MAY_YIELD send_invalidation(struct env *env, void *arg)
{
    struct invalidation *w = arg;
    ProtobufCMessage    *answer = NULL;
    hlc_ts               ts;

    (void)env;
    st_clear(rpc_call_watched(w->store->options.rpc, w->node, RPC_LOAN, &w->request.base,
                              w->until_us, &(struct rpc_watch){is_late, w}, w->arena,
                              &linera__read_lease__answer__descriptor, &answer));
    if (answer == NULL)
        return;
    ts = ((const Linera__ReadLease__Answer *)answer)->ts;
    /* The response frame has raised the clock above all reads of a correct follower. */
    if (ts <= MAX(w->m.ts, hlc_last(w->store->options.clock) + 1))
        w->ts = ts;
}

static void MAY_YIELD send_all(struct kv_store *store, struct invalidation *all, size_t count,
                               hlc_ts *ts)
{
    fan_out(store->env, "kv invalidate", send_invalidation, all, count, sizeof *all);
    for (size_t i = 0; i < count; i++) {
        struct granted_lease *l;

        *ts = MAX(*ts, all[i].ts);
        if (all[i].ts == 0 && (l = lease_find(store, all[i].node, all[i].request.id)) != NULL)
            l->is_broken = true;
    }
    metric_add(&store->metrics.invalidations, count);
}

static void MAY_YIELD invalidate_followers(struct kv_store *store, const struct latch *latch,
                                           hlc_ts *ts)
{
    SCOPED(arena) struct arena *a = NULL;
    struct invalidation        *all = NULL;
    size_t                      count = 0;
    uint64_t                    now_us = env_mono_us(store->env);

    LIST_FOR_EACH (it, &store->read_leases) {
        struct granted_lease *l = CONTAINER_OF(it, struct granted_lease, link);

        if (l->is_broken || !latch_covers(latch, l->span.start, l->span.end))
            continue;
        if (now_us >= l->until_us && *ts > l->limit) {
            l->has_gap = !read_lease_has_bug(&store->options, READ_LEASE_BUG_NO_GAP);
            continue;
        }
        if (a == NULL) {
            a = arena_new(env_heap(store->env), NULL);
            all = ARENA_ARRAY(a, struct invalidation, store->read_lease_count);
        }
        all[count] = (struct invalidation){.store = store, .arena = a};
        invalidation_init(&all[count++], l, latch, *ts);
    }
    if (count > 0)
        send_all(store, all, count, ts);
}

/* When the last broken read lease on the latch's keys expires; 0: there is none. */
static uint64_t broken_until_us(const struct list *read_leases, const struct latch *latch)
{
    uint64_t until_us = 0;

    LIST_FOR_EACH (it, read_leases) {
        const struct granted_lease *l = CONTAINER_OF(it, struct granted_lease, link);

        if (l->is_broken && latch_covers(latch, l->span.start, l->span.end))
            until_us = MAX(until_us, l->until_us);
    }
    return until_us;
}

status read_leases_invalidate(void *ctx, const struct latch *latch, hlc_ts *ts)
{
    struct kv_store *store = ctx;
    uint64_t         until_us, now_us;

    ASSERT(latch->serial != 0 && latch->ts == 0); /* it is held, and has no timestamp yet */
    if (store->caches != NULL)
        TRY_RETURN(caches_admit_write(store, latch));
    if (UNLIKELY(umap_count(&store->global) > 0))
        TRY_RETURN(global_outlast_read_leases(store, latch, ts));
    if (LIKELY(store->read_lease_count == 0 && list_empty(&store->presumed)))
        return STATUS_OK;
    end_expired(store);
    invalidate_followers(store, latch, ts);
    until_us = broken_until_us(&store->read_leases, latch);
    until_us = MAX(until_us, broken_until_us(&store->presumed, latch));
    if (until_us == 0 || read_lease_has_bug(&store->options, READ_LEASE_BUG_NO_WAIT))
        return STATUS_OK;
    metric_add(&store->metrics.waits, 1);
    while ((now_us = env_mono_us(store->env)) < until_us)
        TRY_RETURN(env_pause_us(store->env, SPAN_EXPIRY, until_us - now_us));
    end_expired(store);
    return STATUS_OK;
}

status read_leases_outlast_caches(struct kv_store *store, struct kv_span span)
{
    uint64_t until_us = 0, now_us;

    if (store->caches == NULL)
        return STATUS_OK;
    TRY_RETURN(caches_admit_write(store, &(struct latch){.spans = &span, .span_count = 1}));
    LIST_FOR_EACH (it, &store->read_leases) {
        struct granted_lease *l = CONTAINER_OF(it, struct granted_lease, link);

        if (l->is_cache && key_is_below(l->span.start, span.end) &&
            key_is_below(span.start, l->span.end)) {
            l->is_broken = true;
            until_us = MAX(until_us, l->until_us);
        }
    }
    while ((now_us = env_mono_us(store->env)) < until_us)
        TRY_RETURN(env_pause_us(store->env, SPAN_EXPIRY, until_us - now_us));
    return STATUS_OK;
}

/* ---- granting ---- */

/* So that cache leases do not take the place of short ones. */
static size_t short_lease_count(const struct kv_store *store)
{
    size_t count = 0;

    LIST_FOR_EACH (it, &store->read_leases)
        count += !CONTAINER_OF(it, struct granted_lease, link)->is_long;
    return count;
}

/* NULL: it is refused. */
static struct granted_lease *begin_or_renew(struct kv_store *store, uint64_t node, uint64_t id,
                                            struct kv_span span, bool is_long)
{
    struct granted_lease *l = lease_find(store, node, id);

    if (l != NULL && l->is_broken && end_if_expired(store, l, env_mono_us(store->env)))
        l = NULL;
    if (l != NULL)
        return !l->is_broken && l->is_long == is_long && slice_eq(l->span.start, span.start) &&
                       slice_eq(l->span.end, span.end)
                   ? l
                   : NULL;
    end_expired(store);
    if (store->read_lease_count >= LONG_LEASES_MAX ||
        (!is_long && short_lease_count(store) >= LEASES_MAX))
        return NULL;
    l = lease_new(store, node, span.start, span.end);
    l->id = id;
    l->is_long = is_long;
    l->has_gap = true;
    return l;
}

static void grant(struct kv_store *store, uint64_t node, uint64_t id, struct kv_span span,
                  uint64_t long_us, Linera__ReadLease__Answer *out)
{
    const struct evaluator *e = store->evaluator;
    struct range_lease      lease;
    struct range_replica    copy;
    struct granted_lease   *l;
    uint64_t                leader;

    /* The records of an earlier lease get their latches without an invalidation. */
    if (!list_empty(&e->restoring) ||
        replicator_find(store->replicator, span.start, &lease, &leader) != RANGE_HERE ||
        span_ends_before(lease.end, span.end) ||
        !replicator_find_replica(store->replicator, span.start, &copy) ||
        (l = begin_or_renew(store, node, id, span, long_us != 0)) == NULL)
        return;
    if (l->has_gap)
        l->since = e->latches.next_serial;
    l->has_gap = false;
    extend(store, l, long_us != 0 ? long_us : store->options.grace_us);
    out->ts = l->limit;
    out->range_id = lease.range_id;
    out->term = lease.term;
    out->since = l->since;
    out->oldest = latches_oldest_serial(&e->latches, span.start, span.end);
    out->applied = copy.applied;
    replicator_hasten_followers(store->replicator, lease.range_id);
    stage_hasten_span(store->evaluator, span);
    out->certain_from = e->certain_from;
}

/* Returns the limit; 0: the lease is refused. A cache cannot catch up with a write that it has
 * missed, so its lease ends with a gap. */
static hlc_ts grant_to_cache(struct kv_store *store, uint64_t node, uint64_t id,
                             struct kv_span span, bool begins)
{
    struct granted_lease *l = lease_find(store, node, id);

    if (begins != (l == NULL) || (l != NULL && (!l->is_cache || l->has_gap || l->is_broken)) ||
        (l = begin_or_renew(store, node, id, span, true)) == NULL)
        return 0;
    l->is_cache = true;
    l->has_gap = false;
    extend(store, l, cache_lease_us(&store->options));
    return l->limit;
}

static bool is_span(struct kv_span span)
{
    return slice_cmp(span.start, span.end) < 0 &&
           MAX(span.start.size, span.end.size) <= ENGINE_KEY_SIZE_MAX;
}

static status serve_cache(struct kv_store *store, uint64_t node,
                          const Linera__ReadLease__Request *q, struct arena *a,
                          Linera__ReadLease__Answer *out)
{
    struct kv_span     span;
    struct range_lease lease;

    if (store->caches == NULL)
        return status_new(ST_FEATURE_NOT_SUPPORTED, "this node supports no row caches");
    if (q->cache == NULL)
        return key_group(pb_slice(q->listed_index)).size == q->listed_index.len
                   ? caches_list_index(store, pb_slice(q->listed_index), &out->listed_until_us)
                   : status_new(ST_PROTOCOL_VIOLATION, "a cache list request names no index");
    span = (struct kv_span){pb_slice(q->cache->start), pb_slice(q->cache->end)};
    if (!is_span(span))
        return status_new(ST_PROTOCOL_VIOLATION, "a cache lease request has no span");
    if (!find_here(store, span.start, &lease))
        return STATUS_OK;
    if (span_ends_before(lease.end, span.end))
        span.end = arena_copy(a, lease.end);
    else if (q->id != 0)
        out->ts = grant_to_cache(store, node, q->id, span, q->cache->begins);
    out->end = pb_bytes(span.end);
    out->writes = caches_count_writes(store, span.start);
    return q->cache->wants_size ? eval_span_size(store->evaluator, span.start, span.end, &out->size)
                                : STATUS_OK;
}

status local_serve_read_lease(void *ctx, const struct rpc_peer *from,
                              const ProtobufCMessage *request, struct arena *a,
                              ProtobufCMessage **answer)
{
    const Linera__ReadLease__Request *q = (const Linera__ReadLease__Request *)request;
    Linera__ReadLease__Answer        *out = ARENA_NEW(a, Linera__ReadLease__Answer);
    struct kv_span                    span = {0};

    linera__read_lease__answer__init(out);
    *answer = &out->base;
    if (q->invalidation != NULL)
        return invalidation_serve(ctx, q->id, q->invalidation, a, out);
    if (q->cache != NULL || q->listed_index.len > 0)
        return serve_cache(ctx, from->node_id, q, a, out);
    if (q->acquire != NULL)
        span = (struct kv_span){pb_slice(q->acquire->start), pb_slice(q->acquire->end)};
    if (!is_span(span))
        return status_new(ST_PROTOCOL_VIOLATION, "a read lease request has no span");
    if (q->acquire->long_us > long_read_lease_max_us(&((struct kv_store *)ctx)->options))
        return status_new(ST_PROTOCOL_VIOLATION,
                          "a read lease request exceeds the maximum duration");
    grant(ctx, from->node_id, q->id, span, q->acquire->long_us, out);
    return STATUS_OK;
}

/* ---- the invariants of kv/read_lease.h ---- */

static void check_lease(const struct kv_store *store, const struct granted_lease *l)
{
    uint64_t grace_us =
        l->is_long ? long_read_lease_max_us(&store->options) : store->options.grace_us;

    /* Invariant 1: the follower waits only for latches that have been taken. */
    ASSERT(l->since <= store->evaluator->latches.next_serial);
    /* Invariants 2 and 3: the next leaseholder's presumed read lease would outlast it. */
    ASSERT(l->until_us <= env_deadline(store->env, grace_us));
    ASSERT(hlc_wall_us(l->limit) <= hlc_wall_us(hlc_last(store->options.clock)) + grace_us);
}

void local_check_read_leases(const struct kv_store *store)
{
    size_t   count = 0;
    uint64_t until_us = 0;
    slice    newest = SLICE_EMPTY;
    bool     lacks_presumed = tenure_find_newest(store, store->options.grace_us, &newest);

    LIST_FOR_EACH (it, &store->read_leases) {
        check_lease(store, CONTAINER_OF(it, struct granted_lease, link));
        count++;
    }
    /* Invariant 2: writers send no invalidation when the count is 0. */
    ASSERT(count == store->read_lease_count);
    LIST_FOR_EACH (it, &store->presumed) {
        const struct granted_lease *l = CONTAINER_OF(it, struct granted_lease, link);

        check_lease(store, l);
        /* Invariant 3: writers wait for it, and find it expired afterwards. */
        ASSERT(l->is_broken && l->until_us >= until_us);
        until_us = l->until_us;
        lacks_presumed &=
            slice_cmp(newest, l->span.start) < 0 || !key_is_below(newest, l->span.end);
    }
    /* Invariant 3: a range lease that has just begun has a presumed read lease. */
    ASSERT(!lacks_presumed || read_lease_has_bug(&store->options, READ_LEASE_BUG_NOT_PRESUMED));
}
