/* lib/sql/catalog/tenant.h: tenants and resource groups (docs/design/22-tenants.md).
 *
 * A *tenant* is the set of roles whose stored setting linera.tenant has the same value, with the
 * databases that they own. Its *owner* is the member with that name. A *resource group* is a tenant,
 * or a single role of no tenant. It is identified by the role that stores its limits.
 *
 * A view that looks up names as a tenant's role is *confined*: it sees no other tenant's roles, and
 * no database but the tenant's. So is the view of a job in such a database. The exception is
 * catalog_peek_role(), which privilege checks use; pass its result to catalog_hides_role() before
 * showing it. Nothing here yields, and results are valid as long as the view. */
#ifndef LINERA_SQL_CATALOG_TENANT_H
#define LINERA_SQL_CATALOG_TENANT_H

#include "sql/catalog/catalog.h"

#define TENANT_SETTING "linera.tenant"

/* NULL: the role is NULL, or belongs to no tenant. */
const char *role_tenant(const struct role_desc *r);
bool        role_is_in_tenant(const struct role_desc *r, const char *tenant);
bool        role_owns_tenant(const struct role_desc *r);
/* Whether a setting of this name turns on admission control; and whether the role has one. */
bool        setting_limits_group(const char *name);
bool        role_is_limited(const struct role_desc *r);

/* Whether some role is limited, as committed or by the view's own changes. */
bool                     catalog_has_limits(const struct catalog_view *v);
/* The limited groups that the view sees, in order of OID. */
const struct role_desc **catalog_list_groups(struct catalog_view *v, struct arena *a,
                                             size_t *count);

/* NULL: the role does not exist. */
const struct role_desc *catalog_group_of_role(const struct catalog_view *v, uint32_t role);
/* The group that pays for a schema with this owner, or for the schema of a table: the database's
 * tenant, or else the owner's group. NULL: that is not limited. */
const struct role_desc *catalog_payer(const struct catalog_view *v, uint32_t database,
                                      uint32_t owner);
const struct role_desc *catalog_payer_of_table(const struct catalog_view *v,
                                               const struct table_desc   *t);
/* If its login role was dropped, a session belongs to its database's tenant. NULL: there is none. */
const struct role_desc *catalog_group_of_session(const struct catalog_view *v, uint32_t database,
                                                 uint32_t role);
/* The storage ids that a group pays for, in `a`. *descriptor_size: the memory of its definitions and roles. */
uint64_t *catalog_storages_of_group(struct catalog_view *v, struct arena *a, uint32_t group,
                                    size_t *count, uint64_t *descriptor_size);

/* The tenant to which the view is confined, or NULL. */
const char *catalog_view_tenant(const struct catalog_view *v);
/* `r` may be NULL. */
bool        catalog_hides_role(const struct catalog_view *v, const struct role_desc *r);
/* Whether the view is confined, and the database is not the tenant's or does not exist. */
bool        catalog_hides_database(const struct catalog_view *v, uint32_t oid);
/* Lift or restore the confinement, for work that must see all objects. */
void        catalog_view_see_all(struct catalog_view *v, bool sees_all);

#endif
