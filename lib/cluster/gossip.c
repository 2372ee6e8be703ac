/* Gossip. Every node writes only its own record, and forwards the newest records that it has of all
 * others. Each round goes to a few peers, and changes are pushed without waiting for a round. */
#include <stdio.h>

#include "base/search.h"
#include "cluster/cluster_internal.h"
#include "env/store_thread.h"
#include "rpc/distance.h"
#include "rpc/loss.h"
#include "rpc/reachability.h"
#include "cluster/settings.h"

enum {
    PEERS_PER_ROUND = 3,
    NEWS_PEERS = 8, /* each forwards it, so it reaches hundreds in a few steps */
    LIVE_SILENCE_US = 3 * 1000 * 1000,
    MESH_MEMBERS_MAX = 32, /* a larger cluster gossips with fixed peers */
    FEW_MEMBERS = 12,
    DOUBLING_US = 2 * 1000 * 1000, /* more silence is normal for each doubling of those */
    LOST_SILENCE_US = 10 * 1000 * 1000,
    NEWS_RETRY_US = 100 * 1000, /* while connections are being established */
    NEWS_TRIES = 10,
    CLOCKS_US = 100 * 1000,    /* between two saves of the other nodes' clocks */
    GOSSIPED_INCARNATIONS = 4, /* in a node's record */
    LOOK_US = 1000 * 1000,     /* timeout for probing a node's address */
    MEMBERS_MAX = 4096,        /* including former members; further records are dropped */
    SETTINGS_MAX = 16384,
    SETTING_SIZE_MAX = 16 << 10, /* of name and value */
};

/* ---- listeners ---- */

static void notify_listeners(struct cluster *c, uint64_t node_id, const char *setting)
{
    env_no_yield_begin(c->env);
    LIST_FOR_EACH (it, &c->listeners) {
        struct change_listener *l = CONTAINER_OF(it, struct change_listener, link);

        l->fn(l->ctx, node_id, setting);
    }
    env_no_yield_end(c->env);
}

static void note_news(struct cluster *c)
{
    c->unsaved = c->has_news = true;
    env_signal(c->env, &c->news);
}

/* ---- settings ---- */

/* The position of the first setting whose name is not before `name`. */
static size_t setting_position(const struct cluster *c, const char *name)
{
    size_t at;

    LOWER_BOUND(at, c->setting_count, strcmp(c->settings[at]->name, name) < 0);
    return at;
}

static struct setting *setting_get(const struct cluster *c, const char *name)
{
    size_t at = setting_position(c, name);

    return at < c->setting_count && strcmp(c->settings[at]->name, name) == 0 ? c->settings[at]
                                                                             : NULL;
}

/* Insert a slot for one pointer at position `at` of an array of `count`. */
static void *insert_pointer(struct cluster *c, void *array, size_t count, size_t at)
{
    void **a = heap_must_alloc(env_heap(c->env), count + 1, sizeof *a), **old = array;

    for (size_t i = 0; i < count; i++)
        a[i < at ? i : i + 1] = old[i];
    heap_free(old);
    return a;
}

static struct setting *setting_get_or_add(struct cluster *c, const char *name)
{
    size_t          at = setting_position(c, name);
    struct setting *s = setting_get(c, name);

    if (s != NULL)
        return s;
    s = heap_must_alloc(env_heap(c->env), 1, sizeof *s);
    s->name = heap_strdup(env_heap(c->env), name);
    c->settings = insert_pointer(c, c->settings, c->setting_count++, at);
    c->settings[at] = s;
    return s;
}

static const struct setting *setting_of_node(const struct cluster *c, uint64_t id, const char *what)
{
    char name[64];

    snprintf(name, sizeof name, "node.%llu.%s", (unsigned long long)id, what);
    return setting_get(c, name);
}

bool cluster_has_left(const struct cluster *c, uint64_t id)
{
    const struct setting *s = setting_of_node(c, id, "state");

    return s != NULL && strcmp(s->value, node_state_name(NODE_DECOMMISSIONED)) == 0;
}

/* Settings may override a node's state; see membership.h. */
static enum node_state declared_state(const struct cluster *c, const struct member *m)
{
    const struct setting *s = setting_of_node(c, m->id, "state");

