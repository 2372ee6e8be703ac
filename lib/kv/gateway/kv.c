#include "kv/kv.h"

#include "base/assert.h"
#include "env/store_thread.h"
#include "kv/batch.h"
#include "kv/gateway/claims.h"
#include "kv/gateway/dispatch.h"
#include "kv/util/hash.h"
#include "rpc/version.h"

enum { LOCK_US = 2 * 1000 * 1000 }; /* per lock attempt; then the leaseholder is looked up again */

/* ---- point reads ---- */

static void put_read_at(Kv__ReadAt *out, const struct kv_read *read)
{
    kv__read_at__init(out);
    out->ts = read->ts;
    out->limit = read->limit;
    out->untracked = read->untracked;
    out->as_of = read->as_of;
    out->records_limit = read->records_limit;
}

static void take_version(struct engine_value *out, const Kv__Version *v)
{
    *out = (struct engine_value){0};
    if (v == NULL)
        return;
    out->found = v->found;
    out->tombstone = v->tombstone;
    out->ts = v->ts;
    out->value = pb_slice(v->value);
}

status ask_malformed(const struct ask *q)
{
    return status_new(ST_PROTOCOL_VIOLATION, "unexpected response type from node %llu",
                      (unsigned long long)q->node);
}

/* ask_any_replica(), with the rows of the entries if `fetch` is not NULL. */
static status ask_and_fetch(struct kv *kv, struct kv_txn *t, struct ask *q, struct kv_fetch *fetch)
{
    Kv__Fetch *m;

    if (fetch == NULL || !rpc_has_version(kv->options.rpc, RPC_VERSION_6))
        return ask_any_replica(kv, t, q);
    m = q->request.fetch = ARENA_NEW(q->arena, Kv__Fetch);
    kv__fetch__init(m);
    m->prefix = pb_bytes(fetch->prefix);
    m->offset = (uint32_t)fetch->offset;
    m->rows_max = (uint32_t)fetch->rows_max;
    TRY_RETURN(ask_any_replica(kv, t, q));
    fetch->count = q->answer != NULL ? q->answer->n_fetched : 0;
    fetch->rows = ARENA_ARRAY(q->arena, struct kv_fetched, fetch->count + 1);
    for (size_t i = 0; i < fetch->count; i++) {
        fetch->rows[i].key = pb_slice(q->answer->fetched[i]->key);
        take_version(&fetch->rows[i].version, q->answer->fetched[i]->version);
    }
    return STATUS_OK;
}

status get_elsewhere(struct kv *kv, struct kv_txn *t, const struct kv_read *read, slice key,
                     struct arena *a, struct engine_value *out, struct kv_fetch *fetch, bool *moved)
{
    struct env                 *env = on_worker() ? running_worker : kv->env;
    SCOPED(arena) struct arena *scratch = a == NULL ? arena_new(env_heap(env), NULL) : NULL;
    struct ask                  q;
    Kv__ReadAt                  at;
    Kv__Get                     get;

    ask_init(&q, key, a != NULL ? a : scratch);
    put_read_at(&at, read);
    kv__get__init(&get);
    get.key = pb_bytes(key);
    get.at = q.at = &at;
    get.without_value = a == NULL;
    q.request.of_case = KV__REQUEST__OF_GET;
    q.request.get = &get;
    TRY_RETURN(ask_and_fetch(kv, t, &q, fetch));
    *moved = q.answer == NULL;
    if (*moved)
        return STATUS_OK;
    if (q.answer->of_case != KV__ANSWER__OF_VERSION)
        return ask_malformed(&q);
    t->round_trips++;
    t->reads++;
    take_version(out, q.answer->version);
    return STATUS_OK;
}

status kv_get_and_fetch(struct kv *kv, struct kv_txn *t, struct kv_read *read, slice key,
                        uint64_t hash, struct arena *a, struct engine_value *out,
                        struct kv_fetch *fetch)
{
    bool moved;

