/* lib/auth/password.h: passwords in PostgreSQL's stored forms.
 *
 *     SCRAM-SHA-256$<iterations>:<salt>$<StoredKey>:<ServerKey>     base64; RFC 5803
 *     md5<32 hexadecimal digits>                                    of password and role name
 */
#ifndef LINERA_AUTH_PASSWORD_H
#define LINERA_AUTH_PASSWORD_H

#include "auth/digest.h"

struct env;

enum {
    PASSWORD_SIZE_MAX = 1024,
    PASSWORD_SALT_SIZE = 16,
    PASSWORD_SALT_SIZE_MAX = 64,
    PASSWORD_ITERATIONS = 4096,
    /* Every role may set its own verifier, and the node pays for the iterations. */
    PASSWORD_ITERATIONS_MAX = 1000 * 1000,
};

struct verifier {
    uint32_t      iterations;
    slice         salt;
    struct digest stored_key, server_key;
};

/* False: `text` is not a SCRAM verifier. The salt is in `a`. */
bool verifier_parse(struct arena *a, const char *text, struct verifier *out) MUST_CHECK;
bool verifier_is_within_limits(const struct verifier *v);

/* A mock verifier that no password matches, for a name without a real one, as in PostgreSQL's mock
 * authentication. It is deterministic for a given `secret`, and has the iteration count and salt
 * size of `model`; NULL: those of new passwords. */
struct verifier verifier_mock(struct arena *a, const struct digest *secret, const char *name,
                              const struct verifier *model);

/* These two apply SASLprep and hash on an offload thread. LIMIT_EXCEEDED: the password is too
 * long. */
status MAY_YIELD password_to_scram(struct env *env, struct arena *a, slice password,
                                   const char **out) MUST_CHECK;
status MAY_YIELD password_fits(struct env *env, const struct verifier *v, slice password, bool *out)
    MUST_CHECK;
/* For a SCRAM client: compute its key, and the keys of `v` from that one's salt and iterations. */
status MAY_YIELD password_client_key(struct env *env, slice password, struct verifier *v,
                                     struct digest *out) MUST_CHECK;

bool   password_is_md5(const char *stored);
/* "md5" and the hash of both texts, in `a`. */
status password_to_md5(struct arena *a, slice password, slice salt, const char **out) MUST_CHECK;

#endif
