/* Piggybacks the pending record changes of a range on its proposals: the versions and markers of
 * committed parts, refusals, and deletions. These need a Raft entry of their own only if the range
 * has no other in time.
 *
 * A write that has passed an open latch must apply after that part's versions. Otherwise garbage
 * collection could drop its tombstone before they arrive. So it carries those versions itself,
 * unless they are already in the log. */
#include "base/assert.h"
#include "kv/store/eval/eval_internal.h"
#include "env/spans.h"

enum {
    RANGES_MAX = 64,     /* in one call of the replicator */
    RETRY_US = 2 * 1000, /* while a lease accepts no proposals */
    PENDING_MAX = 256,   /* older changes are due, because each proposal visits all */
};

/* How long a change waits for another entry. */
enum {
    FOLLOWER_WAIT_US = 50 * 1000,
    VERSIONS_WAIT_US = 250 * 1000, /* soon their latch holds back the closed timestamp */
    DELETION_WAIT_US = 1000 * 1000,
};

static status lease_has_moved(void)
{
    return status_new(ST_SERIALIZATION, "could not commit: the lease of a range has moved");
}

static bool is_in(const struct evaluator *e, const struct durable_latch *p,
                  const struct range_lease *bounds)
{
    return replicator_serves(e->replicator, bounds, p->key, &(struct kv_span){0});
}

/* Look up the lease's bounds again, since they were only borrowed. False: the lease is not held. */
static bool find_bounds(struct evaluator *e, slice key, struct range_lease *lease)
{
    struct range_lease now;
    uint64_t           leader;

    if (replicator_find(e->replicator, key, &now, &leader) != RANGE_HERE ||
        now.range_id != lease->range_id || now.term != lease->term || now.version != lease->version)
        return false;
    *lease = now;
    return true;
}

/* ---- before the proposal ---- */

/* Whether versions of the range are in a proposal that may still fail or be overtaken. */
static bool has_unplaced_versions(const struct evaluator *e, const struct range_lease *bounds)
{
    LIST_FOR_EACH (it, &e->stage.pending) {
        const struct durable_latch *p = CONTAINER_OF(it, struct durable_latch, pending);

        if (p->has_latch && p->carrier != NULL && !p->carrier->is_appended && is_in(e, p, bounds))
            return true;
    }
    return false;
}

/* Returns without having yielded since it checked all entries. */
static status await_order(struct evaluator *e, const struct stage_entry *entries, size_t count)
{
    for (size_t i = 0; i < count;) {
        if (entries[i].latch == NULL || !entries[i].latch->has_passed) {
            i++;
        } else if (!find_bounds(e, entries[i].key, &entries[i].proposal->lease)) {
            return lease_has_moved();
        } else if (has_unplaced_versions(e, &entries[i].proposal->lease)) {
            env_wait_uncancelled(e->env, &e->durable.changed);
            i = 0;
        } else {
            e->stage.stats.passed++;
            i++;
        }
    }
    return STATUS_OK;
}

static status piggyback(struct evaluator *e, const struct stage_entry *entry)
{
    struct replicator_proposal *q = entry->proposal;
    size_t                      own = entry->batch->ops.size;
    bool                        is_purpose = q->purpose.data == entry->batch->ops.data;

    if (list_empty(&e->stage.pending) ||
        (entry->latch != NULL && stage_has_bug(e, STAGE_BUG_NO_ORDER)))
        return STATUS_OK;
    if (!find_bounds(e, entry->key, &q->lease))
        return entry->latch != NULL && entry->latch->has_passed ? lease_has_moved() : STATUS_OK;
    LIST_FOR_EACH (it, &e->stage.pending) {
        struct durable_latch *p = CONTAINER_OF(it, struct durable_latch, pending);

        if (p->carrier != NULL || !is_in(e, p, &q->lease))
            continue;
        TRY_RETURN(staged_encode(e, p, entry->batch));
        p->carrier = q;
        e->stage.stats.carried += entry->latch != NULL;
    }
    if (is_purpose) /* the batch may have been reallocated */
        q->purpose = slice_make(entry->batch->ops.data, own);
    return STATUS_OK;
}

/* ---- after the proposal ---- */

static void note_written(struct evaluator *e, struct durable_latch *p)
{
    list_remove(&p->pending);
    if (p->state == PART_COMMITTED)
        eval_note_garbage(e, &(struct eval_commit){.latch = p->latch, .ts = p->ts});
    durable_latch_release(e, p);
    if (p->state == PART_FORGOTTEN ||
        (p->state == PART_COMMITTED && stage_has_bug(e, STAGE_BUG_NO_MARKER)))
        durable_latch_free(e, p);
}

/* Versions that are in the log are not proposed again, since later writes may have followed. */
static void note_unknown(struct evaluator *e, struct durable_latch *p,
                         const struct replicator_proposal *q)
{
    if (p->state != PART_COMMITTED || !p->has_latch)
        return;
    p->has_logged |= q->is_appended;
    latches_close(&e->latches, &p->latch);
}

static void note_results(struct evaluator *e, const struct replicator_proposal *all, size_t count)
{
    LIST_FOR_EACH (it, &e->stage.pending) {
        struct durable_latch *p = CONTAINER_OF(it, struct durable_latch, pending);

        for (size_t i = 0; i < count && p->carrier != NULL; i++) {
            if (p->carrier != &all[i])
                continue;
            p->carrier = NULL;
            if (st_ok(all[i].st))
                note_written(e, p);
            else if (status_code(all[i].st) == ST_OUTCOME_UNKNOWN)
                note_unknown(e, p, &all[i]);
            break;
        }
    }
    env_broadcast(e->env, &e->durable.changed);
}

