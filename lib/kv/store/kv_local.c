/* What this store answers, to its own transactions and to those of other nodes.
 *
 * The order is always the same: find the lease, do the work, check that the lease is still held.
 * Results are dropped if it has ended. A read that was recorded, or a lock that was taken in vain,
 * does no harm. */
#include "base/assert.h"
#include "kv/blanket.h"
#include "kv/borrowed_value.h"
#include "kv/store/eval_internal.h"
#include "kv/hash.h"
#include "range/keys.h"
#include "kv/kv_locks.h"
#include "kv/load.h"
#include "kv/store/stage.h"

enum {
    SUCCESSOR_US = 2 * 1000 * 1000, /* a lease that is given up: support_us and an election */
    TRANSFER_US = 500 * 1000,
    SUCCESSOR_LOOK_US = 2 * 1000,
};

void kv_set_load(struct kv *kv, struct load *l)
{
    kv->load = l;
}

static bool find_here(struct kv *kv, slice key, struct range_lease *lease)
{
    uint64_t leader;

    return replicator_find(kv->replicator, key, lease, &leader) == RANGE_HERE;
}

static void await_successor(struct kv *kv, const struct range_lease *lease, uint64_t timeout_us)
{
    uint64_t until_us = env_deadline(kv->env, timeout_us);

    while (replicator_holds(kv->replicator, lease) && env_mono_us(kv->env) < until_us) {
        status st = env_sleep_us(kv->env, SUCCESSOR_LOOK_US);

        if (!st_ok(st)) {
            st_clear(st);
            return;
        }
    }
}

/* The end of the work: its result counts if the lease is held. */
static status MAY_YIELD finish(struct kv *kv, const struct range_lease *lease, status st,
                               bool *moved)
{
    if (UNLIKELY(status_code(st) == ST_CORRUPT) && kv->options.damaged != NULL &&
        kv->options.damaged(kv->options.damaged_ctx, lease->range_id))
        await_successor(kv, lease, SUCCESSOR_US);
    *moved = !replicator_holds(kv->replicator, lease);
    if (LIKELY(!*moved))
        return st;
    st_clear(st);
    return STATUS_OK;
}

static status copy_value(struct engine_value *v, struct arena *a)
{
    return a != NULL && v->found && !v->tombstone ? borrowed_value_keep(a, &v->value) : STATUS_OK;
}

status local_get(struct kv *kv, const struct kv_read *read, slice key, uint64_t hash,
                 struct arena *a, struct engine_value *out, bool *moved)
{
    struct range_lease lease;
    status             st;

    *moved = true;
    if (UNLIKELY(!find_here(kv, key, &lease)))
        return STATUS_OK;
    load_note_read(kv->load, read->txn_id, key);
    st = finish(kv, &lease, eval_get(kv->evaluator, read, key, hash, out), moved);
    return st_ok(st) && !*moved ? copy_value(out, a) : st;
}

/* ---- spans ---- */

/* Its predecessor, but for keys that end in a long run of 0xff. */
slice key_below(struct arena *a, slice end)
{
    enum { TAIL = 32 };
    char *key;

    if (end.size == 0)
        return SLICE_LIT("\xff");
    if (end.data[end.size - 1] == 0)
        return slice_make(end.data, end.size - 1);
    key = arena_alloc(a, end.size + TAIL);
    memcpy(key, end.data, end.size);
    key[end.size - 1]--;
    memset(key + end.size, 0xff, TAIL);
    return slice_make(key, end.size + TAIL);
}

/* The range that has the keys right below `end`. */
static bool find_here_below(struct kv *kv, slice end, struct arena *a, struct range_lease *lease)
{
    slice key = key_below(a, end);

    while (find_here(kv, key, lease)) {
        if (lease->end.size == 0 || (end.size > 0 && slice_cmp(lease->end, end) >= 0))
            return true;
        key = arena_copy(a, lease->end); /* a range of few keys lies between */
    }
    return false;
}

