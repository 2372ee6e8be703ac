/* Checks of the nodes' internal state, independent of what clients see. */
#include "cluster/membership.h"
#include "range/keys.h"
#include "kv/kv_locks.h"
#include "kv/read_lease.h"
#include "kv/store/inspect.h"
#include "range/replica/store.h"
#include "rpc/rpc.h"
#include "simulation/families.h"
#include "txn/txn.h"

enum {
    LOOK_US = 200, /* between two checks */
    MARK_US = 250 * MS,
    EQUAL_US = 30 * SECOND_US,
    IDLE_US = 30 * SECOND_US,
    FAR_IDLE_US =
        45 * SECOND_US, /* a store keeps an interrupted snapshot from a distant store for 40 s */
    REST_US = 12 * SECOND_US, /* nodes check their ranges every 5 s */
    RANGES_MAX = 64,
};

/* ---- continuous checks ---- */

/* Leases of one range never overlap. Each node is checked against its own clock, even while it is
 * paused. */
static void verify_lease(struct member *m, uint64_t range_id)
{
    const struct member *other = umap_put(&m->s->holders, range_id, m);

    if (other != NULL)
        simulation_fail(m->s, "%s and %s both hold the lease of range %llu", member_name(other),
                        member_name(m), (unsigned long long)range_id);
}

/* Raft §5.2: at most one leader per term. */
static void verify_term(struct member *m, uint64_t range_id, uint64_t term)
{
    uint64_t       key = range_id << 32 | term;
    uint64_t      *seen = &m->led[range_id % ARRAY_LEN(m->led)];
    struct member *other;

    if (*seen == key)
        return;
    *seen = key;
    other = umap_put(&m->s->leaders, key, m);
    if (other != NULL && other != m)
        simulation_fail(m->s, "%s and %s both led term %llu of range %llu", member_name(other),
                        member_name(m), (unsigned long long)term, (unsigned long long)range_id);
}

static void verify_leader(void *member, const struct range_desc *d, uint64_t term, bool has_lease)
{
    struct member *m = member;

    if (has_lease) {
        verify_lease(m, d->id);
        placement_check_range(m->s, d);
        if (m->s->workload == &workload_owners)
            families_on_range(m, d);
    }
    verify_term(m, d->id, term);
    nemesis_on_range(m->s, m, d);
}

void verify_invariants(struct simulation *s)
{
    if (sim_now_us(s->sim) < s->verified_us + MAX(s->verify_every_us, (uint64_t)LOOK_US))
        return;
    s->verified_us = sim_now_us(s->sim);
    if (s->verified_us >= s->marked_us + MARK_US && !s->load_over) {
        s->marked_us = s->verified_us;
        oracle_update_marks(s->oracle);
    }
    umap_reset(&s->holders);
    for (struct member *m = s->members; m < s->members + s->member_count; m++) {
        if (member_serves(m))
            store_each_leader(node_store(m->node), verify_leader, m);
    }
}

/* ---- final checks ---- */

/* What a member holds of a range, above every store's GC threshold. */
struct content {
    struct member *m;
    uint64_t       range_id, applied, hash, entries;
    hlc_ts         threshold;
    bool           is_done;
};

static status hash_entries(struct content *c, struct engine_iter_options *o)
{
    struct engine_iter *it;
    status              st;

    TRY_RETURN(engine_iter_open(node_engine(c->m->node), o, &it));
    for (st = engine_iter_first(it); st_ok(st) && it->valid; st = engine_iter_next(it)) {
        c->hash = hash_bytes(it->key.data, it->key.size, c->hash);
        c->hash = hash_bytes(it->value.data, it->value.size, c->hash ^ it->ts);
        c->hash ^= it->tombstone;
        c->entries++;
    }
    engine_iter_close(it);
    return st;
}

