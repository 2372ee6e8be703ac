/* lib/client/credentials.h: locating client certificates and secrets. Secrets never come from argv,
 * which other users of the machine can read. */
#ifndef LINERA_CLIENT_CREDENTIALS_H
#define LINERA_CLIENT_CREDENTIALS_H

#include <limits.h>

#include "base/buf.h"
#include "base/status.h"

#define CERTS_VARIABLE    "LINERA_CERTS"
#define PASSWORD_VARIABLE "LINERA_PASSWORD"
#define USER_VARIABLE     "LINERA_USER"

#define CERTIFICATE_ADVICE "create a new one with \"linera-admin cert create-client\""

/* File paths; empty if the file is missing. */
struct certificate_files {
    char authority[PATH_MAX], certificate[PATH_MAX], key[PATH_MAX];
    char user[NAME_MAX]; /* the role that the certificate is for */
};

/* Find ca.crt, and client.USER.crt with its key, in the directory given by --certs or LINERA_CERTS.
 * If `user` is NULL, use the certificate of the operating system user, or else the only one
 * there. */
void credentials_find(const char *user, struct certificate_files *out);

/* INVALID_AUTHORIZATION, with advice: the client certificate in this file has expired. A file that
 * cannot be read is no error. */
status credentials_check_expiry(const char *path) MUST_CHECK;

/* Append the first line of a file, without a byte-order mark or the newline. CONFIG_ERROR: the file is unreadable or in UTF-16, or
 * the line is empty or too long. The error for an unreadable file names `origin` (a flag or
 * variable), because `path` may be the secret itself. */
status credentials_read_secret(const char *path, const char *origin, struct buf *out) MUST_CHECK;
/* Append the value of `variable`, or else the secret in the file that `variable`_FILE names, if
 * any. */
status credentials_get_secret(const char *variable, struct buf *out) MUST_CHECK;

#endif
