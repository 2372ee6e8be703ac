/* Binds names and $n that refer to a routine's variables. */
#include "sql/bind/expressions/indirection.h"
#include "sql/bind/routines/routine_internal.h"
#include "sql/types/container/record.h"

enum { NAMES_MAX = 4, VARIABLES_MAX = 65535 };

static struct record_shape *copy_shape(struct arena *a, const struct record_shape *from)
{
    struct record_shape *to = ARENA_NEW(a, struct record_shape);

    *to = (struct record_shape){.type = from->type,
                                .count = from->count,
                                .names = ARENA_ARRAY(a, const char *, from->count + 1),
                                .types = ARENA_ARRAY(a, uint32_t, from->count + 1),
                                .typmods = ARENA_ARRAY(a, int32_t, from->count + 1),
                                .collations = ARENA_ARRAY(a, uint32_t, from->count + 1)};
    for (size_t i = 0; i < from->count; i++) {
        to->names[i] =
            from->names != NULL ? arena_strdup(a, from->names[i]) : arena_printf(a, "f%zu", i + 1);
        to->types[i] = from->types[i];
        to->typmods[i] = from->typmods != NULL ? from->typmods[i] : -1;
        to->collations[i] = from->collations != NULL ? from->collations[i] : 0;
    }
    return to;
}

static status position_of(struct binder *b, const struct variable *v, size_t *out)
{
    struct bind_variables *all = b->variables;

    for (*out = 0; *out < all->count; ++*out)
        if (all->used[*out].slot == v->slot)
            return STATUS_OK;
    if (all->count == VARIABLES_MAX)
        return status_new(ST_LIMIT_EXCEEDED, "a statement can use at most %d variables",
                          VARIABLES_MAX);
    ARENA_GROW(b->a, all->used, all->count, all->capacity);
    all->used[all->count] = *v;
    all->used[all->count++].shape =
        v->type == OID_RECORD && v->shape != NULL ? copy_shape(b->a, v->shape) : NULL;
    return STATUS_OK;
}

/* A record becomes ROW(...), so that its fields are known. */
static status constant_of(struct binder *b, const struct variable *v, struct expr **e)
{
    const struct record_shape *shape;
    struct record_view         row;
    struct value               value;

    TRY_RETURN(b->variables->read(b->variables->frame, v->slot, &value));
    (*e)->kind = EXPR_CONST;
    (*e)->constant.is_null = value.null;
    if (!value.null)
        (*e)->constant.value = datum_copy(b->a, type_by_oid(v->type), value.datum);
    if (value.null || v->type != OID_RECORD || v->shape == NULL)
        return STATUS_OK;
    TRY_RETURN(record_open((*e)->constant.value.s, &row));
    if (row.count != v->shape->count)
        return STATUS_OK;
    *e = expr_new(b->a, EXPR_ROW, OID_RECORD, -1, (*e)->location);
    shape = copy_shape(b->a, v->shape);
    (*e)->list.names = shape->names;
    (*e)->list.args = ARENA_ARRAY(b->a, struct expr *, row.count + 1);
    for (const struct type *t; record_next(&row, &t, &value.datum, &value.null);) {
        struct expr *field =
            value.null ? expr_null(b->a, t->oid, -1) : expr_const(b->a, t->oid, value.datum, -1);

        if (shape->collations[(*e)->list.count] != 0)
            field->collation = shape->collations[(*e)->list.count];
        (*e)->list.args[(*e)->list.count++] = field;
    }
    return STATUS_OK;
}

static status expr_of(struct binder *b, const struct variable *v, int location, struct expr **out)
{
    size_t position = (size_t)v->slot;

    if (type_by_oid(v->type) == NULL)
        return status_new(ST_UNDEFINED_OBJECT, "type with OID %u does not exist", v->type);
    *out = expr_new(b->a, EXPR_PARAM, v->type, v->typmod, location);
    if ((*out)->collation != 0 && v->collation != 0)
        (*out)->collation = v->collation;
    if (b->variables->read != NULL)
        return constant_of(b, v, out);
    if (!b->variables->keeps_numbers) {
        TRY_RETURN(position_of(b, v, &position));
        (*out)->param.shape = b->variables->used[position].shape;
    }
    (*out)->param.number = (int)position + 1;
    (*out)->param.is_variable = b->variables->stored == NULL;
    return STATUS_OK;
}

