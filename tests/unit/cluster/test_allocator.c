/* Decisions of the allocator, one scenario each. Nodes are numbered 1 to n, and each scenario names
 * those that have a replica. */
#include "base/hmap.h"
#include "cluster/placement/allocator.h"
#include "cluster/placement/load_gauge.h"
#include "tests/common/test.h"

struct scenario {
    struct range_desc      range;
    struct allocator_node  nodes[8];
    struct allocator_input in;
};

static void scenario_init(struct scenario *s, size_t nodes, const char *replicas)
{
    *s = (struct scenario){.range = {.id = 1}};
    for (size_t i = 0; i < nodes; i++)
        s->nodes[i] = (struct allocator_node){
            .id = i + 1, .live = true, .ranges = 10, .leases = 3, .bytes_available = 1 << 30};
    for (const char *c = replicas; *c != '\0'; c++)
        s->range.replicas[s->range.replica_count++] =
            (struct replica_desc){.node_id = (uint64_t)(*c - '0'), .replica_id = 1};
    s->in = (struct allocator_input){.range = &s->range,
                                     .leaseholder = (uint64_t)(*replicas - '0'),
                                     .nodes = s->nodes,
                                     .node_count = nodes,
                                     .policy.balance = true};
}

static void expect(struct scenario *s, enum allocator_action action, uint64_t from, uint64_t to)
{
    struct allocator_decision d = allocator_decide(&s->in);

    assert_int_equal(d.action, action);
    assert_int_equal(d.from, from);
    assert_int_equal(d.to, to);
    assert_true(action == ALLOCATOR_NOTHING || d.reason != NULL);
    assert_true(d.why_replicas != NULL && d.why_lease != NULL);
}

static void grows(void **state)
{
    struct scenario s;

    (void)state;
    scenario_init(&s, 1, "1");
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
    scenario_init(&s, 2, "1"); /* two replicas would survive no more than one */
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
    scenario_init(&s, 3, "1");
    expect(&s, ALLOCATOR_CHANGE_REPLICAS, 0, 2);
    scenario_init(&s, 3, "12");
    expect(&s, ALLOCATOR_CHANGE_REPLICAS, 0, 3);
    scenario_init(&s, 5, "123");
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
}

static void replaces_dead(void **state)
{
    struct scenario s;

    (void)state;
    scenario_init(&s, 4, "123");
    s.nodes[1].live = false; /* away, not dead: nothing is copied for that */
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
    s.nodes[1].dead = true;
    expect(&s, ALLOCATOR_CHANGE_REPLICAS, 2, 4);
}

static void waits_for_silent(void **state)
{
    struct scenario s;

    (void)state;
    scenario_init(&s, 4, "123");
    s.nodes[2].ranges = 30;
    s.nodes[3].ranges = 0;
    expect(&s, ALLOCATOR_CHANGE_REPLICAS, 3, 4);
    s.nodes[1].live = false;
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
    scenario_init(&s, 5,
                  "123"); /* with four voters, the loss of the new one would end the quorum */
    s.in.replicas_wanted = 5;
    s.nodes[1].live = false;
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
    scenario_init(&s, 5, "1234"); /* a fifth needs no larger quorum */
    s.in.replicas_wanted = 5;
    s.nodes[1].live = false;
    expect(&s, ALLOCATOR_CHANGE_REPLICAS, 0, 5);
}

static void keeps_without_substitute(void **state)
{
    struct scenario s;

    (void)state;
    scenario_init(&s, 3, "123");
    s.nodes[1].live = false;
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
    s.nodes[3 - 1].live = false;
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
}

/* Two voters survive no more than three of which one is away, and less when it is back. */
static void keeps_dead_without_substitute(void **state)
{
    struct scenario s;

    (void)state;
    scenario_init(&s, 3, "123");
    s.nodes[2].live = false;
    s.nodes[2].dead = true;
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
    scenario_init(&s, 5, "12345");
    s.in.replicas_wanted = 5;
    s.nodes[4].live = false;
    s.nodes[4].dead = true;
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
    s.nodes[3].live = false; /* now a quorum of the others is smaller */
    s.nodes[3].dead = true;
    expect(&s, ALLOCATOR_CHANGE_REPLICAS, 4, 0);
}

