#include "client/canary.h"

#include <math.h>
#include <stdlib.h>

enum { SAMPLE_CALLS_MIN = 5, SAMPLES_MIN = 5, SUSPICIOUS_STREAK = 3, SUSPICIOUS_ERRORS = 3 };

enum period { BEFORE, WINDOW, SAMPLE, PERIOD_COUNT };

/* One statement at one node. */
struct canary_node {
    struct canary_counts last, in[PERIOD_COUNT];
};

/* One statement at the peers that ran it in a period. */
struct reference {
    struct canary_counts sum;
    double               mean_us_min, mean_us_max, error_rate_max;
    size_t               node_count;
};

static void add_counts(struct canary_counts *to, struct canary_counts x)
{
    to->calls += x.calls;
    to->errors += x.errors;
    to->total_us += x.total_us;
    to->remote_calls += x.remote_calls;
}

static struct canary_statement *find_or_add(struct canary *c, uint64_t id, const char *text)
{
    for (size_t i = 0; i < c->count; i++) {
        if (c->statements[i].id == id)
            return &c->statements[i];
    }
    ARENA_GROW(c->arena, c->statements, c->count, c->capacity);
    c->statements[c->count] = (struct canary_statement){
        .id = id,
        .text = arena_strdup(c->arena, text),
        .nodes = ARENA_ARRAY(c->arena, struct canary_node, c->node_count)};
    return &c->statements[c->count++];
}

void canary_note(struct canary *c, size_t node, uint64_t id, const char *text,
                 struct canary_counts now)
{
    struct canary_node  *n = &find_or_add(c, id, text)->nodes[node];
    struct canary_counts added = {now.calls - n->last.calls, now.errors - n->last.errors,
                                  now.total_us - n->last.total_us,
                                  now.remote_calls - n->last.remote_calls};

    n->last = now;
    if (!c->has_begun) {
        n->in[BEFORE] = now;
    } else if (added.calls > 0 && added.errors >= 0 && added.total_us >= 0) { /* not reset */
        add_counts(&n->in[WINDOW], added);
        add_counts(&n->in[SAMPLE], added);
    }
}

static struct reference reference_of(const struct canary *c, const struct canary_statement *s,
                                     enum period period)
{
    struct reference r = {0};

    for (size_t i = 1; i < c->node_count; i++) {
        struct canary_counts x = s->nodes[i].in[period];

        if (x.calls == 0)
            continue;
        add_counts(&r.sum, x);
        r.mean_us_min = fmin(r.node_count > 0 ? r.mean_us_min : INFINITY, x.total_us / x.calls);
        r.mean_us_max = fmax(r.mean_us_max, x.total_us / x.calls);
        r.error_rate_max = fmax(r.error_rate_max, x.errors / x.calls);
        r.node_count++;
    }
    return r;
}

/* `slack` multiplies the allowed difference. */
static bool is_slower(const struct canary *c, struct canary_counts x, struct reference r,
                      double slack)
{
    return r.sum.calls >= SAMPLE_CALLS_MIN &&
           x.total_us / x.calls - r.mean_us_max >
               slack * (r.mean_us_max * c->tolerance + c->margin_us);
}

/* Twice the expected errors, plus four standard deviations of a Poisson count. The reference is
 * charged one more error, because a few successful calls do not prove a rate of zero. */
static bool fails_more(struct canary_counts x, struct reference r)
{
    double expected = x.calls * (r.error_rate_max + 1 / (r.sum.calls + 1));

    return x.errors > 2 * expected + 4 * sqrt(expected) + 2;
}

static void take_sample(const struct canary *c, struct canary_statement *s)
{
    struct canary_counts own = s->nodes[0].in[SAMPLE];
    struct reference     peers = reference_of(c, s, SAMPLE);
    double               slack = s->id == CANARY_SUMMARY ? 2 : 1;

    if (own.calls < SAMPLE_CALLS_MIN || peers.sum.calls < SAMPLE_CALLS_MIN)
        return;
    /* The canary forwards nothing to older nodes, so it makes round trips that they do not. */
    peers.mean_us_max = fmax(peers.mean_us_max,
                             peers.mean_us_min + c->round_trip_us * own.remote_calls / own.calls);
    s->samples++;
    s->slower_streak = is_slower(c, own, peers, slack) ? s->slower_streak + 1 : 0;
    s->slower_samples += s->slower_streak > 0;
    s->peers_slower_samples += is_slower(c, peers.sum, reference_of(c, s, BEFORE), 2 * slack);
    for (size_t i = 0; i < c->node_count; i++)
        s->nodes[i].in[SAMPLE] = (struct canary_counts){0};
}

