/* Lists of SQL activity. They are paginated: a page has "limit" entries, and a "next_cursor" for
 * requesting the next page, which is null at the end. A cursor names the last entry of its page
 * rather than an offset, so concurrent changes neither repeat nor hide other entries. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/hmap.h"
#include "base/utf8.h"
#include "cluster/membership.h"
#include "control/call.h"
#include "control/monitor/wait_tree.h"
#include "sql/session/server/process_id.h"
#include "sql/session/session.h"
#include "sql/session/server/workers.h"

enum {
    UNIX_SECONDS_OF_2000 = 946684800,
    WAITERS_SHOWN = 1000,
    STATEMENTS_SHOWN = 20,
    HISTORIES_SHOWN = 10
};

/* From microseconds since 2000; 0 is null. */
static void add_sql_time(cJSON *o, const char *name, int64_t us)
{
    http_add_time(o, name, us > 0 ? (uint64_t)us + UNIX_SECONDS_OF_2000 * UINT64_C(1000000) : 0);
}

/* How long ago, by this node's clock; 0 is null. */
static void add_age(const struct call *c, cJSON *o, const char *name, int64_t since_us)
{
    http_add_number(o, name,
                    since_us > 0 ? (uint64_t)MAX(sql_now_us(c->plane->env) - since_us, 0)
                                 : HTTP_UNKNOWN);
}

static status survey(struct call *c, struct activity_query q, struct activity *out)
{
    TRY_RETURN(sql_server_survey(c->plane->sql, c->arena, &q, out));
    call_add_missing(c, out->missing, out->missing_count);
    return STATUS_OK;
}

/* The sessions of a node in memory have ids without a node. */
static uint64_t node_or_self(const struct call *c, uint64_t node_id)
{
    return node_id != 0 ? node_id : cluster_self(c->plane->cluster);
}

/* ---- sessions ---- */

/* A session keeps only a prefix of its statement, which may end within a character. */
static const char *query_of(const struct call *c, const struct session_info *x)
{
    slice  text = slice_cstr(x->query);
    size_t bad;

    if (!utf8_is_valid(text, &bad))
        text.size = bad;
    return call_statement(c, arena_cstr(c->arena, text));
}

