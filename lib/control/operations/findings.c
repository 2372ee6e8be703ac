/* What is wrong with the cluster, and what to do about it: one table of rules, over what the node
 * that is asked knows. "linera-admin doctor" prints it. */
#include <inttypes.h>
#include <stdlib.h>

#include "base/format.h"
#include "base/sort.h"
#include "certs/certs.h"
#include "cluster/allocator.h"
#include "cluster/settings.h"
#include "cluster/store_keys.h"
#include "cluster/version.h"
#include "cluster/zones.h"
#include "control/backup_watch.h"
#include "control/call.h"
#include "control/job_watch.h"
#include "control/libraries.h"
#include "control/patience.h"
#include "control/refusals.h"
#include "control/state.h"
#include "env/file.h"
#include "history/erasure.h"
#include "kv/fan_out.h"
#include "control/latency.h"
#include "rpc/distance.h"
#include "rpc/vitals.h"
#include "sql/catalog/catalog.h"
#include "sql/session/session.h"
#include "sql/statement/background.h"

enum {
    RANGES_A_STEP = 500,
    RANGES_SHOWN = 20,           /* of each rule; the others are counted */
    STATEMENT_SHOWN = 200,       /* bytes; "linera-admin statement list" has all of it */
    CLOCK_PERCENT = 80,          /* of what clocks may differ by: a node beyond it stops serving */
    REGION_US = 2 * RPC_NEAR_US, /* no round trip inside a region is longer */
    ROLES_SHOWN = 10,
    SLOW_SYNC_US = 200 * 1000,
    MUTE_SYNC_US = 1000 * 1000,   /* the clock's bound may run out, and links wait for it */
    DISK_FREE_PERCENT = 10,       /* compactions need room to write tables anew */
    DISK_FREE_LEAST = 1024 << 20, /* bytes, or half of a smaller disk */
    ACQUAINTED_US = 3000000,      /* from a start until all others that are up were heard */
    ACQUAINTED_POLL_US = 50000,
    QUESTIONS_US = 750000,      /* for all nodes to tell their vitals, and whether they encrypt */
    NODE_EXPIRY_S = 21 * DAY_S, /* automatic renewal is overdue by then */
    AUTHORITY_EXPIRY_S = 90 * DAY_S,
    GAP_SHOWN_S = DAY_S,
    LATE_S = 600, /* a schedule with a shorter period may be so late */
};

/* What the rules look at. */
struct scene {
    struct arena               *a; /* of what is found */
    const struct control_plane *plane;
    struct cluster             *cluster;
    uint64_t                    self, replicas_wanted;
    struct cluster_node        *nodes;
    enum rpc_presence          *found;    /* of each: who is there, if it is silent */
    bool                       *is_plain; /* of each: it has said that its store is not encrypted */
    bool                       *answers;  /* of each: it has answered that question in time */
    struct rpc_vitals          *vitals;   /* of each */
    const struct latency_row   *latencies;
    size_t                      node_count, encrypted_count;
    struct refusal             *refusals;
    size_t                      refusal_count;
    job_record                **jobs;
    size_t                      job_count;
    struct backup_survey        backups;
    const char                 *lack_of_backups; /* NULL: none, or not known */
    const char                 *old_superusers;  /* their names; NULL: none, or not known */
    struct certs_survey         certificates;    /* empty without TLS */
    bool                        has_gap;         /* between the ranges that were found */
    bool                        lacks_quorum;    /* one of them does */
};

struct finding {
    size_t      rule;
    uint64_t    node, range; /* whom it concerns; 0: nobody */
    const char *what, *advice;
};

typedef bool cluster_rule(const struct scene *s, struct finding *out);
typedef bool node_rule(const struct scene *s, const struct cluster_node *n, struct finding *out);
typedef bool store_rule(const struct scene *s, const struct cluster_node *n,
                        const struct store_state *x, struct finding *out);
typedef bool statement_rule(const struct scene *s, const struct refusal *x, struct finding *out);
typedef bool job_rule(const struct scene *s, const job_record *j, struct finding *out);
typedef bool place_rule(const struct scene *s, const struct place_state *x, struct finding *out);
typedef bool schedule_rule(const struct scene *s, const schedule_record *x, struct finding *out);
typedef bool index_rule(const struct scene *s, const struct changed_index *x, struct finding *out);
typedef bool range_rule(const struct scene *s, const struct range_state *r, struct finding *out);

/* ---- cluster and nodes ---- */

static bool is_waiting(const struct scene *s, struct finding *out)
{
    size_t count = s->plane->founding.stores;

    out->what = arena_printf(s->a, "the cluster is not founded: %zu %s", count,
                             count == 1 ? "node waits" : "nodes wait");
    out->advice =
        "for a new cluster, when all nodes are there: linera-admin init; otherwise check --join";
    return s->cluster == NULL;
}

static bool is_silent(const struct cluster_node *n)
{
    return !n->live && n->state < NODE_LOST;
}

/* "2, 3": the silent nodes at whose addresses that was found. */
static const char *list_found(const struct scene *s, enum rpc_presence what)
{
    const char *text = "";

    for (size_t i = 0; i < s->node_count; i++) {
        if (is_silent(&s->nodes[i]) && s->found[i] == what)
            text = arena_printf(s->a, "%s%s%" PRIu64, text, text[0] != '\0' ? ", " : "",
                                s->nodes[i].id);
    }
    return text;
}

/* Most often the directory of a node was emptied, and the node started without --join. No node can
 * tell which cluster the operator wants, so the advice deletes nothing. */
static bool is_displaced(const struct scene *s, const struct cluster_node *n, struct finding *out)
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
static bool is_expected_elsewhere(const struct scene *s, struct finding *out)
{
    out->what =
        arena_printf(s->a,
                     "node %" PRIu64
                     " of another cluster expects one of its nodes at the address of node %" PRIu64,
                     rpc_foreign_caller(s->plane->rpc), s->self);
    out->advice = "if this node has founded a cluster by mistake, start it with a new directory "
                  "and --join; otherwise stop the other cluster's node; keep all directories";
    return rpc_foreign_caller(s->plane->rpc) != 0;
}

static bool has_gap(const struct scene *s, struct finding *out)
{
    out->what = "some keys have no replica on any node that answers";
    out->advice = "start the nodes that are down again, with their stores: they have the only "
                  "copies; linera-admin recover --dry-run lists the keys";
    for (size_t i = 0; i < s->node_count; i++) {
        if (is_silent(&s->nodes[i])) /* otherwise a gap is a split that is under way */
            return s->has_gap;
    }
    return false;
}

static bool was_copied(const struct scene *s, const struct cluster_node *n, struct finding *out)
{
    if (!cluster_has_accepted_copy(s->cluster, n->id) || n->state >= NODE_LOST)
        return false;
    out->what = arena_printf(s->a,
                             "an old copy of the store of node %" PRIu64
                             " has taken part: commits may be missing, and replicas may differ",
                             n->id);
    out->advice =
        arena_printf(s->a,
                     "stop the clients; each node keeps its state in the directory kept-%" PRIu64
                     " of its store; see \"An old copy was accepted\" in the runbook",
                     n->id);
    return true;
}

