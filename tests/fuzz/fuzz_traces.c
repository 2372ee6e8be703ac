/* What other nodes say of traces. The first byte chooses: the payloads of frames with spans, as
 * they are or as lists of numbers, or the answer to RPC_TRACES. A report must leave a recording
 * whose invariants hold, and that can be kept, exported and reported again. fuzz_services has the
 * requests. */
#include "base/assert.h"
#include "env/sim/sim.h"
#include "tests/common/any_message.h"
#include "trace/otlp.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { CALLS_MAX = 8, HEAD_SIZE = 3 + 2 * PHASE_COUNT, SPAN_SIZE = 9 };

struct world {
    struct any_source source;
    bool              is_over;
};

/* Mostly small, so that ids and kinds mean something. */
static uint64_t any_number(struct any_source *s)
{
    uint8_t what = any_u8(s);

    return what < 224 ? what % 16 : what < 252 ? UINT64_C(1) << (what - 204) : any_u64(s);
}

static void put_numbers(struct any_source *s, struct buf *out)
{
    size_t spans = any_u8(s);

    for (size_t i = 0; i < HEAD_SIZE; i++)
        buf_put_varint(out, any_number(s) + (i == 1 ? 32 : 0));
    for (size_t k = 0; k < spans && s->in.size > 0; k++) {
        uint64_t id = 1 + any_u8(s) % 32;

        buf_put_varint(out, any_number(s));
        buf_put_varint(out, id);
        buf_put_varint(out, any_u8(s) % id);
        for (size_t i = 3; i < SPAN_SIZE; i++)
            buf_put_varint(out, any_number(s));
    }
}

static void call(struct env *env, slice report)
{
    struct span_timer t;

    span_begin(env, &t, SPAN_CALL);
    t.span.subject = 2;
    st_clear(env_sleep_us(env, 100));
    span_adopt(env, &t, report);
    span_end(env, &t, false);
}

static void check_recording(const struct recording *r, uint64_t elapsed_us)
{
    uint64_t total_us = 0;

    for (size_t p = 0; p < PHASE_COUNT; p++)
        total_us += r->phases.us[p];
    ASSERT(total_us == r->total_us && total_us <= elapsed_us);
    ASSERT(r->count <= SPANS_MAX);
    for (const struct span *s = r->spans; s < r->spans + r->count; s++)
        ASSERT(s->parent < s->id && s->id <= r->id_last && s->kind < SPAN_KIND_COUNT);
}

static void export(const trace_record *record)
{
    SCOPED(buf) struct buf out = {0};

    otlp_put_trace(&out, record);
}

static void keep(struct env *env, const struct recording *r, uint64_t start_us)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    SCOPED(buf) struct buf      report = {0};
    struct traced_statement     s = {.start_us = start_us,
                                     .end_us = env_mono_us(env),
                                     .name = "SELECT",
                                     .kind = "select",
                                     .database = "d",
                                     .user = "u",
                                     .sqlstate = "",
                                     .recording = r};
    const trace_record         *record =
        trace_record_of(a, &s, &(struct trace_origin){1, 1, s.end_us, env_wall_us(env)});

    ASSERT(trace_record_is_whole(record) && protobuf_c_message_check(&record->base));
    export(record);
    recording_report(r, &(struct span){.start_us = start_us}, &report);
    ASSERT(report.size <= REPORT_SIZE_MAX);
}

static void take_reports(struct env *env, struct any_source *source, bool is_raw)
{
    struct recording *r = recording_new(env);
    uint64_t          start_us = env_mono_us(env);

    r->is_sampled = true;
    env_record(env, r);
    if (is_raw)
        call(env, source->in);
    for (int i = 0; !is_raw && i < CALLS_MAX && source->in.size > 0; i++) {
        SCOPED(buf) struct buf report = {0};

        put_numbers(source, &report);
        call(env, buf_slice(&report));
    }
    check_recording(r, env_mono_us(env) - start_us);
    keep(env, r, start_us);
    env_record(env, NULL);
    recording_free(r);
}

static void take_answer(struct any_source *source)
{
    SCOPED(arena) struct arena  *a = arena_new(NULL, NULL);
    const Linera__Trace__Answer *m =
        (const Linera__Trace__Answer *)any_message(source, a, &linera__trace__answer__descriptor);

    for (size_t i = 0; i < m->n_statements; i++)
        if (trace_record_is_whole(m->statements[i]))
            export(m->statements[i]);
}

static void node_main(struct env *env, void *arg)
{
    struct world *w = arg;
    uint8_t       mode = any_u8(&w->source) % 4;

    if (mode == 3)
        take_answer(&w->source);
    else
        take_reports(env, &w->source, mode == 0);
    w->is_over = true;
}

static bool is_over(void *arg)
{
    return ((struct world *)arg)->is_over;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct world w = {.source = {.in = slice_make(data, size)}};
    struct sim  *sim = sim_new(1, NULL);

    st_clear(otlp_check_response(w.source.in)); /* also as the response of a collector */
    (void)sim_add_node(sim, "node", node_main, &w);
    (void)sim_run_until(sim, is_over, &w, 1000 * 1000);
    ASSERT(w.is_over);
    sim_free(sim);
    return 0;
}
