/* lib/control/split.h: manual range splits. A manual boundary is never merged automatically. */
#ifndef LINERA_CONTROL_SPLIT_H
#define LINERA_CONTROL_SPLIT_H

#include "cluster/ranges.h"
#include "control/plane.h"

/* Split `d` at `key`, and set *id to the range that begins there. A script cannot know where ranges
 * have split automatically, so if `d` already begins there for that reason, the boundary becomes
 * manual. */
status MAY_YIELD split_range(const struct control_plane *p, const struct range_desc *d, slice key,
                             uint64_t *id) MUST_CHECK;
/* The same for whichever range contains the key, and for all members of its family. *id is
 * unchanged if there already is a manual split at the key. */
status MAY_YIELD split_at(const struct control_plane *p, slice key, uint64_t *id) MUST_CHECK;

#endif
