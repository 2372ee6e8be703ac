/* The flow of control: blocks and their handlers, branches, and loops over values. */
#include "sql/plpgsql/run.h"

#include "sql/routine/host.h"

#include <string.h>

#include "sql/catalog/named/types.h"
#include "sql/types/container/array.h"

status pl_run_statements(struct pl_run *r, const struct pl_statement *s)
{
    static pl_run_fn *const handlers[] = {
#define X(kind, handler, words) pl_run_##handler,
        PL_STATEMENTS(X)
#undef X
    };

    if (UNLIKELY(r->is_resuming))
        s = pl_checkpoint_skip(r, s);
    for (; s != NULL && r->flow == FLOW_NEXT; s = s->next) {
        r->statement = s;
        r->steps++;
        arena_reset(r->scratch);
        TRY_RETURN(handlers[s->kind](r, s));
        if (r->layout_version != 0)
            TRY_RETURN(pl_follow_types(r));
    }
    return STATUS_OK;
}

status pl_run_assign(struct pl_run *r, const struct pl_statement *s)
{
    const struct pl_variable *declared = &r->program->variables[s->assigned.variable];
    struct value              v;

    r->has_assigned = false;
    TRY_RETURN(pl_value(r, s->value, &v));
    if (r->has_assigned)
        return STATUS_OK;
    if (declared->is_slice || v.null || v.type != declared->type || declared->typmod >= 0)
        return pl_assign(r, &s->assigned, v);
    pl_set_ref(r, s->assigned.variable, v.datum, false);
    return STATUS_OK;
}

/* ---- blocks ---- */

static status declare(struct pl_run *r, int variable)
{
    const struct pl_variable *v = r->declaring = &r->program->variables[variable];
    struct value              value = {.null = true, .type = v->type, .typmod = v->typmod};

    r->steps++;
    if (v->initial != NULL)
        TRY_RETURN(pl_value(r, v->initial, &value));
    else if (v->cursor != NULL &&
             !dialect_shows(r->f->routine->desc->dialect, SINCE_17_CURSOR_NAMES))
        value = (struct value){.datum.s = slice_cstr(v->name), .type = v->type, .typmod = -1};
    else if (v->type >= OID_FIRST_USER && type_base_oid(v->type) != v->type)
        TRY_RETURN(domain_check(r->f->c, type_by_oid(v->type), value.datum, true));
    return pl_assign(r, &(struct pl_place){.variable = variable}, value);
}

static bool condition_matches(const struct pl_condition *c, const char *sqlstate)
{
    if (c->sqlstate == NULL)
        return strcmp(sqlstate, "57014") != 0 && strcmp(sqlstate, "P0004") != 0;
    return strncmp(c->sqlstate, sqlstate, strcmp(c->sqlstate + 2, "000") == 0 ? 2 : 5) == 0;
}

static const struct pl_handler *handler_for(const struct pl_statement *s, status error)
{
    for (const struct pl_handler *h = s->block.handlers; h != NULL; h = h->next)
        for (const struct pl_condition *c = h->conditions; c != NULL; c = c->next)
            if (condition_matches(c, status_sqlstate(error)))
                return h;
    return NULL;
}

static status run_handler(struct pl_run *r, const struct pl_statement *s,
                          const struct pl_handler *h, status error)
{
    TRY_RETURN(pl_assign_text(r, &(struct pl_place){.variable = s->block.sqlstate},
                              status_sqlstate(error)));
    TRY_RETURN(
        pl_assign_text(r, &(struct pl_place){.variable = s->block.sqlerrm}, status_message(error)));
    if (r->layout_version != 0)
        TRY_RETURN(pl_follow_types(r));
    return pl_run_statements(r, h->body);
}

