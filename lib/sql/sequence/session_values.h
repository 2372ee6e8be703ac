/* lib/sql/sequence/session_values.h: the sequence state of a session. Internal to this folder.
 *
 * Invariant: each value that a store has allocated to the session is in exactly one state: returned
 * by a call, cached after `current`, spare, or discarded. tests/diff/sql/sequence-order.sql and
 * sequence-failures.sql check the resulting values against PostgreSQL. */
#ifndef LINERA_SQL_SEQUENCE_SESSION_VALUES_H
#define LINERA_SQL_SEQUENCE_SESSION_VALUES_H

#include "sql/catalog/sequences/sequence_internal.h"
#include "sql/sequence/sequence.h"

struct taken {
    uint64_t               storage_id;
    int64_t                current;    /* the result of currval() */
    int64_t                last;       /* cached up to here */
    struct sequence_origin origin;     /* of the run that ends there */
    struct sequence_desc   definition; /* of the cached values; ALTER SEQUENCE discards them */
    bool                   is_for_statement; /* prefetched only because of sequence_expect() */
    const void            *taker;            /* the execution that was running; only compared */
    uint64_t               drawn_at, drawn_before; /* `draws` at its last two calls of nextval() */
};

enum value_source { VALUE_CACHED, VALUE_DRAWN, VALUE_GUESSED, VALUE_REUSED };

struct sequence_session {
    struct heap      *heap;
    struct umap       taken; /* OID -> struct taken * */
    uint32_t          last_oid;
    uint64_t          version;
    size_t            expected; /* sequence_expect() */
    bool              has_prefetched;
    uint64_t          round_trips;
    struct value_log *values;    /* where the last call was logged for a replay; or NULL */
    uint64_t          draws;     /* calls of nextval(); never rewound */
    early_draws_fn   *are_early; /* NULL: no WITH query has drawn a value */

    /* rewind.c */
    uint64_t             calls;
    size_t               watchers, pins;
    struct logged_calls *log; /* the last calls */
    size_t               log_count, log_capacity;
    struct spare        *spares; /* values of rewound calls; the last is used first */
    size_t               spare_count, spare_capacity;
    struct guess        *guesses;
    size_t               guess_count, guess_capacity;
};

/* ---- rewind.c ---- */

/* Call before a call changes the session's state for the sequence. `before` is NULL if there is no
 * state yet. */
void log_call(struct sequence_session *s, uint32_t oid, const struct taken *before,
              enum value_source source);
/* Make all calls so far impossible to rewind. */
void log_clear(struct sequence_session *s);

/* Like sequence_ask_next(), from the spare values. False if there are none. */
bool             spare_take(struct sequence_session *s, const struct table_desc *d, uint32_t takes,
                            struct sequence_run *out);
/* For a CYCLE sequence without spare values: prefetch values for the running statement as
 * spares. */
status MAY_YIELD spares_prefetch(struct sql_context *c, const struct table_desc *d, uint32_t takes)
    MUST_CHECK;
void spares_drop(struct sequence_session *s, uint64_t storage_id);
/* Like spare_take(), for one guessed take. False if there is no good guess. */
bool guess_take(struct sequence_session *s, const struct table_desc *d, struct sequence_run *out);

#endif
