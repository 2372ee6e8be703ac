/* The statements of a routine: parsing them, keeping their plans current, and simple
 * expressions. */
#include "sql/bind/expressions/collate.h"
#include "sql/catalog/partition.h"
#include "sql/facts.h"
#include "sql/parse/own_syntax.h"
#include "sql/parse/scan.h"
#include "sql/routine/internal.h"

#define EXPRESSION_PREFIX "SELECT "
#define ASSIGNMENT_PREFIX "UPDATE t SET "

enum { SHOWN_SIZE_MAX = 8192 };

/* ---- lifecycle ---- */

static struct nested *nested_new(struct sql_context *c, const struct nested_source *source)
{
    struct prepared *p = prepared_new(c, "");
    struct nested   *n = ARENA_NEW(p->arena, struct nested);

    *n = (struct nested){.references = 1,
                         .form = source->form,
                         .prepared = p,
                         .reader = source->variables,
                         .result_type = source->result_type,
                         .result_typmod = source->result_typmod,
                         .assigned = source->assigned};
    if (source->variables != NULL) {
        n->variables = (struct bind_variables){.finder = &source->variables->finder,
                                               .scope = source->scope,
                                               .conflict = source->conflict};
        p->variables = &n->variables;
    }
    p->forbids_params = source->variables == NULL;
    return n;
}

/* Runners may still have the statement, but none binds it again. */
void nested_free(struct nested *n)
{
    while (n != NULL && --n->references == 0) {
        struct nested *before = n->before;

        simple_expr_unref(n->simple_expr);
        prepared_unref(n->prepared);
        n = before;
    }
}

static void free_with_routine(void *n)
{
    nested_free(n);
}

const PgQuery__Node *nested_node(const struct nested *n)
{
    return n->prepared->node;
}

struct nested *nested_of_node(struct sql_context *c, struct routine *r, const PgQuery__Node *node,
                              slice text, const struct nested_source *source,
                              const struct stored_query *stored)
{
    struct nested *n = nested_new(c, source);

    n->prepared->node = node;
    n->prepared->text = n->shown = text;
    n->variables.stored = stored;
    n->has_no_context = true;
    n->reparses_literals = stored == NULL;
    arena_on_end(r->arena, free_with_routine, n);
    return n;
}

/* ---- parsing ---- */

/* Without the colon of :=, the grammar parses an assignment's target like that of an UPDATE. */
static void blank_colon(char *text)
{
    struct sql_scanner s;
    struct token       t;
    int                depth = 0;

    sql_scanner_init(&s, slice_cstr(text), true);
    for (sql_scanner_next(&s, &t); t.kind != TOKEN_END && t.kind != TOKEN_BAD;
         sql_scanner_next(&s, &t)) {
        char *at = text + (t.start - text);

        depth += (at[0] == '[') - (at[0] == ']');
        if (depth == 0 && at[0] == ':' && at[1] == '=')
            memcpy(at, "= ", 2);
        if (depth == 0 && at[0] == '=')
            return;
    }
}

/* UPDATE t SET target = value FROM ... WHERE ... becomes SELECT value FROM ... WHERE ... */
static status read_assignment(struct nested *n, size_t target_names)
{
    struct arena              *a = n->prepared->arena;
    const PgQuery__UpdateStmt *update = n->prepared->node->update_stmt;
    PgQuery__SelectStmt       *select = ARENA_NEW(a, PgQuery__SelectStmt);
    PgQuery__Node             *node = ARENA_NEW(a, PgQuery__Node);
    PgQuery__ResTarget        *target = ARENA_NEW(a, PgQuery__ResTarget);

    *target = *update->target_list[0]->res_target;
    if (update->n_returning_list > 0 || target_names < 1 || target_names > 3 ||
        target->n_indirection + 1 < target_names)
        return status_new(ST_SYNTAX_ERROR, "syntax error in an assignment");
    if (update->n_target_list != 1)
        return status_new(ST_SYNTAX_ERROR, "assignment source returned %zu columns",
                          update->n_target_list);
    n->variables.target = target;
    n->variables.target_names = target_names;
    update->target_list[0]->res_target->n_indirection = 0;
    pg_query__select_stmt__init(select);
    select->op = PG_QUERY__SET_OPERATION__SETOP_NONE;
    select->limit_option = PG_QUERY__LIMIT_OPTION__LIMIT_OPTION_DEFAULT;
    select->target_list = update->target_list;
    select->n_target_list = 1;
    select->from_clause = update->from_clause;
    select->n_from_clause = update->n_from_clause;
    select->where_clause = update->where_clause;
    pg_query__node__init(node);
    node->node_case = PG_QUERY__NODE__NODE_SELECT_STMT;
    node->select_stmt = select;
    n->prepared->node = node;
    return STATUS_OK;
}

