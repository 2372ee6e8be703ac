/* The session's fiber decodes and sends. It may wait long, for a large transaction or for a client
 * that does not read. So one more fiber reads the client's messages and enforces its timeout, and a
 * third sends keepalives. */
#include "pgwire/walsender.h"

#include "base/log.h"
#include "env/fiber_stop.h"
#include "env/net.h"
#include "jobs/runner.h"

enum {
    INTERVAL_US = 100 * 1000, /* between two reads of the feed */
    KEEPALIVE_US = 1000 * 1000,
    REPLY_US = 5 * 1000 * 1000,  /* after this much silence, keepalives ask for a reply */
    RETRY_US = 30 * 1000 * 1000, /* how long the stream waits for an unavailable range */
    FLUSH_SIZE = 64 << 10,
    FEEDBACK_SIZE = 34,
};

struct walsender {
    struct connection *connection;
    struct env        *env;
    struct wire       *wire;
    struct slot_reader reader;
    slot_holder       *holder;   /* its sent_lsn never lies inside a transaction */
    uint64_t           data_lsn; /* a client that has confirmed this has all that was sent */
    uint64_t           heard_us, flushed_us;
    bool               wants_keepalive;
    struct env_mutex   writing;
    struct env_cond    changed;
    bool               has_ended; /* by the client, or else with `failure` */
    status             failure;
};

/* ---- sending ---- */

static status flush(struct walsender *x)
{
    TRY_RETURN(slot_check(x->reader.lease));
    TRY_RETURN(wire_flush(x->wire));
    x->flushed_us = env_mono_us(x->env);
    return STATUS_OK;
}

static status send_keepalive(struct walsender *x)
{
    uint64_t silence_us = env_mono_us(x->env) - x->heard_us, timeout_us = x->reader.timeout_us;
    status   st;

    TRY_RETURN(env_mutex_lock(x->env, &x->writing, 0));
    x->wants_keepalive = false;
    wire_begin(x->wire, 'd');
    buf_put_u8(&x->wire->out, 'k');
    buf_put_u64be(&x->wire->out, x->holder->sent_lsn);
    buf_put_u64be(&x->wire->out, (uint64_t)sql_now_us(x->env));
    buf_put_u8(&x->wire->out,
               silence_us >= REPLY_US || (timeout_us != 0 && silence_us >= timeout_us / 2));
    wire_end(x->wire);
    st = flush(x);
    env_mutex_unlock(x->env, &x->writing);
    return st;
}

static status put_message(struct walsender *x, const struct stream_change *c, uint64_t lsn,
                          slice message)
{
    wire_begin(x->wire, 'd');
    buf_put_u8(&x->wire->out, 'w');
    buf_put_u64be(&x->wire->out, lsn);
    buf_put_u64be(&x->wire->out, lsn);
    buf_put_u64be(&x->wire->out, (uint64_t)sql_now_us(x->env));
    wire_values_begin(x->wire);
    buf_append_slice(&x->wire->out, message);
    TRY_RETURN(wire_values_end(x->wire));
    wire_end(x->wire);
    if (c->kind == CHANGE_COMMIT)
        x->holder->sent_lsn = x->data_lsn = lsn;
    else if (c->kind == CHANGE_MESSAGE && !c->is_transactional)
        x->data_lsn = lsn;
    return x->wire->out.size >= FLUSH_SIZE ? flush(x) : STATUS_OK;
}

static status send_message(void *walsender, const struct stream_change *c, uint64_t lsn,
                           slice message)
{
    struct walsender *x = walsender;
    status            st;

    TRY_RETURN(env_mutex_lock(x->env, &x->writing, 0));
    st = put_message(x, c, lsn, message);
    env_mutex_unlock(x->env, &x->writing);
    return st;
}

/* Its errors recur in the session's fiber. */
static void keepalive_main(struct env *env, void *walsender)
{
    struct walsender *x = walsender;

    while (!env_cancelled(env)) {
        if (x->wants_keepalive || env_mono_us(env) >= x->flushed_us + KEEPALIVE_US)
            st_clear(send_keepalive(x));
        st_clear(env_wait(env, &x->changed, env_deadline(env, KEEPALIVE_US)));
    }
}

/* ---- receiving ---- */

/* Acknowledgements may go backwards, or be one above the message's LSN. None may confirm a
 * transaction that has not been sent. */
static status take_feedback(struct walsender *x, slice body)
{
    slot_holder *h = x->holder;

    if (slice_starts_with(body, SLICE_LIT("h"))) /* hot standby feedback */
        return STATUS_OK;
    if (body.size < FEEDBACK_SIZE || body.data[0] != 'r')
        return status_new(ST_PROTOCOL_VIOLATION, "invalid standby message");
    h->write_lsn = get_u64be(body.data + 1);
    h->flush_lsn = get_u64be(body.data + 9);
    h->replay_lsn = get_u64be(body.data + 17);
    h->reply_us = env_wall_us(x->env);
    slot_confirm(x->reader.lease, MIN(h->flush_lsn, h->sent_lsn));
    if (body.data[FEEDBACK_SIZE - 1] != 0) {
        x->wants_keepalive = true;
        env_broadcast(x->env, &x->changed);
    }
    return STATUS_OK;
}

