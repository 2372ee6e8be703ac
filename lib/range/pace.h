/* lib/range/pace.h: a stream of large proposals waits for the slowest follower (parts.c). */
#ifndef LINERA_RANGE_PACE_H
#define LINERA_RANGE_PACE_H

#include "range/replicator.h"

struct store;

/* Before a proposal of `size` bytes. If it is large and the log has grown long, wait until each
 * follower has nearly all that is applied now. One that is down or stands still is not waited for. */
void MAY_YIELD pace_proposal(struct store *s, const struct range_lease *lease, size_t size);

#endif
