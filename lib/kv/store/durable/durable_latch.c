#include "kv/store/durable/durable_latch.h"

#include "base/assert.h"
#include "kv/util/hash.h"
#include "kv/store/eval/eval_internal.h"
#include "kv/store/eval/write_ts.h"
#include "range/pb.h"

void durable_latch_init(struct evaluator *e)
{
    list_init(&e->durable.all);
    umap_init(&e->durable.by_txn, env_heap(e->env));
    env_cond_init(&e->durable.changed);
    buf_init(&e->durable.key, env_heap(e->env));
    buf_init(&e->durable.value, env_heap(e->env));
}

void durable_latch_deinit(struct evaluator *e)
{
    ASSERT(list_empty(&e->durable.all));
    umap_deinit(&e->durable.by_txn);
    buf_deinit(&e->durable.key);
    buf_deinit(&e->durable.value);
}

/* ---- the table ---- */

struct durable_latch *durable_latch_new(struct evaluator *e, enum durable_latch_kind kind,
                                        uint64_t txn_id, slice key)
{
    struct arena         *a = arena_new(env_heap(e->env), NULL);
    struct durable_latch *p = ARENA_NEW(a, struct durable_latch);

    list_init(&p->link);
    list_init(&p->pending);
    buf_init(&p->start, env_heap(e->env));
    p->arena = a;
    p->kind = kind;
    p->state = kind == DURABLE_STAGED ? PART_STAGING : PART_LATCHED;
    p->txn_id = txn_id;
    p->key = arena_copy(a, key);
    return p;
}

struct durable_latch *durable_latch_new_span(struct evaluator *e, uint64_t txn_id, slice key,
                                             struct kv_span span)
{
    struct durable_latch *p = durable_latch_new(e, DURABLE_SPAN, txn_id, key);

    buf_set(&p->start, span.start);
    p->span = (struct kv_span){buf_slice(&p->start), arena_copy(p->arena, span.end)};
    p->latch = (struct latch){.spans = &p->span, .span_count = 1, .txn_id = txn_id};
    return p;
}

