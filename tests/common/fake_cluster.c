#include "tests/common/fake_cluster.h"

#include <stdio.h>
#include <string.h>

#include "base/version.h"
#include "env/env.h"
#include "kv/keys.h"

enum { NODES = 3, NODES_MAX = 4, RANGES_MAX = 3000, EVENTS_MAX = 64, GIB = 1 << 30 };

#define START_US UINT64_C(1767225600000000) /* 2026-01-01 */

struct fake {
    struct http_cluster table;
    struct env         *env;
    struct arena       *arena; /* of keys and texts */
    const char         *address, *scene, *ttl;
    struct http_node    nodes[NODES_MAX];
    struct http_store   stores[NODES_MAX];
    size_t              node_count;
    struct http_range   ranges[RANGES_MAX + 16]; /* in order of key */
    size_t              range_count;
    uint64_t            next_range;
    struct http_event   events[EVENTS_MAX];
    size_t              event_count;
    bool                waiting;
    size_t              unheard; /* how many times more node 3 is asked for before it is heard */
};

static struct http_node *find_node(struct fake *f, uint64_t id)
{
    return id >= 1 && id <= f->node_count ? &f->nodes[id - 1] : NULL;
}

static struct http_range *find_range(struct fake *f, uint64_t id)
{
    for (size_t i = 0; i < f->range_count; i++) {
        if (f->ranges[i].desc.id == id)
            return &f->ranges[i];
    }
    return NULL;
}

static status no_node(uint64_t id)
{
    return status_new(ST_UNDEFINED_OBJECT, "there is no node %llu", (unsigned long long)id);
}

static status no_range(uint64_t id)
{
    return status_new(ST_UNDEFINED_OBJECT, "there is no range %llu", (unsigned long long)id);
}

static void note(struct fake *f, uint64_t node, uint64_t range, const char *type, const char *text)
{
    if (f->event_count == EVENTS_MAX)
        return;
    f->events[f->event_count] = (struct http_event){.id = f->event_count + 1,
                                                    .wall_us = START_US + f->event_count * 1000000,
                                                    .node_id = node,
                                                    .range_id = range,
                                                    .type = type,
                                                    .text = text};
    f->event_count++;
}

/* ---- how it begins ---- */

static void add_node(struct fake *f)
{
    uint64_t id = ++f->node_count;

    f->stores[id - 1] =
        (struct http_store){.id = 1,
                            .path = arena_printf(f->arena, "/data/%llu", (unsigned long long)id),
                            .used = 20 * (uint64_t)GIB,
                            .available = 80 * (uint64_t)GIB};
    f->nodes[id - 1] = (struct http_node){
        .id = id,
        .sql = arena_printf(f->arena, "10.0.0.%llu:5432", (unsigned long long)id),
        .rpc = arena_printf(f->arena, "10.0.0.%llu:7432", (unsigned long long)id),
        .locality = arena_printf(f->arena, "region=eu,zone=%c", 'a' + (int)id - 1),
        .version = LINERA_VERSION,
        .live = true,
        .clock_offset_us = id == 1 ? 0 : -1200,
        .round_trip_us = id == 1 ? 0 : 400,
        .started_wall_us = START_US,
        .stores = &f->stores[id - 1],
        .store_count = 1};
}

static void add_range(struct fake *f, size_t at, slice start, uint64_t leaseholder)
{
    struct http_range *r = &f->ranges[at];

    memmove(r + 1, r, (f->range_count - at) * sizeof *r);
    *r = (struct http_range){.desc = {.id = f->next_range++,
                                      .generation = 1,
                                      .start = arena_copy(f->arena, start),
                                      .end = at < f->range_count ? r[1].desc.start : SLICE_EMPTY,
                                      .next_replica_id = NODES + 1,
                                      .replica_count = NODES},
                             .leaseholder = leaseholder,
                             .term = 5,
                             .commit = 1000,
                             .applied = 1000,
                             .last = 1001,
                             .size = 64 << 20,
                             .reads_per_s = 10 * f->next_range,
                             .writes_per_s = f->next_range};
    f->range_count++;
    if (at > 0)
        r[-1].desc.end = r->desc.start;
    for (size_t i = 0; i < NODES; i++) {
        r->desc.replicas[i] = (struct replica_desc){.node_id = i + 1, .replica_id = i + 1};
        r->replicas[i] = (struct http_replica){.match = 1000, .live = true};
    }
}

