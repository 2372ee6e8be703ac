/* The doctor's rules on the cluster and its nodes. */
#include <inttypes.h>
#include <stdlib.h>

#include "cluster/claim.h"
#include "cluster/upgrade.h"
#include "control/doctor/rules.h"
#include "env/clock_ahead.h"
#include "rpc/distance.h"

enum {
    CLOCK_PERCENT = 80, /* of the maximum clock offset, beyond which a node stops serving */
    REGION_US = 2 * RPC_NEAR_US, /* no round trip inside a region is longer */
    MUTE_SYNC_US = 1000 * 1000,  /* the clock's bound may run out, and connections wait for it */
    STALL_US = 2 * 1000 * 1000,  /* a node that is unresponsive for this long has lost its leases */
};

bool doctor_is_waiting(const struct facts *s, struct finding *out)
{
    size_t count = s->plane->bootstrap.stores;

    out->what = arena_printf(s->a, "the cluster is not bootstrapped: %zu %s", count,
                             count == 1 ? "node is waiting" : "nodes are waiting");
    out->advice = "for a new cluster, once all nodes are running: " COMMAND(
        "linera-admin init") "; otherwise check --join";
    return s->cluster == NULL;
}

/* Most often a node's directory was emptied, and the node was started without --join. No node can
 * know which cluster the operator wants, so the advice deletes nothing. */
bool doctor_is_displaced(const struct facts *s, const struct cluster_node *n, struct finding *out)
{
    if (!is_silent(n) || s->found[n - s->nodes] != RPC_FOREIGN)
        return false;
    out->what = arena_printf(
        s->a, "a node of another cluster answers at %s, where node %" PRIu64 " of this cluster was",
        state_rpc_address(s->a, n), n->id);
    out->advice = arena_printf(s->a,
                               "if this cluster has your data, stop the process at %s and start it "
                               "with the store of node %" PRIu64
                               ", or with a new directory and --join; keep all directories",
                               state_rpc_address(s->a, n), n->id);
    return true;
}

/* The same, seen from the other side. */
bool doctor_is_expected_elsewhere(const struct facts *s, struct finding *out)
{
    uint64_t claimant = s->cluster != NULL ? cluster_claimant(s->cluster) : 0;
    uint64_t caller = claimant != 0 ? claimant : rpc_foreign_caller(s->plane->rpc);

    out->what =
        arena_printf(s->a,
                     "node %" PRIu64
                     " of another cluster expects one of its nodes at the address of node %" PRIu64,
                     caller, s->self);
    out->advice =
        "if this node has bootstrapped a cluster by mistake, start it with a new directory and "
        "--join; otherwise stop the other cluster's node; keep all directories";
    if (claimant != 0)
        out->advice = "this node refuses clients; start it with its own directory, or with a new "
                      "one and --join; to keep its cluster, start it with another --rpc address; "
                      "keep all directories";
    return caller != 0;
}

bool doctor_has_gap(const struct facts *s, struct finding *out)
{
    return outage_describe_gaps(s->a, &s->gaps, &out->what, &out->advice);
}

bool doctor_has_unused_gap(const struct facts *s, struct finding *out)
{
    return outage_describe_unused(&s->gaps, &out->what, &out->advice);
}

bool doctor_begins_silent_region(const struct facts *s, const struct cluster_node *n,
                                 struct finding *out)
{
    struct outage_nodes nodes = facts_nodes(s);

    out->node = 0;
    return outage_describe_region(s->a, &nodes, n, &out->what, &out->advice);
}

bool doctor_was_copied(const struct facts *s, const struct cluster_node *n, struct finding *out)
{
    if (!cluster_has_accepted_copy(s->cluster, n->id) || n->state >= NODE_LOST)
        return false;
    out->what =
        arena_printf(s->a,
                     "an old copy of the store of node %" PRIu64
                     " has rejoined the cluster: commits may be missing, and replicas may differ",
                     n->id);
    out->advice =
        arena_printf(s->a,
                     "stop the clients; each node keeps its state in the directory kept-%" PRIu64
                     " of its store; see \"An old copy was accepted\" in the runbook",
                     n->id);
    return true;
}

static bool is_distrusted(const struct facts *s, uint64_t node_id)
{
    for (size_t i = 0; i < s->certificates.count; i++)
        if (s->certificates.nodes[i].node_id == node_id)
            return s->certificates.nodes[i].is_distrusted;
    return false;
}

