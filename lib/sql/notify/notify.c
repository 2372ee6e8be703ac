#include "sql/notify/notify.h"

#include "base/hmap.h"
#include "env/env.h"
#include "kv/kv.h"
#include "rpc/reachability.h"

enum {
    CHANNEL_SIZE_MAX = 63,
    PAYLOAD_SIZE_MAX = 7999,
    COMMAND_COST = 160, /* overhead in bytes */
    CHANNEL_COST = 160,
};

enum verb { NOTIFY, LISTEN, UNLISTEN };

struct command {
    enum verb verb;
    size_t    channel_size, size;
    char      text[]; /* channel, a zero byte, payload */
};

struct notifier {
    struct subscriber   subscriber;
    struct feed        *feed;
    struct txn_system  *txns;
    struct sql_context *context;
    struct heap        *heap;
    notify_dropped_fn  *on_dropped;
    struct hmap         channels; /* a set */
    struct hmap         coming;   /* the channels that the running commit may add */
    struct command    **commands; /* of the transaction */
    size_t              count, capacity;
    struct hmap         sent; /* the texts of its notifications, to drop duplicates */
    bool                has_shard;
    unsigned            shard;
    struct fiber       *waiter; /* in notify_await(); NULL: none, or it has been woken */
};

/* ---- as a subscriber ---- */

static struct notifier *notifier_of(struct subscriber *x)
{
    return CONTAINER_OF(x, struct notifier, subscriber);
}

static bool wants(struct subscriber *x, const struct notification *m)
{
    const struct notifier *n = notifier_of(x);

    return m->database_oid == n->context->database_oid &&
           (hmap_get(&n->channels, m->channel) != NULL || hmap_get(&n->coming, m->channel) != NULL);
}

static void wake(struct subscriber *x)
{
    struct notifier *n = notifier_of(x);

    if (n->waiter == NULL)
        return;
    fiber_cancel(n->waiter);
    n->waiter = NULL;
}

static void dropped(struct subscriber *x, status why)
{
    struct notifier *n = notifier_of(x);

    n->on_dropped(n->context, why);
}

bool notify_take(struct notifier *n, struct notification *out)
{
    return n != NULL && feed_take(&n->subscriber, out);
}

bool notify_is_listening(const struct notifier *n)
{
    return n != NULL && n->subscriber.feed != NULL;
}

bool notify_next_channel(const struct notifier *n, size_t *position, slice *out)
{
    void *value;

    return n != NULL && hmap_next(&n->channels, position, out, &value);
}

status notify_await(struct notifier *n, status (*wait)(void *arg), void *arg, bool *is_woken)
{
    status st;

    *is_woken = false;
    if (n->subscriber.count > 0)
        return STATUS_NO_DATA;
    n->waiter = fiber_self(n->context->env);
    st = wait(arg);
    *is_woken = n->waiter == NULL;
    n->waiter = NULL;
    return st;
}

/* ---- the commands of a transaction ---- */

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

static status add_command(struct notifier *n, enum verb verb, slice channel, slice payload)
{
    size_t          size = channel.size + 1 + payload.size;
    struct command *c;

    TRY_RETURN(mem_account_check_more(n->context->account, cost_of(size)));
    c = heap_must_alloc(n->heap, 1, sizeof *c + size);
    *c = (struct command){.verb = verb, .channel_size = channel.size, .size = size};
    if (channel.size > 0)
        memcpy(c->text, channel.data, channel.size);
    if (payload.size > 0)
        memcpy(c->text + channel.size + 1, payload.data, payload.size);
    if (verb == NOTIFY && hmap_put(&n->sent, text_of(c), n) != NULL) {
        heap_free(c);
        return STATUS_OK;
    }
    mem_account_charge(n->context->account, cost_of(size));
    HEAP_GROW(n->heap, n->commands, n->count, n->capacity);
    n->commands[n->count++] = c;
    return STATUS_OK;
}

status notify_send(struct notifier *n, slice channel, slice payload)
{
    const char *fault = channel.size == 0                 ? "channel name cannot be empty"
                        : channel.size > CHANNEL_SIZE_MAX ? "channel name too long"
                        : payload.size > PAYLOAD_SIZE_MAX ? "payload string too long"
                                                          : NULL;

    if (fault != NULL)
        return status_new(ST_INVALID_PARAMETER_VALUE, "%s", fault);
    return add_command(n, NOTIFY, channel, payload);
}

status notify_listen(struct notifier *n, slice channel)
{
    return add_command(n, LISTEN, channel, SLICE_EMPTY);
}

status notify_unlisten(struct notifier *n, slice channel)
{
    return add_command(n, UNLISTEN, channel, SLICE_EMPTY);
}

size_t notify_mark(const struct notifier *n)
{
    return n != NULL ? n->count : 0;
}

void notify_rollback_to(struct notifier *n, size_t mark)
{
    if (LIKELY(notify_mark(n) <= mark))
        return;
    while (n->count > mark) {
        struct command *c = n->commands[--n->count];

        if (c->verb == NOTIFY)
            hmap_remove(&n->sent, text_of(c));
        mem_account_release(n->context->account, cost_of(c->size));
        heap_free(c);
    }
    if (mark > 0)
        return;
    heap_free(n->commands);
    n->commands = NULL;
    n->capacity = 0;
    hmap_deinit(&n->sent);
    hmap_init(&n->sent, n->heap);
}

/* ---- commit ---- */

static bool adds_channel(const struct notifier *n, const struct command *c)
{
    return c->verb == LISTEN && hmap_get(&n->channels, channel_of(c)) == NULL;
}

