/* Serves the requests of large transactions at a leaseholder. Any request may arrive twice, or
 * late. */
#include "base/assert.h"
#include "kv/knobs.h"
#include "kv/store/bulk_condense.h"
#include "kv/store/eval/eval_internal.h"
#include "kv/store/durable/span_latch.h"

enum {
    PROPOSALS_MAX = 12, /* concurrent proposals of one request */
    ROUNDS_MAX = 4,     /* of such proposals, for one request */
};

/* This store's state of a large transaction. It serves one request of the transaction at a time. */
struct bulk_txn {
    struct list     link;
    uint64_t        txn_id;
    uint64_t        permit; /* 0: none is valid */
    struct lease_id lease;  /* under which the permit was issued */
    uint64_t        used_us;
    bool            is_busy;
};

struct served {
    struct kv_store     *store;
    const Bulk__Request *q;
    struct arena        *arena;
    Bulk__Answer        *answer;
    struct bulk_txn     *txn;
    struct range_lease   lease; /* its bounds are copies */
    struct kv_span       span;  /* of the request, clipped to the lease */
};

static status malformed(const char *what)
{
    return status_new(ST_PROTOCOL_VIOLATION, "a request of a large transaction has %s", what);
}

static status check_lease(const struct served *s)
{
    return replicator_holds(s->store->replicator, &s->lease)
               ? STATUS_OK
               : status_new(ST_SERIALIZATION, "the lease has moved");
}

/* ---- write permits ---- */

static struct bulk_txn *bulk_txn_find(const struct kv_store *store, uint64_t txn_id)
{
    LIST_FOR_EACH (it, &store->bulk_txns) {
        struct bulk_txn *p = CONTAINER_OF(it, struct bulk_txn, link);

        if (p->txn_id == txn_id)
            return p;
    }
    return NULL;
}

static status bulk_txn_enter(struct kv_store *store, uint64_t txn_id, struct bulk_txn **out)
{
    struct bulk_txn *p;

    while ((p = bulk_txn_find(store, txn_id)) != NULL && p->is_busy)
        TRY_RETURN(env_wait(store->env, &store->bulk_txn_idle, 0));
    if (p == NULL) {
        p = heap_must_alloc(env_heap(store->env), 1, sizeof *p);
        p->txn_id = txn_id;
        list_push_back(&store->bulk_txns, &p->link);
    }
    p->is_busy = true;
    *out = p;
    return STATUS_OK;
}

static void bulk_txn_leave(struct kv_store *store, struct bulk_txn *p)
{
    p->is_busy = false;
    p->used_us = env_mono_us(store->env);
    env_broadcast(store->env, &store->bulk_txn_idle);
}

void bulk_expire_permits(struct kv_store *store, uint64_t idle_us)
{
    LIST_FOR_EACH (it, &store->bulk_txns) {
        struct bulk_txn *p = CONTAINER_OF(it, struct bulk_txn, link);

        if (p->is_busy || env_mono_us(store->env) - p->used_us < idle_us)
            continue;
        list_remove(it);
        heap_free(p);
    }
}

static void give_permit(struct served *s)
{
    /* Random, so that it differs from the permits of other stores and of earlier incarnations. */
    s->answer->permit = s->txn->permit = env_rand64(s->store->env) | 1;
    s->txn->lease = lease_id_of(&s->lease);
}

static bool use_permit(struct served *s)
{
    struct lease_id lease = lease_id_of(&s->lease);
    bool            is_valid = s->q->permit != 0 && s->q->permit == s->txn->permit &&
                    is_same_term(lease, s->txn->lease) && lease.version == s->txn->lease.version;

    if (PLANTED(s->store->bulk_bug == BULK_BUG_NO_PERMITS))
        is_valid = slice_eq(s->span.end, pb_slice(s->q->end));
    if (is_valid)
        give_permit(s);
    else
        s->store->void_permits++;
    return is_valid;
}

/* ---- writing ---- */

