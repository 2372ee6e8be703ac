/* lib/login/caller.h: who sends a request to the control plane. */
#ifndef LINERA_LOGIN_CALLER_H
#define LINERA_LOGIN_CALLER_H

#include "login/login.h"

/* Each includes those before it. */
enum caller_rights { RIGHTS_NONE, RIGHTS_ROLE, RIGHTS_MONITOR, RIGHTS_ADMIN };

struct caller {
    enum caller_rights rights;
    const char        *role; /* NULL: an operator without an account */
};

struct caller_request {
    struct login_client client;
    const char         *authorization; /* the header; NULL: there is none */
};

/* *out is in `a`, and has no rights after an error.
 * INVALID_AUTHORIZATION, INVALID_PASSWORD: the credentials are missing or refused.
 * TOO_MANY_CONNECTIONS: too many have failed. Other errors: the accounts could not be read. */
status MAY_YIELD login_identify_caller(struct login *l, struct arena *a,
                                       const struct caller_request *r, struct caller *out)
    MUST_CHECK;

#endif
