#include "range/replica/closed_ts.h"

#include "base/codec.h"
#include "range/replica/closed_ts.pb-c.h"
#include "range/knobs.h"
#include "range/pb.h"
#include "range/replica/store_internal.h"

enum {
    TXN_LIMIT_US = 2 * 1000 * 1000, /* how long the closing limit of a silent node counts */
    WANTED_US = 60 * 1000 * 1000,   /* how long a range stays wanted */
    ASK_US = 1000 * 1000,           /* between two closed_ts_want() requests of one replica */
    RETIRED_MAX = 1024,             /* when a stream ends; other replicas keep an older timestamp */
    CHECKED_REPLICAS = 256,         /* per round on average, with DASSERT */
};

/* Another node. */
struct peer {
    struct list link;
    uint64_t    node_id;
    /* Outgoing state. */
    size_t      told_count;     /* ranges with an update published to it */
    uint64_t    stream, number; /* of the last message; `stream` 0: begin a new one */
    struct buf  changes;        /* updates that have changed since then */
    uint64_t   *wanted;
    size_t      wanted_count, wanted_capacity;
    bool        has_missed; /* this store has missed one of its messages */
    bool        is_due;     /* send it a message in this round even without updates */
    /* Incoming state. */
    struct umap updates; /* range id -> struct closed_ts_update */
    uint64_t    their_stream, their_number;
    hlc_ts      ts, txn_limit;
    uint64_t    heard_us;
};

struct closed_ts_tracker {
    struct store *s;
    hlc_ts        ts;                   /* the store timestamp; never decreases */
    hlc_ts        txn_limit;            /* of the last round */
    size_t        told_count;           /* replicas with a published update */
    struct list   changed;              /* replicas that the next round reviews */
    struct list   unchecked;            /* replicas whose lease may be suspended */
    struct list   verified, unverified; /* leases, since support last changed */
    struct list   peers;
    struct umap   by_node;
    uint64_t      rounds;
    uint32_t      bugs;
};

static bool has_bug(const struct closed_ts_tracker *c, enum closed_ts_bug bug)
{
    return PLANTED((c->bugs & bug) != 0);
}

static struct peer *peer_get_or_add(struct closed_ts_tracker *c, uint64_t node_id)
{
    struct peer *p = umap_get(&c->by_node, node_id);

    if (p != NULL)
        return p;
    p = heap_must_alloc(c->s->heap, 1, sizeof *p);
    p->node_id = node_id;
    buf_init(&p->changes, c->s->heap);
    umap_init(&p->updates, c->s->heap);
    list_push_back(&c->peers, &p->link);
    umap_put(&c->by_node, node_id, p);
    return p;
}

/* ---- what a replica knows ---- */

static bool is_reached(const struct replica *r, const struct closed_ts_update *p)
{
    return r->applied >= p->index || has_bug(r->s->base.closed_ts, CLOSED_TS_BUG_NO_INDEX);
}

/* `followed` is the store timestamp of the update's sender. */
static void take_update(struct replica *r, const struct closed_ts_update *p, hlc_ts followed)
{
    if (p != NULL && p->generation == r->desc->generation && is_reached(r, p))
        r->closed.ts = MAX(r->closed.ts, p->ts != 0 ? p->ts : followed);
}

hlc_ts closed_ts_known(struct replica *r)
{
    const struct closed_ts_tracker *c = r->s->base.closed_ts;

    take_update(r, &r->closed.told, c->ts);
    take_update(r, &r->closed.awaited, 0);
    for (size_t i = 0; i < r->desc->replica_count; i++) {
        const struct peer *p = umap_get(&c->by_node, r->desc->replicas[i].node_id);

        if (p != NULL)
            take_update(r, umap_get(&p->updates, r->range_id), p->ts);
    }
    return r->closed.ts;
}

/* A split may delete the keys of its right part before the descriptor changes. */
static bool is_readable(const struct replica *r)
{
    return r != NULL && r->state == REPLICA_MEMBER &&
           (r->s->applying_now != r || r->s->splitting_off == 0);
}

