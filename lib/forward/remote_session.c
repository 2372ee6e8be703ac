/* A remote session is a protocol connection without a socket, in its own fiber. It reads the input
 * that requests carry, and its output becomes their responses. So it runs only while a request
 * waits for it. */
#include "forward/remote_session.h"

#include "base/arena_child.h"
#include "base/assert.h"
#include "base/hmap.h"
#include "env/disk_stall.h"
#include "env/fiber_stop.h"
#include "env/store_thread.h"
#include "env/request.h"
#include "kv/forwarding.h"
#include "pgwire/connection.h"
#include "range/pb.h"
#include "rpc/message.h"
#include "forward/knobs.h"
#include "forward/forward.pb-c.h"
#include "forward/forward_internal.h"
#include "sql/session/transaction_timer.h"

enum {
    /* Keepalives that may be missed. They are counted, not timed, because this node may be the one
     * that stalled. */
    SILENCES_WITH_LOCKS = 4,
    SILENCES_MAX = 60,
};

struct remote_sessions {
    struct env              *env;
    struct sql_server       *sql;
    struct kv               *kv;
    struct umap              by_id;
    size_t                   count, count_max;
    struct fiber            *reaper;
    struct env_cond          changed; /* a session has ended or responded */
    bool                     is_stopping;
    uint64_t                 stop_us;
    struct worker_subscriber follower; /* only in a worker's instance */
    /* Only in the store thread's instance. */
    struct list              followers;
    unsigned                 worker_count;
    struct remote_sessions  *workers[]; /* by worker_number() - 1; NULL: it has not started */
};

struct remote_session {
    struct connection       c;
    struct wire_port        port;
    struct remote_host      host;
    struct remote_sessions *all;
    struct peer_state      *primary;
    uint64_t                id, node_id, incarnation;
    int                     references; /* by its fiber and by requests */
    int                     silences;
    bool                    is_ended, is_active;
    bool                    is_cautious;
    bool                    may_decline; /* no response and no cancel since it became active */
    uint64_t sequence_version; /* at that time: work that used a sequence must not run again */

    uint64_t        asked, answered; /* request numbers */
    struct env_cond request_came, answer_came;
    struct buf      input, state_in, permit;
    size_t          input_at;
    int64_t         now_us;
    uint64_t        transaction_left_us; /* when it became active */
    Forward__Answer answer;              /* points into the next three, `output` and the session */
    struct buf      state_out, tentative, token;
    struct buf      output; /* flushed by the connection, and not yet sent */

    char type;          /* of the running message; 0: none */
    char types[6];      /* of the first messages since the last response */
    bool is_announced;  /* the last response had a token for a COMMIT */
    bool is_ahead;      /* it commits with a permit, perhaps before the next request */
    bool has_committed; /* possibly, and no response has reported it */
};

static void remote_session_unref(struct remote_session *t)
{
    if (--t->references > 0)
        return;
    buf_deinit(&t->input);
    buf_deinit(&t->state_in);
    buf_deinit(&t->state_out);
    buf_deinit(&t->tentative);
    buf_deinit(&t->token);
    buf_deinit(&t->permit);
    buf_deinit(&t->output);
    env_cond_deinit(&t->request_came);
    env_cond_deinit(&t->answer_came);
    heap_free(t);
}

static void remote_session_end(struct remote_session *t)
{
    if (t->is_ended)
        return;
    t->is_ended = true;
    umap_remove(&t->all->by_id, t->id);
    if (t->c.session != NULL)
        session_terminate(t->c.session);
    else if (t->c.fiber != NULL)
        fiber_cancel(t->c.fiber);
    env_broadcast(t->c.env, &t->request_came);
    env_broadcast(t->c.env, &t->answer_came);
}

static status ended(void)
{
    return status_new(ST_ADMIN_SHUTDOWN, "the remote session has ended");
}

static void reset_buffer(struct buf *b)
{
    buf_reset(b);
    if (b->capacity > 2 * KNOB(FORWARD_OUTPUT_SIZE))
        buf_deinit(b);
}

/* ---- responding ---- */

static void await_request(struct remote_session *t)
{
    while (t->asked == t->answered && !t->is_ended)
        env_wait_uncancelled(t->c.env, &t->request_came);
    t->is_ahead = false;
}

