#include "parameters.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "assertion.h"
#include "client/credentials.h"
#include "demo.h"
#include "tpch.h"

enum { CLIENTS_DEFAULT = 8, CLIENTS_MAX = 20000, DURATION_DEFAULT_US = 30000000 };
#define TPCH_HOURS UINT64_C(24)

/* Raw values that the parser fills in addition to struct options. */
struct words {
    const char *protocol, *isolation, *on_error, *format, *scale;
    bool        no_header;
};

/* Returns false, for a caller that has just printed a usage error. */
static bool refused(int exit)
{
    (void)exit;
    return false;
}

/* ---- options of one workload ---- */

/* An option shared by several workloads has one entry for each. Errors name the first. */
struct owned_number {
    const char *option, *workload; /* workload: a prefix of its name */
    uint64_t   *value;
    uint64_t    in_init, in_run; /* defaults; NOT_GIVEN: taken from the tables */
};

static const struct owned_number *find_owned(const struct owned_number *numbers, size_t count,
                                             const uint64_t *value, const char *workload)
{
    for (size_t i = 0; i < count; i++) {
        if (numbers[i].value == value &&
            strncmp(numbers[i].workload, workload, strlen(numbers[i].workload)) == 0)
            return &numbers[i];
    }
    return NULL;
}

static bool own_numbers(struct parsed *p)
{
    struct options           *o = &p->options;
    const struct owned_number numbers[] = {
        {"keys", "kv", &o->keys, 100000, NOT_GIVEN},
        {"keys", "ycsb", &o->keys, 100000, NOT_GIVEN},
        {"keys", "scan", &o->keys, 1000000, NOT_GIVEN},
        {"value-size", "kv", &o->value_size, 100, 100},
        {"value-size", "ycsb", &o->value_size, 100, 100},
        {"value-size", "insert", &o->value_size, 100, 100},
        {"reads", "kv", &o->reads, 95, 95},
        {"accounts", "bank", &o->accounts, 1000, NOT_GIVEN},
        {"audits", "bank", &o->audits, 5, 5},
        {"scale", "tpcb", &o->scale, 1, NOT_GIVEN},
        {"documents", "jsonb", &o->documents, 100000, NOT_GIVEN},
        {"warehouses", "tpcc", &o->warehouses, 1, NOT_GIVEN},
        {"shards", "insert", &o->shards, NOT_GIVEN, NOT_GIVEN},
        {"scan-length", "scan", &o->scan_length, 1000, 1000},
    };

    for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
        const struct owned_number *n = &numbers[i];
        const struct owned_number *own =
            find_owned(numbers, ARRAY_LEN(numbers), n->value, p->workload->name);

        if (*n->value != NOT_GIVEN && own == NULL) {
            cli_usage_error(PROGRAM, "--%s applies only to the %s workload", n->option,
                            n->workload);
            return false;
        }
        if (*n->value == NOT_GIVEN && own != NULL)
            *n->value = p->run ? own->in_run : own->in_init;
    }
    return true;
}

static bool own_words(struct parsed *p)
{
    struct options *o = &p->options;
    bool            kv = p->workload == &kv_workload, bank = p->workload == &bank_workload;

    if (o->distribution != NULL && !kv)
        return refused(cli_usage_error(PROGRAM, "--distribution applies only to the kv workload"));
    if (o->locking != NULL && !bank)
        return refused(cli_usage_error(PROGRAM, "--locking applies only to the bank workload"));
    if (o->step_by_step && p->workload != &tpcb_workload)
        return refused(
            cli_usage_error(PROGRAM, "--step-by-step applies only to the tpcb workload"));
    if (o->think && p->workload != &tpcc_workload)
        return refused(cli_usage_error(PROGRAM, "--think applies only to the tpcc workload"));
    if (o->procedures && (p->workload != &tpcc_workload || !p->run))
        return refused(cli_usage_error(PROGRAM, "--procedures applies only to \"run tpcc\""));
    if (o->action != NULL && p->workload != &jsonb_workload)
        return refused(cli_usage_error(PROGRAM, "--action applies only to the jsonb workload"));
    if (p->workload == &jsonb_workload && o->action == NULL)
        o->action = "update";
    if (kv && o->distribution == NULL)
        o->distribution = "uniform";
    if (bank && o->locking == NULL)
        o->locking = "for-update";
    if (o->reference != NULL && p->workload != &tpch_workload)
        return refused(cli_usage_error(PROGRAM, "--reference applies only to the tpch workload"));
    /* Without locks, only SERIALIZABLE isolates two transfers. */
    if (bank && strcmp(o->locking, "none") == 0 && o->isolation == NULL)
        o->isolation = "serializable";
    return true;
}

