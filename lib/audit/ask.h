/* lib/audit/ask.h: reading and verifying the audit log of any node, this one included. */
#ifndef LINERA_AUDIT_ASK_H
#define LINERA_AUDIT_ASK_H

#include "audit/audit.h"
#include "audit/audit.pb-c.h"
#include "base/arena.h"

enum { AUDIT_TAIL_MAX = 1000 };

/* The node's entries that match `tail`; with NULL, the findings of a verification, which needs a
 * quorum. *out lives in `arena`. Errors are those of rpc_call(), and of the node's files. */
status MAY_YIELD audit_ask(struct audit *a, uint64_t node_id, Audit__Tail *tail,
                           struct arena *arena, Audit__Answer **out) MUST_CHECK;

#endif
