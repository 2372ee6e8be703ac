/* lib/sql/ddl/hierarchy/hierarchy.h: DDL for partitioning and table inheritance
 * (docs/design/11-catalog.md).
 *
 * A function that takes OIDs locks those tables for a change and puts them. A function that takes a
 * draft leaves the put to its caller. All MAY_YIELD. */
#ifndef LINERA_SQL_DDL_HIERARCHY_HIERARCHY_H
#define LINERA_SQL_DDL_HIERARCHY_HIERARCHY_H

#include "sql/catalog/partition_change.h"
#include "sql/catalog/trigger.h"
#include "sql/ddl/alter/alter.h"

/* ---- hierarchy.c: linking parents and children ---- */

/* Lock a table for a change, and return a draft of its newest version. */
status hierarchy_draft(const struct ddl *d, uint32_t oid, struct table_desc **out) MUST_CHECK;
/* Refuse a table that cannot have parents or children. */
status hierarchy_admit(const struct table_desc *t) MUST_CHECK;
/* Lock the partitions of `t` for a change, and run ddl_refuse_in_use() on `t` and on each of
 * them. */
status hierarchy_refuse_in_use(const struct ddl *d, const struct table_desc *t) MUST_CHECK;
/* Make the draft a child of `parent`, and put the parent. A partition must have its bound
 * already. */
status hierarchy_link(const struct ddl *d, uint32_t parent, struct table_desc *child) MUST_CHECK;
/* Mark a partition as pending detach. The parent is locked. */
status hierarchy_hide_child(const struct ddl *d, const struct table_desc *parent, uint32_t child)
    MUST_CHECK;
/* Remove the child from its parent's list, unless the parent has been dropped. */
status hierarchy_remove_child(const struct ddl *d, uint32_t parent, const struct table_desc *child)
    MUST_CHECK;

/* Returns the table with that OID if it remains a parent or child, else NULL. Does not yield. */
typedef const struct table_desc *relative_fn(const void *arg, uint32_t oid);
/* Detach the draft from the parents and children that `find` does not return; from all if `find` is
 * NULL. What it has inherited becomes its own, but it loses the triggers and foreign keys of a
 * partitioned parent. */
status hierarchy_keep(const struct ddl *d, struct table_desc *t, relative_fn *find, const void *arg)
    MUST_CHECK;

/* ---- inherit.c: columns and checks ---- */

/* Lock the parents of a new table, and give it their columns. */
status inherit_begin(const struct ddl *d, const PgQuery__CreateStmt *s, struct table_desc *t,
                     struct table_list *parents) MUST_CHECK;
/* Merge a new table's own definition `own` with the inherited column `number`. */
status inherit_merge_column(const struct ddl *d, struct table_desc *t, int16_t number,
                            const struct column_desc *own) MUST_CHECK;
/* column.c: the same for a parsed definition. A partition's column definition has no type. */
status column_redefine(const struct ddl *d, struct table_desc *t, int16_t number,
                       const PgQuery__ColumnDef *def, struct pending *pending,
                       struct column_extras *extras) MUST_CHECK;
/* After the table's own columns: refuse conflicting defaults, and copy the parents' checks. */
status inherit_checks(const struct ddl *d, struct table_desc *t, const struct table_list *parents)
    MUST_CHECK;
/* Add a parent's column to the draft. */
struct column_desc *inherit_column(const struct ddl *d, struct table_desc *t,
                                   const struct column_desc *from);
/* DATATYPE_MISMATCH, COLLATION_MISMATCH: a child's column differs from its parent's. */
status inherit_match_column(const struct table_desc *child, const struct column_desc *own,
                            const struct column_desc *from) MUST_CHECK;
/* Add a parent's check to the draft, or merge it with the check of the same name. *is_new reports
 * which. */
status inherit_check(const struct ddl *d, struct table_desc *t, const struct table_desc *parent,
                     const struct constraint_desc *k, bool *is_new) MUST_CHECK;
/* constraint.c: if the draft has inherited an identical check, mark it as locally defined too. */
bool   constraint_merge_check(const struct ddl *d, struct table_desc *t, const char *name,
                              const char *text, bool no_inherit);
