/* lib/cluster/gauge.h: how busy this node is, and will be when the moves under way have ended.
 *
 * The figures are smoothed measurements. A move would show in them only slowly, and meanwhile others
 * would send more. So a move counts in full from the moment when the node has agreed to it, and the
 * measurements correct the estimate afterwards. Nothing here yields. */
#ifndef LINERA_CLUSTER_GAUGE_H
#define LINERA_CLUSTER_GAUGE_H

#include "cluster/allocator.h"
#include "range/store.h"

enum { GAUGE_APPLY_US = 20, GAUGE_PROMISES_MAX = 64 }; /* the first: estimated, for one commit */

struct promise {
    uint64_t              range_id, until_us;
    struct allocator_move move;
    bool                  gains;
};

struct gauge {
    struct env           *env;
    struct store         *store;
    struct allocator_node smoothed;                 /* cpu_us, lasting_cpu_us and writes */
    uint64_t              last_cpu_us;              /* a second, in the last interval alone */
    uint64_t              work_us;                  /* estimated, and smoothed as cpu_us is */
    uint64_t              read_us, cpu_us, applied; /* the clock and the counters, when last read */
    struct promise        promises[GAUGE_PROMISES_MAX];
    size_t                promise_count;
};

void     gauge_init(struct gauge *g, struct env *env, struct store *store);
/* Take a measurement. `served_us` is what load_advance() has returned. Returns the estimated work
 * since the last call, that of followers included. */
uint64_t gauge_advance(struct gauge *g, uint64_t served_us, uint64_t window_us);
/* Set the node's counts and rates. */
void     gauge_read(struct gauge *g, struct allocator_node *self);

/* This node gains or loses by a move of the range. False: it has too many under way. */
bool gauge_promise(struct gauge *g, uint64_t range_id, const struct allocator_move *m, bool gains);
/* The range's move does not take place. */
void gauge_withdraw(struct gauge *g, uint64_t range_id);

/* Whether nodes whose workers use `sum_us` together, by their smoothed figures, leave a host with so
 * many cores no room. Their other threads need about a core. */
bool gauge_fills_host(const struct gauge *g, uint64_t sum_us, unsigned cores);

/* Sums over nodes; all 0 at first. */
struct gauge_fit {
    double count, work, cpu, squares, products;
};

void   gauge_fit_add(struct gauge_fit *f, uint64_t work_us, uint64_t cpu_us);
/* The CPU that moves with one microsecond of estimated work. */
double gauge_fit_scale(const struct gauge_fit *f);

#endif