    if (on_worker())
        return dispatch_get(kv, t, read, key, hash, a, out, fetch);
    DASSERT(read->limit >= read->ts && (fetch == NULL || a != NULL));
    read->txn_id = t->owner.id;
    read->observed = 0;
    read->records_limit = t->records_limit;
    do {
        TRY_RETURN(local_get(kv->store, read, key, hash, a, out, &moved));
        if (UNLIKELY(moved) && read_lease_get(kv, t, read, key, hash, a, out))
            break;
        if (UNLIKELY(moved))
            TRY_RETURN(get_elsewhere(kv, t, read, key, a, out, fetch, &moved));
    } while (UNLIKELY(moved));
    return STATUS_OK;
}

status kv_get(struct kv *kv, struct kv_txn *t, struct kv_read *read, slice key, uint64_t hash,
              struct arena *a, struct engine_value *out)
{
    return kv_get_and_fetch(kv, t, read, key, hash, a, out, NULL);
}

/* ---- scans ---- */

status take_rows(const struct ask *q, struct kv_scan *scan)
{
    const Kv__Rows *rows = q->answer->rows;

    if (q->answer->of_case != KV__ANSWER__OF_ROWS || rows->ended > KV_SCAN_UNCERTAIN)
        return ask_malformed(q);
    scan->rows = ARENA_ARRAY(scan->arena, struct kv_row, rows->n_rows + 1);
    scan->row_count = rows->n_rows;
    for (size_t i = 0; i < rows->n_rows; i++)
        scan->rows[i] = (struct kv_row){.key = pb_slice(rows->rows[i]->key),
                                        .value = pb_slice(rows->rows[i]->value),
                                        .ts = rows->rows[i]->ts};
    scan->ended = (enum kv_scan_end)rows->ended;
    scan->resume = pb_slice(rows->resume);
    scan->uncertain_ts = rows->uncertain_ts;
    return STATUS_OK;
}

status scan_elsewhere(struct kv *kv, struct kv_txn *t, const struct kv_read *read,
                      struct kv_scan *scan, struct kv_fetch *fetch, bool *moved)
{
    struct ask q;
    Kv__ReadAt at;
    Kv__Scan   m;
    Kv__Span   span;

    ask_init(&q, scan->reverse ? key_below(scan->arena, scan->end) : scan->start, scan->arena);
    put_read_at(&at, read);
    put_span(&span, scan->start, scan->end);
    kv__scan__init(&m);
    m.span = &span;
    m.at = q.at = &at;
    m.reverse = scan->reverse;
    m.with_ts = scan->with_ts;
    m.deleted_after = scan->deleted_after;
    m.changed_after = scan->changed_after;
    m.rows_max = scan->rows_max;
    m.bytes_max = scan->bytes_max;
    q.request.of_case = KV__REQUEST__OF_SCAN;
    q.request.scan = &m;
    TRY_RETURN(ask_and_fetch(kv, t, &q, fetch));
    *moved = q.answer == NULL;
    if (*moved)
        return STATUS_OK;
    t->round_trips++;
    t->reads++;
    return take_rows(&q, scan);
}

status kv_scan_and_fetch(struct kv *kv, struct kv_txn *t, struct kv_read *read,
                         struct kv_scan *scan, struct kv_fetch *fetch)
{
    bool moved;

    if (on_worker())
        return dispatch_scan(kv, t, read, scan, fetch);
    DASSERT(read->limit >= read->ts);
    read->txn_id = t->owner.id;
    read->observed = 0;
    read->records_limit = t->records_limit;
    do {
        TRY_RETURN(local_scan(kv->store, read, scan, &moved));
        if (UNLIKELY(moved) && scan->changed_after == 0 && read_lease_scan(kv, t, read, scan))
            break;
        if (UNLIKELY(moved))
            TRY_RETURN(scan_elsewhere(kv, t, read, scan, fetch, &moved));
    } while (UNLIKELY(moved));
    return STATUS_OK;
}

status kv_scan(struct kv *kv, struct kv_txn *t, struct kv_read *read, struct kv_scan *scan)
{
    return kv_scan_and_fetch(kv, t, read, scan, NULL);
}

