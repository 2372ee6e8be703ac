/* pg_inherits, pg_partitioned_table, pg_partition_tree() and related functions. */
#include "sql/system/pg_partitions.h"

#include "sql/catalog/builtin/index_class.h"
#include "sql/catalog/partition_change.h"
#include "sql/func/implement.h"
#include "sql/system/pg_triggers.h"

enum { CLASS_OF_RELATIONS = 1259, CLASS_OF_CONSTRAINTS = 2606 };

void class_in_hierarchy(struct rows *r, const struct table_desc *t)
{
    row_bool(r, COLUMN_AT(pg_class, relhassubclass), t->hierarchy.child_count > 0);
    row_bool(r, COLUMN_AT(pg_class, relispartition), t->hierarchy.is_partition);
    if (t->hierarchy.is_partition)
        row_text(r, COLUMN_AT(pg_class, relpartbound),
                 arena_printf(r->a, PARTITION_BOUND_TREE "%u}", t->oid));
    if (table_is_partitioned(t)) {
        row_char(r, COLUMN_AT(pg_class, relkind), 'p');
        row_int(r, COLUMN_AT(pg_class, relam), 0);
        row_int(r, COLUMN_AT(pg_class, relfilenode), 0);
    }
}

/* Returns NULL if the partition was dropped or lacks the index. */
static const struct index_desc *copy_in(const struct table_desc *child, uint32_t index_oid)
{
    for (size_t i = 0; child != NULL && i < child->index_count; i++)
        if (child->indexes[i].parent_oid == index_oid)
            return &child->indexes[i];
    return NULL;
}

bool index_has_partitions(const struct catalog_view *v, const struct table_desc *t,
                          const struct index_desc *x)
{
    for (size_t i = 0; table_is_partitioned(t) && i < t->hierarchy.child_count; i++)
        if (copy_in(catalog_peek_table(v, t->hierarchy.children[i]), x->oid) != NULL)
            return true;
    return false;
}

/* ---- pg_depend ---- */

static status copy_depends(struct rows *r, const struct table_desc *t, int64_t class, uint32_t oid,
                           uint32_t parent_oid)
{
    if (parent_oid == 0)
        return STATUS_OK;
    TRY_RETURN(depend_row(r, (struct depend){class, oid, 0, class, parent_oid, 0, 'P'}));
    return depend_row(r, (struct depend){class, oid, 0, CLASS_OF_RELATIONS, t->oid, 0, 'S'});
}

status hierarchy_depend_rows(struct rows *r, const struct table_desc *t)
{
    const struct hierarchy *h = &t->hierarchy;

    for (size_t i = 0; i < h->parent_count; i++)
        TRY_RETURN(depend_row(r, (struct depend){CLASS_OF_RELATIONS, t->oid, 0, CLASS_OF_RELATIONS,
                                                 h->parents[i], 0, h->is_partition ? 'a' : 'n'}));
    for (size_t i = 0; i < t->index_count; i++)
        TRY_RETURN(
            copy_depends(r, t, CLASS_OF_RELATIONS, t->indexes[i].oid, t->indexes[i].parent_oid));
    for (size_t i = 0; i < t->constraint_count; i++)
        TRY_RETURN(copy_depends(r, t, CLASS_OF_CONSTRAINTS, t->constraints[i].oid,
                                t->constraints[i].parent_oid));
    for (size_t i = 0; i < t->trigger_count; i++)
        TRY_RETURN(
            copy_depends(r, t, CLASS_PG_TRIGGER, t->triggers[i].oid, t->triggers[i].parent_oid));
    return STATUS_OK;
}

/* ---- pg_inherits, pg_partitioned_table ---- */

static status inherits_row(struct rows *r, uint32_t child, uint32_t parent, size_t number,
                           bool is_pending)
{
    row_begin(r);
    row_int(r, COLUMN_AT(pg_inherits, inhrelid), child);
    row_int(r, COLUMN_AT(pg_inherits, inhparent), parent);
    row_int(r, COLUMN_AT(pg_inherits, inhseqno), (int64_t)number);
    row_bool(r, COLUMN_AT(pg_inherits, inhdetachpending), is_pending);
    return row_end(r);
}

status scan_pg_inherits(struct rows *r)
{
    const struct table_desc **list, *parent = NULL;
    uint32_t                  pending = 0; /* in `parent` */
    size_t                    count;

    TRY_RETURN(catalog_list_tables(r->v, r->a, &list, &count));
    for (size_t i = 0; i < count; i++) {
        const struct table_desc *t = list[i], *above = partition_parent(r->v, t);

        if (above != NULL && above != parent)
            pending = partition_pending(parent = above);
        for (size_t k = 0; k < t->hierarchy.parent_count; k++)
            TRY_RETURN(inherits_row(r, t->oid, t->hierarchy.parents[k], k + 1, t->oid == pending));
        for (size_t k = 0; k < t->index_count; k++)
            if (t->indexes[k].parent_oid != 0)
                TRY_RETURN(inherits_row(r, t->indexes[k].oid, t->indexes[k].parent_oid, 1, false));
    }
    return STATUS_OK;
}

#define AT(column) COLUMN_AT(pg_partitioned_table, column)

