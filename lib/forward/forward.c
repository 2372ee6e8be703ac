/* The gateway's side of forwarding: sends the client's messages to the node where their transaction
 * runs, and passes the responses back unparsed. */
#include "forward/forward.h"

#include "base/assert.h"
#include "base/hmap.h"
#include "env/disk_stall.h"
#include "env/fiber_stop.h"
#include "env/store_thread.h"
#include "env/net.h"
#include "kv/forwarding.h"
#include "pgwire/connection.h"
#include "range/pb.h"
#include "rpc/reachability.h"
#include "forward/forward.pb-c.h"
#include "forward/remote_session.h"
#include "forward/forward_internal.h"
#include "sql/session/transaction_timer.h"
#include "env/spans.h"

enum {
    MS = 1000,
    HEADER_SIZE = 5,
    BATCH_SIZE = 256 << 10,
    REMOTES_MAX = 16,           /* per connection, each on a different node */
    REMOTES_PER_CONNECTION = 4, /* hosted here, per allowed client connection */
    CALL_US = REMOTE_ANSWER_US + 600 * MS,
    EVICTION_US = 1000 * MS, /* between two evictions of remote sessions that a hint causes */
    REDIAL_US = 10 * MS,
    /* How long a remote session may fail to respond before it counts as lost. */
    SILENT_US = 250 * MS, /* if its node also misses heartbeats or refuses connections */
    TIMEOUT_US = 2000 * MS,
    PINNED_TIMEOUT_US = 10000 * MS, /* losing a pinned session ends the connection */
    POLL_US = 500 * MS,
    LISTENER_POLL_US = 20 * MS,
    COPY_POLL_US = 50 * MS,
};

struct forwarder {
    struct router           router;
    struct sql_server      *sql;
    struct env             *env;
    struct remote_sessions *remotes;
    struct forward_base     base;
    struct kv              *kv;
    struct list             conns;
    struct fiber           *fiber;
    struct forwarder       *of_node; /* the store thread's instance, possibly this one */
    /* Only in the store thread's instance. */
    struct pinning_keys     pinning;
    _Atomic uint64_t        remotes_named;
    struct forwarder       *workers[WORKERS_MAX]; /* by worker_number() - 1 */
};

struct remote_ref {
    uint64_t           node_id, remote_id, incarnation, number; /* node_id 0: unused */
    struct peer_state *peer;
};

/* The forwarding state of one client connection. */
struct forward_conn {
    struct list        link;
    struct remote_ref  remotes[REMOTES_MAX];
    size_t             evicted;
    uint64_t           evicts_from_us;
    struct remote_ref *active; /* NULL: the gateway session is active */
    struct arena      *arena;  /* for responses */
    struct buf         introduction, state, permit;
    /* From the last response. */
    bool               is_at_rest, is_pinned, listens;
    char               message_type;
    struct buf         token;
};

/* The messages of one exchange: wire.in.data[start .. start + size). */
struct batch_of_messages {
    size_t start, size, sent;
    slice  text; /* of the last statement among them; may be empty */
};

struct exchange {
    struct connection       *c;
    struct batch_of_messages batch;
    Forward__Request         request;
    const Forward__Answer   *commit; /* the response that announced a commit; NULL: none */
    uint64_t sent_us;                /* when the request, or the permit before it, was first sent */
    bool     has_permit;      /* the remote session may commit, or is committing, with the permit */
    uint64_t silent_since_us; /* of the remote node; 0: it responds */
};

static struct forwarder *forwarder_of(const struct connection *c)
{
    return CONTAINER_OF(c->router, struct forwarder, router);
}

/* ---- remote sessions ---- */

static void send_keepalive(const struct kv *kv, uint64_t node_id, const Forward__Keepalive *m)
{
    (void)rpc_send(kv_rpc(kv), node_id, RPC_SHIP_END, &m->base);
}

STORE_THREAD_CALL_SYNC_VOID(send_keepalive, (const struct kv *, kv), (uint64_t, node_id),
                            (const Forward__Keepalive *, m));

/* Consecutive remote sessions go to different workers: see REMOTE_WORKER_MASK. */
static uint64_t new_remote_id(const struct connection *c)
{
    return (env_rand64(c->env) & ~(uint64_t)REMOTE_WORKER_MASK) |
           (forwarder_of(c)->of_node->remotes_named++ & REMOTE_WORKER_MASK);
}

