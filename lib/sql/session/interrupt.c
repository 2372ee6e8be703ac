/* Interrupting a statement: a cancel request, a timeout, a disconnected client, or server shutdown.
 * All four use fiber_cancel(), which ends any kind of wait, and the session's flags tell them
 * apart. Loops call sql_check_interrupts() once per batch.
 *
 * One watchdog fiber per server enforces the timeouts, and sleeps until the earliest deadline. A
 * statement that waits for a lock or for COPY data cannot check the clock itself. */
#include "base/budget.h"
#include "env/env.h"
#include "env/groups.h"
#include "env/request.h"
#include "env/stack_meter.h"
#include "sql/session/session_internal.h"
#include "sql/session/monitor/timing.h"
#include "sql/session/server/workers_internal.h"
#include "sql/session/tenants/tenants.h"
#include "sql/statement/retry.h"

enum { CHECK_US = 1000 * 1000 }; /* how often to check for disconnected clients */
enum { LONG_US = 500 * 1000 };   /* after this, a statement's notices are sent immediately */

/* ---- the watchdog ---- */

static void interrupt(struct sql_session *s, enum interrupt why)
{
    if (!s->running || s->terminated || s->interrupt != INTERRUPT_NONE)
        return;
    s->interrupt = why;
    fiber_cancel(s->fiber);
}

void session_chosen_to_fail(struct mem_account *member)
{
    interrupt(CONTAINER_OF(member, struct sql_session, account), INTERRUPT_MEMORY);
}

/* Interrupt the statements that are past their deadline. Returns when to check again; 0: nothing to
 * watch. */
static uint64_t check_sessions(struct sql_server *server)
{
    uint64_t now_us = env_mono_us(server->env), next_us = 0;

    LIST_FOR_EACH (it, &server->sessions) {
        struct sql_session *s = CONTAINER_OF(it, struct sql_session, link);
        uint64_t            at_us = advisory_watch(s), timer_us = transaction_timer_watch(s);

        if (at_us == 0)
            at_us = now_us + CHECK_US;
        if (timer_us != 0)
            at_us = MIN(at_us, timer_us);
        timing_watch(s, now_us);
        s->is_long |=
            s->running && s->log.text.data != NULL && s->statement_mono_us + LONG_US <= now_us;
        if (s->running && s->deadline_us != 0 && s->deadline_us <= now_us)
            interrupt(s, s->deadline_kind);
        else if (s->running && s->sink->is_gone != NULL && s->sink->is_gone(s->sink))
            interrupt(s, INTERRUPT_GONE);
        else if (s->running && s->deadline_us != 0)
            at_us = MIN(at_us, s->deadline_us);
        next_us = next_us == 0 ? at_us : MIN(next_us, at_us);
    }
    return next_us;
}

static void watch_main(struct env *env, void *arg)
{
    struct sql_server *server = arg;

    while (!server->watch_stopping) {
        server->watch_until_us = server->session_count > 0
                                     ? check_sessions(server)
                                     : shared_plans_expire(server->plans, env_mono_us(env));
        st_clear(env_wait(env, &server->watch_changed, server->watch_until_us));
    }
}

status session_watch_start(struct sql_server *server)
{
    env_cond_init(&server->watch_changed);
    return env_spawn(server->env, "session watch", watch_main, server, &server->watch);
}

void session_watch_by(struct sql_server *server, uint64_t at_us)
{
    if (server->watch_until_us != 0 && (at_us == 0 || at_us >= server->watch_until_us))
        return;
    server->watch_until_us = at_us;
    env_signal(server->env, &server->watch_changed);
}

void session_watch_stop(struct sql_server *server)
{
    if (server->watch == NULL)
        return;
    server->watch_stopping = true;
    env_broadcast(server->env, &server->watch_changed);
    fiber_join(server->watch);
    env_cond_deinit(&server->watch_changed);
}

/* ---- around each call that may take long ---- */

/* The shorter of the session's and the role's limit; 0: none. Sets s->deadline_kind. */
static uint64_t choose_time_limit_us(struct sql_session *s)
{
    uint64_t timeout_ms = (uint64_t)settings_get_int(s->settings, SETTING_STATEMENT_TIMEOUT);
    uint64_t limit_ms = s->usage->statement_time_ms;
    bool     is_of_role = limit_ms > 0 && (timeout_ms == 0 || limit_ms < timeout_ms);

    s->deadline_kind = is_of_role ? INTERRUPT_ROLE_TIME : INTERRUPT_TIMEOUT;
    return (is_of_role ? limit_ms : timeout_ms) * 1000;
}

