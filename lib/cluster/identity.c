/* Three unversioned keys of the store: its identity, the nodes and settings that it knows, and the
 * incarnations of other nodes that it has seen. */
#include "cluster/identity.h"

#include "cluster/cluster_internal.h"
#include "env/file.h"

#define IDENTITY_KEY  SLICE_LIT("cluster-identity")
#define KNOWLEDGE_KEY SLICE_LIT("cluster-knowledge")
#define WITNESS_KEY   SLICE_LIT("cluster-witness")

static status put(struct heap *heap, struct engine_batch *b, slice key, const ProtobufCMessage *m)
{
    struct buf packed;
    size_t     size = protobuf_c_message_get_packed_size(m);
    status     st;

    buf_init(&packed, heap);
    buf_advance(&packed, protobuf_c_message_pack(m, buf_reserve(&packed, size + 1)));
    st = engine_batch_put_meta(b, key, buf_slice(&packed));
    buf_deinit(&packed);
    return st;
}

static status save(struct cluster *c, slice key, const ProtobufCMessage *m, bool sync)
{
    struct engine_batch b;
    status              st;

    engine_batch_init(&b, env_heap(c->env));
    st = put(env_heap(c->env), &b, key, m);
    if (st_ok(st)) {
        /* An idle node learns from this write that its disk has become slow. */
        enum env_pool pool = env_set_file_pool(c->env, ENV_POOL_LOG_SYNC);

        st = engine_commit(c->options.engine, &b, sync);
        env_set_file_pool(c->env, pool);
    }
    engine_batch_deinit(&b);
    return st;
}

/* *out is NULL if the key does not exist. */
static status load(struct engine *e, ProtobufCAllocator *allocator, slice key,
                   const ProtobufCMessageDescriptor *type, ProtobufCMessage **out)
{
    struct engine_value v;

    *out = NULL;
    TRY_RETURN(engine_get_meta(e, NULL, key, &v));
    if (!v.found)
        return STATUS_OK;
    *out = protobuf_c_message_unpack(type, allocator, v.value.size,
                                     (const uint8_t *)(v.value.size > 0 ? v.value.data : ""));
    if (*out != NULL)
        return STATUS_OK;
    return status_new(ST_CORRUPT, "the store's cluster metadata cannot be read");
}

bool identity_is_missing(struct engine *e)
{
    struct engine_value v;
    status              st = engine_get_meta(e, NULL, IDENTITY_KEY, &v);
    bool                is_missing = st_ok(st) && !v.found;

    st_clear(st);
    return is_missing;
}

status cluster_keep_bound(struct env *env, struct engine *e, hlc_ts *bound, struct engine_batch *b)
{
    ProtobufCMessage  *m;
    Cluster__Identity *i;
    status             st;

    TRY_RETURN(load(e, NULL, IDENTITY_KEY, &cluster__identity__descriptor, &m));
    if (m == NULL)
        return STATUS_OK;
    i = (Cluster__Identity *)m;
    if (i->found == 0) /* identity_save() clears it for the new incarnation */
        i->found = *bound;
    *bound = i->found;
    st = put(env_heap(env), b, IDENTITY_KEY, m);
    protobuf_c_message_free_unpacked(m, NULL);
    return st;
}

status identity_load(struct cluster *c)
{
    ProtobufCMessage        *m;
    const Cluster__Identity *i;

    TRY_RETURN(
        load(c->options.engine, &c->allocator, IDENTITY_KEY, &cluster__identity__descriptor, &m));
    if (m == NULL)
        return STATUS_OK;
    i = (const Cluster__Identity *)m;
    if (i->cluster_id.len == CLUSTER_ID_SIZE)
        memcpy(c->cluster_id, i->cluster_id.data, CLUSTER_ID_SIZE);

    c->node_id = i->node_id;
    c->incarnations = i->incarnations;
    c->upgrade.fence = i->fence_version;
    c->upgrade.active = i->active_version;
    c->past_count = MIN(i->n_past, (size_t)RPC_INCARNATIONS_MAX);
    for (size_t k = 0; k < c->past_count; k++) {
        const Cluster__Incarnation *entry = i->past[i->n_past - c->past_count + k];

        c->past[k] =
            (struct rpc_incarnation){.incarnation = entry->incarnation, .found = entry->clock};
    }
    c->former_host = i->host[0] != '\0' ? heap_strdup(env_heap(c->env), i->host) : NULL;
    c->is_given_up = i->given_up;
    c->claimed_by = i->claimed_by;
    c->former_port = (uint16_t)i->port;
    c->refused = i->refused[0] != '\0' ? heap_strdup(env_heap(c->env), i->refused) : NULL;
    protobuf_c_message_free_unpacked(m, &c->allocator);
    return STATUS_OK;
}

