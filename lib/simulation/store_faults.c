/* Faults that corrupt, lose or roll back whole stores, and the operator's responses to them.
 *
 * A lost store permanently costs each of its ranges a replica, and a corrupted store may do so at
 * any time. A range with three replicas survives one such loss but not two. So the next such fault
 * waits until every range is fully replicated on healthy stores again. All other faults preserve
 * synced data, and may be added at any time. */
#include <string.h>

#include "cluster/placement/allocator.h"
#include "cluster/membership.h"
#include "control/decommission.h"
#include "range/replica/store.h"
#include "simulation/simulation_internal.h"
#include "storage/store_files.h"

enum {
    REPLICAS = 3,     /* per range, if there are enough nodes */
    MORE_MEMBERS = 2, /* beyond the initial number */
    ROUND_US = 300 * MS,
    NOTICE_US = 10 * SECOND_US, /* a corrupted disk is replaced within this time */
};

/* An operator's request to a node. */
struct order {
    struct member *m; /* whose node receives it */
    uint64_t       id;
};

/* ---- whether a store may be lost ---- */

static struct member *member_of(struct simulation *s, uint64_t id)
{
    for (size_t i = 0; i < s->member_count; i++) {
        if (s->members[i].id == id)
            return &s->members[i];
    }
    return NULL;
}

static bool is_whole(struct simulation *s, const struct range_desc *d)
{
    size_t voters = 0;

    for (const struct replica_desc *r = d->replicas; r < d->replicas + d->replica_count; r++) {
        if ((r->type != REPLICA_VOTER && r->type != REPLICA_NON_VOTER) ||
            member_of(s, r->node_id) == NULL)
            return false;
        voters += r->type == REPLICA_VOTER;
    }
    return voters >= allocator_voters(REPLICAS, s->member_count);
}

/* The range with that key as its leaseholder knows it. */
static bool find_range(struct simulation *s, slice key, struct range_info *out)
{
    for (size_t i = 0; i < s->member_count; i++) {
        const struct member *m = &s->members[i];

        if (member_serves(m) && store_range_of(node_store(m->node), key, out) && out->leaseholder)
            return true;
    }
    return false;
}

static void say_why(struct buf *why, const struct range_desc *d)
{
    if (why == NULL)
        return;
    buf_printf(why, "range %llu has replicas on nodes", (unsigned long long)d->id);
    for (size_t i = 0; i < d->replica_count; i++)
        buf_printf(why, " %llu%s", (unsigned long long)d->replicas[i].node_id,
                   d->replicas[i].type == REPLICA_VOTER ? "" : "?");
}

static bool ranges_are_whole(struct simulation *s, struct buf *why)
{
    SCOPED(buf) struct buf key = {0};
    struct range_info      r;
    struct kv_span         span = {0};

    do {
        if (!find_range(s, buf_slice(&key), &r)) {
            if (why != NULL)
                buf_printf(why, "a range has no leaseholder");
            return false;
        }
        /* Two replicas that do not know of the third yet still need each other. */
        if (!is_whole(s, r.desc) || r.raft.conf_pending) {
            say_why(why, r.desc);
            return false;
        }
        (void)range_desc_span_at(r.desc, buf_slice(&key), &span);
        buf_set(&key, span.end);
    } while (key.size > 0);
    return true;
}

static bool members_are_whole(const struct simulation *s, struct buf *why)
{
    for (size_t i = 0; i < s->member_count; i++) {
        const struct member *m = &s->members[i];

        if (m->id != 0 && !m->is_corrupt && !m->is_leaving && !m->is_old)
            continue;
        if (why != NULL)
            buf_printf(why, "%s %s", member_name(m),
                       m->id == 0      ? "has not joined"
                       : m->is_corrupt ? "is corrupt"
                       : m->is_old     ? "has an old disk"
                                       : "still leaves");
        return false;
    }
    return true;
}

