/* The store thread's side of the fast path: it shares views and snapshots, and drains deferred
 * updates. */
#include "kv/store/fast/fast_store.h"

#include "base/assert.h"
#include "base/heap_sparse.h"
#include "kv/catalog_lease.h"
#include "kv/load.h"
#include "kv/lock/lock_span.h"
#include "kv/store/eval/eval_internal.h"
#include "kv/store/fast/fast_internal.h"
#include "kv/store/eval/scan_rows.h"

enum {
    VIEW_PAUSE_US = 1000, /* between two views */
    /* Each change may copy a page that the view retains, and marks a filter word. */
    VIEW_CHANGES_MAX = 4096,
};

/* ---- deferred updates ---- */

static slice key_at(const struct deferred_update *n, const void *keys, size_t position)
{
    const char *at = keys;

    for (size_t i = 0; i < position; i++)
        at += n->sizes[i];
    return slice_make(at, n->sizes[position]);
}

/* For load sampling, and for the range's request counter. */
static void count_request(struct fast_path *f, const struct deferred_update *n, slice key)
{
    struct range_lease lease;

    load_note_served(f->store->load, &(struct load_request){.txn_id = n->txn_id,
                                                            .client = n->client,
                                                            .is_upkeep = n->is_upkeep,
                                                            .key = key,
                                                            .rows = n->rows});
    if (!f->is_in_lease_event) /* the replicator is in the middle of a change */
        (void)find_here(f->store, key, &lease);
}

static void take_read(struct fast_path *f, const struct deferred_update *n)
{
    struct tscache *c = f->store->evaluator->tscache;
    slice           key = key_at(n, n + 1, 0);

    if (n->source == WORKER_LEASE_CLOSED) {
        if (n->ts != 0 && !f->is_in_lease_event)
            closed_note_read(f->store, key, n->ts);
        return;
    }
    if (n->ts != 0 && n->kind == DEFERRED_GET)
        tscache_add_point(c, n->hash, n->ts, n->txn_id);
    else if (n->ts != 0)
        tscache_add_span(c, key, key_at(n, n + 1, 1), n->ts, n->txn_id);
    if (n->source == WORKER_LEASE_READ)
        gateway_note_follower_read(f->store->gateway, n->lease_id, n->rows);
    else
        count_request(f, n, n->rows > 0 ? key_at(n, n + 1, 2) : key);
}

/* The owner that is to get the lock. NULL: it has ended, or its worker saw that the view had
 * ended. */
static struct lock_owner *owner_of(const struct fast_path *f, const struct deferred_lock *k)
{
    struct lock_owner *o = k->holder.owner;

    if (k->generation != f->honoured || atomic_load(k->holder.is_over))
        return NULL;
    o->id = k->holder.id;
    o->process_id = k->holder.process_id;
    o->stage = MAX(o->stage, k->holder.stage);
    return o;
}

/* If the lock cannot be granted, the worker has seen that too. */
static void adopt(struct fast_path *f, const struct deferred_update *n,
                  const struct deferred_lock *k, slice key)
{
    struct lock_owner *o = owner_of(f, k);
    struct kv_lock     l;

    if (o == NULL)
        return;
    l = (struct kv_lock){.key = key,
                         .strength = (enum lock_strength)n->strength,
                         .lease = {.range_id = k->lease.range_id,
                                   .term = k->lease.term,
                                   .version = k->lease.version}};
    if (lock_adopt(eval_locks(f->store->evaluator), o, key, n->hash, l.strength, k->holder.stage))
        gateway_note_fast_lock(f->store->gateway, o, &l);
}

static void take_lock(struct fast_path *f, const struct fast_worker *worker,
                      const struct deferred_update *n)
{
    const struct deferred_lock *k = (const struct deferred_lock *)(n + 1);
    slice                       key = key_at(n, k + 1, 0);
    filter_word                *word = filter_lock_word(f->filter, key, n->hash);

    if (n->source == WORKER_LEASE_COVER) {
        if (worker_lease_by_id(f, WORKER_LEASE_COVER, key, n->lease_id) != NULL)
            gateway_take_cover(f->store->gateway, n->lease_id, owner_of(f, k), key,
                               (enum lock_strength)n->strength, k->holder.stage);
        return;
    }
    /* The table never sees the lock if its transaction has ended already. */
    tenures_note_grant(
        f->store, &(struct lock_owner){.id = k->holder.id, .process_id = k->holder.process_id},
        &(struct span_lock){.start = key, .strength = (enum lock_strength)n->strength});
    if (is_leased_descriptor(key)) {
        adopt(f, n, k, key);
    } else if (lock_word_settle(word, k->word, worker->number)) {
        adopt(f, n, k, key);
        lock_word_redeem(word, worker->number);
    }
    if (n->ts != 0)
        eval_note_read(f->store->evaluator, n->hash, n->ts, n->txn_id);
    count_request(f, n, key);
}

