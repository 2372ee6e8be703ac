/* linera-chaos sim: deterministic simulation of whole clusters. Each seed runs in its own process,
 * so a failed assertion is reported like any other failure. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/shell.h"
#include "chaos.h"
#include "check/check.h"
#include "env/worker.h"
#include "seeds.h"
#include "simulation/simulation.h"

enum { JOBS_MAX = 1024, NODES_MIN = 1, NODES_USUAL = 3 };
enum { SECOND_US = 1000 * 1000, MINUTE_US = 60 * SECOND_US };
enum { TOPOLOGY_SIZE_MAX = 64 << 10 };

#define NOT_GIVEN UINT64_MAX

struct job {
    pid_t    pid; /* 0: none */
    uint64_t seed;
};

struct batch {
    struct simulation_options options;
    const char               *trace, *topology_path;
    struct topology           topology;
    struct cli_list           faults;
    uint64_t                  from, to, jobs;
    struct job                running[JOBS_MAX];
    uint64_t                  failed;
};

/* ---- one seed ---- */

static void write_trace(void *ctx, const char *line, size_t size)
{
    (void)fwrite(line, 1, size, ctx);
}

static FILE *open_trace(const char *path)
{
    FILE *f = strcmp(path, "-") == 0 ? stderr : fopen(path, "w");

    if (f == NULL)
        fprintf(stderr, "%s: could not write \"%s\": %s\n", PROGRAM, path, strerror(errno));
    return f;
}

static int run_seed(const struct batch *b, uint64_t seed)
{
    SCOPED(buf) struct buf    report = {0};
    struct simulation_options o = b->options;
    struct simulation_result  result;

    o.seed = seed;
    if (b->trace != NULL) {
        o.trace = write_trace;
        o.trace_ctx = open_trace(b->trace);
        if (o.trace_ctx == NULL)
            return CLI_FAILED;
    }
    simulation_run(&o, &report, NULL, &result);
    if (o.trace_ctx != NULL)
        fflush(o.trace_ctx);
    printf("seed %llu %s %016llx %s", (unsigned long long)seed, result.failed ? "FAILED" : "ok",
           (unsigned long long)result.hash, buf_cstr(&report));
    return cli_finish(PROGRAM, result.failed ? CLI_VIOLATION : CLI_DONE);
}

/* ---- all seeds ---- */

static status start(struct batch *b, struct job *j, uint64_t seed)
{
    pid_t pid = fork();

    if (pid < 0)
        return status_new(ST_SYSTEM_ERROR, "could not start a process: %s", strerror(errno));
    if (pid == 0)
        _exit(run_seed(b, seed));
    *j = (struct job){.pid = pid, .seed = seed};
    return STATUS_OK;
}

/* Print the command that replays this seed. */
static void print_replay(const struct batch *b, uint64_t seed)
{
    const struct simulation_options *o = &b->options;
    SCOPED(buf) struct buf           line = {0};

    shell_put_word(&line, program_invocation_name);
    buf_printf(&line, " sim --seed %llu", (unsigned long long)seed);
    if (b->options.workers != 0)
        buf_printf(&line, " --workers %u", b->options.workers);
    if (o->topology != NULL) {
        buf_append_cstr(&line, " --topology ");
        shell_put_word(&line, b->topology_path);
    } else if (o->nodes != 0) {
        buf_printf(&line, " --nodes %zu", o->nodes);
    }
    if (o->load_us % MINUTE_US != 0)
        buf_printf(&line, " --seconds %llu", (unsigned long long)(o->load_us / SECOND_US));
    else if (o->load_us != 0)
        buf_printf(&line, " --minutes %llu", (unsigned long long)(o->load_us / MINUTE_US));
    if (o->workload != NULL)
        buf_printf(&line, " --workload %s", o->workload);
    if (o->result_cache)
        buf_append_cstr(&line, " --result-cache");
    if (o->tenants)
        buf_append_cstr(&line, " --tenants");
    for (size_t i = 0; i < b->faults.count; i++)
        buf_printf(&line, " --faults %s", b->faults.items[i]);
    fprintf(stderr, "replay: %s\n", buf_cstr(&line));
}

