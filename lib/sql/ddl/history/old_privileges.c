/* Adapts historical owners, grants and policies to the current catalog. Only current roles count:
 * dropped roles are not recovered, and a new role with an old name is a different role. */
#include "base/search.h"
#include "sql/catalog/policy.h"
#include "sql/catalog/named/routine.h"
#include "sql/catalog/tenant.h"
#include "sql/ddl/history/undo.h"
#include "sql/ddl/large_objects.h"

static bool is_gone(const struct ddl *d, uint32_t role)
{
    return role != OID_ROLE_PUBLIC && catalog_peek_role(d->v, role) == NULL;
}

/* ---- dropped roles ---- */

/* The roles that got a grant option through a dropped role. Their grants are revoked, as with
 * REVOKE ... CASCADE. */
struct heirs {
    uint32_t *roles;
    size_t    count, capacity;
};

static bool is_heir(const struct heirs *h, uint32_t role)
{
    return u32s_contain(h->roles, h->count, role);
}

static bool is_void(const struct ddl *d, const struct heirs *h, const struct acl_item *item)
{
    return is_gone(d, item->grantee) || is_gone(d, item->grantor) || is_heir(h, item->grantor);
}

static const struct acl *fix_acl(const struct ddl *d, struct heirs *h, const struct acl *acl,
                                 uint32_t owner)
{
    const struct acl *left = acl;

    for (size_t i = 0; i < acl_count(acl); i++) {
        const struct acl_item *item = &acl->items[i];

        if (!is_void(d, h, item) || acl_get(left, item->grantee, item->grantor) == 0)
            continue;
        left = acl_remove(d->a, left, *item);
        if (acl_grantable(item->privileges) != 0 && item->grantee != owner) {
            ARENA_GROW(d->a, h->roles, h->count, h->capacity);
            h->roles[h->count++] = item->grantee;
            i = SIZE_MAX; /* restart the loop */
        }
    }
    return left;
}

const struct acl *rights_fix_list(const struct ddl *d, const struct acl *acl)
{
    return fix_acl(d, &(struct heirs){0}, acl, 0);
}

const char *rights_placeholder_name(struct arena *a, uint32_t gone)
{
    return arena_printf(a, "lost_owner_%u", gone);
}

static bool is_powerless(const struct role_desc *r)
{
    return !r->superuser && !r->can_login && !r->create_role && !r->create_db && !r->bypass_rls &&
           !r->replication && r->membership_count == 0;
}

static status create_placeholder(const struct ddl *d, const char *name, uint32_t tenant,
                                 uint32_t *out)
{
    struct role_desc role = {.name = name, .inherit = true, .connection_limit = -1};

    catalog_join_tenant(d->v, d->a, &role, tenant);
    TRY_RETURN(catalog_new_oid(d->v, &role.oid));
    *out = role.oid;
    return catalog_put_role(d->v, &role);
}

/* Where an object is. */
struct object_place {
    uint32_t tenant;   /* that gets a new placeholder */
    uint32_t database; /* 0: it is not inside one */
};

static struct object_place place_of(const struct ddl *d, struct descriptor x)
{
    struct object_place p = {.tenant = catalog_view_tenant(d->v)};

    p.database = x.kind == OBJECT_TABLE         ? x.table->database_oid
                 : x.kind == OBJECT_SCHEMA      ? x.schema->database_oid
                 : object_kind_is_named(x.kind) ? x.named->database_oid
                                                : 0;
    /* A database stays with its tenant, if that still exists. */
    if (p.tenant == 0 && x.kind == OBJECT_DATABASE &&
        role_owns_tenant(catalog_peek_role(d->v, x.database->tenant_oid)))
        p.tenant = x.database->tenant_oid;
    return p;
}

static bool may_own(const struct ddl *d, const struct role_desc *role, struct object_place p)
{
    uint32_t tenant = catalog_tenant_of_role(d->v, role->oid);

    return is_powerless(role) &&
           (tenant == p.tenant ||
            (p.database != 0 &&
             tenant == catalog_tenant_of_database(d->v, catalog_peek_database(d->v, p.database))));
}

