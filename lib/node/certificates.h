/* lib/node/certificates.h: whether a node has TLS, and how its options become those of lib/certs. */
#ifndef LINERA_NODE_CERTIFICATES_H
#define LINERA_NODE_CERTIFICATES_H

#include "certs/certs.h"
#include "node/node.h"

/* Whether the options ask for TLS, or the store has run with certificates. */
bool certificates_are_wanted(struct env *env, const struct node_options *o);

/* For certs_open(), without `tls`, `rpc` and `is_new`; texts are in `a`. CONFIG_ERROR. */
status certificates_options(struct env *env, const struct node_options *o, struct arena *a,
                            struct certs_options *out) MUST_CHECK;

/* Keep the connections of a node on loopback there, unless it is insecure. */
void certificates_do_without(const struct node_options *o, struct rpc *rpc);

#endif
