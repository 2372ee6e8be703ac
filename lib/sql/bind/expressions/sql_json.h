/* lib/sql/bind/expressions/sql_json.h: binds the syntax of SQL/JSON as calls of the functions in
 * sql/func/json/sql_json.h, and prints it again. Private to lib/sql/bind. */
#ifndef LINERA_SQL_BIND_EXPRESSIONS_SQL_JSON_H
#define LINERA_SQL_BIND_EXPRESSIONS_SQL_JSON_H

#include "sql/bind/deparse/deparse.h"
#include "sql/func/json/sql_json.h"

/* ---- newer_syntax.c: the nodes that only the grammar of 17 has ---- */

/* These two fail with FEATURE_NOT_SUPPORTED for any other node. */
status bind_newer_expr(struct scope *s, const PgQuery__Node *n, struct expr **out) MUST_CHECK;
status bind_newer_from_item(struct scope *s, const PgQuery__Node *n, struct from_node **out)
    MUST_CHECK;
/* The name of its result column; NULL: it has none, or is another node. */
const char *newer_expr_name(const PgQuery__Node *n);

/* ---- deparse_json.c ---- */

/* False: the call `e` is not SQL/JSON syntax, and nothing was printed. */
bool deparse_put_json(struct deparse *d, const struct expr *e);

/* A call under construction. */
struct json_call {
    struct scope          *s;
    struct expr          **args;
    size_t                 count, capacity;
    union sql_json_options options;
    uint32_t               type; /* of the result; 0: not decided yet */
    int32_t                typmod;
    int                    location;
    bool                   is_stable;
};

/* ---- sql_json.c: constructors ---- */

struct json_call json_call_begin(struct scope *s, enum sql_json_form form, int location);
void             json_call_add(struct json_call *c, struct expr *e);
struct expr     *json_call_end(struct json_call *c);
/* Set the type of the result from RETURNING, which may be NULL. */
status           json_call_returning(struct json_call *c, const PgQuery__JsonOutput *n) MUST_CHECK;
status           json_call_format(struct json_call *c, const PgQuery__JsonFormat *f) MUST_CHECK;
/* Bind `x [FORMAT JSON]`. With that clause, or if `type` is not 0, the result is json or jsonb. */
status           bind_json_value(struct scope *s, const PgQuery__JsonValueExpr *n, uint32_t type,
                                 struct expr **out) MUST_CHECK;
/* `n` is any node of a constructor or of IS JSON. */
status bind_json_constructor(struct scope *s, const PgQuery__Node *n, struct expr **out) MUST_CHECK;

/* ---- sql_json_query.c ---- */

status bind_json_query(struct scope *s, const PgQuery__JsonFuncExpr *n, struct expr **out)
    MUST_CHECK;
status bind_json_table(struct scope *s, const PgQuery__JsonTable *n, struct from_node **out)
    MUST_CHECK;

#endif
