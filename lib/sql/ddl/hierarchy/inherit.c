/* Inherited columns and checks: INHERITS, PARTITION OF, ALTER TABLE ... [NO] INHERIT. */
#include "sql/ddl/hierarchy/hierarchy.h"

#include "sql/catalog/named/collation.h"
#include "sql/catalog/named/types.h"

/* A placeholder for the default while the parents disagree. The table's own default may still
 * replace it. */
static const char conflicting_default[] = "NULL";

/* ---- parents ---- */

static status wrong_kind(const char *message, const struct table_desc *t)
{
    return status_new(ST_WRONG_OBJECT_TYPE, "%s \"%s\"", message, t->name);
}

/* A permanent parent would list a table that other sessions cannot read, and that backups lack. */
static status check_persistence(const struct table_desc *t, const struct table_desc *parent)
{
    if (t->is_temporary == parent->is_temporary)
        return STATUS_OK;
    if (t->hierarchy.is_partition)
        return wrong_kind(
            t->is_temporary
                ? "cannot create a temporary relation as partition of permanent relation"
                : "cannot create a permanent relation as partition of temporary relation",
            parent);
    return t->is_temporary
               ? ddl_unsupported("a temporary table cannot inherit from permanent table \"%s\"",
                                 parent->name)
               : wrong_kind("cannot inherit from temporary relation", parent);
}

static status find_parent(const struct ddl *d, const struct table_desc *t,
                          const PgQuery__RangeVar *name, const struct table_desc **out)
{
    TRY_RETURN(ddl_relation(d, name, WANT_ANY, false, out));
    const struct table_desc *p = *out;

    if (p->kind != RELATION_TABLE || relation_is_materialized(p))
        return status_new(ST_WRONG_OBJECT_TYPE,
                          "inherited relation \"%s\" is not a table or foreign table", p->name);
    if (t->hierarchy.is_partition && !table_is_partitioned(p))
        return status_new(ST_INVALID_OBJECT_DEFINITION, "\"%s\" is not partitioned", p->name);
    if (!t->hierarchy.is_partition && table_is_partitioned(p))
        return wrong_kind("cannot inherit from partitioned table", p);
    if (!t->hierarchy.is_partition && p->hierarchy.is_partition)
        return wrong_kind("cannot inherit from partition", p);
    TRY_RETURN(check_persistence(t, p));
    return t->hierarchy.is_partition ? ddl_refuse_in_use(d, p, "CREATE TABLE .. PARTITION OF")
                                     : STATUS_OK;
}

static status inherited_twice(const struct table_desc *parent)
{
    return status_new(ST_DUPLICATE_TABLE, "relation \"%s\" would be inherited from more than once",
                      parent->name);
}

/* ---- the columns of a new table ---- */

struct column_desc *inherit_column(const struct ddl *d, struct table_desc *t,
                                   const struct column_desc *from)
{
    struct column_desc *c = draft_add_column(d, t);

    c->name = from->name;
    c->type = from->type;
    c->typmod = from->typmod;
    c->collation = from->collation;
    c->storage = from->storage;
    c->not_null = from->not_null;
    c->inherit_count = 1;
    c->is_only_inherited = true;
    if (from->identity == IDENTITY_NONE) {
        c->generated_stored = from->generated_stored;
        c->context = from->context;
        c->default_text = from->default_text;
        c->default_sequence_oid = from->default_sequence_oid;
    }
    return c;
}

static status refuse_conflict(const struct ddl *d, const char *noun, const struct column_desc *a,
                              const struct column_desc *b)
{
    if (a->type != b->type || a->typmod != b->typmod)
        return status_detail(
            status_new(ST_DATATYPE_MISMATCH, "%s \"%s\" has a type conflict", noun, a->name),
            "%s versus %s", catalog_type_format(d->v, d->a, a->type, a->typmod),
            catalog_type_format(d->v, d->a, b->type, b->typmod));
    if (a->collation != b->collation)
        return status_detail(
            status_new(ST_COLLATION_MISMATCH, "%s \"%s\" has a collation conflict", noun, a->name),
            "\"%s\" versus \"%s\"", collation_label(d->v, d->a, a->collation),
            collation_label(d->v, d->a, b->collation));
    return STATUS_OK;
}

