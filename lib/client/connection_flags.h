/* lib/client/connection_flags.h: the connection options that all client programs share.
 *
 * A node has an SQL address and a control plane address. A program that is given only the one that
 * it does not need asks the node for the other. */
#ifndef LINERA_CLIENT_CONNECTION_FLAGS_H
#define LINERA_CLIENT_CONNECTION_FLAGS_H

#include "base/arena.h"
#include "client/cli.h"

/* Initialize with zeroes. NULL means not specified. */
struct connection_flags {
    const char *url, *host, *port, *user, *database, *http, *certs;
    bool        prompts;
    char        found_host[300], found_port[8]; /* the strings above may point here */
};

enum { CONNECTION_OPTION_COUNT = 8 };

/* Entries for a table of options. `psql`: -h, -p and -d are free to mean what they do in psql. */
/* clang-format off */
#define CONNECTION_OPTIONS(f, psql)                                                                \
    {"url", 0, CLI_TEXT, "URL", "SQL connection URL: postgresql://user@host:port/db", NULL,        \
     &(f)->url},                                                                                   \
    {"host", (psql) ? 'h' : 0, CLI_TEXT, "HOST", "host of the node (default: 127.0.0.1)", NULL,    \
     &(f)->host},                                                                                  \
    {"port", (psql) ? 'p' : 0, CLI_TEXT, "PORT", "SQL port of the node (default: 5432)", NULL,     \
     &(f)->port},                                                                                  \
    {"user", 'U', CLI_TEXT, "ROLE", "role to connect as", NULL, &(f)->user},                       \
    {"dbname", (psql) ? 'd' : 0, CLI_TEXT, "DATABASE", "database to connect to", NULL,             \
     &(f)->database},                                                                              \
    {"http", 0, CLI_TEXT, "URL,...", "control plane addresses (default: LINERA_HTTP)", NULL,       \
     &(f)->http},                                                                                  \
    {"certs", 0, CLI_TEXT, "DIR", "certificate directory, for TLS (default: LINERA_CERTS)", NULL,  \
     &(f)->certs},                                                                                 \
    {"prompt", 'W', CLI_FLAG, NULL, "prompt for the role's password", NULL, &(f)->prompts}
/* clang-format on */

enum connection_need { CONNECTION_SQL, CONNECTION_CONTROL, CONNECTION_BOTH };

/* Prompt for the password, and put the credentials and --http into the environment, where connect.h
 * and control.h find them. Unless both addresses are needed, fill in the needed one from the other.
 * Call once, before any thread starts. Returns CLI_DONE, or prints an error and returns its exit
 * code. */
int connection_flags_apply(struct connection_flags *f, const char *program,
                           enum connection_need need);

/* Whether --url, --host or --port is given. */
bool connection_flags_name_server(const struct connection_flags *f);

/* A connection string for `url`, in which --host, --port, --user and --dbname override their parts.
 * It is `url` itself, which may be NULL, or is allocated in `a`. */
const char *connection_flags_merge(struct arena *a, const struct connection_flags *f,
                                   const char *url);

#endif
