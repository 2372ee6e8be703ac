/* The in-memory state of staged parts, and their records.
 *
 * A part's record uses one meta key throughout: first for the writes, then for the commit marker or
 * the refusal. A decision changes the in-memory state immediately, and the record follows later
 * (stage_write.c). If the lease ends before that, the next leaseholder finds the older record, and
 * recovery reaches the same decision. */
#include "base/assert.h"
#include "base/planted.h"
#include "kv/store/eval/eval_internal.h"

enum { SPLIT_US = 2 * 1000 * 1000 }; /* how long parts end at a refused split key */
enum { SPLIT_KEYS_SIZE_MAX = 64 << 10 };

void stage_init(struct evaluator *e)
{
    struct stage *g = &e->stage;

    list_init(&g->pending);
    buf_init(&g->split_keys, env_heap(e->env));
    e->latches.force_apply = stage_force_apply;
    e->latches.force_apply_ctx = e;
}

void stage_deinit(struct evaluator *e)
{
    buf_deinit(&e->stage.split_keys);
}

bool stage_has_bug(const struct evaluator *e, enum stage_bug bug)
{
    return PLANTED((e->options.bugs & bug) != 0);
}

const struct stage_stats *stage_stats(const struct evaluator *e)
{
    return &e->stage.stats;
}

void stage_on_urgent(struct evaluator *e, void (*fn)(void *ctx), void *ctx)
{
    e->stage.urgent = fn;
    e->stage.urgent_ctx = ctx;
}

void stage_signal_urgent(const struct evaluator *e)
{
    if (e->stage.urgent != NULL)
        e->stage.urgent(e->stage.urgent_ctx);
}

/* ---- parts ---- */

static bool is_pending(const struct durable_latch *p)
{
    return !list_empty(&p->pending);
}

/* Change the state, and queue the update of the record. */
static void change(struct evaluator *e, struct durable_latch *p, enum part_state state)
{
    ASSERT(!is_pending(p));
    p->state = state;
    p->changed_us = env_mono_us(e->env);
    p->is_awaited = false;
    list_push_back(&e->stage.pending, &p->pending);
}

/* ---- records ---- */

static status put_versions(const struct durable_latch *p, struct engine_batch *out)
{
    size_t              before = out->ops.size;
    struct engine_batch added = {0};

    TRY_RETURN(engine_batch_append_encoded(out, p->batch));
    added.ops.data = out->ops.data + before;
    added.ops.size = p->batch.size;
    engine_batch_restamp(&added, p->ts);
    return STATUS_OK;
}

status staged_encode(struct evaluator *e, const struct durable_latch *p, struct engine_batch *out)
{
    bool is_committed = p->state == PART_COMMITTED;

    if (is_committed && !p->has_logged)
        TRY_RETURN(put_versions(p, out));
    if (p->state == PART_FORGOTTEN || (is_committed && stage_has_bug(e, STAGE_BUG_NO_MARKER)))
        return durable_latch_delete(e, p, out);
    return durable_latch_put(e, p, out);
}

/* ---- decisions ---- */

static void commit(struct evaluator *e, struct durable_latch *p, hlc_ts ts)
{
    ASSERT(ts >= p->ts || e->options.bugs != 0);
    if (!stage_has_bug(e, STAGE_BUG_OWN_TS))
        p->ts = MAX(p->ts, ts);
    p->made = MAX(p->made, ts);
    /* The client may have got its response before this clock reached the timestamp. */
    if (ts > p->clock)
        e->certain_from = MAX(e->certain_from, ts);
    change(e, p, PART_COMMITTED);
    if (p->has_latch)
        latches_commit(&e->latches, &p->latch, p->ts);
    e->stats.commits++;
}

status stage_decide(struct evaluator *e, uint64_t txn_id, hlc_ts ts)
{
    if (ts > hlc_last(e->clock))
        TRY_RETURN(hlc_update(e->clock, ts));
    for (struct durable_latch *p = umap_get(&e->durable.by_txn, txn_id); p != NULL; p = p->next) {
        if (p->state != PART_STAGED && p->state != PART_DOUBTFUL)
            continue;
        if (ts != 0) {
            commit(e, p, ts);
        } else {
            change(e, p, PART_FORGOTTEN);
            durable_latch_release(e, p);
        }
    }
    return STATUS_OK;
}

status stage_await(struct evaluator *e, slice key)
{
    return eval_await_key(e, key);
}

bool stage_is_resolved(const struct evaluator *e, uint64_t txn_id, slice key)
{
    const struct durable_latch *p = durable_latch_find(e, DURABLE_STAGED, txn_id, key);

    return p == NULL || p->state == PART_REFUSED || p->state == PART_FORGOTTEN ||
           (p->state == PART_COMMITTED && !is_pending(p));
}

