/* Parts of transactions that write to several ranges, and decisions over them.
 *
 * Records are meta keys that belong to a key of their range (key_append_local()): that of a part to
 * its first key, that of a decision to the anchor. The state in memory follows from the records: a
 * new leaseholder reads them before it serves, and the old one drops its state.
 *
 *     01 <key> 'p' <transaction>   Kv__PreparedRecord   from prepare to resolve
 *     01 <key> 'd' <transaction>   Kv__DecisionRecord   from the commit until nobody can ask
 *
 * That there is no decision proves nothing: the commit may still come. So a question about a
 * missing decision writes the record "not committed", and a later commit finds that record and
 * fails. The record can be dropped after a time that is longer than any commit may take from its
 * first part to the decision. That time is measured by timestamps that both sides have seen, so
 * pauses and moves of the lease do no harm. A record "committed" is kept as long, because the
 * coordinator may have missed the answer, unless the coordinator itself has released it. */
#include "base/keyenc.h"
#include "base/log.h"
#include "kv/store/eval_internal.h"
#include "kv/store/fence.h"
#include "range/commit_mark.h"
#include "kv/kv.pb-c.h"
#include "range/pb.h"
#include "kv/write_set.h"

enum {
    SECOND_US = 1000 * 1000,
    RETRY_US = SECOND_US, /* between two attempts to finish a leftover */
    RESTORE_RETRY_US = 100 * 1000,
};

_Static_assert((int)EVAL_DECIDE_WITHIN_US < (int)KV_DECISION_US,
               "that a transaction has not committed is known for as long as it could");

/* ---- records ---- */

enum record_kind { RECORD_PREPARED = 'p', RECORD_DECISION = 'd' };

static slice record_key(struct arena *a, slice key, enum record_kind kind, uint64_t txn_id)
{
    struct buf b;
    slice      out;

    buf_init(&b, arena_heap(a));
    key_append_local(&b, key);
    buf_put_u8(&b, (uint8_t)kind);
    buf_put_u64be(&b, txn_id);
    out = arena_copy(a, buf_slice(&b));
    buf_deinit(&b);
    return out;
}

/* The key that a record goes with. */
static status local_key(slice record, struct arena *a, slice *out)
{
    slice      rest = slice_from(record, 1);
    struct buf key;
    bool       ok;

    buf_init(&key, arena_heap(a));
    ok = keyenc_take_bytes(&rest, &key);
    *out = arena_copy(a, buf_slice(&key));
    buf_deinit(&key);
    return ok ? STATUS_OK : status_new(ST_CORRUPT, "the key of a record is damaged");
}

/* The rest of the record's key, after the key that it belongs to. */
static bool take_record_key(slice key, enum record_kind *kind, uint64_t *txn_id)
{
    if (!key_take_local(&key) || key.size != 1 + sizeof *txn_id)
        return false;
    *kind = (enum record_kind)(uint8_t)key.data[0];
    *txn_id = get_u64be(key.data + 1);
    return true;
}

static slice pack(struct arena *a, const ProtobufCMessage *m)
{
    size_t size = protobuf_c_message_get_packed_size(m);
    char  *bytes = arena_alloc(a, size + 1);

    protobuf_c_message_pack(m, (uint8_t *)bytes);
    return slice_make(bytes, size);
}

static void *alloc_in_arena(void *arena, size_t size)
{
    return arena_alloc(arena, size);
}

static void free_in_arena(void *arena, void *p)
{
    (void)arena, (void)p;
}

static status unpack(struct arena *a, const ProtobufCMessageDescriptor *type, slice value,
                     ProtobufCMessage **out)
{
    ProtobufCAllocator in_arena = {alloc_in_arena, free_in_arena, a};

    *out = protobuf_c_message_unpack(type, &in_arena, value.size, (const uint8_t *)value.data);
    return *out != NULL ? STATUS_OK
                        : status_new(ST_CORRUPT, "the record of a transaction is damaged");
}

static slice lease_end_of(const struct range_lease *lease, struct arena *a)
{
    return lease->end.size > 0 ? arena_copy(a, lease->end) : SLICE_EMPTY;
}

/* ---- parts ---- */

static slice last_key(const struct latch *latch)
{
    slice last = latch->point_count > 0 ? latch->points[latch->point_count - 1].key : SLICE_EMPTY;

    for (size_t i = 0; i < latch->span_count; i++) {
        const struct kv_span *s = &latch->spans[i];

        if (s->end.size == 0)
            return SLICE_LIT("\xff");
        if (slice_cmp(s->end, last) > 0)
            last = s->end;
    }
    return last;
}