static status hash_span(struct content *c, struct engine_snapshot *snapshot, struct kv_span span)
{
    SCOPED(buf) struct buf     start = {0}, end = {0};
    struct engine_iter_options o = {.snapshot = snapshot, .mode = ENGINE_ITER_META};

    key_append_local(&start, span.start);
    key_append_local_end(&end, span.end);
    o.start = buf_slice(&start);
    o.end = buf_slice(&end);
    TRY_RETURN(hash_entries(c, &o));
    /* Below the GC threshold, only the versions that are still readable must be equal. */
    o = (struct engine_iter_options){.snapshot = snapshot,
                                     .mode = ENGINE_ITER_VISIBLE,
                                     .start = span.start,
                                     .end = span.end,
                                     .ts = c->threshold};
    TRY_RETURN(hash_entries(c, &o));
    o.mode = ENGINE_ITER_VERSIONS;
    o.ts = HLC_TS_MAX;
    o.newer_than = c->threshold;
    return hash_entries(c, &o);
}

static status hash_range(struct content *c, struct engine_snapshot *snapshot,
                         const struct range_desc *d)
{
    RANGE_FOR_EACH_SPAN (span, d)
        TRY_RETURN(hash_span(c, snapshot, span));
    return STATUS_OK;
}

static void hash_main(struct env *env, void *arg)
{
    struct content         *c = arg;
    struct engine          *e = node_engine(c->m->node);
    struct engine_snapshot *snapshot;
    struct range_info       r;
    struct range_desc      *d;
    status                  st;

    if (!store_range(node_store(c->m->node), c->range_id, &r)) {
        c->is_done = true;
        return;
    }
    d = range_desc_copy(env_heap(env), r.desc);
    snapshot = engine_snapshot_take(e);
    c->applied = engine_applied(e, c->range_id);
    st = hash_range(c, snapshot, d);
    if (!st_ok(st))
        simulation_fail(c->m->s, "%s cannot read its range %llu: %s", member_name(c->m),
                        (unsigned long long)c->range_id, status_message(st));
    st_clear(st);
    engine_snapshot_release(e, snapshot);
    heap_free(d);
    c->is_done = true;
}

struct comparison {
    struct content contents[SIMULATION_NODES_MAX];
    size_t         count;
};

static bool is_hashed(void *arg)
{
    const struct comparison *x = arg;

    for (size_t i = 0; i < x->count; i++) {
        if (!x->contents[i].is_done)
            return false;
    }
    return true;
}

static hlc_ts highest_threshold(const struct simulation *s)
{
    hlc_ts highest = 0;

    for (size_t i = 0; i < s->member_count; i++)
        highest = MAX(highest, eval_gc_threshold(kv_evaluator(node_kv(s->members[i].node))));
    return highest;
}

/* Hash the range's replicas at one instant. Returns whether all have applied the same entries. */
static bool hash_all(struct simulation *s, uint64_t range_id, struct comparison *x)
{
    hlc_ts threshold = highest_threshold(s);

    x->count = 0;
    for (size_t i = 0; i < s->member_count; i++) {
        struct member    *m = &s->members[i];
        struct range_info r;

        if (!store_range(node_store(m->node), range_id, &r))
            continue;
        x->contents[x->count] =
            (struct content){.m = m, .range_id = range_id, .threshold = threshold};
        simulation_spawn(sim_node_env(m->machine), "hash", hash_main, &x->contents[x->count++]);
    }
    if (sim_run_until(s->sim, is_hashed, x, EQUAL_US) != SIM_DONE)
        simulation_fail(s, "range %llu cannot be read to its end", (unsigned long long)range_id);
    for (size_t i = 1; i < x->count; i++) {
        if (x->contents[i].applied != x->contents[0].applied)
            return false;
    }
    return true;
}

