/* What happens on a connection before its hello: TLS, the rule for plain peers, and anonymous
 * calls. */
#include "rpc/secure.h"

#include "rpc/rpc_internal.h"

enum { ERRAND_CALL = 1, ERRAND_MESSAGE_MAX = 4 << 20 };

void rpc_secure(struct rpc *r, struct tls *tls, enum rpc_plain plain)
{
    if (r->tls == NULL && tls != NULL) /* the handshake adds a round trip and signatures */
        r->options.connect_timeout_us *= 2;
    r->tls = tls;
    r->plain = plain;
    workers_tell_settings(r);
}

static bool allows_plain(const struct rpc *r, const struct conn *c)
{
    return r->plain == RPC_PLAIN_ANYWHERE ||
           (r->plain == RPC_PLAIN_ON_LOOPBACK && host_is_loopback(conn_peer(c)));
}

status secure_check_peer(struct channel *ch)
{
    const struct conn     *c = ch->stream.conn;
    const struct tls_info *tls = c != NULL ? conn_tls(c) : NULL;

    ch->checked_for = ch->rpc->plain;
    if (tls != NULL && tls->peer.kind != TLS_NODE)
        return status_new(ST_INSUFFICIENT_PRIVILEGE,
                          "a node's certificate is required, but %s was shown",
                          tls->peer.kind == TLS_ANONYMOUS ? "none" : "a client's");
    if (c == NULL || tls != NULL || allows_plain(ch->rpc, c))
        return STATUS_OK;
    return status_hint(status_new(ST_INSUFFICIENT_PRIVILEGE, "TLS is required between these nodes"),
                       "Start the node with --token or --certs.");
}

/* ---- the side that dials ---- */

/* It precedes TLS, because a TLS session cannot move to another thread. */
static status ask_for_worker(struct channel *ch, uint64_t deadline_us)
{
    char head[FRAME_HEADER_SIZE];

    if (ch->rpc->primary == NULL)
        return STATUS_OK;
    frame_put_header(
        head,
        &(struct frame){.kind = FRAME_HELLO, .version = ch->version, .call = FRAME_WORKER_MAGIC});
    return stream_write(&ch->stream, slice_make(head, sizeof head), deadline_us);
}

static status dial_again(struct channel *ch, uint64_t deadline_us)
{
    struct stream fresh;

    TRY_RETURN(stream_dial(ch->rpc->env, conn_peer(ch->stream.conn),
                           conn_peer_port(ch->stream.conn), deadline_us, &fresh));
    stream_close(&ch->stream);
    ch->stream = fresh;
    if (!ch->open)
        stream_shutdown(&ch->stream);
    return STATUS_OK;
}

status secure_connect(struct channel *ch, uint64_t deadline_us)
{
    struct rpc *r = ch->rpc;
    status      st = STATUS_OK;

    TRY_RETURN(ask_for_worker(ch, deadline_us));
    if (r->tls != NULL)
        st = tls_connect(r->tls, ch->stream.conn, TLS_FOR_NODES, deadline_us);
    /* A node without certificates closes the connection. So does one that has no free worker. */
    if (status_code(st) == ST_CONNECTION_FAILURE && r->primary == NULL &&
        allows_plain(r, ch->stream.conn)) {
        st_clear(st);
        st = dial_again(ch, deadline_us);
    }
    TRY_RETURN(st);
    return secure_check_peer(ch);
}

/* ---- the side that listens ---- */

static status read_head(struct channel *ch, char head[FRAME_HEADER_SIZE], uint64_t deadline_us)
{
    for (size_t at = 0, n; at < FRAME_HEADER_SIZE; at += n) {
        TRY_RETURN(stream_read(&ch->stream, head + at, FRAME_HEADER_SIZE - at, deadline_us, &n));
        if (n == 0)
            return status_new(ST_CONNECTION_FAILURE, "the connection was closed");
    }
    return STATUS_OK;
}