static bool is_distrusted(const struct scene *s, uint64_t node_id)
{
    for (size_t i = 0; i < s->certificates.count; i++)
        if (s->certificates.nodes[i].node_id == node_id)
            return s->certificates.nodes[i].is_distrusted;
    return false;
}

static const struct rpc_vitals *vitals_of(const struct scene *s, const struct cluster_node *n)
{
    return &s->vitals[n - s->nodes];
}

/* By how much the node's clock is ahead, if that is too much; else 0. */
static int64_t skew_of(const struct scene *s, const struct cluster_node *n)
{
    struct rpc_vitals v = *vitals_of(s, n);

    if (n->id == s->self ||
        (!v.is_known &&
         !(n->live && rpc_measured(s->plane->rpc, n->id, &v.round_trip_us, &v.clock_offset_us))))
        return 0;
    /* A message that was held up on one of its ways looks like an offset of half the delay. */
    return (uint64_t)llabs(v.clock_offset_us) >
                   hlc_max_offset_us(s->plane->clock) / 100 * CLOCK_PERCENT + v.round_trip_us / 2
               ? v.clock_offset_us
               : 0;
}

/* Unless its clock or its disk explains the silence: other rules name those. */
static bool is_cut_off(const struct scene *s, const struct cluster_node *n, struct finding *out)
{
    if (!is_silent(n) || s->found[n - s->nodes] != RPC_PRESENT || skew_of(s, n) != 0 ||
        vitals_of(s, n)->sync_us >= MUTE_SYNC_US)
        return false;
    out->what = arena_printf(s->a,
                             "node %" PRIu64 " is cut off from node %" PRIu64
                             ", or stands still: something listens at %s, and does not answer",
                             n->id, s->self, state_rpc_address(s->a, n));
    out->advice =
        is_distrusted(s, n->id)
            ? "a certificate is refused; restart a node that was down while its authority was "
              "revoked with --join and --token"
            : "mend the connection between the nodes, or resume the process; it is not lost";
    return true;
}

static bool is_down(const struct scene *s, const struct cluster_node *n, struct finding *out)
{
    if (!is_silent(n) || s->found[n - s->nodes] != RPC_ABSENT)
        return false;
    out->what = n->silence_us != HTTP_UNKNOWN
                    ? arena_printf(s->a, "node %" PRIu64 " has been silent for %" PRIu64 " s",
                                   n->id, n->silence_us / 1000000)
                    : arena_printf(s->a, "node %" PRIu64 " has not been heard", n->id);
    if (s->has_gap || s->lacks_quorum)
        out->advice = "start it again, with its store: it may have commits that no other node has";
    else
        out->advice = arena_printf(s->a,
                                   "start it again; if it is lost for good: linera-admin node "
                                   "decommission %" PRIu64,
                                   n->id);
    return true;
}

static bool is_off_the_clock(const struct scene *s, const struct cluster_node *n,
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
    out->advice = "look after the time service (chronyc tracking) on both machines";
    return true;
}

/* Replicas and entries go by the localities. Different regions may be near: that does no harm. */
static bool is_mislabelled(const struct scene *s, const struct cluster_node *n, struct finding *out)
{
    slice region = locality_region(n->locality);

    for (const struct cluster_node *m = s->nodes; m < n && n->live; m++) {
        uint64_t us = MIN(latency_us(s->latencies, (size_t)(n - s->nodes), m->id),
                          latency_us(s->latencies, (size_t)(m - s->nodes), n->id));
        slice    other = locality_region(m->locality);

        if (us < REGION_US || (region.size > 0 && other.size > 0 && !slice_eq(region, other)))
            continue;
        out->what =
            arena_printf(s->a, "nodes %" PRIu64 " and %" PRIu64 " are %" PRIu64 " ms apart, but %s",
                         m->id, n->id, us / 1000,
                         region.size == 0 || other.size == 0
                             ? "no locality tells their regions apart"
                             : arena_printf(s->a, "both say that they are in %.*s",
                                            (int)region.size, region.data));
        out->advice = "see linera-admin node latency; restart the node with the right --locality, "
                      "or look after the network";
        return true;
    }
    return false;
}

/* The end of a skew is a jump too, so such a clock may show the right time. */
static bool has_stopped_clock(const struct scene *s, const struct cluster_node *n,
                              struct finding *out)
{
    out->what = arena_printf(
        s->a, "node %" PRIu64 " refuses statements: its clock has stopped after a forward jump",
        n->id);
    out->advice = "look after its time service (chronyc tracking); it continues a few seconds "
                  "after most nodes have its time; restart a node that is alone";
    return vitals_of(s, n)->clock_stopped;
}

static const struct cluster_node *asked_node(const struct scene *s)
{
    for (size_t i = 0; i < s->node_count; i++) {
        if (s->nodes[i].id == s->self)
            return &s->nodes[i];
    }
    return NULL;
}

static bool is_of_another_version(const struct scene *s, const struct cluster_node *n,
                                  struct finding *out)
{
    const struct cluster_node *asked = asked_node(s);
    const char                *own = asked != NULL ? asked->version : NULL;

    if (!n->live || own == NULL || n->version[0] == '\0' || strcmp(own, n->version) == 0)
        return false;
    out->what = arena_printf(s->a, "node %" PRIu64 " runs %s, node %" PRIu64 " runs %s", n->id,
                             n->version, s->self, own);
    out->advice = "finish the upgrade: restart the older ones with the new program, one by one";
    return true;
}

static bool has_old_superusers(const struct scene *s, struct finding *out)
{
    if (s->old_superusers == NULL)
        return false;
    out->what = arena_printf(
        s->a,
        "roles from before the upgrade have the rights of a superuser, and can make others: %s",
        s->old_superusers);
    out->advice =
        "grant each what it needs, then: ALTER ROLE name NOSUPERUSER; or confirm it with SUPERUSER";
    return true;
}

/* ---- stores ---- */

static bool names_slow_disk(const struct scene *s, const struct cluster_node *n,
                            struct finding *out)
{
    out->what = arena_printf(
        s->a, "the disk of node %" PRIu64 " is slow: a sync of its log takes %" PRIu64 " ms%s",
        n->id, vitals_of(s, n)->sync_us / 1000, is_silent(n) ? ", and the node is silent" : "");
    out->advice = arena_printf(s->a,
                               "look at that disk (iostat -x, the kernel's log); meanwhile: "
                               "linera-admin node drain %" PRIu64,
                               n->id);
    return vitals_of(s, n)->sync_us >= SLOW_SYNC_US;
}

static bool has_slow_disk(const struct scene *s, const struct cluster_node *n, struct finding *out)
{
    return !is_silent(n) && names_slow_disk(s, n, out);
}