/* Split the request's batch into its clears and the sorted file that follows. */
static status take_batch(const struct served *s, slice *clears, slice *file)
{
    slice                 all = pb_slice(s->q->batch), rest = all;
    struct sorted_summary keys;
    struct batch_op       op;

    for (*file = all; batch_take_op(&rest, &op) && op.kind == BATCH_CLEAR_RANGE && op.end.size > 0;)
        *file = rest;
    *clears = slice_make(all.data, all.size - file->size);
    if (!sorted_file_summarize(*file, &keys) || (all.size > 0 && s->q->ts == 0))
        return malformed("a damaged batch");
    if (keys.size > 0 && (slice_cmp(keys.first, pb_slice(s->q->start)) < 0 ||
                          slice_cmp(keys.last, pb_slice(s->q->end)) >= 0))
        return malformed("a write that is out of place");
    return STATUS_OK;
}

struct proposal {
    const struct served *s;
    struct engine_batch  batch;
    struct fiber        *fiber;
    status               st;
};

static void proposal_main(UNUSED struct env *env, void *arg)
{
    struct proposal *p = arg;

    p->st = replicator_propose(p->s->store->replicator, &p->s->lease, 0, &p->batch);
}

/* Write the next entries of *file as several batches of `size` bytes, which share log writes. */
static status write_batches(const struct served *s, slice *file, size_t size)
{
    struct proposal each[PROPOSALS_MAX];
    size_t          count = 0;
    status          st = STATUS_OK;

    while (st_ok(st) && count < PROPOSALS_MAX && file->size > 0) {
        struct proposal *p = &each[count++];

        *p = (struct proposal){.s = s};
        engine_batch_init(&p->batch, env_heap(s->store->env));
        st = sorted_file_take_batch(file, size, s->q->ts, &p->batch);
        if (st_ok(st))
            st = env_spawn(s->store->env, "bulk write", proposal_main, p, &p->fiber);
    }
    for (struct proposal *p = each; p < each + count; p++) {
        if (p->fiber != NULL)
            fiber_join(p->fiber);
        engine_batch_deinit(&p->batch);
        if (st_ok(st))
            st = p->st;
        else
            st_clear(p->st);
    }
    return st;
}

/* Write the entries below the response's `resume`, which this may lower. After an error any of them
 * may be applied. On a full disk, batches may still succeed if they free space. */
static status write_file(const struct served *s, slice file)
{
    struct kv_store      *store = s->store;
    struct sorted_summary all;
    struct sorted_item    next;

    if (!sorted_file_summarize(file, &all))
        return malformed("a damaged batch");
    if (s->q->ts > hlc_last(store->options.clock))
        TRY_RETURN(hlc_update(store->options.clock, s->q->ts));
    if (replicator_takes_files(store->replicator) &&
        KNOB_REACHED(all.batch_size, INGESTED_CHUNK_SIZE_MIN)) {
        status st = replicator_propose_file(store->replicator, &s->lease, file, s->q->ts);

        if (status_code(st) != ST_DISK_FULL)
            return st;
        st_clear(st);
    }
    for (unsigned round = 0; round < ROUNDS_MAX && file.size > 0; round++)
        TRY_RETURN(write_batches(s, &file, MIN(all.batch_size / 2 + 1, (size_t)BULK_ENTRY_SIZE)));
    if (sorted_file_take(&file, &next))
        s->answer->resume = pb_bytes(arena_copy(s->arena, next.first));
    return STATUS_OK;
}

static status clear_span(const struct served *s, slice start, slice end)
{
    struct engine_batch batch;
    status              st;

    if (slice_cmp(start, end) >= 0)
        return STATUS_OK;
    engine_batch_init(&batch, env_heap(s->store->env));
    st = engine_batch_clear_range(&batch, start, end);
    if (st_ok(st))
        st = replicator_propose(s->store->replicator, &s->lease, 0, &batch);
    engine_batch_deinit(&batch);
    return st;
}

/* ---- the requests ---- */

static status serve_write(struct served *s)
{
    slice clears, file;

    TRY_RETURN(take_batch(s, &clears, &file));
    if (!use_permit(s))
        return STATUS_OK;
    if (clears.size > 0 || !slice_eq(s->span.end, pb_slice(s->q->end)))
        return malformed("writes that its permit does not cover");
    TRY_RETURN(write_file(s, file));
    TRY_RETURN(read_leases_outlast_caches(s->store, s->span));
    /* No latch has kept their timestamp from being closed. Later closed-timestamp updates have a
     * Raft index that includes them. */
    s->answer->ts = s->store->closing.highest;
    return STATUS_OK;
}

