/* lib/base/account_pool.h: for the owner of a pool that shares its limit with other threads. */
#ifndef LINERA_BASE_ACCOUNT_POOL_H
#define LINERA_BASE_ACCOUNT_POOL_H

#include "base/account.h"

/* The pool's give_back() is called for every request of a kilobyte or more, also if it fits. There it may
 * correct `used`, or fail the pool. This is the size of the request, if `full` is the pool itself. */
size_t mem_pool_asked(const struct mem_account *pool, size_t used_max);

#endif
