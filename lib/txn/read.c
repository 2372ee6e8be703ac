#include "base/assert.h"
#include "kv/revalidate.h"
#include "kv/util/hash.h"
#include "range/keys.h"
#include "txn/leaf_internal.h"
#include "txn/reuse.h"
#include "txn/speculate_internal.h"

bool txn_tracks_reads(const struct txn *t)
{
    /* No read set is needed if the transaction never changes its timestamp. */
    if (t->certainty != TXN_UNCERTAIN && t->system->uncertainty)
        return true; /* it advances for tables that are newer than the snapshot */
    return t->limit_ts > t->read_ts ||
           (t->isolation == TXN_SERIALIZABLE && (!t->read_only || t->was_writer));
}

void txn_note_point(struct txn *t, struct readset *reads, slice key)
{
    t->has_read = t->snapshot_used = true;
    if (txn_tracks_reads(t))
        readset_add_point(reads, key);
    if (UNLIKELY(t->recorded != NULL))
        readset_add_point(t->recorded, key);
}

status txn_concurrent_update(bool deleted)
{
    status st = status_new(ST_SERIALIZATION, "could not serialize access due to concurrent %s",
                           deleted ? "delete" : "update");

    return status_with_cause(st, CAUSE_CONCURRENT_UPDATE);
}

bool txn_is_concurrent_update(status st)
{
    return status_cause(st) == CAUSE_CONCURRENT_UPDATE;
}

status txn_lose_to_write(struct txn *t, slice key, hlc_ts ts, bool deleted)
{
    return txn_fail(t, with_evidence_of_write(txn_concurrent_update(deleted), key, ts));
}

static status find_change(struct txn *t, const struct readset *reads, hlc_ts ts,
                          struct key_change *change)
{
    return kv_find_change(t->system->kv, t->id, reads->spans, reads->count, t->read_ts, ts, change);
}

static status refresh_reads(struct txn *t, hlc_ts ts)
{
    struct txn_stats *stats = &t->system->stats;
    struct key_change change = {.is_changed = ts != t->refreshed_ts};

    if (t->view != NULL && t->view->is_fixed)
        return txn_concurrent_update(false);
    if (t->snapshot_shared && (t->isolation == TXN_SNAPSHOT || t->read_only))
        return txn_concurrent_update(false);
    if (!t->snapshot_used)
        return STATUS_OK;
    if (change.is_changed && txn_tracks_reads(t))
        TRY_RETURN(find_change(t, &t->reads, ts, &change));
    if (!change.is_changed && t->loose_reads.count > 0)
        TRY_RETURN(find_change(t, &t->loose_reads, ts, &change));
    if (change.is_changed) {
        stats->refresh_failures++;
        return with_evidence_of_write(txn_concurrent_update(false), key_change_key(&change),
                                      change.ts);
    }
    stats->refreshes++;
    return STATUS_OK;
}

/* READ COMMITTED: the cursors of the running statement advance with it. */
static void advance_cursors(struct txn *t, hlc_ts ts)
{
    LIST_FOR_EACH (it, &t->cursors) {
        struct txn_cursor *c = CONTAINER_OF(it, struct txn_cursor, link);

        if (c->ts == t->read_ts)
            c->ts = ts;
    }
}

/* SERIALIZATION leaves the transaction as it was. */
static status try_advance(struct txn *t, hlc_ts ts)
{
    ASSERT(!t->as_of);
    TRY_RETURN(txn_refuse_attempt(t));
    if (ts == 0)
        TRY_RETURN(hlc_now(t->system->clock, &ts));
    ASSERT(ts > t->read_ts);
    TRY_RETURN(refresh_reads(t, ts));
    advance_cursors(t, ts);
    t->read_ts = ts;
    t->limit_ts = MAX(t->limit_ts, ts);
    return STATUS_OK;
}

status txn_advance(struct txn *t, hlc_ts ts)
{
    return txn_fail(t, try_advance(t, ts));
}