    if (setting_of_node(c, m->id, "lost") != NULL && !cluster_has_left(c, m->id))
        return NODE_LOST;
    for (int state = NODE_DRAINING; s != NULL && state <= NODE_DECOMMISSIONED; state++) {
        if (strcmp(s->value, node_state_name((enum node_state)state)) == 0)
            return (enum node_state)state;
    }
    return NODE_ACTIVE;
}

static enum node_state state_of(const struct member *m)
{
    return m->declared == NODE_ACTIVE && m->record->draining ? NODE_DRAINING : m->declared;
}

/* ---- nodes ---- */

static size_t member_position(const struct cluster *c, uint64_t id)
{
    size_t at;

    LOWER_BOUND(at, c->member_count, c->members[at]->id < id);
    return at;
}

struct member *member_get(const struct cluster *c, uint64_t id)
{
    size_t at = member_position(c, id);

    return at < c->member_count && c->members[at]->id == id ? c->members[at] : NULL;
}

static struct member *member_add(struct cluster *c, uint64_t id)
{
    size_t         at = member_position(c, id);
    struct member *m = heap_must_alloc(env_heap(c->env), 1, sizeof *m);

    m->id = id;
    m->declared = declared_state(c, m);
    c->members = insert_pointer(c, c->members, c->member_count++, at);
    c->members[at] = m;
    return m;
}

static Cluster__Node *record_copy(struct cluster *c, const Cluster__Node *from)
{
    struct buf     packed;
    Cluster__Node *copy;
    size_t         size = cluster__node__get_packed_size(from);

    buf_init(&packed, env_heap(c->env));
    buf_advance(&packed, cluster__node__pack(from, buf_reserve(&packed, size + 1)));
    copy = cluster__node__unpack(&c->allocator, packed.size, (const uint8_t *)packed.data);
    buf_deinit(&packed);
    ASSERT(copy != NULL);
    return copy;
}

static void record_replace(struct cluster *c, struct member *m, const Cluster__Node *from)
{
    Cluster__Node *old = m->record;

    m->record = record_copy(c, from);
    if (old != NULL)
        cluster__node__free_unpacked(old, &c->allocator);
}

/* Tell rpc the node's address, and whether to communicate with it at all. */
static void apply_node(struct cluster *c, const struct member *m)
{
    if (m->id == c->node_id)
        return;
    /* Even if it was decommissioned: its store may have commits that the cluster lacks. */
    if (setting_of_node(c, m->id, "lost") != NULL) {
        rpc_declare_lost(c->options.rpc, m->id);
        return;
    }
    if (state_of(m) > NODE_LOST) {
        rpc_expel(c->options.rpc, m->id);
        return;
    }
    rpc_note_incarnation(c->options.rpc, m->id, m->record->incarnation, m->record->clock);
    rpc_set_locality(c->options.rpc, m->id, m->record->locality);
    rpc_set_address(c->options.rpc, m->id, m->record->host, (uint16_t)m->record->port);
}

static bool has_full_disk(const Cluster__Node *n)
{
    return n != NULL && n->disk_size > 0 && n->available == 0;
}

static void describe_disk(struct cluster *c, const Cluster__Node *old, const Cluster__Node *now)
{
    if (now->disk_size > 0 && has_full_disk(old) != has_full_disk(now))
        events_add(c->events, EVENT_NODE_STATE, now->id, 0, "%s",
                   has_full_disk(now) ? "out of disk space" : "writable again: its disk has space");
}

