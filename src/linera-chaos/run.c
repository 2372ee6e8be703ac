/* linera-chaos run: runs workloads under faults, then checks their histories. */
#include "run.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos.h"
#include "clock.h"
#include "check_output.h"

enum { TICK_US = 20000 };

#define HOLD_US_MIN UINT64_C(200000)
#define HOLD_US_MAX UINT64_C(10000000)

static atomic_bool interrupted;

static void on_interrupt(int signal_number)
{
    (void)signal_number;
    atomic_store(&interrupted, true);
}

static bool is_over(const struct run *r)
{
    return atomic_load(&interrupted) || clock_now_ns() > r->started_ns + r->duration_us * 1000;
}

/* ---- the workloads ---- */

static status open_part(struct run *r, struct part *p, const struct workload *w)
{
    p->path = arena_printf(r->cluster.arena, "%s/%s.ndjson", r->directory, w->name);
    p->file = fopen(p->path, "w");
    if (p->file == NULL)
        return status_new(ST_IO_ERROR, "could not write \"%s\": %s", p->path, strerror(errno));
    recorder_init(&p->recorder, p->file);
    return load_open(&p->load, w, &r->options, &p->recorder);
}

static status close_file(struct part *p)
{
    bool bad = ferror(p->file) != 0;

    bad |= fclose(p->file) != 0;
    p->file = NULL;
    return bad ? status_new(ST_IO_ERROR, "could not write \"%s\"", p->path) : STATUS_OK;
}

status run_check_part(struct part *p)
{
    struct check_options options = {.time = ELLE_PER_KEY, .total = CHECK_UNKNOWN};

    TRY_RETURN(close_file(p));
    TRY_RETURN(read_all(p->path, &p->text));
    TRY_RETURN(history_read(buf_slice(&p->text), &p->history));
    options.level = check_level_of(p->history);
    return check_history(p->history, &options, &p->check);
}

static void close_part(struct part *p)
{
    check_free(p->check);
    history_free(p->history);
    buf_deinit(&p->text);
    if (p->load.work.workload != NULL) {
        load_close(&p->load);
        recorder_close(&p->recorder);
    }
    if (p->file != NULL)
        fclose(p->file);
}

/* ---- the faults ---- */

static void note(struct run *r, const struct fault *f, const char *type)
{
    SCOPED(buf) struct buf value = {0}, text = {0};

    fault_put_json(&value, &r->cluster, f);
    for (size_t i = 0; i < r->part_count; i++)
        recorder_write(&r->parts[i].recorder, &(struct recorder_event){.process = RECORDER_NEMESIS,
                                                                       .type = "info",
                                                                       .f = type,
                                                                       .value = buf_cstr(&value),
                                                                       .node = -1});
    if (!r->progress)
        return;
    fault_describe(&text, &r->cluster, f);
    fprintf(stderr, "%6.1f s  %s%s\n", (double)(clock_now_ns() - r->started_ns) / 1e9,
            strcmp(type, "heal") == 0 ? "heal " : "", buf_cstr(&text));
}

static void wait_for(const struct run *r, uint64_t us)
{
    uint64_t until_ns = clock_now_ns() + us * 1000;

    while (clock_now_ns() < until_ns && (r->ends_rounds || !is_over(r)))
        clock_sleep_us(TICK_US);
}

/* Up to a fifth of the run, within bounds. Some faults end before the cluster has reacted, and
 * others outlast every timeout. */
static uint64_t choose_time(struct run *r)
{
    uint64_t max_us = MIN(r->duration_us / 5, HOLD_US_MAX), min_us = max_us / 10;

    return MAX(min_us + prng_below(&r->nemesis.rng, max_us - min_us + 1), HOLD_US_MIN);
}

/* After the faults have ended, the cluster must recover without help. */
static status await_recovery(struct run *r)
{
    uint64_t begun_ns = clock_now_ns();

    TRY_RETURN(cluster_await_health(&r->cluster, RUN_READY_US));
    r->recovery_us = MAX(r->recovery_us, (clock_now_ns() - begun_ns) / 1000);
    return STATUS_OK;
}

status run_draw_round(struct run *r, struct round *out)
{
    *out = (struct round){.hold_us = choose_time(r)};
    TRY_RETURN(cluster_refresh(&r->cluster));
    out->count = nemesis_choose(&r->nemesis, out->faults);
    out->rest_us = choose_time(r) / 2;
    return STATUS_OK;
}

