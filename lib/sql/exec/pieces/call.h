/* lib/sql/exec/pieces/call.h: a piece on its way to another node, in a fiber of its own. The caller can
 * give it up without a yield, because the call borrows nothing from the statement. */
#ifndef LINERA_SQL_EXEC_PIECES_CALL_H
#define LINERA_SQL_EXEC_PIECES_CALL_H

#include "env/env.h"
#include "sql/exec/pieces/piece.h"
#include "txn/delegate.h"

struct piece_call;

/* Send the work of `q` with the warrant; both are copied. `ended` is signalled when the call has ended.
 * NULL: there is no room for a fiber. */
struct piece_call *piece_call_start(const struct sql_context *host, struct kv *kv, uint64_t node,
                                    const Pieces__Request *q, const struct warrant *w,
                                    struct env_cond *ended);
bool               piece_call_has_ended(const struct piece_call *c);

/* Free a call that has ended. Its answer moves into `a`. Errors are those of rpc_call(). */
status piece_call_finish(struct piece_call *c, struct arena *a, const Pieces__Answer **out)
    MUST_CHECK;
/* Free a call, or have it cancelled and freed soon. Accepts NULL. */
void piece_call_abandon(struct piece_call *c);

/* ---- the calls that serve joins ---- */

struct node_call {
    uint64_t              node; /* may be this one */
    Pieces__Request       request;
    const Pieces__Answer *answer;
    status                st; /* of rpc_call(); the caller's */
};

/* Make the calls at the same time, and wait for all. The answers are in `a`. */
void MAY_YIELD node_calls_make(struct env *env, struct kv *kv, struct node_call *list, size_t count,
                               struct arena *a);
/* Tell a node that a bucket is no longer needed. It may never hear of it. Does not yield. */
void           bucket_drop_soon(struct env *env, struct kv *kv, uint64_t node, uint64_t bucket);

/* The time of a warrant, into a request and back. */
void           piece_put_read(const struct kv_read *read, Pieces__Request *out);
struct kv_read piece_take_read(const Pieces__Request *q);

#endif
