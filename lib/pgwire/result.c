#include "pgwire/result.h"

#include <stdio.h>

#include "base/assert.h"
#include "env/net.h"
#include "env/spans.h"
#include "pgwire/bind.h"
#include "sql/types/text/encoding.h"
#include "sql/types/type.h"

static struct wire_sink *sink_of(struct result_sink *k)
{
    return CONTAINER_OF(k, struct wire_sink, base);
}

void wire_put_row_description(struct wire *w, const struct result_column *columns, size_t count,
                              const int16_t *formats)
{
    wire_begin(w, 'T');
    wire_put_i16(w, (int)count);
    for (size_t i = 0; i < count; i++) {
        const struct type *t = type_by_oid(columns[i].type);
        bool is_domain = t != NULL && t->kind == TYPE_DOMAIN; /* clients get its base type */

        wire_put_cstr(w, columns[i].name);
        wire_put_i32(w, columns[i].origin_table);
        wire_put_i16(w, columns[i].origin_column);
        wire_put_i32(w, is_domain ? t->base_oid : columns[i].type);
        wire_put_i16(w, t != NULL ? t->size : -1);
        wire_put_i32(w, is_domain ? t->base_typmod : columns[i].typmod);
        wire_put_i16(w, formats != NULL ? formats[i] : 0);
    }
    wire_end(w);
}

/* ---- retracting output ---- */

static size_t sink_mark(struct result_sink *k)
{
    struct wire *w = sink_of(k)->wire;

    return (size_t)w->sent + w->out.size;
}

static bool sink_rewind(struct result_sink *k, size_t mark)
{
    struct wire *w = sink_of(k)->wire;

    if (w->sent > mark)
        return false;
    buf_cut(&w->out, mark - (size_t)w->sent);
    w->message_at = w->out.size;
    w->notices_sent = MIN(w->notices_sent, w->out.size);
    return true;
}

static void sink_retract_rows(struct result_sink *k, size_t mark)
{
    struct wire *w = sink_of(k)->wire;
    slice        rest, body;
    char         type;
    size_t       notices_sent = w->notices_sent;

    if (w->sent > mark || w->out.size == 0)
        return;
    w->notices_sent = MIN(notices_sent, mark - (size_t)w->sent);
    rest = slice_from(buf_slice(&w->out), mark - (size_t)w->sent);
    for (slice before = rest; wire_take_message(&rest, &type, &body); before = rest) {
        if (type != 'N')
            continue;
        memmove(w->out.data + (mark - (size_t)w->sent), before.data, before.size - rest.size);
        mark += before.size - rest.size;
        if (w->out.size - rest.size <= notices_sent)
            w->notices_sent = mark - (size_t)w->sent;
    }
    (void)sink_rewind(k, mark);
}

/* ---- results ---- */

static status sink_describe(struct result_sink *k, const struct result_column *columns,
                            size_t count, const int16_t *formats)
{
    wire_put_row_description(sink_of(k)->wire, columns, count, formats);
    return STATUS_OK;
}

/* One value with its length prefix, which is known only afterwards. */
static status put_value(struct wire *w, struct sql_context *c, const struct type *t, datum v,
                        bool binary)
{
    size_t at = w->out.size;

    buf_put_u32be(&w->out, 0);
    TRY_RETURN((binary ? t->send : t->output)(c, t, v, &w->out));
    if (UNLIKELY(recoder_is_on(w->recoder)))
        TRY_RETURN(recode_tail(w->recoder, binary ? t->oid : 0, &w->out, at + 4));
    if (w->out.is_lossy)
        return mem_account_check(w->out.account);
    put_u32be(w->out.data + at, (uint32_t)(w->out.size - at - 4));
    return wire_check_size(w);
}

static bool is_of_call(const int16_t *formats)
{
    return formats != NULL && formats[0] <= FORMAT_CALL_BINARY;
}

static status check_formats(const int16_t *formats, size_t count)
{
    for (size_t i = 0; formats != NULL && i < count; i++) {
        if (formats[i] != 0 && formats[i] != 1 && !is_of_call(formats))
            return status_new(ST_INVALID_PARAMETER_VALUE, "unsupported format code: %d",
                              formats[i]);
    }
    return STATUS_OK;
}

