/* lib/auth/saslprep.h: the form in which a password is hashed (RFC 4013). Any thread. */
#ifndef LINERA_AUTH_SASLPREP_H
#define LINERA_AUTH_SASLPREP_H

#include <unicode/utypes.h>

#include "auth/password.h"

enum saslprep_kind {
    /* libpq and PostgreSQL look for prohibited characters and mixed directions before they
     * normalize, and normalize as the newest Unicode does. */
    SASLPREP_LIBPQ,
    SASLPREP_RFC, /* they are looked for afterwards, and Unicode is 3.2 */
};

enum { SASLPREP_SIZE_MAX = 11 * PASSWORD_SIZE_MAX /* NFKC's largest expansion */ };

/* Holds the password in clear: the caller wipes it. */
struct saslprep_room {
    UChar wide[PASSWORD_SIZE_MAX], normal[SASLPREP_SIZE_MAX];
    char  prepared[SASLPREP_SIZE_MAX];
};

/* The result lies in `room`. A password that the profile refuses comes back as it is. */
slice saslprep(enum saslprep_kind kind, slice password, struct saslprep_room *room);

#endif
