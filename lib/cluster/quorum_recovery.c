#include "cluster/quorum_recovery.h"

#include "base/log.h"
#include "base/search.h"
#include "cluster/version.h"
#include "env/fiber_stop.h"

enum {
    LOOK_US = 200 * 1000, /* while some node is lost */
    LOOK_MAX_US = 5 * 1000 * 1000,
    BACKOFF_RATIO = 100, /* pause for 1/N of the time since the last loss */
    IDLE_US = 1000 * 1000 * 1000,
    NODES_MAX = 64, /* lost at the same time */
};

struct recovery {
    struct env        *env;
    struct cluster    *cluster;
    struct store      *store;
    struct ranges     *ranges;
    struct txn_system *txns;
    struct fiber      *fiber;
    struct env_cond    wake;
    bool               stopping;
    uint64_t           lost[NODES_MAX];
    size_t             lost_count;
    uint64_t           changed_us; /* when that count last changed */
};

/* Whether a log that ends there has the committed entry (leader completeness, Raft §5.4.3). */
static bool has_entry(const struct range_state *s, uint64_t index, uint64_t term)
{
    return s->last >= index && s->last_term >= term;
}

bool recovery_allows(const struct range_state *own, const struct range_state *others, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const struct range_state *o = &others[i];

        /* A lagging replica may have a configuration in which no current replica appears, or keys
         * that now belong to another range. */
        if (o->desc.generation > own->desc.generation || o->applied < o->commit)
            return false;
        if (o->desc.id == own->desc.id && !has_entry(own, o->commit, o->commit_term))
            return false;
    }
    return true;
}

/* ---- detection ---- */

static void read_lost(struct recovery *r)
{
    struct cluster_node n;
    size_t              before = r->lost_count;

    r->lost_count = 0;
    for (uint64_t id = 0; r->lost_count < NODES_MAX && cluster_next_node(r->cluster, id, &n);
         id = n.id)
        if (n.state == NODE_LOST)
            r->lost[r->lost_count++] = n.id;
    if (r->lost_count != before)
        r->changed_us = env_mono_us(r->env);
}

static bool is_lost(const struct recovery *r, uint64_t node_id)
{
    return u64s_contain(r->lost, r->lost_count, node_id);
}

/* Whether the voters of one half of the configuration can never be a majority again. */
static bool has_lost_quorum(const struct range_survivors *s, enum replica_type half)
{
    const struct range_desc *d = &s->own.desc;
    size_t                   all = 0, left = 0;

    for (size_t i = 0; i < d->replica_count; i++) {
        if (d->replicas[i].type != REPLICA_VOTER && d->replicas[i].type != half)
            continue;
        all++;
        left += !u64s_contain(s->gone, s->gone_count, d->replicas[i].node_id);
    }
    return left <= all / 2;
}

static bool may_need_help(const struct recovery *r, const struct range_info *info)
{
    bool is_led = info->leader_node != 0 && info->leader_node != cluster_self(r->cluster) &&
                  !is_lost(r, info->leader_node);

    return !info->leaseholder && !is_led;
}

/* ---- recovery ---- */

static bool has_split_off(const struct range_desc *d, const struct range_desc *own)
{
    return d->generation > own->generation && !range_desc_has(d, own->start);
}

/* The keys of the ranges that have split off. The counter of range ids may be unavailable, so a new
 * range gets a random id far above it. */
static struct ceded_keys find_ceded(const struct recovery *r, struct arena *a,
                                    const struct range_survivors *s)
{
    enum { RANDOM_IDS = 1 << 30 };
    struct ceded_keys out = {0};

    for (const struct range_state *x = s->others; x < s->others + s->count; x++) {
        if (has_split_off(&x->desc, &s->own.desc))
            out.keys = span_list_union(a, out.keys, range_desc_spans(a, &x->desc));
    }
    for (const struct range_state *x = s->others; x < s->others + s->count; x++) {
        if (!has_split_off(&x->desc, &s->own.desc))
            continue;
        if (slice_eq(x->desc.start, out.keys.spans->start))
            out.first_id = x->desc.id;
        if (slice_eq(x->desc.end, out.keys.spans->end))
            out.rest_id = x->desc.right_id;
    }
    if (out.keys.count > 0 && out.rest_id == 0)
        out.rest_id = RANDOM_IDS + env_rand_below(r->env, RANDOM_IDS);
    return out;
}

