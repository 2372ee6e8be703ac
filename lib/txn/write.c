#include "base/assert.h"
#include "env/worker.h"
#include "kv/fast_path.h"
#include "kv/util/hash.h"
#include "txn/speculate_internal.h"

status txn_ask_lock(struct txn *t, const struct txn_lock_request *q, struct kv_lock *out)
{
    status st;

    *out = (struct kv_lock){.key = q->key,
                            .hash = q->hash,
                            .strength = q->strength,
                            .wait = q->wait,
                            .timeout_us = t->lock_timeout_us,
                            .read = q->read,
                            .arena = q->arena,
                            .note = q->note,
                            .read_ts = t->read_ts,
                            .was_seen = q->was_seen && t->read_ts != 0,
                            .only_here = q->only_here,
                            .asks_deletions = q->asks_deletions};
    if (UNLIKELY(t->lock_timeout_us == TXN_NO_WAIT_US) && q->wait == LOCK_WAIT) {
        out->wait = LOCK_NOWAIT;
        out->timeout_us = 0;
    }
    t->asked_stage = t->kv.owner.stage;
    if (on_worker() && q->may_advance)
        st = kv_lock_and_refresh(t->system->kv, &t->kv, out, t->reads.spans, t->reads.count,
                                 &t->refreshed_ts);
    else
        st = kv_lock(t->system->kv, &t->kv, out);
    t->system->stats.lock_waits += out->waited;
    if (UNLIKELY(out->waited))
        authors_note_wait(t, q->key);
    if (st_ok(st) && out->granted && q->read && out->newest.found && !q->keeps_floor)
        t->floor_ts = MAX(t->floor_ts, out->newest.ts + 1);
    return txn_fail(t, st);
}

/* A request that needs the value but does not record its read wants the current value, so it
 * bypasses the cache. */
static status take_fetched_lock(struct txn *t, const struct txn_lock_request *q,
                                struct kv_lock *out, bool *is_known)
{
    *is_known = false;
    if (!q->note && (!q->read || q->arena != NULL))
        return STATUS_OK;
    *out = (struct kv_lock){.key = q->key, .hash = q->hash, .strength = q->strength};
    TRY_RETURN(prefetch_lock(t, q, out, is_known));
    if (out->granted && out->newest.found && !q->keeps_floor)
        t->floor_ts = MAX(t->floor_ts, out->newest.ts + 1);
    return STATUS_OK;
}

status txn_take_lock(struct txn *t, const struct txn_lock_request *q, struct kv_lock *out)
{
    uint64_t round_trips;
    bool     is_known;

    if (UNLIKELY(t->batches != NULL)) {
        TRY_RETURN(take_fetched_lock(t, q, out, &is_known));
        if (is_known)
            return STATUS_OK;
        if (speculates(t))
            return speculate_lock(t, q, out);
        TRY_RETURN(txn_flush_locks(t));
    }
    round_trips = t->kv.round_trips;
    TRY_RETURN(txn_ask_lock(t, q, out));
    /* A worker caches its locks too: it would otherwise need a cross-thread call for each
     * repeat. */
    if ((UNLIKELY(t->kv.round_trips != round_trips) || on_worker()) && t->can_batch &&
        out->granted && q->note)
        prefetch_keep_lock(t, out);
    return STATUS_OK;
}

status txn_note_locked(struct txn *t, const struct kv_lock *l)
{
    TRY_RETURN(txn_fail(t, kv_note_read(t->system->kv, &t->kv, l, t->read_ts)));
    txn_note_point(t, &t->reads, l->key);
    return STATUS_OK;
}

status txn_lock_read(struct txn *t, slice key, enum lock_strength strength, enum lock_wait wait,
                     struct arena *a, struct txn_stored *out)
{
    struct txn_lock_request q = {.key = key,
                                 .hash = key_hash(key),
                                 .strength = strength,
                                 .wait = wait,
                                 .read = a != NULL,
                                 .arena = a};
    struct kv_lock          l;

    *out = (struct txn_stored){0};
    TRY_RETURN(txn_enter(t));
    TRY_RETURN(txn_take_lock(t, &q, &l));
    out->skipped = !l.granted;
    if (out->skipped || a == NULL)
        return STATUS_OK;
    out->found = txn_lock_found(&l);
    out->ts = l.newest.ts;
    out->value = out->found ? l.newest.value : SLICE_EMPTY;
    return STATUS_OK;
}

status txn_lock(struct txn *t, slice key, enum lock_strength strength, enum lock_wait wait,
                bool *skipped)
{
    struct txn_stored stored;

    ASSERT(skipped != NULL || wait != LOCK_SKIP);
    TRY_RETURN(txn_lock_read(t, key, strength, wait, NULL, &stored));
    if (skipped != NULL)
        *skipped = stored.skipped;
    return STATUS_OK;
}

