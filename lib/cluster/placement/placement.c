#include "cluster/placement/placement.h"

#include <string.h>

#include "cluster/placement/allocator_internal.h"
#include "cluster/placement/placement_internal.h"
#include "cluster/settings.h"
#include "range/replica/snapshot_pace.h"
#include "range/knobs.h"
#include "env/cpu.h"
#include "env/disk_stall.h"
#include "kv/switches.h"
#include "range/replica/slow_disk.h"
#include "storage/history.h"
#include "storage/block_slice.h"

enum {
    BALANCED_SYNC_MAX_US = 500 * 1000, /* a lease transfer stalls its range for about five syncs */
    RATE_MIB_MAX = 1 << 20,
    WINDOW_MS_MIN = 100,
    LIVE_SILENCE_US = 3 * 1000 * 1000, /* gossip arrives once a second */
    KEEP_US = 2 * 1000 * 1000,         /* until gossip shows the effect of a move on a node */
    PATIENT_WINDOWS = 3,               /* of overload, if the long-term load does not confirm it */
    IDLE_SIZE_WINDOWS = 6,
    DOUBLINGS_MAX = 6,
    QUIET_PARTS = 50, /* divides range.busy_cpu_us */
    FAVOURITE_PERCENT = 40,
    CLIENT_PERCENT = 75,
    SOLE_CLIENT_PERCENT = 90, /* so high that it is no chance, and tied ranges will move too */
    CLIENT_WINDOWS = 3,
    SUDDEN_QUIETS = 5, /* times the work of a quiet range: such clients need not wait */
    PARTNER_PERCENT = 50,
    PARTNER_POINTS = 20, /* above range.straddle_percent, or the lease might move back */
    PARTNER_LEAD = 3,    /* times this node's pull, or a table that both write would bounce */
    IDLE_PARTS = 16,     /* if fewer of the samples are young, the load has ended */
    TIE_SAMPLES = 8,
    DOUBT_SAMPLES = 3, /* bias towards this node: the first samples of an even load may be skewed */
    TIE_WINDOWS = 2,   /* how long a tie outlasts its evidence */
    BYTES_PER_US = 128,
    LAG_ENTRIES = 1024,
    SURVEY_US = 10 * 1000, /* how long placement_survey() reuses the nodes */
};

#define X(...) METRIC_DESC(struct placement_metrics, __VA_ARGS__)
static const struct metric_desc metric_descs[] = {PLACEMENT_METRICS(X)};
#undef X

/* ---- settings ---- */

/* Clamp the value, whatever gossip says. */
static uint64_t setting(const struct placement *p, const char *name, uint64_t least, uint64_t most)
{
    uint64_t value = cluster_setting_number(p->o.cluster, name);

    return MIN(MAX(value, least), most);
}

static void read_settings(struct placement *p)
{
    p->settings_serial = cluster_settings_serial(p->o.cluster);
    queue_invalidate(&p->queue);
    p->settings = (struct placement_settings){
        .window_us = 1000 * setting(p, "range.load_window_ms", WINDOW_MS_MIN, UINT32_MAX),
        .dead_after_us = 1000 * setting(p, "node.dead_after_ms", 0, UINT32_MAX),
        .hold_us = 1000 * setting(p, "range.hold_ms", 0, UINT32_MAX),
        .keep_splits_us = 1000 * setting(p, "range.keep_splits_ms", 0, UINT32_MAX),
        .split_size = setting(p, "range.split_kib", 0, UINT32_MAX) << 10,
        .table_size = setting(p, "range.split_table_kib", 0, UINT32_MAX) << 10,
        .merge_size = setting(p, "range.merge_kib", 0, UINT32_MAX) << 10,
        .replicas = setting(p, "range.replicas", 0, REPLICAS_MAX),
        .straddle_percent = (unsigned)setting(p, "range.straddle_percent", 0, 100),
        .split_by_load = setting(p, "range.split_by_load", 0, 1) != 0,
        .has_families = setting(p, "range.move_tenants", 0, 1) != 0,
        .heeds_host = setting(p, "range.split_by_load", 0, 2) < 2};
    if (!p->settings.has_families)
        family_record_keep(p, SLICE_EMPTY);
    p->policy.balance = setting(p, "range.balance", 0, 1) != 0;
    p->policy.balance_load = setting(p, "range.balance_by_load", 0, 1) != 0;
    p->policy.follow_clients = setting(p, "range.follow_clients", 0, 1) != 0;
    p->policy.pinned = setting(p, "range.pin_leases", 0, UINT64_MAX);
    p->policy.busy_cpu_us = setting(p, "range.busy_cpu_us", 1, UINT32_MAX);
    kv_set_switches(p->o.kv,
                    (struct kv_switches){
                        .no_batches = setting(p, "node.batch_requests", 0, 1) == 0,
                        .no_cached_locks = setting(p, "node.cache_table_locks", 0, 1) == 0,
                        .no_read_leases = setting(p, "node.follower_reads", 0, 1) == 0,
                        .no_closed_timestamps = setting(p, "node.closed_timestamps", 0, 1) == 0,
                        .no_worker_reads = setting(p, "node.worker_reads", 0, 1) == 0,
                        .no_worker_locks = setting(p, "node.worker_locks", 0, 1) == 0});
    engine_write_columns(p->o.engine, setting(p, "node.column_blocks", 0, 1) != 0);
    engine_skip_history(p->o.engine, setting(p, "node.skip_history", 0, 1) != 0);
    store_set_snapshot_rate(p->o.store, setting(p, "snapshot.rate_mib", 1, RATE_MIB_MAX) << 20);
    if (setting(p, "snapshot.adaptive", 0, 2) >=
        (cluster_setting_is_default(p->o.cluster, "snapshot.rate_mib") ? 1 : 2))
        store_adapt_snapshot_rate(p->o.store, setting(p, "snapshot.rate_mib", 1, RATE_MIB_MAX)
                                                  << 20);
}

