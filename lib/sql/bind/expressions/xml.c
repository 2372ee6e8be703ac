#include "sql/bind/expressions/xml.h"

#include "sql/bind/expressions/argument_roles.h"
#include "sql/types/container/record.h"
#include "sql/types/text/sql_ascii.h"

#define OP(name) PG_QUERY__XML_EXPR_OP__IS_##name

struct call {
    struct scope *s;
    struct expr **args;
    size_t        count, capacity;
};

/* ---- arguments ---- */

static void add(struct call *c, struct expr *e)
{
    ARENA_GROW(c->s->b->a, c->args, c->count, c->capacity);
    c->args[c->count++] = e;
}

static void add_text(struct call *c, const char *text)
{
    struct arena *a = c->s->b->a;

    add(c, text != NULL
               ? expr_const(a, OID_TEXT, (datum){.s = slice_cstr(arena_strdup(a, text))}, -1)
               : expr_null(a, OID_TEXT, -1));
}

static void add_number(struct call *c, int64_t number)
{
    add(c, expr_const(c->s->b->a, OID_INT4, (datum){.i = number}, -1));
}

static void add_truth(struct call *c, bool truth)
{
    add(c, expr_const(c->s->b->a, OID_BOOL, (datum){.b = truth}, -1));
}

/* `type` 0: any type. An untyped literal then stays untyped, as PostgreSQL prints it. */
static status add_bound(struct call *c, const PgQuery__Node *n, uint32_t type,
                        const char *construct)
{
    struct expr *e;

    TRY_RETURN(bind_expr(c->s, n, &e));
    if (type != 0 || (e->type == OID_UNKNOWN && e->kind != EXPR_CONST))
        TRY_RETURN(coerce_to_specific(c->s->b, e, type != 0 ? type : OID_TEXT, construct, &e));
    add(c, e);
    return STATUS_OK;
}

static bool has_name(const struct call *c, size_t first, const char *name)
{
    for (size_t i = first; i < c->count; i += 2)
        if (!c->args[i]->constant.is_null && slice_eq_cstr(c->args[i]->constant.value.s, name))
            return true;
    return false;
}

/* `value AS name`, or a column, which supplies the name. */
static status add_named(struct call *c, const PgQuery__XmlExpr *n)
{
    bool   are_attributes = n->op == OP(XMLELEMENT);
    size_t first = c->count;

    for (size_t i = 0; i < n->n_named_args; i++) {
        const PgQuery__ResTarget *t = n->named_args[i]->res_target;
        bool                      is_implied = t->name[0] == '\0';

        if (is_implied && t->val->node_case != NODE(COLUMN_REF))
            return binder_at(c->s->b, t->location,
                             status_new(ST_SYNTAX_ERROR,
                                        "unnamed XML %s value must be a column reference",
                                        are_attributes ? "attribute" : "element"));
        const char *identifier = is_implied ? target_name(t->val) : t->name;
        const char *name = xml_name_of(c->s->b->a, identifier, is_implied);

        TRY_RETURN(sql_ascii_refuse(c->s->b->c, "an XML name", slice_cstr(identifier)));
        if (are_attributes && has_name(c, first, name))
            return binder_at(c->s->b, t->location,
                             status_new(ST_SYNTAX_ERROR,
                                        "XML attribute name \"%s\" appears more than once", name));
        add_text(c, name);
        TRY_RETURN(add_bound(c, t->val, 0, "XML"));
    }
    return STATUS_OK;
}

static status add_all(struct call *c, const PgQuery__XmlExpr *n, uint32_t type,
                      const char *construct)
{
    for (size_t i = 0; i < n->n_args; i++)
        TRY_RETURN(add_bound(c, n->args[i], type, construct));
    return STATUS_OK;
}

static struct expr *call_of(const struct call *c, const struct function *f, int location)
{
    struct expr *e = expr_new(c->s->b->a, f->returns_set ? EXPR_SET_CALL : EXPR_CALL,
                              f->result_type, -1, location);

    e->call.fn = f;
    e->call.args = c->args;
    e->call.arg_count = c->count;
    return e;
}

/* ---- expressions ---- */

