/* lib/cluster/placement/placement_internal.h: definitions shared by the files that place ranges. */
#ifndef LINERA_CLUSTER_PLACEMENT_PLACEMENT_INTERNAL_H
#define LINERA_CLUSTER_PLACEMENT_PLACEMENT_INTERNAL_H

#include "base/assert.h"
#include "base/hmap.h"
#include "base/log.h"
#include "cluster/placement/families.h"
#include "cluster/placement/load_gauge.h"
#include "cluster/placement/placement.h"
#include "cluster/placement/queue.h"
#include "cluster/placement/splitter.h"
#include "cluster/placement/trial.h"

struct range_state;
struct ranges;
struct txn_system;

/* The placement state that this node tracks for one range. Times are from env_mono_us(). */
struct tracked_range {
    struct list link; /* in the replica queue */
    uint64_t    id, generation;
    bool        is_led;     /* the lease was here at the last check, so the statistics are valid */
    bool        is_busy;    /* a fiber is working on the range, and uses this struct */
    bool        has_failed; /* its last task changed nothing */
    bool has_lagging_replica; /* on a live node, which its zone rule may prefer for the lease */

    /* These are sent to the next leaseholder. */
    uint64_t known_us; /* its load has been measured since then */
    uint64_t manual_us,
        moved_us;           /* time of manual placement, and of the last move by load; 0: never */
    uint64_t held_until_us; /* by a brief hold */
    uint64_t moves;         /* in close succession; each doubles the cool-down */
    char    *last;          /* describes the last change; NULL: unknown */
    uint64_t told_until_us; /* another store sent these; the lease is expected until then */
    bool     has_come;      /* its last move brought the lease here, and was not a follower's */

    char *rule; /* the zone rule of the last decision; NULL: any */

    struct load_sum       sum;
    struct allocator_load load;
    uint64_t              sized_us, weighed_us, tied_us;
    uint64_t              used_us;     /* when it was last not quiet, or else first tracked */
    uint64_t              sized_index; /* the applied index when load.bytes was measured */

    /* The earliest times for the next attempt of each action. */
    uint64_t move_us, border_us, size_split_us, load_split_us, merge_us, warn_us;
    uint64_t client_split_us, align_us;
    uint64_t aligned_for; /* identifies the descriptor and the families with which it was aligned */
    uint64_t merge_misses;
    bool     was_small;       /* when `why_split` was set */
    bool     is_manual_split; /* an operator split at its start key */

    const char *why_replicas, *why_lease, *why_split, *why_merge; /* static */
    char       *advice; /* about ascending keys; or NULL */
};

/* The settings as of the last refresh. Sizes are in bytes. */
struct placement_settings {
    uint64_t window_us, dead_after_us, hold_us, keep_splits_us;
    uint64_t split_size, table_size, merge_size;
    size_t   replicas;
    unsigned straddle_percent;
    bool     split_by_load, heeds_host, has_families;
};

/*  kind       field                name                            help */
#define PLACEMENT_METRICS(X)                                                                       \
    X(GAUGE, cpu, "linera_node_load_permille",                                                     \
      "Smoothed cores that the store and the workers use.")                                        \
    X(COUNTER, work, "linera_node_work_total",                                                     \
      "Estimated work as leaseholder and follower; one unit is about a microsecond.")              \
    X(COUNTER, checks, "linera_placement_checks_total", "Ranges taken from the replica queue.")    \
    X(COUNTER, splits, "linera_placement_splits_total", "Automatic range splits by this node.")    \
    X(COUNTER, merges, "linera_placement_merges_total", "Automatic range merges by this node.")    \
    X(COUNTER, lease_moves, "linera_placement_lease_moves_total", "Leases transferred away.")      \
    X(COUNTER, replica_moves, "linera_placement_replica_moves_total", "Replicas that it moved.")   \
    X(COUNTER, refusals, "linera_placement_refusals_total", "Moves that another node refused.")

struct placement_metrics {
    PLACEMENT_METRICS(METRIC_FIELD)
};

/* The ranges of a trial, as they were before it. Further ones are not restored. */
struct tried_ranges {
    struct range_desc *at[16];
    size_t             count;
};

struct placement {
    struct env               *env;
    struct placement_options  o;
    uint64_t                  self;
    struct load              *load;
    struct gauge              gauge;
    struct umap               tracked; /* by range */
    struct replica_queue      queue;
    struct placement_settings settings;
    uint64_t                  settings_serial; /* when they were read */
    struct allocator_policy   policy;
    struct placement_metrics  metrics;
    struct trial              trial;
    struct tried_ranges       tried;

