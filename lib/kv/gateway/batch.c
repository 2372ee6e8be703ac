/* The gateway's side of a batch.
 *
 * 1. Each item gets a lock stage and a leaseholder. Local items are served immediately, and the
 *    batch ends at the first local item that cannot be served.
 * 2. Each other store gets one message, in parallel.
 * 3. The locks before the first unserved lock become claims. All stores release the locks from that
 *    lock's stage on, including stores whose response was lost. */
#include "kv/batch.h"

#include "base/assert.h"
#include "kv/batch_codec.h"
#include "kv/util/fan_out.h"
#include "kv/gateway/claims.h"
#include "kv/gateway/kv_route.h"
#include "kv/gateway/dispatch.h"
#include "kv/util/hash.h"

enum { BATCH_US = 2 * 1000 * 1000, LEASES_LOOKED_AT = 32 };

/* The items for one other store. */
struct store_batch {
    struct store_batch *next;
    struct kv_batch    *batch;
    uint64_t            node;
    struct buf          items;
    uint32_t            stage; /* of the last item */
    struct ask          ask;
    Kv__Batch           message;
    Kv__ReadAt          at;
    slice               results; /* those not decoded yet */
};

struct sent_item {
    struct store_batch *target;    /* NULL: served here */
    struct lease_id     announced; /* as in struct lock_request */
};

struct kv_batch {
    struct kv             *kv;
    struct kv_txn         *txn;
    struct kv_read         read;
    struct kv_item *const *items;
    struct sent_item      *sent;
    size_t                 count; /* items that were served locally or assigned to a target */
    uint32_t               stage; /* before the first item */
    struct store_batch    *targets;
    struct arena          *arena, *scratch;
};

/* ---- capabilities and key locations ---- */

/* Without RPC, batches still save calls between threads. */
bool kv_can_batch(const struct kv *kv)
{
    return !kv->no_batches && (!kv_is_alone(kv) || on_worker());
}

/* False: this store does not seem to hold the key's lease. */
static bool find_lease_end(struct kv *kv, slice key, slice *end)
{
    struct range_lease lease = {0};
    uint64_t           leader;
    const slice       *found = on_worker() ? dispatch_lease_end(kv, key)
                               : local_find(kv->store, key, &lease, &leader) == RANGE_HERE ? &lease.end
                                                                                           : NULL;

    *end = found != NULL ? *found : SLICE_EMPTY;
    return found != NULL;
}

bool kv_leads_key(struct kv *kv, slice key)
{
    return find_lease_end(kv, key, &(slice){0});
}

bool kv_leads_prefix(struct kv *kv, slice prefix)
{
    slice key = prefix;

    for (int i = 0; i < LEASES_LOOKED_AT && find_lease_end(kv, key, &key); i++) {
        if (!slice_starts_with(key, prefix))
            return true;
    }
    return false;
}

bool kv_bug_is_planted(const struct kv *kv, enum kv_bug bug)
{
    return kv_has_bug(&kv->options, bug);
}

/* ---- sending ---- */

static struct store_batch *target_for(struct kv_batch *b, uint64_t node, slice key)
{
    struct store_batch *p = b->targets;

    while (p != NULL && p->node != node)
        p = p->next;
    if (p != NULL)
        return p;
    p = ARENA_NEW(b->scratch, struct store_batch);
    *p = (struct store_batch){.next = b->targets,
                              .batch = b,
                              .node = node,
                              .stage = b->stage,
                              .message = KV__BATCH__INIT,
                              .at = KV__READ_AT__INIT};
    buf_init(&p->items, env_heap(b->kv->env));
    ask_init(&p->ask, key, b->arena);
    return b->targets = p;
}

/* A local error is dropped, as in batch_serve(). */
static bool serve_here(struct kv_batch *b, struct kv_item *item)
{
    struct lease_id lease;

    st_clear(local_batch_item(b->kv->store, &b->txn->owner, &b->read, item, b->arena, &lease));
    if (item->kind == KV_ITEM_LOCK && item->outcome == KV_ITEM_SERVED)
        own_lease_note(b->kv, b->txn, lease);
    return item->outcome != KV_ITEM_OPEN;
}

/* Serve a read of a remote range under a read lease. False: the item must be sent. */
static bool serve_as_follower(struct kv *kv, struct kv_txn *t, const struct kv_read *read,
                              struct kv_item *item, struct arena *a)
{
    uint64_t leasable_reads = t->leasable_reads;
    bool     is_served;