static void empties_leaving(void **state)
{
    struct scenario s;

    (void)state;
    scenario_init(&s, 4, "123");
    s.nodes[0].leaving = true;
    expect(&s, ALLOCATOR_MOVE_LEASE, 1, 2);
    s.in.leaseholder = 2;
    expect(&s, ALLOCATOR_CHANGE_REPLICAS, 1, 4);
}

static void drains(void **state)
{
    struct scenario s;

    (void)state;
    scenario_init(&s, 3, "123");
    s.nodes[0].draining = true;
    s.nodes[1].leases = 9;
    expect(&s, ALLOCATOR_MOVE_LEASE, 1, 3);
    s.in.leaseholder = 3; /* its replicas stay: it will be back */
    s.nodes[2].leases = 1;
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
}

static void leaves_outlier(void **state)
{
    struct scenario s;

    (void)state;
    scenario_init(&s, 3, "123");
    s.nodes[0].outlier = s.nodes[2].outlier = true;
    s.nodes[1].leases = 9;
    s.in.is_manual = true;
    expect(&s, ALLOCATOR_MOVE_LEASE, 1, 2);
    s.in.is_manual = false;
    s.in.leaseholder = 2;
    s.nodes[0].leases = s.nodes[2].leases = 0;
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
    s.in.policy.pinned = 1;
    expect(&s, ALLOCATOR_MOVE_LEASE, 2, 1);
    s.in.leaseholder = 1;
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
}

static void needs_disk_space(void **state)
{
    struct scenario s;

    (void)state;
    scenario_init(&s, 3, "123");
    for (int i = 0; i < 2; i++) {
        s.nodes[i].bytes_used = 1 << 30;
        s.nodes[i].bytes_available = 0;
    }
    s.nodes[2].leases = 9;
    expect(&s, ALLOCATOR_MOVE_LEASE, 1, 3);
    s.nodes[2].bytes_used = 1 << 30; /* all are full: moving it would not help */
    s.nodes[2].bytes_available = 0;
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
}

static void spreads(void **state)
{
    struct scenario s;

    (void)state;
    scenario_init(&s, 4, "12");
    s.nodes[0].locality = s.nodes[2].locality = "region=a";
    s.nodes[1].locality = "region=b";
    s.nodes[3].locality = "region=c";
    s.nodes[3].ranges = 50;
    expect(&s, ALLOCATOR_CHANGE_REPLICAS, 0, 4);
}

static void balances(void **state)
{
    struct scenario s;

    (void)state;
    scenario_init(&s, 4, "123");
    s.nodes[3].ranges = 0;
    s.nodes[2].ranges = 12;
    expect(&s, ALLOCATOR_CHANGE_REPLICAS, 3, 4);
    s.in.policy.balance = false;
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
    scenario_init(&s, 3, "123");
    s.nodes[0].leases = 9;
    s.nodes[1].leases = 5;
    expect(&s, ALLOCATOR_MOVE_LEASE, 1, 3);
}

static void avoids_full(void **state)
{
    struct scenario s;

    (void)state;
    scenario_init(&s, 4, "12");
    s.nodes[2].bytes_used = (uint64_t)99 << 30;
    expect(&s, ALLOCATOR_CHANGE_REPLICAS, 0, 4);
}

static void leaves_joint(void **state)
{
    struct scenario s;

    (void)state;
    scenario_init(&s, 4, "12");
    s.range.replicas[1].type = REPLICA_INCOMING;
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
}

static void takes_up_what_was_left(void **state)
{
    struct scenario s;

    (void)state;
    scenario_init(&s, 4, "1234");
    s.range.replicas[3].type = REPLICA_LEARNER;
    s.in.is_changing = true;
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
    s.in.is_changing = false; /* the leader that was adding it has crashed */
    expect(&s, ALLOCATOR_CHANGE_REPLICAS, 4, 0);
}

static void leaves_domain(void **state)
{
    struct scenario s;

    (void)state;
    scenario_init(&s, 5, "123");
    s.nodes[0].locality = "region=a,zone=1";
    s.nodes[1].locality = "region=a,zone=2";
    s.nodes[2].locality = "region=b,zone=1";
    s.nodes[3].locality = "region=a,zone=3";
    s.nodes[4].locality = "region=c,zone=1";
    expect(&s, ALLOCATOR_CHANGE_REPLICAS, 2, 5);
    s.nodes[4].locality = "region=b,zone=2";
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
}

