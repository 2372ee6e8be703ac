/* The constructors of SQL/JSON, and IS JSON. */
#include "sql/bind/expressions/sql_json.h"

#include "sql/bind/expressions/window.h"
#include "sql/types/user.h"

/* ---- calls ---- */

void json_call_add(struct json_call *c, struct expr *e)
{
    ARENA_GROW(c->s->b->a, c->args, c->count, c->capacity);
    c->args[c->count++] = e;
}

struct json_call json_call_begin(struct scope *s, enum sql_json_form form, int location)
{
    struct json_call c = {.s = s, .options.bits = 0, .typmod = -1, .location = location};

    c.options.form = (uint8_t)form;
    json_call_add(&c, NULL);
    json_call_add(&c, NULL);
    return c;
}

struct expr *json_call_end(struct json_call *c)
{
    struct arena          *a = c->s->b->a;
    const struct function *f = sql_json_function(c->options.form, !c->is_stable);
    struct expr           *e =
        expr_new(a, f->returns_set ? EXPR_SET_CALL : EXPR_CALL, c->type, c->typmod, c->location);

    c->args[SQL_JSON_OPTIONS] = expr_const(a, OID_INT8, (datum){.i = c->options.bits}, -1);
    c->args[SQL_JSON_TYPMOD] = expr_const(a, OID_INT4, (datum){.i = c->typmod}, -1);
    e->call.fn = f;
    e->call.args = c->args;
    e->call.arg_count = c->count;
    return e;
}

static bool is_json(uint32_t type)
{
    return type == OID_JSON || type == OID_JSONB;
}

static bool holds_text(uint32_t type)
{
    return type_category(type) == 'S' || type_base_oid(type) == OID_BYTEA;
}

static bool has_format(const PgQuery__JsonFormat *f)
{
    return f != NULL && f->format_type > PG_QUERY__JSON_FORMAT_TYPE__JS_FORMAT_DEFAULT;
}

static bool has_encoding(const PgQuery__JsonFormat *f)
{
    return f != NULL && f->encoding > PG_QUERY__JSON_ENCODING__JS_ENC_DEFAULT;
}

static status check_utf8(struct binder *b, const PgQuery__JsonFormat *f)
{
    return f->encoding <= PG_QUERY__JSON_ENCODING__JS_ENC_UTF8
               ? STATUS_OK
               : status_hint(binder_unsupported(b, f->location, "unsupported JSON encoding"),
                             "Only UTF8 JSON encoding is supported.");
}

status json_call_format(struct json_call *c, const PgQuery__JsonFormat *f)
{
    c->options.has_format = has_format(f);
    c->options.has_encoding = has_encoding(f);
    if (!has_format(f))
        return STATUS_OK;
    if (!is_json(c->type) && !holds_text(c->type) && c->options.form != SQL_JSON_QUERY)
        return binder_unsupported(c->s->b, f->location,
                                  "cannot use JSON format with non-string output types");
    if (has_encoding(f) && c->type != OID_BYTEA)
        return binder_unsupported(c->s->b, f->location,
                                  "cannot set JSON encoding for non-bytea output types");
    return check_utf8(c->s->b, f);
}

status json_call_returning(struct json_call *c, const PgQuery__JsonOutput *n)
{
    if (n == NULL)
        return STATUS_OK;
    TRY_RETURN(bind_type(c->s->b, n->type_name, &c->type, &c->typmod));
    if (n->type_name->setof || type_by_oid(c->type)->kind == TYPE_PSEUDO)
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "returning %s is not supported in SQL/JSON functions",
                          n->type_name->setof ? "SETOF types" : "pseudo-types");
    return json_call_format(c, n->returning->format);
}

/* ---- values ---- */

static status bind_typed(struct scope *s, const PgQuery__Node *n, struct expr **out)
{
    TRY_RETURN(bind_expr(s, n, out));
    return (*out)->type == OID_UNKNOWN ? coerce_to_specific(s->b, *out, OID_TEXT, "SQL/JSON", out)
                                       : STATUS_OK;
}

