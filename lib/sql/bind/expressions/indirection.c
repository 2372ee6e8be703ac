#include "sql/bind/expressions/indirection.h"

#include "sql/bind/routines/routine_internal.h"
#include "sql/catalog/named/types.h"
#include "sql/types/container/array.h"
#include "sql/types/container/container.h"
#include "sql/types/user.h"

/* ---- subscripts ---- */

static status bind_json_key(struct binder *b, struct expr *e, struct expr **out)
{
    uint32_t integer = OID_INT4, text = OID_TEXT;
    bool     is_text = can_coerce(b, 1, &e->type, &text, CAST_IMPLICIT);

    if (e->type != OID_UNKNOWN && is_text == can_coerce(b, 1, &e->type, &integer, CAST_IMPLICIT))
        return binder_at(
            b, e->location,
            status_hint(status_new(ST_DATATYPE_MISMATCH, "subscript type %s is not supported",
                                   type_text(b, e->type)),
                        "jsonb subscript must be coercible to either integer or text."));
    return coerce_type(b, e, is_text ? text : integer, -1, CAST_IMPLICIT, true, -1, out);
}

static status bind_bound(struct scope *s, enum container_kind kind, const PgQuery__Node *n,
                         struct expr **out)
{
    bool         is_key = kind == CONTAINER_HSTORE;
    struct expr *e;

    if (n == NULL)
        return STATUS_OK;
    TRY_RETURN(bind_expr(s, n, &e));
    if (kind == CONTAINER_JSONB)
        return bind_json_key(s->b, e, out);
    TRY_RETURN(coerce_to_target(s->b, e, is_key ? OID_TEXT : OID_INT4, -1, CAST_ASSIGNMENT, true,
                                e->location, out));
    if (*out == NULL)
        return binder_at(s->b, e->location,
                         status_new(ST_DATATYPE_MISMATCH, "%s subscript must have type %s",
                                    is_key ? "hstore" : "array", is_key ? "text" : "integer"));
    return STATUS_OK;
}

static status check_form(struct binder *b, const struct expr *container, enum container_kind kind,
                         size_t count, bool is_slice)
{
    switch (kind) {
    case CONTAINER_NONE:
        return status_new(ST_DATATYPE_MISMATCH,
                          "cannot subscript type %s because it does not support subscripting",
                          type_text(b, container->type));
    case CONTAINER_ARRAY:
        if (count > ARRAY_DIMENSIONS_MAX)
            return status_new(ST_LIMIT_EXCEEDED,
                              "number of array dimensions (%zu) exceeds the maximum allowed (%d)",
                              count, ARRAY_DIMENSIONS_MAX);
        return STATUS_OK;
    case CONTAINER_JSONB:
        return is_slice
                   ? status_new(ST_DATATYPE_MISMATCH, "jsonb subscript does not support slices")
                   : STATUS_OK;
    case CONTAINER_HSTORE:
        return is_slice || count > 1
                   ? status_new(ST_FEATURE_NOT_SUPPORTED, "hstore allows only one subscript")
                   : STATUS_OK;
    default:
        return is_slice ? status_new(ST_FEATURE_NOT_SUPPORTED,
                                     "slices of fixed-length arrays not implemented")
                        : STATUS_OK;
    }
}

size_t count_subscripts(PgQuery__Node *const *steps, size_t count)
{
    size_t n = 0;

    while (n < count && steps[n]->node_case == NODE(A_INDICES))
        n++;
    return n;
}