/* All of it in an arena of its own; the latch is not held yet. */
static status part_new(struct evaluator *e, uint64_t txn_id, slice anchor, slice batch,
                       struct prepared **out)
{
    struct arena    *a = arena_new(env_heap(e->env), NULL);
    struct prepared *p = ARENA_NEW(a, struct prepared);
    status           st;

    p->arena = a;
    p->anchor = arena_copy(a, anchor);
    p->batch = arena_copy(a, batch);
    p->commit.txn_id = p->commit.latch.txn_id = txn_id;
    st = batch_latch(e->env, p->batch, a, &p->commit.latch);
    if (!st_ok(st)) {
        arena_free(a);
        return st;
    }
    p->commit.latch.txn_id = txn_id;
    p->key = latch_first_key(&p->commit.latch);
    p->last = last_key(&p->commit.latch);
    *out = p;
    return STATUS_OK;
}

static void part_free(struct evaluator *e, struct prepared *p)
{
    list_remove(&p->link);
    latches_release(&e->latches, &p->commit.latch);
    env_broadcast(e->env, &e->resolved);
    arena_free(p->arena);
}

static struct prepared *part_find(const struct evaluator *e, slice key, uint64_t txn_id)
{
    LIST_FOR_EACH (it, &e->prepared) {
        struct prepared *p = CONTAINER_OF(it, struct prepared, link);

        if (p->commit.txn_id == txn_id && slice_eq(p->key, key))
            return p;
    }
    return NULL;
}

static bool overlaps(slice key, slice start, slice end)
{
    return slice_cmp(key, start) >= 0 && key_is_below(key, end);
}

static status encode_record(void *arg, hlc_ts ts, struct engine_batch *out)
{
    const struct prepared      *p = arg;
    SCOPED(arena) struct arena *a = arena_new(arena_heap(p->arena), NULL);
    Kv__PreparedRecord          m;

    kv__prepared_record__init(&m);
    m.ts = ts;
    m.anchor = pb_bytes(p->anchor);
    m.batch = pb_bytes(p->batch);
    return engine_batch_put_meta(out, record_key(a, p->key, RECORD_PREPARED, p->commit.txn_id),
                                 pack(a, &m.base));
}

status eval_prepare(struct evaluator *e, struct eval_commit *c, slice anchor, slice batch)
{
    struct prepared *p;
    status           st;

    TRY_RETURN(part_new(e, c->txn_id, anchor, batch, &p));
    p->commit.lease = c->lease;
    p->commit.ts = c->ts;
    p->commit.encode = encode_record;
    p->commit.encode_arg = p;
    p->commit.prepares = true;
    p->commit.batch = c->batch;
    TRY(st, eval_await_latch(e, &p->commit.latch), fail);
    TRY(st, latches_acquire(&e->latches, &p->commit.latch), fail);
    p->busy = true;
    list_push_back(&e->prepared, &p->link);
    st = eval_write_latched(e, &p->commit);
    c->ts = p->commit.ts;
    c->refused = p->commit.refused;
    p->busy = false;
    p->commit.batch = NULL;
    if (!st_ok(st) || p->gone)
        part_free(e, p);
    env_broadcast(e->env, &e->resolved);
    return st;

fail:
    arena_free(p->arena);
    return st;
}

static status write_part(struct evaluator *e, struct prepared *p, const struct range_lease *lease,
                         hlc_ts ts, struct engine_batch *batch)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(e->env), NULL);

    if (ts != 0) {
        TRY_RETURN(batch_append_at(e->env, batch, p->batch, ts));
        /* Rule 3. The timestamp comes from another clock, so reads that began before now must treat
         * this version as uncertain (certain_from). */
        TRY_RETURN(hlc_update(e->clock, ts));
    }
    TRY_RETURN(
        engine_batch_delete_meta(batch, record_key(a, p->key, RECORD_PREPARED, p->commit.txn_id)));
    TRY_RETURN(replicator_propose(e->replicator, lease, 0, batch));
    if (ts != 0) {
        e->certain_from = MAX(e->certain_from, hlc_last(e->clock));
        p->commit.ts = ts;
        eval_note_garbage(e, &p->commit);
        e->listener.applied(e->listener.ctx, p->batch); /* also for commits of other nodes */
    }
    return STATUS_OK;
}