/* Describe how a record changed, apart from its load. Returns false if it did not. */
static bool describe_change(struct cluster *c, const Cluster__Node *old, const Cluster__Node *now)
{
    struct events *e = c->events;

    describe_disk(c, old, now);
    if (old == NULL)
        events_add(e, EVENT_NODE_JOINED, now->id, 0, "%s:%u", now->host, now->port);
    else if (strcmp(old->host, now->host) != 0 || old->port != now->port)
        events_add(e, EVENT_NODE_MOVED, now->id, 0, "to %s:%u", now->host, now->port);
    else if (old->incarnation != now->incarnation)
        events_add(e, EVENT_NODE_STARTED, now->id, 0, "again, version %s", now->version);
    else if (old->draining != now->draining)
        events_add(e, EVENT_NODE_STATE, now->id, 0, "%s", now->draining ? "draining" : "active");
    else if (old->active_version != now->active_version)
        events_add(e, EVENT_NODE_STATE, now->id, 0, "at cluster version %u", now->active_version);
    else
        return strcmp(old->sql_address, now->sql_address) != 0 ||
               strcmp(old->http_address, now->http_address) != 0 ||
               strcmp(old->locality, now->locality) != 0 ||
               strcmp(old->machine, now->machine) != 0 ||
               old->requests_pause != now->requests_pause || old->has_paused != now->has_paused;
    return true;
}

static void member_update(struct cluster *c, const Cluster__Node *now)
{
    struct member *m = member_get(c, now->id);
    bool           is_news = !c->recalling && describe_change(c, m != NULL ? m->record : NULL, now);

    if (m == NULL) {
        /* The new node has missed all changes since it got its id, such as another new node. */
        for (size_t i = 0; i < c->member_count; i++)
            c->members[i]->is_news |= is_news;
        m = member_add(c, now->id);
    }
    record_replace(c, m, now);
    if (c->recalling) {
        apply_node(c, m);
        return;
    }
    m->heard_us = env_mono_us(c->env);
    if (!is_news)
        return;
    m->is_news = true;
    apply_node(c, m);
    note_news(c);
    notify_listeners(c, m->id, NULL);
}

static bool is_newer(const Cluster__Node *a, const Cluster__Node *b)
{
    return a->incarnation != b->incarnation ? a->incarnation > b->incarnation
                                            : a->sequence > b->sequence;
}

static bool is_sound(const Cluster__Node *n)
{
    return n->id != 0 && n->host[0] != '\0' && n->port > 0 && n->port <= UINT16_MAX;
}

/* Gossip from other nodes must not be able to exhaust this node's memory. */
static bool is_within_limits(const struct cluster *c, const Cluster__Setting *s)
{
    return setting_get(c, s->name) != NULL
               ? strlen(s->value) < SETTING_SIZE_MAX
               : c->setting_count < SETTINGS_MAX &&
                     strlen(s->name) + strlen(s->value) < SETTING_SIZE_MAX;
}

/* A record arrives only if some node has accepted that incarnation. If the incarnation runs on an
 * old copy of a store, the two may have formed a quorum that lacks commits. */
static void check_for_copy(struct cluster *c, const Cluster__Node *n)
{
    struct rpc_incarnation incarnations[GOSSIPED_INCARNATIONS];
    size_t                 count = MIN(n->n_past, ARRAY_LEN(incarnations));
    char                   name[40];

    for (size_t i = 0; i < count; i++)
        incarnations[i] =
            (struct rpc_incarnation){.incarnation = n->past[n->n_past - count + i]->incarnation,
                                     .found = n->past[n->n_past - count + i]->clock};
    if (!rpc_is_copied_store(c->options.rpc, n->id, incarnations, count, n->clock))
        return;
    snprintf(name, sizeof name, "node.%llu.copy", (unsigned long long)n->id);
    cluster_put_setting(c, name, "accepted", 1);
}

bool cluster_has_accepted_copy(const struct cluster *c, uint64_t id)
{
    return setting_of_node(c, id, "copy") != NULL;
}

static void merge_node(struct cluster *c, const Cluster__Node *n)
{
    const struct member *m = member_get(c, n->id);

    check_for_copy(c, n);
    /* A record about this node is either an echo, or comes from a duplicate process, which rpc
     * detects. */
    if (is_sound(n) && n->id != c->node_id &&
        (m == NULL ? c->member_count < MEMBERS_MAX : is_newer(n, m->record)))
        member_update(c, n);
}

/* `m` is the node that the setting is about, or NULL. */
static void setting_changed(struct cluster *c, const struct setting *s, const struct member *m)
{
    events_add(c->events, EVENT_SETTING, 0, 0, "%s is %s", s->name,
               cluster_setting_is_about_logins(s->name) ? "changed" : s->value);
    if (m != NULL) {
        apply_node(c, m);
        notify_listeners(c, m->id, NULL);
    }
    notify_listeners(c, 0, s->name);
}