static status inject(struct run *r, struct round *round, size_t i)
{
    struct fault *f = &round->faults[i];
    status        st;

    f->for_us = round->hold_us;
    note(r, f, fault_name(f->kind));
    st = fault_inject(&r->cluster, f, &r->nemesis.rng);
    /* There is no SSTable yet, or an earlier fault has stopped the node. */
    if (status_code(st) == ST_WRONG_STATE || status_code(st) == ST_CONNECTION_REFUSED) {
        st_clear(st);
        return STATUS_OK;
    }
    TRY_RETURN(st);
    round->is_injected[i] = true;
    r->faults[f->kind]++;
    return STATUS_OK;
}

status run_round(struct run *r, struct round *round)
{
    round->begun_ns = round->healed_ns = clock_now_ns();
    for (size_t i = 0; i < round->count; i++)
        TRY_RETURN(inject(r, round, i));
    wait_for(r, round->hold_us);
    round->healed_ns = clock_now_ns();
    TRY_RETURN(fault_heal_all(&r->cluster));
    for (size_t i = 0; i < round->count; i++)
        note(r, &round->faults[i], "heal");
    TRY_RETURN(await_recovery(r));
    wait_for(r, round->rest_us);
    return STATUS_OK;
}

/* ---- the run ---- */

static status make_directory(struct run *r)
{
    const char *parent = getenv("TMPDIR");
    char       *path;

    if (r->directory != NULL) {
        if (mkdir(r->directory, 0777) != 0 && errno != EEXIST)
            return status_new(ST_IO_ERROR, "could not create \"%s\": %s", r->directory,
                              strerror(errno));
        return STATUS_OK;
    }
    path =
        arena_printf(r->cluster.arena, "%s/linera-chaos-XXXXXX", parent != NULL ? parent : "/tmp");
    if (mkdtemp(path) == NULL)
        return status_new(ST_IO_ERROR, "could not create \"%s\": %s", path, strerror(errno));
    r->directory = path;
    r->temporary = true;
    return STATUS_OK;
}

static const char *cluster_urls(struct run *r)
{
    SCOPED(buf) struct buf urls = {0};

    for (int i = 0; i < r->cluster.count; i++)
        buf_printf(&urls, "%spostgresql://%s/defaultdb", i > 0 ? "," : "", r->cluster.nodes[i].sql);
    return arena_strdup(r->cluster.arena, buf_cstr(&urls));
}

status run_prepare(struct run *r, const char *where, const struct workload *const *workloads,
                   size_t count)
{
    bool limited;

    TRY_RETURN(cluster_connect(&r->cluster, where));
    TRY_RETURN(cluster_await_ready(&r->cluster, RUN_READY_US));
    TRY_RETURN(cluster_await_health(&r->cluster, RUN_READY_US));
    TRY_RETURN(nemesis_init(&r->nemesis, &r->cluster, r->scenario, r->options.seed, &limited));
    if (limited)
        fprintf(stderr, "%s: the cluster supports only some of the faults of %s\n", PROGRAM,
                r->scenario);
    TRY_RETURN(make_directory(r));
    if (!connection_flags_name_server(&r->options.connection))
        r->options.connection.url = cluster_urls(r);
    while (r->part_count < count) {
        struct part *p = &r->parts[r->part_count];

        TRY_RETURN(open_part(r, p, workloads[r->part_count++]));
        churn_add(&r->churn, &p->load);
    }
    return r->ranges > 0 ? churn_start(&r->churn, &r->cluster, r->ranges, r->options.seed)
                         : STATUS_OK;
}

/* Whatever happened, leave the cluster healthy. Healthy means that clients make progress, which the
 * final reads show. */
static status recover(struct run *r)
{
    status healed = fault_heal_all(&r->cluster), st = STATUS_OK;

    for (size_t i = 0; i < r->part_count; i++) {
        if (atomic_load(&interrupted))
            load_abort(&r->parts[i].load);
        load_stop(&r->parts[i].load);
    }
    TRY_RETURN(healed);
    TRY_RETURN(cluster_await_ready(&r->cluster, RUN_READY_US));
    TRY_RETURN(await_recovery(r));
    for (size_t i = 0; i < r->part_count && st_ok(st) && !atomic_load(&interrupted); i++)
        st = load_complete(&r->parts[i].load);
    if (status_code(st) == ST_CONNECTION_FAILURE) {
        status late =
            status_new(ST_TIMED_OUT, "the cluster is healed but is not serving requests: %s",
                       status_message(st));

        st_clear(st);
        return late;
    }
    return st;
}

void run_start(struct run *r)
{
    r->started_ns = clock_now_ns();
    for (size_t i = 0; i < r->part_count; i++)
        load_start(&r->parts[i].load);
    wait_for(r, choose_time(r) / 2);
}

