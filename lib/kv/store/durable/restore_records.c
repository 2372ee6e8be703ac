/* Loads and drops records when a lease begins and ends. A new leaseholder reads the durable latches
 * (store/durable/durable_latch.h) and the decisions of its span before it serves. */
#include "base/assert.h"
#include "base/keyenc.h"
#include "base/log.h"
#include "kv/store/eval/eval_internal.h"
#include "kv/store/durable/span_latch.h"
#include "range/pb.h"
#include "range/route_map.h"
#include "rpc/message.h"

enum {
    RESTORE_RETRY_US = 100 * 1000,
    RESTORE_BATCH = 64, /* spans between two yields */
};

/* The first span in [start, end) with unread records; NULL: none. A single key is {key, key}. */
static struct restoring *find_unread(const struct evaluator *e, slice start, slice end)
{
    const struct route *r = route_map_from(e->unrestored, start);

    if (r == NULL || (slice_cmp(r->start, start) > 0 && !key_is_below(r->start, end)))
        return NULL;
    return (struct restoring *)(uintptr_t)r->mark;
}

bool eval_may_split(void *ctx, slice key)
{
    return find_unread(ctx, key, key) == NULL && durable_latch_may_split(ctx, key);
}

void eval_drop_records(struct evaluator *e, slice start, slice end)
{
    struct restoring *r;

    durable_latch_drop(e, start, end);
    eval_drop_decisions(e, start, end);
    while ((r = find_unread(e, start, end)) != NULL) {
        r->ended = true;
        route_map_clear(e->unrestored, r->start, r->end);
    }
    env_broadcast(e->env, &e->restored);
    env_broadcast(e->env, &e->resolved);
}

void eval_restore(struct evaluator *e, slice start, slice end)
{
    struct restoring *r =
        heap_must_alloc(env_heap(e->env), 1, sizeof *r + start.size + end.size + 1);
    char *bytes = (char *)(r + 1);

    if (start.size > 0)
        memcpy(bytes, start.data, start.size);
    if (end.size > 0)
        memcpy(bytes + start.size, end.data, end.size);
    r->start = slice_make(bytes, start.size);
    r->end = slice_make(bytes + start.size, end.size);
    DASSERT(find_unread(e, start, end) == NULL); /* the previous lease has ended */
    (void)route_map_put(e->unrestored,
                        &(struct route){.start = start, .end = end, .mark = (uintptr_t)r});
    list_push_back(&e->restoring, &r->link);
    env_broadcast(e->env, &e->restore);
}

status eval_await_restored(struct evaluator *e, slice start, slice end)
{
    struct restoring *r;

    while ((r = find_unread(e, start, end)) != NULL) {
        list_remove(&r->link); /* thousands that nobody waits for may be ahead of it */
        list_push_front(&e->restoring, &r->link);
        TRY_RETURN(env_wait(e->env, &e->restored, 0));
    }
    return STATUS_OK;
}

status eval_await_latch(struct evaluator *e, const struct latch *latch)
{
    for (size_t i = 0; i < latch->point_count && !list_empty(&e->restoring); i++)
        TRY_RETURN(eval_await_key(e, latch->points[i].key));
    for (size_t i = 0; i < latch->span_count && !list_empty(&e->restoring); i++)
        TRY_RETURN(eval_await_span(e, latch->spans[i].start, latch->spans[i].end));
    return STATUS_OK;
}

static status damaged(void)
{
    return status_new(ST_CORRUPT, "the record of a transaction is damaged");
}

static status unpack(enum durable_latch_kind kind, slice value, struct arena *a,
                     Kv__StagedRecord *out)
{
    ProtobufCMessage *m;

    if (value.size == 0)
        return damaged();
    if (kind != DURABLE_STAGED && (uint8_t)value.data[0] > COMMIT_MARK)
        return old_format_unpack(kind, value, a, out);
    TRY_RETURN(message_from_row(&kv__staged_record__descriptor, slice_from(value, 1),
                                "the record of a transaction", a, &m));
    *out = *(const Kv__StagedRecord *)m;
    return STATUS_OK;
}

static status latch_of_record(struct evaluator *e, enum durable_latch_kind kind, uint64_t txn_id,
                              slice key, const Kv__StagedRecord *m, struct durable_latch **out)
{
    struct durable_latch *p;

    if (kind == DURABLE_SPAN) {
        if (m->ts == 0 || m->n_others != 2 ||
            slice_cmp(pb_slice(m->others[0]), pb_slice(m->others[1])) >= 0)
            return damaged();
        *out = durable_latch_new_span(
            e, txn_id, key, (struct kv_span){pb_slice(m->others[0]), pb_slice(m->others[1])});
        (*out)->batch = arena_copy((*out)->arena, pb_slice(m->batch));
        return STATUS_OK;
    }
    if (kind == DURABLE_PREPARED && (m->ts == 0 || m->n_others != 1 || m->batch.len == 0))
        return damaged();
    if (m->batch.len > 0)
        TRY_RETURN(durable_latch_new_part(e, kind, txn_id, pb_slice(m->batch), &p));
    else
        p = durable_latch_new(e, kind, txn_id, key);
    if (kind == DURABLE_STAGED)
        p->state = m->batch.len > 0 ? PART_STAGED : m->ts != 0 ? PART_COMMITTED : PART_REFUSED;
    p->others = ARENA_ARRAY(p->arena, slice, m->n_others + 1);
    for (; p->other_count < m->n_others; p->other_count++)
        p->others[p->other_count] = arena_copy(p->arena, pb_slice(m->others[p->other_count]));
    *out = p;
    return STATUS_OK;
}