status bind_subscripts(struct scope *s, struct expr *container, PgQuery__Node *const *steps,
                       size_t count, struct expr **out)
{
    struct binder      *b = s->b;
    struct expr        *e;
    uint32_t            part;
    bool                is_slice = false;
    enum container_kind kind;

    container = coerce_to_base(b, container);
    kind = container_kind_of(type_by_oid(container->type), &part);
    for (size_t i = 0; i < count; i++)
        is_slice |= steps[i]->a_indices->is_slice;
    TRY_RETURN(binder_at(b, container->location, check_form(b, container, kind, count, is_slice)));
    e = expr_new(b->a, EXPR_SUBSCRIPT, is_slice ? container->type : part,
                 kind == CONTAINER_ARRAY ? container->typmod : -1, container->location);
    if (is_slice && (e->type == OID_INT2VECTOR || e->type == OID_OIDVECTOR))
        e->type = type_by_oid(part)->array_oid;
    if (e->collation != 0 && container->collation != 0)
        e->collation = container->collation;
    e->subscript.array = container;
    e->subscript.is_slice = is_slice;
    e->subscript.count = count;
    e->subscript.lower = ARENA_ARRAY(b->a, struct expr *, count);
    e->subscript.upper = ARENA_ARRAY(b->a, struct expr *, count);
    for (size_t i = 0; i < count; i++) {
        const PgQuery__AIndices *n = steps[i]->a_indices;

        TRY_RETURN(bind_bound(s, kind, n->lidx, &e->subscript.lower[i]));
        TRY_RETURN(bind_bound(s, kind, n->uidx, &e->subscript.upper[i]));
        if (is_slice && !n->is_slice) /* among slices [n] is [1:n] */
            e->subscript.lower[i] = expr_const(b->a, OID_INT4, (datum){.i = 1}, -1);
    }
    *out = e;
    return STATUS_OK;
}

/* ---- determining a record's fields ---- */

/* A query and its enclosing queries. Levels below the binder's scopes are already bound. */
struct level {
    const struct query *q;
    const struct level *parent;
};

static const struct level *level_up(const struct level *l, int levels)
{
    while (levels-- > 0 && l != NULL)
        l = l->parent;
    return l;
}

static const struct level *levels_of_scope(struct scope *s)
{
    struct level *first = ARENA_NEW(s->b->a, struct level), *last = first;

    for (first->q = s->q; (s = s->parent) != NULL; last->q = s->q) {
        struct level *next = ARENA_NEW(s->b->a, struct level);

        last->parent = next;
        last = next;
    }
    return first;
}

/* Output `column` (from 1) of `q`, which is nested in *level and becomes the new *level; NULL:
 * unknown. */
static const struct expr *output_of(struct arena *a, const struct level **level,
                                    const struct query *q, int column)
{
    struct level *inner = ARENA_NEW(a, struct level);

    *inner = (struct level){q, *level};
    *level = inner;
    for (size_t i = 0; q != NULL && i < q->target_count; i++)
        if (!q->targets[i].hidden && --column == 0)
            return q->targets[i].expr;
    return NULL;
}

/* One step towards the expression that builds a record; NULL: there is none. */
static const struct expr *source_of(struct arena *a, const struct level **level,
                                    const struct expr *e)
{
    const struct table_ref *t;

    if (e->kind == EXPR_SUBQUERY && e->subquery.kind == SUBQUERY_SCALAR)
        return output_of(a, level, e->subquery.query, 1);
    if (e->kind == EXPR_CASE && expr_is_row_of_join(e))
        return e->case_when.results[0];
    if (e->kind != EXPR_COLUMN || e->column.column <= 0 ||
        (*level = level_up(*level, e->column.levels_up)) == NULL)
        return NULL;
    t = (*level)->q->tables[e->column.table];
    if (t->kind == TABLE_REF_SUBQUERY)
        return output_of(a, level, t->query, e->column.column);
    if (t->kind != TABLE_REF_CTE || (*level = level_up(*level, t->cte_levels_up)) == NULL)
        return NULL;
    return output_of(a, level, (*level)->q->ctes[t->cte].query, e->column.column);
}

static struct record_shape *shape_new(struct arena *a, size_t capacity)
{
    struct record_shape *shape = ARENA_NEW(a, struct record_shape);

    *shape = (struct record_shape){.type = OID_RECORD,
                                   .names = ARENA_ARRAY(a, const char *, capacity + 1),
                                   .types = ARENA_ARRAY(a, uint32_t, capacity + 1),
                                   .typmods = ARENA_ARRAY(a, int32_t, capacity + 1),
                                   .collations = ARENA_ARRAY(a, uint32_t, capacity + 1)};
    return shape;
}

static void shape_add(struct record_shape *shape, const char *name, uint32_t type, int32_t typmod,
                      uint32_t collation)
{
    shape->collations[shape->count] = collation;
    shape->names[shape->count] = name;
    shape->types[shape->count] = type;
    shape->typmods[shape->count++] = typmod;
}