/* INVALID_TABLE_DEFINITION: the check would apply to no row, because the table is partitioned. */
status constraint_check_inheritance(const struct table_desc *t, bool no_inherit) MUST_CHECK;
/* constraint.c: add a check that the rows are known to satisfy, under a generated name, unless the
 * table already has it. */
status constraint_add_check(const struct ddl *d, struct table_desc *t, const struct expr *e)
    MUST_CHECK;
/* FEATURE_NOT_SUPPORTED: a child cannot have one of the table's triggers. */
status inherit_refuse_triggers(const struct table_desc *t) MUST_CHECK;
/* Check that the draft has the parent's columns and checks, and mark them as inherited. */
status inherit_match(const struct ddl *d, struct table_desc *t, const struct table_desc *parent)
    MUST_CHECK;
/* Give an existing table a parent, after both of the checks above. */
status inherit_adopt(const struct ddl *d, struct table_desc *t, const struct table_desc *parent)
    MUST_CHECK;
/* Detach a table, which is locked for a change, from its parent. It keeps what it has inherited. */
status inherit_release(const struct ddl *d, const struct table_desc *parent,
                       const struct table_desc *t) MUST_CHECK;
status alter_inherit(const struct ddl *d, const struct table_desc *t,
                     const PgQuery__RangeVar *parent) MUST_CHECK;
status alter_no_inherit(const struct ddl *d, const struct table_desc *t,
                        const PgQuery__RangeVar *parent) MUST_CHECK;

/* ---- partition_key.c ---- */

/* PARTITION BY, for a draft that has its columns. */
status partition_key_define(const struct ddl *d, struct table_desc *t,
                            const PgQuery__PartitionSpec *s) MUST_CHECK;
status partition_key_uses(const struct ddl *d, const struct table_desc *t, int16_t column,
                          bool *out) MUST_CHECK;
/* FEATURE_NOT_SUPPORTED: `t` is partitioned, and its partitions alone cannot enforce the index. */
status partition_key_suits(const struct table_desc *t, const struct index_desc *x) MUST_CHECK;
/* INVALID_PARAMETER_VALUE: a partitioned table has no storage parameters. */
status partition_refuse_options(PgQuery__Node *const *options, size_t count) MUST_CHECK;

/* ---- partition_entries.c ---- */

/* Convert FOR VALUES or DEFAULT to the stored form. INVALID_OBJECT_DEFINITION: it overlaps another
 * partition. */
status partition_bound_define(const struct ddl *d, const struct table_desc *parent,
                              const char *name, const PgQuery__PartitionBoundSpec *s, slice *out)
    MUST_CHECK;
/* Both keep the draft's list of children in the order of its entries. */
status partition_entries_add(const struct ddl *d, struct table_desc *parent, uint32_t child,
                             slice bound) MUST_CHECK;
status partition_entries_remove(const struct ddl *d, struct table_desc *parent, uint32_t child)
    MUST_CHECK;

/* ---- partition_parts.c: the copies of a parent's indexes, foreign keys and row triggers ---- */

/* For the draft of a new partition. */
status partition_copy_parts(const struct ddl *d, struct table_desc *t,
                            const struct table_desc *parent) MUST_CHECK;
/* These copy one part of `parent` to its partition `child` (0: to each), and to their descendants.
 * If a partition already has an equivalent index or foreign key, that one is used. The first
 * function needs d->alteration. */
status partition_give_index(const struct ddl *d, const struct table_desc *parent,
                            const struct index_desc *x, uint32_t child) MUST_CHECK;
status partition_give_trigger(const struct ddl *d, const struct table_desc *parent,
                              const struct trigger_desc *g, bool replaces, uint32_t child)
    MUST_CHECK;
status partition_give_foreign_key(const struct ddl *d, const struct table_desc *parent,
                                  const struct constraint_desc *k, uint32_t child) MUST_CHECK;
