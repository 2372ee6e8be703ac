#include "txn/speculate_internal.h"

#include "base/assert.h"
#include "kv/util/hash.h"
#include "range/keys.h"
#include "txn/knobs.h"

enum {
    DIRECT_TRIPS = 2, /* round trips before reads become misses: all items may need the same row */
    ANSWERS_SIZE_MAX = 16 << 20,
    WINDOW = KV_BATCH_ITEMS_MAX / 2,
    WINDOW_SIZE = 512 << 10, /* bytes of keys */
};

/* The speculation's snapshot. At READ COMMITTED the enclosing statement has an older one. */
struct snapshot {
    hlc_ts ts, limit;
};

/* A read at a snapshot, cached for all attempts. */
struct answer {
    struct snapshot at;
    struct kv_item  item;  /* KV_ITEM_OPEN: not fetched yet */
    unsigned        fetch; /* the number of the fetch that returned it; 0: read directly */
    struct answer  *alike; /* with the same hash */
};

/* A lock that the attempt has assumed instead of taking it. */
struct assumed_lock {
    struct kv_item item;
    size_t         position; /* of the item of work */
    uint32_t       stage;
    bool was_read, was_found; /* the attempt relies on the version; on the row's existence */
    bool is_released;
};

struct speculation {
    txn_savepoint_id savepoint;
    hlc_ts           ts, limit;
    struct arena    *arena;
    struct umap      answers; /* by the hash of their key */
    struct answer  **wanted;
    size_t           wanted_count, wanted_capacity;
    unsigned         fetches;
    bool             assumes_absence; /* for locked keys that were not fetched */
    uint32_t         real_stage;      /* no real lock has a later stage */

    /* State of the current attempt. */
    enum txn_attempt      state;
    size_t                position;
    uint64_t              trips_before;
    bool                  has_gained; /* it has used a result of the last fetch */
    struct readset        reads;      /* that must be current when the locks are held */
    struct arena         *lock_arena;
    struct umap           lock_by_hash; /* the last for each key */
    struct assumed_lock **locks;
    size_t                lock_count, lock_capacity;
};

static struct speculation *speculation_of(const struct txn *t)
{
    return t->batches->speculation;
}

/* ---- begin and end ---- */

uint64_t txn_round_trips(const struct txn *t)
{
    return t->kv.round_trips;
}

bool txn_is_speculating(const struct txn *t)
{
    return t != NULL && speculates(t);
}

/* A retried READ COMMITTED statement needs a certain snapshot for each step. */
bool txn_can_speculate(const struct txn *t)
{
    return txn_has_remote_requests(t) && !speculates(t) && !t->as_of &&
           (t->isolation != TXN_READ_COMMITTED || t->certainty == TXN_UNCERTAIN);
}

status txn_speculate_begin(struct txn *t)
{
    struct heap        *heap = env_heap(t->system->env);
    struct arena       *a;
    struct speculation *s;

    ASSERT(t->savepoint != NULL);
    ASSERT(!speculates(t) && !txn_has_deferred(t));
    txn_step(t);
    TRY_RETURN(txn_ensure_read_ts(t, 0));
    a = arena_new(heap, t->account);
    s = ARENA_NEW(a, struct speculation);
    *s = (struct speculation){.savepoint = t->savepoint->id,
                              .ts = t->read_ts,
                              .limit = t->limit_ts,
                              .arena = a,
                              .trips_before = t->kv.round_trips,
                              .lock_arena = arena_new(heap, t->account)};
    umap_init(&s->answers, heap);
    umap_init(&s->lock_by_hash, heap);
    readset_init(&s->reads, heap);
    batches_of(t)->speculation = s;
    return STATUS_OK;
}

void txn_speculate_end(struct txn *t)
{
    struct speculation *s = speculation_of(t);

    t->batches->speculation = NULL;
    readset_deinit(&s->reads);
    umap_deinit(&s->lock_by_hash);
    umap_deinit(&s->answers);
    arena_free(s->lock_arena);
    arena_free(s->arena);
}

