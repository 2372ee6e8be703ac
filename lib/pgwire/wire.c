#include "pgwire/wire.h"

#include <stdio.h>

#include "base/assert.h"
#include "env/net.h"
#include "env/spans.h"
#include "sql/types/text/encoding.h"

enum {
    READ_SIZE = 8192,
    FLUSH_SIZE =
        64 * 1024, /* results that fit take one write, and can be retracted (result_sink.rewind) */
    KEEP_SIZE =
        64 * 1024, /* an idle connection keeps no larger buffer; smaller ones are not charged */
    PIPELINE_KEEP_SIZE = 4 * KEEP_SIZE, /* the same if the next message has begun to arrive */
    PROVEN_SIZE = 1 << 20, /* a client that has sent this much of a message will send the rest */
    HEADER_SIZE = 5,
};

void wire_init(struct wire *w, struct conn *conn, struct heap *heap)
{
    *w = (struct wire){.conn = conn};
    buf_init(&w->in, heap);
    buf_init(&w->out, heap);
}

void wire_charge_to(struct wire *w, struct mem_account *account)
{
    if (w->in_paid > 0) {
        mem_account_charge(account, w->in_paid);
        mem_account_release(w->account, w->in_paid);
    }
    w->account = account;
}

void wire_deinit(struct wire *w)
{
    wire_charge_to(w, NULL);
    buf_deinit(&w->in);
    buf_deinit(&w->out);
    heap_free(w->digest);
}

/* ---- in ---- */

static size_t available(const struct wire *w)
{
    return w->in.size - w->in_at;
}

bool wire_has_input(const struct wire *w)
{
    return available(w) > 0;
}

slice wire_waiting(const struct wire *w)
{
    return slice_from(buf_slice(&w->in), w->in_at);
}

bool wire_take_message(slice *rest, char *type, slice *body)
{
    slice header;

    if (!take_bytes(rest, HEADER_SIZE, &header))
        return false;
    *type = header.data[0];
    return take_bytes(rest, (size_t)get_u32be(header.data + 1) - 4, body);
}

/* Move the remaining bytes to the front, so that the buffer grows only to the size of the largest
 * message. Free a large buffer once its message is consumed. */
static void compact(struct wire *w)
{
    size_t left = available(w);

    if (w->in_at == 0)
        return;
    if (w->in_paid > 0)
        mem_account_release(w->account, w->in_paid);
    w->in_paid = 0;
    if (left == 0 && w->in.capacity > KEEP_SIZE) {
        buf_deinit(&w->in);
    } else if (w->in.capacity > PIPELINE_KEEP_SIZE) {
        struct buf large = w->in;

        buf_init(&w->in, large.heap);
        buf_append(&w->in, large.data + w->in_at, left);
        buf_deinit(&large);
    } else if (left > 0) {
        memmove(w->in.data, w->in.data + w->in_at, left);
    }
    w->in.size = left;
    w->in_at = 0;
}

/* A large message is charged to the account as it arrives, but its whole `size` must fit. Otherwise
 * its beginning would take the memory that is reserved for small statements, or abort them. */
static status pay(struct wire *w, size_t size)
{
    size_t due = w->in.size > KEEP_SIZE ? (w->in.size / KEEP_SIZE + 1) * KEEP_SIZE : 0;

    if (due <= w->in_paid)
        return STATUS_OK;
    TRY_RETURN(mem_account_check_more(w->account, MAX(due, size) - w->in_paid));
    mem_account_charge(w->account, due - w->in_paid);
    w->in_paid = due;
    return STATUS_OK;
}

static status read_some(struct wire *w, size_t capacity, uint64_t deadline_us, size_t *count)
{
    char *to = buf_reserve(&w->in, capacity);

    return w->port != NULL ? w->port->read(w->port, to, capacity, count)
                           : conn_read(w->conn, to, capacity, deadline_us, count);
}

/* Read until `size` bytes are available. A large message grows the buffer as it arrives, not as it
 * is announced: a header alone costs nothing. */
