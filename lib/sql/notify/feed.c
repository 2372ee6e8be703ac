#include "sql/notify/feed.h"

#include "base/assert.h"
#include "base/codec.h"
#include "env/request.h"
#include "env/worker.h"
#include "kv/kv.h"
#include "sql/notify/notify_log.h"
#include "env/spans.h"

enum {
    SECOND_US = 1000 * 1000,
    POLL_US = SECOND_US / 2, /* in case a wakeup was lost or never sent */
    RETRY_US = 20 * 1000,
    SYNC_US = 10 * SECOND_US,
    ECHO_US = 2 * SECOND_US,     /* how long a commit waits for its node's subscribers */
    DRAIN_US = SECOND_US,        /* how long subscribers get to drain a full queue */
    SILENCE_US = NOTIFY_KEEP_US, /* without a successful read; entries may be trimmed by then */
    QUEUED_MAX = 32 << 20,
    ENTRY_SIZE = 32 << 10, /* an entry takes notifications up to this size */
    ENTRY_COST = 64,       /* overhead of its header and queue slot */
    SHARDS_APART = 21,     /* between the first shards of consecutive nodes */
};

struct feed_entry {
    size_t references, size;
    char   data[];
};

struct feed {
    struct env                *env;
    struct txn_system         *txns;
    struct mem_account        *account;
    struct census             *census;
    struct fiber              *fiber; /* NULL before the first use */
    struct env_cond            work, progress;
    struct list                subscribers;
    struct notify_log_position position;
    bool                       has_position, has_new_entries, is_stopping;
    uint64_t                   reads_begun, last_good_read; /* sequence numbers of reads */
    uint64_t                   read_us;                     /* when the last good read ended */
    size_t                     queued;                      /* bytes of queued entries */
    size_t                     appenders[NOTIFY_SHARDS];
    uint64_t                   untrimmed; /* bitmask of the shards with this node's entries */
    uint64_t                   trim_us;
    struct feed               *root;    /* NULL: this is the root feed */
    struct list                workers; /* root feed only */
    struct worker_subscriber   follower;
    _Atomic size_t             subscriber_count; /* root feed only: the total of all threads */
};

static struct feed *of_node(struct feed *f)
{
    return f->root != NULL ? f->root : f;
}

static struct kv *kv_of(const struct feed *f)
{
    return txn_system_kv(f->txns);
}

/* ---- entries ---- */

/* Decode the notification at *offset (0: the first), and advance *offset. False at the end. */
static bool entry_next(slice entry, size_t *offset, struct notification *out)
{
    slice    rest = entry;
    uint64_t database_oid, process_id;

    if (!take_varint(&rest, &database_oid) || !take_varint(&rest, &process_id))
        return false;
    if (*offset != 0)
        rest = slice_from(entry, *offset);
    if (!take_sized(&rest, &out->channel) || !take_sized(&rest, &out->payload))
        return false;
    out->database_oid = (uint32_t)database_oid;
    out->process_id = (uint32_t)process_id;
    *offset = entry.size - rest.size;
    return true;
}

static bool next_wanted(struct subscriber *x, slice entry, size_t *offset, struct notification *out)
{
    while (entry_next(entry, offset, out))
        if (x->wants(x, out))
            return true;
    return false;
}

static struct feed_entry *entry_new(struct feed *f, slice data)
{
    struct feed_entry *e = heap_must_alloc(env_heap(f->env), 1, sizeof *e + data.size);

    e->size = data.size;
    memcpy(e->data, data.data, data.size);
    f->queued += e->size + ENTRY_COST;
    mem_account_charge(f->account, e->size + ENTRY_COST);
    return e;
}

/* ---- subscribers ---- */

static void pop(struct subscriber *x)
{
    struct feed       *f = x->feed;
    struct feed_entry *e = x->queue[x->first++];

    x->offset = 0;
    x->backlog -= e->size;
    if (x->first * 2 >= x->count) {
        x->count -= x->first;
        memmove(x->queue, x->queue + x->first, x->count * sizeof *x->queue);
        x->first = 0;
    }
    if (--e->references > 0)
        return;
    f->queued -= e->size + ENTRY_COST;
    mem_account_release(f->account, e->size + ENTRY_COST);
    heap_free(e);
}

