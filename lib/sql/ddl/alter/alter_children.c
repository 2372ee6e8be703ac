/* Recursion of ALTER TABLE into the descendants of its target, and the restrictions that a parent
 * imposes on its children. Each of these tables has its own alteration (alter.h). */
#include "sql/ddl/hierarchy/hierarchy.h"

#include "base/hmap.h"
#include "sql/ddl/view.h"

#define AT(name) PG_QUERY__ALTER_TABLE_TYPE__AT_##name

static status without_only(status st)
{
    return status_hint(st, "Do not specify the ONLY keyword.");
}

static bool recurses(const struct ddl *d)
{
    return !d->alteration->group->is_only;
}

/* Whether ONLY leaves out children. */
static bool skips_children(const struct ddl *d, const struct table_desc *t)
{
    return !recurses(d) && t->hierarchy.child_count > 0;
}

/* ---- finding a column or check by name ---- */

/* How many parents of `t` have it. */
static uint32_t inherit_count(const struct table_desc *t, enum drop_kind kind, const char *name)
{
    const struct column_desc *c = kind == DROP_COLUMN ? table_column_by_name(t, name) : NULL;
    int                       at = kind == DROP_COLUMN ? -1 : draft_constraint(t, name);

    return c != NULL ? c->inherit_count : at >= 0 ? t->constraints[at].inherit_count : 0;
}

/* *out is the first table in `all` that also inherits it from a parent outside `all`, or NULL. */
static void find_outsider(const struct ddl *d, const struct table_list *all, enum drop_kind kind,
                          const char *name, const struct table_desc **out)
{
    struct umap members;

    umap_init(&members, arena_heap(d->a));
    for (size_t i = 0; i < all->count; i++)
        umap_put(&members, all->items[i]->oid, &members);
    *out = NULL;
    for (size_t i = 0; i < all->count && *out == NULL; i++) {
        const struct table_desc *t = all->items[i];
        uint32_t                 known = 0;

        for (size_t k = 0; k < t->hierarchy.parent_count; k++)
            known += umap_has(&members, t->hierarchy.parents[k]);
        if (inherit_count(t, kind, name) > known)
            *out = t;
    }
    umap_deinit(&members);
}

status hierarchy_for_rename(const struct ddl *d, const struct table_desc *t, enum drop_kind kind,
                            const char *name, bool is_recursive, struct table_list *out)
{
    const char              *noun = kind == DROP_COLUMN ? "column" : "constraint";
    const struct table_desc *outsider;

    if (!is_recursive && t->hierarchy.child_count > 0)
        return status_new(ST_INVALID_TABLE_DEFINITION,
                          "inherited %s \"%s\" must be renamed in child tables too", noun, name);
    TRY_RETURN(hierarchy_lock_all(d->v, d->a, t, TABLE_LOCK_CHANGE, out));
    find_outsider(d, out, kind, name, &outsider);
    for (size_t i = 1; i < out->count; i++)
        TRY_RETURN(access_check_owner(d->v, d->c->user_oid, out->items[i]));
    return outsider == NULL ? STATUS_OK
                            : status_new(ST_INVALID_TABLE_DEFINITION,
                                         "cannot rename inherited %s \"%s\"", noun, name);
}

static status refuse_key_column(const struct ddl *d, const struct table_desc *t, const char *name,
                                const char *verb)
{
    bool is_key;

    TRY_RETURN(partition_key_uses(d, t, table_column_by_name(t, name)->number, &is_key));
    return !is_key
               ? STATUS_OK
               : status_new(ST_INVALID_TABLE_DEFINITION,
                            "cannot %s column \"%s\" because it is part of the partition key of "
                            "relation \"%s\"",
                            verb, name, t->name);
}

/* ---- dropping ---- */

struct dropping {
    enum drop_kind    kind;
    const char       *name;
    struct drop_item *items;
    size_t            count, capacity;
};

/* One parent of the draft drops it. Returns its number or OID if the draft must drop it too, else
 * 0. */
