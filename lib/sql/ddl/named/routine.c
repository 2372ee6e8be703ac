/* CREATE and ALTER of functions and procedures. */
#include "sql/ddl/named/routine.h"

#include <stdlib.h>
#include <strings.h>

#include "sql/ddl/view.h"
#include "sql/facts.h"
#include "sql/bind/routines/bind_routine.h"
#include "sql/parse/own_syntax.h"
#include "sql/routine/host.h"

enum { COST_DEFAULT = 100, ROWS_DEFAULT = 1000 };

/* ---- options ---- */

static void remove_setting(struct routine_desc *r, const char *name)
{
    size_t kept = 0;

    for (size_t i = 0; i < r->setting_count; i++)
        if (name != NULL && strcasecmp(r->settings[i].name, name) != 0)
            r->settings[kept++] = r->settings[i];
    r->setting_count = kept;
}

/* RESET and FROM CURRENT choose the dialect of the session. */
static status set_dialect(const struct ddl *d, const PgQuery__VariableSetStmt *s,
                          struct routine_desc *r)
{
    const PgQuery__AConst *value = s->n_args == 1 ? s->args[0]->a_const : NULL;

    r->dialect = s->n_args == 0  ? sql_dialect(d->c)
                 : value == NULL ? DIALECT_COUNT
                 : value->val_case == PG_QUERY__A__CONST__VAL_SVAL
                     ? dialect_by_name(value->sval->sval)
                 : value->val_case == PG_QUERY__A__CONST__VAL_IVAL
                     ? dialect_by_name(arena_printf(d->a, "%d", value->ival->ival))
                     : DIALECT_COUNT;
    if (r->dialect == DIALECT_COUNT)
        return status_new(ST_INVALID_PARAMETER_VALUE, "%s must be 15 or 17", s->name);
    if (r->dialect > d->c->settings.database.newest_dialect)
        return status_hint(status_new(ST_WRONG_STATE, "the database does not have the dialect %s",
                                      dialect_name(r->dialect)),
                           "Use ALTER DATABASE ... DIALECT.");
    return STATUS_OK;
}

static status set_setting(const struct ddl *d, const PgQuery__VariableSetStmt *s,
                          struct routine_desc *r)
{
    struct setting_change  x = {0};
    struct stored_setting *list = ARENA_ARRAY(d->a, struct stored_setting, r->setting_count + 1);

    if (s->kind == PG_QUERY__VARIABLE_SET_KIND__VAR_RESET_ALL) {
        remove_setting(r, NULL);
        return STATUS_OK;
    }
    if (strcasecmp(s->name, ROUTINE_DIALECT_SETTING) == 0)
        return set_dialect(d, s, r);
    if (d->c->facts == NULL)
        return ddl_unsupported("a function can get a SET clause only from a client");
    TRY_RETURN(d->c->facts->check_stored_setting(d->c, d->a, s, &x));
    for (size_t i = 0; i < r->setting_count; i++)
        list[i] = r->settings[i];
    r->settings = list;
    for (size_t i = 0; i < r->setting_count && x.value != NULL; i++) {
        if (strcasecmp(list[i].name, x.name) == 0) {
            list[i].value = x.value;
            return STATUS_OK;
        }
    }
    remove_setting(r, x.name);
    if (x.value != NULL)
        list[r->setting_count++] = (struct stored_setting){0, x.name, x.value};
    return STATUS_OK;
}

static status set_number(const struct ddl *d, const PgQuery__DefElem *o, const char *name,
                         float *out)
{
    *out = strtof(defelem_text(d, o), NULL);
    return *out > 0 ? STATUS_OK
                    : status_new(ST_INVALID_PARAMETER_VALUE, "%s must be positive", name);
}

static status set_parallel(const char *value, struct routine_desc *r)
{
    r->parallel = value[0];
    if (ddl_equal(value, "safe") || ddl_equal(value, "restricted") || ddl_equal(value, "unsafe"))
        return STATUS_OK;
    return status_new(ST_SYNTAX_ERROR,
                      "parameter \"parallel\" must be SAFE, RESTRICTED, or UNSAFE");
}