static status receive(struct walsender *x)
{
    for (;; x->heard_us = env_mono_us(x->env)) {
        uint64_t timeout_us = x->reader.timeout_us;
        char     type;
        slice    body;

        TRY_RETURN(wire_read_message(x->wire, timeout_us != 0 ? x->heard_us + timeout_us : 0, &type,
                                     &body));
        if (type == 'c' || type == 'X')
            return type == 'c' ? STATUS_OK : STATUS_NO_DATA;
        TRY_RETURN(take_feedback(x, type == 'd' ? body : SLICE_EMPTY));
        if (env_yield_due(x->env))
            env_yield(x->env);
    }
}

static void receiver_main(struct env *env, void *walsender)
{
    struct walsender *x = walsender;

    x->failure = receive(x);
    x->has_ended = true;
    env_broadcast(env, &x->changed);
    if (st_ok(x->failure) || env_cancelled(env))
        return;
    x->connection->sink.broken = true;
    if (status_code(x->failure) == ST_TIMED_OUT)
        log_warn(env_log(env), "a replication client has not responded within wal_sender_timeout",
                 kv_str("slot", slot_of(x->reader.lease)->name));
    if (status_code(x->failure) != ST_PROTOCOL_VIOLATION)
        conn_shutdown(x->connection->conn); /* a write may be blocked */
}

/* ---- the stream ---- */

static status fetch(struct walsender *x, hlc_ts *to)
{
    for (uint64_t deadline_us = env_deadline(x->env, RETRY_US);;) {
        status st = decoder_choose_end(x->reader.decoder, to);

        if (st_ok(st))
            st = decoder_fetch(x->reader.decoder, *to);
        if (!job_error_is_transient(st) || x->has_ended || env_mono_us(x->env) > deadline_us)
            return st;
        st_clear(st);
        TRY_RETURN(env_sleep_us(x->env, INTERVAL_US));
    }
}

static status send_interval(struct walsender *x)
{
    slot_record         *slot = slot_of(x->reader.lease);
    struct stream_change c;
    status               st = STATUS_OK;

    while (!x->has_ended && st_ok(st))
        st = slot_reader_step(&x->reader, &c);
    if (st != STATUS_NO_DATA)
        return st;
    x->holder->sent_lsn = MAX(x->holder->sent_lsn, lsn_of_end(decoder_position(x->reader.decoder)));
    /* Some clients acknowledge only data. Their quiet tables must not retain history. */
    if (slot->resume_lsn >= x->data_lsn)
        slot->resume_lsn = x->holder->sent_lsn;
    return send_keepalive(x);
}

static status stream(struct walsender *x)
{
    TRY_RETURN(slot_reader_begin(&x->reader, x->connection->session));
    if (x->reader.output.decoding.is_standby) /* it need not wait for the first interval */
        TRY_RETURN(send_keepalive(x));
    while (!x->has_ended) {
        uint64_t next_us = env_deadline(x->env, INTERVAL_US);
        hlc_ts   to;

        TRY_RETURN(fetch(x, &to));
        TRY_RETURN(send_interval(x));
        while (!x->has_ended && !env_cancelled(x->env) && env_mono_us(x->env) < next_us &&
               decoder_position(x->reader.decoder) >= to)
            st_clear(env_wait(x->env, &x->changed, next_us));
        TRY_RETURN(sql_check_interrupts(x->reader.output.c));
    }
    return st_ok(x->failure) ? STATUS_OK : status_copy(x->failure);
}

/* The first keepalive is in the same write as CopyBothResponse. Without it, a PostgreSQL subscriber
 * that is still copying a table assumes the position zero, and loses rows. */
static status run(struct walsender *x)
{
    struct fiber *receiver = NULL, *keeper = NULL;
    status        st;

    x->holder = slot_of(x->reader.lease)->holder;
    x->holder->sent_lsn = x->data_lsn = x->reader.start_lsn;
    x->heard_us = env_mono_us(x->env);
    TRY_RETURN(slot_save(x->reader.lease));
    wire_begin(x->wire, 'W');
    buf_put_u8(&x->wire->out, 0);
    wire_put_i16(x->wire, 0);
    wire_end(x->wire);
    TRY_RETURN(send_keepalive(x));
    TRY(st, env_spawn(x->env, "walsender feedback", receiver_main, x, &receiver), done);
    TRY(st, env_spawn(x->env, "walsender keepalive", keepalive_main, x, &keeper), done);
    x->connection->idle = true; /* a node that drains need not wait for a stream */
    st = x->connection->stopping == STOP_NOT ? stream(x) : connection_stopped();
    x->connection->idle = false;
done:
    fiber_stop(keeper);
    fiber_stop(receiver);
    if (!st_ok(st)) /* the error must not carry rows past a lost lease */
        wire_forget(x->wire);
    return st;
}

status walsender_run(struct connection *c, const struct replication_command *command)
{
    struct walsender x = {c, c->env, &c->wire, .reader.output = {.send = send_message, .ctx = &x}};
    struct result_sink *sink = &c->sink.base;
    status              st;

    if (session_transaction_state(c->session) != 'I')
        return status_new(ST_ACTIVE_TRANSACTION,
                          "START_REPLICATION cannot run inside a transaction block");
    env_mutex_init(&x.writing);
    env_cond_init(&x.changed);
    st = slot_reader_open(&x.reader, c->session, command->slot.name, command->lsn, command->options,
                          command->option_count);
    st = slot_reader_close(&x.reader, st_ok(st) ? run(&x) : st);
    st_clear(x.failure);
    env_cond_deinit(&x.changed);
    env_mutex_deinit(&x.writing);
    TRY_RETURN(st);
    TRY_RETURN(sink->copy_out_end(sink));
    return sink->complete(sink, "COPY 0");
}