bool speculate_restart(struct txn *t, txn_savepoint_id savepoint)
{
    struct speculation *s = speculation_of(t);

    if (savepoint != s->savepoint)
        return false;
    for (size_t i = 0; i < s->lock_count; i++) { /* the buffer records these as held */
        struct keymap_node *n = keymap_find(&t->buffer.map, s->locks[i]->item.key);

        if (n != NULL)
            txn_node_note(t, n, LOCK_NONE, true);
    }
    s->state = ATTEMPT_VALID;
    s->trips_before = t->kv.round_trips;
    readset_reset(&s->reads);
    umap_reset(&s->lock_by_hash);
    arena_reset(s->lock_arena);
    s->locks = NULL;
    s->lock_count = s->lock_capacity = 0;
    return true;
}

void speculate_resume_snapshot(struct txn *t)
{
    txn_begin_snapshot(t, speculation_of(t)->ts);
}

void txn_speculate_item(struct txn *t, size_t position)
{
    speculation_of(t)->position = position;
}

enum txn_attempt txn_attempt(const struct txn *t)
{
    if (!speculates(t))
        return ATTEMPT_VALID;
    return t->state == TXN_ACTIVE ? speculation_of(t)->state : ATTEMPT_DOOMED;
}

static status stop(struct speculation *s, enum txn_attempt why)
{
    s->state = MAX(s->state, why);
    return status_new(ST_IN_FAILED_TRANSACTION, "the speculative attempt cannot continue");
}

status txn_refuse_attempt(struct txn *t)
{
    return txn_is_speculating(t) ? stop(speculation_of(t), ATTEMPT_REFUSED) : STATUS_OK;
}

/* ---- cached reads ---- */

static bool is_answered(const struct answer *a)
{
    return a != NULL && a->item.outcome == KV_ITEM_SERVED;
}

static bool is_full(const struct speculation *s)
{
    return arena_size(s->arena) > ANSWERS_SIZE_MAX;
}

/* The snapshot of a read. A current read uses the speculation's: validation shows that nothing has
 * changed since. */
static struct snapshot snapshot_for(const struct txn *t, bool is_current)
{
    const struct speculation *s = speculation_of(t);

    if (is_current || t->read_ts == 0 || t->read_ts == s->ts)
        return (struct snapshot){s->ts, s->limit};
    return (struct snapshot){t->read_ts, MAX(t->limit_ts, t->read_ts)};
}

/* At the other levels, a different snapshot means that it has advanced, and may advance again. */
static bool serves_view(const struct txn *t)
{
    hlc_ts ts = speculation_of(t)->ts;

    return t->read_ts == ts ||
           (t->isolation == TXN_READ_COMMITTED && t->read_ts != 0 && t->read_ts < ts);
}

static struct answer *find(const struct speculation *s, struct snapshot at, const struct kv_item *q)
{
    struct answer *a = umap_get(&s->answers, key_hash(q->key));

    while (a != NULL &&
           !(a->at.ts == at.ts && a->item.kind == q->kind && a->item.is_reverse == q->is_reverse &&
             slice_eq(a->item.key, q->key) && slice_eq(a->item.end, q->end)))
        a = a->alike;
    return a;
}

static struct answer *find_or_add(struct speculation *s, struct snapshot at,
                                  const struct kv_item *q)
{
    struct answer *a = find(s, at, q);

    if (a != NULL)
        return a;
    a = ARENA_NEW(s->arena, struct answer);
    a->item = (struct kv_item){.kind = q->kind,
                               .key = arena_copy(s->arena, q->key),
                               .end = arena_copy(s->arena, q->end),
                               .is_reverse = q->is_reverse,
                               .with_value = true};
    a->at = at;
    a->alike = umap_put(&s->answers, key_hash(q->key), a);
    ARENA_GROW(s->arena, s->wanted, s->wanted_count, s->wanted_capacity);
    s->wanted[s->wanted_count++] = a;
    return a;
}

static const struct kv_item *use(struct speculation *s, const struct answer *a)
{
    s->has_gained |= a->fetch == s->fetches;
    return &a->item;
}