bool closed_ts_find(struct closed_ts_tracker *c, slice key, struct closed_range *out)
{
    const struct replica_span *x = store_span_at(c->s, key);
    struct replica            *r = x != NULL ? x->replica : NULL;

    if (!is_readable(r))
        return false;
    *out = (struct closed_range){.ts = closed_ts_known(r),
                                 .version = r->version,
                                 .is_leased = r->lease != LEASE_NONE,
                                 .start = x->keys.start,
                                 .end = x->keys.end};
    return true;
}

hlc_ts closed_ts_lowest(struct closed_ts_tracker *c, struct kv_span span)
{
    hlc_ts lowest = HLC_TS_MAX;

    STORE_FOR_EACH_SPAN (x, c->s, span) {
        struct replica *r = x->replica;

        if (r->state == REPLICA_MEMBER && !lease_holds(r))
            lowest = MIN(lowest, closed_ts_known(r));
    }
    return lowest;
}

void closed_ts_want(struct closed_ts_tracker *c, slice key)
{
    struct replica *r = store_replica_at(c->s, key);
    uint64_t        node_id = r != NULL ? replica_node_of(r, r->leader) : RPC_NODE_UNKNOWN;
    uint64_t        now_us = env_mono_us(c->s->env);
    struct peer    *p;

    if (node_id == RPC_NODE_UNKNOWN || node_id == c->s->o.node_id || now_us < r->closed.asks_at_us)
        return;
    r->closed.asks_at_us = now_us + ASK_US;
    p = peer_get_or_add(c, node_id);
    HEAP_GROW(c->s->heap, p->wanted, p->wanted_count, p->wanted_capacity);
    p->wanted[p->wanted_count++] = r->range_id;
}

size_t closed_ts_replicas(struct closed_ts_tracker *c, slice key, uint64_t nodes[REPLICAS_MAX])
{
    const struct replica *r = store_replica_at(c->s, key);
    size_t                count = 0;

    for (; r != NULL && count < r->desc->replica_count; count++)
        nodes[count] = r->desc->replicas[count].node_id;
    return count;
}

/* ---- publishing ---- */

static void put_update(struct buf *out, uint64_t range_id, const struct closed_ts_update *p)
{
    buf_put_varint(out, range_id);
    buf_put_varint(out, p->generation);
    buf_put_varint(out, p->index);
    buf_put_varint(out, p->ts);
}

static void tell_nodes(struct closed_ts_tracker *c, const struct replica *r, int change)
{
    for (size_t i = 0; i < r->closed.node_count; i++) {
        struct peer *p = peer_get_or_add(c, r->closed.nodes[i]);

        p->told_count += change;
        if (p->stream != 0)
            put_update(&p->changes, r->range_id, &r->closed.told);
    }
}

/* Notify all nodes that received the update, including those that the descriptor has dropped. */
static void withdraw(struct closed_ts_tracker *c, struct replica *r)
{
    if (r->closed.told.generation == 0)
        return;
    r->closed.told = (struct closed_ts_update){0};
    tell_nodes(c, r, -1);
    r->closed.node_count = 0;
    c->told_count--;
}

static void publish(struct closed_ts_tracker *c, struct replica *r, struct closed_ts_update next)
{
    struct replica_closed *own = &r->closed;
    bool                   is_first = next.generation != own->told.generation;

    if (!is_first && next.index == own->told.index && next.ts == own->told.ts)
        return;
    if (is_first) {
        withdraw(c, r);
        c->told_count++;
        for (size_t i = 0; i < r->desc->replica_count; i++) {
            if (r->desc->replicas[i].node_id != c->s->o.node_id)
                own->nodes[own->node_count++] = r->desc->replicas[i].node_id;
        }
    }
    own->told = next;
    tell_nodes(c, r, is_first);
}

void closed_ts_note(struct replica *r)
{
    if (list_empty(&r->closed.lease) && r->lease != LEASE_NONE)
        list_push_back(&r->s->base.closed_ts->verified, &r->closed.lease);
    if (list_empty(&r->closed.unchecked) && r->lease != LEASE_NONE)
        list_push_back(&r->s->base.closed_ts->unchecked, &r->closed.unchecked);
    if (list_empty(&r->closed.link) &&
        ((r->lease == LEASE_OWN && !r->is_alone) || r->closed.told.generation != 0))
        list_push_back(&r->s->base.closed_ts->changed, &r->closed.link);
}