static bool is_silent_with_slow_disk(const struct scene *s, const struct cluster_node *n,
                                     struct finding *out)
{
    return is_silent(n) && names_slow_disk(s, n, out);
}

static bool has_stopped(const struct scene *s, const struct cluster_node *n,
                        const struct store_state *x, struct finding *out)
{
    out->what = arena_printf(
        s->a, "store %" PRIu64 " of node %" PRIu64 " has stopped: its disk failed", n->id, n->id);
    out->advice = "see the node's log; restart the node when the disk is sound, else replace it";
    return x->state == ENGINE_STOPPED;
}

static bool is_read_only(const struct scene *s, const struct cluster_node *n,
                         const struct store_state *x, struct finding *out)
{
    out->what = arena_printf(
        s->a, "store %" PRIu64 " of node %" PRIu64 " takes no writes: its disk is full", n->id,
        n->id);
    out->advice = "make room on the disk, or delete rows; writes resume by themselves";
    return x->state == ENGINE_READ_ONLY;
}

static bool cannot_flush(const struct scene *s, const struct cluster_node *n,
                         const struct store_state *x, struct finding *out)
{
    out->what = arena_printf(s->a,
                             "store %" PRIu64 " of node %" PRIu64
                             " could not write a table: its log and its memory grow",
                             n->id, n->id);
    out->advice = "see the node's log; make room on the disk, or raise the limit of file sizes";
    return n->load.cannot_flush && x->state == ENGINE_RUNNING;
}

static bool is_nearly_full(const struct scene *s, const struct cluster_node *n,
                           const struct store_state *x, struct finding *out)
{
    uint64_t least = n->load.disk_size != 0 ? MIN((uint64_t)DISK_FREE_LEAST, n->load.disk_size / 2)
                                            : DISK_FREE_LEAST;

    if (x->state != ENGINE_RUNNING || x->available == HTTP_UNKNOWN ||
        (x->available >= least &&
         x->available / DISK_FREE_PERCENT >= (x->used + x->available) / 100))
        return false;
    out->what = arena_printf(s->a,
                             "store %" PRIu64 " of node %" PRIu64 " has %" PRIu64
                             " MiB left on its disk and uses %" PRIu64,
                             n->id, n->id, x->available >> 20, x->used >> 20);
    out->advice = "make room on the disk, or add a node";
    return true;
}

static bool has_shrunk_history(const struct scene *s, struct finding *out)
{
    uint64_t window_us = history_shrunk_window_us(s->plane->txns);

    out->what = arena_printf(
        s->a, "a lack of room has shortened the history of tables; the shortest has %" PRIu64 " s",
        window_us / 1000000);
    out->advice = "linera-admin events names the node, and linera_catalog.gc_windows the tables; "
                  "make room, or shorten their gc_window";
    return window_us != 0;
}

static bool is_not_encrypted(const struct scene *s, const struct cluster_node *n,
                             struct finding *out)
{
    out->what = arena_printf(
        s->a, "the store of node %" PRIu64 " is not encrypted, and other stores are", n->id);
    out->advice = arena_printf(s->a,
                               "add a node with a new directory and --store-key, then: "
                               "linera-admin node decommission %" PRIu64,
                               n->id);
    return s->is_plain[n - s->nodes] && s->encrypted_count > 0;
}

/* ---- ranges ---- */

/* "2, 3": the nodes of the replicas that are live, or are not. */
static const char *list_nodes(const struct scene *s, const struct range_state *r, bool live)
{
    const char *text = "";

    for (size_t i = 0; i < r->desc.replica_count; i++) {
        if (state_is_live(s->cluster, r->desc.replicas[i].node_id) == live)
            text = arena_printf(s->a, "%s%s%" PRIu64, text, text[0] != '\0' ? ", " : "",
                                r->desc.replicas[i].node_id);
    }
    return text;
}

/* To give up a node that is there costs what it has acknowledged. */
static const char *advise_on_quorum(const struct scene *s, const struct range_state *r)
{
    const char *missing = list_nodes(s, r, false), *cut_off = list_found(s, RPC_PRESENT);

    if (cut_off[0] != '\0')
        return arena_printf(
            s->a, "these nodes are cut off, not lost: %s; mend the connection to them", cut_off);
    if (list_found(s, RPC_FOREIGN)[0] != '\0')
        return arena_printf(s->a, "these nodes are not where they were: %s", missing);
    return arena_printf(s->a,
                        "start these nodes again, with their stores: %s; if those are lost "
                        "for good: linera-admin recover",
                        missing);
}

static bool has_lost_quorum(const struct scene *s, const struct range_state *r, struct finding *out)
{
    struct voters v = state_count_voters(s->cluster, &r->desc, REPLICA_INCOMING);

    if (state_has_quorum(s->cluster, &r->desc))
        return false;
    out->what = arena_printf(s->a, "range %" PRIu64 " serves nothing: %zu of its %zu voters live",
                             r->desc.id, v.live, v.all);
    out->advice = advise_on_quorum(s, r);
    return true;
}

static bool has_no_leader(const struct scene *s, const struct range_state *r, struct finding *out)
{
    if (r->leaseholder != 0 || !state_has_quorum(s->cluster, &r->desc))
        return false;
    out->what = arena_printf(s->a, "range %" PRIu64 " has no leader", r->desc.id);
    out->advice = arena_printf(s->a,
                               "an election takes less than a second: look again; if it stays so, "
                               "see the logs of nodes %s",
                               list_nodes(s, r, true));
    return true;
}

static size_t member_nodes(const struct scene *s)
{
    size_t nodes = 0;

    for (size_t i = 0; i < s->node_count; i++)
        nodes += s->nodes[i].state <= NODE_DRAINING;
    return nodes;
}

/* What the allocator aims at: a cluster of few nodes has as many as make sense. */
static size_t voters_wanted(const struct scene *s)
{
    return allocator_voters(s->replicas_wanted, member_nodes(s));
}

/* One finding for all ranges: none of them can have its replicas. */
static bool has_few_nodes(const struct scene *s, struct finding *out)
{
    size_t copies = voters_wanted(s), nodes = member_nodes(s);

    if (copies >= s->replicas_wanted)
        return false;
    out->what =
        arena_printf(s->a, "the data has %zu cop%s instead of %" PRIu64 ": there %s %zu node%s",
                     copies, copies == 1 ? "y" : "ies", s->replicas_wanted,
                     nodes == 1 ? "is" : "are", nodes, nodes == 1 ? "" : "s");
    out->advice =
        arena_printf(s->a,
                     "add %" PRIu64 " with linera-node --join; if that is meant to be so: "
                     "linera-admin settings set range.replicas %zu",
                     s->replicas_wanted - nodes, copies);
    return true;
}
static size_t live_nodes(const struct scene *s)
{
    size_t live = 0;

    for (size_t i = 0; i < s->node_count; i++)
        live += s->nodes[i].live && s->nodes[i].state <= NODE_DRAINING;
    return live;
}

