#include "kv/gateway/dispatch.h"

#include "base/assert.h"
#include "env/store_thread.h"
#include "kv/advisory.h"
#include "kv/batch.h"
#include "kv/batch_codec.h"
#include "kv/catalog_lease.h"
#include "kv/remote_read.h"
#include "kv/gateway/claims.h"
#include "kv/gateway/direct_read.h"
#include "kv/util/hash.h"
#include "kv/knobs.h"
#include "kv/to_fast_path.h"
#include "kv/table_locks.h"

static struct fast_worker *own_worker(const struct kv *kv)
{
    return kv->workers[worker_number(running_worker)];
}

/* ---- calls to the store thread ---- */

/* The transaction state that is copied between the two threads. */
struct txn_state {
    uint64_t                 id, client;
    uint32_t                 process_id, stage, snapshot, unobserved_reads;
    bool                     records_limit, commits_once, is_lost, has_ended;
    /* Only from the store thread to the worker. */
    size_t                   hold_count, claim_count, claims_size, global_count;
    uint64_t                 sure_until_us;
    bool                     has_participants;
    struct fast_observations observed;
    struct kv_traffic        traffic;
};

struct proxy_call {
    struct kv_proxy *proxy;
    env_fn          *fn;
    void            *args;
    struct txn_state state;
    struct visit    *visits;
    slice            unrouted; /* a key for which the worker wants a direct route; may be empty */
    struct route    *route;    /* that route; may be NULL */
};

static struct kv_txn *proxy_of(struct kv *kv, struct kv_txn *t)
{
    if (t->dispatch.proxy == NULL) {
        t->dispatch.proxy = heap_must_alloc(env_heap(running_worker), 1, sizeof *t->dispatch.proxy);
        t->dispatch.proxy->kv = kv;
        t->dispatch.proxy->worker = own_worker(kv);
        if (own_worker(kv) != NULL)
            t->dispatch.proxy->withdrawals = fast_withdrawals(own_worker(kv));
    }
    return &t->dispatch.proxy->txn;
}

struct kv_proxy *dispatch_proxy(struct kv *kv, struct kv_txn *t)
{
    if (t->dispatch.proxy == NULL) /* it has no locks to lose */
        t->dispatch.sure_until_us = UINT64_MAX / 2;
    return CONTAINER_OF(proxy_of(kv, t), struct kv_proxy, txn);
}

static struct txn_state state_of(const struct kv_txn *t)
{
    return (struct txn_state){.id = t->owner.id,
                              .client = t->client,
                              .process_id = t->owner.process_id,
                              .stage = t->owner.stage,
                              .snapshot = t->snapshot,
                              .unobserved_reads = t->unobserved_reads,
                              .records_limit = t->records_limit,
                              .commits_once = t->commits_once,
                              .is_lost = t->owner.lost,
                              .has_ended = t->has_ended};
}

/* Calls of one transaction may overlap, so this state never moves backwards. */
static void take_progress(struct kv_txn *t, const struct txn_state *s)
{
    t->owner.stage = MAX(t->owner.stage, s->stage);
    t->snapshot = MAX(t->snapshot, s->snapshot);
    t->owner.lost |= s->is_lost;
    t->has_ended |= s->has_ended;
    t->unobserved_reads = s->unobserved_reads;
}

/* The newest participants come first. A read whose observed timestamp is left out makes a
 * cross-thread call. */
static void copy_observed(const struct kv_txn *t, struct fast_observations *out)
{
    for (const struct kv_participant *c = t->participants;
         c != NULL && out->count < ARRAY_LEN(out->all); c = c->next) {
        if (c->snapshot != t->snapshot || c->observed == 0)
            continue;
        out->all[out->count].node = c->node;
        out->all[out->count++].ts = c->observed;
    }
}

static void update_proxy(const struct proxy_call *call)
{
    struct kv_txn *t = &call->proxy->txn;

    fast_drain_worker(call->proxy->worker);
    t->owner.id = call->state.id;
    t->owner.process_id = call->state.process_id;
    t->client = call->state.client;
    t->records_limit = call->state.records_limit;
    t->commits_once = call->state.commits_once;
    take_progress(t, &call->state);
    if (call->visits != NULL)
        visits_apply(call->proxy->kv, t, call->visits);
}

