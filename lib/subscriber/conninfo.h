/* lib/subscriber/conninfo.h: connection strings, in libpq's two forms. Unlike in libpq, nothing comes
 * from the environment or from files in the home directory. */
#ifndef LINERA_SUBSCRIBER_CONNINFO_H
#define LINERA_SUBSCRIBER_CONNINFO_H

#include "base/arena.h"
#include "subscriber/subscriber.h"

enum ssl_mode { SSL_DISABLE, SSL_ALLOW, SSL_PREFER, SSL_REQUIRE, SSL_VERIFY_CA, SSL_VERIFY_FULL };

/* target_session_attrs */
enum server_kind {
    SERVER_ANY,
    SERVER_READ_WRITE,
    SERVER_READ_ONLY,
    SERVER_PRIMARY,
    SERVER_STANDBY
};

struct source_host {
    const char *name;    /* for TLS */
    const char *address; /* to connect to: hostaddr, or else the name */
    uint16_t    port;
};

/* Strings that were not given are NULL. */
struct conninfo {
    struct source_host *hosts;
    size_t              host_count;
    const char         *user, *password, *database, *application, *options;
    enum ssl_mode       ssl_mode;
    const char         *root_file, *certificate_file, *key_file;
    bool                trusts_system; /* sslrootcert=system */
    bool                binds_channel; /* channel_binding=require */
    enum server_kind    server_kind;
    uint64_t            timeout_us; /* for each host */
};

/* Into `a`. No error quotes the text. SYNTAX_ERROR, FEATURE_NOT_SUPPORTED. */
status conninfo_parse(struct arena *a, const char *text, struct conninfo *out) MUST_CHECK;
/* INSUFFICIENT_PRIVILEGE: one of its hosts is not allowed. */
status conninfo_check_allowed(const struct conninfo *c, const struct allowed_sources *allowed)
    MUST_CHECK;

#endif
