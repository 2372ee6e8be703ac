/* lib/cluster/placement/trial.h: judges whether this node's *steps*, its splits and lease moves for
 * load, have lowered the cluster's throughput. They do if the nodes share cores.
 *
 * The estimated work of all nodes stands for throughput. Less work for about as much CPU time means
 * harm; less of both means that the demand has fallen. These are pure functions. */
#ifndef LINERA_CLUSTER_PLACEMENT_TRIAL_H
#define LINERA_CLUSTER_PLACEMENT_TRIAL_H

#include "cluster/placement/load_gauge.h"

/* Initialise with zeroes. Times are from env_mono_us(). */
struct trial {
    bool             is_open;
    struct gauge_fit before; /* the first step */
    uint64_t         opened_us, stepped_us;
    uint64_t         paused_until_us;
};

enum trial_verdict { TRIAL_NO_VERDICT, TRIAL_KEEP, TRIAL_UNDO };

/* Record a step, and open a trial if there is none. */
void               trial_step(struct trial *t, const struct gauge_fit *cluster, uint64_t now_us);
/* Call after each measurement. A verdict closes the trial. */
enum trial_verdict trial_judge(struct trial *t, const struct gauge_fit *cluster, uint64_t now_us,
                               uint64_t window_us);
/* Whether the node must take no step, because that did harm recently and the demand has not grown
 * since. */
bool trial_forbids(const struct trial *t, const struct gauge_fit *cluster, uint64_t now_us);

#endif
