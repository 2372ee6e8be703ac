/* Scopes, and the declarations of variables, aliases and cursors. */
#include <string.h>

#include "sql/bind/bind.h"
#include "sql/catalog/named/types.h"
#include "sql/plpgsql/parser.h"

/* ---- scopes ---- */

static void push_name(struct pl_parser *p, const char *name, int variable, struct pl_statement *s)
{
    struct pl_name *n = ARENA_NEW(p->a, struct pl_name);

    *n = (struct pl_name){p->scope, name, variable, s};
    p->scope = n;
}

void pl_open_scope(struct pl_parser *p, const char *label, struct pl_statement *s)
{
    push_name(p, label, PL_NONE, s);
}

void pl_add_name(struct pl_parser *p, const char *name, int variable)
{
    push_name(p, name, variable, NULL);
}

static bool takes_strings(const struct routine *r)
{
    for (size_t i = 0; i < r->desc->arg_count; i++) {
        const struct type *t = type_by_oid(r->arg_types[i]);

        if (t != NULL && t->collatable)
            return true;
    }
    return false;
}

status pl_add_variable(struct pl_parser *p, struct pl_variable v, int *out)
{
    struct pl_program *program = p->program;
    const struct type *t = type_by_oid(v.type);

    v.is_row = t != NULL && type_is_record(v.type);
    v.is_slice = t != NULL && t->datum_kind == DATUM_SLICE;
    if (v.is_row && v.type != OID_RECORD)
        TRY_RETURN(record_shape_of(p->c, p->a, v.type, &v.shape));
    if (v.collation == 0 && (t == NULL || t->collatable))
        v.collation = p->routine->collation;
    if (v.collation == 0 && (v.type == OID_NAME || v.type == OID_NAME_ARRAY) &&
        !takes_strings(p->routine))
        v.collation = OID_COLLATION_C;
    TRY_RETURN(row_layouts_add_type(p->c, p->a, v.type, &program->layouts));
    ARENA_GROW(p->a, program->variables, program->variable_count, p->variable_capacity);
    if (out != NULL)
        *out = (int)program->variable_count;
    pl_add_name(p, v.name, (int)program->variable_count);
    program->variables[program->variable_count++] = v;
    return STATUS_OK;
}

static status take_new_name(struct pl_parser *p, const char **out)
{
    const struct pl_token *t = p->at;
    size_t                 taken;
    status                 st;

    TRY_RETURN(pl_take_name(p, out));
    for (const struct pl_name *n = p->scope; n->variable != PL_NONE; n = n->earlier)
        if (strcmp(n->name, *out) == 0)
            return pl_refuse(p, t, ST_SYNTAX_ERROR, "duplicate declaration at or near \"%s\"",
                             *out);
    if (p->shadowing == CHECK_OFF || pl_look_up(p->program, p->scope, out, 1, &taken) == PL_NONE)
        return STATUS_OK;
    st = status_new(ST_DUPLICATE_ALIAS, "variable \"%s\" shadows a previously defined variable",
                    *out);
    if (p->shadowing == CHECK_FAILS)
        return pl_error_at(p, t, st);
    p->c->notice(p->c, "WARNING", st);
    return STATUS_OK;
}

/* ---- types ---- */

static status row_type_of(struct pl_parser *p, const char *const *names, size_t count,
                          uint32_t *out)
{
    const char              *schema = count > 1 ? names[count - 2] : NULL;
    const struct table_desc *t = NULL;

    if (p->c->catalog != NULL)
        TRY_RETURN(routine_find_relation(p->c->catalog, schema, names[count - 1], &t));
    if (t == NULL)
        return status_new(ST_UNDEFINED_TABLE, "relation \"%s\" does not exist", names[count - 1]);
    *out = relation_row_type(t);
    return *out != 0 ? STATUS_OK
                     : status_new(ST_WRONG_OBJECT_TYPE,
                                  "relation \"%s\" does not have a composite type", t->name);
}

static status type_of_field(struct pl_parser *p, uint32_t row_type, const char *name,
                            struct pl_variable *v)
{
    const struct record_shape *shape;

    TRY_RETURN(record_shape_of(p->c, p->scratch, row_type, &shape));
    for (size_t i = 0; shape != NULL && i < shape->count; i++) {
        if (strcmp(shape->names[i], name) == 0) {
            v->type = shape->types[i];
            v->typmod = shape->typmods[i];
            v->collation = shape->collations != NULL ? shape->collations[i] : 0;
            return STATUS_OK;
        }
    }
    return status_new(ST_UNDEFINED_COLUMN, "column \"%s\" of type %s does not exist", name,
                      catalog_type_format(p->c->catalog, p->scratch, row_type, -1));
}

/* name%TYPE */
static status copy_type(struct pl_parser *p, const char *const *names, size_t count,
                        struct pl_variable *v)
{
    size_t   taken;
    int      found = pl_look_up(p->program, p->scope, names, count, &taken);
    uint32_t row_type = 0;