/* Ranges begin at /table/<n>, n from 1000 on: between them there is room for the tables of a test.
 */
static void add_ranges(struct fake *f, size_t count)
{
    add_range(f, 0, SLICE_EMPTY, 1);
    for (size_t i = 1; i < count; i++) {
        SCOPED(buf) struct buf key = {0};

        key_append_table(&key, 999 + i);
        add_range(f, f->range_count, buf_slice(&key), i % NODES + 1);
    }
}

static void take_down(struct fake *f, uint64_t id)
{
    struct http_node *n = find_node(f, id);

    n->live = false;
    n->silence_us = 41 * 1000 * 1000;
    for (size_t i = 0; i < f->range_count; i++) {
        struct http_range *r = &f->ranges[i];

        for (size_t k = 0; k < r->desc.replica_count; k++)
            r->replicas[k].live = r->replicas[k].live && r->desc.replicas[k].node_id != id;
        if (r->leaseholder == id)
            r->leaseholder = id % NODES + 1;
    }
}

static status set_scene(struct fake *f, const char *scene)
{
    f->node_count = f->range_count = f->event_count = 0;
    f->next_range = RANGE_FIRST;
    f->waiting = false;
    f->unheard = 0;
    f->scene = arena_strdup(f->arena, scene);
    for (size_t i = 0; i < NODES; i++)
        add_node(f);
    add_ranges(f, strcmp(scene, "many-ranges") == 0 ? RANGES_MAX : 5);
    note(f, 1, 0, "node-started", "node 1 started");
    if (strcmp(scene, "healthy") == 0 || strcmp(scene, "stuck") == 0)
        return STATUS_OK;
    if (strcmp(scene, "waiting") == 0)
        f->waiting = true;
    else if (strcmp(scene, "new-node") == 0)
        add_node(f);
    else if (strcmp(scene, "node-down") == 0 || strcmp(scene, "many-ranges") == 0)
        take_down(f, 3);
    else if (strcmp(scene, "replace") == 0)
        add_node(f), take_down(f, 3);
    else if (strcmp(scene, "just-started") == 0)
        f->nodes[0].started_wall_us = env_wall_us(f->env), f->unheard = 3;
    else if (strcmp(scene, "never-heard") == 0)
        f->unheard = SIZE_MAX;
    else if (strcmp(scene, "quorum-lost") == 0)
        take_down(f, 2), take_down(f, 3);
    else if (strcmp(scene, "range-lost") == 0) /* the third, with all its replicas */
        memmove(&f->ranges[2], &f->ranges[3], (--f->range_count - 2) * sizeof *f->ranges);
    else if (strcmp(scene, "no-leader") == 0)
        f->ranges[1].leaseholder = 0;
    else if (strcmp(scene, "clock-skew") == 0)
        f->nodes[1].clock_offset_us = -210 * 1000;
    else if (strcmp(scene, "disk-full") == 0)
        f->stores[1].state = HTTP_STORE_READ_ONLY;
    else if (strcmp(scene, "flush-failed") == 0)
        f->stores[1].cannot_flush = true;
    else if (strcmp(scene, "disk-low") == 0)
        f->stores[1].available = GIB + 1;
    else if (strcmp(scene, "store-stopped") == 0)
        f->stores[2].state = HTTP_STORE_STOPPED;
    else if (strcmp(scene, "version-mismatch") == 0)
        f->nodes[2].version = "0.0.9";
    else
        return status_new(ST_INVALID_PARAMETER_VALUE, "there is no scene \"%s\"", scene);
    return STATUS_OK;
}

