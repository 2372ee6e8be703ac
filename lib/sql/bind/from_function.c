/* Functions in FROM, alone or in ROWS FROM, and their result columns. */
#include "sql/bind/bind_internal.h"
#include "sql/bind/expressions/collate.h"
#include "sql/types/container/record.h"
#include "sql/types/user.h"

static const char *function_name(const PgQuery__Node *n)
{
    if (n->node_case == NODE(FUNC_CALL))
        return node_string(n->func_call->funcname[n->func_call->n_funcname - 1]);
    return target_name(n);
}

/* One of the functions of a FROM item. */
struct from_function {
    const PgQuery__Node       *written;
    PgQuery__Node *const      *definitions; /* AS (a int, b text) */
    size_t                     definition_count;
    const char                *name;
    struct expr               *call;
    const struct record_shape *shape; /* of the records that it returns; NULL: it returns none */
    struct function_item       item;
};

/* The function whose OUT parameters name the columns, or NULL. */
static const struct function *with_out_columns(const struct expr *call)
{
    return (call->kind == EXPR_CALL || call->kind == EXPR_SET_CALL) &&
                   call->call.fn->column_count > 0
               ? call->call.fn
               : NULL;
}

static status syntax_error(struct scope *s, int location, const char *message)
{
    return binder_at(s->b, location, status_new(ST_SYNTAX_ERROR, "%s", message));
}

/* ---- columns ---- */

static void describe_column(struct binder *b, const struct from_function *f, size_t i,
                            const char *own_name, struct table_ref *t, size_t at)
{
    const struct function *fn = with_out_columns(f->call);

    if (f->shape != NULL) {
        t->column_names[at] = f->shape->names[i];
        t->column_types[at] = f->shape->types[i];
        t->column_typmods[at] = f->shape->typmods[i];
    } else {
        bool is_one = f->item.column_count == 1;

        t->column_names[at] = fn != NULL ? fn->column_names[i] : own_name;
        t->column_types[at] = is_one ? f->call->type : set_call_column_type(f->call, i);
        t->column_typmods[at] = is_one ? f->call->typmod : -1;
    }
    t->column_collations[at] =
        f->shape != NULL && f->shape->collations != NULL && f->shape->collations[i] != 0
            ? f->shape->collations[i]
            : expr_new(b->a, EXPR_CONST, t->column_types[at], -1, -1)->collation;
    if (t->column_collations[at] != 0 && f->shape == NULL &&
        (f->call->collation > OID_COLLATION_POSIX ||
         (f->item.column_count == 1 && output_collation(f->call) == OID_COLLATION_C)))
        t->column_collations[at] = output_collation(f->call);
}

/* The columns of all functions in turn, then the ordinality. */
static struct table_ref *functions_table(struct scope *s, const struct from_function *f,
                                         size_t count, size_t columns,
                                         const PgQuery__RangeFunction *r)
{
    struct table_ref *t =
        table_ref_new(s->b, TABLE_REF_FUNCTION, f[0].name, columns + r->ordinality);
    struct function_item *items = ARENA_ARRAY(s->b->a, struct function_item, count);

    for (size_t i = 0, at = 0; i < count; i++) {
        /* A function with one unnamed column: the column gets the table's name. */
        const char *name = count == 1 && r->alias != NULL ? r->alias->aliasname : f[i].name;

        items[i] = f[i].item;
        for (size_t k = 0; k < f[i].item.column_count; k++)
            describe_column(s->b, &f[i], k, name, t, at++);
    }
    if (r->ordinality) {
        t->column_names[columns] = "ordinality";
        t->column_types[columns] = OID_INT8;
        t->column_typmods[columns] = -1;
    }
    t->function_items = items;
    t->with_ordinality = r->ordinality;
    return t;
}

/* ---- column definition lists ---- */

static status define_column(struct scope *s, const PgQuery__ColumnDef *def,
                            struct record_shape *shape)
{
    size_t at = shape->count++;