static const struct record_shape *shape_of_entry(struct arena *a, const struct table_ref *t)
{
    struct record_shape *shape = shape_new(a, t->column_count);

    for (size_t i = 0; i < t->column_count; i++)
        if (t->column_names[i] != NULL)
            shape_add(shape, t->column_names[i], t->column_types[i], t->column_typmods[i],
                      t->column_collations[i]);
    return shape;
}

static const struct record_shape *shape_of_row(struct arena *a, const struct expr *e)
{
    struct record_shape *shape = shape_new(a, e->list.count);

    for (size_t i = 0; i < e->list.count; i++)
        shape_add(shape, e->list.names != NULL ? e->list.names[i] : arena_printf(a, "f%zu", i + 1),
                  e->list.args[i]->type, e->list.args[i]->typmod, e->list.args[i]->collation);
    return shape;
}

static const struct record_shape *shape_of_call(struct arena *a, const struct expr *e)
{
    const struct function *f = e->call.fn;
    struct record_shape   *shape = shape_new(a, f->column_count);

    for (size_t i = 0; i < f->column_count; i++)
        shape_add(shape, f->column_names[i], set_call_column_type(e, i), -1, 0);
    return f->column_count > 0 ? shape : e->call.shape;
}

/* The fields that `e` itself determines; NULL: none. */
static const struct record_shape *own_shape(struct arena *a, const struct level *level,
                                            const struct expr *e)
{
    if (e->kind == EXPR_ROW)
        return shape_of_row(a, e);
    if (e->kind == EXPR_CALL || e->kind == EXPR_SET_CALL)
        return shape_of_call(a, e);
    if (e->kind == EXPR_PARAM)
        return e->param.shape;
    if (e->kind == EXPR_COLUMN && e->column.column == 0)
        return shape_of_entry(a, level_up(level, e->column.levels_up)->q->tables[e->column.table]);
    return NULL;
}

status expr_fields(struct scope *s, const struct expr *e, const struct record_shape **out)
{
    struct arena       *a = s->b->a;
    const struct level *level;

    TRY_RETURN(record_shape_of(s->b->c, a, e->type, out));
    if (e->type != OID_RECORD)
        return STATUS_OK;
    level = levels_of_scope(s);
    for (int steps = 0; e != NULL && *out == NULL && steps < BIND_DEPTH_MAX; steps++) {
        *out = own_shape(a, level, e);
        e = source_of(a, &level, e);
    }
    return STATUS_OK;
}

struct type_walk {
    struct binder      *b;
    const struct level *level;
    field_type_fn      *fn;
    void               *arg;
    size_t             *steps_left; /* the paths through WITH queries may double with each one */
    status              st;
};

static status walk_field_types(struct type_walk w, const struct expr *e);

static bool walk_operand_types(struct expr **child, void *ctx)
{
    struct type_walk *w = ctx;

    if ((*child)->type == OID_RECORD || (*child)->type == OID_RECORD_ARRAY)
        w->st = walk_field_types(*w, *child);
    return st_ok(w->st);
}

static status walk_operand_queries(struct type_walk w, const struct set_op *op, int column)
{
    const struct query  *queries[] = {op->left_query, op->right_query};
    const struct set_op *ops[] = {op->left_op, op->right_op};

    TRY_RETURN(sql_check_stack(w.b->c));
    for (size_t i = 0; i < ARRAY_LEN(ops); i++) {
        struct type_walk   inner = w;
        const struct expr *e =
            ops[i] == NULL ? output_of(w.b->a, &inner.level, queries[i], column) : NULL;

        TRY_RETURN(ops[i] != NULL ? walk_operand_queries(w, ops[i], column)
                                  : walk_field_types(inner, e));
    }
    return STATUS_OK;
}