/* Returns the number of states that remain, without the ranges that have split off. */
static size_t cede_keys(struct recovery *r, struct arena *a, struct range_survivors *s)
{
    struct ceded_keys keys = find_ceded(r, a, s);
    size_t            kept = 0;

    /* Live nodes would vote in a new range, which would then serve keys that it must cede too. */
    if (keys.keys.count == 0 ||
        (keys.keys.count > 1 && s->has_missed_removal && !gate_is_open(r->txns, GATE_RANGE_SPANS)))
        return s->count;
    for (size_t i = 0; i < s->count; i++)
        if (!has_split_off(&s->others[i].desc, &s->own.desc))
            s->others[kept++] = s->others[i];
    if (recovery_allows(&s->own, s->others, kept))
        store_cede_keys(r->store, s->own.desc.id, &keys);
    return kept;
}

static bool is_current(const struct recovery *r, const struct range_desc *d)
{
    struct range_info now;

    return store_range(r->store, d->id, &now) && now.desc->generation == d->generation;
}

static void help(struct recovery *r, uint64_t range_id)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(r->env), NULL);
    struct range_survivors      s;
    uint64_t                    term = 0;
    status                      st = ranges_ask_all(r->ranges, a, range_id, &s);

    if (!st_ok(st)) { /* a node that is not lost did not respond, or the range is gone */
        st_clear(st);
        return;
    }
    if (!has_lost_quorum(&s, REPLICA_INCOMING) && !has_lost_quorum(&s, REPLICA_OUTGOING))
        return;
    for (size_t i = 0; i < s.count; i++)
        term = MAX(term, s.others[i].term);
    if (!recovery_allows(&s.own, s.others, cede_keys(r, a, &s)) || !is_current(r, &s.own.desc))
        return;
    log_warn(env_log(r->env), "a range continues without the nodes that were declared lost",
             kv_u64("range", range_id), kv_u64("last", s.own.last));
    store_declare_lost(r->store, range_id, s.gone, s.gone_count, term);
    if (s.has_missed_removal)
        store_drop_lost(r->store, range_id);
}

static void look(struct recovery *r)
{
    SCOPED(buf) struct buf position = {0};
    struct range_info      info;

    buf_init(&position, env_heap(r->env));
    while (!r->stopping && store_next_range(r->store, &position, &info)) {
        if (may_need_help(r, &info))
            help(r, info.desc->id);
    }
}

/* Each round asks all nodes about each leaderless range, so back off if a range does not recover. */
static uint64_t pause_us(const struct recovery *r)
{
    if (r->lost_count == 0)
        return IDLE_US;
    uint64_t us = (env_mono_us(r->env) - r->changed_us) / BACKOFF_RATIO;

    return MIN(MAX(us, (uint64_t)LOOK_US), (uint64_t)LOOK_MAX_US);
}

static void recovery_main(struct env *env, void *arg)
{
    struct recovery *r = arg;

    while (!r->stopping) {
        read_lost(r);
        if (r->lost_count > 0)
            look(r);
        st_clear(env_wait(env, &r->wake, env_deadline(env, pause_us(r))));
    }
}

/* ---- lifecycle ---- */

static void on_change(void *ctx, uint64_t node_id, const char *setting)
{
    struct recovery *r = ctx;

    (void)node_id;
    (void)setting;
    env_signal(r->env, &r->wake);
}

static void recovery_free(struct recovery *r)
{
    env_cond_deinit(&r->wake);
    heap_free(r);
}

status recovery_start(struct env *env, struct cluster *cluster, struct store *store,
                      struct ranges *ranges, struct txn_system *txns, struct recovery **out)
{
    struct recovery *r = heap_must_alloc(env_heap(env), 1, sizeof *r);
    status           st;

    *r = (struct recovery){
        .env = env, .cluster = cluster, .store = store, .ranges = ranges, .txns = txns};
    env_cond_init(&r->wake);
    st = env_spawn(env, "recovery", recovery_main, r, &r->fiber);
    if (!st_ok(st)) {
        recovery_free(r);
        return st;
    }
    cluster_on_change(cluster, on_change, r);
    *out = r;
    return STATUS_OK;
}

void recovery_stop(struct recovery *r)
{
    if (r == NULL)
        return;
    r->stopping = true;
    fiber_stop(r->fiber);
    cluster_off_change(r->cluster, r);
    recovery_free(r);
}
