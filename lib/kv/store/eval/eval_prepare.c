/* The store's side of two-phase commit: prepared parts and decisions.
 *
 * A part has a durable latch (store/durable/durable_latch.h) from prepare to resolve. The decision
 * record is a meta key of the anchor range. A new leaseholder reads it before it serves.
 *
 *     01 <key> 'd' <transaction>    Kv__DecisionRecord    from the commit until no query can arrive
 *
 * A missing decision proves nothing, because the commit may still arrive. So a query that finds
 * none writes the record "not committed", and a later commit finds that record and fails. The
 * record can be deleted after a time that exceeds the limit from a commit's first prepare to its
 * decision. That time is measured by timestamps that both sides have seen, so pauses and lease
 * moves are harmless. A record "committed" is kept equally long, because the coordinator may have
 * missed the response, unless the coordinator releases it earlier. */
#include "kv/store/eval/eval_internal.h"
#include "kv/kv.pb-c.h"
#include "range/pb.h"
#include "kv/write_set.h"
#include "rpc/message.h"

_Static_assert((int)EVAL_DECIDE_WITHIN_US < (int)KV_DECISION_US,
               "an abort must be remembered for as long as the transaction could commit");

/* ---- records ---- */

static slice record_key(struct arena *a, slice key, uint64_t txn_id)
{
    struct buf b;
    slice      out;

    buf_init(&b, arena_heap(a));
    key_append_local(&b, key);
    buf_put_u8(&b, RECORD_DECISION);
    buf_put_u64be(&b, txn_id);
    out = arena_copy(a, buf_slice(&b));
    buf_deinit(&b);
    return out;
}

static slice lease_end_of(const struct range_lease *lease, struct arena *a)
{
    return lease->end.size > 0 ? arena_copy(a, lease->end) : SLICE_EMPTY;
}

/* ---- parts ---- */

status eval_prepare(struct evaluator *e, struct eval_commit *c, slice anchor, slice batch,
                    uint64_t extra_us)
{
    struct durable_latch *p;
    status                st;

    TRY_RETURN(durable_latch_new_part(e, DURABLE_PREPARED, c->txn_id, batch, &p));
    p->others = ARENA_NEW(p->arena, slice);
    p->others[p->other_count++] = arena_copy(p->arena, anchor);
    p->is_busy = true;
    p->made = hlc_make(
        hlc_wall_us(hlc_last(e->clock)) + MIN(extra_us, (uint64_t)EVAL_DECIDE_WITHIN_US), 0);
    st = eval_await_latch(e, &p->latch);
    if (st_ok(st))
        st = durable_latch_acquire(e, &c->lease, p, c->ts);
    c->ts = MAX(c->ts, p->ts);
    c->refused = status_code(st) == ST_SERIALIZATION;
    /* An abandoned proposal may still apply, so the part stays until it is resolved. */
    durable_latch_end_work(e, p, !st_ok(st) && status_code(st) != ST_OUTCOME_UNKNOWN);
    return st;
}

static status write_part(struct evaluator *e, struct durable_latch *p,
                         const struct range_lease *lease, hlc_ts ts, struct engine_batch *batch)
{
    if (ts != 0) {
        TRY_RETURN(batch_append_at(e->env, batch, p->batch, ts));
        /* Rule 3. The timestamp comes from another clock, so reads that began before now must treat
         * this version as uncertain (certain_from). */
        TRY_RETURN(hlc_update(e->clock, ts));
    }
    TRY_RETURN(durable_latch_delete(e, p, batch));
    TRY_RETURN(replicator_propose(e->replicator, lease, 0, batch));
    if (ts != 0) {
        e->certain_from = MAX(e->certain_from, hlc_last(e->clock));
        eval_note_garbage(e, &(struct eval_commit){.latch = p->latch, .ts = ts});
        e->listener.applied(e->listener.ctx, p->batch); /* also for commits of other nodes */
    }
    return STATUS_OK;
}

status eval_resolve(struct evaluator *e, const struct range_lease *lease, slice key,
                    uint64_t txn_id, hlc_ts ts)
{
    struct engine_batch   batch;
    struct durable_latch *p;
    status                st;

    TRY_RETURN(eval_await_key(e, key));
    while ((p = durable_latch_find(e, DURABLE_PREPARED, txn_id, key)) != NULL && p->is_busy)
        TRY_RETURN(env_wait(e->env, &e->durable.changed, 0));
    if (p == NULL)
        return STATUS_OK;
    p->is_busy = true;
    engine_batch_init(&batch, env_heap(e->env));
    st = write_part(e, p, lease, ts, &batch);
    engine_batch_deinit(&batch);
    durable_latch_end_work(e, p, st_ok(st));
    return st;
}

