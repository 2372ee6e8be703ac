/* One connection, with a fiber that reads and serves, and a fiber that writes.
 *
 * Senders append to `out`. The writer takes all of it in one step, so everything that any fibers
 * sent in one time slice shares a write. A channel without a connection is a loopback to this node:
 * it reads what it writes. */
#include "base/budget.h"
#include "env/disk_stall.h"
#include "env/spans.h"
#include "rpc/rpc.pb-c.h"
#include "rpc/rpc_internal.h"

enum {
    TURN_BYTES = 256 << 10, /* read or served between two yields */
    WRITE_CHUNK =
        256 << 10, /* a peer that accepts this much within RPC_SILENCE_US is slow, not dead */
    BUFFER_KEEP_MAX = 1 << 20,
    PACK_LEAST = 256, /* smallest write to compress: less would not offset the second header */
    PIGGYBACK_WRITE_MAX = 64 << 10, /* a larger write may take long to arrive */
    LAST_WORDS_US = 1000 * 1000,
};

/* A call of this node, on the stack of the calling fiber. */
struct call {
    struct request *request;
    uint64_t        place; /* of the request in the stream */
    bool            done;
    status          st;
    struct env_cond answered;
};

static bool is_loop(const struct channel *ch)
{
    return ch->stream.conn == NULL;
}

static bool is_between_nodes(const struct channel *ch)
{
    return ch->peer.node_id != 0 && ch->rpc->self.node_id != 0;
}

static bool may_fail(const struct channel *ch)
{
    return UNLIKELY(ch->rpc->faults != NULL || ch->rpc->options.distances != NULL) && !is_loop(ch);
}

void channel_init(struct channel *ch, struct rpc *r, enum rpc_class class, struct stream stream)
{
    struct heap *heap = env_heap(r->env);

    *ch = (struct channel){.rpc = r,
                           .ping.expects_from_us = UINT64_MAX,
                           .metrics = metrics_of(r, class),
                           .class = class,
                           .open = true,
                           .version = (uint8_t)r->versions.newest,
                           .stream = stream,
                           .scratch = arena_new(heap, NULL)};
    frame_reader_init(&ch->reader, heap, RPC_UNIDENTIFIED_MESSAGE_MAX);
    list_init(&ch->late_in.chunks);
    list_init(&ch->late_out.chunks);
    buf_init(&ch->out, heap);
    buf_init(&ch->writing, heap);
    env_cond_init(&ch->work);
    env_cond_init(&ch->drained);
    env_cond_init(&ch->idle);
    umap_init(&ch->calls, heap);
    umap_init(&ch->served, heap);
}

void channel_deinit(struct channel *ch)
{
    ASSERT(ch->users == 0);
    ASSERT(umap_count(&ch->served) == 0);
    stream_close(&ch->stream);
    umap_deinit(&ch->served);
    umap_deinit(&ch->calls);
    env_cond_deinit(&ch->idle);
    env_cond_deinit(&ch->drained);
    env_cond_deinit(&ch->work);
    buf_deinit(&ch->writing);
    buf_deinit(&ch->out);
    delay_line_drop(&ch->late_in, ch->late_in.size);
    delay_line_drop(&ch->late_out, ch->late_out.size);
    frame_reader_deinit(&ch->reader);
    heap_free(ch->packer);
    unpacker_free(ch->unpacker);
    arena_free(ch->scratch);
}

void channel_stop(struct channel *ch)
{
    ch->open = false;
    stream_shutdown(&ch->stream);
    env_broadcast(ch->rpc->env, &ch->work);
    if (ch->serving != NULL)
        fiber_cancel(ch->serving);
}

static void channel_leave(struct channel *ch)
{
    ch->users--;
    env_broadcast(ch->rpc->env, &ch->idle);
}

/* ---- out ---- */

bool channel_has_capacity(const struct channel *ch, size_t size)
{
    size_t used = ch->out.size + ch->writing.size + ch->late_out.size;

    return used == 0 || used + size <= ch->rpc->options.queue_max;
}

static struct frame frame_of(const struct channel *ch, enum frame_kind kind, uint16_t method,
                             uint64_t call)
{
    return (struct frame){.kind = kind,
                          .version = ch->version,
                          .method = method,
                          .call = call,
                          .clock = hlc_last(ch->rpc->options.clock)};
}