static void drop_remote(struct connection *c, struct remote_ref *l)
{
    Forward__Keepalive m = FORWARD__KEEPALIVE__INIT;

    if (l->node_id == 0)
        return;
    m.n_ended = 1;
    m.ended = &l->remote_id;
    VIA_STORE_THREAD(send_keepalive)(forwarder_of(c)->kv, l->node_id, &m);
    peer_state_free(l->peer);
    *l = (struct remote_ref){0};
    if (c->forwarding->active == l)
        c->forwarding->active = NULL;
}

static void close_connection(struct connection *c)
{
    struct forward_conn *h = c->forwarding;

    for (size_t i = 0; i < REMOTES_MAX; i++)
        drop_remote(c, &h->remotes[i]);
    list_remove(&h->link);
    arena_free(h->arena);
    buf_deinit(&h->introduction);
    buf_deinit(&h->state);
    buf_deinit(&h->token);
    buf_deinit(&h->permit);
    heap_free(h);
    c->forwarding = NULL;
}

static struct forward_conn *forward_conn_of(struct connection *c)
{
    struct heap         *heap = env_heap(c->env);
    struct forward_conn *h = c->forwarding;

    if (h != NULL)
        return h;
    h = c->forwarding = heap_must_alloc(heap, 1, sizeof *h);
    h->arena = arena_new(heap, NULL);
    buf_init(&h->introduction, heap);
    buf_init(&h->state, heap);
    buf_init(&h->token, heap);
    buf_init(&h->permit, heap);
    list_push_back(&forwarder_of(c)->conns, &h->link);
    return h;
}

static struct remote_ref *remote_at(struct connection *c, uint64_t node_id)
{
    struct forward_conn *h = forward_conn_of(c);
    struct remote_ref   *l = NULL;

    for (size_t i = 0; i < REMOTES_MAX; i++) {
        if (h->remotes[i].node_id == node_id)
            return &h->remotes[i];
        if (h->remotes[i].node_id == 0)
            l = &h->remotes[i];
    }
    if (l == NULL) {
        l = &h->remotes[h->evicted++ % REMOTES_MAX];
        h->evicts_from_us = env_deadline(c->env, EVICTION_US);
    }
    drop_remote(c, l);
    *l = (struct remote_ref){
        .node_id = node_id, .remote_id = new_remote_id(c), .peer = peer_state_new(c->session)};
    return l;
}

/* Opening a remote session for every transaction would cost more than forwarding saves. */
static bool has_room_for(const struct connection *c, uint64_t node_id)
{
    const struct forward_conn *h = c->forwarding;

    if (h == NULL || h->evicted == 0 || env_mono_us(c->env) >= h->evicts_from_us)
        return true;
    for (size_t i = 0; i < REMOTES_MAX; i++) {
        if (h->remotes[i].node_id == node_id || h->remotes[i].node_id == 0)
            return true;
    }
    return false;
}

static void send_keepalives(struct env *env, const struct forwarder *s)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct needed {
        Forward__Keepalive m;
        size_t             capacity, incarnation_capacity;
    } * n;
    struct umap by_node;
    uint64_t    node_id;
    void       *value;

    umap_init(&by_node, env_heap(env));
    LIST_FOR_EACH (it, &s->conns) {
        const struct remote_ref *remotes = CONTAINER_OF(it, struct forward_conn, link)->remotes;

        for (const struct remote_ref *l = remotes; l < remotes + REMOTES_MAX; l++) {
            if (l->node_id == 0)
                continue;
            if ((n = umap_get(&by_node, l->node_id)) == NULL) {
                n = ARENA_NEW(a, struct needed);
                forward__keepalive__init(&n->m);
                umap_put(&by_node, l->node_id, n);
            }
            ARENA_GROW(a, n->m.needed, n->m.n_needed, n->capacity);
            n->m.needed[n->m.n_needed++] = l->remote_id;
            ARENA_GROW(a, n->m.incarnations, n->m.n_incarnations, n->incarnation_capacity);
            n->m.incarnations[n->m.n_incarnations++] = l->incarnation;
        }
    }
    for (size_t at = 0; umap_next(&by_node, &at, &node_id, &value);)
        VIA_STORE_THREAD(send_keepalive)(s->kv, node_id, &((struct needed *)value)->m);
    umap_deinit(&by_node);
}

