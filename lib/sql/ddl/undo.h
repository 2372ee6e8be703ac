/* lib/sql/ddl/undo.h: what TEMPLATE, UNDROP and RESTORE share: descriptors of the past, and how they
 * are made to fit the present (docs/design/19-history.md). For lib/sql/ddl only. */
#ifndef LINERA_SQL_DDL_UNDO_H
#define LINERA_SQL_DDL_UNDO_H

#include "sql/copier/copier.h"
#include "sql/ddl/privileges.h"
#include "sql/parse/own_syntax.h"

/* ---- the statements ---- */

/* Put `database`, which has no OID yet, with the contents of `template`. `time` may be NULL. */
status MAY_YIELD template_copy(const struct ddl    *d, const struct database_desc *template,
                               const PgQuery__Node *time, const struct database_desc *database)
    MUST_CHECK;
/* INSUFFICIENT_PRIVILEGE unless it is a template, or the current user's. */
status template_check_right(const struct ddl *d, const struct database_desc *template) MUST_CHECK;
status MAY_YIELD ddl_undrop(const struct ddl *d, const struct own_syntax *s) MUST_CHECK;
/* UNDROP for a restore, which gives the table its parent again. A name that is taken gets a number. */
status MAY_YIELD undrop_member(const struct ddl *d, const struct table_desc *then) MUST_CHECK;
status MAY_YIELD ddl_restore(const struct ddl *d, const struct own_syntax *s) MUST_CHECK;
/* For ddl_job_step(). */
status MAY_YIELD restore_step(const struct ddl *d, struct job_step *step) MUST_CHECK;

/* ---- era.c: the catalog of one time; descriptors live until the view closes ---- */

struct era {
    struct txn *reader;
    struct umap known; /* kind << 32 | OID -> struct descriptor *; asked before the reader */
};

/* The time that the user has written. INVALID_PARAMETER_VALUE: the catalog of that time is gone. */
status MAY_YIELD ddl_past_time(const struct ddl *d, const PgQuery__Node *time, hlc_ts *out)
    MUST_CHECK;
/* The caller calls era_close(), also after an error. */
status           era_open(const struct ddl *d, hlc_ts ts, struct era *out) MUST_CHECK;
void             era_close(struct era *e);
void             era_override(const struct ddl *d, struct era *e, struct descriptor x);
status MAY_YIELD era_get(const struct ddl *d, struct era *e, enum object_kind kind, uint32_t oid,
                         struct descriptor *out) MUST_CHECK;

/* "table \"t\"", for messages. */
const char *descriptor_label(const struct ddl *d, struct descriptor x);

/* What today's catalog will have under the OID of a relation or a named object; nothing: it is gone. */
typedef status MAY_YIELD provide_fn(void *arg, uint32_t oid, struct descriptor *out);
/* The one that exists, held against a drop. `arg` is the statement. */
provide_fn               provide_existing;
/* WRONG_STATE: something that `x` of that era needs is gone, or has changed so that its values or
 * queries no longer fit. Foreign keys do not count. */
status MAY_YIELD         era_check_needs(const struct ddl *d, struct era *e, struct descriptor x,
                                         provide_fn *provide, void *arg) MUST_CHECK;
/* When `x` and all its needs are put: the same for the members of extensions, which it holds. */
status MAY_YIELD era_confirm_extensions(const struct ddl *d, struct descriptor x) MUST_CHECK;

/* ---- old_rights.c: no result allows more than its input; warnings say what has changed ---- */

/* Make *x name only roles that exist. What has lost its owner has no grants, and belongs to a role
 * without rights: one for each lost owner, created when it is first needed.
 * `is_foreign`: it comes from a backup, so this cluster may never have had its roles. */
status MAY_YIELD rights_drop_gone_roles(const struct ddl *d, struct descriptor *x, bool is_foreign)
    MUST_CHECK;
/* The name of that role, unless another one has taken it. */
const char       *rights_stand_in_name(struct arena *a, uint32_t gone);
/* As rights_drop_gone_roles(), for one policy of `table`, and for one list. */
void              rights_mend_policy(const struct ddl *d, const char *table, struct policy_desc *p);
const struct acl *rights_mend_list(const struct ddl *d, const struct acl *acl);
/* Make `then` allow nothing that `now` does not. Returns whether that has changed it. */
bool rights_narrow(const struct ddl *d, struct table_desc *then, const struct table_desc *now);
/* Give the relation to `owner`, with the rights of a new one that has no default privileges. */
void rights_reset(struct table_desc *t, uint32_t owner);

/* ---- old_links.c ---- */

/* ddl_target_schema() for a table that is not temporary. */
status MAY_YIELD lasting_target_schema(const struct ddl *d, const PgQuery__RangeVar *name,
                                       const struct schema_desc **out) MUST_CHECK;
/* Claim `wanted` for a relation or a statistics object, or else `wanted` with a number. */
status MAY_YIELD claim_free_name(const struct ddl *d, enum object_kind kind, uint32_t schema,
                                 const char *wanted, const char **out) MUST_CHECK;
/* The same for the indexes of `t`, and their constraints. The indexes of `own` (may be NULL) are about
 * to go, so their names are free. */
status MAY_YIELD claim_index_names(const struct ddl *d, struct table_desc *t,
                                   const struct table_desc *own) MUST_CHECK;

/* The name of an index or a sequence in a copy of its table: "orders_pkey" becomes "before_pkey". */
const char *part_name_for_copy(struct arena *a, const char *table, const char *copy,
                               const char *name);
/* Warn if a table that comes back under another name has triggers or rules of its own. */
void copy_warn_of_actions(const struct ddl *d, const struct table_desc *t, const char *remedy);
/* The table has been put with texts that call it `old_name`. */
status MAY_YIELD table_follow_name(const struct ddl *d, uint32_t oid, const char *old_name)
    MUST_CHECK;

/* Give a sequence that is held for a change new storage, which ends the values that sessions have cached. */
status MAY_YIELD sequence_move(const struct ddl *d, const struct table_desc *sequence,
                               struct sequence_position to) MUST_CHECK;

/* Have `key` of `child` use the index of `parent` that suits it. INVALID_FOREIGN_KEY,
 * DATATYPE_MISMATCH: columns or the index are gone, or have other types. */
status           foreign_key_refit(const struct ddl *d, const struct table_desc *child,
                                   const struct table_desc *parent, struct constraint_desc *key) MUST_CHECK;
/* Give an existing table a foreign key of the past, without a look at the rows. *misfit is OK, or the
 * caller's: why it was not added. With `checks_rights` the current user must be allowed to add it. */
status MAY_YIELD foreign_key_put_back(const struct ddl *d, uint32_t child,
                                      struct constraint_desc key, bool checks_rights,
                                      status *misfit) MUST_CHECK;
/* FOREIGN_KEY_VIOLATION: the key counts as valid, and a row breaks it. */
status MAY_YIELD foreign_key_prove(const struct ddl *d, uint32_t child, uint32_t key) MUST_CHECK;

/* ---- database.c, rename.c, alter_type.c ---- */

status schema_refuse_reserved(const char *name) MUST_CHECK;
/* Write the texts of `t` with its own names, in place of those of `before`. */
status rename_texts(const struct ddl *d, const struct table_desc *before, struct table_desc *t)
    MUST_CHECK;
/* FEATURE_NOT_SUPPORTED: a view, a rule or a policy reads the column. */
status column_refuse_readers(const struct ddl *d, const struct table_desc *t, int16_t number)
    MUST_CHECK;

#endif
