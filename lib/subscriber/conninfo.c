#include "subscriber/conninfo.h"

#include <stdlib.h>

#include "base/ascii.h"
#include "auth/connection_string.h"

enum { TEXT_SIZE_MAX = 16 << 10, PORT_DEFAULT = 5432, TIMEOUT_S = 10 };

static status invalid(const char *what)
{
    return status_new(ST_SYNTAX_ERROR, "invalid connection string syntax: %s", what);
}

static status unsupported(const char *keyword)
{
    return status_new(ST_FEATURE_NOT_SUPPORTED,
                      "connection option \"%s\" is not supported in a subscription", keyword);
}

/* 0: it is not a port number. */
static uint16_t parse_port(const char *text)
{
    char         *end;
    unsigned long port = strtoul(text, &end, 10);

    return ascii_is_digit(text[0]) && *end == '\0' && port <= UINT16_MAX ? (uint16_t)port : 0;
}

/* ---- connection strings ---- */

/* Remove the option from the list. NULL if it is missing or empty. */
static char *take(struct arena *a, PQconninfoOption *all, const char *keyword)
{
    for (PQconninfoOption *o = all; o->keyword != NULL; o++) {
        if (strcmp(o->keyword, keyword) == 0 && o->val != NULL && o->val[0] != '\0') {
            char *value = arena_strdup(a, o->val);

            o->val[0] = '\0';
            return value;
        }
    }
    return NULL;
}

static const char *next_item(char **list)
{
    return *list != NULL ? cstr_or_null(strsep(list, ",")) : NULL;
}

static status take_hosts(struct arena *a, PQconninfoOption *all, struct conninfo *c)
{
    char  *names = take(a, all, "host"), *addresses = take(a, all, "hostaddr");
    char  *ports = take(a, all, "port");
    bool   has_one_port = ports == NULL || strchr(ports, ',') == NULL;
    size_t capacity = 0;

    do {
        struct source_host h = {.name = next_item(&names), .address = next_item(&addresses)};
        bool               lacks_port = !has_one_port && ports == NULL;
        const char        *port = has_one_port ? ports : next_item(&ports);

        h.address = h.address != NULL ? h.address : h.name != NULL ? h.name : "localhost";
        h.name = h.name != NULL ? h.name : h.address;
        h.port = port != NULL ? parse_port(port) : PORT_DEFAULT;
        if (h.port == 0 || lacks_port)
            return invalid("each host needs a port number");
        ARENA_GROW(a, c->hosts, c->host_count, capacity);
        c->hosts[c->host_count++] = h;
    } while (names != NULL || addresses != NULL);
    return has_one_port || ports == NULL ? STATUS_OK : invalid("there are more ports than hosts");
}

/* *out is the position of the value in `names`, which end with NULL. */
static status take_choice(struct arena *a, PQconninfoOption *all, const char *keyword,
                          const char *const *names, size_t *out)
{
    const char *value = take(a, all, keyword);

    for (size_t i = 0; value != NULL && names[i] != NULL; i++) {
        if (strcmp(value, names[i]) == 0) {
            *out = i;
            return STATUS_OK;
        }
    }
    return value == NULL ? STATUS_OK : invalid(arena_printf(a, "unknown %s", keyword));
}

static status take_choices(struct arena *a, PQconninfoOption *all, struct conninfo *c)
{
    static const char *const modes[] = {"disable",   "allow",       "prefer", "require",
                                        "verify-ca", "verify-full", NULL};
    static const char *const bindings[] = {"require", "prefer", "disable", NULL};
    static const char *const kinds[] = {"any",     "read-write",     "read-only", "primary",
                                        "standby", "prefer-standby", NULL};
    size_t                   mode = SSL_PREFER, binding = 1, kind = SERVER_ANY;

    c->trusts_system = c->root_file != NULL && strcmp(c->root_file, "system") == 0;
    if (c->trusts_system)
        mode = SSL_VERIFY_FULL;
    TRY_RETURN(take_choice(a, all, "sslmode", modes, &mode));
    TRY_RETURN(take_choice(a, all, "channel_binding", bindings, &binding));
    TRY_RETURN(take_choice(a, all, "target_session_attrs", kinds, &kind));
    c->ssl_mode = (enum ssl_mode)mode;
    c->binds_channel = binding == 0;
    c->server_kind = kind <= SERVER_STANDBY ? (enum server_kind)kind : SERVER_ANY;
    return c->trusts_system && c->ssl_mode != SSL_VERIFY_FULL
               ? invalid("sslrootcert=system needs sslmode=verify-full")
               : STATUS_OK;
}