static status parse(struct sql_context *c, enum grammar grammar, struct nested *n,
                    const struct nested_source *source)
{
    struct prepared    *p = n->prepared;
    const char         *prefix = source->form == NESTED_EXPRESSION   ? EXPRESSION_PREFIX
                                 : source->form == NESTED_ASSIGNMENT ? ASSIGNMENT_PREFIX
                                                                     : "";
    char               *text = arena_printf(p->arena, "%s%.*s", prefix, SLICE_FMT(source->text));
    struct parse_result parsed;

    n->shift = (int)strlen(prefix);
    p->text = slice_cstr(text);
    n->shown = slice_from(p->text, strlen(prefix));
    if (source->form == NESTED_ASSIGNMENT) {
        n->shown = arena_copy(p->arena, source->text);
        blank_colon(text + strlen(prefix));
    }
    TRY_RETURN(parse_statements_as(c, grammar, p->arena, p->text, &parsed));
    if (parsed.count > 1)
        return status_new(ST_SYNTAX_ERROR,
                          "cannot insert multiple commands into a prepared statement");
    p->node = parsed.count == 1 ? parsed.statements[0].node : NULL;
    if (source->form == NESTED_ASSIGNMENT)
        return read_assignment(n, source->target_names);
    if (source->form == NESTED_EXPRESSION && !statement_is(p->node, STATEMENT_SELECT))
        return status_new(ST_SYNTAX_ERROR, "SELECT ... INTO is not allowed here");
    return STATUS_OK;
}

status nested_prepare(struct sql_context *c, struct routine *r, const struct nested_source *source,
                      struct nested **out)
{
    struct nested *n = nested_new(c, source);
    status         st = parse(c, routine_grammar(r->desc), n, source);

    if (!st_ok(st)) {
        st = status_shift(st, -n->shift);
        nested_free(n);
        return st;
    }
    arena_on_end(r->arena, free_with_routine, n);
    *out = n;
    return STATUS_OK;
}

/* ---- EXECUTE ---- */

static status no_name(void *frame, const void *scope, const char *const *names, size_t count,
                      struct variable *out)
{
    (void)frame, (void)scope, (void)names, (void)count, (void)out;
    return STATUS_OK;
}

static status param_by_number(void *frame, const void *scope, int number, struct variable *out)
{
    const struct nested *n = frame;

    (void)scope;
    if (number >= 1 && (size_t)number <= n->param_count)
        *out = (struct variable){
            .slot = number - 1, .type = n->params[number - 1].type, .typmod = -1, .name_count = 1};
    return STATUS_OK;
}

static status read_param(void *frame, int slot, struct value *out)
{
    *out = ((const struct nested *)frame)->params[slot];
    return STATUS_OK;
}

static const struct nested_variables dynamic_variables = {{no_name, param_by_number, NULL},
                                                          .read = read_param};

static struct nested *dynamic_new(struct sql_context *c, const struct value *params, size_t count)
{
    struct nested *n = nested_new(c, &(struct nested_source){.variables = &dynamic_variables});
    struct value  *copy = ARENA_ARRAY(n->prepared->arena, struct value, count + 1);

