#include "env/spans.h"

#include "env/env_internal.h"

enum {
    LONG_US = 1000,
    VERY_LONG_US = 100 * 1000,
    FREQUENT_LEAST_US = 200, /* see is_worth_listing() */
    KEPT_CAPACITY = 16,
};

/* Far above anything that a healthy node reports, and small enough that sums cannot overflow. */
#define REPORTED_MAX (UINT64_C(1) << SPAN_SUBJECT_BITS)

static const struct {
    const char *name;
    enum phase  phase;
} kinds[] = {
#define X(kind, phase, name) {name, PHASE_##phase},
    SPAN_KINDS(X)
#undef X
};

const char *phase_name(enum phase phase)
{
    static const char *const names[PHASE_COUNT + 1] = {
#define X(phase, name) name,
        PHASES(X)
#undef X
    };

    return names[phase];
}

const char *span_kind_name(enum span_kind kind)
{
    return kinds[kind].name;
}

enum phase span_kind_phase(enum span_kind kind)
{
    return kinds[kind].phase;
}

/* ---- recordings ---- */

struct recording *recording_new(struct env *env)
{
    struct recording *r = heap_must_alloc(env->heap, 1, sizeof *r);

    r->heap = env->heap;
    r->references = 1;
    r->shown_wait = &r->wait;
    return r;
}

static void unref(struct recording *r)
{
    if (r == NULL || --r->references > 0)
        return;
    heap_free(r->spans);
    heap_free(r);
}

void recording_free(struct recording *r)
{
    if (r != NULL)
        recording_restart(r);
    unref(r);
}

void recording_restart(struct recording *r)
{
    r->serial++;
    r->is_sampled = false;
    if (r->id_last == 0)
        return;
    atomic_store_explicit(&r->wait, 0, memory_order_relaxed);
    r->phases = (struct phase_times){0};
    r->total_us = r->dropped = r->id_last = r->waits_since_us = r->count = 0;
    if (r->capacity > KEPT_CAPACITY) {
        heap_free(r->spans);
        r->spans = NULL;
        r->capacity = 0;
    }
}

void fiber_record(struct fiber *f, struct recording *r)
{
    if (f->spans.recording != r) {
        unref(f->spans.recording);
        f->spans.recording = r;
        if (r != NULL)
            r->references++;
    }
    f->spans.serial = r != NULL ? r->serial : 0;
    f->spans.parent = f->spans.wait = 0;
    f->spans.is_inherited = false;
}

void env_record(struct env *env, struct recording *r)
{
    if (env->running != NULL)
        fiber_record(env->running, r);
}

struct recording *env_recording(const struct env *env)
{
    const struct fiber *f = env->running;

    if (f == NULL || f->spans.recording == NULL || f->spans.recording->serial != f->spans.serial)
        return NULL;
    return f->spans.recording;
}

void fiber_inherit_recording(struct fiber *f)
{
    struct recording *r = env_recording(f->env);

    if (r == NULL)
        return;
    fiber_record(f, r);
    f->spans.parent = f->env->running->spans.parent;
    f->spans.wait = f->env->running->spans.wait;
    f->spans.is_inherited = true;
}

struct phase_times env_phases(const struct env *env)
{
    const struct recording *r = env_recording(env);

    return r != NULL ? r->phases : (struct phase_times){0};
}

uint64_t env_longest_lock_wait_us(struct env *env)
{
    uint64_t earliest_us = UINT64_MAX;

    LIST_FOR_EACH (it, &env->fibers) {
        const struct recording *r = CONTAINER_OF(it, struct fiber, all_link)->spans.recording;

        if (r != NULL && r->waits_since_us != 0)
            earliest_us = MIN(earliest_us, r->waits_since_us);
    }
    return earliest_us != UINT64_MAX ? env_mono_us(env) - earliest_us : 0;
}

/* ---- the current wait: the kind plus one above the subject, or 0 ---- */

static uint64_t pack_wait(enum span_kind kind, uint64_t subject)
{
    return ((uint64_t)kind + 1) << SPAN_SUBJECT_BITS | subject % REPORTED_MAX;
}

static struct culprit unpack_wait(uint64_t wait)
{
    return (struct culprit){wait != 0 ? (enum span_kind)(wait / REPORTED_MAX - 1) : SPAN_KIND_COUNT,
                            .subject = wait % REPORTED_MAX};
}

static void show_wait(struct recording *r, struct fiber *f, uint64_t wait)
{
    f->spans.wait = wait;
    atomic_store_explicit(r->shown_wait, wait, memory_order_relaxed);
}

