/* linera-chaos inject, heal and status: manual fault injection. */
#include <inttypes.h>
#include <signal.h>
#include <stdatomic.h>
#include <string.h>
#include <unistd.h>

#include "base/format.h"
#include "chaos.h"
#include "client/connection_flags.h"
#include "client/table.h"
#include "clock.h"
#include "fault.h"
#include "http.h"

enum { TICK_US = 50000, ASK_MS = 2000 };

#define READY_US UINT64_C(60000000)

/* ---- which cluster ---- */

struct cluster_words {
    const char             *where;
    struct connection_flags connection;
};

#define CLUSTER_OPTIONS(w)                                                                         \
    {"cluster",                                                                                    \
     0,                                                                                            \
     CLI_TEXT,                                                                                     \
     "DIR|URLS",                                                                                   \
     "linera-cluster directory, or control plane URLs (default: LINERA_CLUSTER, LINERA_HTTP)",     \
     NULL,                                                                                         \
     &(w)->where},                                                                                 \
        CONNECTION_OPTIONS(&(w)->connection, false)

/* Returns false if the program should exit with *code. */
static bool locate(struct cluster_words *w, int *code)
{
    struct connection_flags *f = &w->connection;

    if (w->where != NULL && (f->http != NULL || connection_flags_name_server(f)))
        *code = cli_usage_error(PROGRAM,
                                "--cluster cannot be used with --http, --url, --host or --port");
    else
        *code = connection_flags_apply(f, PROGRAM, CONNECTION_CONTROL);
    if (w->where == NULL)
        w->where = f->http;
    return *code == CLI_DONE;
}

/* ---- inject ---- */

static atomic_bool interrupted;

static void on_interrupt(int signal_number)
{
    (void)signal_number;
    atomic_store(&interrupted, true);
}

struct inject_words {
    const char          *kind, *target, *by;
    struct cluster_words cluster;
    uint64_t             jitter_us, percent, for_us, seed;
};

/* Accepts "-100ms", because clocks can be set back. */
static status parse_by(const struct inject_words *w, struct fault *f)
{
    bool     back = w->by != NULL && w->by[0] == '-';
    uint64_t us;

    if (w->by == NULL) {
        f->ms = 50;
        return STATUS_OK;
    }
    TRY_RETURN(format_parse_duration_us(slice_cstr(w->by + back), &us));
    f->ms = (int64_t)(us / 1000) * (back ? -1 : 1);
    return STATUS_OK;
}

static status make_fault(const struct cluster *c, const struct inject_words *w, struct prng *rng,
                         struct fault *f)
{
    f->for_us = w->for_us;
    if (f->kind == FAULT_PARTITION)
        return fault_parse_partition(c, w->target, rng, f);
    TRY_RETURN(fault_parse_victims(c, w->target, rng, &f->victims));
    if (f->victims == fault_region(c, w->target))
        f->spared = f->victims;
    if (f->kind == FAULT_ISOLATE)
        fault_isolate(c, f->victims, f);
    if (f->kind == FAULT_LOSS)
        f->percent = w->percent;
    if (f->kind == FAULT_DELAY || f->kind == FAULT_CLOCK_SKEW || f->kind == FAULT_DISK_SLOW)
        TRY_RETURN(parse_by(w, f));
    f->jitter_ms = w->jitter_us / 1000;
    return STATUS_OK;
}

static status hold(struct cluster *c, const struct fault *f)
{
    uint64_t until_ns = clock_now_ns() + f->for_us * 1000;

    signal(SIGINT, on_interrupt);
    signal(SIGTERM, on_interrupt);
    while (clock_now_ns() < until_ns && !atomic_load(&interrupted))
        clock_sleep_us(TICK_US);
    return fault_heal(c, f);
}

