/* lib/login/pass.h: sessions of the console, and the links that open one.
 *
 * Both are *passes*: 256 random bits that stand in for a role's password at one node. The node keeps
 * their hashes in memory, so a restart ends them. Each use reads the role again: a pass ends with
 * its role, and with the password that the role had when the pass was made. */
#ifndef LINERA_LOGIN_PASS_H
#define LINERA_LOGIN_PASS_H

#include "login/caller.h"

#define PASS_SESSION_US (UINT64_C(12) * 3600 * 1000 * 1000)
#define PASS_LINK_US    (UINT64_C(15) * 60 * 1000 * 1000)

/* The texts are in the caller's arena. */
struct new_pass {
    const char *secret, *role;
    uint64_t    expires_us; /* since 1970 */
};

/* A session for a caller that has a role. If there is no room, the role with the most passes loses
 * the one that would end first. */
struct new_pass pass_open_session(struct login *l, struct arena *a, const struct caller *caller);

/* A link, which works once. `role` NULL: the first superuser. UNDEFINED_OBJECT: there is no such
 * role. WRONG_STATE: it may not log in. Other errors: the accounts could not be read. */
status MAY_YIELD pass_make_link(struct login *l, struct arena *a, const struct caller_request *r,
                                const char *role, struct new_pass *out) MUST_CHECK;

/* End the pass that the request shows. Needs no quorum. False: it shows no valid one. */
bool pass_end(struct login *l, const struct caller_request *r);

#endif
