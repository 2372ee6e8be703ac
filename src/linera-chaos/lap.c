#include "lap.h"

#include <inttypes.h>

#include "base/format.h"
#include "base/sort.h"
#include "chaos.h"
#include "chores.h"
#include "clock.h"
#include "journal.h"
#include "check_output.h"

enum { SAMPLES = 60, PERIOD_MS_MIN = 500, TICK_US = 20000, CALM_TRIES = 4, USUAL = 3 };
/* Corruption may go unnoticed for many laps, so only the second node's files are ever corrupted,
 * regardless of the seed or the schedule's origin. */
enum { CORRUPTIBLE_NODE = 1 };

/* Every lap runs the first three workloads. Only these are timed, because some of the others wait
 * on purpose. The others rotate in adjacent pairs. monotonic and routines use the same table name,
 * so they must not be adjacent. */
static const char *const workload_names[] = {"append",    "bank",   "register",   "sums",
                                             "set",       "locks",  "ledger",     "routines",
                                             "long-fork", "notify", "write-skew", "monotonic"};

/* In rotation too. Over 36 laps, each pair of workloads meets each level. */
static const char *const isolations[] = {"serializable", "read-committed", "serializable",
                                         "repeatable-read"};

struct timing {
    uint32_t ended_ms, latency_us;
    bool     is_ok;
};

struct lap {
    struct soak_cluster   *soak_cluster;
    const struct lap_plan *plan;
    const struct workload *workloads[USUAL + 2];
    struct run             run;
    size_t                 replayed;
    uint64_t               duration_ms;
    cJSON                 *faults, *checks;
    /* Updated by the clients and the chore thread. */
    pthread_mutex_t        lock;
    cJSON                 *chores;
    struct timing         *timings;
    size_t                 timing_count, timing_capacity;
    /* Owned by the chore thread until it is joined. */
    struct prng            rng;
    bool                   is_done[CHORE_COUNT];
    status                 violations[CHORE_COUNT];
    atomic_bool            is_calm;
};

static uint64_t ms_of(const struct lap *l, uint64_t ns)
{
    return (ns - l->run.started_ns) / 1000000;
}

static cJSON *add_event(struct lap *l, cJSON *list, const char *kind, const char *text,
                        uint64_t from_ns, uint64_t to_ns)
{
    cJSON *o = cJSON_CreateObject();

    cJSON_AddStringToObject(o, "kind", kind);
    cJSON_AddNumberToObject(o, "from_ms", (double)ms_of(l, from_ns));
    cJSON_AddNumberToObject(o, "to_ms", (double)ms_of(l, to_ns));
    cJSON_AddStringToObject(o, "text", text);
    pthread_mutex_lock(&l->lock);
    cJSON_AddItemToArray(list, o);
    pthread_mutex_unlock(&l->lock);
    return o;
}

/* Consumes `st`. */
static void add_check(struct lap *l, const char *name, status st)
{
    cJSON      *o = cJSON_CreateObject();
    enum result result = st_ok(st)                       ? RESULT_PASSED
                         : status_code(st) == ST_CORRUPT ? RESULT_VIOLATED
                                                         : RESULT_FAILED;

    cJSON_AddStringToObject(o, "name", name);
    cJSON_AddStringToObject(o, "result", result_name(result));
    if (!st_ok(st))
        cJSON_AddStringToObject(o, "text", status_message(st));
    cJSON_AddItemToArray(l->checks, o);
    l->run.temporary &= st_ok(st);
    st_clear(st);
}

/* ---- latency ---- */

static void observe(void *ctx, const struct client *c, uint64_t latency_ns)
{
    struct lap *l = ctx;

    for (size_t i = 0; i < USUAL; i++) {
        if (c->work->workload != l->workloads[i])
            continue;
        pthread_mutex_lock(&l->lock);
        HEAP_GROW(NULL, l->timings, l->timing_count, l->timing_capacity);
        l->timings[l->timing_count++] = (struct timing){
            (uint32_t)ms_of(l, clock_now_ns()),
            (uint32_t)MIN(latency_ns / 1000 + 1, (uint64_t)UINT32_MAX), c->outcome == HISTORY_OK};
        pthread_mutex_unlock(&l->lock);
    }
}