status run_finish(struct run *r, status st)
{
    status recovered;

    churn_stop(&r->churn);
    recovered = recover(r);
    if (!st_ok(st)) {
        st_clear(recovered);
        return st;
    }
    return recovered;
}

static status perform(struct run *r)
{
    status st = STATUS_OK;

    run_start(r);
    while (st_ok(st) && !is_over(r)) {
        struct round round;

        st = run_draw_round(r, &round);
        if (st_ok(st))
            st = run_round(r, &round);
    }
    return run_finish(r, st);
}

/* ---- the end ---- */

static void print_faults(const struct run *r)
{
    const char *separator = " ";

    printf("%s, seed %" PRIu64 ", %d nodes:", r->scenario, r->options.seed, r->cluster.count);
    for (enum fault_kind k = 0; k < FAULT_KIND_COUNT; k++) {
        if (r->faults[k] > 0) {
            printf("%s%zu %s", separator, r->faults[k], fault_name(k));
            separator = ", ";
        }
    }
    for (enum churn_kind k = 0; k < CHURN_KINDS && r->ranges > 0; k++) {
        printf("%s%zu %s", separator, r->churn.done[k], churn_name(k));
        separator = ", ";
    }
    printf("%s; well again within %.1f s\n", separator[0] == ' ' ? " no faults" : "",
           (double)r->recovery_us / 1e6);
}

static void print_json(const struct run *r)
{
    cJSON *document = cJSON_CreateObject(), *faults, *checks;

    cJSON_AddStringToObject(document, "scenario", r->scenario);
    cJSON_AddNumberToObject(document, "seed", (double)r->options.seed);
    cJSON_AddNumberToObject(document, "nodes", r->cluster.count);
    faults = cJSON_AddObjectToObject(document, "faults");
    for (enum fault_kind k = 0; k < FAULT_KIND_COUNT; k++) {
        if (r->faults[k] > 0)
            cJSON_AddNumberToObject(faults, fault_name(k), (double)r->faults[k]);
    }
    for (enum churn_kind k = 0; k < CHURN_KINDS && r->ranges > 0; k++)
        cJSON_AddNumberToObject(faults, churn_name(k), (double)r->churn.done[k]);
    cJSON_AddNumberToObject(document, "recovery_ms", (double)(r->recovery_us / 1000));
    checks = cJSON_AddArrayToObject(document, "checks");
    for (size_t i = 0; i < r->part_count; i++) {
        if (r->parts[i].check != NULL)
            cJSON_AddItemToArray(checks, check_output_document(r->parts[i].check));
    }
    check_output_print_document(document);
}

static void print_words(const struct run *r)
{
    print_faults(r);
    for (size_t i = 0; i < r->part_count; i++) {
        if (r->parts[i].check != NULL)
            check_output_print(r->parts[i].check);
    }
}

/* A violation takes precedence over a part that could not be checked. */
static int conclude(struct run *r)
{
    int    code = CLI_DONE;
    status st;

    for (size_t i = 0; i < r->part_count; i++) {
        st = run_check_part(&r->parts[i]);
        if (!st_ok(st))
            code = cli_fail(PROGRAM, status_wrap(st, "%s", r->parts[i].load.work.workload->name));
    }
    if (r->json)
        print_json(r);
    else
        print_words(r);
    for (size_t i = 0; i < r->part_count; i++) {
        int own = r->parts[i].check != NULL ? check_output_exit(r->parts[i].check) : CLI_DONE;

        code = own == CLI_VIOLATION || code == CLI_DONE ? own : code;
    }
    return code;
}

/* The histories of a passing run are kept only on request. */
void run_close(struct run *r, int code)
{
    for (size_t i = 0; i < r->part_count; i++) {
        close_part(&r->parts[i]);
        if (r->temporary && code == CLI_DONE)
            unlink(r->parts[i].path);
    }
    if (r->temporary && code == CLI_DONE)
        rmdir(r->directory);
    else if (r->part_count > 0)
        fprintf(stderr, "%s: the histories are in %s\n", PROGRAM, r->directory);
    cluster_disconnect(&r->cluster);
}

static int run(struct run *r, const char *where, const struct workload *const *workloads,
               size_t count)
{
    status st = run_prepare(r, where, workloads, count);
    int    code = CLI_DONE, judged;

    if (st_ok(st)) {
        signal(SIGINT, on_interrupt);
        signal(SIGTERM, on_interrupt);
        st = perform(r);
        judged = conclude(r);
        code = atomic_load(&interrupted) ? CLI_INTERRUPTED : judged;
    }
    if (!st_ok(st)) {
        int failed = cli_fail(PROGRAM, st);

        code = code == CLI_VIOLATION ? code : failed;
    }
    run_close(r, code);
    return code;
}