static status fill(struct wire *w, size_t size, uint64_t deadline_us)
{
    if (available(w) >= size)
        return STATUS_OK;
    compact(w);
    while (available(w) < size) {
        size_t missing = size - available(w);
        size_t capacity = MIN(MAX(missing, (size_t)READ_SIZE), w->in.size + READ_SIZE);
        size_t n;

        if (!buf_try_reserve(&w->in, w->in.size > PROVEN_SIZE ? missing : capacity))
            return STATUS_OOM;
        TRY_RETURN(read_some(w, capacity, deadline_us, &n));
        if (n == 0)
            return available(w) == 0
                       ? STATUS_NO_DATA
                       : status_new(ST_CONNECTION_FAILURE,
                                    "the client closed the connection within a message");
        buf_advance(&w->in, n);
        TRY_RETURN(pay(w, size));
    }
    return STATUS_OK;
}

/* Discard `size` bytes, some of which have arrived, so that the stream stays in sync. */
static status skip(struct wire *w, size_t size, uint64_t deadline_us)
{
    size_t here = MIN(size, available(w));

    w->in_at += here;
    compact(w);
    for (size = size - here; size > 0;) {
        size_t n, capacity = MIN(size, (size_t)KEEP_SIZE);

        TRY_RETURN(read_some(w, capacity, deadline_us, &n));
        if (n == 0)
            return STATUS_NO_DATA;
        size -= n;
    }
    return STATUS_OK;
}

/* The rest of a message that has begun. */
static status fill_message(struct wire *w, size_t size, uint64_t deadline_us)
{
    status st = size > KEEP_SIZE ? mem_account_check_more(w->account, size) : STATUS_OK;

    if (st_ok(st))
        st = fill(w, size, deadline_us);
    if (status_code(st) == ST_OUT_OF_MEMORY) {
        status skipped = skip(w, size, deadline_us);

        if (!st_ok(skipped)) {
            st_clear(st);
            return skipped;
        }
    }
    return st;
}

static slice consume(struct wire *w, size_t size)
{
    slice s = slice_make(w->in.data + w->in_at, size);

    w->in_at += size;
    return s;
}

status wire_read_startup(struct wire *w, uint64_t deadline_us, slice *body)
{
    uint32_t size;

    TRY_RETURN(fill(w, 4, deadline_us));
    size = get_u32be(w->in.data + w->in_at);
    if (size < 8 || size > WIRE_STARTUP_SIZE_MAX)
        return status_new(ST_PROTOCOL_VIOLATION, "invalid length of startup packet");
    TRY_RETURN(fill(w, size, deadline_us));
    *body = slice_from(consume(w, size), 4);
    return STATUS_OK;
}

static uint32_t size_max_of(char type)
{
    switch (type) {
    case 'Q': /* Query */
    case 'P': /* Parse */
    case 'B': /* Bind */
    case 'F': /* FunctionCall */
    case 'd': /* CopyData */
        return WIRE_MESSAGE_SIZE_MAX;
    case 'E': /* Execute */
    case 'D': /* Describe */
    case 'C': /* Close */
    case 'S': /* Sync */
    case 'H': /* Flush */
    case 'X': /* Terminate */
    case 'c': /* CopyDone */
    case 'f': /* CopyFail */
    case 'p': /* authentication */
        return WIRE_SMALL_MESSAGE_SIZE_MAX;
    default:
        return 0;
    }
}

status wire_read_message(struct wire *w, uint64_t deadline_us, char *type, slice *body)
{
    uint32_t size, size_max;
    status   st = fill(w, HEADER_SIZE, deadline_us);

    if (!st_ok(st))
        return st;
    *type = w->in.data[w->in_at];
    size = get_u32be(w->in.data + w->in_at + 1);
    size_max = w->is_client ? WIRE_MESSAGE_SIZE_MAX : size_max_of(*type);
    if (size_max == 0)
        return status_new(ST_PROTOCOL_VIOLATION, "invalid frontend message type %d",
                          (unsigned char)*type);
    if (size < 4 || size > size_max)
        return status_new(ST_PROTOCOL_VIOLATION, "invalid message length");
    TRY_RETURN(fill_message(w, (size_t)size + 1, deadline_us));
    *body = slice_from(consume(w, (size_t)size + 1), HEADER_SIZE);
    return STATUS_OK;
}

