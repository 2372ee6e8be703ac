/* lib/auth/rules.h: host-based authentication rules, in the syntax of pg_hba.conf (PostgreSQL 15,
 * section 21.1). The first matching rule decides how a client must authenticate; without one the
 * client is refused. */
#ifndef LINERA_AUTH_RULES_H
#define LINERA_AUTH_RULES_H

#include "auth/address.h"
#include "auth/hba_words.h"
#include "auth/provider.h"

#define RULES_SETTING "auth.rules"
#define RULES_WITH_LOOPBACK(method)                                                                \
    "local all all " method "\n"                                                                   \
    "host all all 127.0.0.0/8 " method "\n"                                                        \
    "host all all ::1/128 " method "\n"                                                            \
    "hostssl all all all cert-or-scram"
#define RULES_DEFAULT RULES_WITH_LOOPBACK("trust-or-password")

/* Convert between rules and their stored text. The default is stored as the default of 1.0-rc,
 * because that release stored its default on a reset, and cannot parse this one. Both return their
 * argument or a constant. */
const char *rules_to_stored(const char *text);
const char *rules_from_stored(const char *stored);

/* How a client is connected; a rule has a set of these. */
enum transport { TRANSPORT_SOCKET = 1, TRANSPORT_PLAIN = 2, TRANSPORT_TLS = 4 };

#define AUTH_METHODS(X)                                                                            \
    X(REJECT, "reject")                                                                            \
    X(TRUST, "trust")                                                                              \
    X(SCRAM, "scram-sha-256")                                                                      \
    X(MD5, "md5")                                                                                  \
    X(PASSWORD, "password")                                                                        \
    X(CERT, "cert")                                                                                \
    X(CERT_OR_SCRAM, "cert-or-scram")                                                              \
    X(TRUST_OR_PASSWORD, "trust-or-password")                                                      \
    X(LDAP, "ldap")                                                                                \
    X(OAUTH, "oauth")

enum auth_method {
#define X(name, word) AUTH_##name,
    AUTH_METHODS(X)
#undef X
};

const char *auth_method_name(enum auth_method method);

static inline bool auth_method_has_provider(enum auth_method method)
{
    return method == AUTH_LDAP || method == AUTH_OAUTH;
}

enum client_cert { CLIENT_CERT_OPTIONAL, CLIENT_CERT_VERIFY_CA, CLIENT_CERT_VERIFY_FULL };

struct auth_rule {
    int               line;
    const char       *type;
    unsigned          transports;
    struct word_list  databases, users;
    struct ip_address address, mask; /* none: all */
    enum auth_method  method;
    struct word_list  options; /* as written, but without secrets; may be empty */
    enum client_cert  client_cert;
    bool              uses_subject; /* clientname=DN */
    const char       *map;          /* NULL: the certificate or token must name the role itself */
    struct provider   provider;     /* zeroes unless the method has one */
};

struct auth_rules {
    struct auth_rule *rules;
    size_t            count;
};

/* *out is in `a`. INVALID_PARAMETER_VALUE and FEATURE_NOT_SUPPORTED name the line. */
status rules_parse(struct arena *a, const char *text, struct auth_rules *out) MUST_CHECK;

/* The same for rules that are about to be stored. It also refuses a name that starts with a slash:
 * PostgreSQL 16 treats that as a regular expression, so here a reject rule would never match.
 * And it refuses the mask of rules_hide_secrets() as a password. */
status rules_check_new(struct arena *a, const char *text) MUST_CHECK;

/* The text of rules for listings, in `a`: a mask replaces each ldapbindpasswd. */
const char *rules_hide_secrets(struct arena *a, const char *text);

struct rule_query {
    const char        *peer; /* as conn_peer() names it */
    bool               has_tls;
    const char        *user;
    const char        *database; /* NULL: the control plane, which only "all" matches */
    const char *const *groups;   /* the roles that the user is a member of, itself included */
    size_t             group_count;
};

/* NULL: no rule matches. */
const struct auth_rule *rules_match(const struct auth_rules *r, const struct rule_query *q);

enum trust {
    TRUST_NONE,
    TRUST_WITHOUT_PASSWORDS, /* some rule is trust-or-password, so it depends on the roles */
    TRUST_ALWAYS,
};

/* Whether the rules let the peer of `q` log in as any role without credentials: to the control
 * plane if `q` has no database, else to all databases. */
enum trust rules_trust_everybody(const struct auth_rules *r, const struct rule_query *q);

/* Whether any rule has this method. */
bool rules_use_method(const struct auth_rules *r, enum auth_method method);

/* An address in the network of `rule`, from which `before` lets everybody read the metrics and
 * `after` does not; or NULL. Only the network's first host is tried. */
const char *rules_withdrawn_trust(struct arena *a, const struct auth_rule *rule,
                                  const struct auth_rules *before, const struct auth_rules *after);

#endif
