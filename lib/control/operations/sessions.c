/* Lists of what SQL does. Lists come in pages: "limit" entries, and a "next_cursor" with which the
 * next page is asked for, null at the end. A cursor names the last entry of its page, not a number
 * of entries, so that what comes and goes meanwhile neither repeats others nor hides them. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "control/call.h"
#include "sql/session/session.h"

enum { UNIX_SECONDS_OF_2000 = 946684800 };

/* From microseconds since 2000; 0 is null. */
static void add_sql_time(cJSON *o, const char *name, int64_t us)
{
    http_add_time(o, name, us > 0 ? (uint64_t)us + UNIX_SECONDS_OF_2000 * UINT64_C(1000000) : 0);
}

/* ---- sessions ---- */

static cJSON *describe_session(const struct call *c, const struct session_info *x)
{
    cJSON *o = cJSON_CreateObject();

    cJSON_AddNumberToObject(o, "id", x->process_id);
    cJSON_AddStringToObject(o, "user", x->user);
    cJSON_AddStringToObject(o, "database", x->database);
    cJSON_AddStringToObject(o, "application_name", x->application_name);
    cJSON_AddStringToObject(o, "client_address", x->client_address);
    cJSON_AddStringToObject(o, "state", x->state);
    cJSON_AddStringToObject(o, "query", call_statement(c, x->query));
    add_sql_time(o, "session_start", x->backend_start_us);
    add_sql_time(o, "transaction_start", x->transaction_start_us);
    add_sql_time(o, "query_start", x->query_start_us);
    return o;
}

/* In the order of their process ids. */
status serve_sessions(struct call *c)
{
    uint64_t             after = call_number(c, "cursor", 0);
    size_t               count, limit = call_limit(c), sent = 0, i = 0;
    struct session_info *infos = sql_server_sessions(c->plane->sql, c->arena, &count);
    cJSON               *list = cJSON_AddArrayToObject(c->answer, "sessions");
    char                 next[32];

    for (; i < count && sent < limit; i++) {
        if (infos[i].process_id <= after)
            continue;
        cJSON_AddItemToArray(list, describe_session(c, &infos[i]));
        snprintf(next, sizeof next, "%" PRIu32, infos[i].process_id);
        sent++;
    }
    http_add_cursor(c->answer, i < count && sent > 0 ? next : NULL);
    return STATUS_OK;
}

/* ---- statements ---- */

/* As the choices of "sort". */
static const enum statement_order orders[] = {STATEMENTS_BY_TOTAL_TIME, STATEMENTS_BY_MEAN_TIME,
                                              STATEMENTS_BY_CALLS, STATEMENTS_BY_LAST_SEEN};

static status parse_statement_cursor(const char *text, struct statement_page *page)
{
    int end = 0;

    page->has_after = text != NULL;
    if (text == NULL ||
        (sscanf(text, "%" SCNu64 ".%" SCNx64 "%n", &page->after_rank, &page->after_id, &end) == 2 &&
         text[end] == '\0'))
        return STATUS_OK;
    return status_new(ST_INVALID_PARAMETER_VALUE,
                      "cursor is the next_cursor of an earlier page, not \"%.100s\"", text);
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

status serve_statements(struct call *c)
{
    struct statement_page  page = {.limit = call_limit(c), .order = orders[call_choice(c, "sort")]};
    struct statement_info *infos;
    size_t                 count;
    uint64_t               evicted;
    bool                   more;
    cJSON                 *list = cJSON_AddArrayToObject(c->answer, "statements");
    char                   next[64];

    TRY_RETURN(parse_statement_cursor(call_text(c, "cursor"), &page));
    infos = sql_server_statements(c->plane->sql, c->arena, &page, &count, &more, &evicted);
    for (size_t i = 0; i < count; i++) {
        cJSON_AddItemToArray(list, describe_statement(&infos[i]));
        snprintf(next, sizeof next, "%" PRIu64 ".%016" PRIx64, infos[i].rank, infos[i].id);
    }
    cJSON_AddNumberToObject(c->answer, "evicted", (double)evicted);
    http_add_cursor(c->answer, more ? next : NULL);
    return STATUS_OK;
}
