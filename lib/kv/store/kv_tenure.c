/* A *tenure* is the time during which this store's lock table has the locks of a key: from the
 * start of a lease to its end, through all splits. The tenures form a sorted map that covers the
 * key space. Each extends to the start of the next. */
#include "base/assert.h"
#include "base/search.h"
#include "kv/util/hash.h"
#include "kv/lock/lock_history.h"
#include "kv/lock/lock_span.h"
#include "kv/store/kv_store.h"
#include "range/replica/closed_ts.h"

enum {
    HISTORY_SIZE_MAX = 32 << 20, /* of all lock histories; then they become coarse */
    WITNESSES_MAX = 16,
};

struct tenure {
    struct tenure  *next; /* in key order */
    slice           start;
    uint64_t        epoch; /* that began with it; 0: this store has never led these keys */
    uint64_t        begun_us;
    hlc_ts          begun_ts;
    uint64_t        ended_us;
    uint32_t        announcements; /* of its keys that are in progress, also of earlier tenures */
    struct lease_id lease;
    struct lease_id previous, parent; /* the previous lease, which has two ids after a split */
    bool            is_held;          /* it has not ended */
    bool            is_collecting;    /* in its grace period: it has granted no lock yet */
    /* The tenure of these keys before this one. Valid only during its own late period. */
    const struct tenure *earlier;
    uint64_t             earlier_epoch;
};

/* The first LATE_US of a tenure, in which it accepts late claims. */
struct late_period {
    uint64_t             begun_us;
    struct arena        *arena;   /* NULL until it is needed: thousands of idle leases may begin */
    struct lock_history *history; /* NULL: no lock was granted */
    size_t               size;    /* its share of kv_store.history_size */
};

uint64_t next_epoch(struct kv_store *store)
{
    /* The clock makes it greater than the epochs of earlier incarnations. */
    store->epoch = MAX(store->epoch + 1, hlc_last(store->options.clock));
    return store->epoch;
}

/* ---- the map ---- */

static struct tenure *tenure_add(struct kv_store *store, slice key, const struct tenure *like)
{
    struct keymap_node *n = keymap_add(&store->tenures, key);
    struct tenure      *t = n->value.ptr = ARENA_NEW(store->tenures.arena, struct tenure);

    *t = *like;
    t->start = keymap_key(n);
    return t;
}

void tenures_init(struct kv_store *store)
{
    umap_init(&store->late_periods, env_heap(store->env));
    keymap_init(&store->tenures, arena_new(env_heap(store->env), NULL));
    store->newest_tenure = tenure_add(store, SLICE_EMPTY, &(struct tenure){0});
}

static struct tenure *tenure_at(const struct kv_store *store, slice key)
{
    const struct keymap_node *n = keymap_before(&store->tenures, key);
    struct tenure            *t = (n != NULL ? n : keymap_first(&store->tenures))->value.ptr;

    return t->next != NULL && slice_eq(t->next->start, key) ? t->next : t;
}

/* The tenure after `t`, if it starts below `end`. */
static struct tenure *next_below(const struct tenure *t, slice end)
{
    return t->next != NULL && key_is_below(t->next->start, end) ? t->next : NULL;
}

/* Make a tenure start at `key`. */
static struct tenure *cut_at(struct kv_store *store, slice key)
{
    struct tenure *t = tenure_at(store, key);

    if (slice_eq(t->start, key))
        return t;
    t->next = tenure_add(store, key, t);
    return t->next;
}

/* Make the span consist of whole tenures, and return the first. */
static struct tenure *cut_out(struct kv_store *store, slice start, slice end)
{
    (void)cut_at(store, end);
    return cut_at(store, start);
}

/* ---- late periods ---- */

static struct arena *arena_of(struct kv_store *store, struct late_period *p)
{
    if (p->arena == NULL)
        p->arena = arena_new(env_heap(store->env), NULL);
    return p->arena;
}

static void begin_late_period(struct kv_store *store, const struct tenure *t)
{
    struct late_period *p = heap_must_alloc(env_heap(store->env), 1, sizeof *p);

    p->begun_us = t->begun_us;
    umap_put(&store->late_periods, t->epoch, p);
}

static void end_late_period(struct kv_store *store, uint64_t epoch)
{
    struct late_period *p = umap_remove(&store->late_periods, epoch);

    if (p == NULL)
        return;
    store->history_size -= p->size;
    arena_free(p->arena);
    heap_free(p);
}