static uint32_t release(struct table_desc *t, const struct dropping *p, bool may_drop)
{
    struct column_desc     *c = p->kind == DROP_COLUMN ? draft_column(t, p->name) : NULL;
    struct constraint_desc *k = c == NULL ? &t->constraints[draft_constraint(t, p->name)] : NULL;
    uint32_t               *count = c != NULL ? &c->inherit_count : &k->inherit_count;
    bool *is_only_inherited = c != NULL ? &c->is_only_inherited : &k->is_only_inherited;

    if (--*count == 0 && *is_only_inherited && may_drop)
        return c != NULL ? (uint32_t)c->number : k->oid;
    *is_only_inherited &= may_drop;
    return 0;
}

static status collect(const struct ddl *d, const struct table_desc *t, uint32_t sub,
                      struct dropping *p)
{
    if (p->kind == DROP_COLUMN)
        TRY_RETURN(refuse_key_column(d, t, p->name, "drop"));
    ARENA_GROW(d->a, p->items, p->count, p->capacity);
    p->items[p->count++] = (struct drop_item){p->kind, t->oid, sub};
    for (size_t i = 0; i < t->hierarchy.child_count; i++) {
        struct table_desc *child;
        struct ddl         at_work;

        TRY_RETURN(alter_enter(d, t->hierarchy.children[i], &at_work, &child));
        if (inherit_count(child, p->kind, p->name) == 0)
            continue;
        uint32_t own = release(child, p, recurses(d));

        TRY_RETURN(own != 0 ? collect(d, child, own, p) : catalog_put_table(d->v, child));
    }
    return STATUS_OK;
}

status alter_drop_inherited(const struct ddl *d, const struct table_desc *t, struct drop_item item,
                            bool cascade)
{
    const struct constraint_desc *k =
        item.kind == DROP_CONSTRAINT ? table_constraint_by_oid(t, item.sub) : NULL;
    struct dropping p = {.kind = item.kind,
                         .name = k != NULL ? k->name : t->columns[item.sub - 1].name};

    if (k != NULL && (k->inherit_count > 0 || k->parent_oid != 0))
        return status_new(ST_INVALID_TABLE_DEFINITION,
                          "cannot drop inherited constraint \"%s\" of relation \"%s\"", k->name,
                          t->name);
    if (k != NULL && (k->kind != CONSTRAINT_CHECK || k->no_inherit))
        return drop_items(d, &item, 1, cascade);
    if (inherit_count(t, p.kind, p.name) > 0)
        return status_new(ST_INVALID_TABLE_DEFINITION, "cannot drop inherited column \"%s\"",
                          p.name);
    if (table_is_partitioned(t) && skips_children(d, t))
        return without_only(
            status_new(ST_INVALID_TABLE_DEFINITION,
                       "cannot %s from only the partitioned table when partitions exist",
                       k != NULL ? "remove constraint" : "drop column"));
    TRY_RETURN(collect(d, t, item.sub, &p));
    return drop_items(d, p.items, p.count, cascade);
}

/* ---- subcommands that apply to every table in the same way ---- */

static status for_each_below(const struct ddl *d, const struct table_desc *t, alter_fn *fn,
                             const void *arg)
{
    struct table_list all;

    if (!recurses(d) || t->hierarchy.child_count == 0)
        return STATUS_OK;
    TRY_RETURN(hierarchy_lock_all(d->v, d->a, t, TABLE_LOCK_CHANGE, &all));
    for (size_t i = 1; i < all.count; i++) {
        struct table_desc *child;
        struct ddl         at_work;

        TRY_RETURN(alter_enter(d, all.items[i]->oid, &at_work, &child));
        TRY_RETURN(fn(&at_work, child, arg));
    }
    return STATUS_OK;
}

static status run_command(const struct ddl *d, const struct table_desc *t, const void *cmd)
{
    return alter_column(d, t, cmd);
}

static status prepare_type(const struct ddl *d, const struct table_desc *t, const void *arg)
{
    const PgQuery__AlterTableCmd *cmd = arg;

    TRY_RETURN(refuse_key_column(d, t, cmd->name, "alter"));
    return alter_prepare_type(d, table_column_by_name(t, cmd->name)->number, cmd->def->column_def);
}

