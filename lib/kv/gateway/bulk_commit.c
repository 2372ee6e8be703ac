/* The gateway's side of a large transaction's commit, up to the decision.
 *
 * Each write takes one of three paths:
 * - Writes to fresh storage are written in place.
 * - Writes to system keys are kept for the deciding commit, because their readers must be notified.
 * - All others are staged. If they fit into one batch, they are kept too. */
#include "base/assert.h"
#include "base/sort.h"
#include "kv/gateway/bulk_internal.h"
#include "kv/gateway/bulk_encrypt.h"
#include "kv/gateway/dispatch.h"
#include "kv/util/hash.h"
#include "range/keys.h"
#include "rpc/message.h"

enum { LATCH_PAUSE_US = 20 * 1000 }; /* while another transaction's span latch conflicts */

struct spans {
    struct kv_span *all;
    size_t          count, capacity;
};

/* Writes that are not sent yet. */
struct chunk {
    struct buf file;
    size_t     batch_size;
};

/* A stream of chunks to consecutive ranges. */
struct stream {
    uint64_t   permit; /* 0: there is none */
    struct buf end;    /* of the keys that the permit covers */
};

struct large {
    struct bulk              *bulk;
    struct kv                *kv;
    struct kv_txn            *txn;
    const struct bulk_writes *writes;
    struct arena             *arena;
    struct spans              fresh, clears;
    struct spans              groups;  /* per group, from its first key in `rest` to its last */
    struct buf                last;    /* the last key of the last, still open group */
    struct buf                secrets; /* one for each group */
    struct spans  encrypted; /* the groups in the order of the secrets, while latches are taken */
    struct spans  latched;
    size_t        fresh_at;
    struct stream in_place, staged;
    struct chunk  fresh_writes, rest;
    size_t        chunk_weight; /* at which a chunk is full */
    struct engine_batch system, decision;
    uint64_t            staged_count;
    slice               key; /* of the record */
    Bulk__Record        record;
    hlc_ts              ts;     /* of all writes before the decision; 0: there are none */
    hlc_ts              closed; /* followers may read up to here without in-place writes */
};

static void spans_add(struct arena *a, struct spans *s, struct kv_span span)
{
    ARENA_GROW(a, s->all, s->count, s->capacity);
    s->all[s->count++] = span;
}

static bool span_has(struct kv_span span, slice key)
{
    return key_is_within(key, span.start, span.end);
}

/* ---- chunks ---- */

/* Get a write permit for the range of the span's first key. *end, in `a`, is the end of the range
 * or of the span. */
static status admit(struct large *l, struct kv_span span, struct arena *a, uint64_t *permit,
                    slice *end)
{
    Bulk__Request       q = bulk_request(BULK__REQUEST__KIND__ADMIT, l->txn->owner.id, span);
    const Bulk__Answer *answer;

    TRY_RETURN(bulk_call(l->bulk, &q, a, &answer));
    *permit = answer->permit;
    *end = pb_slice(answer->resume);
    /* Invariant 3: cleanup begins later, if at all, and then voids the permit. */
    return kv_confirm_locks(l->kv, l->txn, KV_LOCKS_CURRENT);
}

/* Send the writes from the key *at on that lie in one range, and advance *at. If the permit is void,
 * *at is unchanged. */
static status send_some(struct large *l, struct stream *s, slice file, struct buf *at, slice end,
                        hlc_ts ts)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(l->kv->env), NULL);
    SCOPED(buf) struct buf      clipped = {.heap = env_heap(l->kv->env)};
    const Bulk__Answer         *answer;
    Bulk__Request               q;

    if (s->permit == 0 || slice_cmp(buf_slice(at), buf_slice(&s->end)) >= 0) {
        TRY_RETURN(admit(l, (struct kv_span){buf_slice(at), end}, a, &s->permit, &end));
        buf_set(&s->end, end);
    }
    (void)buf_reserve(&clipped, file.size);
    TRY_RETURN(sorted_file_clip(file, buf_slice(at), buf_slice(&s->end), &clipped));
    q = bulk_request(BULK__REQUEST__KIND__WRITE, l->txn->owner.id,
                     (struct kv_span){buf_slice(at), buf_slice(&s->end)});
    q.permit = s->permit;
    q.ts = ts;
    q.batch = pb_bytes(buf_slice(&clipped));
    TRY_RETURN(bulk_call(l->bulk, &q, a, &answer));
    s->permit = answer->permit;
    if (s == &l->in_place && !bulk_has_bug(l->bulk, BULK_BUG_NOT_CLOSED))
        l->closed = MAX(l->closed, answer->ts);
    if (s->permit != 0)
        buf_set(at, pb_slice(answer->resume));
    return STATUS_OK;
}

