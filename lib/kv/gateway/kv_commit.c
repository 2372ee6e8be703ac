/* The commit coordinator: one-phase commit in one local or remote range, and two-phase commit.
 *
 * A write set in several ranges tries a parallel commit first (kv_parallel.h). If that declines, it
 * is split into *parts*, one per range, or several if the range gets many writes. The part with the
 * first key is the *anchor*.
 *
 * 1. All other parts are prepared: their keys are latched at a timestamp, and their writes are
 *    replicated as a record.
 * 2. The anchor commits together with a decision record, at a timestamp that all parts allow. The
 *    transaction is now committed, and the client gets its response.
 * 3. The other parts are resolved in the background. Readers of their keys wait until then.
 *
 * Parts are prepared from the last to the first, so commits wait for each other's latches in one
 * order and cannot deadlock.
 *
 * The decision names each part by its range bounds, and each part names the anchor. So with an
 * anchor among the system keys, no range stores a table key of another range. A commit that must
 * hide its keys gets such an anchor if it has none, a tombstone at
 *
 *     04 34 <transaction u64be> */
#include "base/assert.h"
#include "base/sort.h"
#include "env/store_thread.h"
#include "hlc/lost_commit.h"
#include "kv/gateway/claims.h"
#include "kv/gateway/kv_parallel.h"
#include "kv/gateway/kv_route.h"
#include "kv/gateway/dispatch.h"
#include "kv/util/hash.h"
#include "kv/knobs.h"
#include "range/keys.h"
#include "rpc/version.h"

enum {
    MS = 1000,
    COMMIT_US = 2000 * MS, /* per attempt, plus COMMIT_MIB_US per MiB */
    COMMIT_MIB_US = 100 * MS,
    OP_OVERHEAD = 12,    /* about the bytes that a batch adds to a key and its value */
    PART_US = 50 * MS,   /* allowed for each further part, plus twice COMMIT_MIB_US per MiB */
    CUTS_MAX = 10,       /* retries of one part after range bounds change */
    VALIDATIONS_MAX = 5, /* retries after lock stamps change */
    YIELD_EVERY = 4096,  /* operations */
    ATTEMPTS_MAX = 4,    /* of a commit that failovers lose */
};

enum { SYSTEM_ANCHOR = 0x34 };

uint64_t commit_id_of(const struct kv_txn *t)
{
    return commit_id(t->owner.id, t->attempt);
}

/* ---- in one range ---- */

struct read_at_store {
    uint64_t       node;
    struct kv_span span;
};

static int compare_nodes(const void *a, const void *b, void *ctx)
{
    return sort_compare_u64(&((const struct read_at_store *)a)->node,
                            &((const struct read_at_store *)b)->node, ctx);
}

/* Sort the spans by leaseholder, as far as it is known, with this store first. The result is in
 * `a`. */
static struct kv_span *sort_by_store(struct kv *kv, const struct kv_span *spans, size_t count,
                                     struct arena *a)
{
    struct read_at_store *reads = ARENA_ARRAY(a, struct read_at_store, count);
    struct kv_span       *out = ARENA_ARRAY(a, struct kv_span, count);

    for (size_t i = 0; i < count; i++) {
        struct range_lease  lease;
        const struct route *route;

        reads[i].span = spans[i];
        if (local_find(kv->store, spans[i].start, &lease, &reads[i].node) == RANGE_UNKNOWN &&
            (route = route_at(kv, spans[i].start)) != NULL)
            reads[i].node = route->node;
    }
    sort_stable(env_heap(kv->env), reads, count, sizeof *reads, compare_nodes, NULL);
    for (size_t i = 0; i < count; i++)
        out[i] = reads[i].span;
    return out;
}

status gateway_validate_reads(struct kv *kv, uint64_t txn_id, const struct kv_span *spans,
                              size_t count, hlc_ts from, hlc_ts to, struct key_change *change)
{
    struct refresh r = {.txn_id = txn_id, .spans = spans, .count = count, .from = from, .to = to};
    bool           moved;
    status         st = local_refresh(kv->store, &r, &moved);

    *change = r.change;
    if (st_ok(st) && moved)
        st = kv_find_change(
            kv, txn_id, sort_by_store(kv, &spans[r.at], count - r.at, refresh_arena(kv->env, &r)),
            count - r.at, from, to, change);
    arena_free(r.arena);
    return st;
}

