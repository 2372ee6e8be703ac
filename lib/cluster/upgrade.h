/* lib/cluster/upgrade.h: how a cluster gets a newer version (docs/design/08-cluster.md). */
#ifndef LINERA_CLUSTER_UPGRADE_H
#define LINERA_CLUSTER_UPGRADE_H

#include "cluster/membership.h"
#include "cluster/version.h"

/* What a node has announced. All but `program` are durable there. */
struct node_versions {
    uint32_t program; /* the newest version that its program has */
    uint32_t store;   /* programs below this version refuse its store */
    uint32_t active;  /* it has opened the gates up to this version */
};

/* Of a node that cluster_node() finds; of others than this one, as last heard. */
struct node_versions cluster_node_versions(const struct cluster *c, uint64_t id);

/* Give the cluster the version of this node's program, for good. On success every member has opened
 * its gates durably. WRONG_STATE: a member has an older program, or could not be asked; the error
 * names it. May be repeated, at any node, also at several at once. */
status MAY_YIELD cluster_finalize(struct cluster *c) MUST_CHECK;

#endif
