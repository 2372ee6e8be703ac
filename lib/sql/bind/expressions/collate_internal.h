/* lib/sql/bind/expressions/collate_internal.h: what the files of the collation pass share. */
#ifndef LINERA_SQL_BIND_EXPRESSIONS_COLLATE_INTERNAL_H
#define LINERA_SQL_BIND_EXPRESSIONS_COLLATE_INTERNAL_H

#include "sql/bind/bind_internal.h"
#include "sql/catalog/named/collation.h"
#include "sql/func/text/collated.h"
#include "sql/types/user.h"

enum { FN_COLLATION_FOR = 3162 };

/* A query and its enclosing queries. */
struct nesting {
    const struct query   *q;
    const struct nesting *outer;
};

/* The collation of an expression. The binder has already rejected conflicts. */
struct choice {
    uint32_t oid;
    bool     is_explicit;
    /* C only because the type is name. PostgreSQL reports a conflict with another collation, but
     * released versions use the other collation, so this one loses. */
    bool     is_weak;
};

/* How strings are compared. */
struct rule {
    const char *locale; /* NULL: by bytes */
    uint32_t    oid;
    bool        is_deterministic, is_padded, is_array;
    slice       recipe; /* for rows and arrays of them, whose `locale` is "": collated.h */
    /* citext equality ignores the collation, so its rule is deterministic. A nondeterministic
     * collation only causes ties in its order. */
    bool        is_folded, has_ties;
    bool        is_jsonb;   /* the strings are inside documents */
    bool        is_pattern; /* the strings are regular expressions */
    bool        is_dynamic; /* only the values know their collations, so the recipe has no fields */
    bool        is_lowered; /* for ILIKE: the strings are only converted to lower case */
    bool        is_nested;  /* some strings are in an array of arrays */
};

struct collating {
    struct sql_context   *c;
    struct arena         *a;
    const char           *default_locale; /* NULL: the default collation is bytewise */
    const struct nesting *at;             /* NULL: an expression of a table */
    status                st;
    struct known_rule *known; /* memoized for composite types: paths to one can double per level */
    bool               names_icu; /* the statement has a collation that may be ICU */
    struct rule        dynamic;   /* the result of dynamic_rule(), once `is_dynamic` is set */
};

static const struct rule by_bytes = {.is_deterministic = true};

static inline bool is_string(uint32_t type)
{
    type = type_base_oid(type);
    return type == OID_TEXT || type == OID_VARCHAR || type == OID_BPCHAR || type == OID_NAME ||
           type == TYPE_CITEXT;
}

/* Whether a value of the type is wrapped as one `collated`, unlike an array or a row. */
static inline bool is_wrapped_whole(uint32_t type)
{
    return is_string(type) || type_base_oid(type) == OID_JSONB;
}

/* Release 1.0-alpha ignored the collation in `e`, so its index entries may differ
 * (table/corrected_exprs.h). */
static inline void mark_corrected(struct expr *e)
{
    e->input_collation = OID_COLLATION_DEFAULT;
}

/* The function that recovers the original from a wrapped value of this type. */
static inline uint32_t unwrapping_function(uint32_t wrapped)
{
    return wrapped == OID_COLLATED         ? FN_COLLATED_TEXT
           : wrapped == OID_COLLATED_ARRAY ? FN_COLLATED_TEXTS
           : wrapped == OID_RECORD         ? FN_COLLATED_FIELDS
                                           : FN_COLLATED_FIELDS_OF_EACH;
}

/* The start of a pass in the database of `c`. */
static inline struct collating collating_in(struct sql_context *c, struct arena *a)
{
    return (struct collating){
        .c = c, .a = a, .default_locale = collation_default_locale(c->catalog, a)};
}

/* For values that are only ordered, and never tested for equality. */
static inline struct rule with_ties(struct rule r)
{
    r.is_deterministic &= !r.has_ties;
    return r;
}

static inline int flags_of(struct rule r)
{
    return (r.is_deterministic ? COLLATED_DETERMINISTIC : 0) | (r.is_padded ? COLLATED_PADDED : 0) |
           (r.is_folded ? COLLATED_FOLDED : 0) | (r.is_pattern ? COLLATED_PATTERN : 0) |
           (r.is_jsonb ? COLLATED_JSONB : 0);
}

/* ---- collate_rules.c ----
 * Functions that return a rule store an error in g->st. */

/* Whether `e` has the type name's collation C, unless its operands give it another. */
bool collate_makes_name(const struct expr *e);

/* Merge the collation of *child into the struct choice at `ctx`. A visitor that always returns
 * true. */
bool collate_choose(struct expr **child, void *ctx);

/* The type of a row, or of the rows in an array at any depth; 0: `type` is something else. */
uint32_t collate_row_type(uint32_t type);

/* For strings of `type`, or arrays of them, under the collation `oid`. Bytewise unless that is
 * ICU. The strings in jsonb always have the default collation. */
struct rule collate_rule_of(const struct collating *g, uint32_t oid, uint32_t type);

/* For a field or column whose declaration has its collations. A record's does not. `collation` 0:
 * that of the type. */
struct rule collate_rule_of_declared(struct collating *g, uint32_t type, uint32_t collation);

/* For the composite type `type`, by the collations of its fields. */
struct rule collate_rule_of_type(struct collating *g, uint32_t type);

/* For column `column` (from 0) of a query that is nested in `around`. */
struct rule collate_rule_of_output(struct collating *g, const struct nesting *around,
                                   const struct query *q, size_t column);

/* For the values of `e`, which belongs to the query `at`. */
struct rule collate_rule_at(struct collating *g, const struct nesting *at, struct expr *e);

/* For comparing the expressions of g->at in `list`, as values of the first one's type. */
struct rule collate_rule_for(struct collating *g, struct expr **list, size_t count);

/* ---- collate_rewrite.c ---- */

/* A call that makes `e` compare by `r`, whose locale must not be NULL. It shares the nodes of
 * `e`. */
struct expr *collate_wrap(const struct collating *g, struct rule r, struct expr *e);

/* Rewrite *child and all below it in place. `ctx` is the struct collating. False: its `st` has an
 * error. */
bool collate_apply(struct expr **child, void *ctx);

/* The same for a query that is nested in g->at. An error is stored in g->st. */
void collate_apply_to_query(struct collating *g, struct query *q);

/* ---- collate_aggregate.c ---- */

/* Make the aggregate call `e` accept a wrapped value for the argument at `position`, which is not
 * wrapped yet. */
void collate_unwrap_argument(const struct collating *g, struct expr *e, size_t position);

/* ---- collate_subquery.c ---- */

/* Turn `q` into SELECT * FROM (q). A set operation returns the columns of its operands, so only a
 * query around it can compute something from them. */
void collate_enclose(struct collating *g, struct query *q);
/* Compute the targets in a subquery; `q` keeps its WITH, DISTINCT and ORDER BY. A volatile target
 * must not be copied into a key, and above DISTINCT the copy of a subquery would not be recognised.
 * With `sorts_first`, the subquery also sorts and has the LIMIT, so that it computes its select list
 * and locks rows only as far as they are read. */
void collate_in_subquery(struct collating *g, struct query *q, bool sorts_first);

#endif