static void forwarder_main(struct env *env, void *arg)
{
    const struct forwarder *s = arg;

    while (!env_cancelled(env)) {
        if (!list_empty(&s->conns))
            send_keepalives(env, s);
        st_clear(env_sleep_us(env, REMOTE_KEEPALIVE_US));
    }
}

/* ---- the client's messages ---- */

/* The statement that the message runs or prepares; empty: none. */
static slice text_of(struct connection *c, char type, slice body)
{
    const char *name = NULL, *second = NULL;

    if (type == 'Q')
        return slice_make(body.data, body.size > 0 ? body.size - 1 : 0);
    if (type != 'P' && type != 'B')
        return SLICE_EMPTY;
    st_clear(wire_take_cstr(&body, &name));
    st_clear(wire_take_cstr(&body, &second));
    if (second == NULL)
        return SLICE_EMPTY;
    return type == 'P' ? slice_cstr(second) : forward_statement_text(c->session, second);
}

static bool is_among(char type, const char *types)
{
    return type != '\0' && strchr(types, type) != NULL;
}

/* The current message and the complete ones after it, up to one after which the client may wait. */
static struct batch_of_messages gather(struct connection *c, char type, slice body)
{
    const struct buf        *in = &c->wire.in;
    struct batch_of_messages b = {.start = c->wire.in_at - body.size - HEADER_SIZE,
                                  .size = body.size + HEADER_SIZE,
                                  .text = text_of(c, type, body)};
    bool                     has_parsed = type == 'P';

    while (is_among(type, "PBDECd")) {
        slice rest = slice_from(buf_slice(in), b.start + b.size), text;

        if (!wire_take_message(&rest, &type, &body) || !is_among(type, "PBDECdcfQSH") ||
            b.size + body.size > BATCH_SIZE)
            break;
        b.size += HEADER_SIZE + body.size;
        text = type == 'B' && has_parsed ? SLICE_EMPTY : text_of(c, type, body);
        b.text = text.size > 0 ? text : b.text;
        has_parsed = type == 'P';
    }
    return b;
}

/* ---- one request ---- */

static uint64_t timeout_of(const struct exchange *x, bool is_node_silent)
{
    if (x->c->forwarding->is_pinned)
        return PINNED_TIMEOUT_US;
    return is_node_silent ? SILENT_US : TIMEOUT_US + env_commit_delay_us(x->c->env);
}

/* Runs on the store thread. */
static bool should_abandon(void *ctx)
{
    struct exchange   *x = ctx;
    struct connection *c = x->c;
    uint64_t           now_us = env_mono_us(env_or_store_thread(c->env));

    if (kv_health(forwarder_of(c)->kv, c->forwarding->active->node_id) != PEER_SILENT)
        x->silent_since_us = 0;
    else if (x->silent_since_us == 0)
        x->silent_since_us = now_us;
    return x->silent_since_us != 0 && now_us - x->silent_since_us >= timeout_of(x, true);
}

STORE_THREAD_CALL_SYNC(bool, should_abandon, (void *, ctx));

static status call_once(struct exchange *x, struct arena *a, ProtobufCMessage **answer)
{
    struct connection *c = x->c;

    return rpc_call_watched(kv_rpc(forwarder_of(c)->kv), c->forwarding->active->node_id, RPC_SHIP,
                            &x->request.base, env_deadline(env_or_store_thread(c->env), CALL_US),
                            &(struct rpc_watch){should_abandon, x}, a, &forward__answer__descriptor,
                            answer);
}

STORE_THREAD_CALL(status, call_once, (struct exchange *, x), (struct arena *, a),
                  (ProtobufCMessage **, answer));

static void pass_on_interrupt(struct exchange *x)
{
    if (x->request.terminate || !env_cancelled(x->c->env))
        return;
    if (forward_take_cancel(x->c->session)) {
        x->request.cancel = true;
    } else {
        x->request.terminate = true;
        env_set_cancellable(x->c->env, false);
    }
}