void fast_drain_worker(struct fast_worker *worker)
{
    uint64_t                      end = worker != NULL ? ring_end(&worker->deferred) : 0;
    const struct deferred_update *n = worker != NULL ? ring_peek(&worker->deferred, end) : NULL;
    uint64_t                      reads = 0, locks = 0;
    struct fast_path             *f;

    if (n == NULL)
        return;
    f = worker->path;
    ASSERT(!f->is_draining);
    f->is_draining = true;
    for (; n != NULL; ring_pop(&worker->deferred), n = ring_peek(&worker->deferred, end)) {
        if (n->kind == DEFERRED_END) {
            gateway_end_proxy(f->store->gateway,
                              ((const struct deferred_lock *)(n + 1))->holder.owner);
        } else if (n->kind == DEFERRED_LOCK) {
            take_lock(f, worker, n);
            locks++;
        } else {
            take_read(f, n);
            reads++;
        }
    }
    f->is_draining = false;
    metric_add(&f->store->fast_settings.metrics.reads, reads);
    metric_add(&f->store->fast_settings.metrics.locks, locks);
}

void fast_drain(struct fast_path *f)
{
    if (f == NULL)
        return;
    LIST_FOR_EACH (it, &f->workers)
        fast_drain_worker(CONTAINER_OF(it, struct fast_worker, link));
}

void fast_drain_reads(struct fast_path *f)
{
    if (f != NULL && !fast_has_bug(f, FAST_BUG_UNRECORDED))
        fast_drain(f);
}

/* Invariant 4. A worker that publishes an update later sees the new generation. */
static void end_views(struct fast_path *f)
{
    atomic_fetch_add(&f->generation, 1);
    atomic_fetch_add(&f->withdrawals, 1);
    fast_drain(f);
    f->honoured = atomic_load(&f->generation);
    f->lets_lock_rows = false;
}

void fast_note_lease(struct fast_path *f)
{
    if (f == NULL || fast_has_bug(f, FAST_BUG_NO_EXPIRY))
        return;
    f->is_in_lease_event = true;
    end_views(f);
    f->is_in_lease_event = false;
}

/* ---- the lock table ---- */

static bool lock_concerns(slice key, enum lock_strength strength)
{
    return key.size > 0 &&
           (filter_locks_as_row(key) || (strength > LOCK_SHARE && is_leased_descriptor(key)));
}

static void lock_enter(void *ctx, slice key, uint64_t hash)
{
    struct fast_path *f = ctx;

    lock_word_enter(filter_lock_word(f->filter, key, hash));
    if (UNLIKELY(is_leased_descriptor(key)))
        atomic_fetch_add(&f->strong_count, 1);
}

static void lock_leave(void *ctx, slice key, uint64_t hash)
{
    struct fast_path *f = ctx;

    lock_word_leave(filter_lock_word(f->filter, key, hash));
    if (UNLIKELY(is_leased_descriptor(key)))
        atomic_fetch_sub(&f->strong_count, 1);
}

static void lock_drain(void *ctx, slice key, uint64_t hash)
{
    struct fast_path *f = ctx;

    if ((is_leased_descriptor(key) ||
         lock_word_worker(atomic_load(filter_lock_word(f->filter, key, hash))) != 0) &&
        !fast_has_bug(f, FAST_BUG_UNSEEN_LOCK))
        fast_drain(f);
}

static void before_span(void *ctx)
{
    struct fast_path *f = ctx;

    if (f->lets_lock_rows)
        end_views(f);
}

/* ---- views ---- */

/* The records of a previous lease get their latches late. */
static bool may_grant(const struct kv_store *store)
{
    return list_empty(&store->evaluator->restoring) &&
           engine_state(store->options.engine) != ENGINE_STOPPED;
}

/* Without a view, changes need no mark: the next view will contain them. */
static void listen_to_engine(struct fast_path *f)
{
    bool listens = f->view_count > 0;

    engine_set_listener(f->store->options.engine,
                        listens
                            ? (struct engine_listener){filter_note_key, filter_note_span, f->filter}
                            : (struct engine_listener){0});
}

static void copy_leases(const struct fast_path *f, struct read_view *v)
{
    struct worker_lease **next = v->slots;

    for (size_t kind = 0; kind < WORKER_LEASE_KINDS; kind++) {
        v->leases[kind] = (struct worker_leases){.all = next, .count = f->leases[kind].count};
        for (size_t i = 0; i < f->leases[kind].count; i++, next++) {
            *next = f->leases[kind].all[i];
            (*next)->refs++;
        }
    }
}