    /* There are other nodes, and all of them support reservations. Until then no load is measured,
     * and ranges do not split or merge automatically. */
    bool     is_active;
    uint64_t advanced_us;
    uint64_t above_from_us,
        above_last_us;  /* when allocator_is_above() held for this node; 0: it does not */
    uint64_t gained_us; /* when it last agreed to take load from another node; 0: never */
    uint64_t busy_us;   /* since when this node or the mean has been busy; or 0 */
    uint64_t split_us;  /* when it became strained, or last split a range by load */
    bool     is_strained;
    bool     is_one_host;   /* all nodes have the same address, so they share cores and disks */
    uint64_t full_until_us; /* that host counts as full until then */
    double   scale;         /* measured CPU for each estimated microsecond, in the whole cluster */
    uint64_t mean_work_us;  /* estimated, relative to capacity */
    uint64_t spare_id;      /* unused range id of a split that failed; 0: none */

    /* The copy of the stored list. It may change whenever the caller yields. */
    struct families families;
    struct arena   *families_arena;
    uint64_t        families_hash, families_read_us, families_changed_us;

    struct arena          *texts;   /* localities of `nodes` */
    struct allocator_node *nodes;   /* in order of id */
    uint64_t        *kept_until_us; /* per node: until then, local statistics override gossip */
    size_t           node_count, node_capacity;
    struct copysets *copysets; /* may be NULL */
    uint64_t         nodes_read_us;
    uint64_t         states_hash; /* of the nodes' properties that repairs depend on */
};

/* The interval between two measurements. */
static inline uint64_t placement_tick_us(const struct placement *p)
{
    return p->settings.window_us / 10;
}

/* ---- placement.c ---- */

/* Reload settings and nodes, take a measurement if one is due, and queue the affected ranges. */
void                   placement_refresh(struct placement *p);
/* Returns NULL for an unknown node. Valid until the caller yields. This node's own statistics are
 * current. */
struct allocator_node *placement_node(struct placement *p, uint64_t id);
/* Mark the node's statistics as newer than gossip. */
void                   placement_keep(struct placement *p, const struct allocator_node *n);

/* Find or create the range's state. It is valid until the caller yields, or for as long as
 * is_busy is set. Only the fiber that serves the queue frees it. */
struct tracked_range     *placement_track(struct placement *p, uint64_t range_id);
/* The lease is not here: free the state, or queue it again if it is still needed. */
void                      placement_release(struct placement *p, struct tracked_range *n);
/* Update the range's load, ask the allocator, and record its reasons. */
struct allocator_decision placement_decide(struct placement *p, struct tracked_range *n,
                                           const struct range_info *info);
/* Update the range's size, if that is due. */
void MAY_YIELD            placement_size(struct placement *p, struct tracked_range *n);
/* Update the range's load. */
void placement_weigh(struct placement *p, struct tracked_range *n, const struct range_desc *d);
/* Whether this node, or the average one, has been busy for a window. */
bool placement_is_busy(const struct placement *p);
/* Build the allocator's input. Valid until the caller yields. */
struct allocator_input placement_input(struct placement *p, const struct tracked_range *n,
                                       const struct range_info *info);
bool                placement_is_manual(const struct placement *p, const struct tracked_range *n);
bool                placement_is_resting(const struct placement *p, const struct tracked_range *n);
/* Whether the range has been quiet for minutes, and may be moved for a merge. */
bool                placement_is_quiet(const struct placement *p, const struct tracked_range *n);
/* Replace an owned string of a tracked range. `text` may be NULL. */
void                placement_set_text(const struct placement *p, char **field, const char *text);
/* At most SPLITTER_SAMPLES of the range's recent samples, in `a`. */
struct load_sample *placement_samples(const struct placement *p, struct arena *a,
                                      const struct range_desc *d, size_t *count);

/* ---- reservation.c ---- */

/* Reserve the move on the nodes that gain and lose load. Returns false, with nothing reserved, if
 * one refuses or does not respond. If the lease moves, this node loses `lease_cpu_us`. */
bool MAY_YIELD reserve_move(struct placement *p, uint64_t range_id,
                            const struct allocator_decision *d, uint64_t lease_cpu_us);
/* Cancel the reservations of a failed move. */
void MAY_YIELD cancel_reservation(struct placement *p, uint64_t range_id,
                                  const struct allocator_decision *d);
/* Send the range's load and history to a node that may get the lease. */
void MAY_YIELD send_load_history(struct placement *p, uint64_t range_id, uint64_t node_id);

/* ---- zones_enforce.c ---- */

/* Start or stop serving the requests of zones_await(). */
void MAY_YIELD placement_serve_zones(struct placement *p, bool serves);
bool           placement_is_same_rule(const struct placement *p, slice key, slice other);

/* ---- move.c ---- */

/* Execute the decision and record it in `n`, which must be marked busy. */
status MAY_YIELD move_range(struct placement *p, struct tracked_range *n,
                            const struct allocator_decision *d) MUST_CHECK;

/* ---- trial_undo.c ---- */

