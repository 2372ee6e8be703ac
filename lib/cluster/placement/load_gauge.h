/* lib/cluster/placement/load_gauge.h: measures this node's load, and predicts it for when the moves
 * in progress have finished.
 *
 * A node's load is relative to its capacity: CORE_US means that the process has used up its CPU
 * allowance, or its store thread a whole core. So nodes of any size compare by their loads.
 *
 * A busy node handles more requests for each wake-up, so CPU time rises ever more slowly with the
 * work, and not at all once the node is saturated. The busier the cluster is, the more a node's load
 * therefore follows its share of the estimated work. It can then exceed CORE_US. The sum over all
 * nodes remains their CPU time.
 *
 * The measurements are smoothed, so a move would show in them only slowly, and meanwhile other
 * nodes would send more ranges. Therefore a move is *reserved*: it counts in full as soon as the
 * node agrees to it, and later measurements correct the estimate. Nothing here yields. */
#ifndef LINERA_CLUSTER_PLACEMENT_LOAD_GAUGE_H
#define LINERA_CLUSTER_PLACEMENT_LOAD_GAUGE_H

#include "cluster/placement/allocator.h"
#include "env/cpu.h"
#include "range/replica/store.h"

/* GAUGE_APPLY_US: estimated cost of applying one commit */
enum { GAUGE_APPLY_US = 20, GAUGE_RESERVATIONS_MAX = 64 };

/* Sums over nodes for a linear regression. Initialise with zeroes. */
struct gauge_fit {
    double count, work, cpu, squares, products;
};

void     gauge_fit_add(struct gauge_fit *f, uint64_t work_us, uint64_t cpu_us);
/* The measured CPU time that moves with one microsecond of estimated work. */
double   gauge_fit_scale(const struct gauge_fit *f);
/* The load of a node that uses `used_us` of its capacity for `work_us` of estimated work. */
uint64_t gauge_fit_load(const struct gauge_fit *f, uint64_t work_us, uint64_t used_us);

struct gauge_reservation {
    uint64_t              range_id, until_us;
    struct allocator_move move;
    bool                  gains;
};

struct gauge {
    struct env           *env;
    struct store         *store;
    struct allocator_node smoothed;    /* cpu_us, lasting_cpu_us and writes */
    uint64_t              last_cpu_us; /* per second, in the last interval only */
    uint64_t              used_us;     /* the share of its capacity that it uses, smoothed */
    uint64_t              work_us;     /* estimated, and smoothed like cpu_us */
    uint64_t              threads_us;  /* CPU time of the store thread and the workers, likewise */
    uint64_t              capacity_us; /* CPU time per second at full load; not 0 */
    uint64_t              read_us, applied; /* the clock and the counters at the last reading */
    struct cpu_reading    cpu;
    struct gauge_fit      cluster; /* set by the caller */
    struct gauge_reservation reservations[GAUGE_RESERVATIONS_MAX];
    size_t                   reservation_count;
};

void     gauge_init(struct gauge *g, struct env *env, struct store *store);
/* Take a measurement. `served_us` is the result of load_advance(). Returns the estimated work since
 * the last call, including work as a follower. */
uint64_t gauge_advance(struct gauge *g, uint64_t served_us, uint64_t window_us);
/* Convert CPU time per second into this node's load, and back. */
uint64_t gauge_load_of(const struct gauge *g, uint64_t cpu_us);
uint64_t gauge_cpu_of(const struct gauge *g, uint64_t load_us);
/* Whether the node has almost no CPU time left. */
bool     gauge_is_saturated(const struct gauge *g);
/* Fill in the node's counts and rates. */
void     gauge_read(struct gauge *g, struct allocator_node *self);

/* Reserve a move of the range, by which this node gains or loses load. Returns false if too many
 * moves are in progress. */
bool gauge_reserve(struct gauge *g, uint64_t range_id, const struct allocator_move *m, bool gains);
/* Cancel the range's reservation. */
void gauge_withdraw(struct gauge *g, uint64_t range_id);

/* Whether nodes whose smoothed loads total `sum_us` saturate a host with this many cores.
 * Their other threads need about one core. */
bool gauge_fills_host(const struct gauge *g, uint64_t sum_us, unsigned cores);

#endif
