#include "env/time_slices.h"

#include <time.h>

#include "env/env_internal.h"

enum {
    LONG_US = 5 * 1000,
    TOO_LONG_US = 20 * 1000,
    /* A shorter slice is logged only for debugging: a busy machine causes many. */
    WARNED_CPU_US = 50 * 1000,
    WARNED_US = 400 * 1000,
    MINUTE_US = 60 * 1000 * 1000,
    WARN_INTERVAL_US = 1000 * 1000,
};

static uint64_t thread_cpu_us(void)
{
    struct timespec t;

    return clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t) == 0
               ? (uint64_t)t.tv_sec * 1000000u + (uint64_t)t.tv_nsec / 1000u
               : 0;
}

void slices_begin(struct env *env, uint64_t now_us)
{
    env->slices.from_us = now_us;
}

static void turn_minute(struct slices *s, uint64_t now_us)
{
    if (now_us - s->minute_us < MINUTE_US)
        return;
    s->longest[1] = now_us - s->minute_us < 2 * MINUTE_US ? s->longest[0] : (struct env_slice){0};
    s->longest[0] = (struct env_slice){0};
    s->minute_us = now_us;
}

static void note_long(struct env *env, const struct env_slice *ran, const struct fiber *f)
{
    struct buf what SCOPED(buf);

    buf_init(&what, env->heap);
    metric_add(&env->metrics.long_slices, 1);
    if (ran->us < TOO_LONG_US)
        return;
    metric_add(&env->metrics.overlong_slices, 1);
    if (ran->cpu_us < WARNED_CPU_US && ran->us < WARNED_US && !log_is_on(env->log, LOG_DEBUG))
        return;
    if (f != NULL && f->describe != NULL)
        f->describe(f->described, &what);
    else if (f != NULL)
        request_describe(&f->request, &what);
    env->slices.limit.interval_us = WARN_INTERVAL_US;
    if (ran->us == env_longest_slice(env).us) /* the longest is never rate-limited */
        env->slices.limit.next_us = 0;
    log_warn_limited(env->log, &env->slices.limit, "a fiber kept the worker for long",
                     kv_str("fiber", ran->fiber), kv_u64("us", ran->us),
                     kv_u64("cpu_us", ran->cpu_us), kv_str("at", buf_cstr(&what)));
}

void slices_note(struct env *env, const char *fiber, const struct fiber *f, uint64_t now_us)
{
    struct slices   *s = &env->slices;
    uint64_t         cpu_us = thread_cpu_us();
    struct env_slice ran = {fiber, now_us - s->from_us, cpu_us - s->cpu_us};

    s->from_us = now_us;
    __atomic_store_n(&s->cpu_us, cpu_us, __ATOMIC_RELAXED); /* the store thread reads it */
    turn_minute(s, now_us);
    if (ran.us > s->longest[0].us)
        s->longest[0] = ran;
    metric_observe(&env->metrics.slice_us, ran.us);
    if (ran.us >= LONG_US)
        note_long(env, &ran, f);
    metric_set(&env->metrics.longest_slice_us, (int64_t)env_longest_slice(env).us);
}

struct env_slice env_longest_slice(const struct env *env)
{
    const struct slices *s = &env->slices;

    return s->longest[s->longest[1].us > s->longest[0].us];
}

#define X(...) METRIC_DESC(struct env_metrics, __VA_ARGS__)
static const struct metric_desc metric_descs[] = {ENV_METRICS(X)};
#undef X

void env_register_metrics(const struct env *env, struct metrics *m, const char *labels)
{
    metrics_add(m, metric_descs, ARRAY_LEN(metric_descs), &env->metrics, labels);
}

const struct env_metrics *env_metrics(const struct env *env)
{
    return &env->metrics;
}