static void add_channels(const struct notifier *n, enum verb verb, struct channel_set *out)
{
    for (size_t i = 0; i < n->count; i++)
        if (n->commands[i]->verb == verb)
            channel_set_add(out, n->context->database_oid, channel_of(n->commands[i]));
}

static void list_channels(struct subscriber *x, struct channel_set *out)
{
    const struct notifier *n = notifier_of(x);
    slice                  channel;

    for (size_t position = 0; notify_next_channel(n, &position, &channel);)
        channel_set_add(out, n->context->database_oid, channel);
    add_channels(n, LISTEN, out);
}

static status admit(struct notifier *n)
{
    struct channel_set channels = {0};

    add_channels(n, LISTEN, &channels);
    return census_admit(feed_census(n->feed), &channels);
}

/* Listening starts at the end of the log, and before the commit, which may notify the new
 * channels. */
static status begin_listening(struct notifier *n)
{
    struct feed *f = n->feed;
    size_t       first = 0;

    while (first < n->count && !adds_channel(n, n->commands[first]))
        first++;
    if (first == n->count)
        return STATUS_OK;
    TRY_RETURN(feed_subscribe(f, &n->subscriber));
    TRY_RETURN(admit(n));
    TRY_RETURN(feed_sync(f));
    for (size_t i = first; i < n->count; i++)
        if (adds_channel(n, n->commands[i]))
            hmap_put(&n->coming, channel_of(n->commands[i]), n);
    return STATUS_OK;
}

static status append(struct notifier *n)
{
    SCOPED(arena) struct arena *a = arena_new(n->heap, NULL);
    struct notification        *list = ARENA_ARRAY(a, struct notification, hmap_count(&n->sent));
    size_t                      count = 0;

    for (size_t i = 0; i < n->count; i++) {
        const struct command *c = n->commands[i];

        if (c->verb == NOTIFY)
            list[count++] =
                (struct notification){.database_oid = n->context->database_oid,
                                      .process_id = n->context->process_id,
                                      .channel = channel_of(c),
                                      .payload = slice_from(text_of(c), c->channel_size + 1)};
    }
    txn_restore_read_only(n->context->txn, false); /* a READ ONLY transaction may notify */
    n->has_shard = true;
    return feed_append(n->feed, n->context->txn, list, count, &n->shard);
}

static status ask_census(const struct notifier *n, bool *is_unheard)
{
    struct channel_set channels = {0};

    add_channels(n, NOTIFY, &channels);
    return census_is_unheard(feed_census(n->feed), n->context->txn, &channels, is_unheard);
}

/* Notifications without listeners need not be stored. A node without peers can decide that for a
 * commit without writes, which takes effect immediately. */
static status find_unheard(const struct notifier *n, bool *is_unheard)
{
    if (census_is_used(feed_census(n->feed)))
        return ask_census(n, is_unheard);
    *is_unheard = !rpc_has_peers(kv_rpc(txn_system_kv(n->txns))) &&
                  !txn_has_writes(n->context->txn) && !feed_has_subscribers(n->feed);
    return STATUS_OK;
}

status notify_before_commit(struct notifier *n)
{
    bool is_unheard = true;

    if (LIKELY(notify_mark(n) == 0))
        return STATUS_OK;
    TRY_RETURN(begin_listening(n));
    if (hmap_count(&n->sent) > 0)
        TRY_RETURN(find_unheard(n, &is_unheard));
    return is_unheard ? STATUS_OK : append(n);
}

static void apply(struct notifier *n, const struct command *c)
{
    struct mem_account *account = n->context->account;

    mem_account_release(account, hmap_count(&n->channels) * CHANNEL_COST);
    if (c->verb == LISTEN)
        hmap_put(&n->channels, channel_of(c), n);
    else if (c->verb == UNLISTEN && c->channel_size == 0)
        hmap_reset(&n->channels);
    else if (c->verb == UNLISTEN)
        hmap_remove(&n->channels, channel_of(c));
    mem_account_charge(account, hmap_count(&n->channels) * CHANNEL_COST);
}

void notify_after_commit(struct notifier *n, bool has_committed)
{
    if (LIKELY(notify_mark(n) == 0))
        return;
    for (size_t i = 0; has_committed && i < n->count; i++)
        apply(n, n->commands[i]);
    hmap_reset(&n->coming);
    if (hmap_count(&n->channels) == 0)
        feed_leave(&n->subscriber);
    if (n->has_shard)
        feed_appended(n->feed, n->shard, has_committed, notify_is_listening(n));
    n->has_shard = false;
}

/* ---- lifecycle ---- */

struct notifier *notifier_new(struct feed *feed, struct txn_system *txns, struct sql_context *c,
                              notify_dropped_fn *on_dropped)
{
    struct notifier *n = heap_must_alloc(env_heap(c->env), 1, sizeof *n);

    *n = (struct notifier){
        .subscriber = {.wants = wants, .list = list_channels, .wake = wake, .dropped = dropped},
        .feed = feed,
        .txns = txns,
        .context = c,
        .heap = env_heap(c->env),
        .on_dropped = on_dropped};
    hmap_init(&n->channels, n->heap);
    hmap_init(&n->coming, n->heap);
    hmap_init(&n->sent, n->heap);
    return n;
}

void notifier_free(struct notifier *n)
{
    if (n == NULL)
        return;
    notify_rollback_to(n, 0);
    feed_leave(&n->subscriber);
    mem_account_release(n->context->account, hmap_count(&n->channels) * CHANNEL_COST);
    hmap_deinit(&n->channels);
    hmap_deinit(&n->coming);
    hmap_deinit(&n->sent);
    heap_free(n);
}