/* All keys of the stream must be below `end`. */
static status send_all(struct large *l, struct stream *s, slice file, slice end, hlc_ts ts)
{
    SCOPED(buf) struct buf at = {.heap = env_heap(l->kv->env)};
    struct sorted_item     next;

    for (slice rest = file; sorted_file_take(&rest, &next); rest = file) {
        if (slice_cmp(buf_slice(&at), next.first) < 0)
            buf_set(&at, next.first);
        TRY_RETURN(send_some(l, s, file, &at, end, ts));
        sorted_file_skip(&file, buf_slice(&at));
    }
    ASSERT(file.size == 0);
    return STATUS_OK;
}

/* Returns whether the chunk is full. */
static bool chunk_add(const struct large *l, struct chunk *c, const struct sorted_item *item)
{
    buf_append_slice(&c->file, item->bytes);
    c->batch_size += item->batch_size;
    return bulk_weight(c->file.size, c->batch_size) >= l->chunk_weight;
}

static void chunk_reset(struct chunk *c)
{
    buf_reset(&c->file);
    c->batch_size = 0;
}

/* ---- the record ---- */

static status write_record(struct large *l, hlc_ts ts)
{
    SCOPED(buf) struct buf file = {.heap = env_heap(l->kv->env)};
    struct stream          s = {.end.heap = file.heap};
    status                 st;

    TRY_RETURN(sorted_file_put(&file, l->key, false, message_pack(&l->record.base, l->arena)));
    st = send_all(l, &s, buf_slice(&file), key_next(l->arena, l->key), ts);
    buf_deinit(&s.end);
    return st;
}

/* Lock and write the record. Call before anything else is sent. */
static status begin(struct large *l)
{
    struct kv_lock lock = {.key = l->key, .hash = key_hash(l->key), .strength = LOCK_UPDATE};

    if (l->ts != 0)
        return STATUS_OK;
    if (!bulk_has_bug(l->bulk, BULK_BUG_NO_LOCK))
        TRY_RETURN(kv_lock(l->kv, l->txn, &lock));
    l->record.n_fresh = l->fresh.count;
    l->record.fresh = put_spans(l->arena, l->fresh.all, l->fresh.count);
    TRY_RETURN(hlc_now(l->kv->options.clock, &l->ts));
    return write_record(l, l->ts);
}

/* ---- the paths of the writes ---- */

static bool is_within(struct kv_span inner, struct kv_span outer)
{
    return slice_cmp(inner.start, outer.start) >= 0 && inner.end.size > 0 &&
           slice_cmp(inner.end, outer.end) <= 0;
}

/* A clear within fresh storage has nothing to clear. A clear that extends beyond it would remove
 * the in-place writes, so that storage is not treated as fresh. */
static void sort_out_clears(struct large *l)
{
    const struct bulk_writes *w = l->writes;
    bool                     *is_needless = ARENA_ARRAY(l->arena, bool, w->clear_count + 1);
    size_t                    first = 0;

    for (size_t i = 0; i < w->fresh_count; i++) {
        struct kv_span fresh = w->fresh[i];
        bool           is_reached = false;

        while (first < w->clear_count && w->clears[first].end.size > 0 &&
               slice_cmp(w->clears[first].end, fresh.start) <= 0)
            first++;
        for (size_t k = first; k < w->clear_count && slice_cmp(w->clears[k].start, fresh.end) < 0;
             k++) {
            is_needless[k] = is_within(w->clears[k], fresh);
            is_reached |= !is_needless[k];
        }
        if (!is_reached)
            spans_add(l->arena, &l->fresh, fresh);
    }
    for (size_t k = 0; k < w->clear_count; k++) {
        if (!is_needless[k])
            spans_add(l->arena, &l->clears, w->clears[k]);
    }
}

