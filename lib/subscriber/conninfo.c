#include "subscriber/conninfo.h"

#include <libpq-fe.h>
#include <stdlib.h>

#include "base/ascii.h"

enum { TEXT_SIZE_MAX = 16 << 10, PORT_DEFAULT = 5432, TIMEOUT_S = 10 };

static status invalid(const char *what)
{
    return status_new(ST_SYNTAX_ERROR, "invalid connection string syntax: %s", what);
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

static status take_ssl_mode(const char *text, enum ssl_mode *out)
{
    static const char *const names[] = {"disable", "allow",     "prefer",
                                        "require", "verify-ca", "verify-full"};

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        *out = (enum ssl_mode)i;
        if (strcmp(text != NULL ? text : "prefer", names[i]) == 0)
            return STATUS_OK;
    }
    return invalid("unknown sslmode");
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
           strcmp(o->val, "prefer") == 0 || strcmp(o->val, "any") == 0;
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
    TRY_RETURN(take_ssl_mode(take(a, all, "sslmode"), &c->ssl_mode));
    for (const PQconninfoOption *o = all; o->keyword != NULL; o++)
        if (!may_ignore(o))
            return status_new(ST_FEATURE_NOT_SUPPORTED,
                              "connection option \"%s\" is not supported in a subscription",
                              o->keyword);
    return STATUS_OK;
}

status conninfo_parse(struct arena *a, const char *text, struct conninfo *out)
{
    PQconninfoOption *all;
    status            st;

    if (strlen(text) > TEXT_SIZE_MAX)
        return status_too_large("the connection string", strlen(text), TEXT_SIZE_MAX);
    all = PQconninfoParse(text, NULL); /* its message may quote the password */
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
