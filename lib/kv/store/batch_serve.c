/* The items of a batch at their leaseholder: in order, up to the first that cannot be served. */
#include "kv/batch_codec.h"
#include "kv/batch_internal.h"
#include "kv/hash.h"
#include "kv/loan.h"

enum { ANSWER_SIZE = 2 << 20, SCAN_SIZE = 256 << 10 }; /* bytes after which each ends */

/* ---- one item ---- */

/* Record that the newest version was read: at the transaction's time, or up to now if it has none
 * yet or must move it up. */
static status note_read(struct kv *kv, const struct kv_read *read, const struct kv_lock *l,
                        hlc_ts *noted_ts)
{
    *noted_ts = read->ts;
    if (l->newest.ts > hlc_last(kv->options.clock))
        TRY_RETURN(hlc_update(kv->options.clock, l->newest.ts));
    if (read->ts == 0 || l->newest.ts > read->ts)
        TRY_RETURN(hlc_now(kv->options.clock, noted_ts));
    if (!kv_has_bug(kv, KV_BUG_BATCH_UNNOTED))
        eval_note_read(kv->evaluator, l->hash, *noted_ts, read->txn_id);
    return STATUS_OK;
}

static bool is_kept(const struct kv_item *item)
{
    bool found = item->version.found && !item->version.tombstone;

    return item->keep == LOCK_KEEP || found == (item->keep == LOCK_KEEP_IF_FOUND);
}

/* An owner whose stage is above the item's has sent a later request. That request may rely on a
 * lock, so the item neither takes nor gives back one. */
static status serve_lock(struct kv *kv, struct lock_owner *o, const struct kv_read *read,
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
    TRY_RETURN(local_lock(kv, o, &l, &moved));
    if (moved || o->stage > item->stage)
        return STATUS_OK;
    *lease = lease_id_of(&l.lease);
    if (!l.granted) {
        item->outcome = item->may_skip ? KV_ITEM_SKIPPED : KV_ITEM_OPEN;
        return STATUS_OK;
    }
    item->version = l.newest;
    if (item->note) {
        TRY_RETURN(note_read(kv, read, &l, &item->noted_ts));
        if (!lease_id_holds(kv, *lease))
            return STATUS_OK;
    }
    item->outcome = is_kept(item) ? KV_ITEM_SERVED : KV_ITEM_RELEASED;
    if (item->outcome == KV_ITEM_RELEASED)
        (void)lock_undo_some(eval_locks(kv->evaluator), o, item->stage, SIZE_MAX);
    return STATUS_OK;
}

static struct kv_scan *scan_of(const struct kv_item *item, struct arena *a)
{
    struct kv_scan *scan = ARENA_NEW(a, struct kv_scan);

    *scan = (struct kv_scan){.start = item->key,
                             .end = item->end,
                             .rows_max = KV_BATCH_SCAN_ROWS,
                             .bytes_max = SCAN_SIZE,
                             .arena = a};
    return scan;
}

bool batch_serve_borrowed(struct kv *kv, struct kv_txn *t, const struct kv_read *read,
                          struct kv_item *item, struct arena *a)
{
    uint64_t lendable = t->lendable;
    bool     is_served;

    if (item->kind == KV_ITEM_LOCK)
        return false;
    if (env_yield_due(kv->env))
        env_yield(kv->env);
    if (item->kind == KV_ITEM_GET) {
        is_served = borrowed_get(kv, t, read, item->key, key_hash(item->key), a, &item->version);
    } else {
        item->scan = scan_of(item, a);
        is_served = borrowed_scan(kv, t, read, item->scan);
    }
    t->lendable = lendable; /* an item is no request */
    item->outcome = is_served ? KV_ITEM_SERVED : KV_ITEM_OPEN;
    return is_served;
}

status batch_serve_item(struct kv *kv, struct lock_owner *o, const struct kv_read *read,
                        struct kv_item *item, struct arena *a, struct lease_id *lease)
{
    bool moved;