static void report_proxy(struct proxy_call *call)
{
    struct kv_txn *t = &call->proxy->txn;

    call->state = state_of(t);
    call->state.hold_count = t->owner.hold_count;
    call->state.claim_count = bulk_lock_count(t) - t->owner.hold_count;
    call->state.claims_size = kv_claims_size(t);
    call->state.global_count = t->global.count;
    call->state.sure_until_us = locks_sure_until_us(call->proxy->kv, t);
    call->state.has_participants = t->participants != NULL;
    copy_observed(t, &call->state.observed);
    if (t->participants != NULL)
        call->state.traffic = kv_traffic(t);
    if (t->participants != NULL && call->unrouted.size > 0)
        call->route = direct_route_for(call->proxy->kv, call->unrouted);
}

static void run_call(struct env *env, void *arg)
{
    struct proxy_call *call = arg;

    update_proxy(call);
    call->fn(env, call->args);
    report_proxy(call);
}

/* The call takes the transaction's visits, whose participants only a message ends. */
static struct proxy_call new_call(const struct kv_txn *t, env_fn *fn, void *args)
{
    struct kv_proxy  *p = t->dispatch.proxy;
    struct proxy_call call = {
        .proxy = p, .fn = fn, .args = args, .state = state_of(t), .visits = p->visits};

    p->visits = NULL;
    p->needs_message = true;
    return call;
}

static struct proxy_call begin_call(struct kv_txn *t, env_fn *fn, void *args)
{
    t->dispatch.calls_in_flight++;
    return new_call(t, fn, args);
}

static void end_call(struct kv_txn *t, const struct proxy_call *call)
{
    t->dispatch.calls_in_flight--;
    take_progress(t, &call->state);
    t->owner.hold_count = call->state.hold_count;
    t->global.count = call->state.global_count;
    t->dispatch.claim_count = call->state.claim_count;
    t->dispatch.claims_size = call->state.claims_size;
    t->dispatch.sure_until_us = call->state.sure_until_us;
    t->dispatch.has_participants = call->state.has_participants || call->proxy->visits != NULL;
    call->proxy->used_stage = t->owner.stage;
    call->proxy->snapshot = call->state.snapshot;
    call->proxy->observed = call->state.observed;
    call->proxy->traffic = call->state.traffic;
}

/* `how` is env_call_store_thread() or env_call_store_thread_sync(). `args` refer to the proxy
 * instead of `t`. */
static void call_proxy(struct kv_txn *t, void (*how)(env_fn *fn, void *arg), env_fn *fn, void *args)
{
    struct proxy_call call = begin_call(t, fn, args);

    how(run_call, &call);
    end_call(t, &call);
}

/* The same for a function that neither yields nor changes the proxy. */
static void look_at_proxy(const struct kv_txn *t, env_fn *fn, void *args)
{
    struct proxy_call call = new_call(t, fn, args);

    env_call_store_thread_sync(run_call, &call);
}

/* One call for several transactions. */
struct proxy_call_batch {
    struct proxy_call *round_trips;
    size_t             count;
};

static void run_call_batch(struct env *env, void *arg)
{
    const struct proxy_call_batch *b = arg;

    for (size_t i = 0; i < b->count; i++)
        update_proxy(&b->round_trips[i]);
    b->round_trips->fn(env, b->round_trips->args);
    for (size_t i = 0; i < b->count; i++)
        report_proxy(&b->round_trips[i]);
}

/* As call_proxy(), for one or more transactions. `txns` points into `args`: during the call an
 * array of the proxies replaces the array of the transactions. */
static void call_proxies(struct kv *kv, struct kv_txn *const **txns, size_t count,
                         void (*how)(env_fn *fn, void *arg), env_fn *fn, void *args)
{
    struct heap            *heap = env_heap(running_worker);
    struct kv_txn *const   *own = *txns;
    struct kv_txn         **proxies = heap_must_alloc(heap, count, sizeof *proxies);
    struct proxy_call_batch b = {heap_must_alloc(heap, count, sizeof *b.round_trips), count};

    ASSERT(count > 0);
    for (size_t i = 0; i < count; i++) {
        proxies[i] = proxy_of(kv, own[i]);
        b.round_trips[i] = begin_call(own[i], fn, args);
    }
    *txns = proxies;
    how(run_call_batch, &b);
    *txns = own;
    for (size_t i = 0; i < count; i++)
        end_call(own[i], &b.round_trips[i]);
    heap_free(b.round_trips);
    heap_free(proxies);
}

struct kv_traffic dispatch_traffic(const struct kv_txn *t)
{
    return t->dispatch.proxy != NULL ? t->dispatch.proxy->traffic : (struct kv_traffic){0};
}