status validate_own_reads(void *arg, hlc_ts from, hlc_ts to, struct key_change *change)
{
    const struct own_validation *p = arg;

    return gateway_validate_reads(p->kv, p->txn->owner.id, p->commit->reads, p->commit->read_count,
                                  from, to, change);
}

status confirm_own_locks(void *arg)
{
    const struct own_validation *p = arg;

    return p->latched != NULL ? locks_confirm_unlatched(p->kv, p->txn, p->latched)
                              : kv_confirm_locks(p->kv, p->txn, KV_LOCKS_CURRENT);
}

/* The result of an attempt at one store that did not fail. */
enum commit_attempt {
    DONE,
    MOVED,     /* the lease is not there */
    MUST_SPLIT /* the write set spans several ranges */
};

static status commit_here(struct kv *kv, struct kv_txn *t, struct kv_commit *c,
                          const struct commit_decision *decision, enum commit_attempt *result)
{
    struct own_validation validation = {kv, t, c, NULL};
    struct local_commit   l = {.commit = c,
                               .txn_id = commit_id_of(t),
                               .decision = decision,
                               .validate = c->read_count > 0 ? validate_own_reads : NULL,
                               .confirm = confirm_own_locks,
                               .validate_arg = &validation};
    bool                  moved;
    status                st = local_commit(kv->store, &l, &moved);

    *result = moved ? MOVED : l.must_split ? MUST_SPLIT : DONE;
    if (*result != DONE)
        engine_batch_reset(c->batch); /* a refused proposal has left its versions in the batch */
    return st;
}

bool has_remote_owner(const struct kv_txn *t, uint64_t node)
{
    const struct kv_participant *c = participant_get(t, node);

    return c != NULL && c->locks && c->owner_serial != 0;
}

/* A commit requires a remote lock owner, so one that arrives after its outcome was queried finds
 * none and does nothing. A lock request creates the owner, whether or not the lock is granted. */
status commit_ensure_owner(struct kv *kv, struct kv_txn *t, uint64_t node, slice key,
                           bool *was_there)
{
    struct kv_lock l = {.key = key, .strength = LOCK_UPDATE, .wait = LOCK_SKIP};

    *was_there = has_remote_owner(t, node);
    if (*was_there)
        return STATUS_OK;
    l.hash = key_hash(key);
    /* A reclaim may be moving locks there. Guaranteed locks do not move, and their store may be
     * distant. */
    TRY_RETURN(kv_confirm_locks(kv, t, KV_LOCKS_CURRENT));
    return has_remote_owner(t, node) ? STATUS_OK : kv_lock(kv, t, &l);
}

/* Add the stamps to a Commit, so that its store can confirm the locks. */
static status put_locks(struct kv *kv, struct kv_txn *t, struct ask *q, uint64_t node)
{
    const struct kv_participant *store = participant_get(t, node);

    TRY_RETURN(locks_await_moves(kv, t));
    q->request.commit->locks = locks_put_stamps(kv, t, store, NULL, q->arena);
    return STATUS_OK;
}

static status send_chunk(struct kv *kv, struct kv_txn *t, uint64_t node, slice batch, size_t offset)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    struct ask                  q;
    Kv__Writes                  m;

    ask_init(&q, SLICE_EMPTY, a);
    kv__writes__init(&m);
    m.offset = offset;
    m.total = batch.size;
    m.chunk = pb_bytes(
        slice_make(batch.data + offset, KNOB_CAP(batch.size - offset, COMMIT_MESSAGE_SIZE)));
    q.request.of_case = KV__REQUEST__OF_WRITES;
    q.request.writes = &m;
    return ask_node(kv, t, &q, node, COMMIT_US);
}

/* Send a write set that is too large for one message. Nothing is written before the Commit or
 * Prepare arrives, so a lost response is harmless. */
static status send_chunks(struct kv *kv, struct kv_txn *t, uint64_t node, slice batch)
{
    status st = STATUS_OK;

    for (size_t at = 0;
         st_ok(st) && KNOB_EXCEEDED(batch.size, COMMIT_MESSAGE_SIZE) && at < batch.size;
         at += KNOB(COMMIT_MESSAGE_SIZE))
        st = send_chunk(kv, t, node, batch, at);
    if (status_code(st) != ST_OUTCOME_UNKNOWN)
        return st;
    st_clear(st);
    return status_new(ST_CONNECTION_REFUSED, "the writes of a transaction were lost on the way");
}

