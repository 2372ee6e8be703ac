/* lib/sql/ddl/privileges.h: statements about roles, owners and privileges. For lib/sql/ddl only.
 *
 * A statement holds every role that it writes into a descriptor (role_hold()), so DROP ROLE waits
 * for the transaction and then finds the reference. */
#ifndef LINERA_SQL_DDL_PRIVILEGES_H
#define LINERA_SQL_DDL_PRIVILEGES_H

#include "sql/access/securable.h"
#include "sql/ddl/internal.h"

/* ---- role.c ---- */

bool   privileges_are_stored(const struct ddl *d); /* not in the middle of an upgrade */
status privileges_require(const struct ddl *d) MUST_CHECK;

status role_named(const struct ddl *d, const char *name, const struct role_desc **out) MUST_CHECK;
/* Keep the role from being dropped until the transaction ends. */
status role_hold(const struct ddl *d, uint32_t oid) MUST_CHECK;
/* The OIDs of a list of roles, held. With `allows_public`, PUBLIC is OID_ROLE_PUBLIC. */
status roles_hold(const struct ddl *d, PgQuery__Node *const *specs, size_t count,
                  bool allows_public, uint32_t **out) MUST_CHECK;
/* A copy to change and put. */
status role_for_update(const struct ddl *d, uint32_t oid, struct role_desc *copy) MUST_CHECK;
status role_refuse_reserved(const PgQuery__RoleSpec *spec) MUST_CHECK;
/* "must be member of role ..." unless the current user is. */
status role_check_member(const struct ddl *d, uint32_t oid) MUST_CHECK;

/* ---- membership.c ---- */

struct membership_change {
    uint32_t role, grantor;
    bool     is_grant;
    bool     admin_option; /* grant it too, or revoke it alone */
};

status membership_change(const struct ddl *d, const struct membership_change *m,
                         PgQuery__Node *const *members, size_t count) MUST_CHECK;
/* The same for one member, which is held. */
status membership_change_one(const struct ddl *d, const struct membership_change *m,
                             uint32_t member) MUST_CHECK;
/* Remove all members of a role that is being dropped. */
status membership_forget(const struct ddl *d, uint32_t role) MUST_CHECK;
status ddl_grant_role(const struct ddl *d, const PgQuery__GrantRoleStmt *s) MUST_CHECK;

/* ---- acl_store.c ---- */

/* Keep other changes of the target's list out, and find the newest list. *found is false when the
 * object has been dropped. Unlike those of securable_find(), the result lasts for the statement. */
status acl_hold(const struct ddl *d, struct acl_target target, struct securable *out, bool *found)
    MUST_CHECK;
/* The same for a target that is an entry, whether it has an object or not. */
status acl_hold_entry(const struct ddl *d, const struct acl_target *target) MUST_CHECK;

/* New lists of held targets. They are written together, since many share a descriptor. */
struct acl_batch {
    struct securable *items;
    size_t            count, capacity;
};

/* `acl` NULL: back to the default. */
void   acl_batch_add(const struct ddl *d, struct acl_batch *b, const struct securable *s,
                     const struct acl *acl);
status acl_batch_write(const struct ddl *d, const struct acl_batch *b) MUST_CHECK;

/* ---- grant_objects.c ---- */

struct acl_targets {
    struct acl_target *items;
    size_t             count, capacity;
};

/* What GRANT's word for a kind of object stands for. */
enum acl_kind grant_kind(PgQuery__ObjectType type);
status grant_objects(const struct ddl *d, const PgQuery__GrantStmt *s, struct acl_targets *out)
    MUST_CHECK;

/* ---- grant.c ---- */

/* One GRANT or REVOKE, without its objects. */
struct grant {
    bool                  is_grant, cascade;
    bool                  grant_option; /* grant it too, or revoke it alone */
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
/* Change a list as the current user. */
status grant_on(const struct ddl *d, const struct grant *g, struct acl_target target,
                struct acl_batch *batch) MUST_CHECK;

/* ---- grant_chain.c ---- */

/* The role in whose name the current user grants `privileges`, and those that it may grant. */
uint32_t grant_choose_grantor(const struct ddl *d, const struct securable *s, uint32_t privileges,
                              uint32_t *grantable);
/* Change s->acl, which is not the default's NULL, for all grantees. */
status   grant_apply(const struct ddl *d, const struct grant *g, uint32_t privileges,
                     uint32_t grantor, struct securable *s) MUST_CHECK;

#endif
