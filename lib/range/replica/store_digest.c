/* A replica's part in a consistency check (store_compare.h).
 *
 *     EXPECT   all replicas   watch for the mark of this comparison
 *     MARK     leaseholder    proposes it; a replica that applies it takes a snapshot of the engine
 *     READ     all replicas   hash some keys of that snapshot
 *     RELEASE  all replicas   drop the snapshot
 *
 * The mark is an ordinary command that deletes a meta key which never exists:
 *
 *     01 <start of the range> 'm' <id of the comparison>
 *
 * Only the newest version of each key counts, and a deleted key counts as absent, because each
 * store collects garbage at its own pace. */
#include <xxhash.h>

#include "range/keys.h"
#include "range/pb.h"
#include "range/replica/store_internal.h"

enum {
    MARK = 'm',
    PINS_MAX = 16,
    IDLE_US = 30 * 1000 * 1000, /* then the comparing node counts as gone */
    MARK_US = 5 * 1000 * 1000,  /* how long a READ waits for the mark */
    READ_BYTES_MAX = 4 << 20,
};

/* Belongs to its fiber, which frees it when it has expired and has no users. */
struct pin {
    struct list             link;
    struct store           *s;
    uint64_t                id, range_id;
    struct engine_batch     mark;
    struct engine_snapshot *state; /* these two are NULL until the mark is applied */
    struct range_desc      *desc;
    uint64_t                expiry_us;
    unsigned                users;
    struct env_cond         changed;
};

/* ---- pins ---- */

static struct pin *pin_find(struct store *s, uint64_t id)
{
    LIST_FOR_EACH (it, &s->pins) {
        struct pin *p = CONTAINER_OF(it, struct pin, link);

        if (p->id == id)
            return p;
    }
    return NULL;
}

static void pin_free(struct pin *p)
{
    list_remove(&p->link);
    p->s->pin_count--;
    engine_snapshot_release(p->s->o.engine, p->state);
    engine_batch_deinit(&p->mark);
    env_cond_deinit(&p->changed);
    heap_free(p->desc);
    heap_free(p);
}

static void pin_main(struct env *env, void *arg)
{
    struct pin   *p = arg;
    struct store *s = p->s;

    while (p->users > 0 || env_mono_us(env) < p->expiry_us)
        st_clear(env_wait(env, &p->changed, p->users > 0 ? 0 : p->expiry_us));
    pin_free(p);
    store_background_ended(s);
}

static void pin_expire_at(struct pin *p, uint64_t expiry_us)
{
    p->expiry_us = MIN(p->expiry_us, expiry_us) == 0 ? 0 : expiry_us; /* a release is final */
    env_broadcast(p->s->env, &p->changed);
}

static status expect(struct store *s, const Kv__DigestRequest *q)
{
    const struct replica  *r = store_replica(s, q->range_id);
    SCOPED(buf) struct buf key = {0};
    struct pin            *p;
    status                 st;

    if (r == NULL || r->desc == NULL)
        return status_new(ST_WRONG_STATE, "the node has no replica of the range");
    if (s->pin_count == PINS_MAX)
        return status_new(ST_OBJECT_IN_USE, "too many comparisons are under way");
    p = heap_must_alloc(s->heap, 1, sizeof *p);
    *p = (struct pin){
        .s = s, .id = q->id, .range_id = q->range_id, .expiry_us = env_deadline(s->env, IDLE_US)};
    env_cond_init(&p->changed);
    list_push_back(&s->pins, &p->link);
    s->pin_count++;
    buf_init(&key, s->heap);
    key_append_local(&key, r->desc->start);
    buf_put_u8(&key, MARK);
    buf_put_ordered_u64(&key, q->id);
    engine_batch_init(&p->mark, s->heap);
    st = engine_batch_delete_meta(&p->mark, buf_slice(&key));
    if (st_ok(st))
        st = store_spawn(s, "digest", pin_main, p);
    if (!st_ok(st))
        pin_free(p);
    return st;
}

/* ---- the mark ---- */

static status propose_mark(struct pin *p)
{
    const struct replica *r = store_replica(p->s, p->range_id);
    struct range_lease    lease;
    uint64_t              leader;

    if (r == NULL || r->desc == NULL ||
        replicator_find(&p->s->base, r->desc->start, &lease, &leader) != RANGE_HERE)
        return status_new(ST_WRONG_STATE, "the node does not hold the lease of the range");
    return replicator_propose(&p->s->base, &lease, 0, &p->mark);
}

bool digest_expects(const struct replica *r, slice batch, uint64_t *id)
{
    LIST_FOR_EACH (it, &r->s->pins) {
        const struct pin *p = CONTAINER_OF(it, struct pin, link);

        if (p->range_id == r->range_id && slice_eq(batch, engine_batch_encoded(&p->mark))) {
            *id = p->id;
            return true;
        }
    }
    return false;
}

void digest_pin_state(const struct replica *r, uint64_t id)
{
    struct pin *p = pin_find(r->s, id);

    if (p == NULL || p->state != NULL)
        return;
    p->state = engine_snapshot_take(r->s->o.engine);
    p->desc = range_desc_copy(r->s->heap, r->desc);
    env_broadcast(r->s->env, &p->changed);
}

