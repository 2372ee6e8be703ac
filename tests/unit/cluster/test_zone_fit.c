/* The allocator with zone rules: its decisions are carried out until it converges. Nodes are 1 to
 * n, and a letter names the region of each. */
#include "base/hmap.h"
#include "cluster/zones/zone_fit.h"
#include "tests/common/test.h"

enum { NODES_MAX = 300, STEPS_MAX = 40 };

#define ZONE_GOAL                                                                                  \
    "replicas=5 voters=3 voters_in=region=a:3 replicas_in=region=b:1 replicas_in=region=c:1 "      \
    "leases=region=a"
#define REGION_GOAL "voters=5 survive=region voters_in=region=a:2 leases=region=a"

struct scenario {
    struct arena          *a;
    struct range_desc      range;
    struct zone_rule       rule;
    struct allocator_node  nodes[NODES_MAX];
    struct allocator_input in;
};

static void scenario_scoped_end(struct scenario *s)
{
    arena_free(s->a);
}

static void set_rule(struct scenario *s, const char *rule)
{
    assert_st_ok(zone_rule_parse(s->a, rule, &s->rule));
    s->in.rule = rule != NULL ? &s->rule : NULL;
}

static void scenario_init(struct scenario *s, const char *regions, const char *voters,
                          const char *rule)
{
    *s = (struct scenario){.a = arena_new(NULL, NULL), .range = {.id = 1}};
    for (size_t i = 0; regions[i] != '\0'; i++)
        s->nodes[i] = (struct allocator_node){
            .id = i + 1,
            .live = true,
            .bytes_available = 1 << 30,
            .locality = arena_printf(s->a, "region=%c,zone=%zu", regions[i], i % 3)};
    for (const char *c = voters; *c != '\0'; c++)
        s->range.replicas[s->range.replica_count++].node_id = (uint64_t)(*c - '0');
    s->in = (struct allocator_input){.range = &s->range,
                                     .leaseholder = (uint64_t)(*voters - '0'),
                                     .nodes = s->nodes,
                                     .node_count = strlen(regions),
                                     .policy.balance = true};
    set_rule(s, rule);
}

static void drop(struct range_desc *d, uint64_t node)
{
    for (size_t i = 0; i < d->replica_count; i++)
        if (d->replicas[i].node_id == node)
            d->replicas[i] = d->replicas[--d->replica_count];
}

static void carry_out(struct scenario *s, const struct allocator_decision *d)
{
    struct range_desc *r = &s->range;

    if (d->move.replica) {
        assert_true(r->replica_count + (d->to != 0) <= REPLICAS_MAX);
        drop(r, d->from);
        drop(r, d->to);
    }
    if (d->move.replica && d->to != 0) {
        assert_true(s->nodes[d->to - 1].live);
        assert_true(locality_is_allowed(s->nodes[d->to - 1].locality, &s->rule));
        r->replicas[r->replica_count++] = (struct replica_desc){
            .node_id = d->to, .type = d->adds_non_voter ? REPLICA_NON_VOTER : REPLICA_VOTER};
    }
    if (d->move.lease)
        s->in.leaseholder = d->to;
    for (size_t i = 0; range_desc_on_node(r, s->in.leaseholder) == NULL; i++) {
        assert_true(i < r->replica_count);
        if (r->replicas[i].type == REPLICA_VOTER && s->nodes[r->replicas[i].node_id - 1].live)
            s->in.leaseholder = r->replicas[i].node_id;
    }
    assert_int_equal(range_desc_on_node(r, s->in.leaseholder)->type, REPLICA_VOTER);
    if (d->to != 0)
        allocator_count(&s->nodes[d->to - 1], &d->move, true);
    if (d->from != 0)
        allocator_count(&s->nodes[d->from - 1], &d->move, false);
}

/* "a:AAAbc": the region of the lease, and those of the replicas, with capitals for voters. */
static const char *settle(struct scenario *s)
{
    struct allocator_decision d;
    const char               *text;

    for (int steps = 0; (d = allocator_decide(&s->in)).action != ALLOCATOR_NOTHING; steps++) {
        assert_true(steps < STEPS_MAX);
        carry_out(s, &d);
    }
    text = arena_printf(s->a, "%c:", s->nodes[s->in.leaseholder - 1].locality[7]);
    for (const char *c = "ABCDabcd"; *c != '\0'; c++) {
        for (const struct replica_desc *r = s->range.replicas;
             r < s->range.replicas + s->range.replica_count; r++)
            if (s->nodes[r->node_id - 1].locality[7] - (r->type == REPLICA_VOTER ? 'a' - 'A' : 0) ==
                *c)
                text = arena_printf(s->a, "%s%c", text, *c);
    }
    return text;
}