    for (size_t i = 0; i < count; i++) {
        copy[i] = params[i];
        copy[i].type = params[i].type == OID_UNKNOWN ? OID_TEXT : params[i].type;
        if (!copy[i].null)
            copy[i].datum =
                datum_copy(n->prepared->arena, type_by_oid(copy[i].type), copy[i].datum);
    }
    n->is_dynamic = true;
    n->params = copy;
    n->param_count = count;
    return n;
}

/* Each of several statements gets its own text, because utility handlers may parse it again. */
static status split(struct frame *f, enum grammar grammar, const struct parse_result *parsed,
                    const struct value *params, size_t count, struct nested **last)
{
    for (size_t i = 0; i < parsed->count; i++) {
        struct nested *n = dynamic_new(f->c, params, count);

        n->before = *last;
        *last = n;
        TRY_RETURN(
            parse(f->c, grammar, n, &(struct nested_source){.text = parsed->statements[i].text}));
        TRY_RETURN(mem_account_check(f->c->account));
    }
    return STATUS_OK;
}

status nested_prepare_dynamic(struct frame *f, slice text, const struct value *params, size_t count,
                              struct nested **out)
{
    struct nested      *whole = dynamic_new(f->c, params, count);
    struct prepared    *p = whole->prepared;
    enum grammar        grammar = routine_grammar(f->routine->desc);
    struct parse_result parsed;
    status              st;

    *out = NULL;
    p->text = whole->shown = slice_cstr(arena_cstr(p->arena, text));
    st = parse_statements_as(f->c, grammar, p->arena, p->text, &parsed);
    if (status_code(st) == ST_SYNTAX_ERROR && grammar < (enum grammar)sql_dialect(f->c)) {
        st_clear(st); /* the text may come from the caller */
        grammar = (enum grammar)sql_dialect(f->c);
        st = parse_statements_as(f->c, grammar, p->arena, p->text, &parsed);
    }
    if (st_ok(st) && parsed.count <= 1) {
        p->node = parsed.count == 1 ? parsed.statements[0].node : NULL;
        *out = whole;
        return STATUS_OK;
    }
    st = nested_blame(whole, st_ok(st) ? split(f, grammar, &parsed, params, count, out) : st);
    nested_free(whole);
    if (!st_ok(st)) {
        nested_free(*out);
        *out = NULL;
    }
    return st;
}

/* ---- errors ---- */

const char *nested_describe(const struct nested *n, struct arena *a)
{
    size_t size = MIN(n->shown.size, (size_t)SHOWN_SIZE_MAX);

    while (size < n->shown.size && ((unsigned char)n->shown.data[size] & 0xC0) == 0x80)
        size--;
    return n->has_no_context ? NULL
                             : arena_printf(a, "%s \"%.*s\"",
                                            n->form == NESTED_EXPRESSION   ? "SQL expression"
                                            : n->form == NESTED_ASSIGNMENT ? "PL/pgSQL assignment"
                                                                           : "SQL statement",
                                            (int)size, n->shown.data);
}

status nested_blame(const struct nested *n, status st)
{
    if (st_ok(st) || (n->has_no_context && status_fields(st)->position == 0))
        return st;
    if (status_fields(st)->position > n->shift)
        return status_in_query(status_shift(st, -n->shift), n->shown.data, n->shown.size);
    SCOPED(arena) struct arena *a = arena_new(arena_heap(n->prepared->arena), NULL);

    st = status_shift(st, -status_fields(st)->position);
    return status_add_context(st, "%s", nested_describe(n, a));
}

/* ---- variables ---- */

static void *self_for(struct frame *f, struct nested *n)
{
    return n->is_dynamic ? n : f != NULL ? f->self : NULL;
}

struct bind_variables nested_constants(struct frame *f, struct nested *n)
{
    struct bind_variables v = n->variables;

    v.frame = self_for(f, n);
    v.finder = n->reader != NULL ? v.finder : &dynamic_variables.finder;
    v.read = n->reader != NULL ? n->reader->read : read_param;
    if (n->reader == NULL)
        v.frame = n;
    return v;
}