static int compare_latency(const void *a, const void *b, void *ctx)
{
    uint32_t x = ((const struct timing *)a)->latency_us, y = ((const struct timing *)b)->latency_us;

    (void)ctx;
    return (x > y) - (x < y);
}

/* Failed operations count toward latency too; otherwise an outage would look fast. */
static cJSON *make_sample(struct timing *timings, size_t count, uint64_t to_ms)
{
    double row[4] = {(double)to_ms};

    if (count > 0) {
        sort_stable(NULL, timings, count, sizeof *timings, compare_latency, NULL);
        row[2] = timings[count / 2].latency_us;
        row[3] = timings[count * 99 / 100].latency_us;
    }
    for (size_t i = 0; i < count; i++)
        row[1] += timings[i].is_ok;
    return cJSON_CreateDoubleArray(row, ARRAY_LEN(row));
}

static void add_samples(struct lap *l, cJSON *list)
{
    uint64_t periods = MAX(MIN(l->duration_ms / PERIOD_MS_MIN, (uint64_t)SAMPLES), UINT64_C(1));
    size_t   first = 0;

    for (uint64_t i = 1; i <= periods && l->timing_count > 0; i++) {
        uint64_t to_ms = l->duration_ms * i / periods;
        size_t   end = first;

        while (end < l->timing_count && l->timings[end].ended_ms < to_ms)
            end++;
        cJSON_AddItemToArray(list, make_sample(l->timings + first, end - first, to_ms));
        first = end;
    }
}

/* ---- chores ---- */

static void try_chore(struct lap *l, size_t i)
{
    uint64_t begun_ns = clock_now_ns();
    status   st = chores[i].run(l->soak_cluster, &l->rng);
    cJSON   *event = add_event(l, l->chores, chores[i].name, st_ok(st) ? "" : status_message(st),
                               begun_ns, clock_now_ns());

    if (!st_ok(st))
        cJSON_AddTrueToObject(event, "disturbed");
    l->is_done[i] |= st_ok(st);
    if (status_code(st) == ST_CORRUPT && st_ok(l->violations[i]))
        l->violations[i] = st;
    else
        st_clear(st);
}

static void *chores_main(void *arg)
{
    struct lap *l = arg;

    for (size_t n = l->plan->number; !atomic_load(&l->is_calm); n++) {
        uint64_t until_ns;

        try_chore(l, n % CHORE_COUNT);
        until_ns = clock_now_ns() + prng_below(&l->rng, l->plan->duration_us / 20 + 1) * 1000;
        while (clock_now_ns() < until_ns && !atomic_load(&l->is_calm))
            clock_sleep_us(TICK_US);
    }
    return NULL;
}

/* A node may detect a corrupt file only now, and restart with an empty store. */
static status run_without_faults(struct lap *l, const struct chore *chore)
{
    status st = chore->run(l->soak_cluster, &l->rng);

    for (int tries = 1; tries < CALM_TRIES && !st_ok(st) && status_code(st) != ST_CORRUPT;
         tries++) {
        st_clear(st);
        clock_sleep_us((uint64_t)tries * 1000000);
        TRY_RETURN(soak_cluster_heal(l->soak_cluster));
        st = chore->run(l->soak_cluster, &l->rng);
    }
    return st;
}

/* A chore that has never succeeded must succeed now; otherwise it might be failing for a reason
 * other than the faults. */
static void check_chores(struct lap *l, bool is_healthy)
{
    for (size_t i = 0; i < CHORE_COUNT; i++) {
        if (l->is_done[i] || !st_ok(l->violations[i]))
            add_check(l, chores[i].name, l->violations[i]);
        else if (is_healthy)
            add_check(l, chores[i].name, run_without_faults(l, &chores[i]));
    }
}

