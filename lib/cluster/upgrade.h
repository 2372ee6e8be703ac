/* lib/cluster/upgrade.h: finalizes a rolling upgrade, which raises the cluster's version
 * (docs/design/08-cluster.md). */
#ifndef LINERA_CLUSTER_UPGRADE_H
#define LINERA_CLUSTER_UPGRADE_H

#include "cluster/membership.h"
#include "cluster/version.h"

/* The versions that a node has announced. All except `program` are durable on that node. */
struct node_versions {
    uint32_t program; /* the newest version that its program supports */
    uint32_t store;   /* programs below this version refuse its store */
    uint32_t active;  /* it has opened the version gates up to this version */
};

/* For a node that cluster_node() finds. Other nodes' versions are as last gossiped. */
struct node_versions cluster_node_versions(const struct cluster *c, uint64_t id);

/* Irreversibly raise the cluster's version to that of this node's program. On success every member
 * has durably opened its version gates. WRONG_STATE: a member has an older program or is
 * unreachable; the error names it. May be repeated on any node, even concurrently. */
status MAY_YIELD cluster_finalize(struct cluster *c) MUST_CHECK;

#endif
