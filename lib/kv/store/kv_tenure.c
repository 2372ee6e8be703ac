/* A *tenure* is the time during which this store's lock table has the locks of a key: from the
 * start of a lease to its end, through all splits. The tenures form a sorted array that covers the
 * key space. Each extends to the start of the next. */
#include "base/assert.h"
#include "base/sort.h"
#include "kv/util/hash.h"
#include "kv/lock/lock_span.h"
#include "kv/store/kv_store.h"

struct tenure {
    slice           start; /* stored after the struct */
    uint64_t        epoch; /* that began with it; 0: this store has never led these keys */
    uint64_t        begun_us;
    hlc_ts          begun_ts;
    uint64_t        opened_us; /* when it began to grant locks; 0: not yet, or it had no peers */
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

/* ---- the array ---- */

static int compare_start(const void *item, const void *key, void *ctx)
{
    const struct tenure *const *x = item;

    (void)ctx;
    return slice_cmp((*x)->start, *(const slice *)key) <= 0 ? -1 : 1;
}

/* The number of tenures that start at or below `key`. */
static size_t count_upto(const struct kv_store *store, slice key)
{
    return sort_lower_bound(store->tenures, store->tenure_count, sizeof(struct tenure *), &key,
                            compare_start, NULL);
}

static const struct tenure *tenure_at(const struct kv_store *store, slice key)
{
    static const struct tenure none = {0};
    size_t                     count = count_upto(store, key);

    return count > 0 ? store->tenures[count - 1] : &none;
}

/* Make a tenure start at `key`, and return its position. */
static size_t cut_at(struct kv_store *store, slice key)
{
    size_t         at = count_upto(store, key);
    struct tenure *t;

    if (at > 0 && slice_eq(store->tenures[at - 1]->start, key))
        return at - 1;
    t = heap_must_alloc(env_heap(store->env), 1, sizeof *t + key.size);
    *t = *tenure_at(store, key);
    if (key.size > 0)
        memcpy(t + 1, key.data, key.size);
    t->start = slice_make((const char *)(t + 1), key.size);
    HEAP_GROW(env_heap(store->env), store->tenures, store->tenure_count, store->tenure_capacity);
    memmove(&store->tenures[at + 1], &store->tenures[at],
            (store->tenure_count++ - at) * sizeof(struct tenure *));
    store->tenures[at] = t;
    return at;
}

/* The positions of the tenures that make up a span. */
struct positions {
    size_t at, end;
};

static struct positions cut_out(struct kv_store *store, slice start, slice end)
{
    size_t first = cut_at(store, start);

    return (struct positions){first, end.size > 0 ? cut_at(store, end) : store->tenure_count};
}

void tenures_free(struct kv_store *store)
{
    while (store->tenure_count > 0)
        heap_free(store->tenures[--store->tenure_count]);
    heap_free(store->tenures);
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

    for (struct positions p = cut_out(store, e->start, e->end); p.at < p.end; p.at++) {
        DASSERT(!store->tenures[p.at]->is_held); /* its locks would pass without a claim */
        begun.start = store->tenures[p.at]->start;
        *store->tenures[p.at] = begun;
    }
    store->collecting++;
    return begun.epoch;
}

void tenure_open(struct kv_store *store, slice start, slice end, uint64_t epoch, bool has_peers)
{
    ASSERT(store->collecting > 0);
    for (struct positions p = cut_out(store, start, end); p.at < p.end; p.at++) {
        struct tenure *t = store->tenures[p.at];

        if (t->epoch != epoch)
            continue;
        ASSERT(t->is_collecting);
        t->is_collecting = false;
        t->opened_us = has_peers ? env_mono_us(store->env) : 0;
    }
    store->collecting--;
    env_broadcast(store->env, &store->tenures_changed);
}

void tenure_rename(struct kv_store *store, const struct lease_event *e)
{
    for (struct positions p = cut_out(store, e->start, e->end); p.at < p.end; p.at++)
        store->tenures[p.at]->lease = (struct lease_id){e->range_id, e->term, VERSION_UNKNOWN};
}

void tenure_end(struct kv_store *store, const struct lease_event *e)
{
    tenure_rename(store, e); /* it may have been split off without a term of its own */
    for (struct positions p = cut_out(store, e->start, e->end); p.at < p.end; p.at++)
        store->tenures[p.at]->is_held = false;
    env_broadcast(store->env, &store->tenures_changed);
}

bool local_keeps_locks_of(const struct kv_store *store, slice key)
{
    return tenure_at(store, key)->is_held;
}

bool tenure_is_collecting(const struct kv_store *store, slice key)
{
    return tenure_at(store, key)->is_collecting;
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
    size_t first = count_upto(store, start);

    for (size_t i = first - (first > 0); i < store->tenure_count; i++) {
        const struct tenure *t = store->tenures[i];

        if (i >= first && !key_is_below(t->start, end))
            return;
        newest->us = MAX(newest->us, t->begun_us);
        newest->ts = MAX(newest->ts, t->begun_ts);
    }
}

bool tenure_find_newest(const struct kv_store *store, uint64_t us, slice *start)
{
    const struct tenure *newest = NULL;

    for (size_t i = 0; i < store->tenure_count; i++) {
        if (store->tenures[i]->epoch > (newest != NULL ? newest->epoch : 0))
            newest = store->tenures[i];
    }
    if (newest == NULL || env_mono_us(store->env) - newest->begun_us >= us)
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
static slice reclaimed_end(const struct kv_store *store, const Kv__Claim *m, slice lease_end)
{
    size_t next = count_upto(store, pb_slice(m->key));
    slice  end = pb_slice(m->end);

    if (next < store->tenure_count && slice_cmp(store->tenures[next]->start, end) < 0)
        end = store->tenures[next]->start;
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
            pb_bytes(arena_copy(a, reclaimed_end(store, m, out->serves ? lease.end : SLICE_EMPTY)));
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

void local_check_locks(const struct kv_store *store)
{
    enum { LISTED_MAX = 1024, SOUGHT_MAX = 16 }; /* keeps the check fast */
    size_t sought = 0;

    if (store->options.rpc == NULL)
        return;
    if (lock_table_count(eval_locks(store->evaluator)) <= LISTED_MAX)
        check_table(store);
    for (size_t i = 0; i < store->tenure_count; i++) {
        const struct tenure *t = store->tenures[i];

        ASSERT(i == 0 || slice_cmp(store->tenures[i - 1]->start, t->start) < 0);
        ASSERT(t->epoch <= store->epoch);
        /* Invariant 2: a lease accepts claims only during its announcement, and grants nothing
         * then. */
        if (t->is_collecting && sought++ < SOUGHT_MAX)
            ASSERT(store->collecting > 0 && announce_will_open(store, t->epoch));
        /* Invariant 3. */
        ASSERT(t->opened_us == 0 || t->opened_us - t->begun_us >= store->options.grace_us);
    }
    remote_owners_check(store);
}