static status serve_latch(struct served *s)
{
    if (!use_permit(s))
        return STATUS_OK;
    if (!slice_eq(s->span.end, pb_slice(s->q->end)))
        return malformed("keys that its permit does not cover");
    /* Do not wait for it: that may take longer than the request's timeout. */
    if (span_latch_conflicts(s->store->evaluator, s->q->txn_id, s->span))
        return STATUS_OK;
    s->store->span_latches++;
    s->answer->ts = s->q->ts;
    return span_latch_acquire(s->store->evaluator, &s->lease, s->q->txn_id, s->span,
                              pb_slice(s->q->secrets), &s->answer->ts);
}

static void serve_secrets(struct served *s)
{
    struct kv_span span_latch;

    if (!span_latch_find(s->store->evaluator, s->q->txn_id, s->span, &span_latch))
        return;
    s->answer->resume = pb_bytes(arena_copy(s->arena, key_min(span_latch.end, s->span.end)));
    s->answer->secrets = pb_bytes(
        arena_copy(s->arena, span_latch_secrets(s->store->evaluator, s->q->txn_id, s->span)));
}

/* No other transaction writes under the span latch, so this is idempotent until it is released. */
static status write_latched(const struct served *s, struct kv_span part, slice clears, slice file)
{
    SCOPED(buf) struct buf clipped = {.heap = env_heap(s->store->env)};
    struct batch_op        op;

    while (batch_take_op(&clears, &op))
        TRY_RETURN(clear_span(s, key_max(op.key, part.start), key_min(op.end, part.end)));
    if (slice_eq(part.start, pb_slice(s->q->start)) && slice_eq(part.end, pb_slice(s->q->end)))
        return write_file(s, file);
    TRY_RETURN(sorted_file_clip(file, part.start, part.end, &clipped));
    return write_file(s, buf_slice(&clipped));
}

static status serve_apply(struct served *s)
{
    struct evaluator *e = s->store->evaluator;
    struct kv_span    part;
    slice             clears, file;

    s->txn->permit = 0;
    TRY_RETURN(take_batch(s, &clears, &file));
    if (!span_latch_find(e, s->q->txn_id, s->span, &part))
        return STATUS_OK;
    if (slice_cmp(part.start, s->span.start) < 0)
        return malformed("skipped latched keys");
    part.start = arena_copy(s->arena, part.start);
    part.end = arena_copy(s->arena, key_min(part.end, s->span.end));
    s->answer->resume = pb_bytes(part.end);
    if (PLANTED(s->store->bulk_bug == BULK_BUG_EARLY_RELEASE)) {
        TRY_RETURN(span_latch_release(e, &s->lease, s->q->txn_id, part, s->q->ts));
        return write_latched(s, part, clears, file);
    }
    TRY_RETURN(write_latched(s, part, clears, file));
    part.end = pb_slice(s->answer->resume);
    return span_latch_release(e, &s->lease, s->q->txn_id, part, s->q->ts);
}

/* The latch waits for the deciding commit's write of the record, which may be applied after its
 * response. */
static status serve_clear(struct served *s)
{
    struct latches *latches = &s->store->evaluator->latches;
    struct latch    latch = {.spans = &s->span, .span_count = 1};
    status          st;

    s->txn->permit = 0;
    TRY_RETURN(latches_acquire(latches, &latch));
    st = clear_span(s, s->span.start, s->span.end);
    latches_release(latches, &latch);
    return st_ok(st) ? read_leases_outlast_caches(s->store, s->span) : st;
}

/* Find the lease, and wait until the span latches of the request's keys are restored. */
static status find_lease(struct served *s)
{
    slice    start = pb_slice(s->q->start);
    uint64_t leader;

    if (replicator_find(s->store->replicator, start, &s->lease, &leader) != RANGE_HERE)
        return status_new(ST_SERIALIZATION, "the lease is not here");
    s->lease.start = arena_copy(s->arena, s->lease.start);
    s->lease.end = arena_copy(s->arena, s->lease.end);
    s->span = (struct kv_span){start, end_within(pb_slice(s->q->end), s->lease.end)};
    s->answer->resume = pb_bytes(s->span.end);
    TRY_RETURN(eval_await_span(s->store->evaluator, s->span.start, s->span.end));
    return check_lease(s);
}

