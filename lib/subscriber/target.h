/* lib/subscriber/target.h: writes the rows of one source relation to a local table. Columns are
 * matched by name. As in PostgreSQL, rules, statement triggers and row security do not apply. */
#ifndef LINERA_SUBSCRIBER_TARGET_H
#define LINERA_SUBSCRIBER_TARGET_H

#include "sql/replication/change.h"
#include "sql/write/write.h"

struct apply_target;

/* Make `role` the user of the context, so that a table's defaults, checks and triggers run with no
 * more than its owner's privileges. */
void target_become(struct sql_context *c, struct arena *a, uint32_t role);

/* The same for the least privileged owner of the table and its partitions. INSUFFICIENT_PRIVILEGE:
 * there is no such role. */
status target_become_owner(struct sql_context *c, struct arena *a, const struct table_desc *t)
    MUST_CHECK;

/* UNDEFINED_COLUMN: the table cannot store this column of the source. */
status target_find_column(const struct table_desc *t, const char *name, size_t *position)
    MUST_CHECK;

/* For the rest of the transaction, in `a`. `t` is locked, and `r` is not kept. With `is_ahead`, the source has yet to add the
 * columns that it lacks. A new row then gets the value that ADD COLUMN has given the old ones. */
status MAY_YIELD target_new(struct sql_context *c, struct arena *a, const struct table_desc *t,
                            const struct stream_relation *r, bool is_ahead,
                            struct apply_target **out) MUST_CHECK;
const char      *target_table_name(const struct apply_target *t);

/* A group of changes that are written like one statement. */
struct change_group {
    struct arena         *arena;
    struct arena         *scratch; /* for one change */
    struct write_session *writes;
    uint64_t              number; /* differs from that of earlier groups; not 0 */
};

/* An insert, update or delete, in the columns of the local table. */
struct target_change {
    struct apply_target *target;
    enum change_kind     kind;
    struct table_row     identity, row;
    bool                *is_given; /* by position in `row` */
    struct leaf_table   *leaf;     /* that has the row, or will get it */
};

/* Parse the change into the group's arena. */
status MAY_YIELD target_prepare(struct apply_target *t, const struct change_group *g,
                                const struct stream_change *c, struct target_change *out)
    MUST_CHECK;
/* Announce the lock that target_write() will take (txn/batch.h). */
void             target_expect(const struct target_change *c);
/* NO_DATA: the row to update or delete does not exist. */
status MAY_YIELD target_write(const struct change_group *g, struct target_change *c) MUST_CHECK;
/* Whether the change may run routines that read tables. It must then be the last of its group. */
bool             target_ends_group(const struct target_change *c);
/* A check sees only the changes of earlier groups, so each change of such a table must begin one. */
bool             target_checks_read_tables(const struct apply_target *t);

#endif
