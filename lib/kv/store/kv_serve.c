/* The RPC_KV handler: decodes a remote gateway's request, serves it like a local one (kv_local.c),
 * and encodes the response. */
#include "base/assert.h"
#include "base/codec.h"
#include "env/request.h"
#include "env/store_thread.h"
#include "kv/batch.h"
#include "kv/util/hash.h"
#include "kv/load.h"
#include "kv/store/eval/deletions.h"
#include "kv/store/kv_store.h"
#include "kv/store/durable/stage.h"
#include "kv/store/fast/fast_internal.h"
#include "range/replica/closed_ts.h"

struct served {
    struct kv_store       *store;
    const struct rpc_peer *from;
    const Kv__Request     *q;
    struct arena          *arena;
    Kv__Answer            *answer;
    slice                  key; /* the first key of a write set */
    /* NULL: on the store thread. On a worker, a read has "moved" if the fast path cannot serve it. */
    struct fast_worker    *worker;
};

/* The limit on row bytes in one response, whatever the request asks for. */
enum { ROWS_BYTES_MAX = 16 << 20 };

static status malformed(const char *what)
{
    return status_new(ST_PROTOCOL_VIOLATION, "a request for a key has %s", what);
}

/* ---- reads ---- */

/* A transaction's first read here observes the clock. Writes above that timestamp cannot have been
 * acknowledged before the transaction began. */
static status take_read(struct served *s, const Kv__ReadAt *at, struct kv_read *out)
{
    struct hlc *clock = s->store->options.clock;

    if (at == NULL || at->limit < at->ts)
        return malformed("no time");
    /* The frame's clock was adopted already, so this does nothing for a correct peer. */
    if (at->ts > hlc_last(clock))
        TRY_RETURN(hlc_update(clock, at->ts));
    s->answer->observed = at->observed != 0 ? at->observed : hlc_last(clock);
    *out = (struct kv_read){.ts = at->ts,
                            .limit = at->limit,
                            .txn_id = s->q->txn_id,
                            .observed = s->answer->observed,
                            .untracked = at->untracked,
                            .records_limit = at->records_limit,
                            .as_of = at->as_of};
    return STATUS_OK;
}

static Kv__Version *put_version(struct arena *a, const struct engine_value *v, bool with_value)
{
    Kv__Version *out = ARENA_NEW(a, Kv__Version);

    kv__version__init(out);
    out->found = v->found;
    out->tombstone = v->tombstone;
    out->ts = v->found ? v->ts : 0;
    if (v->found && !v->tombstone && with_value)
        out->value = pb_bytes(v->value);
    return out;
}

/* A worker may have dropped its view on return, so it borrows no value. */
static status get_here(const struct served *s, const struct kv_read *read, slice key,
                       struct arena *a, struct engine_value *out, bool *moved)
{
    if (s->worker == NULL)
        return local_get(s->store, read, key, key_hash(key), a, out, moved);
    *moved = !fast_get(s->worker, NULL, read, key, key_hash(key), s->arena, out);
    return STATUS_OK;
}

/* Read the rows of the entries, as far as this store leads them. An error ends that, and is
 * dropped: the gateway gets it if it requests that row. */
static void MAY_YIELD fetch_rows(struct served *s, const struct kv_read *read,
                                 const struct kv_row *entries, size_t count)
{
    enum { FETCHED_SIZE_MAX = 16 << 10 }; /* a gateway keeps no larger value */
    const Kv__Fetch *m = s->q->fetch;

    count = MIN(count, MIN((size_t)m->rows_max, (size_t)KV_FETCH_ROWS_MAX));
    s->answer->fetched = ARENA_ARRAY(s->arena, Kv__Fetched *, count + 1);
    for (size_t i = 0; i < count; i++) {
        slice               value = entries[i].value, key;
        struct engine_value v = {0};
        Kv__Fetched        *out;
        bool                moved;
        status              st;

        if (m->offset == 0 ? !take_sized(&value, &key) : m->offset >= entries[i].key.size)
            return;
        if (m->offset != 0)
            key = slice_from(entries[i].key, m->offset);
        if (m->prefix.len == 0 || m->prefix.len + key.size > ENGINE_KEY_SIZE_MAX)
            return;
        key = slice_make(kv_span_copy_to(arena_alloc(s->arena, m->prefix.len + key.size),
                                         pb_slice(m->prefix), key)
                             .start.data,
                         m->prefix.len + key.size);
        st = get_here(s, read, key, NULL, &v, &moved);
        if (!st_ok(st) || (!moved && v.value.size > FETCHED_SIZE_MAX)) {
            st_clear(st);
            return;
        }
        if (moved && s->worker != NULL && fast_lease_end(s->worker, key) != NULL) {
            s->answer->moved = true;
            return;
        }
        if (moved)
            continue;
        v.value = arena_copy(s->arena, v.value);
        out = s->answer->fetched[s->answer->n_fetched++] = ARENA_NEW(s->arena, Kv__Fetched);
        kv__fetched__init(out);
        out->key = pb_bytes(key);
        out->version = put_version(s->arena, &v, true);
    }
}