static bool lacks_replicas(const struct scene *s, const struct range_state *r, struct finding *out)
{
    struct voters v = state_count_voters(s->cluster, &r->desc, REPLICA_INCOMING);
    bool has_rule = zone_map_find(zones_map(zones_of(s->plane->txns)), r->desc.start)->rule != NULL;
    size_t wanted = has_rule ? v.all : voters_wanted(s); /* zone-unmet has the rest */

    if (v.live >= wanted || !state_has_quorum(s->cluster, &r->desc))
        return false;
    out->what = arena_printf(s->a, "range %" PRIu64 " has %zu live replicas instead of %zu",
                             r->desc.id, v.live, wanted);
    out->advice = live_nodes(s) > v.live ? "another is made by itself; linera-admin events tells"
                                         : "start the nodes that are down again, or add one";
    return true;
}

/* A range that is on its way to a wish needs nobody. */
static bool violates_rule(const struct scene *s, const struct range_state *r, bool is_must,
                          struct finding *out)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(s->a), NULL);
    struct zone_violation       v[ZONE_VIOLATIONS_MAX];

    if (ranges_list_violations(s->plane->ranges, a, r, v) == 0 || v->is_must != is_must ||
        (!is_must && !v->lacks_nodes))
        return false;
    out->what = arena_printf(s->a, "range %" PRIu64 " %s, against %s: %s", r->desc.id, v->what,
                             v->field, v->why);
    out->advice = v->lacks_nodes
                      ? "add nodes there, or change the rule; linera-admin zone check lists all"
                      : "it moves by itself; linera-admin zone check says when it is done";
    return true;
}

static bool breaks_must(const struct scene *s, const struct range_state *r, struct finding *out)
{
    return violates_rule(s, r, true, out);
}

static bool misses_wish(const struct scene *s, const struct range_state *r, struct finding *out)
{
    return violates_rule(s, r, false, out);
}

static bool has_ascending_keys(const struct scene *s, const struct range_state *r,
                               struct finding *out)
{
    if (r->load == NULL || r->load->advice[0] == '\0')
        return false;
    out->what = arena_printf(s->a, "range %" PRIu64 " is busy, and no split can divide its load",
                             r->desc.id);
    out->advice = arena_strdup(s->a, r->load->advice);
    return true;
}

/* ---- statements ---- */

static bool has_crashed(const struct scene *s, const struct refusal *x, struct finding *out)
{
    out->what = arena_printf(
        s->a, "statement %s has crashed node %" PRIu64 ", and all nodes refuse it: %.*s", x->id,
        x->node_id, STATEMENT_SHOWN, x->text);
    out->advice =
        arena_printf(s->a,
                     "the report is in the directory \"crashes\" of that node's store; to "
                     "have it run again: linera-admin statement allow %s",
                     x->id);
    return x->state == REFUSAL_REFUSED;
}

static bool has_crashed_twice(const struct scene *s, const struct refusal *x, struct finding *out)
{
    out->what = arena_printf(s->a,
                             "two crashes had the same place, so all nodes refuse statements of "
                             "shape %s to the role with OID %" PRIu32 ", such as: %.*s",
                             x->id, x->mark.shape.role, STATEMENT_SHOWN, x->text);
    out->advice =
        arena_printf(s->a, "to have them run again: linera-admin statement allow %s", x->id);
    return x->state == REFUSAL_SHAPE_REFUSED;
}

static bool is_suspected(const struct scene *s, const struct refusal *x, struct finding *out)
{
    out->what =
        arena_printf(s->a, "node %" PRIu64 " crashed while only statement %s ran, elsewhere: %.*s",
                     x->node_id, x->id, STATEMENT_SHOWN, x->text);
    out->advice = arena_printf(s->a,
                               "nothing yet: it is refused if that happens again; to forget this: "
                               "linera-admin statement allow %s",
                               x->id);
    return x->state == REFUSAL_SUSPECTED;
}

static bool was_heavy(const struct scene *s, const struct refusal *x, struct finding *out)
{
    out->what = arena_printf(s->a,
                             "node %" PRIu64 " was killed when the machine had no memory left; "
                             "statement %s held %" PRIu64 " MiB: %.*s",
                             x->node_id, x->id, x->bytes >> 20, STATEMENT_SHOWN, x->text);
    out->advice = arena_printf(s->a,
                               "lower --sql-memory or --cache, or add memory; to forget this: "
                               "linera-admin statement allow %s",
                               x->id);
    return x->state == REFUSAL_HEAVY;
}

/* ---- certificates ---- */

/* NULL: the node did not answer over TLS. */
static const struct node_certificate *certificate_of(const struct scene *s, uint64_t node_id)
{
    for (size_t i = 0; i < s->certificates.count; i++) {
        const struct node_certificate *x = &s->certificates.nodes[i];

        if (x->node_id == node_id && x->certificate != NULL)
            return x;
    }
    return NULL;
}

static bool expires_within(const struct scene *s, const struct certificate *x, int64_t limit_s,
                           const char *holder, struct finding *out)
{
    int64_t left_s = x->not_after_s - wall_s(s->plane->env);

    out->what = arena_printf(
        s->a, "the certificate of %s %s", holder,
        left_s <= 0 ? "has expired"
                    : arena_printf(s->a, "expires in %.1f days", (double)left_s / DAY_S));
    return left_s < limit_s;
}

static bool authority_expires(const struct scene *s, struct finding *out)
{
    struct certificate *all = NULL;
    size_t              count = 0;

    if (s->plane->certs == NULL)
        return false;
    st_clear(certificates_read(s->a, certs_authorities(s->plane->certs), &all, &count));
    if (trust_newest(certs_trust(s->plane->certs)) != NULL)
        out->advice =
            "replace it (linera-admin cert rotate --authority), give clients the new ca.crt, "
            "then revoke it";
    else
        out->advice = "add a new authority to every ca.crt, replace all certificates, then remove "
                      "the old authority";
    for (size_t i = 0; i < count; i++)
        if (expires_within(s, &all[i], AUTHORITY_EXPIRY_S,
                           arena_printf(s->a, "authority %s", all[i].holder.serial), out))
            return true;
    return false;
}

/* Names the oldest, which must be revoked first. */
static bool trusts_old_authority(const struct scene *s, struct finding *out)
{
    const Certs__Trust *trust = s->plane->certs != NULL ? certs_trust(s->plane->certs) : NULL;

    for (size_t i = 0; trust != NULL && i < trust->n_authorities; i++) {
        const Certs__Authority *x = trust->authorities[i];
        struct certificate     *old = NULL;

        if (!x->revoked && x->generation > 0 && x != trust_newest(trust) &&
            trust_count_older(trust, x) == 0)
            st_clear(certificates_read(s->a, x->certificate, &old, NULL));
        if (old == NULL)
            continue;
        out->what = arena_printf(s->a, "authority %s was replaced and is still trusted",
                                 old->holder.serial);
        out->advice = arena_printf(
            s->a,
            "give clients the new ca.crt and new certificates, then: linera-admin cert revoke %s",
            old->holder.serial);
        return true;
    }
    return false;
}

