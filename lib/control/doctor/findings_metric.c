#include "control/doctor/findings_metric.h"

#include <stdio.h>

#include "base/metrics.h"
#include "cluster/settings.h"
#include "control/doctor/examination.h"
#include "env/fiber_stop.h"
#include "env/request.h"

enum { EXAMINERS = 3, STALE_US = 10 * 60 * 1000 * 1000 };

#define FINDING_METRICS(X)                                                                         \
    X(GAUGE, count, "linera_findings", "Findings of the doctor's last examination on this node.")

struct of_rule {
    FINDING_METRICS(METRIC_FIELD)
};

struct findings_metric {
    struct env     *env;
    struct fiber   *fiber; /* NULL, or it must be joined */
    bool            is_running, is_stopped;
    uint64_t        began_us, noted_us;
    struct of_rule *rules;
    size_t          rule_count;
};

struct findings_metric *findings_metric_new(struct env *env)
{
    struct findings_metric *m = heap_must_alloc(env_heap(env), 1, sizeof *m);

    m->env = env;
    while (doctor_rule(m->rule_count).name != NULL)
        m->rule_count++;
    m->rules = heap_must_alloc(env_heap(env), m->rule_count, sizeof *m->rules);
    return m;
}

void findings_metric_stop(struct findings_metric *m)
{
    m->is_stopped = true;
    fiber_stop(m->fiber);
    m->fiber = NULL;
}

void findings_metric_free(struct findings_metric *m)
{
    heap_free(m->rules);
    heap_free(m);
}

void findings_metric_note(struct findings_metric *m, const struct examination *all)
{
    for (size_t i = 0; i < m->rule_count; i++)
        metric_set(&m->rules[i].count, 0);
    for (size_t i = 0; i < all->finding_count; i++)
        metric_gauge_add(&m->rules[all->findings[i].rule].count, 1);
    m->noted_us = env_mono_us(m->env);
}

static void examine_main(struct env *env, void *arg)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    const struct control_plane *p = arg;
    struct examination          all;
    status                      st = doctor_examine(p, a, NULL, &all);

    if (st_ok(st))
        findings_metric_note(p->findings, &all);
    st_clear(st);
    p->findings->is_running = false;
}

static bool is_examiner(const struct cluster *c)
{
    struct cluster_node n;
    size_t              lower = 0;

    for (uint64_t id = 0;
         lower < EXAMINERS && cluster_next_node(c, id, &n) && n.id < cluster_self(c); id = n.id)
        lower += n.live && n.state < NODE_LOST;
    return lower < EXAMINERS;
}

/* The first scrape only starts the interval, so a single one costs nothing. */
static void refresh(struct control_plane *p)
{
    struct findings_metric *m = p->findings;
    uint64_t                now_us = env_mono_us(m->env),
             interval_us = 1000 * cluster_setting_number(p->cluster, "doctor.interval_ms");
    bool   examines = interval_us != 0 && is_examiner(p->cluster);
    status st;

    if (now_us - m->noted_us > (examines ? STALE_US + interval_us : 2 * interval_us))
        findings_metric_note(m, &(struct examination){0});
    m->began_us = m->began_us != 0 ? m->began_us : now_us;
    if (!examines || m->is_running || m->is_stopped ||
        now_us - m->began_us < interval_us - interval_us / 10)
        return;
    fiber_stop(m->fiber); /* it has ended */
    m->fiber = NULL;
    m->began_us = now_us;
    st = env_spawn_service(m->env, "doctor", examine_main, p, &m->fiber);
    m->is_running = st_ok(st);
    st_clear(st);
}

void findings_metric_show(struct control_plane *p)
{
#define X(...) METRIC_DESC(struct of_rule, __VA_ARGS__)
    static const struct metric_desc desc[] = {FINDING_METRICS(X)};
#undef X

    if (p->cluster != NULL &&
        p->tracer != NULL) /* each clock read changes the course of a simulation */
        refresh(p);
    for (size_t i = 0; i < p->findings->rule_count; i++) {
        char labels[80];

        snprintf(labels, sizeof labels, "rule=\"%s\",severity=\"%s\"", doctor_rule(i).name,
                 doctor_rule(i).severity);
        metrics_add(p->metrics, desc, 1, &p->findings->rules[i], labels);
    }
}

void findings_metric_hide(const struct control_plane *p)
{
    for (size_t i = 0; i < p->findings->rule_count; i++)
        metrics_remove(p->metrics, &p->findings->rules[i]);
}
