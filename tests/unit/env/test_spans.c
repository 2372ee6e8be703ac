/* Spans and phases (env/spans.h), on simulated time. */
#include "env/request.h"
#include "env/spans.h"
#include "tests/unit/env/sim_fixture.h"

enum { MS = 1000, SLACK_US = 2 * MS };

#define assert_about(us, ms) assert_in_range(us, (ms)*MS, (ms)*MS + SLACK_US)

static void run(env_fn *fn)
{
    struct sim *s = sim_new(1, NULL);

    sim_do(s, sim_add_node(s, "a", sim_idle_main, NULL), fn, NULL);
    sim_free(s);
}

static struct recording *begin_request(struct env *env)
{
    struct recording *r = recording_new(env);

    env_begin_request(env, 0, REQUEST_NORMAL);
    env_record(env, r);
    return r;
}

static void wait_in(struct env *env, enum span_kind kind, uint64_t us)
{
    struct span_timer timer;

    span_begin(env, &timer, kind);
    assert_st_ok(span_end_with(env, &timer, us > 0 ? env_sleep_us(env, us) : STATUS_OK));
}

static void wait_for_lock(struct env *env, void *arg)
{
    (void)arg;
    wait_in(env, SPAN_LOCK, 100 * MS);
}

static void nest(struct env *env, void *arg)
{
    struct recording *r = begin_request(env);
    struct span_timer plan;

    span_begin(env, &plan, SPAN_PLAN);
    assert_st_ok(env_sleep_us(env, 30 * MS));
    wait_for_lock(env, arg);
    span_end(env, &plan, true);
    assert_about(r->phases.us[PHASE_PLAN], 30);
    assert_about(r->phases.us[PHASE_LOCK], 100);
    assert_int_equal(r->count, 2);
    assert_int_equal(r->spans[0].parent, r->spans[1].id);
    assert_int_equal(r->total_us, r->spans[1].duration_us);
    assert_true(r->spans[1].failed);
    recording_free(r);
}

static void nested_spans(void **state)
{
    (void)state;
    run(nest);
}

static void poll_once(struct env *env, UNUSED void *arg)
{
    assert_st_ok(env_sleep_us(env, 20 * MS));
}

static void branch(struct env *env, void *arg)
{
    struct recording *r = begin_request(env);
    struct fiber     *heirs[2], *service;
    struct env_cond   never;

    for (size_t i = 0; i < ARRAY_LEN(heirs); i++)
        assert_st_ok(env_spawn(env, "heir", wait_for_lock, arg, &heirs[i]));
    assert_st_ok(env_spawn_service(env, "service", wait_for_lock, arg, &service));
    env_cond_init(&never);
    st_clear(env_wait(env, &never, env_deadline(env, 50 * MS))); /* a sleep would be a span */
    env_cond_deinit(&never);
    assert_in_range(env_longest_lock_wait_us(env), 50 * MS - SLACK_US, 50 * MS + SLACK_US);
    fiber_join(heirs[0]);
    fiber_join(heirs[1]);
    fiber_join(service);
    assert_about(env_phases(env).us[PHASE_LOCK], 100);
    assert_int_equal(env_phases(env).count[PHASE_LOCK], 2);
    assert_int_equal(env_longest_lock_wait_us(env), 0);

    assert_st_ok(env_spawn(env, "heir", poll_once, arg, &heirs[0]));
    fiber_join(heirs[0]);
    assert_int_equal(env_phases(env).count[PHASE_SLEEP], 0);
    poll_once(env, arg);
    assert_about(env_phases(env).us[PHASE_SLEEP], 20);
    recording_free(r);
}

static void parallel_spans(void **state)
{
    (void)state;
    run(branch);
}

static void outlive(struct env *env, void *arg)
{
    struct recording *r = begin_request(env);
    struct fiber     *late;

    assert_st_ok(env_spawn(env, "late", wait_for_lock, arg, &late));
    assert_st_ok(env_sleep_us(env, MS));
    recording_restart(r);
    env_record(env, r);
    fiber_join(late);
    assert_int_equal(r->count, 0);
    assert_int_equal(r->total_us, 0);

    assert_st_ok(env_spawn(env, "later", wait_for_lock, arg, &late));
    assert_st_ok(env_sleep_us(env, MS));
    env_record(env, NULL);
    recording_free(r);
    fiber_join(late);
}

static void late_fibers(void **state)
{
    (void)state;
    run(outlive);
}

static void flood(struct env *env, void *arg)
{
    struct recording *r = begin_request(env);

    for (int i = 0; i < 1000; i++)
        wait_in(env, SPAN_CALL, i < 500 ? 0 : 2 * MS);
    wait_for_lock(env, arg);
    assert_true(r->count <= SPANS_MAX);
    assert_int_equal(r->count + r->dropped, 1001);
    assert_int_equal(r->spans[r->count - 1].kind, SPAN_LOCK);
    assert_int_equal(r->phases.count[PHASE_REMOTE], 1000);
    recording_free(r);
}

static void many_spans(void **state)
{
    (void)state;
    run(flood);
}

static void serve(struct env *env, void *report)
{
    struct recording *r = begin_request(env);
    struct span_timer timer;

    span_begin(env, &timer, SPAN_SERVE);
    wait_in(env, SPAN_LATCH, 0);
    wait_for_lock(env, NULL);
    span_end(env, &timer, false);
    assert_true(recording_has_report(r, &timer.span));
    recording_report(r, &timer.span, report);
    recording_free(r);
}

static void call(struct env *env, void *arg)
{
    struct recording      *r = begin_request(env);
    SCOPED(buf) struct buf report = {0};
    struct span_timer      timer;
    struct fiber          *server;

    (void)arg;
    span_begin(env, &timer, SPAN_CALL);
    timer.span.subject = 7;
    assert_st_ok(env_spawn_service(env, "server", serve, &report, &server));
    fiber_join(server);
    assert_st_ok(env_sleep_us(env, 20 * MS));
    span_adopt(env, &timer, slice_make(report.data, report.size - 1));
    assert_int_equal(r->count + r->total_us, 0);
    span_adopt(env, &timer, buf_slice(&report));
    span_end(env, &timer, false);

    assert_about(r->phases.us[PHASE_LOCK], 100);
    assert_about(r->phases.us[PHASE_REMOTE], 20);
    assert_int_equal(r->phases.count[PHASE_LOCK], 2);
    assert_int_equal(r->count, 3); /* without the short wait */
    assert_int_equal(r->spans[0].node, 7);
    assert_int_equal(r->spans[0].parent, r->spans[1].id);
    assert_int_equal(r->spans[1].parent, r->spans[2].id);
    assert_about(r->spans[1].start_us - r->spans[2].start_us, 10);
    recording_free(r);
}

static void reports(void **state)
{
    (void)state;
    run(call);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("elapsed time counts for the phase of the innermost span", nested_spans),
        T("spans of fibers that run side by side count once", parallel_spans),
        T("a fiber that outlives its request adds nothing to the next one", late_fibers),
        T("a thousand short spans do not displace a long one", many_spans),
        T("a caller takes in the phases and long spans of a whole report, and of no other",
          reports),
    };

    return cmocka_run_group_tests_name("spans", tests, NULL, NULL);
}
