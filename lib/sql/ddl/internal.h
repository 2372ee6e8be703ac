/* lib/sql/ddl/internal.h: the statement context (struct ddl) and the helpers that the files of
 * lib/sql/ddl share.
 *
 * A *draft* is a mutable copy of a descriptor. To *put* it is to write it to the catalog
 * (catalog/change.h). */
#ifndef LINERA_SQL_DDL_INTERNAL_H
#define LINERA_SQL_DDL_INTERNAL_H

#include "base/assert.h"
#include "base/buf.h"
#include "jobs/job.h"
#include "sql/access/access.h"
#include "sql/bind/bind.h"
#include "sql/catalog/named/types.h"
#include "sql/catalog/search.h"
#include "sql/ddl/ddl.h"
#include "sql/table/table_build.h"
#include "sql/types/type.h"
#include "txn/txn.h"

/* Caches that keep a statement with thousands of columns or constraints from being quadratic,
 * through copying arrays or retrying generated names. */
struct draft_memory {
    struct arena *a; /* the caches are valid for this arena only */
    struct draft_array {
        void  *array;
        size_t count, capacity;
    } columns, indexes, constraints, inbound;
    struct {
        const char *plain; /* the name without a number */
        uint32_t    table;
        unsigned    number; /* the last that was chosen */
    } names[32];
};

struct ddl {
    struct sql_context     *c;
    struct arena           *a;
    struct catalog_view    *v;
    const char             *text;
    const struct ddl_hooks *hooks; /* may be NULL */
    struct ddl_result      *result;
    struct alteration      *alteration; /* the running ALTER TABLE (alter.h), else NULL */
    job_record             *job;        /* the job for the work on rows (online.h); NULL: none */
    struct draft_memory    *memory;     /* may be NULL */
};

/* PostgreSQL's NAMEDATALEN - 1. */
enum { NAME_SIZE_MAX = 63, COLUMNS_MAX = 1600 };

/* ---- util.c ---- */

/* The parse tree has "" for anything that was omitted. */
static inline bool given(const char *text)
{
    return text != NULL && text[0] != '\0';
}

/* Errors with a fixed message, named after their SQLSTATE. */
static inline status ddl_invalid_function(const char *message)
{
    return status_new(ST_INVALID_FUNCTION_DEFINITION, "%s", message);
}

static inline status ddl_invalid_object(const char *message)
{
    return status_new(ST_INVALID_OBJECT_DEFINITION, "%s", message);
}

static inline status ddl_invalid_table(const char *message)
{
    return status_new(ST_INVALID_TABLE_DEFINITION, "%s", message);
}

/* A type's name for a message, without a modifier; in d->a. */
static inline const char *ddl_type_name(const struct ddl *d, uint32_t type)
{
    return catalog_type_format(d->v, d->a, type, -1);
}

status ddl_at(const struct ddl *d, status st, int location) MUST_CHECK;
void   ddl_notice(const struct ddl *d, status st);
void   ddl_warning(const struct ddl *d, status st);
status ddl_unsupported(const char *fmt, ...) PRINTF(1, 2) MUST_CHECK;
bool   ddl_equal(const char *a, const char *b);

/* A string node's text; NULL when the node is something else. */
const char *ddl_node_string(const PgQuery__Node *n);
/* OBJECT_IN_USE if a cursor of this session reads the relation, or if its rows have pending
 * deferred checks. */
status ddl_refuse_in_use(const struct ddl *d, const struct table_desc *t, const char *statement)
    MUST_CHECK;
/* Split a list of string nodes: `name` is the last, `schema` the one before it or NULL. */
void        node_names(const PgQuery__Node *list, const char **schema, const char **name);
/* Value of an option: string, number as text, boolean. */
const char *defelem_text(const struct ddl *d, const PgQuery__DefElem *e);
/* The value, if it is one string or integer; else NULL. */
const char *ddl_setting_text(const struct ddl *d, const PgQuery__VariableSetStmt *s);
status      defelem_bool(const struct ddl *d, const PgQuery__DefElem *e, bool *out) MUST_CHECK;
status      defelem_int64(const struct ddl *d, const PgQuery__DefElem *e, int64_t *out) MUST_CHECK;
status      defelem_connection_limit(const struct ddl *d, const PgQuery__DefElem *e, int32_t *out)
    MUST_CHECK;