status durable_latch_new_part(struct evaluator *e, enum durable_latch_kind kind, uint64_t txn_id,
                              slice batch, struct durable_latch **out)
{
    struct durable_latch *p = durable_latch_new(e, kind, txn_id, SLICE_EMPTY);
    struct batch_op       op;
    status                st;

    p->batch = batch = arena_copy(p->arena, batch);
    st = batch_latch(e->env, batch, p->arena, &p->latch);
    if (!st_ok(st)) {
        durable_latch_free(e, p);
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

void durable_latch_add(struct evaluator *e, struct durable_latch *p)
{
    ASSERT(list_empty(&p->link) && !p->is_gone);
    list_push_back(&e->durable.all, &p->link);
    p->next = umap_get(&e->durable.by_txn, p->txn_id);
    umap_put(&e->durable.by_txn, p->txn_id, p);
    e->durable.span_latch_count += p->kind == DURABLE_SPAN;
}

struct durable_latch *durable_latch_find(const struct evaluator *e, enum durable_latch_kind kind,
                                         uint64_t txn_id, slice key)
{
    struct durable_latch *p = umap_get(&e->durable.by_txn, txn_id);

    while (p != NULL && (p->kind != kind || !slice_eq(p->key, key)))
        p = p->next;
    return p;
}

void durable_latch_release(struct evaluator *e, struct durable_latch *p)
{
    if (p->has_latch)
        latches_release(&e->latches, &p->latch);
    p->has_latch = false;
}

static void durable_latch_remove(struct evaluator *e, struct durable_latch *p)
{
    struct durable_latch *before;

    durable_latch_release(e, p);
    if (list_empty(&p->link))
        return;
    list_remove(&p->link);
    list_remove(&p->pending);
    e->durable.span_latch_count -= p->kind == DURABLE_SPAN;
    env_broadcast(e->env, &e->durable.changed);
    before = umap_get(&e->durable.by_txn, p->txn_id);
    if (before != p) {
        while (before->next != p)
            before = before->next;
        before->next = p->next;
    } else if (p->next != NULL) {
        umap_put(&e->durable.by_txn, p->txn_id, p->next);
    } else {
        umap_remove(&e->durable.by_txn, p->txn_id);
    }
}

void durable_latch_free(struct evaluator *e, struct durable_latch *p)
{
    durable_latch_remove(e, p);
    buf_deinit(&p->start);
    arena_free(p->arena);
}

void durable_latch_end_work(struct evaluator *e, struct durable_latch *p, bool is_over)
{
    ASSERT(p->is_busy);
    p->is_busy = false;
    if (is_over || p->is_gone)
        durable_latch_free(e, p);
    env_broadcast(e->env, &e->durable.changed);
}

status durable_latch_acquire(struct evaluator *e, const struct range_lease *lease,
                             struct durable_latch *p, hlc_ts ts)
{
    struct latch *latch = &p->latch;

    ASSERT(p->is_busy && !p->has_latch);
    TRY_RETURN(latches_acquire(&e->latches, latch));
    p->has_latch = true;
    if (list_empty(&p->link) && !p->is_gone)
        durable_latch_add(e, p);
    if (ts == 0)
        TRY_RETURN(hlc_now(e->clock, &ts));
    TRY_RETURN(eval_fix_timestamp(e, &latch, 1, &ts));
    p->ts = ts;
    p->made = MAX(p->made, hlc_last(e->clock)); /* `ts` may be as old as the snapshot */
    return durable_latch_propose(e, lease, p, true);
}

/* ---- leases ---- */

bool durable_latch_may_split(struct evaluator *e, slice key)
{
    bool may = true;

    LIST_FOR_EACH (it, &e->durable.all) {
        const struct durable_latch *p = CONTAINER_OF(it, struct durable_latch, link);

        if ((!p->has_latch && !p->is_busy) || !latch_covers(&p->latch, key, SLICE_EMPTY) ||
            (slice_cmp(p->key, key) >= 0 && slice_cmp(latch_first_key(&p->latch), key) >= 0))
            continue;
        may = false;
        if (p->kind == DURABLE_STAGED) {
            stage_avoid_key(e, key);
            break;
        }
    }
    return may;
}

void durable_latch_drop(struct evaluator *e, slice start, slice end)
{
    LIST_FOR_EACH (it, &e->durable.all) {
        struct durable_latch *p = CONTAINER_OF(it, struct durable_latch, link);

        if (slice_cmp(p->key, start) < 0 || !key_is_below(p->key, end))
            continue;
        p->is_gone = true;
        if (p->is_busy)
            durable_latch_remove(e, p);
        else
            durable_latch_free(e, p);
    }
}

/* ---- the stored format ---- */

static slice record_key(struct evaluator *e, const struct durable_latch *p)
{
    struct buf *key = &e->durable.key;

    buf_reset(key);
    key_append_local(key, p->key);
    buf_put_u8(key, (uint8_t)p->kind);
    buf_put_u64be(key, p->txn_id);
    if (p->kind == DURABLE_SPAN) /* truncation may give several span latches the same `key` */
        buf_put_u64be(key, key_hash(p->span.end));
    return buf_slice(key);
}

static status put_message(struct evaluator *e, const struct durable_latch *p,
                          const Kv__StagedRecord *m, struct engine_batch *out)
{
    struct buf *value = &e->durable.value;

    buf_reset(value);
    buf_put_u8(value, p->state == PART_COMMITTED ? COMMIT_MARK : 0);
    buf_advance(value, kv__staged_record__pack(
                           m, buf_reserve(value, kv__staged_record__get_packed_size(m))));
    return engine_batch_put_meta(out, record_key(e, p), buf_slice(value));
}

status durable_latch_put(struct evaluator *e, const struct durable_latch *p,
                         struct engine_batch *out)
{
    enum { SCRATCH_MAX = 1 << 20 };
    ProtobufCBinaryData few[8];
    Kv__StagedRecord    m = KV__STAGED_RECORD__INIT;
    status              st;

    m.ts = p->state == PART_REFUSED ? 0 : p->ts;
    m.made = p->made;
    if (p->state == PART_STAGING || p->state == PART_LATCHED)
        m.batch = pb_bytes(p->batch);
    m.others = p->other_count <= ARRAY_LEN(few)
                   ? few
                   : heap_must_alloc(env_heap(e->env), p->other_count, sizeof *m.others);
    for (; m.n_others < p->other_count; m.n_others++)
        m.others[m.n_others] = pb_bytes(p->others[m.n_others]);
    if (p->kind == DURABLE_SPAN) {
        m.others[m.n_others++] = pb_bytes(p->span.start);
        m.others[m.n_others++] = pb_bytes(p->span.end);
    }
    st = put_message(e, p, &m, out);
    if (m.others != few)
        heap_free(m.others);
    if (e->durable.value.size > SCRATCH_MAX) {
        buf_deinit(&e->durable.value);
        buf_init(&e->durable.value, env_heap(e->env));
    }
    return st;
}

status durable_latch_delete(struct evaluator *e, const struct durable_latch *p,
                            struct engine_batch *out)
{
    return engine_batch_delete_meta(out, record_key(e, p));
}

status durable_latch_propose(struct evaluator *e, const struct range_lease *lease,
                             const struct durable_latch *p, bool is_kept)
{
    struct engine_batch batch;
    status              st;

    engine_batch_init(&batch, env_heap(e->env));
    st = is_kept ? durable_latch_put(e, p, &batch) : durable_latch_delete(e, p, &batch);
    if (st_ok(st))
        st = replicator_propose(e->replicator, lease, 0, &batch);
    engine_batch_deinit(&batch);
    return st;
}

/* ---- invariants ---- */

static void check_record(const struct evaluator *e, const struct durable_latch *p)
{
    const struct durable_latch *found = umap_get(&e->durable.by_txn, p->txn_id);
    bool                        is_pending = !list_empty(&p->pending);
    bool                        is_committed = p->state == PART_COMMITTED;
    bool                        is_over =
        p->state == PART_REFUSED || p->state == PART_FORGOTTEN || (is_committed && !is_pending);

    while (found != NULL && found != p)
        found = found->next;
    /* 1 */
    ASSERT(found == p && !p->is_gone);
    ASSERT(p->kind != DURABLE_STAGED || durable_latch_find(e, p->kind, p->txn_id, p->key) == p);
    /* 2 */
    ASSERT(is_over || p->is_busy || (p->has_latch && p->ts != 0 && p->latch.ts == p->ts));
    /* 3 */
    ASSERT(!p->has_latch || (p->latch.state != LATCH_UNDECIDED) == is_committed);
    ASSERT(!p->has_latch || !is_over || (p->state == PART_REFUSED && is_pending));
    /* 4 */
    ASSERT((p->state == PART_LATCHED) == (p->kind != DURABLE_STAGED));
    ASSERT(is_pending ? is_over || is_committed : p->carrier == NULL && p->state != PART_FORGOTTEN);
}

void durable_latch_check(const struct evaluator *e)
{
    size_t span_latches = 0;

    LIST_FOR_EACH (it, &e->durable.all) {
        const struct durable_latch *p = CONTAINER_OF(it, struct durable_latch, link);

        span_latches += p->kind == DURABLE_SPAN;
        if (e->options.bugs == 0) /* planted bugs must show in results */
            check_record(e, p);
    }
    ASSERT(span_latches == e->durable.span_latch_count); /* 1 */
}