void canary_end_reading(struct canary *c, bool holds_leases)
{
    for (size_t i = 0; i < c->count; i++)
        take_sample(c, &c->statements[i]);
    c->has_begun = true;
    c->held_leases |= holds_leases;
}

static bool is_persistent(const struct canary_statement *s, unsigned samples, unsigned percent)
{
    return s->samples >= SAMPLES_MIN && 100 * samples >= percent * s->samples;
}

static void judge_statement(const struct canary *c, struct canary_statement *s)
{
    struct reference peers = reference_of(c, s, WINDOW), before = reference_of(c, s, BEFORE);
    unsigned         slowed = c->held_leases ? s->peers_slower_samples : 0;

    s->own = s->nodes[0].in[WINDOW];
    s->peers = peers.sum;
    s->before = before.sum;
    /* A single peer may be the leaseholder, so latency needs two peers to reject the canary. */
    if (fails_more(s->own, peers))
        s->finding = CANARY_FAILING;
    else if (peers.node_count > 1 && is_persistent(s, s->slower_samples, 80))
        s->finding = CANARY_SLOWER;
    else if (c->held_leases && fails_more(s->peers, before))
        s->finding = CANARY_PEERS_FAILING;
    else if (before.node_count > 1 && is_persistent(s, slowed, 80))
        s->finding = CANARY_PEERS_SLOWER;
    else if (is_persistent(s, MAX(s->slower_samples, slowed), 50) ||
             s->slower_streak >= SUSPICIOUS_STREAK ||
             (s->own.errors >= SUSPICIOUS_ERRORS && s->peers.errors + s->before.errors == 0))
        s->finding = CANARY_UNCLEAR;
    else
        s->finding = s->samples >= SAMPLES_MIN ? CANARY_OK : CANARY_FEW_CALLS;
}

static int worst_first(const void *left, const void *right)
{
    const struct canary_statement *a = left, *b = right;

    if (a->finding != b->finding)
        return (int)b->finding - (int)a->finding;
    return (a->own.total_us < b->own.total_us) - (a->own.total_us > b->own.total_us);
}

enum canary_verdict canary_judge(struct canary *c, const char **reason)
{
    size_t worse = 0, unclear = 0;
    double calls = 0, compared = 0;

    for (size_t i = 0; i < c->count; i++) {
        struct canary_statement *s = &c->statements[i];

        judge_statement(c, s);
        worse += s->finding > CANARY_UNCLEAR;
        unclear += s->finding == CANARY_UNCLEAR;
        if (s->id == CANARY_SUMMARY)
            continue;
        calls += s->own.calls + s->peers.calls;
        compared += s->finding == CANARY_OK ? s->own.calls + s->peers.calls : 0;
    }
    if (c->count > 0)
        qsort(c->statements, c->count, sizeof *c->statements, worst_first);
    if (worse > 0) {
        *reason = arena_printf(c->arena, "latency or errors are worse for %zu statement%s", worse,
                               worse == 1 ? "" : "s");
        return CANARY_REJECTED;
    }
    if (unclear > 0) {
        *reason = arena_printf(c->arena, "latency or errors may be worse for %zu statement%s",
                               unclear, unclear == 1 ? "" : "s");
        return CANARY_INCONCLUSIVE;
    }
    bool is_covered = compared > 0.8 * calls;

    *reason =
        arena_printf(c->arena, "%s; the comparison covers %.0f of %.0f calls",
                     is_covered ? "no statement is worse" : "too little traffic", compared, calls);
    return is_covered ? CANARY_PASSED : CANARY_INCONCLUSIVE;
}
