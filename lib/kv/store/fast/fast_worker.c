/* A worker's side of the fast path. Each request reads first, which may yield. Then it publishes
 * its deferred update and checks the conflict filter, without yielding. */
#include "base/assert.h"
#include "env/store_thread.h"
#include "env/request.h"
#include "kv/catalog_lease.h"
#include "kv/knobs.h"
#include "kv/store/fast/fast_internal.h"
#include "kv/store/eval/read_rules.h"
#include "kv/store/eval/scan_rows.h"

enum {
    DEFERRED_SIZE = 128 << 10,
    KEY_SIZE_MAX = 1024,    /* in a deferred update */
    MISSES_PER_RENEWAL = 8, /* misses in the conflict filter */
    SCANS_MAX = 32,         /* scan snapshots that a worker keeps */
    UPKEEP_US = 50 * 1000,
    GIVE_BACK_SIZE = 16 << 20,
};

/* A reference count: the worker holds one reference, and each running request another. */
struct view_use {
    struct read_view *view;
    size_t            users;
};

struct scan_use {
    struct list           link; /* unlinked: the worker has dropped it */
    struct scan_snapshot *scan;
    size_t                users;
    bool                  is_idle; /* since the last upkeep */
};

static void notify_store_thread(const struct fast_worker *worker, env_notify_fn *fn,
                                const void *pointer)
{
    env_notify(env_store_thread(worker->env), fn, worker->path,
               slice_make(&pointer, sizeof pointer));
}

/* ---- renewal requests ---- */

/* An empty key only requests a drain. */
static void send_renewal(struct fast_worker *worker, slice key, struct renewal_request w)
{
    char data[sizeof w + KEY_SIZE_MAX];

    key.size = MIN(key.size, (size_t)KEY_SIZE_MAX);
    memcpy(data, &w, sizeof w);
    if (key.size > 0)
        memcpy(data + sizeof w, key.data, key.size);
    atomic_store_explicit(&worker->has_request, true, memory_order_relaxed);
    env_notify(env_store_thread(worker->env), fast_on_renewal, worker,
               slice_make(data, sizeof w + key.size));
}

static void request_renewal(struct fast_worker *worker, slice key, struct renewal_request w)
{
    if (!atomic_load_explicit(&worker->has_request, memory_order_relaxed))
        send_renewal(worker, key, w);
}

/* ---- views ---- */

static void view_release(const struct fast_worker *worker, struct view_use *use)
{
    if (use == NULL || --use->users > 0)
        return;
    notify_store_thread(worker, fast_on_view_end, use->view);
    heap_free(use);
}

static void drop_view(struct fast_worker *worker)
{
    view_release(worker, worker->view);
    worker->view = NULL;
}

void fast_on_view(void *ctx, slice data)
{
    struct fast_worker *worker = ctx;

    drop_view(worker);
    worker->view = heap_must_alloc(env_heap(worker->env), 1, sizeof *worker->view);
    worker->view->users = 1;
    worker->view->view = notified_pointer(data);
}

const slice *fast_lease_end(const struct fast_worker *worker, slice key)
{
    const struct worker_lease *lease =
        worker->view != NULL ? worker_lease_at(&worker->view->view->leases[WORKER_LEASE_RANGE], key)
                             : NULL;

    return lease != NULL ? &lease->span.end : NULL;
}

/* One request on the view. */
struct attempt {
    struct fast_worker        *worker;
    struct view_use           *use; /* NULL: there is no view for the key */
    const struct read_view    *view;
    const struct worker_lease *worker_lease;
    enum worker_lease_kind     kind, wanted;
    slice                      key;
    uint64_t                   until_us; /* of the worker lease, as of fetch_lease() */
    hlc_ts                     limit;
    uint64_t                   row_serial; /* of the recent row that it has read; 0: none */
};

static bool is_current(const struct attempt *a)
{
    return a->view->generation == atomic_load(&a->worker->path->generation);
}