/* ---- decisions ---- */

static struct decision *decision_find(const struct evaluator *e, slice anchor, uint64_t txn_id)
{
    LIST_FOR_EACH (it, &e->decisions) {
        struct decision *d = CONTAINER_OF(it, struct decision, link);

        if (d->txn_id == txn_id && slice_eq(d->anchor, anchor) && !d->is_doubtful)
            return d;
    }
    return NULL;
}

static struct decision *decision_add(struct evaluator *e, slice anchor, uint64_t txn_id, hlc_ts ts,
                                     hlc_ts made, size_t part_count)
{
    struct arena    *a = arena_new(env_heap(e->env), NULL);
    struct decision *d = ARENA_NEW(a, struct decision);

    d->arena = a;
    d->anchor = arena_copy(a, anchor);
    d->txn_id = txn_id;
    d->ts = ts;
    d->made = made;
    d->parts = ARENA_ARRAY(a, slice, part_count + 1);
    list_push_back(&e->decisions, &d->link);
    return d;
}

static void decision_free(struct decision *d)
{
    list_remove(&d->link);
    arena_free(d->arena);
}

status eval_restore_decision(struct evaluator *e, slice anchor, uint64_t txn_id, slice value)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(e->env), NULL);
    const Kv__DecisionRecord   *m;
    ProtobufCMessage           *unpacked;
    struct decision            *d;

    TRY_RETURN(message_from_row(&kv__decision_record__descriptor, value,
                                "the record of a transaction", a, &unpacked));
    m = (const Kv__DecisionRecord *)unpacked;
    if (decision_find(e, anchor, txn_id) != NULL)
        return STATUS_OK;
    d = decision_add(e, anchor, txn_id, m->ts, m->made, m->n_parts);
    for (; d->part_count < m->n_parts; d->part_count++)
        d->parts[d->part_count] = arena_copy(d->arena, pb_slice(m->parts[d->part_count]));
    return STATUS_OK;
}

/* Also finds the decision of a commit that is still waiting for its proposal's result. */
static status decision_read(struct evaluator *e, slice anchor, uint64_t txn_id,
                            const struct decision **out)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(e->env), NULL);
    struct engine_value         v;

    *out = decision_find(e, anchor, txn_id);
    if (*out != NULL)
        return STATUS_OK;
    TRY_RETURN(engine_get_meta(e->engine, NULL, record_key(a, anchor, txn_id), &v));
    if (v.found)
        TRY_RETURN(eval_restore_decision(e, anchor, txn_id, v.value));
    *out = decision_find(e, anchor, txn_id);
    return STATUS_OK;
}

static uint64_t age_us(hlc_ts now, hlc_ts then)
{
    return hlc_wall_us(now) > hlc_wall_us(then) ? hlc_wall_us(now) - hlc_wall_us(then) : 0;
}

static status put_decision(struct engine_batch *out, slice anchor, uint64_t txn_id,
                           const Kv__DecisionRecord *m)
{
    SCOPED(arena) struct arena *a = arena_new(out->ops.heap, NULL);

    return engine_batch_put_meta(out, record_key(a, anchor, txn_id), message_pack(&m->base, a));
}

/* The commit timestamp alone may be old if the transaction ran for long. */
static hlc_ts made_at(const struct eval_commit *c)
{
    return MAX(c->ts, c->decision->begun);
}

status eval_encode_decision(const struct eval_commit *c)
{
    SCOPED(arena) struct arena *a = arena_new(c->batch->ops.heap, NULL);
    Kv__DecisionRecord          m;

    kv__decision_record__init(&m);
    m.ts = c->ts;
    m.made = made_at(c);
    m.n_parts = c->decision->part_count;
    m.parts = ARENA_ARRAY(a, ProtobufCBinaryData, m.n_parts + 1);
    for (size_t i = 0; i < m.n_parts; i++)
        m.parts[i] = pb_bytes(c->decision->parts[i]);
    return put_decision(c->batch, c->decision->anchor, c->txn_id, &m);
}

/* Call after proposing a record. Only a new lease reads records, and this lease may continue with
 * other bounds or after a lapse. So the record is noted regardless of the lease's state; otherwise
 * it would never be deleted. Returns the decision if it is new and certain. */
