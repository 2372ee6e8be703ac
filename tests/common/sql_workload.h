/* tests/common/sql_workload.h: clients that speak PostgreSQL's protocol: they append to lists, move
 * money and count, at random, with a history for check/elle.h. The test decides where the server
 * runs and which faults occur. */
#ifndef LINERA_TESTS_COMMON_SQL_WORKLOAD_H
#define LINERA_TESTS_COMMON_SQL_WORKLOAD_H

#include "check/elle.h"
#include "env/sim/sim.h"
#include "tests/common/test.h"

enum { SQL_CLIENTS = 8, SQL_PORT = 5432 };

/* The isolation levels, from SERIALIZABLE down. */
extern const char *const sql_levels[3];

struct sql_load;

struct sql_client {
    struct sql_load  *w;
    struct env       *env;
    struct pg_client *pg; /* NULL: not connected */
    struct buf        sql;
    uint64_t          number;
    int               done;
    size_t            txn;   /* in the history */
    const char       *level; /* of the running transaction */
    bool              committing;
    uint64_t back_off_us; /* the longest pause before the next transaction; set by errors */
    uint64_t counted, perhaps_counted; /* increments of the own counter */
};

struct sql_load {
    struct sim       *sim;
    struct elle      *history;
    const char       *level;   /* one of sql_levels */
    bool              mixed;   /* each transaction has a level of its own */
    bool              is_weak; /* a planted bug: lists are changed at REPEATABLE READ */
    bool              vanish, cancel, timeouts; /* what clients do to themselves */
    uint64_t          last_value;
    struct sql_client clients[SQL_CLIENTS];
    size_t            clients_left;
    int               audits_left;
    bool              bank_wrong, counter_wrong, index_wrong;
    char              unexpected[256]; /* the first error that nobody should see */
    size_t            committed, conflicts, bank_checks;
};

/* The main functions of the clients' machine: make the tables, then run all clients until
 * clients_left is 0; and, afterwards, read everything once more. `arg` is the struct sql_load. */
env_fn sql_load_main, sql_audit_main;

/* Whether clients may get this error under crashes and faults. */
bool             sql_is_expected(const char *sqlstate);
/* Returns when the server has taken the connection. */
void MAY_YIELD   sql_client_connect(struct sql_client *c);
/* Run one statement. CONNECTION_FAILURE, TIMED_OUT: it is not known what came of it, and the
 * connection is gone. */
status MAY_YIELD sql_client_run(struct sql_client *c, const char *sql) MUST_CHECK;
status MAY_YIELD sql_make_tables(struct sql_client *c) MUST_CHECK;

#endif