/* The text form of a large value is about as long as the value itself. */
static void expect_values(struct buf *out, const struct batch *b, const struct type *const *types,
                          size_t row)
{
    enum { LARGE = 64 << 10 };
    size_t size = 0;

    for (size_t i = 0; i < b->column_count; i++) {
        const struct column *column = &b->columns[i];

        if (types[i]->datum_kind == DATUM_SLICE && !(column->may_be_null && column->nulls[row]) &&
            column->values[row].s.size > LARGE)
            size += column->values[row].s.size + sizeof(uint32_t);
    }
    if (size > 0 && size <= WIRE_MESSAGE_SIZE_MAX)
        buf_expect(out, size + LARGE);
}

static status put_row(struct wire *w, struct sql_context *c, const struct batch *b,
                      const struct type *const *types, size_t row, const int16_t *formats)
{
    status st = STATUS_OK;

    expect_values(&w->out, b, types, row);
    if (UNLIKELY(b->column_count == 1 && is_of_call(formats))) {
        wire_begin(w, 'V');
    } else {
        wire_begin(w, 'D');
        wire_put_i16(w, (int)b->column_count);
    }
    for (size_t i = 0; i < b->column_count && st_ok(st); i++) {
        const struct column *column = &b->columns[i];

        if (column->may_be_null && column->nulls[row])
            wire_put_i32(w, -1);
        else
            st = put_value(w, c, types[i], column->values[row],
                           formats != NULL && (formats[i] & 1) != 0);
    }
    if (!st_ok(st)) {
        wire_abandon(w);
        return st;
    }
    wire_end(w);
    return STATUS_OK;
}

static status sink_rows(struct result_sink *k, struct sql_context *c, const struct batch *b,
                        const int16_t *formats)
{
    struct wire_sink   *sink = sink_of(k);
    const struct type **types = ARENA_ARRAY(sink->scratch, const struct type *, b->column_count);
    size_t              live = batch_live_count(b);
    status              st = live > 0 ? check_formats(formats, b->column_count) : STATUS_OK;

    for (size_t i = 0; i < b->column_count; i++) {
        types[i] = type_by_oid(b->columns[i].type);
        ASSERT(types[i] != NULL); /* the binder gives no column a type that is not in the table */
    }
    wire_values_begin(sink->wire);
    for (size_t i = 0; i < live && st_ok(st); i++) {
        st = put_row(sink->wire, c, b, types, batch_live_row(b, i), formats);
        if (st_ok(st))
            st = wire_flush_if_full(sink->wire);
        if (st_ok(st))
            st = sql_maybe_yield(c);
    }
    sink->has_answered_call = st_ok(st) && b->column_count == 1 && is_of_call(formats);
    arena_reset(sink->scratch);
    if (!st_ok(st)) {
        st_clear(wire_values_end(sink->wire));
        return st;
    }
    return wire_values_end(sink->wire);
}

static status sink_complete(struct result_sink *k, const char *tag)
{
    struct wire_sink *sink = sink_of(k);

    bool ends_call = sink->has_answered_call;

    sink->completed_at = sink_mark(k);
    sink->has_answered_call = false;
    if (UNLIKELY(ends_call))
        return STATUS_OK;
    wire_begin(sink->wire, 'C');
    wire_put_cstr(sink->wire, tag);
    wire_end(sink->wire);
    return STATUS_OK;
}

static bool sink_has_sync(struct result_sink *k)
{
    const struct wire *w = sink_of(k)->wire;

    return wire_has_input(w) && w->in.data[w->in_at] == 'S';
}

static bool sink_peek_run(struct result_sink *k, struct arena *a, size_t *offset,
                          struct pending_execute *out)
{
    return bind_peek_run(sink_of(k)->wire, a, offset, out);
}

static void sink_retract_complete(struct result_sink *k)
{
    (void)sink_rewind(k, sink_of(k)->completed_at);
}

static status sink_empty(struct result_sink *k)
{
    wire_begin(sink_of(k)->wire, 'I');
    wire_end(sink_of(k)->wire);
    return STATUS_OK;
}