/* Repeat the request until the remote session has a result. NULL: the session is lost. */
static const Forward__Answer *call(struct exchange *x)
{
    struct connection *c = x->c;
    uint64_t           heard_us = env_mono_us(c->env);

    if (x->commit == NULL || !x->has_permit)
        x->sent_us = heard_us;
    x->request.number = ++c->forwarding->active->number;
    x->request.incarnation = c->forwarding->active->incarnation;
    for (;;) {
        ProtobufCMessage *m;
        enum status_code  code;
        status            st;

        pass_on_interrupt(x);
        x->request.now_us = sql_now_us(c->env);
        st = VIA_STORE_THREAD(call_once)(x, c->forwarding->arena, &m);
        code = status_code(st);
        st_clear(st);
        if (code == ST_SUCCESS) {
            const Forward__Answer *a = (const Forward__Answer *)m;

            if (a->kind != FORWARD__ANSWER__KIND__RUNNING)
                return a->kind != FORWARD__ANSWER__KIND__ENDED ? a : NULL;
            heard_us = env_mono_us(c->env);
        } else if (!env_cancelled(c->env) || x->request.terminate) {
            if ((code != ST_CONNECTION_REFUSED && code != ST_OUTCOME_UNKNOWN) ||
                VIA_STORE_THREAD(should_abandon)(x) ||
                env_mono_us(c->env) - heard_us >= timeout_of(x, code == ST_CONNECTION_REFUSED))
                return NULL;
            st_clear(env_pause_us(c->env, SPAN_NO_LEASEHOLDER, REDIAL_US));
        }
    }
}

/* ---- responses ---- */

static void put_output(struct connection *c, const Forward__Answer *a)
{
    buf_append_slice(&c->wire.out, pb_slice(a->output));
    if (!a->is_partial)
        c->wire.message_at = c->wire.out.size;
}

static bool is_well_formed(const struct exchange *x, const Forward__Answer *a)
{
    bool ends = a->kind == FORWARD__ANSWER__KIND__DONE || a->kind == FORWARD__ANSWER__KIND__COMMITS;

    return a->kind <= FORWARD__ANSWER__KIND__FATAL && a->transaction_state < 128 &&
           is_among((char)a->transaction_state, "ITE") && (!ends || a->unread <= x->batch.sent);
}

/* The remote session has run the messages up to here. */
static void consume(const struct exchange *x, size_t unread)
{
    if (x->batch.size > 0)
        x->c->wire.in_at = x->batch.start + x->batch.sent - unread;
}

static status take_answer(struct exchange *x, const Forward__Answer *a)
{
    struct connection   *c = x->c;
    struct forward_conn *h = c->forwarding;

    x->commit = NULL;
    x->has_permit = false;
    put_output(c, a);
    forward_set_remote_status(c->session, (char)a->transaction_state, a->idle_limit_us);
    transaction_timer_set_left_us(c->session, a->transaction_left_us);
    h->is_at_rest = a->is_ready || (h->is_at_rest && x->batch.size == 0);
    h->is_pinned = a->is_pinned;
    if (a->is_pinned || a->would_pin)
        forward_note_pinning(c->session);
    h->listens = a->listens;
    h->message_type = (char)a->message_type;
    buf_set(&h->token, a->kind == FORWARD__ANSWER__KIND__WAITS ? pb_slice(a->token) : SLICE_EMPTY);
    c->skip_to_sync = a->skips;
    return state_transfer_unpack(c->session, h->active->peer, pb_slice(a->state));
}

/* ---- lost remote sessions ---- */

static status pinned_remote_lost(void)
{
    return status_detail(
        status_new(ST_CONNECTION_FAILURE, "terminating connection because another node was lost"),
        "That node kept the session's temporary relations, advisory locks, "
        "channels or cursors.");
}

static void lose(struct connection *c, slice token, uint64_t since_us)
{
    drop_remote(c, c->forwarding->active);
    forward_lose_remote(c->session, token, since_us);
}

/* The client has a partial response, or waits for one: end it with the error `st`. Takes ownership
 * of `st`. */
static status fail(struct exchange *x, char message_type, status st, bool *is_done)
{
    struct connection *c = x->c;

    session_note_error(c->session);
    TRY_RETURN(connection_report(c, st));
    *is_done = is_among(message_type, "QF");
    c->skip_to_sync = !*is_done;
    if (!*is_done)
        return STATUS_OK;
    if (x->batch.size > 0)
        c->wire.in_at = x->batch.start + x->batch.size;
    return connection_ready(c);
}

