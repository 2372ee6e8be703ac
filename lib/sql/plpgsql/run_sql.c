/* Expressions, and the statements that run SQL. */
#include <string.h>

#include "sql/plpgsql/run.h"

/* ---- expressions ---- */

status pl_prepare(struct sql_context *c, struct routine *routine, struct pl_sql *sql)
{
    status st;

    if (sql->prepared != NULL)
        return STATUS_OK;
    st = nested_prepare(c, routine, &sql->source, &sql->prepared);
    if (st_ok(st))
        return st;
    sql->prepared = NULL;
    if (routine->is_validating)
        return status_shift(st, parse_position(slice_cstr(routine->desc->body), sql->location) - 1);
    return status_in_query(st, sql->source.text.data, sql->source.text.size);
}

status pl_value(struct pl_run *r, struct pl_sql *sql, struct value *out)
{
    if (UNLIKELY(sql->prepared == NULL))
        TRY_RETURN(pl_prepare(r->f->c, r->f->routine, sql));
    return nested_value(r->f, sql->prepared, r->scratch, out);
}

status pl_holds(struct pl_run *r, struct pl_sql *sql, bool *out)
{
    struct value v;

    TRY_RETURN(pl_value(r, sql, &v));
    *out = !v.null && v.datum.b;
    return STATUS_OK;
}

status pl_print(struct pl_run *r, struct value v, const char **out)
{
    const struct type     *t = type_by_oid(v.type);
    SCOPED(buf) struct buf text = {0};
    slice                  copy;

    *out = NULL;
    if (v.null)
        return STATUS_OK;
    buf_init_in(&text, r->scratch);
    TRY_RETURN(t->output(r->f->c, t, v.datum, &text));
    TRY_RETURN(arena_check(r->scratch));
    TRY_RETURN(arena_try_copy(r->scratch, buf_slice(&text), &copy));
    *out = copy.data;
    return STATUS_OK;
}

status pl_text(struct pl_run *r, struct pl_sql *sql, const char **out)
{
    struct value v;

    TRY_RETURN(pl_value(r, sql, &v));
    return pl_print(r, v, out);
}

/* ---- queries ---- */

static status prepare_dynamic(struct pl_run *r, const struct pl_query *q, struct pl_ready *out)
{
    const char *text;

    TRY_RETURN(pl_text(r, q->sql, &text));
    if (text == NULL)
        return status_new(ST_NULL_NOT_ALLOWED, "query string argument of EXECUTE is null");
    out->params = ARENA_ARRAY(r->scratch, struct value, q->params.count);
    for (size_t i = 0; i < q->params.count; i++) {
        struct value *v = &out->params[i];

        TRY_RETURN(pl_value(r, q->params.items[i], v));
        if (!v->null)
            v->datum = datum_copy(r->scratch, type_by_oid(v->type), v->datum);
    }
    TRY_RETURN(arena_check(r->scratch));
    return nested_prepare_dynamic(r->f, slice_cstr(text), out->params, q->params.count,
                                  &out->nested);
}

status pl_ready_begin(struct pl_run *r, const struct pl_query *q, struct pl_ready *out)
{
    *out = (struct pl_ready){.is_dynamic = q->is_dynamic};
    if (q->is_dynamic)
        return prepare_dynamic(r, q, out);
    TRY_RETURN(pl_prepare(r->f->c, r->f->routine, q->sql));
    out->nested = q->sql->prepared;
    return STATUS_OK;
}

void pl_ready_end(struct pl_ready *ready)
{
    if (ready->is_dynamic)
        nested_free(ready->nested);
}

static bool is_select_into(const struct pl_ready *ready)
{
    const PgQuery__Node *n = nested_node(ready->nested);

    return n != NULL && n->node_case == PG_QUERY__NODE__NODE_SELECT_STMT &&
           n->select_stmt->into_clause != NULL;
}

status pl_refuse_select_into(const struct pl_ready *ready)
{
    return is_select_into(ready)
               ? status_new(ST_SYNTAX_ERROR, "SELECT INTO query does not return tuples")
               : STATUS_OK;
}

/* ---- one statement ---- */

static status print_param(struct pl_run *r, const char *name, struct value v, struct buf *out)
{
    const char *text;

    TRY_RETURN(pl_print(r, v, &text));
    buf_printf(out, "%s%s = %s", out->size > 0 ? ", " : "", name, text != NULL ? "'" : "NULL");
    for (; text != NULL && *text != '\0'; text++)
        buf_append(out, *text == '\'' ? "''" : text, *text == '\'' ? 2 : 1);
    if (text != NULL)
        buf_put_u8(out, '\'');
    return STATUS_OK;
}