/* Whether the member knows which nodes have left the cluster. */
static bool knows_nodes(struct simulation *s, const struct member *m, struct buf *why)
{
    struct cluster_node n;

    for (uint64_t id = 0; cluster_next_node(node_cluster(m->node), id, &n); id = n.id) {
        if ((n.state == NODE_DECOMMISSIONED) == (member_of(s, n.id) == NULL))
            continue;
        if (why != NULL)
            buf_printf(why, "%s takes node %llu for %s", member_name(m), (unsigned long long)n.id,
                       node_state_name(n.state));
        return false;
    }
    return true;
}

static bool nodes_are_known(struct simulation *s, struct buf *why)
{
    for (size_t i = 0; i < s->member_count; i++) {
        if (member_serves(&s->members[i]) && !knows_nodes(s, &s->members[i], why))
            return false;
    }
    return true;
}

bool stores_are_healthy(struct simulation *s, struct buf *why)
{
    return members_are_whole(s, why) && nodes_are_known(s, why) && ranges_are_whole(s, why);
}

static bool may_lose_one(struct simulation *s)
{
    return s->member_count >= REPLICAS && stores_are_healthy(s, NULL);
}

/* ---- losing a store ---- */

static void forget_store(struct member *m)
{
    m->id = 0;
    m->is_corrupt = m->is_leaving = m->is_refused = m->is_old = false;
    m->old_starts = 0;
}

void store_note_start(struct member *m)
{
    uint64_t id = node_id(m->node);

    if (m->id != 0 && m->id != id) {
        simulation_say(m->s, "%s has rejoined as node %llu", member_name(m),
                       (unsigned long long)id);
        if (!m->is_corrupt)
            simulation_fail(m->s, "%s discarded a store that was not corrupt", member_name(m));
        forget_store(m);
    }
    m->id = id;
}

void store_replace(struct member *m)
{
    simulation_say(m->s, "%s gets an empty disk", member_name(m));
    member_crash(m, SIM_POWER_LOSS);
    sim_disk_wipe(m->machine);
    forget_store(m);
    m->founds = false;
}

void store_lose(struct simulation *s)
{
    if (may_lose_one(s))
        store_replace(&s->members[sim_rand_below(s->sim, s->member_count)]);
}

/* ---- old copies ---- */

bool store_note_refusal(struct member *m)
{
    enum { STARTS = 10 };

    m->old_starts += m->is_old;
    m->s->result->old_copies += m->old_starts == STARTS;
    return m->is_corrupt || m->is_leaving || m->old_starts == STARTS;
}

static bool has_heard(const struct member *m, uint64_t id, hlc_ts ts)
{
    struct rpc_peer_record w;
    size_t                 position = 0;

    while (member_serves(m) && rpc_next_peer_record(node_rpc(m->node), &position, &w)) {
        if (w.node_id == id)
            return w.clock > ts;
    }
    return false;
}

static void put_back(struct sim *sim, void *simulation)
{
    struct simulation *s = simulation;
    struct member     *m = s->copied;
    bool               is_known = true;

    /* A copy of a single node has no peer to check with, and forms its own cluster
     * (docs/guides/runbook.md). */
    if (s->faults_over || m->id != s->copied_id || (s->copied_alone && s->member_count > 1)) {
        s->copied = NULL;
        return;
    }
    for (size_t i = 0; i < s->member_count; i++)
        is_known &= &s->members[i] == m ||
                    has_heard(&s->members[i], s->copied_id, hlc_make(s->copy_passes_us, 0));
    if (!is_known || !may_lose_one(s)) {
        sim_after_us(sim, ROUND_US, put_back, s);
        return;
    }
    s->copied = NULL;
    simulation_say(s, "%s gets the copy of its disk", member_name(m));
    member_crash(m, SIM_KILL);
    sim_disk_copy(m->machine, s->shelf);
    m->is_old = true;
}

