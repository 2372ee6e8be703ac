/* LANGUAGE SQL: a list of statements, of which the last supplies the result. */
#include "sql/catalog/named/types.h"
#include "sql/exec/op.h"
#include "sql/knobs.h"
#include "sql/routine/internal.h"
#include "sql/routine/row_layouts.h"

struct body {
    struct routine_inputs     inputs;
    size_t                   *positions; /* of each input among all arguments */
    size_t                    count;
    struct nested           **statements;
    const struct row_layouts *layouts; /* of the rows inside the inputs ... */
    uint64_t                  version; /* ... at this version of the catalog */
};

/* One running call. */
struct state {
    struct frame     *f;
    size_t            position; /* of the running statement */
    struct nested_run run;
    struct arena     *row;       /* until the next row */
    bool              is_judged; /* the columns have been checked */
    bool              is_whole;  /* the one column is the result, not its first field */
    bool              has_result;
};

/* ---- compiling ---- */

static status read_input(void *self, int slot, struct value *out)
{
    struct frame      *f = ((const struct state *)self)->f;
    const struct body *body = f->routine->compiled;
    size_t             at = body->positions[slot];

    *out = (struct value){f->args[at], f->arg_nulls[at], f->routine->arg_types[at], -1};
    if (body->layouts == NULL || body->version == catalog_version(f->c->catalog))
        return STATUS_OK;
    return row_layouts_convert(f, f->arena, body->layouts, false, out);
}

static status input_by_name(void *self, const void *scope, const char *const *names, size_t count,
                            struct variable *out)
{
    return input_finder.by_name(self, scope, names, count, out);
}

static status input_by_number(void *self, const void *scope, int number, struct variable *out)
{
    return input_finder.by_number(self, scope, number, out);
}

static const struct nested_variables inputs = {{input_by_name, input_by_number, NULL},
                                               .read = read_input};

static status add_statements(struct sql_context *c, struct routine *r, const char *text,
                             const struct stored_query *stored, size_t *capacity)
{
    struct body         *body = r->compiled;
    struct nested_source source = {
        .variables = &inputs, .scope = &body->inputs, .conflict = VARIABLE_COLUMN_WINS};
    struct parse_result parsed;

    TRY_RETURN(
        parse_statements_as(c, routine_grammar(r->desc), r->arena, slice_cstr(text), &parsed));
    for (size_t i = 0; i < parsed.count; i++) {
        struct parse_result own = {1, &parsed.statements[i]};
        slice               own_text = slice_cstr(text);

        if (!statement_is_plannable(own.statements[0].node)) { /* its handler may parse it again */
            own_text = slice_cstr(arena_cstr(r->arena, own.statements[0].text));
            TRY_RETURN(parse_statements_as(c, routine_grammar(r->desc), r->arena, own_text, &own));
        }
        ARENA_GROW(r->arena, body->statements, body->count, *capacity);
        body->statements[body->count++] =
            nested_of_node(c, r, own.statements[0].node, own_text, &source, stored);
    }
    return STATUS_OK;
}

static status compile(struct sql_context *c, struct routine *r)
{
    const struct routine_desc *d = r->desc;
    struct body               *body = r->compiled = ARENA_NEW(r->arena, struct body);
    size_t                     capacity = 0;

    body->inputs = (struct routine_inputs){r->name, d, r->arg_types,
                                           d->body_form == BODY_STRING ? r->collation : 0};
    body->version = catalog_version(c->catalog);
    for (size_t i = 0; i < d->arg_count; i++)
        TRY_RETURN(row_layouts_add_type(c, r->arena, r->arg_types[i], &body->layouts));
    body->positions = ARENA_ARRAY(r->arena, size_t, d->arg_count + 1);
    for (size_t i = 0, slot = 0; i < d->arg_count; i++)
        if (arg_is_input(&d->args[i]))
            body->positions[slot++] = i;
    for (size_t i = 0; i < d->statement_count; i++)
        TRY_RETURN(add_statements(c, r, d->statements[i].text, &d->statements[i], &capacity));
    return add_statements(c, r, d->body, NULL, &capacity);
}

/* ---- checking that the last statement matches the result type ---- */

static status mismatch(struct sql_context *c, struct arena *a, const struct routine *r,
                       const char *detail)
{
    return status_detail(status_new(ST_INVALID_FUNCTION_DEFINITION,
                                    "return type mismatch in function declared to return %s",
                                    catalog_type_format(c->catalog, a, r->result_type, -1)),
                         "%s", detail);
}