static status serve(struct served *s, const struct rpc_peer *from)
{
    TRY_RETURN(find_lease(s));
    switch (s->q->kind) {
    case BULK__REQUEST__KIND__ADMIT:
        give_permit(s);
        return STATUS_OK;
    case BULK__REQUEST__KIND__WRITE:
        return serve_write(s);
    case BULK__REQUEST__KIND__LATCH:
        return serve_latch(s);
    case BULK__REQUEST__KIND__APPLY:
        return serve_apply(s);
    case BULK__REQUEST__KIND__SECRETS:
        serve_secrets(s);
        return STATUS_OK;
    case BULK__REQUEST__KIND__CLEAR:
        return serve_clear(s);
    case BULK__REQUEST__KIND__CONDENSE:
        s->store->condensed++;
        return bulk_serve_condense(s->store, from, s->q, &s->lease, s->arena, s->answer);
    default:
        return malformed("an unknown kind");
    }
}

status local_serve_bulk(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *request,
                        struct arena *a, ProtobufCMessage **answer)
{
    struct kv_store *store = ctx;
    struct served    s = {.store = store,
                          .q = (const Bulk__Request *)request,
                          .arena = a,
                          .answer = ARENA_NEW(a, Bulk__Answer)};
    status           st;

    bulk__answer__init(s.answer);
    *answer = &s.answer->base;
    s.answer->has_span_latches = store->evaluator->durable.span_latch_count > 0;
    if (s.q->kind == BULK__REQUEST__KIND__PROBE)
        return STATUS_OK;
    if (s.q->start.len == 0 || slice_cmp(pb_slice(s.q->start), pb_slice(s.q->end)) >= 0)
        return malformed("no keys");
    local_note_global(store, (struct global_set){s.q->global, s.q->n_global});
    TRY_RETURN(bulk_txn_enter(store, s.q->txn_id, &s.txn));
    st = serve(&s, from);
    bulk_txn_leave(store, s.txn);
    return st;
}

void local_plant_bulk_bug(struct kv_store *store, enum bulk_bug bug)
{
    store->bulk_bug = bug;
}

/* ---- for failed gateways ---- */

status local_list_records(struct kv_store *store, slice prefix, struct arena *a, uint64_t **ids,
                          size_t *count)
{
    struct engine_iter_options o = {.prefix = prefix, .ts = HLC_TS_MAX};
    struct engine_iter        *it;
    size_t                     capacity = 0;
    status                     st;

    TRY_RETURN(engine_iter_open(store->options.engine, &o, &it));
    for (st = engine_iter_first(it); st_ok(st) && it->valid; st = engine_iter_next(it)) {
        if (it->key.size != o.prefix.size + sizeof **ids)
            continue;
        ARENA_GROW(a, *ids, *count, capacity);
        (*ids)[(*count)++] = get_u64be(it->key.data + o.prefix.size);
    }
    engine_iter_close(it);
    return st;
}

struct latched_span *local_list_span_latches(const struct kv_store *store, struct arena *a,
                                             size_t *count)
{
    const struct durable_latch_table *t = &store->evaluator->durable;
    struct latched_span              *all = NULL;
    size_t                            capacity = 0;

    *count = 0;
    LIST_FOR_EACH (it, &t->all) {
        const struct durable_latch *p = CONTAINER_OF(it, struct durable_latch, link);

        if (p->kind != DURABLE_SPAN)
            continue;
        ARENA_GROW(a, all, *count, capacity);
        all[(*count)++] = (struct latched_span){
            p->txn_id, {arena_copy(a, p->span.start), arena_copy(a, p->span.end)}};
    }
    return all;
}

/* A decision that was abandoned because of full disks no longer has a latch, but may still be
 * applied. */
status local_drain_log(struct kv_store *store, slice key)
{
    struct range_lease lease;
    uint64_t           leader;

    if (replicator_find(store->replicator, key, &lease, &leader) != RANGE_HERE)
        return status_new(ST_SERIALIZATION, "the lease has moved");
    return eval_drain_log(store->evaluator, &lease);
}