static void print_end(struct batch *b, const struct job *j, int how)
{
    if (WIFSIGNALED(how))
        printf("seed %llu FAILED: the process ended by signal %d\n", (unsigned long long)j->seed,
               WTERMSIG(how));
    fflush(stdout);
    if (WIFEXITED(how) && WEXITSTATUS(how) == CLI_DONE)
        return;
    b->failed++;
    print_replay(b, j->seed);
}

static bool await_one(struct batch *b)
{
    int   how;
    pid_t pid = wait(&how);

    for (size_t i = 0; pid > 0 && i < b->jobs; i++) {
        if (b->running[i].pid == pid) {
            print_end(b, &b->running[i], how);
            b->running[i].pid = 0;
        }
    }
    return pid > 0;
}

static struct job *free_job(struct batch *b)
{
    for (;;) {
        for (size_t i = 0; i < b->jobs; i++) {
            if (b->running[i].pid == 0)
                return &b->running[i];
        }
        await_one(b);
    }
}

static int run_all(struct batch *b)
{
    status st = STATUS_OK;

    fflush(stdout);
    for (uint64_t seed = b->from; st_ok(st); seed++) {
        st = start(b, free_job(b), seed);
        if (seed == b->to) /* which may be UINT64_MAX */
            break;
    }
    while (await_one(b))
        ;
    if (!st_ok(st))
        return cli_fail(PROGRAM, st);
    if (b->to > b->from)
        printf("%llu seeds, %llu failed\n", (unsigned long long)(b->to - b->from + 1),
               (unsigned long long)b->failed);
    return cli_finish(PROGRAM, b->failed > 0 ? CLI_VIOLATION : CLI_DONE);
}

/* ---- the command line ---- */

static bool take_faults(const struct cli_list *names, uint32_t *out)
{
    *out = names->count == 0 ? (1u << SIMULATION_FAULT_COUNT) - 1 : 0;
    for (size_t i = 0; i < names->count; i++) {
        int f = 0;

        if (strcmp(names->items[i], "none") == 0)
            continue;
        while (f < SIMULATION_FAULT_COUNT &&
               strcmp(names->items[i], simulation_fault_name((enum simulation_fault)f)) != 0)
            f++;
        if (f == SIMULATION_FAULT_COUNT)
            return false;
        *out |= 1u << f;
    }
    return true;
}

static int refuse_fault(void)
{
    SCOPED(buf) struct buf names = {0};

    for (int f = 0; f < SIMULATION_FAULT_COUNT; f++)
        buf_printf(&names, "%s, ", simulation_fault_name((enum simulation_fault)f));
    return cli_usage_error(PROGRAM, "--faults must be one of %snone", buf_cstr(&names));
}

static status read_topology(struct batch *b)
{
    static char text[TOPOLOGY_SIZE_MAX + 1];
    FILE       *f = fopen(b->topology_path, "r");
    size_t      size = f != NULL ? fread(text, 1, sizeof text, f) : 0;
    status      st = STATUS_OK;

    if (f == NULL || ferror(f))
        st = status_new(ST_SYSTEM_ERROR, "%s", strerror(errno));
    else if (size > TOPOLOGY_SIZE_MAX)
        st = status_new(ST_LIMIT_EXCEEDED, "maximum is %d bytes", TOPOLOGY_SIZE_MAX);
    else
        st = topology_parse(slice_make(text, size), &b->topology);
    if (f != NULL)
        fclose(f);
    b->options.topology = &b->topology;
    return status_wrap(st, "could not read the topology \"%s\"", b->topology_path);
}