/* Find and lock the placeholder role that owns the objects of the dropped role `gone`. Only its
 * name ties it to `gone`, and anyone with CREATEROLE can take a name. So a role that has any
 * privileges, or belongs to another tenant than the object, is skipped. */
static status MAY_YIELD find_placeholder(const struct ddl *d, struct object_place p, uint32_t gone,
                                         uint32_t *out)
{
    const char *first = rights_placeholder_name(d->a, gone);

    for (unsigned n = 0;; n++) {
        const char             *name = n == 0 ? first : arena_printf(d->a, "%s_%u", first, n);
        const struct role_desc *role;

        TRY_RETURN(catalog_claim_name(d->v, OBJECT_ROLE, 0, name, out));
        if (*out == 0)
            return create_placeholder(d, name, p.tenant, out);
        TRY_RETURN(catalog_lock(d->v, OBJECT_ROLE, *out, false));
        TRY_RETURN(catalog_role_by_oid(d->v, *out, &role));
        if (role != NULL && may_own(d, role, p))
            return STATUS_OK;
        TRY_RETURN(sql_maybe_yield(d->c));
    }
}

static void warn_of_placeholder(const struct ddl *d, const char *object, uint32_t role,
                                bool is_foreign)
{
    status warning =
        status_new(ST_SUCCESS, "the owner of %s %s: it belongs to \"%s\", and has no grants",
                   object, is_foreign ? "does not exist here" : "has been dropped",
                   catalog_peek_role(d->v, role)->name);

    ddl_warning(d, status_hint(warning, "That role has no rights. If you trust the object, give it "
                                        "an owner with REASSIGN OWNED."));
}

/* With a NULL ACL, PUBLIC may use these objects. A routine that runs with its caller's privileges
 * stays public, because the indexes of other owners may need it, even during a copy. */
static bool needs_closing(struct descriptor x)
{
    return x.kind == OBJECT_SCHEMA || x.kind == OBJECT_DATABASE ||
           (x.kind == OBJECT_ROUTINE && x.named->routine->is_security_definer);
}

/* Indexes, views and SECURITY DEFINER routines run with their owner's privileges. So a role with
 * privileges must not become their owner implicitly. */
static status MAY_YIELD fix_owned(const struct ddl *d, struct descriptor x, enum acl_kind kind,
                                  struct heirs *h, uint32_t *owner, const struct acl **acl,
                                  bool is_foreign)
{
    if (!is_gone(d, *owner)) {
        *acl = fix_acl(d, h, *acl, *owner);
        return STATUS_OK;
    }
    TRY_RETURN(find_placeholder(d, place_of(d, x), *owner, owner));
    warn_of_placeholder(d, descriptor_label(d, x), *owner, is_foreign);
    *acl = *acl != NULL || needs_closing(x)
               ? acl_add(d->a, NULL, (struct acl_item){*owner, *owner, acl_kind_privileges(kind)})
               : NULL;
    return STATUS_OK;
}

void rights_reset(struct table_desc *t, uint32_t owner)
{
    t->owner_oid = owner;
    t->acl = t->type_acl = NULL;
    for (size_t i = 0; i < t->column_count; i++)
        t->columns[i].acl = NULL;
}

/* A policy must name at least one role. The bootstrap role bypasses all policies, so naming it
 * matches nobody. */
static void fix_policy(const struct ddl *d, const char *table, struct policy_desc *p,
                       bool is_foreign)
{
    uint32_t *roles = ARENA_ARRAY(d->a, uint32_t, p->role_count);
    size_t    count = 0;

    for (size_t i = 0; i < p->role_count; i++)
        if (!is_gone(d, p->roles[i]))
            roles[count++] = p->roles[i];
    if (count == 0) {
        roles[count++] = p->is_restrictive ? OID_ROLE_PUBLIC : OID_ROLE_BOOTSTRAP;
        ddl_warning(d, status_new(ST_SUCCESS,
                                  "the roles of policy \"%s\" on table \"%s\" %s: it applies to %s",
                                  p->name, table,
                                  is_foreign ? "do not exist here" : "have been dropped",
                                  p->is_restrictive ? "everybody" : "the bootstrap superuser"));
    }
    p->roles = roles;
    p->role_count = count;
}