/* lib/txn treats the store thread like a remote store, so it batches requests as it does between
 * nodes. `read_key` is empty, or a key that the request reads. */
static void request(struct kv_txn *t, env_fn *fn, void *args, struct arena **results,
                    slice read_key)
{
    UNUSED SCOPED(arena_attachment) struct arena_attachment child = arena_attach_child(results);
    struct proxy_call                                       call = begin_call(t, fn, args);

    if (read_key.size > 0 && direct_lacks_route(call.proxy->kv, read_key))
        call.unrouted = read_key;
    env_call_store_thread(run_call, &call);
    end_call(t, &call);
    if (call.route != NULL)
        direct_add_route(call.proxy->kv, call.route);
    t->round_trips++;
}

/* ---- the fast path ---- */

const slice *dispatch_lease_end(const struct kv *kv, slice key)
{
    return own_worker(kv) != NULL ? fast_lease_end(own_worker(kv), key) : NULL;
}

bool dispatch_scan_here(struct kv *kv, const struct kv_read *read, struct kv_scan *scan)
{
    return own_worker(kv) != NULL && fast_scan(own_worker(kv), NULL, read, scan);
}

static struct fast_follower follower_of(struct kv *kv, struct kv_txn *t)
{
    const struct kv_proxy *p = t->dispatch.proxy;

    return (struct fast_follower){p != NULL && p->snapshot == t->snapshot ? &p->observed : NULL,
                                  &t->unobserved_reads, &kv->follower_metrics.reads};
}

static bool MAY_YIELD gets_here(struct kv *kv, struct kv_txn *t, const struct kv_read *read,
                                slice key, uint64_t hash, struct arena *a, struct engine_value *out)
{
    struct fast_follower b = follower_of(kv, t);

    return own_worker(kv) != NULL && fast_get(own_worker(kv), &b, read, key, hash, a, out);
}

static bool MAY_YIELD scans_here(struct kv *kv, struct kv_txn *t, const struct kv_read *read,
                                 struct kv_scan *scan)
{
    struct fast_follower b = follower_of(kv, t);

    return own_worker(kv) != NULL && fast_scan(own_worker(kv), &b, read, scan);
}

static void fill_read(const struct kv_txn *t, struct kv_read *read)
{
    read->txn_id = t->owner.id;
    read->observed = 0;
    read->records_limit = t->records_limit;
}

/* The store thread takes many locks more cheaply in batches than from deferred updates. */
static bool prefers_batches(const struct kv_txn *t)
{
    return KNOB_REACHED(t->owner.hold_count, WORKER_LOCKS_MAX);
}

/* Not while a cross-thread call is in flight: its result would not count this lock. */
static bool MAY_YIELD locks_here(struct kv *kv, struct kv_txn *t, struct kv_lock *l,
                                 enum lock_keep keep)
{
    bool             is_first = t->dispatch.proxy == NULL;
    struct kv_proxy *p;
    uint64_t         until_us;

    if (own_worker(kv) == NULL || t->owner.lost || t->has_ended || t->dispatch.calls_in_flight > 0)
        return false;
    p = CONTAINER_OF(proxy_of(kv, t), struct kv_proxy, txn);
    p->needs_message |= !is_leased_descriptor(l->key);
    p->used_stage = t->owner.stage;
    t->dispatch.calls_in_flight++; /* keeps the proxy alive */
    until_us = fast_lock(p->worker,
                         &(struct fast_holder){&p->txn.owner, &p->is_over, t->owner.id,
                                               t->owner.process_id, t->owner.stage},
                         l, keep);
    t->dispatch.calls_in_flight--;
    if (until_us == 0)
        return false;
    t->owner.hold_count++;
    t->dispatch.sure_until_us = is_first ? until_us : MIN(t->dispatch.sure_until_us, until_us);
    return true;
}

void gateway_note_fast_lock(struct kv *kv, struct lock_owner *owner, const struct kv_lock *l)
{
    if (!kv_is_alone(kv))
        own_lock_note(kv, CONTAINER_OF(owner, struct kv_txn, owner), l);
}

void gateway_end_proxy(struct kv *kv, struct lock_owner *owner)
{
    struct kv_proxy *p = CONTAINER_OF(owner, struct kv_proxy, txn.owner);

    kv_end(kv, &p->txn, false);
    heap_free(p);
}