status eval_resolve(struct evaluator *e, const struct range_lease *lease, slice key,
                    uint64_t txn_id, hlc_ts ts)
{
    struct engine_batch batch;
    struct prepared    *p;
    status              st;

    TRY_RETURN(eval_await_key(e, key));
    while ((p = part_find(e, key, txn_id)) != NULL && p->busy)
        TRY_RETURN(env_wait(e->env, &e->resolved, 0));
    if (p == NULL)
        return STATUS_OK;
    p->busy = true;
    engine_batch_init(&batch, env_heap(e->env));
    st = write_part(e, p, lease, ts, &batch);
    engine_batch_deinit(&batch);
    p->busy = false;
    if (st_ok(st) || p->gone)
        part_free(e, p);
    env_broadcast(e->env, &e->resolved);
    return st;
}

/* ---- decisions ---- */

static struct decision *decision_find(const struct evaluator *e, slice anchor, uint64_t txn_id)
{
    LIST_FOR_EACH (it, &e->decisions) {
        struct decision *d = CONTAINER_OF(it, struct decision, link);

        if (d->txn_id == txn_id && slice_eq(d->anchor, anchor))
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

static status restore_decision(struct evaluator *e, slice anchor, uint64_t txn_id, slice value)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(e->env), NULL);
    const Kv__DecisionRecord   *m;
    ProtobufCMessage           *unpacked;
    struct decision            *d;

    TRY_RETURN(unpack(a, &kv__decision_record__descriptor, value, &unpacked));
    m = (const Kv__DecisionRecord *)unpacked;
    if (decision_find(e, anchor, txn_id) != NULL)
        return STATUS_OK;
    d = decision_add(e, anchor, txn_id, m->ts, m->made, m->n_parts);
    for (; d->part_count < m->n_parts; d->part_count++)
        d->parts[d->part_count] = arena_copy(d->arena, pb_slice(m->parts[d->part_count]));
    return STATUS_OK;
}

/* Also finds the decision of a commit that is waiting for its answer. */
static status decision_read(struct evaluator *e, slice anchor, uint64_t txn_id,
                            const struct decision **out)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(e->env), NULL);
    struct engine_value         v;

    *out = decision_find(e, anchor, txn_id);
    if (*out != NULL)
        return STATUS_OK;
    TRY_RETURN(
        engine_get_meta(e->engine, NULL, record_key(a, anchor, RECORD_DECISION, txn_id), &v));
    if (v.found)
        TRY_RETURN(restore_decision(e, anchor, txn_id, v.value));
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

    return engine_batch_put_meta(out, record_key(a, anchor, RECORD_DECISION, txn_id),
                                 pack(a, &m->base));
}

/* Not the commit timestamp alone: it may be old if the transaction took long. */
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

static void note_decision(struct evaluator *e, const struct eval_commit *c)
{
    const struct commit_decision *from = c->decision;
    struct decision              *d;

    if (!replicator_holds(e->replicator, &c->lease))
        return; /* the next leaseholder has read the record */
    d = decision_add(e, from->anchor, c->txn_id, c->ts, made_at(c), from->part_count);
    for (; d->part_count < from->part_count; d->part_count++)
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

/* Only one fiber at a time decides over a transaction. A latch cannot ensure this: the latch of the
 * anchor's key may belong to a transaction that waits for a decision, too. */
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
    return status_new(ST_SERIALIZATION, "could not commit: a part of the transaction has given up");
}

static status commit_undecided(struct evaluator *e, struct eval_commit *c)
{
    const struct decision *d;

    TRY_RETURN(decision_read(e, c->decision->anchor, c->txn_id, &d));
    if (d != NULL || age_us(hlc_last(e->clock), c->decision->begun) >= EVAL_DECIDE_WITHIN_US)
        return eval_given_up();
    TRY_RETURN(eval_write_latched(e, c));
    note_decision(e, c);
    return STATUS_OK;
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
    if (st_ok(st) && replicator_holds(e->replicator, lease))
        (void)decision_add(e, anchor, txn_id, 0, m.made, 0);
    return st;
}

status eval_drain_log(struct evaluator *e, const struct range_lease *lease)
{
    struct engine_batch nothing;

    engine_batch_init(&nothing, env_heap(e->env));
    return replicator_propose(e->replicator, lease, 0, &nothing);
}

/* Also finds a decision that its proposer has given up. */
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

void eval_note_told(struct evaluator *e, slice anchor, uint64_t txn_id)
{
    struct decision *d = decision_find(e, anchor, txn_id);

    if (d != NULL)
        d->told = true;
}

static bool may_go(const struct evaluator *e, const struct decision *d)
{
    return d->done ||
           ((d->ts == 0 || d->told) && age_us(hlc_last(e->clock), d->made) > KV_DECISION_US);
}