status stage_outcome(struct evaluator *e, uint64_t txn_id, slice key, bool *committed)
{
    struct durable_latch *p;

    TRY_RETURN(eval_await_key(e, key));
    while ((p = durable_latch_find(e, DURABLE_STAGED, txn_id, key)) != NULL && p->has_latch &&
           p->state != PART_COMMITTED)
        TRY_RETURN(latches_await(&e->latches, &p->latch));
    *committed = p != NULL && p->state == PART_COMMITTED;
    return STATUS_OK;
}

void stage_forget(struct evaluator *e, uint64_t txn_id)
{
    for (struct durable_latch *p = umap_get(&e->durable.by_txn, txn_id); p != NULL; p = p->next) {
        if (p->state == PART_COMMITTED && !is_pending(p))
            change(e, p, PART_FORGOTTEN);
    }
}

void stage_note_all_resolved(struct evaluator *e, uint64_t txn_id)
{
    for (struct durable_latch *p = umap_get(&e->durable.by_txn, txn_id); p != NULL; p = p->next)
        p->is_resolved_everywhere = true;
}

/* ---- recovery ---- */

/* `p` is doubtful, or NULL if missing. A doubtful part keeps its latch until the refusal has
 * replaced its record. */
static void refuse(struct evaluator *e, struct durable_latch *p, uint64_t txn_id, slice key,
                   hlc_ts now)
{
    if (p == NULL) {
        p = durable_latch_new(e, DURABLE_STAGED, txn_id, key);
        durable_latch_add(e, p);
    }
    p->made = now;
    change(e, p, PART_REFUSED);
    e->stage.stats.refusals++;
}

static void describe(const struct durable_latch *p, struct arena *a, struct stage_probe *out)
{
    if (p->state != PART_STAGED && p->state != PART_COMMITTED)
        return;
    out->finding = p->state == PART_STAGED ? STAGE_IS_STAGED : STAGE_IS_COMMITTED;
    out->ts = p->ts;
    out->others = ARENA_ARRAY(a, slice, p->other_count + 1);
    for (; out->other_count < p->other_count; out->other_count++)
        out->others[out->other_count] = arena_copy(a, p->others[out->other_count]);
}

status stage_probe(struct evaluator *e, uint64_t txn_id, slice key, struct arena *a,
                   struct stage_probe *out)
{
    struct range_lease lease;
    uint64_t           leader;
    hlc_ts             now;

    *out = (struct stage_probe){.finding = STAGE_IS_MISSING};
    e->stage.stats.probes++;
    TRY_RETURN(hlc_now(e->clock, &now));
    for (;;) {
        struct durable_latch *p;

        TRY_RETURN(eval_await_key(e, key));
        if (replicator_find(e->replicator, key, &lease, &leader) != RANGE_HERE)
            return status_new(ST_SERIALIZATION, "the lease has moved");
        p = durable_latch_find(e, DURABLE_STAGED, txn_id, key);
        if (p == NULL && stage_has_bug(e, STAGE_BUG_NO_REFUSAL))
            return STATUS_OK;
        if (p == NULL || p->state == PART_DOUBTFUL) {
            refuse(e, p, txn_id, key, now);
        } else if (p->state == PART_STAGING) {
            TRY_RETURN(env_wait(e->env, &e->durable.changed, 0));
        } else if (p->state == PART_REFUSED && is_pending(p)) {
            TRY_RETURN(stage_write_part(e, p));
        } else {
            describe(p, a, out);
            return STATUS_OK;
        }
    }
}

void stage_expire(struct evaluator *e, struct durable_latch *p)
{
    if ((p->state == PART_REFUSED || (p->state == PART_COMMITTED && p->is_resolved_everywhere)) &&
        !is_pending(p))
        change(e, p, PART_FORGOTTEN);
}

void stage_avoid_key(struct evaluator *e, slice key)
{
    slice rest, known = SLICE_EMPTY;

    if (env_mono_us(e->env) >= e->stage.split_until_us ||
        e->stage.split_keys.size > SPLIT_KEYS_SIZE_MAX)
        buf_reset(&e->stage.split_keys);
    for (rest = buf_slice(&e->stage.split_keys);
         !slice_eq(known, key) && take_sized(&rest, &known);)
        ;
    if (!slice_eq(known, key))
        buf_put_sized(&e->stage.split_keys, key);
    e->stage.split_until_us = env_deadline(e->env, SPLIT_US);
    stage_signal_urgent(e);
}
