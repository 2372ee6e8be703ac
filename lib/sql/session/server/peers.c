/* Sessions and locks across the cluster, over RPC_SESSIONS. A query goes to all nodes concurrently.
 * A signal goes to the node that its process id identifies. Answers are not cached beyond the
 * statement. */
#include "base/assert.h"
#include "base/search.h"
#include "env/store_thread.h"
#include "kv/kv.h"
#include "rpc/reachability.h"
#include "sql/access/access.h"
#include "sql/catalog/counters.h"
#include "sql/parse/fingerprint.h"
#include "sql/catalog/replication/slot.h"
#include "sql/session/server/workers_internal.h"
#include "sql/session/tenants/tenants.h"
#include "sql/table/index_versions.h"
#include "sql/session/monitor/activity.h"
#include "sql/session/monitor/cluster_activity.h"
#include "sql/session/monitor/suspects.h"
#include "sql/session/server/libraries.h"
#include "sql/session/session_internal.h"

enum {
    REPLY_TIMEOUT_US = 1000 * 1000, /* for a node's answer */
    REDIAL_US = 20 * 1000,
    LOCKS_SENT_MAX = 100 * 1000,
};

/* ---- serving ---- */

/* False: this node has no such session. */
static bool deliver(struct sql_server *server, const Sessions__Signal *m)
{
    struct sql_session *s = umap_get(&server->by_process_id, m->process_id);

    if (s == NULL || s->place.is_remote ||
        (m->kind == SESSIONS__SIGNAL__KIND__CANCEL_WITH_KEY && m->secret != s->secret))
        return false;
    switch (m->kind) {
    case SESSIONS__SIGNAL__KIND__CANCEL_WITH_KEY:
    case SESSIONS__SIGNAL__KIND__CANCEL:
        /* If the sender has timed out, its client may have begun another statement. */
        if (m->expires_us == 0 ||
            MAX(s->query_start_us, s->context.statement_start_us) <= m->expires_us)
            session_cancel(s);
        return true;
    case SESSIONS__SIGNAL__KIND__TERMINATE:
        if (s->open && !s->terminated)
            session_count(s, COUNT_SESSIONS_KILLED);
        session_terminate(s);
        return true;
    default:
        return false;
    }
}

static bool has_snapshot(const struct sql_server *server, const Sessions__Snapshot *m)
{
    const struct sql_session *s = umap_get(&server->by_process_id, m->process_id);

    return s != NULL && snapshot_is_exported(s, m->database_oid, m->ts);
}

static Sessions__Answer *tell_libraries(const struct sql_server *server, struct arena *a)
{
    struct sql_context c = {.env = server->env, .time_zones = server->zones};
    Sessions__Answer  *m = ARENA_NEW(a, Sessions__Answer);

    sessions__answer__init(m);
    m->libraries = arena_strdup(a, library_versions(&c, a));
    return m;
}

static void reset_statements(struct sql_server *server, const Sessions__Reset *m)
{
    statement_stats_reset(server->stats, m->database, m->user, m->statement_id,
                          sql_now_us(server->env));
}

static void reset_counters(struct sql_server *server, const Sessions__ResetCounters *m)
{
    counters_reset(server->catalog, m->database_oid, m->oid, sql_now_us(server->env));
}

status peers_serve_here(struct sql_server *server, const Sessions__Request *q, size_t locks_max,
                        struct arena *a, Sessions__Answer **out)
{
    Sessions__Answer *m = ARENA_NEW(a, Sessions__Answer);

    sessions__answer__init(m);
    if (q->query != NULL)
        m = activity_describe(a, server, q->query, locks_max);
    else if (q->evidence.len > 0)
        m = suspects_describe(a, server, slice_make(q->evidence.data, q->evidence.len));
    else if (q->libraries)
        m = tell_libraries(server, a);
    else if (q->reset != NULL)
        reset_statements(server, q->reset);
    else if (q->reset_counters != NULL)
        reset_counters(server, q->reset_counters);
    else if (q->signal != NULL)
        m->found = deliver(server, q->signal);
    else if (q->snapshot != NULL)
        m->found = has_snapshot(server, q->snapshot);
    else
        return status_new(ST_FEATURE_NOT_SUPPORTED, "unknown type of session request");
    *out = m;
    return STATUS_OK;
}