/* By how much the node's clock is ahead, if that is too much; else 0. */
static int64_t skew_of(const struct facts *s, const struct cluster_node *n)
{
    struct rpc_vitals v = *vitals_of(s, n);

    if (n->id == s->self ||
        (!v.is_known &&
         !(n->live && rpc_measured(s->plane->rpc, n->id, &v.round_trip_us, &v.clock_offset_us))))
        return 0;
    /* A message that was delayed in one direction looks like an offset of half the delay. */
    return (uint64_t)llabs(v.clock_offset_us) >
                   hlc_max_offset_us(s->plane->clock) / 100 * CLOCK_PERCENT + v.round_trip_us / 2
               ? v.clock_offset_us
               : 0;
}

/* Unless its clock or its disk explains the silence: other rules report those. */
bool doctor_is_cut_off(const struct facts *s, const struct cluster_node *n, struct finding *out)
{
    if (!is_silent(n) || s->found[n - s->nodes] != RPC_PRESENT || skew_of(s, n) != 0 ||
        vitals_of(s, n)->sync_us >= MUTE_SYNC_US)
        return false;
    out->what = arena_printf(s->a,
                             "node %" PRIu64 " is cut off from node %" PRIu64
                             ", or is frozen: something listens at %s, but does not respond",
                             n->id, s->self, state_rpc_address(s->a, n));
    out->advice =
        is_distrusted(s, n->id)
            ? "a certificate was rejected; if a node was down while its authority was revoked, "
              "restart it with --join and --token"
            : "repair the network between the nodes, or resume the process; the node is not lost";
    return true;
}

/* Counts as decommission_begin() does. */
static bool can_be_spared(const struct facts *s, const struct cluster_node *n)
{
    size_t left = 0;

    for (const struct cluster_node *m = s->nodes; m < s->nodes + s->node_count; m++)
        left += m != n && m->state == NODE_ACTIVE;
    return left >= s->replicas_wanted;
}

bool doctor_is_down(const struct facts *s, const struct cluster_node *n, struct finding *out)
{
    if (!is_silent(n) || s->found[n - s->nodes] != RPC_ABSENT)
        return false;
    out->what = n->silence_us != HTTP_UNKNOWN
                    ? arena_printf(s->a, "node %" PRIu64 " has been silent for %" PRIu64 " s",
                                   n->id, n->silence_us / 1000000)
                    : arena_printf(s->a, "node %" PRIu64 " has not been heard from", n->id);
    if (s->has_gap || s->lacks_quorum)
        out->advice = "start it again, with its store: it may have commits that no other node has";
    else /* a last resort is not the finding's command */
        out->advice = arena_printf(s->a,
                                   "start it again; if it is permanently lost%s: "
                                   "linera-admin node decommission %" PRIu64,
                                   can_be_spared(s, n) ? ""
                                   : s->plane->certs != NULL
                                       ? ", add a node with --join and --token, and then"
                                       : ", add a node with --join, and then",
                                   n->id);
    return true;
}

/* A drain survives restarts, and is easily forgotten. */
bool doctor_is_drained(const struct facts *s, const struct cluster_node *n, struct finding *out)
{
    if (!n->live || n->state != NODE_DRAINING)
        return false;
    out->what = arena_printf(s->a, "node %" PRIu64 " is drained, and holds no leases", n->id);
    out->advice = arena_printf(
        s->a, "when it is healthy again: " COMMAND("linera-admin node undrain %" PRIu64), n->id);
    return true;
}

bool doctor_is_off_the_clock(const struct facts *s, const struct cluster_node *n,
                             struct finding *out)
{
    uint64_t max_us = hlc_max_offset_us(s->plane->clock);
    int64_t  offset_us = skew_of(s, n);
    uint64_t off = (uint64_t)llabs(offset_us);

    if (offset_us == 0)
        return false;
    out->what = arena_printf(
        s->a,
        "the clock of node %" PRIu64 " is %" PRIu64 " ms %s that of node %" PRIu64
        "; more than %" PRIu64 " ms stops a node",
        n->id, off / 1000, offset_us > 0 ? "ahead of" : "behind", s->self, max_us / 1000);
    out->advice = "check the time service (chronyc tracking) on both machines";
    return true;
}

/* Replica placement and Raft relaying rely on localities. Different regions may be close to each
 * other: that is harmless. */