static Forward__Answer *begin_answer(struct remote_session *t, Forward__Answer__Kind kind,
                                     enum packing how)
{
    struct sql_session *s = t->c.session;
    const struct wire  *w = &t->c.wire;
    Forward__Answer    *a = &t->answer;

    if (t->is_ahead) { /* until then the last response may be requested again */
        await_request(t);
        reset_buffer(&t->tentative);
    }
    reset_buffer(&t->state_out);
    state_transfer_pack(s, t->primary, how, &t->state_out);
    forward__answer__init(a);
    a->kind = kind;
    a->incarnation = t->incarnation;
    a->output = pb_bytes(buf_slice(&t->output));
    a->state = pb_bytes(buf_slice(&t->state_out));
    a->unread = (uint32_t)(t->input.size - t->input_at + w->in.size - w->in_at);
    a->message_type = (uint8_t)t->type;
    a->skips = t->c.skip_to_sync;
    a->is_ready = t->c.at_rest;
    a->transaction_state = (uint8_t)session_transaction_state(s);
    a->idle_limit_us = session_idle_limit_us(s);
    a->transaction_left_us = transaction_timer_left_us(s);
    a->would_pin = forward_is_pinned(s);
    a->is_pinned = a->would_pin && forward_stays_pinned(s);
    a->listens = session_is_listening(s);
    return a;
}

/* A remote session that ends before its first response leaves the messages to the gateway, where
 * the session can keep the state that would pin it here. Only a cautious session accepts a gap in a
 * sequence for that. */
static status try_to_decline(struct remote_session *t)
{
    if (!t->may_decline ||
        (!t->is_cautious && forward_sequence_version(t->c.session) != t->sequence_version))
        return STATUS_OK;
    remote_session_end(t);
    return ended();
}

static status decline(struct remote_host *host)
{
    return try_to_decline(CONTAINER_OF(host, struct remote_session, host));
}

/* After such a response, losing this session would cause 40001. */
static bool risks_unexpected_conflict(const struct remote_session *t)
{
    return t->is_cautious && routing_expects_no_conflict(t->c.session) &&
           (t->answer.kind == FORWARD__ANSWER__KIND__WAITS ||
            t->answer.kind == FORWARD__ANSWER__KIND__MORE);
}

/* Publish the response, and wait for the next request unless `is_ahead`. */
static status send_answer(struct remote_session *t)
{
    if (t->may_decline && (forward_is_pinned(t->c.session) || risks_unexpected_conflict(t)))
        TRY_RETURN(try_to_decline(t));
    t->may_decline = false;
    t->c.at_rest = false;
    t->is_announced = t->answer.kind == FORWARD__ANSWER__KIND__WAITS && t->answer.token.len > 0;
    t->has_committed = false;
    t->types[0] = '\0';
    t->answered = t->asked;
    env_broadcast(t->c.env, &t->answer_came);
    forward_set_permit(t->c.session, SLICE_EMPTY);
    if (!t->is_ahead)
        await_request(t);
    if (t->is_ended)
        return ended();
    forward_follow_clock(t->c.session, t->now_us);
    if (t->answer.kind != FORWARD__ANSWER__KIND__COMMITS)
        reset_buffer(&t->output);
    return STATUS_OK;
}

static status send_output(struct remote_session *t, bool is_partial)
{
    begin_answer(t, FORWARD__ANSWER__KIND__MORE, PACK_PROGRESS)->is_partial = is_partial;
    return send_answer(t);
}

/* After a commit, the next response must report that the transaction has ended. Otherwise the
 * gateway would treat the loss of this session as a failure of that transaction. */
static status port_write(struct wire_port *port, slice bytes)
{
    struct remote_session *t = CONTAINER_OF(port, struct remote_session, port);
    slice                  chunk;

    while (bytes.size > REMOTE_CHUNK_SIZE && !t->has_committed &&
           take_bytes(&bytes, REMOTE_CHUNK_SIZE, &chunk)) {
        buf_append_slice(&t->output, chunk);
        TRY_RETURN(send_output(t, true));
    }
    buf_append_slice(&t->output, bytes);
    return !KNOB_REACHED(t->output.size, FORWARD_OUTPUT_SIZE) || t->has_committed
               ? STATUS_OK
               : send_output(t, false);
}

