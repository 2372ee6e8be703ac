/* lib/auth/directory.h: checks a user's password in an LDAP directory. */
#ifndef LINERA_AUTH_DIRECTORY_H
#define LINERA_AUTH_DIRECTORY_H

#include "auth/provider.h"

/* The DN or the search filter for a user, in `a`. No name can change its structure. */
const char *directory_dn(struct arena *a, const struct ldap_options *o, const char *user);
const char *directory_filter(struct arena *a, const struct ldap_options *o, const char *user);

/* Ask the servers in order, until one accepts or refuses the password. Each gets an equal share of
 * the remaining time. The errors are those of env_ldap_bind() for the last server. */
status MAY_YIELD directory_check_password(struct env *env, const struct ldap_options *o,
                                          const char *user, slice password, uint64_t deadline_us)
    MUST_CHECK;

#endif
