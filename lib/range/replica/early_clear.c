/* Range deletions (clears) that a full store applies ahead of its log
 * (docs/design/05-replication.md, "A follower whose disk is full").
 *
 * A follower with a full disk cannot write the entries that precede a clear, so the clear would
 * never reach it. Therefore stores remember the clears that they have applied, and send them to
 * full stores. A replica whose state is older than such a clear deletes those keys immediately. Its
 * state after the clear's entry is the same as without this step. */
#include "range/replica/store_internal.h"

#include "range/pb.h"
#include "range/span.h"

enum { CLEARS_MAX = 1024 };

struct known_clear {
    uint64_t   range_id, generation, index;
    struct buf start, end;
};

/* The last CLEARS_MAX of `count`. */
struct clear_ring {
    size_t             count;
    struct known_clear all[CLEARS_MAX];
};

static size_t ring_size(const struct clear_ring *ring)
{
    return ring != NULL ? MIN(ring->count, (size_t)CLEARS_MAX) : 0;
}

static void ring_add(struct store *s, struct clear_ring **ring, const Kv__ClearNotice *n)
{
    struct known_clear *c;

    if (*ring == NULL)
        *ring = heap_must_alloc(s->heap, 1, sizeof **ring);
    c = &(*ring)->all[(*ring)->count % CLEARS_MAX];
    if ((*ring)->count++ < CLEARS_MAX) {
        buf_init(&c->start, s->heap);
        buf_init(&c->end, s->heap);
    }
    c->range_id = n->range_id;
    c->generation = n->generation;
    c->index = n->index;
    buf_set(&c->start, pb_slice(n->start));
    buf_set(&c->end, pb_slice(n->end));
}

void clear_ring_free(struct clear_ring *ring)
{
    for (size_t i = 0; i < ring_size(ring); i++) {
        buf_deinit(&ring->all[i].start);
        buf_deinit(&ring->all[i].end);
    }
    heap_free(ring);
}

/* ---- sending ---- */

void early_clears_note(struct replica *r, uint64_t index, slice ops)
{
    struct batch_op op;

    while (!r->is_alone && batch_take_op(&ops, &op)) {
        if (op.kind == BATCH_CLEAR_RANGE)
            ring_add(r->s, &r->s->applied_clears,
                     &(Kv__ClearNotice){.range_id = r->range_id,
                                        .generation = r->desc->generation,
                                        .index = index,
                                        .start = pb_bytes(op.key),
                                        .end = pb_bytes(op.end)});
    }
}

static void tell(struct store *s, uint64_t node_id)
{
    SCOPED(arena) struct arena *a = arena_new(s->heap, NULL);
    Kv__RaftMessages            m = KV__RAFT_MESSAGES__INIT;

    m.n_clears = ring_size(s->applied_clears);
    m.clears = ARENA_ARRAY(a, Kv__ClearNotice *, m.n_clears);
    for (size_t i = 0; i < m.n_clears; i++) {
        const struct known_clear *c = &s->applied_clears->all[i];
        Kv__ClearNotice          *n = m.clears[i] = ARENA_NEW(a, Kv__ClearNotice);

        kv__clear_notice__init(n);
        n->range_id = c->range_id;
        n->generation = c->generation;
        n->index = c->index;
        n->start = pb_bytes(buf_slice(&c->start));
        n->end = pb_bytes(buf_slice(&c->end));
    }
    rpc_send(s->o.rpc, node_id, RPC_RAFT, &m.base);
}

void early_clears_tell(struct store *s)
{
    uint64_t node_id;
    void    *serial;

    if (s->applied_clears == NULL)
        return;
    for (size_t at = 0; umap_next(&s->peer_serials, &at, &node_id, &serial);) {
        if (liveness_is_full(s->live, node_id) && liveness_health(s->live, node_id) != PEER_UNKNOWN)
            tell(s, node_id);
    }
}

/* ---- applying ---- */

void early_clears_take(struct store *s, const Kv__RaftMessages *m)
{
    if (m->n_clears == 0 || (!s->is_full && !s->is_low_on_space))
        return;
    for (size_t i = 0; i < m->n_clears; i++)
        ring_add(s, &s->told_clears, m->clears[i]);
    env_signal(s->env, &s->apply_wake);
}

/* The generation of a key only increases, also across splits and merges. */
static bool is_before(const struct replica *r, const struct known_clear *c)
{
    return r->range_id == c->range_id ? r->applied < c->index : r->desc->generation < c->generation;
}

static status has_versions(struct engine *e, slice start, slice end, bool *out)
{
    struct engine_iter_options o = {
        .mode = ENGINE_ITER_VERSIONS, .start = start, .end = end, .ts = HLC_TS_MAX};
    struct engine_iter *it;
    status              st;

    TRY_RETURN(engine_iter_open(e, &o, &it));
    st = engine_iter_first(it);
    *out = st_ok(st) && it->valid;
    engine_iter_close(it);
    return st;
}

/* The log has the same rows, so it is truncated too. */
static status clear_early(struct replica *r, slice start, slice end)
{
    struct store       *s = r->s;
    struct engine_batch b;
    bool                has_any;
    status              st;

    TRY_RETURN(has_versions(s->o.engine, start, end, &has_any));
    if (!has_any)
        return STATUS_OK;
    if (s->events != NULL && s->events->clears != NULL)
        s->events->clears(s->events->ctx, start, end);
    engine_batch_init(&b, s->heap);
    st = engine_batch_clear_range(&b, start, end);
    if (st_ok(st))
        st = engine_apply(s->o.engine, &b);
    engine_batch_deinit(&b);
    raft_log_compact(s->log, r->range_id, r->applied);
    return st;
}

/* Does nothing during a comparison, which may wait for a mark that precedes the clear.
 * One that begins later cannot. */
static status apply_known(struct store *s, const struct known_clear *c)
{
    SCOPED(buf) struct buf     from = {.heap = s->heap}, to = {.heap = s->heap};
    slice                      end = buf_slice(&c->end);
    const struct replica_span *x;
    status                     st = STATUS_OK;

    buf_set(&from, buf_slice(&c->start));
    while (st_ok(st) && !s->is_closing && s->pin_count == 0 &&
           key_is_below(buf_slice(&from), end) &&
           (x = store_span_in(s, buf_slice(&from), end)) != NULL) {
        struct replica *r = x->replica;

        if (slice_cmp(buf_slice(&from), x->keys.start) < 0)
            buf_set(&from, x->keys.start);
        buf_set(&to, span_ends_before(x->keys.end, end) ? x->keys.end : end);
        if (!replica_is_halted(r) && is_before(r, c)) {
            s->applying_now = r;
            st = clear_early(r, buf_slice(&from), buf_slice(&to));
            s->applying_now = NULL;
            replica_want_apply(r);
            env_broadcast(s->env, &s->idle);
        }
        if (to.size == 0)
            break;
        buf_set(&from, buf_slice(&to));
    }
    return st;
}

void early_clears_apply(struct store *s)
{
    struct clear_ring *told = s->told_clears;

    s->told_clears = NULL;
    for (size_t i = 0; i < ring_size(told); i++)
        st_clear(
            apply_known(s, &told->all[i])); /* it is sent again; the engine reports corruption */
    clear_ring_free(told);
}