/* The bytes of `out` from `size_before` on are new: wake the writer. */
static uint64_t queued_more(struct channel *ch, size_t size_before)
{
    uint64_t place = ch->queued;

    ch->ping.is_used = true;
    ch->queued += ch->out.size - size_before;
    if (size_before == 0)
        env_signal(ch->rpc->env, &ch->work);
    return place;
}

uint64_t channel_put(struct channel *ch, enum frame_kind kind, uint16_t method, uint64_t call,
                     const ProtobufCMessage *message)
{
    struct frame f = frame_of(ch, kind, method, call);
    size_t       before = ch->out.size;

    frame_put(&ch->out, &f, message);
    metric_add(&ch->metrics->messages_sent, 1);
    return queued_more(ch, before);
}

static enum request_spans spans_wanted(const struct channel *ch)
{
    const struct recording *r = env_recording(ch->rpc->env);

    if (r == NULL)
        return REQUEST_NO_SPANS;
    return r->is_sampled ? REQUEST_ALL_SPANS : REQUEST_LONG_SPANS;
}

/* As channel_put(), with the request context of the running fiber. The context is sent only between
 * cluster members. */
static uint64_t put_request(struct channel *ch, uint64_t call, const struct request *q, size_t size)
{
    struct frame           f = frame_of(ch, FRAME_REQUEST, (uint16_t)q->method, call);
    struct request_context context = env_request(ch->rpc->env);
    size_t                 before = ch->out.size;
    bool                   fits = size <= RPC_MESSAGE_MAX - FRAME_CONTEXT_SIZE_MAX;

    context.spans = spans_wanted(ch);
    frame_put_request(&ch->out, &f, fits && is_between_nodes(ch) ? &context : NULL, q->message);
    metric_add(&ch->metrics->messages_sent, 1);
    return queued_more(ch, before);
}

void channel_put_error(struct channel *ch, uint64_t call, status st)
{
    struct frame f = frame_of(ch, FRAME_ERROR, 0, call);
    size_t       before = ch->out.size;

    error_put(&ch->out, &f, st);
    metric_add(&ch->metrics->messages_sent, 1);
    (void)queued_more(ch, before);
}

static void give_back_if_large(struct buf *b)
{
    buf_reset(b);
    if (b->capacity > BUFFER_KEEP_MAX)
        buf_deinit(b);
}

/* If the deadline is 0, each chunk gets its own. */
static status write_chunks(struct channel *ch, slice bytes, uint64_t deadline_us)
{
    struct env *env = ch->rpc->env;

    for (size_t at = 0; at < bytes.size;) {
        size_t   size = MIN(bytes.size - at, (size_t)WRITE_CHUNK);
        uint64_t by_us = deadline_us != 0 ? deadline_us : env_deadline(env, RPC_SILENCE_US);

        TRY_RETURN(stream_write(&ch->stream, slice_make(bytes.data + at, size), by_us));
        at += size;
        if (size == WRITE_CHUNK) /* a smaller write may only have reached local buffers */
            ch->silence = 0;
    }
    return STATUS_OK;
}

/* The first write has the hello. A peer decompresses nothing from a non-member. */
static bool is_worth_packing(const struct channel *ch)
{
    return ch->writing.size >= PACK_LEAST && ch->handed > ch->writing.size && ch->has_told_id &&
           ch->node != NULL && rpc_distance_us(ch->rpc, ch->node->id) > 0;
}

/* Replace `writing` by its compressed form. */
static void pack(struct channel *ch)
{
    struct env *env = ch->rpc->env;
    struct buf  packed;

    if (ch->packer == NULL)
        ch->packer = packer_new(env_heap(env));
    buf_init(&packed, env_heap(env));
    for (size_t at = 0; at < ch->writing.size; at += PACK_BLOCK_SIZE) {
        size_t size = MIN(ch->writing.size - at, (size_t)PACK_BLOCK_SIZE);

        packer_put(ch->packer, frame_of(ch, FRAME_PACKED, 0, 0),
                   slice_make(ch->writing.data + at, size), &packed);
        if (at > 0 && at % TURN_BYTES == 0)
            env_yield(env);
    }
    metric_add(&ch->metrics->bytes_saved, ch->writing.size - MIN(ch->writing.size, packed.size));
    buf_deinit(&ch->writing);
    ch->writing = packed;
}