/* ---- what is ---- */

static status info(void *ctx, struct arena *a, struct http_cluster_info *out)
{
    const struct fake *f = ctx;

    (void)a;
    *out = (struct http_cluster_info){.id = f->waiting ? NULL : "7c6f1a52-fake",
                                      .node_id = f->waiting ? 0 : 1,
                                      .replicas_wanted = 3,
                                      .max_clock_offset_us = 250 * 1000};
    return STATUS_OK;
}

static void count_replicas(const struct fake *f, struct http_node *n)
{
    n->ranges = n->leases = 0;
    for (size_t i = 0; i < f->range_count; i++) {
        n->leases += f->ranges[i].leaseholder == n->id;
        for (size_t k = 0; k < f->ranges[i].desc.replica_count; k++)
            n->ranges += f->ranges[i].desc.replicas[k].node_id == n->id;
    }
}

static status nodes(void *ctx, struct arena *a, struct http_node **out, size_t *count)
{
    struct fake *f = ctx;

    *out = ARENA_ARRAY(a, struct http_node, f->node_count);
    *count = f->node_count;
    memcpy(*out, f->nodes, f->node_count * sizeof **out);
    for (size_t i = 0; i < *count; i++) {
        count_replicas(f, &(*out)[i]);
        (*out)[i].http = f->address;
        if (f->waiting)
            (*out)[i].state = HTTP_NODE_WAITING, (*out)[i].id = 0;
    }
    if (f->unheard > 0) {
        f->unheard--;
        (*out)[2].live = false;
        (*out)[2].silence_us = HTTP_UNKNOWN;
    }
    return STATUS_OK;
}

static status ranges(void *ctx, struct arena *a, slice start, slice end, size_t limit,
                     struct http_range **out, size_t *count)
{
    const struct fake *f = ctx;

    *out = ARENA_ARRAY(a, struct http_range, MIN(limit, f->range_count) + 1);
    *count = 0;
    for (size_t i = 0; i < f->range_count && *count < limit; i++) {
        const struct range_desc *d = &f->ranges[i].desc;

        if ((d->end.size == 0 || slice_cmp(start, d->end) < 0) &&
            (end.size == 0 || slice_cmp(d->start, end) < 0))
            (*out)[(*count)++] = f->ranges[i];
    }
    return STATUS_OK;
}

static status range(void *ctx, struct arena *a, uint64_t range_id, struct http_range *out)
{
    const struct http_range *r = find_range(ctx, range_id);

    (void)a;
    if (r == NULL)
        return no_range(range_id);
    *out = *r;
    return STATUS_OK;
}

static status events(void *ctx, struct arena *a, uint64_t after, size_t limit,
                     struct http_event **out, size_t *count)
{
    struct fake *f = ctx;

    (void)a;
    after = MIN(after, f->event_count);
    *out = &f->events[after];
    *count = MIN(limit, f->event_count - after);
    return STATUS_OK;
}

static status settings(void *ctx, struct arena *a, struct http_setting **out, size_t *count)
{
    const struct fake  *f = ctx;
    struct http_setting list[] = {
        {"gc.ttl", f->ttl, "25h", "how long old versions are kept"},
        {"scene", f->scene, "healthy", "what befalls the cluster"},
    };

    *count = ARRAY_LEN(list);
    *out = ARENA_ARRAY(a, struct http_setting, ARRAY_LEN(list));
    memcpy(*out, list, sizeof list);
    return STATUS_OK;
}

/* ---- what is done ---- */

static status found(void *ctx)
{
    struct fake *f = ctx;

    if (!f->waiting)
        return status_new(ST_WRONG_STATE, "the cluster is founded already");
    f->waiting = false;
    return STATUS_OK;
}