static status miss(struct speculation *s, struct snapshot at, const struct kv_item *q)
{
    if (is_full(s))
        return stop(s, ATTEMPT_REFUSED);
    (void)find_or_add(s, at, q);
    return stop(s, ATTEMPT_INVALID);
}

static bool may_ask(const struct txn *t, slice key)
{
    const struct speculation *s = speculation_of(t);

    return (s->state == ATTEMPT_VALID && t->kv.round_trips - s->trips_before < DIRECT_TRIPS) ||
           kv_leads_key(t->system->kv, key);
}

void speculate_want(struct txn *t, enum kv_item_kind kind, slice key, slice end, bool is_current)
{
    struct speculation *s = speculation_of(t);

    if (!is_full(s) && key.size <= TXN_KEY_SIZE_MAX)
        (void)find_or_add(s, snapshot_for(t, is_current || !serves_view(t)),
                          &(struct kv_item){.kind = kind, .key = key, .end = end});
}

const struct kv_item *speculate_peek(struct txn *t, slice key)
{
    struct speculation  *s = speculation_of(t);
    const struct answer *a = umap_get(&s->answers, key_hash(key));

    while (a != NULL && (a->item.is_reverse || !slice_eq(a->item.key, key)))
        a = a->alike;
    return a == NULL ? NULL : is_answered(a) ? use(s, a) : &a->item;
}

/* The next items that fit into one batch. */
static size_t window_of(struct kv_item *const *items, size_t count)
{
    size_t n = 0;

    for (size_t size = 0; n < MIN(count, (size_t)WINDOW) && size < WINDOW_SIZE; n++)
        size += items[n]->key.size + items[n]->end.size;
    return n;
}

static status send(struct txn *t, struct snapshot at, struct kv_item *const *items, size_t count,
                   struct arena *a)
{
    struct kv_read read = {.ts = at.ts, .limit = at.limit};

    return txn_fail(t, kv_try_batch(t->system->kv, &t->kv, &read, items, count, a));
}

/* Drop the requests that have a result. Puts those with the same snapshot as the first into
 * `items`, and returns their number. */
static size_t sift_wanted(struct speculation *s, struct kv_item **items)
{
    size_t kept = 0, count = 0;

    for (size_t i = 0; i < s->wanted_count; i++) {
        struct answer *a = s->wanted[i];

        if (is_answered(a))
            continue;
        a->fetch = s->fetches;
        s->wanted[kept++] = a;
        if (a->at.ts == s->wanted[0]->at.ts)
            items[count++] = &a->item;
    }
    s->wanted_count = kept;
    return count;
}

/* Random keys differ in each attempt, so their results are never used. Such keys are almost
 * certainly absent. Timestamps observed since the speculation's snapshot also bound the uncertainty
 * of an older snapshot. */
status txn_fetch_misses(struct txn *t, bool *may_help)
{
    SCOPED(arena) struct arena *scratch = arena_new(env_heap(t->system->env), t->account);
    struct speculation         *s = speculation_of(t);
    struct kv_item            **items = ARENA_ARRAY(scratch, struct kv_item *, s->wanted_count + 1);
    size_t                      before, count;

    ASSERT(t->read_ts == s->ts); /* observed timestamps belong to the snapshot */
    *may_help = s->fetches == 0 || s->has_gained || !s->assumes_absence;
    s->assumes_absence |= s->fetches > 0 && !s->has_gained;
    s->has_gained = false;
    s->fetches++;
    count = sift_wanted(s, items);
    do {
        before = s->wanted_count;
        if (before > 0 && *may_help)
            TRY_RETURN(send(t, s->wanted[0]->at, items, window_of(items, count), s->arena));
        count = sift_wanted(s, items);
    } while (s->wanted_count < before && !is_full(s));
    s->trips_before = t->kv.round_trips;
    return STATUS_OK;
}

/* ---- reads ---- */

/* At READ COMMITTED the enclosing statement has an older snapshot, and the transaction's observed
 * timestamps then belong to that one. In that state only a lock reads at the newer snapshot, and
 * its validation covers the uncertainty. */
