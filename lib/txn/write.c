#include "base/assert.h"
#include "kv/hash.h"
#include "txn/txn_internal.h"

status txn_take_lock(struct txn *t, const struct txn_lock_request *q, struct kv_lock *out)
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
                            .was_seen = q->was_seen && t->read_ts != 0};
    if (UNLIKELY(t->lock_timeout_us == TXN_NO_WAIT_US) && q->wait == LOCK_WAIT) {
        out->wait = LOCK_NOWAIT;
        out->timeout_us = 0;
    }
    st = kv_lock(t->system->kv, &t->kv, out);
    t->system->stats.lock_waits += out->waited;
    if (st_ok(st) && out->granted && q->read && out->newest.found)
        t->floor_ts = MAX(t->floor_ts, out->newest.ts + 1);
    return txn_fail(t, st);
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

/* SNAPSHOT: the first committer has won when a version newer than the snapshot is there. As long as
 * nothing was read at the snapshot, a later one does as well. */
static status check_first_committer(struct txn *t, const struct kv_lock *l)
{
    if (t->isolation != TXN_SNAPSHOT || t->read_ts == 0 || l->newest.ts <= t->read_ts)
        return STATUS_OK;
    return t->snapshot_used ? txn_fail(t, txn_concurrent_update(!txn_lock_found(l)))
                            : txn_advance(t, 0);
}

static enum lock_strength node_lock(const struct txn *t, const struct keymap_node *n)
{
    /* A rollback to a savepoint voids what the nodes say. */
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

static status lock_and_read(struct txn *t, slice key, enum lock_strength strength, struct arena *a,
                            bool note, struct kv_lock *l)
{
    struct txn_lock_request q = {.key = key,
                                 .hash = key_hash(key),
                                 .strength = strength,
                                 .read = true,
                                 .arena = a,
                                 .note = note};

    return txn_take_lock(t, &q, l);
}

/* Lock `key` for writing and give its place in the buffer. *fresh tells that *l was read just now;
 * it is not when the transaction holds the lock since an earlier write. The value is copied to `a`
 * if given. With `note` it may count as read. */
static status lock_node(struct txn *t, slice key, enum lock_strength strength, struct arena *a,
                        bool note, struct keymap_node **node, struct kv_lock *l, bool *fresh)
{
    struct keymap_node *n = keymap_add(&t->buffer.map, key);

    *node = n;
    *fresh = false;
    if (node_lock(t, n) >= strength)
        return STATUS_OK;
    if (txn_is_private(t, key)) {
        txn_node_note(t, n, LOCK_UPDATE, false);
        return STATUS_OK;
    }
    TRY_RETURN(lock_and_read(t, key, strength, a, note, l));
    txn_node_note(t, n, strength, l->newest.found);
    *fresh = true;
    return STATUS_OK;
}

static status add_revision(struct txn *t, struct keymap_node *n, bool tombstone, slice value)
{
    uint32_t keep_seq = t->savepoint != NULL ? t->savepoint->seq : 0;

    if (!list_empty(&t->cursors))
        keep_seq = UINT32_MAX;
    buffer_write(&t->buffer, n, t->seq, keep_seq, tombstone, value);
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
    TRY_RETURN(txn_make_room(t));
    return add_revision(t, keymap_add(&t->buffer.map, key), value.size == 0, value);
}

static status write_blindly(struct txn *t, slice key, enum lock_strength strength, bool tombstone,
                            slice value)
{
    struct keymap_node *n;
    struct kv_lock      l;
    bool                fresh;

    TRY_RETURN(txn_check_write(t, key, value));
    TRY_RETURN(txn_make_room(t));
    TRY_RETURN(lock_node(t, key, strength, NULL, false, &n, &l, &fresh));
    if (fresh && n->value.ptr == NULL)
        TRY_RETURN(check_first_committer(t, &l));
    return write(t, n, tombstone, value);
}

status txn_put(struct txn *t, slice key, slice value)
{
    return write_blindly(t, key, LOCK_NO_KEY_UPDATE, false, value);
}

status txn_overwrite(struct txn *t, slice key, slice value)
{
    struct keymap_node *n;
    struct kv_lock      l;
    bool                fresh;

    TRY_RETURN(txn_check_write(t, key, value));
    TRY_RETURN(txn_make_room(t));
    TRY_RETURN(lock_node(t, key, LOCK_NO_KEY_UPDATE, NULL, false, &n, &l, &fresh));
    return write(t, n, value.size == 0, value);
}

status txn_delete(struct txn *t, slice key)
{
    return write_blindly(t, key, LOCK_UPDATE, true, SLICE_EMPTY);
}

/* The caller now knows whether the key has a value, so this counts as a read. If there is none and
 * the insert follows, the write itself protects it, because the lock excludes other writers.
 * Otherwise the result must stay true up to the commit timestamp, so record the read.
 */
static status note_insert_read(struct txn *t, const struct kv_lock *l)
{
    bool found = txn_lock_found(l);

    TRY_RETURN(txn_ensure_read_ts(t, l->noted_ts));
    if (found && l->newest.ts > t->read_ts && t->isolation == TXN_SERIALIZABLE)
        TRY_RETURN(txn_advance(t, l->noted_ts));
    if (!found && t->savepoint == NULL)
        return STATUS_OK;
    if (l->newest.ts <= t->read_ts)
        return txn_note_locked(t, l);
    return txn_fail(t, kv_note_read(t->system->kv, &t->kv, l, t->read_ts));
}

static void give_existing(const struct own_write *own, uint32_t seq, struct arena *a,
                          struct txn_existing *out)
{
    out->exists = !own->tombstone;
    out->own_deletion = own->tombstone;
    out->own_command = out->exists && own->seq == seq;
    if (out->exists && a != NULL)
        out->value = arena_copy(a, own->value);
}

/* As txn_find_own() for the key's place in the buffer. */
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

status txn_insert(struct txn *t, slice key, slice value, struct arena *a, struct txn_existing *out)
{
    struct keymap_node *n;
    struct kv_lock      l;
    struct own_write    own;
    bool                fresh;

    *out = (struct txn_existing){0};
    TRY_RETURN(txn_check_write(t, key, value));
    if (UNLIKELY(t->must_guard_insert))
        TRY_RETURN(txn_guard_insert(t, key));
    TRY_RETURN(txn_make_room(t));
    TRY_RETURN(lock_node(t, key, LOCK_UPDATE, a, true, &n, &l, &fresh));
    TRY_RETURN(find_own_at(t, n, key, a, &own));
    if (own.is_one) {
        give_existing(&own, t->seq, a, out);
    } else if (!txn_is_private(t, key)) {
        if (!fresh)
            TRY_RETURN(lock_and_read(t, key, LOCK_UPDATE, a, true, &l));
        out->exists = txn_lock_found(&l);
        out->value = out->exists ? l.newest.value : SLICE_EMPTY;
        out->newer = out->exists && t->isolation == TXN_SNAPSHOT && t->read_ts != 0 &&
                     l.newest.ts > t->read_ts;
        TRY_RETURN(note_insert_read(t, &l));
    }
    return out->exists ? STATUS_OK : write(t, n, false, value);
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
