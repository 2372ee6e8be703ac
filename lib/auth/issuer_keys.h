/* lib/auth/issuer_keys.h: fetches and caches the signing keys of OpenID Connect issuers.
 *
 * Cached keys are used for the rule's `key_age_us` at most, even if the issuer is unreachable. A
 * token that they do not verify causes a new fetch, which replaces all keys of its issuer. Fetches
 * from one issuer are at least a second apart, and tokens that wait share the next fetch. The cache
 * belongs to one thread. */
#ifndef LINERA_AUTH_ISSUER_KEYS_H
#define LINERA_AUTH_ISSUER_KEYS_H

#include "auth/jwt.h"

struct issuer_keys;

struct issuer_keys *issuer_keys_new(struct env *env);
/* No verification may be in progress. Accepts NULL. */
void                issuer_keys_free(struct issuer_keys *k);

/* jwt_check_signature() with the keys of o->issuer. INVALID_PASSWORD: the token is refused. Other
 * errors: the keys could not be fetched before the deadline. */
status MAY_YIELD issuer_keys_verify(struct issuer_keys *k, const struct oauth_options *o,
                                    const struct jwt *token, uint64_t deadline_us) MUST_CHECK;

#endif
