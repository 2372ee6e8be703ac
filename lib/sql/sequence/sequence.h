/* lib/sql/sequence/sequence.h: the session side of sequences: nextval(), currval(), lastval() and
 * setval().
 *
 * Sequence values are not transactional: a rollback does not return them. They are allocated in
 * order across all nodes, but a fault may skip some (docs/design/11-catalog.md). A sequence's
 * position is stored under its storage_id. ALTER SEQUENCE allocates a new storage_id, which makes
 * it transactional. */
#ifndef LINERA_SQL_SEQUENCE_SEQUENCE_H
#define LINERA_SQL_SEQUENCE_SEQUENCE_H

#include "sql/catalog/catalog.h"

/* The sequence state of one session, for currval(), lastval() and the CACHE of each sequence. */
struct sequence_session;
struct sequence_session *sequence_session_new(struct heap *heap);
void                     sequence_session_free(struct sequence_session *s);  /* Accepts NULL. */
void                     sequence_session_reset(struct sequence_session *s); /* DISCARD SEQUENCES */

struct buf;
/* For transferring a session to another node. The version increases with each change. */
uint64_t sequence_session_version(const struct sequence_session *s);
void     sequence_session_save(const struct sequence_session *s, struct buf *out);
/* Replace the state with a saved one. False if the bytes are malformed. */
bool     sequence_session_load(struct sequence_session *s, slice saved) MUST_CHECK;

enum { SEQUENCE_MANY = 64 }; /* values: one by one they would need several synced writes */

/* Announce that the running statement will call the next nextval() `count` times. If that is many,
 * or if the leaseholder is another node, the values are prefetched in one request.
 * sequence_expect_no_more() ends this, and returns whether values were prefetched. */
void sequence_expect(struct sequence_session *s, size_t count);
bool sequence_expect_no_more(struct sequence_session *s);
/* At the end of that statement: discard the values that it has not used. `taker` is the value that
 * c->executions had when it fetched them, so enclosing statements keep theirs. NULL discards those
 * of all statements. */
void sequence_drop_unused(struct sequence_session *s, const void *taker);

/* The same after an error, or when undone work has left values. These are returned to their
 * sequences if no later ones have been allocated. `why` is borrowed; after a conflict or an
 * interrupt, no request is sent. */
void MAY_YIELD sequence_return_unused(struct sql_context *c, const void *taker, status why);

/* A data-modifying WITH query runs to its end before its rows are read, so currval() would not
 * return each row's own value. It fails with 0A000 if this function says that a query whose rows are
 * being read has made the sequence's last two draws, which count as in sequence_draws(). */
typedef bool early_draws_fn(const struct sql_context *c, uint64_t second_last, uint64_t last);

uint64_t sequence_draws(const struct sequence_session *s);
void     sequence_watch_draws(struct sequence_session *s, early_draws_fn *are_early);

/* ---- rewinding calls ----
 *
 * For calls of nextval() whose values nobody has seen, because their rows were computed ahead of an
 * error or their work was undone. After a rewind, the next calls return the same values. A
 * *position* counts the session's calls. */

uint64_t sequence_calls(const struct sequence_session *s);
/* Between these two calls, which nest, the last few thousand calls can be rewound. */
void     sequence_watch(struct sequence_session *s);
void     sequence_unwatch(struct sequence_session *s);
/* The same for all calls after the returned position. Meanwhile no value is discarded or
 * returned. */
uint64_t sequence_pin(struct sequence_session *s);
void     sequence_unpin(struct sequence_session *s);
/* Rewind the calls after `position`, as far as possible. */
void     sequence_rewind(struct sequence_session *s, uint64_t position);
/* The same for those up to `end`, unless later calls have used one of their sequences. */
void     sequence_rewind_between(struct sequence_session *s, uint64_t position, uint64_t end);
/* Record that the client may see the values so far. Does nothing under a pin. */
void     sequence_note_seen(struct sequence_session *s);
/* Discard all prefetched and rewound values. Does nothing under a pin. */
void     sequence_forget(struct sequence_session *s);

/* ---- speculative execution (txn/speculate.h), under a pin ----
 *
 * nextval() then sends no request. It guesses that the values continue from this session's last
 * value. */

/* Allocate as many values as were guessed. If *were_right is false, the caller rewinds, and then
 * gets the true values. */
status MAY_YIELD sequence_validate_guesses(struct sql_context *c, bool *were_right) MUST_CHECK;
/* Call when the speculative attempt is kept and its guesses were right. */
void             sequence_keep_guesses(struct sequence_session *s);
/* How often triggers have waited for values from another node. */
uint64_t         sequence_round_trips(const struct sequence_session *s);

struct function;
/* nextval() for the default of an identity column, which needs no privilege on the sequence. SQL
 * cannot name it. */
const struct function *sequence_identity_function(struct arena *a, const struct function *nextval);

/* The functions that struct sql_context points to. UNDEFINED_TABLE and WRONG_OBJECT_TYPE: the OID
 * is not a sequence. SEQUENCE_LIMIT: no more values. WRONG_STATE: currval() or lastval() before
 * nextval(). INSUFFICIENT_PRIVILEGE. MAY_YIELD. */
status sequence_next(struct sql_context *c, uint32_t oid, int64_t *out) MUST_CHECK;
status sequence_current(struct sql_context *c, uint32_t oid, int64_t *out) MUST_CHECK;
status sequence_last(struct sql_context *c, int64_t *out) MUST_CHECK;
status sequence_set(struct sql_context *c, uint32_t oid, int64_t value, bool is_called) MUST_CHECK;

/* nextval() for a sequence of the system. It needs no privilege, and does not affect lastval(). If
 * `last` is not 0, the sequence is first set to it. */
status MAY_YIELD sequence_next_internal(struct sql_context *c, uint32_t oid, int64_t last,
                                        int64_t *out) MUST_CHECK;

/* The sequence's columns last_value and is_called. MAY_YIELD. */
status sequence_read(struct catalog_view *v, const struct table_desc *t, int64_t *last,
                     bool *is_called) MUST_CHECK;

/* Mark `first` as allocated, in the new storage of `t`. */
status MAY_YIELD sequence_give_out_first(struct catalog_view *v, const struct table_desc *t)
    MUST_CHECK;

#endif
