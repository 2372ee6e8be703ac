/* lib/sql/ddl/named/named.h: DDL for types and other named objects, which are the schema objects
 * other than relations (catalog/named/named.h). DROP, RENAME, SET SCHEMA, OWNER TO and COMMENT work
 * the same way for all kinds. Internal to lib/sql/ddl. */
#ifndef LINERA_SQL_DDL_NAMED_NAMED_H
#define LINERA_SQL_DDL_NAMED_NAMED_H

#include "sql/catalog/named/types.h"
#include "sql/ddl/internal.h"

/* A name as written in the statement. `schema` is NULL if it is unqualified. */
struct written_name {
    const char *schema, *name;
};

/* ---- named.c ---- */

/* The object types of the grammar, from catalog/named/kinds.def. The last entry has no tags. */
extern const struct written_kind {
    PgQuery__ObjectType written;
    const char         *words, *alter_tag, *drop_tag;
    enum object_kind    kind;          /* 0: it is not a named object */
    bool                is_of_cluster; /* so it fires no event trigger */
    const char         *plural;        /* for a statement that does not support it; may be NULL */
    /* If users cannot create it: its noun for DROP, and the names that exist, between spaces. */
    const char         *absent, *built_in;
} written_kinds[];

/* The last entry for a type that no statement names. */
const struct written_kind *written_kind_of(PgQuery__ObjectType type);

struct written_name name_of_parts(PgQuery__Node *const *parts, size_t count);
/* The node is a string, a list of strings or a type name. */
struct written_name name_of_node(const PgQuery__Node *n);

/* Begin a new object, owned by the current user and with a new OID, for the caller to fill in and
 * put. Checks CREATE on the schema, and locks the name. If the name is taken:
 * DUPLICATE_OBJECT, or with `if_not_exists` a notice and *out NULL. Not for extensions, whose names
 * and privileges belong to the database. */
status named_begin(const struct ddl *d, enum object_kind kind, struct written_name name,
                   bool if_not_exists, struct named_desc **out) MUST_CHECK;
/* Lock the object against other changes, and return a draft whose lists have capacity for one more
 * element. Only the owner may do this. If it does not exist: UNDEFINED_OBJECT, or with `missing_ok`
 * a notice and *out NULL. Not for types. */
status named_for_change(const struct ddl *d, enum object_kind kind, struct written_name name,
                        bool missing_ok, struct named_desc **out) MUST_CHECK;
/* The same by OID, for any kind. With `exclusive`, new dependents of the object wait too. */
status named_lock_by_oid(const struct ddl *d, uint32_t oid, bool exclusive, struct named_desc **out)
    MUST_CHECK;
/* The same without the ownership check. */
status named_lock_any(const struct ddl *d, uint32_t oid, bool exclusive, struct named_desc **out)
    MUST_CHECK;
/* Lock it exclusively. Allowed for its owner and for the owner of its schema. */
status      named_lock_to_drop(const struct ddl *d, enum object_kind kind, uint32_t oid) MUST_CHECK;
/* "type mood", schema-qualified if it is not on the search path. */
const char *named_describe(const struct ddl *d, const struct named_desc *n);
/* Transfer the object to `owner`, which is locked. Checks no privileges. */
status      named_give(const struct ddl *d, struct named_desc *n, uint32_t owner) MUST_CHECK;

/* Lock the name of a type, also among the relations. DUPLICATE_OBJECT if it is taken. */
status type_claim_name(const struct ddl *d, uint32_t schema, const char *name) MUST_CHECK;
/* Find and lock the schema for a new type or other named object. */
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
/* LIMIT_EXCEEDED: the type has too many nested domains and ranges. */
status type_refuse_depth(const struct ddl *d, uint32_t type) MUST_CHECK;

/* ---- ../events/event_trigger.c ---- */

status ddl_create_event_trigger(const struct ddl *d, const PgQuery__CreateEventTrigStmt *s)
    MUST_CHECK;
status ddl_alter_event_trigger(const struct ddl *d, const PgQuery__AlterEventTrigStmt *s)
    MUST_CHECK;

/* ---- composite.c ---- */

status ddl_create_composite(const struct ddl *d, const PgQuery__CompositeTypeStmt *s) MUST_CHECK;
status ddl_rename_attribute(const struct ddl *d, const PgQuery__RenameStmt *s) MUST_CHECK;
status ddl_create_typed_table(const struct ddl *d, const PgQuery__Node *n) MUST_CHECK;
/* As ddl_alter_table(), with ALTER TYPE of attributes, OF and NOT OF, and with the limits of a
 * typed table. */
status ddl_alter_any_table(const struct ddl *d, const PgQuery__AlterTableStmt *s) MUST_CHECK;

/* rename.c: for any relation with columns. Checks no privileges. */
status relation_rename_column(const struct ddl *d, uint32_t oid, const char *from, const char *to)
    MUST_CHECK;

/* ---- row_type_rewrite.c: stored values of row types ---- */

/* Whether `type` is `part`, or contains it at any depth. */
bool   type_contains(const struct ddl *d, uint32_t type, uint32_t part);
/* Call before changing a column's type. FEATURE_NOT_SUPPORTED if a table stores values of the
 * relation's row type, or if stored SQL selects that field. */
status row_type_refuse_retyping(const struct ddl *d, const struct table_desc *t, int16_t column)
    MUST_CHECK;
/* At the end of a statement, whose changes began at `mark`: if a relation has gained or lost
 * columns, rewrite the tables that store values of its row type. */
status row_types_follow(const struct ddl *d, size_t mark) MUST_CHECK;

#endif
