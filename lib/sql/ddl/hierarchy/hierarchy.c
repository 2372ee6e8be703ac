/* Linking and unlinking parents and children. */
#include "sql/ddl/hierarchy/hierarchy.h"

#include "base/hmap.h"

status hierarchy_draft(const struct ddl *d, uint32_t oid, struct table_desc **out)
{
    const struct table_desc *t;

    TRY_RETURN(hierarchy_lock(d->v, oid, TABLE_LOCK_CHANGE, &t));
    *out = table_desc_copy(d->a, t, 0);
    return sql_maybe_yield(d->c);
}

status hierarchy_admit(const struct table_desc *t)
{
    if (t->region_column != 0)
        return ddl_unsupported(
            "a REGIONAL BY ROW table cannot have partitions, parents or children");
    if (t->of_type != 0)
        return ddl_unsupported("a typed table cannot have children or partitions");
    return STATUS_OK;
}

status hierarchy_refuse_in_use(const struct ddl *d, const struct table_desc *t)
{
    struct table_list all = {&t, 1, 1};

    if (table_is_partitioned(t))
        TRY_RETURN(hierarchy_lock_all(d->v, d->a, t, TABLE_LOCK_CHANGE, &all));
    for (size_t i = 0; i < all.count; i++)
        TRY_RETURN(ddl_refuse_in_use(d, all.items[i], "ALTER TABLE"));
    return STATUS_OK;
}

/* ---- changing a parent's list of children ---- */

static bool is_online(const struct ddl *d, uint32_t parent)
{
    return d->alteration != NULL && d->alteration->lets_writers_in &&
           d->alteration->table == parent;
}

/* An online statement holds its lock already. */
static enum table_lock_mode parent_lock_mode(const struct ddl *d, uint32_t parent)
{
    return is_online(d, parent) ? TABLE_LOCK_WRITE : TABLE_LOCK_CHANGE;
}

static status put_parent(const struct ddl *d, const struct table_desc *parent)
{
    if (!is_online(d, parent->oid))
        return catalog_put_table(d->v, parent);
    catalog_let_writers_in(d->v, true);
    status st = catalog_put_table(d->v, parent);

    catalog_let_writers_in(d->v, false);
    return st;
}

/* ---- linking ---- */

/* The length of the longest path up or down from `t`, in tables. `known` memoizes the results. */
static size_t levels(const struct ddl *d, const struct table_desc *t, bool is_up,
                     struct umap *known)
{
    const struct hierarchy *h = &t->hierarchy;
    size_t                  most = 0;

    for (size_t i = 0; i < (is_up ? h->parent_count : h->child_count); i++) {
        uint32_t                 oid = is_up ? h->parents[i] : h->children[i];
        const struct table_desc *next = catalog_peek_table(d->v, oid);

        if (next != NULL && !umap_has(known, oid))
            umap_put(known, oid, (void *)(uintptr_t)levels(d, next, is_up, known));
        most = MAX(most, (size_t)(uintptr_t)umap_get(known, oid));
    }
    return most + 1;
}

static status check_depth(const struct ddl *d, const struct table_desc *parent,
                          const struct table_desc *child)
{
    struct umap known;

    umap_init(&known, arena_heap(d->a));
    size_t depth = levels(d, parent, true, &known) + levels(d, child, false, &known);

    umap_deinit(&known);
    return depth <= HIERARCHY_DEPTH_MAX
               ? STATUS_OK
               : status_new(ST_LIMIT_EXCEEDED,
                            "the hierarchy of tables is %zu levels, maximum is %d", depth,
                            HIERARCHY_DEPTH_MAX);
}

static const uint32_t *with_oid(struct arena *a, const uint32_t *list, size_t count, size_t at,
                                uint32_t oid)
{
    uint32_t *longer = ARENA_ARRAY(a, uint32_t, count + 1);

    for (size_t i = 0; i < count; i++)
        longer[i + (i >= at)] = list[i];
    longer[at] = oid;
    return longer;
}

status hierarchy_link(const struct ddl *d, uint32_t parent, struct table_desc *child)
{
    struct hierarchy        *own = &child->hierarchy, *h;
    const struct table_desc *now;
    size_t                   at = 0;

    TRY_RETURN(hierarchy_lock(d->v, parent, parent_lock_mode(d, parent), &now));
    struct table_desc *p = table_desc_copy(d->a, now, 0);

    TRY_RETURN(hierarchy_admit(p));
    TRY_RETURN(hierarchy_admit(child));
    TRY_RETURN(check_depth(d, p, child));
    own->parents = with_oid(d->a, own->parents, own->parent_count, own->parent_count, parent);
    own->parent_count++;
    h = &p->hierarchy;
    if (own->is_partition) {
        TRY_RETURN(partition_entries_add(d, p, child->oid, own->bound));
        return put_parent(d, p);
    }
    while (at < h->child_count && h->children[at] < child->oid)
        at++;
    h->children = with_oid(d->a, h->children, h->child_count, at, child->oid);
    h->child_count++;
    return catalog_put_table(d->v, p);
}