static status await_input(struct remote_session *t)
{
    slice token = t->c.at_rest ? forward_announce_token(t->c.session) : SLICE_EMPTY;

    begin_answer(t, FORWARD__ANSWER__KIND__WAITS, PACK_PROGRESS)->token = pb_bytes(token);
    TRY_RETURN(send_answer(t));
    if (env_cancelled(t->c.env))
        return status_new(ST_CANCELLED, "the wait for the client was cancelled");
    if (t->input_at < t->input.size || t->type != 0)
        return STATUS_OK;
    return connection_notify(&t->c); /* a request without input polls for notifications */
}

static status port_read(struct wire_port *port, char *to, size_t size, size_t *count)
{
    struct remote_session *t = CONTAINER_OF(port, struct remote_session, port);

    while (t->input_at == t->input.size)
        TRY_RETURN(await_input(t));
    *count = MIN(size, t->input.size - t->input_at);
    memcpy(to, t->input.data + t->input_at, *count);
    t->input_at += *count;
    return STATUS_OK;
}

/* ---- commits ---- */

/* Whether the messages since the last response would run the same statement on the gateway. */
static bool is_one_statement(const struct remote_session *t, bool is_named)
{
    const char *types = t->types + (t->types[0] == 'P');

    return strcmp(t->types, "Q") == 0 || ((is_named || t->types[0] == 'P') &&
                                          (strcmp(types, "BE") == 0 || strcmp(types, "BDE") == 0));
}

static status send_token(struct remote_session *t, const struct remote_commit *m)
{
    static const char tag[] = "C\0\0\0\13COMMIT";
    Forward__Answer  *a = begin_answer(t, FORWARD__ANSWER__KIND__COMMITS, PACK_TENTATIVE);
    status            st;

    buf_set(&t->tentative, buf_slice(&t->output));
    buf_append_slice(&t->tentative, buf_slice(&t->c.wire.out));
    if (m->is_statement)
        buf_append(&t->tentative, tag, sizeof tag);
    a->output = pb_bytes(buf_slice(&t->tentative));
    a->transaction_state = m->chains ? 'T' : 'I';
    buf_set(&t->token, m->token);
    a->token = pb_bytes(buf_slice(&t->token));
    a->is_pinned = m->pins;
    a->is_unanswered = !m->is_answered;
    a->rest = pb_bytes(m->rest);
    t->is_ahead = m->has_permit;
    st = send_answer(t);
    if (!t->is_ahead)
        reset_buffer(&t->tentative);
    return st;
}

static status before_commit(struct remote_host *host, const struct remote_commit *m)
{
    struct remote_session *t = CONTAINER_OF(host, struct remote_session, host);

    if (!(t->is_announced && m->is_announced && is_one_statement(t, m->is_named)) &&
        !kv_is_planted(t->all->kv, REMOTE_BUG_NO_TOKEN))
        TRY_RETURN(send_token(t, m));
    t->has_committed = true;
    return STATUS_OK;
}

/* The gateway keeps only one token, so it must learn the result before the next commit. */
static status report_commit(struct remote_host *host)
{
    struct remote_session *t = CONTAINER_OF(host, struct remote_session, host);

    if (!t->has_committed)
        return STATUS_OK;
    TRY_RETURN(wire_flush(&t->c.wire));
    return send_output(t, false);
}

/* ---- the fiber ---- */

static status run_message(struct remote_session *t)
{
    size_t count;
    char   type = 0;
    slice  body = SLICE_EMPTY;
    status st = wire_read_message(&t->c.wire, 0, &type, &body);

    if (status_code(st) == ST_CANCELLED) {
        st_clear(st);
        return ended();
    }
    t->type = type;
    count = strlen(t->types);
    if (count + 1 < sizeof t->types) {
        t->types[count] = type;
        t->types[count + 1] = '\0';
    }
    st = connection_run(&t->c, type, body, st);
    t->type = 0;
    return st;
}

