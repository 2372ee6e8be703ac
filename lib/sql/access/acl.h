/* lib/sql/access/acl.h: access control lists as immutable values. A change creates a new list in
 * the given arena. Nothing here accesses the catalog. */
#ifndef LINERA_SQL_ACCESS_ACL_H
#define LINERA_SQL_ACCESS_ACL_H

#include "base/arena.h"
#include "base/slice.h"
#include "sql/catalog/descriptor.h"
#include "sql/context.h"

#define ACL_LETTERS "arwdDxtXUCTcsAm" /* in the order of the bits */

static inline uint32_t acl_options_for(uint32_t privileges)
{
    return privileges << 16;
}

/* The privileges whose grant options are in the set. */
static inline uint32_t acl_grantable(uint32_t set)
{
    return set >> 16;
}

/* "SELECT", for one bit. */
const char *privilege_name(uint32_t privilege);
/* Ignores case. Returns 0 if there is no such privilege. */
uint32_t    privilege_by_name(slice name);

/* The same, but 0 for a privilege that the dialect lacks. */
static inline uint32_t privilege_in_dialect(const struct sql_context *c, slice name)
{
    return privilege_by_name(name) & ~(dialect_has(c, SINCE_17_MAINTAIN) ? 0u : ACL_MAINTAIN);
}

/* "table", "schema" ...; NULL if `kind` is invalid. */
const char       *acl_kind_name(enum acl_kind kind);
/* The privileges that objects of the kind have, and those that PUBLIC has on a new one. */
uint32_t          acl_kind_privileges(enum acl_kind kind);
uint32_t          acl_kind_public(enum acl_kind kind);
/* Those that can be granted. An owner always has MAINTAIN, so no list stores it for the owner. */
uint32_t          acl_kind_grantable(enum acl_kind kind);
/* The list with the owner's MAINTAIN, as the dialect 17 shows it. NULL stays NULL. */
const struct acl *acl_with_maintain(struct arena *a, const struct acl *acl, enum acl_kind kind,
                                    uint32_t owner);

static inline enum acl_kind acl_kind_of(const struct table_desc *t)
{
    return t->kind == RELATION_SEQUENCE ? ACL_ON_SEQUENCE : ACL_ON_TABLE;
}

/* The default ACL, which a NULL list in a descriptor represents. */
const struct acl *acl_default(struct arena *a, enum acl_kind kind, uint32_t owner);

/* The functions below treat a NULL list as empty, and never return NULL. */

static inline size_t acl_count(const struct acl *acl)
{
    return acl != NULL ? acl->count : 0;
}

/* The privileges that `grantor` has granted to `grantee`. */
uint32_t          acl_get(const struct acl *acl, uint32_t grantee, uint32_t grantor);
const struct acl *acl_add(struct arena *a, const struct acl *acl, struct acl_item item);
const struct acl *acl_remove(struct arena *a, const struct acl *acl, struct acl_item item);
/* Both lists in one, sorted by grantee and grantor. */
const struct acl *acl_merge(struct arena *a, const struct acl *x, const struct acl *y);
const struct acl *acl_replace_role(struct arena *a, const struct acl *acl, uint32_t from,
                                   uint32_t to);
/* Ignores the order of items. */
bool              acl_equal(const struct acl *x, const struct acl *y);
bool              acl_names_role(const struct acl *acl, uint32_t role);

#endif
