/* The coordinator of a parallel commit.
 *
 * It divides the write set by leaseholder, and sends all per-store write sets concurrently. It need
 * not know the range bounds, because each store splits its writes into parts. If a lease has moved,
 * the unstaged writes are divided again and sent in another round. The existing records name their
 * first key, so that key stays the first of a part.
 *
 * The transaction has committed when the last part is staged. So an abort is certain only if some
 * writes are known to be unstaged, since no other node sends them. */
#include "base/assert.h"
#include "kv/gateway/claims.h"
#include "kv/gateway/kv_parallel.h"
#include "kv/knobs.h"
#include "range/keys.h"
#include "rpc/version.h"

enum {
    STAGE_US = 2000 * 1000,
    VALIDATIONS_MAX = 5, /* retries after lock stamps change */
};

struct coordinator;
struct round;

/* One round's writes for one store. */
struct stage_call {
    struct coordinator *k;
    const struct round *round;
    struct latched_keys latched; /* by the round's other calls */
    uint64_t            node;    /* 0: this node */
    slice               key;
    char               *bytes; /* of the batch; NULL if it is the round's whole batch */
    uint64_t           *fresh;
    size_t              key_count;
    struct store_writes writes;
    struct ask          ask;
    struct fiber       *fiber;
    status              st;
    bool                is_unconfirmed;
};

struct coordinator {
    struct kv            *kv;
    struct kv_txn        *t;
    struct kv_commit     *c;
    struct arena         *arena;
    struct own_validation validation;
    hlc_ts                begun, ts;
    uint64_t              since_us;
    slice                *unstaged; /* batches that are known to be unstaged */
    size_t                unstaged_count, unstaged_capacity;
    struct part_keys      parts; /* that are staged, or may be */
    uint64_t             *nodes; /* that have such parts and lack the decision; 0: this node */
    size_t                node_count, node_capacity;
    int                   rounds, validations;
    bool                  is_busy;
    bool   is_whole; /* one remote store got all writes, and may commit them in one phase */
    status unknown;  /* the response of some store was lost */
};

static slice first_key(slice batch)
{
    struct batch_op op = {0};

    (void)batch_take_op(&batch, &op);
    return op.key;
}

static void add_unstaged(struct coordinator *k, slice batch)
{
    ARENA_GROW(k->arena, k->unstaged, k->unstaged_count, k->unstaged_capacity);
    k->unstaged[k->unstaged_count++] = batch;
}

/* ---- dividing ---- */

struct assigned_key {
    slice  key;
    size_t call; /* its position */
};

struct round {
    struct stage_call   *all;
    size_t               count, capacity;
    struct assigned_key *keys; /* in order */
    size_t               key_count, key_capacity;
};

static size_t call_to(struct coordinator *k, struct round *r, uint64_t node, slice key)
{
    for (size_t i = 0; i < r->count; i++) {
        if (r->all[i].node == node)
            return i;
    }
    ARENA_GROW(k->arena, r->all, r->count, r->capacity);
    r->all[r->count] = (struct stage_call){.k = k, .round = r, .node = node, .key = key};
    return r->count++;
}

static status assign_keys(struct coordinator *k, slice batch, struct round *r)
{
    struct attempts tries = {0};
    struct batch_op op;

    for (slice rest = batch; batch_take_op(&rest, &op); batch = rest) {
        uint64_t node;
        size_t   at;

        TRY_RETURN(attempt_next(k->kv, op.key, &tries, &node));
        at = call_to(k, r, node, op.key);
        r->all[at].writes.batch.size += batch.size - rest.size;
        r->all[at].key_count++;
        ARENA_GROW(k->arena, r->keys, r->key_count, r->key_capacity);
        r->keys[r->key_count++] = (struct assigned_key){op.key, at};
    }
    return STATUS_OK;
}

