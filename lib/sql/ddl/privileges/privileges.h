/* lib/sql/ddl/privileges/privileges.h: DDL for roles, ownership and privileges. Internal to
 * lib/sql/ddl.
 *
 * A statement locks every role that it writes into a descriptor (role_lock()), so DROP ROLE waits
 * for the transaction and then finds the reference. */
#ifndef LINERA_SQL_DDL_PRIVILEGES_PRIVILEGES_H
#define LINERA_SQL_DDL_PRIVILEGES_PRIVILEGES_H

#include "sql/access/securable.h"
#include "sql/ddl/internal.h"

/* ---- role.c ---- */

status role_named(const struct ddl *d, const char *name, const struct role_desc **out) MUST_CHECK;
/* Lock the role against DROP until the transaction ends. */
status role_lock(const struct ddl *d, uint32_t oid) MUST_CHECK;
/* Resolve and lock a list of roles. With `allows_public`, PUBLIC is OID_ROLE_PUBLIC. */
status roles_lock(const struct ddl *d, PgQuery__Node *const *specs, size_t count,
                  bool allows_public, uint32_t **out) MUST_CHECK;
/* Lock the role and return a draft. */
status role_for_update(const struct ddl *d, uint32_t oid, struct role_desc *copy) MUST_CHECK;
/* Finds a role that is not predefined. */
status role_to_alter(const struct ddl *d, const PgQuery__RoleSpec *spec, uint32_t *oid) MUST_CHECK;
/* "must be superuser to ..." */
status role_need_superuser(const struct ddl *d, const char *to) MUST_CHECK;
/* To change `role`, the user needs CREATEROLE, and ADMIN OPTION if the role requires that. */
status role_need_admin(const struct ddl *d, const struct role_desc *role, const char *refusal)
    MUST_CHECK;
/* Whether the user was created in the dialect 17. Its CREATEROLE then has only the powers of that
 * dialect, in every database. */
bool   role_user_is_confined(const struct ddl *d);
/* The role is locked exclusively. DEPENDENT_OBJECTS: nothing was changed. */
status role_remove(const struct ddl *d, const struct role_desc *role) MUST_CHECK;
status role_need_create_role(const struct ddl *d, const char *refusal) MUST_CHECK;
/* "must be member of role ..." unless the current user is a member. */
status role_check_member(const struct ddl *d, uint32_t oid) MUST_CHECK;

/* ---- role_settings.c ---- */

status ddl_alter_role_set(const struct ddl *d, const PgQuery__AlterRoleSetStmt *s) MUST_CHECK;
status ddl_alter_database_set(const struct ddl *d, const PgQuery__AlterDatabaseSetStmt *s)
    MUST_CHECK;
/* A copy keeps the default isolation level of its template, because a missing one means SERIALIZABLE
 * here and READ COMMITTED in PostgreSQL. Call the first before the copy exists, and the second, for
 * the levels of roles in the template, afterwards. */
void   database_inherit_isolation(const struct ddl     *d, const struct database_desc *template,
                                  struct database_desc *copy);
status roles_inherit_isolation(const struct ddl *d, uint32_t template, const char *copy) MUST_CHECK;
/* Remove what roles have set for a database that is being dropped. */
status role_settings_forget(const struct ddl *d, uint32_t database) MUST_CHECK;

/* ---- owner.c, drop_role.c ---- */

struct role_dependencies;
/* Transfer a language to a locked role. The current user must have the privileges of its owner. */
status language_give(const struct ddl *d, uint32_t oid, uint32_t owner) MUST_CHECK;
/* The objects that depend on a role, in this database or cluster-wide. Checks that the user may
 * `verb` `what`. */
status owned_by(const struct ddl *d, uint32_t role, const char *verb, const char *what,
                struct role_dependencies *out) MUST_CHECK;
status relation_set_owner(const struct ddl *d, const struct table_desc *t,
                          const PgQuery__RoleSpec *spec) MUST_CHECK;
status ddl_reassign_owned(const struct ddl *d, const PgQuery__ReassignOwnedStmt *s) MUST_CHECK;
status ddl_drop_owned(const struct ddl *d, const PgQuery__DropOwnedStmt *s) MUST_CHECK;

/* ---- database.c ---- */

/* Lock the object and return a draft. Only the owner may do this. */
status database_for_update(const struct ddl *d, const char *name, struct database_desc *copy)
    MUST_CHECK;
status schema_for_update(const struct ddl *d, const char *name, struct schema_desc *copy)
    MUST_CHECK;
status schema_put(const struct ddl *d, struct schema_desc *schema) MUST_CHECK;
/* ALTER DATABASE ... SET for the names in catalog/database_traits.h. */
bool   database_setting_is_trait(const PgQuery__VariableSetStmt *s);
status database_set_trait(const struct ddl *d, const char *name, const PgQuery__VariableSetStmt *s)
    MUST_CHECK;
