/* Row locks while real ranges split, transfer their leases and merge. Nodes 1 to 3 have the
 * replicas; node 4 is a gateway only. */
#include "tests/common/store_cluster.h"

#include "base/prng.h"
#include "kv/kv.h"
#include "txn/txn.h"

enum { NODES = 4, GATEWAY = 4, RIGHT = 2, MS = 1000, SEEDS = 5 };

#define KEY      SLICE_LIT("\005k")
#define LEFT_KEY SLICE_LIT("\005a")

struct world {
    struct cluster     c;
    struct txn_system *txns[NODES + 1];
};

/* A step that runs in a fiber of a node. */
struct step {
    struct cluster_node *n;
    status (*fn)(struct step *s);
    uint64_t         range_id, other;
    struct txn      *txn;
    enum status_code code;
};

static struct world *world_of(const struct cluster_node *n)
{
    return CONTAINER_OF(n->c, struct world, c);
}

static size_t all_nodes(void *ctx, uint64_t *nodes, size_t max)
{
    (void)ctx;
    for (size_t i = 0; i < NODES && i < max; i++)
        nodes[i] = i + 1;
    return NODES;
}

static void serve(struct cluster_node *n)
{
    struct kv_options o = {.clock = n->clock,
                           .engine = n->engine,
                           .replicator = store_replicator(n->store),
                           .rpc = n->rpc,
                           .node_id = n->id,
                           .nodes = all_nodes};
    struct kv        *kv;

    assert_st_ok(kv_open(n->env, &o, &kv));
    assert_st_ok(txn_system_new(n->env, n->clock, kv, &world_of(n)->txns[n->id]));
}

/* ---- steps ---- */

static void step_main(struct env *env, void *arg)
{
    struct step *s = arg;
    status       st = s->fn(s);

    (void)env;
    s->code = status_code(st);
    st_clear(st);
}

static enum status_code run(struct step *s, status (*fn)(struct step *s))
{
    s->fn = fn;
    sim_do(s->n->c->sim, s->n->machine, step_main, s);
    return s->code;
}

static status replicate(struct step *s)
{
    static const uint64_t others[] = {2, 3};

    return store_change_replicas(s->n->store, s->range_id,
                                 &(struct replica_change){.add = others, .add_count = 2});
}

static status split(struct step *s)
{
    return store_split(s->n->store, s->range_id, KEY, s->other);
}

static status merge(struct step *s)
{
    return store_merge(s->n->store, s->range_id, s->other);
}

static status transfer(struct step *s)
{
    return store_transfer_lease(s->n->store, s->range_id, s->other);
}

/* As soon as the node has the lease of KEY, and its followers are ready. */
static void change_at_once(struct world *w, uint64_t node, status (*fn)(struct step *s),
                           uint64_t range_id, uint64_t other)
{
    struct step s = {.n = &w->c.nodes[node], .range_id = range_id, .other = other};

    for (int i = 0; stores_leaseholder(&w->c, KEY) != s.n || run(&s, fn) == ST_WRONG_STATE; i++) {
        assert_true(i < 20000);
        sim_run_us(w->c.sim, 50);
    }
    assert_int_equal(s.code, ST_SUCCESS);
}

/* The gateways have followed the change when it returns, unless they are cut off. */
static void change(struct world *w, uint64_t node, status (*fn)(struct step *s), uint64_t range_id,
                   uint64_t other)
{
    change_at_once(w, node, fn, range_id, other);
    sim_run_us(w->c.sim, 30 * MS);
}

static status lock(struct step *s)
{
    TRY_RETURN(txn_begin(world_of(s->n)->txns[s->n->id], NULL, &s->txn));
    return txn_lock(s->txn, KEY, LOCK_UPDATE, LOCK_NOWAIT, NULL);
}

/* The next lease is announced only to gateways with locks. */
static status lock_another(struct step *s)
{
    TRY_RETURN(txn_begin(world_of(s->n)->txns[s->n->id], NULL, &s->txn));
    return txn_lock(s->txn, SLICE_LIT("\005b"), LOCK_UPDATE, LOCK_NOWAIT, NULL);
}

