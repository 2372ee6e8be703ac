/* A transaction has a *participant* entry for each other store that it has used. Once it takes
 * locks there, that store has a remote lock owner for it (store/remote_owner.c). The store keeps
 * the locks as long as the gateway's reports list the transaction.
 *
 * In a small cluster all nodes get the reports, which also serve as failure detection. In a large
 * one only participants get them, unless a reader is old enough to concern garbage collection. */
#include "base/codec.h"
#include "kv/gateway/gateway.h"
#include "kv/gateway/dispatch.h"
#include "kv/knobs.h"
#include "rpc/reachability.h"

enum { OLD_READER_US = 1000 * 1000 }; /* a quarter of the default `gc_retention_us` */

struct kv_participant *participant_get(const struct kv_txn *t, uint64_t node)
{
    struct kv_participant *c = t->participants;

    while (c != NULL && c->node != node)
        c = c->next;
    return c;
}

struct kv_participant *participant_add(struct kv *kv, struct kv_txn *t, uint64_t node, slice key)
{
    struct kv_participant *c = participant_get(t, node);

    if (c != NULL)
        return c;
    if (t->participants == NULL)
        list_push_back(&kv->distributed_txns, &t->link);
    c = heap_must_alloc(env_heap(kv->env), 1, sizeof *c + key.size);
    c->node = node;
    umap_put(&kv->reportees, node, kv);
    if (key.size > 0)
        memcpy(c + 1, key.data, key.size);
    c->key = slice_make((const char *)(c + 1), key.size);
    c->next = t->participants;
    t->participants = c;
    return c;
}

void kv_save_observed(const struct kv_txn *t, struct buf *out)
{
    if (on_worker()) {
        dispatch_save_observed(t, out);
        return;
    }
    buf_reset(out);
    for (const struct kv_participant *c = t->participants; c != NULL; c = c->next) {
        if (c->snapshot != t->snapshot)
            continue;
        buf_put_varint(out, c->node);
        buf_put_varint(out, c->observed);
    }
}

void kv_restore_observed(struct kv_txn *t, slice saved)
{
    uint64_t node, observed;

    if (on_worker()) {
        dispatch_restore_observed(t, saved);
        return;
    }
    t->snapshot++;
    while (take_varint(&saved, &node) && take_varint(&saved, &observed)) {
        struct kv_participant *c = participant_get(t, node);

        if (c == NULL)
            continue;
        c->observed = observed;
        c->snapshot = t->snapshot;
    }
}

void send_ended(struct kv *kv, uint64_t node, uint64_t txn_id)
{
    Kv__End m;

    kv__end__init(&m);
    m.n_ended = 1;
    m.ended = &txn_id;
    (void)rpc_send(kv->options.rpc, node, RPC_KV_END, &m.base); /* else the next report does it */
}

void participants_end(struct kv *kv, struct kv_txn *t)
{
    for (struct kv_participant *c = t->participants, *next; c != NULL; c = next) {
        next = c->next;
        if (c->locks)
            send_ended(kv, c->node, t->owner.id);
        heap_free(c);
    }
    if (t->participants != NULL)
        list_remove(&t->link);
    t->participants = NULL;
}

void participants_undo(struct kv *kv, const struct kv_txn *t, uint32_t stage)
{
    Kv__Undo undo;
    Kv__End  m;

    kv__undo__init(&undo);
    undo.txn_id = t->owner.id;
    undo.from = stage;
    undo.to = t->owner.stage;
    kv__end__init(&m);
    m.undo = &undo;
    for (const struct kv_participant *c = t->participants; c != NULL; c = c->next) {
        if (c->locks)
            (void)rpc_send(kv->options.rpc, c->node, RPC_KV_END, &m.base);
    }
}

static void report_to(struct kv *kv, uint64_t node, hlc_ts oldest)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    Kv__End                     m;
    size_t                      count = 0;

    kv__end__init(&m);
    m.is_report = true;
    m.number = kv->reports;
    m.oldest_read = oldest;
    LIST_FOR_EACH (it, &kv->distributed_txns)
        count++;
    m.alive = ARENA_ARRAY(a, uint64_t, count + 1);
    LIST_FOR_EACH (it, &kv->distributed_txns) {
        const struct kv_txn         *t = CONTAINER_OF(it, struct kv_txn, link);
        const struct kv_participant *c = participant_get(t, node);

        if (c != NULL && c->locks)
            m.alive[m.n_alive++] = t->owner.id;
    }
    (void)rpc_send(kv->options.rpc, node, RPC_KV_END, &m.base);
}

static bool is_old(const struct kv *kv, hlc_ts read_ts)
{
    uint64_t retention_us = kv->options.eval.gc_retention_us;

    return read_ts != HLC_TS_MAX &&
           hlc_wall_us(read_ts) + (retention_us != 0 ? retention_us / 4 : OLD_READER_US) <=
               hlc_wall_us(hlc_peek(kv->options.clock));
}

static void add_other_reportees(struct kv *kv, hlc_ts oldest)
{
    uint64_t nodes[KV_NODES_MAX];
    size_t   count = kv_nodes(kv, nodes, KNOB(FULL_MESH_NODES_MAX));
    bool     is_small = !KNOB_REACHED(count, FULL_MESH_NODES_MAX);
    bool     had_old_reader = kv->has_old_reader;

    rpc_expect_reports(kv->options.rpc, is_small);
    kv->has_old_reader = is_old(kv, oldest);
    if (!is_small && !kv->has_old_reader && !had_old_reader)
        return;
    for (size_t i = kv_nodes(kv, nodes, KV_NODES_MAX); i-- > 0;)
        umap_put(&kv->reportees, nodes[i], kv);
}

void participants_report(struct kv *kv)
{
    hlc_ts   oldest = gateway_oldest_read(kv);
    uint64_t node;
    void    *value;

    kv->reports++;
    add_other_reportees(kv, oldest);
    for (size_t at = 0; umap_next(&kv->reportees, &at, &node, &value);) {
        if (node != kv->options.node_id)
            report_to(kv, node, oldest);
    }
    /* The current participants get the next report even if their transactions end before it. */
    umap_reset(&kv->reportees);
    LIST_FOR_EACH (it, &kv->distributed_txns) {
        const struct kv_txn *t = CONTAINER_OF(it, struct kv_txn, link);

        for (const struct kv_participant *c = t->participants; c != NULL; c = c->next)
            umap_put(&kv->reportees, c->node, kv);
    }
}

void gateway_put_waits(const struct kv *kv, struct arena *a, Kv__Edges *out)
{
    size_t capacity = 0;

    LIST_FOR_EACH (it, &kv->distributed_txns) {
        const struct kv_txn *t = CONTAINER_OF(it, struct kv_txn, link);
        Kv__RemoteWait      *w;

        if (t->lock_request == NULL || t->lock_request->ask->node == 0)
            continue;
        w = ARENA_NEW(a, Kv__RemoteWait);
        kv__remote_wait__init(w);
        w->txn_id = t->owner.id;
        w->process_id = t->owner.process_id;
        w->node = t->lock_request->ask->node;
        ARENA_GROW(a, out->remote_waits, out->n_remote_waits, capacity);
        out->remote_waits[out->n_remote_waits++] = w;
    }
}

bool gateway_runs(const struct kv *kv, uint64_t txn_id)
{
    LIST_FOR_EACH (it, &kv->distributed_txns) {
        if (CONTAINER_OF(it, struct kv_txn, link)->owner.id == txn_id)
            return true;
    }
    return false;
}