status channel_flush(struct channel *ch, uint64_t deadline_us)
{
    struct buf taken = ch->out;
    uint64_t   delay_us = 0;
    bool       is_lost = may_fail(ch) && fault_on_write(ch, &delay_us);
    status     st = STATUS_OK;

    ch->out = ch->writing;
    ch->writing = taken;
    ch->handed = ch->queued;
    metric_add(&ch->metrics->writes, 1);
    /* Hellos and final errors have a deadline. They are not compressed, and wait here for an
     * injected delay. */
    if (!is_lost && deadline_us == 0 && is_worth_packing(ch))
        pack(ch);
    metric_add(&ch->metrics->bytes_sent, ch->writing.size);
    if (deadline_us != 0 && delay_us > 0)
        st_clear(env_sleep_us(ch->rpc->env, delay_us));
    if (!is_lost && deadline_us == 0 && (delay_us > 0 || ch->late_out.size > 0))
        delay_line_push(ch, &ch->late_out, buf_slice(&ch->writing), delay_us);
    else if (!is_lost)
        st = write_chunks(ch, buf_slice(&ch->writing), deadline_us);
    give_back_if_large(&ch->writing);
    env_broadcast(ch->rpc->env, &ch->drained);
    return st;
}

static status write_late(struct channel *ch, slice bytes)
{
    status st = write_chunks(ch, bytes, 0);

    delay_line_drop(&ch->late_out, bytes.size);
    env_broadcast(ch->rpc->env, &ch->drained);
    return st;
}

/* The metrics do not count it as a message. */
static void put_piggyback(struct channel *ch)
{
    const struct rpc       *r = ch->rpc;
    const ProtobufCMessage *message;
    struct frame            f;
    size_t                  before = ch->out.size;

    if (r->piggyback == NULL || ch->node == NULL || !is_between_nodes(ch) ||
        ch->class == RPC_CLASS_SNAPSHOT || before > PIGGYBACK_WRITE_MAX)
        return;
    message = r->piggyback(r->piggyback_ctx, ch->node->id);
    if (message == NULL)
        return;
    f = frame_of(ch, FRAME_PIGGYBACK, (uint16_t)r->piggyback_method, 0);
    frame_put(&ch->out, &f, message);
    ch->queued += ch->out.size - before;
}

static void writer_main(struct env *env, void *arg)
{
    struct channel *ch = arg;
    status          st = STATUS_OK;

    while (ch->open && st_ok(st)) {
        uint64_t wake_us;
        slice    late;

        wake_us = ping_if_due(ch);
        late = delay_line_peek(ch, &ch->late_out, &wake_us);
        if (late.size > 0) {
            st = write_late(ch, late);
        } else if (ch->out.size > 0) {
            put_piggyback(ch);
            st = channel_flush(ch, 0);
        } else {
            st_clear(env_wait(env, &ch->work, wake_us));
        }
    }
    if (st_ok(st) && ch->out.size > 0) /* the reason for closing */
        st = channel_flush(ch, env_deadline(env, LAST_WORDS_US));
    st_clear(st); /* the reader finds the connection broken, too */
    channel_stop(ch);
}

/* ---- in ---- */

/* What this node has sent to itself. */
static status loop_read(struct channel *ch, char *to, size_t size, size_t *n)
{
    struct env *env = ch->rpc->env;

    while (ch->writing.size == ch->read_again) {
        struct buf taken = ch->out;

        ch->out = ch->writing;
        ch->writing = taken;
        ch->read_again = 0;
        give_back_if_large(&ch->out);
        env_broadcast(env, &ch->drained);
        if (ch->writing.size > 0)
            break;
        if (!ch->open) {
            *n = 0;
            return STATUS_OK;
        }
        env_wait_uncancelled(env, &ch->work);
    }
    *n = MIN(size, ch->writing.size - ch->read_again);
    memcpy(to, ch->writing.data + ch->read_again, *n);
    ch->read_again += *n;
    return STATUS_OK;
}

static void let_others_run(struct channel *ch, size_t size)
{
    ch->turn_bytes += size;
    if (ch->turn_bytes < TURN_BYTES)
        return;
    ch->turn_bytes = 0;
    env_yield(ch->rpc->env);
}

