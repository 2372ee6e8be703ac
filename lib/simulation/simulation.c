#include "simulation/simulation.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/assert.h"
#include "base/knob.h"
#include "base/prng.h"
#include "check/check.h"
#include "simulation/backup.h"
#include "simulation/eager_placement.h"
#include "simulation/families.h"

enum {
    FOUND_US = 30 * SECOND_US, /* limit for bootstrapping the cluster */
    HEAL_US = 60 * SECOND_US,  /* limit for recovering after the faults */
    LOOK_US = 100 * MS,        /* between two checks of all replicas */
    WRONG_MAX = 20,            /* failure lines in the report */
};

static const char *const workloads[] = {"append", "register", "bank", "set"};

void simulation_say(struct simulation *s, const char *format, ...)
{
    SCOPED(buf) struct buf line = {0};
    uint64_t               now_us = sim_now_us(s->sim);
    va_list                args;

    if (s->o.trace == NULL)
        return;
    buf_printf(&line, "%llu.%06llu ", (unsigned long long)(now_us / SECOND_US),
               (unsigned long long)(now_us % SECOND_US));
    va_start(args, format);
    buf_vprintf(&line, format, args);
    va_end(args);
    buf_put_u8(&line, '\n');
    s->o.trace(s->o.trace_ctx, line.data, line.size);
}

void simulation_fail(struct simulation *s, const char *format, ...)
{
    SCOPED(buf) struct buf text = {0};
    va_list                args;

    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    simulation_say(s, "WRONG: %s", buf_cstr(&text));
    s->result->failed = true;
    if (s->wrong++ < WRONG_MAX)
        buf_printf(s->report, "%.3f s: %s\n", (double)sim_now_us(s->sim) / SECOND_US,
                   buf_cstr(&text));
}

void simulation_spawn(struct env *env, const char *name, env_fn *fn, void *arg)
{
    status st = env_spawn(env, name, fn, arg, NULL);

    ASSERT(st_ok(st));
}

/* ---- the run ---- */

static bool tables_are_made(void *arg)
{
    struct simulation *s = arg;

    verify_invariants(s);
    return s->tables_made;
}

static bool never(void *arg)
{
    verify_invariants(arg);
    return false;
}

void simulation_pass(struct simulation *s, uint64_t us)
{
    sim_run_until(s->sim, never, s, us);
}

static bool all_is_well(void *arg)
{
    struct simulation *s = arg;

    verify_invariants(s);
    return s->clients_left == 0 && members_all_serve(s);
}

/* Returns false on timeout. */
static bool await(struct simulation *s, bool (*predicate)(void *arg), uint64_t us, const char *what)
{
    if (sim_run_until(s->sim, predicate, s, us) == SIM_DONE)
        return true;
    simulation_fail(s, "%s", what);
    describe_replicas(s);
    sim_report(s->sim, s->report);
    return false;
}

static bool await_replicas(struct simulation *s)
{
    SCOPED(buf) struct buf why = {0};
    uint64_t               until_us = sim_now_us(s->sim) + HEAL_US;

    while (!stores_are_healthy(s, NULL) && sim_now_us(s->sim) < until_us)
        simulation_pass(s, LOOK_US);
    if (stores_are_healthy(s, &why))
        return true;
    simulation_fail(s, "the cluster does not recover: %s", buf_cstr(&why));
    describe_replicas(s);
    sim_report(s->sim, s->report);
    return false;
}

/* The final reads take one round trip per key, so across regions the limit is extended while they
 * make progress. */
static bool await_last_reads(struct simulation *s)
{
    for (uint64_t ok = UINT64_MAX; s->o.topology != NULL && ok != s->work.ok;) {
        ok = s->work.ok;
        sim_run_until(s->sim, all_is_well, s, HEAL_US);
    }
    return await(s, all_is_well, HEAL_US, "not everything can be read");
}

