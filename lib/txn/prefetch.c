/* Prefetching (batch.h): expected requests, and the cached responses of remote stores.
 *
 * An entry is one request and, once it is served, its response. A response is used only while the
 * store would return the same one. Any entry may be dropped at any time; the caller then queries
 * the store itself. */
#include "base/assert.h"
#include "env/store_thread.h"
#include "kv/util/hash.h"
#include "txn/knobs.h"
#include "txn/speculate_internal.h"

enum {
    WINDOW_MAX = KV_BATCH_ITEMS_MAX / 2,
    WINDOW_MIN = 4,
    WINDOW_SIZE = 512 << 10,  /* bytes of keys */
    KEPT_SIZE_MAX = 16 << 10, /* of a value that a single request has read */
};

_Static_assert((int)TXN_PREVIEW_ROWS_MAX == (int)KV_BATCH_SCAN_ROWS, "a preview has all rows");

struct prefetch_list {
    struct arena          *arena; /* of its generation */
    struct prefetch_entry *first;
    uint32_t               step, number;
    size_t                 window; /* entries in the next batch; few after a conflict */
    bool                   was_sent;
};

struct prefetch_entry {
    struct kv_item         item;
    struct prefetch_entry *next;
    struct prefetch_list  *list; /* NULL: the response to a single request */
    uint32_t               step; /* txn.steps of the statement that created it */
    bool                   by_get, reads_all_first;
    /* The snapshot at which a read was served. */
    uint32_t               snapshot;
    hlc_ts                 read_ts;
    hlc_ts current_ts, current_limit; /* of a current scan, which has no snapshot; else 0 */
};

/* ---- memory ---- */

static void generation_init(struct generation *g, struct txn *t)
{
    g->arena = arena_new(env_heap(t->system->env), t->account);
    umap_init(&g->by_hash, env_heap(t->system->env));
}

static void generation_deinit(struct generation *g)
{
    umap_deinit(&g->by_hash);
    arena_free(g->arena);
}

struct batches *batches_of(struct txn *t)
{
    if (t->batches == NULL) {
        t->batches = ARENA_NEW(t->arena, struct batches);
        generation_init(&t->batches->young, t);
    }
    return t->batches;
}

void batches_free(struct txn *t)
{
    struct batches *b = t->batches;

    if (b == NULL)
        return;
    generation_deinit(&b->young);
    if (b->old.arena != NULL)
        generation_deinit(&b->old);
    heap_free(b->queue);
    st_clear(b->failure);
    t->batches = NULL;
}

static void rotate_generations(struct txn *t)
{
    struct batches   *b = batches_of(t);
    struct generation dropped = b->old;

    if (!KNOB_REACHED(arena_size(b->young.arena), PREFETCH_GENERATION_SIZE))
        return;
    if (dropped.arena == NULL)
        generation_init(&dropped, t);
    arena_reset(dropped.arena);
    umap_reset(&dropped.by_hash);
    b->old = b->young;
    b->young = dropped;
    b->list = NULL;
}

static struct prefetch_entry *find(const struct txn *t, slice key, uint64_t hash)
{
    const struct batches  *b = t->batches;
    struct prefetch_entry *w = umap_get(&b->young.by_hash, hash);

    if (w == NULL && b->old.arena != NULL)
        w = umap_get(&b->old.by_hash, hash);
    return w != NULL && slice_eq(w->item.key, key) ? w : NULL;
}

static struct prefetch_entry *add(struct txn *t, enum kv_item_kind kind, slice key, uint64_t hash)
{
    struct generation     *g = &t->batches->young;
    struct prefetch_entry *w = ARENA_NEW(g->arena, struct prefetch_entry);

    w->step = t->steps;
    w->item.kind = kind;
    w->item.key = arena_copy(g->arena, key);
    w->item.with_value = true;
    umap_put(&g->by_hash, hash, w);
    return w;
}

/* ---- validity of cached responses ---- */

static bool is_expected(const struct txn *t, const struct prefetch_entry *w)
{
    return w->list != NULL && w->step == t->steps && w->list->number > t->batches->void_lists;
}