/* Only responses with a recorded read are cached. */
status txn_lock_mutex(struct txn *t, slice key, enum lock_wait wait, bool *skipped)
{
    struct txn_lock_request q = {
        .key = key, .hash = key_hash(key), .strength = LOCK_UPDATE, .wait = wait};
    struct kv_lock l = {.granted = true};

    q.read = q.note = txn_has_remote_requests(t);
    TRY_RETURN(txn_enter(t));
    if (!txn_is_private(t, key))
        TRY_RETURN(txn_take_lock(t, &q, &l));
    *skipped = !l.granted;
    return STATUS_OK;
}

/* SNAPSHOT: first committer wins, so a version newer than the snapshot is a conflict. If nothing
 * was read at the snapshot yet, the transaction takes a later snapshot instead. */
status txn_check_first_committer(struct txn *t, const struct kv_lock *l)
{
    if (t->isolation != TXN_SNAPSHOT || t->read_ts == 0 || l->newest.ts <= t->read_ts)
        return STATUS_OK;
    return t->snapshot_used ? txn_lose_to_write(t, l->key, l->newest.ts, !txn_lock_found(l))
                            : txn_advance(t, 0);
}

static enum lock_strength node_lock(const struct txn *t, const struct keymap_node *n)
{
    /* A rollback to a savepoint invalidates the cached lock state. */
    if (n->value2 >> NODE_STAGE_SHIFT < t->undone_stage)
        return LOCK_NONE;
    return (enum lock_strength)(n->value2 & NODE_LOCK_MASK);
}

void txn_node_note(const struct txn *t, struct keymap_node *n, enum lock_strength strength,
                   bool any_version)
{
    n->value2 = (uint64_t)t->kv.owner.stage << NODE_STAGE_SHIFT | strength;
    if (!any_version)
        n->value2 |= NODE_NEVER_WRITTEN;
}

bool txn_holds(const struct txn *t, slice key, enum lock_strength strength)
{
    const struct keymap_node *n = keymap_find(&t->buffer.map, key);

    return n != NULL && node_lock(t, n) >= strength;
}

/* What a write does about a lock that would cost a round trip. */
enum lock_timing { ASK_NOW, MAY_DEFER, MAY_OMIT };

/* The key of a write. */
struct place {
    struct txn_lock_request request;
    struct keymap_node     *node;
    enum { WAS_LOCKED, IS_READ, IS_DEFERRED, IS_OMITTED } state;
    struct kv_lock   lock;     /* IS_READ */
    struct deferred *deferred; /* IS_DEFERRED */
};

/* Locks keep their order: after a deferred lock, those of the local store are deferred too. */
static status lock_if_local(struct txn *t, struct place *p, enum lock_timing timing, bool *is_local)
{
    struct txn_lock_request *q = &p->request;

    q->hash = key_hash(q->key);
    q->only_here = timing != ASK_NOW && t->defer_depth > 0 && t->can_batch &&
                   (t->batches == NULL || !prefetch_has_lock(t, q->key, q->strength));
    *is_local = !q->only_here || !(txn_has_deferred(t) || (timing == MAY_OMIT && speculates(t)));
    if (!*is_local)
        return STATUS_OK;
    TRY_RETURN(txn_take_lock(t, q, &p->lock));
    *is_local = !p->lock.is_elsewhere;
    return STATUS_OK;
}

/* Find the buffer node for a write, and lock its key as p->request specifies. */
static status lock_node(struct txn *t, struct place *p, enum lock_timing timing)
{
    struct txn_lock_request *q = &p->request;
    bool                     is_local;

    TRY_RETURN(txn_spill_if_needed(t));
    if (txn_has_deferred(t))
        TRY_RETURN(defer_flush_if_full(t));
    p->node = keymap_add(&t->buffer.map, q->key);
    p->state = WAS_LOCKED;
    if (UNLIKELY(p->node->value2 & NODE_MAY_EXIST))
        TRY_RETURN(txn_flush_locks(t)); /* that insert's error must show the value it wrote */
    if (node_lock(t, p->node) >= q->strength)
        return STATUS_OK;
    if (txn_is_private(t, q->key)) {
        txn_node_note(t, p->node, LOCK_UPDATE, false);
        return STATUS_OK;
    }
    TRY_RETURN(lock_if_local(t, p, timing, &is_local));
    p->state = is_local ? IS_READ : timing == MAY_OMIT ? IS_OMITTED : IS_DEFERRED;
    if (p->state != IS_OMITTED)
        txn_node_note(t, p->node, q->strength, !is_local || p->lock.newest.found);
    if (p->state == IS_DEFERRED)
        p->deferred = defer_lock(t, p->node, q->strength);
    return STATUS_OK;
}