/* ---- nodes ---- */

static void note_state(const struct placement *p, const struct cluster_node *n,
                       struct allocator_node *out)
{
    uint64_t silence =
        n->id == p->self ? 0 : MIN(n->silence_us, store_silence_us(p->o.store, n->id));

    /* Without heartbeats, only gossip tells. */
    out->live = silence < (replicator_health(store_replicator(p->o.store), n->id) == PEER_UNKNOWN
                               ? cluster_silence_max_us(p->o.cluster)
                               : LIVE_SILENCE_US);
    out->dead = silence != UINT64_MAX && silence > p->settings.dead_after_us;
    out->slow = store_has_slow_disk(p->o.store, n->id);
    out->draining = n->state == NODE_DRAINING || out->slow;
    out->outlier = n->load.health.is_outlier;
    out->leaving = n->state >= NODE_DECOMMISSIONING;
}

static void read_node(struct placement *p, const struct cluster_node *n, size_t at)
{
    if (p->nodes[at].id != n->id || env_mono_us(p->env) >= p->kept_until_us[at]) {
        p->kept_until_us[at] = 0;
        p->nodes[at] = (struct allocator_node){.id = n->id,
                                               .strained = n->load.strained,
                                               .ranges = n->load.ranges,
                                               .leases = n->load.leases,
                                               .bytes_used = n->load.used,
                                               .bytes_available = n->load.available,
                                               .cpu_us = n->load.cpu_us,
                                               .lasting_cpu_us = n->load.lasting_cpu_us,
                                               .writes = n->load.writes};
    }
    p->nodes[at].locality = arena_strdup(p->texts, n->locality);
    p->nodes[at].machine = arena_strdup(p->texts, n->machine);
    note_state(p, n, &p->nodes[at]);
}

static void update_copysets(struct placement *p)
{
    struct heap         *heap = env_heap(p->env);
    struct copyset_node *all =
        heap_must_alloc(heap, cluster_node_count(p->o.cluster) + 1, sizeof *all);
    size_t              count = 0;
    struct cluster_node n;

    for (uint64_t id = 0; cluster_next_node(p->o.cluster, id, &n); id = n.id) {
        const struct allocator_node *x = allocator_find(p->nodes, p->node_count, n.id);

        all[count++] =
            (struct copyset_node){n.id, n.locality, x == NULL || x->dead || x->leaving, n.machine};
    }
    copysets_free(p->copysets);
    p->copysets = copysets_new(heap, all, count);
    heap_free(all);
}

/* Load changes all the time, and is left to the scan. */
static void note_state_changes(struct placement *p)
{
    uint64_t hash = 0;

    for (const struct allocator_node *n = p->nodes; n < p->nodes + p->node_count; n++) {
        bool states[] = {n->live, n->dead, n->draining, n->leaving, is_disk_full(n), n->outlier};

        hash = hash_bytes(states, sizeof states, hash ^ n->id);
        hash = hash_bytes(n->locality, strlen(n->locality), hash);
        hash = hash_bytes(n->machine, strlen(n->machine), hash);
    }
    if (hash == p->states_hash)
        return;
    p->states_hash = hash;
    update_copysets(p);
    queue_invalidate(&p->queue);
}