static status serve_get(struct served *s, const Kv__Get *m)
{
    slice               key = pb_slice(m->key);
    struct kv_read      read;
    struct engine_value v = {0};
    bool                moved;

    TRY_RETURN(take_read(s, m->at, &read));
    TRY_RETURN(get_here(s, &read, key, m->without_value ? NULL : s->arena, &v, &moved));
    if (moved && global_set_has_key(global_set_of(s->q), key))
        moved = !gateway_global_get(s->store->gateway, &read, key,
                                    m->without_value ? NULL : s->arena, &v);
    s->answer->moved = moved;
    if (moved)
        return STATUS_OK;
    s->answer->of_case = KV__ANSWER__OF_VERSION;
    s->answer->version = put_version(s->arena, &v, !m->without_value);
    if (s->q->fetch != NULL && !m->without_value && v.found && !v.tombstone && v.ts <= read.ts)
        fetch_rows(s, &read, &(struct kv_row){.key = key, .value = v.value}, 1);
    return STATUS_OK;
}

static void put_rows(struct served *s, const struct kv_scan *scan)
{
    Kv__Rows *out = ARENA_NEW(s->arena, Kv__Rows);
    Kv__Row  *each = ARENA_ARRAY(s->arena, Kv__Row, scan->row_count + 1);

    kv__rows__init(out);
    out->n_rows = scan->row_count;
    out->rows = ARENA_ARRAY(s->arena, Kv__Row *, scan->row_count + 1);
    for (size_t i = 0; i < scan->row_count; i++) {
        kv__row__init(&each[i]);
        each[i].key = pb_bytes(scan->rows[i].key);
        each[i].value = pb_bytes(scan->rows[i].value);
        each[i].ts = scan->with_ts ? scan->rows[i].ts : 0;
        out->rows[i] = &each[i];
    }
    out->ended = scan->ended;
    if (scan->ended == KV_SCAN_LIMIT)
        out->resume = pb_bytes(scan->resume);
    out->uncertain_ts = scan->uncertain_ts;
    s->answer->of_case = KV__ANSWER__OF_ROWS;
    s->answer->rows = out;
}

static status serve_scan(struct served *s, const Kv__Scan *m)
{
    struct kv_read read;
    struct kv_scan scan = {.reverse = m->reverse,
                           .with_ts = m->with_ts,
                           .deleted_after = m->deleted_after,
                           .changed_after = m->changed_after,
                           .rows_max = m->rows_max,
                           .bytes_max = MIN(m->bytes_max, (uint64_t)ROWS_BYTES_MAX),
                           .arena = s->arena};
    bool           moved;

    if (m->span == NULL || m->rows_max == 0)
        return malformed("no span");
    scan.start = pb_slice(m->span->start);
    scan.end = pb_slice(m->span->end);
    TRY_RETURN(take_read(s, m->at, &read));
    if (s->worker != NULL)
        moved = !fast_scan(s->worker, NULL, &read, &scan);
    else
        TRY_RETURN(local_scan(s->store, &read, &scan, &moved));
    if (moved && global_set_has_key(global_set_of(s->q), scan.start))
        moved = !gateway_global_scan(s->store->gateway, &read, &scan);
    s->answer->moved = moved;
    if (moved)
        return STATUS_OK;
    put_rows(s, &scan);
    if (s->q->fetch != NULL && scan.ended != KV_SCAN_UNCERTAIN)
        fetch_rows(s, &read, scan.rows, scan.row_count);
    return STATUS_OK;
}

static struct kv_span *take_spans(struct arena *a, Kv__Span *const *spans, size_t count)
{
    struct kv_span *out = ARENA_ARRAY(a, struct kv_span, count + 1);

    for (size_t i = 0; i < count; i++) {
        slice start = pb_slice(spans[i]->start), end = pb_slice(spans[i]->end);

        /* A point span uses the same bytes for start and end; see kv_span_is_point(). */
        if (end.size == start.size + 1 && end.data[start.size] == 0 &&
            slice_starts_with(end, start))
            start.data = end.data;
        out[i] = (struct kv_span){start, end};
    }
    return out;
}

