/* lib/env/ldap_client.h: checks a password at an LDAP server, with libldap. For real workers only.
 *
 * Each call opens its own connection, on a dedicated thread pool. It follows no referrals. With
 * TLS it always verifies the server's certificate and name, whatever ldap.conf says. */
#ifndef LINERA_ENV_LDAP_CLIENT_H
#define LINERA_ENV_LDAP_CLIENT_H

#include "env/env.h"

/* All fields are borrowed until the call returns. */
struct env_ldap_request {
    const char *url; /* ldap://HOST:PORT or ldaps://HOST:PORT */
    bool        starts_tls;
    const char *ca_file; /* the only trusted CAs; NULL: those of ldap.conf */

    const char *dn; /* NULL: search for the entry */
    slice       password;
    struct env_ldap_search {
        const char *base, *filter;
        int         scope;                   /* LDAP_SCOPE_... */
        const char *bind_dn, *bind_password; /* NULL: search anonymously */
    } search;

    uint64_t deadline_us; /* not 0; it interrupts everything except a host name lookup */
};

/* Bind as the entry, with its password. INVALID_PASSWORD: the server refused the bind, the password
 * is empty, or the search did not find exactly one entry. CONNECTION_FAILURE, TIMED_OUT: the server
 * gave no verdict. CANCELLED. No error contains a password or a DN. */
status MAY_YIELD env_ldap_bind(struct env *env, const struct env_ldap_request *request) MUST_CHECK;

#endif