static bool is_stale_ok(const struct txn *t)
{
    return kv_bug_is_planted(t->system->kv, KV_BUG_BATCH_STALE);
}

/* Whether the version returned with a lock is the newest one at the read timestamp. At READ
 * COMMITTED a later statement need not record its read: it is enough that the lock excludes
 * writers. */
static bool lock_answers(const struct txn *t, const struct prefetch_entry *w)
{
    bool keeps_writers_out = w->item.outcome == KV_ITEM_SERVED && w->item.strength >= LOCK_SHARE;

    if (!keeps_writers_out && w->step != t->steps)
        return false;
    if (w->item.outcome == KV_ITEM_OPEN || w->item.outcome == KV_ITEM_SKIPPED)
        return w->item.outcome == KV_ITEM_SKIPPED;
    if (t->read_ts != 0 && (w->item.noted_ts >= t->read_ts || is_stale_ok(t)))
        return true;
    return t->isolation == TXN_READ_COMMITTED && keeps_writers_out;
}

static bool answers(const struct txn *t, const struct prefetch_entry *w)
{
    if (w->item.kind == KV_ITEM_LOCK)
        return lock_answers(t, w);
    if (w->current_ts != 0)
        return w->item.outcome == KV_ITEM_SERVED;
    return w->item.outcome == KV_ITEM_SERVED &&
           ((w->read_ts == t->read_ts && w->snapshot == t->kv.snapshot) ||
            (is_stale_ok(t) && w->item.version.ts <= w->read_ts && w->item.kind == KV_ITEM_GET));
}

/* ---- expecting ---- */

bool txn_has_remote_requests(const struct txn *t)
{
    return t->can_batch && (t->kv.round_trips > 0 || t->batches != NULL);
}

bool txn_should_read_ahead(const struct txn *t)
{
    return txn_has_remote_requests(t) && !kv_is_alone(t->system->kv);
}

bool txn_is_remote_prefix(const struct txn *t, slice prefix)
{
    return t->can_batch && (on_worker() || !kv_leads_prefix(t->system->kv, prefix));
}

bool txn_reads_remote_prefix(const struct txn *t, slice prefix)
{
    return t->can_batch && ((on_worker() && (txn_has_remote_requests(t) || speculates(t))) ||
                            !kv_leads_prefix(t->system->kv, prefix));
}

void txn_expect_list(struct txn *t)
{
    struct batches *b = batches_of(t);

    rotate_generations(t);
    b->last = NULL;
    b->list = ARENA_NEW(b->young.arena, struct prefetch_list);
    *b->list = (struct prefetch_list){
        .arena = b->young.arena, .step = t->steps, .number = ++b->lists, .window = WINDOW_MAX};
}

static struct prefetch_entry *expect(struct txn *t, enum kv_item_kind kind, slice key,
                                     uint64_t hash)
{
    struct batches        *b = t->batches;
    struct prefetch_entry *w;

    if (b->list == NULL || b->list->step != t->steps)
        txn_expect_list(t);
    w = add(t, kind, key, hash);
    w->list = b->list;
    if (b->last != NULL)
        b->last->next = w;
    else
        b->list->first = w;
    return b->last = w;
}

/* The key's entry, if it has a valid response or is in a list that has not been sent yet. */
static const struct prefetch_entry *find_useful(struct txn *t, slice key, uint64_t hash)
{
    const struct batches        *b = batches_of(t);
    const struct prefetch_entry *w = find(t, key, hash);

    return w != NULL && (answers(t, w) ||
                         (is_expected(t, w) && (w->list == b->list || !w->list->was_sent)))
               ? w
               : NULL;
}

static const struct keymap_node *written_node(const struct txn *t, slice key)
{
    const struct keymap_node *n = t->buffer.live > 0 ? keymap_find(&t->buffer.map, key) : NULL;

    return buffer_newest(n) != NULL ? n : NULL;
}