/* As serve_lock() of batch_serve.c. */
static bool MAY_YIELD locks_item_here(struct kv *kv, struct kv_txn *t, const struct kv_read *read,
                                      struct kv_item *item, struct arena *a)
{
    struct kv_lock l = {.key = item->key,
                        .hash = key_hash(item->key),
                        .strength = item->strength,
                        .read = true,
                        .arena = item->with_value ? a : NULL,
                        .note = item->note,
                        .read_ts = read->ts,
                        .was_seen = item->was_seen && read->ts != 0};

    item->stage = ++t->owner.stage;
    if (!locks_here(kv, t, &l, item->keep))
        return false;
    item->version = l.newest;
    item->noted_ts = l.noted_ts;
    return true;
}

static bool MAY_YIELD reads_item_here(struct kv *kv, struct kv_txn *t, const struct kv_read *read,
                                      struct kv_item *item, struct arena *a)
{
    if (item->kind == KV_ITEM_GET)
        return gets_here(kv, t, read, item->key, key_hash(item->key), a, &item->version);
    item->scan = batch_item_scan(item, a);
    return scans_here(kv, t, read, item->scan);
}

/* Put the items that the store thread must serve into `rest`, and return their number. Locks keep
 * their order. */
static size_t MAY_YIELD serve_items_here(struct kv *kv, struct kv_txn *t, struct kv_read read,
                                         struct kv_item *const *items, size_t count,
                                         struct arena *a, struct kv_item **rest)
{
    size_t left = 0;
    bool   may_lock = true;

    fill_read(t, &read);
    for (size_t i = 0; i < count; i++) {
        struct kv_item *item = items[i];
        bool            is_served;

        if (i % 16 == 15 && env_yield_due(running_worker))
            env_yield(running_worker);
        if (item->kind == KV_ITEM_LOCK)
            is_served = may_lock = may_lock &&
                                   !(prefers_batches(t) && KNOB_REACHED(count, BATCH_LOCKS_MIN)) &&
                                   locks_item_here(kv, t, &read, item, a);
        else
            is_served = reads_item_here(kv, t, &read, item, a);
        item->outcome = is_served ? KV_ITEM_SERVED : KV_ITEM_OPEN;
        if (!is_served)
            rest[left++] = item;
    }
    t->owner.stage++;
    return left;
}

/* ---- reads ---- */

struct hashed_key {
    slice    key;
    uint64_t hash;
};

static status get_hashed(struct kv *kv, struct kv_txn *t, struct kv_read *read, struct hashed_key k,
                         struct arena *a, struct engine_value *out, struct kv_fetch *fetch)
{
    return kv_get_and_fetch(kv, t, read, k.key, k.hash, a, out, fetch);
}

THREAD_CALL_ARGS(status, get_hashed, (struct kv *, kv), (struct kv_txn *, t),
                 (struct kv_read *, read), (struct hashed_key, k), (struct arena *, a),
                 (struct engine_value *, out), (struct kv_fetch *, fetch));

status dispatch_get(struct kv *kv, struct kv_txn *t, struct kv_read *read, slice key, uint64_t hash,
                    struct arena *a, struct engine_value *out, struct kv_fetch *fetch)
{
    struct get_hashed_args x = {kv, NULL, read, {key, hash}, a, out, fetch, STATUS_OK};
    bool                   is_left = true;

    fill_read(t, read);
    if (gets_here(kv, t, read, key, hash, a, out))
        return STATUS_OK;
    if (direct_may_get(kv, t, read, key))
        TRY_RETURN(get_elsewhere(kv, t, read, key, a, out, fetch, &is_left));
    if (!is_left)
        return STATUS_OK;
    x.t = proxy_of(kv, t);
    request(t, get_hashed_run, &x, &x.a, key);
    return x.result;
}

THREAD_CALL_ARGS(status, kv_scan_and_fetch, (struct kv *, kv), (struct kv_txn *, t),
                 (struct kv_read *, read), (struct kv_scan *, scan), (struct kv_fetch *, fetch));

status dispatch_scan(struct kv *kv, struct kv_txn *t, struct kv_read *read, struct kv_scan *scan,
                     struct kv_fetch *fetch)
{
    struct kv_scan_and_fetch_args x = {kv, NULL, read, scan, fetch, STATUS_OK};
    bool                          is_left = true;

    fill_read(t, read);
    if (scans_here(kv, t, read, scan))
        return STATUS_OK;
    if (direct_may_scan(kv, t, read, scan))
        TRY_RETURN(scan_elsewhere(kv, t, read, scan, fetch, &is_left));
    if (!is_left)
        return STATUS_OK;
    x.t = proxy_of(kv, t);
    request(t, kv_scan_and_fetch_run, &x, &scan->arena, scan->start);
    return x.result;
}