/* Invariants 4 and 6. Call after the update is published. */
static bool is_valid(const struct attempt *a)
{
    return is_current(a) && !atomic_load(&a->worker_lease->is_withdrawn);
}

static void renew(const struct attempt *a)
{
    request_renewal(a->worker, a->key, (struct renewal_request){.kind = a->wanted});
}

static void note_miss(const struct attempt *a)
{
    if (++a->worker->misses % MISSES_PER_RENEWAL == 0)
        request_renewal(a->worker, a->key,
                        (struct renewal_request){.kind = a->wanted, .has_missed = true});
}

static bool finds_lease(struct attempt *a, enum worker_lease_kind kind)
{
    a->kind = kind;
    a->worker_lease = worker_lease_at(&a->view->leases[kind], a->key);
    return a->worker_lease != NULL && (kind == WORKER_LEASE_CLOSED ? is_current(a) : is_valid(a));
}

/* A range lease serves as well as a read lease or a cover. */
static struct attempt attempt_begin(struct fast_worker *worker, slice key,
                                    enum worker_lease_kind wanted)
{
    struct attempt a = {.worker = worker, .key = key, .wanted = wanted};

    a.view = worker->view != NULL ? worker->view->view : NULL;
    if (a.view == NULL ||
        !((wanted != WORKER_LEASE_CLOSED && finds_lease(&a, WORKER_LEASE_RANGE)) ||
          (wanted != WORKER_LEASE_RANGE && finds_lease(&a, wanted)))) {
        renew(&a);
        return a;
    }
    a.use = worker->view;
    a.use->users++;
    return a;
}

static void attempt_scoped_end(struct attempt *a)
{
    view_release(a->worker, a->use);
}

/* Fields of the worker lease that are read afterwards are at least as new. */
static void fetch_lease(struct attempt *a)
{
    a->until_us = atomic_load_explicit(&a->worker_lease->until_us, memory_order_acquire);
    a->limit = atomic_load_explicit(&a->worker_lease->limit, memory_order_acquire);
}

static bool view_is_old(const struct attempt *a, uint64_t now_us)
{
    return now_us >= a->view->made_us + VIEW_US;
}

/* Invariant 3, for a read that is recorded at `ts`. */
static bool is_within_lease(const struct attempt *a, hlc_ts ts)
{
    uint64_t now_us = env_mono_us(a->worker->env);

    if (now_us >= atomic_load_explicit(&a->worker_lease->renew_us, memory_order_relaxed) ||
        ts > a->limit || view_is_old(a, now_us))
        renew(a);
    return now_us < a->until_us && ts <= a->limit;
}

/* ---- deferred updates ---- */

/* `lock` may be NULL. False: the ring is full, or a key is too long. */
static bool publish(struct fast_worker *worker, struct deferred_update n,
                    const struct deferred_lock *lock, const slice *keys, size_t key_count)
{
    struct request_context request = env_request(worker->env);
    size_t                 size = sizeof n + (lock != NULL ? sizeof *lock : 0);
    char                  *at;

    n.client = request.client;
    n.is_upkeep = request_is_background(&request);
    for (size_t i = 0; i < key_count; i++) {
        if (keys[i].size > KEY_SIZE_MAX)
            return false;
        n.sizes[i] = (uint16_t)keys[i].size;
        size += keys[i].size;
    }
    at = ring_reserve(&worker->deferred, size);
    if (at == NULL)
        return false;
    at = mempcpy(at, &n, sizeof n);
    if (lock != NULL)
        at = mempcpy(at, lock, sizeof *lock);
    for (size_t i = 0; i < key_count; i++)
        at = keys[i].size > 0 ? mempcpy(at, keys[i].data, keys[i].size) : at;
    ring_publish(&worker->deferred);
    if (UNLIKELY(ring_is_half_full(&worker->deferred)))
        request_renewal(worker, SLICE_EMPTY, (struct renewal_request){0});
    return true;
}