static bool certificate_expires(const struct scene *s, const struct cluster_node *n,
                                struct finding *out)
{
    const struct node_certificate *x = certificate_of(s, n->id);

    out->advice = "replace its node.crt and node.key; the node reads them without a restart";
    return x != NULL && expires_within(s, x->certificate, NODE_EXPIRY_S,
                                       arena_printf(s->a, "node %" PRIu64, n->id), out);
}

static bool has_broken_certificate(const struct scene *s, const struct cluster_node *n,
                                   struct finding *out)
{
    const struct node_certificate *x = certificate_of(s, n->id);

    if (x == NULL || x->problem == NULL)
        return false;
    out->what =
        arena_printf(s->a, "node %" PRIu64 " keeps its old certificates: %s", n->id, x->problem);
    out->advice = "correct the files before the node restarts";
    return true;
}

static bool accepts_plain_peers(const struct scene *s, const struct cluster_node *n,
                                struct finding *out)
{
    const struct node_certificate *x = certificate_of(s, n->id);

    out->what = arena_printf(s->a, "node %" PRIu64 " still accepts nodes without TLS", n->id);
    out->advice = "restart the remaining nodes with --token, and finalize a pending upgrade";
    return x != NULL && x->accepts_plain;
}

static bool is_insecure(const struct scene *s, const struct cluster_node *n, struct finding *out)
{
    const struct node_certificate *x = certificate_of(s, n->id);

    out->what = arena_printf(
        s->a, "node %" PRIu64 " runs with --insecure: anybody who reaches it controls the cluster",
        n->id);
    out->advice = "restart it without --insecure, as soon as all nodes have TLS";
    return x != NULL && x->is_insecure;
}

/* ---- jobs ---- */

static bool is_paused(const struct scene *s, const job_record *j, struct finding *out)
{
    out->what = arena_printf(s->a, "job %" PRIu64 " (%s) is paused", j->id, j->kind);
    out->advice = arena_printf(s->a,
                               "statements may wait for it: linera-admin job resume %" PRIu64
                               ", or job cancel %" PRIu64,
                               j->id, j->id);
    return j->state == JOB_PAUSED;
}

/* Without its statement and message, which may quote rows. */
static bool has_failed(const struct scene *s, const job_record *j, struct finding *out)
{
    out->what =
        arena_printf(s->a, "job %" PRIu64 " (%s) has failed within the last hour", j->id, j->kind);
    out->advice = arena_printf(
        s->a, "its work is undone; for the reason: linera-admin job show %" PRIu64, j->id);
    return j->state == JOB_FAILED;
}

static bool is_erasure_waiting(const struct scene *s, const job_record *j, struct finding *out)
{
    out->what = arena_printf(s->a, "job %" PRIu64 " has not erased its data yet%s%s", j->id,
                             j->phase[0] != '\0' ? ": " : "", j->phase);
    out->advice = "see \"Erasing\" in the manual of history for what each phase needs";
    return j->state == JOB_RUNNING && strcmp(j->kind, ERASURE_JOB_KIND) == 0;
}

static bool is_backup_stalled(const struct scene *s, const job_record *j, struct finding *out)
{
    out->what = arena_printf(s->a, "job %" PRIu64 " (%s) is %s", j->id, j->kind, j->phase);
    out->advice = arena_printf(
        s->a, "remove the cause, and it continues; or: linera-admin job cancel %" PRIu64, j->id);
    return j->state == JOB_RUNNING && strcmp(j->kind, ERASURE_JOB_KIND) != 0;
}

static bool is_erasure_cancelled(const struct scene *s, const job_record *j, struct finding *out)
{
    out->what = arena_printf(
        s->a,
        "job %" PRIu64
        " (erasure) was cancelled within the last day: its data may still be in the files",
        j->id);
    out->advice = arena_printf(s->a,
                               "linera-admin job show %" PRIu64
                               " names the table; to erase it after all: ALTER TABLE name PURGE",
                               j->id);
    return j->state == JOB_CANCELLED;
}

/* ---- backups ---- */

static const char *time_text(const struct scene *s, uint64_t wall_us)
{
    SCOPED(buf) struct buf text = {.heap = arena_heap(s->a)};

    format_time_us(&text, wall_us);
    return arena_strdup(s->a, buf_cstr(&text));
}

static uint64_t seconds_since(const struct scene *s, uint64_t wall_us)
{
    uint64_t now_us = env_wall_us(s->plane->env);

    return (now_us - MIN(now_us, wall_us)) / 1000000;
}

static bool has_stalled(const struct scene *s, const struct place_state *x, struct finding *out)
{
    if (x->archive != ARCHIVE_STALLED)
        return false;
    out->what = arena_printf(s->a, "the archive at %s has stalled: %s", x->place.url,
                             x->place.archive_error);
    out->advice = arena_printf(
        s->a,
        "remove the cause; the archive then continues, with a gap if its history has gone. If its "
        "files are lost for good: linera-admin job cancel %llu, and start the archive again",
        (unsigned long long)x->place.archive_job);
    return true;
}

static bool lags(const struct scene *s, const struct place_state *x, struct finding *out)
{
    if (x->archive != ARCHIVE_LAGGING)
        return false;
    out->what = arena_printf(s->a, "at %s %s", x->place.url, x->place.archive_error);
    out->advice = "a large load or a backlog takes its time; otherwise look at the job's node";
    return true;
}

static bool is_archive_paused(const struct scene *s, const struct place_state *x,
                              struct finding *out)
{
    out->what = arena_printf(s->a, "the archive at %s is paused", x->place.url);
    out->advice = arena_printf(s->a,
                               "if this cluster is to write there: linera-admin job resume %" PRIu64
                               "; otherwise job cancel %" PRIu64,
                               x->place.archive_job, x->place.archive_job);
    return x->archive == ARCHIVE_PAUSED;
}

/* A gap that has no end yet lasts until its backup is complete. */
static bool has_archive_gap(const struct scene *s, const struct place_state *x, struct finding *out)
{
    const struct backup_place *p = &x->place;
    bool                       is_open = p->gap_to <= p->gap_from;

    if (p->gap_from == 0 || x->archive == ARCHIVE_NONE ||
        (!is_open && seconds_since(s, hlc_wall_us(p->gap_to)) > GAP_SHOWN_S))
        return false;
    out->what = arena_printf(s->a, "the archive at %s cannot restore the times from %s to %s",
                             p->url, time_text(s, hlc_wall_us(p->gap_from)),
                             is_open ? "now" : time_text(s, hlc_wall_us(p->gap_to)));
    out->advice = "it continues from a new backup; linera-admin events has the cause";
    return true;
}

