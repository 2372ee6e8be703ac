/* Serves requests from the local gateway and from remote ones.
 *
 * Each request finds the lease, does the work, and checks that the lease is still held. Results are
 * discarded if it has ended. A read that was recorded or a lock that was taken needlessly is
 * harmless. */
#include "base/assert.h"
#include "env/worker.h"
#include "kv/catalog_lease.h"
#include "kv/util/hash.h"
#include "kv/load.h"
#include "kv/store/eval/eval_internal.h"
#include "kv/store/eval/read_rules.h"
#include "kv/store/kv_store.h"
#include "kv/store/eval/scan_rows.h"
#include "kv/store/durable/stage.h"
#include "storage/history.h"
#include "storage/span_cuts.h"
#include "rpc/reachability.h"
#include "env/spans.h"

enum {
    SUCCESSOR_US = 2 * 1000 * 1000, /* for an abandoned lease: support_us and an election */
    TRANSFER_US = 500 * 1000,
    SUCCESSOR_POLL_US = 2 * 1000,
};

/* ---- locating keys and nodes ---- */

enum range_place local_find(struct kv_store *store, slice key, struct range_lease *out,
                            uint64_t *leader_node)
{
    DASSERT(!on_worker());
    return replicator_find(store->replicator, key, out, leader_node);
}

bool local_holds(struct kv_store *store, struct lease_id id)
{
    struct range_lease lease = {.range_id = id.range_id, .term = id.term, .version = id.version};

    return id.version != VERSION_UNKNOWN && replicator_holds(store->replicator, &lease);
}

bool local_copy(struct kv_store *store, slice key, struct range_replica *out)
{
    return replicator_find_replica(store->replicator, key, out);
}

bool local_may_ingest(struct kv_store *store)
{
    return replicator_may_ingest(store->replicator);
}

enum peer_health local_health(struct kv_store *store, uint64_t node_id)
{
    enum peer_health health = replicator_health(store->replicator, node_id);

    return health == PEER_UNKNOWN && rpc_is_suspected(store->options.rpc, node_id) ? PEER_SILENT
                                                                                   : health;
}

struct meta_index *local_meta_index(struct kv_store *store)
{
    return store->meta_index;
}

/* ---- single keys ---- */

static void await_successor(struct kv_store *store, const struct range_lease *lease,
                            uint64_t timeout_us)
{
    uint64_t until_us = env_deadline(store->env, timeout_us);

    while (replicator_holds(store->replicator, lease) && env_mono_us(store->env) < until_us) {
        status st = env_pause_us(store->env, SPAN_NO_LEASEHOLDER, SUCCESSOR_POLL_US);

        if (!st_ok(st)) {
            st_clear(st);
            return;
        }
    }
}

/* End a request: its result is valid only if the lease is still held. */
static status MAY_YIELD finish(struct kv_store *store, const struct range_lease *lease, status st,
                               bool *moved)
{
    if (UNLIKELY(status_code(st) == ST_CORRUPT) && store->options.damaged != NULL &&
        store->options.damaged(store->options.damaged_ctx, lease->range_id))
        await_successor(store, lease, SUCCESSOR_US);
    *moved = !replicator_holds(store->replicator, lease);
    if (LIKELY(!*moved))
        return st;
    st_clear(st);
    return STATUS_OK;
}

status local_get(struct kv_store *store, const struct kv_read *read, slice key, uint64_t hash,
                 struct arena *a, struct engine_value *out, bool *moved)
{
    struct range_lease lease;
    status             st;

    *moved = LIKELY(!read->as_of) || !closed_get(store, read, key, hash, a, out);
    if (UNLIKELY(!*moved || !find_here(store, key, &lease)))
        return STATUS_OK;
    DASSERT(hash == key_hash(key)); /* writers find the read by its hash */
    load_note_read(store->load, read->txn_id, key);
    st = finish(store, &lease, eval_get(store->evaluator, read, key, hash, out), moved);
    return st_ok(st) && !*moved ? read_keep_value(out, a) : st;
}

/* ---- spans ---- */

