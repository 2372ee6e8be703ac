/* Column definitions: types, defaults, serial, identity, generated columns. */
#include "sql/bind/fixed_context.h"
#include "sql/ddl/internal.h"
#include "sql/bind/routines/bind_routine.h"
#include "sql/catalog/named/collation.h"
#include "sql/ddl/named/named.h"
#include "sql/ddl/hierarchy/hierarchy.h"

/* ---- types ---- */

static uint32_t serial_type(const PgQuery__TypeName *name)
{
    static const struct {
        const char *name;
        uint32_t    type;
    } serials[] = {
        {"smallserial", OID_INT2}, {"serial2", OID_INT2},   {"serial", OID_INT4},
        {"serial4", OID_INT4},     {"bigserial", OID_INT8}, {"serial8", OID_INT8},
    };
    const char *text = name->n_names == 1 ? ddl_node_string(name->names[0]) : NULL;

    for (size_t i = 0; text != NULL && i < ARRAY_LEN(serials); i++)
        if (ddl_equal(text, serials[i].name))
            return serials[i].type;
    return 0;
}

static PgQuery__TypeName *mutable_type_name(const PgQuery__TypeName *name)
{
    union {
        const PgQuery__TypeName *in;
        PgQuery__TypeName       *out;
    } u = {.in = name};
    return u.out; /* nodes have no const members; the binder only reads */
}

status column_type(const struct ddl *d, const PgQuery__TypeName *name, uint32_t *type,
                   int32_t *typmod)
{
    PgQuery__Node      node = PG_QUERY__NODE__INIT;
    const struct type *t;

    node.node_case = PG_QUERY__NODE__NODE_TYPE_NAME;
    node.type_name = mutable_type_name(name);
    TRY_RETURN(bind_type_name(d->c, &node, d->text, type, typmod));
    t = type_by_oid(*type);
    if (t == NULL || t->kind == 'p')
        return ddl_at(d,
                      status_new(ST_INVALID_TABLE_DEFINITION, "column cannot have pseudo-type %s",
                                 type_format(d->a, *type, -1)),
                      name->location);
    return ddl_check(d, ACL_ON_TYPE, *type, ACL_USAGE);
}

status column_collation(const struct ddl *d, const PgQuery__CollateClause *clause, uint32_t type,
                        uint32_t *out)
{
    const struct type  *t = type_by_oid(type);
    struct written_name name;

    *out = t->collation;
    if (clause == NULL || clause->n_collname == 0)
        return STATUS_OK;
    if (!t->collatable)
        return ddl_at(d,
                      status_new(ST_DATATYPE_MISMATCH, "collations are not supported by type %s",
                                 type_format(d->a, type, -1)),
                      clause->location);
    name = name_of_parts(clause->collname, clause->n_collname);
    return ddl_at(d, collation_find(d->v, name.schema, name.name, out), clause->location);
}

/* ---- column constraints ---- */

status column_refuse_identity_type(const struct column_desc *column)
{
    if (is_integer_type(column->type))
        return STATUS_OK;
    return status_new(ST_INVALID_PARAMETER_VALUE,
                      "identity column type must be smallint, integer, or bigint");
}

void pending_add(const struct ddl *d, struct pending *p, const PgQuery__Constraint *node,
                 const char *column)
{
    ARENA_GROW(d->a, p->items, p->count, p->capacity);
    p->items[p->count++] = (struct pending_constraint){.node = node, .column = column};
}

/* NULL and NOT NULL must not contradict each other, even with other constraints between them. */
struct nullability {
    bool saw_null, saw_not_null;
};

static status note_nullability(const struct ddl *d, const struct table_desc *t, const char *column,
                               const PgQuery__Constraint *k, struct nullability *n)
{
    if (k->contype == PG_QUERY__CONSTR_TYPE__CONSTR_NULL)
        n->saw_null = true;
    else
        n->saw_not_null = true;
    if (n->saw_null && n->saw_not_null)
        return ddl_at(d,
                      status_new(ST_SYNTAX_ERROR,
                                 "conflicting NULL/NOT NULL declarations for column \"%s\" of "
                                 "table \"%s\"",
                                 column, t->name),
                      k->location);
    return STATUS_OK;
}

static status refuse_second(const struct ddl *d, const struct table_desc *t, const char *column,
                            const PgQuery__Constraint *k, const char *what)
{
    return ddl_at(d,
                  status_new(ST_SYNTAX_ERROR,
                             "multiple %s specified for column \"%s\" of table "
                             "\"%s\"",
                             what, column, t->name),
                  k->location);
}

