/* lib/sql/bind/in_routine.h: what routines need of the binder beside bind_statement(). All of it MAY_YIELD,
 * and gives results in `a`. */
#ifndef LINERA_SQL_BIND_IN_ROUTINE_H
#define LINERA_SQL_BIND_IN_ROUTINE_H

#include "sql/bind/bind.h"
#include "sql/bind/variables.h"
#include "sql/catalog/routine.h"

/* The procedure of a CALL with its arguments, as an EXPR_CALL. EXECUTE on the functions in the arguments
 * is checked. `params` as for bind_statement(). */
status bind_procedure_call(struct sql_context *c, struct arena *a, const PgQuery__CallStmt *stmt,
                           const char *text, struct bind_params *params, struct expr **out)
    MUST_CHECK;

/* $1 of type `from` as a value of `to`: by an assignment cast, or else through text. */
status bind_conversion(struct sql_context *c, struct arena *a, uint32_t from, uint32_t to,
                       int32_t typmod, struct expr **out) MUST_CHECK;
bool   type_is_assignable(struct sql_context *c, struct arena *a, uint32_t from, uint32_t to);
/* Whether a value of `from` serves unchanged where `to` is wanted. */
bool   type_passes_as(uint32_t from, uint32_t to);

/* A statement of BEGIN ATOMIC, to store or print it: as bind_view_node(), and it may write. With
 * variables->stored, `node` and `text` are NULL. */
status bind_atomic_statement(struct sql_context *c, struct arena *a, const PgQuery__Node *node,
                             const char *text, struct bind_variables *variables, struct query **out)
    MUST_CHECK;
/* As deparse_query() or, if `is_return`, its one target. Parameters get the names of the routine's. */
status deparse_atomic_statement(struct sql_context *c, struct arena *a, const struct named_desc *n,
                                const struct query *q, bool is_return, struct buf *out) MUST_CHECK;

/* The inputs of a routine in the language SQL: $n, `name` and `routine.name`. A slot is the number of an
 * input, from 0. */
struct routine_inputs {
    const char                *name; /* of the routine */
    const struct routine_desc *desc;
    const uint32_t            *types; /* by position in desc->args; NULL: as declared */
    uint32_t                   collation;
};
/* Its `scope` is a struct routine_inputs. */
extern const struct variable_finder input_finder;

/* Replace polymorphic types among all arguments of the routine and its result by what the types of the
 * call, one for each that routine_takes(), make of them. */
status resolve_routine_types(struct sql_context *c, struct arena *a, const struct routine_desc *d,
                             const uint32_t *actual, uint32_t *arg_types, uint32_t *result)
    MUST_CHECK;
bool type_is_polymorphic(uint32_t type);

/* int4, int4[] or int4range for a polymorphic type; any other type as it is. */
uint32_t type_stand_in(uint32_t type);

/* The function of that name that takes these types without a conversion at run time, for CREATE
 * AGGREGATE. *result is its result type for them. */
status bind_support_function(struct sql_context *c, struct arena *a, PgQuery__Node *const *name,
                             size_t name_count, const uint32_t *types, size_t count,
                             const struct function **out, uint32_t *result) MUST_CHECK;

/* If the call is of a SQL function whose body is one expression, and that can stand in its place, replace
 * *e. The statement has been authorized. */
status inline_call(struct sql_context *c, struct arena *a, struct expr **e) MUST_CHECK;
/* The same for the set-returning SQL functions in the FROM clauses of a statement that is bound, and not
 * yet authorized. */
status inline_sets(struct sql_context *c, struct arena *a, struct query *q) MUST_CHECK;
/* Whether `e` would be immutable with all such calls replaced, whatever their functions declare. */
status inline_is_immutable(struct sql_context *c, struct arena *a, const struct expr *e, bool *out)
    MUST_CHECK;
/* Whether `st`, which is borrowed, only says that a body cannot be bound. The call gives that error. */
bool inlining_may_ignore(status st);

#endif