/* Keys arrive in order. */
static bool is_fresh(struct large *l, slice key)
{
    while (l->fresh_at < l->fresh.count && slice_cmp(key, l->fresh.all[l->fresh_at].end) >= 0)
        l->fresh_at++;
    return l->fresh_at < l->fresh.count && slice_cmp(key, l->fresh.all[l->fresh_at].start) >= 0;
}

static status send_in_place(struct large *l)
{
    if (l->fresh_writes.file.size == 0)
        return STATUS_OK;
    TRY_RETURN(begin(l));
    TRY_RETURN(send_all(l, &l->in_place, buf_slice(&l->fresh_writes.file),
                        l->fresh.all[l->fresh.count - 1].end, l->ts));
    chunk_reset(&l->fresh_writes);
    return STATUS_OK;
}

/* Remove the writes of one staged value from *file. They belong to one *group. */
static slice take_staged(slice *file, slice *group)
{
    slice              all = *file, rest = all;
    size_t             batch_size = 0;
    struct sorted_item item;

    while (bulk_weight(all.size - file->size, batch_size) < BULK_ENTRY_SIZE &&
           sorted_file_take(&rest, &item)) {
        if (batch_size == 0)
            *group = bulk_group(item.first);
        else if (!slice_eq(bulk_group(item.first), *group))
            break;
        batch_size += item.batch_size;
        *file = rest;
    }
    return slice_make(all.data, all.size - file->size);
}

/* Stage `rest` as values that each fit into a Raft entry. */
static status stage(struct large *l)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(l->kv->env), NULL);
    SCOPED(buf) struct buf encrypted = {.heap = arena_heap(a)}, values = {.heap = arena_heap(a)};
    uint64_t               id = l->txn->owner.id;

    TRY_RETURN(begin(l));
    (void)buf_reserve(&values, l->rest.file.size + BULK_ENTRY_SIZE);
    for (slice file = buf_slice(&l->rest.file); file.size > 0; env_yield(l->kv->env)) {
        slice group = SLICE_EMPTY, value = take_staged(&file, &group);

        buf_reset(&encrypted);
        staged_encrypt(secrets_find(buf_slice(&l->secrets), group), l->staged_count, value,
                       &encrypted);
        TRY_RETURN(sorted_file_put(&values, bulk_staged_key(a, id, l->staged_count++), false,
                                   buf_slice(&encrypted)));
    }
    chunk_reset(&l->rest);
    return send_all(l, &l->staged, buf_slice(&values), bulk_staged_key(a, id, UINT64_MAX), l->ts);
}

static void end_group(struct large *l)
{
    if (l->groups.count > 0)
        l->groups.all[l->groups.count - 1].end = key_next(l->arena, buf_slice(&l->last));
}

/* Keys outside tables may return to an earlier group, which keeps its secret. */
static void add_secret(struct large *l, slice group)
{
    slice   known = secrets_find(buf_slice(&l->secrets), group);
    uint8_t key[CIPHER_KEY_SIZE];

    if (known.size > 0)
        memcpy(key, known.data + known.size - sizeof key, sizeof key);
    else
        env_random(l->kv->env, key, sizeof key);
    secrets_add(&l->secrets, group, key);
}

static void note_group(struct large *l, const struct sorted_item *item)
{
    slice group = bulk_group(item->first);

    if (l->groups.count == 0 || !slice_eq(group, bulk_group(buf_slice(&l->last)))) {
        end_group(l);
        spans_add(l->arena, &l->groups,
                  (struct kv_span){.start = arena_copy(l->arena, item->first)});
        add_secret(l, group);
    }
    buf_set(&l->last, item->last);
}

/* Whether all keys of a block take the same path, and have the same secret. */
static bool is_uniform(struct large *l, const struct sorted_item *block)
{
    if (block->first.data[0] != KEY_SPACE_TABLE)
        return false;
    if (is_fresh(l, block->first))
        return span_has(l->fresh.all[l->fresh_at], block->last);
    return slice_eq(bulk_group(block->first), bulk_group(block->last)) &&
           (l->fresh_at == l->fresh.count ||
            slice_cmp(block->last, l->fresh.all[l->fresh_at].start) < 0);
}