static status merge_parents_column(const struct ddl *d, struct column_desc *c,
                                   const struct column_desc *from)
{
    ddl_notice(d, status_new(ST_SUCCESS, "merging multiple inherited definitions of column \"%s\"",
                             c->name));
    TRY_RETURN(refuse_conflict(d, "inherited column", c, from));
    if (c->generated_stored != from->generated_stored)
        return status_new(ST_DATATYPE_MISMATCH, "inherited column \"%s\" has a generation conflict",
                          c->name);
    c->not_null |= from->not_null;
    c->inherit_count++;
    if (from->default_text == NULL || from->identity != IDENTITY_NONE)
        return STATUS_OK;
    if (c->default_text == NULL) {
        c->default_text = from->default_text;
        c->context = from->context;
        c->default_sequence_oid = from->default_sequence_oid;
    } else if (!ddl_equal(c->default_text, from->default_text)) {
        c->default_text = conflicting_default;
    }
    return STATUS_OK;
}

static status take_columns(const struct ddl *d, struct table_desc *t,
                           const struct table_desc *parent)
{
    for (const struct column_desc *from = parent->columns;
         from < parent->columns + parent->column_count; from++) {
        struct column_desc *c = draft_column(t, from->name);

        if (from->dropped)
            continue;
        if (c != NULL)
            TRY_RETURN(merge_parents_column(d, c, from));
        else if (t->column_count == COLUMNS_MAX)
            return status_new(ST_TOO_MANY_COLUMNS, "tables can have at most %d columns",
                              COLUMNS_MAX);
        else
            inherit_column(d, t, from);
    }
    return sql_maybe_yield(d->c);
}

status inherit_begin(const struct ddl *d, const PgQuery__CreateStmt *s, struct table_desc *t,
                     struct table_list *parents)
{
    t->hierarchy.is_partition = s->partbound != NULL;
    if (s->partspec != NULL && s->n_inh_relations > 0 && s->partbound == NULL)
        return status_new(ST_INVALID_OBJECT_DEFINITION,
                          "cannot create partitioned table as inheritance child");
    parents->items = ARENA_ARRAY(d->a, const struct table_desc *, s->n_inh_relations + 1);
    for (; parents->count < s->n_inh_relations; parents->count++) {
        const struct table_desc **p = &parents->items[parents->count];

        TRY_RETURN(find_parent(d, t, s->inh_relations[parents->count]->range_var, p));
        for (size_t i = 0; i < parents->count; i++)
            if (parents->items[i]->oid == (*p)->oid)
                return inherited_twice(*p);
        TRY_RETURN(take_columns(d, t, *p));
    }
    return STATUS_OK;
}

status inherit_merge_column(const struct ddl *d, struct table_desc *t, int16_t number,
                            const struct column_desc *own)
{
    struct column_desc *c = &t->columns[number - 1];

    c->not_null |= own->not_null;
    if (t->hierarchy.is_partition)
        return STATUS_OK;
    ddl_notice(d,
               status_new(ST_SUCCESS, "merging column \"%s\" with inherited definition", c->name));
    c->is_only_inherited = false;
    c->identity = own->identity;
    return refuse_conflict(d, "column", c, own);
}

/* ---- checks ---- */

static bool is_inherited_check(const struct constraint_desc *k)
{
    return k->kind == CONSTRAINT_CHECK && !k->no_inherit;
}

static status merge_check(const struct ddl *d, const struct table_desc *t,
                          struct constraint_desc *own, const struct constraint_desc *k)
{
    bool is_new_table = d->alteration == NULL;

    if (own->kind != CONSTRAINT_CHECK || !ddl_equal(own->check_text, k->check_text))
        return is_new_table
                   ? status_new(ST_DUPLICATE_OBJECT,
                                "check constraint name \"%s\" appears multiple times but with "
                                "different expressions",
                                k->name)
                   : status_new(ST_DUPLICATE_OBJECT,
                                "constraint \"%s\" for relation \"%s\" already exists", k->name,
                                t->name);
    if (own->no_inherit || (k->validated && !own->validated))
        return status_new(ST_INVALID_OBJECT_DEFINITION,
                          "constraint \"%s\" conflicts with %s constraint on relation \"%s\"",
                          k->name, own->no_inherit ? "non-inherited" : "NOT VALID", t->name);
    if (!is_new_table)
        ddl_notice(d, status_new(ST_SUCCESS, "merging constraint \"%s\" with inherited definition",
                                 k->name));
    own->inherit_count++;
    own->is_only_inherited |= t->hierarchy.is_partition;
    return STATUS_OK;
}