/* #print_strict_params. Takes ownership of `error`. */
static status with_params(struct pl_run *r, const struct pl_statement *s,
                          const struct pl_ready *ready, status error)
{
    SCOPED(buf) struct buf list = {0};

    buf_init_in(&list, r->scratch);
    for (size_t i = 0; r->program->prints_params && i < s->query.params.count; i++)
        st_clear(print_param(r, arena_printf(r->scratch, "$%zu", i + 1), ready->params[i], &list));
    return list.size > 0 ? status_detail(error, "parameters: %s", buf_cstr(&list)) : error;
}

static bool writes(const struct pl_ready *ready)
{
    const PgQuery__Node *n = nested_node(ready->nested);

    return n != NULL && n->node_case != PG_QUERY__NODE__NODE_SELECT_STMT &&
           statement_is_plannable(n);
}

static status take_row(struct pl_run *r, const struct pl_statement *s, const struct pl_ready *ready,
                       const struct nested_run *run)
{
    bool wants_one = s->into.is_strict || (s->kind == PL_SQL && writes(ready));

    if (!run->has_rows)
        return status_new(ST_SYNTAX_ERROR, "INTO used with a command that cannot return data");
    if (run->first == NULL && s->into.is_strict)
        return with_params(r, s, ready, status_new(ST_NO_DATA_FOUND, "query returned no rows"));
    if (run->row_count > 1 && (wants_one || s->kind == PL_SQL)) {
        status st = status_hint(status_new(ST_TOO_MANY_ROWS, "query returned more than one row"),
                                "Make sure the query returns a single row, or use LIMIT 1.");

        TRY_RETURN(pl_complain(r, wants_one ? CHECK_FAILS : r->too_many_rows,
                               with_params(r, s, ready, st)));
    }
    return pl_assign_row(r, &s->into, run->columns, run->first, run->column_count);
}

static status run_ready(struct pl_run *r, const struct pl_statement *s,
                        const struct pl_ready *ready)
{
    struct nested_run run = {.arena = s->into.count > 0 ? r->scratch : NULL};

    if (s->kind == PL_EXECUTE && is_select_into(ready))
        return status_hint(
            status_new(ST_FEATURE_NOT_SUPPORTED, "EXECUTE of SELECT ... INTO is not implemented"),
            "You might want to use EXECUTE ... INTO or EXECUTE CREATE TABLE ... AS instead.");
    if (s->kind == PL_SQL && s->into.count > 0) {
        pl_read_checks(r);
        run.rows_max = s->into.is_strict || r->too_many_rows != CHECK_OFF ? 2 : 1;
    }
    TRY_RETURN(nested_run(r->f, ready->nested, &run));
    r->row_count = run.row_count;
    if (s->kind == PL_SQL && statement_is_plannable(nested_node(ready->nested)))
        pl_set_found(r, run.row_count > 0);
    if (s->into.count > 0)
        return take_row(r, s, ready, &run);
    if (s->kind == PL_EXECUTE || !run.has_rows)
        return STATUS_OK;
    return status_hint(status_new(ST_SYNTAX_ERROR, "query has no destination for result data"),
                       "If you want to discard the results of a SELECT, use PERFORM instead.");
}

status pl_run_sql(struct pl_run *r, const struct pl_statement *s)
{
    struct pl_ready ready;
    status          st = pl_ready_begin(r, &s->query, &ready);

    if (st_ok(st))
        st = run_ready(r, s, &ready);
    pl_ready_end(&ready);
    return st;
}

status pl_run_perform(struct pl_run *r, const struct pl_statement *s)
{
    struct nested_run run = {0};
    struct pl_ready   ready;

    TRY_RETURN(pl_ready_begin(r, &s->query, &ready));
    TRY_RETURN(pl_refuse_select_into(&ready));
    TRY_RETURN(nested_run(r->f, ready.nested, &run));
    r->row_count = run.row_count;
    pl_set_found(r, run.row_count > 0);
    return STATUS_OK;
}

/* ---- CALL and DO ---- */

