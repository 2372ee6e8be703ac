/* The staged parts in memory, and their records.
 *
 * One meta key holds the record of a part through its whole life: first the writes, then the marker
 * "committed" or the refusal. A verdict changes the state in memory at once; the record follows
 * later (stage_write.c). If the lease ends before, the next leaseholder finds the older record and
 * comes to the same verdict by recovery.
 *
 *     01 <first key> 't' <transaction>   u8 COMMIT_MARK for a marker, else 0; Kv__StagedRecord */
#include "base/assert.h"
#include "base/planted.h"
#include "kv/store/eval_internal.h"
#include "kv/kv.pb-c.h"
#include "kv/write_set.h"
#include "range/commit_mark.h"
#include "range/pb.h"

enum {
    SECOND_US = 1000 * 1000,
    RETRY_US = SECOND_US,     /* between two attempts to recover a part */
    SPLIT_US = 2 * SECOND_US, /* for so long parts are cut where a split was refused */
};

void stage_init(struct evaluator *e)
{
    struct stage *g = &e->stage;

    list_init(&g->parts);
    list_init(&g->pending);
    umap_init(&g->by_txn, env_heap(e->env));
    env_cond_init(&g->changed);
    buf_init(&g->key, env_heap(e->env));
    buf_init(&g->value, env_heap(e->env));
    buf_init(&g->split_key, env_heap(e->env));
    e->latches.hasten = stage_hasten;
    e->latches.hasten_ctx = e;
}

