#include "cluster/zones/zone_fit.h"

#include <string.h>

#include "cluster/placement/allocator_internal.h"

enum { REPLICAS_USUAL = 3 };

/* The terms of the cost function for a set of replicas. An earlier term outweighs all later
 * ones. */
enum term {
    TERM_FORBIDDEN,
    TERM_FEW_VOTERS,
    TERM_GIVEN_UP,
    TERM_SURPLUS,
    TERM_SURVIVAL, /* this and later terms wait while a voter is unresponsive */
    TERM_VOTERS_IN,
    TERM_LEASE,
    TERM_REPLICAS_IN,
    TERM_MACHINES,
    TERM_FEW_REPLICAS,
    TERM_COUNT
};

static const char *const reasons[TERM_COUNT] = {
    [TERM_FORBIDDEN] = "the zone rule forbids the node",
    [TERM_FEW_VOTERS] = "the range has too few voters",
    [TERM_GIVEN_UP] = "the node is dead, or is to leave",
    [TERM_SURPLUS] = "the range has too many replicas",
    [TERM_SURVIVAL] = "one failure could take a majority of the voters",
    [TERM_VOTERS_IN] = "the zone rule wants a voter there",
    [TERM_LEASE] = "the zone rule wants the lease there",
    [TERM_REPLICAS_IN] = "the zone rule wants a replica there",
    [TERM_MACHINES] = ALLOCATOR_SHARED_MACHINE,
    [TERM_FEW_REPLICAS] = "the range has too few replicas",
};

struct misfit {
    size_t terms[TERM_COUNT];
};

/* A replica, or a node that might get one. */
struct seat {
    uint64_t                     id;
    const struct allocator_node *node; /* NULL: permanently gone */
    bool                         votes;
    bool                         is_forbidden;
    bool                         counts;                 /* allowed, and neither dead nor leaving */
    unsigned                     voters_in, replicas_in; /* a bit for each place that contains it */
    size_t                       lease_rank;
    slice                        domain;
};

struct seats {
    struct seat of[REPLICAS_MAX + 1];
    size_t      count;
};

struct fit {
    const struct allocator_input *in;
    const struct zone_rule       *rule;
    struct seats                  now;
    size_t                        voters_max, replicas_max; /* by the rule */
    size_t                        voters, replicas;         /* limited by the available nodes */
    bool                          can_survive;
    bool                          needs_leaving; /* leaving nodes must keep their replicas */
};

static const struct zone_rule *rule_of(const struct allocator_input *in)
{
    static const struct zone_rule none = {0};

    return in->rule != NULL ? in->rule : &none;
}

bool zone_governs(const struct allocator_input *in)
{
    for (size_t i = 0; i < in->range->replica_count; i++)
        if (in->range->replicas[i].type == REPLICA_NON_VOTER)
            return true;
    return in->rule != NULL;
}

/* ---- the current state ---- */

static unsigned places_of(const char *locality, const struct zone_places *p)
{
    unsigned bits = 0;

    for (size_t i = 0; i < p->count; i++)
        bits |= (unsigned)locality_is_in(locality, p->items[i].tiers) << i;
    return bits;
}

size_t zone_lease_rank(const struct allocator_input *in, const struct allocator_node *n)
{
    const struct zone_rule *r = rule_of(in);

    return locality_is_allowed(n->locality, r) ? locality_find(n->locality, &r->leases)
                                               : r->leases.count + 1;
}

/* If constraints allow few nodes, a leaving node keeps its replica until another node takes it. */
static bool stays(const struct fit *f, const struct allocator_node *n)
{
    return !n->dead && (!n->leaving || (n->live && f->needs_leaving));
}

static struct seat seat_of(const struct fit *f, uint64_t id, const struct allocator_node *n,
                           bool votes)
{
    struct seat s = {.id = id, .node = n, .votes = votes};

    if (n == NULL)
        return s;
    s.is_forbidden = !locality_is_allowed(n->locality, f->rule);
    s.counts = !s.is_forbidden && stays(f, n);
    s.voters_in = places_of(n->locality, &f->rule->voters_in);
    s.replicas_in = places_of(n->locality, &f->rule->replicas_in);
    s.lease_rank = locality_find(n->locality, &f->rule->leases);
    if (f->rule->survive > SURVIVE_NODE)
        s.domain = locality_domain(n->locality, f->rule->survive);
    return s;
}

