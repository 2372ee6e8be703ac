#include "trace/record.h"

#include "base/assert.h"
#include "base/hmap.h"
#include "base/sort.h"
#include "base/utf8.h"
#include "range/pb.h"
#include "rpc/method.h"

struct builder {
    struct arena              *arena;
    const struct trace_origin *origin;
    struct span               *spans; /* by start; an orphan has the parent 0 */
    size_t                     count;
    uint64_t                   start_us, end_us; /* of the statement and all its spans */
    trace_record              *record;
};

static const char *method_name(unsigned method)
{
    switch (method) {
#define X(name, number, ...)                                                                       \
    case number:                                                                                   \
        return #name;
        RPC_METHODS(X)
#undef X
    default:
        return "?";
    }
}

/* A string may have been truncated within a character, and a collector would reject the whole
 * batch. */
static char *valid_text(struct arena *a, slice text)
{
    size_t bad;

    return arena_cstr(a, utf8_is_valid(text, &bad) ? text : slice_make(text.data, bad));
}

static int by_start(const void *x, const void *y, void *ctx)
{
    const struct span *a = x, *b = y;

    (void)ctx;
    if (a->start_us != b->start_us)
        return a->start_us < b->start_us ? -1 : 1;
    return (a->id > b->id) - (a->id < b->id);
}

static bool has_span(const struct builder *b, uint64_t id)
{
    for (size_t i = 0; i < b->count; i++)
        if (b->spans[i].id == id)
            return true;
    return false;
}

/* The gateway has a different clock, so the whole round trip is placed before all other spans. */
static void add_forwarding(struct builder *b, const struct traced_statement *s)
{
    uint64_t us = MIN(s->forwarding_us, b->start_us);

    b->start_us -= us;
    b->spans[b->count++] = (struct span){.id = s->recording->id_last + 1,
                                         .node = s->gateway,
                                         .start_us = b->start_us,
                                         .duration_us = us,
                                         .subject = b->origin->node,
                                         .method = RPC_SHIP,
                                         .kind = SPAN_CALL};
}

static void take_spans(struct builder *b, const struct traced_statement *s)
{
    const struct recording *r = s->recording;

    b->count = r->count;
    b->spans = ARENA_ARRAY(b->arena, struct span, r->count + 1);
    for (size_t i = 0; i < r->count; i++) {
        b->spans[i] = r->spans[i];
        b->start_us = MIN(b->start_us, r->spans[i].start_us);
        b->end_us = MAX(b->end_us, r->spans[i].start_us + r->spans[i].duration_us);
    }
    if (s->forwarding_us > 0)
        add_forwarding(b, s);
    for (size_t i = 0; i < b->count; i++)
        if (b->spans[i].parent != 0 && !has_span(b, b->spans[i].parent))
            b->spans[i].parent = 0;
    sort_stable(arena_heap(b->arena), b->spans, b->count, sizeof *b->spans, by_start, NULL);
}

static trace_span *add_span(struct builder *b, uint64_t id)
{
    trace_span *m = ARENA_NEW(b->arena, trace_span);

    linera__trace__span__init(m);
    m->id = MAX(hash_u64(b->origin->seed + id), (uint64_t)1);
    m->node = b->origin->node;
    b->record->spans[b->record->n_spans++] = m;
    return m;
}

static void describe_span(struct arena *a, const struct span *s, trace_span *m)
{
    const char *phase = phase_name(span_kind_phase(s->kind));

    if (s->kind == SPAN_CALL || s->kind == SPAN_SERVE) {
        m->name = arena_printf(a, "%s %s", span_kind_name(s->kind), method_name(s->method));
        m->role = s->kind == SPAN_CALL ? LINERA__TRACE__SPAN__ROLE__CLIENT
                                       : LINERA__TRACE__SPAN__ROLE__SERVER;
    } else {
        m->name = arena_strdup(a, span_kind_name(s->kind));
    }
    m->phase = arena_strdup(a, phase != NULL ? phase : "");
    m->node = s->node != 0 ? s->node : m->node;
    m->duration_us = s->duration_us;
    m->failed = s->failed;
    m->peer = s->kind == SPAN_CALL ? s->subject : 0;
    m->range = s->kind == SPAN_REPLICATION ? s->subject : 0;
}

/* Ids grow from parent to child, so the recursion ends. */
static void add_children(struct builder *b, uint64_t id, const trace_span *parent)
{
    for (struct span *s = b->spans; s < b->spans + b->count; s++) {
        trace_span *m;

        if (s->parent != id)
            continue;
        s->parent = UINT64_MAX; /* once only, even if a report has used an id twice */
        m = add_span(b, s->id);
        m->parent = parent->id;
        m->depth = parent->depth + 1;
        m->start_us = s->start_us - b->start_us;
        describe_span(b->arena, s, m);
        add_children(b, s->id, m);
    }
}

static void describe_statement(struct arena *a, const struct traced_statement *s, trace_record *m)
{
    static const char *const reasons[] = {"sampled", "requested", "slow"};

    ASSERT(s->reason < ARRAY_LEN(reasons));
    m->trace_id = pb_bytes(slice_make(s->trace.bytes, TRACE_ID_SIZE));
    m->gateway = s->gateway;
    m->kind = arena_strdup(a, s->kind);
    m->text = valid_text(a, s->text);
    m->database = valid_text(a, slice_cstr(s->database));
    m->user = valid_text(a, slice_cstr(s->user));
    m->reason = arena_strdup(a, reasons[s->reason]);
    m->sqlstate = valid_text(a, slice_cstr(s->sqlstate));
    m->n_phase_us = PHASE_COUNT;
    m->phase_us = ARENA_ARRAY(a, uint64_t, PHASE_COUNT);
    memcpy(m->phase_us, s->recording->phases.us, sizeof s->recording->phases.us);
    m->dropped_spans = s->recording->dropped;
}

trace_record *trace_record_of(struct arena *a, const struct traced_statement *s,
                              const struct trace_origin *origin)
{
    trace_record  *m = ARENA_NEW(a, trace_record);
    struct builder b = {
        .arena = a, .origin = origin, .start_us = s->start_us, .end_us = s->end_us, .record = m};
    trace_span *root;

    linera__trace__statement__init(m);
    describe_statement(a, s, m);
    take_spans(&b, s);
    m->node = origin->node;
    m->started_us = origin->wall_us - (origin->mono_us - b.start_us);
    m->duration_us = b.end_us - b.start_us;
    m->spans = ARENA_ARRAY(a, trace_span *, b.count + 1);
    root = add_span(&b, 0);
    root->parent = s->client_span;
    root->name = arena_strdup(a, s->name);
    root->role = LINERA__TRACE__SPAN__ROLE__SERVER;
    root->duration_us = m->duration_us;
    root->failed = s->sqlstate[0] != '\0';
    add_children(&b, 0, root);
    ASSERT(m->n_spans == b.count + 1);
    m->span_count = m->n_spans;
    return m;
}

bool trace_record_is_whole(const trace_record *r)
{
    return r->trace_id.len == TRACE_ID_SIZE && r->n_phase_us >= REPORTED_PHASES;
}
