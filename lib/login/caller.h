/* lib/login/caller.h: authenticates the caller of a control-plane request, and determines its
 * rights. */
#ifndef LINERA_LOGIN_CALLER_H
#define LINERA_LOGIN_CALLER_H

#include "login/login.h"

/* Each includes those before it. */
enum caller_rights { RIGHTS_NONE, RIGHTS_ROLE, RIGHTS_MONITOR, RIGHTS_ADMIN };

/* The credential that the caller presented. All from PROOF_PASSWORD on count as the role's
 * password. */
enum caller_proof {
    PROOF_NONE, /* it is trusted */
    PROOF_CERTIFICATE,
    PROOF_PASSWORD,
    PROOF_TOKEN,
    PROOF_OAUTH, /* a bearer token of an identity provider */
    PROOF_SESSION,
    PROOF_LINK,
};

const char *caller_proof_name(enum caller_proof proof);

struct caller {
    enum caller_rights rights;
    const char        *role; /* NULL: an operator without an account */
    enum caller_proof  proof;
    uint64_t           provider; /* who has checked the proof (auth/provider.h) */
    uint64_t proof_until_us; /* env_mono_us() at which the provider's verdict expires; 0: never */
    bool     is_cached;      /* from the credential cache: `account` is empty */
    struct login_account account;
};

struct caller_request {
    struct login_client client;
    const char         *authorization; /* the header; NULL: missing */

    bool needs_credential; /* trust does not suffice, and the caller must have a role */
    bool is_metrics; /* trust-or-password admits it without credentials, whoever has a password */
    bool takes_link; /* accept a console link, and consume it */
    /* While the accounts cannot be read, accept a token or a session that was verified within the
     * last hour. The caller then has the rights of a monitor at most. */
    bool takes_cached;
};

/* What follows "Bearer"; empty if the request has no such header. */
slice caller_bearer(const struct caller_request *r);

/* *out is in `a`, and has no rights after an error. INVALID_AUTHORIZATION, INVALID_PASSWORD: the
 * credentials are missing or refused. TOO_MANY_CONNECTIONS: too many attempts have failed. Other
 * errors: the accounts could not be read, or the identity provider is unavailable. */
status MAY_YIELD login_identify_caller(struct login *l, struct arena *a,
                                       const struct caller_request *r, struct caller *out)
    MUST_CHECK;

/* Apply the rules for t->database to a caller that has presented a credential. Replaces
 * login_begin(), and has its errors. The rule must name the provider that has checked the
 * credential. login_end() must follow. */
status MAY_YIELD login_enter_database(struct login *l, struct login_attempt *t,
                                      const struct caller *caller) MUST_CHECK;

/* The token with this id was revoked: do not accept it during an outage. */
void login_forget_token(struct login *l, const char *id);

#endif
