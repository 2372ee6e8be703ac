/* Enforces that no replica is placed on a forbidden node once a statement has waited for its rule.
 * The two halves are placement_change_replicas() and serve_question(). docs/design/08-cluster.md
 * has the correctness argument. */
#include "cluster/placement/placement_internal.h"
#include "cluster/zones/zone_fit.h"
#include "cluster/zones/zones.pb-c.h"
#include "cluster/zones/zones_internal.h"
#include "env/store_thread.h"
#include "kv/leaseholder.h"
#include "range/pb.h"

enum { PAUSE_US = 10 * 1000, PAUSE_MAX_US = 200 * 1000 };

/* ---- changes of replicas ---- */

const struct zone_span *placement_spans(const struct placement *p, slice start, slice end,
                                        size_t *count)
{
    static const struct zone_span none = {.text = ""};

    *count = 1;
    return p->o.zones != NULL ? zone_map_spans(p->o.zones->map, start, end, count) : &none;
}

bool placement_is_same_rule(const struct placement *p, slice key, slice other)
{
    return p->o.zones == NULL || strcmp(zone_map_find(p->o.zones->map, key)->text,
                                        zone_map_find(p->o.zones->map, other)->text) == 0;
}

slice placement_find_border(const struct placement *p, const struct range_desc *d)
{
    RANGE_FOR_EACH_SPAN (span, d) {
        size_t                  count;
        const struct zone_span *zones = placement_spans(p, span.start, span.end, &count);

        if (slice_cmp(span.start, d->start) > 0 && !placement_is_same_rule(p, span.start, d->start))
            return span.start;
        if (count > 1)
            return zones[count / 2].start;
    }
    return SLICE_EMPTY;
}

/* A span of [start, end) that forbids the node, or NULL. An unknown node has no locality that could
 * be trusted. */
static const struct zone_span *find_ban(const struct placement *p, slice start, slice end,
                                        uint64_t node_id)
{
    size_t                  count;
    const struct zone_span *spans = placement_spans(p, start, end, &count);
    struct cluster_node     n;
    bool                    is_known = cluster_node(p->o.cluster, node_id, &n);

    for (const struct zone_span *s = spans; s < spans + count; s++)
        if (s->rule != NULL && zone_rule_has_constraints(s->rule) &&
            !(is_known && locality_is_allowed(n.locality, s->rule)))
            return s;
    return NULL;
}

static const struct zone_span *find_ban_in(const struct placement *p, const struct range_desc *d,
                                           uint64_t node_id)
{
    RANGE_FOR_EACH_SPAN (span, d) {
        const struct zone_span *ban = find_ban(p, span.start, span.end, node_id);

        if (ban != NULL)
            return ban;
    }
    return NULL;
}

status placement_change_replicas(struct placement *p, uint64_t range_id,
                                 const struct replica_change *change, const char *rule)
{
    struct range_info info;
    uint64_t          term;

    if (p->o.zones == NULL || !store_range(p->o.store, range_id, &info) || !info.leaseholder)
        return store_change_replicas(p->o.store, range_id, change);
    term = info.raft.term;
    TRY_RETURN(zones_refresh(p->o.zones));
    if (!store_range(p->o.store, range_id, &info) || info.raft.term != term)
        return status_new(ST_OBJECT_IN_USE, "the lease of range %llu has moved",
                          (unsigned long long)range_id);
    if (rule != NULL && strcmp(rule, zone_map_find(p->o.zones->map, info.desc->start)->text) != 0)
        return status_new(ST_OBJECT_IN_USE, "the zone rule of range %llu has changed",
                          (unsigned long long)range_id);
    for (size_t i = 0; i < change->add_count; i++) {
        const struct zone_span *ban = find_ban_in(p, info.desc, change->add[i]);

        if (ban != NULL)
            return status_detail(status_new(ST_INVALID_PARAMETER_VALUE,
                                            "a zone rule forbids node %llu for range %llu",
                                            (unsigned long long)change->add[i],
                                            (unsigned long long)range_id),
                                 "The rule is: %s.", ban->text);
    }
    return store_change_replicas(p->o.store, range_id, change);
}