/* Node 1 uses half a core, the others a tenth. The range is a fifth of that half. */
static void scenario_overload(struct scenario *s)
{
    scenario_init(s, 4, "123");
    for (size_t i = 0; i < 4; i++)
        s->nodes[i].cpu_us = i == 0 ? 500000 : 100000 + i;
    s->nodes[0].strained = true;
    s->in.load.lease_cpu_us = 100000;
    s->in.policy = (struct allocator_policy){
        .balance = true, .balance_load = true, .follow_clients = true, .busy_cpu_us = 100000};
    allocator_survey(&s->in.policy, s->nodes, 4);
}

static void sheds(void **state)
{
    struct scenario s;

    (void)state;
    scenario_overload(&s);
    expect(&s, ALLOCATOR_MOVE_LEASE, 1, 2);
    s.nodes[1].cpu_us = s.nodes[2].cpu_us = 210000; /* the lease needs a new replica */
    expect(&s, ALLOCATOR_CHANGE_REPLICAS, 2, 4);
    assert_true(allocator_decide(&s.in).move.lease);
    s.in.load.lease_cpu_us = 400000; /* node 4 would be as overloaded */
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
}

/* Node 2 is overloaded, and node 4 has the least load. */
static void scenario_busy_follower(struct scenario *s, uint64_t mean_us)
{
    scenario_overload(s);
    s->nodes[0].cpu_us = s->nodes[2].cpu_us = mean_us;
    s->nodes[1].cpu_us = mean_us + 250000;
    s->nodes[3].cpu_us = mean_us - 250000;
    s->nodes[1].strained = true;
    s->in.load.replica_cpu_us = 50000;
    allocator_survey(&s->in.policy, s->nodes, 4);
    assert_true(allocator_is_overloaded(&s->in.policy, &s->nodes[1]));
}

static void full_cluster_sheds_only_leases(void **state)
{
    struct scenario s;

    (void)state;
    scenario_busy_follower(&s, 500000);
    expect(&s, ALLOCATOR_CHANGE_REPLICAS, 2, 4);
    scenario_busy_follower(&s, 700000);
    assert_true(allocator_is_full(&s.in.policy));
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
    s.in.leaseholder = 2;
    s.range.replicas[2].node_id = 4;
    expect(&s, ALLOCATOR_MOVE_LEASE, 2, 4);
}

static void does_not_wander(void **state)
{
    struct scenario s;

    (void)state;
    scenario_overload(&s);
    s.in.load.lease_cpu_us = 300000; /* the other node would have 400,000, and this one 200,000 */
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
    s.in.load.writes = 500; /* nor do its followers change */
    s.nodes[1].writes = 8000;
    allocator_survey(&s.in.policy, s.nodes, 4);
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
}

static void keeps_last_lease(void **state)
{
    struct scenario s;

    (void)state;
    scenario_overload(&s);
    s.nodes[0].cpu_us = 135000;
    s.in.load.lease_cpu_us = 10000;
    allocator_survey(&s.in.policy, s.nodes, 4);
    expect(&s, ALLOCATOR_MOVE_LEASE, 1, 2);
    s.nodes[0].leases = 1;
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
}

/* All four nodes are equally busy, and the range is a tenth of that. */
static void host_fills(void **state)
{
    struct gauge g = {.smoothed.cpu_us = 600000, .last_cpu_us = 600000, .capacity_us = CORE_US};

    (void)state;
    assert_true(gauge_fills_host(&g, 1100000, 2));
    assert_false(gauge_fills_host(&g, 1100000, 4));
    g.smoothed.cpu_us = 300000; /* the load has just begun */
    assert_true(gauge_fills_host(&g, 550000, 2));
    g.last_cpu_us = 300000;
    assert_false(gauge_fills_host(&g, 550000, 2));
    g.capacity_us = 2 * CORE_US;
    assert_true(gauge_fills_host(&g, 550000, 2));
}

