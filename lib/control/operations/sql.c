/* SQL over HTTP. A request is a whole session: it logs in as a connection does, runs, and ends.
 * The session runs on a worker. The connection stays on the store thread, whose fiber waits. */
#include <strings.h>

#include "control/guard.h"
#include "control/sql_answer.h"
#include "env/store_thread.h"
#include "sql/types/text/encoding.h"
#include "sql/types/text/sql_ascii.h"
#include "sql/types/text/string.h"

enum { REQUESTS_MAX = 32 };

/* ---- the session ---- */

STORE_THREAD_CALL(status, login_enter_database, (struct login *, l), (struct login_attempt *, t),
                  (const struct caller *, caller));

static status enter_database(const struct call *c, struct login_attempt *t)
{
    UNUSED SCOPED(arena_attachment) struct arena_attachment attachment =
        arena_attach_child(on_worker() ? &t->arena : NULL);

    return VIA_STORE_THREAD(login_enter_database)(c->plane->login, t, c->caller);
}

static status open_session(struct call *c, struct sql_server *server, struct login_attempt *t,
                           struct result_sink *sink, struct sql_session **out)
{
    const char            *as_of = call_text(c, "as_of");
    struct session_setting settings[] = {{"application_name", "SQL over HTTP"},
                                         {"linera.as_of", as_of}};
    struct session_start   start = {.user = c->role,
                                    .database = t->database,
                                    .client_address = c->request->peer,
                                    .settings = settings,
                                    .setting_count = as_of != NULL ? 2 : 1,
                                    .tls = c->request->tls,
                                    .hides_literals = true};

    TRY_RETURN(enter_database(c, t));
    TRY_RETURN(session_open(server, &start, sink, out));
    t->process_id = session_process_id(*out);
    t->audit_classes = session_audit_classes(*out);
    return STATUS_OK;
}

static status log_in(struct call *c, struct sql_server *server, struct result_sink *sink,
                     struct sql_session **out)
{
    const char          *database = call_text(c, "database");
    struct login_attempt t = {.arena = c->arena,
                              .client = guard_credentials(c).client,
                              .database = database != NULL ? database : "defaultdb"};

    /* A session would truncate the name, and so enter a different database than the rules were
     * checked for. */
    if (t.database[0] == '\0' || strlen(t.database) > NAME_BYTES_MAX)
        return status_new(ST_INVALID_PARAMETER_VALUE, "a database's name has 1 to %d bytes",
                          NAME_BYTES_MAX);
    return login_end(c->plane->login, &t, open_session(c, server, &t, sink, out));
}

/* JSON is UTF-8, whatever client_encoding says. An SQL_ASCII database gets its bytes. */
static bool keeps_bytes(const struct sql_session *s)
{
    return recoder_keeps_bytes(session_recoder(s));
}

static slice text_of(struct call *c, const struct sql_session *s)
{
    SCOPED(buf) struct buf wide = {.heap = arena_heap(c->arena)};
    slice                  text = slice_cstr(call_text(c, "sql"));

    if (!keeps_bytes(s))
        return text;
    sql_ascii_widen(text, &wide);
    return slice_cstr(arena_cstr(c->arena, buf_slice(&wide)));
}

static struct bind_values values_of(struct call *c, const struct sql_session *s)
{
    const cJSON *given = call_value(c, "params");
    size_t       count = 0, size = (size_t)cJSON_GetArraySize(given) + 1;
    slice       *values = ARENA_ARRAY(c->arena, slice, size);
    bool        *nulls = ARENA_ARRAY(c->arena, bool, size);

    for (const cJSON *item = given->child; item != NULL; item = item->next, count++) {
        nulls[count] = cJSON_IsNull(item);
        values[count] = nulls[count] ? SLICE_EMPTY : slice_cstr(item->valuestring);
    }
    return (struct bind_values){
        .values = values, .nulls = nulls, .count = count, .is_utf8 = !keeps_bytes(s)};
}

static status run_portal(struct call *c, struct sql_session *s, struct result_sink *sink)
{
    struct bind_values           values = values_of(c, s);
    struct statement_description d = {0};
    bool                         is_suspended = false;

    TRY_RETURN(session_parse(s, "", text_of(c, s), NULL, 0));
    TRY_RETURN(session_bind(s, "", "", &values));
    TRY_RETURN(session_describe_portal(s, "", &d));
    TRY_RETURN(d.columns_status);
    if (d.has_rows)
        TRY_RETURN(sink->describe(sink, d.columns, d.column_count, d.formats));
    return session_execute(s, "", 0, &is_suspended);
}

static status run_with_params(struct call *c, struct sql_session *s, struct result_sink *sink)
{
    status st = run_portal(c, s, sink);

    if (st_ok(st))
        return session_sync(s, false);
    session_note_error(s);
    st_clear(session_sync(s, true));
    return st;
}

static status run_statements(struct call *c, struct sql_session *s, struct result_sink *sink)
{
    status st = call_value(c, "params") != NULL ? run_with_params(c, s, sink)
                                                : session_simple_query(s, text_of(c, s));

    if (status_code(st) == ST_ADMIN_SHUTDOWN)
        return session_explain_end(s, st);
    if (!st_ok(st))
        session_count_error(s, "statement", st);
    TRY_RETURN(st);
    if (session_transaction_state(s) != 'I')
        return status_hint(
            status_new(ST_ACTIVE_TRANSACTION,
                       "the request has left a transaction open; it was rolled back"),
            "End it with COMMIT in the same request.");
    return STATUS_OK;
}