static void end_late_periods(struct kv_store *store, uint64_t age_us)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(store->env), NULL);
    uint64_t *over = ARENA_ARRAY(a, uint64_t, umap_count(&store->late_periods) + 1);
    uint64_t  now_us = env_mono_us(store->env), epoch;
    size_t    count = 0;
    void     *p;

    for (size_t at = 0; umap_next(&store->late_periods, &at, &epoch, &p);) {
        if (now_us - ((const struct late_period *)p)->begun_us >= age_us)
            over[count++] = epoch;
    }
    for (size_t i = 0; i < count; i++)
        end_late_period(store, over[i]);
}

void tenures_upkeep(struct kv_store *store)
{
    if (umap_count(&store->late_periods) > 0)
        end_late_periods(store, LATE_US);
}

void tenures_free(struct kv_store *store)
{
    end_late_periods(store, 0);
    umap_deinit(&store->late_periods);
    arena_free(store->tenures.arena);
}

void tenures_note_grant(void *ctx, const struct lock_owner *o, const struct span_lock *lock)
{
    struct kv_store *store = ctx;

    if (LIKELY(umap_count(&store->late_periods) == 0))
        return;
    for (const struct tenure *t = tenure_at(store, lock->start); t != NULL;
         t = lock->end.size > 0 ? next_below(t, lock->end) : NULL) {
        struct late_period *p = umap_get(&store->late_periods, t->epoch);

        if (p == NULL)
            continue;
        if (p->history == NULL)
            p->history = lock_history_new(arena_of(store, p));
        lock_history_add(p->history, o, lock, store->history_size >= HISTORY_SIZE_MAX);
        store->history_size += arena_size(p->arena) - p->size;
        p->size = arena_size(p->arena);
    }
}

bool local_awaits_claims(const struct kv_store *store, slice key)
{
    const struct late_period *p = umap_get(&store->late_periods, tenure_at(store, key)->epoch);

    return p != NULL && env_mono_us(store->env) - p->begun_us < KEEP_US + REPORT_US;
}

/* A copy of a tenure that is being replaced; NULL if its late period is over. */
static const struct tenure *keep_earlier(struct kv_store *store, const struct tenure *t)
{
    struct late_period *p = umap_get(&store->late_periods, t->epoch);
    struct tenure      *copy = p != NULL ? ARENA_NEW(arena_of(store, p), struct tenure) : NULL;

    if (copy != NULL)
        *copy = *t;
    return copy;
}

static const struct tenure *earlier_of(const struct kv_store *store, const struct tenure *t)
{
    return umap_has(&store->late_periods, t->earlier_epoch) ? t->earlier : NULL;
}

/* ---- events ---- */

uint64_t tenure_begin(struct kv_store *store, const struct lease_event *e)
{
    struct tenure begun = {.epoch = next_epoch(store),
                           .begun_us = env_mono_us(store->env),
                           .begun_ts = hlc_last(store->options.clock),
                           .lease = {e->range_id, e->term, VERSION_UNKNOWN},
                           .previous = {e->range_id, e->previous_term, VERSION_UNKNOWN},
                           .parent = {e->parent_range_id, e->parent_term, VERSION_UNKNOWN},
                           .is_held = true,
                           .is_collecting = true};

    store->newest_tenure = cut_out(store, e->start, e->end);
    for (struct tenure *t = store->newest_tenure; t != NULL; t = next_below(t, e->end)) {
        DASSERT(!t->is_held); /* its locks would pass without a claim */
        begun.next = t->next;
        begun.start = t->start;
        begun.announcements = t->announcements;
        begun.earlier = keep_earlier(store, t);
        begun.earlier_epoch = t->epoch;
        *t = begun;
    }
    begin_late_period(store, &begun);
    store->collecting++;
    return begun.epoch;
}

void tenure_begin_announcement(struct kv_store *store, slice start, slice end)
{
    for (struct tenure *t = cut_out(store, start, end); t != NULL; t = next_below(t, end))
        t->announcements++;
}