static void prefers_idle(void **state)
{
    struct scenario s;

    (void)state;
    scenario_overload(&s);
    s.nodes[3].cpu_us = 20000;
    expect(&s, ALLOCATOR_CHANGE_REPLICAS, 3, 4);
    s.in.load.bytes = 200 << 20;
    expect(&s, ALLOCATOR_MOVE_LEASE, 1, 2);
    s.nodes[1].cpu_us = s.nodes[2].cpu_us = s.nodes[0].cpu_us - 1;
    s.nodes[3].cpu_us = 0;
    s.in.load.is_dominant = true;
    assert_int_not_equal(allocator_decide(&s.in).action, ALLOCATOR_CHANGE_REPLICAS);
    s.in.load.is_dominant = false;
    assert_int_equal(allocator_decide(&s.in).action, ALLOCATOR_CHANGE_REPLICAS);
}

static void counts_spare_load(void **state)
{
    struct scenario s;

    (void)state;
    scenario_overload(&s);
    s.nodes[0].strained = false;
    s.nodes[3].ranges = 0;
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
    s.in.load.lease_cpu_us = 100;
    expect(&s, ALLOCATOR_CHANGE_REPLICAS, 2, 4);
    s.in.load.is_tied = true;
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
}

/* Each node spends 200,000 as a gateway. */
static void scale_is_slope(void **state)
{
    struct gauge_fit uneven = {0}, even = {0};

    (void)state;
    for (size_t i = 0; i < 5; i++) {
        uint64_t work_us = i == 0 ? 200000 : 10000;

        gauge_fit_add(&uneven, work_us, 200000 + 2 * work_us);
        gauge_fit_add(&even, 50000, 300000);
    }
    assert_in_range((int)(100 * gauge_fit_scale(&uneven)), 200, 220);
    assert_in_range((int)(100 * gauge_fit_scale(&even)), 599, 600);
}

/* Three of nine nodes have all the work, but the others use almost as much CPU time. */
static void work_shows_overload(void **state)
{
    struct gauge_fit busy = {0}, idle = {0};
    uint64_t         leader_us, gateway_us;

    (void)state;
    for (size_t i = 0; i < 9; i++) {
        gauge_fit_add(&busy, i < 3 ? 400000 : 50000, i < 3 ? 1000000 : 850000);
        gauge_fit_add(&idle, i == 0 ? 2000 : 0, 10000);
    }
    leader_us = gauge_fit_load(&busy, 400000, 1000000);
    gateway_us = gauge_fit_load(&busy, 50000, 850000);
    assert_true(leader_us > 2 * 900000);
    assert_in_range(3 * leader_us + 6 * gateway_us, 9 * 899000, 9 * 901000);
    assert_in_range(gauge_fit_load(&idle, 2000, 10000), 10000, 10500);
}

static void stays(void **state)
{
    struct scenario s;
    bool *const     reasons[] = {&s.in.is_manual, &s.in.is_resting, &s.in.policy.has_slow_disks,
                                 &s.in.load.is_tied};

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(reasons); i++) {
        scenario_overload(&s);
        *reasons[i] = true;
        expect(&s, ALLOCATOR_NOTHING, 0, 0);
    }
    s.in.policy.is_saturated = true; /* it then parts what is tied */
    expect(&s, ALLOCATOR_MOVE_LEASE, 1, 2);
    s.in.policy.keeps_ties = true;
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
    scenario_overload(&s);
    s.nodes[0].strained = false;
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
    scenario_overload(&s);
    s.in.policy.busy_cpu_us = 600000;
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
}

static void follows(void **state)
{
    struct scenario s;

    (void)state;
    scenario_overload(&s);
    s.in.load.client = 1;
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
    s.in.load.client = 3;
    expect(&s, ALLOCATOR_MOVE_LEASE, 1, 3);
    s.in.load.client = 0;
    s.in.load.partner = 3;
    expect(&s, ALLOCATOR_MOVE_LEASE, 1, 3);
    s.in.policy.pinned = 4;
    s.in.is_manual = true;
    expect(&s, ALLOCATOR_CHANGE_REPLICAS, 3, 4);
    s.in.policy.pinned = 1;
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
}

static void evens_disks(void **state)
{
    struct scenario s;

    (void)state;
    scenario_init(&s, 4, "123");
    s.in.load.bytes = 8 << 20;
    s.nodes[2].bytes_used = 1 << 30;
    expect(&s, ALLOCATOR_CHANGE_REPLICAS, 3, 4);
    scenario_init(&s, 4, "123");
    s.in.load.writes = 500;
    s.nodes[1].writes = 8000;
    allocator_survey(&s.in.policy, s.nodes, 4);
    expect(&s, ALLOCATOR_CHANGE_REPLICAS, 2, 4);
}