/* ---- all options ---- */

static void take_words(struct options *o, const struct words *w)
{
    o->protocol = w->protocol == NULL                    ? PROTOCOL_PREPARED
                  : strcmp(w->protocol, "simple") == 0   ? PROTOCOL_SIMPLE
                  : strcmp(w->protocol, "extended") == 0 ? PROTOCOL_EXTENDED
                                                         : PROTOCOL_PREPARED;
    if (w->isolation != NULL)
        o->isolation = strcmp(w->isolation, "repeatable-read") == 0  ? "repeatable read"
                       : strcmp(w->isolation, "read-committed") == 0 ? "read committed"
                                                                     : "serializable";
    o->stop_on_error = w->on_error == NULL || strcmp(w->on_error, "stop") == 0;
    o->format = isatty(STDOUT_FILENO) ? TABLE_FORMAT_TABLE : TABLE_FORMAT_TSV;
    if (w->format != NULL)
        table_format_parse(w->format, &o->format);
    o->header = !w->no_header && (w->format != NULL || isatty(STDOUT_FILENO));
}

/* For tpcb the scale counts branches; tpch and tpcc also accept fractions. */
static bool take_scale(struct parsed *p, const char *text)
{
    struct options *o = &p->options;
    bool            fractional = p->workload == &tpch_workload || p->workload == &tpcc_workload;
    char           *end;
    double          scale;

    o->scale_factor = 1;
    if (text == NULL)
        return true;
    scale = strtod(text, &end);
    if (end == text || *end != '\0' || !(scale >= 0) || scale > 1e9 ||
        (!fractional && scale != floor(scale)))
        return refused(cli_usage_error(PROGRAM, "--scale: \"%s\" is not a number%s", text,
                                       fractional ? "" : " of branches"));
    if (fractional)
        o->scale_factor = scale;
    else
        o->scale = (uint64_t)scale;
    return true;
}

/* By default, run each query once, however long it takes. */
static void tpch_defaults(struct parsed *p)
{
    struct options *o = &p->options;

    if (p->workload != &tpch_workload)
        return;
    if (o->clients == NOT_GIVEN)
        o->clients = 1;
    if (o->operations == NOT_GIVEN && o->duration_us == NOT_GIVEN) {
        o->operations = TPCH_QUERIES * o->clients;
        o->duration_us = TPCH_HOURS * 3600000000;
    }
}

static bool accept(const struct parsed *p)
{
    const struct options *o = &p->options;

    if (o->clients < 1 || o->clients > CLIENTS_MAX)
        return refused(cli_usage_error(PROGRAM, "--clients must be from 1 to %d", CLIENTS_MAX));
    if (o->duration_us == 0)
        return refused(cli_usage_error(PROGRAM, "--duration must be greater than 0"));
    if (o->operations == 0)
        return refused(cli_usage_error(PROGRAM, "--operations must be at least 1"));
    if (o->rate > 1000000000)
        return refused(cli_usage_error(PROGRAM, "--rate must be at most 1000000000"));
    if (o->drop && p->run)
        return refused(cli_usage_error(PROGRAM, "--drop applies only to init"));
    if (o->shards != NOT_GIVEN && p->run)
        return refused(cli_usage_error(PROGRAM, "--shards applies only to init"));
    if (!p->demo && o->ranges != NOT_GIVEN)
        return refused(cli_usage_error(PROGRAM, "--ranges applies only to demo"));
    if (p->demo && (o->ranges < 1 || o->ranges > MIN(o->keys, (uint64_t)DEMO_RANGES_MAX)))
        return refused(cli_usage_error(PROGRAM, "--ranges must be from 1 to %d, and at most --keys",
                                       DEMO_RANGES_MAX));
    return p->workload->accept(o);
}

