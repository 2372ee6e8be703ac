/* lib/env/sim_worker.h: the fault of a simulated node with several workers (worker.h). */
#ifndef LINERA_ENV_SIM_WORKER_H
#define LINERA_ENV_SIM_WORKER_H

#include "env/sim.h"

/* That worker, counted from 1, runs nothing and opens no letter for `us`; the rest of its node goes
 * on. Nothing happens if the node is down or has no such worker. */
void sim_block_worker(struct sim_node *n, unsigned number, uint64_t us);

#endif