status inherit_check(const struct ddl *d, struct table_desc *t, const struct table_desc *parent,
                     const struct constraint_desc *k, bool *is_new)
{
    int                    at = draft_constraint(t, k->name);
    struct constraint_desc copy = *k;
    bool                   has_whole_row;

    *is_new = at < 0;
    if (at >= 0)
        return merge_check(d, t, &t->constraints[at], k);
    TRY_RETURN(text_has_whole_row(d, parent, k->check_text, &has_whole_row));
    if (has_whole_row)
        return status_detail(ddl_unsupported("cannot convert whole-row table reference"),
                             "Constraint \"%s\" contains a whole-row reference to table \"%s\".",
                             k->name, parent->name);
    for (size_t i = 0; i < k->column_count; i++)
        copy.columns[i] = table_column_by_name(t, parent->columns[k->columns[i] - 1].name)->number;
    copy.inherit_count = 1;
    copy.is_only_inherited = true;
    copy.validated |= d->alteration == NULL; /* a new table has no rows */
    copy.comment = NULL;
    TRY_RETURN(catalog_new_oid(d->v, &copy.oid));
    *draft_add_constraint(d, t) = copy;
    return STATUS_OK;
}

status inherit_checks(const struct ddl *d, struct table_desc *t, const struct table_list *parents)
{
    for (const struct column_desc *c = t->columns; c < t->columns + t->column_count; c++) {
        if (c->default_text != conflicting_default)
            continue;
        status st =
            status_new(ST_INVALID_COLUMN_DEFINITION, "column \"%s\" inherits conflicting %s",
                       c->name, c->generated_stored ? "generation expressions" : "default values");

        return c->generated_stored
                   ? st
                   : status_hint(st, "To resolve the conflict, specify a default explicitly.");
    }
    for (size_t i = 0; i < parents->count; i++) {
        const struct table_desc *p = parents->items[i];
        bool                     is_new;

        for (size_t k = 0; k < p->constraint_count; k++)
            if (is_inherited_check(&p->constraints[k]))
                TRY_RETURN(inherit_check(d, t, p, &p->constraints[k], &is_new));
    }
    return STATUS_OK;
}

/* ---- a parent for an existing table ---- */

status inherit_match_column(const struct table_desc *child, const struct column_desc *own,
                            const struct column_desc *from)
{
    bool has_type = own->type == from->type && own->typmod == from->typmod;

    if (has_type && own->collation == from->collation)
        return STATUS_OK;
    return status_new(has_type ? ST_COLLATION_MISMATCH : ST_DATATYPE_MISMATCH,
                      "child table \"%s\" has different %s for column \"%s\"", child->name,
                      has_type ? "collation" : "type", own->name);
}

static status adopt_column(const struct ddl *d, struct table_desc *t,
                           const struct column_desc *from)
{
    struct column_desc *c = draft_column(t, from->name);
    const char         *lack = NULL;

    if (c == NULL)
        return status_new(ST_DATATYPE_MISMATCH, "child table is missing column \"%s\"", from->name);
    TRY_RETURN(inherit_match_column(t, c, from));
    if (from->not_null && !c->not_null)
        lack = "must be marked NOT NULL";
    else if (from->generated_stored && !c->generated_stored)
        lack = "must be a generated column";
    else if (from->generated_stored && !ddl_equal(c->default_text, from->default_text) &&
             !dialect_has(d->c, SINCE_17_HIERARCHIES))
        lack = "has a conflicting generation expression";
    if (lack != NULL)
        return status_new(ST_DATATYPE_MISMATCH, "column \"%s\" in child table %s", c->name, lack);
    c->inherit_count++;
    c->is_only_inherited |= t->hierarchy.is_partition;
    return STATUS_OK;
}

static status adopt_check(struct table_desc *t, const struct constraint_desc *k)
{
    int                     at = draft_constraint(t, k->name);
    struct constraint_desc *own = at >= 0 ? &t->constraints[at] : NULL;

    if (own == NULL || own->kind != CONSTRAINT_CHECK)
        return status_new(ST_DATATYPE_MISMATCH, "child table is missing constraint \"%s\"",
                          k->name);
    if (!ddl_equal(own->check_text, k->check_text))
        return status_new(ST_DATATYPE_MISMATCH,
                          "child table \"%s\" has different definition for check constraint \"%s\"",
                          t->name, k->name);
    if (own->no_inherit || (k->validated && !own->validated))
        return status_new(ST_INVALID_OBJECT_DEFINITION,
                          "constraint \"%s\" conflicts with %s constraint on child table \"%s\"",
                          k->name, own->no_inherit ? "non-inherited" : "NOT VALID", t->name);
    own->inherit_count++;
    own->is_only_inherited |= t->hierarchy.is_partition;
    return STATUS_OK;
}