static void read_nodes(struct placement *p)
{
    struct cluster_node n;
    size_t           capacity = MIN(cluster_node_count(p->o.cluster), (size_t)ALLOCATOR_NODES_MAX);
    struct gauge_fit fit = {0};
    const char      *host = "";

    if (capacity > p->node_capacity) {
        heap_free(p->nodes);
        heap_free(p->kept_until_us);
        p->nodes = heap_must_alloc(env_heap(p->env), capacity, sizeof *p->nodes);
        p->kept_until_us = heap_must_alloc(env_heap(p->env), capacity, sizeof *p->kept_until_us);
        p->node_capacity = capacity;
    }
    arena_reset(p->texts);
    p->node_count = 0;
    p->is_one_host = true;
    for (uint64_t id = 0; p->node_count < capacity && cluster_next_node(p->o.cluster, id, &n);
         id = n.id) {
        if (n.state == NODE_DECOMMISSIONED)
            continue;
        read_node(p, &n, p->node_count++);
        if (n.live)
            gauge_fit_add(&fit, n.load.work_us, n.load.cpu_us);
        if (p->node_count == 1)
            host = n.host;
        p->is_one_host &= strcmp(host, n.host) == 0;
    }
    p->gauge.cluster = fit;
    p->scale = gauge_fit_scale(&fit);
    p->mean_work_us = (uint64_t)(fit.work / MAX(fit.count, 1.0));
    p->nodes_read_us = env_mono_us(p->env);
}

struct allocator_node *placement_node(struct placement *p, uint64_t id)
{
    const struct allocator_node *found = allocator_find(p->nodes, p->node_count, id);
    struct allocator_node       *n = found != NULL ? &p->nodes[found - p->nodes] : NULL;

    if (n != NULL && id == p->self) {
        gauge_read(&p->gauge, n);
        n->strained = p->is_strained;
    }
    return n;
}

void placement_keep(struct placement *p, const struct allocator_node *n)
{
    p->kept_until_us[n - p->nodes] = env_deadline(p->env, KEEP_US);
}

/* A burst is no reason to move anything, however long it shows in the smoothed value. A dip, such
 * as a move causes, does not end an overload. Load received from another node does not count as a
 * burst. A small excess may be chance, so it only prolongs an overload. */
static void judge_strain(struct placement *p, const struct allocator_node *self)
{
    uint64_t now_us = env_mono_us(p->env), window_us = p->settings.window_us;
    bool     is_given = p->gained_us != 0 && now_us - p->gained_us < PATIENT_WINDOWS * window_us;
    uint64_t windows =
        is_given || self->lasting_cpu_us > p->policy.mean_lasting_cpu_us ? 1 : PATIENT_WINDOWS;

    if (allocator_is_above(&p->policy, self) && p->gauge.last_cpu_us > self->cpu_us / 2 &&
        (p->is_strained || is_given || allocator_is_clearly_above(&p->policy, self)) &&
        !placement_is_paused(p)) {
        p->above_from_us = p->above_from_us != 0 ? p->above_from_us : now_us;
        p->above_last_us = now_us;
        if (!p->is_strained && now_us - p->above_from_us >= windows * window_us) {
            p->is_strained = true;
            p->split_us = now_us;
        }
        p->policy.keeps_ties = !p->is_strained || now_us - p->split_us < window_us / 4;
        p->policy.is_saturated = gauge_is_saturated(&p->gauge);
    } else if (now_us - p->above_last_us > window_us / 2) {
        p->above_from_us = 0;
        p->is_strained = false;
        p->policy.keeps_ties = true;
    }
}

static void judge_busy(struct placement *p, const struct allocator_node *self)
{
    if (MAX(self->cpu_us, p->policy.mean_cpu_us) < p->policy.busy_cpu_us)
        p->busy_us = 0;
    else if (p->busy_us == 0)
        p->busy_us = env_mono_us(p->env);
}

bool placement_is_busy(const struct placement *p)
{
    return p->busy_us != 0 && env_mono_us(p->env) - p->busy_us >= p->settings.window_us;
}

static void judge_host(struct placement *p)
{
    if (p->is_one_host && p->is_active &&
        gauge_fills_host(&p->gauge, p->policy.mean_cpu_us * p->node_count, env_core_count(p->env)))
        p->full_until_us = p->advanced_us + PATIENT_WINDOWS * p->settings.window_us;
}