static status set_setting(void *ctx, const char *name, const char *value)
{
    struct fake *f = ctx;

    if (strcmp(name, "scene") == 0)
        return set_scene(f, value != NULL ? value : "healthy");
    if (strcmp(name, "gc.ttl") != 0)
        return status_new(ST_UNDEFINED_OBJECT, "there is no setting \"%s\"", name);
    f->ttl = value != NULL ? arena_strdup(f->arena, value) : "25h";
    return STATUS_OK;
}

static void give_leases_away(struct fake *f, uint64_t node)
{
    for (size_t i = 0; i < f->range_count; i++) {
        if (f->ranges[i].leaseholder == node)
            f->ranges[i].leaseholder = node % NODES + 1;
    }
}

static void give_replicas_away(struct fake *f, uint64_t from, uint64_t to)
{
    for (size_t i = 0; i < f->range_count; i++) {
        for (size_t k = 0; k < f->ranges[i].desc.replica_count; k++) {
            if (f->ranges[i].desc.replicas[k].node_id != from)
                continue;
            f->ranges[i].desc.replicas[k].node_id = to;
            f->ranges[i].replicas[k].live = true;
        }
    }
}

static status decommission(struct fake *f, struct http_node *n, bool underreplicated)
{
    if (f->node_count == NODES && !underreplicated)
        return status_hint(status_new(ST_WRONG_STATE,
                                      "only 2 of 3 replicas of %zu ranges would remain",
                                      f->range_count),
                           "add a node or pass --allow-underreplicated");
    give_leases_away(f, n->id);
    give_replicas_away(f, n->id, NODES_MAX);
    n->state = HTTP_NODE_DECOMMISSIONED;
    return STATUS_OK;
}

static void drop_replicas(struct fake *f, uint64_t node_id)
{
    for (size_t i = 0; i < f->range_count; i++) {
        struct http_range *r = &f->ranges[i];
        size_t             kept = 0;

        for (size_t k = 0; k < r->desc.replica_count; k++) {
            if (r->desc.replicas[k].node_id == node_id)
                continue;
            r->desc.replicas[kept] = r->desc.replicas[k];
            r->replicas[kept++] = r->replicas[k];
        }
        r->desc.replica_count = kept;
    }
}

static status give_up(struct fake *f, struct http_node *n)
{
    if (n->live)
        return status_new(ST_WRONG_STATE, "node %llu may be there still",
                          (unsigned long long)n->id);
    n->state = HTTP_NODE_LOST;
    drop_replicas(f, n->id);
    return STATUS_OK;
}

static status change_node(void *ctx, uint64_t node_id, enum http_node_action action,
                          bool underreplicated)
{
    struct fake      *f = ctx;
    struct http_node *n = find_node(f, node_id);

    if (n == NULL)
        return no_node(node_id);
    if (action == HTTP_NODE_DECOMMISSION)
        return decommission(f, n, underreplicated);
    if (action == HTTP_NODE_GIVE_UP)
        return give_up(f, n);
    if (n->state == HTTP_NODE_DECOMMISSIONED)
        return status_new(ST_WRONG_STATE, "node %llu is decommissioned: it never comes back",
                          (unsigned long long)node_id);
    n->state = action == HTTP_NODE_DRAIN ? HTTP_NODE_DRAINING : HTTP_NODE_ACTIVE;
    if (action == HTTP_NODE_DRAIN && strcmp(f->scene, "stuck") != 0)
        give_leases_away(f, node_id);
    note(f, node_id, 0, action == HTTP_NODE_DRAIN ? "node-draining" : "node-active",
         arena_printf(f->arena, "node %llu %s", (unsigned long long)node_id,
                      action == HTTP_NODE_DRAIN ? "drains" : "is active"));
    return STATUS_OK;
}