/* Apply an option that CREATE and ALTER share. */
static status set_option(const struct ddl *d, const PgQuery__DefElem *o, struct routine_desc *r)
{
    if (ddl_equal(o->defname, "set"))
        return set_setting(d, o->arg->variable_set_stmt, r);
    if (ddl_equal(o->defname, "security"))
        return defelem_bool(d, o, &r->is_security_definer);
    if (r->kind == ROUTINE_PROCEDURE)
        return ddl_at(d, ddl_invalid_function("invalid attribute in procedure definition"),
                      o->location);
    if (ddl_equal(o->defname, "strict"))
        return defelem_bool(d, o, &r->is_strict);
    if (ddl_equal(o->defname, "parallel"))
        return set_parallel(defelem_text(d, o), r);
    if (ddl_equal(o->defname, "cost"))
        return set_number(d, o, "COST", &r->cost);
    if (ddl_equal(o->defname, "rows")) {
        TRY_RETURN(set_number(d, o, "ROWS", &r->rows));
        return r->returns_set
                   ? STATUS_OK
                   : status_new(ST_INVALID_PARAMETER_VALUE,
                                "ROWS is not applicable when function does not return a set");
    }
    if (ddl_equal(o->defname, "volatility")) {
        r->volatility = (enum volatility)defelem_text(d, o)[0];
        return STATUS_OK;
    }
    if (!ddl_equal(o->defname, "leakproof"))
        return ddl_unsupported("%s of a function is not supported",
                               ddl_equal(o->defname, "window")    ? "WINDOW"
                               : ddl_equal(o->defname, "support") ? "SUPPORT"
                                                                  : "TRANSFORM");
    TRY_RETURN(defelem_bool(d, o, &r->is_leakproof));
    return !r->is_leakproof || access_is_superuser(d->v, d->c->user_oid)
               ? STATUS_OK
               : status_new(ST_INSUFFICIENT_PRIVILEGE,
                            "only superuser can define a leakproof function");
}

static status refuse_repeats(const struct ddl *d, PgQuery__Node *const *options, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const PgQuery__DefElem *o = options[i]->def_elem;

        for (size_t k = 0; k < i && !ddl_equal(o->defname, "set"); k++)
            if (ddl_equal(o->defname, options[k]->def_elem->defname))
                return ddl_at(d, status_new(ST_SYNTAX_ERROR, "conflicting or redundant options"),
                              o->location);
    }
    return STATUS_OK;
}

static status set_options(const struct ddl *d, PgQuery__Node *const *options, size_t count,
                          struct routine_desc *r)
{
    for (size_t i = 0; i < count; i++)
        if (!ddl_equal(options[i]->def_elem->defname, "as") &&
            !ddl_equal(options[i]->def_elem->defname, "language"))
            TRY_RETURN(set_option(d, options[i]->def_elem, r));
    return STATUS_OK;
}

static const PgQuery__DefElem *find_option(const PgQuery__CreateFunctionStmt *s, const char *name)
{
    for (size_t i = 0; i < s->n_options; i++)
        if (ddl_equal(s->options[i]->def_elem->defname, name))
            return s->options[i]->def_elem;
    return NULL;
}

/* ---- the body ---- */

static const char *language_of(const struct ddl *d, const PgQuery__CreateFunctionStmt *s)
{
    const PgQuery__DefElem *language = find_option(s, "language");

    return language != NULL ? defelem_text(d, language) : s->sql_body != NULL ? "sql" : NULL;
}

static bool is_native(const char *language)
{
    return ddl_equal(language, "c") || ddl_equal(language, "internal");
}

/* Migrations catch 42501 for the language C, and then define the function in another way. */
static status read_language(const struct ddl *d, const PgQuery__CreateFunctionStmt *s,
                            struct routine_desc *r)
{
    const char *language = language_of(d, s);

    if (language == NULL)
        return ddl_invalid_function("no language specified");
    if (is_native(language) && !access_is_superuser(d->v, d->c->user_oid))
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "permission denied for language %s", language);
    return language_find(d->c, is_native(language) ? "sql" : language, &r->language);
}