void closed_ts_limit(struct closed_ts_tracker *c, slice first, slice last, hlc_ts ts)
{
    STORE_FOR_EACH_SPAN (x, c->s, (struct kv_span){.start = first}) {
        struct replica *r = x->replica;

        if (last.size > 0 && slice_cmp(x->keys.start, last) > 0)
            break;
        closed_ts_note(r);
        if (!list_empty(&r->closed.link) && !has_bug(c, CLOSED_TS_BUG_NO_LIMIT))
            r->closed.limit = MIN(r->closed.limit, ts);
    }
}

/* Query Raft directly, because the expiry that lease_holds() caches may pass without any event.
 * Once a split or a freeze is proposed, some keys may get another leaseholder. */
static bool may_serve(struct replica *r)
{
    if (r->lease != LEASE_OWN || replica_is_halted(r) || r->withheld != NULL ||
        r->desc->frozen_for != 0)
        return false;
    return (lease_holds(r) && raft_lease_until(r->raft) > env_mono_us(r->s->env)) ||
           has_bug(r->s->base.closed_ts, CLOSED_TS_BUG_NO_LEASE);
}

static void protect(const struct closed_ts_tracker *c, const struct closed_ts_round *round,
                    struct kv_span span, hlc_ts ts)
{
    if (!has_bug(c, CLOSED_TS_BUG_NO_PROTECTION))
        round->protect(round->ctx, span, ts);
}

/* `common` is the next store timestamp. Returns whether the next round must review the replica
 * again. */
static bool review(struct closed_ts_tracker *c, struct replica *r,
                   const struct closed_ts_round *round, hlc_ts common)
{
    bool   is_wanted = env_mono_us(c->s->env) < r->closed.wanted_until_us;
    hlc_ts ts = MIN(is_wanted ? round->top : common, r->closed.limit);
    bool   is_leased = !r->is_alone && may_serve(r);

    r->closed.limit = HLC_TS_MAX;
    (void)closed_ts_known(r); /* before the last update is replaced */
    if (!is_leased || ts == 0) {
        withdraw(c, r);
        return is_leased;
    }
    if (ts > common) {
        RANGE_FOR_EACH_SPAN (span, r->desc)
            protect(c, round, span, ts);
    }
    publish(c, r,
            (struct closed_ts_update){r->desc->generation, r->applied, ts != common ? ts : 0});
    return is_wanted || ts != common;
}

hlc_ts closed_ts_remote_limit(const struct closed_ts_tracker *c)
{
    uint64_t now_us = env_mono_us(c->s->env);
    hlc_ts   lowest = HLC_TS_MAX;

    LIST_FOR_EACH (it, &c->peers) {
        const struct peer *p = CONTAINER_OF(it, struct peer, link);

        if (p->txn_limit != 0 && now_us - p->heard_us < TXN_LIMIT_US)
            lowest = MIN(lowest, p->txn_limit);
    }
    return lowest;
}

static hlc_ts common_ts(const struct closed_ts_tracker *c, const struct closed_ts_round *round)
{
    hlc_ts ts = round->txn_limit != 0 ? MIN(round->top, round->txn_limit - 1) : round->top;
    hlc_ts others = closed_ts_remote_limit(c);

    return MAX(MIN(ts, others - 1), c->ts);
}

static void verify_batch(struct closed_ts_tracker *c)
{
    for (size_t i = 0; !list_empty(&c->unverified) && !KNOB_REACHED(i, LEASE_CHECK_BATCH); i++) {
        struct replica *r =
            CONTAINER_OF(list_pop_front(&c->unverified), struct replica, closed.lease);

        if (r->closed.told.generation != 0 && may_serve(r))
            list_push_back(&c->verified, &r->closed.lease);
        else
            closed_ts_note(r);
    }
}

/* A lease ends in a ready pass of its replica, or when support expires. The applier may be between
 * two batches, and report its progress only later. False: any lease may have expired, until the
 * ticker has verified them all. */