static void expect_get(struct txn *t, slice key, bool is_for_lock)
{
    uint64_t                     hash = key_hash(key);
    const struct prefetch_entry *w = find_useful(t, key, hash);
    const struct keymap_node    *n;

    if ((w != NULL && w->item.kind != KV_ITEM_SCAN) || txn_is_unstored(t, key, key))
        return;
    n = written_node(t, key);
    if (n != NULL && buffer_visible(n, txn_read_seq(t)) != NULL)
        return;
    if (speculates(t))
        speculate_want(t, KV_ITEM_GET, key, SLICE_EMPTY, is_for_lock);
    else
        (void)expect(t, KV_ITEM_GET, key, hash);
}

void txn_expect_get(struct txn *t, slice key)
{
    expect_get(t, key, false);
}

static void expect_scan(struct txn *t, slice start, slice end, const struct txn_scan_time *m,
                        bool is_long)
{
    uint64_t                     hash = key_hash(start);
    const struct prefetch_entry *known = find_useful(t, start, hash);
    struct prefetch_entry       *w;

    if ((end.size > 0 && slice_cmp(start, end) >= 0) || txn_is_unstored(t, start, end))
        return;
    if (known != NULL && (known->item.kind != KV_ITEM_SCAN ||
                          (slice_eq(known->item.end, end) && known->current_ts == m->ts)))
        return;
    if (speculates(t)) {
        speculate_want(t, KV_ITEM_SCAN, start, end, m->ts != 0);
        return;
    }
    w = expect(t, KV_ITEM_SCAN, start, hash);
    w->item.end = arena_copy(w->list->arena, end);
    w->item.is_long = is_long;
    w->current_ts = m->ts;
    w->current_limit = m->limit;
}

void txn_expect_scan(struct txn *t, slice start, slice end)
{
    expect_scan(t, start, end, &(struct txn_scan_time){0}, false);
}

void txn_expect_long_scan(struct txn *t, slice start, slice end)
{
    expect_scan(t, start, end, &(struct txn_scan_time){0}, true);
}

/* If the clock fails, the scan itself reports that. */
void txn_expect_current_scan(struct txn *t, slice start, slice end, struct txn_scan_time *m)
{
    status st = txn_scan_time_begin(t, m);

    if (st_ok(st))
        expect_scan(t, start, end, m, false);
    st_clear(st);
}

void txn_expect_lock(struct txn *t, slice key, const struct txn_expected_lock *how)
{
    uint64_t                     hash;
    const struct prefetch_entry *known;
    struct prefetch_entry       *w;

    if (t->as_of || key.size > TXN_KEY_SIZE_MAX || (how->was_seen && txn_has_claimed(t, key)))
        return;
    hash = key_hash(key);
    known = find_useful(t, key, hash);
    if (txn_is_private(t, key) || speculates(t)) {
        if (!how->is_insert)
            expect_get(t, key, true);
        return;
    }
    if (known != NULL && known->item.kind == KV_ITEM_LOCK &&
        known->item.strength >= how->strength &&
        (known->item.keep == how->keep || known->item.outcome == KV_ITEM_SERVED) &&
        (how->was_seen || !known->item.was_seen))
        return;
    if (written_node(t, key) != NULL && txn_holds(t, key, how->strength))
        return;
    w = expect(t, KV_ITEM_LOCK, key, hash);
    w->item.strength = how->strength;
    w->item.keep = how->keep;
    w->item.may_skip = how->may_skip;
    w->item.was_seen = how->was_seen;
    w->item.note = true;
    w->by_get = how->by_get;
    w->reads_all_first = how->reads_all_first;
}

/* ---- fetching ---- */

/* Turn the unserved lock requests from `w` on into plain reads. */
static void only_read(struct prefetch_entry *w)
{
    for (; w != NULL; w = w->next) {
        if (w->item.outcome == KV_ITEM_OPEN)
            w->item = (struct kv_item){.key = w->item.key, .kind = KV_ITEM_GET, .with_value = true};
        w->by_get = w->reads_all_first = false;
    }
}

/* A batch has one read timestamp, so current scans are sent without the deferred locks. */
static status send_items(struct txn *t, const struct prefetch_entry *first,
                         struct kv_item *const *items, size_t count)
{
    struct kv_read read = {.ts = first->current_ts, .limit = first->current_limit};

