/* Confirms that a local transaction has held all its locks without interruption.
 *
 * A lock in the local table is held while its lease is. A claim is guaranteed for `grace_us`
 * after its store has confirmed the stamp, because no successor grants a lock earlier. A catalog
 * lease gives a longer guarantee (catalog_lease.h). */
#include "base/assert.h"
#include "env/cross_region.h"
#include "kv/advisory.h"
#include "kv/catalog_lease.h"
#include "kv/gateway/claims.h"
#include "kv/gateway/dispatch.h"
#include "kv/table_locks.h"
#include "rpc/distance.h"
#include "env/spans.h"

enum { POLL_US = 50 * 1000 }; /* to retry when a confirmation fiber could not start */

/* ---- locks in the local table ---- */

static const struct lease_id *own_lease(const struct kv_txn *t, size_t position)
{
    return position < KV_TXN_LEASES ? &t->leases[position]
                                    : &t->more_leases[position - KV_TXN_LEASES];
}

void own_lease_note(struct kv *kv, struct kv_txn *t, struct lease_id id)
{
    t->has_own_rows = true;
    for (size_t i = t->lease_count; i > 0; i--) {
        if (memcmp(own_lease(t, i - 1), &id, sizeof id) == 0)
            return;
    }
    if (t->lease_count < KV_TXN_LEASES) {
        t->leases[t->lease_count++] = id;
        return;
    }
    HEAP_GROW(env_heap(kv->env), t->more_leases, t->lease_count - KV_TXN_LEASES, t->more_capacity);
    t->more_leases[t->lease_count++ - KV_TXN_LEASES] = id;
    t->leases_held_us = 0;
}

void own_lock_note(struct kv *kv, struct kv_txn *t, const struct kv_lock *l)
{
    bool had_rows = t->has_own_rows;

    own_lease_note(kv, t, lease_id_of(&l->lease));
    t->has_own_rows = had_rows || l->strength > LOCK_SHARE || !is_leased_descriptor(l->key);
}

void own_leases_forget(struct kv_txn *t)
{
    if (UNLIKELY(t->more_leases != NULL))
        heap_free(t->more_leases);
    t->more_leases = NULL;
    t->lease_count = t->more_capacity = 0;
}

struct noting {
    struct kv     *kv;
    struct kv_txn *txn;
};

static void note_lease(void *ctx, struct lease_id lease)
{
    const struct noting *n = ctx;

    own_lease_note(n->kv, n->txn, lease);
}

/* Recompute the leases after one has ended or was split. False: some lock has no lease at the
 * moment. */
static bool find_own_leases(struct kv *kv, struct kv_txn *t)
{
    t->lease_count = 0;
    if (local_leases_of(kv->store, &t->owner, note_lease, &(struct noting){kv, t}))
        return true;
    own_lease_note(kv, t, (struct lease_id){.version = VERSION_UNKNOWN});
    return false;
}

static bool own_leases_hold(struct kv *kv, struct kv_txn *t, uint64_t age_us)
{
    /* With many leases, checking each would cost more than the read that needs the check. */
    uint64_t now_us = t->lease_count > KV_TXN_LEASES ? env_mono_us(kv->env) : 0;

    if (now_us != 0 && t->leases_held_us != 0 && now_us - t->leases_held_us < age_us)
        return true;
    for (size_t i = 0; i < t->lease_count; i++) {
        if (!local_holds(kv->store, *own_lease(t, i)))
            return find_own_leases(kv, t);
    }
    t->leases_held_us = now_us;
    return true;
}

/* ---- at the gateway ---- */

enum claim_state { HELD, ASKED, DOUBTED };

/* The certainty that a call at `now_us` requires. */
struct need {
    enum kv_certainty          certainty;
    bool                       only_system_locks, only_doubted;
    const struct latched_keys *latched; /* may be NULL */
    uint64_t                   now_us, age_us;
    bool                       crosses; /* out: a store in another region was queried */
};

/* A distant store's response is old when it arrives. For such a store, "recent" is the age that
 * grants_upkeep() maintains, so that no statement waits. */
static uint64_t needed_since_us(const struct kv *kv, const struct grant *g, const struct need *n)
{
    uint64_t age_us = n->age_us, distance_us;

    if (n->certainty == KV_LOCKS_RECENT &&
        (distance_us = rpc_distance_us(kv->options.rpc, g->stamp.node)) > 0)
        age_us = 2 * (REPORT_US + distance_us);
    return n->now_us - MIN(n->now_us, age_us);
}