void placement_tell_load(const struct placement *p, struct cluster_load *out)
{
    const struct allocator_node *self = allocator_find(p->nodes, p->node_count, p->self);

    if (self == NULL || !p->is_active)
        return;
    out->cpu_us = self->cpu_us;
    out->lasting_cpu_us = self->lasting_cpu_us;
    out->writes = self->writes;
    out->work_us = p->gauge.work_us;
    out->strained = p->is_strained;
}

/* ---- tracked ranges ---- */

void placement_set_text(const struct placement *p, char **field, const char *text)
{
    heap_free(*field);
    *field = text != NULL ? heap_strdup(env_heap(p->env), text) : NULL;
}

struct tracked_range *placement_track(struct placement *p, uint64_t range_id)
{
    struct tracked_range *n = umap_get(&p->tracked, range_id);

    if (n == NULL) {
        n = heap_must_alloc(env_heap(p->env), 1, sizeof *n);
        n->id = range_id;
        n->known_us = n->used_us = env_mono_us(p->env);
        list_init(&n->link);
        queue_put(&p->queue, &n->link, QUEUE_CHANGED, false);
        umap_put(&p->tracked, range_id, n);
    }
    return n;
}

static void on_range_change(void *placement, uint64_t range_id)
{
    struct placement *p = placement;

    queue_put(&p->queue, &placement_track(p, range_id)->link, QUEUE_CHANGED, false);
}

static void track_leader(void *placement, const struct range_desc *d, UNUSED uint64_t term,
                         UNUSED bool has_lease)
{
    on_range_change(placement, d->id);
}

/* The number of samples is bounded, so this does not depend on the number of ranges. */
static void queue_sampled(struct placement *p)
{
    struct range_info      info;
    struct kv_span         span;
    const struct load_key *key = load_next_key(p->load, SLICE_EMPTY);

    while (key != NULL) {
        char  after[LOAD_KEY_SIZE_MAX + 1] = {0};
        slice from = slice_make(memcpy(after, key->data, key->size), key->size + 1U);

        if (store_range_of(p->o.store, load_key_slice(key), &info) &&
            range_desc_span_at(info.desc, load_key_slice(key), &span)) {
            from = span.end;
            if (info.leaseholder)
                queue_put(&p->queue, &placement_track(p, info.desc->id)->link, QUEUE_CHANGED,
                          false);
        }
        key = from.size > 0 ? load_next_key(p->load, from) : NULL;
    }
}

static void tracked_range_free(struct tracked_range *n)
{
    list_remove(&n->link);
    heap_free(n->last);
    heap_free(n->advice);
    heap_free(n->rule);
    heap_free(n);
}

bool placement_is_manual(const struct placement *p, const struct tracked_range *n)
{
    uint64_t now_us = env_mono_us(p->env);

    return now_us < n->held_until_us ||
           (n->manual_us != 0 && now_us - n->manual_us < p->settings.hold_us);
}

bool placement_is_resting(const struct placement *p, const struct tracked_range *n)
{
    return n->moves > 0 && env_mono_us(p->env) - n->moved_us <
                               p->settings.window_us << MIN(n->moves - 1, (uint64_t)DOUBLINGS_MAX);
}

/* The most estimated work per second of a quiet range. */
static uint64_t quiet_us(const struct placement *p)
{
    return gauge_cpu_of(&p->gauge, p->policy.busy_cpu_us / QUIET_PARTS);
}

bool placement_is_quiet(const struct placement *p, const struct tracked_range *n)
{
    return n->is_led && !placement_is_manual(p, n) &&
           env_mono_us(p->env) - n->known_us >= LOAD_WINDOWS * p->settings.window_us &&
           MAX(n->sum.cpu_us, n->sum.lasting_cpu_us) <= quiet_us(p);
}

/* A leader whose support has lapsed may get its lease back without an event. */
void placement_release(struct placement *p, struct tracked_range *n)
{
    struct range_info info;

    n->is_led = false;
    if (env_mono_us(p->env) < n->told_until_us ||
        (store_range(p->o.store, n->id, &info) && info.raft.role == RAFT_LEADER))
        queue_put(&p->queue, &n->link, QUEUE_WATCHED, false);
    else if (placement_is_manual(p, n))
        queue_put(&p->queue, &n->link, QUEUE_SETTLED, false);
    else
        tracked_range_free(umap_remove(&p->tracked, n->id));
}