/* Read whatever has arrived. With a deadline of 0, wait as long as the peer shows signs of
 * activity. */
static status read_more(struct channel *ch, uint64_t deadline_us)
{
    char    *to;
    size_t   size, n = 0;
    status   st;
    uint64_t by_us = deadline_us;

    TRY_RETURN(frame_reader_reserve(&ch->reader, &to, &size));
    size = MIN(size, (size_t)TURN_BYTES);
    if (is_loop(ch)) {
        st = loop_read(ch, to, size, &n);
    } else {
        if (by_us == 0)
            by_us = env_deadline(ch->rpc->env, RPC_PING_US);
        st = may_fail(ch) || ch->late_in.size > 0 ? fault_read(ch, to, size, by_us, &n)
                                                  : stream_read(&ch->stream, to, size, by_us, &n);
    }
    if (status_code(st) == ST_TIMED_OUT && deadline_us == 0 && ping_tolerates_silence(ch)) {
        st_clear(st);
        return STATUS_OK;
    }
    TRY_RETURN(st);
    if (n == 0)
        return status_new(ST_CONNECTION_FAILURE, "the connection was closed");
    ch->silence = 0;
    frame_reader_advance(&ch->reader, n);
    metric_add(&ch->metrics->bytes_received, n);
    let_others_run(ch, n);
    return STATUS_OK;
}

/* The next frame that has arrived, decompressed if necessary. Only cluster members send compressed
 * frames. */
static status next_frame(struct channel *ch, struct frame *f, slice *payload)
{
    for (;;) {
        status st = ch->unpacker != NULL ? unpacker_next(ch->unpacker, f, payload) : STATUS_NO_DATA;

        if (status_code(st) != ST_NO_DATA)
            return st;
        TRY_RETURN(frame_reader_next(&ch->reader, f, payload));
        if (f->kind != FRAME_PACKED || ch->peer.node_id == 0)
            return STATUS_OK;
        if (ch->unpacker == NULL)
            ch->unpacker = unpacker_new(env_heap(ch->rpc->env), RPC_MESSAGE_MAX);
        TRY_RETURN(unpacker_take(ch->unpacker, *payload));
        let_others_run(ch, PACK_BLOCK_SIZE / 4);
    }
}

status channel_read(struct channel *ch, uint64_t deadline_us, struct frame *f, slice *payload)
{
    for (;;) {
        status st = next_frame(ch, f, payload);

        if (status_code(st) != ST_NO_DATA) {
            if (st_ok(st) && f->kind != FRAME_PIGGYBACK)
                metric_add(&ch->metrics->messages_received, 1);
            return st;
        }
        TRY_RETURN(read_more(ch, deadline_us));
    }
}

status channel_check_clock(struct channel *ch, const struct frame *f)
{
    struct hlc *clock = ch->rpc->options.clock;

    if (f->clock <= hlc_last(clock))
        return STATUS_OK;
    return status_wrap(hlc_update(clock, f->clock), "the clock of the sender is refused");
}

status channel_adopt_clock(struct channel *ch, const struct frame *f)
{
    TRY_RETURN(channel_check_clock(ch, f));
    if (ch->node != NULL) {
        if (UNLIKELY(ch->rpc->farthest_us > 0))
            ch->node->heard_us = env_mono_us(ch->rpc->env);
        ch->node->clock_seen = MAX(ch->node->clock_seen, f->clock);
        /* rpc_restore_peer_record() may have replaced this connection's incarnation with an earlier
         * one. */
        if (ch->peer.incarnation == ch->node->met)
            ch->node->met_clock = MAX(ch->node->met_clock, f->clock);
    }
    return STATUS_OK;
}

/* ---- calls of this node ---- */

static void call_end(struct channel *ch, struct call *c, status st)
{
    c->st = st;
    c->done = true;
    env_signal(ch->rpc->env, &c->answered);
}

/* An unreadable response shows only that the call was served. */
static status take_answer(struct channel *ch, struct request *q, slice payload)
{
    status st, unread;

    if (q->answer_type == NULL)
        return STATUS_OK;
    st = message_unpack(&ch->rpc->types, q->answer_type, payload, q->arena, &q->answer);
    if (st_ok(st))
        return STATUS_OK;
    unread = status_new(ST_OUTCOME_UNKNOWN, "the answer cannot be read: %s", status_message(st));
    st_clear(st);
    return unread;
}