static bool read_and_verify(struct simulation *s)
{
    if (!await_replicas(s) || !verify_placement(s, 2 * (uint64_t)HEAL_US) ||
        ((s->changes_schemas || s->workload == &workload_owners) && !verify_schema(s)))
        return false;
    clients_read_all(s);
    return await_last_reads(s) && (s->workload != &workload_vectors || verify_vectors(s)) &&
           verify_idle(s) && (s->changes_schemas || verify_rest(s)) && verify_replicas(s);
}

/* All replicas have all rows at this point, so nothing may be missing afterwards. */
static bool survive_disaster(struct simulation *s)
{
    stores_lose_two(s);
    return await(s, all_is_well, HEAL_US, "the cluster does not continue without two nodes") &&
           await_replicas(s) && verify_recovery(s) && read_and_verify(s);
}

static bool old_copy_was_refused(void *simulation)
{
    struct simulation *s = simulation;

    verify_invariants(s);
    return s->result->old_copies > 0;
}

static bool leaves_have_changed(void *simulation)
{
    struct simulation *s = simulation;

    verify_invariants(s);
    return s->result->vectors.splits > 0 && s->result->vectors.merges > 0;
}

static bool run(struct simulation *s)
{
    if (!await(s, tables_are_made, s->o.topology != NULL ? HEAL_US : FOUND_US,
               "there is no cluster"))
        return false;
    simulation_pass(s, s->o.load_us);
    if (s->o.awaits_old_copy && !await(s, old_copy_was_refused, 10 * (uint64_t)HEAL_US,
                                       "no old copy was refused ten times"))
        return false;
    if (s->o.awaits_leaf_changes &&
        !await(s, leaves_have_changed, 10 * (uint64_t)HEAL_US, "no leaves have split and merged"))
        return false;
    simulation_say(s, "all faults are healed");
    nemesis_stop(s);
    s->load_over = true;
    eager_end(s);
    return await(s, all_is_well, HEAL_US, "not all nodes and clients recover") &&
           (s->drill == NULL || drill_finish(s)) && read_and_verify(s) &&
           (!s->o.disaster || survive_disaster(s));
}

/* ---- checking the history ---- */

static void put_findings(struct simulation *s, const struct check *c)
{
    for (size_t i = 0; i < c->count; i++) {
        const struct check_finding *f = &c->findings[i];

        if (!f->forbidden)
            continue;
        simulation_fail(s, "%s: %s", f->anomaly, f->text);
        for (size_t j = 0; j < f->op_count && s->wrong < WRONG_MAX; j++) {
            buf_append_cstr(s->report, "    ");
            check_put_op(s->report, c->history, f->ops[j]);
            buf_append_cstr(s->report, "\n");
        }
    }
}

static void judge(struct simulation *s)
{
    const struct check_options o = {.model = s->changes_schemas ? "append" : s->o.workload,
                                    .level = ELLE_SERIALIZABLE,
                                    .time = s->changes_schemas ? ELLE_STRICT : ELLE_PER_KEY,
                                    .total = CHECK_UNKNOWN};
    struct history            *h = NULL;
    struct check              *c = NULL;
    status                     st;

    if (oracle_check(s->oracle) != NULL)
        simulation_fail(s, "%s", oracle_check(s->oracle));
    TRY(st, history_read(buf_slice(&s->history), &h), out);
    TRY(st, check_history(h, &o, &c), out);
    put_findings(s, c);
    if (c->undecided != NULL)
        simulation_fail(s, "not all was judged: %s", c->undecided);

out:
    if (!st_ok(st))
        simulation_fail(s, "the history cannot be judged: %s", status_message(st));
    st_clear(st);
    check_free(c);
    history_free(h);
}

/* ---- setup and teardown ---- */

static void shelf_main(struct env *env, void *arg)
{
    (void)arg;
    env_stop(env); /* only its disk is needed */
}

static const struct workload *find_schema_workload(const char *name)
{
    static const struct workload *const all[] = {&workload_catalog,    &workload_online,
                                                 &workload_partitions, &workload_vectors,
                                                 &workload_documents,  &workload_backup};

    for (size_t i = 0; i < ARRAY_LEN(all); i++)
        if (strcmp(name, all[i]->name) == 0)
            return all[i];
    return NULL;
}

