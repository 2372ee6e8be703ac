/* Rules on nodes that share a machine. */
#include <inttypes.h>

#include "cluster/zones/zone_rule.h"
#include "control/doctor/rules.h"

enum { VOTERS_MIN = 3, NODES_SHOWN = 8 };

static bool is_member(const struct cluster_node *n)
{
    return n->state < NODE_LOST;
}

/* The boot id also reveals containers, which have different addresses. */
static bool seem_to_share(const struct facts *s, const uint64_t *boots, size_t i, size_t k)
{
    const struct cluster_node *x = &s->nodes[i], *y = &s->nodes[k];

    if (!is_member(x) || !is_member(y) || (x->machine[0] != '\0' && y->machine[0] != '\0'))
        return false;
    return boots[i] != 0 && boots[k] != 0 ? boots[i] == boots[k] : strcmp(x->host, y->host) == 0;
}

bool doctor_finds_undeclared_machine(const struct facts *s, struct finding *out)
{
    uint64_t *boots = ARENA_ARRAY(s->a, uint64_t, s->node_count + 1);

    for (size_t i = 0; i < s->node_count; i++) {
        const Survey__Answer *survey = survey_of(s, &s->nodes[i]);

        boots[i] = survey != NULL ? survey->boot : 0;
    }
    for (size_t i = 0; i < s->node_count; i++) {
        const char *others = "";
        size_t      count = 0;

        for (size_t k = i + 1; k < s->node_count; k++)
            if (seem_to_share(s, boots, i, k) && ++count < NODES_SHOWN)
                others = arena_printf(s->a, "%s, %" PRIu64, others, s->nodes[k].id);
        if (count == 0)
            continue;
        out->what = arena_printf(s->a, "nodes %" PRIu64 "%s%s seem to share a machine",
                                 s->nodes[i].id, others, count >= NODES_SHOWN ? " and others" : "");
        out->advice = "its failure may cost ranges their quorum; in production, start every node "
                      "with --machine NAME";
        return true;
    }
    return false;
}

/* Can a range's voters be spread so that no machine has half of them? A node without a declared
 * machine counts as one. */
bool doctor_has_few_machines(const struct facts *s, struct finding *out)
{
    size_t nodes = 0, machines = 0, places = 0, voters;

    for (size_t i = 0; i < s->node_count; i++)
        nodes += is_member(&s->nodes[i]);
    voters = MIN((size_t)s->replicas_wanted, nodes - (nodes > 0 && nodes % 2 == 0));
    for (size_t i = 0; i < s->node_count && places < voters; i++) {
        size_t earlier = 0;

        if (!is_member(&s->nodes[i]))
            continue;
        for (size_t k = 0; k < i; k++)
            earlier += is_member(&s->nodes[k]) &&
                       is_same_machine(s->nodes[k].machine, s->nodes[i].machine);
        machines += earlier == 0;
        places += earlier < (voters - 1) / 2;
    }
    out->what = arena_printf(s->a,
                             "the %zu nodes run on %zu machine%s, so one machine has the majority "
                             "of a range's %zu voters",
                             nodes, machines, machines == 1 ? "" : "s", voters);
    out->advice = "one failure can cost ranges their quorum; add nodes on other machines";
    return voters >= VOTERS_MIN && places < voters;
}
