/* Serves the items of a batch at their leaseholder: in order, up to the first that cannot be
 * served. */
#include "env/worker.h"
#include "kv/batch_codec.h"
#include "kv/util/hash.h"
#include "kv/knobs.h"
#include "kv/store/eval/deletions.h"
#include "kv/store/kv_store.h"
#include "kv/to_fast_path.h"

/* ---- one item ---- */

/* Record the read of the newest version: at the transaction's timestamp, or at the current time if
 * it has none yet or must advance it. */
static status note_read(struct kv_store *store, const struct kv_read *read, const struct kv_lock *l,
                        hlc_ts *noted_ts)
{
    *noted_ts = read->ts;
    if (l->newest.ts > hlc_last(store->options.clock))
        TRY_RETURN(hlc_update(store->options.clock, l->newest.ts));
    if (read->ts == 0 || l->newest.ts > read->ts)
        TRY_RETURN(hlc_now(store->options.clock, noted_ts));
    if (!kv_has_bug(&store->options, KV_BUG_BATCH_UNNOTED))
        eval_note_read(store->evaluator, l->hash, *noted_ts, read->txn_id);
    return STATUS_OK;
}

static bool is_kept(const struct kv_item *item)
{
    bool found = item->version.found && !item->version.tombstone;

    return item->keep == LOCK_KEEP || found == (item->keep == LOCK_KEEP_IF_FOUND);
}

/* Whether another row may have taken the key since the snapshot. The gateway would then release the
 * lock, which it cannot do for a single lock of a batch. So the item stays open, and is requested
 * separately. */
static bool MAY_YIELD may_be_replaced(struct kv_store *store, const struct kv_read *read,
                                      const struct kv_item *item, struct kv_lock *l,
                                      struct arena *a)
{
    if (item->keep != LOCK_KEEP_IF_FOUND || !is_kept(item) || read->ts == 0 ||
        l->newest.ts <= read->ts)
        return false;
    deletions_check(store, l, read->txn_id, a);
    return !l->has_no_deletions;
}

/* An owner whose stage is above the item's has sent a later request. That request may rely on a
 * lock, so the item neither takes nor releases one. */
static status serve_lock(struct kv_store *store, struct lock_owner *o, const struct kv_read *read,
                         struct kv_item *item, struct arena *a, struct lease_id *lease)
{
    struct kv_lock l = {.key = item->key,
                        .hash = key_hash(item->key),
                        .strength = item->strength,
                        .wait = LOCK_SKIP,
                        .read = true,
                        .arena = item->with_value ? a : NULL,
                        .read_ts = read->ts,
                        .was_seen = item->was_seen && read->ts != 0};
    bool           moved;

    if (o->stage > item->stage)
        return STATUS_OK;
    o->stage = item->stage;
    TRY_RETURN(item->may_skip ? local_lock(store, o, &l, &moved)
                              : lock_in_table(store, o, &l, &moved));
    if (moved || o->stage > item->stage)
        return STATUS_OK;
    *lease = lease_id_of(&l.lease);
    if (!l.granted) {
        item->outcome = item->may_skip ? KV_ITEM_SKIPPED : KV_ITEM_OPEN;
        return STATUS_OK;
    }
    item->version = l.newest;
    if (may_be_replaced(store, read, item, &l, a) || o->stage > item->stage)
        return STATUS_OK;
    if (item->note) {
        TRY_RETURN(note_read(store, read, &l, &item->noted_ts));
        if (!local_holds(store, *lease))
            return STATUS_OK;
    }
    item->outcome = is_kept(item) ? KV_ITEM_SERVED : KV_ITEM_RELEASED;
    if (item->outcome == KV_ITEM_RELEASED)
        (void)lock_undo_some(eval_locks(store->evaluator), o, item->stage, SIZE_MAX);
    return STATUS_OK;
}

status local_batch_item(struct kv_store *store, struct lock_owner *o, const struct kv_read *read,
                        struct kv_item *item, struct arena *a, struct lease_id *lease)
{
    bool moved;

    if (env_yield_due(store->env))
        env_yield(store->env);
    if (item->kind == KV_ITEM_LOCK)
        return serve_lock(store, o, read, item, a, lease);
    if (item->kind == KV_ITEM_GET) {
        TRY_RETURN(
            local_get(store, read, item->key, key_hash(item->key), a, &item->version, &moved));
    } else {
        item->scan = batch_item_scan(item, a);
        TRY_RETURN(local_scan(store, read, item->scan, &moved));
    }
    item->outcome = moved ? KV_ITEM_OPEN : KV_ITEM_SERVED;
    return STATUS_OK;
}

/* ---- a Batch from another node ---- */

struct served_batch {
    struct kv_store       *store;
    const struct rpc_peer *from;
    const Kv__Request     *q;
    const struct kv_read  *read;
    struct arena          *arena;
    struct remote_owner   *remote; /* NULL before the first lock */
    struct lease_id       *leases; /* of the locks */
    size_t                 lease_count, lease_capacity;
    struct buf             results;
};

static size_t lease_position(struct served_batch *s, struct lease_id lease)
{
    for (size_t i = s->lease_count; i-- > 0;) {
        if (memcmp(&s->leases[i], &lease, sizeof lease) == 0)
            return i;
    }
    ARENA_GROW(s->arena, s->leases, s->lease_count, s->lease_capacity);
    s->leases[s->lease_count] = lease;
    return s->lease_count++;
}

