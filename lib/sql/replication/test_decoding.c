/* test_decoding: one line of text for each event, in the format of PostgreSQL's plugin of that name.
 * It is pg_recvlogical's default. */
#include "sql/replication/output.h"
#include "sql/types/text/bits.h"
#include "sql/types/text/keywords.h"
#include "sql/types/text/sql_ascii.h"
#include "sql/types/text/string.h"
#include "sql/types/type.h"

static status set_option(struct output *o, const struct plugin_option *option)
{
    bool is_on;

    if (strcmp(option->name, "include-timestamp") == 0)
        return plugin_option_bool(option, &o->has_timestamps);
    if (strcmp(option->name, "skip-empty-xacts") == 0 ||
        strcmp(option->name, "stream-changes") == 0)
        return plugin_option_bool(option, &is_on);
    if (strcmp(option->name, "include-xids") != 0)
        return STATUS_NO_DATA;
    TRY_RETURN(plugin_option_bool(option, &is_on));
    o->omits_xids = !is_on;
    return STATUS_OK;
}

static void put_literal(struct buf *b, uint32_t type, slice text)
{
    if (type == OID_BOOL) {
        buf_append_cstr(b, slice_eq_cstr(text, "t") ? "true" : "false");
    } else if (is_integer_type(type) || type == OID_OID || type == OID_FLOAT4 ||
               type == OID_FLOAT8 || type == OID_NUMERIC) {
        buf_append_slice(b, text);
    } else {
        buf_append_cstr(b, type == OID_BIT || type == OID_VARBIT ? "B'" : "'");
        for (const char *quote; text.size > 0 && (quote = memchr(text.data, '\'', text.size));) {
            buf_append(b, text.data, (size_t)(quote - text.data));
            buf_append_cstr(b, "''");
            text = slice_from(text, (size_t)(quote - text.data) + 1);
        }
        buf_append_slice(b, text);
        buf_put_u8(b, '\'');
    }
}

static void put_tuple(struct buf *b, const struct stream_relation *r, slice tuple, bool has_nulls)
{
    struct tuple_value v;

    for (const struct stream_column *column = r->columns; tuple_take(&tuple, &v); column++) {
        if (v.form == TUPLE_NULL && !has_nulls)
            continue;
        buf_put_u8(b, ' ');
        reg_quote_identifier(slice_cstr(column->name), b);
        buf_printf(b, "[%s]:", column->type_text);
        if (v.form == TUPLE_NULL)
            buf_append_cstr(b, "null");
        else
            put_literal(b, column->type, v.data);
    }
}

static void put_change(struct buf *b, const struct stream_change *c)
{
    const struct stream_relation *r = c->relations[0];

    for (size_t i = 0; i < c->relation_count; i++) {
        buf_append_cstr(b, i == 0 ? "table " : ", ");
        reg_quote_identifier(slice_cstr(c->relations[i]->schema), b);
        buf_put_u8(b, '.');
        reg_quote_identifier(slice_cstr(c->relations[i]->name), b);
    }
    buf_printf(b, ": %s:", change_command(c->kind));
    if (c->kind == CHANGE_TRUNCATE) {
        buf_printf(b, "%s%s%s", c->truncate_options == 0 ? " (no-flags)" : "",
                   c->truncate_options & TRUNCATED_RESTART_IDENTITY ? " restart_seqs" : "",
                   c->truncate_options & TRUNCATED_CASCADE ? " cascade" : "");
    } else if (c->kind == CHANGE_DELETE) {
        buf_append_cstr(b, r->key_count == 0 ? " (no-tuple-data)" : "");
        put_tuple(b, r, c->before, false);
    } else if (c->before.size > 0) {
        buf_append_cstr(b, " old-key:");
        put_tuple(b, r, c->before, false);
        buf_append_cstr(b, " new-tuple:");
    }
    put_tuple(b, r, c->after, true);
}

static status start(struct output *o)
{
    o->decoding.has_messages = true;
    return STATUS_OK;
}

/* The line is text. PostgreSQL fails for content that is not, so that no later change can be read. */
static status put_message(struct output *o, const struct stream_change *c)
{
    const struct type *bytea = type_by_oid(OID_BYTEA);
    struct buf        *b = &o->message;
    status             st = string_check(c->after);

    buf_printf(b, "message: transactional: %d prefix: %.*s, sz: %zu content:", c->is_transactional,
               SLICE_FMT(c->before), c->after.size);
    if (!st_ok(st)) {
        st_clear(st);
        return bytea->output(o->c, bytea, (datum){.s = c->after}, b);
    }
    if (sql_ascii_is_on(o->c))
        sql_ascii_widen(c->after, b);
    else
        buf_append_slice(b, c->after);
    return STATUS_OK;
}

static status write_change(struct output *o, const struct stream_change *c)
{
    const struct type *time = type_by_oid(OID_TIMESTAMPTZ);
    struct buf        *b = &o->message;

    if (c->relation_count > 0)
        put_change(b, c);
    else if (c->kind == CHANGE_MESSAGE)
        TRY_RETURN(put_message(o, c));
    else if (o->omits_xids)
        buf_append_cstr(b, change_command(c->kind));
    else
        buf_printf(b, "%s %u", change_command(c->kind), c->xid);
    if (c->kind == CHANGE_COMMIT && o->has_timestamps) {
        buf_append_cstr(b, " (at ");
        TRY_RETURN(time->output(o->c, time, (datum){.i = c->commit_us}, b));
        buf_put_u8(b, ')');
    }
    return output_send(o, c, c->lsn);
}

const struct plugin test_decoding_plugin = {"test_decoding", false, set_option, start,
                                            write_change};