/* UNDEFINED_SCHEMA, UNDEFINED_DATABASE. */
status ddl_schema_oid(const struct ddl *d, const char *name, uint32_t *oid) MUST_CHECK;
status ddl_database_oid(const struct ddl *d, const char *name, uint32_t *oid) MUST_CHECK;

/* Lock a schema against DROP. UNDEFINED_SCHEMA if it has been dropped. */
status ddl_lock_schema(const struct ddl *d, uint32_t oid, const char *name) MUST_CHECK;

/* Whether the current user has one of the privileges, or owns the object. */
status ddl_check(const struct ddl *d, enum acl_kind kind, uint32_t oid, uint32_t any) MUST_CHECK;
status ddl_check_owns(const struct ddl *d, enum acl_kind kind, uint32_t oid) MUST_CHECK;

/* The saved identity while the statement runs as another role. ddl_act_again() restores it. */
struct actor {
    uint32_t           oid;
    const char        *name;
    struct maintenance maintenance;
};
/* Run as `role`. User-defined functions cannot be called meanwhile. */
struct actor ddl_act_as(const struct ddl *d, uint32_t role);
/* Run as the table's owner, to compute its indexes, checks or query. User-defined functions are
 * allowed. */
struct actor ddl_act_for(const struct ddl *d, const struct table_desc *t);
void         ddl_act_again(const struct ddl *d, struct actor before);

/* The ACL for a new object of `owner`; NULL: the default for its kind. */
const struct acl *default_privileges_for(const struct ddl *d, enum acl_kind kind, uint32_t owner,
                                         uint32_t schema);

/* The schema for a new relation of the current user. Locks both schema and user against DROP. */
status ddl_target_schema(const struct ddl *d, const PgQuery__RangeVar *rv,
                         const struct schema_desc **out) MUST_CHECK;
/* Lock the name of a new relation, which requires CREATE on the schema. If the name is taken, set
 * *taken, or fail with DUPLICATE_TABLE if `taken` is NULL. */
status ddl_claim_relation(const struct ddl *d, const struct schema_desc *schema, const char *name,
                          bool *taken) MUST_CHECK;

/* The relation kinds that a statement accepts, as a bit set. */
enum { WANT_TABLE = 1, WANT_VIEW = 2, WANT_SEQUENCE = 4, WANT_MATERIALIZED = 8, WANT_ANY = 15 };

/* The kinds that ALTER accepts with this object type. */
unsigned ddl_wanted_kinds(PgQuery__ObjectType type);

status ddl_check_kind(const struct table_desc *t, unsigned want) MUST_CHECK;
/* Find the relation and lock it exclusively. If it does not exist: UNDEFINED_TABLE, or with
 * `missing_ok` *out is NULL. WRONG_OBJECT_TYPE for other kinds. INSUFFICIENT_PRIVILEGE for system
 * tables, and for anyone but the owner. */
status ddl_relation(const struct ddl *d, const PgQuery__RangeVar *rv, unsigned want,
                    bool missing_ok, const struct table_desc **out) MUST_CHECK;
/* The same with any lock mode. */
status ddl_lock_relation(const struct ddl *d, const PgQuery__RangeVar *rv, unsigned want,
                         bool missing_ok, enum table_lock_mode lock_mode,
                         const struct table_desc **out) MUST_CHECK;
/* Find and lock a relation of any kind, for the roles that the guard accepts. */
status ddl_guarded_relation(const struct ddl *d, const PgQuery__RangeVar *rv,
                            enum table_lock_mode lock_mode, table_lock_guard *guard,
                            const struct table_desc **out) MUST_CHECK;
/* The schema name of a RangeVar, or NULL for the search path. Checks its database name. */
status ddl_schema_name(const struct ddl *d, const PgQuery__RangeVar *rv, const char **out)
    MUST_CHECK;