    if (read.ts == 0)
        return defer_send(t, items, count, first->list->arena);
    return txn_fail(t,
                    kv_try_batch(t->system->kv, &t->kv, &read, items, count, first->list->arena));
}

/* Send the entry, and the following ones that have no response. A single request is left to the
 * caller, who can wait for a lock, unless the response may save a second request. */
static status fetch(struct txn *t, struct prefetch_entry *first)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(t->system->env), NULL);
    struct prefetch_list       *list = first->list;
    struct kv_item            **items = NULL;
    size_t                      count = 0, capacity = 0, size = 0, served = 0;
    bool                        has_locks = false, has_reads = false;

    for (struct prefetch_entry *w = first; w != NULL && count < list->window && size < WINDOW_SIZE;
         w = w->next) {
        if (answers(t, w) || w->current_ts != first->current_ts)
            continue;
        ARENA_GROW(a, items, count, capacity);
        items[count++] = &w->item;
        size += w->item.key.size + w->item.end.size;
        has_locks |= w->item.kind == KV_ITEM_LOCK;
        has_reads |= w->item.kind != KV_ITEM_LOCK;
    }
    list->was_sent = true;
    if (count == 1 && !first->by_get && first->item.kind != KV_ITEM_SCAN && !txn_has_deferred(t))
        return STATUS_OK;
    first->by_get = false;
    if (has_reads)
        TRY_RETURN(txn_ensure_read_ts(t, 0));
    for (size_t i = 0; i < count; i++) {
        struct prefetch_entry *w = CONTAINER_OF(items[i], struct prefetch_entry, item);

        w->item.outcome = KV_ITEM_OPEN;
        w->read_ts = t->read_ts;
        w->snapshot = t->kv.snapshot;
    }
    status st = send_items(t, first, items, count);

    if (has_locks)
        t->batches->newest_lock = t->kv.owner.stage;
    for (size_t i = 0; i < count; i++)
        served += items[i]->outcome != KV_ITEM_OPEN;
    list->window = served == count ? MIN(2 * list->window, (size_t)WINDOW_MAX)
                                   : MIN(2 * served + WINDOW_MIN, (size_t)WINDOW_MAX);
    if (first->reads_all_first)
        only_read(first);
    TRY_RETURN(st);
    return txn_charge(t);
}

/* *is_known: the entry has a valid response. */
static status resolve(struct txn *t, struct prefetch_entry *w, bool *is_known)
{
    *is_known = answers(t, w);
    if (*is_known || !is_expected(t, w))
        return STATUS_OK;
    TRY_RETURN(fetch(t, w));
    *is_known = answers(t, w);
    return STATUS_OK;
}

status txn_lock_expected(struct txn *t)
{
    const struct prefetch_list *list = t->batches != NULL ? t->batches->list : NULL;

    for (struct prefetch_entry *w = list != NULL ? list->first : NULL; w != NULL; w = w->next) {
        bool is_known;

        w->by_get = true; /* so that even a single request is sent */
        TRY_RETURN(txn_enter(t));
        TRY_RETURN(resolve(t, w, &is_known));
        w->by_get = false;
        if (!is_known)
            return STATUS_NO_DATA;
    }
    return STATUS_OK;
}

void txn_discard_expected(struct txn *t, uint32_t mark)
{
    struct batches *b = batches_of(t);

    ASSERT(!txn_has_deferred(t));
    b->void_lists = b->lists;
    b->list = NULL;
    if (b->newest_lock >= mark && t->nested_stage <= mark && !speculates(t))
        txn_undo_locks(t, mark);
}

/* ---- answering ---- */

static struct prefetch_entry *find_lock(struct txn *t, slice key, uint64_t hash,
                                        enum lock_strength strength)
{
    struct prefetch_entry *w = find(t, key, hash);

    return w != NULL && w->item.kind == KV_ITEM_LOCK && w->item.strength >= strength ? w : NULL;
}

bool prefetch_has_lock(struct txn *t, slice key, enum lock_strength strength)
{
    const struct prefetch_entry *w;

    if (umap_count(&t->batches->young.by_hash) == 0)
        return false;
    w = find_lock(t, key, key_hash(key), strength);
    return w != NULL && w->item.outcome == KV_ITEM_SERVED && answers(t, w);
}