static status ask_version(struct txn *t, struct snapshot at, const struct kv_item *q,
                          struct arena *a, struct engine_value *out)
{
    struct speculation *s = speculation_of(t);
    bool                is_certain = t->read_ts != at.ts;
    struct kv_read      read = {.ts = at.ts, .limit = is_certain ? at.ts : at.limit};
    uint64_t            round_trips = t->kv.round_trips;
    struct answer      *kept;

    TRY_RETURN(txn_fail(t, kv_get(t->system->kv, &t->kv, &read, q->key, key_hash(q->key), a, out)));
    if (t->kv.round_trips == round_trips || is_certain || a == NULL || is_full(s))
        return STATUS_OK;
    kept = find_or_add(s, at, q);
    kept->item.outcome = KV_ITEM_SERVED;
    kept->item.version = copy_version(out, s->arena);
    return STATUS_OK;
}

static status get_version(struct txn *t, struct snapshot at, slice key, struct arena *a,
                          struct engine_value *out)
{
    struct speculation  *s = speculation_of(t);
    const struct kv_item q = {.kind = KV_ITEM_GET, .key = key};
    const struct answer *known = find(s, at, &q);

    if (is_answered(known))
        *out = copy_version(&use(s, known)->version, a);
    else
        TRY_RETURN(may_ask(t, key) ? ask_version(t, at, &q, a, out) : miss(s, at, &q));
    return out->found && out->ts > at.ts ? stop(s, ATTEMPT_REFUSED) : STATUS_OK;
}

status speculate_get(struct txn *t, slice key, struct arena *a, struct engine_value *out,
                     bool *is_known)
{
    struct speculation *s = speculation_of(t);

    *is_known = serves_view(t) && !key_is_system(key);
    if (!*is_known)
        return STATUS_OK;
    if (t->isolation == TXN_READ_COMMITTED && t->read_ts == s->ts)
        readset_add_point(&s->reads, key);
    return get_version(t, snapshot_for(t, false), key, a, out);
}

static void copy_rows(const struct kv_scan *from, bool turns, struct kv_scan *to)
{
    to->ended = from->ended;
    to->resume = arena_copy(to->arena, from->resume);
    to->row_count = from->row_count;
    to->rows = ARENA_ARRAY(to->arena, struct kv_row, from->row_count + 1);
    for (size_t i = 0; i < from->row_count; i++) {
        const struct kv_row *row = &from->rows[turns ? from->row_count - 1 - i : i];

        to->rows[i].key = arena_copy(to->arena, row->key);
        to->rows[i].value = arena_copy(to->arena, row->value);
    }
}

static status ask_rows(struct txn *t, struct snapshot at, const struct kv_item *q,
                       struct kv_scan *scan)
{
    struct speculation *s = speculation_of(t);
    struct kv_read      read = {.ts = at.ts, .limit = at.limit};
    uint64_t            round_trips = t->kv.round_trips;
    struct answer      *kept;

    scan->block_rows_max = 0; /* a cached result must have plain rows */
    TRY_RETURN(txn_fail(t, kv_scan(t->system->kv, &t->kv, &read, scan)));
    if (t->kv.round_trips == round_trips || is_full(s))
        return STATUS_OK;
    kept = find_or_add(s, at, q);
    kept->item.outcome = KV_ITEM_SERVED;
    kept->item.scan = ARENA_NEW(s->arena, struct kv_scan);
    kept->item.scan->arena = s->arena;
    copy_rows(scan, false, kept->item.scan);
    return STATUS_OK;
}

/* A forward scan that reached the end of its span also serves a reverse scan. An older cluster
 * version can batch only forward scans. */
static status get_rows(struct txn *t, struct snapshot at, struct kv_scan *scan)
{
    struct speculation  *s = speculation_of(t);
    const struct kv_item upward = {.kind = KV_ITEM_SCAN, .key = scan->start, .end = scan->end};
    const struct kv_item q = {
        .kind = KV_ITEM_SCAN, .key = scan->start, .end = scan->end, .is_reverse = scan->reverse};
    const struct answer *same = find(s, at, &q);
    const struct answer *forward = scan->reverse ? find(s, at, &upward) : NULL;

    if (is_answered(same))
        copy_rows(use(s, same)->scan, false, scan);
    else if (is_answered(forward) && forward->item.scan->ended == KV_SCAN_DONE)
        copy_rows(use(s, forward)->scan, true, scan);
    else if (may_ask(t, scan->start))
        return ask_rows(t, at, &q, scan);
    else
        return miss(s, at, &q);
    return STATUS_OK;
}