void rights_fix_policy(const struct ddl *d, const char *table, struct policy_desc *p)
{
    fix_policy(d, table, p, false);
}

static status MAY_YIELD fix_table(const struct ddl *d, struct descriptor *x, bool is_foreign)
{
    struct table_desc *t = table_desc_copy(d->a, x->table, 0);
    struct heirs       h = {0};

    TRY_RETURN(fix_owned(d, *x, acl_kind_of(t), &h, &t->owner_oid, &t->acl, is_foreign));
    if (t->owner_oid != x->table->owner_oid)
        rights_reset(t, t->owner_oid);
    t->type_acl = fix_acl(d, &(struct heirs){0}, t->type_acl, t->owner_oid);
    for (size_t i = 0; i < t->column_count; i++)
        t->columns[i].acl = fix_acl(d, &h, t->columns[i].acl, t->owner_oid);
    for (size_t i = 0; i < t->policy_count; i++)
        fix_policy(d, t->name, &t->policies[i], is_foreign);
    x->table = t;
    return STATUS_OK;
}

static struct acl_entries fix_entries(const struct ddl *d, struct acl_entries old)
{
    struct acl_entry *items = ARENA_ARRAY(d->a, struct acl_entry, old.count + 1);
    size_t            count = 0;

    for (size_t i = 0; i < old.count; i++)
        if (!is_gone(d, old.items[i].target.creator))
            items[count++] =
                (struct acl_entry){old.items[i].target, rights_fix_list(d, old.items[i].acl)};
    return (struct acl_entries){count, items};
}

status rights_drop_gone_roles(const struct ddl *d, struct descriptor *x, bool is_foreign)
{
    struct heirs h = {0};

    if (x->kind == OBJECT_TABLE)
        return fix_table(d, x, is_foreign);
    if (x->kind == OBJECT_SCHEMA) {
        struct schema_desc *s = ARENA_NEW(d->a, struct schema_desc);

        *s = *x->schema;
        x->schema = s;
        return fix_owned(d, *x, ACL_ON_SCHEMA, &h, &s->owner_oid, &s->acl, is_foreign);
    }
    if (x->kind == OBJECT_DATABASE) {
        struct database_desc *b = ARENA_NEW(d->a, struct database_desc);

        *b = *x->database;
        b->entries = fix_entries(d, b->entries);
        x->database = b;
        return fix_owned(d, *x, ACL_ON_DATABASE, &h, &b->owner_oid, &b->acl, is_foreign);
    }
    if (object_kind_is_named(x->kind)) {
        struct named_desc *n = ARENA_NEW(d->a, struct named_desc);

        *n = *x->named;
        x->named = n;
        return fix_owned(d, *x, x->kind == OBJECT_ROUTINE ? ACL_ON_FUNCTION : ACL_ON_TYPE, &h,
                         &n->owner_oid, &n->acl, is_foreign);
    }
    return STATUS_OK;
}

/* ---- large objects ---- */

bool rights_affect_large_objects(const struct ddl *d, struct descriptor x)
{
    return x.kind == OBJECT_SCHEMA && schema_is_internal(x.schema) &&
           rights_fix_list(d, x.schema->acl) != x.schema->acl;
}

struct large_fixing {
    const struct ddl *d;
    bool              is_foreign;
    struct umap       placeholders; /* by dropped owner */
};

static status fix_large_object(void *arg, struct arena *a, const struct table_row *row)
{
    struct large_fixing *x = arg;
    struct ddl           d = *x->d;
    struct large_store  *s;
    struct large_object  old, o;

    d.a = a;
    TRY_RETURN(large_object_of_row(a, row, &old));
    o = old;
    o.acl = is_gone(&d, old.owner) ? NULL : fix_acl(&d, &(struct heirs){0}, old.acl, old.owner);
    if (!is_gone(&d, old.owner) && o.acl == old.acl)
        return STATUS_OK;
    TRY_RETURN(large_store_open(d.c, a, catalog_view_database(d.v), TABLE_LOCK_WRITE, &s));
    if (umap_has(&x->placeholders, old.owner)) {
        o.owner = (uint32_t)(uintptr_t)umap_get(&x->placeholders, old.owner);
    } else if (is_gone(&d, old.owner)) {
        struct object_place place = {catalog_view_tenant(d.v), catalog_view_database(d.v)};

        TRY_RETURN(find_placeholder(x->d, place, old.owner, &o.owner));
        TRY_RETURN(large_objects_admit(d.c, x->d->a, o.owner));
        umap_put(&x->placeholders, old.owner, (void *)(uintptr_t)o.owner);
        warn_of_placeholder(x->d, arena_printf(a, "a large object, such as %u,", o.oid), o.owner,
                            x->is_foreign);
    }
    TRY_RETURN(large_object_get(s, o.oid, LOCK_NO_KEY_UPDATE, &old));
    return large_object_put(s, &o);
}

