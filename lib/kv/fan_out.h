/* lib/kv/fan_out.h: the same work for several nodes at once. */
#ifndef LINERA_KV_FAN_OUT_H
#define LINERA_KV_FAN_OUT_H

#include "env/env.h"

/* Run `fn` for each of `count` items of `size` bytes, and wait for all. The first runs in the
 * caller's fiber; if that is cancelled, so are the others. An item is left out if there is no memory
 * for its fiber, so it must begin as "no answer". */
void MAY_YIELD fan_out(struct env *env, const char *name, env_fn *fn, void *items, size_t count,
                       size_t size);

#endif
