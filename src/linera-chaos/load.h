/* src/linera-chaos/load.h: runs the clients of one workload, a thread each, and records their
 * history.
 *
 * The order of calls is open, start, stop, finish, close. The caller heals its faults between stop
 * and finish, so that the final reads see everything. */
#ifndef LINERA_CHAOS_LOAD_H
#define LINERA_CHAOS_LOAD_H

#include <libpq-fe.h>

#include "check/workload.h"
#include "client/connection_flags.h"

enum { LOAD_TARGETS_MAX = 64, LOAD_KEYS_MAX = 1000 };

struct load_options {
    /* Its URL is a comma-separated list. Without a server: LINERA_URL, then the PG variables. */
    struct connection_flags connection;
    const char             *isolation; /* "repeatable-read" */
    uint64_t                clients, keys, key_size, operations, rate, seed, timeout_us;
    /* Called by a client's thread after each operation; may be NULL. */
    void (*observe)(void *ctx, const struct client *c, uint64_t latency_ns);
    void *observe_ctx;
};

/* A server that clients connect to. */
struct target {
    char *url, *host, *port; /* host and port may be NULL: taken from the URL */
    bool  has_libpq_host;    /* the default host is libpq's Unix socket, instead of 127.0.0.1 */
};

struct pq_client;

struct load {
    struct work         work;
    struct arena       *arena; /* servers, clients, slots */
    struct load_options options;
    struct target       targets[LOAD_TARGETS_MAX];
    int                 target_count;
    struct pq_client   *clients; /* plus one for setup and the final reads */
    uint64_t            started; /* threads */
    _Atomic uint64_t    begun;
    _Atomic bool        stopped, aborted;
    uint64_t            started_ns;
};

/* Connect, recreate the tables, and begin the history. Initializes all of *l; call load_close()
 * even after an error. */
status load_open(struct load *l, const struct workload *w, const struct load_options *o,
                 struct recorder *r) MUST_CHECK;
void   load_start(struct load *l);
/* Whether all requested operations have begun. */
bool   load_is_done(const struct load *l);
/* Wait for the operations in flight to end. */
void   load_stop(struct load *l);
/* Run the final reads. CONNECTION_FAILURE or another error means that some of them failed. */
status load_complete(struct load *l) MUST_CHECK;
void   load_close(struct load *l);
/* End all waits immediately. May be called from a signal handler or another thread. */
void   load_abort(struct load *l);

/* A recorder that writes to a file, which stays open. */
void recorder_init(struct recorder *r, FILE *out);

#endif