/* ---- the command line ---- */

static bool find_workloads(const char *scenario, const struct cli_list *names,
                           const struct workload **out, size_t *count)
{
    static const char *const usual[] = {"append", "bank", "register", "locks", "notify"};
    size_t                   usual_count = strcmp(scenario, "mixed") == 0 ? ARRAY_LEN(usual) : 3;

    *count = names->count > 0 ? names->count : usual_count;
    if (*count > RUN_PARTS_MAX)
        return false;
    for (size_t i = 0; i < *count; i++) {
        out[i] = workload_find(names->count > 0 ? names->items[i] : usual[i]);
        for (size_t k = 0; k < i; k++) {
            if (out[k] == out[i])
                return false;
        }
        if (out[i] == NULL)
            return false;
    }
    return true;
}

int run_main(int argc, char **argv)
{
    struct run             *r = heap_must_alloc(NULL, 1, sizeof *r);
    struct cli_list        *names = heap_must_alloc(NULL, 1, sizeof *names);
    const struct workload  *workloads[RUN_PARTS_MAX];
    const char             *where = NULL, *format = NULL;
    const struct cli_option table[] = {
        {"cluster", 0, CLI_TEXT, "DIR|URLS",
         "linera-cluster directory, or control plane URLs (default: LINERA_CLUSTER, LINERA_HTTP)",
         NULL, &where},
        {"duration", 'd', CLI_DURATION, "TIME", "duration of the run (default: 60s)", NULL,
         &r->duration_us},
        {"workload", 'w', CLI_LIST, "MODEL",
         "workload to run; can be repeated (default: append, bank, register; for mixed also locks, "
         "notify)",
         NULL, names},
        {"seed", 0, CLI_NUMBER, "S", "random seed (default: 1)", NULL, &r->options.seed},
        {"clients", 'c', CLI_NUMBER, "N", "number of clients per workload (default: 5)", NULL,
         &r->options.clients},
        {"rate", 'r', CLI_NUMBER, "R", "operations per second per workload (default: no limit)",
         NULL, &r->options.rate},
        {"isolation", 0, CLI_CHOICE, "LEVEL", "isolation level; default: serializable",
         "serializable|repeatable-read|read-committed", &r->options.isolation},
        CONNECTION_OPTIONS(&r->options.connection, false),
        {"ranges", 0, CLI_NUMBER, "N",
         "maintain about N ranges, and continuously split, merge and move them", NULL, &r->ranges},
        {"history", 0, CLI_TEXT, "DIR", "save the histories in this directory", NULL,
         &r->directory},
        {"format", 'F', CLI_CHOICE, "FORMAT", "output format; default: plain text", "json",
         &format},
        {"progress", 'p', CLI_FLAG, NULL,
         "print a line for each fault, even if stderr is not a terminal", NULL, &r->progress},
        {0},
    };
    const struct cli cli = {
        PROGRAM, "run " NEMESIS_SCENARIOS " [options]",
        "Run workloads on a cluster while injecting faults, and check what the clients observed.",
        table, 1};
    const char **positional;
    size_t       count;
    int          code = CLI_USAGE;

    r->duration_us = 60000000;
    r->options = RUN_LOAD_OPTIONS;
    if (!cli_parse(&cli, argc, argv, &positional, &count, &code))
        goto out;
    r->progress |= isatty(STDERR_FILENO) != 0;
    r->json = format != NULL;
    r->scenario = count > 0 ? positional[0] : "";
    code = CLI_USAGE;
    if (!nemesis_has(r->scenario))
        cli_usage_error(PROGRAM, "the scenario must be one of " NEMESIS_SCENARIOS);
    else if (!find_workloads(r->scenario, names, workloads, &count))
        cli_usage_error(PROGRAM, "--workload must be one of " CHECK_MODELS ", each at most once");
    else if (r->options.clients == 0 || r->options.clients > RUN_CLIENTS_MAX)
        cli_usage_error(PROGRAM, "--clients must be from 1 to %d", RUN_CLIENTS_MAX);
    else if (r->ranges > CHURN_RANGES_MAX)
        cli_usage_error(PROGRAM, "--ranges must be at most %d", CHURN_RANGES_MAX);
    else if ((code = connection_flags_apply(&r->options.connection, PROGRAM, CONNECTION_BOTH)) ==
             CLI_DONE)
        code = run(r, where != NULL ? where : r->options.connection.http, workloads, count);

out:
    heap_free(names);
    heap_free(r);
    return code;
}