status inherit_refuse_triggers(const struct table_desc *t)
{
    bool is_partition = t->hierarchy.is_partition;

    for (size_t i = 0; i < t->trigger_count; i++) {
        const struct trigger_desc *g = &t->triggers[i];

        if ((g->type & TRIGGER_ROW) != 0 && (g->old_table != NULL || g->new_table != NULL))
            return status_detail(
                ddl_unsupported("trigger \"%s\" prevents table \"%s\" from becoming %s", g->name,
                                t->name, is_partition ? "a partition" : "an inheritance child"),
                "ROW triggers with transition tables are not supported %s.",
                is_partition ? "on partitions" : "in inheritance hierarchies");
    }
    return STATUS_OK;
}

status inherit_match(const struct ddl *d, struct table_desc *t, const struct table_desc *parent)
{
    for (size_t i = 0; i < parent->column_count; i++)
        if (!parent->columns[i].dropped)
            TRY_RETURN(adopt_column(d, t, &parent->columns[i]));
    for (size_t i = 0; i < parent->constraint_count; i++)
        if (is_inherited_check(&parent->constraints[i]))
            TRY_RETURN(adopt_check(t, &parent->constraints[i]));
    return STATUS_OK;
}

status inherit_adopt(const struct ddl *d, struct table_desc *t, const struct table_desc *parent)
{
    if (parent->oid == t->oid || hierarchy_descends(d->v, parent, t->oid))
        return status_detail(status_new(ST_DUPLICATE_TABLE, "circular inheritance not allowed"),
                             "\"%s\" is already a child of \"%s\".", parent->name, t->name);
    TRY_RETURN(inherit_refuse_triggers(t));
    TRY_RETURN(inherit_match(d, t, parent));
    return hierarchy_link(d, parent->oid, t);
}

/* ---- ALTER TABLE ---- */

static status refuse_change(const struct table_desc *t)
{
    const char *what = t->of_type != 0             ? "typed table"
                       : t->hierarchy.is_partition ? "a partition"
                       : table_is_partitioned(t)   ? "partitioned table"
                                                   : NULL;

    return what == NULL ? STATUS_OK
                        : status_new(ST_WRONG_OBJECT_TYPE, "cannot change inheritance of %s", what);
}

status alter_inherit(const struct ddl *d, const struct table_desc *t,
                     const PgQuery__RangeVar *parent)
{
    struct table_desc       *child = table_desc_copy(d->a, t, 0);
    const struct table_desc *p;
    struct table_list        below;

    TRY_RETURN(refuse_change(t));
    TRY_RETURN(find_parent(d, t, parent, &p));
    if (table_has_parent(t, p->oid))
        return inherited_twice(p);
    /* Two concurrent statements must not each create one half of a cycle. */
    TRY_RETURN(hierarchy_lock_all(d->v, d->a, t, TABLE_LOCK_READ, &below));
    TRY_RETURN(inherit_adopt(d, child, p));
    return catalog_put_table(d->v, child);
}

struct leaving {
    const struct ddl *d;
    uint32_t          parent;
};

static const struct table_desc *all_but_parent(const void *arg, uint32_t oid)
{
    const struct leaving *l = arg;

    return oid != l->parent ? catalog_peek_table(l->d->v, oid) : NULL;
}

status inherit_release(const struct ddl *d, const struct table_desc *parent,
                       const struct table_desc *t)
{
    struct table_desc *child = table_desc_copy(d->a, t, 0);

    TRY_RETURN(hierarchy_remove_child(d, parent->oid, t));
    TRY_RETURN(hierarchy_keep(d, child, all_but_parent, &(struct leaving){d, parent->oid}));
    return catalog_put_table(d->v, child);
}

status alter_no_inherit(const struct ddl *d, const struct table_desc *t,
                        const PgQuery__RangeVar *parent)
{
    const struct table_desc *p;

    if (t->hierarchy.is_partition)
        return refuse_change(t);
    TRY_RETURN(ddl_guarded_relation(d, parent, TABLE_LOCK_READ, NULL, &p));
    if (!table_has_parent(t, p->oid))
        return status_new(ST_UNDEFINED_TABLE, "relation \"%s\" is not a parent of relation \"%s\"",
                          p->name, t->name);
    return inherit_release(d, p, t);
}
