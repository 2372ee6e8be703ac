/* lib/cluster/placement_internal.h: what the files that place ranges share. */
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
    bool     has_come; /* its last move brought the lease here, and was not one of a follower */

    char *rule; /* the zone rule behind the last decision; NULL: any will do */

    struct load_sum       sum;
    struct allocator_load load;
    uint64_t              sized_us, weighed_us, tied_us;

    /* No attempt before these times. */
    uint64_t move_us, border_us, cut_us, halve_us, merge_us, warn_us;
    uint64_t merge_misses;
    bool     was_small;  /* when `why_split` was said */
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
    bool     split_by_load, heeds_host, moves_tenants;
};

/*  kind       field                name                            help */
#define PLACEMENT_METRICS(X)                                                                       \
    X(GAUGE, cpu, "linera_node_load_permille",                                                     \
      "Smoothed cores that the store and the workers use; the allocator evens it out.")            \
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
    bool        is_active;
    uint64_t    advanced_us;
    uint64_t    above_from_us, above_last_us; /* allocator_is_above() of this node; 0: it is not */
    uint64_t    gained_us; /* when it last agreed to take load from another node; 0: never */
    uint64_t    vacant_us; /* since when it could give to a node without a lease; 0: it cannot */
    bool        is_strained;
    bool        is_one_host;   /* all nodes have the same address, so they share cores and disks */
    uint64_t    full_until_us; /* that host counts as full until then */
    double      scale;       /* measured CPU for each estimated microsecond, in the whole cluster */
    uint64_t    spare_id;    /* of a split that did not take place; 0: none */
    const char *why_tenants; /* static: why none have left at the last attempt */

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
/* Add what the sum costs. */
void           placement_add_load(const struct placement *p, const struct load_sum *s,
                                  struct allocator_load *out);
/* What the allocator decides by. Valid until the caller yields. */
struct allocator_input placement_input(struct placement *p, const struct note *n,
                                       const struct range_info *info);
bool                   placement_is_held(const struct placement *p, const struct note *n);
bool                   placement_is_resting(const struct placement *p, const struct note *n);
/* Whether the range has been quiet for minutes, and may be moved for a merge. */
bool                   placement_is_quiet(const struct placement *p, const struct note *n);
/* Replace an owned text of a note; `text` may be NULL. */
void                placement_set_text(const struct placement *p, char **field, const char *text);
/* SPLITTER_SAMPLES at most of the range's recent samples, in `a`. */
struct load_sample *placement_samples(const struct placement *p, struct arena *a,
                                      const struct range_desc *d, size_t *count);

/* ---- offer.c ---- */

/* Ask the nodes that gain and lose. False: one refuses, or does not answer; nothing is promised.
 * This node loses `lease_cpu_us` if the lease moves. */
bool MAY_YIELD offer_move(struct placement *p, uint64_t range_id,
                          const struct allocator_decision *d, uint64_t lease_cpu_us);
/* The move has failed. */
void MAY_YIELD offer_withdraw(struct placement *p, uint64_t range_id,
                              const struct allocator_decision *d);
/* Tell the node the range's load and past: it may get the lease. */
void MAY_YIELD offer_past(struct placement *p, uint64_t range_id, uint64_t node_id);

/* ---- zones_guard.c ---- */

/* Begin or end to answer zones_await(). */
void MAY_YIELD placement_serve_zones(struct placement *p, bool serves);

/* ---- move.c ---- */

/* Carry out the decision, and record it in the note, which must be busy. */
status MAY_YIELD move_range(struct placement *p, struct note *n, const struct allocator_decision *d)
    MUST_CHECK;

/* ---- tenants.c ---- */

/* Whether this node may give away tenants (splitter.h) now, if it has any. */
bool           tenants_may_leave(struct placement *p);
/* Split off some tenants in all their tables, and give them to one node. False: none have left. */
bool MAY_YIELD tenants_shed(struct placement *p, struct txn_system *txns);

/* ---- reshape.c ---- */

enum reshaping {
    RESHAPE_NOTHING,
    RESHAPE_BORDER,
    RESHAPE_CUT,
    RESHAPE_HALVE,
    RESHAPE_WARN,
    RESHAPE_MERGE
};

/* What is worth a closer look: a split by zone rules, size or load, ascending keys, a merge. Sets the
 * note's reasons. */
enum reshaping   reshape_decide(struct placement *p, struct note *n, const struct range_desc *d);
/* n->why_split, unless the range has become large since. */
const char      *reshape_why_split(const struct placement *p, const struct note *n, uint64_t size);
/* Begin a range at `key`, unless one begins there. The lease of `key` must be here. */
status MAY_YIELD reshape_split_at(struct placement *p, struct txn_system *txns, slice key,
                                  const char *reason) MUST_CHECK;
/* The first key of a row or an index entry in [from, end), in `a`; empty: there is none. */
status MAY_YIELD reshape_find_row(const struct placement *p, struct arena *a, slice from, slice end,
                                  slice *out) MUST_CHECK;
/* Take that look, and act. */
void MAY_YIELD   reshape(struct placement *p, struct ranges *ranges, struct txn_system *txns,
                         struct note *n, enum reshaping what);

#endif
