/* Stages a per-store write set: split it at span boundaries, latch all parts, give them one
 * timestamp, confirm the locks, validate the reads, and propose all records together, in one entry
 * for each range.
 *
 * The first part names all others that the store knows, and each local part names the first. So the
 * total size of the records is linear in the number of parts, not quadratic. */
#include "base/assert.h"
#include "kv/store/eval/eval_internal.h"
#include "kv/store/eval/write_ts.h"
#include "kv/load.h"
#include "kv/write_set.h"

struct staging {
    struct evaluator           *e;
    struct store_writes        *writes;
    struct load *const         *load;
    struct replicator_proposal *proposals; /* one per range */
    size_t                      proposal_count, proposal_capacity;
    size_t                     *proposal_of; /* positions; one per part, like the next two */
    struct durable_latch      **parts;
    struct latch              **latches;    /* of the parts */
    size_t                      part_count; /* created so far */
};

/* ---- parts ---- */

/* Where a part that begins at `key` in this lease must end; empty: unbounded. */
static slice end_of_part(const struct evaluator *e, const struct range_lease *lease, slice key)
{
    slice rest = buf_slice(&e->stage.split_keys), end = lease->end, split;

    if (rest.size == 0 || env_mono_us(e->env) >= e->stage.split_until_us)
        return end;
    while (take_sized(&rest, &split)) {
        if (slice_cmp(key, split) < 0 && key_is_below(split, end))
            end = split;
    }
    return end;
}

/* The position of the range's proposal, which is added if necessary. */
static size_t proposal_for(struct staging *g, const struct range_lease *lease)
{
    for (size_t i = g->proposal_count; i-- > 0 && lease->has_others;) {
        if (g->proposals[i].lease.range_id == lease->range_id)
            return i;
    }
    ARENA_GROW(g->writes->arena, g->proposals, g->proposal_count, g->proposal_capacity);
    g->proposals[g->proposal_count] = (struct replicator_proposal){.lease = *lease};
    return g->proposal_count++;
}

static struct replicator_proposal *proposal_of(const struct staging *g, size_t part)
{
    return &g->proposals[g->proposal_of[part]];
}

/* *is_here: the leases of all keys are local. */
static status cut(struct staging *g, bool *is_here)
{
    struct store_writes *s = g->writes;
    slice                rest = s->batch, end = SLICE_EMPTY;
    size_t               capacity = 0, position_capacity = 0;

    while (rest.size > 0) {
        slice           at = rest;
        struct batch_op op;

        if (!batch_take_op(&rest, &op) || (op.kind != BATCH_PUT && op.kind != BATCH_DELETE))
            return status_new(ST_PROTOCOL_VIOLATION, "a write set has a write that is not staged");
        if (s->part_count == 0 || (end.size > 0 && slice_cmp(op.key, end) >= 0)) {
            struct range_lease lease;
            uint64_t           leader;

            if (replicator_find(g->e->replicator, op.key, &lease, &leader) != RANGE_HERE)
                return STATUS_OK;
            end = end_of_part(g->e, &lease, op.key);
            ARENA_GROW(s->arena, s->parts, s->part_count, capacity);
            ARENA_GROW(s->arena, g->proposal_of, s->part_count, position_capacity);
            g->proposal_of[s->part_count] = proposal_for(g, &lease);
            s->parts[s->part_count++] = (struct stage_part){.batch = {at.data, 0}};
        }
        s->parts[s->part_count - 1].batch.size += at.size - rest.size;
    }
    *is_here = s->part_count > 0;
    return STATUS_OK;
}

static void name_others(struct staging *g)
{
    const struct store_writes *s = g->writes;
    struct durable_latch      *first = g->parts[0];

    first->others = ARENA_ARRAY(first->arena, slice, g->part_count + s->other_count);
    for (size_t i = 0; i < s->other_count; i++)
        first->others[first->other_count++] = arena_copy(first->arena, s->others[i]);
    for (size_t i = 1; i < g->part_count; i++) {
        struct durable_latch *p = g->parts[i];

        first->others[first->other_count++] = arena_copy(first->arena, p->key);
        p->others = ARENA_NEW(p->arena, slice);
        p->others[p->other_count++] = arena_copy(p->arena, first->key);
    }
}

/* The positions count points, so stop at a part that latches spans. */
static void mark_fresh(struct staging *g)
{
    const struct store_writes *s = g->writes;
    size_t                     next = 0, before = 0;

    for (size_t i = 0; i < g->part_count && g->parts[i]->latch.span_count == 0; i++) {
        struct latch *latch = &g->parts[i]->latch;

        for (; next < s->fresh_count && s->fresh[next] - before < latch->point_count; next++)
            latch->points[s->fresh[next] - before].leaves_no_garbage = true;
        before += latch->point_count;
    }
}

