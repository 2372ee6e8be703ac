/* lib/sql/func/hash.h: the hash function of hash partitioning. It must match PostgreSQL's, because
 * a PostgreSQL dump loads each row directly into its original partition. */
#ifndef LINERA_SQL_FUNC_HASH_H
#define LINERA_SQL_FUNC_HASH_H

#include "sql/types/type.h"

/* Whether values of the type can be hashed here. */
bool partition_can_hash(const struct type *t);

/* Start with a hash of 0 and add each non-null part of the key in order. The remainder of the
 * result selects the partition. */
uint64_t partition_hash_add(const struct sql_context *c, uint64_t hash, const struct type *t,
                            datum v);

#endif