status variable_by_name(struct scope *s, const PgQuery__ColumnRef *r, struct expr **out)
{
    const struct bind_variables *all = s->b->variables;
    bool                         has_star = r->fields[r->n_fields - 1]->node_case == NODE(A_STAR);
    size_t                       count = r->n_fields - has_star;
    const char                  *names[NAMES_MAX];
    struct variable              v = {0};

    *out = NULL;
    if (count == 0 || count > NAMES_MAX)
        return STATUS_OK;
    for (size_t i = 0; i < count; i++)
        names[i] = node_string(r->fields[i]);
    TRY_RETURN(binder_at(s->b, r->location,
                         all->finder->by_name(all->frame, all->scope, names, count, &v)));
    if (v.name_count == 0 || ((has_star || v.name_count < count) && !type_is_record(v.type)))
        return STATUS_OK;
    TRY_RETURN(expr_of(s->b, &v, r->location, out));
    for (size_t i = v.name_count; i < count; i++)
        TRY_RETURN(bind_field(s, *out, names[i], out));
    return STATUS_OK;
}

/* Whether the name is a variable too, without making it a parameter. */
static bool is_variable(struct scope *s, const PgQuery__ColumnRef *r)
{
    size_t       used = s->b->variables->count;
    struct expr *e;
    status       st = variable_by_name(s, r, &e);
    bool         is_one = st_ok(st) && e != NULL;

    st_clear(st);
    s->b->variables->count = used;
    return is_one;
}

status variable_or_column(struct scope *s, const PgQuery__ColumnRef *r, status st,
                          struct expr **out)
{
    enum status_code code = status_code(st);
    status           own;

    if (st_ok(st) && s->b->variables->conflict == VARIABLE_ERROR && is_variable(s, r))
        return binder_at(
            s->b, r->location,
            status_detail(status_new(ST_AMBIGUOUS_COLUMN, "column reference \"%s\" is ambiguous",
                                     names_join(s->b->a, r->fields, r->n_fields)),
                          "It could refer to either a PL/pgSQL variable or a table column."));
    if (code != ST_UNDEFINED_COLUMN && code != ST_UNDEFINED_TABLE &&
        code != ST_FEATURE_NOT_SUPPORTED)
        return st;
    own = variable_by_name(s, r, out);
    if (st_ok(own) && *out == NULL)
        return st;
    st_clear(st);
    return own;
}

status variable_by_number(struct scope *s, const PgQuery__ParamRef *r, struct expr **out)
{
    const struct bind_variables *all = s->b->variables;
    struct variable              v = {0};

    TRY_RETURN(binder_at(s->b, r->location,
                         all->finder->by_number(all->frame, all->scope, r->number, &v)));
    if (v.name_count == 0)
        return binder_at(
            s->b, r->location,
            status_new(ST_UNDEFINED_PARAMETER, "there is no parameter $%d", r->number));
    return expr_of(s->b, &v, r->location, out);
}

/* Elements of a user's type stay with their array, which follows changes of that type. */
static bool is_element_of_variables(const struct expr *e)
{
    return e->kind == EXPR_SUBSCRIPT && !e->subscript.is_slice && e->subscript.count == 1 &&
           e->subscript.array->kind == EXPR_PARAM && e->subscript.upper[0]->kind == EXPR_PARAM &&
           e->type < OID_FIRST_USER && !type_is_record(e->type) &&
           type_by_oid(e->type)->array_oid == e->subscript.array->type;
}

status variable_element(struct binder *b, size_t used_before, struct expr **e)
{
    struct bind_variables *all = b->variables;
    struct variable v = {.type = (*e)->type, .typmod = (*e)->typmod, .collation = (*e)->collation};

    if (all->finder->element_slot == NULL || all->read != NULL || all->keeps_numbers ||
        !is_element_of_variables(*e))
        return STATUS_OK;
    v.slot = all->finder->element_slot(all->frame,
                                       all->used[(*e)->subscript.array->param.number - 1].slot,
                                       all->used[(*e)->subscript.upper[0]->param.number - 1].slot);
    if (v.slot < 0)
        return STATUS_OK;
    all->count = used_before;
    return expr_of(b, &v, (*e)->location, e);
}

/* ---- whole statements ---- */

void variables_begin(struct binder *b)
{
    const struct stored_query *stored;
    struct table_desc         *as_view;

    b->variables =
        b->params != NULL && b->params->variables != NULL ? b->params->variables : b->c->variables;
    if (b->variables == NULL || (stored = b->variables->stored) == NULL)
        return;
    b->view = as_view = ARENA_NEW(b->a, struct table_desc);
    *as_view = (struct table_desc){.name = "",
                                   .view_text = stored->text,
                                   .source_count = stored->source_count,
                                   .sources = stored->sources};
}

/* The single target of `q` is assigned to a part of a variable. Make it yield the whole new
 * value. */
