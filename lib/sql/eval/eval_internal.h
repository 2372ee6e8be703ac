/* lib/sql/eval/eval_internal.h: the node of a compiled expression; for eval*.c only. */
#ifndef LINERA_SQL_EVAL_EVAL_INTERNAL_H
#define LINERA_SQL_EVAL_EVAL_INTERNAL_H

#include "sql/eval/eval.h"
#include "sql/types/type.h"

typedef status eval_row_fn(struct eval *e, const struct eval_row *row, struct arena *a, datum *out,
                           bool *null);

struct eval {
    eval_row_fn         *one;
    const struct expr   *expr;
    const struct type   *type;
    struct eval_context *context;
    size_t               arg_count;
    struct eval        **args;
    datum               *arg_values; /* scratch of `one`, arg_count of each */
    bool                *arg_nulls;
    struct fn_call       call; /* EXPR_CALL, and the operator of ARRAY_OP, DISTINCT, NULLIF */
    datum                constant;
    bool                 constant_null;
    const struct type   *source; /* EXPR_CAST: the argument's type */
    struct subplan_site *subplan;
    bool                 is_fixed;    /* the same for all rows of the execution */
    bool                 has_effects; /* ARRAY_OP: its operands have side effects */
    bool                 is_known;    /* `constant` holds it */
    eval_row_fn         *once;        /* computes the cached value; NULL: not cached */
    eval_row_fn         *unrecorded;  /* evaluates the node after `one` has recorded its effects */
    eval_row_fn         *in_context;  /* evaluates the node after `one` has entered its context */
    union {
        struct element_table *elements;   /* ARRAY_OP, hashed */
        struct last_array    *last_array; /* SUBSCRIPT */
        struct arm_table     *arms;       /* OR, hashed */
    };
    struct column         result;      /* of eval_batch(); allocated on first use */
    struct column         fixed;       /* a constant broadcast to a column */
    size_t                fixed_count; /* how much of it is filled */
    const struct column **arg_columns;
    uint16_t             *narrowed; /* AND, OR: rows still undecided */
    struct eval         **fields;   /* NULL_TEST of a row: its fields */
    struct eval          *operand;  /* CASE: the shared one, whose value is kept in `constant` */
    struct eval          *owner;    /* CASE_OPERAND: its CASE or assignment */
    struct eval *assigned; /* SUBSCRIPT, FIELD: the new value of the part; NULL: it is read */
};

/* Whether a condition is true exactly if all its operands are. */
static inline bool eval_is_conjunction(const struct eval *e)
{
    return e->expr->kind == EXPR_AND ||
           (e->expr->kind == EXPR_BOOL_TEST && e->expr->unary.test == TEST_TRUE);
}

/* eval.c */
eval_row_fn eval_and_or_one;
/* eval_batch.c: eval_batch() of an EXPR_CALL whose arguments are computed. */
status      eval_batch_call(struct eval *e, const struct column **args, const uint16_t *selected,
                            size_t count, struct arena *a, const struct column **out) MUST_CHECK;
/* eval_cast.c */
eval_row_fn eval_cast_one;
/* eval_array.c */
eval_row_fn eval_array_one, eval_array_op_one, eval_row_value_one, eval_row_compare_one;
/* eval_parts.c: compile an EXPR_SUBSCRIPT or EXPR_FIELD. */
status      eval_compile_part(struct eval *e) MUST_CHECK;

/* eval_in.c: whether an ARRAY_OP looks its left side up in a table, by eval_in_one(). */
bool        eval_in_is_hashed(const struct eval_context *ec, const struct expr *x);
eval_row_fn eval_in_one;
/* Whether equal values have equal hashes, also between the two types. Either may be NULL. */
bool        eval_hash_alike(const struct type *l, const struct type *r);
/* eval_or.c: let a compiled OR look its arms up in a table, if they allow it. */
void        eval_hash_or(struct eval *e);

/* Call the operator of an ARRAY_OP, DISTINCT or NULLIF site on two values. */
status eval_call_two(struct eval *e, datum x, datum y, struct arena *a, datum *out, bool *null)
    MUST_CHECK;

#endif