/* ---- locks ---- */

status locks_were_lost(void)
{
    status st = status_new(ST_SERIALIZATION,
                           "could not serialize access: the transaction has lost its locks");

    st = status_detail(status_with_cause(st, CAUSE_LOCK_LOSS),
                       "This node and the node that kept the locks were out of contact.");
    return status_hint(st, "Retry the transaction. If this repeats, look for stalled or overloaded "
                           "nodes with \"linera-admin doctor\".");
}

bool kv_is_lock_loss(status st)
{
    return status_cause(st) == CAUSE_LOCK_LOSS;
}

/* Record a granted lock. False: retry, because a new leaseholder has run its reclaim without it. */
static bool claim_lock(struct kv *kv, struct kv_txn *t, const struct kv_lock *l,
                       const struct ask *q, struct lease_id announced)
{
    const Kv__Locked *got = q->answer->locked;
    struct stamp      stamp = stamp_take(got->stamp);
    uint64_t served_us = MIN(on_any_clock(got->served_us), env_mono_us(kv->env) - q->sent_us);

    if (announced.term != 0 && !is_same_term(announced, stamp.lease))
        return false;
    stamp.node = q->node;
    grant_note(l->span != NULL ? claim_add_span(kv, t, &stamp, l->key, l->span->end)
                               : claim_add(kv, t, &stamp, l->key, l->strength, t->owner.stage),
               q->sent_us + served_us, true);
    return true;
}

static status lock_elsewhere(struct kv *kv, struct kv_txn *t, struct kv_lock *l, bool *moved)
{
    SCOPED(arena)
    struct arena       *scratch = l->arena == NULL ? arena_new(env_heap(kv->env), NULL) : NULL;
    struct ask          q;
    Kv__Lock            m;
    const Kv__Locked   *got;
    struct lock_request lock_request = {.ask = &q};
    status              st;

    ask_init(&q, l->key, l->arena != NULL ? l->arena : scratch);
    q.waits = true;
    q.timeout_us = LOCK_US;
    q.until_us = l->timeout_us != 0 ? env_deadline(kv->env, l->timeout_us) : 0;
    kv__lock__init(&m);
    m.key = pb_bytes(l->key);
    m.strength = l->strength;
    m.wait = l->wait;
    m.read = l->read;
    m.without_value = l->arena == NULL;
    m.note = l->note;
    m.read_ts = l->read_ts;
    m.asks_deletions = l->asks_deletions;
    if (l->span != NULL)
        m.last = pb_bytes(l->span->last);
    m.stage = t->owner.stage;
    q.request.of_case = KV__REQUEST__OF_LOCK;
    q.request.lock = &m;
    t->lock_request = &lock_request;
    st = ask(kv, t, &q);
    t->lock_request = NULL;
    TRY_RETURN(st);
    *moved = q.answer == NULL;
    if (*moved)
        return STATUS_OK;
    if (q.answer->of_case != KV__ANSWER__OF_LOCKED)
        return ask_malformed(&q);
    t->round_trips++;
    got = q.answer->locked;
    l->granted = got->granted;
    l->waited |= got->waited;
    l->noted_ts = got->noted_ts;
    l->has_no_deletions = got->has_no_deletions;
    take_version(&l->newest, got->newest);
    if (got->stamp == NULL ||
        (l->granted && l->note && l->noted_ts < MAX(l->read_ts, l->newest.ts)))
        return ask_malformed(&q);
    if (l->span != NULL && slice_cmp(l->span->end = pb_slice(got->end), l->key) <= 0)
        return ask_malformed(&q);
    *moved = l->granted && !claim_lock(kv, t, l, &q, lock_request.announced);
    return STATUS_OK;
}

