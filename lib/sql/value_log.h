/* lib/sql/value_log.h: the sequence values, random numbers and clock readings of a transaction, so
 * that its replay can return the same results (docs/design/15-sessions.md).
 *
 * A replay gets a logged value only at the *same call*: in the same step and routine, and next in
 * order among the values of its source. Any other call keeps the new value that it has drawn.
 *
 * Invariants (tests/unit/sql/session/test_replay.c):
 * 1. One attempt gets each logged value at most once.
 * 2. After a new value of a sequence or a clock, the attempt gets no older one.
 * 3. No value is reused after an explicit lock that the replay has had to take again.
 *
 * Functions that take a context do nothing if it has no log. Nothing here yields. */
#ifndef LINERA_SQL_VALUE_LOG_H
#define LINERA_SQL_VALUE_LOG_H

#include "base/heap.h"
#include "sql/context.h"

/* The source of a sequence's values is its storage id, which is below all of these. */
#define SOURCE_RANDOM     UINT64_MAX       /* 64 bits from env_random() */
#define SOURCE_FRACTION   (UINT64_MAX - 1) /* random(): a double from the session's generator */
#define SOURCE_SAMPLE     (UINT64_MAX - 2) /* the seed of a TABLESAMPLE */
#define SOURCE_CLOCK      (UINT64_MAX - 3)
#define SOURCE_UUID_TICKS (UINT64_MAX - 4)
#define SOURCE_XID        (UINT64_MAX - 5)

/* The locks that the transaction had taken before a call. A replay releases them, so another
 * transaction may draw a later value under the same lock, and commit first. */
enum prior_lock {
    PRIOR_NONE,
    /* By UPDATE or DELETE: reuse the value only if the results depend on it, and the replay has
     * found these rows unchanged. */
    PRIOR_WRITE,
    PRIOR_EXPLICIT, /* FOR UPDATE, LOCK TABLE and the like: never reuse the value */
};

struct logged_value {
    uint64_t        source, bits;
    uint64_t        old_rows; /* the sum of value_log_note_old_row() before the call */
    uint32_t        epoch;    /* of a sequence: its count of setval() calls */
    uint32_t        step, routine;
    enum prior_lock lock;
};

/* ---- for the session ---- */

struct value_log *value_log_new(struct heap *heap);
void              value_log_free(struct value_log *l); /* Accepts NULL. */
/* A transaction begins or ends: forget all values. */
void              value_log_reset(struct value_log *l);
/* The following calls belong to this step. */
void              value_log_set_step(struct value_log *l, size_t step);
/* An attempt to replay begins. The values of the last complete attempt become available. */
void              value_log_begin_replay(struct value_log *l);
/* If the attempt `has_succeeded`, its values replace the older ones. */
void              value_log_end_replay(struct value_log *l, bool has_succeeded);
/* The results of the last attempt have differed. Returns whether it has withheld values after a
 * PRIOR_WRITE. If so, later attempts get them. */
bool              value_log_reuse_more(struct value_log *l);

/* ---- for statements ---- */

void     value_log_note_lock(const struct sql_context *c, enum prior_lock lock);
/* The transaction updates or deletes a row whose old contents have this hash. */
void     value_log_note_old_row(struct value_log *l, uint64_t hash);
/* A lock that a replay would have kept has been released: reuse none of the transaction's values. */
void     value_log_cancel(const struct sql_context *c);
/* The following calls are made by this routine; 0: none. Returns the previous one. */
uint32_t value_log_set_routine(const struct sql_context *c, uint32_t oid);

/* Log a call that has drawn `bits`, and return the value that it must use. */
uint64_t value_log_exchange(const struct sql_context *c, uint64_t source, uint64_t bits);
/* env_random(), through the log. */
void     value_log_random(struct sql_context *c, void *out, size_t size);

/* ---- for sequences, which draw a value only if there is none to reuse ---- */

/* The value for the running call; NULL: there is none. *is_first: the attempt has reused no value
 * of this source yet, so the caller must compare the epoch with the sequence's. */
const struct logged_value *value_log_take(const struct sql_context *c, uint64_t source,
                                          bool *is_first);
/* The attempt gets no more values of this source. */
void                       value_log_close(const struct sql_context *c, uint64_t source);
void value_log_add(const struct sql_context *c, uint64_t source, uint64_t bits, uint32_t epoch);
/* Forget the last `count` calls for the source, which have been rewound. Accepts NULL. */
void value_log_rewind(struct value_log *l, uint64_t source, uint64_t count);

#endif