static status judge_fields(struct sql_context *c, struct arena *a, const struct routine *r,
                           const struct record_shape *shape, const struct result_column *columns,
                           size_t count)
{
    for (size_t i = 0; i < MIN(count, shape->count); i++)
        if (!type_is_assignable(c, a, columns[i].type, shape->types[i]))
            return mismatch(
                c, a, r,
                arena_printf(a, "Final statement returns %s instead of %s at column %zu.",
                             catalog_type_format(c->catalog, a, columns[i].type, -1),
                             catalog_type_format(c->catalog, a, shape->types[i], -1), i + 1));
    if (count == shape->count)
        return STATUS_OK;
    return mismatch(c, a, r,
                    count > shape->count ? "Final statement returns too many columns."
                                         : "Final statement returns too few columns.");
}

/* `columns` is NULL if the statement returns no rows. */
static status judge(struct sql_context *c, struct arena *a, const struct routine *r,
                    const struct record_shape *shape, const struct result_column *columns,
                    size_t count, bool *is_whole)
{
    if (columns == NULL)
        return mismatch(
            c, a, r,
            "Function's final statement must be SELECT or INSERT/UPDATE/DELETE RETURNING.");
    *is_whole = count == 1 && r->desc->kind != ROUTINE_PROCEDURE &&
                (columns[0].type == r->result_type ||
                 type_is_assignable(c, a, columns[0].type, r->result_type));
    if (*is_whole)
        return STATUS_OK;
    if (type_is_record(r->result_type))
        return shape != NULL ? judge_fields(c, a, r, shape, columns, count) : STATUS_OK;
    return mismatch(c, a, r,
                    count != 1
                        ? "Final statement must return exactly one column."
                        : arena_printf(a, "Actual return type is %s.",
                                       catalog_type_format(c->catalog, a, columns[0].type, -1)));
}

static const struct result_column *columns_of(struct arena *a, const struct query *q, size_t *count)
{
    const struct target  *targets = query_writes(q) ? q->returning : q->targets;
    size_t                total = query_writes(q) ? q->returning_count : q->target_count;
    struct result_column *columns = ARENA_ARRAY(a, struct result_column, total + 1);

    *count = 0;
    for (size_t i = 0; i < total; i++)
        if (!targets[i].hidden)
            columns[(*count)++].type = targets[i].expr->type;
    return query_writes(q) && total == 0 ? NULL : columns;
}

static status check_statements(struct sql_context *c, struct routine *r)
{
    const struct body          *body = r->compiled;
    const struct result_column *columns = NULL;
    size_t                      count = 0;

    for (size_t i = 0; i < body->count; i++) {
        struct nested *n = body->statements[i];

        columns = NULL;
        if (!statement_is_plannable(nested_node(n)))
            continue;
        TRY_RETURN(nested_blame(n, nested_bind(c, NULL, n)));
        columns = columns_of(r->arena, n->prepared->bound->query, &count);
    }
    return r->result_type == OID_VOID
               ? STATUS_OK
               : judge(c, r->arena, r, r->private->shape, columns, count, &(bool){false});
}

status sql_language_check(struct sql_context *c, struct routine *r)
{
    return status_add_context(check_statements(c, r), "SQL function \"%s\"", r->name);
}

/* ---- running ---- */

static const char *describe(void *self, struct arena *a)
{
    const struct state *s = self;

    return arena_printf(a, "SQL function \"%s\" statement %zu", s->f->routine->name,
                        s->position + 1);
}

static status return_whole(struct frame *f, struct arena *a, struct value v)
{
    TRY_RETURN(nested_convert(f, a, f->routine->result_type, -1, &v));
    return frame_return(f, v.datum, v.null);
}

/* Any record: its fields are the statement's columns. */
static const struct record_shape *shape_of_columns(struct arena *a, const struct nested_run *run)
{
    struct record_shape *shape = ARENA_NEW(a, struct record_shape);

    *shape = (struct record_shape){.type = OID_RECORD,
                                   .count = run->column_count,
                                   .names = ARENA_ARRAY(a, const char *, run->column_count + 1),
                                   .types = ARENA_ARRAY(a, uint32_t, run->column_count + 1),
                                   .typmods = ARENA_ARRAY(a, int32_t, run->column_count + 1)};
    shape->collations = ARENA_ARRAY(a, uint32_t, run->column_count + 1);
    for (size_t i = 0; i < shape->count; i++) {
        shape->names[i] = arena_strdup(a, run->columns[i].name);
        shape->types[i] = run->columns[i].type;
        shape->typmods[i] = -1;
        shape->collations[i] = run->columns[i].collation;
    }
    return shape;
}