static status add_revision(struct txn *t, struct keymap_node *n, bool tombstone, slice value)
{
    uint32_t keep_seq = t->savepoint != NULL ? t->savepoint->seq : 0;

    if (!list_empty(&t->cursors))
        keep_seq = UINT32_MAX;
    buffer_write(&t->buffer, n, t->seq, keep_seq, tombstone, value);
    t->usage.written_bytes += keymap_key(n).size + value.size;
    if (UNLIKELY(t->on_put != NULL) && !tombstone)
        t->on_put(t->on_put_ctx, keymap_key(n), keymap_key(n).size + value.size);
    authors_note_write(t, keymap_key(n));
    t->usage.writes++;
    t->wrote_in_step = true;
    return txn_charge(t);
}

static status write(struct txn *t, struct keymap_node *n, bool tombstone, slice value)
{
    ASSERT(node_lock(t, n) >= LOCK_NO_KEY_UPDATE);
    return add_revision(t, n, tombstone, value);
}

status txn_write_covered(struct txn *t, slice key, slice value)
{
    TRY_RETURN(txn_check_write(t, key, value));
    TRY_RETURN(txn_spill_if_needed(t));
    return add_revision(t, keymap_add(&t->buffer.map, key), value.size == 0, value);
}

static void place_init(struct place *p, slice key, enum lock_strength strength)
{
    p->request = (struct txn_lock_request){.key = key, .strength = strength, .read = true};
}

static status write_blindly(struct txn *t, slice key, bool tombstone, slice value,
                            enum lock_timing timing)
{
    struct place p;
    bool         is_first;

    place_init(&p, key, tombstone ? LOCK_UPDATE : LOCK_NO_KEY_UPDATE);
    TRY_RETURN(txn_check_write(t, key, value));
    TRY_RETURN(lock_node(t, &p, timing));
    is_first = p.node->value.ptr == NULL;
    if (p.state == IS_READ && is_first)
        TRY_RETURN(txn_check_first_committer(t, &p.lock));
    if (p.state == IS_DEFERRED)
        p.deferred->is_first_write = is_first;
    if (p.state != IS_OMITTED)
        return write(t, p.node, tombstone, value);
    if (is_first && !tombstone) /* at most a tombstone is below, which is collected anyway */
        p.node->value2 |= NODE_NEVER_WRITTEN;
    return add_revision(t, p.node, tombstone, value);
}

status txn_put(struct txn *t, slice key, slice value)
{
    return write_blindly(t, key, false, value, MAY_DEFER);
}

status txn_delete(struct txn *t, slice key)
{
    return write_blindly(t, key, true, SLICE_EMPTY, MAY_DEFER);
}

status txn_put_entry(struct txn *t, slice key, slice value)
{
    return write_blindly(t, key, false, value, MAY_OMIT);
}

status txn_overwrite(struct txn *t, slice key, slice value)
{
    struct place p;

    place_init(&p, key, LOCK_NO_KEY_UPDATE);
    TRY_RETURN(txn_check_write(t, key, value));
    TRY_RETURN(lock_node(t, &p, ASK_NOW));
    return write(t, p.node, value.size == 0, value);
}

/* The key was deleted after the snapshot. A write to it would hide one key of the old row from the
 * transaction's later reads, but not the row's other keys, so a table and its indexes would
 * disagree. */
static status pass_deletion(struct txn *t, const struct kv_lock *l)
{
    if (t->isolation == TXN_READ_COMMITTED)
        return STATUS_OK; /* the statements that see the write have later snapshots */
    if (t->isolation == TXN_SNAPSHOT && t->snapshot_used)
        return txn_require_unseen(t, l);
    return txn_advance(t, l->noted_ts >= l->newest.ts ? l->noted_ts : 0);
}

/* The caller now knows whether the key has a value, so this counts as a read. If there is none and
 * the insert follows, the write itself protects it, because the lock excludes other writers.
 * Otherwise the result must stay true up to the commit timestamp, so record the read.
 */
status txn_note_insert_read(struct txn *t, const struct kv_lock *l)
{
    bool found = txn_lock_found(l);

    TRY_RETURN(txn_ensure_read_ts(t, l->noted_ts));
    if (found && l->newest.ts > t->read_ts && t->isolation == TXN_SERIALIZABLE)
        TRY_RETURN(txn_advance(t, l->noted_ts));
    if (UNLIKELY(!found && l->newest.ts > t->read_ts))
        TRY_RETURN(pass_deletion(t, l));
    if (!found && !savepoint_shows_undone(t->savepoint))
        return STATUS_OK;
    if (l->newest.ts <= t->read_ts)
        return txn_note_locked(t, l);
    return txn_fail(t, kv_note_read(t->system->kv, &t->kv, l, t->read_ts));
}