status prefetch_lock(struct txn *t, const struct txn_lock_request *q, struct kv_lock *l,
                     bool *is_known)
{
    struct prefetch_entry *w = find_lock(t, q->key, q->hash, q->strength);
    const struct kv_item  *item = w != NULL ? &w->item : NULL;

    *is_known = false;
    if (w == NULL || (item->was_seen && !q->was_seen) || (q->arena != NULL && !item->with_value))
        return STATUS_OK;
    TRY_RETURN(resolve(t, w, is_known));
    *is_known &= item->kind == KV_ITEM_LOCK;
    if (!*is_known)
        return STATUS_OK;
    if (item->outcome == KV_ITEM_SKIPPED) {
        w->item.outcome = KV_ITEM_OPEN; /* the holder may be gone when the next request comes */
        *is_known = q->wait == LOCK_SKIP;
        return STATUS_OK;
    }
    l->is_released = item->outcome == KV_ITEM_RELEASED;
    *is_known = !l->is_released || item->keep == q->keep;
    if (!*is_known)
        return STATUS_OK;
    if (q->note)
        TRY_RETURN(txn_ensure_read_ts(t, 0));
    l->granted = true;
    l->newest = copy_version(&item->version, q->arena);
    l->noted_ts = MAX(item->noted_ts, t->read_ts);
    if (item->strength == LOCK_KEY_SHARE && !txn_lock_found(l))
        w->item.outcome = KV_ITEM_OPEN; /* this lock does not exclude an insert */
    return STATUS_OK;
}

status prefetch_get(struct txn *t, slice key, uint64_t hash, struct arena *a,
                    struct engine_value *out, bool *is_known)
{
    struct prefetch_entry *w = find(t, key, hash);

    *is_known = false;
    if (w == NULL || w->item.kind == KV_ITEM_SCAN || w->item.was_seen || !w->item.with_value)
        return STATUS_OK;
    if (w->item.kind == KV_ITEM_GET || w->by_get)
        TRY_RETURN(resolve(t, w, is_known));
    else
        *is_known = answers(t, w);
    /* A lock returns the newest version, which may be above the snapshot. */
    if (w->item.kind == KV_ITEM_LOCK)
        *is_known &= w->item.outcome != KV_ITEM_SKIPPED && w->item.version.ts <= t->read_ts;
    if (*is_known)
        *out = copy_version(&w->item.version, a);
    return STATUS_OK;
}

status prefetch_scan(struct txn *t, struct kv_scan *scan, hlc_ts current_ts, bool *is_known)
{
    struct prefetch_entry *w = find(t, scan->start, key_hash(scan->start));
    const struct kv_scan  *got;

    *is_known = false;
    if (speculates(t))
        return speculate_scan(t, scan, current_ts != 0, is_known);
    if (w == NULL || w->item.kind != KV_ITEM_SCAN || scan->reverse || w->current_ts != current_ts ||
        !slice_eq(w->item.end, scan->end))
        return STATUS_OK;
    TRY_RETURN(resolve(t, w, is_known));
    if (!*is_known)
        return STATUS_OK;
    got = w->item.scan;
    scan->ended = got->ended;
    scan->uncertain_ts = got->uncertain_ts;
    scan->resume = arena_copy(scan->arena, got->resume);
    scan->row_count = got->row_count;
    scan->rows = ARENA_ARRAY(scan->arena, struct kv_row, got->row_count + 1);
    for (size_t i = 0; i < got->row_count; i++) {
        scan->rows[i].key = arena_copy(scan->arena, got->rows[i].key);
        scan->rows[i].value = arena_copy(scan->arena, got->rows[i].value);
    }
    return STATUS_OK;
}

