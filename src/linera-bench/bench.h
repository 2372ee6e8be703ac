/* src/linera-bench/bench.h: the options and shared state of one benchmark. No file has state of its
 * own. */
#ifndef LINERA_BENCH_BENCH_H
#define LINERA_BENCH_BENCH_H

#include <libpq-fe.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/compiler.h"
#include "client/cli.h"
#include "client/table.h"
#include "gateways.h"

#define PROGRAM "linera-bench"

/* The value of a numeric option that was not specified. */
#define NOT_GIVEN UINT64_MAX

enum protocol {
    PROTOCOL_SIMPLE,   /* values are inlined in the SQL text */
    PROTOCOL_EXTENDED, /* parsed each time, with bound parameters */
    PROTOCOL_PREPARED  /* parsed once per connection */
};

struct options {
    const char       *url;
    bool              spread; /* distribute clients over the hosts of the URL */
    uint64_t          clients;
    uint64_t          duration_us, warmup_us;
    uint64_t          operations; /* stop after this many; NOT_GIVEN: by time */
    uint64_t          rate;       /* operations per second; 0: no limit */
    uint64_t          seed;
    uint64_t          tries_max; /* 0: no limit */
    enum protocol     protocol;
    const char       *isolation; /* in SQL spelling; NULL: the server's default */
    bool              stop_on_error;
    bool              no_check; /* skip the table checks after the run */
    bool              progress;
    bool              header;
    enum table_format format;
    const char       *hdr_path, *compare_path;
    struct cli_list   assertions;

    bool drop; /* init */

    uint64_t    keys, value_size, reads; /* kv */
    const char *distribution;
    uint64_t    accounts, audits; /* bank */
    const char *locking;
    uint64_t    scale; /* tpcb */
    bool        step_by_step;
    double      scale_factor; /* tpch, tpcc */
    const char *reference;
    uint64_t    documents; /* jsonb */
    const char *action;
    uint64_t    warehouses; /* tpcc */
    bool        think, procedures;
    uint64_t    shards;      /* insert */
    uint64_t    scan_length; /* scan */
    uint64_t    ranges;      /* demo */
};

struct workload;

struct bench {
    const struct options  *options;
    const struct workload *workload;
    void                  *state;        /* private to the workload */
    char                   database[64]; /* of the first connection */
    struct gateways        gateways;     /* of the first connection */
    uint64_t               violations, violations_shown;
};

/* Report a correctness violation. The first few are printed to stderr, and the program exits with 5
 * at the end. */
void bench_violation(struct bench *b, const char *fmt, ...) PRINTF(2, 3);

#endif