/* Those of one range in one batch. */
static status sweep_range(struct evaluator *e, const struct range_lease *lease, struct arena *a,
                          struct engine_batch *batch)
{
    slice start = arena_copy(a, lease->start), end = lease_end_of(lease, a);

    LIST_FOR_EACH (it, &e->decisions) {
        struct decision *d = CONTAINER_OF(it, struct decision, link);

        d->sweeping = may_go(e, d) && overlaps(d->anchor, start, end);
        if (d->sweeping)
            TRY_RETURN(engine_batch_delete_meta(
                batch, record_key(a, d->anchor, RECORD_DECISION, d->txn_id)));
    }
    TRY_RETURN(replicator_propose(e->replicator, lease, 0, batch));
    LIST_FOR_EACH (it, &e->decisions) {
        struct decision *d = CONTAINER_OF(it, struct decision, link);

        if (d->sweeping)
            decision_free(d);
    }
    return STATUS_OK;
}

static struct decision *first_to_go(const struct evaluator *e)
{
    LIST_FOR_EACH (it, &e->decisions) {
        struct decision *d = CONTAINER_OF(it, struct decision, link);

        if (may_go(e, d))
            return d;
    }
    return NULL;
}

status eval_sweep_decisions(struct evaluator *e)
{
    const struct decision *d;
    hlc_ts                 now;

    if (!list_empty(&e->decisions))
        TRY_RETURN(hlc_now(e->clock, &now)); /* which may have been idle: may_go() looks at it */
    while ((d = first_to_go(e)) != NULL) {
        SCOPED(arena) struct arena *a = arena_new(env_heap(e->env), NULL);
        struct engine_batch         batch;
        struct range_lease          lease;
        uint64_t                    leader;
        status                      st;

        if (replicator_find(e->replicator, d->anchor, &lease, &leader) != RANGE_HERE)
            return STATUS_OK; /* about to be dropped here */
        engine_batch_init(&batch, env_heap(e->env));
        st = sweep_range(e, &lease, a, &batch);
        engine_batch_deinit(&batch);
        TRY_RETURN(st);
    }
    return STATUS_OK;
}

/* ---- leftovers ---- */

/* Measure the age by timestamps, because the lease may have moved several times since the record
 * was written. */
static bool is_due(const struct evaluator *e, hlc_ts since, uint64_t looked_us, uint64_t min_age_us)
{
    hlc_ts now = MAX(hlc_last(e->clock), hlc_make(env_wall_us(e->env), 0)); /* also when idle */

    return age_us(now, since) >= min_age_us &&
           (looked_us == 0 || env_mono_us(e->env) - looked_us >= RETRY_US);
}

bool eval_has_records(const struct evaluator *e)
{
    return !list_empty(&e->prepared) || !list_empty(&e->decisions) || !list_empty(&e->stage.parts);
}

bool eval_next_leftover(struct evaluator *e, uint64_t min_age_us, struct arena *a,
                        struct eval_leftover *out)
{
    LIST_FOR_EACH (it, &e->prepared) {
        struct prepared *p = CONTAINER_OF(it, struct prepared, link);

        if (p->busy || !is_due(e, p->commit.latch.ts, p->looked_us, min_age_us))
            continue;
        p->looked_us = env_mono_us(e->env);
        *out = (struct eval_leftover){.txn_id = p->commit.txn_id,
                                      .anchor = arena_copy(a, p->anchor),
                                      .part = arena_copy(a, p->key)};
        return true;
    }
    LIST_FOR_EACH (it, &e->decisions) {
        struct decision *d = CONTAINER_OF(it, struct decision, link);

        if (d->done || d->told || d->ts == 0 || !is_due(e, d->made, d->looked_us, min_age_us))
            continue;
        d->looked_us = env_mono_us(e->env);
        *out = (struct eval_leftover){.txn_id = d->txn_id,
                                      .anchor = arena_copy(a, d->anchor),
                                      .parts = ARENA_ARRAY(a, slice, d->part_count + 1),
                                      .part_count = d->part_count,
                                      .ts = d->ts};
        for (size_t i = 0; i < d->part_count; i++)
            out->parts[i] = arena_copy(a, d->parts[i]);
        return true;
    }
    return false;
}

/* ---- leases ---- */

bool eval_may_split(void *ctx, slice key)
{
    struct evaluator *e = ctx;

    LIST_FOR_EACH (it, &e->restoring) {
        const struct restoring *r = CONTAINER_OF(it, struct restoring, link);

        if (overlaps(key, r->start, r->end))
            return false;
    }
    LIST_FOR_EACH (it, &e->prepared) {
        const struct prepared *p = CONTAINER_OF(it, struct prepared, link);

        if (slice_cmp(p->key, key) < 0 && slice_cmp(p->last, key) >= 0)
            return false;
    }
    return fences_allow_split(e, key) && stage_may_split(e, key);
}

