/* Composite types, which are relations without rows, and typed tables (CREATE TABLE ... OF). */
#include "sql/ddl/alter/alter.h"
#include "sql/ddl/regional_by_row.h"
#include "sql/ddl/named/named.h"

#define CHANGE(kind) PG_QUERY__ALTER_TABLE_TYPE__AT_##kind

static status define_attribute(const struct ddl *d, struct table_desc *t,
                               const PgQuery__ColumnDef *def)
{
    struct column_desc *c;

    if (t->column_count >= COLUMNS_MAX)
        return status_new(ST_TOO_MANY_COLUMNS, "tables can have at most %d columns", COLUMNS_MAX);
    c = draft_add_column(d, t);
    c->name = def->colname;
    TRY_RETURN(column_type(d, def->type_name, &c->type, &c->typmod));
    return column_collation(d, def->coll_clause, c->type, &c->collation);
}

status ddl_create_composite(const struct ddl *d, const PgQuery__CompositeTypeStmt *s)
{
    struct table_desc        *t = ARENA_NEW(d->a, struct table_desc);
    const struct schema_desc *schema;

    TRY_RETURN(ddl_target_schema(d, s->typevar, &schema));
    TRY_RETURN(type_claim_name(d, schema->oid, s->typevar->relname));
    TRY_RETURN(ddl_claim_relation(d, schema, s->typevar->relname, NULL));
    TRY_RETURN(catalog_new_oid(d->v, &t->oid));
    t->kind = RELATION_COMPOSITE;
    t->name = s->typevar->relname;
    t->schema_oid = schema->oid;
    t->database_oid = schema->database_oid;
    t->owner_oid = d->c->user_oid;
    t->is_temporary = schema->is_temporary;
    t->type_acl = default_privileges_for(d, ACL_ON_TYPE, t->owner_oid, schema->oid);
    for (size_t i = 0; i < s->n_coldeflist; i++) {
        const PgQuery__ColumnDef *def = s->coldeflist[i]->column_def;

        if (table_column_by_name(t, def->colname) != NULL)
            return status_new(ST_DUPLICATE_COLUMN, "column \"%s\" specified more than once",
                              def->colname);
        TRY_RETURN(define_attribute(d, t, def));
    }
    return catalog_put_table(d->v, t);
}

/* ---- ALTER TYPE ---- */

static status composite_for_change(const struct ddl *d, const PgQuery__RangeVar *rv,
                                   const struct table_desc **out)
{
    TRY_RETURN(ddl_guarded_relation(d, rv, TABLE_LOCK_CHANGE, catalog_guard_owner, out));
    return (*out)->kind == RELATION_COMPOSITE
               ? STATUS_OK
               : status_new(ST_WRONG_OBJECT_TYPE, "\"%s\" is not a composite type", (*out)->name);
}

struct table_list {
    const struct table_desc **items;
    size_t                    count;
};

/* The typed tables of the type. They must change with it, which requires CASCADE. */
static status typed_tables(const struct ddl *d, const struct table_desc *type,
                           PgQuery__DropBehavior behavior, struct table_list *out)
{
    struct descriptors users = catalog_users_of(d->v, d->a, type->oid);

    *out = (struct table_list){.items = users.tables};
    for (size_t i = 0; i < users.table_count; i++)
        if (out->items[i]->of_type == type->oid)
            out->items[out->count++] = out->items[i];
    if (out->count == 0 || behavior == PG_QUERY__DROP_BEHAVIOR__DROP_CASCADE)
        return STATUS_OK;
    return status_hint(
        status_new(ST_DEPENDENT_OBJECTS,
                   "cannot alter type \"%s\" because it is the type of a typed table", type->name),
        "Use ALTER ... CASCADE to alter the typed tables too.");
}

static status alter_typed_table(const struct ddl *d, const struct table_desc *t,
                                PgQuery__Node *command)
{
    PgQuery__AlterTableStmt s = PG_QUERY__ALTER_TABLE_STMT__INIT;
    PgQuery__RangeVar       rv = PG_QUERY__RANGE_VAR__INIT;
    struct ddl              nested = *d;

    nested.result = &(struct ddl_result){0};
    rv.schemaname = arena_strdup(d->a, catalog_peek_schema(d->v, t->schema_oid)->name);
    rv.relname = arena_strdup(d->a, t->name);
    rv.location = -1;
    s.relation = &rv;
    s.objtype = PG_QUERY__OBJECT_TYPE__OBJECT_TABLE;
    s.cmds = &command;
    s.n_cmds = 1;
    return ddl_alter_table(&nested, &s);
}