bool cluster_setting_declares_loss(const char *name)
{
    return strncmp(name, "node.", 5) == 0 && strcmp(strrchr(name, '.'), ".lost") == 0;
}

void cluster_put_setting(struct cluster *c, const char *name, const char *value, uint64_t version)
{
    struct setting    *s = setting_get_or_add(c, name);
    struct member     *m = NULL;
    unsigned long long id;

    if (version <= s->version && s->value != NULL)
        return;
    heap_free(s->value);
    s->value = heap_strdup(env_heap(c->env), value);
    s->version = version;
    c->settings_serial++;
    if (cluster_setting_declares_loss(name) && c->options.rpc != NULL)
        rpc_note_loss(c->options.rpc, version);
    if (sscanf(name, "node.%llu.", &id) == 1 && (m = member_get(c, id)) != NULL)
        m->declared = declared_state(c, m);
    if (c->recalling)
        return;
    s->is_news = true;
    note_news(c);
    setting_changed(c, s, m);
}

enum rpc_presence cluster_look_for(struct cluster *c, uint64_t node_id)
{
    const struct member *m = member_get(c, node_id);
    enum rpc_presence    found;
    char                *host; /* the record may change meanwhile */

    if (m == NULL || m->id == c->node_id)
        return m != NULL ? RPC_PRESENT : RPC_ABSENT;
    host = heap_strdup(env_heap(c->env), m->record->host);
    found = rpc_look_for(c->options.rpc, host, (uint16_t)m->record->port, node_id,
                         env_deadline(c->env, LOOK_US));
    heap_free(host);
    return found;
}

status cluster_give_up_node(struct cluster *c, uint64_t node_id)
{
    struct cluster_node self, n;
    uint64_t            silent_us;
    char                name[40];

    if (!cluster_node(c, node_id, &n) || !cluster_node(c, c->node_id, &self))
        return status_new(ST_UNDEFINED_OBJECT, "there is no node %llu",
                          (unsigned long long)node_id);
    silent_us = n.live ? 0 : MIN(n.silence_us, env_wall_us(c->env) - self.started_us);
    if (n.state < NODE_LOST && silent_us < LOST_SILENCE_US)
        return status_hint(
            status_new(ST_WRONG_STATE, "node %llu may still be up", (unsigned long long)node_id),
            "Stop it for good first, and wait until it has been silent for 10 s.");
    if (n.state < NODE_LOST && cluster_look_for(c, node_id) != RPC_ABSENT)
        return status_hint(
            status_new(ST_WRONG_STATE,
                       "node %llu is cut off, not lost: something listens where it was",
                       (unsigned long long)node_id),
            "Repair the connection between the nodes; what it has acknowledged would be "
            "lost.");
    snprintf(name, sizeof name, "node.%llu.lost", (unsigned long long)node_id);
    if (setting_of_node(c, node_id, "lost") == NULL)
        cluster_put_setting(c, name, "yes", env_wall_us(c->env));
    return STATUS_OK;
}

/* A loss that 1.0-alpha stored lacks its time. The first node that learns of it adds one. */
static uint64_t version_of(const struct cluster *c, const Cluster__Setting *s)
{
    uint64_t known = 0;

    if (s->version != 1 || c->recalling || !cluster_setting_declares_loss(s->name))
        return s->version;
    (void)cluster_setting(c, s->name, &known);
    return known > 1 ? known : env_wall_us(c->env);
}

void gossip_merge(struct cluster *c, const Cluster__Gossip *g)
{
    for (size_t i = 0; i < g->n_settings; i++) {
        const Cluster__Setting *s = g->settings[i];

        if (s->name[0] != '\0' && is_within_limits(c, s))
            cluster_put_setting(c, s->name, s->value, version_of(c, s));
    }
    for (size_t i = 0; i < g->n_nodes; i++)
        merge_node(c, g->nodes[i]);
}