static status check_type(const struct ddl *d, const struct routine_desc *r, uint32_t type,
                         bool is_result)
{
    bool is_sql = r->language == OID_LANGUAGE_SQL;

    if (type == OID_EVENT_TRIGGER && is_result && !is_sql)
        return r->arg_count > 0
                   ? ddl_invalid_function("event trigger functions cannot have declared arguments")
                   : STATUS_OK;
    if (type_by_oid(type)->kind != TYPE_PSEUDO || type_is_polymorphic(type) ||
        (is_result && (type == OID_VOID || type == OID_RECORD)) ||
        (!is_sql && (type == OID_RECORD || (is_result && type == OID_TRIGGER))))
        return STATUS_OK;
    return status_new(is_sql ? ST_INVALID_FUNCTION_DEFINITION : ST_FEATURE_NOT_SUPPORTED,
                      "%s functions cannot %s type %s", is_sql ? "SQL" : "PL/pgSQL",
                      is_result ? "return"
                      : is_sql  ? "have arguments of"
                                : "accept",
                      ddl_type_name(d, type));
}

static status check_types(const struct ddl *d, const struct routine_desc *r)
{
    TRY_RETURN(check_type(d, r, r->result_type, true));
    for (size_t i = 0; i < r->arg_count; i++)
        TRY_RETURN(check_type(d, r, r->args[i].type,
                              r->args[i].type == OID_RECORD && !arg_is_input(&r->args[i])));
    if (r->result_type == OID_TRIGGER && r->arg_count > 0)
        return status_hint(
            ddl_invalid_function("trigger functions cannot have declared arguments"),
            "The arguments of the trigger can be accessed through TG_NARGS and TG_ARGV "
            "instead.");
    return STATUS_OK;
}

static const PgQuery__Node *select_of(struct arena *a, PgQuery__Node *value)
{
    PgQuery__ResTarget  *target = ARENA_NEW(a, PgQuery__ResTarget);
    PgQuery__SelectStmt *select = ARENA_NEW(a, PgQuery__SelectStmt);
    PgQuery__Node       *nodes = ARENA_ARRAY(a, PgQuery__Node, 2);

    pg_query__res_target__init(target);
    target->val = value;
    nodes[0] = (PgQuery__Node){.node_case = PG_QUERY__NODE__NODE_RES_TARGET, .res_target = target};
    pg_query__select_stmt__init(select);
    select->op = PG_QUERY__SET_OPERATION__SETOP_NONE;
    select->limit_option = PG_QUERY__LIMIT_OPTION__LIMIT_OPTION_DEFAULT;
    select->target_list = ARENA_NEW(a, PgQuery__Node *);
    select->target_list[select->n_target_list++] = &nodes[0];
    nodes[1] =
        (PgQuery__Node){.node_case = PG_QUERY__NODE__NODE_SELECT_STMT, .select_stmt = select};
    return &nodes[1];
}

static status add_statement(const struct ddl *d, const char *name, const PgQuery__Node *node,
                            struct routine_desc *r)
{
    struct routine_inputs inputs = {.name = name, .desc = r};
    struct bind_variables variables = {
        .finder = &input_finder, .scope = &inputs, .conflict = VARIABLE_COLUMN_WINS};
    const struct statement_kind *k;
    struct query                *q;

    if (node->node_case == PG_QUERY__NODE__NODE_RETURN_STMT)
        node = select_of(d->a, node->return_stmt->returnval);
    k = statement_kind(node);
    if (k->category != CATEGORY_PLANNED || k->id == STATEMENT_MERGE || own_syntax_of(node) != NULL)
        return ddl_unsupported("%s is not yet supported in unquoted SQL function body",
                               k->tag != NULL && own_syntax_of(node) == NULL ? k->tag
                                                                             : "this statement");
    TRY_RETURN(bind_atomic_statement(d->c, d->a, node, d->text, &variables, &q));
    return query_store(d, q, &r->statements[r->statement_count++]);
}

/* BEGIN ATOMIC is a list that contains the list of its statements, or nothing. */
static status read_statements(const struct ddl *d, const char *name, PgQuery__Node *body,
                              struct routine_desc *r)
{
    PgQuery__Node *const *list = &body;
    size_t                count = 1;

