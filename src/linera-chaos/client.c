#include "client.h"

#include <errno.h>
#include <poll.h>
#include <string.h>

#include "chaos.h"
#include "client/connect.h"
#include "clock.h"

enum { SLICE_MS = 100 };

#define AWAY_NS UINT64_C(3000000000)

void pq_client_disconnect(struct pq_client *c)
{
    PQclear(c->rows);
    c->rows = NULL;
    PQfinish(c->conn);
    c->conn = NULL;
}

/* ---- waiting, always with a timeout: a paused server does not even refuse connections ---- */

static uint64_t deadline(const struct pq_client *c)
{
    return clock_now_ns() + c->load->options.timeout_us * 1000;
}

static bool await_socket(const struct pq_client *c, short events, uint64_t until_ns)
{
    for (;;) {
        struct pollfd p = {.fd = PQsocket(c->conn), .events = events};
        int           n = poll(&p, 1, SLICE_MS);

        if (n > 0)
            return true;
        if ((n < 0 && errno != EINTR) || clock_now_ns() > until_ns ||
            atomic_load(&c->load->aborted))
            return false;
    }
}

/* ---- connecting ---- */

/* Notices such as "table does not exist, skipping" are of no interest. */
static void ignore_notice(void *arg, const char *message)
{
    (void)arg;
    (void)message;
}

static bool open_target(struct pq_client *c, const struct target *t, uint64_t until_ns)
{
    struct connect_words w;

    connect_words(
        &(struct connect_target){
            .program = PROGRAM, .url = t->url, .host = t->host, .port = t->port},
        &w);
    for (size_t i = 0; t->has_libpq_host && w.names[i] != NULL; i++) {
        if (strcmp(w.names[i], "host") == 0)
            w.values[i] = t->host;
    }
    c->conn = PQconnectStartParams(w.names, w.values, 1);
    if (c->conn == NULL || PQstatus(c->conn) == CONNECTION_BAD)
        return false;
    (void)PQsetNoticeProcessor(c->conn, ignore_notice, NULL);
    for (PostgresPollingStatusType next = PGRES_POLLING_WRITING; next != PGRES_POLLING_OK;
         next = PQconnectPoll(c->conn)) {
        if (next == PGRES_POLLING_FAILED ||
            !await_socket(c, next == PGRES_POLLING_READING ? POLLIN : POLLOUT, until_ns))
            return false;
    }
    return true;
}

static void leave_preferred(struct pq_client *c)
{
    c->away_until_ns = clock_now_ns() + AWAY_NS;
}

void pq_client_rebalance(struct pq_client *c)
{
    if (c->conn != NULL && c->client.target != c->preferred && clock_now_ns() > c->away_until_ns)
        pq_client_disconnect(c);
}

bool pq_client_connect(struct pq_client *c)
{
    struct load *l = c->load;
    int         *target = &c->client.target;

    /* A partitioned server accepts connections, but then does not respond. */
    if (c->moves_on)
        *target = (*target + 1) % l->target_count;
    else if (clock_now_ns() > c->away_until_ns)
        *target = c->preferred;
    c->moves_on = false;
    for (int i = 0; i < l->target_count && !atomic_load(&l->aborted); i++) {
        if (open_target(c, &l->targets[*target], deadline(c)) && client_start(&c->client))
            return true;
        if (c->conn != NULL)
            client_set_error(&c->client, "", PQerrorMessage(c->conn));
        pq_client_disconnect(c);
        *target = (*target + 1) % l->target_count;
        leave_preferred(c);
    }
    return false;
}

/* ---- statements ---- */

static enum client_answer lost(struct pq_client *c)
{
    if (c->client.error[0] == '\0')
        client_set_error(&c->client, "08006",
                         PQstatus(c->conn) == CONNECTION_BAD ? PQerrorMessage(c->conn)
                                                             : "timed out waiting for a response");
    pq_client_disconnect(c);
    c->moves_on = true;
    leave_preferred(c);
    return CLIENT_LOST;
}

static enum client_answer failed(struct pq_client *c, const PGresult *r)
{
    const char *sqlstate = PQresultErrorField(r, PG_DIAG_SQLSTATE);
    const char *message = PQresultErrorField(r, PG_DIAG_MESSAGE_PRIMARY);
    const char *severity = PQresultErrorField(r, PG_DIAG_SEVERITY_NONLOCALIZED);

    client_set_error(&c->client, sqlstate != NULL ? sqlstate : "08006",
                     message != NULL ? message : PQresultErrorMessage(r));
    return sqlstate != NULL && client_is_answer(severity, sqlstate) ? CLIENT_REFUSED : CLIENT_LOST;
}

static void take_notifications(struct pq_client *c)
{
    PGnotify *n;

    while ((n = PQnotifies(c->conn)) != NULL) {
        client_hear(&c->client, n->extra);
        PQfreemem(n);
    }
}

/* Send a statement and wait. The last result is in c->rows; an error takes precedence over later
 * results. */
static enum client_answer ask(struct client *client, const char *sql)
{
    struct pq_client  *c = CONTAINER_OF(client, struct pq_client, client);
    uint64_t           until_ns = deadline(c);
    PGresult          *r;
    enum client_answer answer = CLIENT_DONE;

    PQclear(c->rows);
    c->rows = NULL;
    /* Half of the connections use the simple query protocol. */
    if ((client->process % 2 == 0
             ? PQsendQuery(c->conn, sql)
             : PQsendQueryParams(c->conn, sql, 0, NULL, NULL, NULL, NULL, 0)) != 1)
        return lost(c);
    for (;;) {
        while (PQisBusy(c->conn)) {
            if (!await_socket(c, POLLIN, until_ns) || !PQconsumeInput(c->conn))
                return lost(c);
        }
        r = PQgetResult(c->conn);
        if (r == NULL)
            break;
        if (PQresultStatus(r) == PGRES_FATAL_ERROR && answer == CLIENT_DONE)
            answer = failed(c, r);
        PQclear(c->rows);
        c->rows = r;
        if (PQstatus(c->conn) == CONNECTION_BAD)
            return lost(c);
    }
    take_notifications(c);
    return answer;
}

static PGresult *result_of(struct client *c)
{
    return CONTAINER_OF(c, struct pq_client, client)->rows;
}

static size_t row_count(struct client *c)
{
    return (size_t)PQntuples(result_of(c));
}

static const char *cell_text(struct client *c, size_t row, size_t column)
{
    return PQgetvalue(result_of(c), (int)row, (int)column);
}

static const char *command_tag(struct client *c)
{
    return PQcmdStatus(result_of(c));
}

static bool in_transaction(struct client *c)
{
    const PGconn *conn = CONTAINER_OF(c, struct pq_client, client)->conn;

    return conn != NULL && PQtransactionStatus(conn) != PQTRANS_IDLE;
}

static const struct client_driver driver = {.ask = ask,
                                            .rows = row_count,
                                            .text = cell_text,
                                            .tag = command_tag,
                                            .in_transaction = in_transaction};

void pq_client_init(struct pq_client *c, struct load *l, uint64_t number)
{
    *c = (struct pq_client){.load = l};
    client_init(&c->client, &driver, &l->work, number);
    c->client.target = c->preferred = (int)(number % (uint64_t)l->target_count);
}

void pq_client_deinit(struct pq_client *c)
{
    pq_client_disconnect(c);
    client_deinit(&c->client);
}