static status serve_answer(struct channel *ch, const struct frame *f, slice payload)
{
    struct call *c;

    if (f->call == 0)
        return status_wrap(error_get(env_heap(ch->rpc->env), payload),
                           "the peer ended the connection");
    c = umap_remove(&ch->calls, f->call);
    if (c == NULL) /* abandoned meanwhile */
        return STATUS_OK;
    call_end(ch, c,
             f->kind == FRAME_ANSWER ? take_answer(ch, c->request, payload)
                                     : error_get(env_heap(ch->rpc->env), payload));
    return STATUS_OK;
}

/* A call that supplied no heap for the report does not want one. */
static void take_spans(struct channel *ch, const struct frame *f, slice payload)
{
    struct call *c = umap_get(&ch->calls, f->call);

    if (c != NULL && c->request->spans.heap != NULL && payload.size <= REPORT_SIZE_MAX)
        buf_set(&c->request->spans, payload);
}

static void fail_calls(struct channel *ch, status reason)
{
    size_t   pos = 0;
    uint64_t id;
    void    *value;

    while (umap_next(&ch->calls, &pos, &id, &value)) {
        struct call *c = value;
        bool         sent = is_loop(ch) || c->place < ch->handed;

        umap_remove(&ch->calls, id);
        call_end(ch, c,
                 status_new(sent ? ST_OUTCOME_UNKNOWN : ST_CONNECTION_REFUSED,
                            "the connection to node %llu ended %s the call was sent: %s",
                            (unsigned long long)ch->peer.node_id, sent ? "after" : "before",
                            status_message(reason)));
    }
}

static status await_capacity(struct channel *ch, size_t size, uint64_t deadline_us)
{
    while (ch->open && !channel_has_capacity(ch, size)) {
        status st = env_wait(ch->rpc->env, &ch->drained, deadline_us);

        if (!st_ok(st)) {
            st_clear(st);
            return status_new(ST_CONNECTION_REFUSED,
                              "the queue to node %llu was full until the call had to end",
                              (unsigned long long)ch->peer.node_id);
        }
    }
    if (ch->open)
        return STATUS_OK;
    return status_new(ST_CONNECTION_REFUSED, "the connection to node %llu ended",
                      (unsigned long long)ch->peer.node_id);
}

/* Disks may become slow while the call is pending, so this is computed at each timeout. */
static bool extend_deadline(struct env *env, const struct request *q, uint64_t *deadline_us)
{
    if (!q->may_commit)
        return false;
    *deadline_us = q->deadline_us + env_commit_delay_us(env);
    return *deadline_us > q->deadline_us && *deadline_us > env_mono_us(env);
}

/* Wait until the call is answered, its deadline passes, or the caller no longer needs it. */
static status await_answer(struct channel *ch, struct call *c)
{
    struct env             *env = ch->rpc->env;
    const struct request   *q = c->request;
    const struct rpc_watch *w = q->watch;
    uint64_t                deadline_us = q->deadline_us;

    while (!c->done) {
        uint64_t look_us = w != NULL ? env_deadline(env, RPC_POLL_US) : 0;
        bool     looks = look_us != 0 && (deadline_us == 0 || look_us < deadline_us);
        status   st = env_wait(env, &c->answered, looks ? look_us : deadline_us);

        if (status_code(st) != ST_TIMED_OUT || !(looks || extend_deadline(env, q, &deadline_us))) {
            TRY_RETURN(st);
            continue;
        }
        st_clear(st);
        if (looks && w->should_abandon(w->ctx))
            return status_new(ST_TIMED_OUT, "the call was abandoned in favour of another node");
    }
    return STATUS_OK;
}

