/* lib/sql/func/function.h: the descriptions and calling conventions of SQL functions, operators,
 * aggregates and casts, like PostgreSQL's fmgr.
 *
 * The built-in catalogue is defined in the .def files of this folder, one line per entry, with
 * PostgreSQL's OIDs. A generator turns them into the tables that the lookups below search and that
 * pg_proc, pg_operator, pg_cast and pg_aggregate show. */
#ifndef LINERA_SQL_FUNC_FUNCTION_H
#define LINERA_SQL_FUNC_FUNCTION_H

#include "sql/context.h"
#include "sql/datum.h"

enum { FUNCTION_ARGS_MAX = 100 };

enum function_kind { FUNCTION_SCALAR = 'f', FUNCTION_AGGREGATE = 'a', FUNCTION_WINDOW = 'w' };
enum volatility { VOLATILITY_IMMUTABLE = 'i', VOLATILITY_STABLE = 's', VOLATILITY_VOLATILE = 'v' };

struct record_shape; /* types/container/record.h */

/* When a set-returning SQL function may compute its rows on demand. */
enum set_pausing { PAUSE_NEVER, PAUSE_WITHOUT_TABLES, PAUSE_ALWAYS };

/* A call site of a function, like PostgreSQL's FmgrInfo. The executor creates one per call site and
 * keeps it for the statement, so `state` can cache data that depends on constant arguments, such as
 * a compiled pattern. */
struct fn_call {
    struct sql_context        *context;
    const struct function     *fn;
    struct arena              *arena;      /* for results; lives as long as the batch */
    struct arena              *call_arena; /* lives as long as the call site */
    size_t                     arg_count;
    const uint32_t            *arg_types; /* actual types, with pseudo-types resolved */
    uint32_t                   result_type;
    uint32_t                   collation;
    bool                       is_ascii; /* C locale: only ASCII letters have a case */
    /* the call has VARIADIC arr: the last argument of a VARIADIC "any" function is the array */
    bool                       variadic_array;
    void                      *state; /* NULL at first */
    size_t                     work;  /* units since fn_work() last yielded */
    /* The column definition list of a function that returns record: AS t(a int, b text). NULL if
     * the query has none. Without OUT columns, such a function returns each row as one packed
     * record. */
    const struct record_shape *result_shape;
    enum set_pausing           pausing;
    effect_set                 outer_effects; /* for CHECKED_CALL() of eval/effects.h */
    bool has_paused; /* set by the function: the next fetch resumes its query */
};

/* Evaluate one row. A strict function is never called with a null argument; others read nulls[].
 * *null is false on entry. */
typedef status (*fn_scalar)(struct fn_call *call, const datum *args, const bool *nulls, datum *out,
                            bool *null);

/* Evaluate a batch: the rows `selected[0..count)` of each argument column, or rows 0..count if
 * `selected` is NULL. A constant argument is a column too. For a strict function, the caller has
 * already set out->nulls for rows with a null argument. This form is optional; without it, a
 * generic loop calls the scalar form. */
typedef status (*fn_batch)(struct fn_call *call, const struct column *const *args,
                           const uint16_t *selected, size_t count, struct column *out);

/* A set-returning function. Each call returns the columns of the next row, or STATUS_NO_DATA after
 * the last. `*cursor` is NULL at first; the function stores its state there, in
 * call->call_arena. */
typedef status (*fn_set)(struct fn_call *call, void **cursor, const datum *args, const bool *nulls,
                         datum *out, bool *out_nulls);

/* An aggregate. Its state is `state_size` zeroed bytes, aligned to 16, in an arena that outlives
 * the group. update() is called for each row; a strict aggregate skips rows with a null argument.
 *
 * In update() and combine(), call->arena lives as long as the states, so allocate what a state
 * points to there. In finish() it is the result arena, and results may point into the state. */