static status serve_refresh(struct served *s, const Kv__Refresh *m)
{
    struct refresh r = {.txn_id = s->q->txn_id,
                        .spans = take_spans(s->arena, m->spans, m->n_spans),
                        .count = m->n_spans,
                        .from = m->from,
                        .to = m->to,
                        .limit = m->limit,
                        .arena = s->arena};
    Kv__Refreshed *out = ARENA_NEW(s->arena, Kv__Refreshed);
    bool           moved;

    if (m->to > hlc_last(s->store->options.clock))
        TRY_RETURN(hlc_update(s->store->options.clock, m->to));
    TRY_RETURN(local_refresh(s->store, &r, &moved));
    /* If only the later spans are at other stores, the gateway continues there. */
    s->answer->moved = moved && r.at == 0 && r.resume.size == 0;
    if (s->answer->moved)
        return STATUS_OK;
    kv__refreshed__init(out);
    out->changed = r.change.is_changed;
    if (out->changed) {
        out->changed_key = pb_bytes(arena_copy(s->arena, key_change_key(&r.change)));
        out->changed_ts = r.change.ts;
    }
    out->done = r.at;
    out->resume = pb_bytes(r.resume);
    s->answer->of_case = KV__ANSWER__OF_REFRESHED;
    s->answer->refreshed = out;
    return STATUS_OK;
}

static void put_number(struct served *s, int64_t value, bool found, slice resume)
{
    Kv__Number *out = ARENA_NEW(s->arena, Kv__Number);

    kv__number__init(out);
    out->value = value;
    out->found = found;
    out->resume = pb_bytes(resume);
    s->answer->of_case = KV__ANSWER__OF_NUMBER;
    s->answer->number = out;
}

static status serve_counter(struct served *s, const Kv__Counter *m)
{
    struct kv_increment i = {.key = pb_slice(m->key), .delta = m->delta, .set = m->set};
    bool                moved, found = true;

    if (i.key.size == 0)
        return malformed("no key");
    if (m->write)
        TRY_RETURN(local_increment(s->store, &i, &moved));
    else
        TRY_RETURN(local_counter_get(s->store, i.key, &i.value, &found, &moved));
    s->answer->moved = moved;
    if (!moved)
        put_number(s, i.value, found, SLICE_EMPTY);
    return STATUS_OK;
}

static status serve_size(struct served *s, const Kv__Size *m)
{
    uint64_t size = 0;
    slice    resume;
    bool     moved;

    if (m->span == NULL)
        return malformed("no span");
    TRY_RETURN(size_in_range(s->store, pb_slice(m->span->start), pb_slice(m->span->end), s->arena,
                             &size, &resume, &moved));
    s->answer->moved = moved;
    if (!moved)
        put_number(s, (int64_t)size, true, resume);
    return STATUS_OK;
}

/* ---- locks ---- */

/* Record the read of the newest version: at the transaction's timestamp, or at the current time if
 * it has none yet or must advance it. */
static status note_read(struct served *s, const Kv__Lock *m, struct kv_lock *l)
{
    struct kv_store *store = s->store;

    /* The clock is already above all versions and frames, unless a peer is faulty. */
    l->noted_ts = MAX(m->read_ts, l->newest.ts);
    if (l->noted_ts > hlc_last(store->options.clock))
        TRY_RETURN(hlc_update(store->options.clock, l->noted_ts));
    if (m->read_ts == 0 || l->newest.ts > m->read_ts)
        TRY_RETURN(hlc_now(store->options.clock, &l->noted_ts));
    eval_note_read(store->evaluator, l->hash, l->noted_ts, s->q->txn_id);
    return STATUS_OK;
}

static void put_locked(struct served *s, const struct kv_lock *l, uint64_t served_us)
{
    Kv__Locked  *out = ARENA_NEW(s->arena, Kv__Locked);
    struct stamp stamp = {s->store->options.node_id, s->store->epoch, lease_id_of(&l->lease)};

    kv__locked__init(out);
    out->granted = l->granted;
    out->waited = l->waited;
    out->noted_ts = l->noted_ts;
    out->has_no_deletions = l->has_no_deletions;
    out->stamp = stamp_put(s->arena, &stamp);
    out->served_us = served_us;
    if (l->span != NULL)
        out->end = pb_bytes(l->span->end);
    if (l->granted && l->read)
        out->newest = put_version(s->arena, &l->newest, l->arena != NULL);
    s->answer->of_case = KV__ANSWER__OF_LOCKED;
    s->answer->locked = out;
}