    for (size_t i = 0; i < r->arg_count; i++)
        if (type_is_polymorphic(r->args[i].type))
            return ddl_invalid_function(
                "SQL function with unquoted function body cannot have polymorphic arguments");
    r->body_form = body->node_case == PG_QUERY__NODE__NODE_RETURN_STMT ? BODY_RETURN : BODY_ATOMIC;
    if (r->body_form == BODY_ATOMIC) {
        const PgQuery__Node *inner = body->list->n_items > 0 ? body->list->items[0] : NULL;
        bool has_any = inner != NULL && inner->node_case == PG_QUERY__NODE__NODE_LIST;

        list = has_any ? inner->list->items : NULL;
        count = has_any ? inner->list->n_items : 0;
    }
    r->statements = ARENA_ARRAY(d->a, struct stored_query, count + 1);
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(add_statement(d, name, list[i], r));
    return STATUS_OK;
}

/* A C function that matches a built-in one becomes an SQL function that calls it. */
static status read_native_body(const struct ddl *d, const PgQuery__CreateFunctionStmt *s,
                               const char *name, struct routine_desc *r)
{
    const PgQuery__DefElem *as = find_option(s, "as");
    struct ddl              inner = *d;
    struct parse_result     parsed;

    inner.text = as != NULL ? routine_native_call(d, as->arg->list, name, r) : NULL;
    if (inner.text == NULL)
        return status_hint(ddl_unsupported("language \"%s\" is not supported", language_of(d, s)),
                           "Write the function in SQL or PL/pgSQL.");
    TRY_RETURN(parse_statements_as(d->c, GRAMMAR_15, d->a, slice_cstr(inner.text), &parsed));
    r->body_form = BODY_RETURN;
    r->statements = ARENA_NEW(d->a, struct stored_query);
    return add_statement(&inner, name, parsed.statements[0].node, r);
}

static status read_body(const struct ddl *d, const PgQuery__CreateFunctionStmt *s, const char *name,
                        struct routine_desc *r)
{
    const PgQuery__DefElem *as = find_option(s, "as");

    if ((as == NULL) == (s->sql_body == NULL))
        return ddl_invalid_function(as == NULL ? "no function body specified"
                                               : "duplicate function body specified");
    if (is_native(language_of(d, s)))
        return read_native_body(d, s, name, r);
    if (as == NULL)
        return r->language == OID_LANGUAGE_SQL
                   ? read_statements(d, name, s->sql_body, r)
                   : ddl_invalid_function("inline SQL function body only valid for language SQL");
    if (as->arg->list->n_items != 1)
        return status_new(ST_INVALID_FUNCTION_DEFINITION,
                          "only one AS item needed for language \"%s\"",
                          routine_language_name(r->language));
    r->body = ddl_node_string(as->arg->list->items[0]);
    return STATUS_OK;
}

/* ---- CREATE ---- */

static void list_needs(const struct ddl *d, struct named_desc *n)
{
    const struct routine_desc *r = n->routine;
    size_t                     capacity = 0;

    n->needs = NULL;
    n->need_count = 0;
    for (const struct stored_query *q = r->statements; q < r->statements + r->statement_count;
         q++) {
        for (size_t i = 0; i < q->depends_count; i++) {
            ARENA_GROW(d->a, n->needs, n->need_count, capacity);
            n->needs[n->need_count++] = (struct named_need){OBJECT_TABLE, q->depends[i].table_oid,
                                                            q->depends[i].column, false};
        }
    }
}

static status begin_new(const struct ddl *d, const struct schema_desc *schema, const char *name,
                        struct named_desc **out)
{
    *out = ARENA_NEW(d->a, struct named_desc);
    **out = (struct named_desc){
        .kind = OBJECT_ROUTINE,
        .name = name,
        .database_oid = schema->database_oid,
        .schema_oid = schema->oid,
        .owner_oid = d->c->user_oid,
        .acl = default_privileges_for(d, ACL_ON_FUNCTION, d->c->user_oid, schema->oid)};
    return catalog_new_oid(d->v, &(*out)->oid);
}