/* ---- reads ---- */

/* Consumes `st`: the store thread will get the same error, and handles corruption. */
static bool succeeds(status st)
{
    bool is_ok = st_ok(st);

    st_clear(st);
    return is_ok;
}

/* A read on the view. */
struct reading {
    const struct kv_read       *read;
    const struct fast_follower *follower;
    hlc_ts                      limit;         /* of the uncertainty interval */
    bool                        is_unobserved; /* under a read lease, with full uncertainty */
    struct deferred_update      update;
};

static enum worker_lease_kind wanted_by(const struct reading *r)
{
    if (UNLIKELY(r->read->as_of))
        return WORKER_LEASE_CLOSED;
    /* Bulk writes to storage that no other transaction can read take no latch, and send no
     * invalidation. */
    return r->follower != NULL && !r->read->untracked ? WORKER_LEASE_READ : WORKER_LEASE_RANGE;
}

/* As bound_uncertainty() of read_lease.c. 0: the read must go to the leaseholder. */
static hlc_ts observed_at_grantor(const struct attempt *a, struct reading *r)
{
    const struct fast_observations *o = r->follower->observed;

    for (size_t i = 0; o != NULL && i < o->count; i++) {
        if (o->all[i].node == a->worker_lease->grantor)
            return MAX(o->all[i].ts, atomic_load(&a->worker_lease->certain_from));
    }
    r->is_unobserved = r->read->limit != r->read->ts;
    return !r->is_unobserved || *r->follower->unobserved > 0 ? r->read->limit : 0;
}

/* Invariant 7: such a read needs no conflict filter, and its worker lease does not expire. */
static bool begin_closed(const struct attempt *a, struct reading *r)
{
    const struct kv_read *read = r->read;

    if (read->limit > a->limit || view_is_old(a, env_mono_us(a->worker->env)))
        renew(a);
    r->limit = read->limit;
    r->update.source = a->worker_lease->is_leased ? WORKER_LEASE_RANGE : WORKER_LEASE_CLOSED;
    if (!a->worker_lease->is_leased && env_request(a->worker->env).priority != REQUEST_LOW)
        r->update.ts = read->ts;
    return read->ts >= a->worker_lease->oldest && read->limit <= a->limit;
}

/* For a clean key, the view has no version from after its `certain_from`. The worker lease need
 * only be valid once after the read has begun. */
static bool begin_reading(struct attempt *a, struct reading *r)
{
    const struct kv_read *read = r->read;
    hlc_ts                observed = read->observed, ts;

    if (a->use == NULL || !a->view->may_read)
        return false;
    fetch_lease(a);
    r->update.txn_id = read->txn_id;
    if (UNLIKELY(a->kind == WORKER_LEASE_CLOSED))
        return begin_closed(a, r);
    if (read->ts < a->view->threshold ||
        (a->kind == WORKER_LEASE_READ && (observed = observed_at_grantor(a, r)) == 0))
        return false;
    r->limit = read_uncertainty_limit(read, observed, a->view->certain_from);
    ts = read_recorded_ts(read, r->limit, a->worker->path->store->options.clock);
    r->update.source = (uint8_t)a->kind;
    r->update.lease_id = a->worker_lease->id;
    r->update.ts = read->untracked ? 0 : ts;
    return is_within_lease(a, ts);
}

/* The read has been served. These counters are updated immediately, unlike those of deferred
 * updates. */
static bool count_read(const struct attempt *a, const struct reading *r)
{
    if (a->kind == WORKER_LEASE_READ) {
        *r->follower->unobserved -= r->is_unobserved && *r->follower->unobserved > 0;
        metric_add(r->follower->reads, 1);
    } else if (a->kind == WORKER_LEASE_CLOSED && !a->worker_lease->is_leased) {
        metric_add(&a->worker->path->store->closing.metrics.reads, 1);
    }
    return true;
}

