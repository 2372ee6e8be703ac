/* Finalizing takes four steps. Every member makes a step durable before any member starts the next.
 *
 *     ASK    changes nothing, so a downgrade is still possible after a refused attempt
 *     PIN    older programs refuse the store, so the node cannot be downgraded
 *     FENCE  the node refuses older programs as peers, including one that has just joined
 *     OPEN   the node opens its version gates
 *
 * So one open gate proves that no older program takes part, and a node that learns of one opens its
 * own automatically. The coordinating node keeps no state.
 *
 * A program runs at its own version and at the one before. A node with an older store waits until
 * every member has this program, and then takes the same steps to that previous version. */
#include "cluster/upgrade.h"

#include <stdlib.h>

#include "cluster/cluster_internal.h"
#include "cluster/version.h"
#include "rpc/version.h"
#include "storage/history.h"
#include "storage/block_slice.h"
#include "storage/store_format.h"

#define STEP(name) CLUSTER__UPGRADE_REQUEST__STEP__##name
typedef Cluster__UpgradeRequest__Step upgrade_step;

enum {
    STEP_US = 10 * 1000 * 1000,
    GONE_US = 2 * 1000 * 1000,
    RETRY_US = 200 * 1000,
    FIRST_VERSION = 1
};

#define X(name, version, what) version,
static const uint32_t gate_versions[] = {CLUSTER_GATES(X)};
#undef X

/* Release 0.1.0 has no field for a version. */
static uint32_t version_of(uint32_t field)
{
    return MAX(field, (uint32_t)FIRST_VERSION);
}

/* CLUSTER_VERSION_OLDEST, unless a test emulates an older program. */
static uint32_t oldest_version(const struct cluster *c)
{
    return version_of(c->options.program_version - 1);
}

/* ---- the steps at one node ---- */

void upgrade_apply(struct cluster *c)
{
    rpc_set_versions(c->options.rpc,
                     (struct rpc_versions){.oldest = MAX(c->upgrade.fence, oldest_version(c)),
                                           .newest = c->options.program_version,
                                           .active = version_of(c->upgrade.active)});
    engine_allow_field_zero(c->options.engine, c->upgrade.active >= gate_versions[GATE_WRITER_IDS]);
    if (c->upgrade.active >= gate_versions[GATE_ROW_GROUPS])
        engine_allow_row_groups(c->options.engine);
    if (c->upgrade.active >= CLUSTER_VERSION_OLDEST) { /* or else an older release may return */
        engine_separate_history(c->options.engine);
        engine_allow_columns(c->options.engine);
    }
}

static status save_step(struct cluster *c, upgrade_step step, uint32_t version)
{
    TRY_RETURN(engine_pin_format(c->options.engine, version));
    if (step == STEP(PIN))
        return STATUS_OK;
    c->upgrade.fence = MAX(c->upgrade.fence, version);
    if (step == STEP(OPEN))
        c->upgrade.active = MAX(c->upgrade.active, version);
    TRY_RETURN(identity_save(c));
    upgrade_apply(c);
    return STATUS_OK;
}

/* A step towards `version` includes those before it. */
static status take_step(struct cluster *c, upgrade_step step, uint32_t version)
{
    status st;

    ASSERT(version <= c->options.program_version);
    if (step == STEP(ASK) || rpc_active_version(c->options.rpc) >= version)
        return STATUS_OK;
    TRY_RETURN(env_mutex_lock(c->env, &c->upgrade.lock, 0));
    st = save_step(c, step, version);
    env_mutex_unlock(c->env, &c->upgrade.lock);
    if (c->is_node)
        gossip_put_self(c);
    return st;
}

status upgrade_serve(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *message,
                     struct arena *arena, ProtobufCMessage **answer)
{
    struct cluster                *c = ctx;
    const Cluster__UpgradeRequest *request = (const Cluster__UpgradeRequest *)message;

    (void)from;
    if (request->version != c->options.program_version)
        return status_new(ST_FEATURE_NOT_SUPPORTED, "the program has version %u, not %u",
                          c->options.program_version, request->version);
    if ((unsigned)request->step > STEP(OPEN))
        return status_new(ST_PROTOCOL_VIOLATION, "step %u of an upgrade is not known",
                          (unsigned)request->step);
    TRY_RETURN(
        take_step(c, request->step, request->is_to_oldest ? oldest_version(c) : request->version));
    *answer = &gossip_copy(c, arena)->base;
    return STATUS_OK;
}

status upgrade_follow(struct cluster *c)
{
    bool is_founder =
        c->node_id == 1 && c->incarnations == 0; /* it has just bootstrapped the cluster */
    uint32_t version = is_founder ? c->options.program_version : FIRST_VERSION;

    /* The cluster's version may be below this program's, and a downgrade to it must stay
     * possible. */
    for (size_t i = 0; i < c->member_count; i++)
        if (c->members[i]->record->active_version <= c->options.program_version)
            version = MAX(version, c->members[i]->record->active_version);
    return take_step(c, STEP(OPEN), version);
}