static status cast_json(struct binder *b, uint32_t type, struct expr **e)
{
    uint32_t from = (*e)->type;
    int      location = (*e)->location;

    TRY_RETURN(coerce_to_target(b, *e, type, -1, CAST_EXPLICIT, false, location, e));
    return *e != NULL ? STATUS_OK
                      : binder_at(b, location,
                                  status_new(ST_CANNOT_COERCE, "cannot cast type %s to %s",
                                             type_text(b, from), type_text(b, type)));
}

status bind_json_value(struct scope *s, const PgQuery__JsonValueExpr *n, uint32_t type,
                       struct expr **out)
{
    struct json_call c;

    TRY_RETURN(bind_expr(s, n->raw_expr, out));
    if ((*out)->type == OID_UNKNOWN)
        TRY_RETURN(coerce_to_specific(
            s->b, *out, type != 0 && !has_format(n->format) ? type : OID_TEXT, "SQL/JSON", out));
    uint32_t from = type_base_oid((*out)->type);

    if (has_encoding(n->format) && from != OID_BYTEA)
        return binder_at(s->b, n->format->location,
                         status_new(ST_DATATYPE_MISMATCH,
                                    "JSON ENCODING clause is only allowed for bytea input type"));
    if (is_json(from) || !has_format(n->format))
        return type == 0 || type == (*out)->type ? STATUS_OK : cast_json(s->b, type, out);
    if (!holds_text(from))
        return binder_at(
            s->b, (*out)->location,
            status_new(ST_DATATYPE_MISMATCH,
                       "cannot use non-string types with explicit FORMAT JSON clause"));
    TRY_RETURN(check_utf8(s->b, n->format));
    c = json_call_begin(s, SQL_JSON_FORMATTED, (*out)->location);
    c.type = type != 0 ? type : OID_JSON;
    c.options.has_encoding = has_encoding(n->format);
    json_call_add(&c, *out);
    *out = json_call_end(&c);
    return STATUS_OK;
}

/* ---- constructors ---- */

/* Whether the JSON for a value of the type may depend on settings. */
static bool has_stable_json(uint32_t type)
{
    const struct type *t = type_base(type_by_oid(type));

    return t->element_oid != 0 || type_is_record(t->oid) || t->kind != TYPE_BASE ||
           t->oid == OID_MONEY || strchr("DT", type_category(t->oid)) != NULL ||
           (t->datum_kind == DATUM_INT && strncmp(t->name, "reg", 3) == 0);
}

/* Without RETURNING, the result is jsonb if an argument is. */
static status choose_result(struct json_call *c, const PgQuery__JsonOutput *output,
                            struct expr *const *args, size_t count)
{
    const struct cast_def *cast;

    c->type = OID_JSON;
    for (size_t i = 0; i < count; i++) {
        c->type = args[i]->type == OID_JSONB ? OID_JSONB : c->type;
        c->is_stable |= has_stable_json(args[i]->type);
    }
    TRY_RETURN(json_call_returning(c, output));
    c->options.is_jsonb = c->type == OID_JSONB && !c->options.has_format;
    if (holds_text(c->type) ||
        coercion_find(c->s->b, c->type, OID_JSON, CAST_EXPLICIT, &cast) != COERCION_NONE)
        return STATUS_OK;
    return binder_at(
        c->s->b, c->location,
        status_new(ST_CANNOT_COERCE, "cannot cast type json to %s", type_text(c->s->b, c->type)));
}

static status end_constructor(struct json_call *c, const PgQuery__JsonOutput *output,
                              struct expr **out)
{
    TRY_RETURN(choose_result(c, output, c->args + SQL_JSON_FIRST, c->count - SQL_JSON_FIRST));
    *out = json_call_end(c);
    return STATUS_OK;
}