/* The transaction has committed: finish what the remote session would have done. */
static status finish_commit(struct exchange *x, const Forward__Answer *a, struct peer_state *peer)
{
    struct connection *c = x->c;
    status             st;

    put_output(c, a);
    consume(x, a->unread);
    c->skip_to_sync = false;
    forward_set_remote_status(c->session, (char)a->transaction_state, 0);
    st = state_transfer_unpack(c->session, peer, pb_slice(a->state));
    forward_lose_remote(c->session, SLICE_EMPTY, 0);
    TRY_RETURN(st);
    if (a->rest.len > 0) {
        slice rest = slice_cstr(arena_cstr(c->forwarding->arena, pb_slice(a->rest)));

        TRY_RETURN(connection_report(c, session_simple_query(c->session, rest)));
    }
    return is_among((char)a->message_type, "QFS") ? connection_ready(c) : STATUS_OK;
}

/* If `st` is OK, the transaction has committed but its result for the client is lost. Otherwise
 * `st` reports that the outcome is unknown. */
static status fail_in_doubt(struct exchange *x, char message_type, status st, bool *is_done)
{
    forward_set_remote_status(x->c->session, 'I', 0);
    forward_lose_remote(x->c->session, SLICE_EMPTY, 0);
    if (st_ok(st))
        st = status_new(ST_OUTCOME_UNKNOWN, "the result of the statement was lost with its node");
    return fail(x, message_type, st, is_done);
}

/* Resolve an announced commit by its token. *is_open: the transaction has not committed, and the
 * client still needs a response. */
static status resolve_token(struct exchange *x, bool *is_open, bool *is_done)
{
    struct connection     *c = x->c;
    const Forward__Answer *a = x->commit;
    struct peer_state     *peer = c->forwarding->active->peer;
    status                 st;

    c->forwarding->active->peer = NULL;
    drop_remote(c, c->forwarding->active); /* so that it releases its locks */
    st = forward_resolve_token(c->session, pb_slice(a->token), x->sent_us);
    *is_open = status_code(st) == ST_SERIALIZATION;
    if (*is_open) {
        st_clear(st);
        st = STATUS_OK;
        forward_lose_remote(c->session, SLICE_EMPTY, 0);
    } else if (a->is_pinned) {
        st_clear(st);
        st = pinned_remote_lost();
    } else if (st_ok(st) && !a->is_unanswered) {
        st = finish_commit(x, a, peer);
    } else {
        st = fail_in_doubt(x, (char)a->message_type, st, is_done);
    }
    peer_state_free(peer);
    return st;
}

/* The same by the permit, when no response has arrived. If the transaction has committed, the
 * client's result is lost. */
static status resolve_permit(struct exchange *x, bool *is_open, bool *is_done)
{
    struct connection *c = x->c;
    status             st;

    drop_remote(c, c->forwarding->active);
    st = forward_resolve_permit(c->session, buf_slice(&c->forwarding->permit), x->sent_us);
    *is_open = status_code(st) == ST_SERIALIZATION;
    if (*is_open) {
        st_clear(st);
        forward_lose_remote(c->session, SLICE_EMPTY, 0);
        return STATUS_OK;
    }
    return fail_in_doubt(x, c->wire.in.data[x->batch.start], st, is_done);
}

static status recover(struct exchange *x, bool *is_done)
{
    struct connection   *c = x->c;
    struct forward_conn *h = c->forwarding;
    bool                 is_open = true;

    wire_abandon(&c->wire);
    if (x->request.terminate)
        return connection_stopped();
    if (h->is_pinned)
        return pinned_remote_lost();
    if (x->commit != NULL)
        TRY_RETURN(resolve_token(x, &is_open, is_done));
    else if (x->has_permit)
        TRY_RETURN(resolve_permit(x, &is_open, is_done));
    else
        lose(c, buf_slice(&h->token), x->sent_us);
    if (!is_open)
        return STATUS_OK;
    if (h->message_type == 0 &&
        !c->skip_to_sync) /* the first message of the batch is the one that fails */
        h->message_type = c->wire.in.data[x->batch.start];
    if (!h->is_at_rest)
        return fail(x, h->message_type, session_lost_error(), is_done);
    *is_done = false; /* the client has seen nothing of these messages */
    return STATUS_OK;
}

/* ---- one exchange ---- */