/* Find the lease of the range that contains the keys just below `end`. */
static bool find_here_below(struct kv_store *store, slice end, struct arena *a,
                            struct range_lease *lease)
{
    slice key = key_below(a, end);

    while (find_here(store, key, lease)) {
        if (lease->end.size == 0 || (end.size > 0 && slice_cmp(lease->end, end) >= 0))
            return true;
        key = arena_copy(a, lease->end); /* a very small range lies in between */
    }
    return false;
}

bool find_scan_here(struct kv_store *store, const struct kv_scan *scan, struct range_lease *lease)
{
    return scan->reverse ? find_here_below(store, scan->end, scan->arena, lease)
                         : find_here(store, scan->start, lease);
}

status scan_within(struct kv_store *store, const struct kv_read *read, struct kv_scan *scan,
                   struct kv_span range)
{
    struct scan_cut cut = scan_cut_to(scan, range);
    status          st = eval_scan(store->evaluator, read, scan);

    if (!st_ok(st))
        cut.bound = SLICE_EMPTY;
    else if (!read->is_closed)
        load_note_scan(store->load, read->txn_id, scan);
    scan_uncut(scan, &cut);
    return st;
}

status local_scan(struct kv_store *store, const struct kv_read *read, struct kv_scan *scan,
                  bool *moved)
{
    struct range_lease lease;

    *moved = LIKELY(!read->as_of) || !closed_scan(store, read, scan);
    if (!*moved || !find_scan_here(store, scan, &lease))
        return STATUS_OK;
    return finish(store, &lease,
                  scan_within(store, read, scan, (struct kv_span){lease.start, lease.end}), moved);
}

/* ---- refresh ---- */

static status refresh_spans(struct evaluator *e, struct refresh *r, const struct kv_span *spans,
                            size_t count)
{
    if (LIKELY(r->limit == 0))
        return eval_refresh(e, r->txn_id, spans, count, r->from, r->to, &r->change);
    return eval_revalidate(e,
                           &(struct kv_read){.ts = r->to, .limit = r->limit, .txn_id = r->txn_id},
                           spans, count, r->from, &r->change);
}

static status refresh_in_range(struct kv_store *store, struct refresh *r,
                               const struct range_lease *lease, bool *moved)
{
    const struct kv_span *all = &r->spans[r->at];
    struct kv_span        part = *all;
    size_t                count = 1;
    slice                 resume = SLICE_EMPTY;
    status                st;

    if (r->resume.size > 0)
        part.start = r->resume;
    if (lease->start.size == 0 && lease->end.size == 0 && r->resume.size == 0) {
        count = r->count - r->at; /* there is only one range */
    } else if (span_ends_before(lease->end, part.end)) {
        part.end = resume = arena_copy(refresh_arena(store->env, r), lease->end);
    }
    st = finish(store, lease, refresh_spans(store->evaluator, r, count > 1 ? all : &part, count),
                moved);
    if (st_ok(st) && !*moved && !r->change.is_changed) {
        r->resume = resume;
        r->at += resume.size == 0 ? count : 0;
    }
    return st;
}

status local_refresh(struct kv_store *store, struct refresh *r, bool *moved)
{
    *moved = false;
    while (!refresh_is_done(r) && !*moved) {
        struct range_lease lease;

        *moved = !find_here(store, r->resume.size > 0 ? r->resume : r->spans[r->at].start, &lease);
        if (!*moved)
            TRY_RETURN(refresh_in_range(store, r, &lease, moved));
        if (*moved)
            r->change.is_changed = false;
    }
    return STATUS_OK;
}

status size_in_range(struct kv_store *store, slice start, slice end, struct arena *a,
                     uint64_t *size, slice *resume, bool *moved)
{
    struct range_lease lease;

    *moved = true;
    *resume = SLICE_EMPTY;
    if (!find_here(store, start, &lease))
        return STATUS_OK;
    if (span_ends_before(lease.end, end))
        end = *resume = arena_copy(a, lease.end);
    return finish(store, &lease, eval_span_size(store->evaluator, start, end, size), moved);
}

