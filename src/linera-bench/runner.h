/* src/linera-bench/runner.h: the event loop of a run. All clients share one thread, and each runs
 * one operation at a time.
 *
 * Without a rate, the loop is closed: a client begins its next operation when the previous one
 * completes. With a rate, it is open: operation i is due at start + i / rate, and any idle client
 * takes it. Its latency counts from when it was due, so a server that stalls is charged for all the
 * operations that it kept waiting. This avoids what Gil Tene calls coordinated omission. */
#ifndef LINERA_BENCH_RUNNER_H
#define LINERA_BENCH_RUNNER_H

#include "stats.h"

struct client {
    struct session       session; /* must be first: loop events point to it */
    struct prng          prng;
    struct operation     op;
    uint64_t             began_ns; /* when the operation was due, or first sent */
    uint64_t             tries;
    uint64_t             wake_ns;       /* end of the pause before its chosen operation; 0: none */
    bool                 active;        /* has an operation */
    bool                 rolling_back;  /* because of `failure` */
    uint64_t             since_ns;      /* when it began to connect; 0: not connecting */
    uint64_t             down_until_ns; /* DOWN: when to reconnect */
    struct session_error failure;
};

enum phase { PHASE_CONNECT, PHASE_WARMUP, PHASE_MEASURE, PHASE_DRAIN, PHASE_END };

/* How a run ended. */
enum run_end { RUN_COMPLETE, RUN_NO_CONNECTION, RUN_ERROR, RUN_INTERRUPTED };

struct runner {
    struct bench  *bench;
    struct stats   stats;
    struct client *clients;
    size_t         client_count;
    int            epoll, timer, signals;
    uint64_t       timer_ns; /* the timer's deadline; 0: not set */

    enum phase   phase;
    enum run_end end;
    size_t       connecting, connected, active;
    uint64_t     measured_from_ns, measured_to_ns; /* 0: not reached yet */
    uint64_t     ends_ns;                          /* end of the phase */
    uint64_t     wall_began_us;                    /* wall-clock time of measured_from_ns */

    uint64_t begun;  /* operations of this phase */
    uint64_t due_ns; /* of the next one, with a rate */
    uint64_t due_origin_ns, due_count;
    uint64_t not_begun;  /* due before the end, but no client was idle */
    uint64_t unfinished; /* still in flight when an interrupt ended the wait */

    struct client **idle; /* with a rate: a stack of idle clients */
    size_t          idle_count;

    uint64_t wake_ns;               /* when to check for expired pauses; 0: none */
    uint64_t reconnect_ns;          /* when to retry connections that are down */
    uint64_t tick_ns, tick_last_ns; /* for the progress line and intervals */
    uint64_t tick_errors, tick_retries;
    FILE    *hdr;
    uint64_t cpu_us; /* used by this program while measuring */
};

/* Connect and run; returns when the run is over or on SIGINT. `hdr` receives the interval log, and
 * may be NULL. */
status runner_measure(struct runner *r, struct bench *b, FILE *hdr) MUST_CHECK;
void   runner_close(struct runner *r);

#endif
