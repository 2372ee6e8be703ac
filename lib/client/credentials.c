#include "client/credentials.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include <openssl/pem.h>

#include "auth/jwt.h"
#include "auth/password.h"
#include "base/text_file.h"

static bool take_certificate(const char *dir, slice user, struct certificate_files *out)
{
    snprintf(out->user, sizeof out->user, "%.*s", SLICE_FMT(user));
    snprintf(out->certificate, sizeof out->certificate, "%s/client.%.*s.crt", dir, SLICE_FMT(user));
    snprintf(out->key, sizeof out->key, "%s/client.%.*s.key", dir, SLICE_FMT(user));
    if (access(out->certificate, R_OK) == 0 && access(out->key, R_OK) == 0)
        return true;
    out->user[0] = out->certificate[0] = out->key[0] = '\0';
    return false;
}

static int is_client_certificate(const struct dirent *e)
{
    return fnmatch("client.?*.crt", e->d_name, 0) == 0;
}

static void take_only_certificate(const char *dir, struct certificate_files *out)
{
    struct dirent **found = NULL;
    int             count = scandir(dir, &found, is_client_certificate, NULL);

    if (count == 1) {
        const char *user = found[0]->d_name + strlen("client.");

        take_certificate(dir, slice_make(user, strlen(user) - strlen(".crt")), out);
    }
    for (int i = 0; i < count; i++)
        free(found[i]);
    free(found);
}

void credentials_find(const char *user, struct certificate_files *out)
{
    const char   *dir = getenv(CERTS_VARIABLE);
    struct passwd entry, *me = NULL;
    char          texts[4096];

    *out = (struct certificate_files){0};
    if (dir == NULL || dir[0] == '\0')
        return;
    snprintf(out->authority, sizeof out->authority, "%s/ca.crt", dir);
    if (user != NULL) {
        take_certificate(dir, slice_cstr(user), out);
        return;
    }
    getpwuid_r(geteuid(), &entry, texts, sizeof texts, &me);
    if (me == NULL || !take_certificate(dir, slice_cstr(me->pw_name), out))
        take_only_certificate(dir, out);
}

status credentials_check_expiry(const char *path)
{
    FILE     *f = fopen(path, "re");
    X509     *x = f != NULL ? PEM_read_X509(f, NULL, NULL, NULL) : NULL;
    struct tm end;
    bool      has_expired = x != NULL && X509_cmp_current_time(X509_get0_notAfter(x)) < 0 &&
                       ASN1_TIME_to_tm(X509_get0_notAfter(x), &end) == 1;
    char date[32];

    X509_free(x);
    if (f != NULL)
        fclose(f);
    if (!has_expired)
        return STATUS_OK;
    strftime(date, sizeof date, "%Y-%m-%dT%H:%M:%SZ", &end);
    return status_hint(status_new(ST_INVALID_AUTHORIZATION,
                                  "the client certificate \"%s\" expired at %s", path, date),
                       CERTIFICATE_ADVICE);
}

static status read_first_line(const char *path, const char *origin, size_t size_max,
                              struct buf *out)
{
    FILE  *f = fopen(path, "re");
    char   line[JWT_SIZE_MAX + 4]; /* a byte-order mark, and one byte too many */
    size_t size = 0;
    slice  secret;
    status st;

    if (f == NULL)
        return status_new(ST_CONFIG_ERROR, "could not read the file specified by %s: %s", origin,
                          strerror(errno));
    setbuf(f, NULL); /* leaves no copy in a stdio buffer */
    for (int c; size < sizeof line && (c = getc(f)) != EOF && c != '\n' && c != '\r';)
        line[size++] = (char)c;
    fclose(f);
    secret = text_file_body(slice_make(line, size));
    st = status_wrap(text_file_check_narrow(secret), "%s", path);
    if (st_ok(st) && (secret.size == 0 || secret.size > size_max))
        st = status_new(ST_CONFIG_ERROR, "the first line of \"%s\" must be 1 to %zu bytes long",
                        path, size_max);
    if (st_ok(st))
        buf_append(out, secret.data, MIN(secret.size, sizeof line)); /* gcc sees no bound */
    explicit_bzero(line, sizeof line);
    return st;
}

status credentials_read_secret(const char *path, const char *origin, struct buf *out)
{
    return read_first_line(path, origin, PASSWORD_SIZE_MAX, out);
}

/* The secret may be an OAuth token, which is longer than a password. */
status credentials_get_secret(const char *variable, struct buf *out)
{
    SCOPED(buf) struct buf name = {0};
    const char            *value = getenv(variable);

    if (value != NULL && value[0] != '\0') {
        buf_append_cstr(out, value);
        return STATUS_OK;
    }
    buf_printf(&name, "%s_FILE", variable);
    value = getenv(buf_cstr(&name));
    return value != NULL && value[0] != '\0'
               ? read_first_line(value, buf_cstr(&name), JWT_SIZE_MAX, out)
               : STATUS_OK;
}
