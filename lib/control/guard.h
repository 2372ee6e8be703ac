/* lib/control/guard.h: which requests reach a handler (docs/design/16-security.md). */
#ifndef LINERA_CONTROL_GUARD_H
#define LINERA_CONTROL_GUARD_H

#include "control/call.h"
#include "login/caller.h"

/* Refuse what a web page of another site may have sent: INSUFFICIENT_PRIVILEGE. */
status guard_site(const struct control_plane *p, const struct http_request *r) MUST_CHECK;

/* What the request shows, and what its operation takes. Borrows from both. */
struct caller_request guard_credentials(const struct call *c);

/* Identify the caller, set c->caller, role and is_admin, and check the operation's privilege. Errors are
 * those of login_identify_caller(), and INSUFFICIENT_PRIVILEGE, also if the caller is a page of another site. */
status MAY_YIELD guard_caller(struct call *c) MUST_CHECK;

#endif
