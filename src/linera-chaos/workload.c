/* linera-chaos workload: runs clients, and writes their history to standard output. */
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos.h"
#include "check/check.h"
#include "clock.h"
#include "load.h"

enum { TICK_US = 50000, CLIENTS_MAX = 1000, KEY_SIZE_MAX = 100000 };

/* Only the signal handler needs this. */
static struct load *interrupted;

static void on_interrupt(int signal_number)
{
    (void)signal_number;
    load_abort(interrupted);
}

static void print_progress(const struct load *l)
{
    fprintf(stderr, "%.0f s  %llu ok, %llu failed, %llu of unknown outcome\n",
            (double)(clock_now_ns() - l->started_ns) / 1e9, (unsigned long long)l->work.ok,
            (unsigned long long)l->work.failed, (unsigned long long)l->work.unknown);
}

static void run(struct load *l, uint64_t duration_us, bool progress)
{
    uint64_t next_s = 1;

    load_start(l);
    for (;;) {
        uint64_t passed_us = (clock_now_ns() - l->started_ns) / 1000;

        if (passed_us >= duration_us || load_is_done(l))
            break;
        clock_sleep_us(MIN(TICK_US, duration_us - passed_us));
        if (progress && passed_us / 1000000 >= next_s) {
            print_progress(l);
            next_s = passed_us / 1000000 + 1;
        }
    }
    load_stop(l);
}

static int conclude(const struct load *l)
{
    if (atomic_load(&l->aborted))
        return CLI_INTERRUPTED;
    if (l->work.ok > 0)
        return CLI_DONE;
    fprintf(stderr, "%s: no operation succeeded; the first error: %s\n", PROGRAM,
            l->work.first_error);
    return CLI_FAILED;
}

static int record(const struct workload *w, const struct load_options *o, uint64_t duration_us,
                  bool progress)
{
    struct recorder recorder;
    struct load     l;
    status          st;
    int             code;

    recorder_init(&recorder, stdout);
    TRY(st, load_open(&l, w, o, &recorder), out);
    interrupted = &l;
    signal(SIGINT, on_interrupt);
    signal(SIGTERM, on_interrupt);
    run(&l, duration_us, progress);
    st = load_complete(&l);
    if (progress)
        print_progress(&l);

out:
    code = st_ok(st) ? conclude(&l) : cli_fail(PROGRAM, st);
    load_close(&l);
    recorder_close(&recorder);
    return code;
}

/* Returns false after printing a usage error. */
static bool accept(const struct load_options *o, const char *name)
{
    const struct {
        const char *option;
        uint64_t    value, least, most;
    } limits[] = {
        {"clients", o->clients, 1, CLIENTS_MAX},
        {"keys", o->keys, strcmp(name, "bank") == 0 || strcmp(name, "sums") == 0 ? 2 : 1,
         LOAD_KEYS_MAX},
        {"writes-per-key", o->key_size, 1, KEY_SIZE_MAX},
        {"timeout", o->timeout_us, 1000, 3600000000},
    };

    for (size_t i = 0; i < ARRAY_LEN(limits); i++) {
        if (limits[i].value < limits[i].least || limits[i].value > limits[i].most) {
            cli_usage_error(PROGRAM, "--%s must be from %llu to %llu", limits[i].option,
                            (unsigned long long)limits[i].least,
                            (unsigned long long)limits[i].most);
            return false;
        }
    }
    return true;
}

int workload_main(int argc, char **argv)
{
    struct load_options     o = {.isolation = "serializable",
                                 .clients = 10,
                                 .keys = 8,
                                 .key_size = 64,
                                 .operations = UINT64_MAX,
                                 .seed = 1,
                                 .timeout_us = 10000000};
    uint64_t                duration_us = 30000000;
    bool                    progress = false;
    const struct cli_option table[] = {
        CONNECTION_OPTIONS(&o.connection, false),
        {"clients", 'c', CLI_NUMBER, "N",
         "number of clients, each running one operation at a time (default: 10)", NULL, &o.clients},
        {"duration", 'd', CLI_DURATION, "TIME", "duration of the run (default: 30s)", NULL,
         &duration_us},
        {"operations", 'n', CLI_NUMBER, "N",
         "stop after this many operations or --duration, whichever comes first", NULL,
         &o.operations},
        {"rate", 'r', CLI_NUMBER, "R", "operations per second (default: no limit)", NULL, &o.rate},
        {"keys", 'k', CLI_NUMBER, "K", "number of keys in use at a time (default: 8)", NULL,
         &o.keys},
        {"writes-per-key", 0, CLI_NUMBER, "N", "replace a key after this many writes (default: 64)",
         NULL, &o.key_size},
        {"isolation", 0, CLI_CHOICE, "LEVEL", "isolation level; default: serializable",
         "serializable|repeatable-read|read-committed", &o.isolation},
        {"timeout", 't', CLI_DURATION, "TIME",
         "time after which an operation's outcome is recorded as unknown (default: 10s)", NULL,
         &o.timeout_us},
        {"seed", 0, CLI_NUMBER, "S", "random seed (default: 1)", NULL, &o.seed},
        {"progress", 'p', CLI_FLAG, NULL,
         "print progress every second, even if stderr is not a terminal", NULL, &progress},
        {0},
    };
    const struct cli cli = {PROGRAM, "workload " CHECK_MODELS " [options] > history.ndjson",
                            "Run a workload on a database, and record what the clients observe.",
                            table, 1};
    const char     **positional;
    size_t           count;
    int              code;

    if (!cli_parse(&cli, argc, argv, &positional, &count, &code))
        return code;
    if (count == 0 || workload_find(positional[0]) == NULL)
        return cli_usage_error(PROGRAM, "the workload must be one of %s", CHECK_MODELS);
    if (!accept(&o, positional[0]))
        return CLI_USAGE;
    code = connection_flags_apply(&o.connection, PROGRAM, CONNECTION_SQL);
    if (code != CLI_DONE)
        return code;
    return record(workload_find(positional[0]), &o, duration_us, progress || isatty(STDERR_FILENO));
}