static status scan_piece(struct kv *kv, const struct kv_read *read, struct kv_scan *scan,
                         const struct range_lease *lease, bool *moved)
{
    slice  start = scan->start, end = scan->end, bound = SLICE_EMPTY;
    bool   cut = false;
    status st;

    if (scan->reverse && slice_cmp(lease->start, start) > 0) {
        scan->start = bound = arena_copy(scan->arena, lease->start);
        cut = true;
    } else if (!scan->reverse && span_ends_before(lease->end, end)) {
        scan->end = bound = arena_copy(scan->arena, lease->end);
        cut = true;
    }
    st = finish(kv, lease, eval_scan(kv->evaluator, read, scan), moved);
    if (st_ok(st) && !*moved)
        load_note_scan(kv->load, read->txn_id, scan);
    scan->start = start;
    scan->end = end;
    if (cut && st_ok(st) && scan->ended == KV_SCAN_DONE) {
        scan->ended = KV_SCAN_LIMIT;
        scan->resume = bound;
    }
    return st;
}

status local_scan(struct kv *kv, const struct kv_read *read, struct kv_scan *scan, bool *moved)
{
    struct range_lease lease;

    *moved = true;
    if (scan->reverse ? !find_here_below(kv, scan->end, scan->arena, &lease)
                      : !find_here(kv, scan->start, &lease))
        return STATUS_OK;
    return scan_piece(kv, read, scan, &lease, moved);
}

/* ---- refresh ---- */

static status refresh_piece(struct kv *kv, struct refresh *r, const struct range_lease *lease,
                            bool *moved)
{
    const struct kv_span *all = &r->spans[r->at];
    struct kv_span        piece = *all;
    size_t                count = 1;
    slice                 resume = SLICE_EMPTY;
    status                st;

    if (r->resume.size > 0)
        piece.start = r->resume;
    if (lease->start.size == 0 && lease->end.size == 0 && r->resume.size == 0) {
        count = r->count - r->at; /* the one range there is */
    } else if (span_ends_before(lease->end, piece.end)) {
        piece.end = resume = arena_copy(refresh_arena(kv, r), lease->end);
    }
    st = finish(kv, lease,
                eval_refresh(kv->evaluator, r->txn_id, count > 1 ? all : &piece, count, r->from,
                             r->to, &r->changed),
                moved);
    if (st_ok(st) && !*moved && !r->changed) {
        r->resume = resume;
        r->at += resume.size == 0 ? count : 0;
    }
    return st;
}

status local_refresh(struct kv *kv, struct refresh *r, bool *moved)
{
    *moved = false;
    while (!refresh_is_done(r) && !*moved) {
        struct range_lease lease;

        *moved = !find_here(kv, r->resume.size > 0 ? r->resume : r->spans[r->at].start, &lease);
        if (!*moved)
            TRY_RETURN(refresh_piece(kv, r, &lease, moved));
        if (*moved)
            r->changed = false;
    }
    return STATUS_OK;
}

status local_span_size(struct kv *kv, slice start, slice end, struct arena *a, uint64_t *size,
                       slice *resume, bool *moved)
{
    struct range_lease lease;

    *moved = true;
    *resume = SLICE_EMPTY;
    if (!find_here(kv, start, &lease))
        return STATUS_OK;
    if (span_ends_before(lease.end, end))
        end = *resume = arena_copy(a, lease.end);
    return finish(kv, &lease, eval_span_size(kv->evaluator, start, end, size), moved);
}

/* ---- locks ---- */

static status read_locked(struct kv *kv, struct kv_lock *l)
{
    if (l->was_seen)
        TRY_RETURN(eval_get_newest_seen(kv->evaluator, l->key, l->hash, l->read_ts, &l->newest));
    else
        TRY_RETURN(eval_get_newest(kv->evaluator, l->key, l->hash, &l->newest));
    /* The key may have had a row at read_ts, whose deletion has left no trace. */
    if (!l->newest.found && l->read_ts != 0 && eval_is_too_old(kv->evaluator, l->read_ts))
        return eval_too_old();
    if (!l->newest.found)
        l->newest.ts = 0;
    return copy_value(&l->newest, l->arena);
}