static bool is_failing(const struct scene *s, const schedule_record *x, struct finding *out)
{
    const char *name = x->plan->name;

    if (x->is_paused)
        return false;
    if (x->error[0] != '\0') {
        out->what = arena_printf(s->a, "schedule \"%s\" has failed %" PRIu32 " time%s: %s", name,
                                 x->failures, x->failures == 1 ? "" : "s", x->error);
        out->advice = arena_printf(
            s->a, "remove the cause; to retry at once: linera-admin backup schedule resume %s",
            name);
        return true;
    }
    out->what = arena_printf(s->a, "schedule \"%s\" could not remove old backups: %s", name,
                             x->retention_error);
    out->advice = "remove the cause; it tries again after its next backup";
    return x->retention_error[0] != '\0';
}

static bool is_late(const struct scene *s, const schedule_record *x, struct finding *out)
{
    if (x->is_paused || x->job == 0 || seconds_since(s, x->next_us) < LATE_S)
        return false;
    out->what = arena_printf(s->a, "schedule \"%s\" is late: its backup of %s has not ended",
                             x->plan->name, time_text(s, x->started_us));
    out->advice = arena_printf(
        s->a, "see linera-admin job show %" PRIu64 "; if it is only slow, choose a longer period",
        x->job);
    return true;
}

static bool is_schedule_paused(const struct scene *s, const schedule_record *x, struct finding *out)
{
    out->what = arena_printf(s->a, "schedule \"%s\" is paused", x->plan->name);
    out->advice = arena_printf(s->a,
                               "if this cluster is to write to %s: linera-admin backup schedule "
                               "resume %s; otherwise remove it",
                               x->plan->url, x->plan->name);
    return x->is_paused;
}

static bool lacks_backups(const struct scene *s, struct finding *out)
{
    out->what = s->lack_of_backups;
    out->advice = "start the nodes with --backup-to, then: linera-admin backup schedule create "
                  "nightly URL --every 1d";
    return s->lack_of_backups != NULL;
}

/* ---- libraries ---- */

static bool has_other_libraries(const struct scene *s, const struct cluster_node *n,
                                struct finding *out)
{
    const char *changes = s->answers[n - s->nodes] && n->id != s->self
                              ? libraries_of_node(s->plane, s->a, n->id)
                              : NULL;

    if (changes == NULL)
        return false;
    out->what = arena_printf(s->a, "node %" PRIu64 " has other versions than node %" PRIu64 ": %s",
                             n->id, s->self, changes);
    out->advice = "install the same packages on all nodes and restart them, then ask the doctor "
                  "again; until then their answers and the keys of their indexes may differ";
    return true;
}

static bool needs_rebuild(const struct scene *s, const struct changed_index *x, struct finding *out)
{
    out->what = arena_printf(s->a, "index %s was built with other versions%s: %s", x->name,
                             x->is_unused ? ", and no query uses it" : "", x->changes);
    out->advice = arena_printf(
        s->a, "when all nodes have the same versions%s, in database %s: REINDEX INDEX %s",
        gate_is_open(s->plane->txns, GATE_THIRD_FUNCTIONS) ? "" : " and the upgrade is finalized",
        x->database, x->name);
    return true;
}

/* ---- the table ---- */

/* The worst first: this is the order of the answer. A note is no fault: it stands in a list of its own,
 * and does not change the exit code of the doctor. */
static const struct rule {
    const char     *name, *severity;
    cluster_rule   *of_cluster;
    node_rule      *of_node;
    store_rule     *of_store;
    range_rule     *of_range;
    statement_rule *of_statement;
    job_rule       *of_job;
    index_rule     *of_index;
    place_rule     *of_place;
    schedule_rule  *of_schedule;
} rules[] = {
    {"cluster-waiting", "error", .of_cluster = is_waiting},
    {"old-copy", "error", .of_node = was_copied},
    {"other-cluster", "error", .of_cluster = is_expected_elsewhere, .of_node = is_displaced},
    {"no-replica", "error", .of_cluster = has_gap},
    {"quorum-lost", "error", .of_range = has_lost_quorum},
    {"cut-off", "error", .of_node = is_cut_off},
    {"slow-disk", "error", .of_node = is_silent_with_slow_disk},
    {"node-down", "error", .of_node = is_down},
    {"store-stopped", "error", .of_store = has_stopped},
    {"store-read-only", "error", .of_store = is_read_only},
    {"flush-failed", "error", .of_store = cannot_flush},
    {"no-leader", "error", .of_range = has_no_leader},
    {"clock-skew", "error", .of_node = is_off_the_clock},
    {"clock-stopped", "error", .of_node = has_stopped_clock},
    {"statement-refused", "error", .of_statement = has_crashed},
    {"shape-refused", "error", .of_statement = has_crashed_twice},
    {"insecure", "error", .of_node = is_insecure},
    {"archive-stalled", "error", .of_place = has_stalled},
    {"zone-forbidden", "error", .of_range = breaks_must},
    {"statement-suspected", "warning", .of_statement = is_suspected},
    {"out-of-memory", "warning", .of_statement = was_heavy},
    {"slow-disk", "warning", .of_node = has_slow_disk},
    {"under-replicated", "warning", .of_cluster = has_few_nodes, .of_range = lacks_replicas},
    {"zone-unmet", "warning", .of_range = misses_wish},
    {"certificate-expires", "warning", .of_cluster = authority_expires,
     .of_node = certificate_expires},
    {"certificate-files", "warning", .of_node = has_broken_certificate},
    {"locality-mismatch", "warning", .of_node = is_mislabelled},
    {"plain-peers", "warning", .of_node = accepts_plain_peers},
    {"old-authority", "warning", .of_cluster = trusts_old_authority},
    {"plain-store", "warning", .of_node = is_not_encrypted},
    {"old-superusers", "warning", .of_cluster = has_old_superusers},
    {"backup-stalled", "warning", .of_job = is_backup_stalled},
    {"schedule-failing", "warning", .of_schedule = is_failing},
    {"schedule-late", "warning", .of_schedule = is_late},
    {"schedule-paused", "warning", .of_schedule = is_schedule_paused},
    {"archive-lag", "warning", .of_place = lags},
    {"archive-paused", "warning", .of_place = is_archive_paused},
    {"archive-gap", "warning", .of_place = has_archive_gap},
    {"job-paused", "warning", .of_job = is_paused},
    {"job-failed", "warning", .of_job = has_failed},
    {"erasure-waiting", "warning", .of_job = is_erasure_waiting},
    {"erasure-cancelled", "warning", .of_job = is_erasure_cancelled},
    {"disk-nearly-full", "warning", .of_store = is_nearly_full},
    {"history-shrunk", "warning", .of_cluster = has_shrunk_history},
    {"ascending-key", "warning", .of_range = has_ascending_keys},
    {"library-mismatch", "warning", .of_node = has_other_libraries},
    {"index-outdated", "warning", .of_index = needs_rebuild},
    {"version-mismatch", "warning", .of_node = is_of_another_version},
    {"no-backup", "note", .of_cluster = lacks_backups},
};

struct findings {
    struct scene    scene;
    struct finding *list; /* on the heap of the arena */
    size_t          count, capacity;
    uint64_t        ranges[ARRAY_LEN(rules)]; /* found by each rule */
};