static status add_value(struct json_call *c, const PgQuery__JsonValueExpr *n, uint32_t type)
{
    struct expr *e;

    TRY_RETURN(bind_json_value(c->s, n, type, &e));
    json_call_add(c, e);
    return STATUS_OK;
}

static status add_typed(struct json_call *c, const PgQuery__Node *n)
{
    struct expr *e;

    TRY_RETURN(bind_typed(c->s, n, &e));
    json_call_add(c, e);
    return STATUS_OK;
}

static status bind_object(struct scope *s, const PgQuery__JsonObjectConstructor *n,
                          struct expr **out)
{
    struct json_call c = json_call_begin(s, SQL_JSON_OBJECT, n->location);

    c.options.skips_nulls = n->absent_on_null;
    c.options.is_unique = n->unique;
    for (size_t i = 0; i < n->n_exprs; i++) {
        TRY_RETURN(add_typed(&c, n->exprs[i]->json_key_value->key));
        TRY_RETURN(add_value(&c, n->exprs[i]->json_key_value->value, 0));
    }
    return end_constructor(&c, n->output, out);
}

static status bind_array_list(struct scope *s, const PgQuery__JsonArrayConstructor *n,
                              struct expr **out)
{
    struct json_call c = json_call_begin(s, SQL_JSON_ARRAY, n->location);

    c.options.skips_nulls = n->absent_on_null;
    for (size_t i = 0; i < n->n_exprs; i++)
        TRY_RETURN(add_value(&c, n->exprs[i]->json_value_expr, 0));
    return end_constructor(&c, n->output, out);
}

static status bind_parse(struct scope *s, const PgQuery__JsonParseExpr *n, struct expr **out)
{
    struct json_call c = json_call_begin(s, SQL_JSON_PARSE, n->location);

    c.type = OID_JSON;
    c.options.is_unique = n->unique_keys;
    if (has_format(n->expr->format) || !n->unique_keys)
        TRY_RETURN(add_value(&c, n->expr, OID_JSON));
    else
        TRY_RETURN(add_typed(&c, n->expr->raw_expr));
    uint32_t from = type_base_oid(c.args[SQL_JSON_FIRST]->type);

    if (!is_json(from) && !holds_text(from))
        return binder_at(s->b, n->location,
                         status_new(ST_DATATYPE_MISMATCH,
                                    "cannot use non-string types with WITH UNIQUE KEYS clause"));
    *out = json_call_end(&c);
    return STATUS_OK;
}

static status bind_scalar(struct scope *s, const PgQuery__JsonScalarExpr *n, struct expr **out)
{
    struct json_call c = json_call_begin(s, SQL_JSON_SCALAR, n->location);

    TRY_RETURN(add_typed(&c, n->expr));
    c.type = OID_JSON;
    c.is_stable = has_stable_json(c.args[SQL_JSON_FIRST]->type);
    *out = json_call_end(&c);
    return STATUS_OK;
}

static status bind_serialize(struct scope *s, const PgQuery__JsonSerializeExpr *n,
                             struct expr **out)
{
    struct json_call c = json_call_begin(s, SQL_JSON_SERIALIZE, n->location);

    c.type = OID_TEXT;
    TRY_RETURN(add_value(&c, n->expr, OID_JSON));
    TRY_RETURN(json_call_returning(&c, n->output));
    if (!holds_text(c.type))
        return status_hint(status_new(ST_DATATYPE_MISMATCH,
                                      "cannot use type %s in RETURNING clause of JSON_SERIALIZE()",
                                      type_text(s->b, c.type)),
                           "Try returning a string type or bytea.");
    *out = json_call_end(&c);
    return STATUS_OK;
}

