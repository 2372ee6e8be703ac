/* lib/sql/func/json/json.h: helpers shared by the JSON functions. */
#ifndef LINERA_SQL_FUNC_JSON_JSON_H
#define LINERA_SQL_FUNC_JSON_JSON_H

#include "sql/func/implement.h"
#include "sql/types/json/json.h"
#include "sql/types/json/jsonb.h"

/* The kind of a json value. An empty text counts as null. */
enum jsonb_kind json_kind(slice json);
/* Parse a path step as an array index. Returns false if the text is not an integer. */
bool            json_step_position(slice step, int32_t *out);
/* Return a JSON value as text, for ->>, #>> and similar operators. JSON null becomes SQL null.
 * MAY_YIELD. */
status json_return_text(struct fn_call *call, slice json, datum *out, bool *null) MUST_CHECK;
/* Append a date, time, timetz, timestamp or timestamptz in ISO 8601 format. A timestamptz is shown
 * with the offset `east_s`. */
void   json_format_datetime(uint32_t type, datum v, int32_t east_s, struct buf *out);

/* ---- json_build.c. These build jsonb if that is the result type of call->fn, and otherwise json.
 * Types are not domains. MAY_YIELD. ---- */

status json_add_value(struct fn_call *call, struct jsonb_list *l, const struct type *t, datum v,
                      bool null) MUST_CHECK;
/* Keys are kept without quotes for both types. */
status json_add_key(struct fn_call *call, struct jsonb_list *l, const struct type *t, datum v)
    MUST_CHECK;
/* For json, `padding` is written inside the braces. */
status json_return_object(struct fn_call *call, struct jsonb_list *members, const char *padding,
                          datum *out) MUST_CHECK;
/* For json, `breaks_lines` starts a new line before each non-null element except the first. */
status json_return_array(struct fn_call *call, const struct jsonb_list *elements, bool breaks_lines,
                         datum *out) MUST_CHECK;
/* 22030 if a key occurs twice. Every `step`th item is a key. */
status json_refuse_duplicates(struct fn_call *call, const slice *items, size_t count, size_t step)
    MUST_CHECK;

/* Convert jsonb to a value of any type, as jsonb_populate_record() fills a field. MAY_YIELD. */
status json_populate_value(const struct fn_call *call, uint32_t type, int32_t typmod, slice jsonb,
                           datum *out, bool *null) MUST_CHECK;

/* 22023. */
#define JSON_REFUSE(...) status_new(ST_INVALID_PARAMETER_VALUE, __VA_ARGS__)

#endif
