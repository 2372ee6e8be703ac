#include "sql/statement/statement_history.h"

#include <stdio.h>
#include <string.h>

#include "base/arena.h"
#include "base/status.h"

enum { EVICTION_PAUSE_US = 1000 * 1000 };

/* ---- samples ---- */

void statement_sample_add(struct statement_sample *sum, const struct statement_sample *x)
{
    sum->calls += x->calls;
    sum->errors += x->errors;
    sum->rows += x->rows;
    sum->total_us += x->total_us;
    sum->max_us = MAX(sum->max_us, x->max_us);
}

struct statement_sample statement_past_total(const struct statement_past *p)
{
    struct statement_sample sum = {0};

    for (size_t i = 0; i < p->sample_count; i++)
        statement_sample_add(&sum, &p->samples[i]);
    return sum;
}

static int64_t step_of(int64_t time_us, int64_t step_us)
{
    return time_us - time_us % step_us;
}

static void add_sample(struct sample_list *l, struct heap *heap, const struct statement_sample *x,
                       int64_t step_us, size_t count_max)
{
    int64_t start_us = step_of(x->start_us, step_us);

    if (l->count == 0 || l->items[l->count - 1].start_us != start_us) {
        if (l->count == count_max)
            memmove(l->items, l->items + 1, --l->count * sizeof *l->items);
        HEAP_GROW(heap, l->items, l->count, l->capacity);
        l->items[l->count++] = (struct statement_sample){.start_us = start_us};
    }
    statement_sample_add(&l->items[l->count - 1], x);
}

void statement_history_advance(struct statement_history *h, struct heap *heap, int64_t now_us)
{
    if (h->open.calls > 0) {
        add_sample(&h->fine, heap, &h->open, STATEMENT_FINE_US, STATEMENT_FINE_STEPS);
        add_sample(&h->coarse, heap, &h->open, STATEMENT_COARSE_US, STATEMENT_COARSE_STEPS);
    }
    h->open = (struct statement_sample){.start_us = step_of(now_us, STATEMENT_FINE_US)};
}

/* ---- errors ---- */

static uint64_t recent_errors(const struct kept_error *e, int64_t now_us)
{
    int64_t steps = now_us / STATEMENT_FINE_US - e->shown.last_seen_us / STATEMENT_FINE_US;

    return steps <= 0 ? e->shown.recent : steps == 1 ? e->in_last_step : 0;
}

static struct kept_error *find_error(struct statement_history *h, const char *sqlstate)
{
    struct kept_error *oldest = h->errors;

    for (struct kept_error *e = h->errors; e < h->errors + STATEMENT_ERRORS_MAX; e++) {
        if (strcmp(e->shown.sqlstate, sqlstate) == 0)
            return e;
        if (e->shown.last_seen_us < oldest->shown.last_seen_us)
            oldest = e;
    }
    *oldest = (struct kept_error){0};
    snprintf(oldest->shown.sqlstate, sizeof oldest->shown.sqlstate, "%s", sqlstate);
    return oldest;
}

struct kept_error *statement_history_note_error(struct statement_history *h, const char *sqlstate,
                                                int64_t now_us)
{
    struct kept_error *e = find_error(h, sqlstate);

    e->shown.count++;
    e->shown.recent = recent_errors(e, now_us) + 1;
    if (now_us / STATEMENT_FINE_US != e->shown.last_seen_us / STATEMENT_FINE_US)
        e->in_last_step = 0;
    e->in_last_step++;
    e->shown.last_seen_us = now_us;
    return e;
}

static struct statement_retries recent_retries(const struct statement_history *h, int64_t now_us)
{
    return now_us - h->retries_us < STATEMENT_RETRIES_US ? h->retries
                                                         : (struct statement_retries){0};
}

void statement_history_note_retry(struct statement_history *h, bool was_retried, int64_t now_us)
{
    h->retries = recent_retries(h, now_us);
    h->retries.retried += was_retried;
    h->retries.abandoned += !was_retried;
    h->retries_us = now_us;
}

/* ---- plans ---- */

static void free_strings(struct statement_plan *p)
{
    heap_free_slice(slice_make(p->text, 0));
    heap_free_slice(slice_make(p->advice.create_index, 0));
}