/* DEFERRABLE and similar attributes follow the constraint that they apply to. */
static status mark_deferrable(const struct ddl *d, struct pending *pending, const char *column,
                              const PgQuery__Constraint *mark)
{
    struct pending_constraint *last =
        pending->count == 0 ? NULL : &pending->items[pending->count - 1];
    PgQuery__Constraint *copy = ARENA_NEW(d->a, PgQuery__Constraint);
    bool                 deferred = mark->contype == PG_QUERY__CONSTR_TYPE__CONSTR_ATTR_DEFERRED;

    if (last == NULL || last->column != column ||
        last->node->contype == PG_QUERY__CONSTR_TYPE__CONSTR_CHECK)
        return ddl_at(d,
                      status_new(ST_SYNTAX_ERROR, "misplaced %s clause",
                                 deferred ? "INITIALLY DEFERRED" : "DEFERRABLE"),
                      mark->location);
    *copy = *last->node;
    copy->deferrable |= deferred || mark->contype == PG_QUERY__CONSTR_TYPE__CONSTR_ATTR_DEFERRABLE;
    copy->initdeferred |= deferred;
    last->node = copy;
    return STATUS_OK;
}

static status take_constraint(const struct ddl *d, struct table_desc *t, struct column_desc *column,
                              const PgQuery__Constraint *k, struct pending *pending,
                              struct column_extras *x, struct nullability *n)
{
    switch (k->contype) {
    case PG_QUERY__CONSTR_TYPE__CONSTR_NULL:
        return note_nullability(d, t, column->name, k, n);
    case PG_QUERY__CONSTR_TYPE__CONSTR_NOTNULL:
        column->not_null = true;
        return note_nullability(d, t, column->name, k, n);
    case PG_QUERY__CONSTR_TYPE__CONSTR_DEFAULT:
        if (x->default_ != NULL || x->is_serial)
            return refuse_second(d, t, column->name, k, "default values");
        x->default_ = k->raw_expr;
        x->has_default = true;
        return STATUS_OK;
    case PG_QUERY__CONSTR_TYPE__CONSTR_GENERATED:
        if (x->generated)
            return refuse_second(d, t, column->name, k, "generation clauses");
        x->default_ = k->raw_expr;
        x->generated = true;
        return STATUS_OK;
    case PG_QUERY__CONSTR_TYPE__CONSTR_IDENTITY:
        if (x->identity != NULL)
            return refuse_second(d, t, column->name, k, "identity specifications");
        x->identity = k;
        column->identity = k->generated_when[0];
        column->not_null = true;
        return note_nullability(d, t, column->name, k, n);
    case PG_QUERY__CONSTR_TYPE__CONSTR_ATTR_DEFERRABLE:
    case PG_QUERY__CONSTR_TYPE__CONSTR_ATTR_NOT_DEFERRABLE:
    case PG_QUERY__CONSTR_TYPE__CONSTR_ATTR_DEFERRED:
    case PG_QUERY__CONSTR_TYPE__CONSTR_ATTR_IMMEDIATE:
        return mark_deferrable(d, pending, column->name, k);
    case PG_QUERY__CONSTR_TYPE__CONSTR_PRIMARY:
        column->not_null = true;
        FALLTHROUGH;
    default:
        pending_add(d, pending, k, column->name);
        return STATUS_OK;
    }
}

static status refuse_contradiction(const struct table_desc *t, const char *column,
                                   const struct column_extras *x)
{
    const char *first = x->identity != NULL ? "identity" : "default";

    if (x->identity != NULL && x->generated)
        return status_new(ST_SYNTAX_ERROR,
                          "both identity and generation expression specified for column \"%s\" of "
                          "table \"%s\"",
                          column, t->name);
    if (x->generated && x->has_default)
        return status_new(ST_SYNTAX_ERROR,
                          "both default and generation expression specified for column \"%s\" of "
                          "table \"%s\"",
                          column, t->name);
    if (x->identity != NULL && x->default_ != NULL)
        return status_new(ST_SYNTAX_ERROR,
                          "both default and %s specified for column \"%s\" of table \"%s\"", first,
                          column, t->name);
    return STATUS_OK;
}

bool column_is_system(const char *name)
{
    static const char *const system_columns[] = {"tableoid", "cmax", "xmax",
                                                 "cmin",     "xmin", "ctid"};

    for (size_t i = 0; i < ARRAY_LEN(system_columns); i++)
        if (ddl_equal(name, system_columns[i]))
            return true;
    return false;
}

status column_refuse_system_name(const char *name)
{
    return column_is_system(name)
               ? status_new(ST_DUPLICATE_COLUMN,
                            "column name \"%s\" conflicts with a system column name", name)
               : STATUS_OK;
}