static size_t count_seats(const struct seats *s, bool only_voters)
{
    size_t count = 0;

    for (size_t i = 0; i < s->count; i++)
        count += s->of[i].counts && (s->of[i].votes || !only_voters);
    return count;
}

static bool is_eligible(const struct fit *f, const struct allocator_node *n)
{
    return (range_desc_on_node(f->in->range, n->id) != NULL ? stays(f, n)
                                                            : allocator_can_take(f->in, n)) &&
           locality_is_allowed(n->locality, f->rule);
}

/* Whether there are eligible nodes for that many voters, with fewer than half of them in any
 * failure domain. */
static bool can_spread(const struct fit *f, size_t voters)
{
    slice  taken[ZONE_REPLICAS_MAX];
    size_t count = 0;

    for (size_t i = 0; i < f->in->node_count && count < voters; i++) {
        slice  domain = locality_domain(f->in->nodes[i].locality, f->rule->survive);
        size_t there = 0;

        for (size_t k = 0; k < count; k++)
            there += slice_eq(taken[k], domain);
        if (there < voters / 2 && is_eligible(f, &f->in->nodes[i]))
            taken[count++] = domain;
    }
    return count == voters;
}

/* Whether fewer than three allowed nodes remain. With three, a node may leave a range of five
 * voters. */
static bool has_few_eligible(const struct fit *f)
{
    size_t eligible = 0;

    for (size_t i = 0; i < f->in->node_count && eligible < REPLICAS_USUAL; i++)
        eligible += is_eligible(f, &f->in->nodes[i]);
    return eligible < REPLICAS_USUAL;
}

static void fit_init(struct fit *f, const struct allocator_input *in)
{
    unsigned usual = in->replicas_wanted != 0 ? (unsigned)in->replicas_wanted : REPLICAS_USUAL;

    *f = (struct fit){.in = in, .rule = rule_of(in)};
    f->needs_leaving = zone_rule_has_constraints(f->rule) && has_few_eligible(f);
    for (size_t i = 0; i < in->range->replica_count; i++) {
        const struct replica_desc *r = &in->range->replicas[i];

        if (r->type != REPLICA_LEARNER && r->type != REPLICA_OUTGOING)
            f->now.of[f->now.count++] =
                seat_of(f, r->node_id, find_node(in, r->node_id), r->type != REPLICA_NON_VOTER);
    }
    usual = MIN(usual, (unsigned)ZONE_REPLICAS_MAX);
    f->replicas_max = zone_rule_replicas(f->rule, usual);
    f->voters_max = zone_rule_voters(f->rule, usual);
    for (size_t i = 0; i < in->node_count && f->replicas < f->replicas_max; i++)
        f->replicas += is_eligible(f, &in->nodes[i]);
    f->voters = allocator_voters(f->voters_max, f->replicas);
    /* Three voters in three regions survive more than five of which three are in one. */
    for (size_t n = f->voters; f->rule->survive > SURVIVE_NODE && n >= 3 && !f->can_survive; n -= 2)
        if ((f->can_survive = can_spread(f, n)))
            f->voters = n;
    if (in->rule == NULL)
        f->replicas = f->replicas_max = f->voters_max;
}

/* ---- the cost function ---- */

static size_t lack(size_t wanted, size_t there)
{
    return wanted - MIN(wanted, there);
}

static size_t count_in_place(const struct seats *s, size_t place, bool of_voters)
{
    size_t count = 0;

    for (const struct seat *x = s->of; x < s->of + s->count; x++)
        count += x->counts && ((of_voters ? x->votes * x->voters_in : x->replicas_in) >> place & 1);
    return count;
}

static size_t lack_in_places(const struct seats *s, const struct zone_places *p, bool of_voters)
{
    size_t sum = 0;

    for (size_t i = 0; i < p->count; i++)
        sum += lack(p->items[i].count, count_in_place(s, i, of_voters));
    return sum;
}

/* The voters among the first `count` seats that fail together with `x`. */
static size_t count_in_domain(const struct seats *s, size_t count, const struct seat *x)
{
    size_t there = 0;

    for (const struct seat *y = s->of; y < s->of + count; y++)
        there += y->counts && y->votes && slice_eq(y->domain, x->domain);
    return there;
}

/* The voters before seat `at` that share its machine. */
static size_t count_on_machine(const struct seats *s, size_t at)
{
    size_t there = 0;

    for (const struct seat *y = s->of; y < s->of + at; y++)
        there +=
            y->counts && y->votes && is_same_machine(y->node->machine, s->of[at].node->machine);
    return there;
}