static status call_send(struct channel *ch, struct request *q, size_t size)
{
    struct call c = {.request = q};
    uint64_t    id = ++ch->call_last;
    status      st;

    env_cond_init(&c.answered);
    umap_put(&ch->calls, id, &c);
    c.place = put_request(ch, id, q, size);
    st = await_answer(ch, &c);
    env_cond_deinit(&c.answered);
    if (c.done) {
        st_clear(st);
        return c.st;
    }
    umap_remove(&ch->calls, id);
    if (ch->open)
        (void)channel_put(ch, FRAME_CANCEL, 0, id, NULL);
    c.st = status_new(ST_OUTCOME_UNKNOWN, "node %llu had not answered when the call had to end: %s",
                      (unsigned long long)ch->peer.node_id, status_message(st));
    st_clear(st);
    return c.st;
}

status channel_call(struct channel *ch, struct request *q)
{
    size_t size = protobuf_c_message_get_packed_size(q->message);
    status st;

    if (size > RPC_MESSAGE_MAX)
        return status_too_large("request", size, RPC_MESSAGE_MAX);
    ch->users++;
    st = await_capacity(ch, size, q->deadline_us);
    if (st_ok(st))
        st = call_send(ch, q, size);
    channel_leave(ch);
    return st;
}

/* ---- calls of the other node ---- */

struct served {
    struct channel   *channel;
    struct handler   *handler;
    uint64_t          id;
    struct fiber     *fiber; /* NULL until it runs */
    struct arena     *arena;
    ProtobufCMessage *request;
    bool              cancelled; /* the caller has stopped waiting */

    struct request_context context;
    struct span_timer      timer;
};

static void handler_enter(struct handler *h)
{
    h->running++;
}

static void handler_leave(struct rpc *r, struct handler *h)
{
    h->running--;
    if (h->off)
        env_broadcast(r->env, &r->changed);
}

static void served_cancel(struct served *s)
{
    s->cancelled = true;
    if (s->fiber != NULL)
        fiber_cancel(s->fiber);
}

static void served_free(struct served *s)
{
    struct channel *ch = s->channel;

    handler_leave(ch->rpc, s->handler);
    umap_remove(&ch->served, s->id);
    env_broadcast(ch->rpc->env, &ch->idle);
    arena_free(s->arena);
    heap_free(s);
}

/* The report directly precedes the response, and the metrics do not count it as a message. */
static void put_spans(struct served *s)
{
    struct channel         *ch = s->channel;
    const struct recording *r = env_recording(ch->rpc->env);
    struct frame            f = frame_of(ch, FRAME_SPANS, 0, s->id);
    size_t                  before = ch->out.size;

    if (r == NULL || !recording_has_report(r, &s->timer.span))
        return;
    (void)buf_reserve(&ch->out, FRAME_HEADER_SIZE);
    buf_advance(&ch->out, FRAME_HEADER_SIZE);
    recording_report(r, &s->timer.span, &ch->out);
    f.size = (uint32_t)(ch->out.size - before - FRAME_HEADER_SIZE);
    frame_put_header(ch->out.data + before, &f);
    (void)queued_more(ch, before);
}

static void served_answer(struct served *s, status st, const ProtobufCMessage *answer)
{
    struct channel *ch = s->channel;
    size_t size = st_ok(st) && answer != NULL ? protobuf_c_message_get_packed_size(answer) : 0;

    if (size > RPC_MESSAGE_MAX) {
        st = status_too_large("answer", size, RPC_MESSAGE_MAX);
        size = 0;
    }
    while (ch->open && !s->cancelled && !channel_has_capacity(ch, size))
        env_wait_uncancelled(ch->rpc->env, &ch->drained);
    if (ch->open && !s->cancelled) {
        put_spans(s);
        if (st_ok(st))
            (void)channel_put(ch, FRAME_ANSWER, 0, s->id, answer);
        else
            channel_put_error(ch, s->id, st);
    }
    st_clear(st);
}

static void served_main(struct env *env, void *arg)
{
    struct served    *s = arg;
    ProtobufCMessage *answer = NULL;
    struct recording *r = s->context.spans != REQUEST_NO_SPANS ? recording_new(env) : NULL;

    s->fiber = fiber_self(env);
    env_record(env, r);
    if (r != NULL)
        r->is_sampled = s->context.spans == REQUEST_ALL_SPANS;
    if (!s->cancelled) {
        status st;

        span_begin(env, &s->timer, SPAN_SERVE);
        s->timer.span.method = (uint16_t)(s->handler - s->channel->rpc->handlers);
        st = s->handler->on_call(s->handler->ctx, &s->channel->peer, s->request, s->arena, &answer);
        served_answer(s, span_end_with(env, &s->timer, st), answer);
    }
    recording_free(r);
    served_free(s);
}