/* Whether what the attempt reads is the key's newest version. A key is unblocked only after its
 * write has marked the filter, so check the blocked keys first. */
static bool key_is_clean(const struct attempt *a, uint64_t hash)
{
    const struct conflict_filter *m = a->worker->path->filter;

    if (a->row_serial != 0)
        return recent_rows_has(&m->recent, hash, a->row_serial) &&
               filter_key_is_outside_spans(m, a->key, a->view->number);
    return !(a->kind == WORKER_LEASE_READ &&
             (atomic_load(&a->worker_lease->blocked[fast_block_word(hash)]) &
              fast_block_bit(hash)) != 0) &&
           filter_key_is_clean(m, a->key, hash, a->view->number);
}

/* For a key that is not clean. *out is borrowed until the next yield. A row that was copied before
 * the view may have missed a change, because changes leave no mark while there is no view. */
static bool reads_recent(struct attempt *a, uint64_t hash, hlc_ts limit, struct engine_value *out)
{
    struct recent_rows *rows = &a->worker->path->filter->recent;

    if (a->kind == WORKER_LEASE_RANGE) {
        a->row_serial = recent_rows_get(rows, a->key, hash, a->view->number, &a->worker->row, out);
        if (a->row_serial != 0 && out->ts <= limit && key_is_clean(a, hash))
            return true;
        recent_rows_want(rows, hash);
    }
    note_miss(a);
    return false;
}

bool fast_get(struct fast_worker *worker, const struct fast_follower *b, const struct kv_read *read,
              slice key, uint64_t hash, struct arena *arena, struct engine_value *out)
{
    struct reading r = {
        .read = read, .follower = b, .update = {.kind = DEFERRED_GET, .hash = hash}};
    SCOPED(attempt) struct attempt a = attempt_begin(worker, key, wanted_by(&r));
    bool                           is_closed = a.kind == WORKER_LEASE_CLOSED, is_read;

    if (!begin_reading(&a, &r))
        return false;
    if (is_closed || key_is_clean(&a, hash))
        is_read =
            succeeds(engine_get(worker->reader, engine_reader_use(worker->reader, a.view->snapshot),
                                key, r.limit, out));
    else
        is_read = reads_recent(&a, hash, r.limit, out);
    if (!is_read || !succeeds(read_keep_value(out, arena)) ||
        (r.is_unobserved && out->found && out->ts > read->ts))
        return false;
    return publish(worker, r.update, NULL, &key, 1) &&
           (is_closed || (key_is_clean(&a, hash) && is_valid(&a))) && count_read(&a, &r);
}

/* ---- scans ---- */

static bool reads_rows(struct fast_worker *worker, struct engine_shared_snapshot *snapshot,
                       struct scan_source from, const struct kv_read *read, struct kv_scan *scan)
{
    status st;

    from.engine = worker->reader;
    from.snapshot = engine_reader_use(worker->reader, snapshot);
    scan->rows = NULL;
    scan->row_count = 0;
    st = scan_source(&from, read, scan);
    engine_reader_report(worker->reader);
    return succeeds(st);
}

static bool publish_scan(struct fast_worker *worker, struct deferred_update n,
                         const struct kv_scan *scan)
{
    struct kv_span covered = scan_covered(scan);
    slice          keys[] = {covered.start, covered.end, SLICE_EMPTY};

    n.kind = DEFERRED_SCAN;
    n.rows = (uint32_t)MIN(scan_rows_read(scan), (size_t)UINT32_MAX);
    if (scan->row_count > 0)
        keys[2] = scan->rows[env_rand_below(worker->env, scan->row_count)].key;
    keys[2].size = MIN(keys[2].size, (size_t)KEY_SIZE_MAX);
    return publish(worker, n, NULL, keys, ARRAY_LEN(keys));
}

static bool span_is_clean(const struct attempt *a, const struct kv_scan *scan)
{
    if (atomic_load(&a->worker_lease->has_blocks))
        return false;
    if (filter_span_is_clean(a->worker->path->filter, (struct kv_span){scan->start, scan->end},
                             a->view->number))
        return true;
    note_miss(a);
    return false;
}

