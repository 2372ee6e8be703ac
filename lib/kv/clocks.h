/* lib/kv/clocks.h: a timestamp without uncertainty.
 *
 * A store acknowledges a write only when its clock has reached it. So a clock that has heard all
 * nodes is at or above every write that was acknowledged before they were asked. */
#ifndef LINERA_KV_CLOCKS_H
#define LINERA_KV_CLOCKS_H

#include "kv/kv.h"

/* Bring this node's clock above all writes that were acknowledged before the call. If not all nodes
 * can be asked and `may_wait`, sleep for as long as clocks may differ. NO_DATA: it was not done. */
status MAY_YIELD kv_overtake_clocks(struct kv *kv, bool may_wait) MUST_CHECK;

#endif