static void fill_calls(struct coordinator *k, slice batch, struct round *r)
{
    const struct latch *all = &k->c->latch;
    bool                knows_fresh = k->rounds == 0 && all->point_count == r->key_count;
    struct batch_op     op;
    size_t              position = 0;

    for (struct stage_call *s = r->all; s < r->all + r->count; s++) {
        s->bytes = r->count > 1 ? arena_alloc(k->arena, s->writes.batch.size) : NULL;
        s->writes.batch = (slice){s->bytes != NULL ? s->bytes : batch.data, 0};
        s->writes.fresh = s->fresh = ARENA_ARRAY(k->arena, uint64_t, s->key_count);
        s->key_count = 0;
    }
    for (slice rest = batch; batch_take_op(&rest, &op); batch = rest, position++) {
        struct stage_call *s = &r->all[r->keys[position].call];

        if (s->bytes != NULL)
            memcpy(s->bytes + s->writes.batch.size, batch.data, batch.size - rest.size);
        s->writes.batch.size += batch.size - rest.size;
        if (knows_fresh && all->points[position].leaves_no_garbage)
            s->fresh[s->writes.fresh_count++] = s->key_count;
        s->key_count++;
    }
}

/* A lock owner lets a store refuse a one-phase commit that arrives late. A part among others needs
 * none, because a probe can refuse it. */
static bool needs_owner(const struct coordinator *k, const struct round *r, uint64_t node)
{
    const struct kv_participant *c = participant_get(k->t, node);

    return r->count + k->parts.count + k->unstaged_count == 1 ||
           (c != NULL && c->owner_serial != 0) ||
           !rpc_has_version(k->kv->options.rpc, RPC_VERSION_6);
}

/* Taking a lock may reveal that a lease has moved. Then divide again. A lock request also waits
 * for undecided latches, whose holder may wait for a staged part. So that case counts as busy. */
static status divide(struct coordinator *k, slice batch, struct round *r)
{
    for (bool is_ready = false; !is_ready;) {
        r->count = r->key_count = 0;
        TRY_RETURN(assign_keys(k, batch, r));
        is_ready = true;
        for (size_t i = 0; i < r->count && is_ready; i++) {
            uint64_t node = r->all[i].node;

            if (node == 0 || !needs_owner(k, r, node))
                continue;
            if (k->parts.count > 0 && !has_remote_owner(k->t, node)) {
                k->is_busy = true;
                add_unstaged(k, batch);
                return STATUS_OK;
            }
            TRY_RETURN(commit_ensure_owner(k->kv, k->t, node, r->all[i].key, &is_ready));
        }
    }
    fill_calls(k, batch, r);
    return STATUS_OK;
}

/* ---- sending ---- */

static bool is_latched_elsewhere(const void *call, slice key)
{
    const struct stage_call *s = call;
    const struct round      *r = s->round;
    size_t                   at;

    LOWER_BOUND(at, r->key_count, slice_cmp(r->keys[at].key, key) < 0);
    return at < r->key_count && slice_eq(r->keys[at].key, key) && &r->all[r->keys[at].call] != s;
}

/* NULL: the store confirms all locks. Before version 6, a lock request may ignore latches. */
static const struct latched_keys *latched_elsewhere(struct stage_call *s)
{
    s->latched = (struct latched_keys){is_latched_elsewhere, s};
    return s->round->count > 1 && rpc_has_version(s->k->kv->options.rpc, RPC_VERSION_6)
               ? &s->latched
               : NULL;
}

/* In the first round, one store validates the reads up to the timestamp that is proposed to all. A
 * store that pushes the timestamp higher validates them itself. */
static void describe(struct coordinator *k, const struct round *r, struct stage_call *s)
{
    struct store_writes *writes = &s->writes;
    struct part_keys     others = {0};

    for (size_t i = 0; i < k->parts.count; i++)
        part_keys_add(&others, k->arena, k->parts.keys[i]);
    for (size_t i = 0; i < k->unstaged_count; i++)
        part_keys_add(&others, k->arena, first_key(k->unstaged[i]));
    for (size_t i = 0; i < r->count; i++) {
        if (&r->all[i] != s)
            part_keys_add(&others, k->arena, r->all[i].key);
    }
    writes->txn_id = commit_id_of(k->t);
    writes->others = others.keys;
    writes->other_count = others.count;
    writes->begun = k->begun;
    writes->ts = k->ts;
    writes->read_ts = k->c->read_ts;
    writes->validated_ts = k->rounds == 0 && s != r->all ? k->ts : 0;
    writes->validate = k->c->read_count > 0 ? validate_own_reads : NULL;
    writes->confirm = confirm_own_locks;
    writes->validate_arg = &k->validation;
    writes->arena = k->arena;
}

