/* lib/sql/func/json/sql_json_internal.h: what the files of SQL/JSON share. All of it MAY_YIELD. */
#ifndef LINERA_SQL_FUNC_JSON_SQL_JSON_INTERNAL_H
#define LINERA_SQL_FUNC_JSON_SQL_JSON_INTERNAL_H

#include "sql/func/json/jsonpath.h"
#include "sql/func/json/sql_json.h"
#include "sql/types/input_error.h"

/* Whether ON ERROR handles the error: it is about the data, or a constraint of a domain. */
static inline bool sql_json_may_catch(status st)
{
    return status_rejects_input(st) && status_code(st) != ST_DATATYPE_MISMATCH;
}

/* ---- sql_json.c ---- */

/* Read a text as a value of the type, which may be a domain. */
status sql_json_input(struct fn_call *call, uint32_t type, int32_t typmod, slice text, datum *out)
    MUST_CHECK;
/* The text of a json or jsonb value. */
status sql_json_text(struct fn_call *call, slice json, bool is_jsonb, slice *out) MUST_CHECK;

/* ---- sql_json_query.c ---- */

/* JSON_EXISTS, JSON_QUERY or JSON_VALUE, or such a column of JSON_TABLE. */
struct json_question {
    union sql_json_options options;
    const struct jsonpath *path;
    struct path_variables  variables;
    uint32_t               type;
    int32_t                typmod;
    const char            *column; /* for errors; may be NULL */
    const datum           *args;   /* of the call */
    const bool            *nulls;
    size_t                 defaults; /* the first of two arguments, by ON_EMPTY and ON_ERROR */
};

status sql_json_answer(struct fn_call *call, const struct json_question *q, slice document,
                       datum *out, bool *null) MUST_CHECK;
/* Convert `count` pairs of a name and a value, from the argument `first` on. */
status sql_json_variables(struct fn_call *call, const datum *args, const bool *nulls, size_t first,
                          size_t count, struct path_variables *out) MUST_CHECK;
status fn_sql_json_query(FN_ARGS);

/* ---- sql_json_table.c ---- */

status fn_set_json_table(struct fn_call *call, void **cursor, const datum *args, const bool *nulls,
                         datum *out, bool *out_nulls);

#endif