static status lock(struct served *s, struct remote_owner *v, const Kv__Lock *m)
{
    struct kv_lock_span span = {.last = pb_slice(m->last)};
    struct kv_lock      l = {.key = pb_slice(m->key),
                             .span = span.last.size > 0 ? &span : NULL,
                             .hash = key_hash(pb_slice(m->key)),
                             .strength = (enum lock_strength)m->strength,
                             .wait = (enum lock_wait)m->wait,
                             .timeout_us = m->timeout_us,
                             .read = m->read,
                             .read_ts = m->read_ts,
                             .arena = m->without_value ? NULL : s->arena};
    uint64_t            from_us = env_mono_us(s->store->env), heard_us;
    bool                moved;

    s->answer->owner_serial = v->owner_serial;
    v->owner.stage = MAX(v->owner.stage, m->stage);
    TRY_RETURN(local_lock(s->store, &v->owner, &l, &moved));
    if (!moved && l.granted && m->asks_deletions && l.read_ts != 0 && l.newest.ts > l.read_ts)
        deletions_check(s->store, &l, s->q->txn_id, s->arena); /* saves the holder a round trip */
    if (!moved && l.granted && m->read && m->note)
        TRY_RETURN(note_read(s, m, &l));
    /* The gateway counts the guarantees of the stamp from this time. */
    heard_us = remote_gateway_heard(s->store, s->from)->heard_us;
    s->answer->moved = moved || !replicator_holds(s->store->replicator, &l.lease);
    if (!s->answer->moved)
        put_locked(s, &l, heard_us - from_us);
    return STATUS_OK;
}

static bool is_lock(ProtobufCBinaryData key, uint32_t strength)
{
    return key.len > 0 && strength != LOCK_NONE && strength < LOCK_STRENGTH_COUNT;
}

static status serve_lock(struct served *s, const Kv__Lock *m)
{
    struct remote_owner *v;
    status               st;

    if (!is_lock(m->key, m->strength) || m->wait > LOCK_SKIP)
        return malformed("an invalid lock");
    if (m->last.len > 0 &&
        (m->read || m->without_value || slice_cmp(pb_slice(m->key), pb_slice(m->last)) > 0))
        return malformed("an invalid span lock");
    TRY_RETURN(remote_owner_enter(s->store, s->from, s->q, &v));
    st = lock(s, v, m);
    if (v->ended) { /* that cancelled the wait; the gateway's stamps show what it has lost */
        st_clear(st);
        st = STATUS_OK;
        s->answer->moved = true;
    }
    remote_owner_leave(s->store, v, false);
    return st;
}

static status serve_batch(struct served *s, const Kv__Batch *m)
{
    struct kv_read read;

    TRY_RETURN(take_read(s, m->at, &read));
    if (s->worker == NULL)
        return batch_serve(s->store, s->from, s->q, &read, s->arena, s->answer);
    s->answer->moved = !batch_serve_on_worker(s->worker, m, &read, s->arena, s->answer);
    return STATUS_OK;
}

static status serve_reclaim(struct served *s, const Kv__Reclaim *m)
{
    struct remote_gateway *g = remote_gateway_heard(s->store, s->from);
    struct remote_owner   *v;

    for (size_t i = 0; i < m->n_claims; i++) {
        if (!is_lock(m->claims[i]->key, m->claims[i]->strength) || m->claims[i]->stamp == NULL)
            return malformed("an invalid claim");
    }
    v = remote_owner_get(s->store, s->from, s->q);
    if (v == NULL)
        return locks_have_moved();
    g->claimed_us = g->heard_us;
    v->owner.stage = MAX(v->owner.stage, m->stage);
    s->answer->owner_serial = v->owner_serial;
    s->answer->of_case = KV__ANSWER__OF_RECLAIMED;
    s->answer->reclaimed = tenure_reclaim(s->store, &v->owner, g->kept_from, m, s->arena);
    return STATUS_OK;
}

static status serve_confirm(struct served *s, const Kv__Confirm *m)
{
    (void)remote_gateway_heard(s->store, s->from);
    s->answer->of_case = KV__ANSWER__OF_CONFIRMED;
    s->answer->confirmed = locks_confirm_here(s->store, s->q->txn_id, m, s->arena);
    return STATUS_OK;
}

/* ---- commits ---- */

static status serve_writes(struct served *s, const Kv__Writes *m)
{
    struct remote_owner *v;
    status               st = STATUS_OK;

    if (s->q->owner_serial == 0 || m->total > ENGINE_BATCH_SIZE_MAX)
        return malformed("no lock owner, or too many writes");
    TRY_RETURN(remote_owner_enter(s->store, s->from, s->q, &v));
    if (m->offset > m->total || m->chunk.len > m->total - m->offset) {
        st = malformed("a write chunk with an invalid offset or size");
    } else if (m->offset > v->writes.size) { /* the earlier chunks were lost with the locks */
        st = locks_have_moved();
    } else {
        v->writes.size = m->offset;
        /* Reserve the total now, to avoid copies as it grows. Memory is committed only when it is
         * filled. */
        (void)buf_reserve(&v->writes, m->total - m->offset);
        buf_append_slice(&v->writes, pb_slice(m->chunk));
    }
    remote_owner_leave(s->store, v, false);
    return st;
}