/* Runs between rounds, because an operator would stop a node only while the others are healthy. */
static status restart_a_node(struct lap *l)
{
    SCOPED(buf) struct buf text = {0};
    struct cluster        *c = &l->run.cluster;
    uint64_t               begun_ns = clock_now_ns();
    bool                   is_upgrade = l->soak_cluster->is_upgrading;

    TRY_RETURN(cluster_refresh(c));
    if (is_upgrade) {
        TRY_RETURN(soak_cluster_upgrade(l->soak_cluster, c, &text));
    } else {
        const struct node *n = &c->nodes[l->plan->number % (size_t)c->count];

        buf_printf(&text, "restart %d", n->id);
        TRY_RETURN(soak_cluster_restart(l->soak_cluster, n));
    }
    add_event(l, l->chores, is_upgrade ? "upgrade" : "restart", buf_cstr(&text), begun_ns,
              clock_now_ns());
    TRY_RETURN(cluster_refresh(c));
    return cluster_await_health(c, RUN_READY_US);
}

/* ---- faults ---- */

static bool is_over(const struct lap *l)
{
    const struct lap_plan *p = l->plan;

    return atomic_load(p->is_stopping) || ms_of(l, clock_now_ns()) >= p->duration_us / 1000 ||
           (p->schedule != NULL && p->first_round + l->replayed == p->schedule->count);
}

static status next_round(struct lap *l, struct round *out)
{
    struct cluster *c = &l->run.cluster;

    if (l->plan->schedule == NULL) {
        TRY_RETURN(run_draw_round(&l->run, out));
    } else {
        TRY_RETURN(cluster_refresh(c));
        schedule_round(l->plan->schedule, l->plan->first_round + l->replayed++, c, out);
    }
    return schedule_append(arena_printf(c->arena, "%s/schedule.ndjson", l->plan->dir), c, out);
}

static status play_round(struct lap *l)
{
    struct round round;
    status       st;

    TRY_RETURN(next_round(l, &round));
    st = run_round(&l->run, &round);
    for (size_t i = 0; i < round.count; i++) {
        SCOPED(buf) struct buf text = {0};

        fault_describe(&text, &l->run.cluster, &round.faults[i]);
        if (round.is_injected[i])
            add_event(l, l->faults, fault_name(round.faults[i].kind), buf_cstr(&text),
                      round.begun_ns, round.healed_ns);
    }
    return st;
}

static status play_rounds(struct lap *l)
{
    TRY_RETURN(play_round(l));
    TRY_RETURN(restart_a_node(l));
    while (!is_over(l))
        TRY_RETURN(play_round(l));
    return STATUS_OK;
}

/* The time spent on the last chore does not count, because no fault overlaps it. */
static status perform(struct lap *l, bool has_chores)
{
    pthread_t thread;
    bool      has_thread;
    status    st;

    run_start(&l->run);
    has_thread = has_chores && pthread_create(&thread, NULL, chores_main, l) == 0;
    st = play_rounds(l);
    l->duration_ms = ms_of(l, clock_now_ns());
    atomic_store(&l->is_calm, true);
    if (!st_ok(st))
        st_clear(fault_heal_all(&l->run.cluster));
    if (has_thread)
        pthread_join(thread, NULL);
    return run_finish(&l->run, st);
}

/* ---- the lap ---- */

