/* lib/check/workload.h: clients that work on a database and record what they see, to be judged by
 * check.h, which has a model for each workload.
 *
 * A client has one connection and is on one operation at a time. How it talks to servers is its
 * driver's: linera-chaos has threads and libpq, simulations have fibers.
 *
 * The functions that run statements return false when the operation is over, for good or ill; the
 * workload then returns at once. */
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
    /* SQL that makes the tables, one statement each, up to a NULL; "%d" is the number of keys. */
    const char *const *tables;
    /* What the history says of it beyond name and isolation: fields of a JSON object, or NULL. */
    void (*describe)(const struct work *w, struct buf *out);
    /* What each connection begins with; may be NULL. */
    bool (*start)(struct client *c);
    /* Do one operation: client_invoke(), then statements. */
    void (*operate)(struct client *c);
    /* The same for one that only reads; may be NULL. */
    void (*read)(struct client *c);
    /* Read what operation `i` behind the end shall read; false: there is nothing more. */
    bool (*read_last)(struct client *c, uint64_t i);
};

extern const struct workload workload_append, workload_register, workload_bank, workload_set,
    workload_long_fork, workload_write_skew, workload_monotonic, workload_locks, workload_notify,
    workload_ledger, workload_routines, workload_sums;

const struct workload *workload_find(const char *name); /* NULL: there is none */

/* ---- what the clients of one workload share ---- */

struct work_options {
    const char *isolation; /* "repeatable-read" */
    uint64_t    clients;
    uint64_t    keys;     /* in use at a time */
    uint64_t    key_size; /* writes of a key before another takes its place */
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
    pthread_mutex_t        lock; /* of the slots and the error */
    struct slot           *slots;
    uint64_t               next_key;
    _Atomic uint64_t       counter; /* whatever the workload numbers */
    _Atomic uint64_t       ok, failed, unknown;
    char                   first_error[256];
};

/* `arena` and recorder must outlive it. */
void work_init(struct work *w, struct arena *arena, const struct workload *workload,
               const struct work_options *options, struct recorder *recorder);
void work_deinit(struct work *w);
/* The statements that make the tables, from 0 on; false: there are no more. */
bool work_table(const struct work *w, size_t i, struct buf *sql);
/* Begin the history: what it is about. */
void work_describe(const struct work *w);

/* ---- a client, for its driver ---- */

enum client_answer {
    CLIENT_DONE,
    CLIENT_REFUSED, /* it had no effect: the server says so */
    CLIENT_LOST,    /* nobody knows */
};

struct client_driver {
    /* Run a statement and take its result; when it is not done, client_set_error() says why. */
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
    struct prng                 dice;
    int64_t                     process;
    int                         target; /* the server it is connected to, for the history */
    /* The connection. */
    struct buf                  heard; /* the payloads of its notifications, with commas between */
    uint64_t                    listener;
    bool                        has_reported;
    /* The operation. */
    const char                 *f;             /* NULL: none was invoked */
    struct buf                  value, answer; /* JSON; an empty answer is the value */
    bool                        reads;         /* it changes nothing */
    bool                        in_transaction;
    enum history_outcome        outcome;
    char                        error[256];
};

void client_init(struct client *c, const struct client_driver *driver, struct work *w,
                 uint64_t number);
void client_deinit(struct client *c);
/* `message` up to its first end of line. */
void client_set_error(struct client *c, const char *sqlstate, const char *message);
/* Whether an error of a server is the answer to the statement. */
bool client_is_answer(const char *severity, const char *sqlstate);
/* A notification has come. */
void client_hear(struct client *c, const char *payload);
/* What every connection begins with. */
bool client_start(struct client *c);
/* Record how the operation ended, and get ready for the next. False: the connection must go. */
bool client_complete(struct client *c);

/* ---- a client, for its workload ---- */

/* Record the begin of `f` with c->value. */
void client_invoke(struct client *c, const char *f);

bool client_begin(struct client *c);
/* Run a statement; its rows are there until the next. */
bool client_run(struct client *c, const char *sql, ...) PRINTF(2, 3);
/* End the transaction; the operation has succeeded then. */
bool client_commit(struct client *c);
/* The same where there was no transaction. */
void client_succeed(struct client *c);
/* Give it up, for a reason of the workload's own. */
void client_give_up(struct client *c, const char *why);

/* A key to write to, and which write of the key it is, from 1. */
uint64_t client_write_key(struct client *c, uint64_t *write);
/* One to read, or to write without counting. */
uint64_t client_read_key(struct client *c);

static inline uint64_t client_below(struct client *c, uint64_t bound)
{
    return prng_below(&c->dice, bound);
}

/* Of the last statement: its rows, what is in them, and how many it has changed. */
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
