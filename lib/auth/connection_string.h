/* lib/auth/connection_string.h: parses libpq's connection strings without revealing a password. */
#ifndef LINERA_AUTH_CONNECTION_STRING_H
#define LINERA_AUTH_CONNECTION_STRING_H

#include <libpq-fe.h>

#include "base/arena.h"

/* As PQconninfoParse(), whose message may quote the password. If the result is NULL because the
 * installed libpq lacks an option, *unknown is its name, in `a`; otherwise it is NULL. */
PQconninfoOption *connection_string_parse(struct arena *a, const char *text, const char **unknown);

/* NULL if the option is missing or empty. `options` may be NULL. */
const char *connection_string_value(const PQconninfoOption *options, const char *keyword);

#endif