static status walk_field_types(struct type_walk w, const struct expr *e)
{
    if (e == NULL || e->type == OID_UNKNOWN)
        return STATUS_OK;
    if (e->type != OID_RECORD && e->type != OID_RECORD_ARRAY)
        return w.fn(w.b, e->type, w.arg);
    if (*w.steps_left == 0)
        return STATUS_OK;
    --*w.steps_left;
    TRY_RETURN(sql_check_stack(w.b->c));
    if (e->kind == EXPR_ROW || e->kind == EXPR_ARRAY) {
        for (size_t i = 0; i < e->list.count; i++)
            TRY_RETURN(walk_field_types(w, e->list.args[i]));
        return STATUS_OK;
    }
    if (e->kind == EXPR_CASE || e->kind == EXPR_COALESCE || e->kind == EXPR_AGGREGATE ||
        e->kind == EXPR_WINDOW || e->kind == EXPR_SUBSCRIPT) {
        (void)expr_walk_children((struct expr *)(uintptr_t)e, walk_operand_types, &w);
        return w.st;
    }
    if (e->kind == EXPR_COLUMN && e->column.column > 0 && e->column.levels_up == 0 &&
        w.level->q->set_op != NULL)
        return walk_operand_queries(w, w.level->q->set_op, e->column.column);
    const struct record_shape *fields = own_shape(w.b->a, w.level, e);

    for (size_t i = 0; fields != NULL && i < fields->count; i++)
        TRY_RETURN(w.fn(w.b, fields->types[i], w.arg));
    e = source_of(w.b->a, &w.level, e);
    return walk_field_types(w, e);
}

status expr_each_field_type(struct scope *s, const struct expr *e, field_type_fn *fn, void *arg)
{
    enum { STEPS_MAX = 10000 };

    return walk_field_types(
        (struct type_walk){s->b, levels_of_scope(s), fn, arg, &(size_t){STEPS_MAX}, STATUS_OK}, e);
}

void describe_whole_row(struct binder *b, const struct table_ref *t, struct expr *e)
{
    const char **names = shape_of_entry(b->a, t)->names;

    if (e->kind == EXPR_ROW)
        e->list.names = names;
    else if (t->table != NULL && relation_row_type(t->table) != 0)
        e->type = relation_row_type(t->table);
    else if (t->kind == TABLE_REF_FUNCTION && !t->with_ordinality && t->function_items->unpacks &&
             row_type_relation(t->function->type) != 0)
        e->type = t->function->type;
    else
        e->column.names = names;
}

/* ---- fields ---- */

/* (t).a reads the one column, and needs the privilege on that alone. NULL: `t` has no such
 * column. */
static struct expr *column_of_whole_row(struct scope *s, const struct expr *row, const char *name)
{
    const struct scope     *at = s;
    const struct table_ref *t;

    for (int i = 0; i < row->column.levels_up; i++)
        at = at->parent;
    t = at->q->tables[row->column.table];
    for (size_t i = 0; i < t->column_count; i++)
        if (t->column_names[i] != NULL && strcmp(t->column_names[i], name) == 0)
            return scope_item_column(s, &(struct scope_item){.table = row->column.table},
                                     (int)i + 1, row->column.levels_up, row->location);
    return NULL;
}

struct expr *field_at(struct binder *b, struct expr *record, const struct record_shape *shape,
                      size_t at)
{
    struct expr *e =
        expr_new(b->a, EXPR_FIELD, shape->types[at], shape->typmods[at], record->location);

    if (shape->collations != NULL && shape->collations[at] != 0)
        e->collation = shape->collations[at];
    e->field.record = record;
    e->field.position = (int)at;
    e->field.name = shape->names[at];
    e->field.shape = shape;
    return e;
}

static status no_such_field(struct binder *b, const struct expr *record, const char *name)
{
    if (record->type == OID_RECORD)
        return status_new(ST_UNDEFINED_COLUMN,
                          "could not identify column \"%s\" in record data type", name);
    if (type_is_record(record->type))
        return status_new(ST_UNDEFINED_COLUMN, "column \"%s\" not found in data type %s", name,
                          type_text(b, record->type));
    return status_new(ST_WRONG_OBJECT_TYPE,
                      "column notation .%s applied to type %s, which is not a composite type", name,
                      type_text(b, record->type));
}

/* A stored definition refers to a composite type's field by number, which RENAME does not
 * change. */