static void set_defaults(struct simulation *s, const struct simulation_options *o)
{
    s->o = *o;
    if (o->workload != NULL && strcmp(o->workload, workload_backup.name) == 0)
        drill_set_defaults(&s->o);
    s->replicates = o->workload != NULL && strcmp(o->workload, SIMULATION_REPLICATION) == 0;
    if (s->replicates) {
        s->o.workload = "bank";
        s->o.clients = 1;
    }
    o = &s->o;
    if (o->topology != NULL)
        s->o.nodes = topology_nodes(o->topology);
    else
        s->o.faults &= (1u << SIMULATION_LOCAL_FAULT_COUNT) - 1;
    if (s->o.nodes == 0)
        s->o.nodes = sim_rand_below(s->sim, 3) == 0 ? 5 : 3;
    s->o.clients = o->clients != 0 ? o->clients : 5;
    s->client_count = s->o.clients + simulation_nodes_max(s);
    s->o.load_us = o->load_us != 0 ? o->load_us : 20 * SECOND_US;
    if (o->workload == NULL)
        s->o.workload = workloads[sim_rand_below(s->sim, ARRAY_LEN(workloads))];
    s->workload = find_schema_workload(s->o.workload);
    s->changes_schemas = s->workload != NULL;
    s->replicates |= (s->workload == &workload_vectors || s->workload == &workload_documents) &&
                     o->seed % 3 == 1;
    if (s->workload == NULL)
        s->workload = workload_find(s->o.workload);
    s->replicates |= families_replicate(s);
    if ((s->o.faults & 1u << SIMULATION_PLACEMENT) != 0 && s->workload->read != NULL)
        s->client_count += o->topology->region_count;
}

static void sum_up_vectors(const struct simulation *s)
{
    const struct simulation_vectors *v = &s->result->vectors;

    buf_printf(s->report,
               "%zu nodes, vectors: %" PRIu64 " searches, %" PRIu64 " of the past, %" PRIu64
               " splits, %" PRIu64 " merges, %" PRIu64 " schema changes, %" PRIu64
               " purges, %" PRIu64 " audits, %" PRIu64 " faults, %.0f s\n",
               s->o.nodes, v->searches, v->past_searches, v->splits, v->merges, v->schema_changes,
               v->purges, v->audits, s->result->faults, (double)s->result->us / SECOND_US);
}

static void sum_up(struct simulation *s)
{
    struct simulation_result *r = s->result;
    unsigned long long        restores =
        r->exercised[EXERCISE_WITH_KEY] + r->exercised[EXERCISE_WITHOUT_KEY];

    r->hash = sim_trace_hash(s->sim);
    r->us = sim_now_us(s->sim);
    r->workload = s->o.workload;
    r->ok = s->work.ok;
    r->refused = s->work.failed;
    r->unknown = s->work.unknown;
    feeds_report(s);
    if (s->workload == &workload_vectors) {
        if (s->replicates)
            buf_printf(s->report, "subscriber %s, ", r->is_copy_equal ? "equal" : "not compared");
        sum_up_vectors(s);
        return;
    }
    if (s->workload == &workload_backup) {
        buf_printf(s->report, "%zu nodes, backup: %llu restores compared, %llu faults, %.0f s\n",
                   s->o.nodes, restores,
                   (unsigned long long)(r->faults + r->exercised[EXERCISE_STORE_FAULT]),
                   (double)r->us / SECOND_US);
        return;
    }
    if (s->workload == &workload_documents)
        buf_printf(s->report,
                   "%" PRIu64 " reads, %" PRIu64 " commits, %" PRIu64 " schema changes, ",
                   r->documents.reads, r->documents.commits, r->documents.schema_changes);
    if (s->workload == &workload_owners)
        families_report(s);
    if (s->drill != NULL)
        buf_printf(s->report, "%llu restores compared, ", restores);
    if (families_replicate(s))
        buf_printf(s->report, "subscriber %s, ", r->is_copy_equal ? "equal" : "not compared");
    else if (s->replicates)
        buf_printf(s->report, "%llu checks of the subscriber, %s, ",
                   (unsigned long long)r->copy_checks, r->is_copy_equal ? "equal" : "not compared");
    if (s->o.result_cache)
        buf_printf(s->report, "%llu cache hits, ", (unsigned long long)r->cache_hits);
    if (s->o.topology != NULL)
        buf_printf(s->report, "%zu regions, %llu elections, %llu placements, ",
                   s->o.topology->region_count, (unsigned long long)r->elections,
                   (unsigned long long)r->placements);
    buf_printf(
        s->report,
        "%zu nodes, %s: %llu ok, %llu failed, %llu unknown, %llu shipped, %llu of them lost%s%s\n",
        s->o.nodes, r->workload, (unsigned long long)r->ok, (unsigned long long)r->refused,
        (unsigned long long)r->unknown, (unsigned long long)r->forwarded,
        (unsigned long long)r->forwarded_lost,
        s->work.first_error[0] != '\0' ? "; first error: " : "", s->work.first_error);
}

