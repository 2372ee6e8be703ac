/* lib/certs/directory.h: a directory of certificates, for nodes and for off-line commands.
 *
 *     ca.crt, ca.key                    the trusted authorities; the key of the one that signs
 *     node.crt, node.key                this node's
 *     client.NAME.crt, client.NAME.key  a role's
 *     join-token                        the first token
 *     trust                             see trust.h
 *
 * Open it, change it in memory, save it. It is locked meanwhile, so processes may share it. A
 * directory that has never held an authority's key is the operator's: ca.crt alone says what is
 * trusted, and it may be read-only. Otherwise ca.crt follows `trust`, and certificates that are added
 * to it become part of that. */
#ifndef LINERA_CERTS_DIRECTORY_H
#define LINERA_CERTS_DIRECTORY_H

#include "certs/token.h"

/* The default directory, inside a store. */
#define CERT_DIR_NAME "certs"

/* The texts of missing files are empty. */
struct cert_dir {
    struct env       *env;
    struct arena     *arena; /* owned; holds everything below */
    const char       *path, *spare_path;
    struct env_file  *lock;
    struct env_mutex *turn; /* held until the close; NULL: none */
    Certs__Trust     *trust;
    char             *authorities;
    char             *authority_key;
    Certs__Authority *signer; /* the entry that this key belongs to; NULL: none */
    struct key_pair   node;
    bool              node_is_new; /* and is to be saved */
};

/* Creates the directory if it is missing. `spare_path` (may be NULL) keeps `trust` for an operator's
 * directory. Both are borrowed. Close *d also after an error. CONFIG_ERROR names a file. */
status MAY_YIELD cert_dir_open(struct cert_dir *d, struct env *env, const char *path,
                               const char *spare_path) MUST_CHECK;
/* Write what has changed, and release the lock. A crash leaves each key with its certificate. */
status           cert_dir_save(struct cert_dir *d) MUST_CHECK;
/* Accepts a zeroed one. */
void             cert_dir_close(struct cert_dir *d);

static inline void cert_dir_scoped_end(struct cert_dir *d)
{
    cert_dir_close(d);
}

/* Create it and those above it, durably, as far as they are missing. */
status   cert_dir_make(struct env *env, const char *path) MUST_CHECK;
/* Whether the directory has the certificate of an authority. */
bool     cert_dir_exists(struct env *env, const char *path);
/* Copy all files, durably. Does nothing if `from` is missing. */
status   cert_dir_copy(struct env *env, const char *from, const char *to) MUST_CHECK;
/* A hash of the files that a node reads: a cheap way to notice a change. */
uint64_t cert_dir_hash(struct env *env, const char *path);

/* Whether it has the key of the newest authority. */
bool   cert_dir_has_key(const struct cert_dir *d);
/* WRONG_STATE, as from everything that signs: it has the key of no trusted authority. */
status cert_dir_need_signer(const struct cert_dir *d) MUST_CHECK;
/* Take over what another node knows, and `key` (may be empty) if it is the newest authority's. */
void   cert_dir_merge(struct cert_dir *d, const Certs__Trust *from, const char *key);
/* They point into `d`. */
struct tls_credentials cert_dir_credentials(const struct cert_dir *d);

/* Make the first authority. DUPLICATE_FILE: the directory has one. */
status cert_dir_create_authority(struct cert_dir *d, int64_t valid_s) MUST_CHECK;
/* Make a successor; the earlier authorities stay trusted. */
status cert_dir_rotate_authority(struct cert_dir *d) MUST_CHECK;
/* Give a self-signed authority another lifetime with the same key. */
status cert_dir_extend_authority(struct cert_dir *d) MUST_CHECK;
/* The first authority, the certificate of the administrator `user`, and the file join-token. */
status cert_dir_found(struct cert_dir *d, const char *user, struct join_token_terms terms)
    MUST_CHECK;

/* A certificate, followed by the bridges to older authorities. Without request.public_key a new key
 * is made; else out->key is not set. */
status cert_dir_issue(struct cert_dir *d, struct certificate_request request, struct key_pair *out)
    MUST_CHECK;
/* The same, written at once to the directory `to` under its usual name, with a copy of ca.crt. */
status cert_dir_issue_to(struct cert_dir *d, struct certificate_request request, const char *to)
    MUST_CHECK;

#endif