void stage_deinit(struct evaluator *e)
{
    ASSERT(list_empty(&e->stage.parts));
    umap_deinit(&e->stage.by_txn);
    buf_deinit(&e->stage.key);
    buf_deinit(&e->stage.value);
    buf_deinit(&e->stage.split_key);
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

static void tell_urgent(const struct evaluator *e)
{
    if (e->stage.urgent != NULL)
        e->stage.urgent(e->stage.urgent_ctx);
}

/* ---- parts ---- */

static struct staged *allocate(struct evaluator *e, uint64_t txn_id)
{
    struct arena  *a = arena_new(env_heap(e->env), NULL);
    struct staged *p = ARENA_NEW(a, struct staged);

    list_init(&p->link);
    list_init(&p->pending);
    p->arena = a;
    p->txn_id = txn_id;
    return p;
}

/* A part without writes. */
static struct staged *allocate_at(struct evaluator *e, uint64_t txn_id, slice key)
{
    struct staged *p = allocate(e, txn_id);

    p->key = arena_copy(p->arena, key);
    return p;
}

status staged_new(struct evaluator *e, uint64_t txn_id, slice batch, struct staged **out)
{
    struct staged  *p = allocate(e, txn_id);
    struct batch_op op;
    status          st;

    p->batch = batch = arena_copy(p->arena, batch);
    st = batch_latch(e->env, batch, p->arena, &p->latch);
    if (!st_ok(st)) {
        arena_free(p->arena);
        return st;
    }
    p->latch.txn_id = txn_id;
    p->key = latch_first_key(&p->latch);
    for (size_t i = 0; p->latch.span_count == 0 && batch_take_op(&batch, &op); i++) {
        p->latch.points[i].is_tombstone = op.kind == BATCH_DELETE;
        p->latch.points[i].value = op.kind == BATCH_PUT ? op.value : SLICE_EMPTY;
    }
    *out = p;
    return STATUS_OK;
}

void staged_add(struct evaluator *e, struct staged *p)
{
    list_push_back(&e->stage.parts, &p->link);
    p->next = umap_get(&e->stage.by_txn, p->txn_id);
    umap_put(&e->stage.by_txn, p->txn_id, p);
}

struct staged *staged_find(const struct evaluator *e, uint64_t txn_id, slice key)
{
    struct staged *p = umap_get(&e->stage.by_txn, txn_id);

    while (p != NULL && !slice_eq(p->key, key))
        p = p->next;
    return p;
}

void staged_unlatch(struct evaluator *e, struct staged *p)
{
    if (p->has_latch)
        latches_release(&e->latches, &p->latch);
    p->has_latch = false;
}

static void staged_remove(struct evaluator *e, struct staged *p)
{
    struct staged *before;

    staged_unlatch(e, p);
    if (list_empty(&p->link))
        return;
    list_remove(&p->link);
    list_remove(&p->pending);
    env_broadcast(e->env, &e->stage.changed);
    before = umap_get(&e->stage.by_txn, p->txn_id);
    if (before != p) {
        while (before->next != p)
            before = before->next;
        before->next = p->next;
    } else if (p->next != NULL) {
        umap_put(&e->stage.by_txn, p->txn_id, p->next);
    } else {
        umap_remove(&e->stage.by_txn, p->txn_id);
    }
}

void staged_free(struct evaluator *e, struct staged *p)
{
    staged_remove(e, p);
    arena_free(p->arena);
}

static bool is_pending(const struct staged *p)
{
    return !list_empty(&p->pending);
}

/* The record must follow. */
static void change(struct evaluator *e, struct staged *p, enum part_state state)
{
    ASSERT(!is_pending(p));
    p->state = state;
    list_push_back(&e->stage.pending, &p->pending);
}

/* ---- records ---- */

static slice pack(struct buf *out, bool is_marker, const Kv__StagedRecord *m)
{
    size_t size = kv__staged_record__get_packed_size(m);

    buf_reset(out);
    buf_put_u8(out, is_marker ? COMMIT_MARK : 0);
    buf_advance(out, kv__staged_record__pack(m, buf_reserve(out, size)));
    return buf_slice(out);
}

static status put_record(struct evaluator *e, const struct staged *p, struct engine_batch *out)
{
    ProtobufCBinaryData few[8];
    Kv__StagedRecord    m = KV__STAGED_RECORD__INIT;
    status              st;

    m.ts = p->state == PART_REFUSED ? 0 : p->ts;
    m.made = p->made;
    if (p->state == PART_STAGING)
        m.batch = pb_bytes(p->batch);
    m.others = p->other_count <= ARRAY_LEN(few)
                   ? few
                   : heap_must_alloc(env_heap(e->env), p->other_count, sizeof *m.others);
    for (; m.n_others < p->other_count; m.n_others++)
        m.others[m.n_others] = pb_bytes(p->others[m.n_others]);
    st = engine_batch_put_meta(out, buf_slice(&e->stage.key),
                               pack(&e->stage.value, p->state == PART_COMMITTED, &m));
    if (m.others != few)
        heap_free(m.others);
    return st;
}

static status put_versions(const struct staged *p, struct engine_batch *out)
{
    size_t              before = out->ops.size;
    struct engine_batch added = {0};

    TRY_RETURN(engine_batch_append_encoded(out, p->batch));
    added.ops.data = out->ops.data + before;
    added.ops.size = p->batch.size;
    engine_batch_restamp(&added, p->ts);
    return STATUS_OK;
}

status staged_encode(struct evaluator *e, const struct staged *p, struct engine_batch *out)
{
    struct buf *key = &e->stage.key;
    bool        is_committed = p->state == PART_COMMITTED;

    buf_reset(key);
    key_append_local(key, p->key);
    buf_put_u8(key, RECORD_STAGED);
    buf_put_u64be(key, p->txn_id);
    if (is_committed && !p->has_logged)
        TRY_RETURN(put_versions(p, out));
    if (p->state == PART_FORGOTTEN || (is_committed && stage_has_bug(e, STAGE_BUG_NO_MARKER)))
        return engine_batch_delete_meta(out, buf_slice(key));
    return put_record(e, p, out);
}

static status restore(struct evaluator *e, uint64_t txn_id, slice key, const Kv__StagedRecord *m,
                      const bool *has_ended)
{
    struct staged *p;

    if (m->batch.len > 0)
        TRY_RETURN(staged_new(e, txn_id, pb_slice(m->batch), &p));
    else
        p = allocate_at(e, txn_id, key);
    if (*has_ended) {
        staged_free(e, p);
        return STATUS_OK;
    }
    p->state = m->batch.len > 0 ? PART_STAGED : m->ts != 0 ? PART_COMMITTED : PART_REFUSED;
    p->ts = p->latch.ts = m->ts;
    p->made = m->made;
    p->is_restored = true;
    p->others = ARENA_ARRAY(p->arena, slice, m->n_others + 1);
    for (; p->other_count < m->n_others; p->other_count++)
        p->others[p->other_count] = arena_copy(p->arena, pb_slice(m->others[p->other_count]));
    staged_add(e, p);
    if (p->state != PART_STAGED)
        return STATUS_OK;
    p->has_latch = !stage_has_bug(e, STAGE_BUG_NO_RESTORE);
    if (p->has_latch)
        latches_force(&e->latches, &p->latch);
    tell_urgent(e);
    return STATUS_OK;
}

status stage_restore(struct evaluator *e, uint64_t txn_id, slice key, slice value,
                     const bool *has_ended)
{
    Kv__StagedRecord *m = NULL;
    status            st;

    if (staged_find(e, txn_id, key) != NULL) /* from an earlier attempt that failed later */
        return STATUS_OK;
    if (value.size > 0)
        m = kv__staged_record__unpack(NULL, value.size - 1, (const uint8_t *)value.data + 1);
    if (m == NULL)
        return status_new(ST_CORRUPT, "the record of a transaction is damaged");
    st = restore(e, txn_id, key, m, has_ended);
    kv__staged_record__free_unpacked(m, NULL);
    return st;
}

/* ---- verdicts ---- */

static void commit(struct evaluator *e, struct staged *p, hlc_ts ts)
{
    ASSERT(ts >= p->ts || e->options.bugs != 0);
    if (!stage_has_bug(e, STAGE_BUG_OWN_TS))
        p->ts = MAX(p->ts, ts);
    p->made = MAX(p->made, ts);
    /* The client may have been answered before this clock reached the timestamp. */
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
    for (struct staged *p = umap_get(&e->stage.by_txn, txn_id); p != NULL; p = p->next) {
        if (p->state != PART_STAGED && p->state != PART_DOUBTFUL)
            continue;
        if (ts != 0) {
            commit(e, p, ts);
        } else {
            change(e, p, PART_FORGOTTEN);
            staged_unlatch(e, p);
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
    const struct staged *p = staged_find(e, txn_id, key);

    return p == NULL || p->state == PART_REFUSED || p->state == PART_FORGOTTEN ||
           (p->state == PART_COMMITTED && !is_pending(p));
}

status stage_outcome(struct evaluator *e, uint64_t txn_id, slice key, bool *committed)
{
    struct staged *p;

    TRY_RETURN(eval_await_key(e, key));
    while ((p = staged_find(e, txn_id, key)) != NULL && p->has_latch && p->state != PART_COMMITTED)
        TRY_RETURN(latches_await(&e->latches, &p->latch));
    *committed = p != NULL && p->state == PART_COMMITTED;
    return STATUS_OK;
}

void stage_forget(struct evaluator *e, uint64_t txn_id)
{
    for (struct staged *p = umap_get(&e->stage.by_txn, txn_id); p != NULL; p = p->next) {
        if (p->state == PART_COMMITTED && !is_pending(p))
            change(e, p, PART_FORGOTTEN);
    }
}

void stage_note_told(struct evaluator *e, uint64_t txn_id)
{
    for (struct staged *p = umap_get(&e->stage.by_txn, txn_id); p != NULL; p = p->next)
        p->is_told = true;
}

/* ---- recovery ---- */

/* `p` is doubtful, or NULL: missing. A doubtful part keeps its latch until the refusal has replaced
 * its record. */
static void refuse(struct evaluator *e, struct staged *p, uint64_t txn_id, slice key, hlc_ts now)
{
    if (p == NULL) {
        p = allocate_at(e, txn_id, key);
        staged_add(e, p);
    }
    p->made = now;
    change(e, p, PART_REFUSED);
    e->stage.stats.refusals++;
}

static void describe(const struct staged *p, struct arena *a, struct stage_probe *out)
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
        struct staged *p;

        TRY_RETURN(eval_await_key(e, key));
        if (replicator_find(e->replicator, key, &lease, &leader) != RANGE_HERE)
            return status_new(ST_SERIALIZATION, "the lease has moved");
        p = staged_find(e, txn_id, key);
        if (p == NULL && stage_has_bug(e, STAGE_BUG_NO_REFUSAL))
            return STATUS_OK;
        if (p == NULL || p->state == PART_DOUBTFUL) {
            refuse(e, p, txn_id, key, now);
        } else if (p->state == PART_STAGING) {
            TRY_RETURN(env_wait(e->env, &e->stage.changed, 0));
        } else if (p->state == PART_REFUSED && is_pending(p)) {
            TRY_RETURN(stage_write_part(e, p));
        } else {
            describe(p, a, out);
            return STATUS_OK;
        }
    }
}

static bool is_older(const struct staged *p, hlc_ts now, uint64_t age_us)
{
    return hlc_wall_us(now) >= hlc_wall_us(p->made) + age_us;
}

/* A part that a new lease has found may have committed long ago, and its rows are blocked. */
static bool needs_recovery(const struct staged *p, hlc_ts now, uint64_t min_age_us)
{
    if (p->state == PART_STAGED || p->state == PART_DOUBTFUL)
        return p->is_restored || is_older(p, now, min_age_us);
    return p->state == PART_COMMITTED && !p->is_told && is_older(p, now, min_age_us);
}

static bool has_expired(const struct staged *p, hlc_ts now)
{
    return (p->state == PART_REFUSED || (p->state == PART_COMMITTED && p->is_told)) &&
           !is_pending(p) && is_older(p, now, KV_DECISION_US);
}

struct stage_leftover *stage_leftovers(struct evaluator *e, uint64_t min_age_us, struct arena *a,
                                       size_t *count)
{
    struct stage_leftover *out = NULL;
    size_t                 capacity = 0;
    uint64_t               now_us;
    hlc_ts                 now = 0;

    *count = 0;
    if (!list_empty(&e->stage.parts))
        st_clear(hlc_now(e->clock, &now)); /* later clocks of the range's leaders are above it */
    now_us = env_mono_us(e->env);
    LIST_FOR_EACH (it, &e->stage.parts) {
        struct staged *p = CONTAINER_OF(it, struct staged, link);

        if (has_expired(p, now))
            change(e, p, PART_FORGOTTEN);
        if (!needs_recovery(p, now, min_age_us) ||
            (p->looked_us != 0 && now_us - p->looked_us < RETRY_US))
            continue;
        p->looked_us = now_us;
        ARENA_GROW(a, out, *count, capacity);
        out[(*count)++] = (struct stage_leftover){p->txn_id, arena_copy(a, p->key)};
    }
    return out;
}

/* ---- leases ---- */

void stage_drop(struct evaluator *e, slice start, slice end)
{
    LIST_FOR_EACH (it, &e->stage.parts) {
        struct staged *p = CONTAINER_OF(it, struct staged, link);

        if (slice_cmp(p->key, start) < 0 || (end.size > 0 && slice_cmp(p->key, end) >= 0))
            continue;
        p->is_gone = true;
        if (p->state == PART_STAGING)
            staged_remove(e, p);
        else
            staged_free(e, p);
    }
}

/* A busy range always has parts. So cut the next ones at the key, for the next attempt. */
bool stage_may_split(struct evaluator *e, slice key)
{
    LIST_FOR_EACH (it, &e->stage.parts) {
        const struct staged *p = CONTAINER_OF(it, struct staged, link);

        if (!p->has_latch || slice_cmp(p->key, key) >= 0 ||
            !latch_covers(&p->latch, key, SLICE_EMPTY))
            continue;
        buf_reset(&e->stage.split_key);
        buf_append_slice(&e->stage.split_key, key);
        e->stage.split_until_us = env_deadline(e->env, SPLIT_US);
        tell_urgent(e);
        return false;
    }
    return true;
}