static status serve(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *request,
                    struct arena *a, ProtobufCMessage **answer)
{
    struct sql_server       *server = ctx;
    const Sessions__Request *q = (const Sessions__Request *)request;
    Sessions__Answer        *m = NULL;

    (void)from;
    TRY_RETURN(server->workers != NULL ? workers_serve(server, q, LOCKS_SENT_MAX, a, &m)
                                       : peers_serve_here(server, q, LOCKS_SENT_MAX, a, &m));
    *answer = &m->base;
    return STATUS_OK;
}

void peers_start(struct sql_server *server)
{
    if (kv_rpc(sql_server_kv(server)) != NULL)
        rpc_on_call(kv_rpc(sql_server_kv(server)), RPC_SESSIONS, &sessions__request__descriptor,
                    serve, server);
}

void peers_stop(struct sql_server *server)
{
    if (kv_rpc(sql_server_kv(server)) != NULL)
        rpc_off(kv_rpc(sql_server_kv(server)), RPC_SESSIONS);
}

/* ---- querying one node ---- */

/* A server knows only its own sessions. So if this node has workers, it is queried like any other
 * node. */
static bool is_node_of_workers(const struct sql_server *server, uint64_t node_id)
{
    return sql_server_has_workers(server) && node_id == kv_node_id(sql_server_kv(server));
}

/* The nodes to query, in `a`. */
static const uint64_t *list_peers(struct arena *a, const struct sql_server *server, size_t *count)
{
    for (size_t max = 64;; max *= 4) {
        uint64_t *ids = ARENA_ARRAY(a, uint64_t, max);

        *count =
            kv_rpc(sql_server_kv(server)) != NULL ? kv_nodes(sql_server_kv(server), ids, max) : 0;
        if (*count == max)
            continue;
        if (sql_server_has_workers(server))
            ids[(*count)++] = kv_node_id(sql_server_kv(server));
        return ids;
    }
}

static status ask_other(struct sql_server *server, uint64_t node_id, const Sessions__Request *q,
                        struct arena *a, Sessions__Answer **out)
{
    struct rpc *rpc = kv_rpc(sql_server_kv(server));
    uint64_t    deadline_us = env_deadline(server->env, REPLY_TIMEOUT_US);

    for (;;) {
        ProtobufCMessage *m;
        status            st = rpc_call(rpc, node_id, RPC_SESSIONS, &q->base, deadline_us, a,
                                        &sessions__answer__descriptor, &m);

        if (st_ok(st)) {
            *out = (Sessions__Answer *)m;
            return activity_check(*out, node_id);
        }
        /* Calls to a node that has just come back fail until it is redialled. A signal waits for
         * that. A query waits only if another connection shows that the node is up. */
        if (status_code(st) != ST_CONNECTION_REFUSED ||
            env_deadline(server->env, REDIAL_US) >= deadline_us ||
            (q->signal == NULL && !rpc_is_connected(rpc, node_id)))
            return st;
        st_clear(st);
        TRY_RETURN(env_sleep_us(server->env, REDIAL_US));
    }
}

static status ask_node(struct sql_server *server, uint64_t node_id, const Sessions__Request *q,
                       struct arena *a, Sessions__Answer **out)
{
    return is_node_of_workers(server, node_id) ? workers_serve(server, q, SIZE_MAX, a, out)
                                               : ask_other(server, node_id, q, a, out);
}

STORE_THREAD_CALL(status, ask_node, (struct sql_server *, server), (uint64_t, node_id),
                  (const Sessions__Request *, q), (struct arena *, a), (Sessions__Answer **, out));