    if (item->kind == KV_ITEM_LOCK)
        return false;
    if (env_yield_due(kv->env))
        env_yield(kv->env);
    if (item->kind == KV_ITEM_GET) {
        is_served = read_lease_get(kv, t, read, item->key, key_hash(item->key), a, &item->version);
    } else {
        item->scan = batch_item_scan(item, a);
        is_served = read_lease_scan(kv, t, read, item->scan);
    }
    t->leasable_reads = leasable_reads; /* an item does not count as a request */
    item->outcome = is_served ? KV_ITEM_SERVED : KV_ITEM_OPEN;
    return is_served;
}

static status sort_items(struct kv_batch *b, size_t count)
{
    while (b->count < count) {
        struct kv_item     *item = b->items[b->count];
        slice               key = item->is_reverse ? key_below(b->scratch, item->end) : item->key;
        struct attempts     tries = {0};
        struct store_batch *p;
        uint64_t            node = 0;

        if (UNLIKELY(b->read.as_of) && item->kind != KV_ITEM_LOCK) {
            if (serve_here(b, item)) { /* at a closed timestamp it needs no leaseholder */
                b->count++;
                continue;
            }
            node = route_to_follower(b->kv, key, b->read.ts);
        } else if (item->kind != KV_ITEM_LOCK) {
            node = route_to_global_follower(b->kv, b->txn, key);
        }
        if (node == 0)
            TRY_RETURN(attempt_next(b->kv, key, &tries, &node));
        b->count++;
        if (node == 0) {
            if (!serve_here(b, item))
                break;
            continue;
        }
        if (serve_as_follower(b->kv, b->txn, &b->read, item, b->arena))
            continue;
        p = b->sent[b->count - 1].target = target_for(b, node, key);
        p->ask.waits |= item->kind == KV_ITEM_LOCK;
        batch_put_item(&p->items, item, &p->stage);
    }
    return STATUS_OK;
}

/* Without a response the target has no results. */
static void send_to_target(struct env *env, void *arg)
{
    struct store_batch *p = *(struct store_batch **)arg;
    struct kv_batch    *b = p->batch;
    struct ask         *q = &p->ask;

    (void)env;
    p->at.ts = b->read.ts;
    p->at.limit = b->read.limit;
    p->at.as_of = b->read.as_of;
    p->at.records_limit = b->read.records_limit;
    p->message.at = &p->at;
    p->message.items = pb_bytes(buf_slice(&p->items));
    p->message.stage = b->stage;
    q->at = b->read.ts != 0 ? &p->at : NULL;
    q->request.of_case = KV__REQUEST__OF_BATCH;
    q->request.batch = &p->message;
    st_clear(ask_node(b->kv, b->txn, q, p->node, BATCH_US));
    if (q->answer != NULL && q->answer->of_case == KV__ANSWER__OF_BATCHED)
        p->results = pb_slice(q->answer->batched->results);
}

static void send_to_targets(struct kv_batch *b)
{
    struct store_batch **all = NULL;
    size_t               count = 0, capacity = 0;

    if (b->targets == NULL)
        return;
    for (struct store_batch *p = b->targets; p != NULL; p = p->next) {
        ARENA_GROW(b->scratch, all, count, capacity);
        all[count++] = p;
    }
    b->txn->batch = b;
    b->txn->round_trips++;
    fan_out(b->kv->env, "kv batch", send_to_target, all, count, sizeof *all);
    b->txn->batch = NULL;
}

void batch_note_announce(struct kv_batch *b, const Kv__Announce *m)
{
    for (size_t i = 0; i < b->count; i++) {
        const Kv__NewLease *l = announcement_find(m, b->items[i]->key);

        if (l != NULL)
            b->sent[i].announced = (struct lease_id){l->range_id, l->term, VERSION_UNKNOWN};
    }
}

/* ---- responses ---- */

