#include "sql/session/job_notify.h"

#include "sql/routine_calls.h"
#include "sql/session/session_internal.h"

struct job_notifications {
    struct undo_list undo;
    struct notifier *notifier;
    bool             is_prepared, has_committed;
};

static struct notifier *notifier_of(const struct sql_context *c)
{
    return CONTAINER_OF(c->undo, struct job_notifications, undo)->notifier;
}

static status send_notification(struct sql_context *c, slice channel, slice payload)
{
    return notify_send(notifier_of(c), channel, payload);
}

static size_t mark_notifications(struct sql_context *c)
{
    return notify_mark(notifier_of(c));
}

static void undo_notifications(struct sql_context *c, size_t mark)
{
    notify_rollback_to(notifier_of(c), mark);
}

static void on_event(void *notifications, enum txn_event event, UNUSED txn_savepoint_id savepoint)
{
    ((struct job_notifications *)notifications)->has_committed = event == TXN_EVENT_COMMITTED;
}

static void end_attempt(void *notifications)
{
    struct job_notifications *x = notifications;

    if (x->is_prepared)
        notify_after_commit(x->notifier, x->has_committed);
    notifier_free(x->notifier);
}

void job_allow_notify(struct sql_context *c, struct arena *a, struct sql_server *server)
{
    static const struct undo_part part = {UNDO_ROLLBACK_TO | UNDO_ERROR, mark_notifications,
                                          .undo = undo_notifications};
    struct job_notifications     *x = ARENA_NEW(a, struct job_notifications);

    x->undo = (struct undo_list){.parts = &part, .count = 1};
    x->notifier = notifier_new(server->feed, server->txns, c, NULL); /* it never listens */
    arena_on_end(a, end_attempt, x);
    c->undo = &x->undo;
    c->routine_state->job_notify = send_notification;
}

status job_prepare_notifications(struct sql_context *c)
{
    struct job_notifications *x = CONTAINER_OF(c->undo, struct job_notifications, undo);

    if (notify_mark(x->notifier) == 0)
        return STATUS_OK;
    TRY_RETURN(txn_add_hook(c->txn, on_event, x));
    x->is_prepared = true;
    return notify_before_commit(x->notifier);
}