static status check_name(const struct ddl *d, const struct table_desc *t,
                         const PgQuery__ColumnDef *def)
{
    TRY_RETURN(column_refuse_system_name(def->colname));
    if (table_column_by_name(t, def->colname) != NULL)
        return ddl_at(
            d,
            status_new(ST_DUPLICATE_COLUMN, "column \"%s\" specified more than once", def->colname),
            -1);
    if (t->column_count >= COLUMNS_MAX)
        return status_new(ST_TOO_MANY_COLUMNS, "tables can have at most %d columns", COLUMNS_MAX);
    return STATUS_OK;
}

status column_set_storage(const struct ddl *d, struct column_desc *c, const char *word)
{
    static const char *const storages[] = {"default", "plain", "external", "extended", "main"};
    static const char        codes[] = {0, STORAGE_PLAIN, STORAGE_EXTERNAL, STORAGE_EXTENDED,
                                        STORAGE_MAIN};
    size_t                   at = 0;

    while (at < ARRAY_LEN(storages) && strcasecmp(word, storages[at]) != 0)
        at++;
    if (at == ARRAY_LEN(storages))
        return status_new(ST_INVALID_PARAMETER_VALUE, "invalid storage type \"%s\"", word);
    if (at > 1 && type_by_oid(c->type)->storage == STORAGE_PLAIN)
        return ddl_unsupported("column data type %s can only have storage PLAIN",
                               type_format(d->a, c->type, -1));
    c->storage = codes[at] != type_by_oid(c->type)->storage ? codes[at] : 0;
    return STATUS_OK;
}

status column_check_compression(const struct ddl *d, const struct column_desc *c,
                                const char *method)
{
    if (!given(method) || strcasecmp(method, "default") == 0)
        return STATUS_OK;
    if (type_by_oid(c->type)->storage == 'p')
        return ddl_unsupported("column data type %s does not support compression",
                               type_format(d->a, c->type, -1));
    if (strcasecmp(method, "pglz") != 0 && strcasecmp(method, "lz4") != 0)
        return status_new(ST_INVALID_PARAMETER_VALUE, "invalid compression method \"%s\"", method);
    return STATUS_OK;
}

status column_define(const struct ddl *d, struct table_desc *t, const PgQuery__ColumnDef *def,
                     struct pending *pending, struct column_extras *extras)
{
    struct column_desc *column;
    struct nullability  n = {0};

    memset(extras, 0, sizeof *extras);
    TRY_RETURN(check_name(d, t, def));
    if (def->type_name == NULL)
        return ddl_unsupported("columns without a type are not supported");
    extras->serial_type = serial_type(def->type_name);
    extras->is_serial = extras->serial_type != 0;
    column = draft_add_column(d, t);
    column->name = def->colname;
    if (extras->is_serial) {
        if (def->type_name->n_array_bounds > 0)
            return ddl_at(
                d, status_new(ST_FEATURE_NOT_SUPPORTED, "array of serial is not implemented"),
                def->type_name->location);
        column->type = extras->serial_type;
        column->not_null = true;
        n.saw_not_null = true;
    } else {
        TRY_RETURN(column_type(d, def->type_name, &column->type, &column->typmod));
    }
    if (given(def->storage_name))
        TRY_RETURN(column_set_storage(d, column, def->storage_name));
    TRY_RETURN(column_check_compression(d, column, def->compression));
    if (given(def->compression) && strcasecmp(def->compression, "default") != 0)
        ddl_notice(
            d, status_new(ST_SUCCESS, "COMPRESSION of column \"%s\" has no effect", column->name));
    column->not_null |= def->is_not_null;
    TRY_RETURN(column_collation(d, def->coll_clause, column->type, &column->collation));
    for (size_t i = 0; i < def->n_constraints; i++)
        TRY_RETURN(
            take_constraint(d, t, column, def->constraints[i]->constraint, pending, extras, &n));
    if (extras->identity != NULL)
        TRY_RETURN(column_refuse_identity_type(column));
    if (extras->is_serial && extras->identity != NULL)
        return status_new(ST_SYNTAX_ERROR,
                          "both default and identity specified for column \"%s\" of table \"%s\"",
                          column->name, t->name);
    return refuse_contradiction(t, column->name, extras);
}

static status take_options(const struct ddl *d, struct table_desc *t, struct column_desc *column,
                           const PgQuery__ColumnDef *def, struct pending *pending,
                           struct column_extras *extras)
{
    struct nullability n = {0};

    memset(extras, 0, sizeof *extras);
    for (size_t i = 0; i < def->n_constraints; i++)
        TRY_RETURN(
            take_constraint(d, t, column, def->constraints[i]->constraint, pending, extras, &n));
    if (extras->identity != NULL || (extras->generated && !dialect_has(d->c, SINCE_17_HIERARCHIES)))
        return ddl_unsupported("%s columns are not supported on partitions",
                               extras->generated ? "generated" : "identity");
    return STATUS_OK;
}

