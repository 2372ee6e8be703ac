/* lib/sql/exec/aggregate/group_table.h: the hash table of hash aggregation. It finds the groups of
 * a whole batch in one call.
 *
 * Groups are numbered from 0, in the order of their first rows. Each stores the keys of that row,
 * and a state for the caller, which starts zeroed and never moves. Null keys compare equal. */
#ifndef LINERA_SQL_EXEC_AGGREGATE_GROUP_TABLE_H
#define LINERA_SQL_EXEC_AGGREGATE_GROUP_TABLE_H

#include "sql/eval/vector/vector.h"
#include "sql/exec/op.h"

#define GROUP_NONE UINT32_MAX

struct group_options {
    const struct row_shape *keys;       /* borrowed */
    const bool             *carried;    /* by key: it is stored but not compared; or NULL */
    size_t                  state_size; /* a multiple of 8; a multiple of 16 is 16-byte aligned */
    /* Keys with few possible values are looked up in an array, which takes a part of this memory.
     * 0: they are not. */
    size_t                  array_memory;
};

struct group_table;

/* The table lives until `owner` is reset. */
struct group_table *group_table_new(struct arena *owner, struct group_options options);

/* Both set groups[row] for the live rows. They may change the forms of the keys, and use `a` as
 * scratch memory. */
status MAY_YIELD group_table_add(struct group_table *t, struct vector *keys, struct live_rows live,
                                 struct arena *a, uint32_t *groups) MUST_CHECK;
/* Adds no group: a row without one gets GROUP_NONE. Returns the hashes by row, in `a`. */
const uint64_t *MAY_YIELD group_table_find(struct group_table *t, struct vector *keys,
                                           struct live_rows live, struct arena *a,
                                           uint32_t *groups);

char *group_table_state(const struct group_table *t, uint32_t group);
/* Set states[row] to the state of groups[row]. */
void  group_table_states(const struct group_table *t, const uint32_t *groups, struct live_rows live,
                         char **states);
datum group_table_key(const struct group_table *t, const char *state, size_t key, bool *null);

size_t group_table_count(const struct group_table *t);
size_t group_table_buckets(const struct group_table *t);
/* The bytes that the table uses outside its owner arena. They are charged to the same account. */
size_t group_table_extra_size(const struct group_table *t);

#endif