/* As txn_advance(), because `key` has a version at `key_ts`. That version is the evidence if the
 * refresh has none, as when the transaction does not track its reads. */
static status advance_past(struct txn *t, hlc_ts ts, slice key, hlc_ts key_ts)
{
    status st = txn_advance(t, ts);

    return txn_is_concurrent_update(st) && evidence_of(st).size == 0
               ? with_evidence_of_write(st, key, key_ts)
               : st;
}

status txn_advance_if_unchanged(struct txn *t, bool *has_changed)
{
    status st = t->read_ts != 0 && !t->as_of ? try_advance(t, 0) : STATUS_OK;

    *has_changed = status_code(st) == ST_SERIALIZATION;
    if (!*has_changed)
        return st;
    st_clear(st);
    return STATUS_OK;
}

status txn_catch_up(struct txn *t, slice start, slice end)
{
    struct kv_span span = {start, end};
    bool           changed = true;
    hlc_ts         now;

    TRY_RETURN(txn_enter(t));
    if (t->read_ts == 0 || t->as_of || txn_is_private(t, start))
        return STATUS_OK;
    TRY_RETURN(txn_refuse_attempt(t));
    if (t->isolation == TXN_READ_COMMITTED) {
        txn_forget_snapshot(t);
        return STATUS_OK;
    }
    TRY_RETURN(hlc_now(t->system->clock, &now));
    if (t->snapshot_used)
        TRY_RETURN(kv_refresh(t->system->kv, t->id, &span, 1, t->read_ts, now, &changed));
    return changed ? txn_advance(t, now) : STATUS_OK;
}

status txn_try_catch_up(struct txn *t)
{
    hlc_ts before = t->read_ts;
    bool   has_changed;

    if (t->snapshot_shared)
        return STATUS_OK;
    TRY_RETURN(txn_advance_if_unchanged(t, &has_changed));
    /* The caller must see commits that followed the start of its transaction, and their timestamps
     * may be ahead of this node's clock. The old uncertainty window does not cover them. */
    if (t->read_ts != before)
        txn_begin_snapshot(t, t->read_ts);
    return STATUS_OK;
}

static void give_own_value(const struct own_write *own, struct arena *a, slice *value, bool *found)
{
    *found = !own->tombstone;
    if (*found)
        *value = arena_copy(a, own->value);
}

bool txn_is_unstored(const struct txn *t, slice start, slice end)
{
    for (const struct private_span *p = t->privates; p != NULL; p = p->next) {
        if (p->is_empty && slice_cmp(start, p->start) >= 0 && slice_cmp(start, p->end) < 0 &&
            end.size > 0 && slice_cmp(end, p->end) <= 0)
            return true;
    }
    return false;
}

static status get_version(struct txn *t, struct kv_read *read, slice key, uint64_t hash,
                          slice row_prefix, struct arena *a, struct engine_value *out)
{
    struct kv_fetch fetch = {.prefix = row_prefix, .rows_max = 1};
    uint64_t        round_trips;
    bool            is_known = false;

    if (UNLIKELY(read->untracked) && txn_is_unstored(t, key, key)) {
        *out = (struct engine_value){0};
        return STATUS_OK;
    }
    if (UNLIKELY(t->batches != NULL))
        TRY_RETURN(prefetch_get(t, key, hash, a, out, &is_known));
    if (!is_known && speculates(t))
        TRY_RETURN(speculate_get(t, key, a, out, &is_known));
    if (is_known)
        return STATUS_OK;
    round_trips = t->kv.round_trips;
    read->ts = t->read_ts;
    read->limit = t->limit_ts;
    TRY_RETURN(txn_fail(
        t, kv_get_and_fetch(t->system->kv, &t->kv, read, key, hash, a, out,
                            row_prefix.size > 0 ? prefetch_allow(t, read, &fetch) : NULL)));
    if (UNLIKELY(t->kv.round_trips != round_trips) && t->can_batch && a != NULL) {
        prefetch_keep_get(t, key, hash, out);
        prefetch_keep_fetched(t, &fetch);
    }
    return STATUS_OK;
}

