/* src/linera-bench/workload.h: the workload interface: the tables to create, the operations to
 * choose from, the batches of statements that each operation sends, and the checks after the run.
 * Connections, timing and retries are left to session.c and runner.c. */
#ifndef LINERA_BENCH_WORKLOAD_H
#define LINERA_BENCH_WORKLOAD_H

#include "base/buf.h"
#include "base/prng.h"
#include "base/status.h"
#include "bench.h"

enum { KINDS_MAX = 22, CALLS_MAX = 8, PARAMS_MAX = 11, ARGUMENTS_MAX = 5, TABLES_MAX = 9 };

/* `name` is the name of the prepared statement. If it is NULL, the statement is sent as text in
 * every protocol. */
struct statement {
    const char *name;
    const char *sql; /* with $1 .. */
};

struct parameter {
    slice text;
    char  digits[24]; /* holds the text of a number */
    bool  is_number, is_binary;
};

struct call {
    const struct statement *statement;
    struct parameter        parameters[PARAMS_MAX];
    int                     count;
};

/* Statements that are sent together, in one round trip. A batch without BEGIN has one call. */
struct batch {
    struct call calls[CALLS_MAX];
    size_t      count;
};

struct call *batch_add_call(struct batch *b, const struct statement *statement);
void         call_add_number(struct call *c, int64_t value);
/* A non-negative amount of money. */
void         call_add_cents(struct call *c, int64_t cents);
/* `text` is borrowed until the batch is sent. */
void         call_add_text(struct call *c, slice text);
/* The same for a value of any type, in its text form. */
void         call_add_literal(struct call *c, const char *text);

/* One operation of one client, with its random choices, which a retry repeats. */
struct operation {
    unsigned kind; /* index into the workload's kinds */
    unsigned step; /* batches completed; reset to 0 on a retry */
    int64_t  arguments[ARGUMENTS_MAX];
    uint64_t pause_us; /* wait before it begins; not counted as latency */

    /* The same in all operations of a client. */
    unsigned client; /* its index */
    void    *memory; /* client_memory_size bytes for the workload, initially zero */
};

struct workload {
    const char             *name;
    const char             *kinds[KINDS_MAX + 1]; /* NULL-terminated */
    const char             *per_minute; /* name of the first kind's rate per minute; NULL: none */
    const char             *tables[TABLES_MAX + 1]; /* NULL-terminated, in order of creation */
    const struct statement *statements;
    size_t                  statement_count;
    size_t                  client_memory_size;

    /* Validate the options. Returns false after printing an error. */
    bool (*accept)(const struct options *o);
    /* Create and fill the tables; none of them exists yet. */
    status (*create)(struct bench *b, PGconn *conn);
    /* Before a run, inspect the tables that init created, and set b->state. */
    status (*open)(struct bench *b, PGconn *conn);
    void (*close)(struct bench *b);
    /* Begin an operation: set its kind, arguments and pause. */
    void (*choose)(struct bench *b, struct prng *prng, struct operation *op);
    /* Build the batch for op->step. `rows` is the last result of the previous batch (NULL in step
     * 0). Returns false if the operation is complete. */
    bool (*next)(struct bench *b, struct operation *op, const PGresult *rows, struct batch *out);
    /* After the run, with nothing in flight, report violations with bench_violation(). May be
     * NULL. */
    status (*check)(struct bench *b, PGconn *conn);
};

enum { YCSB_WORKLOADS = 6 };

extern const struct workload kv_workload, bank_workload, tpcb_workload, tpch_workload,
    jsonb_workload, tpcc_workload, tpcc_procedures_workload, insert_workload, scan_workload,
    workloads_ycsb[YCSB_WORKLOADS];

#define WORKLOAD_NAMES "kv, bank, tpcb, tpcc, tpch, jsonb, ycsb-a to ycsb-f, insert and scan"

/* Returns NULL after printing an error if there is no such workload. */
const struct workload *workload_by_name(const char *name);

/* ---- for workloads ---- */

extern const struct statement statement_begin, statement_commit, statement_rollback;

/* The `close` of a workload whose state is one allocation. */
void workload_free_state(struct bench *b);

/* Run `sql` and read the integers in its first row; nulls are 0. */
status query_numbers(PGconn *conn, const char *sql, int64_t *out, int count) MUST_CHECK;

#endif