static bool take_positional(struct parsed *p, const char **positional, size_t count)
{
    p->demo = count > 0 && strcmp(positional[0], "demo") == 0;
    if (p->demo) {
        p->workload = &scan_workload;
        return count == 1 || refused(cli_usage_error(PROGRAM, "demo does not take a workload"));
    }
    if (count < 2)
        return refused(
            cli_usage_error(PROGRAM, "specify init WORKLOAD, run WORKLOAD, demo or engine"));
    p->run = strcmp(positional[0], "run") == 0;
    if (!p->run && strcmp(positional[0], "init") != 0)
        return refused(cli_usage_error(
            PROGRAM, "the command must be init, run, demo or engine, not \"%s\"", positional[0]));
    p->workload = workload_by_name(positional[1]);
    return p->workload != NULL;
}

static void set_defaults(struct parsed *p)
{
    *p = (struct parsed){.options = {
                             .clients = NOT_GIVEN,
                             .documents = NOT_GIVEN,
                             .duration_us = NOT_GIVEN,
                             .operations = NOT_GIVEN,
                             .seed = 1,
                             .keys = NOT_GIVEN,
                             .value_size = NOT_GIVEN,
                             .reads = NOT_GIVEN,
                             .accounts = NOT_GIVEN,
                             .audits = NOT_GIVEN,
                             .scale = NOT_GIVEN,
                             .warehouses = NOT_GIVEN,
                             .shards = NOT_GIVEN,
                             .ranges = NOT_GIVEN,
                             .scan_length = NOT_GIVEN,
                         }};
}

/* Fill in what the command line left open, and check the options against the workload. */
static bool complete_options(struct parsed *p, const struct words *w)
{
    struct options *o = &p->options;

    take_words(o, w);
    if (p->demo && o->ranges == NOT_GIVEN)
        o->ranges = DEMO_RANGES_DEFAULT;
    tpch_defaults(p);
    if (o->clients == NOT_GIVEN)
        o->clients = CLIENTS_DEFAULT;
    if (o->duration_us == NOT_GIVEN)
        o->duration_us = DURATION_DEFAULT_US;
    if (!take_scale(p, w->scale) || !own_numbers(p) || !own_words(p) || !accept(p))
        return false;
    if (o->procedures)
        p->workload = &tpcc_procedures_workload;
    return true;
}

/* Returns CLI_DONE, or the exit code. */
static int take_connection(struct arena *arena, struct parsed *p)
{
    struct connection_flags *f = &p->connection;
    int code = connection_flags_apply(f, PROGRAM, p->demo ? CONNECTION_BOTH : CONNECTION_SQL);

    /* Connections that specify their own host need LINERA_URL too. */
    p->options.url = connection_flags_merge(
        arena, f, connection_flags_name_server(f) ? f->url : getenv("LINERA_URL"));
    return code;
}