static void start_plan(struct kept_plan *p, const struct plan_run *run)
{
    free_strings(&p->shown);
    *p = (struct kept_plan){.shown = {.identity = run->identity,
                                      .first_seen_us = run->started_us,
                                      .min_us = UINT64_MAX},
                            .catalog_version = run->catalog_version};
}

void statement_history_switch_plan(struct statement_history *h, const struct plan_run *run)
{
    struct kept_plan *previous = h->plans, *p = h->plans + 1, found;

    while (p < h->plans + STATEMENT_PLANS_MAX - 1 && p->shown.identity != run->identity)
        p++;
    if (p->shown.identity != run->identity) {
        bool evicts = p->shown.identity != 0;

        start_plan(p, run);
        /* A statement that cycles through many plans must not print one in each run. */
        p->due_us = evicts ? run->started_us + EVICTION_PAUSE_US : 0;
    } else if (p->catalog_version < previous->catalog_version && !p->shown.is_variant) {
        start_plan(p, run);
        p->shown.has_returned = true;
    }
    p->shown.is_variant = run->may_alternate && previous->shown.identity != 0 &&
                          previous->catalog_version == run->catalog_version;
    previous->shown.is_variant |= p->shown.is_variant;
    found = *p;
    memmove(h->plans + 1, h->plans, (size_t)(p - h->plans) * sizeof *p);
    h->plans[0] = found;
}

void statement_history_describe_plan(struct statement_history *h, struct heap *heap,
                                     uint64_t identity, const char *text,
                                     const struct statement_advice *advice)
{
    for (struct kept_plan *p = h->plans; p < h->plans + STATEMENT_PLANS_MAX; p++) {
        if (p->shown.identity != identity)
            continue;
        free_strings(&p->shown);
        p->shown.text = heap_strdup(heap, text);
        p->shown.advice = *advice;
        if (advice->create_index != NULL)
            p->shown.advice.create_index = heap_strdup(heap, advice->create_index);
    }
}

void statement_history_deinit(struct statement_history *h)
{
    for (size_t i = 0; i < STATEMENT_PLANS_MAX; i++)
        free_strings(&h->plans[i].shown);
    heap_free(h->fine.items);
    heap_free(h->coarse.items);
}

/* ---- copies ---- */

static void copy_samples(const struct statement_history *h, struct arena *a,
                         const struct history_query *q, struct statement_past *out)
{
    const struct sample_list *l = q->step_us == STATEMENT_COARSE_US ? &h->coarse : &h->fine;

    out->samples = ARENA_ARRAY(a, struct statement_sample, q->is_summed ? 1 : l->count + 1);
    for (size_t i = 0; i <= l->count; i++) {
        const struct statement_sample *x = i < l->count ? &l->items[i] : &h->open;

        if (x->calls == 0 || x->start_us < q->since_us)
            continue;
        if (q->is_summed && out->sample_count > 0)
            statement_sample_add(out->samples, x);
        else
            out->samples[out->sample_count++] = *x;
    }
}

static const char *copy_text(struct arena *a, const char *text)
{
    return text != NULL ? arena_strdup(a, text) : NULL;
}

struct statement_past statement_history_copy(const struct statement_history *h, struct arena *a,
                                             const struct history_query *q, int64_t now_us,
                                             bool with_plan_texts)
{
    struct statement_past x = {.retries = recent_retries(h, now_us)};

    copy_samples(h, a, q, &x);
    while (x.error_count < STATEMENT_ERRORS_MAX && h->errors[x.error_count].shown.count > 0)
        x.error_count++;
    x.errors = ARENA_ARRAY(a, struct statement_error, x.error_count);
    for (size_t i = 0; i < x.error_count; i++) {
        x.errors[i] = h->errors[i].shown;
        x.errors[i].recent = recent_errors(&h->errors[i], now_us);
    }
    while (x.plan_count < STATEMENT_PLANS_MAX && h->plans[x.plan_count].shown.identity != 0)
        x.plan_count++;
    x.plans = ARENA_ARRAY(a, struct statement_plan, x.plan_count);
    for (size_t i = 0; i < x.plan_count; i++) {
        x.plans[i] = h->plans[i].shown;
        x.plans[i].text = with_plan_texts ? copy_text(a, x.plans[i].text) : NULL;
        x.plans[i].advice.create_index = copy_text(a, x.plans[i].advice.create_index);
    }
    return x;
}
