/* src/linera-node/network.h: what follows from the addresses that a node listens on. */
#ifndef LINERA_NODE_PROGRAM_NETWORK_H
#define LINERA_NODE_PROGRAM_NETWORK_H

#include "node/node.h"

enum { MACHINE_NAMES_MAX = 32, MACHINE_NAME_SIZE = 256 };

/* The host name, then the addresses of the interfaces. */
struct machine_names {
    char        texts[MACHINE_NAMES_MAX][MACHINE_NAME_SIZE];
    const char *list[MACHINE_NAMES_MAX];
};

/* Require TLS beyond loopback, or warn of --insecure; say by which names the node is reached. *o
 * then borrows from `names`. */
void network_complete(struct env *env, struct node_options *o, struct machine_names *names);

#endif