bool doctor_is_mislabelled(const struct facts *s, const struct cluster_node *n, struct finding *out)
{
    slice region = locality_region(n->locality);

    for (const struct cluster_node *m = s->nodes; m < n && n->live; m++) {
        uint64_t us = MIN(latency_us(s->latencies, (size_t)(n - s->nodes), m->id),
                          latency_us(s->latencies, (size_t)(m - s->nodes), n->id));
        slice    other = locality_region(m->locality);

        if (us < REGION_US || (region.size > 0 && other.size > 0 && !slice_eq(region, other)))
            continue;
        out->what = arena_printf(
            s->a, "nodes %" PRIu64 " and %" PRIu64 " are %" PRIu64 " ms apart, but %s", m->id,
            n->id, us / 1000,
            region.size == 0 || other.size == 0
                ? "no locality puts them in different regions"
                : arena_printf(s->a, "both claim to be in %.*s", (int)region.size, region.data));
        out->advice = "see " COMMAND(
            "linera-admin node latency") "; check the network between them for delays and "
                                         "congestion, or, if they are far apart, restart the node "
                                         "with the right --locality";
        return true;
    }
    return false;
}

/* The end of a skew is a jump too, so such a clock may show the right time. */
bool doctor_has_stopped_clock(const struct facts *s, const struct cluster_node *n,
                              struct finding *out)
{
    out->what = arena_printf(
        s->a, "node %" PRIu64 " refuses statements: its clock has stopped after a forward jump",
        n->id);
    out->advice = "check its time service (chronyc tracking); the node resumes a few seconds after "
                  "most nodes agree with its time; restart it if it is the only node, "
                  "but only once its time is right";
    return vitals_of(s, n)->clock_stopped;
}

bool doctor_is_of_another_version(const struct facts *s, const struct cluster_node *n,
                                  struct finding *out)
{
    const struct cluster_node *asked = facts_asked_node(s);
    const char                *own = asked != NULL ? asked->version : NULL;

    if (!n->live || own == NULL || n->version[0] == '\0')
        return false;
    uint32_t theirs = cluster_node_versions(s->plane->cluster, n->id).program;
    uint32_t ours = cluster_node_versions(s->plane->cluster, s->self).program;

    if (strcmp(own, n->version) != 0)
        out->what = arena_printf(s->a, "node %" PRIu64 " runs %s, node %" PRIu64 " runs %s", n->id,
                                 n->version, s->self, own);
    else if (theirs != ours)
        out->what =
            arena_printf(s->a, "node %" PRIu64 " has program version %u, node %" PRIu64 " has %u",
                         n->id, theirs, s->self, ours);
    else
        return false;
    out->advice = "finish the upgrade: restart the older nodes with the new release, one by one";
    return true;
}

bool doctor_runs_ahead(const struct facts *s, struct finding *out)
{
    if (env_clock_ahead_us() == 0)
        return false;
    out->node = s->self;
    out->what = arena_printf(
        s->a, "node %" PRIu64 " runs with --clock-ahead, so now() is %" PRIu64 " s in the future",
        s->self, env_clock_ahead_us() / 1000000);
    out->advice = "keep applications off this cluster, and move the data to a new cluster with "
                  "\"linera-admin backup create\" and \"restore\"";
    return true;
}

bool doctor_has_met_damage(const struct facts *s, const struct cluster_node *n, struct finding *out)
{
    const Survey__Answer *m = survey_of(s, n);

    if (m == NULL || m->damage == 0)
        return false;
    out->what = arena_printf(
        s->a, "node %" PRIu64 " has found a corrupt block in its store's table files", n->id);
    out->advice =
        "the node copies its keys from an intact replica; without one, the range cannot "
        "be replicated: "
        "\"" COMMAND(
            "linera-admin range check") "\" names the range and the file, and you must restore "
                                        "its table from a backup";
    return true;
}

/* A worker that waits for a CPU, or for swapped-out memory, uses little CPU time itself. */
static bool names_stall(const struct facts *s, const struct cluster_node *n, bool by_computing,
                        struct finding *out)
{
    const Survey__Answer *m = survey_of(s, n);

    if (m == NULL || m->slice_us < STALL_US || by_computing != (m->slice_cpu_us >= STALL_US / 2))
        return false;
    out->what =
        arena_printf(s->a,
                     "the worker of node %" PRIu64 " was unresponsive for %" PRIu64
                     " ms within the last two minutes: %s",
                     n->id, m->slice_us / 1000,
                     by_computing ? arena_printf(s->a, "\"%s\" kept it busy", m->slice_fiber)
                                  : "its process was stalled");
    out->advice =
        by_computing
            ? "the line \"a fiber kept the worker for long\" in its log names the statement; avoid "
              "it, and report it with " COMMAND("linera-admin debug zip")
            : "check that machine for swapping, a CPU limit, a paused VM or a stalled disk";
    return true;
}

bool doctor_was_kept_busy(const struct facts *s, const struct cluster_node *n, struct finding *out)
{
    return names_stall(s, n, true, out);
}

bool doctor_stood_still(const struct facts *s, const struct cluster_node *n, struct finding *out)
{
    return names_stall(s, n, false, out);
}
