/* lib/auth/jwt.h: validates signed JSON Web Tokens (RFC 7519, RFC 8725), with cjose.
 *
 * A token is valid only if both jwt_check_claims() and jwt_check_signature() accept it. Every
 * refusal is INVALID_PASSWORD, and its message quotes nothing from the token. Nothing here
 * yields. */
#ifndef LINERA_AUTH_JWT_H
#define LINERA_AUTH_JWT_H

#include "auth/provider.h"

enum { JWT_SIZE_MAX = 16 << 10, JWT_NAME_SIZE_MAX = 255 };

struct jwt;
struct json_t;

/* Parse a token, without verifying it. Only RSA and ECDSA signatures are accepted. *out lives as
 * long as `a`. */
status jwt_parse(struct arena *a, slice text, struct jwt **out) MUST_CHECK;

struct jwt_identity {
    const char *name;       /* the claim that names the user; lives as long as the token */
    uint64_t    expires_us; /* since 1970 */
};

/* Check the issuer, the audience, the scopes and the period of validity. */
status jwt_check_claims(const struct jwt *t, const struct oauth_options *o, uint64_t now_us,
                        struct jwt_identity *out) MUST_CHECK;

/* Check the signature with the key that the token names in `key_set`, a JWK Set (RFC 7517 §5). The
 * key's type, size and declared use must fit the algorithm. */
status jwt_check_signature(const struct jwt *t, const struct json_t *key_set) MUST_CHECK;

#endif