status placement_check_merge(const struct placement *p, const struct range_desc *left,
                             const struct range_desc *right)
{
    if (placement_is_same_rule(p, left->start, right->start) &&
        placement_find_border(p, left).size == 0 && placement_find_border(p, right).size == 0)
        return STATUS_OK;
    return status_hint(
        status_new(ST_INVALID_PARAMETER_VALUE, "cannot merge ranges with different zone rules"),
        "See \"linera-admin zone list\".");
}

/* ---- on the leaseholder ---- */

static bool allows_any_node(const struct placement *p, slice start, slice end)
{
    size_t                  count;
    const struct zone_span *spans = placement_spans(p, start, end, &count);

    for (const struct zone_span *s = spans; s < spans + count; s++)
        if (s->rule != NULL && !zones_have_node_for(p->o.zones, s->rule))
            return false;
    return true;
}

static bool has_constraints(const struct zone_span *spans, size_t count)
{
    for (const struct zone_span *s = spans; s < spans + count; s++)
        if (s->rule != NULL && zone_rule_has_constraints(s->rule))
            return true;
    return false;
}

static char *name_breach(const struct placement *p, struct arena *a, const struct range_info *info,
                         slice start, slice end)
{
    const struct range_desc *d = info->desc;
    size_t                   count;
    const struct zone_span  *spans = placement_spans(p, start, end, &count);
    bool                     has_learner = false;

    for (size_t i = 0; i < d->replica_count; i++) {
        has_learner |= d->replicas[i].type == REPLICA_LEARNER;
        if (find_ban(p, start, end, d->replicas[i].node_id) != NULL)
            return arena_printf(a, "range %llu still has a replica on node %llu",
                                (unsigned long long)d->id,
                                (unsigned long long)d->replicas[i].node_id);
    }
    /* A change is not visible in the descriptor until its learner is applied. */
    if (has_constraints(spans, count) &&
        (info->raft.conf_pending || (info->is_changing && !has_learner)))
        return arena_printf(a, "range %llu is changing its replicas", (unsigned long long)d->id);
    return arena_strdup(a, "");
}

static bool is_moving(struct placement *p, const struct range_info *info)
{
    struct allocator_input in = placement_input(p, placement_track(p, info->desc->id), info);

    return p->is_active && (in.has_border || info->is_changing || range_desc_is_joint(info->desc) ||
                            (in.rule != NULL && zone_decide(&in, &(struct allocator_decision){0})));
}

static status serve_question(void *ctx, UNUSED const struct rpc_peer *from,
                             const ProtobufCMessage *request, struct arena *a,
                             ProtobufCMessage **answer)
{
    struct zones                *z = ctx;
    const Cluster__ZoneQuestion *q = (const Cluster__ZoneQuestion *)request;
    Cluster__ZoneAnswer         *out = ARENA_NEW(a, Cluster__ZoneAnswer);
    slice                        key = pb_slice(q->key), end = pb_slice(q->end);
    struct range_info            info;
    struct kv_span               span;

    if (z->version < q->version)
        TRY_RETURN(zones_refresh(z));
    if (z->placement == NULL || z->version < q->version ||
        !store_range_of(z->placement->o.store, key, &info) || !info.leaseholder ||
        !range_desc_span_at(info.desc, key, &span))
        return status_new(ST_SERIALIZATION, "the lease is not here");
    if (slice_cmp(end, key) <= 0 || !key_is_below(end, span.end))
        end = span.end;
    cluster__zone_answer__init(out);
    out->end = pb_bytes(arena_copy(a, span.end));
    out->breach = name_breach(z->placement, a, &info, key, end);
    out->is_hopeless = out->breach[0] != '\0' && !allows_any_node(z->placement, key, end);
    out->is_moving = is_moving(z->placement, &info);
    if (out->breach[0] != '\0' || out->is_moving)
        zones_tell(z);
    *answer = &out->base;
    return STATUS_OK;
}

