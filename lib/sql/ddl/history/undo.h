/* lib/sql/ddl/history/undo.h: helpers that CREATE DATABASE ... TEMPLATE, UNDROP and RESTORE share.
 * They read historical descriptors and adapt them to the current catalog
 * (docs/design/19-history.md). Internal to lib/sql/ddl. */
#ifndef LINERA_SQL_DDL_HISTORY_UNDO_H
#define LINERA_SQL_DDL_HISTORY_UNDO_H

#include "sql/copier/copier.h"
#include "sql/ddl/privileges/privileges.h"
#include "sql/parse/own_syntax.h"

/* ---- the statements ---- */

/* Put `database`, which has no OID yet, with the contents of `template`. `time` may be NULL. */
status MAY_YIELD template_copy(const struct ddl    *d, const struct database_desc *template,
                               const PgQuery__Node *time, const struct database_desc *database)
    MUST_CHECK;
/* INSUFFICIENT_PRIVILEGE unless the database is a template or belongs to the current user. */
status template_check_right(const struct ddl *d, const struct database_desc *template) MUST_CHECK;
status MAY_YIELD ddl_undrop(const struct ddl *d, const struct own_syntax *s) MUST_CHECK;
/* UNDROP on behalf of a restore, which then reattaches the table to its parent. If the name is
 * taken, a number is appended. */
status MAY_YIELD undrop_member(const struct ddl *d, const struct table_desc *then) MUST_CHECK;
status MAY_YIELD ddl_restore(const struct ddl *d, const struct own_syntax *s) MUST_CHECK;
/* For ddl_job_step(). */
status MAY_YIELD restore_step(const struct ddl *d, struct job_step *step) MUST_CHECK;

/* ---- as_of_catalog.c: the catalog as of a timestamp; results are valid until the view closes
 * ---- */

struct as_of_catalog {
    struct txn *reader;
    struct umap known; /* kind << 32 | OID -> struct descriptor *; overrides the reader */
};

/* Evaluate the timestamp that the user has written. INVALID_PARAMETER_VALUE: the catalog of that
 * time is no longer retained. */
status MAY_YIELD ddl_historical_time(const struct ddl *d, const PgQuery__Node *time, hlc_ts *out)
    MUST_CHECK;
/* The caller calls as_of_close(), also after an error. */
status           as_of_open(const struct ddl *d, hlc_ts ts, struct as_of_catalog *out) MUST_CHECK;
void             as_of_close(struct as_of_catalog *e);
void             as_of_override(const struct ddl *d, struct as_of_catalog *e, struct descriptor x);
status MAY_YIELD as_of_get(const struct ddl *d, struct as_of_catalog *e, enum object_kind kind,
                           uint32_t oid, struct descriptor *out) MUST_CHECK;

/* A view of `database` at the time of `e`, attached to the statement's view. The caller closes it. */
status MAY_YIELD as_of_open_view(const struct ddl *d, const struct as_of_catalog *e,
                                 uint32_t database, struct catalog_view **out) MUST_CHECK;

/* "table \"t\"", for messages. */
const char *descriptor_label(const struct ddl *d, struct descriptor x);

/* Returns the relation or named object that the current catalog will have under the OID; empty if
 * it was dropped. */
typedef status MAY_YIELD provide_fn(void *arg, uint32_t oid, struct descriptor *out);
/* Returns the existing object, locked against DROP. `arg` is the statement. */
provide_fn               provide_existing;
/* WRONG_STATE: a dependency of the historical descriptor `x` was dropped, or has changed so that
 * the values or queries of `x` are no longer valid. Foreign keys are not checked. */
status MAY_YIELD         as_of_check_needs(const struct ddl *d, struct as_of_catalog *e,
                                           struct descriptor x, provide_fn *provide, void *arg) MUST_CHECK;
/* After `x` and all its dependencies are put: the same check for the members of extensions, which
 * it locks. */
status MAY_YIELD as_of_confirm_extensions(const struct ddl *d, struct descriptor x) MUST_CHECK;

/* ---- old_privileges.c: these never widen access, and warn about each change ---- */

/* Remove dropped roles from *x. An object whose owner was dropped loses its grants, and is
 * transferred to an unprivileged placeholder role. There is one placeholder for each dropped owner,
 * created on demand. `is_foreign`: *x comes from a backup, so this cluster may never have had its
 * roles. */
status MAY_YIELD rights_drop_gone_roles(const struct ddl *d, struct descriptor *x, bool is_foreign)
    MUST_CHECK;
/* Large objects name roles in rows. If this is true of a descriptor before the call above, call
 * rights_fix_large_objects() for its database once the descriptors and rows are in place. */
bool             rights_affect_large_objects(const struct ddl *d, struct descriptor x);
status MAY_YIELD rights_fix_large_objects(const struct ddl *d, uint32_t database, bool is_foreign)
    MUST_CHECK;