static bool has_shape(struct frame *f, const struct value *v, const struct record_shape *shape)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(f->arena), f->c->account);
    struct record_view          row;
    const char                **names = NULL;
    const struct type          *t;
    status                      st = record_open(v->datum.s, &row);
    bool                        fits;

    if (st_ok(st))
        st = record_names(f->c, a, &row, &names);
    fits = st_ok(st) && names != NULL && row.count == shape->count;
    st_clear(st);
    for (size_t i = 0; fits && i < shape->count; i++)
        fits = record_next(&row, &t, &(datum){0}, &(bool){false}) && t->oid == shape->types[i] &&
               strcmp(names[i], shape->names[i]) == 0;
    return fits;
}

/* *fits is false if a variable has a different type than at binding. A fresh binding trusts the
 * record shapes that it was just given. */
static status read_variables(struct frame *f, struct nested *n, const struct bind_variables *bound,
                             const bool *is_unread, bool is_fresh, datum *values, bool *nulls,
                             bool *fits)
{
    void *self = self_for(f, n);

    *fits = true;
    for (size_t i = 0; bound != NULL && i < bound->count && *fits; i++) {
        const struct variable *v = &bound->used[i];
        struct value           value;

        if (is_unread != NULL && is_unread[i])
            continue;
        TRY_RETURN(n->reader->read(self, v->slot, &value));
        *fits =
            value.type == v->type && (v->typmod < 0 || value.typmod == v->typmod || is_fresh) &&
            (LIKELY(v->shape == NULL) || value.null || is_fresh || has_shape(f, &value, v->shape));
        values[i] = value.datum;
        nulls[i] = value.null;
    }
    if (!*fits && is_fresh)
        return status_new(ST_DATATYPE_MISMATCH,
                          "the type of a variable has changed while its statement was prepared");
    return STATUS_OK;
}

/* ---- plans ---- */

status nested_bind(struct sql_context *c, struct frame *f, struct nested *n)
{
    if (own_syntax_is(n->prepared->node, OWN_AS_OF) ||
        own_syntax_is(n->prepared->node, OWN_AS_OF_SOURCE))
        return status_hint(status_new(ST_FEATURE_NOT_SUPPORTED,
                                      "AS OF SYSTEM TIME is not supported inside a routine"),
                           "Put it on the statement that calls the function.");
    if (f != NULL)
        frame_follow_settings(f);
    prepared_drop_plans(n->prepared);
    n->bound_in_us = c->txn_start_us;
    planned_unref(n->prepared->bound);
    n->prepared->bound = NULL;
    n->variables.frame = self_for(f, n);
    return prepared_bind(c, n->prepared);
}

static status give_values(struct frame *f, struct nested *n, const struct planned *p, bool is_fresh,
                          struct runner *r, bool *fits)
{
    runner_alloc_params(r, p->variables != NULL ? p->variables->count : 0);
    return read_variables(f, n, p->variables, NULL, is_fresh, r->params, r->param_nulls, fits);
}

status nested_read(struct frame *f, struct nested *n, const struct planned *p, datum *values,
                   bool *nulls, bool *fits)
{
    return read_variables(f, n, p->variables, NULL, false, values, nulls, fits);
}

static status check_writes(const struct frame *f, const struct nested *n, const struct planned *p)
{
    const struct query *q = p->query;

    if (f->private->is_read_only && (q->access->writes || q->lock_count > 0))
        return status_new(ST_FEATURE_NOT_SUPPORTED, "%s is not allowed in a non-volatile function",
                          q->lock_count > 0         ? "SELECT FOR UPDATE"
                          : q->kind == QUERY_INSERT ? "INSERT"
                                                    : statement_kind(nested_node(n))->tag);
    for (size_t i = 0; f->private->kept_table != 0 && i < p->table_count; i++)
        if (p->table_is_written[i] &&
            (p->table_oids[i] == f->private->kept_table ||
             hierarchy_descends(f->c->catalog,
                                catalog_peek_table(f->c->catalog, f->private->kept_table),
                                p->table_oids[i])))
            return status_new(ST_OBJECT_IN_USE,
                              "cannot write to a table from a function that is evaluated for "
                              "that table's rows");
    return STATUS_OK;
}