static status partitioned_row(struct rows *r, const struct table_desc *t)
{
    const struct partitioning *p = &t->hierarchy.partitioning;
    int64_t     columns[INDEX_KEY_PARTS_MAX] = {0}, classes[INDEX_KEY_PARTS_MAX] = {0};
    int64_t     collations[INDEX_KEY_PARTS_MAX] = {0};
    const char *texts = NULL;

    for (size_t i = 0; i < p->part_count; i++) {
        const struct index_part  *part = &p->parts[i];
        const struct index_class *k =
            index_class_find(r->v, p->strategy == PARTITION_HASH ? METHOD_HASH : METHOD_BTREE,
                             part->operator_class, part->type);

        columns[i] = part->column;
        classes[i] = k != NULL ? k->oid : 0;
        collations[i] = partition_collation(t, i);
        if (part->column == 0)
            texts = texts == NULL ? part->expression_text
                                  : arena_printf(r->a, "%s, %s", texts, part->expression_text);
    }
    row_begin(r);
    row_int(r, AT(partrelid), t->oid);
    row_char(r, AT(partstrat), (char)p->strategy);
    row_int(r, AT(partnatts), (int64_t)p->part_count);
    row_int(r, AT(partdefid), p->default_oid);
    TRY_RETURN(row_numbers(r, AT(partattrs), columns, p->part_count, true));
    TRY_RETURN(row_numbers(r, AT(partclass), classes, p->part_count, true));
    TRY_RETURN(row_numbers(r, AT(partcollation), collations, p->part_count, true));
    row_text(r, AT(partexprs), texts);
    return row_end(r);
}

status scan_pg_partitioned_table(struct rows *r)
{
    const struct table_desc **list;
    size_t                    count;

    TRY_RETURN(catalog_list_tables(r->v, r->a, &list, &count));
    for (size_t i = 0; i < count; i++)
        if (table_is_partitioned(list[i]))
            TRY_RETURN(partitioned_row(r, list[i]));
    return STATUS_OK;
}

/* ---- trees of tables, and of indexes ---- */

struct member {
    const struct table_desc *table;
    uint32_t                 oid, parent_oid; /* of the table, or of one of its indexes */
    int                      level;
};

struct members {
    struct member *items;
    size_t         count, capacity, next;
};

/* Returns false if the relation does not exist, or is neither partitioned nor a partition. */
static bool find_member(struct catalog_view *v, uint32_t oid, struct member *out)
{
    const struct index_desc *x;

    *out = (struct member){.oid = oid};
    if (v == NULL || oid == 0)
        return false;
    if (catalog_peek_index(v, oid, &out->table, &x))
        out->parent_oid = x->parent_oid;
    else if ((out->table = catalog_peek_table(v, oid)) == NULL)
        return false;
    else if (out->table->hierarchy.is_partition)
        out->parent_oid = out->table->hierarchy.parents[0];
    return out->parent_oid != 0 || table_is_partitioned(out->table);
}

static void add_member(struct arena *a, struct members *all, struct member m)
{
    ARENA_GROW(a, all->items, all->count, all->capacity);
    all->items[all->count++] = m;
}

static void add_partitions(struct catalog_view *v, struct arena *a, struct members *all,
                           struct member of)
{
    uint32_t pending = partition_pending(of.table);

    for (size_t i = 0; i < of.table->hierarchy.child_count; i++) {
        const struct table_desc *child = catalog_peek_table(v, of.table->hierarchy.children[i]);
        const struct index_desc *x = copy_in(child, of.oid);

        if (x != NULL || (child != NULL && of.oid == of.table->oid && child->oid != pending))
            add_member(
                a, all,
                (struct member){child, x != NULL ? x->oid : child->oid, of.oid, of.level + 1});
    }
}

/* A table that is pending detach has no ancestors. */
static uint32_t ancestor_of(const struct catalog_view *v, const struct member *m)
{
    const struct table_desc *parent = partition_parent(v, m->table);

    return parent != NULL && partition_pending(parent) == m->oid ? 0 : m->parent_oid;
}

FN_SET(pg_partition_tree)
{
    struct catalog_view *v = call->context->catalog;
    struct members      *all = *cursor;
    struct member        m;

    if (all == NULL) {
        *cursor = all = ARENA_NEW(call->call_arena, struct members);
        if (find_member(v, (uint32_t)args[0].i, &m))
            add_member(call->call_arena, all, m);
    }
    if (all->next == all->count)
        return STATUS_NO_DATA;
    m = all->items[all->next++];
    add_partitions(v, call->call_arena, all, m);
    out[0].i = m.oid;
    out[1].i = m.parent_oid;
    out_nulls[1] = m.level == 0 && ancestor_of(v, &m) == 0;
    out[2].b = !table_is_partitioned(m.table);
    out[3].i = m.level;
    return STATUS_OK;
}

FN_SET(pg_partition_ancestors)
{
    struct member *m = *cursor;
    uint32_t       oid = m != NULL ? m->parent_oid : (uint32_t)args[0].i;

    if (m == NULL)
        *cursor = m = ARENA_NEW(call->call_arena, struct member);
    if (!find_member(call->context->catalog, oid, m))
        return STATUS_NO_DATA;
    m->parent_oid = ancestor_of(call->context->catalog, m);
    out[0].i = oid;
    return STATUS_OK;
}

FN(pg_partition_root)
{
    struct member m;

    *null = true;
    for (uint32_t oid = (uint32_t)args[0].i; find_member(call->context->catalog, oid, &m);
         oid = ancestor_of(call->context->catalog, &m)) {
        *null = false;
        out->i = oid;
    }
    return STATUS_OK;
}
