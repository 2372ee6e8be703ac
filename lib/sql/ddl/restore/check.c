/* A backup is untrusted input. Decoding validates each descriptor in isolation. This file validates
 * the references between descriptors, as far as the code that uses the catalog relies on them. */
#include "base/search.h"
#include "sql/catalog/dependencies/validate.h"
#include "sql/ddl/restore/internal.h"
#include "sql/ddl/hierarchy/hierarchy.h"

status backup_damaged(struct descriptor x, const char *what)
{
    return status_new(ST_CORRUPT, "descriptor %u (\"%s\") of the backup %s", x.oid,
                      descriptor_name(x), what);
}

static bool is_in_place(const struct catalog_restore *r, uint32_t schema_oid, uint32_t database_oid)
{
    const struct item *schema = item_by_old(r, REFERENCE_SCHEMA, schema_oid);

    if (schema != NULL)
        return schema->old.schema->database_oid == database_oid;
    return (schema_oid == OID_SCHEMA_PG_CATALOG || schema_oid == OID_SCHEMA_INFORMATION) &&
           item_by_old(r, REFERENCE_DATABASE, database_oid) != NULL;
}

/* NULL if `t` has no such related table. */
static const struct table_desc *neighbour(const struct catalog_restore *r,
                                          const struct table_desc *t, uint32_t oid,
                                          enum relation_kind kind)
{
    struct descriptor x = source_find(r, oid);

    return x.kind == OBJECT_TABLE && x.oid == oid && x.table->kind == kind &&
                   x.table->database_oid == t->database_oid
               ? x.table
               : NULL;
}

/* `steps` stops cycles, and bounds the work if parents share ancestors. */
static bool has_ancestors(const struct catalog_restore *r, const struct table_desc *t, size_t depth,
                          size_t *steps)
{
    for (size_t i = 0; i<t->hierarchy.parent_count && * steps> 0; i++) {
        const struct table_desc *p = neighbour(r, t, t->hierarchy.parents[i], RELATION_TABLE);

        --*steps;
        if (p == NULL || depth == HIERARCHY_DEPTH_MAX || !has_ancestors(r, p, depth + 1, steps))
            return false;
    }
    return true;
}

struct link_check {
    const struct catalog_restore *r;
    const struct table_desc      *table;
    const char                   *what;
};

static void check_link(void *arg, const struct edge *e)
{
    struct link_check       *c = arg;
    const struct table_desc *other = neighbour(
        c->r, c->table, e->target, e->kind == EDGE_IDENTITY ? RELATION_SEQUENCE : RELATION_TABLE);
    struct violation found = link_validate(c->table, e, other);

    /* A single table is restored without these. */
    if (c->r->scope == SCOPE_TABLE && (e->kind == EDGE_PARENT || e->kind == EDGE_CHILD ||
                                       (e->kind == EDGE_FOREIGN_KEY && other == NULL)))
        return;
    if (found.is_fatal)
        c->what = found.what;
}

static status check_links(const struct catalog_restore *r, struct descriptor x)
{
    enum { STEPS_MAX = 4096 };
    struct link_check c = {r, x.table, NULL};

    descriptor_edges(x, EDGES_OF_LINKS, check_link, &c);
    if (c.what == NULL && r->scope != SCOPE_TABLE &&
        !has_ancestors(r, x.table, 1, &(size_t){STEPS_MAX}))
        c.what = "has a parent or child that does not fit";
    return c.what != NULL ? backup_damaged(x, c.what) : STATUS_OK;
}

static status check_sequence(const struct catalog_restore *r, struct descriptor x)
{
    const struct sequence_desc *q = &x.table->sequence;
    const struct table_desc    *owner = neighbour(r, x.table, q->owner_table_oid, RELATION_TABLE);

    if (q->increment == 0 || q->cache < 1 || q->min > q->max ||
        (q->type != OID_INT2 && q->type != OID_INT4 && q->type != OID_INT8))
        return backup_damaged(x, "is a sequence with invalid parameters");
    if (owner != NULL && (q->owner_column < 1 || (size_t)q->owner_column > owner->column_count))
        return backup_damaged(x, "belongs to a column that is missing");
    return STATUS_OK;
}

static status check_relation(const struct catalog_restore *r, struct descriptor x)
{
    const struct table_desc *t = x.table;

    if (x.oid < OID_FIRST_USER || t->storage_id > UINT32_MAX ||
        (t->storage_id == 0 && (t->kind == RELATION_TABLE || t->kind == RELATION_SEQUENCE)))
        return backup_damaged(x, "has an id outside the valid range");
    if (t->kind == RELATION_TABLE &&
        (t->index_count == 0 || (!t->indexes[0].primary && !t->has_row_id)))
        return backup_damaged(x, "has no index for its rows");
    for (size_t i = 0; i < t->index_count; i++)
        for (size_t k = 0; k <= i; k++)
            if (t->indexes[i].key_id == (k < i ? t->indexes[k].key_id : 0) ||
                t->indexes[i].key_id >= t->next_key_id)
                return backup_damaged(x, "has an index with an invalid or duplicate id");
    TRY_RETURN(check_links(r, x));
    return t->kind == RELATION_SEQUENCE ? check_sequence(r, x) : STATUS_OK;
}

status check_item(const struct catalog_restore *r, const struct item *it)
{
    struct descriptor x = it->old;

    if (strlen(descriptor_name(x)) > NAME_SIZE_MAX)
        return backup_damaged(x, "has a name that is too long");
    if (x.kind == OBJECT_SCHEMA &&
        item_by_old(r, REFERENCE_DATABASE, x.schema->database_oid) == NULL)
        return backup_damaged(x, "has no database");
    if (x.kind == OBJECT_TABLE ? !is_in_place(r, x.table->schema_oid, x.table->database_oid)
                               : object_kind_is_named(x.kind) &&
                                     !is_in_place(r, x.named->schema_oid, x.named->database_oid))
        return backup_damaged(x, "has no schema");
    return x.kind == OBJECT_TABLE ? check_relation(r, x) : STATUS_OK;
}

status check_types(struct descriptor x)
{
    bool is_whole = x.kind != OBJECT_TYPE || type_by_oid(x.oid) != NULL;

    for (size_t i = 0; x.kind == OBJECT_TABLE && i < x.table->column_count; i++)
        is_whole &= x.table->columns[i].dropped || type_by_oid(x.table->columns[i].type) != NULL;
    for (size_t i = 0; x.kind == OBJECT_TABLE && i < x.table->index_count; i++)
        for (size_t k = 0; k < x.table->indexes[i].part_count; k++)
            is_whole &= x.table->indexes[i].parts[k].column != 0 ||
                        type_by_oid(x.table->indexes[i].parts[k].type) != NULL;
    return is_whole ? STATUS_OK : backup_damaged(x, "needs a type that is missing");
}