static status prepare(struct lap *l)
{
    const struct lap_plan *p = l->plan;
    struct run            *r = &l->run;
    size_t                 others = ARRAY_LEN(workload_names) - USUAL, turn = 2 * (p->number - 1);

    for (size_t i = 0; i < ARRAY_LEN(l->workloads); i++)
        l->workloads[i] =
            workload_find(workload_names[i < USUAL ? i : USUAL + (turn + i - USUAL) % others]);
    r->scenario = "mixed";
    r->options = RUN_LOAD_OPTIONS;
    r->options.seed = p->seed * 1000003 + p->number;
    r->options.isolation = isolations[(p->number - 1) % ARRAY_LEN(isolations)];
    r->options.clients = p->clients;
    r->options.rate = p->rate;
    r->options.observe = observe;
    r->options.observe_ctx = l;
    r->duration_us = p->duration_us;
    r->ends_rounds = r->temporary = true;
    r->progress = p->progress;
    r->ranges = p->ranges;
    r->churn.always_splits = true;
    r->directory = arena_printf(l->soak_cluster->arena, "%s/lap-%zu", p->dir, p->number);
    prng_init(&l->rng, ~r->options.seed);
    /* An older release lacks features that the other workloads need. */
    TRY_RETURN(run_prepare(r, l->soak_cluster->dir, l->workloads,
                           l->soak_cluster->is_upgrading ? USUAL : USUAL + 2));
    l->soak_cluster->corruptible = r->nemesis.corruptible = CORRUPTIBLE_NODE;
    return STATUS_OK;
}

static uint64_t check_histories(struct lap *l)
{
    uint64_t operations = 0;

    for (struct part *p = l->run.parts; p < l->run.parts + l->run.part_count; p++) {
        status st = run_check_part(p);

        if (st_ok(st)) {
            operations += p->history->count;
            st = check_output_status(p->check);
        }
        add_check(l, p->load.work.workload->name, st);
    }
    return operations;
}

static uint64_t run_and_check(struct lap *l)
{
    bool     has_chores = !l->soak_cluster->is_upgrading, is_healthy;
    status   st = prepare(l);
    uint64_t operations;

    if (!st_ok(st)) {
        add_check(l, "recovery", st);
        add_check(l, "crashes", chores_find_crashes(l->soak_cluster));
        return 0;
    }
    st = perform(l, has_chores);
    is_healthy = st_ok(st);
    add_check(l, "recovery", st);
    operations = check_histories(l);
    if (has_chores)
        check_chores(l, is_healthy);
    for (size_t i = 0; i < AUDIT_COUNT && is_healthy; i++)
        add_check(l, audits[i].name, run_without_faults(l, &audits[i]));
    add_check(l, "crashes", chores_find_crashes(l->soak_cluster));
    return operations;
}

cJSON *lap_run(struct soak_cluster *soak_cluster, const struct lap_plan *plan)
{
    struct lap            *l = heap_must_alloc(NULL, 1, sizeof *l);
    cJSON                 *line = cJSON_CreateObject();
    SCOPED(buf) struct buf started = {0};
    size_t                 changes = 0;

    l->soak_cluster = soak_cluster;
    l->plan = plan;
    pthread_mutex_init(&l->lock, NULL);
    format_time_us(&started, (uint64_t)time(NULL) * 1000000);
    cJSON_AddStringToObject(line, "started", buf_cstr(&started));
    cJSON_AddStringToObject(line, "build",
                            soak_cluster->is_upgrading ? "upgrade" : soak_cluster->build);
    l->checks = cJSON_AddArrayToObject(line, "checks");
    l->faults = cJSON_AddArrayToObject(line, "faults");
    l->chores = cJSON_AddArrayToObject(line, "chores");
    cJSON_AddNumberToObject(line, "operations", (double)run_and_check(l));
    for (enum churn_kind k = 0; k < CHURN_KINDS; k++)
        changes += l->run.churn.done[k];
    cJSON_AddNumberToObject(line, "range_changes", (double)changes);
    cJSON_AddNumberToObject(line, "duration_ms", (double)l->duration_ms);
    cJSON_AddNumberToObject(line, "recovery_ms", (double)(l->run.recovery_us / 1000));
    cJSON_AddNumberToObject(line, "replayed", (double)l->replayed);
    add_samples(l, cJSON_AddArrayToObject(line, "samples"));
    if (l->run.temporary)
        soak_cluster_remove_lost_stores(soak_cluster);
    run_close(&l->run, CLI_DONE);
    pthread_mutex_destroy(&l->lock);
    heap_free(l->timings);
    heap_free(l);
    return line;
}
