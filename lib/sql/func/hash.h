/* lib/sql/func/hash.h: the hash values that choose a partition. They are PostgreSQL's, because its dumps
 * load each row into the partition that it had there. */
#ifndef LINERA_SQL_FUNC_HASH_H
#define LINERA_SQL_FUNC_HASH_H

#include "sql/types/type.h"

/* Whether values of the type can be hashed here. */
bool partition_can_hash(const struct type *t);

/* The hash of a key is 0 at first. Add each of its parts that is not null, in order. The remainder of
 * the result names the partition. */
uint64_t partition_hash_add(uint64_t hash, const struct type *t, datum v);

#endif
