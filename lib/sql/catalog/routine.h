/* lib/sql/catalog/routine.h: the functions and procedures of users. Each is a named object of kind
 * OBJECT_ROUTINE (named.h). Several may share a name in a schema, if their input types differ. */
#ifndef LINERA_SQL_CATALOG_ROUTINE_H
#define LINERA_SQL_CATALOG_ROUTINE_H

#include "sql/catalog/named.h"
#include "sql/catalog/policy.h"
#include "sql/func/function.h"

enum { OID_LANGUAGE_INTERNAL = 12, OID_LANGUAGE_PLPGSQL = 13540 };

/* These two are stored, with the letters of pg_proc. */
enum routine_kind { ROUTINE_FUNCTION = 'f', ROUTINE_PROCEDURE = 'p', ROUTINE_AGGREGATE = 'a' };
enum arg_mode { ARG_IN = 'i', ARG_OUT = 'o', ARG_INOUT = 'b', ARG_VARIADIC = 'v', ARG_TABLE = 't' };

struct routine_arg {
    const char   *name; /* NULL: none */
    uint32_t      type;
    enum arg_mode mode;
    const char   *default_text; /* a stored expression; NULL: none */
};

static inline bool arg_is_input(const struct routine_arg *arg)
{
    return arg->mode != ARG_OUT && arg->mode != ARG_TABLE;
}

static inline bool arg_is_output(const struct routine_arg *arg)
{
    return arg->mode != ARG_IN && arg->mode != ARG_VARIADIC;
}

enum body_form { BODY_STRING, BODY_ATOMIC, BODY_RETURN }; /* stored */

struct aggregate_desc {
    uint32_t    transition, final; /* functions, built in or not; `final` 0: none */
    uint32_t    state_type;
    const char *initial;          /* the text of the first state; NULL: null */
    bool        final_takes_args; /* FINALFUNC_EXTRA */
};

struct routine_desc {
    enum routine_kind      kind;
    uint32_t               language; /* OID_LANGUAGE_... */
    enum volatility        volatility;
    char                   parallel; /* pg_proc.proparallel; only shown */
    bool                   is_strict, is_security_definer, is_leakproof, returns_set;
    uint32_t               result_type; /* record for several outputs, and a procedure's one */
    size_t                 arg_count;   /* of all modes, as they were declared */
    struct routine_arg    *args;
    const char            *body;
    /* BEGIN ATOMIC or RETURN: `body` is empty, and the routine depends on what its statements use. */
    enum body_form         body_form;
    float                  cost, rows;
    /* What named_key() gives. Only a stored descriptor has it. */
    const char            *key;
    size_t                 statement_count; /* of BEGIN ATOMIC or RETURN */
    struct stored_query   *statements;
    size_t                 setting_count; /* SET name = value */
    struct stored_setting *settings;
    struct aggregate_desc  aggregate;
};

/* Whether a call writes a value for it: CALL does so for outputs too. */
static inline bool routine_takes(const struct routine_desc *d, const struct routine_arg *arg)
{
    return arg_is_input(arg) || d->kind == ROUTINE_PROCEDURE;
}

static inline const char *function_shown_name(const struct function *f)
{
    return f->user != NULL ? f->user->name : f->name;
}

/* The name with the types of the inputs, in `a`. */
const char          *routine_key(struct arena *a, const char *name, const struct routine_desc *d);
/* "function", "procedure" or "aggregate". */
const char          *routine_noun(const struct routine_desc *d);
const char          *routine_language_name(uint32_t oid);
size_t               routine_output_count(const struct routine_desc *d);
/* It shares nothing with `from`. Its lists have room for one more. */
struct routine_desc *routine_desc_copy(struct arena *a, const struct routine_desc *from);
/* What the binder and the executor call, in `a`, with a copy of the descriptor. Its arguments are those
 * that routine_takes(). An aggregate lacks its implementation. */
struct function     *routine_as_function(struct arena *a, const struct named_desc *n);

/* ---- finding ---- */

struct found_routine {
    const struct named_desc *named; /* pinned */
    int                      rank;  /* the position of its schema in the search path */
};

struct routines {
    size_t                count, capacity;
    struct found_routine *items;        /* by rank, then by OID */
    int                   builtin_rank; /* that of pg_catalog */
};

/* All of that name, in `a`. `schema` NULL: along the search path, but not in a temporary schema. The
 * name may be a stored one. */
status MAY_YIELD catalog_find_routines(struct catalog_view *v, struct arena *a, const char *schema,
                                       const char *name, struct routines *out) MUST_CHECK;
/* Whether the node knows a routine of that name in any schema. It does not prove the catalog. */
bool             catalog_knows_routine(const struct catalog_view *v, const char *name);
/* As catalog_pin_named(); NULL if the OID is not a routine's. `v` may be NULL. */
const struct named_desc *catalog_pin_routine(struct catalog_view *v, uint32_t oid);
/* It changes with each change of the descriptor; 0: there is no such routine. */
uint64_t                 catalog_routine_version(const struct catalog_view *v, uint32_t oid);

/* These three take a pinned descriptor, and MAY_YIELD. Whether its name and types find it. */
bool        catalog_routine_is_visible(struct catalog_view *v, const struct named_desc *n);
/* Quoted, with the schema if it `qualifies` or is not visible. */
const char *routine_name(struct catalog_view *v, struct arena *a, const struct named_desc *n,
                         bool qualifies);
/* The name of an argument's or result's type. These have no length, so it is "character", not "bpchar". */
const char *MAY_YIELD routine_type_name(struct catalog_view *v, struct arena *a, uint32_t type);
/* What stands before %ROWTYPE, or before .column%TYPE: a relation, which is then held, or a composite
 * type. *out is NULL if there is none, and valid until the next yield. */
status MAY_YIELD routine_find_relation(struct catalog_view *v, const char *schema, const char *name,
                                       const struct table_desc **out) MUST_CHECK;
/* "f(integer,text)", as regprocedure prints it. */
const char *routine_signature(struct catalog_view *v, struct arena *a, const struct named_desc *n);

#endif