/* The write set of a Commit or Prepare. */
static status take_writes(struct served *s, const struct remote_owner *v, ProtobufCBinaryData batch,
                          uint64_t sent, slice *out)
{
    struct batch_op first;
    slice           rest;

    *out = rest = sent > 0 ? buf_slice(&v->writes) : pb_slice(batch);
    if (sent > 0 && sent != out->size) /* its chunks have ended with an earlier owner */
        return locks_have_moved();
    if (!batch_take_op(&rest, &first))
        return malformed("an incomplete write set");
    s->key = arena_copy(s->arena, first.key);
    return STATUS_OK;
}

struct writes {
    struct env *env;
    slice       batch;
};

static status encode_writes(void *arg, hlc_ts ts, struct engine_batch *out)
{
    const struct writes *w = arg;

    return batch_append_at(w->env, out, w->batch, ts);
}

struct validation {
    struct kv_store           *store;
    uint64_t                   txn_id;
    const struct kv_span      *reads;
    size_t                     count;
    const struct remote_owner *remote;
    const Kv__LockStamps      *locks;
    bool                       unconfirmed; /* out */
};

static status confirm(void *arg)
{
    struct validation *p = arg;

    p->unconfirmed = !locks_validate(p->store, p->remote->gateway.node_id, p->txn_id, p->locks);
    return p->unconfirmed ? locks_have_moved() : STATUS_OK;
}

static status validate(void *arg, hlc_ts from, hlc_ts to, struct key_change *change)
{
    const struct validation *p = arg;

    return gateway_validate_reads(p->store->gateway, p->txn_id, p->reads, p->count, from, to,
                                  change);
}

static Kv__Committed *put_committed(struct served *s, const struct eval_commit *c, bool committed)
{
    Kv__Committed *out = ARENA_NEW(s->arena, Kv__Committed);

    kv__committed__init(out);
    out->committed = committed;
    out->ts = c->ts;
    out->pushed = c->pushed;
    out->refreshed = c->refreshed;
    s->answer->of_case = KV__ANSWER__OF_COMMITTED;
    s->answer->committed = out;
    return out;
}

static void put_parts(struct served *s, const struct store_writes *writes)
{
    struct eval_commit c = {
        .ts = writes->ts, .pushed = writes->pushed, .refreshed = writes->refreshed};
    Kv__Committed *out = put_committed(s, &c, writes->result == STAGE_COMMITTED);
    Kv__Part      *each = ARENA_ARRAY(s->arena, Kv__Part, writes->part_count);

    out->busy = writes->result == STAGE_BUSY;
    out->parts = ARENA_ARRAY(s->arena, Kv__Part *, writes->part_count);
    for (size_t i = 0; i < writes->part_count && !out->busy; i++) {
        kv__part__init(&each[i]);
        each[i].size = writes->parts[i].batch.size;
        each[i].is_staged = writes->parts[i].is_staged;
        out->parts[out->n_parts++] = &each[i];
    }
}

static status stage(struct served *s, const Kv__Commit *m, slice batch,
                    struct validation *validation)
{
    const Kv__Staging  *staging = m->staging;
    struct store_writes writes = {.txn_id = commit_id(s->q->txn_id, s->q->attempt),
                                  .batch = batch,
                                  .fresh = m->fresh,
                                  .fresh_count = m->n_fresh,
                                  .others = take_keys(s->arena, staging->others, staging->n_others),
                                  .other_count = staging->n_others,
                                  .begun = staging->begun,
                                  .ts = m->ts,
                                  .read_ts = m->read_ts,
                                  .validated_ts = staging->validated_ts,
                                  .validate = m->n_reads > 0 ? validate : NULL,
                                  .confirm = confirm,
                                  .validate_arg = validation,
                                  .arena = s->arena};

    TRY_RETURN(local_stage(s->store, &writes));
    s->answer->moved = writes.result == STAGE_MOVED;
    if (!s->answer->moved)
        put_parts(s, &writes);
    return STATUS_OK;
}

/* One-phase commit. *must_split: the writes span several ranges. */
static status commit_at_once(struct served *s, const Kv__Commit *m, slice batch,
                             struct validation *validation, bool *must_split)
{
    struct kv_store       *store = s->store;
    struct writes          writes = {store->env, batch};
    struct engine_batch    scratch;
    struct eval_commit     c = {.txn_id = commit_id(s->q->txn_id, s->q->attempt),
                                .ts = m->ts,
                                .read_ts = m->read_ts,
                                .validate = m->n_reads > 0 ? validate : NULL,
                                .validate_arg = validation,
                                .confirm = confirm,
                                .encode = encode_writes,
                                .encode_arg = &writes,
                                .batch = &scratch};
    struct commit_decision decision = {.part_count = m->n_parts, .begun = m->begun};
    bool                   moved;
    status                 st;