/* Request confirmation of the claims whose last confirmation is too old. */
static enum claim_state review_claims(struct kv *kv, const struct kv_txn *t, struct need *n)
{
    enum claim_state claim_state = HELD;

    if (t->claims == NULL)
        return HELD;
    claims_mark_needed(t->claims, n->latched);
    LIST_FOR_EACH (it, &t->claims->groups) {
        const struct claim_group *s = CONTAINER_OF(it, struct claim_group, link);
        const struct grant       *g = s->grant;

        if (!s->is_needed || (n->only_system_locks && !s->has_system_lock))
            continue;
        if (n->now_us < g->safe_until_us && n->certainty != KV_LOCKS_ASKED)
            continue;
        if (g->is_doubted)
            return DOUBTED;
        if (!n->only_doubted && g->held_us < needed_since_us(kv, g, n)) {
            grants_ask(kv, g->stamp.node);
            n->crosses |= rpc_is_in_other_region(kv->options.rpc, g->stamp.node);
            claim_state = ASKED;
        }
    }
    return claim_state;
}

static status await_answers(struct kv *kv)
{
    status st = env_wait(kv->env, &kv->grants_changed, env_deadline(kv->env, POLL_US));

    if (status_code(st) != ST_TIMED_OUT)
        return st;
    st_clear(st);
    return STATUS_OK;
}

static status await_confirmation(struct kv *kv, struct kv_txn *t, struct need need)
{
    struct attempts tries = {0};

    need.now_us = env_mono_us(kv->env);
    while (!t->owner.lost) {
        enum claim_state claim_state = review_claims(kv, t, &need);

        if (claim_state == DOUBTED)
            TRY_RETURN(claims_renew(kv, t->claims));
        else if (claim_state == ASKED)
            TRY_RETURN(await_answers(kv));
        else if (own_leases_hold(kv, t, need.age_us))
            break;
        else /* the lease will resume, or end and leave claims */
            TRY_RETURN(attempt_pause(kv, &tries, SLICE_EMPTY));
    }
    env_add_cross_region_waits(kv->env, need.crosses);
    return t->owner.lost ? locks_were_lost() : STATUS_OK;
}

static uint64_t allowed_age_us(const struct kv *kv, enum kv_certainty certainty)
{
    switch (certainty) {
    case KV_LOCKS_RECENT:
        return RECENT_US;
    case KV_LOCKS_CURRENT:
        return on_any_clock(kv->options.grace_us);
    case KV_LOCKS_ASKED:
        break;
    }
    return 0;
}

static inline status confirm(struct kv *kv, struct kv_txn *t, struct need need)
{
    status st;

    need.age_us = allowed_age_us(kv, need.certainty);
    if (LIKELY(!t->owner.lost && t->claims == NULL && own_leases_hold(kv, t, need.age_us)))
        return STATUS_OK;
    st = await_confirmation(kv, t, need);
    if (st_ok(st) || status_code(st) == ST_CANCELLED)
        return st;
    t->owner.lost = true;
    st_clear(st);
    return locks_were_lost();
}

status kv_confirm_locks(struct kv *kv, struct kv_txn *t, enum kv_certainty certainty)
{
    if (on_worker())
        return dispatch_confirm_locks(kv, t, certainty, false);
    return confirm(kv, t, (struct need){.certainty = certainty});
}

status kv_confirm_table_locks(struct kv *kv, struct kv_txn *t)
{
    if (on_worker())
        return dispatch_confirm_locks(kv, t, KV_LOCKS_CURRENT, true);
    return confirm(kv, t, (struct need){.certainty = KV_LOCKS_CURRENT, .only_system_locks = true});
}

status locks_await_moves(struct kv *kv, struct kv_txn *t)
{
    return confirm(kv, t, (struct need){.certainty = KV_LOCKS_RECENT, .only_doubted = true});
}

status locks_confirm_unlatched(struct kv *kv, struct kv_txn *t, const struct latched_keys *latched)
{
    return confirm(kv, t, (struct need){.certainty = KV_LOCKS_CURRENT, .latched = latched});
}

