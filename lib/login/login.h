/* lib/login/login.h: who may come in, for SQL and the control plane alike (docs/design/16-security.md).
 *
 * A protocol calls login_begin(), obtains the proof that it asks for, and reports the outcome to
 * login_end(). Everything belongs to the node's home (env/worker.h), so failures count for the whole
 * node. Workers may call the functions that take an attempt. */
#ifndef LINERA_LOGIN_LOGIN_H
#define LINERA_LOGIN_LOGIN_H

#include "auth/password.h"
#include "auth/rules.h"

struct audit;
struct background;
struct login;
struct metrics;
struct tls_info;

struct login_options {
    bool is_insecure;        /* believe every client; no rule applies */
    bool is_admin_only;      /* believe an administrator's certificate, and nobody else */
    bool has_certificates;   /* so an administrator's certificate can stand in for the ranges */
    struct metrics *metrics; /* borrowed; may be NULL */
    /* This node's copy of the rules, until the caller yields. Only `is_insecure` needs none. */
    const char *(*rules_copy)(void *ctx);
    void *ctx;
};

struct login *login_new(struct env *env, const struct login_options *options);
/* No attempt may be under way. Accepts NULL. MAY_YIELD. */
void          login_free(struct login *l);
/* `sql` is borrowed. Until this call no account can be checked. */
void          login_set_sql(struct login *l, const struct background *sql);
/* Record attempts there from now on; borrowed. */
void          login_set_audit(struct login *l, struct audit *audit);

/* Give the first superuser `password` (may be NULL), unless it has one. If its name is not `user`,
 * this only logs a warning. WRONG_STATE: an upgrade is not final. */
status MAY_YIELD login_set_first_password(struct login *l, const char *user, const char *password)
    MUST_CHECK;

/* What the connection itself proves. */
struct login_client {
    const char *peer; /* as conn_peer() names it */
    bool        has_tls;
    const char *name, *subject;   /* of a verified client certificate; NULL: there is none */
    bool        is_administrator; /* by that certificate */
};

/* Borrows both; `tls` may be NULL. A node's certificate counts as none: it is no account. */
struct login_client login_client_of(const char *peer, const struct tls_info *tls);

/* A role as a login sees it. A name without a role has one too, which no proof fits. */
struct login_account {
    uint32_t        oid; /* 0: there is no such role */
    bool            can_login, is_superuser, is_monitor, has_expired;
    const char     *password; /* as it is stored; NULL: none */
    struct verifier verifier; /* the role's or an invented one, if a password is asked for */
};

struct login_attempt {
    /* The caller sets these, and zeroes the rest. */
    struct arena       *arena; /* holds the results */
    struct login_client client;
    const char         *user;
    const char         *database; /* NULL: the control plane */
    uint64_t            deadline_us;

    enum auth_method     asks; /* AUTH_SCRAM, AUTH_MD5, AUTH_PASSWORD; AUTH_TRUST: nothing more */
    struct login_account account;
    const char *method; /* for logs: "trust", "cert", "scram-sha-256", "token" ...; may be NULL */
    const char *reason; /* of a refusal, for logs and never for the client; may be NULL */

    /* For the audit log: of the session that the attempt has opened, or else 0 and the role's classes. */
    uint32_t process_id;
    unsigned audit_classes;
};

/* Find the rule, check the certificate and set `asks`. INVALID_AUTHORIZATION: refused. Other
 * errors: the ranges did not answer. With AUTH_TRUST the role may be missing or lack LOGIN, which
 * session_open() reports. */
status MAY_YIELD login_begin(struct login *l, struct login_attempt *t) MUST_CHECK;

/* The verdict on a proof of the password, after the pause that earlier failures have earned.
 * INVALID_PASSWORD, in the same words for a wrong, missing or expired password and a missing role.
 * TOO_MANY_CONNECTIONS: the pause would outlast the deadline. */
status MAY_YIELD login_judge(struct login *l, struct login_attempt *t, bool proof_fits) MUST_CHECK;
/* The same for the password itself. */
status MAY_YIELD login_judge_password(struct login *l, struct login_attempt *t, slice password)
    MUST_CHECK;

/* The one place where each attempt is recorded as allowed or refused. Returns `outcome`. NO_DATA is
 * neither: psql hangs up to ask its user for the password. */
status login_end(struct login *l, const struct login_attempt *t, status outcome) MUST_CHECK;

/* For other secrets that a stranger may guess; lives as long as `l`. */
struct throttle *login_throttle(struct login *l);

#endif