static void put_next_chunk(struct exchange *x)
{
    struct batch_of_messages *b = &x->batch;
    size_t                    size = MIN(b->size - b->sent, (size_t)REMOTE_CHUNK_SIZE);

    x->request.input = pb_bytes(slice_make(x->c->wire.in.data + b->start + b->sent, size));
    b->sent += size;
}

/* Exchange requests until the remote session waits for the client or is no longer active.
 * *is_ready: ReadyForQuery is due. */
static status converse(struct exchange *x, bool *is_ready, bool *is_lost)
{
    struct connection *c = x->c;

    for (put_next_chunk(x);;) {
        const Forward__Answer *a = call(x);

        *is_lost = a == NULL || !is_well_formed(x, a);
        if (*is_lost)
            return STATUS_OK;
        c->forwarding->active->incarnation = a->incarnation;
        x->request.introduction.len = x->request.state.len = x->request.input.len = 0;
        x->request.permit.len = 0;
        if (a->kind == FORWARD__ANSWER__KIND__COMMITS) {
            x->commit = a;
            forward_note_token(c->session, pb_slice(a->token));
            continue;
        }
        TRY_RETURN(take_answer(x, a));
        *is_ready = a->is_ready;
        if (a->kind == FORWARD__ANSWER__KIND__DONE) {
            consume(x, a->unread);
            c->forwarding->active = NULL;
            forward_end_remote(c->session);
            return wire_flush_if_full(&c->wire);
        }
        if (!a->is_partial && !a->is_ready)
            TRY_RETURN(wire_flush(&c->wire));
        if (a->kind == FORWARD__ANSWER__KIND__FATAL)
            return STATUS_NO_DATA;
        if (a->kind == FORWARD__ANSWER__KIND__WAITS && x->batch.sent == x->batch.size) {
            consume(x, 0);
            return STATUS_OK;
        }
        if (a->kind == FORWARD__ANSWER__KIND__WAITS)
            put_next_chunk(x);
        arena_reset(c->forwarding->arena);
    }
}

static status run_exchange(struct exchange *x, bool *is_done)
{
    struct connection *c = x->c;
    bool               is_ready = false, is_lost = false;
    status             st;

    x->request.session_id = c->forwarding->active->remote_id;
    if (x->batch.size > 0)
        forward_begin_waiting(c->session, x->batch.text);
    st = converse(x, &is_ready, &is_lost);
    env_set_cancellable(c->env, true);
    if (st_ok(st) && is_lost)
        st = recover(x, is_done);
    if (x->batch.size > 0)
        forward_end_waiting(c->session);
    arena_reset(c->forwarding->arena);
    return st_ok(st) && is_ready && !is_lost ? connection_ready(c) : st;
}

static void activate_remote(struct exchange *x, uint64_t node_id)
{
    struct connection   *c = x->c;
    struct remote_ref   *l = remote_at(c, node_id);
    struct forward_conn *h = c->forwarding;

    h->active = l;
    h->is_at_rest = true;
    h->is_pinned = false;
    buf_reset(&h->token);
    if (h->introduction.size == 0)
        forward_put_identity(c->session, &h->introduction);
    if (l->number == 0)
        x->request.introduction = pb_bytes(buf_slice(&h->introduction));
    buf_reset(&h->state);
    state_transfer_pack(c->session, l->peer, PACK_ALL, &h->state);
    x->request.state = pb_bytes(buf_slice(&h->state));
    x->request.is_cautious = forward_is_cautious(c->session);
    x->request.transaction_left_us = transaction_timer_left_us(c->session);
    if (l->number == 0)
        return;
    forward_make_permit(c->session, node_id, &h->permit);
    x->request.permit = pb_bytes(buf_slice(&h->permit));
    x->has_permit = h->permit.size > 0;
}

static bool is_forwarding(const struct connection *c)
{
    return c->forwarding != NULL && c->forwarding->active != NULL;
}

/* After a Bind: whether the client sends more without waiting for the result of its Execute. */
static bool is_pipeline(const struct connection *c)
{
    slice rest = wire_waiting(&c->wire), body;
    char  type;

    do {
        if (!wire_take_message(&rest, &type, &body))
            return false;
    } while (type == 'D');
    return type == 'E' && (rest.size == 0 || is_among(rest.data[0], "PB"));
}