static void keep(struct findings *f, const struct finding *found)
{
    ARENA_GROW(f->scene.a, f->list, f->count, f->capacity);
    f->list[f->count++] = *found;
}

static void examine_node(struct findings *f, size_t rule, const struct cluster_node *n)
{
    const struct rule *r = &rules[rule];
    struct finding     found = {.rule = rule, .node = n->id};

    if (r->of_node != NULL && r->of_node(&f->scene, n, &found))
        keep(f, &found);
    if (r->of_store != NULL && n->live) {
        struct store_state store = state_of_store(f->scene.plane, n);

        if (r->of_store(&f->scene, n, &store, &found))
            keep(f, &found);
    }
}

static void examine_range(struct findings *f, const struct range_state *range)
{
    for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
        struct finding found = {.rule = i, .range = range->desc.id};

        if (rules[i].of_range != NULL && rules[i].of_range(&f->scene, range, &found) &&
            f->ranges[i]++ < RANGES_SHOWN)
            keep(f, &found);
    }
}

static status examine_ranges(struct findings *f)
{
    SCOPED(arena) struct arena *step = arena_new(env_heap(f->scene.plane->env), NULL);
    SCOPED(buf) struct buf      from = {0};
    struct range_state         *ranges;
    size_t                      count;

    do {
        arena_reset(step);
        TRY_RETURN(ranges_list(f->scene.plane->ranges, step, buf_slice(&from), SLICE_EMPTY,
                               RANGES_A_STEP, &ranges, &count));
        for (size_t i = 0; i < count; i++) {
            examine_range(f, &ranges[i]);
            f->scene.lacks_quorum |= !state_has_quorum(f->scene.cluster, &ranges[i].desc);
            f->scene.has_gap |= slice_cmp(ranges[i].desc.start, buf_slice(&from)) > 0;
            buf_reset(&from);
            buf_append_slice(&from, ranges[i].desc.end);
        }
        env_yield(f->scene.plane->env);
    } while (count == RANGES_A_STEP && from.size > 0);
    f->scene.has_gap |= count == 0 || from.size > 0;
    return STATUS_OK;
}

static void count_the_rest(struct findings *f)
{
    for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
        struct finding rest = {.rule = i, .advice = "the same"};

        if (f->ranges[i] <= RANGES_SHOWN)
            continue;
        rest.what =
            arena_printf(f->scene.a, "%" PRIu64 " more ranges", f->ranges[i] - RANGES_SHOWN);
        keep(f, &rest);
    }
}

static int compare_findings(const void *a, const void *b, void *ctx)
{
    const struct finding *x = a, *y = b;

    (void)ctx;
    return (x->rule > y->rule) - (x->rule < y->rule);
}

/* Whether the node that is asked has just started and has not heard all others yet. */
static bool is_new_here(const struct scene *s, uint64_t now_us)
{
    const struct cluster_node *asked = asked_node(s);

    if (asked == NULL || now_us - asked->started_us > ACQUAINTED_US)
        return false;
    for (size_t i = 0; i < s->node_count; i++) {
        if (!s->nodes[i].live && s->nodes[i].silence_us == HTTP_UNKNOWN)
            return true;
    }
    return false;
}

/* A node that has just started would take whom it has not heard yet for down, and advise to
 * decommission him. */
static status look_around(struct scene *scene)
{
    scene->cluster = scene->plane->cluster;
    scene->self = cluster_self(scene->cluster);
    scene->replicas_wanted = cluster_setting_number(scene->cluster, "range.replicas");
    scene->nodes = state_list_nodes(scene->plane, scene->a, &scene->node_count);
    while (is_new_here(scene, env_wall_us(scene->plane->env))) {
        TRY_RETURN(env_sleep_us(scene->plane->env, ACQUAINTED_POLL_US));
        scene->nodes = state_list_nodes(scene->plane, scene->a, &scene->node_count);
    }
    return STATUS_OK;
}

/* At most some seconds: a machine that is off does not even refuse. */
static void look_for_silent(struct scene *scene)
{
    enum { ASKED_MAX = 8 };
    size_t asked = 0;

    scene->found = ARENA_ARRAY(scene->a, enum rpc_presence, scene->node_count + 1);
    for (size_t i = 0; i < scene->node_count; i++) {
        if (is_silent(&scene->nodes[i]) && asked++ < ASKED_MAX)
            scene->found[i] = cluster_look_for(scene->cluster, scene->nodes[i].id);
    }
}

struct question {
    struct scene *scene;
    size_t        node; /* its position */
    enum { ABOUT_VITALS, ABOUT_ENCRYPTION, ABOUT_ALL_LATENCIES } about;
    uint64_t deadline_us;
};

/* Gossip is a second or two old, and a clock may have stopped meanwhile. So it serves only for nodes
 * that do not answer in time. */
static struct rpc_vitals find_vitals(const struct scene *s, const struct cluster_node *n,
                                     uint64_t deadline_us)
{
    const struct control_plane *p = s->plane;
    struct rpc_vitals           v;

    if (n->id == s->self)
        return (struct rpc_vitals){.clock_stopped = hlc_is_stopped(p->clock),
                                   .sync_us = env_disk_sync_us(p->env)};
    v = rpc_ask_vitals(p->rpc, n->host, n->port, n->id, deadline_us);
    if (!v.is_known && n->live)
        v = (struct rpc_vitals){.clock_stopped = n->load.clock_stopped, .sync_us = n->load.sync_us};
    return v;
}

/* A node that does not answer in time counts as neither encrypted nor plain. */
static void ask_about_encryption(struct scene *s, size_t i, uint64_t deadline_us)
{
    bool   is_encrypted = false;
    status st =
        store_keys_ask_encrypted(s->plane->keys, s->nodes[i].id, deadline_us, &is_encrypted);

    s->answers[i] = st_ok(st);
    s->is_plain[i] = st_ok(st) && !is_encrypted;
    s->encrypted_count += is_encrypted;
    st_clear(st);
}

static void ask(struct env *env, void *arg)
{
    const struct question *q = arg;
    struct scene          *s = q->scene;

    (void)env;
    if (q->about == ABOUT_ALL_LATENCIES)
        s->latencies = latency_survey(s->plane, s->a, s->nodes, s->node_count);
    else if (q->about == ABOUT_ENCRYPTION)
        ask_about_encryption(q->scene, q->node, q->deadline_us);
    else
        q->scene->vitals[q->node] =
            find_vitals(q->scene, &q->scene->nodes[q->node], q->deadline_us);
}