void gossip_note_connection(void *ctx, const struct rpc_peer *peer, bool connected)
{
    struct cluster *c = ctx;
    struct member  *m = member_get(c, peer->node_id);

    if (!connected) { /* also reported for a new incarnation */
        c->has_met = true;
        env_signal(c->env, &c->news);
    }
    if (m == NULL || m->connected == connected)
        return;
    m->connected = connected;
    events_add(c->events, connected ? EVENT_NODE_CONNECTED : EVENT_NODE_LOST, m->id, 0, "%s", "");
}

/* ---- sending ---- */

/* protobuf-c requires mutable strings, but does not modify them. */
static char *text(const char *s)
{
    return (char *)(uintptr_t)(s != NULL ? s : "");
}

void gossip_put_self(struct cluster *c)
{
    SCOPED(arena) struct arena   *a = arena_new(env_heap(c->env), NULL);
    const struct cluster_options *o = &c->options;
    struct cluster_load           load = {0};
    const struct member          *m = member_get(c, c->node_id);
    Cluster__Node                 n;

    if (o->load != NULL)
        o->load(o->ctx, &load);
    cluster__node__init(&n);
    n.id = c->node_id;
    n.incarnation = c->incarnation;
    n.sequence = ++c->sequence;
    n.host = text(o->host);
    n.port = rpc_port(o->rpc);
    n.sql_address = text(o->sql_address);
    n.http_address = text(o->http_address);
    n.locality = text(o->locality);
    rpc_set_locality(o->rpc, c->node_id, o->locality);
    n.machine = text(o->machine);
    n.version = text(o->version);
    n.draining = c->draining;
    n.requests_pause = c->requests_pause;
    n.has_paused = c->has_paused;
    n.started_us = m != NULL && m->record->incarnation == c->incarnation ? m->record->started_us
                                                                         : env_wall_us(c->env);
    n.capacity = load.capacity;
    n.disk_size = load.disk_size;
    n.used = load.used;
    n.available = load.available;
    n.ranges = load.ranges;
    n.leases = load.leases;
    n.cannot_flush = load.cannot_flush;
    n.cpu_us = (uint32_t)MIN(load.cpu_us, (uint64_t)UINT32_MAX);
    n.lasting_cpu_us = (uint32_t)MIN(load.lasting_cpu_us, (uint64_t)UINT32_MAX);
    n.work_us = (uint32_t)MIN(load.work_us, (uint64_t)UINT32_MAX);
    n.writes = (uint32_t)MIN(load.writes, (uint64_t)UINT32_MAX);
    n.strained = load.strained;
    n.clock_stopped = load.clock_stopped;
    n.sync_us = (uint32_t)MIN(load.sync_us, (uint64_t)UINT32_MAX);
    n.indicators = load.health.indicators;
    n.n_indicators = load.health.is_known ? INDICATOR_COUNT : 0;
    n.is_outlier = load.health.is_outlier;
    n.n_past = MIN(c->past_count, (size_t)GOSSIPED_INCARNATIONS);
    n.past = identity_pack_past(c, n.n_past, a);
    n.clock = hlc_last(rpc_clock(o->rpc));
    upgrade_announce(c, &n);
    member_update(c, &n);
}

static void fill_settings(const struct cluster *c, bool news_only, struct arena *arena,
                          Cluster__Gossip *out)
{
    out->settings = ARENA_ARRAY(arena, Cluster__Setting *, c->setting_count + 1);
    for (size_t i = 0; i < c->setting_count; i++) {
        const struct setting *s = c->settings[i];
        Cluster__Setting     *copy = ARENA_NEW(arena, Cluster__Setting);

        if (news_only && !s->is_news)
            continue;
        cluster__setting__init(copy);
        copy->name = s->name;
        copy->value = s->value;
        copy->version = s->version;
        out->settings[out->n_settings++] = copy;
    }
}

void gossip_fill(const struct cluster *c, bool news_only, struct arena *arena, Cluster__Gossip *out)
{
    fill_settings(c, news_only, arena, out);
    out->nodes = ARENA_ARRAY(arena, Cluster__Node *, c->member_count + 1);
    for (size_t i = 0; i < c->member_count; i++) {
        if (!news_only || c->members[i]->is_news)
            out->nodes[out->n_nodes++] = c->members[i]->record;
    }
}