void store_copy(struct simulation *s)
{
    enum { LATER_US = 5 * SECOND_US, AHEAD_US = SECOND_US };
    struct member *m = &s->members[sim_rand_below(s->sim, s->member_count)];
    uint64_t       now_us;

    if (s->copied != NULL || !members_are_whole(s, NULL) || !member_serves(m))
        return;
    sim_disk_copy(s->shelf, m->machine);
    s->copied = m;
    s->copied_id = m->id;
    s->copied_alone = s->member_count == 1;
    now_us = env_wall_us(sim_node_env(m->machine));
    s->copy_passes_us = MAX(now_us + AHEAD_US, node_clock_bound_us(m->node));
    simulation_say(s, "the disk of %s is copied, and passes for the original for %llu us",
                   member_name(m), (unsigned long long)(s->copy_passes_us - now_us));
    sim_after_us(s->sim, 2 * SECOND_US + sim_rand_below(s->sim, LATER_US), put_back, s);
}

/* ---- a disaster ---- */

static void give_up_main(struct env *env, void *arg)
{
    struct order *o = arg;
    status        st = cluster_give_up_node(node_cluster(o->m->node), o->id);

    (void)env;
    simulation_say(o->m->s, "%s on giving up node %llu: %s", member_name(o->m),
                   (unsigned long long)o->id, st_ok(st) ? "done" : status_message(st));
    st_clear(st);
}

/* The operator retries on any available node until the request succeeds. */
static void give_up(struct sim *sim, void *arg)
{
    struct order       *o = arg;
    struct simulation  *s = o->m->s;
    struct member      *m = &s->members[sim_rand_below(sim, s->member_count)];
    struct cluster_node n;
    bool                is_there = member_serves(m);

    if (is_there && cluster_node(node_cluster(m->node), o->id, &n) && n.state >= NODE_LOST)
        return;
    if (is_there) {
        o->m = m;
        simulation_spawn(sim_node_env(m->machine), "give up", give_up_main, o);
    }
    sim_after_us(sim, SECOND_US, give_up, o);
}

/* The disaster takes members `first` and the next. The third may lag. */
static struct member *nth_from(struct simulation *s, size_t first, size_t n)
{
    return &s->members[(first + n) % s->member_count];
}

static bool has_current_survivor(struct simulation *s, size_t first, slice key)
{
    struct range_info r;

    for (size_t n = 3; n < s->member_count; n++)
        if (store_range_of(node_store(nth_from(s, first, n)->node), key, &r))
            return true;
    return false;
}

/* A lagging replica is updated or removed if its first keys survive elsewhere. A range that has split off
 * may then have no replica left. */
static bool would_lose_keys(struct simulation *s, size_t first)
{
    struct range_info r, old;
    struct kv_span    span;

    for (slice key = SLICE_EMPTY; find_range(s, key, &r) && range_desc_span_at(r.desc, key, &span);
         key = span.end) {
        if (!has_current_survivor(s, first, key) &&
            (!store_range_of(node_store(nth_from(s, first, 2)->node), key, &old) ||
             has_current_survivor(s, first, old.desc->start)))
            return true;
        if (span.end.size == 0)
            return false;
    }
    return true;
}

/* No client writes meanwhile, so the member misses no row. */
static void miss_range_changes(struct simulation *s, size_t first)
{
    enum { CHANGES_MAX = 16, CATCH_UP_US = 30 * SECOND_US };
    struct member *m = nth_from(s, first, 2);

    simulation_say(s, "%s misses changes of ranges", member_name(m));
    for (struct member *other = s->members; other < s->members + s->member_count; other++) {
        sim_link_cut(m->machine, other->machine, other != m);
        sim_link_cut(other->machine, m->machine, other != m);
    }
    for (uint64_t left = sim_rand_below(s->sim, CHANGES_MAX); left > 0; left--) {
        (sim_rand_below(s->sim, 2) == 0 ? change_bounds : change_replicas)(s);
        simulation_pass(s, ROUND_US);
    }
    sim_heal(s->sim);
    if (would_lose_keys(s, first))
        simulation_pass(s, CATCH_UP_US);
    oracle_note_recovery(s->oracle, hlc_make(node_clock_bound_us(m->node), 0));
}