static bool scan_view(struct fast_worker *worker, const struct fast_follower *b,
                      const struct kv_read *read, struct kv_scan *scan)
{
    struct reading                 r = {.read = read, .follower = b};
    SCOPED(attempt) struct attempt a = attempt_begin(worker, scan->start, wanted_by(&r));
    bool                           is_closed = a.kind == WORKER_LEASE_CLOSED, counts;
    struct scan_cut                cut;

    if (!begin_reading(&a, &r) || ((scan->reverse || a.kind == WORKER_LEASE_READ) &&
                                   span_ends_before(a.worker_lease->span.end, scan->end)))
        return false;
    /* A scan that continues needs the observed timestamp now. Later it would have to advance, and
     * fail. A large one will probably continue. */
    if (r.is_unobserved && KNOB_REACHED(scan_rows_wanted(scan), WORKER_SNAPSHOT_ROWS_MIN))
        return false;
    cut = scan_cut_to(scan, a.worker_lease->span);
    counts =
        (is_closed || span_is_clean(&a, scan)) &&
        reads_rows(worker, a.view->snapshot, (struct scan_source){.limit = r.limit}, read, scan) &&
        !(r.is_unobserved && scan->ended != KV_SCAN_DONE) && publish_scan(worker, r.update, scan) &&
        (is_closed || (span_is_clean(&a, scan) && is_valid(&a))) && count_read(&a, &r);
    scan_uncut(scan, &cut);
    return counts;
}

/* ---- large scans ---- */

static void scan_release(const struct fast_worker *worker, struct scan_use *use)
{
    if (--use->users > 0)
        return;
    notify_store_thread(worker, fast_on_scan_end, use->scan);
    heap_free(use);
}

static void drop_scan(const struct fast_worker *worker, struct scan_use *use)
{
    if (list_empty(&use->link))
        return;
    list_remove(&use->link);
    scan_release(worker, use);
}

static bool is_same_read(const struct kv_read *a, const struct kv_read *b)
{
    return a->txn_id == b->txn_id && a->ts == b->ts && a->limit == b->limit &&
           a->observed == b->observed && a->untracked == b->untracked &&
           a->records_limit == b->records_limit && a->as_of == b->as_of;
}

static bool begins_in(const struct kv_scan *scan, struct kv_span span)
{
    if (!scan->reverse)
        return key_is_within(scan->start, span.start, span.end);
    return key_is_below(span.start, scan->end) && !span_ends_before(span.end, scan->end);
}

static struct scan_use *find_scan(struct fast_worker *worker, const struct kv_read *read,
                                  const struct kv_scan *scan)
{
    LIST_FOR_EACH (it, &worker->scans) {
        struct scan_use *use = CONTAINER_OF(it, struct scan_use, link);

        if (is_same_read(&use->scan->read, read) && use->scan->reverse == scan->reverse &&
            begins_in(scan, use->scan->span))
            return use;
    }
    return NULL;
}

STORE_THREAD_CALL(struct scan_snapshot *, fast_snapshot_scan, (struct fast_path *, f),
                  (const struct kv_read *, read), (const struct kv_scan *, scan));

static struct scan_use *MAY_YIELD request_snapshot(struct fast_worker   *worker,
                                                   const struct kv_read *read,
                                                   const struct kv_scan *scan)
{
    struct scan_snapshot *shared = fast_snapshot_scan_on_store_thread(worker->path, read, scan);
    struct scan_use      *use;
    size_t                count = 0;

    if (shared == NULL)
        return NULL;
    LIST_FOR_EACH (it, &worker->scans) {
        if (++count >= SCANS_MAX)
            drop_scan(worker, CONTAINER_OF(it, struct scan_use, link));
    }
    use = heap_must_alloc(env_heap(worker->env), 1, sizeof *use);
    use->scan = shared;
    use->users = 1;
    list_push_front(&worker->scans, &use->link);
    return use;
}

