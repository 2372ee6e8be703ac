#include "control/monitor/throughput.h"

#include "base/assert.h"
#include "base/metrics.h"
#include "env/process.h"
#include "sql/session/session.h"

/* The newest slot is requested slightly late, and the oldest must then still exist. */
enum { SPARE_SLOTS = 2 };

/* A longer gap between two reports is treated as a clock jump. */
enum { GAP_MAX_US = 2 * THROUGHPUT_COARSE_US };

struct ring {
    uint64_t                  step_us;
    size_t                    count;
    struct throughput_sample *samples; /* by slot, modulo `count` */
    /* The slot that is open, and the totals at its beginning. */
    uint64_t                  slot, statements, errors, buckets[METRIC_BUCKETS];
    uint64_t                  wall_us, cpu_us;
    uint64_t                  memory_max, connections_max; /* of the reports since then */
    struct throughput_levels  levels_max;                  /* likewise */
};

struct throughput {
    struct heap             *heap;
    uint64_t                 node_id;                   /* of a copy */
    struct throughput       *copies[THROUGHPUT_COPIES]; /* owned; they have no copies themselves */
    struct ring              rings[2];
    struct throughput_sample fine[THROUGHPUT_FINE_SLOTS + SPARE_SLOTS];
    struct throughput_sample coarse[THROUGHPUT_COARSE_SLOTS + SPARE_SLOTS];
};

struct throughput *throughput_new(struct heap *heap)
{
    struct throughput *t = heap_must_alloc(heap, 1, sizeof *t);

    t->heap = heap;
    t->rings[0] = (struct ring){THROUGHPUT_FINE_US, ARRAY_LEN(t->fine), .samples = t->fine};
    t->rings[1] = (struct ring){THROUGHPUT_COARSE_US, ARRAY_LEN(t->coarse), .samples = t->coarse};
    return t;
}

void throughput_free(struct throughput *t)
{
    for (size_t i = 0; t != NULL && i < THROUGHPUT_COPIES; i++)
        heap_free(t->copies[i]);
    heap_free(t);
}

static uint32_t capped(uint64_t number)
{
    return (uint32_t)MIN(number, (uint64_t)UINT32_MAX);
}

/* The change since the ring's totals, which are then advanced. */
static struct throughput_sample take_difference(struct ring *r, const struct sql_counters *totals)
{
    struct metric_histogram  times = {0};
    struct throughput_sample s = {.statements = capped(totals->statements - r->statements),
                                  .errors = capped(totals->errors - r->errors)};

    for (size_t i = 0; i < METRIC_BUCKETS; i++) {
        uint64_t total = totals->statement_us->buckets[i];

        atomic_init(&times.buckets[i], total - r->buckets[i]);
        r->buckets[i] = total;
    }
    r->statements = totals->statements;
    r->errors = totals->errors;
    s.p50_us = capped(metric_quantile(&times, 0.5));
    s.p99_us = capped(metric_quantile(&times, 0.99));
    return s;
}

static void take_resources(struct ring *r, uint64_t wall_us, uint64_t cpu_us,
                           struct throughput_sample *s)
{
    if (wall_us > r->wall_us)
        s->cpu_us = capped((cpu_us - r->cpu_us) * 1000000 / (wall_us - r->wall_us));
    s->memory_kib = capped(r->memory_max / 1024);
    s->connections = capped(r->connections_max);
    s->disk_mib = capped(r->levels_max.disk_size >> 20);
    s->sync_us = capped(r->levels_max.sync_us);
    s->round_trip_us = capped(r->levels_max.round_trip_us);
    r->levels_max = (struct throughput_levels){0};
    r->wall_us = wall_us;
    r->cpu_us = cpu_us;
    r->memory_max = r->connections_max = 0;
}

/* The share of part `i` of `parts`; the shares add up to `total`. */
static uint32_t share(uint32_t total, uint64_t i, uint64_t parts)
{
    return (uint32_t)(total * (i + 1) / parts - total * i / parts);
}

/* A stalled node reports late. Its statements are spread over the slots that it has missed. */
static void close_slots(struct ring *r, uint64_t now_slot, const struct throughput_sample *all)
{
    uint64_t first = r->slot, parts = now_slot - first;

    r->slot = now_slot;
    if (first == 0 || now_slot < first || parts > GAP_MAX_US / r->step_us)
        return;
    for (uint64_t i = 0; i < parts; i++) {
        struct throughput_sample *s = &r->samples[(first + i) % r->count];

        *s = *all;
        s->slot = first + i;
        s->statements = share(all->statements, i, parts);
        s->errors = share(all->errors, i, parts);
    }
}

bool throughput_is_due(const struct throughput *t, uint64_t wall_us)
{
    return wall_us / t->rings[0].step_us != t->rings[0].slot;
}

void throughput_note(struct throughput *t, uint64_t wall_us, const struct sql_counters *totals,
                     const struct process_usage *process, struct throughput_levels levels)
{
    for (struct ring *r = t->rings; r < t->rings + ARRAY_LEN(t->rings); r++) {
        struct throughput_sample all;

        r->memory_max = MAX(r->memory_max, process->resident_bytes);
        r->connections_max = MAX(r->connections_max, totals->sessions);
        r->levels_max.disk_size = MAX(r->levels_max.disk_size, levels.disk_size);
        r->levels_max.sync_us = MAX(r->levels_max.sync_us, levels.sync_us);
        r->levels_max.round_trip_us = MAX(r->levels_max.round_trip_us, levels.round_trip_us);
        if (wall_us / r->step_us == r->slot)
            continue;
        all = take_difference(r, totals);
        take_resources(r, wall_us, process->cpu_us, &all);
        close_slots(r, wall_us / r->step_us, &all);
    }
}

const struct throughput_sample *throughput_at(const struct throughput *t, uint64_t step_us,
                                              uint64_t slot)
{
    for (const struct ring *r = t->rings; r < t->rings + ARRAY_LEN(t->rings); r++)
        if (r->step_us == step_us && slot != 0 && r->samples[slot % r->count].slot == slot)
            return &r->samples[slot % r->count];
    return NULL;
}

/* ---- copies ---- */

void throughput_fill(struct throughput *t, uint64_t step_us, const struct throughput_sample *s)
{
    for (struct ring *r = t->rings; r < t->rings + ARRAY_LEN(t->rings); r++)
        if (r->step_us == step_us && r->samples[s->slot % r->count].slot < s->slot)
            r->samples[s->slot % r->count] = *s;
}

struct throughput *throughput_keep_copy(struct throughput *t, size_t at, uint64_t node_id)
{
    ASSERT(at < THROUGHPUT_COPIES);
    if (t->copies[at] == NULL || t->copies[at]->node_id != node_id) {
        heap_free(t->copies[at]);
        t->copies[at] = throughput_new(t->heap);
        t->copies[at]->node_id = node_id;
    }
    return t->copies[at];
}

const struct throughput *throughput_find_copy(const struct throughput *t, uint64_t node_id)
{
    for (size_t i = 0; i < THROUGHPUT_COPIES; i++)
        if (t->copies[i] != NULL && t->copies[i]->node_id == node_id)
            return t->copies[i];
    return NULL;
}