/* Keys behind KEY, whose claims need several messages. */
static status lock_many(struct step *s)
{
    for (int i = 0; i < 2000; i++) {
        char key[16];

        snprintf(key, sizeof key, "\005k%d", i);
        TRY_RETURN(txn_lock(s->txn, slice_cstr(key), LOCK_UPDATE, LOCK_NOWAIT, NULL));
    }
    return STATUS_OK;
}

/* Another key, so that only the lock can make the commit fail. */
static status write_and_commit(struct step *s)
{
    TRY_RETURN(txn_put(s->txn, LEFT_KEY, SLICE_LIT("written under the lock")));
    return txn_commit(s->txn);
}

static status end(struct step *s)
{
    txn_free(s->txn);
    return STATUS_OK;
}

static bool is_free(struct world *w, uint64_t node)
{
    struct step      s = {.n = &w->c.nodes[node]};
    enum status_code code = run(&s, lock);

    assert_true(code == ST_SUCCESS || code == ST_LOCK_NOT_AVAILABLE);
    assert_int_equal(run(&s, end), ST_SUCCESS);
    return code == ST_SUCCESS;
}

static void world_open(struct world *w, uint64_t seed, uint32_t bugs)
{
    *w = (struct world){.c = {.on_open = serve, .options = {.bugs = bugs}}};
    stores_open(&w->c, NODES, seed, NULL);
    stores_await_up(&w->c);
    (void)stores_await_lease(&w->c, KEY, SECOND_US);
    change(w, 1, replicate, RANGE_FIRST, 0);
    sim_run_us(w->c.sim, 300 * MS);
}

/* ---- cases ---- */

/* The holder is the leaseholder's own node, a follower's, or one without replicas. */
static void locks_stay(void **state)
{
    (void)state;
    for (uint64_t i = 0; i < 2 * NODES; i++) {
        struct world w = {0};
        struct step  holder = {.n = &w.c.nodes[1 + i % NODES]};

        world_open(&w, test_seed(1) + i, 0);
        assert_int_equal(run(&holder, lock), ST_SUCCESS);
        change(&w, 1, split, RANGE_FIRST, RIGHT);
        if (i >= NODES) {
            change(&w, 1, transfer, RIGHT, 2);
            change(&w, 2, transfer, RIGHT, 1);
        }
        change(&w, 1, merge, RANGE_FIRST, RIGHT);
        assert_false(is_free(&w, 3));
        change(&w, 1, transfer, RANGE_FIRST, 2);
        assert_false(is_free(&w, 3));
        assert_int_equal(run(&holder, write_and_commit), ST_SUCCESS);
        sim_free(w.c.sim);
    }
}

static status leave(struct step *s)
{
    return store_change_replicas(s->n->store, s->range_id,
                                 &(struct replica_change){.remove = &s->n->id, .remove_count = 1});
}

/* Each change begins while the holder still presents its claims for the one before. */
static void changes_in_a_row(void **state)
{
    (void)state;
    for (uint64_t i = 0; i < 4 * 2; i++) {
        struct world w = {0};
        struct step  holder = {.n = &w.c.nodes[2 + i % 2]};

        world_open(&w, test_seed(1) + i, 0);
        assert_int_equal(run(&holder, lock), ST_SUCCESS);
        assert_int_equal(run(&holder, lock_many), ST_SUCCESS);
        change_at_once(&w, 1, split, RANGE_FIRST, RIGHT);
        if (i / 2 < 2) {
            change_at_once(&w, 1, transfer, RIGHT, 2);
            change_at_once(&w, 2, i / 2 == 0 ? transfer : leave, RIGHT, 3);
        } else {
            sim_run_us(w.c.sim, 30 * MS);
            change_at_once(&w, 1, merge, RANGE_FIRST, RIGHT);
            change_at_once(&w, 1, i / 2 == 2 ? transfer : leave, RANGE_FIRST, 2);
        }
        sim_run_us(w.c.sim, 100 * MS);
        assert_int_equal(run(&holder, write_and_commit), ST_SUCCESS);
        sim_free(w.c.sim);
    }
}

