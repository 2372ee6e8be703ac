/* tests/common/fake_cluster.h: a cluster of three nodes that is nothing but a table of them, for
 * the control plane (http/cluster.h) and the programs that ask it.
 *
 * Everything that can be done to it is done at once. What befalls it is a setting, "scene": one of
 *
 *     healthy, waiting, new-node, node-down, quorum-lost, no-leader, clock-skew, disk-full,
 *     disk-low, store-stopped, version-mismatch, replace (a node is down, a new one there),
 *     many-ranges (3,000, one node down), stuck (a move of a range does not end, a drained node
 *     keeps its leases), flush-failed */
#ifndef LINERA_TESTS_COMMON_FAKE_CLUSTER_H
#define LINERA_TESTS_COMMON_FAKE_CLUSTER_H

#include "http/cluster.h"

struct env;

struct http_cluster *fake_cluster_new(struct env *env);
/* Where all its nodes have their control plane; copied. */
void                 fake_cluster_set_address(struct http_cluster *c, const char *address);
void                 fake_cluster_free(struct http_cluster *c);

#endif
