#include "rpc/frame.h"

#include "base/assert.h"
#include "base/crc32c.h"
#include "env/groups.h"

enum {
    READER_SIZE = 64 << 10,    /* one read of this size empties most sockets */
    READER_KEEP_MAX = 1 << 20, /* a larger buffer is freed when it is empty */
    CONTEXT_TAG = 0x7ffa,      /* as u16 */
    CONTEXT_HEAD_SIZE = 3,
};

/* ---- out ---- */

void frame_put_header(char *p, const struct frame *f)
{
    put_u32le(p + 4, crc32c(0, p + FRAME_HEADER_SIZE, f->size));
    put_u32le(p + 8, f->size);
    p[12] = (char)f->version;
    p[13] = (char)f->kind;
    put_u16le(p + 14, f->method);
    put_u64le(p + 16, f->call);
    put_u64le(p + 24, f->clock);
    put_u32le(p, crc32c(0, p + 4, FRAME_HEADER_SIZE - 4));
}

/* Returns its size. */
static size_t context_put(char *p, const struct request_context *c)
{
    size_t size = CONTEXT_HEAD_SIZE + sizeof(uint64_t);

    if (c == NULL || (c->trace == 0 && c->client == 0))
        return 0;
    put_u16le(p, CONTEXT_TAG);
    put_u64le(p + CONTEXT_HEAD_SIZE, c->trace);
    size += put_varint(p + size, c->client);
    size += put_varint(p + size, c->role);
    size += put_varint(p + size, c->priority);
    if (c->spans != REQUEST_NO_SPANS || c->weight != 0)
        size += put_varint(p + size, c->spans);
    if (c->weight != 0) {
        size += put_varint(p + size, c->group);
        size += put_varint(p + size, c->weight);
    }
    p[CONTEXT_HEAD_SIZE - 1] = (char)(size - CONTEXT_HEAD_SIZE);
    ASSERT(size <= FRAME_CONTEXT_SIZE_MAX);
    return size;
}

void frame_put_request(struct buf *out, const struct frame *f,
                       const struct request_context *context, const ProtobufCMessage *message)
{
    struct frame whole = *f;
    size_t       packed = message != NULL ? protobuf_c_message_get_packed_size(message) : 0;
    char        *p = buf_reserve(out, FRAME_HEADER_SIZE + FRAME_CONTEXT_SIZE_MAX + packed);
    size_t       size = context_put(p + FRAME_HEADER_SIZE, context);

    if (packed > 0)
        size += protobuf_c_message_pack(message, (uint8_t *)p + FRAME_HEADER_SIZE + size);
    ASSERT(size <= UINT32_MAX);
    whole.size = (uint32_t)size;
    frame_put_header(p, &whole);
    buf_advance(out, FRAME_HEADER_SIZE + size);
}

void frame_put(struct buf *out, const struct frame *f, const ProtobufCMessage *message)
{
    frame_put_request(out, f, NULL, message);
}

/* ---- in ---- */

status frame_take_context(slice *payload, struct request_context *out)
{
    slice    tag, fields, trace;
    uint64_t role, priority, spans, group, weight;

    *out = (struct request_context){0};
    if (payload->size < sizeof(uint16_t) || get_u16le(payload->data) != CONTEXT_TAG)
        return STATUS_OK;
    if (!take_bytes(payload, sizeof(uint16_t), &tag) || !take_sized(payload, &fields) ||
        !take_bytes(&fields, sizeof out->trace, &trace) || !take_varint(&fields, &out->client) ||
        !take_varint(&fields, &role) || role > UINT32_MAX || !take_varint(&fields, &priority))
        return status_new(ST_PROTOCOL_VIOLATION, "the context of a request cannot be read");
    out->trace = get_u64le(trace.data);
    out->role = (uint32_t)role;
    out->priority = priority == REQUEST_NORMAL ? REQUEST_NORMAL : REQUEST_LOW;
    if (take_varint(&fields, &spans))
        out->spans = (enum request_spans)MIN(spans, (uint64_t)REQUEST_ALL_SPANS);
    if (take_varint(&fields, &group) && take_varint(&fields, &weight)) {
        out->group = (uint32_t)group;
        out->weight = (uint32_t)MIN(weight, (uint64_t)GROUP_WEIGHT_MAX);
    }
    return STATUS_OK;
}

