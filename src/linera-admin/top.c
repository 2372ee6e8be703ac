/* linera-admin top: the activity of each node, from its /metrics. On a terminal, the screen is
 * redrawn every second. Otherwise, one second is printed. */
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include "admin.h"

enum { INTERVAL_MS = 1000, METRICS_TIMEOUT_US = 1000 * 1000 };

enum sampled {
    STATEMENTS,
    ERRORS,
    ROWS,
    COMMITS,
    APPLIED,
    LOG_BYTES,
    SYNC_S,
    SYNCS,
    SESSIONS,
    MEMORY,
    SAMPLED
};

/* In the order of enum sampled. */
static const char *const metric_names[SAMPLED] = {
    "linera_sql_statements_total",
    "linera_sql_errors_total",
    "linera_sql_rows_total",
    "linera_storage_commits_total",
    "linera_storage_applied_total",
    "linera_storage_log_bytes_total",
    "linera_storage_log_sync_seconds_sum",
    "linera_storage_log_sync_seconds_count",
    "linera_sql_sessions",
    "linera_sql_memory_bytes",
};

struct sample {
    double node; /* its id */
    double at_s;
    double values[SAMPLED];
};

struct samples {
    struct sample *list;
    size_t         count;
};

static const struct answer_column columns[] = {
    COLUMN("Node", "id", NUMBER),
    MINOR_COLUMN("State", "state", TEXT),
    COLUMN("Live", "live", BOOLEAN),
    COLUMN("Sessions", "sessions", NUMBER),
    MINOR_COLUMN("Statements/s", "statements_per_second", NUMBER),
    COLUMN("Errors/s", "errors_per_second", NUMBER),
    MINOR_COLUMN("Rows/s", "rows_per_second", NUMBER),
    COLUMN("Writes/s", "writes_per_second", NUMBER),
    MINOR_COLUMN("Log/s", "log_bytes_per_second", BYTES),
    COLUMN("Sync", "sync_us", US),
    MINOR_COLUMN("SQL memory", "sql_memory_bytes", BYTES),
    MINOR_COLUMN("Ranges", "ranges", NUMBER),
    MINOR_COLUMN("Leases", "leases", NUMBER),
    MINOR_COLUMN("Disk used", "disk_used_bytes", BYTES),
    {0},
};

/* ---- samples ---- */

double read_metric(const char *text, const char *name)
{
    size_t n = strlen(name);
    double sum = 0;

    for (const char *line = text; line != NULL; line = strchr(line, '\n')) {
        line += *line == '\n';
        if (strncmp(line, name, n) == 0 && (line[n] == ' ' || line[n] == '{'))
            sum += strtod(line + strcspn(line, " \n"), NULL);
    }
    return sum;
}

/* An unresponsive node has no sample. */
static void sample_node(struct admin *a, const cJSON *node, struct samples *s)
{
    SCOPED(buf) struct buf text = {0};
    const char            *address = text_of(node, "http");
    struct sample         *x = &s->list[s->count];
    status                 st;

    if (address == NULL || !cJSON_IsTrue(cJSON_GetObjectItem(node, "live")))
        return;
    st = control_text(a->control, address, "/metrics", METRICS_TIMEOUT_US, &text);
    if (st_ok(st)) {
        *x = (struct sample){.node = number_of(node, "id"), .at_s = (double)now_us() / 1e6};
        for (size_t i = 0; i < SAMPLED; i++)
            x->values[i] = read_metric(buf_cstr(&text), metric_names[i]);
        s->count++;
    }
    st_clear(st);
}

static void take_samples(struct admin *a, const cJSON *nodes, struct samples *s)
{
    const cJSON *node;

    heap_free(s->list);
    s->count = 0;
    s->list = heap_must_alloc(NULL, (size_t)cJSON_GetArraySize(nodes) + 1, sizeof *s->list);
    cJSON_ArrayForEach(node, nodes) sample_node(a, node, s);
}

static const struct sample *find_sample(const struct samples *s, double node)
{
    for (size_t i = 0; i < s->count; i++) {
        if (s->list[i].node == node)
            return &s->list[i];
    }
    return NULL;
}

/* ---- rates ---- */

static double grown(const struct sample *from, const struct sample *to, enum sampled what)
{
    return MAX(to->values[what] - from->values[what], 0); /* a restarted node counts from 0 */
}

static void add_rate(cJSON *node, const char *name, double count, double seconds)
{
    cJSON_AddNumberToObject(node, name, (double)(int64_t)(count / seconds + 0.5));
}