status local_lock(struct kv *kv, struct lock_owner *o, struct kv_lock *l, bool *moved)
{
    struct lock_result got;
    status             st;

    *moved = true;
    for (;;) {
        if (UNLIKELY(blanket_may_conflict(l->key, l->strength)))
            TRY_RETURN(blankets_recall(kv, l->key, l->hash, false));
        if (UNLIKELY(!find_here(kv, l->key, &l->lease)))
            return STATUS_OK;
        if (LIKELY(kv->collecting == 0) || !tenure_is_collecting(kv, l->key))
            break;
        TRY_RETURN(env_wait(kv->env, &kv->tenures_changed, 0));
    }
    load_note_read(kv->load, o->id, l->key);
    st = lock_acquire(eval_locks(kv->evaluator), o, l->key, l->hash, l->strength, l->wait,
                      l->timeout_us, &got);
    l->waited |= got.waited;
    l->granted = got.granted;
    if (got.dropped)
        return STATUS_OK;
    if (st_ok(st) && got.granted && l->read)
        st = read_locked(kv, l);
    return finish(kv, &l->lease, st, moved);
}

bool lease_has(const struct range_lease *lease, slice key)
{
    return slice_cmp(key, lease->start) >= 0 &&
           (lease->end.size == 0 || slice_cmp(key, lease->end) < 0);
}

bool local_locks_hold(struct kv *kv, const struct lock_owner *o)
{
    struct range_lease lease = {0};
    struct lock_walk   walk = {.owner = o};
    bool               known = false;
    slice              key;

    if (o->lost)
        return false;
    while (lock_walk_next(&walk, &key)) {
        if (known && lease_has(&lease, key))
            continue;
        if (!find_here(kv, key, &lease))
            return false;
        known = true;
        if (lease.start.size == 0 && lease.end.size == 0)
            return true;
    }
    return true;
}

/* ---- writes ---- */

static bool lease_covers(const struct range_lease *lease, const struct latch *latch)
{
    if (lease->start.size == 0 && lease->end.size == 0)
        return true;
    if (latch->point_count > 0 && !(lease_has(lease, latch->points[0].key) &&
                                    lease_has(lease, latch->points[latch->point_count - 1].key)))
        return false;
    for (size_t i = 0; i < latch->span_count; i++) {
        const struct kv_span *s = &latch->spans[i];

        if (!lease_has(lease, s->start) || span_ends_before(lease->end, s->end))
            return false;
    }
    return true;
}

/* A lease takes no proposals while it is handed over. The locks follow it, so the writes can. */
static status finish_write(struct kv *kv, const struct eval_commit *c, status st, bool *moved)
{
    if (LIKELY(!c->refused))
        return st;
    await_successor(kv, &c->lease, TRANSFER_US);
    return finish(kv, &c->lease, st, moved);
}

status local_commit(struct kv *kv, struct local_commit *c, bool *moved)
{
    struct range_lease *lease = &c->commit.lease;

    *moved = !find_here(kv, latch_first_key(&c->commit.latch), lease);
    if (*moved)
        return STATUS_OK;
    c->in_pieces = c->commit.tables == NULL && !lease_covers(lease, &c->commit.latch);
    if (c->in_pieces)
        return STATUS_OK;
    status st = eval_commit(kv->evaluator, &c->commit);

    load_note_write(kv->load, c->commit.txn_id, &c->commit.latch,
                    engine_batch_encoded(c->commit.batch).size);
    return finish_write(kv, &c->commit, st, moved);
}

