/* lib/sql/access/acl.h: access control lists as values. Nothing here knows the catalog.
 * A list is immutable: a change makes a new one in the given arena. */
#ifndef LINERA_SQL_ACCESS_ACL_H
#define LINERA_SQL_ACCESS_ACL_H

#include "base/arena.h"
#include "base/slice.h"
#include "sql/catalog/descriptor.h"

/* Stored. A set of privileges is a uint32_t with their grant options in the upper half. */
enum privilege {
    ACL_INSERT = 1 << 0,
    ACL_SELECT = 1 << 1,
    ACL_UPDATE = 1 << 2,
    ACL_DELETE = 1 << 3,
    ACL_TRUNCATE = 1 << 4,
    ACL_REFERENCES = 1 << 5,
    ACL_TRIGGER = 1 << 6,
    ACL_EXECUTE = 1 << 7,
    ACL_USAGE = 1 << 8,
    ACL_CREATE = 1 << 9,
    ACL_TEMPORARY = 1 << 10,
    ACL_CONNECT = 1 << 11,
    ACL_SET = 1 << 12,
    ACL_ALTER_SYSTEM = 1 << 13,
    ACL_ALL = (1 << 14) - 1,
};

#define ACL_LETTERS "arwdDxtXUCTcsA" /* in the order of the bits */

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
/* In any letter case; 0: there is no such privilege. */
uint32_t    privilege_by_name(slice name);

/* "table", "schema" ...; NULL: `kind` is none. */
const char *acl_kind_name(enum acl_kind kind);
/* The privileges that objects of the kind have, and those that PUBLIC has on a new one. */
uint32_t    acl_kind_privileges(enum acl_kind kind);
uint32_t    acl_kind_public(enum acl_kind kind);

static inline enum acl_kind acl_kind_of(const struct table_desc *t)
{
    return t->kind == RELATION_SEQUENCE ? ACL_ON_SEQUENCE : ACL_ON_TABLE;
}

/* What a NULL list stands for. */
const struct acl *acl_default(struct arena *a, enum acl_kind kind, uint32_t owner);

/* From here on a NULL list is an empty one. Results are never NULL. */

static inline size_t acl_count(const struct acl *acl)
{
    return acl != NULL ? acl->count : 0;
}

/* What `grantor` has given to `grantee`. */
uint32_t          acl_get(const struct acl *acl, uint32_t grantee, uint32_t grantor);
const struct acl *acl_add(struct arena *a, const struct acl *acl, struct acl_item item);
const struct acl *acl_remove(struct arena *a, const struct acl *acl, struct acl_item item);
/* Both lists in one, sorted by grantee and grantor. */
const struct acl *acl_merge(struct arena *a, const struct acl *x, const struct acl *y);
const struct acl *acl_replace_role(struct arena *a, const struct acl *acl, uint32_t from,
                                   uint32_t to);
/* The order of items does not count. */
bool              acl_equal(const struct acl *x, const struct acl *y);
bool              acl_names_role(const struct acl *acl, uint32_t role);

#endif
