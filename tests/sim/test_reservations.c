/* Complete simulated nodes: one joins a cluster with many ranges. All leaseholders see the empty
 * node at the same time. Only its responses to their move reservations keep them from overloading
 * it. */
#include "base/assert.h"
#include "cluster/placement/placement.h"
#include "range/replica/store.h"
#include "tests/common/control_world.h"
#include "tests/common/test.h"
#include "tests/unit/env/sim_crashes.h"

enum { MS = 1000, SECOND_US = 1000 * MS, NODES = 5, SEEDS = 2 };

/* Seeds with a bug run in a process of their own, so this uses ASSERT. */
static void insist(struct control_world *w, const char *request)
{
    for (int i = 0;
         strncmp(control_node_ask(&w->nodes[1], slice_cstr(request), NULL), "200", 3) != 0; i++) {
        ASSERT(i < 100);
        sim_run_us(w->sim, 100 * MS);
    }
}

static struct control_world *open_world(uint64_t seed, uint32_t bug, int *ranges)
{
    struct control_world *w = control_world_new(seed);
    char                  request[100];

    w->bugs = bug;
    for (int i = 1; i < NODES; i++)
        control_world_add(w, "/store");
    insist(w, "GET /ready");
    insist(w, "PUT /api/v1/settings/range.load_window_ms\n{\"value\":\"500\"}");
    insist(w, "PUT /api/v1/settings/range.hold_ms\n{\"value\":\"100\"}");
    *ranges = 20 + (int)sim_rand_below(w->sim, 20);
    for (int i = *ranges; i > 1; i--) {
        snprintf(request, sizeof request, "POST /api/v1/ranges/1/split\n{\"key\":\"/table/%d/1\"}",
                 1000 + i);
        insist(w, request);
    }
    sim_run_us(w->sim, 8 * SECOND_US);
    return w;
}

/* Whether the new node gets too little, or gets a replica or lease that it has to give back. */
static bool fails(uint64_t seed, uint32_t bug)
{
    int                   ranges;
    struct control_world *w = open_world(seed, bug, &ranges);
    struct store         *s = node_store(control_world_add(w, "/store")->node);
    size_t                most_replicas = 0, most_leases = 0;
    bool                  is_right;

    for (int i = 0; i < 800; i++) {
        sim_run_us(w->sim, 10 * MS);
        most_replicas = MAX(most_replicas, store_range_count(s));
        most_leases = MAX(most_leases, store_lease_count(s));
    }
    printf("%d ranges: %zu replicas of at most %zu, %zu leases of at most %zu\n", ranges,
           store_range_count(s), most_replicas, store_lease_count(s), most_leases);
    is_right = most_replicas == store_range_count(s) && most_leases == store_lease_count(s) &&
               (int)most_replicas >= 2 * ranges / NODES;
    control_world_free(w);
    return !is_right;
}

static void seeds(void **state)
{
    unsigned long long from, to;

    (void)state;
    assert_false(fails(1059, 0)); /* the last reservations race */
    assert_false(fails(1084, 0)); /* one node gives much sooner than the others */
    for (test_seed_range(&from, &to, SEEDS); test_at_seed(from, to); from++) {
        if (fails(from, 0))
            fail_seed(from, "%s", "the new node did not get just its share");
    }
}

static void planted(void **state)
{
    (void)state;
    test_notices(fails, PLACEMENT_BUG_AGREES, "a node that grants every reservation", 500);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a node that joins gets its share, and gives nothing back", seeds),
        T("a planted bug is noticed", planted),
    };

    setvbuf(stdout, NULL, _IOLBF, 0);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