/* ---- unlinking ---- */

static status forget_child(const struct ddl *d, struct table_desc *t, uint32_t child)
{
    struct hierarchy *h = &t->hierarchy;
    uint32_t         *kept;
    size_t            count = 0;

    if (table_is_partitioned(t))
        return partition_entries_remove(d, t, child);
    kept = ARENA_ARRAY(d->a, uint32_t, h->child_count + 1);
    for (size_t i = 0; i < h->child_count; i++)
        if (h->children[i] != child)
            kept[count++] = h->children[i];
    h->children = kept;
    h->child_count = count;
    return STATUS_OK;
}

status hierarchy_remove_child(const struct ddl *d, uint32_t parent, const struct table_desc *child)
{
    const struct table_desc *now;
    struct table_desc       *p;

    TRY_RETURN(catalog_lock_by_oid(d->v, parent, parent_lock_mode(d, parent), &now));
    if (now == NULL)
        return STATUS_OK;
    TRY_RETURN(ddl_refuse_in_use(d, now, "remove a child of"));
    p = table_desc_copy(d->a, now, 0);
    TRY_RETURN(forget_child(d, p, child->oid));
    return put_parent(d, p);
}

status hierarchy_hide_child(const struct ddl *d, const struct table_desc *parent, uint32_t child)
{
    struct table_desc *p = table_desc_copy(d->a, parent, 0);

    partition_entries_relabel(d->a, &p->hierarchy.partitioning, child, 0);
    return put_parent(d, p);
}

static void leave_partitioned(const struct ddl *d, struct table_desc *t)
{
    struct trigger_desc *triggers = ARENA_ARRAY(d->a, struct trigger_desc, t->trigger_count + 1);
    size_t               count = 0;

    t->hierarchy.is_partition = false;
    t->hierarchy.bound = SLICE_EMPTY;
    for (size_t i = 0; i < t->index_count; i++)
        t->indexes[i].parent_oid = 0;
    for (size_t i = t->constraint_count; i-- > 0;) {
        if (t->constraints[i].kind == CONSTRAINT_FOREIGN && t->constraints[i].parent_oid != 0)
            draft_remove_constraint(t, i);
        else
            t->constraints[i].parent_oid = 0;
    }
    for (size_t i = 0; i < t->trigger_count; i++)
        if (t->triggers[i].parent_oid == 0)
            triggers[count++] = t->triggers[i];
    t->triggers = triggers;
    t->trigger_count = count;
}

static void count_inherited(struct table_desc *t, const struct table_desc *const *parents,
                            size_t count)
{
    for (struct column_desc *c = t->columns; c < t->columns + t->column_count; c++) {
        c->inherit_count = 0;
        for (size_t i = 0; i < count; i++)
            c->inherit_count += table_column_by_name(parents[i], c->name) != NULL;
        c->is_only_inherited &= c->inherit_count > 0;
    }
    for (size_t k = 0; k < t->constraint_count; k++) {
        struct constraint_desc *c = &t->constraints[k];

        c->inherit_count = 0;
        for (size_t i = 0; i < count && c->kind == CONSTRAINT_CHECK; i++) {
            int at = draft_constraint(parents[i], c->name);

            c->inherit_count += at >= 0 && parents[i]->constraints[at].kind == CONSTRAINT_CHECK &&
                                !parents[i]->constraints[at].no_inherit;
        }
        c->is_only_inherited &= c->inherit_count > 0;
    }
}

status hierarchy_keep(const struct ddl *d, struct table_desc *t, relative_fn *find, const void *arg)
{
    const struct hierarchy    was = t->hierarchy;
    const struct table_desc **parents =
        ARENA_ARRAY(d->a, const struct table_desc *, was.parent_count + 1);
    uint32_t *oids = ARENA_ARRAY(d->a, uint32_t, was.parent_count + 1);
    size_t    count = 0;

    for (size_t i = 0; find != NULL && i < was.parent_count; i++)
        if ((parents[count] = find(arg, was.parents[i])) != NULL)
            oids[count++] = was.parents[i];
    t->hierarchy.parents = oids;
    t->hierarchy.parent_count = count;
    count_inherited(t, parents, count);
    if (count == 0)
        leave_partitioned(d, t);
    for (size_t i = 0; i < was.child_count; i++)
        if (find == NULL || find(arg, was.children[i]) == NULL)
            TRY_RETURN(forget_child(d, t, was.children[i]));
    return STATUS_OK;
}