static bool scan_shared(struct fast_worker *worker, struct scan_use *use,
                        const struct kv_read *read, struct kv_scan *scan)
{
    const struct scan_snapshot *shared = use->scan;
    struct scan_cut             cut = scan_cut_to(scan, shared->span);
    struct scan_source          from = {.limit = shared->limit,
                                        .unwritten = unwritten_within(&shared->unwritten, scan)};
    bool                        counts;

    use->users++;
    use->is_idle = false;
    list_remove(&use->link);
    list_push_front(&worker->scans, &use->link);
    counts = reads_rows(worker, shared->snapshot, from, read, scan);
    if (counts) /* for load sampling */
        (void)publish_scan(worker, (struct deferred_update){.txn_id = read->txn_id}, scan);
    if (!counts || scan->ended != KV_SCAN_LIMIT)
        drop_scan(worker, use);
    scan_release(worker, use);
    scan_uncut(scan, &cut);
    return counts;
}

bool fast_scan(struct fast_worker *worker, const struct fast_follower *b,
               const struct kv_read *read, struct kv_scan *scan)
{
    struct scan_use *use;

    if (scan->deleted_after != 0 || scan->changed_after != 0)
        return false;
    use = find_scan(worker, read, scan);
    if (use == NULL && scan_view(worker, b, read, scan))
        return true;
    if (use == NULL && KNOB_REACHED(scan_rows_wanted(scan), WORKER_SNAPSHOT_ROWS_MIN))
        use = request_snapshot(worker, read, scan);
    return use != NULL && scan_shared(worker, use, read, scan);
}

/* ---- locks ---- */

static bool is_shared_descriptor_lock(const struct kv_lock *l)
{
    return l->strength <= LOCK_SHARE && is_leased_descriptor(l->key);
}

/* As read_locked() of kv_local.c. */
static bool reads_newest(struct attempt *a, const struct kv_lock *l, struct engine_value *out)
{
    struct engine *reader = a->worker->reader;

    if (!a->view->may_read || (l->read_ts != 0 && l->read_ts < a->view->threshold))
        return false;
    /* For a row that is newer than the snapshot, the store thread also refreshes the reads. */
    if (!key_is_clean(a, l->hash))
        return reads_recent(a, l->hash, l->read_ts != 0 ? l->read_ts : HLC_TS_MAX, out) &&
               succeeds(read_keep_value(out, l->arena));
    if (!succeeds(engine_reader_get_since(reader, engine_reader_use(reader, a->view->snapshot),
                                          l->key, l->was_seen ? l->read_ts : 0, out)))
        return false;
    if (!out->found)
        *out = (struct engine_value){.found = l->was_seen, .ts = l->was_seen ? l->read_ts - 1 : 0};
    return succeeds(read_keep_value(out, l->arena));
}

/* A row that is newer than the snapshot may be a different row, which only the store thread can
 * check. */
static bool is_kept(const struct kv_lock *l, const struct engine_value *newest, enum lock_keep keep)
{
    bool found = newest->found && !newest->tombstone;

    if (keep == LOCK_KEEP_IF_FOUND)
        return found && (l->read_ts == 0 || newest->ts <= l->read_ts);
    return keep == LOCK_KEEP || !found;
}

/* The timestamp at which the locking read is recorded; 0: the clock cannot provide one. */
static hlc_ts MAY_YIELD noted_ts(const struct attempt *a, const struct kv_lock *l, hlc_ts newest)
{
    hlc_ts ts = l->read_ts;

    if ((ts == 0 || newest > ts) && !succeeds(hlc_now(a->worker->path->store->options.clock, &ts)))
        return 0;
    return ts >= newest ? ts : 0;
}

/* True: no other transaction has a conflicting lock, and none can get one before the update is
 * drained. Shared descriptor locks conflict only with locks in the lock table, so they need no
 * reservation. */