static status run_session(struct call *c, struct env *env, struct sql_server *server)
{
    struct sql_answer  *answer = sql_answer_new(c, call_number(c, "limit", SIZE_MAX));
    struct sql_session *s = NULL;
    status              st = log_in(c, server, sql_answer_sink(answer), &s);
    uint64_t            start_us = env_mono_us(env);

    if (st_ok(st)) {
        sql_answer_charge_to(answer, session_account(s));
        sql_answer_recode(answer, keeps_bytes(s) ? session_recoder(s) : NULL);
        st = run_statements(c, s, sql_answer_sink(answer));
        sql_answer_recode(answer, NULL);
        sql_answer_charge_to(answer, NULL);
    }
    http_add_number(c->answer, "duration_us", env_mono_us(env) - start_us);
    session_close(s);
    sql_answer_end(answer);
    return st;
}

struct worker_call {
    struct call        call; /* a copy, which gets an arena of the worker */
    struct sql_server *server;
    status             result;
};

static void worker_call_main(struct env *env, void *arg)
{
    struct worker_call *w = arg;

    w->call.arena = arena_new(env_heap(env), NULL);
    w->result = run_session(&w->call, env, w->server);
    arena_free(w->call.arena);
}

/* Uses the worker with the fewest such requests, and among these an idle one. */
static status run_on_worker(const struct call *c)
{
    struct sql_worker *all = c->plane->workers, *best = all;
    struct worker_call call = {.call = *c};

    for (struct sql_worker *w = all + 1; w < all + c->plane->worker_count; w++) {
        if (w->request_count < best->request_count ||
            (w->request_count == best->request_count && !worker_is_idle(best->env)))
            best = w;
    }
    call.server = best->sql;
    best->request_count++;
    env_call(best->env, worker_call_main, &call);
    best->request_count--;
    return call.result;
}

/* ---- the request ---- */

/* The first matching SQLSTATE prefix applies. Never 401: the caller's credential was valid. */
static const struct {
    const char *state;
    int         code;
    const char *title;
} failures[] = {
    {"42501", 403, "forbidden"},
    {"28", 403, "forbidden"},
    {"40003", 504, "outcome unknown"},
    {"08007", 504, "outcome unknown"},
    {"40", 409, "not possible now"},
    {"55P03", 409, "not possible now"},
    {"0A", 501, "not supported"},
    {"57014", 400, "cancelled"},
    {"08P01", 400, "statement failed"},
    {"08", 503, "unavailable"},
    {"53", 503, "unavailable"},
    {"57", 503, "unavailable"},
    {"58", 500, "failed"},
    {"XX", 500, "failed"},
    {"", 400, "statement failed"},
};

static void answer_failure(struct call *c, status st)
{
    const struct status_fields *f = status_fields(st);
    cJSON                      *more = cJSON_CreateObject();
    size_t                      i = 0;

    while (strncmp(status_sqlstate(st), failures[i].state, strlen(failures[i].state)) != 0)
        i++;
    if (f->detail != NULL)
        cJSON_AddItemToObject(more, "sql_detail", http_valid_text(slice_cstr(f->detail)));
    if (f->position > 0)
        http_add_number(more, "position", f->position);
    if (status_cause(st) == CAUSE_HISTORY_LOST)
        http_add_text(more, "reason", "before_oldest_readable_time");
    http_problem_with(c->reply, failures[i].code, failures[i].title, st, more);
}

/* A cross-site page cannot send this type without a CORS preflight, which the node never allows. */
static bool is_json(const char *type)
{
    static const char json[] = "application/json";

    return type != NULL && strcspn(type, "; \t") == strlen(json) &&
           strncasecmp(type, json, strlen(json)) == 0;
}

status serve_sql(struct call *c)
{
    struct control_plane *p = c->plane;
    status                st;

    if (!is_json(c->request->content_type)) {
        http_problem(c->reply, 415, "not JSON", "the Content-Type must be application/json");
        return STATUS_OK;
    }
    if (p->is_stopping) /* the node waits for the requests in progress */
        return status_new(ST_CANNOT_CONNECT_NOW, "the database system is shutting down");
    /* Long statements must not crowd out operators' requests. */
    if (p->sql_request_count == REQUESTS_MAX)
        return status_hint(status_new(ST_CANNOT_CONNECT_NOW,
                                      "the node runs %d requests with SQL, which is the maximum",
                                      REQUESTS_MAX),
                           "Try again, or use the SQL port.");
    p->sql_request_count++;
    fiber_set_priority(fiber_self(p->env), ENV_PRIORITY_SQL);
    st = p->worker_count > 0 ? run_on_worker(c) : run_session(c, p->env, p->sql);
    fiber_set_priority(fiber_self(p->env), ENV_PRIORITY_IO);
    p->sql_request_count--;
    if (!st_ok(st))
        answer_failure(c, st);
    return STATUS_OK;
}
