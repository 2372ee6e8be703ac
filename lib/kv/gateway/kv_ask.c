/* Sends a request to a remote leaseholder, with retries.
 *
 * A local replica knows the range's leader. Without one, a cached route is used. The route is only
 * a hint: a store that does not hold the lease refuses the request, and names the leaseholder if it
 * knows it. */
#include "base/assert.h"
#include "env/disk_stall.h"
#include "env/spans.h"
#include "range/keys.h"
#include "kv/bulk.h"
#include "kv/gateway/claims.h"
#include "kv/gateway/direct_read.h"
#include "kv/gateway/kv_route.h"
#include "kv/forwarding.h"
#include "rpc/distance.h"
#include "rpc/reachability.h"

enum {
    MS = 1000,
    ATTEMPT_US = 400 * MS, /* longer than a read, and than the election after a failure */
    ATTEMPT_MAX_US = 5000 * MS,
    PAUSE_MAX_US = 10 * MS, /* short, so that requests resume soon after an election */
};

void ask_init(struct ask *q, slice key, struct arena *arena)
{
    *q = (struct ask){.key = key, .arena = arena};
    kv__request__init(&q->request);
}

static status nobody_answers(const struct kv *kv, slice key)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    status                      st =
        status_new(ST_CONNECTION_FAILURE, "no node answers for the data at %s", key_print(a, key));

    return status_hint(st, "Too many nodes may be down, or this one cut off from the others.");
}

status attempt_pause(struct kv *kv, struct attempts *t, slice key)
{
    uint64_t now_us = env_mono_us(kv->env);

    if (t->give_up_us == 0)
        t->give_up_us = now_us + kv->options.retry_timeout_us;
    else if (now_us >= t->give_up_us + 2 * env_commit_delay_us(kv->env))
        return nobody_answers(kv, key);
    t->pause_us = t->pause_us == 0 ? MS / 2 : MIN(2 * t->pause_us, (uint64_t)PAUSE_MAX_US);
    return env_pause_us(kv->env, SPAN_NO_LEASEHOLDER,
                        t->pause_us / 2 + env_rand_below(kv->env, t->pause_us));
}

uint64_t attempt_guess(struct kv *kv, slice key, struct attempts *t)
{
    struct range_lease lease;
    uint64_t           node = 0, hint = t->hint;
    enum range_place   place = local_find(kv->store, key, &lease, &node);

    t->hint = 0;
    t->here = place == RANGE_HERE;
    if (t->here || place == RANGE_SOON || kv->options.rpc == NULL)
        return 0;
    if (hint != 0)
        return hint;
    if (place == RANGE_UNKNOWN) {
        const struct route *r = route_at(kv, key);

        if (r != NULL && kv_health(kv, r->node) == PEER_SILENT) { /* it has a successor by now */
            route_forget(kv, key);
            r = NULL;
        }
        node = r != NULL ? r->node : route_look_up(kv, key);
    }
    return node == kv->options.node_id ? 0 : node;
}

status attempt_next(struct kv *kv, slice key, struct attempts *t, uint64_t *node)
{
    while ((*node = attempt_guess(kv, key, t)) == 0 && !t->here)
        TRY_RETURN(attempt_pause(kv, t, key));
    return STATUS_OK;
}

status range_bounds(struct kv *kv, slice key, struct arena *a, struct kv_span *out)
{
    struct attempts tries = {0};

    for (;;) {
        struct range_lease  lease;
        uint64_t            node;
        const struct route *r;

        if (local_find(kv->store, key, &lease, &node) == RANGE_HERE) {
            *out = (struct kv_span){arena_copy(a, lease.start), arena_copy(a, lease.end)};
            return STATUS_OK;
        }
        r = route_at(kv, key);
        if (r != NULL) {
            *out = (struct kv_span){arena_copy(a, r->start), arena_copy(a, r->end)};
            return STATUS_OK;
        }
        TRY_RETURN(attempt_next(kv, key, &tries, &node));
        if (node != 0)
            tries.hint = route_ask(kv, key, node);
        if (node != 0 && (tries.hint == 0 || tries.hint == node) && route_at(kv, key) == NULL)
            TRY_RETURN(attempt_pause(kv, &tries, key));
    }
}