static void *arena_allocate(void *ctx, size_t size)
{
    return arena_alloc(ctx, size);
}

static void arena_forget(void *ctx, void *p)
{
    (void)ctx;
    (void)p;
}

Cluster__Gossip *gossip_copy(const struct cluster *c, struct arena *arena)
{
    ProtobufCAllocator allocator = {arena_allocate, arena_forget, arena};
    Cluster__Gossip    g = CLUSTER__GOSSIP__INIT, *copy;
    uint8_t           *packed;

    gossip_fill(c, false, arena, &g);
    packed = arena_alloc(arena, cluster__gossip__get_packed_size(&g) + 1);
    copy = cluster__gossip__unpack(&allocator, cluster__gossip__pack(&g, packed), packed);
    ASSERT(copy != NULL);
    return copy;
}

/* Send to the member at that position, or else to the last earlier one that has not left. If that
 * one is silent, also send to the last one that is not. Returns false if one was unreachable. */
static bool send_from(struct cluster *c, const Cluster__Gossip *g, size_t position)
{
    uint64_t now_us = env_mono_us(c->env), limit_us = cluster_silence_max_us(c);
    bool     all = true, is_first = true, is_heard = false;

    for (size_t i = 0; i < c->member_count && !is_heard; i++) {
        const struct member *m = c->members[(position + c->member_count - i) % c->member_count];

        if (m->id == c->node_id || state_of(m) >= NODE_LOST)
            continue;
        is_heard = m->heard_us != 0 && now_us - m->heard_us < limit_us;
        if (is_first || is_heard)
            all &= rpc_send(c->options.rpc, m->id, RPC_GOSSIP, &g->base);
        is_first = false;
    }
    return all;
}

/* The fingers are the members 1, 2, 4 and so on positions before this one, as in Chord. With random
 * peers, every node would keep a connection to every other. */
static bool send_to_fingers(struct cluster *c, const Cluster__Gossip *g, size_t max)
{
    size_t own = member_position(c, c->node_id) + c->member_count, count = 1, start;
    bool   all = true;

    while ((size_t)1 << count < c->member_count)
        count++;
    start = env_rand_below(c->env, count);
    for (size_t i = 0; i < MIN(max, count); i++)
        all &= send_from(c, g, own - ((size_t)1 << (start + i) % count));
    return all;
}

/* Send to `max` other nodes, starting at a random one. Returns false if one was unreachable. */
static bool send_to_some(struct cluster *c, const Cluster__Gossip *g, size_t max)
{
    size_t start = env_rand_below(c->env, c->member_count), told = 0;
    bool   all = true;

    for (size_t i = 0; i < c->member_count && told < max; i++) {
        const struct member *m = c->members[(start + i) % c->member_count];

        if (m->id == c->node_id || state_of(m) >= NODE_LOST)
            continue;
        all &= rpc_send(c->options.rpc, m->id, RPC_GOSSIP, &g->base);
        told++;
    }
    return all;
}

static bool is_alone(const struct cluster *c)
{
    for (size_t i = 0; i < c->member_count; i++) {
        if (c->members[i]->id != c->node_id && c->members[i]->heard_us != 0 &&
            env_mono_us(c->env) - c->members[i]->heard_us < 5 * c->options.gossip_us)
            return false;
    }
    return true;
}

static bool tell(struct cluster *c, bool news_only)
{
    SCOPED(arena) struct arena *arena = arena_new(env_heap(c->env), NULL);
    Cluster__Gossip             g = CLUSTER__GOSSIP__INIT;

    gossip_fill(c, news_only, arena, &g);
    if (c->member_count > MESH_MEMBERS_MAX && !is_alone(c))
        return send_to_fingers(c, &g, news_only ? SIZE_MAX : PEERS_PER_ROUND);
    return send_to_some(c, &g, news_only ? NEWS_PEERS : PEERS_PER_ROUND);
}

static void forget_news(struct cluster *c)
{
    c->has_news = false;
    for (size_t i = 0; i < c->member_count; i++)
        c->members[i]->is_news = false;
    for (size_t i = 0; i < c->setting_count; i++)
        c->settings[i]->is_news = false;
}

