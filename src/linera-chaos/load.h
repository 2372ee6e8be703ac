/* src/linera-chaos/load.h: clients that work on a database and record what they see, a thread each.
 *
 * Open, start, stop, finish, close: between stop and finish whoever has made faults heals them, so
 * that the last reads see everything. */
#ifndef LINERA_CHAOS_LOAD_H
#define LINERA_CHAOS_LOAD_H

#include <libpq-fe.h>

#include "check/workload.h"

enum { LOAD_TARGETS_MAX = 64, LOAD_KEYS_MAX = 1000 };

struct load_options {
    const char *url;       /* one or several, with commas between; NULL: LINERA_URL, then PG* */
    const char *isolation; /* "repeatable-read" */
    uint64_t    clients, keys, key_size, operations, rate, seed, timeout_us;
    /* Called by a client's thread after each operation; may be NULL. */
    void (*observe)(void *ctx, const struct client *c, uint64_t latency_ns);
    void *observe_ctx;
};

/* A server that clients connect to. */
struct target {
    char *url, *host, *port; /* host and port may be NULL: as the URL says */
};

struct pq_client;

struct load {
    struct work         work;
    struct arena       *arena; /* servers, clients, slots */
    struct load_options options;
    struct target       targets[LOAD_TARGETS_MAX];
    int                 target_count;
    struct pq_client   *clients; /* and one more, for tables and the last reads */
    uint64_t            started; /* threads */
    _Atomic uint64_t    begun;
    _Atomic bool        stopped, aborted;
    uint64_t            started_ns;
};

/* Connect, make the tables anew, begin the history. Everything in *l is set; load_close() frees it,
 * also after an error. */
status load_open(struct load *l, const struct workload *w, const struct load_options *o,
                 struct recorder *r) MUST_CHECK;
void   load_start(struct load *l);
/* Whether all operations that were asked for have begun. */
bool   load_is_done(const struct load *l);
/* Let operations under way end. */
void   load_stop(struct load *l);
/* Read everything once more. CONNECTION_FAILURE or another error: some of it could not be read. */
status load_finish(struct load *l) MUST_CHECK;
void   load_close(struct load *l);
/* From a signal handler or another thread: all waiting ends at once. */
void   load_abort(struct load *l);

/* A recorder that writes to a file, which stays open. */
void recorder_init(struct recorder *r, FILE *out);

#endif
