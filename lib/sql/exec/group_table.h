/* lib/sql/exec/group_table.h: a hash table that finds the groups of a whole batch at once.
 *
 * Groups are numbered from 0 in the order of their first rows. Each has the keys of that row, and some
 * bytes for the caller, which begin as zeroes and never move. Null keys are equal. */
#ifndef LINERA_SQL_EXEC_GROUP_TABLE_H
#define LINERA_SQL_EXEC_GROUP_TABLE_H

#include "sql/eval/vector/vector.h"
#include "sql/exec/op.h"

#define GROUP_NONE UINT32_MAX

struct group_options {
    const struct row_shape *keys;    /* borrowed */
    const bool             *carried; /* by key: it is stored but not compared; or NULL */
    size_t state_size;  /* a multiple of 8; if it is one of 16, states are aligned so */
    bool   uses_arrays; /* keys with few possible values are looked up in an array */
};

struct group_table;

/* It lives until `home` is reset. */
struct group_table *group_table_new(struct arena *home, struct group_options options);

/* Both set groups[row] for the live rows. They may change the forms of the keys, and use `a` for the
 * time of the call. */
status MAY_YIELD group_table_add(struct group_table *t, struct vector *keys, struct live_rows live,
                                 struct arena *a, uint32_t *groups) MUST_CHECK;
/* Adds no group: such a row gets GROUP_NONE. Returns the hashes by row, in `a`. */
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
/* Bytes that it holds outside of `home`. They are in the same account. */
size_t group_table_extra_size(const struct group_table *t);

#endif