void eval_drop_prepared(struct evaluator *e, slice start, slice end)
{
    fences_drop(e, start, end);
    stage_drop(e, start, end);
    LIST_FOR_EACH (it, &e->prepared) {
        struct prepared *p = CONTAINER_OF(it, struct prepared, link);

        if (!overlaps(p->key, start, end))
            continue;
        list_remove(&p->link);
        p->gone = true;
        if (!p->busy)
            part_free(e, p);
    }
    LIST_FOR_EACH (it, &e->decisions) {
        struct decision *d = CONTAINER_OF(it, struct decision, link);

        if (overlaps(d->anchor, start, end))
            decision_free(d);
    }
    LIST_FOR_EACH (it, &e->restoring) {
        struct restoring *r = CONTAINER_OF(it, struct restoring, link);

        r->ended |= overlaps(r->start, start, end) || overlaps(start, r->start, r->end);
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
    list_push_back(&e->restoring, &r->link);
    env_broadcast(e->env, &e->restore);
}

/* Whether records of [start, end) are yet to be read; a single key is {key, key}. */
static bool is_restoring(const struct evaluator *e, slice start, slice end)
{
    LIST_FOR_EACH (it, &e->restoring) {
        const struct restoring *r = CONTAINER_OF(it, struct restoring, link);

        if (!r->ended &&
            (overlaps(start, r->start, r->end) ||
             (slice_cmp(r->start, start) > 0 && (end.size == 0 || slice_cmp(r->start, end) < 0))))
            return true;
    }
    return false;
}

status eval_await_restored(struct evaluator *e, slice start, slice end)
{
    while (is_restoring(e, start, end))
        TRY_RETURN(env_wait(e->env, &e->restored, 0));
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

static status restore_part(struct evaluator *e, const struct restoring *r, uint64_t txn_id,
                           slice value)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(e->env), NULL);
    const Kv__PreparedRecord   *m;
    ProtobufCMessage           *unpacked;
    struct prepared            *p;

    TRY_RETURN(unpack(a, &kv__prepared_record__descriptor, value, &unpacked));
    m = (const Kv__PreparedRecord *)unpacked;
    TRY_RETURN(part_new(e, txn_id, pb_slice(m->anchor), pb_slice(m->batch), &p));
    /* The lease may have ended during a yield. An attempt that failed later leaves its parts. */
    if (r->ended || part_find(e, p->key, txn_id) != NULL) {
        arena_free(p->arena);
        return STATUS_OK;
    }
    latches_force(&e->latches, &p->commit.latch);
    p->commit.latch.ts = m->ts;
    list_push_back(&e->prepared, &p->link);
    return STATUS_OK;
}

static status restore_record(struct evaluator *e, const struct restoring *r,
                             const struct engine_iter *it)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(e->env), NULL);
    enum record_kind            kind;
    uint64_t                    txn_id;
    slice                       anchor;

    if (!take_record_key(it->key, &kind, &txn_id))
        return fence_restore(e, it->key, it->value);
    if (kind == RECORD_PREPARED)
        return restore_part(e, r, txn_id, it->value);
    if (kind != RECORD_DECISION && (int)kind != RECORD_STAGED)
        return STATUS_OK;
    TRY_RETURN(local_key(it->key, a, &anchor));
    if (kind != RECORD_DECISION)
        return stage_restore(e, txn_id, anchor, it->value, &r->ended);
    return restore_decision(e, anchor, txn_id, it->value);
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
    list_remove(&r->link);
    heap_free(r);
    env_broadcast(e->env, &e->restored);
}

static void restorer_main(struct env *env, void *arg)
{
    struct evaluator *e = arg;

    while (!e->closing) {
        if (list_empty(&e->restoring))
            st_clear(env_wait(env, &e->restore, 0));
        else
            restore_next(e);
    }
}

status eval_prepare_start(struct evaluator *e)
{
    return env_spawn(e->env, "kv restorer", restorer_main, e, &e->restorer);
}

void eval_prepare_stop(struct evaluator *e)
{
    struct list *link;

    e->closing = true;
    env_broadcast(e->env, &e->restore);
    if (e->restorer != NULL)
        fiber_join(e->restorer);
    eval_drop_prepared(e, SLICE_EMPTY, SLICE_EMPTY);
    while ((link = list_pop_front(&e->restoring)) != NULL)
        heap_free(CONTAINER_OF(link, struct restoring, link));
}
