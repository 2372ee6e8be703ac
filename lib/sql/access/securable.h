/* lib/sql/access/securable.h: a uniform representation of any object that has an owner and an ACL.
 *
 * A stored object has its ACL in its descriptor. Built-in objects and default privileges have no
 * descriptor, so their ACLs are entries of the database. Tablespaces and parameters belong to no
 * database, so their entries are in the bootstrap role, which is never dropped. ACL_ON_TYPE also
 * covers the other named objects (catalog/named/named.h), which have only an owner. */
#ifndef LINERA_SQL_ACCESS_SECURABLE_H
#define LINERA_SQL_ACCESS_SECURABLE_H

#include "sql/access/access.h"

/* Whether the role can never be dropped. */
static inline bool role_is_pinned(uint32_t oid)
{
    return oid == OID_ROLE_BOOTSTRAP || role_is_predefined(oid);
}

/* Borrows from descriptors, as catalog_peek_table() does. */
struct securable {
    struct acl_target target;
    const char       *noun, *name; /* for messages; a column has those of its relation */
    uint32_t          owner;
    const struct acl *acl;       /* NULL: acl_default() */
    const struct acl *initial;   /* the initial privileges; NULL: acl_default() */
    bool              is_stored; /* it has a descriptor */
};

/* False: there is no such object. ACL_ON_TABLE finds sequences too, and corrects the kind. */
bool securable_find(const struct catalog_view *v, struct acl_target target, struct securable *out);
/* Whether the schema counts as the one that a new database has, which PUBLIC may use. */
bool schema_is_initial(const struct schema_desc *schema);
/* The type whose ACL applies to `type`. For an array, that is its element type. */
uint32_t acl_type_of(uint32_t type);
/* The OID of a language or a tablespace; UNDEFINED_OBJECT. */
status   securable_fixed_oid(enum acl_kind kind, const char *name, uint32_t *oid) MUST_CHECK;

/* The privileges and grant options of a role. The first function considers only the ACL and
 * ownership; the second adds those of superusers and predefined roles. A column does not include
 * its table's privileges. */
uint32_t securable_granted(const struct catalog_view *v, const struct securable *s, uint32_t role);
bool     securable_allows(const struct catalog_view *v, const struct securable *s, uint32_t role,
                          uint32_t any);
status   securable_denied(const struct securable *s) MUST_CHECK;

bool              acl_target_is_global(const struct acl_target *t);
bool              acl_target_equal(const struct acl_target *x, const struct acl_target *y);
/* The owner of a language is the only grantee of the entry with this target. Without such an entry,
 * the owner is the bootstrap role. */
struct acl_target language_owner_target(uint32_t language);
uint32_t          language_owner(struct acl_entries entries, uint32_t language);
/* The ACL in the target's entry; NULL if it has no entry. */
const struct acl *acl_entry_find(const struct catalog_view *v, const struct acl_target *t);
const struct acl *acl_entries_find(const struct acl_entries *list, const struct acl_target *t);

#endif