static void put_writes(struct ask *q, slice batch)
{
    bool     must_split = KNOB_EXCEEDED(batch.size, COMMIT_MESSAGE_SIZE);
    uint64_t sent = must_split ? batch.size : 0;

    if (must_split)
        batch = SLICE_EMPTY;
    if (q->request.of_case == KV__REQUEST__OF_COMMIT) {
        q->request.commit->batch = pb_bytes(batch);
        q->request.commit->sent = sent;
    } else {
        q->request.prepare->batch = pb_bytes(batch);
        q->request.prepare->sent = sent;
    }
}

/* Send a Commit or Prepare of the batch to the leaseholder. Never resend one that may have been
 * served. */
static status send_writes(struct kv *kv, struct kv_txn *t, struct ask *q, slice batch,
                          enum commit_attempt *result)
{
    uint64_t        timeout_us = COMMIT_US + (batch.size >> 20) * (uint64_t)COMMIT_MIB_US;
    struct attempts tries = {0};
    int             validations = 0;

    q->once = true;
    put_writes(q, batch);
    for (;;) {
        uint64_t node;
        bool     was_there;
        status   st;

        TRY_RETURN(attempt_next(kv, q->key, &tries, &node));
        *result = node == 0 ? MOVED : DONE;
        if (node == 0)
            return STATUS_OK;
        TRY_RETURN(commit_ensure_owner(kv, t, node, q->key, &was_there));
        if (!was_there)
            continue;
        st = send_chunks(kv, t, node, batch);
        if (st_ok(st) && q->request.of_case == KV__REQUEST__OF_COMMIT)
            TRY_RETURN(put_locks(kv, t, q, node));
        if (st_ok(st))
            st = ask_node(kv, t, q, node, timeout_us);
        if (!st_ok(st) || q->answer->moved) {
            TRY_RETURN(attempt_failed(kv, &tries, q, st));
            continue;
        }
        if (q->answer->of_case != KV__ANSWER__OF_COMMITTED)
            return ask_malformed(q);
        *result = q->answer->committed->must_split ? MUST_SPLIT : DONE;
        if (!q->answer->committed->unconfirmed)
            return STATUS_OK;
        if (++validations == VALIDATIONS_MAX)
            return locks_have_moved();
        TRY_RETURN(kv_confirm_locks(kv, t, KV_LOCKS_ASKED));
    }
}

static status put_commit(struct kv_commit *c, const struct commit_decision *decision,
                         struct arena *a, Kv__Commit *out)
{
    kv__commit__init(out);
    out->ts = c->ts;
    out->read_ts = c->read_ts;
    out->n_reads = c->read_count;
    out->reads = put_spans(a, c->reads, c->read_count);
    out->keep_locks = c->keep_locks;
    out->fresh = ARENA_ARRAY(a, uint64_t, c->latch.point_count + 1);
    for (size_t i = 0; i < c->latch.point_count; i++) {
        if (c->latch.points[i].leaves_no_garbage)
            out->fresh[out->n_fresh++] = i;
    }
    if (decision != NULL) {
        out->begun = decision->begun;
        out->parts = put_keys(a, decision->parts, decision->part_count);
        out->n_parts = decision->part_count;
    }
    engine_batch_reset(c->batch);
    return c->encode(c->encode_arg, 0, c->batch);
}

static status commit_elsewhere(struct kv *kv, struct kv_txn *t, struct kv_commit *c,
                               const struct commit_decision *decision, enum commit_attempt *result)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    const Kv__Committed        *got;
    struct ask                  q;
    Kv__Commit                  m;

    ask_init(&q, latch_first_key(&c->latch), a);
    q.request.of_case = KV__REQUEST__OF_COMMIT;
    q.request.commit = &m;
    TRY_RETURN(put_commit(c, decision, a, &m));
    TRY_RETURN(send_writes(kv, t, &q, engine_batch_encoded(c->batch), result));
    engine_batch_reset(c->batch);
    if (*result != DONE)
        return STATUS_OK;
    got = q.answer->committed;
    if (!got->committed)
        return ask_malformed(&q);
    c->ts = got->ts;
    c->pushed = got->pushed;
    c->refreshed = got->refreshed;
    if (!c->keep_locks)
        participant_add(kv, t, q.node, q.key)->locks = false;
    return STATUS_OK;
}

