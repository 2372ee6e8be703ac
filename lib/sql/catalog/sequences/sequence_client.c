/* The client side of sequences: requests to the leaseholder.
 *
 * A node has at most one allocation request in flight for each sequence. Sessions that arrive
 * meanwhile queue, and the first of them sends one request for all. A session never gets a value
 * from a request that was sent before it arrived, because that value could be older than one that
 * another node has already returned. */
#include "base/budget.h"
#include "env/store_thread.h"
#include "kv/batch.h"
#include "kv/leaseholder.h"
#include "rpc/reachability.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/sequences/sequence.pb-c.h"
#include "env/spans.h"

struct queue {
    struct env_mutex asking;
    struct list      waiters;
    size_t           users;
};

/* A session waiting in nextval(). Allocated on its stack. */
struct waiter {
    struct list              link; /* in the queue or in a batch; empty once it is answered */
    const struct table_desc *desc;
    uint32_t                 takes;
    struct sequence_run      run;
    status                   st;
};

/* `q` specifies the operation; this function fills in the sequence's definition. */
static status ask(struct catalog *c, const struct table_desc *d, Sequence__Request *q,
                  Sequence__Position *out)
{
    SCOPED(arena) struct arena *a = arena_new(c->heap, NULL);
    SCOPED(buf) struct buf      key = {0};
    ProtobufCMessage           *answer = NULL;
    struct leaseholder_call     call = {.method = RPC_SEQUENCE,
                                        .request = &q->base,
                                        .answer = &sequence__position__descriptor,
                                        .serve = sequence_serve,
                                        .ctx = c};

    buf_init(&key, c->heap);
    catalog_key_sequence(&key, d->storage_id);
    call.key = buf_slice(&key);
    q->storage_id = d->storage_id;
    q->first = d->sequence.first;
    q->increment = d->sequence.increment;
    q->min = d->sequence.min;
    q->max = d->sequence.max;
    q->cache = d->sequence.cache;
    q->cycle = d->sequence.cycle;
    TRY_RETURN(leaseholder_call(txn_system_kv(c->txns), &call, a, &answer));
    const Sequence__Position *got = (const Sequence__Position *)answer;

    out->last = got->last;
    out->is_called = got->is_called;
    out->sets = got->sets;
    out->version = got->version;
    return STATUS_OK;
}

STORE_THREAD_CALL_SYNC(bool, sequence_is_remote, (struct catalog *, c),
                       (const struct table_desc *, d));

bool sequence_is_remote(struct catalog *c, const struct table_desc *d)
{
    struct kv             *kv = txn_system_kv(c->txns);
    SCOPED(buf) struct buf key = {.heap = c->heap};

    if (!rpc_has_peers(kv_rpc(kv)))
        return false;
    catalog_key_sequence(&key, d->storage_id);
    if (kv_leads_key(kv, buf_slice(&key)))
        return false;
    /* A worker knows only the leases of the ranges that it has read. */
    return c->node_catalog == NULL || sequence_is_remote_on_store_thread(c->node_catalog, d);
}

STORE_THREAD_CALL(status, sequence_ask_position, (struct catalog *, c),
                  (const struct table_desc *, d), (struct sequence_position *, out));

status sequence_ask_position(struct catalog *c, const struct table_desc *d,
                             struct sequence_position *out)
{
    Sequence__Request  q = SEQUENCE__REQUEST__INIT;
    Sequence__Position p = SEQUENCE__POSITION__INIT;

    if (c->node_catalog != NULL)
        return sequence_ask_position_on_store_thread(c->node_catalog, d, out);
    TRY_RETURN(ask(c, d, &q, &p));
    *out = (struct sequence_position){p.last, p.is_called};
    return STATUS_OK;
}

STORE_THREAD_CALL(status, sequence_ask_sets, (struct catalog *, c), (const struct table_desc *, d),
                  (uint32_t *, out));

status sequence_ask_sets(struct catalog *c, const struct table_desc *d, uint32_t *out)
{
    Sequence__Request  q = SEQUENCE__REQUEST__INIT;
    Sequence__Position p = SEQUENCE__POSITION__INIT;

    if (c->node_catalog != NULL)
        return sequence_ask_sets_on_store_thread(c->node_catalog, d, out);
    TRY_RETURN(ask(c, d, &q, &p));
    *out = p.sets;
    return STATUS_OK;
}

STORE_THREAD_CALL(status, sequence_ask_set, (struct catalog *, c), (const struct table_desc *, d),
                  (struct sequence_position, to));

/* A retried request must not reset the sequence a second time, so it carries the expected count of
 * setval() calls. If a concurrent call wins, this call counts as overwritten by it. */
status sequence_ask_set(struct catalog *c, const struct table_desc *d, struct sequence_position to)
{
    Sequence__Request  q = SEQUENCE__REQUEST__INIT;
    Sequence__Position p = SEQUENCE__POSITION__INIT;

    if (c->node_catalog != NULL)
        return sequence_ask_set_on_store_thread(c->node_catalog, d, to);
    TRY_RETURN(ask(c, d, &q, &p));
    p.last = to.last;
    p.is_called = to.is_called;
    q.set = &p;
    return ask(c, d, &q, &p);
}