static bool has_leases(const struct fast_path *f)
{
    for (size_t kind = 0; kind < WORKER_LEASE_KINDS; kind++) {
        if (f->leases[kind].count > 0)
            return true;
    }
    return false;
}

static struct read_view *view_new(struct fast_path *f, uint64_t now_us)
{
    struct kv_store      *store = f->store;
    struct fast_settings *settings = &store->fast_settings;
    size_t                count = worker_leases_review(f, now_us);
    struct read_view     *v =
        heap_must_alloc(env_heap(store->env), 1, sizeof *v + count * sizeof(struct worker_lease *));

    v->number = ++f->filter->view;
    v->generation = atomic_load(&f->generation);
    v->made_us = now_us;
    v->snapshot = engine_share_snapshot(store->options.engine, SLICE_EMPTY, SLICE_EMPTY);
    v->certain_from = store->evaluator->certain_from;
    v->threshold = eval_gc_threshold(store->evaluator);
    v->may_read = !settings->no_reads;
    v->may_lock_descriptors = !settings->no_locks && store->collecting == 0 &&
                              lock_table_is_watched(eval_locks(store->evaluator));
    v->may_lock_rows =
        v->may_lock_descriptors && !lock_table_has_spans(eval_locks(store->evaluator));
    v->changes = f->filter->changes;
    copy_leases(f, v);
    f->lets_lock_rows |= v->may_lock_rows;
    f->has_new_leases = false;
    f->view_count++;
    listen_to_engine(f);
    metric_add(&settings->metrics.snapshots, 1);
    return v;
}

void fast_on_view_end(void *ctx, slice data)
{
    struct fast_path *f = ctx;
    struct read_view *v = notified_pointer(data);

    if (--v->refs > 0)
        return;
    if (f->view == v)
        f->view = NULL;
    f->view_count--;
    listen_to_engine(f);
    engine_unshare_snapshot(f->store->options.engine, v->snapshot);
    for (const struct worker_leases *set = v->leases; set < v->leases + WORKER_LEASE_KINDS; set++) {
        for (size_t i = 0; i < set->count; i++)
            worker_lease_release(set->all[i]);
    }
    heap_free(v);
}

/* A new view makes the next writes copy pages. So filter misses cause one only when writes have
 * paused, since a hot row would be marked again immediately. */
static bool needs_view(struct fast_path *f, const struct renewal_request *w, uint64_t now_us)
{
    const struct read_view *v = f->view;
    uint64_t                changes = f->filter->changes;
    bool                    has_paused = w->has_missed && changes == f->changes_at_miss;

    if (w->has_missed)
        f->changes_at_miss = changes;
    if (v == NULL)
        return has_leases(f);
    if (now_us - v->made_us < VIEW_PAUSE_US)
        return false;
    return now_us - v->made_us >= VIEW_US || v->generation != f->honoured || f->has_new_leases ||
           changes - v->changes > (has_paused ? 0 : VIEW_CHANGES_MAX);
}

void fast_on_renewal(void *ctx, slice data)
{
    struct fast_worker           *worker = ctx;
    struct fast_path             *f = worker->path;
    const struct fast_settings   *settings = &f->store->fast_settings;
    const struct renewal_request *w = (const struct renewal_request *)(const void *)data.data;
    slice                         key = slice_from(data, sizeof(struct renewal_request));
    uint64_t                      now_us = env_mono_us(f->store->env);

    atomic_store_explicit(&worker->has_request, false, memory_order_relaxed);
    fast_drain_worker(worker);
    if (key.size == 0 || (settings->no_reads && settings->no_locks) || !may_grant(f->store))
        return;
    worker_leases_grant(f, w->kind, key, now_us);
    if (needs_view(f, w, now_us))
        f->view = view_new(f, now_us);
    /* A worker returns a view only when that is too old to be sent again. */
    if (f->view == NULL || f->view->number == worker->view_given)
        return;
    worker->view_given = f->view->number;
    f->view->refs++;
    env_notify(worker->env, fast_on_view, worker, slice_make(&f->view, sizeof(struct read_view *)));
}

/* ---- recent rows ---- */

/* Invariant 8. The read may yield. Changes are counted only while there is a view. */
static void MAY_YIELD share_row(struct fast_path *f, const struct latch_point *p)
{
    struct conflict_filter *m = f->filter;
    uint64_t                view = m->view, changes = m->changes;
    struct engine_value     v;
    status                  st = engine_get(f->store->options.engine, NULL, p->key, HLC_TS_MAX, &v);

    if (st_ok(st) && f->view_count > 0 && m->view == view && m->changes == changes &&
        !filter_key_is_latched(m, p->hash))
        recent_rows_put(&m->recent, p->key, p->hash, view, &v);
    st_clear(st);
}