/* Commit at the local or remote leaseholder, following the lease if it moves. */
static status commit_at_leaseholder(struct kv *kv, struct kv_txn *t, struct kv_commit *c,
                                    const struct commit_decision *decision,
                                    enum commit_attempt          *result)
{
    for (;;) {
        bool   cancellable;
        status st = commit_here(kv, t, c, decision, result);

        if (LIKELY(*result != MOVED || !st_ok(st)))
            return st;
        cancellable = env_set_cancellable(kv->env, false);
        st = commit_elsewhere(kv, t, c, decision, result);
        env_set_cancellable(kv->env, cancellable);
        if (*result != MOVED || !st_ok(st))
            return st;
    }
}

/* ---- lost responses ---- */

/* *moved: the lease is local. */
static status ask_outcome(struct kv *kv, struct kv_txn *t, slice key, struct commit_outcome *out,
                          bool *moved)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    struct ask                  q;
    Kv__Outcome                 m;

    ask_init(&q, key, a);
    kv__outcome__init(&m);
    m.key = pb_bytes(key);
    q.request.of_case = KV__REQUEST__OF_OUTCOME;
    q.request.outcome = &m;
    TRY_RETURN(ask(kv, t, &q));
    *moved = q.answer == NULL;
    if (*moved)
        return STATUS_OK;
    if (q.answer->of_case != KV__ANSWER__OF_COMMITTED)
        return ask_malformed(&q);
    out->committed = q.answer->committed->committed;
    out->memory_us = q.answer->committed->memory_us;
    return STATUS_OK;
}

static status find_outcome(struct kv *kv, struct kv_txn *t, slice key, struct commit_outcome *out)
{
    bool moved;

    do {
        TRY_RETURN(local_outcome(kv->store, key, commit_id_of(t), out, &moved));
        if (moved)
            TRY_RETURN(ask_outcome(kv, t, key, out, &moved));
    } while (moved);
    return STATUS_OK;
}

status commit_was_lost(void)
{
    return status_with_cause(
        status_new(ST_SERIALIZATION, "could not commit: the data moved to another node meanwhile"),
        CAUSE_COMMIT_LOST);
}

/* The response to a commit was lost, or its leader failed. Query the current leader, which knows
 * the outcome unless its store started after the commit began. */
status commit_settle(struct kv *kv, struct kv_txn *t, struct kv_commit *c, uint64_t since_us,
                     status unknown)
{
    struct commit_outcome o = {0};
    status                st = find_outcome(kv, t, latch_first_key(&c->latch), &o);

    if (!st_ok(st) || !outcome_is_certain(&o, env_mono_us(kv->env) - since_us)) {
        st_clear(st);
        return unknown;
    }
    st_clear(unknown);
    if (!o.committed)
        return commit_was_lost();
    /* The commit timestamp is lost, but it was at or below the clock at the time of the
     * response. */
    c->ts = hlc_above_lost_commit(kv->options.clock, c->ts);
    return STATUS_OK;
}

/* ---- splitting a write set by range ---- */

struct part {
    struct env         *env;
    struct kv_span      range;      /* as last known */
    slice               start, end; /* the keys of the range that belong to this part */
    struct engine_batch batch;
    struct latch        latch;
    slice               key;
    size_t              size; /* of its keys and values */
    bool                has_latch;
};

struct parts {
    struct kv    *kv;
    struct arena *arena;
    struct part **parts; /* in key order */
    size_t        count, capacity;
    size_t        prepared; /* this many parts at the end have a record, or may have one */
    slice         anchor;   /* the first key */
};

static void parts_free(struct parts *p)
{
    for (size_t i = 0; i < p->count; i++)
        engine_batch_deinit(&p->parts[i]->batch);
    p->count = 0;
}

/* Find or create the part for the key's range. Cached bounds may predate a split or a merge, so a
 * new part is clipped to its neighbours, and several parts may lie in one range. */
