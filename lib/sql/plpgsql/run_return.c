/* RETURN, RETURN NEXT and RETURN QUERY. A row must have the types that the caller expects: no field
 * is converted. */
#include "sql/catalog/trigger.h"
#include "sql/catalog/named/types.h"
#include "sql/plpgsql/run.h"

static const char RECORD_DIFFERS[] = "returned record type does not match expected record type";
static const char QUERY_DIFFERS[] = "structure of query does not match function result type";

/* ---- type checks ---- */

static status check_count(const char *message, size_t given, size_t wanted)
{
    if (given == wanted)
        return STATUS_OK;
    return status_detail(
        status_new(ST_DATATYPE_MISMATCH, "%s", message),
        "Number of returned columns (%zu) does not match expected column count (%zu).", given,
        wanted);
}

static status check_type(struct pl_run *r, const char *message, size_t position, uint32_t given,
                         uint32_t wanted)
{
    if (given == wanted)
        return STATUS_OK;
    const char *given_name = catalog_type_format(r->f->c->catalog, r->scratch, given, -1);
    const char *wanted_name = catalog_type_format(r->f->c->catalog, r->scratch, wanted, -1);

    return status_detail(status_new(ST_DATATYPE_MISMATCH, "%s", message),
                         "Returned type %s does not match expected type %s in column %zu.",
                         given_name, wanted_name, position + 1);
}

/* ---- one result ---- */

/* Give a field the length or precision of its column. */
static status fit_field(struct pl_run *r, struct arena *a, size_t position, struct value *v)
{
    const struct record_shape *shape = r->f->result_shape;
    int32_t                    typmod = shape->typmods != NULL ? shape->typmods[position] : -1;

    return typmod >= 0 && typmod != v->typmod
               ? nested_convert(r->f, a, shape->types[position], typmod, v)
               : STATUS_OK;
}

/* The same for a row that a trigger returns for writing. The write path rejects a row with other
 * types. */
static status fit_to_table(struct pl_run *r, struct value *v)
{
    const struct trigger_call *call = r->f->trigger;
    struct record_view         row;
    struct value              *fields;
    size_t                     count;

    if (call->new_row.size == 0 || (call->trigger->type & (TRIGGER_BEFORE | TRIGGER_INSTEAD)) == 0)
        return STATUS_OK;
    TRY_RETURN(record_open(v->datum.s, &row));
    if (row.type == call->shape->type || row.count != call->shape->count)
        return STATUS_OK;
    TRY_RETURN(pl_unpack(r, v->datum.s, &fields, &count));
    for (size_t i = 0; i < count; i++)
        if (fields[i].type != call->shape->types[i])
            return STATUS_OK;
    v->type = OID_RECORD;
    return nested_convert(r->f, r->scratch, call->shape->type, -1, v);
}

static status return_fields(struct pl_run *r, const struct value *fields)
{
    const struct record_shape *shape = r->f->result_shape;
    datum                     *values = ARENA_ARRAY(r->scratch, datum, shape->count);
    bool                      *nulls = ARENA_ARRAY(r->scratch, bool, shape->count);

    for (size_t i = 0; i < shape->count; i++) {
        struct value v = fields[i];

        TRY_RETURN(fit_field(r, r->scratch, i, &v));
        values[i] = v.datum;
        nulls[i] = v.null;
    }
    return frame_return_fields(r->f, values, nulls);
}

static status return_row(struct pl_run *r, struct value v)
{
    const struct record_shape *shape = r->f->result_shape;
    struct value              *fields;
    size_t                     count;

    if (!type_is_record(v.type))
        return status_new(
            ST_DATATYPE_MISMATCH,
            "cannot return non-composite value from function returning composite type");
    if (r->f->trigger != NULL)
        TRY_RETURN(fit_to_table(r, &v));
    if (shape == NULL)
        return frame_return(r->f, v.datum, false);
    TRY_RETURN(pl_unpack(r, v.datum.s, &fields, &count));
    TRY_RETURN(check_count(RECORD_DIFFERS, count, shape->count));
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(check_type(r, RECORD_DIFFERS, i, type_base_oid(fields[i].type),
                              type_base_oid(shape->types[i])));
    return return_fields(r, fields);
}

/* A scalar has been converted already. */
static status return_value(struct pl_run *r, struct value v)
{
    uint32_t type = r->f->routine->result_type;

    if (type != OID_TRIGGER && !type_is_record(type))
        return frame_return(r->f, v.datum, v.null);
    if (!v.null)
        return return_row(r, v);
    if (type_by_oid(type)->kind == TYPE_DOMAIN)
        TRY_RETURN(domain_check(r->f->c, type_by_oid(type), v.datum, true));
    return frame_return(r->f, v.datum, true);
}

static status return_outputs(struct pl_run *r)
{
    const struct routine_desc *desc = r->f->routine->desc;
    struct value              *outputs = ARENA_ARRAY(r->scratch, struct value, desc->arg_count);
    size_t                     count = 0;

    for (size_t i = 0; i < desc->arg_count; i++) {
        if (!arg_is_output(&desc->args[i]))
            continue;
        TRY_RETURN(pl_pack(r, (int)i));
        outputs[count++] = r->cells[i].value;
    }
    if (count == 1 && desc->kind != ROUTINE_PROCEDURE)
        return return_value(r, outputs[0]);
    ASSERT(r->f->result_shape != NULL && r->f->result_shape->count == count);
    return return_fields(r, outputs);
}