static status add_attribute(const struct ddl *d, struct table_desc *t,
                            const PgQuery__ColumnDef *def)
{
    if (table_column_by_name(t, def->colname) != NULL)
        return status_new(ST_DUPLICATE_COLUMN, "column \"%s\" of relation \"%s\" already exists",
                          def->colname, t->name);
    TRY_RETURN(define_attribute(d, t, def));
    return catalog_put_table(d->v, t);
}

static status alter_attribute(const struct ddl *d, struct table_desc *t,
                              const PgQuery__AlterTableCmd *cmd)
{
    struct column_desc *c;

    if (cmd->subtype == CHANGE(AddColumn))
        return add_attribute(d, t, cmd->def->column_def);
    if ((c = draft_column(t, cmd->name)) == NULL) {
        status st = status_new(cmd->missing_ok ? ST_SUCCESS : ST_UNDEFINED_COLUMN,
                               "column \"%s\" of relation \"%s\" does not exist%s", cmd->name,
                               t->name, cmd->missing_ok ? ", skipping" : "");

        if (!cmd->missing_ok)
            return st;
        ddl_notice(d, st);
        return STATUS_OK;
    }
    if (cmd->subtype == CHANGE(DropColumn))
        return drop_items(d, &(struct drop_item){DROP_COLUMN, t->oid, (uint32_t)c->number}, 1,
                          cmd->behavior == PG_QUERY__DROP_BEHAVIOR__DROP_CASCADE);
    TRY_RETURN(column_type(d, cmd->def->column_def->type_name, &c->type, &c->typmod));
    TRY_RETURN(column_collation(d, cmd->def->column_def->coll_clause, c->type, &c->collation));
    return alter_attribute_type(d, t, c->number);
}

static status alter_composite(const struct ddl *d, const PgQuery__AlterTableStmt *s)
{
    const struct table_desc *t;
    struct table_list        typed;

    d->result->tag = "ALTER TYPE";
    TRY_RETURN(composite_for_change(d, s->relation, &t));
    for (size_t i = 0; i < s->n_cmds; i++) {
        const PgQuery__AlterTableCmd *cmd = s->cmds[i]->alter_table_cmd;

        TRY_RETURN(typed_tables(d, t, cmd->behavior, &typed));
        TRY_RETURN(alter_attribute(d, table_desc_copy(d->a, t, 1), cmd));
        for (size_t k = 0; k < typed.count; k++)
            TRY_RETURN(alter_typed_table(d, typed.items[k], s->cmds[i]));
        TRY_RETURN(catalog_table_by_oid_for_change(d->v, t->oid, &t));
    }
    return STATUS_OK;
}

status ddl_rename_attribute(const struct ddl *d, const PgQuery__RenameStmt *s)
{
    const struct table_desc *t;
    struct table_list        typed;

    d->result->tag = "ALTER TYPE";
    TRY_RETURN(composite_for_change(d, s->relation, &t));
    TRY_RETURN(typed_tables(d, t, s->behavior, &typed));
    for (size_t i = 0; i < typed.count; i++) {
        TRY_RETURN(access_check_owner(d->v, d->c->user_oid, typed.items[i]));
        TRY_RETURN(relation_rename_column(d, typed.items[i]->oid, s->subname, s->newname));
    }
    return relation_rename_column(d, t->oid, s->subname, s->newname);
}

/* ---- typed tables ---- */

static status find_type_of_table(const struct ddl *d, const PgQuery__TypeName *name,
                                 const struct table_desc **out)
{
    uint32_t type;
    int32_t  typmod;

    *out = NULL;
    TRY_RETURN(column_type(d, name, &type, &typmod));
    if (type_by_oid(type)->kind == TYPE_COMPOSITE)
        TRY_RETURN(catalog_lock_by_oid(d->v, row_type_relation(type), TABLE_LOCK_READ, out));
    return *out != NULL && (*out)->kind == RELATION_COMPOSITE
               ? STATUS_OK
               : status_new(ST_WRONG_OBJECT_TYPE, "type %s is not a composite type",
                            ddl_type_name(d, type));
}

