/* linera_json: one line of JSON for each event, with whole old and new rows.
 * docs/guides/changes.md describes the format. */
#include "base/ascii.h"
#include "base/format.h"
#include "sql/catalog/replication/lsn.h"
#include "sql/replication/output.h"
#include "sql/types/json/json.h"
#include "sql/types/type.h"

static status set_option(struct output *o, const struct plugin_option *option)
{
    if (strcmp(option->name, "ordered") == 0) /* every stream is, so consumers need not ask */
        return plugin_option_bool(option, &(bool){false});
    return strcmp(option->name, "publication_names") == 0 ? output_set_publications(o, option)
                                                          : STATUS_NO_DATA;
}

static status start(struct output *o)
{
    o->decoding.has_old_rows = true;
    return STATUS_OK;
}

/* Most parsers would round a numeric, and an embedded JSON null would look like SQL's. So these are
 * strings too. */
static void put_value(struct buf *b, uint32_t type, struct tuple_value v)
{
    bool is_number = is_integer_type(type) || type == OID_FLOAT4 || type == OID_FLOAT8;

    if (v.form == TUPLE_NULL)
        buf_append_cstr(b, "null");
    else if (type == OID_BOOL)
        buf_append_cstr(b, slice_eq_cstr(v.data, "t") ? "true" : "false");
    else if (is_number && json_is_number(v.data))
        buf_append_slice(b, v.data);
    else
        json_quote(v.data, b);
}

static void put_row(struct buf *b, const char *name, const struct stream_relation *r, slice tuple,
                    bool only_key)
{
    struct tuple_value v;
    const char        *separator = "";

    buf_printf(b, ",\"%s\":{", name);
    for (const struct stream_column *column = r->columns; tuple_take(&tuple, &v); column++) {
        if (only_key && !column->is_key)
            continue;
        buf_append_cstr(b, separator);
        json_quote(slice_cstr(column->name), b);
        buf_put_u8(b, ':');
        put_value(b, type_base_oid(column->type), v);
        separator = ",";
    }
    buf_put_u8(b, '}');
}

/* `r` is NULL for the beginning and the end of a transaction. */
static status write_line(struct output *o, const struct stream_change *c,
                         const struct stream_relation *r)
{
    struct buf *b = &o->message;

    buf_append_cstr(b, "{\"op\":\"");
    for (const char *letter = change_command(c->kind); *letter != '\0'; letter++)
        buf_put_u8(b, (uint8_t)ascii_to_lower(*letter));
    buf_printf(b, "\",\"lsn\":\"" LSN_FMT "\",\"seq\":%llu,\"time\":\"", LSN_ARGS(c->commit_lsn),
               (unsigned long long)o->position++);
    format_time_us(b, hlc_wall_us(hlc_from_timestamptz(c->commit_us)));
    buf_put_u8(b, '"');
    if (r != NULL) {
        buf_append_cstr(b, ",\"schema\":");
        json_quote(slice_cstr(r->schema), b);
        buf_append_cstr(b, ",\"table\":");
        json_quote(slice_cstr(r->name), b);
        if (c->kind != CHANGE_TRUNCATE)
            put_row(b, "key", r, c->kind == CHANGE_DELETE ? c->before : c->after, true);
        if (c->kind == CHANGE_UPDATE || c->kind == CHANGE_DELETE)
            put_row(b, "old", r, c->before, false);
        if (c->kind == CHANGE_UPDATE || c->kind == CHANGE_INSERT)
            put_row(b, "new", r, c->after, false);
    }
    buf_put_u8(b, '}');
    return output_send(o, c, c->lsn);
}

static status write_change(struct output *o, const struct stream_change *c)
{
    if (c->kind == CHANGE_BEGIN)
        o->position = 0;
    for (size_t i = 0; i < c->relation_count; i++)
        TRY_RETURN(write_line(o, c, c->relations[i]));
    return c->relation_count == 0 ? write_line(o, c, NULL) : STATUS_OK;
}

const struct plugin json_plugin = {"linera_json", false, set_option, start, write_change};