void simulation_init(struct simulation *s, const struct simulation_options *options,
                     struct buf *report, struct simulation_result *out)
{
    *s = (struct simulation){.arena = arena_new(NULL, NULL),
                             .sim = sim_new(options->seed, NULL),
                             .report = report,
                             .result = out};
    *out = (struct simulation_result){0};
    buf_init(&s->history, NULL);
    umap_init(&s->leaders, NULL);
    umap_init(&s->holders, NULL);
    umap_init(&s->changes, NULL);
    umap_init(&s->seen_ranges, NULL);
    s->oracle = oracle_new(members_stores, s);
    set_defaults(s, options);
    if (s->workload == &workload_backup || families_back_up(s))
        drill_start(s);
    for (size_t i = 0; i < s->o.nodes; i++)
        member_add(s);
    members_watch(s);
}

void simulation_deinit(struct simulation *s)
{
    sim_free(s->sim);
    drill_free(s->drill);
    oracle_free(s->oracle);
    umap_deinit(&s->leaders);
    umap_deinit(&s->holders);
    umap_deinit(&s->changes);
    umap_deinit(&s->seen_ranges);
    buf_deinit(&s->history);
    buf_deinit(&s->placement.why);
    arena_free(s->arena);
}

/* Uses a separate generator, so that a seed has the same workload and faults with any number of
 * workers. */
static struct simulation_options choose_configuration(struct simulation_options o)
{
    static const unsigned workers[] = {1, 2, 2, 2, 3, 4};
    struct prng           p;

    prng_init(&p, ~o.seed);
    o.default_knobs |= prng_below(&p, 4) == 0 || knobs_first() == NULL;
    if (o.workers == 0)
        o.workers = workers[prng_below(&p, ARRAY_LEN(workers))];
    return o;
}

void simulation_run(const struct simulation_options *options, struct buf *report,
                    struct buf *history, struct simulation_result *out)
{
    struct simulation_options o = choose_configuration(*options);
    struct simulation         s;

    knobs_randomize(o.default_knobs ? 0 : o.seed);
    if (o.set_knobs != NULL)
        o.set_knobs(o.seed);
    simulation_init(&s, &o, report, out);
    stores_decommission(&s);
    clients_start(&s);
    s.shelf = sim_add_node(s.sim, "shelf", shelf_main, NULL);
    nemesis_start(&s);
    if (run(&s))
        judge(&s);
    if (out->failed)
        buf_printf(report, "workers: %u; knobs: %s\n", o.workers,
                   o.default_knobs ? "default" : "by the seed");
    sum_up(&s);
    if (history != NULL)
        buf_append_slice(history, buf_slice(&s.history));
    clients_free(&s);
    simulation_deinit(&s);
    knobs_randomize(0);
}
