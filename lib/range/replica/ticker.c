/* Raft ticks, and the pacing of work that affects many groups at once
 * (docs/design/05-replication.md, "Pacing").
 *
 * A replica that is not halted is in one of three lists of its store, after its first ready pass:
 * - `ticking`: it gets every tick.
 * - `quiescent`: it needs no ticks. The most recently active replica comes first.
 * - `deferred`: it may need ticks, or has yet to learn that a peer store has changed.
 *
 * The ticker resumes deferred replicas as fast as the ticking ones finish. A message or a request
 * resumes a replica immediately. Ticks only trigger campaigns and retries, so a delay is safe. */
#include "range/keys.h"
#include "range/knobs.h"
#include "range/replica/store_internal.h"

enum {
    TURN_TICKS = 50,  /* then a group that makes no progress gives way to others */
    RESUME_PARTS = 8, /* of RAFT_TICKING_MAX: the most that one tick resumes */
    RESUME_LEAST = 2,
    PAUSE_FACTOR = 4, /* the ticker pauses this much longer than it has run */
};

static bool is_frozen(const struct replica *r)
{
    return r->desc != NULL && r->desc->frozen_for != 0;
}

static bool needs_ticks(const struct replica *r)
{
    return raft_needs_tick(r->raft) || is_frozen(r);
}

/* ---- the lists ---- */

void ticker_remove(struct replica *r)
{
    r->s->ticking_count -= r->is_ticking;
    r->is_ticking = r->is_deferred = false;
    list_remove(&r->ticking);
}

static void quiesce(struct replica *r)
{
    ticker_remove(r);
    list_push_front(&r->s->quiescent, &r->ticking);
}

void ticker_defer(struct replica *r)
{
    ticker_remove(r);
    r->is_deferred = true;
    list_push_back(&r->s->deferred, &r->ticking);
}

void ticker_update(struct replica *r)
{
    struct store *s = r->s;

    if (r->is_ticking || replica_is_halted(r))
        return;
    if (!needs_ticks(r)) {
        quiesce(r);
        return;
    }
    ticker_remove(r);
    r->is_ticking = true;
    r->turn_ticks = 0;
    s->ticking_count++;
    list_push_back(&s->ticking, &r->ticking);
    env_signal(s->env, &s->tick_wake);
}

/* ---- changes of peer stores ---- */

bool replica_note_peers(struct replica *r)
{
    struct store *s = r->s;
    bool          is_affected = false;

    if (LIKELY(r->peer_serial == s->peer_serial))
        return false;
    for (size_t i = 0; r->desc != NULL && i < r->desc->replica_count; i++) {
        const struct replica_desc *d = &r->desc->replicas[i];

        if ((uintptr_t)umap_get(&s->peer_serials, d->node_id) > r->peer_serial) {
            raft_peer_changed(r->raft, d->replica_id);
            is_affected = true;
        }
    }
    r->peer_serial = s->peer_serial;
    if (is_affected)
        replica_note_space(r);
    return is_affected;
}

bool replica_catch_up(struct replica *r)
{
    if (replica_is_halted(r) || (!replica_note_peers(r) && !r->is_deferred))
        return false;
    replica_mark(r);
    store_schedule_ready(r->s);
    return true;
}

size_t ticker_budget(const struct store *s)
{
    size_t max = KNOB(RAFT_TICKING_MAX), unused = max - MIN(max, s->ticking_count);

    return MAX(MIN(unused, max / RESUME_PARTS) >> s->resume_halvings, (size_t)RESUME_LEAST);
}

/* Unaffected replicas cost little, so they have a higher limit. */
static void resume_some(struct store *s)
{
    size_t budget = ticker_budget(s);

    for (size_t seen = 0;
         budget > 0 && !list_empty(&s->deferred) && !KNOB_REACHED(seen, RAFT_TICKING_MAX); seen++) {
        struct replica *r = CONTAINER_OF(s->deferred.next, struct replica, ticking);

        budget -= replica_catch_up(r);
        ticker_remove(r);
        list_push_back(&s->quiescent, &r->ticking); /* until its ready pass */
    }
}

static bool has_system_keys(const struct replica *r)
{
    return r->desc != NULL && (r->desc->start.size == 0 || key_is_system(r->desc->start));
}

void ticker_resume_first(struct store *s)
{
    for (size_t i = 0; i < s->replica_count && has_system_keys(s->by_start[i]); i++)
        replica_catch_up(s->by_start[i]);
    resume_some(s);
    if (!list_empty(&s->deferred))
        env_signal(s->env, &s->tick_wake);
}

void store_on_peer_changed(void *store, uint64_t node_id)
{
    struct store *s = store;

    umap_put(&s->peer_serials, node_id, (void *)(uintptr_t)++s->peer_serial);
    if (s->ticker == NULL) /* the store is opening, and all replicas are deferred */
        return;
    LIST_FOR_EACH (link, &s->ticking)
        replica_catch_up(CONTAINER_OF(link, struct replica, ticking));
    list_splice(&s->deferred, &s->quiescent);
    ticker_resume_first(s);
}

/* ---- ticks ---- */

static bool gives_way(struct replica *r)
{
    return ++r->turn_ticks > TURN_TICKS &&
           KNOB_EXCEEDED(2 * r->s->ticking_count, RAFT_TICKING_MAX) && list_empty(&r->waiters) &&
           r->change == CHANGE_NONE && !is_frozen(r) && !has_system_keys(r);
}

static void tick_all(struct store *s)
{
    metric_add(&s->metrics.ticks, s->ticking_count);
    LIST_FOR_EACH (link, &s->ticking) {
        struct replica *r = CONTAINER_OF(link, struct replica, ticking);

        if (is_frozen(r))
            merge_cleanup_tick(r);
        if (replica_is_halted(r))
            continue;
        if (!needs_ticks(r)) {
            quiesce(r);
        } else if (gives_way(r)) {
            ticker_defer(r);
        } else if (raft_needs_tick(r->raft) && raft_tick(r->raft)) {
            replica_mark(r);
        }
    }
}

/* Raft has priority over requests, so a late tick means that the thread has no time left for them.
 * Heartbeats would be late next. */
static void adapt_budget(struct store *s, uint64_t period_us)
{
    if (list_empty(&s->deferred))
        s->resume_halvings = 0;
    else if (period_us > s->o.tick_us * 3 / 2)
        s->resume_halvings += ticker_budget(s) > RESUME_LEAST;
    else
        s->resume_halvings -= s->resume_halvings > 0;
}

/* Until this store may vote it may not campaign either, so its groups get no ticks. */
void store_ticker(struct env *env, void *store)
{
    struct store *s = store;
    uint64_t      busy_us = 0;

    while (!s->is_closing) {
        bool     has_unverified = !closed_ts_verify_leases(s->base.closed_ts);
        uint64_t slept_us, woken_us;

        if (list_empty(&s->ticking) && list_empty(&s->deferred) && !has_unverified) {
            env_wait_uncancelled(env, &s->tick_wake);
            continue;
        }
        slept_us = env_mono_us(env);
        st_clear(env_sleep_us(env, MAX(s->o.tick_us, PAUSE_FACTOR * busy_us)));
        woken_us = env_mono_us(env);
        adapt_budget(s, woken_us - slept_us);
        if (liveness_may_vote(s->live))
            tick_all(s);
        if (liveness_may_vote(s->live) || s->ticking_count < KNOB(RAFT_TICKING_MAX))
            resume_some(s);
        store_process_ready(s);
        busy_us = list_empty(&s->deferred) ? 0 : MIN(env_mono_us(env) - woken_us, s->o.tick_us);
    }
}