static status inject(struct cluster *c, const struct inject_words *w, struct fault *f)
{
    SCOPED(buf) struct buf text = {0};
    struct prng            rng;

    prng_init(&rng, w->seed);
    TRY_RETURN(cluster_connect(c, w->cluster.where));
    TRY_RETURN(make_fault(c, w, &rng, f));
    TRY_RETURN(fault_inject(c, f, &rng));
    fault_describe(&text, c, f);
    printf("%s\n", buf_cstr(&text));
    fflush(stdout);
    return f->for_us > 0 ? hold(c, f) : STATUS_OK;
}

int inject_main(int argc, char **argv)
{
    struct inject_words     w = {.percent = 20, .seed = clock_now_ns()};
    const struct cli_option table[] = {
        CLUSTER_OPTIONS(&w.cluster),
        {"for", 0, CLI_DURATION, "TIME",
         "heal the fault after this time (default: keep it until heal)", NULL, &w.for_us},
        {"by", 0, CLI_TEXT, "TIME",
         "delay, disk-slow, clock-skew: amount; negative sets the clock back (default: 50ms)", NULL,
         &w.by},
        {"jitter", 0, CLI_DURATION, "TIME", "delay: maximum additional random delay", NULL,
         &w.jitter_us},
        {"percent", 0, CLI_NUMBER, "N", "loss: percentage of messages to drop (default: 20)", NULL,
         &w.percent},
        {"seed", 0, CLI_NUMBER, "S", "random seed (default: different each time)", NULL, &w.seed},
        {0},
    };
    const struct cli cli = {PROGRAM, "inject FAULT TARGET [options]",
                            "Faults: kill, pause, partition, isolate, delay, loss, clock-skew, "
                            "disk-slow, disk-full, disk-error, corrupt-sst.\n"
                            "Targets: nodes (2 or 1,3), a region, leader, random, all; for a "
                            "partition: groups (\"1|2,3\") or " FAULT_SHAPES ".",
                            table, 2};
    struct cluster   c = {0};
    struct fault     f = {0};
    const char     **positional;
    size_t           count;
    int              code;
    status           st;

    if (!cli_parse(&cli, argc, argv, &positional, &count, &code))
        return code;
    if (count < 2 || !fault_parse_kind(positional[0], &f.kind))
        return cli_usage_error(PROGRAM, "specify a fault and a target, such as: inject kill 2");
    if (w.percent > 100)
        return cli_usage_error(PROGRAM, "--percent must be at most 100");
    if (!locate(&w.cluster, &code))
        return code;
    w.target = positional[1];
    st = inject(&c, &w, &f);
    code = atomic_load(&interrupted)                       ? CLI_INTERRUPTED
           : status_code(st) == ST_INVALID_PARAMETER_VALUE ? CLI_USAGE
                                                           : CLI_DONE;
    if (!st_ok(st)) {
        int failed = cli_fail(PROGRAM, st);

        code = code == CLI_DONE ? failed : code;
    }
    cluster_disconnect(&c);
    return code;
}

/* ---- heal ---- */

int heal_main(int argc, char **argv)
{
    struct cluster_words    w = {0};
    uint64_t                timeout_us = READY_US;
    const struct cli_option table[] = {
        CLUSTER_OPTIONS(&w),
        {"timeout", 't', CLI_DURATION, "TIME",
         "maximum time for all nodes to become ready (default: 60s)", NULL, &timeout_us},
        {0},
    };
    const struct cli cli = {PROGRAM, "heal [options]",
                            "Start stopped nodes, resume paused nodes, end all faults, and wait "
                            "until every node is ready.",
                            table, 0};
    struct cluster   c = {0};
    const char     **positional;
    size_t           count;
    int              code;
    status           st;

    if (!cli_parse(&cli, argc, argv, &positional, &count, &code) || !locate(&w, &code))
        return code;
    st = cluster_connect(&c, w.where);
    if (st_ok(st))
        st = fault_heal_all(&c);
    if (st_ok(st))
        st = cluster_await_ready(&c, timeout_us);
    cluster_disconnect(&c);
    return st_ok(st) ? CLI_DONE : cli_fail(PROGRAM, st);
}

