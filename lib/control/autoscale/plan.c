#include "control/autoscale/plan.h"

#include <inttypes.h>

#include "cluster/node_state.h"
#include "cluster/settings.h"
#include "cluster/upgrade.h"
#include "control/state.h"
#include "control/timeout.h"
#include "range/keys.h"
#include "rpc/distance.h"
#include "rpc/message.h"

enum {
    PERIOD_MAX_US = 10 * 1000 * 1000,
    GROW_PERIODS = 4,
    LEASE_PERIODS = 3,
    LEASE_MIN_US = 4 * 1000 * 1000
};

/* ---- the cluster ---- */

bool scaling_is_on(const struct cluster *c)
{
    return !cluster_setting_is_default(c, AUTOSCALE_NODES);
}

uint64_t scaling_period_us(const struct cluster *c)
{
    return MIN(cluster_setting_number(c, AUTOSCALE_GROW) * 1000 / GROW_PERIODS,
               (uint64_t)PERIOD_MAX_US);
}

uint64_t scaling_lease_us(const struct cluster *c)
{
    return MAX(LEASE_PERIODS * scaling_period_us(c), (uint64_t)LEASE_MIN_US);
}

uint32_t scaling_size(const struct scaling *s, const char *region)
{
    uint32_t size = 0;

    for (size_t i = 0; i < s->cluster.node_count; i++)
        size += removal_is_member(&s->cluster.nodes[i], region);
    return size;
}

struct size_bounds scaling_bounds(const struct scaling *s, const char *region)
{
    struct size_bounds b = {0};

    st_clear(
        size_bounds_parse(cluster_setting_text(s->plane->cluster, AUTOSCALE_NODES), region, &b));
    return b;
}

uint32_t scaling_floor(const struct scaling *s, const char *region)
{
    struct removal_input    in = s->cluster;
    size_t                  count;
    const struct zone_span *spans =
        placement_spans(s->plane->placement, SLICE_EMPTY, SLICE_EMPTY, &count);
    const char **texts = ARENA_ARRAY(s->arena, const char *, count);

    in.replicas = (unsigned)cluster_setting_number(s->plane->cluster, "range.replicas");
    in.rules = ARENA_ARRAY(s->arena, const struct zone_rule *, count);
    for (size_t i = 0; i < count; i++) {
        bool is_new = spans[i].rule != NULL;

        for (size_t k = 0; is_new && k < in.rule_count; k++)
            is_new = strcmp(texts[k], spans[i].text) != 0;
        if (is_new) {
            texts[in.rule_count] = spans[i].text;
            in.rules[in.rule_count++] = spans[i].rule;
        }
    }
    return removal_floor(&in, s->arena, region);
}

/* Adds the region if it is missing; the array must have space. */
static Autoscale__Region *region_of(struct scaling *s, const struct cluster_node *n)
{
    slice              name = locality_region(n->locality);
    Autoscale__Region *r;

    for (size_t i = 0; i < s->plan->n_regions; i++)
        if (slice_eq_cstr(name, s->plan->regions[i]->name))
            return s->plan->regions[i];
    r = s->plan->regions[s->plan->n_regions++] = ARENA_NEW(s->arena, Autoscale__Region);
    autoscale__region__init(r);
    r->name = arena_cstr(s->arena, name);
    return r;
}

/* How the node prevents scaling; NULL: it does not. */
static const char *find_obstacle(const struct scaling *s, const struct cluster_node *n,
                                 const Autoscale__Step *step)
{
    struct node_versions v = cluster_node_versions(s->plane->cluster, n->id);

    if (!n->live)
        return "not responding";
    if (n->state != NODE_ACTIVE && (step == NULL || step->node_id != n->id))
        return node_state_name(n->state);
    if (v.active < v.program || strcmp(n->version, s->cluster.nodes[0].version) != 0)
        return "in an unfinished upgrade";
    return NULL;
}