static status get_stored(struct txn *t, slice key, slice row_prefix, bool notes_row,
                         struct arena *a, slice *value, bool *found)
{
    struct kv_read      read = {.untracked = txn_is_private(t, key), .as_of = t->as_of};
    struct engine_value v;
    uint64_t            hash = key_hash(key);

    for (;;) {
        TRY_RETURN(get_version(t, &read, key, hash, row_prefix, a, &v));
        if (!v.found || v.ts <= t->read_ts)
            break;
        /* Uncertain: the version may precede this read in real time. */
        TRY_RETURN(advance_past(t, v.ts, key, v.ts));
    }
    if (!v.found && !read.untracked)
        TRY_RETURN(txn_confirm_absence(t));
    *found = v.found && !v.tombstone;
    if (*found)
        *value = v.value;
    if (!read.untracked && (notes_row || !*found))
        txn_note_point(t, txn_plain_reads(t), key);
    return STATUS_OK;
}

static status get(struct txn *t, slice key, slice row_prefix, bool notes_row, struct arena *a,
                  slice *value, bool *found)
{
    struct own_write own;

    TRY_RETURN(txn_enter(t));
    TRY_RETURN(txn_ensure_read_ts(t, 0));
    if (txn_has_writes(t)) {
        /* Own writes that precede the running statement decide what the key holds. */
        TRY_RETURN(txn_find_own(t, key, txn_read_seq(t), a, &own));
        if (own.is_one) {
            give_own_value(&own, a, value, found);
            return STATUS_OK;
        }
    }
    return get_stored(t, key, row_prefix, notes_row, a, value, found);
}

status txn_get_entry(struct txn *t, slice key, slice row_prefix, struct arena *a, slice *value,
                     bool *found)
{
    TRY_RETURN(get(t, key, row_prefix, true, a, value, found));
    t->usage.read_bytes += key.size + (*found ? value->size : 0);
    return STATUS_OK;
}

status txn_get(struct txn *t, slice key, struct arena *a, slice *value, bool *found)
{
    return txn_get_entry(t, key, SLICE_EMPTY, a, value, found);
}

struct txn_usage txn_usage(const struct txn *t)
{
    return t->usage;
}

status txn_find_key(struct txn *t, slice key, struct arena *a, bool *found)
{
    slice value;

    return get(t, key, SLICE_EMPTY, t->isolation != TXN_SERIALIZABLE, a, &value, found);
}

status txn_require_unseen(struct txn *t, const struct kv_lock *l)
{
    struct kv_read      read = {.ts = t->read_ts, .limit = t->read_ts};
    struct engine_value v;

    TRY_RETURN(
        txn_fail(t, kv_get(t->system->kv, &t->kv, &read, l->key, key_hash(l->key), NULL, &v)));
    return v.found && !v.tombstone ? txn_lose_to_write(t, l->key, l->newest.ts, !txn_lock_found(l))
                                   : STATUS_OK;
}

/* SNAPSHOT met a version newer than its snapshot. PostgreSQL fails when the snapshot has a row
 * there, and does not see the key at all when it has none. */
static status get_for_in_snapshot(struct txn *t, const struct kv_lock *l, struct txn_row *out)
{
    TRY_RETURN(txn_require_unseen(t, l));
    out->found = false;
    out->is_unseen = true;
    out->value = txn_lock_found(l) ? l->newest.value : SLICE_EMPTY;
    return STATUS_OK;
}

