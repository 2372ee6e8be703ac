/* The pages of the control plane: one function each, listed in one table. docs/openapi.yaml
 * describes them. */
#include <string.h>

#include "http/http_internal.h"
#include "sql/session/session.h"

static void page_health(struct http_server *s, const struct http_request *r, struct http_reply *out)
{
    cJSON *o = http_document();

    (void)s, (void)r;
    cJSON_AddStringToObject(o, "status", "ok");
    http_json(out, o);
}

/* Until the data has its copies the loss of one node may be that of all. Once it had them, replicas
 * that are missing are no reason to send clients elsewhere: the doctor tells of them. */
static status check_copies(struct http_server *s, uint64_t nodes)
{
    if (s->cluster->copies == NULL || (s->had_copies && nodes == 0))
        return STATUS_OK;
    TRY_RETURN(s->cluster->copies(s->cluster->ctx, nodes));
    s->had_copies = true;
    return STATUS_OK;
}

static void page_ready(struct http_server *s, const struct http_request *r, struct http_reply *out)
{
    uint64_t nodes;
    status   st;
    cJSON   *o;

    if (!http_parse_number(r, "nodes", 0, &nodes, out))
        return;
    if (s->draining || s->sql == NULL) {
        http_problem(out, 503, "not ready",
                     s->draining ? "the node is stopping" : "the node waits for its cluster");
        return;
    }
    st = check_copies(s, nodes);
    if (!st_ok(st)) {
        http_problem(out, 503, "not ready", "the data waits for its copies: %s",
                     status_message(st));
        st_clear(st);
        return;
    }
    o = http_document();
    cJSON_AddStringToObject(o, "status", "ready");
    http_json(out, o);
}

static void print_sql_metrics(struct sql_server *sql, struct buf *out)
{
    struct sql_counters c;

    sql_server_counters(sql, &c);
    buf_printf(
        out,
        "# HELP sql_sessions Client connections.\n# TYPE sql_sessions gauge\nsql_sessions %llu\n"
        "# HELP sql_statements_total Statements run.\n# TYPE sql_statements_total "
        "counter\nsql_statements_total %llu\n"
        "# HELP sql_errors_total Statements that failed.\n# TYPE sql_errors_total "
        "counter\nsql_errors_total %llu\n"
        "# HELP sql_rows_total Rows returned or changed.\n# TYPE sql_rows_total "
        "counter\nsql_rows_total %llu\n"
        "# HELP sql_memory_bytes Memory held by sessions and statements.\n# TYPE sql_memory_bytes "
        "gauge\n"
        "sql_memory_bytes %llu\n"
        "# HELP sql_replays_attempted_total Tries to run a transaction again unseen after a "
        "conflict.\n# TYPE sql_replays_attempted_total counter\nsql_replays_attempted_total %llu\n"
        "# HELP sql_replays_succeeded_total Conflicts after which the transaction went on.\n"
        "# TYPE sql_replays_succeeded_total counter\nsql_replays_succeeded_total %llu\n"
        "# HELP sql_replays_diverged_total Conflicts after which the client would have seen other "
        "results.\n# TYPE sql_replays_diverged_total counter\nsql_replays_diverged_total %llu\n",
        (unsigned long long)c.sessions, (unsigned long long)c.statements,
        (unsigned long long)c.errors, (unsigned long long)c.rows,
        (unsigned long long)c.memory_bytes, (unsigned long long)c.replays_attempted,
        (unsigned long long)c.replays_succeeded, (unsigned long long)c.replays_diverged);
}

static void page_metrics(struct http_server *s, const struct http_request *r,
                         struct http_reply *out)
{
    (void)r;
    out->code = 200;
    out->content_type = "text/plain; version=0.0.4";
    metrics_print(s->metrics, &out->body);
    if (s->sql != NULL)
        print_sql_metrics(s->sql, &out->body);
}

/* "*" in a path stands for one part of it, which is the request's item. A path that fits two pages
 * is that of the first. */