/* All at once, so that a far or silent node takes no time from the others. */
static void ask_nodes(struct scene *s)
{
    struct question *all = ARENA_ARRAY(s->a, struct question, 2 * s->node_count + 1);
    uint64_t         deadline_us;
    size_t           count = 0;

    all[count++] = (struct question){s, .about = ABOUT_ALL_LATENCIES};
    deadline_us = env_deadline(s->plane->env, QUESTIONS_US + 4 * rpc_farthest_us(s->plane->rpc));
    s->vitals = ARENA_ARRAY(s->a, struct rpc_vitals, s->node_count + 1);
    s->answers = ARENA_ARRAY(s->a, bool, s->node_count + 1);
    s->is_plain = ARENA_ARRAY(s->a, bool, s->node_count + 1);
    for (size_t i = 0; i < s->node_count; i++) {
        if (s->nodes[i].live || s->found[i] == RPC_PRESENT)
            all[count++] = (struct question){s, i, ABOUT_VITALS, deadline_us};
        if (s->nodes[i].live && s->nodes[i].state < NODE_LOST)
            all[count++] = (struct question){s, i, ABOUT_ENCRYPTION, deadline_us};
    }
    fan_out(s->plane->env, "doctor", ask, all, count, sizeof *all);
}

static status name_old_superusers(struct sql_context *c, struct arena *a, void *arg)
{
    struct scene            *scene = arg;
    const struct role_desc **roles;
    const char              *names = NULL;
    size_t                   count, found = 0;

    TRY_RETURN(catalog_list_roles(c->catalog, a, &roles, &count));
    for (size_t i = 0; i < count; i++) {
        if (!roles[i]->is_unchecked || roles[i]->superuser || found++ >= ROLES_SHOWN)
            continue;
        names = names != NULL ? arena_printf(scene->a, "%s, %s", names, roles[i]->name)
                              : arena_strdup(scene->a, roles[i]->name);
    }
    scene->old_superusers =
        found > ROLES_SHOWN ? arena_printf(scene->a, "%s and %zu more", names, found - ROLES_SHOWN)
                            : names;
    return STATUS_OK;
}

/* Until the upgrade is finalized no role can be limited. */
static status read_old_superusers(void *arg)
{
    const struct control_plane *p = ((struct scene *)arg)->plane;

    if (p->sql == NULL || !gate_is_open(p->txns, GATE_PRIVILEGES))
        return STATUS_OK;
    return background_run(sql_server_background(p->sql),
                          &(struct background_options){.read_only = true}, name_old_superusers,
                          arg);
}

static void examine_statements(struct findings *f, size_t rule)
{
    for (size_t i = 0; rules[rule].of_statement != NULL && i < f->scene.refusal_count; i++) {
        const struct refusal *x = &f->scene.refusals[i];
        struct finding        found = {.rule = rule, .node = x->node_id};

        if (rules[rule].of_statement(&f->scene, x, &found))
            keep(f, &found);
    }
}

static void examine_jobs(struct findings *f, size_t rule)
{
    for (size_t i = 0; rules[rule].of_job != NULL && i < f->scene.job_count; i++) {
        struct finding found = {.rule = rule};

        if (rules[rule].of_job(&f->scene, f->scene.jobs[i], &found))
            keep(f, &found);
    }
}

static void examine_indexes(struct findings *f, size_t rule)
{
    size_t                count = 0;
    struct changed_index *list =
        rules[rule].of_index != NULL
            ? libraries_changed_indexes(f->scene.plane, f->scene.a, f->scene.jobs != NULL, &count)
            : NULL;

    for (size_t i = 0; i < count; i++) {
        struct finding found = {.rule = rule};

        if (rules[rule].of_index(&f->scene, &list[i], &found))
            keep(f, &found);
    }
}

static void examine_backups(struct findings *f, size_t rule)
{
    const struct backup_survey *b = &f->scene.backups;
    struct finding              found = {.rule = rule};

    for (size_t i = 0; rules[rule].of_place != NULL && i < b->place_count; i++) {
        if (rules[rule].of_place(&f->scene, &b->places[i], &found))
            keep(f, &found);
    }
    for (size_t i = 0; rules[rule].of_schedule != NULL && i < b->schedule_count; i++) {
        if (rules[rule].of_schedule(&f->scene, b->schedules[i], &found))
            keep(f, &found);
    }
}

static void examine_cluster(struct findings *f, size_t rule)
{
    struct finding found = {.rule = rule};

    if (rules[rule].of_cluster != NULL && rules[rule].of_cluster(&f->scene, &found))
        keep(f, &found);
}

static status examine(struct findings *f)
{
    struct scene *scene = &f->scene;

    if (scene->plane->cluster == NULL) { /* only the first rule works without a cluster */
        examine_cluster(f, 0);
        return STATUS_OK;
    }
    TRY_RETURN(look_around(scene));
    look_for_silent(scene);
    ask_nodes(scene);
    if (scene->plane->certs != NULL)
        scene->certificates = certs_list(scene->plane->certs, scene->a);
    TRY_RETURN(examine_ranges(f)); /* first: the advice on nodes depends on the ranges */
    if (!scene->lacks_quorum && !scene->has_gap)
        scene->jobs =
            job_watch_list(scene->plane->env, scene->plane->txns, scene->a, &scene->job_count);
    if (scene->jobs != NULL) /* the ranges answer */
        (void)patience_run(scene->plane->env, read_old_superusers, scene);
    if (scene->jobs != NULL && backup_watch_survey(scene->plane, scene->a, &scene->backups))
        scene->lack_of_backups = backup_watch_lack(scene->plane, scene->a, &scene->backups);
    refusals_list(scene->plane->refusals, scene->a, &scene->refusals, &scene->refusal_count);
    for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
        examine_cluster(f, i);
        for (size_t k = 0; k < scene->node_count; k++)
            examine_node(f, i, &scene->nodes[k]);
        examine_statements(f, i);
        examine_jobs(f, i);
        examine_indexes(f, i);
        examine_backups(f, i);
    }
    count_the_rest(f);
    sort_stable(arena_heap(scene->a), f->list, f->count, sizeof *f->list, compare_findings, NULL);
    return STATUS_OK;
}

/* ---- the page ---- */

static cJSON *describe_finding(const struct finding *f)
{
    cJSON *o = cJSON_CreateObject();

    cJSON_AddStringToObject(o, "severity", rules[f->rule].severity);
    cJSON_AddStringToObject(o, "rule", rules[f->rule].name);
    http_add_number(o, "node", f->node > 0 ? f->node : HTTP_UNKNOWN);
    http_add_number(o, "range", f->range > 0 ? f->range : HTTP_UNKNOWN);
    cJSON_AddStringToObject(o, "what", f->what);
    cJSON_AddStringToObject(o, "advice", f->advice);
    return o;
}

status serve_findings(struct call *c)
{
    struct findings f = {.scene = {.a = c->arena, .plane = c->plane}};
    cJSON          *list = cJSON_AddArrayToObject(c->answer, "findings");
    cJSON          *notes = cJSON_AddArrayToObject(c->answer, "notes");

    TRY_RETURN(examine(&f));
    for (size_t i = 0; i < f.count; i++)
        cJSON_AddItemToArray(strcmp(rules[f.list[i].rule].severity, "note") == 0 ? notes : list,
                             describe_finding(&f.list[i]));
    return STATUS_OK;
}