void stores_lose_two(struct simulation *s)
{
    size_t first = sim_rand_below(s->sim, s->member_count);

    if (s->o.seed % 4 != 1)
        miss_range_changes(s, first);
    umap_reset(&s->leaders); /* terms that only the lost nodes knew may be reused */
    for (size_t i = 0; i < 2; i++) {
        struct member *m = nth_from(s, first, i);
        struct order  *o = ARENA_NEW(s->arena, struct order);

        *o = (struct order){.m = m, .id = m->id};
        store_replace(m);
        sim_after_us(s->sim, SECOND_US, give_up, o);
    }
}

/* ---- corruption ---- */

/* Whether the store can distinguish corruption in this file from a write torn by a crash. It cannot
 * at the tail of the log, until more is written after it. */
static bool may_rot(const struct member *m, const char *path)
{
    uint64_t number, other, size;
    size_t   i = 0;
    bool     is_last = true;

    if (strncmp(path, MEMBER_STORE "/", sizeof MEMBER_STORE) != 0)
        return false;
    if (store_file_kind(path + sizeof MEMBER_STORE, &number) != STORE_FILE_LOG)
        return true;
    while ((path = sim_disk_file(m->machine, i++, &size)) != NULL) {
        if (store_file_kind(path + MIN(strlen(path), sizeof MEMBER_STORE), &other) ==
            STORE_FILE_LOG)
            is_last &= other <= number;
    }
    return !is_last;
}

static bool has_file(const struct member *m, const char *wanted)
{
    const char *path;
    uint64_t    size;

    for (size_t i = 0; (path = sim_disk_file(m->machine, i, &size)) != NULL; i++) {
        if (strcmp(path, wanted) == 0)
            return true;
    }
    return false;
}

static bool is_table(const char *path)
{
    return store_file_kind(path + MIN(strlen(path), sizeof MEMBER_STORE), &(uint64_t){0}) ==
           STORE_FILE_TABLE;
}

/* Such a store stays, so the final comparison of replicas checks the repair. */
static bool has_repaired(const struct member *m)
{
    struct engine_stats stats;

    engine_stats(node_engine(m->node), &stats);
    return is_table(m->corrupt_path) && !has_file(m, m->corrupt_path) && stats.damage == 0 &&
           !store_has_failed(node_store(m->node)) && !has_file(m, MEMBER_STORE "/damaged");
}

/* A node that is down or starting may already have a new store with replicas, and wiping its disk
 * would be a second loss. Which store it has is known only when its start has finished. */
static void replace_flawed(struct sim *sim, void *arg)
{
    struct member *m = arg;

    if (!m->is_corrupt || sim_now_us(sim) < m->notice_us)
        return;
    if (!member_serves(m)) {
        sim_after_us(sim, ROUND_US, replace_flawed, m);
    } else if (has_repaired(m)) {
        simulation_say(m->s, "%s has removed its corrupt table", member_name(m));
        m->is_corrupt = false;
    } else {
        store_replace(m);
    }
}

/* Tables are a small part of a simulated store, but most of a real one. So every other choice is
 * the largest table. */
static const char *choose_file(const struct member *m, uint64_t *size)
{
    size_t      files = 0, chosen = 0;
    uint64_t    largest = 0;
    const char *path;

    for (; (path = sim_disk_file(m->machine, files, size)) != NULL; files++) {
        if (is_table(path) && *size > largest) {
            largest = *size;
            chosen = files;
        }
    }
    if (largest == 0 || sim_rand_below(m->s->sim, 2) == 0)
        chosen = sim_rand_below(m->s->sim, files);
    return sim_disk_file(m->machine, chosen, size);
}

