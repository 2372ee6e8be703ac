/* lib/sql/catalog/sequence_internal.h: what a node keeps of sequences, for lib/sql/catalog only.
 *
 * sequence.c        the SQL functions, and what a session has cached
 * sequence_ask.c    requests to the leaseholder, batched among sessions
 * sequence_serve.c  the leaseholder's side: the stored position and the values reserved in it
 * sequence_step.c   the arithmetic */
#ifndef LINERA_SQL_CATALOG_SEQUENCE_INTERNAL_H
#define LINERA_SQL_CATALOG_SEQUENCE_INTERNAL_H

#include "base/hmap.h"
#include "rpc/rpc.h"
#include "sql/catalog/object.h"

struct catalog;

enum { SEQUENCE_TAKES_MAX = 4096 }; /* in one request */

struct sequences {
    struct umap queues;   /* storage id -> struct queue *, while sessions wait for values */
    struct umap reserves; /* storage id -> struct reserve * */
    struct umap leaving;  /* range id -> number of hand-overs of its lease under way */
};

struct sequence_position {
    int64_t last;
    bool    is_called; /* `last` was given out */
};

/* Where values were taken from. */
struct sequence_origin {
    struct sequence_position position; /* before the first */
    uint32_t                 sets;     /* calls of setval() until then */
    uint64_t                 version;  /* of the stored position afterwards; 0: not known */
};

/* The values from `first` to `last` in steps of the increment. */
struct sequence_run {
    int64_t                first, last;
    uint64_t               count;
    struct sequence_origin origin; /* set by sequence_ask_next() */
};

/* ---- sequence_step.c ---- */

/* Move *p by `steps` increments, or up to the bound; returns the number of steps made. */
uint64_t sequence_advance(const struct sequence_desc *q, struct sequence_position *p,
                          uint64_t steps);
/* Take the next `cache` values, fewer at the bound. False, with *p unchanged: none is left. */
bool     sequence_take(const struct sequence_desc *q, struct sequence_position *p,
                       struct sequence_run *out);
/* Whether both definitions take the same values from a position. */
bool     sequence_steps_alike(const struct sequence_desc *a, const struct sequence_desc *b);

/* ---- sequence_ask.c; errors as leaseholder_call() ---- */

/* Whether another node gives the values. A hint. */
bool             sequence_is_far(struct catalog *c, const struct table_desc *d);
/* `takes` runs of `cache` values as one run, fewer at the bound. A cycle may begin again inside it; `origin` then
 * leads to its values. SEQUENCE_LIMIT: no value is left. */
status MAY_YIELD sequence_ask_next(struct catalog *c, const struct table_desc *d, uint32_t takes,
                                   struct sequence_run *out) MUST_CHECK;
status MAY_YIELD sequence_ask_position(struct catalog *c, const struct table_desc *d,
                                       struct sequence_position *out) MUST_CHECK;
/* Let the values be given out again, unless anything has happened to the sequence since the last was taken.
 * Takes effect at most once; after an error it may have. */
status MAY_YIELD sequence_ask_return(struct catalog *c, const struct table_desc *d,
                                     const struct sequence_run *run) MUST_CHECK;
/* Takes effect at most once; after an error it may have. */
status MAY_YIELD sequence_ask_set(struct catalog *c, const struct table_desc *d,
                                  struct sequence_position to) MUST_CHECK;

/* ---- sequence_serve.c ---- */

void           sequences_open(struct catalog *c);
/* Gives the reserved values back, so the transaction system must still be open. */
void MAY_YIELD sequences_close(struct catalog *c);
/* Forget the reserved values of a sequence that is gone or has new storage. */
void           sequence_state_forget(struct catalog *c, const struct object *before,
                                     const struct object *after);
/* The handler of RPC_SEQUENCE, and the stand-in for a leaseholder of an older version. Their
 * context is the catalog. */
rpc_call_fn    sequence_serve, sequence_stand_in;

#endif