static status make_parts(struct staging *g)
{
    const struct store_writes *s = g->writes;

    g->parts = ARENA_ARRAY(s->arena, struct durable_latch *, s->part_count);
    for (; g->part_count < s->part_count; g->part_count++) {
        struct durable_latch *p;

        TRY_RETURN(durable_latch_new_part(g->e, DURABLE_STAGED, s->txn_id,
                                          s->parts[g->part_count].batch, &p));
        p->is_busy = true;
        p->made = s->begun;
        p->latch.may_pass = true;
        g->parts[g->part_count] = p;
    }
    name_others(g);
    mark_fresh(g);
    for (size_t i = 0; i < g->part_count; i++)
        TRY_RETURN(eval_await_latch(g->e, &g->parts[i]->latch));
    return STATUS_OK;
}

/* ---- latches ---- */

/* Parts at other stores may be latched already, so waiting could deadlock if there are any. */
static status await_latches(struct staging *g, bool *is_free)
{
    g->latches = ARENA_ARRAY(g->writes->arena, struct latch *, g->part_count);
    for (size_t i = 0; i < g->part_count; i++)
        g->latches[i] = &g->parts[i]->latch;
    return latches_await_free(&g->e->latches, g->latches, g->part_count,
                              g->writes->other_count == 0, is_free);
}

static bool leases_hold(const struct staging *g)
{
    for (size_t i = 0; i < g->part_count; i++) {
        if (g->parts[i]->is_gone || !replicator_holds(g->e->replicator, &proposal_of(g, i)->lease))
            return false;
    }
    return true;
}

static bool has_refusal(const struct staging *g)
{
    for (size_t i = 0; i < g->part_count; i++)
        if (durable_latch_find(g->e, DURABLE_STAGED, g->writes->txn_id, g->parts[i]->key) != NULL)
            return true;
    return false;
}

/* No yield since the leases were checked. So a probe finds the parts, or they find its refusal. */
static status take_latches(struct staging *g)
{
    struct evaluator *e = g->e;

    if (hlc_wall_us(hlc_last(e->clock)) >= hlc_wall_us(g->writes->begun) + EVAL_DECIDE_WITHIN_US)
        return eval_given_up();
    for (size_t i = 0; i < g->part_count; i++) {
        latches_force(&e->latches, &g->parts[i]->latch);
        g->parts[i]->has_latch = true;
        durable_latch_add(e, g->parts[i]);
    }
    return STATUS_OK;
}

/* ---- timestamp and validation ---- */

static status fix_timestamp(struct staging *g)
{
    struct store_writes *s = g->writes;
    hlc_ts               ts = s->ts;

    if (ts == 0)
        TRY_RETURN(hlc_now(g->e->clock, &ts));
    TRY_RETURN(eval_fix_timestamp(g->e, g->latches, g->part_count, &ts));
    s->pushed = s->ts != 0 && ts > s->ts;
    s->ts = ts;
    g->e->stage.stats.pushed += s->pushed;
    for (size_t i = 0; i < g->part_count; i++)
        g->parts[i]->ts = ts;
    return STATUS_OK;
}

static status validate(struct staging *g)
{
    struct store_writes *s = g->writes;
    struct key_change    change;

    if (!stage_has_bug(g->e, STAGE_BUG_NO_CONFIRM))
        TRY_RETURN(s->confirm(s->validate_arg));
    if (s->validate == NULL || s->ts <= MAX(s->read_ts, s->validated_ts) ||
        (s->pushed && stage_has_bug(g->e, STAGE_BUG_NO_VALIDATION)))
        return STATUS_OK;
    TRY_RETURN(s->validate(s->validate_arg, s->read_ts, s->ts, &change));
    s->refreshed = true;
    return change.is_changed ? eval_reads_changed(&change) : STATUS_OK;
}

/* ---- proposals ---- */

