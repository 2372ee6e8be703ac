/* lib/auth/provider.h: the options of the methods ldap and oauth, which describe an *identity
 * provider*: a server outside the cluster that vouches for users. The names are PostgreSQL's
 * (PostgreSQL 18, sections 20.10 and 20.15), where it has the option. */
#ifndef LINERA_AUTH_PROVIDER_H
#define LINERA_AUTH_PROVIDER_H

#include "auth/hba_words.h"
#include "env/ldap_client.h"

#define PROVIDER_SECRET_OPTION "ldapbindpasswd="
#define PROVIDER_SECRET_MASK   "********"
#define PROVIDER_SECRET_HIDDEN PROVIDER_SECRET_OPTION PROVIDER_SECRET_MASK
#define LDAP_USER_PLACEHOLDER  "$username"
#define OAUTH_DISCOVERY_PATH   "/.well-known/openid-configuration"

enum { LDAP_SERVERS_MAX = 4, OAUTH_KEY_AGE_S = 300, OAUTH_KEY_AGE_S_MAX = 86400 };

struct ldap_options {
    const char            *urls[LDAP_SERVERS_MAX]; /* in the order in which they are tried */
    size_t                 url_count;
    bool                   starts_tls;
    const char            *ca_file;
    const char            *prefix, *suffix; /* of the user's DN, unless there is a search */
    struct env_ldap_search search; /* base NULL: none. The filter has LDAP_USER_PLACEHOLDER. */
};

/* `issuer` and `scope` have no character that JSON would escape. */
struct oauth_options {
    const char *issuer, *audience;
    const char *scope; /* separated by spaces; may be empty */
    const char *claim; /* which names the user */
    const char *ca_file;
    uint64_t    key_age_us;  /* how long the issuer's keys may be cached */
    bool        is_password; /* SQL clients send the token as a password, not by OAUTHBEARER */
};

/* A provider id says who has checked a credential. Rules with the same provider options have the
 * same id, which is neither of these. */
#define PROVIDER_CLUSTER UINT64_C(0) /* the role's stored password */
#define PROVIDER_ANY     UINT64_MAX  /* an administrator issued it, so it replaces any password */

struct provider {
    uint64_t             id;
    struct ldap_options  ldap;
    struct oauth_options oauth;
};

/* Parse the NAME=VALUE words of the rule in `line`. *out borrows them, and is otherwise in `a`.
 * Both functions refuse a server that is reached without TLS, except on loopback.
 * INVALID_PARAMETER_VALUE names the line, and quotes no value. */
status provider_parse_ldap(struct arena *a, int line, const struct word_list *options,
                           struct provider *out) MUST_CHECK;
status provider_parse_oauth(struct arena *a, int line, const struct word_list *options,
                            struct provider *out) MUST_CHECK;

enum url_safety { URL_UNSAFE, URL_LOOPBACK, URL_HTTPS };

/* URL_LOOPBACK: plain HTTP that does not leave the machine. */
enum url_safety provider_url_safety(struct arena *a, const char *url);

#endif
