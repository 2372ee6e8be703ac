#include "sql/catalog/orphans.h"

#include "sql/catalog/history/adopt.h"
#include "sql/catalog/internal.h"

struct lineage {
    const char *noun;
    uint32_t    schema, database, owner; /* 0: it needs none */
};

/* Temporary objects end with their session, and are left to their sweeper. */
static struct lineage lineage_of(const struct object *o)
{
    if (o->kind == OBJECT_TABLE && !o->table->is_temporary)
        return (struct lineage){relation_noun(o->table), o->table->schema_oid,
                                o->table->database_oid, o->table->owner_oid};
    if (o->kind == OBJECT_SCHEMA && !o->schema->is_temporary)
        return (struct lineage){"schema", 0, o->schema->database_oid, o->schema->owner_oid};
    if (o->kind == OBJECT_DATABASE)
        return (struct lineage){"database", .owner = o->database->owner_oid};
    if (object_kind_is_named(o->kind))
        return (struct lineage){named_kind_name(o->kind), o->named->schema_oid,
                                o->named->database_oid, o->named->owner_oid};
    return (struct lineage){0};
}

static void count_orphan(struct arena *a, const struct object *o, struct missing_parent parent,
                         struct missing_parents *all)
{
    size_t at = 0;

    while (at < all->count &&
           (all->items[at].kind != parent.kind || all->items[at].oid != parent.oid))
        at++;
    if (at == all->count) {
        parent.example = arena_printf(a, "%s \"%s\"", lineage_of(o).noun, object_name(o));
        ARENA_GROW(a, all->items, all->count, all->capacity);
        all->items[all->count++] = parent;
    }
    all->items[at].orphan_count++;
}

static void examine(const struct catalog_view *v, struct arena *a, const struct object *o,
                    struct missing_parents *out)
{
    const struct lineage        l = lineage_of(o);
    const struct missing_parent parents[] = {
        {OBJECT_DATABASE, l.database, .noun = "database"},
        {OBJECT_SCHEMA, l.schema, l.database, .noun = "schema"},
        {OBJECT_ROLE, l.owner, .noun = "role"},
    };

    for (size_t i = 0; i < ARRAY_LEN(parents); i++)
        if (parents[i].oid != 0 && view_peek(v, parents[i].kind, parents[i].oid) == NULL)
            count_orphan(a, o, parents[i], out);
}

status orphans_find(struct sql_context *c, struct arena *a, struct missing_parents *out)
{
    *out = (struct missing_parents){0};
    TRY_RETURN(catalog_view_prove(c->catalog));
    for (enum object_kind kind = OBJECT_TABLE; kind < OBJECT_KIND_END; kind++) {
        size_t          count = 0;
        struct object **all =
            kind != OBJECT_STATISTICS ? view_list(c->catalog, a, kind, 0, &count) : NULL;

        for (size_t i = 0; i < count; i++) {
            /* It may have been dropped together with its parent during a yield. */
            const struct object *newest = view_peek(c->catalog, kind, all[i]->oid);

            if (newest != NULL && !object_is_builtin(newest))
                examine(c->catalog, a, newest, out);
            TRY_RETURN(sql_turn(c));
        }
    }
    return STATUS_OK;
}

static status create_parent(struct catalog_view *v, const struct missing_parent *p)
{
    const struct acl_item      owner = {OID_ROLE_BOOTSTRAP, OID_ROLE_BOOTSTRAP,
                                        ACL_CREATE | ACL_TEMPORARY | ACL_CONNECT};
    const struct database_desc database = {p->oid, p->name, OID_ROLE_BOOTSTRAP,
                                           .acl = &(struct acl){1, &owner}};
    const struct schema_desc   schema = {p->oid, p->database_oid, p->name,
                                         .owner_oid = OID_ROLE_BOOTSTRAP};
    const struct role_desc     role = {p->oid, p->name, .inherit = true, .connection_limit = -1};
    struct descriptor          d = {p->kind, p->oid, {&role}};

    if (p->kind == OBJECT_DATABASE)
        d.database = &database;
    else if (p->kind == OBJECT_SCHEMA)
        d.schema = &schema;
    return catalog_adopt(v, d, ADOPT_AGAIN);
}

static status repair(struct catalog_view *v, struct arena *a, struct missing_parent *p)
{
    uint32_t taken = 1;

    TRY_RETURN(catalog_hold(v, p->kind, p->oid, true));
    if (view_peek(v, p->kind, p->oid) != NULL)
        return status_new(ST_SERIALIZATION, "%s %u was brought back concurrently", p->noun, p->oid);
    for (unsigned n = 0; taken != 0; n++) {
        p->name = n == 0 ? arena_printf(a, "lost_found_%u", p->oid)
                         : arena_printf(a, "lost_found_%u_%u", p->oid, n);
        TRY_RETURN(catalog_claim_name(v, p->kind, p->database_oid, p->name, &taken));
    }
    return create_parent(v, p);
}

status orphans_repair(struct sql_context *c, struct arena *a, struct missing_parents *out)
{
    TRY_RETURN(orphans_find(c, a, out));
    for (size_t i = 0; i < out->count; i++)
        TRY_RETURN(repair(c->catalog, a, &out->items[i]));
    return STATUS_OK;
}