STORE_THREAD_CALL(status, sequence_ask_return, (struct catalog *, c),
                  (const struct table_desc *, d), (const struct sequence_run *, run));

status sequence_ask_return(struct catalog *c, const struct table_desc *d,
                           const struct sequence_run *run)
{
    Sequence__Request  q = SEQUENCE__REQUEST__INIT;
    Sequence__Position p = SEQUENCE__POSITION__INIT;

    if (run->origin.version == 0)
        return STATUS_OK;
    if (c->node_catalog != NULL)
        return sequence_ask_return_on_store_thread(c->node_catalog, d, run);
    p.last = run->origin.position.last;
    p.is_called = run->origin.position.is_called;
    p.version = run->origin.version;
    q.back = &p;
    q.back_from = run->last;
    return ask(c, d, &q, &p);
}

/* ---- values ---- */

static status used_up(const struct table_desc *d)
{
    const struct sequence_desc *q = &d->sequence;

    return budget_error(BUDGET_SEQUENCE, d->name,
                        "nextval: reached %s value of sequence \"%s\" (%lld)",
                        q->increment > 0 ? "maximum" : "minimum", d->name,
                        (long long)(q->increment > 0 ? q->max : q->min));
}

static void move_to(struct list *list, struct list *link)
{
    list_remove(link);
    list_push_back(list, link);
}

/* Move `first` and the waiters with the same definition to `batch`. Returns the sum of their
 * takes. */
static uint32_t gather(struct queue *queue, struct waiter *first, struct list *batch)
{
    uint32_t count = first->takes;

    list_init(batch);
    move_to(batch, &first->link);
    LIST_FOR_EACH (it, &queue->waiters) {
        const struct waiter *w = CONTAINER_OF(it, struct waiter, link);

        if (count + w->takes <= SEQUENCE_TAKES_MAX &&
            sequence_steps_alike(&w->desc->sequence, &first->desc->sequence)) {
            move_to(batch, it);
            count += w->takes;
        }
    }
    return count;
}

static void ask_for_all(struct catalog *c, struct queue *queue, struct waiter *first)
{
    Sequence__Request        q = SEQUENCE__REQUEST__INIT;
    Sequence__Position       before = SEQUENCE__POSITION__INIT;
    struct sequence_position p;
    struct list              batch;
    status                   st;

    q.takes = gather(queue, first, &batch);
    st = ask(c, first->desc, &q, &before);
    p = (struct sequence_position){before.last, before.is_called};
    LIST_FOR_EACH (it, &batch) {
        struct waiter *w = CONTAINER_OF(it, struct waiter, link);

        list_remove(it);
        w->run.origin = (struct sequence_origin){p, before.sets, before.version};
        if (st_ok(st))
            w->st = sequence_take_runs(&w->desc->sequence, &p, w->takes, &w->run)
                        ? STATUS_OK
                        : used_up(w->desc);
        else if (w != first && env_cancelled(c->env)) /* only `first` is cancelled */
            list_push_back(&queue->waiters, it);
        else
            w->st = status_copy(st);
    }
    st_clear(st);
}

static struct queue *queue_enter(struct catalog *c, struct waiter *w)
{
    struct queue *queue = umap_get(&c->sequences.queues, w->desc->storage_id);

    if (queue == NULL) {
        queue = heap_must_alloc(c->heap, 1, sizeof *queue);
        env_mutex_init(&queue->asking);
        list_init(&queue->waiters);
        umap_put(&c->sequences.queues, w->desc->storage_id, queue);
    }
    queue->users++;
    list_push_back(&queue->waiters, &w->link);
    return queue;
}

static void queue_leave(struct catalog *c, struct queue *queue, struct waiter *w)
{
    list_remove(&w->link);
    if (--queue->users > 0)
        return;
    ASSERT(list_empty(&queue->waiters));
    umap_remove(&c->sequences.queues, w->desc->storage_id);
    env_mutex_deinit(&queue->asking);
    heap_free(queue);
}

static status ask_next(struct catalog *c, const struct table_desc *d, uint32_t takes,
                       struct sequence_run *out)
{
    struct waiter w = {.desc = d, .takes = takes};
    struct queue *queue = queue_enter(c, &w);
    status        st = env_mutex_lock_as(c->env, SPAN_SYSTEM_DATA, &queue->asking);

    if (st_ok(st)) {
        if (!list_empty(&w.link))
            ask_for_all(c, queue, &w);
        env_mutex_unlock(c->env, &queue->asking);
        st = w.st;
        *out = w.run;
    } else {
        st_clear(w.st);
    }
    queue_leave(c, queue, &w);
    return st;
}

STORE_THREAD_CALL(status, ask_next, (struct catalog *, c), (const struct table_desc *, d),
                  (uint32_t, takes), (struct sequence_run *, out));

status sequence_ask_next(struct catalog *c, const struct table_desc *d, uint32_t takes,
                         struct sequence_run *out)
{
    if (c->node_catalog == NULL)
        return ask_next(c, d, takes, out);
    if (sequence_offers_take(c->node_catalog->sequences.offers, d, takes, env_mono_us(c->env), out))
        return STATUS_OK;
    return ask_next_on_store_thread(c->node_catalog, d, takes, out);
}