/* ---- a large cluster ---- */

enum { MODEL_NODES = 200, MODEL_RANGES = 2000, GOSSIP_ROUNDS = 3, ROUNDS_MAX = 150 };

/* In a round each leaseholder moves one lease and one replica at most. It decides by gossip that is
 * up to three rounds old and a few percent wrong; the two nodes check with their true figures. */
static struct model {
    struct allocator_node   nodes[MODEL_NODES], gossip[MODEL_NODES];
    struct range_desc       ranges[MODEL_RANGES];
    struct allocator_load   loads[MODEL_RANGES];
    uint64_t                holders[MODEL_RANGES];
    unsigned                moves[MODEL_RANGES];
    struct allocator_policy policy;
    uint64_t                draws;
} model;

static uint64_t draw(uint64_t bound)
{
    return hash_u64(++model.draws) % bound;
}

static void model_count(size_t r, bool gains)
{
    const struct allocator_load *l = &model.loads[r];
    struct allocator_move        replica = {
               .replica = true, .cpu_us = l->replica_cpu_us, .writes = l->writes};

    for (size_t i = 0; i < model.ranges[r].replica_count; i++)
        allocator_count(&model.nodes[model.ranges[r].replicas[i].node_id - 1], &replica, gains);
    allocator_count(&model.nodes[model.holders[r] - 1],
                    &(struct allocator_move){.lease = true, .cpu_us = l->lease_cpu_us}, gains);
}

/* All ranges are on the first `used` nodes; one in five is ten times as busy as the others. */
static void model_init(size_t used)
{
    static const char *const zones[] = {"zone=a", "zone=b", "zone=c", "zone=d"};

    memset(&model, 0, sizeof model);
    model.policy =
        (struct allocator_policy){.balance = true, .balance_load = true, .busy_cpu_us = 100000};
    for (size_t i = 0; i < MODEL_NODES; i++)
        model.nodes[i] = (struct allocator_node){
            .id = i + 1, .live = true, .strained = true, .locality = zones[i % ARRAY_LEN(zones)]};
    for (size_t r = 0; r < MODEL_RANGES; r++) {
        uint64_t first = draw(used), cpu_us = (2000 + draw(4000)) * (r % 5 == 0 ? 10 : 1);

        model.ranges[r] = (struct range_desc){.id = r + 1, .replica_count = 3};
        for (size_t i = 0; i < 3; i++)
            model.ranges[r].replicas[i].node_id = 1 + (first + i) % used;
        model.holders[r] = 1 + first;
        model.loads[r] = (struct allocator_load){
            .lease_cpu_us = cpu_us, .replica_cpu_us = cpu_us / 4, .writes = cpu_us / 200};
        model_count(r, true);
    }
}

static void model_move(size_t r, const struct allocator_decision *d)
{
    model_count(r, false);
    for (size_t i = 0; i < 3 && d->move.replica; i++) {
        if (model.ranges[r].replicas[i].node_id == d->from)
            model.ranges[r].replicas[i].node_id = d->to;
    }
    if (d->move.lease)
        model.holders[r] = d->to;
    model.moves[r]++;
    model_count(r, true);
}

/* Returns the number of moves. */
static unsigned model_round(unsigned round)
{
    bool     is_used[MODEL_NODES][2] = {0};
    unsigned moves = 0;

    for (size_t i = 0; i < MODEL_NODES && round % GOSSIP_ROUNDS == 0; i++) {
        model.gossip[i] = model.nodes[i];
        model.gossip[i].cpu_us = model.nodes[i].cpu_us * (97 + draw(7)) / 100;
    }
    allocator_survey(&model.policy, model.gossip, MODEL_NODES);
    for (size_t r = 0; r < MODEL_RANGES; r++) {
        uint64_t                  holder = model.holders[r];
        struct allocator_input    in = {.range = &model.ranges[r],
                                        .leaseholder = holder,
                                        .nodes = model.gossip,
                                        .node_count = MODEL_NODES,
                                        .policy = model.policy,
                                        .load = model.loads[r]};
        struct allocator_decision d = {0};

        if (!is_used[holder - 1][true] || !is_used[holder - 1][false])
            d = allocator_decide(&in);
        if (d.action == ALLOCATOR_NOTHING || is_used[holder - 1][d.move.replica] ||
            !allocator_is_beneficial(&model.policy, &d.move,
                                     &model.nodes[(d.move.lease ? holder : d.from) - 1],
                                     &model.nodes[d.to - 1]))
            continue;
        is_used[holder - 1][d.move.replica] = true;
        model_move(r, &d);
        moves++;
    }
    return moves;
}