/* An error that is not caught here rolls back to an outer mark, or ends the transaction. */
static status run_guarded(struct pl_run *r, const struct pl_statement *s)
{
    const struct pl_caught  *outer = r->caught;
    const struct pl_handler *h;
    struct pl_caught         caught;
    struct undo_mark         mark;
    status                   st;

    TRY_RETURN(nested_mark(r->f, &mark));
    caught.error = pl_run_statements(r, s->body);
    if (st_ok(caught.error))
        return nested_release(r->f, &mark);
    if (!nested_may_catch(caught.error) || (h = handler_for(s, caught.error)) == NULL) {
        st_clear(nested_release(r->f, &mark));
        return caught.error;
    }
    caught.statement = r->statement;
    r->flow = FLOW_NEXT;
    r->declaring = NULL;
    r->caught = &caught;
    arena_reset(r->scratch);
    st = nested_undo(r->f, &mark);
    if (r->f->c->host != NULL)
        r->f->c->host->note_caught(r->f->c, caught.error);
    if (st_ok(st))
        st = run_handler(r, s, h, caught.error);
    r->caught = outer;
    st_clear(caught.error);
    return st;
}

status pl_run_block(struct pl_run *r, const struct pl_statement *s)
{
    TRY_RETURN(sql_check_stack(r->f->c));
    for (int i = s->block.first_variable; i < s->block.end_variable; i++) {
        if (!r->program->variables[i].is_argument && !r->is_resuming)
            TRY_RETURN(declare(r, i));
    }
    r->declaring = NULL;
    TRY_RETURN(s->block.handlers != NULL ? run_guarded(r, s) : pl_run_statements(r, s->body));
    if (r->flow == FLOW_EXIT && r->left == s)
        r->flow = FLOW_NEXT;
    return STATUS_OK;
}

status pl_run_end(struct pl_run *r, const struct pl_statement *s)
{
    TRY_RETURN(s->kind == PL_COMMIT ? nested_commit(r->f, s->chains)
                                    : nested_rollback(r->f, s->chains));
    return pl_checkpoint_save(r);
}

/* ---- branches ---- */

status pl_run_choice(struct pl_run *r, const struct pl_statement *s)
{
    TRY_RETURN(sql_check_stack(r->f->c));
    if (s->value != NULL && !r->is_resuming) {
        struct value operand;

        TRY_RETURN(pl_value(r, s->value, &operand));
        TRY_RETURN(pl_assign(r, &(struct pl_place){.variable = s->choice.operand}, operand));
    }
    for (const struct pl_branch *b = s->choice.branches; b != NULL; b = b->next) {
        bool holds = true;

        if (UNLIKELY(r->is_resuming))
            holds = pl_checkpoint_find(r, b->body) != NULL;
        else if (b->condition != NULL)
            TRY_RETURN(pl_holds(r, b->condition, &holds));
        if (holds)
            return pl_run_statements(r, b->body);
    }
    if (s->kind == PL_IF)
        return STATUS_OK;
    return status_hint(status_new(ST_CASE_NOT_FOUND, "case not found"),
                       "CASE statement is missing ELSE part.");
}

status pl_run_leave(struct pl_run *r, const struct pl_statement *s)
{
    bool holds = true;

    if (s->value != NULL)
        TRY_RETURN(pl_holds(r, s->value, &holds));
    if (holds) {
        r->flow = s->kind == PL_EXIT ? FLOW_EXIT : FLOW_CONTINUE;
        r->left = s->left;
    }
    return STATUS_OK;
}

/* ---- loops ---- */

status pl_run_round(struct pl_run *r, const struct pl_statement *loop, bool *again)
{
    TRY_RETURN(sql_maybe_yield(r->f->c));
    TRY_RETURN(pl_run_statements(r, loop->body));
    *again = r->flow == FLOW_NEXT || (r->flow == FLOW_CONTINUE && r->left == loop);
    if (r->flow != FLOW_RETURN && r->left == loop)
        r->flow = FLOW_NEXT;
    r->statement = loop;
    r->steps++;
    arena_reset(r->scratch);
    return STATUS_OK;
}