static void propose_loaded(struct evaluator *e, struct replicator_proposal *all, size_t count,
                           status st)
{
    if (st_ok(st))
        replicator_propose_all(e->replicator, all, count);
    for (size_t i = 0; i < count && !st_ok(st); i++)
        all[i].st = status_copy(st);
    st_clear(st);
    note_results(e, all, count);
}

void stage_propose(struct evaluator *e, struct replicator_proposal *all, size_t count,
                   const struct stage_entry *entries, size_t entry_count)
{
    status st = await_order(e, entries, entry_count);

    for (size_t i = 0; i < entry_count && st_ok(st); i++)
        st = piggyback(e, &entries[i]);
    propose_loaded(e, all, count, st);
    for (size_t i = 0; i < entry_count; i++) {
        if (entries[i].latch != NULL && entries[i].latch->has_passed)
            latches_close_passed(&e->latches, entries[i].latch);
    }
}

/* ---- dedicated entries ---- */

status stage_write_part(struct evaluator *e, const struct durable_latch *p)
{
    struct engine_batch        batch;
    struct replicator_proposal q = {.batch = &batch};
    struct stage_entry         entry = {.proposal = &q, .key = p->key, .batch = &batch};
    uint64_t                   leader;

    if (p->carrier != NULL)
        return env_wait(e->env, &e->durable.changed, 0);
    if (replicator_find(e->replicator, p->key, &q.lease, &leader) != RANGE_HERE)
        return lease_has_moved();
    engine_batch_init(&batch, env_heap(e->env));
    e->stage.stats.entries++;
    stage_propose(e, &q, 1, &entry, 1);
    engine_batch_deinit(&batch);
    return q.st;
}

status stage_force_apply(void *evaluator, struct latch *latch)
{
    struct evaluator *e = evaluator;
    status            st = stage_write_part(e, CONTAINER_OF(latch, struct durable_latch, latch));

    if (status_code(st) != ST_SERIALIZATION && status_code(st) != ST_OUTCOME_UNKNOWN)
        return st;
    st_clear(st);
    return env_pause_us(e->env, SPAN_NO_LEASEHOLDER, RETRY_US);
}

void stage_hasten_part(struct evaluator *e, uint64_t txn_id, slice key)
{
    struct durable_latch *p = durable_latch_find(e, DURABLE_STAGED, txn_id, key);

    if (p != NULL)
        p->is_awaited = true;
}

void stage_hasten_span(struct evaluator *e, struct kv_span span)
{
    bool is_urgent = false;

    LIST_FOR_EACH (it, &e->stage.pending) {
        struct durable_latch *p = CONTAINER_OF(it, struct durable_latch, pending);

        if (p->has_latch && !p->is_awaited && latch_covers(&p->latch, span.start, span.end) &&
            env_mono_us(e->env) >= p->changed_us + FOLLOWER_WAIT_US)
            is_urgent = p->is_awaited = true;
    }
    if (is_urgent)
        stage_signal_urgent(e);
}

static bool is_due(const struct evaluator *e, const struct durable_latch *p, uint64_t now_us)
{
    return p->is_awaited || (p->has_latch && now_us < e->stage.split_until_us) ||
           now_us >= p->changed_us + (p->has_latch ? VERSIONS_WAIT_US : DELETION_WAIT_US);
}

/* Write at most RANGES_MAX ranges. Returns whether more may remain. */
static bool write_some(struct evaluator *e, struct replicator_proposal *all,
                       struct engine_batch *batches)
{
    size_t   count = 0, written = 0, remaining = 0;
    uint64_t now_us = env_mono_us(e->env);
    status   st = STATUS_OK;

    LIST_FOR_EACH (it, &e->stage.pending)
        remaining++;
    LIST_FOR_EACH (it, &e->stage.pending) {
        const struct durable_latch *p = CONTAINER_OF(it, struct durable_latch, pending);
        struct replicator_proposal *q = &all[count];
        uint64_t                    leader;

        if ((remaining-- <= PENDING_MAX && !is_due(e, p, now_us)) || p->carrier != NULL)
            continue;
        *q = (struct replicator_proposal){.batch = &batches[count]};
        if (replicator_find(e->replicator, p->key, &q->lease, &leader) != RANGE_HERE)
            continue;
        engine_batch_init(&batches[count], env_heap(e->env));
        st = piggyback(
            e, &(struct stage_entry){.proposal = q, .key = p->key, .batch = &batches[count]});
        if (++count == RANGES_MAX || !st_ok(st))
            break;
    }
    if (count == 0)
        return false;
    e->stage.stats.entries += count;
    propose_loaded(e, all, count, st);
    for (size_t i = 0; i < count; i++) {
        written += st_ok(all[i].st);
        st_clear(all[i].st);
        engine_batch_deinit(&batches[i]);
    }
    return written == RANGES_MAX;
}

void stage_write_due(struct evaluator *e)
{
    struct replicator_proposal *all;
    struct engine_batch        *batches;

    if (list_empty(&e->stage.pending))
        return;
    all = heap_must_alloc(env_heap(e->env), RANGES_MAX, sizeof *all);
    batches = heap_must_alloc(env_heap(e->env), RANGES_MAX, sizeof *batches);
    while (write_some(e, all, batches))
        ;
    heap_free(batches);
    heap_free(all);
}