/* A row that is locked will soon be written again. */
void fast_share_rows(struct kv_store *store, const struct latch_point *points, size_t count)
{
    struct fast_path *f = store->fast;

    for (size_t i = 0; f != NULL && f->view_count > 0 && i < count; i++) {
        const struct latch_point *p = &points[i];

        if (recent_rows_wants(&f->filter->recent, p->hash) &&
            lock_word_is_free(atomic_load(filter_lock_word(f->filter, p->key, p->hash))))
            share_row(f, p);
    }
}

/* ---- large scans ---- */

static void scan_snapshot_free(struct fast_path *f, struct scan_snapshot *s)
{
    engine_unshare_snapshot(f->store->options.engine, s->snapshot);
    arena_free(s->arena);
}

struct scan_snapshot *fast_snapshot_scan(struct fast_path *f, const struct kv_read *read,
                                         const struct kv_scan *scan)
{
    struct kv_store      *store = f->store;
    struct arena         *a = arena_new(env_heap(store->env), NULL);
    struct scan_snapshot *s = ARENA_NEW(a, struct scan_snapshot);
    struct kv_scan        rest = {.start = arena_copy(a, scan->start),
                                  .end = arena_copy(a, scan->end),
                                  .reverse = scan->reverse,
                                  .arena = a};
    struct scan_source    from;
    struct range_lease    lease;
    status                st = STATUS_NO_DATA;

    *s = (struct scan_snapshot){.arena = a, .read = *read, .reverse = scan->reverse};
    if (!store->fast_settings.no_reads && find_scan_here(store, &rest, &lease)) {
        (void)scan_cut_to(&rest, (struct kv_span){lease.start, lease.end});
        st = eval_prepare_scan(store->evaluator, read, &rest, &from);
    }
    if (!st_ok(st) || engine_state(store->options.engine) == ENGINE_STOPPED ||
        !replicator_holds(store->replicator, &lease)) {
        st_clear(st);
        scan_snapshot_free(f, s);
        return NULL;
    }
    s->span = (struct kv_span){rest.start, rest.end};
    s->limit = from.limit;
    s->unwritten = from.unwritten;
    s->snapshot = engine_share_snapshot(store->options.engine, rest.start, rest.end);
    metric_add(&store->fast_settings.metrics.snapshots, 1);
    return s;
}

void fast_on_scan_end(void *ctx, slice data)
{
    scan_snapshot_free(ctx, notified_pointer(data));
}

/* ---- lifecycle ---- */

static void plant_in_filter(struct fast_path *f)
{
    f->filter->is_forgetful = fast_has_bug(f, FAST_BUG_OLD_VIEW);
    f->filter->recent.keeps_stale = fast_has_bug(f, FAST_BUG_STALE_ROW);
}

static struct fast_path *fast_new(struct kv_store *store)
{
    struct fast_path *f = heap_must_alloc(env_heap(store->env), 1, sizeof *f);

    f->store = store;
    f->filter = heap_must_alloc_sparse(env_heap(store->env), 1, sizeof *f->filter);
    plant_in_filter(f);
    f->watcher =
        (struct lock_watcher){lock_concerns, lock_enter, lock_leave, lock_drain, before_span, f};
    list_init(&f->workers);
    latches_set_filter(&store->evaluator->latches, f->filter);
    lock_table_watch(eval_locks(store->evaluator), &f->watcher);
    return f;
}

void fast_join(struct kv_store *store, struct fast_worker *worker)
{
    if (store->fast == NULL)
        store->fast = store->evaluator->fast = fast_new(store);
    worker->path = store->fast;
    list_push_back(&worker->path->workers, &worker->link);
}

void fast_leave(struct fast_worker *worker)
{
    fast_drain_worker(worker);
    list_remove(&worker->link);
}

void fast_free(struct fast_path *f)
{
    if (f == NULL)
        return;
    ASSERT(list_empty(&f->workers));
    ASSERT(f->view_count == 0);
    worker_leases_withdraw_all(f);
    for (size_t kind = 0; kind < WORKER_LEASE_KINDS; kind++)
        heap_free(f->leases[kind].all);
    heap_free(f->filter);
    heap_free(f);
}

void fast_set_switches(struct kv_store *store, struct kv_switches switches)
{
    if (store->fast != NULL) {
        end_views(store->fast);
        worker_leases_withdraw_all(store->fast);
    }
    store->fast_settings.no_reads = switches.no_worker_reads;
    store->fast_settings.no_locks = switches.no_worker_locks;
}

bool fast_has_workers(const struct kv_store *store)
{
    return store->fast != NULL;
}

void fast_plant(struct kv_store *store, unsigned bugs)
{
    store->fast_settings.bugs = bugs;
    if (store->fast != NULL)
        plant_in_filter(store->fast);
}