/* Uses the age that kv_confirm_locks() accepts from a remote store for KV_LOCKS_CURRENT. */
uint64_t locks_sure_until_us(struct kv *kv, const struct kv_txn *t)
{
    uint64_t age_us = allowed_age_us(kv, KV_LOCKS_CURRENT);
    uint64_t until_us = env_deadline(kv->env, age_us);

    if (t->owner.lost || t->lease_count > KV_TXN_LEASES)
        return 0;
    for (size_t i = 0; i < t->lease_count; i++)
        if (!local_holds(kv->store, t->leases[i]))
            return 0;
    if (t->claims == NULL)
        return until_us;
    LIST_FOR_EACH (it, &t->claims->groups) {
        const struct grant *g = CONTAINER_OF(it, struct claim_group, link)->grant;
        uint64_t            held_us = g->is_doubted ? 0 : g->held_us + age_us;

        until_us = MIN(until_us, MAX(g->safe_until_us, held_us));
    }
    return until_us;
}

static uint64_t held_at(struct kv *kv, struct kv_txn *t)
{
    uint64_t held_us = env_mono_us(kv->env);

    if (t->owner.lost || !own_leases_hold(kv, t, 0))
        return 0;
    if (t->claims == NULL)
        return held_us;
    LIST_FOR_EACH (it, &t->claims->groups) {
        const struct grant *g = CONTAINER_OF(it, struct claim_group, link)->grant;

        if (g->is_doubted) /* for example, a split has outdated the stamp */
            claims_renew_soon(kv, t->claims);
        if (g->held_us + RECENT_US < held_us)
            grants_ask(kv, g->stamp.node);
        held_us = MIN(held_us, g->held_us);
    }
    return held_us;
}

void kv_locks_held_at(struct kv *kv, struct kv_txn *const *txns, size_t count, uint64_t *held_us)
{
    if (on_worker()) {
        dispatch_locks_held_at(kv, txns, count, held_us);
        return;
    }
    for (size_t i = 0; i < count; i++)
        held_us[i] = held_at(kv, txns[i]);
}

status kv_confirm_each(struct kv *kv, struct kv_txn *const *txns, size_t count,
                       enum kv_certainty certainty, size_t *failed)
{
    if (on_worker())
        return dispatch_confirm_each(kv, txns, count, certainty, failed);
    for (*failed = 0; *failed < count; ++*failed)
        TRY_RETURN(kv_confirm_locks(kv, txns[*failed], certainty));
    return STATUS_OK;
}

/* ---- for a commit at another store ---- */

/* Which locks of the local table that store must confirm. */
enum own_locks { OWN_NONE, OWN_TABLE_LOCKS, OWN_ANY };

static bool is_latched(const void *ctx, slice key, UNUSED enum lock_strength strength)
{
    const struct latched_keys *latched = ctx;

    return latched->has(latched->ctx, key);
}

static bool is_latched_or_leased(const void *ctx, slice key, enum lock_strength strength)
{
    return (strength <= LOCK_SHARE && is_leased_descriptor(key)) || is_latched(ctx, key, strength);
}

static enum own_locks own_locks_of(const struct kv *kv, const struct kv_txn *t,
                                   const struct latched_keys *latched)
{
    if (t->lease_count == 0)
        return OWN_NONE;
    if (!t->has_own_rows)
        return OWN_TABLE_LOCKS;
    if (latched == NULL ||
        local_has_other_lock(kv->store, &t->owner, is_latched_or_leased, latched))
        return OWN_ANY;
    return local_has_other_lock(kv->store, &t->owner, is_latched, latched) ? OWN_TABLE_LOCKS
                                                                           : OWN_NONE;
}

/* How long catalog_lease.h guarantees those locks; 0: it does not apply. */
static uint64_t own_locks_safe_us(const struct kv *kv, const struct kv_txn *t, enum own_locks own)
{
    if (own == OWN_NONE)
        return t->covers != NULL ? lease_max_us(&kv->options) : 0;
    return own == OWN_TABLE_LOCKS ? lease_of_own_holds_us(kv) : 0;
}

/* The store's clock showed at least clock_us when that response arrived here. */
static uint64_t on_clock_of(const struct store_clock *c, uint64_t until_us)
{
    return c->clock_us != 0 && until_us > c->answered_us
               ? c->clock_us + on_any_clock(until_us - c->answered_us)
               : 0;
}