status nested_plan(struct frame *f, struct nested *n, bool copies_values, struct runner *r)
{
    struct sql_context *c = f->c;
    struct prepared    *p = n->prepared;
    bool                is_current = false;

    runner_init(r, c, p, c->account);
    TRY_RETURN(frame_step(f));
    if (p->planned != NULL && !(p->planned->has_unstable_literal && n->reparses_literals &&
                                n->bound_in_us != c->txn_start_us))
        TRY_RETURN(prepared_lock_tables(c, p, &is_current));
    if (is_current)
        TRY_RETURN(give_values(f, n, p->planned, false, r, &is_current));
    if (!is_current) {
        TRY_RETURN(nested_bind(c, f, n));
        TRY_RETURN(give_values(f, n, p->bound, true, r, &is_current));
        TRY_RETURN(runner_plan(r));
    }
    if (p->planned->table_count > 0)
        TRY_RETURN(frame_check_time(f));
    TRY_RETURN(check_writes(f, n, p->planned));
    for (size_t i = 0; copies_values && i < r->param_count; i++)
        if (!r->param_nulls[i])
            r->params[i] = datum_copy(r->arena, type_by_oid(p->planned->variables->used[i].type),
                                      r->params[i]);
    for (size_t i = 0; i < p->planned->table_count; i++)
        facts_note_relation(c, p->planned->table_oids[i], p->planned->table_is_written[i]);
    n->variables.frame = self_for(f, n); /* other values may need another plan */
    return STATUS_OK;
}

status nested_open(struct frame *f, struct nested *n, bool copies_values, struct runner *r)
{
    TRY_RETURN(nested_plan(f, n, copies_values, r));
    return runner_open(r);
}

/* ---- simple expressions ---- */

static bool is_current(struct sql_context *c, const struct planned *p)
{
    return p->settings == c->settings.generation && p->role == c->user_oid &&
           p->version == catalog_version(c->catalog);
}

static bool note_read(struct expr **e, void *is_unread)
{
    if ((*e)->kind == EXPR_PARAM)
        ((bool *)is_unread)[(*e)->param.number - 1] = false;
    return expr_walk_children(*e, note_read, is_unread);
}

static void specialize(struct frame *f, struct nested *n, struct planned *bound)
{
    struct simple_expr  *q = n->simple_expr;
    struct nested_simple s = {bound->arena, bound->query->targets[0].expr, bound->variables->used,
                              n->assigned};
    bool                *is_unread;

    q->integers = integers_compile(s.arena, s.expr, bound->variables, n->result_type);
    if (n->reader->specialize == NULL || !n->reader->specialize(self_for(f, n), &s))
        return;
    q->expr = s.expr;
    q->is_unread = is_unread = memset(arena_alloc(s.arena, q->param_count), true, q->param_count);
    (void)note_read(&s.expr, is_unread);
}

/* n->quick stays NULL if it is not simple. */
static status bind_simple(struct frame *f, struct nested *n)
{
    struct planned *bound;
    status          st;

    simple_expr_unref(n->simple_expr);
    n->simple_expr = NULL;
    TRY_RETURN(nested_bind(f->c, f, n));
    bound = n->prepared->bound;
    n->prepared->bound = NULL;
    n->is_complex = !query_is_one_expression(bound->query) || bound->query->rule_action_count > 0 ||
                    (bound->has_unstable_literal && n->reparses_literals);
    st = n->is_complex ? STATUS_OK : query_refusal(bound->query);
    if (st_ok(st) && !n->is_complex)
        st = collate_query(f->c, bound->arena, bound->query);
    if (!st_ok(st) || n->is_complex) {
        planned_unref(bound);
        return st;
    }
    bound->uses_catalog = catalog_view_is_validated(f->c->catalog);
    n->simple_expr =
        simple_expr_new(bound, NULL, bound->query->targets[0].expr, bound->query->param_count);
    if (bound->variables != NULL)
        specialize(f, n, bound);
    return STATUS_OK;
}