static status restore_latch(struct evaluator *e, const struct restoring *r,
                            enum durable_latch_kind kind, uint64_t txn_id, slice key, slice value)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(e->env), NULL);
    Kv__StagedRecord            m = KV__STAGED_RECORD__INIT;
    struct kv_span              latched;
    struct durable_latch       *p = NULL;

    TRY_RETURN(unpack(kind, value, a, &m));
    TRY_RETURN(latch_of_record(e, kind, txn_id, key, &m, &p));
    /* The lease may have ended during a yield. Or an earlier, failed attempt has already added the
     * record. */
    if (r->ended || (kind == DURABLE_SPAN ? span_latch_find(e, txn_id, p->span, &latched)
                                          : durable_latch_find(e, kind, txn_id, key) != NULL)) {
        durable_latch_free(e, p);
        return STATUS_OK;
    }
    p->ts = p->latch.ts = m.ts;
    p->made = kind == DURABLE_STAGED ? m.made : MAX(m.made, m.ts); /* the old format has none */
    p->is_restored = p->latch.is_restored = true;
    durable_latch_add(e, p);
    p->has_latch = p->state == PART_LATCHED ||
                   (p->state == PART_STAGED && !stage_has_bug(e, STAGE_BUG_NO_RESTORE));
    if (p->has_latch)
        latches_force(&e->latches, &p->latch);
    if (p->state == PART_STAGED)
        stage_signal_urgent(e);
    return STATUS_OK;
}

static status restore_record(struct evaluator *e, const struct restoring *r,
                             const struct engine_iter *it)
{
    SCOPED(buf) struct buf key = {0};
    slice                  rest = slice_from(it->key, 1);
    uint64_t               txn_id;
    int                    kind;

    buf_init(&key, env_heap(e->env));
    if (!keyenc_take_bytes(&rest, &key) || rest.size == 0)
        return STATUS_OK;
    kind = (uint8_t)rest.data[0];
    if (rest.size != 1 + (kind == DURABLE_SPAN ? 2 : 1) * sizeof txn_id)
        return STATUS_OK;
    txn_id = get_u64be(rest.data + 1);
    if (kind == RECORD_DECISION)
        return eval_restore_decision(e, buf_slice(&key), txn_id, it->value);
    if (kind != DURABLE_PREPARED && kind != DURABLE_STAGED && kind != DURABLE_SPAN)
        return STATUS_OK;
    return restore_latch(e, r, (enum durable_latch_kind)kind, txn_id, buf_slice(&key), it->value);
}

static status restore_span(struct evaluator *e, const struct restoring *r)
{
    struct engine_iter_options options = {.mode = ENGINE_ITER_META};
    struct engine_iter        *it = NULL;
    struct buf                 start, end;
    status                     st;

    buf_init(&start, env_heap(e->env));
    buf_init(&end, env_heap(e->env));
    key_append_local(&start, r->start);
    key_append_local_end(&end, r->end);
    options.start = buf_slice(&start);
    options.end = buf_slice(&end);
    TRY(st, engine_iter_open(e->engine, &options, &it), done);
    st = engine_iter_first(it);
    while (st_ok(st) && it->valid && !r->ended) {
        st = restore_record(e, r, it);
        if (st_ok(st))
            st = engine_iter_next(it);
    }

done:
    engine_iter_close(it);
    buf_deinit(&end);
    buf_deinit(&start);
    return st;
}

static void restore_next(struct evaluator *e)
{
    struct restoring *r = CONTAINER_OF(e->restoring.next, struct restoring, link);
    status            st = r->ended ? STATUS_OK : restore_span(e, r);

    if (!st_ok(st) && !r->ended && !e->closing) {
        /* The span is not served meanwhile. Errors of the store are reported elsewhere. */
        log_error(env_log(e->env), "the records of a range cannot be read", kv_status(st));
        st_clear(st);
        st_clear(env_wait(e->env, &e->restore, env_deadline(e->env, RESTORE_RETRY_US)));
        return;
    }
    st_clear(st);
    if (!r->ended)
        route_map_clear(e->unrestored, r->start, r->end);
    list_remove(&r->link);
    heap_free(r);
    env_broadcast(e->env, &e->restored);
}

static void restorer_main(struct env *env, void *arg)
{
    struct evaluator *e = arg;

    for (size_t turn = 1; !e->closing; turn++) {
        if (list_empty(&e->restoring))
            st_clear(env_wait(env, &e->restore, 0));
        else if (turn % RESTORE_BATCH == 0)
            env_yield(env);
        else
            restore_next(e);
    }
}

status eval_restorer_start(struct evaluator *e)
{
    TRY_RETURN(env_spawn(e->env, "kv restorer", restorer_main, e, &e->restorer));
    e->unrestored = route_map_new(env_heap(e->env));
    return STATUS_OK;
}

void eval_restorer_stop(struct evaluator *e)
{
    struct list *link;

    e->closing = true;
    env_broadcast(e->env, &e->restore);
    if (e->restorer != NULL)
        fiber_join(e->restorer);
    eval_drop_records(e, SLICE_EMPTY, SLICE_EMPTY);
    while ((link = list_pop_front(&e->restoring)) != NULL)
        heap_free(CONTAINER_OF(link, struct restoring, link));
    route_map_free(e->unrestored);
}
