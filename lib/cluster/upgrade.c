/* Finalizing takes four steps. Every member makes a step durable before any member starts the next.
 *
 *     ASK    changes nothing, so a downgrade is still possible after a refused attempt
 *     PIN    older programs refuse the store, so the node cannot be downgraded
 *     FENCE  the node refuses older programs as peers, including one that has just joined
 *     OPEN   the node opens its version gates
 *
 * So one open gate proves that no older program takes part, and a node that learns of one opens its
 * own automatically. The coordinating node keeps no state. */
#include "cluster/upgrade.h"

#include "cluster/cluster_internal.h"
#include "cluster/version.h"
#include "rpc/version.h"
#include "storage/history.h"
#include "storage/block_slice.h"
#include "storage/store_format.h"

#define STEP(name) CLUSTER__UPGRADE_REQUEST__STEP__##name
typedef Cluster__UpgradeRequest__Step upgrade_step;

enum { STEP_US = 10 * 1000 * 1000 };

#define X(name, version, what) version,
static const uint32_t gate_versions[] = {CLUSTER_GATES(X)};
#undef X

/* Release 0.1.0 has no field for a version. */
static uint32_t version_of(uint32_t field)
{
    return MAX(field, (uint32_t)CLUSTER_VERSION_OLDEST);
}

/* ---- the steps at one node ---- */

void upgrade_apply(struct cluster *c)
{
    rpc_set_versions(c->options.rpc,
                     (struct rpc_versions){.oldest = version_of(c->upgrade.fence),
                                           .newest = c->options.program_version,
                                           .active = version_of(c->upgrade.active)});
    engine_allow_field_zero(c->options.engine, c->upgrade.active >= gate_versions[GATE_WRITER_IDS]);
    if (c->upgrade.active >= gate_versions[GATE_TABLE_FORMAT_3]) {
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
    TRY_RETURN(take_step(c, request->step, request->version));
    *answer = &gossip_copy(c, arena)->base;
    return STATUS_OK;
}

status upgrade_follow(struct cluster *c)
{
    bool is_founder =
        c->node_id == 1 && c->incarnations == 0; /* it has just bootstrapped the cluster */
    uint32_t version = is_founder ? c->options.program_version : CLUSTER_VERSION_OLDEST;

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

static status explain(status cause, uint64_t id, upgrade_step step)
{
    const char *what = step == STEP(ASK) ? "cannot finalize the upgrade"
                                         : "could not finish finalizing the upgrade";
    status      st;

    if (status_code(cause) == ST_FEATURE_NOT_SUPPORTED)
        st = status_hint(status_new(ST_WRONG_STATE, "%s: node %llu runs another release", what,
                                    (unsigned long long)id),
                         "Restart it with this release, and finalize again.");
    else
        st = status_hint(status_new(ST_WRONG_STATE, "%s: node %llu has not confirmed: %s", what,
                                    (unsigned long long)id, status_message(cause)),
                         "Bring it back or decommission it, and finalize again.");
    st_clear(cause);
    return st;
}

static status step_at(struct cluster *c, uint64_t id, upgrade_step step)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), NULL);
    Cluster__UpgradeRequest     request = CLUSTER__UPGRADE_REQUEST__INIT;
    ProtobufCMessage           *known;
    status                      st;

    request.step = step;
    request.version = c->options.program_version;
    st = rpc_call(c->options.rpc, id, RPC_UPGRADE, &request.base, env_deadline(c->env, STEP_US), a,
                  &cluster__gossip__descriptor, &known);
    if (!st_ok(st))
        return explain(st, id, step);
    gossip_merge(c, (const Cluster__Gossip *)known);
    return STATUS_OK;
}

/* A response may name a member that this node did not know, with an id that the loop has already
 * passed. */
static status step_everywhere(struct cluster *c, upgrade_step step)
{
    struct cluster_node n;
    size_t              known;

    do {
        known = c->member_count;
        for (uint64_t id = 0; cluster_next_node(c, id, &n); id = n.id) {
            if (n.state < NODE_LOST)
                TRY_RETURN(step_at(c, n.id, step));
        }
    } while (c->member_count != known);
    return STATUS_OK;
}

status cluster_finalize(struct cluster *c)
{
    TRY_RETURN(step_everywhere(c, STEP(ASK)));
    TRY_RETURN(step_everywhere(c, STEP(PIN)));
    TRY_RETURN(step_everywhere(c, STEP(FENCE)));
    TRY_RETURN(step_everywhere(c, STEP(OPEN)));
    log_info(env_log(c->env), "the upgrade is finalized",
             kv_u64("version", c->options.program_version));
    return STATUS_OK;
}