/* As in allocator.c, a dead voter stays while the others are even in number. Its node may return,
 * and removing it would not make the quorum smaller. */
static bool is_burden(const struct seat *x, size_t voters)
{
    return x->node == NULL || x->node->leaving || (x->node->dead && (!x->votes || voters % 2 == 1));
}

static struct misfit measure(const struct fit *f, const struct seats *s)
{
    size_t        voters = count_seats(s, true), replicas = count_seats(s, false);
    struct misfit m = {{
        [TERM_FEW_VOTERS] = lack(f->voters, voters),
        [TERM_SURPLUS] = lack(voters, f->voters_max) + lack(replicas, f->replicas_max),
        [TERM_VOTERS_IN] = lack_in_places(s, &f->rule->voters_in, true),
        [TERM_LEASE] = f->rule->leases.count,
        [TERM_REPLICAS_IN] = lack_in_places(s, &f->rule->replicas_in, false),
        [TERM_FEW_REPLICAS] = f->in->rule != NULL ? lack(f->replicas, replicas) : 0,
    }};

    for (size_t i = 0; i < s->count; i++) {
        const struct seat *x = &s->of[i];

        m.terms[TERM_FORBIDDEN] += x->is_forbidden;
        m.terms[TERM_GIVEN_UP] += is_burden(x, voters);
        m.terms[TERM_SURPLUS] += !x->votes && f->in->rule == NULL;
        if (!x->counts || !x->votes)
            continue;
        m.terms[TERM_SURVIVAL] += f->can_survive && count_in_domain(s, i, x) >= f->voters / 2;
        m.terms[TERM_MACHINES] += count_on_machine(s, i);
        m.terms[TERM_LEASE] = MIN(m.terms[TERM_LEASE], x->lease_rank);
    }
    return m;
}

/* The first term that differs; TERM_COUNT: none does. */
static enum term first_difference(const struct misfit *x, const struct misfit *y)
{
    enum term t = 0;

    while (t < TERM_COUNT && x->terms[t] == y->terms[t])
        t++;
    return t;
}

static bool is_less(const struct misfit *x, const struct misfit *y)
{
    enum term t = first_difference(x, y);

    return t < TERM_COUNT && x->terms[t] < y->terms[t];
}

/* ---- steps ---- */

/* Remove `from` and add `to`; either may be absent. `to` may be a non-voter that is promoted. */
static struct seats seats_after(const struct fit *f, uint64_t from, const struct seat *to)
{
    struct seats s;

    s.count = 0;
    for (size_t i = 0; i < f->now.count; i++)
        if (f->now.of[i].id != from && (to == NULL || f->now.of[i].id != to->id))
            s.of[s.count++] = f->now.of[i];
    if (to != NULL)
        s.of[s.count++] = *to;
    return s;
}

static bool is_live(const struct seat *x)
{
    return x->node != NULL && x->node->live;
}

/* Removing an unresponsive voter never costs a quorum. After a loss-of-quorum recovery, several
 * such steps are needed before a majority responds. */
static bool keeps_quorum(const struct seat *from, const struct seats *after)
{
    size_t all = 0, live = 0;

    for (const struct seat *x = after->of; x < after->of + after->count; x++) {
        all += x->votes;
        live += x->votes && is_live(x);
    }
    return live > all / 2 || (live > 0 && from != NULL && from->votes && !is_live(from));
}

/* Whether an allowed node without a replica is only temporarily unavailable. */
static bool expects_eligible(const struct fit *f)
{
    for (const struct allocator_node *n = f->in->nodes; n < f->in->nodes + f->in->node_count; n++)
        if (!n->dead && !n->leaving && !is_active(n) && locality_is_allowed(n->locality, f->rule) &&
            range_desc_on_node(f->in->range, n->id) == NULL)
            return true;
    return false;
}

/* Rows that are already on a forbidden node gain nothing if the range drops a voter prematurely. */
static bool may_drop(const struct fit *f, const struct seat *from, size_t voters_left)
{
    return !from->is_forbidden || !from->votes ||
           (voters_left >= f->voters &&
            (voters_left >= f->voters_max || f->in->load.bytes == 0 || !expects_eligible(f)));
}