bool feed_take(struct subscriber *x, struct notification *out)
{
    for (; x->count > 0; pop(x)) {
        const struct feed_entry *e = x->queue[x->first];

        if (next_wanted(x, slice_make(e->data, e->size), &x->offset, out))
            return true;
    }
    return false;
}

void feed_leave(struct subscriber *x)
{
    if (x->feed == NULL)
        return;
    while (x->count > 0)
        pop(x);
    heap_free(x->queue);
    x->queue = NULL;
    x->capacity = 0;
    list_remove(&x->link);
    of_node(x->feed)->subscriber_count--;
    x->feed = NULL;
}

static void drop(struct subscriber *x, const char *detail)
{
    feed_leave(x);
    x->dropped(x, status_hint(status_detail(status_new(ST_CONNECTION_FAILURE,
                                                       "terminating connection because it has "
                                                       "missed notifications"),
                                            "%s", detail),
                              "Connect again, LISTEN, and then read the current state."));
}

static void drop_all(struct feed *f)
{
    LIST_FOR_EACH (it, &f->subscribers)
        drop(CONTAINER_OF(it, struct subscriber, link),
             "This node could not read the notifications of the cluster in time.");
    f->has_position = false;
}

static struct subscriber *slowest(const struct feed *f)
{
    struct subscriber *found = NULL;

    LIST_FOR_EACH (it, &f->subscribers) {
        struct subscriber *x = CONTAINER_OF(it, struct subscriber, link);

        if (found == NULL || x->backlog > found->backlog)
            found = x;
    }
    return found;
}

/* One large transaction may fill the queue before any subscriber has been scheduled. */
static status free_memory(struct feed *f)
{
    uint64_t deadline_us = env_deadline(f->env, DRAIN_US);

    while (f->queued > QUEUED_MAX / 2 && env_mono_us(f->env) < deadline_us)
        TRY_RETURN(env_sleep_us(f->env, RETRY_US));
    while (f->queued > QUEUED_MAX / 2)
        drop(slowest(f), "The client did not read them, or stayed in a transaction.");
    return STATUS_OK;
}

static status distribute(void *feed, slice data)
{
    struct feed       *f = feed;
    struct feed_entry *e = NULL;

    if (f->queued > QUEUED_MAX)
        TRY_RETURN(free_memory(f));
    if (env_yield_due(f->env))
        env_yield(f->env);
    LIST_FOR_EACH (it, &f->subscribers) {
        struct subscriber *x = CONTAINER_OF(it, struct subscriber, link);

        if (!next_wanted(x, data, &(size_t){0}, &(struct notification){0}))
            continue;
        if (e == NULL)
            e = entry_new(f, data);
        e->references++;
        HEAP_GROW(env_heap(f->env), x->queue, x->count, x->capacity);
        x->queue[x->count++] = e;
        x->backlog += e->size;
        x->wake(x);
    }
    return STATUS_OK;
}

double feed_usage(const struct feed *f)
{
    return (double)MIN(f->queued, (size_t)QUEUED_MAX) / QUEUED_MAX;
}

/* ---- the fiber ---- */

/* Returns when to read again. */
static uint64_t read_log(struct feed *f)
{
    uint64_t number = ++f->reads_begun;
    status   st;

    f->has_new_entries = false;
    st = notify_log_read(f->txns, env_heap(f->env), &f->position,
                         f->has_position ? distribute : NULL, f);
    if (st_ok(st)) {
        f->has_position = true;
        f->last_good_read = number;
        f->read_us = env_mono_us(f->env);
        env_broadcast(f->env, &f->progress);
        return env_deadline(f->env, POLL_US);
    }
    if (f->has_position && (st == STATUS_NO_DATA || env_mono_us(f->env) - f->read_us > SILENCE_US))
        drop_all(f);
    st_clear(st);
    return env_deadline(f->env, RETRY_US);
}