static void model_settle(void)
{
    unsigned round = 0, moves = 0, most = 0;

    for (unsigned calm = 0; calm < GOSSIP_ROUNDS; round++) {
        assert_in_range(round, 0, ROUNDS_MAX);
        calm = model_round(round) == 0 ? calm + 1 : 0;
    }
    for (size_t i = 0; i < MODEL_NODES; i++) {
        if (!model.nodes[i].dead)
            assert_in_range(model.nodes[i].cpu_us, 0, model.policy.mean_cpu_us * 13 / 10);
    }
    for (size_t r = 0; r < MODEL_RANGES; r++) {
        const struct replica_desc *d = model.ranges[r].replicas;

        for (size_t i = 0; i < 3; i++) {
            assert_false(model.nodes[d[i].node_id - 1].dead);
            assert_int_not_equal(d[i].node_id % 4, d[(i + 1) % 3].node_id % 4); /* its zone */
        }
        moves += model.moves[r];
        most = MAX(most, model.moves[r]);
    }
    print_message("%u rounds, %u moves, at most %u of one range\n", round, moves, most);
    assert_in_range(moves, 1,
                    3 * MODEL_RANGES); /* to double takes half of the replicas and leases */
    assert_in_range(most, 1, 15);
}

static void doubles(void **state)
{
    (void)state;
    model_init(MODEL_NODES / 2);
    model_settle();
}

/* All leaseholders see the same empty node. */
static void shares_one_empty(void **state)
{
    (void)state;
    model_init(MODEL_NODES - 4);
    model.nodes[0].live = false;
    model.nodes[0].dead = true;
    for (size_t r = 0; r < MODEL_RANGES; r++) {
        model_count(r, false);
        model.holders[r] += model.holders[r] == 1;
        model_count(r, true);
    }
    model_settle();
}

/* Whatever the start, decisions carried out one after the other come to an end. */
static void settles(void **state)
{
    (void)state;
    for (unsigned seed = 0; seed < 2000; seed++) {
        struct range_desc      ranges[12];
        uint64_t               holder[12];
        struct allocator_node  nodes[6];
        size_t                 node_count = 1 + seed % 6;
        int                    left = 2000;
        struct allocator_input in = {
            .nodes = nodes, .node_count = node_count, .policy.balance = true};

        for (size_t i = 0; i < node_count; i++)
            nodes[i] = (struct allocator_node){.id = i + 1, .live = true};
        if (node_count > 3 && seed % 5 == 0)
            nodes[seed % node_count].leaving = true;
        for (size_t r = 0; r < 12; r++) {
            ranges[r] = (struct range_desc){.replica_count = 1};
            ranges[r].replicas[0].node_id = holder[r] = 1 + (seed / 7 + r * seed) % node_count;
        }
        for (bool changed = true; changed;) {
            changed = false;
            for (size_t r = 0; r < 12; r++) {
                struct allocator_decision d;

                assert_true(left-- > 0);
                for (size_t i = 0; i < node_count; i++)
                    nodes[i].ranges = nodes[i].leases = 0;
                for (size_t k = 0; k < 12; k++) {
                    nodes[holder[k] - 1].leases++;
                    for (size_t i = 0; i < ranges[k].replica_count; i++)
                        nodes[ranges[k].replicas[i].node_id - 1].ranges++;
                }
                in.range = &ranges[r];
                in.leaseholder = holder[r];
                d = allocator_decide(&in);
                changed |= d.action != ALLOCATOR_NOTHING;
                if (d.action == ALLOCATOR_MOVE_LEASE)
                    holder[r] = d.to;
                if (d.action != ALLOCATOR_CHANGE_REPLICAS)
                    continue;
                assert_int_not_equal(d.from, holder[r]);
                if (d.to != 0)
                    ranges[r].replicas[ranges[r].replica_count++].node_id = d.to;
                for (size_t i = 0; i < ranges[r].replica_count && d.from != 0; i++)
                    if (ranges[r].replicas[i].node_id == d.from)
                        ranges[r].replicas[i--] = ranges[r].replicas[--ranges[r].replica_count];
                assert_true(ranges[r].replica_count > 0);
            }
        }
    }
}