/* A non-volatile function sees what its calling statement sees, so begin a statement for it. */
static status prepare_for_calls(struct frame *f, const struct simple_expr *q)
{
    if (q->calls_stable ||
        (q->calls_immutable && (f->private->has_nest || !f->private->needs_nest)))
        TRY_RETURN(frame_step(f));
    if (q->is_immutable)
        return STATUS_OK;
    frame_follow_settings(f);
    return q->planned->uses_catalog ? catalog_view_validate(f->c->catalog) : STATUS_OK;
}

static status try_simple_expr(struct frame *f, struct nested *n, bool is_fresh, struct arena *a,
                              struct value *out, bool *fits)
{
    struct simple_expr      *q = n->simple_expr;
    struct simple_expr_copy *copy;
    status                   st;

    TRY_RETURN(prepare_for_calls(f, q));
    TRY_RETURN(simple_expr_take(f->c, q, &copy));
    st = UNLIKELY(f->private->recording != NULL) && copy->context.effects > 0
             ? recording_give_up(f->private->recording)
             : read_variables(f, n, q->planned->variables, q->is_unread, is_fresh, copy->params,
                              copy->nulls, fits);
    if (st_ok(st) && *fits)
        return simple_expr_compute(q, copy, a, out);
    simple_expr_give_back(q, copy);
    return st;
}

status nested_try_simple(struct frame *f, struct nested *n, struct arena *a, struct value *out,
                         bool *is_simple)
{
    if (LIKELY(n->simple_expr != NULL && is_current(f->c, n->simple_expr->planned))) {
        TRY_RETURN(try_simple_expr(f, n, false, a, out, is_simple));
        if (LIKELY(*is_simple))
            return STATUS_OK;
    }
    *is_simple = false;
    if (n->is_complex || n->before != NULL || !statement_is(nested_node(n), STATEMENT_SELECT) ||
        nested_node(n)->select_stmt->n_from_clause > 0)
        return STATUS_OK;
    TRY_RETURN(nested_blame(n, bind_simple(f, n)));
    return n->simple_expr != NULL ? try_simple_expr(f, n, true, a, out, is_simple) : STATUS_OK;
}

static status value_by_plan(struct frame *f, struct nested *n, struct arena *a, struct value *out)
{
    struct nested_run run = {.rows_max = 2, .arena = a};

    TRY_RETURN(nested_run(f, n, &run));
    if (run.column_count != 1)
        return status_add_context(
            status_new(ST_SYNTAX_ERROR, "query returned %zu columns", run.column_count),
            "query: %.*s", SLICE_FMT(n->shown));
    if (run.row_count > 1)
        return status_add_context(
            status_new(ST_CARDINALITY_VIOLATION, "query returned more than one row"), "query: %.*s",
            SLICE_FMT(n->shown));
    *out = run.first != NULL
               ? run.first[0]
               : (struct value){.null = true, .type = run.columns[0].type, .typmod = -1};
    return STATUS_OK;
}

static NOINLINE status general_value(struct frame *f, struct nested *n, struct arena *a,
                                     struct value *out)
{
    bool is_simple;

    TRY_RETURN(nested_try_simple(f, n, a, out, &is_simple));
    return is_simple ? STATUS_OK : value_by_plan(f, n, a, out);
}

status nested_value(struct frame *f, struct nested *n, struct arena *a, struct value *out)
{
    const struct simple_expr *q = n->simple_expr;

    if (q == NULL || q->integers == NULL || !is_current(f->c, q->planned) ||
        !integers_compute(q->integers, n->reader, self_for(f, n), out))
        TRY_RETURN(general_value(f, n, a, out));
    if (n->result_type == 0 || (out->type == n->result_type && n->result_typmod < 0))
        return STATUS_OK;
    return nested_convert(f, a, n->result_type, n->result_typmod, out);
}