static bool verify_range(struct simulation *s, uint64_t range_id)
{
    uint64_t          until_us = sim_now_us(s->sim) + EQUAL_US;
    struct comparison x;

    while (!hash_all(s, range_id, &x)) {
        if (sim_now_us(s->sim) > until_us) {
            simulation_fail(s, "replicas of range %llu do not catch up",
                            (unsigned long long)range_id);
            describe_replicas(s);
            return false;
        }
        sim_run_us(s->sim, 100 * MS);
    }
    for (size_t i = 1; i < x.count; i++) {
        const struct content *a = &x.contents[0], *b = &x.contents[i];

        if (a->hash != b->hash)
            simulation_fail(s, "at index %llu of range %llu %s has %llu entries, %s has %llu %s",
                            (unsigned long long)a->applied, (unsigned long long)range_id,
                            member_name(a->m), (unsigned long long)a->entries, member_name(b->m),
                            (unsigned long long)b->entries,
                            a->entries == b->entries ? "others" : "");
    }
    return true;
}

/* ---- work in progress ---- */

static void count(struct buf *out, const char *what, uint64_t n)
{
    if (n > 0)
        buf_printf(out, " %llu %s", (unsigned long long)n, what);
}

/* Describe what the member's node is busy with. Appends nothing if it is idle. */
static void put_work(const struct member *m, struct buf *out)
{
    struct store_work store;
    struct kv_work    kv;
    struct txn_stats  txns;

    count(out, "node that starts", !member_serves(m));
    if (!member_serves(m))
        return;
    store_work(node_store(m->node), &store);
    kv_work(node_kv(m->node), &kv);
    txn_system_stats(node_txns(m->node), &txns);
    count(out, "proposals", store.proposals);
    count(out, "bytes not committed", store.uncommitted);
    count(out, "bytes on their way to followers", store.inflight);
    count(out, "bytes of the log reserved", store.reserved);
    count(out, "snapshots", store.snapshots);
    count(out, "fibers of the store", store.background);
    count(out, "locks", kv.locks);
    count(out, "waiters for locks", kv.waiters);
    count(out, "latches", kv.latches);
    count(out, "prepared writes", kv.prepared);
    count(out, "transactions known elsewhere", kv.distributed_txns);
    count(out, "transactions of others", kv.remote_owners);
    count(out, "fibers of transactions", kv.background);
    count(out, "transactions", txns.active);
    count(out, "requests served", rpc_serving(node_rpc(m->node)) - kv_feed_waits(node_kv(m->node)));
}

/* A node may start background work at any time, so being idle once is enough. */
static bool await_idle(const struct member *m, uint64_t until_us, struct buf *work)
{
    for (put_work(m, work); work->size > 0; put_work(m, work)) {
        if (sim_now_us(m->s->sim) > until_us)
            return false;
        buf_reset(work);
        sim_run_us(m->s->sim, 7 * MS);
    }
    return true;
}

bool verify_idle(struct simulation *s)
{
    uint64_t until_us = sim_now_us(s->sim) + (s->o.topology != NULL ? FAR_IDLE_US : IDLE_US);
    bool     is_idle = true;

    for (size_t i = 0; i < s->member_count; i++) {
        const struct member   *m = &s->members[i];
        SCOPED(buf) struct buf work = {0};

        if (await_idle(m, until_us, &work)) {
            store_check(node_store(m->node));
            claims_check(node_kv(m->node));
            read_lease_check(node_kv(m->node));
            continue;
        }
        simulation_fail(s, "there are no requests, but %s has%s", member_name(m), buf_cstr(&work));
        is_idle = false;
    }
    return is_idle;
}

/* ---- leases ---- */

/* List each range's leader and term. The lease itself may lapse for one heartbeat, when the clock
 * of an idle node catches up with one that is ahead. */
static void tell_leaders(const struct simulation *s, struct buf *out)
{
    for (size_t i = 0; i < s->member_count; i++) {
        SCOPED(buf) struct buf position = {0};
        struct range_info      r;

        while (store_next_range(node_store(s->members[i].node), &position, &r))
            if (r.raft.role == RAFT_LEADER)
                buf_printf(out, " %llu at %s in term %llu", (unsigned long long)r.desc->id,
                           member_name(&s->members[i]), (unsigned long long)r.raft.term);
    }
}

