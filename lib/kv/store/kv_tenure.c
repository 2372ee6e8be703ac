/* A *tenure* is the time during which this store's lock table has the locks of a key: from the
 * start of a lease to its end, through all splits. The tenures form a sorted map that covers the
 * key space. Each extends to the start of the next. */
#include "base/assert.h"
#include "kv/util/hash.h"
#include "kv/lock/lock_span.h"
#include "kv/store/kv_store.h"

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
    keymap_init(&store->tenures, arena_new(env_heap(store->env), NULL));
    store->newest_tenure = tenure_add(store, SLICE_EMPTY, &(struct tenure){0});
}

void tenures_free(struct kv_store *store)
{
    arena_free(store->tenures.arena);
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
        *t = begun;
    }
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

/* Whether the lock was granted in this tenure, and the store has not released it. */
static bool has_kept(const struct kv_store *store, const struct tenure *t, const struct stamp *s,
                     uint64_t kept_from)
{
    return s->node == store->options.node_id && t->epoch != 0 &&
           s->epoch >= MAX(t->epoch, kept_from);
}

/* Take the lock over from the previous lease. A tenure that has ended within its grace period
 * accepts claims too, because the next lease accepts only claims with its stamp. */
static bool take_over(struct kv_store *store, const struct tenure *t, struct lock_owner *owner,
                      const Kv__Claim *m, const Kv__ClaimResult *v)
{
    slice           key = pb_slice(m->key);
    struct lease_id from = stamp_take(m->stamp).lease;

    if (!t->is_collecting || !(is_same_term(from, t->previous) || is_same_term(from, t->parent)) ||
        m->overdue_us > v->age_us)
        return false;
    if (t->is_held && m->end.len > 0) {
        struct span_lock span = {key, pb_slice(v->end), (enum lock_strength)m->strength, m->stage};

        lock_span_restore(eval_locks(store->evaluator), owner, &span);
        return true;
    }
    return !t->is_held || lock_restore(eval_locks(store->evaluator), owner, key, key_hash(key),
                                       (enum lock_strength)m->strength, m->stage);
}

/* The result for a span claim extends only to the end of its first key's tenure and lease. */
static slice reclaimed_end(const struct tenure *t, const Kv__Claim *m, slice lease_end)
{
    const struct tenure *next = next_below(t, pb_slice(m->end));
    slice                end = next != NULL ? next->start : pb_slice(m->end);

    return lease_end.size > 0 && slice_cmp(lease_end, end) < 0 ? lease_end : end;
}

static void log_refusal(struct kv_store *store, const struct tenure *t, const struct stamp *old)
{
    store->refusals.interval_us = 1000 * 1000;
    log_warn_limited(
        env_log(store->env), &store->refusals, "a transaction has lost a lock in a change of lease",
        kv_u64("range", t->lease.range_id), kv_u64("term", t->lease.term),
        kv_u64("lock_range", old->lease.range_id), kv_u64("lock_term", old->lease.term),
        kv_str("claim", t->is_collecting ? "invalid" : "late"));
}

static Kv__ClaimResult *reclaim(struct kv_store *store, struct lock_owner *owner,
                                uint64_t kept_from, const Kv__Claim *m, struct arena *a)
{
    const struct tenure *t = tenure_at(store, pb_slice(m->key));
    struct stamp         old = stamp_take(m->stamp);
    struct stamp         next = {store->options.node_id, store->epoch, t->lease};
    Kv__ClaimResult     *out = ARENA_NEW(a, Kv__ClaimResult);
    struct range_lease   lease;
    uint64_t             leader;

    kv__claim_result__init(out);
    out->serves =
        replicator_find(store->replicator, pb_slice(m->key), &lease, &leader) == RANGE_HERE;
    out->kept = has_kept(store, t, &old, kept_from);
    out->age_us = on_any_clock(env_mono_us(store->env) - t->begun_us);
    if (out->serves)
        next.lease = lease_id_of(&lease);
    if (m->end.len > 0)
        out->end =
            pb_bytes(arena_copy(a, reclaimed_end(t, m, out->serves ? lease.end : SLICE_EMPTY)));
    if (out->kept || take_over(store, t, owner, m, out))
        out->stamp = stamp_put(a, &next);
    else if (out->serves)
        log_refusal(store, t, &old);
    return out;
}

Kv__Reclaimed *tenure_reclaim(struct kv_store *store, struct lock_owner *owner, uint64_t kept_from,
                              const Kv__Reclaim *m, struct arena *a)
{
    Kv__Reclaimed *out = ARENA_NEW(a, Kv__Reclaimed);

    kv__reclaimed__init(out);
    out->n_each = m->n_claims;
    out->each = ARENA_ARRAY(a, Kv__ClaimResult *, m->n_claims + 1);
    for (size_t i = 0; i < m->n_claims; i++)
        out->each[i] = reclaim(store, owner, kept_from, m->claims[i], a);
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
        /* Invariant 2: a lease accepts claims only during its announcement, and grants nothing
         * then. */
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
