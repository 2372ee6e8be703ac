/* lib/sql/func/json/json.h: what the files of JSON functions share. */
#ifndef LINERA_SQL_FUNC_JSON_JSON_H
#define LINERA_SQL_FUNC_JSON_JSON_H

#include "sql/func/implement.h"
#include "sql/types/json.h"
#include "sql/types/jsonb.h"

/* What a value of type json is. An empty text counts as null. */
enum jsonb_kind json_kind(slice json);
/* A step of a path, read as a position in an array. False: the text is not an integer. */
bool            json_step_position(slice step, int32_t *out);
/* A text as the result of ->>, #>> and their kin: JSON's null is SQL's. MAY_YIELD. */
status json_return_text(struct fn_call *call, slice json, datum *out, bool *null) MUST_CHECK;
/* Append a value of type date, time, timetz, timestamp or timestamptz as ISO 8601 writes it. A
 * timestamptz shows the clock that is `east_s` ahead of UTC. */
void   json_format_datetime(uint32_t type, datum v, int32_t east_s, struct buf *out);

/* 22023. */
#define JSON_REFUSE(...) status_new(ST_INVALID_PARAMETER_VALUE, __VA_ARGS__)

#endif