/* Match the plan's regions to the current nodes, and look for a reason to hold. */
static void read_nodes(struct scaling *s)
{
    size_t               count, stored_count = s->plan->n_regions;
    struct cluster_node *nodes = state_list_nodes(s->plane, s->arena, &count);
    Autoscale__Region  **stored = s->plan->regions;

    s->cluster = (struct removal_input){.nodes = nodes};
    for (size_t i = 0; i < count; i++)
        if (nodes[i].state != NODE_DECOMMISSIONED)
            nodes[s->cluster.node_count++] = nodes[i];
    s->plan->regions = ARENA_ARRAY(s->arena, Autoscale__Region *, stored_count + count);
    s->plan->n_regions = 0;
    for (size_t i = 0; i < stored_count; i++)
        if (stored[i]->step != NULL || scaling_size(s, stored[i]->name) > 0)
            s->plan->regions[s->plan->n_regions++] = stored[i];
    s->hold = s->plane->store == NULL ? "a node in memory cannot be scaled" : NULL;
    for (size_t i = 0; i < s->cluster.node_count; i++) {
        const char *obstacle = find_obstacle(s, &nodes[i], region_of(s, &nodes[i])->step);

        if (obstacle != NULL && s->hold == NULL)
            s->hold =
                arena_printf(s->arena, "on hold: node %" PRIu64 " is %s", nodes[i].id, obstacle);
    }
}

static void reconcile(struct scaling *s)
{
    read_nodes(s);
    s->now_us = env_wall_us(s->plane->env);
    for (size_t i = 0; i < s->plan->n_regions; i++) {
        Autoscale__Region *r = s->plan->regions[i];
        const char        *reason = s->hold;

        if (scaling_bounds(s, r->name).max == 0)
            reason = "off: " AUTOSCALE_NODES " has no bounds for this region";
        if (r->nodes == 0 ||
            s->now_us > s->plan->evaluated_us + scaling_lease_us(s->plane->cluster)) {
            r->cpu = r->disk = r->queue = r->hot = 0;
            reason = reason != NULL ? reason : "on hold: no recent measurements";
        }
        if (reason != NULL)
            size_policy_hold(s->arena, r, scaling_size(s, r->name), reason);
    }
}

/* ---- the row ---- */

/* It is next to the states of the nodes, so one range commits both. */
static slice plan_key(struct arena *a)
{
    SCOPED(buf) struct buf key = {.heap = arena_heap(a)};

    key_append_system(&key);
    buf_append_cstr(&key, "setting/autoscale.plan");
    return arena_copy(a, buf_slice(&key));
}

static status unpack(struct scaling *s, slice value)
{
    ProtobufCMessage *m;

    TRY_RETURN(message_from_row(&autoscale__plan__descriptor, value, "the autoscaling plan",
                                s->arena, &m));
    s->plan = (Autoscale__Plan *)m;
    return STATUS_OK;
}

static status read_row(void *scaling)
{
    struct scaling *s = scaling;
    struct txn     *t = NULL;
    slice           value = SLICE_EMPTY;
    status          st;

    TRY_RETURN(txn_begin(s->plane->txns, NULL, &t));
    st = txn_get(t, plan_key(s->arena), s->arena, &value, &(bool){false});
    txn_rollback(t);
    txn_free(t);
    return st_ok(st) ? unpack(s, value) : st;
}

void scaling_read(struct scaling *s)
{
    if (!timeout_run(s->plane->env, read_row, s)) {
        s->plan = ARENA_NEW(s->arena, Autoscale__Plan);
        autoscale__plan__init(s->plan);
    }
    reconcile(s);
}

static status change_row(struct scaling *s, scaling_fn *fn, void *arg)
{
    slice          key = plan_key(s->arena), value;
    struct txn_row row;

    TRY_RETURN(txn_get_for(s->txn, key, LOCK_UPDATE, LOCK_WAIT, s->arena, &row));
    TRY_RETURN(unpack(s, row.found ? row.value : SLICE_EMPTY));
    for (size_t i = 0; i < s->plan->n_regions; i++) {
        const Autoscale__Step *step = s->plan->regions[i]->step;

        if (step != NULL && step->node_id != 0)
            TRY_RETURN(node_state_lock(s->plane->cluster, s->txn, step->node_id));
    }
    reconcile(s);
    TRY_RETURN(fn(s, arg));
    value = message_pack(&s->plan->base, s->arena);
    return row.found && slice_eq(value, row.value) ? STATUS_OK : txn_put(s->txn, key, value);
}

status scaling_update(struct scaling *s, bool is_dry, scaling_fn *fn, void *arg)
{
    status st;

    do {
        TRY_RETURN(txn_begin(s->plane->txns, NULL, &s->txn));
        st = change_row(s, fn, arg);
        if (st_ok(st) && !is_dry)
            st = txn_commit(s->txn);
        else
            txn_rollback(s->txn);
        txn_free(s->txn);
        s->txn = NULL;
    } while (status_code(st) == ST_SERIALIZATION && (st_clear(st), true));
    return st;
}