status routine_begin(const struct ddl *d, struct written_name name, const struct routine_desc *r,
                     bool replaces, struct named_desc **out)
{
    const struct schema_desc *schema;
    const char               *key = routine_key(d->a, name.name, r);
    uint32_t                  taken;

    TRY_RETURN(named_target_schema(d, name, &schema));
    TRY_RETURN(catalog_claim_name(d->v, OBJECT_ROUTINE, schema->oid, key, &taken));
    if (taken != 0 && !replaces)
        return status_new(ST_DUPLICATE_FUNCTION,
                          "function \"%s\" already exists with same argument types", name.name);
    TRY_RETURN(taken != 0 ? named_lock_by_oid(d, taken, false, out)
                          : begin_new(d, schema, name.name, out));
    if (taken != 0 && ((*out)->schema_oid != schema->oid || !ddl_equal(named_key(*out), key)))
        return status_new(
            ST_SERIALIZATION,
            "could not serialize access due to a concurrent change of function \"%s\"", name.name);
    if (taken != 0)
        TRY_RETURN(routine_check_replacement(d, *out, r));
    (*out)->routine = r;
    list_needs(d, *out);
    return STATUS_OK;
}

static status checks_bodies(const struct ddl *d, bool *out)
{
    const char *value = NULL;

    if (d->c->setting_get != NULL)
        TRY_RETURN(d->c->setting_get(d->c, SLICE_LIT("check_function_bodies"), d->a, &value));
    *out = value == NULL || ddl_equal(value, "on");
    return STATUS_OK;
}

status ddl_create_routine(const struct ddl *d, const PgQuery__CreateFunctionStmt *s)
{
    struct written_name name = name_of_parts(s->funcname, s->n_funcname);
    struct routine_desc r = {.kind = s->is_procedure ? ROUTINE_PROCEDURE : ROUTINE_FUNCTION,
                             .volatility = VOLATILITY_VOLATILE,
                             .parallel = 'u',
                             .cost = COST_DEFAULT,
                             .body = "",
                             .dialect = sql_dialect(d->c)};
    struct named_desc  *n;
    bool                checks;

    TRY_RETURN(refuse_repeats(d, s->options, s->n_options));
    TRY_RETURN(read_language(d, s, &r));
    TRY_RETURN(routine_read_arguments(d, s->parameters, s->n_parameters, &r));
    TRY_RETURN(routine_read_result(d, s->return_type, &r));
    r.rows = r.returns_set ? ROWS_DEFAULT : 0;
    TRY_RETURN(set_options(d, s->options, s->n_options, &r));
    TRY_RETURN(read_body(d, s, name.name, &r));
    TRY_RETURN(routine_begin(d, name, &r, s->replace, &n));
    TRY_RETURN(check_types(d, &r));
    TRY_RETURN(catalog_put_named(d->v, n));
    TRY_RETURN(checks_bodies(d, &checks));
    return checks || r.body_form != BODY_STRING ? routine_validate(d->c, n->oid) : STATUS_OK;
}

/* ---- ALTER ---- */

status ddl_alter_routine(const struct ddl *d, const PgQuery__AlterFunctionStmt *s)
{
    struct named_desc   *n;
    struct routine_desc *r;

    d->result->tag = s->objtype == PG_QUERY__OBJECT_TYPE__OBJECT_PROCEDURE ? "ALTER PROCEDURE"
                     : s->objtype == PG_QUERY__OBJECT_TYPE__OBJECT_ROUTINE ? "ALTER ROUTINE"
                                                                           : "ALTER FUNCTION";
    TRY_RETURN(routine_for_change(d, s->func, s->objtype, &n));
    if (n->routine->kind == ROUTINE_AGGREGATE)
        return status_new(ST_WRONG_OBJECT_TYPE, "\"%s\" is an aggregate function", n->name);
    n->routine = r = routine_desc_copy(d->a, n->routine);
    TRY_RETURN(refuse_repeats(d, s->actions, s->n_actions));
    TRY_RETURN(set_options(d, s->actions, s->n_actions, r));
    return catalog_put_named(d->v, n);
}
