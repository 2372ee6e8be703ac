#include "client/connect.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "client/nearest.h"
#include "env/system_file.h"
#include "sql/catalog/descriptor.h"

#define HOST_DEFAULT     "127.0.0.1"
#define DATABASE_DEFAULT "defaultdb"

bool connect_is_url(const char *text)
{
    return strstr(text, "://") != NULL || strchr(text, '=') != NULL;
}

static const char *url_of(const struct connect_target *t)
{
    return t->url != NULL || t->host != NULL || t->port != NULL ? t->url : getenv("LINERA_URL");
}

static bool is_set(const char *value)
{
    return value != NULL && *value != '\0';
}

/* Append the keyword's value from the URL, or else from libpq's environment variable. */
static void put_named(const char *url, const char *keyword, struct buf *out)
{
    PQconninfoOption *options =
        PQconninfoParse(url != NULL && connect_is_url(url) ? url : "", NULL);

    for (const PQconninfoOption *o = options; o != NULL && o->keyword != NULL; o++) {
        const char *value = is_set(o->val) || o->envvar == NULL ? o->val : getenv(o->envvar);

        if (strcmp(o->keyword, keyword) == 0 && value != NULL)
            buf_append_cstr(out, value);
    }
    PQconninfoFree(options);
}

static bool is_named(const char *url, const char *keyword)
{
    SCOPED(buf) struct buf value = {0};

    put_named(url, keyword, &value);
    return value.size > 0;
}

static bool names_host(const struct connect_target *t)
{
    const char *url = url_of(t);

    return is_set(t->host) || is_named(url, "host") || is_named(url, "hostaddr") ||
           is_named(url, "service");
}

static bool names_database(const struct connect_target *t)
{
    const char *url = url_of(t);

    return is_set(t->database) || (is_set(url) && !connect_is_url(url)) ||
           is_named(url, "dbname") || is_named(url, "service");
}

/* Returns the role to log in as, if the target or its certificate decides that; otherwise NULL. */
static const char *find_certificates(const struct connect_target *t, struct certificate_files *out)
{
    SCOPED(buf) struct buf user = {0};

    if (t->user != NULL)
        buf_append_cstr(&user, t->user);
    else
        put_named(url_of(t), "user", &user);
    credentials_find(user.size > 0 ? buf_cstr(&user) : NULL, out);
    return is_set(out->user) ? out->user : t->user;
}

static const char *unless_named(const char *url, const char *keyword, const char *value)
{
    return is_set(value) && !is_named(url, keyword) ? value : NULL;
}

/* libpq knows sslrootcert=system from version 16 on. */
static bool needs_system_roots(const char *url)
{
    SCOPED(buf) struct buf value = {0};

    put_named(url, "sslrootcert", &value);
    return PQlibVersion() < 160000 && slice_eq_cstr(buf_slice(&value), "system");
}

void connect_words(const struct connect_target *t, struct connect_words *out)
{
    const struct certificate_files *files = &out->certificates;
    const char       *url = url_of(t), *user = find_certificates(t, &out->certificates);
    bool              trusts_system = needs_system_roots(url);
    /* Later words override earlier ones. Only the first dbname that is not NULL may be a URL. */
    const char *const words[CONNECT_WORDS][2] = {
        {"dbname", url != NULL ? url : ""},
        {"host", names_host(t) ? t->host : HOST_DEFAULT},
        {"port", t->port},
        {"user", user},
        {"dbname", t->database},
        {"password", t->password},
        {"sslmode", unless_named(url, "sslmode",
                                 is_set(files->authority) || trusts_system ? "verify-full" : NULL)},
        {"sslrootcert", trusts_system ? system_root_certificates()
                                      : unless_named(url, "sslrootcert", files->authority)},
        {"sslcert", unless_named(url, "sslcert", files->certificate)},
        {"sslkey", is_named(url, "sslcert") ? NULL : unless_named(url, "sslkey", files->key)},
        {"replication", t->replication ? "database" : NULL},
        {"fallback_application_name", t->program},
        {"connect_timeout", unless_named(url, "connect_timeout", "10")},
        {NULL, NULL},
    };
    _Static_assert(CONNECT_TIMEOUT_S == 10, "keep connect_timeout above in sync");

    for (size_t i = 0; i < CONNECT_WORDS; i++) {
        out->names[i] = words[i][0];
        out->values[i] = words[i][1];
    }
}

