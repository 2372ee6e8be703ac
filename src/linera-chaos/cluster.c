#include "cluster.h"

#include <dirent.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos.h"
#include "clock.h"
#include "http.h"
#include "subprocess.h"

enum { ASK_MS = 2000, TICK_US = 50000 };

#define DIR_DEFAULT "./linera-cluster.d"

/* ---- discovering the nodes ---- */

static const char *text_of(struct cluster *c, const cJSON *o, const char *name)
{
    const char *text = cJSON_GetStringValue(cJSON_GetObjectItem(o, name));

    return text != NULL && text[0] != '\0' ? arena_strdup(c->arena, text) : NULL;
}

static int number_of(const cJSON *o, const char *name)
{
    const cJSON *number = cJSON_GetObjectItem(o, name);

    return cJSON_IsNumber(number) ? number->valueint : 0;
}

/* A node whose store was damaged has rejoined under a new ID, which it has written to its
 * directory. */
static int id_of(struct cluster *c, const cJSON *o)
{
    SCOPED(buf) struct buf text = {0};
    const char            *dir = text_of(c, o, "dir");
    int                    id = number_of(o, "id"), now = 0;
    cJSON                 *ready;

    if (dir == NULL)
        return id;
    st_clear(read_all(arena_printf(c->arena, "%s/addresses.json", dir), &text));
    ready = cJSON_Parse(buf_cstr(&text));
    now = number_of(ready, "node");
    cJSON_Delete(ready);
    return now != 0 ? now : id;
}

/* Nodes on different hosts may all listen on the same loopback address. */
static bool shares_http(const cJSON *document, const cJSON *node)
{
    const cJSON *other;

    if (number_of(node, "id") == number_of(document, "node"))
        return false;
    cJSON_ArrayForEach(other, cJSON_GetObjectItem(document, "nodes"))
    {
        if (other != node && cJSON_IsTrue(cJSON_GetObjectItem(other, "live")) &&
            cJSON_Compare(cJSON_GetObjectItem(other, "http"), cJSON_GetObjectItem(node, "http"),
                          true))
            return true;
    }
    return false;
}

static status add_nodes(struct cluster *c, const cJSON *document)
{
    const cJSON *o;

    c->count = 0;
    cJSON_ArrayForEach(o, cJSON_GetObjectItem(document, "nodes"))
    {
        if (c->count == CLUSTER_NODES_MAX)
            return status_new(ST_LIMIT_EXCEEDED, "the cluster has more than %d nodes",
                              CLUSTER_NODES_MAX);
        c->nodes[c->count++] = (struct node){.id = id_of(c, o),
                                             .pid = c->dir != NULL ? number_of(o, "pid") : 0,
                                             .dir = text_of(c, o, "dir"),
                                             .sql = text_of(c, o, "sql"),
                                             .http = text_of(c, o, "http"),
                                             .locality = text_of(c, o, "locality"),
                                             .shares_http = shares_http(document, o)};
    }
    if (c->count == 0)
        return status_new(ST_INVALID_PARAMETER_VALUE, "the cluster has no nodes");
    return STATUS_OK;
}

static status load_directory(struct cluster *c)
{
    SCOPED(buf) struct buf text = {0};
    const char            *path = arena_printf(c->arena, "%s/cluster.json", c->dir);
    cJSON                 *document;
    status                 st = read_all(path, &text);

    if (!st_ok(st))
        return status_hint(
            st, "create a cluster with \"linera-cluster start\", or specify one with --cluster");
    document = cJSON_Parse(buf_cstr(&text));
    if (document == NULL)
        return status_new(ST_INVALID_TEXT, "\"%s\" is not valid JSON", path);
    st = add_nodes(c, document);
    cJSON_Delete(document);
    return st;
}

static status ask_addresses(struct cluster *c, const char *addresses)
{
    char  *rest, *address = strtok_r(arena_strdup(c->arena, addresses), ", ", &rest);
    status st = status_new(ST_INVALID_PARAMETER_VALUE, "--cluster does not contain an address");

    for (; address != NULL; address = strtok_r(NULL, ", ", &rest)) {
        cJSON *document = NULL;

        st_clear(st);
        st = http_call_node(address, "GET", "/api/v1/cluster", NULL, ASK_MS, &document);
        if (st_ok(st)) {
            st = add_nodes(c, document);
            cJSON_Delete(document);
            return st;
        }
    }
    return st;
}

static bool is_directory(const char *path)
{
    struct stat s;

    return stat(path, &s) == 0 && S_ISDIR(s.st_mode);
}