/* The copy in `t` of its parent's part with that OID; NULL: it has none. */
const struct index_desc      *partition_index_copy(const struct table_desc *t, uint32_t oid);
const struct constraint_desc *partition_constraint_copy(const struct table_desc *t, uint32_t oid);
const struct trigger_desc    *partition_trigger_copy(const struct table_desc *t, uint32_t oid);
/* Propagate the name and firing mode of the trigger `part` (0: of each trigger) to its copies below
 * `parent`. With `with_keys`, or if `part` is a foreign key, the copies of keys get their timing
 * and state. */
status partition_follow(const struct ddl *d, uint32_t parent, uint32_t part, bool with_keys)
    MUST_CHECK;
/* ALTER INDEX ... ATTACH PARTITION. */
status partition_attach_index(const struct ddl *d, const struct table_desc *parent, size_t position,
                              const PgQuery__RangeVar *name) MUST_CHECK;

/* ---- partition.c ---- */

/* CHECK_VIOLATION: the default partition has a row that belongs to the new bound. */
status partition_check_default(const struct ddl *d, const struct table_desc *parent, slice bound)
    MUST_CHECK;
/* Whether the subcommand is an ATTACH or DETACH that does not block the parent's users. */
bool   partition_lets_writers_in(const struct ddl *d, const PgQuery__AlterTableCmd *cmd);
/* Find and lock the parent for such a statement. *out is NULL if IF EXISTS skips it. */
status partition_lock_online(const struct ddl *d, const PgQuery__AlterTableStmt *s,
                             const struct table_desc **out) MUST_CHECK;
status alter_attach(const struct ddl *d, const struct table_desc *parent,
                    const PgQuery__PartitionCmd *cmd) MUST_CHECK;
/* DETACH a table that is locked for a change. The caller verifies the foreign keys that reference
 * the parent. */
status partition_release(const struct ddl *d, const struct table_desc *parent,
                         const struct table_desc *before) MUST_CHECK;
status alter_detach(const struct ddl *d, const struct table_desc *parent,
                    const PgQuery__PartitionCmd *cmd, bool finalizes) MUST_CHECK;

/* ---- alter_children.c: recursion of ALTER TABLE into descendants ---- */

/* Before the first pass, for ALTER COLUMN ... TYPE. */
status alter_prepare_children(const struct ddl *d, const struct table_desc *t,
                              const PgQuery__AlterTableCmd *cmd) MUST_CHECK;
/* Before the subcommand runs on `t`: refuse it, or run it on the children. */
status alter_children_first(const struct ddl *d, const struct table_desc *t,
                            const PgQuery__AlterTableCmd *cmd) MUST_CHECK;
/* After it has run: propagate new columns and constraints. `before` is the version that it started
 * from. */
status alter_children_after(const struct ddl *d, const struct table_desc *before,
                            const PgQuery__AlterTableCmd *cmd) MUST_CHECK;
/* Drop a column or constraint of `t`, and the copies that its children inherit only from it. */
status alter_drop_inherited(const struct ddl *d, const struct table_desc *t, struct drop_item item,
                            bool cascade) MUST_CHECK;
/* The tables in which RENAME must change a column or check of `t`, starting with `t`. */
status hierarchy_for_rename(const struct ddl *d, const struct table_desc *t, enum drop_kind kind,
                            const char *name, bool is_recursive, struct table_list *out) MUST_CHECK;

/* ---- rewrite.c: checks of all committed rows of `t` (locked) and its partitions ---- */

/* *offender is a table with a row for which the stored condition equals `wrong`, or NULL. The
 * condition contains the partition key of `parent`, so it runs as that table's owner: a partition
 * may have another owner. */
status verify_condition(const struct ddl *d, const struct table_desc *parent,
                        const struct table_desc *t, const char *text, bool wrong,
                        const struct table_desc **offender) MUST_CHECK;
/* FOREIGN_KEY_VIOLATION: a row references one in `partition`, which is below the referenced
 * table. */
status verify_unreferenced(const struct ddl *d, const struct table_desc *t,
                           const struct constraint_desc *k, const struct table_desc *partition)
    MUST_CHECK;

#endif