static bool is_field_named(const struct record_shape *shape, size_t at, const char *name)
{
    int number = shape->numbers != NULL ? stored_field_number(name) : 0;

    return number != 0 ? shape->numbers[at] == number : strcmp(shape->names[at], name) == 0;
}

status bind_field(struct scope *s, struct expr *record, const char *name, struct expr **out)
{
    const struct record_shape *shape;

    if (record->kind == EXPR_COLUMN && record->column.column == 0 &&
        (*out = column_of_whole_row(s, record, name)) != NULL)
        return STATUS_OK;
    TRY_RETURN(expr_fields(s, record, &shape));
    for (size_t i = 0; shape != NULL && i < shape->count; i++) {
        if (is_field_named(shape, i, name)) {
            *out = field_at(s->b, record, shape, i);
            return STATUS_OK;
        }
    }
    return binder_at(s->b, record->location, no_such_field(s->b, record, name));
}

/* x.f is also a way to write f(x). */
static status bind_field_or_call(struct scope *s, struct expr *record, const char *name,
                                 struct expr **out)
{
    status st = bind_field(s, record, name, out), other;

    if (status_code(st) != ST_UNDEFINED_COLUMN && status_code(st) != ST_WRONG_OBJECT_TYPE)
        return st;
    other = bind_dotted_call(s, name, record, out);
    if (status_code(other) == ST_UNDEFINED_FUNCTION) {
        st_clear(other);
        return st;
    }
    st_clear(st);
    return other;
}

/* The node without its last `left_out` steps. */
static status bind_steps(struct scope *s, const PgQuery__AIndirection *n, size_t left_out,
                         struct expr **out)
{
    size_t count = n->n_indirection - left_out;

    TRY_RETURN(bind_expr(s, n->arg, out));
    for (size_t i = 0, taken; i < count; i += MAX(taken, 1)) {
        PgQuery__Node *const *steps = n->indirection + i;

        if (i >= BIND_DEPTH_MAX)
            return status_new(ST_STATEMENT_TOO_COMPLEX, "stack depth limit exceeded");
        taken = count_subscripts(steps, count - i);
        if (taken > 0)
            TRY_RETURN(bind_subscripts(s, *out, steps, taken, out));
        else if (steps[0]->node_case == NODE(STRING))
            TRY_RETURN(bind_field_or_call(s, *out, node_string(steps[0]), out));
        else
            return binder_unsupported(s->b, (*out)->location,
                                      "row expansion via \"*\" is not supported here");
    }
    return STATUS_OK;
}

status bind_indirection(struct scope *s, const PgQuery__AIndirection *n, struct expr **out)
{
    size_t used = s->b->variables != NULL ? s->b->variables->count : 0;

    TRY_RETURN(bind_steps(s, n, 0, out));
    return s->b->variables != NULL ? variable_element(s->b, used, out) : STATUS_OK;
}

bool is_field_star(const PgQuery__Node *n)
{
    return n != NULL && n->node_case == NODE(A_INDIRECTION) &&
           n->a_indirection->indirection[n->a_indirection->n_indirection - 1]->node_case ==
               NODE(A_STAR);
}

/* The record is bound, and computed, once for each field. */
status bind_field_star(struct scope *s, const PgQuery__Node *n, struct expr ***exprs,
                       const char ***names, size_t *count)
{
    const struct record_shape *shape;
    struct expr               *record;

    TRY_RETURN(bind_steps(s, n->a_indirection, 1, &record));
    TRY_RETURN(expr_fields(s, record, &shape));
    if (shape == NULL)
        return record->type == OID_RECORD
                   ? status_new(ST_WRONG_OBJECT_TYPE, "record type has not been registered")
                   : status_new(ST_WRONG_OBJECT_TYPE, "type %s is not composite",
                                type_text(s->b, record->type));
    *exprs = ARENA_ARRAY(s->b->a, struct expr *, shape->count + 1);
    *names = shape->names;
    *count = shape->count;
    for (size_t i = 0; i < shape->count; i++) {
        if (i > 0)
            TRY_RETURN(bind_steps(s, n->a_indirection, 1, &record));
        (*exprs)[i] = field_at(s->b, record, shape, i);
    }
    return STATUS_OK;
}