struct culprit recording_wait(const struct recording *r)
{
    return unpack_wait(atomic_load_explicit(&r->wait, memory_order_relaxed));
}

bool span_is_within(const struct env *env, enum phase phase)
{
    return env_recording(env) != NULL && env->running->spans.wait != 0 &&
           kinds[unpack_wait(env->running->spans.wait).kind].phase == phase;
}

/* A weighted majority vote (Boyer and Moore, 1981). */
struct culprit recording_culprit(const struct recording *r, enum phase phase)
{
    struct culprit best = {.kind = SPAN_KIND_COUNT};
    uint64_t       lead_us = 0;

    for (const struct span *s = r->spans; s < r->spans + r->count; s++) {
        if (kinds[s->kind].phase != phase)
            continue;
        if (s->kind == best.kind && s->subject == best.subject && s->node == best.node) {
            lead_us += s->duration_us;
        } else if (s->duration_us >= lead_us) {
            best = (struct culprit){s->kind, s->subject, s->node};
            lead_us = s->duration_us - lead_us;
        } else {
            lead_us -= s->duration_us;
        }
    }
    return best;
}

/* ---- spans ---- */

/* Capacity is reserved for longer spans, so thousands of short calls cannot hide one long wait. */
static void list_span(struct recording *r, const struct span *s)
{
    size_t limit = s->duration_us >= VERY_LONG_US ? SPANS_MAX
                   : s->duration_us >= LONG_US    ? SPANS_MAX / 4 * 3
                                                  : SPANS_MAX / 2;

    if (r->count >= limit) {
        r->dropped++;
        return;
    }
    HEAP_GROW(r->heap, r->spans, r->count, r->capacity);
    r->spans[r->count++] = *s;
}

void span_begin_for(struct env *env, struct span_timer *t, enum span_kind kind, uint64_t subject)
{
    struct recording *r = env != NULL ? env_recording(env) : NULL;
    struct fiber     *f;

    t->span.id = 0;
    if (r == NULL)
        return;
    f = env->running;
    t->span = (struct span){.id = ++r->id_last,
                            .parent = f->spans.parent,
                            .start_us = env_mono_us(env),
                            .subject = subject,
                            .kind = kind};
    t->serial = r->serial;
    t->outer_wait = f->spans.wait;
    t->total_before_us = r->total_us;
    /* A call within a lock wait is the request for that lock. */
    if (kinds[kind].phase != PHASE_NONE &&
        (kind != SPAN_CALL || unpack_wait(t->outer_wait).kind != SPAN_LOCK))
        show_wait(r, f, pack_wait(kind, subject));
    memcpy(t->before_us, r->phases.us, sizeof t->before_us);
    f->spans.parent = t->span.id;
    if (kind == SPAN_LOCK)
        r->waits_since_us = t->span.start_us;
}

/* NULL: the span is not recorded, or its request has ended. */
static struct recording *recording_of(const struct env *env, const struct span_timer *t)
{
    struct recording *r = t->span.id != 0 ? env_recording(env) : NULL;

    return r != NULL && r->serial == t->serial ? r : NULL;
}

static void count_time(struct recording *r, enum phase phase, uint64_t us)
{
    r->phases.us[phase] += us;
    r->total_us += us;
}

/* The part of `us` that no phase has counted since the span began. */
static uint64_t uncounted_us(const struct recording *r, const struct span_timer *t, uint64_t us)
{
    return us - MIN(us, r->total_us - t->total_before_us);
}

/* A statement may have one for each block or row. A short read has hit the page cache. The first
 * short trigger or foreign key is listed, so that its phase has a culprit. */
static bool is_worth_listing(const struct recording *r, const struct span *s)
{
    enum phase phase = kinds[s->kind].phase;

    if (s->duration_us >= FREQUENT_LEAST_US)
        return true;
    if (phase == PHASE_TRIGGER || phase == PHASE_FOREIGN_KEY)
        return r->phases.count[phase] == 1;
    return s->kind != SPAN_DISK && phase != PHASE_CLIENT;
}