static status split(void *ctx, uint64_t range_id, slice key, uint64_t *new_id)
{
    struct fake       *f = ctx;
    struct http_range *r = find_range(f, range_id);

    if (r == NULL)
        return no_range(range_id);
    if (slice_cmp(key, r->desc.start) <= 0 ||
        (r->desc.end.size > 0 && slice_cmp(key, r->desc.end) >= 0))
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "the key is outside the range, or its first one");
    *new_id = f->next_range;
    add_range(f, (size_t)(r - f->ranges) + 1, key, r->leaseholder);
    note(f, 0, range_id, "range-split", "a range was split");
    return STATUS_OK;
}

static size_t replica_on(const struct http_range *r, uint64_t node)
{
    size_t i = 0;

    while (i < r->desc.replica_count && r->desc.replicas[i].node_id != node)
        i++;
    return i;
}

static status move(void *ctx, uint64_t range_id, uint64_t from, uint64_t to)
{
    struct fake       *f = ctx;
    struct http_range *r = find_range(f, range_id);
    size_t             at;

    if (strcmp(f->scene, "stuck") == 0)
        return env_sleep_us(f->env, UINT64_C(3600) * 1000 * 1000);
    if (r == NULL)
        return no_range(range_id);
    if (find_node(f, to) == NULL)
        return no_node(to);
    at = replica_on(r, from);
    if (at == r->desc.replica_count || replica_on(r, to) < r->desc.replica_count)
        return status_new(ST_WRONG_STATE, "range %llu has no replica on node %llu, or one on %llu",
                          (unsigned long long)range_id, (unsigned long long)from,
                          (unsigned long long)to);
    r->desc.replicas[at] =
        (struct replica_desc){.node_id = to, .replica_id = r->desc.next_replica_id++};
    r->desc.generation += 2;
    return STATUS_OK;
}

static status transfer_lease(void *ctx, uint64_t range_id, uint64_t to)
{
    struct http_range *r = find_range(ctx, range_id);

    if (r == NULL)
        return no_range(range_id);
    if (replica_on(r, to) == r->desc.replica_count)
        return status_new(ST_WRONG_STATE, "range %llu has no replica on node %llu",
                          (unsigned long long)range_id, (unsigned long long)to);
    r->leaseholder = to;
    return STATUS_OK;
}

/* Gives the span a range of its own. */
static status scatter(void *ctx, slice start, slice end, uint64_t *moves)
{
    struct fake *f = ctx;
    uint64_t     new_id;

    (void)end;
    *moves = 0;
    for (size_t i = 0; i < f->range_count && *moves == 0; i++) {
        status st = split(f, f->ranges[i].desc.id, start, &new_id);

        *moves = st_ok(st);
        st_clear(st);
    }
    return STATUS_OK;
}

struct http_cluster *fake_cluster_new(struct env *env)
{
    struct fake *f = heap_must_alloc(env_heap(env), 1, sizeof *f);

    *f = (struct fake){.table = {.ctx = f,
                                 .info = info,
                                 .nodes = nodes,
                                 .ranges = ranges,
                                 .range = range,
                                 .events = events,
                                 .settings = settings,
                                 .found = found,
                                 .set_setting = set_setting,
                                 .change_node = change_node,
                                 .split = split,
                                 .move = move,
                                 .transfer_lease = transfer_lease,
                                 .scatter = scatter},
                       .env = env,
                       .arena = arena_new(env_heap(env), NULL),
                       .ttl = "25h"};
    st_clear(set_scene(f, "healthy"));
    return &f->table;
}

void fake_cluster_set_address(struct http_cluster *c, const char *address)
{
    struct fake *f = CONTAINER_OF(c, struct fake, table);

    f->address = arena_strdup(f->arena, address);
}

void fake_cluster_free(struct http_cluster *c)
{
    struct fake *f = CONTAINER_OF(c, struct fake, table);

    arena_free(f->arena);
    heap_free(f);
}
