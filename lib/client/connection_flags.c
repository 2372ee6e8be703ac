#include "client/connection_flags.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/connect.h"
#include "client/control.h"

enum { LOOKUP_TIMEOUT_US = CONNECT_TIMEOUT_S * 1000 * 1000 };

bool connection_flags_name_server(const struct connection_flags *f)
{
    return f->url != NULL || f->host != NULL || f->port != NULL;
}

/* ---- connection strings ---- */

static void put_pair(struct buf *out, const char *keyword, const char *value)
{
    if (value == NULL)
        return;
    buf_printf(out, "%s='", keyword);
    for (; *value != '\0'; value++)
        buf_printf(out, "%s%c", *value == '\'' || *value == '\\' ? "\\" : "", *value);
    buf_append_cstr(out, "' ");
}

const char *connection_flags_merge(struct arena *a, const struct connection_flags *f,
                                   const char *url)
{
    SCOPED(buf) struct buf text = {0};

    if (f->host == NULL && f->port == NULL && f->user == NULL && f->database == NULL)
        return url;
    if (url != NULL && connect_is_url(url)) {
        PQconninfoOption *options = PQconninfoParse(url, NULL);

        if (options == NULL)
            return url; /* connecting reports what is wrong with it */
        for (const PQconninfoOption *o = options; o->keyword != NULL; o++)
            put_pair(&text, o->keyword, o->val);
        PQconninfoFree(options);
    } else {
        put_pair(&text, "dbname", cstr_or_null(url));
    }
    put_pair(&text, "host", f->host); /* the last value of a keyword wins */
    put_pair(&text, "port", f->port);
    put_pair(&text, "user", f->user);
    put_pair(&text, "dbname", f->database);
    return arena_strdup(a, buf_cstr(&text));
}

/* ---- one address from the other ----
 * Only the port comes from the node. The host that it reports may be a loopback address, which
 * would lead to another cluster on the client's machine. */

static status take_port(struct connection_flags *f, const char *address)
{
    const char *colon = address != NULL ? strrchr(address, ':') : NULL;

    if (colon == NULL)
        return status_new(ST_CANNOT_CONNECT_NOW,
                          "the node is starting, or the role is not a member of pg_monitor");
    snprintf(f->found_port, sizeof f->found_port, "%s", colon + 1);
    return STATUS_OK;
}

/* The control plane gets the same role and password as the SQL connection. */
static status ask_for_http(struct connection_flags *f, PGconn *conn)
{
    PGresult *r;
    status    st;

    if (PQstatus(conn) != CONNECTION_OK)
        return connect_failure(conn);
    TRY_RETURN(
        connect_query(conn, "SELECT http_address FROM linera_catalog.nodes WHERE is_self", &r));
    st = take_port(f, PQntuples(r) == 1 ? PQgetvalue(r, 0, 0) : NULL);
    PQclear(r);
    TRY_RETURN(st);
    snprintf(f->found_host, sizeof f->found_host,
             strchr(PQhost(conn), ':') != NULL ? "[%s]:%s" : "%s:%s", PQhost(conn), f->found_port);
    f->http = f->found_host;
    setenv(USER_VARIABLE, PQuser(conn), 1);
    if (PQconnectionUsedPassword(conn))
        setenv(PASSWORD_VARIABLE, PQpass(conn), 1);
    return STATUS_OK;
}

static status find_http(struct connection_flags *f, const char *program)
{
    SCOPED(buf) struct buf password = {0};
    struct connect_target  t = {.program = program,
                                .url = f->url,
                                .host = f->host,
                                .port = f->port,
                                .user =
                                   f->url != NULL ? f->user : cstr_or_null(getenv(USER_VARIABLE)),
                                .database = f->database};
    PGconn                *conn;
    status                 st;

    TRY_RETURN(credentials_get_secret(PASSWORD_VARIABLE, &password));
    t.password = cstr_or_null(buf_cstr(&password));
    conn = connect_attempt(&t);
    st = conn != NULL ? ask_for_http(f, conn) : STATUS_OOM;
    PQfinish(conn);
    if (st_ok(st))
        return st;
    return status_hint(status_wrap(st, "could not ask the node for its control plane address"),
                       "specify that address with --http");
}

static const char *own_sql_address(const cJSON *document)
{
    const cJSON *node;

    cJSON_ArrayForEach(node, cJSON_GetObjectItem(document, "nodes"))
    {
        if (cJSON_Compare(cJSON_GetObjectItem(node, "id"), cJSON_GetObjectItem(document, "node"),
                          true))
            return cJSON_GetStringValue(cJSON_GetObjectItem(node, "sql"));
    }
    return NULL;
}

static status find_sql(struct connection_flags *f)
{
    struct control *c;
    cJSON          *document = NULL;
    status          st;

    TRY_RETURN(control_open(f->http, &c));
    st = control_call(c, "GET", "/api/v1/cluster", NULL, LOOKUP_TIMEOUT_US, &document);
    if (st_ok(st))
        st = take_port(f, own_sql_address(document));
    control_current_host(c, f->found_host, sizeof f->found_host);
    f->host = f->found_host;
    f->port = f->found_port;
    cJSON_Delete(document);
    control_close(c);
    return status_wrap(st, "could not ask the node for its SQL address");
}

/* ---- credentials ---- */

static void export(const char *variable, const char *value)
{
    if (value != NULL)
        setenv(variable, value, 1);
}

int connection_flags_apply(struct connection_flags *f, const char *program,
                           enum connection_need need)
{
    const char *password = f->prompts && isatty(STDIN_FILENO) ? getpass("Password: ") : NULL;
    bool        names_server = connection_flags_name_server(f);
    status      st = STATUS_OK;

    if (f->prompts && password == NULL)
        return cli_usage_error(program, "cannot prompt for the password without a terminal; set %s",
                               need == CONNECTION_CONTROL ? PASSWORD_VARIABLE "_FILE"
                                                          : "PGPASSFILE");
    if (need == CONNECTION_CONTROL && f->database != NULL && !names_server)
        return cli_usage_error(program, "--dbname requires --url, --host or --port");
    export(CERTS_VARIABLE, f->certs);
    export("PGPASSWORD", password);
    if (need != CONNECTION_SQL || f->http != NULL) {
        export(USER_VARIABLE, f->user);
        export(PASSWORD_VARIABLE, password);
    }
    if (need == CONNECTION_CONTROL && f->http == NULL && names_server)
        st = find_http(f, program);
    else if (need == CONNECTION_SQL && f->http != NULL && !names_server)
        st = find_sql(f);
    export("LINERA_HTTP", f->http);
    return st_ok(st) ? CLI_DONE : cli_fail(program, st);
}