static bool takes_lock(const struct attempt *a, const struct fast_holder *h,
                       const struct kv_lock *l, hlc_ts ts)
{
    filter_word           *word = filter_lock_word(a->worker->path->filter, l->key, l->hash);
    struct deferred_lock   k = {*h, a->worker_lease->lease, a->view->generation, atomic_load(word)};
    struct deferred_update n = {.kind = DEFERRED_LOCK,
                                .strength = (uint8_t)l->strength,
                                .txn_id = h->id,
                                .hash = l->hash,
                                .ts = ts};

    if (!lock_word_is_free(k.word) || !publish(a->worker, n, &k, &l->key, 1))
        return false;
    return is_shared_descriptor_lock(l) ? atomic_load(word) == k.word
                                        : lock_word_reserve(word, k.word, a->worker->number);
}

/* As try_cover() of catalog_lease.c. The worker is not notified of a recall, so it relies on the
 * cover no longer than on a local lock. */
static uint64_t take_cover(struct attempt *a, const struct fast_holder *h, struct kv_lock *l)
{
    uint64_t               grace_us = on_any_clock(a->worker->path->store->options.grace_us);
    uint64_t               until_us = env_deadline(a->worker->env, grace_us);
    struct deferred_lock   k = {.holder = *h, .generation = a->view->generation};
    struct deferred_update n = {.kind = DEFERRED_LOCK,
                                .strength = (uint8_t)l->strength,
                                .source = WORKER_LEASE_COVER,
                                .lease_id = a->worker_lease->id};

    fetch_lease(a);
    if (!a->view->may_lock_descriptors || !is_within_lease(a, 0) ||
        atomic_load(&a->worker_lease->strength) < l->strength ||
        !publish(a->worker, n, &k, &l->key, 1) || !is_valid(a))
        return 0;
    l->granted = true;
    l->waited = false;
    l->noted_ts = 0;
    return MIN(until_us, a->until_us);
}

/* A lock that does not read must still wait for latches: invariant 5 of kv_locks.h. */
static bool needs_no_wait(const struct attempt *a, const struct kv_lock *l)
{
    const struct conflict_filter *m = a->worker->path->filter;

    if (l->read)
        return key_is_clean(a, l->hash);
    return is_system_lock(l->key) || (!filter_key_is_latched(m, l->hash) &&
                                      filter_key_is_outside_spans(m, l->key, a->view->number));
}

static uint64_t lock_in_view(struct fast_worker *worker, const struct fast_holder *h,
                             struct kv_lock *l, enum lock_keep keep)
{
    SCOPED(attempt)
    struct attempt      a = attempt_begin(worker, l->key,
                                     is_shared_descriptor_lock(l) && !l->read ? WORKER_LEASE_COVER
                                                                                   : WORKER_LEASE_RANGE);
    struct engine_value newest = {0};
    hlc_ts              ts = 0;

    if (a.use != NULL && a.kind == WORKER_LEASE_COVER)
        return take_cover(&a, h, l);
    if (a.use == NULL ||
        !(is_shared_descriptor_lock(l) ? a.view->may_lock_descriptors : a.view->may_lock_rows) ||
        !lock_word_is_free(atomic_load(filter_lock_word(worker->path->filter, l->key, l->hash))))
        return 0;
    if (l->read && (!reads_newest(&a, l, &newest) || !is_kept(l, &newest, keep)))
        return 0;
    if (l->note && (ts = noted_ts(&a, l, newest.ts)) == 0)
        return 0;
    fetch_lease(&a);
    if (!is_within_lease(&a, ts) || !is_current(&a) || !takes_lock(&a, h, l, ts) ||
        !needs_no_wait(&a, l) || !is_current(&a))
        return 0;
    l->granted = true;
    l->waited = false;
    l->newest = newest;
    l->noted_ts = ts;
    l->lease = (struct range_lease){.range_id = a.worker_lease->lease.range_id,
                                    .term = a.worker_lease->lease.term,
                                    .version = a.worker_lease->lease.version};
    return a.until_us;
}