void span_end(struct env *env, struct span_timer *t, bool failed)
{
    struct recording *r = recording_of(env, t);
    struct span      *s = &t->span;

    if (r == NULL)
        return;
    if (s->kind == SPAN_LOCK)
        r->waits_since_us = 0;
    env->running->spans.parent = s->parent;
    show_wait(r, env->running, t->outer_wait);
    s->duration_us = env_mono_us(env) - s->start_us;
    s->failed = failed;
    if (kinds[s->kind].phase != PHASE_NONE) {
        count_time(r, kinds[s->kind].phase, uncounted_us(r, t, s->duration_us));
        r->phases.count[kinds[s->kind].phase]++;
    }
    if (is_worth_listing(r, s))
        list_span(r, s);
}

status env_pause_us(struct env *env, enum span_kind kind, uint64_t us)
{
    struct span_timer t;

    span_begin(env, &t, kind);
    return span_end_with(env, &t, env_sleep_us(env, us));
}

status env_wait_as(struct env *env, enum span_kind kind, struct env_cond *c, uint64_t deadline_us)
{
    struct span_timer t;

    span_begin(env, &t, kind);
    return span_end_with(env, &t, env_wait(env, c, deadline_us));
}

status env_mutex_lock_as(struct env *env, enum span_kind kind, struct env_mutex *m)
{
    struct span_timer t;

    span_begin(m->owner != NULL ? env : NULL, &t, kind);
    return span_end_with(env, &t, env_mutex_lock(env, m, 0));
}

uint64_t lock_call_begin(struct env *env, uint64_t subject)
{
    struct recording *r = env_recording(env);

    if (r == NULL)
        return 0;
    env->running->spans.outer_wait = env->running->spans.wait;
    show_wait(r, env->running, pack_wait(SPAN_LOCK, subject));
    return r->phases.us[PHASE_REMOTE];
}

void lock_call_end(struct env *env, uint64_t mark, bool still_waits)
{
    struct recording *r = env_recording(env);
    struct span      *last = r != NULL && r->count > 0 ? &r->spans[r->count - 1] : NULL;
    uint64_t          us, subject;

    if (r == NULL)
        return;
    subject = unpack_wait(env->running->spans.wait).subject;
    show_wait(r, env->running, env->running->spans.outer_wait);
    if (!still_waits) {
        r->waits_since_us = 0;
        return;
    }
    us = r->phases.us[PHASE_REMOTE] - MIN(r->phases.us[PHASE_REMOTE], mark);
    r->phases.us[PHASE_REMOTE] -= us;
    r->phases.us[PHASE_LOCK] += us;
    r->phases.count[PHASE_LOCK] = MAX(r->phases.count[PHASE_LOCK], (uint64_t)1);
    if (r->waits_since_us == 0)
        r->waits_since_us = env_mono_us(env) - us;
    if (last != NULL && last->kind == SPAN_CALL && last->failed) {
        last->kind = SPAN_LOCK;
        last->node = last->subject;
        last->subject = subject;
        last->failed = false;
    }
}

/* ---- between workers, which have the same clock ---- */

struct recording *recording_copy(const struct recording *r)
{
    struct recording *copy;

    if (r->id_last == 0)
        return NULL;
    copy = heap_must_alloc(r->heap, 1, sizeof *copy + r->count * sizeof *r->spans);
    *copy = *r;
    copy->spans = (struct span *)(copy + 1);
    for (size_t i = 0; i < r->count; i++)
        copy->spans[i] = r->spans[i];
    return copy;
}

void recording_merge(struct env *env, struct recording *copy)
{
    struct recording *r = env_recording(env);

    for (size_t p = 0; r != NULL && p < PHASE_COUNT; p++) {
        count_time(r, (enum phase)p, copy->phases.us[p]);
        r->phases.count[p] += copy->phases.count[p];
    }
    for (struct span *s = copy->spans; r != NULL && s < copy->spans + copy->count; s++) {
        s->id += r->id_last;
        s->parent = s->parent != 0 ? s->parent + r->id_last : env->running->spans.parent;
        list_span(r, s);
    }
    if (r != NULL) {
        r->id_last += copy->id_last;
        r->dropped += copy->dropped;
    }
    heap_free(copy);
}

/* ---- reports ---- */

/* A report is a header followed by spans. All numbers are varints. */
enum {
    HEAD_DURATION,
    HEAD_IDS,
    HEAD_DROPPED,
    HEAD_PHASES,
    HEAD_SIZE = HEAD_PHASES + 2 * REPORTED_PHASES
};
enum {
    AT_KIND,
    AT_ID,
    AT_PARENT,
    AT_NODE,
    AT_OFFSET,
    AT_DURATION,
    AT_SUBJECT,
    AT_METHOD,
    AT_FAILED,
    SPAN_SIZE
};

