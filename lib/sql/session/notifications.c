/* The session's and the client's side of LISTEN and NOTIFY (sql/notify/notify.h). */
#include "sql/func/implement.h"
#include "sql/routine_calls.h"
#include "sql/session/session_internal.h"

static void on_dropped(struct sql_context *c, status why)
{
    session_end(c->session, why);
}

static struct notifier *notifier_of(struct sql_session *s)
{
    if (s->notifier == NULL)
        s->notifier = notifier_new(s->server->feed, s->server->txns, &s->context, on_dropped);
    return s->notifier;
}

status session_notify(struct sql_session *s, slice channel, slice payload)
{
    return notify_send(notifier_of(s), channel, payload);
}

status session_listen(struct sql_session *s, slice channel)
{
    TRY_RETURN(session_before_binding(s));
    return notify_listen(notifier_of(s), channel);
}

status session_unlisten(struct sql_session *s, slice channel)
{
    return s->notifier != NULL ? notify_unlisten(s->notifier, channel) : STATUS_OK;
}

bool session_take_notification(struct sql_session *s, struct session_notification *out)
{
    struct notification m;

    if (LIKELY(s->notifier == NULL) || s->block != BLOCK_NONE || !notify_take(s->notifier, &m))
        return false;
    *out = (struct session_notification){m.process_id, m.channel, m.payload};
    return true;
}

bool session_is_listening(const struct sql_session *s)
{
    return notify_is_listening(s->notifier);
}

status session_await_notifications(struct sql_session *s, status (*wait)(void *arg), void *arg)
{
    bool   is_woken;
    status st = notify_await(s->notifier, wait, arg, &is_woken);

    if (!is_woken || s->terminated)
        return st;
    env_cancel_clear(s->server->env);
    st_clear(st);
    return STATUS_NO_DATA;
}

FN(pg_notify)
{
    const struct routine_state *routines =
        call->context != NULL ? call->context->routine_state : NULL;
    slice channel = nulls[0] ? SLICE_EMPTY : args[0].s,
          payload = nulls[1] ? SLICE_EMPTY : args[1].s;
    struct sql_session *s;

    out->s = SLICE_EMPTY;
    if (routines != NULL && routines->job_notify != NULL)
        return routines->job_notify(call->context, channel, payload);
    TRY_RETURN(session_of_call(call, &s));
    return session_notify(s, channel, payload);
}

FN_SET(pg_listening_channels)
{
    struct sql_session *s;
    slice               channel;

    TRY_RETURN(session_of_call(call, &s));
    if (*cursor == NULL)
        *cursor = ARENA_NEW(call->call_arena, size_t);
    if (!notify_next_channel(s->notifier, *cursor, &channel))
        return STATUS_NO_DATA;
    return fn_return_text(call, channel, out);
}

FN(pg_notification_queue_usage)
{
    struct sql_session *s;

    TRY_RETURN(session_of_call(call, &s));
    out->f = feed_usage(s->server->feed);
    return STATUS_OK;
}