static PGconn *connect_once(const struct connect_target *t)
{
    struct connect_words w;

    connect_words(t, &w);
    return PQconnectdbParams(w.names, w.values, 1);
}

/* libpq does not report the SQLSTATE of a refused connection, so this matches the message. */
static bool lacks_database(const PGconn *conn)
{
    SCOPED(buf) struct buf message = {0};

    if (PQstatus(conn) == CONNECTION_OK || PQdb(conn) == NULL)
        return false;
    buf_printf(&message, "database \"%s\" does not exist", PQdb(conn));
    return strstr(PQerrorMessage(conn), buf_cstr(&message)) != NULL;
}

/* A new store creates a database named after its bootstrap superuser, for psql. That user's scripts
 * rely on defaultdb when they specify no database. */
static bool is_in_bootstrap_user_database(PGconn *conn)
{
    if (PQstatus(conn) != CONNECTION_OK || strcmp(PQdb(conn), "postgres") == 0)
        return false;

    SCOPED(buf) struct buf query = {0};

    buf_printf(&query,
               "SELECT FROM pg_catalog.pg_database WHERE oid = %d AND datname = "
               "pg_catalog.current_database()",
               OID_DATABASE_BOOTSTRAP);
    PGresult *r = PQexec(conn, buf_cstr(&query));
    bool      found = PQntuples(r) == 1;

    PQclear(r);
    return found;
}

static bool has_user_relations(PGconn *conn)
{
    SCOPED(buf) struct buf query = {0};

    buf_printf(&query,
               "SELECT FROM pg_catalog.pg_class WHERE oid >= %d AND relpersistence <> 't' LIMIT 1",
               OID_FIRST_USER);
    PGresult *r = PQexec(conn, buf_cstr(&query));
    bool      found = PQntuples(r) == 1;

    PQclear(r);
    return found;
}

void connect_explain_default(const char *program, const PGconn *conn)
{
    fprintf(stderr,
            "%s: connected to database \"%s\"; psql and pg_dump default to \"%s\", which also "
            "contains tables; use -d to select a database\n",
            program, PQdb(conn), PQuser(conn));
}

/* The target may borrow from the buffers afterwards. */
static void prefer_nearest(struct connect_target *t, struct buf *hosts, struct buf *ports)
{
    const char *url = url_of(t);

    if (is_set(t->host))
        buf_append_cstr(hosts, t->host);
    else
        put_named(url, "host", hosts);
    if (is_set(t->port))
        buf_append_cstr(ports, t->port);
    else
        put_named(url, "port", ports);
    if (is_named(url, "hostaddr") || is_named(url, "service") || !nearest_to_front(hosts, ports))
        return;
    t->url = url;
    t->host = buf_cstr(hosts);
    t->port = buf_cstr(ports);
}

PGconn *connect_attempt(const struct connect_target *t)
{
    SCOPED(buf) struct buf hosts = {0}, ports = {0};
    struct connect_target  fallback = *t;
    PGconn                *conn;

    if (t->nearest)
        prefer_nearest(&fallback, &hosts, &ports);
    conn = connect_once(&fallback);
    if (names_database(t) || !(lacks_database(conn) || is_in_bootstrap_user_database(conn)))
        return conn;
    if (t->differs_from_psql != NULL && PQstatus(conn) == CONNECTION_OK)
        *t->differs_from_psql = has_user_relations(conn);
    PQfinish(conn);
    fallback.database = DATABASE_DEFAULT;
    return connect_once(&fallback);
}

/* libpq's messages end in a newline; errors here are a single line. */
static int first_line(const char *text)
{
    return (int)strcspn(text, "\n");
}

/* libpq reports one line for each host that it tried. Lines that begin with a tab are hints. */
static void join_lines(const char *message, struct buf *out)
{
    while (*message != '\0') {
        size_t n = strcspn(message, "\n");

        if (*message != '\t' && n > 0)
            buf_printf(out, "%s%.*s", out->size > 0 ? "; " : "", (int)n, message);
        message += n + (message[n] != '\0');
    }
}