THREAD_CALL_ARGS(status, kv_try_batch, (struct kv *, kv), (struct kv_txn *, t),
                 (const struct kv_read *, read), (struct kv_item *const *, items), (size_t, count),
                 (struct arena *, a));

status dispatch_try_batch(struct kv *kv, struct kv_txn *t, const struct kv_read *read,
                          struct kv_item *const *items, size_t count, struct arena *a)
{
    struct kv_item **rest = heap_must_alloc(env_heap(running_worker), count + 1, sizeof(void *));
    struct kv_try_batch_args x = {kv, NULL, read, rest, 0, a, STATUS_OK};

    x.count = serve_items_here(kv, t, *read, items, count, a, rest);
    x.count = direct_try_batch(kv, t, read, rest, x.count, a);
    if (x.count > 0) {
        x.t = proxy_of(kv, t);
        request(t, kv_try_batch_run, &x, &x.a, direct_unrouted_key(kv, rest, x.count));
    }
    heap_free(rest);
    for (size_t i = 0; i < count; i++)
        if (items[i]->kind == KV_ITEM_SCAN && items[i]->outcome != KV_ITEM_OPEN)
            items[i]->scan->arena = a;
    return x.result;
}

static slice save_observed(const struct kv_txn *t, struct arena *a)
{
    SCOPED(buf) struct buf saved = {.heap = arena_heap(a)};

    kv_save_observed(t, &saved);
    return arena_copy(a, buf_slice(&saved));
}

THREAD_CALL_ARGS(slice, save_observed, (const struct kv_txn *, t), (struct arena *, a));

static slice fetch_observed(const struct kv_txn *t, struct arena *a)
{
    struct save_observed_args x = {.t = &t->dispatch.proxy->txn, .a = a};
    UNUSED SCOPED(arena_attachment) struct arena_attachment child = arena_attach_child(&x.a);

    look_at_proxy(t, save_observed_run, &x);
    return x.result;
}

void dispatch_save_observed(const struct kv_txn *t, struct buf *out)
{
    SCOPED(arena) struct arena *a = NULL;

    buf_reset(out);
    if (!t->dispatch.has_participants)
        return;
    a = arena_new(env_heap(running_worker), NULL);
    buf_append_slice(out, fetch_observed(t, a));
}

THREAD_CALL_ARGS_VOID(kv_restore_observed, (struct kv_txn *, t), (slice, saved));

void dispatch_restore_observed(struct kv_txn *t, slice saved)
{
    if (t->dispatch.has_participants)
        call_proxy(t, env_call_store_thread_sync, kv_restore_observed_run,
                   &(struct kv_restore_observed_args){&t->dispatch.proxy->txn, saved});
    else
        t->snapshot++;
}

THREAD_CALL_ARGS(hlc_ts, kv_observed_at, (const struct kv_txn *, t), (uint64_t, node));

hlc_ts dispatch_observed_at(const struct kv_txn *t, uint64_t node)
{
    struct kv_observed_at_args x = {.node = node};

    if (!t->dispatch.has_participants)
        return 0;
    x.t = &t->dispatch.proxy->txn;
    look_at_proxy(t, kv_observed_at_run, &x);
    return x.result;
}

THREAD_CALL_ARGS(struct first_key, kv_first_key_at, (const struct kv_txn *, t), (uint64_t, node));

struct first_key dispatch_first_key_at(const struct kv_txn *t, uint64_t node)
{
    struct kv_first_key_at_args x = {.node = node};

    if (!t->dispatch.has_participants)
        return x.result;
    x.t = &t->dispatch.proxy->txn;
    look_at_proxy(t, kv_first_key_at_run, &x);
    return x.result;
}

THREAD_CALL_ARGS_VOID(kv_note_observed, (struct kv *, kv), (struct kv_txn *, t), (uint64_t, node),
                      (slice, key), (hlc_ts, observed));

void dispatch_note_observed(struct kv *kv, struct kv_txn *t, uint64_t node, slice key,
                            hlc_ts observed)
{
    struct kv_note_observed_args x = {kv, proxy_of(kv, t), node, key, observed};

    call_proxy(t, env_call_store_thread_sync, kv_note_observed_run, &x);
}

THREAD_CALL_ARGS_VOID(kv_mark_global, (struct kv *, kv), (struct kv_txn *, t),
                      (uint64_t, storage_id), (bool, is_global));

