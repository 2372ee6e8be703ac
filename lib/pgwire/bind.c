#include "pgwire/bind.h"

#include "pgwire/result.h"
#include "sql/types/text/encoding.h"

static status take_formats(struct arena *a, slice *body, const int16_t **formats, size_t *count)
{
    int16_t  n;
    int16_t *out;

    TRY_RETURN(wire_take_i16(body, &n));
    out = ARENA_ARRAY(a, int16_t, (uint16_t)n);
    for (int i = 0; i < (uint16_t)n; i++) { /* any code: it is checked only where a value uses it */
        TRY_RETURN(wire_take_i16(body, &out[i]));
        out[i] = MAX(out[i], FORMAT_CALL_BINARY + 1);
    }
    *formats = out;
    *count = (uint16_t)n;
    return STATUS_OK;
}

static status take_values(struct arena *a, slice *body, struct bind_values *v)
{
    int16_t n;
    slice  *values;
    bool   *nulls;

    TRY_RETURN(wire_take_i16(body, &n));
    v->count = (uint16_t)n;
    values = ARENA_ARRAY(a, slice, v->count);
    nulls = ARENA_ARRAY(a, bool, v->count);
    for (size_t i = 0; i < v->count; i++) {
        int32_t size;

        TRY_RETURN(wire_take_i32(body, &size));
        if (size < -1)
            return status_new(ST_PROTOCOL_VIOLATION, "invalid parameter length %d in Bind message",
                              size);
        nulls[i] = size == -1;
        if (!nulls[i])
            TRY_RETURN(wire_take_bytes(body, (size_t)size, &values[i]));
    }
    v->values = values;
    v->nulls = nulls;
    return STATUS_OK;
}

status bind_take_values(struct arena *a, slice body, struct bind_values *out)
{
    *out = (struct bind_values){0};
    TRY_RETURN(take_formats(a, &body, &out->formats, &out->format_count));
    TRY_RETURN(take_values(a, &body, out));
    TRY_RETURN(take_formats(a, &body, &out->result_formats, &out->result_format_count));
    return wire_take_end(body);
}

status bind_take_call(struct arena *a, slice body, uint32_t *function, struct bind_values *out)
{
    static const int16_t formats[] = {FORMAT_CALL_TEXT, FORMAT_CALL_BINARY};
    int32_t              oid;
    int16_t              format;

    *out = (struct bind_values){.result_format_count = 1};
    TRY_RETURN(wire_take_i32(&body, &oid));
    TRY_RETURN(take_formats(a, &body, &out->formats, &out->format_count));
    TRY_RETURN(take_values(a, &body, out));
    TRY_RETURN(wire_take_i16(&body, &format));
    if (format != 0 && format != 1)
        return status_new(ST_INVALID_PARAMETER_VALUE, "unsupported format code: %d", format);
    *function = (uint32_t)oid;
    out->result_formats = &formats[format];
    return wire_take_end(body);
}

/* ---- buffered messages ---- */

/* In another encoding the same bytes may name another statement. */
static bool reads_as_utf8(const struct wire *w, const char *name)
{
    while (*name != '\0' && (unsigned char)*name < 0x80)
        name++;
    return *name == '\0' || !recoder_is_on(w->recoder);
}

static bool is_unnamed(slice *body)
{
    slice name;

    return take_bytes(body, 1, &name) && name.data[0] == '\0';
}

bool bind_peek_run(const struct wire *w, struct arena *a, size_t *offset,
                   struct pending_execute *out)
{
    slice  waiting = wire_waiting(w), rest = slice_from(waiting, *offset), bind, body;
    char   type;
    status st;

    if (!wire_take_message(&rest, &type, &bind) || type != 'B' || !is_unnamed(&bind))
        return false;
    do {
        if (!wire_take_message(&rest, &type, &body))
            return false;
    } while (type == 'D');
    if (type != 'E' || !is_unnamed(&body) || body.size != sizeof(int32_t))
        return false;
    out->has_limit = (int32_t)get_u32be(body.data) > 0;
    *offset = waiting.size - rest.size;
    st = wire_take_cstr(&bind, &out->statement);
    if (st_ok(st))
        st = bind_take_values(a, bind, &out->values);
    if (st_ok(st))
        return reads_as_utf8(w, out->statement);
    st_clear(st);
    return false;
}

bool bind_execute_follows(const struct wire *w, slice bind)
{
    slice  rest = wire_waiting(w), body;
    size_t name_size = strnlen(bind.data, bind.size) + 1;
    char   type;

    do {
        if (!wire_take_message(&rest, &type, &body))
            return false;
    } while (type == 'D');
    return type == 'E' && name_size <= MIN(bind.size, body.size) &&
           memcmp(bind.data, body.data, name_size) == 0;
}