/* The values of a Bind, or of the Bind that has arrived after a Parse; empty: none. */
static slice bind_of(const struct connection *c, char type, slice body)
{
    slice       rest = type == 'P' ? wire_waiting(&c->wire) : SLICE_EMPTY;
    const char *portal = NULL, *name = NULL;

    while (is_among(type, "PD")) {
        if (!wire_take_message(&rest, &type, &body) || type == 'P')
            return SLICE_EMPTY;
    }
    if (type != 'B')
        return SLICE_EMPTY;
    st_clear(wire_take_cstr(&body, &portal));
    st_clear(wire_take_cstr(&body, &name));
    return name != NULL ? body : SLICE_EMPTY;
}

/* 0: the transaction stays here. */
static uint64_t choose_node(struct connection *c, char type, slice body)
{
    uint64_t node_id;

    if (!is_among(type, "QPB") || c->skip_to_sync || !forward_is_possible(c->session))
        return 0;
    node_id = forward_choose_node(
        c->session, body.size <= BATCH_SIZE ? text_of(c, type, body) : SLICE_EMPTY,
        rpc_has_peers(kv_rpc(forwarder_of(c)->kv)) ? bind_of(c, type, body) : SLICE_EMPTY);
    return node_id != 0 && has_room_for(c, node_id) ? node_id : 0;
}

/* If `node_id` is 0, send to the active remote session, if there is one. */
static status send_message(struct connection *c, uint64_t node_id, char type, slice body,
                           bool *is_done)
{
    struct exchange x;

    *is_done = node_id != 0 || (is_forwarding(c) && type != 'X');
    if (!*is_done)
        return STATUS_OK;
    x = (struct exchange){
        .c = c, .batch = gather(c, type, body), .request = FORWARD__REQUEST__INIT};
    if (node_id != 0)
        activate_remote(&x, node_id);
    return run_exchange(&x, is_done);
}

/* As forward_estimate(). A malformed message is left to the session. */
static status estimate_message(struct connection *c, char type, slice body, uint64_t *node_id)
{
    struct first_message m = {.text = text_of(c, type, body)};
    const char          *portal = NULL, *name = NULL;

    if (m.text.size == 0)
        return STATUS_OK;
    if (type == 'B') {
        st_clear(wire_take_cstr(&body, &portal));
        st_clear(wire_take_cstr(&body, &name));
        m.statement = hmap_get(&c->session->statements, slice_cstr(name));
        m.values = body;
        m.leads_pipeline = is_pipeline(c);
    }
    return forward_estimate(c->session, &m, node_id);
}

/* The statement of a Query or Bind has failed before it could run. Takes ownership of `st`. */
static status refuse(struct connection *c, char type, status st)
{
    session_note_error(c->session);
    TRY_RETURN(connection_report(c, st));
    c->skip_to_sync = type != 'Q';
    return c->skip_to_sync ? STATUS_OK : connection_ready(c);
}

/* If the message's transaction runs on another node, or should, forward the message with those that
 * have arrived after it. If *is_done is false, run the message here. */
static status forward_message(struct connection *c, char type, slice body, bool *is_done)
{
    struct forward_state *t = c->session->forward;
    uint64_t              node_id = is_forwarding(c) ? 0 : choose_node(c, type, body);
    status                st = STATUS_OK;

    if (t->may_estimate && !is_among(type, "PDC")) {
        t->may_estimate = false;
        if (is_among(type, "QB") && !c->skip_to_sync)
            st = estimate_message(c, type, body, &node_id);
    }
    *is_done = !st_ok(st);
    return *is_done ? refuse(c, type, st) : send_message(c, node_id, type, body, is_done);
}

/* A message could not be read, so the remote transaction must fail. False: the connection must fail
 * too. */
static bool abandon(struct connection *c)
{
    if (is_forwarding(c) && (c->forwarding->is_pinned || c->forwarding->message_type != 0))
        return false;
    if (is_forwarding(c))
        lose(c, SLICE_EMPTY, 0);
    return true;
}

static status run_anywhere(struct connection *c, char type, slice body, status read)
{
    bool is_done = false;

    if (st_ok(read)) {
        TRY_RETURN(forward_message(c, type, body, &is_done));
    } else if (status_code(read) == ST_OUT_OF_MEMORY) {
        c->session->forward->may_estimate = false;
        if (!abandon(c))
            return read;
    }
    return is_done ? STATUS_OK : connection_run(c, type, body, read);
}