status pl_run_loop(struct pl_run *r, const struct pl_statement *s)
{
    TRY_RETURN(sql_check_stack(r->f->c));
    for (bool again = true; again;) {
        if (s->value != NULL && !r->is_resuming)
            TRY_RETURN(pl_holds(r, s->value, &again));
        if (again)
            TRY_RETURN(pl_run_round(r, s, &again));
    }
    return STATUS_OK;
}

static status bound_of(struct pl_run *r, struct pl_sql *sql, const char *what, int64_t *out)
{
    struct value v;

    TRY_RETURN(pl_value(r, sql, &v));
    *out = v.datum.i;
    return v.null ? status_new(ST_NULL_NOT_ALLOWED, "%s of FOR loop cannot be null", what)
                  : STATUS_OK;
}

static status find_bounds(struct pl_run *r, const struct pl_statement *s, struct pl_loop *l)
{
    l->step = 1;
    TRY_RETURN(bound_of(r, s->range.from, "lower bound", &l->at));
    TRY_RETURN(bound_of(r, s->range.to, "upper bound", &l->to));
    if (s->range.step != NULL)
        TRY_RETURN(bound_of(r, s->range.step, "BY value", &l->step));
    return l->step > 0 ? STATUS_OK
                       : status_new(ST_INVALID_PARAMETER_VALUE,
                                    "BY value of FOR loop must be greater than zero");
}

static status run_integers(struct pl_run *r, const struct pl_statement *s, struct pl_loop *l)
{
    bool again = true, found = false;

    if (!r->is_resuming)
        TRY_RETURN(find_bounds(r, s, l));
    for (; again && (s->range.is_reverse ? l->at >= l->to : l->at <= l->to);
         l->at += s->range.is_reverse ? -l->step : l->step) {
        found = true;
        if (LIKELY(!r->is_resuming))
            pl_set_ref(r, s->range.counter, (datum){.i = l->at}, false);
        TRY_RETURN(pl_run_round(r, s, &again));
    }
    pl_set_found(r, found);
    return STATUS_OK;
}

status pl_run_for_integer(struct pl_run *r, const struct pl_statement *s)
{
    struct pl_loop l;
    status         st;

    TRY_RETURN(sql_check_stack(r->f->c));
    pl_loop_enter(r, s, &l);
    st = run_integers(r, s, &l);
    r->loop = l.outer;
    return st;
}

/* ---- FOREACH ---- */

static status check_foreach(struct pl_run *r, const struct pl_statement *s,
                            const struct array_view *view)
{
    const struct pl_place *first = s->into.places;
    bool                   takes_array = s->into.count == 1 && first->field == NULL &&
                       type_element_oid(type_base_oid(r->cells[first->variable].value.type)) != 0;

    if (s->slice_dimensions > view->dimensions)
        return status_new(ST_ARRAY_SUBSCRIPT,
                          "slice dimension (%u) is out of the valid range 0..%u",
                          s->slice_dimensions, view->dimensions);
    if (first->field == NULL && takes_array != (s->slice_dimensions > 0))
        return status_new(ST_DATATYPE_MISMATCH, "%s",
                          takes_array ? "FOREACH loop variable must not be of an array type"
                                      : "FOREACH ... SLICE loop variable must be of an array type");
    return STATUS_OK;
}

/* The next elements, as an array of the last `dimensions` of the view. */
static status next_slice(struct pl_run *r, struct array_view *view, unsigned dimensions, slice *out)
{
    unsigned first = view->dimensions - dimensions;
    size_t   count = 1;

    for (unsigned i = first; i < view->dimensions; i++)
        count *= view->lengths[i];
    TRY_RETURN(mem_account_check_more(arena_account(r->scratch), count * (sizeof(datum) + 1)));
    datum *values = ARENA_ARRAY(r->scratch, datum, count);
    bool  *nulls = ARENA_ARRAY(r->scratch, bool, count);

    for (size_t i = 0; i < count; i++)
        if (!array_next(view, &values[i], &nulls[i]))
            return status_new(ST_CORRUPT, "a stored array is damaged");
    return array_build_shaped(r->scratch, view->element, dimensions, view->lengths + first,
                              view->lower + first, values, nulls, out);
}

