/* Lists of what SQL does. Lists come in pages: "limit" entries, and a "next_cursor" with which the
 * next page is asked for, null at the end. A cursor names the last entry of its page, not a number
 * of entries, so that what comes and goes meanwhile neither repeats others nor hides them. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "env/env.h"
#include "http/http_internal.h"
#include "sql/session/session.h"

enum { UNIX_SECONDS_OF_2000 = 946684800 };

/* From microseconds since 2000; 0 is null. */
static void add_sql_time(cJSON *o, const char *name, int64_t us)
{
    http_add_time(o, name, us > 0 ? (uint64_t)us + UNIX_SECONDS_OF_2000 * UINT64_C(1000000) : 0);
}

/* False: `out` says why not. */
static bool has_sql(const struct http_server *s, struct http_reply *out)
{
    if (s->sql == NULL)
        http_problem(out, 503, "unavailable", "the node waits for its cluster");
    return s->sql != NULL;
}

/* ---- sessions ---- */

static cJSON *describe_session(const struct session_info *x)
{
    cJSON *o = cJSON_CreateObject();

    cJSON_AddNumberToObject(o, "id", x->process_id);
    cJSON_AddStringToObject(o, "user", x->user);
    cJSON_AddStringToObject(o, "database", x->database);
    cJSON_AddStringToObject(o, "application_name", x->application_name);
    cJSON_AddStringToObject(o, "client_address", x->client_address);
    cJSON_AddStringToObject(o, "state", x->state);
    cJSON_AddStringToObject(o, "query", x->query);
    add_sql_time(o, "session_start", x->backend_start_us);
    add_sql_time(o, "transaction_start", x->transaction_start_us);
    add_sql_time(o, "query_start", x->query_start_us);
    return o;
}

/* In the order of their process ids. */
void http_page_sessions(struct http_server *s, const struct http_request *r, struct http_reply *out)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(s->env), NULL);
    uint64_t                    after;
    size_t                      count, limit, sent = 0, i = 0;
    struct session_info        *infos;
    cJSON                      *o, *list;
    char                        next[32];

    if (!has_sql(s, out) || !http_parse_limit(r, &limit, out) ||
        !http_parse_number(r, "cursor", 0, &after, out))
        return;
    infos = sql_server_sessions(s->sql, a, &count);
    o = http_document();
    list = cJSON_AddArrayToObject(o, "sessions");
    for (; i < count && sent < limit; i++) {
        if (infos[i].process_id <= after)
            continue;
        cJSON_AddItemToArray(list, describe_session(&infos[i]));
        snprintf(next, sizeof next, "%" PRIu32, infos[i].process_id);
        sent++;
    }
    http_add_cursor(o, i < count && sent > 0 ? next : NULL);
    http_json(out, o);
}

/* ---- statements ---- */

static const struct {
    const char          *name;
    enum statement_order order;
} orders[] = {
    {"total_us", STATEMENTS_BY_TOTAL_TIME},
    {"mean_us", STATEMENTS_BY_MEAN_TIME},
    {"calls", STATEMENTS_BY_CALLS},
    {"last_seen", STATEMENTS_BY_LAST_SEEN},
};

static bool parse_order(const struct http_request *r, enum statement_order *order,
                        struct http_reply *out)
{
    const char *text = http_argument(r, "sort");

    *order = STATEMENTS_BY_TOTAL_TIME;
    for (size_t i = 0; text != NULL && i < ARRAY_LEN(orders); i++) {
        if (strcmp(orders[i].name, text) == 0) {
            *order = orders[i].order;
            return true;
        }
    }
    if (text != NULL)
        http_problem(out, 400, "invalid argument",
                     "sort is one of total_us, mean_us, calls, last_seen, not \"%.100s\"", text);
    return text == NULL;
}

static bool parse_statement_cursor(const struct http_request *r, struct statement_page *page,
                                   struct http_reply *out)
{
    const char *text = http_argument(r, "cursor");
    int         end = 0;

    page->has_after = text != NULL;
    if (text == NULL ||
        (sscanf(text, "%" SCNu64 ".%" SCNx64 "%n", &page->after_rank, &page->after_id, &end) == 2 &&
         text[end] == '\0'))
        return true;
    http_problem(out, 400, "invalid argument",
                 "cursor is the next_cursor of an earlier page, not \"%.100s\"", text);
    return false;
}

static cJSON *describe_statement(const struct statement_info *x)
{
    cJSON *o = cJSON_CreateObject();
    char   id[32];

    snprintf(id, sizeof id, "%016" PRIx64, x->id);
    cJSON_AddStringToObject(o, "id", id);
    cJSON_AddStringToObject(o, "database", x->database);
    cJSON_AddStringToObject(o, "user", x->user);
    cJSON_AddStringToObject(o, "statement", x->text);
    cJSON_AddNumberToObject(o, "calls", (double)x->calls);
    cJSON_AddNumberToObject(o, "errors", (double)x->errors);
    cJSON_AddNumberToObject(o, "rows", (double)x->rows);
    cJSON_AddNumberToObject(o, "plans_reused", (double)x->plans_reused);
    cJSON_AddNumberToObject(o, "total_us", (double)x->total_us);
    cJSON_AddNumberToObject(o, "mean_us", (double)x->total_us / (double)x->calls);
    cJSON_AddNumberToObject(o, "min_us", (double)x->min_us);
    cJSON_AddNumberToObject(o, "max_us", (double)x->max_us);
    cJSON_AddNumberToObject(o, "p50_us", (double)x->p50_us);
    cJSON_AddNumberToObject(o, "p99_us", (double)x->p99_us);
    add_sql_time(o, "last_seen", x->last_seen_us);
    return o;
}

void http_page_statements(struct http_server *s, const struct http_request *r,
                          struct http_reply *out)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(s->env), NULL);
    struct statement_page       page;
    struct statement_info      *infos;
    size_t                      count;
    uint64_t                    evicted;
    bool                        more;
    cJSON                      *o, *list;
    char                        next[64];

    if (!has_sql(s, out) || !http_parse_limit(r, &page.limit, out) ||
        !parse_order(r, &page.order, out) || !parse_statement_cursor(r, &page, out))
        return;
    infos = sql_server_statements(s->sql, a, &page, &count, &more, &evicted);
    o = http_document();
    list = cJSON_AddArrayToObject(o, "statements");
    for (size_t i = 0; i < count; i++) {
        cJSON_AddItemToArray(list, describe_statement(&infos[i]));
        snprintf(next, sizeof next, "%" PRIu64 ".%016" PRIx64, infos[i].rank, infos[i].id);
    }
    cJSON_AddNumberToObject(o, "evicted", (double)evicted);
    http_add_cursor(o, more ? next : NULL);
    http_json(out, o);
}