static void put_numbers(struct buf *out, const uint64_t *numbers, size_t count)
{
    for (size_t i = 0; i < count; i++)
        buf_put_varint(out, numbers[i]);
}

static bool take_numbers(slice *from, uint64_t *out, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (!take_varint(from, &out[i]) || out[i] > REPORTED_MAX)
            return false;
    return true;
}

static void put_span(struct buf *out, const struct span *s, uint64_t from_us)
{
    uint64_t n[SPAN_SIZE] = {[AT_KIND] = s->kind,
                             [AT_ID] = s->id,
                             [AT_PARENT] = s->parent,
                             [AT_NODE] = s->node,
                             [AT_OFFSET] = s->start_us - MIN(s->start_us, from_us),
                             [AT_DURATION] = s->duration_us,
                             [AT_SUBJECT] = s->subject,
                             [AT_METHOD] = s->method,
                             [AT_FAILED] = s->failed};

    put_numbers(out, n, SPAN_SIZE);
}

bool recording_has_report(const struct recording *r, const struct span *serve)
{
    return r->is_sampled || r->id_last > serve->id || serve->duration_us >= LONG_US;
}

void recording_report(const struct recording *r, const struct span *serve, struct buf *out)
{
    uint64_t head[HEAD_SIZE] = {
        [HEAD_DURATION] = serve->duration_us, [HEAD_IDS] = r->id_last, [HEAD_DROPPED] = r->dropped};

    for (size_t p = 0; p < REPORTED_PHASES; p++) {
        head[HEAD_PHASES + 2 * p] = r->phases.us[p];
        head[HEAD_PHASES + 2 * p + 1] = r->phases.count[p];
    }
    put_numbers(out, head, HEAD_SIZE);
    for (size_t i = 0; i < r->count; i++)
        if (r->is_sampled || r->spans[i].duration_us >= LONG_US)
            put_span(out, &r->spans[i], serve->start_us);
}

static bool are_spans(slice spans, uint64_t id_last)
{
    uint64_t n[SPAN_SIZE];

    while (spans.size > 0)
        if (!take_numbers(&spans, n, SPAN_SIZE) || n[AT_ID] > id_last || n[AT_PARENT] >= n[AT_ID])
            return false;
    return true;
}

/* Concurrent calls count once: for each phase, only the longest counts. */
static void adopt_phases(struct recording *r, const struct span_timer *t, const uint64_t *head,
                         uint64_t call_us)
{
    for (size_t p = 0; p < REPORTED_PHASES; p++) {
        uint64_t wanted_us = t->before_us[p] + head[HEAD_PHASES + 2 * p];
        uint64_t lacking_us = wanted_us - MIN(wanted_us, r->phases.us[p]);

        count_time(r, (enum phase)p, MIN(lacking_us, uncounted_us(r, t, call_us)));
        r->phases.count[p] += head[HEAD_PHASES + 2 * p + 1];
    }
}

/* The two nodes' clocks are unrelated, so the other node's spans are centred within the call. */
void span_adopt(struct env *env, const struct span_timer *t, slice report)
{
    struct recording *r = recording_of(env, t);
    uint64_t          head[HEAD_SIZE], n[SPAN_SIZE], call_us, from_us;

    if (r == NULL || !take_numbers(&report, head, HEAD_SIZE) || !are_spans(report, head[HEAD_IDS]))
        return;
    call_us = env_mono_us(env) - t->span.start_us;
    from_us = t->span.start_us + (call_us - MIN(call_us, head[HEAD_DURATION])) / 2;
    adopt_phases(r, t, head, call_us);
    while (take_numbers(&report, n, SPAN_SIZE)) {
        if (n[AT_KIND] >= SPAN_KIND_COUNT) /* from a later release */
            continue;
        list_span(
            r, &(struct span){.id = r->id_last + n[AT_ID],
                              .parent = n[AT_PARENT] != 0 ? r->id_last + n[AT_PARENT] : t->span.id,
                              .node = n[AT_NODE] != 0 ? n[AT_NODE] : t->span.subject,
                              .start_us = from_us + n[AT_OFFSET],
                              .duration_us = n[AT_DURATION],
                              .subject = n[AT_SUBJECT],
                              .method = (uint16_t)n[AT_METHOD],
                              .failed = n[AT_FAILED] != 0,
                              .kind = (enum span_kind)n[AT_KIND]});
    }
    r->id_last += head[HEAD_IDS];
    r->dropped += head[HEAD_DROPPED];
}