static status run_transaction(struct remote_session *t)
{
    struct wire *w = &t->c.wire;

    if (t->all->is_stopping)
        return ended();
    t->is_active = true;
    t->may_decline = true;
    TRY_RETURN(state_transfer_unpack(t->c.session, t->primary, buf_slice(&t->state_in)));
    reset_buffer(&t->state_in);
    transaction_timer_set_left_us(t->c.session, t->transaction_left_us);
    forward_set_permit(t->c.session, buf_slice(&t->permit));
    t->sequence_version = forward_sequence_version(t->c.session);
    for (;;) {
        TRY_RETURN(run_message(t));
        if (forward_may_return(t->c.session))
            break;
        if (!t->c.at_rest) /* otherwise a response follows immediately */
            TRY_RETURN(report_commit(&t->host));
    }
    TRY_RETURN(wire_flush(w));
    (void)begin_answer(t, FORWARD__ANSWER__KIND__DONE, PACK_ALL);
    t->input_at = t->input.size;
    w->in_at = w->in.size;
    t->c.skip_to_sync = t->is_active = false;
    return send_answer(t);
}

/* Send an error that would also have ended the connection on the gateway. Takes ownership of
 * `st`. */
static void send_fatal_error(struct remote_session *t, status st)
{
    st = session_explain_end(t->c.session, st);
    if (t->is_ended || status_code(st) == ST_ADMIN_SHUTDOWN || t->state_in.size > 0) {
        st_clear(st);
        return;
    }
    connection_fatal(&t->c, st);
    if (t->is_ended)
        return;
    (void)begin_answer(t, FORWARD__ANSWER__KIND__FATAL, PACK_PROGRESS);
    st_clear(send_answer(t));
}

static void remote_session_main(struct env *env, void *arg)
{
    struct remote_session  *t = arg;
    struct connection      *c = &t->c;
    struct remote_sessions *all = t->all;
    status                  st;

    c->fiber = fiber_self(env);
    fiber_set_priority(c->fiber, ENV_PRIORITY_SQL);
    env_set_request_client(env, t->node_id);
    st = forward_open_remote(all->sql, buf_slice(&t->tentative), &c->sink.base, &t->host,
                             &c->session, &t->primary);
    if (st_ok(st)) {
        wire_charge_to(&c->wire, session_account(c->session));
        c->wire.recoder = session_recoder(c->session);
        forward_set_gateway(c->session, t->node_id);
        forward_follow_clock(c->session, t->now_us);
        while (st_ok(st))
            st = t->is_ended ? ended() : run_transaction(t);
        send_fatal_error(t, st);
    } else {
        st_clear(st);
    }
    remote_session_end(t);
    wire_charge_to(&c->wire, NULL);
    session_close(c->session);
    wire_sink_deinit(&c->sink);
    wire_deinit(&c->wire);
    arena_free(c->scratch);
    remote_session_unref(t);
    all->count--;
    env_broadcast(env, &all->changed);
}

/* ---- requests ---- */

/* NULL: no further session can be started. */
static struct remote_session *remote_session_start(struct remote_sessions *all, uint64_t node_id,
                                                   const Forward__Request *q)
{
    struct heap           *heap = env_heap(all->env);
    struct remote_session *t;
    status                 st;

    if (all->is_stopping || all->count >= all->count_max)
        return NULL;
    t = heap_must_alloc(heap, 1, sizeof *t);
    st = env_spawn_service(all->env, "remote session", remote_session_main, t, NULL);
    if (!st_ok(st)) {
        st_clear(st);
        heap_free(t);
        return NULL;
    }
    *t = (struct remote_session){
        .c = {.env = all->env, .sql = all->sql, .scratch = arena_new(heap, NULL)},
        .port = {port_read, port_write},
        .host = {before_commit, report_commit, decline},
        .all = all,
        .id = q->session_id,
        .node_id = node_id,
        .incarnation = env_rand64(all->env) | 1,
        .references = 1,
        .input = {.heap = heap},
        .state_in = {.heap = heap},
        .state_out = {.heap = heap},
        .tentative = {.heap = heap},
        .token = {.heap = heap},
        .permit = {.heap = heap},
        .output = {.heap = heap}};
    env_cond_init(&t->request_came);
    env_cond_init(&t->answer_came);
    wire_init(&t->c.wire, NULL, heap);
    t->c.wire.env = t->c.env;
    t->c.wire.port = &t->port;
    wire_sink_init(&t->c.sink, &t->c.wire, t->c.scratch);
    buf_set(&t->tentative, pb_slice(q->introduction));
    umap_put(&all->by_id, t->id, t);
    all->count++;
    return t;
}