static bool is_possible(const struct fit *f, const struct seat *from, const struct seat *to,
                        const struct seats *after)
{
    size_t voters = count_seats(after, true);

    if (to == NULL)
        return from != NULL && may_drop(f, from, voters) && keeps_quorum(from, after);
    if (to->votes && (from == NULL || !from->votes) && !allocator_may_add_voter(f->in))
        return false;
    return after->count <= ZONE_REPLICAS_MAX && keeps_quorum(from, after) &&
           voters <= MAX(f->voters, count_seats(&f->now, true)) &&
           (from == NULL || (from->id != to->id && (to->votes || may_drop(f, from, voters))));
}

struct step {
    uint64_t      from, to;
    bool          votes;
    struct misfit misfit;
    uint64_t      ties[4]; /* tie-breakers for equal costs; the lowest wins */
};

/* First avoid moving the leaseholder, then avoid a copy. Then spread over failure domains, and then
 * over nodes. */
static void set_ties(const struct fit *f, const struct seat *from, const struct seat *to,
                     struct step *s)
{
    enum { MIDDLE = 1 << 30 };
    const struct allocator_input *in = f->in;

    s->ties[0] = s->from == in->leaseholder;
    s->ties[1] = to != NULL && range_desc_on_node(in->range, to->id) == NULL;
    s->ties[2] = MIDDLE + (to != NULL ? allocator_locality_overlap(in, to->node, s->from) : 0);
    s->ties[3] = to != NULL ? allocator_target_rank(in, to->node, s->from) : MIDDLE;
    if (from != NULL && from->node != NULL) {
        s->ties[2] -= allocator_locality_overlap(in, from->node, s->from);
        s->ties[3] -= to == NULL ? MIN(from->node->ranges, (uint64_t)MIDDLE) : 0;
    }
}

static bool wins_tie(const struct step *x, const struct step *y)
{
    for (size_t i = 0; i < ARRAY_LEN(x->ties); i++)
        if (x->ties[i] != y->ties[i])
            return x->ties[i] < y->ties[i];
    return false;
}

/* *best begins as the step that changes nothing, which wins all ties. */
static void try_steps_to(const struct fit *f, const struct seat *to, struct step *best)
{
    for (size_t i = 0; i <= f->now.count; i++) {
        const struct seat *from = i < f->now.count ? &f->now.of[i] : NULL;
        struct step        s = {.from = from != NULL ? from->id : 0};
        struct seats       after = seats_after(f, s.from, to);

        s.misfit = measure(f, &after);
        if (is_less(&best->misfit, &s.misfit) || !is_possible(f, from, to, &after))
            continue;
        s.to = to != NULL ? to->id : 0;
        s.votes = to != NULL && to->votes;
        set_ties(f, from, to, &s);
        if (is_less(&s.misfit, &best->misfit) || wins_tie(&s, best))
            *best = s;
    }
}

static void try_node(const struct fit *f, const struct allocator_node *n, struct step *best)
{
    const struct replica_desc *has = range_desc_on_node(f->in->range, n->id);
    struct seat                to;

    if (has != NULL ? has->type != REPLICA_NON_VOTER || !is_active(n)
                    : !allocator_can_take(f->in, n))
        return;
    to = seat_of(f, n->id, n, true);
    if (to.is_forbidden)
        return;
    try_steps_to(f, &to, best);
    to.votes = false;
    if (has == NULL)
        try_steps_to(f, &to, best);
}

/* Returns the term that the step lowers; TERM_COUNT: there is no step. */
static enum term find_step(const struct fit *f, struct step *best)
{
    const struct misfit now = measure(f, &f->now);
    enum term           t;

    *best = (struct step){.misfit = now};
    if (first_difference(&now, &(struct misfit){{0}}) == TERM_COUNT)
        return TERM_COUNT;
    try_steps_to(f, NULL, best);
    for (size_t i = 0; i < f->in->node_count; i++)
        try_node(f, &f->in->nodes[i], best);
    t = first_difference(&now, &best->misfit);
    return t >= TERM_SURVIVAL && allocator_has_absent_replica(f->in) ? TERM_COUNT : t;
}

/* The best voter for the lease, other than the leaseholder and `except`; or NULL. */
static const struct allocator_node *next_leaseholder(const struct fit *f, uint64_t except)
{
    const struct allocator_input *in = f->in;
    const struct allocator_node  *best = NULL;

    for (size_t i = 0; i < in->range->replica_count; i++) {
        const struct allocator_node *n = find_node(in, in->range->replicas[i].node_id);

        if (in->range->replicas[i].type != REPLICA_VOTER || !is_active(n) || is_disk_full(n) ||
            n->id == in->leaseholder || n->id == except || (in->lagging >> i & 1))
            continue;
        if (best == NULL || zone_lease_rank(in, n) < zone_lease_rank(in, best) ||
            (zone_lease_rank(in, n) == zone_lease_rank(in, best) &&
             allocator_rank(in, n, n->leases) < allocator_rank(in, best, best->leases)))
            best = n;
    }
    return best;
}