static status find_outputs(struct pl_run *r, struct nested *call, struct pl_targets *out)
{
    const char **names;
    int         *slots;

    TRY_RETURN(nested_call_targets(r->f, call, r->scratch, &slots, &names, &out->count));
    out->places = ARENA_ARRAY(r->scratch, struct pl_place, out->count);
    for (size_t i = 0; i < out->count; i++) {
        if (slots[i] < 0 || pl_place_of_slot(r->program, slots[i]).subscript != 0)
            return status_new(ST_SYNTAX_ERROR,
                              "procedure parameter %s is an output parameter but corresponding "
                              "argument is not writable",
                              names != NULL && names[i] != NULL
                                  ? arena_printf(r->scratch, "\"%s\"", names[i])
                                  : arena_printf(r->scratch, "%zu", i + 1));
        out->places[i] = pl_place_of_slot(r->program, slots[i]);
        if (r->program->variables[out->places[i].variable].is_constant)
            return pl_constant_error(&r->program->variables[out->places[i].variable]);
    }
    return STATUS_OK;
}

status pl_run_call(struct pl_run *r, const struct pl_statement *s)
{
    struct nested_run run = {.arena = r->scratch};
    struct pl_targets outputs = {0};
    struct pl_ready   ready;

    TRY_RETURN(pl_ready_begin(r, &s->query, &ready));
    if (s->kind == PL_CALL)
        TRY_RETURN(find_outputs(r, ready.nested, &outputs));
    TRY_RETURN(nested_run(r->f, ready.nested, &run));
    return outputs.count > 0 ? pl_assign_row(r, &outputs, run.columns, run.first, run.column_count)
                             : STATUS_OK;
}

/* ---- FOR over a query ---- */

/* The variable may borrow from the batch, and must outlive it. */
static status run_batch(struct pl_run *r, const struct pl_statement *s, struct nested_loop *loop,
                        const struct batch *b, bool *again)
{
    size_t                      count;
    const struct result_column *columns = nested_loop_columns(loop, &count);
    status                      st = STATUS_OK, packed;

    for (size_t i = 0; st_ok(st) && *again && i < batch_live_count(b); i++) {
        st = nested_loop_follow_types(loop, b, batch_live_row(b, i));
        if (st_ok(st))
            st = pl_set_field_refs(r, &s->into, loop, columns, b, batch_live_row(b, i), count);
        r->loop->unread = batch_live_count(b) - i - 1;
        if (st_ok(st))
            st = pl_run_round(r, s, again);
    }
    packed = s->into.is_row ? pl_pack(r, s->into.places->variable) : STATUS_OK;
    if (st_ok(st))
        return packed;
    st_clear(packed);
    return st;
}

static status run_rows(struct pl_run *r, const struct pl_statement *s, struct nested_loop *loop)
{
    size_t                      count;
    const struct result_column *columns = nested_loop_columns(loop, &count);
    bool                        again = true, found = r->is_resuming;

    r->cells[s->into.places->variable].source_loop =
        NULL; /* an earlier loop may have had its address */
    if (r->is_resuming)
        TRY_RETURN(pl_run_round(r, s, &again));
    while (again) {
        const struct batch *b;
        status              st = nested_loop_next(loop, &b);

        if (st == STATUS_NO_DATA)
            break;
        TRY_RETURN(st);
        found |= batch_live_count(b) > 0;
        TRY_RETURN(run_batch(r, s, loop, b, &again));
    }
    pl_set_found(r, found);
    return found ? STATUS_OK : pl_assign_row(r, &s->into, columns, NULL, count);
}

static status open_rows(struct pl_run *r, const struct pl_statement *s, struct pl_loop *l)
{
    struct pl_ready ready;
    status          st;

    if (r->is_resuming) {
        nested_loop_seek(nested_loop_ref(l->rows), l->position);
        return STATUS_OK;
    }
    st = pl_ready_begin(r, &s->query, &ready);
    if (st_ok(st))
        st = nested_loop_open(r->f, ready.nested, &l->rows);
    pl_ready_end(&ready);
    return st;
}

status pl_run_for_query(struct pl_run *r, const struct pl_statement *s)
{
    struct pl_loop l;
    status         st;

    TRY_RETURN(sql_check_stack(r->f->c));
    pl_loop_enter(r, s, &l);
    st = open_rows(r, s, &l);
    if (st_ok(st))
        st = run_rows(r, s, l.rows);
    nested_loop_close(l.rows);
    r->loop = l.outer;
    return st;
}