/* This node has split the range for load, or has shed its lease. */
void           placement_note_step(struct placement *p, const struct range_desc *before);
/* Whether it must do neither. */
bool           placement_is_paused(const struct placement *p);
/* After TRIAL_UNDO: merge the parts of each range, and take its lease back. */
void MAY_YIELD placement_undo_trial(struct placement *p, struct ranges *ranges,
                                    struct txn_system *txns, const struct tried_ranges *tried);
void           tried_ranges_clear(struct tried_ranges *tried);

/* ---- family_record.c ---- */

/* Replace this node's copy of the families. */
void             family_record_keep(struct placement *p, slice record);
/* Read the list, unless the copy is recent. */
status MAY_YIELD family_record_refresh(struct placement *p, struct txn_system *txns) MUST_CHECK;
/* Whether there is work for family_record_maintain(). Drops the links that the copy has. */
bool             family_record_is_due(struct placement *p, const struct txn_system *txns);
/* Read the list, add this node's links to it, and check whether a member must leave. */
status MAY_YIELD family_record_maintain(struct placement *p, struct txn_system *txns) MUST_CHECK;

/* ---- split_merge.c ---- */

enum split_merge_action {
    SPLIT_MERGE_NONE,
    SPLIT_BY_ZONE,
    SPLIT_BY_SIZE,
    SPLIT_BY_LOAD,
    SPLIT_BY_CLIENTS,
    WARN_ASCENDING,
    MERGE_LEFT,
    ALIGN_FAMILY
};

/* Choose the action to consider: a split, a warning about ascending keys, a merge, or the alignment
 * of misplaced keys. Sets the reasons in `n`. */
enum split_merge_action split_merge_decide(struct placement *p, struct tracked_range *n,
                                           const struct range_desc *d);
/* n->why_split, unless the range has become large since. */
const char    *split_merge_why_split(const struct placement *p, const struct tracked_range *n,
                                     uint64_t size);
/* Examine the range in detail, and perform the action if it applies. Returns whether the
 * range has changed. */
bool MAY_YIELD split_merge_run(struct placement *p, struct ranges *ranges, struct txn_system *txns,
                               struct tracked_range *n, enum split_merge_action what);

/* The context for examining one range. */
struct range_check {
    struct placement     *p;
    struct ranges        *ranges;
    struct txn_system    *txns;
    struct arena         *a;
    struct tracked_range *n;
    struct range_desc     d; /* its keys are in `a` */
    struct load_sample   *samples;
    size_t                count;
    bool                  is_for_load; /* the purpose of its splits */
};

/* Which separator a split of confined rows takes. */
enum leeway { SEPARATE_HERE, SEPARATE_NEAREST, SEPARATE_SHORTEST };

/* All nodes may learn a boundary. So if a rule confines the rows, it has as little of their keys as
 * possible, and no whole value. *key becomes empty if there is no such boundary. */
status MAY_YIELD split_merge_coarsen(const struct range_check *l, enum leeway leeway, slice *key)
    MUST_CHECK;
/* Split at `key`, or if that is empty, between the spans and the other keys. Updates l->d. */
status MAY_YIELD split_merge_split(struct range_check *l, slice key, struct span_list spans,
                                   const char *reason) MUST_CHECK;
status MAY_YIELD split_merge_into(const struct range_check *l, uint64_t left_id) MUST_CHECK;
/* Find the range's first row or index entry at or after `from`. *out is empty if it has none. */
status MAY_YIELD split_merge_find_row(const struct range_check *l, slice from, slice *out)
    MUST_CHECK;
/* Find the range that has the key, on any node. *out is NULL if its leaseholder does not answer. */
status MAY_YIELD split_merge_find_range(const struct range_check *l, slice key,
                                        struct range_state **out) MUST_CHECK;

/* ---- family_split.c ---- */

/* Whether the range has no misplaced keys that their zone rule would allow to move. */
bool             family_is_aligned(const struct placement *p, struct tracked_range *n,
                                   const struct range_desc *d);
/* If a plain split at `key` would divide a family, set *is_divided, and instead give the family a
 * range of its own, or cut all its members at a value near the key. */
status MAY_YIELD family_split_near(struct range_check *l, slice key, enum leeway leeway,
                                   const char *reason, bool *is_divided) MUST_CHECK;
/* Cut the range's busiest family between values whose clients are at different nodes, or else, with
 * `may_halve`, where its work is halved. *is_found: there is such a cut. */
status MAY_YIELD family_split_by_load(struct range_check *l, bool may_halve, bool *is_found)
    MUST_CHECK;
/* Take one step that brings misplaced keys to the range with their anchor's keys. */
status MAY_YIELD family_align(struct range_check *l) MUST_CHECK;
/* Why the range's family forbids a merge to the left, or NULL. *continues: the range begins amid a
 * member's values, so the keys before it are of the same family. */
const char      *family_why_no_merge(const struct range_check *l, bool *continues);

#endif