void store_corrupt(struct simulation *s)
{
    struct member *m = &s->members[sim_rand_below(s->sim, s->member_count)];
    uint64_t       size, offset;
    const char    *path;

    if (!may_lose_one(s) || !member_serves(m))
        return;
    path = choose_file(m, &size);
    if (size == 0 || !may_rot(m, path))
        return;
    offset = sim_rand_below(s->sim, size);
    simulation_say(s, "a bit flips at %llu of %llu bytes of \"%s\" of %s",
                   (unsigned long long)offset, (unsigned long long)size, path, member_name(m));
    st_clear(sim_disk_flip(m->machine, path, offset, (int)sim_rand_below(s->sim, 8)));
    m->corrupt_path = arena_strdup(s->arena, path);
    m->is_corrupt = s->had_corruption = true;
    m->notice_us = sim_now_us(s->sim) + sim_rand_below(s->sim, NOTICE_US);
    sim_after_us(s->sim, m->notice_us - sim_now_us(s->sim), replace_flawed, m);
}

void stores_replace_corrupt(struct simulation *s)
{
    for (size_t i = 0; i < s->member_count; i++) {
        struct member *m = &s->members[i];

        m->notice_us = 0;
        if (m->is_old)
            store_replace(m);
        else
            replace_flawed(s->sim, m);
    }
}

/* ---- adding and removing nodes ---- */

void store_join(struct simulation *s)
{
    if (s->member_count >= MIN(s->o.nodes + MORE_MEMBERS, simulation_nodes_max(s)))
        return;
    member_add(s);
    simulation_say(s, "%s is new", member_name(&s->members[s->member_count - 1]));
}

void store_leave(struct simulation *s)
{
    struct member *m = &s->members[sim_rand_below(s->sim, s->member_count)];

    if (s->member_count == REPLICAS || s->placement.needs_all || !may_lose_one(s))
        return;
    simulation_say(s, "%s is to leave", member_name(m));
    m->is_leaving = true;
}

static void decommission_main(struct env *env, void *arg)
{
    struct order *o = arg;
    status        st = decommission_begin(node_control(o->m->node), o->id, false);

    (void)env;
    simulation_say(o->m->s, "%s on decommissioning node %llu: %s", member_name(o->m),
                   (unsigned long long)o->id, st_ok(st) ? "done" : status_message(st));
    st_clear(st);
}

/* Whether a newer node has its address, which means that its store is gone. */
static bool is_replaced(const struct cluster *c, const struct cluster_node *n)
{
    struct cluster_node other;

    for (uint64_t id = n->id; cluster_next_node(c, id, &other); id = other.id) {
        if (strcmp(other.host, n->host) == 0)
            return true;
    }
    return false;
}

static bool is_to_leave(struct simulation *s, const struct cluster *c, const struct cluster_node *n)
{
    const struct member *m = member_of(s, n->id);

    return n->state <= NODE_DRAINING && (m != NULL ? m->is_leaving : is_replaced(c, n));
}

/* Act as an operator who checks the node list periodically. */
static void tend(struct sim *sim, void *arg)
{
    struct simulation    *s = arg;
    struct member        *m = &s->members[sim_rand_below(sim, s->member_count)];
    const struct cluster *c = member_serves(m) ? node_cluster(m->node) : NULL;
    struct cluster_node   n;

    for (uint64_t id = 0; c != NULL && cluster_next_node(c, id, &n); id = n.id) {
        struct order *o;

        if (n.id == m->id || !is_to_leave(s, c, &n))
            continue;
        o = ARENA_NEW(s->arena, struct order);
        *o = (struct order){.m = m, .id = n.id};
        simulation_spawn(sim_node_env(m->machine), "decommission", decommission_main, o);
    }
    sim_after_us(sim, ROUND_US, tend, s);
}

void stores_decommission(struct simulation *s)
{
    sim_after_us(s->sim, ROUND_US, tend, s);
}