bool frame_has_magic(const char header[FRAME_HEADER_SIZE])
{
    return get_u64le(header + 16) == FRAME_MAGIC;
}

bool frame_has_worker_magic(const char header[FRAME_HEADER_SIZE])
{
    return get_u64le(header + 16) == FRAME_WORKER_MAGIC;
}

void frame_reader_init(struct frame_reader *r, struct heap *heap, size_t payload_max)
{
    *r = (struct frame_reader){.heap = heap, .payload_max = payload_max};
}

void frame_reader_deinit(struct frame_reader *r)
{
    heap_free(r->data);
    r->data = NULL;
    r->capacity = r->size = r->at = 0;
}

/* Move the unconsumed bytes to the front, and free the memory that a large frame needed. */
static void reader_tidy(struct frame_reader *r)
{
    size_t left = r->size - r->at;

    if (left == 0 && r->capacity > READER_KEEP_MAX)
        frame_reader_deinit(r);
    if (r->at > 0 && left > 0)
        memmove(r->data, r->data + r->at, left);
    r->at = 0;
    r->size = left;
}

status frame_reader_reserve(struct frame_reader *r, char **to, size_t *size)
{
    /* A partial frame at the end is moved only if little space is left after it. */
    if (r->at == r->size || r->capacity - r->size < r->capacity / 2)
        reader_tidy(r);
    if (r->size == r->capacity) {
        size_t capacity = r->capacity == 0 ? READER_SIZE : 2 * r->capacity;
        char  *data = heap_realloc(r->heap, r->data, capacity);

        if (data == NULL)
            return STATUS_OOM;
        r->data = data;
        r->capacity = capacity;
    }
    *to = r->data + r->size;
    *size = r->capacity - r->size;
    return STATUS_OK;
}

void frame_reader_advance(struct frame_reader *r, size_t size)
{
    ASSERT(size <= r->capacity - r->size);
    r->size += size;
}

static status header_get(const struct frame_reader *r, const char *p, struct frame *out)
{
    uint8_t kind = (uint8_t)p[13];

    if (crc32c(0, p + 4, FRAME_HEADER_SIZE - 4) != get_u32le(p))
        return status_new(ST_CORRUPT, "the checksum of a frame's header is wrong");
    if (kind < FRAME_HELLO || kind > FRAME_PIGGYBACK)
        return status_new(ST_PROTOCOL_VIOLATION, "a frame is of the unknown kind %u", kind);
    *out = (struct frame){.kind = (enum frame_kind)kind,
                          .version = (uint8_t)p[12],
                          .method = get_u16le(p + 14),
                          .size = get_u32le(p + 8),
                          .call = get_u64le(p + 16),
                          .clock = get_u64le(p + 24)};
    if (out->size > r->payload_max)
        return status_too_large("frame", out->size, r->payload_max);
    return STATUS_OK;
}

status frame_reader_next(struct frame_reader *r, struct frame *out, slice *payload)
{
    slice left;

    if (r->size - r->at < FRAME_HEADER_SIZE)
        return STATUS_NO_DATA;
    left = slice_make(r->data + r->at, r->size - r->at);
    TRY_RETURN(header_get(r, left.data, out));
    if (left.size - FRAME_HEADER_SIZE < out->size)
        return STATUS_NO_DATA;
    *payload = slice_make(left.data + FRAME_HEADER_SIZE, out->size);
    if (crc32c(0, payload->data, payload->size) != get_u32le(left.data + 4))
        return status_new(ST_CORRUPT, "the checksum of a frame is wrong");
    r->at += FRAME_HEADER_SIZE + out->size;
    return STATUS_OK;
}