status alter_prepare_children(const struct ddl *d, const struct table_desc *t,
                              const PgQuery__AlterTableCmd *cmd)
{
    const struct table_desc *outsider;
    struct table_list        all;

    if (inherit_count(t, DROP_COLUMN, cmd->name) > 0)
        return status_new(ST_INVALID_TABLE_DEFINITION, "cannot alter inherited column \"%s\"",
                          cmd->name);
    TRY_RETURN(refuse_key_column(d, t, cmd->name, "alter"));
    if (skips_children(d, t))
        return status_new(ST_INVALID_TABLE_DEFINITION,
                          "type of inherited column \"%s\" must be changed in child tables too",
                          cmd->name);
    TRY_RETURN(hierarchy_lock_all(d->v, d->a, t, TABLE_LOCK_CHANGE, &all));
    find_outsider(d, &all, DROP_COLUMN, cmd->name, &outsider);
    if (outsider != NULL)
        return status_new(ST_INVALID_TABLE_DEFINITION,
                          "cannot alter inherited column \"%s\" of relation \"%s\"", cmd->name,
                          outsider->name);
    return for_each_below(d, t, prepare_type, cmd);
}

/* ---- NOT NULL ---- */

static status set_not_null(const struct ddl *d, const struct table_desc *t, const void *name)
{
    PgQuery__AlterTableCmd cmd = PG_QUERY__ALTER_TABLE_CMD__INIT;

    cmd.subtype = AT(SetNotNull);
    cmd.name = arena_strdup(d->a, name);
    return alter_column(d, t, &cmd);
}

static status pass_not_null(const struct ddl *d, const struct table_desc *t, const char *name)
{
    struct table_list all;

    if (!table_is_partitioned(t) || recurses(d))
        return for_each_below(d, t, set_not_null, name);
    TRY_RETURN(hierarchy_lock_all(d->v, d->a, t, TABLE_LOCK_CHANGE, &all));
    for (size_t i = 1; i < all.count; i++)
        if (!table_column_by_name(all.items[i], name)->not_null)
            return without_only(
                status_detail(ddl_invalid_table("constraint must be added to child tables too"),
                              "Column \"%s\" of relation \"%s\" is not already NOT NULL.", name,
                              all.items[i]->name));
    return STATUS_OK;
}

static status refuse_nulls(const struct ddl *d, const struct table_desc *t, const char *name)
{
    const struct table_desc *parent = partition_parent(d->v, t);

    if (table_is_partitioned(t) && skips_children(d, t))
        return without_only(ddl_invalid_table(
            "cannot remove constraint from only the partitioned table when partitions exist"));
    if (parent != NULL && table_column_by_name(parent, name)->not_null)
        return status_new(ST_INVALID_TABLE_DEFINITION,
                          "column \"%s\" is marked NOT NULL in parent table", name);
    return STATUS_OK;
}

/* ---- before the command ---- */

static status validate(const struct ddl *d, const struct table_desc *before, const void *name)
{
    struct table_desc *t = table_desc_copy(d->a, before, 0);
    int                at = draft_constraint(t, name);

    if (at < 0 || t->constraints[at].validated)
        return STATUS_OK;
    t->constraints[at].validated = true;
    alter_add_check(d, t->oid, t->constraints[at].oid);
    return catalog_put_table(d->v, t);
}

static status before_validation(const struct ddl *d, const struct table_desc *t, const char *name)
{
    int                           at = draft_constraint(t, name);
    const struct constraint_desc *k = at >= 0 ? &t->constraints[at] : NULL;

    if (k == NULL || k->validated ||
        (k->kind == CONSTRAINT_CHECK ? k->no_inherit : !table_is_partitioned(t)))
        return STATUS_OK;
    return skips_children(d, t)
               ? ddl_invalid_table("constraint must be validated on child tables too")
               : for_each_below(d, t, validate, name);
}

static status before_constraint(const struct ddl *d, const struct table_desc *t,
                                const PgQuery__Constraint *k)
{
    if (!table_is_partitioned(t))
        return STATUS_OK;
    if (given(k->indexname))
        return ddl_unsupported(
            "ALTER TABLE / ADD CONSTRAINT USING INDEX is not supported on partitioned tables");
    if (k->contype != PG_QUERY__CONSTR_TYPE__CONSTR_FOREIGN || (recurses(d) && !k->skip_validation))
        return STATUS_OK;
    return status_new(
        ST_WRONG_OBJECT_TYPE,
        "cannot %s foreign key on partitioned table \"%s\" referencing relation \"%s\"",
        recurses(d) ? "add NOT VALID" : "use ONLY for", t->name, k->pktable->relname);
}

