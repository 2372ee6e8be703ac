/* lib/sql/catalog/named/routine.h: routines: user-defined functions, procedures and aggregates.
 * Each is a named object of kind OBJECT_ROUTINE (named.h). Routines in one schema may share a name
 * if their input types differ. */
#ifndef LINERA_SQL_CATALOG_NAMED_ROUTINE_H
#define LINERA_SQL_CATALOG_NAMED_ROUTINE_H

#include "sql/catalog/named/named.h"
#include "sql/catalog/named/routine_facts.h"
#include "sql/catalog/policy.h"
#include "sql/func/function.h"
#include "sql/parse/parse.h"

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
    char                   parallel; /* pg_proc.proparallel; display only */
    bool                   is_strict, is_security_definer, is_leakproof, returns_set;
    uint32_t               result_type; /* record for several outputs, or a procedure with one */
    size_t                 arg_count;   /* of all modes, as they were declared */
    struct routine_arg    *args;
    const char            *body;
    enum dialect           dialect; /* in which `body` was written */
    /* BEGIN ATOMIC or RETURN: `body` is empty, and the routine depends on what its statements
     * use. */
    enum body_form         body_form;
    float                  cost, rows;
    /* These two are set only in stored descriptors. */
    const char            *key; /* the result of named_key() */
    struct routine_facts   facts;
    size_t                 statement_count; /* of BEGIN ATOMIC or RETURN */
    struct stored_query   *statements;
    size_t                 setting_count; /* SET name = value */
    struct stored_setting *settings;
    struct aggregate_desc  aggregate;
};

static inline enum grammar routine_grammar(const struct routine_desc *d)
{
    return d->body_form == BODY_STRING ? (enum grammar)d->dialect : GRAMMAR_STORED;
}

/* SET with this name chooses the dialect of the body. */
#define ROUTINE_DIALECT_SETTING "linera.dialect"

/* The SET clauses of its definition in `dialect`, in `a`. They include the routine's own dialect
 * where the body could mean something else without it. */
const struct stored_setting *routine_shown_settings(struct arena *a, const struct routine_desc *d,
                                                    enum dialect dialect, size_t *count);

/* Whether a call passes a value for the argument. CALL passes outputs too. */
static inline bool routine_takes(const struct routine_desc *d, const struct routine_arg *arg)
{
    return arg_is_input(arg) || d->kind == ROUTINE_PROCEDURE;
}

static inline const char *function_shown_name(const struct function *f)
{
    return f->user != NULL ? f->user->name : f->name;
}

/* The name plus the input types, in `a`. */
const char          *routine_key(struct arena *a, const char *name, const struct routine_desc *d);
/* "function", "procedure" or "aggregate". */
const char          *routine_noun(const struct routine_desc *d);
const char          *routine_language_name(uint32_t oid);
size_t               routine_output_count(const struct routine_desc *d);
/* A deep copy. Its lists have capacity for one more element. */
struct routine_desc *routine_desc_copy(struct arena *a, const struct routine_desc *from);
/* The routine as a function for the binder and the executor, in `a`, with a copy of the descriptor.
 * Its arguments are those for which routine_takes() is true. An aggregate lacks its
 * implementation. */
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

/* All routines of that name, in `a`. If `schema` is NULL, the search path is used, except for
 * temporary schemas. The name may come from stored_object_name(). */
status MAY_YIELD catalog_find_routines(struct catalog_view *v, struct arena *a, const char *schema,
                                       const char *name, struct routines *out) MUST_CHECK;
/* Whether the node has cached a routine of that name in any schema. Does not validate the cache. */
bool             catalog_knows_routine(const struct catalog_view *v, const char *name);
/* As catalog_pin_named(); NULL if the OID is not a routine's. `v` may be NULL. */
const struct named_desc *catalog_pin_routine(struct catalog_view *v, uint32_t oid);
/* Changes whenever the descriptor changes. 0 if the routine does not exist. */
uint64_t                 catalog_routine_version(const struct catalog_view *v, uint32_t oid);

/* These three take a pinned descriptor, and MAY_YIELD. The first returns whether the unqualified
 * name and the types resolve to this routine. */
bool        catalog_routine_is_visible(struct catalog_view *v, const struct named_desc *n);
/* Quoted; schema-qualified if `qualifies` is set or the routine is not visible. */
const char *routine_name(struct catalog_view *v, struct arena *a, const struct named_desc *n,
                         bool qualifies);
/* The name of an argument or result type. These have no length, so it is "character", not
 * "bpchar". */
const char *MAY_YIELD routine_type_name(struct catalog_view *v, struct arena *a, uint32_t type);
/* Resolve the name before %ROWTYPE or .column%TYPE: a relation, which is then locked, or a
 * composite type. *out is NULL if it does not exist, and is valid until the next yield. */
status MAY_YIELD routine_find_relation(struct catalog_view *v, const char *schema, const char *name,
                                       const struct table_desc **out) MUST_CHECK;
/* "f(integer,text)", as regprocedure prints it. */
const char *routine_signature(struct catalog_view *v, struct arena *a, const struct named_desc *n);

#endif
