#include "client/connect.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"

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

/* Whether the URL or libpq's variable for it gives the keyword a value. */
static bool is_named(const char *url, const char *keyword)
{
    PQconninfoOption *options =
        PQconninfoParse(url != NULL && connect_is_url(url) ? url : "", NULL);
    bool found = false;

    for (const PQconninfoOption *o = options; o != NULL && o->keyword != NULL; o++) {
        if (strcmp(o->keyword, keyword) == 0)
            found = is_set(o->val) || (o->envvar != NULL && is_set(getenv(o->envvar)));
    }
    PQconninfoFree(options);
    return found;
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

void connect_words(const struct connect_target *t, const char *names[CONNECT_WORDS],
                   const char *values[CONNECT_WORDS])
{
    const char       *url = url_of(t);
    /* Later words override earlier ones. Only the first dbname that is not NULL may be a URL. */
    const char *const words[CONNECT_WORDS][2] = {
        {"dbname", url != NULL ? url : ""},
        {"host", names_host(t) ? t->host : HOST_DEFAULT},
        {"port", t->port},
        {"user", t->user},
        {"dbname", t->database},
        {"password", t->password},
        {"fallback_application_name", t->program},
        {"connect_timeout", "10"},
        {NULL, NULL},
    };
    _Static_assert(CONNECT_TIMEOUT_S == 10, "the text above says the same");

    for (size_t i = 0; i < CONNECT_WORDS; i++) {
        names[i] = words[i][0];
        values[i] = words[i][1];
    }
}

static PGconn *connect_once(const struct connect_target *t)
{
    const char *names[CONNECT_WORDS], *values[CONNECT_WORDS];

    connect_words(t, names, values);
    return PQconnectdbParams(names, values, 1);
}

/* libpq does not report the SQLSTATE of a refused connection, so the message has to tell. */
static bool lacks_database(const PGconn *conn)
{
    SCOPED(buf) struct buf message = {0};

    if (PQstatus(conn) == CONNECTION_OK || PQdb(conn) == NULL)
        return false;
    buf_printf(&message, "database \"%s\" does not exist", PQdb(conn));
    return strstr(PQerrorMessage(conn), buf_cstr(&message)) != NULL;
}

PGconn *connect_attempt(const struct connect_target *t)
{
    struct connect_target fallback = *t;
    PGconn               *conn = connect_once(t);

    if (!lacks_database(conn) || names_database(t))
        return conn;
    PQfinish(conn);
    fallback.database = DATABASE_DEFAULT;
    return connect_once(&fallback);
}

/* libpq's messages end their lines; errors here are one line. */
static int first_line(const char *text)
{
    return (int)strcspn(text, "\n");
}

/* A line for each host that was tried; lines that begin with a tab are libpq's advice. */
static void join_lines(const char *message, struct buf *out)
{
    while (*message != '\0') {
        size_t n = strcspn(message, "\n");

        if (*message != '\t' && n > 0)
            buf_printf(out, "%s%.*s", out->size > 0 ? "; " : "", (int)n, message);
        message += n + (message[n] != '\0');
    }
}

status connect_failure(const PGconn *conn)
{
    SCOPED(buf) struct buf text = {0};
    enum status_code       code = ST_CONNECTION_REFUSED;
    status                 st;

    join_lines(PQerrorMessage(conn), &text);
    /* libpq keeps the SQLSTATE of a refused log-in to itself. */
    if (PQconnectionNeedsPassword(conn) ||
        strstr(PQerrorMessage(conn), "authentication failed") != NULL)
        code = ST_INVALID_AUTHORIZATION;
    st = status_new(code, "%s", buf_cstr(&text));
    if (strstr(buf_cstr(&text), "FATAL") != NULL) /* somebody is there and says why */
        return st;
    return status_hint(st, "is a node running there? --url says where to connect");
}

status connect_open(const char *flag, const char *program, PGconn **out)
{
    PGconn *conn = connect_attempt(&(struct connect_target){.program = program, .url = flag});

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
    if (message == NULL) /* made by libpq: the connection broke */
        return status_new(ST_CONNECTION_FAILURE, "%.*s", first_line(PQresultErrorMessage(result)),
                          PQresultErrorMessage(result));
    st =
        status_new(status_code_from_sqlstate(sqlstate != NULL ? sqlstate : "XX000"), "%s", message);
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