void placement_refresh(struct placement *p)
{
    uint64_t                     now_us = env_mono_us(p->env);
    const struct allocator_node *self;

    if (p->settings_serial != cluster_settings_serial(p->o.cluster))
        read_settings(p);
    read_nodes(p);
    p->is_active = p->node_count > 1;
    note_state_changes(p);
    p->policy.has_slow_disks = env_peer_disk_delay_us(p->env) > BALANCED_SYNC_MAX_US;
    if (now_us - p->advanced_us >= placement_tick_us(p)) {
        uint64_t served_us = p->is_active ? load_advance(p->load, p->settings.window_us) : 0;

        metric_add(&p->metrics.work, gauge_advance(&p->gauge, served_us, p->settings.window_us));
        metric_set(&p->metrics.cpu, (int64_t)p->gauge.threads_us / 1000);
        p->advanced_us = now_us;
        queue_tick(&p->queue);
        queue_sampled(p);
        judge_host(p);
    }
    self = placement_node(p, p->self);
    allocator_survey(&p->policy, p->nodes, p->node_count);
    if (self == NULL || !p->is_active)
        return;
    judge_strain(p, self);
    judge_busy(p, self);
}

/* ---- one range ---- */

void placement_size(struct placement *p, struct tracked_range *n)
{
    uint64_t           now_us = env_mono_us(p->env), window_us = p->settings.window_us;
    struct range_info  info;
    struct range_desc *d;
    uint64_t           due_us;

    if (!store_range(p->o.store, n->id, &info) || !info.leaseholder)
        return;
    due_us = info.raft.applied != n->sized_index ? window_us / 2 : IDLE_SIZE_WINDOWS * window_us;
    if (info.desc->generation == n->generation && now_us - n->sized_us < due_us)
        return;
    n->sized_index = info.raft.applied;
    d = range_desc_copy(env_heap(p->env), info.desc);
    n->generation = d->generation;
    n->sized_us = now_us;
    n->weighed_us = 0;
    n->load.bytes = store_range_size(p->o.store, d);
    heap_free(d);
}

struct load_sample *placement_samples(const struct placement *p, struct arena *a,
                                      const struct range_desc *d, size_t *count)
{
    struct load_sample *samples = arena_alloc(a, SPLITTER_SAMPLES * sizeof *samples);

    *count = load_pick(p->load, d, true, samples, SPLITTER_SAMPLES);
    return samples;
}

/* Samples count as recent for one window after their load has ended. A move based on them would be
 * useless, and count-based rebalancing would undo it. A stray request does not revive them. */
static bool is_in_use(const struct tracked_range *n)
{
    return n->sum.young_samples * IDLE_PARTS > n->sum.samples;
}

/* The node that leads the key, if the key is outside the range and has a replica here; otherwise
 * 0. */
static uint64_t other_leader(const struct placement *p, const struct range_desc *d,
                             const struct load_key *key)
{
    struct range_info info;

    if (range_desc_has(d, load_key_slice(key)) ||
        !store_range_of(p->o.store, load_key_slice(key), &info))
        return 0;
    return info.leaseholder ? p->self : info.leader_node;
}

static bool is_of_table(const struct load_sample *s)
{
    return splitter_table_of(load_key_slice(&s->key)).size > 0;
}

static bool is_tied_here(const struct placement *p, const struct range_desc *d,
                         const struct load_sample *s)
{
    return other_leader(p, d, &s->low) == p->self || other_leader(p, d, &s->high) == p->self ||
           (s->next.size > 0 && other_leader(p, d, &s->next) == p->self);
}

/* Only the first key of a commit attracts other ranges. So two ranges never swap their nodes, and a
 * table that all transactions read does not attract all the others. */
static uint64_t drawing_node(const struct placement *p, const struct range_desc *d,
                             const struct load_sample *s)
{
    return (s->coaccess & LOAD_WRITES_LOW) != 0 ? other_leader(p, d, &s->low) : 0;
}

/* The other node that attracts a majority of the samples, if any (Boyer-Moore vote). */
static uint64_t elect_partner(const struct placement *p, const struct range_desc *d,
                              const struct load_sample *samples, size_t count)
{
    uint64_t elected = 0, lead_us = 0;

    for (const struct load_sample *s = samples; s < samples + count; s++) {
        uint64_t node_id = drawing_node(p, d, s);

        if (node_id == elected) {
            lead_us += s->weight_us;
        } else if (lead_us >= s->weight_us) {
            lead_us -= s->weight_us;
        } else {
            elected = node_id;
            lead_us = s->weight_us - lead_us;
        }
    }
    return elected != p->self ? elected : 0;
}

/* System keys follow the table in their range. */
static size_t skip_system(const struct load_sample **samples, size_t count)
{
    while (count > 0 && !is_of_table(*samples) && is_of_table(&(*samples)[count - 1])) {
        ++*samples;
        count--;
    }
    return count;
}