status speculate_scan(struct txn *t, struct kv_scan *scan, bool is_current, bool *is_known)
{
    struct speculation *s = speculation_of(t);

    *is_known = (is_current || serves_view(t)) && !key_is_system(scan->start);
    if (!*is_known)
        return STATUS_OK;
    if (is_current || (t->isolation == TXN_READ_COMMITTED && t->read_ts == s->ts))
        readset_add_span(&s->reads, scan->start, scan->end);
    TRY_RETURN(get_rows(t, snapshot_for(t, is_current), scan));
    return scan->ended == KV_SCAN_UNCERTAIN ? stop(s, ATTEMPT_REFUSED) : STATUS_OK;
}

/* ---- locks ---- */

static status lock_table(struct txn *t, struct txn_lock_request q, struct kv_lock *out)
{
    speculation_of(t)->real_stage = t->kv.owner.stage;
    q.wait = LOCK_SKIP;
    TRY_RETURN(txn_ask_lock(t, &q, out));
    return out->granted ? STATUS_OK : txn_refuse_attempt(t);
}

static void assume(struct txn *t, const struct txn_lock_request *q, bool was_read, bool was_found)
{
    struct speculation  *s = speculation_of(t);
    struct assumed_lock *l = umap_get(&s->lock_by_hash, q->hash);

    if (l != NULL && !l->is_released && l->item.strength >= q->strength &&
        (!was_read || (l->was_read && l->was_found == was_found)) && slice_eq(l->item.key, q->key))
        return;
    l = ARENA_NEW(s->lock_arena, struct assumed_lock);
    *l = (struct assumed_lock){.item = {.key = arena_copy(s->lock_arena, q->key),
                                        .kind = KV_ITEM_LOCK,
                                        .strength = q->strength,
                                        .note = q->note},
                               .position = s->position,
                               .stage = t->kv.owner.stage,
                               .was_read = was_read,
                               .was_found = was_found};
    umap_put(&s->lock_by_hash, q->hash, l);
    ARENA_GROW(s->lock_arena, s->locks, s->lock_count, s->lock_capacity);
    s->locks[s->lock_count++] = l;
}

static bool has_written(const struct txn *t, slice key)
{
    return buffer_newest(keymap_find(&t->buffer.map, key)) != NULL;
}

/* A key that was not fetched appears to have a tombstone. So an insert succeeds, and no write
 * assumes that the key has never had a version. */
status speculate_lock(struct txn *t, const struct txn_lock_request *q, struct kv_lock *out)
{
    struct speculation  *s = speculation_of(t);
    const struct kv_item read = {.kind = KV_ITEM_GET, .key = q->key};
    struct snapshot      at = snapshot_for(t, true);
    bool                 needs_value = q->read && q->arena != NULL;
    bool                 was_read = needs_value || (q->note && !has_written(t, q->key));

    if (key_is_system(q->key))
        return lock_table(t, *q, out);
    if (KNOB_REACHED(s->lock_count, SPECULATION_LOCKS_MAX))
        return stop(s, ATTEMPT_REFUSED);
    *out = (struct kv_lock){.key = q->key,
                            .hash = q->hash,
                            .strength = q->strength,
                            .granted = true,
                            .newest = {.found = true, .tombstone = true},
                            .noted_ts = s->ts};
    if (was_read && (is_answered(find(s, at, &read)) ||
                     (needs_value && (!s->assumes_absence || may_ask(t, q->key)))))
        TRY_RETURN(get_version(t, at, q->key, q->arena, &out->newest));
    assume(t, q, was_read, txn_lock_found(out));
    t->asked_stage = t->kv.owner.stage;
    return STATUS_OK;
}