static struct decision *note_proposed(struct evaluator *e, status st, slice anchor, uint64_t txn_id,
                                      const Kv__DecisionRecord *m)
{
    if (decision_find(e, anchor, txn_id) != NULL)
        return NULL;
    if (status_code(st) == ST_OUTCOME_UNKNOWN)
        decision_add(e, anchor, txn_id, 0, 0, 0)->is_doubtful = true;
    return st_ok(st) ? decision_add(e, anchor, txn_id, m->ts, m->made, m->n_parts) : NULL;
}

static void note_decision(struct evaluator *e, status st, const struct eval_commit *c)
{
    const struct commit_decision *from = c->decision;
    struct decision              *d = note_proposed(
                     e, st, from->anchor, c->txn_id,
                     &(Kv__DecisionRecord){.ts = c->ts, .made = made_at(c), .n_parts = from->part_count});

    for (; d != NULL && d->part_count < from->part_count; d->part_count++)
        d->parts[d->part_count] = arena_copy(d->arena, from->parts[d->part_count]);
}

static bool is_deciding(const struct evaluator *e, uint64_t txn_id)
{
    LIST_FOR_EACH (it, &e->deciding) {
        if (CONTAINER_OF(it, struct deciding, link)->txn_id == txn_id)
            return true;
    }
    return false;
}

/* Only one fiber at a time decides a transaction. A latch cannot ensure this: the latch on the
 * anchor's key may belong to a transaction that also waits for a decision. */
static status deciding_begin(struct evaluator *e, struct deciding *d)
{
    while (is_deciding(e, d->txn_id))
        TRY_RETURN(env_wait(e->env, &e->resolved, 0));
    list_push_back(&e->deciding, &d->link);
    return STATUS_OK;
}

static void deciding_end(struct evaluator *e, struct deciding *d)
{
    list_remove(&d->link);
    env_broadcast(e->env, &e->resolved);
}

status eval_given_up(void)
{
    return status_with_cause(
        status_new(ST_SERIALIZATION, "could not commit: a part of the transaction has given up"),
        CAUSE_COMMIT_LOST);
}

static status commit_undecided(struct evaluator *e, struct eval_commit *c)
{
    const struct decision *d;
    status                 st;

    TRY_RETURN(decision_read(e, c->decision->anchor, c->txn_id, &d));
    if (d != NULL || age_us(hlc_last(e->clock), c->decision->begun) >= EVAL_DECIDE_WITHIN_US)
        return eval_given_up();
    st = eval_write_latched(e, c);
    note_decision(e, st, c);
    return st;
}

status eval_commit_decision(struct evaluator *e, struct eval_commit *c)
{
    struct deciding d = {.txn_id = c->txn_id};
    status          st;

    TRY_RETURN(deciding_begin(e, &d));
    st = commit_undecided(e, c);
    deciding_end(e, &d);
    return st;
}

static status decide_against(struct evaluator *e, const struct range_lease *lease, slice anchor,
                             uint64_t txn_id)
{
    struct engine_batch batch;
    Kv__DecisionRecord  m;
    status              st;

    kv__decision_record__init(&m);
    TRY_RETURN(hlc_now(e->clock, &m.made));
    engine_batch_init(&batch, env_heap(e->env));
    st = put_decision(&batch, anchor, txn_id, &m);
    if (st_ok(st))
        st = replicator_propose(e->replicator, lease, 0, &batch);
    engine_batch_deinit(&batch);
    (void)note_proposed(e, st, anchor, txn_id, &m);
    return st;
}

status eval_drain_log(struct evaluator *e, const struct range_lease *lease)
{
    struct engine_batch nothing;

    engine_batch_init(&nothing, env_heap(e->env));
    return replicator_propose(e->replicator, lease, 0, &nothing);
}

/* Also finds a decision that its proposer has abandoned. */
static status decision_await(struct evaluator *e, const struct range_lease *lease, slice anchor,
                             uint64_t txn_id, const struct decision **out)
{
    TRY_RETURN(decision_read(e, anchor, txn_id, out));
    if (*out != NULL)
        return STATUS_OK;
    TRY_RETURN(eval_drain_log(e, lease));
    if (!replicator_holds(e->replicator, lease))
        return status_new(ST_SERIALIZATION, "the lease has moved");
    return decision_read(e, anchor, txn_id, out);
}

