/* lib/base/account_pool.h: for the owner of a pool that shares its limit with other threads. */
#ifndef LINERA_BASE_ACCOUNT_POOL_H
#define LINERA_BASE_ACCOUNT_POOL_H

#include "base/account.h"

/* The pool's reclaim() is called for every request of a kilobyte or more, even one that fits. It
 * may then correct `used`, or mark the pool as failed. This function returns the size of the
 * request, provided that `full` is the pool itself. */
size_t mem_pool_asked(const struct mem_account *pool, size_t used_max);
/* A member may exceed the limit while others release their memory, but a large member only up to
 * twice the pool's usable size. Returns whether this rule refuses `more` bytes when `used` bytes
 * are in use. */
bool   mem_pool_is_exhausted(const struct mem_account *pool, size_t used,
                             const struct mem_account *asks, size_t more);
/* Whether the member holds little memory even with `more` bytes, and its whole group fits in the
 * reserve. Such a member has not caused a shortage. It is never chosen to fail, and is served until
 * the pool has twice its limit. */
bool   mem_member_is_spared(const struct mem_account *pool, const struct mem_account *member,
                            size_t more);

#endif