static status propose(struct staging *g)
{
    const struct store_writes *s = g->writes;
    struct stage_entry        *entries = ARENA_ARRAY(s->arena, struct stage_entry, g->part_count);
    struct engine_batch *batches = ARENA_ARRAY(s->arena, struct engine_batch, g->proposal_count);
    status               st = STATUS_OK;

    for (size_t i = 0; i < g->proposal_count; i++) {
        engine_batch_init(&batches[i], env_heap(g->e->env));
        g->proposals[i].batch = &batches[i];
    }
    for (size_t i = 0; i < g->part_count; i++) {
        struct durable_latch       *p = g->parts[i];
        struct replicator_proposal *q = proposal_of(g, i);

        ASSERT(p->has_latch && p->latch.ts == s->ts); /* invariants 1 and 2 of stage.h */
        entries[i] = (struct stage_entry){q, p->key, &batches[g->proposal_of[i]], &p->latch};
        q->purpose = q->purpose.size == 0 ? p->batch : s->batch;
        if (st_ok(st))
            st = staged_encode(g->e, p, entries[i].batch);
        load_note_write(*g->load, s->txn_id, &p->latch, p->batch.size);
        if (p->other_count > 0)
            load_note_other_write(*g->load, s->txn_id, p->others[0]);
    }
    for (size_t i = 0; i < s->other_count; i++)
        load_note_other_write(*g->load, s->txn_id, s->others[i]);
    if (st_ok(st))
        stage_propose(g->e, g->proposals, g->proposal_count, entries, g->part_count);
    for (size_t i = 0; i < g->proposal_count; i++)
        engine_batch_deinit(&batches[i]);
    return st;
}

/* Of two errors keep the definite one, since one missing part aborts the transaction. */
static status worse(status a, status b)
{
    bool keeps_first = !st_ok(a) && (st_ok(b) || status_code(a) != ST_OUTCOME_UNKNOWN);

    st_clear(keeps_first ? b : a);
    return keeps_first ? a : b;
}

/* Set each part's state from the result of its proposal. This fiber then no longer owns the
 * parts. */
static status take_results(struct staging *g)
{
    struct store_writes *s = g->writes;
    size_t               staged = 0;
    status               st = STATUS_OK;

    for (size_t i = 0; i < g->part_count; i++) {
        struct durable_latch *p = g->parts[i];
        enum status_code      code = status_code(proposal_of(g, i)->st);

        s->parts[i].is_staged = code == ST_SUCCESS;
        staged += code == ST_SUCCESS;
        p->state = code == ST_SUCCESS ? PART_STAGED : PART_DOUBTFUL;
        p->clock = hlc_last(g->e->clock);
        durable_latch_end_work(g->e, p, code != ST_SUCCESS && code != ST_OUTCOME_UNKNOWN);
    }
    for (size_t i = 0; i < g->proposal_count; i++) {
        enum status_code code = status_code(g->proposals[i].st);

        if (code == ST_SERIALIZATION || code == ST_ADMIN_SHUTDOWN) /* for the next leaseholder */
            st_clear(g->proposals[i].st);
        else
            st = worse(st, g->proposals[i].st);
    }
    g->e->stage.stats.parts += staged;
    s->result = staged == g->part_count && s->other_count == 0 ? STAGE_COMMITTED : STAGE_PROPOSED;
    g->part_count = 0;
    if (!st_ok(st) && status_code(st) != ST_OUTCOME_UNKNOWN)
        st_clear(stage_decide(g->e, s->txn_id, 0));
    return st;
}

static status run(struct staging *g)
{
    struct store_writes *s = g->writes;
    bool                 is_here = false, is_free = false;

    TRY_RETURN(cut(g, &is_here));
    if (!is_here)
        return STATUS_OK;
    TRY_RETURN(make_parts(g));
    TRY_RETURN(await_latches(g, &is_free));
    if (!leases_hold(g))
        return STATUS_OK;
    if (!is_free || has_refusal(g)) {
        g->e->stage.stats.busy++;
        s->result = STAGE_BUSY;
        return STATUS_OK;
    }
    TRY_RETURN(take_latches(g));
    TRY_RETURN(fix_timestamp(g));
    TRY_RETURN(validate(g));
    if (!leases_hold(g))
        return STATUS_OK;
    TRY_RETURN(propose(g));
    return take_results(g);
}

status stage_writes(struct evaluator *e, struct store_writes *s, struct load *const *load)
{
    struct staging g = {.e = e, .writes = s, .load = load};
    status         st;

    s->result = STAGE_MOVED;
    s->part_count = 0;
    st = run(&g);
    for (size_t i = 0; i < g.part_count; i++)
        durable_latch_free(e, g.parts[i]);
    if (st_ok(st) && s->result == STAGE_COMMITTED) {
        ASSERT(s->ts <= hlc_last(e->clock)); /* so that the next call cannot fail */
        st = stage_decide(e, s->txn_id, s->ts);
    }
    return st;
}