status pl_return_at_end(struct pl_run *r)
{
    const struct routine *routine = r->f->routine;

    if (routine->desc->returns_set)
        return STATUS_OK;
    if (r->program->output_count > 0)
        return return_outputs(r);
    if (routine->desc->kind == ROUTINE_PROCEDURE || routine->result_type == OID_EVENT_TRIGGER)
        return STATUS_OK;
    if (routine->result_type == OID_VOID)
        return frame_return(r->f, (datum){.s = slice_cstr("")}, false);
    return status_new(ST_FUNCTION_WITHOUT_RETURN, "control reached end of %s without RETURN",
                      r->f->trigger != NULL ? "trigger procedure" : "function");
}

static status take_only_field(struct pl_run *r, struct value *v)
{
    static const char message[] = "wrong record type supplied in RETURN NEXT";
    struct value     *fields;
    size_t            count;

    TRY_RETURN(pl_unpack(r, v->datum.s, &fields, &count));
    TRY_RETURN(check_count(message, count, 1));
    *v = fields[0];
    return check_type(r, message, 0, v->type, r->f->routine->result_type);
}

status pl_run_return_next(struct pl_run *r, const struct pl_statement *s)
{
    struct value v;

    if (s->value == NULL)
        return return_outputs(r);
    TRY_RETURN(pl_value(r, s->value, &v));
    if (s->takes_only_field && !v.null)
        TRY_RETURN(take_only_field(r, &v));
    return return_value(r, v);
}

status pl_run_return(struct pl_run *r, const struct pl_statement *s)
{
    TRY_RETURN(s->value != NULL ? pl_run_return_next(r, s) : pl_return_at_end(r));
    r->flow = FLOW_RETURN;
    return STATUS_OK;
}

/* ---- RETURN QUERY ---- */

struct returning {
    struct pl_run    *r;
    struct nested_run run;
    datum            *values; /* NULL before the columns are checked */
    bool             *nulls;
};

static status check_columns(struct returning *w)
{
    const struct record_shape *shape = w->r->f->result_shape;
    const uint32_t *types = shape != NULL ? shape->types : &w->r->f->routine->result_type;
    size_t          count = shape != NULL ? shape->count : 1;

    TRY_RETURN(check_count(QUERY_DIFFERS, w->run.column_count, count));
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(check_type(w->r, QUERY_DIFFERS, i, w->run.columns[i].type, types[i]));
    w->values = ARENA_ARRAY(w->r->scratch, datum, count + 1);
    w->nulls = ARENA_ARRAY(w->r->scratch, bool, count + 1);
    return STATUS_OK;
}

static status return_batch(void *arg, const struct batch *b)
{
    struct returning           *w = arg;
    struct frame               *f = w->r->f;
    SCOPED(arena) struct arena *a = arena_new(arena_heap(f->arena), f->c->account);

    if (w->values == NULL)
        TRY_RETURN(check_columns(w));
    for (size_t i = 0; i < batch_live_count(b); i++) {
        for (size_t k = 0; k < w->run.column_count; k++) {
            size_t       at = batch_live_row(b, i);
            struct value v = {b->columns[k].values[at], b->columns[k].nulls[at],
                              w->run.columns[k].type, w->run.columns[k].typmod};

            if (f->result_shape != NULL)
                TRY_RETURN(fit_field(w->r, a, k, &v));
            w->values[k] = v.datum;
            w->nulls[k] = v.null;
        }
        TRY_RETURN(f->result_shape != NULL ? frame_return_fields(f, w->values, w->nulls)
                                           : frame_return(f, w->values[0], w->nulls[0]));
    }
    return STATUS_OK;
}

static status return_rows(struct pl_run *r, const struct pl_ready *ready)
{
    struct returning w = {
        r, {.sink = return_batch, .sink_arg = &w, .arena = r->scratch}, NULL, NULL};

    if (r->f->result_shape == NULL && r->f->routine->result_type == OID_RECORD)
        return status_hint(
            status_new(ST_FEATURE_NOT_SUPPORTED,
                       "materialize mode required, but it is not allowed in this context"),
            "Call the function in FROM, with a list of its columns.");
    TRY_RETURN(pl_refuse_select_into(ready));
    TRY_RETURN(nested_run(r->f, ready->nested, &w.run));
    if (!w.run.has_rows)
        return status_new(ST_SYNTAX_ERROR, "the query of RETURN QUERY does not return tuples");
    r->row_count = w.run.row_count;
    pl_set_found(r, r->row_count > 0);
    return w.values == NULL ? check_columns(&w) : STATUS_OK;
}

status pl_run_return_query(struct pl_run *r, const struct pl_statement *s)
{
    struct pl_ready ready;
    status          st = pl_ready_begin(r, &s->query, &ready);

    if (st_ok(st))
        st = return_rows(r, &ready);
    pl_ready_end(&ready);
    return st;
}
