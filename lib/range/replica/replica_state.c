/* The state transitions of a replica. */
#include "range/replica/store_internal.h"

static const unsigned next_states[] = {
#define X(state, halted, next) (next) | REPLICA_BIT(STOPPED),
    REPLICA_STATES(X)
#undef X
};

static void stop_work(struct replica *r)
{
    list_remove(&r->dirty);
    list_remove(&r->applying);
    ticker_remove(r);
    if (r->state != REPLICA_SUBSUMED)
        lease_end(r);
    proposals_fail(r);
    closed_ts_note(r);
    r->ingested_index = 0;
    r->version = ++r->s->versions; /* invalidate running reads: its keys may be replaced */
}

static void resume_work(struct replica *r)
{
    env_broadcast(r->s->env, &r->s->idle);
    replica_mark(r);
    replica_want_apply(r);
}

void replica_move(struct replica *r, enum replica_state to)
{
    bool was_halted = replica_is_halted(r);

    if (r->state == REPLICA_STOPPED)
        return; /* the calling fiber was waiting when the store stopped */
    ASSERT((next_states[r->state] & (1U << to)) != 0);
    r->state = to;
    if (replica_is_halted(r))
        stop_work(r);
    else if (was_halted)
        resume_work(r);
}

void replica_halt(struct replica *r, enum replica_state to)
{
    struct store *s = r->s;

    replica_move(r, to);
    ASSERT(replica_is_halted(r));
    while ((s->applying_now == r || r->is_ingesting || r->writes_pending > 0) &&
           !store_is_ending(s))
        env_wait_uncancelled(s->env, &s->idle);
}

void replica_resume(struct replica *r)
{
    if (r->desc == NULL)
        replica_move(r, REPLICA_STATELESS);
    else if (range_desc_replica(r->desc, r->id) != NULL)
        replica_move(r, REPLICA_MEMBER);
    else
        replica_await_end(r);
}

struct replica *store_await_replica(struct store *s, uint64_t range_id)
{
    struct replica *r;

    while ((r = store_replica(s, range_id)) != NULL && replica_is_halted(r) &&
           r->state != REPLICA_OPENING && !store_is_ending(s))
        env_wait_uncancelled(s->env, &s->idle);
    return r;
}
