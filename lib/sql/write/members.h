/* lib/sql/write/members.h: writing to the tables below the one that a statement names
 * (docs/design/29-partitions.md). Each is a write_target of its own, opened when a row reaches it, with
 * its own constraints and row triggers. The named table keeps the statement's triggers and their
 * transition tables. All that returns a status MAY_YIELD. */
#ifndef LINERA_SQL_WRITE_MEMBERS_H
#define LINERA_SQL_WRITE_MEMBERS_H

#include "sql/table/partition_key.h"
#include "sql/write/write.h"

/* Lasts as long as the session of the named target. */
struct write_member {
    struct write_target       *target;
    const struct table_layout *layout;
    const int16_t             *columns; /* member_columns() from the named table */
    struct partition_key      *key;     /* over the named table's rows; NULL: not partitioned */
    void                      *state;   /* for whoever has opened the named target */
    struct write_member       *next;
};

/* The table `oid` below the named one, held for writing. */
status write_member_of(struct write_target *named, uint32_t oid, struct write_member **out)
    MUST_CHECK;
/* All that have been opened. */
struct write_member *write_members(const struct write_target *named);

/* The partition that stores a row of the named table, which is partitioned. CHECK_VIOLATION: there is
 * none, or the row lies outside the bounds of the named table itself. `given`: see with_failing_row(). */
status write_route(struct write_target *named, const struct table_row *row, const uint8_t *given,
                   struct arena *scratch, struct write_member **out) MUST_CHECK;
/* The same without errors: *out is NULL if there is none. */
status write_find_partition(struct write_target *named, const struct table_row *row,
                            struct arena *scratch, struct write_member **out) MUST_CHECK;

/* Whether the row lies within the bounds of the target. Any does if that is no partition. */
status write_row_fits(struct write_target *t, const struct table_row *row, struct arena *scratch,
                      bool *out) MUST_CHECK;
/* The error for one that does not. */
status write_row_misfits(struct write_target *t, const struct table_row *row, const uint8_t *given)
    MUST_CHECK;
/* The check of a row to insert, after the BEFORE triggers. */
status write_check_new_row(struct write_target *t, const struct table_row *row,
                           const uint8_t *given, struct arena *scratch) MUST_CHECK;

/* Whether a foreign key points at the table, or at a partitioned table above it. */
bool write_is_referenced(const struct write_target *t);

/* ---- moving a row ----
 *
 * For row triggers and for the partitions' own foreign keys, a move is a delete and an insert. For
 * transition tables and for foreign keys to the named table or above it, it is an update. */

struct row_move {
    struct write_target *from; /* a member */
    struct table_row     old;
    struct write_member *to;         /* NULL: a trigger has kept the row where it was */
    struct table_row     row;        /* of `to` */
    bool                 is_dropped; /* a trigger has skipped the insert */
};

/* Delete `old`, which is locked for update, and make `row` a row of its new partition, in `a`, with what
 * BEFORE triggers and generated columns make of it. */
status write_move_out(struct write_target *from, const struct table_row *old,
                      const struct table_row *row, struct arena *a, struct row_move *out)
    MUST_CHECK;
/* If move->to is set: check the new row, and insert it. */
status write_move_in(struct row_move *move, struct arena *a) MUST_CHECK;

#endif