status kv_lock(struct kv *kv, struct kv_txn *t, struct kv_lock *l)
{
    bool moved;

    if (on_worker())
        return dispatch_lock(kv, t, l);
    DASSERT(t->lock_request == NULL && t->batch == NULL); /* one lock request at a time */
    l->waited = false;
    do {
        if (UNLIKELY(t->owner.lost))
            return locks_were_lost();
        l->noted_ts = 0;
        TRY_RETURN(local_lock(kv->store, &t->owner, l, &moved));
        if (UNLIKELY(moved) && lease_cover(kv, t, l))
            break;
        if (UNLIKELY(moved) && l->only_here) {
            l->is_elsewhere = true;
            break;
        }
        if (UNLIKELY(moved))
            TRY_RETURN(lock_elsewhere(kv, t, l, &moved));
        else if (l->granted && !kv_is_alone(kv))
            own_lock_note(kv, t, l);
    } while (UNLIKELY(moved));
    return STATUS_OK;
}

static status lock_span(struct kv *kv, struct kv_txn *t, slice first, slice last, bool *is_granted)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    struct kv_lock_span         span = {.last = last, .end = first};

    *is_granted = true;
    while (*is_granted && slice_cmp(span.end, last) <= 0) {
        struct kv_lock l = {.key = span.end,
                            .hash = key_hash(span.end),
                            .strength = LOCK_UPDATE,
                            .wait = LOCK_SKIP,
                            .arena = a,
                            .span = &span};

        TRY_RETURN(kv_lock(kv, t, &l));
        *is_granted = l.granted;
    }
    return STATUS_OK;
}

status kv_lock_span(struct kv *kv, struct kv_txn *t, slice first, slice last, bool *is_granted)
{
    return (on_worker() ? dispatch_lock_span : lock_span)(kv, t, first, last, is_granted);
}

/* Read the key again at the current leaseholder. A refresh would start at the version's timestamp,
 * which may be below that store's GC threshold. */
static status note_read_elsewhere(struct kv *kv, struct kv_txn *t, const struct kv_lock *l,
                                  hlc_ts ts)
{
    struct kv_read      read = {.ts = ts, .limit = ts};
    struct engine_value v;

    TRY_RETURN(kv_get(kv, t, &read, l->key, l->hash, NULL, &v));
    return v.found && v.ts > l->newest.ts ? locks_have_moved() : STATUS_OK;
}

status kv_note_read(struct kv *kv, struct kv_txn *t, const struct kv_lock *l, hlc_ts ts)
{
    if (l->noted_ts != 0 && ts > l->noted_ts)
        return status_new(ST_PROTOCOL_VIOLATION,
                          "a locking read was recorded at too low a timestamp");
    if (l->noted_ts != 0)
        return STATUS_OK;
    if (on_worker())
        return dispatch_note_read(kv, t, l, ts);
    return local_note_read(kv->store, t->owner.id, l, ts) ? STATUS_OK
                                                          : note_read_elsewhere(kv, t, l, ts);
}

void kv_undo_locks(struct kv *kv, struct kv_txn *t, uint32_t stage)
{
    if (on_worker()) {
        dispatch_undo_locks(kv, t, stage);
        return;
    }
    ASSERT(stage < t->owner.stage);
    leases_uncover(t, stage);
    claims_undo(kv, t, stage);
    participants_undo(kv, t, stage);
    local_undo_locks(kv->store, &t->owner, stage);
}

bool kv_keeps_waiting(const struct kv *kv, const struct kv_txn *t)
{
    if (on_worker())
        return dispatch_keeps_waiting(kv, t);
    return local_keeps_waiting(kv->store, &t->owner);
}

void kv_end(struct kv *kv, struct kv_txn *t, bool may_yield)
{
    if (on_worker()) {
        dispatch_end(kv, t, may_yield);
        return;
    }
    t->has_ended = true;
    own_leases_forget(t);
    if (UNLIKELY(t->global.ids != NULL)) {
        heap_free(t->global.ids);
        t->global = (struct global_set){0};
        t->global_capacity = 0;
    }
    if (UNLIKELY(t->covers != NULL))
        leases_uncover(t, 0);
    if (UNLIKELY(t->claims != NULL))
        claims_end(kv, t);
    if (UNLIKELY(t->participants != NULL))
        participants_end(kv, t);
    local_release_locks(kv->store, &t->owner, may_yield);
}