/* ---- locks ---- */

static status read_locked(struct kv_store *store, struct kv_lock *l)
{
    if (l->was_seen)
        TRY_RETURN(eval_get_newest_seen(store->evaluator, l->key, l->hash, l->read_ts, &l->newest));
    else
        TRY_RETURN(eval_get_newest(store->evaluator, l->key, l->hash, &l->newest));
    /* The key may have had a row at read_ts, whose deletion has left no trace. */
    if (!l->newest.found && l->read_ts != 0 && eval_is_too_old(store->evaluator, l->read_ts))
        return eval_too_old();
    if (!l->newest.found)
        l->newest.ts = 0;
    return read_keep_value(&l->newest, l->arena);
}

/* After a merge, a part of the lease may still be in its grace period. */
static void lock_span(struct kv_store *store, struct lock_owner *o, struct kv_lock *l)
{
    slice last = l->span->last, start = l->lease.start, end = l->lease.end;

    l->span->end = key_is_below(last, end) ? key_next(l->arena, last) : arena_copy(l->arena, end);
    l->granted =
        (store->collecting == 0 || !tenures_are_collecting(store, start, end)) &&
        lock_table_take_span(eval_locks(store->evaluator), o, l->key, last, start, end, key_group);
}

/* Invariant 5 of kv_locks.h, for a request that does not read. System keys are never staged. */
static status await_decisions(struct kv_store *store, const struct lock_owner *o,
                              const struct kv_lock *l)
{
    struct evaluator *e = store->evaluator;

    if (is_system_lock(l->key))
        return STATUS_OK;
    if (l->span == NULL) {
        TRY_RETURN(eval_await_key(e, l->key));
        return latches_wait_decided_point(&e->latches, o->id, l->key, l->hash);
    }
    TRY_RETURN(eval_await_span(e, l->key, l->span->end));
    return latches_wait_decided_span(&e->latches, o->id, l->key, l->span->end);
}

status lock_in_table(struct kv_store *store, struct lock_owner *o, struct kv_lock *l, bool *moved)
{
    struct lock_result got;
    status             st;

    ASSERT(l->key.size > 0 && l->strength != LOCK_NONE);
    DASSERT(l->hash == key_hash(l->key));
    *moved = true;
    for (;;) {
        if (UNLIKELY(lease_may_conflict(l->key, l->strength)))
            TRY_RETURN(leases_recall(store, l->key, false));
        if (UNLIKELY(!find_here(store, l->key, &l->lease)))
            return STATUS_OK;
        if (LIKELY(store->collecting == 0) || !tenure_is_collecting(store, l->key))
            break;
        TRY_RETURN(env_wait(store->env, &store->tenures_changed, 0));
    }
    load_note_read(store->load, o->id, l->key);
    if (UNLIKELY(l->span != NULL)) {
        lock_span(store, o, l);
        st = l->granted ? await_decisions(store, o, l) : STATUS_OK;
        return finish(store, &l->lease, st, moved);
    }
    st = lock_acquire(eval_locks(store->evaluator), o, l->key, l->hash, l->strength, l->wait,
                      l->timeout_us, &got);
    l->waited |= got.waited;
    l->granted = got.granted;
    if (got.dropped)
        return STATUS_OK;
    /* Invariants 1 and 2 of kv_locks.h. */
    DASSERT(!got.granted || store->options.rpc == NULL ||
            !replicator_holds(store->replicator, &l->lease) ||
            (local_keeps_locks_of(store, l->key) && !tenure_is_collecting(store, l->key)));
    if (UNLIKELY(got.waited) && st_ok(st) && got.granted && lease_may_conflict(l->key, l->strength))
        st = leases_outlast_restarts(store, l->key);
    if (st_ok(st) && got.granted)
        st = l->read ? read_locked(store, l) : await_decisions(store, o, l);
    return finish(store, &l->lease, st, moved);
}