status wire_read_password(struct wire *w, uint64_t deadline_us, slice *body)
{
    char type;

    TRY_RETURN(fill(w, 1, deadline_us));
    type = w->in.data[w->in_at];
    if (type == 'X')
        return STATUS_NO_DATA;
    if (type != 'p')
        return status_new(ST_PROTOCOL_VIOLATION, "expected password response, got message type %d",
                          (unsigned char)type);
    return wire_read_message(w, deadline_us, &type, body);
}

static status too_short(void)
{
    return status_new(ST_PROTOCOL_VIOLATION, "insufficient data left in message");
}

status wire_take_bytes(slice *body, size_t size, slice *out)
{
    return take_bytes(body, size, out) ? STATUS_OK : too_short();
}

status wire_take_u8(slice *body, uint8_t *out)
{
    slice s;

    TRY_RETURN(wire_take_bytes(body, 1, &s));
    *out = (uint8_t)s.data[0];
    return STATUS_OK;
}

status wire_take_i16(slice *body, int16_t *out)
{
    slice s;

    TRY_RETURN(wire_take_bytes(body, 2, &s));
    *out = (int16_t)get_u16be(s.data);
    return STATUS_OK;
}

status wire_take_i32(slice *body, int32_t *out)
{
    slice s;

    TRY_RETURN(wire_take_bytes(body, 4, &s));
    *out = (int32_t)get_u32be(s.data);
    return STATUS_OK;
}

status wire_take_cstr(slice *body, const char **out)
{
    const char *end = body->size > 0 ? memchr(body->data, 0, body->size) : NULL;

    if (end == NULL)
        return status_new(ST_PROTOCOL_VIOLATION, "invalid string in message");
    *out = body->data;
    *body = slice_from(*body, (size_t)(end - body->data) + 1);
    return STATUS_OK;
}

status wire_take_end(slice body)
{
    if (body.size == 0)
        return STATUS_OK;
    return status_new(ST_PROTOCOL_VIOLATION, "invalid message format");
}

/* ---- out ---- */

void wire_begin(struct wire *w, char type)
{
    w->message_at = w->out.size;
    buf_put_u8(&w->out, (uint8_t)type);
    buf_put_u32be(&w->out, 0);
}

void wire_end(struct wire *w)
{
    size_t size = w->out.size - w->message_at - 1;

    ASSERT(size <= INT32_MAX);
    put_u32be(w->out.data + w->message_at + 1, (uint32_t)size);
    w->message_at = w->out.size;
}

void wire_abandon(struct wire *w)
{
    if (w->message_at <= w->out.size)
        buf_cut(&w->out, w->message_at);
}

void wire_values_begin(struct wire *w)
{
    buf_charge_to(&w->out, w->account);
}

status wire_values_end(struct wire *w)
{
    bool whole = !w->out.is_lossy;

    buf_charge_to(&w->out, NULL);
    if (whole)
        return STATUS_OK;
    wire_abandon(w);
    return mem_account_check(w->account); /* it has failed */
}

status wire_check_size(const struct wire *w)
{
    if (w->out.size - w->message_at <= WIRE_MESSAGE_SIZE_MAX)
        return STATUS_OK;
    return status_new(ST_LIMIT_EXCEEDED, "a row is larger than %d bytes, which no client can take",
                      WIRE_MESSAGE_SIZE_MAX);
}

void wire_put_text(struct wire *w, slice text)
{
    if (UNLIKELY(recoder_is_on(w->recoder)))
        recode_leniently(w->recoder, text, &w->out);
    else
        buf_append_slice(&w->out, text);
    buf_put_u8(&w->out, 0);
}