status column_redefine(const struct ddl *d, struct table_desc *t, int16_t number,
                       const PgQuery__ColumnDef *def, struct pending *pending,
                       struct column_extras *extras)
{
    struct column_desc options = {.name = def->colname};
    struct table_desc *alone = ARENA_NEW(d->a, struct table_desc);
    const char        *conflict;

    alone->name = t->name;
    TRY_RETURN(def->type_name != NULL ? column_define(d, alone, def, pending, extras)
                                      : take_options(d, t, &options, def, pending, extras));
    TRY_RETURN(
        inherit_merge_column(d, t, number, def->type_name != NULL ? alone->columns : &options));
    if (extras->generated && dialect_has(d->c, SINCE_17_HIERARCHIES))
        return t->columns[number - 1].generated_stored || !t->hierarchy.is_partition
                   ? STATUS_OK
                   : status_new(ST_INVALID_COLUMN_DEFINITION,
                                "child column \"%s\" specifies generation expression",
                                def->colname);
    conflict = extras->generated                          ? "a generation expression"
               : extras->identity != NULL                 ? "identity"
               : extras->has_default || extras->is_serial ? "default"
                                                          : NULL;
    if (t->columns[number - 1].generated_stored && conflict != NULL)
        return status_new(ST_INVALID_COLUMN_DEFINITION,
                          "column \"%s\" inherits from generated column but specifies %s",
                          def->colname, conflict);
    return STATUS_OK;
}

/* ---- defaults ---- */

static status set_expression(const struct ddl *d, struct table_desc *t, struct column_desc *column,
                             const PgQuery__Node *node, bool generated)
{
    struct expr *e;
    bool         is_immutable = false;

    TRY_RETURN(ddl_expression(d, node, generated ? t : NULL, column->type, column->typmod,
                              generated ? "column generation expression" : "DEFAULT expression", &e,
                              &column->default_text));
    column->generated_stored = generated;
    column->default_sequence_oid = expression_sequence(e);
    if (generated)
        TRY_RETURN(inline_is_immutable(d->c, d->a, e, &is_immutable));
    if (generated && !is_immutable)
        return status_new(ST_INVALID_OBJECT_DEFINITION, "generation expression is not immutable");
    /* DEFAULT NULL is no default, as in PostgreSQL. */
    if (!generated && e->kind == EXPR_CONST && e->constant.is_null)
        column->default_text = NULL;
    column->context = NULL;
    return generated ? fixed_context_record(d->c, d->a, t, e, &column->context) : STATUS_OK;
}

static status refuse_generated_reference(const struct ddl *d, const struct table_desc *t,
                                         const struct column_desc *column)
{
    bool *used = ARENA_ARRAY(d->a, bool, COLUMNS_MAX);

    TRY_RETURN(text_columns(d, t, column->default_text, used));
    for (size_t i = 0; i < t->column_count; i++)
        if (used[i] && t->columns[i].generated_stored)
            return status_detail(
                status_new(ST_INVALID_OBJECT_DEFINITION,
                           "cannot use generated column \"%s\" in column generation expression",
                           t->columns[i].name),
                "A generated column cannot reference another generated column.");
    return STATUS_OK;
}

status column_set_default(const struct ddl *d, struct table_desc *t, int16_t number,
                          const PgQuery__Node *expression)
{
    struct column_desc *column = &t->columns[number - 1];

    column->default_text = NULL;
    column->default_sequence_oid = 0;
    return expression == NULL ? STATUS_OK : set_expression(d, t, column, expression, false);
}

/* nextval() names the sequence by its OID, so that it may be renamed. */
static void default_to_sequence(const struct ddl *d, struct column_desc *column, uint32_t sequence)
{
    column->default_text =
        arena_printf(d->a, "pg_catalog.nextval('%u'::pg_catalog.regclass)", sequence);
    column->sequence_oid = sequence;
    column->default_sequence_oid = sequence;
}

status column_finish(const struct ddl *d, struct table_desc *t, int16_t number,
                     const struct column_extras *extras)
{
    struct column_desc *column = &t->columns[number - 1];
    uint32_t            sequence;

    if (extras->is_serial) {
        TRY_RETURN(sequence_create_owned(d, t, column, column->type, NULL, 0, &sequence));
        default_to_sequence(d, column, sequence);
    } else if (extras->identity != NULL) {
        TRY_RETURN(sequence_create_owned(d, t, column, column->type, extras->identity->options,
                                         extras->identity->n_options, &sequence));
        /* In PostgreSQL's catalogs, identity columns have no default expression. This one is for
         * the binder, and pg_attrdef omits it. */
        default_to_sequence(d, column, sequence);
    } else if (extras->default_ != NULL) {
        TRY_RETURN(set_expression(d, t, column, extras->default_, extras->generated));
        if (extras->generated)
            TRY_RETURN(refuse_generated_reference(d, t, column));
    }
    return STATUS_OK;
}