static status ask(struct sql_server *server, uint64_t node_id, const Sessions__Request *q,
                  struct arena *a, Sessions__Answer **out)
{
    return server->root != NULL ? ask_node_on_store_thread(server->root, node_id, q, a, out)
                                : ask_node(server, node_id, q, a, out);
}

status sql_server_ask_libraries(struct sql_server *server, uint64_t node_id, struct arena *a,
                                const char **out)
{
    Sessions__Request q = SESSIONS__REQUEST__INIT;
    Sessions__Answer *answer;

    q.libraries = true;
    TRY_RETURN(ask(server, node_id, &q, a, &answer));
    *out = answer->libraries;
    return STATUS_OK;
}

/* False for the control plane, and for a client that is still logging in. */
static bool is_for_statement(const struct sql_session *s)
{
    return s != NULL && s->open;
}

/* Skip the node for the rest of this statement or login, and warn a statement's client. Takes
 * ownership of `why`. */
static void give_up(struct sql_session *s, uint64_t node_id, status why)
{
    bool is_cancelled = env_cancelled(s->server->env);

    if (!is_cancelled)
        umap_put(&s->silent_nodes, node_id, s);
    if (!is_cancelled && is_for_statement(s)) {
        status st = status_new(ST_SUCCESS, "could not reach the sessions and locks of node %llu",
                               (unsigned long long)node_id);

        s->context.notice(&s->context, "WARNING",
                          status_detail(st, "The request failed: %s.", status_message(why)));
    }
    st_clear(why);
}

/* ---- signals ---- */

static bool is_peer(struct arena *a, const struct sql_server *server, uint64_t node_id)
{
    size_t          count;
    const uint64_t *ids = list_peers(a, server, &count);

    return u64s_contain(ids, count, node_id);
}

static status send_signal(struct sql_server *server, Sessions__Signal *m, bool *found)
{
    SCOPED(arena) struct arena *a = arena_new(server->heap, NULL);
    uint64_t                    node_id = process_id_node(m->process_id);
    Sessions__Request           q = SESSIONS__REQUEST__INIT;
    Sessions__Answer           *answer;

    *found = deliver(server, m);
    if (*found || !is_peer(a, server, node_id))
        return STATUS_OK;
    m->expires_us = sql_now_us(server->env) + REPLY_TIMEOUT_US;
    q.signal = m;
    TRY_RETURN(ask(server, node_id, &q, a, &answer));
    *found = answer->found;
    return STATUS_OK;
}

bool sql_server_cancel(struct sql_server *s, uint32_t process_id, uint32_t secret)
{
    Sessions__Signal m = SESSIONS__SIGNAL__INIT;
    bool             found;

    m.kind = SESSIONS__SIGNAL__KIND__CANCEL_WITH_KEY;
    m.process_id = process_id;
    m.secret = secret;
    st_clear(send_signal(s, &m, &found));
    return found;
}

static Sessions__Signal__Kind kind_of(enum session_signal signal)
{
    return signal == SIGNAL_CANCEL ? SESSIONS__SIGNAL__KIND__CANCEL
                                   : SESSIONS__SIGNAL__KIND__TERMINATE;
}

status sql_server_signal(struct sql_server *server, enum session_signal signal, uint32_t process_id,
                         bool *found)
{
    Sessions__Signal m = SESSIONS__SIGNAL__INIT;

    m.kind = kind_of(signal);
    m.process_id = process_id;
    return send_signal(server, &m, found);
}

static bool signal_from(struct sql_session *s, Sessions__Signal__Kind kind, uint32_t process_id)
{
    Sessions__Signal m = SESSIONS__SIGNAL__INIT;
    bool             found;
    status           st;

    if (umap_has(&s->silent_nodes, process_id_node(process_id)))
        return false;
    m.kind = kind;
    m.process_id = process_id;
    st = send_signal(s->server, &m, &found);
    if (!st_ok(st))
        give_up(s, process_id_node(process_id), st);
    return found;
}