status local_lock(struct kv_store *store, struct lock_owner *o, struct kv_lock *l, bool *moved)
{
    status st = lock_in_table(store, o, l, moved);

    if (LIKELY(l->wait == LOCK_WAIT || l->granted) || *moved || l->span != NULL ||
        !(st_ok(st) || status_code(st) == ST_LOCK_NOT_AVAILABLE) ||
        !remote_owners_have_ended(store, o, l))
        return st;
    st_clear(st);
    return lock_in_table(store, o, l, moved);
}

/* ---- writes ---- */

/* Whether the keys lie in one range, and each latched span in one of its spans. */
static bool lease_covers(struct kv_store *store, const struct range_lease *lease,
                         const struct latch *latch)
{
    struct kv_span in = {lease->start, lease->end};

    if (lease->start.size == 0 && lease->end.size == 0)
        return true;
    for (size_t i = 0; i < latch->point_count; i++) {
        if (!replicator_serves(store->replicator, lease, latch->points[i].key, &in))
            return false;
        if (key_is_below(latch->points[latch->point_count - 1].key, in.end))
            break;
    }
    for (const struct kv_span *s = latch->spans; s < latch->spans + latch->span_count; s++) {
        if (!replicator_serves(store->replicator, lease, s->start, &in) ||
            span_ends_before(in.end, s->end))
            return false;
    }
    return true;
}

/* A lease accepts no proposals during a transfer. The locks follow it, so the writes can too. */
static status finish_write(struct kv_store *store, const struct eval_commit *c, status st,
                           bool *moved)
{
    if (LIKELY(!c->refused))
        return st;
    await_successor(store, &c->lease, TRANSFER_US);
    return finish(store, &c->lease, st, moved);
}

enum { LARGE_COMMIT_KEYS = 8192 };

status commit_in_range(struct kv_store *store, struct eval_commit *c, bool *must_split, bool *moved)
{
    status st;

    *moved = !find_here(store, latch_first_key(&c->latch), &c->lease);
    *must_split = !*moved && c->tables == NULL && !lease_covers(store, &c->lease, &c->latch);
    if (*moved || *must_split)
        return STATUS_OK;
    st = eval_commit(store->evaluator, c);
    load_note_write(store->load, c->txn_id, &c->latch, engine_batch_encoded(c->batch).size);
    st = finish_write(store, c, st, moved);
    /* Wait for the gap survey, so that the first read after a large deletion can skip the
     * tombstones. Small commits never wait for it. */
    if (st_ok(st) && (c->tables != NULL || c->latch.point_count >= LARGE_COMMIT_KEYS))
        engine_await_survey(store->options.engine);
    return st;
}

status local_commit(struct kv_store *store, struct local_commit *l, bool *moved)
{
    struct kv_commit  *c = l->commit;
    struct eval_commit e = {.latch = c->latch,
                            .txn_id = l->txn_id,
                            .ts = c->ts,
                            .read_ts = c->read_ts,
                            .validate = l->validate,
                            .validate_arg = l->validate_arg,
                            .confirm = l->confirm,
                            .encode = c->encode,
                            .encode_arg = c->encode_arg,
                            .tables = c->tables,
                            .decision = l->decision,
                            .batch = c->batch};
    status             st = commit_in_range(store, &e, &l->must_split, moved);

    if (*moved || l->must_split)
        return st;
    ASSERT(!st_ok(st) || (e.ts != 0 && e.ts >= c->ts));
    c->ts = e.ts;
    c->pushed = e.pushed;
    c->refreshed = e.refreshed;
    return st;
}

struct replacement {
    slice key, value;
};

static status encode_replacement(void *arg, hlc_ts ts, struct engine_batch *out)
{
    const struct replacement *r = arg;

    return engine_batch_put(out, r->key, ts, r->value);
}