static status judge_run(struct state *s)
{
    struct frame *f = s->f;

    if (s->is_judged)
        return STATUS_OK;
    s->is_judged = true;
    TRY_RETURN(judge(f->c, f->arena, f->routine, f->result_shape,
                     s->run.has_rows ? s->run.columns : NULL, s->run.column_count, &s->is_whole));
    if (!s->is_whole && f->result_shape == NULL)
        f->result_shape = shape_of_columns(f->arena, &s->run);
    return STATUS_OK;
}

static struct value value_at(const struct state *s, const struct batch *b, size_t column, size_t at)
{
    return (struct value){b->columns[column].values[at], b->columns[column].nulls[at],
                          s->run.columns[column].type, s->run.columns[column].typmod};
}

static status return_row(struct state *s, const struct batch *b, size_t at)
{
    const struct record_shape *shape = s->f->result_shape;
    datum                     *values;
    bool                      *nulls;

    if (s->is_whole)
        return return_whole(s->f, s->row, value_at(s, b, 0, at));
    values = ARENA_ARRAY(s->row, datum, shape->count + 1);
    nulls = ARENA_ARRAY(s->row, bool, shape->count + 1);
    for (size_t i = 0; i < shape->count; i++) {
        struct value v = value_at(s, b, i, at);

        TRY_RETURN(nested_convert(s->f, s->row, shape->types[i], shape->typmods[i], &v));
        values[i] = v.datum;
        nulls[i] = v.null;
    }
    return frame_return_fields(s->f, values, nulls);
}

static status return_rows(void *self, const struct batch *b)
{
    struct state *s = self;

    TRY_RETURN(judge_run(s));
    for (size_t i = 0; i < batch_live_count(b) && !s->has_result; i++) {
        arena_reset(s->row);
        TRY_RETURN(return_row(s, b, batch_live_row(b, i)));
        s->has_result = !s->f->routine->desc->returns_set;
    }
    return STATUS_OK;
}

void paused_set_free(struct paused_set *p)
{
    struct paused_set **link;

    if (p == NULL)
        return;
    for (link = &p->runner.context->routine_state->paused_sets; *link != NULL && *link != p;)
        link = &(*link)->next;
    if (*link != NULL)
        *link = p->next;
    st_clear(p->failure);
    runner_deinit(&p->runner);
    routine_unref(p->routine);
    arena_free(p->arena);
}

static status open_set(struct frame *f, struct nested *n)
{
    struct arena      *a = arena_new(arena_heap(f->arena), f->c->account);
    struct paused_set *p = f->private->result->paused = ARENA_NEW(a, struct paused_set);

    p->arena = a;
    p->routine = f->routine;
    p->routine->private->references++;
    TRY_RETURN(nested_open(f, n, true, &p->runner));
    p->next = f->c->routine_state->paused_sets;
    f->c->routine_state->paused_sets = p;
    return STATUS_OK;
}

static bool may_pause(const struct frame_result *result)
{
    const struct planned *p = result->paused->runner.planned;

    return !p->query->access->writes && (result->pausing == PAUSE_ALWAYS || p->table_count == 0);
}

static bool is_builtin_call(const struct expr *e)
{
    return e != NULL && expr_function(e) != NULL && expr_function(e)->user == NULL;
}

/* Whether producing one more row is certain to terminate. `is_direct`: each row of the node is a
 * result row. */
static bool has_finite_steps(const struct plan_node *n, bool is_direct)
{
    bool is_finite = true;

    if (n == NULL)
        return true;
    is_direct &= n->filter == NULL;
    if (n->kind == PLAN_CTE_SCAN)
        return false;
    if (n->kind == PLAN_FUNCTION_SCAN)
        return is_direct && is_builtin_call(n->function.call);
    for (size_t i = 0; n->kind == PLAN_PROJECT_SET && i < n->project_set.count; i++)
        is_finite &= is_direct && is_builtin_call(n->project_set.calls[i]);
    is_direct &= n->kind == PLAN_RESULT || n->kind == PLAN_SUBQUERY_SCAN || n->kind == PLAN_APPEND;
    for (size_t i = 0; is_finite && i < n->child_count; i++)
        is_finite = has_finite_steps(n->children[i], is_direct);
    return is_finite && has_finite_steps(n->left, is_direct) &&
           has_finite_steps(n->right, is_direct);
}

