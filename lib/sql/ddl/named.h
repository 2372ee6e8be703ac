/* lib/sql/ddl/named.h: statements about types and the other named objects (catalog/named.h). For
 * lib/sql/ddl only. DROP, RENAME, SET SCHEMA, OWNER TO and COMMENT are the same for all kinds. */
#ifndef LINERA_SQL_DDL_NAMED_H
#define LINERA_SQL_DDL_NAMED_H

#include "sql/catalog/types.h"
#include "sql/ddl/internal.h"

/* A name as a statement has it; `schema` is NULL when none was written. */
struct written_name {
    const char *schema, *name;
};

/* ---- named.c ---- */

struct written_name name_of_parts(PgQuery__Node *const *parts, size_t count);
/* Of a string, a list of strings or a type's name. */
struct written_name name_of_node(const PgQuery__Node *n);

/* A new object of the current user, with its OID, to fill in and put. Checks the gate and CREATE on
 * the schema, and claims the name. DUPLICATE_OBJECT, or with `if_not_exists` a notice and *out NULL.
 * Not for extensions, whose names and privileges are those of the database. */
status named_begin(const struct ddl *d, enum object_kind kind, struct written_name name,
                   bool if_not_exists, struct named_desc **out) MUST_CHECK;
/* A copy to change and put, for the owner alone; its lists have room for one more. Other changes
 * wait. UNDEFINED_OBJECT, or with `missing_ok` a notice and *out NULL. Not for types. */
status named_for_change(const struct ddl *d, enum object_kind kind, struct written_name name,
                        bool missing_ok, struct named_desc **out) MUST_CHECK;
/* The same by OID, for any kind. With `exclusive`, new users of the object wait too. */
status named_hold(const struct ddl *d, uint32_t oid, bool exclusive, struct named_desc **out)
    MUST_CHECK;
/* The same for any role. */
status named_hold_any(const struct ddl *d, uint32_t oid, bool exclusive, struct named_desc **out)
    MUST_CHECK;
/* Hold it exclusively, for its owner or the owner of its schema. */
status      named_hold_to_drop(const struct ddl *d, enum object_kind kind, uint32_t oid) MUST_CHECK;
/* "type mood", with the schema where the search path needs it. */
const char *named_describe(const struct ddl *d, const struct named_desc *n);
/* Make `owner`, who is held, the owner. No rights are checked. */
status      named_give(const struct ddl *d, struct named_desc *n, uint32_t owner) MUST_CHECK;

/* Claim the name of a type, among the relations too. DUPLICATE_OBJECT. */
status type_claim_name(const struct ddl *d, uint32_t schema, const char *name) MUST_CHECK;
/* The schema for a new type or other named object, held. */
status named_target_schema(const struct ddl *d, struct written_name name,
                           const struct schema_desc **out) MUST_CHECK;
/* The OID of a type that the current user owns. UNDEFINED_OBJECT, INSUFFICIENT_PRIVILEGE. */
status type_find_own(const struct ddl *d, struct written_name name, uint32_t *oid) MUST_CHECK;

/* NO_DATA: the statement is about another kind of object. */
status named_drop(const struct ddl *d, const PgQuery__DropStmt *s) MUST_CHECK;
status named_rename(const struct ddl *d, const PgQuery__RenameStmt *s) MUST_CHECK;
status named_set_schema(const struct ddl *d, const PgQuery__AlterObjectSchemaStmt *s) MUST_CHECK;
status named_set_owner(const struct ddl *d, const PgQuery__AlterOwnerStmt *s) MUST_CHECK;
status named_set_comment(const struct ddl *d, const PgQuery__CommentStmt *s) MUST_CHECK;

/* ---- enum.c, domain.c, range.c ---- */

status ddl_create_enum(const struct ddl *d, const PgQuery__CreateEnumStmt *s) MUST_CHECK;
status ddl_alter_enum(const struct ddl *d, const PgQuery__AlterEnumStmt *s) MUST_CHECK;
status ddl_create_range(const struct ddl *d, const PgQuery__CreateRangeStmt *s) MUST_CHECK;
status ddl_create_domain(const struct ddl *d, const PgQuery__CreateDomainStmt *s) MUST_CHECK;
status ddl_alter_domain(const struct ddl *d, const PgQuery__AlterDomainStmt *s) MUST_CHECK;
status domain_rename_check(const struct ddl *d, const PgQuery__RenameStmt *s) MUST_CHECK;
status domain_comment_on_check(const struct ddl *d, const PgQuery__CommentStmt *s) MUST_CHECK;
/* For DROP ... CASCADE. */
status domain_drop_check(const struct ddl *d, uint32_t domain, uint32_t check) MUST_CHECK;
/* LIMIT_EXCEEDED: too many domains and ranges are stacked below the type. */
status type_refuse_depth(const struct ddl *d, uint32_t type) MUST_CHECK;

/* ---- composite.c ---- */

status ddl_create_composite(const struct ddl *d, const PgQuery__CompositeTypeStmt *s) MUST_CHECK;
status ddl_rename_attribute(const struct ddl *d, const PgQuery__RenameStmt *s) MUST_CHECK;
status ddl_create_typed_table(const struct ddl *d, const PgQuery__Node *n) MUST_CHECK;
/* As ddl_alter_table(), with ALTER TYPE of attributes, OF and NOT OF, and with the limits of a typed table. */
status ddl_alter_any_table(const struct ddl *d, const PgQuery__AlterTableStmt *s) MUST_CHECK;

/* rename.c: for any relation with columns. No rights are checked. */
status relation_rename_column(const struct ddl *d, uint32_t oid, const char *from, const char *to)
    MUST_CHECK;

/* ---- reshape.c: stored values of row types ---- */

/* Whether values of `type` are, or have inside them, values of `part`. */
bool   type_contains(const struct ddl *d, uint32_t type, uint32_t part);
/* Before a column gets another type. FEATURE_NOT_SUPPORTED if a table stores values of the relation's
 * row type, or a stored text selects that field. */
status row_type_refuse_retyping(const struct ddl *d, const struct table_desc *t, int16_t column)
    MUST_CHECK;
/* At the end of a statement, whose changes began at `mark`: if a relation has gained or lost
 * columns, rewrite the tables that store values of its row type. */
status row_types_follow(const struct ddl *d, size_t mark) MUST_CHECK;

#endif