/* Commit under the lock's own lease: under a later one the key may have another version. */
status local_replace(struct kv_store *store, const struct kv_lock *l, slice value, hlc_ts *ts)
{
    struct replacement  r = {l->key, value};
    struct latch_point  point = {.key = l->key, .hash = l->hash};
    struct engine_batch batch;
    struct eval_commit  c = {.lease = l->lease,
                             .latch = {.points = &point, .point_count = 1},
                             .check_versions = true,
                             .encode = encode_replacement,
                             .encode_arg = &r,
                             .batch = &batch};
    status              st;

    if (l->newest.ts != *ts)
        return status_new(ST_SERIALIZATION, "the key has changed");
    engine_batch_init(&batch, env_heap(store->env));
    st = eval_commit(store->evaluator, &c);
    engine_batch_deinit(&batch);
    if (st_ok(st))
        *ts = c.ts;
    return st;
}

status local_open_runs(struct kv_store *store, struct engine_runs **out)
{
    return engine_runs_open(store->options.engine, out);
}

status local_prepare(struct kv_store *store, struct local_prepare *p, bool *moved)
{
    struct engine_batch batch;
    struct eval_commit  c = {.txn_id = p->txn_id, .ts = p->ts, .batch = &batch};
    status              st;

    *moved = !find_here(store, latch_first_key(p->latch), &c.lease);
    c.lease.has_others = false; /* a durable latch lies in one span */
    p->must_split = !*moved && !lease_covers(store, &c.lease, p->latch);
    if (*moved || p->must_split)
        return STATUS_OK;
    load_note_write(store->load, p->txn_id, p->latch, p->batch.size);
    load_note_other_write(store->load, p->txn_id, p->anchor);
    engine_batch_init(&batch, env_heap(store->env));
    st = eval_prepare(store->evaluator, &c, p->anchor, p->batch, p->extra_us);
    engine_batch_deinit(&batch);
    ASSERT(!st_ok(st) || c.ts >= p->ts);
    p->ts = c.ts;
    return finish_write(store, &c, st, moved);
}

/* Set *moved if the error means that the lease has ended, so that the caller retries at the next
 * leaseholder. */
static status finish_record(status st, bool *moved)
{
    *moved = status_code(st) == ST_SERIALIZATION || status_code(st) == ST_OUTCOME_UNKNOWN;
    if (!*moved)
        return st;
    st_clear(st);
    return STATUS_OK;
}

status local_resolve(struct kv_store *store, slice key, uint64_t txn_id, hlc_ts ts, bool *moved)
{
    struct range_lease lease;
    status             st;

    *moved = !find_here(store, key, &lease);
    if (*moved)
        return STATUS_OK;
    st = finish_record(eval_resolve(store->evaluator, &lease, key, txn_id, ts), moved);
    /* Only the leaseholder can report that there is nothing to resolve. */
    *moved |= st_ok(st) && !replicator_holds(store->replicator, &lease);
    return st;
}

/* The first key of a prepared part in the span, in `a`; empty: there is none. */
static slice find_prepared(const struct evaluator *e, uint64_t txn_id, struct kv_span span,
                           struct arena *a)
{
    for (const struct durable_latch *p = umap_get(&e->durable.by_txn, txn_id); p != NULL;
         p = p->next)
        if (p->kind == DURABLE_PREPARED && key_is_within(p->key, span.start, span.end))
            return arena_copy(a, p->key);
    return SLICE_EMPTY;
}

status resolve_in_span(struct kv_store *store, struct kv_span span, uint64_t txn_id, hlc_ts ts,
                       struct arena *a, slice *resume, bool *moved)
{
    struct range_lease lease;
    slice              key;

    *moved = !find_here(store, span.start, &lease);
    if (*moved)
        return STATUS_OK;
    if (span_ends_before(lease.end, span.end))
        span.end = *resume = arena_copy(a, lease.end);
    TRY_RETURN(eval_await_span(store->evaluator, span.start, span.end));
    while (!*moved && (key = find_prepared(store->evaluator, txn_id, span, a)).size > 0)
        TRY_RETURN(local_resolve(store, key, txn_id, ts, moved));
    *moved |= !replicator_holds(store->replicator, &lease);
    return STATUS_OK;
}