status peers_find_snapshot(struct sql_session *s, uint32_t process_id, hlc_ts ts, bool *found)
{
    SCOPED(arena) struct arena *a = arena_new(s->heap, NULL);
    Sessions__Snapshot          m = SESSIONS__SNAPSHOT__INIT;
    Sessions__Request           q = SESSIONS__REQUEST__INIT;
    Sessions__Answer           *answer;

    m.process_id = process_id;
    m.database_oid = s->context.database_oid;
    m.ts = ts;
    *found = has_snapshot(s->server, &m);
    if (*found || !is_peer(a, s->server, process_id_node(process_id)))
        return STATUS_OK;
    q.snapshot = &m;
    TRY_RETURN(ask(s->server, process_id_node(process_id), &q, a, &answer));
    *found = answer->found;
    return STATUS_OK;
}

/* ---- querying all nodes ---- */

struct call {
    struct survey    *survey;
    uint64_t          node_id;
    struct fiber     *fiber; /* NULL: it could not start */
    status            result;
    Sessions__Answer *answer;
};

struct survey {
    struct sql_server  *server;
    struct sql_session *session; /* NULL: no client is warned */
    struct arena       *arena;
    Sessions__Request   request;
    struct call        *calls;
    size_t              count, pending;
    bool                is_found; /* an answer has `found`, so the others are not needed */
    struct env_cond     done;
};

static bool is_down(const struct kv *kv, uint64_t node_id)
{
    return kv_rpc(kv) != NULL &&
           (rpc_is_down(kv_rpc(kv), node_id) || rpc_is_suspected(kv_rpc(kv), node_id));
}

STORE_THREAD_CALL_SYNC(bool, is_down, (const struct kv *, kv), (uint64_t, node_id));

/* A statement also tries a node that is down, so that its warning can give the cause. */
static void call_main(struct env *env, void *arg)
{
    struct call   *call = arg;
    struct survey *v = call->survey;

    if (!is_for_statement(v->session) &&
        VIA_STORE_THREAD(is_down)(sql_server_kv(v->server), call->node_id))
        call->result = status_new(ST_CONNECTION_REFUSED, "node %llu is down",
                                  (unsigned long long)call->node_id);
    else
        call->result = ask(v->server, call->node_id, &v->request, v->arena, &call->answer);
    v->is_found |= call->answer != NULL && call->answer->found;
    if (--v->pending == 0 || v->is_found)
        env_signal(env, &v->done);
}

static void start_calls(struct survey *v)
{
    struct sql_server *server = v->server;
    size_t             count;
    const uint64_t    *ids = list_peers(v->arena, server, &count);

    v->calls = ARENA_ARRAY(v->arena, struct call, count);
    for (size_t i = 0; i < count; i++) {
        struct call *call = &v->calls[v->count];

        if (v->session != NULL && umap_has(&v->session->silent_nodes, ids[i]) &&
            !is_node_of_workers(server, ids[i]))
            continue;
        *call = (struct call){.survey = v, .node_id = ids[i]};
        call->result = env_spawn(server->env, "session survey", call_main, call, &call->fiber);
        v->pending += st_ok(call->result);
        v->count++;
    }
}

/* All calls have ended when this returns, even with CANCELLED. */
static status run_calls(struct survey *v)
{
    status st = STATUS_OK;

    env_cond_init(&v->done);
    start_calls(v);
    while (v->pending > 0 && !v->is_found && st_ok(st))
        st = env_wait(v->server->env, &v->done, 0);
    for (size_t i = 0; i < v->count; i++) {
        if (v->calls[i].fiber == NULL)
            continue;
        fiber_cancel(v->calls[i].fiber);
        fiber_join(v->calls[i].fiber);
    }
    ASSERT(v->pending == 0);
    env_cond_deinit(&v->done);
    return st;
}

