/* lib/control/patience.h: reads that the control plane does without when the ranges do not answer,
 * or this node's disk stalls. */
#ifndef LINERA_CONTROL_PATIENCE_H
#define LINERA_CONTROL_PATIENCE_H

#include "env/env.h"

typedef status patience_fn(void *arg);

/* Run `fn` in a fiber of its own, and cancel it after a second. Returns when it has ended; false: it
 * has failed. */
bool MAY_YIELD patience_run(struct env *env, patience_fn *fn, void *arg);

#endif
