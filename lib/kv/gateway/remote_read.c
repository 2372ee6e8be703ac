#include "kv/remote_read.h"

#include "env/store_thread.h"
#include "kv/gateway/kv_route.h"
#include "kv/gateway/dispatch.h"
#include "kv/util/hash.h"
#include "kv/forwarding.h"
#include "rpc/distance.h"

STORE_THREAD_CALL(struct kv_place, kv_locate, (struct kv *, kv), (slice, key), (struct arena *, a));
STORE_THREAD_CALL(struct kv_place, kv_locate_read, (struct kv *, kv),
                  (const struct kv_read *, read), (slice, key), (struct arena *, a));
STORE_THREAD_CALL_SYNC_VOID(route_forget, (struct kv *, kv), (slice, key));
STORE_THREAD_CALL(status, kv_scan_here, (struct kv *, kv), (const struct kv_read *, read),
                  (struct kv_scan *, scan), (bool *, moved));

struct kv_place kv_locate(struct kv *kv, slice key, struct arena *a)
{
    struct range_lease  lease;
    uint64_t            node;
    const struct route *r;

    if (on_worker())
        return kv_locate_on_store_thread(kv, key, a);
    if (local_find(kv->store, key, &lease, &node) == RANGE_HERE)
        return (struct kv_place){kv_node_id(kv), arena_copy(a, lease.end)};
    node = attempt_guess(kv, key, &(struct attempts){0});
    if (node == 0 || kv_health(kv, node) == PEER_SILENT)
        return (struct kv_place){0};
    r = route_at(kv, key);
    if (r == NULL || r->node != node)
        r = route_ask(kv, key, node) == node ? route_at(kv, key) : NULL;
    return r != NULL ? (struct kv_place){r->node, arena_copy(a, r->end)} : (struct kv_place){0};
}

static bool is_probably_closed(const struct kv *kv, hlc_ts ts)
{
    return !kv->switches.no_closed_timestamps &&
           hlc_wall_us(ts) + kv->options.closed_lag_us <= hlc_wall_us(hlc_peek(kv->options.clock));
}

struct kv_place kv_locate_read(struct kv *kv, const struct kv_read *read, slice key,
                               struct arena *a)
{
    struct range_replica copy;
    uint64_t             follower;
    const struct route  *r;

    if (on_worker())
        return kv_locate_read_on_store_thread(kv, read, key, a);
    if (!read->as_of || !is_probably_closed(kv, read->ts))
        return kv_locate(kv, key, a);
    if (local_copy(kv->store, key, &copy))
        return (struct kv_place){kv_node_id(kv), arena_copy(a, copy.end)};
    follower = route_to_follower(kv, key, read->ts);
    r = follower != 0 ? route_at(kv, key) : NULL;
    return r != NULL ? (struct kv_place){follower, arena_copy(a, r->end)} : kv_locate(kv, key, a);
}

struct remote_read_counters *kv_remote_read_counters(struct kv *kv)
{
    return &kv->remote_reads;
}

bool kv_has_distant_nodes(const struct kv *kv)
{
    return rpc_farthest_us(kv->options.rpc) > 0;
}

void kv_forget_place(struct kv *kv, slice key)
{
    VIA_STORE_THREAD(route_forget)(kv, key);
}

hlc_ts kv_observed_at(const struct kv_txn *t, uint64_t node)
{
    const struct kv_participant *c;

    if (on_worker())
        return dispatch_observed_at(t, node);
    c = participant_get(t, node);
    return c != NULL && c->snapshot == t->snapshot ? c->observed : 0;
}

void kv_note_observed(struct kv *kv, struct kv_txn *t, uint64_t node, slice key, hlc_ts observed)
{
    struct kv_participant *c;

    if (on_worker()) {
        dispatch_note_observed(kv, t, node, key, observed);
        return;
    }
    if (kv_observed_at(t, node) != 0)
        return;
    c = participant_add(kv, t, node, key);
    c->observed = observed;
    c->snapshot = t->snapshot;
}

status kv_admit_read(struct kv *kv, struct kv_read *read)
{
    struct hlc *clock = kv->options.clock;

    if (read->ts == 0 || read->limit < read->ts)
        return status_new(ST_PROTOCOL_VIOLATION, "a read from another node has invalid timestamps");
    if (read->ts > hlc_last(clock))
        TRY_RETURN(hlc_update(clock, read->ts));
    if (read->observed == 0)
        read->observed = hlc_last(clock);
    return STATUS_OK;
}

status kv_scan_here(struct kv *kv, const struct kv_read *read, struct kv_scan *scan, bool *moved)
{
    if (!on_worker())
        return local_scan(kv->store, read, scan, moved);
    *moved = false;
    if (dispatch_scan_here(kv, read, scan))
        return STATUS_OK;

    UNUSED SCOPED(arena_attachment) struct arena_attachment child =
        arena_attach_child(&scan->arena);

    return kv_scan_here_on_store_thread(kv, read, scan, moved);
}

status kv_get_here(struct kv *kv, const struct kv_read *read, slice key, struct arena *a,
                   struct engine_value *out, bool *moved)
{
    ASSERT(!on_worker());
    return local_get(kv->store, read, key, key_hash(key), a, out, moved);
}