/* Returns whether the call has an answer. Warns the client of `s`, if any, about missing data. */
static bool take_result(struct sql_session *s, const struct call *call)
{
    if (s == NULL) {
        bool has_answer = st_ok(call->result);

        st_clear(call->result);
        return has_answer;
    }
    if (!st_ok(call->result)) {
        give_up(s, call->node_id, call->result);
        return false;
    }
    if (call->answer->locks_omitted > 0)
        s->context.notice(&s->context, "WARNING",
                          status_new(ST_SUCCESS,
                                     "%llu locks of node %llu without waiters are not shown",
                                     (unsigned long long)call->answer->locks_omitted,
                                     (unsigned long long)call->node_id));
    return true;
}

static Sessions__Query encode_query(struct arena *a, const struct activity_query *q)
{
    Sessions__Query m = SESSIONS__QUERY__INIT;

    m.sessions = q->sessions;
    m.database_oid = q->database_oid;
    m.user_oid = q->user_oid;
    m.without_text = q->without_text;
    m.contended_locks = q->contended_locks;
    m.snapshots = q->snapshots;
    m.all_locks = q->all_locks;
    m.waits = q->waits;
    m.groups = q->groups;
    m.errors = q->errors;
    if (q->times.detail != TIMES_NONE) {
        sessions__time_query__init(m.times = ARENA_NEW(a, Sessions__TimeQuery));
        m.times->detail = q->times.detail;
        m.times->since_us = q->times.since_us;
        m.times->until_us = q->times.until_us;
    }
    m.counters = q->counters;
    m.statements = q->statements;
    m.n_statement_ids = q->statement_count;
    if (q->statement_count > 0)
        m.statement_ids = memcpy(ARENA_ARRAY(a, uint64_t, q->statement_count), q->statement_ids,
                                 q->statement_count * sizeof *q->statement_ids);
    if (q->history != NULL) {
        m.history_since_us = q->history->since_us;
        m.history_step_us = q->history->step_us;
        m.history_is_summed = q->history->is_summed;
    }
    return m;
}

static status survey(struct sql_server *server, struct sql_session *s, struct arena *a,
                     const struct activity_query *q, struct activity *out)
{
    struct survey      v = {server, s, a, .request = SESSIONS__REQUEST__INIT};
    Sessions__Query    m = encode_query(a, q);
    Sessions__Answer **answers;
    uint64_t          *missing;
    size_t             count = 0, missing_count = 0;
    status             st;

    v.request.query = &m;
    st = run_calls(&v);
    answers = ARENA_ARRAY(a, Sessions__Answer *, v.count + 1);
    missing = ARENA_ARRAY(a, uint64_t, v.count + 1);
    for (size_t i = 0; i < v.count; i++) {
        if (take_result(s, &v.calls[i])) {
            answers[count++] = v.calls[i].answer;
        } else {
            if (v.calls[i].answer != NULL && is_node_of_workers(server, v.calls[i].node_id))
                answers[count++] = v.calls[i].answer; /* partial: from the workers that responded */
            missing[missing_count++] = v.calls[i].node_id;
        }
    }
    TRY_RETURN(st);
    if (!sql_server_has_workers(server))
        answers[count++] = activity_describe(a, server, &m, SIZE_MAX);
    activity_merge(a, answers, count, out);
    out->missing = missing;
    out->missing_count = missing_count;
    return arena_check(a);
}

status peers_survey(struct sql_session *s, struct arena *a, const struct activity_query *q,
                    struct activity *out)
{
    return survey(s->server, s, a, q, out);
}

status sql_server_survey(struct sql_server *server, struct arena *a, const struct activity_query *q,
                         struct activity *out)
{
    return survey(server, NULL, a, q, out);
}