static status part_of(struct parts *p, slice key, struct part **out)
{
    struct kv_span range;
    struct part *new;
    size_t at = 0;

    for (; at < p->count && slice_cmp(p->parts[at]->start, key) <= 0; at++) {
        *out = p->parts[at];
        if (key_is_below(key, (*out)->end))
            return STATUS_OK;
    }
    TRY_RETURN(range_bounds(p->kv, key, p->arena, &range));
    ARENA_GROW(p->arena, p->parts, p->count, p->capacity);
    new = ARENA_NEW(p->arena, struct part);
    *new = (struct part){.env = p->kv->env, .range = range, .start = range.start, .end = range.end};
    if (at > 0 && slice_cmp(range.start, p->parts[at - 1]->end) < 0)
        new->start = p->parts[at - 1]->end;
    if (at < p->count && (range.end.size == 0 || slice_cmp(range.end, p->parts[at]->start) > 0))
        new->end = p->parts[at]->start;
    engine_batch_init(&new->batch, env_heap(p->kv->env));
    memmove(&p->parts[at + 1], &p->parts[at], (p->count - at) * sizeof(struct part *));
    p->parts[at] = *out = new;
    p->count++;
    return STATUS_OK;
}

/* Create the parts for a range clear. If `fills`, add to each its share of the clear. */
static status cut_clear(struct parts *p, slice start, slice end, bool fills)
{
    for (;;) {
        struct part *part;
        bool         is_last;

        TRY_RETURN(part_of(p, start, &part));
        is_last = !span_ends_before(part->end, end);
        if (fills)
            TRY_RETURN(engine_batch_clear_range(&part->batch, start, is_last ? end : part->end));
        if (is_last)
            return STATUS_OK;
        start = part->end;
    }
}

/* A prepared part is stored as one value, which each replica copies without yielding. The anchor is
 * never prepared. */
static bool is_full(const struct parts *p, const struct part *part)
{
    return part != p->parts[0] && KNOB_REACHED(part->size, PREPARED_PART_SIZE);
}

/* Create the parts for the operations, whose keys come in order. If `fills`, add each operation to
 * its part. Otherwise end each part when it would be full. */
static status cut_ops(struct parts *p, slice encoded, bool fills)
{
    struct part    *part = NULL;
    struct batch_op op;

    for (size_t count = 1; batch_take_op(&encoded, &op); count++) {
        if (count % YIELD_EVERY == 0)
            env_yield(p->kv->env);
        if (op.kind == BATCH_CLEAR_RANGE) {
            TRY_RETURN(cut_clear(p, op.key, op.end, fills));
            continue;
        }
        if (!fills && part != NULL && key_is_below(op.key, part->end) && is_full(p, part))
            part->end = arena_copy(p->arena, op.key);
        if (part == NULL || !key_is_below(op.key, part->end))
            TRY_RETURN(part_of(p, op.key, &part));
        if (!fills)
            part->size += op.key.size + op.value.size + OP_OVERHEAD;
        else if (op.kind == BATCH_PUT)
            TRY_RETURN(engine_batch_put(&part->batch, op.key, 0, op.value));
        else
            TRY_RETURN(engine_batch_delete(&part->batch, op.key, 0));
    }
    return STATUS_OK;
}

/* If a part can become full, fix all bounds before any part is filled. A range clear precedes the
 * keys that it covers, and is divided at the same bounds. */
static status cut(struct parts *p, slice encoded)
{
    if (encoded.size >= KNOB(PREPARED_PART_SIZE))
        TRY_RETURN(cut_ops(p, encoded, false));
    TRY_RETURN(cut_ops(p, encoded, true));
    for (size_t i = 0; i < p->count; i++) {
        struct part *part = p->parts[i];

        if (part->has_latch)
            continue;
        part->has_latch = true;
        TRY_RETURN(
            batch_latch(p->kv->env, engine_batch_encoded(&part->batch), p->arena, &part->latch));
        part->key = latch_first_key(&part->latch);
    }
    return STATUS_OK;
}

/* A store has refused the last unprepared part, because its range was split. The first key of the
 * write set stays first, so the prepared parts still name the right anchor. */