void interruptible_begin(struct sql_session *s)
{
    struct sql_server *server = s->server;
    uint64_t           limit_us = choose_time_limit_us(s);

    transaction_timer_settle(s);
    s->running = true;
    s->checks = 0;
    s->requested_reclaim = false;
    mem_member_begin(&s->account);
    env_meter_stack(server->env, &s->account);
    if (server->shares_limits)
        limits_share(s);
    s->interrupt = INTERRUPT_NONE;
    s->fiber = fiber_self(server->env);
    env_begin_request(server->env, s->context.user_oid, REQUEST_NORMAL);
    if (UNLIKELY(s->weight != 0))
        env_set_group(server->env, s->group, s->weight);
    timing_enter(s);
    s->deadline_us = limit_us > 0 ? env_deadline(server->env, limit_us) : 0;
    session_watch_by(server, s->deadline_us);
}

/* A statement reads its role's settings only when it begins its transaction, which is after its
 * timer has started. */
void session_renew_deadline(struct sql_session *s)
{
    uint64_t limit_us;

    if (!s->running || s->log.text.data == NULL || s->deadline_kind == INTERRUPT_RETRY_TIME)
        return;
    limit_us = choose_time_limit_us(s);
    s->deadline_us = limit_us > 0 ? s->statement_mono_us + limit_us : 0;
    session_watch_by(s->server, s->deadline_us);
}

static status interrupted(const struct sql_session *s, enum interrupt why)
{
    switch (why) {
    case INTERRUPT_REQUEST:
        return status_new(ST_CANCELLED, "canceling statement due to user request");
    case INTERRUPT_TIMEOUT:
        return status_new(ST_CANCELLED, "canceling statement due to statement timeout");
    case INTERRUPT_ROLE_TIME:
        return limits_time_is_up(s);
    case INTERRUPT_GONE:
        return status_new(ST_CONNECTION_FAILURE, "connection to client lost");
    case INTERRUPT_MEMORY:
        return status_hint(budget_error(BUDGET_NODE_MEMORY, NULL,
                                        "the node is short of memory, and this statement uses the "
                                        "most"),
                           "Reduce the amount of data the statement keeps, or raise --sql-memory.");
    case INTERRUPT_RETRY_TIME: /* session_limit_replay() clears it */
    case INTERRUPT_NONE:
        break;
    }
    return status_new(ST_ADMIN_SHUTDOWN, "terminating connection due to administrator command");
}

/* An interrupt for this statement must not hit the next one. A cancellation without a flag means
 * shutdown, and stays in effect. */
status interruptible_end(struct sql_session *s, status st)
{
    enum interrupt why = s->interrupt;

    s->running = s->is_long = s->has_notices = s->is_deleting = false;
    if (UNLIKELY(s->quota != NULL))
        (st_ok(st) ? quota_end_statement : quota_undo_statement)(s);
    env_meter_stack(s->server->env, NULL);
    mem_member_end(&s->account);
    if (s->server->shares_limits)
        limits_share(s);
    plan_eviction_track(s);
    if (umap_count(&s->silent_nodes) > 0)
        umap_reset(&s->silent_nodes);
    (void)env_set_task(s->server->env, SLICE_EMPTY);
    s->interrupt = INTERRUPT_NONE;
    s->deadline_us = 0;
    transaction_timer_settle(s);
    if (status_code(st) == ST_CANCELLED &&
        (why != INTERRUPT_NONE || env_cancelled(s->server->env))) {
        st_clear(st);
        st = interrupted(s, why);
    }
    if (why != INTERRUPT_NONE)
        env_cancel_clear(s->server->env);
    return st;
}

/* Send a long statement's notices before it ends. Only the session's own fiber writes to the
 * client. */
static void MAY_YIELD send_notices(struct sql_session *s)
{
    if (!s->is_long || !s->has_notices || s->sink->send_notices == NULL ||
        fiber_self(s->server->env) != s->fiber)
        return;
    s->has_notices = false;
    st_clear(s->sink->send_notices(s->sink)); /* a broken connection shows at the next read */
}

void session_expect_wait(struct sql_context *c, uint64_t us)
{
    struct sql_session *s = c->session;

    s->is_long |= s->running && us >= LONG_US;
    send_notices(s);
}