struct aggregate {
    size_t state_size;
    status (*update)(struct fn_call *call, void *state, const datum *args, const bool *nulls);
    /* Merge `other` into `state`, for partial aggregation. NULL if the aggregate does not support
     * it. */
    status (*combine)(struct fn_call *call, void *state, const void *other);
    status (*finish)(struct fn_call *call, void *state, datum *out, bool *null);
    /* The aggregate has combine() and its state does not grow with the rows, so sliding window
     * frames use combine(). In a window, update() may follow finish() for any aggregate. */
    bool is_compact;
    /* Optional, for two-stage aggregation (aggregate/aggregate_split.h). pack() replaces finish()
     * in the partial stage, and returns the state as a bytea, or null if it had no rows. merge()
     * replaces update() in the final stage, and takes such a value. */
    status (*pack)(struct fn_call *call, void *state, datum *out, bool *null);
    status (*merge)(struct fn_call *call, void *state, const datum *args, const bool *nulls);
};

/* What can change a result although the function is immutable. */
enum dependency {
    /* Libraries (table/index_versions.h). EFFECT_LOCALE implies DEPENDS_UNICODE. */
    DEPENDS_ZONE_FIRST = 1 << 0, /* the time zone that its first argument names */
    DEPENDS_ZONE_LAST = 1 << 1,
    DEPENDS_UNICODE = 1 << 2,
    DEPENDS_RELEASE_6 = 1 << 3, /* that cluster version has corrected its results */
    /* Settings (bind/fixed_context.h). */
    DEPENDS_QUOTING = 1 << 4, /* the dialect's keywords, and quote_all_identifiers */
    DEPENDS_RESULTS = 1 << 5, /* SINCE_17_RESULTS */
    /* Never declared, but derived for an expression. */
    DEPENDS_DIGITS = 1 << 6,  /* extra_float_digits */
    DEPENDS_STYLES = 1 << 7,  /* the other output styles */
    DEPENDS_SESSION = 1 << 8, /* any setting: it is a routine, or is not immutable */
    DEPENDS_CONTEXT =
        DEPENDS_QUOTING | DEPENDS_RESULTS | DEPENDS_DIGITS | DEPENDS_STYLES | DEPENDS_SESSION,
};

/* What a function does with the collation of its arguments (bind/expressions/collate_rewrite.c). A
 * function that implements a comparison operator needs no entry. */
enum collation_use {
    COLLATES_NOTHING,
    COLLATES_HASH,
    COLLATES_ORDER,  /* returns -1, 0 or 1 */
    COLLATES_LARGER, /* returns its larger argument */
    COLLATES_SMALLER,
    COLLATES_EXTREME,  /* the aggregates min() and max() */
    COLLATES_COUNT,    /* the aggregate count(), which returns none of its values */
    COLLATES_ELEMENTS, /* compares an array's elements with one argument */
    COLLATES_REPLACE,  /* the same, and replaces them with another */
    COLLATES_SORT,
    COLLATES_BUCKET,
    COLLATES_LOWER,
    COLLATES_UPPER,
    COLLATES_TITLE,
    COLLATES_FOLD,
    COLLATES_SEARCH, /* for a substring */
    COLLATES_ILIKE,
    COLLATES_PATTERN, /* its second argument is a regular expression */
    COLLATES_REGEX,   /* the same, and it refuses a nondeterministic collation */
    COLLATES_SIMILAR, /* its second argument is a pattern of SIMILAR TO */
    COLLATES_CITEXT_STRPOS,
    COLLATES_CITEXT_TRANSLATE,
};

struct named_desc; /* catalog/named/named.h */

