/* lib/certs/certs.h: the certificates of a running node (docs/design/16-security.md).
 *
 * It gets the node its certificate, renews it, follows changes of the files, and keeps what is
 * trusted the same on all nodes. Everything belongs to the node's worker. */
#ifndef LINERA_CERTS_CERTS_H
#define LINERA_CERTS_CERTS_H

#include "certs/token.h"

struct certs;
struct cluster;
struct rpc;
struct txn_system;

/* Everything is borrowed until certs_close(). */
struct certs_options {
    struct tls              *tls;   /* gets the credentials */
    struct rpc              *rpc;   /* just started; NULL: no other node can reach this one */
    const char              *path;  /* of the directory */
    const char              *store; /* NULL: it is in memory */
    const char              *host;  /* where other nodes reach this one */
    const struct host_names *hosts; /* that its certificate should name */
    const char              *join;  /* nodes that can sign; NULL: this one may make the authority */
    const char              *token; /* a token or "@FILE"; may be NULL */
    const char              *user;  /* the administrator of a new authority */
    bool                     is_new; /* the node has never had peers, so none are plain */
    bool insecure;                   /* --insecure: plain peers of the past may be on other hosts */
};

/* Whether the store has run with TLS and must not start without its certificates. */
bool certs_are_required(struct env *env, const char *store);

/* Returns when `tls` has a valid certificate of a node; waits for a node that can sign it.
 * INSUFFICIENT_PRIVILEGE: the token is missing or refused. CONFIG_ERROR: the files cannot be used. */
status MAY_YIELD certs_open(struct env *env, const struct certs_options *options,
                            struct certs **out) MUST_CHECK;
/* The node is a member. Both are borrowed until certs_close(). */
void             certs_attach(struct certs *c, struct cluster *cluster, struct txn_system *txns);
/* `tls` keeps its credentials. Accepts NULL. */
void MAY_YIELD   certs_close(struct certs *c);

/* These live until the caller yields. The last two are PEM. */
const Certs__Trust *certs_trust(const struct certs *c);
const char         *certs_authorities(const struct certs *c);
const char         *certs_own_certificate(const struct certs *c);

/* ---- for operators, after certs_attach() ----
 * A change is durable on this node and on all that answer when the call returns. The others learn
 * it when they are back. None of these needs a quorum. Results are in `a`. */

struct node_certificate {
    uint64_t            node_id;
    struct certificate *certificate; /* NULL: the node did not answer over TLS */
    size_t              chain_count; /* it and the intermediates behind it */
    const char         *problem;     /* why not, or why it cannot use its files; else NULL */
    bool                has_key;     /* of the newest authority */
    bool                accepts_plain;
    bool                is_insecure;
    bool                is_distrusted; /* it and this node refuse each other's certificates */
};

/* All members, by id. */
struct certs_survey {
    struct node_certificate *nodes;
    size_t                   count;
};

struct certs_survey MAY_YIELD certs_list(struct certs *c, struct arena *a);
/* The nodes with these ids are neither asked nor listed. */
struct certs_survey MAY_YIELD certs_list_without(struct certs *c, const uint64_t *absent,
                                                 size_t absent_count, struct arena *a);
/* Give every node a new key and certificate, from a new authority if `authority` is set.
 * WRONG_STATE: the operator keeps the authority's key. */
status MAY_YIELD              certs_rotate(struct certs *c, bool authority, struct arena *a,
                                           struct certs_survey *out) MUST_CHECK;
/* Refuse a certificate or an authority, and end its connections. WRONG_STATE: a node depends on it;
 * or `caller` (may be NULL) does; or it is an authority, a node does not answer, and `force` is not
 * set. */
status MAY_YIELD              certs_revoke(struct certs *c, const char *serial,
                                           const struct tls_identity *caller, bool force, struct arena *a,
                                           struct certs_survey *out) MUST_CHECK;

status MAY_YIELD certs_create_token(struct certs *c, struct join_token_terms terms, struct arena *a,
                                    struct join_token *out) MUST_CHECK;
/* UNDEFINED_OBJECT: no token has that id. */
status MAY_YIELD certs_revoke_token(struct certs *c, const char *id, struct arena *a) MUST_CHECK;

#endif