static const struct page {
    enum http_method method;
    const char      *path;
    http_page_fn    *page;
    const char      *arguments; /* those it knows, divided by blanks */
} pages[] = {
    {HTTP_GET, "/health", page_health, ""},
    {HTTP_GET, "/ready", page_ready, "nodes"},
    {HTTP_GET, "/metrics", page_metrics, ""},
    {HTTP_GET, "/api/v1/cluster", http_page_cluster, ""},
    {HTTP_POST, "/api/v1/cluster", http_found_cluster, ""},
    {HTTP_GET, "/api/v1/findings", http_page_findings, ""},
    {HTTP_GET, "/api/v1/nodes", http_page_nodes, ""},
    {HTTP_GET, "/api/v1/nodes/*", http_page_node, ""},
    {HTTP_POST, "/api/v1/nodes/*/drain", http_drain_node, ""},
    {HTTP_POST, "/api/v1/nodes/*/undrain", http_undrain_node, ""},
    {HTTP_POST, "/api/v1/nodes/*/decommission", http_decommission_node, ""},
    {HTTP_POST, "/api/v1/nodes/*/recommission", http_recommission_node, ""},
    {HTTP_POST, "/api/v1/nodes/*/give-up", http_give_up_node, ""},
    {HTTP_GET, "/api/v1/stores", http_page_stores, ""},
    {HTTP_GET, "/api/v1/ranges", http_page_ranges, "limit cursor table key"},
    {HTTP_POST, "/api/v1/ranges/check", http_check, ""},
    {HTTP_POST, "/api/v1/ranges/scatter", http_scatter, ""},
    {HTTP_POST, "/api/v1/ranges/split", http_split_table, ""},
    {HTTP_GET, "/api/v1/ranges/*", http_page_range, ""},
    {HTTP_POST, "/api/v1/ranges/*/split", http_split_range, ""},
    {HTTP_POST, "/api/v1/ranges/*/move", http_move_range, ""},
    {HTTP_POST, "/api/v1/ranges/*/lease", http_lease_range, ""},
    {HTTP_GET, "/api/v1/jobs", http_page_jobs, ""},
    {HTTP_GET, "/api/v1/jobs/*", http_page_job, ""},
    {HTTP_POST, "/api/v1/jobs/*/pause", http_pause_job, ""},
    {HTTP_POST, "/api/v1/jobs/*/resume", http_resume_job, ""},
    {HTTP_POST, "/api/v1/jobs/*/cancel", http_cancel_job, ""},
    {HTTP_GET, "/api/v1/events", http_page_events, "limit cursor"},
    {HTTP_GET, "/api/v1/settings", http_page_settings, ""},
    {HTTP_GET, "/api/v1/settings/*", http_page_setting, ""},
    {HTTP_PUT, "/api/v1/settings/*", http_set_setting, ""},
    {HTTP_DELETE, "/api/v1/settings/*", http_reset_setting, ""},
    {HTTP_GET, "/api/v1/refusals", http_page_refusals, ""},
    {HTTP_POST, "/api/v1/refusals", http_add_refusal, ""},
    {HTTP_DELETE, "/api/v1/refusals/*", http_allow_refused, ""},
    {HTTP_GET, "/api/v1/faults", http_page_faults, ""},
    {HTTP_POST, "/api/v1/faults", http_add_fault, ""},
    {HTTP_DELETE, "/api/v1/faults", http_end_faults, ""},
    {HTTP_GET, "/api/v1/sessions", http_page_sessions, "limit cursor"},
    {HTTP_GET, "/api/v1/statements", http_page_statements, "limit cursor sort"},
};

static bool is_one_of(const char *name, const char *names)
{
    size_t n = strlen(name);

    for (const char *at = names; *at != '\0'; at += strcspn(at, " "), at += *at == ' ') {
        if (strcspn(at, " ") == n && memcmp(at, name, n) == 0)
            return true;
    }
    return false;
}

/* Where the path has what stands for "*"; `path` itself when there is none in it; NULL: they do not
 * fit. */
static const char *match(const char *pattern, const char *path)
{
    size_t      head = strcspn(pattern, "*"), item;
    const char *tail = pattern + head + 1;

    if (pattern[head] == '\0')
        return strcmp(pattern, path) == 0 ? path : NULL;
    if (strncmp(pattern, path, head) != 0)
        return NULL;
    item = strcspn(path + head, "/");
    return item > 0 && strcmp(path + head + item, tail) == 0 ? path + head : NULL;
}

static void answer(struct http_server *s, const struct page *page, const struct http_request *r,
                   struct http_reply *out)
{
    for (size_t i = 0; i < r->argument_count; i++) {
        if (!is_one_of(r->arguments[i].name, page->arguments)) {
            http_problem(out, 400, "unknown argument", "%s has no argument \"%s\"", r->path,
                         r->arguments[i].name);
            return;
        }
    }
    page->page(s, r, out);
}

static void serve(struct http_server *s, const struct page *page, struct http_request *r,
                  const char *item, struct http_reply *out)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(s->env), NULL);
    bool                        keyed = r->method != HTTP_GET && r->idempotency_key != NULL;

    r->item = arena_cstr(a, slice_make(item, strcspn(item, "/")));
    if (keyed && strlen(r->idempotency_key) > HTTP_KEY_MAX) {
        http_problem(out, 400, "invalid key", "an Idempotency-Key has %d characters at most",
                     HTTP_KEY_MAX);
        return;
    }
    if (keyed && !idempotency_begin(s->done, r, out))
        return;
    answer(s, page, r, out);
    if (keyed)
        idempotency_end(s->done, r, out);
}

void http_page(struct http_server *s, struct http_request *r, struct http_reply *out)
{
    unsigned allowed = 0;

    for (size_t i = 0; i < ARRAY_LEN(pages); i++) {
        const char *item = match(pages[i].path, r->path);

        if (item != NULL && pages[i].method == r->method) {
            serve(s, &pages[i], r, item, out);
            return;
        }
        if (item != NULL)
            allowed |= pages[i].method;
    }
    if (allowed == 0) {
        http_problem(out, 404, "not found", "there is no such page; docs/openapi.yaml lists them");
        return;
    }
    http_problem(out, 405, "method not allowed", "%s does not take this method", r->path);
    out->allowed = allowed;
}