static status assign_element(struct pl_run *r, const struct pl_targets *to, struct value v)
{
    struct value *fields = NULL;
    size_t        count = 0;

    if (to->count == 1)
        return pl_assign(r, to->places, v);
    if (!v.null && !type_is_record(v.type))
        return status_new(ST_DATATYPE_MISMATCH,
                          "cannot assign non-composite value to a row variable");
    if (!v.null)
        TRY_RETURN(pl_unpack(r, v.datum.s, &fields, &count));
    return pl_assign_row(r, to, NULL, fields, count);
}

static status next_element(struct pl_run *r, const struct pl_statement *s, struct value array,
                           struct array_view *view, struct value *out)
{
    *out = (struct value){.type = view->element->oid, .typmod = array.typmod};
    if (s->slice_dimensions > 0) {
        out->type = array.type;
        return next_slice(r, view, s->slice_dimensions, &out->datum.s);
    }
    return array_next(view, &out->datum, &out->null)
               ? STATUS_OK
               : status_new(ST_CORRUPT, "a stored array is damaged");
}

static status run_elements(struct pl_run *r, const struct pl_statement *s, struct pl_loop *l,
                           const struct row_layouts *layouts)
{
    uint64_t          version = catalog_version(r->f->c->catalog);
    struct array_view view;
    struct value      v;

    TRY_RETURN(array_open(l->array.datum.s, &view));
    TRY_RETURN(check_foreach(r, s, &view));
    for (int64_t i = 0; i < l->at; i++) { /* rounds before the checkpoint */
        arena_reset(r->scratch);
        TRY_RETURN(next_element(r, s, l->array, &view, &v));
    }
    for (bool again = true; again && view.left > 0; l->at++) {
        TRY_RETURN(next_element(r, s, l->array, &view, &v));
        l->is_fixed = layouts != NULL && version != catalog_version(r->f->c->catalog);
        if (l->is_fixed)
            TRY_RETURN(row_layouts_convert(r->f, r->scratch, layouts, false, &v));
        if (!r->is_resuming)
            TRY_RETURN(assign_element(r, &s->into, v));
        TRY_RETURN(pl_run_round(r, s, &again));
    }
    pl_set_found(r, view.count > 0);
    return STATUS_OK;
}

static status find_array(struct pl_run *r, const struct pl_statement *s, struct value *out)
{
    TRY_RETURN(pl_value(r, s->value, out));
    if (out->null)
        return status_new(ST_NULL_NOT_ALLOWED, "FOREACH expression must not be null");
    out->type = type_base_oid(out->type);
    if (type_element_oid(out->type) == 0)
        return status_new(ST_DATATYPE_MISMATCH,
                          "FOREACH expression must yield an array, not type %s",
                          catalog_type_format(r->f->c->catalog, r->scratch, out->type, -1));
    return STATUS_OK;
}

static status run_array(struct pl_run *r, const struct pl_statement *s, struct pl_loop *l)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(r->scratch), arena_account(r->scratch));
    const struct row_layouts   *layouts = NULL;

    if (!r->is_resuming)
        TRY_RETURN(find_array(r, s, &l->array));
    TRY_RETURN(arena_try_copy(a, l->array.datum.s, &l->array.datum.s));
    TRY_RETURN(row_layouts_add(r->f->c, a, l->array, &layouts));
    return run_elements(r, s, l, layouts);
}

status pl_run_foreach(struct pl_run *r, const struct pl_statement *s)
{
    struct pl_loop l;
    status         st;

    TRY_RETURN(sql_check_stack(r->f->c));
    pl_loop_enter(r, s, &l);
    st = run_array(r, s, &l);
    r->loop = l.outer;
    return st;
}