static status await_mark(struct pin *p)
{
    uint64_t deadline_us = env_deadline(p->s->env, MARK_US);

    while (p->state == NULL && p->expiry_us != 0 && env_mono_us(p->s->env) < deadline_us &&
           !env_cancelled(p->s->env))
        st_clear(env_wait(p->s->env, &p->changed, deadline_us));
    return p->state != NULL ? STATUS_OK
                            : status_new(ST_WRONG_STATE, "the replica is behind its leader");
}

/* ---- reading ---- */

/* Open an iterator over the keys that the request and a span of the range have in common. */
static status open_span(const struct pin *p, const Kv__DigestRequest *q, struct kv_span span,
                        struct engine_iter **out)
{
    SCOPED(buf) struct buf     first = {0}, end = {0};
    struct engine_iter_options o = {.snapshot = p->state,
                                    .mode = q->meta ? ENGINE_ITER_META : ENGINE_ITER_TOMBSTONES,
                                    .ts = HLC_TS_MAX};

    if (q->meta) {
        key_append_local(&first, span.start);
        key_append_local_end(&end, span.end);
        span = (struct kv_span){buf_slice(&first), buf_slice(&end)};
    }
    span = kv_span_clip(span, (struct kv_span){pb_slice(q->start), pb_slice(q->end)});
    o.start = key_is_below(span.start, span.end) ? span.start : span.end;
    o.end = span.end;
    return engine_iter_open(p->s->o.engine, &o, out);
}

static status hash_keys(struct env *env, struct engine_iter *it, uint32_t limit, struct buf *last,
                        size_t *bytes, Kv__Digest *out)
{
    TRY_RETURN(engine_iter_first(it));
    while (it->valid && out->count < limit && *bytes < READ_BYTES_MAX) {
        if (!it->tombstone) {
            out->hash = XXH3_64bits_withSeed(it->key.data, it->key.size, out->hash);
            out->hash = XXH3_64bits_withSeed(it->value.data, it->value.size, out->hash ^ it->ts);
            out->count++;
            *bytes += it->key.size + it->value.size;
            buf_set(last, it->key);
        }
        if (env_yield_due(env))
            env_yield(env);
        TRY_RETURN(engine_iter_next(it));
    }
    return STATUS_OK;
}

static status read_keys(struct pin *p, const Kv__DigestRequest *q, struct arena *a, Kv__Digest *out)
{
    SCOPED(buf) struct buf last = {.heap = p->s->heap};
    size_t                 bytes = 0;
    slice                  end;

    TRY_RETURN(await_mark(p));
    end = range_desc_first_span(p->desc).end;
    RANGE_FOR_EACH_SPAN (span, p->desc) {
        struct engine_iter *it;
        status              st;

        if (slice_cmp(span.start, pb_slice(q->start)) <= 0)
            end = span.end;
        TRY_RETURN(open_span(p, q, span, &it));
        st = hash_keys(p->s->env, it, q->limit, &last, &bytes, out);
        engine_iter_close(it);
        TRY_RETURN(st);
    }
    out->last = pb_bytes(arena_copy(a, buf_slice(&last)));
    out->range_end = pb_bytes(arena_copy(a, end));
    return STATUS_OK;
}

/* ---- serving ---- */

status digest_answer(void *store, const struct rpc_peer *from, const ProtobufCMessage *request,
                     struct arena *arena, ProtobufCMessage **answer)
{
    struct store            *s = store;
    const Kv__DigestRequest *q = (const Kv__DigestRequest *)request;
    Kv__Digest              *out = ARENA_NEW(arena, Kv__Digest);
    struct pin              *p = pin_find(s, q->id);
    status                   st = STATUS_OK;

    (void)from;
    kv__digest__init(out);
    *answer = &out->base;
    if (p == NULL)
        return q->step == KV__DIGEST_REQUEST__STEP__EXPECT
                   ? expect(s, q)
                   : status_new(ST_WRONG_STATE, "the node has forgotten the comparison");
    p->users++;
    if (q->step == KV__DIGEST_REQUEST__STEP__MARK)
        st = propose_mark(p);
    else if (q->step == KV__DIGEST_REQUEST__STEP__READ)
        st = read_keys(p, q, arena, out);
    p->users--;
    pin_expire_at(p,
                  q->step == KV__DIGEST_REQUEST__STEP__RELEASE ? 0 : env_deadline(s->env, IDLE_US));
    return st;
}

void digests_serve(struct store *s)
{
    rpc_on_call(s->o.rpc, RPC_RANGE_DIGEST, &kv__digest_request__descriptor, digest_answer, s);
}

void digests_stop(struct store *s)
{
    LIST_FOR_EACH (it, &s->pins)
        pin_expire_at(CONTAINER_OF(it, struct pin, link), 0);
    rpc_off(s->o.rpc, RPC_RANGE_DIGEST);
    LIST_FOR_EACH (it, &s->pins) /* those that handlers have created meanwhile */
        pin_expire_at(CONTAINER_OF(it, struct pin, link), 0);
}