uint64_t fast_lock(struct fast_worker *worker, const struct fast_holder *h, struct kv_lock *l,
                   enum lock_keep keep)
{
    ASSERT(l->key.size > 0 && l->strength != LOCK_NONE);
    if ((!filter_locks_as_row(l->key) && !is_shared_descriptor_lock(l)) || (l->note && !l->read))
        return 0;
    return lock_in_view(worker, h, l, keep);
}

uint64_t fast_withdrawals(const struct fast_worker *worker)
{
    return atomic_load(&worker->path->withdrawals);
}

/* A strong request and a withdrawal increment their counter before they drain. */
bool fast_end(struct fast_worker *worker, struct lock_owner *owner, uint64_t withdrawals)
{
    if (!publish(worker, (struct deferred_update){.kind = DEFERRED_END},
                 &(struct deferred_lock){.holder.owner = owner}, NULL, 0))
        return false;
    if (UNLIKELY(atomic_load(&worker->path->strong_count) > 0 ||
                 fast_withdrawals(worker) != withdrawals))
        send_renewal(worker, SLICE_EMPTY, (struct renewal_request){0});
    return true;
}

/* ---- lifecycle ---- */

STORE_THREAD_CALL_SYNC_VOID(fast_join, (struct kv_store *, store), (struct fast_worker *, worker));
STORE_THREAD_CALL_VOID(fast_leave, (struct fast_worker *, worker));

struct fast_worker *fast_worker_open(struct kv_store *store)
{
    struct fast_worker *worker = heap_must_alloc(env_heap(running_worker), 1, sizeof *worker);

    if (!ring_init(&worker->deferred, env_heap(running_worker), DEFERRED_SIZE)) {
        heap_free(worker);
        return NULL;
    }
    worker->env = running_worker;
    worker->number = worker_number(worker->env);
    list_init(&worker->scans);
    worker->reader = engine_reader_open(worker->env, store->options.engine);
    fast_join_on_store_thread(store, worker);
    return worker;
}

/* The response to fast_leave() arrives after the last view, and the reader's close arrives after
 * that view's return. */
void fast_worker_close(struct fast_worker *worker)
{
    fast_leave_on_store_thread(worker);
    drop_view(worker);
    LIST_FOR_EACH (it, &worker->scans)
        drop_scan(worker, CONTAINER_OF(it, struct scan_use, link));
    engine_reader_close(worker->reader);
    ring_deinit(&worker->deferred);
    heap_free(worker);
}

/* Other threads evict the blocks that this thread has read, but only this thread can reuse that
 * memory. */
static void give_memory_back(struct fast_worker *worker)
{
    size_t used = heap_used(env_heap(worker->env));

    if (used + GIVE_BACK_SIZE > worker->heap_most) {
        worker->heap_most = MAX(worker->heap_most, used);
    } else if (worker->view == NULL && list_empty(&worker->scans)) {
        heap_trim();
        worker->heap_most = used;
    }
}

void fast_worker_upkeep(struct fast_worker *worker)
{
    uint64_t now_us = env_mono_us(worker->env);

    if (now_us < worker->upkeep_us)
        return;
    worker->upkeep_us = now_us + UPKEEP_US;
    if (worker->view != NULL && now_us >= worker->view->view->made_us + 2 * VIEW_US)
        drop_view(worker);
    LIST_FOR_EACH (it, &worker->scans) {
        struct scan_use *use = CONTAINER_OF(it, struct scan_use, link);

        if (use->is_idle)
            drop_scan(worker, use);
        else
            use->is_idle = true;
    }
    if (!ring_is_empty(&worker->deferred))
        request_renewal(worker, SLICE_EMPTY, (struct renewal_request){0});
    give_memory_back(worker);
}