struct function {
    uint32_t                 oid;
    const char              *name;
    enum function_kind       kind;
    enum volatility          volatility;
    bool                     strict;
    bool                     returns_set;
    bool                     ordered_set; /* aggregates: WITHIN GROUP supplies the last argument */
    bool                     variadic; /* the last parameter takes any number of its element type */
    uint32_t                 result_type;
    uint8_t                  arg_count;
    uint8_t                  default_count; /* how many trailing arguments may be left out */
    uint8_t                  null_defaults; /* a bit for each default that is null */
    uint8_t                  since; /* the cluster version that added it; 0: every member has it */
    /* Added after release 1.0-alpha, so existing programs may have a routine with its name. A name
     * refers to such a function only if it has no other meaning. */
    bool                     is_recent;
    /* It needs no catalog, no session, and only the settings that a plan fragment carries. So any
     * worker of any node may call it. Some immutable functions are not portable. */
    bool                     is_portable;
    bool                     never_fails;
    uint16_t                 dependencies; /* enum dependency */
    uint8_t                  collates;     /* enum collation_use */
    effect_set               effects; /* as declared; use function_effects() of bind/effects.h */
    const uint32_t          *arg_types;
    const char *const       *arg_names; /* NULL: none */
    const datum             *defaults;  /* values of the trailing defaults; NULL: none */
    /* OUT columns of a set-returning function with several; NULL when the result is one column. */
    size_t                   column_count;
    const uint32_t          *column_types;
    const char *const       *column_names;
    fn_scalar                scalar;
    fn_batch                 batch; /* may be NULL */
    fn_set                   set;
    const struct aggregate  *aggregate;
    const char              *source; /* pg_proc.prosrc */
    /* Set for a user-defined function (catalog/named/routine.h), otherwise NULL. `name` is then the
     * name used in stored definitions, so that no code mistakes it for a built-in function. Each
     * bound call has its own copy of the struct: compare OIDs, not pointers. */
    const struct named_desc *user;
};

struct operator_def {
    uint32_t                 oid;
    const char              *name;      /* "+" */
    uint32_t                 left_type; /* 0 for a prefix operator */
    uint32_t                 right_type;
    uint32_t                 result_type;
    const struct function   *fn;
    uint32_t                 commutator, negator; /* OIDs, 0 for none */
    bool                     can_merge, can_hash;
    /* For the planner: the operator's role in the default btree order, as '<', 'l' (<=), '=', 'g'
     * (>=) or '>'; otherwise 0. An operator between two integer types belongs to the order of both,
     * since their values compare, hash and encode identically. */
    char                     order;
    /* Set for a user-defined operator (catalog/named/operator.h), otherwise NULL. As in struct
     * function, `name` is then the name used in stored definitions. */
    const struct named_desc *user;
};

enum cast_context { CAST_EXPLICIT = 'e', CAST_ASSIGNMENT = 'a', CAST_IMPLICIT = 'i' };
enum cast_method {
    CAST_BY_FUNCTION = 'f',
    CAST_BY_IO = 'i',
    CAST_RELABEL = 'b',
    CAST_WRAPPED = 'w', /* expressions only: reinterprets 32 bits between int4 and an OID type */
    CAST_CHECKED = 'd', /* expressions only: from the base type to a domain with constraints */
};

struct cast_def {
    uint32_t               oid;
    uint32_t               source_type, target_type;
    enum cast_context      context;
    enum cast_method       method;
    const struct function *fn; /* CAST_BY_FUNCTION: fn(value [, typmod [, is_explicit]]) */
};

/* Return all functions with this name, sorted by OID, as an array of *count pointers. Returns NULL
 * and 0 if there are none. */
const struct function *const *functions_by_name(slice name, size_t *count);
const struct function        *function_by_oid(uint32_t oid);
const struct function        *function_at(size_t position); /* NULL past the end */

const struct operator_def *const *operators_by_name(slice name, size_t *count);
const struct operator_def        *operator_by_oid(uint32_t oid);
const struct operator_def        *operator_at(size_t position);
/* Find an operator of the type's default btree order; `order` is '<', 'l', '=', 'g' or '>'. Returns
 * NULL if the type has none. varchar uses the operators of text, and arrays those of anyarray. */
const struct operator_def        *operator_for_order(uint32_t type, char order);

/* The `order` of the same comparison with its operands swapped. */
static inline char order_mirrored(char order)
{
    switch (order) {
    case '<':
        return '>';
    case 'l':
        return 'g';
    case 'g':
        return 'l';
    case '>':
        return '<';
    default:
        return order;
    }
}

/* Find the cast between exactly these two types, or return NULL. I/O casts to and from string types
 * have no entries; the binder derives them. A cast from a type to itself is its length coercion. */
const struct cast_def *cast_find(uint32_t source, uint32_t target);
const struct cast_def *cast_at(size_t position);
/* Whether this is a cast between int4 and an unsigned OID type. PostgreSQL only relabels it, but
 * here the datum must be converted. Accepts NULL. */
bool                   cast_wraps(const struct cast_def *c);

#endif
