#include "sql/session/monitor/activity_history.h"

#include <stdio.h>
#include <string.h>

#include "base/sort.h"

/* ---- one worker ---- */

static Sessions__Sample *encode_sample(struct arena *a, const struct statement_sample *x)
{
    Sessions__Sample *m = ARENA_NEW(a, Sessions__Sample);

    sessions__sample__init(m);
    m->start_us = x->start_us;
    m->calls = x->calls;
    m->errors = x->errors;
    m->rows = x->rows;
    m->total_us = x->total_us;
    m->max_us = x->max_us;
    return m;
}

static Sessions__Error *encode_error(struct arena *a, const struct statement_error *x)
{
    Sessions__Error *m = ARENA_NEW(a, Sessions__Error);

    sessions__error__init(m);
    m->sqlstate = arena_strdup(a, x->sqlstate);
    m->count = x->count;
    m->recent = x->recent;
    m->last_seen_us = x->last_seen_us;
    return m;
}

static Sessions__Plan *encode_plan(struct arena *a, const struct statement_plan *x)
{
    Sessions__Plan *m = ARENA_NEW(a, Sessions__Plan);

    sessions__plan__init(m);
    m->identity = x->identity;
    m->first_seen_us = x->first_seen_us;
    m->last_seen_us = x->last_seen_us;
    m->has_returned = x->has_returned;
    m->is_variant = x->is_variant;
    m->runs = x->runs;
    m->total_us = x->total_us;
    m->min_us = x->min_us;
    m->table_oid = x->advice.table_oid;
    m->next_key_id = x->advice.next_key_id;
    m->table_rows = x->advice.table_rows;
    if (x->text != NULL)
        m->text = arena_strdup(a, x->text);
    if (x->advice.create_index != NULL)
        m->create_index = arena_strdup(a, x->advice.create_index);
    return m;
}

Sessions__History *activity_history_encode(struct arena *a, const struct statement_past *p)
{
    Sessions__History *m = ARENA_NEW(a, Sessions__History);

    sessions__history__init(m);
    m->samples = ARENA_ARRAY(a, Sessions__Sample *, p->sample_count);
    m->errors = ARENA_ARRAY(a, Sessions__Error *, p->error_count);
    m->plans = ARENA_ARRAY(a, Sessions__Plan *, p->plan_count);
    for (; m->n_samples < p->sample_count; m->n_samples++)
        m->samples[m->n_samples] = encode_sample(a, &p->samples[m->n_samples]);
    for (; m->n_errors < p->error_count; m->n_errors++)
        m->errors[m->n_errors] = encode_error(a, &p->errors[m->n_errors]);
    for (; m->n_plans < p->plan_count; m->n_plans++)
        m->plans[m->n_plans] = encode_plan(a, &p->plans[m->n_plans]);
    m->retried = p->retries.retried;
    m->abandoned = p->retries.abandoned;
    return m;
}

/* ---- all workers ---- */

static void add_sample(struct statement_past *sum, const Sessions__Sample *m)
{
    sum->samples[sum->sample_count++] = (struct statement_sample){.start_us = m->start_us,
                                                                  .calls = m->calls,
                                                                  .errors = m->errors,
                                                                  .rows = m->rows,
                                                                  .total_us = m->total_us,
                                                                  .max_us = m->max_us};
}

static void add_error(struct statement_past *sum, const Sessions__Error *m)
{
    struct statement_error *x = sum->errors;

    while (x < sum->errors + sum->error_count && strcmp(x->sqlstate, m->sqlstate) != 0)
        x++;
    sum->error_count += x == sum->errors + sum->error_count;
    snprintf(x->sqlstate, sizeof x->sqlstate, "%s", m->sqlstate);
    x->count += m->count;
    x->recent += m->recent;
    x->last_seen_us = MAX(x->last_seen_us, m->last_seen_us);
}