    if (def->type_name->setof)
        return status_new(ST_INVALID_TABLE_DEFINITION, "column \"%s\" cannot be declared SETOF",
                          def->colname);
    for (size_t i = 0; i < at; i++)
        if (strcmp(shape->names[i], def->colname) == 0)
            return status_new(ST_DUPLICATE_COLUMN, "column name \"%s\" specified more than once",
                              def->colname);
    shape->names[at] = def->colname;
    TRY_RETURN(bind_type(s->b, def->type_name, &shape->types[at], &shape->typmods[at]));
    if (type_by_oid(shape->types[at])->kind == 'p' && shape->types[at] != OID_RECORD &&
        shape->types[at] != OID_RECORD_ARRAY)
        return status_new(ST_INVALID_TABLE_DEFINITION, "column \"%s\" has pseudo-type %s",
                          def->colname, type_text(s->b, shape->types[at]));
    if (def->coll_clause == NULL)
        return STATUS_OK;
    return bind_collation(s->b, def->coll_clause->collname, def->coll_clause->n_collname,
                          def->coll_clause->location, &shape->collations[at]);
}

static status define_columns(struct scope *s, struct from_function *f)
{
    struct arena        *a = s->b->a;
    struct record_shape *shape = ARENA_NEW(a, struct record_shape);
    int                  location = f->definitions[0]->column_def->location;

    if (f->shape != NULL)
        return syntax_error(s, location,
                            "a column definition list is redundant for a function returning a "
                            "named composite type");
    if (f->call->type != OID_RECORD)
        return syntax_error(
            s, location,
            "a column definition list is only allowed for functions returning \"record\"");
    if (with_out_columns(f->call) != NULL)
        return syntax_error(
            s, location,
            "a column definition list is redundant for a function with OUT parameters");
    if (f->definition_count > TARGETS_MAX)
        return status_new(ST_TOO_MANY_COLUMNS,
                          "column definition lists can have at most %d entries", TARGETS_MAX);
    shape->type = OID_RECORD;
    shape->names = ARENA_ARRAY(a, const char *, f->definition_count);
    shape->types = ARENA_ARRAY(a, uint32_t, f->definition_count);
    shape->typmods = ARENA_ARRAY(a, int32_t, f->definition_count);
    shape->collations = ARENA_ARRAY(a, uint32_t, f->definition_count);
    for (size_t i = 0; i < f->definition_count; i++)
        TRY_RETURN(define_column(s, f->definitions[i]->column_def, shape));
    f->shape = f->item.defined = shape;
    if (f->call->kind == EXPR_CALL || f->call->kind == EXPR_SET_CALL)
        f->call->call.shape = shape;
    return STATUS_OK;
}

/* ---- the functions ---- */

static bool find_set_call(struct expr **child, void *found)
{
    *(struct expr **)found = expr_find(*child, EXPR_SET_CALL);
    return *(struct expr **)found == NULL;
}

static status bind_from_function(struct scope *s, struct from_function *f)
{
    struct expr           *inner = NULL;
    const struct function *fn;

    f->name = function_name(f->written);
    TRY_RETURN(bind_expr(s, f->written, &f->call));
    (void)expr_walk_children(f->call, find_set_call, &inner);
    if (inner != NULL)
        return binder_at(s->b, inner->location,
                         status_new(ST_FEATURE_NOT_SUPPORTED,
                                    "set-returning functions must appear at top level of FROM"));
    if (f->call->type == OID_UNKNOWN)
        TRY_RETURN(coerce_type(s->b, f->call, OID_TEXT, -1, CAST_IMPLICIT, true, -1, &f->call));
    if (f->call->collation != 0)
        TRY_RETURN(common_collation(s->b, &f->call, 1, true, &(uint32_t){0}));
    fn = with_out_columns(f->call);
    TRY_RETURN(record_shape_of(s->b->c, s->b->a, f->call->type, &f->shape));
    if (f->definition_count > 0)
        TRY_RETURN(define_columns(s, f));
    if (f->call->type == OID_RECORD && fn == NULL && f->shape == NULL)
        return syntax_error(
            s, f->call->location,
            "a column definition list is required for functions returning \"record\"");
    f->item.column_count = f->shape != NULL ? f->shape->count : fn != NULL ? fn->column_count : 1;
    f->item.unpacks = f->shape != NULL || (f->item.column_count > 1 && f->call->kind == EXPR_CALL);
    return STATUS_OK;
}

/* The column definition list inside ROWS FROM, or NULL. */
static const PgQuery__List *own_definitions(const PgQuery__List *item)
{
    return item->n_items > 1 && item->items[1]->node_case == NODE(LIST) ? item->items[1]->list
                                                                        : NULL;
}