status local_decide(struct kv_store *store, slice anchor, uint64_t txn_id, bool *committed,
                    hlc_ts *ts, bool *moved)
{
    struct range_lease lease;
    status             st;

    *moved = !find_here(store, anchor, &lease);
    if (*moved)
        return STATUS_OK;
    st = finish_record(eval_decide(store->evaluator, &lease, anchor, txn_id, committed, ts), moved);
    *moved |= st_ok(st) && !replicator_holds(store->replicator, &lease);
    return st;
}

void local_forget_decision(struct kv_store *store, slice anchor, uint64_t txn_id, bool *moved)
{
    struct range_lease lease;

    *moved = !find_here(store, anchor, &lease);
    if (!*moved)
        eval_forget_decision(store->evaluator, anchor, txn_id);
}

status local_outcome(struct kv_store *store, slice key, uint64_t txn_id, struct commit_outcome *out,
                     bool *moved)
{
    struct range_lease lease;
    bool               has_part = false;
    status             st;

    *moved = true;
    if (!find_here(store, key, &lease))
        return STATUS_OK;
    st = stage_outcome(store->evaluator, txn_id, key, &has_part);
    if (st_ok(st))
        st = replicator_outcome(store->replicator, &lease, txn_id, out);
    out->committed |= has_part;
    return finish(store, &lease, st, moved);
}

static struct latch *undecided_latch(const struct evaluator *e, uint64_t txn_id)
{
    LIST_FOR_EACH (it, &e->latches.held) {
        struct latch *l = CONTAINER_OF(it, struct latch, link);

        if (l->txn_id == txn_id && l->state == LATCH_UNDECIDED)
            return l;
    }
    return NULL;
}

static status await_decision(struct evaluator *e, struct kv_span span, uint64_t txn_id,
                             bool *has_part)
{
    struct latch *latch;

    TRY_RETURN(eval_await_span(e, span.start, span.end));
    while ((latch = undecided_latch(e, txn_id)) != NULL)
        TRY_RETURN(latches_await(&e->latches, latch));
    for (const struct durable_latch *p = umap_get(&e->durable.by_txn, txn_id); p != NULL;
         p = p->next)
        *has_part |= p->state == PART_COMMITTED;
    return STATUS_OK;
}

status outcome_in_span(struct kv_store *store, struct kv_span span, uint64_t txn_id,
                       struct arena *a, struct commit_outcome *out, slice *resume, bool *moved)
{
    struct range_lease lease;
    bool               has_part = false;
    status             st;

    *moved = !find_here(store, span.start, &lease);
    if (*moved)
        return STATUS_OK;
    if (span_ends_before(lease.end, span.end))
        span.end = *resume = arena_copy(a, lease.end);
    st = await_decision(store->evaluator, span, txn_id, &has_part);
    if (st_ok(st))
        st = replicator_outcome(store->replicator, &lease, txn_id, out);
    out->committed |= has_part;
    return finish(store, &lease, st, moved);
}

status local_increment(struct kv_store *store, struct kv_increment *i, bool *moved)
{
    struct range_lease lease;
    status             st;

    *moved = !find_here(store, i->key, &lease);
    if (*moved)
        return STATUS_OK;
    st = eval_increment(store->evaluator, &lease, i);
    /* Nothing else can conflict: the lease has moved, and the value will never be stored. */
    *moved = status_code(st) == ST_SERIALIZATION;
    if (!*moved)
        return st;
    st_clear(st);
    return STATUS_OK;
}

status local_counter_get(struct kv_store *store, slice key, int64_t *value, bool *found,
                         bool *moved)
{
    struct range_lease lease;

    *moved = true;
    if (!find_here(store, key, &lease))
        return STATUS_OK;
    return finish(store, &lease, eval_counter_get(store->evaluator, key, value, found), moved);
}

status local_span_cuts(struct kv_store *store, struct kv_span span, size_t parts, struct arena *a,
                       struct cuts *out)
{
    status st = engine_span_cuts(store->options.engine, span.start, span.end, parts, a, out);

    if (status_code(st) != ST_CORRUPT)
        return st;
    st_clear(st); /* the scan needs no cuts, and can use another replica */
    return STATUS_OK;
}