/* Whether the peer may use the method: see method.h. */
static status check_method(const struct channel *ch, const struct frame *f)
{
    const struct method_info *m = method_info(f->method);

    if (m->name == NULL)
        return status_new(ST_FEATURE_NOT_SUPPORTED, "method %u is not known here", f->method);
    if ((m->class != ch->class && f->kind != FRAME_PIGGYBACK) ||
        m->is_call != (f->kind == FRAME_REQUEST))
        return status_new(ST_PROTOCOL_VIOLATION, "%s was sent in the wrong kind of frame", m->name);
    if (f->kind == FRAME_PIGGYBACK && ch->rpc->piggyback_method != f->method)
        return status_new(ST_FEATURE_NOT_SUPPORTED, "%s is not piggybacked here", m->name);
    if (!m->for_nonmembers && !is_between_nodes(ch))
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "%s is for nodes of one cluster", m->name);
    return STATUS_OK;
}

static status find_handler(struct channel *ch, const struct frame *f, struct handler **out)
{
    struct handler *h = &ch->rpc->handlers[f->method % RPC_METHOD_MAX];

    TRY_RETURN(check_method(ch, f));
    if (h->off || ch->rpc->stopping)
        return status_new(ST_ADMIN_SHUTDOWN, "node %llu is stopping",
                          (unsigned long long)ch->rpc->self.node_id);
    if (h->type == NULL)
        return status_new(ST_CANNOT_CONNECT_NOW, "node %llu is starting",
                          (unsigned long long)ch->rpc->self.node_id);
    *out = h;
    return STATUS_OK;
}

static status serve_message(struct channel *ch, const struct frame *f, slice payload)
{
    struct handler   *h;
    ProtobufCMessage *message;
    status            st = find_handler(ch, f, &h);

    if (!st_ok(st)) { /* no response is expected; only a malformed message ends the connection */
        if (status_code(st) == ST_PROTOCOL_VIOLATION)
            return st;
        st_clear(st);
        metric_add(&ch->metrics->dropped, 1);
        return STATUS_OK;
    }
    arena_reset(ch->scratch);
    TRY_RETURN(message_unpack(&ch->rpc->types, h->type, payload, ch->scratch, &message));
    handler_enter(h);
    ch->serving = fiber_self(ch->rpc->env);
    h->on_message(h->ctx, &ch->peer, message);
    ch->serving = NULL;
    handler_leave(ch->rpc, h);
    return STATUS_OK;
}

static status take_context(const struct channel *ch, slice *payload, struct request_context *out)
{
    TRY_RETURN(frame_take_context(payload, out));
    if (!is_between_nodes(ch))
        *out = (struct request_context){0};
    else if (out->client == 0)
        out->client = ch->peer.node_id;
    return STATUS_OK;
}

static status served_start(struct channel *ch, const struct frame *f, struct handler *h,
                           slice payload)
{
    struct served *s;
    status         st;

    if (umap_count(&ch->served) >= RPC_SERVED_MAX)
        return budget_error(BUDGET_REQUESTS, NULL, "there are too many calls under way");
    s = heap_must_alloc(env_heap(ch->rpc->env), 1, sizeof *s);
    *s = (struct served){.channel = ch,
                         .handler = h,
                         .id = f->call,
                         .arena = arena_new(env_heap(ch->rpc->env), NULL)};
    TRY(st, take_context(ch, &payload, &s->context), fail);
    TRY(st, message_unpack(&ch->rpc->types, h->type, payload, s->arena, &s->request), fail);
    TRY(st, env_spawn_request(ch->rpc->env, "rpc call", served_main, s, s->context, NULL), fail);
    umap_put(&ch->served, s->id, s);
    handler_enter(h);
    return STATUS_OK;

fail:
    arena_free(s->arena);
    heap_free(s);
    return st;
}

static status serve_request(struct channel *ch, const struct frame *f, slice payload)
{
    struct handler *h;
    status          st;

    if (f->call == 0 || umap_has(&ch->served, f->call))
        return status_new(ST_PROTOCOL_VIOLATION, "call id %llu is not free",
                          (unsigned long long)f->call);
    st = find_handler(ch, f, &h);
    if (st_ok(st))
        st = served_start(ch, f, h, payload);
    if (!st_ok(st))
        channel_put_error(ch, f->call, st);
    st_clear(st);
    return STATUS_OK;
}