/* unnest(a, b) in FROM means ROWS FROM (unnest(a), unnest(b)). */
static bool is_unnest_of_several(const PgQuery__List *item)
{
    const PgQuery__Node *n = item->items[0];

    return n->node_case == NODE(FUNC_CALL) && n->func_call->n_args > 1 &&
           n->func_call->n_funcname == 1 && !n->func_call->func_variadic &&
           strcmp(function_name(n), "unnest") == 0 && own_definitions(item) == NULL;
}

static const PgQuery__Node *unnest_of_one(struct arena *a, const PgQuery__Node *several, size_t arg)
{
    PgQuery__FuncCall *call = ARENA_NEW(a, PgQuery__FuncCall);
    PgQuery__Node     *n = ARENA_NEW(a, PgQuery__Node);

    *call = *several->func_call;
    call->args = &several->func_call->args[arg];
    call->n_args = 1;
    *n = *several;
    n->func_call = call;
    return n;
}

static struct from_function *written_functions(struct arena *a, const PgQuery__RangeFunction *r,
                                               size_t *count)
{
    struct from_function *all = NULL;
    size_t                capacity = 0;

    *count = 0;
    for (size_t i = 0; i < r->n_functions; i++) {
        const PgQuery__List *item = r->functions[i]->list, *own = own_definitions(item);
        bool                 splits = is_unnest_of_several(item);

        for (size_t k = 0; k < (splits ? item->items[0]->func_call->n_args : 1); k++) {
            ARENA_GROW(a, all, *count, capacity);
            all[(*count)++] = (struct from_function){
                .written = splits ? unnest_of_one(a, item->items[0], k) : item->items[0],
                .definitions = own != NULL ? own->items : NULL,
                .definition_count = own != NULL ? own->n_items : 0};
        }
    }
    return all;
}

/* A list after the alias belongs to the only function. */
static status take_outer_definitions(struct scope *s, const PgQuery__RangeFunction *r,
                                     struct from_function *f, size_t count)
{
    int location = r->coldeflist[0]->column_def->location;

    if (count > 1)
        return syntax_error(
            s, location,
            r->is_rowsfrom
                ? "ROWS FROM() with multiple functions cannot have a column definition list"
                : "UNNEST() with multiple arguments cannot have a column definition list");
    if (f->definition_count > 0)
        return syntax_error(
            s, location, "multiple column definition lists are not allowed for the same function");
    if (r->ordinality)
        return status_hint(
            syntax_error(s, location,
                         "WITH ORDINALITY cannot be used with a column definition list"),
            "Put the column definition list inside ROWS FROM().");
    f->definitions = r->coldeflist;
    f->definition_count = r->n_coldeflist;
    return STATUS_OK;
}

/* ---- in a stored definition, whose composite types may have gained or lost fields ---- */

/* The fields of the function's type when the definition was stored; NULL: unknown. */
static const struct view_source *fields_then(const struct binder *b, const struct from_function *f)
{
    uint32_t relation = f->shape != NULL ? row_type_relation(f->shape->type) : 0;

    for (size_t i = 0; relation != 0 && i < b->view->source_count; i++)
        if (b->view->sources[i].oid == relation)
            return &b->view->sources[i];
    return NULL;
}

static bool alias_has(const PgQuery__Alias *alias, const char *name)
{
    for (size_t i = 0; i < alias->n_colnames; i++)
        if (strcmp(node_string(alias->colnames[i]), name) == 0)
            return true;
    return false;
}

/* The name of a new field must not hide one that the text uses. */
static PgQuery__Node *unused_name(struct arena *a, const PgQuery__Alias *alias, const char *field)
{
    PgQuery__Node *n = ARENA_NEW(a, PgQuery__Node);

    pg_query__node__init(n);
    n->node_case = NODE(STRING);
    n->string = ARENA_NEW(a, PgQuery__String);
    pg_query__string__init(n->string);
    n->string->sval = arena_strdup(a, field);
    for (unsigned i = 1; alias_has(alias, n->string->sval); i++)
        n->string->sval = arena_printf(a, "%s_%u", field, i);
    return n;
}

/* The definition lists all columns that existed then. Assign each name to the field that it
 * referred to. */