/* ---- what nodes announce ---- */

void upgrade_announce(const struct cluster *c, Cluster__Node *self)
{
    self->program_version = c->options.program_version;
    self->store_version = engine_pinned_version(c->options.engine);
    self->active_version = rpc_active_version(c->options.rpc);
}

struct node_versions cluster_node_versions(const struct cluster *c, uint64_t id)
{
    const struct member *m = member_get(c, id);

    ASSERT(m != NULL);
    return (struct node_versions){.program = version_of(m->record->program_version),
                                  .store = version_of(m->record->store_version),
                                  .active = version_of(m->record->active_version)};
}

/* ---- coordinating the steps ---- */

static status explain(status cause, uint64_t id, const Cluster__UpgradeRequest *q)
{
    bool        is_older = status_code(cause) == ST_FEATURE_NOT_SUPPORTED;
    const char *what = q->is_to_oldest        ? "this store is too old for a rolling upgrade"
                       : q->step == STEP(ASK) ? "cannot finalize the upgrade"
                                              : "could not finish finalizing the upgrade";
    status      st = status_new(ST_WRONG_STATE, "%s: node %llu %s%s", what, (unsigned long long)id,
                           is_older ? "runs another release" : "has not confirmed: ",
                           is_older ? "" : status_message(cause));

    st_clear(cause);
    if (q->is_to_oldest && is_older)
        return status_hint(
            st, "Start every node with this release, or go back to 1.0-rc and finalize first.");
    if (q->is_to_oldest)
        return status_hint(st,
                           "Start every node with this release. If node %llu is gone for good, add "
                           "--without-nodes %llu.",
                           (unsigned long long)id, (unsigned long long)id);
    return status_hint(st, is_older ? "Restart it with this release, and finalize again."
                                    : "Bring it back or decommission it, and finalize again.");
}

static bool is_listed(const char *ids, uint64_t id)
{
    for (char *end; ids != NULL; ids = *end == ',' ? end + 1 : NULL)
        if (strtoull(ids, &end, 10) == id)
            return true;
    return false;
}

/* A node that is said to be gone is only asked, in case it still runs another release. */
static status step_at(struct cluster *c, uint64_t id, const Cluster__UpgradeRequest *q)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), NULL);
    bool is_gone = q->is_to_oldest && id != c->node_id && is_listed(c->options.without_nodes, id);
    ProtobufCMessage *known;

    if (is_gone && q->step != STEP(ASK))
        return STATUS_OK;
    status st = rpc_call(c->options.rpc, id, RPC_UPGRADE, &q->base,
                         env_deadline(c->env, is_gone ? GONE_US : STEP_US), a,
                         &cluster__gossip__descriptor, &known);

    if (st_ok(st))
        gossip_merge(c, (const Cluster__Gossip *)known);
    else if (!is_gone || status_code(st) == ST_FEATURE_NOT_SUPPORTED)
        return explain(st, id, q);
    st_clear(st);
    return STATUS_OK;
}

/* A response may name a member that this node did not know, with an id that the loop has already
 * passed. */
static status step_everywhere(struct cluster *c, const Cluster__UpgradeRequest *q)
{
    struct cluster_node n;
    size_t              known;

    do {
        known = c->member_count;
        for (uint64_t id = 0; cluster_next_node(c, id, &n); id = n.id) {
            if (n.id == c->node_id || n.state < NODE_LOST)
                TRY_RETURN(step_at(c, n.id, q));
        }
    } while (c->member_count != known);
    return STATUS_OK;
}

static status take_all_steps(struct cluster *c, bool is_to_oldest)
{
    Cluster__UpgradeRequest q = CLUSTER__UPGRADE_REQUEST__INIT;

    q.version = c->options.program_version;
    q.is_to_oldest = is_to_oldest;
    for (q.step = STEP(ASK); q.step <= STEP(OPEN); q.step++)
        TRY_RETURN(step_everywhere(c, &q));
    log_info(env_log(c->env), "the upgrade is finalized",
             kv_u64("version", rpc_active_version(c->options.rpc)));
    return STATUS_OK;
}

status cluster_finalize(struct cluster *c)
{
    return take_all_steps(c, false);
}

status upgrade_old_store(struct cluster *c)
{
    while (rpc_active_version(c->options.rpc) < oldest_version(c)) {
        status st = take_all_steps(c, true);

        if (st_ok(st))
            continue;
        log_warn_limited(env_log(c->env), &c->waiting_limit, "waiting for the other nodes",
                         kv_status(st), kv_str("hint", status_fields(st)->hint));
        st_clear(st);
        TRY_RETURN(env_sleep_us(c->env, RETRY_US));
    }
    return STATUS_OK;
}
