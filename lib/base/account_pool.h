/* lib/base/account_pool.h: for the owner of a pool that shares its limit with other threads. */
#ifndef LINERA_BASE_ACCOUNT_POOL_H
#define LINERA_BASE_ACCOUNT_POOL_H

#include "base/account.h"

/* The pool's give_back() is called for every request of a kilobyte or more, also if it fits. There it may
 * correct `used`, or fail the pool. This is the size of the request, if `full` is the pool itself. */
size_t mem_pool_asked(const struct mem_account *pool, size_t used_max);
/* A member may overdraw while others give their memory up, but a large one not beyond twice what the pool serves.
 * Whether that refuses `more` bytes if `used` bytes are in use. */
bool   mem_pool_is_exhausted(const struct mem_account *pool, size_t used,
                             const struct mem_account *asks, size_t more);

#endif
