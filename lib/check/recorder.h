/* lib/check/recorder.h: writes a history, one event at a time (man/linera-chaos.1, "Workload
 * histories"). Thread-safe. Events appear in the order of the calls. */
#ifndef LINERA_CHECK_RECORDER_H
#define LINERA_CHECK_RECORDER_H

#include <pthread.h>
#include <stdint.h>

#include "base/buf.h"

/* The output and the clock. Both callbacks receive `ctx`. */
struct recorder_sink {
    void (*write)(void *ctx, slice line); /* including its newline */
    uint64_t (*now_ns)(void *ctx);
    void *ctx;
};

struct recorder {
    struct recorder_sink sink;
    pthread_mutex_t      lock;
    uint64_t             start_ns;
};

struct recorder_event {
    int64_t     process; /* RECORDER_NEMESIS: a fault */
    const char *type, *f;
    const char *value; /* JSON */
    const char *error; /* plain text; NULL: none */
    int         node;  /* below 0: none */
};

#define RECORDER_NEMESIS (-1)

void recorder_open(struct recorder *r, const struct recorder_sink *sink);
void recorder_close(struct recorder *r);
void recorder_write(struct recorder *r, const struct recorder_event *e);

#endif
