#include "sql/notify/notify.h"

#include "cluster/version.h"
#include "sql/func/implement.h"
#include "sql/notify/feed.h"
#include "sql/session/session_internal.h"

enum {
    CHANNEL_SIZE_MAX = 63,
    PAYLOAD_SIZE_MAX = 7999,
    COMMAND_COST = 160, /* bytes beside its texts */
    CHANNEL_COST = 160,
};

enum verb { NOTIFY, LISTEN, UNLISTEN };

struct command {
    enum verb verb;
    size_t    channel_size, size;
    char      text[]; /* channel, a zero byte, payload */
};

/* Made when a session first needs it. */
struct notifying {
    struct subscriber   subscriber;
    struct sql_session *session;
    struct hmap         channels; /* a set */
    struct hmap         coming;   /* the channels that the running commit may add */
    struct command    **commands; /* of the transaction */
    size_t              count, capacity;
    struct hmap         sent; /* the texts of its notifications: an equal one is dropped */
    bool                has_lane;
    unsigned            lane;
    bool                is_waiting, is_woken; /* session_await_notifications() */
};

/* ---- as a subscriber ---- */

static struct notifying *notifying_of(struct subscriber *x)
{
    return CONTAINER_OF(x, struct notifying, subscriber);
}

static bool wants(struct subscriber *x, const struct notification *m)
{
    const struct notifying *n = notifying_of(x);

    return m->database_oid == n->session->context.database_oid &&
           (hmap_get(&n->channels, m->channel) != NULL || hmap_get(&n->coming, m->channel) != NULL);
}

static void wake(struct subscriber *x)
{
    struct notifying *n = notifying_of(x);

    if (!n->is_waiting || n->is_woken)
        return;
    n->is_woken = true;
    fiber_cancel(n->session->fiber);
}

static void dropped(struct subscriber *x, status why)
{
    session_end(notifying_of(x)->session, why);
}

bool session_take_notification(struct sql_session *s, struct session_notification *out)
{
    struct notification m;

    if (LIKELY(s->notifying == NULL) || s->block != BLOCK_NONE ||
        !feed_take(&s->notifying->subscriber, &m))
        return false;
    *out = (struct session_notification){m.process_id, m.channel, m.payload};
    return true;
}

bool session_is_listening(const struct sql_session *s)
{
    return s->notifying != NULL && s->notifying->subscriber.feed != NULL;
}

status session_await_notifications(struct sql_session *s, status (*wait)(void *arg), void *arg)
{
    struct notifying *n = s->notifying;
    status            st;

    if (n->subscriber.count > 0)
        return STATUS_NO_DATA;
    n->is_waiting = true;
    n->is_woken = false;
    st = wait(arg);
    n->is_waiting = false;
    if (!n->is_woken || s->terminated)
        return st;
    env_cancel_clear(s->server->env);
    st_clear(st);
    return STATUS_NO_DATA;
}

/* ---- the commands of a transaction ---- */

static struct notifying *notifying_new(struct sql_session *s)
{
    struct notifying *n = heap_must_alloc(s->heap, 1, sizeof *n);

    n->subscriber = (struct subscriber){.wants = wants, .wake = wake, .dropped = dropped};
    n->session = s;
    hmap_init(&n->channels, s->heap);
    hmap_init(&n->coming, s->heap);
    hmap_init(&n->sent, s->heap);
    return n;
}

static slice channel_of(const struct command *c)
{
    return slice_make(c->text, c->channel_size);
}

static slice text_of(const struct command *c)
{
    return slice_make(c->text, c->size);
}

/* The text is also in `sent`, and in an entry during the commit. */
static size_t cost_of(size_t size)
{
    return COMMAND_COST + 3 * size;
}

static status add_command(struct sql_session *s, enum verb verb, slice channel, slice payload)
{
    size_t            size = channel.size + 1 + payload.size;
    struct notifying *n;
    struct command   *c;

    TRY_RETURN(mem_account_room(&s->account, cost_of(size)));
    if (s->notifying == NULL)
        s->notifying = notifying_new(s);
    n = s->notifying;
    c = heap_must_alloc(s->heap, 1, sizeof *c + size);
    *c = (struct command){.verb = verb, .channel_size = channel.size, .size = size};
    if (channel.size > 0)
        memcpy(c->text, channel.data, channel.size);
    if (payload.size > 0)
        memcpy(c->text + channel.size + 1, payload.data, payload.size);
    if (verb == NOTIFY && hmap_put(&n->sent, text_of(c), n) != NULL) {
        heap_free(c);
        return STATUS_OK;
    }
    mem_account_charge(&s->account, cost_of(size));
    HEAP_GROW(s->heap, n->commands, n->count, n->capacity);
    n->commands[n->count++] = c;
    return STATUS_OK;
}

status notify_send(struct sql_session *s, slice channel, slice payload)
{
    const char *fault = channel.size == 0                 ? "channel name cannot be empty"
                        : channel.size > CHANNEL_SIZE_MAX ? "channel name too long"
                        : payload.size > PAYLOAD_SIZE_MAX ? "payload string too long"
                                                          : NULL;

    if (fault != NULL)
        return status_new(ST_INVALID_PARAMETER_VALUE, "%s", fault);
    TRY_RETURN(gate_require(s->server->txns, GATE_SIGNALS));
    return add_command(s, NOTIFY, channel, payload);
}

status notify_listen(struct sql_session *s, slice channel)
{
    TRY_RETURN(gate_require(s->server->txns, GATE_SIGNALS));
    TRY_RETURN(travel_before_binding(s));
    return add_command(s, LISTEN, channel, SLICE_EMPTY);
}