static const char *violations(struct scenario *s)
{
    struct zone_violation all[ZONE_VIOLATIONS_MAX];
    size_t                count = zone_list_violations(&s->in, s->a, all);
    const char           *text = "";

    for (size_t i = 0; i < count; i++)
        text = arena_printf(s->a, "%s%s: %s: %s\n", text, all[i].field, all[i].what, all[i].why);
    return text;
}

static void kill_node(struct scenario *s, uint64_t id)
{
    s->nodes[id - 1].live = false;
    s->nodes[id - 1].dead = true;
}

static void meets_goals(UNUSED void **state)
{
    SCOPED(scenario) struct scenario s;

    scenario_init(&s, "aaabbbccc", "478", ZONE_GOAL);
    assert_string_equal(settle(&s), "a:AAAbc");
    assert_string_equal(violations(&s), "");
    set_rule(&s, REGION_GOAL);
    assert_true(strncmp(settle(&s), "a:AAB", 5) == 0);
    assert_string_equal(violations(&s), "");
    set_rule(&s, "require=region=c");
    assert_string_equal(settle(&s), "c:CCC");
    set_rule(&s, ZONE_GOAL);
    assert_string_equal(settle(&s), "a:AAAbc");
    set_rule(&s, NULL);
    assert_string_equal(settle(&s), "a:ABC");
}

/* Node 5 has come in the place of node 2, so five nodes seem to be there. */
static void grows_without_risk(UNUSED void **state)
{
    SCOPED(scenario) struct scenario s;
    struct allocator_decision        d;

    scenario_init(&s, "abcab", "132", "voters=5 survive=region");
    s.nodes[1].live = false;
    d = allocator_decide(&s.in);
    assert_false(d.to != 0 && d.move.replica && !d.adds_non_voter && d.from != 2);
    s.nodes[1].live = true;
    assert_string_equal(settle(&s) + 2, "AABBC");
}

static void prefers_fewer_voters(UNUSED void **state)
{
    SCOPED(scenario) struct scenario s;

    scenario_init(&s, "aaaabc", "123", REGION_GOAL);
    assert_string_equal(settle(&s), "a:ABCaa");
    assert_null(strstr(violations(&s), "survive"));
}

static void repairs_within_constraints(UNUSED void **state)
{
    SCOPED(scenario) struct scenario s;

    scenario_init(&s, "aaabbb", "123", "require=region=a");
    kill_node(&s, 3);
    assert_string_equal(settle(&s), "a:AAA");
    assert_string_equal(violations(&s), "voters=3: has 2 voters: of 3 allowed nodes, 2 can have a "
                                        "replica; others are down, full or leaving\n");
    s.nodes[3].locality = "region=a,zone=0";
    settle(&s);
    assert_null(range_desc_on_node(&s.range, 3));
}

static void repairs_beyond_preferences(UNUSED void **state)
{
    SCOPED(scenario) struct scenario s;

    scenario_init(&s, "aaabc", "123", ZONE_GOAL);
    settle(&s);
    kill_node(&s, 3);
    assert_int_equal(strlen(settle(&s)), strlen("a:AABc"));
    assert_null(range_desc_on_node(&s.range, 3));
    s.nodes[2].live = true;
    s.nodes[2].dead = false;
    assert_string_equal(settle(&s), "a:AAAbc");
}

static void leaving_node_waits(UNUSED void **state)
{
    SCOPED(scenario) struct scenario s;

    scenario_init(&s, "aaabbb", "123", "require=region=a");
    s.nodes[0].leaving = true;
    assert_string_equal(settle(&s), "a:AAA");
    assert_int_not_equal(s.in.leaseholder, 1);
    s.nodes[3].locality = "region=a,zone=0";
    settle(&s);
    assert_null(range_desc_on_node(&s.range, 1));
}

static void leaving_node_needs_only_three_others(UNUSED void **state)
{
    SCOPED(scenario) struct scenario s;

    scenario_init(&s, "aaaaab", "12345", "replicas=5 forbid=region=b");
    assert_string_equal(settle(&s), "a:AAAAA");
    s.nodes[4].leaving = true;
    settle(&s);
    assert_null(range_desc_on_node(&s.range, 5));
    assert_null(range_desc_on_node(&s.range, 6));
}

static void stays_without_allowed_node(UNUSED void **state)
{
    SCOPED(scenario) struct scenario s;

    scenario_init(&s, "abc", "123", "require=region=d");
    assert_string_equal(settle(&s), "a:ABC");
    assert_non_null(strstr(violations(&s), "require=region=d: has a replica on node 2 "
                                           "(region=b,zone=1): the rule allows 0 nodes\n"));
    set_rule(&s, "require=region=c");
    assert_string_equal(settle(&s), "c:C");
}

