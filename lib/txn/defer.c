/* Deferred locks (batch.h): the write is in the buffer, and its lock request waits in a queue.
 *
 * The key's buffer node records the lock as held from the start. That is safe because the statement
 * does not end, and the transaction does not commit, before the lock is granted. */
#include "base/assert.h"
#include "kv/util/hash.h"
#include "txn/batch_internal.h"
#include "txn/knobs.h"

enum { QUEUE_MAX = KV_BATCH_ITEMS_MAX / 2, WINDOW_MIN = 16 };

struct deferred *defer_lock(struct txn *t, struct keymap_node *n, enum lock_strength strength)
{
    struct batches  *b = batches_of(t);
    struct deferred *d;

    ASSERT(t->defer_depth > 0);
    HEAP_GROW(env_heap(t->system->env), b->queue, b->count, b->capacity);
    d = &b->queue[b->count++];
    *d = (struct deferred){
        .item = {.key = keymap_key(n), .kind = KV_ITEM_LOCK, .strength = strength}, .node = n};
    b->size += n->key_size;
    return d;
}

status defer_flush_if_full(struct txn *t)
{
    const struct batches *b = t->batches;

    return b->count >= QUEUE_MAX || KNOB_REACHED(b->size, DEFERRED_LOCKS_SIZE_MAX)
               ? txn_flush_locks(t)
               : STATUS_OK;
}

/* ---- flushing ---- */

static status duplicate_error(const struct deferred *d)
{
    const struct revision *written = buffer_newest(d->node);

    return d->on_duplicate->object(d->on_duplicate, d->item.key,
                                   written != NULL ? revision_value(written) : SLICE_EMPTY, d->tag);
}

/* Run the checks that the write would have run after taking its lock. */
static status finish_write(struct txn *t, const struct deferred *d, const struct kv_lock *l)
{
    status st;

    d->node->value2 &= ~(uint64_t)NODE_MAY_EXIST;
    if (!l->newest.found)
        d->node->value2 |= NODE_NEVER_WRITTEN;
    else
        t->floor_ts = MAX(t->floor_ts, l->newest.ts + 1);
    if (d->on_duplicate == NULL)
        return d->is_first_write ? txn_check_first_committer(t, l) : STATUS_OK;
    TRY_RETURN(txn_note_insert_read(t, l));
    if (!txn_lock_found(l))
        return STATUS_OK;
    st = duplicate_error(d);
    if (!st_ok(st))
        t->batches->duplicate = *d;
    return st;
}

static status wait_for_lock(struct txn *t, const struct deferred *d)
{
    struct txn_lock_request q = {.key = d->item.key,
                                 .hash = key_hash(d->item.key),
                                 .strength = d->item.strength,
                                 .read = true,
                                 .note = d->on_duplicate != NULL};
    struct kv_lock          l;

    TRY_RETURN(txn_ask_lock(t, &q, &l));
    return finish_write(t, d, &l);
}

/* An insert whose read must be recorded repeats the request if the batch did not record it. */
static status take_lock(struct txn *t, const struct deferred *d)
{
    struct kv_lock l = {
        .key = d->item.key, .newest = d->item.version, .noted_ts = d->item.noted_ts};

    if (d->on_duplicate != NULL &&
        (txn_lock_found(&l) || (savepoint_shows_undone(t->savepoint) && l.noted_ts < t->read_ts)))
        return wait_for_lock(t, d);
    return finish_write(t, d, &l);
}

/* A transaction without a snapshot takes the lowest timestamp up to which the stores recorded its
 * reads. */
static status begin_snapshot(struct txn *t, struct kv_item *const *items, size_t count)
{
    hlc_ts ts = HLC_TS_MAX;

    for (size_t i = 0; i < count && t->read_ts == 0; i++) {
        if (items[i]->note && items[i]->outcome != KV_ITEM_OPEN && items[i]->noted_ts != 0)
            ts = MIN(ts, items[i]->noted_ts);
    }
    return ts != HLC_TS_MAX ? txn_ensure_read_ts(t, ts) : STATUS_OK;
}

static status try_batch(struct txn *t, struct kv_item *const *items, size_t count, struct arena *a)
{
    struct kv_read read = {
        .ts = t->read_ts, .limit = t->read_ts != 0 ? t->limit_ts : 0, .as_of = t->as_of};

    TRY_RETURN(txn_fail(t, kv_try_batch(t->system->kv, &t->kv, &read, items, count, a)));
    return begin_snapshot(t, items, count);
}

/* Send the first `window` deferred locks, and `more`. Then wait for the first lock that was not
 * granted. */
static status send_window(struct txn *t, size_t window, struct kv_item *const *more, size_t count,
                          struct arena *a)
{
    struct batches             *b = t->batches;
    SCOPED(arena) struct arena *scratch = arena_new(env_heap(t->system->env), NULL);
    struct kv_item            **items = ARENA_ARRAY(scratch, struct kv_item *, window + count);
    size_t                      end = b->first + window;