status ddl_role(const struct ddl *d, const PgQuery__RoleSpec *spec, uint32_t *oid) MUST_CHECK;

/* The name for messages, schema-qualified unless the relation is visible. */
const char *ddl_relation_name(const struct ddl *d, const struct table_desc *t);

/* ---- draft.c: descriptors under construction ---- */

struct column_desc     *draft_add_column(const struct ddl *d, struct table_desc *t);
struct index_desc      *draft_add_index(const struct ddl *d, struct table_desc *t);
struct constraint_desc *draft_add_constraint(const struct ddl *d, struct table_desc *t);
void draft_add_inbound(const struct ddl *d, struct table_desc *t, uint32_t table, uint32_t fk);
void draft_remove_index(struct table_desc *t, size_t position);
void draft_remove_constraint(struct table_desc *t, size_t position);
void draft_remove_inbound(struct table_desc *t, uint32_t fk);
struct column_desc *draft_column(struct table_desc *t, const char *name);           /* NULL: none */
int                 draft_constraint(const struct table_desc *t, const char *name); /* -1: none */
struct index_desc  *draft_index_by_oid(struct table_desc *t, uint32_t oid);

/* PostgreSQL's makeObjectName(): "<name1>_<name2>_<label>", truncated to fit. name2 and label may
 * be NULL. */
const char *object_name_make(struct arena *a, const char *name1, const char *name2,
                             const char *label);
/* Generate an unused name for a constraint of `t`, for the index of a constraint, or for another
 * index or a sequence in its schema. */
const char *choose_constraint_name(const struct ddl *d, const struct table_desc *t,
                                   const char *column, const char *label);
const char *choose_key_name(const struct ddl *d, const struct table_desc *t, const char *columns,
                            const char *label);
const char *choose_relation_name(const struct ddl *d, const struct table_desc *t, const char *name2,
                                 const char *label);

/* ---- expression.c ---- */

/* Bind an expression of the statement, and return its text for storage. *bound may be NULL. */
status ddl_expression(const struct ddl *d, const PgQuery__Node *node, const struct table_desc *t,
                      uint32_t type, int32_t typmod, const char *what, struct expr **bound,
                      const char **text) MUST_CHECK;
/* Set used[number - 1] for each column that the expression reads. `used` has COLUMNS_MAX
 * elements. */
void   expression_columns(const struct expr *e, bool *used);
/* The same for stored SQL. */
status text_columns(const struct ddl *d, const struct table_desc *t, const char *text, bool *used)
    MUST_CHECK;
/* Whether stored SQL (may be NULL) contains the relation as a constant: 'name'::regclass. */
status   text_names_relation(const struct ddl *d, const struct table_desc *t, const char *text,
                             uint32_t relation, bool *out) MUST_CHECK;
/* Whether a stored text uses the whole row of the table. */
status   text_has_whole_row(const struct ddl *d, const struct table_desc *t, const char *text,
                            bool *out) MUST_CHECK;
/* The sequence of the first nextval('...') in it, 0 when there is none. */
uint32_t expression_sequence(const struct expr *e);
/* Rewrite stored SQL with the names of `after`, after the table or its columns were renamed. */
status   text_rename(const struct ddl *d, const struct table_desc *before,
                     const struct table_desc *after, const char *text, const char **out) MUST_CHECK;

/* ---- column.c ---- */

/* What a column definition requests in addition to the column itself. */
struct column_extras {
    bool                       is_serial;
    uint32_t                   serial_type;
    const PgQuery__Constraint *identity; /* GENERATED ... AS IDENTITY */
    const PgQuery__Node       *default_; /* DEFAULT or generation expression */
    bool                       has_default;
    bool                       generated; /* the expression is GENERATED ALWAYS AS (...) STORED */
};

/* Add a column to the draft: name, type, NOT NULL. Key, check and foreign key constraints are
 * added to `pending` (struct pending below). */
struct pending_constraint {
    const PgQuery__Constraint *node;
    const char                *column; /* for a column constraint; NULL: a table constraint */
};
struct pending {
    struct pending_constraint *items;
    size_t                     count, capacity;
};
void   pending_add(const struct ddl *d, struct pending *p, const PgQuery__Constraint *node,
                   const char *column);
