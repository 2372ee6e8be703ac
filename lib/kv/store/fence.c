#include "kv/store/fence.h"

#include "base/assert.h"
#include "kv/bulk.pb-c.h"
#include "kv/store/eval_internal.h"
#include "kv/hash.h"
#include "range/pb.h"
#include "range/keys.h"
#include "rpc/message.h"

enum {
    RECORD_FENCE = 'f',
    HOME_SIZE_MAX = 1024, /* so that the key of the record fits, however long the fenced keys are */
};

struct fence {
    struct fence      *next;
    struct arena      *arena;  /* has the fence, and all its keys except `start` */
    struct eval_commit commit; /* for its latch and its timestamp */
    struct kv_span     span;
    struct buf         start;
    slice              home, record;
    bool               is_latched;
    bool               is_busy; /* a fiber raises or lifts it */
    bool               is_gone; /* the lease has ended: the fiber that is busy with it frees it */
};

static bool overlaps(struct kv_span a, struct kv_span b)
{
    return slice_cmp(a.start, b.end) < 0 && slice_cmp(b.start, a.end) < 0;
}

static void set_start(struct fence *f, slice start)
{
    buf_set(&f->start, start);
    f->span.start = buf_slice(&f->start);
}

/* The fence is on the list, and its latch is not held yet. */
static struct fence *fence_new(struct evaluator *e, uint64_t txn_id, struct kv_span span,
                               slice home)
{
    struct arena          *a = arena_new(env_heap(e->env), NULL);
    struct fence          *f = ARENA_NEW(a, struct fence);
    SCOPED(buf) struct buf key = {0};

    buf_init(&key, env_heap(e->env));
    key_append_local(&key, home);
    buf_put_u8(&key, RECORD_FENCE);
    buf_put_u64be(&key, txn_id);
    buf_put_u64be(&key, key_hash(span.end));
    *f = (struct fence){.next = e->fences,
                        .arena = a,
                        .commit.latch = {.spans = &f->span, .span_count = 1, .txn_id = txn_id},
                        .span.end = arena_copy(a, span.end),
                        .home = arena_copy(a, home),
                        .record = arena_copy(a, buf_slice(&key))};
    buf_init(&f->start, env_heap(e->env));
    set_start(f, span.start);
    e->fences = f;
    return f;
}

static void fence_remove(struct evaluator *e, struct fence *f)
{
    struct fence **at = &e->fences;

    while (*at != NULL && *at != f)
        at = &(*at)->next;
    if (*at != NULL)
        *at = f->next;
    f->is_gone = true;
    if (f->is_busy)
        return;
    if (f->is_latched)
        latches_release(&e->latches, &f->commit.latch);
    buf_deinit(&f->start);
    arena_free(f->arena);
}

static void end_work(struct evaluator *e, struct fence *f, bool remove)
{
    f->is_busy = false;
    if (remove || f->is_gone)
        fence_remove(e, f);
}

static struct fence *first_of(const struct evaluator *e, uint64_t txn_id, struct kv_span span)
{
    struct fence *first = NULL;

    for (struct fence *f = e->fences; f != NULL; f = f->next) {
        if (f->commit.latch.txn_id == txn_id && overlaps(f->span, span) &&
            (first == NULL || slice_cmp(f->span.start, first->span.start) < 0))
            first = f;
    }
    return first;
}

bool fence_find(const struct evaluator *e, uint64_t txn_id, struct kv_span span,
                struct kv_span *out)
{
    const struct fence *f = first_of(e, txn_id, span);

    if (f != NULL)
        *out = f->span;
    return f != NULL;
}

bool fence_is_in_the_way(const struct evaluator *e, uint64_t txn_id, struct kv_span span)
{
    for (const struct fence *f = e->fences; f != NULL; f = f->next) {
        if (f->commit.latch.txn_id != txn_id && overlaps(f->span, span))
            return true;
    }
    return false;
}

/* ---- records ---- */

/* The record of the fence from `start` on; nothing of it is left when that is its end. */
static status put_record(const struct fence *f, slice start, struct engine_batch *out)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(f->arena), NULL);
    Bulk__Fence                 m = BULK__FENCE__INIT;

    if (slice_eq(start, f->span.end))
        return engine_batch_delete_meta(out, f->record);
    m.txn_id = f->commit.latch.txn_id;
    m.ts = f->commit.latch.ts;
    m.start = pb_bytes(start);
    m.end = pb_bytes(f->span.end);
    m.home = pb_bytes(f->home);
    return engine_batch_put_meta(out, f->record, message_pack(&m.base, a));
}

static status propose_record(struct evaluator *e, const struct range_lease *lease,
                             const struct fence *f, slice start)
{
    struct engine_batch batch;
    status              st;

    engine_batch_init(&batch, env_heap(e->env));
    st = put_record(f, start, &batch);
    if (st_ok(st))
        st = replicator_propose(e->replicator, lease, 0, &batch);
    engine_batch_deinit(&batch);
    return st;
}

static bool is_record(slice key)
{
    return key_take_local(&key) && key.size == 1 + 2 * sizeof(uint64_t) &&
           key.data[0] == RECORD_FENCE;
}

