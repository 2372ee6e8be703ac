/* lib/check/workload.h: test workloads, whose clients run against a database and record what they
 * see. check.h has a model that checks each workload's history.
 *
 * A client has one connection, and runs one operation at a time. Its *driver* talks to the servers:
 * linera-chaos uses threads and libpq, and simulations use fibers. The functions that run
 * statements return false once the operation has ended, successfully or not. The workload must then
 * return immediately. */
#ifndef LINERA_CHECK_WORKLOAD_H
#define LINERA_CHECK_WORKLOAD_H

#include <stdatomic.h>

#include "base/arena.h"
#include "base/prng.h"
#include "check/history.h"
#include "check/recorder.h"

struct client;
struct work;

struct workload {
    const char        *name;
    /* The statements that create the tables, NULL-terminated. "%d" is the number of keys. */
    const char *const *tables;
    /* Writes JSON fields that describe the workload beyond its name and isolation level. May be
     * NULL. */
    void (*describe)(const struct work *w, struct buf *out);
    /* Runs at the start of each connection; may be NULL. */
    bool (*start)(struct client *c);
    /* Do one operation: client_invoke(), then statements. */
    void (*operate)(struct client *c);
    /* The same for one that only reads; may be NULL. */
    void (*read)(struct client *c);
    /* Run final read number `i`, after the load has ended. Returns false if there are no more. */
    bool (*read_last)(struct client *c, uint64_t i);
};

extern const struct workload workload_append, workload_register, workload_bank, workload_set,
    workload_long_fork, workload_write_skew, workload_monotonic, workload_locks, workload_notify,
    workload_ledger, workload_routines, workload_sums, workload_owners;

const struct workload *workload_find(const char *name); /* NULL: no such workload */

/* ---- what the clients of one workload share ---- */

struct work_options {
    const char *isolation; /* "repeatable-read" */
    uint64_t    clients;
    uint64_t    keys;     /* in use at a time */
    uint64_t    key_size; /* writes to a key before it is replaced by a new one */
    uint64_t    seed;
};

/* A key that is written to until it has had `key_size` writes; then another takes its place. */
struct slot {
    uint64_t key, writes;
};

struct work {
    const struct workload *workload;
    struct work_options    options;
    struct recorder       *recorder;
    pthread_mutex_t        lock; /* guards the slots and the error */
    struct slot           *slots;
    uint64_t               next_key;
    _Atomic uint64_t       counter; /* for any numbering that the workload needs */
    _Atomic uint64_t       ok, failed, unknown;
    char                   first_error[256];
};

/* `arena` and `recorder` must outlive `w`. */
void work_init(struct work *w, struct arena *arena, const struct workload *workload,
               const struct work_options *options, struct recorder *recorder);
void work_deinit(struct work *w);
/* Get statement `i` of those that create the tables. Returns false after the last. */
bool work_table(const struct work *w, size_t i, struct buf *sql);
/* Begin the history with a description of the workload. */
void work_describe(const struct work *w);

/* ---- a client, for its driver ---- */

enum client_answer {
    CLIENT_DONE,
    CLIENT_REFUSED, /* the server reported that it had no effect */
    CLIENT_LOST,    /* the outcome is unknown */
};

struct client_driver {
    /* Run a statement and fetch its result. Unless it returns CLIENT_DONE, it calls
     * client_set_error(). */
    enum client_answer (*ask)(struct client *c, const char *sql);
    /* Of the last result. */
    size_t (*rows)(struct client *c);
    const char *(*text)(struct client *c, size_t row, size_t column); /* "" for null */
    const char *(*tag)(struct client *c);
    /* Whether the server has a transaction open, failed ones included. */
    bool (*in_transaction)(struct client *c);
};

struct client {
    const struct client_driver *driver;
    struct work                *work;
    struct prng                 rng;
    int64_t                     process;
    int                         target; /* the server it is connected to, for the history */
    /* The connection. */
    struct buf                  heard; /* the payloads of its notifications, comma-separated */
    uint64_t                    listener;
    bool                        has_reported;
    /* The operation. */
    const char                 *f;      /* NULL: none was invoked */
    struct buf           value, answer; /* JSON; an empty answer means the same as the value */
    bool                 reads;         /* it changes nothing */
    bool                 in_transaction;
    enum history_outcome outcome;
    char                 error[256];
};

void client_init(struct client *c, const struct client_driver *driver, struct work *w,
                 uint64_t number);
void client_deinit(struct client *c);
/* Keeps only the first line of `message`. */
void client_set_error(struct client *c, const char *sqlstate, const char *message);
/* Whether a server error is the statement's definite outcome. */
bool client_is_answer(const char *severity, const char *sqlstate);
/* Record a notification that has arrived. */
void client_hear(struct client *c, const char *payload);
/* Initialise a new connection. */
bool client_start(struct client *c);
/* Record the operation's outcome, and prepare for the next one. Returns false if the connection
 * must be closed. */
bool client_complete(struct client *c);

/* ---- a client, for its workload ---- */

/* Record the invocation of `f` with c->value. */
void client_invoke(struct client *c, const char *f);

bool client_begin(struct client *c);
/* Run a statement. Its rows are valid until the next one. */
bool client_run(struct client *c, const char *sql, ...) PRINTF(2, 3);
/* Commit the transaction, which completes the operation successfully. */
bool client_commit(struct client *c);
/* The same for an operation without a transaction. */
void client_succeed(struct client *c);
/* The same, and the answer is a JSON object that maps the first column to the second. */
void client_succeed_with_map(struct client *c);
/* Abort the operation, for a reason of the workload's own. */
void client_give_up(struct client *c, const char *why);

/* Choose a key to write. *write is the number of this write to the key, from 1. */
uint64_t client_write_key(struct client *c, uint64_t *write);
/* Choose a key to read, or to write without counting. */
uint64_t client_read_key(struct client *c);

static inline uint64_t client_below(struct client *c, uint64_t bound)
{
    return prng_below(&c->rng, bound);
}

/* The last statement's number of rows, their values, and the number of changed rows. */
static inline size_t client_rows(struct client *c)
{
    return c->driver->rows(c);
}
static inline const char *client_text(struct client *c, size_t row, size_t column)
{
    return c->driver->text(c, row, column);
}
long long client_cell(struct client *c, size_t row, size_t column);
uint64_t  client_changed(struct client *c);

#endif
