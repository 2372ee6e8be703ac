/* lib/kv/borrowed_value.h: copies of values that are valid only until the caller yields: those of an
 * engine or of a latch. arena_copy() does not serve for them. It yields within a large value, and
 * returns the source itself when the account has no room. */
#ifndef LINERA_KV_BORROWED_VALUE_H
#define LINERA_KV_BORROWED_VALUE_H

#include "base/arena.h"

/* Replace *value by a copy in `a`, without a yield. OUT_OF_MEMORY: the value is large and the
 * account has no room; *value is then empty. */
status borrowed_value_keep(struct arena *a, slice *value) MUST_CHECK;

#endif