status fence_restore(struct evaluator *e, slice key, slice value)
{
    SCOPED(arena) struct arena *a = NULL;
    ProtobufCMessage           *unpacked;
    const Bulk__Fence          *m;
    struct kv_span              span;
    struct fence               *f;

    if (!is_record(key))
        return STATUS_OK;
    a = arena_new(env_heap(e->env), NULL);
    TRY_RETURN(
        message_from_row(&bulk__fence__descriptor, value, "the record of a fence", a, &unpacked));
    m = (const Bulk__Fence *)unpacked;
    span = (struct kv_span){pb_slice(m->start), pb_slice(m->end)};
    if (m->ts == 0 || slice_cmp(span.start, span.end) >= 0)
        return status_new(ST_CORRUPT, "the record of a fence is damaged");
    if (first_of(e, m->txn_id, span) != NULL) /* from an earlier attempt that failed later */
        return STATUS_OK;
    f = fence_new(e, m->txn_id, span, pb_slice(m->home));
    f->commit.latch.ts = m->ts;
    f->is_latched = true;
    latches_force(&e->latches, &f->commit.latch);
    return STATUS_OK;
}

/* ---- raising and lifting ---- */

/* The record stays where it is while the fence shrinks towards its end. */
static slice home_of(const struct range_lease *lease, slice end, struct arena *a)
{
    slice home = key_below(a, end);

    home.size = MIN(home.size, (size_t)HOME_SIZE_MAX);
    return slice_cmp(home, lease->start) >= 0 ? home : lease->start;
}

static status encode_record(void *arg, hlc_ts ts, struct engine_batch *out)
{
    const struct fence *f = arg;

    ASSERT(ts == f->commit.latch.ts);
    return put_record(f, f->span.start, out);
}

/* Take the latch, fix the timestamp and propose the record, as a prepared part does. */
static status raise_new(struct evaluator *e, const struct range_lease *lease, struct fence *f,
                        hlc_ts ts)
{
    struct eval_commit *c = &f->commit;
    struct engine_batch batch;
    status              st;

    TRY_RETURN(latches_acquire(&e->latches, &c->latch));
    f->is_latched = true;
    engine_batch_init(&batch, env_heap(e->env));
    c->lease = *lease;
    c->txn_id = c->latch.txn_id;
    c->ts = ts;
    c->encode = encode_record;
    c->encode_arg = f;
    c->prepares = true;
    c->batch = &batch;
    st = eval_write_latched(e, c);
    c->batch = NULL;
    engine_batch_deinit(&batch);
    return st;
}

status fence_raise(struct evaluator *e, const struct range_lease *lease, uint64_t txn_id,
                   struct kv_span span, hlc_ts *ts)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(e->env), NULL);
    struct fence               *f = first_of(e, txn_id, span);
    bool                        is_new = f == NULL;
    status                      st;

    if (is_new)
        f = fence_new(e, txn_id, span, home_of(lease, span.end, a));
    else if (!slice_eq(f->span.start, span.start) || !slice_eq(f->span.end, span.end))
        return status_new(ST_PROTOCOL_VIOLATION, "two fences of a transaction overlap");
    ASSERT(!f->is_busy);
    f->is_busy = true;
    /* Also a fence that is there is proposed: the outcome of its proposal may not be known. */
    st = is_new ? raise_new(e, lease, f, *ts) : propose_record(e, lease, f, f->span.start);
    *ts = f->commit.latch.ts;
    end_work(e, f, is_new && !st_ok(st) && status_code(st) != ST_OUTCOME_UNKNOWN);
    return st;
}

status fence_lift(struct evaluator *e, const struct range_lease *lease, uint64_t txn_id,
                  struct kv_span part, hlc_ts ts)
{
    struct fence *f = first_of(e, txn_id, part);
    bool          is_all;
    status        st;

    if (f == NULL || !replicator_holds(e->replicator, lease))
        return status_new(ST_SERIALIZATION, "the lease has moved");
    ASSERT(!f->is_busy);
    ASSERT(slice_eq(f->span.start, part.start));
    is_all = slice_eq(f->span.end, part.end);
    f->is_busy = true;
    st = propose_record(e, lease, f, part.end);
    if (st_ok(st) && ts != 0) {
        /* The timestamp comes from another clock, as that of a prepared part does. */
        e->certain_from = MAX(e->certain_from, hlc_last(e->clock));
        eval_gc_want_sweep(e);
    }
    if (st_ok(st) && !is_all) {
        latches_release(&e->latches, &f->commit.latch); /* which wakes the waiters */
        set_start(f, part.end);
        latches_force(&e->latches, &f->commit.latch);
    }
    end_work(e, f, st_ok(st) && is_all);
    return st;
}

/* ---- leases ---- */

bool fences_allow_split(const struct evaluator *e, slice key)
{
    for (const struct fence *f = e->fences; f != NULL; f = f->next) {
        if ((slice_cmp(f->span.start, key) < 0 || slice_cmp(f->home, key) < 0) &&
            slice_cmp(key, f->span.end) < 0)
            return false;
    }
    return true;
}

void fences_drop(struct evaluator *e, slice start, slice end)
{
    for (struct fence *f = e->fences, *next; f != NULL; f = next) {
        next = f->next;
        if (slice_cmp(f->home, start) >= 0 && (end.size == 0 || slice_cmp(f->home, end) < 0))
            fence_remove(e, f);
    }
}
