/* The field numbers are those of opentelemetry/proto/trace/v1/trace.proto and of the files that it
 * imports. They are stable from OTLP 1.0 on. */
#include "trace/otlp.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/codec.h"
#include "base/version.h"
#include "range/pb.h"

enum { WIRE_VARINT = 0, WIRE_FIXED64 = 1, WIRE_SIZED = 2, WIRE_FIXED32 = 5 };

enum { REQUEST_RESOURCE_SPANS = 1 };
enum { RESPONSE_PARTIAL_SUCCESS = 1 };
enum { PARTIAL_REJECTED_SPANS = 1, PARTIAL_ERROR_MESSAGE = 2 };
enum { RESOURCE_SPANS_RESOURCE = 1, RESOURCE_SPANS_SCOPE_SPANS = 2 };
enum { RESOURCE_ATTRIBUTES = 1 };
enum { SCOPE_SPANS_SCOPE = 1, SCOPE_SPANS_SPANS = 2 };
enum { SCOPE_NAME = 1, SCOPE_VERSION = 2 };
enum { ATTRIBUTE_KEY = 1, ATTRIBUTE_VALUE = 2 };
enum { VALUE_STRING = 1, VALUE_INT = 3 };
enum {
    FIELD_TRACE_ID = 1,
    FIELD_SPAN_ID = 2,
    FIELD_PARENT_ID = 4,
    FIELD_NAME = 5,
    FIELD_KIND = 6,
    FIELD_START_NS = 7,
    FIELD_END_NS = 8,
    FIELD_ATTRIBUTES = 9,
    FIELD_STATUS = 15,
};
enum { KIND_INTERNAL = 1, KIND_SERVER = 2, KIND_CLIENT = 3 };
enum { STATUS_FIELD_CODE = 3, STATUS_CODE_ERROR = 2 };

/* ---- protobuf ---- */

static void put_tag(struct buf *out, unsigned field, unsigned wire)
{
    buf_put_varint(out, field << 3 | wire);
}

static void put_number(struct buf *out, unsigned field, uint64_t number)
{
    put_tag(out, field, WIRE_VARINT);
    buf_put_varint(out, number);
}

static void put_bytes(struct buf *out, unsigned field, slice bytes)
{
    put_tag(out, field, WIRE_SIZED);
    buf_put_sized(out, bytes);
}

/* Returns where the content of the nested message begins, for end_message(). */
static size_t begin_message(struct buf *out, unsigned field)
{
    put_tag(out, field, WIRE_SIZED);
    return out->size;
}

/* Insert the size before the content. */
static void end_message(struct buf *out, size_t begin)
{
    char   head[VARINT_SIZE_MAX];
    size_t size = out->size - begin, head_size = put_varint(head, size);

    buf_append(out, head, head_size);
    memmove(out->data + begin + head_size, out->data + begin, size);
    memcpy(out->data + begin, head, head_size);
}

/* ---- attributes ---- */

/* If `text` is NULL, the value is the number. */
static void put_attribute(struct buf *out, unsigned field, const char *key, const char *text,
                          uint64_t number)
{
    size_t attribute = begin_message(out, field), value;

    put_bytes(out, ATTRIBUTE_KEY, slice_cstr(key));
    value = begin_message(out, ATTRIBUTE_VALUE);
    if (text != NULL)
        put_bytes(out, VALUE_STRING, slice_cstr(text));
    else
        put_number(out, VALUE_INT, number);
    end_message(out, value);
    end_message(out, attribute);
}

/* These two omit empty and zero values. */
static void put_text_of_span(struct buf *out, const char *key, const char *text)
{
    if (text[0] != '\0')
        put_attribute(out, FIELD_ATTRIBUTES, key, text, 0);
}

static void put_number_of_span(struct buf *out, const char *key, uint64_t number)
{
    if (number != 0)
        put_attribute(out, FIELD_ATTRIBUTES, key, NULL, number);
}

static void put_statement(struct buf *out, const trace_record *r)
{
    put_text_of_span(out, "db.system.name", "lineradb");
    put_text_of_span(out, "db.namespace", r->database);
    put_text_of_span(out, "db.query.text", r->text);
    put_text_of_span(out, "db.response.status_code", r->sqlstate);
    put_text_of_span(out, "user.name", r->user);
    put_text_of_span(out, "linera.reason", r->reason);
    put_number_of_span(out, "linera.gateway", r->gateway);
    put_number_of_span(out, "linera.dropped_spans", r->dropped_spans);
    for (size_t p = 0; p < MIN(r->n_phase_us, (size_t)PHASE_COUNT); p++) {
        char key[40];

        snprintf(key, sizeof key, "linera.%s_us", phase_name((enum phase)p));
        put_number_of_span(out, key, r->phase_us[p]);
    }
}

/* ---- spans ---- */