/* A loop may raise notices endlessly. Only a flood flushes the output, because output that was sent
 * cannot be retracted for a retry. */
static status sink_notice(struct result_sink *k, const char *severity, status st)
{
    enum { BUFFERED_SIZE_MAX = 1 << 20 };
    struct wire *w = sink_of(k)->wire;
    status       sent = w->out.size >= BUFFERED_SIZE_MAX ? wire_flush(w) : STATUS_OK;

    if (st_ok(sent))
        wire_put_error(w, 'N', severity, st);
    st_clear(st);
    return sent;
}

static status sink_send_notices(struct result_sink *k)
{
    return wire_send_notices(sink_of(k)->wire);
}

static status sink_parameter_status(struct result_sink *k, const char *name, const char *value)
{
    struct wire *w = sink_of(k)->wire;

    wire_begin(w, 'S');
    wire_put_cstr(w, name);
    wire_put_cstr(w, value);
    wire_end(w);
    return STATUS_OK;
}

/* ---- COPY (PostgreSQL 15 section 55.2.6) ---- */

static void put_copy_response(struct wire *w, char type, enum copy_format format,
                              size_t column_count)
{
    int code = format == COPY_BINARY;

    wire_begin(w, type);
    buf_put_u8(&w->out, (uint8_t)code);
    wire_put_i16(w, (int)column_count);
    for (size_t i = 0; i < column_count; i++)
        wire_put_i16(w, code);
    wire_end(w);
}

static status sink_copy_in_begin(struct result_sink *k, enum copy_format format,
                                 size_t column_count)
{
    struct wire_sink *sink = sink_of(k);

    put_copy_response(sink->wire, 'G', format, column_count);
    sink->copying = true;
    return wire_flush(sink->wire);
}

static status copy_failed(slice body)
{
    const char *reason;

    TRY_RETURN(wire_take_cstr(&body, &reason));
    return status_new(ST_CANCELLED, "COPY from stdin failed: %s", reason);
}

static status read_from_client(struct wire *w, char *type, slice *body)
{
    struct span_timer timer;

    if (wire_has_input(w))
        return wire_read_message(w, 0, type, body);
    span_begin(w->env, &timer, SPAN_RECEIVE);
    return span_end_with(w->env, &timer, wire_read_message(w, 0, type, body));
}

static status sink_copy_in_read(struct result_sink *k, slice *out)
{
    struct wire_sink *sink = sink_of(k);

    for (;;) {
        char   type;
        slice  body;
        status st = read_from_client(sink->wire, &type, &body);

        if (status_code(st) == ST_NO_DATA)
            return status_new(ST_CONNECTION_FAILURE,
                              "the client closed the connection during COPY");
        sink->broken =
            !st_ok(st) && status_code(st) != ST_CANCELLED && status_code(st) != ST_OUT_OF_MEMORY;
        if (!st_ok(st))
            return st;
        switch (type) {
        case 'd':
            *out = body;
            return STATUS_OK;
        case 'c':
            sink->copying = false;
            return STATUS_NO_DATA;
        case 'f':
            sink->copying = false;
            return copy_failed(body);
        case 'S': /* Flush and Sync may arrive in the middle, and are ignored */
        case 'H':
            break;
        default:
            sink->copying = false;
            sink->broken = true; /* the messages that follow the COPY must not run */
            return status_new(ST_PROTOCOL_VIOLATION,
                              "unexpected message type 0x%02X during COPY from stdin",
                              (unsigned char)type);
        }
    }
}

static status sink_copy_out_begin(struct result_sink *k, enum copy_format format,
                                  size_t column_count)
{
    put_copy_response(sink_of(k)->wire, 'H', format, column_count);
    return STATUS_OK;
}

static status sink_copy_out_row(struct result_sink *k, slice row)
{
    struct wire *w = sink_of(k)->wire;

    wire_begin(w, 'd');
    wire_values_begin(w);
    buf_append_slice(&w->out, row);
    TRY_RETURN(wire_values_end(w));
    TRY_RETURN(wire_check_size(w));
    wire_end(w);
    return wire_flush_if_full(w);
}

