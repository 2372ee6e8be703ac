#include "range/replica/replica_repair.h"

#include "range/replica/snapshot_internal.h"
#include "storage/damage.h"

enum {
    PAUSE_MIN_US = 50 * 1000, /* between two rounds; doubles while nothing is repaired */
    PAUSE_MAX_US = 3 * 1000 * 1000,
    REQUESTS_MAX = 64, /* in one round */
};

struct round {
    struct store *s;
    uint64_t      version; /* store.versions before the engine's report */
    unsigned      requests;
};

/* ---- at the leader ---- */

void repair_take_request(struct store *s, uint64_t node_id, const Kv__ReplicaNotice *n)
{
    struct replica *r = store_replica(s, n->range_id);

    if (r != NULL && r->role == RAFT_LEADER && !replica_is_halted(r) && r->snapshots == 0 &&
        n->replica_id != r->id && replica_node_of(r, n->replica_id) == node_id)
        snapshot_send_repair(r, n->replica_id);
}

/* ---- at the damaged store ---- */

/* The choice is random, because some of the other replicas may be damaged too. 0: there is none. */
static uint64_t choose_successor(const struct replica *r)
{
    uint64_t nodes[REPLICAS_MAX];
    size_t   count = 0;

    for (size_t i = 0; i < r->desc->replica_count; i++) {
        const struct replica_desc *d = &r->desc->replicas[i];

        if (d->type == REPLICA_VOTER && d->replica_id != r->id && store_supports(r->s, d->node_id))
            nodes[count++] = d->node_id;
    }
    return count > 0 ? nodes[env_rand64(r->s->env) % count] : 0;
}

/* A replica whose version has changed may have been repaired since the report. */
static void MAY_YIELD request_repair(struct round *x, struct replica *r)
{
    struct store     *s = x->s;
    Kv__ReplicaNotice n = KV__REPLICA_NOTICE__INIT, *notices[] = {&n};
    Kv__RaftMessages  m = KV__RAFT_MESSAGES__INIT;
    uint64_t          node_id;

    if (r->state != REPLICA_MEMBER || r->version > x->version)
        return;
    node_id = r->role == RAFT_LEADER ? choose_successor(r) : replica_node_of(r, r->leader);
    if (node_id == 0 || !store_supports(s, node_id))
        return;
    r->wants_repair = true;
    n.range_id = r->range_id;
    n.replica_id = r->id;
    m.repairs = notices;
    m.n_repairs = 1;
    if (r->role == RAFT_LEADER)
        st_clear(store_transfer_lease(s, r->range_id, node_id)); /* the next round retries */
    rpc_send(s->o.rpc, node_id, RPC_RAFT, &m.base);
    x->requests++;
}

/* Only a snapshot can give these keys to a replica, so the lock keeps them unowned. A replica that
 * had them before a split must not return in a replay. */
static status clear_unowned(struct store *s, slice start, slice end)
{
    status st = STATUS_OK;

    TRY_RETURN(env_mutex_lock(s->env, &s->snapshots->installing, 0));
    if (store_span_in(s, start, end) == NULL) {
        st = store_settle_bounds(s);
        if (st_ok(st))
            st = engine_drop_span(s->o.engine, start, end);
    }
    env_mutex_unlock(s->env, &s->snapshots->installing);
    return st;
}

static status replace_span(struct round *x, struct arena *a, struct lost_span rest,
                           bool *has_cleared)
{
    while (x->requests < REQUESTS_MAX && !store_is_ending(x->s)) {
        const struct replica_span *r = store_span_in(x->s, rest.start, rest.end);
        bool  is_owned = r != NULL && slice_cmp(r->keys.start, rest.start) <= 0;
        slice end = r != NULL ? arena_copy(a, is_owned ? r->keys.end : r->keys.start) : rest.end;

        if (is_owned)
            request_repair(x, r->replica);
        else
            TRY_RETURN(clear_unowned(x->s, rest.start, end));
        *has_cleared |= !is_owned;
        if (!span_ends_before(end, rest.end))
            break;
        rest.start = end;
        if (env_yield_due(x->s->env))
            env_yield(x->s->env);
    }
    return STATUS_OK;
}

static status run_round(struct store *s)
{
    SCOPED(arena) struct arena *a = arena_new(s->heap, NULL);
    struct round                x = {.s = s, .version = s->versions};
    struct damage_report        report;
    bool                        has_cleared = false;
    status                      st = engine_review_damage(s->o.engine, a, &report);

    s->snapshots->is_beyond_repair = report.affects_store;
    for (size_t i = 0; i < report.count && st_ok(st) && !report.affects_store; i++)
        st = replace_span(&x, a, report.spans[i], &has_cleared);
    return st_ok(st) && has_cleared ? engine_checkpoint(s->o.engine) : st;
}

static bool has_damage(const struct store *s)
{
    struct engine_stats stats;

    engine_stats(s->o.engine, &stats);
    return stats.damage > 0;
}

static void repair_fiber(struct env *env, void *store)
{
    struct store *s = store;
    uint64_t      pause_us = PAUSE_MIN_US;

    while (has_damage(s) && !store_is_ending(s)) {
        uint64_t repaired = metric_get(&s->metrics.repaired), until_us;
        status   st = run_round(s);

        if (!st_ok(st) && !store_is_ending(s))
            log_warn(env_log(env), "could not repair a damaged table; trying again", kv_status(st));
        st_clear(st);
        until_us = env_deadline(env, pause_us);
        do
            st_clear(env_sleep_us(env, PAUSE_MIN_US));
        while (env_mono_us(env) < until_us && repaired == metric_get(&s->metrics.repaired) &&
               !store_is_ending(s));
        pause_us = repaired == metric_get(&s->metrics.repaired)
                       ? MIN(2 * pause_us, (uint64_t)PAUSE_MAX_US)
                       : PAUSE_MIN_US;
    }
    s->snapshots->is_repairing = false;
    store_background_ended(s);
}

enum store_damage store_repair_damage(struct store *s)
{
    struct snapshots *n = s->snapshots;

    if (!has_damage(s))
        return STORE_SOUND;
    if (!n->is_repairing && !store_is_ending(s)) {
        status st = store_spawn(s, "replica repair", repair_fiber, s);

        n->is_repairing = st_ok(st);
        st_clear(st); /* the next call retries */
    }
    return n->is_beyond_repair ? STORE_BEYOND_REPAIR : STORE_REPAIRING;
}