bool zone_decide(const struct allocator_input *in, struct allocator_decision *out)
{
    const struct allocator_node *holder = find_node(in, in->leaseholder), *next;
    struct fit                   f;
    struct step                  s;
    enum term                    t;

    fit_init(&f, in);
    t = find_step(&f, &s);
    s.from = t < TERM_COUNT ? s.from : 0;
    next = next_leaseholder(&f, s.from);
    if (next != NULL && s.from == in->leaseholder)
        *out = allocator_move_lease(in, next->id, reasons[t]);
    else if (next != NULL && holder != NULL && t > TERM_GIVEN_UP &&
             zone_lease_rank(in, next) < zone_lease_rank(in, holder))
        *out = allocator_move_lease(in, next->id, reasons[TERM_LEASE]);
    else if (t < TERM_COUNT)
        *out = allocator_change_replicas(in, s.from, s.to, reasons[t]);
    else
        return false;
    out->adds_non_voter = out->move.replica && s.to != 0 && !s.votes;
    return true;
}

bool zone_allows_swap(const struct allocator_input *in, uint64_t from,
                      const struct allocator_node *to)
{
    struct fit    f;
    struct seat   seat;
    struct seats  after;
    struct misfit now, then;

    if (!zone_governs(in))
        return true;
    if (!locality_is_allowed(to->locality, rule_of(in)))
        return false;
    fit_init(&f, in);
    seat = seat_of(&f, to->id, to, allocator_votes(in, from));
    after = seats_after(&f, from, &seat);
    now = measure(&f, &f.now);
    then = measure(&f, &after);
    return !is_less(&now, &then);
}

/* ---- reports ---- */

static const char moving[] = "the range is being moved";

struct report {
    struct fit             f;
    struct arena          *a;
    bool                   is_moving, is_at_rest;
    struct zone_violation *out;
    size_t                 count;
};

static const char *counted(struct arena *a, size_t count, const char *noun)
{
    return arena_printf(a, "%zu %s%s", count, noun, count == 1 ? "" : "s");
}

/* Why the place `tiers` has fewer than `wanted`. */
static const char *explain(const struct report *r, const char *tiers, size_t wanted)
{
    const struct allocator_input *in = r->f.in;
    size_t                        usable = 0, all = 0;

    for (const struct allocator_node *n = in->nodes; n < in->nodes + in->node_count; n++) {
        if (!locality_is_in(n->locality, tiers) || !locality_is_allowed(n->locality, r->f.rule))
            continue;
        all++;
        usable += n->live && !n->leaving && is_eligible(&r->f, n);
    }
    if (all < wanted)
        return arena_printf(r->a, "the rule allows %s%s", counted(r->a, all, "node"),
                            tiers[0] != '\0' ? " there" : "");
    if (usable < wanted)
        return arena_printf(r->a, "of %s, %zu can have a replica; others are down, full or leaving",
                            counted(r->a, all, "allowed node"), usable);
    if (r->is_moving)
        return moving;
    if (allocator_has_absent_replica(in))
        return "a voter's node is silent; the range moves when it is back or replaced";
    return in->leaseholder != 0 ? "other fields of the rule come first"
                                : "the range has no leaseholder";
}

static void report(struct report *r, bool is_must, const char *field, const char *what,
                   const char *why)
{
    ASSERT(r->count < ZONE_VIOLATIONS_MAX);
    r->out[r->count++] = (struct zone_violation){is_must, r->is_at_rest, field, what, why};
}

static void report_constraints(struct report *r)
{
    const struct allocator_input *in = r->f.in;
    const struct zone_rule       *rule = r->f.rule;

    for (size_t i = 0; i < in->range->replica_count; i++) {
        const struct allocator_node *n = find_node(in, in->range->replicas[i].node_id);
        struct zone_rule             broken = {.require = rule->require};
        size_t                       at;

        if (n == NULL || locality_is_allowed(n->locality, rule))
            continue;
        if ((at = locality_find(n->locality, &rule->forbid)) < rule->forbid.count) {
            broken = (struct zone_rule){0};
            zone_places_add(&broken.forbid, rule->forbid.items[at].tiers, 0);
        }
        report(r, true, zone_rule_print(r->a, &broken),
               arena_printf(r->a, "has a replica on node %llu (%s)", (unsigned long long)n->id,
                            n->locality != NULL && n->locality[0] != '\0' ? n->locality
                                                                          : "no locality"),
               explain(r, "", 1));
    }
}