/* Return the locked stored row, after comparing its version with the snapshot. */
static status give_locked(struct txn *t, const struct kv_lock *l, bool takes_newer,
                          struct txn_row *out)
{
    /* If there is no read timestamp yet, the new one is now or later, so at or above the
     * version. */
    TRY_RETURN(txn_ensure_read_ts(t, l->noted_ts));
    out->found = txn_lock_found(l);
    out->value = l->newest.value;
    out->version = l->newest.ts;
    if (l->newest.ts > t->read_ts) {
        if (t->isolation == TXN_SNAPSHOT)
            authors_note_newer(t, l);
        if (t->isolation == TXN_READ_COMMITTED || (t->isolation == TXN_SNAPSHOT && takes_newer))
            out->changed = true;
        else if (t->isolation == TXN_SERIALIZABLE || !t->snapshot_used)
            TRY_RETURN(advance_past(t, l->noted_ts, l->key, l->newest.ts));
        else
            TRY_RETURN(get_for_in_snapshot(t, l, out));
    }
    if (l->strength >= LOCK_NO_KEY_UPDATE && out->found && !l->is_released)
        txn_node_note(t, keymap_add(&t->buffer.map, l->key), l->strength, true);
    TRY_RETURN(txn_note_locked(t, l));
    return l->newest.found ? STATUS_OK : txn_confirm_absence(t);
}

/* For a key-share lock. The row existed at `seen_ts`, and the lock prevents its
 * deletion. If it was not deleted in between, it exists at any commit timestamp. */
static status give_key(struct txn *t, const struct kv_lock *l, hlc_ts seen_ts, struct txn_row *out)
{
    out->found = txn_lock_found(l);
    out->value = l->newest.value;
    out->version = l->newest.ts;
    out->changed = l->newest.ts > seen_ts;
    t->has_read = true;
    if (out->changed)
        authors_note_newer(t, l);
    if (out->found && out->changed)
        TRY_RETURN(txn_is_same_row(t, l, seen_ts, &out->found));
    if (out->found)
        return STATUS_OK;
    return out->changed ? txn_lose_to_write(t, l->key, l->newest.ts, true)
                        : give_locked(t, l, false, out);
}

static void give_own(const struct txn *t, const struct own_write *own, struct arena *a,
                     struct txn_row *out)
{
    out->own_command = txn_is_own_command(t, own->seq);
    out->by_nested = out->own_command && own->seq != t->seq && nest_has_written(t, own->seq);
    out->is_after_view = t->view != NULL && own->seq >= t->view->seq && !out->own_command;
    out->version = VERSION_OWN;
    give_own_value(own, a, &out->value, &out->found);
}

uint32_t txn_lock_mark(struct txn *t)
{
    return ++t->kv.owner.stage;
}

uint32_t txn_unlock_epoch(const struct txn *t)
{
    return t->undone_stage;
}

static void unlock_from(struct txn *t, uint32_t stage)
{
    t->undone_stage = ++t->kv.owner.stage;
    t->guard_count = 0; /* some may be released */
    if (t->batches != NULL)
        prefetch_unlock(t, stage);
    if (!speculates(t) || speculate_unlock(t, stage))
        kv_undo_locks(t->system->kv, &t->kv, stage);
}

void txn_undo_locks(struct txn *t, uint32_t stage)
{
    if (t->batches != NULL)
        defer_forget(t);
    unlock_from(t, stage);
}

/* A batch sent since the mark also locked other rows, and those locks must stay. */
void txn_unlock_since(struct txn *t, uint32_t mark)
{
    uint32_t stage = t->batches != NULL ? MAX(mark, t->batches->kept_stage) : mark;

    if (UNLIKELY(t->nested_stage > mark)) /* nested statements may have written since */
        return;
    if (t->batches == NULL || t->asked_stage >= stage)
        unlock_from(t, stage);
}

static status lock_and_fetch(struct txn *t, struct txn_lock_request *q, struct kv_lock *l,
                             struct txn_row *out)
{
    slice            key = q->key;
    struct arena    *a = q->arena;
    struct own_write own;
    hlc_ts           seen_ts = t->read_ts;
    bool             stored;