/* libpq quotes the part of a URL that it cannot parse, which may be the password. */
static void drop_quoted_url(struct buf *text)
{
    const char *message = buf_cstr(text), *quote = strstr(message, ": \"");

    if (quote != NULL &&
        (strstr(message, "percent-encoded") != NULL || strstr(message, " URI") != NULL))
        text->size = (size_t)(quote - message);
}

static bool has_answered(const char *message)
{
    return strstr(message, "FATAL") != NULL || strstr(message, "SSL error") != NULL ||
           strstr(message, "certificate") != NULL;
}

/* The client certificate in the connection's parameters. The error has the given code. */
static status check_expiry(const PGconn *conn, enum status_code code)
{
    PQconninfoOption *options = PQconninfo((PGconn *)(uintptr_t)conn); /* it only reads */
    status            expired = STATUS_OK, st = STATUS_OK;

    for (const PQconninfoOption *o = options; o != NULL && o->keyword != NULL; o++) {
        if (strcmp(o->keyword, "sslcert") == 0 && o->val != NULL)
            expired = credentials_check_expiry(o->val);
    }
    PQconninfoFree(options);
    if (!st_ok(expired))
        st = status_hint(status_new(code, "%s", status_message(expired)), CERTIFICATE_ADVICE);
    st_clear(expired);
    return st;
}

status connect_failure(const PGconn *conn)
{
    SCOPED(buf) struct buf text = {0};
    enum status_code       code = ST_CONNECTION_REFUSED;
    status                 st;

    join_lines(PQerrorMessage(conn), &text);
    drop_quoted_url(&text);
    /* libpq does not expose the SQLSTATE of a failed login. */
    if (PQconnectionNeedsPassword(conn) ||
        strstr(PQerrorMessage(conn), "authentication failed") != NULL)
        code = ST_INVALID_AUTHORIZATION;
    if (strstr(PQerrorMessage(conn), "certificate expired") != NULL)
        TRY_RETURN(check_expiry(conn, code));
    st = status_new(code, "%s", buf_cstr(&text));
    if (code == ST_INVALID_AUTHORIZATION || has_answered(buf_cstr(&text)))
        return st;
    return status_hint(st, "is a node running there? Use --url to specify the server");
}

static status open_target(const struct connect_target *t, PGconn **out)
{
    PGconn *conn = connect_attempt(t);

    *out = NULL;
    if (conn == NULL)
        return STATUS_OOM;
    if (PQstatus(conn) != CONNECTION_OK) {
        status st = connect_failure(conn);

        PQfinish(conn);
        return st;
    }
    *out = conn;
    return STATUS_OK;
}

status connect_open(const char *flag, const char *program, PGconn **out)
{
    return open_target(&(struct connect_target){.program = program, .url = flag}, out);
}

status connect_nearest(const char *flag, const char *program, PGconn **out)
{
    return open_target(&(struct connect_target){.program = program, .url = flag, .nearest = true},
                       out);
}

bool connect_has_settings(PGconn *conn)
{
    return is_set(PQoptions(conn)) || is_set(getenv("PGTZ")) || is_set(getenv("PGDATESTYLE"));
}

status connect_result(const PGconn *conn, const PGresult *result)
{
    const char *sqlstate, *message, *hint;
    status      st;

    if (result == NULL)
        return connect_failure(conn);
    if (PQresultStatus(result) != PGRES_FATAL_ERROR && PQresultStatus(result) != PGRES_BAD_RESPONSE)
        return STATUS_OK;
    sqlstate = PQresultErrorField(result, PG_DIAG_SQLSTATE);
    message = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
    hint = PQresultErrorField(result, PG_DIAG_MESSAGE_HINT);
    if (message == NULL) /* generated by libpq: the connection was lost */
        return status_new(ST_CONNECTION_FAILURE, "%.*s", first_line(PQresultErrorMessage(result)),
                          PQresultErrorMessage(result));
    sqlstate = sqlstate != NULL ? sqlstate : "XX000";
    st = status_show_as(status_new(status_code_from_sqlstate(sqlstate), "%s", message), sqlstate);
    return hint != NULL ? status_hint(st, "%s", hint) : st;
}

status connect_query(PGconn *conn, const char *sql, PGresult **out)
{
    PGresult *result = PQexec(conn, sql);
    status    st = connect_result(conn, result);

    if (st_ok(st) && out != NULL)
        *out = result;
    else
        PQclear(result);
    return st;
}
