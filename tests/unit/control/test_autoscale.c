/* The pure parts of autoscaling: bounds, the policy, and the choice of nodes to remove. */
#include <math.h>

#include "base/prng.h"
#include "control/autoscale/policy.h"
#include "control/autoscale/removal.h"
#include "tests/common/test.h"

#define PERIOD_US UINT64_C(10000000)
enum { MINUTE = 6, HOUR = 60 * MINUTE, DAY = 24 * HOUR }; /* in periods */

static struct arena      *arena;
static struct size_policy policy;
static Autoscale__Region  region;
static uint64_t           now_us;

static int tear_down(UNUSED void **state)
{
    arena_free(arena);
    arena = NULL;
    return 0;
}

static int set_up(void **state)
{
    tear_down(state);
    arena = arena_new(NULL, NULL);
    policy = (struct size_policy){
        {3, 1000}, 3, 0.6, 0.7, 4, MINUTE * PERIOD_US, 30 * MINUTE * PERIOD_US};
    autoscale__region__init(&region);
    return 0;
}

static uint32_t target_after(unsigned periods, uint32_t nodes)
{
    while (periods-- > 0)
        size_policy_apply(&policy, arena, &region, nodes, now_us += PERIOD_US);
    return region.target;
}

static void bounds_parse(UNUSED void **state)
{
    const char *wrong[] = {
        "3",     "3..",   "..3", "0..3",    "4..3",          "3..1001",
        "=3..4", "3..4x", ",",   "3..4,eu", "1..4294967299", "3..4 eu=3..4",
    };
    struct size_bounds b;

    assert_st_ok(size_bounds_parse("eu=5..20, 3..9", "eu", &b));
    assert_true(b.min == 5 && b.max == 20);
    assert_st_ok(size_bounds_parse("eu=5..20,3..9", "eu-west", &b));
    assert_true(b.min == 3 && b.max == 9);
    assert_st_ok(size_bounds_parse("eu=5..20", "", &b));
    assert_int_equal(b.max, 0);
    for (size_t i = 0; i < ARRAY_LEN(wrong); i++) {
        status st = size_bounds_parse(wrong[i], "", &b);

        assert_int_equal(status_code(st), ST_INVALID_PARAMETER_VALUE);
        st_clear(st);
    }
}

static void grows_early_and_shrinks_slowly(UNUSED void **state)
{
    region.cpu = 2.9;
    assert_int_equal(target_after(MINUTE, 3), 3);
    assert_int_equal(target_after(1, 3), 5);
    assert_int_equal(target_after(1, 4), 5);
    assert_int_equal(target_after(HOUR, 5), 5);
    region.cpu = 0.1;
    assert_int_equal(target_after(29 * MINUTE, 5), 5);
    size_policy_hold(arena, &region, 5, "a restart");
    assert_int_equal(target_after(30 * MINUTE, 5), 5);
    assert_int_equal(target_after(1, 5), 4);
    region.cpu = 2;
    assert_int_equal(target_after(1, 5), 5);
    assert_int_equal(target_after(29 * MINUTE, 9), 9); /* an operator's nodes stay as long */
}

static void hot_rows_cause_no_growth(UNUSED void **state)
{
    region.cpu = 3;
    region.queue = 500;
    region.hot = 0.6;
    assert_int_equal(target_after(DAY, 3), 3);
    assert_non_null(strstr(region.reason, "hot rows"));
    region.disk = 2.4;
    assert_int_equal(target_after(2 * MINUTE, 3), 4);
}

static void bounds_apply(UNUSED void **state)
{
    policy.bounds = (struct size_bounds){4, 5};
    assert_int_equal(target_after(2 * MINUTE, 1), 4);
    region.cpu = 4;
    assert_int_equal(target_after(HOUR, 4), 5);
    assert_int_equal(target_after(2 * MINUTE, 9), 5);
    policy.rule_nodes = 6;
    assert_int_equal(target_after(1, 9), 6);
    region.disk = 4.5;
    assert_int_equal(target_after(HOUR, 9), 7);
}

/* The load has one peak, noise of 20 %, and bursts of 30 s. Nodes take two minutes to join or
 * leave. With `saturation` below the CPU target, only the queue shows an overload. */