status column_define(const struct ddl *d, struct table_desc *t, const PgQuery__ColumnDef *def,
                     struct pending *pending, struct column_extras *extras) MUST_CHECK;
status column_set_storage(const struct ddl *d, struct column_desc *c, const char *word) MUST_CHECK;
/* COMPRESSION has no effect, but must be valid for the column. An empty or NULL method is
 * accepted. */
status column_check_compression(const struct ddl *d, const struct column_desc *c,
                                const char *method) MUST_CHECK;
/* Default, generation expression, serial and identity, once all columns are known. */
status column_finish(const struct ddl *d, struct table_desc *t, int16_t number,
                     const struct column_extras *extras) MUST_CHECK;
status column_set_default(const struct ddl *d, struct table_desc *t, int16_t number,
                          const PgQuery__Node *expression) MUST_CHECK;
bool   column_is_system(const char *name); /* ctid and similar */
status column_refuse_system_name(const char *name) MUST_CHECK;
status column_refuse_identity_type(const struct column_desc *column) MUST_CHECK;
status column_type(const struct ddl *d, const PgQuery__TypeName *name, uint32_t *type,
                   int32_t *typmod) MUST_CHECK;
status column_collation(const struct ddl *d, const PgQuery__CollateClause *clause, uint32_t type,
                        uint32_t *out) MUST_CHECK;

/* ---- constraint.c ---- */

/* Add the constraint to the draft. A foreign key is also added to the referenced table, which is
 * put. For a table that has rows, *out specifies what must be checked. */
struct constraint_added {
    uint32_t index_oid;      /* must be filled, 0: none */
    uint32_t constraint_oid; /* must be checked against the rows, 0: none */
    bool     not_null;       /* columns became NOT NULL: check */
};
status constraint_add(const struct ddl *d, struct table_desc *t, const PgQuery__Constraint *node,
                      const char *column, struct constraint_added *out) MUST_CHECK;
status constraint_add_all(const struct ddl *d, struct table_desc *t, const struct pending *pending)
    MUST_CHECK;
/* DATATYPE_MISMATCH when the two sides of a foreign key cannot be compared. */
status foreign_key_check_types(const struct ddl *d, const struct table_desc *t,
                               const struct table_desc *ref, const struct constraint_desc *c)
    MUST_CHECK;
/* An action cannot write to a generated column. */
status foreign_key_check_actions(const struct table_desc *t, const struct constraint_desc *c)
    MUST_CHECK;
/* Add or remove the referenced table's inbound entry for a foreign key. Handles self-references. */
status foreign_key_link(const struct ddl *d, struct table_desc *t, uint32_t ref_table_oid,
                        uint32_t constraint_oid) MUST_CHECK;
status foreign_key_unlink(const struct ddl *d, struct table_desc *t, uint32_t ref_table_oid,
                          uint32_t constraint_oid) MUST_CHECK;

/* ---- index.c ---- */

/* Give a table without a primary key its hidden row id key. */
void   index_add_row_id(const struct ddl *d, struct table_desc *t);
/* Mark an index's span as private to the transaction before the backfill. index_is_new() is for a
 * key_id that this transaction has allocated. index_is_private() allows entries from earlier steps
 * of a job. */
status index_is_new(const struct ddl *d, const struct table_desc *t, size_t position) MUST_CHECK;
status index_is_private(const struct ddl *d, const struct table_desc *t, size_t position)
    MUST_CHECK;
/* Fill in *part from a column. */
status      index_column_part(const struct table_desc *t, const char *column, const char *what,
                              struct index_part *part) MUST_CHECK;
/* Name the parts of a new index. Returns the joined names, for generating the name of the index. */
const char *index_name_parts(const struct ddl *d, const struct table_desc *t, struct index_desc *x);
/* An index key must have an ordered type, and must be immutable. `what` is "expression" or
 * "predicate". */
status      index_refuse_unordered(const struct ddl *d, uint32_t type) MUST_CHECK;
status index_refuse_mutable(const struct ddl *d, const struct expr *e, const char *what) MUST_CHECK;

