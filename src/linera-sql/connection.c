/* Connecting, reconnecting after a lost connection, and \connect. */
#include <stdlib.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include "client/cli.h"
#include "shell.h"

static void on_notice(void *arg, const PGresult *r)
{
    shell_report(arg, r);
}

static void connected(struct shell *s)
{
    char number[16];

    PQsetNoticeReceiver(s->conn, on_notice, s);
    PQfreeCancel(s->cancel);
    s->cancel = PQgetCancel(s->conn);
    snprintf(number, sizeof number, "%d", PQserverVersion(s->conn));
    variable_set(s, "DBNAME", PQdb(s->conn));
    variable_set(s, "USER", PQuser(s->conn));
    variable_set(s, "HOST", PQhost(s->conn));
    variable_set(s, "PORT", PQport(s->conn));
    variable_set(s, "SERVER_VERSION_NUM", number);
    variable_set(s, "SERVER_VERSION_NAME", PQparameterStatus(s->conn, "server_version"));
    variable_assign(s, "VERBOSITY",
                    variable_get(s, "VERBOSITY") != NULL ? variable_get(s, "VERBOSITY")
                                                         : "default");
    variable_assign(s, "SHOW_CONTEXT", variable_get(s, "SHOW_CONTEXT"));
}

/* Prompts for a password if the node requires one and none was supplied. */
static PGconn *attempt(const struct shell *s, struct connect_target t, bool *differs_from_psql)
{
    t.differs_from_psql = differs_from_psql;

    SCOPED(buf) struct buf prompt = {0};
    PGconn                *conn = connect_attempt(&t);
    char                  *password;

    if (!PQconnectionNeedsPassword(conn) || s->never_asks)
        return conn;
    buf_printf(&prompt, "Password for user %s: ", PQuser(conn));
    password = password_ask(buf_cstr(&prompt));
    if (password == NULL)
        return conn;
    PQfinish(conn);
    t.password = password;
    conn = connect_attempt(&t);
    password_free(password);
    return conn;
}

/* libpq reports the first byte of a response that it does not understand. */
static bool is_answer_of_http(const char *message)
{
    return strstr(message, "negotiation: H") != NULL || strstr(message, "but received H") != NULL;
}

static const char *advice_for(const PGconn *conn, status failure)
{
    if (PQconnectionNeedsPassword(conn))
        return "; supply it in ~/.pgpass or PGPASSWORD";
    if (is_answer_of_http(status_message(failure)))
        return "; that is an HTTP port: connect to the node's --sql port";
    if (status_fields(failure)->hint == NULL)
        return "";
    if (strcmp(status_fields(failure)->hint, CERTIFICATE_ADVICE) == 0)
        return "; " CERTIFICATE_ADVICE;
    if (strstr(status_message(failure), "timeout expired") != NULL)
        return "; is a node running there, and is that its --sql port?";
    return "; is a node running there? See --help for the URL format";
}

enum cli_exit shell_connect(struct shell *s, const struct connect_target *t)
{
    bool          differs_from_psql = false;
    PGconn       *conn = attempt(s, *t, &differs_from_psql);
    status        st;
    enum cli_exit code;

    if (PQstatus(conn) == CONNECTION_OK) {
        PQfinish(s->conn);
        s->conn = conn;
        s->differs_from_psql = differs_from_psql;
        connected(s);
        return CLI_DONE;
    }
    st = connect_failure(conn);
    code = status_code(st) == ST_INVALID_AUTHORIZATION ? CLI_NOT_AUTHORISED : CLI_NO_CONNECTION;
    shell_message(s, "FATAL", status_sqlstate(st), PROGRAM ": %s%s", status_message(st),
                  advice_for(conn, st));
    st_clear(st);
    PQfinish(conn);
    return code;
}

/* The rest of the input was written for a session that the shell does not have. That includes text
 * that was pasted or typed ahead. */
static void abandon_input(struct shell *s, enum cli_exit code)
{
    s->quit = true;
    s->prompts_again = s->interactive;
    s->exit = code;
    if (s->interactive)
        tcflush(STDIN_FILENO, TCIFLUSH);
}

