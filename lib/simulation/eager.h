/* lib/simulation/eager.h: thresholds so low that ranges split, merge and move by themselves within
 * the seconds and kilobytes of a simulation. */
#ifndef LINERA_SIMULATION_EAGER_H
#define LINERA_SIMULATION_EAGER_H

#include "simulation/simulation_internal.h"

/* For a member whose node has just started. A third of the seeds keep the defaults under load. */
void eager_begin(struct member *m);
/* Turn it off, so that the cluster can come to rest. */
void eager_end(struct simulation *s);

#endif