static void put_span_id(struct buf *out, unsigned field, uint64_t id)
{
    char bytes[sizeof id];

    put_u64be(bytes, id);
    put_bytes(out, field, slice_make(bytes, sizeof bytes));
}

static void put_time(struct buf *out, unsigned field, uint64_t wall_us)
{
    put_tag(out, field, WIRE_FIXED64);
    buf_put_u64le(out, wall_us * 1000);
}

static void put_span(struct buf *out, const trace_record *r, const trace_span *s)
{
    size_t span = begin_message(out, SCOPE_SPANS_SPANS);

    put_bytes(out, FIELD_TRACE_ID, pb_slice(r->trace_id));
    put_span_id(out, FIELD_SPAN_ID, s->id);
    if (s->parent != 0)
        put_span_id(out, FIELD_PARENT_ID, s->parent);
    put_bytes(out, FIELD_NAME, slice_cstr(s->name));
    put_number(out, FIELD_KIND,
               s->role == LINERA__TRACE__SPAN__ROLE__SERVER   ? KIND_SERVER
               : s->role == LINERA__TRACE__SPAN__ROLE__CLIENT ? KIND_CLIENT
                                                              : KIND_INTERNAL);
    put_time(out, FIELD_START_NS, r->started_us + s->start_us);
    put_time(out, FIELD_END_NS, r->started_us + s->start_us + s->duration_us);
    if (s->depth == 0)
        put_statement(out, r);
    put_text_of_span(out, "linera.phase", s->phase);
    put_number_of_span(out, "linera.peer", s->peer);
    put_number_of_span(out, "linera.range", s->range);
    if (s->failed) {
        size_t outcome = begin_message(out, FIELD_STATUS);

        put_number(out, STATUS_FIELD_CODE, STATUS_CODE_ERROR);
        end_message(out, outcome);
    }
    end_message(out, span);
}

static void put_resource(struct buf *out, uint64_t node)
{
    size_t resource = begin_message(out, RESOURCE_SPANS_RESOURCE);
    char   instance[32];

    snprintf(instance, sizeof instance, "node-%" PRIu64, node);
    put_attribute(out, RESOURCE_ATTRIBUTES, "service.name", "lineradb", 0);
    put_attribute(out, RESOURCE_ATTRIBUTES, "service.instance.id", instance, 0);
    end_message(out, resource);
}

static void put_spans_of_node(struct buf *out, const trace_record *r, uint64_t node)
{
    size_t all = begin_message(out, REQUEST_RESOURCE_SPANS), spans, scope;

    put_resource(out, node);
    spans = begin_message(out, RESOURCE_SPANS_SCOPE_SPANS);
    scope = begin_message(out, SCOPE_SPANS_SCOPE);
    put_bytes(out, SCOPE_NAME, SLICE_LIT("lineradb"));
    put_bytes(out, SCOPE_VERSION, SLICE_LIT(LINERA_VERSION));
    end_message(out, scope);
    for (size_t i = 0; i < r->n_spans; i++)
        if (r->spans[i]->node == node)
            put_span(out, r, r->spans[i]);
    end_message(out, spans);
    end_message(out, all);
}

void otlp_put_trace(struct buf *out, const trace_record *r)
{
    for (size_t i = 0; i < r->n_spans; i++) {
        size_t first = 0;

        while (r->spans[first]->node != r->spans[i]->node)
            first++;
        if (first == i)
            put_spans_of_node(out, r, r->spans[i]->node);
    }
}

/* ---- the response ---- */

static bool take_value(slice *in, unsigned wire, slice *out)
{
    slice    rest = *in;
    uint64_t number;
    size_t   size = wire == WIRE_FIXED64 ? 8 : wire == WIRE_FIXED32 ? 4 : 0;

    if (wire == WIRE_SIZED)
        return take_sized(in, out);
    if (wire == WIRE_VARINT && take_varint(&rest, &number))
        size = in->size - rest.size;
    if (size == 0 || size > in->size)
        return false;
    *out = slice_make(in->data, size);
    *in = slice_from(*in, size);
    return true;
}

/* The bytes of a field's value; empty if it is missing. */
static slice find_field(slice message, unsigned field, unsigned wire)
{
    uint64_t tag;
    slice    value;

    while (take_varint(&message, &tag) && take_value(&message, tag & 7, &value))
        if (tag == (field << 3 | wire))
            return value;
    return SLICE_LIT("");
}

uint64_t otlp_rejected_spans(slice response, slice *reason)
{
    slice    partial = find_field(response, RESPONSE_PARTIAL_SUCCESS, WIRE_SIZED);
    slice    number = find_field(partial, PARTIAL_REJECTED_SPANS, WIRE_VARINT);
    uint64_t count;

    *reason = find_field(partial, PARTIAL_ERROR_MESSAGE, WIRE_SIZED);
    return take_varint(&number, &count) ? count : 0;
}