int sim_main(int argc, char **argv)
{
    static struct batch     b;
    uint64_t                seed = 1, nodes = NOT_GIVEN, minutes = NOT_GIVEN, seconds = NOT_GIVEN;
    uint64_t                workers = NOT_GIVEN;
    const char             *seeds = NULL;
    const struct cli_option table[] = {
        {"seed", 0, CLI_NUMBER, "N",
         "random seed; the same seed reproduces the same run (default: 1)", NULL, &seed},
        {"seeds", 0, CLI_TEXT, "A..B", "run each seed in this range", NULL, &seeds},
        {"nodes", 'n', CLI_NUMBER, "N",
         "number of nodes (default: 3; for backup, chosen by the seed)", NULL, &nodes},
        {"workers", 0, CLI_NUMBER, "N",
         "number of workers per node (default: 1 to 4, chosen by the seed)", NULL, &workers},
        {"topology", 0, CLI_TEXT, "FILE",
         "file that defines regions, their nodes, and the distances between them", NULL,
         &b.topology_path},
        {"minutes", 0, CLI_NUMBER, "M",
         "simulated minutes of fault injection (default: 1; for backup, 6 s)", NULL, &minutes},
        {"seconds", 0, CLI_NUMBER, "S", "like --minutes, but in seconds", NULL, &seconds},
        {"workload", 'w', CLI_CHOICE, "MODEL", "workload to run; default: chosen by the seed",
         CHECK_MODELS "|backup|replication", &b.options.workload},
        {"faults", 'f', CLI_LIST, "FAULT", "inject only this fault; can be repeated (default: all)",
         NULL, &b.faults},
        {"result-cache", 0, CLI_FLAG, NULL, "force the result cache on in all clients", NULL,
         &b.options.result_cache},
        {"tenants", 0, CLI_FLAG, NULL, "run the clients with CPU weights and a disk quota", NULL,
         &b.options.tenants},
        {"jobs", 'j', CLI_NUMBER, "N", "number of seeds to run in parallel (default: 1)", NULL,
         &b.jobs},
        {"trace", 0, CLI_TEXT, "FILE", "write all nodes' logs and the injected faults to this file",
         NULL, &b.trace},
        {0},
    };
    const struct cli cli = {PROGRAM, "sim [--seed N | --seeds A..B] [options]",
                            "Simulate whole clusters under faults, and check the results.", table,
                            0};
    const char     **positional;
    size_t           count;
    int              code;
    status           st;

    b.jobs = 1;
    if (!cli_parse(&cli, argc, argv, &positional, &count, &code))
        return code;
    b.from = b.to = seed;
    if (seeds != NULL && !seeds_parse(seeds, &b.from, &b.to))
        return cli_usage_error(PROGRAM, "--seeds must be a range such as 1..100, not \"%s\"",
                               seeds);
    if (!take_faults(&b.faults, &b.options.faults))
        return refuse_fault();
    if (b.topology_path != NULL && nodes != NOT_GIVEN)
        return cli_usage_error(
            PROGRAM, "--nodes cannot be used with --topology, which sets the number of nodes");
    if (b.topology_path == NULL && b.faults.count > 0 &&
        b.options.faults >> SIMULATION_LOCAL_FAULT_COUNT != 0)
        return cli_usage_error(PROGRAM, "region faults require --topology");
    if ((nodes != NOT_GIVEN && (nodes < NODES_MIN || nodes > SIMULATION_LOCAL_NODES_MAX)) ||
        b.jobs < 1 || b.jobs > JOBS_MAX)
        return cli_usage_error(PROGRAM, "--nodes must be from %d to %d, and --jobs from 1 to %d",
                               NODES_MIN, SIMULATION_LOCAL_NODES_MAX, JOBS_MAX);
    if (workers != NOT_GIVEN && (workers < 1 || workers > WORKERS_MAX))
        return cli_usage_error(PROGRAM, "--workers must be from 1 to %d", WORKERS_MAX);
    b.options.workers = workers != NOT_GIVEN ? (unsigned)workers : 0;
    if (minutes != NOT_GIVEN && seconds != NOT_GIVEN)
        return cli_usage_error(PROGRAM, "--minutes and --seconds cannot be used together");
    if (b.trace != NULL && b.to > b.from)
        return cli_usage_error(PROGRAM, "--trace requires a single --seed");
    st = b.topology_path != NULL ? read_topology(&b) : STATUS_OK;
    if (!st_ok(st))
        return cli_fail(PROGRAM, st);
    if (b.options.workload == NULL ||
        strcmp(b.options.workload, "backup") != 0) { /* it has its own default */
        b.options.nodes = NODES_USUAL;
        b.options.load_us = MINUTE_US;
    }
    if (nodes != NOT_GIVEN)
        b.options.nodes = nodes;
    if (minutes != NOT_GIVEN)
        b.options.load_us = minutes * MINUTE_US;
    if (seconds != NOT_GIVEN)
        b.options.load_us = seconds * SECOND_US;
    return run_all(&b);
}