static void put_request(struct coordinator *k, struct stage_call *s, Kv__Span **reads)
{
    const struct store_writes *writes = &s->writes;
    Kv__Commit                *m = ARENA_NEW(k->arena, Kv__Commit);
    struct kv_participant     *store = participant_add(k->kv, k->t, s->node, s->key);

    store->locks = true; /* the request creates a lock owner if there is none */
    kv__commit__init(m);
    m->batch = pb_bytes(writes->batch);
    m->ts = writes->ts;
    m->read_ts = writes->read_ts;
    m->reads = reads;
    m->n_reads = k->c->read_count;
    m->fresh = s->fresh;
    m->n_fresh = writes->fresh_count;
    m->keep_locks = k->c->keep_locks || writes->other_count > 0; /* other stores may confirm them */
    m->locks = locks_put_stamps(k->kv, k->t, store, latched_elsewhere(s), k->arena);
    m->staging = ARENA_NEW(k->arena, Kv__Staging);
    kv__staging__init(m->staging);
    m->staging->begun = writes->begun;
    m->staging->validated_ts = writes->validated_ts;
    m->staging->others = put_keys(k->arena, writes->others, writes->other_count);
    m->staging->n_others = writes->other_count;
    ask_init(&s->ask, s->key, k->arena);
    s->ask.request.of_case = KV__REQUEST__OF_COMMIT;
    s->ask.request.commit = m;
}

/* After an invalid response, the store may have staged the writes. */
static status bad_answer(const struct stage_call *s)
{
    return status_new(ST_OUTCOME_UNKNOWN, "invalid response to a commit from node %llu",
                      (unsigned long long)s->node);
}

static status take_parts(struct stage_call *s, const Kv__Committed *m)
{
    struct store_writes *writes = &s->writes;
    slice                rest = writes->batch;

    writes->parts = ARENA_ARRAY(writes->arena, struct stage_part, m->n_parts + 1);
    for (; writes->part_count < m->n_parts; writes->part_count++) {
        const Kv__Part *part = m->parts[writes->part_count];

        if (part->size == 0 || part->size > rest.size ||
            !batch_is_valid(slice_make(rest.data, part->size)))
            return bad_answer(s);
        writes->parts[writes->part_count] =
            (struct stage_part){slice_make(rest.data, part->size), part->is_staged};
        rest = slice_from(rest, part->size);
    }
    return rest.size == 0 || (m->committed && m->n_parts == 0) ? STATUS_OK : bad_answer(s);
}

static status stage_elsewhere(struct stage_call *s)
{
    struct store_writes *writes = &s->writes;
    const Kv__Committed *got;
    status               st = ask_node(s->k->kv, s->k->t, &s->ask, s->node, STAGE_US);

    writes->result = STAGE_MOVED;
    if (rpc_was_refused(st)) {
        st_clear(st);
        return STATUS_OK;
    }
    if (!st_ok(st) || s->ask.answer->moved)
        return st;
    if (s->ask.answer->of_case != KV__ANSWER__OF_COMMITTED)
        return bad_answer(s);
    got = s->ask.answer->committed;
    s->is_unconfirmed = got->unconfirmed;
    if (got->unconfirmed || got->busy) {
        writes->result = got->busy ? STAGE_BUSY : STAGE_MOVED;
        return STATUS_OK;
    }
    writes->result = got->committed ? STAGE_COMMITTED : STAGE_PROPOSED;
    writes->ts = got->ts;
    writes->pushed = got->pushed;
    writes->refreshed = got->refreshed;
    return take_parts(s, got);
}

static void run_call(struct env *env, void *arg)
{
    struct stage_call *s = arg;

    (void)env;
    s->st = s->node == 0 ? local_stage(s->k->kv->store, &s->writes) : stage_elsewhere(s);
}

/* This fiber runs the local call, or else the first. */
static void run_calls(struct coordinator *k, struct round *r)
{
    struct stage_call *own = r->all;
    Kv__Span         **reads = NULL;

    for (struct stage_call *s = r->all; s < r->all + r->count; s++) {
        describe(k, r, s);
        if (s->node == 0) {
            own = s;
            k->validation.latched = latched_elsewhere(s);
            continue;
        }
        if (reads == NULL)
            reads = put_spans(k->arena, k->c->reads, k->c->read_count);
        put_request(k, s, reads);
    }
    for (struct stage_call *s = r->all; s < r->all + r->count; s++) {
        if (s != own)
            s->st = env_spawn(k->kv->env, "kv stage", run_call, s, &s->fiber);
    }
    run_call(k->kv->env, own);
    for (struct stage_call *s = r->all; s < r->all + r->count; s++) {
        if (s->fiber != NULL)
            fiber_join(s->fiber);
    }
}

