#include "cluster/health.h"

#include "base/log.h"
#include "base/sort.h"
#include "cluster/membership.h"
#include "env/file.h"
#include "env/process.h"
#include "rpc/distance.h"

enum {
    SECOND_US = 1000 * 1000,
    SAMPLE_US = 2 * SECOND_US,
    SAMPLES = 15,
    SAMPLES_MIN = 5,
    BAD_FACTOR = 4,
    WORSE_FOR_US = 20 * SECOND_US,
    BETTER_FOR_US = 30 * SECOND_US,
    HOLD_US = 60 * SECOND_US,
    HOLD_MAX_US = 32 * HOLD_US,
};

struct sample {
    uint32_t             indicators[INDICATOR_COUNT];
    uint64_t             taken_us, process_us;
    struct machine_times machine;
};

struct health {
    struct env          *env;
    struct sample        samples[SAMPLES];
    size_t               count;           /* of all so far */
    uint64_t             late_us, timers; /* since the last sample */
    uint64_t             due_us;
    struct node_health   shown;
    struct outlier_state state;
};

/* ---- comparing ---- */

static int compare_values(const void *a, const void *b, UNUSED void *ctx)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

    return (x > y) - (x < y);
}

/* Of an even number, the higher one. So fewer than half of the nodes can be outliers. */
static uint32_t median(uint32_t *values, size_t count)
{
    sort_stable(NULL, values, count, sizeof *values, compare_values, NULL);
    return values[count / 2];
}

bool indicator_is_bad(enum indicator i, uint64_t value, uint64_t usual)
{
    static const uint32_t least[] = {
#define X(name, least) least,
        INDICATORS(X)
#undef X
    };

    return value >= least[i] && value >= BAD_FACTOR * usual;
}

/* False: no other node has measured it. */
static bool find_usual(const struct cluster *c, uint64_t node_id, enum indicator i, uint32_t *out)
{
    uint32_t *values = heap_must_alloc(heap_current(), cluster_node_count(c) + 1, sizeof *values);
    size_t    count = 0;
    struct cluster_node n;

    for (uint64_t id = 0; cluster_next_node(c, id, &n); id = n.id)
        if (n.id != node_id && n.live && n.load.health.is_known &&
            (i != INDICATOR_ROUND_TRIP || n.load.health.indicators[i] != 0))
            values[count++] = n.load.health.indicators[i];
    *out = count > 0 ? median(values, count) : 0;
    heap_free(values);
    return count > 0;
}

enum indicator health_compare(const struct cluster *c, uint64_t node_id,
                              const struct node_health *h, uint32_t *usual)
{
    for (enum indicator i = 0; h->is_known && i < INDICATOR_COUNT; i++)
        if (indicator_is_bad(i, h->indicators[i], 0) && find_usual(c, node_id, i, usual) &&
            indicator_is_bad(i, h->indicators[i], *usual))
            return i;
    return INDICATOR_COUNT;
}

void outlier_update(struct outlier_state *s, bool is_worse, uint64_t now_us)
{
    if (is_worse == s->is_outlier) {
        s->differs_us = 0;
        return;
    }
    if (s->differs_us == 0)
        s->differs_us = now_us;
    if (now_us - s->differs_us < (is_worse ? WORSE_FOR_US : BETTER_FOR_US) ||
        (!is_worse && now_us - s->changed_us < s->hold_us))
        return;
    if (is_worse)
        s->hold_us = s->hold_us != 0 && now_us - s->changed_us < HOLD_MAX_US
                         ? MIN(2 * s->hold_us, (uint64_t)HOLD_MAX_US)
                         : HOLD_US;
    s->is_outlier = is_worse;
    s->changed_us = now_us;
    s->differs_us = 0;
}

/* ---- measuring ---- */

struct health *health_new(struct env *env)
{
    struct health *h = heap_must_alloc(env_heap(env), 1, sizeof *h);

    h->env = env;
    return h;
}

void health_free(struct health *h)
{
    heap_free(h);
}

static uint32_t capped(uint64_t number)
{
    return (uint32_t)MIN(number, (uint64_t)UINT32_MAX);
}

static void take_sample(struct health *h, const struct rpc *rpc, uint64_t now_us)
{
    struct rpc_round_trip links = rpc_best_links(rpc);

    h->samples[h->count++ % SAMPLES] =
        (struct sample){{[INDICATOR_LAG] = capped(h->late_us / h->timers),
                         [INDICATOR_SYNC] = capped(env_disk_sync_us(h->env)),
                         [INDICATOR_ROUND_TRIP] = capped(links.us),
                         [INDICATOR_LOSS] = links.late_percent},
                        now_us,
                        env_process_load(h->env).cpu_us,
                        env_machine_times(h->env)};
    h->late_us = h->timers = 0;
    h->shown.is_known = h->count >= SAMPLES_MIN;
    for (enum indicator i = 0; i < INDICATOR_COUNT; i++) {
        uint32_t values[SAMPLES];
        size_t   count = MIN(h->count, (size_t)SAMPLES);

        for (size_t k = 0; k < count; k++)
            values[k] = h->samples[k].indicators[i];
        h->shown.indicators[i] = median(values, count);
    }
}

void health_note_timer(struct health *h, const struct cluster *c, const struct rpc *rpc,
                       uint64_t deadline_us)
{
    uint64_t now_us = env_mono_us(h->env);
    uint32_t usual;

    h->late_us += now_us - MIN(now_us, deadline_us);
    h->timers++;
    if (c == NULL || now_us < h->due_us)
        return;
    h->due_us = now_us + SAMPLE_US;
    take_sample(h, rpc, now_us);
    outlier_update(&h->state,
                   health_compare(c, cluster_self(c), &h->shown, &usual) != INDICATOR_COUNT,
                   now_us);
    if (h->state.is_outlier && !h->shown.is_outlier)
        log_warn(env_log(h->env),
                 "this node is much slower than the others, and gives up the "
                 "leases that no pin or zone rule keeps here; see \"linera-admin doctor\"");
    else if (!h->state.is_outlier && h->shown.is_outlier)
        log_info(env_log(h->env), "this node takes leases again");
    h->shown.is_outlier = h->state.is_outlier;
}

struct node_health health_of_node(const struct health *h)
{
    return h->shown;
}

struct cpu_rates health_cpu(const struct health *h)
{
    const struct sample *first = &h->samples[h->count > SAMPLES ? h->count % SAMPLES : 0];
    const struct sample *last = &h->samples[(h->count + SAMPLES - 1) % SAMPLES];
    uint64_t             ms = (last->taken_us - first->taken_us) / 1000;

    if (h->count < SAMPLES_MIN || ms == 0 || last->machine.busy_us < first->machine.busy_us ||
        last->machine.total_us < first->machine.total_us)
        return (struct cpu_rates){0};
    return (struct cpu_rates){(last->process_us - first->process_us) * 1000 / ms,
                              (last->machine.busy_us - first->machine.busy_us) * 1000 / ms,
                              (last->machine.total_us - first->machine.total_us) * 1000 / ms};
}