void tenure_end_announcement(struct kv_store *store, slice start, slice end, uint64_t epoch,
                             bool has_peers)
{
    for (struct tenure *t = tenure_at(store, start); t != NULL; t = next_below(t, end)) {
        ASSERT(t->announcements > 0);
        t->announcements--;
        if (epoch == 0 || t->epoch != epoch)
            continue;
        ASSERT(t->is_collecting);
        t->is_collecting = false;
        /* Invariant 3. */
        ASSERT(!has_peers || env_mono_us(store->env) - t->begun_us >= store->options.grace_us);
    }
    if (epoch == 0)
        return;
    if (!has_peers)
        end_late_period(store, epoch);
    ASSERT(store->collecting > 0);
    store->collecting--;
    env_broadcast(store->env, &store->tenures_changed);
}

bool tenure_is_announcing(void *store, slice start, slice end)
{
    const struct tenure *t = tenure_at(store, start);

    while (t != NULL && t->announcements == 0)
        t = next_below(t, end);
    return t != NULL;
}

void tenure_rename(struct kv_store *store, const struct lease_event *e)
{
    for (struct tenure *t = cut_out(store, e->start, e->end); t != NULL; t = next_below(t, e->end))
        t->lease = (struct lease_id){e->range_id, e->term, VERSION_UNKNOWN};
}

void tenure_end(struct kv_store *store, const struct lease_event *e, uint64_t now_us)
{
    tenure_rename(store, e); /* it may have been split off without a term of its own */
    for (struct tenure *t = tenure_at(store, e->start); t != NULL; t = next_below(t, e->end)) {
        t->is_held = false;
        t->ended_us = now_us;
    }
    env_broadcast(store->env, &store->tenures_changed);
}

bool tenure_precedes(const struct kv_store *store, const Kv__NewLease *l, uint64_t *ended_us)
{
    struct lease_id previous = {l->range_id, l->previous_term, VERSION_UNKNOWN};
    struct lease_id parent = {l->parent_range_id, l->parent_term, VERSION_UNKNOWN};
    uint64_t        first_us = *ended_us;

    for (const struct tenure *t = tenure_at(store, pb_slice(l->start)); t != NULL;
         t = next_below(t, pb_slice(l->end))) {
        if (t->epoch == 0 || t->is_collecting ||
            !(is_same_term(t->lease, previous) || is_same_term(t->lease, parent)))
            return false;
        if (!t->is_held)
            first_us = MIN(first_us, t->ended_us);
    }
    *ended_us = first_us;
    return true;
}

bool local_keeps_locks_of(const struct kv_store *store, slice key)
{
    return tenure_at(store, key)->is_held;
}

bool tenure_is_collecting(const struct kv_store *store, slice key)
{
    return tenure_at(store, key)->is_collecting;
}

bool tenures_are_collecting(const struct kv_store *store, slice start, slice end)
{
    const struct tenure *t = tenure_at(store, start);

    while (t != NULL && !t->is_collecting)
        t = next_below(t, end);
    return t != NULL;
}

uint64_t tenure_began(const struct kv_store *store, slice key, uint64_t *begun_us)
{
    const struct tenure *t = tenure_at(store, key);

    *begun_us = t->begun_us;
    return t->is_held ? t->epoch : 0;
}

void tenure_note_start(const struct kv_store *store, slice start, slice end,
                       struct tenure_start *newest)
{
    for (const struct tenure *t = tenure_at(store, start); t != NULL; t = next_below(t, end)) {
        newest->us = MAX(newest->us, t->begun_us);
        newest->ts = MAX(newest->ts, t->begun_ts);
    }
}

bool tenure_find_newest(const struct kv_store *store, uint64_t us, slice *start)
{
    const struct tenure *newest = store->newest_tenure;

    if (newest->epoch == 0 || env_mono_us(store->env) - newest->begun_us >= us)
        return false;
    *start = newest->start;
    return true;
}

/* ---- claims ---- */

/* A claim that is being decided. */
struct presented {
    struct kv_store   *store;
    struct lock_owner *owner;
    struct span_lock   lock; /* a row lock has an empty end */
    struct stamp       stamp;
    uint64_t           overdue_us, kept_from;
};

static uint64_t age_of(const struct kv_store *store, const struct tenure *t)
{
    return on_any_clock(env_mono_us(store->env) - t->begun_us);
}

static bool has_stamp_of(const struct presented *c, const struct tenure *t)
{
    return c->stamp.node == c->store->options.node_id && t->epoch != 0 &&
           c->stamp.epoch >= t->epoch;
}

/* Whether the lock was granted in this tenure, and the store has not released it. */
static bool has_kept(const struct presented *c, const struct tenure *t)
{
    return has_stamp_of(c, t) && c->stamp.epoch >= c->kept_from;
}