/* A read-only table ties less strongly, because separating it adds no cost to commits. */
static bool show_tie(const struct placement *p, const struct range_desc *d,
                     const struct load_sample *samples, size_t count)
{
    uint64_t all_us = 0, here_us = 0;
    bool     is_written = false;

    count = skip_system(&samples, count);
    for (const struct load_sample *s = samples; s < samples + count; s++) {
        all_us += s->weight_us;
        is_written |= s->bytes > 0 && is_of_table(s);
        here_us += is_tied_here(p, d, s) ? s->weight_us : 0;
    }
    return 100 * here_us > (is_written ? 1 : 2) * p->settings.straddle_percent * all_us;
}

static uint64_t find_partner(const struct placement *p, const struct range_desc *d,
                             const struct load_sample *samples, size_t count)
{
    uint64_t there = elect_partner(p, d, samples, count), all_us = 0, there_us = 0, kept_us = 0;
    unsigned percent =
        MAX(p->settings.straddle_percent + PARTNER_POINTS, (unsigned)PARTNER_PERCENT);

    count = skip_system(&samples, count);
    for (const struct load_sample *s = samples; s < samples + count; s++) {
        uint64_t node_id = drawing_node(p, d, s);

        all_us += s->weight_us;
        there_us += node_id == there ? s->weight_us : 0;
        kept_us += node_id == p->self ? s->weight_us : 0;
    }
    kept_us += DOUBT_SAMPLES * all_us / count;
    return 100 * there_us > percent * all_us && there_us > PARTNER_LEAD * kept_us ? there : 0;
}

/* A range with little work may still take part in many transactions, so its older samples can tie
 * it. They may come from a bulk load, or from before the range moved here, so they neither untie it
 * nor move it away. */
static void find_ties(const struct placement *p, const struct range_desc *d,
                      struct allocator_load *out)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(p->env), NULL);
    size_t                      count;
    struct load_sample         *samples = placement_samples(p, a, d, &count);

    out->is_tied = show_tie(p, d, samples, count);
    if (count >= TIE_SAMPLES) {
        out->partner = find_partner(p, d, samples, count);
    } else if (!out->is_tied) {
        count = load_pick(p->load, d, false, samples, TIE_SAMPLES);
        out->is_tied = show_tie(p, d, samples, count);
    }
}

/* Clients need a long time to attract a lease, but not to keep one. An overloaded node does not
 * wait. Otherwise it would shed the lease, or parts of the range, to nodes that then lose them to
 * these clients. Nor does a family in a busy cluster. But one window may favor any of a few clients,
 * so a range that has moved before needs more evidence. */
static uint64_t find_client(const struct placement *p, const struct tracked_range *n,
                            bool is_family)
{
    const struct load_sum *s = &n->sum;
    unsigned               percent = n->load.is_tied ? SOLE_CLIENT_PERCENT : CLIENT_PERCENT;
    bool                   is_lasting =
        s->lasting_percent >= percent && s->client_us >= CLIENT_WINDOWS * p->settings.window_us;
    bool is_urgent = (p->is_strained && !n->load.is_tied) || (is_family && placement_is_busy(p));

    /* A few long transactions may be a report, which visits all ranges of a family. */
    if (s->client_percent < percent ||
        (is_family && n->load.favourite == 0 && s->client != p->self))
        return 0;
    if (s->client == p->self || is_lasting)
        return s->client;
    return is_urgent && (n->moves == 0 || s->client_percent >= SOLE_CLIENT_PERCENT) ? s->client : 0;
}

/* A transfer to a replica takes milliseconds, and spares a busy node most of its messages. A bulk
 * load has few of them, and its followers lag. */
static bool may_follow_at_once(const struct placement *p, const struct range_desc *d,
                               const struct load_sum *s)
{
    return p->gauge.last_cpu_us >= p->policy.busy_cpu_us &&
           s->latest_requests_us > SUDDEN_QUIETS * quiet_us(p) &&
           range_desc_on_node(d, s->latest_client) != NULL;
}

static uint64_t scaled(const struct placement *p, uint64_t estimate_us)
{
    return gauge_load_of(&p->gauge, (uint64_t)((double)estimate_us * p->scale));
}

static void add_load(const struct placement *p, const struct load_sum *s,
                     struct allocator_load *out)
{
    out->lease_cpu_us += scaled(p, s->cpu_us);
    out->lasting_cpu_us += scaled(p, s->lasting_cpu_us);
    out->replica_cpu_us += scaled(p, s->writes * GAUGE_APPLY_US + s->bytes / BYTES_PER_US);
    out->writes += s->writes;
}

