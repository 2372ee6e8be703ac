/* lib/client/credentials.h: where programs find certificates and secrets. No secret comes from argv,
 * which other users of the machine can read. */
#ifndef LINERA_CLIENT_CREDENTIALS_H
#define LINERA_CLIENT_CREDENTIALS_H

#include <limits.h>

#include "base/buf.h"
#include "base/status.h"

#define CERTS_VARIABLE    "LINERA_CERTS"
#define PASSWORD_VARIABLE "LINERA_PASSWORD"
#define USER_VARIABLE     "LINERA_USER"

/* Paths; an empty one is missing. */
struct certificate_files {
    char authority[PATH_MAX], certificate[PATH_MAX], key[PATH_MAX];
    char user[NAME_MAX]; /* whose certificate it is */
};

/* The files in the directory that --certs or LINERA_CERTS names: ca.crt, and client.USER.crt with its
 * key. With `user` NULL that of the system's user, or else the only one. */
void credentials_find(const char *user, struct certificate_files *out);

/* Append the first line of a file, without its end. CONFIG_ERROR: it is unreadable, empty or too long.
 * If it is unreadable, the error names `origin`, a flag or variable: `path` may be the secret itself. */
status credentials_read_secret(const char *path, const char *origin, struct buf *out) MUST_CHECK;
/* Append the value of `variable`, or else the secret in the file that `variable`_FILE names, if any. */
status credentials_get_secret(const char *variable, struct buf *out) MUST_CHECK;

#endif