status local_prepare(struct kv *kv, struct local_prepare *p, bool *moved)
{
    struct engine_batch batch;
    struct eval_commit  c = {.txn_id = p->txn_id, .ts = p->ts, .batch = &batch};
    status              st;

    *moved = !find_here(kv, latch_first_key(p->latch), &c.lease);
    p->in_pieces = !*moved && !lease_covers(&c.lease, p->latch);
    if (*moved || p->in_pieces)
        return STATUS_OK;
    load_note_write(kv->load, p->txn_id, p->latch, p->batch.size);
    load_note_partner(kv->load, p->txn_id, p->anchor);
    engine_batch_init(&batch, env_heap(kv->env));
    st = eval_prepare(kv->evaluator, &c, p->anchor, p->batch);
    engine_batch_deinit(&batch);
    p->ts = c.ts;
    return finish_write(kv, &c, st, moved);
}

/* Whether the error says that the lease has gone: the next holder must be asked. */
static status finish_record(status st, bool *moved)
{
    *moved = status_code(st) == ST_SERIALIZATION || status_code(st) == ST_OUTCOME_UNKNOWN;
    if (!*moved)
        return st;
    st_clear(st);
    return STATUS_OK;
}

status local_resolve(struct kv *kv, slice key, uint64_t txn_id, hlc_ts ts, bool *moved)
{
    struct range_lease lease;
    status             st;

    *moved = !find_here(kv, key, &lease);
    if (*moved)
        return STATUS_OK;
    st = finish_record(eval_resolve(kv->evaluator, &lease, key, txn_id, ts), moved);
    /* only the leaseholder can say that there is nothing to resolve */
    *moved |= st_ok(st) && !replicator_holds(kv->replicator, &lease);
    return st;
}

status local_decide(struct kv *kv, slice anchor, uint64_t txn_id, bool *committed, hlc_ts *ts,
                    bool *moved)
{
    struct range_lease lease;
    status             st;

    *moved = !find_here(kv, anchor, &lease);
    if (*moved)
        return STATUS_OK;
    st = finish_record(eval_decide(kv->evaluator, &lease, anchor, txn_id, committed, ts), moved);
    *moved |= st_ok(st) && !replicator_holds(kv->replicator, &lease);
    return st;
}

void local_forget_decision(struct kv *kv, slice anchor, uint64_t txn_id, bool *moved)
{
    struct range_lease lease;

    *moved = !find_here(kv, anchor, &lease);
    if (!*moved)
        eval_forget_decision(kv->evaluator, anchor, txn_id);
}

status local_outcome(struct kv *kv, slice key, uint64_t txn_id, struct commit_outcome *out,
                     bool *moved)
{
    struct range_lease lease;
    bool               has_part = false;
    status             st;

    *moved = true;
    if (!find_here(kv, key, &lease))
        return STATUS_OK;
    st = stage_outcome(kv->evaluator, txn_id, key, &has_part);
    if (st_ok(st))
        st = replicator_outcome(kv->replicator, &lease, txn_id, out);
    out->committed |= has_part;
    return finish(kv, &lease, st, moved);
}

status local_increment(struct kv *kv, struct kv_increment *i, bool *moved)
{
    struct range_lease lease;
    status             st;

    *moved = !find_here(kv, i->key, &lease);
    if (*moved)
        return STATUS_OK;
    st = eval_increment(kv->evaluator, &lease, i);
    /* Nothing else can conflict: the lease has moved, and the number will never be stored. */
    *moved = status_code(st) == ST_SERIALIZATION;
    if (!*moved)
        return st;
    st_clear(st);
    return STATUS_OK;
}

status local_counter_get(struct kv *kv, slice key, int64_t *value, bool *found, bool *moved)
{
    struct range_lease lease;

    *moved = true;
    if (!find_here(kv, key, &lease))
        return STATUS_OK;
    return finish(kv, &lease, eval_counter_get(kv->evaluator, key, value, found), moved);
}