static void add_rates(cJSON *node, const struct sample *from, const struct sample *to)
{
    double seconds = MAX(to->at_s - from->at_s, 0.001), syncs = grown(from, to, SYNCS);

    cJSON_AddNumberToObject(node, "sessions", to->values[SESSIONS]);
    add_rate(node, "statements_per_second", grown(from, to, STATEMENTS), seconds);
    add_rate(node, "errors_per_second", grown(from, to, ERRORS), seconds);
    add_rate(node, "rows_per_second", grown(from, to, ROWS), seconds);
    add_rate(node, "writes_per_second", grown(from, to, COMMITS) + grown(from, to, APPLIED),
             seconds);
    add_rate(node, "log_bytes_per_second", grown(from, to, LOG_BYTES), seconds);
    if (syncs > 0)
        add_rate(node, "sync_us", grown(from, to, SYNC_S) * 1e6, syncs);
    cJSON_AddNumberToObject(node, "sql_memory_bytes", to->values[MEMORY]);
}

/* Print the activity between `before` and now, then replace `before` with the new samples. */
static status show_interval(struct admin *a, struct samples *before)
{
    struct samples now = {0};
    cJSON         *document, *node;

    TRY_RETURN(api_get(a, &document, "/api/v1/nodes"));
    take_samples(a, cJSON_GetObjectItem(document, "nodes"), &now);
    cJSON_ArrayForEach(node, cJSON_GetObjectItem(document, "nodes"))
    {
        const struct sample *from = find_sample(before, number_of(node, "id")),
                            *to = find_sample(&now, number_of(node, "id"));

        if (from != NULL && to != NULL)
            add_rates(node, from, to);
    }
    print_list(a, document, "nodes", columns);
    cJSON_Delete(document);
    heap_free(before->list);
    *before = now;
    return STATUS_OK;
}

static status first_samples(struct admin *a, struct samples *out)
{
    cJSON *document;

    TRY_RETURN(api_get(a, &document, "/api/v1/nodes"));
    take_samples(a, cJSON_GetObjectItem(document, "nodes"), out);
    cJSON_Delete(document);
    return STATUS_OK;
}

/* ---- the screen ---- */

static volatile sig_atomic_t interrupted;

static void on_interrupt(int signum)
{
    (void)signum;
    interrupted = 1;
}

/* Wait for the next second. Returns false if the user quits with q or ^C. */
static bool pause_or_key(void)
{
    struct pollfd in = {.fd = STDIN_FILENO, .events = POLLIN};
    char          key = 0;

    if (poll(&in, 1, INTERVAL_MS) > 0 && read(STDIN_FILENO, &key, 1) <= 0)
        return false;
    return !interrupted && key != 'q';
}

static status run_screen(struct admin *a, struct samples *s)
{
    status st = STATUS_OK;

    while (st_ok(st) && pause_or_key()) {
        terminal_control(stdout, "\033[H\033[J");
        printf("%s top; press q to quit\n\n", PROGRAM);
        st = show_interval(a, s);
        fflush(stdout);
        arena_reset(a->arena);
    }
    return st;
}

/* Uses the alternate screen, with unbuffered input and no echo, and restores the terminal
 * afterwards. */
static status show_screen(struct admin *a, struct samples *s, int *exit)
{
    struct termios saved, bare;
    status         st;

    tcgetattr(STDIN_FILENO, &saved);
    bare = saved;
    bare.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
    signal(SIGINT, on_interrupt);
    signal(SIGTERM, on_interrupt);
    tcsetattr(STDIN_FILENO, TCSANOW, &bare);
    terminal_control(stdout, "\033[?1049h");
    fflush(stdout);
    st = run_screen(a, s);
    terminal_control(stdout, "\033[?1049l");
    fflush(stdout);
    tcsetattr(STDIN_FILENO, TCSANOW, &saved);
    if (interrupted)
        *exit = CLI_INTERRUPTED;
    return st;
}

status verb_top(struct admin *a, int *exit)
{
    struct samples s = {0};
    status         st = first_samples(a, &s);

    if (st_ok(st) && isatty(STDOUT_FILENO) && isatty(STDIN_FILENO)) {
        st = show_screen(a, &s, exit);
    } else if (st_ok(st)) {
        usleep(INTERVAL_MS * 1000);
        st = show_interval(a, &s);
    }
    heap_free(s.list);
    return st;
}