void ask_add_txn(struct kv *kv, struct kv_txn *t, struct ask *q, uint64_t node)
{
    struct kv_participant *c = participant_add(kv, t, node, q->key);

    c->requests++;
    c->locks |= q->waits;
    q->request.next_report = kv->reports + 1;
    q->request.txn_id = t->owner.id;
    q->request.process_id = t->owner.process_id;
    q->request.owner_serial = c->owner_serial;
    q->request.client = t->client;
    q->request.attempt = t->attempt;
    q->request.n_global = t->global.count;
    if (t->global.count > 0) /* the transaction may end before the request is sent */
        q->request.global = memcpy(ARENA_ARRAY(q->arena, uint64_t, t->global.count), t->global.ids,
                                   t->global.count * sizeof *t->global.ids);
    if (q->at != NULL)
        q->at->observed = c->snapshot == t->snapshot ? c->observed : 0;
}

void ask_note_answer(struct kv *kv, const struct kv_txn *t, const struct ask *q)
{
    struct kv_participant *c = participant_get(t, q->node);
    const Kv__Answer      *a = q->answer;

    if (a->owner_serial != 0 && a->owner_serial >= c->owner_serial) {
        c->owner_serial = a->owner_serial;
        c->clock = (struct store_clock){a->clock_us, env_mono_us(kv->env), a->owner_serial};
        *grantor_clock(kv, q->node) = c->clock;
    }
    if (q->at != NULL && q->at->observed == 0) {
        c->observed = a->observed;
        c->snapshot = t->snapshot;
    }
}

/* At least 1, since 0 means no limit. */
static uint64_t left_until(const struct kv *kv, uint64_t until_us)
{
    uint64_t now_us = env_mono_us(kv->env);

    return until_us > now_us ? until_us - now_us : 1;
}

/* The destination of a request in flight. */
struct destination {
    struct kv *kv;
    slice      key;
    uint64_t   node;
    bool       is_commit;
};

/* The leader of the key's range according to a local replica; 0: unknown. */
static uint64_t known_leader(struct kv *kv, slice key)
{
    struct range_lease lease;
    uint64_t           node = 0;

    switch (local_find(kv->store, key, &lease, &node)) {
    case RANGE_HERE:
    case RANGE_SOON:
        return kv->options.node_id;
    case RANGE_ELSEWHERE:
        return node;
    case RANGE_UNKNOWN:
        break;
    }
    return 0;
}

/* Stop waiting for a node that no longer leads: it may be frozen or partitioned, and the timeouts
 * of locks and commits are long. A local replica learns of the new leader much earlier. Without
 * one, heartbeats show that a distant node has failed. But only its response tells that a commit
 * may be sent again, and a node that has transferred its lease responds soon. Its heartbeats end
 * if it has lost its replica too, and the new leader may then be too new to know the outcome. */
static bool should_abandon(void *ctx)
{
    const struct destination *e = ctx;
    uint64_t                  leader = known_leader(e->kv, e->key);

    if (leader == 0 && rpc_distance_us(e->kv->options.rpc, e->node) > 0)
        return kv_health(e->kv, e->node) == PEER_SILENT;
    if (leader == 0)
        return rpc_is_suspected(e->kv->options.rpc, e->node);
    return leader != e->node && (!e->is_commit || kv_health(e->kv, e->node) == PEER_SILENT ||
                                 rpc_is_suspected(e->kv->options.rpc, e->node));
}

status ask_node(struct kv *kv, struct kv_txn *t, struct ask *q, uint64_t node, uint64_t timeout_us)
{
    struct destination      e = {kv, q->key, node,
                                 q->request.of_case == KV__REQUEST__OF_COMMIT ||
                                     q->request.of_case == KV__REQUEST__OF_PREPARE};
    struct rpc_watch        by_key = {should_abandon, &e};
    const struct rpc_watch *watch = q->watch == NULL && q->key.size > 0 ? &by_key : q->watch;
    ProtobufCMessage       *answer = NULL;
    uint64_t                mark = 0;
    status                  st;

    q->node = node;
    q->answer = NULL;
    if (q->until_us != 0)
        q->request.lock->timeout_us = left_until(kv, q->until_us);
    if (q->waits)
        q->sent_us = env_mono_us(kv->env);
    if (t != NULL)
        ask_add_txn(kv, t, q, node);
    if (q->waits)
        mark = lock_call_begin(kv->env, key_summary(q->key));
    st = rpc_call_watched(kv->options.rpc, node, RPC_KV, &q->request.base,
                          env_deadline(kv->env, timeout_us), watch, q->arena,
                          &kv__answer__descriptor, &answer);
    if (q->waits && env_recording(kv->env) != NULL)
        lock_call_end(kv->env, mark,
                      status_code(st) == ST_OUTCOME_UNKNOWN && kv_health(kv, node) != PEER_SILENT);
    TRY_RETURN(st);
    q->answer = (Kv__Answer *)answer;
    if (t != NULL)
        ask_note_answer(kv, t, q);
    return STATUS_OK;
}