/* ---- counters and sizes ---- */

static status counter_elsewhere(struct kv *kv, Kv__Counter *m, slice key, int64_t *value,
                                bool *found, bool *moved)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    struct ask                  q;

    ask_init(&q, key, a);
    q.request.of_case = KV__REQUEST__OF_COUNTER;
    q.request.counter = m;
    TRY_RETURN(ask(kv, NULL, &q));
    *moved = q.answer == NULL;
    if (*moved)
        return STATUS_OK;
    if (q.answer->of_case != KV__ANSWER__OF_NUMBER)
        return ask_malformed(&q);
    *value = q.answer->number->value;
    *found = q.answer->number->found;
    return STATUS_OK;
}

STORE_THREAD_CALL(status, kv_increment, (struct kv *, kv), (struct kv_increment *, i));

status kv_increment(struct kv *kv, struct kv_increment *i)
{
    Kv__Counter m;
    bool        moved, found;

    if (on_worker())
        return kv_increment_on_store_thread(kv, i);
    kv__counter__init(&m);
    m.key = pb_bytes(i->key);
    m.write = true;
    m.delta = i->delta;
    m.set = i->set;
    do {
        TRY_RETURN(local_increment(kv->store, i, &moved));
        if (UNLIKELY(moved))
            TRY_RETURN(counter_elsewhere(kv, &m, i->key, &i->value, &found, &moved));
    } while (UNLIKELY(moved));
    return STATUS_OK;
}

STORE_THREAD_CALL(status, kv_counter_get, (struct kv *, kv), (slice, key), (int64_t *, value),
                  (bool *, found));

status kv_counter_get(struct kv *kv, slice key, int64_t *value, bool *found)
{
    Kv__Counter m;
    bool        moved;

    if (on_worker())
        return kv_counter_get_on_store_thread(kv, key, value, found);
    kv__counter__init(&m);
    m.key = pb_bytes(key);
    do {
        TRY_RETURN(local_counter_get(kv->store, key, value, found, &moved));
        if (UNLIKELY(moved))
            TRY_RETURN(counter_elsewhere(kv, &m, key, value, found, &moved));
    } while (UNLIKELY(moved));
    return STATUS_OK;
}

/* The size within the span's first range. *resume is the start of the next range, or empty at the
 * end. */
static status first_range_size(struct kv *kv, slice start, slice end, struct arena *a,
                               uint64_t *size, slice *resume)
{
    struct ask q;
    Kv__Size   m;
    Kv__Span   span;

    ask_init(&q, start, a);
    put_span(&span, start, end);
    kv__size__init(&m);
    m.span = &span;
    q.request.of_case = KV__REQUEST__OF_SIZE;
    q.request.size = &m;
    TRY_RETURN(ask_anywhere(kv, &q));
    if (q.answer->of_case != KV__ANSWER__OF_NUMBER)
        return ask_malformed(&q);
    *size = (uint64_t)q.answer->number->value;
    *resume = pb_slice(q.answer->number->resume);
    return resume->size == 0 || slice_cmp(*resume, start) > 0 ? STATUS_OK : ask_malformed(&q);
}

static status span_size(struct kv *kv, slice start, slice end, uint64_t *size)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);

    for (*size = 0;;) {
        uint64_t part = 0;
        slice    resume = SLICE_EMPTY;

        TRY_RETURN(first_range_size(kv, start, end, a, &part, &resume));
        *size += part;
        if (resume.size == 0)
            return STATUS_OK;
        start = resume;
    }
}

STORE_THREAD_CALL(status, span_size, (struct kv *, kv), (slice, start), (slice, end),
                  (uint64_t *, size));

status kv_span_size(struct kv *kv, slice start, slice end, uint64_t *size)
{
    return VIA_STORE_THREAD(span_size)(kv, start, end, size);
}