/* List the stamps of catalog leases first. The catalog's leaseholder may be distant, and a store
 * that must confirm other locks can then skip it. */
static void put_leased(struct kv_txn *t, const struct store_clock *clock, struct arena *a,
                       Kv__LockStamps *out, size_t *capacity)
{
    uint64_t until_us = UINT64_MAX;

    LIST_FOR_EACH (it, &t->claims->groups) {
        const struct grant *g = CONTAINER_OF(it, struct claim_group, link)->grant;

        if (!g->is_leased)
            continue;
        ARENA_GROW(a, out->stamps, out->n_stamps, *capacity);
        out->stamps[out->n_stamps++] = stamp_put(a, &g->stamp);
        out->leased++;
        until_us = MIN(until_us, g->safe_until_us);
    }
    if (out->leased == 0)
        return;
    out->leased_until_us = on_clock_of(clock, until_us);
    t->safe_until_us = MAX(t->safe_until_us, until_us); /* invariant 6 of catalog_lease.h */
}

/* Add the other stamps of the claims. Returns until when the store may rely on all claims without
 * asking. */
static uint64_t put_claims(const struct kv *kv, const struct kv_txn *t, uint64_t node,
                           struct arena *a, Kv__LockStamps *out, size_t *capacity)
{
    uint64_t grace_us = allowed_age_us(kv, KV_LOCKS_CURRENT), until_us = UINT64_MAX;

    LIST_FOR_EACH (it, &t->claims->groups) {
        const struct claim_group *s = CONTAINER_OF(it, struct claim_group, link);
        const struct grant       *g = s->grant;

        if (!s->is_needed)
            continue;
        if (!out->is_covered || !g->is_leased) {
            ARENA_GROW(a, out->stamps, out->n_stamps, *capacity);
            out->stamps[out->n_stamps++] = stamp_put(a, &g->stamp);
        }
        if (g->stamp.node != node || g->is_leased)
            until_us =
                MIN(until_us, MAX(g->safe_until_us, g->held_us != 0 ? g->held_us + grace_us : 0));
    }
    return until_us;
}

Kv__LockStamps *locks_put_stamps(struct kv *kv, struct kv_txn *t,
                                 const struct kv_participant *store,
                                 const struct latched_keys *latched, struct arena *a)
{
    Kv__LockStamps           *out = ARENA_NEW(a, Kv__LockStamps);
    enum own_locks            own = own_locks_of(kv, t, latched);
    uint64_t                  own_us = own_locks_safe_us(kv, t, own), until_us;
    const struct store_clock *clock = &store->clock;
    size_t                    capacity = 0;

    kv__lock_stamps__init(out);
    if (store->owner_serial == 0) {
        clock = grantor_clock(kv, store->node);
        out->clock_serial = clock->owner_serial;
    }
    out->is_covered = t->covers != NULL;
    until_us = env_deadline(kv->env, MAX(allowed_age_us(kv, KV_LOCKS_CURRENT), own_us));
    if (out->is_covered && t->claims != NULL)
        put_leased(t, clock, a, out, &capacity);
    for (size_t i = 0; i < t->lease_count && own != OWN_NONE; i++) {
        struct stamp stamp = {.node = kv->options.node_id, .lease = *own_lease(t, i)};

        ARENA_GROW(a, out->stamps, out->n_stamps, capacity);
        out->stamps[out->n_stamps++] = stamp_put(a, &stamp);
        if (!local_holds(kv->store, stamp.lease))
            until_us = 0;
    }
    if (t->claims != NULL) {
        uint64_t claims_until_us;

        claims_mark_needed(t->claims, latched);
        claims_until_us = put_claims(kv, t, store->node, a, out, &capacity);
        until_us = MIN(until_us, claims_until_us);
    }
    if (own_us != 0)
        t->safe_until_us = MAX(t->safe_until_us, until_us);
    out->until_us = on_clock_of(clock, until_us);
    return out;
}

void locks_outlast_guarantee(struct kv *kv, const struct kv_txn *t)
{
    bool     cancellable = env_set_cancellable(kv->env, false);
    uint64_t now_us;

    while ((now_us = env_mono_us(kv->env)) < t->safe_until_us)
        st_clear(env_pause_us(kv->env, SPAN_EXPIRY, t->safe_until_us - now_us));
    env_set_cancellable(kv->env, cancellable);
}