static void save_if_changed(struct cluster *c)
{
    status st = c->has_met ? witness_save(c, true) : STATUS_OK;

    if (st_ok(st) && c->unsaved)
        st = knowledge_save(c, false);
    if (st_ok(st))
        st = upgrade_follow(c);
    if (!st_ok(st))
        log_warn(env_log(c->env), "could not save the list of the cluster's nodes", kv_status(st));
    st_clear(st);
}

/* Save the other nodes' clocks, which are used to detect old copies of their stores. A full disk
 * needs its remaining log space for more important writes. */
static void save_clocks(struct cluster *c)
{
    struct rpc_peer_record w;
    size_t                 position = 0;
    hlc_ts                 sum = 0;

    while (rpc_next_peer_record(c->options.rpc, &position, &w))
        sum += w.clock + w.met_clock;
    if (sum == c->saved_clocks || engine_state(c->options.engine) != ENGINE_RUNNING)
        return;
    c->saved_clocks = sum;
    st_clear(witness_save(c, false));
}

/* Even an idle node advances its clock, to show that it is running. */
static void move_clock(struct cluster *c)
{
    hlc_ts ts;

    st_clear(hlc_now(rpc_clock(c->options.rpc), &ts));
}

/* An idle connection is pinged rarely, and would keep a frozen node live. */
static void ping_silent(const struct cluster *c)
{
    uint64_t now_us = env_mono_us(c->env), limit_us = cluster_silence_max_us(c) * 2 / 3;

    for (size_t i = 0; i < c->member_count; i++) {
        if (c->members[i]->connected && now_us - c->members[i]->heard_us > limit_us)
            rpc_ping_soon(c->options.rpc, c->members[i]->id);
    }
}

/* Until the next round is due, save and forward changes. Ranges may soon have replicas on a node
 * that has just joined, so a node that restarts must know of it. */
static status gossip_until(struct cluster *c, uint64_t due_us)
{
    unsigned tries = 0;

    while (env_mono_us(c->env) < due_us) {
        uint64_t until_us =
            c->member_count > 1 ? MIN(due_us, env_deadline(c->env, CLOCKS_US)) : due_us;
        status st;

        incarnation_keep_claim(c);
        save_if_changed(c);
        save_clocks(c);
        if (c->has_news) {
            if (tell(c, true) || ++tries == NEWS_TRIES) {
                forget_news(c);
                tries = 0;
            } else {
                until_us = MIN(due_us, env_deadline(c->env, NEWS_RETRY_US));
            }
        }
        st = env_wait(c->env, &c->news, until_us);
        if (status_code(st) == ST_CANCELLED)
            return st;
        st_clear(st);
    }
    return STATUS_OK;
}

void gossip_main(struct env *env, void *arg)
{
    struct cluster *c = arg;
    status          st = STATUS_OK;

    while (st_ok(st)) {
        uint64_t us = c->options.gossip_us;

        move_clock(c);
        gossip_put_self(c);
        (void)tell(c, false);
        ping_silent(c);
        if (c->options.join != NULL && is_alone(c))
            join_ask_again(c);
        st = gossip_until(c, env_deadline(env, us / 2 + env_rand_below(env, us)));
    }
    st_clear(st); /* cancelled */
}

void gossip_serve(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *message)
{
    struct cluster *c = ctx;

    if (c->node_id != 0 && from->node_id != 0)
        gossip_merge(c, (const Cluster__Gossip *)message);
}

void gossip_free(struct cluster *c)
{
    for (size_t i = 0; i < c->member_count; i++) {
        cluster__node__free_unpacked(c->members[i]->record, &c->allocator);
        heap_free(c->members[i]);
    }
    for (size_t i = 0; i < c->setting_count; i++) {
        heap_free(c->settings[i]->name);
        heap_free(c->settings[i]->value);
        heap_free(c->settings[i]);
    }
    heap_free(c->members);
    heap_free(c->settings);
}

/* ---- queries ---- */

uint64_t cluster_silence_max_us(const struct cluster *c)
{
    uint64_t us = LIVE_SILENCE_US;

    for (size_t count = FEW_MEMBERS; count < c->member_count; count *= 2)
        us += DOUBLING_US;
    return us;
}