void dispatch_mark_global(struct kv *kv, struct kv_txn *t, uint64_t storage_id, bool is_global)
{
    struct kv_mark_global_args x = {kv, proxy_of(kv, t), storage_id, is_global};

    call_proxy(t, env_call_store_thread_sync, kv_mark_global_run, &x);
}

/* ---- locks ---- */

/* Record the read immediately, as a store does for a remote gateway. That saves a cross-thread
 * call. */
static status lock_and_note(struct kv *kv, struct kv_txn *t, struct kv_lock *l)
{
    hlc_ts ts = l->read_ts;

    TRY_RETURN(kv_lock(kv, t, l));
    if (!l->granted || !l->note || l->noted_ts != 0)
        return STATUS_OK;
    if (ts == 0 || l->newest.ts > ts)
        TRY_RETURN(hlc_now(kv->options.clock, &ts));
    if (ts >= l->newest.ts && local_note_read(kv->store, t->owner.id, l, ts))
        l->noted_ts = ts;
    return STATUS_OK;
}

/* A separate call for the refresh would run under the lock, while others wait for the row. The
 * worker makes that call only if this attempt fails. */
static status lock_and_refresh(struct kv *kv, struct kv_txn *t, struct kv_lock *l,
                               const struct kv_span *reads, size_t count, hlc_ts *refreshed_ts)
{
    bool   changed = true;
    status st;

    TRY_RETURN(lock_and_note(kv, t, l));
    if (count == 0 || !l->granted || l->read_ts == 0 || l->newest.ts <= l->read_ts ||
        l->noted_ts == 0 || kv->switches.no_worker_locks)
        return STATUS_OK;
    st = kv_refresh(kv, t->owner.id, reads, count, l->read_ts, l->noted_ts, &changed);
    if (st_ok(st) && !changed)
        *refreshed_ts = l->noted_ts;
    st_clear(st);
    return STATUS_OK;
}

THREAD_CALL_ARGS(status, lock_and_refresh, (struct kv *, kv), (struct kv_txn *, t),
                 (struct kv_lock *, l), (const struct kv_span *, reads), (size_t, count),
                 (hlc_ts *, refreshed_ts));

status kv_lock_and_refresh(struct kv *kv, struct kv_txn *t, struct kv_lock *l,
                           const struct kv_span *reads, size_t count, hlc_ts *refreshed_ts)
{
    struct lock_and_refresh_args x = {kv, NULL, l, reads, count, refreshed_ts, STATUS_OK};

    *refreshed_ts = 0;
    if (t->owner.lost)
        return locks_were_lost();
    if (!(l->only_here && prefers_batches(t)) && locks_here(kv, t, l, LOCK_KEEP))
        return STATUS_OK;
    if (l->only_here) {
        l->waited = false;
        l->is_elsewhere = true;
        return STATUS_OK;
    }
    x.t = proxy_of(kv, t);
    request(t, lock_and_refresh_run, &x, &l->arena, SLICE_EMPTY);
    return x.result;
}

status dispatch_lock(struct kv *kv, struct kv_txn *t, struct kv_lock *l)
{
    hlc_ts refreshed_ts;

    return kv_lock_and_refresh(kv, t, l, NULL, 0, &refreshed_ts);
}

THREAD_CALL_ARGS(status, kv_note_read, (struct kv *, kv), (struct kv_txn *, t),
                 (const struct kv_lock *, l), (hlc_ts, ts));

status dispatch_note_read(struct kv *kv, struct kv_txn *t, const struct kv_lock *l, hlc_ts ts)
{
    struct kv_note_read_args x = {kv, proxy_of(kv, t), l, ts, STATUS_OK};

    call_proxy(t, env_call_store_thread, kv_note_read_run, &x);
    return x.result;
}

static status confirm_some(struct kv *kv, struct kv_txn *t, enum kv_certainty certainty,
                           bool only_tables)
{
    return only_tables ? kv_confirm_table_locks(kv, t) : kv_confirm_locks(kv, t, certainty);
}

THREAD_CALL_ARGS(status, confirm_some, (struct kv *, kv), (struct kv_txn *, t),
                 (enum kv_certainty, certainty), (bool, only_tables));

static bool is_sure(const struct kv *kv, const struct kv_txn *t, enum kv_certainty certainty)
{
    uint64_t until_us = t->dispatch.sure_until_us;

    if (certainty == KV_LOCKS_RECENT && until_us != 0)
        until_us += RECENT_US - MIN(kv->options.grace_us, (uint64_t)RECENT_US);
    return certainty <= KV_LOCKS_CURRENT && env_mono_us(running_worker) < until_us;
}

