/* lib/sql/bind/expressions/indirection.h: reading and assigning subscripts and fields, which
 * PostgreSQL's grammar calls indirection. Private to lib/sql/bind. */
#ifndef LINERA_SQL_BIND_EXPRESSIONS_INDIRECTION_H
#define LINERA_SQL_BIND_EXPRESSIONS_INDIRECTION_H

#include "sql/bind/bind_internal.h"
#include "sql/types/container/record.h"

/* ---- indirection.c: reading ---- */

/* The fields of a record value, if the query determines them. *out is NULL if it does not, or if
 * the value is not a record. */
status expr_fields(struct scope *s, const struct expr *e, const struct record_shape **out)
    MUST_CHECK;
/* (record).name */
status bind_field(struct scope *s, struct expr *record, const char *name, struct expr **out)
    MUST_CHECK;
struct expr   *field_at(struct binder *b, struct expr *record, const struct record_shape *shape,
                        size_t at);
/* Whether the node is (x).*. The second function expands it into expressions and names, in the
 * binder's arena. */
bool           is_field_star(const PgQuery__Node *n);
status         bind_field_star(struct scope *s, const PgQuery__Node *n, struct expr ***exprs,
                               const char ***names, size_t *count) MUST_CHECK;
/* Call `fn` with the type of `e`. For a record, call it instead with the type of each field of each
 * row from which the value may come, as far as the query shows them. */
typedef status field_type_fn(struct binder *b, uint32_t type, void *arg);
status expr_each_field_type(struct scope *s, const struct expr *e, field_type_fn *fn, void *arg)
    MUST_CHECK;

/* Give a reference to the whole row of `t` its type and the names of its fields. */
void describe_whole_row(struct binder *b, const struct table_ref *t, struct expr *e);

/* The number of leading steps that are subscripts. */
size_t count_subscripts(PgQuery__Node *const *steps, size_t count);
/* container[...][...], with all these steps. */
status bind_subscripts(struct scope *s, struct expr *container, PgQuery__Node *const *steps,
                       size_t count, struct expr **out) MUST_CHECK;

/* ---- assign_indirection.c: SET a[1].f = value, INSERT INTO t (a[1].f); `target` has indirection
 * ---- */

/* The value, coerced to the type of the part. */
status bind_part_value(struct scope *s, const struct column_desc *column,
                       const PgQuery__ResTarget *target, struct expr *value, struct expr **out)
    MUST_CHECK;
/* The column's whole new value. `before` is the result of the statement's earlier assignment to a
 * part of that column; otherwise it is the column itself, or NULL in a new row. `value` is NULL for
 * DEFAULT, which is rejected. */
status bind_assigned_part(struct scope *s, const struct column_desc *column,
                          const PgQuery__ResTarget *target, struct expr *before, struct expr *value,
                          struct expr **out) MUST_CHECK;
/* The value of a column without a default: its domain's default, or else a null, which the domain
 * checks. */
status bind_type_default(struct binder *b, uint32_t type, int32_t typmod, struct expr **out)
    MUST_CHECK;

/* ---- type_call.c ---- */

/* Bind the call as a cast to a user-defined type or as its constructor, over the bound arguments.
 * *out is NULL if it is neither. */
status bind_user_type_call(struct binder *b, const PgQuery__FuncCall *n, struct expr **args,
                           struct expr **out) MUST_CHECK;

/* Like bind_func_call(). If no function has the name, it may be a cast to a user-defined type, a
 * range constructor, or a field of the argument. */
status bind_any_call(struct scope *s, const PgQuery__FuncCall *n, struct expr **out) MUST_CHECK;

/* ---- elsewhere ---- */

/* func.c: x.name as the call name(x), of any function on the search path. */
status bind_dotted_call(struct scope *s, const char *name, struct expr *arg, struct expr **out)
    MUST_CHECK;
/* coerce.c: coerce a domain value to its base type. Returns other values unchanged. */
struct expr *coerce_to_base(struct binder *b, struct expr *e);
/* oper.c: functions_by_name() for a name with that schema (NULL: none). Members of an extension
 * exist only where it was created. */
status       functions_in_scope(struct binder *b, const char *schema, const char *name,
                                const struct function *const **out, size_t *count) MUST_CHECK;
/* Resolve an operator without applying it. `schema` is as above. Types may be OID_UNKNOWN; `left`
 * is 0 for a prefix operator. */
status operator_choose_in(struct binder *b, const char *schema, const char *name, uint32_t left,
                          uint32_t right, int location, const struct operator_def **out) MUST_CHECK;
/* expr.c: expr_equal() of two EXPR_SUBSCRIPT or two EXPR_FIELD. */
bool   expr_equal_parts(const struct expr *a, const struct expr *b);

#endif