    TRY_RETURN(batch_latch(store->env, batch, s->arena, &c.latch));
    for (size_t i = 0; i < m->n_fresh; i++) {
        if (m->fresh[i] < c.latch.point_count)
            c.latch.points[m->fresh[i]].leaves_no_garbage = true;
    }
    if (m->n_parts > 0) {
        decision.anchor = latch_first_key(&c.latch);
        decision.parts = take_keys(s->arena, m->parts, m->n_parts);
        c.decision = &decision;
    }
    engine_batch_init(&scratch, env_heap(store->env));
    st = commit_in_range(store, &c, must_split, &moved);
    engine_batch_deinit(&scratch);
    TRY_RETURN(st);
    s->answer->moved = moved;
    if (moved)
        return STATUS_OK;
    put_committed(s, &c, !*must_split)->must_split = *must_split;
    if (!*must_split)
        notify_system_writes(store, batch);
    return STATUS_OK;
}

static status commit(struct served *s, struct remote_owner *v, const Kv__Commit *m)
{
    struct validation validation = {.store = s->store,
                                    .txn_id = s->q->txn_id,
                                    .reads = take_spans(s->arena, m->reads, m->n_reads),
                                    .count = m->n_reads,
                                    .remote = v,
                                    .locks = m->locks};
    bool              must_split = m->staging != NULL && m->staging->n_others > 0;
    slice             batch;
    status            st = STATUS_OK;

    TRY_RETURN(take_writes(s, v, m->batch, m->sent, &batch));
    if (!must_split)
        st = commit_at_once(s, m, batch, &validation, &must_split);
    if (st_ok(st) && must_split && m->staging != NULL) {
        s->answer->of_case = KV__ANSWER__OF__NOT_SET;
        s->answer->committed = NULL;
        st = stage(s, m, batch, &validation);
    }
    if (!validation.unconfirmed)
        return st;
    st_clear(st); /* the gateway may get newer stamps */
    s->answer->moved = false;
    put_committed(s, &(struct eval_commit){0}, false)->unconfirmed = true;
    return STATUS_OK;
}

static status serve_commit(struct served *s, Kv__Commit *m)
{
    struct remote_owner *v;
    bool                 is_over;
    status               st;

    if ((s->q->owner_serial == 0 && (m->staging == NULL || m->staging->n_others == 0)) ||
        m->locks == NULL)
        return malformed("no lock owner, or no stamps");
    TRY_RETURN(remote_owner_enter(s->store, s->from, s->q, &v));
    if (s->q->owner_serial == 0)
        s->answer->owner_serial = v->owner_serial;
    st = commit(s, v, m);
    v->has_sent_writes = true;
    buf_deinit(&v->writes);
    /* Keep the locks if the gateway may send the commit again. */
    is_over = (status_code(st) == ST_SERIALIZATION && s->q->attempt == 0) ||
              (s->answer->committed != NULL && s->answer->committed->committed);
    remote_owner_leave(s->store, v, is_over && !m->keep_locks);
    return st;
}

static status prepare(struct served *s, struct remote_owner *v, const Kv__Prepare *m,
                      struct local_prepare *p, bool *moved)
{
    struct latch *latch = ARENA_NEW(s->arena, struct latch);

    TRY_RETURN(take_writes(s, v, m->batch, m->sent, &p->batch));
    TRY_RETURN(batch_latch(s->store->env, p->batch, s->arena, latch));
    p->latch = latch;
    return local_prepare(s->store, p, moved); /* the locks are confirmed with the decision */
}

static status serve_prepare(struct served *s, const Kv__Prepare *m)
{
    struct local_prepare p = {.txn_id = commit_id(s->q->txn_id, s->q->attempt),
                              .anchor = pb_slice(m->anchor),
                              .ts = m->ts,
                              .extra_us = m->extra_us};
    struct remote_owner *v;
    bool                 moved = false;
    status               st;

    if (s->q->owner_serial == 0 || m->anchor.len == 0)
        return malformed("no lock owner, or no anchor");
    TRY_RETURN(remote_owner_enter(s->store, s->from, s->q, &v));
    st = prepare(s, v, m, &p, &moved);
    v->has_sent_writes = true;
    buf_deinit(&v->writes);
    remote_owner_leave(s->store, v, false);
    TRY_RETURN(st);
    s->answer->moved = moved;
    if (!moved) {
        struct eval_commit c = {.ts = p.ts};

        put_committed(s, &c, false)->must_split = p.must_split;
    }
    return STATUS_OK;
}

static status serve_resolve_span(struct served *s, const Kv__Resolve *m)
{
    slice resume = SLICE_EMPTY;
    bool  moved;

    TRY_RETURN(resolve_in_span(s->store, (struct kv_span){pb_slice(m->key), pb_slice(m->end)},
                               s->q->txn_id, m->ts, s->arena, &resume, &moved));
    s->answer->moved = moved;
    if (!moved)
        put_committed(s, &(struct eval_commit){0}, false)->resume = pb_bytes(resume);
    return STATUS_OK;
}