static status before_timing(const struct table_desc *t, const char *name)
{
    int at = draft_constraint(t, name);

    if (at < 0 || t->constraints[at].parent_oid == 0 ||
        t->constraints[at].kind != CONSTRAINT_FOREIGN)
        return STATUS_OK;
    return status_hint(status_new(ST_WRONG_STATE,
                                  "cannot alter constraint \"%s\" on relation \"%s\"", name,
                                  t->name),
                       "You may alter the constraint it derives from, instead.");
}

static status before_column(const struct ddl *d, const struct table_desc *t,
                            const PgQuery__AlterTableCmd *cmd)
{
    int16_t number;

    TRY_RETURN(alter_find_column(t, cmd->name, &number));
    if (cmd->subtype == AT(SetNotNull))
        return pass_not_null(d, t, cmd->name);
    if (cmd->subtype == AT(DropNotNull))
        TRY_RETURN(refuse_nulls(d, t, cmd->name));
    if (cmd->subtype == AT(DropExpression) && skips_children(d, t))
        return ddl_unsupported("ALTER TABLE / DROP EXPRESSION must be applied to child tables too");
    if (cmd->subtype == AT(DropExpression) && t->columns[number - 1].inherit_count > 0)
        return ddl_invalid_table("cannot drop generation expression from inherited column");
    return for_each_below(d, t, run_command, cmd);
}

status alter_children_first(const struct ddl *d, const struct table_desc *t,
                            const PgQuery__AlterTableCmd *cmd)
{
    switch (cmd->subtype) {
    case AT(AddColumn):
        return t->hierarchy.is_partition
                   ? status_new(ST_WRONG_OBJECT_TYPE, "cannot add column to a partition")
                   : STATUS_OK;
    case AT(SetNotNull):
    case AT(DropNotNull):
    case AT(SetExpression):
    case AT(DropExpression):
    case AT(ColumnDefault):
    case AT(SetStorage):
    case AT(AlterColumnType):
        return before_column(d, t, cmd);
    case AT(AddConstraint):
        return before_constraint(d, t, cmd->def->constraint);
    case AT(ValidateConstraint):
        return before_validation(d, t, cmd->name);
    case AT(AlterConstraint):
        TRY_RETURN(hierarchy_refuse_in_use(d, t));
        return before_timing(t, cmd->def->constraint->conname);
    case AT(ClusterOn):
    case AT(DropCluster):
        return table_is_partitioned(t)
                   ? ddl_unsupported("cannot mark index clustered in partitioned table")
                   : STATUS_OK;
    case AT(SetRelOptions):
        return table_is_partitioned(t)
                   ? partition_refuse_options(cmd->def->list->items, cmd->def->list->n_items)
                   : STATUS_OK;
    default:
        return STATUS_OK;
    }
}

/* ---- after the command ---- */

static status pass_column(const struct ddl *d, const struct table_desc *t,
                          const struct column_desc *from)
{
    for (size_t i = 0; i < t->hierarchy.child_count; i++) {
        struct table_desc *child;
        struct ddl         at_work;

        TRY_RETURN(alter_enter(d, t->hierarchy.children[i], &at_work, &child));
        struct column_desc *own = draft_column(child, from->name);

        if (own != NULL) {
            TRY_RETURN(inherit_match_column(child, own, from));
            ddl_notice(d, status_new(ST_SUCCESS,
                                     "merging definition of column \"%s\" for child \"%s\"",
                                     own->name, child->name));
            own->inherit_count++;
            TRY_RETURN(catalog_put_table(d->v, child));
            continue;
        }
        if (child->column_count >= COLUMNS_MAX)
            return status_new(ST_TOO_MANY_COLUMNS, "tables can have at most %d columns",
                              COLUMNS_MAX);
        TRY_RETURN(alter_fill_column(&at_work, child, inherit_column(d, child, from)));
        TRY_RETURN(catalog_put_table(d->v, child));
        TRY_RETURN(pass_column(d, child, from));
    }
    return STATUS_OK;
}