/* A delayed copy of the first request restarts a session that has ended. The client has not seen
 * the results of that incarnation, so it ends as soon as the gateway names another one.
 * `incarnation` 0 matches any. */
static struct remote_session *remote_session_find(const struct remote_sessions *all,
                                                  uint64_t node_id, uint64_t id,
                                                  uint64_t incarnation)
{
    struct remote_session *t = umap_get(&all->by_id, id);

    if (t == NULL || t->node_id != node_id)
        return NULL;
    if (incarnation == 0 || incarnation == t->incarnation)
        return t;
    remote_session_end(t);
    return NULL;
}

static void take_request(struct remote_session *t, const Forward__Request *q)
{
    if (t->input_at == t->input.size) {
        reset_buffer(&t->input);
        t->input_at = 0;
    }
    buf_append_slice(&t->input, pb_slice(q->input));
    if (!t->is_active) {
        buf_set(&t->state_in, pb_slice(q->state));
        t->is_cautious = q->is_cautious;
        t->transaction_left_us = q->transaction_left_us;
        /* A delayed copy of the first request may restart a session, which must not commit on its
         * own. */
        buf_set(&t->permit, q->number > 1 ? pb_slice(q->permit) : SLICE_EMPTY);
    }
    t->now_us = q->now_us;
    t->asked++;
    env_signal(t->c.env, &t->request_came);
}

static void interrupt(struct remote_session *t, const Forward__Request *q)
{
    if (t->type == 0) /* otherwise a COPY waits for input, and must see the cancel on waking */
        env_yield(t->c.env); /* let the statement begin */
    if (t->is_ended || t->c.session == NULL || t->asked != q->number)
        return;
    t->may_decline = false; /* the statement would run again */
    if (q->terminate)
        session_terminate(t->c.session);
    else
        session_cancel(t->c.session);
}

static ProtobufCBinaryData copy_bytes(struct arena *a, ProtobufCBinaryData bytes)
{
    return bytes.len > 0 ? pb_bytes(arena_copy(a, pb_slice(bytes))) : bytes;
}

static void await_answer(struct remote_session *t, const Forward__Request *q, struct arena *a,
                         Forward__Answer *out)
{
    uint64_t deadline_us = env_deadline(t->c.env, REMOTE_ANSWER_US);
    status   st = STATUS_OK;

    if (q->cancel || q->terminate)
        interrupt(t, q);
    while (t->answered < q->number && !t->is_ended && st_ok(st))
        st = env_wait(t->c.env, &t->answer_came, deadline_us);
    st_clear(st);
    if (t->is_ended || t->asked != q->number)
        return;
    out->kind = FORWARD__ANSWER__KIND__RUNNING;
    if (t->answered != q->number)
        return;
    *out = t->answer;
    out->output = copy_bytes(a, out->output);
    out->state = copy_bytes(a, out->state);
    out->token = copy_bytes(a, out->token);
    out->rest = copy_bytes(a, out->rest);
}

static void answer_request(struct remote_sessions *all, uint64_t node_id, const Forward__Request *q,
                           struct arena *a, Forward__Answer *m)
{
    struct remote_session *t = remote_session_find(all, node_id, q->session_id, q->incarnation);

    if (q->number == 1 && !umap_has(&all->by_id, q->session_id))
        t = remote_session_start(all, node_id, q);
    if (t == NULL)
        return;
    t->silences = 0;
    if (q->number == t->asked + 1 && t->answered == t->asked)
        take_request(t, q);
    t->references++;
    if (q->number == t->asked)
        await_answer(t, q, a, m);
    remote_session_unref(t);
    if (all->is_stopping)
        env_broadcast(all->env, &all->changed);
}

THREAD_CALL_ARGS_VOID(answer_request, (struct remote_sessions *, all), (uint64_t, node_id),
                      (const Forward__Request *, q), (struct arena *, a), (Forward__Answer *, m));