static status serve_resolve(struct served *s, const Kv__Resolve *m)
{
    bool moved;

    if (m->key.len == 0)
        return malformed("no key");
    if (m->is_span)
        return serve_resolve_span(s, m);
    TRY_RETURN(local_resolve(s->store, pb_slice(m->key), s->q->txn_id, m->ts, &moved));
    s->answer->moved = moved;
    return STATUS_OK;
}

static status serve_decide(struct served *s, const Kv__Decide *m)
{
    struct eval_commit c = {0};
    bool               moved, committed = false;

    if (m->anchor.len == 0)
        return malformed("no anchor");
    if (m->forget)
        local_forget_decision(s->store, pb_slice(m->anchor), s->q->txn_id, &moved);
    else
        TRY_RETURN(
            local_decide(s->store, pb_slice(m->anchor), s->q->txn_id, &committed, &c.ts, &moved));
    s->answer->moved = moved;
    if (!moved)
        put_committed(s, &c, committed);
    return STATUS_OK;
}

static status serve_waits(struct served *s)
{
    s->answer->of_case = KV__ANSWER__OF_EDGES;
    s->answer->edges = waits_serve(s->store, s->arena);
    return STATUS_OK;
}

static status serve_outcome(struct served *s, const Kv__Outcome *m)
{
    struct eval_commit    none = {0};
    struct commit_outcome o = {0};
    uint64_t              id = commit_id(s->q->txn_id, s->q->attempt);
    slice                 resume = SLICE_EMPTY;
    bool                  moved;

    if (m->key.len == 0)
        return malformed("no key");
    /* A running commit finishes first. One that arrives later is refused. */
    TRY_RETURN(remote_owner_fence(s->store, s->q->txn_id, s->q->attempt));
    if (m->end.len > 0)
        TRY_RETURN(outcome_in_span(s->store, (struct kv_span){pb_slice(m->key), pb_slice(m->end)},
                                   id, s->arena, &o, &resume, &moved));
    else
        TRY_RETURN(local_outcome(s->store, pb_slice(m->key), id, &o, &moved));
    s->answer->moved = moved;
    if (moved)
        return STATUS_OK;
    put_committed(s, &none, o.committed)->memory_us = o.memory_us;
    s->answer->committed->resume = pb_bytes(resume);
    return STATUS_OK;
}

/* ---- the handlers ---- */

static status serve(struct served *s)
{
    switch (s->q->of_case) {
    case KV__REQUEST__OF_GET:
        return serve_get(s, s->q->get);
    case KV__REQUEST__OF_SCAN:
        return serve_scan(s, s->q->scan);
    case KV__REQUEST__OF_REFRESH:
        return serve_refresh(s, s->q->refresh);
    case KV__REQUEST__OF_LOCK:
        return serve_lock(s, s->q->lock);
    case KV__REQUEST__OF_BATCH:
        return serve_batch(s, s->q->batch);
    case KV__REQUEST__OF_WRITES:
        return serve_writes(s, s->q->writes);
    case KV__REQUEST__OF_COMMIT:
        return serve_commit(s, s->q->commit);
    case KV__REQUEST__OF_OUTCOME:
        return serve_outcome(s, s->q->outcome);
    case KV__REQUEST__OF_COUNTER:
        return serve_counter(s, s->q->counter);
    case KV__REQUEST__OF_SIZE:
        return serve_size(s, s->q->size);
    case KV__REQUEST__OF_PREPARE:
        return serve_prepare(s, s->q->prepare);
    case KV__REQUEST__OF_RESOLVE:
        return serve_resolve(s, s->q->resolve);
    case KV__REQUEST__OF_DECIDE:
        return serve_decide(s, s->q->decide);
    case KV__REQUEST__OF_PROBE:
        return serve_probe(s->store, s->q->txn_id, s->q->probe, s->arena, s->answer);
    case KV__REQUEST__OF_FINISH:
        return serve_finish(s->store, s->q->finish, s->arena, s->answer);
    case KV__REQUEST__OF_ANNOUNCE:
        return announcement_serve(s->store, s->from->node_id, s->q->announce, s->arena, s->answer);
    case KV__REQUEST__OF_RECLAIM:
        return serve_reclaim(s, s->q->reclaim);
    case KV__REQUEST__OF_CONFIRM:
        return serve_confirm(s, s->q->confirm);
    case KV__REQUEST__OF_WAITS:
        return serve_waits(s);
    default:
        return status_new(ST_FEATURE_NOT_SUPPORTED, "this node does not know the request");
    }
}

