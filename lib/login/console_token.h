/* lib/login/console_token.h: console tokens: the sessions of the web console, and the one-time
 * links that open a session.
 *
 * A console token is 256 random bits that replace a role's password on one node. The node keeps
 * only their hashes, in memory, so a restart invalidates them. Each use reads the role again: a
 * token becomes invalid when its role is dropped or changes its password. */
#ifndef LINERA_LOGIN_CONSOLE_TOKEN_H
#define LINERA_LOGIN_CONSOLE_TOKEN_H

#include "login/caller.h"

#define CONSOLE_SESSION_US (UINT64_C(12) * 3600 * 1000 * 1000)
#define CONSOLE_LINK_US    (UINT64_C(15) * 60 * 1000 * 1000)

/* The strings are in the caller's arena. */
struct new_console_token {
    const char *secret, *role;
    uint64_t    expires_us; /* since 1970 */
};

/* Open a session for a caller that has a role. It expires no later than the verdict of the caller's
 * identity provider. If the table is full, the role with the most tokens loses the one that expires
 * first. */
struct new_console_token console_open_session(struct login *l, struct arena *a,
                                              const struct caller *caller);

/* Create a one-time link. `role` NULL: the first superuser. UNDEFINED_OBJECT: there is no such
 * role. WRONG_STATE: it may not log in. Other errors: the accounts could not be read. */
status MAY_YIELD console_make_link(struct login *l, struct arena *a, const struct caller_request *r,
                                   const char *role, struct new_console_token *out) MUST_CHECK;

/* Invalidate the token that the request presents. Needs no quorum. False: it presents no valid
 * one. */
bool console_token_end(struct login *l, const struct caller_request *r);

#endif