/* Represent an attribute as a column definition. */
static PgQuery__Node *column_node(struct arena *a, const struct column_desc *c)
{
    PgQuery__Node      *n = arena_alloc(a, sizeof *n);
    PgQuery__ColumnDef *def = arena_alloc(a, sizeof *def);

    pg_query__node__init(n);
    pg_query__column_def__init(def);
    def->colname = arena_strdup(a, c->name);
    def->type_name = arena_alloc(a, sizeof *def->type_name);
    pg_query__type_name__init(def->type_name);
    def->type_name->type_oid = c->type;
    def->type_name->typemod = c->typmod;
    def->type_name->location = def->location = -1;
    n->node_case = PG_QUERY__NODE__NODE_COLUMN_DEF;
    n->column_def = def;
    return n;
}

/* column WITH OPTIONS ...: its constraints go to the attribute's column, which takes its
 * location. */
static status merge_options(PgQuery__Node *const *columns, size_t count,
                            const PgQuery__ColumnDef *options)
{
    for (size_t i = 0; i < count; i++) {
        PgQuery__ColumnDef *def = columns[i]->column_def;

        if (!ddl_equal(def->colname, options->colname))
            continue;
        if (def->location >= 0)
            return status_new(ST_DUPLICATE_COLUMN, "column \"%s\" specified more than once",
                              def->colname);
        def->location = options->location;
        def->constraints = options->constraints;
        def->n_constraints = options->n_constraints;
        return STATUS_OK;
    }
    return status_new(ST_UNDEFINED_COLUMN, "column \"%s\" does not exist", options->colname);
}

static status write_out_columns(const struct ddl *d, const struct table_desc *type,
                                const PgQuery__CreateStmt *s, PgQuery__CreateStmt *out)
{
    size_t columns = 0;

    *out = *s;
    out->of_typename = NULL;
    out->table_elts = ARENA_ARRAY(d->a, PgQuery__Node *, type->column_count + s->n_table_elts + 1);
    for (size_t i = 0; i < type->column_count; i++)
        if (!type->columns[i].dropped)
            out->table_elts[columns++] = column_node(d->a, &type->columns[i]);
    out->n_table_elts = columns;
    for (size_t i = 0; i < s->n_table_elts; i++) {
        if (s->table_elts[i]->node_case == PG_QUERY__NODE__NODE_COLUMN_DEF)
            TRY_RETURN(merge_options(out->table_elts, columns, s->table_elts[i]->column_def));
        else
            out->table_elts[out->n_table_elts++] = s->table_elts[i];
    }
    return STATUS_OK;
}

status ddl_create_typed_table(const struct ddl *d, const PgQuery__Node *n)
{
    const PgQuery__CreateStmt *s = n->create_stmt;
    size_t                     mark = catalog_change_mark(d->v), count;
    const struct table_desc   *type;
    struct table_versions     *changes;
    PgQuery__CreateStmt        plain;
    PgQuery__Node              node = *n;

    node.create_stmt = &plain;
    TRY_RETURN(find_type_of_table(d, s->of_typename, &type));
    TRY_RETURN(write_out_columns(d, type, s, &plain));
    TRY_RETURN(ddl_create_table(d, &node));
    changes = catalog_table_changes(d->v, d->a, mark, &count);
    for (size_t i = 0; i < count; i++) {
        if (changes[i].before != NULL || changes[i].after->kind != RELATION_TABLE)
            continue;
        struct table_desc *t = table_desc_copy(d->a, changes[i].after, 0);

        if (t->region_column != 0 &&
            table_column_by_name(type, t->columns[t->region_column - 1].name) == NULL)
            return by_row_refuse_typed();
        t->of_type = type->oid;
        for (size_t k = 0; k < t->column_count; k++)
            t->columns[k].collation = table_column_by_name(type, t->columns[k].name)->collation;
        TRY_RETURN(catalog_put_table(d->v, t));
    }
    return STATUS_OK;
}

