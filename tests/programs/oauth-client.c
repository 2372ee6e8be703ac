/* oauth-client CONNINFO TOKEN: logs in by OAUTHBEARER, with libpq 18's hook for tokens. Prints the
 * discovery URL and the scope that the hook was given, and then the session's role. */
#include <libpq-fe.h>
#include <stdio.h>

#ifdef LIBPQ_HAS_PROMPT_OAUTH_DEVICE

static char *token;

static int supply_token(PGauthData type, PGconn *conn, void *data)
{
    PGoauthBearerRequest *request = data;

    if (type != PQAUTHDATA_OAUTH_BEARER_TOKEN)
        return PQdefaultAuthDataHook(type, conn, data);
    printf("%s %s\n", request->openid_configuration, request->scope != NULL ? request->scope : "-");
    request->token = token;
    return 1;
}

int main(int argc, char **argv)
{
    PGconn   *conn;
    PGresult *result;
    int       has_row;

    if (argc != 3)
        return 2;
    token = argv[2];
    PQsetAuthDataHook(supply_token);
    conn = PQconnectdb(argv[1]);
    result = PQstatus(conn) == CONNECTION_OK ? PQexec(conn, "select current_user") : NULL;
    has_row = PQresultStatus(result) == PGRES_TUPLES_OK;
    puts(has_row ? PQgetvalue(result, 0, 0) : PQerrorMessage(conn));
    PQclear(result);
    PQfinish(conn);
    return !has_row;
}

#else

int main(void)
{
    puts("oauth-client needs libpq 18");
    return 2;
}

#endif