static status cut_again(struct parts *p)
{
    size_t       at = p->count - 1 - p->prepared;
    struct part *old = p->parts[at];
    status       st;

    memmove(&p->parts[at], &p->parts[at + 1], p->prepared * sizeof(struct part *));
    p->count--;
    route_forget(p->kv, old->key);
    st = cut(p, engine_batch_encoded(&old->batch));
    engine_batch_deinit(&old->batch);
    return st;
}

/* ---- in several ranges ---- */

static status prepare_elsewhere(struct kv *kv, struct kv_txn *t, struct local_prepare *l,
                                enum commit_attempt *result)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    struct ask                  q;
    Kv__Prepare                 m;

    ask_init(&q, latch_first_key(l->latch), a);
    kv__prepare__init(&m);
    m.ts = l->ts;
    m.anchor = pb_bytes(l->anchor);
    m.extra_us = l->extra_us;
    q.request.of_case = KV__REQUEST__OF_PREPARE;
    q.request.prepare = &m;
    TRY_RETURN(send_writes(kv, t, &q, l->batch, result));
    if (*result == DONE)
        l->ts = q.answer->committed->ts;
    return STATUS_OK;
}

/* How much longer than a small commit this one may need to reach its decision. */
static uint64_t extra_time_us(const struct parts *p)
{
    size_t left = p->count - p->prepared, size = 0;

    for (size_t i = 0; i < left; i++)
        size += engine_batch_encoded(&p->parts[i]->batch).size;
    return (left - 2) * (uint64_t)PART_US + (size >> 20) * 2 * (uint64_t)COMMIT_MIB_US;
}

static status prepare(struct kv *kv, struct kv_txn *t, const struct parts *p, hlc_ts *ts,
                      enum commit_attempt *result)
{
    const struct part *part = p->parts[p->count - 1 - p->prepared];

    for (;;) {
        struct local_prepare l = {.txn_id = commit_id_of(t),
                                  .latch = &part->latch,
                                  .anchor = p->anchor,
                                  .batch = engine_batch_encoded(&part->batch),
                                  .ts = *ts,
                                  .extra_us = extra_time_us(p)};
        bool                 moved;

        TRY_RETURN(local_prepare(kv->store, &l, &moved));
        *result = l.must_split ? MUST_SPLIT : DONE;
        if (moved) {
            l.ts = *ts;
            TRY_RETURN(prepare_elsewhere(kv, t, &l, result));
        }
        if (*result != MOVED) {
            *ts = l.ts;
            return STATUS_OK;
        }
    }
}

/* Prepare the last unprepared part. *ts becomes the lowest timestamp that all prepared parts
 * allow. */
static status prepare_next(struct kv *kv, struct kv_txn *t, struct parts *p, hlc_ts *ts,
                           enum commit_attempt *result)
{
    hlc_ts own = *ts;
    status st = prepare(kv, t, p, &own, result);

    if (st_ok(st) && *result != DONE)
        return STATUS_OK;
    p->prepared++;
    *ts = MAX(*ts, own);
    if (status_code(st) != ST_OUTCOME_UNKNOWN)
        return st;
    st_clear(st); /* the part may be prepared, but nothing is decided */
    return commit_was_lost();
}

static status encode_part(void *arg, hlc_ts ts, struct engine_batch *out)
{
    const struct part *part = arg;

    return batch_append_at(part->env, out, engine_batch_encoded(&part->batch), ts);
}

/* Commit the anchor part, and with it the transaction. */
static status decide(struct kv *kv, struct kv_txn *t, struct kv_commit *c, const struct parts *p,
                     hlc_ts begun, hlc_ts ts, enum commit_attempt *result)
{
    struct part           *anchor = p->parts[0];
    struct commit_decision decision = {.anchor = anchor->key, .begun = begun};
    struct kv_commit       first = *c;
    slice                 *keys = ARENA_ARRAY(p->arena, slice, p->count);
    status                 st;

    for (size_t i = 1; i < p->count; i++) {
        slice name = span_name(p->arena, p->parts[i]->range);

        if (i == 1 || !slice_eq(name, keys[decision.part_count - 1]))
            keys[decision.part_count++] = name;
    }
    decision.parts = keys;
    first.latch = anchor->latch;
    first.ts = ts;
    first.encode = encode_part;
    first.encode_arg = anchor;
    engine_batch_reset(c->batch);
    st = commit_at_leaseholder(kv, t, &first, p->count > 1 ? &decision : NULL, result);
    if (*result != DONE)
        return st;
    c->ts = first.ts;
    c->pushed = first.pushed;
    c->refreshed = first.refreshed;
    return st;
}