    if (found != PL_NONE && taken == count) {
        v->type = p->program->variables[found].type;
        v->typmod = p->program->variables[found].typmod;
        v->collation = p->program->variables[found].collation;
        return STATUS_OK;
    }
    if (count == 1)
        return status_new(ST_SYNTAX_ERROR, "variable \"%s\" does not exist", names[0]);
    if (found != PL_NONE && taken + 1 == count && p->program->variables[found].shape != NULL)
        row_type = p->program->variables[found].type;
    else
        TRY_RETURN(row_type_of(p, names, count - 1, &row_type));
    return type_of_field(p, row_type, names[count - 1], v);
}

/* The one expression of a text that begins with SELECT; NULL: it has none, or several. */
static const PgQuery__Node *only_target(const struct parse_result *parsed)
{
    const PgQuery__Node *n = parsed->count == 1 ? parsed->statements[0].node : NULL;

    if (n == NULL || n->node_case != PG_QUERY__NODE__NODE_SELECT_STMT ||
        n->select_stmt->n_target_list != 1)
        return NULL;
    return n->select_stmt->target_list[0]->res_target->val;
}

static status bind_written_type(struct pl_parser *p, slice name, struct pl_variable *v)
{
    const char *text =
        arena_printf(p->scratch, "SELECT CAST(NULL AS %.*s)", (int)name.size, name.data);
    PgQuery__Node        node = PG_QUERY__NODE__INIT;
    struct parse_result  parsed;
    const PgQuery__Node *cast;

    TRY_RETURN(parse_statements_as(p->c, routine_grammar(p->routine->desc), p->scratch,
                                   slice_cstr(text), &parsed));
    cast = only_target(&parsed);
    if (cast == NULL || cast->node_case != PG_QUERY__NODE__NODE_TYPE_CAST)
        return status_new(ST_SYNTAX_ERROR, "invalid type name \"%.*s\"", (int)name.size, name.data);
    node.node_case = PG_QUERY__NODE__NODE_TYPE_NAME;
    node.type_name = cast->type_cast->type_name;
    return bind_type_name(p->c, &node, text, &v->type, &v->typmod);
}

/* The position in `st` refers to generated text. Move it to the token. */
static status move_to(const struct pl_parser *p, const struct pl_token *t, status st)
{
    return pl_error_at(p, t, status_shift(st, -status_fields(st)->position));
}

/* After %TYPE or %ROWTYPE. As everywhere, the number and the sizes of the dimensions do not matter. */
static status read_array_suffix(struct pl_parser *p, struct pl_variable *v)
{
    if (!pl_is_any(p->at, "array [ "))
        return STATUS_OK;
    TRY_RETURN(pl_skip_sql(p, "; := = default not collate , ) ", "data type declaration"));
    const struct type *t = type_by_oid(v->type);

    if (t->element_oid != 0)
        return STATUS_OK;
    if (t->array_oid == 0)
        return status_new(ST_UNDEFINED_OBJECT, "could not find array type for data type %s",
                          catalog_type_format(p->c->catalog, p->scratch, v->type, -1));
    v->type = t->array_oid;
    return STATUS_OK;
}

static status read_type(struct pl_parser *p, struct pl_variable *v)
{
    const struct pl_token *first = p->at;
    const char            *names[3];
    size_t                 count = pl_peek_names(p, names);

    v->typmod = -1;
    if (count > 0 && pl_is(pl_peek(p, 2 * count - 1), "%") &&
        pl_is_any(pl_peek(p, 2 * count), "type rowtype ")) {
        p->at += 2 * count + 1;
        TRY_RETURN(move_to(p, first,
                           pl_is(p->at - 1, "type") ? copy_type(p, names, count, v)
                                                    : row_type_of(p, names, count, &v->type)));
        return dialect_shows(p->routine->desc->dialect, SINCE_17_GRAMMAR)
                   ? move_to(p, first, read_array_suffix(p, v))
                   : STATUS_OK;
    }
    TRY_RETURN(pl_skip_sql(p, "; := = default not collate , ) ", "data type declaration"));
    return move_to(p, first, bind_written_type(p, pl_text_since(p, first), v));
}

static status parse_type(struct pl_parser *p, struct pl_variable *v)
{
    TRY_RETURN(read_type(p, v));
    if (v->type == 0 || (v->type != OID_RECORD && type_by_oid(v->type)->kind == TYPE_PSEUDO))
        return status_new(ST_FEATURE_NOT_SUPPORTED, "variable \"%s\" has pseudo-type %s", v->name,
                          catalog_type_format(p->c->catalog, p->scratch, v->type, -1));
    return STATUS_OK;
}