/* A letter names the machine of each node. */
static void on_machines(struct scenario *s, const char *machines, const char *replicas)
{
    static const char *const names[] = {"a", "b", "c", "d"};

    scenario_init(s, strlen(machines), replicas);
    for (size_t i = 0; machines[i] != '\0'; i++)
        s->nodes[i].machine = names[machines[i] - 'a'];
}

static void separates_machines(void **state)
{
    struct scenario s;

    (void)state;
    on_machines(&s, "aabbcc", "13");
    s.nodes[1].ranges = s.nodes[3].ranges = 0;
    expect(&s, ALLOCATOR_CHANGE_REPLICAS, 0, 5);
    on_machines(&s, "aabbcc", "123");
    s.in.is_manual = true;
    s.in.policy.balance = false;
    expect(&s, ALLOCATOR_CHANGE_REPLICAS, 2, 5);
    s.nodes[2].live = false;
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
    on_machines(&s, "aabb", "123");
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
    on_machines(&s, "aabbcc", "12345");
    s.in.replicas_wanted = 5;
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
    on_machines(&s, "aabc", "134"); /* not for balance, but for a repair */
    s.nodes[1].ranges = 0;
    expect(&s, ALLOCATOR_NOTHING, 0, 0);
    s.nodes[3].live = false;
    s.nodes[3].dead = true;
    expect(&s, ALLOCATOR_CHANGE_REPLICAS, 4, 2);
    on_machines(&s, "aabc", "13"); /* a machine outweighs the tiers that it lacks */
    s.nodes[0].locality = s.nodes[2].locality = s.nodes[3].locality = "region=r,zone=z";
    expect(&s, ALLOCATOR_CHANGE_REPLICAS, 0, 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a range gets more replicas as there are nodes, in odd numbers", grows),
        T("the replica of a dead node is replaced, that of an absent one is not", replaces_dead),
        T("without another node for it, the replica of a dead node stays while it costs nothing",
          keeps_dead_without_substitute),
        T("no replica moves for balance while another is silent", waits_for_silent),
        T("replicas stay when nobody could take their place", keeps_without_substitute),
        T("a node that is to leave gives up its leases, then its replicas", empties_leaving),
        T("a node that drains gives up its leases and keeps its replicas", drains),
        T("a lease leaves an outlier, and only a pin brings it back", leaves_outlier),
        T("a lease leaves a full disk, when another one has space", needs_disk_space),
        T("replicas are spread over localities before anything else", spreads),
        T("replicas and leases move to nodes that have fewer", balances),
        T("a full disk takes no replicas", avoids_full),
        T("a configuration that is being changed is left alone", leaves_joint),
        T("an abandoned learner is removed", takes_up_what_was_left),
        T("the allocator converges", settles),
        T("a replica leaves a failure domain that has another one", leaves_domain),
        T("voters share a machine only if no other machine can take one", separates_machines),
        T("an overloaded node gives a lease to a node that it does not overload", sheds),
        T("in a full cluster, an overloaded node sheds leases but no replicas",
          full_cluster_sheds_only_leases),
        T("a range that is most of an overload does not wander from node to node", does_not_wander),
        T("a node a little above the mean keeps its only lease", keeps_last_lease),
        T("a host is full when the workers leave about one core", host_fills),
        T("a small range goes to an idle node, a large one to a follower", prefers_idle),
        T("a busy node evens out counts only with ranges that have no load and no ties",
          counts_spare_load),
        T("the CPU of a range does not include what its node does as a gateway", scale_is_slope),
        T("in a busy cluster, estimated work shows which nodes are overloaded",
          work_shows_overload),
        T("a lease stays if it is placed manually, resting or tied, or its node is not overloaded",
          stays),
        T("a lease follows the pin, its clients, or its partner", follows),
        T("replicas leave a fuller disk, and a node that writes more", evens_disks),
        T("a cluster that doubles to 200 nodes evens out on stale gossip, and converges", doubles),
        T("200 nodes repair a dead one and fill empty ones without a stampede", shares_one_empty),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