/* ---- status ---- */

struct rows {
    const struct cluster *c;
    const char           *cells[CLUSTER_NODES_MAX][5];
};

static const char *row_name(const void *source, int column)
{
    static const char *const names[] = {"node", "state", "sql", "http", "faults"};

    (void)source;
    return names[column];
}

static const char *row_cell(const void *source, int row, int column)
{
    return ((const struct rows *)source)->cells[row][column];
}

static enum table_kind row_kind(const void *source, int column)
{
    (void)source;
    return column == 0 ? TABLE_NUMBER : TABLE_TEXT;
}

/* "delay, loss", "none", or the reason why the faults are unknown. */
static const char *ask_faults(struct cluster *c, const struct node *n)
{
    SCOPED(buf) struct buf text = {0};
    cJSON                 *document = NULL;
    const cJSON           *fault;
    status st = http_call_node(n->http, "GET", "/api/v1/faults", NULL, ASK_MS, &document);

    cJSON_ArrayForEach(fault, cJSON_GetObjectItem(document, "faults"))
    {
        const char *kind = cJSON_GetStringValue(cJSON_GetObjectItem(fault, "kind"));

        buf_printf(&text, "%s%s", text.size > 0 ? ", " : "", kind != NULL ? kind : "?");
    }
    if (text.size == 0)
        buf_append_cstr(&text, status_code(st) == ST_UNDEFINED_OBJECT ? "started without --chaos"
                               : !st_ok(st)                           ? "no answer"
                                                                      : "none");
    cJSON_Delete(document);
    st_clear(st);
    return arena_strdup(c->arena, buf_cstr(&text));
}

static void print_status(struct cluster *c, const struct table_style *style)
{
    struct rows  rows = {.c = c};
    struct table t = {.source = &rows,
                      .columns = 5,
                      .rows = c->count,
                      .name = row_name,
                      .cell = row_cell,
                      .kind = row_kind};

    for (int i = 0; i < c->count; i++) {
        const struct node *n = &c->nodes[i];
        enum node_state    state = cluster_state(n);

        rows.cells[i][0] = arena_printf(c->arena, "%d", n->id);
        rows.cells[i][1] = cluster_state_name(state);
        rows.cells[i][2] = n->sql;
        rows.cells[i][3] = n->http;
        rows.cells[i][4] = state == NODE_UP || state == NODE_ELSEWHERE ? ask_faults(c, n) : NULL;
    }
    table_print(&t, style);
}

int status_main(int argc, char **argv)
{
    struct cluster_words    w = {0};
    const char             *format = NULL;
    bool                    no_header = false;
    const struct cli_option table[] = {
        CLUSTER_OPTIONS(&w),
        {"format", 'F', CLI_CHOICE, "FORMAT", "output format; default: table, or tsv in a pipe",
         TABLE_FORMATS, &format},
        {"no-header", 0, CLI_FLAG, NULL, "omit the column headers", NULL, &no_header},
        {0},
    };
    const struct cli cli = {PROGRAM, "status [options]", "List the nodes and their active faults.",
                            table, 0};
    struct table_style style = {.out = stdout};
    struct cluster     c = {0};
    const char       **positional;
    size_t             count;
    int                code;
    status             st;

    if (!cli_parse(&cli, argc, argv, &positional, &count, &code) || !locate(&w, &code))
        return code;
    style.format = isatty(STDOUT_FILENO) ? TABLE_FORMAT_TABLE : TABLE_FORMAT_TSV;
    if (format != NULL)
        table_format_parse(format, &style.format);
    style.header = !no_header && (format != NULL || isatty(STDOUT_FILENO));
    st = cluster_connect(&c, w.where);
    if (st_ok(st))
        print_status(&c, &style);
    cluster_disconnect(&c);
    return st_ok(st) ? CLI_DONE : cli_fail(PROGRAM, st);
}