status dispatch_confirm_locks(struct kv *kv, struct kv_txn *t, enum kv_certainty certainty,
                              bool only_tables)
{
    struct confirm_some_args x = {kv, NULL, certainty, only_tables, STATUS_OK};

    if (t->owner.lost)
        return locks_were_lost();
    if (t->dispatch.proxy == NULL || is_sure(kv, t, certainty))
        return STATUS_OK;
    x.t = &t->dispatch.proxy->txn;
    call_proxy(t, env_call_store_thread, confirm_some_run, &x);
    return x.result;
}

THREAD_CALL_ARGS(status, kv_confirm_each, (struct kv *, kv), (struct kv_txn *const *, txns),
                 (size_t, count), (enum kv_certainty, certainty), (size_t *, failed));

status dispatch_confirm_each(struct kv *kv, struct kv_txn *const *txns, size_t count,
                             enum kv_certainty certainty, size_t *failed)
{
    struct kv_confirm_each_args x = {kv, txns, count, certainty, failed, STATUS_OK};
    size_t                      sure = 0;

    while (sure < count && !txns[sure]->owner.lost && is_sure(kv, txns[sure], certainty))
        sure++;
    if (sure < count)
        call_proxies(kv, &x.txns, count, env_call_store_thread, kv_confirm_each_run, &x);
    return x.result;
}

THREAD_CALL_ARGS_VOID(kv_undo_locks, (struct kv *, kv), (struct kv_txn *, t), (uint32_t, stage));

void dispatch_undo_locks(struct kv *kv, struct kv_txn *t, uint32_t stage)
{
    if (t->dispatch.proxy != NULL &&
        (t->dispatch.proxy->used_stage >= stage || t->dispatch.calls_in_flight > 0))
        call_proxy(t, env_call_store_thread, kv_undo_locks_run,
                   &(struct kv_undo_locks_args){kv, &t->dispatch.proxy->txn, stage});
}

STORE_THREAD_CALL_SYNC(bool, kv_keeps_waiting, (const struct kv *, kv), (const struct kv_txn *, t));

bool dispatch_keeps_waiting(const struct kv *kv, const struct kv_txn *t)
{
    return t->dispatch.proxy != NULL &&
           kv_keeps_waiting_on_store_thread(kv, &t->dispatch.proxy->txn);
}

THREAD_CALL_ARGS_VOID(kv_locks_held_at, (struct kv *, kv), (struct kv_txn *const *, txns),
                      (size_t, count), (uint64_t *, held_us));

void dispatch_locks_held_at(struct kv *kv, struct kv_txn *const *txns, size_t count,
                            uint64_t *held_us)
{
    struct kv_locks_held_at_args x = {kv, txns, count, held_us};

    if (count > 0)
        call_proxies(kv, &x.txns, count, env_call_store_thread_sync, kv_locks_held_at_run, &x);
}

THREAD_CALL_ARGS(status, kv_lock_span, (struct kv *, kv), (struct kv_txn *, t), (slice, first),
                 (slice, last), (bool *, is_granted));

status dispatch_lock_span(struct kv *kv, struct kv_txn *t, slice first, slice last,
                          bool *is_granted)
{
    struct kv_lock_span_args x = {kv, proxy_of(kv, t), first, last, is_granted, STATUS_OK};

    call_proxy(t, env_call_store_thread, kv_lock_span_run, &x);
    return x.result;
}

THREAD_CALL_ARGS(status, bulk_condense_locks, (struct bulk *, b), (struct kv_txn *, t));

status dispatch_condense_locks(struct kv *kv, struct bulk *b, struct kv_txn *t)
{
    struct bulk_condense_locks_args x = {b, proxy_of(kv, t), STATUS_OK};

    call_proxy(t, env_call_store_thread, bulk_condense_locks_run, &x);
    return x.result;
}

/* ---- commit and end ---- */

/* Uses its own batch, because the caller's would grow in the worker's heap. `b` is NULL for
 * kv_commit().
 *
 * The locks are released immediately, as at a remote store. Otherwise their next holder would wait
 * for two more thread switches. */
