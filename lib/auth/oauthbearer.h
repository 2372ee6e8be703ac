/* lib/auth/oauthbearer.h: the server's side of the SASL mechanism OAUTHBEARER (RFC 7628).
 *
 * The client sends one message. If the server does not accept it, the server sends a challenge that
 * names the issuer, the client acknowledges it, and the login fails. A client without
 * a token uses that failure for *discovery*: it learns where to get one, and reconnects. */
#ifndef LINERA_AUTH_OAUTHBEARER_H
#define LINERA_AUTH_OAUTHBEARER_H

#include "auth/provider.h"

#define OAUTHBEARER "OAUTHBEARER"

/* *token borrows from `message`, and is empty for discovery. PROTOCOL_VIOLATION, which does not
 * quote the message. */
status oauthbearer_parse(slice message, slice *token) MUST_CHECK;

/* The challenge, in `a`. */
const char *oauthbearer_challenge(struct arena *a, const struct oauth_options *o);

#endif
