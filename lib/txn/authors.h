/* lib/txn/authors.h: finds the statement behind a write or a lock wait, to explain a conflict.
 *
 * Versions do not name their writer. So each thread keeps its latest writing statements in a ring
 * buffer: the text, hashes of the first keys, and the commit timestamp. A statement that has waited
 * for a lock is kept too. Nothing is sent or searched unless a client gets an error. */
#ifndef LINERA_TXN_AUTHORS_H
#define LINERA_TXN_AUTHORS_H

#include "kv/lock/evidence.h"
#include "txn/txn.h"

struct txn_author {
    uint32_t process_id, role;
    slice    text; /* of the client's statement */
};

/* Describes the running statement. The text is borrowed until the next yield. Must not yield. */
typedef struct txn_author txn_author_fn(void *ctx);
/* Record the statements of the transaction from now on. `ctx` must outlive it. */
void                      txn_set_author(struct txn *t, txn_author_fn *fn, void *ctx);

struct txn_suspect {
    struct txn_author author; /* its text is borrowed until the next yield */
    uint64_t          doubt;  /* 0: certain. Among the suspects of all threads, the lowest wins */
};

/* Search the transactions of this thread for the statement that made the write or the wait. */
bool txn_find_author(const struct txn_system *s, const struct evidence *e, struct txn_suspect *out);

/* txn_concurrent_update(), for a caller whose last locking read has reported a row as `changed` or
 * `is_unseen`. The error has that row as its evidence. */
status txn_locked_row_conflict(const struct txn *t, bool deleted) MUST_CHECK;

#endif