static status commit(struct kv *kv, struct bulk *b, struct kv_txn *t, struct kv_commit *c,
                     const struct bulk_writes *w, bool *is_ended)
{
    struct engine_batch      *callers = c->batch, own;
    const struct latch_point *points = c->latch.points;
    size_t                    point_count = c->latch.point_count;
    status                    st;

    engine_batch_init(&own, env_heap(kv->env));
    c->batch = &own;
    st = b != NULL ? bulk_commit(b, t, c, w) : kv_commit(kv, t, c);
    c->batch = callers;
    engine_batch_deinit(&own);
    *is_ended = st_ok(st) && b == NULL && !c->keep_locks && !kv->switches.no_worker_locks &&
                !KNOB_EXCEEDED(t->owner.hold_count, RELEASED_LOCKS_MAX);
    if (*is_ended) {
        kv_end(kv, t, false);
        fast_share_rows(kv->store, points, point_count);
    }
    return st;
}

THREAD_CALL_ARGS(status, commit, (struct kv *, kv), (struct bulk *, b), (struct kv_txn *, t),
                 (struct kv_commit *, c), (const struct bulk_writes *, w), (bool *, is_ended));

status dispatch_bulk_commit(struct kv *kv, struct bulk *b, struct kv_txn *t, struct kv_commit *c,
                            const struct bulk_writes *w)
{
    bool               is_ended = false;
    struct commit_args x = {kv, b, proxy_of(kv, t), c, w, &is_ended, STATUS_OK};

    call_proxy(t, env_call_store_thread, commit_run, &x);
    t->dispatch.proxy->is_ended = is_ended;
    return x.result;
}

status dispatch_commit(struct kv *kv, struct kv_txn *t, struct kv_commit *c)
{
    return dispatch_bulk_commit(kv, NULL, t, c, NULL);
}

static void handle_end(UNUSED struct env *env, struct thread_message *l)
{
    struct kv_proxy *p = CONTAINER_OF(l, struct kv_proxy, end);

    fast_drain_worker(p->worker);
    gateway_end_proxy(p->kv, &p->txn.owner);
}

THREAD_CALL_ARGS_VOID(kv_end, (struct kv *, kv), (struct kv_txn *, t), (bool, may_yield));

/* The worker does not wait for the message: it is handled before any request that the caller's
 * client can cause. */
void dispatch_end(struct kv *kv, struct kv_txn *t, bool may_yield)
{
    struct kv_proxy *p = t->dispatch.proxy;

    t->has_ended = true;
    if (p == NULL)
        return;
    if (t->dispatch.calls_in_flight > 0) { /* they need the proxy; a later call frees it */
        call_proxy(t, env_call_store_thread_sync, kv_end_run,
                   &(struct kv_end_args){kv, &p->txn, false});
        return;
    }
    if (may_yield && KNOB_EXCEEDED(t->owner.hold_count, RELEASED_LOCKS_MAX))
        call_proxy(t, env_call_store_thread, kv_end_run, &(struct kv_end_args){kv, &p->txn, true});
    visits_free(p->visits);
    t->dispatch = (struct kv_dispatch){0};
    t->owner.hold_count = t->global.count = 0;
    if (p->is_ended) { /* the commit's call has drained its deferred updates */
        heap_free(p);
        return;
    }
    atomic_store_explicit(&p->is_over, true, memory_order_release);
    if (!p->needs_message && p->worker != NULL &&
        fast_end(p->worker, &p->txn.owner, p->withdrawals))
        return;
    p->end.handle = handle_end;
    env_send(kv->env, &p->end);
}

static void end_and_wait(struct kv *kv, struct fast_worker *worker, struct kv_txn *const *txns,
                         size_t count)
{
    fast_drain_worker(worker);
    kv_end_and_wait(kv, txns, count);
}

STORE_THREAD_CALL_VOID(end_and_wait, (struct kv *, kv), (struct fast_worker *, worker),
                       (struct kv_txn *const *, txns), (size_t, count));

void dispatch_end_and_wait(struct kv *kv, struct kv_txn *const *txns, size_t count)
{
    struct kv_txn **proxies = heap_must_alloc(env_heap(running_worker), count + 1, sizeof *proxies);
    size_t          proxy_count = 0;

    for (size_t i = 0; i < count; i++)
        if (txns[i]->dispatch.proxy != NULL)
            proxies[proxy_count++] = &txns[i]->dispatch.proxy->txn;
    if (proxy_count > 0)
        end_and_wait_on_store_thread(kv, own_worker(kv), proxies, proxy_count);
    for (size_t i = 0; i < count; i++)
        dispatch_end(kv, txns[i], false);
    heap_free(proxies);
}