status secure_accept(struct channel *ch, uint64_t deadline_us, enum opening *out)
{
    char   head[FRAME_HEADER_SIZE], *to; /* a ClientHello is longer */
    size_t capacity;

    *out = OPENING_HELLO;
    TRY_RETURN(read_head(ch, head, deadline_us));
    if (frame_has_worker_magic(head)) {
        *out = OPENING_FOR_WORKER;
        return STATUS_OK;
    }
    if (ch->rpc->tls != NULL && !frame_has_magic(head)) {
        TRY_RETURN(tls_accept(ch->rpc->tls, ch->stream.conn, TLS_FOR_NODES,
                              slice_make(head, sizeof head), deadline_us));
        TRY_RETURN(read_head(ch, head, deadline_us));
        *out = frame_has_magic(head) ? OPENING_HELLO : OPENING_ANON_CALL;
    }
    metric_add(&ch->metrics->bytes_received, sizeof head);
    TRY_RETURN(frame_reader_reserve(&ch->reader, &to, &capacity));
    ASSERT(capacity >= sizeof head);
    memcpy(to, head, sizeof head);
    frame_reader_advance(&ch->reader, sizeof head);
    return STATUS_OK;
}

/* ---- anonymous calls ---- */

static status read_anon_call(struct channel *ch, enum frame_kind kind,
                             const ProtobufCMessageDescriptor *type, uint64_t deadline_us,
                             struct arena *arena, ProtobufCMessage **out)
{
    struct frame f;
    slice        payload;

    if (conn_tls(ch->stream.conn)->peer.kind == TLS_NODE)
        ch->reader.payload_max = ERRAND_MESSAGE_MAX;
    TRY_RETURN(channel_read(ch, deadline_us, &f, &payload));
    if (f.kind == FRAME_ERROR && ch->dialled)
        return error_get(env_heap(ch->rpc->env), payload);
    if (f.kind != kind || f.method != 0)
        return status_new(ST_PROTOCOL_VIOLATION, "a frame of kind %d is out of place", f.kind);
    return message_unpack(&ch->rpc->types, type, payload, arena, out);
}

status anon_call_send(struct channel *ch, const struct rpc_anon_call *e, struct arena *arena,
                      ProtobufCMessage **answer)
{
    TRY_RETURN(tls_connect(e->tls, ch->stream.conn,
                           TLS_FOR_NODES | (e->is_unverified ? TLS_UNVERIFIED : 0),
                           e->deadline_us));
    if (!e->is_unverified)
        TRY_RETURN(secure_check_peer(ch));
    (void)channel_put(ch, FRAME_REQUEST, 0, ERRAND_CALL, e->request);
    TRY_RETURN(channel_flush(ch, e->deadline_us));
    return read_anon_call(ch, FRAME_ANSWER, e->answer_type, e->deadline_us, arena, answer);
}

static status handle_anon_call(struct channel *ch, uint64_t deadline_us, ProtobufCMessage **answer)
{
    struct anon_handler h = ch->rpc->anon_calls; /* rpc_off_anon_call() waits for this fiber */
    ProtobufCMessage   *request = NULL;

    if (h.fn == NULL)
        return status_new(ST_CANNOT_CONNECT_NOW, "the node is starting or stopping");
    TRY_RETURN(read_anon_call(ch, FRAME_REQUEST, h.type, deadline_us, ch->scratch, &request));
    return h.fn(h.ctx, ch->stream.conn, request, ch->scratch, answer);
}

status anon_call_serve(struct channel *ch, uint64_t deadline_us)
{
    struct rpc       *r = ch->rpc;
    ProtobufCMessage *answer = NULL;
    status            st;

    ch->serving = fiber_self(r->env);
    st = handle_anon_call(ch, deadline_us, &answer);
    ch->serving = NULL;
    if (st_ok(st))
        (void)channel_put(ch, FRAME_ANSWER, 0, ERRAND_CALL, answer);
    else
        channel_put_error(ch, ERRAND_CALL, st);
    st_clear(channel_flush(ch, env_deadline(r->env, r->options.connect_timeout_us)));
    return st;
}

void rpc_on_anon_call(struct rpc *r, const ProtobufCMessageDescriptor *type, rpc_anon_fn *fn,
                      void *ctx)
{
    r->anon_calls = (struct anon_handler){.type = type, .fn = fn, .ctx = ctx};
}

void rpc_off_anon_call(struct rpc *r)
{
    r->anon_calls.fn = NULL;
    while (inbound_stop_anon_calls(r))
        env_wait_uncancelled(r->env, &r->changed);
}