static status take_item(struct large *l, const struct sorted_item *item)
{
    if (key_is_system(item->first))
        return engine_batch_append_encoded(&l->system, item->bytes);
    if (is_fresh(l, item->first))
        return !item->is_tombstone && chunk_add(l, &l->fresh_writes, item) ? send_in_place(l)
                                                                           : STATUS_OK;
    note_group(l, item);
    return chunk_add(l, &l->rest, item) ? stage(l) : STATUS_OK;
}

static status take_items(void *large, slice items)
{
    struct large *l = large;

    for (struct sorted_item item; sorted_file_take(&items, &item);) {
        if (item.raw_size == 0 || is_uniform(l, &item)) {
            TRY_RETURN(take_item(l, &item));
        } else {
            SCOPED(buf) struct buf entries = {.heap = env_heap(l->kv->env)};

            TRY_RETURN(sorted_file_expand(item.bytes, SLICE_EMPTY, SLICE_EMPTY, &entries));
            TRY_RETURN(take_items(l, buf_slice(&entries)));
        }
    }
    ASSERT(items.size == 0);
    return STATUS_OK;
}

/* A chunk is in memory several times: gathered, encrypted, clipped and as a message. */
static status send_writes(struct large *l)
{
    enum { CHUNK_COPIES = 8 };
    const struct bulk_writes *w = l->writes;
    size_t                    batch_size = MAX(MIN(w->memory, (size_t)BULK_BATCH_SIZE), (size_t)1);

    l->chunk_weight = MAX(batch_size, MIN(w->memory / CHUNK_COPIES, (size_t)BULK_FILE_SIZE));
    TRY_RETURN(engine_runs_export(w->runs, w->filter, take_items, l));
    end_group(l);
    TRY_RETURN(send_in_place(l));
    return l->staged_count > 0 || l->rest.batch_size >= batch_size ? stage(l) : STATUS_OK;
}

/* ---- span latches ---- */

static void join_spans(struct heap *heap, struct spans *s)
{
    size_t kept = 0;

    sort_stable(heap, s->all, s->count, sizeof *s->all, kv_span_compare, NULL);
    for (size_t i = 0; i < s->count; i++) {
        if (kept > 0 && slice_cmp(s->all[i].start, s->all[kept - 1].end) <= 0)
            s->all[kept - 1].end = key_max(s->all[kept - 1].end, s->all[i].end);
        else
            s->all[kept++] = s->all[i];
    }
    s->count = kept;
}

/* Widen the span to the boundaries of its ranges or of its group. */
static status widen(struct large *l, struct kv_span *span)
{
    slice          group = bulk_group(span->start);
    struct kv_span first, last;

    TRY_RETURN(range_bounds(l->kv, span->start, l->arena, &first));
    TRY_RETURN(range_bounds(l->kv, span->end, l->arena, &last));
    span->start = key_max(group, first.start);
    span->end = end_within(key_prefix_end(l->arena, group), last.end);
    return STATUS_OK;
}

/* The bounds of a span latch contain row values, and the record may be stored in any region. */
static status record_latches(struct large *l, const struct spans *clears)
{
    struct spans named = {0};

    for (size_t i = 0; i < l->encrypted.count; i++) {
        struct kv_span span = l->encrypted.all[i];

        TRY_RETURN(widen(l, &span));
        spans_add(l->arena, &named, span);
    }
    for (size_t i = 0; i < clears->count; i++)
        spans_add(l->arena, &named, clears->all[i]);
    join_spans(env_heap(l->kv->env), &named);
    l->record.n_latched = named.count;
    l->record.latched = put_spans(l->arena, named.all, named.count);
    return STATUS_OK;
}

/* Stage the clears too, except those of system keys, and put all spans into the record. The
 * deciding commit must not wait for the transaction's own span latches. */
static status plan_latches(struct large *l)
{
    static const char tables[] = {KEY_SPACE_TABLE};
    struct spans      kept = {0}, staged = {0};

    for (size_t i = 0; i < l->groups.count; i++)
        spans_add(l->arena, &l->encrypted, l->groups.all[i]);
    for (size_t i = 0; i < l->clears.count; i++) {
        struct kv_span clear = l->clears.all[i];

        if (clear.end.size > 0 && slice_cmp(clear.end, slice_make(tables, 1)) <= 0) {
            spans_add(l->arena, &kept, clear);
            continue;
        }
        if (clear.end.size == 0 || slice_cmp(clear.start, slice_make(tables, 1)) < 0 ||
            span_has(clear, l->key))
            return status_new(ST_FEATURE_NOT_SUPPORTED,
                              "a transaction that is larger than memory cannot delete all keys");
        spans_add(l->arena, &staged, clear);
        spans_add(l->arena, &l->groups, clear);
    }
    join_spans(env_heap(l->kv->env), &l->groups);
    l->clears = kept;
    l->record.n_clears = staged.count;
    l->record.clears = put_spans(l->arena, staged.all, staged.count);
    for (size_t i = 0; i < l->groups.count; i++)
        spans_add(l->arena, &l->latched, l->groups.all[i]);
    TRY_RETURN(record_latches(l, &staged));
    return write_record(l, l->ts + 1);
}