static status assign(struct binder *b, struct query *q)
{
    const struct bind_variables *all = b->variables;
    struct scope                *s = scope_new(b, NULL, QUERY_SELECT);
    PgQuery__ResTarget           target = *all->target;
    const char                  *names[NAMES_MAX] = {target.name};
    struct variable              v = {0};
    struct expr                 *before;
    size_t                       visible = 0;

    for (size_t i = 0; i < q->target_count; i++)
        visible += !q->targets[i].hidden;
    if (visible != 1)
        return status_new(ST_SYNTAX_ERROR, "assignment source returned %zu columns", visible);
    for (size_t i = 1; i < all->target_names; i++)
        names[i] = node_string(target.indirection[i - 1]);
    TRY_RETURN(all->finder->by_name(all->frame, all->scope, names, all->target_names, &v));
    if (v.name_count != all->target_names)
        return status_new(ST_SYNTAX_ERROR, "\"%s\" is not a known variable", target.name);
    TRY_RETURN(expr_of(b, &v, target.location, &before));
    target.indirection += v.name_count - 1;
    target.n_indirection -= v.name_count - 1;
    s->q = q;
    s->clause = CLAUSE_UPDATE;
    b->converts_by_text = true;
    if (target.n_indirection == 0)
        return coerce_to_target(b, q->targets[0].expr, v.type, v.typmod, CAST_ASSIGNMENT, true, -1,
                                &q->targets[0].expr);
    return bind_assigned_part(s,
                              &(struct column_desc){.name = names[v.name_count - 1],
                                                    .type = v.type,
                                                    .typmod = v.typmod,
                                                    .collation = before->collation},
                              &target, before, q->targets[0].expr, &q->targets[0].expr);
}

status variables_end(struct binder *b, struct query *q)
{
    if (b->variables->stored != NULL)
        use_current_names(b);
    if (b->variables->target != NULL)
        TRY_RETURN(assign(b, q));
    if (b->params == NULL || b->params->variables == NULL)
        return STATUS_OK;
    b->params->count = b->variables->count;
    b->params->types = ARENA_ARRAY(b->a, uint32_t, b->variables->count + 1);
    for (size_t i = 0; i < b->variables->count; i++)
        b->params->types[i] = b->variables->used[i].type;
    return STATUS_OK;
}

status bind_atomic_statement(struct sql_context *c, struct arena *a, const PgQuery__Node *node,
                             const char *text, struct bind_variables *variables, struct query **out)
{
    struct bind_params  params = {.variables = variables};
    struct binder       b = {.c = c, .a = a, .params = &params, .leaves_views = true};
    struct parse_result parsed;

    b.text = slice_cstr(node != NULL ? text : variables->stored->text);
    if (node == NULL) {
        TRY_RETURN(parse_statements_as(c, GRAMMAR_STORED, a, b.text, &parsed));
        if (parsed.count != 1)
            return status_new(ST_CORRUPT, "the body of a function cannot be read");
        node = parsed.statements[0].node;
    }
    variables->keeps_numbers = true;
    variables_begin(&b);
    TRY_RETURN(bind_query_node(&b, NULL, node, false, CLAUSE_OTHER, out));
    TRY_RETURN(rule_finish_statement(&b, node, *out));
    TRY_RETURN(variables_end(&b, *out));
    return arena_check(a);
}

/* ---- the inputs of a routine ---- */

static void describe_input(const struct routine_inputs *in, size_t position, int slot, size_t names,
                           struct variable *out)
{
    *out = (struct variable){.slot = slot,
                             .type = in->types != NULL ? in->types[position]
                                                       : in->desc->args[position].type,
                             .typmod = -1,
                             .collation = in->collation,
                             .name_count = names};
}

static void find_input(const struct routine_inputs *in, const char *name, int number, size_t names,
                       struct variable *out)
{
    int slot = 0;

    for (size_t i = 0; i < in->desc->arg_count && out->name_count == 0; i++) {
        const struct routine_arg *arg = &in->desc->args[i];

        if (!arg_is_input(arg))
            continue;
        if (name != NULL ? arg->name != NULL && strcmp(arg->name, name) == 0 : slot + 1 == number)
            describe_input(in, i, slot, names, out);
        slot++;
    }
}

static status input_by_name(void *frame, const void *scope, const char *const *names, size_t count,
                            struct variable *out)
{
    const struct routine_inputs *in = scope;

    (void)frame;
    if (count > 1 && strcmp(names[0], in->name) == 0)
        find_input(in, names[1], 0, 2, out);
    find_input(in, names[0], 0, 1, out);
    return STATUS_OK;
}

static status input_by_number(void *frame, const void *scope, int number, struct variable *out)
{
    (void)frame;
    find_input(scope, NULL, number, 1, out);
    return STATUS_OK;
}

const struct variable_finder input_finder = {input_by_name, input_by_number, NULL};