/* ---- options.c ---- */

/* The first values are the index methods. The last three are kinds of operator classes. */
enum option_owner {
    OPTIONS_OF_TABLE = METHOD_COUNT,
    OPTIONS_OF_COLUMN,
    OPTIONS_OF_SIGNATURE,
    OPTIONS_OF_BLOOM,
    OPTIONS_OF_MINMAX,
};
/* Validate WITH (...) or SET (...) of a table or an index. Fails with INVALID_PARAMETER_VALUE, or
 * sends a notice. */
status options_check(const struct ddl *d, PgQuery__Node *const *options, size_t count,
                     enum option_owner owner) MUST_CHECK;
status options_check_reset(PgQuery__Node *const *options, size_t count) MUST_CHECK;
/* The same checks, and then change *text, which is "name=value,..." or NULL. */
status options_set(const struct ddl *d, PgQuery__Node *const *options, size_t count,
                   enum option_owner owner, const char **text) MUST_CHECK;
/* Replace one of t->options. A `value` of NULL removes it. */
void   relation_put_option(const struct ddl *d, struct table_desc *t, const char *name,
                           const char *value);
/* Store a table's checked storage parameters in t->options, or remove them unless `sets`. */
status table_options_change(const struct ddl *d, struct table_desc *t,
                            PgQuery__Node *const *options, size_t count, bool sets) MUST_CHECK;
status options_reset(const struct ddl *d, PgQuery__Node *const *options, size_t count,
                     const char **text) MUST_CHECK;
/* Parse PostgreSQL's spellings of a boolean. Returns false for anything else. */
bool   option_bool(const char *text, bool *out);

/* ---- sequence.c ---- */

/* Create a sequence for a column and put it. */
status sequence_create_owned(const struct ddl *d, const struct table_desc *t,
                             const struct column_desc *column, uint32_t type,
                             PgQuery__Node *const *options, size_t option_count, uint32_t *oid)
    MUST_CHECK;
/* The same with the options of another sequence, for LIKE. */
status sequence_create_like(const struct ddl *d, const struct table_desc *t,
                            const struct column_desc *column, uint32_t from, uint32_t *oid)
    MUST_CHECK;
/* Apply the options of CREATE or ALTER SEQUENCE to a draft. An existing sequence moves to new
 * storage, unless only OWNED BY changes. */
status sequence_apply_options(const struct ddl *d, struct table_desc *sequence,
                              PgQuery__Node *const *options, size_t count, bool create) MUST_CHECK;
/* Give the sequence of an identity column the column's type. Other columns are ignored. */
status retype_identity(const struct ddl *d, const struct column_desc *c) MUST_CHECK;
status sequence_restart(const struct ddl *d, uint32_t oid) MUST_CHECK;

/* ---- rewrite.c: rows ---- */

/* Rewrite all rows from the storage of `before` into that of `after`, which has a new storage_id or
 * other types. computed[number - 1] is an expression over `before` for that column, or NULL to copy
 * it. Generated columns that `before` lacks are computed last, over the new row. Checks the NOT
 * NULL and CHECK constraints of `after`, and fills its indexes. If `computed` is NULL, no value
 * changes, and only new CHECK constraints are evaluated. A column that keeps its missing_text takes
 * no more space than before. */
status rewrite_table(const struct ddl *d, const struct table_desc *before,
                     const struct table_desc *after, struct expr **computed) MUST_CHECK;
/* The same conversion of rows, for a caller that moves them itself and closes out->to. */
status rewrite_open_copy(const struct ddl *d, const struct table_desc *before,
                         const struct table_desc *after, struct expr **computed,
                         struct table_copy *out) MUST_CHECK;
/* Verify NOT NULL of all columns, or one constraint. Covers one chunk of the rows in the snapshot,
 * or all committed rows if `chunk` is NULL. */
status verify_not_null(const struct ddl *d, const struct table_desc *t, struct table_chunk *chunk)
    MUST_CHECK;