status notify_unlisten(struct sql_session *s, slice channel)
{
    return s->notifying != NULL ? add_command(s, UNLISTEN, channel, SLICE_EMPTY) : STATUS_OK;
}

size_t notify_mark(const struct sql_session *s)
{
    return s->notifying != NULL ? s->notifying->count : 0;
}

void notify_rollback_to(struct sql_session *s, size_t mark)
{
    struct notifying *n = s->notifying;

    if (LIKELY(notify_mark(s) <= mark))
        return;
    while (n->count > mark) {
        struct command *c = n->commands[--n->count];

        if (c->verb == NOTIFY)
            hmap_remove(&n->sent, text_of(c));
        mem_account_release(&s->account, cost_of(c->size));
        heap_free(c);
    }
    if (mark > 0)
        return;
    heap_free(n->commands);
    n->commands = NULL;
    n->capacity = 0;
    hmap_deinit(&n->sent);
    hmap_init(&n->sent, s->heap);
}

/* ---- commit ---- */

static bool adds_channel(const struct notifying *n, const struct command *c)
{
    return c->verb == LISTEN && hmap_get(&n->channels, channel_of(c)) == NULL;
}

/* New channels count from the end of the log, and before the commit, which may notify them. */
static status begin_listening(struct notifying *n)
{
    struct feed *f = n->session->server->feed;
    size_t       first = 0;

    while (first < n->count && !adds_channel(n, n->commands[first]))
        first++;
    if (first == n->count)
        return STATUS_OK;
    TRY_RETURN(feed_subscribe(f, &n->subscriber));
    TRY_RETURN(feed_sync(f));
    for (size_t i = first; i < n->count; i++)
        if (adds_channel(n, n->commands[i]))
            hmap_put(&n->coming, channel_of(n->commands[i]), n);
    return STATUS_OK;
}

static status append(struct notifying *n)
{
    struct sql_session         *s = n->session;
    SCOPED(arena) struct arena *a = arena_new(s->heap, NULL);
    struct notification        *list = ARENA_ARRAY(a, struct notification, hmap_count(&n->sent));
    size_t                      count = 0;

    for (size_t i = 0; i < n->count; i++) {
        const struct command *c = n->commands[i];

        if (c->verb == NOTIFY)
            list[count++] =
                (struct notification){.database_oid = s->context.database_oid,
                                      .process_id = s->process_id,
                                      .channel = channel_of(c),
                                      .payload = slice_from(text_of(c), c->channel_size + 1)};
    }
    txn_restore_read_only(s->txn, false); /* a READ ONLY transaction may notify */
    n->has_lane = true;
    return feed_append(s->server->feed, s->txn, list, count, &n->lane);
}

/* A commit without writes takes effect at once. If nobody listens then, its notifications need not be
 * stored. Only a node without peers knows that. */
static bool is_unheard(const struct sql_session *s)
{
    uint64_t nodes[2];

    return kv_nodes(sql_server_kv(s->server), nodes, ARRAY_LEN(nodes)) <= 1 &&
           !txn_has_writes(s->txn) && !feed_has_subscribers(s->server->feed);
}

status notify_before_commit(struct sql_session *s)
{
    if (LIKELY(notify_mark(s) == 0))
        return STATUS_OK;
    TRY_RETURN(begin_listening(s->notifying));
    return hmap_count(&s->notifying->sent) > 0 && !is_unheard(s) ? append(s->notifying) : STATUS_OK;
}

static void apply(struct notifying *n, const struct command *c)
{
    struct mem_account *account = &n->session->account;

    mem_account_release(account, hmap_count(&n->channels) * CHANNEL_COST);
    if (c->verb == LISTEN)
        hmap_put(&n->channels, channel_of(c), n);
    else if (c->verb == UNLISTEN && c->channel_size == 0)
        hmap_reset(&n->channels);
    else if (c->verb == UNLISTEN)
        hmap_remove(&n->channels, channel_of(c));
    mem_account_charge(account, hmap_count(&n->channels) * CHANNEL_COST);
}

void notify_after_commit(struct sql_session *s, bool has_committed)
{
    struct notifying *n = s->notifying;

    if (LIKELY(notify_mark(s) == 0))
        return;
    for (size_t i = 0; has_committed && i < n->count; i++)
        apply(n, n->commands[i]);
    hmap_reset(&n->coming);
    if (hmap_count(&n->channels) == 0)
        feed_leave(&n->subscriber);
    if (n->has_lane)
        feed_appended(s->server->feed, n->lane, has_committed);
    n->has_lane = false;
}

void notify_free(struct sql_session *s)
{
    struct notifying *n = s->notifying;

    if (n == NULL)
        return;
    notify_rollback_to(s, 0);
    feed_leave(&n->subscriber);
    mem_account_release(&s->account, hmap_count(&n->channels) * CHANNEL_COST);
    hmap_deinit(&n->channels);
    hmap_deinit(&n->coming);
    hmap_deinit(&n->sent);
    heap_free(n);
}

/* ---- the SQL functions ---- */

FN(pg_notify)
{
    struct sql_session *s;

    TRY_RETURN(session_of_call(call, &s));
    out->s = SLICE_EMPTY;
    return notify_send(s, nulls[0] ? SLICE_EMPTY : args[0].s, nulls[1] ? SLICE_EMPTY : args[1].s);
}

FN_SET(pg_listening_channels)
{
    struct sql_session *s;
    slice               channel;
    void               *value;

    TRY_RETURN(session_of_call(call, &s));
    if (*cursor == NULL)
        *cursor = ARENA_NEW(call->call_arena, size_t);
    if (s->notifying == NULL || !hmap_next(&s->notifying->channels, *cursor, &channel, &value))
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