/* Each split is one letter nearer to KEY, which is therefore in the newest range. */
static status split_nearer(struct step *s)
{
    const char key[] = {'\005', (char)('a' + s->other)};

    return store_split(s->n->store, s->range_id, slice_make(key, sizeof key), s->other);
}

static void survives_planned_changes(uint64_t seed)
{
    enum { CHANGES = 8 };
    struct world w = {0};
    struct step  holder = {.n = &w.c.nodes[1 + seed % NODES]};
    struct prng  random;
    uint64_t     range_id = RANGE_FIRST, node = 1;

    prng_init(&random, seed);
    world_open(&w, seed, 0);
    assert_int_equal(run(&holder, lock), ST_SUCCESS);
    for (size_t i = 1; i < GATEWAY; i++) {
        if (&w.c.nodes[i] != holder.n)
            sim_link_latency(holder.n->machine, w.c.nodes[i].machine, 50, 20 * MS);
    }
    for (int i = 0; i < CHANGES; i++) {
        uint64_t next = 1 + (node + prng_below(&random, 2)) % 3;

        if (prng_below(&random, 3) > 0) {
            change_at_once(&w, node, split_nearer, range_id, range_id + 1);
            range_id++;
        } else {
            change_at_once(&w, node, transfer, range_id, next);
            node = next;
        }
        if (prng_below(&random, 2) == 0)
            sim_run_us(w.c.sim, prng_below(&random, 30 * MS));
    }
    if (run(&holder, write_and_commit) != ST_SUCCESS)
        fail_msg("seed %llu: the lock was lost", (unsigned long long)seed);
    sim_free(w.c.sim);
}

static void random_changes(void **state)
{
    (void)state;
    for (uint64_t i = 0; i < short_or_full(40, 500); i++)
        survives_planned_changes(test_seed(1) + i);
}

/* The gateway hears nothing while its key leaves the range, is locked by another transaction, and
 * comes back. Then it presents its old claim to the next leaseholder. */
static bool commits_without_lock(uint64_t seed, uint32_t bugs)
{
    struct world w = {0};
    struct step  holder = {.n = &w.c.nodes[GATEWAY]};

    world_open(&w, seed, bugs);
    assert_int_equal(run(&holder, lock), ST_SUCCESS);
    assert_int_equal(run(&(struct step){.n = holder.n}, lock_another), ST_SUCCESS);
    sim_isolate(holder.n->machine, true);
    change(&w, 1, split, RANGE_FIRST, RIGHT);
    change(&w, 1, transfer, RIGHT, 2);
    assert_true(is_free(&w, 2));
    change(&w, 2, transfer, RIGHT, 1);
    change(&w, 1, merge, RANGE_FIRST, RIGHT);
    change(&w, 1, transfer, RANGE_FIRST, 3);
    for (size_t i = 1; i < GATEWAY; i++)
        sim_reset_conns(holder.n->machine, w.c.nodes[i].machine);
    sim_heal(w.c.sim);
    (void)run(&holder, write_and_commit);
    sim_free(w.c.sim);
    assert_true(holder.code == ST_SUCCESS || holder.code == ST_SERIALIZATION);
    return holder.code == ST_SUCCESS;
}

static void lost_lock(void **state)
{
    (void)state;
    for (uint64_t i = 0; i < SEEDS; i++)
        assert_false(commits_without_lock(test_seed(1) + i, 0));
}

static void planted(void **state)
{
    (void)state;
    test_notices(commits_without_lock, STORE_BUG_MERGE_SAME_TERM, "one term serves a key twice",
                 SEEDS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a lock holds through a split, a merge and the next lease", locks_stay),
        T("locks hold through changes in quick succession", changes_in_a_row),
        T("a slow gateway's lock holds through any sequence of splits and transfers",
          random_changes),
        T("a lock that was lost in another range does not return with a merge", lost_lock),
        T("a planted bug is noticed", planted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