static void give_existing(const struct txn *t, const struct own_write *own, struct arena *a,
                          struct txn_existing *out)
{
    out->exists = !own->tombstone;
    out->own_deletion = own->tombstone;
    out->own_command = out->exists && txn_is_own_command(t, own->seq);
    if (out->exists && a != NULL)
        out->value = arena_copy(a, own->value);
}

/* As txn_find_own(), given the key's buffer node. */
static status find_own_at(struct txn *t, const struct keymap_node *n, slice key, struct arena *a,
                          struct own_write *out)
{
    const struct revision *r = n->value.ptr;

    if (r == NULL)
        return txn_find_spilled(t, key, UINT32_MAX, a, out);
    *out = (struct own_write){
        .is_one = true, .tombstone = r->tombstone, .seq = r->seq, .value = revision_value(r)};
    return STATUS_OK;
}

static status find_stored(struct txn *t, struct place *p, struct txn_existing *out)
{
    const struct kv_lock *l = &p->lock;

    if (p->state == WAS_LOCKED) {
        p->request.hash = key_hash(p->request.key);
        TRY_RETURN(txn_take_lock(t, &p->request, &p->lock));
    }
    out->exists = txn_lock_found(l);
    out->value = out->exists ? l->newest.value : SLICE_EMPTY;
    out->newer =
        out->exists && t->isolation == TXN_SNAPSHOT && t->read_ts != 0 && l->newest.ts > t->read_ts;
    return txn_note_insert_read(t, l);
}

/* Lock the key of p->request, and check whether it has a value: now, or later if `o` is set. */
static status look_before_insert(struct txn *t, struct place *p, struct arena *a,
                                 struct txn_duplicate_handler *o, struct txn_existing *out)
{
    slice            key = p->request.key;
    struct own_write own;

    p->request.arena = a;
    p->request.note = true;
    TRY_RETURN(lock_node(t, p, o != NULL ? MAY_DEFER : ASK_NOW));
    TRY_RETURN(find_own_at(t, p->node, key, a, &own));
    if (own.is_one) {
        give_existing(t, &own, a, out);
    } else if (p->state == IS_DEFERRED) {
        p->deferred->on_duplicate = o;
        p->deferred->tag = o->tag;
        p->node->value2 |= NODE_MAY_EXIST;
    } else if (!txn_is_private(t, key)) {
        TRY_RETURN(find_stored(t, p, out));
    }
    return STATUS_OK;
}

static status insert(struct txn *t, slice key, slice value, struct arena *a,
                     struct txn_duplicate_handler *o, struct txn_existing *out)
{
    struct place p;

    *out = (struct txn_existing){0};
    place_init(&p, key, o != NULL ? LOCK_NO_KEY_UPDATE : LOCK_UPDATE);
    TRY_RETURN(txn_check_write(t, key, value));
    if (UNLIKELY(t->must_guard_insert))
        TRY_RETURN(txn_guard_insert(t, key));
    TRY_RETURN(look_before_insert(t, &p, a, o, out));
    return out->exists ? STATUS_OK : write(t, p.node, false, value);
}

status txn_keep_absent(struct txn *t, slice key, struct arena *a, struct txn_duplicate_handler *o,
                       struct txn_existing *out)
{
    struct place     p;
    struct own_write own;

    *out = (struct txn_existing){0};
    place_init(&p, key, LOCK_NO_KEY_UPDATE);
    TRY_RETURN(txn_enter(t));
    if (key.size > TXN_KEY_SIZE_MAX)
        return STATUS_OK;
    if (!txn_is_private(t, key)) {
        TRY_RETURN(look_before_insert(t, &p, a, o, out));
        return txn_charge(t);
    }
    TRY_RETURN(txn_find_own(t, key, UINT32_MAX, a, &own));
    if (own.is_one)
        give_existing(t, &own, a, out);
    return STATUS_OK;
}

status txn_insert(struct txn *t, slice key, slice value, struct arena *a, struct txn_existing *out)
{
    return insert(t, key, value, a, NULL, out);
}

status txn_insert_deferred(struct txn *t, slice key, slice value, struct txn_duplicate_handler *o,
                           struct txn_existing *out)
{
    return insert(t, key, value, NULL, o, out);
}

status txn_delete_range(struct txn *t, slice start, slice end)
{
    TRY_RETURN(txn_enter(t));
    TRY_RETURN(txn_admit_write(t, start, end));
    buffer_delete_range(&t->buffer, start, end, t->seq,
                        list_empty(&t->cursors) && t->savepoint == NULL ? 0 : UINT32_MAX,
                        spill_run(t));
    t->wrote_in_step = true;
    return txn_charge(t);
}

void txn_on_put(struct txn *t, txn_put_fn *fn, void *ctx)
{
    t->on_put = fn;
    t->on_put_ctx = ctx;
}