status cluster_connect(struct cluster *c, const char *where)
{
    const char *http = getenv("LINERA_HTTP");

    *c = (struct cluster){.arena = arena_new(NULL, NULL)};
    if (where == NULL)
        where = getenv("LINERA_CLUSTER");
    if (where == NULL && (http == NULL || is_directory(DIR_DEFAULT)))
        where = DIR_DEFAULT;
    if (where == NULL)
        where = http;
    /* A missing directory must not be mistaken for a host name. */
    if (!is_directory(where) &&
        (strchr(where, ':') != NULL || (http != NULL && strcmp(where, http) == 0)))
        return ask_addresses(c, where);
    c->dir = arena_strdup(c->arena, where);
    return load_directory(c);
}

status cluster_refresh(struct cluster *c)
{
    return c->dir != NULL ? load_directory(c) : STATUS_OK;
}

void cluster_disconnect(struct cluster *c)
{
    arena_free(c->arena);
    c->arena = NULL;
}

int cluster_find(const struct cluster *c, int id)
{
    for (int i = 0; i < c->count; i++) {
        if (c->nodes[i].id == id)
            return i;
    }
    return -1;
}

/* ---- processes ---- */

static status read_proc(pid_t pid, const char *name, struct buf *out)
{
    char path[64];

    snprintf(path, sizeof path, "/proc/%d/%s", (int)pid, name);
    return read_all(path, out);
}

/* The PID may have been reused. The node's process has its store directory among its arguments. */
static bool is_node(const struct node *n)
{
    SCOPED(buf) struct buf command = {0};
    status                 st = read_proc(n->pid, "cmdline", &command);
    const char            *word = buf_cstr(&command);

    st_clear(st);
    for (; word < command.data + command.size; word += strlen(word) + 1) {
        if (strcmp(word, n->dir) == 0)
            return true;
    }
    return false;
}

enum node_state cluster_state(const struct node *n)
{
    SCOPED(buf) struct buf text = {0};
    const char            *state;
    status                 st;

    if (n->dir == NULL)
        return NODE_ELSEWHERE;
    if (n->pid <= 0 || !is_node(n))
        return NODE_DOWN;
    st = read_proc(n->pid, "stat", &text);
    st_clear(st);
    state = strrchr(buf_cstr(&text), ')'); /* the command name may contain any character */
    if (state == NULL || state[1] == '\0' || state[2] == 'Z' || state[2] == 'X')
        return NODE_DOWN;
    return state[2] == 'T' ? NODE_PAUSED : NODE_UP;
}

const char *cluster_state_name(enum node_state s)
{
    static const char *const names[] = {"up", "paused", "down", "elsewhere"};

    return names[s];
}

status cluster_signal(const struct node *n, int signal_number)
{
    enum node_state state = cluster_state(n);

    if (state == NODE_ELSEWHERE)
        return status_hint(
            status_new(ST_WRONG_STATE, "node %d is not a process on this machine", n->id),
            "set --cluster to the directory of a cluster started by linera-cluster");
    if (state == NODE_DOWN)
        return status_new(ST_WRONG_STATE, "node %d is not running", n->id);
    if (kill(n->pid, signal_number) != 0)
        return status_new(ST_SYSTEM_ERROR, "could not signal node %d: %s", n->id, strerror(errno));
    return STATUS_OK;
}

status cluster_start_down(struct cluster *c)
{
    status st = subprocess_run(WORDS("linera-cluster", "start", "--dir", c->dir), NULL);

    if (!st_ok(st))
        return status_wrap(st, "could not restart the nodes of \"%s\"", c->dir);
    return load_directory(c);
}

/* ---- querying the nodes ---- */

/* Poll each node until it responds without an error. TIMED_OUT reports `what` and the last
 * error. */
static status await_all(const struct cluster *c, uint64_t                timeout_us,
                        status (*ask)(const struct node *n), const char *what)
{
    uint64_t until_ns = clock_now_ns() + timeout_us * 1000;

    for (int i = 0; i < c->count; i++) {
        status st, late;

        while (!st_ok(st = ask(&c->nodes[i]))) {
            if (clock_now_ns() > until_ns) {
                late = status_new(ST_TIMED_OUT, "%s: node %d: %s", what, c->nodes[i].id,
                                  status_message(st));
                st_clear(st);
                return late;
            }
            st_clear(st);
            clock_sleep_us(TICK_US);
        }
    }
    return STATUS_OK;
}

static status ask_ready(const struct node *n)
{
    return http_call_node(n->http, "GET", "/ready", NULL, ASK_MS, NULL);
}