static void report_leaving(struct report *r)
{
    for (const struct seat *x = r->f.now.of; x < r->f.now.of + r->f.now.count; x++)
        if (x->counts && x->node->leaving)
            report(
                r, false, arena_printf(r->a, "replicas=%zu", r->f.replicas_max),
                arena_printf(r->a, "needs node %llu, which is to leave", (unsigned long long)x->id),
                r->is_moving ? moving : "no other allowed node can take its replica");
}

static void report_number(struct report *r, const char *noun, size_t wanted, size_t there)
{
    if (there != wanted)
        report(r, false, arena_printf(r->a, "%ss=%zu", noun, wanted),
               arena_printf(r->a, "has %s", counted(r->a, there, noun)),
               explain(r, "", there < wanted ? wanted : 0));
}

static void report_places(struct report *r, const char *noun, const struct zone_places *p,
                          bool of_voters)
{
    for (size_t i = 0; i < p->count; i++) {
        const struct zone_place *x = &p->items[i];
        size_t                   there = count_in_place(&r->f.now, i, of_voters);

        if (there < x->count)
            report(r, false, arena_printf(r->a, "%ss_in=%s:%u", noun, x->tiers, x->count),
                   arena_printf(r->a, "has %s there", counted(r->a, there, noun)),
                   explain(r, x->tiers, x->count));
    }
}

static void report_survival(struct report *r)
{
    const struct seats *s = &r->f.now;
    const char         *name = zone_survival_name(r->f.rule->survive);
    size_t              voters = 0;

    for (size_t i = 0; i < s->count; i++)
        voters += s->of[i].votes;
    for (const struct seat *x = s->of; x < s->of + s->count; x++) {
        size_t left = count_seats(s, true) - count_in_domain(s, s->count, x);

        if (!x->counts || !x->votes || left > voters / 2)
            continue;
        report(r, false, arena_printf(r->a, "survive=%s", name),
               x->domain.size > 0 ? arena_printf(r->a, "has no majority without %.*s",
                                                 (int)x->domain.size, x->domain.data)
                                  : arena_printf(r->a, "depends on nodes that name no %s", name),
               r->f.can_survive
                   ? explain(r, "", 0)
                   : arena_printf(r->a, "that needs 3 voters, and usable nodes in 3 %ss", name));
        return;
    }
}

static void report_lease(struct report *r)
{
    const struct allocator_node *holder = find_node(r->f.in, r->f.in->leaseholder);
    const struct zone_places    *p = &r->f.rule->leases;

    if (p->count > 0 && (holder == NULL || locality_find(holder->locality, p) > 0))
        report(r, false, arena_printf(r->a, "leases=%s", p->items[0].tiers),
               holder != NULL ? arena_printf(r->a, "has its lease on node %llu",
                                             (unsigned long long)holder->id)
                              : "has no leaseholder",
               explain(r, p->items[0].tiers, 1));
}

size_t zone_list_violations(const struct allocator_input *in, struct arena *a,
                            struct zone_violation out[ZONE_VIOLATIONS_MAX])
{
    struct report r = {.a = a, .out = out};

    if (in->rule == NULL)
        return 0;
    fit_init(&r.f, in);
    r.is_moving = in->leaseholder != 0 && (in->is_changing || range_desc_is_joint(in->range) ||
                                           zone_decide(in, &(struct allocator_decision){0}));
    r.is_at_rest = in->leaseholder != 0 && !r.is_moving;
    report_constraints(&r);
    report_leaving(&r);
    report_number(&r, "voter", r.f.voters_max, count_seats(&r.f.now, true));
    if (r.f.replicas_max > r.f.voters_max || count_seats(&r.f.now, false) > r.f.replicas_max)
        report_number(&r, "replica", r.f.replicas_max, count_seats(&r.f.now, false));
    if (in->rule->survive > SURVIVE_NODE)
        report_survival(&r);
    report_places(&r, "voter", &in->rule->voters_in, true);
    report_places(&r, "replica", &in->rule->replicas_in, false);
    report_lease(&r);
    return r.count;
}