/* The name of that placeholder role, unless another role has taken it. */
const char       *rights_placeholder_name(struct arena *a, uint32_t gone);
/* Like rights_drop_gone_roles(), for one policy of `table`, and for one ACL. */
void              rights_fix_policy(const struct ddl *d, const char *table, struct policy_desc *p);
const struct acl *rights_fix_list(const struct ddl *d, const struct acl *acl);
/* Restrict `then` so that it allows nothing that `now` does not. Returns whether it has changed. */
bool rights_narrow(const struct ddl *d, struct table_desc *then, const struct table_desc *now);
/* Transfer the relation to `owner`, with the ACLs of a new relation without default privileges. */
void rights_reset(struct table_desc *t, uint32_t owner);

/* ---- relink.c ---- */

/* ddl_target_schema() for a table that is not temporary. */
status MAY_YIELD permanent_target_schema(const struct ddl *d, const PgQuery__RangeVar *name,
                                         const struct schema_desc **out) MUST_CHECK;
/* Lock the name `wanted` for a relation or a statistics object. If it is taken, append a number. */
status MAY_YIELD claim_free_name(const struct ddl *d, enum object_kind kind, uint32_t schema,
                                 const char *wanted, const char **out) MUST_CHECK;
/* The same for the indexes of `t` and their constraints. The indexes of `own` (may be NULL) are
 * about to be dropped, so their names count as free. */
status MAY_YIELD claim_index_names(const struct ddl *d, struct table_desc *t,
                                   const struct table_desc *own) MUST_CHECK;

/* The name of an index or a sequence in a copy of its table: "orders_pkey" becomes
 * "before_pkey". */
const char      *part_name_for_copy(struct arena *a, const char *table, const char *copy,
                                    const char *name);
/* Remove the triggers, rules and grants of a relation that is recovered as a copy. */
void             table_isolate(struct arena *a, struct table_desc *t);
/* Update the stored SQL of a table that has been put, and that still refers to itself as
 * `old_name`. */
status MAY_YIELD table_follow_name(const struct ddl *d, uint32_t oid, const char *old_name)
    MUST_CHECK;

/* Give new storage to a sequence that is locked for a change. This invalidates the values that
 * sessions have cached. */
status MAY_YIELD sequence_move(const struct ddl *d, const struct table_desc *sequence,
                               struct sequence_position to) MUST_CHECK;

/* Point `key` of `child` at the matching index of `parent`. INVALID_FOREIGN_KEY, DATATYPE_MISMATCH:
 * columns or the index were dropped, or have other types. */
status           foreign_key_refit(const struct ddl *d, const struct table_desc *child,
                                   const struct table_desc *parent, struct constraint_desc *key) MUST_CHECK;
/* Add a historical foreign key to an existing table, without checking the rows. *mismatch is OK, or
 * the reason why it was not added, which the caller owns. With `checks_rights`, the current user
 * must be allowed to add it. */
status MAY_YIELD foreign_key_put_back(const struct ddl *d, uint32_t child,
                                      struct constraint_desc key, bool checks_rights,
                                      status *mismatch) MUST_CHECK;
/* FOREIGN_KEY_VIOLATION: the key is marked valid, but a row violates it. */
status MAY_YIELD foreign_key_verify(const struct ddl *d, uint32_t child, uint32_t key) MUST_CHECK;

/* ---- old_large_objects.c: rows name large objects in their columns of type oid ---- */

typedef status MAY_YIELD oid_value_fn(void *arg, const struct table_desc *t, uint32_t oid);
/* Call `fn` for each such value of a stored table that is not 0, also inside domains and arrays. */
status MAY_YIELD table_each_oid(const struct ddl *d, const struct table_desc *t, oid_value_fn *fn,
                                void *arg) MUST_CHECK;
/* The relations have been put with their rows of the time of `e`. Recreate the large objects that
 * these rows named then, and that have been removed since. They get no grants.
 * INSUFFICIENT_PRIVILEGE: the current user does not own one of them, then and now. */
status MAY_YIELD large_objects_bring_back(const struct ddl *d, const struct as_of_catalog *e,
                                          const uint32_t *relations, size_t count) MUST_CHECK;
/* The same for one value of `t`, whose type holds OIDs. It adds to *count, which is for the warning. */
bool             holds_oids(uint32_t type);
status MAY_YIELD large_objects_bring_back_value(struct sql_context       *c,
                                                const struct sql_context *then,
                                                const struct table_desc *t, uint32_t type,
                                                datum value, uint64_t *count) MUST_CHECK;
void             large_objects_warn_returned(struct sql_context *c, uint64_t count);

/* ---- database.c, rename.c, alter_type.c ---- */

status schema_refuse_reserved(const char *name) MUST_CHECK;
/* Rewrite the stored SQL of `t` with its own names in place of those of `before`. */
status rename_texts(const struct ddl *d, const struct table_desc *before, struct table_desc *t)
    MUST_CHECK;
/* FEATURE_NOT_SUPPORTED: a view, a rule or a policy reads the column. */
status column_refuse_readers(const struct ddl *d, const struct table_desc *t, int16_t number)
    MUST_CHECK;

#endif