    if (env_yield_due(kv->env))
        env_yield(kv->env);
    if (item->kind == KV_ITEM_LOCK)
        return serve_lock(kv, o, read, item, a, lease);
    if (item->kind == KV_ITEM_GET) {
        TRY_RETURN(local_get(kv, read, item->key, key_hash(item->key), a, &item->version, &moved));
    } else {
        item->scan = scan_of(item, a);
        TRY_RETURN(local_scan(kv, read, item->scan, &moved));
    }
    item->outcome = moved ? KV_ITEM_OPEN : KV_ITEM_SERVED;
    return STATUS_OK;
}

/* ---- the message of another node ---- */

struct served_batch {
    struct kv             *kv;
    const struct rpc_peer *from;
    const Kv__Request     *q;
    const struct kv_read  *read;
    struct arena          *arena;
    struct visitor        *visitor; /* NULL before the first lock */
    struct lease_id       *leases;  /* of the locks */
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

/* The error of an item ends the batch and is dropped: the gateway meets it when it asks for that
 * item alone, unless its statement stops before. */
static status serve_items(struct served_batch *s)
{
    slice    rest = pb_slice(s->q->batch->items);
    uint32_t stage = s->q->batch->stage;

    while (rest.size > 0 && s->results.size < ANSWER_SIZE && !env_cancelled(s->kv->env)) {
        struct kv_item  item;
        struct lease_id lease = {0};

        if (!batch_take_item(&rest, &stage, &item) ||
            (item.kind != KV_ITEM_LOCK && s->read->ts == 0))
            return status_new(ST_PROTOCOL_VIOLATION, "a batch has a malformed item");
        if (item.kind == KV_ITEM_LOCK && s->visitor == NULL)
            TRY_RETURN(visitor_enter(s->kv, s->from, s->q, &s->visitor));
        st_clear(batch_serve_item(s->kv, s->visitor != NULL ? &s->visitor->owner : NULL, s->read,
                                  &item, s->arena, &lease));
        if (item.outcome == KV_ITEM_OPEN)
            break;
        batch_put_result(&s->results, &item,
                         item.kind == KV_ITEM_LOCK ? lease_position(s, lease) : 0);
    }
    return STATUS_OK;
}

/* False: some of the locks may be gone already. */
static bool put_stamps(struct served_batch *s, uint64_t from_us, Kv__Batched *out)
{
    /* The gateway counts the promises of the stamps from this moment. */
    out->served_us = gateway_heard(s->kv, s->from)->heard_us - from_us;
    out->stamps = ARENA_ARRAY(s->arena, Kv__Stamp *, s->lease_count + 1);
    for (size_t i = 0; i < s->lease_count; i++) {
        struct stamp stamp = {s->kv->options.node_id, s->kv->era, s->leases[i]};

        if (!lease_id_holds(s->kv, stamp.lease))
            return false;
        out->stamps[out->n_stamps++] = stamp_put(s->arena, &stamp);
    }
    return !s->visitor->ended;
}

status batch_serve(struct kv *kv, const struct rpc_peer *from, const Kv__Request *q,
                   const struct kv_read *read, struct arena *a, Kv__Answer *answer)
{
    struct served_batch s = {.kv = kv, .from = from, .q = q, .read = read, .arena = a};
    uint64_t            from_us = env_mono_us(kv->env);
    Kv__Batched        *out = ARENA_NEW(a, Kv__Batched);
    status              st;

    kv__batched__init(out);
    answer->of_case = KV__ANSWER__OF_BATCHED;
    answer->batched = out;
    buf_init(&s.results, env_heap(kv->env));
    st = serve_items(&s);
    if (st_ok(st) && (s.visitor == NULL || put_stamps(&s, from_us, out)))
        out->results = pb_bytes(arena_copy(a, buf_slice(&s.results)));
    buf_deinit(&s.results);
    if (s.visitor != NULL) {
        answer->visit = s.visitor->visit;
        visitor_leave(kv, s.visitor, false);
    }
    return st;
}