static cJSON *describe_session(const struct call *c, const struct session_info *x)
{
    cJSON *o = cJSON_CreateObject();

    cJSON_AddNumberToObject(o, "id", x->process_id);
    cJSON_AddStringToObject(o, "user", x->user);
    cJSON_AddStringToObject(o, "database", x->database);
    cJSON_AddStringToObject(o, "application_name", x->application_name);
    cJSON_AddStringToObject(o, "client_address", x->client_address);
    cJSON_AddStringToObject(o, "state", x->state);
    cJSON_AddStringToObject(o, "query", query_of(c, x));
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
    struct session_info *infos;
    cJSON               *list = cJSON_AddArrayToObject(c->answer, "sessions");
    char                 next[32];

    TRY_RETURN(sql_server_node_sessions(c->plane->sql, c->arena, &infos, &count));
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

/* `w` may be NULL. */
static void add_blockers(cJSON *o, const struct lock_waiting *w)
{
    cJSON *list = cJSON_AddArrayToObject(o, "blocked_by");

    for (size_t i = 0; w != NULL && i < w->blocker_count; i++)
        cJSON_AddItemToArray(list, cJSON_CreateNumber(w->blockers[i]->process_id));
}

static bool is_wanted(const struct call *c, const struct session_info *x, bool waits)
{
    const char *state = call_text(c, "state"), *user = call_text(c, "user");

    if (user != NULL && strcmp(user, x->user) != 0)
        return false;
    if (state == NULL)
        return true;
    if (strcmp(state, "open") == 0)
        return strcmp(x->state, "idle") != 0;
    return strcmp(state, "waiting") == 0 ? waits : strcmp(state, x->state) == 0;
}

static cJSON *describe_any_session(const struct call *c, const struct session_info *x,
                                   const struct lock_waiting *w)
{
    cJSON *o = describe_session(c, x);

    http_add_number(o, "node", node_or_self(c, process_id_node(x->process_id)));
    add_age(c, o, "transaction_us", x->transaction_start_us);
    add_age(c, o, "state_us", MAX(x->state_change_us, x->backend_start_us));
    add_blockers(o, w);
    return o;
}

status serve_cluster_sessions(struct call *c)
{
    cJSON               *list = cJSON_AddArrayToObject(c->answer, "sessions");
    uint64_t             after = call_number(c, "cursor", 0), total = 0;
    size_t               remaining = call_limit(c), count;
    bool                 has_more = false;
    struct activity      all;
    struct lock_waiting *waits;
    struct umap          by_session;

    TRY_RETURN(survey(c, (struct activity_query){.sessions = true, .contended_locks = true}, &all));
    waits = activity_waits(c->arena, &all, &count);
    umap_init(&by_session, arena_heap(c->arena));
    for (size_t i = 0; i < count; i++)
        umap_put(&by_session, waits[i].lock->process_id, &waits[i]);
    for (size_t i = 0; i < all.session_count; i++) {
        const struct session_info *x = &all.sessions[i];
        const struct lock_waiting *w = umap_get(&by_session, x->process_id);

        if (!is_wanted(c, x, w != NULL))
            continue;
        total++;
        has_more |= x->process_id > after && remaining == 0;
        if (x->process_id <= after || remaining == 0)
            continue;
        cJSON_AddItemToArray(list, describe_any_session(c, x, w));
        after = x->process_id;
        remaining--;
    }
    umap_deinit(&by_session);
    http_add_number(c->answer, "total", total);
    http_add_cursor(c->answer, has_more ? arena_printf(c->arena, "%" PRIu64, after) : NULL);
    return STATUS_OK;
}

static status signal_session(struct call *c, enum session_signal signal, const char *action)
{
    uint32_t id = (uint32_t)call_number(c, "session", 0);
    uint64_t node_id = node_or_self(c, process_id_node(id));
    cJSON   *o = cJSON_AddObjectToObject(c->answer, "session");
    bool     found;
    status   st = sql_server_signal(c->plane->sql, signal, id, &found);

    if (!st_ok(st)) {
        status told = status_new(ST_CANNOT_CONNECT_NOW, "node %" PRIu64 " does not answer: %s",
                                 node_id, status_message(st));

        st_clear(st);
        return told;
    }
    if (!found)
        return status_hint(status_new(ST_UNDEFINED_OBJECT, "there is no session %" PRIu32, id),
                           "see \"linera-admin session list\"");
    http_add_number(o, "id", id);
    http_add_number(o, "node", node_id);
    http_add_text(o, "action", action);
    return STATUS_OK;
}

/* A cancel would do nothing, and the operator would believe that the session's locks were
 * released. */
static status refuse_idle(const struct call *c, uint32_t id)
{
    struct activity_query q = {.sessions = true, .without_text = true};
    struct activity       all;

    TRY_RETURN(sql_server_survey(c->plane->sql, c->arena, &q, &all));
    for (size_t i = 0; i < all.session_count; i++) {
        const struct session_info *x = &all.sessions[i];

        if (x->process_id == id && strncmp(x->state, "idle", strlen("idle")) == 0)
            return status_hint(
                status_new(ST_WRONG_STATE, "session %" PRIu32 " runs no statement: it is %s", id,
                           x->state),
                "\"linera-admin session kill %" PRIu32 "\" ends it, and frees its locks", id);
    }
    return STATUS_OK;
}

status serve_session_cancel(struct call *c)
{
    TRY_RETURN(refuse_idle(c, (uint32_t)call_number(c, "session", 0)));
    return signal_session(c, SIGNAL_CANCEL, "cancelled");
}

status serve_session_kill(struct call *c)
{
    return signal_session(c, SIGNAL_TERMINATE, "killed");
}

/* ---- locks ---- */

static cJSON *describe_waiter(const struct call *c, const struct tables *t, const struct waiter *x)
{
    const struct session_info *s = x->session;
    const struct lock_fact    *l = x->wait != NULL ? x->wait->lock : NULL;
    cJSON                     *o = cJSON_CreateObject();

    http_add_number(o, "depth", x->depth);
    http_add_number(o, "session", x->process_id != 0 ? x->process_id : HTTP_UNKNOWN);
    http_add_number(o, "node",
                    x->process_id != 0 ? node_or_self(c, process_id_node(x->process_id))
                                       : HTTP_UNKNOWN);
    http_add_text(o, "user", s != NULL ? s->user : NULL);
    http_add_text(o, "database", s != NULL ? s->database : NULL);
    http_add_text(o, "state", s != NULL ? s->state : NULL);
    http_add_text(o, "query", s != NULL ? query_of(c, s) : NULL);
    add_age(c, o, "transaction_us", s != NULL ? s->transaction_start_us : 0);
    add_blockers(o, x->wait);
    http_add_number(o, "waiting_us", l != NULL ? l->waited_us : HTTP_UNKNOWN);
    http_add_text(o, "lock", l != NULL ? lock_strength_name(l->strength) : NULL);
    http_add_text(o, "object", l != NULL ? lock_object(t, c->arena, l) : NULL);
    http_add_number(o, "blocks", x->below);
    return o;
}

status serve_locks(struct call *c)
{
    cJSON               *list = cJSON_AddArrayToObject(c->answer, "locks");
    struct activity      all;
    const struct waiter *tree;
    struct tables       *t;
    size_t               count, shown;

    TRY_RETURN(survey(c, (struct activity_query){.sessions = true, .contended_locks = true}, &all));
    tree = wait_tree(c->arena, &all, &count);
    shown = MIN(count, (size_t)WAITERS_SHOWN);
    t = tables_open(count > 0 ? c->plane->catalog : NULL, c->arena);
    for (size_t i = 0; i < shown; i++)
        cJSON_AddItemToArray(list, describe_waiter(c, t, &tree[i]));
    tables_close(t);
    http_add_number(c->answer, "omitted", count - shown);
    return STATUS_OK;
}

/* ---- statements ---- */

/* In the order of the choices of "sort". */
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

static cJSON *identify_statement(const struct statement_info *x)
{
    cJSON *o = cJSON_CreateObject();
    char   id[32];

    snprintf(id, sizeof id, "%016" PRIx64, x->id);
    cJSON_AddStringToObject(o, "id", id);
    cJSON_AddStringToObject(o, "database", x->database);
    cJSON_AddStringToObject(o, "user", x->user);
    cJSON_AddStringToObject(o, "statement", x->text);
    return o;
}

static bool has_application(const struct statement_info *x, const char *name)
{
    for (size_t i = 0; i < STATEMENT_APPLICATIONS_MAX && x->applications[i] != NULL; i++)
        if (strcmp(x->applications[i], name) == 0)
            return true;
    return false;
}

/* Apply STATEMENT_FILTERS. */
static void filter_statements(const struct call *c, struct activity *all)
{
    const char *search = call_text(c, "search"), *database = call_text(c, "database");
    const char *user = call_text(c, "user"), *application = call_text(c, "application");
    size_t      kept = 0;

    for (size_t i = 0; i < all->statement_count; i++) {
        const struct statement_info *x = &all->statements[i];

        if ((search == NULL || strcasestr(x->text, search) != NULL) &&
            (database == NULL || strcmp(database, x->database) == 0) &&
            (user == NULL || strcmp(user, x->user) == 0) &&
            (application == NULL || has_application(x, application)))
            all->statements[kept++] = *x;
    }
    all->statement_count = kept;
}

static cJSON *describe_statement(const struct statement_info *x)
{
    cJSON *o = identify_statement(x);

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
    struct statement_page page = {.limit = call_limit(c), .order = orders[call_choice(c, "sort")]};
    struct statement_list found;
    cJSON                *list = cJSON_AddArrayToObject(c->answer, "statements");
    char                  next[64];

    TRY_RETURN(parse_statement_cursor(call_text(c, "cursor"), &page));
    TRY_RETURN(sql_server_node_statements(c->plane->sql, c->arena, &page, &found));
    for (size_t i = 0; i < found.count; i++) {
        const struct statement_info *x = &found.infos[i];
        cJSON                       *o = describe_statement(x);

        http_add_number(o, "remote_calls", x->remote_calls);
        cJSON_AddItemToArray(list, o);
        snprintf(next, sizeof next, "%" PRIu64 ".%016" PRIx64, x->rank, x->id);
    }
    cJSON_AddNumberToObject(c->answer, "evicted", (double)found.evicted);
    http_add_cursor(c->answer, found.has_more ? next : NULL);
    return STATUS_OK;
}

static cJSON *describe_sum(const struct call *c, const struct statement_info *x)
{
    cJSON *o = describe_statement(x), *nodes = cJSON_AddArrayToObject(o, "nodes");
    cJSON *applications = cJSON_AddArrayToObject(o, "applications");

    for (size_t i = 0; i < STATEMENT_APPLICATIONS_MAX && x->applications[i] != NULL; i++)
        cJSON_AddItemToArray(applications, http_valid_text(slice_cstr(x->applications[i])));
    for (size_t i = 0; i < x->node_count; i++)
        cJSON_AddItemToArray(nodes, cJSON_CreateNumber((double)node_or_self(c, x->nodes[i])));
    return o;
}

status serve_cluster_statements(struct call *c)
{
    cJSON          *list = cJSON_AddArrayToObject(c->answer, "statements");
    size_t          limit = (size_t)call_number(c, "limit", STATEMENTS_SHOWN);
    struct activity all;

    TRY_RETURN(survey(c, (struct activity_query){.statements = true}, &all));
    filter_statements(c, &all);
    statement_infos_sort(arena_heap(c->arena), all.statements, all.statement_count,
                         orders[call_choice(c, "sort")]);
    for (size_t i = 0; i < MIN(all.statement_count, limit); i++)
        cJSON_AddItemToArray(list, describe_sum(c, &all.statements[i]));
    return STATUS_OK;
}

/* 0: it is not an id. */
static uint64_t parse_statement_id(const char *text)
{
    return strlen(text) == 16 && strspn(text, "0123456789abcdef") == 16 ? strtoull(text, NULL, 16)
                                                                        : 0;
}

static cJSON *add_item(cJSON *list)
{
    cJSON *o = cJSON_CreateObject();

    cJSON_AddItemToArray(list, o);
    return o;
}

static void add_errors_and_plans(cJSON *statement, const struct statement_past *p)
{
    cJSON *errors = cJSON_AddArrayToObject(statement, "sqlstates");
    cJSON *plans = cJSON_AddArrayToObject(statement, "plans");

    for (size_t i = 0; i < p->error_count; i++) {
        cJSON *o = add_item(errors);

        http_add_text(o, "sqlstate", p->errors[i].sqlstate);
        http_add_number(o, "errors", p->errors[i].count);
        add_sql_time(o, "last_seen", p->errors[i].last_seen_us);
    }
    for (size_t i = 0; i < p->plan_count; i++) {
        cJSON *o = add_item(plans);

        http_add_text(o, "plan", p->plans[i].text);
        add_sql_time(o, "first_seen", p->plans[i].first_seen_us);
        add_sql_time(o, "last_seen", p->plans[i].last_seen_us);
        http_add_number(o, "calls", p->plans[i].runs);
        cJSON_AddNumberToObject(o, "mean_us", statement_plan_mean_us(&p->plans[i]));
    }
}

status serve_cluster_statement(struct call *c)
{
    const char           *text = call_text(c, "statement");
    uint64_t              id = parse_statement_id(text);
    struct history_query  no_samples = {.since_us = INT64_MAX, .step_us = STATEMENT_FINE_US};
    struct activity_query q = {
        .statements = true, .statement_ids = &id, .statement_count = 1, .history = &no_samples};
    struct activity all = {0};
    cJSON          *o;

    if (id != 0)
        TRY_RETURN(survey(c, q, &all));
    if (all.statement_count == 0 || all.statements->calls == 0)
        return status_hint(status_new(ST_UNDEFINED_OBJECT,
                                      "no node that answers knows a statement \"%.100s\"", text),
                           "see \"linera-admin statement top\"");
    o = describe_sum(c, all.statements);
    http_add_text(o, "plan", all.statements->plan);
    add_errors_and_plans(o, &all.statements->past);
    cJSON_AddItemToObject(c->answer, "statement", o);
    return STATUS_OK;
}

/* ---- statements over time ---- */

/* In the order of the choices of "window". */
static const struct window {
    int64_t step_us;
    size_t  steps;
} windows[] = {{STATEMENT_FINE_US, STATEMENT_FINE_STEPS},
               {STATEMENT_COARSE_US, STATEMENT_COARSE_STEPS}};

/* Drops the statements without calls in the window. */
static void rank_by_window(struct arena *a, struct activity *all)
{
    size_t kept = 0;

    for (size_t i = 0; i < all->statement_count; i++) {
        struct statement_sample sum = statement_past_total(&all->statements[i].past);

        all->statements[kept] = all->statements[i];
        all->statements[kept].total_us = sum.total_us;
        kept += sum.calls > 0;
    }
    all->statement_count = kept;
    statement_infos_sort(arena_heap(a), all->statements, kept, STATEMENTS_BY_TOTAL_TIME);
}

/* The ranking needs only sums. So the nodes send samples and texts for just the chosen ones. */
static status choose_statements(struct call *c, struct history_query h, uint64_t *ids,
                                size_t *count)
{
    struct activity_query q = {
        .statements = true, .without_text = call_text(c, "search") == NULL, .history = &h};
    struct activity all;

    h.is_summed = true;
    TRY_RETURN(sql_server_survey(c->plane->sql, c->arena, &q, &all));
    filter_statements(c, &all);
    rank_by_window(c->arena, &all);
    *count = MIN(*count, all.statement_count);
    for (size_t i = 0; i < *count; i++)
        ids[i] = all.statements[i].id;
    return STATUS_OK;
}

static void add_counts(cJSON *o, const struct statement_sample *x)
{
    http_add_number(o, "calls", x->calls);
    http_add_number(o, "errors", x->errors);
    http_add_number(o, "rows", x->rows);
    http_add_number(o, "total_us", x->total_us);
    cJSON_AddNumberToObject(o, "mean_us", (double)x->total_us / (double)x->calls);
    http_add_number(o, "max_us", x->max_us);
}

/* A sample of a node whose clock is ahead counts in the last step. */
static cJSON *describe_history(struct arena *a, const struct statement_info *x,
                               const struct window *w, int64_t since_us)
{
    struct statement_sample *steps = ARENA_ARRAY(a, struct statement_sample, w->steps);
    struct statement_sample  sum = statement_past_total(&x->past);
    cJSON                   *o = identify_statement(x), *samples;

    for (size_t i = 0; i < x->past.sample_count; i++) {
        const struct statement_sample *p = &x->past.samples[i];
        size_t step = (size_t)((MAX(p->start_us, since_us) - since_us) / w->step_us);

        statement_sample_add(&steps[MIN(step, w->steps - 1)], p);
    }
    add_counts(o, &sum);
    samples = cJSON_AddArrayToObject(o, "samples");
    for (size_t i = 0; i < w->steps; i++) {
        cJSON *sample = steps[i].calls > 0 ? add_item(samples) : NULL;

        if (sample == NULL)
            continue;
        http_add_number(sample, "step", i);
        add_sql_time(sample, "time", since_us + (int64_t)i * w->step_us);
        add_counts(sample, &steps[i]);
    }
    return o;
}

status serve_statement_history(struct call *c)
{
    const struct window *w = &windows[call_choice(c, "window")];
    const char          *only = call_text(c, "statement");
    int64_t              last_step = sql_now_us(c->plane->env) / w->step_us;
    struct history_query h = {.since_us = (last_step + 1 - (int64_t)w->steps) * w->step_us,
                              .step_us = (uint64_t)w->step_us};
    size_t    count = only != NULL ? 1 : (size_t)call_number(c, "limit", HISTORIES_SHOWN);
    uint64_t *ids = ARENA_ARRAY(c->arena, uint64_t, count);
    struct activity_query q = {.statements = true, .statement_ids = ids, .history = &h};
    struct activity       all;
    cJSON                *list;

    if (only != NULL)
        ids[0] = parse_statement_id(only);
    else
        TRY_RETURN(choose_statements(c, h, ids, &count));
    q.statement_count = MAX(count, (size_t)1); /* no statement has the id 0 */
    TRY_RETURN(survey(c, q, &all));
    rank_by_window(c->arena, &all);
    http_add_number(c->answer, "step_us", h.step_us);
    add_sql_time(c->answer, "start", h.since_us);
    http_add_number(c->answer, "steps", w->steps);
    list = cJSON_AddArrayToObject(c->answer, "statements");
    for (size_t i = 0; i < all.statement_count; i++)
        cJSON_AddItemToArray(list, describe_history(c->arena, &all.statements[i], w, h.since_us));
    return STATUS_OK;
}
