/* lib/control/split.h: splits that an operator has asked for. Such a bound never merges by itself. */
#ifndef LINERA_CONTROL_SPLIT_H
#define LINERA_CONTROL_SPLIT_H

#include "cluster/ranges.h"
#include "control/plane.h"

/* Let a range begin at `key` of `d`, and set *id to it. A script cannot know where ranges have split by
 * themselves: if `d` begins there for that reason, the bound becomes the operator's. */
status MAY_YIELD split_range(const struct control_plane *p, const struct range_desc *d, slice key,
                             uint64_t *id) MUST_CHECK;
/* The same for whichever range has the key. *id stays as it is if an operator has split there before. */
status MAY_YIELD split_at(const struct control_plane *p, slice key, uint64_t *id) MUST_CHECK;

#endif
