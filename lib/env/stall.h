/* lib/env/stall.h: a disk whose syncs take seconds.
 *
 * A transaction needs a timestamp, and the clock needs a sync of its bound. No cancellation ends that
 * wait, and while the disk stalls each bound may have passed before it is durable. So work that must
 * answer by a deadline waits here, before it begins a transaction. */
#ifndef LINERA_ENV_STALL_H
#define LINERA_ENV_STALL_H

#include "env/env.h"

enum { STALLED_SYNC_US = 2 * 1000 * 1000 }; /* as env_disk_sync_us() measures it */

/* Wait while the disk stalls. Returns at once otherwise, and always in a simulation. CANCELLED. */
status MAY_YIELD env_await_disk(struct env *env) MUST_CHECK;

#endif
