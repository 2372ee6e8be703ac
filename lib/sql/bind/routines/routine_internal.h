/* lib/sql/bind/routines/routine_internal.h: the interface between the routine code and the rest of
 * the binder. Private to lib/sql/bind. */
#ifndef LINERA_SQL_BIND_ROUTINES_ROUTINE_INTERNAL_H
#define LINERA_SQL_BIND_ROUTINES_ROUTINE_INTERNAL_H

#include "sql/bind/bind_internal.h"
#include "sql/bind/routines/bind_routine.h"

/* ---- variables.c: only for a binder with variables ---- */

/* On entry, `st` and *out are the result of looking up the name as a column. Takes ownership of
 * `st`. */
status variable_or_column(struct scope *s, const PgQuery__ColumnRef *r, status st,
                          struct expr **out) MUST_CHECK;
/* *out is NULL if the name, without its star, is not a variable. With a star it must be a row. */
status variable_by_name(struct scope *s, const PgQuery__ColumnRef *r, struct expr **out) MUST_CHECK;
status variable_by_number(struct scope *s, const PgQuery__ParamRef *r, struct expr **out)
    MUST_CHECK;
/* If *e is array[subscript] of two variables, it may become one parameter, so that the statement
 * does not read the array. `used_before` is the number of parameters before *e was bound. */
status variable_element(struct binder *b, size_t used_before, struct expr **e) MUST_CHECK;
/* Give the binder the variables of `params`, or else of the context. */
void   variables_begin(struct binder *b);
/* Call after the statement is bound. */
status variables_end(struct binder *b, struct query *q) MUST_CHECK;

/* ---- routine_call.c ---- */

struct ranked_functions {
    size_t                  count;
    const struct function **items;
    int                    *ranks; /* positions in the search path */
};

/* The built-in functions and routines with that name. Validates the catalog only if `is_last_try`
 * is set, no built-in function has the name, or the node knows a routine that has it. */
status functions_and_routines(struct binder *b, const char *schema, const char *name,
                              bool is_last_try, struct ranked_functions *out) MUST_CHECK;
/* The default of that argument of a user-defined function. */
status routine_default(struct binder *b, const struct function *f, size_t position,
                       struct expr **out) MUST_CHECK;
/* A copy of `f` for these arguments, with its column types and an aggregate's support functions
 * resolved. */
status routine_specialize(struct binder *b, const struct function *f, struct expr *const *args,
                          const struct function **out) MUST_CHECK;

/* ---- user_aggregate.c ---- */

status user_aggregate_new(struct binder *b, const struct function *f, const uint32_t *actual,
                          const struct aggregate **out) MUST_CHECK;

/* ---- func.c, bind.c ---- */

status bind_call_statement(struct scope *s, const PgQuery__FuncCall *n, struct expr **out)
    MUST_CHECK;
/* Resolve a scalar function by name and argument types. */
status choose_support_function(struct binder *b, PgQuery__Node *const *name, size_t name_count,
                               uint32_t *types, size_t count, const struct function **out)
    MUST_CHECK;

#endif