/* The id alone determines the worker, so that every copy of a request finds the same session. */
static status serve(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *request,
                    struct arena *a, ProtobufCMessage **answer)
{
    struct remote_sessions    *all = ctx;
    struct answer_request_args x = {all, from->node_id, (const Forward__Request *)request, a,
                                    ARENA_NEW(a, Forward__Answer)};

    forward__answer__init(x.m);
    *answer = &x.m->base;
    if (all->worker_count == 0) {
        answer_request_run(all->env, &x);
        return STATUS_OK;
    }
    x.all = all->workers[(x.q->session_id & REMOTE_WORKER_MASK) % all->worker_count];
    if (x.all == NULL)
        return STATUS_OK;
    x.a = arena_new_child(a, env_heap(x.all->env));
    env_call(x.all->env, answer_request_run, &x);
    arena_merge_child(a, x.a);
    return STATUS_OK;
}

static void take_keepalive(struct remote_sessions *all, uint64_t node_id,
                           const Forward__Keepalive *m)
{
    struct remote_session *t;

    for (size_t i = 0; i < m->n_needed; i++)
        if ((t = remote_session_find(all, node_id, m->needed[i],
                                     i < m->n_incarnations ? m->incarnations[i] : 0)) != NULL)
            t->silences = 0;
    for (size_t i = 0; i < m->n_ended; i++)
        if ((t = remote_session_find(all, node_id, m->ended[i], 0)) != NULL)
            remote_session_end(t);
}

/* `data` is the sender as a varint, followed by its keepalive. */
static void hear_keepalive(void *follower, slice data)
{
    struct remote_sessions     *all = CONTAINER_OF(follower, struct remote_sessions, follower);
    SCOPED(arena) struct arena *a = arena_new(env_heap(all->env), NULL);
    ProtobufCMessage           *m;
    uint64_t                    node_id = 0;
    status                      st;

    (void)take_varint(&data, &node_id);
    st = message_from_row(&forward__keepalive__descriptor, data, "a keepalive", a, &m);
    if (st_ok(st))
        take_keepalive(all, node_id, (const Forward__Keepalive *)m);
    st_clear(st);
}

static void on_keepalive(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *message)
{
    struct remote_sessions *all = ctx;
    SCOPED(buf) struct buf  data = {.heap = env_heap(all->env)};

    if (all->worker_count == 0) {
        take_keepalive(all, from->node_id, (const Forward__Keepalive *)message);
        return;
    }
    SCOPED(arena) struct arena *a = arena_new(data.heap, NULL);

    buf_put_varint(&data, from->node_id);
    buf_append_slice(&data, message_pack(message, a));
    subscribers_hint(&all->followers, hear_keepalive, buf_slice(&data));
}

/* ---- all remote sessions ---- */

static void reaper_main(struct env *env, void *arg)
{
    struct remote_sessions *all = arg;

    while (!env_cancelled(env)) {
        /* A node whose disk has just become slow reads keepalives late. */
        int      unread = (int)(SYNCS_PER_WRITE * env_disk_delay_us(env) / REMOTE_KEEPALIVE_US);
        uint64_t id;
        void    *value;

        for (size_t at = 0; umap_next(&all->by_id, &at, &id, &value);) {
            struct remote_session *t = value;
            bool has_locks = t->c.session != NULL && forward_has_locks(t->c.session);

            if (++t->silences > unread + (has_locks ? SILENCES_WITH_LOCKS : SILENCES_MAX) &&
                !kv_is_planted(all->kv, REMOTE_BUG_IMMORTAL))
                remote_session_end(t);
        }
        st_clear(env_sleep_us(env, REMOTE_KEEPALIVE_US));
    }
}

static status remote_sessions_open(struct env *env, struct sql_server *sql, size_t count_max,
                                   unsigned worker_count, struct remote_sessions **out)
{
    struct remote_sessions *all = heap_must_alloc(
        env_heap(env), 1, sizeof *all + worker_count * sizeof(struct remote_sessions *));
    status st;

    *all = (struct remote_sessions){.env = env,
                                    .sql = sql,
                                    .kv = sql_server_kv(sql),
                                    .count_max = count_max,
                                    .worker_count = worker_count};
    st = env_spawn(env, "remote reaper", reaper_main, all, &all->reaper);
    if (!st_ok(st)) {
        heap_free(all);
        return st;
    }
    umap_init(&all->by_id, env_heap(env));
    env_cond_init(&all->changed);
    list_init(&all->followers);
    *out = all;
    return STATUS_OK;
}

