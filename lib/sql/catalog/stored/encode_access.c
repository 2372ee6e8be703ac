#include "sql/catalog/stored/encode_access.h"

Linera__Catalog__Acl *encode_acl(struct arena *a, const struct acl *d)
{
    if (d == NULL)
        return NULL;
    Linera__Catalog__Acl *m = ARENA_NEW(a, Linera__Catalog__Acl);

    linera__catalog__acl__init(m);
    m->n_items = d->count;
    m->items = ARENA_ARRAY(a, Linera__Catalog__AclItem *, d->count + 1);
    for (size_t i = 0; i < d->count; i++) {
        m->items[i] = ARENA_NEW(a, Linera__Catalog__AclItem);
        linera__catalog__acl_item__init(m->items[i]);
        m->items[i]->grantee = d->items[i].grantee;
        m->items[i]->grantor = d->items[i].grantor;
        m->items[i]->privileges = d->items[i].privileges;
    }
    return m;
}

const struct acl *decode_acl(struct arena *a, const Linera__Catalog__Acl *m)
{
    if (m == NULL)
        return NULL;
    struct acl      *d = ARENA_NEW(a, struct acl);
    struct acl_item *items = ARENA_ARRAY(a, struct acl_item, m->n_items + 1);

    for (size_t i = 0; i < m->n_items; i++)
        items[i] =
            (struct acl_item){m->items[i]->grantee, m->items[i]->grantor, m->items[i]->privileges};
    *d = (struct acl){.count = m->n_items, .items = items};
    return d;
}

static Linera__Catalog__AclEntry **encode_entries(struct arena *a, struct acl_entries d,
                                                  size_t *count)
{
    Linera__Catalog__AclEntry **m = ARENA_ARRAY(a, Linera__Catalog__AclEntry *, d.count + 1);

    for (size_t i = 0; i < d.count; i++) {
        const struct acl_target *t = &d.items[i].target;

        m[i] = ARENA_NEW(a, Linera__Catalog__AclEntry);
        linera__catalog__acl_entry__init(m[i]);
        m[i]->kind = t->kind;
        m[i]->oid = t->oid;
        m[i]->column = t->column;
        m[i]->creator = t->creator;
        m[i]->name = arena_strdup(a, t->name);
        m[i]->acl = encode_acl(a, d.items[i].acl);
    }
    *count = d.count;
    return m;
}

static struct acl_entries decode_entries(struct arena *a, Linera__Catalog__AclEntry *const *m,
                                         size_t count)
{
    struct acl_entry *items = ARENA_ARRAY(a, struct acl_entry, count + 1);

    for (size_t i = 0; i < count; i++) {
        items[i].target = (struct acl_target){.kind = (enum acl_kind)m[i]->kind,
                                              .oid = m[i]->oid,
                                              .column = (int16_t)m[i]->column,
                                              .creator = m[i]->creator,
                                              .name = m[i]->name};
        items[i].acl = decode_acl(a, m[i]->acl);
    }
    return (struct acl_entries){.count = count, .items = items};
}

static Linera__Catalog__Setting **encode_settings(struct arena *a, struct stored_settings d,
                                                  size_t *count)
{
    Linera__Catalog__Setting **m = ARENA_ARRAY(a, Linera__Catalog__Setting *, d.count + 1);

    for (size_t i = 0; i < d.count; i++) {
        m[i] = ARENA_NEW(a, Linera__Catalog__Setting);
        linera__catalog__setting__init(m[i]);
        m[i]->database_oid = d.items[i].database_oid;
        m[i]->name = arena_strdup(a, d.items[i].name);
        m[i]->value = arena_strdup(a, d.items[i].value);
    }
    *count = d.count;
    return m;
}

static struct stored_settings decode_settings(struct arena *a, Linera__Catalog__Setting *const *m,
                                              size_t count)
{
    struct stored_setting *items = ARENA_ARRAY(a, struct stored_setting, count + 1);

    for (size_t i = 0; i < count; i++)
        items[i] = (struct stored_setting){m[i]->database_oid, m[i]->name, m[i]->value};
    return (struct stored_settings){.count = count, .items = items};
}

void encode_database_access(struct arena *a, const struct database_desc *d,
                            Linera__Catalog__Database *m)
{
    m->acl = encode_acl(a, d->acl);
    m->has_connection_limit = d->has_connection_limit;
    m->connection_limit = d->connection_limit;
    m->refuses_connections = d->refuses_connections;
    m->is_template = d->is_template;
    m->entries = encode_entries(a, d->entries, &m->n_entries);
    m->settings = encode_settings(a, d->settings, &m->n_settings);
}

void decode_database_access(struct arena *a, const Linera__Catalog__Database *m,
                            struct database_desc *d)
{
    d->acl = decode_acl(a, m->acl);
    d->has_connection_limit = m->has_connection_limit;
    d->connection_limit = m->connection_limit;
    d->refuses_connections = m->refuses_connections;
    d->is_template = m->is_template;
    d->entries = decode_entries(a, m->entries, m->n_entries);
    d->settings = decode_settings(a, m->settings, m->n_settings);
}

void encode_role_access(struct arena *a, const struct role_desc *d, Linera__Catalog__Role *m)
{
    m->is_checked = true;
    m->entries = encode_entries(a, d->entries, &m->n_entries);
    m->settings = encode_settings(a, d->settings, &m->n_settings);
    m->n_memberships = d->membership_count;
    m->memberships = ARENA_ARRAY(a, Linera__Catalog__Membership *, d->membership_count + 1);
    for (size_t i = 0; i < d->membership_count; i++) {
        m->memberships[i] = ARENA_NEW(a, Linera__Catalog__Membership);
        linera__catalog__membership__init(m->memberships[i]);
        m->memberships[i]->role = d->memberships[i].role;
        m->memberships[i]->grantor = d->memberships[i].grantor;
        m->memberships[i]->is_admin = d->memberships[i].is_admin;
        m->memberships[i]->refuses_set = d->memberships[i].refuses_set;
        m->memberships[i]->inheritance = d->memberships[i].inheritance;
    }
}

void decode_role_access(struct arena *a, const Linera__Catalog__Role *m, struct role_desc *d)
{
    struct membership *list = ARENA_ARRAY(a, struct membership, m->n_memberships + 1);

    d->superuser |= !m->is_checked; /* release 0.1.0 let every role do everything */
    d->entries = decode_entries(a, m->entries, m->n_entries);
    d->settings = decode_settings(a, m->settings, m->n_settings);
    for (size_t i = 0; i < m->n_memberships; i++)
        list[i] = (struct membership){m->memberships[i]->role, m->memberships[i]->grantor,
                                      m->memberships[i]->is_admin, m->memberships[i]->refuses_set,
                                      (enum inheritance)m->memberships[i]->inheritance};
    d->memberships = list;
    d->membership_count = m->n_memberships;
}