/* ---- results ---- */

static void note_node(struct coordinator *k, uint64_t node)
{
    for (size_t i = 0; i < k->node_count; i++) {
        if (k->nodes[i] == node)
            return;
    }
    ARENA_GROW(k->arena, k->nodes, k->node_count, k->node_capacity);
    k->nodes[k->node_count++] = node;
}

static void forget_routes(struct kv *kv, slice batch)
{
    struct batch_op op;

    while (batch_take_op(&batch, &op))
        route_forget(kv, op.key);
}

static void note_parts(struct coordinator *k, const struct stage_call *s)
{
    const struct store_writes *writes = &s->writes;

    k->ts = MAX(k->ts, writes->ts);
    k->c->pushed |= writes->pushed;
    for (size_t i = 0; i < writes->part_count; i++) {
        if (writes->parts[i].is_staged)
            part_keys_add(&k->parts, k->arena, first_key(writes->parts[i].batch));
        else
            add_unstaged(k, writes->parts[i].batch);
    }
    if (writes->result == STAGE_PROPOSED)
        note_node(k, s->node);
    else if (s->node != 0 && !k->c->keep_locks)
        participant_get(k->t, s->node)->locks = false;
}

/* Returns the error if these writes will never be staged. */
static status note_result(struct coordinator *k, const struct stage_call *s)
{
    k->c->refreshed |= s->writes.refreshed;
    if (status_code(s->st) == ST_OUTCOME_UNKNOWN) {
        st_clear(k->unknown);
        k->unknown = s->st;
        part_keys_add(&k->parts, k->arena, s->key);
        note_node(k, s->node);
        return STATUS_OK;
    }
    TRY_RETURN(s->st);
    if (s->writes.result == STAGE_MOVED || s->writes.result == STAGE_BUSY) {
        k->is_busy |= s->writes.result == STAGE_BUSY;
        if (s->writes.result == STAGE_MOVED && !s->is_unconfirmed)
            forget_routes(k->kv, s->writes.batch);
        add_unstaged(k, s->writes.batch);
    } else {
        note_parts(k, s);
    }
    return STATUS_OK;
}

static status run_round(struct coordinator *k, slice batch)
{
    struct round r = {0};
    bool         is_unconfirmed = false;
    status       st = STATUS_OK;

    TRY_RETURN(divide(k, batch, &r));
    if (k->is_busy)
        return STATUS_OK;
    TRY_RETURN(locks_await_moves(k->kv, k->t));
    run_calls(k, &r);
    k->rounds++;
    k->is_whole = r.all[0].node != 0 && r.all[0].writes.other_count == 0;
    for (size_t i = 0; i < r.count; i++) {
        status own = note_result(k, &r.all[i]);

        is_unconfirmed |= r.all[i].is_unconfirmed;
        if (st_ok(st))
            st = own;
        else
            st_clear(own);
    }
    if (!st_ok(st) || !is_unconfirmed)
        return st;
    return ++k->validations == VALIDATIONS_MAX ? locks_have_moved()
                                               : kv_confirm_locks(k->kv, k->t, KV_LOCKS_ASKED);
}

/* After an error some writes are unstaged. */
static status stage_all(struct coordinator *k, slice batch)
{
    struct attempts tries = {0};

    TRY_RETURN(run_round(k, batch));
    while (k->unstaged_count > 0 && !k->is_busy && st_ok(k->unknown)) {
        batch = k->unstaged[--k->unstaged_count];
        TRY_RETURN(attempt_pause(k->kv, &tries, first_key(batch)));
        TRY_RETURN(run_round(k, batch));
    }
    return STATUS_OK;
}

/* ---- the decision ---- */

/* All writes were sent, but some response was lost. */
static status settle(struct coordinator *k)
{
    status unknown = k->unknown, st = STATUS_OK;
    hlc_ts ts = 0;

    k->unknown = STATUS_OK;
    if (!kv_has_stage_bug(&k->kv->options, STAGE_BUG_NO_PROBE))
        st = find_parallel_decision(k->kv, commit_id_of(k->t), k->arena, &k->parts, &ts);
    if (!st_ok(st) || (ts == 0 && commit_is_forgotten(k->kv, k->begun))) {
        st_clear(st);
        return unknown;
    }
    if (ts == 0 && k->is_whole) {
        st = commit_settle(k->kv, k->t, k->c, k->since_us, unknown);
        k->ts = k->c->ts;
        if (st_ok(st))
            k->parts.count = k->node_count = 0;
        return st;
    }
    st_clear(unknown);
    k->ts = ts;
    return ts != 0 ? STATUS_OK : commit_was_lost();
}