static void waits_for_silent_nodes(UNUSED void **state)
{
    SCOPED(scenario) struct scenario s;

    scenario_init(&s, "aaabbb", "123", "require=region=b");
    s.in.load.bytes = 1 << 30;
    s.nodes[4].live = s.nodes[5].live = false;
    assert_string_equal(settle(&s), "b:AAB");
    s.in.load.bytes = 0;
    assert_string_equal(settle(&s), "b:B");
}

static void lease_follows_order(UNUSED void **state)
{
    SCOPED(scenario) struct scenario s;

    scenario_init(&s, "abc", "123", "leases=region=c leases=region=b");
    s.nodes[2].live = false;
    assert_string_equal(settle(&s), "b:ABC");
    s.nodes[2].live = true;
    s.in.lagging = 1 << 2;
    assert_string_equal(settle(&s), "b:ABC");
    s.in.lagging = 0;
    s.in.policy.pinned = 1;
    assert_string_equal(settle(&s), "c:ABC");
    s.in.policy = (struct allocator_policy){.follow_clients = true};
    s.in.load.client = 1;
    assert_string_equal(settle(&s), "c:ABC");
}

static const char *random_rule(struct arena *a, uint64_t *seed)
{
    static const char *const fields[] = {"require", "forbid", "leases", "voters_in", "replicas_in"};
    unsigned                 replicas = 1 + (unsigned)(hash_u64(++*seed) % 7);
    uint64_t                 survive = hash_u64(++*seed) % 3;
    const char              *text = arena_printf(a, "replicas=%u voters=%u survive=%s", replicas,
                                                 (unsigned)(hash_u64(++*seed) % ((replicas + 1) / 2)) * 2 + 1,
                                                 zone_survival_name((enum zone_survival)(1 + survive)));

    for (size_t f = 0; f < ARRAY_LEN(fields); f++)
        for (char region = 'a'; region <= 'd'; region++)
            if (hash_u64(++*seed) % 5 == 0)
                text = arena_printf(a, f < 3 ? "%s %s=region=%c" : "%s %s=region=%c:%d", text,
                                    fields[f], region, 1 + (int)(hash_u64(++*seed) % 3));
    return text;
}

static void always_rests(UNUSED void **state)
{
    for (uint64_t round = 0, seed = 0; round < 3000; round++) {
        SCOPED(scenario) struct scenario s;
        char                             regions[NODES_MAX + 1] = "";
        size_t count = round % 100 == 0 ? NODES_MAX : 3 + hash_u64(++seed) % 10;

        for (size_t i = 0; i < count; i++)
            regions[i] = (char)('a' + hash_u64(++seed) % 4);
        scenario_init(&s, regions, "123", NULL);
        for (size_t i = 0; i < count; i++)
            s.nodes[i].ranges = hash_u64(++seed) % 5;
        for (int change = 0; change < 3; change++) {
            uint64_t victim = 1 + hash_u64(++seed) % count;

            set_rule(&s, random_rule(s.a, &seed));
            if (change == 1 && victim != s.in.leaseholder)
                kill_node(&s, victim);
            settle(&s);
            violations(&s);
        }
    }
}

/* Every node has a replica, so only a promotion can help. */
static void separates_voters(UNUSED void **state)
{
    static const char *const         machines[] = {"x", "x", "y", "y", "z"};
    SCOPED(scenario) struct scenario s;

    scenario_init(&s, "aaaab", "123", "replicas=5 voters=3");
    assert_string_equal(settle(&s), "a:AAAab");
    for (size_t i = 0; i < ARRAY_LEN(machines); i++)
        s.nodes[i].machine = machines[i];
    assert_string_equal(settle(&s), "a:AABaa");
    set_rule(&s, "replicas=5 voters=3 voters_in=region=a:3");
    assert_string_equal(settle(&s), "a:AAAab");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a range follows its rule from goal to goal, and back to none", meets_goals),
        T("a range rather has three voters than a majority in one region", prefers_fewer_voters),
        T("with a silent voter, a range does not come to depend on a new one", grows_without_risk),
        T("repair never violates a constraint", repairs_within_constraints),
        T("repair promotes a non-voter, and demotes it when the home region is back",
          repairs_beyond_preferences),
        T("a node that is to leave keeps a replica that no allowed node can take",
          leaving_node_waits),
        T("a node leaves a range of five voters if three allowed nodes remain",
          leaving_node_needs_only_three_others),
        T("a rule that allows no node moves nothing", stays_without_allowed_node),
        T("a range with rows does not shrink while allowed nodes are silent",
          waits_for_silent_nodes),
        T("the lease is in the first place that can take it, whatever else draws it",
          lease_follows_order),
        T("voters leave a shared machine, unless the rule needs them there", separates_voters),
        T("any rule on any cluster converges, and no step violates a constraint", always_rests),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
