/* The trigger functions that are built in, and pg_trigger_depth(). */
#include <string.h>

#include "sql/catalog/trigger.h"
#include "sql/func/implement.h"
#include "sql/types/container/record.h"

enum { OID_TSVECTOR = 3614, OID_REGCONFIG = 3734, OID_TO_TSVECTOR = 3745, OID_LO_UNLINK = 964 };

FN(pg_trigger_depth)
{
    out->i = 0;
    for (const struct trigger_call *g = call->context->trigger; g != NULL; g = g->outer)
        out->i += g->is_in_cascade ? 2 : 1; /* PostgreSQL counts the foreign key's own trigger */
    return STATUS_OK;
}

/* `events`: those that the function is for. */
static status firing_of(const struct fn_call *call, unsigned events,
                        const struct trigger_call **out)
{
    const struct trigger_call *g = *out = call->context->trigger;

    if (g != NULL && g->trigger->function_oid == call->fn->oid && (g->event & events) != 0 &&
        trigger_is_for(g->trigger, TRIGGER_BEFORE | TRIGGER_ROW | events))
        return STATUS_OK;
    return status_new(ST_TRIGGER_PROTOCOL, "%s must be called as a BEFORE %s trigger for each row",
                      call->fn->name, events == TRIGGER_UPDATE ? "UPDATE" : "INSERT or UPDATE");
}

FN(suppress_redundant_updates_trigger)
{
    const struct trigger_call *g;

    TRY_RETURN(firing_of(call, TRIGGER_UPDATE, &g));
    out->s = g->new_row;
    *null = slice_eq(g->old_row, g->new_row);
    return STATUS_OK;
}

/* ---- tsvector_update_trigger(vector, configuration, text ...) ---- */

struct trigger_row {
    const struct trigger_call *g;
    datum                     *values;
    bool                      *nulls;
};

static status open_row(struct arena *a, slice packed, struct trigger_row *row)
{
    struct record_view view;
    const struct type *t;

    TRY_RETURN(record_open(packed, &view));
    row->values = ARENA_ARRAY(a, datum, view.count);
    row->nulls = ARENA_ARRAY(a, bool, view.count);
    for (size_t i = 0; i < row->g->shape->count; i++)
        if (!record_next(&view, &t, &row->values[i], &row->nulls[i]))
            return status_new(ST_CORRUPT, "a stored record is damaged");
    return STATUS_OK;
}

/* The column that an argument of the trigger names. For OID_TEXT, varchar serves too. */
static status find_column(const struct trigger_row *row, size_t argument, uint32_t type,
                          size_t *out)
{
    const struct record_shape *shape = row->g->shape;
    const char                *name = row->g->trigger->arguments[argument];
    uint32_t                   found;

    for (*out = 0; *out < shape->count && strcmp(shape->names[*out], name) != 0;)
        ++*out;
    if (*out == shape->count)
        return status_new(ST_UNDEFINED_COLUMN, "column \"%s\" does not exist", name);
    found = type_base_oid(shape->types[*out]);
    if (found == type || (type == OID_TEXT && found == OID_VARCHAR))
        return STATUS_OK;
    return status_new(ST_DATATYPE_MISMATCH, "column \"%s\" is not of %s type", name,
                      type_by_oid(type)->name);
}

static status find_configuration(struct fn_call *call, const struct trigger_row *row,
                                 bool is_column, datum *out)
{
    const struct type *t = type_by_oid(OID_REGCONFIG);
    const char        *name = row->g->trigger->arguments[1];
    size_t             at;

    if (!is_column && strchr(name, '.') == NULL)
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "text search configuration name \"%s\" must be schema-qualified", name);
    if (!is_column)
        return t->input(call->context, call->arena, t, slice_cstr(name), -1, out);
    TRY_RETURN(find_column(row, 1, OID_REGCONFIG, &at));
    *out = row->values[at];
    return row->nulls[at] ? status_new(ST_NULL_NOT_ALLOWED,
                                       "configuration column \"%s\" must not be null", name)
                          : STATUS_OK;
}