/* The secrets of the groups that have writes in the span; in `a`. */
static slice secrets_of_span(const struct large *l, struct kv_span span, struct arena *a)
{
    SCOPED(buf) struct buf found = {.heap = arena_heap(a)};
    slice                  rest = buf_slice(&l->secrets), one;

    for (const struct kv_span *g = l->encrypted.all; secrets_take(&rest, &one); g++)
        if (slice_cmp(g->start, span.end) < 0 && slice_cmp(span.start, g->end) < 0)
            buf_append_slice(&found, one);
    return arena_copy(a, buf_slice(&found));
}

/* Latch the last span and remove it from `todo`, or split it at the end of its first range. */
static status latch_last(struct large *l, struct spans *todo, hlc_ts *ts)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(l->kv->env), NULL);
    struct kv_span              span = todo->all[todo->count - 1];
    Bulk__Request       q = bulk_request(BULK__REQUEST__KIND__LATCH, l->txn->owner.id, span);
    const Bulk__Answer *answer;
    slice               end;

    TRY_RETURN(admit(l, span, a, &q.permit, &end));
    if (slice_cmp(end, span.end) < 0) {
        todo->all[todo->count - 1].end = span.start = arena_copy(l->arena, end);
        spans_add(l->arena, todo, span);
        return STATUS_OK;
    }
    q.ts = *ts;
    q.global = l->txn->global.ids;
    q.n_global = l->txn->global.count;
    q.secrets = pb_bytes(secrets_of_span(l, span, a));
    TRY_RETURN(bulk_call(l->bulk, &q, a, &answer));
    if (answer->ts == 0)
        return answer->permit == 0 ? STATUS_OK : env_sleep_us(l->kv->env, LATCH_PAUSE_US);
    if (!bulk_has_bug(l->bulk, BULK_BUG_NO_LATCH_TS))
        *ts = MAX(*ts, answer->ts);
    todo->count--;
    return STATUS_OK;
}

/* Latch from the last key to the first, the order in which all commits wait for latches. *ts
 * becomes the lowest timestamp that all span latches allow. */
static status acquire_latches(struct large *l, hlc_ts *ts)
{
    TRY_RETURN(plan_latches(l));
    while (l->groups.count > 0)
        TRY_RETURN(latch_last(l, &l->groups, ts));
    return STATUS_OK;
}

/* ---- the decision ---- */

static status encode_decision(void *arg, hlc_ts ts, struct engine_batch *out)
{
    const struct large *l = arg;

    return batch_append_at(l->kv->env, out, engine_batch_encoded(&l->decision), ts);
}

static status put_kept(struct large *l, slice start, slice end)
{
    SCOPED(buf) struct buf ops = {.heap = env_heap(l->kv->env)};

    TRY_RETURN(sorted_file_expand(buf_slice(&l->rest.file), start, end, &ops));
    return engine_batch_append_encoded(&l->decision, buf_slice(&ops));
}

static status put_decision(struct large *l)
{
    Bulk__Record decided = l->record;

    for (size_t i = 0; i < l->clears.count; i++)
        TRY_RETURN(
            engine_batch_clear_range(&l->decision, l->clears.all[i].start, l->clears.all[i].end));
    TRY_RETURN(engine_batch_append_encoded(&l->decision, engine_batch_encoded(&l->system)));
    TRY_RETURN(put_kept(l, SLICE_EMPTY, l->key));
    decided.committed = true;
    if (l->ts != 0)
        TRY_RETURN(
            engine_batch_put(&l->decision, l->key, 0, message_pack(&decided.base, l->arena)));
    return put_kept(l, l->key, SLICE_EMPTY);
}