static status add_arguments(struct call *c, const PgQuery__XmlExpr *n)
{
    TRY_RETURN(sql_ascii_refuse(c->s->b->c, "an XML name", slice_cstr(n->name)));
    switch (n->op) {
    case OP(XMLCONCAT):
        return add_all(c, n, OID_XML, "XMLCONCAT");
    case OP(XMLELEMENT):
        add_text(c, xml_name_of(c->s->b->a, n->name, false));
        add_number(c, (int64_t)n->n_named_args);
        TRY_RETURN(add_named(c, n));
        return add_all(c, n, 0, "XMLELEMENT");
    case OP(XMLFOREST):
        return add_named(c, n);
    case OP(XMLPARSE):
        TRY_RETURN(add_bound(c, n->args[0], OID_TEXT, "XMLPARSE"));
        add_truth(c, n->xmloption == PG_QUERY__XML_OPTION_TYPE__XMLOPTION_DOCUMENT);
        return add_bound(c, n->args[1], OID_BOOL, "XMLPARSE");
    case OP(XMLPI):
        add_text(c, xml_name_of(c->s->b->a, n->name, false));
        return add_all(c, n, OID_TEXT, "XMLPI");
    case OP(XMLROOT):
        TRY_RETURN(add_bound(c, n->args[0], OID_XML, "XMLROOT"));
        TRY_RETURN(add_bound(c, n->args[1], OID_TEXT, "XMLROOT"));
        return add_bound(c, n->args[2], OID_INT4, "XMLROOT");
    default:
        return add_all(c, n, OID_XML, "IS DOCUMENT");
    }
}

static const struct function *function_of(const PgQuery__XmlExpr *n)
{
    static const struct function *const functions[] = {
        [OP(XMLCONCAT)] = &xml_concat,    [OP(XMLELEMENT)] = &xml_element,
        [OP(XMLFOREST)] = &xml_forest,    [OP(XMLPARSE)] = &xml_parse,
        [OP(XMLPI)] = &xml_instruction,   [OP(XMLROOT)] = &xml_root,
        [OP(DOCUMENT)] = &xml_is_document};

    return functions[n->op];
}

const char *xml_expr_name(const PgQuery__XmlExpr *n)
{
    return n->op != OP(DOCUMENT) ? function_of(n)->name : NULL;
}

status bind_xml_expr(struct scope *s, const PgQuery__XmlExpr *n, struct expr **out)
{
    struct call c = {.s = s};

    if (n->n_args + n->n_named_args > TARGETS_MAX)
        return status_new(ST_TOO_MANY_ARGUMENTS,
                          "an XML expression has %zu arguments, maximum is %d",
                          n->n_args + n->n_named_args, TARGETS_MAX);
    TRY_RETURN(add_arguments(&c, n));
    *out = call_of(&c, function_of(n), n->location);
    return STATUS_OK;
}

status bind_xml_serialize(struct scope *s, const PgQuery__XmlSerialize *n, struct expr **out)
{
    struct call c = {.s = s};
    uint32_t    type;
    int32_t     typmod;

    if (n->indent)
        return binder_unsupported(s->b, n->location, "XMLSERIALIZE with INDENT is not supported");
    TRY_RETURN(add_bound(&c, n->expr, OID_XML, "XMLSERIALIZE"));
    add_truth(&c, n->xmloption == PG_QUERY__XML_OPTION_TYPE__XMLOPTION_DOCUMENT);
    TRY_RETURN(bind_type(s->b, n->type_name, &type, &typmod));
    add_number(&c, type);
    add_number(&c, typmod);
    TRY_RETURN(coerce_to_target(s->b, call_of(&c, &xml_serialize, n->location), type, typmod,
                                CAST_IMPLICIT, true, -1, out));
    return *out != NULL
               ? STATUS_OK
               : binder_at(s->b, n->location,
                           status_new(ST_CANNOT_COERCE, "cannot cast XMLSERIALIZE result to %s",
                                      type_text(s->b, type)));
}

/* ---- XMLTABLE ---- */

static status add_namespaces(struct call *c, const PgQuery__RangeTableFunc *n)
{
    size_t defaults = 0;

    add_number(c, (int64_t)n->n_namespaces);
    for (size_t i = 0, first = c->count; i < n->n_namespaces; i++) {
        const PgQuery__ResTarget *t = n->namespaces[i]->res_target;

        if (t->name[0] == '\0' && defaults++ > 0)
            return binder_at(c->s->b, t->location,
                             status_new(ST_SYNTAX_ERROR, "only one default namespace is allowed"));
        if (has_name(c, first, t->name))
            return binder_at(
                c->s->b, t->location,
                status_new(ST_SYNTAX_ERROR, "namespace name \"%s\" is not unique", t->name));
        add_text(c, cstr_or_null(t->name));
        TRY_RETURN(add_bound(c, t->val, OID_TEXT, "XMLTABLE"));
    }
    return STATUS_OK;
}

