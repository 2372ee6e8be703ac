#include "sql/session/transaction_timer.h"

#include "env/env.h"
#include "sql/session/session_internal.h"

static void start(struct sql_session *s, uint64_t timeout_ms)
{
    if (timeout_ms > 0 && s->timer.deadline_us == 0 && (s->open || s->place.is_remote))
        transaction_timer_set_left_us(s, timeout_ms * 1000);
}

void transaction_timer_start(struct sql_session *s)
{
    start(s, (uint64_t)settings_get_int(s->settings, SETTING_TRANSACTION_TIMEOUT));
}

void transaction_timer_stop(struct sql_session *s)
{
    s->timer.deadline_us = 0;
}

static bool has_transaction(const struct sql_session *s)
{
    return s->block != BLOCK_NONE || s->place.remote_state != 0;
}

void transaction_timer_settle(struct sql_session *s)
{
    if (!has_transaction(s))
        transaction_timer_stop(s);
}

void transaction_timer_apply(struct sql_session *s, uint64_t timeout_ms)
{
    if (s->txn == NULL) /* a rollback restores the setting, perhaps before a replay */
        return;
    if (timeout_ms == 0)
        transaction_timer_stop(s);
    start(s, timeout_ms);
}

void transaction_timer_pause(struct sql_session *s, bool is_paused)
{
    s->timer.is_paused = is_paused;
    if (!is_paused && s->timer.deadline_us != 0)
        session_watch_by(s->server, s->timer.deadline_us);
}

static bool has_expired(const struct sql_session *s)
{
    return s->timer.deadline_us != 0 && s->timer.deadline_us <= env_mono_us(s->server->env);
}

static void end_session(struct sql_session *s)
{
    if (!s->terminated)
        session_end(s,
                    status_show_as(status_new(ST_IDLE_IN_TRANSACTION_TIMEOUT,
                                              "terminating connection due to transaction timeout"),
                                   "25P04"));
}

uint64_t transaction_timer_watch(struct sql_session *s)
{
    if (!has_expired(s))
        return s->timer.deadline_us;
    if (!s->timer.is_paused && (s->running || has_transaction(s)))
        end_session(s);
    return 0;
}

status transaction_timer_enter_commit(struct sql_session *s)
{
    if (has_expired(s)) {
        end_session(s);
        return status_new(ST_ADMIN_SHUTDOWN, "the session is ending");
    }
    transaction_timer_pause(s, true);
    return STATUS_OK;
}

void transaction_timer_leave_commit(struct sql_session *s, bool has_committed)
{
    if (has_committed)
        transaction_timer_stop(s);
    transaction_timer_pause(s, false);
}

uint64_t transaction_timer_left_us(const struct sql_session *s)
{
    if (s->timer.deadline_us == 0)
        return 0;
    uint64_t now_us = env_mono_us(s->server->env);

    return s->timer.deadline_us > now_us ? s->timer.deadline_us - now_us : 1;
}

void transaction_timer_set_left_us(struct sql_session *s, uint64_t left_us)
{
    transaction_timer_stop(s);
    if (left_us == 0)
        return;
    s->timer.deadline_us = env_deadline(s->server->env, left_us);
    session_watch_by(s->server, s->timer.deadline_us);
}
