/* One-phase commit and counters. */
#include "base/assert.h"
#include "kv/util/hash.h"
#include "kv/store/eval/eval_internal.h"
#include "kv/store/eval/write_ts.h"
#include "kv/write_set.h"

status eval_reads_changed(const struct key_change *c)
{
    status st = status_new(ST_SERIALIZATION, "could not serialize access due to read/write "
                                             "dependencies among transactions");

    st = status_detail(st,
                       "Reason code: Canceled on commit: a row or range that the transaction has "
                       "read was changed.");
    st = with_evidence_of_write(st, key_change_key(c), c->ts);
    return status_hint(st, "The transaction might succeed if retried.");
}

static status above_versions(struct evaluator *e, const struct eval_commit *c, hlc_ts *ts)
{
    for (size_t i = 0; i < c->latch.point_count; i++) {
        struct engine_value v;

        TRY_RETURN(engine_get(e->engine, NULL, c->latch.points[i].key, HLC_TS_MAX, &v));
        if (v.found)
            *ts = MAX(*ts, v.ts + 1);
    }
    return STATUS_OK;
}

static status fix_timestamp(struct evaluator *e, struct eval_commit *c)
{
    struct latch *latch = &c->latch;
    hlc_ts        ts = c->ts;

    if (ts == 0)
        TRY_RETURN(hlc_now(e->clock, &ts));
    if (c->check_versions)
        TRY_RETURN(above_versions(e, c, &ts));
    TRY_RETURN(eval_fix_timestamp(e, &latch, 1, &ts));
    c->pushed = c->ts != 0 && ts > c->ts;
    c->ts = ts;
    return STATUS_OK;
}

static status validate_reads(struct eval_commit *c)
{
    struct key_change change;

    if (c->validate == NULL || c->ts <= c->read_ts)
        return STATUS_OK;
    TRY_RETURN(c->validate(c->validate_arg, c->read_ts, c->ts, &change));
    c->refreshed = true;
    return change.is_changed ? eval_reads_changed(&change) : STATUS_OK;
}

void eval_note_garbage(struct evaluator *e, const struct eval_commit *c)
{
    for (size_t i = 0; i < c->latch.point_count; i++) {
        if (!c->latch.points[i].leaves_no_garbage)
            eval_gc_note(e, c->latch.points[i].key, c->ts);
    }
    /* Too many to queue one by one. */
    if (c->latch.span_count > 0)
        eval_gc_want_sweep(e);
}

static status propose(struct evaluator *e, struct eval_commit *c)
{
    struct replicator_proposal q = {.lease = c->lease,
                                    .txn_id = c->txn_id,
                                    .batch = c->batch,
                                    .purpose = engine_batch_encoded(c->batch)};
    struct stage_entry         entry = {.proposal = &q, .batch = c->batch, .latch = &c->latch};

    if (LIKELY(list_empty(&e->stage.pending)) || !c->latch.may_pass)
        return replicator_propose(e->replicator, &q.lease, q.txn_id, c->batch);
    entry.key = latch_first_key(&c->latch);
    stage_propose(e, &q, 1, &entry, 1);
    return q.st;
}

status eval_write_latched(struct evaluator *e, struct eval_commit *c)
{
    TRY_RETURN(fix_timestamp(e, c));
    if (c->confirm != NULL)
        TRY_RETURN(c->confirm(c->validate_arg));
    TRY_RETURN(validate_reads(c));
    if (c->tables != NULL)
        return replicator_ingest(e->replicator, c->latch.spans, c->latch.span_count, c->tables,
                                 c->ts);
    TRY_RETURN(c->encode(c->encode_arg, c->ts, c->batch));
    if (c->decision != NULL)
        TRY_RETURN(eval_encode_decision(c));
    ASSERT(c->latch.ts == c->ts && c->latch.state == LATCH_UNDECIDED); /* rule 2 */
    ASSERT(c->ts <= hlc_last(e->clock));                               /* rule 3 */
    status st = propose(e, c);

    c->refused = status_code(st) == ST_SERIALIZATION;
    return st;
}

status eval_commit(struct evaluator *e, struct eval_commit *c)
{
    status st;

    c->pushed = c->refreshed = false;
    c->latch.txn_id = c->txn_id;
    c->latch.may_pass = !c->check_versions && c->tables == NULL;
    TRY_RETURN(eval_await_latch(e, &c->latch));
    TRY_RETURN(latches_acquire(&e->latches, &c->latch));
    st = c->decision != NULL ? eval_commit_decision(e, c) : eval_write_latched(e, c);
    if (st_ok(st)) {
        eval_note_garbage(e, c);
        e->stats.commits++;
    } else if (status_code(st) == ST_OUTCOME_UNKNOWN) {
        eval_keep_latch(e, &c->latch);
    }
    latches_release(&e->latches, &c->latch);
    return st;
}

/* ---- counters ---- */

struct increment {
    struct evaluator    *evaluator;
    struct kv_increment *i;
};

static status read_counter(const struct engine_value *v, int64_t *value)
{
    if (v->value.size != sizeof *value)
        return status_new(ST_CORRUPT, "a counter does not hold a number");
    *value = (int64_t)get_u64le(v->value.data);
    return STATUS_OK;
}

static status encode_increment(void *arg, hlc_ts ts, struct engine_batch *out)
{
    const struct increment *a = arg;
    struct kv_increment    *i = a->i;
    struct engine_value     v;
    int64_t                 old = 0;
    char                    bytes[8];

    TRY_RETURN(engine_get(a->evaluator->engine, NULL, i->key, HLC_TS_MAX, &v));
    if (!i->set && v.found && !v.tombstone)
        TRY_RETURN(read_counter(&v, &old));
    if (__builtin_add_overflow(old, i->delta, &i->value))
        return status_new(ST_NUMERIC_OUT_OF_RANGE, "bigint out of range");
    put_u64le(bytes, (uint64_t)i->value);
    return engine_batch_put(out, i->key, ts, slice_make(bytes, sizeof bytes));
}

status eval_increment(struct evaluator *e, const struct range_lease *lease, struct kv_increment *i)
{
    struct increment    arg = {e, i};
    struct latch_point  point = {.key = i->key, .hash = key_hash(i->key)};
    struct engine_batch batch;
    status              st;

    engine_batch_init(&batch, env_heap(e->env));
    struct eval_commit c = {
        .lease = *lease,
        .latch = {.points = &point, .point_count = 1},
        .check_versions = true,
        .encode = encode_increment,
        .encode_arg = &arg,
        .batch = &batch,
    };
    st = eval_commit(e, &c);
    engine_batch_deinit(&batch);
    return st;
}

status eval_counter_get(struct evaluator *e, slice key, int64_t *value, bool *found)
{
    struct engine_value v;

    TRY_RETURN(eval_get_newest(e, key, key_hash(key), &v));
    *found = v.found && !v.tombstone;
    return *found ? read_counter(&v, value) : STATUS_OK;
}