    l->has_no_deletions = false;
    l->newest.ts = 0;
    *out = (struct txn_row){0};
    TRY_RETURN(txn_enter(t));
    if (t->as_of)
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "row locks are not supported in a historical transaction");
    TRY_RETURN(txn_spill_if_needed(t));
    TRY_RETURN(txn_find_own(t, key, UINT32_MAX, a, &own));
    stored = !own.is_one;
    if (stored && q->was_seen && txn_has_claimed(t, key)) {
        txn_node_note(t, keymap_add(&t->buffer.map, key), LOCK_UPDATE, true);
        out->found = true;
        return STATUS_OK;
    }
    q->hash = key_hash(key);
    q->read = q->note = stored;
    q->may_advance = stored && !q->keeps_floor && t->isolation == TXN_SERIALIZABLE &&
                     t->snapshot_used && txn_tracks_reads(t) && !speculates(t);
    if (txn_is_private(t, key)) {
        if (stored)
            return txn_get(t, key, a, &out->value, &out->found);
    } else if (stored || t->batches == NULL || !txn_holds(t, key, q->strength)) {
        TRY_RETURN(txn_take_lock(t, q, l));
        out->skipped = !l->granted;
        if (out->skipped)
            return STATUS_OK;
        /* A row that the caller has seen is read again only if it has changed. */
        if (stored && txn_lock_found(l) && (!q->was_seen || l->newest.ts > seen_ts))
            t->usage.read_bytes += key.size + l->newest.value.size;
        if (stored)
            return q->keeps_floor ? give_key(t, l, seen_ts, out)
                                  : give_locked(t, l, q->takes_newer, out);
    }
    if (!stored)
        give_own(t, &own, a, out);
    return STATUS_OK;
}

status txn_lock_and_fetch(struct txn *t, struct txn_lock_request *q, struct kv_lock *l,
                          struct txn_row *out)
{
    status st = lock_and_fetch(t, q, l, out);

    q->may_advance = false;
    t->refreshed_ts = 0; /* further reads will follow */
    return st;
}

status txn_get_for(struct txn *t, slice key, enum lock_strength strength, enum lock_wait wait,
                   struct arena *a, struct txn_row *out)
{
    return txn_get_for_if(t, key, strength, wait, LOCK_KEEP, a, out);
}

status txn_get_for_if(struct txn *t, slice key, enum lock_strength strength, enum lock_wait wait,
                      enum lock_keep keep, struct arena *a, struct txn_row *out)
{
    struct txn_lock_request q = {
        .key = key, .strength = strength, .wait = wait, .arena = a, .keep = keep};
    struct kv_lock l;

    return txn_lock_and_fetch(t, &q, &l, out);
}

status txn_lock_key(struct txn *t, slice key, struct arena *a, struct txn_row *out)
{
    struct txn_lock_request q = {
        .key = key, .strength = LOCK_KEY_SHARE, .wait = LOCK_WAIT, .arena = a, .takes_newer = true};
    struct kv_lock l;

    q.keeps_floor = q.asks_deletions = t->isolation == TXN_SERIALIZABLE && t->read_ts != 0;
    return txn_lock_and_fetch(t, &q, &l, out);
}

/* ---- covered keys ---- */

hlc_ts txn_cursor_version(const struct txn_cursor *c)
{
    ASSERT(c->lock == LOCK_NONE);
    return !c->is_current ? VERSION_SEEN : c->gave_own ? VERSION_OWN : c->ts;
}