static struct statement_plan *find_plan(struct statement_past *sum, const Sessions__Plan *m)
{
    for (size_t i = 0; i < sum->plan_count; i++)
        if (sum->plans[i].identity == m->identity)
            return &sum->plans[i];
    sum->plans[sum->plan_count] = (struct statement_plan){
        .identity = m->identity, .first_seen_us = m->first_seen_us, .min_us = UINT64_MAX};
    return &sum->plans[sum->plan_count++];
}

/* Not every worker has seen the plan that ran in between, so the latest return counts. */
static void note_first_seen(struct statement_plan *x, const Sessions__Plan *m)
{
    if (m->has_returned ? !x->has_returned || m->first_seen_us > x->first_seen_us
                        : !x->has_returned && m->first_seen_us < x->first_seen_us)
        x->first_seen_us = m->first_seen_us;
    x->has_returned |= m->has_returned;
}

static void add_plan(struct statement_plan *x, const Sessions__Plan *m)
{
    bool is_newer = m->last_seen_us >= x->last_seen_us;

    if (x->has_returned && m->last_seen_us < x->first_seen_us)
        return;
    if (m->text[0] != '\0' && (is_newer || x->text == NULL))
        x->text = m->text;
    if (m->create_index[0] != '\0' && (is_newer || x->advice.create_index == NULL))
        x->advice =
            (struct statement_advice){m->create_index, m->table_oid, m->next_key_id, m->table_rows};
    x->last_seen_us = MAX(x->last_seen_us, m->last_seen_us);
    x->is_variant |= m->is_variant;
    x->runs += m->runs;
    x->total_us += m->total_us;
    x->min_us = MIN(x->min_us, m->min_us);
}

static int compare_errors(const void *a, const void *b, void *ctx)
{
    const struct statement_error *x = a, *y = b;

    (void)ctx;
    return (x->count < y->count) - (x->count > y->count);
}

static int compare_plans(const void *a, const void *b, void *ctx)
{
    const struct statement_plan *x = a, *y = b;

    (void)ctx;
    return (x->last_seen_us < y->last_seen_us) - (x->last_seen_us > y->last_seen_us);
}

static struct statement_past make_room(struct arena *a, const Sessions__History *const *parts,
                                       size_t count)
{
    size_t samples = 0, errors = 0, plans = 0;

    for (size_t k = 0; k < count; k++) {
        samples += parts[k]->n_samples;
        errors += parts[k]->n_errors;
        plans += parts[k]->n_plans;
    }
    return (struct statement_past){.samples = ARENA_ARRAY(a, struct statement_sample, samples),
                                   .errors = ARENA_ARRAY(a, struct statement_error, errors),
                                   .plans = ARENA_ARRAY(a, struct statement_plan, plans)};
}

struct statement_past activity_history_sum(struct arena *a, const Sessions__History *const *parts,
                                           size_t count)
{
    struct statement_past sum = make_room(a, parts, count);

    for (size_t k = 0; k < count; k++) {
        const Sessions__History *m = parts[k];

        for (size_t i = 0; i < m->n_samples; i++)
            add_sample(&sum, m->samples[i]);
        for (size_t i = 0; i < m->n_errors; i++)
            add_error(&sum, m->errors[i]);
        for (size_t i = 0; i < m->n_plans; i++)
            note_first_seen(find_plan(&sum, m->plans[i]), m->plans[i]);
        sum.retries.retried += m->retried;
        sum.retries.abandoned += m->abandoned;
    }
    for (size_t k = 0; k < count; k++)
        for (size_t i = 0; i < parts[k]->n_plans; i++)
            add_plan(find_plan(&sum, parts[k]->plans[i]), parts[k]->plans[i]);
    sort_stable(arena_heap(a), sum.errors, sum.error_count, sizeof *sum.errors, compare_errors,
                NULL);
    sort_stable(arena_heap(a), sum.plans, sum.plan_count, sizeof *sum.plans, compare_plans, NULL);
    sum.plan_count = MIN(sum.plan_count, (size_t)STATEMENT_PLANS_MAX);
    return sum;
}