static void describe(const struct cluster *c, const struct member *m, struct cluster_node *out)
{
    const Cluster__Node *r = m->record;
    uint64_t silence_us = m->heard_us != 0 ? env_mono_us(c->env) - m->heard_us : UINT64_MAX;

    *out = (struct cluster_node){
        .id = r->id,
        .incarnation = r->incarnation,
        .host = r->host,
        .sql_address = r->sql_address,
        .http_address = r->http_address,
        .locality = r->locality,
        .machine = r->machine,
        .version = r->version,
        .port = (uint16_t)r->port,
        .state = state_of(m),
        .started_us = r->started_us,
        .silence_us = silence_us,
        .live = m->id == c->node_id || silence_us < cluster_silence_max_us(c) ||
                rpc_is_connected(c->options.rpc, m->id),
        .load = {r->capacity, r->used, r->available, r->ranges, r->leases, r->cannot_flush,
                 r->cpu_us, r->lasting_cpu_us, r->work_us, r->writes, r->strained, r->sync_us,
                 r->clock_stopped, r->disk_size,
                 .health = {.is_known = r->n_indicators >= INDICATOR_COUNT,
                            .is_outlier = r->is_outlier}}};
    if (out->load.health.is_known)
        memcpy(out->load.health.indicators, r->indicators, sizeof out->load.health.indicators);
    if (out->state == NODE_DECOMMISSIONED) /* its last gossip may predate its last move */
        out->load.ranges = out->load.leases = 0;
}

/* The next gossip frees a record's strings, without waiting for workers to yield. */
static void make_lasting(struct cluster *c, struct cluster_node *n)
{
    const char **texts[] = {&n->host,     &n->sql_address, &n->http_address,
                            &n->locality, &n->machine,     &n->version};

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        char *copy = hmap_get(&c->lasting_texts, slice_cstr(*texts[i]));

        if (copy == NULL) {
            copy = heap_strdup(env_heap(c->env), *texts[i]);
            hmap_put(&c->lasting_texts, slice_cstr(copy), copy);
        }
        *texts[i] = copy;
    }
}

static bool describe_for_worker(const struct cluster *c, uint64_t id, bool is_next,
                                struct cluster_node *out)
{
    bool found = is_next ? cluster_next_node(c, id, out) : cluster_node(c, id, out);

    if (found)
        make_lasting((struct cluster *)(uintptr_t)c, out);
    return found;
}

STORE_THREAD_CALL_SYNC(bool, describe_for_worker, (const struct cluster *, c), (uint64_t, id),
                       (bool, is_next), (struct cluster_node *, out));

bool cluster_node(const struct cluster *c, uint64_t id, struct cluster_node *out)
{
    const struct member *m;

    if (on_worker())
        return describe_for_worker_on_store_thread(c, id, false, out);
    m = member_get(c, id);
    if (m != NULL)
        describe(c, m, out);
    return m != NULL;
}

bool cluster_next_node(const struct cluster *c, uint64_t after, struct cluster_node *out)
{
    size_t at;

    if (on_worker())
        return describe_for_worker_on_store_thread(c, after, true, out);
    at = after == UINT64_MAX ? c->member_count : member_position(c, after + 1);
    if (at == c->member_count)
        return false;
    describe(c, c->members[at], out);
    return true;
}

size_t cluster_node_count(const struct cluster *c)
{
    return c->member_count;
}

uint64_t cluster_settings_serial(const struct cluster *c)
{
    return c->settings_serial + 1;
}

const char *cluster_setting(const struct cluster *c, const char *name, uint64_t *version)
{
    const struct setting *s = setting_get(c, name);

    if (s != NULL && version != NULL)
        *version = s->version;
    return s != NULL ? s->value : NULL;
}

const char *cluster_next_setting(const struct cluster *c, const char *after)
{
    size_t at = setting_position(c, after);

    if (at < c->setting_count && strcmp(c->settings[at]->name, after) == 0)
        at++;
    return at < c->setting_count ? c->settings[at]->name : NULL;
}