static status pass_check(const struct ddl *d, const struct table_desc *t,
                         const struct constraint_desc *k)
{
    for (size_t i = 0; i < t->hierarchy.child_count; i++) {
        struct table_desc *child;
        struct ddl         at_work;
        bool               is_new;

        TRY_RETURN(alter_enter(d, t->hierarchy.children[i], &at_work, &child));
        TRY_RETURN(inherit_check(&at_work, child, t, k, &is_new));
        TRY_RETURN(catalog_put_table(d->v, child));
        const struct constraint_desc *own = &child->constraints[draft_constraint(child, k->name)];

        if (is_new && k->validated)
            alter_add_check(&at_work, child->oid, own->oid);
        if (is_new)
            TRY_RETURN(pass_check(d, child, own));
    }
    return STATUS_OK;
}

static status pass_key(const struct ddl *d, const struct table_desc *t,
                       const struct constraint_desc *k)
{
    size_t             position = table_index_position(t, k->index_oid);
    struct table_desc *marked;

    for (size_t i = 0; k->kind == CONSTRAINT_PRIMARY && i < k->column_count; i++)
        TRY_RETURN(pass_not_null(d, t, t->columns[k->columns[i] - 1].name));
    if (recurses(d) || !table_is_partitioned(t))
        return partition_give_index(d, t, &t->indexes[position], 0);
    marked = table_desc_copy(d->a, t, 0);
    marked->indexes[position].is_incomplete = true;
    return catalog_put_table(d->v, marked);
}

static status pass_constraint(const struct ddl *d, const struct table_desc *t,
                              const struct constraint_desc *k)
{
    if (k->kind == CONSTRAINT_FOREIGN)
        return partition_give_foreign_key(d, t, k, 0);
    if (k->kind != CONSTRAINT_CHECK)
        return pass_key(d, t, k);
    if (k->no_inherit)
        return STATUS_OK;
    return recurses(d) ? pass_check(d, t, k)
                       : ddl_invalid_table("constraint must be added to child tables too");
}

static status pass_marks(const struct ddl *d, const struct table_desc *t,
                         const PgQuery__AlterTableCmd *cmd)
{
    switch (cmd->subtype) {
    case AT(AlterConstraint):
        return partition_follow(
            d, t->oid, t->constraints[draft_constraint(t, cmd->def->constraint->conname)].oid,
            false);
    case AT(EnableTrig):
    case AT(EnableAlwaysTrig):
    case AT(EnableReplicaTrig):
    case AT(DisableTrig):
        return recurses(d) ? partition_follow(d, t->oid, trigger_by_name(t, cmd->name)->oid, false)
                           : STATUS_OK;
    case AT(EnableTrigAll):
    case AT(DisableTrigAll):
    case AT(EnableTrigUser):
    case AT(DisableTrigUser):
        return recurses(d) ? partition_follow(d, t->oid, 0,
                                              cmd->subtype == AT(EnableTrigAll) ||
                                                  cmd->subtype == AT(DisableTrigAll))
                           : STATUS_OK;
    default:
        return STATUS_OK;
    }
}

status alter_children_after(const struct ddl *d, const struct table_desc *before,
                            const PgQuery__AlterTableCmd *cmd)
{
    const struct table_desc *t = catalog_peek_table(d->v, before->oid);

    if (t->hierarchy.child_count == 0)
        return STATUS_OK;
    for (size_t i = before->column_count; i < t->column_count; i++) {
        if (!recurses(d))
            return ddl_invalid_table("column must be added to child tables too");
        if (t->columns[i].identity != IDENTITY_NONE && table_is_partitioned(t) &&
            dialect_has(d->c, SINCE_17_HIERARCHIES))
            return ddl_unsupported(
                "adding an identity column to a table with partitions is not supported");
        if (t->columns[i].identity != IDENTITY_NONE)
            return ddl_invalid_table(
                "cannot recursively add identity column to table that has child tables");
        TRY_RETURN(pass_column(d, t, &t->columns[i]));
    }
    for (size_t i = before->constraint_count; i < t->constraint_count; i++)
        TRY_RETURN(pass_constraint(d, t, &t->constraints[i]));
    return cmd != NULL ? pass_marks(d, t, cmd) : STATUS_OK;
}