static status bind_is_json(struct scope *s, const PgQuery__JsonIsPredicate *n, struct expr **out)
{
    struct json_call c = json_call_begin(s, SQL_JSON_IS, n->location);

    TRY_RETURN(add_typed(&c, n->expr));
    uint32_t from = c.args[SQL_JSON_FIRST]->type;

    if (!is_json(type_base_oid(from)) && !holds_text(from))
        return status_new(ST_DATATYPE_MISMATCH, "cannot use type %s in IS JSON predicate",
                          type_text(s->b, from));
    c.type = OID_BOOL;
    c.options.variant = (uint8_t)(n->item_type - PG_QUERY__JSON_VALUE_TYPE__JS_TYPE_ANY);
    c.options.is_unique = n->unique_keys;
    *out = json_call_end(&c);
    return STATUS_OK;
}

/* ---- aggregates: a call of json_agg() or a relative, whose result is converted ---- */

#define NODE_OF(kind, field, value) (&(PgQuery__Node){.node_case = NODE(kind), .field = (value)})
#define NAME_NODE(text)             NODE_OF(STRING, string, &(PgQuery__String){.sval = (text)})

static const char *aggregate_name(struct arena *a, union sql_json_options o, bool is_jsonb)
{
    return arena_printf(a, "json%s_%s%s%s", is_jsonb ? "b" : "",
                        o.form == SQL_JSON_OBJECTAGG ? "object_agg" : "agg",
                        o.is_unique ? "_unique" : "", o.skips_nulls ? "_strict" : "");
}

static status bind_aggregate(struct json_call *c, const PgQuery__JsonAggConstructor *n,
                             PgQuery__Node **args, size_t count, struct expr **out)
{
    struct arena     *a = c->s->b->a;
    PgQuery__Node    *names[] = {NAME_NODE(arena_strdup(a, "pg_catalog")),
                                 NAME_NODE(arena_strdup(a, aggregate_name(a, c->options, false)))};
    PgQuery__FuncCall call = {.n_funcname = ARRAY_LEN(names),
                              .funcname = names,
                              .n_args = count,
                              .args = args,
                              .n_agg_order = n->n_agg_order,
                              .agg_order = n->agg_order,
                              .agg_filter = n->agg_filter,
                              .over = n->over,
                              .location = n->location};
    struct expr      *e;

    TRY_RETURN(bind_func_call(c->s, &call, &e));
    bool is_window = e->kind == EXPR_WINDOW;

    if (!is_window && e->kind != EXPR_AGGREGATE)
        return status_new(ST_INTERNAL, "a function hides the aggregate of SQL/JSON");
    TRY_RETURN(choose_result(c, n->output, is_window ? e->window.args : e->aggregate.args, count));
    if (c->options.is_jsonb) {
        *(is_window ? &e->window.fn : &e->aggregate.fn) =
            functions_by_name(slice_cstr(aggregate_name(a, c->options, true)), &count)[0];
        e->type = OID_JSONB;
    }
    json_call_add(c, e);
    *out = json_call_end(c);
    return STATUS_OK;
}

static status bind_object_agg(struct scope *s, const PgQuery__JsonObjectAgg *n, struct expr **out)
{
    struct json_call       c = json_call_begin(s, SQL_JSON_OBJECTAGG, n->constructor->location);
    PgQuery__JsonValueExpr key = {.raw_expr = n->arg->key};
    PgQuery__Node         *args[] = {NODE_OF(JSON_VALUE_EXPR, json_value_expr, &key),
                                     NODE_OF(JSON_VALUE_EXPR, json_value_expr, n->arg->value)};

    c.options.skips_nulls = n->absent_on_null;
    c.options.is_unique = n->unique;
    return bind_aggregate(&c, n->constructor, args, ARRAY_LEN(args), out);
}

static status bind_array_agg(struct scope *s, const PgQuery__JsonArrayAgg *n, struct expr **out)
{
    struct json_call c = json_call_begin(s, SQL_JSON_ARRAYAGG, n->constructor->location);
    PgQuery__Node   *arg = NODE_OF(JSON_VALUE_EXPR, json_value_expr, n->arg);

    c.options.skips_nulls = n->absent_on_null;
    return bind_aggregate(&c, n->constructor, &arg, 1, out);
}