bool speculate_unlock(struct txn *t, uint32_t stage)
{
    struct speculation *s = speculation_of(t);

    for (size_t i = s->lock_count; i > 0 && s->locks[i - 1]->stage >= stage; i--)
        s->locks[i - 1]->is_released = true;
    return s->real_stage >= stage;
}

/* ---- validation ---- */

static bool holds(const struct txn *t, const struct assumed_lock *l)
{
    const struct engine_value *v = &l->item.version;
    bool                       is_newer = v->found && v->ts > speculation_of(t)->ts;

    if (l->item.outcome == KV_ITEM_OPEN)
        return false;
    if (!l->was_read)
        return !is_newer || t->isolation != TXN_SNAPSHOT;
    return !is_newer && l->was_found == (v->found && !v->tombstone);
}

/* A lock that the attempt has released is requested only for its version, and the store releases it
 * immediately. */
static status take_locks(struct txn *t, size_t *count)
{
    struct speculation *s = speculation_of(t);
    struct kv_item    **items = ARENA_ARRAY(s->lock_arena, struct kv_item *, s->lock_count + 1);
    size_t              total = 0;

    for (size_t i = 0; i < s->lock_count; i++) {
        struct assumed_lock *l = s->locks[i];

        if (l->is_released)
            l->item.keep = l->was_found ? LOCK_KEEP_IF_ABSENT : LOCK_KEEP_IF_FOUND;
        if (!l->is_released || l->was_read)
            items[total++] = &l->item;
    }
    for (size_t at = 0; at < total;) {
        size_t end = at + window_of(items + at, total - at);

        TRY_RETURN(send(t, snapshot_for(t, true), items + at, end - at, s->lock_arena));
        for (; at < end; at++) {
            const struct assumed_lock *l = CONTAINER_OF(items[at], struct assumed_lock, item);

            if (!holds(t, l)) {
                *count = l->position;
                return STATUS_OK;
            }
        }
    }
    return STATUS_OK;
}

/* The responses to the first refresh advance this node's clock past those of the stores. So the
 * second refresh covers everything that committed there before the locks were granted, however the
 * clocks differ. */
static status validate_reads(struct txn *t, size_t *count)
{
    const struct speculation *s = speculation_of(t);
    hlc_ts                    from = s->ts, to;
    bool                      has_changed = false;

    if (s->reads.count == 0 || (s->lock_count == 0 && t->isolation == TXN_READ_COMMITTED))
        return STATUS_OK;
    for (int round = 0; round < 2 && !has_changed; round++, from = to) {
        TRY_RETURN(hlc_now(t->system->clock, &to));
        TRY_RETURN(txn_fail(t, kv_refresh(t->system->kv, t->id, s->reads.spans, s->reads.count,
                                          from, to, &has_changed)));
    }
    if (has_changed)
        *count = 0;
    return STATUS_OK;
}

/* What a write does after a real lock. */
static void finish_lock(struct txn *t, const struct assumed_lock *l)
{
    struct keymap_node *n;

    if (l->item.version.found)
        t->floor_ts = MAX(t->floor_ts, l->item.version.ts + 1);
    else if (!l->is_released && l->item.strength >= LOCK_NO_KEY_UPDATE &&
             (n = keymap_find(&t->buffer.map, l->item.key)) != NULL)
        n->value2 |= NODE_NEVER_WRITTEN;
}

status txn_validate_attempt(struct txn *t, size_t *count)
{
    struct speculation *s = speculation_of(t);
    size_t              all = *count;
    uint32_t            stage = s->real_stage = ++t->kv.owner.stage;

    ASSERT(s->state == ATTEMPT_VALID);
    TRY_RETURN(take_locks(t, count));
    if (*count == all)
        TRY_RETURN(validate_reads(t, count));
    if (*count < all) {
        txn_undo_locks(t, stage);
        return STATUS_OK;
    }
    for (size_t i = 0; i < s->lock_count; i++)
        finish_lock(t, s->locks[i]);
    t->batches->kept_stage = ++t->kv.owner.stage;
    return txn_charge(t);
}
