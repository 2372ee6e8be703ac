#include "trace/otlp.h"

#include <inttypes.h>

#include "base/codec.h"
#include "base/version.h"
#include "range/pb.h"
#include "trace/otlp.pb-c.h"

enum { STATUS_CODE_ERROR = 2, REASON_SIZE_MAX = 200 };

struct attributes {
    struct arena     *a;
    Otlp__Attribute **items;
    size_t            count, capacity;
};

/* Omits an empty text and a zero. */
static void add(struct attributes *list, const char *key, const char *text, uint64_t number)
{
    if (text[0] == '\0' && number == 0)
        return;
    Otlp__Attribute *x = ARENA_NEW(list->a, Otlp__Attribute);

    otlp__attribute__init(x);
    x->key = arena_strdup(list->a, key);
    otlp__attribute__value__init(x->value = ARENA_NEW(list->a, Otlp__Attribute__Value));
    x->value->text = arena_strdup(list->a, text);
    x->value->number = number;
    ARENA_GROW(list->a, list->items, list->count, list->capacity);
    list->items[list->count++] = x;
}

static void add_statement(struct attributes *list, const trace_record *r)
{
    add(list, "db.system.name", "lineradb", 0);
    add(list, "db.namespace", r->database, 0);
    add(list, "db.query.text", r->text, 0);
    add(list, "db.response.status_code", r->sqlstate, 0);
    add(list, "user.name", r->user, 0);
    add(list, "linera.reason", r->reason, 0);
    add(list, "linera.gateway", "", r->gateway);
    add(list, "linera.dropped_spans", "", r->dropped_spans);
    for (size_t p = 0; p < MIN(r->n_phase_us, (size_t)PHASE_COUNT); p++)
        add(list, arena_printf(list->a, "linera.%s_us", phase_name((enum phase)p)), "",
            r->phase_us[p]);
}

static ProtobufCBinaryData span_id(struct arena *a, uint64_t id)
{
    char *bytes = arena_alloc(a, sizeof id);

    put_u64be(bytes, id);
    return pb_bytes(slice_make(bytes, sizeof id));
}

static Otlp__Span *make_span(struct arena *a, const trace_record *r, const trace_span *s)
{
    Otlp__Span       *out = ARENA_NEW(a, Otlp__Span);
    struct attributes list = {.a = a};

    otlp__span__init(out);
    out->trace_id = r->trace_id;
    out->span_id = span_id(a, s->id);
    if (s->parent != 0)
        out->parent_span_id = span_id(a, s->parent);
    out->name = s->name;
    out->kind = s->role == LINERA__TRACE__SPAN__ROLE__SERVER   ? OTLP__SPAN__KIND__SERVER
                : s->role == LINERA__TRACE__SPAN__ROLE__CLIENT ? OTLP__SPAN__KIND__CLIENT
                                                               : OTLP__SPAN__KIND__INTERNAL;
    out->start_ns = (r->started_us + s->start_us) * 1000;
    out->end_ns = out->start_ns + s->duration_us * UINT64_C(1000);
    if (s->depth == 0)
        add_statement(&list, r);
    add(&list, "linera.phase", s->phase, 0);
    add(&list, "linera.peer", "", s->peer);
    add(&list, "linera.range", "", s->range);
    out->attributes = list.items;
    out->n_attributes = list.count;
    if (s->failed) {
        otlp__span__status__init(out->status = ARENA_NEW(a, Otlp__Span__Status));
        out->status->code = STATUS_CODE_ERROR;
    }
    return out;
}

static void put_spans_of_node(struct buf *out, const trace_record *r, uint64_t node)
{
    SCOPED(arena) struct arena   *a = arena_new(out->heap, NULL);
    struct attributes             list = {.a = a};
    Otlp__ResourceSpans__Resource resource = OTLP__RESOURCE_SPANS__RESOURCE__INIT;
    Otlp__ScopeSpans__Scope       scope;
    Otlp__ScopeSpans              spans = OTLP__SCOPE_SPANS__INIT;
    Otlp__ResourceSpans           all = OTLP__RESOURCE_SPANS__INIT;
    Otlp__Request                 request = OTLP__REQUEST__INIT;

    add(&list, "service.name", "lineradb", 0);
    add(&list, "service.instance.id", arena_printf(a, "node-%" PRIu64, node), 0);
    resource.attributes = list.items;
    resource.n_attributes = list.count;
    otlp__scope_spans__scope__init(&scope);
    scope.name = (char[]){"lineradb"};
    scope.version = (char[]){LINERA_VERSION};
    spans.scope = &scope;
    spans.spans = ARENA_ARRAY(a, Otlp__Span *, r->n_spans);
    for (size_t i = 0; i < r->n_spans; i++)
        if (r->spans[i]->node == node)
            spans.spans[spans.n_spans++] = make_span(a, r, r->spans[i]);
    all.resource = &resource;
    all.scope_spans = &spans;
    request.resource_spans = (Otlp__ResourceSpans *[]){&all};
    request.n_resource_spans = 1;

    uint8_t *bytes = arena_alloc(a, otlp__request__get_packed_size(&request));

    buf_append(out, bytes, otlp__request__pack(&request, bytes));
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

status otlp_check_response(slice response)
{
    Otlp__Response *m = otlp__response__unpack(NULL, response.size, pb_bytes(response).data);
    status          st = STATUS_OK;

    if (m != NULL && m->partial_success != NULL && m->partial_success->rejected_spans > 0)
        st = status_new(ST_PROTOCOL_VIOLATION, "the collector has rejected %" PRId64 " spans: %.*s",
                        m->partial_success->rejected_spans, REASON_SIZE_MAX,
                        m->partial_success->error_message);
    otlp__response__free_unpacked(m, NULL);
    return st;
}