status verify_constraint(const struct ddl *d, const struct table_desc *t,
                         const struct constraint_desc *k, struct table_chunk *chunk) MUST_CHECK;
/* Open a table in d->a; the caller closes it. */
status ddl_open_table(const struct ddl *d, const struct table_desc *t, struct table **out)
    MUST_CHECK;
/* Mark storage as private to the transaction: no other transaction can see it before the commit. */
status storage_is_new(const struct ddl *d, const struct table_desc *t) MUST_CHECK;

/* ---- drop.c ---- */

/* Something that DROP removes: a relation, or a part of one. */
enum drop_kind {
    DROP_RELATION,
    DROP_SCHEMA,
    DROP_CONSTRAINT,
    DROP_COLUMN,
    DROP_INDEX,
    DROP_POLICY,
    DROP_RULE,
    DROP_TRIGGER,
    DROP_DEFAULT,
    DROP_NAMED, /* a type, an extension ...: catalog/named/named.h */
    DROP_DOMAIN_CHECK
};
struct drop_item {
    enum drop_kind kind;
    uint32_t       oid; /* of the relation, schema or named object */
    uint32_t       sub; /* OID of the constraint, index or policy, number of the column */
};
/* Drop the items with all that depends on them, or refuse. */
status drop_items(const struct ddl *d, const struct drop_item *items, size_t count, bool cascade)
    MUST_CHECK;

/* drop_parts.c: drop one item, without its dependents. */
status drop_one(const struct ddl *d, const struct drop_item *item) MUST_CHECK;

/* ---- unsupported.c: FEATURE_NOT_SUPPORTED errors that name the feature ---- */

/* "RENAME of domains is not supported" */
status ddl_missing_object(const char *statement, PgQuery__ObjectType kind) MUST_CHECK;
status ddl_missing_change(PgQuery__AlterTableType change) MUST_CHECK;
status ddl_missing_definition(const struct ddl *d, const PgQuery__DefineStmt *s) MUST_CHECK;

/* ---- statements ---- */

/* Run our own DDL statements as part of the current one. */
status ddl_run_text(const struct ddl *d, const char *text) MUST_CHECK;

/* Begin the draft of a new table. If the table exists and `if_not_exists` is set, send a notice and
 * set *out to NULL. Otherwise *taken reports whether the name is taken, and the caller raises that
 * error. */
status table_begin(const struct ddl *d, const PgQuery__RangeVar *rv, bool if_not_exists,
                   bool *taken, struct table_desc **out) MUST_CHECK;
/* INVALID_TABLE_DEFINITION: the table is not temporary. */
status table_set_on_commit(struct table_desc *t, PgQuery__OnCommitAction action) MUST_CHECK;
/* Apply UNLOGGED to a new table or sequence. */
void   relation_set_persistence(const struct ddl *d, const PgQuery__RangeVar *rv,
                                struct table_desc *t);
status ddl_create_table(const struct ddl *d, const PgQuery__Node *n) MUST_CHECK;
/* A live row of a query's result, as a new row of such a table. It borrows from the batch. */
void   table_row_of_batch(const struct batch *b, size_t position, struct table_row *row);
/* The columns of a table that a query fills. */
status table_columns_of_query(const struct ddl *d, const PgQuery__IntoClause *into,
                              const struct query *q, struct table_desc *t) MUST_CHECK;
status ddl_create_table_as(const struct ddl *d, const PgQuery__CreateTableAsStmt *s) MUST_CHECK;
status ddl_create_materialized(const struct ddl *d, const PgQuery__CreateTableAsStmt *s) MUST_CHECK;
status ddl_refresh(const struct ddl *d, const PgQuery__RefreshMatViewStmt *s) MUST_CHECK;
status ddl_create_statistics(const struct ddl *d, const PgQuery__CreateStatsStmt *s) MUST_CHECK;
status ddl_alter_statistics(const struct ddl *d, const PgQuery__AlterStatsStmt *s) MUST_CHECK;
status ddl_create_publication(const struct ddl *d, const PgQuery__CreatePublicationStmt *s)
    MUST_CHECK;
