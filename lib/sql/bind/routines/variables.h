/* lib/sql/bind/routines/variables.h: resolves the names in a statement that refer to variables of
 * the enclosing routine, like PostgreSQL's parser hooks. The binder turns each variable into a
 * parameter. */
#ifndef LINERA_SQL_BIND_ROUTINES_VARIABLES_H
#define LINERA_SQL_BIND_ROUTINES_VARIABLES_H

#include "sql/context.h"

struct PgQuery__ResTarget;
struct record_shape; /* types/container/record.h */
struct stored_query; /* catalog/policy.h */

struct value {
    datum    datum;
    bool     null;
    uint32_t type;
    int32_t  typmod;
};

struct variable {
    int      slot; /* the language's own number for the variable, or for a field of one */
    uint32_t type;
    int32_t  typmod;
    uint32_t collation; /* 0: the type's own */
    /* How many of the names it has consumed; 0: there is no such variable. The binder treats the
     * others as fields. */
    size_t   name_count;
    /* For a record variable: its current fields, for `r.*` and `(r).f`. The binder copies them.
     * NULL: unknown. */
    const struct record_shape *shape;
};

/* How to resolve a name that is both a column and a variable. */
enum variable_conflict { VARIABLE_ERROR, VARIABLE_WINS, VARIABLE_COLUMN_WINS };

/* `scope` belongs to the language, and identifies the statement's position. *out is zeroed. Both
 * MAY_YIELD. */
struct variable_finder {
    /* For a.b.c, and for a.b.* without its star. An error is dropped if a column has the name. */
    status (*by_name)(void *frame, const void *scope, const char *const *names, size_t count,
                      struct variable *out);
    /* For $number; name_count is 1 if it exists. */
    status (*by_number)(void *frame, const void *scope, int number, struct variable *out);
    /* The slot that stands for array[subscript], given the slots of both; -1: there is none. May be
     * NULL. It must not fail when it is read. */
    int (*element_slot)(void *frame, int array, int subscript);
};

/* For struct bind_params. The variables that a statement uses are its parameters, in this order. */
struct bind_variables {
    const struct variable_finder *finder;
    void                         *frame;
    const void                   *scope;
    enum variable_conflict        conflict;
    /* If set, variables become constants with these values, instead of parameters. */
    status (*read)(void *frame, int slot, struct value *out);
    bool                             keeps_numbers; /* the parameter of a slot is $(slot + 1) */
    const struct stored_query       *stored;        /* the stored definition being bound, or NULL */
    /* If set, the statement's single column is assigned to this part of a variable, whose own name
     * has `target_names` parts. The column then yields the variable's whole new value. */
    const struct PgQuery__ResTarget *target;
    size_t                           target_names;
    size_t                           count, capacity; /* the binder fills the list, in its arena */
    struct variable                 *used;
};

#endif