bool parameters_parse(struct arena *arena, int argc, char **argv, struct parsed *p, int *exit)
{
    struct options         *o = &p->options;
    struct words            w = {0};
    const struct cli_option table[] = {
        CONNECTION_OPTIONS(&p->connection, false),
        {"spread", 0, CLI_FLAG, NULL, "distribute the clients over the hosts in the URL", NULL,
         &o->spread},
        {"clients", 'c', CLI_NUMBER, "N",
         "number of connections, each running one operation at a time (default: 8)", NULL,
         &o->clients},
        {"duration", 'd', CLI_DURATION, "TIME", "measurement duration (default: 30s)", NULL,
         &o->duration_us},
        {"warmup", 'w', CLI_DURATION, "TIME", "warm-up duration before measuring (default: 0)",
         NULL, &o->warmup_us},
        {"operations", 'n', CLI_NUMBER, "N",
         "stop after this many operations or --duration, whichever comes first", NULL,
         &o->operations},
        {"rate", 'r', CLI_NUMBER, "R",
         "target operations per second; latency is measured from the scheduled start", NULL,
         &o->rate},
        {"seed", 0, CLI_NUMBER, "S", "random seed (default: 1)", NULL, &o->seed},
        {"protocol", 'P', CLI_CHOICE, "HOW", "query protocol; default: prepared",
         "simple|extended|prepared", &w.protocol},
        {"isolation", 0, CLI_CHOICE, "LEVEL",
         "isolation level of all transactions; default: the server's",
         "serializable|repeatable-read|read-committed", &w.isolation},
        {"max-tries", 0, CLI_NUMBER, "N",
         "maximum attempts for an operation that hits conflicts (default: no limit)", NULL,
         &o->tries_max},
        {"on-error", 0, CLI_CHOICE, "WHAT",
         "whether other errors end the run or are only counted; default: stop", "stop|continue",
         &w.on_error},
        {"format", 'F', CLI_CHOICE, "FORMAT", "summary format; default: table, or tsv in a pipe",
         TABLE_FORMATS, &w.format},
        {"no-header", 0, CLI_FLAG, NULL, "omit the column headers", NULL, &w.no_header},
        {"progress", 'p', CLI_FLAG, NULL,
         "print progress every second, even if stderr is not a terminal", NULL, &o->progress},
        {"hdr", 0, CLI_TEXT, "FILE", "write an HdrHistogram interval log to this file", NULL,
         &o->hdr_path},
        {"compare", 0, CLI_TEXT, "FILE", "print ratios to a result saved with --format json", NULL,
         &o->compare_path},
        {"assert", 'a', CLI_LIST, "TEST",
         "exit with 5 unless this condition holds, such as p99<20ms; can be repeated", NULL,
         &o->assertions},
        {"no-check", 0, CLI_FLAG, NULL, "skip the consistency checks after the run", NULL,
         &o->no_check},
        {"drop", 0, CLI_FLAG, NULL, "init: drop the workload's tables first", NULL, &o->drop},
        {"keys", 0, CLI_NUMBER, "N",
         "kv, ycsb, scan: number of keys (default: 100000 for init, 1000000 for init scan, all for "
         "run)",
         NULL, &o->keys},
        {"value-size", 0, CLI_SIZE, "SIZE", "kv, ycsb, insert: size of each value (default: 100)",
         NULL, &o->value_size},
        {"reads", 0, CLI_NUMBER, "PERCENT",
         "kv: percentage of reads; the rest are writes (default: 95)", NULL, &o->reads},
        {"distribution", 0, CLI_CHOICE, "KIND", "kv: key distribution; default: uniform",
         "uniform|zipf|latest", &o->distribution},
        {"accounts", 0, CLI_NUMBER, "N",
         "bank: number of accounts that init creates (default: 1000)", NULL, &o->accounts},
        {"audits", 0, CLI_NUMBER, "PERCENT",
         "bank: percentage of audits; the rest are transfers (default: 5)", NULL, &o->audits},
        {"locking", 0, CLI_CHOICE, "HOW",
         "bank: how a transfer reads the balances; default: for-update", "for-update|none",
         &o->locking},
        {"scale", 's', CLI_TEXT, "N",
         "init: N times 100000 accounts (tpcb), 1500000 orders (tpch), 100000 items (tpcc) "
         "(default: 1)",
         NULL, &w.scale},
        {"step-by-step", 0, CLI_FLAG, NULL, "tpcb: one round trip per statement, as in pgbench",
         NULL, &o->step_by_step},
        {"reference", 0, CLI_TEXT, "URL", "tpch: compare query results with those of this server",
         NULL, &o->reference},
        {"documents", 0, CLI_NUMBER, "N",
         "jsonb: number of documents (default: 100000 for init, all for run)", NULL, &o->documents},
        {"action", 0, CLI_CHOICE, "WHAT", "jsonb: operation to run; default: update",
         "update|contains|extract", &o->action},
        {"warehouses", 0, CLI_NUMBER, "N",
         "tpcc: number of warehouses (default: 1 for init, all for run)", NULL, &o->warehouses},
        {"think", 0, CLI_FLAG, NULL, "tpcc: wait for keying and think times", NULL, &o->think},
        {"procedures", 0, CLI_FLAG, NULL, "tpcc: run each transaction as one CALL", NULL,
         &o->procedures},
        {"shards", 0, CLI_NUMBER, "N", "insert: have init create a hash-sharded key with N shards",
         NULL, &o->shards},
        {"scan-length", 0, CLI_NUMBER, "N", "scan: rows per scan (default: 1000)", NULL,
         &o->scan_length},
        {"ranges", 0, CLI_NUMBER, "N", "demo: number of ranges in the table (default: 10)", NULL,
         &o->ranges},
        {0},
    };
    const struct cli cli = {
        PROGRAM, "init|run WORKLOAD [options], demo [options], or engine [options]",
        "Benchmark LineraDB or PostgreSQL. Workloads: " WORKLOAD_NAMES ".", table, 2};
    const char **positional;
    size_t       count;

    set_defaults(p);
    if (!cli_parse(&cli, argc, argv, &positional, &count, exit))
        return false;
    *exit = CLI_USAGE;
    if (!take_positional(p, positional, count) || !complete_options(p, &w))
        return false;
    *exit = take_connection(arena, p);
    return *exit == CLI_DONE;
}