bool commit_is_forgotten(const struct kv *kv, hlc_ts begun)
{
    return hlc_wall_us(hlc_last(kv->options.clock)) >= hlc_wall_us(begun) + KV_DECISION_US;
}

/* Query the anchor range for the decision. If the transaction has not committed, it no longer
 * can. */
static status settle_decision(struct kv *kv, struct kv_txn *t, struct kv_commit *c, slice anchor,
                              hlc_ts begun, status unknown)
{
    bool   committed = false;
    hlc_ts ts = 0;
    status st = gateway_find_decision(kv, commit_id_of(t), anchor, &committed, &ts);

    if (!st_ok(st) || (!committed && commit_is_forgotten(kv, begun))) {
        st_clear(st);
        return unknown;
    }
    st_clear(unknown);
    if (!committed)
        return commit_was_lost();
    c->ts = ts;
    return STATUS_OK;
}

/* `ts` is the commit timestamp, or 0 after an abort. */
static void resolve_prepared(struct kv *kv, const struct kv_txn *t, const struct parts *p,
                             hlc_ts ts)
{
    slice *keys = ARENA_ARRAY(p->arena, slice, p->prepared);

    for (size_t i = 0; i < p->prepared; i++)
        keys[i] = p->parts[p->count - 1 - i]->key;
    resolve_later(kv, commit_id_of(t), ts, p->anchor, keys, p->prepared);
}

static status commit_parts(struct kv *kv, struct kv_txn *t, struct kv_commit *c, struct parts *p)
{
    hlc_ts ts = c->ts, begun;

    TRY_RETURN(hlc_now(kv->options.clock, &begun));
    p->anchor = arena_copy(p->arena, p->parts[0]->key);
    for (int cuts = 0; cuts < CUTS_MAX;) {
        enum commit_attempt result;

        if (p->prepared + 1 < p->count) {
            TRY_RETURN(prepare_next(kv, t, p, &ts, &result));
        } else {
            ASSERT(slice_eq(p->anchor, p->parts[0]->key));
            status st = decide(kv, t, c, p, begun, ts, &result);

            if (status_code(st) == ST_OUTCOME_UNKNOWN && p->count > 1)
                return settle_decision(kv, t, c, p->anchor, begun, st);
            if (!st_ok(st) || result == DONE)
                return st;
        }
        cuts = result == DONE ? 0 : cuts + 1;
        if (result != DONE)
            TRY_RETURN(cut_again(p));
    }
    return status_new(ST_SERIALIZATION, "could not commit: the ranges of the data keep changing");
}

/* The anchor goes after the range clears, and before all other keys. */
static status add_anchor(struct engine_batch *writes, uint64_t txn_id, struct arena *a)
{
    slice           all = arena_copy(a, engine_batch_encoded(writes)), points = all;
    char            key[2 + sizeof txn_id] = {KEY_SPACE_SYSTEM, SYSTEM_ANCHOR};
    struct batch_op op;

    for (slice rest = all; batch_take_op(&rest, &op) && op.kind == BATCH_CLEAR_RANGE;)
        points = rest;
    put_u64be(key + 2, txn_id);
    engine_batch_reset(writes);
    TRY_RETURN(engine_batch_append_encoded(writes, slice_make(all.data, all.size - points.size)));
    TRY_RETURN(engine_batch_delete(writes, slice_make(key, sizeof key), 0));
    return engine_batch_append_encoded(writes, points);
}

static status commit_two_phase(struct kv *kv, struct kv_txn *t, struct kv_commit *c)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    struct parts                p = {.kv = kv, .arena = a};
    struct engine_batch         writes;
    status                      st;

    engine_batch_init(&writes, env_heap(kv->env));
    TRY(st, c->encode(c->encode_arg, 0, &writes), done);
    if (c->hides_keys && (uint8_t)latch_first_key(&c->latch).data[0] > KEY_SPACE_SYSTEM)
        TRY(st, add_anchor(&writes, commit_id_of(t), a), done);
    TRY(st, cut(&p, engine_batch_encoded(&writes)), done);
    st = commit_parts(kv, t, c, &p);
    if (p.prepared > 0 && status_code(st) != ST_OUTCOME_UNKNOWN) /* else recovery does it */
        resolve_prepared(kv, t, &p, st_ok(st) ? c->ts : 0);