status rights_fix_large_objects(const struct ddl *d, uint32_t database, bool is_foreign)
{
    struct large_fixing x = {.d = d, .is_foreign = is_foreign};
    uint32_t            before = catalog_view_enter(d->v, database);
    struct large_store *s;
    status              st = large_store_open(d->c, d->a, database, TABLE_LOCK_WRITE, &s);

    umap_init(&x.placeholders, arena_heap(d->a));
    txn_step(d->c->txn);
    if (st_ok(st))
        st = large_store_scan(
            s, &(struct large_scan){
                   .table = LARGE_OBJECTS, .is_current = true, .fn = fix_large_object, .arg = &x});
    umap_deinit(&x.placeholders);
    (void)catalog_view_enter(d->v, before);
    return st;
}

/* ---- revoked privileges ---- */

static bool has_same_text(const char *a, const char *b)
{
    return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0;
}

static bool policies_are_same(const struct table_desc *x, const struct table_desc *y)
{
    bool same = x->row_security == y->row_security && x->policy_count == y->policy_count;

    for (size_t i = 0; same && i < x->policy_count; i++) {
        const struct policy_desc *p = &x->policies[i], *q = policy_by_oid(y, p->oid);

        same = q != NULL && p->role_count == q->role_count &&
               memcmp(p->roles, q->roles, p->role_count * sizeof *p->roles) == 0 &&
               has_same_text(p->clauses[POLICY_USING].text, q->clauses[POLICY_USING].text) &&
               has_same_text(p->clauses[POLICY_CHECK].text, q->clauses[POLICY_CHECK].text);
    }
    return same;
}

/* Keep the owner's privileges, and those that one of the two ACLs still grants. */
static const struct acl *narrow(const struct ddl *d, const struct acl *acl, uint32_t owner,
                                const struct acl *x, const struct acl *y, bool *has_changed)
{
    const struct acl *left = acl;

    for (size_t i = 0; i < acl_count(acl); i++) {
        struct acl_item lost = acl->items[i];

        lost.privileges &=
            ~(acl_get(x, lost.grantee, lost.grantor) | acl_get(y, lost.grantee, lost.grantor));
        if (lost.grantee == owner || lost.privileges == 0)
            continue;
        left = acl_remove(d->a, left, lost);
        *has_changed = true;
    }
    return left;
}

static const struct acl *transfer_acl(const struct ddl *d, const struct acl *acl, uint32_t from,
                                      uint32_t to)
{
    return acl != NULL && from != to ? acl_replace_role(d->a, acl, from, to) : acl;
}

/* The current policies may not fit the old columns. So if the policies differ, only the owner has
 * access. */
bool rights_narrow(const struct ddl *d, struct table_desc *then, const struct table_desc *now)
{
    bool              keeps_grants = !now->row_security || policies_are_same(then, now);
    const struct acl *today = keeps_grants ? now->acl : NULL;
    uint32_t          before = then->owner_oid, owner = now->owner_oid;
    bool              has_changed = before != owner;

    then->owner_oid = owner;
    then->type_acl = transfer_acl(d, then->type_acl, before, owner);
    then->acl =
        narrow(d, transfer_acl(d, then->acl, before, owner), owner, today, NULL, &has_changed);
    for (size_t i = 0; i < then->column_count; i++)
        then->columns[i].acl = narrow(
            d, transfer_acl(d, then->columns[i].acl, before, owner), owner, today,
            keeps_grants && i < now->column_count ? now->columns[i].acl : NULL, &has_changed);
    return has_changed;
}