/* Whether the previous lease had the lock until this tenure began. */
static bool was_held_until(const struct presented *c, const struct tenure *t)
{
    return (is_same_term(c->stamp.lease, t->previous) || is_same_term(c->stamp.lease, t->parent) ||
            (!t->is_collecting && kv_has_bug(&c->store->options, KV_BUG_ANY_STAMP))) &&
           c->overdue_us <= age_of(c->store, t);
}

/* Whether the tenure is known to have granted no conflicting lock. */
static bool was_free_in(const struct presented *c, const struct tenure *t)
{
    const struct late_period *p = umap_get(&c->store->late_periods, t->epoch);

    if (t->is_collecting)
        return true;
    return p != NULL && (p->history == NULL || kv_has_bug(&c->store->options, KV_BUG_NO_HISTORY) ||
                         !lock_history_conflicts(p->history, c->owner, &c->lock));
}

/* Take the lock over from the previous lease. A tenure that has ended accepts claims too, because
 * the next lease accepts only claims with its stamp. */
static bool take_over(const struct presented *c, const struct tenure *t)
{
    struct lock_table *locks = eval_locks(c->store->evaluator);
    slice              key = c->lock.start;

    if (!was_held_until(c, t))
        return false;
    if (!t->is_collecting) /* the history lacks the latest locks of workers */
        fast_note_lease(c->store->fast);
    if (!was_free_in(c, t))
        return false;
    if (t->is_held && c->lock.end.size > 0) {
        lock_span_restore(locks, c->owner, &c->lock);
        return true;
    }
    return !t->is_held ||
           lock_restore(locks, c->owner, key, key_hash(key), c->lock.strength, c->lock.stage);
}

/* Let an earlier tenure of this store accept the claim. Its stamp has no epoch, so that the current
 * tenure never takes it for its own. */
static bool pass_earlier(const struct presented *c, const struct tenure *t, struct arena *a,
                         Kv__ClaimResult *out)
{
    while ((t = earlier_of(c->store, t)) != NULL) {
        if (!was_held_until(c, t) || is_same_term(c->stamp.lease, t->lease) || !was_free_in(c, t))
            continue;
        out->stamp = stamp_put(a, &(struct stamp){c->store->options.node_id, 0, t->lease});
        out->age_us = age_of(c->store, t);
        out->serves = false;
        return true;
    }
    return false;
}

/* The result for a span claim extends only to the end of its first key's tenure and lease. */
static slice reclaimed_end(const struct tenure *t, const Kv__Claim *m, slice lease_end)
{
    const struct tenure *next = next_below(t, pb_slice(m->end));
    slice                end = next != NULL ? next->start : pb_slice(m->end);

    return lease_end.size > 0 && slice_cmp(lease_end, end) < 0 ? lease_end : end;
}

static void log_refusal(const struct presented *c, const struct tenure *t)
{
    struct kv_store *store = c->store;

    store->refusals.interval_us = 1000 * 1000;
    log_warn_limited(
        env_log(store->env), &store->refusals, "a transaction has lost a lock in a change of lease",
        kv_u64("range", t->lease.range_id), kv_u64("term", t->lease.term),
        kv_u64("lock_range", c->stamp.lease.range_id), kv_u64("lock_term", c->stamp.lease.term),
        kv_str("claim", has_stamp_of(c, t)                          ? "released"
                        : !umap_has(&store->late_periods, t->epoch) ? "late"
                                                                    : "contested"));
}