static bool note_silent_changes(struct closed_ts_tracker *c)
{
    struct store *s = c->s;

    if (s->applying_now != NULL)
        closed_ts_note(s->applying_now);
    if (!liveness_covers_clock(s->live, env_mono_us(s->env)))
        s->lease_serial++;
    if (liveness_support_has_changed(s->live))
        list_splice(&c->unverified, &c->verified);
    verify_batch(c);
    if (list_empty(&c->unverified))
        return true;
    env_signal(s->env, &s->tick_wake);
    return false;
}

bool closed_ts_verify_leases(struct closed_ts_tracker *c)
{
    return list_empty(&c->unverified) || note_silent_changes(c);
}

static void close_up_to_top(struct closed_ts_tracker *c, const struct closed_ts_round *round)
{
    hlc_ts common = note_silent_changes(c) ? common_ts(c, round) : c->ts;

    ASSERT(round->top <= hlc_last(c->s->o.clock)); /* invariant 1 */
    LIST_FOR_EACH (it, &c->changed) {
        if (!review(c, CONTAINER_OF(it, struct replica, closed.link), round, common))
            list_remove(it);
    }
    if (c->told_count == 0)
        return;
    protect(c, round, (struct kv_span){0}, common);
    c->ts = common;
}

/* ---- leases, for range feeds ---- */

void closed_ts_list_served(struct closed_ts_tracker *c, struct kv_span span, closed_ts_span_fn *fn,
                           void *ctx)
{
    STORE_FOR_EACH_SPAN (x, c->s, span) {
        if (may_serve(x->replica))
            fn(ctx, kv_span_clip(x->keys, span));
    }
}

void closed_ts_list_suspended(struct closed_ts_tracker *c, closed_ts_span_fn *fn, void *ctx)
{
    bool   is_exact = note_silent_changes(c);
    size_t count = 0;

    LIST_FOR_EACH (it, &c->unchecked) {
        struct replica *r = CONTAINER_OF(it, struct replica, closed.unchecked);

        if (r->lease == LEASE_NONE || may_serve(r)) {
            list_remove(it);
        } else if (KNOB_REACHED(count, LEASE_CHECK_BATCH)) {
            is_exact = false;
            break;
        } else {
            RANGE_FOR_EACH_SPAN (span, r->desc)
                fn(ctx, span);
            count++;
        }
    }
    if (!is_exact)
        fn(ctx, (struct kv_span){0});
}

/* ---- sending ---- */

static void begin_stream(struct closed_ts_tracker *c, struct peer *p)
{
    p->stream = env_rand64(c->s->env) | 1;
    p->number = 0;
    for (size_t i = 0; i < c->s->replica_count; i++) {
        const struct replica *r = c->s->by_start[i];

        for (size_t k = 0; k < r->closed.node_count; k++) {
            if (r->closed.nodes[k] == p->node_id)
                put_update(&p->changes, r->range_id, &r->closed.told);
        }
    }
}

static void end_stream(struct peer *p)
{
    p->stream = 0;
    buf_reset(&p->changes);
}

static void send_report(struct closed_ts_tracker *c, struct peer *p, bool has_closed)
{
    Linera__Closed__Report m = LINERA__CLOSED__REPORT__INIT;
    struct rpc            *rpc = c->s->o.rpc;

    if (has_closed && p->stream == 0 && p->told_count > 0 && rpc_is_connected(rpc, p->node_id))
        begin_stream(c, p);
    if (has_closed && p->stream != 0 && (p->told_count > 0 || p->changes.size > 0)) {
        m.stream = p->stream;
        m.number = ++p->number;
        m.ts = c->ts;
        m.updates = pb_bytes(buf_slice(&p->changes));
    }
    m.needs_all = p->has_missed;
    m.wanted = p->wanted;
    m.n_wanted = p->wanted_count;
    m.txn_limit = c->txn_limit;
    if ((m.stream != 0 || m.needs_all || m.n_wanted > 0 || p->is_due) &&
        !rpc_send(rpc, p->node_id, RPC_CLOSED, &m.base) && !has_bug(c, CLOSED_TS_BUG_NO_STREAM))
        end_stream(p);
    if (m.stream != 0)
        buf_reset(&p->changes);
    p->has_missed = p->is_due = false;
    p->wanted_count = 0;
}

