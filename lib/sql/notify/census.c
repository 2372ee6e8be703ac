#include "sql/notify/census.h"

#include "base/crc32c.h"
#include "base/hmap.h"
#include "cluster/membership.h"
#include "cluster/zones/zones.h"
#include "env/request.h"
#include "env/worker.h"
#include "kv/catalog_lease.h"
#include "kv/kv.h"
#include "env/spans.h"

enum {
    SECOND_US = 1000 * 1000,
    ANSWER_US = 2 * SECOND_US, /* also the pause after a failed census */
    RENEW_US = 10 * SECOND_US, /* only a new census shows that listeners have left */
    LOCK_US = 10 * SECOND_US,
    SYSTEM_GENERATION = 0x35,
};

static const char lock_bytes[] = {KEY_SPACE_SYSTEM, LEASED_DESCRIPTORS, 0};
static const char generation_bytes[] = {KEY_SPACE_SYSTEM, SYSTEM_GENERATION};

#define LOCK_KEY       slice_make(lock_bytes, sizeof lock_bytes)
#define GENERATION_KEY slice_make(generation_bytes, sizeof generation_bytes)

struct census {
    struct env        *env;
    struct txn_system *txns;
    struct kv         *kv;
    census_list_fn    *list;
    void              *ctx;

    struct channel_set denied;
    uint64_t           answers; /* how many this node has given */

    /* The last completed census. */
    struct channel_set heard;
    int64_t            generation; /* 0: there is none */
    uint64_t           leased;     /* kv_leased_lock() before the generation was last confirmed */

    /* The next census. */
    struct fiber      *fiber;   /* NULL: none has started yet */
    uint64_t           from_us; /* when it may begin; UINT64_MAX while one runs */
    uint64_t           question;
    struct umap        awaited; /* nodes, as a set */
    struct channel_set gathered;
    struct env_cond    answered;
};

/* ---- sets ---- */

void channel_set_add(struct channel_set *s, uint32_t database_oid, slice channel)
{
    uint32_t bit = crc32c(database_oid, channel.data, channel.size) % CHANNEL_BITS;

    s->bits[bit / 8] |= (uint8_t)(1 << bit % 8);
}

static bool sets_meet(const struct channel_set *a, const struct channel_set *b)
{
    uint8_t common = 0;

    for (size_t i = 0; i < sizeof a->bits; i++)
        common |= a->bits[i] & b->bits[i];
    return common != 0;
}

/* ---- on a node with listeners ---- */

/* Invariant 1. */
static void answer(struct census *c, struct channel_set *out)
{
    memset(out, 0, sizeof *out);
    c->list(c->ctx, out);
    for (size_t i = 0; i < sizeof out->bits; i++)
        c->denied.bits[i] |= (uint8_t)~out->bits[i];
    c->answers++;
}

static void send_answer(struct census *c, uint64_t node_id, uint64_t question)
{
    Notify__Message    m = NOTIFY__MESSAGE__INIT;
    struct channel_set own;

    answer(c, &own);
    m.answer = question;
    m.channels = (ProtobufCBinaryData){sizeof own.bits, own.bits};
    (void)rpc_send(kv_rpc(c->kv), node_id, RPC_NOTIFY, &m.base);
}

/* Taking the lock waits for the commits that rely on a census, and revokes the leased shared
 * locks. */
static status end_generation(struct census *c)
{
    struct kv_increment i = {.key = GENERATION_KEY, .delta = 1};
    struct txn         *t;
    status              st;

    TRY_RETURN(kv_increment(c->kv, &i));
    TRY_RETURN(txn_begin(c->txns, &(struct txn_options){.lock_timeout_us = LOCK_US}, &t));
    st = txn_lock(t, LOCK_KEY, LOCK_UPDATE, LOCK_WAIT, NULL);
    txn_free(t);
    return st;
}

status census_admit(struct census *c, const struct channel_set *channels)
{
    uint64_t answers = c->answers;
    int64_t  generation;
    bool     has_begun;

    if (!kv_has_catalog_leases(c->kv) || !sets_meet(channels, &c->denied))
        return STATUS_OK;
    TRY_RETURN(kv_register_holder(
        c->kv)); /* so that later censuses poll this node, even if it has just joined */
    TRY_RETURN(kv_counter_get(c->kv, GENERATION_KEY, &generation, &has_begun));
    if (has_begun)
        TRY_RETURN(end_generation(c));
    for (size_t i = 0; i < sizeof channels->bits; i++)
        c->denied.bits[i] &= answers == c->answers ? 0 : (uint8_t)~channels->bits[i];
    return STATUS_OK;
}

/* ---- taking a census ---- */

static bool is_gone(const struct census *c, uint64_t node_id)
{
    const struct zones *z = zones_of(c->txns);
    struct cluster_node n;

    return z != NULL && (cluster_has_left(zones_cluster(z), node_id) ||
                         (cluster_node(zones_cluster(z), node_id, &n) && n.state >= NODE_LOST));
}

static void ask(struct census *c, uint64_t node_id)
{
    Notify__Message m = NOTIFY__MESSAGE__INIT;

    m.question = c->question;
    if (node_id != kv_node_id(c->kv) && !is_gone(c, node_id) &&
        umap_put(&c->awaited, node_id, c) == NULL)
        (void)rpc_send(kv_rpc(c->kv), node_id, RPC_NOTIFY, &m.base);
}

/* Polls both lists. The stored list may have nodes that this node does not know yet, and may lack
 * nodes whose listeners predate the upgrade. */
