/* lib/repository/manifest.h: a plain header and a sealed body (docs/formats.md). For this folder
 * only. Errors name the object. */
#ifndef LINERA_REPOSITORY_MANIFEST_H
#define LINERA_REPOSITORY_MANIFEST_H

#include "repository/names.h"
#include "repository/piece.h"

struct manifest {
    const char        *name;
    struct link_header header;
    uint64_t           salt;
    uint8_t            share[LINK_KEY_SIZE];
    slice              plain, sealed; /* the bytes of header and body */
    /* After manifest_unseal(). */
    slice              extras;
    struct piece      *pieces;
    size_t             piece_count;
};

struct name manifest_name(const struct link_header *h, const uint8_t share[LINK_KEY_SIZE]);

/* Append the whole object to `out`, which is empty. */
status MAY_YIELD manifest_encode(struct env *env, const struct link_header *h,
                                 const struct seal_key *key, slice body, struct buf *out)
    MUST_CHECK;

/* Get it, or only its header, and check that header and name agree. All of *m is in `a`. */
status MAY_YIELD manifest_get(struct objstore *store, const char *name, bool with_body,
                              struct arena *a, struct manifest *m) MUST_CHECK;
/* The key that opens it. INVALID_PASSWORD; also if there is a secret and it is not encrypted. */
status           manifest_key(const struct manifest *m, const struct link_secret *secret,
                              struct seal_key *out) MUST_CHECK;
/* Authenticate the header, and read the body. */
status MAY_YIELD manifest_unseal(struct env *env, struct manifest *m, const struct seal_key *key,
                                 struct arena *a) MUST_CHECK;

/* The error is about an object's bytes or absence: another try gives the same. */
bool manifest_is_fault(status st);

#endif
