/* Cursor statements. A cursor variable holds the name of one of the session's cursors. */
#include "sql/plpgsql/run.h"

/* In `a`; NULL: the variable is null. */
static const char *name_in(const struct pl_run *r, const struct pl_statement *s, struct arena *a)
{
    const struct value *v = &r->cells[s->cursor.variable].value;

    return v->null ? NULL : arena_cstr(a, v->datum.s);
}

static status name_of_open(struct pl_run *r, const struct pl_statement *s, const char **out)
{
    *out = name_in(r, s, r->scratch);
    return *out != NULL ? STATUS_OK
                        : status_new(ST_NULL_NOT_ALLOWED, "cursor variable \"%s\" is null",
                                     r->program->variables[s->cursor.variable].name);
}

static status assign_arguments(struct pl_run *r, const struct pl_statement *s,
                               const struct pl_cursor *cursor)
{
    for (size_t i = 0; i < cursor->arg_count; i++) {
        struct value v;

        TRY_RETURN(pl_value(r, s->cursor.args[i], &v));
        TRY_RETURN(pl_assign(r, &(struct pl_place){.variable = cursor->first_arg + (int)i}, v));
    }
    return STATUS_OK;
}

status pl_run_open(struct pl_run *r, const struct pl_statement *s)
{
    const struct pl_variable *v = &r->program->variables[s->cursor.variable];
    const char               *name = name_in(r, s, r->scratch);
    bool                      needs_name = name == NULL;
    struct pl_ready           ready;
    status                    st;

    if (needs_name && v->is_constant)
        return pl_constant_error(v);
    if (v->cursor != NULL)
        TRY_RETURN(assign_arguments(r, s, v->cursor));
    st = pl_ready_begin(
        r, v->cursor != NULL ? &(struct pl_query){.sql = v->cursor->query} : &s->query, &ready);
    if (st_ok(st))
        st = nested_cursor_open(r->f, ready.nested,
                                v->cursor != NULL ? v->cursor->options : s->cursor.options,
                                r->scratch, &name);
    pl_ready_end(&ready);
    if (!st_ok(st) || !needs_name)
        return st;
    return pl_assign_text(r, &(struct pl_place){.variable = s->cursor.variable}, name);
}

/* The cursor may be older than a change of a row type. */
static status assign_fetched(struct pl_run *r, const struct pl_statement *s,
                             const struct nested_run *run)
{
    for (size_t i = 0; run->first != NULL && i < run->column_count; i++)
        TRY_RETURN(row_layouts_check(r->f, r->scratch, run->first[i]));
    return pl_assign_row(r, &s->into, run->columns, run->first, run->column_count);
}

status pl_run_fetch(struct pl_run *r, const struct pl_statement *s)
{
    struct nested_run run = {.arena = r->scratch};
    struct value      count = {.datum.i = s->cursor.count};
    const char       *name;

    TRY_RETURN(name_of_open(r, s, &name));
    if (s->value != NULL)
        TRY_RETURN(pl_value(r, s->value, &count));
    if (count.null)
        return status_new(ST_NULL_NOT_ALLOWED, "relative or absolute cursor position is null");
    TRY_RETURN(nested_cursor_fetch(r->f, name, s->cursor.direction, count.datum.i,
                                   s->kind == PL_MOVE, &run));
    if (s->kind == PL_FETCH)
        TRY_RETURN(assign_fetched(r, s, &run));
    r->row_count = run.row_count;
    pl_set_found(r, run.row_count > 0);
    return STATUS_OK;
}

status pl_run_close(struct pl_run *r, const struct pl_statement *s)
{
    const char *name;

    TRY_RETURN(name_of_open(r, s, &name));
    return nested_cursor_close(r->f, name);
}

/* One row at a time, because the body may use WHERE CURRENT OF. */
static status run_rows(struct pl_run *r, const struct pl_statement *s, const char *name)
{
    bool again = true, found = false;

    while (again) {
        struct nested_run run = {.arena = r->scratch};

        TRY_RETURN(nested_cursor_fetch(r->f, name, PG_QUERY__FETCH_DIRECTION__FETCH_FORWARD, 1,
                                       false, &run));
        if (run.first == NULL)
            break;
        found = true;
        TRY_RETURN(assign_fetched(r, s, &run));
        TRY_RETURN(pl_run_round(r, s, &again));
    }
    pl_set_found(r, found);
    return STATUS_OK;
}

status pl_run_for_cursor(struct pl_run *r, const struct pl_statement *s)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(r->scratch), arena_account(r->scratch));
    bool                        was_null = r->cells[s->cursor.variable].value.null;
    struct pinned_cursor        cursor;
    status                      st;

    TRY_RETURN(sql_check_stack(r->f->c));
    TRY_RETURN(pl_run_open(r, s));
    cursor.name = name_in(r, s, a);
    nested_cursor_pin(r->f, &cursor);
    st = run_rows(r, s, cursor.name);
    nested_cursor_unpin(r->f);
    if (st_ok(st) && was_null)
        pl_set_ref(r, s->cursor.variable, (datum){0}, true);
    return st;
}