/* ---- while the client is idle ---- */

/* Pass on the notifications of a pinned remote session, or its termination. */
static status poll_while_idle(struct connection *c, uint64_t deadline_us)
{
    while (c->idle && is_forwarding(c) && c->forwarding->is_pinned) {
        struct exchange x = {.c = c, .request = FORWARD__REQUEST__INIT};
        uint64_t        poll_us =
            env_deadline(c->env, c->forwarding->listens ? LISTENER_POLL_US : POLL_US);
        bool   is_done;
        status st;

        if (deadline_us != 0 && deadline_us < poll_us)
            break;
        st = conn_readable_wait(c->conn, poll_us);
        if (status_code(st) != ST_TIMED_OUT)
            return st;
        st_clear(st);
        TRY_RETURN(run_exchange(&x, &is_done));
    }
    return STATUS_OK;
}

static bool is_copying(const struct connection *c)
{
    return is_forwarding(c) && c->forwarding->message_type != 0;
}

/* While a remote COPY waits for the client: forward a cancel, and fetch a timeout error. */
static status watch_copy(struct connection *c)
{
    while (is_copying(c) && !wire_has_input(&c->wire)) {
        struct exchange x = {.c = c, .request = FORWARD__REQUEST__INIT};
        bool            is_done;
        status          st;

        forward_begin_waiting(c->session, SLICE_EMPTY);
        st = conn_readable_wait(c->conn, env_deadline(c->env, COPY_POLL_US));
        x.request.cancel = forward_take_cancel(c->session);
        if (x.request.cancel || status_code(st) == ST_TIMED_OUT) {
            st_clear(st);
            st = run_exchange(&x, &is_done);
            forward_end_waiting(c->session);
            TRY_RETURN(st);
        } else {
            forward_end_waiting(c->session);
            return st;
        }
    }
    return STATUS_OK;
}

/* ---- per-node state ---- */

/* `primary` is NULL for the store thread's instance. The caller must stop *out even after an
 * error. */
static status forwarder_open(struct env *env, struct sql_server *sql, struct forwarder *primary,
                             struct forwarder **out)
{
    struct forwarder *s = *out = heap_must_alloc(env_heap(env), 1, sizeof *s);

    s->router = (struct router){.run = run_anywhere,
                                .watch_statement = watch_copy,
                                .watch_idle = poll_while_idle,
                                .close = close_connection};
    s->env = env;
    s->sql = sql;
    s->kv = sql_server_kv(sql);
    s->of_node = primary != NULL ? primary : s;
    s->base = (struct forward_base){&s->of_node->pinning, {.env = env, .kv = s->kv}};
    list_init(&s->conns);
    sql_server_set_hooks(sql, &forward_hooks, &s->base);
    return env_spawn(env, "forwarder", forwarder_main, s, &s->fiber);
}

status forwarder_start(struct env *env, struct sql_server *sql, size_t connections_max,
                       unsigned worker_count, struct forwarder **out)
{
    TRY_RETURN(forwarder_open(env, sql, NULL, out));
    return remote_sessions_start(env, sql, REMOTES_PER_CONNECTION * connections_max, worker_count,
                                 &(*out)->remotes);
}

status forwarder_add_worker(struct env *env, struct sql_server *sql, struct forwarder *primary,
                            struct router **out)
{
    struct forwarder **place = &primary->workers[worker_number(env) - 1];

    TRY_RETURN(forwarder_open(env, sql, primary, place));
    *out = &(*place)->router;
    return remote_sessions_add_worker(env, sql, primary->remotes);
}

struct router *forwarder_router(struct forwarder *s)
{
    return &s->router;
}

static void forwarder_close(UNUSED struct env *env, void *arg)
{
    struct forwarder *s = arg;

    ASSERT(list_empty(&s->conns));
    fiber_stop(s->fiber);
    sql_server_set_hooks(s->sql, NULL, NULL);
    heap_free(s);
}

void forwarder_stop(struct forwarder *s, uint64_t deadline_us)
{
    if (s == NULL)
        return;
    remote_sessions_stop(s->remotes, deadline_us);
    for (size_t i = 0; i < WORKERS_MAX && s->workers[i] != NULL; i++)
        env_call(s->workers[i]->env, forwarder_close, s->workers[i]);
    forwarder_close(s->env, s);
}