    for (size_t i = 0; i < window; i++) {
        struct deferred *d = &b->queue[b->first + i];

        d->item.note = d->on_duplicate != NULL && savepoint_shows_undone(t->savepoint);
        items[i] = &d->item;
    }
    for (size_t i = 0; i < count; i++)
        items[window + i] = more[i];
    b->queue[b->first].item.outcome = KV_ITEM_OPEN;
    if (window + count > 1)
        TRY_RETURN(try_batch(t, items, window + count, a != NULL ? a : scratch));
    for (; b->first < end && b->queue[b->first].item.outcome != KV_ITEM_OPEN; b->first++)
        TRY_RETURN(take_lock(t, &b->queue[b->first]));
    return b->first < end ? wait_for_lock(t, &b->queue[b->first++]) : STATUS_OK;
}

/* After a conflict the batches start small, so that many conflicts do not resend the queue many
 * times. */
static status send_queue(struct txn *t, struct kv_item *const *more, size_t count, struct arena *a)
{
    struct batches *b = t->batches;
    size_t          before = b->first;

    if (kv_bug_is_planted(t->system->kv, KV_BUG_BATCH_UNSETTLED))
        return STATUS_OK;
    TRY_RETURN(send_window(t, b->count - b->first, more, count, a));
    while (b->first < b->count) {
        size_t window = MIN(b->count - b->first, 2 * (b->first - before) + WINDOW_MIN);

        before = b->first;
        TRY_RETURN(send_window(t, window, NULL, 0, NULL));
    }
    return STATUS_OK;
}

static void empty_queue(struct batches *b, status failure)
{
    b->first = b->count = b->size = 0;
    if (st_ok(b->failure) && !st_ok(failure))
        b->failure = status_copy(failure);
}

status defer_send(struct txn *t, struct kv_item *const *more, size_t count, struct arena *a)
{
    struct batches *b = t->batches;
    status          st;

    if (!st_ok(b->failure))
        return status_copy(b->failure);
    if (b->count + count == 0)
        return STATUS_OK;
    if (b->count == 0) {
        st = try_batch(t, more, count, a);
    } else {
        st = send_queue(t, more, count, a);
        empty_queue(b, st);
    }
    b->kept_stage = ++t->kv.owner.stage;
    return st;
}

status txn_flush_locks(struct txn *t)
{
    return LIKELY(t->batches == NULL) ? STATUS_OK : defer_send(t, NULL, 0, NULL);
}

/* ---- begin and end ---- */

void txn_defer_begin(struct txn *t)
{
    t->defer_depth++;
}

/* Compares only the codes, because the error may have gained a context on its way here. */
static bool is_known_failure(const struct txn *t, status st)
{
    return t->batches != NULL && !st_ok(st) && !st_ok(t->batches->failure) &&
           status_code(st) == status_code(t->batches->failure);
}

/* The error surfaced in a routine that the statement called. The routine added its context, and the
 * duplicate handler ran with the routine's role and settings. Build the error again for the
 * statement. */
static status MAY_YIELD fail_as_statement(struct batches *b)
{
    if (b->duplicate.on_duplicate != NULL) {
        st_clear(b->failure);
        b->failure = STATUS_OK; /* the handler may read */
        b->failure = duplicate_error(&b->duplicate);
    }
    return status_copy(b->failure);
}

/* A nested statement writes only when no lock is deferred. So the first statement that ends after a
 * failure is the one that caused it. */
status txn_defer_end(struct txn *t, status st)
{
    status earlier = STATUS_OK;

    ASSERT(t->defer_depth > 0);
    if (txn_has_deferred(t) &&
        (t->state != TXN_ACTIVE || (!st_ok(st) && env_cancelled(t->system->env)) ||
         status_code(st) == ST_CANCELLED)) {
        st = st_ok(st) ? txn_check(t) : st;
        empty_queue(t->batches, st);
    } else if (!is_known_failure(t, st)) {
        earlier = txn_flush_locks(t);
    } else if (!t->batches->is_blamed && status_fields(st)->context != NULL) {
        earlier = fail_as_statement(t->batches);
    }
    if (UNLIKELY(t->batches != NULL))
        t->batches->is_blamed = !st_ok(t->batches->failure);
    t->defer_depth--;
    if (st_ok(earlier))
        return st;
    st_clear(st);
    return earlier;
}

void defer_forget(struct txn *t)
{
    st_clear(t->batches->failure);
    t->batches->failure = STATUS_OK;
    t->batches->duplicate = (struct deferred){0};
    t->batches->is_blamed = false;
    ASSERT(t->batches->count == 0);
}

status txn_get_written(struct txn *t, slice key, struct arena *a, slice *value)
{
    struct own_write own;

    TRY_RETURN(txn_find_own(t, key, UINT32_MAX, a, &own));
    if (!own.is_one || own.tombstone)
        return STATUS_NO_DATA;
    *value = arena_copy(a, own.value);
    return STATUS_OK;
}