Cluster__Incarnation **identity_pack_past(const struct cluster *c, size_t count, struct arena *a)
{
    const struct rpc_incarnation *past = c->past + c->past_count - count;
    Cluster__Incarnation        **out = ARENA_ARRAY(a, Cluster__Incarnation *, count + 1);

    for (size_t i = 0; i < count; i++) {
        out[i] = ARENA_NEW(a, Cluster__Incarnation);
        cluster__incarnation__init(out[i]);
        out[i]->incarnation = past[i].incarnation;
        out[i]->clock = past[i].found;
    }
    return out;
}

status identity_save(struct cluster *c)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), NULL);
    Cluster__Identity           i;

    cluster__identity__init(&i);
    i.cluster_id = (ProtobufCBinaryData){c->node_id != 0 ? CLUSTER_ID_SIZE : 0, c->cluster_id};
    i.node_id = c->node_id;
    i.incarnations = c->incarnations;
    i.fence_version = c->upgrade.fence;
    i.active_version = c->upgrade.active;
    i.n_past = c->past_count;
    i.past = identity_pack_past(c, c->past_count, a);
    i.host = arena_strdup(a, c->former_host != NULL ? c->former_host : c->options.host);
    i.port = c->former_host != NULL ? c->former_port : rpc_port(c->options.rpc);
    i.given_up = c->is_given_up;
    i.claimed_by = c->claimed_by;
    if (c->refused != NULL)
        i.refused = c->refused;
    return save(c, IDENTITY_KEY, &i.base, true);
}

/* ---- other nodes' incarnations ---- */

status witness_load(struct cluster *c)
{
    ProtobufCMessage            *m;
    const Cluster__Incarnations *all;

    TRY_RETURN(load(c->options.engine, &c->allocator, WITNESS_KEY,
                    &cluster__incarnations__descriptor, &m));
    if (m == NULL)
        return STATUS_OK;
    all = (const Cluster__Incarnations *)m;
    for (size_t i = 0; i < all->n_incarnations; i++)
        rpc_restore_peer_record(
            c->options.rpc,
            &(struct rpc_peer_record){.node_id = all->incarnations[i]->node_id,
                                      .incarnation = all->incarnations[i]->incarnation,
                                      .clock = all->incarnations[i]->clock,
                                      .met_clock = all->incarnations[i]->met_clock,
                                      .reported = all->incarnations[i]->reported});
    protobuf_c_message_free_unpacked(m, &c->allocator);
    return STATUS_OK;
}

status witness_save(struct cluster *c, bool sync)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), NULL);
    Cluster__Incarnations       all = CLUSTER__INCARNATIONS__INIT;
    struct rpc_peer_record      w;
    size_t                      position = 0, capacity = 0;

    c->has_met &= !sync;
    while (rpc_next_peer_record(c->options.rpc, &position, &w)) {
        Cluster__Incarnation *entry = ARENA_NEW(a, Cluster__Incarnation);

        cluster__incarnation__init(entry);
        entry->node_id = w.node_id;
        entry->incarnation = w.incarnation;
        entry->clock = w.clock;
        entry->reported = w.reported;
        entry->met_clock = w.met_clock;
        ARENA_GROW(a, all.incarnations, all.n_incarnations, capacity);
        all.incarnations[all.n_incarnations++] = entry;
    }
    return all.n_incarnations > 0 ? save(c, WITNESS_KEY, &all.base, sync) : STATUS_OK;
}

/* ---- known nodes and settings ---- */

status knowledge_load(struct cluster *c)
{
    ProtobufCMessage *m;

    TRY_RETURN(
        load(c->options.engine, &c->allocator, KNOWLEDGE_KEY, &cluster__gossip__descriptor, &m));
    if (m == NULL)
        return STATUS_OK;
    c->recalling = true;
    gossip_merge(c, (const Cluster__Gossip *)m);
    c->recalling = false;
    protobuf_c_message_free_unpacked(m, &c->allocator);
    return STATUS_OK;
}

status knowledge_save(struct cluster *c, bool sync)
{
    SCOPED(arena) struct arena *arena = arena_new(env_heap(c->env), NULL);
    Cluster__Gossip             g = CLUSTER__GOSSIP__INIT;

    c->unsaved = false;
    gossip_fill(c, false, arena, &g);
    return save(c, KNOWLEDGE_KEY, &g.base, sync);
}
