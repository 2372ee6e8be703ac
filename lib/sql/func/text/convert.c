/* Text in other encodings: convert(), convert_from(), convert_to(), and the names of encodings. */
#include "base/utf8.h"
#include "sql/func/implement.h"
#include "sql/types/text/encoding.h"
#include "sql/types/text/sql_ascii.h"
#include "sql/types/text/string.h"

/* Convert from or to the encoding of the database, or else UTF8. */
static status convert(struct fn_call *call, slice text, slice name, enum recode_direction d,
                      bool is_of_database, slice *out)
{
    const struct encoding *e = encoding_by_name(name);
    struct recoder         r = {0};
    SCOPED(buf) struct buf result = {0};
    status                 st;

    if (e == NULL)
        return status_new(ST_INVALID_PARAMETER_VALUE, "invalid %s encoding name \"%.*s\"",
                          d == RECODE_IN ? "source" : "destination", SLICE_FMT(name));
    if (is_of_database && sql_ascii_is_on(call->context))
        recoder_keep_bytes(&r, e);
    else
        TRY_RETURN(recoder_set(&r, e));
    *out = text;
    if (!recoder_is_on(&r))
        return STATUS_OK;
    buf_init_in(&result, call->arena);
    st = recode(&r, d, text, &result);
    recoder_deinit(&r);
    return st_ok(st) ? arena_try_copy(call->arena, buf_slice(&result), out) : st;
}

static status read_text(struct fn_call *call, const datum *args, bool is_of_database, slice *out)
{
    TRY_RETURN(convert(call, args[0].s, args[1].s, RECODE_IN, is_of_database, out));
    return string_check_offloaded(call->context->env, *out);
}

FN(pg_convert_from)
{
    return read_text(call, args, true, &out->s);
}

FN(pg_convert_to)
{
    return convert(call, args[0].s, args[1].s, RECODE_OUT, true, &out->s);
}

FN(pg_convert)
{
    const struct encoding *bytes = encoding_by_number(ENCODING_SQL_ASCII);
    bool keeps_bytes = encoding_by_name(args[1].s) == bytes || encoding_by_name(args[2].s) == bytes;

    TRY_RETURN(read_text(call, args, keeps_bytes, &out->s));
    return convert(call, out->s, args[2].s, RECODE_OUT, keeps_bytes, &out->s);
}

FN(length_in_encoding)
{
    const struct encoding *e = encoding_by_name(args[1].s);
    datum                  text = args[0];

    if (e == NULL || e->size_max > 1)
        TRY_RETURN(read_text(call, args, false, &text.s));
    out->i = (int64_t)(e != NULL && e->size_max > 1 ? utf8_length(text.s) : text.s.size);
    return STATUS_OK;
}

FN(encoding_to_char)
{
    const struct encoding *e = encoding_by_number(args[0].i);

    out->s = slice_cstr(e != NULL ? e->name : "");
    return STATUS_OK;
}

FN(char_to_encoding)
{
    const struct encoding *e = encoding_by_name(args[0].s);

    out->i = e != NULL ? e->number : -1;
    return STATUS_OK;
}

FN(pg_encoding_max_length_sql)
{
    const struct encoding *e = encoding_by_number(args[0].i);

    *null = e == NULL;
    out->i = e != NULL ? e->size_max : 0;
    return STATUS_OK;
}
