/* lib/control/guard.h: access control for the control plane: cross-site checks, authentication and
 * privileges (docs/design/16-security.md). */
#ifndef LINERA_CONTROL_GUARD_H
#define LINERA_CONTROL_GUARD_H

#include "control/call.h"
#include "login/caller.h"

/* Refuse possible DNS rebinding and cross-site request forgery: INSUFFICIENT_PRIVILEGE. */
status guard_site(const struct control_plane *p, const struct http_request *r) MUST_CHECK;

/* The credentials that the request presents, and those that its operation accepts. Borrows from
 * both. */
struct caller_request guard_credentials(const struct call *c);

/* Identify the caller, set c->caller, role and is_admin, and check the operation's privilege.
 * Errors are those of login_identify_caller(), and INSUFFICIENT_PRIVILEGE, also if the caller is a
 * page of another site. */
status MAY_YIELD guard_caller(struct call *c) MUST_CHECK;

/* A bearer token, in the call's arena, with which only this job can be read, and only at this node.
 * It replaces the previous one. */
const char *guard_make_restore_token(struct call *c, uint64_t job);

#endif