/* One one-way message opens the store's latches and then releases the locks. If it is lost,
 * finish_later() delivers the decision. Returns whether it was sent. */
static bool send_decision_to(struct coordinator *k, uint64_t node, hlc_ts ts, bool keeps_locks)
{
    Kv__Decision decision = KV__DECISION__INIT;
    Kv__End      m = KV__END__INIT;

    decision.txn_id = commit_id_of(k->t);
    decision.ts = ts;
    m.decision = &decision;
    m.ended = &k->t->owner.id;
    m.n_ended = !keeps_locks;
    if (!rpc_send(k->kv->options.rpc, node, RPC_KV_END, &m.base))
        return false;
    if (!keeps_locks)
        participant_get(k->t, node)->locks = false;
    return true;
}

static void send_decision(struct coordinator *k, hlc_ts ts)
{
    enum finish_role role = FINISH_ANNOUNCED;

    for (size_t i = 0; i < k->node_count; i++) {
        if (k->nodes[i] == 0)
            st_clear(local_stage_decide(k->kv->store, commit_id_of(k->t), ts));
        else if (!send_decision_to(k, k->nodes[i], ts, ts == 0 || k->c->keep_locks))
            role = FINISH_UNANNOUNCED;
    }
    if (k->parts.count > 0)
        finish_later(k->kv, commit_id_of(k->t), ts, &k->parts, role);
}

static status coordinate(struct coordinator *k, slice batch, bool *declined)
{
    status st = stage_all(k, batch);

    if (status_code(st) == ST_OUTCOME_UNKNOWN) { /* from a helper request, not from staging */
        st_clear(st);
        st = commit_was_lost();
    }
    if (st_ok(st) && k->unstaged_count > 0) {
        *declined = st_ok(k->unknown);
        st = *declined ? STATUS_OK : commit_was_lost();
    } else if (st_ok(st) && !st_ok(k->unknown)) {
        st = settle(k);
    }
    st_clear(k->unknown);
    if (status_code(st) == ST_OUTCOME_UNKNOWN) /* the stores will recover it */
        return st;
    send_decision(k, st_ok(st) && !*declined ? k->ts : 0);
    if (st_ok(st) && !*declined)
        k->c->ts = k->ts;
    return st;
}

/* ---- entry point ---- */

/* Followers are notified of system keys when the versions are written, so that must not be
 * deferred. */
static bool may_be_staged(const struct latch *writes)
{
    return (writes->point_count > 1 || writes->span_count > 0) &&
           (uint8_t)latch_first_key(writes).data[0] > KEY_SPACE_SYSTEM;
}

/* Range clears come first in a batch. */
static bool has_only_points(slice batch)
{
    struct batch_op op;

    return batch_take_op(&batch, &op) && op.kind != BATCH_CLEAR_RANGE;
}

status commit_in_parallel(struct kv *kv, struct kv_txn *t, struct kv_commit *c, bool *declined)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    struct coordinator          k = {.kv = kv,
                                     .t = t,
                                     .c = c,
                                     .arena = a,
                                     .validation = {kv, t, c, NULL},
                                     .ts = c->ts,
                                     .since_us = env_mono_us(kv->env)};
    slice                       batch;
    status                      st = STATUS_OK;

    *declined = c->hides_keys || kv->switches.no_parallel_commits || !may_be_staged(&c->latch);
    if (*declined)
        return STATUS_OK;
    engine_batch_reset(c->batch);
    TRY_RETURN(hlc_now(kv->options.clock, &k.begun));
    TRY_RETURN(c->encode(c->encode_arg, 0, c->batch));
    batch = engine_batch_encoded(c->batch);
    *declined = KNOB_EXCEEDED(batch.size, PARALLEL_COMMIT_SIZE_MAX) || !has_only_points(batch);
    if (!*declined)
        st = coordinate(&k, batch, declined);
    engine_batch_reset(c->batch);
    return st;
}