static status parse_collation(struct pl_parser *p, struct pl_variable *v)
{
    const struct pl_token *first = p->at;
    struct expr           *e;
    slice                  name;
    status                 st;

    if (!type_by_oid(v->type)->collatable)
        return pl_refuse(p, first, ST_DATATYPE_MISMATCH, "collations are not supported by type %s",
                         catalog_type_format(p->c->catalog, p->scratch, v->type, -1));
    do {
        if (p->at->t.kind != TOKEN_WORD && p->at->t.kind != TOKEN_QUOTED)
            return pl_near(p, "syntax error");
        p->at++;
    } while (pl_take(p, "."));
    name = pl_text_since(p, first);
    st = bind_expression_text(
        p->c, p->scratch, arena_printf(p->scratch, "'' COLLATE %.*s", (int)name.size, name.data),
        NULL, 0, -1, &e);
    if (st_ok(st))
        v->collation = e->collation;
    return move_to(p, first, st);
}

/* ---- declarations ---- */

static status parse_alias(struct pl_parser *p, const char *name)
{
    const char *names[3];
    size_t      count = pl_peek_names(p, names), taken = 0;
    int         variable;

    if (count == 0)
        return pl_near(p, "syntax error");
    variable = pl_look_up(p->program, p->scope, names, count, &taken);
    if (variable == PL_NONE || taken != count)
        return pl_refuse(p, p->at, ST_UNDEFINED_OBJECT, "variable \"%s\" does not exist",
                         names[count - 1]);
    p->at += 2 * count - 1;
    pl_add_name(p, name, variable);
    return STATUS_OK;
}

static status parse_cursor_arguments(struct pl_parser *p, struct pl_cursor *cursor)
{
    do {
        struct pl_variable v = {.line = p->at->line, .is_argument = true};

        TRY_RETURN(take_new_name(p, &v.name));
        TRY_RETURN(parse_type(p, &v));
        TRY_RETURN(pl_add_variable(p, v, NULL));
        cursor->arg_count++;
    } while (pl_take(p, ","));
    return pl_expect(p, ")");
}

static status parse_cursor(struct pl_parser *p, struct pl_variable v)
{
    const struct pl_name *outer = p->scope;
    struct pl_cursor     *cursor = ARENA_NEW(p->a, struct pl_cursor);

    cursor->options = pl_take_scroll(p);
    cursor->first_arg = (int)p->program->variable_count;
    TRY_RETURN(pl_expect(p, "cursor"));
    pl_open_scope(p, v.name, NULL);
    if (pl_take(p, "("))
        TRY_RETURN(parse_cursor_arguments(p, cursor));
    if (!pl_take(p, "is"))
        TRY_RETURN(pl_expect(p, "for"));
    TRY_RETURN(pl_parse_sql(p, "; ", &cursor->query));
    p->scope = outer;
    v.type = OID_REFCURSOR;
    v.typmod = -1;
    v.cursor = cursor;
    return pl_add_variable(p, v, NULL);
}

static status parse_variable(struct pl_parser *p, struct pl_variable v)
{
    v.is_constant = pl_take(p, "constant");
    TRY_RETURN(parse_type(p, &v));
    if (pl_take(p, "collate"))
        TRY_RETURN(parse_collation(p, &v));
    v.is_not_null = pl_take(p, "not");
    if (v.is_not_null)
        TRY_RETURN(pl_expect(p, "null"));
    if (pl_take(p, ":=") || pl_take(p, "=") || pl_take(p, "default")) {
        TRY_RETURN(pl_parse_expression(p, "; ", type_is_record(v.type) ? 0 : v.type, &v.initial));
        v.initial->source.result_typmod = v.typmod;
    }
    if (v.is_not_null && v.initial == NULL)
        return pl_refuse(p, p->at, ST_NULL_NOT_ALLOWED,
                         "variable \"%s\" must have a default value, since it's declared NOT NULL",
                         v.name);
    return pl_add_variable(p, v, NULL);
}

static status parse_declaration(struct pl_parser *p)
{
    struct pl_variable v = {.line = p->at->line};

    if (pl_is(p->at, "<<"))
        return pl_refuse(p, p->at, ST_SYNTAX_ERROR,
                         "block label must be placed before DECLARE, not after");
    TRY_RETURN(take_new_name(p, &v.name));
    if (pl_take(p, "alias")) {
        TRY_RETURN(pl_expect(p, "for"));
        return parse_alias(p, v.name);
    }
    return pl_is_any(p->at, "cursor scroll no ") ? parse_cursor(p, v) : parse_variable(p, v);
}

status pl_parse_declarations(struct pl_parser *p)
{
    while (!pl_is(p->at, "begin")) {
        if (pl_take(p, "declare"))
            continue;
        TRY_RETURN(parse_declaration(p));
        TRY_RETURN(pl_expect(p, ";"));
        TRY_RETURN(sql_maybe_yield(p->c));
    }
    return STATUS_OK;
}
