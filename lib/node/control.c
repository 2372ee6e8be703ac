#include "node/control.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "cluster/settings.h"
#include "env/file.h"
#include "kv/keys.h"
#include "storage/engine.h"

static status info(void *ctx, struct arena *a, struct http_cluster_info *out)
{
    const struct control *c = ctx;
    const uint8_t        *id = cluster_id(c->cluster);
    char                 *text = arena_alloc(a, 33);

    for (int i = 0; i < 16; i++)
        snprintf(text + 2 * i, 3, "%02x", id[i]);
    *out = (struct http_cluster_info){.id = text,
                                      .node_id = cluster_self(c->cluster),
                                      .foreign_caller = rpc_foreign_caller(c->rpc),
                                      .replicas_wanted =
                                          cluster_setting_number(c->cluster, "range.replicas"),
                                      .max_clock_offset_us = hlc_max_offset_us(c->clock)};
    return STATUS_OK;
}

/* ---- nodes ---- */

static enum http_node_state http_state(enum node_state s)
{
    static const enum http_node_state states[] = {
        [NODE_ACTIVE] = HTTP_NODE_ACTIVE,
        [NODE_DRAINING] = HTTP_NODE_DRAINING,
        [NODE_DECOMMISSIONING] = HTTP_NODE_DECOMMISSIONING,
        [NODE_LOST] = HTTP_NODE_LOST,
        [NODE_DECOMMISSIONED] = HTTP_NODE_DECOMMISSIONED,
    };

    return states[s];
}

static const char *copy_text(struct arena *a, const char *s)
{
    return s != NULL && *s != '\0' ? arena_printf(a, "%s", s) : NULL;
}

/* A node has one store; of others it is known what they tell about it. */
static const struct http_store *describe_store(const struct control *c, struct arena *a,
                                               const struct cluster_node *n)
{
    static const enum http_store_state states[] = {
        [ENGINE_RUNNING] = HTTP_STORE_RUNNING,
        [ENGINE_READ_ONLY] = HTTP_STORE_READ_ONLY,
        [ENGINE_STOPPED] = HTTP_STORE_STOPPED,
    };
    struct http_store *s = ARENA_NEW(a, struct http_store);

    *s = (struct http_store){.id = n->id,
                             .used = n->load.used,
                             .available = n->load.available,
                             .cannot_flush = n->load.cannot_flush};
    if (s->used > 0 && s->available == 0)
        s->state = HTTP_STORE_READ_ONLY;
    if (n->id == cluster_self(c->cluster)) {
        s->path = copy_text(a, c->path);
        s->state =
            store_has_failed(c->store) ? HTTP_STORE_STOPPED : states[engine_state(c->engine)];
        st_clear(env_disk_free(c->env, c->path, &s->available));
    }
    return s;
}

static void describe_node(const struct control *c, struct arena *a, const struct cluster_node *n,
                          struct http_node *out)
{
    bool self = n->id == cluster_self(c->cluster);

    *out = (struct http_node){
        .id = n->id,
        .sql = copy_text(a, n->sql_address),
        .rpc = arena_printf(a, "%s:%u", n->host, n->port),
        .http = copy_text(a, n->http_address),
        .locality = copy_text(a, n->locality),
        .version = copy_text(a, n->version),
        .state = http_state(n->state),
        .live = n->live,
        .copy_was_accepted = cluster_has_accepted_copy(c->cluster, n->id),
        .ranges = self ? store_range_count(c->store) : n->load.ranges,
        .leases = self ? store_lease_count(c->store) : n->load.leases,
        .started_wall_us = n->started_us,
        .stores = describe_store(c, a, n),
        .store_count = 1,
    };
    if (!out->live)
        out->silence_us = n->silence_us;
    if (!self && !rpc_measured(c->rpc, n->id, &out->round_trip_us, &out->clock_offset_us)) {
        out->round_trip_us = HTTP_UNKNOWN;
        out->clock_offset_us = HTTP_UNKNOWN_INT;
    }
}

static status nodes(void *ctx, struct arena *a, struct http_node **out, size_t *count)
{
    const struct control *c = ctx;
    struct cluster_node   n;

    *out = ARENA_ARRAY(a, struct http_node, cluster_node_count(c->cluster) + 1);
    *count = 0;
    for (uint64_t id = 0; cluster_next_node(c->cluster, id, &n); id = n.id)
        describe_node(c, a, &n, &(*out)[(*count)++]);
    return STATUS_OK;
}

