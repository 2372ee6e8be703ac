/* lib/sql/catalog/sequences/sequence_internal.h: the node-level state of sequences. Internal to
 * lib/sql/catalog. A "take" allocates one run of CACHE values.
 *
 *     sequence.c        the SQL functions, and the session's cache (in sql/sequence)
 *     sequence_client.c    requests to the leaseholder, batched across sessions
 *     sequence_server.c  the leaseholder's side: the stored position and the reserved values
 *     sequence_offers.c  reserved values that workers take themselves
 *     sequence_step.c   the arithmetic */
#ifndef LINERA_SQL_CATALOG_SEQUENCES_SEQUENCE_INTERNAL_H
#define LINERA_SQL_CATALOG_SEQUENCES_SEQUENCE_INTERNAL_H

#include "base/hmap.h"
#include "kv/lease_token.h"
#include "rpc/rpc.h"
#include "sql/catalog/object.h"

struct catalog;

enum { SEQUENCE_TAKES_MAX = 4096 }; /* in one request */

struct sequences {
    struct umap queues;   /* storage id -> struct queue *, while sessions wait for values */
    struct umap reserves; /* storage id -> struct reserve * */
    struct umap leaving;  /* range id -> number of lease transfers in progress */
    struct sequence_offers *offers; /* shared with the workers; NULL in their catalogs */
};

struct sequence_position {
    int64_t last;
    bool    is_called; /* `last` has been allocated */
};

/* The state of the sequence from which a run was allocated. */
struct sequence_origin {
    struct sequence_position position; /* before the first value */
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

/* Advance *p by `steps` increments, stopping at the bound. Returns the number of steps taken. */
uint64_t sequence_advance(const struct sequence_desc *q, struct sequence_position *p,
                          uint64_t steps);
/* Allocate the next `cache` values, or fewer at the bound. Returns false, with *p unchanged, if
 * none is left. */
bool     sequence_take(const struct sequence_desc *q, struct sequence_position *p,
                       struct sequence_run *out);
/* The same `takes` times, as one run. Its count stops at UINT64_MAX. */
bool sequence_take_runs(const struct sequence_desc *q, struct sequence_position *p, uint32_t takes,
                        struct sequence_run *out);
/* Whether both definitions produce the same values from a given position. */
bool sequence_steps_alike(const struct sequence_desc *a, const struct sequence_desc *b);

/* ---- sequence_offers.c; nothing yields ---- */

/* The `count` values after origin.position. They may be taken while the token is valid. */
struct sequence_offer {
    uint64_t               storage_id, count;
    struct sequence_desc   definition;
    struct sequence_origin origin;
    struct lease_token     token;
};

/* The next four are for the store thread. Free the table with heap_free(). */
struct sequence_offers *sequence_offers_new(struct heap *heap);
/* The storage id of the offer in this sequence's slot; 0: the slot is free. */
uint64_t                sequence_offers_occupant(struct sequence_offers *all, uint64_t storage_id);
/* The slot must be free. */
void     sequence_offers_put(struct sequence_offers *all, const struct sequence_offer *offer);
/* End the sequence's offer. Returns how many of its values are left. */
uint64_t sequence_offers_withdraw(struct sequence_offers *all, uint64_t storage_id);
/* On any thread: as sequence_ask_next(). False: ask the store thread instead. */
bool sequence_offers_take(struct sequence_offers *all, const struct table_desc *d, uint32_t takes,
                          uint64_t now_us, struct sequence_run *out);

/* ---- sequence_client.c; errors as leaseholder_call() ---- */

/* Whether the sequence's leaseholder is another node. Only a hint. */
bool             sequence_is_remote(struct catalog *c, const struct table_desc *d);
/* Allocate `takes` runs of `cache` values as one run, or fewer at the bound. A cycling sequence may
 * wrap around inside the run; its values can then be computed from `origin`. SEQUENCE_LIMIT: no
 * value is left. */
status MAY_YIELD sequence_ask_next(struct catalog *c, const struct table_desc *d, uint32_t takes,
                                   struct sequence_run *out) MUST_CHECK;
status MAY_YIELD sequence_ask_position(struct catalog *c, const struct table_desc *d,
                                       struct sequence_position *out) MUST_CHECK;
/* How often setval() has set the sequence. */
status MAY_YIELD sequence_ask_sets(struct catalog *c, const struct table_desc *d, uint32_t *out)
    MUST_CHECK;
/* Return unused values to the sequence, unless it has changed since the last of them was allocated.
 * Takes effect at most once; after an error the outcome is unknown. */
status MAY_YIELD sequence_ask_return(struct catalog *c, const struct table_desc *d,
                                     const struct sequence_run *run) MUST_CHECK;
/* Takes effect at most once; after an error the outcome is unknown. */
status MAY_YIELD sequence_ask_set(struct catalog *c, const struct table_desc *d,
                                  struct sequence_position to) MUST_CHECK;

/* ---- sequence_server.c ---- */

void           sequences_open(struct catalog *c);
/* Returns the reserved values, so the transaction system must still be open. */
void MAY_YIELD sequences_close(struct catalog *c);
/* Discard the reserved values of a sequence that was dropped or has new storage. */
void           sequence_state_forget(struct catalog *c, const struct object *before,
                                     const struct object *after);
/* The handler of RPC_SEQUENCE. Its context is the catalog. */
rpc_call_fn    sequence_serve;

#endif
