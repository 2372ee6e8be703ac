/* lib/sql/access/access.h: privilege checks: what a role may do (docs/design/16-security.md).
 *
 * Checks use the newest descriptors that the view sees, even while the transaction has an older
 * version of a table locked. Only functions marked MAY_YIELD validate the view. Before the others,
 * the statement must have done a lookup or called catalog_view_validate(). A role that does not
 * exist has the privileges of PUBLIC. Every refusal is INSUFFICIENT_PRIVILEGE. */
#ifndef LINERA_SQL_ACCESS_ACCESS_H
#define LINERA_SQL_ACCESS_ACCESS_H

#include "sql/access/acl.h"
#include "sql/catalog/catalog.h"

/* Make the view resolve names as *role, which is borrowed and may change. A schema without USAGE is
 * skipped in the search path, and names qualified with it are refused. */
void access_look_up_as(struct catalog_view *v, const uint32_t *role);

/* ---- roles ---- */

bool access_is_superuser(const struct catalog_view *v, uint32_t role);
/* Whether the role has the attribute, or is a superuser. */
bool access_bypasses_rls(const struct catalog_view *v, uint32_t role);
bool access_may_create_roles(const struct catalog_view *v, uint32_t role);
bool access_may_create_databases(const struct catalog_view *v, uint32_t role);

/* Whether `member` has the privileges of `role` without SET ROLE, and so owns what `role` owns.
 * True for superusers, and for the role PUBLIC. */
bool access_has_role(const struct catalog_view *v, uint32_t member, uint32_t role);
/* Whether `member` is `role`, or a direct or indirect member of it. Being a superuser does not
 * count. */
bool access_is_member(const struct catalog_view *v, uint32_t member, uint32_t role);
/* The same, or superuser: SET ROLE. */
bool access_may_become(const struct catalog_view *v, uint32_t member, uint32_t role);
/* Whether `member` has the ADMIN OPTION on `role`, or is a superuser. */
bool access_is_admin(const struct catalog_view *v, uint32_t member, uint32_t role);

/* ---- relations: `any` is a set of privileges, of which one is enough ---- */

bool   access_has_relation(const struct catalog_view *v, uint32_t role, const struct table_desc *t,
                           uint32_t any);
/* A grant on the table counts. `column` is a number; 0: any column will do. */
bool   access_has_column(const struct catalog_view *v, uint32_t role, const struct table_desc *t,
                         int16_t column, uint32_t any);
/* Check one privilege for a statement. `columns` (may be NULL) has the required privileges by
 * column number, with system columns at 0. Column grants suffice if every used column has one. If
 * no column is used, as in count(*) and FOR UPDATE, a grant on any column suffices. */
bool   access_has_columns(const struct catalog_view *v, uint32_t role, const struct table_desc *t,
                          const uint8_t *columns, uint32_t privilege);
/* "permission denied for table t" */
status access_denied(const struct table_desc *t) MUST_CHECK;
status access_check_relation(const struct catalog_view *v, uint32_t role,
                             const struct table_desc *t, uint32_t any) MUST_CHECK;
/* "must be owner of table t" */
status access_check_owner(const struct catalog_view *v, uint32_t role, const struct table_desc *t)
    MUST_CHECK;
bool access_may_maintain(const struct catalog_view *v, uint32_t role, const struct table_desc *t);
/* Whether the table's policies limit what `role` reads and writes. */
bool policies_apply(const struct catalog_view *v, uint32_t role, const struct table_desc *t);
/* In this view, FORCE ROW LEVEL SECURITY of the table has no effect. */
void access_unforce_policies(struct catalog_view *v, uint32_t table);

/* ---- anything else with an OID ---- */

/* False when there is no such object. */
bool   access_has(const struct catalog_view *v, uint32_t role, enum acl_kind kind, uint32_t oid,
                  uint32_t any);
status access_check(const struct catalog_view *v, uint32_t role, enum acl_kind kind, uint32_t oid,
                    uint32_t any) MUST_CHECK;
status access_check_owns(const struct catalog_view *v, uint32_t role, enum acl_kind kind,
                         uint32_t oid) MUST_CHECK;
/* EXECUTE. */
status MAY_YIELD access_check_function(struct catalog_view *v, uint32_t role, uint32_t oid)
    MUST_CHECK;

#endif