/* False: a new leaseholder has run its reclaim without this lock. */
static bool claim_item(struct kv_batch *b, size_t position, const Kv__Stamp *m, uint64_t now_us)
{
    const struct kv_item   *item = b->items[position];
    const struct sent_item *sent = &b->sent[position];
    const struct ask       *q = &sent->target->ask;
    struct stamp            stamp = stamp_take(m);
    uint64_t served_us = MIN(on_any_clock(q->answer->batched->served_us), now_us - q->sent_us);

    if (sent->announced.term != 0 && !is_same_term(sent->announced, stamp.lease))
        return false;
    stamp.node = q->node;
    if (!kv_has_bug(&b->kv->options, KV_BUG_BATCH_UNCLAIMED))
        grant_note(claim_add(b->kv, b->txn, &stamp, item->key, item->strength, item->stage),
                   q->sent_us + served_us, true);
    return true;
}

static bool is_noted(const struct kv_batch *b, const struct kv_item *item)
{
    return !item->note || item->outcome == KV_ITEM_SKIPPED ||
           (item->noted_ts != 0 && item->noted_ts >= MAX(b->read.ts, item->version.ts));
}

/* `may_lock`: all locks before this item were served. */
static status take_result(struct kv_batch *b, size_t position, bool may_lock, uint64_t now_us)
{
    struct kv_item     *item = b->items[position];
    struct store_batch *p = b->sent[position].target;
    const Kv__Batched  *got = p->ask.answer->batched;
    uint64_t            stamp = 0;

    if (!batch_take_result(&p->results, b->arena, item, &stamp) ||
        (item->kind == KV_ITEM_LOCK && (stamp >= got->n_stamps || !is_noted(b, item)))) {
        item->outcome = KV_ITEM_OPEN;
        return ask_malformed(&p->ask);
    }
    if (item->kind == KV_ITEM_LOCK && item->outcome == KV_ITEM_SERVED && may_lock &&
        !claim_item(b, position, got->stamps[stamp], now_us))
        item->outcome = KV_ITEM_OPEN;
    return STATUS_OK;
}

/* Must not yield before all claims are recorded, or an announcement would miss them. */
static status take_results(struct kv_batch *b)
{
    uint64_t now_us = env_mono_us(b->kv->env);
    uint32_t open_stage = 0; /* of the first lock that was not served */
    status   st = STATUS_OK;

    for (size_t i = 0; i < b->count; i++) {
        struct kv_item *item = b->items[i];

        if (st_ok(st) && b->sent[i].target != NULL && b->sent[i].target->results.size > 0)
            st = take_result(b, i, open_stage == 0, now_us);
        if (item->kind != KV_ITEM_LOCK)
            continue;
        if (open_stage != 0)
            item->outcome = KV_ITEM_OPEN;
        else if (item->outcome == KV_ITEM_OPEN)
            open_stage = item->stage;
    }
    if (open_stage != 0) {
        b->txn->owner.stage++;
        kv_undo_locks(b->kv, b->txn, open_stage);
    }
    return st;
}

static status try_batch(struct kv *kv, struct kv_txn *t, const struct kv_read *read,
                        struct kv_item *const *items, size_t count, struct arena *a)
{
    SCOPED(arena) struct arena *scratch = arena_new(env_heap(kv->env), NULL);
    struct kv_batch             b = {.kv = kv,
                                     .txn = t,
                                     .read = *read,
                                     .items = items,
                                     .sent = ARENA_ARRAY(scratch, struct sent_item, count),
                                     .stage = t->owner.stage,
                                     .arena = a,
                                     .scratch = scratch};
    status                      st, taken;

    ASSERT(count <= KV_BATCH_ITEMS_MAX);
    b.read.txn_id = t->owner.id;
    b.read.records_limit = t->records_limit;
    for (size_t i = 0; i < count; i++) {
        items[i]->outcome = KV_ITEM_OPEN;
        items[i]->stage = b.stage + 1 + (uint32_t)i;
        if (items[i]->kind == KV_ITEM_LOCK && t->owner.lost)
            return locks_were_lost();
    }
    st = sort_items(&b, count);
    t->owner.stage = b.stage + 1 + (uint32_t)count;
    if (st_ok(st))
        send_to_targets(&b);
    taken = take_results(&b);
    for (struct store_batch *p = b.targets; p != NULL; p = p->next)
        buf_deinit(&p->items);
    if (st_ok(st))
        return taken;
    st_clear(taken);
    return st;
}

status kv_try_batch(struct kv *kv, struct kv_txn *t, const struct kv_read *read,
                    struct kv_item *const *items, size_t count, struct arena *a)
{
    return on_worker() ? dispatch_try_batch(kv, t, read, items, count, a)
                       : try_batch(kv, t, read, items, count, a);
}