static bool serve_global(const struct served_batch *s, struct kv_item *item)
{
    struct kv *gateway = s->store->gateway;

    if (item->kind == KV_ITEM_LOCK || !global_set_has_key(global_set_of(s->q), item->key))
        return false;
    if (item->kind == KV_ITEM_SCAN)
        item->scan = batch_item_scan(item, s->arena);
    if (item->kind == KV_ITEM_GET
            ? gateway_global_get(gateway, s->read, item->key, s->arena, &item->version)
            : gateway_global_scan(gateway, s->read, item->scan))
        item->outcome = KV_ITEM_SERVED;
    return item->outcome == KV_ITEM_SERVED;
}

/* An item's error ends the batch and is dropped. The gateway gets it when it requests that item
 * separately, unless its statement stops first. */
static status serve_items(struct served_batch *s)
{
    slice    rest = pb_slice(s->q->batch->items);
    uint32_t stage = s->q->batch->stage;

    while (rest.size > 0 && !KNOB_REACHED(s->results.size, BATCH_RESPONSE_SIZE) &&
           !env_cancelled(s->store->env)) {
        struct kv_item  item;
        struct lease_id lease = {0};

        if (!batch_take_item(&rest, &stage, &item) ||
            (item.kind != KV_ITEM_LOCK && s->read->ts == 0))
            return status_new(ST_PROTOCOL_VIOLATION, "a batch has a malformed item");
        if (item.kind == KV_ITEM_LOCK && s->remote == NULL)
            TRY_RETURN(remote_owner_enter(s->store, s->from, s->q, &s->remote));
        st_clear(local_batch_item(s->store, s->remote != NULL ? &s->remote->owner : NULL, s->read,
                                  &item, s->arena, &lease));
        if (item.outcome == KV_ITEM_OPEN && !serve_global(s, &item))
            break;
        batch_put_result(&s->results, &item,
                         item.kind == KV_ITEM_LOCK ? lease_position(s, lease) : 0);
    }
    return STATUS_OK;
}

/* False: some of the locks may be lost already. */
static bool put_stamps(struct served_batch *s, uint64_t from_us, Kv__Batched *out)
{
    /* The gateway counts the guarantees of the stamps from this time. */
    out->served_us = remote_gateway_heard(s->store, s->from)->heard_us - from_us;
    out->stamps = ARENA_ARRAY(s->arena, Kv__Stamp *, s->lease_count + 1);
    for (size_t i = 0; i < s->lease_count; i++) {
        struct stamp stamp = {s->store->options.node_id, s->store->epoch, s->leases[i]};

        if (!local_holds(s->store, stamp.lease))
            return false;
        out->stamps[out->n_stamps++] = stamp_put(s->arena, &stamp);
    }
    return !s->remote->ended;
}

status batch_serve(struct kv_store *store, const struct rpc_peer *from, const Kv__Request *q,
                   const struct kv_read *read, struct arena *a, Kv__Answer *answer)
{
    struct served_batch s = {.store = store, .from = from, .q = q, .read = read, .arena = a};
    uint64_t            from_us = env_mono_us(store->env);
    Kv__Batched        *out = ARENA_NEW(a, Kv__Batched);
    status              st;

    kv__batched__init(out);
    answer->of_case = KV__ANSWER__OF_BATCHED;
    answer->batched = out;
    buf_init(&s.results, env_heap(store->env));
    st = serve_items(&s);
    if (st_ok(st) && (s.remote == NULL || put_stamps(&s, from_us, out)))
        out->results = pb_bytes(arena_copy(a, buf_slice(&s.results)));
    buf_deinit(&s.results);
    if (s.remote != NULL) {
        answer->owner_serial = s.remote->owner_serial;
        remote_owner_leave(store, s.remote, false);
    }
    return st;
}

/* ---- a Batch from a worker of another node ---- */

static bool MAY_YIELD reads_item(struct fast_worker *worker, const struct kv_read *read,
                                 struct kv_item *item, struct arena *a)
{
    if (env_yield_due(running_worker))
        env_yield(running_worker);
    if (item->kind == KV_ITEM_GET)
        return fast_get(worker, NULL, read, item->key, key_hash(item->key), a, &item->version);
    item->scan = batch_item_scan(item, a);
    return fast_scan(worker, NULL, read, item->scan);
}

bool batch_serve_on_worker(struct fast_worker *worker, const Kv__Batch *m,
                           const struct kv_read *read, struct arena *a, Kv__Answer *answer)
{
    SCOPED(buf) struct buf results = {.heap = env_heap(running_worker)};
    slice                  rest = pb_slice(m->items);
    uint32_t               stage = m->stage;

    while (rest.size > 0 && !KNOB_REACHED(results.size, BATCH_RESPONSE_SIZE)) {
        struct kv_item item;

        if (!batch_take_item(&rest, &stage, &item) || item.kind == KV_ITEM_LOCK || read->ts == 0 ||
            !reads_item(worker, read, &item, a))
            return false;
        batch_put_result(&results, &item, 0);
    }
    answer->of_case = KV__ANSWER__OF_BATCHED;
    answer->batched = ARENA_NEW(a, Kv__Batched);
    kv__batched__init(answer->batched);
    answer->batched->results = pb_bytes(arena_copy(a, buf_slice(&results)));
    return true;
}