/* Returns NULL after the last column. */
static const struct column_desc *next_column(const struct table_desc *t, size_t *position)
{
    while (*position < t->column_count && t->columns[*position].dropped)
        ++*position;
    return *position < t->column_count ? &t->columns[(*position)++] : NULL;
}

static status check_same_columns(const struct table_desc *t, const struct table_desc *type)
{
    const struct column_desc *wanted, *c;
    size_t                    in_table = 0;

    for (size_t in_type = 0; (wanted = next_column(type, &in_type)) != NULL;) {
        if ((c = next_column(t, &in_table)) == NULL)
            return status_new(ST_DATATYPE_MISMATCH, "table is missing column \"%s\"", wanted->name);
        if (!ddl_equal(c->name, wanted->name))
            return status_new(ST_DATATYPE_MISMATCH,
                              "table has column \"%s\" where type requires \"%s\"", c->name,
                              wanted->name);
        if (c->type != wanted->type || c->typmod != wanted->typmod ||
            c->collation != wanted->collation)
            return status_new(ST_DATATYPE_MISMATCH,
                              "table \"%s\" has different type for column \"%s\"", t->name,
                              c->name);
    }
    c = next_column(t, &in_table);
    return c == NULL ? STATUS_OK
                     : status_new(ST_DATATYPE_MISMATCH, "table has extra column \"%s\"", c->name);
}

static status set_type_of_table(const struct ddl *d, const PgQuery__AlterTableStmt *s,
                                const PgQuery__AlterTableCmd *cmd)
{
    const struct table_desc *t, *type = NULL;
    struct table_desc       *copy;

    d->result->tag = "ALTER TABLE";
    TRY_RETURN(ddl_relation(d, s->relation, WANT_TABLE, s->missing_ok, &t));
    if (t == NULL)
        return STATUS_OK;
    if (cmd->subtype == CHANGE(AddOf)) {
        if (t->hierarchy.parent_count > 0)
            return status_new(ST_WRONG_OBJECT_TYPE, "typed tables cannot inherit");
        if (table_is_in_hierarchy(t)) /* ALTER TYPE would not reach the children */
            return ddl_unsupported("a typed table cannot have children or partitions");
        TRY_RETURN(find_type_of_table(d, cmd->def->type_name, &type));
        TRY_RETURN(check_same_columns(t, type));
    } else if (t->of_type == 0) {
        return status_new(ST_WRONG_OBJECT_TYPE, "\"%s\" is not a typed table", t->name);
    }
    copy = table_desc_copy(d->a, t, 0);
    copy->of_type = type != NULL ? type->oid : 0;
    return catalog_put_table(d->v, copy);
}

/* The error text for a change that only ALTER TYPE may make to a typed table; NULL for other
 * changes. */
static const char *refusal_for_typed(PgQuery__AlterTableType change)
{
    return change == CHANGE(AddColumn)         ? "add column to"
           : change == CHANGE(DropColumn)      ? "drop column from"
           : change == CHANGE(AlterColumnType) ? "alter column type of"
                                               : NULL;
}

status ddl_alter_any_table(const struct ddl *d, const PgQuery__AlterTableStmt *s)
{
    const PgQuery__AlterTableCmd *first = s->cmds[0]->alter_table_cmd;
    const struct table_desc      *t;

    if (s->objtype == PG_QUERY__OBJECT_TYPE__OBJECT_TYPE)
        return alter_composite(d, s);
    if (s->n_cmds == 1 && (first->subtype == CHANGE(AddOf) || first->subtype == CHANGE(DropOf)))
        return set_type_of_table(d, s, first);
    for (size_t i = 0; s->objtype == PG_QUERY__OBJECT_TYPE__OBJECT_TABLE && i < s->n_cmds; i++) {
        const char *refusal = refusal_for_typed(s->cmds[i]->alter_table_cmd->subtype);

        if (refusal == NULL)
            continue;
        TRY_RETURN(catalog_lock_by_name(d->v, cstr_or_null(s->relation->schemaname),
                                        s->relation->relname, TABLE_LOCK_CHANGE, &t));
        if (t != NULL && t->of_type != 0)
            return status_new(ST_WRONG_OBJECT_TYPE, "cannot %s typed table", refusal);
    }
    return ddl_alter_table(d, s);
}
