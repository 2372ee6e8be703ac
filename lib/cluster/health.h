/* lib/cluster/health.h: measures how well this node works, and compares that with the other nodes
 * (docs/design/17-operations.md, "Outliers").
 *
 * A node gossips its *indicators*. If one of them stays much worse than the median of the others,
 * the node declares itself an *outlier*, and its leases move away. Only the node itself decides that,
 * so all allocators agree. Everything belongs to the store thread, and nothing yields. */
#ifndef LINERA_CLUSTER_HEALTH_H
#define LINERA_CLUSTER_HEALTH_H

#include "env/env.h"

struct cluster;
struct health;
struct rpc;

/* The positions are sent between nodes. An earlier indicator may be the cause of a later one.
 *
 * X(name, the least value that can be bad) */
#define INDICATORS(X)                                                                              \
    X(LAG, 20 * 1000)       /* how late timers fire, in us: the store thread lacks a CPU */        \
    X(SYNC, 20 * 1000)      /* of the log, in us */                                                \
    X(ROUND_TRIP, 5 * 1000) /* to the nearest node of its region, in us */                         \
    X(LOSS, 8)              /* the percentage of late pings on its best link */

enum indicator {
#define X(name, least) INDICATOR_##name,
    INDICATORS(X)
#undef X
        INDICATOR_COUNT
};

struct node_health {
    uint32_t indicators[INDICATOR_COUNT]; /* medians of half a minute */
    bool     is_known;                    /* false: it has just started */
    bool     is_outlier;
};

/* Whether `value` is clearly worse than `usual`. */
bool           indicator_is_bad(enum indicator i, uint64_t value, uint64_t usual);
/* The first indicator in which that node is clearly worse than the median of the other live nodes,
 * which is *usual. INDICATOR_COUNT: there is none. */
enum indicator health_compare(const struct cluster *c, uint64_t node_id,
                              const struct node_health *h, uint32_t *usual);

/* ---- this node ---- */

struct health *health_new(struct env *env);
void           health_free(struct health *h);
/* A timer with that deadline has fired. Call it about ten times a second. `c` may be NULL. */
void           health_note_timer(struct health *h, const struct cluster *c, const struct rpc *rpc,
                                 uint64_t deadline_us);
struct node_health health_of_node(const struct health *h);

/* CPU time per second, over the last half minute; 0: not known. */
struct cpu_rates {
    uint64_t process_us, machine_busy_us, machine_total_us;
};

struct cpu_rates health_cpu(const struct health *h);

/* ---- hysteresis ---- */

struct outlier_state {
    bool     is_outlier;
    uint64_t differs_us; /* since when the comparison contradicts that; 0: it does not */
    uint64_t changed_us, hold_us;
};

/* Moving the leases away may itself improve a node's indicators. So it stays an outlier for some
 * time, which doubles when it soon becomes one again. */
void outlier_update(struct outlier_state *s, bool is_worse, uint64_t now_us);

#endif