/* A time of 0 is now. */
static status get_current(struct txn *t, hlc_ts ts, slice key, struct arena *a, slice *value)
{
    struct txn_scan_time time = {.ts = ts, .limit = ts};
    struct txn_cursor   *cursor;
    status               st;

    TRY_RETURN(txn_scan_open(
        t, &(struct txn_scan){key, key_next(a, key), .is_current = true, .scan_time = &time},
        &cursor));
    st = txn_cursor_next(cursor, &key, value);
    if (st_ok(st))
        st = arena_try_copy(a, *value, value);
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* The read of the covering key has resolved the uncertainty. */
static status get_at_snapshot(struct txn *t, slice key, struct arena *a, slice *value)
{
    struct kv_read      read = {.untracked = txn_is_private(t, key), .as_of = t->as_of};
    struct engine_value v;
    uint64_t            hash = key_hash(key);

    TRY_RETURN(get_version(t, &read, key, hash, SLICE_EMPTY, a, &v));
    if (v.found && v.ts > t->read_ts) {
        read.ts = read.limit = t->read_ts;
        TRY_RETURN(
            txn_fail(t, kv_get_and_fetch(t->system->kv, &t->kv, &read, key, hash, a, &v, NULL)));
    }
    if (v.found && !v.tombstone)
        *value = v.value;
    return STATUS_OK;
}

/* At READ COMMITTED, an own write may be based on a version that is newer than the snapshot. The
 * lock keeps that version the newest. */
static bool is_after_snapshot(const struct txn *t, hlc_ts version)
{
    return version == VERSION_OWN ? t->isolation == TXN_READ_COMMITTED : version > t->read_ts;
}

status txn_get_covered(struct txn *t, hlc_ts version, slice key, struct arena *a, slice *value)
{
    struct own_write own = {0};

    *value = SLICE_EMPTY;
    TRY_RETURN(txn_enter(t));
    TRY_RETURN(txn_ensure_read_ts(t, 0));
    if (txn_has_writes(t) && (version == VERSION_OWN || version == VERSION_SEEN))
        TRY_RETURN(
            txn_find_own(t, key, version == VERSION_OWN ? UINT32_MAX : txn_read_seq(t), a, &own));
    if (own.is_one)
        give_own_value(&own, a, value, &(bool){false});
    else if (is_after_snapshot(t, version))
        return get_current(t, version == VERSION_OWN ? 0 : version, key, a, value);
    else
        TRY_RETURN(get_at_snapshot(t, key, a, value));
    t->usage.read_bytes += key.size + value->size;
    return STATUS_OK;
}

/* ---- reuse.h ---- */

void txn_record_reads(struct txn *t, struct readset *into)
{
    t->recorded = into;
}

/* The timestamp cache does not push a transaction above its own reads. So it may still commit at
 * the returned timestamp, but not below, even if READ COMMITTED returns to a cursor's snapshot. */
static hlc_ts publish_snapshot(struct txn *t)
{
    t->floor_ts = MAX(t->floor_ts, t->read_ts);
    return t->read_ts;
}

struct recorded_reads txn_recorded_reads(struct txn *t, struct arena *a)
{
    return (struct recorded_reads){publish_snapshot(t), readset_copy(t->recorded, a),
                                   t->recorded->count};
}

status txn_reuse_reads(struct txn *t, struct recorded_reads *r, bool *is_valid)
{
    struct kv_read read;
    bool           has_changed;

    ASSERT(r->ts != 0 && !t->as_of && !txn_has_writes(t));
    *is_valid = false;
    TRY_RETURN(txn_enter(t));
    TRY_RETURN(txn_ensure_read_ts(t, 0));
    if (r->ts > t->read_ts)
        return STATUS_OK;
    read = (struct kv_read){.ts = t->read_ts, .limit = t->limit_ts, .txn_id = t->id};
    /* A version at r->ts is a change too: see publish_snapshot(). */
    TRY_RETURN(txn_fail(
        t, kv_revalidate(t->system->kv, &read, r->spans, r->count, r->ts - 1, &has_changed)));
    if (has_changed)
        return STATUS_OK;
    TRY_RETURN(txn_confirm_absence(t));
    leaf_record_reads(t, r->spans, r->count, 0);
    if (r->ts < t->read_ts)
        r->ts = publish_snapshot(t);
    *is_valid = true;
    return STATUS_OK;
}