static Kv__ClaimResult *reclaim(struct kv_store *store, struct lock_owner *owner,
                                uint64_t kept_from, const Kv__Claim *m, struct arena *a)
{
    const struct tenure *t = tenure_at(store, pb_slice(m->key));
    struct presented     c = {
            .store = store,
            .owner = owner,
            .lock = {pb_slice(m->key), SLICE_EMPTY, (enum lock_strength)m->strength, m->stage},
            .stamp = stamp_take(m->stamp),
            .overdue_us = m->overdue_us,
            .kept_from = kept_from};
    struct stamp       next = {store->options.node_id, store->epoch, t->lease};
    Kv__ClaimResult   *out = ARENA_NEW(a, Kv__ClaimResult);
    struct range_lease lease;
    uint64_t           leader;

    kv__claim_result__init(out);
    out->serves =
        replicator_find(store->replicator, pb_slice(m->key), &lease, &leader) == RANGE_HERE;
    out->kept = has_kept(&c, t);
    out->age_us = age_of(store, t);
    if (out->serves)
        next.lease = lease_id_of(&lease);
    if (m->end.len > 0) {
        c.lock.end = arena_copy(a, reclaimed_end(t, m, out->serves ? lease.end : SLICE_EMPTY));
        out->end = pb_bytes(c.lock.end);
    }
    if (out->kept || take_over(&c, t))
        out->stamp = stamp_put(a, &next);
    if (out->stamp != NULL || pass_earlier(&c, t, a, out) || !out->serves)
        return out;
    out->has_gap = !has_stamp_of(&c, t) && !was_held_until(&c, t) && was_free_in(&c, t);
    if (!out->has_gap)
        log_refusal(&c, t);
    return out;
}

static void add_witness(Kv__Reclaimed *out, uint64_t node)
{
    if (out->n_witnesses < WITNESSES_MAX && !u64s_contain(out->witnesses, out->n_witnesses, node))
        out->witnesses[out->n_witnesses++] = node;
}

/* The leases in a gap were at the store of the stamp, or at the range's replicas. */
static void add_witnesses(struct kv_store *store, const Kv__Claim *m, Kv__Reclaimed *out)
{
    struct closed_ts_tracker *tracker = store->replicator->closed_ts;
    uint64_t                  nodes[REPLICAS_MAX];
    size_t count = tracker != NULL ? closed_ts_replicas(tracker, pb_slice(m->key), nodes)
                                   : options_nodes(&store->options, nodes, REPLICAS_MAX);

    add_witness(out, m->stamp->node);
    for (size_t i = 0; i < count; i++)
        add_witness(out, nodes[i]);
}

Kv__Reclaimed *tenure_reclaim(struct kv_store *store, struct lock_owner *owner, uint64_t kept_from,
                              const Kv__Reclaim *m, struct arena *a)
{
    Kv__Reclaimed *out = ARENA_NEW(a, Kv__Reclaimed);

    kv__reclaimed__init(out);
    out->n_each = m->n_claims;
    out->each = ARENA_ARRAY(a, Kv__ClaimResult *, m->n_claims + 1);
    out->witnesses = ARENA_ARRAY(a, uint64_t, WITNESSES_MAX);
    for (size_t i = 0; i < m->n_claims; i++) {
        out->each[i] = reclaim(store, owner, kept_from, m->claims[i], a);
        if (out->each[i]->has_gap)
            add_witnesses(store, m->claims[i], out);
    }
    return out;
}

/* ---- the invariants of kv_locks.h ---- */

static void check_table(const struct kv_store *store)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(store->env), NULL);
    size_t                      count;
    const struct lock_info     *all = lock_table_list(eval_locks(store->evaluator), a, &count);

    for (size_t i = 0; i < count; i++) {
        const struct tenure *t = tenure_at(store, all[i].key);

        /* Invariant 1: when a lease ends, all its locks become claims. */
        ASSERT(t->is_held);
        /* Invariant 2: a new lease has only reclaimed locks, and no waiters. */
        ASSERT(all[i].granted || !t->is_collecting);
    }
}

static void check_tenures(const struct kv_store *store, const struct tenure *t)
{
    enum { CHECKED_MAX = 32 }; /* keeps the check fast */

    for (size_t i = 0; i < CHECKED_MAX && t != NULL; i++, t = t->next) {
        ASSERT(t->next == NULL || slice_cmp(t->start, t->next->start) < 0);
        ASSERT(t->epoch <= store->epoch);
        /* Invariant 2: only during its announcement, a lease accepts claims without consulting its
         * lock history. It grants nothing then. */
        ASSERT(!t->is_collecting || (store->collecting > 0 && t->announcements > 0));
        ASSERT(t->announcements == 0 || store->open_rounds > 0);
    }
}

void local_check_locks(const struct kv_store *store)
{
    enum { LISTED_MAX = 1024 }; /* keeps the check fast */

    if (store->options.rpc == NULL)
        return;
    if (lock_table_count(eval_locks(store->evaluator)) <= LISTED_MAX)
        check_table(store);
    check_tenures(store, tenure_at(store, SLICE_EMPTY));
    check_tenures(store, store->newest_tenure);
    remote_owners_check(store);
}