static void run_day(unsigned long long seed, double saturation)
{
    struct prng prng;
    double      peak;
    uint32_t    nodes, next, most = 0;
    unsigned    due = 0, reversals = 0, overloaded = 0, burst = 0;
    bool        is_growing = false, has_grown = false;

    set_up(NULL);
    prng_init(&prng, seed);
    peak = 5 * pow(40, prng_double(&prng));
    nodes = next = (uint32_t)fmax(3, ceil(peak * 0.25));
    for (unsigned t = 0; t < DAY; t++) {
        double load = peak * saturation * (0.6 - 0.4 * cos(2 * M_PI * t / DAY));

        overloaded += load > nodes * saturation;
        if (t % (20 * MINUTE) == 0)
            burst = t + (unsigned)prng_below(&prng, 15 * MINUTE);
        load *= (0.8 + 0.4 * prng_double(&prng)) * (t - burst < 3 ? 3 : 1);
        region.cpu = fmin(load, nodes * saturation);
        region.queue = load > 0.9 * nodes * saturation ? 50 : 0;
        nodes = t >= due ? next : nodes;
        most = MAX(most, nodes);
        if (target_after(1, nodes) == nodes || next != nodes)
            continue;
        /* The initial size is arbitrary, so reversals count from the first growth. */
        reversals += has_grown && is_growing != (region.target > nodes);
        is_growing = region.target > nodes;
        has_grown |= is_growing;
        next = is_growing ? region.target : nodes - 1;
        due = t + 2 * MINUTE;
    }
    if (reversals != 1 || overloaded > (saturation < policy.cpu ? 15 * MINUTE : 0) ||
        nodes > most * 0.75)
        fail_seed(seed, "%u reversals, %u overloaded periods, %u of %u nodes left", reversals,
                  overloaded, nodes, most);
}

static void a_day_does_not_flap(UNUSED void **state)
{
    unsigned long long seed, to;

    for (test_seed_range(&seed, &to, 50); test_at_seed(seed, to); seed++) {
        run_day(seed, 1);
        run_day(seed, 0.3);
    }
}

/* `places` has a region and a zone for each node: "a1 a2 b1". Returns the floor of region a. */
static uint32_t floor_of(const char *places, const char *text)
{
    struct cluster_node  nodes[16];
    struct zone_rule     rule;
    struct removal_input in = {nodes, (strlen(places) + 1) / 3, (const struct zone_rule *[]){&rule},
                               1, 3};

    assert_st_ok(zone_rule_parse(arena, text, &rule));
    for (size_t i = 0; i < in.node_count; i++)
        nodes[i] = (struct cluster_node){
            .host = "",
            .locality = arena_printf(arena, "region=%c,zone=%c", places[3 * i], places[3 * i + 1])};
    return removal_floor(&in, arena, "a");
}

static void rules_set_a_floor(UNUSED void **state)
{
    const char *regions = "a1 a1 a1 a1 b1 b1 b1 c1";

    assert_int_equal(floor_of("a1 a1 a1 a1 a1 a1", ""), 3);
    assert_int_equal(floor_of("a1 a1 a1 a1 a1 a1", "replicas=5"), 5);
    assert_int_equal(floor_of("a1 a1 a2 a3 a1", ""), 4);
    assert_int_equal(floor_of("a1 a2 a3 a4 a1", "leases=zone=4"), 4);
    assert_int_equal(floor_of("a1 a2 a3 a1 a1 a2 a3", "replicas=5 survive=zone"), 6);
    assert_int_equal(floor_of(regions, ""), 1);
    assert_int_equal(floor_of(regions, "require=region=a"), 3);
    assert_int_equal(floor_of(regions, "forbid=region=b"), 2);
    assert_int_equal(floor_of(regions, "voters_in=region=a:2"), 2);
    assert_int_equal(floor_of(regions, "replicas=5 replicas_in=region=a:3"), 3);
    assert_int_equal(floor_of(regions, "replicas=5 survive=region"), 2);
}

static void highest_ordinal_leaves(UNUSED void **state)
{
    struct cluster_node  nodes[] = {{.host = "db-9.db-nodes", .locality = ""},
                                    {.host = "db-10.db-nodes", .locality = ""},
                                    {.host = "db-8.db-nodes", .locality = ""}};
    struct removal_input in = {.nodes = nodes, .node_count = ARRAY_LEN(nodes)};

    assert_ptr_equal(removal_next(&in, ""), &nodes[1]);
    nodes[0].host = "10.0.0.1";
    assert_ptr_equal(removal_next(&in, ""), &nodes[2]);
    assert_null(removal_next(&in, "eu"));
}

#define CASE(sentence, fn) TF(sentence, fn, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE("bounds apply to one region or to all others", bounds_parse),
        CASE("a region grows after a minute, and shrinks after 30", grows_early_and_shrinks_slowly),
        CASE("hot rows cause no growth, but a full disk does", hot_rows_cause_no_growth),
        CASE("the target is within the bounds, unless the data needs more", bounds_apply),
        CASE("in a day with one peak, the size changes direction once", a_day_does_not_flap),
        CASE("nodes that a zone rule needs stay", rules_set_a_floor),
        CASE("the highest ordinal leaves first, or else the newest node", highest_ordinal_leaves),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