void shell_lose_connection(struct shell *s, bool sent)
{
    if (s->quit)
        return;
    shell_message(s, "ERROR", sent ? "08007" : "08006", PROGRAM ": connection lost; %s",
                  sent ? "the statement may or may not have taken effect"
                       : "the statement was not run");
    if (s->interactive)
        PQreset(s->conn);
    abandon_input(s, CLI_NO_CONNECTION);
    if (!s->interactive)
        return;
    if (PQstatus(s->conn) != CONNECTION_OK) { /* the next statement retries */
        shell_message(s, "FATAL", "08001", PROGRAM ": could not reconnect: %.*s",
                      (int)strcspn(PQerrorMessage(s->conn), "\n"), PQerrorMessage(s->conn));
        return;
    }
    connected(s);
    shell_message(s, "NOTICE", "00000",
                  PROGRAM ": reconnected to %s:%s; this is a new session, without the transaction, "
                          "role, settings and temporary tables of the lost one",
                  PQhost(s->conn), PQport(s->conn));
}

/* ---- \connect ---- */

static void put_option(struct buf *url, const char *name, const char *value)
{
    buf_printf(url, "%s='", name);
    for (; *value != '\0'; value++) {
        if (*value == '\'' || *value == '\\')
            buf_put_u8(url, '\\');
        buf_put_u8(url, (uint8_t)*value);
    }
    buf_append_cstr(url, "' ");
}

/* Options such as sslmode carry over. Credentials carry over only for the same role, and a password
 * only for the same server too. */
static void put_kept_options(PGconn *conn, const struct connect_target *t, struct buf *url)
{
    PQconninfoOption *options = PQconninfo(conn);
    bool              other_role = t->user != NULL && strcmp(t->user, PQuser(conn)) != 0;
    bool              other_server = t->host != NULL || t->port != NULL;

    for (const PQconninfoOption *o = options; o != NULL && o->keyword != NULL; o++) {
        bool dropped =
            other_role && word_is_among(slice_cstr(o->keyword), "password|sslcert|sslkey");

        dropped |= other_server && word_is_among(slice_cstr(o->keyword), "password|hostaddr");
        if (o->val != NULL && *o->val != '\0' && !dropped)
            put_option(url, o->keyword, o->val);
    }
    if (other_server) { /* replaces a list of hosts */
        put_option(url, "host", PQhost(conn));
        put_option(url, "port", PQport(conn));
    }
    PQconninfoFree(options);
}

/* "-" or an omitted argument keeps the current value. */
static const char *given(const char *word)
{
    return word != NULL && strcmp(word, "-") != 0 && *word != '\0' ? word : NULL;
}

static enum cli_exit connect_by_words(struct shell *s, char *const words[4])
{
    SCOPED(buf) struct buf url = {0};
    struct connect_target  t = {.program = PROGRAM, .url = words[0]};

    if (words[0] == NULL || !connect_is_url(words[0])) {
        t.database = given(words[0]);
        t.user = given(words[1]);
        t.host = given(words[2]);
        t.port = given(words[3]);
        put_kept_options(s->conn, &t, &url);
        t.url = buf_cstr(&url);
    }
    return shell_connect(s, &t);
}

bool do_connect(struct shell *s, const char *name, const char **args)
{
    char         *words[4] = {NULL};
    enum cli_exit code;
    size_t        n;

    if (s->single_transaction) {
        s->quit = true;
        s->exit = CLI_FAILED;
        return shell_failed(s, "\\%s: cannot change the connection with --single-transaction",
                            name);
    }
    for (size_t i = 0; i < ARRAY_LEN(words) && (i == 0 || words[i - 1] != NULL); i++)
        words[i] = word_next(s, args);
    n = words[0] != NULL ? strlen(words[0]) : 0;
    if (n > 0 && words[0][n - 1] == ';') /* psql accepts "\c name;" too */
        words[0][n - 1] = '\0';
    code = connect_by_words(s, words);
    for (size_t i = 0; i < ARRAY_LEN(words); i++)
        free(words[i]);
    if (code == CLI_DONE) {
        if (shell_confirms(s))
            fprintf(s->out, "You are now connected to database \"%s\" as user \"%s\".\n",
                    PQdb(s->conn), PQuser(s->conn));
    } else {
        abandon_input(s, code);
        if (s->interactive)
            shell_error(s, "Previous connection kept");
    }
    return !s->quit;
}

bool do_conninfo(struct shell *s, const char *name, const char **args)
{
    (void)name, (void)args;
    fprintf(s->out,
            "You are connected to database \"%s\" as user \"%s\" on host \"%s\" at port \"%s\".\n",
            PQdb(s->conn), PQuser(s->conn), PQhost(s->conn), PQport(s->conn));
    if (PQsslInUse(s->conn))
        fprintf(s->out, "SSL connection (protocol: %s, cipher: %s)\n",
                PQsslAttribute(s->conn, "protocol"), PQsslAttribute(s->conn, "cipher"));
    return true;
}