status cluster_await_ready(const struct cluster *c, uint64_t timeout_us)
{
    return await_all(c, timeout_us, ask_ready, "the cluster did not become ready");
}

/* Whether the finding needs an operator's attention, or reports missing replicas. */
static bool is_trouble(const cJSON *finding)
{
    const char *severity = cJSON_GetStringValue(cJSON_GetObjectItem(finding, "severity"));
    const char *rule = cJSON_GetStringValue(cJSON_GetObjectItem(finding, "rule"));

    /* The finding that a cluster is too small for its replication factor has no range, and never
     * clears. */
    return severity == NULL || rule == NULL || strcmp(severity, "error") == 0 ||
           (strcmp(rule, "under-replicated") == 0 &&
            cJSON_IsNumber(cJSON_GetObjectItem(finding, "range")));
}

/* Excludes the findings that last while replicas are being copied, as after a corrupt file. */
static bool is_outage(const cJSON *finding)
{
    const char *rule = cJSON_GetStringValue(cJSON_GetObjectItem(finding, "rule"));

    return rule == NULL || (is_trouble(finding) && strcmp(rule, "under-replicated") != 0 &&
                            strcmp(rule, "table-damaged") != 0);
}

/* WRONG_STATE: `n` reports a problem, which the message describes. */
static status ask_findings(const struct node *n, bool (*is_problem)(const cJSON *finding))
{
    cJSON       *document = NULL;
    const cJSON *finding;
    status       st = http_call_node(n->http, "GET", "/api/v1/findings", NULL, ASK_MS, &document);

    cJSON_ArrayForEach(finding, cJSON_GetObjectItem(document, "findings"))
    {
        const char *what = cJSON_GetStringValue(cJSON_GetObjectItem(finding, "what"));

        if (st_ok(st) && is_problem(finding))
            st = status_new(ST_WRONG_STATE, "%s", what != NULL ? what : "something is wrong");
    }
    cJSON_Delete(document);
    return st;
}

static status ask_outages(const struct node *n)
{
    return ask_findings(n, is_outage);
}

static status ask_health(const struct node *n)
{
    return ask_findings(n, is_trouble);
}

/* Of the stores on this machine. */
static uint64_t size_of_tables(const struct cluster *c)
{
    uint64_t size = 0;

    for (int i = 0; i < c->count; i++) {
        DIR        *d = c->nodes[i].dir != NULL ? opendir(c->nodes[i].dir) : NULL;
        struct stat s;

        for (const struct dirent *e; d != NULL && (e = readdir(d)) != NULL;)
            if (strstr(e->d_name, ".sst") != NULL && fstatat(dirfd(d), e->d_name, &s, 0) == 0)
                size += (uint64_t)s.st_size;
        if (d != NULL)
            closedir(d);
    }
    return size;
}

/* Outages must end within the timeout. Copies get extra time, by the size of a store. */
status cluster_await_health(const struct cluster *c, uint64_t timeout_us)
{
    enum { COPY_BYTES_PER_US = 16 }; /* the default of snapshot.rate_mib */
    uint64_t store_size = size_of_tables(c) / (uint64_t)MAX(c->count - 1, 1);
    uint64_t total_us = timeout_us + store_size / COPY_BYTES_PER_US, begun_ns = clock_now_ns();

    TRY_RETURN(await_all(c, timeout_us, ask_outages, "the cluster did not recover"));
    uint64_t spent_us = (clock_now_ns() - begun_ns) / 1000;

    return await_all(c, total_us - MIN(total_us, spent_us), ask_health,
                     "the cluster did not recover");
}

/* A range is listed once for each of its spans. */
static int count_leases(const struct cluster *c, const cJSON *document)
{
    int          leases[CLUSTER_NODES_MAX] = {0}, most = -1;
    const cJSON *range;

    cJSON_ArrayForEach(range, cJSON_GetObjectItem(document, "ranges"))
    {
        int i = cluster_find(c, number_of(range, "leaseholder"));

        if (i >= 0 && number_of(range, "span") <= 1 &&
            (++leases[i], most < 0 || leases[i] > leases[most]))
            most = i;
    }
    return most;
}

int cluster_leader(const struct cluster *c)
{
    for (int i = 0; i < c->count; i++) {
        cJSON *document = NULL;
        status st = http_call_node(c->nodes[i].http, "GET", "/api/v1/ranges?limit=1000", NULL,
                                   ASK_MS, &document);
        int    leader;

        if (!st_ok(st)) {
            st_clear(st);
            continue;
        }
        leader = count_leases(c, document);
        cJSON_Delete(document);
        if (leader >= 0)
            return leader;
    }
    return -1;
}