/* JSON_ARRAY(query) means (SELECT JSON_ARRAYAGG(q.a) FROM (query) q(a)). */
static status bind_array_query(struct scope *s, const PgQuery__JsonArrayQueryConstructor *n,
                               struct expr **out)
{
    char                       *q = arena_strdup(s->b->a, "q"), *name = arena_strdup(s->b->a, "a");
    PgQuery__Node              *fields[] = {NAME_NODE(q), NAME_NODE(name)};
    PgQuery__ColumnRef          column = {.n_fields = 2, .fields = fields, .location = n->location};
    PgQuery__JsonValueExpr      value = {.raw_expr = NODE_OF(COLUMN_REF, column_ref, &column),
                                         .format = n->format};
    PgQuery__JsonAggConstructor how = {.output = n->output, .location = n->location};
    PgQuery__JsonArrayAgg       agg = {
              .constructor = &how, .arg = &value, .absent_on_null = n->absent_on_null};
    PgQuery__Alias          alias = {.aliasname = q, .n_colnames = 1, .colnames = fields + 1};
    PgQuery__RangeSubselect from = {.subquery = n->query, .alias = &alias};
    PgQuery__ResTarget      target = PG_QUERY__RES_TARGET__INIT;
    PgQuery__SelectStmt     select = PG_QUERY__SELECT_STMT__INIT;
    PgQuery__SubLink        link = PG_QUERY__SUB_LINK__INIT;

    target.val = NODE_OF(JSON_ARRAY_AGG, json_array_agg, &agg);
    select.op = PG_QUERY__SET_OPERATION__SETOP_NONE;
    select.n_target_list = select.n_from_clause = 1;
    select.target_list = (PgQuery__Node *[]){NODE_OF(RES_TARGET, res_target, &target)};
    select.from_clause = (PgQuery__Node *[]){NODE_OF(RANGE_SUBSELECT, range_subselect, &from)};
    link.sub_link_type = PG_QUERY__SUB_LINK_TYPE__EXPR_SUBLINK;
    link.subselect = NODE_OF(SELECT_STMT, select_stmt, &select);
    link.location = n->location;
    TRY_RETURN(bind_sub_link(s, &link, out));
    if ((*out)->subquery.query->tables[0]->column_count == 1)
        return STATUS_OK;
    return binder_at(s->b, n->location,
                     status_new(ST_SYNTAX_ERROR, "subquery must return only one column"));
}

status bind_json_constructor(struct scope *s, const PgQuery__Node *n, struct expr **out)
{
    switch (n->node_case) {
    case NODE(JSON_OBJECT_CONSTRUCTOR):
        return bind_object(s, n->json_object_constructor, out);
    case NODE(JSON_ARRAY_CONSTRUCTOR):
        return bind_array_list(s, n->json_array_constructor, out);
    case NODE(JSON_ARRAY_QUERY_CONSTRUCTOR):
        return bind_array_query(s, n->json_array_query_constructor, out);
    case NODE(JSON_OBJECT_AGG):
        return bind_object_agg(s, n->json_object_agg, out);
    case NODE(JSON_ARRAY_AGG):
        return bind_array_agg(s, n->json_array_agg, out);
    case NODE(JSON_PARSE_EXPR):
        return bind_parse(s, n->json_parse_expr, out);
    case NODE(JSON_SCALAR_EXPR):
        return bind_scalar(s, n->json_scalar_expr, out);
    case NODE(JSON_SERIALIZE_EXPR):
        return bind_serialize(s, n->json_serialize_expr, out);
    case NODE(JSON_IS_PREDICATE):
        return bind_is_json(s, n->json_is_predicate, out);
    default:
        return binder_unsupported(s->b, -1, "this kind of expression is not supported");
    }
}