void wire_forget(struct wire *w)
{
    buf_reset(&w->out);
    w->message_at = w->notices_sent = 0;
}

/* Append the notices among the messages, or all others. Returns the size of the whole messages. */
static size_t pick_messages(slice messages, bool notices, struct buf *out)
{
    slice rest = messages, before = messages, body;
    char  type;

    for (; wire_take_message(&rest, &type, &body); before = rest)
        if ((type == 'N') == notices)
            buf_append(out, before.data, before.size - rest.size);
    return messages.size - before.size;
}

status wire_send_notices(struct wire *w)
{
    SCOPED(buf) struct buf notices = {.heap = w->out.heap};
    slice                  part;

    if (w->conn == NULL || w->notices_sent >= w->message_at)
        return STATUS_OK;
    w->notices_sent += pick_messages(
        slice_make(w->out.data + w->notices_sent, w->message_at - w->notices_sent), true, &notices);
    part = buf_slice(&notices);
    return part.size > 0 ? conn_write(w->conn, &part, 1, 0) : STATUS_OK;
}

static status write_unsent(struct wire *w)
{
    SCOPED(buf) struct buf others = {.heap = w->out.heap};
    size_t size = pick_messages(slice_make(w->out.data, w->notices_sent), false, &others);
    slice  parts[] = {buf_slice(&others), slice_from(buf_slice(&w->out), size)};

    return parts[0].size + parts[1].size > 0 ? conn_write(w->conn, parts, ARRAY_LEN(parts), 0)
                                             : STATUS_OK;
}

status wire_flush(struct wire *w)
{
    slice out = buf_slice(&w->out);

    if (out.size == 0)
        return STATUS_OK;
    wire_digest_flush(w);
    if (w->conn != NULL)
        TRY_RETURN(LIKELY(w->notices_sent == 0) ? conn_write(w->conn, &out, 1, 0)
                                                : write_unsent(w));
    else if (w->port != NULL)
        TRY_RETURN(w->port->write(w->port, out));
    w->sent += out.size;
    buf_reset(&w->out);
    w->message_at = w->notices_sent = 0;
    if (w->out.capacity > 2 * KEEP_SIZE)
        buf_deinit(&w->out);
    return STATUS_OK;
}

status wire_flush_if_full(struct wire *w)
{
    struct span_timer timer;

    if (w->out.size < FLUSH_SIZE)
        return STATUS_OK;
    span_begin(w->env, &timer, SPAN_SEND);
    return span_end_with(w->env, &timer, wire_flush(w));
}

static void put_field(struct wire *w, char field, const char *text)
{
    if (text == NULL)
        return;
    buf_put_u8(&w->out, (uint8_t)field);
    wire_put_cstr(w, text);
}

void wire_put_error(struct wire *w, char type, const char *severity, status st)
{
    const struct status_fields *f = status_fields(st);
    char                        position[16];
    bool is_plain_warning = status_code(st) == ST_SUCCESS && strcmp(severity, "WARNING") == 0;

    wire_begin(w, type);
    put_field(w, 'S', severity);
    put_field(w, 'V', severity);
    put_field(w, 'C', is_plain_warning ? "01000" : status_sqlstate(st));
    put_field(w, 'M', status_message(st));
    put_field(w, 'D', f->detail);
    put_field(w, 'H', f->hint);
    if (f->position > 0) {
        snprintf(position, sizeof position, "%d", f->position);
        put_field(w, 'P', position);
    }
    if (f->query != NULL) {
        snprintf(position, sizeof position, "%d", f->query_position);
        put_field(w, 'p', position);
        put_field(w, 'q', f->query);
    }
    put_field(w, 'W', f->context);
    put_field(w, 's', f->schema);
    put_field(w, 't', f->table);
    put_field(w, 'c', f->column);
    put_field(w, 'd', f->type);
    put_field(w, 'n', f->constraint);
    put_field(w, 'R', f->routine);
    buf_put_u8(&w->out, 0);
    wire_end(w);
}