static const PgQuery__Alias *alias_of_today(const struct binder *b, const struct from_function *f,
                                            size_t count, size_t columns,
                                            const PgQuery__Alias *then)
{
    if (b->view == NULL || then == NULL || then->n_colnames == 0)
        return then;
    PgQuery__Alias *now = ARENA_NEW(b->a, PgQuery__Alias);
    size_t          at = 0;

    *now = *then;
    now->colnames = ARENA_ARRAY(b->a, PgQuery__Node *, columns + then->n_colnames);
    now->n_colnames = 0;
    if (slice_starts_with(slice_cstr(node_string(then->colnames[0])), SLICE_LIT(NAMES_WRITTEN)))
        now->colnames[now->n_colnames++] = then->colnames[at++];
    for (size_t i = 0; i < count; i++) {
        const struct view_source *source = fields_then(b, &f[i]);
        size_t                    k = 0, total = f[i].item.column_count;

        for (; source == NULL && k < total && at < then->n_colnames; k++)
            now->colnames[now->n_colnames++] = then->colnames[at++];
        for (size_t c = 0; source != NULL && c < source->column_count && at < then->n_colnames;
             c++) {
            if (k < total && (size_t)f[i].shape->numbers[k] == c + 1) {
                now->colnames[now->n_colnames++] = then->colnames[at];
                k++;
            }
            at += source->columns[c] != NULL;
        }
        for (; source != NULL && k < total; k++)
            now->colnames[now->n_colnames++] = unused_name(b->a, then, f[i].shape->names[k]);
    }
    while (at < then->n_colnames)
        now->colnames[now->n_colnames++] = then->colnames[at++];
    return now;
}

/* ---- the item ---- */

status bind_range_function(struct scope *s, const PgQuery__RangeFunction *r, struct from_node **out)
{
    bool                  saved = s->lateral_active;
    enum clause           saved_clause = s->clause;
    size_t                count, columns = 0;
    struct from_function *f = written_functions(s->b->a, r, &count);
    struct table_ref     *t;
    status                st = STATUS_OK;

    if (r->n_coldeflist > 0)
        TRY_RETURN(take_outer_definitions(s, r, f, count));
    s->lateral_active = true; /* functions in FROM are implicitly LATERAL */
    s->clause = CLAUSE_FROM_FUNCTION;
    for (size_t i = 0; i < count && st_ok(st); i++) {
        st = bind_from_function(s, &f[i]);
        columns += f[i].item.column_count;
    }
    s->lateral_active = saved;
    s->clause = saved_clause;
    TRY_RETURN(st);
    if (columns > TARGETS_MAX)
        return status_new(ST_TOO_MANY_COLUMNS, "functions in FROM can return at most %d columns",
                          TARGETS_MAX);
    t = functions_table(s, f, count, columns, r);
    t->function = f[0].call;
    if (count > 1) {
        t->several_functions = true;
        t->function = expr_new(s->b->a, EXPR_ROW, OID_RECORD, -1, -1);
        t->function->list.count = count;
        t->function->list.args = ARENA_ARRAY(s->b->a, struct expr *, count);
        for (size_t i = 0; i < count; i++)
            t->function->list.args[i] = f[i].call;
    }
    t->lateral = expr_has_columns(t->function, 0);
    TRY_RETURN(apply_alias(s->b, t, alias_of_today(s->b, f, count, columns, r->alias)));
    return add_to_from(s, t, out);
}

status add_table_function(struct scope *s, struct expr *call, const struct record_shape *shape,
                          const PgQuery__Alias *alias, struct from_node **out)
{
    struct binder    *b = s->b;
    struct table_ref *t = table_ref_new(b, TABLE_REF_FUNCTION, call->call.fn->name, shape->count);
    struct function_item *item = ARENA_NEW(b->a, struct function_item);

    for (size_t i = 0; i < shape->count; i++) {
        t->column_names[i] = shape->names[i];
        t->column_types[i] = shape->types[i];
        t->column_typmods[i] = shape->typmods[i];
        t->column_collations[i] = expr_null(b->a, shape->types[i], -1)->collation;
    }
    *item = (struct function_item){.column_count = shape->count, .unpacks = true};
    call->call.shape = shape;
    t->function_items = item;
    t->function = call;
    t->lateral = expr_has_columns(call, 0);
    TRY_RETURN(apply_alias(b, t, alias));
    return add_to_from(s, t, out);
}