static status preview_item(const struct kv_item *item, struct txn_preview *rows, size_t *count)
{
    if (item->outcome == KV_ITEM_OPEN)
        return STATUS_NO_DATA;
    if (item->kind == KV_ITEM_SCAN) {
        for (const struct kv_scan *s = item->scan;
             *count < MIN(s->row_count, (size_t)TXN_PREVIEW_ROWS_MAX); ++*count)
            rows[*count] = (struct txn_preview){s->rows[*count].key, s->rows[*count].value};
    } else if (item->version.found && !item->version.tombstone && item->with_value &&
               item->outcome != KV_ITEM_SKIPPED) {
        rows[(*count)++] = (struct txn_preview){item->key, item->version.value};
    }
    return STATUS_OK;
}

status txn_preview(struct txn *t, slice key, struct txn_preview *rows, size_t *count)
{
    struct prefetch_entry *w = t->batches != NULL ? find(t, key, key_hash(key)) : NULL;

    *count = 0;
    if (speculates(t)) {
        const struct kv_item *item = speculate_peek(t, key);

        return item != NULL ? preview_item(item, rows, count) : STATUS_OK;
    }
    if (w == NULL) /* the transaction has written it */
        return STATUS_OK;
    TRY_RETURN(txn_enter(t));
    if (!answers(t, w) && is_expected(t, w) && !w->list->was_sent)
        TRY_RETURN(fetch(t, w));
    return answers(t, w) ? preview_item(&w->item, rows, count) : STATUS_NO_DATA;
}

/* ---- single requests ---- */

static struct prefetch_entry *keep(struct txn *t, enum kv_item_kind kind, slice key, uint64_t hash,
                                   const struct engine_value *v, bool with_value)
{
    struct prefetch_entry *w;

    rotate_generations(t);
    w = add(t, kind, key, hash);
    w->item.outcome = KV_ITEM_SERVED;
    w->item.with_value =
        (with_value && v->value.size <= KEPT_SIZE_MAX) || !v->found || v->tombstone;
    w->item.version = copy_version(v, w->item.with_value ? t->batches->young.arena : NULL);
    return w;
}

void prefetch_keep_lock(struct txn *t, const struct kv_lock *l)
{
    struct prefetch_entry *w = keep(t, KV_ITEM_LOCK, l->key, l->hash, &l->newest, l->arena != NULL);

    w->item.strength = l->strength;
    w->item.noted_ts = l->noted_ts;
    t->batches->newest_lock = w->item.stage = t->kv.owner.stage;
}

/* Does not replace the entry of a lock, which is more useful. */
void prefetch_keep_get(struct txn *t, slice key, uint64_t hash, const struct engine_value *v)
{
    struct prefetch_entry *w = t->batches != NULL ? find(t, key, hash) : NULL;

    if (w != NULL && w->item.kind == KV_ITEM_LOCK)
        return;
    w = keep(t, KV_ITEM_GET, key, hash, v, true);
    w->read_ts = t->read_ts;
    w->snapshot = t->kv.snapshot;
}

struct kv_fetch *prefetch_allow(const struct txn *t, const struct kv_read *read,
                                struct kv_fetch *fetch)
{
    fetch->count = 0;
    return fetch->prefix.size > 0 && t->can_batch && !read->untracked && !speculates(t) &&
                   read->ts == t->read_ts && read->limit == t->limit_ts
               ? fetch
               : NULL;
}

void prefetch_keep_fetched(struct txn *t, const struct kv_fetch *fetch)
{
    for (const struct kv_fetched *row = fetch->rows; row < fetch->rows + fetch->count; row++)
        prefetch_keep_get(t, row->key, key_hash(row->key), &row->version);
}

/* Entries are not ordered by stage, so this checks all of them. */
static void forget_locks(struct generation *g, uint32_t stage)
{
    uint64_t hash;
    void    *value;

    for (size_t at = 0; g->arena != NULL && umap_next(&g->by_hash, &at, &hash, &value);) {
        struct prefetch_entry *w = value;

        if (w->item.kind == KV_ITEM_LOCK && w->item.stage >= stage)
            w->item.outcome = KV_ITEM_OPEN;
    }
}

void prefetch_unlock(struct txn *t, uint32_t stage)
{
    struct batches *b = t->batches;

    if (b->newest_lock < stage)
        return;
    forget_locks(&b->young, stage);
    forget_locks(&b->old, stage);
    b->newest_lock = stage - 1;
}
