/* lib/env/tls/tls.h: TLS over a connection of env/net.h, real or simulated.
 *
 * After the handshake, conn_read() and conn_write() transfer plaintext with their usual guarantees.
 * Renegotiation and session resumption are disabled, so every connection verifies certificates.
 * Validity periods are checked against env_wall_us().
 *
 * OpenSSL has its own random numbers, so a simulation with TLS does not replay byte for byte. */
#ifndef LINERA_ENV_TLS_TLS_H
#define LINERA_ENV_TLS_TLS_H

#include "base/buf.h"
#include "env/net.h"

/* ---- credentials ---- */

struct tls;

/* Certificates and keys are in PEM format. */
struct tls_credentials {
    slice              certificate; /* followed by its intermediates; empty: none is presented */
    slice              key;
    slice              authorities; /* any number; empty: no certificate is accepted */
    const char *const *revoked;     /* serial numbers, as in struct tls_identity */
    size_t             revoked_count;
};

/* Create a context without credentials. Handshakes fail until tls_set(). */
struct tls *tls_new(struct env *env);
/* All its connections must be closed. Accepts NULL. */
void        tls_free(struct tls *t);

/* Copy the credentials and use them for all later handshakes. Open connections continue, but are
 * shut down if the peer's certificate is now revoked or its CA is no longer trusted. CONFIG_ERROR:
 * the credentials cannot be parsed, or the key does not match; the old ones stay in use. */
status tls_set(struct tls *t, const struct tls_credentials *credentials) MUST_CHECK;
/* Check that a peer with the same CAs would now accept these credentials as a node's.
 * CONFIG_ERROR. */
status tls_check_node(struct env *env, const struct tls_credentials *credentials) MUST_CHECK;
/* Whether our certificate is valid for a host name or a numeric address (without brackets). */
bool   tls_has_name(const struct tls *t, const char *host);

/* ---- handshakes ----
 * INSUFFICIENT_PRIVILEGE: one side refused the other's certificate; in TLS 1.3 the side that
 * connects learns this from its first read. PROTOCOL_VIOLATION: the peer speaks no acceptable TLS.
 * CONNECTION_FAILURE, TIMED_OUT, CANCELLED. After an error the connection can only be closed. */

enum tls_flags {
    TLS_FOR_CLIENTS = 0,     /* TLS 1.2 and 1.3 */
    TLS_FOR_NODES = BIT(0),  /* TLS 1.3 only */
    TLS_UNVERIFIED = BIT(1), /* accept any certificate; the peer is TLS_ANONYMOUS */
    TLS_VERIFIES_NAME =
        BIT(2), /* for tls_connect_to(): the certificate must be valid for the host */
};

/* The first byte that a TLS client sends. */
enum { TLS_FIRST_BYTE = 0x16 };

/* `first` has the bytes of the handshake that the caller has already read. A client certificate is
 * optional, but must be valid if presented. */
status MAY_YIELD tls_accept(struct tls *t, struct conn *c, unsigned flags, slice first,
                            uint64_t deadline_us) MUST_CHECK;
/* The server's certificate must be valid; the caller checks its kind. Names are not compared. */
status MAY_YIELD tls_connect(struct tls *t, struct conn *c, unsigned flags, uint64_t deadline_us)
    MUST_CHECK;
/* The same for a server outside the cluster, which is told the name of the host (SNI). */
status MAY_YIELD tls_connect_to(struct tls *t, struct conn *c, const char *host, unsigned flags,
                                uint64_t deadline_us) MUST_CHECK;

/* ---- what a handshake has established ---- */

/* The organizational unit (OU) of a certificate's subject gives its kind. */
#define TLS_UNIT_NODE  "linera-node"
#define TLS_UNIT_ADMIN "linera-admin"

enum tls_kind {
    TLS_ANONYMOUS, /* no certificate */
    TLS_CLIENT,
    TLS_ADMIN, /* a client that may administer the cluster when no account is readable */
    TLS_NODE,
};

enum { TLS_NAME_SIZE = 256, TLS_SERIAL_SIZE = 48, TLS_END_POINT_MAX = 64 };

/* A field is empty if it is missing, ambiguous, too long or contains a zero byte. */
struct tls_identity {
    enum tls_kind kind;
    char          name[TLS_NAME_SIZE];                           /* the common name (CN) */
    char          subject[TLS_NAME_SIZE], issuer[TLS_NAME_SIZE]; /* RFC 2253 */
    char          serial[TLS_SERIAL_SIZE];                       /* upper-case hexadecimal */
    int64_t       not_after_s;                                   /* since 1970; 0: not known */
};

struct tls_info {
    struct tls_identity peer;             /* verified */
    const char         *version, *cipher; /* static: "TLSv1.3", "TLS_AES_128_GCM_SHA256" */
    int                 bits;
    /* RFC 5929, tls-server-end-point. Size 0: the certificate's algorithm has none (Ed25519). */
    uint8_t             end_point[TLS_END_POINT_MAX];
    size_t              end_point_size;
};

/* Returns NULL for a plaintext connection. Valid for the connection's lifetime. */
const struct tls_info *conn_tls(const struct conn *c);

/* ---- connections that outlive a certificate ----
 *
 * A node that has a new certificate opens a new connection, and over it *claims* its existing ones.
 * They then survive the revocation of the old certificate. A claim is a secret derived from a
 * connection's keys. */

/* Append this side's claims for all its connections with other nodes. */
void tls_put_claims(const struct tls *t, struct buf *out);
/* From now on, verify the claimed connections against the certificate of the peer of `c`, which is
 * a node. */
void tls_take_claims(const struct conn *c, slice claims);

#endif