static status decide(struct large *l, struct kv_commit *c)
{
    sort_out_clears(l);
    TRY_RETURN(send_writes(l));
    if (l->ts != 0) {
        if (c->ts == 0)
            TRY_RETURN(hlc_now(l->kv->options.clock, &c->ts));
        c->ts = MAX(c->ts, l->ts + 2); /* above both versions of the record */
        c->ts = MAX(c->ts, l->closed + 1);
        c->keep_locks = true;
    }
    if (l->staged_count > 0)
        TRY_RETURN(acquire_latches(l, &c->ts));
    TRY_RETURN(put_decision(l));
    if (engine_batch_is_empty(&l->decision)) /* all writes were undone */
        return kv_confirm_locks(l->kv, l->txn, KV_LOCKS_CURRENT);
    TRY_RETURN(batch_latch(l->kv->env, engine_batch_encoded(&l->decision), l->arena, &c->latch));
    c->encode = encode_decision;
    c->encode_arg = l;
    engine_batch_reset(c->batch);
    l->txn->commits_once = true; /* its span latches have its id */
    return kv_commit(l->kv, l->txn, c);
}

/* After a lost response kv_commit() knows only an upper bound of the commit timestamp. The staged
 * writes need the exact one, which is that of the record. NO_DATA: another node has finished the
 * transaction. */
static status read_commit_ts(struct large *l, hlc_ts *ts)
{
    struct kv_read      read = {.untracked = true};
    struct engine_value v;

    TRY_RETURN(hlc_now(l->kv->options.clock, &read.ts));
    read.limit = read.ts = MAX(read.ts, *ts);
    TRY_RETURN(kv_get(l->kv, l->txn, &read, l->key, key_hash(l->key), l->arena, &v));
    if (!v.found || v.ts < l->ts + 2)
        return STATUS_NO_DATA;
    *ts = v.ts;
    return STATUS_OK;
}

static status finish(struct large *l, struct kv_commit *c)
{
    if (l->record.committed && l->staged_count > 0)
        TRY_RETURN(read_commit_ts(l, &c->ts));
    l->record.n_latched = l->latched.count;
    l->record.latched = put_spans(l->arena, l->latched.all, l->latched.count);
    return bulk_finish(l->bulk, l->txn, l->txn->owner.id, &l->record, buf_slice(&l->secrets),
                       c->ts);
}

static status commit_large(struct bulk *b, struct kv_txn *t, struct kv_commit *c,
                           const struct bulk_writes *w)
{
    struct heap                *heap = env_heap(b->kv->env);
    SCOPED(arena) struct arena *a = arena_new(heap, NULL);
    struct large                l = {.bulk = b,
                                     .kv = b->kv,
                                     .txn = t,
                                     .writes = w,
                                     .arena = a,
                                     .key = bulk_record_key(a, t->owner.id),
                                     .record = BULK__RECORD__INIT};
    status                      st;

    l.record.is_encrypted = true;
    buf_init(&l.secrets, heap);
    buf_init(&l.last, heap);
    buf_init(&l.in_place.end, heap);
    buf_init(&l.staged.end, heap);
    buf_init(&l.fresh_writes.file, heap);
    buf_init(&l.rest.file, heap);
    engine_batch_init(&l.system, heap);
    engine_batch_init(&l.decision, heap);
    st = decide(&l, c);
    l.record.committed = st_ok(st);
    b->stats.commits += l.ts != 0 && st_ok(st);
    /* The record's leaseholder finishes whatever fails here. */
    if (l.ts != 0 && status_code(st) != ST_OUTCOME_UNKNOWN)
        st_clear(finish(&l, c));
    engine_batch_deinit(&l.decision);
    engine_batch_deinit(&l.system);
    buf_deinit(&l.rest.file);
    buf_deinit(&l.fresh_writes.file);
    buf_deinit(&l.staged.end);
    buf_deinit(&l.in_place.end);
    buf_deinit(&l.last);
    buf_deinit(&l.secrets);
    return st;
}

status bulk_commit(struct bulk *b, struct kv_txn *t, struct kv_commit *c,
                   const struct bulk_writes *w)
{
    return on_worker() ? dispatch_bulk_commit(b->kv, b, t, c, w) : commit_large(b, t, c, w);
}