/* A lagging replica that got the lease could not serve until it had caught up. */
static unsigned find_lagging(const struct placement *p, const struct range_info *info)
{
    struct raft_peer peers[RAFT_MEMBERS_MAX];
    size_t           count = store_range_peers(p->o.store, info->desc->id, peers, ARRAY_LEN(peers));
    unsigned         bits = 0;

    for (const struct raft_peer *x = peers; x < peers + count; x++) {
        const struct replica_desc *r = range_desc_replica(info->desc, x->id);

        if (r != NULL && (x->snapshot || x->match + LAG_ENTRIES < info->raft.commit ||
                          !store_supports(p->o.store, r->node_id)))
            bits |= 1U << (r - info->desc->replicas);
    }
    return bits;
}

struct allocator_input placement_survey(struct placement *p)
{
    if (env_mono_us(p->env) - p->nodes_read_us >= SURVEY_US)
        read_nodes(p);
    return (struct allocator_input){
        .nodes = p->nodes, .node_count = p->node_count, .replicas_wanted = p->settings.replicas};
}

struct allocator_input placement_input(struct placement *p, const struct tracked_range *n,
                                       const struct range_info *info)
{
    const struct zone_span *zone =
        placement_spans(p, info->desc->start, info->desc->end, &(size_t){0});

    (void)placement_node(p, p->self);
    return (struct allocator_input){.range = info->desc,
                                    .leaseholder = p->self,
                                    .is_changing = info->is_changing,
                                    .is_manual = placement_is_manual(p, n),
                                    .is_resting = placement_is_resting(p, n),
                                    .nodes = p->nodes,
                                    .node_count = p->node_count,
                                    .replicas_wanted = p->settings.replicas,
                                    .copysets = p->copysets,
                                    .rule = zone->rule,
                                    .has_border = placement_find_border(p, info->desc).size > 0,
                                    .lagging = zone->rule != NULL ? find_lagging(p, info) : 0,
                                    .policy = p->policy,
                                    .load = n->load};
}

/* Whether the range has a part of a family's values. Its transactions may also use other tables,
 * but all parts do that, so it has no ties, and a busy cluster sends it to its clients at once. */
static bool is_of_family(const struct placement *p, const struct range_desc *d)
{
    return range_desc_span_count(d) > 1 && families_find(&p->families, d->start) != NULL;
}

void placement_weigh(struct placement *p, struct tracked_range *n, const struct range_desc *d)
{
    const struct load_sum *s = &n->sum;
    bool                   is_family;

    if (n->is_led && n->weighed_us == p->advanced_us)
        return;
    /* This node does not know what happened to the range while another node led it. */
    if (!n->is_led && env_mono_us(p->env) >= n->told_until_us)
        n->known_us = env_mono_us(p->env);
    n->is_led = true;
    n->weighed_us = p->advanced_us;
    load_sum(p->load, d, &n->sum);
    n->load = (struct allocator_load){.bytes = n->load.bytes};
    add_load(p, s, &n->load);
    if (s->cpu_us > quiet_us(p))
        n->used_us = env_mono_us(p->env);
    n->load.is_dominant =
        gauge_load_of(&p->gauge, s->cpu_us) > MAX(p->mean_work_us, p->gauge.work_us / 4);
    is_family = is_of_family(p, d);
    n->load.is_family = is_family && (s->lasting_cpu_us > 0 ||
                                      env_mono_us(p->env) - n->known_us < p->settings.window_us);
    n->load.is_misplaced = s->lasting_cpu_us > 0 && !n->is_manual_split &&
                           p->settings.merge_size != 0 && !family_is_aligned(p, n, d);
    if (s->lasting_cpu_us > 0 && !is_family)
        find_ties(p, d, &n->load);
    /* One large scan can outweigh a window of transactions. */
    if (n->load.is_tied)
        n->tied_us = p->advanced_us;
    n->load.is_tied = !is_family && n->tied_us != 0 &&
                      p->advanced_us - n->tied_us < TIE_WINDOWS * p->settings.window_us;
    if (KNOB_REACHED(s->client_txns, FAVOURITE_TXNS) && s->client_percent >= FAVOURITE_PERCENT)
        n->load.favourite = s->client;
    if (s->cpu_us > quiet_us(p) / 2 || (is_family && n->load.favourite != 0))
        n->load.client = find_client(p, n, is_family);
    if (!is_family && may_follow_at_once(p, d, s))
        n->load.client = s->latest_client;
    if (!is_in_use(n)) {
        n->load.partner = 0;
        n->load.client = n->load.client == p->self ? p->self : 0;
    }
}