hlc_ts closed_ts_run(struct closed_ts_tracker *c, const struct closed_ts_round *round)
{
    bool closes = round->top != 0 && round->top >= c->ts && !store_is_ending(c->s);

    if (closes)
        close_up_to_top(c, round);
    for (size_t i = 0; i < round->node_count && (round->txn_limit != 0 || c->txn_limit != 0); i++) {
        if (round->nodes[i] != c->s->o.node_id)
            peer_get_or_add(c, round->nodes[i])->is_due = true;
    }
    c->txn_limit = round->txn_limit;
    LIST_FOR_EACH (it, &c->peers)
        send_report(c, CONTAINER_OF(it, struct peer, link), closes);
    if (closes && c->rounds++ % (c->s->replica_count / CHECKED_REPLICAS + 1) == 0)
        DCHECK(closed_ts_check(c));
    return c->told_count > 0 ? c->ts : 0;
}

/* ---- receiving ---- */

/* The update is being replaced. A replica that always lags behind the newest update keeps an older
 * one that it can reach. */
static void retire_update(const struct closed_ts_tracker *c, const struct peer *from,
                          uint64_t range_id, const struct closed_ts_update *p)
{
    struct replica *r = store_replica(c->s, range_id);

    if (r == NULL || r->desc == NULL)
        return;
    (void)closed_ts_known(r);
    take_update(r, p, from->ts);
    if (!is_reached(r, p) && is_reached(r, &r->closed.awaited))
        r->closed.awaited =
            (struct closed_ts_update){p->generation, p->index, p->ts != 0 ? p->ts : from->ts};
}

static void drop_updates(struct closed_ts_tracker *c, struct peer *from)
{
    uint64_t range_id;
    void    *p;

    for (size_t at = 0, i = 0; i < RETIRED_MAX && umap_next(&from->updates, &at, &range_id, &p);
         i++)
        retire_update(c, from, range_id, p);
    for (size_t at = 0; umap_next(&from->updates, &at, &range_id, &p);)
        heap_free(p);
    umap_reset(&from->updates);
}

static void replace_update(struct closed_ts_tracker *c, struct peer *from, uint64_t range_id,
                           const struct closed_ts_update *next)
{
    struct closed_ts_update *p = umap_get(&from->updates, range_id);

    if (p != NULL)
        retire_update(c, from, range_id, p);
    if (next->generation == 0) {
        heap_free(umap_remove(&from->updates, range_id));
        return;
    }
    if (p == NULL) {
        p = heap_must_alloc(c->s->heap, 1, sizeof *p);
        umap_put(&from->updates, range_id, p);
    }
    *p = *next;
}

/* False: the message is malformed. */
static bool take_changes(struct closed_ts_tracker *c, struct peer *from, slice changes)
{
    while (changes.size > 0) {
        struct closed_ts_update p;
        uint64_t                range_id;

        if (!take_varint(&changes, &range_id) || !take_varint(&changes, &p.generation) ||
            !take_varint(&changes, &p.index) || !take_varint(&changes, &p.ts))
            return false;
        replace_update(c, from, range_id, &p);
    }
    return true;
}

/* After a gap the updates stay as they are, and their timestamp stops advancing. */
static void follow_stream(struct closed_ts_tracker *c, struct peer *from,
                          const Linera__Closed__Report *m)
{
    bool is_next = m->stream == from->their_stream &&
                   (m->number == from->their_number + 1 || has_bug(c, CLOSED_TS_BUG_NO_STREAM));

    if (m->number == 1)
        drop_updates(c, from);
    from->has_missed = (m->number != 1 && !is_next) || !take_changes(c, from, pb_slice(m->updates));
    from->their_stream = from->has_missed ? 0 : m->stream;
    from->their_number = m->number;
    if (!from->has_missed)
        from->ts = m->ts;
    else if (m->number == 1) /* the timestamp still belongs to another stream */
        from->ts = 0;
}