static enum http_presence look_for(void *ctx, uint64_t node_id)
{
    static const enum http_presence found[] = {
        [RPC_ABSENT] = HTTP_ABSENT, [RPC_PRESENT] = HTTP_PRESENT, [RPC_FOREIGN] = HTTP_FOREIGN};
    const struct control *c = ctx;

    return found[cluster_look_for(c->cluster, node_id)];
}

static bool has_live_majority(const struct control *c, const struct range_desc *d)
{
    size_t voters = 0, live = 0;

    for (size_t i = 0; i < d->replica_count; i++) {
        struct cluster_node n;

        if (d->replicas[i].type == REPLICA_LEARNER)
            continue;
        voters++;
        live += cluster_node(c->cluster, d->replicas[i].node_id, &n) && n.live;
    }
    return live > voters / 2;
}

/* The states of nodes are kept in the first range. Without its quorum the order would wait, and
 * take effect when the missing node is back and needed. */
static status check_quorum(const struct control *c, uint64_t node_id)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), NULL);
    struct range_state         *first;
    size_t                      count;

    TRY_RETURN(ranges_list(c->ranges, a, SLICE_EMPTY, SLICE_EMPTY, 1, &first, &count));
    if (count > 0 && first->desc.id == RANGE_FIRST && has_live_majority(c, &first->desc))
        return STATUS_OK;
    return status_hint(status_new(ST_WRONG_STATE,
                                  "the cluster has no quorum, and may need node %llu for one",
                                  (unsigned long long)node_id),
                       "Restore the quorum first; see linera-admin doctor.");
}

/* What follows from the state is done by the leaseholders' repair; it has begun when the state is
 * known. */
static status change_node(void *ctx, uint64_t node_id, enum http_node_action action,
                          bool underreplicated)
{
    static const enum node_state states[] = {
        [HTTP_NODE_DRAIN] = NODE_DRAINING,
        [HTTP_NODE_UNDRAIN] = NODE_ACTIVE,
        [HTTP_NODE_DECOMMISSION] = NODE_DECOMMISSIONING,
        [HTTP_NODE_RECOMMISSION] = NODE_ACTIVE,
    };
    const struct control *c = ctx;
    struct cluster_node   n;
    size_t                left = 0;

    if (action == HTTP_NODE_GIVE_UP)
        return cluster_give_up_node(c->cluster, node_id);
    for (uint64_t id = 0; cluster_next_node(c->cluster, id, &n); id = n.id)
        left += n.id != node_id && n.state == NODE_ACTIVE;
    if (action == HTTP_NODE_DECOMMISSION && !underreplicated &&
        left < cluster_setting_number(c->cluster, "range.replicas"))
        return status_hint(
            status_new(ST_WRONG_STATE,
                       "cannot decommission node %llu: only %zu other nodes would be left for %llu "
                       "replicas of each range",
                       (unsigned long long)node_id, left,
                       (unsigned long long)cluster_setting_number(c->cluster, "range.replicas")),
            "Add a node first, or allow ranges to be underreplicated.");
    if (action == HTTP_NODE_DECOMMISSION)
        TRY_RETURN(check_quorum(c, node_id));
    return cluster_change_node_state(c->cluster, c->txns, node_id, states[action]);
}

/* ---- ranges ---- */

static void describe_range(const struct control *c, const struct range_state *s,
                           struct http_range *out)
{
    *out = (struct http_range){.desc = s->desc,
                               .leaseholder = s->leaseholder,
                               .term = s->term,
                               .commit = s->commit,
                               .applied = s->applied,
                               .last = s->last,
                               .size = s->size,
                               .reads_per_s = s->reads_per_s,
                               .writes_per_s = s->writes_per_s};
    for (size_t i = 0; i < s->desc.replica_count; i++) {
        struct cluster_node n;

        out->replicas[i].match = s->match[i];
        out->replicas[i].live = cluster_node(c->cluster, s->desc.replicas[i].node_id, &n) &&
                                n.live && n.state < NODE_LOST;
    }
}

static status ranges(void *ctx, struct arena *a, slice start, slice end, size_t limit,
                     struct http_range **out, size_t *count)
{
    const struct control *c = ctx;
    struct range_state   *states;