status eval_decide(struct evaluator *e, const struct range_lease *lease, slice anchor,
                   uint64_t txn_id, bool *committed, hlc_ts *ts)
{
    struct deciding        deciding = {.txn_id = txn_id};
    const struct decision *d;
    status                 st;

    TRY_RETURN(eval_await_key(e, anchor));
    TRY_RETURN(deciding_begin(e, &deciding));
    st = decision_await(e, lease, anchor, txn_id, &d);
    *ts = st_ok(st) && d != NULL ? d->ts : 0;
    *committed = *ts != 0;
    if (st_ok(st) && d == NULL)
        st = decide_against(e, lease, anchor, txn_id);
    deciding_end(e, &deciding);
    return st;
}

void eval_forget_decision(struct evaluator *e, slice anchor, uint64_t txn_id)
{
    struct decision *d = decision_find(e, anchor, txn_id);

    if (d != NULL && d->ts != 0)
        d->done = true;
}

void eval_note_all_resolved(struct evaluator *e, slice anchor, uint64_t txn_id)
{
    struct decision *d = decision_find(e, anchor, txn_id);

    if (d != NULL)
        d->is_resolved_everywhere = true;
}

static bool may_go(const struct evaluator *e, const struct decision *d)
{
    return d->done || (!d->is_doubtful && (d->ts == 0 || d->is_resolved_everywhere) &&
                       age_us(hlc_last(e->clock), d->made) > KV_DECISION_US);
}

/* Delete the obsolete decisions of one range in one batch. */
static status sweep_range(struct evaluator *e, const struct range_lease *lease, struct arena *a,
                          struct engine_batch *batch)
{
    slice start = arena_copy(a, lease->start), end = lease_end_of(lease, a);

    LIST_FOR_EACH (it, &e->decisions) {
        struct decision *d = CONTAINER_OF(it, struct decision, link);

        d->sweeping = may_go(e, d) && key_is_within(d->anchor, start, end);
        if (d->sweeping)
            TRY_RETURN(engine_batch_delete_meta(batch, record_key(a, d->anchor, d->txn_id)));
    }
    TRY_RETURN(replicator_propose(e->replicator, lease, 0, batch));
    LIST_FOR_EACH (it, &e->decisions) {
        struct decision *d = CONTAINER_OF(it, struct decision, link);

        if (d->sweeping)
            decision_free(d);
    }
    return STATUS_OK;
}

/* Replace the placeholder by the decision, if its record was applied. */
static status settle_doubt(struct evaluator *e, const struct range_lease *lease, struct arena *a,
                           struct decision *note)
{
    slice                  anchor = arena_copy(a, note->anchor);
    uint64_t               txn_id = note->txn_id;
    const struct decision *d;
    status                 st;

    decision_free(note);
    st = decision_await(e, lease, anchor, txn_id, &d);
    if (!st_ok(st))
        decision_add(e, anchor, txn_id, 0, 0, 0)->is_doubtful = true;
    return st;
}

/* The first decision that is due and whose lease is local. Forgets those whose lease has moved,
 * since the next leaseholder reads their records. */
static struct decision *first_due(struct evaluator *e, struct range_lease *lease)
{
    LIST_FOR_EACH (it, &e->decisions) {
        struct decision *d = CONTAINER_OF(it, struct decision, link);
        enum range_place place;
        uint64_t         leader;

        if (!d->is_doubtful && !may_go(e, d))
            continue;
        place = replicator_find(e->replicator, d->anchor, lease, &leader);
        if (place == RANGE_HERE)
            return d;
        if (place != RANGE_SOON)
            decision_free(d);
    }
    return NULL;
}

status eval_sweep_decisions(struct evaluator *e)
{
    struct decision   *d;
    struct range_lease lease;
    hlc_ts             now;

    if (!list_empty(&e->decisions))
        TRY_RETURN(hlc_now(e->clock, &now)); /* advances an idle clock for may_go() */
    while ((d = first_due(e, &lease)) != NULL) {
        SCOPED(arena) struct arena *a = arena_new(env_heap(e->env), NULL);
        struct engine_batch         batch;
        status                      st;

        engine_batch_init(&batch, env_heap(e->env));
        st = d->is_doubtful ? settle_doubt(e, &lease, a, d) : sweep_range(e, &lease, a, &batch);
        engine_batch_deinit(&batch);
        TRY_RETURN(st);
    }
    return STATUS_OK;
}

/* ---- leases ---- */

void eval_drop_decisions(struct evaluator *e, slice start, slice end)
{
    LIST_FOR_EACH (it, &e->decisions) {
        struct decision *d = CONTAINER_OF(it, struct decision, link);

        if (key_is_within(d->anchor, start, end))
            decision_free(d);
    }
}