static status make_vector(struct fn_call *call, const struct trigger_row *row, bool is_column,
                          datum *out)
{
    static const bool      no_nulls[2];
    SCOPED(buf) struct buf text = {0};
    struct fn_call         site = *call;
    datum                  args[2];
    bool                   null = false;

    buf_init_in(&text, call->arena);
    TRY_RETURN(find_configuration(call, row, is_column, &args[0]));
    for (size_t i = 2, at; i < row->g->trigger->argument_count; i++) {
        TRY_RETURN(find_column(row, i, OID_TEXT, &at));
        if (!row->nulls[at])
            buf_append_slice(&text, row->values[at].s);
        buf_put_u8(&text, ' ');
    }
    TRY_RETURN(arena_check(call->arena));
    args[1].s = buf_slice(&text);
    site.fn = function_by_oid(OID_TO_TSVECTOR);
    site.arg_count = site.fn->arg_count;
    site.arg_types = site.fn->arg_types;
    site.result_type = site.fn->result_type;
    return site.fn->scalar(&site, args, no_nulls, out, &null);
}

static status update_vector(struct fn_call *call, bool is_column, datum *out)
{
    struct trigger_row row;
    size_t             at;

    TRY_RETURN(firing_of(call, TRIGGER_INSERT | TRIGGER_UPDATE, &row.g));
    if (row.g->trigger->argument_count < 3)
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "the arguments of %s must be a tsvector column, a configuration and "
                          "text columns",
                          call->fn->name);
    TRY_RETURN(open_row(call->arena, row.g->new_row, &row));
    TRY_RETURN(find_column(&row, 0, OID_TSVECTOR, &at));
    TRY_RETURN(make_vector(call, &row, is_column, &row.values[at]));
    row.nulls[at] = false;
    return record_build_shaped(call->arena, row.g->shape, row.values, row.nulls, &out->s);
}

FN(tsvector_update_trigger)
{
    return update_vector(call, false, out);
}

FN(tsvector_update_trigger_column)
{
    return update_vector(call, true, out);
}

/* ---- moddatetime(column), of the extension of that name ---- */

FN(moddatetime)
{
    struct trigger_row row;
    const struct type *t;
    size_t             at;
    status             st;

    TRY_RETURN(firing_of(call, TRIGGER_UPDATE, &row.g));
    if (row.g->trigger->argument_count != 1)
        return status_new(ST_INVALID_PARAMETER_VALUE, "moddatetime takes the name of one column");
    TRY_RETURN(open_row(call->arena, row.g->new_row, &row));
    st = find_column(&row, 0, OID_TIMESTAMP, &at);
    if (!st_ok(st)) {
        st_clear(st);
        TRY_RETURN(find_column(&row, 0, OID_TIMESTAMPTZ, &at));
    }
    t = type_by_oid(row.g->shape->types[at]);
    TRY_RETURN(t->input(call->context, call->arena, t, SLICE_LIT("now"), row.g->shape->typmods[at],
                        &row.values[at]));
    row.nulls[at] = false;
    return record_build_shaped(call->arena, row.g->shape, row.values, row.nulls, &out->s);
}

/* ---- lo_manage(column), of the extension lo ---- */

FN(lo_oid)
{
    *out = args[0];
    return STATUS_OK;
}

/* *out is 0 for a null, and if there is no such row. */
static status managed_object(struct fn_call *call, slice packed, datum *out)
{
    struct trigger_row row = {.g = call->context->trigger};
    size_t             at;

    out->i = 0;
    if (packed.size == 0)
        return STATUS_OK;
    TRY_RETURN(open_row(call->arena, packed, &row));
    TRY_RETURN(find_column(&row, 0, OID_OID, &at));
    out->i = row.nulls[at] ? 0 : row.values[at].i;
    return STATUS_OK;
}

FN(lo_manage)
{
    const struct trigger_call *g = call->context->trigger;
    struct fn_call             site = *call;
    datum                      before, after;

    if (g == NULL || g->trigger->function_oid != call->fn->oid || g->trigger->argument_count == 0 ||
        g->old_row.size + g->new_row.size == 0)
        return status_new(
            ST_TRIGGER_PROTOCOL,
            "lo_manage must be called as a trigger for each row, with the name of a column");
    TRY_RETURN(managed_object(call, g->old_row, &before));
    TRY_RETURN(managed_object(call, g->new_row, &after));
    out->s = g->new_row.size > 0 ? g->new_row : g->old_row;
    if (before.i == 0 || before.i == after.i)
        return STATUS_OK;
    site.fn = function_by_oid(OID_LO_UNLINK);
    return site.fn->scalar(&site, &before, &(bool){false}, &after, &(bool){false});
}