/* ---- other frames ---- */

static void take_cancel(struct channel *ch, const struct frame *f)
{
    struct served *s = umap_get(&ch->served, f->call);

    if (s != NULL)
        served_cancel(s);
}

/* Each side has a fixed role: the one that dialled sends the first frame. */
static bool is_expected(const struct channel *ch, enum frame_kind kind)
{
    bool is_answer =
        kind == FRAME_ANSWER || kind == FRAME_ERROR || kind == FRAME_PONG || kind == FRAME_SPANS;

    return kind != FRAME_HELLO && kind != FRAME_PACKED &&
           (is_loop(ch) || is_answer == ch->dialled || kind == FRAME_ERROR ||
            kind == FRAME_PIGGYBACK);
}

static status serve_frame(struct channel *ch, const struct frame *f, slice payload)
{
    if (!is_expected(ch, f->kind))
        return status_new(ST_PROTOCOL_VIOLATION, "a frame of kind %d is out of place", f->kind);
    TRY_RETURN(channel_adopt_clock(ch, f));
    switch (f->kind) {
    case FRAME_MESSAGE:
    case FRAME_PIGGYBACK:
        return serve_message(ch, f, payload);
    case FRAME_REQUEST:
        return serve_request(ch, f, payload);
    case FRAME_ANSWER:
    case FRAME_ERROR:
        return serve_answer(ch, f, payload);
    case FRAME_SPANS:
        take_spans(ch, f, payload);
        return STATUS_OK;
    case FRAME_CANCEL:
        take_cancel(ch, f);
        return STATUS_OK;
    case FRAME_PING:
        return ping_answer(ch, f, payload);
    case FRAME_PONG:
        return ping_take_answer(ch, f, payload);
    case FRAME_HELLO:
    case FRAME_PACKED:
        break;
    }
    UNREACHABLE();
}

/* ---- lifecycle ---- */

static bool is_worth_telling(status st)
{
    enum status_code code = status_code(st);

    return code == ST_PROTOCOL_VIOLATION || code == ST_CORRUPT || code == ST_LIMIT_EXCEEDED ||
           code == ST_INVALID_PARAMETER_VALUE;
}

/* Send the reason to the peer, if it still listens. */
static void end_stream(struct channel *ch, status reason)
{
    if (ch->open && is_worth_telling(reason) && ch->writing.size == 0) {
        channel_put_error(ch, 0, reason);
        ch->open = false;
        env_broadcast(ch->rpc->env, &ch->work);
    } else {
        channel_stop(ch);
    }
    if (ch->writer != NULL)
        fiber_join(ch->writer);
    ch->writer = NULL;
}

static void end_served(struct channel *ch)
{
    size_t   pos = 0;
    uint64_t id;
    void    *value;

    while (umap_next(&ch->served, &pos, &id, &value))
        served_cancel(value);
}

status channel_run(struct channel *ch)
{
    struct env *env = ch->rpc->env;
    status      st = STATUS_OK;

    if (!is_loop(ch))
        st = env_spawn(env, "rpc writer", writer_main, ch, &ch->writer);
    while (st_ok(st)) {
        struct frame f;
        slice        payload;

        st = channel_read(ch, 0, &f, &payload);
        if (st_ok(st))
            st = channel_check_version(ch);
        if (st_ok(st) && UNLIKELY(ch->checked_for != ch->rpc->plain))
            st = secure_check_peer(ch);
        if (st_ok(st) && !(may_fail(ch) && fault_drops_frame(ch))) {
            st = serve_frame(ch, &f, payload);
            let_others_run(ch, payload.size);
        }
        if (st_ok(st) && !ch->open)
            st = status_new(ST_CONNECTION_FAILURE, "the connection was ended here");
    }
    end_stream(ch, st);
    fail_calls(ch, st);
    end_served(ch);
    env_broadcast(env, &ch->drained);
    while (ch->users > 0 || umap_count(&ch->served) > 0)
        env_wait_uncancelled(env, &ch->idle);
    return st;
}
