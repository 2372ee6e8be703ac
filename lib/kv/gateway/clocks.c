#include "kv/clocks.h"

#include "base/search.h"
#include "env/store_thread.h"
#include "kv/call_all.h"
#include "kv/catalog_lease.h"
#include "kv/clocks.pb-c.h"
#include "kv/gateway/gateway.h"
#include "kv/kv_locks.h"
#include "rpc/reachability.h"
#include "env/spans.h"

enum {
    MS = 1000,
    POLLED_MAX = 32,        /* nodes; in a larger cluster the messages cost more than they save */
    BACKOFF_US = 2000 * MS, /* after a node has not responded */
    /* Plus twice the clock offset. By then a silent node cannot confirm its locks. */
    SILENCE_US = KEEP_US + 500 * MS,
    /* By then, polls succeed without a node that has failed: it counts as silent, and the last poll
     * that included it has backed off. The margin covers the clock offsets and that poll. */
    WAITING_US = SILENCE_US + BACKOFF_US + 1500 * MS,
};

static bool is_listed(const Linera__Clocks__Poll *m, uint64_t node)
{
    return u64s_contain(m->nodes, m->n_nodes, node);
}

static bool is_silent(const struct kv *kv, uint64_t node)
{
    struct hlc *clock = kv->options.clock;
    uint64_t    us = SILENCE_US + 2 * hlc_max_offset_us(clock);

    return env_mono_us(kv->env) - kv->opened_us > us &&
           hlc_wall_us(rpc_clock_seen(kv_rpc(kv), node)) + us < hlc_wall_us(hlc_last(clock));
}

/* The sender's node list may be incomplete. A node that it lacks got its replicas from a node that
 * knows it, and that node refuses the poll. One node may be missing if it is silent here too: two
 * could form a quorum. */
status clocks_serve(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *request,
                    struct arena *a, ProtobufCMessage **answer)
{
    uint64_t known[POLLED_MAX + 1];
    size_t   count = kv_nodes(ctx, known, ARRAY_LEN(known)), missing = 0;

    (void)from, (void)a;
    for (size_t i = 0; i < count; i++)
        if (!is_listed((const Linera__Clocks__Poll *)request, known[i]) &&
            (++missing > 1 || !is_silent(ctx, known[i])))
            return status_new(ST_WRONG_STATE, "the cluster has a node that was not asked");
    *answer = NULL;
    return STATUS_OK;
}

/* Remove the first silent node from the list, and return it. 0: there is none. */
static uint64_t take_silent(const struct kv *kv, uint64_t *nodes, size_t *count)
{
    for (size_t i = 0; i < *count; i++) {
        uint64_t node = nodes[i];

        if (is_silent(kv, node)) {
            nodes[i] = nodes[--*count];
            return node;
        }
    }
    return 0;
}

/* A silent node could still commit alone, if it had the only replica of the catalog's range. */
static bool has_catalog_without(struct kv *kv, uint64_t silent)
{
    static const char first[] = {KEY_SPACE_SYSTEM, LEASED_DESCRIPTORS, 0};
    struct kv_span point = {slice_make(first, sizeof first - 1), slice_make(first, sizeof first)};
    hlc_ts         now = hlc_last(kv->options.clock);
    bool           changed;
    status         st = kv_refresh(kv, 0, &point, 1, now, now, &changed);
    bool           is_served = st_ok(st);

    st_clear(st);
    return is_served && is_silent(kv, silent);
}

static bool has_suspect(const struct kv *kv, const uint64_t *nodes, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (rpc_is_suspected(kv_rpc(kv), nodes[i]))
            return true;
    }
    return false;
}

static bool poll_all(struct kv *kv, uint64_t timeout_us)
{
    uint64_t             nodes[POLLED_MAX + 1], answering[POLLED_MAX], silent = 0;
    Linera__Clocks__Poll m = LINERA__CLOCKS__POLL__INIT;
    size_t               count = kv_nodes(kv, nodes, POLLED_MAX), answered;

    if (count == POLLED_MAX)
        return false;
    if (count > 1)
        silent = take_silent(kv, nodes, &count);
    /* The node that caused the backoff can be left out now, and the caller would wait anyway. */
    if (env_mono_us(kv->env) < kv->next_poll_us &&
        (silent == 0 || env_mono_us(kv->env) >= kv->poll_wait_until_us))
        return false;
    memcpy(answering, nodes, count * sizeof *nodes);
    nodes[count] = kv_node_id(kv);
    m.nodes = nodes;
    m.n_nodes = count + 1;
    answered = has_suspect(kv, nodes, count) ? 0
                                             : kv_call_all(kv, answering, count, RPC_CLOCK, &m.base,
                                                           env_deadline(kv->env, timeout_us));
    if (answered == count && (silent == 0 || has_catalog_without(kv, silent))) {
        kv->poll_wait_until_us = 0;
        return true;
    }
    kv->next_poll_us = env_deadline(kv->env, BACKOFF_US);
    if (kv->poll_wait_until_us == 0)
        kv->poll_wait_until_us = env_deadline(kv->env, WAITING_US);
    return false;
}

STORE_THREAD_CALL(status, kv_overtake_clocks, (struct kv *, kv), (bool, may_wait));

status kv_overtake_clocks(struct kv *kv, bool may_wait)
{
    struct hlc *clock = kv->options.clock;
    hlc_ts      now, limit;

    if (on_worker())
        return kv_overtake_clocks_on_store_thread(kv, may_wait);
    TRY_RETURN(hlc_now(clock, &now));
    limit = hlc_uncertainty_limit(clock, now);
    if (poll_all(kv, hlc_max_offset_us(clock) + 1))
        return STATUS_OK;
    may_wait |= env_mono_us(kv->env) < kv->poll_wait_until_us;
    while (may_wait) {
        TRY_RETURN(hlc_now(clock, &now));
        if (now >= limit)
            return STATUS_OK;
        TRY_RETURN(env_pause_us(kv->env, SPAN_EXPIRY, hlc_wall_us(limit) - hlc_wall_us(now) + 1));
    }
    return STATUS_NO_DATA;
}