/* A range's load may prevent a move that evens out the counts. It lasts until an idle window has
 * ended, which takes up to two windows. Most runs come to rest sooner, so look early too. */
bool verify_rest(struct simulation *s)
{
    SCOPED(buf) struct buf before = {0}, after = {0};
    bool                   is_same = false;

    for (int look = 0; look < 2 && !is_same; look++) {
        buf_reset(&before);
        buf_reset(&after);
        simulation_pass(s, REST_US);
        tell_leaders(s, &before);
        simulation_pass(s, REST_US);
        tell_leaders(s, &after);
        is_same = slice_eq(buf_slice(&before), buf_slice(&after));
    }
    if (!is_same)
        simulation_fail(s, "leases move while nothing happens: first%s, then%s", buf_cstr(&before),
                        buf_cstr(&after));
    return is_same;
}

/* ---- all replicas ---- */

bool verify_replicas(struct simulation *s)
{
    uint64_t               ranges[RANGES_MAX];
    size_t                 count = 0;
    SCOPED(buf) struct buf position = {0};
    struct range_info      r;

    for (size_t i = 0; i < s->member_count; i++) {
        buf_reset(&position);
        while (count < RANGES_MAX &&
               store_next_range(node_store(s->members[i].node), &position, &r)) {
            if (r.leaseholder)
                ranges[count++] = r.desc->id;
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (!verify_range(s, ranges[i]))
            return false;
    }
    return true;
}

/* ---- diagnostics for the report ---- */

static void describe_peers(struct simulation *s, struct member *m, uint64_t range_id)
{
    struct raft_peer peers[2 * SIMULATION_NODES_MAX];
    size_t count = store_range_peers(node_store(m->node), range_id, peers, ARRAY_LEN(peers));

    for (size_t i = 0; i < count; i++)
        buf_printf(s->report, "    %s replica %llu has %llu, next %llu%s\n",
                   peers[i].voter ? "voting" : "learning", (unsigned long long)peers[i].id,
                   (unsigned long long)peers[i].match, (unsigned long long)peers[i].next,
                   peers[i].snapshot ? ", waits for a snapshot" : "");
}

void describe_replicas(struct simulation *s)
{
    static const char *const roles[] = {"follows", "asks for a vote", "wants to lead", "leads"};

    for (size_t i = 0; i < s->member_count; i++) {
        SCOPED(buf) struct buf position = {0};
        struct member         *m = &s->members[i];
        struct range_info      r;

        while (member_serves(m) && store_next_range(node_store(m->node), &position, &r)) {
            buf_printf(
                s->report,
                "%s: replica %llu of range %llu %s in term %llu%s (leader: %llu); log %llu to "
                "%llu, committed %llu, applied %llu%s\n",
                member_name(m), (unsigned long long)r.raft.id, (unsigned long long)r.desc->id,
                roles[r.raft.role], (unsigned long long)r.raft.term,
                r.leaseholder ? ", has the lease" : "", (unsigned long long)r.raft.leader,
                (unsigned long long)r.raft.first, (unsigned long long)r.raft.last,
                (unsigned long long)r.raft.commit, (unsigned long long)r.raft.applied,
                r.raft.conf_pending ? ", changes members" : "");
            describe_peers(s, m, r.desc->id);
            for (size_t k = 0; k < r.desc->replica_count && r.raft.leader == 0; k++)
                buf_printf(s->report, "    replica %llu of type %d is on node %llu\n",
                           (unsigned long long)r.desc->replicas[k].replica_id,
                           (int)r.desc->replicas[k].type,
                           (unsigned long long)r.desc->replicas[k].node_id);
        }
    }
}