done:
    parts_free(&p);
    engine_batch_deinit(&writes);
    return st;
}

/* ---- SSTable ingestion ---- */

STORE_THREAD_CALL_SYNC(status, kv_open_runs, (struct kv *, kv), (struct engine_runs **, out));

status kv_open_runs(struct kv *kv, struct engine_runs **out)
{
    if (on_worker())
        return kv_open_runs_on_store_thread(kv, out);
    return local_open_runs(kv->store, out);
}

/* This node leads all ranges as long as there is no other node. */
static status commit_tables(struct kv *kv, struct kv_txn *t, struct kv_commit *c)
{
    enum commit_attempt result;
    status              st;

    do
        st = commit_here(kv, t, c, NULL, &result);
    while (st_ok(st) && result == MOVED && local_may_ingest(kv->store));
    if (!st_ok(st) || result == DONE)
        return st;
    return status_new(ST_SERIALIZATION, "could not commit: the data moved to another node");
}

/* ---- entry point ---- */

/* The write set is not within one local range. `result` is the local store's finding. */
static status commit_further(struct kv *kv, struct kv_txn *t, struct kv_commit *c,
                             uint64_t since_us, enum commit_attempt result)
{
    bool   declined;
    status st = commit_in_parallel(kv, t, c, &declined);

    if (!st_ok(st) || !declined)
        return st;
    if (result == MOVED)
        st = commit_at_leaseholder(kv, t, c, NULL, &result);
    if (status_code(st) == ST_OUTCOME_UNKNOWN)
        return commit_settle(kv, t, c, since_us, st);
    return st_ok(st) && result != DONE ? commit_two_phase(kv, t, c) : st;
}

static status attempt_commit(struct kv *kv, struct kv_txn *t, struct kv_commit *c)
{
    uint64_t            since_us = kv->options.rpc != NULL ? env_mono_us(kv->env) : 0;
    enum commit_attempt result;
    status              st;
    bool                cancellable;

    /* Wait for a moving lease now, before any latch is held. */
    TRY_RETURN(locks_await_moves(kv, t));
    if (UNLIKELY(t->global.count > 0))
        local_note_global(kv->store, t->global);
    if (UNLIKELY(c->tables != NULL))
        return commit_tables(kv, t, c);
    st = commit_here(kv, t, c, NULL, &result);
    if (LIKELY(result == DONE && status_code(st) != ST_OUTCOME_UNKNOWN))
        return st;
    cancellable = env_set_cancellable(kv->env, false);
    if (st_ok(st))
        st = commit_further(kv, t, c, since_us, result);
    else if (status_code(st) == ST_OUTCOME_UNKNOWN)
        st = commit_settle(kv, t, c, since_us, st);
    if (status_code(st) == ST_OUTCOME_UNKNOWN)
        locks_outlast_guarantee(kv, t);
    env_set_cancellable(kv->env, cancellable);
    return st;
}

/* A commit with a read set is left to the session's replay. Its store may then release the locks as
 * soon as the validation fails. */
status kv_commit(struct kv *kv, struct kv_txn *t, struct kv_commit *c)
{
    status st;

    if (on_worker())
        return dispatch_commit(kv, t, c);
    ASSERT(!t->has_ended);
    DASSERT(c->latch.point_count + c->latch.span_count > 0);
    t->attempt =
        c->read_count == 0 && !t->commits_once && rpc_has_version(kv->options.rpc, RPC_VERSION_6);
    for (;; t->attempt++) {
        st = attempt_commit(kv, t, c);
        if (LIKELY(st_ok(st)) || status_cause(st) != CAUSE_COMMIT_LOST || t->attempt == 0 ||
            t->attempt == ATTEMPTS_MAX)
            break;
        ASSERT(status_code(st) == ST_SERIALIZATION);
        st_clear(st);
        engine_batch_reset(c->batch);
    }
    t->attempt = 0;
    return st;
}
