/* lib/sql/ddl/alter.h: what the files of ALTER TABLE share.
 *
 * The commands of one ALTER TABLE change the descriptor one after the other, in the order of
 * PostgreSQL's passes. What they need of the rows is noted in `struct alteration` and done at the
 * end, all at once: every expression sees the rows as the statement found them. */
#ifndef LINERA_SQL_DDL_ALTER_H
#define LINERA_SQL_DDL_ALTER_H

#include "base/hmap.h"
#include "sql/ddl/internal.h"

/* PostgreSQL's AT_PASS_...: drops first, what others rely on before them. */
enum alter_pass {
    PASS_DROP,
    PASS_TYPE,
    PASS_ADD_COLUMN,
    PASS_COLUMN_ATTRIBUTES,
    PASS_INDEX_CONSTRAINT, /* ADD ... USING INDEX */
    PASS_KEY,
    PASS_OTHER_CONSTRAINT, /* and defaults */
    PASS_REST,
    PASS_COUNT
};

/* One thing to do: a command as it was written, or a constraint that stood at an added column. */
struct alter_step {
    enum alter_pass               pass;
    const PgQuery__AlterTableCmd *command;    /* NULL: a constraint */
    const PgQuery__Constraint    *constraint; /* of `column` */
    const char                   *column;
};

/* The alterations of one statement: of its own table, and then of children that it has reached. */
struct alter_family {
    bool                is_only; /* ALTER TABLE ONLY */
    struct alteration **items;
    size_t              count, capacity;
    struct umap         by_table; /* OID -> struct alteration * */
};

struct alteration {
    struct alter_family     *family; /* NULL: it is that of ALTER INDEX */
    uint32_t                 table;
    const struct table_desc *before; /* as the statement found it */
    struct alter_step       *steps;
    size_t                   step_count, step_capacity;
    /* By column number - 1, COLUMNS_MAX of them: */
    struct expr            **computed; /* the new value, over the row of `before`; NULL: copied */
    bool                    *retyped;  /* changed by ALTER TYPE */
    /* When the rows stay where they are: */
    bool                     null_check;
    uint32_t                *new_indexes;
    size_t                   new_index_count, new_index_capacity;
    /* When the rows are in their place. */
    struct alter_check {
        uint32_t table, constraint;
    } * checks;
    size_t check_count, check_capacity;
};

/* Call `fn` with an alteration of `t`, which is held. Then do what it has noted, for all tables. */
typedef status alter_fn(const struct ddl *d, const struct table_desc *t, const void *arg);
status alter_run(const struct ddl *d, const struct table_desc *t, bool is_only, alter_fn *fn,
                 const void *arg) MUST_CHECK;
/* Hold another table of the user's: *at_work has its alteration, and *draft its newest version. */
status alter_enter(const struct ddl *d, uint32_t oid, struct ddl *at_work,
                   struct table_desc **draft) MUST_CHECK;
/* NULL: the statement has no alteration of that table. */
struct alteration *alter_of(const struct ddl *d, uint32_t table);

enum alter_pass constraint_pass(const PgQuery__Constraint *k);
void            alter_add_step(const struct ddl *d, const struct alter_step *step);
/* Note that a constraint must hold for the rows. */
void            alter_add_check(const struct ddl *d, uint32_t table, uint32_t constraint);
/* The rows must be written again: give the draft a storage of its own. */
status          alter_new_storage(const struct ddl *d, struct table_desc *t) MUST_CHECK;
/* Put the table with its new constraint, and note what its rows are to be checked for. */
status          alter_put_constraint(const struct ddl *d, struct table_desc *t,
                                     const struct constraint_added *added) MUST_CHECK;

/* Behind PASS_TYPE: foreign keys over changed columns, of this table and of those that reference
 * it, must still compare their two sides. */
status alter_check_keys(const struct ddl *d) MUST_CHECK;

/* The number of a column; UNDEFINED_COLUMN. */
status alter_find_column(const struct table_desc *t, const char *name, int16_t *number) MUST_CHECK;

/* Do what was noted, with the descriptor as the last command has left it. */
status alter_finish(const struct ddl *d) MUST_CHECK;

/* alter_column.c: a command that concerns a column. FEATURE_NOT_SUPPORTED for what is neither there
 * nor in alter_table.c. */
status alter_column(const struct ddl *d, const struct table_desc *t,
                    const PgQuery__AlterTableCmd *cmd) MUST_CHECK;
/* Note what the rows need for `c`, a new column of the draft. */
status alter_fill_column(const struct ddl *d, struct table_desc *t, struct column_desc *c)
    MUST_CHECK;
/* Put the draft without the column's identity, and drop the sequence. DEPENDENT_OBJECTS: others use it. */
status alter_drop_identity(const struct ddl *d, struct table_desc *t, int16_t number,
                           bool missing_ok) MUST_CHECK;
/* alter_type.c. Behind PASS_TYPE, indexes and checks over changed columns are bound to their new
 * types. */
status alter_retype_texts(const struct ddl *d) MUST_CHECK;
/* Before the first pass: what becomes of the column's values, or why it cannot be done. */
status alter_prepare_type(const struct ddl *d, int16_t number, const PgQuery__ColumnDef *def)
    MUST_CHECK;
status alter_type(const struct ddl *d, const struct table_desc *now, int16_t number,
                  const PgQuery__ColumnDef *def) MUST_CHECK;
/* The end of such a change by a job: put `t`, whose rows are in their place. */
status alter_type_publish(const struct ddl *d, const struct table_desc *t, int16_t number)
    MUST_CHECK;
/* Put a composite type whose attribute has another type, unless its users forbid that. */
status alter_attribute_type(const struct ddl *d, const struct table_desc *t, int16_t number)
    MUST_CHECK;

static inline bool alter_step_adds_column(const struct alter_step *s)
{
    return s->command != NULL && s->command->subtype == PG_QUERY__ALTER_TABLE_TYPE__AT_AddColumn;
}

/* ADD COLUMN of step *at, and of those that follow it in its pass, as one change of the descriptor.
 * *at becomes the last of them. */
status alter_add_columns(const struct ddl *d, const struct table_desc *before, size_t *at)
    MUST_CHECK;

#endif
