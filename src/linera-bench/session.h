/* src/linera-bench/session.h: one non-blocking libpq connection. The runner's loop calls it when
 * its socket is ready, and it returns an event that reports its progress.
 *
 *     DOWN --open--> CONNECTING --> PREPARING --> IDLE --send--> BUSY --> IDLE
 *     any --broken or refused--> DOWN */
#ifndef LINERA_BENCH_SESSION_H
#define LINERA_BENCH_SESSION_H

#include "workload.h"

enum session_state {
    SESSION_DOWN,
    SESSION_CONNECTING,
    SESSION_PREPARING,
    SESSION_IDLE,
    SESSION_BUSY
};

enum session_event {
    SESSION_NOTHING, /* wait for the socket again */
    SESSION_READY,   /* connected and prepared: IDLE */
    SESSION_DONE,    /* the batch is complete, perhaps with an error: IDLE */
    SESSION_LOST     /* the connection is lost: DOWN; see `error` */
};

struct session_error {
    char sqlstate[6]; /* empty: no error */
    char message[256];
};

struct session {
    const struct bench  *bench;
    unsigned             client; /* the client's index */
    int                  epoll;
    PGconn              *conn;
    enum session_state   state;
    int                  socket;  /* in the epoll set; -1: none */
    uint32_t             watched; /* the epoll events */
    struct batch         batch;   /* to fill before session_send() */
    PGresult            *rows;    /* the batch's last result; NULL: none */
    struct session_error error;   /* of the batch */
    struct buf           text;    /* for the simple protocol */
};

void session_init(struct session *s, const struct bench *bench, unsigned client, int epoll);
void session_deinit(struct session *s);

/* Begin to connect. Returns SESSION_NOTHING or SESSION_LOST. */
enum session_event session_connect(struct session *s);
/* Send s->batch; SESSION_DONE follows when all its results have arrived. Returns SESSION_NOTHING or
 * SESSION_LOST. */
enum session_event session_send(struct session *s);
/* Call when the socket is ready. */
enum session_event session_on_socket(struct session *s);
/* Close the connection, in any state. */
void               session_drop(struct session *s, const char *sqlstate, const char *message);
/* Whether a transaction is open, as it is after an error inside one. */
bool               session_in_transaction(const struct session *s);

#endif