/* Resuming costs more than a few rows do, and most sets are small. */
static bool reads_ahead(const struct frame_result *result)
{
    const struct plan *p = result->paused->runner.planned->plan;

    return !KNOB_REACHED(result->row_count, SET_READ_AHEAD_ROWS) && !p->may_have_effects &&
           has_finite_steps(p->root, true);
}

/* Return the next rows of the final query, or all its rows if it cannot pause. */
static status continue_set(struct state *s, struct nested *n)
{
    struct frame_result *result = s->f->private->result;
    const struct batch  *b;
    status               st;

    TRY_RETURN(result->paused == NULL ? open_set(s->f, n) : frame_nest(s->f));
    if (!st_ok(result->paused->failure))
        return status_copy(result->paused->failure);
    s->run.has_rows = true;
    s->run.columns = planned_columns(result->paused->runner.planned, &s->run.column_count);
    TRY_RETURN(judge_run(s));
    /* A query that ends before anything else runs needs no statement view of its own. */
    if (!reads_ahead(result) || result->paused->runner.planned->plan->subplan_count > 0)
        TRY_RETURN(execution_keep_view(result->paused->runner.execution));
    while (st_ok(st = execution_next(result->paused->runner.execution, BATCH_ROWS_MAX, &b))) {
        if (!st_ok(st = return_rows(s, b)))
            break;
        if (may_pause(result) && !reads_ahead(result))
            return execution_keep_view(result->paused->runner.execution);
    }
    if (st != STATUS_NO_DATA && result->row_count > 0 && may_pause(result) && is_row_error(st)) {
        result->paused->failure = st;
        return STATUS_OK;
    }
    paused_set_free(result->paused);
    result->paused = NULL;
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static status run_last(struct state *s, struct nested *n)
{
    struct frame               *f = s->f;
    SCOPED(arena) struct arena *row = NULL;
    struct value                v;
    bool                        is_simple = false;

    if (!type_is_record(f->routine->result_type) && f->private->result->paused == NULL)
        TRY_RETURN(nested_try_simple(f, n, f->arena, &v, &is_simple));
    if (is_simple) {
        TRY_RETURN(judge(f->c, f->arena, f->routine, NULL, &(struct result_column){.type = v.type},
                         1, &s->is_whole));
        return return_whole(f, f->arena, v);
    }
    s->row = row = arena_new(arena_heap(f->arena), f->c->account);
    if (f->private->result->pausing != PAUSE_NEVER &&
        statement_is(nested_node(n), STATEMENT_SELECT))
        return nested_blame(n, continue_set(s, n));
    s->run = (struct nested_run){.sink = return_rows,
                                 .sink_arg = s,
                                 .rows_max = f->routine->desc->returns_set ? 0 : 1,
                                 .arena = f->arena};
    TRY_RETURN(nested_run(f, n, &s->run));
    return judge_run(s);
}

/* A function of type void returns null. But PostgreSQL inlines one that only selects a void, such
 * as pg_notify(), and so returns that value. */
static status run_void_expression(struct state *s, struct nested *n, bool *has_run)
{
    struct value v;

    TRY_RETURN(nested_try_simple(s->f, n, s->f->arena, &v, has_run));
    return *has_run && v.type == OID_VOID ? frame_return(s->f, v.datum, v.null) : STATUS_OK;
}

static bool may_be_inlined(const struct routine_desc *d)
{
    return d->kind == ROUTINE_FUNCTION && !d->returns_set && !d->is_security_definer &&
           d->setting_count == 0;
}

static status run_statements(struct state *s)
{
    const struct routine *r = s->f->routine;
    const struct body    *body = r->compiled;
    bool                  has_result = r->result_type != OID_VOID, has_run = false;

    if (!has_result && body->count == 1 && may_be_inlined(r->desc))
        TRY_RETURN(run_void_expression(s, body->statements[0], &has_run));
    if (has_run)
        return STATUS_OK;
    if (has_result && body->count == 0)
        return judge(s->f->c, s->f->arena, r, NULL, NULL, 0, &s->is_whole);
    if (s->f->private->result->paused != NULL)
        s->position = body->count - 1;
    for (; s->position + has_result < body->count; s->position++)
        TRY_RETURN(nested_run(s->f, body->statements[s->position], &(struct nested_run){0}));
    return has_result ? run_last(s, body->statements[s->position]) : STATUS_OK;
}

static status call(struct frame *f)
{
    struct state s = {.f = f};
    status       st;

    f->self = &s;
    f->describe = describe;
    st = run_statements(&s);
    f->describe = NULL;
    f->self = NULL;
    return st_ok(st) ? st : status_add_context(st, "%s", describe(&s, f->arena));
}

const struct language sql_language = {compile, call};