status ddl_alter_publication(const struct ddl *d, const PgQuery__AlterPublicationStmt *s)
    MUST_CHECK;
status ddl_select_into(const struct ddl *d, const PgQuery__Node *node) MUST_CHECK;
status ddl_create_index(const struct ddl *d, const PgQuery__IndexStmt *s) MUST_CHECK;
/* Like ddl_lock_relation(), but the privilege MAINTAIN suffices. */
status ddl_lock_to_maintain(const struct ddl *d, const PgQuery__RangeVar *rv, unsigned wanted,
                            enum table_lock_mode mode, const struct table_desc **out) MUST_CHECK;
status ddl_reindex(const struct ddl *d, const PgQuery__ReindexStmt *s) MUST_CHECK;
status ddl_create_sequence(const struct ddl *d, const PgQuery__CreateSeqStmt *s) MUST_CHECK;
status ddl_alter_sequence(const struct ddl *d, const PgQuery__AlterSeqStmt *s) MUST_CHECK;
status ddl_create_view(const struct ddl *d, const PgQuery__ViewStmt *s) MUST_CHECK;
status ddl_drop(const struct ddl *d, const PgQuery__DropStmt *s) MUST_CHECK;
status ddl_truncate(const struct ddl *d, const PgQuery__TruncateStmt *s) MUST_CHECK;
status ddl_alter_table(const struct ddl *d, const PgQuery__AlterTableStmt *s) MUST_CHECK;
status ddl_rename(const struct ddl *d, const PgQuery__RenameStmt *s) MUST_CHECK;
status ddl_set_schema(const struct ddl *d, const PgQuery__AlterObjectSchemaStmt *s) MUST_CHECK;
status ddl_set_owner(const struct ddl *d, const PgQuery__AlterOwnerStmt *s) MUST_CHECK;
status ddl_comment(const struct ddl *d, const PgQuery__CommentStmt *s) MUST_CHECK;
status ddl_create_schema(const struct ddl *d, const PgQuery__CreateSchemaStmt *s) MUST_CHECK;
status ddl_create_database(const struct ddl *d, const PgQuery__Node *n) MUST_CHECK;
status ddl_drop_database(const struct ddl *d, const PgQuery__DropdbStmt *s) MUST_CHECK;
status ddl_alter_database(const struct ddl *d, const PgQuery__AlterDatabaseStmt *s) MUST_CHECK;
status ddl_refresh_database_collation(const struct ddl                            *d,
                                      const PgQuery__AlterDatabaseRefreshCollStmt *s) MUST_CHECK;
status ddl_create_role(const struct ddl *d, const PgQuery__CreateRoleStmt *s) MUST_CHECK;
status ddl_alter_role(const struct ddl *d, const PgQuery__AlterRoleStmt *s) MUST_CHECK;
status ddl_drop_role(const struct ddl *d, const PgQuery__DropRoleStmt *s) MUST_CHECK;
status ddl_grant(const struct ddl *d, const PgQuery__GrantStmt *s) MUST_CHECK;

/* Run a statement nested in another. Its command tag and row count are ignored. */
status ddl_run_nested(const struct ddl *d, const PgQuery__Node *node) MUST_CHECK;
/* Like database_for_update(), with an exclusive lock. */
status database_for_change(const struct ddl *d, const char *name, struct database_desc *copy)
    MUST_CHECK;
status database_rename(const struct ddl *d, const char *name, const char *new_name) MUST_CHECK;
status schema_rename(const struct ddl *d, const char *name, const char *new_name) MUST_CHECK;
status role_rename(const struct ddl *d, const char *name, const char *new_name) MUST_CHECK;

/* rename.c: rename an index of the draft. ALTER TABLE ... ADD ... USING INDEX uses this too. */
status rename_index(const struct ddl *d, struct table_desc *t, struct index_desc *x,
                    const char *name) MUST_CHECK;

/* empty_contexts.c: after a statement that may have changed stored settings or an owner, since
 * catalog_change_mark() `mark`. */
status MAY_YIELD empty_contexts_follow(const struct ddl *d, const PgQuery__Node *node, size_t mark)
    MUST_CHECK;

#endif
