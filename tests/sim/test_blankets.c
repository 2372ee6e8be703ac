/* Blankets (lib/kv/blanket.h): busy gateways hold tables, and now and then somebody wants one alone.
 *
 * LINERA_SEEDS=FROM..TO says which seeds to run. */
#include "tests/common/lease_world.h"
#include "tests/common/lock_workload.h"

enum { NODES = 3, CLIENTS = 3, TXNS = 400, MS = 1000, SECOND_US = 1000 * MS };

struct world {
    struct sim          *sim;
    struct lease_world   leases;
    struct lock_workload locks;
};

struct outcome {
    bool   held_twice, left_over;
    size_t committed, lost, shared, instant;
};

static bool is_done(void *arg)
{
    return ((const struct world *)arg)->locks.txns >= TXNS;
}

static void client_main(struct env *env, void *arg)
{
    struct lease_node *n = arg;
    struct world      *w = n->arg;

    while (!is_done(w))
        lock_workload_run(&w->locks, env, n->txns);
}

static void serve(struct lease_node *n)
{
    for (int i = 0; i < CLIENTS; i++)
        assert_st_ok(env_spawn(n->env, "client", client_main, n, NULL));
}

static void fault(struct sim *s, void *arg)
{
    struct world      *w = arg;
    struct lease_node *a = &w->leases.nodes[1 + sim_rand_below(s, NODES)];
    struct lease_node *b = &w->leases.nodes[a->id % NODES + 1];
    uint64_t           kind = sim_rand_below(s, 12);

    if (kind % 2 == 0 || is_done(w))
        sim_heal(s);
    if (is_done(w))
        return;
    if (kind < 6)
        lease_world_move(&w->leases, sim_rand_below(s, w->leases.range_count), a->id);
    else if (kind < 8)
        sim_reset_conns(a->machine, b->machine);
    else if (kind < 11)
        sim_link_cut(a->machine, b->machine, true);
    else
        sim_pause(a->machine, sim_rand_below(s, 3 * SECOND_US));
    sim_after_us(s, sim_rand_below(s, 150 * MS), fault, w);
}

static bool is_idle(void *arg)
{
    const struct world *w = arg;

    for (int n = 1; n <= NODES; n++) {
        struct kv_work work;

        kv_work(w->leases.nodes[n].kv, &work);
        if (work.locks + work.travellers + work.visitors > 0)
            return false;
    }
    return true;
}

static struct outcome run_seed(uint64_t seed, bool has_faults, uint32_t bugs, struct buf *report)
{
    static const char *const bounds[] = {"\005"}; /* writes and tables have leases of their own */
    struct world             w = {.sim = sim_new(seed, NULL)};
    struct outcome           out;

    w.locks = (struct lock_workload){.sim = w.sim, .as_tables = true};
    lease_world_init(&w.leases, w.sim, bounds, ARRAY_LEN(bounds));
    w.leases.kv_bugs = bugs;
    for (int i = 0; i < NODES; i++)
        lease_world_add(&w.leases, true, serve, &w);
    (void)sim_run_us(w.sim, MS);
    lease_world_move(&w.leases, 1, 2);
    if (has_faults)
        sim_after_us(w.sim, 50 * MS, fault, &w);
    out.left_over = sim_run_until(w.sim, is_done, &w, 600 * SECOND_US) != SIM_DONE ||
                    sim_run_until(w.sim, is_idle, &w, 30 * SECOND_US) != SIM_DONE;
    out.held_twice = !lock_workload_check(&w.locks, report);
    out.committed = w.locks.committed;
    out.lost = w.locks.lost;
    out.shared = w.locks.shared;
    out.instant = w.locks.instant;
    sim_free(w.sim);
    lease_world_free(&w.leases);
    lock_workload_deinit(&w.locks);
    return out;
}

static void seeds(void **state)
{
    unsigned long long from, to;

    (void)state;
    for (test_seed_range(&from, &to, 10); test_at_seed(from, to); from++) {
        SCOPED(buf) struct buf report = {0};
        struct outcome         out = run_seed(from, true, 0, &report);

        if (out.held_twice || out.left_over || out.committed == 0)
            fail_seed(from, "%s%s", out.left_over ? "locks are left " : "", buf_cstr(&report));
    }
}

/* One node in three has the lease itself. */
static void saves_messages(void **state)
{
    SCOPED(buf) struct buf report = {0};
    struct outcome         out = run_seed(1, false, 0, &report);

    (void)state;
    assert_false(out.held_twice || out.left_over);
    assert_int_equal(out.lost, 0);
    assert_in_range(out.instant, out.shared / 2, out.shared);
}

static bool fails(uint64_t seed, uint32_t bug)
{
    SCOPED(buf) struct buf report = {0};

    return run_seed(seed, true, bug, &report).held_twice;
}

static void planted(void **state)
{
    (void)state;
    test_notices(fails, KV_BUG_BLANKET_DROPPED, "a blanket that is dropped", 10);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("no lock is held twice, and none is left, under faults", seeds),
        T("most shared locks take no message", saves_messages),
        T("a planted bug is noticed", planted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
