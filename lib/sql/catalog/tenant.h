/* lib/sql/catalog/tenant.h: tenants and resource groups (docs/design/22-tenants.md).
 *
 * A *tenant* is a set of roles, with the databases that they own. Its id is the OID of one of these
 * roles, its *owner*. The stored setting linera.tenant sets and shows it by the owner's name. A
 * *resource group* is a tenant, or a single role of no tenant. It is identified by the role that
 * stores its limits.
 *
 * The view of a tenant's session is *confined*: it sees no other tenant's roles, and no database
 * but the tenant's. So is any other view in such a database, except a superuser's. The exception is
 * catalog_peek_role(), which privilege checks use; pass its result to catalog_hides_role() before
 * showing it. Results are valid as long as the view.
 *
 * Invariants:
 * 1. A role with a tenant_oid has the name of that role in its setting.
 * 2. A database with a tenant_oid has that of its owner.
 * 3. Without a tenant_oid, as in old backups and history, the name or the owner decides.
 *
 * tests/diff/tenant-leaks checks the effects of 1 and 2, and compat-1.0-beta.bats checks 3. */
#ifndef LINERA_SQL_CATALOG_TENANT_H
#define LINERA_SQL_CATALOG_TENANT_H

#include "sql/catalog/catalog.h"

#define TENANT_SETTING "linera.tenant"

/* ---- names: comparable only within one version of one catalog, such as a backup ---- */

/* NULL: the role is NULL, or belongs to no tenant. */
const char *role_tenant(const struct role_desc *r);
bool        role_is_in_tenant(const struct role_desc *r, const char *tenant);
bool        role_owns_tenant(const struct role_desc *r);
/* Whether a setting of this name turns on admission control; and whether the role has one. */
bool        setting_limits_group(const char *name);
bool        role_is_limited(const struct role_desc *r);

/* ---- ids: 0 means no tenant, or no such object ---- */

uint32_t catalog_tenant_of_role(const struct catalog_view *v, uint32_t role);
uint32_t catalog_tenant_of_database(const struct catalog_view *v, const struct database_desc *d);
/* The other roles that name this role as their tenant, hidden ones included; in `a`. */
const struct role_desc **catalog_tenant_members(const struct catalog_view *v, struct arena *a,
                                                uint32_t role, size_t *count);
/* Give a new role the setting for `tenant`, in `a`. Does nothing if there is no such tenant. */
void     catalog_join_tenant(const struct catalog_view *v, struct arena *a, struct role_desc *r,
                             uint32_t tenant);
/* The role that the setting of `r` names. */
uint32_t catalog_named_tenant(const struct catalog_view *v, const struct role_desc *r);
/* For change.c: a copy with the tenant_oid that it must be stored with. */
struct database_desc database_with_tenant(const struct catalog_view  *v,
                                          const struct database_desc *d);

/* ---- groups ---- */

/* Whether some role is limited, as committed or by the view's own changes. */
bool                     catalog_has_limits(const struct catalog_view *v);
/* The limited groups that the view sees, in order of OID. */
const struct role_desc **catalog_list_groups(struct catalog_view *v, struct arena *a,
                                             size_t *count);

/* NULL: the role does not exist. */
const struct role_desc *catalog_group_of_role(const struct catalog_view *v, uint32_t role);
/* If its login role was dropped, a session belongs to its database's tenant. NULL: there is none. */
const struct role_desc *catalog_group_of_session(const struct catalog_view *v, uint32_t database,
                                                 uint32_t role);

/* ---- confinement ---- */

/* Confine the view to *tenant unless that is 0, whatever its current role is. Borrows `tenant`. */
void     catalog_view_set_tenant(struct catalog_view *v, const uint32_t *tenant);
/* The tenant to which the view is confined, or 0. */
uint32_t catalog_view_tenant(const struct catalog_view *v);
/* Whether the view is confined to a tenant other than this one. False for 0. */
bool     catalog_hides_tenant(const struct catalog_view *v, uint32_t tenant);
/* `r` may be NULL. */
bool     catalog_hides_role(const struct catalog_view *v, const struct role_desc *r);
/* Whether the view is confined, and the database is not the tenant's or does not exist. */
bool     catalog_hides_database(const struct catalog_view *v, uint32_t oid);
/* Lift or restore the confinement, for work that must see all objects. */
void     catalog_view_see_all(struct catalog_view *v, bool sees_all);

#endif