static void trim_log(struct feed *f)
{
    uint64_t shards = f->untrimmed;

    f->untrimmed = 0;
    for (unsigned shard = 0; shard < NOTIFY_SHARDS; shard++) {
        bool   is_empty = true;
        status st = (shards >> shard & 1) != 0 ? notify_log_trim(f->txns, f->env, shard, &is_empty)
                                               : STATUS_OK;

        if (!st_ok(st)) { /* the other shards would block as long, and delay listeners */
            f->untrimmed |= shards >> shard << shard;
            st_clear(st);
            break;
        }
        f->untrimmed |= (uint64_t)!is_empty << shard;
    }
    f->trim_us = env_deadline(f->env, NOTIFY_KEEP_US + SECOND_US);
}

static void feed_main(struct env *env, void *arg)
{
    struct feed *f = arg;

    while (!f->is_stopping) {
        uint64_t until_us = 0;

        if (f->untrimmed != 0 && env_mono_us(env) >= f->trim_us)
            trim_log(f);
        if (list_empty(&f->subscribers))
            f->has_position = f->has_new_entries = false;
        else
            until_us = read_log(f);
        if (until_us == 0 && f->untrimmed != 0)
            until_us = f->trim_us;
        if (!f->has_new_entries)
            st_clear(env_wait(env, &f->work, until_us));
    }
}

static status start(struct feed *f)
{
    if (f->fiber != NULL)
        return STATUS_OK;
    return env_spawn_service(f->env, "notifications", feed_main, f, &f->fiber);
}

static void note_new_entries(struct feed *f)
{
    f->has_new_entries = true;
    env_signal(f->env, &f->work);
}

static void on_root_wakeup(void *follower, UNUSED slice data)
{
    note_new_entries(CONTAINER_OF(follower, struct feed, follower));
}

static void on_message(void *feed, const struct rpc_peer *from, const ProtobufCMessage *message)
{
    struct feed *f = feed;

    if (census_receive(f->census, from->node_id, (const Notify__Message *)message))
        return;
    note_new_entries(f);
    subscribers_hint(&f->workers, on_root_wakeup, SLICE_EMPTY);
}

static status await_read(struct feed *f, uint64_t timeout_us)
{
    uint64_t number = f->reads_begun + 1, deadline_us = env_deadline(f->env, timeout_us);

    note_new_entries(f);
    while (f->last_good_read < number)
        TRY_RETURN(env_wait_as(f->env, SPAN_SYSTEM_DATA, &f->progress, deadline_us));
    return STATUS_OK;
}

status feed_sync(struct feed *f)
{
    status st = await_read(f, SYNC_US);

    if (status_code(st) != ST_TIMED_OUT)
        return st;
    st_clear(st);
    return status_new(ST_CONNECTION_FAILURE, "could not reach the cluster's notification log");
}

bool feed_has_subscribers(const struct feed *f)
{
    return (f->root != NULL ? f->root : f)->subscriber_count > 0;
}

status feed_subscribe(struct feed *f, struct subscriber *x)
{
    TRY_RETURN(start(f));
    if (x->feed == NULL) {
        list_push_back(&f->subscribers, &x->link);
        of_node(f)->subscriber_count++;
    }
    x->feed = f;
    return STATUS_OK;
}

/* ---- appending ---- */

/* The first shard that this node is not appending to, so that readers have few shards to merge. */
static unsigned choose_shard(const struct feed *f)
{
    unsigned first = (unsigned)((kv_node_id(kv_of(f)) * SHARDS_APART + worker_number(f->env)) %
                                NOTIFY_SHARDS),
             best = first;

    for (unsigned i = 1; i < NOTIFY_SHARDS; i++)
        if (f->appenders[(first + i) % NOTIFY_SHARDS] < f->appenders[best])
            best = (first + i) % NOTIFY_SHARDS;
    return best;
}