static status ask_all(struct census *c)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), NULL);
    uint64_t                   *nodes = ARENA_ARRAY(a, uint64_t, KV_NODES_MAX);
    struct catalog_holder      *holders;
    size_t                      count;

    TRY_RETURN(kv_list_catalog_holders(c->kv, a, &holders, &count));
    c->question = env_rand64(c->env) | 1;
    umap_deinit(&c->awaited);
    umap_init(&c->awaited, env_heap(c->env));
    answer(c, &c->gathered);
    for (size_t i = 0; i < count; i++)
        ask(c, holders[i].node);
    for (size_t i = kv_nodes(c->kv, nodes, KV_NODES_MAX); i-- > 0;)
        ask(c, nodes[i]);
    return STATUS_OK;
}

static status take_census(struct census *c)
{
    struct kv_increment i = {.key = GENERATION_KEY, .delta = 1};
    int64_t             generation;
    bool                has_begun;

    TRY_RETURN(kv_counter_get(c->kv, i.key, &generation, &has_begun));
    if (!has_begun) {
        TRY_RETURN(kv_increment(c->kv, &i));
        TRY_RETURN(kv_counter_get(c->kv, i.key, &generation, &has_begun));
    }
    TRY_RETURN(ask_all(c));
    for (uint64_t until_us = env_deadline(c->env, ANSWER_US); umap_count(&c->awaited) > 0;)
        TRY_RETURN(env_wait_as(c->env, SPAN_SYSTEM_DATA, &c->answered, until_us));
    c->heard = c->gathered;
    c->leased = generation == c->generation ? c->leased : 0;
    c->generation = generation;
    return STATUS_OK;
}

static void census_main(struct env *env, void *arg)
{
    struct census *c = arg;
    status         st = take_census(c);

    c->from_us = env_deadline(env, st_ok(st) ? RENEW_US : ANSWER_US);
    st_clear(st);
}

static void start_if_due(struct census *c)
{
    struct fiber *ended = c->fiber;

    if (env_mono_us(c->env) < c->from_us)
        return;
    c->fiber = NULL;
    st_clear(env_spawn_service(c->env, "census", census_main, c, &c->fiber));
    if (c->fiber != NULL)
        c->from_us = UINT64_MAX;
    if (ended != NULL)
        fiber_join(ended);
}

bool census_receive(struct census *c, uint64_t node_id, const Notify__Message *m)
{
    if (m->question != 0 && kv_has_catalog_leases(c->kv))
        send_answer(c, node_id, m->question);
    if (m->answer != 0 && m->answer == c->question && m->channels.len == sizeof c->gathered.bits &&
        umap_remove(&c->awaited, node_id) != NULL) {
        for (size_t i = 0; i < m->channels.len; i++)
            c->gathered.bits[i] |= m->channels.data[i];
        env_signal(c->env, &c->answered);
    }
    return m->question != 0 || m->answer != 0;
}

/* ---- at commit ---- */

bool census_is_used(const struct census *c)
{
    return !on_worker() && rpc_farthest_us(kv_rpc(c->kv)) > 0 && kv_has_catalog_leases(c->kv);
}

static bool lacks(const struct census *c, const struct channel_set *channels)
{
    return c->generation != 0 && !sets_meet(channels, &c->heard);
}

/* If the lease has held the lock continuously, the generation cannot have changed. */
static status confirm(struct census *c, struct txn *t, const struct channel_set *channels,
                      bool *out)
{
    uint64_t leased;
    int64_t  generation = 0;
    bool     has_begun;

    TRY_RETURN(txn_lock(t, LOCK_KEY, LOCK_KEY_SHARE, LOCK_WAIT, NULL));
    leased = kv_leased_lock(c->kv, LOCK_KEY);
    if (leased == 0 || leased != c->leased) {
        TRY_RETURN(kv_counter_get(c->kv, GENERATION_KEY, &generation, &has_begun));
        c->leased = leased;
        if (generation != c->generation && c->generation != 0) {
            c->generation = 0;
            c->from_us = c->from_us == UINT64_MAX ? UINT64_MAX : 0;
        }
    }
    *out = lacks(c, channels);
    return STATUS_OK;
}

/* Uses a separate transaction: one without writes takes effect immediately, and may be unable to
 * take locks. */
static status confirm_apart(struct census *c, const struct channel_set *channels, bool *out)
{
    struct txn *t;
    status      st;

    TRY_RETURN(txn_begin(c->txns, NULL, &t));
    st = confirm(c, t, channels, out);
    txn_free(t);
    return st;
}

status census_is_unheard(struct census *c, struct txn *t, const struct channel_set *channels,
                         bool *out)
{
    *out = false;
    if (lacks(c, channels))
        TRY_RETURN(txn_has_writes(t) ? confirm(c, t, channels, out)
                                     : confirm_apart(c, channels, out));
    if (!*out)
        start_if_due(c);
    return STATUS_OK;
}

/* ---- lifecycle ---- */

struct census *census_new(struct env *env, struct txn_system *txns, census_list_fn *list, void *ctx)
{
    struct census *c = heap_must_alloc(env_heap(env), 1, sizeof *c);

    c->env = env;
    c->txns = txns;
    c->kv = txn_system_kv(txns);
    c->list = list;
    c->ctx = ctx;
    memset(&c->denied, 0xff, sizeof c->denied);
    umap_init(&c->awaited, env_heap(env));
    env_cond_init(&c->answered);
    return c;
}

void census_free(struct census *c)
{
    if (c == NULL)
        return;
    if (c->fiber != NULL) {
        fiber_cancel(c->fiber);
        fiber_join(c->fiber);
    }
    umap_deinit(&c->awaited);
    env_cond_deinit(&c->answered);
    heap_free(c);
}