/* "permission denied to ... database" without CREATEDB. */
status database_need_create(const struct ddl *d, const char *to) MUST_CHECK;

/* ---- membership.c ---- */

enum option_value { OPTION_OMITTED, OPTION_TRUE, OPTION_FALSE };

struct membership_change {
    uint32_t          role, grantor; /* grantor 0: the user, or the role whose option it uses */
    bool              is_grant, cascade;
    enum option_value admin, inherit, set; /* a REVOKE with one of these revokes only that */
};

/* Store a membership of a locked member without checking the user's privileges. */
status membership_add(const struct ddl *d, uint32_t member, struct membership m) MUST_CHECK;

status membership_change(const struct ddl *d, const struct membership_change *m,
                         PgQuery__Node *const *members, size_t count) MUST_CHECK;
/* The same for one member, which is locked. */
status membership_change_one(const struct ddl *d, const struct membership_change *m,
                             uint32_t member) MUST_CHECK;
/* Remove all members of a role that is being dropped. */
status membership_forget(const struct ddl *d, uint32_t role) MUST_CHECK;
status ddl_grant_role(const struct ddl *d, const PgQuery__GrantRoleStmt *s) MUST_CHECK;

/* ---- acl_store.c ---- */

/* Lock the target's ACL against other changes, and return its newest version. *found is false if
 * the object has been dropped. The result is valid for the statement. A single-statement
 * transaction gets a weak lock on a relation, and must not change the relation in any other way. */
status acl_lock(const struct ddl *d, struct acl_target target, struct securable *out, bool *found)
    MUST_CHECK;
/* The same for a target that is stored as an acl_entry, whether or not its object exists. */
status acl_lock_entry(const struct ddl *d, const struct acl_target *target) MUST_CHECK;

/* New ACLs of locked targets. They are written together, because many share a descriptor. */
struct acl_batch {
    struct securable *items;
    size_t            count, capacity;
};

/* A NULL `acl` restores the default. */
void   acl_batch_add(const struct ddl *d, struct acl_batch *b, const struct securable *s,
                     const struct acl *acl);
status acl_batch_write(const struct ddl *d, const struct acl_batch *b) MUST_CHECK;

/* ---- grant_objects.c ---- */

struct acl_targets {
    struct acl_target *items;
    size_t             count, capacity;
};

/* Map GRANT's object type to an ACL kind. */
enum acl_kind grant_kind(PgQuery__ObjectType type);
status grant_objects(const struct ddl *d, const PgQuery__GrantStmt *s, struct acl_targets *out)
    MUST_CHECK;

/* ---- grant.c ---- */

/* One GRANT or REVOKE, without its objects. */
struct grant {
    bool                  is_grant, cascade;
    bool                  grant_option; /* also grant it, or revoke only it */
    bool                  is_all;
    uint32_t              privileges; /* on the whole object */
    const uint32_t       *grantees;
    size_t                grantee_count;
    /* Privileges with column lists are among these. */
    PgQuery__Node *const *written;
    size_t                written_count;
};

/* `allowed`: the privileges that the statement may name. */
status grant_read(const struct ddl *d, const PgQuery__GrantStmt *s, uint32_t allowed,
                  struct grant *out) MUST_CHECK;

/* Apply it to s->acl, as far as the user may. `rights` has the ACL that determines that. `column`
 * is NULL for a whole object. */
status grant_change_list(const struct ddl *d, const struct grant *g, uint32_t privileges,
                         const struct securable *rights, const char *column, struct securable *s)
    MUST_CHECK;

/* ---- grant_chain.c ---- */

/* The role on whose behalf the current user grants `privileges`. *grantable is the subset that it
 * may grant. */
uint32_t grant_choose_grantor(const struct ddl *d, const struct securable *s, uint32_t privileges,
                              uint32_t *grantable);
/* Apply the grant or revoke to s->acl, which must not be NULL, for all grantees. */
status   grant_apply(const struct ddl *d, const struct grant *g, uint32_t privileges,
                     uint32_t grantor, struct securable *s) MUST_CHECK;
/* Remove all that the role has been granted, and all that it has granted. */
status   grant_remove_role(const struct ddl *d, uint32_t role, struct securable *s) MUST_CHECK;

/* ---- default_privileges.c ---- */

status default_privileges_change(const struct ddl *d, const struct grant *g,
                                 struct acl_target target) MUST_CHECK;
/* Remove the entries of a creator, or with `creator` 0 those of a schema. */
status default_privileges_forget(const struct ddl *d, uint32_t creator, uint32_t schema) MUST_CHECK;
status ddl_alter_default_privileges(const struct ddl                          *d,
                                    const PgQuery__AlterDefaultPrivilegesStmt *s) MUST_CHECK;

/* role.c. INSUFFICIENT_PRIVILEGE: the user belongs to a tenant, and the role does not. */
status role_check_tenant(const struct ddl *d, uint32_t oid) MUST_CHECK;

#endif