void placement_serve_zones(struct placement *p, bool serves)
{
    if (p->o.zones == NULL)
        return;
    p->o.zones->placement = serves ? p : NULL;
    if (serves)
        rpc_on_call(p->o.rpc, RPC_ZONES, &cluster__zone_question__descriptor, serve_question,
                    p->o.zones);
    else
        rpc_off(p->o.rpc, RPC_ZONES);
}

/* ---- waiting ---- */

static status refuse(struct zones *z, slice key, const Cluster__ZoneAnswer *answer)
{
    status st =
        answer->is_hopeless
            ? status_new(ST_WRONG_STATE, "cannot place the table: its zone rule allows no node")
            : status_new(ST_TIMED_OUT, "could not place the table: %s",
                         answer->breach[0] != '\0' ? answer->breach
                                                   : "its ranges are still moving");

    return status_hint(status_detail(st, "The rule is: %s.", zone_map_find(z->map, key)->text),
                       "See \"linera-admin zone check\" and \"linera-admin node list\".");
}

/* Advance the key to the first one before `end` that has a constraint. Returns false if none
 * has. */
static bool skip_to_constraint(struct zones *z, struct buf *key, slice end)
{
    size_t                  count;
    const struct zone_span *spans = zone_map_spans(z->map, buf_slice(key), end, &count);

    for (size_t i = 0; i < count; i++) {
        if (!has_constraints(&spans[i], 1))
            continue;
        if (i > 0)
            buf_set(key, spans[i].start);
        return true;
    }
    return false;
}

/* Called for a worker whose copy has that version. */
static status await_version(struct zones *z, uint64_t version, slice start, slice end,
                            uint64_t until_us, uint64_t prefs_until_us)
{
    if (z->version < version)
        TRY_RETURN(zones_refresh(z));
    return zones_await(z, start, end, until_us, prefs_until_us);
}

STORE_THREAD_CALL(status, await_version, (struct zones *, z), (uint64_t, version), (slice, start),
                  (slice, end), (uint64_t, until_us), (uint64_t, prefs_until_us));

status zones_await(struct zones *z, slice start, slice end, uint64_t until_us,
                   uint64_t prefs_until_us)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(z->env), NULL);
    SCOPED(buf) struct buf      key = {.heap = env_heap(z->env)};
    Cluster__ZoneQuestion       q = CLUSTER__ZONE_QUESTION__INIT;
    struct leaseholder_call     call = {.method = RPC_ZONES,
                                        .request = &q.base,
                                        .answer = &cluster__zone_answer__descriptor,
                                        .serve = serve_question,
                                        .ctx = z};
    uint64_t                    pause_us = PAUSE_US;

    if (z->primary != NULL)
        return await_version_on_store_thread(z->primary, z->version, start, end, until_us,
                                             prefs_until_us);
    q.version = z->version;
    q.end = pb_bytes(end);
    for (buf_set(&key, start); z->placement != NULL; arena_reset(a)) {
        Cluster__ZoneAnswer *answer;

        if (env_mono_us(z->env) >= prefs_until_us && !skip_to_constraint(z, &key, end))
            break;
        call.key = buf_slice(&key);
        q.key = pb_bytes(call.key);
        TRY_RETURN(
            leaseholder_call(txn_system_kv(z->txns), &call, a, (ProtobufCMessage **)&answer));
        if (answer->is_hopeless || env_mono_us(z->env) >= until_us)
            return refuse(z, call.key, answer);
        if (answer->breach[0] != '\0' ||
            (answer->is_moving && env_mono_us(z->env) < prefs_until_us)) {
            TRY_RETURN(env_sleep_us(z->env, pause_us));
            pause_us = MIN(pause_us + pause_us / 4, (uint64_t)PAUSE_MAX_US);
        } else if (answer->end.len == 0 || slice_cmp(pb_slice(answer->end), end) >= 0) {
            break;
        } else {
            buf_set(&key, pb_slice(answer->end));
        }
    }
    return STATUS_OK;
}
