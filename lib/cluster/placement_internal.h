/* lib/cluster/placement_internal.h: what placement.c, offer.c, reshape.c and repair.c share. */
#ifndef LINERA_CLUSTER_PLACEMENT_INTERNAL_H
#define LINERA_CLUSTER_PLACEMENT_INTERNAL_H

#include "base/assert.h"
#include "base/hmap.h"
#include "base/log.h"
#include "cluster/gauge.h"
#include "cluster/placement.h"
#include "cluster/splitter.h"

struct ranges;
struct txn_system;

/* What is remembered of a range. Times are of env_mono_us(). */
struct note {
    uint64_t id, generation;
    bool     is_led;  /* its lease was here at the last look, so the figures are good */
    bool     is_busy; /* a fiber works on it, and uses the note */

    /* These follow the lease. */
    uint64_t known_us;          /* its load is known since then */
    uint64_t held_us, moved_us; /* when it was placed by hand, and moved by load; 0: never */
    uint64_t moves;         /* that followed each other closely; each doubles the rest after it */
    char    *last;          /* the last change; NULL: none is known */
    uint64_t told_until_us; /* another store has told them: the lease is expected until then */

    struct load_sum       sum;
    struct allocator_load load;
    uint64_t              sized_us, weighed_us;

    /* No attempt before these times. */
    uint64_t move_us, cut_us, halve_us, merge_us, warn_us;
    uint64_t merge_misses;
    bool     is_by_hand; /* it begins where an operator has split */

    const char *why_replicas, *why_lease, *why_split, *why_merge; /* static */
    char       *advice;                                           /* on ascending keys; or NULL */
};

/* The settings, as of the last look. Sizes are bytes. */
struct placement_settings {
    uint64_t window_us, dead_after_us, hold_us;
    uint64_t split_size, table_size, merge_size;
    size_t   replicas;
    unsigned straddle_percent;
    bool     split_by_load;
};

/*  kind       field                name                            help */
#define PLACEMENT_METRICS(X)                                                                       \
    X(GAUGE, cpu, "linera_node_load_permille",                                                     \
      "Smoothed share of a core that the worker uses; the allocator evens it out.")                \
    X(COUNTER, work, "linera_node_work_total",                                                     \
      "Estimated work as leaseholder and follower; one unit is about a microsecond.")              \
    X(COUNTER, splits, "linera_placement_splits_total", "Ranges that this node split by itself.")  \
    X(COUNTER, merges, "linera_placement_merges_total", "Ranges that this node merged by itself.") \
    X(COUNTER, lease_moves, "linera_placement_lease_moves_total", "Leases that it gave away.")     \
    X(COUNTER, replica_moves, "linera_placement_replica_moves_total", "Replicas that it moved.")   \
    X(COUNTER, refusals, "linera_placement_refusals_total", "Moves that another node refused.")

struct placement_metrics {
    PLACEMENT_METRICS(METRIC_FIELD)
};

struct placement {
    struct env               *env;
    struct placement_options  o;
    uint64_t                  self;
    struct load              *load;
    struct gauge              gauge;
    struct umap               notes; /* by range */
    struct placement_settings settings;
    uint64_t                  settings_serial; /* when they were read */
    struct allocator_policy   policy;
    struct placement_metrics  metrics;

    /* There are other nodes, and all understand offers. Until then no load is measured, and ranges
     * neither split nor merge by themselves. */
    bool     is_active;
    uint64_t advanced_us;
    uint64_t above_from_us, above_last_us; /* allocator_is_above() of this node; 0: it is not */
    bool     is_strained;
    double   scale;    /* measured CPU for each estimated microsecond, in the whole cluster */
    uint64_t spare_id; /* of a split that did not take place; 0: none */

    struct arena          *texts;         /* localities of `nodes` */
    struct allocator_node *nodes;         /* in order of id */
    uint64_t              *kept_until_us; /* of each: its figures here are newer than its gossip */
    size_t                 node_count, node_room;
};

/* Between two measurements. */
static inline uint64_t placement_tick_us(const struct placement *p)
{
    return p->settings.window_us / 10;
}

/* ---- placement.c ---- */

/* Read settings and nodes again, and measure if that is due. */
void                   placement_look(struct placement *p);
/* NULL: the node is not known. Valid until the caller yields. This node's figures are current. */
struct allocator_node *placement_node(struct placement *p, uint64_t id);
/* The node's figures were set from something newer than gossip. */
void                   placement_keep(struct placement *p, const struct allocator_node *n);

/* Makes one if there is none. It lasts until placement_look(), and beyond while it is_busy. */
struct note   *placement_note(struct placement *p, uint64_t range_id);
/* Bring the note's size up to date, if that is due. */
void MAY_YIELD placement_size(struct placement *p, struct note *n);
/* Bring its load up to date. */
void           placement_weigh(struct placement *p, struct note *n, const struct range_desc *d);
bool           placement_is_held(const struct placement *p, const struct note *n);
bool           placement_is_resting(const struct placement *p, const struct note *n);
/* Whether the range has been quiet for minutes, and may be moved for a merge. */
bool           placement_is_quiet(const struct placement *p, const struct note *n);
/* Replace an owned text of a note; `text` may be NULL. */
void           placement_set_text(const struct placement *p, char **field, const char *text);
/* SPLITTER_SAMPLES at most of the range's recent samples, in `a`. */
struct load_sample *placement_samples(const struct placement *p, struct arena *a,
                                      const struct range_desc *d, size_t *count);

/* ---- offer.c ---- */

/* Ask the nodes that gain and lose. False: one refuses, or does not answer; nothing is promised. */
bool MAY_YIELD offer_move(struct placement *p, uint64_t range_id,
                          const struct allocator_decision *d);
/* The move has failed. */
void MAY_YIELD offer_withdraw(struct placement *p, uint64_t range_id,
                              const struct allocator_decision *d);
/* Tell the node the range's load and past: it may get the lease. */
void MAY_YIELD offer_past(struct placement *p, uint64_t range_id, uint64_t node_id);

/* ---- reshape.c ---- */

enum reshaping { RESHAPE_NOTHING, RESHAPE_CUT, RESHAPE_HALVE, RESHAPE_WARN, RESHAPE_MERGE };

/* What is worth a closer look: a split by size, one by load, ascending keys, a merge. Sets the
 * note's reasons. */
enum reshaping reshape_decide(struct placement *p, struct note *n, const struct range_desc *d);
/* Take that look, and act. */
void MAY_YIELD reshape(struct placement *p, struct ranges *ranges, struct txn_system *txns,
                       struct note *n, enum reshaping what);

#endif