/* Options that tune the connection may be ignored, but not those that demand something of it. */
static bool may_ignore(const PQconninfoOption *o)
{
    static const char *const prefixes[] = {"keepalives",
                                           "tcp_user_timeout",
                                           "replication",
                                           "client_encoding",
                                           "sslcompression",
                                           "sslsni",
                                           "fallback_application_name"};

    for (size_t i = 0; i < ARRAY_LEN(prefixes); i++)
        if (strncmp(o->keyword, prefixes[i], strlen(prefixes[i])) == 0)
            return true;
    return o->val == NULL || o->val[0] == '\0' || strcmp(o->val, "disable") == 0 ||
           strcmp(o->val, "prefer") == 0;
}

static status take_all(struct arena *a, PQconninfoOption *all, struct conninfo *c)
{
    const char *timeout = take(a, all, "connect_timeout");
    uint64_t    seconds = timeout != NULL ? parse_port(timeout) : 0;

    *c = (struct conninfo){.user = take(a, all, "user"),
                           .password = take(a, all, "password"),
                           .database = take(a, all, "dbname"),
                           .application = take(a, all, "application_name"),
                           .options = take(a, all, "options"),
                           .root_file = take(a, all, "sslrootcert"),
                           .certificate_file = take(a, all, "sslcert"),
                           .key_file = take(a, all, "sslkey"),
                           .timeout_us = (seconds != 0 ? seconds : TIMEOUT_S) * 1000 * 1000};
    TRY_RETURN(take_hosts(a, all, c));
    TRY_RETURN(take_choices(a, all, c));
    for (const PQconninfoOption *o = all; o->keyword != NULL; o++)
        if (!may_ignore(o))
            return unsupported(o->keyword);
    return STATUS_OK;
}

status conninfo_parse(struct arena *a, const char *text, struct conninfo *out)
{
    PQconninfoOption *all;
    const char       *unknown;
    status            st;

    if (strlen(text) > TEXT_SIZE_MAX)
        return status_too_large("the connection string", strlen(text), TEXT_SIZE_MAX);
    all = connection_string_parse(a, text, &unknown);
    if (unknown != NULL)
        return unsupported(unknown);
    if (all == NULL)
        return invalid("expected libpq's keyword=value pairs, or a postgresql:// URI");
    st = take_all(a, all, out);
    PQconninfoFree(all);
    return st;
}

/* ---- allowed sources ---- */

/* *port is 0 if any is allowed. */
static bool parse_source(const char *text, slice *host, uint16_t *port)
{
    bool        has_brackets = text[0] == '[';
    const char *end = strchrnul(text, has_brackets ? ']' : ':');

    *host = slice_make(text + has_brackets, (size_t)(end - text) - has_brackets);
    if (has_brackets && *end++ != ']')
        return false;
    *port = *end == ':' ? parse_port(end + 1) : 0;
    return host->size > 0 && strpbrk(text, "*,@ ") == NULL && (*end == '\0' || *port != 0);
}

status allowed_sources_check(const struct allowed_sources *s)
{
    for (size_t i = 0; i < s->count; i++)
        if (!parse_source(s->items[i], &(slice){0}, &(uint16_t){0}))
            return status_new(ST_CONFIG_ERROR, "--subscribe-from expects one HOST or HOST:PORT");
    return STATUS_OK;
}

static bool is_allowed(const struct source_host *h, const struct allowed_sources *allowed)
{
    slice    host;
    uint16_t port;

    for (size_t i = 0; i < allowed->count; i++)
        if (parse_source(allowed->items[i], &host, &port) && slice_eq_cstr(host, h->address) &&
            (port == 0 || port == h->port))
            return true;
    return false;
}

status conninfo_check_allowed(const struct conninfo *c, const struct allowed_sources *allowed)
{
    for (size_t i = 0; i < c->host_count; i++)
        if (!is_allowed(&c->hosts[i], allowed))
            return status_hint(
                status_new(ST_INSUFFICIENT_PRIVILEGE,
                           "this node may not connect to the host and port of the subscription"),
                "Start all nodes with --subscribe-from HOST:PORT for each host, spelled as in the "
                "connection string.");
    return STATUS_OK;
}
