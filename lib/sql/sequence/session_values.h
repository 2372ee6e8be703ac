/* lib/sql/sequence/session_values.h: what a session has of sequences, for the files of this folder.
 *
 * Invariant: each value that a store has given to the session is in one place. A call has returned it, or it is
 * cached behind `current`, or it is spare, or it was dropped. */
#ifndef LINERA_SQL_SEQUENCE_SESSION_VALUES_H
#define LINERA_SQL_SEQUENCE_SESSION_VALUES_H

#include "sql/catalog/sequence_internal.h"
#include "sql/sequence/sequence.h"

struct taken {
    uint64_t               storage_id;
    int64_t                current;    /* what currval() says */
    int64_t                last;       /* cached up to here */
    struct sequence_origin origin;     /* of the run that ends there */
    struct sequence_desc   definition; /* of the cached values; ALTER SEQUENCE discards them */
    bool                   is_for_statement; /* they are cached by sequence_expect() alone */
    const void            *taker;            /* the execution that was running; only compared */
};

enum value_source { VALUE_CACHED, VALUE_DRAWN, VALUE_GUESSED };

struct sequence_session {
    struct heap *heap;
    struct umap  taken; /* OID -> struct taken * */
    uint32_t     last_oid;
    uint64_t     version;
    size_t       expected; /* sequence_expect() */
    bool         took_ahead;
    uint64_t     round_trips;

    /* rewind.c */
    uint64_t             calls;
    size_t               watchers, pins;
    struct logged_calls *log; /* the last calls */
    size_t               log_count, log_capacity;
    struct spare        *spares; /* values whose calls were taken back; the last is used first */
    size_t               spare_count, spare_capacity;
    struct guess        *guesses;
    size_t               guess_count, guess_capacity;
};

/* ---- rewind.c ---- */

/* Before a call changes what the session has of the sequence; `before` is NULL if that is nothing. */
void log_call(struct sequence_session *s, uint32_t oid, const struct taken *before,
              enum value_source source);
/* No call so far can be taken back. */
void log_clear(struct sequence_session *s);

/* As sequence_ask_next(), from the spare values. False: there are none. */
bool             spare_take(struct sequence_session *s, const struct table_desc *d, uint32_t takes,
                            struct sequence_run *out);
/* For a sequence with CYCLE that has none: take values for the running statement, and make them spare. */
status MAY_YIELD spares_ask_ahead(struct sql_context *c, const struct table_desc *d, uint32_t takes)
    MUST_CHECK;
void spares_drop(struct sequence_session *s, uint64_t storage_id);
/* The same for one take that is guessed. False: there is no good guess. */
bool guess_take(struct sequence_session *s, const struct table_desc *d, struct sequence_run *out);

#endif