    TRY_RETURN(ranges_list(c->ranges, a, start, end, limit, &states, count));
    *out = ARENA_ARRAY(a, struct http_range, *count + 1);
    for (size_t i = 0; i < *count; i++)
        describe_range(c, &states[i], &(*out)[i]);
    return STATUS_OK;
}

static status range(void *ctx, struct arena *a, uint64_t range_id, struct http_range *out)
{
    const struct control *c = ctx;
    struct range_state    state;

    TRY_RETURN(ranges_get(c->ranges, a, range_id, &state));
    describe_range(c, &state, out);
    return STATUS_OK;
}

static status copies(void *ctx, size_t node_count)
{
    const struct control *c = ctx;

    return ranges_check_copies(c->ranges, node_count);
}

static status compare(void *ctx, struct arena *a, slice start, slice end, struct comparison *out)
{
    const struct control *c = ctx;

    return ranges_compare(c->ranges, a, start, end, out);
}

/* Range 1 is there from the beginning; the counter under /system has how many came since. */
static status split(void *ctx, uint64_t range_id, slice key, uint64_t *new_id)
{
    const struct control  *c = ctx;
    SCOPED(buf) struct buf counter = {0};
    int64_t                count;

    buf_init(&counter, NULL);
    key_append_system(&counter);
    buf_append_cstr(&counter, "ranges");
    TRY_RETURN(txn_system_increment(c->txns, buf_slice(&counter), 1, &count));
    *new_id = (uint64_t)count + RANGE_FIRST;
    return ranges_split(c->ranges, range_id, key, *new_id);
}

static status move(void *ctx, uint64_t range_id, uint64_t from, uint64_t to)
{
    const struct control *c = ctx;

    return ranges_move(c->ranges, range_id, from, to);
}

static status transfer_lease(void *ctx, uint64_t range_id, uint64_t to)
{
    const struct control *c = ctx;

    return ranges_transfer_lease(c->ranges, range_id, to);
}

static status scatter(void *ctx, slice start, slice end, uint64_t *moves)
{
    const struct control *c = ctx;

    return ranges_scatter(c->ranges, start, end, moves);
}

/* ---- events and settings ---- */

static status events(void *ctx, struct arena *a, uint64_t after, size_t limit,
                     struct http_event **out, size_t *count)
{
    const struct control *c = ctx;
    const struct events  *all = cluster_events(c->cluster);
    struct event          e;

    *out = ARENA_ARRAY(a, struct http_event, limit + 1);
    for (*count = 0; *count < limit && events_next(all, after, &e); after = e.id)
        (*out)[(*count)++] = (struct http_event){.id = e.id,
                                                 .wall_us = e.wall_us,
                                                 .node_id = e.node_id,
                                                 .range_id = e.range_id,
                                                 .type = event_kind_name(e.kind),
                                                 .text = arena_printf(a, "%s", e.text)};
    return STATUS_OK;
}

static status settings(void *ctx, struct arena *a, struct http_setting **out, size_t *count)
{
    const struct control *c = ctx;
    size_t                n = 0;

    while (cluster_settings[n].name != NULL)
        n++;
    *out = ARENA_ARRAY(a, struct http_setting, n + 1);
    *count = n;
    for (size_t i = 0; i < n; i++) {
        const struct setting_info *s = &cluster_settings[i];
        uint64_t                   version;
        const char                *value = cluster_setting(c->cluster, s->name, &version);

        (*out)[i] = (struct http_setting){.name = s->name,
                                          .value = value != NULL ? arena_printf(a, "%s", value)
                                                                 : s->default_value,
                                          .default_value = s->default_value,
                                          .text = s->text};
    }
    return STATUS_OK;
}

static status set_setting(void *ctx, const char *name, const char *value)
{
    const struct control *c = ctx;

    return cluster_change_setting(c->cluster, c->txns, name, value);
}

static status found(void *ctx)
{
    (void)ctx;
    return status_new(ST_WRONG_STATE, "the cluster is founded already");
}

struct http_cluster control_table(struct control *c)
{
    return (struct http_cluster){
        .ctx = c,
        .info = info,
        .nodes = nodes,
        .look_for = look_for,
        .ranges = ranges,
        .range = range,
        .copies = copies,
        .compare = compare,
        .events = events,
        .settings = settings,
        .found = found,
        .set_setting = set_setting,
        .change_node = change_node,
        .split = split,
        .move = move,
        .transfer_lease = transfer_lease,
        .scatter = scatter,
    };
}