status feed_append(struct feed *f, struct txn *t, const struct notification *list, size_t count,
                   unsigned *shard)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(f->env), NULL);
    SCOPED(buf) struct buf      entry = {.heap = env_heap(f->env)};
    slice                      *entries = NULL;
    size_t                      entry_count = 0, capacity = 0;

    *shard = choose_shard(f);
    f->appenders[*shard]++;
    TRY_RETURN(start(f));
    for (size_t i = 0; i < count;) {
        buf_reset(&entry);
        buf_put_varint(&entry, list[i].database_oid);
        buf_put_varint(&entry, list[i].process_id);
        for (; i < count && entry.size < ENTRY_SIZE; i++) {
            buf_put_sized(&entry, list[i].channel);
            buf_put_sized(&entry, list[i].payload);
        }
        ARENA_GROW(a, entries, entry_count, capacity);
        entries[entry_count++] = arena_copy(a, buf_slice(&entry));
        if (env_yield_due(f->env))
            env_yield(f->env);
    }
    return notify_log_append(t, a, *shard, entries, entry_count);
}

static void tell_nodes(struct feed *f)
{
    Notify__Message m = NOTIFY__MESSAGE__INIT;
    uint64_t        nodes[KV_NODES_MAX];
    size_t          count = kv_rpc(kv_of(f)) != NULL ? kv_nodes(kv_of(f), nodes, KV_NODES_MAX) : 0;

    for (size_t i = 0; i < count; i++)
        if (nodes[i] != kv_node_id(kv_of(f)))
            (void)rpc_send(kv_rpc(kv_of(f)), nodes[i], RPC_NOTIFY, &m.base);
    subscribers_hint(&f->workers, on_root_wakeup, SLICE_EMPTY);
}

static void on_worker_wakeup(void *feed, UNUSED slice data)
{
    note_new_entries(feed);
    tell_nodes(feed);
}

void feed_appended(struct feed *f, unsigned shard, bool has_committed, bool listens)
{
    f->appenders[shard]--;
    if (f->untrimmed == 0) {
        f->trim_us = env_deadline(f->env, SECOND_US);
        env_signal(f->env, &f->work);
    }
    f->untrimmed |= UINT64_C(1) << shard;
    if (!has_committed)
        return;
    if (f->root != NULL)
        env_notify(f->root->env, on_worker_wakeup, f->root, SLICE_EMPTY);
    else
        tell_nodes(f);
    if (!listens && census_is_used(f->census))
        note_new_entries(f);
    else if (!list_empty(&f->subscribers))
        st_clear(await_read(f, ECHO_US));
}

/* ---- lifecycle ---- */

static void list_channels(void *feed, struct channel_set *out)
{
    struct feed *f = feed;

    if (!list_empty(&f->workers)) /* their listeners are not known here */
        memset(out->bits, 0xff, sizeof out->bits);
    LIST_FOR_EACH (it, &f->subscribers) {
        struct subscriber *x = CONTAINER_OF(it, struct subscriber, link);

        x->list(x, out);
    }
}

struct census *feed_census(const struct feed *f)
{
    return f->census;
}

struct feed *feed_new(struct env *env, struct txn_system *txns, struct mem_account *account,
                      struct feed *root)
{
    struct feed *f = heap_must_alloc(env_heap(env), 1, sizeof *f);

    *f = (struct feed){.env = env, .txns = txns, .account = account, .root = root};
    f->census = census_new(env, txns, list_channels, f);
    env_cond_init(&f->work);
    env_cond_init(&f->progress);
    list_init(&f->subscribers);
    list_init(&f->workers);
    if (root != NULL)
        subscriber_add(&f->follower, &root->workers);
    else if (kv_rpc(kv_of(f)) != NULL)
        rpc_on_message(kv_rpc(kv_of(f)), RPC_NOTIFY, &notify__message__descriptor, on_message, f);
    return f;
}

void feed_free(struct feed *f)
{
    if (f == NULL)
        return;
    ASSERT(list_empty(&f->subscribers));
    if (f->root != NULL)
        subscriber_remove(&f->follower);
    else if (kv_rpc(kv_of(f)) != NULL)
        rpc_off(kv_rpc(kv_of(f)), RPC_NOTIFY);
    census_free(f->census);
    f->is_stopping = true;
    if (f->fiber != NULL) {
        fiber_cancel(f->fiber);
        fiber_join(f->fiber);
    }
    env_cond_deinit(&f->work);
    env_cond_deinit(&f->progress);
    heap_free(f);
}
