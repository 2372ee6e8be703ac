/* The SQL functions that tell an event trigger what its statement has done. */
#include "sql/ddl/events/internal.h"
#include "sql/func/implement.h"
#include "sql/types/container/array.h"

/* `event` EVENT_COUNT: any. */
static status find_events(const struct fn_call *call, enum ddl_event event,
                          const struct ddl_events **out)
{
    const struct event_call *running = call->context->event;

    if (running == NULL || (event != EVENT_COUNT && running->event != event))
        return status_new(ST_EVENT_TRIGGER_PROTOCOL,
                          "%s() can only be called in %s%s event trigger function", call->fn->name,
                          event != EVENT_COUNT ? "a " : "an",
                          event != EVENT_COUNT ? ddl_event_name(event) : "");
    *out = running->events;
    return STATUS_OK;
}

/* Sets the first three columns, which both functions share. NULL after the last row. */
static const struct event_row *next_row(struct fn_call *call, void **cursor,
                                        const struct event_rows *rows, datum *out, bool *nulls)
{
    size_t *at = *cursor = *cursor != NULL ? *cursor : ARENA_NEW(call->call_arena, size_t);

    if (*at >= rows->count)
        return NULL;
    const struct event_row *row = &rows->items[(*at)++];

    memset(nulls, false, call->fn->column_count);
    out[0].i = row->address.class;
    out[1].i = row->address.oid;
    out[2].i = row->address.column;
    nulls[0] = nulls[1] = nulls[2] = row->address.class == 0;
    return row;
}

static void put_texts(datum *out, bool *nulls, const char *const *texts, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (!(nulls[i] = texts[i] == NULL))
            out[i].s = slice_cstr(texts[i]);
}

static status put_array(struct arena *a, const char *const *texts, size_t count, datum *out)
{
    datum *values = ARENA_ARRAY(a, datum, count + 1);

    for (size_t i = 0; i < count; i++)
        values[i].s = slice_cstr(texts[i]);
    return array_build(a, type_by_oid(OID_TEXT), values, NULL, count, &out->s);
}

FN_SET(pg_event_trigger_ddl_commands)
{
    enum { TAG = 3, IN_EXTENSION = 7, COMMAND };
    const struct ddl_events *e;

    TRY_RETURN(find_events(call, EVENT_COUNT, &e));
    const struct event_row *row = next_row(call, cursor, &e->commands, out, out_nulls);

    if (row == NULL)
        return STATUS_NO_DATA;
    put_texts(
        out + TAG, out_nulls + TAG,
        (const char *[]){row->tag, row->address.type, row->address.schema, row->address.identity},
        IN_EXTENSION - TAG);
    out[IN_EXTENSION].b = false;
    out_nulls[COMMAND] = true; /* only C functions can read it */
    return STATUS_OK;
}

FN_SET(pg_event_trigger_dropped_objects)
{
    enum { ORIGINAL = 3, NORMAL, IS_TEMPORARY, TYPE, NAMES = TYPE + 4, ARGS };
    const struct ddl_events *e;
    size_t                   name_count = 0;

    TRY_RETURN(find_events(call, EVENT_DROP, &e));
    const struct event_row *row = next_row(call, cursor, &e->dropped, out, out_nulls);

    if (row == NULL)
        return STATUS_NO_DATA;
    const struct address *x = &row->address;

    out[ORIGINAL].b = row->is_original;
    out[NORMAL].b = row->is_normal;
    out[IS_TEMPORARY].b = x->is_temporary;
    put_texts(out + TYPE, out_nulls + TYPE,
              (const char *[]){x->type, x->schema, x->name, x->identity}, NAMES - TYPE);
    while (name_count < ARRAY_LEN(x->names) && x->names[name_count] != NULL)
        name_count++;
    TRY_RETURN(put_array(call->arena, x->names, name_count, &out[NAMES]));
    return put_array(call->arena, x->args, x->arg_count, &out[ARGS]);
}

FN(pg_event_trigger_table_rewrite)
{
    const struct ddl_events *e;

    TRY_RETURN(find_events(call, EVENT_REWRITE, &e));
    out->i = call->result_type == OID_OID ? e->rewrite->table : e->rewrite->reasons;
    return STATUS_OK;
}
