/* lib/kv/clocks.h: obtains a read timestamp that needs no uncertainty interval.
 *
 * A store acknowledges a write only when its clock has reached the write's timestamp. So after
 * polling all nodes, this node's clock is at or above every write that was acknowledged before the
 * poll. The poll omits one node that no other has heard from for seconds, because such a node can
 * neither replicate a write nor keep its table locks. */
#ifndef LINERA_KV_CLOCKS_H
#define LINERA_KV_CLOCKS_H

#include "kv/kv.h"

/* Advance this node's clock above all writes that were acknowledged before the call. If the poll
 * fails, sleep for the uncertainty interval instead, provided that `may_wait` is set or that polls
 * began to fail only seconds ago. NO_DATA: neither was done. */
status MAY_YIELD kv_overtake_clocks(struct kv *kv, bool may_wait) MUST_CHECK;

#endif