/* The key by which the gateway routed the request. */
static slice asked_key(const struct served *s)
{
    const Kv__Request *q = s->q;

    switch (q->of_case) {
    case KV__REQUEST__OF_GET:
        return pb_slice(q->get->key);
    case KV__REQUEST__OF_SCAN:
        return q->scan->reverse ? key_below(s->arena, pb_slice(q->scan->span->end))
                                : pb_slice(q->scan->span->start);
    case KV__REQUEST__OF_REFRESH:
        return pb_slice(q->refresh->spans[0]->start);
    case KV__REQUEST__OF_LOCK:
        return pb_slice(q->lock->key);
    case KV__REQUEST__OF_COUNTER:
        return pb_slice(q->counter->key);
    case KV__REQUEST__OF_SIZE:
        return pb_slice(q->size->span->start);
    case KV__REQUEST__OF_OUTCOME:
        return pb_slice(q->outcome->key);
    case KV__REQUEST__OF_RESOLVE:
        return pb_slice(q->resolve->key);
    case KV__REQUEST__OF_DECIDE:
        return pb_slice(q->decide->anchor);
    case KV__REQUEST__OF_PROBE:
        return pb_slice(q->probe->key);
    default:
        return s->key;
    }
}

status serve_request(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *request,
                     struct arena *arena, ProtobufCMessage **answer)
{
    struct served s = {.store = ctx,
                       .from = from,
                       .q = (const Kv__Request *)request,
                       .arena = arena,
                       .answer = ARENA_NEW(arena, Kv__Answer)};

    kv__answer__init(s.answer);
    if (s.q->client != 0)
        env_set_request_client(s.store->env, s.q->client);
    local_note_global(s.store, global_set_of(s.q));
    TRY_RETURN(serve(&s));
    if (s.answer->owner_serial != 0)
        s.answer->clock_us = MAX(env_mono_us(s.store->env), (uint64_t)1);
    if (s.answer->moved) {
        struct range_lease lease;

        (void)replicator_find(s.store->replicator, asked_key(&s), &lease, &s.answer->leader);
    }
    *answer = &s.answer->base;
    return STATUS_OK;
}

STORE_THREAD_CALL(status, serve_request, (void *, ctx), (const struct rpc_peer *, from),
                  (const ProtobufCMessage *, request), (struct arena *, arena),
                  (ProtobufCMessage **, answer));

static bool is_plain_read(const Kv__Request *q)
{
    return q->n_global == 0 &&
           (q->of_case == KV__REQUEST__OF_GET || q->of_case == KV__REQUEST__OF_SCAN ||
            q->of_case == KV__REQUEST__OF_BATCH);
}

status fast_serve(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *request,
                  struct arena *arena, ProtobufCMessage **answer)
{
    struct fast_worker *worker = ctx;
    struct served       s = {.store = worker->path->store,
                             .from = from,
                             .q = (const Kv__Request *)request,
                             .arena = arena,
                             .answer = ARENA_NEW(arena, Kv__Answer),
                             .worker = worker};

    if (!is_plain_read(s.q))
        return status_new(ST_PROTOCOL_VIOLATION, "a worker serves only reads");
    kv__answer__init(s.answer);
    if (s.q->client != 0)
        env_set_request_client(worker->env, s.q->client);
    TRY_RETURN(serve(&s));
    *answer = &s.answer->base;
    if (!s.answer->moved)
        return STATUS_OK;
    TRY_RETURN(serve_request_on_store_thread(s.store, from, request, arena, answer));
    ((Kv__Answer *)*answer)->is_relayed = true;
    return STATUS_OK;
}

status local_serve(struct kv_store *store, const Kv__Request *q, struct arena *a,
                   Kv__Answer **answer)
{
    struct rpc_peer self = {.node_id = store->options.node_id};
    struct served   s = {
          .store = store, .from = &self, .q = q, .arena = a, .answer = ARENA_NEW(a, Kv__Answer)};

    kv__answer__init(s.answer);
    *answer = s.answer;
    return serve(&s);
}

status serve_lookup(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *request,
                    struct arena *arena, ProtobufCMessage **answer)
{
    struct kv_store   *store = ctx;
    slice              key = pb_slice(((const Kv__Lookup *)request)->key);
    Kv__Place         *out = ARENA_NEW(arena, Kv__Place);
    struct range_lease lease;

    (void)from;
    kv__place__init(out);
    if (replicator_find(store->replicator, key, &lease, &out->node) == RANGE_HERE) {
        out->node = store->options.node_id;
        out->has_range = true;
        out->range = ARENA_NEW(arena, Kv__Span);
        kv__span__init(out->range);
        out->range->start = pb_bytes(arena_copy(arena, lease.start));
        out->range->end = pb_bytes(arena_copy(arena, lease.end));
        out->replicas = ARENA_ARRAY(arena, uint64_t, REPLICAS_MAX);
        if (closing_is_allowed(store))
            out->n_replicas = closed_ts_replicas(store->replicator->closed_ts, key, out->replicas);
    }
    *answer = &out->base;
    return STATUS_OK;
}