static status sink_copy_out_end(struct result_sink *k)
{
    wire_begin(sink_of(k)->wire, 'c');
    wire_end(sink_of(k)->wire);
    return STATUS_OK;
}

static bool sink_is_gone(struct result_sink *k)
{
    const struct conn *conn = sink_of(k)->wire->conn;

    return conn != NULL && conn_peer_gone(conn);
}

static void sink_keep_alive(struct result_sink *k, int idle_s, int interval_s, int count,
                            int unsent_ms)
{
    struct conn *conn = sink_of(k)->wire->conn;

    if (conn != NULL)
        conn_set_keep_alive(conn, &(struct conn_keep_alive){idle_s, interval_s, count, unsent_ms});
}

static void sink_digest_begin(struct result_sink *k)
{
    wire_digest_begin(sink_of(k)->wire);
}

static uint64_t sink_digest_end(struct result_sink *k)
{
    return wire_digest_end(sink_of(k)->wire);
}

/* A copy of a sink that discards its bytes. */
struct silent_sink {
    struct wire_sink sink;
    struct wire      wire;
};

static struct result_sink *sink_silent(struct result_sink *k)
{
    struct wire_sink *sink = sink_of(k);
    struct heap      *heap = sink->wire->out.heap;

    if (sink->silent == NULL) {
        sink->silent = heap_must_alloc(heap, 1, sizeof *sink->silent);
        wire_init(&sink->silent->wire, NULL, heap);
        wire_sink_init(&sink->silent->sink, &sink->silent->wire, sink->scratch);
    }
    wire_forget(&sink->silent->wire);
    sink->silent->wire.sent = 0;
    sink->silent->sink.has_answered_call = false;
    sink->silent->wire.recoder = sink->wire->recoder;
    wire_charge_to(&sink->silent->wire, sink->wire->account);
    return &sink->silent->sink.base;
}

static bool sink_replace(struct result_sink *k, size_t from, size_t *to)
{
    struct wire_sink *sink = sink_of(k);
    struct wire      *w = sink->wire, *with = &sink->silent->wire;
    size_t            end = from + with->out.size;

    if (w->sent > from || with->sent > 0)
        return false;
    buf_append_slice(&with->out, slice_from(buf_slice(&w->out), *to - (size_t)w->sent));
    buf_cut(&w->out, from - (size_t)w->sent);
    w->notices_sent = MIN(w->notices_sent, w->out.size);
    buf_append_slice(&w->out, buf_slice(&with->out));
    w->message_at = w->out.size;
    if (sink->completed_at >= *to)
        sink->completed_at += end - *to;
    else if (sink->completed_at >= from)
        sink->completed_at = from + sink->silent->sink.completed_at;
    *to = end;
    return true;
}

void wire_sink_deinit(struct wire_sink *k)
{
    if (k->silent != NULL)
        wire_deinit(&k->silent->wire);
    heap_free(k->silent);
}

void wire_sink_init(struct wire_sink *k, struct wire *w, struct arena *scratch)
{
    *k = (struct wire_sink){
        .base = {.describe = sink_describe,
                 .rows = sink_rows,
                 .complete = sink_complete,
                 .retract_complete = sink_retract_complete,
                 .sync_follows = sink_has_sync,
                 .peek_execute = sink_peek_run,
                 .empty = sink_empty,
                 .notice = sink_notice,
                 .send_notices = sink_send_notices,
                 .parameter_status = sink_parameter_status,
                 .copy_in_begin = sink_copy_in_begin,
                 .copy_in_read = sink_copy_in_read,
                 .copy_out_begin = sink_copy_out_begin,
                 .copy_out_row = sink_copy_out_row,
                 .copy_out_end = sink_copy_out_end,
                 .mark = sink_mark,
                 .rewind = sink_rewind,
                 .retract_rows = sink_retract_rows,
                 .is_gone = sink_is_gone,
                 .keep_alive = sink_keep_alive,
                 .digest_begin = sink_digest_begin,
                 .digest_end = sink_digest_end,
                 .silent = sink_silent,
                 .replace = sink_replace},
        .wire = w,
        .scratch = scratch,
    };
}