/* Whether the request was not served, or may be served again. */
static bool may_repeat(const struct ask *q, status st)
{
    return rpc_was_refused(st) || (status_code(st) == ST_OUTCOME_UNKNOWN && !q->once);
}

/* Probes the node only when the retry timeout has expired. */
static bool waits_for_span_latch(struct kv *kv, const struct attempts *t, const struct ask *q)
{
    return q->node != 0 && t->give_up_us != 0 && env_mono_us(kv->env) >= t->give_up_us &&
           bulk_delays_reads(kv, q->node);
}

status attempt_failed(struct kv *kv, struct attempts *t, const struct ask *q, status st)
{
    if (!st_ok(st) && !may_repeat(q, st))
        return st;
    if (st_ok(st))
        t->hint = q->answer->leader != kv->options.node_id ? q->answer->leader : 0;
    else if (status_code(st) == ST_OUTCOME_UNKNOWN && (q->waits || waits_for_span_latch(kv, t, q)))
        t->give_up_us = 0; /* it waits for a lock or a span latch */
    st_clear(st);
    route_forget(kv, q->key);
    return t->hint == 0 || ++t->count % HOPS_MAX == 0 ? attempt_pause(kv, t, q->key) : STATUS_OK;
}

status ask(struct kv *kv, struct kv_txn *t, struct ask *q)
{
    struct attempts a = {0};
    uint64_t        timeout_us = q->timeout_us != 0 ? q->timeout_us : ATTEMPT_US;

    for (;; timeout_us = MIN(2 * timeout_us, (uint64_t)ATTEMPT_MAX_US)) {
        uint64_t node;
        status   st;

        q->answer = NULL;
        TRY_RETURN(attempt_next(kv, q->key, &a, &node));
        if (node == 0)
            return STATUS_OK;
        st = ask_node(kv, t, q, node, timeout_us);
        if (st_ok(st) && !q->answer->moved)
            return STATUS_OK;
        TRY_RETURN(attempt_failed(kv, &a, q, st));
    }
}

/* A replica that names no leaseholder may have been removed. */
status ask_any_replica(struct kv *kv, struct kv_txn *t, struct ask *q)
{
    uint64_t nodes[ROUTE_FOLLOWERS_MAX];
    size_t   count;
    bool     is_doubted = false;

    if (on_worker()) {
        direct_ask(kv, t, q);
        return STATUS_OK;
    }
    if (q->at->as_of) {
        count = route_to_followers(kv, q->key, q->at->ts, nodes);
    } else {
        nodes[0] = route_to_global_follower(kv, t, q->key);
        count = nodes[0] != 0;
    }
    for (size_t i = 0; i < count && !env_cancelled(kv->env); i++) {
        status st = ask_node(kv, t, q, nodes[i], ATTEMPT_US);
        bool   has_answered = st_ok(st);

        st_clear(st);
        if (has_answered && q->answer->moved && q->answer->leader == 0)
            route_forget(kv, q->key);
        if (has_answered && !q->answer->moved)
            return STATUS_OK;
        if (has_answered &&
            q->answer->leader != 0) /* the timestamp is not closed at the others either */
            break;
        is_doubted |= !has_answered;
    }
    if (is_doubted)
        route_forget(kv, q->key);
    return ask(kv, t, q);
}

status ask_anywhere(struct kv *kv, struct ask *q)
{
    struct attempts tries = {0};

    for (;;) {
        q->node = kv->options.node_id;
        TRY_RETURN(local_serve(kv->store, &q->request, q->arena, &q->answer));
        if (!q->answer->moved)
            return STATUS_OK;
        TRY_RETURN(ask(kv, NULL, q));
        if (q->answer != NULL)
            return STATUS_OK;
        if (q->pauses)
            TRY_RETURN(attempt_pause(kv, &tries, q->key));
    }
}