struct allocator_decision placement_decide(struct placement *p, struct tracked_range *n,
                                           const struct range_info *info)
{
    struct allocator_input    in;
    struct allocator_decision d;

    placement_weigh(p, n, info->desc);
    in = placement_input(p, n, info);
    d = allocator_decide(&in);
    if (d.move.replica)
        placement_set_text(
            p, &n->rule,
            placement_spans(p, info->desc->start, info->desc->end, &(size_t){0})->text);
    n->has_lagging_replica = in.lagging != 0 && !allocator_has_absent_replica(&in);
    n->why_replicas = d.why_replicas;
    n->why_lease = d.why_lease;
    return d;
}

/* ---- reports ---- */

static char *report_text(struct arena *a, const char *text)
{
    return arena_strdup(a, text != NULL ? text : "");
}

Cluster__RangeLoad *placement_report(struct placement *p, struct arena *a, uint64_t range_id,
                                     uint64_t size, bool explain)
{
    struct range_info            info;
    struct tracked_range        *n = umap_get(&p->tracked, range_id);
    const struct allocator_node *self = placement_node(p, p->self);
    Cluster__RangeLoad          *out;

    if (n == NULL || !n->is_led || self == NULL)
        return NULL;
    out = ARENA_NEW(a, Cluster__RangeLoad);
    cluster__range_load__init(out);
    out->is_quiet = placement_is_quiet(p, n);
    out->advice = report_text(a, n->advice);
    if (!explain)
        return out;
    /* The scan may not have reached an idle range for minutes. */
    if (!n->is_busy && p->advanced_us - n->weighed_us > p->settings.window_us &&
        store_range(p->o.store, range_id, &info) && info.leaseholder) {
        (void)placement_decide(p, n, &info);
        (void)split_merge_decide(p, n, info.desc);
    }
    out->cpu_us = gauge_cpu_of(&p->gauge, n->load.lease_cpu_us);
    out->lasting_cpu_us = gauge_cpu_of(&p->gauge, n->load.lasting_cpu_us);
    out->reads = n->sum.reads;
    out->writes = n->sum.writes;
    out->bytes = n->sum.bytes;
    out->client = n->sum.client;
    out->client_percent = n->sum.client_percent;
    out->node_cpu_us = gauge_cpu_of(&p->gauge, self->cpu_us);
    out->mean_cpu_us = gauge_cpu_of(&p->gauge, p->policy.mean_cpu_us);
    out->why_replicas = report_text(a, n->why_replicas);
    out->why_lease = report_text(a, n->why_lease);
    out->why_split = report_text(a, split_merge_why_split(p, n, size));
    out->why_merge = report_text(a, n->why_merge);
    out->last = report_text(a, n->last);
    return out;
}

/* ---- lifecycle ---- */

struct placement *placement_open(struct env *env, const struct placement_options *options)
{
    struct placement *p = heap_must_alloc(env_heap(env), 1, sizeof *p);

    p->env = env;
    p->o = *options;
    p->self = cluster_self(options->cluster);
    p->load = load_new(env, p->self);
    p->texts = arena_new(env_heap(env), NULL);
    p->families_arena = arena_new(env_heap(env), NULL);
    umap_init(&p->tracked, env_heap(env));
    queue_init(&p->queue);
    store_each_leader(options->store, track_leader, p);
    store_on_range_change(options->store, on_range_change, p);
    gauge_init(&p->gauge, env, options->store);
    kv_set_load(options->kv, p->load);
    metrics_add(options->metrics, metric_descs, ARRAY_LEN(metric_descs), &p->metrics, NULL);
    placement_refresh(p);
    placement_serve_zones(p, true);
    return p;
}

void placement_close(struct placement *p)
{
    uint64_t id;
    void    *note;

    if (p == NULL)
        return;
    placement_serve_zones(p, false);
    store_on_range_change(p->o.store, NULL, NULL);
    metrics_remove(p->o.metrics, &p->metrics);
    kv_set_load(p->o.kv, NULL);
    for (size_t at = 0; umap_next(&p->tracked, &at, &id, &note);)
        tracked_range_free(note);
    umap_deinit(&p->tracked);
    tried_ranges_clear(&p->tried);
    copysets_free(p->copysets);
    load_free(p->load);
    arena_free(p->texts);
    arena_free(p->families_arena);
    heap_free(p->nodes);
    heap_free(p->kept_until_us);
    heap_free(p);
}
