/* lib/cluster/identity.h: what a store remembers of its cluster, before cluster_open(). */
#ifndef LINERA_CLUSTER_IDENTITY_H
#define LINERA_CLUSTER_IDENTITY_H

#include <stdbool.h>

#include "base/compiler.h"

struct engine;

/* Whether the store has never founded or joined a cluster. False if that cannot be read. */
bool MAY_YIELD identity_is_missing(struct engine *e);

#endif
