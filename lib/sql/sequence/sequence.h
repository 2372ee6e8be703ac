/* lib/sql/sequence/sequence.h: the values of sequences: nextval() and its kin.
 *
 * Values are outside transactions: no rollback gives one back. They come in order through
 * all nodes; a fault may skip some (docs/design/11-catalog.md). A sequence's position lives under
 * its storage_id. ALTER SEQUENCE takes a new storage_id, which makes it transactional. */
#ifndef LINERA_SQL_SEQUENCE_SEQUENCE_H
#define LINERA_SQL_SEQUENCE_SEQUENCE_H

#include "sql/catalog/catalog.h"

/* What one session has taken: for currval(), lastval() and the CACHE of each sequence. */
struct sequence_session;
struct sequence_session *sequence_session_new(struct heap *heap);
void                     sequence_session_free(struct sequence_session *s);  /* Accepts NULL. */
void                     sequence_session_reset(struct sequence_session *s); /* DISCARD SEQUENCES */

struct buf;
/* For a session that continues on another node. The version grows with each change. */
uint64_t sequence_session_version(const struct sequence_session *s);
void     sequence_session_save(const struct sequence_session *s, struct buf *out);
/* Replace all by what was saved. False: the bytes are malformed. */
bool     sequence_session_load(struct sequence_session *s, slice saved) MUST_CHECK;

enum { SEQUENCE_MANY = 64 }; /* values: one by one they would need several synced writes */

/* The next nextval() will be called `count` times by the running statement. If these are many, or
 * another node gives the values, it takes them in one request. sequence_expect_no_more() ends this,
 * and says whether it has done so. */
void sequence_expect(struct sequence_session *s, size_t count);
bool sequence_expect_no_more(struct sequence_session *s);
/* At the end of that statement: values that it has not used are skipped. `taker` was c->executions when
 * it took them, so the statements around it keep theirs. NULL: those of all. */
void sequence_drop_unused(struct sequence_session *s, const void *taker);

/* The same after an error, or when work that was undone has left values. These return to their sequences if
 * nobody has taken later ones. `why` is borrowed: after a conflict or an interrupt no request is made. */
void MAY_YIELD sequence_return_unused(struct sql_context *c, const void *taker, status why);

/* ---- taking calls back ----
 * For calls of nextval() whose values nobody has seen: their rows were computed ahead of an error, or their work
 * is undone. The next calls get the same values. A *position* counts the session's calls. */

uint64_t sequence_calls(const struct sequence_session *s);
/* Between these two calls, which nest, the last some thousand calls can be taken back. */
void     sequence_watch(struct sequence_session *s);
void     sequence_unwatch(struct sequence_session *s);
/* The same for all calls since the position that it returns. Meanwhile no value is dropped or returned. */
uint64_t sequence_pin(struct sequence_session *s);
void     sequence_unpin(struct sequence_session *s);
/* Take back the calls behind `position`, as far as that is possible. */
void     sequence_rewind(struct sequence_session *s, uint64_t position);
/* The same for those up to `end`, unless later calls have used one of their sequences. */
void     sequence_rewind_between(struct sequence_session *s, uint64_t position, uint64_t end);
/* The client may learn the values so far. Does nothing under a pin. */
void     sequence_note_seen(struct sequence_session *s);
/* Skip all values that were taken ahead or taken back. Does nothing under a pin. */
void     sequence_forget(struct sequence_session *s);

/* ---- in a speculation (txn/speculate.h), under a pin ----
 * nextval() asks no store then. It guesses that the values continue those of this session. */

/* Take as many values as were guessed. *were_right false: the caller rewinds, and then gets the true ones. */
status MAY_YIELD sequence_prove_guesses(struct sql_context *c, bool *were_right) MUST_CHECK;
/* The attempt stays, and its guesses were right. */
void             sequence_keep_guesses(struct sequence_session *s);
/* How often triggers have waited for another node's values. */
uint64_t         sequence_round_trips(const struct sequence_session *s);

struct function;
/* nextval() for the default of an identity column, which needs no privilege on the sequence. SQL
 * cannot name it. */
const struct function *sequence_identity_function(struct arena *a, const struct function *nextval);

/* What struct sql_context points at. UNDEFINED_TABLE and WRONG_OBJECT_TYPE: the OID is no
 * sequence's. SEQUENCE_LIMIT: no more values. WRONG_STATE: currval() or lastval() before nextval().
 * INSUFFICIENT_PRIVILEGE. MAY_YIELD. */
status sequence_next(struct sql_context *c, uint32_t oid, int64_t *out) MUST_CHECK;
status sequence_current(struct sql_context *c, uint32_t oid, int64_t *out) MUST_CHECK;
status sequence_last(struct sql_context *c, int64_t *out) MUST_CHECK;
status sequence_set(struct sql_context *c, uint32_t oid, int64_t value, bool is_called) MUST_CHECK;

/* The sequence's columns last_value and is_called. MAY_YIELD. */
status sequence_read(struct catalog_view *v, const struct table_desc *t, int64_t *last,
                     bool *is_called) MUST_CHECK;

/* Count `first` as given out, in the new storage of `t`. */
status MAY_YIELD sequence_give_out_first(struct catalog_view *v, const struct table_desc *t)
    MUST_CHECK;

#endif