status session_check_interrupts(struct sql_context *c)
{
    enum { SHORT_CHECKS = 2 }; /* a statement on a few rows is faster without yielding */
    struct sql_session *s = c->session;

    if (++s->checks > SHORT_CHECKS || env_yield_due(s->server->env))
        env_yield(s->server->env);
    if (s->server->shares_limits)
        limits_share(s);
    if (UNLIKELY(s->requested_reclaim) && s->running && !env_cancelled(s->server->env))
        TRY_RETURN(node_memory_settle(s));
    if (UNLIKELY(s->quota != NULL))
        TRY_RETURN(quota_check(c));
    if (UNLIKELY(s->is_long))
        send_notices(s);
    if (s->running && s->interrupt == INTERRUPT_NONE && s->deadline_us != 0 &&
        env_mono_us(s->server->env) > s->deadline_us)
        interrupt(s, s->deadline_kind);
    if (UNLIKELY(s->timer.deadline_us != 0))
        (void)transaction_timer_watch(s);
    if (!env_cancelled(s->server->env))
        return STATUS_OK;
    return status_new(ST_CANCELLED,
                      "the statement was cancelled"); /* interruptible_end() supplies the cause */
}

void session_cancel(struct sql_session *s)
{
    interrupt(s, INTERRUPT_REQUEST);
}

void session_terminate(struct sql_session *s)
{
    s->terminated = true;
    s->interrupt = INTERRUPT_NONE; /* or the statement's end would clear the cancellation */
    fiber_cancel(s->fiber);
}

void session_end(struct sql_session *s, status reason)
{
    st_clear(s->end_reason);
    s->end_reason = reason;
    session_terminate(s);
}

status session_explain_end(struct sql_session *s, status st)
{
    if (st_ok(s->end_reason))
        return st;
    st_clear(st);
    return status_copy(s->end_reason);
}

/* ---- linera.retry_timeout ---- */

uint64_t session_retry_deadline(const struct sql_session *s)
{
    uint64_t limit_us = (uint64_t)settings_get_int(s->settings, SETTING_RETRY_TIMEOUT) * 1000;

    return limit_us > 0 ? env_deadline(s->server->env, limit_us) : 0;
}

bool session_may_retry(struct sql_session *s, const struct retry *retry, status st)
{
    enum { UNTIMED_RETRIES = 3 }; /* after lost locks; one attempt of a load may take minutes */

    if (!retry_allows(retry, st))
        return false;
    /* Yielding to a schema change replaces PostgreSQL's lock wait, which has no limit. */
    if (s->context.busy_table != 0 || (txn_is_lock_loss(st) && retry->count < UNTIMED_RETRIES))
        s->retry_until_us = 0;
    else if (s->retry_until_us == 0)
        s->retry_until_us = session_retry_deadline(s);
    return s->retry_until_us == 0 || env_mono_us(s->server->env) < s->retry_until_us;
}

status session_limit_replay(struct sql_session *s, status (*replay)(struct sql_session *s))
{
    uint64_t       deadline_us = s->deadline_us;
    enum interrupt kind = s->deadline_kind;
    status         st;

    if (s->retry_until_us == 0 || (deadline_us != 0 && deadline_us <= s->retry_until_us))
        return replay(s);
    s->deadline_us = s->retry_until_us;
    s->deadline_kind = INTERRUPT_RETRY_TIME;
    session_watch_by(s->server, s->deadline_us);
    st = replay(s);
    s->deadline_us = deadline_us;
    s->deadline_kind = kind;
    session_watch_by(s->server, deadline_us);
    if (s->interrupt != INTERRUPT_RETRY_TIME)
        return st;
    s->interrupt = INTERRUPT_NONE;
    env_cancel_clear(s->server->env);
    if (status_code(st) != ST_CANCELLED)
        return st;
    st_clear(st);
    return status_new(ST_TIMED_OUT, "linera.retry_timeout has expired");
}

/* ---- idle sessions ---- */

/* How long to wait for the client's next message, by the setting that applies now. */
uint64_t session_idle_limit_us(const struct sql_session *s)
{
    enum setting_id id = s->block == BLOCK_NONE ? SETTING_IDLE_SESSION_TIMEOUT
                                                : SETTING_IDLE_IN_TRANSACTION_SESSION_TIMEOUT;

    if (s->place.remote_state != 0)
        return s->place.idle_limit_us;
    return (uint64_t)settings_get_int(s->settings, id) * 1000;
}

uint64_t session_idle_deadline_us(const struct sql_session *s)
{
    uint64_t limit_us = session_idle_limit_us(s);

    return limit_us > 0 ? env_deadline(s->server->env, limit_us) : 0;
}

status session_idle_error(const struct sql_session *s)
{
    if (session_transaction_state(s) == 'I')
        return status_new(ST_IDLE_SESSION_TIMEOUT,
                          "terminating connection due to idle-session timeout");
    return status_new(ST_IDLE_IN_TRANSACTION_TIMEOUT,
                      "terminating connection due to idle-in-transaction timeout");
}
