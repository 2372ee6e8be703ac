/* lib/login/login.h: authentication of clients, for both SQL and the control plane
 * (docs/design/16-security.md).
 *
 * A protocol calls login_begin(), obtains the proof of the password that it requires, and reports
 * the outcome to login_end(). Everything belongs to the store thread (env/worker.h), so failures
 * are counted for the whole node. Workers may call the functions that take an attempt. */
#ifndef LINERA_LOGIN_LOGIN_H
#define LINERA_LOGIN_LOGIN_H

#include "auth/name_map.h"
#include "auth/password.h"
#include "auth/rules.h"

struct audit;
struct background;
struct cluster;
struct login;
struct metrics;
struct tls_info;

struct login_options {
    bool            is_insecure;      /* trust every client; no rule applies */
    bool            is_admin_only;    /* accept only an administrator's certificate */
    bool            has_certificates; /* so an administrator can log in without the ranges */
    bool            is_exposed;       /* the node listens beyond loopback */
    bool            awaits_password;  /* login_set_first_password() is going to set one */
    struct metrics *metrics;          /* borrowed; may be NULL */
};

struct login *login_new(struct env *env, const struct login_options *options);
/* No attempt may be in progress. Accepts NULL. MAY_YIELD. */
void          login_free(struct login *l);
/* `cluster` is borrowed. Until this call the default rules apply. */
void          login_set_cluster(struct login *l, struct cluster *cluster);
/* `sql` is borrowed. Until this call no account can be checked. */
void          login_set_sql(struct login *l, const struct background *sql);
/* Record attempts in `audit` from now on; it is borrowed. */
void          login_set_audit(struct login *l, struct audit *audit);

/* Give the first superuser `password` (may be NULL), unless it has one. If it has another name or
 * password, this only logs a warning. */
status MAY_YIELD login_set_first_password(struct login *l, const char *user, const char *password)
    MUST_CHECK;

/* What the connection itself establishes about the client. */
struct login_client {
    const char *peer; /* as conn_peer() names it */
    bool        has_tls;
    const char *name, *subject;   /* of a verified client certificate; NULL: none */
    bool        is_administrator; /* according to that certificate */
};

/* Borrows both; `tls` may be NULL. A node's certificate is ignored, because it is not an
 * account. */
struct login_client login_client_of(const char *peer, const struct tls_info *tls);

/* A role as a login sees it. A nonexistent role gets a mock account, which no password matches. */
struct login_account {
    uint32_t        oid; /* 0: there is no such role */
    bool            can_login, is_superuser, is_monitor, has_expired, is_suspended;
    bool            can_become_superuser; /* by SET ROLE, or it is one */
    bool            can_take_roles;       /* by CREATEROLE, even without their ADMIN OPTION */
    const char     *password;             /* as it is stored; NULL: none */
    struct verifier verifier;             /* the role's or a mock one, if a password is required */
};

struct login_attempt {
    /* The caller sets these, and zeroes the rest. */
    struct arena       *arena; /* holds the results */
    struct login_client client;
    const char         *user;
    const char         *database; /* NULL: the control plane */
    uint64_t            deadline_us;
    bool                has_token; /* which replaces the role's password */

    /* AUTH_SCRAM, AUTH_MD5, AUTH_PASSWORD, AUTH_LDAP, AUTH_OAUTH; AUTH_TRUST: nothing more */
    enum auth_method     asks;
    struct login_account account;
    const char *method; /* for logs: "trust", "cert", "scram-sha-256", "token" ...; may be NULL */
    const char *reason; /* of a refusal, for logs and never for the client; may be NULL */

    /* For AUTH_LDAP and AUTH_OAUTH: */
    const struct auth_rule *rule;
    struct name_map         name_map;
    const char             *identity; /* the user that a verified token names; may be NULL */
    uint64_t proof_until_us;          /* env_mono_us() at which the provider's verdict expires */
    bool     is_discovery;            /* the client only asked where to get a token */

    /* For the audit log: the session that the attempt opened and its classes, or else 0 and the
     * role's classes. */
    uint32_t process_id;
    unsigned audit_classes;
};

/* Find the rule, check the certificate and set `asks`. INVALID_AUTHORIZATION: refused. Other
 * errors: the ranges are unavailable. With AUTH_TRUST the role may be missing or lack LOGIN, which
 * session_open() reports. */
status MAY_YIELD login_begin(struct login *l, struct login_attempt *t) MUST_CHECK;

/* Accept or refuse a proof of the password, after the throttling delay for earlier failures.
 * INVALID_PASSWORD has the same message for a wrong, missing or expired password and a missing
 * role. TOO_MANY_CONNECTIONS: the delay would pass the deadline. */
status MAY_YIELD login_check_proof(struct login *l, struct login_attempt *t, bool proof_fits)
    MUST_CHECK;
/* The same for a cleartext password, or for the token of AUTH_OAUTH. CANNOT_CONNECT_NOW: the
 * identity provider is unavailable. */
status MAY_YIELD login_check_password(struct login *l, struct login_attempt *t, slice password)
    MUST_CHECK;

/* The single place where each attempt is recorded as allowed or refused. Returns `outcome`. NO_DATA
 * is neither: psql disconnects to prompt its user for the password. Nor is a discovery. */
status login_end(struct login *l, const struct login_attempt *t, status outcome) MUST_CHECK;

/* The throttle, for other secrets that an attacker may guess. It is valid as long as `l`. */
struct throttle *login_throttle(struct login *l);

#endif
