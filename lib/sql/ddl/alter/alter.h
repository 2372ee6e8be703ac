/* lib/sql/ddl/alter/alter.h: the state and helpers that the files of ALTER TABLE share.
 *
 * The subcommands of one ALTER TABLE change the descriptor one after another, in the order of
 * PostgreSQL's passes. The work that they need on the rows is recorded in `struct alteration` and
 * done at the end, in one go. So every expression sees the rows as they were before the
 * statement. */
#ifndef LINERA_SQL_DDL_ALTER_ALTER_H
#define LINERA_SQL_DDL_ALTER_ALTER_H

#include "base/hmap.h"
#include "sql/ddl/internal.h"

/* PostgreSQL's AT_PASS_...: drops come first, and prerequisites come before what depends on
 * them. */
enum alter_pass {
    PASS_DROP,
    PASS_TYPE,
    PASS_ADD_COLUMN,
    PASS_EXPRESSION, /* SET EXPRESSION */
    PASS_COLUMN_ATTRIBUTES,
    PASS_INDEX_CONSTRAINT, /* ADD ... USING INDEX */
    PASS_KEY,
    PASS_OTHER_CONSTRAINT, /* and defaults */
    PASS_REST,
    PASS_COUNT
};

/* One step: a subcommand as written, or a constraint from the definition of an added column. */
struct alter_step {
    enum alter_pass               pass;
    const PgQuery__AlterTableCmd *command;    /* NULL: a constraint */
    const PgQuery__Constraint    *constraint; /* of `column` */
    const char                   *column;
};

/* The alterations of one statement: first that of its target table, then those of affected
 * children. */
struct alter_group {
    bool                is_only; /* ALTER TABLE ONLY */
    struct alteration **items;
    size_t              count, capacity;
    struct umap         by_table; /* OID -> struct alteration * */
};

struct alteration {
    struct alter_group      *group; /* NULL for ALTER INDEX */
    uint32_t                 table;
    const struct table_desc *before;          /* before the statement */
    bool                     lets_writers_in; /* partition_lets_writers_in() */
    struct alter_step       *steps;
    size_t                   step_count, step_capacity;
    /* Indexed by column number - 1, with COLUMNS_MAX elements: */
    struct expr **
        computed; /* the new value, over the row of `before`; NULL: copied; EXPR_DEFAULT: generated again */
    bool     *retyped; /* changed by ALTER TYPE */
    /* Work to do if the table is not rewritten: */
    bool      null_check;
    uint32_t *new_indexes;
    size_t    new_index_count, new_index_capacity;
    /* Constraints to verify after any rewrite. */
    struct alter_check {
        uint32_t table, constraint;
    } * checks;
    size_t check_count, check_capacity;
};

/* Call `fn` with an alteration of `t`, which is locked. Then do the recorded work for all
 * tables. */
typedef status alter_fn(const struct ddl *d, const struct table_desc *t, const void *arg);
status alter_run(const struct ddl *d, const struct table_desc *t, bool is_only, alter_fn *fn,
                 const void *arg) MUST_CHECK;
/* Lock another table of the current user. *at_work gets its alteration, and *draft its newest
 * version. */
status alter_enter(const struct ddl *d, uint32_t oid, struct ddl *at_work,
                   struct table_desc **draft) MUST_CHECK;
/* NULL if the statement does not alter that table. */
struct alteration *alter_of(const struct ddl *d, uint32_t table);

enum alter_pass constraint_pass(const PgQuery__Constraint *k);
void            alter_add_step(const struct ddl *d, const struct alter_step *step);
/* Record that the rows must be verified against a constraint. */
void            alter_add_check(const struct ddl *d, uint32_t table, uint32_t constraint);
/* The table must be rewritten: give the draft new storage. */
status          alter_new_storage(const struct ddl *d, struct table_desc *t) MUST_CHECK;
/* Put the table with its new constraint, and record which checks its rows need. */
status          alter_put_constraint(const struct ddl *d, struct table_desc *t,
                                     const struct constraint_added *added) MUST_CHECK;

/* After PASS_TYPE: check that both sides of each foreign key over a changed column are still
 * comparable. Covers the keys of this table and the keys that reference it. */
status alter_check_keys(const struct ddl *d) MUST_CHECK;

/* The number of a column, or UNDEFINED_COLUMN. */
status alter_find_column(const struct table_desc *t, const char *name, int16_t *number) MUST_CHECK;

/* Do the recorded work, using the descriptor as the last subcommand has left it. */
status alter_finish(const struct ddl *d) MUST_CHECK;

/* alter_column.c: run a subcommand on a column. FEATURE_NOT_SUPPORTED for subcommands that neither
 * that file nor alter_table.c implements. */
status alter_column(const struct ddl *d, const struct table_desc *t,
                    const PgQuery__AlterTableCmd *cmd) MUST_CHECK;
/* Record the work that the existing rows need for `c`, a new column of the draft. */
status alter_fill_column(const struct ddl *d, struct table_desc *t, struct column_desc *c)
    MUST_CHECK;
/* Put the draft without the column's identity, and drop the sequence. DEPENDENT_OBJECTS: other
 * objects use it. */
status alter_drop_identity(const struct ddl *d, struct table_desc *t, int16_t number,
                           bool missing_ok) MUST_CHECK;
/* alter_type.c. After PASS_TYPE: rebind the indexes and checks over changed columns to the new
 * types. */
status alter_retype_texts(const struct ddl *d) MUST_CHECK;
/* Before the first pass: determine how the column's values are converted, or fail if they cannot
 * be. */
status alter_prepare_type(const struct ddl *d, int16_t number, const PgQuery__ColumnDef *def)
    MUST_CHECK;
status alter_type(const struct ddl *d, const struct table_desc *now, int16_t number,
                  const PgQuery__ColumnDef *def) MUST_CHECK;
/* Finish a type change that ran as a job: put `t`, whose rows have been rewritten. */
status alter_type_publish(const struct ddl *d, const struct table_desc *t, int16_t number)
    MUST_CHECK;
/* Put a composite type with a changed attribute type, unless its dependents forbid that. */
status alter_attribute_type(const struct ddl *d, const struct table_desc *t, int16_t number)
    MUST_CHECK;

static inline bool alter_step_adds_column(const struct alter_step *s)
{
    return s->command != NULL && s->command->subtype == PG_QUERY__ALTER_TABLE_TYPE__AT_AddColumn;
}

/* Run the ADD COLUMN at step *at, and those that directly follow it in its pass, as one change of
 * the descriptor. *at advances to the last of them. */
status alter_add_columns(const struct ddl *d, const struct table_desc *before, size_t *at)
    MUST_CHECK;

#endif