/* It is computed once for a document, not for each row. */
static status add_default(struct call *c, const PgQuery__Node *n, uint32_t type, int32_t typmod)
{
    struct binder *b = c->s->b;
    struct expr   *e;

    if (n == NULL) {
        add(c, expr_null(b->a, type, -1));
        return STATUS_OK;
    }
    TRY_RETURN(bind_expr(c->s, n, &e));
    TRY_RETURN(admit_deferred_default(b, e));
    TRY_RETURN(coerce_to_specific(b, e, type, "XMLTABLE", &e));
    TRY_RETURN(coerce_to_target(b, e, type, typmod, CAST_ASSIGNMENT, true, -1, &e));
    add(c, e);
    return STATUS_OK;
}

static status add_column(struct call *c, const PgQuery__RangeTableFuncCol *n,
                         struct record_shape *shape)
{
    size_t at = shape->count++;

    for (size_t i = 0; i < at; i++)
        if (strcmp(shape->names[i], n->colname) == 0)
            return binder_at(
                c->s->b, n->location,
                status_new(ST_SYNTAX_ERROR, "column name \"%s\" is not unique", n->colname));
    shape->names[at] = arena_strdup(c->s->b->a, n->colname);
    shape->types[at] = OID_INT4;
    shape->typmods[at] = -1;
    if (!n->for_ordinality) {
        TRY_RETURN(bind_type(c->s->b, n->type_name, &shape->types[at], &shape->typmods[at]));
        if (n->type_name->setof || type_by_oid(shape->types[at])->kind == TYPE_PSEUDO)
            return status_new(ST_INVALID_TABLE_DEFINITION,
                              "column \"%s\" cannot be declared SETOF or have a pseudo-type",
                              n->colname);
    }
    add_number(c, (n->for_ordinality ? XML_ORDINALITY : 0) | (n->is_not_null ? XML_NOT_NULL : 0) |
                      (n->coldefexpr != NULL ? XML_HAS_DEFAULT : 0) |
                      (n->colexpr != NULL ? XML_HAS_PATH : 0));
    if (n->colexpr != NULL)
        TRY_RETURN(add_bound(c, n->colexpr, OID_TEXT, "XMLTABLE"));
    else
        add_text(c, n->colname);
    return add_default(c, n->coldefexpr, shape->types[at], shape->typmods[at]);
}

static status add_table_arguments(struct call *c, const PgQuery__RangeTableFunc *n,
                                  struct record_shape *shape)
{
    size_t ordinalities = 0;

    TRY_RETURN(add_bound(c, n->docexpr, OID_XML, "XMLTABLE"));
    TRY_RETURN(add_bound(c, n->rowexpr, OID_TEXT, "XMLTABLE"));
    TRY_RETURN(add_namespaces(c, n));
    for (size_t i = 0; i < n->n_columns; i++) {
        const PgQuery__RangeTableFuncCol *column = n->columns[i]->range_table_func_col;

        if (column->for_ordinality && ordinalities++ > 0)
            return binder_at(
                c->s->b, column->location,
                status_new(ST_SYNTAX_ERROR, "only one FOR ORDINALITY column is allowed"));
        TRY_RETURN(add_column(c, column, shape));
    }
    return STATUS_OK;
}

status bind_xml_table(struct scope *s, const PgQuery__RangeTableFunc *n, struct from_node **out)
{
    struct arena        *a = s->b->a;
    struct call          c = {.s = s};
    struct record_shape *shape = ARENA_NEW(a, struct record_shape);
    bool                 was_lateral = s->lateral_active;
    enum clause          clause = s->clause;
    status               st;

    if (n->n_columns > TARGETS_MAX || n->n_namespaces > TARGETS_MAX)
        return status_new(ST_TOO_MANY_COLUMNS, "XMLTABLE can have at most %d columns", TARGETS_MAX);
    *shape = (struct record_shape){.type = OID_RECORD,
                                   .names = ARENA_ARRAY(a, const char *, n->n_columns),
                                   .types = ARENA_ARRAY(a, uint32_t, n->n_columns),
                                   .typmods = ARENA_ARRAY(a, int32_t, n->n_columns)};
    s->lateral_active = true;
    s->clause = CLAUSE_FROM_FUNCTION;
    st = add_table_arguments(&c, n, shape);
    s->lateral_active = was_lateral;
    s->clause = clause;
    TRY_RETURN(st);
    return add_table_function(s, call_of(&c, &xml_table, n->location), shape, n->alias, out);
}