Sessions__Answer **peers_search(struct sql_server *server, struct arena *a,
                                const Sessions__Request *q, size_t *count)
{
    struct survey      v = {server, NULL, a, .request = *q};
    Sessions__Answer **answers;

    st_clear(run_calls(&v));
    answers = ARENA_ARRAY(a, Sessions__Answer *, v.count + 1);
    *count = 0;
    for (size_t i = 0; i < v.count; i++)
        if (take_result(NULL, &v.calls[i]))
            answers[(*count)++] = v.calls[i].answer;
    return answers;
}

/* This node has already reset its own. */
static status reset_elsewhere(struct survey *v)
{
    status st = run_calls(v);

    for (size_t i = 0; i < v->count; i++)
        (void)take_result(v->session, &v->calls[i]);
    return st;
}

status peers_reset_counters(struct sql_session *s, uint32_t oid)
{
    SCOPED(arena) struct arena *a = arena_new(s->heap, NULL);
    struct survey               v = {s->server, s, a, .request = SESSIONS__REQUEST__INIT};
    Sessions__ResetCounters     m = SESSIONS__RESET_COUNTERS__INIT;

    m.database_oid = s->context.database_oid;
    m.oid = oid;
    reset_counters(s->server, &m);
    v.request.reset_counters = &m;
    return reset_elsewhere(&v);
}

status peers_reset_statements(struct sql_session *s, const char *database, const char *user,
                              uint64_t id)
{
    SCOPED(arena) struct arena *a = arena_new(s->heap, NULL);
    struct survey               v = {s->server, s, a, .request = SESSIONS__REQUEST__INIT};
    Sessions__Reset             m;

    sessions__reset__init(&m);
    m.database = arena_strdup(a, database);
    m.user = arena_strdup(a, user);
    m.statement_id = id;
    reset_statements(s->server, &m);
    v.request.reset = &m;
    return reset_elsewhere(&v);
}

/* Send this node's position to all nodes, and adopt the highest of theirs. */
static status exchange_positions(struct sql_session *s, struct arena *a)
{
    struct survey   v = {s->server, s, a, .request = SESSIONS__REQUEST__INIT};
    Sessions__Query m = SESSIONS__QUERY__INIT;
    status          st;

    m.log_position = server_log_position(s->server, 0);
    v.request.query = &m;
    st = run_calls(&v);
    for (size_t i = 0; i < v.count; i++)
        if (take_result(s, &v.calls[i]))
            s->server->log_position = MAX(s->server->log_position, v.calls[i].answer->log_position);
    return st;
}

/* A second round gives the result to all nodes, so that it survives the loss of this one. */
status peers_log_position(struct sql_session *s, uint64_t *out)
{
    SCOPED(arena) struct arena *a = arena_new(s->heap, NULL);
    uint64_t                    told = server_log_position(s->server, 0);

    TRY_RETURN(exchange_positions(s, a));
    if (umap_count(&s->silent_nodes) > 0) { /* they may have committed since they last answered */
        hlc_ts now;

        TRY_RETURN(slot_now(s->server->txns, &now));
        (void)server_log_position(s->server, lsn_of_end(now));
    }
    *out = s->server->log_position;
    return *out != told ? exchange_positions(s, a) : STATUS_OK;
}

static struct session_info hidden(const struct session_info *s)
{
    return (struct session_info){.process_id = s->process_id,
                                 .database_oid = s->database_oid,
                                 .user_oid = s->user_oid,
                                 .user = s->user,
                                 .database = s->database,
                                 .application_name = s->application_name,
                                 .query = "<insufficient privilege>",
                                 .is_hidden = true};
}

static void hide_literals(struct arena *a, struct activity *all)
{
    SCOPED(buf) struct buf shape = {.heap = arena_heap(a)};

    for (struct session_info *s = all->sessions; s < all->sessions + all->session_count; s++) {
        buf_reset(&shape);
        fingerprint(slice_cstr(s->query), 2 * strlen(s->query) + sizeof "$10", &shape);
        s->query = arena_cstr(a, buf_slice(&shape));
    }
}