static void on_report(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *message)
{
    struct closed_ts_tracker     *c = ctx;
    const Linera__Closed__Report *m = (const Linera__Closed__Report *)message;
    struct peer                  *p;

    if (from->node_id == RPC_NODE_UNKNOWN || from->node_id == c->s->o.node_id)
        return;
    p = peer_get_or_add(c, from->node_id);
    p->txn_limit = m->txn_limit;
    p->heard_us = env_mono_us(c->s->env);
    if (m->needs_all)
        end_stream(p);
    if (m->stream != 0)
        follow_stream(c, p, m);
    for (size_t i = 0; i < m->n_wanted; i++) {
        struct replica *r = store_replica(c->s, m->wanted[i]);

        if (r == NULL)
            continue;
        r->closed.wanted_until_us = p->heard_us + WANTED_US;
        closed_ts_note(r);
    }
}

/* ---- replica lifecycle ---- */

void closed_ts_add(struct replica *r)
{
    list_init(&r->closed.link);
    list_init(&r->closed.lease);
    list_init(&r->closed.unchecked);
    r->closed.limit = HLC_TS_MAX;
}

void closed_ts_remove(struct replica *r)
{
    withdraw(r->s->base.closed_ts, r);
    list_remove(&r->closed.link);
    list_remove(&r->closed.lease);
    list_remove(&r->closed.unchecked);
}

void closed_ts_leave_desc(struct replica *r, const struct range_desc *next)
{
    r->closed.ts = closed_ts_known(r);
    RANGE_FOR_EACH_SPAN (span, next) {
        if (!range_desc_covers(r->desc, span.start, span.end))
            r->closed.ts = 0;
    }
    closed_ts_note(r);
}

/* ---- tracker lifecycle ---- */

struct closed_ts_tracker *closed_ts_new(struct store *s)
{
    struct closed_ts_tracker *c = heap_must_alloc(s->heap, 1, sizeof *c);

    c->s = s;
    list_init(&c->changed);
    list_init(&c->unchecked);
    list_init(&c->verified);
    list_init(&c->unverified);
    list_init(&c->peers);
    umap_init(&c->by_node, s->heap);
    return c;
}

void closed_ts_serve(struct closed_ts_tracker *c)
{
    rpc_on_message(c->s->o.rpc, RPC_CLOSED, &linera__closed__report__descriptor, on_report, c);
}

void closed_ts_free(struct closed_ts_tracker *c)
{
    struct list *link;

    while ((link = list_pop_front(&c->peers)) != NULL) {
        struct peer *p = CONTAINER_OF(link, struct peer, link);

        drop_updates(c, p);
        umap_deinit(&p->updates);
        buf_deinit(&p->changes);
        heap_free(p->wanted);
        heap_free(p);
    }
    umap_deinit(&c->by_node);
    heap_free(c);
}

/* ---- for tests ---- */

void closed_ts_check(const struct closed_ts_tracker *c)
{
    size_t told = 0, copies = 0;

    for (size_t i = 0; i < c->s->replica_count; i++) {
        const struct replica          *r = c->s->by_start[i];
        const struct closed_ts_update *p = &r->closed.told;

        told += p->generation != 0;
        copies += r->closed.node_count;
        ASSERT(r->lease == LEASE_NONE || !list_empty(&r->closed.lease));
        ASSERT(p->index <= r->applied);
        ASSERT(p->ts <= hlc_last(c->s->o.clock));
        if (r->lease != LEASE_NONE && list_empty(&r->closed.unchecked))
            ASSERT(r->lease == LEASE_OWN && r->withheld == NULL && r->desc->frozen_for == 0);
        if (p->generation == 0 || !list_empty(&r->closed.link) || c->s->applying_now == r)
            continue;
        /* Invariant 2, for the replicas that the next round would not review. */
        ASSERT(p->ts == 0);
        ASSERT(p->index == r->applied);
        ASSERT(p->generation == r->desc->generation);
        ASSERT(r->lease == LEASE_OWN);
        ASSERT(r->withheld == NULL);
    }
    LIST_FOR_EACH (it, &c->peers)
        copies -= CONTAINER_OF(it, struct peer, link)->told_count;
    ASSERT(told == c->told_count);
    ASSERT(copies == 0);
    ASSERT(c->ts <= hlc_last(c->s->o.clock));
}

void closed_ts_plant(struct closed_ts_tracker *c, uint32_t bugs)
{
    c->bugs = bugs;
}
