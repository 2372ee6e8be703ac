/* lib/client/canary.h: judges whether one node, the canary, runs statements worse than its peers.
 *
 * The input is a sequence of readings of each node's statement counters. No I/O, no clock.
 * docs/design/08-cluster.md, "Canary analysis", has the reasons for the rules. */
#ifndef LINERA_CLIENT_CANARY_H
#define LINERA_CLIENT_CANARY_H

#include "base/arena.h"

enum { CANARY_INTERVALS = 10 }; /* the rules are tuned for this many */

/* The id of an entry that describes all statements together. It cannot make a canary pass. Its
 * time is an estimate, so it may differ twice as much. */
enum { CANARY_SUMMARY = 0 };

struct canary_counts {
    double calls, errors, total_us;
    double remote_calls; /* requests to other nodes; only those of the canary are used */
};

enum canary_verdict { CANARY_PASSED, CANARY_INCONCLUSIVE, CANARY_REJECTED };

/* From harmless to worst. */
enum canary_finding {
    CANARY_FEW_CALLS,
    CANARY_OK,
    CANARY_UNCLEAR,
    CANARY_PEERS_SLOWER, /* this one and the following ones reject the canary */
    CANARY_PEERS_FAILING,
    CANARY_SLOWER,
    CANARY_FAILING,
};

struct canary_statement {
    uint64_t             id;
    const char          *text;
    enum canary_finding  finding;
    struct canary_counts own, peers; /* since the first reading */
    struct canary_counts before;     /* of the peers, until the first reading */
    /* A sample is one interval, or as many as it takes to collect enough calls. */
    unsigned             samples, slower_samples, peers_slower_samples;

    /* Private. */
    unsigned            slower_streak;
    struct canary_node *nodes;
};

/* The caller sets the first group of members, and zeroes the second. Node 0 is the canary. */
struct canary {
    struct arena *arena; /* holds everything */
    size_t        node_count;
    double        tolerance, margin_us; /* a mean may be reference * (1 + tolerance) + margin_us */
    /* The time allowed for each of the canary's remote calls, if the peers avoid such calls by
     * forwarding; else 0. It may change between readings. */
    double        round_trip_us;

    struct canary_statement *statements;
    size_t                   count, capacity;
    bool                     has_begun, held_leases;
};

/* Add a node's cumulative counters for one statement to the current reading. Copies `text`. */
void canary_note(struct canary *c, size_t node, uint64_t id, const char *text,
                 struct canary_counts now);
void canary_end_reading(struct canary *c, bool holds_leases);

/* Set the findings, and sort the statements, worst first. *reason lives as long as the arena. */
enum canary_verdict canary_judge(struct canary *c, const char **reason);

#endif