/* ---- JSON ---- */

static void add_number(cJSON *to, const char *name, uint64_t value)
{
    if (value != NOT_GIVEN)
        cJSON_AddNumberToObject(to, name, (double)value);
}

static void add_text(cJSON *to, const char *name, const char *value)
{
    if (value != NULL)
        cJSON_AddStringToObject(to, name, value);
}

cJSON *parameters_json(const struct options *o, const struct workload *w)
{
    static const char *const protocols[] = {"simple", "extended", "prepared"};
    cJSON                   *out = cJSON_CreateObject();

    add_number(out, "clients", o->clients);
    cJSON_AddNumberToObject(out, "duration_s", (double)o->duration_us / 1e6);
    cJSON_AddNumberToObject(out, "warmup_s", (double)o->warmup_us / 1e6);
    add_number(out, "operations", o->operations);
    add_number(out, "rate_per_second", o->rate > 0 ? o->rate : NOT_GIVEN);
    add_number(out, "seed", o->seed);
    add_text(out, "protocol", protocols[o->protocol]);
    add_text(out, "isolation", o->isolation);
    add_number(out, "tries_max", o->tries_max > 0 ? o->tries_max : NOT_GIVEN);
    add_number(out, "keys", o->keys);
    add_number(out, "value_size_bytes", o->value_size);
    add_number(out, "reads_percent", o->reads);
    add_text(out, "distribution", o->distribution);
    add_number(out, "audits_percent", o->audits);
    add_text(out, "locking", o->locking);
    add_number(out, "documents", o->documents);
    add_text(out, "action", o->action);
    add_number(out, "warehouses", o->warehouses);
    add_number(out, "scan_length", o->scan_length);
    if (o->spread)
        cJSON_AddTrueToObject(out, "spread");
    if (w == &tpcc_workload || w == &tpcc_procedures_workload)
        cJSON_AddBoolToObject(out, "think", o->think);
    if (o->procedures)
        cJSON_AddTrueToObject(out, "procedures");
    if (w == &tpcb_workload)
        cJSON_AddBoolToObject(out, "step_by_step", o->step_by_step);
    return out;
}