status remote_sessions_start(struct env *env, struct sql_server *sql, size_t count_max,
                             unsigned worker_count, struct remote_sessions **out)
{
    struct rpc *rpc = kv_rpc(sql_server_kv(sql));

    TRY_RETURN(remote_sessions_open(env, sql, count_max, worker_count, out));
    rpc_on_call(rpc, RPC_SHIP, &forward__request__descriptor, serve, *out);
    rpc_on_message(rpc, RPC_SHIP_END, &forward__keepalive__descriptor, on_keepalive, *out);
    return STATUS_OK;
}

static void take_place(struct remote_sessions *primary, struct remote_sessions *all)
{
    primary->workers[worker_number(all->env) - 1] = all;
}

STORE_THREAD_CALL_SYNC_VOID(take_place, (struct remote_sessions *, primary),
                            (struct remote_sessions *, all));

status remote_sessions_add_worker(struct env *env, struct sql_server *sql,
                                  struct remote_sessions *primary)
{
    struct remote_sessions *all;

    TRY_RETURN(remote_sessions_open(env, sql, (primary->count_max - 1) / primary->worker_count + 1,
                                    0, &all));
    subscriber_add(&all->follower, &primary->followers);
    take_place_on_store_thread(primary, all);
    return STATUS_OK;
}

static bool has_transactions(const struct remote_sessions *all)
{
    uint64_t id;
    void    *value;

    for (size_t at = 0; umap_next(&all->by_id, &at, &id, &value);) {
        const struct remote_session *t = value;

        if (t->references > 1 || /* a request has not taken its response yet */
            (t->is_active && (t->asked != t->answered || forward_has_locks(t->c.session) ||
                              t->answer.kind != FORWARD__ANSWER__KIND__WAITS)))
            return true;
    }
    return false;
}

static void begin_stopping(struct remote_sessions *all, uint64_t deadline_us)
{
    all->is_stopping = true;
    all->stop_us = deadline_us;
}

static void hear_stop(void *follower, slice data)
{
    uint64_t deadline_us;

    memcpy(&deadline_us, data.data, sizeof deadline_us);
    begin_stopping(CONTAINER_OF(follower, struct remote_sessions, follower), deadline_us);
}

static void end_all(struct env *env, void *arg)
{
    struct remote_sessions *all = arg;
    status                  st = STATUS_OK;
    uint64_t                id;
    void                   *t;

    while (st_ok(st) && has_transactions(all))
        st = env_wait(env, &all->changed, all->stop_us);
    st_clear(st);
    env_yield(env); /* let the last responses be sent */
    for (size_t at = 0; umap_next(&all->by_id, &at, &id, &t);)
        remote_session_end(t);
    while (all->count > 0)
        env_wait_uncancelled(env, &all->changed);
}

static void remote_sessions_close(UNUSED struct env *env, void *arg)
{
    struct remote_sessions *all = arg;

    if (on_worker())
        subscriber_remove(&all->follower);
    fiber_stop(all->reaper);
    umap_deinit(&all->by_id);
    env_cond_deinit(&all->changed);
    heap_free(all);
}

static void run_everywhere(struct remote_sessions *primary, env_fn *fn)
{
    for (unsigned i = 0; i < primary->worker_count && primary->workers[i] != NULL; i++)
        env_call(primary->workers[i]->env, fn, primary->workers[i]);
    fn(primary->env, primary);
}

void remote_sessions_stop(struct remote_sessions *all, uint64_t deadline_us)
{
    if (all == NULL)
        return;
    begin_stopping(all, deadline_us);
    subscribers_notify(&all->followers, hear_stop, slice_make(&deadline_us, sizeof deadline_us));
    run_everywhere(all, end_all);
    rpc_off(kv_rpc(all->kv), RPC_SHIP);
    rpc_off(kv_rpc(all->kv), RPC_SHIP_END);
    run_everywhere(all, remote_sessions_close);
}
