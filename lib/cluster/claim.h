/* lib/cluster/claim.h: a node that has lost its directory bootstraps a new cluster at its old
 * address. It learns of that when its former peers call (docs/design/08-cluster.md). */
#ifndef LINERA_CLUSTER_CLAIM_H
#define LINERA_CLUSTER_CLAIM_H

#include <stdint.h>

#include "base/status.h"

struct cluster;

/* The node of another cluster that has expected a peer at this address while this cluster was new;
 * 0: none. A claim that this call has seen lasts until the node starts at another address. */
uint64_t cluster_claimant(struct cluster *c);
/* CANNOT_CONNECT_NOW: there is such a claim, so the node must serve no client. */
status   cluster_check_claim(struct cluster *c) MUST_CHECK;

#endif