status peers_activity(struct sql_context *c, struct arena *a, const struct activity_query *q,
                      struct activity *out)
{
    const struct sql_session *own = c->session;
    struct activity_query     asked = *q;

    asked.sessions |= catalog_view_tenant(c->catalog) != 0 && (q->all_locks || q->contended_locks);
    TRY_RETURN(peers_survey(c->session, a, &asked, out));
    activity_confine(c->catalog, out);
    /* Check the login role, so that a SECURITY DEFINER function cannot expose literals in the
     * console. */
    if (own->hides_literals && !access_is_superuser(c->catalog, own->identity.login_oid))
        hide_literals(a, out);
    if (access_has_role(c->catalog, c->user_oid, OID_ROLE_READ_ALL_STATS))
        return STATUS_OK;
    for (size_t i = 0; i < out->session_count; i++) {
        struct session_info *s = &out->sessions[i];

        if (s->user_oid == 0 || !access_has_role(c->catalog, c->user_oid, s->user_oid))
            *s = hidden(s);
    }
    return STATUS_OK;
}

/* ---- pg_cancel_backend() and pg_terminate_backend() ---- */

/* *role is 0 if the session does not exist or has not logged in, or if its node does not
 * respond. */
static status find_role(struct sql_session *s, uint32_t process_id, uint32_t *role)
{
    SCOPED(arena) struct arena *a = arena_new(s->heap, NULL);
    const struct sql_session   *local = umap_get(&s->server->by_process_id, process_id);
    uint64_t                    node_id = process_id_node(process_id);
    Sessions__Query             m = SESSIONS__QUERY__INIT;
    Sessions__Request           q = SESSIONS__REQUEST__INIT;
    Sessions__Answer           *answer;

    *role = local != NULL ? local->identity.login_oid : 0;
    if (local != NULL || !is_peer(a, s->server, node_id) || umap_has(&s->silent_nodes, node_id))
        return STATUS_OK;
    m.sessions = m.without_text = true;
    q.query = &m;
    TRY_RETURN(ask(s->server, node_id, &q, a, &answer));
    for (size_t i = 0; i < answer->n_sessions; i++)
        if (answer->sessions[i]->process_id == process_id)
            *role = answer->sessions[i]->user_oid;
    return STATUS_OK;
}

static status check_signal(const struct sql_context *c, enum session_signal signal, uint32_t role)
{
    bool cancels = signal == SIGNAL_CANCEL;

    if (access_is_superuser(c->catalog, role))
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "must be a superuser to %s",
                          cancels ? "cancel superuser query" : "terminate superuser process");
    if (access_has_role(c->catalog, c->user_oid, role) ||
        access_has_role(c->catalog, c->user_oid, OID_ROLE_SIGNAL_BACKEND))
        return STATUS_OK;
    return status_new(ST_INSUFFICIENT_PRIVILEGE,
                      "must be a member of the role whose %s or member of pg_signal_backend",
                      cancels ? "query is being canceled" : "process is being terminated");
}

status peers_signal(struct sql_context *c, enum session_signal signal, uint32_t process_id,
                    bool *found)
{
    *found = false;
    if (c->user_oid != OID_ROLE_BOOTSTRAP) /* always a superuser, so it needs no quorum for this */
        TRY_RETURN(catalog_view_validate(c->catalog));
    if (!access_is_superuser(c->catalog, c->user_oid)) {
        uint32_t role;
        status   st = find_role(c->session, process_id, &role);

        if (!st_ok(st))
            give_up(c->session, process_id_node(process_id), st);
        if (role == 0 || catalog_hides_role(c->catalog, catalog_peek_role(c->catalog, role)))
            return STATUS_OK;
        TRY_RETURN(check_signal(c, signal, role));
    }
    *found = signal_from(c->session, kind_of(signal), process_id);
    return STATUS_OK;
}
